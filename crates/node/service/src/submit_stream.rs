//! `SubmitStream`: appends a stream of records and returns their outcomes in the same order.
//!
//! Each call has three tasks.
//!
//! - The *reader* validates incoming messages. It stops reading while its bureau is over its rate, or while
//!   too much is unacknowledged.
//! - The *writer* has one group of items in flight at a time. A group is all waiting items that apply cannot
//!   refuse individually. It forms one admission, which is an indivisible part of an entry. A decision is
//!   sent alone. So if an item is not appended, no later item is, and the node never breaks a stream's order.
//! - The *responder* waits for cosignatures, if the caller asked for them, and sends the results.

mod reader;
mod responder;
mod writer;

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use futures::stream::BoxStream;
use muniment_core::RequestId;
use muniment_core::admission::Admission;
use muniment_core::limits::BATCH_BYTES_MAX;
use muniment_core::record::NewRecord;
use muniment_proto::submission::Level;
use muniment_proto::{metadata, v1};
use muniment_raft::SubmissionOutcome;
use tokio::sync::{Semaphore, mpsc};
use tonic::{Status, Streaming};
use tracing::{Instrument as _, info_span};

use self::reader::Reader;
use self::responder::Responder;
use self::writer::Writer;
use crate::outbox::outbox;
use crate::rate_limit::StreamSlot;
use crate::refused::{ApiResult, Refused};
use crate::request_validator::Call;
use crate::service::Service;

const UNACKED_RECORDS_MAX: usize = 4_096;
/// The most unacknowledged bytes of records per call.
const UNACKED_BYTES_MAX: usize = 4 * BATCH_BYTES_MAX;
/// Messages with results that may wait for their reader.
const RESULTS_WAITING_MAX: usize = 4;

/// One record of the call, checked.
struct Item {
    position: u64,
    request_id: RequestId,
    record: NewRecord,
    /// Whether apply may refuse this item individually, so that it must be sent alone.
    goes_alone: bool,
}

/// A message from the reader to the writer.
enum Step {
    /// Items that the node signs for.
    Items(Vec<Item>),
    /// Items that their submitter signed. They form one part of an entry.
    Signed(Vec<Item>, Admission),
    End(Refused),
}

/// A message from the writer to the responder.
enum Written {
    Group { items: Vec<Item>, outcome: SubmissionOutcome },
    End(Refused),
}

/// Limits the unacknowledged records and bytes of a call. The reader acquires permits and the responder
/// releases them. Any still held are released when the call ends.
#[derive(Clone)]
struct Window {
    records: Arc<Semaphore>,
    bytes: Arc<Semaphore>,
    shared: Arc<SharedBudget>,
}

/// A call's share of the byte budget of all calls, and its slot among its bureau's streams.
struct SharedBudget {
    left: Arc<Semaphore>,
    taken: AtomicUsize,
    _slot: StreamSlot,
}

impl Drop for SharedBudget {
    fn drop(&mut self) {
        self.left.add_permits(*self.taken.get_mut());
    }
}

impl Window {
    fn new(service: &Service, slot: StreamSlot) -> Self {
        let semaphore = |permits| Arc::new(Semaphore::new(permits));
        let left = Arc::clone(&service.submit_streams_bytes);
        Self {
            records: semaphore(UNACKED_RECORDS_MAX),
            bytes: semaphore(UNACKED_BYTES_MAX),
            shared: Arc::new(SharedBudget { left, taken: AtomicUsize::new(0), _slot: slot }),
        }
    }

    /// Waits until there is room. A single message is always below both limits.
    async fn acquire(&self, items: &[Item]) {
        let (records, bytes) = weight(items);
        let SharedBudget { left, taken, .. } = &*self.shared;
        for (semaphore, permits) in [(&self.records, records), (&self.bytes, bytes), (left, bytes)] {
            let permits = u32::try_from(permits).unwrap_or(u32::MAX);
            if let Ok(permit) = semaphore.acquire_many(permits).await {
                permit.forget();
            }
        }
        taken.fetch_add(bytes, Ordering::Relaxed);
    }

    fn release(&self, items: &[Item]) {
        let (records, bytes) = weight(items);
        self.records.add_permits(records);
        self.bytes.add_permits(bytes);
        self.shared.taken.fetch_sub(bytes, Ordering::Relaxed);
        self.shared.left.add_permits(bytes);
    }
}

/// The number of records, and their bytes.
fn weight(items: &[Item]) -> (usize, usize) {
    (items.len(), items.iter().map(|item| item.record.bytes.len()).sum())
}

/// A refusal that ends the call at a position.
fn at(position: u64, refused: impl Into<Refused>) -> Refused {
    refused.into().with(metadata::POSITION, position)
}

/// Starts a call. Fails with RATE_LIMITED if the bureau has too many open streams.
pub(crate) fn submit_stream(
    service: &Arc<Service>,
    call: Call,
    incoming: Streaming<v1::SubmitStreamRequest>,
) -> ApiResult<BoxStream<'static, Result<v1::SubmitStreamResponse, Status>>> {
    let bureau = call.caller.bureau;
    let slot = service.submit_streams.acquire(bureau);
    let slot = slot.inspect_err(|_| service.metrics.rate_limited(bureau))?;

    let (outbox, stream) = outbox(RESULTS_WAITING_MAX);
    // The window bounds these channels.
    let (steps, steps_in) = mpsc::unbounded_channel();
    let (written, written_in) = mpsc::unbounded_channel();
    let (wait_for, wait_for_in) = tokio::sync::watch::channel(Level::Committed);
    let window = Window::new(service, slot);

    let span = info_span!("record.submit", bureau = call.caller.bureau.0, stream = true);
    let caller = call.caller;
    let service = Arc::clone(service);

    let reader = Reader {
        service: Arc::clone(&service),
        caller: caller.clone(),
        window: window.clone(),
        wait_for,
        steps,
        next: None,
    };
    let writer = Writer {
        service: Arc::clone(&service),
        caller,
        wait_for: wait_for_in.clone(),
        steps: steps_in,
        written,
    };
    let responder = Responder { service, window, wait_for: wait_for_in, written: written_in };

    tokio::spawn(reader.run(incoming).instrument(span.clone()));
    tokio::spawn(writer.run().instrument(span.clone()));
    tokio::spawn(responder.run(outbox).instrument(span));
    Ok(stream)
}
