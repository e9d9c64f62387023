//! Where records come from.

use std::fmt;

use futures::future::BoxFuture;
use muniment_client::LedgerRecord;
use muniment_core::follow_up::Dismissal;
use muniment_core::roster::Roster;
use muniment_core::v1::Question;
use muniment_core::{BureauNumber, Kind, LeafIndex, UnixMillis};
use muniment_proto::v1::{CheckAccessRequest, CheckAccessResponse};
use serde::Serialize;

use crate::names::{Bureaus, Parties};
use crate::store::{Lag, Store};
use crate::words::records;

/// What is done with each record.
pub type Visit<'a> = &'a mut (dyn FnMut(&LedgerRecord) -> anyhow::Result<()> + Send);

/// A ledger's records, as one bureau may read them.
pub trait Source: Sync {
    /// Visits the matches in leaf order; those that the caller may not read are withheld. Without index
    /// terms, `occurred` must be whole UTC days. The result's counts are left to the caller.
    fn scan<'a>(&'a self, question: Question, visit: Visit<'a>) -> BoxFuture<'a, anyhow::Result<Basis>>;

    /// Visits the confidential records of some kinds, which no question by licence finds. The list is one member's.
    fn confidential<'a>(&'a self, kinds: &'a [Kind], visit: Visit<'a>) -> BoxFuture<'a, anyhow::Result<()>>;

    /// One record.
    fn get(&self, leaf: LeafIndex) -> BoxFuture<'_, anyhow::Result<LedgerRecord>>;

    /// One member's word on the flags that a use would get today. `None` if it declines to say.
    fn check(
        &self,
        request: CheckAccessRequest,
    ) -> BoxFuture<'_, anyhow::Result<Option<CheckAccessResponse>>>;

    /// One member's word on what a withheld closing dismisses.
    fn dismissal(&self, closing: LeafIndex) -> BoxFuture<'_, anyhow::Result<Option<Dismissal>>>;

    /// What the names follow from.
    fn directory(&self) -> BoxFuture<'_, anyhow::Result<Directory>>;

    /// The bureau that reads.
    fn caller(&self) -> Option<BureauNumber>;

    /// The current time.
    fn now(&self) -> UnixMillis;

    /// Whether the ledger may have later records than these.
    fn may_be_stale(&self) -> bool;

    /// The stored results of these records, if there are any.
    fn store(&self) -> Option<&Store> {
        None
    }
}

/// What the names follow from.
#[derive(Debug)]
pub enum Directory {
    /// The members. The names are then recomputed from the governance records.
    Roster(Box<Roster>),
    /// One member's word.
    Stated(Parties, Bureaus),
}

/// What a result covers.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Basis {
    /// How many records it rests on.
    pub records: usize,
    /// How many of those are withheld.
    pub withheld: usize,
    /// Whether a quorum has signed that no record is missing.
    pub complete: bool,
    /// The same in words, with the tree size.
    pub extent: String,
    /// Set if the result comes from a store.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub store: Option<Lag>,
    /// The leaf at which an answer ends. A list has none.
    #[serde(skip)]
    pub end: Option<LeafIndex>,
}

impl fmt::Display for Basis {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}, {}", records(self.records, self.withheld), self.extent)
    }
}
