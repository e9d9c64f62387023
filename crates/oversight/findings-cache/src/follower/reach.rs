//! The days whose results a kept record can change, and what can change its own.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use muniment_client::LedgerRecord;
use muniment_core::v1::Record;
use muniment_core::{Flag, LeafIndex, Verdict};
use muniment_findings::exchanges::{DaySet, Days, may_have_other_id};
use muniment_findings::licences::flagged_use;
use muniment_findings::packed;
use muniment_findings::read::sort_of_report;
use muniment_reader::corrections::copies::MISUSE;
use muniment_reader::statement::{CONSUMER, Statement, folded_id};
use muniment_reader::{Corrections, Parties, Result};

use super::rows::{Shelf, short_hash};
use super::schedule::Cause;
use super::state::Memory;

/// A report can change what a neighbour's day finds, and so whether that neighbour's partner stays paired. A third
/// step reaches the report with which that partner shares a decision.
const STEPS: usize = 3;

pub(super) fn id_hash(exchange: &str) -> u64 {
    short_hash(&folded_id(exchange))
}

/// The name by which all of a party's names are compared.
pub(super) fn first_name(name: &str, parties: &Parties) -> String {
    let name = name.to_owned();
    parties.names_of(&name).first().cloned().unwrap_or(name)
}

/// A record as stated, and after each correction that applies.
pub(super) fn versions(found: &LedgerRecord, corrections: &Corrections) -> Vec<Record> {
    let mut left = corrections.of(found);
    let next = |previous: &Record| left.find_map(|correction| correction.applied_to(found, previous));
    std::iter::successors(found.record.clone(), next).collect()
}

/// The claimed days and the exchange IDs of all versions of a record.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Reach {
    pub(super) days: BTreeSet<Days>,
    pub(super) ids: BTreeSet<u64>,
    pub(super) is_delivery: bool,
    may_have_other_id: bool,
}

packed!(Reach { days, ids, is_delivery, may_have_other_id } if Self::has_possible_days);

/// How many reports of one ID have each reach.
pub(super) type Reaches = BTreeMap<Reach, usize>;

impl Reach {
    fn has_possible_days(&self) -> bool {
        self.days.iter().copied().all(Days::is_possible)
    }

    pub(super) fn of(found: &LedgerRecord, versions: &[Record]) -> Self {
        let sort = sort_of_report(found.stub.kind);
        let reports = || versions.iter().filter(|_| sort.is_some()).filter_map(Statement::of);

        Self {
            days: versions.iter().map(Days::of_record).collect(),
            ids: reports().map(|report| id_hash(report.exchange)).collect(),
            is_delivery: sort == Some(1),
            may_have_other_id: reports().any(|report| may_have_other_id(report.what)),
        }
    }
}

/// Something that a use does not name by its leaf alone, and on which its findings depend.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Topic {
    cause: Cause,
    hash: u64,
}

impl Topic {
    fn new(cause: Cause, number: u64, texts: [&str; 2]) -> Self {
        Self { cause, hash: short_hash(&(cause as u8, number, texts.map(str::to_owned))) }
    }

    pub(super) fn grant(leaf: LeafIndex) -> Self {
        Self::new(Cause::Grant, leaf.0, [""; 2])
    }

    pub(super) fn cover(consumer: &str, data_set: &str, parties: &Parties) -> Self {
        Self::new(Cause::Cover, 0, [&first_name(consumer, parties), data_set])
    }

    /// Each submitter's reports are recounted on their own.
    pub(super) fn quota(found: &LedgerRecord) -> Self {
        Self::new(Cause::Quota, found.stub.submitter.0.into(), [""; 2])
    }

    pub(super) fn licence(number: &str) -> Self {
        Self::new(Cause::Licence, 0, [number, ""])
    }

    pub(super) fn catalogue() -> Self {
        Self::new(Cause::Catalogue, 0, [""; 2])
    }

    /// These mirror the record's `Needs` in `muniment-findings`.
    fn all_of(
        found: &LedgerRecord,
        versions: &[Record],
        is_corrected: bool,
        parties: &Parties,
    ) -> BTreeSet<Self> {
        let verdict = found.stub.verdict;
        let mut topics = BTreeSet::from_iter(flagged_use(found).map(|used| Self::licence(&used.licence)));
        if Verdict(verdict.0 & MISUSE.with(Flag::A09).0) == Verdict::NONE && !is_corrected {
            return topics;
        }

        let uses = || versions.iter().filter_map(Statement::of);
        topics.extend(uses().filter_map(|used| used.cited).map(Self::grant));

        // A decision can be about the record with only some of its corrections.
        let data_sets: BTreeSet<&str> = uses().map(|used| used.what).collect();
        for consumer in BTreeSet::from_iter(uses().map(|used| used.parties[CONSUMER])) {
            topics.extend(data_sets.iter().map(|data_set| Self::cover(consumer, data_set, parties)));
        }

        topics.extend((is_corrected || verdict.has(Flag::A09)).then(|| Self::quota(found)));
        topics.extend((is_corrected && verdict.has(Flag::A10)).then(Self::catalogue));
        topics
    }
}

