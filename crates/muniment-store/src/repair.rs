//! Repairing damaged evidence files from a peer.
//!
//! Of each damaged file a copy is fetched into `ledger.repair`, and checked as it would be in its place: every leaf against
//! its record, every hash against its children, the root against the sync point's. Only then is a damaged file moved
//! aside and its copy put in its place. The peer is trusted with nothing: a copy that does not lead to this node's own
//! root is a finding like any other.
//!
//! Where it is known which files are damaged, only what their copies change is checked: that takes no longer in a large
//! ledger than in a small one. Where that does not tell what is wrong, all files are checked, before and after copies are
//! fetched.

use std::collections::BTreeSet;
use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;

use muniment_core::tree::{ProveError, TreeAt};
use muniment_core::{Hash, Tree, TreeSize};

use crate::damaged::{PLACING, REPAIR, move_aside, new_directory};
use crate::data_dir::DataDir;
use crate::disk::Disk;
use crate::error::{At, StorageError};
use crate::fsck::{CopyCheck, Finding, LeafCheck, Report, check_ledger, counterpart, notes_of};
use crate::identity::Identity;
use crate::install::IncomingFile;
use crate::ledger::current::{CURRENT_FILE, Current};
use crate::ledger::{LedgerFile, row_place};
use crate::manifest::{ManifestFile, ranges};
use crate::overlay::Overlay;
use crate::put_in_place::clear_placing;
use crate::replace::{remove_dir, sync_dirs};

/// A repair under way; nothing is changed yet.
#[derive(Debug)]
pub struct Repair {
    disk: Arc<dyn Disk>,
    identity: Identity,
    data_dir: PathBuf,
    current: Current,
    /// Files that there is a copy of.
    copied: BTreeSet<LedgerFile>,
    /// What was found in this node's own files, for the record.
    own: Vec<Finding>,
}

/// What a check led to.
#[derive(Debug)]
pub enum Checked {
    /// With the copies in place nothing of what was checked is damaged.
    Sound(SoundRepair),
    /// These places are damaged, in the node's own files or in copies.
    Damaged(Repair, Vec<Finding>),
}

/// A repair whose outcome was checked.
#[derive(Debug)]
pub struct SoundRepair(Repair);

