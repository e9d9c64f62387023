//! A finding: what the software noticed in a record, whom it concerns, and what people have said about it.

pub(crate) mod json;
mod state;
mod words;

use muniment_client::LedgerRecord;
use muniment_core::{LeafIndex, UnixMillis, v1};
use muniment_reader::statement::Statement;

pub use self::state::{Reason, State};
use crate::follow_up::{CaseMark, Replied};
pub use muniment_core::follow_up::FindingType;

/// A record has one finding for each type and bureau.
pub(crate) type Key = (FindingType, Option<u32>);

/// One finding. Its [state](Self::state) follows from these fields.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct Finding {
    /// The record that it arises from.
    #[prost(uint64, tag = "1")]
    pub leaf: u64,
    /// That record's submitter.
    #[prost(uint32, tag = "2")]
    pub submitter: u32,
    /// A [`FindingType`].
    #[prost(enumeration = "FindingType", tag = "3")]
    pub kind: i32,
    /// The name that it concerns. Empty for [`FindingType::Form`].
    #[prost(string, tag = "4")]
    pub name: String,
    /// The bureau that it concerns. `None` if no bureau answers for the name.
    #[prost(uint32, optional, tag = "5")]
    pub bureau: Option<u32>,
    /// The other bureau whose data or licence was used, or a department's own if a sibling used its data. `None`
    /// unless it is [about a use](Self::is_about_use).
    #[prost(uint32, optional, tag = "6")]
    pub provider: Option<u32>,
    /// The bureau on whose word it rests, unless the concerned bureau's own record suffices.
    #[prost(uint32, optional, tag = "7")]
    pub claimant: Option<u32>,
    /// The issuer or grantor on whose records a withdrawal rests, unless that is the claimant.
    #[prost(string, optional, tag = "8")]
    pub claimed_as: Option<String>,
    /// The bits of the flags that it arises from.
    #[prost(uint64, tag = "9")]
    pub flags: u64,
    /// The other side's report, if it differs or has the same finding.
    #[prost(uint64, optional, tag = "10")]
    pub other_leaf: Option<u64>,
    /// Whether both sides' reports show it.
    #[prost(bool, tag = "11")]
    pub is_shown_by_both: bool,
    /// Set if the finding in the other side's report counts for both.
    #[prost(message, optional, tag = "12")]
    pub duplicate: Option<Duplicate>,

    /// The start of the claimed time, as corrected or as decided.
    #[prost(uint64, tag = "13")]
    pub occurred_ms: u64,
    /// When the ledger accepted the first record that showed it. Its age counts from here.
    #[prost(uint64, tag = "14")]
    pub noticed_ms: u64,
    /// When the ledger accepted its latest record, correction or decision.
    #[prost(uint64, tag = "15")]
    pub accepted_ms: u64,

    /// Whether the reports no longer show it, as they stand today.
    #[prost(bool, tag = "16")]
    pub is_corrected: bool,
    /// Whether this only marks a day from which a corrected time has moved the finding.
    #[prost(bool, tag = "17")]
    pub is_moved: bool,
    /// The grantor's or issuer's record that covered the use afterwards.
    #[prost(message, optional, tag = "18")]
    pub late_paperwork: Option<LatePaperwork>,
    /// Whether a member says that there is such a record, which the caller cannot read.
    #[prost(bool, tag = "31")]
    pub(crate) is_covered_by_withheld: bool,
    /// Whether it rests on flags from before a correction that could not be rechecked.
    #[prost(bool, tag = "19")]
    pub is_not_rechecked: bool,

    /// The concerned bureau's explanation or denial.
    #[prost(message, optional, tag = "20")]
    pub reply: Option<Replied>,
    /// The concerned bureau's acceptance, unless it is retracted.
    #[prost(message, optional, tag = "21")]
    pub acceptance: Option<Decided>,
    /// The latest valid closing of a case about it.
    #[prost(message, optional, tag = "22")]
    pub closing: Option<Decided>,
    /// The latest case about it that is still to be decided; or else the case of that closing; or else the latest.
    #[prost(message, optional, tag = "23")]
    pub case: Option<CaseMark>,
    /// The leaf of the first decision about it.
    #[prost(uint64, optional, tag = "30")]
    pub(crate) first_decided_in: Option<u64>,
    /// Whether a case about it was ever upheld, or it was ever accepted on another's word.
    #[prost(bool, tag = "24")]
    pub(crate) was_established: bool,
    /// Its record's values when it was established, if corrections have followed.
    #[prost(message, optional, tag = "25")]
    pub(crate) decided_values: Option<Values>,
    /// Whether the bureau concerned can read one of those corrections.
    #[prost(bool, tag = "29")]
    pub(crate) is_outdated: bool,

    /// Whether its closing is withheld, and known from one member's word.
    #[prost(bool, tag = "32")]
    pub is_closing_withheld: bool,
    /// Whether it awaits a reply, and a later record that is withheld may be one.
    #[prost(bool, tag = "26")]
    pub is_reply_withheld: bool,
    /// Whether a closing or an issuer's record that the caller may not read could give it another state.
    #[prost(bool, tag = "27")]
    pub is_state_uncertain: bool,
    /// Whether the caller is a department, and it concerns another name of the same bureau.
    #[prost(bool, tag = "33")]
    pub is_of_sibling: bool,
    /// Whether its report has expired. Only the report's stub and the decisions about it are then known.
    #[prost(bool, tag = "34")]
    pub is_expired: bool,
}

