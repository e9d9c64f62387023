//! Brings this node's evidence files up to a peer's later recovery point.
//!
//! A member that was away needs what the others wrote meanwhile. Fetching all files and swapping directories
//! would need space for a second ledger and a full check, however short the absence. But evidence files only
//! grow and are identical on all members. So only the bytes beyond the local recovery point are fetched, into
//! `ledger.incoming` under the same names, and checked as `fsck` does. The local tree, extended by the
//! fetched leaves, must lead to the root that the members signed, which proves both parts. A joining node
//! does the same from an empty ledger.
//!
//! The bytes are then appended to the local files. `ledger.incoming/CURRENT` is written first: once it is
//! durable, the next start finishes what a crash interrupts. Before that nothing has changed, and the next
//! attempt reuses the fetched bytes.
//!
//! The peer may have deleted more reports than this node, or fewer. An installation changes neither which old
//! reports this node has, nor which it has deleted.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use muniment_core::{Hash, TreeSize};

use crate::data_dir::DataDir;
use crate::disk::{Disk, FileHandle};
use crate::error::{At, StorageError};
use crate::fsck::{LeafCheck, Report, check_beyond};
use crate::identity::Identity;
use crate::ledger::current::Current;
use crate::ledger::cursor::Cursors;
use crate::ledger::{DumpedState, StateDumpRef, check_dump, directories};
use crate::manifest::{FileSource, Manifest, ManifestFile, RANGE_BYTES, ranges};
use crate::overlay::Overlay;
use crate::put_in_place::{INCOMING, Plan, put_in_place};
use crate::replace::{exists, remove_dir, sync_dirs};

/// Converts a path in an error of [`Incoming::finish`] to the file's name relative to `ledger`.
#[must_use]
pub fn fetched_name(data_dir: &Path, path: &Path) -> String {
    path.strip_prefix(data_dir.join(INCOMING)).unwrap_or(path).display().to_string()
}

/// A transfer of a peer's files into `ledger.incoming`.
#[derive(Debug)]
pub struct Incoming {
    disk: Arc<dyn Disk>,
    identity: Identity,
    /// `ledger`.
    ledger_dir: PathBuf,
    /// `ledger.incoming`.
    dir: PathBuf,
    plan: Plan,
    /// The ends of the segment sequences according to the state dump, once it has been read.
    dump_cursors: OnceLock<Cursors>,
}

/// One file that is being fetched.
#[derive(Debug)]
pub struct IncomingFile {
    handle: FileHandle,
    path: PathBuf,
    /// The offset at which fetching starts. This node already has the bytes before it.
    start: u64,
    /// The length of the complete file.
    end: u64,
    offset: u64,
}

/// A peer's files, fully checked but not yet installed.
#[derive(Debug)]
pub struct Fetched(Incoming);

