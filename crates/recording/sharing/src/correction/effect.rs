//! What a correction leaves as it is. The ledger's rules apply none to a decision.

use muniment_core::Kind;

/// What a correction of this kind of record does not change, and which command does.
pub(super) const fn caveat(kind: Kind) -> Option<&'static str> {
    Some(match kind {
        Kind::AccessExecuted
        | Kind::SubjectsListed
        | Kind::DataDelivered
        | Kind::DeliveryAcknowledged
        | Kind::LicenceUsed => return None,
        Kind::AuthorisationGranted
        | Kind::AuthorisationAmended
        | Kind::AuthorisationSuspended
        | Kind::AuthorisationResumed
        | Kind::AuthorisationRevoked => {
            "a correction does not change what the grant allows: access checks and flags ignore it. To change \
             that, use `muniment authorisation amend`, `suspend`, `resume`, `revoke` or `grant`"
        }
        Kind::CataloguePublished | Kind::CatalogueUpdated | Kind::CatalogueWithdrawn => {
            "a correction does not change the catalogue: searches, access checks and flags ignore it. To \
             change the entry, use `muniment catalogue update` or `withdraw`"
        }
        Kind::LicenceIssued | Kind::LicenceChanged | Kind::LicenceSuspended | Kind::LicenceRevoked => {
            "a correction does not change whether the licence is valid: licence checks and flags ignore it. \
             To change that, use `muniment licence renew`, `suspend`, `revoke` or `issue`"
        }
        Kind::SharingApplied => {
            "a correction does not change the terms that an approval copies. To change them, use \
             `muniment application withdraw`, and apply again"
        }
        _ => "a correction is shown beside this record, but changes no decision, reply or due date",
    })
}
