//! One object store: a table, the position that it has reached, and its first fault.

use std::any::Any;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::time::{Duration, Instant};
use std::{fmt, io, thread};

use muniment_core::LogIndex;
use muniment_core::reader::Reader;
use muniment_state_machine::StoreFault;
use muniment_state_machine::state::store::{Store, StoreSnapshot, Visit};
use muniment_storage::disk::Disk;
use parking_lot::Mutex;

use crate::engine::{Engine, Table, TableSnapshot};

/// The key of the store's [`Position`]. It sorts after all buckets, so each ingestion can end with it.
const POSITION_KEY: [u8; 2] = [0xff; 2];
/// Fewer reads than this do not repay starting a thread.
const READS_PER_THREAD_MIN: usize = 8;
/// A read that takes this long has probably waited for the disk.
const SLOW_READ: Duration = Duration::from_micros(100);
/// Freeing fewer bytes than this does not repay starting a thread.
const FREED_BYTES_MIN: u64 = 4 * 1024 * 1024;

/// How far a store has come. It is written atomically with the objects.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Position {
    /// The number of ingestions.
    pub(crate) number: u64,
    /// No object has a change of a later entry.
    pub(crate) upto: Option<LogIndex>,
}

/// A directory of `state/`. Nothing is written to it until the first spill.
pub(crate) struct ObjectStore {
    this: Weak<Self>,
    disk: Arc<dyn Disk>,
    engine: Arc<dyn Engine>,
    dir: PathBuf,
    table: OnceLock<Box<dyn Table>>,
    /// Locked only to copy or set it, like the next.
    position: Mutex<Position>,
    /// The entry of the newest partial dump that was begun.
    pub(crate) dumped_at: Mutex<Option<LogIndex>>,
    /// Held during an ingestion, and while a snapshot is matched with its position.
    writing: Mutex<()>,
    fault: OnceLock<StoreFault>,
    /// Whether an ingestion has begun, and has not succeeded.
    pub(crate) has_unfinished_write: AtomicBool,
    /// Whether a start may need the directory. Otherwise it is removed with the last view of the store.
    pub(crate) is_kept: AtomicBool,
}

struct Snapshot {
    rows: Box<dyn TableSnapshot>,
    number: u64,
    store: Arc<ObjectStore>,
}

impl ObjectStore {
    pub(crate) fn new(disk: &Arc<dyn Disk>, engine: &Arc<dyn Engine>, dir: PathBuf) -> Arc<Self> {
        Arc::new_cyclic(|this| Self {
            this: this.clone(),
            disk: Arc::clone(disk),
            engine: Arc::clone(engine),
            dir,
            table: OnceLock::new(),
            position: Mutex::default(),
            dumped_at: Mutex::default(),
            writing: Mutex::default(),
            fault: OnceLock::new(),
            has_unfinished_write: AtomicBool::new(false),
            is_kept: AtomicBool::new(false),
        })
    }

    /// The store that a state has begun to use.
    pub(crate) fn of(store: Option<&Arc<dyn Store>>) -> Option<&Self> {
        (&**store? as &dyn Any).downcast_ref()
    }

    pub(crate) fn dumps_dir(&self) -> PathBuf {
        self.dir.join("dumps")
    }

    pub(crate) fn position(&self) -> Position {
        *self.position.lock()
    }

    pub(crate) fn disk_bytes(&self) -> u64 {
        self.table.get().map_or(0, |table| table.disk_bytes())
    }

    /// Opens the table that an earlier run wrote, and returns its content. `None` if that is empty.
    pub(crate) fn reopen(&self) -> Result<(Position, Option<Arc<dyn StoreSnapshot>>), StoreFault> {
        let _guard = self.writing.lock();
        self.guarded("open", || {
            let rows = self.table()?.snapshot();
            let Some(value) = rows.get(&POSITION_KEY)? else { return Ok((Position::default(), None)) };
            let mut reader = Reader::new(&value);
            let [number, upto] = [reader.u64(), reader.u64()].map(|read| read.map_err(io::Error::other));
            let position = Position { number: number?, upto: Some(LogIndex(upto?)) };
            *self.position.lock() = position;
            Ok((position, Some(self.snapshot(rows, position))))
        })
    }

    /// Removes a table that this process has not opened.
    pub(crate) fn remove_unopened_table(&self) -> Result<(), StoreFault> {
        self.guarded("empty", || match self.table.get() {
            Some(_) => Ok(()),
            None => ignore_absent(self.disk.remove_dir_all(&self.dir.join("objects"))),
        })
    }

    /// Ensures that no start uses this store. Its views may still read it.
    pub(crate) fn release(&self) {
        self.is_kept.store(false, Ordering::SeqCst);
        // If this fails or is lost, a start finds the store's fault again, or that its dump is outdated.
        self.disk.remove_dir_all(&self.dumps_dir()).and_then(|()| self.disk.sync_dir(&self.dir)).ok();
    }

