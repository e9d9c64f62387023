//! Verifies checkpoints, receipts, records and proofs against the trust file.

use std::convert::identity;
use std::sync::Arc;

use muniment_core::checkpoint::{Checkpoint, CheckpointBody, CheckpointError};
use muniment_core::handover::{Handover, HandoverError};
use muniment_core::leaf::{CHUNK_LEAVES, CheckedLeaf, Content, LeafError, LeafProof, OpenLeaf, check_each};
use muniment_core::signatures::HeldSignatures;
use muniment_core::tree::{ProofError, TreeAt};
use muniment_core::trust::TrustFile;
use muniment_core::verify::{Failure, Outcome, Proven, ReceiptVerifier, Step};
use muniment_core::{Hash, LeafIndex, Stub, Tree, TreeSize, UnixMillis, retention};
use muniment_proto::header::Header;
use muniment_proto::stored_record::StoredRecord;
use parking_lot::Mutex;

use crate::evidence::{EvidenceError, Summary};
use crate::record::LedgerRecord;

pub(crate) struct Verifier {
    trust: TrustFile,
    /// Verifies with the trust file's epochs, and those that handovers have proven since.
    receipts: Mutex<Arc<ReceiptVerifier>>,
}

impl Verifier {
    pub(crate) fn new(trust: TrustFile) -> Self {
        let receipts = ReceiptVerifier::new(trust.clone(), HeldSignatures::default());
        Self { trust, receipts: Mutex::new(Arc::new(receipts)) }
    }

    pub(crate) const fn trust(&self) -> &TrustFile {
        &self.trust
    }

    pub(crate) fn receipts(&self) -> Arc<ReceiptVerifier> {
        Arc::clone(&self.receipts.lock())
    }

    pub(crate) fn latest_epoch(&self) -> u64 {
        self.receipts().trust().epochs.last().map_or(0, |list| list.epoch)
    }

    /// Adds the epochs that handovers prove. Nothing is added if one of them fails.
    pub(crate) fn follow(&self, handovers: &[Handover]) -> Result<(), HandoverError> {
        let mut receipts = self.receipts.lock();
        let mut trust = receipts.trust().clone();
        trust.follow(handovers)?;
        if trust != *receipts.trust() {
            *receipts = Arc::new(ReceiptVerifier::new(trust, HeldSignatures::default()));
        }
        Ok(())
    }

    /// Checks that a response is from the trust file's ledger.
    pub(crate) fn header(&self, header: &Header) -> Result<(), EvidenceError> {
        let expected = self.trust().ledger_id;
        if header.ledger_id == expected {
            return Ok(());
        }
        Err(EvidenceError::OtherLedger { expected, found: header.ledger_id })
    }

    /// Verifies that q bureaus of its epoch cosigned a checkpoint of this ledger.
    pub(crate) fn checkpoint(&self, checkpoint: &Checkpoint) -> Result<(), EvidenceError> {
        let receipts = self.receipts();
        let epoch = checkpoint.body.members_epoch;
        let Some(members) = receipts.trust().epoch(epoch) else {
            return Err(EvidenceError::UnknownEpoch { epoch, last: self.latest_epoch() });
        };
        // An epoch's keys count only for the sizes in it.
        let in_force = receipts.trust().epochs.iter().rfind(|list| list.from <= checkpoint.body.size);
        if let Some(other) = in_force.filter(|list| list.epoch != epoch) {
            return Err(CheckpointError::OtherMembers { epoch, expected: other.epoch }.into());
        }
        receipts.checkpoint(checkpoint, members)?;
        Ok(())
    }

