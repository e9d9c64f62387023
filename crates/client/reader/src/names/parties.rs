//! The ledger's names, as one member reports them: which belong to one party, and who owns them.

use std::collections::{BTreeMap, BTreeSet};

use muniment_client::Client;
use muniment_core::parties::Entry;
use muniment_core::v1::Word;
use muniment_core::{ActsFor, BureauNumber, RulesVersion};
use muniment_proto::header::Freshness;
use muniment_proto::v1::{BureauParties, ListPartiesResponse};
use muniment_state_machine::{Department, Owners};

use crate::Result;
use crate::plain_name::is_called;

/// Every bureau's own names and party list.
#[derive(Debug, Default)]
pub struct Parties {
    has_lists: bool,
    bureaus: Vec<BureauParties>,
    /// Who owns each name.
    pub owners: Owners,
}

impl Parties {
    /// Asks one member.
    pub async fn read(client: &Client, freshness: Freshness) -> Result<Self> {
        Ok(Self::of_list(Box::pin(client.parties(freshness)).await?))
    }

    /// From a member's response.
    #[must_use]
    pub fn of_list(listed: ListPartiesResponse) -> Self {
        Self::new(listed.rules >= RulesVersion::PARTIES.0.into(), listed.bureaus)
    }

    /// From the bureaus as `ListParties` gives them.
    pub fn new(has_lists: bool, bureaus: Vec<BureauParties>) -> Self {
        Self { has_lists, owners: Owners::new(&bureaus), bureaus }
    }

    /// Whether the rules in force know party lists.
    #[must_use]
    pub const fn has_lists(&self) -> bool {
        self.has_lists
    }

    /// All bureaus.
    pub fn bureaus(&self) -> impl Iterator<Item = &BureauParties> {
        self.bureaus.iter()
    }

    /// One bureau.
    #[must_use]
    pub fn of(&self, bureau: BureauNumber) -> Option<&BureauParties> {
        self.bureaus().find(|known| known.bureau == bureau.0)
    }

    /// A bureau's list: titles by entry.
    #[must_use]
    pub fn list(&self, bureau: BureauNumber) -> BTreeMap<String, String> {
        let words = self.of(bureau).into_iter().flat_map(|known| &known.parties);
        words.map(|word| (word.code.clone(), word.label.clone())).collect()
    }

    /// The parties on all lists, without the prefixes.
    pub fn listed_words(&self) -> impl Iterator<Item = &Word> {
        self.bureaus().flat_map(|bureau| &bureau.parties).filter(|word| !word.code.ends_with('*'))
    }

    /// The names in records of the listed parties that have this plain name or title, ascending.
    #[must_use]
    pub fn listed_as(&self, typed: &str) -> Vec<String> {
        let matches = self.listed_words().filter(|word| is_called(word, typed));
        Vec::from_iter(BTreeSet::from_iter(matches.map(|word| word.code.clone())))
    }

    /// The bureau that owns a name, and so may act and read under it.
    #[must_use]
    pub fn owner(&self, name: &str) -> Option<BureauNumber> {
        self.owners.owner(name)
    }

    /// Whether a caller acts and reads under a name: its bureau owns the name, and its scope has it, if it has a scope.
    #[must_use]
    pub fn is_own(&self, bureau: BureauNumber, acts_for: Option<&ActsFor>, name: &str) -> bool {
        match acts_for {
            Some(acts_for) => {
                Department { bureau, acts_for: acts_for.clone() }.has(name, self.owners.names())
            }
            None => self.owner(name) == Some(bureau),
        }
    }

    /// Every name for which [`Self::is_own`] is true, ascending. `None` if there is a prefix, whose names no index finds.
    #[must_use]
    pub fn own_names(&self, bureau: BureauNumber, acts_for: Option<&ActsFor>) -> Option<Vec<String>> {
        let entries = match acts_for {
            Some(acts_for) => acts_for.entries().to_vec(),
            None => self.owners.entries_of(bureau).collect(),
        };
        if entries.iter().any(|entry| Entry(entry).prefix().is_some()) {
            return None;
        }

        let names = BTreeSet::from_iter(entries.iter().flat_map(|name| self.names_of(name)));
        Some(names.into_iter().filter(|name| self.is_own(bureau, acts_for, name)).cloned().collect())
    }

    /// All names of the party that has this name.
    #[must_use]
    pub fn names_of<'a>(&'a self, name: &'a String) -> &'a [String] {
        self.owners.names_of(name)
    }
}
