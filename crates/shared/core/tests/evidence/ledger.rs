//! A small ledger built by hand: leaves, admissions, epochs, checkpoints and receipts with known keys.

use muniment_core::admission::{Admission, Submission};
use muniment_core::checkpoint::Checkpoint;
use muniment_core::digest::{content_digest, record_digest};
use muniment_core::founding::Founding;
use muniment_core::handover::Handover;
use muniment_core::keys::SigningKey;
use muniment_core::leaf::{Content, LeafProof, leaf_terms_digest};
use muniment_core::members::{MemberList, quorum};
use muniment_core::receipt::{AdmissionProof, KeyBinding, Receipt};
use muniment_core::state_digest::StateDigest;
use muniment_core::tree::{MemoryTree, TreeAt};
use muniment_core::trust::TrustFile;
use muniment_core::v1::record::Body;
use muniment_core::{
    Blind, BureauNumber, Flag, Hash, Kind, LeafIndex, LogIndex, RaftTerm, RequestId, RetentionClass,
    RulesVersion, Stub, Suite, Tree, TreeSize, UnixMillis, Verdict, record, v1,
};

use crate::fixture::{Bureau, TIME_S, body, bureaus, cosigned, founding};

/// When the first leaf was accepted, in milliseconds.
const ACCEPTED_AT_MS: u64 = TIME_S * 1_000 - 400;

/// One leaf with all that a receipt needs of it.
pub(crate) struct Leaf {
    stub: Stub,
    content: Content,
    admission: Option<AdmissionProof>,
    /// The leaf that bound the client's key which signed.
    pub(crate) bound_by: Option<usize>,
}

pub(crate) struct Ledger {
    pub(crate) suite: Suite,
    pub(crate) founding: Founding,
    pub(crate) bureaus: Vec<Bureau>,
    pub(crate) epochs: Vec<MemberList>,
    pub(crate) handovers: Vec<Handover>,
    pub(crate) leaves: Vec<Leaf>,
    pub(crate) admissions: Vec<Admission>,
    /// How far the leader's clock is ahead of the cosigners' clocks.
    pub(crate) clock_ms: u64,
    tree: MemoryTree,
}

impl Ledger {
    /// An empty ledger with four founders.
    pub(crate) fn new(suite: Suite) -> Self {
        let bureaus = bureaus(suite, 4);
        let founding = founding(suite, &bureaus);
        let epochs = vec![founding.members()];
        let tree = MemoryTree::new(suite, Tree::Ledger);
        let (handovers, leaves, admissions) = (Vec::new(), Vec::new(), Vec::new());
        Self { suite, founding, bureaus, epochs, handovers, leaves, admissions, clock_ms: 0, tree }
    }

    /// A ledger of ten leaves in two epochs: two admissions of accesses, a member's removal, a derived leaf,
    /// and one more access under the new members.
    pub(crate) fn sample(suite: Suite) -> Self {
        let mut ledger = Self::new(suite);
        ledger.admit(1, (0..3).map(|number| access(&ledger, 1, number)).collect());
        ledger.admit(2, (3..7).map(|number| access(&ledger, 2, number)).collect());
        ledger.remove_member(4);
        ledger.derive();
        ledger.admit(3, vec![access(&ledger, 3, 8)]);
        ledger
    }

    /// The sample, with a third epoch of this many members, and an access of the last one as leaf 11.
    pub(crate) fn grown(suite: Suite, count: u32) -> Self {
        let mut ledger = Self::sample(suite);
        ledger.admit(1, vec![access(&ledger, 1, 9)]);
        ledger.bureaus = bureaus(suite, count);

        let members = ledger.bureaus.iter().map(|bureau| bureau.founder(suite).member()).collect();
        let ((q, f), from) = (quorum(count), ledger.size());
        let list = MemberList { origin: ledger.founding.origin.clone(), epoch: 2, from, q, f, members };
        ledger.epochs.push(list.clone());
        ledger.handovers.push(Handover { members: list.encode(), checkpoint: ledger.checkpoint(from) });

        ledger.admit(count, vec![access(&ledger, count, 10)]);
        ledger
    }

    pub(crate) fn trust(&self) -> TrustFile {
        TrustFile::of_founding(&self.founding)
    }

    pub(crate) const fn size(&self) -> TreeSize {
        self.tree.size()
    }

    pub(crate) const fn tree(&self) -> &MemoryTree {
        &self.tree
    }

