//! Collects cosignatures over the checkpoints that this node has formed itself.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use muniment_core::checkpoint::{Checkpoint, CheckpointBody};
use muniment_core::cosignature;
use muniment_core::handover::Handover;
use muniment_core::members::MemberList;
use muniment_core::note::{KeyId, Line};
use muniment_core::signatures::HeldSignatures;
use muniment_core::{BureauNumber, TreeSize};
use parking_lot::Mutex;
use tokio::sync::Notify;

use crate::peers::durable_state::DurableStates;
use crate::peers::membership::Membership;
use crate::peers::peer_messages::SignedBody;
use crate::wait::wait_until;

/// The most sizes kept while they await signatures or this node's tree. The smallest are dropped first.
const SIZES_MAX: usize = 256;
/// Messages kept for one size that this node has not reached.
const WAITING_MAX: usize = 64;

/// The newest cosigned checkpoint and this node's signed size, for readers. Cheap to clone.
#[derive(Clone, Default)]
pub struct Cosigned {
    shared: Arc<CosignedShared>,
}

#[derive(Default)]
struct CosignedShared {
    state: Mutex<(TreeSize, Option<Arc<Checkpoint>>)>,
    changed: Notify,
}

impl Cosigned {
    /// The newest checkpoint with q signatures.
    pub fn latest(&self) -> Option<Arc<Checkpoint>> {
        self.shared.state.lock().1.clone()
    }

    /// The size of the newest checkpoint with q signatures.
    pub fn size(&self) -> TreeSize {
        self.latest().map_or(TreeSize(0), |checkpoint| checkpoint.body.size)
    }

    pub(crate) fn signed_size(&self) -> TreeSize {
        self.shared.state.lock().0
    }

    pub(crate) fn set_signed(&self, size: TreeSize) {
        self.shared.state.lock().0 = size;
    }

    /// Replaces the newest checkpoint.
    pub fn set(&self, checkpoint: Arc<Checkpoint>) {
        self.shared.state.lock().1 = Some(checkpoint);
        self.shared.changed.notify_waiters();
    }

    /// Waits for a checkpoint of at least `size` leaves.
    pub async fn wait(&self, size: TreeSize) -> Arc<Checkpoint> {
        wait_until(&self.shared.changed, || self.latest().filter(|checkpoint| checkpoint.body.size >= size))
            .await
    }
}

/// A checkpoint that this node formed from its own state, with the signatures over exactly that body.
struct Candidate {
    body: CheckpointBody,
    /// Indexed by key, because during a handover a bureau may sign with an old and a new one.
    signatures: BTreeMap<(String, KeyId), Line>,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Reaction {
    /// Nothing new, or nothing valid.
    Nothing,
    /// This node has no body of that size yet. The signatures are checked once it is formed.
    Wanted(TreeSize),
    /// q bureaus have signed, and the checkpoint is verified.
    Cosigned(Checkpoint),
    /// Other bureaus signed a body that differs from this node's own of that size.
    Contradicted {
        size: TreeSize,
        /// All bureaus that have signed the other body so far.
        by: Vec<BureauNumber>,
    },
}

/// The candidates and the peers' signatures. The seal worker owns it.
pub(crate) struct Board {
    membership: Arc<Membership>,
    candidates: BTreeMap<TreeSize, Candidate>,
    /// Signatures for sizes that this node's tree has not reached.
    waiting: BTreeMap<TreeSize, Vec<SignedBody>>,
    contradictions: BTreeMap<(TreeSize, String), BTreeSet<BureauNumber>>,
    /// Signatures at or below this size are no longer collected.
    cosigned: TreeSize,
    /// Records the largest size that each member signed, including late signatures.
    durable_states: DurableStates,
    /// Avoids verifying a signature three times: on arrival, when counted and when its checkpoint completes.
    signatures: HeldSignatures,
}

impl Board {
    pub(crate) fn new(
        membership: Arc<Membership>,
        cosigned: TreeSize,
        durable_states: DurableStates,
        signatures: HeldSignatures,
    ) -> Self {
        Self {
            membership,
            candidates: BTreeMap::new(),
            waiting: BTreeMap::new(),
            contradictions: BTreeMap::new(),
            cosigned,
            durable_states,
            signatures,
        }
    }

