//! Objections, disputes in three tiers, cases, legal holds, disclosures.

use muniment_core::v1::record::Body;
use muniment_core::{LeafIndex, Reason, RulesVersion, v1};

use super::names::{check_acts_for, controls};
use super::refuse;
use crate::applied::Rejection;
use crate::judge::{Candidate, Effects};
use crate::state::LedgerState;
use crate::state::entities::{Bureau, CatalogueEntry, Dispute, Matter, Objection};
use crate::state::object::{Case, Hold};
use crate::state::read_state::ReadState as _;

/// Stores an objection, which is a fact, so that it can be answered.
pub(super) fn objection_raised(candidate: &Candidate<'_>, body: &v1::ObjectionRaised) -> Effects {
    let objection = Objection {
        submitter: candidate.submitter,
        provider: body.provider.clone(),
        data_set: body.data_set.clone(),
        answered: None,
    };
    Effects::of(&candidate.leaf, objection)
}

pub(super) fn judge(state: &LedgerState, candidate: &Candidate<'_>) -> Result<Effects, Rejection> {
    match candidate.body {
        Body::ObjectionAnswered(body) => answered(state, candidate, body),
        Body::DisputeOpened(body) => opened(state, candidate, body),
        Body::DisputeEscalated(body) => escalated(state, body),
        Body::DisputeDecided(body) => {
            check_supervisor(state, candidate)?;
            decided(state, body)
        }
        Body::CaseOpened(body) => {
            check_supervisor(state, candidate)?;
            check_leaves(candidate, &body.leaves)?;
            Ok(Effects::of(&candidate.leaf, Case(matter(candidate))))
        }
        Body::CaseClosed(body) => {
            let leaf = index(body.case.as_ref());
            let known = state.get::<Case>(&leaf).map(|Case(matter)| matter);
            Ok(Effects::of(&leaf, Case(end(candidate, known, "case_closed.case")?)))
        }
        Body::LegalHoldSet(body) => {
            check_leaves(candidate, &body.leaves)?;
            Ok(Effects::of(&candidate.leaf, Hold(matter(candidate))))
        }
        Body::LegalHoldLifted(body) => {
            let leaf = index(body.hold.as_ref());
            let known = state.get::<Hold>(&leaf).map(|Hold(matter)| matter);
            Ok(Effects::of(&leaf, Hold(end(candidate, known, "legal_hold_lifted.hold")?)))
        }
        Body::Disclosed(body) => {
            check_leaves(candidate, &[index(body.target.as_ref()).0])?;
            Ok(Effects::none())
        }
        _ => Err(refuse("body", "is no decision that rules version 1 knows")),
    }
}

fn answered(
    state: &LedgerState,
    candidate: &Candidate<'_>,
    body: &v1::ObjectionAnswered,
) -> Result<Effects, Rejection> {
    let field = "objection_answered.objection";
    let leaf = index(body.objection.as_ref());
    let objection = state.get::<Objection>(&leaf).ok_or_else(|| refuse(field, "is no objection"))?;
    if objection.answered.is_some() {
        return Err(refuse(field, "is answered already"));
    }

    check_acts_for(state, candidate, &objection.provider, field)?;

    // A provider that is not a bureau answers through the bureau that published its data set.
    // From rules version 5, no other bureau's entry keeps the owner of the provider's name from answering.
    let is_owner =
        state.rules() >= RulesVersion::LICENCE_TERMS && state.names().owner(&objection.provider).is_some();
    let entry = state.get::<CatalogueEntry>(&objection.data_set).filter(|_| !is_owner);
    if entry.is_some_and(|entry| !controls(state, candidate, &entry.provider, entry.submitter)) {
        return Err(refuse(field, "concerns a data set of another bureau, which must answer itself"));
    }

    Ok(Effects::of(&leaf, Objection { answered: Some(candidate.leaf), ..objection.clone() }))
}

