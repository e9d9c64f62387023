//! Certifies snapshots. At a snapshot mark in the log, every member computes the state digest from its own
//! copy, signs it and sends it to the others. The leader proposes the statement on which q members agree.
//! Nothing waits for this, and the leader is not trusted.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use muniment_core::batch::Part;
use muniment_core::keys::PUBLIC_KEY_LENGTH;
use muniment_core::reader::Reader;
use muniment_core::state_digest::{SnapshotSignature, SnapshotStatement, StateDigest};
use muniment_core::{BureauNumber, LogIndex, TreeSize};

use openraft::AsyncRuntime;
use tokio::sync::{mpsc, oneshot};

use crate::alarm::AlarmCode;
use crate::environment::Environment;

use crate::messages::DeriveTask;

use crate::peers::peer_messages::Kind;
use crate::peers::transport::Lane;
use crate::shared::core::Core;
use crate::submission::{PartResult, SignedPart, Wait};

/// The most snapshots kept while they wait for signatures or for this node's digest.
const SNAPSHOTS_MAX: usize = 16;
/// The interval at which signatures are resent to the other members.
const RESEND_INTERVAL: Duration = Duration::from_millis(500);

/// A state digest that this node computed, with the signatures over it.
struct OwnDigest {
    state_digest: StateDigest,
    signatures: BTreeMap<[u8; PUBLIC_KEY_LENGTH], SnapshotSignature>,
    /// The proposal under way, if this node leads.
    proposed: Option<oneshot::Receiver<PartResult>>,
}

impl OwnDigest {
    fn statement(&self) -> SnapshotStatement {
        SnapshotStatement {
            state_digest: self.state_digest,
            signatures: self.signatures.values().copied().collect(),
        }
    }
}

/// This node's digests and the peers' statements. One task owns it.
struct DigestBoard<R: Environment> {
    core: Arc<Core<R>>,
    own: BTreeMap<SnapshotId, OwnDigest>,
    /// Peers' statements about snapshots whose digest this node has not computed.
    waiting: BTreeMap<SnapshotId, Vec<SnapshotStatement>>,
}

/// Identifies the state that a digest covers. A ledger that does not grow can have several snapshots of one
/// size: the leader sets the mark again if members lost their signatures, and the state has changed by then.
type SnapshotId = (TreeSize, LogIndex);

const fn id_of(state_digest: &StateDigest) -> SnapshotId {
    (state_digest.size, state_digest.log_index)
}

/// Collects signatures, sends them to peers and proposes complete statements, until the node stops.
pub(crate) async fn run<R: Environment>(core: Arc<Core<R>>, mut tasks: mpsc::UnboundedReceiver<DeriveTask>) {
    let mut board = DigestBoard { core: Arc::clone(&core), own: BTreeMap::new(), waiting: BTreeMap::new() };
    let mut sent_at = core.time.uptime.elapsed();

    while !core.lifecycle.has_stopped() {
        let next = R::Runtime::timeout(RESEND_INTERVAL, core.lifecycle.next(&mut tasks)).await;
        let has_new_digest = matches!(next, Ok(Some(DeriveTask::Own(..))));

        match next {
            Ok(None) => return,
            Ok(Some(DeriveTask::Own(state_digest, signature))) => board.add_own(state_digest, signature),
            Ok(Some(DeriveTask::Received(statement, response))) => {
                board.receive(&statement);
                if let Some(response) = response {
                    let own = board.own.get(&id_of(&statement.state_digest)).map(OwnDigest::statement);
                    // The peer may have stopped waiting.
                    drop(response.send(own));
                }
            }
            Err(_) => {}
        }

        board.prune();
        board.propose();

        let now = core.time.uptime.elapsed();
        if has_new_digest || now.saturating_sub(sent_at) >= RESEND_INTERVAL {
            sent_at = now;
            board.broadcast();
        }
    }
}

impl<R: Environment> DigestBoard<R> {
    fn add_own(&mut self, state_digest: StateDigest, signature: SnapshotSignature) {
        let id = id_of(&state_digest);
        let signatures = BTreeMap::from([(signature.public_key, signature)]);
        self.own.insert(id, OwnDigest { state_digest, signatures, proposed: None });
        for statement in self.waiting.remove(&id).unwrap_or_default() {
            self.receive(&statement);
        }
        while self.own.len() > SNAPSHOTS_MAX {
            self.own.pop_first();
        }
    }

