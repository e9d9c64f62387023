//! Brings the ledger's time up to the leader's clock, on request.
//!
//! That time stands still while nothing is written. An empty entry advances it and adds no leaf.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use muniment_core::reader::Reader;
use muniment_core::{LogIndex, UnixMillis};
use openraft::AsyncRuntime;

use crate::apply::published::LedgerView;
use crate::environment::Environment;
use crate::peers::peer_messages::Kind;
use crate::peers::transport::Lane;
use crate::shared::core::Core;

/// Follows the log index in a response, and tells it from that to a plain read.
const ADVANCED: u8 = 1;

/// See [`crate::Handle::advance_time`]. Retries until it is dropped.
pub(crate) async fn advance<R: Environment>(core: &Core<R>, lag_ms: u64) -> Arc<LedgerView> {
    loop {
        match ask_leader(core, lag_ms).await {
            Some(index) => return core.published.wait_applied(index).await,
            None => R::Runtime::sleep(core.timings.heartbeat / 4).await,
        }
    }
}

async fn ask_leader<R: Environment>(core: &Core<R>, lag_ms: u64) -> Option<LogIndex> {
    let leader = core.router.leader()?;
    if leader == core.me {
        return advance_as_leader(core, lag_ms).await;
    }

    let mut request = Kind::ReadIndex.message();
    request.extend_from_slice(&lag_ms.to_be_bytes());
    let call = core.transport.call(leader, Lane::Urgent, request.into());
    // It waits for a commit, like a forwarded write.
    let response = R::Runtime::timeout(core.timings.peer_call * 5, call).await.ok()?.ok()?;

    let mut reader = Reader::new(&response);
    let index = LogIndex(reader.u64().ok()?);
    (reader.u8() == Ok(ADVANCED)).then_some(index)
}

/// The response to a peer's request.
pub(crate) async fn respond<R: Environment>(core: &Core<R>, lag_ms: u64) -> Option<Bytes> {
    let advanced = advance_as_leader(core, lag_ms);
    let index = R::Runtime::timeout(core.timings.submit, advanced).await.ok()??;

    let mut response = index.0.to_be_bytes().to_vec();
    response.push(ADVANCED);
    Some(response.into())
}

/// Returns the index of an applied entry that is late enough, or `None` once this node does not lead.
async fn advance_as_leader<R: Environment>(core: &Core<R>, lag_ms: u64) -> Option<LogIndex> {
    let now = core.time.environment.now().max(core.time.ledger_time());
    let to_pass = UnixMillis(now.0.saturating_sub(lag_ms));
    let passed = || Some(core.published.view()).filter(|view| view.state.head().accepted_at > to_pass);

    while core.raft.is_leader() {
        if let Some(view) = passed() {
            return view.log_index;
        }

        // An entry is stamped with the clock, so it is of no use until the clock has passed that time.
        let pause = if let Some(early_ms) = to_pass.0.checked_sub(core.time.environment.now().0) {
            Duration::from_millis(early_ms + 1).min(core.timings.heartbeat)
        } else {
            core.workers.entry_wanted.notify_one();
            core.timings.heartbeat
        };
        R::Runtime::timeout(pause, core.published.wait_for(passed)).await.ok();
    }
    None
}
