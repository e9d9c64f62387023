//! What a node answers its peers.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use futures::{FutureExt as _, StreamExt as _};
use muniment_core::derived::DerivedStatement;
use muniment_core::reader::Reader;
use muniment_core::roster::Standing;
use muniment_core::{LogIndex, NodeId, TreeSize};
use openraft::AsyncRuntime as _;
use openraft::async_runtime::WatchReceiver as _;
use openraft::raft::AppendEntriesResponse;
use tokio::sync::oneshot;

use crate::answers;
use crate::apply::machine::prefix;
use crate::change::roster_exchange;
use crate::environment::Environment;
use crate::health::clocks;
use crate::log::codec::{self, CodecError};
use crate::messages::{DeriveTask, SealTask};
use crate::notary::root_at;
use crate::peers::carriers::ROUNDS;
use crate::peers::peer_messages::{self as peer, Kind};
use crate::peers::raft_messages as raft;
use crate::peers::transport::PeerService;
use crate::shared::core::Core;
use crate::submission::Refusal;
use crate::write::gate::Append;

/// The node's side of the peer protocol.
pub(crate) struct Service<R: Environment> {
    pub(crate) core: Arc<Core<R>>,
}

impl<R: Environment> Service<R> {
    /// Answers one message; an undecodable one, or one that this node must not answer, gets nothing.
    async fn dispatch(core: Arc<Core<R>>, from: NodeId, message: Bytes) -> Option<Bytes> {
        let mut reader = Reader::new(&message);
        let kind = Kind::read(&mut reader);
        let standing = core.membership.now().roster.standing(from);
        let answered = match kind {
            Ok(Kind::Roster) => roster_exchange::answer(&core, &mut reader).map(Some),
            // A removed node may only learn that it was removed.
            Ok(_) if matches!(standing, None | Some(Standing::Removed)) => Ok(None),
            Ok(kind @ (Kind::Append | Kind::Vote | Kind::PreVote | Kind::TransferLeader)) => {
                Self::raft_message(&core, kind, from, &mut reader, &message).await
            }
            Ok(Kind::Submit) => Self::submit(&core, from, &mut reader, &message).await,
            Ok(Kind::Cosignature) => Self::cosignature(&core, &mut reader).await,
            Ok(Kind::RootPrefix) => Self::root_prefix(&core, &mut reader),
            Ok(Kind::Snapshot) => Self::snapshot(&core, from, &mut reader).await,
            Ok(Kind::Derived) => Self::derived(&core, &mut reader).await,
            Ok(Kind::Point) => Self::point(&core, from, &mut reader),
            Ok(Kind::FileRange) => core.file_range(from, &mut reader).await,
            Ok(Kind::DerivePoint) => {
                core.gauges.want_point();
                Ok(Some(Bytes::new()))
            }
            Ok(Kind::Suspect) => peer::read_text(&mut reader).map(|name| {
                core.points.suspects.add(&name);
                Some(Bytes::new())
            }),
            Ok(Kind::Question) => answers::respond(&core, from, &mut reader).await,
            Ok(Kind::Clock) => Ok(Some(clocks::answer(&core))),
            Ok(Kind::Account) => {
                // Members of older versions name no number.
                let rounds = reader.u8().unwrap_or(0).min(ROUNDS - 1);
                Ok(Some(core.account(&core.accounts(rounds).await).encode()))
            }
            Ok(Kind::Promised) => Ok(Some(core.recollect(from, reader.u8().unwrap_or(0)))),
            Ok(Kind::ReadIndex) => {
                let index = core.router.read_log_index_as_leader().await.flatten();
                Ok(index.map(|index| Bytes::copy_from_slice(&index.0.to_be_bytes())))
            }
            Err(error) => Err(error),
        };
        answered.unwrap_or_else(|error| {
            tracing::warn!(from = from.0, %error, "refused a peer's message");
            None
        })
    }

