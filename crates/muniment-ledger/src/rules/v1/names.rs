//! Whose a name is.
//!
//! Providers, applicants and issuers need not be bureaus of the ledger: a clinic has a code, and its data bureau speaks for it. So
//! a name that no bureau has belongs to whoever first decided something in it, for that thing. But a bureau's own name, which the
//! founding file or a majority of the members' bureaus vouch for, is its own, whatever others recorded before. So is a
//! name on its party list, which exists from rules version 3.

use muniment_core::BureauNumber;
use muniment_core::founding::FOUNDERS_SCHEME;

use super::refuse;
use crate::applied::Rejection;
use crate::judge::Candidate;
use crate::world::World;
use crate::world::entities::Bureau;

/// Refuses to act in the name of another bureau, or of one that there is not.
pub(super) fn speaks_for(
    world: &World,
    candidate: &Candidate<'_>,
    name: &str,
    field: &str,
) -> Result<(), Rejection> {
    let is_founders = || name.split_once(':').is_some_and(|(scheme, _)| scheme == FOUNDERS_SCHEME);
    match world.names().owner(name) {
        Some(owner) if owner == candidate.submitter => Ok(()),
        Some(owner) if world.names().bureau(name) == Some(owner) => {
            Err(refuse(field, "is another bureau: it must submit this itself"))
        }
        Some(owner) => {
            let owner = world.get::<Bureau>(&owner).map_or("", |bureau| &bureau.code);
            Err(refuse(
                field,
                &format!("{name} is on the party list of {owner}, which must submit this itself"),
            ))
        }
        None if is_founders() => Err(refuse(field, "names no founder of this ledger")),
        None => Ok(()),
    }
}

/// Whether the submitter decides about what `recorded_by` recorded in a name.
pub(super) fn decides(
    world: &World,
    candidate: &Candidate<'_>,
    name: &str,
    recorded_by: BureauNumber,
) -> bool {
    world.names().owner(name).unwrap_or(recorded_by) == candidate.submitter
}
