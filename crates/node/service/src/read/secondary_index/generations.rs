//! The directories of the index's databases.
//!
//! sled never erases what it removes, so a deletion of reports needs a new database. Each has a *generation*: the
//! leaf below which its reports have no index terms. Generation 0 lies in `lookup/` itself, and each other one in
//! `lookup/from-LEAF/`. sled cannot be closed and moved while the node runs, so no database changes its directory.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use muniment_core::LeafIndex;

const PREFIX: &str = "from-";
/// sled's main file. A directory without it has no database.
const MAIN_FILE: &str = "db";

pub(super) fn dir_of(root: &Path, generation: LeafIndex) -> PathBuf {
    match generation.0 {
        0 => root.to_owned(),
        leaf => root.join(format!("{PREFIX}{leaf}")),
    }
}

/// The oldest generation that has a database. A later one may be incomplete.
pub(super) fn oldest(root: &Path) -> io::Result<Option<LeafIndex>> {
    let generations = entries(root)?.into_iter().map(|(generation, _)| generation);
    Ok(generations.filter(|generation| dir_of(root, *generation).join(MAIN_FILE).exists()).min())
}

/// Removes the files of all other generations.
pub(super) fn keep_only(root: &Path, kept: &[LeafIndex]) -> io::Result<()> {
    let mut others = entries(root)?;
    others.retain(|(generation, _)| !kept.contains(generation));

    // After a crash, no start takes the rest for a database.
    for (generation, _) in &others {
        let dir = dir_of(root, *generation);
        if dir.join(MAIN_FILE).exists() {
            remove(&dir.join(MAIN_FILE))?;
            fs::File::open(dir)?.sync_all()?;
        }
    }
    others.iter().try_for_each(|(_, path)| remove(path))
}

/// Each file and directory in `root`, with the generation that it belongs to.
fn entries(root: &Path) -> io::Result<Vec<(LeafIndex, PathBuf)>> {
    let entries = match fs::read_dir(root) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries?,
    };

    let with_generation = |entry: fs::DirEntry| {
        let leaf = entry.file_name().to_str().and_then(|name| name.strip_prefix(PREFIX)?.parse().ok());
        (LeafIndex(leaf.unwrap_or(0)), entry.path())
    };
    entries.map(|entry| entry.map(with_generation)).collect()
}

fn remove(path: &Path) -> io::Result<()> {
    let removed = if path.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) };

    match removed {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_oldest_database_serves_until_its_main_file_is_removed() {
        let dir = tempfile::tempdir().unwrap();
        let root = dir.path().join("lookup");
        assert_eq!(oldest(&root).unwrap(), None);

        for generation in [0, 70, 900].map(LeafIndex) {
            fs::create_dir_all(dir_of(&root, generation).join("blobs")).unwrap();
            fs::write(dir_of(&root, generation).join(MAIN_FILE), "rows").unwrap();
        }
        assert_eq!(oldest(&root).unwrap(), Some(LeafIndex(0)));

        fs::remove_file(root.join(MAIN_FILE)).unwrap();
        assert_eq!(oldest(&root).unwrap(), Some(LeafIndex(70)));

        keep_only(&root, &[LeafIndex(900)]).unwrap();
        assert_eq!(entries(&root).unwrap(), [(LeafIndex(900), root.join("from-900"))]);
        assert_eq!(oldest(&root).unwrap(), Some(LeafIndex(900)));
    }
}
