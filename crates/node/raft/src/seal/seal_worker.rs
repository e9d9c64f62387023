//! Forms the checkpoint at exactly the marked size, stores the intent, signs, and collects cosignatures.

use std::collections::BTreeMap;
use std::sync::Arc;

use muniment_core::checkpoint::{Checkpoint, CheckpointBody};
use muniment_core::{Hash, NodeId, TreeSize};
use muniment_storage::StorageError;
use muniment_storage::ledger::Checkpoints;
use muniment_storage::raft_log::Intent;
use tokio::sync::mpsc;

use crate::alarm::AlarmCode;
use crate::apply::published::Published;
use crate::environment::{Environment, UptimeClock};
use crate::gauges::Gauges;
use crate::lifecycle::Lifecycle;
use crate::log::log_queue::{LogQueue, Write};
use crate::messages::{SealMark, SealTask};
use crate::notary::Notary;
use crate::options::NodeKeys;
use crate::peers::membership::Membership;
use crate::peers::peer_messages::SignedBody;
use crate::seal::board::{Board, Cosigned, Reaction};

/// Forms and signs checkpoints on its own worker, because signing waits for a log flush and apply must not.
pub(crate) struct SealWorker<R: Environment> {
    pub(crate) tasks: mpsc::UnboundedReceiver<SealTask>,
    /// To every other member.
    pub(crate) gossip: mpsc::UnboundedSender<SignedBody>,
    pub(crate) environment: R,
    pub(crate) clock: UptimeClock<R>,
    pub(crate) membership: Arc<Membership>,
    pub(crate) notary: Arc<dyn Notary>,
    pub(crate) keys: NodeKeys,
    pub(crate) log: LogQueue,
    pub(crate) board: Board,
    pub(crate) cosigned: Cosigned,
    pub(crate) checkpoints: Checkpoints,
    pub(crate) published: Published,
    pub(crate) gauges: Gauges,
    pub(crate) lifecycle: Lifecycle,
    /// The largest size ever signed, with its time and body digest. It is read from the log and kept current.
    pub(crate) last_intent: Option<Intent>,
    /// The newest mark that could not be signed when it arrived.
    pub(crate) postponed: Option<SealMark>,
    /// The newest mark that this node signed.
    pub(crate) signed: Option<SealMark>,
    /// The largest size for which each peer has sent signatures.
    pub(crate) heard: BTreeMap<NodeId, TreeSize>,
    /// The cosigned size at the last tick, if leaves were waiting for a checkpoint then.
    pub(crate) stalled_at: Option<TreeSize>,
    /// Whether the last intent is from before this start and has not been compared with the tree yet.
    pub(crate) intent_unproven: bool,
    /// Whether this node, when it started, may have signed more than its log says.
    pub(crate) may_lack_intents: bool,
}

impl<R: Environment> SealWorker<R> {
    pub(crate) async fn run(mut self) {
        while let Some(task) = self.lifecycle.next(&mut self.tasks).await {
            let mut newest_mark = None;
            let mut next = Some(task);
            while let Some(task) = next {
                match task {
                    // A node that is behind skips to the newest mark.
                    SealTask::Mark(mark) => newest_mark = Some(mark),
                    SealTask::Request(peer, signed, response) => {
                        self.receive_from_peer(&signed);
                        // The peer may have stopped waiting.
                        drop(response.send(self.response_to(peer, &signed)));
                    }
                    SealTask::Response(signed) => self.receive_from_peer(&signed),
                    SealTask::Tick => {
                        newest_mark = newest_mark.or(self.postponed.take());
                        self.resend();
                    }
                    SealTask::SignedBefore(body, time_s) => self.adopt_signature(&body, time_s).await,
                    SealTask::Reopened(checkpoints, done) => {
                        self.checkpoints = checkpoints;
                        // Fails only if the node has stopped.
                        done.send(()).ok();
                    }
                }
                next = self.tasks.try_recv().ok();
            }

            if let Some(mark) = newest_mark {
                match self.seal(mark).await {
                    Ok(()) => {}
                    // The view has recorded the damage. The mark is retried when the files are repaired.
                    Err(StorageError::Corrupt { .. }) => self.postponed = Some(mark),
                    Err(error) => {
                        self.lifecycle.fail(format!("cannot seal tree size {}: {error}", mark.size))
                    }
                }
            }

            if !self.is_damaged() {
                self.process_waiting();
            }
        }
    }

