//! The directory of a bureau's tag keys (`docs/reference/data-format.md`, "Tag key directory").

use std::io::{self, ErrorKind, Write as _};
use std::path::{Path, PathBuf};

use muniment_core::tag::{INDEX_BYTES_MAX, KEYS_PER_YEAR_MAX, TagKey, TagKeys, Year};

use crate::draft::{Draft, Readers, write_new};
use crate::read_small;

/// The name of the file that lists the years.
pub const INDEX: &str = "index";

/// The file of a year's first key.
#[must_use]
pub fn key_file(dir: &Path, year: Year) -> PathBuf {
    key_file_at(dir, year, 0)
}

/// The file of one of a year's keys, by its position from 0.
#[must_use]
pub fn key_file_at(dir: &Path, year: Year, position: usize) -> PathBuf {
    dir.join(if position == 0 { format!("{year}.key") } else { format!("{year}-{}.key", position + 1) })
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
    for year in keys.years().collect::<Vec<_>>() {
        for position in 0..keys.count(year) {
            let file = key_file_at(dir, year, position);
            if let Some(key) = read_key(&file)? {
                keys.supply_at(year, position, key).map_err(|error| invalid(&file, &error))?;
            }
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
    keys.add(year, write_key(&key_file(dir, year), key)?);
    Ok(())
}

/// As [`add`], for a key that replaces a listed year's.
///
/// # Errors
/// As [`add`].
pub fn replace(dir: &Path, keys: &mut TagKeys, year: Year, key: &TagKey) -> io::Result<()> {
    keys.replace(year, write_key(&key_file_at(dir, year, keys.count(year)), key)?);
    Ok(())
}

/// Lists the replacing keys that have files but are not in the index, which was lost or is an older one.
/// Records may have their tags. Returns whether there were any.
///
/// # Errors
/// If a file is unreadable, or is missing before a later one.
pub fn adopt(dir: &Path, keys: &mut TagKeys) -> io::Result<bool> {
    let before = keys.index();
    for year in keys.years().filter(|year| !keys.is_destroyed(*year)).collect::<Vec<_>>() {
        for position in keys.count(year)..KEYS_PER_YEAR_MAX {
            let Some(key) = read_key(&key_file_at(dir, year, position))? else { continue };
            if position > keys.count(year) {
                let missing = key_file_at(dir, year, keys.count(year));
                return Err(invalid(&missing, &"it is missing; restore it from a backup"));
            }
            keys.replace(year, key);
        }
    }
    Ok(keys.index() != before)
}

/// Returns the key that the file then has.
fn write_key(file: &Path, key: &TagKey) -> io::Result<TagKey> {
    // A crash after this flush leaves a key that is not listed, and so is not used.
    write_new(file, key.to_file().as_bytes()).map_err(|error| failed("write", file, &error))?;
    read_key(file)?.ok_or_else(|| invalid(file, &"it was removed meanwhile"))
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

fn read_key(file: &Path) -> io::Result<Option<TagKey>> {
    match read_small(file, 1024) {
        Ok(bytes) => TagKey::from_file(&bytes).map(Some).ok_or_else(|| {
            invalid(file, &"a tag key is 64 lower-case hexadecimal digits; restore it from a backup")
        }),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(failed("read", file, &error)),
    }
}

fn failed(action: &str, file: &Path, error: &io::Error) -> io::Error {
    io::Error::new(error.kind(), format!("{action} {}: {error}", file.display()))
}

fn invalid(path: &Path, why: &dyn std::fmt::Display) -> io::Error {
    io::Error::new(ErrorKind::InvalidData, format!("{}: {why}", path.display()))
}
