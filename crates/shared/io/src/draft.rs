//! Writes output files atomically.
//!
//! A reader must never see a partial file, so it is written under a temporary name in the same directory and
//! then renamed. A rename would replace a symbolic link, though, and for root even `/dev/null`. So links are
//! followed, and anything other than a regular file is written to directly.

use std::fs::{self, File, OpenOptions, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use tempfile::{Builder, NamedTempFile};

/// The start of a temporary file's name.
const UNFINISHED: &str = "unfinished-";

/// Who may read a new file, before the umask applies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Readers {
    /// Only the owner, for files that may name persons or lead to keys.
    Owner = 0o600,
    /// Anybody.
    All = 0o666,
}

/// A file that is being written. If it is dropped before [`Draft::finish`], the previous file stays.
pub enum Draft {
    /// A temporary file, and its final path.
    Temporary(NamedTempFile, PathBuf),
    /// A device or a pipe.
    Direct(File),
}

impl Draft {
    /// Starts writing a file.
    ///
    /// # Errors
    /// If the path is not writable.
    pub fn create(path: &Path, readers: Readers) -> io::Result<Self> {
        let target = match fs::metadata(path) {
            Ok(found) if found.is_file() => fs::canonicalize(path)?,
            Ok(_) => return Ok(Self::Direct(OpenOptions::new().write(true).open(path)?)),
            Err(error) if error.kind() == io::ErrorKind::NotFound => path.to_owned(),
            Err(error) => return Err(error),
        };
        // The name is not hidden, because after a kill the file may hold the only copy of rejected rows.
        let draft = Builder::new()
            .prefix(UNFINISHED)
            .permissions(Permissions::from_mode(readers as u32))
            .tempfile_in(directory_of(&target))?;
        Ok(Self::Temporary(draft, target))
    }

    /// Flushes the file to disk, renames it into place and flushes its directory.
    ///
    /// # Errors
    /// If a step fails. The path then has either the previous file or the whole new one.
    pub fn finish(self) -> io::Result<()> {
        if let Self::Temporary(draft, target) = self {
            draft.as_file().sync_all()?;
            draft.persist(&target)?;
            // A crash before this flush may undo the rename and leave the temporary file.
            sync_directory(directory_of(&target))?;
        }
        Ok(())
    }

    /// Removes the temporary files that killed processes left in a directory. No draft may be open there.
    ///
    /// # Errors
    /// If the directory cannot be listed, or a file cannot be removed.
    pub fn remove_unfinished(dir: &Path) -> io::Result<()> {
        for entry in fs::read_dir(dir)? {
            let entry = entry?;
            if entry.file_name().as_encoded_bytes().starts_with(UNFINISHED.as_bytes()) {
                fs::remove_file(entry.path())?;
            }
        }
        Ok(())
    }
}

/// Writes a file that only its owner can read, atomically and durably. If the file exists, perhaps because
/// another process was faster, it is kept and the result is false.
///
/// # Errors
/// If the file or its directory cannot be created.
pub fn write_new(file: &Path, content: &[u8]) -> io::Result<bool> {
    let dir = directory_of(file);
    fs::create_dir_all(dir)?;
    let mut draft = NamedTempFile::new_in(dir)?;
    draft.write_all(content)?;
    draft.as_file().sync_all()?;
    match draft.persist_noclobber(file) {
        Ok(_) => sync_directory(dir).map(|()| true),
        Err(error) if error.error.kind() == io::ErrorKind::AlreadyExists => Ok(false),
        Err(error) => Err(error.error),
    }
}

pub(crate) fn directory_of(file: &Path) -> &Path {
    file.parent().filter(|dir| !dir.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

/// Flushes a directory where that is possible. A user may be allowed to write to a directory but not to open
/// it, and some network file systems cannot flush one.
///
/// # Errors
/// If the disk fails.
pub fn sync_directory(dir: &Path) -> io::Result<()> {
    use io::ErrorKind::{InvalidInput, PermissionDenied, Unsupported};
    match File::open(dir).and_then(|dir| dir.sync_all()) {
        Err(error) if matches!(error.kind(), PermissionDenied | InvalidInput | Unsupported) => Ok(()),
        result => result,
    }
}

/// Atomically writes a file that has no secrets.
///
/// # Errors
/// The I/O error, with the file's name.
pub fn write_public(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let written = Draft::create(path, Readers::All).and_then(|mut draft| {
        draft.write_all(bytes)?;
        draft.finish()
    });
    written.map_err(|error| io::Error::new(error.kind(), format!("write {}: {error}", path.display())))
}

impl Write for Draft {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match self {
            Self::Temporary(draft, _) => draft.write(bytes),
            Self::Direct(file) => file.write(bytes),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::{FileTypeExt as _, symlink};

    use super::*;

    fn write(path: &Path, text: &str) -> io::Result<()> {
        let mut draft = Draft::create(path, Readers::Owner)?;
        draft.write_all(text.as_bytes())?;
        draft.finish()
    }

    #[test]
    fn a_file_is_replaced_atomically_and_links_and_pipes_are_kept() {
        let dir = tempfile::tempdir().expect("a directory");
        let at = |name: &str| dir.path().join(name);
        write(&at("new"), "one").expect("written");
        let mut begun = Draft::create(&at("new"), Readers::All).expect("there is room");
        begun.write_all(b"tw").expect("there is room");
        drop(begun);
        assert_eq!(fs::read(at("new")).expect("it is there"), b"one", "a draft that was given up");

        symlink(at("new"), at("link")).expect("linked");
        write(&at("link"), "three").expect("written");
        assert!(at("link").is_symlink());
        assert_eq!(fs::read(at("new")).expect("it is there"), b"three", "behind the link");

        let pipe = at("pipe");
        rustix::fs::mkfifoat(rustix::fs::CWD, &pipe, 0o600.into()).expect("a pipe");
        let reader = std::thread::spawn({
            let pipe = pipe.clone();
            move || fs::read(pipe).expect("it is readable")
        });
        write(&pipe, "four").expect("somebody reads");
        assert_eq!(reader.join().expect("it reads"), b"four");
        assert!(fs::metadata(&pipe).expect("it is there").file_type().is_fifo());
        assert!(write(dir.path(), "five").is_err(), "a directory");
    }
}
