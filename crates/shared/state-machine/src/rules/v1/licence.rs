//! Licences: issued once, changed and ended by the bureau that recorded the issue.

use muniment_core::{RulesVersion, UnixMillis, v1};

use super::authorisation::{is_brought_forward, not_before_acceptance};
use super::names::{check_acts_for, controls};
use super::refuse;
use crate::applied::Rejection;
use crate::judge::{Candidate, Effects};
use crate::rules::v4;
use crate::state::LedgerState;
use crate::state::entities::{Licence, Suspension};
use crate::state::period::Period;
use crate::state::read_state::ReadState as _;

pub(in crate::rules) const SUSPENSIONS_MAX: usize = 1_000;

pub(super) fn issued(
    state: &LedgerState,
    candidate: &Candidate<'_>,
    body: &v1::LicenceIssued,
) -> Result<Effects, Rejection> {
    check_acts_for(state, candidate, &body.issuer, "licence_issued.issuer")?;

    // Otherwise a bureau could take a name's numbers before it has an owner, and revoke them for good.
    let takes_over = |known: &Licence| {
        state.rules() >= RulesVersion::FOLLOW_UP
            && known.submitter != candidate.submitter
            && state.names().owner(&body.issuer) == Some(candidate.submitter)
    };
    if state
        .get::<Licence>(&state.licence_key(&body.issuer, &body.licence))
        .is_some_and(|known| !takes_over(known))
    {
        return Err(refuse("licence_issued.licence", "was issued before: change it, or use a new number"));
    }

    Ok(Effects::of(&state.licence_key(&body.issuer, &body.licence), as_issued(candidate, body)))
}

pub(in crate::rules) fn as_issued(candidate: &Candidate<'_>, body: &v1::LicenceIssued) -> Licence {
    Licence {
        submitter: candidate.submitter,
        issuer: body.issuer.clone(),
        valid: Period::of(body.valid.as_ref()),
        consent_required: body.consent_required,
        suspensions: Vec::new(),
        revoked_from: None,
    }
}

/// Validity and consent rule are replaced.
pub(super) fn changed(
    state: &LedgerState,
    candidate: &Candidate<'_>,
    body: &v1::LicenceChanged,
) -> Result<Effects, Rejection> {
    let licence = controlled(state, candidate, (&body.issuer, &body.licence))?;
    let valid = Period::of(body.valid.as_ref());
    let changed = Licence { valid, consent_required: body.consent_required, ..licence.clone() };
    Ok(Effects::of(&state.licence_key(&body.issuer, &body.licence), changed))
}

pub(super) fn suspended(
    state: &LedgerState,
    candidate: &Candidate<'_>,
    body: &v1::LicenceSuspended,
) -> Result<Effects, Rejection> {
    let known = controlled(state, candidate, (&body.issuer, &body.licence))?;
    let mut licence = known.clone();
    suspend(&mut licence, state.rules(), candidate, body);
    if licence.suspensions.len() > SUSPENSIONS_MAX {
        return Err(refuse("licence_suspended.licence", "was suspended too often: revoke it"));
    }
    Ok(Effects::of(&state.licence_key(&body.issuer, &body.licence), licence))
}

pub(in crate::rules) fn suspend(
    licence: &mut Licence,
    rules: RulesVersion,
    candidate: &Candidate<'_>,
    body: &v1::LicenceSuspended,
) {
    let period = Period::of(body.period.as_ref());
    if rules >= RulesVersion::FOLLOW_UP {
        licence.suspensions = v4::licence::suspensions(&licence.suspensions, candidate, &period);
    } else {
        licence.suspensions.push(Suspension { leaf: candidate.leaf, period });
    }
}

/// A licence is revoked, or a future revocation is brought forward.
pub(super) fn revoked(
    state: &LedgerState,
    candidate: &Candidate<'_>,
    body: &v1::LicenceRevoked,
) -> Result<Effects, Rejection> {
    let licence = controlled(state, candidate, (&body.issuer, &body.licence))?;
    let from = revocation_start(licence, candidate, body)?;
    Ok(Effects::of(
        &state.licence_key(&body.issuer, &body.licence),
        Licence { revoked_from: Some(from), ..licence.clone() },
    ))
}

pub(in crate::rules) fn revocation_start(
    licence: &Licence,
    candidate: &Candidate<'_>,
    body: &v1::LicenceRevoked,
) -> Result<UnixMillis, Rejection> {
    let from = not_before_acceptance(candidate, body.effective_ms);
    if licence.revoked_from.is_some_and(|known| !is_brought_forward(candidate, known, from)) {
        let detail = "must lie before the revocation that is recorded";
        return Err(refuse("licence_revoked.effective_ms", detail));
    }
    Ok(from)
}

/// An unrevoked licence that the submitter controls. Another bureau's licence is rejected as unknown.
pub(in crate::rules) fn controlled<'a>(
    state: &'a LedgerState,
    candidate: &Candidate<'_>,
    (issuer, licence): (&String, &String),
) -> Result<&'a Licence, Rejection> {
    let field = format!("{}.licence", candidate.kind.row().name);
    let known = state.get::<Licence>(&state.licence_key(issuer, licence));
    let known = known.filter(|known| controls(state, candidate, &known.issuer, known.submitter));
    let known = known.ok_or_else(|| refuse(&field, "was not issued by this issuer through this bureau"))?;
    if known.revoked_from.is_some_and(|from| from <= candidate.accepted_at) {
        return Err(refuse(&field, "was revoked"));
    }
    Ok(known)
}