    /// Adopts a signature that this node made before it lost its log, as if the log still had the intent.
    async fn adopt_signature(&mut self, body: &CheckpointBody, time_s: u64) {
        let intent = Intent { size: body.size, time_s, body_digest: self.digest(body) };
        if self.last_intent.is_some_and(|last| last.size >= intent.size) {
            return;
        }
        if let Err(error) = self.log.write(Write::Intent(intent)).await {
            self.lifecycle
                .fail(format!("cannot persist the signature for tree size {}: {error}", intent.size));
        }
        self.last_intent = Some(intent);
        self.intent_unproven = true;
    }

    async fn seal(&mut self, mark: SealMark) -> Result<(), StorageError> {
        // The intents are lost with the log, so this node may have signed a larger size than it knows. All
        // that it signed was committed, and has been applied again by the end of its recovery.
        let may_be_behind = self.may_lack_intents && self.lifecycle.is_recovering();
        if !self.lifecycle.may_sign() || self.is_damaged() || may_be_behind {
            // A newer mark replaces this one.
            self.postponed = Some(mark);
            return Ok(());
        }

        let size = mark.size;
        if !self.signs(size) {
            self.gauges.clear_unsigned();
            return Ok(());
        }

        let body = self.body(size)?;
        let digest = self.digest(&body);
        if !self.agrees_with_last_intent(size, digest)? {
            // A mark that adds no leaf (after retries or refusals) is already signed, so nothing awaits it.
            if self.cosigned.signed_size() >= size {
                self.gauges.clear_unsigned();
            }
            return Ok(());
        }

        let clock_s = self.environment.now().0 / 1000;
        let time_s = self.last_intent.map_or(clock_s, |last| last.time_s.max(clock_s));
        let intent = Intent { size, time_s, body_digest: digest };
        // On return the entries up to here and the intent survive a crash. Whatever happens next, this node
        // will never sign another body of this size or a smaller size.
        self.log.write(Write::Intent(intent)).await?;
        self.last_intent = Some(intent);

        let line = self.keys.cosigning.sign(&body, time_s);
        let signed = SignedBody { body: body.to_text(), signatures: vec![line] };
        let earlier = self.board.form(body);
        self.cosigned.set_signed(size);
        self.signed = Some(mark);
        self.gauges.clear_unsigned();

        self.receive(&signed);
        for signatures in earlier {
            self.receive(&signatures);
        }

        // Fails only if the node has stopped.
        drop(self.gossip.send(signed));
        Ok(())
    }

    /// Whether this node signs a size, as a member of that size's epoch or of the previous one.
    fn signs(&self, size: TreeSize) -> bool {
        let members = self.membership.now();
        let epoch = members.at(size).epoch;
        let mut lists = (epoch.saturating_sub(1)..=epoch).filter_map(|epoch| members.of_epoch(epoch));
        lists.any(|list| list.by_node_id(self.membership.own().node_id).is_some())
    }

    fn body(&self, size: TreeSize) -> Result<CheckpointBody, StorageError> {
        self.notary.body(&self.membership.context_at(size), size, &self.published.view().files)
    }

    /// Whether signing a body of `size` is consistent with all that this node signed before.
    fn agrees_with_last_intent(&mut self, size: TreeSize, digest: Hash) -> Result<bool, StorageError> {
        let Some(last) = self.last_intent else { return Ok(true) };
        if size < last.size {
            return Ok(false);
        }

        if std::mem::take(&mut self.intent_unproven) {
            let now = if size == last.size {
                digest
            } else {
                let body = self.body(last.size);
                // If the tree cannot be read, the intent stays unproven.
                self.intent_unproven = body.is_err();
                self.digest(&body?)
            };
            if now != last.body_digest {
                self.lifecycle.halt(
                    AlarmCode::TreeDiverged,
                    format!("this node signed a different tree at size {} before it restarted", last.size),
                );
                return Ok(false);
            }
        }

        if size == last.size && digest != last.body_digest {
            self.lifecycle.halt(
                AlarmCode::TreeDiverged,
                format!("this node's tree at size {size} differs from the one that it signed"),
            );
            return Ok(false);
        }
        Ok(size > last.size || self.cosigned.signed_size() < size)
    }

    /// Whether any evidence file is damaged, even if only a reader has noticed so far.
    fn is_damaged(&self) -> bool {
        self.lifecycle.is_damaged() || self.published.view().files.is_damaged()
    }

