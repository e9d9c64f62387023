//! State dumps: the state machine state at some tree size, opaque to the store
//! (`docs/internals/node-format.md`, "State dump").

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use muniment_core::reader::Reader;
use muniment_core::{LedgerId, LogIndex, TreeSize};

use super::cursor::Cursors;
use super::entry_position::{EntryPosition, read_position, write_position};
use crate::disk::{Disk, FileHandle};
use crate::error::{At, StorageError};
use crate::replace::read_up_to;
use crate::segment::FORMAT_VERSION;

const MAGIC: &[u8; 8] = b"MUNIWRLD";

const HEADER: usize = 8 + 2 + 32 + 8 + 16 + Cursors::LENGTH;

/// Bytes gathered before each write.
const BUFFER_BYTES: usize = 1024 * 1024;

/// Passes the encoded state to a sink in pieces. Equal states give equal bytes.
pub type StateDump = Box<dyn FnOnce(&mut dyn FnMut(&[u8])) + Send>;

/// Identifies the state dump of a recovery point.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StateDumpRef {
    /// Tree size of the state.
    pub size: TreeSize,
    /// The last entry applied to the state. Replay starts after it.
    pub position: EntryPosition,
    /// Bytes of the file.
    pub bytes: u64,
    /// The BLAKE3 digest that ends the file, over all preceding bytes.
    pub digest: [u8; 32],
}

/// A dump read back.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DumpedState {
    /// Identifies the dump.
    pub reference: StateDumpRef,
    /// The encoded state.
    pub state: Vec<u8>,
}

impl StateDumpRef {
    /// Path of the file in a ledger directory.
    #[must_use]
    pub fn path(&self, ledger_dir: &Path) -> PathBuf {
        directory(ledger_dir).join(self.file_name())
    }

    pub(crate) fn file_name(&self) -> String {
        file_name(self.size, self.position)
    }
}

fn file_name(size: TreeSize, position: EntryPosition) -> String {
    format!("{:016x}-{:016x}", size.0, position.log_index.0)
}

/// Writes and hashes bytes in order. It stores the first error, which the state's encoder cannot return.
struct Sink<'a> {
    file: &'a FileHandle,
    path: &'a Path,
    hasher: blake3::Hasher,
    buffer: Vec<u8>,
    offset: u64,
    result: Result<(), StorageError>,
}

impl Sink<'_> {
    fn push(&mut self, bytes: &[u8]) {
        self.hasher.update(bytes);
        self.buffer.extend_from_slice(bytes);
        if self.buffer.len() >= BUFFER_BYTES {
            self.write_out();
        }
    }

    fn write_out(&mut self) {
        if self.result.is_ok() {
            self.result = self.file.write_at(&self.buffer, self.offset).at("write", self.path);
            self.offset += self.buffer.len() as u64;
        }
        self.buffer.clear();
    }
}

/// Writes a dump. Durable on return; an earlier crash leaves at most an unreferenced `.tmp` file.
pub(crate) fn write_dump(
    disk: &Arc<dyn Disk>,
    ledger_dir: &Path,
    ledger_id: LedgerId,
    (size, position): (TreeSize, EntryPosition),
    cursors: &Cursors,
    dump: StateDump,
) -> Result<StateDumpRef, StorageError> {
    let dir = directory(ledger_dir);
    let path = dir.join(file_name(size, position));
    let temporary = path.with_extension("tmp");
    let file = disk.create(&temporary).at("create", &temporary)?;
    let mut header = MAGIC.to_vec();
    header.extend_from_slice(&FORMAT_VERSION.to_be_bytes());
    header.extend_from_slice(&ledger_id.0);
    header.extend_from_slice(&size.0.to_be_bytes());
    write_position(&mut header, position);
    cursors.write(&mut header);
    let mut sink = Sink {
        file: &file,
        path: &temporary,
        hasher: blake3::Hasher::new(),
        buffer: Vec::with_capacity(BUFFER_BYTES),
        offset: 0,
        result: Ok(()),
    };
    sink.push(&header);
    dump(&mut |bytes| sink.push(bytes));
    let digest: [u8; 32] = sink.hasher.finalize().into();
    sink.push(&digest);
    sink.write_out();
    let (bytes, result) = (sink.offset, sink.result);
    result?;
    file.sync_data().at("flush", &temporary)?;
    disk.rename(&temporary, &path).at("put in place", &path)?;
    disk.sync_dir(&dir).at("flush directory", &dir)?;
    Ok(StateDumpRef { size, position, bytes, digest })
}

