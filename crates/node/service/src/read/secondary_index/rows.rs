//! A block's rows of digests and submissions.
//!
//! One sled key per leaf would cost more than everything else that a node does with a record. So a row has all
//! names of a block that share one byte. Its key is that byte and the block's first leaf (u64).
//!
//! - `digests-G`: each name is a record digest's first 16 bytes, followed by the leaf's offset (u32).
//! - `requests-G`: each name is a submitter and a request ID, followed by the offset of the submission's first
//!   leaf (u32).
//!
//! G numbers ranges of 2^24 leaves, so that pruning can drop whole trees.

use muniment_core::{BureauNumber, Hash, LeafIndex, RequestId};

use super::database::{Database, DatabaseError};
use super::span::{Layout, Span};
use super::summary::Family;
use super::tail::{Buckets, DIGEST_KEY_BYTES, NewRows, REQUEST_KEY_BYTES};

/// Leaves of one generation of trees, as a power of two.
const GENERATION_BITS: u32 = 24;

/// A name of a leaf: a digest prefix, or a submitter and request ID.
pub(super) trait RowKey: AsRef<[u8]> + PartialEq + for<'a> TryFrom<&'a [u8]> {
    const FAMILY: Family;
    const TREE_PREFIX: &str;

    /// The key in summaries. Its first byte spreads names evenly over the buckets.
    fn short(&self) -> u32;

    fn bucket(&self) -> u8 {
        self.short().to_be_bytes()[0]
    }
}

impl RowKey for [u8; DIGEST_KEY_BYTES] {
    const FAMILY: Family = Family::Digests;
    const TREE_PREFIX: &str = "digests";

    fn short(&self) -> u32 {
        u32::from_be_bytes([self[0], self[1], self[2], self[3]])
    }
}

impl RowKey for [u8; REQUEST_KEY_BYTES] {
    const FAMILY: Family = Family::Requests;
    const TREE_PREFIX: &str = "requests";

    /// A request id begins with its time and ends with random bytes (RFC 9562 5.7).
    fn short(&self) -> u32 {
        u32::from(self[REQUEST_KEY_BYTES - 1]) << 24 | crc32c::crc32c(self) >> 8
    }
}

/// The first bytes of a record digest.
pub(super) fn digest_key(digest: &Hash) -> [u8; DIGEST_KEY_BYTES] {
    std::array::from_fn(|at| digest.0[at])
}

pub(super) fn request_key(submitter: BureauNumber, id: &RequestId) -> [u8; REQUEST_KEY_BYTES] {
    let mut name = [0; REQUEST_KEY_BYTES];
    name[..4].copy_from_slice(&submitter.0.to_be_bytes());
    name[4..].copy_from_slice(&id.0);
    name
}

/// The tree that has one kind of a block's rows.
pub(super) fn tree_of(prefix: &str, block: Span) -> String {
    format!("{prefix}-{:08x}", block.first >> GENERATION_BITS)
}

/// The rows of one block.
pub(super) struct Rows<'a> {
    pub(super) database: &'a Database,
    pub(super) layout: Layout,
    pub(super) block: Span,
    /// Releases up to 0.4.0 stored no empty rows. A block has too many digests for any of theirs to be empty.
    pub(super) may_lack_requests: bool,
}

