//! The status of a report that has no other half, and who owes that half.

use std::collections::{BTreeMap, BTreeSet};

use muniment_client::LedgerRecord;
use muniment_core::limits::LATE_REPORT_MS;
use muniment_core::{Kind, UnixMillis};
use muniment_reader::DAY_MS;

use crate::exchanges::days::{DaySet, Days, margin_ms};
use crate::exchanges::exchange::{Exchange, Status};
use crate::exchanges::report::Report;
use crate::summed;

/// The caller's view of the ledger, and the current time.
pub(crate) struct Viewpoint<'a> {
    pub(crate) now: UnixMillis,
    /// Whether the caller can read every record that has this name.
    pub(crate) owns: &'a dyn Fn(&str) -> bool,
    /// When the ledger accepted each bureau's last correction that is withheld from the caller.
    pub(crate) corrected_at: &'a BTreeMap<u32, UnixMillis>,
}

impl Viewpoint<'_> {
    /// Whether the caller can read every record that states a report's parties.
    fn sees_all(&self, report: &Report) -> bool {
        report.parties.iter().any(|party| (self.owns)(&party.name))
    }

    /// Whether a withheld correction may have given those parties to a record of the other side.
    fn may_lack_correction(&self, report: &Report) -> bool {
        let earliest = UnixMillis(report.from_ms.saturating_sub(margin_ms(report.is_delivery)));
        let corrected_at = report.other().owner.and_then(|owner| self.corrected_at.get(&owner));
        corrected_at.is_some_and(|at| *at >= earliest)
    }
}

/// One bureau's withheld records of one kind.
#[derive(Default)]
pub struct Withheld {
    /// The days that they are known to touch.
    pub days: DaySet,
    /// The days on which spans begin. A stub does not show where one ends.
    pub(crate) span_starts: BTreeSet<u64>,
}

/// The numbers of reports, by their days, whether they are deliveries, and their submitters.
type Reported = BTreeMap<(Days, bool, u32), usize>;

/// Who has reported for each side and name that had no owner.
#[derive(Default)]
pub struct Reporters([BTreeMap<String, Reported>; 2]);

summed!(Reporters { 0 });

impl Reporters {
    /// Counts a report, if the name of its side had no owner.
    pub fn add(&mut self, report: &Report) {
        if report.own().owner_then.is_none() && !report.is_third_party() {
            let counts = self.0[report.side()].entry(report.own().name.clone()).or_default();
            *counts.entry((report.days(), report.is_delivery, report.submitter)).or_default() += 1;
        }
    }
}

/// What is known of the reports with other IDs.
#[derive(Default)]
pub struct Surroundings {
    /// They show who owes a report for a name without an owner.
    pub reporters: Reporters,
    /// By kind and submitter.
    pub withheld: BTreeMap<(u8, u32), Withheld>,
}

impl Surroundings {
    pub(super) fn add_withheld(&mut self, found: &LedgerRecord) {
        let withheld = self.withheld.entry((found.stub.kind, found.stub.submitter.0)).or_default();
        let day = found.stub.occurred_at.0 / DAY_MS;

        withheld.days.insert(Days::one(day));
        if found.stub.imprecise {
            withheld.span_starts.insert(day);
        }
    }

    pub(super) fn single(&self, report: Report, viewpoint: &Viewpoint<'_>) -> Exchange {
        let may_be_withheld = self.may_be_withheld(&report);
        let status = if may_be_withheld && !viewpoint.sees_all(&report) {
            Status::CannotTell
        } else if viewpoint.now.0 <= report.last_ms.saturating_add(LATE_REPORT_MS) {
            Status::Pending
        } else {
            Status::OneSided
        };

        let may_be_corrected = may_be_withheld && viewpoint.may_lack_correction(&report);
        let awaited = report.other().owner_then.or_else(|| self.likely_reporter(&report));
        Exchange { awaited, may_be_corrected, ..Exchange::new(status, vec![report], false) }
    }

    /// Who owes the other half for a name that had no owner at the time: a later owner that reports for the name,
    /// or else the bureau that does so most often, or else a later owner.
    fn likely_reporter(&self, report: &Report) -> Option<u32> {
        let counts = self.reports_for_other_side(report);
        let later_owner = report.other().owners.first().copied();
        let reporting_owner = later_owner.filter(|owner| counts.contains_key(owner));

        let most = counts.values().max();
        let mut busiest = counts.keys().copied().filter(|bureau| counts.get(bureau) == most);
        let usual = busiest.next().filter(|_| busiest.next().is_none());

        reporting_owner.or(usual).or(later_owner)
    }

    /// How often each bureau has reported for a report's other party, in the window of its day.
    fn reports_for_other_side(&self, report: &Report) -> BTreeMap<u32, usize> {
        let reporters = self.reporters.0[1 - report.side()].get(&report.other().name);
        let day = Days::one(report.day());

        let mut counts = BTreeMap::new();
        for ((days, is_delivery, bureau), count) in reporters.into_iter().flatten() {
            if days.touches(day.window(*is_delivery)) {
                *counts.entry(*bureau).or_default() += count;
            }
        }
        counts
    }

    /// Whether the stub of a withheld record fits the other half of a report.
    fn may_be_withheld(&self, report: &Report) -> bool {
        let other_kind = match (report.is_delivery, report.is_consumer) {
            (false, _) => Kind::AccessExecuted,
            (true, false) => Kind::DeliveryAcknowledged,
            (true, true) => Kind::DataDelivered,
        };
        let window = report.days().window(report.is_delivery);

        self.withheld.iter().any(|((kind, submitter), withheld)| {
            *kind == other_kind.number()
                && report.other().accepts(*submitter)
                && withheld.days.touches(window)
        })
    }
}
