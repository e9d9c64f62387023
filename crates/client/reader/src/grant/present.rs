//! A grant at one time, with all that changes its meaning.

use muniment_core::UnixMillis;
use muniment_state_machine::state::entities::Authorisation;
use serde::Serialize;

use super::timeline::{end_after, scheduled, why_not_in_force};
use super::{GrantState, ScheduledChange, has_ended, terms_at};
use crate::DAY_MS;

/// A grant's last day is near from so many days before it.
pub const ENDING_DAYS: u32 = 30;
/// A quota is nearly spent from this share on.
const QUOTA_LOW_PERCENT: u128 = 80;

/// A grant at one time. [`GrantFacts::present`](super::GrantFacts::present) gives it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
pub struct PresentGrant {
    /// Whether it is usable, and why not.
    #[cfg_attr(feature = "typescript", ts(type = "GrantState"))]
    pub state: GrantState,
    /// Whether it is revoked, or has expired with no extension scheduled.
    pub has_ended: bool,
    /// When it expires or is revoked, with the scheduled changes.
    pub ends_at_ms: Option<u64>,
    /// Those of its data sets that are withdrawn or not shared, unless it has ended.
    pub unshared: Vec<String>,
    /// One member's counters. A list has them only for a grant that has a quota, and has not ended.
    pub rows_used: Option<RowsUsed>,
    /// What will still change, the earliest first.
    pub scheduled: Vec<ScheduledChange>,
    /// What its grantee should know in time.
    pub risks: Vec<Risk>,
}

/// The rows that each side has reported. Each has the whole quota.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
pub struct RowsUsed {
    /// The provider's.
    pub provider: u64,
    /// The consumer's.
    pub consumer: u64,
}

/// What makes a grant unusable, now or soon, although no record about the grant says so.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
#[serde(rename_all = "snake_case")]
pub enum Risk {
    /// One of its data sets is withdrawn or not shared.
    NotShared,
    /// Its quota is spent.
    QuotaSpent,
    /// Its quota is nearly spent.
    QuotaLow,
    /// Its last day is near.
    Ending,
}

impl Risk {
    /// All risks.
    pub const ALL: [Self; 4] = [Self::NotShared, Self::QuotaSpent, Self::QuotaLow, Self::Ending];

    /// Its name in JSON and metrics.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::NotShared => "not_shared",
            Self::QuotaSpent => "quota_spent",
            Self::QuotaLow => "quota_low",
            Self::Ending => "ending",
        }
    }
}

/// What a member has said about one grant.
#[derive(Default)]
pub(super) struct Stated {
    pub(super) unshared: Vec<String>,
    pub(super) rows_used: Option<RowsUsed>,
    /// Whether the counters apply at the time. They say nothing about the past.
    pub(super) are_rows_current: bool,
    /// Whether it has declined to say something that the state depends on.
    pub(super) is_incomplete: bool,
}

impl PresentGrant {
    /// What a grant would be if all of its data sets were shared, and no rows were used.
    #[must_use]
    pub fn by_records_alone(authorisation: &Authorisation, at: UnixMillis) -> Self {
        Self::new(authorisation, at, Stated::default())
    }

    pub(super) fn new(authorisation: &Authorisation, at: UnixMillis, stated: Stated) -> Self {
        let terms = terms_at(authorisation, at);
        let counted = stated.rows_used.filter(|_| stated.are_rows_current);
        let quota_risk = counted.and_then(|rows| rows.risk(terms.quota_rows));

        let state = if let Some(state) = why_not_in_force(authorisation, at) {
            state
        } else if stated.unshared.len() == terms.data_sets.len() {
            GrantState::NotShared
        } else if quota_risk == Some(Risk::QuotaSpent) {
            GrantState::QuotaSpent
        } else if stated.is_incomplete {
            GrantState::NotKnown
        } else if stated.unshared.is_empty() {
            GrantState::InForce
        } else {
            GrantState::PartlyInForce
        };

        let has_ended = has_ended(authorisation, at);
        let ends_at = end_after(authorisation, at);
        let is_ending =
            ends_at.is_some_and(|end| at < end && end.0 - at.0 <= u64::from(ENDING_DAYS) * DAY_MS);

        let mut risks = Vec::new();
        if !has_ended {
            risks.extend((!stated.unshared.is_empty()).then_some(Risk::NotShared));
            risks.extend(quota_risk);
            risks.extend(is_ending.then_some(Risk::Ending));
        }

        Self {
            state,
            has_ended,
            ends_at_ms: ends_at.map(|end| end.0),
            unshared: stated.unshared,
            rows_used: stated.rows_used,
            scheduled: if has_ended { Vec::new() } else { scheduled(authorisation, at) },
            risks,
        }
    }

