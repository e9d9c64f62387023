//! The days on which an exchange ID is used, and which of its reports each of them sees.

use std::collections::BTreeMap;
use std::hash::{BuildHasher as _, RandomState};

use muniment_reader::{DAY_MS, Spool};

use crate::exchanges::days::{DaySet, Days};
use crate::exchanges::other_ids;
use crate::exchanges::report::Report;

/// What stays in memory of a report. It sorts reports by ID, parties, time and leaf.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Place {
    id_hash: u64,
    parties_hash: u32,
    from_ms: u64,
    leaf: u64,
    /// How many midnights its claimed time spans.
    further_days: u8,
    is_delivery: bool,
    is_third_party: bool,
    may_have_other_id: bool,
}

impl Place {
    pub(super) fn of(report: &Report, hasher: &RandomState) -> Self {
        let days = report.days();
        #[expect(clippy::cast_possible_truncation, reason = "part of a hash")]
        let parties_hash = hasher.hash_one(report.party_keys()) as u32;

        Self {
            id_hash: hasher.hash_one(report.id()),
            parties_hash,
            from_ms: report.from_ms,
            leaf: report.leaf,
            further_days: u8::try_from(days.last - days.first).unwrap_or(u8::MAX),
            is_delivery: report.is_delivery,
            is_third_party: report.is_third_party(),
            may_have_other_id: other_ids::applies_to(report.data_set()),
        }
    }

    fn days(&self) -> Days {
        let first = self.from_ms / DAY_MS;
        Days { first, last: first + u64::from(self.further_days) }
    }
}

/// When the reports of one ID begin and end.
#[derive(Default)]
pub(super) struct Calendar {
    /// The hash of the ID.
    pub(super) id: u64,
    is_delivery: bool,
    /// By first day and parties.
    uses: BTreeMap<(u64, u32), Use>,
}

/// The reports with the same ID and parties that begin on one day.
struct Use {
    /// The days that their claimed times cover.
    days: Days,
    /// The days for whose judging their status must be known.
    matters_to: Days,
}

impl Calendar {
    pub(super) fn of_each_id(reports: &mut Spool<Place, Report>) -> impl Iterator<Item = Self> {
        let mut places = reports.sorted_keys().filter(|place| !place.is_third_party).peekable();

        std::iter::from_fn(move || {
            let first = places.peek()?;
            let mut calendar = Self { id: first.id_hash, is_delivery: first.is_delivery, ..Self::default() };

            while let Some(place) = places.next_if(|place| place.id_hash == calendar.id) {
                calendar.add(place);
            }
            Some(calendar)
        })
    }

    fn add(&mut self, place: &Place) {
        let days = place.days();
        let first_use = Use { days, matters_to: Days::one(days.first) };

        let used = self.uses.entry((days.first, place.parties_hash)).or_insert(first_use);
        used.days = used.days.including(days);
        if place.may_have_other_id {
            used.matters_to = used.matters_to.including(other_ids::days_that_see(place.from_ms));
        }
    }

    pub(super) fn has_several_days(&self) -> bool {
        let mut days = self.uses.keys().map(|(day, _)| day);
        days.next().is_some_and(|first| days.any(|day| day != first))
    }

    /// The days that have this ID and a report in their window.
    pub(super) fn days_that_see(&self, report: &Place) -> Vec<u64> {
        let window = report.days().window(self.is_delivery);

        // A long claimed time widens its day's window only for its own parties. Another bureau could otherwise
        // change what is compared.
        let seeing = self.touching(window).filter(|(parties_hash, days)| {
            days.first >= window.first || *parties_hash == report.parties_hash
        });

        let mut days: Vec<u64> = seeing.map(|(_, days)| days.first).collect();
        days.dedup();
        days
    }

    /// Adds the windows of the `judged` days' reports, and those of their possible partners, whose days must agree.
    pub(super) fn add_days_to_read(&self, judged: &DaySet, wanted: &mut [DaySet; 2]) {
        let wanted = &mut wanted[usize::from(self.is_delivery)];

        let mut windows = DaySet::default();
        for used in self.uses.values().filter(|used| judged.touches(used.matters_to)) {
            windows.insert(used.days.window(self.is_delivery));
        }

        for used in self.uses.values().filter(|used| windows.touches(used.days)) {
            wanted.insert(used.days.window(self.is_delivery));
        }
    }

    /// The parties and days of the uses that touch some days, in the order of their first days.
    fn touching(&self, days: Days) -> impl Iterator<Item = (u32, Days)> {
        let starts = days.possible_starts();
        let candidates = self.uses.range((starts.first, 0)..=(starts.last, u32::MAX));

        let candidates = candidates.map(|((_, parties_hash), used)| (*parties_hash, used.days));
        candidates.filter(move |(_, used)| used.touches(days))
    }
}
