//! What awaits a bureau's reply or decision, for a program that asks again and again.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use muniment_core::follow_up::FindingType;
use muniment_core::{BureauNumber, Kind, LeafIndex, UnixMillis};

use crate::DAY_MS;
use crate::exchanges::{Exchange, Status, is_due};
use crate::figures::{Audience, Subject, Whose, is_counted};
use crate::finding::{Finding, State};
use crate::follow_up::CaseState;
use crate::names::Bureaus;
use crate::read::{Reader, Sink, Source};
use crate::reports::earliest_claimed;
use crate::statement::Statement;

/// For how many days from its claimed time a finding is counted by state. Totals for all time would make each
/// read cover the whole ledger.
pub const RECENT_DAYS: u64 = 7;

/// The findings and cases that await a reply. Bureaus are given by their names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Waiting {
    /// The bureau that asked.
    pub bureau: String,
    /// Its findings, by type and claimant. The claimant is empty if there is none.
    pub findings: BTreeMap<(FindingType, String), usize>,
    /// The findings that have changed since it decided them, by type and the bureau concerned.
    pub returned: BTreeMap<(FindingType, String), usize>,
    /// The findings of the last [`RECENT_DAYS`] that concern it, by type, the other side, state, and whether
    /// that is uncertain.
    pub by_us: BTreeMap<(FindingType, String, State, bool), usize>,
    /// The same for other bureaus' uses of its data.
    pub of_our_data: BTreeMap<(FindingType, String, State, bool), usize>,
    /// The open and the overdue cases against it, and those that it opened, by the accused.
    pub cases: BTreeMap<String, [usize; 2]>,
    /// No finding from before this time awaits a reply or has returned, unless a later record changes it. The
    /// next read can start there.
    pub cursor: UnixMillis,
}

impl Waiting {
    /// That of an empty ledger.
    #[must_use]
    pub fn none(bureau: String) -> Self {
        Self {
            cases: [(bureau.clone(), [0; 2])].into(),
            bureau,
            findings: BTreeMap::new(),
            returned: BTreeMap::new(),
            by_us: BTreeMap::new(),
            of_our_data: BTreeMap::new(),
            cursor: UnixMillis(0),
        }
    }

    /// Reads the findings from the last read's `cursor`, or from 0, the recent ones, and all cases.
    ///
    /// # Errors
    /// If a call fails.
    pub async fn read(source: &dyn Source, bureau: BureauNumber, cursor: UnixMillis) -> anyhow::Result<Self> {
        let mut reader = Reader::open(source, UnixMillis(0)).await?;
        // The ledger's clock decides what is new, not this machine's.
        let latest = match reader.basis.end.and_then(|end| end.0.checked_sub(1)) {
            Some(last) => source.get(LeafIndex(last)).await?.stub.accepted_at,
            None => UnixMillis(0),
        };

        let recent_ms = reader.now.0.saturating_sub(RECENT_DAYS * DAY_MS)..=reader.now.0;
        let earliest = earliest_claimed(&mut reader, cursor.min(latest), Some(bureau)).await?;
        let claimed = earliest.min(UnixMillis(*recent_ms.start()))..UnixMillis(u64::MAX);

        let mut counter = Counter {
            bureau: bureau.0,
            bureaus: reader.bureaus.clone(),
            now: reader.now,
            recent_ms,
            waiting: Self { cursor: latest, ..Self::none(reader.bureaus.name(bureau)) },
        };
        Box::pin(reader.period(&claimed, &[], &mut counter)).await?;

        let mut waiting = counter.waiting;
        for case in reader.cases().filter(|case| case.awaits_reply()) {
            if let Some(accused) =
                case.accused().filter(|accused| *accused == bureau || case.supervisor == bureau.0)
            {
                let counts = waiting.cases.entry(reader.bureaus.name(accused)).or_default();
                counts[usize::from(case.state == CaseState::Overdue)] += 1;
            }
        }
        Ok(waiting)
    }
}

struct Counter {
    bureau: u32,
    bureaus: Bureaus,
    now: UnixMillis,
    recent_ms: RangeInclusive<u64>,
    waiting: Waiting,
}

impl Counter {
    fn name(&self, bureau: Option<u32>) -> String {
        bureau.map(|number| self.bureaus.name(BureauNumber(number))).unwrap_or_default()
    }

    fn read_again_from(&mut self, accepted_ms: u64) {
        self.waiting.cursor = self.waiting.cursor.min(UnixMillis(accepted_ms));
    }

    fn count_state(&mut self, finding: &Finding) {
        let subject = Subject::of(finding);
        let us = Audience { bureau: Some(self.bureau), reads_all: false };

        let (other, counts) = match us.whose(&subject) {
            Whose::ByUs => (self.name(subject.other), &mut self.waiting.by_us),
            Whose::OfOurData => (self.name(subject.bureau), &mut self.waiting.of_our_data),
            Whose::Others => return,
        };
        *counts.entry((subject.kind, other, finding.state(), finding.is_uncertain())).or_default() += 1;
    }
}

impl Sink for Counter {
    fn exchange(&mut self, exchange: &Exchange) -> anyhow::Result<()> {
        let report = exchange.first();
        let may_go_missing = exchange.status() != Status::Matched && !is_due(report, self.now);

        if may_go_missing && report.other().accused() == Some(self.bureau) {
            self.read_again_from(report.changed_ms);
        }
        Ok(())
    }

    fn finding(&mut self, finding: &Finding, _: Kind, _: &Statement<'_>) -> anyhow::Result<()> {
        if finding.bureau == Some(self.bureau) && finding.awaits_reply() {
            let claimant = self.name(finding.claimant);
            *self.waiting.findings.entry((finding.kind(), claimant)).or_default() += 1;
            self.read_again_from(finding.accepted_ms);
        }

        if finding.returns_to() == Some(self.bureau) {
            let concerned = self.name(finding.bureau);
            *self.waiting.returned.entry((finding.kind(), concerned)).or_default() += 1;
            self.read_again_from(finding.accepted_ms);
        }

        if is_counted(finding) && self.recent_ms.contains(&finding.occurred_ms) {
            self.count_state(finding);
        }
        Ok(())
    }
}
