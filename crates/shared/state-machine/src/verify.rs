//! The verify stage, before apply: everything that needs the bytes but not the state.
//!
//! It covers decoding, canonical form, digests, index terms and signatures. Parts are independent, so a node
//! can spread them over its cores. Pure: the same bytes give the same result on every node. A panic becomes a
//! refusal, also the same on every node.

mod sides;

use std::any::Any;
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use bytes::Bytes;
use muniment_core::admission::{Admission, GroupRoots, Submission};
use muniment_core::batch::{Batch, BatchError, BatchHeader, Part};
use muniment_core::digest::record_digests;
use muniment_core::keys::PUBLIC_KEY_LENGTH;
use muniment_core::leaf::CHUNK_LEAVES;
use muniment_core::signatures::HeldSignatures;
use muniment_core::state_digest::SnapshotStatement;
use muniment_core::terms::{TermMemo, terms_of};
use muniment_core::{Blind, Hash, HashInputs, Kind, LedgerId, Reason, RequestId, Suite, Verdict, record, v1};

use self::sides::find_sides;
use crate::applied::{RecordBytes, Rejection};
use crate::packed_terms::PackedTerms;
use crate::state::exchanges::SideReport;
use crate::state::stream::short_digest;

/// What the verify stage needs to know of the ledger.
#[derive(Clone, Debug)]
pub struct VerifyContext {
    /// The ledger's hash suite.
    pub suite: Suite,
    /// The ledger's origin, which admissions sign.
    pub origin: Arc<str>,
    /// The ledger ID that records must have.
    pub ledger_id: LedgerId,
    /// Signatures that this process has verified, by key and message. They save time, and change no result.
    pub signatures: HeldSignatures,
}

/// A batch whose parts can be verified one by one, in any order, on any thread.
#[derive(Clone, Debug)]
pub struct DecodedBatch {
    header: BatchHeader,
    bytes: Bytes,
    parts: Vec<DecodedPart>,
}

#[derive(Clone, Debug)]
enum DecodedPart {
    Admission { admission: Admission, records: Vec<(Blind, Range<usize>)> },
    Derived(SnapshotStatement),
}

/// A batch after the verify stage.
#[derive(Clone, Debug)]
pub struct VerifiedBatch {
    pub(crate) content: Result<(BatchHeader, Vec<VerifiedPart>), BatchError>,
}

/// A part after the verify stage.
#[derive(Clone, Debug)]
pub struct VerifiedPart(pub(crate) VerifiedContent);

#[derive(Clone, Debug)]
pub(crate) enum VerifiedContent {
    Admission(VerifiedAdmission),
    Derived(VerifiedStatement),
}

/// An admission after the verify stage. `content` is an error if its signature or root is invalid.
#[derive(Clone, Debug)]
pub(crate) struct VerifiedAdmission {
    pub(crate) admission: Admission,
    pub(crate) content: Result<SignedRecords, Rejection>,
    /// Whether checking it or a record of it panicked.
    pub(crate) fault: bool,
}

/// The records of an admission whose signature and root are valid.
#[derive(Clone, Debug)]
pub(crate) struct SignedRecords {
    /// Identifies the admission: see [`muniment_core::admission::AdmissionStatement::name`].
    pub(crate) name: RequestId,
    pub(crate) records: Vec<VerifiedRecord>,
    /// The roots of their groups.
    pub(crate) groups: GroupRoots,
}

#[derive(Clone, Debug)]
pub(crate) struct VerifiedRecord {
    pub(crate) blind: Blind,
    pub(crate) bytes: RecordBytes,
    pub(crate) record_digest: Hash,
    pub(crate) content: Result<Box<CheckedRecord>, Rejection>,
}