    async fn raft_message(
        core: &Core<R>,
        kind: Kind,
        from: NodeId,
        reader: &mut Reader<'_>,
        message: &Bytes,
    ) -> Result<Option<Bytes>, CodecError> {
        if !core.votes() || !core.hears_in_raft(from) {
            return Ok(None);
        }
        let answer = match kind {
            Kind::Append => {
                let request: Append<R> = raft::read_append(reader, message)?;
                reader.end()?;
                let Some(taken) = core.take(from, request) else { return Ok(None) };
                let last = taken.request.entries.last().map(|entry| entry.log_id);
                let response = match core.raft.append_entries(taken.request).await {
                    Ok(AppendEntriesResponse::Success) if !taken.is_whole => {
                        AppendEntriesResponse::PartialSuccess(last)
                    }
                    Ok(response) => response,
                    Err(_) => return Ok(None),
                };
                Some(core.report().behind(&raft::encode_append_response(&response)))
            }
            Kind::Vote | Kind::PreVote => {
                let request = raft::read_vote_request(reader)?;
                reader.end()?;
                if !core.believes_term(from, request.vote.leader_id.term) {
                    return Ok(None);
                }
                if kind == Kind::Vote && request.vote.leader_id.voted_for == from.0 {
                    core.promises.note_vote(from, request.vote.leader_id.term);
                }
                if !core.may_vote_for(request.last_log_id) {
                    return Ok(None);
                }
                let response = if kind == Kind::Vote {
                    core.raft.vote(request).await
                } else {
                    core.raft.pre_vote(request).await
                };
                response.ok().map(|response| raft::encode_vote_response(&response))
            }
            _ => {
                let request = raft::read_transfer(reader)?;
                reader.end()?;
                core.raft.handle_transfer_leader(request).await.ok().map(|_| Bytes::new())
            }
        };
        Ok(answer)
    }

    async fn submit(
        core: &Core<R>,
        from: NodeId,
        reader: &mut Reader<'_>,
        message: &Bytes,
    ) -> Result<Option<Bytes>, CodecError> {
        let part = peer::read_submit(reader, message)?;
        let result = match core.admit(part.bytes.len()) {
            Ok(_waiting) => core.router.propose(from, part).await,
            // It does not lead for long, or no more: the sender's next try finds who leads then.
            Err(Refusal::ClockUnsynced { .. } | Refusal::RolledBack(_) | Refusal::NoQuorum { .. }) => {
                Err(Refusal::NotLeader { leader: None }.into())
            }
            Err(refusal) => Err(refusal.into()),
        };
        Ok(Some(peer::encode_submit_answer(&result)))
    }

    async fn cosignature(core: &Core<R>, reader: &mut Reader<'_>) -> Result<Option<Bytes>, CodecError> {
        let signed = peer::read_signed_body(reader)?;
        reader.end()?;
        let (sender, answer) = oneshot::channel();
        if core.seals.send(SealTask::Lines(signed, Some(sender))).is_err() {
            return Ok(None);
        }
        Ok(answer.await.ok().map(|signed| {
            let mut bytes = Vec::new();
            peer::put_signed_body(&mut bytes, &signed);
            bytes.into()
        }))
    }

