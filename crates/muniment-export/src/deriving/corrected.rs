//! Merges newly corrected records into the table `corrected`, and rewrites only the files that they belong to.

use std::collections::BTreeMap;
use std::ops::Range;

use anyhow::ensure;
use muniment_core::{LeafIndex, retention};

use crate::columnar::{Cell, Row, RowWriter};
use crate::directory::{ExportDir, damaged, read_strictly};
use crate::exporter::{Exporter, FILE_LEAVES};
use crate::extract::{CurrentRecord, Extract};
use crate::manifest::Derived;
use crate::tables::records::{Rows, corrected_columns, leaf_of, stub_of};

/// Rows without their tree size, by leaf.
pub(crate) type CorrectedRows = BTreeMap<u64, Row<'static>>;

/// The rows that the corrections among some leaves have changed.
pub(crate) async fn corrected_rows(
    extract: &Extract<'_>,
    rows: &Rows,
    leaves: Range<u64>,
) -> anyhow::Result<CorrectedRows> {
    let mut changed = CorrectedRows::new();
    let mut add = |record: CurrentRecord<'_>| {
        changed.extend(rows.current(&record, extract)?.map(|row| (record.stated.leaf.0, row)));
        Ok(())
    };

    extract
        .corrected(LeafIndex(leaves.start)..LeafIndex(leaves.end), rows.has_confidential, &mut add)
        .await?;
    Ok(changed)
}

impl ExportDir {
    /// The rows in one file of `corrected`, which need not exist.
    pub(crate) fn read_corrected(&self, path: &str) -> anyhow::Result<CorrectedRows> {
        let Some(digest) = self.derived.files.get(path) else { return Ok(CorrectedRows::new()) };
        let file = self.open_file(path, digest)?;

        let mut rows = CorrectedRows::new();
        let read = read_strictly(file, digest, &corrected_columns(), |mut row| {
            row.pop();
            let leaf = leaf_of(&row)?;
            let is_in_place = path_of(leaf) == path && leaf < self.derived.tree_size;

            ensure!(is_in_place && rows.insert(leaf, row).is_none(), "leaf {leaf} is misplaced");
            Ok(())
        });
        read.map(|()| rows).map_err(|error| damaged(path, error))
    }

    /// The rows in all files of `corrected`.
    pub(crate) fn all_corrected(&self) -> anyhow::Result<CorrectedRows> {
        let mut rows = CorrectedRows::new();
        for path in self.derived.files.keys().filter(|path| path.starts_with("corrected/")) {
            rows.extend(self.read_corrected(path)?);
        }
        Ok(rows)
    }
}

fn path_of(leaf: u64) -> String {
    format!("corrected/{:012}.parquet", leaf - leaf % FILE_LEAVES)
}

impl Exporter<'_> {
    pub(super) async fn write_corrected(
        &self,
        extract: &Extract<'_>,
        derived: &mut Derived,
    ) -> anyhow::Result<()> {
        let leaves = derived.tree_size..extract.end().0;
        let mut by_file = BTreeMap::<String, CorrectedRows>::new();

        // Engines cannot read a table that has no file.
        if leaves.start == 0 {
            by_file.entry(path_of(0)).or_default();
        }

        // The owner cannot remove expired reports from this table.
        if derived.floor_ms < extract.floor().0 {
            for path in derived.files.keys().filter(|path| path.starts_with("corrected/")) {
                by_file.entry(path.clone()).or_default();
            }
        }

        let mut new_parts = self.dir.parts.iter().filter(|part| part.tree_size > leaves.start);
        if new_parts.any(|part| part.counts.corrections > 0) {
            for (leaf, row) in corrected_rows(extract, &self.rows, leaves.clone()).await? {
                by_file.entry(path_of(leaf)).or_default().insert(leaf, row);
            }
        }

        for (path, changed) in by_file {
            let mut rows = self.dir.read_corrected(&path)?;
            rows.extend(changed);

            let mut writer = RowWriter::new(self.dir.stage()?, &corrected_columns())?;
            for mut row in rows.into_values() {
                if retention::is_expired(&stub_of(&row)?, extract.floor()) {
                    continue;
                }

                row.push(Cell::Number(leaves.end));
                writer.push(&row)?;
            }
            self.keep(&path, writer.finish()?, derived)?;
        }
        Ok(())
    }
}
