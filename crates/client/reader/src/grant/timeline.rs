//! What follows from a grant's own records at a time.

use muniment_core::UnixMillis;
use muniment_state_machine::state::entities::{Authorisation, AuthorisationVersion};
use muniment_state_machine::state::period::Period;
use serde::Serialize;

use super::GrantState;

/// A recorded change that will take effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
pub struct ScheduledChange {
    /// When it takes effect.
    pub from_ms: u64,
    /// `amendment`, `suspension`, `resumption` or `revocation`.
    pub change: &'static str,
}

/// The terms that apply at a time.
pub fn terms_at(authorisation: &Authorisation, at: UnixMillis) -> &AuthorisationVersion {
    let versions = &authorisation.versions;
    &versions[versions.iter().rposition(|version| version.effective <= at).unwrap_or(0)]
}

/// Whether a grant is revoked, or has expired with no extension scheduled.
#[must_use]
pub fn has_ended(authorisation: &Authorisation, at: UnixMillis) -> bool {
    let has_expired = |terms: &AuthorisationVersion| terms.valid.until <= at;
    let mut later = authorisation.versions.iter().filter(|version| version.effective > at);

    is_revoked(authorisation, at)
        || has_expired(terms_at(authorisation, at)) && later.all(|version| has_expired(version))
}

fn is_revoked(authorisation: &Authorisation, at: UnixMillis) -> bool {
    authorisation.revoked_from.is_some_and(|from| from <= at)
}

/// Why a use at this time gets flag A03, if it does.
pub(super) fn why_not_in_force(authorisation: &Authorisation, at: UnixMillis) -> Option<GrantState> {
    let valid = &terms_at(authorisation, at).valid;
    let is_suspended = authorisation.suspensions.iter().any(|suspension| suspension.period.contains(at));

    if is_revoked(authorisation, at) {
        Some(GrantState::Revoked)
    } else if at >= valid.until {
        Some(GrantState::Expired)
    } else if is_suspended {
        Some(GrantState::Suspended)
    } else {
        (at < valid.from).then_some(GrantState::NotYet)
    }
}

/// When the terms at `at` end, unless a later amendment extends them in time; or an earlier revocation.
pub(super) fn end_after(authorisation: &Authorisation, at: UnixMillis) -> Option<UnixMillis> {
    let later = authorisation.versions.iter().filter(|version| version.effective > at);
    let end = later.fold(terms_at(authorisation, at).valid.until, |end, next| {
        if next.effective > end {
            end
        } else if next.valid.from > next.effective {
            next.effective
        } else {
            next.valid.until.max(next.effective)
        }
    });

    Some(end.min(authorisation.revoked_from.unwrap_or(end))).filter(|end| *end != Period::ALWAYS.until)
}

/// The changes after a time, the earliest first. Nothing takes effect once a grant is revoked.
pub(super) fn scheduled(authorisation: &Authorisation, at: UnixMillis) -> Vec<ScheduledChange> {
    let mut changes =
        Vec::from_iter(authorisation.versions.iter().map(|version| (version.effective, "amendment")));

    // A suspension that was cancelled has an empty period.
    for period in authorisation.suspensions.iter().map(|suspension| &suspension.period) {
        if period.from < period.until {
            changes.extend([(period.from, "suspension"), (period.until, "resumption")]);
        }
    }

    changes.retain(|(from, _)| *from < authorisation.revoked_from.unwrap_or(Period::ALWAYS.until));
    changes.extend(authorisation.revoked_from.map(|from| (from, "revocation")));
    changes.retain(|(from, _)| *from > at);
    changes.sort_unstable();

    changes.into_iter().map(|(from, change)| ScheduledChange { from_ms: from.0, change }).collect()
}
