//! The files of a snapshot in a directory of their own, as in a backup.
//!
//! The directory has no `CURRENT`: its owner keeps the manifest. Evidence files only grow, so a later
//! snapshot is appended in place, and the earlier manifest stays valid whenever that is interrupted.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::disk::Disk;
use crate::error::{At as _, StorageError};
use crate::fsck::{
    CopyCheck, Finding, LeafCheck, Part, Report, check_beyond, check_deleted, check_lengths,
    drop_findings_in_missing_files,
};
use crate::identity::Identity;
use crate::install::IncomingFile;
use crate::ledger::current::Current;
use crate::ledger::{DumpedState, LedgerFile, check_dump, directories, dump_names, list};
use crate::manifest::{DirectorySource, Manifest, ManifestFile};
use crate::replace::{replace_file, sync_dirs};
use crate::space::ensure_space;

/// A directory with the files of a snapshot.
#[derive(Debug)]
pub struct SnapshotDir {
    disk: Arc<dyn Disk>,
    dir: PathBuf,
    identity: Identity,
}

/// The bytes of a file that a manifest covers.
#[must_use]
pub fn held_bytes(manifest: Option<&Manifest>, name: &str) -> u64 {
    let of_evidence = |manifest: &Manifest| manifest.current.lengths.get(&LedgerFile::parse(name)?).copied();
    let of_dump = |manifest: &Manifest| {
        let dump = manifest.current.point.dump?;
        (manifest.dump_name()? == name).then_some(dump.bytes)
    };
    manifest.and_then(|manifest| of_evidence(manifest).or_else(|| of_dump(manifest))).unwrap_or(0)
}

/// A manifest's recovery point, with the state's floor instead of the one that it claims.
fn with_floor(manifest: &Manifest, leaf_check: LeafCheck<'_>) -> Current {
    let mut current = manifest.current.clone();
    current.deleted.floor = leaf_check.expired_before().unwrap_or_default();
    current
}

impl SnapshotDir {
    /// The directory of a snapshot of `identity`'s ledger. Nothing is read yet.
    #[must_use]
    pub fn new(disk: Arc<dyn Disk>, dir: &Path, identity: Identity) -> Self {
        Self { disk, dir: dir.to_owned(), identity }
    }

    /// A source that reads the directory's files.
    #[must_use]
    pub fn source(&self) -> DirectorySource {
        DirectorySource::new(Arc::clone(&self.disk), &self.dir)
    }

    /// The files in which `manifest` has more than `base`. Creates the directories for them.
    ///
    /// # Errors
    /// [`StorageError::Full`] if they do not fit, or a disk error.
    pub fn prepare(
        &self,
        base: Option<&Manifest>,
        manifest: &Manifest,
    ) -> Result<Vec<ManifestFile>, StorageError> {
        for path in directories().into_iter().map(|name| self.dir.join(name)) {
            self.disk.create_dir_all(&path).at("create", &path)?;
        }

        let mut files = manifest.files();
        files.retain(|file| held_bytes(base, &file.name) < file.bytes);

        let found = list(&*self.disk, &self.dir)?;
        let lacks = |file: &ManifestFile| {
            let present = LedgerFile::parse(&file.name).and_then(|file| found.get(&file).copied());
            file.bytes.saturating_sub(present.unwrap_or(0))
        };
        ensure_space(&*self.disk, &self.dir, files.iter().map(lacks).fold(0, u64::saturating_add))?;

        Ok(files)
    }

    /// Continues one of the files of [`Self::prepare`].
    ///
    /// # Errors
    /// [`StorageError::Corrupt`] if it lacks bytes of `base`, or a disk error.
    pub fn file(&self, base: Option<&Manifest>, file: &ManifestFile) -> Result<IncomingFile, StorageError> {
        IncomingFile::extend(&*self.disk, &self.dir, file, held_bytes(base, &file.name))
    }

