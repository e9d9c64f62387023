//! Finds the record that came before a write, so that the page can show it.
//!
//! Between the page and the review, the console compares `seen`. From the review on, the ledger judges a condition.

use muniment_client::{Dossier, Error};
use muniment_core::v1::record::Body;
use muniment_core::v1::{Leaf, Record};
use muniment_core::{LeafIndex, Reason};
use muniment_reader::ReadPoint;
use muniment_sharing::application::ApplicationFilter;
use muniment_sharing::grant::GrantFilter;

use super::Console;
use super::prepare::refusal;
use crate::failure::Failure;

/// Fails if a thing has a later change than the last that the person's page showed. `None` if it showed none.
pub(super) fn check_seen(
    changes: impl IntoIterator<Item = LeafIndex>,
    seen: Option<u64>,
) -> Result<(), Failure> {
    let Some(unseen) = changes.into_iter().max().filter(|newest| Some(newest.0) > seen) else {
        return Ok(());
    };
    Err(Failure::changed(unseen, format!("leaf {unseen} has changed it since it was shown")))
}

/// The last change of an entry, an application or a grant.
pub(super) fn last_change(dossier: &Dossier) -> Option<LeafIndex> {
    dossier.later.last().map(|change| change.leaf)
}

/// The ledger's refusal of some records, with the change that caused it.
pub(super) async fn explain(
    console: &Console,
    read_point: ReadPoint,
    records: &[Record],
    error: Error,
) -> Failure {
    let reason = error.reason();
    if let Some(changed) = Box::pin(read_point.explain(&console.api.client, records, reason)).await {
        return changed.into();
    }

    let mut failure = refusal(error);
    if let (Some(Reason::DecisionRefused), [Record { body: Some(body), .. }]) = (reason, records) {
        failure.0.changed_by = Box::pin(earlier_decision(console, body)).await.map(|leaf| leaf.0);
    }
    failure
}

/// Without any condition, the rules refuse a second answer to an application, and a second suspension or revocation.
async fn earlier_decision(console: &Console, body: &Body) -> Option<LeafIndex> {
    let (application, grant) = match body {
        Body::AuthorisationGranted(grant) => (grant.application, None),
        Body::AuthorisationDenied(denial) => (denial.application, None),
        Body::ApplicationWithdrawn(withdrawal) => (withdrawal.application, None),
        Body::AuthorisationSuspended(suspension) => (None, suspension.authorisation),
        Body::AuthorisationRevoked(revocation) => (None, revocation.authorisation),
        _ => return None,
    };
    let leaf = application.or(grant).map(|Leaf { index }| LeafIndex(index))?;
    let sharing = console.api.sharing().await.ok()?;

    let dossier = if application.is_some() {
        let filter = ApplicationFilter { leaf: Some(leaf), ..ApplicationFilter::default() };
        Box::pin(sharing.application(filter)).await.ok()?.dossier
    } else {
        let filter = GrantFilter { leaf: Some(leaf), ..GrantFilter::default() };
        Box::pin(sharing.grants(filter)).await.ok()?.pop()?.dossier
    };
    last_change(&dossier)
}
