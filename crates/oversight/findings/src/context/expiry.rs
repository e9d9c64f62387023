//! What can no longer be judged, because earlier reports have expired.
//!
//! Some members keep expired reports for longer than others. No period or recount uses them, so that a result does not
//! depend on the member that was asked.

use muniment_client::LedgerRecord;
use muniment_core::limits::FUTURE_MS;
use muniment_core::{UnixMillis, retention};
use muniment_reader::DAY_MS;

use super::Context;
use crate::exchanges::Days;

impl Context {
    pub(crate) fn is_expired(&self, found: &LedgerRecord) -> bool {
        retention::is_expired(&found.stub, self.floor)
    }

    /// Whether an expired report can be in the window of a report that began, or was accepted, at this time.
    pub(crate) const fn may_lack_half(&self, earliest: UnixMillis, is_delivery: bool) -> bool {
        let starts = Days::one(earliest.0 / DAY_MS).window(is_delivery).possible_starts();
        (starts.first * DAY_MS).saturating_sub(FUTURE_MS) < self.floor.0
    }
}
