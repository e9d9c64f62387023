//! The open cases and legal holds, and how far they let a node delete.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use muniment_core::retention::HOLD_MARGIN_MS;
use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, Kind, LeafIndex, UnixMillis, v1};
use muniment_state_machine::is_overseer;
use muniment_state_machine::state::entities::Bureau;
use parking_lot::Mutex;

use super::corrections::Corrections;
use super::selection::{Searcher, Selection};
use crate::read::leaf_reader::LeafReader;
use crate::read::retention::kept_from_ms;
use crate::refused::ApiResult;
use crate::service::Service;

const KINDS: [Kind; 4] = [Kind::CaseOpened, Kind::CaseClosed, Kind::LegalHoldSet, Kind::LegalHoldLifted];

/// An open case or legal hold.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Matter {
    pub(crate) kind: Kind,
    pub(crate) leaf: LeafIndex,
    pub(crate) submitter: BureauNumber,
}

/// A report that a matter selects.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct HeldReport {
    pub(crate) leaf: LeafIndex,
    pub(crate) accepted_at: UnixMillis,
}

/// How far a node may delete.
#[derive(Clone, Copy)]
pub(crate) struct Limit {
    /// The reports that were accepted from this time on must stay.
    pub(crate) before: UnixMillis,
    /// The first leaf from that time on.
    pub(crate) below: LeafIndex,
    /// What keeps expired reports from there on, if anything does.
    pub(crate) held_by: Option<Matter>,
}

/// The state has no list of cases and holds, so a node reads each of them once, when it first needs them.
#[derive(Default)]
pub(crate) struct Matters(Mutex<Known>);

#[derive(Default)]
struct Known {
    open: BTreeMap<LeafIndex, Matter>,
    /// The first leaf that was not searched for openings and ends.
    until: LeafIndex,
    corrections: Corrections,
    /// By the matter's leaf. They are valid until the node deletes beyond `kept_from`.
    searches: BTreeMap<LeafIndex, OldestSearch>,
    kept_from: LeafIndex,
}

/// The search for a matter's oldest report. It never ends, since any new correction may select an older one.
struct OldestSearch {
    selection: Selection,
    /// The first leaf that was not searched.
    until: LeafIndex,
    oldest: Option<HeldReport>,
}

/// The matters of a node's newest view. Its methods block.
pub(crate) struct OpenMatters<'a> {
    pub(crate) searcher: Searcher<'a>,
    known: &'a mut Known,
}

impl Matters {
    /// Runs `work` on the matters that are open now. It blocks.
    pub(crate) fn read<T>(
        service: &Service,
        work: impl FnOnce(&mut OpenMatters<'_>) -> ApiResult<T>,
    ) -> ApiResult<T> {
        // A view that was taken before the lock could be older than what another caller has read meanwhile.
        let mut known = service.matters.0.lock();
        let view = service.node.view()?;
        let searcher = Searcher { service, reader: LeafReader::of_node(&view, &service.index) };

        known.catch_up(&searcher)?;
        work(&mut OpenMatters { searcher, known: &mut known })
    }
}

impl Known {
    /// The rules refuse an invalid opening or end, so every such leaf has its effect.
    fn catch_up(&mut self, searcher: &Searcher<'_>) -> ApiResult<()> {
        let reader = &searcher.reader;
        let kept_from = reader.view.files.kept_from();
        if kept_from != self.kept_from {
            self.searches.clear();
            self.kept_from = kept_from;
        }

        let question =
            v1::Question { kinds: KINDS.map(|kind| kind.number().into()).into(), ..Default::default() };
        while self.until < searcher.end() {
            let page = searcher.page(&question, self.until)?;

            for leaf in page.leaves {
                let submitter = reader.stub(leaf)?.submitter;
                match reader.verified_body(leaf)? {
                    Some(body @ (Body::CaseOpened(_) | Body::LegalHoldSet(_))) => {
                        self.open.insert(leaf, Matter { kind: Kind::of(&body), leaf, submitter });
                    }
                    Some(
                        Body::CaseClosed(v1::CaseClosed { case: Some(ended), .. })
                        | Body::LegalHoldLifted(v1::LegalHoldLifted { hold: Some(ended), .. }),
                    ) => {
                        self.open.remove(&LeafIndex(ended.index));
                        self.searches.remove(&LeafIndex(ended.index));
                    }
                    _ => {}
                }
            }
            self.until = page.until;
        }
        Ok(())
    }
}

impl OpenMatters<'_> {
    /// The matters from a leaf on, ascending.
    pub(crate) fn starting_at(&self, leaf: LeafIndex) -> Vec<Matter> {
        self.known.open.range(leaf..).map(|(_, matter)| *matter).collect()
    }

