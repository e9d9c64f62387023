//! What a node does beside its workers: gossip, the end of Raft, ticks.

use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use openraft::AsyncRuntime;
use openraft::async_runtime::WatchReceiver as _;
use tokio::sync::mpsc;

use crate::environment::Environment;
use crate::messages::{ApplyCommand, SealTask};
use crate::peers::peer_messages::{Kind, SignedBody, put_signed_body, read_signed_body};
use crate::peers::transport::Lane;
use crate::shared::core::Core;

/// Between two looks at whether a sync point or a lost cosignature is due.
const TICK: Duration = Duration::from_millis(200);

/// Sends cosignatures to every other member; what they answer goes back to the seal worker.
pub(crate) async fn gossip<R: Environment>(
    core: Arc<Core<R>>,
    mut outgoing: mpsc::UnboundedReceiver<SignedBody>,
) {
    let mut calls = FuturesUnordered::new();
    loop {
        let next = std::pin::pin!(core.lifecycle.next(&mut outgoing));
        let signed = if calls.is_empty() {
            next.await
        } else {
            match futures::future::select(next, calls.next()).await {
                futures::future::Either::Left((signed, _)) => signed,
                futures::future::Either::Right(_) => continue,
            }
        };
        let Some(signed) = signed else { return };
        let mut message = Kind::Cosignature.message();
        put_signed_body(&mut message, &signed);
        let message = bytes::Bytes::from(message);
        for peer in core.membership.others() {
            let call = core.transport.call(peer, Lane::Urgent, message.clone());
            let (call, seals) = (R::Runtime::timeout(core.timings.peer_call, call), core.seals.clone());
            calls.push(async move {
                if let Ok(Ok(answer)) = call.await
                    && let Ok(signed) = read_signed_body(&mut muniment_core::reader::Reader::new(&answer))
                    && !signed.body.is_empty()
                {
                    // A seal worker that is gone belongs to a node that is over.
                    drop(seals.send(SealTask::Lines(signed, None)));
                }
            });
        }
    }
}

/// Fails the node when Raft ends by itself: in a panic of its own, too, of which it tells nobody.
pub(crate) async fn raft_end<R: Environment>(core: Arc<Core<R>>) {
    let mut metrics = core.raft.metrics();
    let reason = loop {
        let state = metrics.borrow_watched().running_state.clone();
        if let Err(error) = state {
            break error.to_string();
        }
        if metrics.changed().await.is_err() {
            break "panicked".to_owned();
        }
    };
    // It ends with a node that is stopped, too.
    if !core.lifecycle.is_over() {
        core.lifecycle.fail(format!("Raft has stopped: {reason}"));
    }
}

/// Wakes what works by time.
pub(crate) async fn ticks<R: Environment>(core: Arc<Core<R>>) {
    while !core.lifecycle.is_over() {
        R::Runtime::sleep(TICK).await;
        // Workers that are gone belong to a node that is over.
        drop(core.apply.send(ApplyCommand::Tick));
        drop(core.seals.send(SealTask::Tick));
    }
}
