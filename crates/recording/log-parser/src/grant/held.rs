//! One party's authorisations, and the search for the one that a row should cite.

use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock};

use muniment_core::grant_index::{Demand, GrantIndex, Key, Limits, Order, Outline};
use muniment_core::limits::FUTURE_MS;
use muniment_core::v1::Record;
use muniment_core::{LeafIndex, RulesVersion};

use super::{Allowance, Fit, Grant, provided, stated_use};
use crate::error::RowFault;

/// The most authorisations among whose quotas a row chooses.
const ALLOWANCES_MAX: usize = 64;
const BEST_FIRST: [Fit; 5] = [Fit::Covered, Fit::Backdated, Fit::DataSet, Fit::Period, Fit::Unrelated];

#[derive(Hash)]
enum Trait<'a> {
    Class { is_readable: bool, is_grantees: bool },
    Leaf(LeafIndex),
    Provider(&'a str),
    AnyProvider,
    DataSet(&'a str),
    Purpose(&'a str),
    AnyPurpose,
    Quota,
}

/// The authorisations of one grantee or processor. Clones share them, and their indexes.
#[derive(Clone, Debug, Default)]
pub struct Held {
    /// In the order of their leaves.
    grants: Arc<Vec<Grant>>,
    /// By the times for which they were granted.
    as_granted: Arc<OnceLock<GrantIndex>>,
    /// By the times until they were revoked or suspended.
    in_force: Arc<OnceLock<GrantIndex>>,
}

impl From<Vec<Grant>> for Held {
    fn from(mut grants: Vec<Grant>) -> Self {
        grants.sort_by_key(|grant| grant.leaf);
        Self { grants: Arc::new(grants), ..Self::default() }
    }
}

impl<'a> IntoIterator for &'a Held {
    type Item = &'a Grant;
    type IntoIter = std::slice::Iter<'a, Grant>;

    fn into_iter(self) -> Self::IntoIter {
        self.grants.iter()
    }
}

impl Held {
    /// Adds an authorisation.
    pub fn push(&mut self, grant: Grant) {
        let position = self.grants.partition_point(|other| other.leaf <= grant.leaf);
        Arc::make_mut(&mut self.grants).insert(position, grant);

        self.as_granted = Arc::default();
        self.in_force = Arc::default();
    }

    /// Returns the grant that a record should cite: the best fit, then one where the party is the grantee and
    /// not a processor, then the newest. Fails if there is none, or if a grant whose state the bureau cannot
    /// read might fit better.
    pub(crate) fn cited_by(&self, record: &Record) -> Result<(Fit, LeafIndex), RowFault> {
        let best = self.best(record, true).map(|(fit, grant)| (fit, grant.leaf));
        if let Some(covered @ (Fit::Covered, _)) = best {
            return Ok(covered);
        }

        match self.best(record, false) {
            Some((_, unreadable)) => Err(RowFault::ChangedHands { leaf: unreadable.leaf }),
            None => best.ok_or(RowFault::NoGrant),
        }
    }

    /// Whether a record may cite the grant at `leaf`, and none fits it better.
    pub(crate) fn fits_best(&self, leaf: LeafIndex, record: &Record) -> bool {
        let Some((fit, best)) = self.best(record, true) else { return false };

        let mut at_leaf = self.having(&[Trait::Leaf(leaf)]);
        at_leaf.any(|grant| {
            let is_as_good = grant.fit(record) == fit && grant.is_grantees() == best.is_grantees();
            is_as_good && grant.is_readable() && grant.is_citable_by(record)
        })
    }

    /// The first grants that cover a record, in the order of [`Self::cited_by`]. Empty if quotas cannot affect what
    /// a grantee's rows cite.
    pub(crate) fn allowances(&self, record: &Record, rules: RulesVersion) -> Vec<Allowance> {
        if self.grants.len() < 2 || self.having(&[Trait::Quota]).next().is_none() {
            return Vec::new();
        }

        let covering = self.fitting(record, Fit::Covered, true);
        covering.filter_map(|grant| grant.allowance(record, rules)).take(ALLOWANCES_MAX).collect()
    }

    pub(crate) fn names_purpose(&self, purpose: &String) -> bool {
        self.having(&[Trait::Purpose(purpose)]).any(|grant| grant.names_purpose(purpose))
    }

    fn best(&self, record: &Record, is_readable: bool) -> Option<(Fit, &Grant)> {
        BEST_FIRST.into_iter().find_map(|fit| Some((fit, self.fitting(record, fit, is_readable).next()?)))
    }

    /// The grants that a record may cite with this fit: the grantee's before the processor's, and the newest first.
    fn fitting<'a>(
        &'a self,
        record: &Record,
        fit: Fit,
        is_readable: bool,
    ) -> impl Iterator<Item = &'a Grant> {
        // A processor cites a grant only for the data sets that it lists.
        let may_process = is_readable && fit >= Fit::DataSet;
        let roles = [true].into_iter().chain(may_process.then_some(false));

        let found = roles.flat_map(move |is_grantees| {
            let mut demand = demand(record, fit);
            demand.keys.push(keys(&[Trait::Class { is_readable, is_grantees }]));
            self.search(demand, fit == Fit::Period).filter(move |grant| grant.is_grantees() == is_grantees)
        });
        found.filter(move |grant| {
            grant.is_readable() == is_readable && grant.fit(record) == fit && grant.is_citable_by(record)
        })
    }

    fn having<'a>(&'a self, any: &[Trait<'_>]) -> impl Iterator<Item = &'a Grant> + use<'a> {
        self.search(Demand { keys: vec![keys(any)], ..Demand::default() }, false)
    }

    /// A wrong citation would flag a row permanently, so no search ends early.
    fn search(&self, demand: Demand, is_as_granted: bool) -> impl Iterator<Item = &Grant> {
        let index = if is_as_granted { &self.as_granted } else { &self.in_force };
        let end_ms = |grant: &Grant| if is_as_granted { u64::MAX } else { grant.stopped_from() };

        let index =
            index.get_or_init(|| self.grants.iter().map(|grant| outline(grant, end_ms(grant))).collect());
        index.search(demand, Order::NewestFirst, usize::MAX).map(|position| &self.grants[position])
    }
}

