//! Repairs damaged evidence files from a peer.
//!
//! A copy of each damaged file is fetched into `ledger.repair` and checked as if it were in place: every leaf
//! against its record, every hash against its children, and the root against the recovery point's. Only then
//! is the damaged file moved aside and replaced. The peer is not trusted: a copy that does not lead to this
//! node's own root is a finding like any other.
//!
//! If the damaged files are known, only what their copies change is checked, so the time does not grow with
//! the ledger. If that does not locate the damage, all files are checked, before and after fetching copies.

use std::collections::BTreeSet;
use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;

use muniment_core::tree::{ProveError, TreeAt};
use muniment_core::{Hash, Tree, TreeSize};

use crate::damaged::{PLACING, REPAIR, move_aside, new_damage_dir};
use crate::data_dir::DataDir;
use crate::disk::Disk;
use crate::error::{At, StorageError};
use crate::fsck::{CopyCheck, Finding, LeafCheck, Report, check_ledger, counterpart, for_each_note};
use crate::identity::Identity;
use crate::install::IncomingFile;
use crate::ledger::current::{CURRENT_FILE, Current};
use crate::ledger::{LedgerFile, locate_row};
use crate::manifest::{ManifestFile, ranges};
use crate::overlay::Overlay;
use crate::put_in_place::clear_placing;
use crate::replace::{remove_dir, sync_dirs};

/// A repair in progress. The ledger's files are not changed yet.
#[derive(Debug)]
pub struct Repair {
    disk: Arc<dyn Disk>,
    identity: Identity,
    data_dir: PathBuf,
    current: Current,
    copied: BTreeSet<LedgerFile>,
    /// The damage found in the local files, to be recorded in `damaged/`.
    local_findings: Vec<Finding>,
    /// So many of the oldest segments of reports are about to be deleted, and are not repaired.
    deletable_segments: u32,
}

/// The result of checking a repair.
#[derive(Debug)]
pub enum Checked {
    /// With the copies in place, no damage was found.
    Sound(VerifiedRepair),
    /// These ranges are damaged, in local files or in copies.
    Damaged(Repair, Vec<Finding>),
}

/// A repair whose result has been checked.
#[derive(Debug)]
pub struct VerifiedRepair(Repair);

impl Repair {
    /// Starts a repair up to the newest recovery point. Data from an earlier attempt is reused where needed.
    /// The files must not be written until the repair is over.
    ///
    /// # Errors
    /// [`StorageError::Corrupt`] if `CURRENT` is damaged, which no peer has. Otherwise a disk error.
    pub fn begin(data_dir: &DataDir) -> Result<Self, StorageError> {
        let disk = data_dir.disk();
        let ledger_dir = data_dir.ledger_dir();
        clear_placing(&*disk, data_dir.path())?;

        let Some(current) = Current::load(&*disk, &ledger_dir)? else {
            return Err(StorageError::corrupt(&ledger_dir.join(CURRENT_FILE), 0, "it is missing"));
        };

        Ok(Self {
            disk,
            identity: data_dir.identity().clone(),
            data_dir: data_dir.path().to_owned(),
            current,
            copied: BTreeSet::new(),
            local_findings: Vec::new(),
            deletable_segments: 0,
        })
    }

    /// Ignores damage in the first `segments` segments of reports, which this node is about to delete. The
    /// peers may have done so already. Those that are too short are padded, so that the files can be opened.
    ///
    /// # Errors
    /// If disk I/O fails.
    pub fn skipping_reports(self, segments: u32) -> Result<Self, StorageError> {
        let disk = &*self.disk;
        let deletable =
            self.current.lengths.iter().filter(|(file, _)| file.is_report_segment_below(segments));

        for (file, length) in deletable {
            let path = file.path(&self.ledger_dir());
            let handle = disk.open(&path).or_else(|_| disk.create(&path)).at("create", &path)?;
            if handle.len().at("measure", &path)? < *length {
                handle.set_len(*length).at("extend", &path)?;
            }
        }

        Ok(Self { deletable_segments: segments, ..self })
    }

    /// The tree size of the files under repair.
    #[must_use]
    pub const fn size(&self) -> TreeSize {
        self.current.point.size
    }

