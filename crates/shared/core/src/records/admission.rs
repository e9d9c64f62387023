//! Admissions: one signer's signed contribution to one Raft entry.

mod groups;
mod kept;

use thiserror::Error;

pub use self::groups::{GROUP_RECORDS, GroupRoots};
pub use self::kept::{KeptAdmission, KeptAdmissionError};

use crate::keys::{KeyError, PUBLIC_KEY_LENGTH, PublicKey, SIGNATURE_LENGTH, SigningKey};
use crate::limits::{BATCH_RECORDS_MAX, SIGNED_WINDOW_MS};
use crate::reader::{Reader, ShapeError};
use crate::signatures::HeldSignatures;
use crate::tree::root_of;
use crate::{Hash, RequestId, Suite, Tree, UnixMillis};

const ADMISSION: &[u8] = b"muniment/v1/admission\0";
const SUBMISSIONS: &[u8] = b"muniment/v1/submissions\0";

/// The version of the signed statement, which is its first byte. No version is 0.
const VERSION: u8 = 1;
const SUBMISSION_LENGTH: usize = 20;

/// Consecutive records of an admission that share one request ID.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Submission {
    /// The submission's UUIDv7.
    pub request_id: RequestId,
    /// The number of its records, at least 1.
    pub count: u32,
}

/// A list of submissions, with a signed statement that attributes their records, in order, to the signer
/// (`docs/reference/data-format.md`, "Admission").
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Admission {
    /// When it was signed, by the signer's clock. It is valid only in entries of about that time.
    pub signed_at: UnixMillis,
    /// The submissions, in the order of their records.
    pub submissions: Vec<Submission>,
    /// Root over the record digests, in order.
    pub root: Hash,
    /// The signer: a node's admission key, or a client's bound key.
    pub public_key: [u8; PUBLIC_KEY_LENGTH],
    /// Ed25519 over the statement.
    pub signature: [u8; SIGNATURE_LENGTH],
}

/// The signed fields of an admission and its signature, which is all that a receipt needs. It has a fixed
/// length and does not reveal the request IDs of other submissions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AdmissionStatement {
    /// When it was signed, by the signer's clock.
    pub signed_at: UnixMillis,
    /// Number of records, from 1: the size of the admission's tree.
    pub records: u32,
    /// `H("muniment/v1/submissions" 00`, then for each submission request id and count`)`.
    pub submissions: Hash,
    /// Root over the record digests, in order.
    pub root: Hash,
    /// The signer.
    pub public_key: [u8; PUBLIC_KEY_LENGTH],
    /// Ed25519 over the label, the origin and the bytes above.
    pub signature: [u8; SIGNATURE_LENGTH],
}

/// Why bytes are not an admission.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum AdmissionError {
    /// Too few or too many bytes.
    #[error("admission: {0}")]
    Shape(#[from] ShapeError),
    /// An unsupported version.
    #[error("admission has version {0}, but this build supports {VERSION}")]
    Version(u8),
    /// No submission, an empty one, or more records than a batch may hold.
    #[error(
        "admission names {submissions} submissions with {records} records; 1 to {BATCH_RECORDS_MAX} each, none empty"
    )]
    Count {
        /// The stated number of submissions.
        submissions: u64,
        /// The stated number of records.
        records: u64,
    },
}

/// Why bytes are not an admission's statement.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum StatementError {
    /// Too few or too many bytes.
    #[error("admission statement: {0}")]
    Shape(#[from] ShapeError),
    /// An unsupported version.
    #[error("admission statement has version {0}, but this build supports {VERSION}: use a newer build")]
    Version(u8),
    /// The statement covers no record.
    #[error("admission statement covers no record")]
    Empty,
}

impl Admission {
    /// Signs an admission for the records with these digests. `signed_at` is from the signer's clock.
    #[must_use]
    pub fn sign(
        suite: Suite,
        origin: &str,
        key: &SigningKey,
        signed_at: UnixMillis,
        submissions: Vec<Submission>,
        record_digests: impl IntoIterator<Item = Hash>,
    ) -> Self {
        let root = Self::root_over(suite, record_digests);
        let public_key = key.public_key().to_bytes();
        let signature = [0; SIGNATURE_LENGTH];
        let mut admission = Self { signed_at, submissions, root, public_key, signature };
        admission.signature = key.sign(&admission.statement(suite).signing_input(origin));
        admission
    }

    /// Root over record digests in order.
    #[must_use]
    pub fn root_over(suite: Suite, record_digests: impl IntoIterator<Item = Hash>) -> Hash {
        root_of(suite, Tree::Admission, leaves(suite, record_digests))
    }

    /// Number of records that the statement covers.
    #[must_use]
    pub fn record_count(&self) -> u64 {
        self.submissions.iter().map(|submission| u64::from(submission.count)).sum()
    }

