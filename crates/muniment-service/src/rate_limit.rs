//! How much one bureau may write through this node: the rates of `muniment-raft`, counted at the door. And how many reads a second,
//! watches and submit streams it may have there.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use muniment_core::{BureauNumber, Reason};
use muniment_proto::error_report::ErrorReport;
use muniment_proto::metadata;
use muniment_raft::{OverRate, RateLimiter, RateLimits};

use crate::deadline::Deadline;
use crate::refused::{Answer, Refused};

/// How long a stream waits that finds too many before it: the others may go on for ever.
const PLACE_WAIT: Duration = Duration::from_secs(1);
/// How long a refusal is held back.
const HOLD: Duration = Duration::from_millis(500);
/// The shortest time that a client is told to wait.
const RETRY_MIN: Duration = Duration::from_millis(1);

/// The door's buckets. Cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct DoorRates {
    began: Instant,
    /// Held for a few additions.
    limiter: Arc<Mutex<RateLimiter>>,
}

/// Counts as in flight until dropped.
#[derive(Debug)]
pub(crate) struct InFlight {
    rates: DoorRates,
    bureau: BureauNumber,
}

impl Drop for InFlight {
    fn drop(&mut self) {
        self.rates.lock().done(self.bureau);
    }
}

impl DoorRates {
    pub(crate) fn new(limits: RateLimits) -> Self {
        Self { began: Instant::now(), limiter: Arc::new(Mutex::new(RateLimiter::new(limits))) }
    }

    /// Lets a submission pass and counts it, or says when one may.
    ///
    /// # Errors
    /// RATE_LIMITED, with QuotaFailure and RetryInfo.
    pub(crate) fn admit(
        &self,
        bureau: BureauNumber,
        records: usize,
        bytes: usize,
    ) -> Result<InFlight, Refused> {
        let admitted = self.lock().admit(bureau, records, bytes, self.began.elapsed());
        admitted.map_err(|over| limited(over, "this node"))?;
        Ok(InFlight { rates: self.clone(), bureau })
    }

    /// Lets records of a stream pass; those that are under way are counted by [`Self::enter`].
    ///
    /// # Errors
    /// As [`Self::admit`].
    pub(crate) fn pay(&self, bureau: BureauNumber, records: usize, bytes: usize) -> Answer<()> {
        let paid = self.lock().pay(bureau, records, bytes, self.began.elapsed());
        paid.map_err(|over| limited(over, "this node"))
    }

    /// Counts records of a stream that passed as one submission in flight.
    ///
    /// # Errors
    /// As [`Self::admit`].
    pub(crate) fn enter(&self, bureau: BureauNumber) -> Answer<InFlight> {
        let entered = self.lock().enter(bureau, self.began.elapsed());
        entered.map_err(|over| limited(over, "this node"))?;
        Ok(InFlight { rates: self.clone(), bureau })
    }

    fn lock(&self) -> MutexGuard<'_, RateLimiter> {
        self.limiter.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The streams of one sort that run, by bureau. Cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct Places {
    /// Of what sort, for people.
    what: &'static str,
    max: usize,
    /// Held for a look-up and an addition; no bureau stands at 0.
    running: Arc<Mutex<BTreeMap<BureauNumber, usize>>>,
}

/// Counts as a stream until dropped.
#[derive(Debug)]
pub(crate) struct Place {
    places: Places,
    bureau: BureauNumber,
}

impl Places {
    pub(crate) fn new(what: &'static str, max: usize) -> Self {
        Self { what, max, running: Arc::default() }
    }

    /// A place for one more stream of a bureau.
    ///
    /// # Errors
    /// RATE_LIMITED, with QuotaFailure and RetryInfo.
    pub(crate) fn enter(&self, bureau: BureauNumber) -> Result<Place, Refused> {
        let Self { what, max, .. } = *self;
        let mut running = self.lock();
        let own = running.get(&bureau).copied().unwrap_or_default();
        if own >= max {
            let message = format!("bureau {bureau} has reached its limit of {max} {what} at this node");
            return Err(ErrorReport::new(Reason::RateLimited, &message)
                .with(metadata::LIMIT, max)
                .violating(format!("bureau {bureau}"), message)
                .retrying_after(PLACE_WAIT)
                .into());
        }
        running.insert(bureau, own + 1);
        Ok(Place { places: self.clone(), bureau })
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<BureauNumber, usize>> {
        self.running.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        let mut running = self.places.lock();
        if let Some(own) = running.get_mut(&self.bureau) {
            *own -= 1;
            if *own == 0 {
                running.remove(&self.bureau);
            }
        }
    }
}

/// Reads of each bureau a second.
#[derive(Clone, Debug)]
pub(crate) struct ReadRates(DoorRates, u64);

impl ReadRates {
    pub(crate) fn new(per_second: u64) -> Self {
        let limits = RateLimits { records_per_second: per_second, ..RateLimits::default() };
        Self(DoorRates::new(limits), per_second)
    }

    /// Lets a read pass.
    ///
    /// # Errors
    /// RATE_LIMITED, with QuotaFailure and RetryInfo.
    pub(crate) fn pay(&self, bureau: BureauNumber) -> Answer<()> {
        let Self(rates, per_second) = self;
        let paid = rates.lock().pay(bureau, 1, 0, rates.began.elapsed());
        paid.map_err(|over| {
            let message = format!("bureau {bureau} is over {per_second} reads per second at this node");
            let report = ErrorReport::new(Reason::RateLimited, &message).with(metadata::LIMIT, per_second);
            let report = report.violating(format!("bureau {bureau}"), message);
            report.retrying_after(over.retry_after.max(RETRY_MIN)).into()
        })
    }
}

/// Holds back a refusal by rate, at most until `deadline`; any other answer passes.
///
/// A client that asks again at once, whatever it was told, would else have the node spend on refusals the time that the other
/// bureaus' submissions need. What the client waits here it need not wait again.
pub(crate) async fn hold_back<T>(answer: Answer<T>, deadline: Deadline) -> Answer<T> {
    match answer {
        Err(refused) if refused.reason() == Reason::RateLimited => {
            let held = HOLD.min(deadline.left());
            tokio::time::sleep(held).await;
            let left = refused.retry_after().unwrap_or_default().saturating_sub(held);
            Err(refused.into_report().retrying_after(left.max(RETRY_MIN)).into())
        }
        answer => answer,
    }
}

/// A refusal by rate; `place` is where it was counted.
pub(crate) fn limited(over: OverRate, place: &str) -> Refused {
    let OverRate { bureau, limit, retry_after, .. } = over;
    ErrorReport::new(Reason::RateLimited, format!("bureau {bureau} is {over} at {place}"))
        .with(metadata::LIMIT, limit)
        .violating(format!("bureau {bureau}"), over.to_string())
        .retrying_after(retry_after.max(RETRY_MIN))
        .into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_refusal_by_rate_is_held_back_no_longer_than_the_call_may_take() {
        let refused = Refused::new(Reason::RateLimited, "over its rate");
        let answered = hold_back::<()>(Err(refused), Deadline::after(Duration::ZERO));
        let answered = tokio::time::timeout(HOLD, answered).await.expect("the call's time was over");
        assert_eq!(answered.expect_err("it stays refused").reason(), Reason::RateLimited);
    }
}
