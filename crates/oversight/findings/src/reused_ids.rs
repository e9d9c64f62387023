//! Decides whether corrections have removed the cause of a flag S03. The rules compare only stated IDs.

use std::collections::BTreeMap;

use muniment_client::LedgerRecord;
use muniment_core::LeafIndex;
use muniment_core::v1::Record;
use muniment_reader::Corrections;
use muniment_reader::statement::{Speaker, Statement, folded_id};

/// The kind, the side and the exchange ID. A bureau should have one report for each.
type SideName = (u8, Speaker, String);

/// One bureau's reports of the exchange IDs that it has corrected, both the old and the new ones.
#[derive(Debug, Default)]
pub(crate) struct ReusedIds {
    /// The first report that has each name today.
    holders: BTreeMap<SideName, LeafIndex>,
    /// The first report that stated each name, and has another today.
    former_holders: BTreeMap<SideName, LeafIndex>,
}

impl ReusedIds {
    pub(crate) fn add(&mut self, found: &LedgerRecord, corrections: &Corrections) {
        let Some([stated, current]) = side_names(found, corrections) else { return };
        let keep_first = |reports: &mut BTreeMap<SideName, LeafIndex>, name| {
            let first = reports.entry(name).or_insert(found.leaf);
            *first = found.leaf.min(*first);
        };

        if stated != current {
            keep_first(&mut self.former_holders, stated);
        }
        keep_first(&mut self.holders, current);
    }

    /// Whether a correction of this report or of an earlier one has made it the first with its ID.
    pub(crate) fn is_resolved(&self, found: &LedgerRecord, corrections: &Corrections) -> bool {
        let Some([stated, current]) = side_names(found, corrections) else { return false };

        let is_corrected = self.former_holders.get(&stated).is_some_and(|former| *former <= found.leaf);
        let still_repeats = self.holders.get(&current).is_some_and(|first| *first < found.leaf);
        is_corrected && !still_repeats
    }
}

/// A report's name as stated, and as corrected. A retry has none of its own.
fn side_names(found: &LedgerRecord, corrections: &Corrections) -> Option<[SideName; 2]> {
    if corrections.is_retry(found) {
        return None;
    }

    let name = |record: &Record| {
        let statement = Statement::of(record)?;
        Some((found.stub.kind, statement.speaker, folded_id(statement.exchange)))
    };
    Some([name(found.record.as_ref()?)?, name(&corrections.current(found)?)?])
}
