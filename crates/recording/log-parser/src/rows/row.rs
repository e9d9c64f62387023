//! What a row gives.

use muniment_core::tag::Person;
use muniment_core::v1::{Record, Time};

use crate::checked::Checked;
use crate::error::{Position, RowError};
use crate::target::Status;

/// One row's record, which passed all checks that need no ledger state. It has no stream position yet.
#[derive(Clone, Debug, PartialEq)]
pub struct Row {
    /// Number of the row, from 1.
    pub number: u64,
    /// Where it begins in the file.
    pub at: Position,
    /// Whether the row may still be being written.
    pub is_unfinished: bool,
    /// The record.
    pub record: Record,
    /// The suspension or revocation of the licence that `record` issues. Submit both together.
    pub end: Option<Box<Record>>,
    /// The holders of the licence that `record` issues. It has the tag of the first.
    pub holders: Vec<Person>,
    /// What a register says about the state of the licence or the grant.
    pub status: Option<Status>,
    /// Why a grant is changed, suspended or revoked.
    pub reason: String,
    /// The tags that the row's persons had before the year's tag key was replaced.
    pub earlier_tags: EarlierTags,
    /// The log's exchange ID, if the ledger refuses it or it starts like one of the importer's own, such as
    /// `import-row:7`. The caller must then replace the ID in `record` by a keyed hash of these bytes.
    pub refused_id: Option<Vec<u8>>,
    /// The row's former records: those that earlier imports may have made of it, newest first.
    pub formers: Vec<Former>,
    /// Why the row must not be written: its citation or its tags could not be determined, or its licence has a
    /// disability card's number. That is no error if the ledger already has the row.
    pub unwritable: Option<Box<RowError>>,
    /// The authorisations that cover it, if quotas decide which to cite. The record cites the first.
    pub allowances: Vec<crate::Allowance>,
    /// The result of the gateway's check, if the row has one.
    pub checked: Option<Checked>,
    /// The log's own time, if the record claims another because of that result.
    pub logged_at: Option<Time>,
}

/// Pairs of a record's tag, and the same person's tag under one of that year's keys.
pub type EarlierTags = Vec<(Vec<u8>, [u8; 32])>;

/// A former record of a row: what the row gives with an earlier release's spelling, an earlier rules version
/// or the mapping's `former` sources. If the ledger has this record, the row was already imported.
#[derive(Clone, Debug, PartialEq)]
pub struct Former {
    /// The record.
    pub record: Record,
    /// As [`Row::refused_id`].
    pub refused_id: Option<Vec<u8>>,
    /// Whether the current mapping may also have made this record of the row, under other grants or in an
    /// earlier release. If not, an equal record that the current mapping wrote came from a different row.
    pub is_variant: bool,
}
