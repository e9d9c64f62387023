//! What a sheet's text cannot say: which rows and columns are hidden, and which cells are merged over several rows.

use std::collections::{BTreeMap, BTreeSet};

use super::ranges::Place;

/// Rows and columns count from 0. A file that is no workbook has the default.
#[derive(Default)]
pub(crate) struct Arrangement {
    pub(crate) hidden_rows: BTreeSet<u32>,
    pub(crate) hidden_columns: BTreeSet<u32>,
    /// The last row of each merged range, by its first column and its first row.
    pub(super) merged: BTreeMap<(u32, u32), u32>,
}

impl Arrangement {
    /// Whether a cell has its value from a merged range that begins above it.
    pub(crate) fn is_merged_from_above(&self, (row, column): Place) -> bool {
        self.merged.range((column, 0)..(column, row)).next_back().is_some_and(|(_, last)| row <= *last)
    }
}
