//! The open cases and legal holds, and the reports that they keep.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::Range;

use muniment_core::retention::{CLASS, HOLD_MARGIN_MS};
use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, Kind, LeafIndex, UnixMillis, v1};
use muniment_raft::LedgerView;
use muniment_state_machine::state::entities::Bureau;
use muniment_state_machine::{Scope, is_overseer};

use crate::read::leaf_reader::LeafReader;
use crate::read::list_records::ScanLimits;
use crate::read::retention::{kept_from_ms, report_kinds};
use crate::read::search::search;
use crate::refused::ApiResult;
use crate::service::Service;

const KINDS: [Kind; 4] = [Kind::CaseOpened, Kind::CaseClosed, Kind::LegalHoldSet, Kind::LegalHoldLifted];
const PAGE: ScanLimits = ScanLimits { records: 1_000, bytes: usize::MAX };
const FIRST_MATCH: ScanLimits = ScanLimits { records: 1, bytes: usize::MAX };

/// An open case or legal hold.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Matter {
    name: &'static str,
    leaf: LeafIndex,
    submitter: BureauNumber,
}

/// How far a node may delete.
#[derive(Clone, Copy)]
pub(super) struct Limit {
    /// The first leaf that must stay.
    pub(super) below: LeafIndex,
    /// What keeps expired reports from there on, if anything does.
    pub(super) held_by: Option<Matter>,
}

/// All that a [`Limit`] depends on. The reports near a floor are years old, so no new leaf is one of them.
#[derive(PartialEq, Eq)]
struct Inputs {
    floor: UnixMillis,
    kept_from: LeafIndex,
    binding: Vec<Matter>,
}

/// The state has no list of cases and holds, so a node reads each of them once. Its methods block.
#[derive(Default)]
pub(super) struct Matters {
    open: BTreeMap<LeafIndex, Matter>,
    searched_leaves: u64,
    last: Option<(Inputs, Limit)>,
}

impl Matters {
    /// The limit by a view's floor, cases and holds.
    pub(super) fn limit(&mut self, service: &Service, view: &LedgerView) -> ApiResult<Limit> {
        let reader = LeafReader::of_node(view, &service.index);
        self.catch_up(service, &reader)?;

        // Any other bureau's hold would be a veto. The present role counts, so a majority can end an abuse.
        let is_binding = |matter: &Matter| {
            matter.submitter == service.bureau
                || view.state.get::<Bureau>(&matter.submitter).is_some_and(is_overseer)
        };
        let inputs = Inputs {
            floor: view.state.expired_before(),
            kept_from: view.files.kept_from(),
            binding: self.open.values().copied().filter(is_binding).collect(),
        };

        if let Some((_, limit)) = self.last.as_ref().filter(|(known, _)| *known == inputs) {
            return Ok(*limit);
        }
        let limit = inputs.limit(service, &reader)?;
        self.last = Some((inputs, limit));
        Ok(limit)
    }

    /// The rules refuse an invalid opening or end, so every such leaf has its effect.
    fn catch_up(&mut self, service: &Service, reader: &LeafReader<'_>) -> ApiResult<()> {
        let question =
            v1::Question { kinds: KINDS.map(|kind| kind.number().into()).into(), ..Default::default() };
        let end = reader.view.size.next_leaf();

        while self.searched_leaves < end.0 {
            ensure_running(service)?;
            let range = LeafIndex(self.searched_leaves)..end;
            let page = search(reader.index, reader.view, &question, Scope::Ledger, range, PAGE)?;

            for leaf in page.leaves {
                let submitter = reader.stub(leaf)?.submitter;
                match reader.verified_body(leaf)? {
                    Some(Body::CaseOpened(_)) => {
                        self.open.insert(leaf, Matter { name: "case", leaf, submitter });
                    }
                    Some(Body::LegalHoldSet(_)) => {
                        self.open.insert(leaf, Matter { name: "legal hold", leaf, submitter });
                    }
                    Some(
                        Body::CaseClosed(v1::CaseClosed { case: Some(ended), .. })
                        | Body::LegalHoldLifted(v1::LegalHoldLifted { hold: Some(ended), .. }),
                    ) => {
                        self.open.remove(&LeafIndex(ended.index));
                    }
                    _ => {}
                }
            }
            self.searched_leaves = page.until.0;
        }
        Ok(())
    }
}

