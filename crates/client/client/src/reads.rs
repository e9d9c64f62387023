//! Unary reads.

use bytes::Bytes;
use muniment_core::checkpoint::Checkpoint;
use muniment_core::follow_up::{FindingType, ToldClosing};
use muniment_core::receipt::Receipt;
use muniment_core::verify::{Failure, Outcome, Proven, Step};
use muniment_core::{BureauNumber, LeafIndex, Reason, RequestId, TreeSize};
use muniment_proto::FieldError;
use muniment_proto::header::Freshness;
use muniment_proto::proof::{InclusionProof, PageProof};
use muniment_proto::record_filter::RecordName;
use muniment_proto::stored_record::StoredRecord;
use muniment_proto::v1;
use muniment_proto::v1::get_record_request::Name;

use crate::call::{Purpose, Reply};
use crate::client::{Client, malformed, refuted};
use crate::consistency::Source;
use crate::error::Error;
use crate::evidence::EvidenceError;
use crate::record::LedgerRecord;

/// A receipt that is valid under the trust file, and whose checkpoint is consistent with the pin.
#[derive(Clone, Debug)]
pub struct VerifiedReceipt {
    /// Its text. Keep it: it can be verified again without the ledger or this client.
    pub text: Bytes,
    /// What it proves.
    pub proven: Box<Proven>,
}

impl Client {
    /// Fetches one record by leaf, digest or submission. It is checked against its stub, and proven under the
    /// pinned checkpoint if one covers it.
    ///
    /// # Errors
    /// [`Error`]; NOT_FOUND, or evidence that fails verification.
    pub async fn get(&self, name: RecordName, freshness: Freshness) -> Result<LedgerRecord, Error> {
        const CALL: &str = "GetRecord";
        let request = v1::GetRecordRequest {
            name: Some(wire_name(name)),
            decode: false,
            prove: true,
            stale_ok: freshness.into(),
        };

        // A record shows its digest and is proven at its leaf, but nothing ties it to a submission.
        let purpose =
            if matches!(name, RecordName::Submission { .. }) { Purpose::Read } else { Purpose::Proven };
        let reply = self.call(CALL, purpose, request, |mut ledger, request| async move {
            ledger.get_record(request).await
        });

        let Reply { response, member } = reply.await?;
        let endpoint = &member.address;
        self.header(CALL, endpoint, response.header)?;

        let stored =
            response.record.ok_or_else(|| malformed(CALL, endpoint, FieldError::missing("record")))?;
        let stored = StoredRecord::try_from(stored).map_err(|fault| malformed(CALL, endpoint, fault))?;
        let mut record = self.verifier().record(stored).map_err(|fault| refuted(CALL, endpoint, fault))?;
        check_name(name, &record).map_err(|fault| refuted(CALL, endpoint, fault))?;

        let proof = response.proof.map(InclusionProof::try_from).transpose();
        let proof = proof.map_err(|fault| malformed(CALL, endpoint, fault))?;
        record.included_in = self.prove_inclusion(endpoint, &record, proof).await?;
        Ok(record)
    }

    /// One member's word on what a closing decides, as far as the caller may know. It is not signed.
    ///
    /// # Errors
    /// [`Error`]; NOT_FOUND if there is no such leaf.
    pub async fn told_closing(
        &self,
        closing: LeafIndex,
        freshness: Freshness,
    ) -> Result<Option<ToldClosing>, Error> {
        const CALL: &str = "GetRecord";
        let request = v1::GetRecordRequest {
            name: Some(wire_name(RecordName::Leaf(closing))),
            stale_ok: freshness.into(),
            ..v1::GetRecordRequest::default()
        };

        let reply = self.call(CALL, Purpose::Read, request, |mut ledger, request| async move {
            ledger.get_record(request).await
        });
        let Reply { mut response, member } = reply.await?;
        self.header(CALL, &member.address, response.header.take())?;

        Ok(told_closing(response))
    }

    /// Proves the records of a page, which ascend by leaf. Those under the page's own checkpoint are proven
    /// together; later ones are proven one by one under the pin, which may be newer. Records that no
    /// checkpoint covers stay unproven, if the trusted bureau sent them.
    pub(crate) async fn prove_page(
        &self,
        call: &'static str,
        endpoint: &str,
        records: &mut [LedgerRecord],
        proof: Option<v1::PageProof>,
    ) -> Result<(), Error> {
        let proof = proof.map(PageProof::try_from).transpose();
        let mut covered = 0;
        if let Some(PageProof { checkpoint, hashes }) =
            proof.map_err(|fault| malformed(call, endpoint, fault))?
        {
            let body = checkpoint.body.clone();
            self.accept_checkpoint(call, endpoint, checkpoint, Source::Receipt).await?;
            covered = records.partition_point(|record| record.leaf.0 < body.size.0);
            let verified = self.verifier().page(&records[..covered], &hashes, &body);
            verified.map_err(|fault| refuted(call, endpoint, fault))?;
            records[..covered].iter_mut().for_each(|record| record.included_in = Some(body.size));
        }

        for record in &mut records[covered..] {
            record.included_in = self.prove_inclusion(endpoint, record, None).await?;
        }

        Ok(())
    }

