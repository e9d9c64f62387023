//! The rows of a list for the page, within each bureau's share.

use muniment_core::BureauNumber;
use muniment_sharing::{Shares, Sharing};
use serde::Serialize;
use serde_json::value::{RawValue, to_raw_value};

/// Rows as text, which takes a fraction of the memory of their values.
pub(super) struct Rows<K = ()> {
    shares: Shares,
    rows: Vec<(K, Box<RawValue>)>,
}

impl<K: Ord> Rows<K> {
    pub(super) fn new(sharing: &Sharing<'_>) -> Self {
        Self { shares: Shares::new(sharing.client.bureau()), rows: Vec::new() }
    }

    /// Adds a row about a record of `bureau`, if that has room for another of its kind.
    pub(super) fn push(
        &mut self,
        key: K,
        bureau: BureauNumber,
        kind: &'static str,
        row: &impl Serialize,
    ) -> muniment_sharing::Result<()> {
        let sorted = serde_json::to_value(row).and_then(|row| to_raw_value(&row));
        let row = sorted.map_err(|error| muniment_sharing::Error::Unreadable(error.to_string()))?;

        if self.shares.admit(bureau, kind, row.get().len()) {
            self.rows.push((key, row));
        }
        Ok(())
    }

    /// Whether a row was left out, here or by a member.
    pub(super) fn is_incomplete(&self, sharing: &Sharing<'_>) -> bool {
        self.shares.left_out().next().is_some() || sharing.caveat().is_some()
    }

    /// In the order of their keys, and otherwise as they were added.
    pub(super) fn sorted(mut self) -> Vec<Box<RawValue>> {
        self.rows.sort_by(|(one, _), (other, _)| one.cmp(other));
        self.rows.into_iter().map(|(_, row)| row).collect()
    }
}
