//! Whether this node's clock can be believed. A wrong clock can't be seen from inside, so each node asks the others for theirs
//! twice a second, leader or not: one that is off must not campaign either. How the answers are weighed stands in
//! `peers/peer_clocks.rs`.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use openraft::AsyncRuntime;

use crate::alarm::AlarmCode;
use crate::environment::Environment;
use crate::peers::peer_clocks::{Heard, signed};
use crate::peers::peer_messages::Kind;
use crate::peers::transport::Lane;
use crate::shared::abstention::Abstention;
use crate::shared::core::Core;
use crate::submission::off_by;

/// Between two rounds of questions.
const ROUND: Duration = Duration::from_millis(500);

/// Asks until the node is over. A node whose clock is off does not campaign, and hands over what it leads.
pub(crate) async fn run<R: Environment>(core: Arc<Core<R>>) {
    let (mut was_off, mut was_ahead) = (false, false);
    while !core.lifecycle.is_over() {
        ask(&core).await;
        let off = core.unsynced_ms();
        core.abstain(Abstention::Clock, off.is_some());
        if let Some(ahead) = off {
            if !was_off {
                core.lifecycle.alarm(
                    AlarmCode::ClockUnsynced,
                    format!(
                        "this node's clock is {}; it will not lead until its time source is fixed",
                        off_by(ahead)
                    ),
                );
            }
            // Of two members that differ each takes the other's clock for the right one: they would hand over to each other for ever.
            let peers = core.membership.peers();
            let near = peers.iter().find(|peer| {
                core.peers.clocks.is_near(**peer, ahead.saturating_neg(), core.moment())
                    && core.peers.carriers.carries(**peer, core.clock.now_ms())
            });
            if let (Some(peer), true) = (near, core.router.leader() == Some(core.me)) {
                // Fails only when Raft has stopped.
                drop(core.raft.trigger().transfer_leader(peer.0).await);
            }
        }
        was_off = off.is_some();
        let ahead = core.ledger_ahead();
        if let (Some(ahead), false) = (&ahead, was_ahead) {
            core.lifecycle.alarm(AlarmCode::LedgerAhead, ahead.clone());
        }
        was_ahead = ahead.is_some();
        R::Runtime::sleep(ROUND).await;
    }
}

/// What this node answers when others ask.
pub(crate) fn answer<R: Environment>(core: &Core<R>) -> Bytes {
    Bytes::copy_from_slice(&core.environment.now().0.to_be_bytes())
}

/// One round of questions. Half of the way there and back is taken for the way back.
async fn ask<R: Environment>(core: &Core<R>) {
    let question = Bytes::from(Kind::Clock.message());
    let peers = core.membership.peers();
    let mut answers: FuturesUnordered<_> = peers
        .iter()
        .map(|peer| {
            let call = core.transport.call(*peer, Lane::Urgent, question.clone());
            let asked = core.clock.elapsed();
            async move {
                let answer = R::Runtime::timeout(core.timings.peer_call, call).await;
                let answered = core.clock.elapsed();
                let late = |_| format!("no response within {} ms", core.timings.peer_call.as_millis());
                let answer = answer.map_err(late).and_then(|answer| answer.map_err(|error| error.reason));
                let heard = answer.and_then(|answer| {
                    let theirs = answer.as_ref().try_into().map_err(|_| "its response is not a timestamp")?;
                    let took = answered.saturating_sub(asked);
                    let way = took / 2;
                    let shown_at = u64::try_from((answered - way).as_millis()).unwrap_or(u64::MAX);
                    let at_start = signed(u64::from_be_bytes(theirs)).saturating_sub(signed(shown_at));
                    Ok(Heard { at_start, at_ms: shown_at, took })
                });
                (*peer, heard)
            }
        })
        .collect();
    while let Some((peer, heard)) = answers.next().await {
        match heard {
            Ok(heard) => core.peers.clocks.note(peer, heard),
            Err(fault) => core.peers.clocks.note_fault(peer, fault),
        }
    }
}
