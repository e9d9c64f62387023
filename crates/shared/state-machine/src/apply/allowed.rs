//! The condition that a check allows a record: no record, no data.

use std::panic::{AssertUnwindSafe, catch_unwind};

use muniment_core::terms::cited;
use muniment_core::v1::record::Body;
use muniment_core::{Kind, Reason, v1};

use crate::applied::Rejection;
use crate::check_access::check;
use crate::judge::Candidate;
use crate::may_read::may_read_grant;
use crate::rules::escapes_quota;
use crate::state::LedgerState;
use crate::state::entities::Authorisation;
use crate::state::period::Period;

/// Refuses a record unless a check allows it, both at its claimed time and now.
pub(super) fn check_allowed(state: &LedgerState, candidate: &Candidate<'_>) -> Result<(), Rejection> {
    let refuse = |reason, detail: &str| Err(Rejection::new(reason, candidate.kind.row().name, detail));

    if !matches!(candidate.body, Body::AccessExecuted(_) | Body::LicenceUsed(_)) {
        return refuse(
            Reason::InvalidRequest,
            "cannot have the condition that it is allowed: submit it without",
        );
    }

    if candidate.record.historic {
        return refuse(
            Reason::InvalidRequest,
            "is historic, so it cannot be allowed now: leave `historic` out",
        );
    }

    // If the call is then never made, the record would accuse the provider of a missing report.
    if matches!(candidate.body, Body::AccessExecuted(access) if access.side() == v1::Side::Consumer) {
        let detail = "is the consumer's side, and a permit is for the side that serves: check the access, make the \
                      call, and then submit the record";
        return refuse(Reason::InvalidRequest, detail);
    }

    // Otherwise anyone could learn a grant's terms from the outcomes.
    let grant = cited(candidate.record).and_then(|leaf| state.get::<Authorisation>(&leaf));
    if grant.is_some_and(|grant| !may_read_grant(grant, candidate.submitter, state)) {
        return refuse(Reason::NotPermitted, "cites an authorisation to which its bureau is not a party");
    }

    if grant.is_some_and(|grant| escapes_quota(state, candidate, grant)) {
        let detail = "states a side for which its bureau does not act, so the quota would not count it: ask as the provider's bureau";
        return refuse(Reason::NotPermitted, detail);
    }

    let claimed = Candidate { side: None, ..candidate.clone() };
    let now = Period::claimed(Some(&v1::Time::at(candidate.accepted_at)));
    let accepted = Candidate { occurred: now, ..claimed.clone() };

    // A rule that fails allows nothing, and must not stop every member.
    let is_allowed = |candidate: &Candidate<'_>| {
        let checked = catch_unwind(AssertUnwindSafe(|| check(state, candidate)));
        matches!(checked, Ok(Ok(checked)) if checked.is_allowed())
    };
    if is_allowed(&claimed) && is_allowed(&accepted) { Ok(()) } else { Err(not_allowed(candidate.kind)) }
}

pub(super) fn not_allowed(kind: Kind) -> Rejection {
    let detail = "is not allowed: do not serve it; a check tells why";
    Rejection::new(Reason::ConditionFailed, kind.row().name, detail)
}

/// The refusal of an allowed report that repeats an earlier one. Its rows would be served without being counted.
pub(super) fn repeated(candidate: &Candidate<'_>) -> Rejection {
    let detail = "repeats an earlier report: give each access its own exchange ID";
    Rejection::new(Reason::ConditionFailed, candidate.kind.row().name, detail)
}
