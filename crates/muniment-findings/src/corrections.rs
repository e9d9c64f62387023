//! The corrections of records.
//!
//! The ledger accepts a `corrected` record from any bureau about any leaf. One counts only if it comes after
//! its target, and has the same submitter. A correction of a correction applies to the original. So does one
//! of a retry, whose leaf may be the only one that its submitter knows.

mod corrected;
pub(crate) mod forgotten;
mod values;

use std::collections::{BTreeMap, BTreeSet};

use muniment_client::LedgerRecord;
use muniment_core::v1::Record;
use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, Flag, Hash, Kind, LeafIndex, Stub, Suite, UnixMillis, Verdict};
use prost::Message as _;

pub use self::corrected::Corrected;
use self::forgotten::{Forgotten, is_late_misuse};
pub(crate) use self::values::{digest, items, spelled};
use crate::words::kind_name;

/// The flags of which a retry has one. Before rules version 4, the retry of a report with S03 got S03 again.
pub const REPEATED: Verdict = Verdict::NONE.with(Flag::S03).with(Flag::S04);

/// Members show a correction to its original's readers only up to this depth in a chain of corrections.
const READABLE_DEPTH: usize = 4;

#[derive(Clone, Debug)]
pub(crate) struct Correction {
    pub(crate) leaf: LeafIndex,
    pub(crate) submitter: BureauNumber,
    pub(crate) accepted_at: UnixMillis,
    /// The path of the field, as the submitter wrote it.
    field: String,
    pub(crate) value: String,
    reason: String,
    /// Whether some readers of the original cannot read it.
    pub(crate) is_hidden: bool,
    /// 1 if it names the original itself.
    depth: usize,
}

impl Correction {
    /// The field's path within the target's body, without any leading kind name.
    pub(crate) fn field_in(&self, target: &LedgerRecord) -> &str {
        let within = self.field.strip_prefix(kind_name(target.stub.kind)).and_then(|it| it.strip_prefix('.'));
        within.unwrap_or(&self.field)
    }

    /// The name of the field, such as `rows` or `authorisation`, whatever the target's kind.
    pub(crate) fn name(&self) -> &str {
        let path = self.field.trim_end_matches(".index").trim_end_matches(".from_ms");
        path.rsplit('.').next().unwrap_or(path)
    }

    /// The corrected start of the occurrence time, if this sets it to milliseconds or to a time with a zone.
    pub(crate) fn new_start(&self) -> Option<UnixMillis> {
        values::time(&self.value).filter(|_| matches!(&*self.field, "occurred_at" | "occurred_at.from_ms"))
    }
}

/// The corrections that the caller may read, by their targets.
#[derive(Debug, Default)]
pub struct Corrections {
    by_target: BTreeMap<LeafIndex, Vec<Correction>>,
    /// For each correction, its original and its position in that one's list.
    positions: BTreeMap<LeafIndex, (LeafIndex, usize)>,
    /// The possible retries that have corrections: by submitter and claimed time, and then by content.
    repetitions: BTreeMap<(BureauNumber, UnixMillis), BTreeMap<Option<Hash>, Vec<LeafIndex>>>,
    /// What the late reports that are being viewed may repeat.
    pub(crate) forgotten: Forgotten,
    /// When the ledger accepted each bureau's last correction that is withheld.
    pub(crate) last_withheld: BTreeMap<u32, UnixMillis>,
}

impl Corrections {
    /// Adds a record if it is a correction. Records must come in the order of their leaves.
    pub fn add(&mut self, found: &LedgerRecord) {
        if found.is_withheld() && found.stub.kind == Kind::Corrected.number() {
            self.last_withheld.insert(found.stub.submitter.0, found.stub.accepted_at);
        }
        let Some(Body::Corrected(it)) = found.record.as_ref().and_then(|record| record.body.as_ref()) else {
            return;
        };
        let Some(target) = it.target.map(|leaf| LeafIndex(leaf.index)).filter(|leaf| *leaf < found.leaf)
        else {
            return;
        };
        let correction = Correction {
            leaf: found.leaf,
            submitter: found.stub.submitter,
            accepted_at: found.stub.accepted_at,
            field: it.field.clone(),
            value: it.value.clone(),
            reason: it.reason.clone(),
            is_hidden: found.stub.confidential,
            depth: 1,
        };
        let inherited = self.inherited(target, &correction);
        for (target, correction) in std::iter::once((target, correction)).chain(inherited) {
            let all = self.by_target.entry(target).or_default();
            self.positions.insert(found.leaf, (target, all.len()));
            all.push(correction);
        }
    }

