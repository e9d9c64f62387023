//! `CountHoldings`: what is recorded in a bureau's names.
//!
//! A count reads the whole state, which can take longer than a call may. So it works only while a call waits,
//! and the caller's next call continues it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use muniment_core::{BureauNumber, Reason};
use muniment_proto::field_error::FieldError;
use muniment_proto::v1;
use muniment_proto::v1::count_holdings_request::Of;
use muniment_state_machine::state::entities::Bureau;
use muniment_state_machine::{Count, Holding};
use parking_lot::Mutex;
use tokio::sync::{Mutex as Queue, OwnedMutexGuard};
use tokio::time::timeout;

use crate::read::blocking_for_node;
use crate::refused::{ApiResult, Refused};
use crate::request_validator::Call;
use crate::scope;
use crate::service::Service;

const UNOWNED_NAMES_MAX: usize = 1_024;
/// How long one count works before the others get their turn.
const TURN: Duration = Duration::from_millis(100);
/// A count that no call has continued for this long starts again.
const PAUSE_MAX: Duration = Duration::from_secs(60);

/// A bureau, and whether its administrators or its other callers are meant.
type Callers = (BureauNumber, bool);

#[derive(Default)]
pub(crate) struct Counts {
    /// Held during a turn, so that all counts together use one core.
    turn: Arc<Queue<()>>,
    /// Held during a call. However many calls a bureau makes, at most two of them wait for a turn.
    unfinished: Mutex<BTreeMap<Callers, Arc<Queue<Option<Unfinished>>>>>,
}

impl Counts {
    /// Waits until the earlier calls of these callers have ended.
    async fn enter(
        &self,
        callers: Callers,
        wait: Duration,
    ) -> ApiResult<OwnedMutexGuard<Option<Unfinished>>> {
        let queue = Arc::clone(self.unfinished.lock().entry(callers).or_default());
        let busy =
            |_| Refused::new(Reason::Overloaded, "other counts of this bureau are running; repeat the call");
        timeout(wait, queue.lock_owned()).await.map_err(busy)
    }
}

struct Unfinished {
    of: Of,
    count: Count,
    paused_at: Instant,
}

/// Any bureau gets the counts. Only an administrator who may have to find the names a new owner gets them.
pub(crate) async fn count_holdings(
    service: &Service,
    call: &Call,
    request: v1::CountHoldingsRequest,
) -> ApiResult<v1::CountHoldingsResponse> {
    if let Some(department) = call.caller.department() {
        return Err(scope::refusal(&department, "holdings are counted for whole bureaus"));
    }

    let callers @ (own, is_admin) = (call.caller.bureau, call.caller.lacks_admin().is_none());
    // A call that waits must not keep a view of the state.
    let mut unfinished = service.counts.enter(callers, call.deadline.left() / 2).await?;
    let view = service.view(request.stale_ok.into(), call.deadline).await?;

    let of = request.of.ok_or_else(|| FieldError::missing("of"))?;
    let header = Some(service.header_at(view.size));
    let now = view.state.head().accepted_at.max(Service::now());

    let fresh = match &of {
        Of::Bureau(number) => {
            let entity = view.state.get::<Bureau>(&BureauNumber(*number));
            let entity = entity.ok_or_else(|| Refused::not_found(format!("there is no bureau {number}")))?;
            let is_shown = is_admin && (*number == own.0 || entity.suspended);
            Count::of_bureau(BureauNumber(*number), if is_shown { UNOWNED_NAMES_MAX } else { 0 })
        }
        Of::Proposed(list) => Count::moved_by(&view.state, list, now)
            .ok_or_else(|| Refused::not_found("no proposal of this party list waits".to_owned()))?,
    };

    let paused = unfinished.take().filter(|paused| paused.of == of && paused.paused_at.elapsed() < PAUSE_MAX);
    let mut count = paused.map_or(fresh, |paused| paused.count);
    let mut is_complete = false;

    while let Ok(turn) =
        timeout(call.deadline.left().saturating_sub(TURN), Arc::clone(&service.counts.turn).lock_owned())
            .await
    {
        let view = Arc::clone(&view);
        (count, is_complete) = blocking_for_node(move || {
            let _turn = turn;
            let began = Instant::now();
            loop {
                let is_complete = count.step(&view.state, now)?;
                if is_complete || began.elapsed() >= TURN {
                    return Ok((count, is_complete));
                }
            }
        })
        .await?;
        if is_complete || call.deadline.left() < 2 * TURN {
            break;
        }
    }

    if !is_complete {
        let message = format!("{} % of the state is counted; repeat the call to continue", count.percent());
        *unfinished = Some(Unfinished { of, count, paused_at: Instant::now() });
        return Err(Refused::new(Reason::Overloaded, message));
    }

    let holdings = count.holdings.into_iter().map(|(bureaus, held)| holding(bureaus, held)).collect();
    Ok(v1::CountHoldingsResponse {
        header,
        holdings,
        unowned_names: count.unowned_names.into_iter().collect(),
    })
}

const fn holding([bureau, new_bureau]: [BureauNumber; 2], held: Holding) -> v1::Holding {
    let Holding { data_sets, applications, authorisations, licences } = held;
    v1::Holding {
        bureau: bureau.0,
        new_bureau: new_bureau.0,
        data_sets,
        applications,
        authorisations,
        licences,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_bureaus_calls_wait_for_each_other_and_not_for_another_bureaus() {
        let counts = Counts::default();
        let enter =
            |bureau, is_admin| counts.enter((BureauNumber(bureau), is_admin), Duration::from_millis(1));
        let first = enter(1, false).await;
        assert!(first.is_ok() && enter(1, false).await.is_err());
        assert!(enter(1, true).await.is_ok() && enter(2, false).await.is_ok());
        drop(first);
        assert!(enter(1, false).await.is_ok());
    }
}
