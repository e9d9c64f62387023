//! An export's directory.
//!
//! A new file is flushed in `_tmp/`, named in a manifest, and then renamed into its table. After a crash, a file that
//! a manifest names is therefore in one of those two places, and everything else in `_tmp/` can go.

mod staged;

use std::collections::BTreeMap;
use std::fs::{self, DirBuilder, File, TryLockError};
use std::io::{self, ErrorKind, Write as _};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, bail, ensure};
use data_encoding::HEXLOWER;
use muniment_core::roster::{ROSTER_BYTES_MAX, Roster};
use muniment_core::{Suite, UnixMillis};
use muniment_io::draft::sync_directory;
use muniment_io::{UsageError, read_small};

pub(crate) use self::staged::{Staged, read_strictly};
use crate::Fault;
use crate::manifest::{Derived, FileDigest, Manifest, Part};
use crate::tables::TABLES;

const MANIFESTS: &str = "_manifest";
const STAGING: &str = "_tmp";
const DERIVED: &str = "_manifest/derived.json";
const ROSTER: &str = "_manifest/roster";
const LOCK: &str = "_manifest/lock";
const MANIFEST_BYTES_MAX: usize = 64 << 20;

pub(crate) struct ExportDir {
    root: PathBuf,
    /// Consecutive, from leaf 0.
    pub(crate) parts: Vec<Part>,
    pub(crate) derived: Derived,
    _lock: Option<File>,
}

impl ExportDir {
    /// Creates an export, or takes one over and completes its last step. `floor` is the ledger's.
    pub(crate) fn claim(root: &Path, floor: UnixMillis) -> anyhow::Result<Self> {
        DirBuilder::new().recursive(true).mode(0o750).create(root)?;
        let is_empty = names_in(root)?.iter().all(|name| name == "lost+found" || name.starts_with('.'));
        ensure!(
            is_empty || root.join(MANIFESTS).is_dir(),
            UsageError("it has other files, and is no export: name a new directory".to_owned())
        );

        fs::create_dir_all(root.join(MANIFESTS))?;
        fs::create_dir_all(root.join(STAGING))?;
        sync_directory(root)?;

        let lock = muniment_io::state_dir::open_lock(&root.join(LOCK))?;
        check_lock(lock.try_lock())?;
        let dir = Self::load(root, Some(lock))?;

        dir.move_into_place(&dir.files())?;
        for name in names_in(&root.join(STAGING))? {
            fs::remove_file(root.join(STAGING).join(name))?;
        }
        dir.check_listing(floor)?;
        Ok(dir)
    }

    /// Opens an export without changing it.
    pub(crate) fn open(root: &Path) -> anyhow::Result<Self> {
        if !names_in(root)?.iter().any(|name| name == MANIFESTS) {
            bail!(UsageError(format!("it has no {MANIFESTS}: name the directory of an export")));
        }

        // A copy may lack the lock.
        let lock = File::open(root.join(LOCK)).ok();
        check_lock(lock.as_ref().map_or(Ok(()), File::try_lock_shared))?;
        let dir = Self::load(root, lock)?;

        let is_interrupted = dir.files().iter().any(|(path, digest)| dir.staged_path(path, digest).exists());
        ensure!(
            !is_interrupted,
            Fault::Undecidable("its last run was interrupted: run the export again".to_owned())
        );
        dir.check_listing(dir.floor())?;
        Ok(dir)
    }

