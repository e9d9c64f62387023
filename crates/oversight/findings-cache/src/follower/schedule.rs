//! Which days must be judged again.

use std::collections::{BTreeMap, BTreeSet};

use muniment_core::{Kind, LeafIndex, Stub, UnixMillis};
use muniment_findings::exchanges::{DaySet, Days, is_possible_day};
use muniment_findings::{FindingType, packed};
use muniment_reader::DAY_MS;

use crate::store::Blob;

/// A clock may be set back by this much without any day being judged again.
const CLOCK_STEP_MS: u64 = 60_000;

/// Why a day's results may have changed. `docs/internals/storage.md` has the days that each cause concerns.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Cause {
    /// A plain record was counted.
    Counted,
    /// A record is kept, or no longer kept.
    Kept,
    /// Another report with the same exchange ID has changed.
    SameId,
    /// An X-Road report on a neighbouring day has changed.
    OtherId,
    /// A correction, a reply, a case or a closing names one of its records.
    Named,
    /// A reply for all.
    ReplyForAll,
    /// A decision about a grant that one of its uses cites.
    Grant,
    /// A decision about a grant that could cover one of its uses.
    Cover,
    /// A correction of an earlier report, which counts against a quota.
    Quota,
    /// A decision about a licence.
    Licence,
    /// A member says something else about a licence.
    Check,
    /// A change of the catalogue.
    Catalogue,
    /// A report for a name without an owner.
    Reporter,
    /// A withheld report, which could be a missing half.
    WithheldReport,
    /// A withheld correction.
    WithheldCorrection,
    /// A withheld reply, case or closing.
    WithheldFollowUp,
    /// A report or a reply has fallen due.
    Clock,
    /// A name has another owner, or the rules have changed.
    Governance,
    /// Withheld records have become readable.
    Revealed,
}

/// What a day's results depend on, besides its own records.
#[derive(Clone, Default)]
pub(super) struct Notes {
    /// The next deadline.
    pub(super) valid_until: Option<UnixMillis>,
    /// For accesses and for deliveries, the days on which the other halves of its single reports could be.
    pub(super) singles: [Option<Days>; 2],
    /// Whether one of those awaits a name that had no owner.
    pub(super) infers_reporter: bool,
    /// The bureaus that its findings concern.
    pub(super) concerned: BTreeSet<u32>,
    /// Its findings that a reply for all could change.
    pub(super) answerable: BTreeSet<(u32, FindingType)>,
}

packed!(Notes { valid_until, singles, infers_reporter, concerned, answerable });

impl Notes {
    pub(super) fn add_deadline(&mut self, deadline: UnixMillis, now: UnixMillis) {
        if deadline >= now {
            self.valid_until = Some(self.valid_until.map_or(deadline, |known| known.min(deadline)));
        }
    }
}

pub(super) struct Judged {
    pub(super) at: UnixMillis,
    pub(super) index: Blob,
    pub(super) counts_checksum: u64,
    pub(super) notes: Notes,
}

packed!(Judged { at, index, counts_checksum, notes });

#[derive(Default)]
pub(super) struct Schedule {
    pub(super) dirty: BTreeSet<u64>,
    pub(super) judged: BTreeMap<u64, Judged>,
    /// For each day, a leaf after all of its kept records, their other halves, and what names those.
    changed_before: BTreeMap<u64, LeafIndex>,
    /// The last withheld record of each kind and submitter that can change a finding.
    last_withheld: BTreeMap<(u8, u32), (LeafIndex, UnixMillis)>,
    pub(super) ignored: Option<u8>,
}

packed!(Schedule { dirty, judged, changed_before, last_withheld, ignored } if Self::has_possible_days);

impl Schedule {
    fn has_possible_days(&self) -> bool {
        let has_files_by_day = self.files().all(|(day, index)| index.is_of_day(day));
        let mut windows = self.judged.values().flat_map(|judged| judged.notes.singles).flatten();

        has_files_by_day && self.dirty.iter().copied().all(is_possible_day) && windows.all(Days::is_possible)
    }

    pub(super) fn files(&self) -> impl Iterator<Item = (u64, Blob)> {
        self.judged.iter().map(|(day, judged)| (*day, judged.index))
    }

    pub(super) fn valid_until(&self) -> UnixMillis {
        self.judged
            .values()
            .filter_map(|judged| judged.notes.valid_until)
            .min()
            .unwrap_or(UnixMillis(u64::MAX))
    }

    /// [`Notes::singles`] of all days.
    pub(super) fn windows_of_singles(&self) -> [DaySet; 2] {
        [0, 1].map(|sort| {
            let mut windows = DaySet::default();
            for window in self.judged.values().filter_map(|judged| judged.notes.singles[sort]) {
                windows.insert(window);
            }
            windows
        })
    }

    pub(super) fn heeds(&self, cause: Cause) -> bool {
        self.ignored != Some(cause as u8)
    }

    pub(super) fn mark(&mut self, cause: Cause, day: u64) {
        if self.heeds(cause) {
            self.dirty.insert(day);
        }
    }

    /// Marks a day because of a record before the leaf `end`.
    pub(super) fn mark_changed(&mut self, cause: Cause, day: u64, end: LeafIndex) {
        self.mark(cause, day);
        self.changed_before.insert(day, end);
    }

    pub(super) fn mark_if(&mut self, cause: Cause, applies: impl Fn(u64, &Judged) -> bool) {
        if self.heeds(cause) {
            self.dirty.extend(
                self.judged.iter().filter(|(day, judged)| applies(**day, judged)).map(|(day, _)| day),
            );
        }
    }

    pub(super) fn mark_revealed(&mut self) {
        self.mark_if(Cause::Revealed, |_, _| true);
        self.last_withheld.clear();
    }

    pub(super) fn mark_due(&mut self, now: UnixMillis) {
        // A clock that was far ahead has made reports overdue that are not.
        let was_ahead = |judged: &Judged| judged.at.0 > now.0 + CLOCK_STEP_MS;
        self.mark_if(Cause::Clock, |_, judged| {
            was_ahead(judged) || judged.notes.valid_until.is_some_and(|last| last < now)
        });
    }

    /// A withheld record casts doubt on all that came before it. So it matters only to what came after the previous one.
    pub(super) fn mark_doubted(&mut self, kind: Kind, leaf: LeafIndex, stub: &Stub) {
        let previous = self.last_withheld.insert((stub.kind, stub.submitter.0), (leaf, stub.accepted_at));
        let (previous_leaf, previous_time) = previous.unwrap_or_default();

        if kind == Kind::Corrected {
            let is_later = |days: &Days| days.last >= previous_time.0 / DAY_MS;
            return self.mark_if(Cause::WithheldCorrection, |_, judged| {
                judged.notes.singles.iter().flatten().any(is_later)
            });
        }

        let changed = self.changed_before.iter().filter(|(_, end)| **end > previous_leaf);
        let changed: BTreeSet<u64> = changed.map(|(day, _)| *day).collect();
        let is_doubted = |bureau: &u32| kind != Kind::Annotated || *bureau == stub.submitter.0;
        self.mark_if(Cause::WithheldFollowUp, |day, judged| {
            changed.contains(&day) && judged.notes.concerned.iter().any(is_doubted)
        });
    }
}