impl Incoming {
    /// Starts to fetch what a peer's recovery point has beyond the local one. Data from an earlier attempt is
    /// kept if the manifest covers it, even if this manifest is newer, because files only grow.
    ///
    /// `expected` is the tree size and root that the members signed: the peer is not trusted.
    ///
    /// # Errors
    /// [`StorageError::Refused`] if the manifest has another ledger, size or root, ends before the local
    /// files, lacks the reports that follow them, or has no state dump for its last entry.
    /// [`StorageError::Full`] if the files do not fit.
    /// Otherwise a disk error.
    pub fn begin(
        data_dir: &DataDir,
        manifest: Manifest,
        expected: (TreeSize, Hash),
    ) -> Result<Self, StorageError> {
        let disk = data_dir.disk();
        let identity = data_dir.identity().clone();
        if manifest.current.ledger_id != identity.ledger_id || (manifest.size(), manifest.root()) != expected
        {
            let (size, root) = expected;
            let what = format!("the peer's files are of another ledger, size or root than {size}, {root}");
            return Err(StorageError::refused(what));
        }

        let point = &manifest.current.point;
        if point.dump.is_none_or(|dump| Some(dump.position) != point.position) {
            // Replay from an older dump would need entries that the local log does not have.
            return Err(StorageError::refused("the peer's files have no state dump for their last entry"));
        }

        let ledger_dir = data_dir.ledger_dir();
        let dir = data_dir.path().join(INCOMING);
        let local = Current::load(&*disk, &ledger_dir)?.unwrap_or_else(|| Current::empty(&identity));
        // An earlier attempt's data starts where the local files ended at that time.
        let base = match Plan::load(&*disk, &dir)?.map(|plan| plan.base) {
            Some(earlier) if is_continued(&earlier, &local, &manifest) => earlier,
            earlier => {
                if earlier.is_some() {
                    // The fetched data does not continue the local files any more.
                    remove_dir(&*disk, &dir)?;
                }
                local
            }
        };

        if base.point.size > manifest.size() {
            let what =
                format!("the peer's files end at {}, this node's at {}", manifest.size(), base.point.size);
            return Err(StorageError::refused(what));
        }

        let manifest = with_own_reports(manifest, &base)?;
        let plan = Plan { base, manifest };
        let files = plan.files();
        let wanted =
            files.iter().map(|file| (file.name.clone(), file.bytes - plan.start(&file.name))).collect();
        let kept = prune_files(&*disk, &dir, "", &wanted)?;

        // The lengths come from the peer, which must not be able to fill the disk. Bytes that are appended to
        // an existing file briefly exist twice.
        let tails = wanted.iter().filter(|(name, _)| plan.start(name) > 0).map(|(_, bytes)| bytes);
        let bytes = wanted.values().chain(tails).fold(0_u64, |sum, bytes| sum.saturating_add(*bytes));
        data_dir.ensure_space(bytes.saturating_sub(kept))?;

        for name in directories() {
            let path = dir.join(name);
            disk.create_dir_all(&path).at("create", &path)?;
        }
        plan.store(&*disk, &dir)?;

        Ok(Self { disk, identity, ledger_dir, dir, plan, dump_cursors: OnceLock::new() })
    }

    /// The files that have bytes to fetch.
    #[must_use]
    pub fn files(&self) -> Vec<ManifestFile> {
        self.plan.files()
    }

    /// The total bytes to fetch, including those from an earlier attempt.
    #[must_use]
    pub fn bytes(&self) -> u64 {
        self.files().iter().map(|file| file.bytes - self.plan.start(&file.name)).sum()
    }

    /// Starts or resumes one of [`Incoming::files`], at [`IncomingFile::offset`].
    ///
    /// # Errors
    /// If disk I/O fails.
    pub fn file(&self, expected: &ManifestFile) -> Result<IncomingFile, StorageError> {
        IncomingFile::resume(&*self.disk, &self.dir, expected, self.plan.start(&expected.name))
    }

    /// Checks and returns the state dump, once that file is fetched. Other files may still be incomplete.
    ///
    /// # Errors
    /// [`StorageError::Corrupt`] if the dump does not match the manifest; all fetched data is then discarded.
    /// Otherwise a disk error.
    pub fn state(&self) -> Result<DumpedState, StorageError> {
        let dump = check_dump(&self.joined(), &self.ledger_dir, self.identity.ledger_id, self.dump());
        let state = self.discard_if_corrupt(dump.map_err(|error| match error {
            StorageError::Corrupt { offset, what, .. } => self.dump_error(offset, what),
            other => other,
        }))?;
        self.dump_cursors.get_or_init(|| state.cursors);
        Ok(state)
    }

    /// Checks all fetched bytes as `fsck` does, and that they extend the local ledger to the signed root.
    /// `state` checks the leaves with the state from [`Incoming::state`], or says why that is invalid.
    ///
    /// # Errors
    /// A disk error, or [`StorageError::Corrupt`] with the first invalid file, which discards all fetched
    /// data.
    pub fn finish(mut self, state: Result<LeafCheck<'_>, String>) -> Result<Fetched, StorageError> {
        if self.dump_cursors.get().is_none() {
            self.state()?;
        }

        // The floor is the certified state's, whatever the peer claims. This node's own deletions are proven.
        let deleted = &mut self.plan.manifest.current.deleted;
        if *deleted != self.plan.base.deleted {
            deleted.floor = state.as_ref().ok().and_then(|state| state.expired_before()).unwrap_or_default();
        }

        let checked = state.map_err(|reason| self.dump_error(0, reason)).and_then(|state| self.check(state));
        self.discard_if_corrupt(checked)?;
        Ok(Fetched(self))
    }