/// Reads a dump and checks that it matches `reference`.
pub(crate) fn check_dump(
    disk: &dyn Disk,
    ledger_dir: &Path,
    ledger_id: LedgerId,
    reference: &StateDumpRef,
) -> Result<(Cursors, Vec<u8>), StorageError> {
    let path = reference.path(ledger_dir);
    let (cursors, found) = read_dump(disk, &path, ledger_id, Some(reference.bytes))?;
    if found.reference != *reference {
        return Err(StorageError::corrupt(
            &path,
            0,
            "it is not the state dump that the recovery point refers to",
        ));
    }
    Ok((cursors, found.state))
}

/// The newest valid dump in `ledger_dir` that is older than `than`.
pub(super) fn older_dump(
    disk: &dyn Disk,
    ledger_dir: &Path,
    ledger_id: LedgerId,
    than: &StateDumpRef,
) -> Result<Option<(Cursors, DumpedState)>, StorageError> {
    let mut names = names(disk, ledger_dir)?;
    while let Some(name) = names.pop_last() {
        if name >= than.file_name() {
            continue;
        }
        match read_dump(disk, &directory(ledger_dir).join(name), ledger_id, None) {
            Err(error) if error.is_damage() => {}
            dump => return dump.map(Some),
        }
    }
    Ok(None)
}

/// The names of all dumps, oldest first.
pub(crate) fn names(disk: &dyn Disk, ledger_dir: &Path) -> Result<BTreeSet<String>, StorageError> {
    let dir = directory(ledger_dir);
    let files = disk.list(&dir).at("list", &dir)?.into_iter().filter(|entry| !entry.is_dir);
    Ok(files.map(|entry| entry.name).collect())
}

pub(crate) fn log_index_of(name: &str) -> Option<LogIndex> {
    let (_, log_index) = name.split_once('-')?;
    u64::from_str_radix(log_index, 16).ok().map(LogIndex)
}

pub(crate) fn directory(ledger_dir: &Path) -> PathBuf {
    ledger_dir.join("world")
}

/// Whether a file ends with the BLAKE3 digest of its preceding bytes. Uses 1 MiB of memory.
fn has_valid_digest(disk: &dyn Disk, path: &Path) -> Result<bool, StorageError> {
    let file = disk.open(path).at("open", path)?;
    let Some(end) = file.len().at("measure", path)?.checked_sub(32) else { return Ok(false) };
    let (mut hasher, mut digest, mut at) = (blake3::Hasher::new(), [0; 32], 0);
    file.read_at(&mut digest, end).at("read", path)?;
    let mut buffer = vec![0; 1 << 20];
    while at < end {
        let length = usize::try_from(end - at).map_or(buffer.len(), |left| left.min(buffer.len()));
        file.read_at(&mut buffer[..length], at).at("read", path)?;
        hasher.update(&buffer[..length]);
        at += length as u64;
    }
    Ok(*hasher.finalize().as_bytes() == digest)
}

/// Reads a dump, which its header identifies. If `length` is unknown, the digest is checked in a first pass,
/// because a damaged file may have any length and exhaust memory.
pub(crate) fn read_dump(
    disk: &dyn Disk,
    path: &Path,
    ledger_id: LedgerId,
    length: Option<u64>,
) -> Result<(Cursors, DumpedState), StorageError> {
    let damaged = |what: &str| StorageError::corrupt(path, 0, what);
    if length.is_none() && !has_valid_digest(disk, path)? {
        return Err(damaged("the state dump's digest does not match"));
    }
    // Read one extra byte to detect a file that is too long.
    let mut bytes = read_up_to(disk, path, length.map_or(u64::MAX, |length| length.saturating_add(1)))?;
    let valid = bytes
        .split_last_chunk::<32>()
        .filter(|(content, digest)| content.len() >= HEADER && blake3::hash(content).as_bytes() == *digest);
    let Some((content, digest)) = valid else {
        return Err(damaged("the state dump's digest does not match"));
    };
    let mut reader = Reader::new(&content[..HEADER]);
    let short = |_| damaged("the state dump's header is truncated");
    let head = reader.take(10).map_err(short)?;
    let found = LedgerId(reader.array().map_err(short)?);
    let size = TreeSize(reader.u64().map_err(short)?);
    let position = read_position(&mut reader).map_err(short)?;
    let cursors = Cursors::read(&mut reader).map_err(short)?;
    let expected = [MAGIC.as_slice(), &FORMAT_VERSION.to_be_bytes()].concat();
    if head != expected || found != ledger_id {
        return Err(damaged("the state dump belongs to another ledger or format"));
    }
    let reference = StateDumpRef { size, position, bytes: bytes.len() as u64, digest: *digest };
    bytes.truncate(bytes.len() - 32);
    bytes.drain(..HEADER);
    Ok((cursors, DumpedState { reference, state: bytes }))
}
