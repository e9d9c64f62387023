//! Deletes the oldest segments of reports (`docs/internals/storage.md`, "Deleting reports").

use std::io;
use std::ops::Range;

use muniment_core::{LeafIndex, Stub, UnixMillis, retention};

use super::address::Address;
use super::current::{CURRENT_FILE, Current};
use super::deleted::Deleted;
use super::file::LedgerFile;
use super::snapshots::{DERIVED_FILE, DERIVING_FILE, Snapshots};
use super::state_dump::{directory, names, size_of_name};
use super::view::View;
use crate::duplicated::remove_both;
use crate::error::{At as _, StorageError};

/// The most segments that one call deletes. Recovery points wait meanwhile.
const SEGMENTS_AT_ONCE: u32 = 32;
/// Address rows in one read, in the search for a report.
const ROWS_PER_READ: u64 = 1024;

/// How far a deletion has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use = "a deletion that waits must be asked for again"]
pub enum Deletion {
    /// Nothing that was asked for is left.
    Done,
    /// Ask again soon. The text says what it waits for, and completes "the deletion waits for".
    Waiting(&'static str),
}

impl Deletion {
    /// A replay from one of the state dumps could need a report. Two new dumps replace them all.
    pub const AWAITS_DUMPS: Self = Self::Waiting("state dumps that are later than the floor");
    /// Some segments were deleted, and the next call continues at once.
    pub const UNFINISHED: Self = Self::Waiting("the removal of further files");
}

impl View {
    /// Exactly the reports below this leaf are deleted; 0 if none is. The leaf before it is the last deleted
    /// report. It may grow at any time, so a read can fail with [`StorageError::Pruned`] all the same.
    #[must_use]
    pub fn kept_from(&self) -> LeafIndex {
        self.shared.files.deleted().kept_from
    }

    /// The number of the first segment of reports that is not deleted.
    #[must_use]
    pub fn first_report_segment(&self) -> u32 {
        self.shared.files.deleted().segments
    }

    /// Whether the recovery point lacks leaves, and has none from a time of the ledger on. A deletion sees only
    /// the segments that are closed in it.
    ///
    /// # Errors
    /// If a stub cannot be read.
    pub fn is_recovery_point_before(&self, time: UnixMillis) -> Result<bool, StorageError> {
        let size = self.recovery_point().size;
        if size >= self.size() {
            return Ok(false);
        }

        size.0.checked_sub(1).map_or(Ok(true), |last| Ok(self.accepted_at(last)? < time))
    }

    /// The number of the first segment of reports that must stay: it is open, or has a report at `below` or
    /// later, or one that is not expired under the floor `before`.
    ///
    /// # Errors
    /// If `CURRENT`, a stub or an address row cannot be read.
    pub fn first_needed_segment(&self, below: LeafIndex, before: UnixMillis) -> Result<u32, StorageError> {
        let files = &self.shared.files;
        let deleted = files.deleted();
        let Some(current) = Current::load(&*files.disk, &files.dir)? else { return Ok(deleted.segments) };

        let end = below.0.min(current.point.size.0).min(self.size().0);
        let end = self.first_accepted_from(before, deleted.kept_from.0..end)?;
        let Some((_, last)) = self.last_report(deleted.kept_from.0..end)? else {
            return Ok(deleted.segments);
        };

        let segment = last.record.segment;
        let frame_end = u64::from(last.record.offset) + last.frame_length() as u64;
        let ends_segment = current.lengths.get(&last.records_file()) == Some(&frame_end);
        let is_closed = segment < current.cursors.reports().segment;

        Ok(segment + u32::from(ends_segment && is_closed))
    }

    /// Whether every state dump that a start could use is at least as late as a time of the ledger. A start
    /// uses no partial dump that is older than the newest full one, so the full ones decide.
    fn are_dumps_from(&self, time: UnixMillis) -> Result<bool, StorageError> {
        let files = &self.shared.files;
        let names = names(&*files.disk, &files.dir)?;
        let Snapshots { certified, pending } = self.shared.snapshots.lock().clone();
        let snapshots = [certified, pending].into_iter().flatten().map(|snapshot| snapshot.size);
        let oldest = names.iter().filter_map(|name| size_of_name(name)).chain(snapshots).min();

        // Without a dump, a start replays everything.
        let oldest = oldest.filter(|oldest| *oldest <= self.size() && self.recovery_point().dump.is_some());
        match oldest.and_then(|oldest| oldest.0.checked_sub(1)) {
            Some(last) => Ok(self.accepted_at(last)? >= time),
            None => Ok(false),
        }
    }

