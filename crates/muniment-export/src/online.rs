//! Compares an export's bodies with the ledger.

use anyhow::{Context as _, bail, ensure};
use futures::TryStreamExt as _;
use muniment_client::{Client, LedgerRecord};
use muniment_core::{LeafIndex, UnixMillis};
use muniment_findings_cache::Followed as _;
use muniment_reader::{Ledger, Source as _};

use crate::Fault;
use crate::columnar::{Cell, Row, read_rows};
use crate::deriving::{CorrectedRows, corrected_rows};
use crate::directory::{changed, damaged};
use crate::exporter::proven;
use crate::extract::Extract;
use crate::manifest::{Identity, Part};
use crate::tables::records::{COLUMNS, OWNERS, Rows, WITHHELD};
use crate::verifier::{Verified, Verifier, check_columns};

struct Comparison<'a> {
    extract: Extract<'a>,
    rows: Rows,
    expected_corrected: CorrectedRows,
    exported_corrected: CorrectedRows,
    last_revealing: Option<LeafIndex>,
    readable_since: u64,
    /// The first leaf with a difference that a majority's later decision could have caused.
    doubtful: Option<LeafIndex>,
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
        if self.dir.floor() > extract.floor() {
            return Err(changed("_manifest", "states a later floor than the ledger's"));
        }

        let rows = Rows::new(&last.identity.include)?;
        let mut comparison = Comparison {
            expected_corrected: Box::pin(corrected_rows(&extract, &rows, 0..verified.tree_size)).await?,
            exported_corrected: self.dir.all_corrected()?,
            last_revealing: extract.last_revealing().await?,
            readable_since: 0,
            doubtful: None,
            extract,
            rows,
        };

        for part in &self.dir.parts {
            if self.dir.is_removed(part) {
                Box::pin(check_removed(part, ledger, comparison.extract.floor())).await?;
            } else {
                self.compare_part(part, ledger, &mut comparison).await?;
            }
        }
        if let Some(leaf) = comparison.doubtful {
            bail!(Fault::Undecidable(format!(
                "leaf {leaf} is withheld in only one of the export and the ledger, or its parties have other \
                 owners. Either rights have changed since, or the export is wrong: export into a new directory"
            )));
        }
        Ok(Verified { rests_on_old_keys: false, readable_since: comparison.readable_since, ..verified })
    }

    async fn compare_part(
        &self,
        part: &Part,
        ledger: Ledger<'_>,
        comparison: &mut Comparison<'_>,
    ) -> anyhow::Result<()> {
        let path = part.path();
        let mut exported = read_rows(self.dir.open_file(&path, &part.file)?, &COLUMNS, &COLUMNS)?;
        let mut pages = ledger.leaves(LeafIndex(part.first_leaf)..LeafIndex(part.tree_size));

        while let Some(page) = pages.try_next().await? {
            for (found, row) in page.iter().zip(&mut exported) {
                comparison.compare(found, row?, part)?;
            }
            if let Some(last) = page.last() {
                self.observer.progress("leaves compared", last.leaf.0 + 1, self.dir.tree_size());
            }
        }

        ensure!(exported.next().is_none(), "the member's list ended early: try again");
        Ok(())
    }
}

/// Offline, only its manifest says when the leaves of a removed file were accepted.
async fn check_removed(part: &Part, ledger: Ledger<'_>, floor: UnixMillis) -> anyhow::Result<()> {
    let last = ledger.get(LeafIndex(part.tree_size - 1)).await?;
    if last.stub.accepted_at < floor { Ok(()) } else { Err(changed(&part.path(), "is missing")) }
}

impl Comparison<'_> {
    fn compare(&mut self, found: &LedgerRecord, row: Row<'_>, part: &Part) -> anyhow::Result<()> {
        // The offline check has compared its stub.
        if self.extract.is_expired(found) || found.is_deleted() {
            return Ok(());
        }

        let leaf = found.leaf;
        let is_comparable = row[WITHHELD] == Cell::Boolean(found.is_withheld());

        if is_comparable {
            let compared =
                compare_rows(leaf, row, &self.rows.stated(found, &self.extract)?, &mut self.doubtful);
            compared.map_err(|error| damaged(&part.path(), error))?;
        } else if self.may_have_been_revealed(found, part) {
            self.readable_since += 1;
        } else {
            self.doubtful.get_or_insert(leaf);
            return Ok(());
        }

        let compared = match (self.exported_corrected.remove(&leaf.0), self.expected_corrected.get(&leaf.0)) {
            (Some(row), Some(expected)) => compare_rows(leaf, row, expected, &mut self.doubtful),
            (Some(_), None) => Err(anyhow::anyhow!("leaf {leaf} has no correction")),
            (None, Some(_)) if is_comparable => Err(anyhow::anyhow!("it lacks leaf {leaf}")),
            (None, _) => Ok(()),
        };
        compared.map_err(|error| damaged("corrected", error))
    }

    /// Any grantor can make the bureau its processor. That must neither fail the check, nor excuse a hidden report
    /// in the bureau's own names.
    fn may_have_been_revealed(&self, found: &LedgerRecord, part: &Part) -> bool {
        let has_later_cause = self.last_revealing >= Some(LeafIndex(part.tree_size));
        let is_about_others = |record| self.extract.own_names_in(record).next().is_none();

        has_later_cause && found.record.as_ref().is_some_and(is_about_others)
    }
}

/// Registering a bureau under a listed name changes the owners in earlier records.
fn compare_rows<'a>(
    leaf: LeafIndex,
    mut row: Row<'a>,
    expected: &[Cell<'a>],
    doubtful: &mut Option<LeafIndex>,
) -> anyhow::Result<()> {
    for owner in OWNERS {
        if std::mem::replace(&mut row[owner], expected[owner].clone()) != expected[owner] {
            doubtful.get_or_insert(leaf);
        }
    }

    check_columns(leaf, &row, expected)?;
    ensure!(row[COLUMNS.len()..] == expected[COLUMNS.len()..], "leaf {leaf} names another correction");
    Ok(())
}