    /// Proves a leaf under the pin. A pin that does not cover it first advances to the member's proof size.
    async fn prove_inclusion(
        &self,
        sender: &str,
        record: &LedgerRecord,
        proof: Option<InclusionProof>,
    ) -> Result<Option<TreeSize>, Error> {
        const CALL: &str = "GetInclusionProof";
        let leaf = record.leaf;
        let covers = |checkpoint: &Checkpoint| checkpoint.body.size.0 > leaf.0;
        let pinned = match (self.pin().await?, &proof) {
            (Some(pinned), _) if covers(&pinned) => pinned,
            (_, Some(proof)) => self.checkpoint(Some(proof.size)).await?,
            // Neither the pin nor the member has a checkpoint that covers it yet.
            (_, None) if self.caller().trusts(sender) => return Ok(None),
            // Another bureau may have invented the record, so wait until it is cosigned.
            (_, None) => self.checkpoint(Some(TreeSize(leaf.0.saturating_add(1)))).await?,
        };

        let body = &pinned.body;
        if let Some(proof) = proof.filter(|proof| proof.size == body.size) {
            let verified = self.verifier().inclusion(leaf, &record.stub, &proof.path, body);
            verified.map_err(|fault| refuted("GetRecord", "the member asked", fault))?;
            return Ok(Some(body.size));
        }

        let request = v1::GetInclusionProofRequest { leaf_index: leaf.0, tree_size: body.size.0 };
        let reply = self.call(CALL, Purpose::Proven, request, |mut ledger, request| async move {
            ledger.get_inclusion_proof(request).await
        });

        let Reply { response, member } = reply.await.map_err(|error| self.map_rollback(error, body))?;
        let endpoint = &member.address;
        self.header(CALL, endpoint, response.header)?;

        let proof = response.proof.ok_or_else(|| malformed(CALL, endpoint, FieldError::missing("proof")))?;
        let proof = InclusionProof::try_from(proof).map_err(|fault| malformed(CALL, endpoint, fault))?;
        let verified = self.verifier().inclusion(leaf, &record.stub, &proof.path, body);
        verified.map_err(|fault| refuted(CALL, endpoint, fault))?;
        Ok(Some(body.size))
    }

    /// The receipt of a leaf, verified; waits until it is cosigned.
    ///
    /// # Errors
    /// [`Error`]; NOT_FOUND, NO_QUORUM, or evidence that fails verification.
    ///
    /// # Examples
    /// ```no_run
    /// # async fn run(client: muniment_client::Client) -> Result<(), Box<dyn std::error::Error>> {
    /// let receipt = client.receipt(muniment_core::LeafIndex(3)).await?;
    /// std::fs::write("receipt.txt", &receipt.text)?;
    /// # Ok(()) }
    /// ```
    pub async fn receipt(&self, leaf: LeafIndex) -> Result<VerifiedReceipt, Error> {
        let (endpoint, text) = self.receipt_text(leaf).await?;
        self.accept_receipt("GetReceipt", &endpoint, leaf, text).await
    }

    /// Fetches a leaf's receipt without verifying it, and returns it with the member's address.
    pub(crate) async fn receipt_text(&self, leaf: LeafIndex) -> Result<(String, Bytes), Error> {
        const CALL: &str = "GetReceipt";
        let request = v1::GetReceiptRequest {
            leaf_index: leaf.0,
            pinned_size: self.pins().size_hint().0,
            trusted_epoch: self.trusted_epoch(),
        };
        let reply = self.call(CALL, Purpose::Proven, request, |mut ledger, request| async move {
            ledger.get_receipt(request).await
        });

        let Reply { response, member } = reply.await?;
        self.header(CALL, &member.address, response.header)?;
        self.comparisons().offered.keep(&response.consistency);
        Ok((member.address.clone(), response.receipt))
    }