    /// Checks only what the copies change, which suffices if no other file is damaged. Returns
    /// [`Checked::Damaged`] if one is, or if a copy is wrong. `known` is the damage that the copies are for.
    ///
    /// # Errors
    /// If disk I/O fails.
    pub fn check_copies(
        mut self,
        known: &[Finding],
        leaf_check: LeafCheck<'_>,
    ) -> Result<Checked, StorageError> {
        let overlay = self.overlay();
        let Self { identity, current, .. } = &self;
        let check = CopyCheck { disk: &overlay, dir: &overlay.dir, identity, current, leaf_check };

        let mut report = Report::default();
        let mut changed = BTreeSet::new();
        for file in &self.copied {
            if let Some(bytes) = self.changed_bytes(*file)? {
                changed.insert(*file);
                check.check_changes(*file, bytes, &mut report)?;
            }
            // The finding may have been caused by another file, in which case it still shows.
            check.check_file(*file, &mut report)?;
        }

        if changed.is_empty() || !report.is_sound() {
            return Ok(Checked::Damaged(self, report.findings));
        }

        self.copied = changed;
        self.local_findings.extend_from_slice(known);
        Ok(Checked::Sound(VerifiedRepair(self)))
    }

    /// The smallest range that covers all differences between a file and its copy; `None` if they are equal.
    fn changed_bytes(&self, file: LedgerFile) -> Result<Option<Range<u64>>, StorageError> {
        let end = self.current.lengths.get(&file).copied().unwrap_or(0);
        let path = file.path(&self.copies_dir());
        let copy = self.disk.open(&path).at("open", &path)?;
        let local = self.disk.open(&file.path(&self.ledger_dir())).ok();

        let mut changed: Option<Range<u64>> = None;
        for (offset, length) in ranges(0, end) {
            let mut fetched = vec![0; usize::try_from(length).unwrap_or(0)];
            let mut local_bytes = fetched.clone();
            copy.read_at(&mut fetched, offset).at("read", &path)?;

            // Where the local file is unreadable, every byte of the copy counts as changed.
            let is_readable =
                local.as_ref().is_some_and(|local| local.read_at(&mut local_bytes, offset).is_ok());
            let differs = |(_, (new, old)): &(u64, (&u8, &u8))| !is_readable || new != old;
            let mut differing = (offset..).zip(fetched.iter().zip(&local_bytes)).filter(differs);
            if let Some((first, _)) = differing.next() {
                let last = differing.last().map_or(first, |(last, _)| last);
                changed = Some(changed.map_or(first, |changed| changed.start)..last + 1);
            }
        }

        Ok(changed)
    }

    /// Checks every byte as it would be with the copies in place.
    ///
    /// # Errors
    /// If disk I/O fails.
    pub fn check(mut self, leaf_check: LeafCheck<'_>) -> Result<Checked, StorageError> {
        let overlay = self.overlay();
        // A node that started with damaged files has no state, so the recorded floor applies.
        let mut report = check_ledger(&overlay, &overlay.dir, &self.identity, leaf_check, None)?;
        report.findings.retain(|found| !found.is_in_reports_below(self.deletable_segments));
        // The next start recovers from damage in the files that are local to this node.
        report.findings.retain(|found| found.is_in_common_file() || found.file == CURRENT_FILE);

        if report.is_sound() {
            return Ok(Checked::Sound(VerifiedRepair(self)));
        }

        let is_local = |finding: &&Finding| {
            LedgerFile::parse(&finding.file).is_none_or(|file| !self.copied.contains(&file))
        };
        let local_findings: Vec<Finding> = report.findings.iter().filter(is_local).cloned().collect();
        self.local_findings.extend(local_findings);
        Ok(Checked::Damaged(self, report.findings))
    }