    /// The caller holds `writing`.
    fn table(&self) -> io::Result<&dyn Table> {
        if let Some(table) = self.table.get() {
            return Ok(&**table);
        }
        let dir = self.dir.join("objects");
        self.disk.create_dir_all(&dir)?;
        self.disk.sync_dir(&self.dir)?;
        let table = self.engine.open(&self.disk, &dir)?;
        Ok(&**self.table.get_or_init(|| table))
    }

    fn snapshot(&self, rows: Box<dyn TableSnapshot>, position: Position) -> Arc<dyn StoreSnapshot> {
        let store = self.this.upgrade().expect("a store is used through its `Arc`");
        Arc::new(Snapshot { rows, number: position.number, store })
    }

    /// Turns an error or a panic of the engine into the store's fault. A panic that reached the rules would
    /// flag the record on this member alone.
    fn guarded<T>(&self, action: &str, work: impl FnOnce() -> io::Result<T>) -> Result<T, StoreFault> {
        self.fault().map_or(Ok(()), Err)?;
        let done = catch_unwind(AssertUnwindSafe(work));
        let done = done.unwrap_or_else(|_| Err(io::Error::other("the storage engine panicked")));
        done.map_err(|error| self.fail(format!("cannot {action} {}: {error}", self.dir.display())))
    }
}

fn ignore_absent(result: io::Result<()>) -> io::Result<()> {
    result.or_else(|error| if error.kind() == io::ErrorKind::NotFound { Ok(()) } else { Err(error) })
}

impl Store for ObjectStore {
    fn free(&self, objects: Box<dyn Send>, bytes: u64) {
        if bytes >= FREED_BYTES_MIN {
            // If the thread cannot start, they are freed here.
            thread::Builder::new().name("muniment-free".to_owned()).spawn(move || drop(objects)).ok();
        }
    }

    fn ingest(
        &self,
        objects: &mut dyn Iterator<Item = (Vec<u8>, Vec<u8>)>,
        upto: Option<LogIndex>,
    ) -> Result<Arc<dyn StoreSnapshot>, StoreFault> {
        let _guard = self.writing.lock();
        self.guarded("write", || {
            self.has_unfinished_write.store(true, Ordering::SeqCst);
            let table = self.table()?;
            let position = Position { number: self.position().number + 1, upto };
            // The parts of a dump do not overlap without this row, so they need no merging.
            let row = upto.map(|upto| {
                (POSITION_KEY.to_vec(), [position.number, upto.0].map(u64::to_be_bytes).concat())
            });
            table.ingest(&mut objects.chain(row))?;

            self.has_unfinished_write.store(false, Ordering::SeqCst);
            *self.position.lock() = position;
            Ok(self.snapshot(table.snapshot(), position))
        })
    }

    fn fault(&self) -> Option<StoreFault> {
        self.fault.get().cloned()
    }

    fn fail(&self, what: String) -> StoreFault {
        self.fault.get_or_init(|| StoreFault(what)).clone()
    }
}

impl Drop for ObjectStore {
    fn drop(&mut self) {
        let is_used = self.table.take().is_some() || self.dumped_at.get_mut().is_some();
        if is_used && !*self.is_kept.get_mut() {
            // The next start removes a directory that stays.
            self.disk.remove_dir_all(&self.dir).ok();
        }
    }
}

impl StoreSnapshot for Snapshot {
    fn number(&self) -> u64 {
        self.number
    }

    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, StoreFault> {
        self.store.guarded("read", || self.rows.get(key))
    }

    fn scan(&self, prefix: &[u8], visit: Visit<'_>) -> Result<(), StoreFault> {
        self.store.guarded("read", || self.rows.scan(prefix, visit))
    }

    fn in_parallel(&self, count: usize, read: &(dyn Fn(usize) + Sync)) {
        let next = AtomicUsize::new(0);
        let numbers = || {
            let numbers = std::iter::repeat_with(|| next.fetch_add(1, Ordering::Relaxed));
            numbers.take_while(|number| *number < count)
        };
        let help = || numbers().for_each(read);

        // Most reads are served from memory, and cost less than starting a thread. So each slow one starts one.
        let mut threads_left =
            self.store.engine.read_threads().min(count / READS_PER_THREAD_MIN).saturating_sub(1);
        thread::scope(|scope| {
            for number in numbers() {
                let started = Instant::now();
                read(number);

                if threads_left > 0 && started.elapsed() >= SLOW_READ {
                    threads_left -= 1;
                    // If a thread cannot start, the others do its work.
                    thread::Builder::new()
                        .name("muniment-prefetch".to_owned())
                        .spawn_scoped(scope, help)
                        .ok();
                }
            }
        });
    }
}

impl fmt::Debug for ObjectStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ObjectStore").field("dir", &self.dir).finish_non_exhaustive()
    }
}

impl fmt::Debug for Snapshot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "snapshot {} of {:?}", self.number, self.store)
    }
}
