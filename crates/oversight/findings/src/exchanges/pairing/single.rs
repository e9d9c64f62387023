//! The status of a report that has no other half, and who owes that half.

use std::collections::{BTreeMap, BTreeSet};

use muniment_client::LedgerRecord;
use muniment_core::limits::LATE_REPORT_MS;
use muniment_core::{Kind, UnixMillis};
use muniment_reader::{Corrections, DAY_MS};

use crate::exchanges::days::{DaySet, Days, margin_ms};
use crate::exchanges::exchange::{Exchange, Status};
use crate::exchanges::report::Report;
use crate::summed;

/// The caller's view of the ledger, and the current time.
pub(crate) struct Viewpoint<'a> {
    pub(crate) now: UnixMillis,
    /// Whether the caller can read every record that has this name.
    pub(crate) owns: &'a dyn Fn(&str) -> bool,
    pub(crate) corrections: &'a Corrections,
    /// The caller's bureau, if the caller is only a department of it.
    pub(crate) department_of: Option<u32>,
}

impl Viewpoint<'_> {
    /// Whether a withheld record could be a report's other half, now or after a correction.
    pub(super) fn may_miss_half_of(&self, report: &Report) -> bool {
        !self.sees_all(report) || self.may_lack_correction(report) || self.is_owed_by_own_bureau(report)
    }

    /// The bureau of a department may have reported the other half under a sibling's name.
    fn is_owed_by_own_bureau(&self, report: &Report) -> bool {
        self.department_of.is_some_and(|bureau| report.other().accused() == Some(bureau))
    }

    /// Whether the caller can read every record that states a report's parties.
    fn sees_all(&self, report: &Report) -> bool {
        report.parties.iter().any(|party| (self.owns)(&party.name))
    }

    /// Whether a withheld correction may have given those parties to a record of the other side.
    fn may_lack_correction(&self, report: &Report) -> bool {
        let earliest = UnixMillis(report.from_ms.saturating_sub(margin_ms(report.is_delivery)));
        let other = report.other();
        let Some(owner) = other.owner else { return false };

        // A department reads each correction by which its bureau names it, though not the corrected record.
        let corrected_at = if self.department_of == Some(owner) && (self.owns)(&other.name) {
            self.corrections.last_naming.get(&(owner, other.name.clone()))
        } else {
            self.corrections.last_withheld.get(&owner)
        };
        corrected_at.is_some_and(|at| *at >= earliest)
    }
}

/// What the stub of a report's other half would show.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct OtherHalf {
    pub(crate) kind: u8,
    /// Empty if any bureau may have submitted it.
    pub(crate) submitters: Vec<u32>,
    pub(crate) window: Days,
}

impl OtherHalf {
    pub(super) fn of(report: &Report) -> Self {
        let kind = match (report.is_delivery, report.is_consumer) {
            (false, _) => Kind::AccessExecuted,
            (true, false) => Kind::DeliveryAcknowledged,
            (true, true) => Kind::DataDelivered,
        };
        let party = report.other();

        Self {
            kind: kind.number(),
            submitters: if party.was_open { Vec::new() } else { party.owners.clone() },
            window: report.days().window(report.is_delivery),
        }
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

    /// Adds a withheld record whose claimed time touches some days. It may begin before them.
    pub(crate) fn add_withheld_within(&mut self, found: &LedgerRecord, days: Days) {
        let withheld = self.withheld.entry((found.stub.kind, found.stub.submitter.0)).or_default();
        withheld.days.insert(Days::one(days.first.max(found.stub.occurred_at.0 / DAY_MS)));
    }

    pub(super) fn single(&self, report: Report, viewpoint: &Viewpoint<'_>) -> Exchange {
        let may_be_withheld = self.may_have(&OtherHalf::of(&report));
        let status = if report.may_lack_half || may_be_withheld && !viewpoint.sees_all(&report) {
            Status::CannotTell
        } else if viewpoint.now.0 <= report.last_ms.saturating_add(LATE_REPORT_MS) {
            Status::Pending
        } else {
            Status::OneSided
        };

        let may_be_corrected = may_be_withheld && viewpoint.may_lack_correction(&report);
        let may_be_siblings = may_be_withheld && viewpoint.is_owed_by_own_bureau(&report);
        let awaited = report.other().owner_then.or_else(|| self.likely_reporter(&report));
        Exchange { awaited, may_be_corrected, may_be_siblings, ..Exchange::new(status, vec![report], false) }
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
    pub(crate) fn may_have(&self, half: &OtherHalf) -> bool {
        self.withheld.iter().any(|((kind, submitter), withheld)| {
            let may_submit = half.submitters.is_empty() || half.submitters.contains(submitter);
            *kind == half.kind && may_submit && withheld.days.touches(half.window)
        })
    }
}
