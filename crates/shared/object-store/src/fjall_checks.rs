//! Checks the bytes that fjall uses without verifying them, before it opens a directory.

#![expect(clippy::little_endian_bytes, reason = "the formats are fjall's")]

use std::os::unix::fs::FileExt as _;
use std::path::Path;
use std::{fs, io};

/// A table has about ten sections.
const SECTIONS_MAX: u32 = 64;

pub(crate) fn check(dir: &Path) -> io::Result<()> {
    let keyspaces = match fs::read_dir(dir.join("keyspaces")) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        keyspaces => keyspaces?,
    };
    check_journal(dir)?;

    for keyspace in keyspaces {
        let dir = keyspace?.path();
        check_table_list(&dir)?;
        for table in fs::read_dir(dir.join("tables"))? {
            let path = table?.path();
            // A crash leaves unfinished tables, which have no count. fjall removes them.
            if !path.is_file() || section_count(&path).is_ok_and(|count| count > SECTIONS_MAX) {
                return Err(io::Error::other(format!("the table {} is damaged", path.display())));
            }
        }
    }
    Ok(())
}

/// Without its journal, fjall numbers its writes from 0 again. That hides the stored rows, which later reappear.
fn check_journal(dir: &Path) -> io::Result<()> {
    for entry in fs::read_dir(dir)? {
        if entry?.path().extension().is_some_and(|extension| extension == "jnl") {
            return Ok(());
        }
    }
    Err(io::Error::other(format!("the journal in {} is missing", dir.display())))
}

/// A flipped bit in a keyspace's list of tables could hide a table or change the order of two. The file
/// `current` has the list's number and its XXH3 checksum.
fn check_table_list(dir: &Path) -> io::Result<()> {
    let damaged = || io::Error::other(format!("the list of tables in {} is damaged", dir.display()));
    let current = fs::read(dir.join("current"))?;
    let (number, rest) = current.split_first_chunk().ok_or_else(damaged)?;
    let (checksum, _) = rest.split_first_chunk().ok_or_else(damaged)?;
    let list = fs::read(dir.join(format!("v{}", u64::from_le_bytes(*number))))?;
    if xxhash_rust::xxh3::xxh3_128(&list) == u128::from_le_bytes(*checksum) { Ok(()) } else { Err(damaged()) }
}

/// fjall allocates memory for this count before it verifies it, and a failed allocation aborts the process.
fn section_count(table: &Path) -> io::Result<u32> {
    let file = fs::File::open(table)?;
    let mut position = [0; 8];
    let mut magic = [0; 4];
    let mut count = [0; 4];
    file.read_exact_at(&mut position, file.metadata()?.len().saturating_sub(16))?;
    let position = u64::from_le_bytes(position);
    file.read_exact_at(&mut magic, position)?;
    file.read_exact_at(&mut count, position.saturating_add(4))?;
    if magic == *b"TOC!" { Ok(u32::from_le_bytes(count)) } else { Err(io::ErrorKind::InvalidData.into()) }
}