/// A valid record, with the values computed from its bytes alone.
#[derive(Clone, Debug)]
pub(crate) struct CheckedRecord {
    pub(crate) record: v1::Record,
    pub(crate) kind: Kind,
    /// The keys of its index terms, without flags, strictly ascending.
    pub(crate) term_keys: Vec<Hash>,
    pub(crate) terms: PackedTerms,
    pub(crate) side: Option<SideReport>,
}

#[derive(Clone, Debug)]
pub(crate) struct VerifiedStatement {
    pub(crate) statement: SnapshotStatement,
    /// The keys with a valid signature; `Err` if the check panicked.
    pub(crate) signers: Result<Vec<[u8; PUBLIC_KEY_LENGTH]>, ()>,
}

type CheckRecord = fn(&VerifyContext, &mut TermMemo, &[u8]) -> Result<Box<CheckedRecord>, Rejection>;

/// Verifies a whole batch on this thread.
#[must_use]
pub fn verify_batch(context: &VerifyContext, bytes: Bytes) -> VerifiedBatch {
    match DecodedBatch::decode(bytes) {
        Ok(batch) => {
            let parts = (0..batch.part_count()).map(|part| batch.verify_part(context, part)).collect();
            batch.into_verified(parts)
        }
        Err(error) => VerifiedBatch::refused(error),
    }
}

/// Distinguishes the contents of one request ID: 16 bytes of H("muniment/v1/submission" 00 record digests).
#[must_use]
pub(crate) fn submission_digest(suite: Suite, records: &[VerifiedRecord]) -> [u8; 16] {
    let mut input = Vec::with_capacity(23 + 32 * records.len());
    input.extend_from_slice(b"muniment/v1/submission\0");
    records.iter().for_each(|record| input.extend_from_slice(&record.record_digest.0));
    short_digest(&suite.hash(&[&input]))
}

impl DecodedBatch {
    /// Splits a batch into its parts.
    ///
    /// # Errors
    /// [`BatchError`]: the entry has no effect ([`VerifiedBatch::refused`]).
    pub fn decode(bytes: Bytes) -> Result<Self, BatchError> {
        let Batch { header, parts } = Batch::decode(&bytes)?;

        let start = bytes.as_ptr().addr();
        let range = |record: &[u8]| {
            let from = record.as_ptr().addr() - start;
            from..from + record.len()
        };

        let into_owned = |part| match part {
            Part::Admission { admission, records } => {
                let records = records.iter().map(|record| (record.blind, range(record.bytes))).collect();
                DecodedPart::Admission { admission, records }
            }
            Part::Derived(statement) => DecodedPart::Derived(statement),
        };

        let parts = parts.into_iter().map(into_owned).collect();
        Ok(Self { header, bytes, parts })
    }

    /// The batch's header.
    #[must_use]
    pub const fn header(&self) -> &BatchHeader {
        &self.header
    }

    /// How many parts there are.
    #[must_use]
    pub const fn part_count(&self) -> usize {
        self.parts.len()
    }

    /// Verifies one part.
    ///
    /// # Panics
    /// When there is no such part.
    #[must_use]
    pub fn verify_part(&self, context: &VerifyContext, part: usize) -> VerifiedPart {
        let content = match &self.parts[part] {
            DecodedPart::Admission { admission, records } => {
                VerifiedContent::Admission(self.verify_admission(context, admission, records, check_record))
            }
            DecodedPart::Derived(statement) => {
                VerifiedContent::Derived(verify_statement(context, statement.clone()))
            }
        };
        VerifiedPart(content)
    }

    /// Reassembles the batch from its verified parts.
    ///
    /// # Panics
    /// If the number of parts differs from the batch's.
    #[must_use]
    pub fn into_verified(self, parts: Vec<VerifiedPart>) -> VerifiedBatch {
        assert_eq!(parts.len(), self.parts.len(), "every part of the batch is verified once");
        VerifiedBatch { content: Ok((self.header, parts)) }
    }