impl Rows<'_> {
    /// Inserts all rows, empty ones too. sled skips damaged parts of its log silently, so a row that is missing
    /// must mean damage.
    pub(super) fn insert(&self, rows: &NewRows) -> Result<(), DatabaseError> {
        self.insert_buckets(&rows.digests)?;
        self.insert_buckets(&rows.requests)
    }

    fn insert_buckets<N: RowKey>(&self, buckets: &Buckets<N>) -> Result<(), DatabaseError> {
        let tree = tree_of(N::TREE_PREFIX, self.block);

        for (row, names) in (0..=u8::MAX).zip(buckets.rows(self.layout)) {
            let mut value = Vec::new();
            for (name, leaf) in names {
                let offset =
                    leaf.0.checked_sub(self.block.first).and_then(|offset| u32::try_from(offset).ok());
                let offset = offset.ok_or_else(|| self.database.fail("a leaf lies outside its block"))?;
                value.extend_from_slice(name.as_ref());
                value.extend_from_slice(&offset.to_be_bytes());
            }

            self.database.insert(&tree, &self.key(row), &value)?;
        }
        Ok(())
    }

    /// The leaves with a name, ascending.
    pub(super) fn leaves_of<N: RowKey>(&self, name: &N) -> Result<Vec<LeafIndex>, DatabaseError> {
        self.read(name.short(), |found: N, leaf| (found == *name).then_some(leaf))
    }

    /// The short keys in the same row as `key`.
    pub(super) fn keys_beside<N: RowKey>(&self, key: u32) -> Result<Vec<u32>, DatabaseError> {
        self.read(key, |name: N, _| Some(name.short()))
    }

    fn read<N: RowKey, T>(
        &self,
        key: u32,
        select: impl Fn(N, LeafIndex) -> Option<T>,
    ) -> Result<Vec<T>, DatabaseError> {
        let row = self.key(self.layout.row_of(key));
        let Some(value) = self.database.get(&tree_of(N::TREE_PREFIX, self.block), &row)? else {
            let was_empty = N::FAMILY == Family::Requests && self.may_lack_requests;
            return if was_empty { Ok(Vec::new()) } else { Err(self.database.fail("it has lost a row")) };
        };

        let malformed = || self.database.fail("one of its blocks cannot be read");
        let mut selected = Vec::new();
        for entry in value.chunks(size_of::<N>() + size_of::<u32>()) {
            let (name, offset) = entry.split_last_chunk().ok_or_else(malformed)?;
            let name = N::try_from(name).map_err(|_| malformed())?;
            let leaf = LeafIndex(self.block.first + u64::from(u32::from_be_bytes(*offset)));
            selected.extend(select(name, leaf));
        }
        Ok(selected)
    }

    /// The row's number comes first, so that a lookup reads neighbouring keys.
    fn key(&self, row: u8) -> Vec<u8> {
        [&[row][..], &self.block.first.to_be_bytes()].concat()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use muniment_core::Suite;

    use super::*;

    fn digest(leaf: u64) -> Hash {
        Suite::Blake3.hash(&[&leaf.to_be_bytes()])
    }

    fn request(leaf: u64) -> [u8; REQUEST_KEY_BYTES] {
        let random = std::array::from_fn(|at| digest(leaf).0[at]);
        request_key(BureauNumber(7), &RequestId::new(muniment_core::UnixMillis(leaf), random))
    }

    fn block(leaves: std::ops::Range<u64>) -> NewRows {
        let mut rows = NewRows::default();
        for leaf in leaves.map(LeafIndex) {
            rows.digest(&digest(leaf.0), leaf);
            rows.request(&request(leaf.0), leaf);
        }
        rows
    }

    fn rows_at(database: &Database, leaf: u64) -> Rows<'_> {
        Rows {
            database,
            layout: Layout::STANDARD,
            block: Layout::STANDARD.block_of(leaf),
            may_lack_requests: true,
        }
    }

    #[test]
    fn every_row_is_found_after_a_repeated_insertion() {
        let dir = tempfile::tempdir().unwrap();
        let database = Database::open(dir.path(), &Arc::default()).unwrap();
        let late = 1 << GENERATION_BITS;
        let blocks = [0..700, 65_536..66_000, late..late + 40, 0..700];
        for leaves in &blocks {
            rows_at(&database, leaves.start).insert(&block(leaves.clone())).unwrap();
        }

        for leaf in blocks.into_iter().flatten() {
            let rows = rows_at(&database, leaf);
            assert_eq!(rows.leaves_of(&digest_key(&digest(leaf))).unwrap(), [LeafIndex(leaf)]);
            assert_eq!(rows.leaves_of(&request(leaf)).unwrap(), [LeafIndex(leaf)]);
        }
        assert_eq!(rows_at(&database, 0).leaves_of(&digest_key(&digest(700))).unwrap(), []);
    }

    #[test]
    fn rows_of_released_nodes_are_read_and_a_truncated_one_fails_the_database() {
        let dir = tempfile::tempdir().unwrap();
        let database = Database::open(dir.path(), &Arc::default()).unwrap();
        let rows = rows_at(&database, 65_536);
        let store = |tree, bucket, name: &[u8]| {
            database
                .insert(tree, &[bucket, 0, 0, 0, 0, 0, 1, 0, 0], &[name, &[0, 0, 0, 9]].concat())
                .unwrap();
        };

        let name = digest_key(&digest(9));
        store("digests-00000000", name[0], &name);
        store("requests-00000000", request(9)[19], &request(9));
        assert_eq!(rows.leaves_of(&name).unwrap(), [LeafIndex(65_545)]);
        assert_eq!(rows.leaves_of(&request(9)).unwrap(), [LeafIndex(65_545)]);
        assert_eq!(rows.leaves_of(&request(10)).unwrap(), []);

        store("digests-00000000", name[0], &name[1..]);
        rows.leaves_of(&name).unwrap_err();
        assert_eq!(database.failure(), Some("one of its blocks cannot be read"));
    }

    #[test]
    fn a_leaf_outside_its_block_fails_the_database() {
        let dir = tempfile::tempdir().unwrap();
        let database = Database::open(dir.path(), &Arc::default()).unwrap();

        rows_at(&database, 65_536).insert(&block(65_535..65_537)).unwrap_err();
        assert_eq!(database.failure(), Some("a leaf lies outside its block"));
    }
}