    fn load(root: &Path, lock: Option<File>) -> anyhow::Result<Self> {
        let mut dir =
            Self { root: root.to_owned(), parts: Vec::new(), derived: Derived::default(), _lock: lock };

        let names = names_in(&root.join(MANIFESTS))?;
        let first_leaves = names.iter().filter_map(|name| name.strip_suffix(".json")?.parse::<u64>().ok());
        let last_first_leaf = first_leaves.max();

        while Some(dir.tree_size()) <= last_first_leaf {
            let path = manifest_path(dir.tree_size());
            let part: Part = dir.read_manifest(&path)?;

            let has_same_identity = dir.parts.first().is_none_or(|first| first.identity == part.identity);
            if part.first_leaf != dir.tree_size() || !has_same_identity {
                return Err(changed(&path, "does not continue the manifest before it"));
            }
            dir.parts.push(part);
        }

        if root.join(DERIVED).exists() {
            dir.derived = dir.read_manifest(DERIVED)?;
        }
        Ok(dir)
    }

    fn read(&self, path: &str, bytes_max: usize) -> anyhow::Result<Vec<u8>> {
        match read_small(self.root.join(path), bytes_max) {
            Err(error) if error.kind() == ErrorKind::NotFound => Err(changed(path, "is missing")),
            read => read.with_context(|| format!("read {path}")),
        }
    }

    fn read_manifest<M: Manifest>(&self, path: &str) -> anyhow::Result<M> {
        M::decode(&self.read(path, MANIFEST_BYTES_MAX)?).map_err(|error| damaged(path, error))
    }

    pub(crate) fn roster(&self) -> anyhow::Result<Roster> {
        Roster::decode(&self.read(ROSTER, ROSTER_BYTES_MAX)?).map_err(|error| damaged(ROSTER, error.into()))
    }

    /// The number of exported leaves.
    pub(crate) fn tree_size(&self) -> u64 {
        self.parts.last().map_or(0, |part| part.tree_size)
    }

    /// The latest floor that a manifest states.
    pub(crate) fn floor(&self) -> UnixMillis {
        UnixMillis(self.parts.iter().map(|part| part.floor_ms).fold(self.derived.floor_ms, u64::max))
    }

    /// Whether a file of `records` is missing. An export opens only if a floor allows that.
    pub(crate) fn is_removed(&self, part: &Part) -> bool {
        matches!(self.root.join(part.path()).try_exists(), Ok(false))
    }

    /// Every file that a manifest names, by its path.
    pub(crate) fn files(&self) -> BTreeMap<String, FileDigest> {
        let of_records = self.parts.iter().map(|part| (part.path(), part.file.clone()));
        of_records.chain(self.derived.files.clone()).collect()
    }

    /// Checks that engines find just the manifests' files. It compares only their lengths.
    fn check_listing(&self, floor: UnixMillis) -> anyhow::Result<()> {
        let mut files = self.files();
        for removed in self.parts.iter().filter(|part| part.is_before(floor) && self.is_removed(part)) {
            files.remove(&removed.path());
        }

        for (path, digest) in &files {
            match fs::metadata(self.root.join(path)) {
                Ok(found) if found.len() == digest.bytes => {}
                Ok(_) => return Err(changed(path, "has changed")),
                Err(error) if error.kind() == ErrorKind::NotFound => return Err(changed(path, "is missing")),
                Err(error) => return Err(error).with_context(|| format!("read {path}")),
            }
        }

        let mut dirs = TABLES.map(str::to_owned).to_vec();
        while let Some(dir) = dirs.pop() {
            for name in names_in(&self.root.join(&dir))? {
                let path = format!("{dir}/{name}");

                if self.root.join(&path).is_dir() {
                    dirs.push(path);
                } else if !files.contains_key(&path) && !is_ignored_by_engines(&name) {
                    bail!(Fault::Changed(format!(
                        "{path} is in no manifest, but engines may read it: remove it"
                    )));
                }
            }
        }
        Ok(())
    }

    /// Opens a file, after checking its digest.
    pub(crate) fn open_file(&self, path: &str, digest: &FileDigest) -> anyhow::Result<File> {
        let unreadable = || format!("read {path}");
        let mut file = File::open(self.root.join(path)).with_context(unreadable)?;

        let found = staged::digest_of(&mut file).with_context(unreadable)?;
        if found == *digest { Ok(file) } else { Err(changed(path, "has changed")) }
    }

