//! Decisions by a majority of member bureaus about the ledger itself: bureaus, documents, rules and members.

use muniment_core::founding::FOUNDERS_SCHEME;
use muniment_core::members::Member;
use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, NodeId, Reason, RulesVersion, v1};

use super::{proposal, refuse};
use crate::applied::Rejection;
use crate::judge::{Candidate, Effects};
use crate::state::LedgerState;
use crate::state::counted::CountingStart;
use crate::state::entities::{Adopted, Bureau, Node};
use crate::state::last_change::ChangesStart;
use crate::state::object::{BureauCode, Calendar, Policy, Vocabulary};

/// Judges a governance record. It takes effect once a majority of the member bureaus has submitted it. A
/// bureau decides alone about its own node.
pub(super) fn judge(state: &LedgerState, candidate: &Candidate<'_>) -> Result<Effects, Rejection> {
    check_member(state, candidate)?;
    match candidate.body {
        Body::MemberCapabilities(body) => capabilities(state, candidate, body),
        Body::ProposalWithdrawn(body) => proposal::withdrawn(state, candidate, body),
        _ => proposal::count(state, candidate, effects_of(state, candidate)?),
    }
}

/// Only bureaus that have a member govern the ledger.
pub(in crate::rules) fn check_member(
    state: &LedgerState,
    candidate: &Candidate<'_>,
) -> Result<(), Rejection> {
    if state.upcoming_members().by_number(candidate.submitter).is_some() {
        return Ok(());
    }
    let detail = "has no member: only members' bureaus govern the ledger";
    Err(Rejection::new(Reason::NotPermitted, "submitter", detail))
}

/// The effects of a governance decision once it has a majority.
pub(in crate::rules) fn effects_of(
    state: &LedgerState,
    candidate: &Candidate<'_>,
) -> Result<Effects, Rejection> {
    let adopt = |known: Option<&Adopted>, version: u32| adopted(candidate, known, version);
    let not_yet = |detail: &str| Err(refuse(candidate.kind.row().name, detail));

    match candidate.body {
        Body::BureauRegistered(body) => registered(state, body),
        Body::BureauUpdated(body) => updated(state, body),
        Body::BureauSuspended(body) => suspended(state, body),
        Body::PolicyAdopted(body) => {
            let known = state.get::<Policy>(&()).map(|Policy(known)| known);
            Ok(Effects::of(&(), Policy(adopt(known, body.version)?)))
        }
        Body::CalendarAdopted(body) => {
            let known = state.get::<Calendar>(&body.year).map(|Calendar(known)| known);
            Ok(Effects::of(&body.year, Calendar(adopt(known, body.version)?)))
        }
        Body::VocabularyAdopted(body) => {
            let known = state.get::<Vocabulary>(&body.name).map(|Vocabulary(known)| known);
            Ok(Effects::of(&body.name, Vocabulary(adopt(known, body.version)?)))
        }
        Body::RuleSetAdopted(body) => rules_adopted(state, candidate, body),
        Body::MemberAdmitted(_) | Body::MemberRemoved(_) => {
            not_yet("needs rules version 2: run `muniment cluster upgrade` first")
        }
        Body::Recovery(_) => not_yet("can't be recorded: this build can't recover a ledger"),
        _ => Err(refuse("body", "is no governance record that rules version 1 knows")),
    }
}

fn registered(state: &LedgerState, body: &v1::BureauRegistered) -> Result<Effects, Rejection> {
    let number = BureauNumber(body.number);

    if number.0 == 0 || state.get::<Bureau>(&number).is_some() {
        return Err(refuse("bureau_registered.number", "is taken: numbers are never reused"));
    }
    if body.code.split_once(':').is_some_and(|(scheme, _)| scheme == FOUNDERS_SCHEME) {
        return Err(refuse(
            "bureau_registered.code",
            "is of the scheme that names founders: state its official code",
        ));
    }
    if state.get::<BureauCode>(&body.code).is_some() {
        return Err(refuse("bureau_registered.code", "is registered already"));
    }

    let bureau = Bureau {
        code: body.code.clone(),
        name: body.name.clone(),
        region: body.region.clone(),
        level: body.level,
        roles: roles(&body.roles),
        suspended: false,
    };
    let mut effects = Effects::of(&number, bureau);
    effects.put(&body.code, BureauCode(number));
    Ok(effects)
}

