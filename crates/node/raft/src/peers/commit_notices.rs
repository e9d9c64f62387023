//! Lets the next entry carry the commit index, instead of a request of its own.
//!
//! openraft notifies each follower of every commit at once. Under load the next entry follows a moment later
//! with the same commit index, so that request and its response are wasted.

use std::time::Duration;

use futures::{Stream, StreamExt as _};
use muniment_core::batch::{Batch, SealMark};
use openraft::AsyncRuntime;
use openraft::raft::AppendEntriesRequest;

use crate::log::type_config::{RaftEntry, RaftLogId, RaftPayload, TypeConfig};

/// How long a request without entries waits for one that replaces it.
const HOLD: Duration = Duration::from_millis(2);

type Request<Rt> = AppendEntriesRequest<TypeConfig<Rt>>;

/// A stream's requests, except those that a later one replaces. The first never waits: it may be a heartbeat.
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

/// The last entry whose commit a follower must learn of at once: one with a seal mark, or without a batch.
fn last_urgent<Rt: AsyncRuntime>(request: &Request<Rt>) -> Option<RaftLogId> {
    let can_wait = |entry: &RaftEntry| {
        matches!(&entry.payload, RaftPayload::Normal(data)
            if Batch::read_header(&data.0).is_ok_and(|header| header.seal == SealMark::None))
    };
    request.entries.iter().rfind(|entry| !can_wait(entry)).map(|entry| entry.log_id)
}

#[cfg(test)]
mod tests {
    use muniment_core::batch::{BatchHeader, encode_batch};
    use muniment_core::{LedgerId, RulesVersion, TreeSize, UnixMillis};
    use openraft_rt_tokio::TokioRuntime;

    use super::*;
    use crate::log::type_config::{EntryData, RaftLogLeader, RaftVote};

    /// A request with at most one entry, given by its index and mark, and a commit index.
    fn request(entry: Option<(u64, SealMark)>, committed: u64) -> Request<TokioRuntime> {
        let log_id = |index| RaftLogId { leader_id: RaftLogLeader::new(1), index };
        let entry = entry.map(|(index, seal)| {
            let header = BatchHeader {
                rules: RulesVersion::NEWEST,
                ledger_id: LedgerId([1; 32]),
                proposed_at: UnixMillis(0),
                seal,
                applied_size: TreeSize(0),
                root_prefix: [0; 8],
            };
            let data = EntryData(encode_batch(&header, &[[0; 0]; 0]).into());
            RaftEntry { log_id: log_id(index), payload: RaftPayload::Normal(data) }
        });
        let (vote, leader_commit) = (RaftVote::new_committed(1, 1), Some(log_id(committed)));
        Request { vote, prev_log_id: None, entries: entry.into_iter().collect(), leader_commit }
    }

    #[tokio::test]
    async fn a_commit_goes_with_the_next_entry_unless_it_is_of_a_seal_or_none_follows() {
        let rest = || {
            futures::stream::iter([
                request(None, 1),
                request(Some((2, SealMark::Seal)), 1),
                request(None, 2),
                request(Some((3, SealMark::None)), 2),
                request(None, 3),
                request(Some((4, SealMark::None)), 3),
                request(None, 4),
            ])
        };
        // A stream that ends, and one that stays open.
        for rest in [rest().boxed(), rest().chain(futures::stream::pending()).boxed()] {
            let sent = merged(request(Some((1, SealMark::None)), 0), rest).take(6);
            let sent = sent.map(|it| (it.entries.len(), it.leader_commit.map_or(0, |id| id.index)));
            assert_eq!(sent.collect::<Vec<_>>().await, [(1, 0), (1, 1), (0, 2), (1, 2), (1, 3), (0, 4)]);
        }
    }
}
