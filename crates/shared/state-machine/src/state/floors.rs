//! The floors that a majority has adopted for the deletion of reports.

use muniment_core::{LeafIndex, Stub, UnixMillis, retention};

use super::layout::layout;
use super::{LedgerState, StateView};

layout! {
    /// A majority's decision that older reports may be deleted.
    pub struct Floor {
        /// Reports that were accepted before this time are expired.
        pub before: UnixMillis,
        /// When its notice ends, by the ledger's time.
        pub effective: UnixMillis,
        /// The record that adopted it.
        pub leaf: LeafIndex,
    }
}

layout! {
    /// The last two adoptions that count. No record marks the end of a notice, so each reader gives its time.
    pub struct Floors {
        /// The floor that was in force when `latest` was adopted.
        pub earlier: Option<Floor>,
        /// The newest floor, unless it was cancelled.
        pub latest: Option<Floor>,
        /// The record that last adopted or cancelled a floor.
        pub decided: LeafIndex,
    }
}

impl Floors {
    /// The floor in force at a time of the ledger.
    #[must_use]
    pub fn in_force(&self, now: UnixMillis) -> Option<&Floor> {
        self.latest.as_ref().filter(|latest| latest.effective <= now).or(self.earlier.as_ref())
    }

    /// The floor whose notice has not ended then.
    #[must_use]
    pub fn pending(&self, now: UnixMillis) -> Option<&Floor> {
        self.latest.as_ref().filter(|latest| latest.effective > now)
    }

    /// The time before which reports are expired then. It is 0 without a floor.
    #[must_use]
    pub fn before(floors: Option<&Self>, now: UnixMillis) -> UnixMillis {
        floors.and_then(|floors| floors.in_force(now)).map_or(UnixMillis(0), |floor| floor.before)
    }

    /// The record that last adopted or cancelled a floor. It is 0 if none has.
    #[must_use]
    pub fn last_decision(floors: Option<&Self>) -> LeafIndex {
        floors.map_or(LeafIndex(0), |floors| floors.decided)
    }
}

impl LedgerState {
    /// Whether a leaf is expired at a time of the ledger.
    pub(crate) fn is_expired(&self, stub: &Stub, now: UnixMillis) -> bool {
        retention::is_expired(stub, Floors::before(self.get(&()), now))
    }
}

impl StateView {
    /// The floor in force at this view's time.
    #[must_use]
    pub fn floor(&self) -> Option<&Floor> {
        self.get::<Floors>(&())?.in_force(self.head().accepted_at)
    }

    /// The floor whose notice has not ended at this view's time.
    #[must_use]
    pub fn pending_floor(&self) -> Option<&Floor> {
        self.get::<Floors>(&())?.pending(self.head().accepted_at)
    }

    /// The leaf that a proposal of a floor must name.
    #[must_use]
    pub fn last_floor_decision(&self) -> LeafIndex {
        Floors::last_decision(self.get(&()))
    }

    /// The time before which reports are expired. It is 0 without a floor.
    #[must_use]
    pub fn expired_before(&self) -> UnixMillis {
        Floors::before(self.get(&()), self.head().accepted_at)
    }
}