    /// Appends a leaf, after setting its stub's content digest from the record and its index terms.
    fn push(&mut self, mut stub: Stub, blind: Blind, record: Vec<u8>, admission: Option<AdmissionProof>) {
        let suite = self.suite;
        let message = admission.as_ref().map(|_| record::decode(&record, None).expect("a valid record"));
        let terms_digest = leaf_terms_digest(suite, &stub, &blind, message.as_ref()).unwrap_or(Hash([0; 32]));
        stub.content = content_digest(suite, &record_digest(suite, &blind, &record), &terms_digest);
        self.tree.push(stub.leaf_hash(suite));
        self.leaves.push(Leaf { stub, content: Content::Open { blind, record }, admission, bound_by: None });
    }

    /// When the next leaf is accepted.
    pub(crate) fn accepted_at(&self) -> UnixMillis {
        UnixMillis(ACCEPTED_AT_MS + self.clock_ms + self.size().0)
    }

    /// Appends the records of one admission of a bureau's node; every second one is flagged A01.
    pub(crate) fn admit(&mut self, bureau: u32, records: Vec<v1::Record>) {
        let key = self.bureaus[usize::try_from(bureau - 1).expect("small")].admission.clone();
        self.admit_by(&key, self.accepted_at(), bureau, records);
    }

    /// As `admit`, but signed by any key at any time.
    pub(crate) fn admit_by(
        &mut self,
        key: &SigningKey,
        signed_at: UnixMillis,
        bureau: u32,
        records: Vec<v1::Record>,
    ) {
        let suite = self.suite;
        let blinds: Vec<Blind> = (0..).map(|number| Blind([number; 16])).take(records.len()).collect();
        let bytes: Vec<Vec<u8>> =
            records.iter().map(|one| record::encode(one).expect("a valid record")).collect();
        let digests: Vec<Hash> =
            blinds.iter().zip(&bytes).map(|(blind, bytes)| record_digest(suite, blind, bytes)).collect();
        let count = u32::try_from(records.len()).expect("few");
        let request_id = RequestId::new(self.accepted_at(), [7; 10]);
        let submissions = vec![Submission { request_id, count }];
        let digests_again = digests.iter().copied();
        let admission =
            Admission::sign(suite, &self.founding.origin, key, signed_at, submissions, digests_again);
        let leaves = digests.iter().map(|digest| suite.leaf(Tree::Admission, &digest.0));
        let admitted = MemoryTree::over(suite, Tree::Admission, leaves);
        let at = TreeAt { suite, tree: Tree::Admission, size: admitted.size() };
        for (position, one) in (0_u32..).zip(&records) {
            let here = usize::try_from(position).expect("few");
            let time = one.occurred_at.expect("stated");
            let kind = record::kind(one).expect("a body");
            let verdict = if position % 2 == 1 { Verdict::NONE.with(Flag::A01) } else { Verdict::NONE };
            let stub = Stub {
                kind: kind.number(),
                rules: RulesVersion(1),
                class: kind.row().class,
                historic: one.historic,
                confidential: record::is_confidential(one),
                imprecise: time.is_imprecise(),
                submitter: BureauNumber(bureau),
                accepted_at: self.accepted_at(),
                verdict,
                occurred_at: UnixMillis(time.from_ms),
                content: Hash([0; 32]),
            };
            let path = at.inclusion_path(&admitted, LeafIndex(u64::from(position))).expect("inside");
            let proof = AdmissionProof { statement: admission.statement(suite).encode(), position, path };
            self.push(stub, blinds[here], bytes[here].clone(), Some(proof));
        }
        self.admissions.push(admission);
    }

    /// Appends a derived leaf, which the ledger writes itself.
    pub(crate) fn derive(&mut self) {
        self.derive_with(Blind::ZERO, |_| ());
    }

    /// Appends a derived leaf with a blind or stub that an honest ledger never writes.
    pub(crate) fn derive_with(&mut self, blind: Blind, change: impl Fn(&mut Stub)) {
        let suite = self.suite;
        let derived = StateDigest {
            size: self.size(),
            log_index: LogIndex(3),
            raft_term: RaftTerm(1),
            index_root: suite.empty(Tree::Runs),
            state_digest: Hash([5; 32]),
            members_digest: self.epochs[0].digest(suite),
            rules: RulesVersion(1),
        };
        self.write(Kind::Derived, blind, derived.encode().to_vec(), change);
    }

    /// Appends a record about the bodies of a retention class, which the ledger writes when it prunes them.
    pub(crate) fn prune(&mut self, class: u8) {
        self.write(Kind::Prune, Blind::ZERO, vec![class, 0, 0, 0, 0, 0, 0, 0, 1], |_| ());
    }

