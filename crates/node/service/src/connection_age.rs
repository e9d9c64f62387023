//! Staggers the maximum age of connections, so that those opened together do not close together (gRFC A9).
//!
//! tonic has one maximum age per server, so several servers with different ages take the connections in turn.

use std::time::Duration;

use futures::channel::mpsc;
use futures::future::join_all;
use futures::{SinkExt as _, Stream, StreamExt as _};

const AGE_COUNT: u32 = 8;

/// The greatest age at which a connection is asked to close: a fifth above `min_age`.
pub(crate) fn max_age(min_age: Duration) -> Duration {
    min_age.saturating_add(min_age / 5)
}

/// Distributes connections round-robin until all servers have stopped. `serve` creates one server per age.
pub(crate) async fn distribute<C, F: Future<Output = ()>>(
    incoming: impl Stream<Item = C> + Unpin,
    min_age: Duration,
    serve: impl Fn(Duration, mpsc::Receiver<C>) -> F,
) {
    let step = (max_age(min_age) - min_age) / (AGE_COUNT - 1);
    let start = |number: u32| {
        let (sender, connections) = mpsc::channel(0);
        (sender, serve(min_age.saturating_add(step * number), connections))
    };
    let (mut senders, servers): (Vec<_>, Vec<_>) = (0..AGE_COUNT).map(start).unzip();

    let distributing = async {
        let mut numbered = incoming.enumerate();
        while let Some((number, connection)) = numbered.next().await {
            // If that server has stopped, the send fails and the connection is closed.
            drop(senders[number % AGE_COUNT as usize].send(connection).await);
        }
        senders.clear();
        std::future::pending().await
    };

    tokio::select! {
        _ = join_all(servers) => {}
        () = distributing => {}
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use parking_lot::Mutex;

    use super::*;

    #[tokio::test]
    async fn connections_that_are_opened_together_get_different_ages() {
        let (min_age, ages) = (Duration::from_secs(1_800), &Mutex::new(BTreeSet::new()));
        let serve = |age, connections: mpsc::Receiver<u32>| {
            connections.for_each(move |_| async move { assert!(ages.lock().insert(age)) })
        };
        distribute(futures::stream::iter(0..AGE_COUNT), min_age, serve).await;
        let ages = ages.lock();
        assert!(
            ages.len() == AGE_COUNT as usize
                && ages.iter().all(|age| (min_age..=max_age(min_age)).contains(age))
        );
    }
}