    /// The files to fetch for known damage: the reported files and their counterparts, which may be at fault
    /// instead. Files that already have a copy are omitted. The result is empty if a finding is in a file
    /// that no peer has; all files must then be checked.
    ///
    /// # Errors
    /// [`StorageError::Full`] if there is no space for the copies.
    pub fn suspects(&self, known: &[Finding]) -> Result<Vec<ManifestFile>, StorageError> {
        let mut suspects = BTreeSet::new();
        for finding in known.iter().filter(|found| !found.is_in_reports_below(self.deletable_segments)) {
            let Some(file) = self.common_file(finding) else { return Ok(Vec::new()) };
            suspects.insert(file);
            suspects.extend(counterpart(file, finding.offset));
        }
        self.to_fetch(suspects.difference(&self.copied))
    }

    /// The files to fetch to repair `findings`, up to the recovery point.
    ///
    /// # Errors
    /// [`StorageError::Corrupt`] for damage in `CURRENT`, which no peer has. [`StorageError::Full`] if there
    /// is no space for the copies.
    pub fn needed(&self, findings: &[Finding]) -> Result<Vec<ManifestFile>, StorageError> {
        let mut needed = BTreeSet::new();
        for finding in findings {
            let Some(file) = self.common_file(finding) else {
                let path = self.ledger_dir().join(&finding.file);
                let what = format!("{}; no peer has this file", finding.what);
                return Err(StorageError::corrupt(&path, finding.offset, what));
            };
            needed.insert(file);
        }
        self.to_fetch(&needed)
    }

    /// The file of a finding, if peers have it.
    fn common_file(&self, finding: &Finding) -> Option<LedgerFile> {
        let file = LedgerFile::parse(&finding.file)?;
        (file.is_common() && self.current.lengths.contains_key(&file)).then_some(file)
    }

    /// Adds the lengths at the recovery point to files, and checks that there is space for them.
    fn to_fetch<'a>(
        &self,
        files: impl IntoIterator<Item = &'a LedgerFile>,
    ) -> Result<Vec<ManifestFile>, StorageError> {
        let entry = |file: &LedgerFile| {
            self.current.lengths.get(file).map(|bytes| ManifestFile { name: file.relative(), bytes: *bytes })
        };
        let files: Vec<ManifestFile> = files.into_iter().filter_map(entry).collect();
        let bytes = files.iter().fold(0_u64, |bytes, file| bytes.saturating_add(file.bytes));
        crate::space::ensure_space(&*self.disk, &self.data_dir, bytes)?;
        Ok(files)
    }

    /// Removes this attempt's invalid copies, so that the next attempt does not reuse them.
    ///
    /// # Errors
    /// If disk I/O fails.
    pub fn discard(self) -> Result<(), StorageError> {
        for file in &self.copied {
            let path = file.path(&self.copies_dir());
            self.disk.remove_file(&path).at("remove", &path)?;
        }
        Ok(())
    }

    /// Starts a copy, or resumes an earlier attempt's, even if complete. One that this attempt already made
    /// was found damaged, and restarts. Checks now use the copy, so an incomplete one counts as damaged.
    ///
    /// # Errors
    /// [`StorageError::Refused`] if the file is not from [`Repair::needed`] or [`Repair::suspects`], or a
    /// disk error.
    pub fn copy(&mut self, expected: &ManifestFile) -> Result<IncomingFile, StorageError> {
        let file = LedgerFile::parse(&expected.name).filter(|file| file.is_common());
        let Some(file) = file.filter(|file| self.current.lengths.get(file) == Some(&expected.bytes)) else {
            return Err(StorageError::refused(format!("{} is none of the files to repair", expected.name)));
        };
        let begin = if self.copied.insert(file) { IncomingFile::resume } else { IncomingFile::begin };
        begin(&*self.disk, &self.copies_dir(), expected, 0)
    }

    fn ledger_dir(&self) -> PathBuf {
        self.data_dir.join("ledger")
    }

    fn copies_dir(&self) -> PathBuf {
        self.data_dir.join(REPAIR)
    }

    fn overlay(&self) -> Overlay {
        Overlay {
            disk: Arc::clone(&self.disk),
            dir: self.ledger_dir(),
            replacements: self.copies_dir(),
            replaced: self.copied.iter().map(|file| (PathBuf::from(file.relative()), 0)).collect(),
        }
    }
}

impl VerifiedRepair {
    /// The checked tree size and its root.
    #[must_use]
    pub const fn tree_head(&self) -> (TreeSize, Hash) {
        (self.0.current.point.size, self.0.current.point.root)
    }

