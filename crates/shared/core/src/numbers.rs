//! Newtypes for the numbers and identifiers that could be confused.

use std::fmt;

use data_encoding::HEXLOWER;

/// Encodes bytes as lower-case hexadecimal digits.
#[must_use]
pub fn hex(bytes: &[u8]) -> String {
    HEXLOWER.encode(bytes)
}

macro_rules! number {
    ($(#[$doc:meta])* $name:ident($inner:ty)) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub struct $name(pub $inner);

        impl $name {
            /// The bare number.
            #[must_use]
            pub const fn get(self) -> $inner {
                self.0
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                self.0.fmt(f)
            }
        }
    };
}

number!(
    /// Position of a leaf in the ledger's tree, from 0 (RFC 9162 2.1.1).
    LeafIndex(u64)
);
number!(
    /// Number of leaves of a tree (RFC 9162 2.1.1); the index of the next leaf.
    TreeSize(u64)
);
number!(
    /// Position in the Raft log.
    LogIndex(u64)
);
number!(
    /// A Raft term. The name is qualified because "term" can also mean an index term.
    RaftTerm(u64)
);
number!(
    /// Number of a bureau in this ledger, from 1; 0 stands for the ledger itself.
    BureauNumber(u32)
);
number!(
    /// A node's Raft id, never reused: 1..n for founders, `epoch << 48 | (1024 + leaf index)` for others.
    NodeId(u64)
);
number!(
    /// Milliseconds since 1970-01-01T00:00:00Z.
    UnixMillis(u64)
);
number!(
    /// Number of the frozen rule set that judged a leaf (stub byte 2).
    RulesVersion(u8)
);

impl TreeSize {
    /// The size of a tree whose last leaf is `index`.
    #[must_use]
    pub const fn after(index: LeafIndex) -> Self {
        Self(index.0 + 1)
    }

    /// The index that the next leaf gets.
    #[must_use]
    pub const fn next_leaf(self) -> LeafIndex {
        LeafIndex(self.0)
    }
}

/// Declares a newtype over a byte array, printed in hexadecimal.
macro_rules! byte_id {
    ($(#[$doc:meta])* $name:ident[$length:literal]) => {
        $(#[$doc])*
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub struct $name(pub [u8; $length]);

        impl $name {
            /// The bytes.
            #[must_use]
            pub const fn as_bytes(&self) -> &[u8; $length] {
                &self.0
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(&$crate::hex(&self.0))
            }
        }

        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, "{}({self})", stringify!($name))
            }
        }
    };
}
pub(crate) use byte_id;

byte_id!(
    /// The BLAKE3 hash of the founding file, which identifies a ledger.
    LedgerId[32]
);
byte_id!(
    /// 16 random bytes that keep a record's digest from confirming guesses; pruned with the body.
    Blind[16]
);
byte_id!(
    /// UUIDv7 (RFC 9562 5.7) of one submission.
    RequestId[16]
);

impl LedgerId {
    /// Reads 64 lower-case hexadecimal digits, as [`fmt::Display`] writes them.
    #[must_use]
    pub fn from_hex(text: &str) -> Option<Self> {
        HEXLOWER.decode(text.as_bytes()).ok()?.try_into().ok().map(Self)
    }
}

impl Blind {
    /// The blind of records that the ledger writes itself.
    pub const ZERO: Self = Self([0; 16]);
}

impl RulesVersion {
    /// The version of a ledger whose founding file names none.
    pub const FIRST: Self = Self(1);
    /// The first version under which members can join and leave.
    pub const MEMBERSHIP: Self = Self(2);
    /// The first version under which a bureau's names are one party, and a majority can assign names.
    pub const PARTIES: Self = Self(3);
    /// The first version under which replies and cases count, and quotas follow corrections.
    pub const FOLLOW_UP: Self = Self(4);
    /// The first version under which a licence can have several terms and joint holders.
    pub const LICENCE_TERMS: Self = Self(5);
    /// The first version under which a ledger can have more than 16 members.
    pub const LONG_LISTS: Self = Self(5);
    /// The first version under which a use does not escape a grant's limit by leaving its value out.
    pub const UNSTATED_LIMITS: Self = Self(6);
    /// The first version under which a provider learns how a case about its data was closed.
    pub const TOLD_OUTCOMES: Self = Self(6);
    /// The first version under which a licence raises flags only if its issuer's name has an owner.
    pub const OWNED_ISSUERS: Self = Self(6);
    /// The first version under which a decision can depend on its object being unchanged.
    pub const CONDITIONS: Self = Self(6);
    /// The first version under which the state stores nothing for a small access, and reads a correction's target.
    pub const SMALL_ACCESSES: Self = Self(6);
    /// From this version, a majority can let old reports expire.
    pub const RETENTION: Self = Self(6);
    /// The newest version that this build knows.
    pub const NEWEST: Self = Self(6);

    /// The rows that a served use takes from a quota. A record cannot tell 0 rows from unstated ones.
    #[must_use]
    pub const fn counted_rows(self, stated: u64) -> u64 {
        if stated == 0 && self.0 >= Self::UNSTATED_LIMITS.0 { 1 } else { stated }
    }

    /// The most members that this version admits. It is frozen with the version, so it does not follow what
    /// a build can read.
    #[must_use]
    pub const fn members_max(self) -> usize {
        if self.0 < Self::LONG_LISTS.0 { 16 } else { 32 }
    }
}

impl RequestId {
    /// Builds a UUIDv7 from a time and 10 random bytes, of which version and variant bits are overwritten.
    #[must_use]
    pub fn new(time: UnixMillis, random: [u8; 10]) -> Self {
        let mut id = [0; 16];
        id[..6].copy_from_slice(&time.0.to_be_bytes()[2..]);
        id[6..].copy_from_slice(&random);
        id[6] = 0x70 | (id[6] & 0x0f);
        id[8] = 0x80 | (id[8] & 0x3f);
        Self(id)
    }

    /// Whether version and variant bits are those of a UUIDv7.
    #[must_use]
    pub const fn is_uuid_v7(&self) -> bool {
        self.0[6] >> 4 == 7 && self.0[8] >> 6 == 0b10
    }

    /// The last ledger time at which the submission is accepted, if the ID ends with the mark of a deadline.
    #[must_use]
    pub fn deadline(&self) -> Option<UnixMillis> {
        self.0.ends_with(b"\x80expires").then(|| self.time())
    }

    /// This ID with the mark of rows from a log, of which the ledger appends no second copy.
    #[must_use]
    pub fn for_log_rows(mut self) -> Self {
        self.0[12..].copy_from_slice(b"once");
        self
    }

    /// Whether it has the mark of [`Self::for_log_rows`].
    #[must_use]
    pub fn is_for_log_rows(&self) -> bool {
        self.0.ends_with(b"once")
    }

    /// The time inside the id.
    #[must_use]
    pub fn time(&self) -> UnixMillis {
        let mut bytes = [0; 8];
        bytes[2..].copy_from_slice(&self.0[..6]);
        UnixMillis(u64::from_be_bytes(bytes))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_id_carries_its_time_version_and_variant() {
        let id = RequestId::new(UnixMillis(0x0123_4567_89ab), [0xff; 10]);
        assert_eq!(id.time(), UnixMillis(0x0123_4567_89ab));
        assert!(id.is_uuid_v7());
        assert_eq!(id.to_string(), "0123456789ab7fffbfffffffffffffff");
    }
}
