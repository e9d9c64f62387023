//! Reads corrections, and the retries that they name.

use std::collections::{BTreeMap, BTreeSet};

use muniment_client::LedgerRecord;
use muniment_core::terms::cited;
use muniment_core::{BureauNumber, Flag, Hash, Kind, LeafIndex, UnixMillis};
use muniment_reader::Result;
use muniment_reader::corrections::copies::content;
use muniment_reader::reads::{get_present, of_kinds, scan_until};

use super::Evaluator;

impl Evaluator<'_> {
    /// Makes sure that the records accepted at or after `since` have the corrections and cases of all their retries.
    pub async fn fetch_targets(&mut self, since: UnixMillis) -> Result<()> {
        Box::pin(self.link_cases(since)).await?;
        Box::pin(self.context.corrections.fetch_targets(self.source, since)).await
    }

    /// Fetches the reports that a correction may have made cite a grant, in the order of their leaves.
    pub(super) async fn fetch_citing(&self, grant: LeafIndex) -> Result<Vec<LedgerRecord>> {
        let cited_another = |found: &LedgerRecord| found.record.as_ref().and_then(cited) != Some(grant);

        let mut reports = BTreeMap::new();
        let mut add = |found: &LedgerRecord| {
            if cited_another(found) {
                reports.insert(found.leaf, found.clone());
            }
            Ok(())
        };
        get_present(self.source, self.context.corrections.citing(grant), &mut add).await?;

        self.with_copies_of_retries(reports).await
    }

    /// Adds the copies of the flagged retries among some records, because the correction of a retry applies to its
    /// first report. Returns all in the order of their leaves.
    pub(crate) async fn with_copies_of_retries(
        &self,
        mut reports: BTreeMap<LeafIndex, LedgerRecord>,
    ) -> Result<Vec<LedgerRecord>> {
        let retries = reports.values().filter(|found| found.stub.verdict.has(Flag::S04));
        let retries: Vec<LedgerRecord> = retries.cloned().collect();
        let repeated: BTreeSet<Hash> = retries.iter().filter_map(content).collect();

        let mut add_copy = |found: &LedgerRecord| {
            if content(found).is_some_and(|content| repeated.contains(&content)) {
                reports.insert(found.leaf, found.clone());
            }
            Ok(())
        };
        self.reports_stating_ids_of(&retries, &mut add_copy).await?;

        Ok(reports.into_values().collect())
    }

    /// Adds the other bureaus' open corrections to an evaluator that was [opened for one](Self::of_submitter).
    pub(crate) async fn add_corrections_of_others(&mut self, own: BureauNumber) -> Result<()> {
        let mut add = |found: &LedgerRecord| {
            if found.stub.submitter != own && !found.stub.confidential {
                self.context.corrections.add(found);
            }
            Ok(())
        };
        scan_until(self.source, of_kinds(&[Kind::Corrected]), self.basis.end, &mut add).await.map(drop)
    }
}
