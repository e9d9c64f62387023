//! The table of the resident objects, in 4,096 buckets of small copy-on-write cells.
//!
//! A view shares every cell with the state that it was taken from. The next change of a cell copies only that
//! cell and the two tables above it, a few hundred pointers. So apply never waits for a view.

use std::collections::BTreeMap;
use std::sync::Arc;

use muniment_core::Suite;

use super::object::Object;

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

/// Objects by encoded key. A clone is a view, which later changes do not affect.
#[derive(Clone, Debug)]
pub(crate) struct Cells {
    groups: Vec<Arc<Group>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct CellId {
    bucket: usize,
    cell: usize,
}

impl CellId {
    pub(crate) fn of(suite: Suite, key: &[u8]) -> Self {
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

impl Cells {
    #[must_use]
    pub(crate) fn new() -> Self {
        let cell = Arc::new(Cell::new());
        let bucket = Arc::new(Bucket { cells: std::array::from_fn(|_| Arc::clone(&cell)) });
        let group = Arc::new(Group { buckets: vec![bucket; GROUP] });
        Self { groups: vec![group; BUCKETS / GROUP] }
    }

    pub(crate) fn get(&self, cell_id: CellId, key: &[u8]) -> Option<&Object> {
        let bucket = &self.groups[cell_id.bucket / GROUP].buckets[cell_id.bucket % GROUP];
        bucket.cells[cell_id.cell].get(key).map(Arc::as_ref)
    }

    /// Keys and objects of one bucket, in no order.
    pub(crate) fn bucket(&self, bucket: usize) -> impl Iterator<Item = (&[u8], &Object)> {
        let bucket = &self.groups[bucket / GROUP].buckets[bucket % GROUP];
        bucket.cells.iter().flat_map(|cell| cell.iter()).map(|(key, object)| (key.as_ref(), object.as_ref()))
    }

    pub(crate) fn cell_mut(&mut self, cell_id: CellId) -> &mut Cell {
        let group = Arc::make_mut(&mut self.groups[cell_id.bucket / GROUP]);
        let bucket = Arc::make_mut(&mut group.buckets[cell_id.bucket % GROUP]);
        Arc::make_mut(&mut bucket.cells[cell_id.cell])
    }
}

#[cfg(test)]
mod tests {
    use muniment_core::BureauNumber;

    use super::*;
    use crate::state::object::BureauCode;

    #[test]
    fn a_view_keeps_its_objects_and_shares_the_rest() {
        let code = |number| Object::BureauCode(BureauCode(BureauNumber(number)));
        let put = |cells: &mut Cells, key: &[u8], number| {
            cells.cell_mut(CellId::of(Suite::Blake3, key)).insert(key.into(), Arc::new(code(number)));
        };
        let (mut cells, key) = (Cells::new(), 17_u32.to_be_bytes());
        (0..5_000_u32).for_each(|key| put(&mut cells, &key.to_be_bytes(), 1));
        let view = cells.clone();
        put(&mut cells, &key, 2);
        assert_eq!(view.get(CellId::of(Suite::Blake3, &key), &key), Some(&code(1)));
        assert_eq!(cells.get(CellId::of(Suite::Blake3, &key), &key), Some(&code(2)));
        let copied = (0..BUCKETS / GROUP)
            .filter(|group| !Arc::ptr_eq(&view.groups[*group], &cells.groups[*group]))
            .count();
        assert_eq!(copied, 1, "one change copies one group");
        let found: usize = (0..BUCKETS).map(|bucket| cells.bucket(bucket).count()).sum();
        assert_eq!(found, 5_000);
    }
}
