//! What the imports of registers have in common.
//!
//! A *register* states what is so now: licences (`licences.rs`), or a catalogue or grants (`sheets.rs`). A row has a
//! key, so files, positions and streams play no part. Every row is read, and compared with the ledger's present
//! state. That gives a [`Plan`] for each key. The [`Writer`] submits the plans on the condition that their subjects
//! have not changed since, and accounts for every row.

mod batches;
mod writer;

use std::fmt::{self, Display};
use std::sync::Arc;

use muniment_client::Error;
use muniment_core::v1::Record;
use muniment_log_parser::Position;

pub(crate) use self::batches::{Batches, fits_batch};
pub(crate) use self::writer::Writer;
use crate::problems::RowText;
use crate::reader::Source;

/// The records for one key, and the outcome of its rows. It can have both records and a conflict, because nothing
/// holds back a suspension or a revocation.
pub(crate) struct Plan<C> {
    pub(crate) records: Vec<Record>,
    /// Written without a condition, and only once the ledger has accepted all of `records`.
    pub(crate) afterwards: Vec<Record>,
    pub(crate) rows: Vec<(Origin, Outcome<C>)>,
    pub(crate) warnings: Vec<String>,
}

impl<C> Plan<C> {
    fn has_conflict(&self) -> bool {
        self.rows.iter().any(|(_, outcome)| matches!(outcome, Outcome::Conflict(_)))
    }
}

#[derive(Clone)]
pub(crate) enum Outcome<C> {
    Present,
    Appended,
    /// Another row of the register is newer.
    Superseded,
    Conflict(C),
}

/// Why a row cannot be recorded, with the remedy.
pub(crate) trait Conflict: Display + Sized {
    /// The conflict that a refusal stands for, if it is one.
    fn of_refusal(refusal: &Error) -> Option<Self>;

    /// Whether the fault is in the row itself.
    fn is_bad_row(&self) -> bool {
        false
    }
}

/// Where a row comes from, for reporting and saving it.
pub(crate) struct Origin {
    pub(crate) source: Arc<Source>,
    pub(crate) at: Position,
    pub(crate) text: Option<RowText>,
}

impl Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.source.file.display(), self.at)
    }
}
