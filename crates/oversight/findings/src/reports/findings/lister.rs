//! Selects and counts the findings of a list. A store hands it many like findings at once.

use std::collections::BTreeMap;
use std::ops::Range;

use muniment_core::{Kind, UnixMillis};
use muniment_reader::statement::Statement;
use muniment_reader::{Basis, Bureaus, Result, Spool};

use super::inbox::AwaitingRows;
use super::table::{SharedLine, shared_line};
use super::{Attention, Entry, Findings, Selection, SortKey, arose_in};
use crate::figures::{Audience, Figures, Span, States, Subject, Whose, is_counted};
use crate::finding::{Finding, FindingType, State};
use crate::read::Sink;
use crate::sum::{Sign, Sum as _};
use crate::summary::Summary;

/// Collects the findings that a selection lists.
pub struct Lister<'a> {
    selection: &'a Selection,
    /// With this period, findings are selected and sorted by acceptance.
    pub accepted: Option<&'a Range<UnixMillis>>,
    audience: Audience,
    attention: Attention,
    has_selected: bool,
    selected: States,
    /// The selected findings that await a reply.
    pub awaiting: AwaitingRows,
    shared: BTreeMap<SharedLine, Span>,
    listed: Spool<SortKey, Entry>,
}

impl<'a> Lister<'a> {
    /// An empty list.
    pub fn new(
        selection: &'a Selection,
        accepted: Option<&'a Range<UnixMillis>>,
        audience: Audience,
    ) -> Self {
        Self {
            selection,
            accepted,
            audience,
            attention: Attention::default(),
            has_selected: false,
            selected: States::default(),
            awaiting: AwaitingRows::of(selection.inbox_of),
            shared: BTreeMap::new(),
            listed: Spool::new(),
        }
    }

    /// Counts some findings that are all like `finding`, and returns whether they are selected.
    pub fn count(&mut self, finding: &Finding, all: &Summary, is_in_period: bool) -> bool {
        self.count_attention(finding, all.count, is_in_period);

        let is_timely = is_in_period || self.selection.has_returned(finding);
        if !is_timely || !self.selection.has(finding) {
            return false;
        }

        self.has_selected = true;
        self.selected.add_all(finding, all.span());
        self.awaiting.count(finding, all);
        if let Some(line) = shared_line(finding) {
            self.shared.entry(line).or_default().merge(all.span(), Sign::Plus);
        }
        true
    }

    fn count_attention(&mut self, finding: &Finding, count: usize, is_in_period: bool) {
        let count_if = |applies: bool| if applies { count } else { 0 };

        let has_returned = self.audience.bureau.is_some_and(|us| finding.returns_to() == Some(us));
        self.attention.returned += count_if(has_returned);

        if is_in_period && is_counted(finding) {
            let is_of_our_data = self.audience.whose(&Subject::of(finding)) == Whose::OfOurData;
            let was_served = is_of_our_data && finding.kind() != FindingType::Attempt;

            self.attention.served += count_if(was_served && finding.state() != State::Cleared);
            self.attention.open += count_if(finding.state() == State::Open);
        }
    }

    /// Lists a selected finding.
    pub fn list(&mut self, entry: &Entry) -> Result<()> {
        let finding = &entry.finding;
        let at_ms = if self.accepted.is_some() { finding.accepted_ms } else { finding.occurred_ms };

        // One record can have a type for two bureaus, and marks on several days.
        let bureau = finding.bureau.map_or(0, |bureau| u64::from(bureau) + 1);
        let within_record = (finding.kind() as u64) << 34 | u64::from(!finding.is_moved) << 33 | bureau;
        let key = [at_ms, finding.leaf, within_record, finding.occurred_ms];

        self.listed.push(key, entry)
    }

    /// The list, with the figures of all that was examined.
    pub fn finish(self, basis: Basis, bureaus: Bureaus, figures: Figures) -> Findings {
        let Self { audience, attention, has_selected, selected, awaiting, shared, listed, .. } = self;
        Findings {
            basis,
            bureaus,
            audience,
            attention,
            figures,
            has_selected,
            selected,
            awaiting,
            shared,
            listed: listed.into(),
        }
    }
}

impl Sink for Lister<'_> {
    fn counts_findings(&self) -> bool {
        true
    }

    fn finding(&mut self, finding: &Finding, kind: Kind, about: &Statement<'_>) -> Result<()> {
        let summary = Summary::of_finding(finding);
        let is_in_period = self.accepted.is_none_or(|period| arose_in(finding, period));
        if !self.count(finding, &summary, is_in_period) {
            return Ok(());
        }

        if let Some(leaves) = self.awaiting.leaves(finding) {
            leaves.push(summary.listed.first);
        }
        self.list(&Entry::new(finding, kind, about))
    }
}
