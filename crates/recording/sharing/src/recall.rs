//! Recalls of the data that was shared under a grant, and the confirmations that it is destroyed.

use muniment_client::Dossier;
use muniment_core::v1::record::Body;
use muniment_core::v1::{DataDestroyed, DataRecalled, Leaf};
use muniment_core::{Hash, Kind, LeafIndex, Suite, UnixMillis};
use muniment_proto::v1::ListDossiersRequest;

use crate::RefusalKind::{Conflict, Unknown};
use crate::grant::{Grant, GrantFilter};
use crate::history::{body, misfiled, records};
use crate::{Draft, RefusalCode, Result, Sharing};

pub(crate) struct Recall {
    pub(crate) grant: LeafIndex,
    pub(crate) issued: DataRecalled,
    pub(crate) dossier: Dossier,
}

/// The digest of a destruction certificate. It is SHA-256 in every ledger, so that common tools can check it.
#[must_use]
pub fn certificate_digest(salt: &[u8; 32], certificate: &[u8]) -> Hash {
    Suite::Sha256.hash(&[salt, certificate])
}

impl Recall {
    pub(crate) fn of(dossier: Dossier) -> Result<Self> {
        match body(&dossier.first) {
            Some(Body::DataRecalled(issued @ DataRecalled { authorisation: Some(grant), .. })) => {
                Ok(Self { grant: LeafIndex(grant.index), issued: issued.clone(), dossier })
            }
            _ => Err(misfiled(&dossier)),
        }
    }
}

impl Sharing<'_> {
    /// Drafts the recall of a grant's data.
    ///
    /// # Errors
    /// If the grant is not the caller's, the time has passed, or a recall of it waits already.
    pub async fn issue_recall(&self, grant: &Grant, due: UnixMillis, reason: String) -> Result<Draft> {
        let number = grant.leaf();
        self.ensure_acts_as(grant.dossier.provider_bureau, &grant.authorisation.grantor, "recall this data")?;
        self.ensure_due_later(due)?;

        let request = ListDossiersRequest {
            provider_bureau: self.bureau()?.0,
            consumer: grant.authorisation.grantee.clone(),
            open_only: true,
            ..ListDossiersRequest::default()
        };
        if let Some(known) = self.recalls(request).await?.iter().find(|known| known.grant == number) {
            let leaf = known.dossier.first.leaf;
            return Err(Conflict.because(format!("recall {leaf} of grant {number} still waits")));
        }

        let recall = DataRecalled {
            authorisation: Some(Leaf { index: number.0 }),
            provider: grant.authorisation.grantor.clone(),
            due_ms: due.0,
            reason,
        };
        let mut draft = self.draft(Body::DataRecalled(recall)).following(self, records(&grant.dossier));

        if !grant.has_ended() {
            draft.warnings.push(format!(
                "a recall does not end the grant: `muniment authorisation revoke {number}` does"
            ));
        }
        Ok(draft)
    }

    /// Drafts the statement that recalled data is destroyed, with a [`certificate_digest`]. Also returns the grant.
    ///
    /// # Errors
    /// If the recall is unknown, is not the caller's to confirm, or is confirmed.
    pub async fn confirm_recall(&self, leaf: LeafIndex, digest: Hash) -> Result<(Draft, Grant)> {
        let request = ListDossiersRequest { leaf_index: Some(leaf.0), ..Default::default() };
        let unknown =
            || Unknown.because(format!("{} has no recall {leaf}: see `muniment waiting`", self.caller()));
        let recall = self.recalls(request).await?.pop().ok_or_else(unknown)?;

        let dossier = &recall.dossier;
        self.ensure_is(dossier.consumer_bureau.or(dossier.provider_bureau), "confirm this recall")?;
        if dossier.is_closed {
            return Err(Conflict.coded(RefusalCode::Decided, format!("recall {leaf} is confirmed already")));
        }

        let withheld = || {
            Unknown.because(format!(
                "grant {} is withheld: add its grantee with `muniment party add`",
                recall.grant
            ))
        };
        let grant = self.recalled_grant(&recall).await?.ok_or_else(withheld)?;
        self.ensure_in_scope(&grant.authorisation.grantee, "confirm this recall")?;

        let destroyed = DataDestroyed {
            authorisation: recall.issued.authorisation,
            consumer: grant.authorisation.grantee.clone(),
            recall: Some(Leaf { index: leaf.0 }),
            certificate_digest: digest.0.to_vec(),
        };
        Ok((
            self.draft_fact(Body::DataDestroyed(destroyed))
                .following(self, [&grant.dossier.first, &dossier.first]),
            grant,
        ))
    }

    pub(crate) async fn recalls(&self, request: ListDossiersRequest) -> Result<Vec<Recall>> {
        self.dossiers(Kind::DataRecalled, request, usize::MAX).await?.into_iter().map(Recall::of).collect()
    }

    /// A recall's grant, if the caller may read it.
    pub(crate) async fn recalled_grant(&self, recall: &Recall) -> Result<Option<Grant>> {
        Ok(self.grants(GrantFilter { leaf: Some(recall.grant), ..GrantFilter::default() }).await?.pop())
    }
}
