//! The corrections of records.
//!
//! The ledger accepts a `corrected` record from any bureau about any leaf. One counts only if it comes after
//! its target, and has the same submitter. A correction of a correction applies to the original. So does one
//! of a retry, whose leaf may be the only one that its submitter knows.

pub mod copies;
mod corrected;
mod field;
mod reading;
mod values;

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use muniment_client::LedgerRecord;
use muniment_core::correction::{field_name, replaces_value};
pub use muniment_core::correction::{repetition_key, spelled};
use muniment_core::v1::record::Body;
use muniment_core::v1::{Question, Record};
use muniment_core::{BureauNumber, Flag, Kind, LeafIndex, Stub, UnixMillis, spelling};

use self::copies::Copies;
pub use self::copies::KnownReport;
pub use self::corrected::Corrected;
pub use self::field::{CorrectableField, FieldType};
pub use self::values::{digest, items};
use crate::words::kind_name;

/// Members show a correction to its original's readers only up to this depth in a chain of corrections.
const READABLE_DEPTH: usize = 4;

/// The kinds whose corrected values replace the stated ones. A corrected grant or licence stays in force as it was.
const REPORTS: [Kind; 5] = [
    Kind::AccessExecuted,
    Kind::SubjectsListed,
    Kind::DataDelivered,
    Kind::DeliveryAcknowledged,
    Kind::LicenceUsed,
];

/// A new value for one field of an earlier record.
#[derive(Clone, Debug)]
pub struct Correction {
    /// The correction's own leaf.
    pub leaf: LeafIndex,
    /// It counts only if this bureau also submitted its target.
    pub submitter: BureauNumber,
    /// When the ledger accepted it.
    pub accepted_at: UnixMillis,
    /// The path of the field, as the submitter wrote it.
    field: String,
    /// The right value, as free text.
    pub value: String,
    reason: String,
    /// Whether some readers of the original cannot read it.
    pub is_hidden: bool,
    /// 1 if it names the original itself.
    depth: usize,
}

impl Correction {
    /// The field's path within the target's body, without any leading kind name.
    pub fn field_in(&self, target: &LedgerRecord) -> &str {
        let within =
            self.field.strip_prefix(kind_name(target.stub.kind)).and_then(|rest| rest.strip_prefix('.'));
        within.unwrap_or(&self.field)
    }

    /// The name of the field, such as `rows` or `authorisation`, whatever the target's kind.
    pub fn name(&self) -> &str {
        field_name(&self.field)
    }

    /// The grant that it makes its target cite.
    pub fn cited(&self) -> Option<LeafIndex> {
        self.value.trim().parse().ok().map(LeafIndex).filter(|_| self.name() == "authorisation")
    }

    /// The corrected start of the occurrence time, if this sets it to milliseconds or to a time with a zone.
    pub fn new_start(&self) -> Option<UnixMillis> {
        spelling::time(&self.value).filter(|_| matches!(&*self.field, "occurred_at" | "occurred_at.from_ms"))
    }
}

/// The corrections that the caller may read, by their targets.
#[derive(Debug, Default)]
pub struct Corrections {
    by_target: BTreeMap<LeafIndex, Vec<Correction>>,
    /// For each correction, its original and its position in that one's list.
    positions: BTreeMap<LeafIndex, (LeafIndex, usize)>,
    /// For each grant, the records that a correction has made cite it.
    by_cited: BTreeMap<LeafIndex, BTreeSet<LeafIndex>>,
    /// The corrected reports that were read, and the first reports that are known to have retries.
    pub copies: Copies,
    /// The targets that were fetched for `copies`, whether or not they are reports.
    pub(crate) fetched: BTreeSet<LeafIndex>,
    /// When the ledger accepted each bureau's last correction that is withheld.
    pub last_withheld: BTreeMap<u32, UnixMillis>,
    /// The same for each bureau's last readable correction that makes a name a provider or a consumer.
    pub last_naming: BTreeMap<(u32, String), UnixMillis>,
}

impl Corrections {
    /// Adds a record if it is a correction. Records must come in the order of their leaves.
    pub fn add(&mut self, found: &LedgerRecord) {
        if found.is_withheld() && found.stub.kind == Kind::Corrected.number() {
            self.last_withheld.insert(found.stub.submitter.0, found.stub.accepted_at);
        }

        let Some(Body::Corrected(corrected)) = found.record.as_ref().and_then(|record| record.body.as_ref())
        else {
            return;
        };
        let Some(target) =
            corrected.target.map(|leaf| LeafIndex(leaf.index)).filter(|leaf| *leaf < found.leaf)
        else {
            return;
        };

        let correction = Correction {
            leaf: found.leaf,
            submitter: found.stub.submitter,
            accepted_at: found.stub.accepted_at,
            field: corrected.field.clone(),
            value: corrected.value.clone(),
            reason: corrected.reason.clone(),
            is_hidden: found.stub.confidential,
            depth: 1,
        };
        let inherited = self.inherited(target, &correction);

        for (target, correction) in std::iter::once((target, correction)).chain(inherited) {
            if matches!(correction.name(), "provider" | "consumer") {
                let name = spelled(correction.name(), &correction.value);
                self.last_naming.insert((correction.submitter.0, name), correction.accepted_at);
            }
            if let Some(grant) = correction.cited() {
                self.by_cited.entry(grant).or_default().insert(target);
            }

            let all = self.by_target.entry(target).or_default();
            self.positions.insert(found.leaf, (target, all.len()));
            all.push(correction);
        }
    }

