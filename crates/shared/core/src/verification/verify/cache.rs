//! Caches what was verified for one receipt, so that it is not verified again for the next.

use std::collections::VecDeque;

use parking_lot::Mutex;

use super::{Verification, verify_cached};
use crate::admission::AdmissionStatement;
use crate::checkpoint::{Checkpoint, CheckpointError, CosignedAt};
use crate::keys::KeyError;
use crate::members::MemberList;
use crate::signatures::HeldSignatures;
use crate::trust::TrustFile;
use crate::{Hash, Suite};

/// The number of cached checkpoints. Each member serves its own set of signatures, and receipts that are
/// requested together arrive in any order.
const CHECKPOINTS_MAX: usize = 8;

/// Verifies many receipts against one trust file, as [`verify`](super::verify) does. Receipts share
/// checkpoints, admissions and member lists, so valid ones are cached.
#[derive(Debug)]
pub struct ReceiptVerifier {
    trust: TrustFile,
    cache: Cache,
}

impl ReceiptVerifier {
    /// A verifier that starts with the signatures in `signatures`, and adds to them.
    #[must_use]
    pub fn new(trust: TrustFile, signatures: HeldSignatures) -> Self {
        Self { trust, cache: Cache { signatures, ..Cache::default() } }
    }

    /// The trust file that it verifies against.
    #[must_use]
    pub const fn trust(&self) -> &TrustFile {
        &self.trust
    }

    /// Verifies a receipt or a conflict file.
    #[must_use]
    pub fn verify(&self, bytes: &[u8]) -> Verification {
        verify_cached(bytes, &self.trust, &self.cache)
    }

    /// Verifies a checkpoint under a member list, as [`Checkpoint::verify`] does.
    ///
    /// # Errors
    /// Those of [`Checkpoint::verify`].
    pub fn checkpoint(
        &self,
        checkpoint: &Checkpoint,
        members: &MemberList,
    ) -> Result<CosignedAt, CheckpointError> {
        checkpoint.verify_once(members, &self.cache.signatures)
    }

    /// Verifies an admission's signature, as [`AdmissionStatement::verify`] does.
    ///
    /// # Errors
    /// Those of [`AdmissionStatement::verify`].
    pub fn admission(&self, statement: &AdmissionStatement) -> Result<(), KeyError> {
        statement.verify_once(&self.trust.origin, &self.cache.signatures)
    }
}

/// The results verified under one trust file. A checkpoint names its member list by digest, so the result for
/// its signatures depends on nothing else.
#[derive(Debug, Default)]
pub(super) struct Cache {
    pub(super) signatures: HeldSignatures,
    entries: Mutex<Entries>,
}

#[derive(Debug, Default)]
struct Entries {
    /// The most recently verified checkpoints, with their results.
    checkpoints: VecDeque<(Checkpoint, CosignedAt)>,
    /// The most recently used member list, with its digest.
    members: Option<(MemberList, Hash)>,
}

impl Cache {
    pub(super) fn checkpoint(&self, checkpoint: &Checkpoint) -> Option<CosignedAt> {
        let entries = self.entries.lock();
        let known = entries.checkpoints.iter().rev().find(|(known, _)| known == checkpoint);
        known.map(|(_, cosigned)| cosigned.clone())
    }

    pub(super) fn remember_checkpoint(&self, checkpoint: &Checkpoint, cosigned: &CosignedAt) {
        let checkpoints = &mut self.entries.lock().checkpoints;
        if checkpoints.len() == CHECKPOINTS_MAX {
            checkpoints.pop_front();
        }
        checkpoints.push_back((checkpoint.clone(), cosigned.clone()));
    }

    pub(super) fn members_digest(&self, members: &MemberList, suite: Suite) -> Hash {
        let known = &mut self.entries.lock().members;
        if let Some((_, digest)) = known.as_ref().filter(|(list, _)| list == members) {
            return *digest;
        }
        let digest = members.digest(suite);
        *known = Some((members.clone(), digest));
        digest
    }
}
