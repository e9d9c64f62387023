//! The one way in which commands submit a record, so that a repeated command writes nothing twice.
//!
//! A record is saved before it is sent, and forgotten once the user has its result. If a command finds that an
//! earlier run has left the same record, it sends that one. The ledger then recognises the duplicate.
//!
//! Approvals and the bindings and revocations of keys do not need this: the rules count each only once.

mod guarded;
mod intent;
mod unconfirmed;

use muniment_client::{Client, Error, Prepared, Submitted};
use muniment_core::Reason;
use muniment_io::{console, now};
use muniment_proto::header::Freshness;
use muniment_proto::record_filter::RecordName;
use muniment_proto::submission::Level;

pub(super) use self::guarded::guarded;
use self::intent::Intent;
pub(super) use self::intent::Origin;
use self::unconfirmed::Unconfirmed;

/// After this long, a saved record that is not in the ledger never will be: its request ID has expired several
/// times over. Sending it then would backdate it.
const RESEND_MS_MAX: u64 = 10 * 60 * 1_000;

/// A record that is in the ledger. Until [`Self::confirm`], a repeated command finds it.
#[must_use]
pub(super) struct Submission {
    /// What was sent, which may be an earlier run's record.
    pub(super) prepared: Prepared,
    pub(super) submitted: Submitted,
    /// Whether an earlier run had written it.
    pub(super) is_repeated: bool,
    saved: Unconfirmed,
}

impl Submission {
    /// Submits a record, or the same one that an earlier run has left.
    pub(super) async fn send(
        client: &Client,
        new: &Prepared,
        origin: Origin,
        wait_for: Level,
    ) -> anyhow::Result<Self> {
        let intent = Intent::of(new, origin)?;
        let earlier = Box::pin(earlier_attempt(client, &intent)).await?;

        let is_resent = earlier.is_some();
        let (saved, prepared) = match earlier {
            Some(earlier) => earlier,
            None => (Unconfirmed::save(client, &intent, new)?, new.clone()),
        };

        let submitted = match Box::pin(client.submit(&prepared, wait_for)).await {
            Ok(submitted) => submitted,
            Err(error) => {
                // Only the rules' refusal shows that an earlier attempt has failed too.
                let is_refused =
                    matches!(error.reason(), Some(Reason::DecisionRefused | Reason::ConditionFailed));
                if is_refused || !is_resent && wrote_nothing(&error) {
                    saved.forget()?;
                }
                return Err(error.into());
            }
        };

        let is_repeated = is_resent && submitted.duplicate;
        Ok(Self { prepared, submitted, is_repeated, saved })
    }

    /// Closes the saved file, so that a command can keep more submissions than it may open files.
    pub(super) fn close(&mut self) {
        self.saved.unlock();
    }

    /// Forgets the record, and says if it was written before. Call it once the result is printed.
    pub(super) fn confirm(self) -> anyhow::Result<()> {
        if let Some(place) = self.submitted.place.filter(|_| self.is_repeated) {
            console::note(format_args!(
                "an earlier run of this command had written leaf {}, so it was not written again. For a second \
                 record, run the command once more",
                place.leaf
            ))?;
        }
        self.forget()
    }

    /// As [`Self::confirm`], for a command that tells the user itself.
    pub(super) fn forget(self) -> anyhow::Result<()> {
        self.saved.forget()
    }
}

/// The same record from a run that never showed its result, unless it has certainly failed.
async fn earlier_attempt(
    client: &Client,
    intent: &Intent,
) -> anyhow::Result<Option<(Unconfirmed, Prepared)>> {
    let Some((saved, prepared)) = Unconfirmed::find(client, intent)? else { return Ok(None) };
    if prepared.request_id.time().0.abs_diff(now().0) <= RESEND_MS_MAX {
        return Ok(Some((saved, prepared)));
    }

    match client.get(RecordName::Digest(prepared.digest), Freshness::Linearizable).await {
        Ok(_) => Ok(Some((saved, prepared))),
        Err(error) if error.reason() == Some(Reason::NotFound) => saved.forget().map(|()| None),
        Err(error) => Err(error.into()),
    }
}

fn wrote_nothing(error: &Error) -> bool {
    let is_turned_away =
        matches!(error, Error::Refused(_) | Error::Unreachable { .. } | Error::CertificateRefused { .. });
    let may_have_written =
        matches!(error.reason(), Some(Reason::OutcomeUnknown | Reason::Internal | Reason::RequestIdReused));
    is_turned_away && !may_have_written
}
