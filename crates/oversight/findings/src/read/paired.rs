//! Pairs single records as a period does, so that a record's view and a list of findings show the same state.
//!
//! A reply or a decision about either side's report applies to both. Only the reports that are in question are
//! paired, so the view of an ordinary record costs no further call.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};

use muniment_client::LedgerRecord;
use muniment_core::{BureauNumber, LeafIndex, UnixMillis};
use muniment_reader::{DAY_MS, Result, Spool, Spooled, Visit};
use prost::Message as _;

use super::Evaluator;
use super::period::start_of;
use super::same_id::WantedIds;
use crate::context::closed_case;
use crate::exchanges::{Claims, Days, Exchange, Pairing, Report, Status, Viewpoint};
use crate::finding::{Finding, Key, Reason};
use crate::follow_up::{FollowUp, Reply};
use crate::view::{Remark, View};

/// What pairing has found out about some reports.
#[derive(Default)]
pub(super) struct Paired {
    /// Their findings about a use. They are encoded, which takes a fraction of the memory.
    findings: BTreeMap<(u64, Key), Vec<u8>>,
    other_halves: BTreeMap<LeafIndex, LeafIndex>,
    covered_by_provider: BTreeSet<u64>,
    /// Those that an expired report of their provider may have covered.
    perhaps_covered: BTreeSet<u64>,
    /// The replies for all that answer their `missing` and `differs`, which a view lacks.
    replies: BTreeMap<u64, Vec<Arc<Reply>>>,
}

impl Paired {
    /// Replaces a view's findings with their paired forms.
    pub(super) fn apply(&self, mut view: View) -> View {
        if self.covered_by_provider.contains(&view.leaf.0) {
            view.findings.retain(|finding| !finding.is_outside_grant());
            view.remarks.insert(Remark::CoveredByProvider);
        }
        if self.perhaps_covered.contains(&view.leaf.0) {
            view.findings.retain(|finding| !finding.is_outside_grant());
        }

        for finding in view.findings.iter_mut().filter(|finding| !finding.is_moved) {
            if let Some(encoded) = self.findings.get(&(finding.leaf, finding.key()))
                && let Ok(paired) = Finding::decode(&encoded[..])
            {
                *finding = paired;
            }
        }

        view.replies.extend(self.replies.get(&view.leaf.0).into_iter().flatten().cloned());
        view.replies.sort_unstable_by_key(|reply| reply.leaf);
        view.replies.dedup_by_key(|reply| reply.leaf);
        view
    }

    fn add(&mut self, exchange: &Exchange, wanted: &BTreeSet<LeafIndex>, follow_up: &FollowUp) {
        let covered =
            if exchange.is_single() { &mut self.perhaps_covered } else { &mut self.covered_by_provider };
        covered.extend(&exchange.covered_by_provider);

        if let (Status::Matched | Status::Mismatched, [one, other]) =
            (exchange.status(), exchange.own_reports())
        {
            self.other_halves.insert(LeafIndex(one.leaf), LeafIndex(other.leaf));
            self.other_halves.insert(LeafIndex(other.leaf), LeafIndex(one.leaf));
        }

        for finding in exchange.findings.iter().filter(|finding| wanted.contains(&LeafIndex(finding.leaf))) {
            let leaf = LeafIndex(finding.leaf);

            if finding.is_about_use() {
                self.findings.insert((finding.leaf, finding.key()), finding.encode_to_vec());
                self.other_halves.extend(finding.other_leaf.map(|other| (leaf, LeafIndex(other))));
            } else if let Some(reply) = follow_up.answered_for_all(finding) {
                self.replies.entry(finding.leaf).or_default().push(Arc::clone(reply));
            }
        }
    }
}

impl View {
    /// Whether its record has a finding about a use, a reply or a case.
    #[must_use]
    pub fn is_in_question(&self) -> bool {
        self.findings.iter().any(Finding::is_about_use) || !self.replies.is_empty() || !self.cases.is_empty()
    }
}

