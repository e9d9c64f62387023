//! Results that a cache has already, so that their records need not be read.

use std::ops::Range;

use muniment_core::UnixMillis;
use muniment_reader::Basis;

use crate::exchanges::Days;
use crate::reports::{Findings, Omissions, Selection, Uses};
use crate::summary::Position;

/// Each method returns `None` if the records must be read instead. Replies rest on the findings, so those must be
/// current.
pub trait Known: Sync {
    /// The selected findings that arose in a period of the ledger's time.
    fn findings_of_acceptance(&self, accepted: &Range<UnixMillis>, selection: &Selection)
    -> Option<Findings>;

    /// The selected findings at some claimed times and leaves, which ascend within `claimed`.
    fn findings_at(
        &self,
        claimed: &Range<UnixMillis>,
        positions: &[Position],
        selection: &Selection,
    ) -> Option<Findings>;

    /// Visits each day with its last uses and its omissions, from the latest day back.
    fn last_uses(&self, days: Days, visit: &mut dyn FnMut(u64, Uses, Omissions)) -> Option<Basis>;
}
