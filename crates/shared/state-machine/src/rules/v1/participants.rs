//! Certificates and the keys that they bind.

use muniment_core::keys::KeyError;
use muniment_core::record::is_confidential;
use muniment_core::{BureauNumber, LedgerId, Suite, possession, v1};

use super::authorisation::{is_brought_forward, not_before_acceptance};
use super::governance::check_member;
use super::{proposal, refuse};
use crate::applied::Rejection;
use crate::judge::{Candidate, Effects};
use crate::state::LedgerState;
use crate::state::entities::{AdmissionKey, Bureau, Certificate};
use crate::state::period::Period;

/// Binds a certificate, and optionally a key, to a bureau, only once, so its validity period never changes.
pub(super) fn certificate_bound(
    state: &LedgerState,
    candidate: &Candidate<'_>,
    body: &v1::CertificateBound,
) -> Result<Effects, Rejection> {
    let field = |name: &str| format!("certificate_bound.{name}");
    let bureau = BureauNumber(body.bureau);
    if is_confidential(candidate.record) {
        return Err(refuse(
            "visibility",
            "is none for this record: receipts of what its key signs show it to everybody",
        ));
    }

    let fingerprint = array(&body.fingerprint, &field("fingerprint"))?;
    let is_its_digest = || Suite::Sha256.hash(&[&body.certificate]).0 == fingerprint;
    if !body.certificate.is_empty() && !is_its_digest() {
        return Err(refuse(&field("fingerprint"), "is not the SHA-256 of the certificate"));
    }
    if state.get::<Certificate>(&(bureau, fingerprint)).is_some() {
        return Err(refuse(&field("fingerprint"), "is bound already, or was: bind a new certificate"));
    }

    let valid = Period::of(body.valid.as_ref());
    let certificate = Certificate { leaf: candidate.leaf, valid, revoked_from: None };
    let mut effects = Effects::of(&(bureau, fingerprint), certificate);

    if !body.admission_key.is_empty() {
        let public_key = array(&body.admission_key, &field("admission_key"))?;
        let proof = array(&body.possession, &field("possession"))?;
        let ledger = LedgerId(array(&candidate.record.ledger_id, "ledger_id")?);
        possession::check(&public_key, &ledger, bureau, &fingerprint, &proof).map_err(
            |error| match error {
                KeyError::WeakPublicKey => {
                    refuse(&field("admission_key"), "is weak or not canonical: make a new key")
                }
                KeyError::BadSignature => refuse(
                    &field("possession"),
                    "is not the admission key's signature over this ledger, bureau and fingerprint",
                ),
            },
        )?;

        if state.get::<AdmissionKey>(&public_key).is_some() {
            return Err(refuse(&field("admission_key"), "is bound already: make a new key"));
        }
        effects.put(&public_key, AdmissionKey { bureau, certificate: Some(fingerprint), retired: false });
    }

    for_bureau(state, candidate, bureau, effects)
}

/// Revokes a bound certificate and the keys that it binds, or brings a future revocation forward.
pub(super) fn certificate_revoked(
    state: &LedgerState,
    candidate: &Candidate<'_>,
    body: &v1::CertificateRevoked,
) -> Result<Effects, Rejection> {
    let field = "certificate_revoked.fingerprint";
    let bureau = if body.bureau == 0 { candidate.submitter } else { BureauNumber(body.bureau) };
    let fingerprint = array(&body.fingerprint, field)?;
    let Some(known) = state.get::<Certificate>(&(bureau, fingerprint)) else {
        return Err(refuse(field, "is not bound to this bureau"));
    };

    let from = not_before_acceptance(candidate, body.effective_ms);
    if known.revoked_from.is_some_and(|known| !is_brought_forward(candidate, known, from)) {
        return Err(refuse(field, "was revoked before, or is from an earlier time on"));
    }

    let revoked = Certificate { revoked_from: Some(from), ..known.clone() };
    for_bureau(state, candidate, bureau, Effects::of(&(bureau, fingerprint), revoked))
}

/// A bureau decides about its own certificates. If it has no member, a majority of member bureaus decides.
fn for_bureau(
    state: &LedgerState,
    candidate: &Candidate<'_>,
    bureau: BureauNumber,
    effects: Effects,
) -> Result<Effects, Rejection> {
    if bureau == candidate.submitter {
        return Ok(effects);
    }

    let field = format!("{}.bureau", candidate.kind.row().name);
    if state.get::<Bureau>(&bureau).is_none() {
        return Err(refuse(&field, "is no bureau of this ledger"));
    }
    if state.upcoming_members().by_number(bureau).is_some() {
        return Err(refuse(&field, "is another bureau with a member: it decides about its own certificates"));
    }

    check_member(state, candidate)?;
    proposal::count(state, candidate, effects)
}

fn array<const N: usize>(bytes: &[u8], field: &str) -> Result<[u8; N], Rejection> {
    bytes.try_into().map_err(|_| refuse(field, &format!("has not {N} bytes")))
}