    fn check(&self, leaf_check: LeafCheck<'_>) -> Result<(), StorageError> {
        let Plan { base, manifest: Manifest { current } } = &self.plan;
        let mut report = Report::default();
        check_beyond(
            &self.joined(),
            &self.ledger_dir,
            &self.identity,
            (base, current),
            leaf_check,
            &mut report,
        )?;

        if let Some(finding) = report.findings.first() {
            let path = self.dir.join(&finding.file);
            return Err(StorageError::corrupt(&path, finding.offset, finding.what.as_str()));
        }
        if self.dump_cursors.get() != Some(&current.cursors) {
            return Err(
                self.dump_error(0, "the state dump's end offsets do not match the recovery point".to_owned())
            );
        }

        Ok(())
    }

    /// A view of the local files with the fetched bytes appended.
    fn joined(&self) -> Overlay {
        let replaced = self.files().into_iter().map(|file| {
            let start = self.plan.start(&file.name);
            (PathBuf::from(file.name), start)
        });
        Overlay {
            disk: Arc::clone(&self.disk),
            dir: self.ledger_dir.clone(),
            replacements: self.dir.clone(),
            replaced: replaced.collect(),
        }
    }

    fn dump(&self) -> &StateDumpRef {
        self.plan.manifest.current.point.dump.as_ref().expect("`begin` requires a state dump")
    }

    /// An error for damage in the fetched state dump, which is in `ledger.incoming` until it is installed.
    fn dump_error(&self, offset: u64, what: String) -> StorageError {
        StorageError::corrupt(&self.dump().path(&self.dir), offset, what)
    }

    /// Removes all fetched data if some is corrupt, so that the next attempt does not reuse it.
    fn discard_if_corrupt<T>(&self, checked: Result<T, StorageError>) -> Result<T, StorageError> {
        if let Err(StorageError::Corrupt { .. }) = checked {
            remove_dir(&*self.disk, &self.dir)?;
        }
        checked
    }
}

impl IncomingFile {
    /// Creates a file in `dir` for the bytes from `start` on.
    pub(crate) fn begin(
        disk: &dyn Disk,
        dir: &Path,
        expected: &ManifestFile,
        start: u64,
    ) -> Result<Self, StorageError> {
        let path = dir.join(&expected.name);
        let parent = path.parent().unwrap_or(dir);
        disk.create_dir_all(parent).at("create", parent)?;
        let handle = disk.create(&path).at("create", &path)?;
        Ok(Self { handle, path, start, end: expected.bytes, offset: start })
    }

    /// Resumes a file in `dir` after its last complete range, or creates it.
    pub(crate) fn resume(
        disk: &dyn Disk,
        dir: &Path,
        expected: &ManifestFile,
        start: u64,
    ) -> Result<Self, StorageError> {
        let path = dir.join(&expected.name);
        if !exists(disk, &path)? {
            return Self::begin(disk, dir, expected, start);
        }

        let handle = disk.open(&path).at("open", &path)?;
        let present = handle.len().at("measure", &path)?;
        let total = expected.bytes - start;
        let kept = if present >= total { total } else { present - present % RANGE_BYTES };

        handle.set_len(kept).at("cut", &path)?;
        Ok(Self { handle, path, start, end: expected.bytes, offset: start + kept })
    }

    /// Continues a file in `dir` in place, at its end. It must already have `required` bytes.
    pub(crate) fn extend(
        disk: &dyn Disk,
        dir: &Path,
        expected: &ManifestFile,
        required: u64,
    ) -> Result<Self, StorageError> {
        let path = dir.join(&expected.name);
        let mut file = match exists(disk, &path)? {
            true => {
                let handle = disk.open(&path).at("open", &path)?;
                Self { handle, path, start: 0, end: expected.bytes, offset: 0 }
            }
            false if required > 0 => return Err(StorageError::corrupt(&path, 0, "it is missing")),
            false => Self::begin(disk, dir, expected, 0)?,
        };

        file.offset = file.handle.len().at("measure", &file.path)?.min(file.end);
        if file.offset < required {
            let what = format!("it has {} bytes instead of {required}", file.offset);
            return Err(StorageError::corrupt(&file.path, file.offset, what));
        }

        file.handle.set_len(file.offset).at("cut", &file.path)?;
        Ok(file)
    }

