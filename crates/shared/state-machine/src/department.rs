//! Decides what lies in a department's scope, for calls and pages alike (`docs/operate/departments.md`).
//!
//! These limits come on top of the bureau's rights. Nodes apply them to each call, and the rules do not know them.

mod read;
mod write;

use muniment_core::terms::{Field, terms_of};
use muniment_core::{ActsFor, BureauNumber, LeafIndex, Stub, record, v1};

pub use self::write::OutOfScope;
use crate::may_read::{Leaves, Scope};
use crate::state::Reading;
use crate::state::entities::{Authorisation, CatalogueEntry};
use crate::state::names::Names;

/// A part of a bureau.
#[derive(Clone, Debug)]
pub struct Department {
    /// Its bureau.
    pub bureau: BureauNumber,
    /// The names for which it acts.
    pub acts_for: ActsFor,
}

impl Department {
    /// Whether a name lies in its scope. Every other decision rests on this.
    #[must_use]
    pub fn has(&self, name: &str, names: &Names) -> bool {
        let is_covered = |name: &String| self.acts_for.covers(name);
        names.owner(name) == Some(self.bureau) && names.synonyms(name).iter().any(is_covered)
    }

    /// Whether it gave a grant, or gets data under it.
    #[must_use]
    pub fn is_party_of(&self, grant: &Authorisation, names: &Names) -> bool {
        self.has(&grant.grantor, names) || self.receives_under(grant, names)
    }

    /// Whether a record states one of its names as a provider or a consumer.
    #[must_use]
    pub fn is_named_in(&self, record: &v1::Record, names: &Names) -> bool {
        parties(record).any(|(_, name)| self.has(&name, names))
    }

    /// As [`crate::may_ask`].
    #[must_use]
    pub fn may_ask(&self, question: &v1::Question, state: &Reading<'_>) -> Option<Scope> {
        let names = state.names();
        let are_own = |list: &[String]| !list.is_empty() && list.iter().all(|name| self.has(name, names));
        let is_own_grant = |leaf: &u64| {
            state.get::<Authorisation>(&LeafIndex(*leaf)).is_some_and(|grant| self.is_party_of(grant, names))
        };

        if !question.needs_records() {
            Some(Scope::Ledger)
        } else if are_own(&question.providers) {
            Some(Scope::Providers)
        } else if are_own(&question.consumers) {
            Some(Scope::Consumers)
        } else {
            let grants = &question.authorisations;
            (!grants.is_empty() && grants.iter().all(is_own_grant)).then_some(Scope::Authorisations)
        }
    }

    fn receives_under(&self, grant: &Authorisation, names: &Names) -> bool {
        self.has(&grant.grantee, names)
            || grant.versions.iter().any(|version| self.has(&version.processor, names))
    }

    fn provides(&self, data_set: &String, state: &Reading<'_>) -> bool {
        state.get::<CatalogueEntry>(data_set).is_some_and(|entry| self.has(&entry.provider, state.names()))
    }
}

/// A record that another refers to.
struct Target {
    leaf: LeafIndex,
    stub: Stub,
    record: v1::Record,
}

impl Target {
    /// `None` unless a bureau submitted it before the leaf `before`.
    fn read<L: Leaves>(leaves: &L, index: Option<u64>, before: LeafIndex) -> Result<Option<Self>, L::Error> {
        let Some(leaf) = index.map(LeafIndex).filter(|leaf| *leaf < before) else { return Ok(None) };
        let stub = leaves.stub(leaf)?;

        Ok(leaves.record(leaf, &stub)?.map(|record| Self { leaf, stub, record }))
    }
}

fn index_of(leaf: Option<v1::Leaf>) -> Option<u64> {
    leaf.map(|leaf| leaf.index)
}

/// The providers and consumers by which a question finds a record.
fn parties(record: &v1::Record) -> impl Iterator<Item = (Field, String)> {
    let terms = record::kind(record).map(|kind| terms_of(record, kind)).unwrap_or_default();

    terms
        .into_iter()
        .filter(|term| matches!(term.field, Field::Provider | Field::Consumer))
        .map(|term| (term.field, String::from_utf8_lossy(term.value()).into_owned()))
}