    fn verify_admission(
        &self,
        context: &VerifyContext,
        admission: &Admission,
        records: &[(Blind, Range<usize>)],
        check_record: CheckRecord,
    ) -> VerifiedAdmission {
        let verified = guarded(|| {
            let records = records.iter().map(|(blind, range)| (blind, &self.bytes[range.clone()]));
            let digests = record_digests(context.suite, records);
            check_admission(context, admission, &digests).map(|(name, groups)| (digests, name, groups))
        });

        let (digests, name, groups) = match verified {
            Ok(Ok(digests)) => digests,
            Ok(Err(rejection)) => return VerifiedAdmission::dropped(admission, rejection, false),
            Err(_) => return VerifiedAdmission::dropped(admission, fault(), true),
        };

        let mut is_fault = false;
        let mut memo = TermMemo::new(context.suite);
        let mut checked = records.iter().zip(digests).map(|((blind, range), record_digest)| {
            let bytes = RecordBytes(self.bytes.slice(range.clone()));
            let content = guarded(|| check_record(context, &mut memo, &bytes)).unwrap_or_else(|_| {
                is_fault = true;
                Err(fault())
            });
            VerifiedRecord { blind: *blind, bytes, record_digest, content }
        });

        let mut records = Vec::with_capacity(checked.len());
        let mut inputs = HashInputs::new();
        // Work in chunks, so that records are hashed while they are still in the CPU cache.
        while checked.len() > 0 {
            let first = records.len();
            records.extend(checked.by_ref().take(CHUNK_LEAVES));
            if guarded(|| find_sides(context.suite, &mut records[first..], &mut inputs)).is_err() {
                return VerifiedAdmission::dropped(admission, fault(), true);
            }
        }

        let content = Ok(SignedRecords { name, records, groups });
        VerifiedAdmission { admission: admission.clone(), content, fault: is_fault }
    }
}

impl VerifiedPart {
    /// Its valid records.
    pub(crate) fn records(&self) -> impl Iterator<Item = &v1::Record> + Clone {
        let records = match &self.0 {
            VerifiedContent::Admission(VerifiedAdmission { content: Ok(signed), .. }) => &signed.records[..],
            _ => &[],
        };
        records.iter().filter_map(|record| record.content.as_ref().ok()).map(|checked| &checked.record)
    }
}

impl VerifiedBatch {
    /// An entry that is not a batch. It has no effect on any node.
    #[must_use]
    pub const fn refused(error: BatchError) -> Self {
        Self { content: Err(error) }
    }

    /// The batch's header; `None` if the entry is not a batch.
    #[must_use]
    pub fn header(&self) -> Option<&BatchHeader> {
        self.content.as_ref().ok().map(|(header, _)| header)
    }
}

impl VerifiedAdmission {
    fn dropped(admission: &Admission, rejection: Rejection, fault: bool) -> Self {
        Self { admission: admission.clone(), content: Err(rejection), fault }
    }

    /// Its submissions, each with the range of its records' positions.
    pub(crate) fn submissions(&self) -> impl Iterator<Item = (Submission, Range<usize>)> {
        let mut next = 0;
        self.admission.submissions.iter().map(move |submission| {
            let first = next;
            next += usize::try_from(submission.count).expect("at most 2,048 records");
            (*submission, first..next)
        })
    }
}

fn check_admission(
    context: &VerifyContext,
    admission: &Admission,
    digests: &[Hash],
) -> Result<(RequestId, GroupRoots), Rejection> {
    let refuse = |detail: String| Rejection::new(Reason::BadSignature, "", detail);
    let groups = GroupRoots::over(context.suite, digests.iter().copied());
    if groups.root(context.suite) != admission.root {
        return Err(refuse("the admission's root is not that of its records: sign again".to_owned()));
    }

    let statement = admission.statement(context.suite);
    statement
        .verify_once(&context.origin, &context.signatures)
        .map(|()| (statement.name(context.suite, &context.origin), groups))
        .map_err(|error| refuse(format!("admission: {error}: sign with the bound key, over this origin")))
}