    /// If `target` is a correction by the same bureau: its original, and what `correction` means for that.
    fn inherited(&self, target: LeafIndex, correction: &Correction) -> Option<(LeafIndex, Correction)> {
        let (original, position) = *self.positions.get(&target)?;
        let parent =
            Some(&self.by_target[&original][position]).filter(|it| it.submitter == correction.submitter)?;
        let field = match correction.field.strip_prefix("corrected.").unwrap_or(&correction.field) {
            "value" => &parent.field,
            _ => &correction.field,
        };
        let depth = parent.depth + 1;
        let is_hidden = correction.is_hidden || parent.is_hidden || depth > READABLE_DEPTH;
        Some((original, Correction { field: field.clone(), is_hidden, depth, ..correction.clone() }))
    }

    /// Each correction with the record that it is about, which may be another bureau's.
    pub(crate) fn all(&self) -> impl DoubleEndedIterator<Item = (LeafIndex, &Correction)> {
        self.positions.values().map(|(original, position)| (*original, &self.by_target[original][*position]))
    }

    /// Notes a record with a flag of [`REPEATED`]. All corrections must have been added.
    pub(crate) fn add_repetition(&mut self, found: &LedgerRecord) {
        if self.naming(found.leaf, found.stub.submitter).next().is_some() {
            let copies = self.repetitions.entry((found.stub.submitter, found.stub.occurred_at)).or_default();
            copies.entry(content(found)).or_default().push(found.leaf);
        }
    }

    /// The corrections that apply to a record, oldest first.
    pub(crate) fn of(&self, record: &LedgerRecord) -> impl Iterator<Item = &Correction> + use<'_> {
        let leaves = std::iter::once(record.leaf).chain(self.retries_of(record));
        let mut all: Vec<_> = leaves.flat_map(|leaf| self.naming(leaf, record.stub.submitter)).collect();
        all.sort_unstable_by_key(|it| it.leaf);
        all.into_iter()
    }

    /// The exact repetitions of a first report that have corrections.
    pub(crate) fn retries_of(&self, record: &LedgerRecord) -> impl Iterator<Item = LeafIndex> {
        self.corrected_copies(record)
            .filter(|copy| *copy > record.leaf && !record.stub.verdict.has(Flag::S04))
    }

    /// Whether a record only repeats a report. If it lacks S04, that matters once the report is corrected,
    /// because it still has the wrong values.
    pub(crate) fn is_retry(&self, record: &LedgerRecord) -> bool {
        let verdict = record.stub.verdict;
        verdict.has(Flag::S04)
            || verdict.has(Flag::S03) && self.corrected_copies(record).any(|copy| copy < record.leaf)
            || is_late_misuse(record) && self.forgotten.is_repeated_by(record)
    }

    /// Whether a record repeats a corrected one that was passed before, with the values that were wrong.
    pub(crate) fn restates(&self, record: &LedgerRecord, earlier: &mut Forgotten) -> bool {
        if self.of(record).next().is_some() {
            earlier.add(record);
        }
        earlier.is_repeated_by(record)
    }

    fn corrected_copies(&self, record: &LedgerRecord) -> impl Iterator<Item = LeafIndex> {
        let Stub { submitter, occurred_at, .. } = record.stub;
        let copies = self.repetitions.get(&(submitter, occurred_at));
        copies.and_then(|copies| copies.get(&content(record))).into_iter().flatten().copied()
    }

    /// The submitters and stated times of those among some leaves that are corrected repetitions.
    pub(crate) fn retries_among(
        &self,
        leaves: &BTreeSet<LeafIndex>,
    ) -> impl Iterator<Item = (BureauNumber, UnixMillis)> {
        let among = self
            .repetitions
            .iter()
            .filter(|(_, copies)| copies.values().flatten().any(|it| leaves.contains(it)));
        among.map(|(key, _)| *key)
    }

    fn naming(&self, leaf: LeafIndex, submitter: BureauNumber) -> impl Iterator<Item = &Correction> {
        self.by_target.get(&leaf).into_iter().flatten().filter(move |it| it.submitter == submitter)
    }
}

/// What flag S04 compares. `None` if the record is withheld.
pub(crate) fn content(found: &LedgerRecord) -> Option<Hash> {
    found.record.as_ref().map(repetition_key)
}

/// A digest that is equal for a report and its exact repetitions (S04).
#[must_use]
pub fn repetition_key(record: &Record) -> Hash {
    let Record { submitter, occurred_at, .. } = *record;
    let compared = Record { submitter, occurred_at, body: record.body.clone(), ..Record::default() };
    Suite::Blake3.hash(&[&compared.encode_to_vec()])
}

/// A record after some of its corrections.
pub(crate) fn with_corrections<'a>(
    found: &LedgerRecord,
    corrections: impl Iterator<Item = &'a Correction>,
) -> Option<Record> {
    Some(
        corrections.fold(found.record.clone()?, |record, it| it.applied_to(found, &record).unwrap_or(record)),
    )
}
