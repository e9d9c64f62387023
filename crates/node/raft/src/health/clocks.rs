//! Checks whether this node's clock is right. A node cannot see that by itself, so each one polls the others'
//! clocks twice a second. Followers do so too, because a node with a wrong clock must not campaign.
//! `peers/peer_clocks.rs` evaluates the responses.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use openraft::AsyncRuntime;

use crate::alarm::AlarmCode;
use crate::environment::Environment;
use crate::lasting_alarm::LastingAlarm;
use crate::peers::peer_clocks::{ClockSample, signed};
use crate::peers::peer_messages::Kind;
use crate::peers::transport::Lane;
use crate::shared::core::Core;
use crate::shared::voting::Abstention;
use crate::submission::off_by;

const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// Polls until the node stops. A node whose clock is wrong does not campaign, and transfers leadership.
pub(crate) async fn run<R: Environment>(core: Arc<Core<R>>) {
    let mut unsynced_alarm = LastingAlarm::new(AlarmCode::ClockUnsynced);
    let mut ahead_alarm = LastingAlarm::new(AlarmCode::LedgerAhead);

    while !core.lifecycle.has_stopped() {
        poll(&core).await;

        let off = core.time.unsynced_ms();
        core.voting.abstain(Abstention::Clock, off.is_some());
        let describe = |ahead| {
            format!("this node's clock is {}; it will not lead until its time source is fixed", off_by(ahead))
        };
        unsynced_alarm.update(&core.lifecycle, off.map(describe));

        if let Some(ahead) = off {
            // Choose only a healthy peer. Two members that disagree each take the other's clock for right,
            // and would pass leadership back and forth indefinitely.
            let peers = core.membership.peers();
            let near = peers.iter().find(|peer| {
                core.peers.clocks.is_near(**peer, ahead.saturating_neg(), core.time.read_clocks())
                    && core.peers.reports.is_healthy(**peer, core.time.uptime.now_ms())
            });
            if let (Some(peer), true) = (near, core.router.leader() == Some(core.me)) {
                // Fails only when Raft has stopped.
                drop(core.raft.trigger().transfer_leader(peer.0).await);
            }
        }

        ahead_alarm.update(&core.lifecycle, core.time.ledger_ahead());

        R::Runtime::sleep(POLL_INTERVAL).await;
    }
}

pub(crate) fn response<R: Environment>(core: &Core<R>) -> Bytes {
    Bytes::copy_from_slice(&core.time.environment.now().0.to_be_bytes())
}

/// Polls every peer once. Half of the round trip is taken as the delay of the response.
async fn poll<R: Environment>(core: &Core<R>) {
    let request = Bytes::from(Kind::Clock.message());
    let peers = core.membership.peers();

    let mut responses: FuturesUnordered<_> = peers
        .iter()
        .map(|peer| {
            let call = core.transport.call(*peer, Lane::Urgent, request.clone());
            let sent_at = core.time.uptime.elapsed();
            async move {
                let response = R::Runtime::timeout(core.timings.peer_call, call).await;
                let received_at = core.time.uptime.elapsed();

                let late = |_| format!("no response within {} ms", core.timings.peer_call.as_millis());
                let response =
                    response.map_err(late).and_then(|response| response.map_err(|error| error.reason));
                let sample = response.and_then(|response| {
                    let theirs =
                        response.as_ref().try_into().map_err(|_| "its response is not a timestamp")?;

                    let took = received_at.saturating_sub(sent_at);
                    let one_way = took / 2;
                    let read_at = u64::try_from((received_at - one_way).as_millis()).unwrap_or(u64::MAX);
                    let at_start = signed(u64::from_be_bytes(theirs)).saturating_sub(signed(read_at));
                    Ok(ClockSample { at_start, at_ms: read_at, took })
                });
                (*peer, sample)
            }
        })
        .collect();

    while let Some((peer, sample)) = responses.next().await {
        match sample {
            Ok(sample) => core.peers.clocks.note(peer, sample),
            Err(fault) => core.peers.clocks.note_fault(peer, fault),
        }
    }
}
