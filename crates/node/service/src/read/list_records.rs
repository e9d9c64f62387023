//! `ListRecords`: lists leaves by the fields of their stubs, page by page, at one pinned tree size.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use muniment_core::leaf::CHUNK_LEAVES;
use muniment_core::v1::{Period, Question};
use muniment_core::{LeafIndex, LedgerId, TreeSize};
use muniment_proto::record_filter::{PageToken, RecordFilter, page_size};
use muniment_proto::{identifiers, v1};
use muniment_raft::{LedgerView, NodeState};
use muniment_state_machine::Scope;
use prost::Message as _;
use tracing::instrument;

use crate::read::blocking;
use crate::read::leaf_reader::LeafReader;
use crate::read::proofs::page_proof;
use crate::read::secondary_index::{SecondaryIndex, Wanted};
use crate::refused::ApiResult;
use crate::request_validator::Call;
use crate::rights::Reader;
use crate::service::Service;

/// Bytes of records in one page, at most, unless its first record alone has more.
pub(super) const PAGE_BYTES_MAX: usize = 1024 * 1024;

/// How long a page waits for a cosigned checkpoint that covers its records.
const COSIGN_TIMEOUT: Duration = Duration::from_secs(1);

/// How many leaves are read together while the size of the page's records is unknown.
const FIRST_READ_LEAVES: usize = 16;

pub(crate) struct Scanned {
    /// The leaves that match the filter, ascending.
    pub(crate) records: Vec<v1::StoredRecord>,
    /// The first leaf that was not scanned.
    pub(crate) next: LeafIndex,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct ScanLimits {
    pub(crate) records: usize,
    pub(crate) bytes: usize,
}

#[derive(Clone)]
pub(crate) struct Scan {
    ledger_id: LedgerId,
    index: SecondaryIndex,
    caller: Reader,
    filter: RecordFilter,
    decode: bool,
    with_expired: bool,
}

/// The records that a scan has found so far.
struct Page {
    limits: ScanLimits,
    records: Vec<v1::StoredRecord>,
    bytes: usize,
}

#[instrument(name = "record.list", skip_all, fields(bureau = call.caller.bureau.0))]
pub(crate) async fn list_records(
    service: &Arc<Service>,
    call: &Call,
    request: v1::ListRecordsRequest,
) -> ApiResult<v1::ListRecordsResponse> {
    let filter = RecordFilter::try_from(request.filter.clone())?;
    let records = page_size(request.page_size)?;
    let token = PageToken::of(&request)?;

    let view = match token.and_then(|token| view_with_cosigned(service, token.pinned)) {
        Some(view) => view,
        None => service.view(request.stale_ok.into(), call.deadline).await?,
    };
    let pinned = token.map_or(view.size, |token| token.pinned);
    if pinned > view.size {
        return Err(service.beyond_tree("the page token's tree size", pinned.0, view.size));
    }

    let range = identifiers::leaf_range(request.from_leaf, request.until_leaf, pinned)?;
    let from = token.map_or(range.start, |token| token.next.clamp(range.start, range.end));

    let scan = Scan::new(service, call, filter, request.decode, request.with_expired);
    let until = range.end;
    let size = view.size;
    let limits = ScanLimits { records, bytes: PAGE_BYTES_MAX };
    let page = scan.in_background(view, from..until, limits).await?;

    let has_more = page.next < until;
    let next_page_token =
        if has_more { PageToken { pinned, next: page.next }.encode(&request) } else { String::new() };
    let proof = prove_page(service, call, &page.records).await?;

    Ok(v1::ListRecordsResponse {
        header: Some(service.header_at(size)),
        records: page.records,
        next_page_token,
        pinned_size: pinned.0,
        proof,
    })
}

/// This node's view, if it has a list's leaves and can prove them. The first page has fixed which leaves those
/// are, so a further round trip to a majority would only delay the others.
fn view_with_cosigned(service: &Service, size: TreeSize) -> Option<Arc<LedgerView>> {
    let view = service.node.view().ok()?;
    let cosigned = service.node.cosigned()?.body.size;

    let has_leaves = size <= view.size && size <= cosigned;
    // A halted node's state may contradict what the others signed.
    let is_running = service.node.lifecycle().state() == NodeState::Running;
    (has_leaves && is_running).then_some(view)
}

/// Proves ascending records under the latest cosigned checkpoint, after a short wait for one that covers all.
pub(super) async fn prove_page(
    service: &Service,
    call: &Call,
    records: &[v1::StoredRecord],
) -> ApiResult<Option<v1::PageProof>> {
    if let Some(last) = records.last() {
        let covering = TreeSize::after(LeafIndex(last.leaf_index));
        // Return the page even without a checkpoint, so that reads work while too few bureaus sign.
        service.wait_cosigned(covering, call.deadline.within(COSIGN_TIMEOUT)).await;
    }

    match service.node.cosigned() {
        Some(checkpoint) => page_proof(service, records, &checkpoint).await,
        None => Ok(None),
    }
}

impl Scan {
    pub(crate) fn new(
        service: &Service,
        call: &Call,
        filter: RecordFilter,
        decode: bool,
        with_expired: bool,
    ) -> Self {
        let index = service.index.clone();
        Self {
            ledger_id: service.ledger_id,
            index,
            caller: call.caller.reader(),
            filter,
            decode,
            with_expired,
        }
    }

