//! The store of checkpoint notes. It is append-only, old notes are thinned, and it differs on each node.

use std::sync::Arc;

use muniment_core::TreeSize;

use super::checkpoint_notes::Note;
use super::checkpoint_segments::CheckpointFrame;
use super::shared::Shared;
use super::thinning::{CheckpointAges, Tier};
use crate::error::StorageError;

/// Stores checkpoint notes by tree size. Cheap to clone, and several tasks may append. A note becomes durable
/// at the next recovery point; one that is lost before that can be requested again.
///
/// Recovery points thin the notes ([`CheckpointAges`]). The newest always stays. Each removed note is
/// followed by a larger one of the same minute or hour, so every covered leaf stays covered.
#[derive(Clone, Debug)]
pub struct Checkpoints {
    shared: Arc<Shared>,
}

impl Checkpoints {
    pub(super) const fn new(shared: Arc<Shared>) -> Self {
        Self { shared }
    }

    /// Replaces the retention times, which start as [`CheckpointAges::DEFAULT`].
    pub fn set_ages(&self, ages: CheckpointAges) {
        self.shared.checkpoints.lock().ages = ages;
    }

    /// Stores a note for a tree of `size`. It becomes the newest of that size.
    ///
    /// # Errors
    /// If disk I/O fails. The failure is permanent.
    pub fn append(&self, size: TreeSize, note: &[u8]) -> Result<(), StorageError> {
        let files = &self.shared.files;
        files.health.check()?;
        if u32::try_from(8 + note.len()).is_err() {
            return Err(StorageError::refused("a checkpoint note of 4 GiB"));
        }
        let frame = CheckpointFrame::note(size, note);
        let mut state = self.shared.checkpoints.lock();
        state.append(files, Tier::Recent, &frame).map_err(|error| files.health.fail(error))
    }

    /// The newest note of the largest size.
    ///
    /// # Errors
    /// [`StorageError::Corrupt`] if its frame fails its checksum, or a disk error.
    pub fn latest(&self) -> Result<Option<(TreeSize, Vec<u8>)>, StorageError> {
        let state = self.shared.checkpoints.lock();
        self.read(state.notes.last_key_value())
    }

    /// The newest note of the smallest size that is at least `size`.
    ///
    /// # Errors
    /// As [`Checkpoints::latest`].
    pub fn at_or_above(&self, size: TreeSize) -> Result<Option<(TreeSize, Vec<u8>)>, StorageError> {
        let state = self.shared.checkpoints.lock();
        self.read(state.notes.range(size..).next())
    }

    /// The sizes that have a note, ascending.
    #[must_use]
    pub fn sizes(&self) -> Vec<TreeSize> {
        self.shared.checkpoints.lock().notes.keys().copied().collect()
    }

    /// Reads a note. The caller holds the lock, so that thinning cannot remove it meanwhile.
    fn read(&self, found: Option<(&TreeSize, &Note)>) -> Result<Option<(TreeSize, Vec<u8>)>, StorageError> {
        found.map(|(size, note)| Ok((*size, note.read(&self.shared.files)?))).transpose()
    }
}
