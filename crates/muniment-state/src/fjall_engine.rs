//! The production engine. fjall is used only through sorted ingestion, so it has no memtables and its journal
//! stays empty.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use std::{fs, io};

use fjall::config::{PartitioningPolicy, PinningPolicy};
use fjall::{Database, Keyspace, KeyspaceCreateOptions, PersistMode, Readable as _, Snapshot};
use muniment_ledger::state::store::Visit;
use muniment_store::disk::Disk;

use crate::engine::{Engine, Table, TableSnapshot};

const CACHE_BYTES: u64 = 64 * 1024 * 1024;
/// A node reserves 1,024 descriptors for all of its files.
const OPEN_FILES_MAX: usize = 200;
/// Ingestion has no back-pressure of its own, and fjall's format counts only 255 runs in a level.
const LEVEL_0_TABLES_MAX: usize = 20;
const COMPACTION_POLL_INTERVAL: Duration = Duration::from_millis(20);

/// fjall, on the operating system's files.
#[derive(Clone, Copy, Debug, Default)]
pub struct Fjall;

struct FjallTable {
    keyspace: Keyspace,
    database: Database,
}

struct FjallSnapshot {
    snapshot: Snapshot,
    keyspace: Keyspace,
}

fn io_error(error: fjall::Error) -> io::Error {
    match error {
        fjall::Error::Io(error) | fjall::Error::Storage(fjall::LsmError::Io(error)) => error,
        other => io::Error::other(other),
    }
}

impl Engine for Fjall {
    fn open(&self, _: &Arc<dyn Disk>, dir: &Path) -> io::Result<Box<dyn Table>> {
        check_table_lists(dir)?;
        let builder = Database::builder(dir).worker_threads(1).cache_size(CACHE_BYTES);
        let database = builder.max_cached_files(Some(OPEN_FILES_MAX)).open().map_err(io_error)?;
        // Filters and indexes grow with the table, so they too must go through the cache.
        let options = || {
            KeyspaceCreateOptions::default()
                .filter_block_pinning_policy(PinningPolicy::all(false))
                .index_block_pinning_policy(PinningPolicy::all(false))
                .filter_block_partitioning_policy(PartitioningPolicy::all(true))
                .index_block_partitioning_policy(PartitioningPolicy::all(true))
        };
        let keyspace = database.keyspace("objects", options).map_err(io_error)?;
        Ok(Box::new(FjallTable { keyspace, database }))
    }

    fn read_threads(&self) -> usize {
        16
    }
}

/// Checks each keyspace's list of tables, which fjall reads without verifying it. A flipped bit there could
/// hide a table or change the order of two. The file `current` has the list's number and its XXH3 checksum.
fn check_table_lists(dir: &Path) -> io::Result<()> {
    let keyspaces = match fs::read_dir(dir.join("keyspaces")) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        keyspaces => keyspaces?,
    };
    for keyspace in keyspaces {
        let dir = keyspace?.path();
        let damaged = || io::Error::other(format!("the list of tables in {} is damaged", dir.display()));
        let current = fs::read(dir.join("current"))?;
        let (number, rest) = current.split_first_chunk().ok_or_else(damaged)?;
        let (checksum, _) = rest.split_first_chunk().ok_or_else(damaged)?;
        #[expect(clippy::little_endian_bytes, reason = "the format is fjall's")]
        let (number, checksum) = (u64::from_le_bytes(*number), u128::from_le_bytes(*checksum));
        if xxhash_rust::xxh3::xxh3_128(&fs::read(dir.join(format!("v{number}")))?) != checksum {
            return Err(damaged());
        }
    }
    Ok(())
}

impl FjallTable {
    fn write(&self, rows: &mut dyn Iterator<Item = (Vec<u8>, Vec<u8>)>) -> fjall::Result<()> {
        // This fails once a compaction has failed.
        self.database.persist(PersistMode::Buffer)?;
        let mut ingestion = self.keyspace.start_ingestion()?;
        for (key, value) in rows {
            ingestion.write(key, value)?;
        }
        ingestion.finish()
    }
}

impl Table for FjallTable {
    fn ingest(&self, rows: &mut dyn Iterator<Item = (Vec<u8>, Vec<u8>)>) -> io::Result<()> {
        while self.keyspace.l0_table_count() >= LEVEL_0_TABLES_MAX {
            // Each ingestion starts one compaction, even an empty one. Nothing else does.
            if self.database.active_compactions() == 0 {
                self.write(&mut std::iter::empty()).map_err(io_error)?;
            }
            std::thread::sleep(COMPACTION_POLL_INTERVAL);
            self.database.persist(PersistMode::Buffer).map_err(io_error)?;
        }
        self.write(rows).map_err(io_error)
    }

    fn snapshot(&self) -> Box<dyn TableSnapshot> {
        Box::new(FjallSnapshot { snapshot: self.database.snapshot(), keyspace: self.keyspace.clone() })
    }

    fn disk_bytes(&self) -> u64 {
        self.keyspace.disk_space()
    }
}

impl TableSnapshot for FjallSnapshot {
    fn get(&self, key: &[u8]) -> io::Result<Option<Vec<u8>>> {
        Ok(self.snapshot.get(&self.keyspace, key).map_err(io_error)?.map(|value| value.to_vec()))
    }

    fn scan(&self, prefix: &[u8], visit: Visit<'_>) -> io::Result<()> {
        for row in self.snapshot.prefix(&self.keyspace, prefix) {
            let (key, value) = row.into_inner().map_err(io_error)?;
            if !visit(&key, &value) {
                break;
            }
        }
        Ok(())
    }
}
