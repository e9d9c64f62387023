//! Corrects a permit's record that has landed although its caller got no permit.

use std::sync::Arc;
use std::time::Duration;

use muniment_core::{LeafIndex, Reason, record};
use muniment_proto::error_code::{Written, written_of};
use muniment_proto::header::Freshness;
use muniment_proto::record_filter::RecordName;
use muniment_proto::submission::Level;
use tokio::runtime::Handle;
use tokio::sync::{OwnedSemaphorePermit, TryAcquireError};
use tokio::time::{sleep, timeout};

use crate::client::Client;
use crate::error::{Class, Error};
use crate::prepared::Prepared;

/// The most permits that are under way or being corrected.
pub(super) const UNSETTLED_MAX: usize = 16_384;
const PATIENCE: Duration = Duration::from_mins(10);
const PAUSE: Duration = Duration::from_secs(1);
const REASON: &str = "the service got no permit";

/// A submission that is under way. If this is dropped, a background task finds its outcome and corrects it.
pub(super) struct Unserved<'a> {
    client: &'a Client,
    prepared: &'a Prepared,
    slot: Option<OwnedSemaphorePermit>,
}

impl<'a> Unserved<'a> {
    /// Fails if the record could not be corrected later.
    pub(super) fn new(client: &'a Client, prepared: &'a Prepared) -> Result<Self, Error> {
        let slot = Arc::clone(&client.permits().unsettled).try_acquire_owned().map_err(|error| {
            let last = match error {
                TryAcquireError::Closed => "the client is ending".to_owned(),
                TryAcquireError::NoPermits => {
                    format!("{UNSETTLED_MAX} earlier permits still wait for their outcomes")
                }
            };
            Error::Unreachable { call: "Submit", waited: Duration::ZERO, last }
        })?;

        Ok(Self { client, prepared, slot: Some(slot) })
    }

    /// Nothing is left to correct.
    pub(super) fn dismiss(mut self) {
        self.slot = None;
    }

    pub(super) fn end_with(self, error: &Error) {
        if is_unwritten(error) {
            self.dismiss();
        }
    }
}

/// Whether an error proves that no attempt has written. One from a later call, such as for the receipt, does not.
fn is_unwritten(error: &Error) -> bool {
    match error {
        // An expired request ID says nothing about the attempts before it.
        Error::Refused(refusal) => {
            let reason = refusal.report.reason;
            refusal.call == "Submit" && written_of(reason) == Written::Nothing && reason != Reason::Expired
        }
        Error::Unreachable { call, .. } | Error::CertificateRefused { call, .. } => *call == "Submit",
        _ => false,
    }
}

impl Drop for Unserved<'_> {
    fn drop(&mut self) {
        let Some(slot) = self.slot.take() else { return };
        let client = self.client.clone();
        let prepared = self.prepared.clone();

        let Ok(runtime) = Handle::try_current() else {
            return tracing::warn!(digest = %prepared.digest, "cannot correct a record that was not served");
        };

        runtime.spawn(async move {
            let digest = prepared.digest;
            match timeout(PATIENCE, Box::pin(correct(&client, &prepared))).await {
                Ok(Ok(())) => {}
                Ok(Err(error)) => {
                    tracing::warn!(%digest, %error, "cannot correct a record that was not served")
                }
                Err(_) => tracing::warn!(%digest, "no time is left to correct a record that was not served"),
            }
            drop(slot);
        });
    }
}

async fn correct(client: &Client, prepared: &Prepared) -> Result<(), Error> {
    let Some(leaf) = until_available(|| settle(client, prepared)).await? else { return Ok(()) };

    let record = record::decode(&prepared.record.bytes, None)?;
    until_available(|| client.correct_unserved(&record, leaf, REASON)).await.map(drop)
}

/// The record's leaf, if it is in the ledger. Until its request ID expires, only a resend can tell: a lookup could miss an
/// attempt that is still on its way.
async fn settle(client: &Client, prepared: &Prepared) -> Result<Option<LeafIndex>, Error> {
    let refused = match client.submit_once(prepared, Level::Committed).await {
        Ok(submitted) => return Ok(submitted.place.map(|place| place.leaf)),
        Err(error) => error,
    };

    match refused.reason() {
        Some(Reason::ConditionFailed) => Ok(None),
        Some(Reason::Expired | Reason::ClientClock) => {
            match client.get(RecordName::Digest(prepared.digest), Freshness::Linearizable).await {
                Err(error) if error.reason() == Some(Reason::NotFound) => Ok(None),
                found => Ok(Some(found?.leaf)),
            }
        }
        _ => Err(refused),
    }
}

async fn until_available<T, F: Future<Output = Result<T, Error>>>(call: impl Fn() -> F) -> Result<T, Error> {
    loop {
        match call().await {
            Err(error) if error.class() == Class::Unavailable => sleep(PAUSE).await,
            done => return done,
        }
    }
}