    /// Verifies a receipt, and proves its checkpoint consistent with the pin.
    pub(crate) async fn accept_receipt(
        &self,
        call: &'static str,
        endpoint: &str,
        leaf: LeafIndex,
        text: Bytes,
    ) -> Result<VerifiedReceipt, Error> {
        let proven = self.verifier().receipt(leaf, &text).map_err(|fault| refuted(call, endpoint, fault))?;
        if self.is_proven(&proven.checkpoint) {
            return Ok(VerifiedReceipt { text, proven });
        }

        let receipt = Receipt::decode(&text).map_err(|error| {
            let failure =
                Failure { step: Step::Format, outcome: Outcome::Malformed, reason: error.to_string() };
            refuted(call, endpoint, EvidenceError::Receipt { leaf, failure })
        })?;

        self.accept_checkpoint(call, endpoint, receipt.checkpoint, Source::Receipt).await?;
        Ok(VerifiedReceipt { text, proven })
    }

    /// The newest checkpoint, of at least `min_size`: verified, and consistent with those verified before.
    ///
    /// # Errors
    /// [`Error`]; NOT_FOUND while there is none, NO_QUORUM if the size is not cosigned in time, and
    /// [`EvidenceError::RolledBack`] or [`EvidenceError::Forked`] if the ledger contradicts the pin.
    pub async fn checkpoint(&self, min_size: Option<TreeSize>) -> Result<Checkpoint, Error> {
        const CALL: &str = "GetCheckpoint";
        let request = v1::GetCheckpointRequest { min_size: min_size.map_or(0, |size| size.0) };
        let reply = self.call(CALL, Purpose::Proven, request, |mut ledger, request| async move {
            ledger.get_checkpoint(request).await
        });

        let Reply { response, member } = match reply.await {
            Ok(reply) => reply,
            Err(error) => {
                // If there is a pin, a missing checkpoint may mean a rollback.
                if matches!(error.reason(), Some(Reason::NotFound | Reason::NoQuorum)) {
                    self.check_pin().await?;
                }
                return Err(error);
            }
        };

        self.header(CALL, &member.address, response.header)?;
        let offered = Checkpoint::parse(&response.checkpoint);
        let offered = offered.map_err(|error| refuted(CALL, &member.address, error.into()))?;
        self.accept_checkpoint(CALL, &member.address, offered, Source::Newest).await
    }

    /// Counts over all leaves. The response has no proof.
    ///
    /// # Errors
    /// [`Error`].
    pub async fn statistics(&self, freshness: Freshness) -> Result<v1::GetStatisticsResponse, Error> {
        self.statistics_for(Purpose::Read, freshness).await
    }

    /// The ledger's size, to ask for a [checkpoint](Self::checkpoint) that covers it. Like that checkpoint, it may come
    /// from any member: a false size gives an older checkpoint or none, but never a false one.
    ///
    /// # Errors
    /// [`Error`].
    pub async fn size_to_prove(&self, freshness: Freshness) -> Result<TreeSize, Error> {
        let statistics = self.statistics_for(Purpose::Proven, freshness).await?;
        Ok(TreeSize(statistics.header.map_or(0, |header| header.tree_size)))
    }

    async fn statistics_for(
        &self,
        purpose: Purpose,
        freshness: Freshness,
    ) -> Result<v1::GetStatisticsResponse, Error> {
        const CALL: &str = "GetStatistics";
        let request = v1::GetStatisticsRequest { stale_ok: freshness.into() };
        let reply = self.call(CALL, purpose, request, |mut ledger, request| async move {
            ledger.get_statistics(request).await
        });
        let Reply { response, member } = reply.await?;
        self.header(CALL, &member.address, response.header.clone())?;
        Ok(response)
    }

    /// A bureau's unproven state after the decisions in effect; most records about bureaus are proposals.
    ///
    /// # Errors
    /// [`Error`]; NOT_FOUND.
    pub async fn bureau_state(
        &self,
        number: BureauNumber,
        freshness: Freshness,
    ) -> Result<v1::GetBureauResponse, Error> {
        const CALL: &str = "GetBureau";
        let request = v1::GetBureauRequest { number: number.0, stale_ok: freshness.into() };
        let reply = self.call(CALL, Purpose::Read, request, |mut ledger, request| async move {
            ledger.get_bureau(request).await
        });
        let Reply { response, member } = reply.await?;
        self.header(CALL, &member.address, response.header.clone())?;
        Ok(response)
    }

    /// Every bureau's own names and party list. The response has no proof.
    ///
    /// # Errors
    /// [`Error`].
    pub async fn parties(&self, freshness: Freshness) -> Result<v1::ListPartiesResponse, Error> {
        const CALL: &str = "ListParties";
        let request = v1::ListPartiesRequest { stale_ok: freshness.into() };
        let reply = self.call(CALL, Purpose::Read, request, |mut ledger, request| async move {
            ledger.list_parties(request).await
        });
        let Reply { response, member } = reply.await?;
        self.header(CALL, &member.address, response.header.clone())?;
        Ok(response)
    }

