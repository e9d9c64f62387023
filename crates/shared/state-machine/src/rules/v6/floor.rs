//! A majority adopts a floor, below which nodes may delete reports.

use muniment_core::UnixMillis;
use muniment_core::retention::{self, AGE_MIN_MS, NOTICE_MS, Proposed};

use crate::applied::Rejection;
use crate::judge::{Accepted, Candidate, Effects, Judgement};
use crate::rules::v1::governance::check_member;
use crate::rules::v1::{proposal, refuse, time};
use crate::state::LedgerState;
use crate::state::floors::{Floor, Floors};

const FIELD: &str = "policy_adopted.document";

/// Counts one bureau's approval of a floor.
pub(super) fn judge(state: &LedgerState, candidate: &Candidate<'_>) -> Judgement {
    let verdict = time::judge(candidate)?;
    check_member(state, candidate)?;

    let effects = proposal::count(state, candidate, adopted(state, candidate)?)?;
    Ok(Accepted { verdict, effects })
}

/// The floor replaces a pending one. The floor in force thus cancels that.
fn adopted(state: &LedgerState, candidate: &Candidate<'_>) -> Result<Effects, Rejection> {
    let malformed =
        || refuse(FIELD, "must have two further lines, `before MILLISECONDS` and `after leaf LEAF`");
    let Proposed { before, after } = retention::proposed(candidate.body).ok_or_else(malformed)?;

    let now = candidate.accepted_at;
    if before.0 > now.0.saturating_sub(AGE_MIN_MS) {
        return Err(refuse(FIELD, "has a floor that is less than 1,096 days ago: propose an earlier one"));
    }

    let floors = state.get::<Floors>(&());
    let decided = Floors::last_decision(floors);
    if after != decided {
        let detail = format!(
            "does not follow the last decision about the floor, at leaf {decided}: see `muniment retention \
             status`, and propose again if need be"
        );
        return Err(refuse(FIELD, &detail));
    }

    let in_force = Floors::before(floors, now);
    if before < in_force {
        return Err(refuse(FIELD, "has a floor before the one in force, which never goes back"));
    }

    let earlier = floors.and_then(|floors| floors.in_force(now)).cloned();
    let effective = UnixMillis(now.0.saturating_add(NOTICE_MS));
    let latest = (before > in_force).then_some(Floor { before, effective, leaf: candidate.leaf });
    Ok(Effects::of(&(), Floors { earlier, latest, decided: candidate.leaf }))
}
