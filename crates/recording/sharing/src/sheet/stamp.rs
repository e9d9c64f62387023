//! The last two columns of a list. They say what a row's own values do not: that it is confidential, and how old it is.
//!
//! A sheet that was not made from a list may lack them.

use muniment_client::LedgerRecord;
use muniment_core::{BureauNumber, LeafIndex, cells};
use muniment_reader::Bureaus;

use super::cells::Cells;
use crate::Result;

/// The columns that a sheet may lack.
pub const STAMP: [&str; 2] = [CONFIDENTIAL, VERSION];
pub(super) const CONFIDENTIAL: &str = "confidential";
pub(super) const VERSION: &str = "version";

/// The cells under [`STAMP`] for an entry or a grant, given its first record and its later ones.
#[must_use]
pub fn stamp(bureaus: &Bureaus, first: &LedgerRecord, later: &[LedgerRecord]) -> [String; 2] {
    let newest = later.last().unwrap_or(first);
    let confidential = [newest, first].into_iter().find(|found| found.stub.confidential);
    let supervisor =
        confidential.and_then(|found| found.record.as_ref()).map(|record| BureauNumber(record.supervisor));

    [supervisor.map(|bureau| bureaus.name(bureau)).unwrap_or_default(), newest.leaf.to_string()]
}

/// What a row's author knew of its entry or grant.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Seen {
    /// The sheet does not say.
    Unknown,
    /// The row is meant as a new one.
    Nothing,
    UpTo(LeafIndex),
}

impl Seen {
    pub(super) fn of(cells: &Cells<'_>) -> Result<Self> {
        let parse = |text: &str| match cells::whole_number(text) {
            Some(leaf) => Ok(Self::UpTo(LeafIndex(leaf))),
            None if text.is_empty() => Ok(Self::Nothing),
            None => Err("leave it as the list has it, or empty for a new row".to_owned()),
        };
        Ok(cells.changed(VERSION, parse)?.unwrap_or(Self::Unknown))
    }

    /// Whether the row is certainly newer than a record.
    pub(super) fn includes(self, leaf: LeafIndex) -> bool {
        matches!(self, Self::UpTo(seen) if seen >= leaf)
    }
}
