//! Decides which bureau may act in a name.
//!
//! Providers, applicants and issuers need not be bureaus of the ledger: a clinic has a code, and its data
//! bureau acts for it. So an object in an unowned name is controlled by the bureau that recorded it. But a
//! bureau's own name, confirmed by the founding file or a majority of the member bureaus, belongs to that
//! bureau, whatever others recorded before. From rules version 3, so does a name on its party list.

use muniment_core::BureauNumber;
use muniment_core::founding::FOUNDERS_SCHEME;

use super::refuse;
use crate::applied::Rejection;
use crate::judge::Candidate;
use crate::state::LedgerState;
use crate::state::entities::Bureau;

/// Refuses a record in a name that another bureau owns, or in the name of a founder that does not exist.
pub(in crate::rules) fn check_acts_for(
    state: &LedgerState,
    candidate: &Candidate<'_>,
    name: &str,
    field: &str,
) -> Result<(), Rejection> {
    let is_founders = || name.split_once(':').is_some_and(|(scheme, _)| scheme == FOUNDERS_SCHEME);

    match state.names().owner(name) {
        Some(owner) if owner == candidate.submitter => Ok(()),
        Some(owner) if state.names().bureau(name) == Some(owner) => {
            Err(refuse(field, "is another bureau: it must submit this itself"))
        }
        Some(owner) => {
            let owner = state.get::<Bureau>(&owner).map_or("", |bureau| &bureau.code);
            Err(refuse(
                field,
                &format!("{name} is on the party list of {owner}, which must submit this itself"),
            ))
        }
        None if is_founders() => Err(refuse(field, "names no founder of this ledger")),
        None => Ok(()),
    }
}

/// Whether the submitter controls an object that `recorded_by` recorded in a name.
pub(in crate::rules) fn controls(
    state: &LedgerState,
    candidate: &Candidate<'_>,
    name: &str,
    recorded_by: BureauNumber,
) -> bool {
    state.names().owner(name).unwrap_or(recorded_by) == candidate.submitter
}