    /// Verifies a receipt as `muniment verify` does.
    pub(crate) fn receipt(&self, leaf: LeafIndex, bytes: &[u8]) -> Result<Box<Proven>, EvidenceError> {
        let verification = self.receipts().verify(bytes);
        match (verification.proven, verification.failure) {
            (Some(proven), _) if proven.index == leaf => Ok(proven),
            (Some(_), _) => Err(EvidenceError::OtherReceipt { leaf, what: "leaf" }),
            (None, Some(failure)) => Err(EvidenceError::Receipt { leaf, failure }),
            (None, None) => {
                let reason = "it proves nothing".to_owned();
                let failure = Failure { step: Step::Format, outcome: Outcome::Malformed, reason };
                Err(EvidenceError::Receipt { leaf, failure })
            }
        }
    }

    /// Checks that a record's parts are consistent: stub, bytes or digests, and index terms.
    pub(crate) fn record(&self, stored: StoredRecord) -> Result<LedgerRecord, EvidenceError> {
        let StoredRecord { leaf, stub, content } = stored;
        let proof = LeafProof { index: leaf, stub: stub.encode(), content, path: Vec::new() };
        let checked = proof.check(self.trust().suite, &self.trust().ledger_id);
        ledger_record(leaf, proof.content, checked)
    }

    /// As `record` for a whole page, and faster than checking one by one. Reports before `floor` may be deleted.
    pub(crate) fn records(
        &self,
        page: Vec<StoredRecord>,
        floor: UnixMillis,
    ) -> Result<Vec<LedgerRecord>, EvidenceError> {
        let mut records = Vec::with_capacity(page.len());
        let mut page = page.into_iter();

        while page.len() > 0 {
            let some = &page.as_slice()[..page.len().min(CHUNK_LEAVES)];
            let stubs: Vec<_> = some.iter().map(|stored| stored.stub.encode()).collect();
            let open = some.iter().zip(&stubs).filter_map(|(stored, stub)| match &stored.content {
                Content::Open { blind, record } => Some(OpenLeaf { stub, blind, record }),
                Content::Withheld { .. } => None,
            });
            let open: Vec<OpenLeaf<'_>> = open.collect();
            let mut checked =
                check_each(self.trust().suite, &self.trust().ledger_id, &open, identity).into_iter();

            for stored in page.by_ref().take(stubs.len()) {
                records.push(match stored.content {
                    Content::Withheld { .. } if stored.content == Content::DELETED => deleted(stored, floor)?,
                    Content::Withheld { .. } => self.record(stored)?,
                    Content::Open { .. } => {
                        let checked = checked.next().expect("each open leaf is answered");
                        ledger_record(stored.leaf, stored.content, checked)?
                    }
                });
            }
        }

        Ok(records)
    }

    /// Verifies that several leaves, ascending, are in the tree of a verified checkpoint.
    pub(crate) fn page(
        &self,
        records: &[LedgerRecord],
        hashes: &[Hash],
        checkpoint: &CheckpointBody,
    ) -> Result<(), EvidenceError> {
        let suite = self.trust().suite;
        let stubs: Vec<_> = records.iter().map(|record| record.stub.encode()).collect();
        let leaves = records.iter().map(|record| record.leaf).zip(suite.leaves(Tree::Ledger, &stubs));
        let leaves: Vec<(LeafIndex, Hash)> = leaves.collect();

        let tree = TreeAt { suite, tree: Tree::Ledger, size: checkpoint.size };
        let leaf = leaves.first().map_or(LeafIndex(0), |(leaf, _)| *leaf);
        let verified = tree.verify_multiproof(&leaves, hashes, checkpoint.root);
        verified.map_err(|error| EvidenceError::Inclusion { leaf, checkpoint: checkpoint.into(), error })
    }

    /// Verifies that a leaf is in the tree of a verified checkpoint.
    pub(crate) fn inclusion(
        &self,
        leaf: LeafIndex,
        stub: &Stub,
        path: &[Hash],
        checkpoint: &CheckpointBody,
    ) -> Result<(), EvidenceError> {
        let suite = self.trust().suite;
        let tree = TreeAt { suite, tree: Tree::Ledger, size: checkpoint.size };
        let verified = tree.verify_inclusion(leaf, stub.leaf_hash(suite), path, checkpoint.root);
        verified.map_err(|error| EvidenceError::Inclusion { leaf, checkpoint: checkpoint.into(), error })
    }

