//! Folds the two halves of a plain exchange, and unfolds them when another record comes near.
//!
//! A pair is plain if its halves agree, have no flag, are named by no other record, and no third report with their ID
//! and parties is in their window. Such a pair neither depends on other reports nor changes how they pair.

use std::collections::BTreeSet;
use std::collections::hash_map::Entry;

use muniment_client::LedgerRecord;
use muniment_core::v1::Record;
use muniment_core::{Flag, LeafIndex, UnixMillis, Verdict};
use muniment_findings::context::Context;
use muniment_findings::exchanges::{Claims, Days, Exchange, Report, SPAN_DAYS_MAX, Status, is_near};
use muniment_findings::read::sort_of_report;
use muniment_findings::sum::Sign;
use muniment_findings::{View, packed};
use muniment_reader::statement::{Statement, folded_id};
use muniment_reader::{Error, Result};

use super::{Batch, has_lasting_voice};
use crate::follower::reach::{first_name, id_hash};
use crate::follower::rows::{Shelf, short_hash};
use crate::unanswered;

/// Deliveries share this day. Their window is too wide to be searched day by day.
const ANY_DAY: Days = Days::one(u64::MAX / 2);

/// What has been reported with one ID and pair of parties on a day.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Slot {
    /// A kept report that may still be folded, or the halves of a folded pair. None if nothing can be folded here.
    leaves: Vec<LeafIndex>,
    /// All days that have this value.
    days: Days,
}

packed!(Slot { leaves, days });

impl Slot {
    /// Its days are each written again when it changes, so they must be those of at most two near reports.
    fn can_be_filed_under(&self, day: u64) -> bool {
        self.days.touches(Days::one(day)) && self.days.last - self.days.first <= 3 * SPAN_DAYS_MAX
    }
}

/// The slots of one report.
#[derive(Clone, Copy)]
struct Place {
    hash: u64,
    days: Days,
}

/// A report, as it is judged while nothing names it.
pub(super) struct Half {
    view: View,
    report: Report,
}

impl Half {
    fn of(found: &LedgerRecord, plain: &Context) -> Option<Self> {
        let view = plain.view(found);
        Some(Self { report: Report::of(found, &view, plain)?, view })
    }
}

/// Two halves as the pairing joins them, with their views in the given order.
fn joined(one: Half, other: Half) -> (Exchange, [View; 2]) {
    let mut reports = [one.report, other.report];
    reports.sort_by_key(Report::side);

    let [provider, consumer] = reports;
    (Exchange::pair(provider, consumer, false), [one.view, other.view])
}

