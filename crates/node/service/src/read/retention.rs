//! `GetRetention`: the ledger's floors, and what this node has deleted.

use std::sync::Arc;

use muniment_core::leaf::CHUNK_LEAVES;
use muniment_core::retention::{CLASS, can_expire};
use muniment_core::{Kind, LeafIndex, UnixMillis, v1 as records};
use muniment_proto::v1;
use muniment_raft::LedgerView;
use muniment_state_machine::Scope;
use muniment_state_machine::state::floors::Floor;
use parking_lot::Mutex;

use super::blocking_for_node;
use super::leaf_reader::LeafReader;
use super::secondary_index::Wanted;
use crate::deletion::Progress;
use crate::refused::ApiResult;
use crate::request_validator::Call;
use crate::service::Service;

/// Clients ask for the floor before many of their reads, so a node searches for its oldest report only once.
#[derive(Default)]
pub(crate) struct OldestReport(Mutex<Search>);

#[derive(Default)]
struct Search {
    kept_from: LeafIndex,
    /// No leaf from `kept_from` up to this one is a report.
    next: LeafIndex,
    accepted_at: Option<UnixMillis>,
}

pub(crate) async fn get_retention(
    service: &Arc<Service>,
    call: &Call,
    request: v1::GetRetentionRequest,
) -> ApiResult<v1::GetRetentionResponse> {
    let view = service.view(request.stale_ok.into(), call.deadline).await?;
    let is_own_admin = call.caller.bureau == service.bureau && call.caller.lacks_admin().is_none();
    let service = Arc::clone(service);

    blocking_for_node(move || {
        let reader = LeafReader::of_node(&view, &service.index);
        let oldest_report = service.oldest_report.accepted_at(&reader)?;
        let obstacle = if is_own_admin { obstacle(&service, &view, oldest_report) } else { None };

        Ok(v1::GetRetentionResponse {
            header: Some(service.header_at(view.size)),
            floor: view.state.floor().map(encode),
            pending: view.state.pending_floor().map(encode),
            kept_from_ms: kept_from_ms(&reader)?,
            oldest_report_ms: oldest_report.map_or(0, |time| time.0),
            obstacle: obstacle.unwrap_or_default(),
            last_decision_leaf: view.state.last_floor_decision().0,
        })
    })
    .await
}

const fn encode(floor: &Floor) -> v1::Floor {
    v1::Floor { before_ms: floor.before.0, effective_ms: floor.effective.0, leaf_index: floor.leaf.0 }
}

/// Why the node still has expired reports, or their index terms.
fn obstacle(service: &Service, view: &LedgerView, oldest_report: Option<UnixMillis>) -> Option<String> {
    let floor = view.state.floor()?.before;
    let has_expired = oldest_report.is_some_and(|time| time < floor);
    let Progress { floor: processed, delay, held_by } = service.deletion.lock().clone();

    if delay.is_some() {
        return delay;
    }
    if service.index.has_deleted_terms(&view.files) {
        return Some("the node is building a secondary index without the deleted reports".to_owned());
    }

    has_expired.then(|| match held_by {
        _ if service.keep_expired => "`disk.keep_expired` is set on this node".to_owned(),
        _ if processed != floor => "the node is looking for cases and legal holds".to_owned(),
        Some(matter) => format!("{matter} keeps them"),
        None => "their file is still open, or also has reports that have not expired".to_owned(),
    })
}

/// The node has every report that was accepted at or after this time. It is 0 if the node has deleted none.
pub(crate) fn kept_from_ms(reader: &LeafReader<'_>) -> ApiResult<u64> {
    let Some(last) = reader.view.files.kept_from().0.checked_sub(1) else { return Ok(0) };
    Ok(reader.stub(LeafIndex(last))?.accepted_at.0 + 1)
}

/// The kinds that can expire, as a question lists them.
pub(crate) fn report_kinds() -> Vec<u32> {
    let kinds = Kind::TABLE.iter().map(|row| row.kind);
    kinds.filter(|kind| can_expire(*kind)).map(|kind| kind.number().into()).collect()
}

impl OldestReport {
    /// When the oldest report that the node has was accepted. It blocks.
    fn accepted_at(&self, reader: &LeafReader<'_>) -> ApiResult<Option<UnixMillis>> {
        let files = &reader.view.files;
        let kept_from = files.kept_from();
        let mut search = self.0.lock();
        if search.kept_from != kept_from {
            *search = Search { kept_from, next: kept_from, accepted_at: None };
        }

        let question = records::Question { kinds: report_kinds(), ..Default::default() };
        let wanted = Wanted::of(&question, Scope::Ledger);
        let end = reader.view.size.next_leaf();

        while search.accepted_at.is_none() && search.next < end {
            let mut candidates = reader.index.candidates(files, wanted, search.next..end);

            while search.accepted_at.is_none()
                && let Some(adjacent) = candidates.next_adjacent(CHUNK_LEAVES)
            {
                let report = reader.stubs(adjacent)?.into_iter().find(|(_, stub)| stub.class == CLASS);
                search.accepted_at = report.map(|(_, stub)| stub.accepted_at);
            }
            search.next = candidates.until();
        }
        Ok(search.accepted_at)
    }
}
