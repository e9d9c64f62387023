//! The directory `state/`. It has a numbered directory for each object store: the one in use, one that is
//! being filled, and old ones that views still read.

use std::collections::BTreeMap;
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};

use muniment_core::founding::Founding;
use muniment_state_machine::state::store::Storage;
use muniment_state_machine::{Keep, Ledger, StateView};
use muniment_storage::disk::Disk;
use muniment_storage::ledger::{DumpedState, RecoveryPoint, newest_partial_dump};
use parking_lot::Mutex;

use crate::engine::Engine;
use crate::fjall_engine::Fjall;
use crate::object_store::ObjectStore;

/// The name of the directory in a data directory.
pub const STATE_DIR: &str = "state";
/// The default of [`StateOptions::spill_bytes`].
pub const SPILL_BYTES: u64 = 64 * 1024 * 1024;

/// How a state uses the disk.
#[derive(Clone, Debug)]
pub struct StateOptions {
    /// The storage engine.
    pub engine: Arc<dyn Engine>,
    /// See [`Storage::spill_bytes`].
    pub spill_bytes: u64,
}

impl StateOptions {
    /// The production engine.
    #[must_use]
    pub fn new(spill_bytes: u64) -> Self {
        Self { engine: Arc::new(Fjall), spill_bytes }
    }
}

/// Creates and finds the object stores of one directory, which the caller has locked. Cheap to clone.
#[derive(Clone, Debug)]
pub struct StateDir {
    disk: Arc<dyn Disk>,
    path: PathBuf,
    options: StateOptions,
    /// Every store that was found or created, by number. A number is never used again.
    stores: Arc<Mutex<BTreeMap<u64, Weak<ObjectStore>>>>,
}

/// A state that a start continues from.
#[derive(Debug)]
pub struct Resumed {
    /// The state.
    pub ledger: Ledger,
    /// The partial dump that it was read from.
    pub dump: DumpedState,
}

impl StateDir {
    /// The stores in `state/` below `parent`. Nothing is written.
    #[must_use]
    pub fn new(disk: Arc<dyn Disk>, parent: &Path, options: StateOptions) -> Self {
        let path = parent.join(STATE_DIR);
        // If it cannot be listed, it cannot be written either, and the first spill reports that.
        let numbers =
            disk.list(&path).unwrap_or_default().into_iter().filter_map(|entry| entry.name.parse().ok());
        let stores = numbers.map(|number: u32| (number.into(), Weak::new())).collect();
        Self { disk, path, options, stores: Arc::new(Mutex::new(stores)) }
    }

    /// A new, empty store. Unless it gets a partial dump, it is removed with the last view of its state.
    #[must_use]
    pub fn storage(&self) -> Storage {
        let mut stores = self.stores.lock();
        let number = stores.last_key_value().map_or(1, |(last, _)| last + 1);
        let store = ObjectStore::new(&self.disk, &self.options.engine, self.path.join(number.to_string()));
        stores.insert(number, Arc::downgrade(&store));
        Storage { store, spill_bytes: self.options.spill_bytes }
    }

    /// The state in a full dump, or that of an empty ledger, with a new store.
    ///
    /// # Errors
    /// If the dump is invalid, or the store cannot be written.
    pub fn restore(
        &self,
        founding: &Founding,
        dump: Option<impl io::Read>,
    ) -> Result<Ledger, muniment_state_machine::RestoreError> {
        match dump {
            Some(dump) => Ledger::restore(founding, dump, Keep::InStore(self.storage())),
            None => Ok(Ledger::found(founding).with_storage(self.storage(), None)),
        }
    }

