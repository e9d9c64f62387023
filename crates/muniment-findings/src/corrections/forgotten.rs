//! Retries that lack flag S04, because rules before version 4 forget all but the latest reports.

use std::collections::BTreeMap;

use muniment_client::LedgerRecord;
use muniment_core::record::is_import_stream;
use muniment_core::{Flag, Hash, LeafIndex, RulesVersion, Verdict};
use muniment_ledger::rules::Rechecked;

use super::content;

/// The flags with which an unrecognised retry would be a second misuse.
pub(crate) const MISUSE: Verdict = Rechecked::FLAGS.with(Flag::A10);
/// A prompter report is taken to be within the ledger's window of 2^20 reports.
const LATE_MS: u64 = 60_000;

/// Whether a report of a misuse is late enough to repeat a forgotten one. Importers look their rows up.
pub(crate) fn is_late_misuse(found: &LedgerRecord) -> bool {
    let LedgerRecord { stub, record: Some(record), .. } = found else { return false };
    stub.verdict.0 & MISUSE.0 != 0
        && !stub.verdict.has(Flag::S04)
        && stub.accepted_at.0.saturating_sub(stub.occurred_at.0) > LATE_MS
        && !record.stream.as_ref().is_some_and(|it| is_import_stream(&it.id))
}

/// Reports that the ledger may have forgotten, by content.
#[derive(Debug, Default)]
pub(crate) struct Forgotten(BTreeMap<Hash, LeafIndex>);

impl Forgotten {
    /// Reports must come in the order of their leaves.
    pub(crate) fn add(&mut self, found: &LedgerRecord) {
        if found.stub.rules < RulesVersion::FOLLOW_UP
            && let Some(content) = content(found)
        {
            self.0.entry(content).or_insert(found.leaf);
        }
    }

    pub(crate) fn is_repeated_by(&self, found: &LedgerRecord) -> bool {
        !self.0.is_empty() && content(found).and_then(|it| self.0.get(&it)).is_some_and(|it| *it < found.leaf)
    }
}
