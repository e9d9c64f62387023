//! Whether a licence is in force.

use std::fmt;

use muniment_proto::v1;

/// A licence's status at one time, by all that the ledger knows now. It says nothing about the holder.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum LicenceStatus {
    /// It is in force.
    Valid,
    /// The ledger has no licence with exactly this issuer and number, or the issuer's name has no owner.
    Unknown,
    /// Its validity has not begun.
    NotYetValid,
    /// Its validity has ended.
    Expired,
    /// It is suspended.
    Suspended,
    /// It is revoked.
    Revoked,
    /// The member gave a status of a later release.
    CannotTell,
}

impl LicenceStatus {
    /// Its stable name, such as `not_yet_valid`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Valid => "valid",
            Self::Unknown => "unknown",
            Self::NotYetValid => "not_yet_valid",
            Self::Expired => "expired",
            Self::Suspended => "suspended",
            Self::Revoked => "revoked",
            Self::CannotTell => "cannot_tell",
        }
    }
}

impl From<v1::LicenceStatus> for LicenceStatus {
    fn from(status: v1::LicenceStatus) -> Self {
        match status {
            v1::LicenceStatus::Valid => Self::Valid,
            v1::LicenceStatus::Unknown => Self::Unknown,
            v1::LicenceStatus::NotYetValid => Self::NotYetValid,
            v1::LicenceStatus::Expired => Self::Expired,
            v1::LicenceStatus::Suspended => Self::Suspended,
            v1::LicenceStatus::Revoked => Self::Revoked,
            v1::LicenceStatus::Unspecified => Self::CannotTell,
        }
    }
}

impl fmt::Display for LicenceStatus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Valid => "valid",
            Self::Unknown => "unknown: the ledger has no such licence from this issuer",
            Self::NotYetValid => "not valid: its validity has not begun",
            Self::Expired => "not valid: expired",
            Self::Suspended => "not valid: suspended",
            Self::Revoked => "not valid: revoked",
            Self::CannotTell => "cannot tell: the member runs a later release",
        })
    }
}
