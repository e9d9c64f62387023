//! Which of a grantee's authorisations a row cites.

use muniment_core::LeafIndex;
use muniment_core::v1::{Period, Time};

/// An authorisation that rows can cite.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Grant {
    /// Its leaf.
    pub leaf: LeafIndex,
    /// When it is valid, as granted.
    pub valid: Period,
}

impl Grant {
    /// The last of `grants` that is valid at some instant of `time`, or else the last of all.
    pub(crate) fn cited_at(grants: &[Self], time: Option<Time>) -> Option<LeafIndex> {
        let Time { from_ms, until_ms } = time.unwrap_or_default();
        let last_ms = from_ms.max(until_ms.saturating_sub(1));
        let covers = |Self { valid, .. }: &&Self| {
            valid.from_ms <= last_ms && (valid.to_ms == 0 || from_ms < valid.to_ms)
        };
        grants.iter().rfind(covers).or(grants.last()).map(|grant| grant.leaf)
    }
}