    /// Whether a bureau's matters bind every node. Any other bureau's would be a veto. The present role counts, so a
    /// majority can end an abuse.
    pub(crate) fn binds_all_nodes(&self, submitter: BureauNumber) -> bool {
        self.searcher.reader.view.state.get::<Bureau>(&submitter).is_some_and(is_overseer)
    }

    /// Whether a bureau's matters bind this node.
    pub(crate) fn binds_this_node(&self, submitter: BureauNumber) -> bool {
        submitter == self.searcher.service.bureau || self.binds_all_nodes(submitter)
    }

    fn binding(&self) -> Vec<Matter> {
        self.known.open.values().copied().filter(|matter| self.binds_this_node(matter.submitter)).collect()
    }

    /// How far this node may delete under a floor.
    pub(crate) fn limit(&mut self, floor: UnixMillis) -> ApiResult<Limit> {
        let mut before = floor;
        let mut held_by = None;

        for matter in self.binding() {
            let Some(oldest) = self.oldest_report(matter)? else { continue };
            let kept_since = UnixMillis(oldest.accepted_at.0.saturating_sub(HOLD_MARGIN_MS));
            if kept_since < before {
                before = kept_since;
                held_by = Some(matter);
            }
        }

        let below = self.searcher.reader.first_accepted(LeafIndex(0)..self.searcher.end(), before)?;
        Ok(Limit { before, below, held_by })
    }

    /// The legal holds that bind this node, and select no report. A case may well be about other records.
    pub(super) fn empty_holds(&mut self) -> ApiResult<Vec<Matter>> {
        let mut empty = Vec::new();
        for matter in self.binding() {
            if matter.kind == Kind::LegalHoldSet && self.oldest_report(matter)?.is_none() {
                empty.push(matter);
            }
        }
        Ok(empty)
    }

    /// The oldest report that a matter selects. A deleted one counts while its margin has reports that are not.
    pub(crate) fn oldest_report(&mut self, matter: Matter) -> ApiResult<Option<HeldReport>> {
        let Known { corrections, searches, .. } = &mut *self.known;
        corrections.catch_up(&self.searcher)?;

        let search = match searches.entry(matter.leaf) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(new) => {
                let selection = Selection::from_body(self.searcher.reader.verified_body(matter.leaf)?);
                new.insert(OldestSearch { selection, until: LeafIndex(0), oldest: None })
            }
        };

        search.catch_up(&self.searcher, corrections)?;
        Ok(search.oldest)
    }

    /// The reports of a selection that this node has and a caller may read. They include the oldest `count`.
    pub(crate) fn readable_reports(
        &mut self,
        selection: &Selection,
        caller: &LeafReader<'_>,
        count: usize,
    ) -> ApiResult<BTreeSet<LeafIndex>> {
        let searcher = &self.searcher;
        self.known.corrections.catch_up(searcher)?;

        let kept = searcher.reader.view.files.kept_from()..searcher.end();
        let may_read = |leaf, record: Option<&v1::Record>| caller.may_read(leaf, record);
        let mut reports =
            BTreeSet::from_iter(selection.stated_reports(searcher, kept.clone(), count, may_read)?);

        for leaf in selection.indirect_reports(searcher, &self.known.corrections, LeafIndex(0))? {
            if kept.contains(&leaf) && caller.may_read_leaf(leaf)? {
                reports.insert(leaf);
            }
        }
        Ok(reports)
    }
}

impl OldestSearch {
    /// Searches the leaves that are new. It changes nothing if it fails.
    fn catch_up(&mut self, searcher: &Searcher<'_>, corrections: &Corrections) -> ApiResult<()> {
        let end = searcher.end();
        if self.until >= end {
            return Ok(());
        }

        let unsearched = self.until..self.oldest.map_or(end, |oldest| oldest.leaf);
        let mut selected = self.selection.indirect_reports(searcher, corrections, self.until)?;
        selected.extend(self.selection.stated_reports(searcher, unsearched, 1, |_, _| Ok(true))?);

        for leaf in selected {
            let accepted_at = searcher.reader.stub(leaf)?.accepted_at;
            if accepted_at.0.saturating_add(HOLD_MARGIN_MS) >= kept_from_ms(&searcher.reader)? {
                self.oldest = self.oldest.into_iter().chain([HeldReport { leaf, accepted_at }]).min();
                break;
            }
        }

        self.until = end;
        Ok(())
    }
}

impl fmt::Display for Matter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = if self.kind == Kind::CaseOpened { "case" } else { "legal hold" };
        write!(f, "the {name} of bureau {} at leaf {}", self.submitter, self.leaf)
    }
}
