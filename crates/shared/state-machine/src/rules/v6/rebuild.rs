//! Stores a small access, or a report outside its grant, after all: just before a record that depends on it is judged.
//!
//! Version 4's code then finds what it would have stored itself, so it needs no second way to count. A retry, a delivery
//! and a reused exchange ID find the access in the window. A correction has its target's record, however old it is.

use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, Flag, LeafIndex, RulesVersion, Stub, canonical, v1};

use super::late_citation::{is_outside_grant, uncounted};
use super::small::first_counted;
use crate::judge::{Candidate, Effects, Original};
use crate::rules::v2::transfer::Transfer;
use crate::rules::v4::edit::{Edit, Target};
use crate::rules::v4::quota::{adjusted, counted_rows, is_served};
use crate::rules::v4::repeats::is_repetition;
use crate::side::{access_name, reported_side};
use crate::state::LedgerState;
use crate::state::counted::{
    CorrectedExchange, CountedLink, CountedReport, CountedSide, ExchangeRows, FirstReport, QuotaRows,
    UncountedReport,
};
use crate::state::exchanges::{SideName, SideReport, SmallAccess};
use crate::state::object::Entity;
use crate::state::period::Period;

/// The objects of the small accesses that a record depends on.
pub(super) fn rebuild(
    state: &LedgerState,
    candidate: &Candidate<'_>,
    original: Option<&Original>,
) -> Effects {
    let mut rebuilt =
        Rebuilt { state, submitter: candidate.submitter, known: candidate.side, effects: Effects::none() };

    match (candidate.body, candidate.side) {
        (Body::AccessExecuted(access), Some(side)) => {
            rebuilt.store_named(&side.name, access.side(), &access.exchange)
        }
        (Body::DataDelivered(delivery), _) => rebuilt.store_exchange(v1::Side::Provider, &delivery.exchange),
        (Body::Corrected(corrected), _) => _ = rebuilt.before_correction(corrected, original),
        _ => {}
    }

    rebuilt.effects
}

struct Rebuilt<'a> {
    state: &'a LedgerState,
    submitter: BureauNumber,
    /// The report that is judged or corrected. The window has only half of a content's digest, and this has all of it.
    known: Option<SideReport>,
    effects: Effects,
}

/// A small access that the counter has.
struct Access<'a> {
    leaf: LeafIndex,
    small: SmallAccess,
    side: v1::Side,
    exchange: &'a str,
    /// The digest of its content, if that is known.
    content: Option<[u8; 16]>,
}