fn keys(traits: &[Trait<'_>]) -> Vec<Key> {
    traits.iter().map(Key::of).collect()
}

/// What a grant needs for a fit.
fn demand(record: &Record, fit: Fit) -> Demand {
    let (data_set, purpose) = stated_use(record);
    let time = record.occurred_at.unwrap_or_default();

    let provider = provided(record).map_or("", |(provider, _)| provider);
    let mut demand = Demand::default();
    demand.keys.push(keys(&[Trait::Provider(provider), Trait::AnyProvider]));

    if fit == Fit::DataSet {
        // A record without a data set never has this fit.
        demand.keys.push(Vec::from_iter(data_set.map(|data_set| Key::of(&Trait::DataSet(data_set)))));
    } else if fit > Fit::DataSet {
        demand.keys.extend(data_set.map(|data_set| keys(&[Trait::DataSet(data_set)])));
    }
    if fit >= Fit::Backdated || fit == Fit::Period {
        demand.period_ms = Some(time.from_ms..time.end().0);
    }
    if fit >= Fit::Backdated {
        let stated = purpose.filter(|purpose| !purpose.is_empty());
        demand.keys.extend(stated.map(|purpose| keys(&[Trait::Purpose(purpose), Trait::AnyPurpose])));
    }
    if fit == Fit::Covered && !record.historic {
        demand.recorded_before_ms = Some(time.end().0.saturating_add(FUTURE_MS));
    }
    demand
}

fn outline(grant: &Grant, end_ms: u64) -> Outline {
    let class = Trait::Class { is_readable: grant.is_readable(), is_grantees: grant.is_grantees() };
    let mut traits = vec![class, Trait::Leaf(grant.leaf)];

    match grant.foreign.as_ref().filter(|foreign| !foreign.has_changed_hands) {
        Some(foreign) => traits.extend(foreign.grantor.iter().map(|name| Trait::Provider(name))),
        None => traits.push(Trait::AnyProvider),
    }

    let mut limits = Limits::NONE;
    for terms in grant.versions.iter() {
        traits.extend(terms.data_sets.iter().map(|data_set| Trait::DataSet(data_set)));
        traits.extend(terms.purposes.iter().map(|purpose| Trait::Purpose(purpose)));
        traits.extend(terms.purposes.is_empty().then_some(Trait::AnyPurpose));
        traits.extend((terms.quota_rows < u64::MAX).then_some(Trait::Quota));

        limits = limits.including(Limits {
            from_ms: terms.valid.start,
            until_ms: terms.valid.end.min(end_ms),
            recorded_ms: terms.accepted_at,
            rows: terms.quota_rows,
        });
    }
    Outline { keys: BTreeSet::from_iter(keys(&traits)), limits }
}
