//! The state's objects, in 4,096 buckets of small copy-on-write cells.
//!
//! A view shares every cell with the state that it was taken from. The next change of a cell copies only that
//! cell and the two tables above it, a few hundred pointers. So apply never waits for a view.

use std::collections::BTreeMap;
use std::marker::PhantomData;
use std::sync::Arc;

use muniment_core::Suite;

use super::object::{Entity, Object, encode_key};

/// Buckets: the first 12 bits of H(key).
pub(crate) const BUCKETS: usize = 4_096;
/// Buckets of one group.
const GROUP: usize = 64;
/// Cells of one bucket: the next 4 bits of H(key).
const CELLS: usize = 16;

pub(crate) type Cell = BTreeMap<Arc<[u8]>, Arc<Object>>;

#[derive(Clone, Debug)]
struct Bucket {
    cells: [Arc<Cell>; CELLS],
}

#[derive(Clone, Debug)]
struct Group {
    buckets: Vec<Arc<Bucket>>,
}

/// The state's objects. A clone is a view, which later changes do not affect.
#[derive(Clone, Debug)]
pub(crate) struct Objects {
    suite: Suite,
    groups: Vec<Arc<Group>>,
}

/// A key with its cell, which saves hashing the key on each access.
#[derive(Clone, Debug)]
pub(crate) struct Located<E> {
    key: Arc<[u8]>,
    cell_id: CellId,
    entity: PhantomData<E>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct CellId {
    bucket: usize,
    cell: usize,
}

impl CellId {
    fn of(suite: Suite, key: &[u8]) -> Self {
        let hash = suite.hash(&[key]).0;
        let bucket = usize::from(hash[0]) << 4 | usize::from(hash[1] >> 4);
        Self { bucket, cell: usize::from(hash[1] & 0x0f) }
    }
}

/// The bucket of an encoded key: the first 12 bits of H(key).
#[must_use]
pub(crate) fn bucket_of(suite: Suite, key: &[u8]) -> usize {
    CellId::of(suite, key).bucket
}

impl Objects {
    #[must_use]
    pub(crate) fn new(suite: Suite) -> Self {
        let cell = Arc::new(Cell::new());
        let bucket = Arc::new(Bucket { cells: std::array::from_fn(|_| Arc::clone(&cell)) });
        let group = Arc::new(Group { buckets: vec![bucket; GROUP] });
        Self { suite, groups: vec![group; BUCKETS / GROUP] }
    }

    #[must_use]
    pub(crate) fn get<E: Entity>(&self, key: &E::Key) -> Option<&E> {
        let key = encode_key::<E>(key);
        self.cell(CellId::of(self.suite, &key)).get(key.as_slice()).and_then(|object| E::of(object))
    }

    /// Finds the cell of a key, whether or not its object exists.
    pub(crate) fn locate<E: Entity>(&self, key: &E::Key) -> Located<E> {
        let key = encode_key::<E>(key);
        let cell_id = CellId::of(self.suite, &key);
        Located { key: key.into(), cell_id, entity: PhantomData }
    }

    pub(crate) fn get_located<E: Entity>(&self, located: &Located<E>) -> Option<&E> {
        self.cell(located.cell_id).get(&located.key).and_then(|object| E::of(object))
    }

    pub(crate) fn put<E: Entity>(&mut self, key: &E::Key, entity: E) {
        self.put_encoded(encode_key::<E>(key), entity.into_object());
    }

    /// Sets the object of an encoded key, and returns whether it is new.
    pub(crate) fn put_encoded(&mut self, key: Vec<u8>, object: Object) -> bool {
        let cell_id = CellId::of(self.suite, &key);
        self.cell_mut(cell_id).insert(key.into(), Arc::new(object)).is_none()
    }

    pub(crate) fn remove<E: Entity>(&mut self, key: &E::Key) {
        let key = encode_key::<E>(key);
        let cell_id = CellId::of(self.suite, &key);
        self.cell_mut(cell_id).remove(key.as_slice());
    }

    /// Changes a key's object in place, starting from the default if absent. Copies only if a view holds it.
    pub(crate) fn update<E: Entity + Default>(&mut self, located: &Located<E>, change: impl FnOnce(&mut E)) {
        let cell = self.cell_mut(located.cell_id);
        let key = Arc::clone(&located.key);
        let object = cell.entry(key).or_insert_with(|| Arc::new(E::default().into_object()));
        change(E::of_mut(Arc::make_mut(object)).expect("a key's prefix is that of its object's type"));
    }

    /// Keys and objects of one bucket, in no order.
    pub(crate) fn bucket(&self, bucket: usize) -> impl Iterator<Item = (&[u8], &Object)> {
        let bucket = &self.groups[bucket / GROUP].buckets[bucket % GROUP];
        bucket.cells.iter().flat_map(|cell| cell.iter()).map(|(key, object)| (key.as_ref(), object.as_ref()))
    }

    fn cell(&self, cell_id: CellId) -> &Cell {
        &self.groups[cell_id.bucket / GROUP].buckets[cell_id.bucket % GROUP].cells[cell_id.cell]
    }

    fn cell_mut(&mut self, cell_id: CellId) -> &mut Cell {
        let group = Arc::make_mut(&mut self.groups[cell_id.bucket / GROUP]);
        let bucket = Arc::make_mut(&mut group.buckets[cell_id.bucket % GROUP]);
        Arc::make_mut(&mut bucket.cells[cell_id.cell])
    }
}

#[cfg(test)]
mod tests {
    use muniment_core::{BureauNumber, LeafIndex};

    use super::*;
    use crate::state::entities::Matter;
    use crate::state::object::Case;

    #[test]
    fn a_view_keeps_its_objects_and_shares_the_rest() {
        let mut objects = Objects::new(Suite::Blake3);
        let matter = |ended| Case(Matter { submitter: BureauNumber(1), ended });
        (0..5_000).for_each(|leaf| objects.put(&LeafIndex(leaf), matter(None)));
        let view = objects.clone();
        objects.put(&LeafIndex(17), matter(Some(LeafIndex(18))));
        assert_eq!(view.get::<Case>(&LeafIndex(17)), Some(&matter(None)));
        assert_eq!(objects.get::<Case>(&LeafIndex(17)), Some(&matter(Some(LeafIndex(18)))));
        let copied = (0..BUCKETS / GROUP)
            .filter(|group| !Arc::ptr_eq(&view.groups[*group], &objects.groups[*group]))
            .count();
        assert_eq!(copied, 1, "one change copies one group");
        let found: usize = (0..BUCKETS).map(|bucket| objects.bucket(bucket).count()).sum();
        assert_eq!(found, 5_000);
    }
}