    /// Accepts signatures over exactly the digest that this node computed. Any other digest raises an alarm.
    fn receive(&mut self, statement: &SnapshotStatement) {
        let size = statement.state_digest.size;
        if size <= self.core.published.view().state.head().derived_size {
            return;
        }

        let origin = self.core.membership.origin();
        let members = self.core.membership.now();
        let id = id_of(&statement.state_digest);
        let Some(own) = self.own.get_mut(&id) else {
            let received = self.waiting.entry(id).or_default();
            if received.len() < SNAPSHOTS_MAX && !received.contains(statement) {
                received.push(statement.clone());
            }
            while self.waiting.len() > SNAPSHOTS_MAX {
                self.waiting.pop_last();
            }
            return;
        };

        let mut contradicting: Vec<BureauNumber> = Vec::new();
        for signature in &statement.signatures {
            let Some(member) = members.in_force().by_admission_key(&signature.public_key) else {
                continue;
            };

            if own.state_digest == statement.state_digest
                && own.signatures.contains_key(&signature.public_key)
            {
                continue;
            }
            if statement.state_digest.verify(origin, signature).is_err() {
                continue;
            }

            if own.state_digest == statement.state_digest {
                own.signatures.insert(signature.public_key, *signature);
            } else {
                contradicting.push(member.number);
            }
        }

        if !contradicting.is_empty() {
            let bureaus: Vec<String> = contradicting.iter().map(ToString::to_string).collect();
            let text =
                format!("bureaus {} signed a different state digest at tree size {size}", bureaus.join(", "));
            self.core.lifecycle.alarm(AlarmCode::StateDigestConflict, text);
        }
    }

    /// Drops the snapshots up to the size of the ledger's newest derived leaf.
    fn prune(&mut self) {
        let newest = self.core.published.view().state.head().derived_size;
        self.own.retain(|(size, _), _| *size > newest);
        self.waiting.retain(|(size, _), _| *size > newest);
    }

    /// On the leader, proposes the newest statement that has q signatures.
    fn propose(&mut self) {
        let core = &self.core;
        let members = core.membership.now();
        let list = members.in_force();

        // Signatures from before a membership change may not count any more.
        let has_quorum = |own: &&mut OwnDigest| {
            own.signatures.keys().filter(|key| list.by_admission_key(key).is_some()).count()
                >= list.q as usize
        };

        if core.router.leader() != Some(core.me) || !core.lifecycle.is_running() {
            return;
        }

        let complete = self.own.values_mut().rev().find(has_quorum);
        let Some(own) = complete else { return };
        if let Some(proposed) = &mut own.proposed {
            match proposed.try_recv() {
                // The proposal is pending, or it succeeded and the view will soon show it.
                Err(oneshot::error::TryRecvError::Empty) | Ok(Ok(_)) => return,
                Err(oneshot::error::TryRecvError::Closed) | Ok(Err(_)) => {}
            }
        }

        let bytes = Bytes::from(Part::Derived(own.statement()).encode());
        let part = SignedPart { bytes, records: 1, wait: Wait::Committed };
        own.proposed = core.router.hand_to_proposer(part);
    }

    /// Sends this node's statements to the other members, and handles their responses like requests.
    fn broadcast(&self) {
        for own in self.own.values() {
            let mut message = Kind::Derived.message();
            message.extend_from_slice(&own.statement().encode());
            let message = Bytes::from(message);

            for peer in self.core.membership.others() {
                let call = self.core.transport.call(peer, Lane::Urgent, message.clone());
                let call = R::Runtime::timeout(self.core.timings.peer_call, call);
                let tasks = self.core.snapshots.tasks.clone();

                drop(R::Runtime::spawn(async move {
                    let Ok(Ok(response)) = call.await else { return };
                    let mut reader = Reader::new(&response);
                    if let Ok(statement) = SnapshotStatement::read(&mut reader)
                        && reader.end().is_ok()
                    {
                        // Fails only if the node has stopped.
                        drop(tasks.send(DeriveTask::Received(statement, None)));
                    }
                }));
            }
        }
    }
}
