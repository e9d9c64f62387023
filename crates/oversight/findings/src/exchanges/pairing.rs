//! Pairs reports into exchanges. It never blames a side whose report may be true, and no third bureau can
//! change a status.
//!
//! A report is judged with the UTC day on which it begins, among the reports that touch that day's
//! [window](super::Days::window). So the result does not depend on what else was read. Nothing here has a network or a
//! clock.
//!
//! | Question | Module |
//! |---|---|
//! | Which reports does a day see, and which days must be read? | `calendar` |
//! | Which of those reports belong together? | `by_id` |
//! | Who owes the other half of the rest? | `single` |
//! | If an exchange has reports on two days, have both days found it? | `agreement` |

mod agreement;
mod by_id;
mod calendar;
mod single;

use std::cell::RefCell;
use std::collections::{BTreeSet, HashMap};
use std::hash::{BuildHasher as _, RandomState};

use muniment_client::LedgerRecord;
use muniment_reader::{Result, Spool};

use self::agreement::Agreement;
use self::by_id::ById;
pub use self::by_id::is_near;
pub(super) use self::by_id::{GROUP_MAX, may_pair};
use self::calendar::{Calendar, Place};
use self::single::OtherHalf;
pub(crate) use self::single::Viewpoint;
pub use self::single::{Reporters, Surroundings, Withheld};
use super::days::DaySet;
use super::exchange::{Exchange, Status};
use super::other_ids::OtherIds;
use super::report::Report;

/// Collects reports in any order.
pub(crate) struct Pairing {
    reports: Spool<Place, Report>,
    hasher: RandomState,
    pub(crate) surroundings: Surroundings,
}

/// A report in the window of a day.
#[derive(Clone, PartialEq, prost::Message)]
struct Seen {
    #[prost(uint64, tag = "1")]
    day: u64,
    #[prost(message, required, tag = "2")]
    report: Report,
}

impl Pairing {
    pub(crate) fn new() -> Self {
        Self::among(Surroundings::default())
    }

    /// `surroundings` tell of further reports, which are not added.
    pub(crate) fn among(surroundings: Surroundings) -> Self {
        Self { reports: Spool::new(), hasher: RandomState::new(), surroundings }
    }

    pub(crate) fn add(&mut self, report: &Report) -> Result<()> {
        self.surroundings.reporters.add(report);
        self.reports.push(Place::of(report, &self.hasher), report)
    }

    pub(crate) fn add_withheld(&mut self, found: &LedgerRecord) {
        self.surroundings.add_withheld(found);
    }

    /// What is known of the withheld records, by kind and submitter.
    pub(crate) fn withheld(&mut self) -> impl Iterator<Item = (&(u8, u32), &mut Withheld)> {
        self.surroundings.withheld.iter_mut()
    }

    /// The days of accesses and of deliveries on which the reports of the `judged` days depend, as far as the
    /// reports so far show.
    pub(crate) fn days_to_read(&mut self, judged: &DaySet) -> [DaySet; 2] {
        let mut wanted = [false, true].map(|is_delivery| {
            let mut windows = DaySet::default();
            judged.runs().for_each(|days| windows.insert(days.window(is_delivery)));
            windows
        });

        for calendar in Calendar::of_each_id(&mut self.reports) {
            calendar.add_days_to_read(judged, &mut wanted);
        }
        wanted
    }

    /// The other halves that single reports lack, where it matters whether a withheld record fits.
    pub(crate) fn doubtful_halves(&mut self, viewpoint: &Viewpoint<'_>) -> Result<BTreeSet<OtherHalf>> {
        let halves = RefCell::new(BTreeSet::new());
        let note = |report: &Report| {
            if viewpoint.may_miss_half_of(report) {
                halves.borrow_mut().insert(OtherHalf::of(report));
            }
        };

        self.pair_by_id(viewpoint, note, |_| Ok(()))?;
        Ok(halves.into_inner())
    }

    /// Visits every exchange and every third party's report once, in no particular order.
    pub(crate) fn finish(
        mut self,
        viewpoint: &Viewpoint<'_>,
        mut visit: impl FnMut(Exchange) -> Result<()>,
    ) -> Result<()> {
        let mut other_ids = OtherIds::new();
        self.pair_by_id(viewpoint, |_| {}, |exchange| other_ids.offer(exchange)?.map_or(Ok(()), &mut visit))?;

        // That frees the memory of all reports.
        drop(self);
        other_ids.finish(visit)
    }

    fn pair_by_id(
        &mut self,
        viewpoint: &Viewpoint<'_>,
        note_single: impl Fn(&Report),
        mut visit: impl FnMut(Exchange) -> Result<()>,
    ) -> Result<()> {
        let Self { reports, hasher, surroundings } = self;
        let single = |report: Report| {
            note_single(&report);
            surroundings.single(report, viewpoint)
        };

        let calendars = Calendar::of_each_id(reports).filter(Calendar::has_several_days);
        let calendars: HashMap<_, _> = calendars.map(|calendar| (calendar.id, calendar)).collect();

        // Nearly all IDs are used on one day. The reports of the others are copied to each day that sees them.
        let mut of_one_day = ById::new(&single);
        let mut by_day = Spool::new();
        reports.each(|report| {
            if report.is_third_party() {
                return visit(Exchange::new(Status::ThirdParty, vec![report], false));
            }
            let Some(calendar) = calendars.get(&hasher.hash_one(report.id())) else {
                return of_one_day.push(report).into_iter().try_for_each(&mut visit);
            };

            let place = Place::of(&report, hasher);
            for day in calendar.days_that_see(&place) {
                by_day.push((calendar.id, day, place), &Seen { day, report: report.clone() })?;
            }
            Ok(())
        })?;
        of_one_day.finish().into_iter().try_for_each(&mut visit)?;

        pair_day_by_day(by_day, &single, visit)
    }
}

/// Pairs what each day sees of an ID, and visits the exchanges on which the days agree.
fn pair_day_by_day(
    mut by_day: Spool<(u64, u64, Place), Seen>,
    single: &dyn Fn(Report) -> Exchange,
    mut visit: impl FnMut(Exchange) -> Result<()>,
) -> Result<()> {
    let mut by_id = ById::new(single);
    let mut agreement = Agreement::default();
    let mut offer = |day, found: Vec<Exchange>| {
        found.into_iter().filter_map(|exchange| agreement.offer(day, exchange)).try_for_each(&mut visit)
    };

    let mut current = 0;
    by_day.each(|Seen { day, report }| {
        if day != current {
            offer(current, by_id.finish())?;
            current = day;
        }
        offer(day, by_id.push(report))
    })?;
    offer(current, by_id.finish())?;

    agreement.disputed(single).try_for_each(visit)
}

#[cfg(test)]
mod tests;
