//! The production engine. fjall is used only through sorted ingestion, so it has no memtables and its journal
//! stays empty.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use fjall::compaction::Leveled;
use fjall::config::{BlockSizePolicy, CompressionPolicy, PartitioningPolicy, PinningPolicy};
use fjall::{
    AbstractTree as _, Database, Keyspace, KeyspaceCreateOptions, PersistMode, Readable as _, Snapshot,
};
use muniment_state_machine::state::store::Visit;
use muniment_storage::FileDisk;
use muniment_storage::disk::Disk;
use parking_lot::RwLock;

use crate::engine::{Engine, Table, TableSnapshot};
use crate::fjall_checks;
use crate::fjall_versions::Versions;
use crate::sweeper::Sweeper;

const CACHE_BYTES: u64 = 64 * 1024 * 1024;
/// The top level of a table's index stays in memory. Larger blocks make it smaller.
const BLOCK_BYTES: u32 = 16 * 1024;
/// The state's objects are read one by one and at random, so a read should check few bytes and decompress none.
const OBJECT_BLOCK_BYTES: u32 = 4 * 1024;
/// A node reserves 1,024 descriptors for all of its files.
const OPEN_FILES_MAX: usize = 200;
/// Ingestion has no back-pressure of its own, and fjall's format counts only 255 runs in a level.
const LEVEL_0_TABLES_MAX: usize = 20;
/// Every fourth change rewrites level 1, which has four tables. With fjall's default size, that would be 256 MiB.
const SMALL_TABLE_BYTES: u64 = 4 << 20;
const COMPACTION_POLL_INTERVAL: Duration = Duration::from_millis(20);

/// fjall, on the operating system's files.
#[derive(Clone, Copy, Debug, Default)]
pub struct Fjall;

/// One table. The follower of findings keeps its records in one too.
pub struct FjallTable {
    _sweeper: Sweeper,
    versions: Arc<Versions>,
    keyspace: Keyspace,
    database: Database,
}

struct FjallSnapshot {
    snapshot: Arc<RwLock<Snapshot>>,
    keyspace: Keyspace,
}

fn io_error(error: fjall::Error) -> io::Error {
    match error {
        fjall::Error::Io(error) | fjall::Error::Storage(fjall::LsmError::Io(error)) => error,
        // A write or a compaction has failed, and fjall has not kept the cause.
        poisoned @ fjall::Error::Poisoned => io::Error::new(io::ErrorKind::BrokenPipe, poisoned),
        other => io::Error::other(other),
    }
}

impl Engine for Fjall {
    fn open(&self, disk: &Arc<dyn Disk>, dir: &Path) -> io::Result<Box<dyn Table>> {
        let options = KeyspaceCreateOptions::default()
            .compaction_strategy(Arc::new(Leveled::default()))
            .data_block_size_policy(BlockSizePolicy::all(OBJECT_BLOCK_BYTES))
            .data_block_compression_policy(CompressionPolicy::disabled());

        Ok(Box::new(FjallTable::open_on(disk.as_ref(), dir, options)?))
    }

    fn read_threads(&self) -> usize {
        16
    }
}

impl FjallTable {
    /// Opens the table in a directory, or creates one that suits frequent, small changes.
    ///
    /// # Errors
    /// If the table is damaged, or the disk fails.
    pub fn open(dir: &Path) -> io::Result<Self> {
        let options = KeyspaceCreateOptions::default()
            .compaction_strategy(Arc::new(Leveled::default().with_table_target_size(SMALL_TABLE_BYTES)))
            .data_block_size_policy(BlockSizePolicy::all(BLOCK_BYTES));

        Self::open_on(&FileDisk, dir, options)
    }