    fn write(&mut self, kind: Kind, blind: Blind, record: Vec<u8>, change: impl Fn(&mut Stub)) {
        let mut stub = Stub {
            kind: kind.number(),
            rules: RulesVersion(1),
            class: RetentionClass::Permanent,
            historic: false,
            confidential: false,
            imprecise: false,
            submitter: BureauNumber(0),
            accepted_at: self.accepted_at(),
            verdict: Verdict::NONE,
            occurred_at: self.accepted_at(),
            content: Hash([0; 32]),
        };
        change(&mut stub);
        self.push(stub, blind, record, None);
    }

    /// Appends a member record, starts the next epoch without that bureau, and makes the handover.
    pub(crate) fn remove_member(&mut self, bureau: u32) {
        let removed = v1::MemberRemoved { bureau, node_id: u64::from(bureau), reason: "merged".to_owned() };
        self.admit(1, vec![envelope(self, 1, Body::MemberRemoved(removed))]);
        let old = self.epochs.last().expect("epoch 0").clone();
        let mut members = old.members.clone();
        members.retain(|member| member.number.0 != bureau);
        let (q, f) = quorum(u32::try_from(members.len()).expect("few"));
        let (origin, epoch, from) = (old.origin.clone(), old.epoch + 1, self.size());
        let new = MemberList { origin, epoch, from, q, f, members };
        self.epochs.push(new);
        self.handovers.push(self.handover_at(from));
    }

    /// The handover to the newest epoch, with a checkpoint of this size.
    pub(crate) fn handover_at(&self, size: TreeSize) -> Handover {
        let new = self.epochs.last().expect("epoch 0");
        let tree = TreeAt { suite: self.suite, tree: Tree::Ledger, size };
        let body = body(self.suite, new, size.0, tree.root(&self.tree).expect("inside"));
        let checkpoint = cosigned(body, &self.bureaus[..3]);
        Handover { members: new.encode(), checkpoint }
    }

    fn leaf_proof(&self, index: usize, size: TreeSize) -> LeafProof {
        let leaf = &self.leaves[index];
        let index = LeafIndex(u64::try_from(index).expect("small"));
        let tree = TreeAt { suite: self.suite, tree: Tree::Ledger, size };
        LeafProof {
            index,
            stub: leaf.stub.encode(),
            content: leaf.content.clone(),
            path: tree.inclusion_path(&self.tree, index).expect("inside"),
        }
    }

    /// A checkpoint at a size, cosigned by exactly q bureaus of the epoch in force there.
    pub(crate) fn checkpoint(&self, size: TreeSize) -> Checkpoint {
        let epoch = self.epochs.iter().rev().find(|list| list.from <= size).expect("epoch 0 starts at 0");
        let tree = TreeAt { suite: self.suite, tree: Tree::Ledger, size };
        let root = tree.root(&self.tree).expect("inside");
        let signers = self.bureaus.iter().take(usize::try_from(epoch.q).expect("small"));
        cosigned(body(self.suite, epoch, size.0, root), signers)
    }

    /// The receipt of a leaf at a size, with the handovers up to that size.
    pub(crate) fn receipt(&self, index: usize, size: TreeSize) -> Receipt {
        let checkpoint = self.checkpoint(size);
        let epoch = usize::try_from(checkpoint.body.members_epoch).expect("small");
        let binding = self.leaves[index].bound_by.map(|bound_by| KeyBinding {
            leaf: self.leaf_proof(bound_by, size),
            admission: self.leaves[bound_by].admission.clone().expect("a submitted record"),
        });
        Receipt {
            suite: self.suite,
            leaf: self.leaf_proof(index, size),
            admission: self.leaves[index].admission.clone(),
            binding,
            handovers: self.handovers[..epoch].to_vec(),
            checkpoint,
        }
    }
}

pub(crate) fn envelope(ledger: &Ledger, bureau: u32, body: Body) -> v1::Record {
    v1::Record {
        schema_version: 1,
        ledger_id: ledger.founding.ledger_id().0.to_vec(),
        submitter: bureau,
        region: "gbt2260:340100".to_owned(),
        actor: Some(v1::Actor { system: "system:exchange-gateway".to_owned(), ..v1::Actor::default() }),
        occurred_at: Some(v1::Time::at(UnixMillis(ACCEPTED_AT_MS - 5_000))),
        body: Some(body),
        ..v1::Record::default()
    }
}

pub(crate) fn access(ledger: &Ledger, bureau: u32, number: u64) -> v1::Record {
    let body = v1::AccessExecuted {
        side: v1::Side::Provider.into(),
        exchange: format!("exchange-{number}"),
        provider: "uscc:91350100M000100Y43".to_owned(),
        consumer: "uscc:91350100M000100Y43".to_owned(),
        data_set: "catalogue:307009001/15".to_owned(),
        rows: number,
        ..v1::AccessExecuted::default()
    };
    envelope(ledger, bureau, Body::AccessExecuted(body))
}
