//! Applies a judgement's effects and creates the leaf. This code makes no decisions.

use muniment_core::digest::{self, Salt};
use muniment_core::leaf::CHUNK_LEAVES;
use muniment_core::{
    Blind, BureauNumber, Hash, HashInputs, Kind, LeafIndex, Nature, Stub, TreeSize, UnixMillis, Verdict,
    record,
};

use super::BatchRun;
use crate::applied::{Leaf, RecordBytes};
use crate::judge::Effects;
use crate::packed_terms::PackedTerms;
use crate::verify::{CheckedRecord, VerifiedRecord};

/// A stub's content until [`BatchRun::hash_contents`] has run.
const PENDING: Hash = Hash([0; 32]);

pub(super) struct Admitted<'a> {
    pub(super) record: &'a VerifiedRecord,
    pub(super) checked: &'a CheckedRecord,
    pub(super) submitter: BureauNumber,
    pub(super) verdict: Verdict,
    pub(super) part: u32,
    pub(super) position: u32,
}

impl BatchRun<'_> {
    /// Changes the state by a submitted record's effects and appends its leaf.
    pub(super) fn commit(&mut self, admitted: &Admitted<'_>, effects: Effects) -> LeafIndex {
        let Admitted { record, checked, submitter, verdict, part, position } = *admitted;
        self.ledger.state.apply_effects(submitter, effects);

        let term_keys = self.with_flags(&checked.term_keys, verdict);
        let kind = checked.kind;
        let time = checked.record.occurred_at.unwrap_or_default();
        let stub = Stub {
            kind: kind.number(),
            rules: self.ledger.state.head.rules,
            class: kind.row().class,
            historic: checked.record.historic,
            confidential: record::is_confidential(&checked.record),
            imprecise: time.is_imprecise(),
            submitter,
            accepted_at: self.applied.accepted_at,
            verdict,
            occurred_at: UnixMillis(time.from_ms),
            content: PENDING,
        };

        // A governance record seals its batch even if the leader did not request it.
        self.applied.seal |= kind.row().nature == Nature::Governance;
        self.append(Leaf {
            stub,
            blind: record.blind,
            record: record.bytes.clone(),
            record_digest: record.record_digest,
            term_keys,
            terms: checked.terms.clone(),
            occurred_until_ms: checked.record.occurred_at.map_or(0, |time| time.end().0),
            first_of: None,
            admission: self.next_admission(),
            position,
            part,
        })
    }

    /// Appends a leaf that the ledger writes itself.
    pub(super) fn commit_own(&mut self, kind: Kind, bytes: &[u8], part: u32) -> LeafIndex {
        let suite = self.ledger.state.suite;
        let record_digest = digest::record_digest(suite, &Blind::ZERO, bytes);
        let term_keys = vec![muniment_core::terms::Term::kind(kind).key(suite)];

        let accepted_at = self.applied.accepted_at;
        let stub = Stub {
            kind: kind.number(),
            rules: self.ledger.state.head.rules,
            class: kind.row().class,
            historic: false,
            confidential: false,
            imprecise: false,
            submitter: BureauNumber(0),
            accepted_at,
            verdict: Verdict::NONE,
            occurred_at: accepted_at,
            content: PENDING,
        };

        self.append(Leaf {
            stub,
            blind: Blind::ZERO,
            record: RecordBytes(bytes.to_vec().into()),
            record_digest,
            term_keys,
            terms: PackedTerms::default(),
            occurred_until_ms: 0,
            first_of: None,
            admission: self.next_admission(),
            position: 0,
            part,
        })
    }

    fn append(&mut self, leaf: Leaf) -> LeafIndex {
        let head = &mut self.ledger.state.head;
        let index = head.size.next_leaf();
        head.size = TreeSize::after(index);
        self.applied.leaves.push(leaf);
        index
    }

    /// The index that the current part will have among the stored admissions.
    fn next_admission(&self) -> u32 {
        u32::try_from(self.applied.admissions.len())
            .expect("a batch has at most 2,048 parts that become leaves")
    }

    /// The keys of a record's index terms and flags, strictly ascending.
    fn with_flags(&self, term_keys: &[Hash], verdict: Verdict) -> Vec<Hash> {
        if verdict == Verdict::NONE {
            return term_keys.to_vec();
        }
        let flags = verdict.bits().map(|bit| self.ledger.flag_keys[usize::from(bit)]);
        let mut keys = Vec::with_capacity(term_keys.len() + verdict.bits().count());
        keys.extend_from_slice(term_keys);
        keys.extend(flags);
        keys.sort_unstable();
        keys.dedup();
        keys
    }

    /// Completes the batch's stubs. Their content depends on the verdicts, and is hashed in bulk.
    pub(super) fn hash_contents(&mut self) {
        let suite = self.ledger.state.suite;
        let mut inputs = HashInputs::new();
        for leaves in self.applied.leaves.chunks_mut(CHUNK_LEAVES) {
            inputs.clear();
            leaves.iter().for_each(|leaf| digest::push_salt(&mut inputs, &leaf.blind));
            let salts = suite.hash_each(&inputs);

            inputs.clear();
            for (leaf, salt) in leaves.iter().zip(&salts) {
                digest::push_terms(&mut inputs, Salt::from_hash(salt), &leaf.term_keys);
            }
            let terms_digests = suite.hash_each(&inputs);

            inputs.clear();
            for (leaf, terms_digest) in leaves.iter().zip(&terms_digests) {
                digest::push_content(&mut inputs, &leaf.record_digest, terms_digest);
            }
            for (leaf, content) in leaves.iter_mut().zip(suite.hash_each(&inputs)) {
                leaf.stub.content = content;
            }
        }
    }
}
