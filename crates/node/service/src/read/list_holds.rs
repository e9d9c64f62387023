//! `ListHolds`: the open legal holds and cases, and what a new hold or a floor would do on this node.
//!
//! The answers come from the code that limits the node's deletion, so a preview cannot differ from it.

use std::sync::Arc;

use muniment_core::leaf::CHUNK_LEAVES;
use muniment_core::limits::{IDENTIFIER_BYTES_MAX, REPEATED_MAX};
use muniment_core::retention::CLASS;
use muniment_core::{Kind, LeafIndex, Reason, UnixMillis, v1 as records};
use muniment_proto::field_error::FieldError;
use muniment_proto::v1;

use super::blocking;
use super::leaf_reader::LeafReader;
use crate::deletion::{HeldReport, Matter, Matters, OpenMatters, Selection};
use crate::refused::{ApiResult, Refused};
use crate::request_validator::Call;
use crate::rights::may_submit;
use crate::scope;
use crate::service::Service;

const PAGE_HOLDS_MAX: usize = 1_000;
/// A preview counts at most this many reports, so that it ends within a call's deadline.
const COUNTED_MAX: usize = 100_000;

/// The caller's rights.
struct Viewer<'a> {
    reader: LeafReader<'a>,
    /// This node's administrators must know all that limits its deletion, also if they may not read it.
    is_own_admin: bool,
}

pub(crate) async fn list_holds(
    service: &Arc<Service>,
    call: &Call,
    request: v1::ListHoldsRequest,
) -> ApiResult<v1::ListHoldsResponse> {
    if let Some(department) = call.caller.department() {
        return Err(scope::refusal(&department, "holds are listed for whole bureaus"));
    }

    // The matters are read from this view or a later one.
    service.view(request.stale_ok.into(), call.deadline).await?;

    let caller = call.caller.reader();
    let is_own_admin = caller.bureau == service.bureau && call.caller.lacks_admin().is_none();
    let service = Arc::clone(service);

    blocking(move || {
        Matters::read(&service, |matters| {
            let LeafReader { view, index, .. } = matters.searcher.reader;
            let viewer = Viewer { reader: LeafReader { view, index, caller, decode: false }, is_own_admin };

            let draft = request.draft.as_ref().map(|hold| preview_hold(matters, &viewer, hold));
            let wants_deletion = is_own_admin && request.floor_ms != 0;
            let deletion = wants_deletion.then(|| preview_deletion(matters, UnixMillis(request.floor_ms)));
            let (holds, next) = page(matters, &viewer, LeafIndex(request.from_leaf_index))?;

            Ok(v1::ListHoldsResponse {
                header: Some(service.header_at(view.size)),
                holds,
                next_leaf_index: next.map(|leaf| leaf.0),
                draft: draft.transpose()?,
                deletion: deletion.transpose()?,
            })
        })
    })
    .await
}

/// The matters that the caller may see from a leaf on, and the first one that the page has no room for.
fn page(
    matters: &mut OpenMatters<'_>,
    viewer: &Viewer<'_>,
    from: LeafIndex,
) -> ApiResult<(Vec<v1::OpenHold>, Option<LeafIndex>)> {
    let mut holds = Vec::new();

    for matter @ Matter { kind, leaf, submitter } in matters.starting_at(from) {
        if !(viewer.is_own_admin || viewer.reader.may_read_leaf(leaf)?) {
            continue;
        }
        if holds.len() == PAGE_HOLDS_MAX {
            return Ok((holds, Some(leaf)));
        }

        holds.push(v1::OpenHold {
            leaf_index: leaf.0,
            kind: v1::Kind::from(kind).into(),
            submitter: submitter.0,
            binds_all_nodes: matters.binds_all_nodes(submitter),
            oldest_report: matters.oldest_report(matter)?.map(|report| viewer.encode(report)).transpose()?,
        });
    }
    Ok((holds, None))
}

fn preview_hold(
    matters: &mut OpenMatters<'_>,
    viewer: &Viewer<'_>,
    hold: &records::LegalHoldSet,
) -> ApiResult<v1::HoldPreview> {
    let caller = &viewer.reader.caller;
    if !may_submit(caller.role, Kind::LegalHoldSet) {
        let message = "a legal hold requires an administrator's or a client's certificate";
        return Err(Refused::new(Reason::NotPermitted, message));
    }
    if !matters.binds_this_node(caller.bureau) {
        let message = "your bureau's hold would keep no report here: it binds only your bureau's own nodes. Ask a \
                       supervisor or an auditor for the hold";
        return Err(Refused::new(Reason::NotPermitted, message));
    }
    if hold.leaves.len() > REPEATED_MAX || hold.data_set.len() > IDENTIFIER_BYTES_MAX {
        let what = format!(
            "has more than {REPEATED_MAX} leaves, or a data set of over {IDENTIFIER_BYTES_MAX} bytes"
        );
        return Err(FieldError::invalid("draft", what).into());
    }

    let reports = matters.readable_reports(&Selection::from_hold(hold), &viewer.reader, COUNTED_MAX)?;
    let oldest = reports
        .first()
        .map(|&leaf| viewer.encode(HeldReport { leaf, accepted_at: viewer.reader.stub(leaf)?.accepted_at }));

    Ok(v1::HoldPreview {
        reports: reports.len() as u64,
        may_have_more: reports.len() >= COUNTED_MAX,
        oldest_report: oldest.transpose()?,
        binds_all_nodes: matters.binds_all_nodes(caller.bureau),
    })
}

fn preview_deletion(matters: &mut OpenMatters<'_>, floor: UnixMillis) -> ApiResult<v1::DeletionPreview> {
    let limit = matters.limit(floor)?;
    let reader = &matters.searcher.reader;

    let first = reader.view.files.kept_from().0;
    let end = limit.below.0.max(first);
    let examined_end = end.min(first + COUNTED_MAX as u64);

    let mut reports = end - examined_end;
    for start in (first..examined_end).step_by(CHUNK_LEAVES) {
        let chunk = LeafIndex(start)..LeafIndex(examined_end.min(start + CHUNK_LEAVES as u64));
        reports += reader.stubs(chunk)?.iter().filter(|(_, stub)| stub.class == CLASS).count() as u64;
    }

    Ok(v1::DeletionPreview {
        reports,
        is_upper_bound: examined_end < end,
        before_ms: limit.before.0,
        held_by_leaf_index: limit.held_by.map(|matter| matter.leaf.0),
        keeps_expired: matters.searcher.service.keep_expired,
    })
}

impl Viewer<'_> {
    fn encode(&self, HeldReport { leaf, accepted_at }: HeldReport) -> ApiResult<v1::HeldReport> {
        let is_deleted = leaf < self.reader.view.files.kept_from();
        let may_read = !is_deleted && self.reader.may_read_leaf(leaf)?;

        Ok(v1::HeldReport {
            leaf_index: may_read.then_some(leaf.0),
            accepted_at_ms: (may_read || self.is_own_admin).then_some(accepted_at.0),
        })
    }
}