    /// The newest state that a store and its partial dump hold, if it lies between the recovery point's full
    /// dump and that point. All other stores are then removed.
    ///
    /// # Errors
    /// Why there is a partial dump that cannot be used. The caller builds a new store.
    pub fn resume(&self, founding: &Founding, point: &RecoveryPoint) -> Result<Option<Resumed>, String> {
        let Some(position) = point.position else { return Ok(None) };
        let numbers: Vec<u64> = self.stores.lock().keys().rev().copied().collect();

        for number in numbers {
            let dumps = self.path.join(number.to_string()).join("dumps");
            let dump = newest_partial_dump(&*self.disk, &dumps, founding.ledger_id(), position.log_index);
            let is_current =
                |dump: &DumpedState| Some(dump.reference.position) >= point.dump.map(|full| full.position);

            if let Some(dump) = dump.map_err(|error| error.to_string())?.filter(is_current) {
                let ledger =
                    self.read(founding, self.open(number), &dump).map_err(|error| error.to_string())?;
                self.clear_except(Some(number));
                return Ok(Some(Resumed { ledger, dump }));
            }
        }
        Ok(None)
    }

    /// Removes the stores that an earlier start or state used, each as soon as no view reads it.
    pub fn clear(&self) {
        self.clear_except(None);
    }

    fn clear_except(&self, kept: Option<u64>) {
        let stores = self.stores.lock().clone();
        for (number, store) in stores.into_iter().filter(|(number, _)| Some(*number) != kept) {
            match store.upgrade() {
                Some(store) => store.release(),
                // A directory that stays only takes space, and the next start tries again.
                None => drop(self.disk.remove_dir_all(&self.path.join(number.to_string()))),
            }
        }
    }

    /// A store that exists. It is still open if the node reopens its evidence files while it runs.
    fn open(&self, number: u64) -> Arc<ObjectStore> {
        let mut stores = self.stores.lock();
        let slot = stores.entry(number).or_default();
        slot.upgrade().unwrap_or_else(|| {
            let store =
                ObjectStore::new(&self.disk, &self.options.engine, self.path.join(number.to_string()));
            store.is_kept.store(true, Ordering::SeqCst);
            *slot = Arc::downgrade(&store);
            store
        })
    }

    /// Combines a partial dump with its store.
    ///
    /// The dump has every object that changed after the snapshot that it names. So any later snapshot does as
    /// well, unless it has changes of entries after the dump: replay would find those made already.
    fn read(
        &self,
        founding: &Founding,
        store: Arc<ObjectStore>,
        dump: &DumpedState,
    ) -> Result<Ledger, Box<dyn std::error::Error>> {
        let mut reader = dump.reader();
        let mut named = [0; 8];
        reader.read_exact(&mut named)?;
        let named = u64::from_be_bytes(named);
        let dumped_at = Some(dump.reference.position.log_index);

        if named == 0 {
            // The dump has the whole state, and a crash may have interrupted the table's creation.
            store.remove_unopened_table()?;
        }

        let (position, snapshot) = store.reopen()?;
        if position.number < named {
            return Err("the object store is older than its partial dump".into());
        }
        if position.upto > dumped_at {
            return Err("the node stopped between a spill and its partial dump".into());
        }

        let has_all = position.number > named && position.upto == dumped_at;
        let ledger = Ledger::restore(founding, reader, if has_all { Keep::Nothing } else { Keep::InMemory })?;

        *store.dumped_at.lock() = dumped_at;
        Ok(ledger.with_storage(Storage { store, spill_bytes: self.options.spill_bytes }, snapshot))
    }
}

/// Ensures that no start uses a state's store, and removes it with its last view.
pub fn discard(state: &StateView) {
    ObjectStore::of(state.store()).into_iter().for_each(ObjectStore::release);
}

/// Whether a write to a state's store is under way or has failed. Only a write can fail for lack of space.
#[must_use]
pub fn has_unfinished_write(state: &StateView) -> bool {
    ObjectStore::of(state.store()).is_some_and(|store| store.has_unfinished_write.load(Ordering::SeqCst))
}

/// The length of the files of a state's store.
#[must_use]
pub fn disk_bytes(state: &StateView) -> u64 {
    ObjectStore::of(state.store()).map_or(0, ObjectStore::disk_bytes)
}
