//! A hash map that cannot be iterated, so that its order, which differs by build, cannot affect a result.

#[expect(clippy::disallowed_types, reason = "wrapped here so that nothing can iterate over it")]
use std::collections::HashMap;
use std::hash::{BuildHasherDefault, DefaultHasher, Hash};

#[derive(Clone, Debug)]
#[expect(clippy::disallowed_types, reason = "wrapped here so that nothing can iterate over it")]
pub(crate) struct OpaqueMap<K, V>(HashMap<K, V, BuildHasherDefault<DefaultHasher>>);

impl<K: Eq + Hash, V> OpaqueMap<K, V> {
    pub(crate) fn new() -> Self {
        Self(Default::default())
    }

    pub(crate) fn len(&self) -> usize {
        self.0.len()
    }

    pub(crate) fn get(&self, key: &K) -> Option<&V> {
        self.0.get(key)
    }

    pub(crate) fn insert(&mut self, key: K, value: V) -> Option<V> {
        self.0.insert(key, value)
    }

    pub(crate) fn remove(&mut self, key: &K) -> Option<V> {
        self.0.remove(key)
    }
}
