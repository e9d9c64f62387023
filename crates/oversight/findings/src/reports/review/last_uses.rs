//! Finds each side's last use of each grant within a time.

use std::collections::{BTreeMap, BTreeSet};

use muniment_client::LedgerRecord;
use muniment_core::v1::Question;
use muniment_core::{Kind, LeafIndex};
use muniment_reader::reads::get_each;
use muniment_reader::{Basis, Parties, Result};
use muniment_state_machine::state::period::Period;
use serde::Serialize;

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
}

impl<'a> LastUses<'a> {
    pub(super) const fn new(grants: &'a Grants, window: Period) -> Self {
        Self { grants, window, found: BTreeMap::new() }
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

    /// Adds the uses that touch some days. The evaluator must cover all time.
    pub(super) async fn read(&mut self, evaluator: &mut Evaluator<'_>, days: Days) -> Result<()> {
        let mut add = |found: &LedgerRecord, view: View, context: &Context| {
            if let Some((user, claimed)) = User::of(found, &view)
                && !context.is_expired(found)
                && let Some(within) = self.window.overlap(&claimed)
                && let Some(side) = user.side(self.grants, &context.owners.today)
            {
                self.add(&user, side, within.from.0, found.leaf);
            }
            Ok(())
        };

        let question: Question = on_days(days, &USES);
        let moved = evaluator.moved_into(on_days(days.possible_starts(), &[]).occurred);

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
    /// ends before such a use, or begins within one.
    pub(super) fn add_known(
        &mut self,
        known: &dyn Known,
        today: &Parties,
    ) -> Option<(BTreeSet<Days>, Basis)> {
        let days = self.days();
        let mut unsure = BTreeSet::new();

        let basis = known.last_uses(days.possible_starts(), &mut |uses| {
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