    /// Unproven counts of the objects in force that a bureau holds, or that a proposed party list would move.
    ///
    /// # Errors
    /// [`Error`].
    pub async fn holdings(
        &self,
        of: v1::count_holdings_request::Of,
        freshness: Freshness,
    ) -> Result<v1::CountHoldingsResponse, Error> {
        const CALL: &str = "CountHoldings";
        let request = v1::CountHoldingsRequest { of: Some(of), stale_ok: freshness.into() };
        let reply = self.call(CALL, Purpose::Read, request, |mut ledger, request| async move {
            ledger.count_holdings(request).await
        });
        let Reply { response, member } = reply.await?;
        self.header(CALL, &member.address, response.header.clone())?;
        Ok(response)
    }

    /// The proposals of the last 30 days, and the bureaus that approved them. The response has no proof, but
    /// the records can be read and proven by their leaves.
    ///
    /// # Errors
    /// [`Error`].
    pub async fn proposals(&self, freshness: Freshness) -> Result<v1::ListProposalsResponse, Error> {
        const CALL: &str = "ListProposals";
        let request = v1::ListProposalsRequest { stale_ok: freshness.into() };
        let reply = self.call(CALL, Purpose::Read, request, |mut ledger, request| async move {
            ledger.list_proposals(request).await
        });
        let Reply { response, member } = reply.await?;
        self.header(CALL, &member.address, response.header.clone())?;
        Ok(response)
    }

    /// The state of the authorisation that was granted at a leaf. The response has no proof.
    ///
    /// # Errors
    /// [`Error`]; NOT_FOUND, NOT_PERMITTED.
    pub async fn authorisation(
        &self,
        leaf: LeafIndex,
        freshness: Freshness,
    ) -> Result<v1::AuthorisationState, Error> {
        let mut versions = Vec::new();
        let mut first = 0;

        loop {
            let (mut state, next) = self.authorisation_page(leaf, freshness, first).await?;
            versions.append(&mut state.versions);
            if next == 0 {
                return Ok(v1::AuthorisationState { versions, ..state });
            }
            first = next;
        }
    }

    /// The state with its versions from `first_version` on, and the position of the next page or 0.
    async fn authorisation_page(
        &self,
        leaf: LeafIndex,
        freshness: Freshness,
        first_version: u32,
    ) -> Result<(v1::AuthorisationState, u32), Error> {
        const CALL: &str = "GetAuthorisation";
        const PAGE_SIZE: u32 = 32;
        /// Far more than the rules allow: a member cannot keep the client paging.
        const VERSIONS_MAX: u32 = 16_384;

        let stale_ok = freshness.into();
        let page_size = PAGE_SIZE;
        let request = v1::GetAuthorisationRequest { leaf_index: leaf.0, stale_ok, page_size, first_version };
        let reply = self.call(CALL, Purpose::Read, request, |mut ledger, request| async move {
            ledger.get_authorisation(request).await
        });

        let Reply { response, member } = reply.await?;
        let endpoint = &member.address;
        self.header(CALL, endpoint, response.header)?;

        let state = response.authorisation;
        let state = state.ok_or_else(|| malformed(CALL, endpoint, FieldError::missing("authorisation")))?;
        if state.leaf_index != leaf.0 {
            let what = format!("leaf {leaf} was requested");
            let fault = EvidenceError::OtherRecord { leaf: LeafIndex(state.leaf_index), what };
            return Err(refuted(CALL, endpoint, fault));
        }

        if ![0, first_version + PAGE_SIZE].contains(&response.next_version)
            || response.next_version > VERSIONS_MAX
        {
            return Err(malformed(
                CALL,
                endpoint,
                FieldError::invalid("next_version", "does not follow the page"),
            ));
        }

        Ok((state, response.next_version))
    }

    /// Returns the flags that an access would get if it were recorded now. The response has no proof and is
    /// not binding. For an access that you will record, use [`Self::check_and_date`].
    ///
    /// # Errors
    /// [`Error`].
    pub async fn check_access(
        &self,
        request: v1::CheckAccessRequest,
    ) -> Result<v1::CheckAccessResponse, Error> {
        Ok(self.check_access_reply(request).await?.response)
    }