    /// This node's newest checkpoint note of at most the checked size, if it has one.
    ///
    /// # Errors
    /// If disk I/O fails.
    pub fn newest_note(&self) -> Result<Option<(TreeSize, Vec<u8>)>, StorageError> {
        let (size, _) = self.tree_head();
        let mut newest = None;
        for_each_note(&*self.0.disk, &self.0.ledger_dir(), &self.0.current, |at, note| {
            if at <= size && newest.as_ref().is_none_or(|(before, _)| *before <= at) {
                newest = Some((at, note));
            }
        })?;
        Ok(newest)
    }

    /// The root over the first `size` leaves, from the checked files.
    ///
    /// # Errors
    /// [`StorageError::Refused`] beyond the checked size, or a disk error.
    pub fn root_at(&self, size: TreeSize) -> Result<Hash, StorageError> {
        let (checked, _) = self.tree_head();
        if size > checked {
            return Err(StorageError::refused(format!(
                "root at {size} of {checked} leaves that were checked"
            )));
        }

        let overlay = self.0.overlay();
        let tree = TreeAt { suite: self.0.identity.suite, tree: Tree::Ledger, size };
        let node = |level: u8, index: u64| {
            let (number, offset) = locate_row(index, 32);
            let path = LedgerFile::Tree(level, number).path(&overlay.dir);
            let mut hash = [0; 32];
            let file = overlay.open(&path).at("open", &path)?;
            file.read_at(&mut hash, offset).at("read", &path)?;
            Ok(Hash(hash))
        };

        tree.root(&Nodes(node)).map_err(|error| match error {
            ProveError::Read(error) => error,
            other => StorageError::refused(other.to_string()),
        })
    }

    /// Moves the damaged files aside and replaces them with their copies. Returns the directory of the
    /// damaged files, or `None` if nothing was replaced. The ledger's writer, views and jobs must be gone;
    /// reopen it afterwards.
    ///
    /// Durable on return. An earlier crash leaves each path with the damaged file, its copy or no file.
    /// Unless it has the copy, the next start finds the damage and repairs it again.
    ///
    /// # Errors
    /// If disk I/O fails.
    pub fn put_in_place(self) -> Result<Option<PathBuf>, StorageError> {
        let Repair { disk, data_dir, copied, local_findings, .. } = &self.0;
        let ledger = self.0.ledger_dir();
        let fetched = self.0.copies_dir();
        let copies = data_dir.join(PLACING);
        if copied.is_empty() {
            remove_dir(&**disk, &fetched)?;
            return Ok(None);
        }

        // The copies' bytes were flushed when they were fetched. Now flush their names.
        sync_dirs(&**disk, &fetched)?;
        // This name tells a start that no further repair may come to use or remove the copies.
        disk.rename(&fetched, &copies).at("rename", &fetched)?;
        disk.sync_dir(data_dir).at("flush directory", data_dir)?;

        let found: String = local_findings.iter().map(|finding| format!("{finding}\n")).collect();
        let damage_dir = new_damage_dir(&**disk, data_dir, &found)?;
        for file in copied {
            let damaged = file.path(&ledger);
            move_aside(&**disk, &damaged, &damage_dir, &file.relative())?;

            let parent = damaged.parent().unwrap_or(&ledger);
            disk.create_dir_all(parent).at("create", parent)?;
            disk.rename(&file.path(&copies), &damaged).at("put in place", &damaged)?;
            disk.sync_dir(parent).at("flush directory", parent)?;
        }

        // After these flushes the replacement survives any crash.
        sync_dirs(&**disk, &damage_dir)?;
        disk.sync_dir(data_dir).at("flush directory", data_dir)?;
        remove_dir(&**disk, &copies)?;
        Ok(Some(damage_dir))
    }
}

/// Adapts a function to `HashReader`.
struct Nodes<F>(F);

impl<F: Fn(u8, u64) -> Result<Hash, StorageError>> muniment_core::tree::HashReader for Nodes<F> {
    type Error = StorageError;

    fn node(&self, level: u8, index: u64) -> Result<Hash, StorageError> {
        (self.0)(level, index)
    }
}