    /// A table that exists keeps the options with which it was created.
    fn open_on(disk: &dyn Disk, dir: &Path, options: KeyspaceCreateOptions) -> io::Result<Self> {
        fjall_checks::check(dir)?;
        let builder = Database::builder(dir).worker_threads(1).cache_size(CACHE_BYTES);
        let database = builder.max_cached_files(Some(OPEN_FILES_MAX)).open().map_err(io_error)?;

        // Filters and indexes grow with the table, so they too must go through the cache.
        let options = || {
            options
                .filter_block_pinning_policy(PinningPolicy::all(false))
                .index_block_pinning_policy(PinningPolicy::all(false))
                .filter_block_partitioning_policy(PartitioningPolicy::all(true))
                .index_block_partitioning_policy(PartitioningPolicy::all(true))
        };
        let keyspace = database.keyspace("objects", options).map_err(io_error)?;
        disk.sync_dir(&dir.join("keyspaces"))?;

        let versions = Arc::new(Versions::new(database.clone(), keyspace.clone()));
        let sweeper = Sweeper::start(Arc::clone(&versions))?;
        Ok(Self { _sweeper: sweeper, versions, keyspace, database })
    }

    /// As [`Table::ingest`]. A row without a value is deleted.
    ///
    /// # Errors
    /// If the table is damaged, or the disk fails.
    pub fn change(&self, rows: &mut dyn Iterator<Item = (Vec<u8>, Option<Vec<u8>>)>) -> io::Result<()> {
        let written = self.write(rows);

        // Damage that only a compaction reads would otherwise look like a failing disk forever.
        if matches!(written, Err(fjall::Error::Poisoned)) {
            self.compact().map_err(io_error)?;
        }
        written.map_err(io_error)
    }

    /// Runs one step of compaction.
    fn compact(&self) -> fjall::Result<()> {
        let unread_below = self.database.supervisor.snapshot_tracker.get_seqno_safe_to_gc();
        let strategy = Arc::clone(&self.keyspace.config.compaction_strategy);
        Ok(self.keyspace.tree.compact(strategy as _, unread_below)?)
    }

    fn write(&self, rows: &mut dyn Iterator<Item = (Vec<u8>, Option<Vec<u8>>)>) -> fjall::Result<()> {
        loop {
            // This fails once a compaction has failed.
            self.database.persist(PersistMode::Buffer)?;

            if self.keyspace.l0_table_count() < LEVEL_0_TABLES_MAX {
                break;
            }
            // Only an ingestion starts a step of compaction, so none may be running.
            if self.database.active_compactions() == 0 {
                self.compact()?;
            }
            std::thread::sleep(COMPACTION_POLL_INTERVAL);
        }

        let mut ingestion = self.keyspace.start_ingestion()?;
        for (key, value) in rows {
            match value {
                Some(value) => ingestion.write(key, value)?,
                None => ingestion.write_tombstone(key)?,
            }
        }

        self.versions.publish(|| ingestion.finish())
    }
}

impl Table for FjallTable {
    fn ingest(&self, rows: &mut dyn Iterator<Item = (Vec<u8>, Vec<u8>)>) -> io::Result<()> {
        self.write(&mut rows.map(|(key, value)| (key, Some(value)))).map_err(io_error)
    }

    fn snapshot(&self) -> Box<dyn TableSnapshot> {
        Box::new(FjallSnapshot { snapshot: self.versions.snapshot(), keyspace: self.keyspace.clone() })
    }

    fn disk_bytes(&self) -> u64 {
        self.versions.disk_bytes()
    }
}

impl TableSnapshot for FjallSnapshot {
    fn get(&self, key: &[u8]) -> io::Result<Option<Vec<u8>>> {
        Ok(self.snapshot.read().get(&self.keyspace, key).map_err(io_error)?.map(|value| value.to_vec()))
    }

    fn scan(&self, prefix: &[u8], visit: Visit<'_>) -> io::Result<()> {
        let snapshot = self.snapshot.read();
        for row in snapshot.prefix(&self.keyspace, prefix) {
            let (key, value) = row.into_inner().map_err(io_error)?;
            if !visit(&key, &value) {
                break;
            }
        }
        Ok(())
    }
}
