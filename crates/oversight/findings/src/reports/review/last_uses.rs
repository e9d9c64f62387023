//! Finds each side's last use of each grant within a time, and counts the omissions of the UTC days that it touches.

use std::collections::{BTreeMap, BTreeSet};

use muniment_client::LedgerRecord;
use muniment_core::v1::Question;
use muniment_core::{Kind, LeafIndex};
use muniment_reader::reads::get_each;
use muniment_reader::{Basis, DAY_MS, Parties, Result};
use muniment_state_machine::state::period::Period;
use serde::Serialize;

use super::omissions::{OmissionCounter, Omissions};
use super::uses::User;
use crate::context::Context;
use crate::exchanges::Days;
use crate::grants::Grants;
use crate::known::Known;
use crate::read::{Deferred, Evaluator, on_days};
use crate::view::View;

/// The kinds that report a use.
pub const USES: [Kind; 3] = [Kind::AccessExecuted, Kind::DataDelivered, Kind::LicenceUsed];

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS), ts(rename = "LastUse"))]
pub(super) struct Use {
    pub(super) at_ms: u64,
    leaf: u64,
    submitter: u32,
}

pub(super) struct LastUses<'a> {
    grants: &'a Grants,
    window: Period,
    found: BTreeMap<LeafIndex, [Option<Use>; 2]>,
    pub(super) omissions: OmissionCounter<'a>,
    /// The days whose omissions were known, and must not be counted again.
    counted_days: BTreeSet<u64>,
}

impl<'a> LastUses<'a> {
    /// `offered` has the items of the data sets.
    pub(super) const fn new(
        grants: &'a Grants,
        offered: &'a BTreeMap<String, Vec<String>>,
        window: Period,
    ) -> Self {
        let omissions = OmissionCounter::new(grants, offered, window.until);
        Self { grants, window, found: BTreeMap::new(), omissions, counted_days: BTreeSet::new() }
    }

    pub(super) fn of(&self, grant: LeafIndex) -> [Option<Use>; 2] {
        self.found.get(&grant).copied().unwrap_or_default()
    }

    pub(super) fn days(&self) -> Days {
        Days::of_period(&(self.window.from..self.window.until))
    }

    fn add(&mut self, user: &User, side: usize, at_ms: u64, leaf: LeafIndex) {
        let last = &mut self.found.entry(user.grant).or_default()[side];
        *last = (*last).max(Some(Use { at_ms, leaf: leaf.0, submitter: user.submitter }));
    }

    /// Adds a record that was found by reading `days`.
    fn add_record(&mut self, found: &LedgerRecord, view: &View, days: Days, today: &Parties) {
        let Some((user, claimed)) = User::of(found, view) else { return };

        if let Some(within) = self.window.overlap(&claimed)
            && let Some(side) = user.side(self.grants, today)
        {
            self.add(&user, side, within.from.0, found.leaf);
        }

        let day = claimed.from.0 / DAY_MS;
        if days.touches(Days::one(day)) && !self.counted_days.contains(&day) {
            let mut single = Omissions::default();
            single.add(found, view);
            self.omissions.try_add(&single, today);
        }
    }

    /// Adds the uses that touch some days. The evaluator must cover all time.
    pub(super) async fn read(&mut self, evaluator: &mut Evaluator<'_>, days: Days) -> Result<()> {
        let question: Question = on_days(days, &USES);
        let moved = evaluator.moved_into(on_days(days.possible_starts(), &[]).occurred);

        // The question may find a moved record too.
        let mut is_added: BTreeMap<LeafIndex, bool> = moved.iter().map(|leaf| (*leaf, false)).collect();
        let mut add = |found: &LedgerRecord, view: View, context: &Context| {
            let was_added =
                is_added.get_mut(&found.leaf).is_some_and(|is_added| std::mem::replace(is_added, true));
            if !was_added && !context.is_expired(found) {
                self.add_record(found, &view, days, &context.owners.today);
            }
            Ok(())
        };

        let plan = evaluator.plan().await?;
        let mut deferred = Deferred::new();
        let context = &mut evaluator.context;
        let mut visit = |found: &LedgerRecord| {
            deferred.view(found, context)?.map_or(Ok(()), |view| add(found, view, context))
        };
        Box::pin(plan.scan(evaluator.source, question, evaluator.basis.end, &mut visit)).await?;
        get_each(evaluator.source, moved, &mut visit).await?;

        evaluator.finish(deferred, add).await
    }

    /// Only each day's last uses are known. This returns the days that must still be read, because the window
    /// ends before such a use or begins within one, or because their omissions cannot be counted together.
    pub(super) fn add_known(
        &mut self,
        known: &dyn Known,
        today: &Parties,
    ) -> Option<(BTreeSet<Days>, Basis)> {
        let days = self.days();
        let mut unsure = BTreeSet::new();

        let basis = known.last_uses(days.possible_starts(), &mut |day, uses, omissions| {
            if days.touches(Days::one(day)) {
                if self.omissions.try_add(&omissions, today) {
                    self.counted_days.insert(day);
                } else {
                    unsure.insert(Days::one(day));
                }
            }

            for ((user, ahead), latest) in uses.0 {
                let Some(side) = user.side(self.grants, today) else { continue };

                if latest.start >= self.window.until {
                    unsure.extend(ahead.is_none().then_some(Days::one(days.last)));
                } else if latest.start > self.window.from {
                    self.add(&user, side, latest.start.0, latest.leaf);
                } else if latest.end > self.window.from && self.of(user.grant)[side].is_none() {
                    unsure.insert(Days::one(days.first));
                }
            }
        })?;
        Some((unsure, basis))
    }
}
