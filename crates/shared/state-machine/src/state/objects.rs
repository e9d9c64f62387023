//! The state's objects. Those of the [`Resident`] types are in memory. The others are in up to three layers,
//! of which the newest that has a key decides: the changed objects, those of a spill, and the object store.

use std::marker::PhantomData;
use std::sync::Arc;

use muniment_core::{LogIndex, Suite};

use super::base::Base;
use super::cells::{CellId, Cells};
use super::journal::Journal;
use super::loaded::Loaded;
use super::object::{Entity, Object, Resident, encode_key, is_stored};
use super::spill::Spill;
use super::store::{Storage, Store, StoreFault, StoreSnapshot};

/// At this many times [`Storage::spill_bytes`], a change waits for the store. One spill in the background and
/// the changes for the next stay below it.
const SPILLS_IN_MEMORY_MAX: u64 = 3;

/// The state's objects. A clone is a view, which later changes do not affect.
#[derive(Clone, Debug)]
pub(crate) struct Objects {
    pub(super) suite: Suite,
    resident: Cells,
    /// The cell of each key that is only a prefix. Most records read such objects, and need not hash their keys.
    singletons: Arc<[CellId]>,
    changed: Journal,
    pub(super) spill: Option<Arc<Spill>>,
    pub(super) base: Option<Arc<Base>>,
    /// Without it, all objects stay in memory.
    pub(crate) storage: Option<Storage>,
}

/// A key with its cell, which saves hashing the key on each access.
#[derive(Clone, Debug)]
pub(crate) struct Located<E> {
    key: Arc<[u8]>,
    cell_id: CellId,
    entity: PhantomData<E>,
}

impl Objects {
    #[must_use]
    pub(crate) fn new(suite: Suite) -> Self {
        let resident = Cells::new();
        let singletons = (0..=u8::MAX).map(|prefix| CellId::of(suite, &[prefix])).collect();
        let changed = Journal::new(suite);
        Self { suite, resident, singletons, changed, spill: None, base: None, storage: None }
    }

    fn cell_id(&self, key: &[u8]) -> CellId {
        match key {
            [prefix] => self.singletons[usize::from(*prefix)],
            _ => CellId::of(self.suite, key),
        }
    }

    #[must_use]
    pub(crate) fn get<E: Resident>(&self, key: &E::Key) -> Option<&E> {
        let key = encode_key::<E>(key);
        self.resident.get(self.cell_id(&key), &key).and_then(E::of)
    }

    /// An object of any type. `loaded` keeps it if it comes from the store, and records a fault.
    pub(super) fn load<'a, E: Entity>(&'a self, key: &E::Key, loaded: &'a Loaded) -> Option<&'a E> {
        let key = encode_key::<E>(key);
        if !is_stored(E::PREFIX) {
            return self.resident.get(self.cell_id(&key), &key).and_then(E::of);
        }

        let from_store = || {
            let base = self.base.as_ref()?;
            loaded.get_or_load(&key, || base.get(&key))
        };
        self.unspilled(&key).or_else(from_store).and_then(E::of)
    }

    /// An object of a stored type, if memory has a newer version than the store.
    pub(super) fn unspilled(&self, key: &[u8]) -> Option<&Object> {
        self.changed.get(key).or_else(|| self.spill.as_ref()?.objects.get(key))
    }

    /// Finds the cell of a key, whether or not its object exists.
    pub(crate) fn locate<E: Resident>(&self, key: &E::Key) -> Located<E> {
        let key = encode_key::<E>(key);
        let cell_id = CellId::of(self.suite, &key);
        Located { key: key.into(), cell_id, entity: PhantomData }
    }

    pub(crate) fn get_located<E: Resident>(&self, located: &Located<E>) -> Option<&E> {
        self.resident.get(located.cell_id, &located.key).and_then(E::of)
    }

    pub(crate) fn put<E: Entity>(&mut self, key: &E::Key, entity: E) {
        self.put_encoded(&encode_key::<E>(key), entity.into_object());
    }

    /// Sets the object of an encoded key, and returns whether it is a new resident one.
    pub(crate) fn put_encoded(&mut self, key: &[u8], object: Object) -> bool {
        if is_stored(key[0]) {
            self.changed.put(key, object);
            return false;
        }

        let cell = self.resident.cell_mut(CellId::of(self.suite, key));
        cell.insert(key.into(), Arc::new(object)).is_none()
    }

