//! Stores a small access after all, just before a record that depends on it is judged.
//!
//! Version 4's code then finds what it would have stored itself, so it needs no second way to count. A retry, a delivery
//! and a reused exchange ID find the access in the window. A correction has its target's record, however old it is.

use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, Flag, LeafIndex, v1};

use super::small::first_counted;
use crate::judge::{Candidate, Effects, Original};
use crate::rules::v2::transfer::Transfer;
use crate::rules::v4::edit::{Edit, Target};
use crate::rules::v4::quota::{adjusted, is_served};
use crate::rules::v4::repeats::is_repetition;
use crate::side::access_name;
use crate::state::LedgerState;
use crate::state::counted::{
    CorrectedExchange, CountedReport, CountedSide, ExchangeRows, FirstReport, QuotaRows, UncountedReport,
};
use crate::state::exchanges::{Remembered, SmallAccess};
use crate::state::object::Entity;

/// The objects of the small accesses that a record depends on.
pub(super) fn rebuild(
    state: &LedgerState,
    candidate: &Candidate<'_>,
    original: Option<&Original>,
) -> Effects {
    let mut rebuilt = Rebuilt { state, submitter: candidate.submitter, effects: Effects::none() };

    match candidate.body {
        Body::AccessExecuted(access) => _ = rebuilt.before_access(candidate, access),
        Body::DataDelivered(delivery) => rebuilt.store_exchange(v1::Side::Provider, &delivery.exchange),
        Body::Corrected(corrected) => _ = rebuilt.before_correction(corrected, original),
        _ => {}
    }

    rebuilt.effects
}

struct Rebuilt<'a> {
    state: &'a LedgerState,
    submitter: BureauNumber,
    effects: Effects,
}

impl Rebuilt<'_> {
    fn get<E: Entity>(&self, key: &E::Key) -> Option<&E> {
        self.effects.get(key).or_else(|| self.state.get(key))
    }

    fn before_access(&mut self, candidate: &Candidate<'_>, access: &v1::AccessExecuted) -> Option<()> {
        let side = candidate.side?;
        let first = self.state.exchanges.get(self.submitter, &side.name)?;
        self.store_remembered(first, access.side(), &access.exchange)?;

        let key = (self.submitter, side.content);
        if is_repetition(first, &side) && self.get::<FirstReport>(&key).is_none() {
            self.effects.put(&key, FirstReport { leaf: first.leaf });
        }
        Some(())
    }

    fn before_correction(&mut self, corrected: &v1::Corrected, original: Option<&Original>) -> Option<()> {
        let target = Target::of(self.state, self.submitter, corrected)?;
        let original = original.filter(|original| original.stub.submitter == self.submitter)?;
        let body = original.record.body.as_ref()?;
        let transfer = Transfer::of(body)?;

        let key = (self.submitter, target.leaf);
        let uncounted = self.state.get::<UncountedReport>(&key);
        let is_counted =
            first_counted(self.state, self.submitter, &transfer).is_some_and(|first| first <= target.leaf);
        let had_no_effect = original.stub.verdict.has(Flag::S04) || original.stub.verdict.has(Flag::X01);

        if is_counted && uncounted.is_none() && !had_no_effect {
            let small = SmallAccess {
                grant: LeafIndex(transfer.cited?.index),
                rows: original.stub.rules.counted_rows(transfer.rows),
                is_served: is_served(body),
            };
            self.store(target.leaf, small, transfer.side, transfer.exchange);
        }

        // The correction may bring its target together with another access, under any grant and on either side.
        let report = self.get::<CountedReport>(&key).or(uncounted.map(|uncounted| &uncounted.report))?;
        let edit = Edit::new(corrected, target, report);
        let stated =
            self.state.get::<CorrectedExchange>(&key).map_or(transfer.exchange, |stated| &stated.exchange);
        let new = (edit.field == "exchange").then_some(edit.value);

        for exchange in std::iter::once(stated).chain(new) {
            self.store_exchange(v1::Side::Provider, exchange);
            self.store_exchange(v1::Side::Consumer, exchange);
        }

        self.effects.put(&key, CorrectedExchange { exchange: new?.to_owned() });
        Some(())
    }

    /// Stores the access of one side of an exchange, if the window has it as a small one.
    fn store_exchange(&mut self, side: v1::Side, exchange: &str) {
        let name = access_name(self.state.suite(), self.submitter, side, exchange);

        if let Some(first) = self.state.exchanges.get(self.submitter, &name) {
            self.store_remembered(first, side, exchange);
        }
    }

    /// `None` if it is no small access.
    fn store_remembered(&mut self, first: &Remembered, side: v1::Side, exchange: &str) -> Option<()> {
        first.small.map(|small| self.store(first.leaf, small, side, exchange))
    }

    /// Stores an access that the counter already has, unless it is stored.
    fn store(&mut self, leaf: LeafIndex, small: SmallAccess, side: v1::Side, exchange: &str) {
        if self.get::<CountedReport>(&(self.submitter, leaf)).is_some() {
            return;
        }

        let SmallAccess { grant, rows, is_served } = small;
        let side = CountedSide::new(self.state.suite(), grant, side == v1::Side::Consumer, exchange);
        let report = CountedReport { side, is_delivery: false, rows, is_moved: false, is_served };

        let mut exchange_rows =
            self.get::<ExchangeRows>(&(self.submitter, side)).cloned().unwrap_or_default();
        let undelivered = exchange_rows.delivered.saturating_sub(exchange_rows.accessed);
        exchange_rows.accessed += u128::from(report.counted());

        // A delivery that came after the access had left the window has counted the same rows again.
        let counted_twice = report.counted().min(undelivered.try_into().unwrap_or(u64::MAX));
        if counted_twice > 0 {
            let used = self.get::<QuotaRows>(&grant).cloned().unwrap_or_default().used;
            let (used, _) = adjusted(used, side.is_consumer, [counted_twice, 0]);
            self.effects.put(&grant, QuotaRows { used });
        }

        self.effects.put(&(self.submitter, side), exchange_rows);
        self.effects.put(&(self.submitter, leaf), report);
    }
}
