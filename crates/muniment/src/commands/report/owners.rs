//! Who may report for a name: its owner at the claimed time, when the report was recorded, and today. So
//! after its names go to a successor, a bureau's reports still count, and it can still supply late ones.

use std::collections::BTreeMap;

use muniment_core::{BureauNumber, LeafIndex, UnixMillis};
use muniment_ledger::state::names::Names;

use super::governance::Adopted;
use super::side::Party;
use crate::commands::party::Parties;

/// The most states of the party lists that are kept in memory.
const STATES_MAX: usize = 64;

/// The party lists over time.
pub(super) struct Owners {
    today: Parties,
    /// Every list that was adopted, ascending by leaf.
    lists: Vec<Adopted>,
    /// A cache of the names, keyed by how many of `lists` have been applied.
    states: BTreeMap<usize, Names>,
}

impl Owners {
    pub(super) fn new(today: Parties, mut lists: Vec<Adopted>) -> Self {
        lists.sort_by_key(|(_, list, _)| list.leaf);
        Self { today, lists, states: BTreeMap::new() }
    }

    /// Whether a bureau owns a name today, and so can read every record that has it.
    pub(super) fn is_owner(&self, bureau: BureauNumber, name: &str) -> bool {
        self.today.owner(name) == Some(bureau)
    }

    /// Resolves a party that the record at `leaf` names for the time `claimed`.
    pub(super) fn party(&mut self, name: String, leaf: LeafIndex, claimed: UnixMillis) -> Party {
        let recorded = self.lists.partition_point(|(_, list, _)| list.leaf < leaf);
        let occurred = self.lists[..recorded].partition_point(|(.., adopted)| *adopted <= claimed);
        let [at_claimed, at_leaf] =
            [occurred, recorded].map(|adopted| self.names_after(adopted).owner(&name));
        let mut owners: Vec<u32> =
            [at_claimed, at_leaf, self.today.owner(&name)].iter().flatten().map(|it| it.0).collect();
        owners.dedup();
        let first_name = self.today.names_of(&name).first().filter(|first| **first != name).cloned();
        Party { name, first_name, owners, was_open: at_leaf.is_none(), owner_then: at_claimed.map(|it| it.0) }
    }

    /// The names after a number of adoptions.
    fn names_after(&mut self, adopted: usize) -> &Names {
        if self.states.len() > STATES_MAX {
            self.states.clear();
        }
        self.states.entry(adopted).or_insert_with(|| {
            let mut names = Names::default();
            for it in self.today.bureaus() {
                let bureau = BureauNumber(it.bureau);
                let list =
                    self.lists[..adopted].iter().rfind(|(of, ..)| *of == bureau).map(|it| it.1.clone());
                names.add_bureau(bureau, it.own_names.iter().cloned(), it.is_suspended, list);
            }
            names
        })
    }
}
