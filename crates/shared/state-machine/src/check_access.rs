//! Predicts the flags that an access would get if it were recorded now.
//!
//! It runs apply's rules on a view. It writes and guarantees nothing, because a later entry may change the
//! result. Flags that depend on the exchange ID (S03), stream gaps or the request ID are not checked.
//! A09 is stricter here on an upgraded ledger: it includes the rows from before rules version 4.

use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, Kind, RulesVersion, UnixMillis, Verdict, v1};
use thiserror::Error;

use crate::applied::Rejection;
use crate::judge::Candidate;
use crate::rules::{LicenceStatus, V1, V2, V3, licence_status, unstated_limits};
use crate::state::Reading;
use crate::state::period::Period;
use crate::state::read_state::ReadState;

/// What a check finds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Checked {
    /// The flags that the record would get.
    pub verdict: Verdict,
    /// A06 and A08, if the grant limits items or purposes and the access states none. Its record gets neither.
    pub unstated: Verdict,
    /// The licence's status, if the record is the use of one.
    pub licence_status: Option<LicenceStatus>,
}

impl Checked {
    /// Why the use must not go ahead. It has no flag if it may.
    #[must_use]
    pub const fn objections(&self) -> Verdict {
        Verdict(self.verdict.0 | self.unstated.0)
    }

    /// Whether the use may go ahead. An unknown licence raises no flag, but is not valid.
    pub(crate) fn is_allowed(&self) -> bool {
        self.objections() == Verdict::NONE
            && self.licence_status.is_none_or(|status| status == LicenceStatus::Valid)
    }
}

/// Why there is no verdict.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum CheckAccessError {
    /// The rules in force need a later build.
    #[error("rules version {0} is in force, which this build does not know")]
    UnknownRules(RulesVersion),
    /// The record would be refused.
    #[error(transparent)]
    Rejected(#[from] Rejection),
}

/// Judges `record` against `state`, as a fact that `submitter` records at `now`. Pure.
///
/// # Errors
/// [`CheckAccessError`].
pub fn check_access(
    state: &Reading<'_>,
    record: &v1::Record,
    body: &Body,
    submitter: BureauNumber,
    now: UnixMillis,
) -> Result<Checked, CheckAccessError> {
    let rules = state.head().rules;
    if rules > RulesVersion::NEWEST {
        return Err(CheckAccessError::UnknownRules(rules));
    }

    let candidate = Candidate {
        record,
        bytes: &[],
        body,
        kind: Kind::of(body),
        submitter,
        leaf: state.head().size.next_leaf(),
        accepted_at: now,
        occurred: Period::claimed(record.occurred_at.as_ref()),
        side: None,
        is_small: false,
    };

    Ok(check(state, &candidate)?)
}

/// Checks a record as if it were the first report of its exchange.
pub(crate) fn check(state: &impl ReadState, candidate: &Candidate<'_>) -> Result<Checked, Rejection> {
    let verdict = match state.rules() {
        RulesVersion::FIRST => V1::check_use(state, candidate),
        RulesVersion::MEMBERSHIP => V2::check_use(state, candidate),
        _ => V3::check_use(state, candidate),
    }?;

    let licence_status = match candidate.body {
        Body::LicenceUsed(used) => Some(licence_status(state, candidate, used, verdict)),
        _ => None,
    };
    Ok(Checked { verdict, unstated: unstated_limits(state, candidate), licence_status })
}