/// Whose records show a finding.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
#[serde(rename_all = "snake_case")]
pub(crate) enum ShownBy {
    /// Both sides'.
    Both,
    /// The concerned bureau's.
    Own,
    /// Another bureau's.
    Other,
}

/// What a person has decided.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, prost::Enumeration)]
#[repr(i32)]
pub enum Ruling {
    /// The concerned bureau accepted the finding.
    Accepted = 0,
    /// A supervisor upheld a case about it.
    Upheld = 1,
    /// A supervisor partly upheld such a case.
    PartlyUpheld = 2,
    /// A supervisor dismissed it.
    Dismissed = 3,
}

impl Ruling {
    pub(crate) const fn of_outcome(outcome: v1::Result) -> Option<Self> {
        match outcome {
            v1::Result::Upheld => Some(Self::Upheld),
            v1::Result::PartlyUpheld => Some(Self::PartlyUpheld),
            v1::Result::Dismissed => Some(Self::Dismissed),
            v1::Result::Unspecified => None,
        }
    }
}

/// An acceptance or a closing, as it applies to one finding.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct Decided {
    /// Its leaf.
    #[prost(uint64, tag = "1")]
    pub leaf: u64,
    /// The bureau that decided.
    #[prost(uint32, tag = "2")]
    pub decider: u32,
    /// A [`Ruling`].
    #[prost(enumeration = "Ruling", tag = "3")]
    pub ruling: i32,
    /// The decider's own words.
    #[prost(string, tag = "4")]
    pub text: String,
    /// The latest record that has changed what the decider saw.
    #[prost(uint64, optional, tag = "5")]
    pub changed_by: Option<u64>,
}

/// A grant, an amendment, a renewal or a correction that was recorded after a use which it covers.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub struct LatePaperwork {
    /// Its leaf.
    #[prost(uint64, tag = "1")]
    pub leaf: u64,
    /// Its submitter.
    #[prost(uint32, tag = "2")]
    pub bureau: u32,
    /// The time from the use until the ledger accepted it. 0 if its submitter was not late.
    #[prost(uint64, tag = "3")]
    pub delay_ms: u64,
}

impl LatePaperwork {
    pub(crate) const fn new(
        leaf: LeafIndex,
        bureau: u32,
        accepted_at: UnixMillis,
        used_at: UnixMillis,
    ) -> Self {
        Self { leaf: leaf.0, bureau, delay_ms: accepted_at.0.saturating_sub(used_at.0) }
    }
}

/// The finding that counts in place of another about the same use.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub struct Duplicate {
    /// Its record.
    #[prost(uint64, tag = "1")]
    pub of: u64,
    /// The [`Reason`] for its state. `None` if it is open.
    #[prost(enumeration = "Reason", optional, tag = "2")]
    pub(crate) reason: Option<i32>,
    /// The latest record that has changed it since its decision.
    #[prost(uint64, optional, tag = "3")]
    changed_by: Option<u64>,
}

impl Duplicate {
    pub(crate) fn of(counted: &Finding) -> Self {
        Self {
            of: counted.leaf,
            reason: counted.reason().map(Reason::into),
            changed_by: counted.changed_by(),
        }
    }
}

