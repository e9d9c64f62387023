//! Snapshots: recovery points at which the members computed a state digest. A derived leaf certifies a
//! snapshot. Other nodes may install the newest certified one, and the Raft log may be purged up to it.
//!
//! `DERIVING` is the newest snapshot. Once its leaf is in the ledger it becomes `DERIVED`, which records the
//! leaf. Both files have the format of `CURRENT`, and their state dumps are kept.

use std::path::Path;

use muniment_core::TreeSize;

use super::current::{Current, RecoveryPoint};
use crate::disk::Disk;
use crate::error::StorageError;

pub(crate) const DERIVED_FILE: &str = "DERIVED";
/// The file of the newest snapshot, while its derived leaf is pending.
pub(crate) const DERIVING_FILE: &str = "DERIVING";

#[derive(Clone, Debug, Default)]
pub(super) struct Snapshots {
    /// `DERIVED`.
    pub(super) certified: Option<RecoveryPoint>,
    /// `DERIVING`.
    pub(super) pending: Option<RecoveryPoint>,
}

impl Snapshots {
    pub(super) fn load(disk: &dyn Disk, ledger_dir: &Path) -> Result<Self, StorageError> {
        let point = |name| Current::load_from(disk, &ledger_dir.join(name));
        Ok(Self {
            certified: point(DERIVED_FILE)?.map(|current| current.point),
            pending: point(DERIVING_FILE)?.map(|current| current.point),
        })
    }

    pub(super) fn sizes(&self) -> Vec<TreeSize> {
        [&self.certified, &self.pending].into_iter().flatten().map(|point| point.size).collect()
    }
}