    /// Adds a body that this node formed itself. Returns the signatures for that size that arrived earlier.
    pub(crate) fn form(&mut self, body: CheckpointBody) -> Vec<SignedBody> {
        let size = body.size;
        if size > self.cosigned {
            self.candidates.entry(size).or_insert(Candidate { body, signatures: BTreeMap::new() });
            while self.candidates.len() > SIZES_MAX {
                self.candidates.pop_first();
            }
        }
        self.waiting.remove(&size).unwrap_or_default()
    }

    /// Processes a signed body from a peer, or from this node.
    pub(crate) fn receive(&mut self, signed: &SignedBody) -> Reaction {
        let Ok(body) = CheckpointBody::parse(&signed.body) else { return Reaction::Nothing };
        let size = body.size;
        if body.origin != self.membership.origin() {
            return Reaction::Nothing;
        }

        self.note_signers(&body, signed);
        if size <= self.cosigned {
            return Reaction::Nothing;
        }

        let Some(candidate) = self.candidates.get_mut(&size) else {
            self.keep_waiting(size, signed);
            return Reaction::Wanted(size);
        };

        let agrees = candidate.body == body;
        let members = self.membership.now();
        let list = members.at(size);
        let outgoing = (agrees && list.epoch > members.list().epoch).then(|| members.list());

        let valid: Vec<(BureauNumber, Line)> = signed
            .signatures
            .iter()
            .filter_map(|line| {
                let member = list.by_cosigning_line(line).or_else(|| outgoing?.by_cosigning_line(line))?;
                let known = agrees && candidate.signatures.contains_key(&key_of(line));
                let verify = |key| cosignature::verify_once(&body, line, key, &self.signatures);
                let is_valid = !known && verify(&member.cosigning_key).is_ok();
                is_valid.then(|| (member.number, line.clone()))
            })
            .collect();

        // Try even without new signatures: the existing ones suffice once a peer has sent the handover.
        if agrees {
            candidate.signatures.extend(valid.into_iter().map(|(_, line)| (key_of(&line), line)));
            return self.complete(size, list, outgoing.is_some());
        }

        if valid.is_empty() {
            return Reaction::Nothing;
        }

        let by = self.contradictions.entry((size, signed.body.clone())).or_default();
        by.extend(valid.into_iter().map(|(number, _)| number));
        Reaction::Contradicted { size, by: by.iter().copied().collect() }
    }

    /// Records the largest size that each member signed, with the signature as proof. A signature that
    /// arrives after the quorum is complete binds its signer too.
    fn note_signers(&self, body: &CheckpointBody, signed: &SignedBody) {
        let members = self.membership.now();
        let list = members.of_epoch(body.members_epoch).unwrap_or_else(|| members.in_force());
        for line in &signed.signatures {
            let Some(member) = list.by_cosigning_line(line) else { continue };
            let is_new = self.durable_states.signed_size(member.node_id) < body.size;
            let verify = |key| cosignature::verify_once(body, line, key, &self.signatures);
            if is_new && verify(&member.cosigning_key).is_ok() {
                let alone = SignedBody { body: signed.body.clone(), signatures: vec![line.clone()] };
                self.durable_states.note_signed(member.node_id, body.size, alone);
            }
        }
    }

    /// This node's own body of `size`, with the signatures that it has over it.
    pub(crate) fn signed_body(&self, size: TreeSize) -> Option<SignedBody> {
        let candidate = self.candidates.get(&size)?;
        Some(SignedBody {
            body: candidate.body.to_text(),
            signatures: candidate.signatures.values().cloned().collect(),
        })
    }

    /// The sizes up to `reached` for which peers' signatures are waiting, ascending.
    pub(crate) fn wanted_up_to(&self, reached: TreeSize) -> Vec<TreeSize> {
        self.waiting.range(..=reached).map(|(size, _)| *size).collect()
    }

    fn keep_waiting(&mut self, size: TreeSize, signed: &SignedBody) {
        let kept = self.waiting.entry(size).or_default();
        if kept.len() < WAITING_MAX && !kept.contains(signed) {
            kept.push(signed.clone());
        }
        while self.waiting.len() > SIZES_MAX {
            self.waiting.pop_first();
        }
    }

