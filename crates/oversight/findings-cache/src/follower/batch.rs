//! Takes in some records. A plain one is only counted, or *folded*. The others are kept, to be judged with their day.

mod events;
mod named;
mod pairs;

use std::collections::{BTreeMap, BTreeSet, HashMap};

use muniment_client::LedgerRecord;
use muniment_core::v1::Record;
use muniment_core::{Kind, LeafIndex, UnixMillis, Verdict};
use muniment_findings::View;
use muniment_findings::exchanges::{DaySet, Days, Reporters};
use muniment_findings::read::sort_of_report;
use muniment_findings::reports::Uses;
use muniment_findings::sum::Sign;
use muniment_reader::reads::get_each;
use muniment_reader::{DAY_MS, Party, Result};

use self::pairs::{Half, Slot};
use super::Scene;
use super::expired::as_deleted;
use super::kept::OTHER_KINDS;
use super::reach::{Reach, Reaches, Since, Topic};
use super::rows::Shelf;
use super::schedule::Cause;
use super::state::Memory;
use super::withheld::without_body;
use crate::store::{Counts, HOUR_MS};

/// Changes to some rows, by their numbers. Additions come first.
type Changes<T> = BTreeMap<(Sign, u64), T>;

struct Batch<'a> {
    memory: &'a mut Memory,
    scene: &'a Scene<'a>,
    /// In the order of their leaves.
    records: &'a [LedgerRecord],
    pending: Pending,
}

/// What is done once for the whole batch.
#[derive(Default)]
struct Pending {
    counts: Changes<Counts>,
    reporters: Changes<Reporters>,
    reaches: Changes<Reaches>,
    uses: BTreeMap<u64, Uses>,
    /// The slots that were looked up.
    slots: HashMap<[u64; 2], Option<Slot>>,
    /// The reports whose other half may still be in this batch.
    singles: BTreeMap<LeafIndex, Box<Half>>,
    /// The folded pairs that are no longer plain.
    unfolded: BTreeSet<[LeafIndex; 2]>,
    named: BTreeSet<LeafIndex>,
    withheld_closings: BTreeSet<LeafIndex>,
    touched: BTreeSet<(Cause, Reach)>,
    topics: BTreeMap<Topic, Since>,
    /// The days that see a report for a name without an owner.
    near_reporters: DaySet,
}

impl Memory {
    pub(super) async fn add_new(&mut self, scene: &Scene<'_>, records: &[LedgerRecord]) -> Result<()> {
        let mut batch = Batch { memory: self, scene, records, pending: Pending::default() };

        for found in records {
            batch.memory.corrections.add(found);
            batch.add(found)?;
        }
        batch.finish().await
    }

    /// Replaces withheld records with their readable forms.
    pub(super) async fn add_revealed(&mut self, scene: &Scene<'_>, records: &[LedgerRecord]) -> Result<()> {
        let mut batch = Batch { memory: self, scene, records, pending: Pending::default() };

        for found in records {
            batch.count(&without_body(found), &View::unread(found), Sign::Minus);
            batch.memory.set_withheld(found.leaf, false)?;

            batch.add(found)?;
            if batch.memory.rows.get::<LedgerRecord>(&Shelf::Named.key(&[found.leaf.0]))?.is_some() {
                batch.pending.named.insert(found.leaf);
            }
        }

        batch.memory.load_corrections()?;
        batch.finish().await
    }
}

/// Whether a bureau's voice for a party stays valid, whoever owns the name later.
fn has_lasting_voice(party: &Party, submitter: u32) -> bool {
    party.was_open || party.is_answered_by(submitter)
}