    /// Where in the file the next bytes go.
    #[must_use]
    pub const fn offset(&self) -> u64 {
        self.offset
    }

    /// Bytes that were fetched so far.
    #[must_use]
    pub const fn fetched_bytes(&self) -> u64 {
        self.offset - self.start
    }

    /// Offset and length of each missing range.
    pub fn missing(&self) -> impl Iterator<Item = (u64, u64)> + use<> {
        ranges(self.offset, self.end)
    }

    /// Writes the next bytes of the file.
    ///
    /// # Errors
    /// [`StorageError::Corrupt`] if they exceed the length in the manifest, or a disk error.
    pub fn write(&mut self, bytes: &[u8]) -> Result<(), StorageError> {
        if self.offset.saturating_add(bytes.len() as u64) > self.end {
            let what = "it is longer than the manifest says";
            return Err(StorageError::corrupt(&self.path, self.offset, what));
        }
        self.handle.write_at(bytes, self.offset - self.start).at("write", &self.path)?;
        self.offset += bytes.len() as u64;
        Ok(())
    }

    /// Checks the file's length and makes its bytes durable.
    ///
    /// # Errors
    /// [`StorageError::Corrupt`] if bytes are missing, or a disk error.
    pub fn finish(self) -> Result<(), StorageError> {
        if self.offset != self.end {
            let what = format!("{} bytes are missing", self.end - self.offset);
            return Err(StorageError::corrupt(&self.path, self.offset, what));
        }
        self.handle.sync_data().at("flush", &self.path)
    }
}

impl Fetched {
    /// The manifest of the fetched files.
    #[must_use]
    pub const fn manifest(&self) -> &Manifest {
        &self.0.plan.manifest
    }

    /// Appends the fetched bytes to the local files and keeps the local checkpoints. There must be no other
    /// writer, but readers may continue. Reopen the ledger afterwards.
    ///
    /// Durable on return. A crash leaves the old recovery point or the new one.
    ///
    /// # Errors
    /// If disk I/O fails.
    pub fn install(self, data_dir: &DataDir) -> Result<(), StorageError> {
        let Incoming { disk, ledger_dir, dir, plan, .. } = self.0;
        let mut current = plan.manifest.current;
        if let Some(held) = Current::load(&*disk, &ledger_dir)? {
            // This node may have deleted more since the fetch began.
            current.drop_reports(held.deleted);
            current.lengths.extend(held.lengths.into_iter().filter(|(file, _)| !file.is_common()));
        }

        sync_dirs(&*disk, &dir)?;
        // From here on the next start finishes what a crash interrupts.
        current.store(&*disk, &dir)?;
        disk.sync_dir(data_dir.path()).at("flush directory", data_dir.path())?;
        put_in_place(&*disk, data_dir.path())
    }
}

/// Runs [`Incoming`] and [`Fetched`] in one call, for a source that can be read synchronously.
///
/// # Errors
/// Their errors, and those of the source. The old files are then untouched.
pub fn install(
    data_dir: &DataDir,
    manifest: &Manifest,
    expected: (TreeSize, Hash),
    source: &dyn FileSource,
    leaf_check: LeafCheck<'_>,
) -> Result<(), StorageError> {
    let incoming = Incoming::begin(data_dir, manifest.clone(), expected)?;
    for entry in incoming.files() {
        let mut file = incoming.file(&entry)?;
        for (offset, length) in file.missing() {
            file.write(&source.read(&entry.name, offset, length)?)?;
        }
        file.finish()?;
    }

    incoming.finish(Ok(leaf_check))?.install(data_dir)
}

