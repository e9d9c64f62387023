//! The reports that a damaged source had deleted. They are deleted in its archive too, and are no loss.

use muniment_core::{LeafIndex, Stub, UnixMillis, retention};
use muniment_storage::ledger::{Deletion, FrameStart, Remains};
use muniment_storage::{SEGMENT_BYTES, StorageError};

use super::leaves::Found;
use crate::local_copy::LocalCopy;

/// The expired reports before the first report that a source has.
#[derive(Clone, Copy, Debug)]
pub(super) struct DeletedReports {
    /// The leaf after the last of them; 0 if there is none.
    pub(super) kept_from: LeafIndex,
    /// The floor that covers them.
    before: UnixMillis,
}

impl DeletedReports {
    /// Finds them among the first `size` leaves of the first of `copies`. Its own record of them may be lost,
    /// so this goes by its files.
    pub(super) fn find(copies: &[Remains], size: u64, before: UnixMillis) -> Self {
        let has_frame = |frame| copies.first().and_then(|source| source.stated_bytes(frame)).is_some();

        let mut found = Self { kept_from: LeafIndex(0), before };
        if before.0 == 0 || has_frame(FrameStart::first(Some(retention::CLASS))) {
            return found;
        }

        for leaf in 0..size {
            let stub = copies.iter().find_map(|copy| Stub::decode(&copy.stub(leaf)?).ok());
            let Some(report) = stub.filter(|stub| stub.class == retention::CLASS) else { continue };

            let address = copies.iter().find_map(|copy| copy.address(leaf));
            if address.is_some_and(|address| has_frame(address.record)) {
                break;
            }
            if retention::is_expired(&report, before) {
                found.kept_from = LeafIndex(leaf + 1);
            }
        }

        found
    }

    /// Whether the leaf with this verified stub is one of them.
    pub(super) fn contains(self, leaf: LeafIndex, stub: &Stub) -> bool {
        leaf < self.kept_from && retention::is_expired(stub, self.before)
    }

    /// Only whole segments can be deleted. So the last of them gets a body that fills its segment.
    pub(super) fn pad(self, leaf: LeafIndex, found: &mut Found) {
        if leaf.0 + 1 == self.kept_from.0 {
            found.leaf.payload = vec![0; usize::try_from(SEGMENT_BYTES).expect("a segment fits in memory")];
        }
    }

    /// Deletes their segments from the rebuilt files. Returns false if lost stubs prevent that.
    pub(super) fn remove_from(self, copy: &LocalCopy) -> Result<bool, StorageError> {
        while copy.machine.files.kept_from() < self.kept_from {
            match copy.delete_reports(self.kept_from, self.before) {
                Ok(Deletion::UNFINISHED) => {}
                Ok(_) | Err(StorageError::Corrupt { .. }) => break,
                Err(error) => return Err(error),
            }
        }

        Ok(copy.machine.files.kept_from() == self.kept_from)
    }
}