    /// Scans on a thread that may wait for the disk.
    pub(crate) async fn in_background(
        self,
        view: Arc<LedgerView>,
        leaves: Range<LeafIndex>,
        limits: ScanLimits,
    ) -> ApiResult<Scanned> {
        blocking(move || self.run(&view, leaves, limits)).await
    }

    /// Examines the index's candidates in order until a limit is reached, and returns those that match the filter.
    fn run(&self, view: &LedgerView, leaves: Range<LeafIndex>, limits: ScanLimits) -> ApiResult<Scanned> {
        let reader =
            LeafReader { view, index: &self.index, caller: self.caller.clone(), decode: self.decode };
        let from = reader.first_accepted(leaves.clone(), self.filter.accepted_at.start)?;
        let question = self.question();
        let wanted = Wanted {
            question: &question,
            scope: Scope::Ledger,
            confidential_only: self.filter.confidential_only,
        };

        let mut candidates = self.index.candidates(&view.files, wanted, from..leaves.end);
        let mut page = Page::new(limits, from..leaves.end);
        while let Some(adjacent) = candidates.next_adjacent(page.room()) {
            let mut stubs = reader.stubs(adjacent)?;
            let is_past_period =
                stubs.last().is_some_and(|(_, stub)| stub.accepted_at >= self.filter.accepted_at.end);

            stubs.retain(|(_, stub)| {
                let is_in_period = stub.accepted_at < self.filter.accepted_at.end;
                let is_wanted = stub.confidential || !self.filter.confidential_only;
                is_in_period && is_wanted && question.admits(stub)
            });

            for matches in stubs.chunk_by(|(one, _), (next, _)| one.0 + 1 == next.0) {
                let stored = reader.stored_adjacent(&self.ledger_id, matches)?;
                for record in stored {
                    let record = record?;
                    if record.deleted && !self.with_expired {
                        return page.end_at_deleted(&reader, LeafIndex(record.leaf_index));
                    }

                    if let Some(next) = page.add(record) {
                        return Ok(Scanned { records: page.records, next });
                    }
                }
            }

            // Times never decrease: nothing later is in the period.
            if is_past_period {
                return Ok(Scanned { records: page.records, next: leaves.end });
            }
        }

        Ok(Scanned { records: page.records, next: candidates.until() })
    }

    /// The filter's submitter, kinds, flags and claimed time.
    fn question(&self) -> Question {
        let RecordFilter { submitter, kinds, flags_any, occurred_until, .. } = &self.filter;
        Question {
            submitters: submitter.iter().map(|submitter| submitter.0).collect(),
            kinds: kinds.iter().map(|kind| kind.number().into()).collect(),
            flags_any: *flags_any,
            occurred: occurred_until.map(|until| Period { from_ms: 0, to_ms: until.0 }),
            ..Question::default()
        }
    }
}

impl Page {
    fn new(limits: ScanLimits, leaves: Range<LeafIndex>) -> Self {
        // A record's message is large, so growing the list would copy more than reading the records does.
        let leaves = usize::try_from(leaves.end.0.saturating_sub(leaves.start.0)).unwrap_or(usize::MAX);
        Self { limits, records: Vec::with_capacity(limits.records.min(leaves)), bytes: 0 }
    }

    /// How many leaves to read next, so that few are read in vain. It is at least 1.
    fn room(&self) -> usize {
        let by_count = self.limits.records - self.records.len();
        let by_bytes = match self.bytes.checked_div(self.records.len()) {
            Some(mean_bytes) => self.limits.bytes.saturating_sub(self.bytes) / mean_bytes + 1,
            None => FIRST_READ_LEAVES,
        };

        by_count.min(by_bytes).min(CHUNK_LEAVES)
    }

    /// The caller gets the records before a deleted one, and the error when it asks for more.
    fn end_at_deleted(self, reader: &LeafReader<'_>, leaf: LeafIndex) -> ApiResult<Scanned> {
        if self.records.is_empty() {
            return Err(reader.pruned(leaf).with_sentence("To list the stubs, set `with_expired`"));
        }
        Ok(Scanned { records: self.records, next: leaf })
    }

    /// Adds a record if it fits. If the page is then complete, it returns the first leaf of the next.
    fn add(&mut self, record: v1::StoredRecord) -> Option<LeafIndex> {
        let leaf = LeafIndex(record.leaf_index);
        self.bytes += record.encoded_len();
        if self.bytes > self.limits.bytes && !self.records.is_empty() {
            return Some(leaf);
        }

        self.records.push(record);
        (self.records.len() >= self.limits.records).then(|| TreeSize::after(leaf).next_leaf())
    }
}
