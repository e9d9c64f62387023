//! A share of a ledger's leaves, for checking a long ledger over many runs.

use std::fmt;
use std::num::NonZeroU64;
use std::ops::Range;

use muniment_core::TreeSize;

use crate::ledger::ROWS_PER_FILE;

/// One of several parts. Stripes of consecutive leaves are dealt to the parts in turn, so a leaf stays in its
/// part while the ledger grows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Part {
    number: u16,
    count: u16,
    stripe_leaves: u64,
}

impl Part {
    /// Part `number` of `count`; `None` unless it is between 1 and `count`.
    #[must_use]
    pub fn new(number: u16, count: u16) -> Option<Self> {
        // Segments are read whole, so a stripe should span many of them.
        (1..=count).contains(&number).then_some(Self { number, count, stripe_leaves: ROWS_PER_FILE })
    }

    /// The same part with shorter stripes, for tests.
    #[must_use]
    pub fn with_stripes_of(self, leaves: NonZeroU64) -> Self {
        Self { stripe_leaves: leaves.get().min(ROWS_PER_FILE), ..self }
    }

    /// How many parts there are.
    #[must_use]
    pub const fn count(self) -> u16 {
        self.count
    }

    /// The part after this one. The first follows the last.
    #[must_use]
    pub const fn following(self) -> Self {
        Self { number: self.number % self.count + 1, ..self }
    }

    /// Its leaves in a tree of this size.
    pub fn stripes(self, size: TreeSize) -> impl Iterator<Item = Range<u64>> {
        let stripes = u64::from(self.number - 1)..size.0.div_ceil(self.stripe_leaves);
        let starts = stripes.step_by(self.count.into()).map(move |stripe| stripe * self.stripe_leaves);

        starts.map(move |start| start..size.0.min(start + self.stripe_leaves))
    }
}

impl fmt::Display for Part {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}/{}", self.number, self.count)
    }
}