    /// The first checkpoint of an epoch is its handover, and needs a quorum of the previous list too.
    fn complete(&mut self, size: TreeSize, list: &MemberList, is_handover: bool) -> Reaction {
        let candidate = &self.candidates[&size];
        let lines = candidate.signatures.values().cloned().collect();
        let mut checkpoint = Checkpoint { body: candidate.body.clone(), lines };

        if checkpoint.verify_once(list, &self.signatures).is_err() {
            return Reaction::Nothing;
        }

        checkpoint.sort_lines();
        let handover = || Handover { members: list.encode(), checkpoint: checkpoint.clone() };
        if is_handover && self.membership.prove(handover()).is_err() {
            return Reaction::Nothing;
        }

        self.cosigned = size;
        self.candidates.retain(|at, _| *at > size);
        self.waiting.retain(|at, _| *at > size);
        self.contradictions.retain(|(at, _), _| *at > size);
        Reaction::Cosigned(checkpoint)
    }
}

fn key_of(line: &Line) -> (String, KeyId) {
    (line.name.clone(), line.key_id)
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use futures::future::BoxFuture;
    use futures::stream::BoxStream;
    use muniment_core::contact::Contact;
    use muniment_core::cosignature::CosigningKey;
    use muniment_core::founding::{Founder, Founding};
    use muniment_core::{Hash, NodeId, RulesVersion, Suite};

    use super::*;
    use crate::peers::transport::{Lane, Transport, Unreachable};

    struct NoPeers;

    impl Transport for NoPeers {
        fn call(&self, _: NodeId, _: Lane, _: Bytes) -> BoxFuture<'static, Result<Bytes, Unreachable>> {
            Box::pin(std::future::pending())
        }

        fn stream(&self, _: NodeId, _: BoxStream<Bytes>) -> BoxStream<'static, Result<Bytes, Unreachable>> {
            Box::pin(futures::stream::pending())
        }
    }

    const ORIGIN: &str = "anhui.example/ledger/test";

    fn key(number: u8) -> CosigningKey {
        let name = format!("{ORIGIN}/bureau-{number}");
        CosigningKey::from_seed(Suite::Blake3, &name, &[number; 32]).expect("a key name")
    }

    fn founding() -> Founding {
        let founder = |number: u8| Founder {
            number: BureauNumber(u32::from(number)),
            code: format!("bureau-{number}"),
            region: String::new(),
            official_code: None,
            node_id: NodeId(u64::from(number)),
            cosigning_key: key(number).verifier_key().clone(),
            admission_key: [number; 32],
            log_key: None,
            contact: Contact {
                trust_domain: String::new(),
                peer_address: String::new(),
                client_address: String::new(),
                ca_certificate: Vec::new(),
            },
        };
        let founders = (1..=3).map(founder).collect();
        Founding { origin: ORIGIN.to_owned(), suite: Suite::Blake3, rules: RulesVersion::NEWEST, founders }
    }

    fn membership() -> Arc<Membership> {
        let own = founding().founders.remove(0);
        Arc::new(Membership::new(founding().into(), own, Arc::new(NoPeers), HeldSignatures::default()))
    }

    fn body(size: u64) -> CheckpointBody {
        let hash = Hash([7; 32]);
        CheckpointBody {
            origin: ORIGIN.to_owned(),
            size: TreeSize(size),
            root: hash,
            suite: Suite::Blake3,
            members_epoch: 0,
            members_digest: founding().members().digest(Suite::Blake3),
        }
    }

    #[test]
    fn a_signature_after_the_quorum_is_recorded_and_a_forged_one_is_not() {
        let durable_states = DurableStates::default();
        let mut board =
            Board::new(membership(), TreeSize(0), durable_states.clone(), HeldSignatures::default());
        let body = body(8);
        board.form(body.clone());
        let signed = |line| SignedBody { body: body.to_text(), signatures: vec![line] };
        board.receive(&signed(key(1).sign(&body, 5)));
        assert!(matches!(board.receive(&signed(key(2).sign(&body, 5))), Reaction::Cosigned(_)));
        let mut forged = key(3).sign(&body, 5);
        *forged.signature.last_mut().expect("it has bytes") ^= 1;
        board.receive(&signed(forged));
        assert_eq!(durable_states.signed_size(NodeId(3)), TreeSize(0));
        board.receive(&signed(key(3).sign(&body, 5)));
        let known: Vec<TreeSize> = (1..=3).map(|node| durable_states.signed_size(NodeId(node))).collect();
        assert_eq!(known, [TreeSize(8); 3]);
    }
}