    fn digest(&self, body: &CheckpointBody) -> Hash {
        self.membership.suite().hash(&[body.to_text().as_bytes()])
    }

    fn receive_from_peer(&mut self, signed: &SignedBody) {
        // Form nothing from damaged files, and write nothing beside them. Peers will resend their signatures.
        if !signed.body.is_empty() && !self.is_damaged() {
            self.receive(signed);
        }
    }

    /// The newest checkpoint if it is as large as `signed`, or else this node's signatures for that size.
    ///
    /// A peer's first signature for a size gets the empty body: the other signers send it theirs anyway, and
    /// a checkpoint in each of n(n - 1) responses would make traffic grow with the cube of the members.
    fn response_to(&mut self, peer: NodeId, signed: &SignedBody) -> SignedBody {
        let size = CheckpointBody::parse(&signed.body).map_or(TreeSize(0), |body| body.size);

        let heard = self.heard.entry(peer).or_insert(TreeSize(0));
        if size > *heard {
            *heard = size;
            return SignedBody::default();
        }

        let newest = self.cosigned.latest().filter(|checkpoint| checkpoint.body.size >= size);
        let newest = newest.map(|checkpoint| SignedBody {
            body: checkpoint.body.to_text(),
            signatures: checkpoint.lines.clone(),
        });
        newest.or_else(|| self.board.signed_body(size)).unwrap_or_default()
    }

    fn receive(&mut self, signed: &SignedBody) {
        match self.board.receive(signed) {
            Reaction::Nothing | Reaction::Wanted(_) => {}
            Reaction::Cosigned(checkpoint) => self.store(checkpoint),
            Reaction::Contradicted { size, by } => {
                let bureaus: Vec<String> = by.iter().map(ToString::to_string).collect();
                let text = format!("bureaus {} signed a different tree at size {size}", bureaus.join(", "));
                let quorum = usize::try_from(self.membership.now().at(size).q).unwrap_or(usize::MAX);
                if by.len() >= quorum {
                    self.lifecycle.halt(AlarmCode::CheckpointConflict, text);
                } else {
                    self.lifecycle.alarm(AlarmCode::CheckpointConflict, text);
                }
            }
        }
    }

    fn store(&mut self, mut checkpoint: Checkpoint) {
        if let Some(key) = &self.keys.log {
            // The log key vouches for the body to outside witnesses only after q cosignatures are verified.
            checkpoint.lines.push(key.sign(&checkpoint.body));
            checkpoint.sort_lines();
        }

        let size = checkpoint.body.size;
        if let Err(error) = self.checkpoints.append(size, checkpoint.to_note().as_bytes()) {
            self.lifecycle.fail(format!("cannot store checkpoint {size}: {error}"));
            return;
        }

        if let Some(mark) = self.signed.filter(|mark| mark.size == size) {
            self.gauges.set_seal_round(self.clock.elapsed().saturating_sub(mark.at));
        }
        tracing::debug!(size = size.0, "checkpoint.cosign");
        self.cosigned.set(Arc::new(checkpoint));
    }

    /// Forms the bodies for which peers' signatures are waiting, because this node had not reached that size
    /// or skipped it.
    fn process_waiting(&mut self) {
        let view = self.published.view();
        for size in self.board.wanted_up_to(view.size) {
            match self.body(size) {
                Ok(body) => {
                    for earlier in self.board.form(body) {
                        self.receive(&earlier);
                    }
                }
                // Peers resend their signatures, so they are handled when the files are repaired.
                Err(StorageError::Corrupt { .. }) => return,
                Err(error) => {
                    self.lifecycle.fail(format!("cannot build checkpoint {size}: {error}"));
                    return;
                }
            }
        }
    }

    /// Resends this node's signatures if the newest leaves have waited for a whole tick, and it brought no new
    /// checkpoint. Messages get lost, and a node that was away learns from the responses what it missed.
    fn resend(&mut self) {
        let cosigned = self.cosigned.size();
        let is_waiting = cosigned < self.published.view().size;
        let before = std::mem::replace(&mut self.stalled_at, is_waiting.then_some(cosigned));

        let is_stalled = is_waiting && before == Some(cosigned);
        if is_stalled {
            let signed = self.board.signed_body(self.cosigned.signed_size());
            drop(self.gossip.send(signed.unwrap_or_default()));
        }
    }
}
