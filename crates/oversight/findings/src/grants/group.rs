//! Some grants between the same parties, and the search for those that may cover a use.

use std::collections::BTreeSet;
use std::sync::OnceLock;

use muniment_core::grant_index::{Demand, GrantIndex, Key, Limits, Order, Outline};
use muniment_core::v1::Record;
use muniment_core::v1::record::Body;
use muniment_core::{LeafIndex, UnixMillis};
use muniment_reader::statement::Statement;
use muniment_state_machine::state::entities::{Authorisation, AuthorisationVersion};
use muniment_state_machine::state::period::Period;

use super::History;
use crate::context::Context;

/// The most parts of an index that one search looks at. That is enough for any 682 grants, and for any number unless
/// they are made to defeat the index. A search that ends early can only leave a finding open.
const PARTS_MAX: usize = 2_048;

#[derive(Hash)]
enum Offer<'a> {
    /// That bureau may read the grant.
    Reader(u32),
    DataSet(&'a str),
    Purpose(&'a str),
    AnyPurpose,
    Item(&'a str),
    AnyItem,
}

#[derive(Debug, Default)]
pub(super) struct Group {
    /// Ascending.
    pub(super) leaves: Vec<LeafIndex>,
    /// Built at the first search, when all changes and corrections have been read.
    index: OnceLock<GrantIndex>,
}

/// A use for which a grant is sought.
#[derive(Clone, Copy)]
pub(crate) struct Sought<'a> {
    pub(crate) used: &'a Record,
    /// When the ledger accepted its report.
    pub(crate) reported_at: UnixMillis,
    /// If set, this bureau must be able to read the grant.
    pub(crate) reader: Option<u32>,
    /// A quota must have so many rows.
    pub(crate) rows: u64,
}

impl Group {
    /// The grants before the leaf `end` whose terms may include a use.
    pub(super) fn search<'a>(
        &'a self,
        context: &'a Context,
        sought: Sought<'_>,
        end: LeafIndex,
        order: Order,
    ) -> impl Iterator<Item = &'a History> + use<'a> {
        let history = move |leaf: &LeafIndex| context.grants.known.get(leaf)?.as_ref();
        let outline_at = |leaf| match history(leaf) {
            Some(grant) => outline(grant, context),
            None => Outline { keys: BTreeSet::new(), limits: Limits::NONE },
        };
        let index = self.index.get_or_init(|| self.leaves.iter().map(outline_at).collect());

        let demand = Demand { end: Some(self.leaves.partition_point(|leaf| *leaf < end)), ..sought.demand() };
        index.search(demand, order, PARTS_MAX).filter_map(move |position| history(&self.leaves[position]))
    }
}

impl Sought<'_> {
    fn demand(self) -> Demand {
        let any_of = |offers: &[Offer<'_>]| Vec::from_iter(offers.iter().map(Key::of));
        let data_set = Statement::of(self.used).unwrap_or_default().what;

        let mut keys = vec![any_of(&[Offer::DataSet(data_set)])];
        keys.extend(self.reader.map(|reader| any_of(&[Offer::Reader(reader)])));
        if let Some(Body::AccessExecuted(access)) = &self.used.body {
            if !access.purpose.is_empty() {
                keys.push(any_of(&[Offer::Purpose(&access.purpose), Offer::AnyPurpose]));
            }
            keys.extend(access.items.iter().map(|item| any_of(&[Offer::Item(item), Offer::AnyItem])));
        }

        // Terms that were replaced after the report can cover it, even if it claims a later time.
        let claimed = Period::claimed(self.used.occurred_at.as_ref());
        let period_ms = Some(claimed.from.min(self.reported_at).0..claimed.until.0);

        Demand { keys, period_ms, rows: self.rows, ..Demand::default() }
    }
}

/// All that any edition of a grant allows.
fn outline(grant: &History, context: &Context) -> Outline {
    let readers = grant.parties(&context.owners.today).into_iter().flatten();
    let mut keys = BTreeSet::from_iter(readers.map(|bureau| Key::of(&Offer::Reader(bureau.0))));
    keys.extend(grant.data_sets().map(|data_set| Key::of(&Offer::DataSet(data_set))));

    let mut limits = Limits::NONE;
    for (edition, replaced_at) in grant.uncached_editions(context).with_ends() {
        let authorisation = edition.terms.authorisation();
        let versions = &authorisation.versions;

        // Without a correction, only the last version can be new.
        let first_new = if edition.is_corrected { 0 } else { versions.len().saturating_sub(1) };
        keys.extend(versions[first_new..].iter().flat_map(|version| offers(version)));

        // An edition counts only for the uses that began, or were reported, before the next one.
        let end_ms = replaced_at.0.saturating_add(1).min(stop_of(authorisation).0);
        for version in versions {
            limits = limits.including(Limits {
                from_ms: version.valid.from.max(version.effective).0,
                until_ms: version.valid.until.0.min(end_ms),
                recorded_ms: version.accepted_at.0,
                rows: if version.quota_rows == 0 { u64::MAX } else { version.quota_rows },
            });
        }
    }
    Outline { keys, limits }
}

fn offers(version: &AuthorisationVersion) -> impl Iterator<Item = Key> {
    let purposes = version.purposes.iter().map(|purpose| Offer::Purpose(purpose));
    let any_purpose = version.purposes.is_empty().then_some(Offer::AnyPurpose);
    let items = version.items.iter().map(|item| Offer::Item(item));
    let any_item = version.items.is_empty().then_some(Offer::AnyItem);

    purposes.chain(any_purpose).chain(items).chain(any_item).map(|offer| Key::of(&offer))
}

/// When it is revoked, or suspended without an end.
fn stop_of(authorisation: &Authorisation) -> UnixMillis {
    let never = Period::ALWAYS.until;
    let lasting = authorisation.suspensions.last().filter(|suspension| suspension.period.until == never);

    lasting
        .map_or(never, |suspension| suspension.period.from)
        .min(authorisation.revoked_from.unwrap_or(never))
}
