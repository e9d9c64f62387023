//! Responds to the requests of peers.

use std::sync::Arc;

use bytes::Bytes;
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use futures::{FutureExt as _, StreamExt as _};
use muniment_core::reader::Reader;
use muniment_core::roster::Standing;
use muniment_core::state_digest::SnapshotStatement;
use muniment_core::{LogIndex, NodeId, TreeSize};
use openraft::AsyncRuntime as _;
use openraft::async_runtime::WatchReceiver as _;
use tokio::sync::oneshot;

use crate::answers;
use crate::apply::machine::prefix;
use crate::catch_up::snapshot_server;
use crate::change::roster_exchange;
use crate::environment::Environment;
use crate::health::clocks;
use crate::health::quorum;
use crate::health::rollback_check;
use crate::log::codec::{self, CodecError};
use crate::messages::{DeriveTask, SealTask};
use crate::notary::root_at;
use crate::peers::health_reports::POLL_ROUNDS;
use crate::peers::peer_messages::{self as peer, Kind};
use crate::peers::raft_messages as raft;
use crate::peers::transport::PeerService;
use crate::shared::core::Core;
use crate::submission::Refusal;
use crate::write::flow_control::{self, Append, Offer};
use crate::write::ledger_time;
use crate::write::received::Received;

/// The node's side of the peer protocol.
pub(crate) struct Service<R: Environment> {
    pub(crate) core: Arc<Core<R>>,
}

impl<R: Environment> Service<R> {
    /// Responds to one message, unless it cannot be decoded or this node must not handle it.
    async fn dispatch(core: Arc<Core<R>>, from: NodeId, message: Bytes) -> Option<Bytes> {
        let mut reader = Reader::new(&message);
        let kind = Kind::read(&mut reader);
        let state = core.membership.now().roster.standing(from);

        let result = match kind {
            Ok(Kind::Roster) => roster_exchange::respond(&core, &mut reader).map(Some),
            // A removed node may only learn that it was removed.
            Ok(_) if matches!(state, None | Some(Standing::Removed)) => Ok(None),
            // Appends arrive only in streams.
            Ok(Kind::Append) => Ok(None),
            Ok(kind @ (Kind::Vote | Kind::PreVote | Kind::TransferLeader)) => {
                Self::raft_message(&core, kind, from, &mut reader).await
            }
            Ok(Kind::Submit) => Self::submit(&core, from, &mut reader, &message).await,
            Ok(Kind::Cosignature) => Self::cosignature(&core, from, &mut reader).await,
            Ok(Kind::RootPrefix) => Self::root_prefix(&core, &mut reader),
            Ok(Kind::Snapshot) => Self::snapshot(&core, from, &mut reader).await,
            Ok(Kind::Derived) => Self::state_digest(&core, &mut reader).await,
            Ok(Kind::Point) => Self::offer(&core, from, &mut reader),
            Ok(Kind::FileRange) => snapshot_server::file_range(&core, from, &mut reader).await,
            Ok(Kind::DerivePoint) => {
                core.gauges.want_snapshot();
                Ok(Some(Bytes::new()))
            }
            Ok(Kind::Suspect) => peer::read_text(&mut reader).map(|name| {
                core.snapshots.suspects.add(&name);
                Some(Bytes::new())
            }),
            Ok(Kind::Question) => answers::respond(&core, from, &mut reader).await,
            Ok(Kind::Clock) => Ok(Some(clocks::response(&core))),
            Ok(Kind::HealthReport) => {
                let rounds = reader.u8().unwrap_or(0).min(POLL_ROUNDS - 1);
                Ok(Some(quorum::health_report(&core, &quorum::peer_reports(&core, rounds).await).encode()))
            }
            Ok(Kind::RollbackCheck) => Ok(Some(rollback_check::rollback_response(&core, from))),
            Ok(Kind::ReadIndex) => Ok(Self::read_index(&core, &mut reader).await),
            Err(error) => Err(error),
        };

        result.unwrap_or_else(|error| {
            tracing::warn!(from = from.0, %error, "refused a peer's message");
            None
        })
    }

    async fn read_index(core: &Core<R>, reader: &mut Reader<'_>) -> Option<Bytes> {
        if let Ok(lag_ms) = reader.u64() {
            return ledger_time::respond(core, lag_ms).await;
        }

        let index = core.router.read_log_index_as_leader().await??;
        Some(Bytes::copy_from_slice(&index.0.to_be_bytes()))
    }

