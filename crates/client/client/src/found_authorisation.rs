//! Finds the grant that an access should cite.

use muniment_core::v1::Record;
use muniment_core::{LeafIndex, Verdict};
use muniment_proto::FieldError;
use muniment_proto::header::Freshness;
use muniment_proto::v1::{CheckAccessRequest, FindAuthorisationRequest};

use crate::call::{Purpose, Reply};
use crate::checked_access::request_for;
use crate::client::{Client, malformed};
use crate::error::Error;

/// The result of [`Client::find_authorisation`]. It rests on one member's word.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct FoundAuthorisation {
    /// The newest grant that covers the access, or else the closest. `None` if the parties have none for the data.
    pub leaf: Option<LeafIndex>,
    /// The flags that the record would get with that citation. The grant covers it only if there are none.
    pub verdict: Verdict,
    /// A closer grant that another party gave to the provider. Cite it instead if the provider passes on that
    /// party's data, and ignore it if the data is the provider's own.
    pub unconfirmed: Option<LeafIndex>,
}

impl Client {
    /// Finds the grant for an access or a delivery, at the record's time or else now. Cite it, and then use
    /// [`Self::check_and_date`] for an access that is about to happen.
    ///
    /// # Errors
    /// As for any read.
    pub async fn find_authorisation(
        &self,
        record: &Record,
        freshness: Freshness,
    ) -> Result<FoundAuthorisation, Error> {
        const CALL: &str = "FindAuthorisation";
        let undated = request_for(&Record { occurred_at: None, ..record.clone() })?;
        let check =
            CheckAccessRequest { occurred_at: record.occurred_at, stale_ok: freshness.into(), ..undated };

        let request = FindAuthorisationRequest { check: Some(check) };
        let reply = self.call(CALL, Purpose::Read, request, |mut ledger, request| async move {
            ledger.find_authorisation(request).await
        });
        let Reply { response, member } = Box::pin(reply).await?;

        self.header(CALL, &member.address, response.header)?;
        let Some(verdict) = response.verdict else {
            return Err(malformed(CALL, &member.address, FieldError::missing("verdict")));
        };

        let leaf = response.authorisation.map(|leaf| LeafIndex(leaf.index));
        let unconfirmed = response.unconfirmed.map(|leaf| LeafIndex(leaf.index));
        Ok(FoundAuthorisation { leaf, verdict: Verdict(verdict.bits), unconfirmed })
    }
}
