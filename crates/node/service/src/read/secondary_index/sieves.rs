//! Sieves: bitmaps in memory that rule out most of the digests that a span lacks.
//!
//! An outbox looks up every row before it sends it, and nearly always finds nothing. Only blocks and spans of
//! level 1 that have no parent yet get a sieve, so all of them together stay below 32 MiB.

use std::collections::HashMap;

use parking_lot::RwLock;

use super::span::{Layout, Span};
use super::summary::RowKeys;

const LEVEL_MAX: u8 = 1;
/// So about one in 60 absent digests passes.
const LEAVES_PER_WORD: u64 = 4;

#[derive(Default)]
pub(super) struct Sieves(RwLock<HashMap<Span, Sieve>>);

/// Each word stands for an equal range of keys, and each key sets two of its bits.
pub(super) struct Sieve(Vec<u64>);

impl Sieve {
    /// `read` gives the keys in the span's row for a key. If it fails, so does this.
    pub(super) fn of(span: Span, read: impl Fn(u32) -> Option<RowKeys>) -> Option<Self> {
        let words = usize::try_from((span.end - span.first).div_ceil(LEAVES_PER_WORD)).ok()?;
        let mut sieve = Self(vec![0; words]);
        let mut next_row = Some(0);

        while let Some(first) = next_row {
            let row = read(first)?;
            for key in row.keys {
                let (word, bits) = sieve.place_of(key);
                sieve.0[word] |= bits;
            }
            next_row = row.last.checked_add(1);
        }
        Some(sieve)
    }

    fn lacks(&self, key: u32) -> bool {
        let (word, bits) = self.place_of(key);
        self.0[word] & bits != bits
    }

    fn place_of(&self, key: u32) -> (usize, u64) {
        let word = ((u64::from(key) * self.0.len() as u64) >> 32) as usize;
        (word, 1 << (key % 64) | 1 << (key / 64 % 64))
    }
}

impl Sieves {
    pub(super) fn rule_out(&self, span: Span, key: u32) -> bool {
        self.0.read().get(&span).is_some_and(|sieve| sieve.lacks(key))
    }

    /// The spans of the first `size` leaves that should have a sieve, and have none.
    pub(super) fn missing(&self, layout: Layout, size: u64) -> Vec<Span> {
        let sieves = self.0.read();
        let mut spans = layout.cover(size);

        spans.retain(|span| span.level <= LEVEL_MAX && !sieves.contains_key(span));
        spans
    }

    pub(super) fn insert(&self, span: Span, sieve: Sieve) {
        self.0.write().insert(span, sieve);
    }

    /// Drops the sieves of spans that have a parent within the first `size` leaves.
    pub(super) fn drop_outdated(&self, layout: Layout, size: u64) {
        let current = layout.cover(size);
        self.0.write().retain(|span, _| current.contains(span));
    }
}
