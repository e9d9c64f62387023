//! Whether a grant is in force at a time.

use std::fmt;

use muniment_core::UnixMillis;
use muniment_proto::v1::AuthorisationState;
use muniment_state_machine::state::entities::{Authorisation, AuthorisationVersion};
use muniment_state_machine::state::period::Period;
use serde::{Serialize, Serializer};

/// A grant's state at a time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GrantState {
    /// Its validity has not begun.
    NotYet,
    /// It covers uses.
    InForce,
    /// Its grantor has suspended it.
    Suspended,
    /// Its validity has ended.
    Expired,
    /// Its grantor has revoked it.
    Revoked,
}

impl GrantState {
    /// The state that follows from a grant's records.
    #[must_use]
    pub fn at(authorisation: &Authorisation, at: UnixMillis) -> Self {
        let is_suspended = authorisation.suspensions.iter().any(|suspension| suspension.period.contains(at));
        Self::new(authorisation.revoked_from, is_suspended, &terms_at(authorisation, at).valid, at)
    }

    /// The state that follows from one member's response.
    #[must_use]
    pub fn stated(stated: &AuthorisationState, at: UnixMillis) -> Self {
        let is_suspended =
            stated.suspensions.iter().any(|suspension| Period::of(suspension.period.as_ref()).contains(at));
        let version = stated.versions.iter().rfind(|version| version.effective_ms <= at.0);

        let valid = Period::of(version.and_then(|version| version.valid.as_ref()));
        Self::new(stated.revoked_from_ms.map(UnixMillis), is_suspended, &valid, at)
    }

    fn new(revoked_from: Option<UnixMillis>, is_suspended: bool, valid: &Period, at: UnixMillis) -> Self {
        match revoked_from {
            Some(from) if from <= at => Self::Revoked,
            _ if is_suspended && at < valid.until => Self::Suspended,
            _ if at < valid.from => Self::NotYet,
            _ if valid.contains(at) => Self::InForce,
            _ => Self::Expired,
        }
    }

    /// Its name in tables and in JSON.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::NotYet => "not yet",
            Self::InForce => "in force",
            Self::Suspended => "suspended",
            Self::Expired => "expired",
            Self::Revoked => "revoked",
        }
    }
}

impl fmt::Display for GrantState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl Serialize for GrantState {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name())
    }
}

/// The terms that apply at a time.
pub fn terms_at(authorisation: &Authorisation, at: UnixMillis) -> &AuthorisationVersion {
    let versions = &authorisation.versions;
    &versions[versions.iter().rposition(|version| version.effective <= at).unwrap_or(0)]
}

#[cfg(test)]
mod tests {
    use muniment_core::v1::Period;
    use muniment_proto::v1::{AuthorisationVersion, Suspension};

    use super::*;

    #[test]
    fn the_status_follows_from_versions_suspensions_and_revocation() {
        let version = |effective_ms, from_ms, to_ms| AuthorisationVersion {
            effective_ms,
            valid: Some(Period { from_ms, to_ms }),
            ..AuthorisationVersion::default()
        };
        let mut state = AuthorisationState {
            versions: vec![version(0, 10, 20), version(15, 10, 30)],
            ..Default::default()
        };
        let found = |state: &AuthorisationState| {
            [5, 12, 25, 30].map(|now| GrantState::stated(state, UnixMillis(now)).name())
        };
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
}
