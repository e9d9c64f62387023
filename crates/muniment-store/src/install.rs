//! Bringing this node's evidence files up to a later sync point.
//!
//! A member that was away needs what the others wrote meanwhile. To fetch their files and swap the directories is simple, and takes
//! room for a second ledger and a check of all of it, however short the member was away. But evidence files only grow, and are
//! the same on all members: so what lies beyond this node's own sync point is fetched, into `ledger.incoming` under the same
//! names, and checked from there on as `fsck` does. The tree that this node holds, continued by what was fetched, must lead to the root
//! that members signed: that proves both. A node that joins has an empty ledger, and nothing differs.
//!
//! Then the bytes are put behind this node's own. `ledger.incoming/CURRENT` is written first: once it is durable, the next start finishes
//! what a crash interrupts. Before that nothing has changed, and what was fetched is not fetched again.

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
use crate::ledger::{WorldDumpRef, check_dump, directories};
use crate::manifest::{FileSource, Manifest, ManifestFile, RANGE_BYTES, ranges};
use crate::overlay::Overlay;
use crate::put_in_place::{INCOMING, Plan, put_in_place};
use crate::replace::{exists, remove_dir, sync_dirs};

/// The name below `ledger` of a file that was fetched, as an error of [`Incoming::finish`] has its path.
#[must_use]
pub fn fetched_name(data_dir: &Path, path: &Path) -> String {
    path.strip_prefix(data_dir.join(INCOMING)).unwrap_or(path).display().to_string()
}

/// A peer's files on their way into `ledger.incoming`.
#[derive(Debug)]
pub struct Incoming {
    disk: Arc<dyn Disk>,
    identity: Identity,
    /// `ledger`.
    own: PathBuf,
    /// `ledger.incoming`.
    dir: PathBuf,
    plan: Plan,
    /// Where the world dump says that the sequences end, once it was read.
    dumped_ends: OnceLock<Cursors>,
}

/// One file on its way.
#[derive(Debug)]
pub struct IncomingFile {
    handle: FileHandle,
    path: PathBuf,
    /// Bytes of the file before those that are fetched: this node has them.
    start: u64,
    /// Bytes of the file when all is here.
    end: u64,
    offset: u64,
}

/// A peer's files, every byte of them checked, still beside this node's own.
#[derive(Debug)]
pub struct Fetched(Incoming);

impl Incoming {
    /// Begins to take in what a peer's sync point has beyond this node's own. What an earlier attempt left is kept as far
    /// as the manifest names it, be it that of a later point: files only grow.
    ///
    /// `expected` is the tree size and the root that members signed: the peer is not believed.
    ///
    /// # Errors
    /// [`StorageError::Refused`] if the manifest is of another ledger, size or root, ends before this node's files do, or has
    /// no world dump of its own entry; [`StorageError::Full`] if the disk has no room for it; else what the disk answers.
    pub fn begin(
        data_dir: &DataDir,
        manifest: Manifest,
        expected: (TreeSize, Hash),
    ) -> Result<Self, StorageError> {
        let (disk, identity) = (data_dir.disk(), data_dir.identity().clone());
        if manifest.current.ledger_id != identity.ledger_id || (manifest.size(), manifest.root()) != expected
        {
            let (size, root) = expected;
            let what = format!("the peer's files are of another ledger, size or root than {size}, {root}");
            return Err(StorageError::refused(what));
        }
        let point = &manifest.current.point;
        if point.dump.is_none_or(|dump| Some(dump.position) != point.position) {
            // Behind the dump this node's own log would be needed, and it has none of these entries.
            return Err(StorageError::refused("the peer's files have no state dump for their last entry"));
        }
        let (own, dir) = (data_dir.ledger_dir(), data_dir.path().join(INCOMING));
        let held = Current::load(&*disk, &own)?.unwrap_or_else(|| Current::empty(&identity));
        // What an earlier attempt fetched begins where this node's files ended then.
        let base = match Plan::load(&*disk, &dir)?.map(|plan| plan.base) {
            Some(earlier) if earlier.point.size <= held.point.size => earlier,
            earlier => {
                if earlier.is_some() {
                    // This node's own files are shorter now: what was fetched does not go behind them.
                    remove_dir(&*disk, &dir)?;
                }
                held
            }
        };
        if base.point.size > manifest.size() {
            let what =
                format!("the peer's files end at {}, this node's at {}", manifest.size(), base.point.size);
            return Err(StorageError::refused(what));
        }
        let plan = Plan { base, manifest };
        let files = plan.files();
        let named =
            files.iter().map(|file| (file.name.clone(), file.bytes - plan.start(&file.name))).collect();
        let kept = keep_named(&*disk, &dir, "", &named)?;
        // The lengths are the peer's word: it must not fill the disk with them. What is put behind this node's own files is there
        // twice for a moment.
        let tails = named.iter().filter(|(name, _)| plan.start(name) > 0).map(|(_, bytes)| bytes);
        let bytes = named.values().chain(tails).fold(0_u64, |sum, bytes| sum.saturating_add(*bytes));
        data_dir.insist_on_room(bytes.saturating_sub(kept))?;
        for name in directories() {
            let path = dir.join(name);
            disk.create_dir_all(&path).at("create", &path)?;
        }
        plan.store(&*disk, &dir)?;
        Ok(Self { disk, identity, own, dir, plan, dumped_ends: OnceLock::new() })
    }

