//! Who could report for a name: its owner today, and its owner when the report was recorded. Without the second, a
//! bureau's reports would stop counting when its names go to a successor.

use std::collections::BTreeMap;

use muniment_client::{Client, LedgerRecord};
use muniment_core::v1::Question;
use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, Kind, LeafIndex, RulesVersion, parties};
use muniment_ledger::world::names::{Names, PartyList};

use super::side::Party;
use crate::verbs::party::Parties;
use crate::verbs::scan::scan;

/// The party lists over time.
pub(super) struct Owners {
    today: Parties,
    /// Every list that was adopted, ascending by leaf.
    lists: Vec<(BureauNumber, PartyList)>,
    /// The names after so many of those lists.
    then: Option<(usize, Names)>,
}

impl Owners {
    pub(super) async fn read(client: &Client, unproven: bool) -> anyhow::Result<Self> {
        let today = Parties::read(client).await?;
        // No proposal of a version is accepted after its adoption, so the last one adopted it.
        let mut last = BTreeMap::new();
        let note = |found: &LedgerRecord| {
            if let Some(Body::VocabularyAdopted(it)) = found.record.as_ref().and_then(|it| it.body.as_ref())
                && let Some(bureau) = parties::bureau_of(&it.name)
                && found.stub.rules >= RulesVersion::PARTIES
                && today.of(bureau).is_some_and(|known| it.version <= known.version)
            {
                last.insert((bureau, it.version), PartyList::of(&it.words, found.leaf));
            }
            Ok(())
        };
        if today.bureaus().any(|it| it.leaf_index.is_some()) {
            let question =
                Question { kinds: vec![Kind::VocabularyAdopted.number().into()], ..Question::default() };
            Box::pin(scan(client, question, unproven, note)).await?;
        }
        Ok(Self::new(today, last.into_iter().map(|((bureau, _), list)| (bureau, list)).collect()))
    }

    pub(super) fn new(today: Parties, mut lists: Vec<(BureauNumber, PartyList)>) -> Self {
        lists.sort_by_key(|(_, list)| list.leaf);
        Self { today, lists, then: None }
    }

    /// Whether a bureau reads every record that has a name.
    pub(super) fn is_owner(&self, bureau: BureauNumber, name: &str) -> bool {
        self.today.owner(name) == Some(bureau)
    }

    /// A party that the record at `leaf` names. It is fastest for ascending leaves.
    pub(super) fn party(&mut self, name: String, leaf: LeafIndex) -> Party {
        let adopted = self.lists.partition_point(|(_, list)| list.leaf < leaf);
        let (applied, mut then) = self.then.take().filter(|it| it.0 <= adopted).unwrap_or_else(|| {
            let mut names = Names::default();
            for it in self.today.bureaus() {
                names.add_bureau(
                    BureauNumber(it.bureau),
                    it.own_names.iter().cloned(),
                    it.is_suspended,
                    None,
                );
            }
            (0, names)
        });
        for (bureau, list) in &self.lists[applied..adopted] {
            then.add_bureau(*bureau, std::iter::empty(), false, Some(list.clone()));
        }
        let mut owners: Vec<u32> =
            [then.owner(&name), self.today.owner(&name)].iter().flatten().map(|it| it.0).collect();
        owners.dedup();
        self.then = Some((adopted, then));
        let first_name = self.today.names_of(&name).first().filter(|first| **first != name).cloned();
        Party { name, first_name, owners }
    }
}
