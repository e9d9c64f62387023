//! Counts the accesses that state no purpose or no items, although their grant limits them.
//!
//! A check denies such an access, but its report gets no flag, because many honest logs lack these values. So the
//! review is where a provider learns that a limit was not checked.

use std::collections::{BTreeMap, BTreeSet};

use muniment_client::LedgerRecord;
use muniment_core::v1::record::Body;
use muniment_core::{Flag, Kind, LeafIndex, UnixMillis};
use muniment_reader::grant::terms_at;
use muniment_reader::reads::{of_kinds, scan_until};
use muniment_reader::{Parties, Result};
use muniment_state_machine::state::entities::Authorisation;
use serde::Serialize;

use super::uses::User;
use crate::figures::Span;
use crate::grants::{Cited, Grants};
use crate::read::Evaluator;
use crate::sum::{Sign, Sum};
use crate::view::View;
use crate::{packed, summed};

/// All that decides whether an access counts, besides its time.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Omission {
    user: User,
    data_set: String,
    lacks_purpose: bool,
    lacks_items: bool,
}

packed!(Omission { user, data_set, lacks_purpose, lacks_items });

/// Served accesses that cite a grant and lack a purpose or items, whatever that grant's terms are.
#[derive(Debug, Default)]
pub struct Omissions(BTreeMap<Omission, Span>);

summed!(Omissions { 0 });

impl Omissions {
    /// Counts a record, if it reports such an access and is no retry.
    pub fn add(&mut self, found: &LedgerRecord, view: &View) {
        let body = view.current(found).and_then(|record| record.body.as_ref());
        let Some(Body::AccessExecuted(access)) = body else { return };

        let lacks_purpose = access.purpose.is_empty();
        let lacks_items = access.items.is_empty();
        let is_retry = found.stub.verdict.has(Flag::S04);
        if is_retry || !(lacks_purpose || lacks_items) {
            return;
        }

        let Some((user, claimed)) = User::of(found, view) else { return };
        let omission = Omission { user, data_set: access.data_set.clone(), lacks_purpose, lacks_items };
        let once = Span { count: 1, first_ms: claimed.from.0, last_ms: claimed.from.0 };
        self.0.entry(omission).or_default().merge(once, Sign::Plus);
    }
}

/// How many of one side's accesses left out a value that their grant limits.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
pub(super) struct Unstated {
    purpose: usize,
    items: usize,
}

summed!(Unstated { purpose, items });

impl Unstated {
    /// Such as `3 without purpose, 1 without items`. Empty if there are none.
    pub(super) fn in_words(self) -> String {
        let counts = [(self.purpose, "purpose"), (self.items, "items")];
        let present = counts.into_iter().filter(|(count, _)| *count > 0);
        Vec::from_iter(present.map(|(count, value)| format!("{count} without {value}"))).join(", ")
    }
}

/// Compares omissions with the terms of their grants.
pub(super) struct OmissionCounter<'a> {
    grants: &'a Grants,
    /// The items of each data set in the catalogue.
    offered: &'a BTreeMap<String, Vec<String>>,
    /// Accesses from this time on are not counted.
    until: UnixMillis,
    /// By grant and side.
    counts: BTreeMap<LeafIndex, [Unstated; 2]>,
}

impl<'a> OmissionCounter<'a> {
    pub(super) const fn new(
        grants: &'a Grants,
        offered: &'a BTreeMap<String, Vec<String>>,
        until: UnixMillis,
    ) -> Self {
        Self { grants, offered, until, counts: BTreeMap::new() }
    }

    pub(super) fn of(&self, grant: LeafIndex) -> [Unstated; 2] {
        self.counts.get(&grant).copied().unwrap_or_default()
    }

    /// Adds all of some omissions, and returns true. It adds none if a limit or the review begins or ends between
    /// two like ones: their records must then be added one by one.
    pub(super) fn try_add(&mut self, omissions: &Omissions, today: &Parties) -> bool {
        let mut added = BTreeMap::<LeafIndex, [Unstated; 2]>::new();

        for (omission, span) in &omissions.0 {
            let Cited::Open(history) = self.grants.at(Some(omission.user.grant)) else { continue };
            let Some(side) = omission.user.side(self.grants, today) else { continue };
            let grant = history.latest();

            let times = UnixMillis(span.first_ms)..=UnixMillis(span.last_ms);
            let changes = grant.versions.iter().map(|version| version.effective).chain([self.until]);
            let judge = |at| self.judge(omission, span.count, grant, at);

            let unstated = judge(*times.start());
            if changes.filter(|at| times.contains(at)).any(|at| judge(at) != unstated) {
                return false;
            }
            added.entry(omission.user.grant).or_default()[side].merge(unstated, Sign::Plus);
        }

        Sum::merge(&mut self.counts, added, Sign::Plus);
        true
    }

    /// What `count` like accesses at one time have left out. The limits are those that an access check applies.
    fn judge(&self, omission: &Omission, count: usize, grant: &Authorisation, at: UnixMillis) -> Unstated {
        let terms = terms_at(grant, at);
        let offered = self.offered.get(&omission.data_set).map_or(&[][..], Vec::as_slice);

        // An approved application lists its items even if they are all that the data set has.
        let allows_all = !offered.is_empty() && offered.iter().all(|item| terms.items.contains(item));
        let limits_items = !terms.items.is_empty() && !allows_all;
        let limits_purpose = !terms.purposes.is_empty();

        let count_if = |applies: bool| if applies && at < self.until { count } else { 0 };
        Unstated {
            purpose: count_if(omission.lacks_purpose && limits_purpose),
            items: count_if(omission.lacks_items && limits_items),
        }
    }
}

/// The present items of each data set that some grant lists items of.
pub(super) async fn offered_items(
    evaluator: &Evaluator<'_>,
    grants: &Grants,
) -> Result<BTreeMap<String, Vec<String>>> {
    let versions = grants.known.values().flatten().flat_map(|history| &history.latest().versions);
    let with_items = versions.filter(|terms| !terms.items.is_empty());
    let wanted: BTreeSet<&String> = with_items.flat_map(|terms| &terms.data_sets).collect();

    let mut offered = BTreeMap::new();
    if wanted.is_empty() {
        return Ok(offered);
    }

    let mut add = |found: &LedgerRecord| {
        let entry = match found.record.as_ref().and_then(|record| record.body.as_ref()) {
            Some(Body::CataloguePublished(entry)) => Some(entry),
            Some(Body::CatalogueUpdated(update)) => update.entry.as_ref(),
            _ => None,
        };
        if let Some(entry) = entry.filter(|entry| wanted.contains(&entry.data_set)) {
            offered
                .insert(entry.data_set.clone(), entry.items.iter().map(|item| item.code.clone()).collect());
        }
        Ok(())
    };
    let entries = of_kinds(&[Kind::CataloguePublished, Kind::CatalogueUpdated]);
    scan_until(evaluator.source, entries, evaluator.basis.end, &mut add).await?;
    Ok(offered)
}
