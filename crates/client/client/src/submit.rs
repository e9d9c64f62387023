//! Unary writes.

use bytes::Bytes;
use muniment_core::{Condition, Hash, Reason, RequestId, UnixMillis};
use muniment_proto::header::Freshness;
use muniment_proto::record_filter::RecordName;
use muniment_proto::submission::Level;
use muniment_proto::submitted::{Place, ResultError, SubmittedRecord};
use muniment_proto::{FieldError, metadata, v1};

use crate::call::{Reply, Route};
use crate::client::{Client, malformed, refuted};
use crate::error::{Class, Error};
use crate::evidence::EvidenceError;
use crate::member::Bureau;
use crate::prepared::{Batch, Prepared};
use crate::reads::VerifiedReceipt;
use crate::record::LedgerRecord;

/// A record that is in the ledger.
#[derive(Clone, Debug)]
pub struct Submitted {
    /// Its position in the ledger. `None` if that is unknown, or its stream position has other content.
    pub place: Option<Place>,
    /// The level reached: [`Level::Committed`] is an acknowledgement, [`Level::Cosigned`] has a receipt.
    pub level: Level,
    /// Whether it was already in the ledger.
    pub duplicate: bool,
    /// The receipt, verified; from [`Client::submit`] at [`Level::Cosigned`], and
    /// [`Client::submit_stream_with_receipts`].
    pub receipt: Option<VerifiedReceipt>,
    /// The new request ID, if the caller's was too old or ahead of the ledger's time.
    pub renewed: Option<RequestId>,
}

impl Client {
    /// Appends a record. Waiting for [`Level::Cosigned`] is best effort: near the deadline, the call returns
    /// the level that was reached.
    ///
    /// A request ID may be minutes from the ledger's time, because this machine's clock is wrong or the first
    /// attempt was long ago. The client then looks the record up, and submits it under a new ID if it is
    /// missing. This can duplicate the record in one case: an earlier attempt has waited for a majority all
    /// that time, and is committed just after the lookup.
    ///
    /// # Errors
    /// For [`Error::Refused`], the reason says whether anything was written. After [`Error::OutcomeUnknown`],
    /// submit the same record again. After an evidence error, the record may be in the ledger, but its
    /// receipt is invalid.
    ///
    /// # Examples
    /// ```no_run
    /// # async fn run(client: muniment_client::Client, record: muniment_core::v1::Record)
    /// # -> Result<(), Box<dyn std::error::Error>> {
    /// use muniment_proto::submission::Level;
    ///
    /// // Prepare once: submitting the same `Prepared` again does not append a second record.
    /// let prepared = client.prepare(record)?;
    /// match client.submit(&prepared, Level::Cosigned).await?.receipt {
    ///     Some(receipt) => std::fs::write("receipt.txt", &receipt.text)?,
    ///     None => println!("committed, but not cosigned yet"),
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn submit(&self, prepared: &Prepared, wait_for: Level) -> Result<Submitted, Error> {
        if wait_for == Level::Cosigned {
            self.pins().check_writable()?;
        }

        let refused = match Box::pin(self.submit_once(prepared, wait_for)).await {
            Err(error) if matches!(error.reason(), Some(Reason::Expired | Reason::ClientClock)) => error,
            done => return done,
        };

        // The ledger accepts no new attempt with this ID. An earlier one may still await a majority.
        match Box::pin(self.get(RecordName::Digest(prepared.digest), Freshness::Linearizable)).await {
            Ok(LedgerRecord { leaf, stub, .. }) => {
                let place = Some(Place { leaf, accepted_at: stub.accepted_at, verdict: stub.verdict });
                let found = Submitted {
                    place,
                    level: Level::Committed,
                    duplicate: true,
                    receipt: None,
                    renewed: None,
                };
                Box::pin(self.with_receipt(found, prepared.digest, wait_for)).await
            }
            Err(error) if error.reason() == Some(Reason::NotFound) => {
                // The last four bytes may be a mark that keeps the ledger from appending a repeat.
                let mut request_id = self.request_id()?;
                request_id.0[12..].copy_from_slice(&prepared.request_id.0[12..]);
                if let Some(condition) = prepared.request_id.condition() {
                    request_id = request_id.with_condition(condition);
                }

                let renewed = Prepared { request_id, ..prepared.clone() };
                let submitted = Box::pin(self.submit_once(&renewed, wait_for)).await?;
                Ok(Submitted { renewed: Some(renewed.request_id), ..submitted })
            }
            Err(_) => Err(refused),
        }
    }

