//! The directory of a bureau's tag keys (`docs/reference/data-format.md`, "Tag key directory").

use std::io::{self, ErrorKind, Write as _};
use std::path::{Path, PathBuf};

use muniment_core::tag::{INDEX_BYTES_MAX, KeyError, TagKey, TagKeys, Year};

use crate::draft::{Draft, Readers, write_new};
use crate::read_small;

/// The name of the file that lists the years.
pub const INDEX: &str = "index";

/// The file of one year's key.
#[must_use]
pub fn key_file(dir: &Path, year: Year) -> PathBuf {
    dir.join(format!("{year}.key"))
}

/// Reads the index and the keys that it lists. It creates nothing. A year whose file is missing gives an
/// error only when its tag is needed.
///
/// # Errors
/// If a file cannot be read or is invalid, with its name. [`ErrorKind::NotFound`] means no index.
pub fn load(dir: impl AsRef<Path>) -> io::Result<TagKeys> {
    let (dir, index) = (dir.as_ref(), dir.as_ref().join(INDEX));
    let bytes = read_small(&index, INDEX_BYTES_MAX).map_err(|error| failed("read", &index, &error))?;
    let mut keys = TagKeys::from_index(&bytes).map_err(|error| invalid(&index, &error))?;
    for year in keys.years().filter(|year| !keys.is_destroyed(*year)).collect::<Vec<_>>() {
        if let Some(key) = read_key(dir, year)? {
            keys.supply(year, key).map_err(|error| invalid(dir, &error))?;
        }
    }
    Ok(keys)
}

/// Lists a new year in `keys`, and writes its file. A file that is there already is kept and used: it is from
/// an interrupted run, or the index is from an older backup.
///
/// # Errors
/// If the file cannot be written or read, with its name.
pub fn add(dir: &Path, keys: &mut TagKeys, year: Year, key: &TagKey) -> io::Result<()> {
    let file = key_file(dir, year);
    // A crash after this flush leaves a key that is not listed, and so is not used.
    write_new(&file, key.to_file().as_bytes()).map_err(|error| failed("write", &file, &error))?;
    keys.add(year, read_key(dir, year)?.ok_or_else(|| invalid(dir, &KeyError::Missing(year)))?);
    Ok(())
}

/// Writes the index atomically.
///
/// # Errors
/// The I/O error, with the file's name.
pub fn write_index(dir: &Path, keys: &TagKeys) -> io::Result<()> {
    let index = dir.join(INDEX);
    let written = Draft::create(&index, Readers::All).and_then(|mut draft| {
        draft.write_all(keys.index().as_bytes())?;
        draft.finish()
    });
    written.map_err(|error| failed("write", &index, &error))
}

fn read_key(dir: &Path, year: Year) -> io::Result<Option<TagKey>> {
    let file = key_file(dir, year);
    match read_small(&file, 1024) {
        Ok(bytes) => TagKey::from_file(&bytes).map(Some).ok_or_else(|| {
            invalid(&file, &"a tag key is 64 lower-case hexadecimal digits; restore it from a backup")
        }),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(failed("read", &file, &error)),
    }
}

fn failed(action: &str, file: &Path, error: &io::Error) -> io::Error {
    io::Error::new(error.kind(), format!("{action} {}: {error}", file.display()))
}

fn invalid(path: &Path, why: &dyn std::fmt::Display) -> io::Error {
    io::Error::new(ErrorKind::InvalidData, format!("{}: {why}", path.display()))
}