    /// The manifest's state dump, or what is wrong with that file.
    ///
    /// # Errors
    /// If disk I/O fails.
    pub fn state(&self, manifest: &Manifest) -> Result<Result<DumpedState, Finding>, StorageError> {
        let Current { point, cursors, .. } = &manifest.current;
        let dump = point.dump.filter(|dump| Some(dump.position) == point.position);
        let dump = dump.ok_or_else(|| StorageError::refused("the snapshot has no state dump"))?;

        let read = check_dump(&*self.disk, &self.dir, self.identity.ledger_id, &dump);
        let read = read.and_then(|state| {
            let what = "its end offsets do not match the manifest";
            (state.cursors == *cursors).then_some(state).ok_or(StorageError::corrupt(
                &dump.path(&self.dir),
                0,
                what,
            ))
        });

        match read {
            Ok(state) => Ok(Ok(state)),
            Err(error) => Finding::from_error(&self.dir, &error).map(Err).ok_or(error),
        }
    }

    /// Checks every byte of the evidence files that `manifest` has beyond `base`, up to its root. It may
    /// omit only reports that `leaf_check` knows to be expired.
    ///
    /// # Errors
    /// If disk I/O fails. Damage is in the report.
    pub fn check(
        &self,
        base: Option<&Manifest>,
        manifest: &Manifest,
        leaf_check: LeafCheck<'_>,
    ) -> Result<Report, StorageError> {
        // Segments that `base` omits were never checked here.
        let base = base.filter(|base| base.current.deleted.segments <= manifest.current.deleted.segments);
        let base = base.map_or_else(|| Current::empty(&self.identity), |base| base.current.clone());
        let mut report = Report::default();
        let points = (&base, &with_floor(manifest, leaf_check));
        check_beyond(&*self.disk, &self.dir, &self.identity, points, leaf_check, &mut report)?;
        drop_findings_in_missing_files(&mut report);
        Ok(report)
    }

    /// Checks the length of every evidence file, and one part of the leaves up to the manifest's root. It stops
    /// after the first damaged stripe, and may name a file that only disagrees with the damaged one.
    ///
    /// # Errors
    /// If disk I/O fails. Damage is in the report.
    pub fn check_part(
        &self,
        part: Part,
        manifest: &Manifest,
        leaf_check: LeafCheck<'_>,
    ) -> Result<Report, StorageError> {
        let Self { disk, dir, identity } = self;
        let current = &with_floor(manifest, leaf_check);

        let mut report = Report::default();
        check_lengths(&**disk, dir, current, &mut report)?;

        let check = CopyCheck { disk: &**disk, dir, identity, current, leaf_check };
        for stripe in part.stripes(manifest.size()) {
            if !report.is_sound() {
                break;
            }
            check.check_stripe(stripe, &mut report)?;
        }

        check_deleted(&**disk, dir, current, &mut report)?;
        Ok(report)
    }

    /// Makes the files' names durable, and then replaces the file in which the owner keeps the manifest.
    ///
    /// # Errors
    /// If disk I/O fails.
    pub fn commit(&self, path: &Path, content: &[u8]) -> Result<(), StorageError> {
        sync_dirs(&*self.disk, &self.dir)?;
        replace_file(&*self.disk, path, content)
    }

    /// Removes all bytes that the manifest does not cover.
    ///
    /// # Errors
    /// If disk I/O fails.
    pub fn trim(&self, manifest: Option<&Manifest>) -> Result<(), StorageError> {
        let evidence =
            list(&*self.disk, &self.dir)?.into_iter().map(|(file, bytes)| (file.relative(), bytes));
        let dumps = dump_names(&*self.disk, &self.dir)?.into_iter().map(|name| (format!("world/{name}"), 0));

        for (name, bytes) in evidence.chain(dumps) {
            let path = self.dir.join(&name);
            match held_bytes(manifest, &name) {
                0 => self.disk.remove_file(&path).at("remove", &path)?,
                held if held < bytes => {
                    self.disk.open(&path).and_then(|file| file.set_len(held)).at("cut", &path)?
                }
                _ => {}
            }
        }

        Ok(())
    }
}
