//! No record, no data: records an access or a licence's use before it is served, and only if it is allowed
//! (`docs/clients/README.md`, "Permits").

mod denial;
mod grants;
mod unserved;

use std::sync::Arc;
use std::time::Duration;

use muniment_core::v1::record::Body;
use muniment_core::v1::{Outcome, Record, Time};
use muniment_core::{Condition, LeafIndex, Reason, UnixMillis, not_served};
use muniment_proto::header::Freshness;
use muniment_proto::record_filter::RecordName;
use muniment_proto::submission::Level;
use thiserror::Error;
use tokio::sync::Semaphore;
use tokio::time::{sleep, timeout};

pub use self::denial::Denial;
use self::grants::{Grants, Search};
use self::unserved::Unserved;
use crate::checked_access::{invalid, request_for};
use crate::client::{Client, malformed};
use crate::error::Error;
use crate::submit::Submitted;

/// How often one call submits its record.
const SUBMISSIONS_MAX: usize = 3;
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// An access or a licence's use that is allowed and recorded. Serve it now, and once.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Permit {
    /// The record's leaf.
    pub leaf: LeafIndex,
    /// The record, with its time and its citation.
    pub record: Record,
    /// Its acknowledgement, and its receipt if it has one.
    pub submitted: Submitted,
}

/// Why there is no permit. In either case, serve nothing.
#[derive(Debug, Error)]
pub enum PermitError {
    /// The rules do not allow it.
    #[error("{0}")]
    Denied(Box<Denial>),
    /// The ledger could not be asked, or refused the call.
    #[error(transparent)]
    Failed(#[from] Error),
}

/// What the permits of one client share.
pub(crate) struct Permits {
    grants: Grants,
    /// Counts the permits that are under way or being corrected.
    unsettled: Arc<Semaphore>,
}

impl Default for Permits {
    fn default() -> Self {
        Self { grants: Grants::default(), unsettled: Arc::new(Semaphore::new(unserved::UNSETTLED_MAX)) }
    }
}

impl Client {
    /// Records an access or a licence's use if the rules allow it. Serve only after this has succeeded.
    ///
    /// It dates the record, and cites its grant unless it has a citation. Concurrent callers cannot exceed a quota, and
    /// no revocation can come between the decision and the record.
    ///
    /// If the record lands but the caller gets no permit, because the outcome stays unknown or this future is dropped, a
    /// background task corrects it as not served.
    ///
    /// # Errors
    /// [`PermitError::Denied`] says why it is not allowed, and the attempt is recorded. Below rules version 6, the reason
    /// is `INVALID_REQUEST`. Otherwise as [`Self::submit`].
    ///
    /// # Examples
    /// ```no_run
    /// # async fn run(client: muniment_client::Client) -> Result<(), Box<dyn std::error::Error>> {
    /// # fn load() -> Option<String> { None }
    /// use muniment_core::v1;
    /// use muniment_proto::submission::Level;
    ///
    /// let planned = v1::Record {
    ///     actor: Some(v1::Actor { system: "system:registry".into(), ..Default::default() }),
    ///     body: Some(v1::record::Body::AccessExecuted(v1::AccessExecuted {
    ///         side: v1::Side::Provider.into(),
    ///         exchange: "request-1".into(),
    ///         provider: "bureau:hefei".into(),
    ///         consumer: "bureau:bozhou".into(),
    ///         data_set: "dataset:vaccinations".into(),
    ///         purpose: "care".into(),
    ///         rows: 1,
    ///         ..Default::default()
    ///     })),
    ///     ..Default::default()
    /// };
    ///
    /// let permit = client.permit(planned, Level::Cosigned).await?;
    /// match load() {
    ///     Some(row) => println!("{row}"),
    ///     None => drop(client.not_served(permit.leaf, "the database is down").await?),
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn permit(&self, planned: Record, wait_for: Level) -> Result<Permit, PermitError> {
        let planned = as_served(planned)?;
        let search = Search::of(&planned);

        let mut record = Box::pin(self.cite_likely(&planned, search.as_ref())).await?;
        let mut time = self.ledger_time();
        let mut submissions = 0;

        loop {
            record.occurred_at = Some(Time::at(time));
            submissions += 1;

            let refused = match Box::pin(self.record_if_allowed(record, wait_for)).await {
                Err(error) if error.reason() == Some(Reason::ConditionFailed) => error,
                done => return Ok(done?),
            };

            // The grant or the clock may have been out of date.
            let unconfirmed;
            (record, unconfirmed) = self.cite(&planned, search.as_ref()).await?;
            let (verdict, check) = self.verdict_for(request_for(&record).map_err(Error::from)?).await?;
            time = UnixMillis(check.judged_at_ms);

            if let Some(mut denial) = Denial::of(verdict, &check, &record, unconfirmed) {
                denial.attempt = self.record_attempt(&denial, record, time, wait_for).await;
                return Err(PermitError::Denied(Box::new(denial)));
            }
            if submissions == SUBMISSIONS_MAX {
                return Err(refused.into());
            }
        }
    }

