//! The reasons for which a node does not lead. While any applies, it does not campaign, and transfers
//! leadership if it has it.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicUsize, Ordering};

use parking_lot::Mutex;

/// Why a node does not campaign.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Abstention {
    /// It has not passed the rollback check, or it lacks entries that its peers know to be committed.
    Unconfirmed,
    /// It applies nothing until its evidence files are repaired.
    Damaged,
    /// It has halted, and accepts no writes.
    Halted,
    /// Its clock is far from the others'.
    Clock,
    /// No other member reaches it, so writes through them would not arrive.
    Unreached,
    /// Its log has an entry that others refuse for its timestamp.
    FutureTimestamp,
    /// Its disk is slow.
    SlowDisk,
}

/// The reasons that apply now, and how often leadership was offered to a peer.
#[derive(Debug)]
pub(crate) struct Abstentions {
    reasons: Mutex<BTreeSet<Abstention>>,
    offers: AtomicUsize,
}

impl Abstentions {
    /// The initial reasons. A node with peers must pass the rollback check first.
    pub(crate) fn at_start(has_peers: bool) -> Self {
        let reasons = has_peers.then_some(Abstention::Unconfirmed).into_iter().collect();
        Self { reasons: Mutex::new(reasons), offers: AtomicUsize::new(0) }
    }

    /// Records whether a reason applies. On a change, calls `elect` with whether the node may campaign. The
    /// calls are made under the lock, so that the last one is always right.
    pub(crate) fn set(&self, why: Abstention, applies: bool, elect: impl FnOnce(bool)) {
        let mut reasons = self.reasons.lock();
        let changed = if applies { reasons.insert(why) } else { reasons.remove(&why) };
        if changed {
            elect(reasons.is_empty());
        }
    }

    /// The index, below `peers`, of the peer that is offered leadership next.
    pub(crate) fn next_offer(&self, peers: usize) -> usize {
        self.offers.fetch_add(1, Ordering::Relaxed) % peers
    }
}
