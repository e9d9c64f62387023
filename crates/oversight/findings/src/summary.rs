//! The count and the bounds of like findings or exchanges, which can stand in for them in a list.

use crate::figures::Span;
use crate::finding::Finding;
use crate::packed;

/// A time in milliseconds, and a leaf.
pub type Position = (u64, u64);

/// The range of some positions. Both ends are included.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Bounds {
    /// The least.
    pub first: Position,
    /// The greatest.
    pub last: Position,
}

packed!(Bounds { first, last });

impl Bounds {
    fn including(self, other: Self) -> Self {
        Self { first: self.first.min(other.first), last: self.last.max(other.last) }
    }
}

/// What a list needs to know of like findings or exchanges without reading them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Summary {
    /// How many there are.
    pub count: usize,
    /// By the time at which an item counts in a period.
    pub claimed: Bounds,
    /// By a finding's acceptance, or by an exchange's start.
    pub listed: Bounds,
    /// The least age of the findings.
    pub oldest: [u64; 3],
}

packed!(Summary { count, claimed, listed, oldest });

impl Summary {
    /// Of a single item, which has no age.
    pub const fn of_one(claimed: Position, listed: Position) -> Self {
        Self {
            count: 1,
            claimed: Bounds { first: claimed, last: claimed },
            listed: Bounds { first: listed, last: listed },
            oldest: [0; 3],
        }
    }

    /// Of a single finding.
    pub fn of_finding(finding: &Finding) -> Self {
        let timed = Self::of_one((finding.occurred_ms, finding.leaf), (finding.accepted_ms, finding.leaf));
        Self { oldest: finding.age(), ..timed }
    }

    /// Of the items of both.
    #[must_use]
    pub fn including(self, other: Self) -> Self {
        Self {
            count: self.count + other.count,
            claimed: self.claimed.including(other.claimed),
            listed: self.listed.including(other.listed),
            oldest: self.oldest.min(other.oldest),
        }
    }

    pub(crate) const fn span(&self) -> Span {
        Span { count: self.count, first_ms: self.claimed.first.0, last_ms: self.claimed.last.0 }
    }
}
