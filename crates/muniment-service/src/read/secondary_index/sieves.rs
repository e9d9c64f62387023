//! Sieves: bitmaps in memory that rule out most of the digests that a span lacks.
//!
//! An outbox looks up every row before it sends it, and nearly always finds nothing. Only blocks and spans of
//! level 1 that have no parent yet get a sieve, so all of them together stay below 32 MiB.

use std::collections::HashMap;

use parking_lot::RwLock;

use super::span::{Layout, Span};
use super::summary::RowKeys;

const LEVEL_MAX: u8 = 1;
/// So one in 16 absent digests passes.
const BITS_PER_LEAF: u64 = 16;

#[derive(Default)]
pub(super) struct Sieves(RwLock<HashMap<Span, Sieve>>);

/// Each bit stands for an equal range of keys.
pub(super) struct Sieve(Vec<u8>);

impl Sieve {
    /// `read` gives the keys in the span's row for a key. If it fails, so does this.
    pub(super) fn of(span: Span, read: impl Fn(u32) -> Option<RowKeys>) -> Option<Self> {
        let bytes = usize::try_from((span.end - span.first) * BITS_PER_LEAF / 8).ok()?;
        let mut sieve = Self(vec![0; bytes]);
        let mut next_row = Some(0);

        while let Some(first) = next_row {
            let row = read(first)?;
            for key in row.keys {
                let (byte, bit) = sieve.place_of(key);
                sieve.0[byte] |= bit;
            }
            next_row = row.last.checked_add(1);
        }
        Some(sieve)
    }

    fn lacks(&self, key: u32) -> bool {
        let (byte, bit) = self.place_of(key);
        self.0[byte] & bit == 0
    }

    fn place_of(&self, key: u32) -> (usize, u8) {
        let bits = self.0.len() as u64 * 8;
        let number = ((u64::from(key) * bits) >> 32) as usize;
        (number / 8, 1 << (number % 8))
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
