//! Catalogue entries, applications, grants, objections and recalls, each with its records.

use std::collections::BTreeMap;

use muniment_core::{BureauNumber, LeafIndex, UnixMillis};
use muniment_proto::record_filter::RecordName;
use muniment_proto::stored_record::StoredRecord;
use muniment_proto::{FieldError, v1};

use crate::call::{Purpose, Reply};
use crate::client::{Client, malformed, refuted};
use crate::error::Error;
use crate::record::LedgerRecord;

const CALL: &str = "ListDossiers";

/// A record, with those that change or answer it. The records are verified. The rest is one member's word.
#[derive(Clone, Debug, PartialEq)]
pub struct Dossier {
    /// The record that identifies it.
    pub first: LedgerRecord,
    /// The others that the caller may read, ascending.
    pub later: Vec<LedgerRecord>,
    /// The provider's name.
    pub provider: String,
    /// The bureau that acts for the provider.
    pub provider_bureau: Option<BureauNumber>,
    /// The bureau that acts for the applicant or grantee, or that objects.
    pub consumer_bureau: Option<BureauNumber>,
    /// Whether it is withdrawn, decided or answered. A grant never is.
    pub is_closed: bool,
}

/// The result of [`Client::dossiers`].
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct DossierPage {
    /// The dossiers.
    pub dossiers: Vec<Dossier>,
    /// The `from_leaf` of the next page, if there is one.
    pub next: Option<LeafIndex>,
    /// The bureaus that have started more dossiers than a member keeps.
    pub incomplete_bureaus: Vec<BureauNumber>,
}

impl Client {
    /// Reads one page of dossiers. Nothing proves that none is missing.
    ///
    /// # Errors
    /// As for any read.
    pub async fn dossiers(&self, request: v1::ListDossiersRequest) -> Result<DossierPage, Error> {
        let v1::ListDossiersRequest { from_leaf, stale_ok, .. } = request;
        let reply = self.call(CALL, Purpose::Read, request, |mut ledger, request| async move {
            ledger.list_dossiers(request).await
        });
        let Reply { response, member } = reply.await?;

        let endpoint = &member.address;
        let invalid = |field, detail| malformed(CALL, endpoint, FieldError::invalid(field, detail));
        self.header(CALL, endpoint, response.header)?;
        if response.next_leaf.is_some_and(|next| next <= from_leaf) {
            return Err(invalid("next_leaf", "does not advance"));
        }
        if !response.records.is_sorted_by(|one, next| one.leaf_index < next.leaf_index) {
            return Err(invalid("records", "do not ascend"));
        }

        let stored: Result<_, _> = response.records.into_iter().map(StoredRecord::try_from).collect();
        let stored = stored.map_err(|fault| malformed(CALL, endpoint, fault))?;
        let mut sent =
            self.verifier().records(stored, UnixMillis(0)).map_err(|fault| refuted(CALL, endpoint, fault))?;
        Box::pin(self.prove_page(CALL, endpoint, &mut sent, response.proof)).await?;
        let mut sent: BTreeMap<_, _> = sent.into_iter().map(|record| (record.leaf, record)).collect();

        let bureau = |number: u32| (number != 0).then_some(BureauNumber(number));
        let mut dossiers = Vec::new();
        for listed in response.dossiers {
            if listed.leaves.is_empty() || !listed.leaves.is_sorted_by(|one, next| one < next) {
                return Err(invalid("dossiers.leaves", "are missing or do not ascend"));
            }

            let mut records = Vec::new();
            for leaf in listed.leaves.into_iter().map(LeafIndex) {
                records.push(match sent.remove(&leaf) {
                    Some(record) => record,
                    None => Box::pin(self.get(RecordName::Leaf(leaf), stale_ok.into())).await?,
                });
            }

            dossiers.push(Dossier {
                first: records.remove(0),
                later: records,
                provider: listed.provider,
                provider_bureau: bureau(listed.provider_bureau),
                consumer_bureau: bureau(listed.consumer_bureau),
                is_closed: listed.is_closed,
            });
        }

        Ok(DossierPage {
            dossiers,
            next: response.next_leaf.map(LeafIndex),
            incomplete_bureaus: response.incomplete_bureaus.into_iter().map(BureauNumber).collect(),
        })
    }
}