    /// Returns the signed fields and the signature.
    #[must_use]
    pub fn statement(&self, suite: Suite) -> AdmissionStatement {
        let mut submissions =
            Vec::with_capacity(SUBMISSIONS.len() + SUBMISSION_LENGTH * self.submissions.len());
        submissions.extend_from_slice(SUBMISSIONS);
        self.push_submissions(&mut submissions);
        AdmissionStatement {
            signed_at: self.signed_at,
            records: u32::try_from(self.record_count()).expect("at most 2,048 records"),
            submissions: suite.hash(&[&submissions]),
            root: self.root,
            public_key: self.public_key,
            signature: self.signature,
        }
    }

    /// Encodes version, time, submissions, root, key and signature, in that order.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let count = u32::try_from(self.submissions.len()).expect("at most 2,048 submissions");
        let rest = 1 + 8 + 4 + 32 + PUBLIC_KEY_LENGTH + SIGNATURE_LENGTH;
        let mut bytes = Vec::with_capacity(rest + SUBMISSION_LENGTH * self.submissions.len());
        bytes.push(VERSION);
        bytes.extend_from_slice(&self.signed_at.0.to_be_bytes());
        bytes.extend_from_slice(&count.to_be_bytes());
        self.push_submissions(&mut bytes);
        bytes.extend_from_slice(&self.root.0);
        bytes.extend_from_slice(&self.public_key);
        bytes.extend_from_slice(&self.signature);
        bytes
    }

    fn push_submissions(&self, bytes: &mut Vec<u8>) {
        for submission in &self.submissions {
            bytes.extend_from_slice(&submission.request_id.0);
            bytes.extend_from_slice(&submission.count.to_be_bytes());
        }
    }

    /// Reads an admission from the front of `reader`.
    ///
    /// # Errors
    /// [`AdmissionError`]. Trailing bytes are not an error.
    pub fn read(reader: &mut Reader<'_>) -> Result<Self, AdmissionError> {
        let version = reader.u8()?;
        if version != VERSION {
            return Err(AdmissionError::Version(version));
        }

        let signed_at = UnixMillis(reader.u64()?);
        let submission_count = reader.u32()?;
        let mut submissions =
            Vec::with_capacity(reader.left().min(BATCH_RECORDS_MAX * SUBMISSION_LENGTH) / SUBMISSION_LENGTH);
        let mut records = 0_u64;
        for _ in 0..submission_count {
            let submission = Submission { request_id: RequestId(reader.array()?), count: reader.u32()? };
            records += u64::from(submission.count);
            let empty = submission.count == 0;
            if empty || submissions.len() == BATCH_RECORDS_MAX || records > BATCH_RECORDS_MAX as u64 {
                return Err(AdmissionError::Count { submissions: u64::from(submission_count), records });
            }
            submissions.push(submission);
        }

        if submissions.is_empty() {
            return Err(AdmissionError::Count { submissions: 0, records: 0 });
        }
        Ok(Self {
            signed_at,
            submissions,
            root: Hash(reader.array()?),
            public_key: reader.array()?,
            signature: reader.array()?,
        })
    }

    /// Reads an admission that fills `bytes`.
    ///
    /// # Errors
    /// As [`Admission::read`], or if there are trailing bytes.
    pub fn decode(bytes: &[u8]) -> Result<Self, AdmissionError> {
        let mut reader = Reader::new(bytes);
        let admission = Self::read(&mut reader)?;
        reader.end()?;
        Ok(admission)
    }

    /// Verifies the signature strictly. The caller must check the root: see [`Admission::root_over`].
    ///
    /// # Errors
    /// [`KeyError`].
    pub fn verify_signature(&self, suite: Suite, origin: &str) -> Result<(), KeyError> {
        self.statement(suite).verify(origin)
    }
}

