//! Lets the next entry carry the commit index, instead of a request of its own.
//!
//! openraft tells each follower of every commit at once. Under load the next entry follows a moment later and says the
//! same, so that request and its response are wasted.

use std::time::Duration;

use futures::{Stream, StreamExt as _};
use muniment_core::batch::{Batch, SealMark};
use openraft::AsyncRuntime;
use openraft::raft::AppendEntriesRequest;

use crate::log::type_config::{RaftEntry, RaftLogId, RaftPayload, TypeConfig};

/// How long a request without entries waits for one that replaces it.
const HOLD: Duration = Duration::from_millis(2);

type Request<Rt> = AppendEntriesRequest<TypeConfig<Rt>>;

/// The requests of a stream, without those that a later one replaces. The first never waits: it may be a heartbeat.
pub(crate) fn merged<Rt: AsyncRuntime>(
    first: Request<Rt>,
    rest: impl Stream<Item = Request<Rt>> + Unpin + Send,
) -> impl Stream<Item = Request<Rt>> {
    let rest = futures::stream::unfold((rest.fuse(), last_urgent(&first)), |(mut rest, urgent)| async move {
        let mut request = rest.next().await?;
        if request.entries.is_empty()
            && urgent.is_none()
            && let Ok(Some(later)) = Rt::timeout(HOLD, rest.next()).await
        {
            request = later;
        }
        let urgent = last_urgent(&request).or(urgent).filter(|urgent| request.leader_commit < Some(*urgent));
        Some((request, (rest, urgent)))
    });
    futures::stream::iter([first]).chain(rest)
}

/// The last entry whose commit a follower must learn of at once: it has to sign there, or it is no batch.
fn last_urgent<Rt: AsyncRuntime>(request: &Request<Rt>) -> Option<RaftLogId> {
    let can_wait = |entry: &RaftEntry| {
        matches!(&entry.payload, RaftPayload::Normal(data)
            if Batch::read_header(&data.0).is_ok_and(|header| header.seal == SealMark::None))
    };
    request.entries.iter().rfind(|entry| !can_wait(entry)).map(|entry| entry.log_id)
}