fn updated(state: &LedgerState, body: &v1::BureauUpdated) -> Result<Effects, Rejection> {
    let number = BureauNumber(body.number);
    let bureau = bureau(state, number, "bureau_updated.number")?;
    let updated = Bureau {
        name: body.name.clone(),
        region: body.region.clone(),
        level: body.level,
        roles: roles(&body.roles),
        ..bureau.clone()
    };
    Ok(Effects::of(&number, updated))
}

fn suspended(state: &LedgerState, body: &v1::BureauSuspended) -> Result<Effects, Rejection> {
    let number = BureauNumber(body.number);
    let bureau = bureau(state, number, "bureau_suspended.number")?;
    if bureau.suspended {
        return Err(refuse("bureau_suspended.number", "is suspended already"));
    }
    Ok(Effects::of(&number, Bureau { suspended: true, ..bureau.clone() }))
}

fn bureau<'a>(state: &'a LedgerState, number: BureauNumber, field: &str) -> Result<&'a Bureau, Rejection> {
    state.get::<Bureau>(&number).ok_or_else(|| refuse(field, "is no bureau of this ledger"))
}

fn roles(roles: &[i32]) -> Vec<u32> {
    roles.iter().filter_map(|role| u32::try_from(*role).ok()).collect()
}

fn adopted(candidate: &Candidate<'_>, known: Option<&Adopted>, version: u32) -> Result<Adopted, Rejection> {
    if version != known.map_or(0, |known| known.version).saturating_add(1) {
        let field = format!("{}.version", candidate.kind.row().name);
        return Err(refuse(&field, "must be one more than the version in force"));
    }
    Ok(Adopted { version, leaf: candidate.leaf })
}

/// The next rules version, if every member's build knows it.
fn rules_adopted(
    state: &LedgerState,
    candidate: &Candidate<'_>,
    body: &v1::RuleSetAdopted,
) -> Result<Effects, Rejection> {
    let field = "rule_set_adopted.rules";
    let next = state.head().rules.0.checked_add(1).filter(|next| u32::from(*next) == body.rules);
    let Some(next) = next.map(RulesVersion) else {
        return Err(refuse(field, "must be one more than the version in force"));
    };

    let knows =
        |member: &Member| state.get::<Node>(&member.node_id).is_some_and(|node| node.rules_max >= next);
    if !state.upcoming_members().members.iter().all(knows) {
        let detail = "is not known to every member's build: each must record its capabilities first";
        return Err(refuse(field, detail));
    }

    let mut effects = Effects { rules: Some(next), ..Effects::none() };
    if next == RulesVersion::FOLLOW_UP {
        effects.put(&(), CountingStart { at: candidate.accepted_at });
    }
    if next == RulesVersion::CONDITIONS {
        effects.put(&(), ChangesStart { adoption: candidate.leaf });
    }
    Ok(effects)
}

fn capabilities(
    state: &LedgerState,
    candidate: &Candidate<'_>,
    body: &v1::MemberCapabilities,
) -> Result<Effects, Rejection> {
    let field = "member_capabilities.node_id";
    let node_id = NodeId(body.node_id);
    let node = state.get::<Node>(&node_id).filter(|node| !node.removed && node.bureau == candidate.submitter);
    let node = node.ok_or_else(|| refuse(field, "is no node of this bureau"))?;
    let rules_max = RulesVersion(u8::try_from(body.rules_max).unwrap_or(u8::MAX));
    Ok(Effects::of(&node_id, Node { rules_max, ..node.clone() }))
}
