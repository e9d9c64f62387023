//! One call's part of the budget.

use std::sync::Arc;

use axum::body::Body;
use bytes::Bytes;
use http_body_util::BodyExt as _;
use muniment_peer::tls::Cutter;
use parking_lot::Mutex;
use tokio::sync::oneshot;
use tokio::time::timeout_at;

use super::ReadBudget;
use super::pool::{Charge, Unsent};
use crate::deadline::Deadline;
use crate::refused::{ApiResult, Refused};

/// A response of this size is covered by the charge for its call, and so never waits.
const SMALL_RESPONSE_BYTES: usize = 4 * 1024;

tokio::task_local! {
    static CURRENT: Arc<Lease>;
}

/// What a read has been charged.
pub(crate) struct Lease {
    budget: Arc<ReadBudget>,
    call: Arc<Charge>,
    /// Shared with the threads that work in it, because they keep running if the caller gives up.
    turn: Mutex<Option<Arc<Charge>>>,
    /// How long the call waits for a turn. A watch sets its own limit.
    deadline: Option<Deadline>,
    connection: Option<Cutter>,
}

/// Bytes for the transport, with what must last until it has sent or dropped them.
struct Held<B, H> {
    bytes: B,
    _held: H,
}

impl<B: AsRef<[u8]>, H> AsRef<[u8]> for Held<B, H> {
    fn as_ref(&self) -> &[u8] {
        self.bytes.as_ref()
    }
}

/// Completes, with an error, when the transport has sent or dropped a message.
pub(crate) type Sent = oneshot::Receiver<()>;

impl Lease {
    pub(super) fn new(
        budget: Arc<ReadBudget>,
        call: Charge,
        deadline: Option<Deadline>,
        connection: Option<Cutter>,
    ) -> Arc<Self> {
        Arc::new(Self { budget, call: Arc::new(call), turn: Mutex::default(), deadline, connection })
    }

    /// The lease of the read that this task serves. It fails elsewhere, so nothing reads without being charged.
    pub(crate) fn current() -> ApiResult<Arc<Self>> {
        CURRENT.try_with(Arc::clone).map_err(|_| Refused::internal("the read was not admitted"))
    }

    /// Makes this the current lease of a future.
    pub(crate) fn scope<F: Future>(self: &Arc<Self>, read: F) -> impl Future<Output = F::Output> + use<F> {
        CURRENT.scope(Arc::clone(self), read)
    }

    /// Waits for a turn, unless the call has one. It lasts until the response is charged.
    pub(crate) async fn take_turn(&self) -> ApiResult<Arc<Charge>> {
        if let Some(turn) = self.turn.lock().clone() {
            return Ok(turn);
        }

        let holder = self.call.holder();
        let room = self.budget.responses.charge(holder, holder.lane.turn_bytes());
        let turn = match self.deadline {
            Some(deadline) => {
                timeout_at(deadline.soft, room).await.map_err(|_| self.budget.overloaded(holder))?
            }
            None => room.await,
        };

        Ok(Arc::clone(self.turn.lock().insert(Arc::new(turn))))
    }

    /// Lets others work while this call waits for something else, and keeps nothing large.
    pub(crate) fn end_turn(&self) {
        self.turn.lock().take();
    }

    /// Charges an encoded message, and ends the turn. `None` if the call has no turn and the message does not fit.
    pub(crate) fn try_charge(&self, message: Vec<u8>) -> Option<(Bytes, Sent)> {
        let holder = self.call.holder();
        let turn = self.turn.lock().take();
        let charge = match turn {
            _ if message.len() <= SMALL_RESPONSE_BYTES => None,
            Some(_) => Some(self.budget.responses.overdraw(holder, message.len())),
            None => Some(self.budget.responses.try_charge(holder, message.len())?),
        };

        let mark = |charge: &Charge| Some(charge.mark_unsent(self.connection.clone()?));
        let unsent: [Option<Unsent>; 2] = [mark(&self.call), charge.as_ref().and_then(mark)];
        let (sending, sent) = oneshot::channel();

        let held = (unsent, charge, Arc::clone(&self.call), sending);
        Some((Bytes::from_owner(Held { bytes: message, _held: held }), sent))
    }

    /// Keeps the call's charge for as long as a body or any of its bytes exist.
    pub(super) fn cover(&self, body: Body) -> Body {
        let call = Arc::clone(&self.call);
        let hold = move |bytes| Bytes::from_owner(Held { bytes, _held: Arc::clone(&call) });
        Body::new(body.map_frame(move |frame| frame.map_data(&hold)))
    }
}
