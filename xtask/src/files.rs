//! File operations whose errors name the path.

use std::path::{Path, PathBuf};
use std::{fs, io};

/// A new directory outside the checkout. Dropping it removes it.
pub(crate) struct Scratch(PathBuf);

impl Scratch {
    pub(crate) fn new(name: &str) -> Result<Self, String> {
        let dir = std::env::temp_dir().join(format!("muniment-{name}-{}", std::process::id()));
        remove_dir(&dir)?;
        fs::create_dir(&dir).map_err(at(&dir))?;
        Ok(Self(dir))
    }

    pub(crate) fn path(&self) -> &Path {
        &self.0
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        remove_dir(&self.0).unwrap_or_else(|error| eprintln!("{error}"));
    }
}

/// Prefixes an error with the path.
pub(crate) fn at(path: &Path) -> impl Fn(io::Error) -> String {
    move |error| format!("{}: {error}", path.display())
}

/// Removes a directory with its contents, if it exists.
pub(crate) fn remove_dir(dir: &Path) -> Result<(), String> {
    if dir.exists() { fs::remove_dir_all(dir).map_err(at(dir)) } else { Ok(()) }
}

pub(crate) fn empty_dir(dir: &Path) -> Result<(), String> {
    remove_dir(dir)?;
    fs::create_dir_all(dir).map_err(at(dir))
}

/// The paths in a directory, sorted.
pub(crate) fn list(dir: &Path) -> Result<Vec<PathBuf>, String> {
    let mut paths: Vec<PathBuf> = fs::read_dir(dir).map_err(at(dir))?.flatten().map(|it| it.path()).collect();
    paths.sort();
    Ok(paths)
}

/// Copies a file, and creates the directory of the copy.
pub(crate) fn copy(from: &Path, to: &Path) -> Result<(), String> {
    create_parent(to)?;
    fs::copy(from, to).map(drop).map_err(|error| format!("{} to {}: {error}", from.display(), to.display()))
}

/// Writes a file, and creates its directory.
pub(crate) fn write(path: &Path, contents: impl AsRef<[u8]>) -> Result<(), String> {
    create_parent(path)?;
    fs::write(path, contents).map_err(at(path))
}

fn create_parent(path: &Path) -> Result<(), String> {
    path.parent().map_or(Ok(()), |parent| fs::create_dir_all(parent).map_err(at(parent)))
}