    /// Verifies that the older checkpoint's tree is a prefix of the newer one's.
    pub(crate) fn consistency(
        &self,
        older: &CheckpointBody,
        newer: &CheckpointBody,
        path: &[Hash],
    ) -> Result<(), ProofError> {
        let tree = TreeAt { suite: self.trust().suite, tree: Tree::Ledger, size: newer.size };
        tree.verify_consistency(older.size, older.root, path, newer.root)
    }
}

/// Builds a record from the result of a leaf's check. Its inclusion is not proven yet.
fn ledger_record(
    leaf: LeafIndex,
    content: Content,
    checked: Result<CheckedLeaf, LeafError>,
) -> Result<LedgerRecord, EvidenceError> {
    let CheckedLeaf { stub, record, record_digest, .. } =
        checked.map_err(|error| EvidenceError::Record { leaf, error })?;
    Ok(LedgerRecord { leaf, stub, record_digest, content, record, included_in: None })
}

/// Only the stub of a deleted record can be proven, so that alone must show that it has expired.
fn deleted(stored: StoredRecord, floor: UnixMillis) -> Result<LedgerRecord, EvidenceError> {
    let StoredRecord { leaf, stub, content } = stored;
    if !retention::is_expired(&stub, floor) {
        return Err(EvidenceError::NotExpired(leaf));
    }
    Ok(LedgerRecord { leaf, stub, content, record: None, record_digest: Hash([0; 32]), included_in: None })
}

pub(crate) fn forked(pinned: &CheckpointBody, offered: &CheckpointBody, why: String) -> EvidenceError {
    EvidenceError::Forked { pinned: Summary::from(pinned), offered: Summary::from(offered), why }
}

/// The error for a tree that is smaller than the pin.
pub(crate) fn rolled_back(pinned: &CheckpointBody, found: Option<u64>) -> EvidenceError {
    let offered = found
        .map_or_else(|| "a smaller tree".to_owned(), |size| format!("a tree of {} leaves", TreeSize(size)));
    EvidenceError::RolledBack { pinned: Summary::from(pinned), offered }
}

#[cfg(test)]
mod tests {
    use harness::ledger::{access, founding};
    use muniment_core::digest::content_digest;
    use muniment_core::leaf::leaf_terms_digest;
    use muniment_core::tree::MemoryTree;
    use muniment_core::{
        Blind, BureauNumber, LedgerId, RetentionClass, RulesVersion, Suite, UnixMillis, Verdict, digest,
        record,
    };

    use super::*;

    const SUITE: Suite = Suite::Blake3;
    const NOW: UnixMillis = UnixMillis(1_790_000_000_000);

    /// An access as a member returns it, with a stub that matches its bytes.
    fn stored(ledger_id: &LedgerId, leaf: u64, serial: u64) -> StoredRecord {
        let access = access(ledger_id, 1, serial, NOW);
        let (blind, record) = (Blind([7; 16]), record::encode(&access).expect("a valid record"));
        let stub = Stub {
            kind: 48,
            rules: RulesVersion(1),
            class: RetentionClass::ThreeYears,
            historic: false,
            confidential: false,
            imprecise: false,
            submitter: BureauNumber(1),
            accepted_at: NOW,
            verdict: Verdict::NONE,
            occurred_at: NOW,
            content: Hash([0; 32]),
        };
        let terms = leaf_terms_digest(SUITE, &stub, &blind, Some(&access)).expect("a known kind");
        let content = content_digest(SUITE, &digest::record_digest(SUITE, &blind, &record), &terms);
        let stub = Stub { content, ..stub };
        StoredRecord { leaf: LeafIndex(leaf), stub, content: Content::Open { blind, record } }
    }

