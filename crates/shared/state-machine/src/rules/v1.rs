//! Rules version 1: flags A01 to A08, S03, S04, T01, T02, and the decisions that are impossible.
//!
//! I01, S01 and S02 follow from deduplication, X01 from a failed rule. Bits of other flags mean *not judged*.

pub(super) mod authorisation;
mod catalogue;
pub(super) mod governance;
pub(super) mod licence;
pub(super) mod names;
mod oversight;
mod participants;
pub(super) mod proposal;
pub(super) mod time;
pub(super) mod usage;

use muniment_core::v1::record::Body;
use muniment_core::{Flag, Nature, Reason, RulesVersion, Verdict};

use super::v5;
use crate::applied::Rejection;
use crate::judge::{Accepted, Candidate, Effects, Judgement, Rules};
use crate::state::LedgerState;
use crate::state::read_state::ReadState;

/// Rules version 1.
#[derive(Clone, Copy, Debug)]
pub struct V1;

impl Rules for V1 {
    fn version(&self) -> RulesVersion {
        RulesVersion(1)
    }

    fn judge(&self, state: &LedgerState, candidate: &Candidate<'_>) -> Judgement {
        let times = time::judge(candidate)?;
        let mut accepted = match candidate.kind.row().nature {
            Nature::Fact => fact(state, candidate),
            Nature::Decision => decision(state, candidate).map(Accepted::unflagged)?,
            Nature::Governance => governance::judge(state, candidate).map(Accepted::unflagged)?,
            // The record codec has no such bodies.
            Nature::Ledger => return Err(refuse("body", "is written by the ledger alone")),
        };
        accepted.verdict.0 |= times.0;
        Ok(accepted)
    }
}

impl V1 {
    /// The flags of a fact that follow from its times and from the authorisation that it cites: the same code
    /// as in [`Rules::judge`], on a view.
    pub(crate) fn check_use(state: &impl ReadState, candidate: &Candidate<'_>) -> Result<Verdict, Rejection> {
        let times = time::judge(candidate)?;
        Ok(Verdict(times.0 | usage::judge(state, candidate).0))
    }
}

impl Accepted {
    fn unflagged(effects: Effects) -> Self {
        Self { effects, ..Self::default() }
    }
}

/// Judges a fact. Facts are never refused for being wrong.
fn fact(state: &LedgerState, candidate: &Candidate<'_>) -> Accepted {
    let mut accepted = Accepted { verdict: usage::judge(state, candidate), effects: Effects::none() };
    if let Body::ObjectionRaised(objection) = candidate.body {
        accepted.effects = oversight::objection_raised(candidate, objection);
    }

    if let Some(side) = candidate.side.filter(|_| state.rules() >= RulesVersion::FOLLOW_UP) {
        super::v4::repeats::judge(state, candidate, side, &mut accepted);
    } else if let Some(side) = candidate.side {
        match state.exchanges.get(candidate.submitter, &side.name) {
            None => accepted.effects.side = Some((side.name, side.content)),
            Some(first) if first.content == side.content => accepted.verdict.raise(Flag::S04),
            Some(_) => accepted.verdict.raise(Flag::S03),
        }
    }

    accepted
}

fn decision(state: &LedgerState, candidate: &Candidate<'_>) -> Result<Effects, Rejection> {
    let has_licence_terms = state.rules() >= RulesVersion::LICENCE_TERMS;

    match candidate.body {
        Body::CertificateBound(body) => participants::certificate_bound(state, candidate, body),
        Body::CertificateRevoked(body) => participants::certificate_revoked(state, candidate, body),
        Body::CataloguePublished(body) => catalogue::published(state, candidate, body),
        Body::CatalogueUpdated(body) => catalogue::updated(state, candidate, body),
        Body::CatalogueWithdrawn(body) => catalogue::withdrawn(state, candidate, body),
        Body::SharingApplied(body) => authorisation::applied(state, candidate, body),
        Body::ApplicationWithdrawn(body) => authorisation::application_withdrawn(state, candidate, body),
        Body::AuthorisationGranted(body) => authorisation::granted(state, candidate, body),
        Body::AuthorisationDenied(body) => authorisation::denied(state, candidate, body),
        Body::AuthorisationAmended(body) => authorisation::amended(state, candidate, body),
        Body::AuthorisationSuspended(body) => authorisation::suspended(state, candidate, body),
        Body::AuthorisationResumed(body) => authorisation::resumed(state, candidate, body),
        Body::AuthorisationRevoked(body) => authorisation::revoked(state, candidate, body),
        Body::OnwardTransferConsented(body) => {
            authorisation::by_grantor(state, candidate, body.authorisation.as_ref(), &body.provider)
        }
        Body::DataRecalled(body) => {
            authorisation::by_grantor(state, candidate, body.authorisation.as_ref(), &body.provider)
        }
        Body::LicenceIssued(body) if has_licence_terms => v5::licence::issued(state, candidate, body),
        Body::LicenceChanged(body) if has_licence_terms => v5::licence::changed(state, candidate, body),
        Body::LicenceSuspended(body) if has_licence_terms => v5::licence::suspended(state, candidate, body),
        Body::LicenceRevoked(body) if has_licence_terms => v5::licence::revoked(state, candidate, body),
        Body::LicenceIssued(body) => licence::issued(state, candidate, body),
        Body::LicenceChanged(body) => licence::changed(state, candidate, body),
        Body::LicenceSuspended(body) => licence::suspended(state, candidate, body),
        Body::LicenceRevoked(body) => licence::revoked(state, candidate, body),
        _ => oversight::judge(state, candidate),
    }
}

pub(super) fn refuse(field: &str, detail: &str) -> Rejection {
    Rejection::new(Reason::DecisionRefused, field, detail)
}