    /// Whether one of its changes takes effect at a later time.
    #[must_use]
    pub fn changes_at(&self, time: UnixMillis) -> bool {
        self.scheduled.iter().any(|change| change.from_ms == time.0)
    }
}

impl RowsUsed {
    /// The larger counter. The check refuses as soon as one side has no row left.
    #[must_use]
    pub fn most(self) -> u64 {
        self.provider.max(self.consumer)
    }

    fn risk(self, quota_rows: u64) -> Option<Risk> {
        if quota_rows == 0 {
            return None;
        }
        if self.most() >= quota_rows {
            return Some(Risk::QuotaSpent);
        }

        let is_low = u128::from(self.most()) * 100 >= u128::from(quota_rows) * QUOTA_LOW_PERCENT;
        is_low.then_some(Risk::QuotaLow)
    }
}

#[cfg(test)]
mod tests {
    use muniment_core::v1::Period;
    use muniment_proto::v1::{AuthorisationState, AuthorisationVersion, Suspension};

    use super::super::facts::authorisation_of;
    use super::*;

    fn version(effective_ms: u64, from_ms: u64, to_ms: u64) -> AuthorisationVersion {
        AuthorisationVersion {
            effective_ms,
            valid: Some(Period { from_ms, to_ms }),
            data_sets: vec!["dataset:births".to_owned()],
            ..AuthorisationVersion::default()
        }
    }

    fn at(state: &AuthorisationState, now: u64) -> PresentGrant {
        PresentGrant::by_records_alone(&authorisation_of(state).unwrap(), UnixMillis(now))
    }

    #[test]
    fn the_state_follows_from_versions_suspensions_and_revocation() {
        let versions = vec![version(0, 10, 20), version(15, 10, 30)];
        let mut state = AuthorisationState { versions, ..Default::default() };
        let found = |state: &AuthorisationState| [5, 12, 25, 30].map(|now| at(state, now).state.name());
        assert_eq!(found(&state), ["not yet", "in force", "in force", "expired"]);

        let period = Some(Period { from_ms: 12, to_ms: 25 });
        state.suspensions = vec![Suspension { leaf_index: 1, period }];
        assert_eq!(found(&state), ["not yet", "suspended", "in force", "expired"]);

        let open = vec![Suspension { leaf_index: 1, period: Some(Period { from_ms: 12, to_ms: 0 }) }];
        let never_resumed = AuthorisationState { suspensions: open, ..state.clone() };
        assert_eq!(found(&never_resumed), ["not yet", "suspended", "suspended", "expired"]);

        state.revoked_from_ms = Some(25);
        assert_eq!(found(&state), ["not yet", "suspended", "revoked", "revoked"]);
    }

    #[test]
    fn nothing_is_scheduled_after_a_revocation() {
        let versions = vec![version(0, 10, 0), version(20, 10, 0), version(40, 10, 0)];
        let state = AuthorisationState { versions, revoked_from_ms: Some(30), ..Default::default() };
        let changes = |now| Vec::from_iter(at(&state, now).scheduled.iter().map(|change| change.from_ms));

        assert_eq!([15, 25, 35].map(changes), [vec![20, 30], vec![30], vec![]]);
    }

    #[test]
    fn the_last_day_is_near_for_thirty_days() {
        let state = AuthorisationState { versions: vec![version(0, 1, 100 * DAY_MS)], ..Default::default() };
        let near = (1..200).filter(|day| at(&state, day * DAY_MS).risks == [Risk::Ending]);

        assert_eq!(Vec::from_iter(near), Vec::from_iter(70..100));
    }
}
