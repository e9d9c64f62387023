//! Checks an access before it happens, and dates its record so that the ledger judges it alike.
//!
//! A revocation applies from when the leader accepted it, which is before any check can see it. So the member
//! judges at a settled instant, which precedes every change that it has not seen.

use muniment_core::v1::record::Body;
use muniment_core::v1::{Record, Time};
use muniment_core::{Flag, Reason, RecordError, UnixMillis, Verdict};
use muniment_proto::FieldError;
use muniment_proto::v1::check_access_request::Access;
use muniment_proto::v1::{CheckAccessRequest, CheckAccessResponse, LicenceStatus};

use crate::client::{Client, malformed};
use crate::error::Error;

/// A purpose that no grant lists, so it gets A08 exactly if the grant limits purposes. It is never recorded.
const UNLISTED_PURPOSE: &str = "muniment:unstated";

/// The result of [`Client::check_and_date`]. It rests on one member's word.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct CheckedAccess {
    /// The record with its time. Submit this one.
    pub record: Record,
    /// The flags that the check found.
    pub verdict: Verdict,
    /// Whether the grant limits purposes, but the access states none. The rules raise no flag for that.
    pub is_purpose_missing: bool,
}

impl CheckedAccess {
    /// Whether the check found no flags.
    #[must_use]
    pub fn is_allowed(&self) -> bool {
        self.verdict == Verdict::NONE
    }
}

impl Client {
    /// Checks an access, a delivery or the use of a licence that is about to happen, and returns its record,
    /// dated as it was judged. A revocation that the check did not see does not flag that record.
    ///
    /// Nothing is recorded. The check is linearizable, so it needs a majority.
    ///
    /// The check gives L01 to an unknown licence too, whose record gets no flag. [`Self::check_licence`] tells why a
    /// licence is not valid.
    ///
    /// # Errors
    /// [`Error::Record`] if the record has a time already, or is of another kind. Otherwise as for any read.
    ///
    /// # Examples
    /// ```no_run
    /// # async fn run(client: muniment_client::Client, grant: u64) -> Result<(), Box<dyn std::error::Error>> {
    /// use muniment_core::v1;
    /// use muniment_proto::submission::Level;
    ///
    /// let planned = v1::Record {
    ///     actor: Some(v1::Actor { system: "system:gateway".into(), ..Default::default() }),
    ///     body: Some(v1::record::Body::AccessExecuted(v1::AccessExecuted {
    ///         side: v1::Side::Provider.into(),
    ///         exchange: "request-1".into(),
    ///         authorisation: Some(v1::Leaf { index: grant }),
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
    /// let checked = client.check_and_date(planned).await?;
    /// if checked.is_allowed() && !checked.is_purpose_missing {
    ///     // Serve the data here.
    ///     client.submit(&client.prepare(checked.record)?, Level::Committed).await?;
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn check_and_date(&self, mut record: Record) -> Result<CheckedAccess, Error> {
        let request = request_for(&record)?;

        let mut is_purpose_missing = false;
        let (verdict, time) = match with_unlisted_purpose(&request) {
            None => self.judge(request).await?,
            Some(probe) => {
                let (verdict, time) = self.judge(probe).await?;
                is_purpose_missing = verdict.has(Flag::A08);
                if is_purpose_missing { self.judge(request).await? } else { (verdict, time) }
            }
        };

        record.occurred_at = Some(time);
        Ok(CheckedAccess { record, verdict, is_purpose_missing })
    }

    /// A member's verdict, and the time for the record.
    async fn judge(&self, request: CheckAccessRequest) -> Result<(Verdict, Time), Error> {
        let (mut verdict, response) = self.verdict_for(request).await?;
        if response.licence_status() == LicenceStatus::Unknown {
            verdict = verdict.with(Flag::L01);
        }

        Ok((verdict, Time::at(UnixMillis(response.judged_at_ms))))
    }

    /// A member's response, which must have a verdict.
    pub(crate) async fn verdict_for(
        &self,
        request: CheckAccessRequest,
    ) -> Result<(Verdict, CheckAccessResponse), Error> {
        let reply = Box::pin(self.check_access_reply(request)).await?;
        let Some(verdict) = &reply.response.verdict else {
            return Err(malformed("CheckAccess", &reply.member.address, FieldError::missing("verdict")));
        };

        Ok((Verdict(verdict.bits), reply.response))
    }
}

pub(crate) fn invalid(field: &str, detail: &str) -> RecordError {
    RecordError { reason: Reason::InvalidRecord, field: field.to_owned(), detail: detail.to_owned() }
}

pub(crate) fn request_for(record: &Record) -> Result<CheckAccessRequest, RecordError> {
    if record.occurred_at.is_some() {
        return Err(invalid("occurred_at", "is set by the check: leave it out"));
    }

    let access = match record.body.clone() {
        Some(Body::AccessExecuted(body)) => Access::AccessExecuted(body),
        Some(Body::DataDelivered(body)) => Access::DataDelivered(body),
        Some(Body::LicenceUsed(body)) => Access::LicenceUsed(body),
        _ => return Err(invalid("body", "must be an access, a delivery or the use of a licence")),
    };
    Ok(CheckAccessRequest {
        access: Some(access),
        actor: record.actor.clone(),
        visibility: record.visibility,
        supervisor: record.supervisor,
        stream: record.stream.clone(),
        settle: true,
        ..CheckAccessRequest::default()
    })
}

/// `None` unless the request is for an access without a purpose.
fn with_unlisted_purpose(request: &CheckAccessRequest) -> Option<CheckAccessRequest> {
    let mut probe = request.clone();
    match &mut probe.access {
        Some(Access::AccessExecuted(access)) if access.purpose.is_empty() => {
            UNLISTED_PURPOSE.clone_into(&mut access.purpose);
            Some(probe)
        }
        _ => None,
    }
}
