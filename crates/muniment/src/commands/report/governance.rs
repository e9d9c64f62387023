//! Finds the bureaus' names and the party lists that were adopted, for a report.

use std::collections::BTreeMap;

use anyhow::{Context as _, bail};
use muniment_client::{Client, LedgerRecord};
use muniment_core::leaf::Content;
use muniment_core::v1::record::Body;
use muniment_core::v1::{Question, VocabularyAdopted, Word};
use muniment_core::{BureauNumber, Kind, LeafIndex, Nature, RulesVersion, UnixMillis, parties};
use muniment_ledger::replay::{Replay, Submitted};
use muniment_ledger::state::entities::Bureau;
use muniment_ledger::state::names::{Names, Party, PartyList};
use muniment_proto::v1::{BureauParties, GetBureauResponse};

use super::owners::Owners;
use crate::commands::bureau::Bureaus;
use crate::commands::party::Parties;
use crate::commands::scan::scan;

/// A bureau's party list, and when it was adopted.
pub(super) type Adopted = (BureauNumber, PartyList, UnixMillis);

/// Recomputes the names from a complete answer of the governance records before `end`. They decide whose
/// report counts and who owes one, so no single member may state them.
pub(super) async fn proven(client: &Client, end: LeafIndex) -> anyhow::Result<(Owners, Bureaus)> {
    let roster = Box::pin(client.roster()).await?;
    let (mut replay, mut lists) = (Replay::new(&roster), Vec::new());
    let visit = |found: &LedgerRecord| {
        let LedgerRecord { leaf, stub, content, record, record_digest: digest, .. } = found;
        if *leaf >= end {
            return Ok(());
        }
        if stub.rules > RulesVersion::NEWEST {
            bail!("leaf {leaf} has rules version {}: use a newer muniment, or add --unproven", stub.rules);
        }
        let (Content::Open { record: bytes, .. }, Some(record)) = (content, record) else {
            bail!("the member withheld leaf {leaf}, which every bureau may read: ask another member");
        };
        let applied = replay.governance(*leaf, stub, Submitted { record, bytes, digest });
        applied.with_context(|| format!("leaf {leaf} deviates from the rules: run `muniment audit run`"))?;
        if let Some((bureau, _)) = party_list(found)
            && let Some(list) = replay.view().names().list(bureau).filter(|list| list.leaf == *leaf)
        {
            lists.push((bureau, list.clone(), stub.accepted_at));
        }
        Ok(())
    };
    let kinds = Kind::TABLE.iter().filter(|row| row.nature == Nature::Governance);
    Box::pin(scan(client, of_kinds(kinds.map(|row| row.kind)), false, visit)).await?;
    let state = replay.view();
    let today = Parties::new(state.head().rules >= RulesVersion::PARTIES, by_bureau(state.names()));
    let mut bureaus = Bureaus::of_lists(roster.lists());
    for number in today.bureaus().map(|it| BureauNumber(it.bureau)) {
        if let Some(bureau) = state.get::<Bureau>(&number) {
            let (code, name) = (bureau.code.clone(), bureau.name.clone());
            bureaus.add(number.0, GetBureauResponse { code, name, ..GetBureauResponse::default() });
        }
    }
    Ok((Owners::new(today, lists), bureaus))
}

/// Takes today's names from one member, and the earlier lists from its records. It needs no quorum.
pub(super) async fn unproven(client: &Client) -> anyhow::Result<(Owners, Bureaus)> {
    let today = Parties::read(client).await?;
    // No proposal of a version is accepted after its adoption, so its last record adopted it.
    let mut last = BTreeMap::new();
    let visit = |found: &LedgerRecord| {
        if let Some((bureau, it)) = party_list(found)
            && found.stub.rules >= RulesVersion::PARTIES
            && today.of(bureau).is_some_and(|known| it.version <= known.version)
        {
            let list = PartyList::of(&it.words, found.leaf);
            last.insert((bureau, it.version), (bureau, list, found.stub.accepted_at));
        }
        Ok(())
    };
    if today.bureaus().any(|it| it.leaf_index.is_some()) {
        Box::pin(scan(client, of_kinds([Kind::VocabularyAdopted].into_iter()), true, visit)).await?;
    }
    Ok((Owners::new(today, last.into_values().collect()), Bureaus::read(client).await?))
}

fn of_kinds(kinds: impl Iterator<Item = Kind>) -> Question {
    Question { kinds: kinds.map(|kind| kind.number().into()).collect(), ..Question::default() }
}

/// The party list that a record proposes or approves, and its bureau.
fn party_list(found: &LedgerRecord) -> Option<(BureauNumber, &VocabularyAdopted)> {
    let Body::VocabularyAdopted(it) = found.record.as_ref()?.body.as_ref()? else { return None };
    Some((parties::bureau_of(&it.name)?, it))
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
