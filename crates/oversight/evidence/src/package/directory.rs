//! A package in a directory that may be hostile.
//!
//! Every file is opened relative to a descriptor of its directory, follows no symbolic link, and must be a
//! regular file.

use std::ffi::{CStr, CString};
use std::fs::File;
use std::io::{self, Read};
use std::os::fd::OwnedFd;

use rustix::fs::{AtFlags, Dir, FileType, Mode, OFlags, openat, statat};
use rustix::io::Errno;

use super::entry::FOLDERS;
use super::files::Container;
use super::listing::{Visit, path_of};
use crate::Fault;

#[derive(Debug)]
pub(super) struct Directory(pub(super) OwnedFd);

/// The names of a file's folder and of the file.
type Location = (CString, CString);

impl Container for Directory {
    type Location = Location;

    fn each(&self, visit: Visit<'_, Location>) -> Result<(), Fault> {
        self.list(c".", "", visit)
    }

    fn open(&self, (folder, name): &Location) -> Result<(u64, Box<dyn Read + '_>), Fault> {
        let folder = self.folder(folder)?;
        let not_regular = || Fault::malformed("it is a link, a pipe or a device, not a regular file");

        // Opening a device can have effects, so look first. The flags cover a file that is replaced
        // meanwhile.
        let found = statat(&folder, name, AtFlags::SYMLINK_NOFOLLOW).map_err(unreadable)?;
        if FileType::from_raw_mode(found.st_mode) != FileType::RegularFile {
            return Err(not_regular());
        }

        let flags = OFlags::RDONLY | OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::NOCTTY | OFlags::CLOEXEC;
        let file = File::from(openat(&folder, name, flags, Mode::empty()).map_err(unreadable)?);
        let metadata = file.metadata()?;
        if !metadata.is_file() {
            return Err(not_regular());
        }
        Ok((metadata.len(), Box::new(file.take(metadata.len()))))
    }
}

impl Directory {
    /// `prefix` is the folder's path with a slash, or empty for the top.
    fn list(&self, folder: &CStr, prefix: &str, visit: Visit<'_, Location>) -> Result<(), Fault> {
        let opened = self.folder(folder).map_err(|fault| fault.in_file(folder.to_string_lossy()))?;
        for found in Dir::new(opened).map_err(unreadable)? {
            let found = found.map_err(unreadable)?;
            let path = format!("{prefix}{}", path_of(found.file_name().to_bytes()));
            if FOLDERS.iter().any(|known| path.eq_ignore_ascii_case(known)) {
                self.list(found.file_name(), &format!("{path}/"), visit)?;
            } else {
                visit(&path, (folder.to_owned(), found.file_name().to_owned()))?;
            }
        }
        Ok(())
    }

    fn folder(&self, name: &CStr) -> Result<OwnedFd, Fault> {
        let flags = OFlags::RDONLY | OFlags::DIRECTORY | OFlags::CLOEXEC | OFlags::NOFOLLOW;
        openat(&self.0, name, flags, Mode::empty()).map_err(|error| match error {
            Errno::NOTDIR | Errno::LOOP => Fault::malformed("it is a link or a file, not a directory"),
            other => unreadable(other),
        })
    }
}

fn unreadable(error: Errno) -> Fault {
    io::Error::from(error).into()
}
