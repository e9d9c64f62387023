//! Maps a name to the bureau that it denotes and the bureau that owns it, for the rules and the read rights.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use muniment_core::parties::Entry;
use muniment_core::reader::Reader;
use muniment_core::{BureauNumber, LeafIndex, v1};

use super::layout::{Layout, layout};
use super::object::{BureauCode, Object};

layout! {
    /// An entry of a party list.
    pub struct Party {
        /// A name, or a prefix that ends in `*`.
        pub code: String,
        /// Its display name.
        pub title: String,
    }
}

layout! {
    /// The names that a majority has assigned to a bureau. Only rules version 3 writes these.
    pub struct PartyList {
        /// The leaf that adopted it.
        pub leaf: LeafIndex,
        /// Ascending by code.
        pub parties: Vec<Party>,
    }
}

impl PartyList {
    /// The list that a vocabulary's words give if `leaf` adopts it.
    #[must_use]
    pub fn of(words: &[v1::Word], leaf: LeafIndex) -> Self {
        let party = |word: &v1::Word| Party { code: word.code.clone(), title: word.label.clone() };
        Self { leaf, parties: words.iter().map(party).collect() }
    }
}

/// An index of the state's bureaus, their codes and their party lists. It is computed from them, not stored.
#[derive(Clone, Debug, Default)]
pub struct Names {
    own: BTreeMap<String, BureauNumber>,
    suspended: BTreeSet<BureauNumber>,
    lists: BTreeMap<BureauNumber, PartyList>,
    /// The bureaus that list each name.
    listed: BTreeMap<String, Vec<BureauNumber>>,
    /// The bureaus that list each prefix, by the prefix's length.
    prefixes: BTreeMap<usize, BTreeMap<String, Vec<BureauNumber>>>,
}

impl Names {
    /// Updates the index for an object that was stored under an encoded key.
    pub(crate) fn update(this: &mut Arc<Self>, key: &[u8], object: &Object) {
        fn decoded<K: Layout>(key: &[u8]) -> K {
            K::take(&mut Reader::new(&key[1..])).expect("an object is stored under a key of its type")
        }

        match object {
            Object::BureauCode(BureauCode(bureau)) => {
                Arc::make_mut(this).own.insert(decoded(key), *bureau);
            }
            // No record ends a suspension.
            Object::Bureau(bureau) if bureau.suspended => {
                Arc::make_mut(this).suspended.insert(decoded(key));
            }
            Object::PartyList(list) => Arc::make_mut(this).set_list(decoded(key), list.clone()),
            _ => {}
        }
    }

    /// Adds a bureau with its own names and its list.
    pub fn add_bureau(
        &mut self,
        bureau: BureauNumber,
        own_names: impl Iterator<Item = String>,
        is_suspended: bool,
        list: Option<PartyList>,
    ) {
        self.own.extend(own_names.map(|name| (name, bureau)));
        self.suspended.extend(is_suspended.then_some(bureau));
        if let Some(list) = list {
            self.set_list(bureau, list);
        }
    }

    pub(crate) fn set_list(&mut self, bureau: BureauNumber, list: PartyList) {
        self.lists.insert(bureau, list);
        (self.listed, self.prefixes) = Default::default();
        for (bureau, list) in &self.lists {
            for Party { code, .. } in &list.parties {
                let bureaus = match Entry(code).prefix() {
                    Some(prefix) => self.prefixes.entry(prefix.len()).or_default().entry(prefix.to_owned()),
                    None => self.listed.entry(code.clone()),
                };
                bureaus.or_default().push(*bureau);
            }
        }
    }

    /// The bureau whose own name this is.
    #[must_use]
    pub fn bureau(&self, name: &str) -> Option<BureauNumber> {
        self.own.get(name).copied()
    }

    /// All own names of the bureau whose own name this is. Any other name has only itself.
    #[must_use]
    pub fn synonyms(&self, name: &str) -> Vec<String> {
        let Some(bureau) = self.bureau(name) else { return vec![name.to_owned()] };

        let own = self.own.iter().filter(|(_, owner)| **owner == bureau);
        own.map(|(name, _)| name.clone()).collect()
    }

    /// The bureau that acts and reads in a name.
    ///
    /// An active bureau's own name is always its own. Otherwise a list decides: that of an active bureau, of
    /// which at most one covers a name, or else the newest.
    #[must_use]
    pub fn owner(&self, name: &str) -> Option<BureauNumber> {
        let own = self.bureau(name);
        if own.is_some_and(|bureau| !self.is_suspended(bureau)) {
            return own;
        }
        let by_prefix = self.prefixes.iter().filter_map(|(length, all)| all.get(name.get(..*length)?));
        let listing = self.listed.get(name).into_iter().chain(by_prefix).flatten().copied();
        listing
            .max_by_key(|bureau| (!self.is_suspended(*bureau), self.list(*bureau).map(|list| list.leaf)))
            .or(own)
    }

    /// Whether a bureau is suspended.
    #[must_use]
    pub fn is_suspended(&self, bureau: BureauNumber) -> bool {
        self.suspended.contains(&bureau)
    }

    /// The own names of all bureaus, ascending.
    pub fn own_names(&self) -> impl Iterator<Item = (&str, BureauNumber)> {
        self.own.iter().map(|(name, bureau)| (name.as_str(), *bureau))
    }

    /// A bureau's party list.
    #[must_use]
    pub fn list(&self, bureau: BureauNumber) -> Option<&PartyList> {
        self.lists.get(&bureau)
    }

    /// All party lists, ascending by bureau.
    pub(crate) fn lists(&self) -> impl Iterator<Item = (BureauNumber, &PartyList)> {
        self.lists.iter().map(|(bureau, list)| (*bureau, list))
    }
}