impl Batch<'_> {
    pub(super) fn add_report(&mut self, found: &LedgerRecord, record: &Record) -> Result<()> {
        // Pairing ignores a retry. If it is ever named, its first report is unfolded then.
        let is_retry = found.stub.verdict.has(Flag::S04);
        let half = Half::of(found, &self.scene.plain).filter(|_| !is_retry);
        let Some((half, place)) = half.zip(self.place_of(found, record)) else {
            self.keep(found);
            return Ok(());
        };

        let report = &half.report;
        if report.own().owner_then.is_none() {
            self.pending.near_reporters.insert(report.days().window(report.is_delivery));
        }

        let corrected_ids = &self.memory.state.corrected_ids;
        let has_corrected_id =
            !corrected_ids.is_empty() && corrected_ids.contains(&id_hash(&report.exchange));
        if found.stub.verdict == Verdict::NONE && !has_corrected_id && self.try_to_fold(found, half, place)? {
            return Ok(());
        }

        self.keep(found);
        self.crowd(found, record)
    }

    /// Returns whether the report is folded, or waits for its other half.
    fn try_to_fold(&mut self, found: &LedgerRecord, half: Half, place: Place) -> Result<bool> {
        let neighbours = Vec::from_iter(self.neighbours(place)?);
        let (first_leaf, first_days) = match &neighbours[..] {
            [] => {
                self.occupy(place, vec![found.leaf]);
                self.pending.singles.insert(found.leaf, Box::new(half));
                return Ok(true);
            }
            [Slot { leaves, days }] if leaves.len() == 1 => (leaves[0], *days),
            _ => return Ok(false),
        };

        let records = self.records;
        let waiting = self.pending.singles.remove(&first_leaf);
        let kept = if waiting.is_some() { None } else { self.memory.rows.kept(first_leaf)? };
        let in_batch = || records.get(records.binary_search_by_key(&first_leaf, |found| found.leaf).ok()?);

        let Some(first) = kept.as_ref().or_else(in_batch) else { return Ok(false) };
        let Some(first_half) = waiting.map(|half| *half).or_else(|| Half::of(first, &self.scene.plain))
        else {
            return Ok(false);
        };

        let (mut exchange, views) = joined(first_half, half);
        if !self.is_plain(&mut exchange) {
            if kept.is_none() {
                self.keep(first);
            }
            return Ok(false);
        }

        if kept.is_some() {
            self.set_kept(first, Sign::Minus);
        }
        self.count_pair([first, found], &views, &exchange, Sign::Plus);
        self.occupy(Place { days: place.days.including(first_days), ..place }, vec![first_leaf, found.leaf]);
        Ok(true)
    }

    fn is_plain(&self, exchange: &mut Exchange) -> bool {
        Claims::default().judge(exchange, &self.scene.plain.follow_up, self.scene.now);
        let [provider, consumer] = &exchange.reports[..] else { return false };

        let belong_together =
            provider.side() != consumer.side() && provider.has_id_of(consumer) && is_near(provider, consumer);
        let has_voice = |report: &Report| {
            exchange
                .reports
                .iter()
                .all(|naming| has_lasting_voice(&naming.parties[report.side()], report.submitter))
        };
        let agree = exchange.status() == Status::Matched && exchange.findings.is_empty();

        belong_together && agree && has_voice(provider) && has_voice(consumer)
    }

    fn count_pair(
        &mut self,
        records: [&LedgerRecord; 2],
        views: &[View; 2],
        exchange: &Exchange,
        sign: Sign,
    ) {
        for (found, view) in records.into_iter().zip(views) {
            self.count(found, view, sign);
            let Some(report) = exchange.reports.iter().find(|report| report.leaf == found.leaf.0) else {
                continue;
            };

            let start = UnixMillis(report.from_ms);
            let counts = self.counts_at(start, sign);
            counts.figures.add_view(view, Some(report), start);
            counts.totals.add_report(report);
            self.pending.reporters.entry((sign, report.day())).or_default().add(report);
        }

        let now = self.scene.now;
        let start = exchange.counted_at();
        let counts = self.counts_at(start, sign);
        counts.totals.add_exchange(exchange, start);
        counts.figures.add_exchange(exchange, start, now);
    }

    /// Ends all folding around one version of a report. [`Self::unfold`] completes that.
    pub(super) fn crowd(&mut self, found: &LedgerRecord, version: &Record) -> Result<()> {
        let Some(place) = self.place_of(found, version) else { return Ok(()) };

        for Slot { leaves, days } in
            self.neighbours(place)?.into_iter().filter(|slot| !slot.leaves.is_empty())
        {
            self.occupy(Place { days, ..place }, Vec::new());
            self.pending.unfolded.extend(<[LeafIndex; 2]>::try_from(leaves));
        }
        self.occupy(place, Vec::new());
        Ok(())
    }

    /// Takes the crowded pairs out of the counts, and keeps them.
    pub(super) async fn unfold(&mut self) -> Result<()> {
        let pairs = std::mem::take(&mut self.pending.unfolded);
        let records = self.fetch(Vec::from_iter(pairs.iter().flatten().copied())).await?;

        for leaves in pairs {
            let [one, other] = leaves.map(|leaf| &records[&leaf]);
            let half = |found| {
                Half::of(found, &self.scene.plain).ok_or_else(|| unanswered("a folded leaf is no report"))
            };
            let (exchange, views) = joined(half(one)?, half(other)?);

            self.count_pair([one, other], &views, &exchange, Sign::Minus);
            self.keep(one);
            self.keep(other);
        }
        Ok(())
    }

    /// `None` unless the record reports an exchange.
    fn place_of(&self, found: &LedgerRecord, version: &Record) -> Option<Place> {
        let is_delivery = sort_of_report(found.stub.kind)? == 1;
        let statement = Statement::of(version)?;
        let parties = statement.parties.map(|name| first_name(name, &self.scene.plain.owners.today));

        Some(Place {
            hash: short_hash(&(folded_id(statement.exchange), parties)),
            days: if is_delivery { ANY_DAY } else { Days::of_record(version) },
        })
    }

    fn neighbours(&mut self, place: Place) -> Result<BTreeSet<Slot>> {
        let mut neighbours = BTreeSet::new();

        for day in place.days.window(false).each() {
            let slot = match self.pending.slots.entry([day, place.hash]) {
                Entry::Occupied(known) => known.into_mut(),
                Entry::Vacant(unknown) => {
                    unknown.insert(self.memory.rows.get(&Shelf::Slots.key(&[day, place.hash]))?)
                }
            };

            let is_in_place = slot.as_ref().is_none_or(|slot| slot.can_be_filed_under(day));
            if !is_in_place {
                return Err(Error::Unusable("its table has another format".to_owned()));
            }
            neighbours.extend(slot.clone());
        }
        Ok(neighbours)
    }

    fn occupy(&mut self, place: Place, leaves: Vec<LeafIndex>) {
        let slot = Slot { leaves, days: place.days };

        for day in place.days.each() {
            self.memory.rows.put(Shelf::Slots.key(&[day, place.hash]), &slot);
            self.pending.slots.insert([day, place.hash], Some(slot.clone()));
        }
    }
}
