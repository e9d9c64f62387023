//! Who owns a name, and which names are one party (`docs/reference/names.md`).

use std::collections::BTreeMap;

use muniment_core::{BureauNumber, LeafIndex};
use muniment_ledger::state::names::{Names, PartyList};
use muniment_proto::v1::BureauParties;

/// The ledger's names, as one member reported them.
#[derive(Debug, Default)]
pub struct Owners {
    names: Names,
    own_names: BTreeMap<BureauNumber, Vec<String>>,
}

impl Owners {
    /// Takes the response of `ListParties`.
    #[must_use]
    pub fn new(bureaus: &[BureauParties]) -> Self {
        let mut owners = Self::default();
        for it in bureaus {
            let list = it.leaf_index.map(|leaf| PartyList::of(&it.parties, LeafIndex(leaf)));
            let bureau = BureauNumber(it.bureau);
            owners.names.add_bureau(bureau, it.own_names.iter().cloned(), it.is_suspended, list);
            owners.own_names.insert(bureau, it.own_names.clone());
        }
        owners
    }

    /// The bureau that owns a name, and so may act and read under it.
    #[must_use]
    pub fn owner(&self, name: &str) -> Option<BureauNumber> {
        self.names.owner(name)
    }

    /// A bureau's own names, and the names and prefixes on its list.
    pub(crate) fn entries_of(&self, bureau: BureauNumber) -> impl Iterator<Item = String> {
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
