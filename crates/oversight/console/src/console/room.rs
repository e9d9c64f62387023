//! Bounds the memory of the console's calls, for each person and for all together.

use std::sync::Arc;

use axum::body::{Body, HttpBody as _};
use axum::http::header;
use axum::response::Response;
use bytes::Bytes;
use futures::TryStreamExt as _;
use tokio::sync::{AcquireError, OwnedSemaphorePermit, Semaphore};

const MIB: usize = 1024 * 1024;
/// The memory of an open call with its connection, without its body.
const CALL_BYTES: usize = 32 * 1024;

/// What one person, or all persons, have left. Cheap to clone.
#[derive(Clone)]
pub(super) struct Room {
    /// For calls that arrive, wait or run. Further calls are refused.
    request_bytes: Arc<Semaphore>,
    /// Further calls wait for their turn.
    turns: Arc<Semaphore>,
    /// Reports can hold many records, so fewer of them run at once.
    report_turns: Arc<Semaphore>,
}

/// What a call holds while it runs.
pub(super) struct Turn {
    own: OwnedSemaphorePermit,
    _others: Vec<OwnedSemaphorePermit>,
}

/// A part of a response, which keeps its person's turn until it is sent.
struct Unsent {
    bytes: Bytes,
    _turn: Arc<OwnedSemaphorePermit>,
}

impl AsRef<[u8]> for Unsent {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl Room {
    pub(super) fn of_person() -> Self {
        Self::new(48 * MIB, 8, 2)
    }

    pub(super) fn of_console() -> Self {
        Self::new(256 * MIB, 64, 4)
    }

    fn new(request_bytes: usize, turns: usize, report_turns: usize) -> Self {
        let semaphore = |permits| Arc::new(Semaphore::new(permits));
        Self {
            request_bytes: semaphore(request_bytes),
            turns: semaphore(turns),
            report_turns: semaphore(report_turns),
        }
    }

    /// Charges a call to this person and to all. `None` if either has no room.
    pub(super) fn enter(&self, all: &Self, body_bytes: usize) -> Option<[OwnedSemaphorePermit; 2]> {
        let bytes = u32::try_from(CALL_BYTES + body_bytes).ok()?;
        let charge = |room: &Self| Arc::clone(&room.request_bytes).try_acquire_many_owned(bytes).ok();
        Some([charge(self)?, charge(all)?])
    }

    /// Waits for this person's turn first, so that nobody has more than a few calls ahead of another's.
    pub(super) async fn take_turn(&self, all: &Self, is_report: bool) -> Result<Turn, AcquireError> {
        let take = |turns: &Arc<Semaphore>| Arc::clone(turns).acquire_owned();

        let mut others = Vec::new();
        if is_report {
            others.push(take(&self.report_turns).await?);
        }

        let own = take(&self.turns).await?;
        others.push(take(if is_report { &all.report_turns } else { &all.turns }).await?);
        Ok(Turn { own, _others: others })
    }
}

impl Turn {
    /// Lets other persons run. This person gets the turn back only once the response is sent or dropped.
    pub(super) fn end_with(self, response: Response) -> Response {
        let (mut head, body) = response.into_parts();
        if let Some(length) = body.size_hint().exact() {
            head.headers.insert(header::CONTENT_LENGTH, length.into());
        }

        let turn = Arc::new(self.own);
        let hold = move |bytes| Bytes::from_owner(Unsent { bytes, _turn: Arc::clone(&turn) });
        Response::from_parts(head, Body::from_stream(body.into_data_stream().map_ok(hold)))
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    fn turns(own: &Room, all: &Room, is_report: bool) -> Vec<Turn> {
        std::iter::from_fn(|| own.take_turn(all, is_report).now_or_never()?.ok()).collect()
    }

    #[test]
    fn unread_responses_hold_up_only_their_own_person() {
        let all = Room::of_console();
        let mut unread = Vec::new();

        for _ in 0..100 {
            let own = Room::of_person();
            let running = turns(&own, &all, false);
            assert_eq!(running.len(), 8);

            unread.extend(running.into_iter().map(|turn| turn.end_with(Response::new("page".into()))));
            assert!(turns(&own, &all, false).is_empty());
        }
    }

    #[test]
    fn many_persons_share_a_few_reports_and_other_calls_pass_them() {
        let all = Room::of_console();
        let reports = [(); 3].map(|()| turns(&Room::of_person(), &all, true));

        assert_eq!(reports.each_ref().map(Vec::len), [2, 2, 0]);
        assert_eq!(turns(&Room::of_person(), &all, false).len(), 8);
    }
}
