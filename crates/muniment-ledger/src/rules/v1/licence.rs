//! Licences: issued once, changed and ended by the bureau that recorded the issue.

use muniment_core::v1;

use super::authorisation::{at_the_earliest_now, is_brought_forward};
use super::names::{decides, speaks_for};
use super::refuse;
use crate::applied::Rejection;
use crate::judge::{Candidate, Effects};
use crate::world::World;
use crate::world::entities::{Licence, Suspension};
use crate::world::look::Look as _;
use crate::world::period::Period;

/// Suspensions that a licence may have.
const SUSPENSIONS_MAX: usize = 1_000;

/// A licence is issued under a new number.
pub(super) fn issued(
    world: &World,
    candidate: &Candidate<'_>,
    body: &v1::LicenceIssued,
) -> Result<Effects, Rejection> {
    speaks_for(world, candidate, &body.issuer, "licence_issued.issuer")?;
    if world.get::<Licence>(&world.licence_key(&body.issuer, &body.licence)).is_some() {
        return Err(refuse("licence_issued.licence", "was issued before: change it, or use a new number"));
    }
    let licence = Licence {
        submitter: candidate.submitter,
        issuer: body.issuer.clone(),
        valid: Period::of(body.valid.as_ref()),
        consent_required: body.consent_required,
        suspensions: Vec::new(),
        revoked_from: None,
    };
    Ok(Effects::of(&world.licence_key(&body.issuer, &body.licence), licence))
}

/// Validity and consent rule are replaced.
pub(super) fn changed(
    world: &World,
    candidate: &Candidate<'_>,
    body: &v1::LicenceChanged,
) -> Result<Effects, Rejection> {
    let licence = own(world, candidate, (&body.issuer, &body.licence))?;
    let valid = Period::of(body.valid.as_ref());
    let changed = Licence { valid, consent_required: body.consent_required, ..licence.clone() };
    Ok(Effects::of(&world.licence_key(&body.issuer, &body.licence), changed))
}

/// A licence is suspended for a period.
pub(super) fn suspended(
    world: &World,
    candidate: &Candidate<'_>,
    body: &v1::LicenceSuspended,
) -> Result<Effects, Rejection> {
    let licence = own(world, candidate, (&body.issuer, &body.licence))?;
    if licence.suspensions.len() == SUSPENSIONS_MAX {
        return Err(refuse("licence_suspended.licence", "was suspended too often: revoke it"));
    }
    let mut licence = licence.clone();
    let period = Period::of(body.period.as_ref());
    licence.suspensions.push(Suspension { leaf: candidate.leaf, period });
    Ok(Effects::of(&world.licence_key(&body.issuer, &body.licence), licence))
}

/// A licence ends, or its end is brought forward.
pub(super) fn revoked(
    world: &World,
    candidate: &Candidate<'_>,
    body: &v1::LicenceRevoked,
) -> Result<Effects, Rejection> {
    let licence = own(world, candidate, (&body.issuer, &body.licence))?;
    let from = at_the_earliest_now(candidate, body.effective_ms);
    if licence.revoked_from.is_some_and(|known| !is_brought_forward(candidate, known, from)) {
        let detail = "must lie before the revocation that is recorded";
        return Err(refuse("licence_revoked.effective_ms", detail));
    }
    Ok(Effects::of(
        &world.licence_key(&body.issuer, &body.licence),
        Licence { revoked_from: Some(from), ..licence.clone() },
    ))
}

/// A licence that the submitter decides about and that is in force, or suspended. Others' are answered as if there were none.
fn own<'a>(
    world: &'a World,
    candidate: &Candidate<'_>,
    (issuer, licence): (&String, &String),
) -> Result<&'a Licence, Rejection> {
    let field = format!("{}.licence", candidate.kind.row().name);
    let known = world.get::<Licence>(&world.licence_key(issuer, licence));
    let known = known.filter(|known| decides(world, candidate, &known.issuer, known.submitter));
    let known = known.ok_or_else(|| refuse(&field, "was not issued by this issuer through this bureau"))?;
    if known.revoked_from.is_some_and(|from| from <= candidate.accepted_at) {
        return Err(refuse(&field, "was revoked"));
    }
    Ok(known)
}
