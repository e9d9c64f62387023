//! The steps by which a thing reached its present state.

use muniment_client::{Dossier, LedgerRecord};
use muniment_core::BureauNumber;
use muniment_core::v1::record::Body;
use serde::Serialize;

use crate::{Error, Sharing};

/// One record in a history.
#[derive(Clone, Debug, Serialize)]
pub struct Event {
    /// The record's leaf.
    pub leaf: u64,
    /// What was done, such as `published` or `suspended`.
    pub action: &'static str,
    /// The bureau that recorded it.
    pub by: String,
    /// That bureau's number.
    #[serde(skip)]
    pub bureau: BureauNumber,
    /// When the ledger accepted it.
    pub accepted_at_ms: u64,
    /// When a change to a grant takes effect, if that is later.
    pub effective_ms: Option<u64>,
    /// The reason that was given.
    pub reason: String,
    /// The record's body.
    #[serde(skip)]
    pub body: Body,
}

impl Sharing<'_> {
    /// A dossier's records, the oldest first.
    pub(crate) fn history(&self, dossier: &Dossier) -> Vec<Event> {
        records(dossier).filter_map(|found| self.event(found)).collect()
    }

    fn event(&self, found: &LedgerRecord) -> Option<Event> {
        let body = body(found)?;
        let (action, reason, effective_ms) = match body {
            Body::CataloguePublished(_) => ("published", "", 0),
            Body::CatalogueUpdated(_) => ("updated", "", 0),
            Body::CatalogueWithdrawn(withdrawal) => ("withdrawn", &*withdrawal.reason, 0),
            Body::SharingApplied(_) => ("submitted", "", 0),
            Body::ApplicationWithdrawn(withdrawal) => ("withdrawn", &*withdrawal.reason, 0),
            Body::AuthorisationDenied(denial) => ("refused", &*denial.reason, 0),
            Body::AuthorisationGranted(_) => ("granted", "", 0),
            Body::AuthorisationAmended(change) => ("amended", &*change.reason, change.effective_ms),
            Body::AuthorisationSuspended(change) => ("suspended", &*change.reason, change.effective_ms),
            Body::AuthorisationResumed(change) => ("resumed", &*change.reason, change.effective_ms),
            Body::AuthorisationRevoked(change) => ("revoked", &*change.reason, change.effective_ms),
            _ => return None,
        };

        let accepted_at_ms = found.stub.accepted_at.0;
        Some(Event {
            leaf: found.leaf.0,
            action,
            by: self.bureaus.name(found.stub.submitter),
            bureau: found.stub.submitter,
            accepted_at_ms,
            effective_ms: (effective_ms > accepted_at_ms).then_some(effective_ms),
            reason: reason.to_owned(),
            body: body.clone(),
        })
    }
}

pub(crate) fn records(dossier: &Dossier) -> impl DoubleEndedIterator<Item = &LedgerRecord> {
    std::iter::once(&dossier.first).chain(&dossier.later)
}

pub(crate) fn body(found: &LedgerRecord) -> Option<&Body> {
    found.record.as_ref()?.body.as_ref()
}

/// The error for a dossier whose records do not belong together.
pub(crate) fn misfiled(dossier: &Dossier) -> Error {
    let leaf = dossier.first.leaf;
    Error::Unreadable(format!("the member gave the wrong records for leaf {leaf}: ask another member"))
}