impl Evaluator<'_> {
    /// As [`Self::prepare`], and pairs the reports that are [in question](View::is_in_question). Members see their
    /// exchange IDs.
    pub async fn prepare_paired(&mut self, records: impl Fn(Visit<'_>) -> Result<()>) -> Result<()> {
        self.paired = Paired::default();
        self.prepare(&records).await?;

        let mut wanted = Wanted::default();
        let mut cases = BTreeSet::new();
        records(&mut |found| {
            cases
                .extend(self.context.cases_shown_with(found).map(|case| case.leaf).chain(closed_case(found)));

            let may_be_answered =
                self.context.follow_up.may_be_answered_for_all(found.leaf, found.stub.submitter.0);
            let is_in_question = may_be_answered || self.context.view(found).is_in_question();
            if is_in_question && self.want_id_of(found, &mut wanted.ids) {
                wanted.leaves.insert(found.leaf, found.stub.occurred_at.min(found.stub.accepted_at));
                wanted.judges_singles |= may_be_answered || self.may_lack_half(found);
            }
            Ok(())
        })?;

        Box::pin(self.read_cases(cases)).await?;
        self.paired = Box::pin(self.pair_wanted(&records, &wanted, BTreeSet::new())).await?;

        let unpaired = wanted.leaves.iter().filter(|(leaf, _)| self.other_half(**leaf).is_none());
        let Some(earliest) = unpaired.map(|(_, time)| *time).min() else { return Ok(()) };

        // The index lacks corrected IDs and unusual spellings. A decision about such a report must still count.
        let since = start_of(Days::one(earliest.0 / DAY_MS).window(true));
        let wider = Box::pin(Evaluator::of_submitter(self.source, since, self.citizens_bureau())).await?;
        let decided: BTreeSet<_> = wider.context.follow_up.decided_since(since).collect();

        if !decided.is_empty() || wider.corrected_to(&wanted.ids).next().is_some() {
            self.paired = Box::pin(wider.pair_wanted(&records, &wanted, decided)).await?;
        }
        Ok(())
    }

    /// Pairs the wanted records with the reports that the index finds, and with those among some further leaves.
    async fn pair_wanted(
        &self,
        records: &impl Fn(Visit<'_>) -> Result<()>,
        wanted: &Wanted,
        further: BTreeSet<LeafIndex>,
    ) -> Result<Paired> {
        let mut reports = Reports::new();
        let mut leaves = BTreeSet::new();
        records(&mut |found| {
            let is_new = wanted.leaves.contains_key(&found.leaf) && leaves.insert(found.leaf);
            if is_new { reports.add(found) } else { Ok(()) }
        })?;

        let citizens_bureau = self.citizens_bureau();
        let mut add = |found: &LedgerRecord| {
            let is_secret = citizens_bureau.is_some() && found.stub.confidential;
            if is_secret { Ok(()) } else { reports.add(found) }
        };
        Box::pin(self.reports_with(&wanted.ids, further, leaves.clone(), &mut add)).await?;
        if reports.count < 2 && !wanted.judges_singles {
            return Ok(Paired::default());
        }

        // The other side may have reported, and been answered, before the first day that this evaluator knows.
        let mut evaluator =
            Box::pin(Evaluator::of_submitter(self.source, reports.since, citizens_bureau)).await?;
        Box::pin(evaluator.pair(reports, &leaves)).await
    }

    pub(crate) fn citizens_bureau(&self) -> Option<BureauNumber> {
        self.corrections.submitters.first().copied().map(BureauNumber)
    }

    /// The other side's report of a record that the last call of [`Self::prepare_paired`] has paired.
    #[must_use]
    pub fn other_half(&self, leaf: LeafIndex) -> Option<LeafIndex> {
        self.paired.other_halves.get(&leaf).copied()
    }

    async fn pair(&mut self, reports: Reports, wanted: &BTreeSet<LeafIndex>) -> Result<Paired> {
        let spool = Mutex::new(reports.spool);
        let each = |visit: Visit<'_>| {
            let mut spool = spool.lock().unwrap_or_else(PoisonError::into_inner);
            spool.each(|spooled| visit(&spooled.try_into()?))
        };
        self.prepare(&each).await?;

        let context = &self.context;
        let mut pairing = Pairing::new();
        let mut claims = Claims::default();
        each(&mut |found| {
            let Some(report) = Report::of(found, &context.view(found), context) else { return Ok(()) };
            claims.add(found, &report, context)?;
            pairing.add(&report)
        })?;
        claims.complete(context)?;

        // The viewpoint only decides about `missing` and `differs`, of which a view has only the replies.
        let viewpoint = Viewpoint {
            now: self.now,
            owns: &|_| true,
            corrections: &muniment_reader::Corrections::default(),
            department_of: None,
        };
        let is_for_citizen = self.citizens_bureau().is_some();

        let mut paired = Paired::default();
        pairing.finish(&viewpoint, |mut exchange| {
            claims.judge(&mut exchange, &context.follow_up, self.now);
            if is_for_citizen {
                // That list lacks the other side's corrections, so it takes over only what a person has decided.
                exchange.covered_by_provider.clear();
                exchange.findings.retain(|finding| {
                    matches!(finding.reason(), Some(Reason::Upheld | Reason::Dismissed | Reason::Accepted))
                });
            }

            paired.add(&exchange, wanted, &context.follow_up);
            Ok(())
        })?;
        Ok(paired)
    }
}

/// The reports that are in question.
#[derive(Default)]
struct Wanted {
    /// Each with its claimed time, or its acceptance if that is earlier.
    leaves: BTreeMap<LeafIndex, UnixMillis>,
    ids: WantedIds,
    /// Whether a single report must be judged too: a reply for all may answer one, or its other half may have expired.
    judges_singles: bool,
}

/// The reports to pair.
struct Reports {
    spool: Spool<LeafIndex, Spooled>,
    count: usize,
    /// When the ledger accepted the first.
    since: UnixMillis,
}

impl Reports {
    fn new() -> Self {
        Self { spool: Spool::new(), count: 0, since: UnixMillis(u64::MAX) }
    }

    fn add(&mut self, found: &LedgerRecord) -> Result<()> {
        self.count += 1;
        self.since = self.since.min(found.stub.accepted_at);
        self.spool.push(found.leaf, &found.into())
    }
}