impl Rebuilt<'_> {
    fn get<E: Entity>(&self, key: &E::Key) -> Option<&E> {
        self.effects.get(key).or_else(|| self.state.get(key))
    }

    fn before_correction(&mut self, corrected: &v1::Corrected, original: Option<&Original>) -> Option<()> {
        let state = self.state;
        let target = Target::of(state, self.submitter, corrected)?;
        let original = original.filter(|original| original.stub.submitter == self.submitter)?;
        let record = original.record.as_ref()?;
        let transfer = Transfer::of(record.body.as_ref()?)?;

        self.known = reported_side(state.suite(), record, &canonical::encode(record));
        self.keep_if_outside_grant(target.leaf, &original.stub, record, &transfer);
        self.store_target(target.leaf, &original.stub, record, &transfer);

        let link = self.effects.get::<CountedLink>(&(self.submitter, target.leaf));
        let key = (self.submitter, link.map_or(target.leaf, |link| link.report));
        let kept = || self.get::<UncountedReport>(&key).map(|kept| &kept.report);
        let edit = Edit::new(corrected, target, self.get::<CountedReport>(&key).or_else(kept)?);

        // The correction may bring its target together with another access, under any grant and on either side.
        let stated =
            state.get::<CorrectedExchange>(&key).map_or(transfer.exchange, |stated| &stated.exchange);
        let new = (edit.field == "exchange").then_some(edit.value);
        for exchange in std::iter::once(stated).chain(new) {
            self.store_exchange(v1::Side::Provider, exchange);
            self.store_exchange(v1::Side::Consumer, exchange);
        }

        self.effects.put(&key, CorrectedExchange { exchange: new?.to_owned() });
        Some(())
    }

    /// Keeps a correction's target if it is outside its grant, and nothing is stored for it yet.
    fn keep_if_outside_grant(
        &mut self,
        leaf: LeafIndex,
        stub: &Stub,
        record: &v1::Record,
        transfer: &Transfer<'_>,
    ) {
        let Some(body) = &record.body else { return };

        let key = (self.submitter, leaf);
        let is_stored =
            self.get::<CountedReport>(&key).is_some() || self.get::<UncountedReport>(&key).is_some();
        // Earlier rules may have counted it without storing it.
        let is_first_report = stub.rules >= RulesVersion::SMALL_ACCESSES && !stub.verdict.has(Flag::S04);

        if is_first_report && is_outside_grant(stub.verdict) && !is_stored {
            let began = Period::claimed(record.occurred_at.as_ref()).from;
            self.effects.put(&key, uncounted(self.state, body, transfer, began));
        }
    }

    /// Stores a correction's target, if it was counted as a small access.
    fn store_target(&mut self, leaf: LeafIndex, stub: &Stub, record: &v1::Record, transfer: &Transfer<'_>) {
        let Some(cited) = transfer.cited else { return };
        let Some(body @ Body::AccessExecuted(_)) = &record.body else { return };

        let follows_first =
            first_counted(self.state, self.submitter, transfer).is_some_and(|first| first <= leaf);
        let is_uncounted = self.get::<UncountedReport>(&(self.submitter, leaf)).is_some();
        let had_no_effect = stub.verdict.has(Flag::S04) || stub.verdict.has(Flag::X01);
        if !follows_first || is_uncounted || had_no_effect {
            return;
        }

        let small = SmallAccess {
            grant: LeafIndex(cited.index),
            rows: counted_rows(stub.rules, transfer.rows),
            is_served: is_served(body),
        };
        let content = self.known.map(|known| known.content);
        self.store(&Access { leaf, small, side: transfer.side, exchange: transfer.exchange, content });
    }

    /// Stores the access of one side of an exchange, if the window has it as a small one.
    fn store_exchange(&mut self, side: v1::Side, exchange: &str) {
        self.store_named(&access_name(self.state.suite(), self.submitter, side, exchange), side, exchange);
    }

    fn store_named(&mut self, name: &SideName, side: v1::Side, exchange: &str) {
        let Some(first) = self.state.exchanges.get(self.submitter, name) else { return };
        let Some(small) = first.small else { return };

        let content = self.known.filter(|known| is_repetition(first, known)).map(|known| known.content);
        self.store(&Access { leaf: first.leaf, small, side, exchange, content });
    }

    /// Stores what is missing of an access, and takes the rows that were counted twice off the counter.
    fn store(&mut self, access: &Access<'_>) {
        let key = (self.submitter, access.leaf);
        if self.get::<CountedLink>(&key).is_some() {
            return;
        }

        let stored = self.get::<CountedReport>(&key).cloned();
        let report = stored.unwrap_or_else(|| self.add(access));

        let first = access.content.map_or(access.leaf, |content| self.first_with(content, access.leaf));
        if first != access.leaf && self.get::<CountedReport>(&(self.submitter, first)).is_some() {
            self.link_repetition(access.leaf, report, first);
        }
    }

    /// Adds an access to its exchange. A delivery that came after it had left the window has counted its rows again.
    fn add(&mut self, access: &Access<'_>) -> CountedReport {
        let SmallAccess { grant, rows, is_served } = access.small;
        let is_consumer = access.side == v1::Side::Consumer;
        let side = CountedSide::new(self.state.suite(), grant, is_consumer, access.exchange);
        let report = CountedReport { side, is_delivery: false, rows, is_moved: false, is_served };

        let mut exchange = self.exchange_rows(side);
        let counted_apart = exchange.counted() + u128::from(report.counted());
        exchange.accessed += u128::from(report.counted());

        self.put_exchange_rows(side, exchange, counted_apart);
        self.effects.put(&(self.submitter, access.leaf), report.clone());
        report
    }

    /// Takes back an access that only repeats another, which had left the window.
    fn link_repetition(&mut self, leaf: LeafIndex, report: CountedReport, first: LeafIndex) {
        let mut exchange = self.exchange_rows(report.side);
        let counted = exchange.counted();
        exchange.accessed = exchange.accessed.saturating_sub(report.counted().into());
        self.put_exchange_rows(report.side, exchange, counted);

        let key = (self.submitter, leaf);
        self.effects.put(&key, CountedReport { is_moved: true, ..report });
        self.effects.put(&key, CountedLink { report: first, is_correction: false });
    }

    /// The stored report with some content. If there is none, `leaf` becomes it.
    fn first_with(&mut self, content: [u8; 16], leaf: LeafIndex) -> LeafIndex {
        let key = (self.submitter, content);
        if let Some(first) = self.get::<FirstReport>(&key) {
            return first.leaf;
        }

        self.effects.put(&key, FirstReport { leaf });
        leaf
    }

    fn exchange_rows(&self, side: CountedSide) -> ExchangeRows {
        self.get(&(self.submitter, side)).cloned().unwrap_or_default()
    }

    /// Sets the rows of an exchange for which the counter has `counted`, and takes the excess off the counter.
    fn put_exchange_rows(&mut self, side: CountedSide, exchange: ExchangeRows, counted: u128) {
        let excess = u64::try_from(counted - exchange.counted()).unwrap_or(u64::MAX);
        self.effects.put(&(self.submitter, side), exchange);

        if excess > 0 {
            let used = self.get::<QuotaRows>(&side.grant).cloned().unwrap_or_default().used;
            let (used, _) = adjusted(self.state, used, side.is_consumer, [excess, 0]);
            self.effects.put(&side.grant, QuotaRows { used });
        }
    }
}
