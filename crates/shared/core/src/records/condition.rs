//! Conditions under which the ledger appends a submission's records (`docs/reference/rules.md`, "Conditions").
//!
//! A condition is part of the request ID. The admission's signature therefore covers it, and no node that forwards the
//! submission can remove it. Records and receipts do not show it.

use crate::{RequestId, RulesVersion, TreeSize};

/// The last bytes of an ID with [`Condition::FreeExchange`].
const FREE_EXCHANGE: &[u8; 4] = b"sole";
/// Byte 6 of an ID with [`Condition::UnchangedSince`]. It makes the ID a UUIDv8. A build that does not know the
/// condition accepts only a UUIDv7, and so cannot ignore it.
const UNCHANGED_SINCE: u8 = 0x81;
/// The same for [`Condition::Allowed`].
const ALLOWED: u8 = 0x82;
/// Where an ID with [`Condition::UnchangedSince`] has the tree size. 30 random bits remain.
const SIZE_BYTES: std::ops::Range<usize> = 9..14;
const SIZE_MAX: u64 = (1 << 40) - 1;

/// What must hold when a record is applied. Otherwise it is not appended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Condition {
    /// The submitter has not used the access's exchange ID.
    FreeExchange,
    /// No record beyond this tree size has changed what the record decides about.
    UnchangedSince(TreeSize),
    /// A check allows the access or the licence's use, at its claimed time and at the time of its acceptance.
    Allowed,
}

impl Condition {
    /// The first rules version that judges it.
    #[must_use]
    pub const fn first_rules(self) -> RulesVersion {
        match self {
            Self::FreeExchange => RulesVersion::LICENCE_TERMS,
            Self::UnchangedSince(_) | Self::Allowed => RulesVersion::CONDITIONS,
        }
    }
}

impl RequestId {
    /// This ID with a condition. A tree size above 2^40 - 1 counts as that size, which can only refuse more.
    #[must_use]
    pub fn with_condition(mut self, condition: Condition) -> Self {
        match condition {
            Condition::FreeExchange => self.0[12..].copy_from_slice(FREE_EXCHANGE),
            Condition::Allowed => self.0[6] = ALLOWED,
            Condition::UnchangedSince(size) => {
                self.0[6] = UNCHANGED_SINCE;
                self.0[SIZE_BYTES].copy_from_slice(&size.0.min(SIZE_MAX).to_be_bytes()[3..]);
            }
        }
        self
    }

    /// The condition that it states.
    #[must_use]
    pub fn condition(&self) -> Option<Condition> {
        let has_uuid_variant = self.0[8] >> 6 == 0b10;

        if self.0[6] == UNCHANGED_SINCE && has_uuid_variant {
            let mut size = [0; 8];
            size[3..].copy_from_slice(&self.0[SIZE_BYTES]);
            return Some(Condition::UnchangedSince(TreeSize(u64::from_be_bytes(size))));
        }
        if self.0[6] == ALLOWED && has_uuid_variant {
            return Some(Condition::Allowed);
        }
        self.0.ends_with(FREE_EXCHANGE).then_some(Condition::FreeExchange)
    }

    /// Whether a ledger accepts an ID of this form under these rules.
    #[must_use]
    pub fn is_valid_under(&self, rules: RulesVersion) -> bool {
        let is_uuid_v8 = matches!(self.condition(), Some(Condition::UnchangedSince(_) | Condition::Allowed));

        self.is_uuid_v7() || is_uuid_v8 && rules >= RulesVersion::CONDITIONS
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::UnixMillis;

    fn plain() -> RequestId {
        RequestId::new(UnixMillis(0x0123_4567_89ab), [0xff; 10])
    }

    /// The Go and Java libraries test the same ID.
    #[test]
    fn a_tree_size_has_a_fixed_place_in_a_uuid_v8() {
        let id = plain().with_condition(Condition::UnchangedSince(TreeSize(0x01_0203_0405)));

        assert_eq!(id.to_string(), "0123456789ab81ffbf0102030405ffff");
        assert_eq!(id.time(), plain().time());
        assert!(id.is_valid_under(RulesVersion(6)));
        assert!(!id.is_valid_under(RulesVersion(5)));
    }

    #[test]
    fn each_condition_is_read_back() {
        let since = |size| Condition::UnchangedSince(TreeSize(size));
        assert_eq!(plain().condition(), None);

        for condition in [
            Condition::FreeExchange,
            Condition::Allowed,
            since(0),
            since(u32::from_be_bytes(*b"sole").into()),
        ] {
            assert_eq!(plain().with_condition(condition).condition(), Some(condition));
        }
        assert_eq!(plain().with_condition(since(u64::MAX)).condition(), Some(since(SIZE_MAX)));
    }
}
