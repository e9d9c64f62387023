//! Authorisations over time, built from their decisions.

mod applicants;
mod group;
mod history;
mod listing;

use std::collections::{BTreeMap, BTreeSet};

use muniment_client::LedgerRecord;
use muniment_core::grant_index::Order;
use muniment_core::terms::cited;
use muniment_core::v1::record::Body;
use muniment_core::v1::{AuthorisationGranted, Record};
use muniment_core::{BureauNumber, Kind, LeafIndex};
use muniment_reader::{Parties, Source};

use self::applicants::Applicants;
use self::group::Group;
pub(crate) use self::group::Sought;
pub(crate) use self::history::History;
pub use self::listing::each_grant;
use crate::context::Context;

/// The kinds that the state of the grants is built from.
pub const DECISIONS: [Kind; 7] = [
    Kind::SharingApplied,
    Kind::AuthorisationGranted,
    Kind::AuthorisationAmended,
    Kind::AuthorisationSuspended,
    Kind::AuthorisationResumed,
    Kind::AuthorisationRevoked,
    Kind::OnwardTransferConsented,
];

/// The grants that are to be read.
#[derive(Debug, Default)]
pub(crate) struct WantedGrants {
    pub(crate) leaves: BTreeSet<LeafIndex>,
    /// Also all grants whose grantee or first processor has one of these names.
    consumers: BTreeSet<String>,
}

impl WantedGrants {
    pub(crate) fn add_consumer(&mut self, name: &str, parties: &Parties) {
        if !self.consumers.contains(name) {
            self.consumers.extend(parties.names_of(&name.to_owned()).iter().cloned());
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.leaves.is_empty() && self.consumers.is_empty()
    }

    fn has(&self, grant: &LedgerRecord) -> bool {
        self.leaves.contains(&grant.leaf) || consumers_of(grant).any(|name| self.consumers.contains(name))
    }
}

impl FromIterator<LeafIndex> for WantedGrants {
    fn from_iter<I: IntoIterator<Item = LeafIndex>>(leaves: I) -> Self {
        Self { leaves: leaves.into_iter().collect(), consumers: BTreeSet::new() }
    }
}

/// What a record cites.
pub(crate) enum Cited<'a> {
    /// Nothing, or a leaf that is no grant.
    NoGrant,
    Withheld,
    Open(&'a History),
}

/// Some of a ledger's grants, or all.
#[derive(Debug, Default)]
pub(crate) struct Grants {
    /// `None` means all.
    wanted: Option<WantedGrants>,
    /// `None` is a grant that is withheld.
    pub(crate) known: BTreeMap<LeafIndex, Option<History>>,
    /// All readable grants, by [`parties_of`].
    by_parties: BTreeMap<(u32, String, String), Group>,
    /// The known grants, by [`consumers_of`], and then by their grantor's bureau and their submitter.
    by_consumer: BTreeMap<String, BTreeMap<[BureauNumber; 2], Group>>,
    applicants: Applicants,
    /// The last change of any grant that is withheld.
    last_withheld: Option<LeafIndex>,
}

impl Grants {
    pub(crate) fn of(wanted: WantedGrants) -> Self {
        Self { wanted: Some(wanted), ..Self::default() }
    }

    /// Whether a report, as stated, falls under a quota of the grant that it cites.
    pub(crate) fn is_under_quota(&self, found: &LedgerRecord) -> bool {
        let grant = found.record.as_ref().and_then(cited);
        let Cited::Open(history) = self.cited(grant, found.leaf) else { return false };
        history.before(found.leaf).authorisation().is_under_quota(found.stub.occurred_at)
    }

    /// Adds a record of [`DECISIONS`]. Records must come in the order of their leaves.
    pub(crate) fn add(&mut self, found: &LedgerRecord, names: &Parties) {
        let LedgerRecord { leaf, stub, record, .. } = found;
        if stub.kind == Kind::SharingApplied.number() {
            self.applicants.add(found);
        } else if stub.kind == Kind::AuthorisationGranted.number() {
            if let Some(parties) = parties_of(found) {
                self.by_parties.entry(parties).or_default().leaves.push(*leaf);
            }
            if self.wanted.as_ref().is_none_or(|wanted| wanted.has(found)) {
                self.add_known(found, names);
            }
        } else if let Some(record) = record
            && let Some(Some(history)) = cited(record).and_then(|grant| self.known.get_mut(&grant))
        {
            history.add(found);
        } else if found.is_withheld() {
            self.last_withheld = Some(*leaf);
        }
    }