    async fn raft_message(
        core: &Core<R>,
        kind: Kind,
        from: NodeId,
        reader: &mut Reader<'_>,
    ) -> Result<Option<Bytes>, CodecError> {
        if !core.voting.votes() || !flow_control::accepts_raft_from(core, from) {
            return Ok(None);
        }

        let reply = match kind {
            Kind::Vote | Kind::PreVote => {
                let request = raft::read_vote_request(reader, core.tail.vote())?;
                reader.end()?;

                if !flow_control::is_plausible_term(core, from, request.vote.leader_id.term) {
                    return Ok(None);
                }
                if kind == Kind::Vote && request.vote.leader_id.voted_for == from.0 {
                    core.peers.durable_states.note_vote(from, request.vote.leader_id.term);
                }

                if !core.voting.may_vote_for(request.last_log_id) {
                    return Ok(None);
                }
                let response = if kind == Kind::Vote {
                    core.voting.vote(request).await
                } else {
                    core.raft.pre_vote(request).await.ok()
                };
                response.map(|response| raft::encode_vote_response(&response))
            }
            _ => {
                let request = raft::read_transfer(reader)?;
                reader.end()?;
                core.raft.handle_transfer_leader(request).await.ok().map(|_| Bytes::new())
            }
        };
        Ok(reply)
    }

    async fn submit(
        core: &Core<R>,
        from: NodeId,
        reader: &mut Reader<'_>,
        message: &Bytes,
    ) -> Result<Option<Bytes>, CodecError> {
        let part = peer::read_submit(reader, message)?;
        let result = match flow_control::admit(core, Offer::Part(&part)) {
            Ok(_waiting) => core.router.propose(from, part).await,
            // This node has stepped down or is about to. The sender's next try finds the new leader.
            Err(Refusal::ClockUnsynced { .. } | Refusal::RolledBack(_) | Refusal::NoQuorum { .. }) => {
                Err(Refusal::NotLeader { leader: None }.into())
            }
            Err(refusal) => Err(refusal.into()),
        };
        Ok(Some(peer::encode_submit_response(&result)))
    }

    async fn cosignature(
        core: &Core<R>,
        from: NodeId,
        reader: &mut Reader<'_>,
    ) -> Result<Option<Bytes>, CodecError> {
        let signed = peer::read_signed_body(reader)?;
        reader.end()?;

        let (sender, response) = oneshot::channel();
        if core.workers.seals.send(SealTask::Request(from, signed, sender)).is_err() {
            return Ok(None);
        }

        Ok(response.await.ok().map(|signed| {
            let mut bytes = Vec::new();
            peer::put_signed_body(&mut bytes, &signed);
            bytes.into()
        }))
    }

    /// Handles a request to install a snapshot, sent when the leader's log no longer reaches back to this
    /// node's. The node responds only once it has fetched and installed it, and the leader retries. Nor does
    /// it respond while its own files are being repaired, because the fetched bytes are appended to those.
    async fn snapshot(
        core: &Arc<Core<R>>,
        from: NodeId,
        reader: &mut Reader<'_>,
    ) -> Result<Option<Bytes>, CodecError> {
        let (vote, log_id) = raft::read_snapshot_request(reader)?;
        reader.end()?;

        // The leader pauses between retries, so hold its request during a fetch and install right after.
        R::Runtime::timeout(4 * core.timings.peer_call, core.snapshots.catch_up.fetched()).await.ok();

        // openraft trusts any sender of a snapshot, so accept only the leader that the vote names.
        let is_leader = vote.committed
            && vote.leader_id.voted_for == from.0
            && flow_control::is_plausible_term(core, from, vote.leader_id.term);
        let is_accepted = is_leader
            && flow_control::accepts_raft_from(core, from)
            && core.voting.votes()
            && !core.voting.refuses_term(vote.leader_id.term);

        if is_accepted && core.lifecycle.is_damaged() {
            *core.snapshots.leader_snapshot.lock() = log_id.map(|log_id| LogIndex(log_id.index));
            return Ok(None);
        }
        let Some(log_id) = log_id.filter(|_| is_accepted) else {
            return Ok(None);
        };

        // Clone at once: a borrowed watch blocks openraft's core.
        let committed = core.raft.metrics().borrow_watched().local_committed;
        if committed >= Some(log_id) {
            // The snapshot is already installed, and a response was lost. openraft skips a snapshot that is
            // not newer, and responds.
            let response = core.raft.install_full_snapshot(vote, core.current.empty()).await;
            return Ok(response.ok().map(|response| codec::encode_vote(&response.vote).into()));
        }

        let Some(snapshot) = core.snapshots.catch_up.take_or_begin(from, log_id) else { return Ok(None) };
        let (done, installed) = oneshot::channel();
        let node = Arc::clone(core);
        // Use a separate task, so that the installation continues if the sender gives up.
        core.spawn("installation", async move {
            let response = node.raft.install_full_snapshot(vote, snapshot).await;
            node.snapshots.catch_up.end();
            drop(done.send(response));
        });

        let response = installed.await.ok().and_then(Result::ok);
        Ok(response.map(|response| codec::encode_vote(&response.vote).into()))
    }

