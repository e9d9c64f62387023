//! Reads the files of a package, each within its limit and with the manifest's digest.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::fmt::Debug;
use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use muniment_core::hex;
use rustix::fs::{Mode, OFlags};

use super::directory::Directory;
use super::entry::Entry;
use super::listing::{Listing, Unlisted, Visit};
use super::manifest::Manifest;
use super::zip::Zip;
use crate::Fault;
use crate::line_feeds::with_line_feeds;

/// A directory or a zip file.
pub(super) trait Container: Debug {
    type Location: Debug;

    /// Visits each name.
    fn each(&self, visit: Visit<'_, Self::Location>) -> Result<(), Fault>;

    /// A file's size, and a reader of at most that many bytes.
    fn open(&self, location: &Self::Location) -> Result<(u64, Box<dyn Read + '_>), Fault>;

    /// What an error of that reader means.
    fn unreadable(error: io::Error) -> Fault {
        error.into()
    }
}

/// A package's own files in any container.
trait Source: Debug {
    fn entries(&self) -> Vec<Entry>;
    fn open(&self, entry: Entry) -> Result<Box<dyn Read + '_>, Fault>;
    fn unreadable(&self, error: io::Error) -> Fault;
}

impl<C: Container> Source for (C, BTreeMap<Entry, C::Location>) {
    fn entries(&self) -> Vec<Entry> {
        self.1.keys().copied().collect()
    }

    fn open(&self, entry: Entry) -> Result<Box<dyn Read + '_>, Fault> {
        let location = self.1.get(&entry).ok_or_else(|| Fault::tampered("it is missing from the package"))?;
        let ((size, file), bytes_max) = (self.0.open(location)?, entry.bytes_max());
        if size > bytes_max as u64 {
            return Err(Fault::malformed(format_args!(
                "it has over {bytes_max} bytes, the most for such a file"
            )));
        }
        Ok(file)
    }

    fn unreadable(&self, error: io::Error) -> Fault {
        C::unreadable(error)
    }
}

/// A package whose own files are all in its manifest.
#[derive(Debug)]
pub(crate) struct Files {
    source: Box<dyn Source>,
    pub(crate) manifest: Manifest,
    /// The manifest's own digest, with the algorithm's name.
    pub(crate) digest: String,
    pub(crate) unlisted: Unlisted,
    /// Whether a file that was read had other line ends than when it was exported.
    pub(crate) has_other_line_ends: Cell<bool>,
}

impl Files {
    pub(crate) fn open(path: &Path) -> Result<Self, Fault> {
        let (source, unlisted) = source(path).map_err(|fault| fault.in_file(path.display()))?;
        let copied = read(&*source, Entry::Manifest).map_err(|fault| fault.in_file(Entry::Manifest))?;
        let text = restored(&copied)?;
        let manifest = Manifest::parse(&text).map_err(|fault| fault.in_file(Entry::Manifest))?;

        let is_added = |entry: &Entry| entry.is_listed() && !manifest.has(*entry);
        if let Some(added) = source.entries().into_iter().find(is_added) {
            return Err(Fault::tampered("MANIFEST does not list it, so it was added").in_file(added));
        }

        let present = source.entries();
        let is_renamed = |entry: &Entry| present.binary_search(entry).is_err() && unlisted.may_have(*entry);
        if let Some(renamed) = manifest.entries().find(is_renamed) {
            let why = "a transfer seems to have moved or renamed it: ask for the package as it was exported";
            return Err(Fault::malformed(why).in_file(renamed));
        }

        let digest = format!("{} {}", manifest.tag(), hex(&manifest.algorithm.hash(&text)));
        Ok(Self { source, manifest, digest, unlisted, has_other_line_ends: Cell::new(text != copied) })
    }

    /// Reads a file as it was exported.
    pub(crate) fn read(&self, entry: Entry) -> Result<Vec<u8>, Fault> {
        let is_listed = |bytes: &[u8]| self.manifest.lists(entry, &self.manifest.algorithm.hash(bytes));
        let checked = read(&*self.source, entry).and_then(|bytes| match entry {
            _ if is_listed(&bytes) => Ok(bytes),
            Entry::Token(_) | Entry::Opaque(_) if is_converted(&bytes) => Err(Fault::malformed(
                "a transfer changed the line ends in this binary file: get the package again, as a zip file",
            )),
            Entry::Token(_) | Entry::Opaque(_) => Err(changed()),
            _ => {
                let text = Some(restored(&bytes)?).filter(|text| is_listed(text)).ok_or_else(changed)?;
                self.has_other_line_ends.set(true);
                Ok(text)
            }
        });
        checked.map_err(|fault| fault.in_file(entry))
    }

    /// Reads a file that the manifest does not list, if the package has it.
    pub(crate) fn read_unlisted(&self, entry: Entry) -> Result<Option<Vec<u8>>, Fault> {
        let is_present = self.source.entries().contains(&entry);
        is_present.then(|| read(&*self.source, entry)).transpose().map_err(|fault| fault.in_file(entry))
    }

    /// As [`Self::read`], for a text that may not fit in memory. The reader must accept any line ends.
    pub(crate) fn stream(&self, entry: Entry) -> Result<impl Read, Fault> {
        let open = || self.source.open(entry);
        let is_listed = |text: &mut dyn Read| {
            let digest = self.manifest.algorithm.hash_all(text);
            digest
                .map(|digest| self.manifest.lists(entry, &digest))
                .map_err(|error| self.source.unreadable(error))
        };

        let checked = || {
            if !is_listed(&mut open()?)? {
                is_listed(&mut with_line_feeds(open()?)?)?.then_some(()).ok_or_else(changed)?;
                self.has_other_line_ends.set(true);
            }
            open()
        };
        checked().map_err(|fault| fault.in_file(entry))
    }
}

fn source(path: &Path) -> Result<(Box<dyn Source>, Unlisted), Fault> {
    fn listed<C: Container + 'static>(container: C) -> Result<(Box<dyn Source>, Unlisted), Fault> {
        let Listing { files, unlisted } = Listing::new(|visit| container.each(visit))?;
        Ok((Box::new((container, files)), unlisted))
    }

    let flags = OFlags::RDONLY | OFlags::NONBLOCK | OFlags::NOCTTY | OFlags::CLOEXEC;
    let file = File::from(rustix::fs::open(path, flags, Mode::empty()).map_err(io::Error::from)?);
    match file.metadata()?.file_type() {
        kind if kind.is_dir() => listed(Directory(file.into())),
        kind if kind.is_file() => listed(Zip::new(file)?),
        _ => Err(Fault::malformed("it is a pipe or a device: save the package as a file")),
    }
}

fn read(source: &dyn Source, entry: Entry) -> Result<Vec<u8>, Fault> {
    let mut bytes = Vec::new();
    source.open(entry)?.read_to_end(&mut bytes).map_err(|error| source.unreadable(error))?;
    Ok(bytes)
}

fn restored(text: &[u8]) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    with_line_feeds(text)?.read_to_end(&mut bytes).map(|_| bytes)
}

/// Whether binary data was treated as text: it has line feeds, and a carriage return before each.
fn is_converted(bytes: &[u8]) -> bool {
    let mut ends = bytes.windows(2).filter(|pair| pair[1] == b'\n').peekable();
    ends.peek().is_some() && ends.all(|pair| pair[0] == b'\r')
}

fn changed() -> Fault {
    Fault::tampered("its digest is not the one in MANIFEST")
}
