//! What can no longer be judged, because earlier reports have expired.
//!
//! Some members keep expired reports for longer than others. No period or recount uses them, so that a result does not
//! depend on the member that was asked. Replies and cases never expire, so what they have established stays listed.

use std::collections::BTreeMap;

use muniment_client::LedgerRecord;
use muniment_core::limits::FUTURE_MS;
use muniment_core::{UnixMillis, retention};
use muniment_reader::DAY_MS;
use muniment_reader::corrections::Correction;

use super::Context;
use super::decided::apply;
use crate::exchanges::Days;
use crate::finding::{Finding, State};
use crate::follow_up::DecidedBy;
use crate::read::sort_of_report;

/// The time at which the findings in an expired report count. It is before the floor, even if the report was dated ahead.
pub fn expired_report_time(found: &LedgerRecord) -> UnixMillis {
    found.stub.occurred_at.min(found.stub.accepted_at)
}

impl Context {
    pub(crate) fn is_expired(&self, found: &LedgerRecord) -> bool {
        retention::is_expired(&found.stub, self.floor)
    }

    /// The findings that people have established in an expired report.
    ///
    /// Their states are uncertain. A deleted report no longer shows whether it had such a finding, whether the
    /// supervisor was a party, or which report was its other half.
    pub(crate) fn established_in_expired(&self, found: &LedgerRecord) -> Vec<Finding> {
        let submitter = found.stub.submitter.0;
        let mut findings = BTreeMap::new();

        for decision in self.follow_up.decisions(found.leaf, &self.open_corrections(found)) {
            let counts = match decision.source {
                DecidedBy::Acceptance(_) => true,
                DecidedBy::Case(_) => !self.is_own_dispute(decision.decider, decision.bureau, found),
                // Members tell nobody about the case of an expired report.
                DecidedBy::WithheldCase => false,
            };
            if !counts {
                continue;
            }

            let finding = findings.entry(decision.key()).or_insert_with(|| Finding {
                bureau: Some(decision.bureau),
                claimant: (decision.bureau != submitter).then_some(submitter),
                occurred_ms: expired_report_time(found).0,
                is_expired: true,
                is_state_uncertain: true,
                ..Finding::from_stub(found, decision.kind)
            });
            apply(&decision, None, finding);
        }

        findings.into_values().filter(|finding| finding.state() == State::Established).collect()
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
