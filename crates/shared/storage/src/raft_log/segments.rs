//! Files of the Raft log: names, spares, activation, recycling.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use tracing::warn;

use super::index::Segment;
use crate::disk::{Disk, FileHandle};
use crate::error::{At, StorageError};
use crate::segment::SEGMENT_BYTES;

/// The settings of a Raft log.
#[derive(Clone, Copy, Debug)]
pub struct Options {
    /// The preallocated length of a segment file. A frame must fit into one segment.
    pub segment_bytes: u64,
    /// Segment files kept for reuse after a purge; more are removed.
    pub spare_segments: usize,
    /// The free space that a segment must leave, if it is allocated before it is needed.
    pub keep_free_bytes: u64,
}

impl Default for Options {
    fn default() -> Self {
        Self { segment_bytes: SEGMENT_BYTES, spare_segments: 2, keep_free_bytes: 0 }
    }
}

#[derive(Debug)]
pub(super) struct Segments {
    pub(super) disk: Arc<dyn Disk>,
    pub(super) dir: PathBuf,
    pub(super) options: Options,
    /// Files ready to be written to.
    spares: Vec<PathBuf>,
    next_spare: u64,
    /// Segments of earlier generations are removed instead of recycled.
    recycled_from: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Name {
    /// A segment in use, by generation.
    Segment(u64),
    /// A spare, by number.
    Spare(u64),
}

impl Name {
    pub(super) fn parse(name: &str) -> Option<Self> {
        let number = |digits: &str| u64::from_str_radix(digits, 16).ok().filter(|_| digits.len() == 16);
        if let Some(digits) = name.strip_suffix(".log") {
            return number(digits).map(Self::Segment);
        }
        name.strip_prefix("spare-").and_then(number).map(Self::Spare)
    }

    pub(super) fn path(self, dir: &Path) -> PathBuf {
        match self {
            Self::Segment(generation) => dir.join(format!("{generation:016x}.log")),
            Self::Spare(number) => dir.join(format!("spare-{number:016x}")),
        }
    }
}

impl Segments {
    /// Adopts the spares that exist in the directory.
    pub(super) fn new(disk: Arc<dyn Disk>, dir: &Path, options: Options, spares: &[u64]) -> Self {
        let next_spare = spares.iter().max().map_or(0, |last| last + 1);
        let spares = spares.iter().map(|number| Name::Spare(*number).path(dir)).collect();
        Self { disk, dir: dir.to_owned(), options, spares, next_spare, recycled_from: 0 }
    }

    /// Turns a spare into the segment of `generation`. `start` is its header and first group.
    ///
    /// On return these bytes, the length and the name are durable. An earlier crash leaves a spare.
    pub(super) fn activate(&mut self, generation: u64, start: &[u8]) -> Result<Segment, StorageError> {
        if self.spares.is_empty() {
            self.create_spare()?;
        }
        let spare = self.spares.pop().expect("one was just prepared");

        let file = self.disk.open(&spare).at("open", &spare)?;
        // The spare may be too short, if other options applied or a crash interrupted its creation.
        file.allocate(self.options.segment_bytes).at("allocate", &spare)?;
        file.write_at(start, 0).at("write the start of", &spare)?;
        file.sync_data().at("flush the start of", &spare)?;

        let path = Name::Segment(generation).path(&self.dir);
        self.disk.rename(&spare, &path).at("put in place", &path)?;
        self.disk.sync_dir(&self.dir).at("flush directory", &self.dir)?;
        Ok(Segment { path, file, generation })
    }

    /// Makes a spare if there is none, so that the next roll needs no new space. Without room for it, that roll
    /// tries again, and fails if the segment does not fit.
    pub(super) fn prepare_spare(&mut self) -> Result<(), StorageError> {
        if !self.spares.is_empty() {
            return Ok(());
        }

        // If the free space is unknown, try the allocation.
        let available = self.disk.available_bytes(&self.dir).unwrap_or(u64::MAX);
        if available.saturating_sub(self.options.segment_bytes) < self.options.keep_free_bytes {
            warn!(available, "no segment allocated ahead: the disk is nearly full");
            return Ok(());
        }

        match self.create_spare() {
            Err(error @ StorageError::Full { .. }) => warn!(%error, "no segment allocated ahead"),
            other => other?,
        }
        Ok(())
    }

    fn create_spare(&mut self) -> Result<(), StorageError> {
        let path = self.next_spare_path();
        let file = self.disk.create(&path).at("create", &path)?;
        let allocated = file.allocate(self.options.segment_bytes).at("allocate", &path);
        if let Err(error) = allocated.and_then(|()| file.sync_data().at("flush the length of", &path)) {
            // A retry creates a new file, and on a full disk this one would take the space that it needs.
            self.disk.remove_file(&path).at("remove", &path)?;
            return Err(error);
        }
        self.spares.push(path);
        Ok(())
    }

    /// Retires a segment that is no longer needed. The file becomes a spare if no reader holds it and spares
    /// are short; otherwise it is removed. The directory is flushed each time, so a crash undoes only the
    /// last retirement and leaves no gap.
    pub(super) fn retire(&mut self, segment: Segment) -> Result<(), StorageError> {
        let Segment { path, file, generation } = segment;
        let free = is_last_holder(&file) && generation >= self.recycled_from;
        if free && self.spares.len() < self.options.spare_segments {
            let spare = self.next_spare_path();
            self.disk.rename(&path, &spare).at("recycle", &path)?;
            self.spares.push(spare);
        } else {
            self.disk.remove_file(&path).at("remove", &path)?;
        }
        self.disk.sync_dir(&self.dir).at("flush directory", &self.dir)
    }

    /// Ensures that no file of a generation before this one is used again. Spares still have their old entries.
    pub(super) fn stop_recycling_before(&mut self, generation: u64) -> Result<(), StorageError> {
        self.recycled_from = generation;
        for spare in std::mem::take(&mut self.spares) {
            self.disk.remove_file(&spare).at("remove", &spare)?;
        }
        Ok(())
    }

    fn next_spare_path(&mut self) -> PathBuf {
        let path = Name::Spare(self.next_spare).path(&self.dir);
        self.next_spare += 1;
        path
    }
}

/// Whether no reader holds the file. No new reader can get it, because it is no longer in the index.
fn is_last_holder(file: &FileHandle) -> bool {
    Arc::strong_count(file) == 1
}