/// Which of a topic's uses an event concerns.
#[derive(Clone, Copy, Default)]
pub(super) struct Since {
    /// Those that were claimed for this day or later.
    pub(super) day: u64,
    /// Those that were reported or corrected at this leaf or later.
    pub(super) leaf: LeafIndex,
}

impl Memory {
    /// Files a kept record under its topics.
    pub(super) fn add_dependant(
        &mut self,
        found: &LedgerRecord,
        versions: &[Record],
        reach: &Reach,
        parties: &Parties,
    ) {
        let corrected_by = self.corrections.of(found).last().map(|correction| correction.leaf);

        for topic in Topic::all_of(found, versions, corrected_by.is_some(), parties) {
            self.rows.put(Shelf::Topics.key(&[topic.hash]), &true);
            let dependant = (reach.clone(), corrected_by.unwrap_or(found.leaf));
            self.rows.put(Shelf::Dependants.key(&[topic.hash, found.leaf.0]), &dependant);
        }
    }

    /// The uses that an event concerns.
    pub(super) fn dependants(&self, topic: Topic, since: Since) -> Result<Vec<(Cause, Reach)>> {
        // Most topics have none, and a filter answers this without a seek.
        let mut reaches = Vec::new();
        if self.rows.get::<bool>(&Shelf::Topics.key(&[topic.hash]))?.is_none() {
            return Ok(reaches);
        }

        self.rows.scan(
            &Shelf::Dependants.key(&[topic.hash]),
            |(reach, changed_by): (Reach, LeafIndex)| {
                if changed_by >= since.leaf && reach.days.iter().any(|days| days.last >= since.day) {
                    reaches.push((topic.cause, reach));
                }
                Ok(())
            },
        )?;
        Ok(reaches)
    }

    /// Marks some records' days, and those of the reports that they may be paired with. It is one search for all,
    /// since any number of reports can share an ID.
    pub(super) fn mark_reaches(&mut self, touched: BTreeSet<(Cause, Reach)>) -> Result<()> {
        let mut current = BTreeSet::new();
        for (cause, reach) in touched {
            if self.state.schedule.heeds(cause) {
                self.mark_days(cause, &reach);
                current.insert(reach);
            }
        }

        let mut unseen = BTreeMap::new();
        for _ in 0..STEPS {
            current = self.take_related(&current, &mut unseen)?;

            for reach in &current {
                self.mark_days(Cause::SameId, reach);
            }
        }
        Ok(())
    }

    /// Takes the reaches that share an ID with one of `current`, and are near it, out of `unseen`. That is filled
    /// from the table as needed.
    fn take_related(
        &self,
        current: &BTreeSet<Reach>,
        unseen: &mut BTreeMap<u64, Reaches>,
    ) -> Result<BTreeSet<Reach>> {
        let mut windows = BTreeMap::<(u64, bool), DaySet>::new();
        for reach in current {
            for id in &reach.ids {
                let window = windows.entry((*id, reach.is_delivery)).or_default();
                reach.days.iter().for_each(|days| window.insert(days.window(reach.is_delivery)));
            }
        }

        let mut related = BTreeSet::new();
        for ((id, is_delivery), window) in windows {
            let others = match unseen.entry(id) {
                Entry::Occupied(known) => known.into_mut(),
                Entry::Vacant(new) => {
                    new.insert(self.rows.get(&Shelf::Reaches.key(&[id]))?.unwrap_or_default())
                }
            };

            // Whether flag S03 is cleared depends on reports of any day.
            let is_corrected = self.state.corrected_ids.contains(&id);
            let is_near = |other: &Reach| {
                other.is_delivery == is_delivery && other.days.iter().any(|days| window.touches(*days))
            };
            let taken = others.extract_if(.., |other, _| is_corrected || is_near(other));
            related.extend(taken.map(|(other, _)| other));
        }
        Ok(related)
    }

    fn mark_days(&mut self, cause: Cause, reach: &Reach) {
        for start in reach.days.iter().map(|days| days.first) {
            self.state.schedule.mark_changed(cause, start, self.state.end);

            if reach.may_have_other_id {
                self.state.schedule.mark(Cause::OtherId, start.saturating_sub(1));
                self.state.schedule.mark(Cause::OtherId, start + 1);
            }
        }
    }
}
