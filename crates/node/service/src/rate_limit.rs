//! Per-bureau limits at this node: the write rates of `muniment-raft`, checked at ingress, and the limits on
//! reads, watches and submit streams.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use muniment_core::{BureauNumber, Reason};
use muniment_proto::error_report::ErrorReport;
use muniment_proto::metadata;
use muniment_raft::{OverRate, RateLimiter, RateLimits};
use parking_lot::{Mutex, MutexGuard};

use crate::deadline::Deadline;
use crate::refused::{ApiResult, Refused};

/// The retry delay for a stream that finds no free slot. It is fixed, because open streams may never end.
const SLOT_RETRY_AFTER: Duration = Duration::from_secs(1);
const REFUSAL_DELAY: Duration = Duration::from_millis(500);
const RETRY_MIN: Duration = Duration::from_millis(1);

/// The token buckets that are checked at ingress. Cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct IngressRates {
    started: Instant,
    /// Locked only for a few additions.
    limiter: Arc<Mutex<RateLimiter>>,
}

/// Counts as in flight until dropped.
#[derive(Debug)]
pub(crate) struct InFlight {
    rates: IngressRates,
    bureau: BureauNumber,
}

impl Drop for InFlight {
    fn drop(&mut self) {
        self.rates.lock().done(self.bureau);
    }
}

impl IngressRates {
    pub(crate) fn new(limits: RateLimits) -> Self {
        Self { started: Instant::now(), limiter: Arc::new(Mutex::new(RateLimiter::new(limits))) }
    }

    /// Charges a submission to its bureau's rate and counts it as in flight, or fails with RATE_LIMITED.
    pub(crate) fn admit(
        &self,
        bureau: BureauNumber,
        records: usize,
        bytes: usize,
    ) -> Result<InFlight, Refused> {
        let admitted = self.lock().admit(bureau, records, bytes, self.started.elapsed());
        admitted.map_err(|over| limited(over, "this node"))?;
        Ok(InFlight { rates: self.clone(), bureau })
    }

    /// Charges a stream's records to their bureau's rate. [`Self::enter`] counts them as in flight.
    pub(crate) fn charge(&self, bureau: BureauNumber, records: usize, bytes: usize) -> ApiResult<()> {
        let charged = self.lock().pay(bureau, records, bytes, self.started.elapsed());
        charged.map_err(|over| limited(over, "this node"))
    }

    /// Counts a stream's records, already charged, as one submission in flight, or fails with RATE_LIMITED.
    pub(crate) fn enter(&self, bureau: BureauNumber) -> ApiResult<InFlight> {
        let entered = self.lock().enter(bureau, self.started.elapsed());
        entered.map_err(|over| limited(over, "this node"))?;
        Ok(InFlight { rates: self.clone(), bureau })
    }

    fn lock(&self) -> MutexGuard<'_, RateLimiter> {
        self.limiter.lock()
    }
}

/// Counts the open streams of one kind, by bureau. Cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct StreamSlots {
    /// The kind of stream, for error messages.
    kind: &'static str,
    max: usize,
    /// Locked only to update one count. A count that reaches 0 is removed.
    running: Arc<Mutex<BTreeMap<BureauNumber, usize>>>,
}

/// Counts as a stream until dropped.
#[derive(Debug)]
pub(crate) struct StreamSlot {
    slots: StreamSlots,
    bureau: BureauNumber,
}

impl StreamSlots {
    pub(crate) fn new(kind: &'static str, max: usize) -> Self {
        Self { kind, max, running: Arc::default() }
    }

    /// Takes a slot for one more stream of a bureau, or fails with RATE_LIMITED.
    pub(crate) fn acquire(&self, bureau: BureauNumber) -> Result<StreamSlot, Refused> {
        let Self { kind, max, .. } = *self;
        let mut running = self.lock();
        let count = running.get(&bureau).copied().unwrap_or_default();
        if count >= max {
            let message = format!("bureau {bureau} has reached its limit of {max} {kind} at this node");
            return Err(ErrorReport::new(Reason::RateLimited, &message)
                .with(metadata::LIMIT, max)
                .violating(format!("bureau {bureau}"), message)
                .retrying_after(SLOT_RETRY_AFTER)
                .into());
        }

        running.insert(bureau, count + 1);
        Ok(StreamSlot { slots: self.clone(), bureau })
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<BureauNumber, usize>> {
        self.running.lock()
    }
}

impl Drop for StreamSlot {
    fn drop(&mut self) {
        let mut running = self.slots.lock();
        if let Some(count) = running.get_mut(&self.bureau) {
            *count -= 1;
            if *count == 0 {
                running.remove(&self.bureau);
            }
        }
    }
}

/// Limits each bureau's reads per second.
#[derive(Clone, Debug)]
pub(crate) struct ReadRates(IngressRates, u64);

impl ReadRates {
    pub(crate) fn new(per_second: u64) -> Self {
        let limits = RateLimits { records_per_second: per_second, ..RateLimits::default() };
        Self(IngressRates::new(limits), per_second)
    }

    /// Charges one read to a bureau's rate, or fails with RATE_LIMITED.
    pub(crate) fn charge(&self, bureau: BureauNumber) -> ApiResult<()> {
        let Self(rates, per_second) = self;
        let charged = rates.lock().pay(bureau, 1, 0, rates.started.elapsed());
        charged.map_err(|over| {
            let message = format!("bureau {bureau} is over {per_second} reads per second at this node");
            let report = ErrorReport::new(Reason::RateLimited, &message).with(metadata::LIMIT, per_second);
            let report = report.violating(format!("bureau {bureau}"), message);
            report.retrying_after(over.retry_after.max(RETRY_MIN)).into()
        })
    }
}

/// Delays a rate limit refusal, at most until `deadline`. Any other result is returned at once.
///
/// Otherwise a client that ignores the retry delay could make the node spend on refusals the time that other
/// bureaus' submissions need. The time waited here is subtracted from the retry delay.
pub(crate) async fn delay_if_limited<T>(result: ApiResult<T>, deadline: Deadline) -> ApiResult<T> {
    match result {
        Err(refused) if refused.reason() == Reason::RateLimited => {
            let delay = REFUSAL_DELAY.min(deadline.left());
            tokio::time::sleep(delay).await;
            let left = refused.retry_after().unwrap_or_default().saturating_sub(delay);
            Err(refused.into_report().retrying_after(left.max(RETRY_MIN)).into())
        }
        result => result,
    }
}

/// Builds a rate limit refusal. `location` names the node that enforced the limit.
pub(crate) fn limited(over: OverRate, location: &str) -> Refused {
    let OverRate { bureau, limit, retry_after, .. } = over;
    ErrorReport::new(Reason::RateLimited, format!("bureau {bureau} is {over} at {location}"))
        .with(metadata::LIMIT, limit)
        .violating(format!("bureau {bureau}"), over.to_string())
        .retrying_after(retry_after.max(RETRY_MIN))
        .into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_rate_limit_refusal_is_not_delayed_past_the_deadline() {
        let refused = Refused::new(Reason::RateLimited, "over its rate");
        let result = delay_if_limited::<()>(Err(refused), Deadline::after(Duration::ZERO));
        let result = tokio::time::timeout(REFUSAL_DELAY, result).await.expect("the call's time was over");
        assert_eq!(result.expect_err("it stays refused").reason(), Reason::RateLimited);
    }
}