/// The values of a record that lists show beside a finding.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub(crate) struct Values {
    #[prost(string, tag = "1")]
    exchange: String,
    #[prost(string, tag = "2")]
    provider: String,
    #[prost(string, tag = "3")]
    consumer: String,
    #[prost(string, tag = "4")]
    what: String,
    #[prost(uint64, tag = "5")]
    rows: u64,
}

impl Values {
    pub(crate) fn statement(&self) -> Statement<'_> {
        let Self { exchange, provider, consumer, what, rows } = self;
        Statement { parties: [provider, consumer], exchange, what, rows: *rows, ..Statement::default() }
    }
}

impl From<Statement<'_>> for Values {
    fn from(statement: Statement<'_>) -> Self {
        let Statement { parties, exchange, what, rows, .. } = statement;
        let [provider, consumer] = parties.map(str::to_owned);
        Self { exchange: exchange.to_owned(), provider, consumer, what: what.to_owned(), rows }
    }
}

impl Finding {
    /// A finding that has only its type, and what the record's stub says.
    pub(crate) fn from_stub(found: &LedgerRecord, kind: FindingType) -> Self {
        let stub = &found.stub;

        Self {
            leaf: found.leaf.0,
            submitter: stub.submitter.0,
            kind: kind.into(),
            occurred_ms: stub.occurred_at.0,
            noticed_ms: stub.accepted_at.0,
            accepted_ms: stub.accepted_at.0,
            ..Self::default()
        }
    }

    pub(crate) fn key(&self) -> Key {
        (self.kind(), self.bureau)
    }

    /// Whether it is about a use of data or of a licence, and not about how that was reported.
    #[must_use]
    pub fn is_about_use(&self) -> bool {
        !self.is_about_pair() && self.kind() != FindingType::Form
    }

    /// Whether it is about a use or a refused request that its report's citation does not cover.
    pub(crate) fn is_outside_grant(&self) -> bool {
        matches!(self.kind(), FindingType::OutsideGrant | FindingType::Attempt)
    }

    /// Whether only the other half of an exchange can show it.
    pub(crate) fn is_about_pair(&self) -> bool {
        matches!(self.kind(), FindingType::Missing | FindingType::Differs)
    }

    /// Whether it arises from the concerned bureau's own record.
    pub(crate) fn is_in_own_record(&self) -> bool {
        self.bureau == Some(self.submitter)
    }

    /// Whether it rests on the word of another than the concerned bureau.
    pub(crate) const fn is_claim(&self) -> bool {
        self.claimant.is_some() || self.claimed_as.is_some()
    }

    /// The bureau on whose word it rests. That is the bureau concerned, if its own report is enough to show it.
    #[must_use]
    pub fn word_of(&self) -> u32 {
        // A withdrawal rests on the issuer's or grantor's records, whoever reports the use.
        let is_admitted = self.is_shown_by_both && self.kind() != FindingType::Withdrawn;
        self.bureau.filter(|_| is_admitted).or(self.claimant).unwrap_or(self.submitter)
    }

    /// Its place among open findings: those that both sides' records show come first, and then the oldest.
    pub(crate) fn age(&self) -> [u64; 3] {
        [u64::from(!self.is_shown_by_both), self.noticed_ms, self.leaf]
    }

    /// Whose records show it.
    #[must_use]
    pub(crate) fn shown_by(&self) -> ShownBy {
        if self.is_shown_by_both {
            ShownBy::Both
        } else if self.is_in_own_record() {
            ShownBy::Own
        } else {
            ShownBy::Other
        }
    }

    /// The values that it is about: those that were established, or else the `current` ones.
    pub(crate) fn values<'a>(&'a self, current: Statement<'a>) -> Statement<'a> {
        self.decided_values.as_ref().map_or(current, Values::statement)
    }

    /// Chooses its [case](Self::case) among those of its record.
    pub(crate) fn mark_case(&mut self, cases: &[CaseMark]) {
        let mut about_it =
            cases.iter().copied().filter(|case| case.kind == self.kind && case.bureau == self.bureau);
        let pending = about_it.clone().rfind(|case| case.is_pending());

        self.case = pending.or(self.case).or(about_it.next_back());
    }

    /// The case about it that is still to be decided.
    pub(crate) fn pending_case(&self) -> Option<CaseMark> {
        self.case.filter(|case| case.is_pending())
    }
}