    /// The files of which something is to be fetched.
    #[must_use]
    pub fn files(&self) -> Vec<ManifestFile> {
        self.plan.files()
    }

    /// Bytes to fetch in all, what an earlier attempt fetched included.
    #[must_use]
    pub fn bytes(&self) -> u64 {
        self.files().iter().map(|file| file.bytes - self.plan.start(&file.name)).sum()
    }

    /// Begins one of [`Incoming::files`], or goes on with it: [`IncomingFile::offset`] says where.
    ///
    /// # Errors
    /// What the disk answers.
    pub fn file(&self, expected: &ManifestFile) -> Result<IncomingFile, StorageError> {
        IncomingFile::resume(&*self.disk, &self.dir, expected, self.plan.start(&expected.name))
    }

    /// The ledger's own bytes of the world dump, once that file is here. Others may still be on their way.
    ///
    /// # Errors
    /// [`StorageError::Corrupt`] if it is not the one that the manifest names: then all is fetched again. Else what the disk answers.
    pub fn world(&self) -> Result<Vec<u8>, StorageError> {
        let dump = check_dump(&self.joined(), &self.own, self.identity.ledger_id, self.dump());
        let (ends, world) = self.given_up_if_corrupt(dump.map_err(|error| match error {
            StorageError::Corrupt { offset, what, .. } => self.in_dump(offset, what),
            other => other,
        }))?;
        self.dumped_ends.get_or_init(|| ends);
        Ok(world)
    }

    /// Checks every byte of what was taken in as `fsck` does, and that it continues this node's ledger up to the root that
    /// members signed. `state` is what [`Incoming::world`] was restored to, by which the leaves are checked, or why it does not hold.
    ///
    /// # Errors
    /// [`StorageError::Corrupt`] names the first file that is not what it should be: then all is fetched again. Else what the
    /// disk answers.
    pub fn finish(self, state: Result<LeafCheck<'_>, String>) -> Result<Fetched, StorageError> {
        if self.dumped_ends.get().is_none() {
            self.world()?;
        }
        let checked = state.map_err(|reason| self.in_dump(0, reason)).and_then(|state| self.check(state));
        self.given_up_if_corrupt(checked)?;
        Ok(Fetched(self))
    }

    fn check(&self, leaf_check: LeafCheck<'_>) -> Result<(), StorageError> {
        let Plan { base, manifest: Manifest { current } } = &self.plan;
        let mut report = Report::default();
        check_beyond(&self.joined(), &self.own, &self.identity, (base, current), leaf_check, &mut report)?;
        if let Some(finding) = report.findings.first() {
            let path = self.dir.join(&finding.file);
            return Err(StorageError::corrupt(&path, finding.offset, finding.what.as_str()));
        }
        if self.dumped_ends.get() != Some(&current.cursors) {
            return Err(
                self.in_dump(0, "the state dump's end offsets do not match the recovery point".to_owned())
            );
        }
        Ok(())
    }

    /// This node's files with the fetched bytes behind them.
    fn joined(&self) -> Overlay {
        let replaced = self.files().into_iter().map(|file| {
            let start = self.plan.start(&file.name);
            (PathBuf::from(file.name), start)
        });
        Overlay {
            disk: Arc::clone(&self.disk),
            dir: self.own.clone(),
            replacements: self.dir.clone(),
            replaced: replaced.collect(),
        }
    }

    fn dump(&self) -> &WorldDumpRef {
        self.plan.manifest.current.point.dump.as_ref().expect("`begin` insists on a world dump")
    }

    /// Damage of the world dump, which lies beside this node's own files until it is installed.
    fn in_dump(&self, offset: u64, what: String) -> StorageError {
        StorageError::corrupt(&self.dump().path(&self.dir), offset, what)
    }

    /// Removes all that was fetched if some of it is wrong: the next attempt would go on with it.
    fn given_up_if_corrupt<T>(&self, checked: Result<T, StorageError>) -> Result<T, StorageError> {
        if let Err(StorageError::Corrupt { .. }) = checked {
            remove_dir(&*self.disk, &self.dir)?;
        }
        checked
    }
}

impl IncomingFile {
    /// Begins a file below `dir` that is fetched from `start` on.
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