    pub(crate) async fn submit_once(&self, prepared: &Prepared, wait_for: Level) -> Result<Submitted, Error> {
        const CALL: &str = "Submit";
        // Single writes are combined for each connection, whatever their scopes.
        assert!(self.caller().narrowed.is_none(), "a narrowed client writes only batches");

        let purpose = self.write_purpose(prepared.request_id);
        let reply = self
            .caller()
            .call(CALL, purpose, prepared, |channel, request| self.attempt_write(channel, request, wait_for));

        let Reply { response, member } = reply.await.map_err(|error| self.learn_clock(error))?;
        let endpoint = &member.address;
        self.header(CALL, endpoint, response.header)?;

        let record = response.submitted;
        let record = record.ok_or_else(|| malformed(CALL, endpoint, FieldError::missing("submitted")))?;
        let record = SubmittedRecord::try_from(record).map_err(|fault| malformed(CALL, endpoint, fault))?;
        let mut submitted = self.locate(self.submitted(record.clone()), prepared.digest).await?;

        let Some(place) = record.place else {
            return Box::pin(self.with_receipt(submitted, prepared.digest, wait_for)).await;
        };

        let is_cosigned = record.level == Level::Cosigned;
        let is_permit = prepared.request_id.condition() == Some(Condition::Allowed);
        let needs_proof = is_permit && !self.caller().trusts(endpoint);

        if is_cosigned && !record.receipt.is_empty() {
            submitted.receipt =
                Some(self.own_receipt(endpoint, prepared.digest, place, record.receipt).await?);
        } else if is_cosigned || needs_proof {
            submitted.level = Level::Committed;
            submitted = Box::pin(self.with_receipt(submitted, prepared.digest, Level::Cosigned)).await?;
        }

        // Data is served on this result, so another bureau's word is not enough.
        if needs_proof && submitted.receipt.is_none() {
            let last = format!("{endpoint} belongs to another bureau, and gave no receipt");
            return Err(Error::OutcomeUnknown {
                call: CALL,
                request_id: prepared.request_id,
                tries: 1,
                last,
            });
        }
        Ok(submitted)
    }

    /// Adds the receipt to a result that lacks one, if it is wanted and available in time.
    pub(crate) async fn with_receipt(
        &self,
        found: Submitted,
        digest: Hash,
        wait_for: Level,
    ) -> Result<Submitted, Error> {
        let Some(place) = found.place.filter(|_| wait_for == Level::Cosigned) else { return Ok(found) };
        let (endpoint, text) = match self.receipt_text(place.leaf).await {
            Err(error) if error.class() == Class::Unavailable => return Ok(found),
            reply => reply?,
        };
        let receipt = self.own_receipt(&endpoint, digest, place, text).await?;
        Ok(Submitted { level: Level::Cosigned, receipt: Some(receipt), ..found })
    }

    /// Verifies the receipt of a submitted record, and checks that it is for exactly these bytes.
    async fn own_receipt(
        &self,
        endpoint: &str,
        digest: Hash,
        place: Place,
        text: Bytes,
    ) -> Result<VerifiedReceipt, Error> {
        const CALL: &str = "Submit";
        let receipt = self.accept_receipt(CALL, endpoint, place.leaf, text).await?;

        let proven = &receipt.proven;
        let parts = [
            ("record", proven.record_digest == digest),
            ("verdict", proven.stub.verdict == place.verdict),
            ("accepted_at", proven.stub.accepted_at == place.accepted_at),
        ];
        match parts.into_iter().find(|(_, same)| !same) {
            None => Ok(receipt),
            Some((what, _)) => {
                Err(refuted(CALL, endpoint, EvidenceError::OtherReceipt { leaf: place.leaf, what }))
            }
        }
    }