    pub(crate) async fn check_access_reply(
        &self,
        request: v1::CheckAccessRequest,
    ) -> Result<Reply<v1::CheckAccessResponse>, Error> {
        const CALL: &str = "CheckAccess";
        let must_settle = request.settle && request.occurred_at.is_none() && !request.as_corrected;
        let is_of_licence = matches!(request.access, Some(v1::check_access_request::Access::LicenceUsed(_)));

        let reply = self.call(CALL, Purpose::Read, request, |mut ledger, request| async move {
            ledger.check_access(request).await
        });
        let reply = reply.await?;
        self.header(CALL, &reply.member.address, reply.response.header.clone())?;

        match lacking_feature(&reply.response, must_settle, is_of_licence) {
            None => Ok(reply),
            Some(message) => Err(Error::Foreign {
                call: CALL,
                endpoint: reply.member.address.clone(),
                code: tonic::Code::Unimplemented,
                message: message.to_owned(),
            }),
        }
    }
}

/// What the response to a check lacks, if it is from an unsupported release. A record that claimed an unsettled instant
/// could be flagged by a revocation that the check did not see.
fn lacking_feature(
    response: &v1::CheckAccessResponse,
    must_settle: bool,
    is_of_licence: bool,
) -> Option<&'static str> {
    let is_allowed = response.verdict.as_ref().is_some_and(|verdict| verdict.bits == 0);
    let is_settled = response.settled || response.last_settled_ms.is_some();

    if must_settle && is_allowed && !is_settled {
        return Some("the member or its leader does not settle checks");
    }
    (is_of_licence && response.licence_status == 0).then_some("the member gives no status of a licence")
}

fn wire_name(name: RecordName) -> Name {
    match name {
        RecordName::Leaf(leaf) => Name::LeafIndex(leaf.0),
        RecordName::Digest(digest) => Name::RecordDigest(Bytes::copy_from_slice(&digest.0)),
        RecordName::Submission {
            submitter: BureauNumber(submitter),
            request_id: RequestId(id),
            position,
        } => {
            let request_id = Bytes::copy_from_slice(&id);
            Name::Submission(v1::SubmissionName { submitter, request_id, position })
        }
    }
}

/// Checks that the record is the requested one, as far as the record shows.
fn check_name(name: RecordName, record: &LedgerRecord) -> Result<(), EvidenceError> {
    let (matches, what) = match name {
        RecordName::Leaf(leaf) => (record.leaf == leaf, format!("leaf {leaf}")),
        RecordName::Digest(digest) => (record.record_digest == digest, format!("digest {digest}")),
        RecordName::Submission { submitter, .. } => {
            (record.stub.submitter == submitter, format!("a submission of bureau {submitter}"))
        }
    };
    if matches { Ok(()) } else { Err(EvidenceError::OtherRecord { leaf: record.leaf, what }) }
}

fn told_closing(response: v1::GetRecordResponse) -> Option<ToldClosing> {
    use muniment_core::v1::Result::{Dismissed, PartlyUpheld, Upheld};

    let (outcome, told) = match (response.dismissal, response.upholding) {
        (Some(v1::Dismissal { bureau, finding_type, leaves }), _) => {
            (Dismissed, v1::Upholding { bureau, finding_type, leaves, ..v1::Upholding::default() })
        }
        (None, Some(told)) => (if told.partly { PartlyUpheld } else { Upheld }, told),
        (None, None) => return None,
    };

    Some(ToldClosing {
        bureau: BureauNumber(told.bureau),
        kind: FindingType::ALL.into_iter().find(|kind| kind.name() == told.finding_type)?,
        outcome,
        leaves: told.leaves.into_iter().map(LeafIndex).collect(),
        corrections: told.corrections.into_iter().map(LeafIndex).collect(),
    })
}

#[cfg(test)]
mod tests {
    use muniment_core::{Flag, Verdict};

    use super::*;

    #[test]
    fn only_an_allowed_check_must_be_settled_and_only_a_licence_needs_a_status() {
        let unsettled = v1::CheckAccessResponse { verdict: Some(Verdict::NONE.into()), ..Default::default() };
        let denied = v1::CheckAccessResponse {
            verdict: Some(Verdict::NONE.with(Flag::A01).into()),
            ..Default::default()
        };
        let stale = v1::CheckAccessResponse { last_settled_ms: Some(1), ..unsettled.clone() };
        let settled = v1::CheckAccessResponse { settled: true, ..unsettled.clone() };

        let is_refused = |response| lacking_feature(response, true, false).is_some();
        assert_eq!([&unsettled, &denied, &stale, &settled].map(is_refused), [true, false, false, false]);
        assert_eq!(lacking_feature(&unsettled, false, false), None);
        assert!(lacking_feature(&settled, true, true).is_some());
    }
}