    #[test]
    fn each_record_of_a_page_is_checked_against_its_own_stub_even_among_withheld_ones() {
        let founding = founding(SUITE, 1);
        let (verifier, ledger_id) = (Verifier::new(TrustFile::of_founding(&founding)), founding.ledger_id());
        let page = (0..300).map(|leaf| {
            let StoredRecord { leaf, stub, content } = stored(&ledger_id, leaf, leaf);
            let mut proof = LeafProof { index: leaf, stub: stub.encode(), content, path: Vec::new() };
            if leaf.0 % 3 == 1 {
                proof.withhold(&proof.check(SUITE, &ledger_id).expect("it fits its stub"));
            }
            StoredRecord { leaf, stub, content: proof.content }
        });
        let page: Vec<StoredRecord> = page.collect();
        let one_by_one = page.iter().map(|stored| verifier.record(stored.clone()).expect("it fits its stub"));
        assert_eq!(verifier.records(page.clone(), NOW).expect("all fit"), one_by_one.collect::<Vec<_>>());
        for changed in [0, 1, 127, 128, 129, 299] {
            let mut page = page.clone();
            page[changed].content = page[(changed + 3) % 300].content.clone();
            let error = verifier.records(page, NOW).expect_err("it has another one's content");
            assert!(
                matches!(error, EvidenceError::Record { leaf, .. } if leaf.0 == changed as u64),
                "{error}"
            );
        }
    }

    #[test]
    fn only_a_report_before_the_floor_may_be_called_deleted() {
        let founding = founding(SUITE, 1);
        let verifier = Verifier::new(TrustFile::of_founding(&founding));
        let report = StoredRecord { content: Content::DELETED, ..stored(&founding.ledger_id(), 0, 0) };
        let grant =
            StoredRecord { stub: Stub { class: RetentionClass::TenYears, ..report.stub }, ..report.clone() };
        let later = UnixMillis(NOW.0 + 1);

        assert!(verifier.records(vec![report.clone()], later).expect("it has expired")[0].is_deleted());
        assert!(verifier.record(report.clone()).is_err(), "a single record is never a stub alone");
        for (stored, floor) in [(report, NOW), (grant, later)] {
            assert!(matches!(verifier.records(vec![stored], floor), Err(EvidenceError::NotExpired(_))));
        }
    }

    /// A member can return a forged record with a matching stub. Only the inclusion proof detects that.
    #[test]
    fn a_record_of_a_page_that_is_not_in_the_signed_tree_is_refuted() {
        let founding = founding(SUITE, 1);
        let (verifier, ledger_id) = (Verifier::new(TrustFile::of_founding(&founding)), founding.ledger_id());
        let read =
            |leaf, serial| verifier.record(stored(&ledger_id, leaf, serial)).expect("it fits its stub");
        let honest: Vec<LedgerRecord> = (0..5).map(|leaf| read(leaf, leaf)).collect();
        let hashes = honest.iter().map(|record| record.stub.leaf_hash(SUITE));
        let tree = MemoryTree::over(SUITE, Tree::Ledger, hashes);
        let at = TreeAt { suite: SUITE, tree: Tree::Ledger, size: tree.size() };
        let members = founding.members();
        let body = CheckpointBody {
            origin: founding.origin.clone(),
            size: tree.size(),
            root: tree.root(),
            suite: SUITE,
            members_epoch: 0,
            members_digest: members.digest(SUITE),
        };
        let page = [honest[1].clone(), honest[3].clone()];
        let proof = at.multiproof(&tree, &[LeafIndex(1), LeafIndex(3)]).expect("inside");
        verifier.page(&page, &proof, &body).expect("an honest page");
        let forged = [page[0].clone(), read(3, 99)];
        let moved = [page[0].clone(), LedgerRecord { leaf: LeafIndex(2), ..page[1].clone() }];
        for (what, lie, proof) in [
            ("made up", &forged[..], &proof[..]),
            ("moved", &moved, &proof),
            ("left out", &page[..1], &proof),
        ] {
            assert!(verifier.page(lie, proof, &body).is_err(), "{what}");
        }
        assert!(verifier.page(&page, &proof[1..], &body).is_err(), "a hash too few");
    }
}
