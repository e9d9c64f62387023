//! The groups of methods, and what a call of each is charged.

const KIB: usize = 1024;
const MIB: usize = 1024 * KIB;

/// A group of methods. A bureau has a share for each, so its checks do not wait behind its lists.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Lane {
    /// Checks of access, and reads of one thing.
    Lookups,
    /// Lists, queries and counts.
    Pages,
    Watches,
    Administration,
    /// The calls of replicas and backups.
    Feed,
    Health,
    Reflection,
    /// Single records and batches, until their request has arrived. The limits on writes take over from there.
    Writes,
}

impl Lane {
    /// The memory of an open call, without its request.
    pub(super) const fn call_bytes(self) -> usize {
        match self {
            Self::Lookups | Self::Pages | Self::Watches | Self::Administration | Self::Feed => 12 * KIB,
            Self::Writes => 4 * KIB,
            // These take no turns, so this includes all that they can buffer.
            Self::Health => 32 * KIB,
            Self::Reflection => 512 * KIB,
        }
    }

    /// The memory for building one response.
    pub(super) const fn turn_bytes(self) -> usize {
        match self {
            Self::Pages => 8 * MIB,
            Self::Lookups | Self::Watches | Self::Administration | Self::Feed => 4 * MIB,
            Self::Health | Self::Reflection | Self::Writes => 0,
        }
    }

    /// The memory for each byte of a request.
    pub(super) const fn request_factor(self) -> usize {
        match self {
            // The buffer may have as much spare capacity.
            Self::Writes => 2,
            // A request can be much larger once it is decoded, as with a list of empty strings.
            _ => 16,
        }
    }
}
