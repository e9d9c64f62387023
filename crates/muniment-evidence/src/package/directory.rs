//! Reads the files of a package that may be hostile.
//!
//! Every file is opened relative to a descriptor of its directory, follows no symbolic link, must be a
//! regular file, and is read up to a limit.

use std::fs::File;
use std::io::{self, Read as _, Seek as _, Take};
use std::os::fd::OwnedFd;
use std::path::Path;

use muniment_core::hex;
use rustix::fs::{AtFlags, Dir, FileType, Mode, OFlags, openat, statat};
use rustix::io::Errno;

use super::entry::{Entry, RECEIPTS, STAMPS};
use super::manifest::Manifest;
use crate::{Fault, printable};

const SIGNATURES_MAX: usize = 16;
const DIRECTORY: OFlags = OFlags::RDONLY.union(OFlags::DIRECTORY).union(OFlags::CLOEXEC);

/// A package's directory, whose files are exactly those of its manifest.
#[derive(Debug)]
pub(crate) struct Directory {
    root: OwnedFd,
    pub(crate) manifest: Manifest,
    /// The manifest's own digest, with the algorithm's name.
    pub(crate) digest: String,
    /// The names of the `MANIFEST.*` files, sorted and safe to print. They are never opened.
    pub(crate) signatures: Vec<String>,
}

impl Directory {
    pub(crate) fn open(path: &Path) -> Result<Self, Fault> {
        let root = rustix::fs::open(path, DIRECTORY, Mode::empty());
        let root = root.map_err(|error| unreadable(error).in_file(path.display()))?;
        if statat(&root, "MANIFEST", AtFlags::SYMLINK_NOFOLLOW).is_err_and(|error| error == Errno::NOENT) {
            let why = "it has no MANIFEST: name a directory that `muniment evidence export` wrote";
            return Err(Fault::malformed(why).in_file(path.display()));
        }
        let text = read(&root, Entry::Manifest)?;
        let manifest = Manifest::parse(&text).map_err(|fault| fault.in_file(Entry::Manifest))?;
        let digest = format!("{} {}", manifest.tag(), hex(&manifest.algorithm.hash(&text)));
        let mut directory = Self { root, manifest, digest, signatures: Vec::new() };
        directory.list(".")?;
        directory.signatures.sort_unstable();
        Ok(directory)
    }

    /// Reads a file that has the manifest's digest.
    pub(crate) fn read(&self, entry: Entry) -> Result<Vec<u8>, Fault> {
        let bytes = read(&self.root, entry)?;
        self.manifest.check(entry, &self.manifest.algorithm.hash(&bytes))?;
        Ok(bytes)
    }

    /// As [`Self::read`], for a file that may not fit in memory.
    pub(crate) fn stream(&self, entry: Entry) -> Result<Take<File>, Fault> {
        let mut file = open(&self.root, entry).map_err(|fault| fault.in_file(entry))?;
        let limit = file.limit();
        let digest = self.manifest.algorithm.hash_all(&mut file);
        let digest = digest.and_then(|digest| file.get_mut().rewind().map(|()| digest));
        self.manifest.check(entry, &digest.map_err(|error| unreadable(error).in_file(entry))?)?;
        Ok(file.into_inner().take(limit))
    }

    /// Refuses files that the manifest lacks, which a reader could take for verified.
    fn list(&mut self, folder: &str) -> Result<(), Fault> {
        let opened = subdirectory(&self.root, folder).map_err(|fault| fault.in_file(folder))?;
        for found in Dir::new(opened).map_err(|error| unreadable(error).in_file(folder))? {
            let found = found.map_err(|error| unreadable(error).in_file(folder))?;
            let name = found.file_name().to_string_lossy();
            let path = if folder == "." { name.to_string() } else { format!("{folder}/{name}") };
            let is_listed = |entry| entry == Entry::Manifest || self.manifest.has(entry);
            if is_ignored(&name) || Entry::parse(&path).is_some_and(is_listed) {
                continue;
            }
            if [RECEIPTS, STAMPS].contains(&&*path) {
                self.list(&path)?;
            } else if !path.starts_with("MANIFEST.") {
                return Err(
                    Fault::tampered("MANIFEST does not list it: move it out of the package").in_file(path)
                );
            } else if self.signatures.len() < SIGNATURES_MAX {
                self.signatures.push(printable(&path));
            } else {
                return Err(Fault::malformed(format_args!(
                    "there are over {SIGNATURES_MAX} MANIFEST.* files"
                )));
            }
        }
        Ok(())
    }
}

/// Whether a name is hidden, or one that systems add when a user copies or looks at a package.
fn is_ignored(name: &str) -> bool {
    let is_known = ["__MACOSX", "Thumbs.db", "desktop.ini"].iter().any(|it| name.eq_ignore_ascii_case(it));
    is_known || name.starts_with('.') || name.ends_with("Zone.Identifier")
}

fn read(root: &OwnedFd, entry: Entry) -> Result<Vec<u8>, Fault> {
    let mut bytes = Vec::new();
    let read = open(root, entry).and_then(|mut file| file.read_to_end(&mut bytes).map_err(unreadable));
    read.map(|_| bytes).map_err(|fault| fault.in_file(entry))
}

fn open(root: &OwnedFd, entry: Entry) -> Result<Take<File>, Fault> {
    let path = entry.to_string();
    let (folder, name) = path.split_once('/').unwrap_or((".", &path));
    let folder = subdirectory(root, folder)?;
    let not_regular = || Fault::malformed("it is a link, a pipe or a device, not a regular file");
    // Opening a device can have effects, so look first. The flags cover a file that is replaced meanwhile.
    let found = statat(&folder, name, AtFlags::SYMLINK_NOFOLLOW).map_err(missing)?;
    if FileType::from_raw_mode(found.st_mode) != FileType::RegularFile {
        return Err(not_regular());
    }
    let flags = OFlags::RDONLY | OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::NOCTTY | OFlags::CLOEXEC;
    let file = File::from(openat(&folder, name, flags, Mode::empty()).map_err(missing)?);
    let (metadata, bytes_max) = (file.metadata().map_err(unreadable)?, entry.bytes_max() as u64);
    if !metadata.is_file() {
        return Err(not_regular());
    }
    if metadata.len() > bytes_max {
        return Err(Fault::malformed(format_args!(
            "it has over {bytes_max} bytes, the most for such a file"
        )));
    }
    Ok(file.take(bytes_max))
}

fn subdirectory(root: &OwnedFd, name: &str) -> Result<OwnedFd, Fault> {
    openat(root, name, DIRECTORY | OFlags::NOFOLLOW, Mode::empty()).map_err(|error| match error {
        Errno::NOTDIR | Errno::LOOP => Fault::malformed("it is a link or a file, not a directory"),
        other => missing(other),
    })
}

fn missing(error: Errno) -> Fault {
    if error == Errno::NOENT { Fault::tampered("it is missing from the package") } else { unreadable(error) }
}

fn unreadable(error: impl Into<io::Error>) -> Fault {
    Fault::from(error.into())
}
