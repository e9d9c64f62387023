//! The rows of the newest leaves, kept in memory until their block is written to the database.

use std::mem::take;
use std::sync::Arc;

use muniment_core::{Hash, LeafIndex};
use parking_lot::Mutex;

use super::rows::{RowKey, digest_key};
use super::span::Layout;

/// The length of the record digest prefix that a row stores.
pub(super) const DIGEST_KEY_BYTES: usize = 16;
/// The length of a submission's key: the submitter (u32) and the request ID.
pub(super) const REQUEST_KEY_BYTES: usize = 20;

/// Rows of one kind, in 256 buckets by one byte of their key.
#[derive(Clone, Debug)]
pub(super) struct Buckets<N>(Vec<Vec<(N, LeafIndex)>>);

#[derive(Clone, Debug, Default)]
pub(super) struct NewRows {
    pub(super) digests: Buckets<[u8; DIGEST_KEY_BYTES]>,
    pub(super) requests: Buckets<[u8; REQUEST_KEY_BYTES]>,
}

/// The newest rows, shared with readers. Only the indexer adds to them.
#[derive(Debug, Default)]
pub(super) struct Tail(Mutex<State>);

/// Locked for one insertion, search or swap.
#[derive(Debug, Default)]
struct State {
    newest: NewRows,
    /// The rows that are being written to the database.
    closing: Option<Arc<NewRows>>,
}

impl<N> Default for Buckets<N> {
    fn default() -> Self {
        Self((0..256).map(|_| Vec::new()).collect())
    }
}

impl<N: RowKey> Buckets<N> {
    fn add(&mut self, key: N, leaf: LeafIndex) {
        self.0[usize::from(key.bucket())].push((key, leaf));
    }

    fn leaves_of(&self, key: &N) -> impl Iterator<Item = LeafIndex> {
        let bucket = self.0[usize::from(key.bucket())].iter();
        bucket.filter(move |(found, _)| found == key).map(|(_, leaf)| *leaf)
    }

    /// The names of each stored row.
    pub(super) fn rows(&self, layout: Layout) -> impl Iterator<Item = impl Iterator<Item = &(N, LeafIndex)>> {
        self.0.chunks(layout.buckets_per_row()).map(|buckets| buckets.iter().flatten())
    }
}

impl NewRows {
    pub(super) fn digest(&mut self, digest: &Hash, leaf: LeafIndex) {
        self.digests.add(digest_key(digest), leaf);
    }

    pub(super) fn request(&mut self, key: &[u8; REQUEST_KEY_BYTES], first: LeafIndex) {
        self.requests.add(*key, first);
    }
}

impl Tail {
    pub(super) fn add(&self, add: impl FnOnce(&mut NewRows)) {
        add(&mut self.0.lock().newest);
    }

    /// Closes the current block and returns its rows. Readers still find them until [`Tail::drop_closed`].
    pub(super) fn close(&self) -> Arc<NewRows> {
        let mut state = self.0.lock();
        let closing = Arc::new(take(&mut state.newest));
        state.closing = Some(Arc::clone(&closing));
        closing
    }

    /// Drops the closed block, once it is in the database.
    pub(super) fn drop_closed(&self) {
        let closed = self.0.lock().closing.take();
        // Freed outside the lock.
        drop(closed);
    }

    pub(super) fn digests(&self, key: &[u8; DIGEST_KEY_BYTES]) -> Vec<LeafIndex> {
        self.leaves_of(|rows| &rows.digests, key)
    }

    pub(super) fn requests(&self, key: &[u8; REQUEST_KEY_BYTES]) -> Vec<LeafIndex> {
        self.leaves_of(|rows| &rows.requests, key)
    }

    fn leaves_of<N: RowKey>(&self, of: impl Fn(&NewRows) -> &Buckets<N>, key: &N) -> Vec<LeafIndex> {
        let state = self.0.lock();
        let closing = state.closing.iter().flat_map(|rows| of(rows).leaves_of(key));
        closing.chain(of(&state.newest).leaves_of(key)).collect()
    }
}

#[cfg(test)]
mod tests {
    use muniment_core::Suite;

    use super::*;

    #[test]
    fn rows_are_found_until_their_closed_block_is_dropped() {
        let digest = |number: u64| Suite::Blake3.hash(&[&number.to_be_bytes()]);
        let (tail, old, new) = (Tail::default(), digest(1), digest(2));
        tail.add(|rows| rows.digest(&old, LeafIndex(1)));
        let block = tail.close();
        assert_eq!(block.digests.rows(Layout::STANDARD).flatten().count(), 1);
        tail.add(|rows| {
            rows.digest(&new, LeafIndex(2));
            rows.digest(&old, LeafIndex(3));
        });
        assert_eq!(tail.digests(&digest_key(&old)), [LeafIndex(1), LeafIndex(3)]);
        tail.drop_closed();
        assert_eq!(tail.digests(&digest_key(&old)), [LeafIndex(3)]);
        assert_eq!(tail.digests(&digest_key(&new)), [LeafIndex(2)]);
    }
}