    /// Corrects the record of a [`Permit`] under which nothing was served. That frees its rows.
    ///
    /// # Errors
    /// [`Error::Record`] if the leaf cannot be a permit of this bureau. Otherwise as [`Self::get`] and [`Self::submit`].
    /// Calling it again is harmless.
    pub async fn not_served(&self, leaf: LeafIndex, reason: &str) -> Result<Submitted, Error> {
        let found = Box::pin(self.get(RecordName::Leaf(leaf), Freshness::Linearizable)).await?;
        let is_permit = self.bureau().is_some_and(|bureau| not_served::may_be_permit(&found.stub, bureau));

        let Some(record) = found.record.filter(|_| is_permit) else {
            let detail =
                "is no access or licence's use of this bureau without flags: give the leaf of a permit";
            return Err(invalid("corrected.target", detail).into());
        };
        self.correct_unserved(&record, leaf, reason).await
    }

    /// Waits until no permit is under way or being corrected, or for the client's deadline. Call it before the
    /// process ends: the client and its clones give no further permits.
    pub async fn finish_corrections(&self) {
        self.permits().unsettled.close();

        let finished = async {
            while self.permits().unsettled.available_permits() < unserved::UNSETTLED_MAX {
                sleep(POLL_INTERVAL).await;
            }
        };

        if timeout(self.caller().deadline, finished).await.is_err() {
            tracing::warn!("records that were not served may stay uncorrected");
        }
    }

    async fn correct_unserved(
        &self,
        record: &Record,
        leaf: LeafIndex,
        reason: &str,
    ) -> Result<Submitted, Error> {
        let mut correction = not_served::correction(record, leaf, reason).ok_or_else(other_kind)?;
        correction.occurred_at = Some(Time::at(self.ledger_time()));

        Box::pin(self.submit(&self.prepare(correction)?, Level::Cosigned)).await
    }

    async fn record_if_allowed(&self, record: Record, wait_for: Level) -> Result<Permit, Error> {
        let mut prepared = self.prepare(record.clone())?;
        prepared.request_id = prepared.request_id.with_condition(Condition::Allowed);
        if wait_for == Level::Cosigned {
            self.pins().check_writable()?;
        }

        let unserved = Unserved::new(self, &prepared)?;
        let submitted = match self.submit(&prepared, wait_for).await {
            Ok(submitted) => submitted,
            Err(error) => {
                unserved.end_with(&error);
                return Err(error);
            }
        };

        let missing = || malformed("Submit", "its member", muniment_proto::FieldError::missing("leaf_index"));
        let leaf = submitted.place.ok_or_else(missing)?.leaf;

        unserved.dismiss();
        Ok(Permit { leaf, record, submitted })
    }

    /// The denial stands whether or not this succeeds.
    async fn record_attempt(
        &self,
        denial: &Denial,
        record: Record,
        time: UnixMillis,
        wait_for: Level,
    ) -> Option<Submitted> {
        let attempt = Record { occurred_at: Some(Time::at(time)), ..denial.attempt_of(record)? };

        let recorded = async { Box::pin(self.submit(&self.prepare(attempt)?, wait_for)).await }.await;
        recorded.inspect_err(|error| tracing::warn!(%error, "cannot record a denied attempt")).ok()
    }
}

/// The planned record as it will be once it is served.
fn as_served(mut planned: Record) -> Result<Record, Error> {
    if planned.occurred_at.is_some() {
        return Err(invalid("occurred_at", "is set by the permit: leave it out").into());
    }
    if planned.stream.is_some() {
        return Err(invalid("stream", "would have a gap after each denial: leave it out").into());
    }

    match &mut planned.body {
        Some(Body::AccessExecuted(access)) => match access.outcome() {
            Outcome::Unspecified | Outcome::Succeeded => access.set_outcome(Outcome::Succeeded),
            Outcome::Refused | Outcome::Failed => {
                let detail = "needs no permit unless it succeeds: submit the record instead";
                return Err(invalid("access_executed.outcome", detail).into());
            }
        },
        Some(Body::LicenceUsed(_)) => {}
        _ => return Err(other_kind()),
    }
    Ok(planned)
}

fn other_kind() -> Error {
    invalid("body", "must be an access or the use of a licence").into()
}
