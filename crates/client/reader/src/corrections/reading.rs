//! Reads corrections, and the retries that they name.

use std::collections::BTreeSet;

use muniment_client::LedgerRecord;
use muniment_core::v1::Question;
use muniment_core::{Flag, Kind, LeafIndex, UnixMillis, Verdict};

use super::Corrections;
use super::copies::content;
use crate::reads::{from_day_of, get_present, of_kinds, scan_until};
use crate::statement::Statement;
use crate::{Basis, Result, Source, flagged_among};

/// The flags of a retry whose first report the ledger remembers.
const REPEATED: Verdict = Verdict::NONE.with(Flag::S03).with(Flag::S04);

impl Corrections {
    /// Reads all corrections, and the targets of those that were accepted at or after `since`.
    pub async fn read(source: &dyn Source, since: UnixMillis) -> Result<Self> {
        let (mut corrections, _) = Self::scan(source, &of_kinds(&[Kind::Corrected]), None).await?;
        corrections.fetch_targets(source, since).await?;
        Ok(corrections)
    }

    /// Reads the corrections of one of the caller's records. Also returns the record to which they apply: for a
    /// retry, that is the first report.
    pub async fn of_own(source: &dyn Source, found: &LedgerRecord) -> Result<(LedgerRecord, Self)> {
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
    pub async fn scan(
        source: &dyn Source,
        question: &Question,
        end: Option<LeafIndex>,
    ) -> Result<(Self, Basis)> {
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
    pub async fn fetch_targets(&mut self, source: &dyn Source, since: UnixMillis) -> Result<()> {
        let recent =
            self.all().filter(|(_, correction)| correction.accepted_at >= since).map(|(target, _)| target);
        let targets: BTreeSet<LeafIndex> = recent.filter(|target| !self.fetched.contains(target)).collect();
        self.fetched.extend(&targets);

        let mut add = |found: &LedgerRecord| {
            self.add_target(found);
            Ok(())
        };
        get_present(source, targets, &mut add).await
    }
}

/// The reports that have the same content as one of the caller's. Empty for any other record.
async fn own_copies(source: &dyn Source, found: &LedgerRecord) -> Result<Vec<LedgerRecord>> {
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