    /// If `target` is a correction by the same bureau: its original, and what `correction` means for that.
    fn inherited(&self, target: LeafIndex, correction: &Correction) -> Option<(LeafIndex, Correction)> {
        let (original, position) = *self.positions.get(&target)?;
        let parent = Some(&self.by_target[&original][position])
            .filter(|parent| parent.submitter == correction.submitter)?;
        let field = if replaces_value(&correction.field) { &parent.field } else { &correction.field };

        let depth = parent.depth + 1;
        let is_hidden = correction.is_hidden || parent.is_hidden || depth > READABLE_DEPTH;
        Some((original, Correction { field: field.clone(), is_hidden, depth, ..correction.clone() }))
    }

    /// Each correction with the record that it is about, which may be another bureau's.
    pub fn all(&self) -> impl DoubleEndedIterator<Item = (LeafIndex, &Correction)> {
        self.positions.values().map(|(original, position)| (*original, &self.by_target[original][*position]))
    }

    /// The leaves after a grant that a correction, of whichever bureau, may have made cite it.
    pub fn citing(&self, grant: LeafIndex) -> BTreeSet<LeafIndex> {
        self.by_cited.get(&grant).into_iter().flatten().copied().filter(|leaf| *leaf > grant).collect()
    }

    /// The leaves that corrections name.
    pub fn targets(&self) -> BTreeSet<LeafIndex> {
        self.by_target.keys().copied().collect()
    }

    /// Makes the corrections that name a report apply to its earlier copies too. They must have been added.
    pub fn add_target(&mut self, found: &LedgerRecord) {
        if self.naming(found.leaf, found.stub.submitter).next().is_some() {
            self.copies.add(found);
        }
    }

    /// Notes a report if corrections apply to it. Its retries may lack S04, and then only this tells them
    /// from first reports.
    pub fn note_first(&mut self, found: &LedgerRecord) {
        if self.of(found).next().is_some() {
            self.copies.add(found);
        }
    }

    /// The reports whose copies are recognised.
    pub fn reports(&self) -> impl Iterator<Item = &KnownReport> {
        self.copies.all()
    }

    /// The corrections that apply to a record, oldest first.
    pub fn of(&self, record: &LedgerRecord) -> impl Iterator<Item = &Correction> + use<'_> {
        let leaves = std::iter::once(record.leaf).chain(self.retries_of(record));
        let mut all: Vec<_> = leaves.flat_map(|leaf| self.naming(leaf, record.stub.submitter)).collect();
        all.sort_unstable_by_key(|correction| correction.leaf);
        all.into_iter()
    }

    /// A record with all its corrections applied. `None` if it is withheld.
    #[must_use]
    pub fn current(&self, found: &LedgerRecord) -> Option<Record> {
        with_corrections(found, self.of(found))
    }

    /// A record of any kind with its corrections, also in its stub's time. `None` if it has none, or is withheld.
    #[must_use]
    pub fn corrected(&self, found: &LedgerRecord) -> Option<LedgerRecord> {
        self.of(found).next()?;
        let record = self.current(found)?;

        let occurred_at = UnixMillis(record.occurred_at.unwrap_or_default().from_ms);
        let stub = Stub { occurred_at, ..found.stub };
        Some(LedgerRecord { stub, record: Some(record), ..found.clone() })
    }

    /// The version of a record that every output shows and sorts by: for a report, that with its corrections.
    #[must_use]
    pub fn in_effect<'a>(&self, found: &'a LedgerRecord) -> Cow<'a, LedgerRecord> {
        let corrected = is_report(found).then(|| self.corrected(found)).flatten();
        corrected.map_or(Cow::Borrowed(found), Cow::Owned)
    }

    /// Whether a search lists a record. `is_in_answer` says whether the members, who know only its first values, give it
    /// for one of the search's questions. `matchesCorrected` in the explorer's verifier must decide the same.
    #[must_use]
    pub fn matches(&self, questions: &[Question], found: &LedgerRecord, is_in_answer: bool) -> bool {
        let Some(corrected) = self.corrected(found) else { return is_in_answer };

        let first_values_still_match = is_in_answer && !is_report(found);
        first_values_still_match
            || questions.iter().any(|question| question.matches(&corrected.stub, corrected.record.as_ref()))
    }

    /// The leaf of the latest correction of one of a record's fields.
    #[must_use]
    pub fn latest(&self, found: &LedgerRecord, field: &CorrectableField) -> Option<LeafIndex> {
        let names_field = |correction: &&Correction| {
            matches!(correction.field_in(found).strip_prefix(&field.path), Some("" | ".index" | ".from_ms"))
        };
        self.of(found).filter(names_field).last().map(|correction| correction.leaf)
    }

    /// The known retries of a first report.
    pub fn retries_of(&self, record: &LedgerRecord) -> impl Iterator<Item = LeafIndex> {
        self.copies.of(record).filter(|copy| *copy > record.leaf && !record.stub.verdict.has(Flag::S04))
    }

    /// Whether a record only repeats a report.
    pub fn is_retry(&self, record: &LedgerRecord) -> bool {
        record.stub.verdict.has(Flag::S04)
            || self.copies.of(record).next().is_some_and(|first| first < record.leaf)
    }

    fn naming(&self, leaf: LeafIndex, submitter: BureauNumber) -> impl Iterator<Item = &Correction> {
        self.by_target
            .get(&leaf)
            .into_iter()
            .flatten()
            .filter(move |correction| correction.submitter == submitter)
    }
}

/// Whether a record's corrected values replace the stated ones.
#[must_use]
pub fn is_report(found: &LedgerRecord) -> bool {
    REPORTS.iter().any(|kind| kind.number() == found.stub.kind)
}

/// A record after some of its corrections.
pub fn with_corrections<'a>(
    found: &LedgerRecord,
    corrections: impl Iterator<Item = &'a Correction>,
) -> Option<Record> {
    Some(corrections.fold(found.record.clone()?, |record, correction| {
        correction.applied_to(found, &record).unwrap_or(record)
    }))
}
