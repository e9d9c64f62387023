//! A cache of the hashes of the tree's upper levels, which every inclusion path uses.

use std::collections::HashMap;

use muniment_core::Hash;
use parking_lot::Mutex;

/// The lowest cached level. A path has the same number of hashes below it in a ledger of any size.
const LEVEL_MIN: u8 = 8;
/// The cache's capacity, about 4 MiB. It holds all upper hashes of 8 million leaves. In a larger ledger, the
/// hashes that most paths share are soon cached again.
const CACHED_MAX: usize = 1 << 16;

/// Entries never become stale: a complete subtree never changes, and a repair reopens the files.
#[derive(Debug, Default)]
pub(super) struct UpperNodes(Mutex<HashMap<(u8, u64), Hash>>);

impl UpperNodes {
    /// Returns the root of a complete subtree, from the cache or from `read`.
    pub(super) fn get<E>(
        &self,
        level: u8,
        index: u64,
        read: impl FnOnce() -> Result<Hash, E>,
    ) -> Result<Hash, E> {
        if level < LEVEL_MIN {
            return read();
        }
        if let Some(hash) = self.0.lock().get(&(level, index)) {
            return Ok(*hash);
        }

        let hash = read()?;

        let mut cache = self.0.lock();
        if cache.len() >= CACHED_MAX {
            cache.clear();
        }
        cache.insert((level, index), hash);
        Ok(hash)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn upper_hashes_are_cached_but_low_hashes_and_failures_are_not() {
        let nodes = UpperNodes::default();
        let hash = |number| Hash([number; 32]);
        assert_eq!(nodes.get(LEVEL_MIN, 1, || Err("no disk")), Err("no disk"));
        assert_eq!(nodes.get(LEVEL_MIN, 1, || Ok::<_, &str>(hash(1))), Ok(hash(1)));
        assert_eq!(nodes.get(LEVEL_MIN, 1, || Err("read again")), Ok(hash(1)));
        assert_eq!(nodes.get(LEVEL_MIN, 2, || Ok::<_, &str>(hash(2))), Ok(hash(2)), "another place");
        assert_eq!(nodes.get(LEVEL_MIN - 1, 1, || Ok::<_, &str>(hash(3))), Ok(hash(3)));
        assert_eq!(nodes.get(LEVEL_MIN - 1, 1, || Err("read again")), Err("read again"));
    }

    #[test]
    fn the_cache_is_bounded() {
        let nodes = UpperNodes::default();
        for index in 0..3 * CACHED_MAX as u64 {
            nodes.get(LEVEL_MIN, index, || Ok::<_, ()>(Hash([0; 32]))).expect("read");
            assert!(nodes.0.lock().len() <= CACHED_MAX);
        }
    }
}
