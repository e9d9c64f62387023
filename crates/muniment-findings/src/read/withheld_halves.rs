//! Looks for the withheld reports that matter, after a read that left them out.
//!
//! A stub that could be the other half of a single report can keep that half from being missing. One is enough.

use std::collections::BTreeMap;

use muniment_client::LedgerRecord;
use muniment_core::Stub;
use muniment_core::v1::Question;

use super::{Reader, on_days, scan_until, sort_of_report};
use crate::DAY_MS;
use crate::exchanges::{DaySet, Days, OtherHalf, Pairing};

/// Ends a scan.
#[derive(Debug, thiserror::Error)]
#[error("a withheld report was found")]
struct Found(Stub);

impl Reader<'_> {
    /// `scanned` has the days that were read, of accesses and of deliveries.
    pub(super) async fn find_withheld_halves(
        &self,
        halves: Vec<OtherHalf>,
        pairing: &mut Pairing,
        scanned: &[DaySet; 2],
    ) -> anyhow::Result<()> {
        let mut empty_days = BTreeMap::<_, DaySet>::new();

        // A window's first stub tends to be on its first day, which the windows before it have too.
        for half in halves.iter().rev() {
            let Some(sort) = sort_of_report(half.kind) else { continue };
            let empty = empty_days.entry((half.kind, &half.submitters)).or_default();

            for days in scanned[sort].within(half.window).without(empty) {
                if pairing.surroundings().may_be_withheld(half) {
                    break;
                }

                if let Some(stub) = self.first_withheld(half, days).await? {
                    // A span may have begun before these days.
                    let day = days.first.max(stub.occurred_at.0 / DAY_MS);
                    pairing.surroundings().withheld_like(&stub).days.insert(Days::one(day));
                } else {
                    empty.insert(days);
                }
            }
        }
        Ok(())
    }

    async fn first_withheld(&self, half: &OtherHalf, days: Days) -> anyhow::Result<Option<Stub>> {
        let question = Question {
            kinds: vec![half.kind.into()],
            submitters: half.submitters.clone(),
            ..on_days(days, &[])
        };
        let mut stop =
            |found: &LedgerRecord| if found.is_withheld() { Err(Found(found.stub).into()) } else { Ok(()) };

        match scan_until(self.source, question, self.basis.end, &mut stop).await {
            Ok(_) => Ok(None),
            Err(error) => error.downcast().map(|Found(stub)| Some(stub)),
        }
    }
}