impl Repair {
    /// Begins a repair up to the newest sync point. What an earlier attempt fetched is gone on with where it is needed. The
    /// files must not be written to until it is over.
    ///
    /// # Errors
    /// [`StorageError::Corrupt`] if `CURRENT` is damaged, which no peer has; else what the disk answers.
    pub fn begin(data_dir: &DataDir) -> Result<Self, StorageError> {
        let (disk, ledger_dir) = (data_dir.disk(), data_dir.ledger_dir());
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
            own: Vec::new(),
        })
    }

    /// Leaves of the files that are repaired.
    #[must_use]
    pub const fn size(&self) -> TreeSize {
        self.current.point.size
    }

    /// Checks what the copies change, as it would be with them in place. That is enough if no other files than those with
    /// copies are damaged. If there are others, or a copy is wrong, the answer is [`Checked::Damaged`]; `known` is what the
    /// copies were fetched for.
    ///
    /// # Errors
    /// What the disk answers.
    pub fn check_copies(
        mut self,
        known: &[Finding],
        leaf_check: LeafCheck<'_>,
    ) -> Result<Checked, StorageError> {
        let overlay = self.overlay();
        let Self { identity, current, .. } = &self;
        let check = CopyCheck { disk: &overlay, dir: &overlay.dir, identity, current, leaf_check };
        let (mut report, mut changed) = (Report::default(), BTreeSet::new());
        for file in &self.copied {
            if let Some(bytes) = self.changed_bytes(*file)? {
                changed.insert(*file);
                check.changed(*file, bytes, &mut report)?;
            }
            // What was found may have been another file's fault: then it is there still.
            check.beside(*file, &mut report)?;
        }
        if changed.is_empty() || !report.is_sound() {
            return Ok(Checked::Damaged(self, report.findings));
        }
        self.copied = changed;
        self.own.extend_from_slice(known);
        Ok(Checked::Sound(SoundRepair(self)))
    }

    /// From the first to the last byte in which a file's copy differs from it; `None` if they are the same.
    fn changed_bytes(&self, file: LedgerFile) -> Result<Option<Range<u64>>, StorageError> {
        let end = self.current.lengths.get(&file).copied().unwrap_or(0);
        let path = file.path(&self.copies_dir());
        let copy = self.disk.open(&path).at("open", &path)?;
        let own = self.disk.open(&file.path(&self.ledger_dir())).ok();
        let mut changed: Option<Range<u64>> = None;
        for (offset, length) in ranges(0, end) {
            let mut fetched = vec![0; usize::try_from(length).unwrap_or(0)];
            let mut held = fetched.clone();
            copy.read_at(&mut fetched, offset).at("read", &path)?;
            // Where this node's own file can't be read, all of the copy is new.
            let is_held = own.as_ref().is_some_and(|own| own.read_at(&mut held, offset).is_ok());
            let differs = |(_, (new, old)): &(u64, (&u8, &u8))| !is_held || new != old;
            let mut differing = (offset..).zip(fetched.iter().zip(&held)).filter(differs);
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
    /// What the disk answers.
    pub fn check(mut self, leaf_check: LeafCheck<'_>) -> Result<Checked, StorageError> {
        let overlay = self.overlay();
        let mut report = check_ledger(&overlay, &overlay.dir, &self.identity, leaf_check)?;
        // The next start gets over what is wrong with the files that this node alone has.
        report.findings.retain(|found| found.is_of_common_file() || found.file == CURRENT_FILE);
        if report.is_sound() {
            return Ok(Checked::Sound(SoundRepair(self)));
        }
        let in_own = |finding: &&Finding| {
            LedgerFile::parse(&finding.file).is_none_or(|file| !self.copied.contains(&file))
        };
        let own: Vec<Finding> = report.findings.iter().filter(in_own).cloned().collect();
        self.own.extend(own);
        Ok(Checked::Damaged(self, report.findings))
    }

    /// The files to fetch where these places are known to be damaged: those that are named, and those that they are held
    /// against, which may be at fault instead. Not those that there is a copy of. None at all if one of the places is in a
    /// file that no peer has: then all files have to be checked.
    ///
    /// # Errors
    /// [`StorageError::Full`] if there is no room for the copies.
    pub fn suspects(&self, known: &[Finding]) -> Result<Vec<ManifestFile>, StorageError> {
        let mut suspects = BTreeSet::new();
        for finding in known {
            let Some(file) = self.common_file(finding) else { return Ok(Vec::new()) };
            suspects.insert(file);
            suspects.extend(counterpart(file, finding.offset));
        }
        self.to_fetch(suspects.difference(&self.copied))
    }

    /// The files to fetch so that `findings` are mended, up to the sync point.
    ///
    /// # Errors
    /// [`StorageError::Corrupt`] for damage in a file that no peer has: `CURRENT`.
    /// [`StorageError::Full`] if there is no room for the copies.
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

    /// The file that a finding names, if peers have it.
    fn common_file(&self, finding: &Finding) -> Option<LedgerFile> {
        let file = LedgerFile::parse(&finding.file)?;
        (file.is_common() && self.current.lengths.contains_key(&file)).then_some(file)
    }

    /// Files with their lengths at the sync point. There must be room for them.
    fn to_fetch<'a>(
        &self,
        files: impl IntoIterator<Item = &'a LedgerFile>,
    ) -> Result<Vec<ManifestFile>, StorageError> {
        let about = |file: &LedgerFile| {
            self.current.lengths.get(file).map(|bytes| ManifestFile { name: file.relative(), bytes: *bytes })
        };
        let files: Vec<ManifestFile> = files.into_iter().filter_map(about).collect();
        let bytes = files.iter().fold(0_u64, |bytes, file| bytes.saturating_add(file.bytes));
        crate::data_dir::insist_on_room(&*self.disk, &self.data_dir, bytes)?;
        Ok(files)
    }

    /// Removes the copies of this attempt, which do not hold: the next attempt would go on with them.
    ///
    /// # Errors
    /// What the disk answers.
    pub fn discard(self) -> Result<(), StorageError> {
        for file in &self.copied {
            let path = file.path(&self.copies_dir());
            self.disk.remove_file(&path).at("remove", &path)?;
        }
        Ok(())
    }

    /// Begins a copy, or goes on with one that an earlier attempt left, be it whole; a copy of this attempt was found damaged,
    /// and is begun anew. It counts from now on: a file that is not fetched to its end is damaged.
    ///
    /// # Errors
    /// [`StorageError::Refused`] if it is none of [`Repair::needed`] or [`Repair::suspects`]; else what the disk answers.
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

impl SoundRepair {
    /// Leaves that were checked, and the root that they lead to.
    #[must_use]
    pub const fn tree_head(&self) -> (TreeSize, Hash) {
        (self.0.current.point.size, self.0.current.point.root)
    }

    /// The newest checkpoint note of this node of at most the checked size, if it has one.
    ///
    /// # Errors
    /// What the disk answers.
    pub fn newest_note(&self) -> Result<Option<(TreeSize, Vec<u8>)>, StorageError> {
        let (size, _) = self.tree_head();
        let mut newest = None;
        notes_of(&*self.0.disk, &self.0.ledger_dir(), &self.0.current, |at, note| {
            if at <= size && newest.as_ref().is_none_or(|(before, _)| *before <= at) {
                newest = Some((at, note));
            }
        })?;
        Ok(newest)
    }

    /// The root over the first `size` leaves, from the checked files.
    ///
    /// # Errors
    /// [`StorageError::Refused`] beyond the checked size; else what the disk answers.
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
            let (number, offset) = row_place(index, 32);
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

    /// Moves the damaged files aside and puts their copies in their place; answers where the damaged ones are kept, or
    /// `None` if nothing had to be replaced. Writer, views and jobs of the files must be gone; open the ledger again
    /// afterwards.
    ///
    /// Durable on return. A crash before leaves a damaged file, its copy, or none where it was: the next start finds
    /// either of the others damaged and repairs it again.
    ///
    /// # Errors
    /// What the disk answers.
    pub fn put_in_place(self) -> Result<Option<PathBuf>, StorageError> {
        let Repair { disk, data_dir, copied, own, .. } = &self.0;
        let (ledger, fetched, copies) = (self.0.ledger_dir(), self.0.copies_dir(), data_dir.join(PLACING));
        if copied.is_empty() {
            remove_dir(&**disk, &fetched)?;
            return Ok(None);
        }
        // The copies' bytes are durable since they were fetched; now their names are.
        sync_dirs(&**disk, &fetched)?;
        // By this name a start knows copies that no repair may come for.
        disk.rename(&fetched, &copies).at("rename", &fetched)?;
        disk.sync_dir(data_dir).at("flush directory", data_dir)?;
        let found: String = own.iter().map(|finding| format!("{finding}\n")).collect();
        let kept = new_directory(&**disk, data_dir, &found)?;
        for file in copied {
            let damaged = file.path(&ledger);
            move_aside(&**disk, &damaged, &kept, &file.relative())?;
            let parent = damaged.parent().unwrap_or(&ledger);
            disk.create_dir_all(parent).at("create", parent)?;
            disk.rename(&file.path(&copies), &damaged).at("put in place", &damaged)?;
            disk.sync_dir(parent).at("flush directory", parent)?;
        }
        // From here on the copies are the files, whatever happens.
        sync_dirs(&**disk, &kept)?;
        disk.sync_dir(data_dir).at("flush directory", data_dir)?;
        remove_dir(&**disk, &copies)?;
        Ok(Some(kept))
    }
}

/// Reads a tree's hashes by a function.
struct Nodes<F>(F);

impl<F: Fn(u8, u64) -> Result<Hash, StorageError>> muniment_core::tree::HashReader for Nodes<F> {
    type Error = StorageError;

    fn node(&self, level: u8, index: u64) -> Result<Hash, StorageError> {
        (self.0)(level, index)
    }
}
