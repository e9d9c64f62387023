//! Where records come from.

use std::fmt;
use std::ops::ControlFlow;

use futures::future::BoxFuture;
use muniment_client::LedgerRecord;
use muniment_core::follow_up::ToldClosing;
use muniment_core::roster::Roster;
use muniment_core::v1::Question;
use muniment_core::{ActsFor, BureauNumber, Kind, LeafIndex, UnixMillis};
use muniment_proto::v1::{CheckAccessRequest, CheckAccessResponse};
use serde::Serialize;

use crate::Result;
use crate::names::{Bureaus, Parties};
use crate::words::{delay, records};

/// What is done with each record.
pub type Visit<'a> = &'a mut (dyn FnMut(&LedgerRecord) -> Result<()> + Send);

/// The same, for a scan that may end early.
pub type VisitWhile<'a> = &'a mut (dyn FnMut(&LedgerRecord) -> Result<ControlFlow<()>> + Send);

/// A ledger's records, as one bureau or one of its departments may read them.
pub trait Source: Sync {
    /// Visits the matches in leaf order; those that the caller may not read are withheld. Without index
    /// terms, `occurred` must be whole UTC days. The result's counts are left to the caller. It leaves out the reports
    /// before the [floor](Self::floor), and the result then says so.
    fn scan<'a>(&'a self, question: Question, visit: Visit<'a>) -> BoxFuture<'a, Result<Basis>> {
        Box::pin(async move {
            self.scan_while(question, &mut |found| visit(found).map(ControlFlow::Continue)).await
        })
    }

    /// As [`Self::scan`], until `visit` breaks. The result of such a scan says nothing.
    fn scan_while<'a>(&'a self, question: Question, visit: VisitWhile<'a>) -> BoxFuture<'a, Result<Basis>>;

    /// Visits the confidential records of some kinds, which no question by licence finds. The list is one member's.
    fn confidential<'a>(&'a self, kinds: &'a [Kind], visit: Visit<'a>) -> BoxFuture<'a, Result<()>>;

    /// One record. A [deleted](LedgerRecord::is_deleted) one comes as its stub, and counts as withheld.
    fn get(&self, leaf: LeafIndex) -> BoxFuture<'_, Result<LedgerRecord>>;

    /// The time before which reports are expired. It is 0 without a floor.
    fn floor(&self) -> BoxFuture<'_, Result<UnixMillis>> {
        Box::pin(async { Ok(UnixMillis(0)) })
    }

    /// One member's word on the flags that a use would get today. `None` if it declines to say.
    fn check(&self, request: CheckAccessRequest) -> BoxFuture<'_, Result<Option<CheckAccessResponse>>>;

    /// One member's word on what a withheld closing decides.
    fn told_closing(&self, closing: LeafIndex) -> BoxFuture<'_, Result<Option<ToldClosing>>>;

    /// What the names follow from.
    fn directory(&self) -> BoxFuture<'_, Result<Directory>>;

    /// The bureau that reads.
    fn caller(&self) -> Option<BureauNumber>;

    /// The caller's scope, if it is a department. Records of its own bureau can then be withheld from it.
    fn acts_for(&self) -> Option<&ActsFor>;

    /// Whether the caller acts and reads under a name.
    fn owns(&self, name: &str, parties: &Parties) -> bool {
        self.caller().is_some_and(|bureau| parties.is_own(bureau, self.acts_for(), name))
    }

    /// The current time.
    fn now(&self) -> UnixMillis;

    /// Whether the ledger may have later records than these.
    fn may_be_stale(&self) -> bool;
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
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
pub struct Basis {
    /// How many records it rests on.
    pub records: usize,
    /// How many of those are withheld.
    pub withheld: usize,
    /// Whether a quorum has signed that no record is missing.
    pub complete: bool,
    /// The same in words, with the tree size.
    pub extent: String,
    /// The floor, if the result's period begins before it. The reports that were accepted earlier are left out.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "typescript", ts(optional))]
    pub expired_before_ms: Option<u64>,
    /// Set if the result comes from a store.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "typescript", ts(optional))]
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

/// How far a stored result is behind the ledger.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
pub struct Lag {
    /// The tree size that the result covers.
    pub tree_size: u64,
    /// How many records the ledger has beyond it.
    pub records_behind: u64,
    /// How many of those are the caller's own replies, cases and corrections.
    pub own_records_behind: u64,
    /// The time since the follower looked at the ledger and the clock.
    pub age_ms: u64,
    /// Whether the ledger would give the same result: it has no later record, and no deadline has passed.
    pub current: bool,
}

impl Lag {
    /// The [`Basis::extent`] of such a result.
    #[must_use]
    pub fn in_words(&self) -> String {
        let stored = format!("complete up to tree size {}, from the store", self.tree_size);
        if self.current {
            return stored;
        }

        let count = records(self.records_behind.try_into().unwrap_or(usize::MAX), 0);
        let age =
            if self.age_ms < 120_000 { format!("{} s", self.age_ms / 1_000) } else { delay(self.age_ms) };
        if self.records_behind == 0 {
            return format!("{stored}, which is BEHIND by {age}, in which a deadline has passed");
        }

        let behind = format!("{stored}, which is BEHIND by {count} and {age}");

        match self.own_records_behind {
            0 => behind,
            own => format!(
                "{behind}; {own} of your replies, cases or corrections are recorded but not yet shown"
            ),
        }
    }
}
