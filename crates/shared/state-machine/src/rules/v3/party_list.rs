//! Which party lists a majority can adopt: no name has two active owners.

use muniment_core::founding::FOUNDERS_SCHEME;
use muniment_core::parties::{self, Entry};
use muniment_core::{BureauNumber, v1};

use crate::applied::Rejection;
use crate::judge::{Candidate, Effects};
use crate::rules::v1::{governance, refuse};
use crate::state::LedgerState;
use crate::state::entities::Bureau;
use crate::state::names::PartyList;

/// The effects of a party list once it has a majority: it replaces its bureau's list.
pub(super) fn adopted(
    state: &LedgerState,
    candidate: &Candidate<'_>,
    vocabulary: &v1::VocabularyAdopted,
) -> Result<Effects, Rejection> {
    let bureau = parties::bureau_of(&vocabulary.name).filter(|bureau| state.get::<Bureau>(bureau).is_some());
    let bureau = bureau.ok_or_else(|| {
        let detail = "names no bureau: write parties/NUMBER, with a number from `muniment bureau list`";
        refuse("vocabulary_adopted.name", &format!("{} {detail}", vocabulary.name))
    })?;

    let mut effects = governance::effects_of(state, candidate)?;
    let listed = state.names().list(bureau).map_or(&[][..], |list| &list.parties);
    // Check only new entries, or a bureau registered later under a listed prefix would freeze the list.
    for (position, v1::Word { code, .. }) in vocabulary.words.iter().enumerate() {
        if listed.binary_search_by(|party| party.code.cmp(code)).is_err() {
            check_new(state, bureau, Entry(code)).map_err(|detail| {
                refuse(&format!("vocabulary_adopted.words[{position}].code"), &format!("{code} {detail}"))
            })?;
        }
    }

    effects.put(&bureau, PartyList::of(&vocabulary.words, candidate.leaf));
    Ok(effects)
}

/// Says why an entry cannot be added to a bureau's list.
fn check_new(state: &LedgerState, bureau: BureauNumber, entry: Entry<'_>) -> Result<(), String> {
    let names = state.names();
    let code_of = |number| state.get::<Bureau>(&number).map_or("", |bureau| &bureau.code);

    entry.check().map_err(|error| format!("cannot be listed: {error}"))?;
    if names.is_suspended(bureau) {
        return Err(format!("cannot go to {}, which is suspended: choose another bureau", code_of(bureau)));
    }

    if let Some((name, other)) =
        names.own_names().find(|&(name, owner)| entry.covers(name) && !names.is_suspended(owner))
    {
        let remedy = "leave it out, or list a longer prefix; only a suspended bureau's names can move";
        return Err(format!("covers {name}, the own name of bureau {}: {remedy}", code_of(other)));
    }

    let is_of_bureaus = entry.0.split_once(':').is_some_and(|(scheme, _)| scheme == FOUNDERS_SCHEME);
    if is_of_bureaus && names.bureau(entry.0).is_none() {
        return Err("is reserved for bureaus: list only the exact name of a suspended one".to_owned());
    }

    for (other, list) in names.lists().filter(|(other, _)| *other != bureau && !names.is_suspended(*other)) {
        if let Some(party) = list.parties.iter().find(|party| entry.overlaps(Entry(&party.code))) {
            let code = &party.code;
            let other = code_of(other);
            return Err(format!("overlaps {code} on the list of {other}: remove it from that list first"));
        }
    }

    Ok(())
}
