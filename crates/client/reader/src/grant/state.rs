//! Whether a grant is usable, and why not.

use std::fmt;

use serde::{Serialize, Serializer};

/// A grant's state at a time. If there are several reasons against its use, its grantor's own decisions come first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GrantState {
    /// The access check allows a use of each of its data sets.
    InForce,
    /// It allows a use of some. The others are withdrawn or not shared.
    PartlyInForce,
    /// Its validity has not begun.
    NotYet,
    /// Its grantor has suspended it.
    Suspended,
    /// Its validity has ended.
    Expired,
    /// Its grantor has revoked it.
    Revoked,
    /// All of its data sets are withdrawn or not shared.
    NotShared,
    /// The provider or the consumer has reported as many rows as its quota has.
    QuotaSpent,
    /// Something that decides its state is withheld from the reader.
    NotKnown,
}

impl GrantState {
    /// All states.
    pub const ALL: [Self; 9] = [
        Self::InForce,
        Self::PartlyInForce,
        Self::NotYet,
        Self::Suspended,
        Self::Expired,
        Self::Revoked,
        Self::NotShared,
        Self::QuotaSpent,
        Self::NotKnown,
    ];

    /// Its name in tables and in JSON.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::InForce => "in force",
            Self::PartlyInForce => "partly in force",
            Self::NotYet => "not yet",
            Self::Suspended => "suspended",
            Self::Expired => "expired",
            Self::Revoked => "revoked",
            Self::NotShared => "not shared",
            Self::QuotaSpent => "quota spent",
            Self::NotKnown => "not known",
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