    /// Deletes the oldest of the segments before [`Self::first_needed_segment`]. The floor `before` must be in
    /// force since `effective`, which may be 0 for a copy that never replays from an older dump. It blocks, so
    /// call it off the apply thread.
    ///
    /// A crash leaves each segment either whole or deleted. The next start removes the files of deleted ones.
    ///
    /// # Errors
    /// [`StorageError::Refused`] after [`Self::abandon_snapshots`], or if a read fails: nothing is deleted
    /// then. A failed write is permanent.
    pub fn delete_reports(
        &self,
        below: LeafIndex,
        before: UnixMillis,
        effective: UnixMillis,
    ) -> Result<Deletion, StorageError> {
        if self.is_recovery_point_before(effective)? {
            return Ok(Deletion::AWAITS_DUMPS);
        }

        let files = &self.shared.files;
        let earlier = files.deleted();
        let needed = self.first_needed_segment(below, before)?;
        if needed <= earlier.segments {
            return Ok(Deletion::Done);
        }

        let segments = needed.min(earlier.segments.saturating_add(SEGMENTS_AT_ONCE));
        let kept_from = self.end_of_segments(segments, earlier.kept_from.0..below.0.min(self.size().0))?;

        let mut written = self.shared.lock_snapshots()?;
        if !self.are_dumps_from(effective)? {
            return Ok(Deletion::AWAITS_DUMPS);
        }

        // Another caller may have come first.
        if files.deleted() == earlier {
            let deleted = Deleted { segments, kept_from, floor: before };
            self.remove(deleted, &mut written).map_err(|error| files.health.fail(error))?;
        }
        Ok(if segments == needed { Deletion::Done } else { Deletion::UNFINISHED })
    }

    /// Drops segments from all recovery points, and then removes their files.
    fn remove(&self, deleted: Deleted, written: &mut Option<Current>) -> Result<(), StorageError> {
        let files = &self.shared.files;
        let disk = &*files.disk;

        self.discard_snapshots_before(deleted)?;

        // A start must not fall back to an old dump that a crash brings back.
        let dumps = directory(&files.dir);
        disk.sync_dir(&dumps).at("flush directory", &dumps)?;

        // `CURRENT` comes last. A start removes the files that it does not list, and no snapshot may list those.
        for name in [DERIVING_FILE, DERIVED_FILE, CURRENT_FILE] {
            let path = files.dir.join(name);
            if let Some(mut point) = Current::load_from(disk, &path)? {
                point.drop_reports(deleted);
                point.store_as(disk, &path)?;
            }
        }

        if let Some(current) = written {
            current.drop_reports(deleted);
        }

        // Readers learn of it first, so that none mistakes a missing file for damage.
        let earlier = files.deleted();
        files.set_deleted(deleted);

        for segment in earlier.segments..deleted.segments {
            match files.remove(LedgerFile::Records(retention::CLASS, segment)) {
                Err(StorageError::Io { error, .. }) if error.kind() == io::ErrorKind::NotFound => {}
                removed => removed?,
            }
        }

        // After an earlier crash the files may reappear, until the next start removes them.
        let dir = files.dir.join("records").join(retention::CLASS.directory());
        disk.sync_dir(&dir).at("flush directory", &dir)
    }

    /// Removes the snapshots that end within the deleted segments. A member has none, but a copy keeps the one
    /// that it installed.
    fn discard_snapshots_before(&self, deleted: Deleted) -> Result<(), StorageError> {
        let shared = &*self.shared;
        let disk = &*shared.files.disk;
        let dir = &shared.files.dir;

        for name in [DERIVING_FILE, DERIVED_FILE] {
            let path = dir.join(name);
            let snapshot = Current::load_from(disk, &path)?;

            if snapshot.is_some_and(|snapshot| snapshot.cursors.reports().segment < deleted.segments) {
                // The snapshot goes first, so that a crash leaves none without its dump.
                remove_both(disk, &path)?;
                disk.sync_dir(dir).at("flush directory", dir)?;

                let snapshots = Snapshots::load(disk, dir)?;
                *shared.snapshots.lock() = snapshots;
                shared.remove_other_dumps()?;
            }
        }

        Ok(())
    }

    /// The leaf after the last report in the first `segments` segments, which must be among `leaves`.
    fn end_of_segments(&self, segments: u32, leaves: Range<u64>) -> Result<LeafIndex, StorageError> {
        let Range { mut start, mut end } = leaves;
        let mut found = LeafIndex(start);

        while start < end {
            let middle = start + (end - start) / 2;
            match self.last_report(start..middle + 1)? {
                Some((leaf, address)) if address.record.segment >= segments => end = leaf,
                earlier => {
                    found = earlier.map_or(found, |(leaf, _)| LeafIndex(leaf + 1));
                    start = middle + 1;
                }
            }
        }

        Ok(found)
    }

    fn last_report(&self, mut leaves: Range<u64>) -> Result<Option<(u64, Address)>, StorageError> {
        while !leaves.is_empty() {
            let first = leaves.end.saturating_sub(ROWS_PER_READ).max(leaves.start);
            let rows = self.shared.files.track_damage(self.addresses(first..leaves.end))?;

            let found = (first..).zip(rows).filter(|(_, address)| address.class == retention::CLASS).last();
            if found.is_some() {
                return Ok(found);
            }
            leaves.end = first;
        }

        Ok(None)
    }

    /// The first of these leaves that was accepted at a time or later, or else their end.
    fn first_accepted_from(&self, time: UnixMillis, leaves: Range<u64>) -> Result<u64, StorageError> {
        let Range { mut start, mut end } = leaves;
        while start < end {
            let middle = start + (end - start) / 2;
            if self.accepted_at(middle)? < time {
                start = middle + 1;
            } else {
                end = middle;
            }
        }

        Ok(end)
    }

    fn accepted_at(&self, leaf: u64) -> Result<UnixMillis, StorageError> {
        let stub = Stub::decode(&self.stub(LeafIndex(leaf))?);
        stub.map(|stub| stub.accepted_at)
            .map_err(|error| StorageError::refused(format!("leaf {leaf}: {error}")))
    }
}
