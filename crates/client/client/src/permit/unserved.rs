//! Corrects a permit's record that has landed although its caller got no permit.

use std::sync::Arc;
use std::time::Duration;

use muniment_core::{Reason, record};
use muniment_proto::error_code::{Written, written_of};
use muniment_proto::submission::Level;
use tokio::runtime::Handle;
use tokio::time::{sleep, timeout};

use crate::client::Client;
use crate::error::{Class, Error};
use crate::prepared::Prepared;

/// The most corrections in the background.
pub(super) const TASKS_MAX: usize = 4_096;
const PATIENCE: Duration = Duration::from_mins(10);
const PAUSE: Duration = Duration::from_secs(1);
const REASON: &str = "the service got no permit";

/// A submission that is under way. If this is dropped, a background task finds its outcome and corrects it.
pub(super) struct Unserved<'a> {
    client: &'a Client,
    prepared: Option<&'a Prepared>,
}

impl<'a> Unserved<'a> {
    pub(super) const fn new(client: &'a Client, prepared: &'a Prepared) -> Self {
        Self { client, prepared: Some(prepared) }
    }

    /// Nothing is left to correct.
    pub(super) fn dismiss(mut self) {
        self.prepared = None;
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
        let Some(prepared) = self.prepared.cloned() else { return };
        let client = self.client.clone();

        let slot = Arc::clone(&client.permits().corrections).try_acquire_owned();
        let (Ok(runtime), Ok(slot)) = (Handle::try_current(), slot) else {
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

/// Only a resend can settle the outcome: a lookup could miss an attempt that is still on its way.
async fn correct(client: &Client, prepared: &Prepared) -> Result<(), Error> {
    let submitted = match until_available(|| client.submit(prepared, Level::Committed)).await {
        Err(error) if error.reason() == Some(Reason::ConditionFailed) => return Ok(()),
        submitted => submitted?,
    };
    let Some(place) = submitted.place else { return Ok(()) };

    let record = record::decode(&prepared.record.bytes, None)?;
    until_available(|| client.correct_unserved(&record, place.leaf, REASON)).await.map(drop)
}

async fn until_available<T, F: Future<Output = Result<T, Error>>>(call: impl Fn() -> F) -> Result<T, Error> {
    loop {
        match call().await {
            Err(error) if error.class() == Class::Unavailable => sleep(PAUSE).await,
            done => return done,
        }
    }
}
