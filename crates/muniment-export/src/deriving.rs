//! Updates the tables that later records change. One manifest commits all their new files.

mod confidential;
mod corrected;

use std::collections::BTreeSet;
use std::io::Write as _;

use anyhow::ensure;
use muniment_findings_cache::Store;

use self::confidential::ConfidentialLeaves;
pub(crate) use self::corrected::{CorrectedRows, corrected_rows};
use crate::columnar::RowWriter;
use crate::directory::Staged;
use crate::exporter::Exporter;
use crate::extract::Extract;
use crate::manifest::{Derived, VIEWS};
use crate::tables::lists::{LIST_TABLES, ListTable};
use crate::tables::{bureaus, date, views};

impl Exporter<'_> {
    pub(crate) async fn derive(
        &mut self,
        extract: &Extract<'_>,
        store: Option<&Store>,
    ) -> anyhow::Result<()> {
        let mut derived = self.dir.derived.clone();
        derived.rights = extract.rights();
        derived.seen_names.clone_from(&self.seen_names);

        if derived.tree_size < extract.end().0 || derived.floor_ms < extract.floor().0 {
            Box::pin(self.write_corrected(extract, &mut derived)).await?;
            self.write_bureaus(extract, &mut derived)?;
            self.write_views(&mut derived)?;
            derived.tree_size = extract.end().0;
            derived.floor_ms = extract.floor().0;
        }
        if let Some(store) = store {
            Box::pin(self.write_days(extract, store, &mut derived)).await?;
        }

        if derived == self.dir.derived { Ok(()) } else { self.dir.commit_derived(derived) }
    }

    fn keep(&self, path: &str, staged: Staged, derived: &mut Derived) -> anyhow::Result<()> {
        derived.files.insert(path.to_owned(), self.dir.keep(path, staged)?);
        Ok(())
    }

    fn write_bureaus(&self, extract: &Extract<'_>, derived: &mut Derived) -> anyhow::Result<()> {
        let mut writer = RowWriter::new(self.dir.stage()?, &bureaus::COLUMNS)?;
        bureaus::rows(extract).iter().try_for_each(|row| writer.push(row))?;
        self.keep("bureaus/all.parquet", writer.finish()?, derived)
    }

    fn write_views(&self, derived: &mut Derived) -> anyhow::Result<()> {
        let mut statements = self.dir.stage()?;
        statements.write_all(views().as_bytes())?;
        self.keep(VIEWS, statements, derived)
    }

    /// Writes the days whose results have changed. A day that the store has dropped gets empty files.
    async fn write_days(
        &self,
        extract: &Extract<'_>,
        store: &Store,
        derived: &mut Derived,
    ) -> anyhow::Result<()> {
        let tree_size = store.lag().tree_size;
        ensure!(tree_size <= extract.end().0, "the store is ahead of the member: try again");
        derived.store_tree_size = Some(tree_size);

        let written = &self.dir.derived.store_days;
        derived.store_days =
            store.day_checksums().map(|(day, checksum)| (day, format!("{checksum:016x}"))).collect();

        let mut days = BTreeSet::from_iter(written.keys().chain(derived.store_days.keys()).copied());
        days.retain(|day| written.get(day) != derived.store_days.get(day));
        if days.is_empty() {
            return Ok(());
        }

        let mut confidential = Box::pin(ConfidentialLeaves::of(&self.dir, extract)).await?;
        for (done, day) in (1..).zip(&days) {
            for table in &LIST_TABLES {
                let staged = self.stage_day(table, store, *day, &mut confidential)?;
                self.keep(
                    &format!("{}/occurred_day={}/all.parquet", table.name, date(*day)),
                    staged,
                    derived,
                )?;
            }
            self.observer.progress("days of findings exported", done, days.len() as u64);
        }
        Ok(())
    }

    fn stage_day(
        &self,
        table: &ListTable,
        store: &Store,
        day: u64,
        confidential: &mut ConfidentialLeaves<'_>,
    ) -> anyhow::Result<Staged> {
        let mut writer = RowWriter::new(self.dir.stage()?, &table.columns())?;

        store.each_row(table.list, day, &mut |listed| {
            let secrecy = confidential.secrecy_of(&listed.leaves)?;
            writer.push(&table.row(&listed, store.lag().tree_size, secrecy, &self.options.include))
        })?;
        writer.finish()
    }
}