    /// Appends up to 2,048 records under one request ID, and returns one result for each, in order. If the
    /// rules refuse a record, only its result is an error. Fetch receipts by leaf ([`Client::receipt`]).
    ///
    /// # Errors
    /// As [`Self::submit`], for all records.
    ///
    /// # Examples
    /// ```no_run
    /// # async fn run(client: muniment_client::Client, records: Vec<muniment_core::v1::Record>)
    /// # -> Result<(), Box<dyn std::error::Error>> {
    /// use muniment_proto::submission::Level;
    ///
    /// let batch = client.prepare_batch(records)?;
    /// for result in client.submit_batch(&batch, Level::Committed).await? {
    ///     match result {
    ///         Ok(submitted) => println!("appended: {:?}", submitted.place),
    ///         Err(error) => eprintln!("not appended: {error}"),
    ///     }
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn submit_batch(
        &self,
        batch: &Batch,
        wait_for: Level,
    ) -> Result<Vec<Result<Submitted, Error>>, Error> {
        const CALL: &str = "SubmitBatch";
        let request = v1::SubmitBatchRequest {
            request_id: Bytes::copy_from_slice(&batch.request_id.0),
            records: batch.records.iter().cloned().map(Into::into).collect(),
            wait_for: v1::Level::from(wait_for).into(),
            admission: Bytes::new(),
        };

        let reply =
            self.call(CALL, self.write_purpose(batch.request_id), request, |mut ledger, mut request| {
                request.get_mut().admission =
                    self.admission(bureau_of(&request), [(batch.request_id, &batch.digests[..])]);
                async move { ledger.submit_batch(request).await }
            });

        let Reply { response, member } = reply.await.map_err(|error| self.learn_clock(error))?;
        let endpoint = &member.address;
        self.header(CALL, endpoint, response.header)?;
        if response.results.len() != batch.records.len() {
            let detail = format!("are {}, for {} records", response.results.len(), batch.records.len());
            return Err(malformed(CALL, endpoint, FieldError::invalid("results", detail)));
        }

        let mut results = Vec::with_capacity(response.results.len());
        for (result, digest) in response.results.into_iter().zip(&batch.digests) {
            results.push(match self.result(CALL, endpoint, result) {
                Ok(submitted) => self.locate(submitted, *digest).await,
                Err(error) => Err(error),
            });
        }
        Ok(results)
    }

    /// Finds the leaf of a duplicate that the ledger did not compare, because its sequence number is older
    /// than its stream remembers. It searches by digest, so it finds only these exact bytes. The result stays
    /// without a place if the stream has other content there.
    pub(crate) async fn locate(&self, mut submitted: Submitted, digest: Hash) -> Result<Submitted, Error> {
        if submitted.place.is_some() {
            return Ok(submitted);
        }
        match self.get(RecordName::Digest(digest), Freshness::Linearizable).await {
            Ok(LedgerRecord { leaf, stub, .. }) => {
                let (accepted_at, verdict) = (stub.accepted_at, stub.verdict);
                submitted.place = Some(Place { leaf, accepted_at, verdict });
                Ok(submitted)
            }
            Err(error) if error.reason() == Some(Reason::NotFound) => Ok(submitted),
            Err(error) => Err(error),
        }
    }

    pub(crate) fn result(
        &self,
        call: &'static str,
        endpoint: &str,
        result: v1::SubmitResult,
    ) -> Result<Submitted, Error> {
        match SubmittedRecord::try_from(result) {
            Ok(record) => Ok(self.submitted(record)),
            Err(ResultError::Refused(report)) => Err(Error::refused(call, endpoint, *report)),
            Err(ResultError::Field(fault)) => Err(malformed(call, endpoint, fault)),
            Err(ResultError::Unreported(unreported)) => {
                Err(malformed(call, endpoint, FieldError::invalid("results", unreported.to_string())))
            }
        }
    }

    fn submitted(&self, record: SubmittedRecord) -> Submitted {
        let SubmittedRecord { place, level, duplicate, .. } = record;
        if let Some(place) = place.filter(|_| !duplicate) {
            self.follow_clock(place.accepted_at);
        }
        Submitted { place, level, duplicate, receipt: None, renewed: None }
    }

    /// Learns the ledger's time from a clock-related refusal, for later request IDs. Passes the error on.
    pub(crate) fn learn_clock(&self, error: Error) -> Error {
        if let Error::Refused(refusal) = &error
            && matches!(refusal.report.reason, Reason::ClientClock | Reason::Expired)
            && let Some(time) = refusal.report.number(metadata::LEDGER_TIME_MS)
        {
            self.follow_clock(UnixMillis(time));
        }
        error
    }
}

/// The bureau of the member that a request is about to go to.
fn bureau_of<R>(request: &tonic::Request<R>) -> Bureau {
    request.extensions().get::<Route>().map_or(Bureau::Unknown, |route| route.member.bureau())
}
