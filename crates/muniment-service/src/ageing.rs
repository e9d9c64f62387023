//! Serves a port so that connections that were opened together do not end together (gRFC A9).
//!
//! tonic has one maximum age for all connections of a server. So several servers with different ages take the
//! connections in turn.

use std::time::Duration;

use futures::channel::mpsc;
use futures::future::join_all;
use futures::{SinkExt as _, Stream, StreamExt as _};

/// How many ages there are.
const AGES: u32 = 8;

/// The greatest age at which a connection is asked to end: a fifth above the least.
pub(crate) fn oldest(least: Duration) -> Duration {
    least.saturating_add(least / 5)
}

/// Deals connections out to servers, each of which `serve` makes for an age, until all servers have ended.
pub(crate) async fn deal<C, F: Future<Output = ()>>(
    incoming: impl Stream<Item = C> + Unpin,
    least: Duration,
    serve: impl Fn(Duration, mpsc::Receiver<C>) -> F,
) {
    let step = (oldest(least) - least) / (AGES - 1);
    let start = |number: u32| {
        let (sender, connections) = mpsc::channel(0);
        (sender, serve(least.saturating_add(step * number), connections))
    };
    let (mut senders, servers): (Vec<_>, Vec<_>) = (0..AGES).map(start).unzip();
    let dealing = async {
        let mut numbered = incoming.enumerate();
        while let Some((number, connection)) = numbered.next().await {
            // A server that has ended takes nothing, and the connection is closed.
            drop(senders[number % AGES as usize].send(connection).await);
        }
        senders.clear();
        std::future::pending().await
    };
    tokio::select! {
        _ = join_all(servers) => {}
        () = dealing => {}
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::sync::Mutex;

    use super::*;

    #[tokio::test]
    async fn connections_that_are_opened_together_get_different_ages() {
        let (least, ages) = (Duration::from_secs(1_800), &Mutex::new(BTreeSet::new()));
        let serve = |age, connections: mpsc::Receiver<u32>| {
            connections.for_each(move |_| async move { assert!(ages.lock().unwrap().insert(age)) })
        };
        deal(futures::stream::iter(0..AGES), least, serve).await;
        let ages = ages.lock().unwrap();
        assert!(ages.len() == AGES as usize && ages.iter().all(|age| (least..=oldest(least)).contains(age)));
    }
}