impl Batch<'_> {
    fn add(&mut self, found: &LedgerRecord) -> Result<()> {
        let Some(kind) = Kind::from_number(found.stub.kind).filter(|kind| kind.is_submitted()) else {
            return Ok(());
        };
        if let Some(shelf) = Shelf::of_kind(found.stub.kind) {
            self.memory.rows.put(shelf.key(&[found.leaf.0]), found);
        }
        if kind == Kind::RuleSetAdopted {
            self.memory.note_vote_for_rules(found.leaf);
        }
        self.note_event(kind, found)?;

        let Some(record) = &found.record else {
            self.count(found, &View::unread(found), Sign::Plus);
            return self.memory.add_withheld(found);
        };
        self.memory.add_names(self.scene, found, record);

        if sort_of_report(found.stub.kind).is_some() {
            return self.add_report(found, record);
        }

        let view = self.scene.plain.view(found);
        let speaks_for = view.parties.as_ref().map(|(parties, side)| &parties[*side]);
        // Whether a closing counts depends on its case's records.
        if found.stub.verdict == Verdict::NONE
            && kind != Kind::CaseClosed
            && speaks_for.is_none_or(|party| has_lasting_voice(party, view.submitter))
        {
            self.count(found, &view, Sign::Plus);
        } else {
            self.keep(found);
        }
        Ok(())
    }

    fn counts_at(&mut self, time: UnixMillis, sign: Sign) -> &mut Counts {
        self.pending.counts.entry((sign, time.0 / HOUR_MS)).or_default()
    }

    fn count(&mut self, found: &LedgerRecord, view: &View, sign: Sign) {
        let time = found.stub.occurred_at;
        let counts = self.counts_at(time, sign);
        counts.add_record(found, view);
        counts.omissions.add(found, view);

        // A last use cannot be taken back. If it is corrected, judging asks for the one before.
        if sign == Sign::Plus {
            self.pending.uses.entry(time.0 / DAY_MS).or_default().add(found, view, self.scene.now);
        }
    }

    fn keep(&mut self, found: &LedgerRecord) {
        self.set_kept(found, Sign::Plus);
    }

    /// Starts or stops keeping a readable record.
    fn set_kept(&mut self, found: &LedgerRecord, sign: Sign) {
        let Some(record) = &found.record else { return };
        let reach = self.file(Cause::Kept, found, std::slice::from_ref(record), sign);

        let sort = sort_of_report(found.stub.kind).map_or(OTHER_KINDS, |sort| sort as u64);
        let days = Days::of_record(record);
        let leaf = found.leaf;

        let place = Shelf::Places.key(&[leaf.0]);
        let by_day = days.each().map(|day| Shelf::Kept.key(&[sort, day, leaf.0]));
        let by_id = reach.ids.iter().map(|id| Shelf::ById.key(&[*id, found.stub.occurred_at.0, leaf.0]));

        let rows = &mut self.memory.rows;
        if sign == Sign::Plus {
            rows.put(place, &(sort, days.first));
            by_day.for_each(|key| rows.put(key, found));
            by_id.for_each(|key| rows.put(key, &leaf));
        } else {
            by_day.chain(by_id).chain([place]).for_each(|key| rows.delete(key));
        }
    }

    /// Makes a kept record's days dirty, and lets later events find them.
    fn file(&mut self, cause: Cause, found: &LedgerRecord, versions: &[Record], sign: Sign) -> Reach {
        let reach = Reach::of(found, versions);
        for id in &reach.ids {
            *self.pending.reaches.entry((sign, *id)).or_default().entry(reach.clone()).or_default() += 1;
        }

        self.memory.add_dependant(found, versions, &reach, &self.scene.plain.owners.today);
        self.pending.touched.insert((cause, reach.clone()));
        reach
    }

    /// Some records, from this batch, from the table, or else from the ledger.
    async fn fetch(
        &self,
        leaves: impl IntoIterator<Item = LeafIndex>,
    ) -> Result<BTreeMap<LeafIndex, LedgerRecord>> {
        let mut records = BTreeMap::new();
        let mut unknown = BTreeSet::new();

        for leaf in leaves {
            let known = match self.records.binary_search_by_key(&leaf, |found| found.leaf) {
                Ok(position) => Some(self.records[position].clone()),
                Err(_) => self.memory.rows.record(leaf)?,
            };
            match known {
                Some(found) => _ = records.insert(leaf, found),
                None => _ = unknown.insert(leaf),
            }
        }

        let mut add = |found: &LedgerRecord| {
            let is_expired = self.scene.is_expired(found)?;
            let shown = if is_expired { as_deleted(found) } else { self.memory.as_first_read(found)? };
            records.insert(found.leaf, shown);
            Ok(())
        };
        get_each(self.scene.ledger, unknown, &mut add).await?;
        Ok(records)
    }

    async fn finish(mut self) -> Result<()> {
        let singles = std::mem::take(&mut self.pending.singles);
        for found in self.records.iter().filter(|found| singles.contains_key(&found.leaf)) {
            self.keep(found);
        }
        drop(singles);

        self.read_told_closings().await?;
        Box::pin(self.keep_named()).await?;
        self.unfold().await?;
        Box::pin(self.memory.keep_expired_of_cases(self.scene, self.records)).await?;

        let Self { memory, pending, .. } = self;
        for ((sign, hour), counts) in pending.counts {
            memory.rows.merge(Shelf::Counts.key(&[hour]), counts, sign)?;
            memory.state.schedule.mark(Cause::Counted, hour * HOUR_MS / DAY_MS);
        }
        for (day, uses) in pending.uses {
            memory.rows.merge(Shelf::Uses.key(&[day]), uses, Sign::Plus)?;
        }
        for ((sign, day), reporters) in pending.reporters {
            memory.rows.merge(Shelf::Reporters.key(&[day]), reporters, sign)?;
        }
        for ((sign, id), reaches) in pending.reaches {
            memory.rows.merge(Shelf::Reaches.key(&[id]), reaches, sign)?;
        }

        let is_near = |day| pending.near_reporters.touches(Days::one(day));
        memory
            .state
            .schedule
            .mark_if(Cause::Reporter, |day, judged| judged.notes.infers_reporter && is_near(day));

        // Until the first days are judged, all are dirty anyway.
        let mut touched = pending.touched;
        if !memory.state.schedule.judged.is_empty() {
            for (topic, since) in pending.topics {
                touched.extend(memory.dependants(topic, since)?);
            }
        }
        memory.mark_reaches(touched)
    }
}