    /// A bureau that recorded a grant in a name which it has lost can still read the grant, but not its later
    /// changes. Its state is then unknown.
    pub(crate) fn withhold_outdated(&mut self, source: &dyn Source, parties: &Parties) {
        for (_, known) in self.known.range_mut(..self.last_withheld.unwrap_or(LeafIndex(0))) {
            known.take_if(|history| history.is_foreign_to(source, parties));
        }
    }

    fn add_known(&mut self, granted: &LedgerRecord, names: &Parties) {
        let history = History::new(granted, self.applicants.of(granted));

        if let Some(history) = &history {
            let authors = [history.grantor(names), granted.stub.submitter];
            for name in consumers_of(granted) {
                let group = self.by_consumer.entry(name.clone()).or_default().entry(authors).or_default();
                group.leaves.push(granted.leaf);
            }
        }
        self.known.insert(granted.leaf, history);
    }

    /// An empty set that also wants the grants parallel to these, if any is missing.
    pub(crate) fn with_parallel(&self) -> Option<Self> {
        let groups = self.by_parties.values().map(|group| &group.leaves);
        let begun = groups.filter(|leaves| leaves.iter().any(|leaf| self.known.contains_key(leaf)));
        let wanted: WantedGrants = begun.flatten().chain(self.known.keys()).copied().collect();
        (wanted.leaves.len() > self.known.len()).then(|| Self::of(wanted))
    }

    /// What the record at the leaf `by` cites, as the rules saw it.
    pub(crate) fn cited(&self, cited: Option<LeafIndex>, by: LeafIndex) -> Cited<'_> {
        self.at(cited.filter(|cited| *cited < by))
    }

    /// What is at a leaf today.
    pub(crate) fn at(&self, leaf: Option<LeafIndex>) -> Cited<'_> {
        match leaf.and_then(|leaf| self.known.get(&leaf)) {
            None => Cited::NoGrant,
            Some(None) => Cited::Withheld,
            Some(Some(history)) => Cited::Open(history),
        }
    }
}

impl Context {
    /// The grants for a consumer whose terms may include a use. There is one list, oldest first, for each grantor's
    /// bureau and submitter that `counts` accepts. So no other bureau's grants can crowd them out.
    pub(crate) fn grants_for<'a>(
        &'a self,
        consumer: &String,
        sought: Sought<'_>,
        counts: &dyn Fn([BureauNumber; 2]) -> bool,
    ) -> Vec<impl Iterator<Item = &'a History> + use<'a>> {
        let names = self.owners.today.names_of(consumer).iter();
        let groups = names.filter_map(|name| self.grants.by_consumer.get(name)).flatten();

        let counting = groups.filter(|(authors, _)| counts(**authors));
        counting
            .map(|(_, group)| group.search(self, sought, LeafIndex(u64::MAX), Order::OldestFirst))
            .collect()
    }

    /// The other grants before a leaf that one bureau recorded for the same grantor and grantee, and whose terms may
    /// include a use. The newest comes first.
    pub(crate) fn parallel_grants<'a>(
        &'a self,
        grant: &'a History,
        sought: Sought<'_>,
        end: LeafIndex,
    ) -> impl Iterator<Item = &'a History> + use<'a> {
        let group = parties_of(&grant.granted).and_then(|parties| self.grants.by_parties.get(&parties));
        let found = group.map(|group| group.search(self, sought, end, Order::NewestFirst));

        found.into_iter().flatten().filter(|other| other.granted.leaf != grant.granted.leaf)
    }
}

/// The terms of a grant or an amendment.
pub fn stated_terms(record: &Record) -> Option<&AuthorisationGranted> {
    match record.body.as_ref()? {
        Body::AuthorisationGranted(terms) => Some(terms),
        Body::AuthorisationAmended(amended) => amended.terms.as_ref(),
        _ => None,
    }
}

/// A grant's submitter, grantor and grantee.
fn parties_of(found: &LedgerRecord) -> Option<(u32, String, String)> {
    let terms = terms_of(found)?;
    Some((found.stub.submitter.0, terms.grantor.clone(), terms.grantee.clone()))
}

/// A grant's grantee, and its processor if it has one.
fn consumers_of(found: &LedgerRecord) -> impl Iterator<Item = &String> {
    let names = terms_of(found).into_iter().flat_map(|terms| [&terms.grantee, &terms.processor]);
    names.filter(|name| !name.is_empty())
}

fn terms_of(found: &LedgerRecord) -> Option<&AuthorisationGranted> {
    match found.record.as_ref()?.body.as_ref()? {
        Body::AuthorisationGranted(terms) => Some(terms),
        _ => None,
    }
}
