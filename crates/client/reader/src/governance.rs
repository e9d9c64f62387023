//! Finds the bureaus' names and the party lists that were adopted, for a report.

use std::collections::BTreeMap;

use muniment_client::LedgerRecord;
use muniment_core::leaf::Content;
use muniment_core::roster::Roster;
use muniment_core::v1::record::Body;
use muniment_core::v1::{
    BureauRegistered, BureauUpdated, CalendarAdopted, Question, Record, VocabularyAdopted, Word,
};
use muniment_core::{BureauNumber, Kind, LeafIndex, Nature, RulesVersion, UnixMillis, parties};
use muniment_proto::v1::{BureauParties, GetBureauResponse};
use muniment_state_machine::replay::{Replay, Submitted};
use muniment_state_machine::state::entities::Bureau;
use muniment_state_machine::state::names::{Names, Party, PartyList};
use muniment_state_machine::state::object::Calendar;

use crate::names::{Adopted, Bureaus, Owners, Parties, Supervisors};
use crate::reads::{of_kinds, scan_until};
use crate::{Error, Result, Source};

/// What follows from the governance records.
pub struct Governed {
    /// Who owned each name, and when.
    pub owners: Owners,
    /// The bureaus as they are today.
    pub bureaus: Bureaus,
    /// Who was a supervisor, and when.
    pub supervisors: Supervisors,
    /// When the last vote for rules version 4 was accepted.
    pub upgraded_at: Option<UnixMillis>,
    /// The last of those records, and the rules since then. `None` if one member has stated the names.
    pub last: Option<(LeafIndex, RulesVersion)>,
}

/// Recomputes the names from a complete answer of the governance records before `end`. They decide whose
/// report counts and who owes one, so no single member may state them.
pub async fn proven(source: &dyn Source, roster: &Roster, end: Option<LeafIndex>) -> Result<Governed> {
    let mut upgraded_at = None;
    let mut last_leaf = LeafIndex(0);
    let mut replay = Replay::new(roster);
    let mut lists = Vec::<Adopted>::new();
    let mut joined = BTreeMap::new();
    let mut supervisors = Supervisors::default();
    let founders: Vec<BureauNumber> =
        roster.founding().founders.iter().map(|founder| founder.number).collect();

    let mut visit = |found: &LedgerRecord| {
        upgraded_at = upgraded_at.max(upgrade(found));
        last_leaf = found.leaf;
        let LedgerRecord { leaf, stub, .. } = found;
        let record = apply(&mut replay, found)?;

        if let Some((bureau, _)) = party_list(found)
            && let Some(list) = replay.view().names().list(bureau).filter(|list| list.leaf == *leaf)
        {
            lists.push((bureau, list.clone(), stub.accepted_at));
        }

        for (_, bureau) in replay.view().names().own_names().filter(|(_, owner)| !founders.contains(owner)) {
            joined.entry(bureau).or_insert(*leaf);
        }

        if let Some(
            Body::BureauRegistered(BureauRegistered { number, .. })
            | Body::BureauUpdated(BureauUpdated { number, .. }),
        ) = record.body
            && let Some(bureau) = replay.view().get::<Bureau>(&BureauNumber(number))
        {
            supervisors.set(BureauNumber(number), *leaf, bureau.roles.iter().copied().map(i64::from));
        }
        Ok(())
    };
    scan_until(source, all_governance(), end, &mut visit).await?;

    let state = replay.view();
    let today = Parties::new(state.head().rules >= RulesVersion::PARTIES, by_bureau(state.names()));

    let mut bureaus = Bureaus::of_lists(roster.lists());
    for number in today.bureaus().map(|listed| BureauNumber(listed.bureau)) {
        if let Some(bureau) = state.get::<Bureau>(&number) {
            let (code, name) = (bureau.code.clone(), bureau.name.clone());
            let roles = bureau.roles.iter().map(|role| role.cast_signed()).collect();
            bureaus.add(number.0, GetBureauResponse { code, name, roles, ..GetBureauResponse::default() });
        }
    }

    let last = Some((last_leaf, state.head().rules));
    Ok(Governed { owners: Owners::new(today, lists, joined), bureaus, supervisors, upgraded_at, last })
}

/// The calendar in force for each year that has one. Only a replay tells an adopted calendar from a proposed one:
/// their records are alike, and members forget proposals after 30 days.
///
/// # Errors
/// If a read fails, or with [`Error::NewerRules`].
pub async fn adopted_calendars(
    source: &dyn Source,
    roster: &Roster,
) -> Result<BTreeMap<u32, CalendarAdopted>> {
    let mut replay = Replay::new(roster);
    let mut calendars = BTreeMap::new();
    let mut is_empty = true;

    let mut visit = |found: &LedgerRecord| {
        is_empty = false;
        if let Some(Body::CalendarAdopted(calendar)) = &apply(&mut replay, found)?.body
            && replay.view().get(&calendar.year).is_some_and(|Calendar(adopted)| adopted.leaf == found.leaf)
        {
            calendars.insert(calendar.year, calendar.clone());
        }
        Ok(())
    };

    match source.scan(all_governance(), &mut visit).await {
        // An empty ledger answers no query.
        Err(error) if is_empty && error.is_not_found() => Ok(calendars),
        scanned => scanned.map(|_| calendars),
    }
}

