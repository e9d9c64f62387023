//! The reports that a legal hold or a case selects.
//!
//! A hold must keep whatever a search for its data set or its grant lists. So it selects the reports that name
//! those, and the reports that a correction has made name them. A correction of a correction stands for the
//! original, and a retry for its first report, which may be years older. That holds for a named leaf too.

use std::collections::BTreeSet;
use std::ops::Range;

use muniment_core::correction::{exchange_id, repetition_key};
use muniment_core::retention::CLASS;
use muniment_core::v1::record::Body;
use muniment_core::{LeafIndex, spelling, v1};
use muniment_raft::Matches;
use muniment_state_machine::Scope;

use super::corrections::Corrections;
use crate::read::leaf_reader::LeafReader;
use crate::read::list_records::ScanLimits;
use crate::read::retention::report_kinds;
use crate::read::search::{search, search_among};
use crate::refused::ApiResult;
use crate::service::Service;

const PAGE: ScanLimits = ScanLimits { records: 1_000, bytes: usize::MAX };

/// What a legal hold or a case names.
#[derive(Default)]
pub(crate) struct Selection {
    leaves: Vec<LeafIndex>,
    /// One for a grant, and one for a data set.
    questions: Vec<v1::Question>,
}

/// Searches all leaves of one view, whoever may read them. Its methods block.
pub(crate) struct Searcher<'a> {
    pub(crate) service: &'a Service,
    pub(crate) reader: LeafReader<'a>,
}

impl Selection {
    /// It is empty for a record of another kind.
    pub(super) fn from_body(body: Option<Body>) -> Self {
        match body {
            Some(Body::CaseOpened(case)) => {
                Self { leaves: case.leaves.into_iter().map(LeafIndex).collect(), questions: Vec::new() }
            }
            Some(Body::LegalHoldSet(hold)) => Self::from_hold(&hold),
            _ => Self::default(),
        }
    }

    pub(crate) fn from_hold(hold: &v1::LegalHoldSet) -> Self {
        let reports = || v1::Question { kinds: report_kinds(), ..Default::default() };
        let by_grant =
            hold.authorisation.map(|grant| v1::Question { authorisations: vec![grant.index], ..reports() });
        let by_data_set = (!hold.data_set.is_empty())
            .then(|| v1::Question { data_sets: searched_spellings(&hold.data_set), ..reports() });

        Self {
            leaves: hold.leaves.iter().copied().map(LeafIndex).collect(),
            questions: by_grant.into_iter().chain(by_data_set).collect(),
        }
    }

    /// The reports that the index cannot find: the named ones, and those that were corrected into the selection.
    /// Some may be deleted. With a `from` above 0, only what the corrections from that leaf on have added.
    pub(super) fn indirect_reports(
        &self,
        searcher: &Searcher<'_>,
        corrections: &Corrections,
        from: LeafIndex,
    ) -> ApiResult<BTreeSet<LeafIndex>> {
        let mut originals = BTreeSet::new();
        if from == LeafIndex(0) {
            originals.extend(self.leaves.iter().map(|leaf| corrections.original(*leaf)));
        }
        for (_, terms) in self.questions.iter().flat_map(v1::Question::term_lists) {
            originals.extend(terms.iter().flat_map(|term| corrections.corrected_to(term, from)));
        }

        let mut reports = BTreeSet::new();
        for leaf in originals {
            if searcher.reader.stub(leaf)?.class == CLASS {
                reports.extend([searcher.first_copy(leaf)?, leaf]);
            }
        }
        Ok(reports)
    }

    /// The reports of a range that match by their first values, and that `is_wanted` accepts. They include the
    /// oldest `count` of them.
    pub(super) fn stated_reports(
        &self,
        searcher: &Searcher<'_>,
        range: Range<LeafIndex>,
        count: usize,
        is_wanted: impl Fn(LeafIndex, Option<&v1::Record>) -> ApiResult<bool>,
    ) -> ApiResult<Vec<LeafIndex>> {
        let mut reports = Vec::new();
        for question in &self.questions {
            reports.extend(searcher.first_matches(question, range.clone(), count, &is_wanted)?);
        }
        Ok(reports)
    }
}

/// Every spelling for which a search for this data set may ask.
fn searched_spellings(data_set: &str) -> Vec<String> {
    let mut all = BTreeSet::from([data_set.to_owned()]);
    for spelled in spelling::spellings(data_set).unwrap_or_default() {
        all.extend(spelling::earlier_spellings(&spelled));
        all.insert(spelled);
    }
    Vec::from_iter(all)
}

impl Searcher<'_> {
    /// The first leaf beyond the view.
    pub(super) fn end(&self) -> LeafIndex {
        self.reader.view.size.next_leaf()
    }

    /// The next matches of a question about kinds that never expire.
    pub(super) fn page(&self, question: &v1::Question, from: LeafIndex) -> ApiResult<Matches> {
        self.ensure_running()?;
        search(self.reader.index, self.reader.view, question, Scope::Ledger, from..self.end(), PAGE)
    }

    /// The first matches that `is_wanted` accepts, among the leaves of a range that are not deleted.
    fn first_matches(
        &self,
        question: &v1::Question,
        range: Range<LeafIndex>,
        count: usize,
        is_wanted: impl Fn(LeafIndex, Option<&v1::Record>) -> ApiResult<bool>,
    ) -> ApiResult<Vec<LeafIndex>> {
        let LeafReader { index, view, .. } = self.reader;
        let mut from = range.start.max(view.files.kept_from());
        let mut matches = Vec::new();

        while from < range.end && matches.len() < count {
            self.ensure_running()?;
            let limits = ScanLimits { records: count - matches.len(), ..PAGE };
            let page =
                search_among(index, view, question, Scope::Ledger, from..range.end, limits, &is_wanted)?;

            matches.extend(page.leaves);
            from = page.until;
        }
        Ok(matches)
    }

    /// The oldest report on this node that another one repeats, or else that one itself.
    fn first_copy(&self, leaf: LeafIndex) -> ApiResult<LeafIndex> {
        if leaf < self.reader.view.files.kept_from() {
            return Ok(leaf);
        }

        let stub = self.reader.stub(leaf)?;
        let (_, _, record) = self.reader.decoded(leaf, &stub)?;
        let Some(exchange) = record.as_ref().and_then(exchange_id) else { return Ok(leaf) };

        let question = v1::Question {
            kinds: vec![stub.kind.into()],
            submitters: vec![stub.submitter.0],
            exchanges: vec![exchange.to_owned()],
            ..Default::default()
        };
        let content = record.as_ref().and_then(repetition_key);
        let is_copy = |_, other: Option<&v1::Record>| Ok(other.and_then(repetition_key) == content);

        let copies = self.first_matches(&question, LeafIndex(0)..leaf, 1, is_copy)?;
        Ok(copies.first().copied().unwrap_or(leaf))
    }

    /// Without the index a search can take hours, which must not delay a shutdown.
    fn ensure_running(&self) -> ApiResult<()> {
        if self.service.is_stopping() { Err(Service::stopping_error()) } else { Ok(()) }
    }
}
