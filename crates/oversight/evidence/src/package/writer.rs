//! Writes a package under a temporary name, so that nobody sees half of one.

use std::fs::{self, File};
use std::io::{self, BufWriter, Write as _};
use std::os::unix::fs::{OpenOptionsExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};

use muniment_core::Suite;
use muniment_io::UsageError;
use muniment_reader::OnFile as _;
use tempfile::TempDir;

use super::entry::{Entry, FOLDERS};
use super::manifest::Manifest;
use super::zip;
use crate::Result;

/// The zip file's name in the draft directory.
const ZIP: &str = "package.zip";

/// A package that is being written. It is removed if it is dropped before [`Self::finish`].
#[derive(Debug)]
pub(crate) struct Writer {
    draft: TempDir,
    target: PathBuf,
    manifest: Manifest,
    /// The files that the manifest does not list.
    unlisted: Vec<Entry>,
}

impl Writer {
    pub(crate) fn create(target: &Path, suite: Suite) -> Result<Self> {
        let name = target.display();
        if fs::symlink_metadata(target).is_ok() {
            return Err(UsageError(format!("{name} exists: choose a new name for the package")).into());
        }

        let parent = target.parent().filter(|dir| !dir.as_os_str().is_empty()).unwrap_or(Path::new("."));
        // Receipts hold records that not everybody may read.
        let private = fs::Permissions::from_mode(0o700);
        let draft = tempfile::Builder::new().prefix("unfinished-").permissions(private).tempdir_in(parent);
        let draft = draft.map_err(|error| UsageError(format!("create {name}: {}", error.kind())))?;

        for folder in FOLDERS {
            fs::create_dir(draft.path().join(folder)).on_file(format!("write {name}"))?;
        }
        Ok(Self { draft, target: target.to_owned(), manifest: Manifest::new(suite), unlisted: Vec::new() })
    }

    /// Adds bytes to the end of a file. [`Self::list`] must follow the last.
    pub(crate) fn append(&self, entry: Entry, bytes: &[u8]) -> Result<()> {
        let file = File::options().create(true).append(true).open(self.path(entry));
        Ok(file.and_then(|mut file| file.write_all(bytes)).on_file(self.failed(entry))?)
    }

    /// Adds a complete file to the manifest.
    pub(crate) fn list(&mut self, entry: Entry) -> Result<()> {
        let digest = File::open(self.path(entry)).and_then(|file| self.manifest.algorithm.hash_all(file));
        let digest = digest.on_file(self.failed(entry))?;
        self.manifest.insert(entry, &digest);
        Ok(())
    }

    pub(crate) fn write(&mut self, entry: Entry, bytes: &[u8]) -> Result<()> {
        self.append(entry, bytes)?;

        if entry.is_listed() {
            self.manifest.insert(entry, &self.manifest.algorithm.hash(bytes));
        } else {
            self.unlisted.push(entry);
        }
        Ok(())
    }

    /// Writes the manifest, and the zip file if the target is one. Returns where the package is for now.
    pub(crate) fn close(&self) -> Result<PathBuf> {
        self.append(Entry::Manifest, self.manifest.to_string().as_bytes())?;
        if self.is_zip() {
            let write = || {
                let file = File::options().write(true).create_new(true).mode(0o600).open(self.package())?;
                let entries = [Entry::Manifest].into_iter().chain(self.manifest.entries());
                let entries = entries.chain(self.unlisted.iter().copied());
                zip::write(BufWriter::new(file), entries, |entry| File::open(self.path(entry)))
                    .map_err(io::Error::other)
            };
            write().on_file(format!("write {}", self.target.display()))?;
        }
        Ok(self.package())
    }

    /// Flushes the package and gives it its name.
    pub(crate) fn finish(mut self) -> Result<()> {
        let rename = || -> io::Result<()> {
            // One flush serves thousands of files. A crash before it leaves only the temporary directory.
            let package = File::open(self.package())?;
            rustix::fs::syncfs(&package)?;
            // Another export may have taken the name meanwhile.
            if fs::symlink_metadata(&self.target).is_ok() {
                return Err(io::ErrorKind::AlreadyExists.into());
            }
            fs::rename(self.package(), &self.target)
        };
        rename().on_file(format!("write {}", self.target.display()))?;

        let is_renamed = !self.is_zip();
        self.draft.disable_cleanup(is_renamed);
        Ok(())
    }

    fn is_zip(&self) -> bool {
        self.target.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("zip"))
    }

    fn package(&self) -> PathBuf {
        if self.is_zip() { self.draft.path().join(ZIP) } else { self.draft.path().to_owned() }
    }

    fn path(&self, entry: Entry) -> PathBuf {
        self.draft.path().join(entry.to_string())
    }

    fn failed(&self, entry: Entry) -> String {
        format!("write {}/{entry}", self.target.display())
    }
}
