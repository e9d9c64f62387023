//! The form in which a member stores an admission.

use thiserror::Error;

use super::groups::GroupRoots;
use super::{Admission, AdmissionError};
use crate::Hash;
use crate::reader::{Reader, ShapeError};
use crate::state_digest::{SnapshotStatement, SnapshotStatementError};

/// The permanently stored form of a batch part that produced at least one leaf
/// (`docs/internals/node-format.md`, "Admissions file").
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum KeptAdmission {
    /// A signed admission, with the digests of its records that produced no leaf. These and the leaves'
    /// digests suffice to recompute its root.
    Admission {
        /// The statement with its signature.
        admission: Admission,
        /// The position in the admission and the digest of each record that produced no leaf, ascending.
        absent: Vec<(u32, Hash)>,
        /// The upper part of its tree: a receipt reads this instead of every record's digest.
        groups: GroupRoots,
    },
    /// The signed statement of a derived leaf (kind 200).
    Derived(SnapshotStatement),
}

/// Why bytes are not a kept admission.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum KeptAdmissionError {
    /// Too few or too many bytes.
    #[error("kept admission: {0}")]
    Shape(#[from] ShapeError),
    /// The admission is malformed.
    #[error("kept admission: {0}")]
    Admission(#[from] AdmissionError),
    /// The snapshot statement is malformed.
    #[error("kept admission: {0}")]
    Derived(#[from] SnapshotStatementError),
    /// The positions of the records without a leaf are invalid.
    #[error("kept admission: positions without a leaf must ascend and be fewer than the {records} records")]
    Absent {
        /// The number of records in the admission.
        records: u64,
    },
}

/// The first byte of a stored snapshot statement. It is unambiguous because no admission has version 0.
const KEPT_DERIVED: u8 = 0;

impl KeptAdmission {
    /// An admission is stored as its encoding, a count (u32), the position (u32) and digest of each record
    /// that produced no leaf, and its group roots if it has more than one group. A snapshot statement is
    /// stored as 0 (u8) and its encoding.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        match self {
            Self::Admission { admission, absent, groups } => {
                let count = u32::try_from(absent.len()).expect("at most 2,048 records");
                let mut bytes = admission.encode();
                bytes.extend_from_slice(&count.to_be_bytes());

                for (position, digest) in absent {
                    bytes.extend_from_slice(&position.to_be_bytes());
                    bytes.extend_from_slice(&digest.0);
                }

                if groups.0.len() > 1 {
                    groups.0.iter().for_each(|root| bytes.extend_from_slice(&root.0));
                }
                bytes
            }
            Self::Derived(statement) => [&[KEPT_DERIVED][..], &statement.encode()].concat(),
        }
    }

    /// Reads the output of [`KeptAdmission::encode`]. The caller must check the signatures and the root.
    ///
    /// # Errors
    /// [`KeptAdmissionError`].
    pub fn decode(bytes: &[u8]) -> Result<Self, KeptAdmissionError> {
        let mut reader = Reader::new(bytes);
        if reader.clone().u8()? == KEPT_DERIVED {
            reader.u8()?;
            let statement = SnapshotStatement::read(&mut reader)?;
            reader.end()?;
            return Ok(Self::Derived(statement));
        }

        let admission = Admission::read(&mut reader)?;
        let records = admission.record_count();

        let count = u64::from(reader.u32()?);
        if count >= records {
            return Err(KeptAdmissionError::Absent { records });
        }

        let mut absent = Vec::new();
        for _ in 0..count {
            absent.push((reader.u32()?, Hash(reader.array()?)));
        }
        let ascend = absent.is_sorted_by(|(a, _), (b, _)| a < b);
        if !ascend || absent.last().is_some_and(|(last, _)| u64::from(*last) >= records) {
            return Err(KeptAdmissionError::Absent { records });
        }

        let groups = match GroupRoots::count(records) {
            1 => vec![admission.root],
            count => (0..count).map(|_| reader.array().map(Hash)).collect::<Result<_, _>>()?,
        };
        reader.end()?;
        Ok(Self::Admission { admission, absent, groups: GroupRoots(groups) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::admission::Submission;
    use crate::keys::SigningKey;
    use crate::state_digest::StateDigest;
    use crate::{LogIndex, RaftTerm, RequestId, RulesVersion, Suite, TreeSize, UnixMillis};

    fn kept(records: u8, absent: Vec<(u32, Hash)>) -> KeptAdmission {
        let key = SigningKey::from_seed(&[1; 32]);
        let submissions = vec![Submission { request_id: RequestId([9; 16]), count: u32::from(records) }];
        let digests = (1..=records).map(|byte| Hash([byte; 32]));
        let groups = GroupRoots::over(Suite::Blake3, digests.clone());
        let admission =
            Admission::sign(Suite::Blake3, "example/ledger", &key, UnixMillis(7), submissions, digests);
        KeptAdmission::Admission { admission, absent, groups }
    }

    fn snapshot_statement() -> SnapshotStatement {
        let state_digest = StateDigest {
            size: TreeSize(7),
            log_index: LogIndex(8),
            raft_term: RaftTerm(1),
            index_root: Hash([1; 32]),
            state_digest: Hash([2; 32]),
            members_digest: Hash([3; 32]),
            rules: RulesVersion(1),
        };
        let signature = state_digest.sign("example/ledger", &SigningKey::from_seed(&[1; 32]));
        SnapshotStatement { state_digest, signatures: vec![signature] }
    }

    #[test]
    fn a_kept_admission_round_trips_and_truncations_are_rejected() {
        let absent = vec![(0, Hash([1; 32])), (2, Hash([3; 32]))];
        let all = [kept(3, absent.clone()), kept(200, absent), KeptAdmission::Derived(snapshot_statement())];
        for kept in all {
            let bytes = kept.encode();
            assert_eq!(KeptAdmission::decode(&bytes), Ok(kept));
            for end in 0..bytes.len() {
                assert!(KeptAdmission::decode(&bytes[..end]).is_err(), "cut at {end}");
            }
            assert!(KeptAdmission::decode(&[&bytes[..], &[0]].concat()).is_err(), "a byte too many");
        }
    }

    #[test]
    fn positions_without_a_leaf_ascend_and_leave_one_record_at_least() {
        let digest = Hash([1; 32]);
        let wrong = [
            vec![(1, digest), (1, digest)],
            vec![(1, digest), (0, digest)],
            vec![(3, digest)],
            vec![(0, digest), (1, digest), (2, digest)],
        ];
        for absent in wrong {
            let bytes = kept(3, absent.clone()).encode();
            let error = KeptAdmissionError::Absent { records: 3 };
            assert_eq!(KeptAdmission::decode(&bytes), Err(error), "{absent:?}");
        }
    }
}