    /// The leader's log no longer reaches back to what this node has: it fetches the leader's point, and installs it when
    /// it is here. Until then there is no answer, and the leader asks again. Nor is there while this node's own files are repaired: what is fetched
    /// is put behind those.
    async fn snapshot(
        core: &Arc<Core<R>>,
        from: NodeId,
        reader: &mut Reader<'_>,
    ) -> Result<Option<Bytes>, CodecError> {
        let (vote, log_id) = raft::read_snapshot_request(reader)?;
        reader.end()?;
        // The leader pauses before it asks again. So its question waits here for a fetch that is under way, and installing begins when that ends.
        R::Runtime::timeout(4 * core.timings.peer_call, core.points.catch_up.fetched()).await.ok();
        // openraft believes whoever installs: only the leader that the vote names may.
        let is_leader = vote.committed
            && vote.leader_id.voted_for == from.0
            && core.believes_term(from, vote.leader_id.term);
        let is_believed =
            is_leader && core.hears_in_raft(from) && core.votes() && !core.refuses_term(vote.leader_id.term);
        if is_believed && core.lifecycle.is_damaged() {
            core.points.log_is_gone.store(true, Ordering::Relaxed);
            return Ok(None);
        }
        let Some(log_id) = log_id.filter(|_| is_believed) else {
            return Ok(None);
        };
        // Cloned at once: a watch that is held blocks openraft's core.
        let committed = core.raft.metrics().borrow_watched().local_committed;
        if committed >= Some(log_id) {
            // It is here, and an answer was lost. openraft passes over a snapshot that is no news, and answers.
            let response = core.raft.install_full_snapshot(vote, core.current.of_nothing()).await;
            return Ok(response.ok().map(|response| codec::encode_vote(&response.vote).into()));
        }
        let Some(snapshot) = core.points.catch_up.take_or_begin(from, log_id) else { return Ok(None) };
        let (done, installed) = oneshot::channel();
        let node = Arc::clone(core);
        // On a task of its own: it goes on when who asked gives up.
        core.spawn("installation", async move {
            let response = node.raft.install_full_snapshot(vote, snapshot).await;
            node.points.catch_up.end();
            drop(done.send(response));
        });
        let response = installed.await.ok().and_then(Result::ok);
        Ok(response.map(|response| codec::encode_vote(&response.vote).into()))
    }

    /// This node's newest derived point, for a member that has fewer leaves and can use one of this entry or a later one.
    fn point(core: &Core<R>, from: NodeId, reader: &mut Reader<'_>) -> Result<Option<Bytes>, CodecError> {
        let (held, from_entry) = (TreeSize(reader.u64()?), LogIndex(reader.u64()?));
        reader.end()?;
        Ok(core.offer(from, held, from_entry))
    }

    /// A peer's derived statement; this node's own is the answer, if it has one of that size.
    async fn derived(core: &Core<R>, reader: &mut Reader<'_>) -> Result<Option<Bytes>, CodecError> {
        let Ok(statement) = DerivedStatement::read(reader) else {
            return Err(CodecError::Unknown { what: "signed state digest of length", found: 0 });
        };
        reader.end()?;
        let (sender, answer) = oneshot::channel();
        if core.points.tasks.send(DeriveTask::Heard(statement, Some(sender))).is_err() {
            return Ok(None);
        }
        Ok(answer.await.ok().flatten().map(|own| own.encode().into()))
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
    fn answer(&self, from: NodeId, request: Bytes) -> BoxFuture<'static, Option<Bytes>> {
        let core = Arc::clone(&self.core);
        async move {
            if core.lifecycle.is_over() {
                return None;
            }
            core.peers.carriers.note_call(from, core.clock.now_ms());
            Self::dispatch(core, from, request).await
        }
        .boxed()
    }

    fn answer_stream(&self, from: NodeId, requests: BoxStream<'static, Bytes>) -> BoxStream<'static, Bytes> {
        let core = Arc::clone(&self.core);
        let gate = Arc::clone(&core);
        // What is not taken ends the stream: the leader opens another, and sends it again. Behind a part of a request it ends at once: the
        // leader may have nothing else to send for hours.
        let decoded = futures::stream::unfold(Some((requests, gate)), move |open| async move {
            let (mut requests, gate) = open?;
            let message = requests.next().await?;
            let mut reader = Reader::new(&message);
            let append = Kind::read(&mut reader).is_ok_and(|kind| kind == Kind::Append);
            let request: Option<Append<R>> =
                append.then(|| raft::read_append(&mut reader, &message).ok()).flatten();
            let taken = gate.take(from, request?)?;
            Some((taken.request, taken.is_whole.then_some((requests, gate))))
        });
        let answers = core.raft.stream_append(decoded.boxed());
        let encoded = answers.scan((), move |(), answer| {
            let encoded = |result| core.report().behind(&raft::encode_stream_result(&result));
            std::future::ready(answer.ok().map(encoded))
        });
        encoded.boxed()
    }
}
