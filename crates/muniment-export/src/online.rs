//! Compares an export's bodies with the ledger.

use std::collections::BTreeSet;

use anyhow::{Context as _, bail};
use futures::TryStreamExt as _;
use muniment_client::Client;
use muniment_core::LeafIndex;
use muniment_findings::{Extract, Followed as _, Ledger};

use crate::Fault;
use crate::columnar::{Cell, read_rows};
use crate::deriving::{CorrectedRows, corrected_rows};
use crate::directory::{changed, damaged};
use crate::exporter::proven;
use crate::manifest::{Identity, Part};
use crate::tables::records::{COLUMNS, Rows, WITHHELD};
use crate::verifier::{Verified, Verifier, check_columns};

/// The leaves that only one of the export and the ledger withholds.
#[derive(Default)]
struct Incomparable {
    first: Option<LeafIndex>,
    count: u64,
}

impl Verifier<'_> {
    /// As [`Self::offline`], and then compares every value of `records` and `corrected` with the ledger.
    ///
    /// # Errors
    /// Also if a call fails, or the client is not the exporting bureau's.
    pub async fn online(&self, client: &Client) -> anyhow::Result<Verified> {
        let last = self.last_part()?;
        last.identity.check(&Identity::of(client, last.identity.include.clone())?)?;

        let verified = self.offline(&client.current_trust())?;
        Box::pin(client.confirm_checkpoint(&last.checkpoint()?)).await?;

        let ledger = proven(client);
        let extract = Extract::open(&ledger).await?.context("the ledger is empty")?;
        let rows = Rows::new(&last.identity.include)?;

        let mut incomparable = Incomparable::default();
        for part in &self.dir.parts {
            self.compare_part(part, ledger, &rows, &mut incomparable).await?;
        }
        if let Incomparable { first: Some(first), count } = incomparable {
            bail!(Fault::Undecidable(format!(
                "{count} leaves, from leaf {first} on, are withheld in only one of the export and the ledger. Either \
                 your bureau's rights have changed, or they were wrongly withheld: export into a new directory"
            )));
        }

        Box::pin(self.compare_corrected(&extract, &rows)).await?;
        Ok(Verified { rests_on_old_keys: false, ..verified })
    }

    async fn compare_part(
        &self,
        part: &Part,
        ledger: Ledger<'_>,
        rows: &Rows,
        incomparable: &mut Incomparable,
    ) -> anyhow::Result<()> {
        let path = part.path();
        let mut exported = read_rows(self.dir.open_file(&path, &part.file)?, &COLUMNS, &COLUMNS)?;
        let mut pages = ledger.leaves(LeafIndex(part.first_leaf)..LeafIndex(part.tree_size));

        while let Some(page) = pages.try_next().await? {
            for (found, row) in page.iter().zip(&mut exported) {
                let row = row.map_err(|error| damaged(&path, error))?;

                if row[WITHHELD] == Cell::Boolean(found.is_withheld()) {
                    check_columns(found.leaf, &row, &rows.stated(found)?)
                        .map_err(|error| damaged(&path, error))?;
                } else {
                    incomparable.first.get_or_insert(found.leaf);
                    incomparable.count += 1;
                }
            }

            if let Some(last) = page.last() {
                self.observer.progress("leaves compared", last.leaf.0 + 1, self.dir.tree_size());
            }
        }

        anyhow::ensure!(exported.next().is_none(), "the member's list ended early: try again");
        Ok(())
    }

    async fn compare_corrected(&self, extract: &Extract<'_>, rows: &Rows) -> anyhow::Result<()> {
        let expected = corrected_rows(extract, rows, 0..self.dir.derived.tree_size).await?;

        let mut exported = CorrectedRows::new();
        for path in self.dir.derived.files.keys().filter(|path| path.starts_with("corrected/")) {
            exported.extend(self.dir.read_corrected(path)?);
        }

        let leaves = BTreeSet::from_iter(expected.keys().chain(exported.keys()));
        match leaves.into_iter().find(|leaf| expected.get(leaf) != exported.get(leaf)) {
            Some(leaf) => Err(changed("corrected", &format!("differs from the ledger for leaf {leaf}"))),
            None => Ok(()),
        }
    }
}