fn check_record(
    context: &VerifyContext,
    memo: &mut TermMemo,
    bytes: &[u8],
) -> Result<Box<CheckedRecord>, Rejection> {
    // A record is large, so decode it in place instead of moving it.
    let mut checked = Box::new(CheckedRecord {
        record: v1::Record::default(),
        kind: Kind::AccessExecuted,
        term_keys: Vec::new(),
        terms: PackedTerms::default(),
        side: None,
    });

    record::decode_into(&mut checked.record, bytes, Some(&context.ledger_id))?;
    checked.kind = record::kind(&checked.record).ok_or_else(fault)?;

    let terms = terms_of(&checked.record, checked.kind);
    checked.term_keys = memo.keys(&terms, Verdict::NONE);
    checked.terms = PackedTerms::of(&terms);
    Ok(checked)
}

fn verify_statement(context: &VerifyContext, statement: SnapshotStatement) -> VerifiedStatement {
    let signers = guarded(|| {
        let valid = statement
            .signatures
            .iter()
            .filter(|signature| statement.state_digest.verify(&context.origin, signature).is_ok());
        valid.map(|signature| signature.public_key).collect()
    });
    VerifiedStatement { statement, signers: signers.map_err(|_| ()) }
}

/// Runs a pure check. Nothing that it touched is used after a panic, so unwinding breaks no invariant.
fn guarded<T>(check: impl FnOnce() -> T) -> Result<T, Box<dyn Any + Send>> {
    catch_unwind(AssertUnwindSafe(check))
}

fn fault() -> Rejection {
    Rejection::new(
        Reason::InvalidRecord,
        "",
        "can't be checked by this build: report it, nothing was written",
    )
}

#[cfg(test)]
mod tests {
    use muniment_core::keys::SigningKey;
    use muniment_core::{UnixMillis, digest};

    use super::*;

    #[test]
    fn a_record_whose_check_panics_is_refused_and_its_neighbours_are_not() {
        let context = VerifyContext {
            suite: Suite::Blake3,
            origin: "example.org/ledger".into(),
            ledger_id: LedgerId([1; 32]),
            signatures: HeldSignatures::default(),
        };
        let records = [(Blind([0; 16]), 0..1), (Blind([0; 16]), 1..2)];
        let bytes: Bytes = b"ab"[..].into();
        let digests =
            records.clone().map(|(blind, range)| digest::record_digest(context.suite, &blind, &bytes[range]));
        let submissions = vec![Submission { request_id: RequestId::new(UnixMillis(0), [0; 10]), count: 2 }];
        let key = SigningKey::from_seed(&[1; 32]);
        let signed_at = UnixMillis(0);
        let admission =
            Admission::sign(context.suite, &context.origin, &key, signed_at, submissions, digests);
        let header = BatchHeader {
            rules: muniment_core::RulesVersion(1),
            ledger_id: context.ledger_id,
            proposed_at: UnixMillis(0),
            seal: muniment_core::batch::SealMark::None,
            applied_size: muniment_core::TreeSize(0),
            root_prefix: [0; 8],
        };
        let batch = DecodedBatch { header, bytes, parts: Vec::new() };
        let check: CheckRecord = |_, _, bytes| match bytes {
            b"a" => panic!("a fault of this build"),
            _ => Err(Rejection::new(Reason::NotCanonical, "", "checked")),
        };
        let verified = batch.verify_admission(&context, &admission, &records, check);
        assert!(verified.fault, "the operator hears of it");
        let content = verified.content.unwrap();
        let reasons = content
            .records
            .iter()
            .map(|record| record.content.as_ref().map(|_| ()).map_err(|error| error.reason));
        let expected = [Err(Reason::InvalidRecord), Err(Reason::NotCanonical)];
        assert_eq!(reasons.collect::<Vec<_>>(), expected);
    }
}