impl AdmissionStatement {
    /// Encodes the version and the fields in order: 173 bytes.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        [&self.signed_bytes()[..], &self.signature].concat()
    }

    /// Reads a statement that fills `bytes`. The record count has no upper limit here: the ledger enforces
    /// that when it accepts the admission.
    ///
    /// # Errors
    /// [`StatementError`].
    pub fn decode(bytes: &[u8]) -> Result<Self, StatementError> {
        let mut reader = Reader::new(bytes);
        let version = reader.u8()?;
        if version != VERSION {
            return Err(StatementError::Version(version));
        }

        let signed_at = UnixMillis(reader.u64()?);
        let records = reader.u32()?;
        if records == 0 {
            return Err(StatementError::Empty);
        }

        let statement = Self {
            signed_at,
            records,
            submissions: Hash(reader.array()?),
            root: Hash(reader.array()?),
            public_key: reader.array()?,
            signature: reader.array()?,
        };
        reader.end()?;
        Ok(statement)
    }

    /// Returns the admission's ID: its time, and 74 bits of the digest of the signed bytes.
    #[must_use]
    pub fn name(&self, suite: Suite, origin: &str) -> RequestId {
        let digest = suite.hash(&[&self.signing_input(origin)]);
        let (short, _) = digest.0.split_first_chunk().expect("10 of 32 bytes");
        RequestId::new(self.signed_at, *short)
    }

    /// Verifies the signature strictly.
    ///
    /// # Errors
    /// [`KeyError`].
    pub fn verify(&self, origin: &str) -> Result<(), KeyError> {
        PublicKey::from_bytes(&self.public_key)?.verify(&self.signing_input(origin), &self.signature)
    }

    /// As [`Self::verify`], but skips a signature that is already known to be valid.
    ///
    /// # Errors
    /// [`KeyError`].
    pub fn verify_once(&self, origin: &str, held: &HeldSignatures) -> Result<(), KeyError> {
        held.once(&self.public_key, &self.signing_input(origin), &self.signature, || self.verify(origin))
    }

    fn signed_bytes(&self) -> Vec<u8> {
        let signed_at = self.signed_at.0.to_be_bytes();
        let records = self.records.to_be_bytes();
        let digests = [&self.submissions.0[..], &self.root.0, &self.public_key].concat();
        [&[VERSION][..], &signed_at, &records, &digests].concat()
    }

    fn signing_input(&self, origin: &str) -> Vec<u8> {
        [ADMISSION, origin.as_bytes(), b"\n", &self.signed_bytes()].concat()
    }
}

/// Whether an admission was signed within two minutes of an entry's time. Without this limit, anyone who has
/// seen a signature could replay it, and a decision that was refused once could take effect a year later.
#[must_use]
pub const fn is_timely(signed_at: UnixMillis, accepted_at: UnixMillis) -> bool {
    signed_at.0.abs_diff(accepted_at.0) <= SIGNED_WINDOW_MS
}

fn leaves(suite: Suite, record_digests: impl IntoIterator<Item = Hash>) -> impl Iterator<Item = Hash> {
    record_digests.into_iter().map(move |digest| suite.leaf(Tree::Admission, &digest.0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_statement_round_trips_and_covers_every_submission() {
        let key = SigningKey::from_seed(&[1; 32]);
        let submissions = vec![Submission { request_id: RequestId([9; 16]), count: 3 }];
        let digests = [1, 2, 3].map(|byte| Hash([byte; 32]));
        let signed_at = UnixMillis(1_790_000_000_000);
        let admission =
            Admission::sign(Suite::Blake3, "example/ledger", &key, signed_at, submissions, digests);
        let statement = admission.statement(Suite::Blake3);
        let bytes = statement.encode();
        assert_eq!((bytes.len(), AdmissionStatement::decode(&bytes)), (173, Ok(statement)));
        for end in 0..bytes.len() {
            assert!(AdmissionStatement::decode(&bytes[..end]).is_err(), "cut at {end}");
        }
        assert!(AdmissionStatement::decode(&[&bytes[..], &[0]].concat()).is_err(), "a byte too many");
        for (records, read) in [(0, Err(StatementError::Empty)), (2_049, Ok(2_049))] {
            let other = AdmissionStatement { records, ..statement }.encode();
            assert_eq!(AdmissionStatement::decode(&other).map(|statement| statement.records), read);
        }
        let later = [&[2][..], &bytes[1..]].concat();
        assert_eq!(AdmissionStatement::decode(&later), Err(StatementError::Version(2)));
        for (time, timely) in [(0, true), (SIGNED_WINDOW_MS, true), (SIGNED_WINDOW_MS + 1, false)] {
            for accepted_at in [signed_at.0 + time, signed_at.0 - time] {
                assert_eq!(is_timely(signed_at, UnixMillis(accepted_at)), timely, "{time} ms");
            }
        }
        let another_time = AdmissionStatement { signed_at: UnixMillis(5), ..statement };
        assert!(another_time.verify("example/ledger").is_err(), "the time is signed, too");
        // The same records in different submissions give a different statement.
        let (one, two) = (Submission { count: 1, ..admission.submissions[0] }, admission.submissions[0]);
        let split = vec![one, Submission { request_id: RequestId([8; 16]), count: 2 }];
        let renamed = vec![Submission { request_id: RequestId([8; 16]), ..two }];
        for submissions in [split, renamed] {
            let other = Admission { submissions, ..admission.clone() };
            assert_eq!(other.record_count(), admission.record_count());
            assert!(other.verify_signature(Suite::Blake3, "example/ledger").is_err());
        }
        assert_eq!(admission.verify_signature(Suite::Blake3, "example/ledger"), Ok(()));
    }
}