fn all_governance() -> Question {
    let rows = Kind::TABLE.iter().filter(|row| row.nature == Nature::Governance);
    of_kinds(&rows.map(|row| row.kind).collect::<Vec<_>>())
}

/// Replays the next governance record, and returns its content.
fn apply<'a>(replay: &mut Replay, found: &'a LedgerRecord) -> Result<&'a Record> {
    let LedgerRecord { leaf, stub, content, record, record_digest: digest, .. } = found;
    if stub.rules > RulesVersion::NEWEST {
        return Err(Error::NewerRules(*leaf, stub.rules));
    }
    let (Content::Open { record: bytes, .. }, Some(record)) = (content, record) else {
        let why = format!("the member withheld leaf {leaf}, which every bureau may read: ask another member");
        return Err(Error::Inconsistent(why));
    };

    let applied = replay.governance(*leaf, stub, Submitted { record, bytes, digest, original: None });
    applied.map_err(|why| {
        Error::Inconsistent(format!("leaf {leaf} deviates from the rules: run `muniment audit run`: {why}"))
    })?;
    Ok(record)
}

/// Takes today's names and roles from one member, and the earlier lists from its records. It needs no quorum.
pub async fn unproven(source: &dyn Source, today: Parties, bureaus: Bureaus) -> Result<Governed> {
    let mut upgraded_at = None;
    let mut supervisors = Supervisors::default();
    for (number, bureau) in &bureaus.0 {
        supervisors.set(
            BureauNumber(*number),
            LeafIndex(0),
            bureau.state.roles.iter().copied().map(i64::from),
        );
    }

    // No proposal of a version is accepted after its adoption, so its last record adopted it.
    let mut last = BTreeMap::new();
    let mut joined = BTreeMap::new();
    let mut visit = |found: &LedgerRecord| {
        upgraded_at = upgraded_at.max(upgrade(found));
        if let Some(Body::BureauRegistered(registered)) =
            found.record.as_ref().and_then(|record| record.body.as_ref())
        {
            joined.insert(BureauNumber(registered.number), found.leaf);
        }

        if let Some((bureau, adopted)) = party_list(found)
            && found.stub.rules >= RulesVersion::PARTIES
            && today.of(bureau).is_some_and(|known| adopted.version <= known.version)
        {
            let list = PartyList::of(&adopted.words, found.leaf);
            last.insert((bureau, adopted.version), (bureau, list, found.stub.accepted_at));
        }
        Ok(())
    };

    let kinds = [Kind::BureauRegistered, Kind::VocabularyAdopted, Kind::RuleSetAdopted];
    source.scan(of_kinds(&kinds), &mut visit).await?;

    let owners = Owners::new(today, last.into_values().collect(), joined);
    Ok(Governed { owners, bureaus, supervisors, upgraded_at, last: None })
}

/// When a record was accepted, if it proposes or approves rules version 4.
fn upgrade(found: &LedgerRecord) -> Option<UnixMillis> {
    let Body::RuleSetAdopted(adopted) = found.record.as_ref()?.body.as_ref()? else { return None };
    (adopted.rules == u32::from(RulesVersion::FOLLOW_UP.0)).then_some(found.stub.accepted_at)
}

/// The party list that a record proposes or approves, and its bureau.
fn party_list(found: &LedgerRecord) -> Option<(BureauNumber, &VocabularyAdopted)> {
    let Body::VocabularyAdopted(adopted) = found.record.as_ref()?.body.as_ref()? else { return None };
    Some((parties::bureau_of(&adopted.name)?, adopted))
}

/// The names as `ListParties` gives them, without the lists' versions.
fn by_bureau(names: &Names) -> Vec<BureauParties> {
    let word = |party: &Party| Word { code: party.code.clone(), label: party.title.clone() };

    let mut bureaus = BTreeMap::new();
    for (name, bureau) in names.own_names() {
        let listed = || BureauParties {
            bureau: bureau.0,
            is_suspended: names.is_suspended(bureau),
            parties: names.list(bureau).iter().flat_map(|list| &list.parties).map(word).collect(),
            leaf_index: names.list(bureau).map(|list| list.leaf.0),
            ..BureauParties::default()
        };
        bureaus.entry(bureau).or_insert_with(listed).own_names.push(name.to_owned());
    }
    bureaus.into_values().collect()
}
