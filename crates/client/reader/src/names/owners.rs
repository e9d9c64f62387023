//! Who may report for a name: its owner at the claimed time, when the report was recorded, and today. So
//! after its names go to a successor, a bureau's reports still count, and it can still supply late ones.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use muniment_core::{BureauNumber, LeafIndex, UnixMillis};
use muniment_state_machine::state::names::{Names, PartyList};

use super::Parties;

/// The most states of the party lists that are kept in memory.
const STATES_MAX: usize = 64;

/// A bureau's party list, and when it was adopted.
pub(crate) type Adopted = (BureauNumber, PartyList, UnixMillis);

/// A name in a record, with its owners.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Party {
    /// As the record spells it.
    #[prost(string, tag = "1")]
    pub name: String,
    /// The first of its bureau's own names, if that differs from `name`.
    #[prost(string, optional, tag = "2")]
    pub(crate) first_name: Option<String>,
    /// The name's owners, if any, at the claimed time, when the report was recorded, and today.
    #[prost(uint32, repeated, tag = "3")]
    pub owners: Vec<u32>,
    /// Whether it had no owner when the report was recorded.
    #[prost(bool, tag = "4")]
    pub was_open: bool,
    /// Its owner at the claimed time.
    #[prost(uint32, optional, tag = "5")]
    pub owner_then: Option<u32>,
    /// The bureau that answers for it: its owner when the report was recorded, if that had joined by then.
    #[prost(uint32, optional, tag = "6")]
    pub owner: Option<u32>,
}

impl Party {
    /// A key that is the same for all names of one party.
    pub fn key(&self) -> &str {
        self.first_name.as_ref().unwrap_or(&self.name)
    }

    /// The bureau that another's report can accuse. Its owner does not answer for an earlier owner's time.
    pub fn accused(&self) -> Option<u32> {
        self.owner.filter(|owner| self.owner_then.is_none_or(|then| then == *owner))
    }

    /// Whether a bureau answers for it, or did at the claimed time.
    pub fn is_answered_by(&self, bureau: u32) -> bool {
        [self.owner, self.owner_then].contains(&Some(bureau))
    }

    /// Whether a bureau's report for this party counts.
    pub fn accepts(&self, submitter: u32) -> bool {
        self.was_open || self.owners.contains(&submitter)
    }

    /// Whether a bureau's report still counts, given the owners that the name has had until today.
    pub fn still_accepts(&self, submitter: u32) -> bool {
        self.owners.is_empty() || self.owners.contains(&submitter)
    }
}

/// The party lists over time.
pub struct Owners {
    /// The lists in force.
    pub today: Parties,
    /// Every list that was adopted, ascending by leaf.
    lists: Vec<Adopted>,
    /// The leaf from which each bureau exists. Founders may be missing.
    joined: BTreeMap<BureauNumber, LeafIndex>,
    /// A cache of the names, keyed by how many of `lists` have been applied.
    states: Mutex<BTreeMap<usize, Arc<Names>>>,
}

impl Owners {
    /// `lists` may be in any order.
    pub fn new(today: Parties, mut lists: Vec<Adopted>, joined: BTreeMap<BureauNumber, LeafIndex>) -> Self {
        lists.sort_by_key(|(_, list, _)| list.leaf);
        Self { today, lists, joined, states: Mutex::default() }
    }

    /// Whether a bureau owns a name today, and so can read every record that has it.
    pub fn is_owner(&self, bureau: BureauNumber, name: &str) -> bool {
        self.today.owner(name) == Some(bureau)
    }

    /// Resolves a party that the record at `leaf` names for the time `claimed`.
    pub fn party(&self, name: String, leaf: LeafIndex, claimed: UnixMillis) -> Party {
        let recorded = self.lists.partition_point(|(_, list, _)| list.leaf < leaf);
        let occurred = self.lists[..recorded].partition_point(|(.., adopted)| *adopted <= claimed);
        let [at_claimed, at_leaf] =
            [occurred, recorded].map(|adopted| self.names_after(adopted).owner(&name));

        let mut owners: Vec<u32> =
            [at_claimed, at_leaf, self.today.owner(&name)].iter().flatten().map(|owner| owner.0).collect();
        owners.dedup();

        let first_name = self.today.names_of(&name).first().filter(|first| **first != name).cloned();
        let owner = at_leaf.filter(|owner| self.has_joined(*owner, leaf));
        let [owner, owner_then] = [owner, at_claimed].map(|bureau| bureau.map(|number| number.0));
        Party { name, first_name, owners, was_open: at_leaf.is_none(), owner_then, owner }
    }

    /// The [`Party::owner`] of a name in the record at `leaf`.
    pub fn owner_at(&self, name: &str, leaf: LeafIndex) -> Option<BureauNumber> {
        self.names_at(leaf).owner(name).filter(|owner| self.has_joined(*owner, leaf))
    }

    fn has_joined(&self, bureau: BureauNumber, leaf: LeafIndex) -> bool {
        self.joined.get(&bureau).is_none_or(|joined| *joined < leaf)
    }

    /// The names as the rules saw them at a leaf.
    pub fn names_at(&self, leaf: LeafIndex) -> Arc<Names> {
        self.names_after(self.lists.partition_point(|(_, list, _)| list.leaf < leaf))
    }

    /// The names after a number of adoptions.
    fn names_after(&self, adopted: usize) -> Arc<Names> {
        let mut states = self.states.lock().unwrap_or_else(PoisonError::into_inner);
        if states.len() > STATES_MAX {
            states.clear();
        }

        Arc::clone(states.entry(adopted).or_insert_with(|| {
            let mut names = Names::default();
            for known in self.today.bureaus() {
                let bureau = BureauNumber(known.bureau);
                let list = self.lists[..adopted]
                    .iter()
                    .rfind(|(of, ..)| *of == bureau)
                    .map(|adoption| adoption.1.clone());
                names.add_bureau(bureau, known.own_names.iter().cloned(), known.is_suspended, list);
            }
            Arc::new(names)
        }))
    }
}