    pub(crate) fn stage(&self) -> io::Result<Staged> {
        Staged::create(&self.root.join(STAGING))
    }

    /// Keeps a finished file until a manifest names it.
    pub(crate) fn keep(&self, path: &str, staged: Staged) -> io::Result<FileDigest> {
        let digest = staged.digest();
        staged.keep_as(&self.staged_path(path, &digest))?;
        Ok(digest)
    }

    fn staged_path(&self, path: &str, digest: &FileDigest) -> PathBuf {
        let name = Suite::Sha256.hash(&[digest.sha256.as_bytes(), path.as_bytes()]);
        self.root.join(STAGING).join(HEXLOWER.encode(&name.0))
    }

    pub(crate) fn commit_roster(&self, roster: &Roster) -> io::Result<()> {
        self.replace(ROSTER, &roster.encode())
    }

    pub(crate) fn commit_part(&mut self, part: Part) -> anyhow::Result<()> {
        self.replace(&manifest_path(part.first_leaf), &part.encode()?)?;
        self.move_into_place(&[(part.path(), part.file.clone())].into())?;
        self.parts.push(part);
        Ok(())
    }

    pub(crate) fn commit_derived(&mut self, derived: Derived) -> anyhow::Result<()> {
        self.replace(DERIVED, &derived.encode()?)?;
        self.move_into_place(&derived.files)?;
        self.derived = derived;
        Ok(())
    }

    fn replace(&self, path: &str, bytes: &[u8]) -> io::Result<()> {
        // A manifest must not outlast the files that it names.
        sync_directory(&self.root.join(STAGING))?;

        let mut staged = self.stage()?;
        staged.write_all(bytes)?;
        staged.keep_as(&self.root.join(path))?;
        sync_directory(&self.root.join(MANIFESTS))
    }

    fn move_into_place(&self, files: &BTreeMap<String, FileDigest>) -> io::Result<()> {
        for (path, digest) in files {
            let staged = self.staged_path(path, digest);
            if !staged.exists() {
                continue;
            }

            let parents = Vec::from_iter(Path::new(path).ancestors().skip(1).map(|dir| self.root.join(dir)));
            fs::create_dir_all(&parents[0])?;
            fs::rename(staged, self.root.join(path))?;
            parents.iter().try_for_each(|dir| sync_directory(dir))?;
        }
        Ok(())
    }
}

fn manifest_path(first_leaf: u64) -> String {
    format!("{MANIFESTS}/{first_leaf:012}.json")
}

/// Such as `.DS_Store` and Hadoop's `.crc` files. DuckDB reads any `*.parquet`, even a hidden one.
fn is_ignored_by_engines(name: &str) -> bool {
    name.starts_with('.') && !name.ends_with(".parquet") || name == "_SUCCESS"
}

/// A directory that does not exist is empty.
fn names_in(dir: &Path) -> io::Result<Vec<String>> {
    match fs::read_dir(dir) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Vec::new()),
        entries => entries?.map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned())).collect(),
    }
}

fn check_lock(locked: Result<(), TryLockError>) -> anyhow::Result<()> {
    match locked {
        Err(TryLockError::WouldBlock) => bail!("another muniment-export is using it: wait for that one"),
        locked => Ok(locked?),
    }
}

pub(crate) fn changed(path: &str, what: &str) -> anyhow::Error {
    Fault::Changed(format!("{path} {what}: restore it from a copy, or see \"Repair\" in docs/analytics.md"))
        .into()
}

/// The error for a file whose content cannot be used.
pub(crate) fn damaged(path: &str, error: anyhow::Error) -> anyhow::Error {
    if error.is::<Fault>() {
        error.context(path.to_owned())
    } else {
        changed(path, &format!("is damaged ({})", muniment_io::console::describe(error.as_ref())))
    }
}
