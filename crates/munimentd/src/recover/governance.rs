//! The proposals that give the successor a history's outside bureaus, roles and party lists.

use std::collections::BTreeSet;

use muniment_core::roster::Roster;
use muniment_core::v1::record::Body;
use muniment_core::v1::{self, Record, Time};
use muniment_core::{BureauNumber, UnixMillis, parties};
use muniment_state_machine::StateView;
use muniment_state_machine::state::entities::Bureau;

use super::resubmit;

/// One line for each proposal. A suspended bureau is left out. A member bureau may have another number in the
/// successor, so its lines name it by its code in `recovered.about`.
pub(super) fn lines(state: &StateView, roster: &Roster, now: UnixMillis) -> anyhow::Result<Vec<String>> {
    let mut lines = Vec::new();
    for number in state.names().own_names().map(|(_, number)| number).collect::<BTreeSet<_>>() {
        let Some(bureau) = state.get::<Bureau>(&number).filter(|bureau| !bureau.suspended) else { continue };
        let code = roster.nodes().find(|node| node.number == number).map(|node| &node.code);

        for body in registration(number, bureau, code.is_some()).into_iter().chain(party_list(state, number))
        {
            let occurred_at = Some(Time::at(now));
            let record = Record { occurred_at, historic: true, body: Some(body), ..Record::default() };
            let mut line = resubmit::line(&record)?;
            if let Some(code) = code {
                line["recovered"]["about"] = code.as_str().into();
            }
            lines.push(format!("{line}\n"));
        }
    }

    Ok(lines)
}

/// `None` for a member bureau that is as its founding file describes it.
fn registration(BureauNumber(number): BureauNumber, bureau: &Bureau, is_member: bool) -> Option<Body> {
    let Bureau { code, name, region, level, roles, .. } = bureau.clone();
    let roles = roles.into_iter().map(u32::cast_signed).collect();
    match is_member {
        true if name.is_empty() => None,
        true => Some(Body::BureauUpdated(v1::BureauUpdated { number, name, region, level, roles })),
        false => {
            Some(Body::BureauRegistered(v1::BureauRegistered { number, code, name, region, level, roles }))
        }
    }
}

fn party_list(state: &StateView, number: BureauNumber) -> Option<Body> {
    let list = state.names().list(number).filter(|list| !list.parties.is_empty())?;
    let words =
        list.parties.iter().map(|party| v1::Word { code: party.code.clone(), label: party.title.clone() });
    let name = parties::list_name(number);
    let words = words.collect();
    Some(Body::VocabularyAdopted(v1::VocabularyAdopted { name, version: 1, words }))
}