impl Inputs {
    fn limit(&self, service: &Service, reader: &LeafReader<'_>) -> ApiResult<Limit> {
        let all = LeafIndex(0)..reader.view.size.next_leaf();
        let first_at = |time_ms| reader.first_accepted(all.clone(), UnixMillis(time_ms));

        // Only a report within the margin of an expired one that is still here can keep anything.
        let from_ms = kept_from_ms(reader)?.saturating_sub(HOLD_MARGIN_MS);
        let mut relevant = first_at(from_ms)?..first_at(self.floor.0.saturating_add(HOLD_MARGIN_MS))?;

        let mut held_by = None;
        for matter in &self.binding {
            if let Some(oldest) = matter.oldest_report(service, reader, relevant.clone())? {
                relevant.end = oldest;
                held_by = Some(*matter);
            }
        }

        let before_ms = match held_by {
            Some(_) => reader.stub(relevant.end)?.accepted_at.0.saturating_sub(HOLD_MARGIN_MS),
            None => self.floor.0,
        };
        Ok(Limit { below: first_at(before_ms.min(self.floor.0))?, held_by })
    }
}

impl Matter {
    /// The oldest report in a range that it selects: by its leaf, its grant or its data set.
    fn oldest_report(
        &self,
        service: &Service,
        reader: &LeafReader<'_>,
        range: Range<LeafIndex>,
    ) -> ApiResult<Option<LeafIndex>> {
        let selection = match reader.verified_body(self.leaf)? {
            Some(Body::CaseOpened(case)) => v1::LegalHoldSet { leaves: case.leaves, ..Default::default() },
            Some(Body::LegalHoldSet(hold)) => hold,
            _ => return Ok(None),
        };

        let mut selected = Vec::new();
        for leaf in selection.leaves.into_iter().map(LeafIndex).filter(|leaf| range.contains(leaf)) {
            selected.extend((reader.stub(leaf)?.class == CLASS).then_some(leaf));
        }

        let reports = v1::Question { kinds: report_kinds(), ..Default::default() };
        if let Some(grant) = selection.authorisation {
            let question = v1::Question { authorisations: vec![grant.index], ..reports.clone() };
            selected.extend(first_match(service, reader, &question, range.clone())?);
        }
        if !selection.data_set.is_empty() {
            let question = v1::Question { data_sets: vec![selection.data_set], ..reports };
            selected.extend(first_match(service, reader, &question, range)?);
        }

        Ok(selected.into_iter().min())
    }
}

impl fmt::Display for Matter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the {} of bureau {} at leaf {}", self.name, self.submitter, self.leaf)
    }
}

/// The first match among the leaves of a range that are not deleted.
fn first_match(
    service: &Service,
    reader: &LeafReader<'_>,
    question: &v1::Question,
    range: Range<LeafIndex>,
) -> ApiResult<Option<LeafIndex>> {
    let mut from = range.start.max(reader.view.files.kept_from());

    while from < range.end {
        ensure_running(service)?;
        let page = search(reader.index, reader.view, question, Scope::Ledger, from..range.end, FIRST_MATCH)?;
        if let Some(leaf) = page.leaves.first() {
            return Ok(Some(*leaf));
        }
        from = page.until;
    }
    Ok(None)
}

/// Without the index a search can take hours, which must not delay a shutdown.
fn ensure_running(service: &Service) -> ApiResult<()> {
    if service.is_stopping() { Err(Service::stopping_error()) } else { Ok(()) }
}
