//! Tells which findings rest on a confidential record. A store does not know that, but `records` does.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use muniment_core::LeafIndex;

use crate::columnar::{Cell, read_rows};
use crate::directory::ExportDir;
use crate::extract::Extract;
use crate::manifest::Part;
use crate::tables::lists::Secrecy;
use crate::tables::records::{COLUMNS, CONFIDENTIAL};

/// The leaves that are confidential, or have a confidential correction.
pub(super) struct ConfidentialLeaves<'a> {
    dir: &'a ExportDir,
    corrected: BTreeSet<LeafIndex>,
    /// A bit for each leaf of the files that were needed so far, by their first leaves.
    bits: BTreeMap<u64, Vec<u8>>,
}

impl<'a> ConfidentialLeaves<'a> {
    pub(super) async fn of(dir: &'a ExportDir, extract: &Extract<'_>) -> anyhow::Result<Self> {
        let has_corrections = dir.parts.iter().any(|part| part.counts.confidential_corrections > 0);
        let corrected =
            if has_corrections { extract.confidentially_corrected().await? } else { BTreeSet::new() };

        Ok(Self { dir, corrected, bits: BTreeMap::new() })
    }

    pub(super) fn secrecy_of(&mut self, reports: &[u64]) -> anyhow::Result<Secrecy> {
        let mut confidential = 0;
        for leaf in reports {
            confidential += usize::from(self.is_confidential(*leaf)?);
        }
        let is_corrected = reports.iter().any(|leaf| self.corrected.contains(&LeafIndex(*leaf)));

        Ok(match confidential {
            0 if !is_corrected => Secrecy::None,
            _ if confidential < reports.len() => Secrecy::Partial,
            _ => Secrecy::Whole,
        })
    }

    fn is_confidential(&mut self, leaf: u64) -> anyhow::Result<bool> {
        let parts = &self.dir.parts;
        let part = &parts[parts.partition_point(|part| part.tree_size <= leaf)];
        if part.counts.confidential == 0 {
            return Ok(false);
        }
        // Only the removed file showed which of its leaves are confidential.
        if self.dir.is_removed(part) {
            return Ok(true);
        }

        let bits = match self.bits.entry(part.first_leaf) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(missing) => missing.insert(read_bits(self.dir, part)?),
        };
        let position = usize::try_from(leaf - part.first_leaf)?;
        Ok(bits[position / 8] & (1 << (position % 8)) != 0)
    }
}

fn read_bits(dir: &ExportDir, part: &Part) -> anyhow::Result<Vec<u8>> {
    let file = dir.open_file(&part.path(), &part.file)?;
    let mut bits = Vec::new();

    for (position, row) in read_rows(file, &COLUMNS, &[COLUMNS[CONFIDENTIAL]])?.enumerate() {
        bits.resize(position / 8 + 1, 0);
        bits[position / 8] |= u8::from(row? == [Cell::Boolean(true)]) << (position % 8);
    }
    Ok(bits)
}
