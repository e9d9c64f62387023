//! Rules version 2: version 1, with membership changes and the flags A09 to A11, C01, L01, L02, T03 and V01.

mod draft;
mod envelope;
pub(super) mod licence;
mod membership;
pub(super) mod transfer;

use muniment_core::founding::{Founder, Founding};
use muniment_core::invitation::MembershipDocument;
use muniment_core::v1::record::Body;
use muniment_core::{Nature, RulesVersion, UnixMillis, Verdict};

pub use self::draft::draft_invitation;
use super::v1::governance::check_member;
use super::v1::{V1, proposal, time};
use super::v5;
use crate::applied::Rejection;
use crate::judge::{Accepted, Candidate, Effects, Judgement, Rules};
use crate::state::LedgerState;
use crate::state::history::{HistoryStart, Withdrawal};
use crate::state::read_state::ReadState;

/// Rules version 2.
#[derive(Clone, Debug)]
pub struct V2 {
    /// The founders, whose trust domains and CAs are not in the state; only their keys are.
    founders: Vec<Founder>,
}

impl V2 {
    /// The rules for the ledger of a founding file.
    #[must_use]
    pub fn new(founding: &Founding) -> Self {
        Self { founders: founding.founders.clone() }
    }

    /// As [`V1::check_use`], with this version's flags.
    pub(crate) fn check_use(state: &impl ReadState, candidate: &Candidate<'_>) -> Result<Verdict, Rejection> {
        let first = Accepted { verdict: V1::check_use(state, candidate)?, effects: Effects::none() };
        Ok(extend(state, candidate, first)?.verdict)
    }
}

impl Rules for V2 {
    fn version(&self) -> RulesVersion {
        RulesVersion::MEMBERSHIP
    }

    fn judge(&self, state: &LedgerState, candidate: &Candidate<'_>) -> Judgement {
        let governed = |decide: &dyn Fn() -> Result<Effects, Rejection>| {
            let verdict = time::judge(candidate)?;
            check_member(state, candidate)?;
            Ok(Accepted { verdict, effects: decide()? })
        };
        let by_majority = |effects: Effects| proposal::count(state, candidate, effects);

        // A majority decides who joins and leaves. Any member may record the steps that follow from that.
        match (candidate.body, MembershipDocument::of(candidate.body)) {
            (_, Some(MembershipDocument::Invitation(text))) => {
                governed(&|| by_majority(membership::invited(state, &self.founders, text)?))
            }
            (Body::MemberRemoved(body), _) => governed(&|| by_majority(membership::removed(state, body)?)),
            (Body::MemberAdmitted(body), _) => governed(&|| membership::admitted(state, body)),
            (_, Some(MembershipDocument::Completion(note))) => {
                governed(&|| membership::completed(state, note))
            }
            (_, None) => extend(state, candidate, V1.judge(state, candidate)?),
        }
    }
}

/// Adds this version's flags and state to version 1's judgement.
fn extend(state: &impl ReadState, candidate: &Candidate<'_>, mut accepted: Accepted) -> Judgement {
    if candidate.kind.row().nature == Nature::Governance {
        return Ok(accepted);
    }

    let now = candidate.accepted_at;
    let effects = &mut accepted.effects;
    if state.object::<HistoryStart>(&()).is_none() {
        effects.put(&(), HistoryStart { at: now });
    }

    let has_licence_terms = state.rules() >= RulesVersion::LICENCE_TERMS;
    match candidate.body {
        Body::CatalogueWithdrawn(body) => effects.put(&body.data_set, Withdrawal { at: now }),
        Body::LicenceIssued(_) | Body::LicenceChanged(_) if has_licence_terms => {}
        Body::LicenceUsed(body) if has_licence_terms => {
            accepted.verdict.0 |= v5::licence::used(state, candidate, body).0
        }
        Body::LicenceIssued(body) => licence::issued(body, effects),
        Body::LicenceChanged(body) => licence::changed(state, candidate, body, effects)?,
        Body::LicenceUsed(body) => accepted.verdict.0 |= licence::used(state, candidate, body).0,
        Body::OnwardTransferConsented(body) => transfer::consented(state, candidate, body, effects)?,
        _ => transfer::judge(state, candidate, &mut accepted),
    }

    envelope::judge(state, candidate, &mut accepted);
    Ok(accepted)
}

/// The time from which the state knows when licences changed and data sets were withdrawn.
fn history_start(state: &impl ReadState, candidate: &Candidate<'_>) -> UnixMillis {
    state.object::<HistoryStart>(&()).map_or(candidate.accepted_at, |start| start.at)
}