    pub(crate) fn remove<E: Resident>(&mut self, key: &E::Key) {
        let key = encode_key::<E>(key);
        self.resident.cell_mut(CellId::of(self.suite, &key)).remove(key.as_slice());
    }

    /// Changes a key's object in place, starting from the default if absent. Copies only if a view holds it.
    pub(crate) fn update<E: Resident + Default>(
        &mut self,
        located: &Located<E>,
        change: impl FnOnce(&mut E),
    ) {
        let cell = self.resident.cell_mut(located.cell_id);
        let key = Arc::clone(&located.key);
        let object = cell.entry(key).or_insert_with(|| Arc::new(E::default().into_object()));
        change(E::of_mut(Arc::make_mut(object)).expect("a key's prefix is that of its object's type"));
    }

    /// The keys and objects of one bucket that are in memory, ascending by key.
    pub(super) fn in_memory(&self, bucket: usize) -> Vec<(&[u8], &Object)> {
        let spilling = self.spill.iter().flat_map(|spill| spill.objects.bucket(bucket));
        let mut objects: Vec<_> =
            self.resident.bucket(bucket).chain(self.changed.bucket(bucket)).chain(spilling).collect();
        // The sort is stable, so the newer of two versions is kept.
        objects.sort_by_key(|(key, _)| *key);
        objects.dedup_by_key(|(key, _)| *key);
        objects
    }

    /// The memory of the objects that the store does not have yet.
    pub(super) fn unspilled_bytes(&self) -> u64 {
        self.changed.bytes() + self.spill.as_ref().map_or(0, |spill| spill.objects.bytes())
    }

    pub(crate) fn store(&self) -> Option<&Arc<dyn Store>> {
        self.storage
            .as_ref()
            .filter(|_| self.spill.is_some() || self.base.is_some())
            .map(|storage| &storage.store)
    }

    pub(crate) fn is_spill_due(&self) -> bool {
        self.storage.as_ref().is_some_and(|storage| self.changed.bytes() >= storage.spill_bytes)
    }

    /// Sets the changed objects aside for the store, after waiting for the previous spill.
    pub(crate) fn begin_spill(&mut self, upto: Option<LogIndex>) -> Result<Option<Arc<Spill>>, StoreFault> {
        self.end_spill()?;
        let Some(Storage { store, .. }) = &self.storage else { return Ok(None) };
        self.spill = Some(Arc::new(Spill::new(self.changed.take(), store, upto)));
        Ok(self.spill.clone())
    }

    /// Drops the objects of a spill from memory, after running it or waiting for it.
    pub(crate) fn end_spill(&mut self) -> Result<(), StoreFault> {
        if let Some(spill) = &self.spill {
            self.base = Some(Arc::new(Base::new(self.suite, &spill.store, spill.ingest().clone()?)));
            self.spill = None;
        }
        Ok(())
    }

    pub(crate) const fn is_spilling(&self) -> bool {
        self.spill.is_some()
    }

    pub(crate) fn has_spill_ended(&self) -> bool {
        self.spill.as_ref().is_some_and(|spill| spill.has_ended())
    }

    /// Spills at once, on this thread.
    pub(super) fn spill_now(&mut self, upto: Option<LogIndex>) -> Result<(), StoreFault> {
        self.begin_spill(upto)?;
        self.end_spill()
    }

    /// Spills at once if the objects in memory have reached their limit.
    pub(super) fn make_room(&mut self, upto: Option<LogIndex>) -> Result<(), StoreFault> {
        let limit =
            self.storage.as_ref().map(|storage| storage.spill_bytes.saturating_mul(SPILLS_IN_MEMORY_MAX));
        if limit.is_some_and(|limit| self.unspilled_bytes() >= limit) { self.spill_now(upto) } else { Ok(()) }
    }

    /// Continues with a store that has the objects that memory lacks.
    pub(crate) fn attach(&mut self, storage: Storage, snapshot: Option<Arc<dyn StoreSnapshot>>) {
        self.base = snapshot.map(|snapshot| Arc::new(Base::new(self.suite, &storage.store, snapshot)));
        self.changed.free_through(&storage.store);
        self.storage = Some(storage);
    }
}
