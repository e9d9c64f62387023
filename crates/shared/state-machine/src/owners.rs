//! Who owns a name, and which names are one party (`docs/reference/rules.md`).

use std::collections::BTreeMap;

use muniment_core::BureauNumber;
use muniment_core::parties::BureauNames;

use crate::state::names::{Names, PartyList};

/// The ledger's names, as one member reported them.
#[derive(Debug, Default)]
pub struct Owners {
    names: Names,
    own_names: BTreeMap<BureauNumber, Vec<String>>,
}

impl Owners {
    /// Takes the bureaus of a response of `ListParties`.
    #[must_use]
    pub fn new<'a>(bureaus: impl IntoIterator<Item: Into<BureauNames<'a>>>) -> Self {
        let mut owners = Self::default();

        for names in bureaus {
            let BureauNames { bureau, own_names, is_suspended, list } = names.into();
            let list = list.map(|(leaf, words)| PartyList::of(words, leaf));
            owners.names.add_bureau(bureau, own_names.iter().cloned(), is_suspended, list);
            owners.own_names.insert(bureau, own_names.to_vec());
        }

        owners
    }

    /// The index that the rules use.
    #[must_use]
    pub const fn names(&self) -> &Names {
        &self.names
    }

    /// The bureau that owns a name, and so may act and read under it.
    #[must_use]
    pub fn owner(&self, name: &str) -> Option<BureauNumber> {
        self.names.owner(name)
    }

    /// A bureau's own names, and the names and prefixes on its list.
    pub fn entries_of(&self, bureau: BureauNumber) -> impl Iterator<Item = String> {
        let listed =
            self.names.list(bureau).into_iter().flat_map(|list| &list.parties).map(|party| &party.code);
        self.own_names.get(&bureau).into_iter().flatten().chain(listed).cloned()
    }

    /// All names of the party that has this name.
    #[must_use]
    pub fn names_of<'a>(&'a self, name: &'a String) -> &'a [String] {
        let own_names = self.names.bureau(name).and_then(|bureau| self.own_names.get(&bureau));
        own_names.map_or(std::slice::from_ref(name), Vec::as_slice)
    }
}