/// Makes a peer's manifest list the old reports that this node has, and none that it has deleted.
fn with_own_reports(manifest: Manifest, local: &Current) -> Result<Manifest, StorageError> {
    let mut current = manifest.current;
    let offered = current.deleted;
    let end = local.cursors.reports();

    if offered.segments <= end.segment {
        // A closed segment of reports can have any length, so the peer's word must not shorten or extend one.
        for (file, own) in local.lengths.iter().filter(|(file, _)| file.is_report_segment_below(u32::MAX)) {
            let length = current.lengths.entry(*file).or_default();
            *length = if file.is_report_segment_below(end.segment) { *own } else { (*length).max(*own) };
        }

        current.lengths.retain(|file, _| !local.deleted.contains(*file));
        current.deleted = local.deleted;
    } else if local.lengths.keys().any(|file| offered.contains(*file)) {
        // Only the oldest reports can be absent, and a hold may forbid deleting those of this node.
        return Err(StorageError::refused(format!(
            "this node's files end at leaf {}, and the peer has deleted the reports below leaf {}; stop this \
             node, move its data directory aside, and start it with an empty one",
            local.point.size, offered.kept_from
        )));
    }

    Ok(Manifest { current })
}

/// Whether data that was fetched beyond an `earlier` recovery point still continues the local files.
fn is_continued(earlier: &Current, local: &Current, manifest: &Manifest) -> bool {
    let has_same_reports = earlier.cursors.reports() == local.cursors.reports();
    let has_no_gap = manifest.current.deleted.segments <= earlier.cursors.reports().segment;

    earlier.point.size <= local.point.size
        && earlier.deleted == local.deleted
        && (has_same_reports || has_no_gap)
}

/// Removes the files below `dir` that are not in `wanted` or are longer than it says. Returns the total
/// length of the others.
fn prune_files(
    disk: &dyn Disk,
    dir: &Path,
    below: &str,
    wanted: &BTreeMap<String, u64>,
) -> Result<u64, StorageError> {
    let path = dir.join(below);
    let entries = match disk.list(&path) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(0),
        other => other.at("list", &path)?,
    };

    let mut kept = 0;
    for entry in entries {
        let name = if below.is_empty() { entry.name } else { format!("{below}/{}", entry.name) };
        if entry.is_dir {
            kept += prune_files(disk, dir, &name, wanted)?;
            continue;
        }

        let path = dir.join(&name);
        let length = disk.open(&path).and_then(|file| file.len()).at("measure", &path)?;
        if wanted.get(&name).is_some_and(|bytes| length <= *bytes) {
            kept += length;
        } else {
            disk.remove_file(&path).at("remove", &path)?;
        }
    }

    Ok(kept)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::FileDisk;

    #[test]
    fn a_file_resumes_after_its_complete_ranges_and_finishes_only_when_complete() {
        const START: u64 = 100;
        let root = tempfile::tempdir().expect("a temporary directory");
        let entry =
            ManifestFile { name: "records/6m/00000000".to_owned(), bytes: START + 2 * RANGE_BYTES + 77 };
        let open = || IncomingFile::resume(&FileDisk, root.path(), &entry, START).expect("the disk is well");
        let bytes = |length: u64| vec![7; usize::try_from(length).expect("small")];
        let mut first = open();
        assert_eq!(first.offset(), START);
        first.write(&bytes(RANGE_BYTES)).expect("it fits");
        // A crash keeps a part of the next range.
        first.write(&bytes(9)).expect("it fits");
        let mut second = open();
        assert_eq!(second.offset(), START + RANGE_BYTES);
        let missing: Vec<_> = second.missing().collect();
        assert_eq!(missing, [(START + RANGE_BYTES, RANGE_BYTES), (START + 2 * RANGE_BYTES, 77)]);
        second.write(&bytes(RANGE_BYTES)).expect("it fits");
        let error = open().finish().expect_err("77 bytes are missing");
        assert!(error.to_string().contains("77 bytes are missing"), "{error}");
        second.write(&bytes(78)).expect_err("one more than there are");
        second.write(&bytes(77)).expect("it fits");
        second.finish().expect("it is whole");
        assert_eq!(open().missing().count(), 0);
    }
}
