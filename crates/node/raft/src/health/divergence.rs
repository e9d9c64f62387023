//! When a leader's root differs from this node's, finds out which is wrong before anything is signed.

use std::sync::Arc;

use bytes::Bytes;
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use openraft::AsyncRuntime;
use tokio::sync::mpsc;

use crate::alarm::AlarmCode;
use crate::environment::Environment;
use crate::messages::Divergence;
use crate::peers::peer_messages::Kind;
use crate::peers::transport::Lane;
use crate::shared::core::Core;

/// The interval between polls while too few peers respond.
const RETRY_INTERVAL: std::time::Duration = std::time::Duration::from_millis(500);

pub(crate) async fn run<R: Environment>(core: Arc<Core<R>>, mut found: mpsc::UnboundedReceiver<Divergence>) {
    while let Some(divergence) = core.lifecycle.next(&mut found).await {
        if core.lifecycle.is_root_disputed() {
            continue;
        }
        core.lifecycle.set_root_disputed(true);
        let Divergence { raft_term, size, ours, leaders } = divergence;
        core.lifecycle.alarm(AlarmCode::RootMismatch, format!(
            "at tree size {size} this node's root starts with {ours:02x?}, but that of the leader of Raft \
             term {raft_term} with {leaders:02x?}; signing is suspended"
        ));
        settle(&core, divergence).await;
    }
}

/// Polls every member until a majority agrees with one of the two roots.
async fn settle<R: Environment>(core: &Core<R>, divergence: Divergence) {
    let Divergence { raft_term, size, ours, leaders } = divergence;
    let majority = core.membership.voters() / 2 + 1;
    loop {
        let mut request = Kind::RootPrefix.message();
        request.extend_from_slice(&size.0.to_be_bytes());
        let request = Bytes::from(request);

        let mut responses: FuturesUnordered<_> = core
            .membership
            .peers()
            .iter()
            .map(|peer| {
                let call = core.transport.call(*peer, Lane::Urgent, request.clone());
                R::Runtime::timeout(core.timings.peer_call, call)
            })
            .collect();

        let (mut with_us, mut against_us) = (1, 0);
        while let Some(response) = responses.next().await {
            if let Ok(Ok(prefix)) = response {
                with_us += usize::from(prefix == ours[..]);
                against_us += usize::from(prefix == leaders[..]);
            }
        }

        if against_us >= majority {
            let reason =
                format!("a majority has a different root at tree size {size}: this node's tree is wrong");
            core.lifecycle.halt(AlarmCode::TreeDiverged, reason);
            return;
        }

        if with_us >= majority {
            // The leader is wrong. Without this node's acknowledgements it loses its quorum, and an election
            // follows.
            core.voting.refuse_term(raft_term);
            core.lifecycle.set_root_disputed(false);
            return;
        }

        if core.lifecycle.has_stopped() {
            return;
        }
        R::Runtime::sleep(RETRY_INTERVAL).await;
    }
}
