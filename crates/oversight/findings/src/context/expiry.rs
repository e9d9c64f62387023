//! What can no longer be judged, because earlier reports have expired.
//!
//! Some members keep expired reports for longer than others. No period or recount uses them, so that a result does not
//! depend on the member that was asked.

use muniment_client::LedgerRecord;
use muniment_core::limits::FUTURE_MS;
use muniment_core::{UnixMillis, retention};
use muniment_reader::DAY_MS;
use muniment_reader::corrections::Correction;

use super::Context;
use crate::exchanges::Days;
use crate::read::sort_of_report;

impl Context {
    pub(crate) fn is_expired(&self, found: &LedgerRecord) -> bool {
        retention::is_expired(&found.stub, self.floor)
    }

    /// Whether the recount of a grant leaves a report out. One that repeats an expired report, or delivers its rows,
    /// would seem to take them itself.
    pub(crate) fn is_left_out_of_recount(&self, found: &LedgerRecord, granted_at: UnixMillis) -> bool {
        self.is_expired(found) || granted_at < self.floor && self.is_accepted_near_floor(found)
    }

    /// Whether a record is a report that was accepted so soon after the floor that an expired one may excuse it.
    /// Its submitter chooses the claimed time, so that excuses nothing.
    pub(crate) fn is_accepted_near_floor(&self, found: &LedgerRecord) -> bool {
        let accepted_at = found.stub.accepted_at;
        sort_of_report(found.stub.kind).is_some_and(|sort| self.is_near_floor(accepted_at, sort == 1))
    }

    /// Whether a record is a report that can have been paired with an expired one, in any of its versions.
    pub(crate) fn may_lack_half(&self, found: &LedgerRecord) -> bool {
        let corrected = self.corrections.of(found).filter_map(Correction::new_start);
        let earliest = corrected.fold(found.stub.occurred_at.min(found.stub.accepted_at), UnixMillis::min);

        sort_of_report(found.stub.kind).is_some_and(|sort| self.is_near_floor(earliest, sort == 1))
    }

    /// Whether an expired report can be in the window of a report that began, or was accepted, at this time.
    pub(crate) const fn is_near_floor(&self, earliest: UnixMillis, is_delivery: bool) -> bool {
        let starts = Days::one(earliest.0 / DAY_MS).window(is_delivery).possible_starts();
        (starts.first * DAY_MS).saturating_sub(FUTURE_MS) < self.floor.0
    }
}
