//! Small tasks beside the workers: sending cosignatures, noticing that Raft has stopped, and ticks.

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

/// The interval between checks for whether a recovery point is due or a cosignature must be resent.
const TICK_INTERVAL: Duration = Duration::from_millis(200);

/// Sends cosignatures to every other member, and passes their responses to the seal worker.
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
            let call = R::Runtime::timeout(core.timings.peer_call, call);
            let seals = core.workers.seals.clone();

            calls.push(async move {
                if let Ok(Ok(response)) = call.await
                    && let Ok(signed) = read_signed_body(&mut muniment_core::reader::Reader::new(&response))
                    && !signed.body.is_empty()
                {
                    // Fails only if the node has stopped.
                    drop(seals.send(SealTask::Response(signed)));
                }
            });
        }
    }
}

/// Fails the node if Raft stops by itself. That includes a panic in openraft, which it does not report.
pub(crate) async fn watch_raft<R: Environment>(core: Arc<Core<R>>) {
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

    // Raft also stops when the node is shut down.
    if !core.lifecycle.has_stopped() {
        core.lifecycle.fail(format!("Raft has stopped: {reason}"));
    }
}

/// Sends periodic ticks to the apply worker and the seal worker.
pub(crate) async fn ticks<R: Environment>(core: Arc<Core<R>>) {
    while !core.lifecycle.has_stopped() {
        R::Runtime::sleep(TICK_INTERVAL).await;
        // Sending fails only if the node has stopped.
        drop(core.workers.apply.send(ApplyCommand::Tick));
        drop(core.workers.seals.send(SealTask::Tick));
    }
}
