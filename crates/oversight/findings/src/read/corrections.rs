//! Reads corrections, and the retries that they name.

use std::collections::{BTreeMap, BTreeSet};

use futures::{StreamExt as _, stream};
use muniment_client::LedgerRecord;
use muniment_core::terms::cited;
use muniment_core::v1::Question;
use muniment_core::{BureauNumber, Flag, Hash, Kind, LeafIndex, UnixMillis, Verdict};

use super::flagged::flagged_among;
use super::ledger::is_not_found;
use super::{Basis, CONCURRENCY, Reader, Source, Visit, from_day_of, of_kinds, scan_until};
use crate::corrections::Corrections;
use crate::corrections::copies::content;
use crate::statement::Statement;

/// The flags of a retry whose first report the ledger remembers.
const REPEATED: Verdict = Verdict::NONE.with(Flag::S03).with(Flag::S04);

impl Reader<'_> {
    /// Makes sure that the records accepted at or after `since` have the corrections and cases of all their retries.
    pub(crate) async fn fetch_targets(&mut self, since: UnixMillis) -> anyhow::Result<()> {
        Box::pin(self.link_cases(since)).await?;
        Box::pin(self.context.corrections.fetch_targets(self.source, since)).await
    }

    /// Fetches the reports that a correction may have made cite a grant, in the order of their leaves.
    pub(super) async fn fetch_citing(&self, grant: LeafIndex) -> anyhow::Result<Vec<LedgerRecord>> {
        let cited_another = |found: &LedgerRecord| found.record.as_ref().and_then(cited) != Some(grant);

        let mut reports = BTreeMap::new();
        let mut add = |found: &LedgerRecord| {
            if cited_another(found) {
                reports.insert(found.leaf, found.clone());
            }
            Ok(())
        };
        get_present(self.source, self.context.corrections.citing(grant), &mut add).await?;

        // The correction of a retry applies to its first report.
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

    /// Adds the other bureaus' open corrections to a reader that was [opened for one](Self::of_submitter).
    pub(crate) async fn add_corrections_of_others(&mut self, own: BureauNumber) -> anyhow::Result<()> {
        let mut add = |found: &LedgerRecord| {
            if found.stub.submitter != own && !found.stub.confidential {
                self.context.corrections.add(found);
            }
            Ok(())
        };
        scan_until(self.source, of_kinds(&[Kind::Corrected]), self.basis.end, &mut add).await.map(drop)
    }
}

impl Corrections {
    /// Reads all corrections, and the targets of those that were accepted at or after `since`.
    ///
    /// # Errors
    /// If a call fails.
    pub async fn read(source: &dyn Source, since: UnixMillis) -> anyhow::Result<Self> {
        let (mut corrections, _) = Self::scan(source, &of_kinds(&[Kind::Corrected]), None).await?;
        corrections.fetch_targets(source, since).await?;
        Ok(corrections)
    }

    /// Reads the corrections of one of the caller's records. Also returns the record to which they apply: for a
    /// retry, that is the first report.
    ///
    /// # Errors
    /// If a call fails.
    pub async fn of_own(source: &dyn Source, found: &LedgerRecord) -> anyhow::Result<(LedgerRecord, Self)> {
        let copies = own_copies(source, found).await?;
        let first = copies.iter().min_by_key(|copy| copy.leaf).unwrap_or(found);

        let question = Question {
            accepted: from_day_of(first.stub.accepted_at),
            submitters: vec![found.stub.submitter.0],
            ..of_kinds(&[Kind::Corrected])
        };
        let mut corrections = Self::default();
        let mut add = |correction: &LedgerRecord| {
            corrections.add(correction);
            Ok(())
        };
        scan_until(source, question, None, &mut add).await?;

        for copy in &copies {
            corrections.add_target(copy);
        }
        Ok((first.clone(), corrections))
    }

    /// Reads the corrections that match a question, and the flagged retries that they name.
    pub(super) async fn scan(
        source: &dyn Source,
        question: &Question,
        end: Option<LeafIndex>,
    ) -> anyhow::Result<(Self, Basis)> {
        let mut corrections = Self::default();
        let mut add = |found: &LedgerRecord| {
            if question.submitters.is_empty() || !found.stub.confidential {
                corrections.add(found);
            }
            Ok(())
        };
        let basis = scan_until(source, question.clone(), end, &mut add).await?;

        let repetitions = Question { kinds: Vec::new(), flags_any: REPEATED.0, ..question.clone() };
        let targets = corrections.targets();
        let mut add = |found: &LedgerRecord| {
            corrections.add_target(found);
            Ok(())
        };
        Box::pin(flagged_among(source, repetitions, targets, end.or(basis.end), &mut add)).await?;

        Ok((corrections, basis))
    }

    /// Fetches the targets of the corrections that were accepted at or after `since`, which finds the retries
    /// that have no flag. It takes a call for each, so it is left to the reads in which they can matter.
    pub(crate) async fn fetch_targets(
        &mut self,
        source: &dyn Source,
        since: UnixMillis,
    ) -> anyhow::Result<()> {
        let recent = self.all().filter(|(_, it)| it.accepted_at >= since).map(|(target, _)| target);
        let targets: BTreeSet<LeafIndex> = recent.filter(|it| !self.fetched.contains(it)).collect();
        self.fetched.extend(&targets);

        let mut add = |found: &LedgerRecord| {
            self.add_target(found);
            Ok(())
        };
        get_present(source, targets, &mut add).await
    }
}

/// The reports that have the same content as one of the caller's. Empty for any other record.
async fn own_copies(source: &dyn Source, found: &LedgerRecord) -> anyhow::Result<Vec<LedgerRecord>> {
    let statement = found.record.as_ref().and_then(Statement::of);
    let Some((statement, wanted)) = statement.zip(content(found)) else { return Ok(Vec::new()) };

    let question = Question {
        submitters: vec![found.stub.submitter.0],
        exchanges: vec![statement.exchange.to_owned()],
        ..of_kinds(Kind::from_number(found.stub.kind).as_slice())
    };
    let mut copies = Vec::new();
    let mut add = |report: &LedgerRecord| {
        if content(report) == Some(wanted) {
            copies.push(report.clone());
        }
        Ok(())
    };
    scan_until(source, question, None, &mut add).await?;

    Ok(copies)
}

/// Visits single records. It skips those that a recovered archive lacks.
pub(super) async fn get_present(
    source: &dyn Source,
    leaves: BTreeSet<LeafIndex>,
    visit: Visit<'_>,
) -> anyhow::Result<()> {
    let mut records = stream::iter(leaves).map(|leaf| source.get(leaf)).buffered(CONCURRENCY).boxed();
    while let Some(found) = records.next().await {
        match found {
            Err(error) if is_not_found(&error) => {}
            found => visit(&found?)?,
        }
    }
    Ok(())
}