fn opened(
    state: &LedgerState,
    candidate: &Candidate<'_>,
    body: &v1::DisputeOpened,
) -> Result<Effects, Rejection> {
    let field = "dispute_opened.objection";
    let leaf = index(body.objection.as_ref());
    let objection = state.get::<Objection>(&leaf).ok_or_else(|| refuse(field, "is no objection"))?;
    if objection.answered.is_none() {
        return Err(refuse(field, "is not answered yet: there is nothing to dispute"));
    }
    let dispute = Dispute { submitter: candidate.submitter, objection: leaf, tier: 1, decided: false };
    Ok(Effects::of(&candidate.leaf, dispute))
}

fn escalated(state: &LedgerState, body: &v1::DisputeEscalated) -> Result<Effects, Rejection> {
    let leaf = index(body.dispute.as_ref());
    let dispute = dispute(state, leaf, "dispute_escalated.dispute")?;
    if !dispute.decided || body.tier != dispute.tier + 1 {
        let detail = "must be one above the tier that has decided";
        return Err(refuse("dispute_escalated.tier", detail));
    }
    Ok(Effects::of(&leaf, Dispute { tier: body.tier, decided: false, ..dispute.clone() }))
}

fn decided(state: &LedgerState, body: &v1::DisputeDecided) -> Result<Effects, Rejection> {
    let leaf = index(body.dispute.as_ref());
    let dispute = dispute(state, leaf, "dispute_decided.dispute")?;
    if dispute.decided || body.tier != dispute.tier {
        return Err(refuse(
            "dispute_decided.tier",
            "must be the tier that has the dispute and has not decided",
        ));
    }
    Ok(Effects::of(&leaf, Dispute { decided: true, ..dispute.clone() }))
}

fn dispute<'a>(state: &'a LedgerState, leaf: LeafIndex, field: &str) -> Result<&'a Dispute, Rejection> {
    state.get::<Dispute>(&leaf).ok_or_else(|| refuse(field, "is no dispute"))
}

/// Only supervisors may judge other bureaus' actions. A majority of the member bureaus grants that role.
fn check_supervisor(state: &LedgerState, candidate: &Candidate<'_>) -> Result<(), Rejection> {
    let supervisor = u32::try_from(i32::from(v1::Role::Supervisor));
    let bureau = state.get::<Bureau>(&candidate.submitter);
    if bureau.is_some_and(|bureau| bureau.roles.iter().any(|role| Ok(*role) == supervisor)) {
        return Ok(());
    }
    let detail = "is no supervisor: a majority of the members' bureaus gives that role, by bureau_updated";
    Err(Rejection::new(Reason::NotPermitted, "submitter", detail))
}

const fn matter(candidate: &Candidate<'_>) -> Matter {
    Matter { submitter: candidate.submitter, ended: None }
}

/// Ends a case or hold. Only the bureau that opened it may do so, and only once.
fn end(candidate: &Candidate<'_>, known: Option<&Matter>, field: &str) -> Result<Matter, Rejection> {
    let known = known.ok_or_else(|| refuse(field, "was never opened"))?;
    if known.submitter != candidate.submitter {
        return Err(refuse(field, "was opened by another bureau, which alone may end it"));
    }
    if known.ended.is_some() {
        return Err(refuse(field, "has ended already"));
    }
    Ok(Matter { ended: Some(candidate.leaf), ..known.clone() })
}

/// Checks that the leaves that a decision refers to exist.
fn check_leaves(candidate: &Candidate<'_>, leaves: &[u64]) -> Result<(), Rejection> {
    if leaves.iter().any(|leaf| *leaf >= candidate.leaf.0) {
        let field = format!("{}.leaves", candidate.kind.row().name);
        return Err(refuse(&field, "names a leaf that is not there yet"));
    }
    Ok(())
}

fn index(leaf: Option<&v1::Leaf>) -> LeafIndex {
    leaf.map_or(LeafIndex(u64::MAX), |leaf| LeafIndex(leaf.index))
}
