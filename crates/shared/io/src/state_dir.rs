//! Creates the files of a client's state directory so that the directory's owner can use them, whatever this
//! process's user and umask. They hold no secret. The Go and Java libraries do the same.

use std::fs::{self, DirBuilder, File, OpenOptions, Permissions};
use std::io::{self, ErrorKind, Write as _};
use std::os::unix::fs::{
    DirBuilderExt as _, MetadataExt as _, OpenOptionsExt as _, PermissionsExt as _, fchown,
};
use std::path::Path;

use rustix::fs::{Mode, OFlags};
use tempfile::NamedTempFile;

use crate::draft::{directory_of, sync_directory};

/// The least and the most permissions.
const FILE_MODES: (u32, u32) = (0o644, 0o666);
/// Anyone may write to `/tmp`, but must not be able to replace a checkpoint below it.
const DIRECTORY_MODES: (u32, u32) = (0o700, 0o2775);

/// Creates a directory and its missing parents, each like the directory that contains it.
///
/// # Errors
/// If one cannot be created.
pub fn create_all(dir: &Path) -> io::Result<()> {
    let missing =
        dir.ancestors().take_while(|ancestor| !ancestor.as_os_str().is_empty() && !ancestor.is_dir());
    for dir in missing.collect::<Vec<_>>().into_iter().rev() {
        match DirBuilder::new().mode(0o700).create(dir) {
            // Another process was faster.
            Err(_) if dir.is_dir() => continue,
            created => created?,
        }

        // The parent's owner could have replaced it with a symbolic link by now.
        let created =
            rustix::fs::open(dir, OFlags::DIRECTORY | OFlags::NOFOLLOW | OFlags::CLOEXEC, Mode::empty())?;
        share(&created.into(), directory_of(dir), DIRECTORY_MODES);
    }
    Ok(())
}

/// Creates a temporary file in a directory.
///
/// # Errors
/// If the directory is not writable.
pub fn draft(dir: &Path) -> io::Result<NamedTempFile> {
    NamedTempFile::new_in(dir).inspect(|draft| share(draft.as_file(), dir, FILE_MODES))
}

/// Replaces a file durably. A symbolic link in its place is replaced, not followed.
///
/// # Errors
/// If the directory is not writable.
pub fn replace(path: &Path, content: &[u8]) -> io::Result<()> {
    let dir = directory_of(path);
    create_all(dir)?;
    let mut draft = draft(dir)?;
    draft.write_all(content)?;
    draft.as_file().sync_all()?;
    draft.persist(path)?;
    sync_directory(dir)
}

/// Opens an existing file. The directory's owner must not be able to point root at another one.
///
/// # Errors
/// Also if it is a symbolic link.
pub fn open(path: &Path, options: &mut OpenOptions) -> io::Result<File> {
    options.custom_flags(OFlags::NOFOLLOW.bits().cast_signed()).open(path).map_err(|error| {
        if path.is_symlink() { io::Error::other("it is a symbolic link: remove it") } else { error }
    })
}

/// Opens a lock file, and creates it if it is missing.
///
/// # Errors
/// If it can be neither created nor read.
pub fn open_lock(path: &Path) -> io::Result<File> {
    match File::create_new(path) {
        // Another user's file may be read-only. Only NFS needs more for a lock.
        Err(error) if error.kind() == ErrorKind::AlreadyExists => {
            open(path, OpenOptions::new().write(true)).or_else(|_| open(path, OpenOptions::new().read(true)))
        }
        created => created.inspect(|file| share(file, directory_of(path), FILE_MODES)),
    }
}

/// Opens a file for reading and appending, and creates it if it is missing.
///
/// # Errors
/// If it can be neither created nor written.
pub fn open_log(path: &Path) -> io::Result<File> {
    open_lock(path)?;
    open(path, OpenOptions::new().read(true).append(true))
}

/// Gives a key that this process has just created to its directory's owner, if this process may.
pub fn hand_over_key(path: &Path) {
    if let Ok(key) = open(path, OpenOptions::new().read(true)) {
        share(&key, directory_of(path), (0o600, 0o600));
    }
}

/// Gives a new file its directory's permissions within these bounds, its group and its owner. A failure is no
/// error: only root may change the owner, and some file systems have no modes.
fn share(created: &File, dir: &Path, (least, most): (u32, u32)) {
    let Ok(dir) = fs::metadata(dir) else { return };
    drop(created.set_permissions(Permissions::from_mode(dir.mode() & most | least)));
    drop(fchown(created, None, Some(dir.gid())));
    drop(fchown(created, Some(dir.uid()), None));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn new_files_are_for_the_directorys_owner_and_group() {
        let top = tempfile::tempdir().unwrap();
        fs::set_permissions(top.path(), Permissions::from_mode(0o770)).unwrap();
        // Only root can give it away. For others, the owner is the same anyway.
        drop(std::os::unix::fs::chown(top.path(), Some(65_534), Some(65_534)));
        let (owner, dir) = (top.path().metadata().unwrap().uid(), top.path().join("a/b"));
        create_all(&dir).unwrap();
        let draft = draft(&dir).unwrap();
        (0..2).for_each(|_| open_lock(&dir.join("lock")).unwrap().lock().unwrap());
        for (path, mode) in [(&*dir, 0o770), (draft.path(), 0o664), (&dir.join("lock"), 0o664)] {
            let found = path.metadata().unwrap();
            assert_eq!((found.uid(), found.mode() & 0o777), (owner, mode), "{}", path.display());
        }
    }

    #[test]
    fn no_symbolic_link_is_followed() {
        let dir = tempfile::tempdir().unwrap();
        let (victim, link) = (dir.path().join("victim"), dir.path().join("link"));
        fs::write(&victim, "kept").unwrap();
        std::os::unix::fs::symlink(&victim, &link).unwrap();
        for opened in [open_log(&link), open_lock(&link)] {
            assert_eq!(opened.unwrap_err().to_string(), "it is a symbolic link: remove it");
        }
        replace(&link, b"new").unwrap();
        assert_eq!([victim, link].map(|file| fs::read_to_string(file).unwrap()), ["kept", "new"]);
    }
}