    /// Goes on with a file below `dir` behind the whole ranges that are there. Begins it if nothing is there.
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
        let (there, whole) = (handle.len().at("measure", &path)?, expected.bytes - start);
        let kept = if there >= whole { whole } else { there - there % RANGE_BYTES };
        handle.set_len(kept).at("cut", &path)?;
        Ok(Self { handle, path, start, end: expected.bytes, offset: start + kept })
    }

    /// Continues a file below `dir` in place, after all that it has. Its first `held` bytes must be there.
    pub(crate) fn extend(
        disk: &dyn Disk,
        dir: &Path,
        expected: &ManifestFile,
        held: u64,
    ) -> Result<Self, StorageError> {
        let path = dir.join(&expected.name);
        let mut file = match exists(disk, &path)? {
            true => {
                let handle = disk.open(&path).at("open", &path)?;
                Self { handle, path, start: 0, end: expected.bytes, offset: 0 }
            }
            false if held > 0 => return Err(StorageError::corrupt(&path, 0, "it is missing")),
            false => Self::begin(disk, dir, expected, 0)?,
        };
        file.offset = file.handle.len().at("measure", &file.path)?.min(file.end);
        if file.offset < held {
            let what = format!("it has {} bytes instead of {held}", file.offset);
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

    /// Offset and length of the ranges that are missing.
    pub fn missing(&self) -> impl Iterator<Item = (u64, u64)> + use<> {
        ranges(self.offset, self.end)
    }

    /// Takes the next bytes of the file.
    ///
    /// # Errors
    /// [`StorageError::Corrupt`] if there are more than the manifest says; else what the disk answers.
    pub fn write(&mut self, bytes: &[u8]) -> Result<(), StorageError> {
        if self.offset.saturating_add(bytes.len() as u64) > self.end {
            let what = "it is longer than the manifest says";
            return Err(StorageError::corrupt(&self.path, self.offset, what));
        }
        self.handle.write_at(bytes, self.offset - self.start).at("write", &self.path)?;
        self.offset += bytes.len() as u64;
        Ok(())
    }

    /// Insists on the file's length, and makes its bytes durable.
    ///
    /// # Errors
    /// [`StorageError::Corrupt`] if bytes are missing; else what the disk answers.
    pub fn finish(self) -> Result<(), StorageError> {
        if self.offset != self.end {
            let what = format!("{} bytes are missing", self.end - self.offset);
            return Err(StorageError::corrupt(&self.path, self.offset, what));
        }
        self.handle.sync_data().at("flush", &self.path)
    }
}

impl Fetched {
    /// What was fetched.
    #[must_use]
    pub const fn manifest(&self) -> &Manifest {
        &self.0.plan.manifest
    }

    /// Puts the bytes behind this node's own. Checkpoints stay this node's own. Nobody else may write to the files; who reads them
    /// may go on. Open the ledger again afterwards.
    ///
    /// Durable on return; a crash leaves the old sync point or the new one.
    ///
    /// # Errors
    /// What the disk answers.
    pub fn install(self, data_dir: &DataDir) -> Result<(), StorageError> {
        let Incoming { disk, own, dir, plan, .. } = self.0;
        let mut current = plan.manifest.current;
        let held = Current::load(&*disk, &own)?.map(|current| current.lengths).unwrap_or_default();
        current.lengths.extend(held.into_iter().filter(|(file, _)| !file.is_common()));
        sync_dirs(&*disk, &dir)?;
        // From here on the next start finishes what a crash interrupts.
        current.store(&*disk, &dir)?;
        disk.sync_dir(data_dir.path()).at("flush directory", data_dir.path())?;
        put_in_place(&*disk, data_dir.path())
    }
}

/// Takes in what a peer's sync point has beyond this node's own: [`Incoming`] and [`Fetched`] in one go, for a source that
/// answers at once.
///
/// # Errors
/// Theirs, and what the source answers. The old files are then untouched.
pub fn install(
    data_dir: &DataDir,
    manifest: &Manifest,
    expected: (TreeSize, Hash),
    source: &dyn FileSource,
    leaf_check: LeafCheck<'_>,
) -> Result<(), StorageError> {
    let incoming = Incoming::begin(data_dir, manifest.clone(), expected)?;
    for about in incoming.files() {
        let mut file = incoming.file(&about)?;
        for (offset, length) in file.missing() {
            file.write(&source.read(&about.name, offset, length)?)?;
        }
        file.finish()?;
    }
    incoming.finish(Ok(leaf_check))?.install(data_dir)
}

/// Removes the files below `dir` that are not named, or longer than named; answers the bytes of the others.
fn keep_named(
    disk: &dyn Disk,
    dir: &Path,
    below: &str,
    named: &BTreeMap<String, u64>,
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
            kept += keep_named(disk, dir, &name, named)?;
            continue;
        }
        let path = dir.join(&name);
        let length = disk.open(&path).and_then(|file| file.len()).at("measure", &path)?;
        if named.get(&name).is_some_and(|bytes| length <= *bytes) {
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
    fn a_file_goes_on_behind_its_whole_ranges_and_ends_only_when_it_is_whole() {
        const START: u64 = 100;
        let root = tempfile::tempdir().expect("a temporary directory");
        let about =
            ManifestFile { name: "records/6m/00000000".to_owned(), bytes: START + 2 * RANGE_BYTES + 77 };
        let open = || IncomingFile::resume(&FileDisk, root.path(), &about, START).expect("the disk is well");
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