    /// Offers the newest snapshot to a member that has fewer leaves and needs one at a given entry or later.
    fn offer(core: &Core<R>, from: NodeId, reader: &mut Reader<'_>) -> Result<Option<Bytes>, CodecError> {
        let held = TreeSize(reader.u64()?);
        let from_entry = LogIndex(reader.u64()?);
        reader.end()?;
        Ok(snapshot_server::offer(core, from, held, from_entry))
    }

    /// Receives a peer's signed state digest, and responds with this node's own for that snapshot, if any.
    async fn state_digest(core: &Core<R>, reader: &mut Reader<'_>) -> Result<Option<Bytes>, CodecError> {
        let Ok(statement) = SnapshotStatement::read(reader) else {
            return Err(CodecError::Unknown { what: "signed state digest of length", found: 0 });
        };
        reader.end()?;
        let (sender, response) = oneshot::channel();
        if core.snapshots.tasks.send(DeriveTask::Received(statement, Some(sender))).is_err() {
            return Ok(None);
        }
        Ok(response.await.ok().flatten().map(|own| own.encode().into()))
    }

    /// This node's root prefix at a size that it has reached.
    fn root_prefix(core: &Core<R>, reader: &mut Reader<'_>) -> Result<Option<Bytes>, CodecError> {
        let size = TreeSize(reader.u64()?);
        reader.end()?;
        let view = core.published.view();
        if size > view.size {
            return Ok(None);
        }
        let root = root_at(core.membership.suite(), size, &view.files);
        Ok(root.ok().map(|root| Bytes::copy_from_slice(&prefix(&root))))
    }
}

impl<R: Environment> PeerService for Service<R> {
    fn respond(&self, from: NodeId, request: Bytes) -> BoxFuture<'static, Option<Bytes>> {
        let core = Arc::clone(&self.core);
        async move {
            if core.lifecycle.has_stopped() {
                return None;
            }
            core.peers.reports.note_call(from, core.time.uptime.now_ms());
            Self::dispatch(core, from, request).await
        }
        .boxed()
    }

    fn respond_stream(&self, from: NodeId, requests: BoxStream<'static, Bytes>) -> BoxStream<'static, Bytes> {
        let core = Arc::clone(&self.core);
        let node = Arc::clone(&core);

        // A refused request ends the stream, and the leader resends it on another. A partly accepted request
        // ends the stream at once, because the leader may have nothing else to send for hours.
        let start = Some((requests, node, Received::default()));
        let decoded = futures::stream::unfold(start, move |open| async move {
            let (mut requests, node, mut received) = open?;
            let message = requests.next().await?;
            let mut reader = Reader::new(&message);
            let append = Kind::read(&mut reader).is_ok_and(|kind| kind == Kind::Append);
            let request: Option<Append<R>> =
                append.then(|| raft::read_append(&mut reader, &message).ok()).flatten();

            let received_bytes = received.bytes_after(node.published.view().log_index);

            let accepted = flow_control::filter_append(&node, from, request?, received_bytes)?;
            received.add(&accepted.request.entries);
            Some((accepted.request, accepted.is_complete.then_some((requests, node, received))))
        });

        let responses = core.raft.stream_append(decoded.boxed());
        let encoded = responses.scan((), move |(), response| {
            let encoded = |result| core.capacity().append_to(&raft::encode_stream_result(&result));
            std::future::ready(response.ok().map(encoded))
        });
        encoded.boxed()
    }
}
