//! Reports that have the same content: a first report and its retries.
//!
//! Flag S04 does not show every retry. The ledger forgets most reports after a while, and before rules
//! version 4 the retry of a report with S03 got S03 again. So contents are compared.

use std::collections::BTreeSet;

use muniment_client::LedgerRecord;
use muniment_core::correction::repetition_key;
use muniment_core::record::is_import_stream;
use muniment_core::{BureauNumber, Flag, Hash, LeafIndex, RulesVersion, Stub, UnixMillis, Verdict};
use muniment_state_machine::rules::Rechecked;

/// The flags with which an unrecognised retry would be a second misuse.
pub const MISUSE: Verdict = Rechecked::FLAGS.with(Flag::A10);
/// A prompter report is taken to be within the ledger's window of 2^20 reports.
const LATE_MS: u64 = 60_000;

/// Whether a report has a flag of misuse, and its rules version forgets even those.
pub fn is_forgotten_misuse(found: &LedgerRecord) -> bool {
    found.stub.verdict.0 & MISUSE.0 != 0 && found.stub.rules < RulesVersion::FOLLOW_UP
}

/// Whether a report of a misuse is late enough to repeat a forgotten one. Importers look their rows up.
pub fn is_late_misuse(found: &LedgerRecord) -> bool {
    let LedgerRecord { stub, record: Some(record), .. } = found else { return false };
    stub.verdict.0 & MISUSE.0 != 0
        && !stub.verdict.has(Flag::S04)
        && stub.accepted_at.0.abs_diff(stub.occurred_at.0) > LATE_MS
        && !record.stream.as_ref().is_some_and(|stream| is_import_stream(&stream.id))
}

/// What flag S04 compares. `None` if the record is withheld, or is no report.
pub fn content(found: &LedgerRecord) -> Option<Hash> {
    repetition_key(found.record.as_ref()?)
}

/// A report that others may repeat.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct KnownReport {
    /// The bureau that submitted it.
    pub submitter: BureauNumber,
    /// Its stated time.
    pub occurred_at: UnixMillis,
    /// Its [`repetition_key`].
    pub content: Hash,
    /// Its leaf.
    pub leaf: LeafIndex,
}

/// Some reports, among which the copies of any other can be looked up.
#[derive(Debug, Default)]
pub struct Copies(BTreeSet<KnownReport>);

impl Copies {
    /// Notes a record if it is a readable report.
    pub fn add(&mut self, found: &LedgerRecord) {
        self.add_copy_of(found, found.leaf);
    }

    /// Notes that the report at `leaf` has a record's content.
    pub fn add_copy_of(&mut self, found: &LedgerRecord, leaf: LeafIndex) {
        let Stub { submitter, occurred_at, .. } = found.stub;
        self.0.extend(content(found).map(|content| KnownReport { submitter, occurred_at, content, leaf }));
    }

    /// Adds all reports of `other`.
    pub fn append(&mut self, mut other: Self) {
        self.0.append(&mut other.0);
    }

    pub(crate) fn all(&self) -> impl Iterator<Item = &KnownReport> {
        self.0.iter()
    }

    /// The leaves that have a record's content, ascending. Most records have none, and are not hashed.
    pub(crate) fn of(&self, found: &LedgerRecord) -> impl Iterator<Item = LeafIndex> + use<'_> {
        let Stub { submitter, occurred_at, .. } = found.stub;
        let key = |content, leaf| KnownReport { submitter, occurred_at, content, leaf: LeafIndex(leaf) };
        let between = |first, last| self.0.range(key(first, 0)..=key(last, u64::MAX));
        let at_that_time = between(Hash([0; 32]), Hash([0xff; 32])).next();
        let copies = at_that_time.and_then(|_| content(found)).map(|digest| between(digest, digest));
        copies.into_iter().flatten().map(|copy| copy.leaf)
    }
}
