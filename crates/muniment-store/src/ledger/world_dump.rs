//! World dumps: the ledger's state at some size, opaque here (`docs/internals/node-format.md`, "State dump").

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

/// First bytes of a dump.
const MAGIC: &[u8; 8] = b"MUNIWRLD";

/// Bytes before the world's own.
const HEADER: usize = 8 + 2 + 32 + 8 + 16 + Cursors::LENGTH;

/// Bytes gathered before each write.
const BUFFER_BYTES: usize = 1024 * 1024;

/// Hands out the world's bytes, piece by piece: deterministic for one state.
pub type WorldDump = Box<dyn FnOnce(&mut dyn FnMut(&[u8])) + Send>;

/// Which dump a sync point goes with.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WorldDumpRef {
    /// Tree size of the state.
    pub size: TreeSize,
    /// The entry that led to it; replay starts behind.
    pub position: EntryPosition,
    /// Bytes of the file.
    pub bytes: u64,
    /// blake3 of all before the digest at the file's end.
    pub digest: [u8; 32],
}

/// A dump read back.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DumpedWorld {
    /// Which one it is.
    pub about: WorldDumpRef,
    /// The world's bytes, as the ledger handed them out.
    pub world: Vec<u8>,
}

impl WorldDumpRef {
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

/// Writes bytes in order, hashing them; keeps the first failure, since the world's own writer knows none.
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

/// Writes a dump. Durable on return; a crash before leaves at most a `.tmp` that nothing names.
pub(crate) fn write_dump(
    disk: &Arc<dyn Disk>,
    ledger_dir: &Path,
    ledger_id: LedgerId,
    (size, position): (TreeSize, EntryPosition),
    cursors: &Cursors,
    dump: WorldDump,
) -> Result<WorldDumpRef, StorageError> {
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
    Ok(WorldDumpRef { size, position, bytes, digest })
}

/// Reads a dump and holds it against what names it.
pub(crate) fn check_dump(
    disk: &dyn Disk,
    ledger_dir: &Path,
    ledger_id: LedgerId,
    about: &WorldDumpRef,
) -> Result<(Cursors, Vec<u8>), StorageError> {
    let path = about.path(ledger_dir);
    let (cursors, found) = read_dump(disk, &path, ledger_id, Some(about.bytes))?;
    if found.about != *about {
        return Err(StorageError::corrupt(
            &path,
            0,
            "it is not the state dump that the recovery point refers to",
        ));
    }
    Ok((cursors, found.world))
}

/// The newest dump that is whole, of those in `ledger_dir` that are older than `than`.
pub(super) fn older_dump(
    disk: &dyn Disk,
    ledger_dir: &Path,
    ledger_id: LedgerId,
    than: &WorldDumpRef,
) -> Result<Option<(Cursors, DumpedWorld)>, StorageError> {
    let mut names = names(disk, ledger_dir)?;
    while let Some(name) = names.pop_last() {
        if name >= than.file_name() {
            continue;
        }
        match read_dump(disk, &directory(ledger_dir).join(name), ledger_id, None) {
            Err(error) if error.is_of_content() => {}
            dump => return dump.map(Some),
        }
    }
    Ok(None)
}

/// Names of all dumps, ascending as the ledger grew.
pub(crate) fn names(disk: &dyn Disk, ledger_dir: &Path) -> Result<BTreeSet<String>, StorageError> {
    let dir = directory(ledger_dir);
    let files = disk.list(&dir).at("list", &dir)?.into_iter().filter(|entry| !entry.is_dir);
    Ok(files.map(|entry| entry.name).collect())
}

/// The entry that led to the state of the dump of a name.
pub(crate) fn log_index_of(name: &str) -> Option<LogIndex> {
    let (_, log_index) = name.split_once('-')?;
    u64::from_str_radix(log_index, 16).ok().map(LogIndex)
}

pub(crate) fn directory(ledger_dir: &Path) -> PathBuf {
    ledger_dir.join("world")
}

/// Whether a file ends in the BLAKE3 of all before. Takes 1 MiB of memory.
fn digest_holds(disk: &dyn Disk, path: &Path) -> Result<bool, StorageError> {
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

/// Reads a dump, which says itself which one it is. Where its length is not known, it is read twice: a damaged one may have any, and would take
/// all memory.
pub(crate) fn read_dump(
    disk: &dyn Disk,
    path: &Path,
    ledger_id: LedgerId,
    length: Option<u64>,
) -> Result<(Cursors, DumpedWorld), StorageError> {
    let damaged = |what: &str| StorageError::corrupt(path, 0, what);
    if length.is_none() && !digest_holds(disk, path)? {
        return Err(damaged("the state dump's digest does not match"));
    }
    // One byte more shows that there are more.
    let mut bytes = read_up_to(disk, path, length.map_or(u64::MAX, |length| length.saturating_add(1)))?;
    let whole = bytes
        .split_last_chunk::<32>()
        .filter(|(content, digest)| content.len() >= HEADER && blake3::hash(content).as_bytes() == *digest);
    let Some((content, digest)) = whole else {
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
    let about = WorldDumpRef { size, position, bytes: bytes.len() as u64, digest: *digest };
    bytes.truncate(bytes.len() - 32);
    bytes.drain(..HEADER);
    Ok((cursors, DumpedWorld { about, world: bytes }))
}
