//! What awaits a bureau's reply or decision, for a program that asks again and again.

use std::collections::BTreeMap;
use std::ops::Range;

use muniment_core::follow_up::FindingType;
use muniment_core::{BureauNumber, Kind, LeafIndex, UnixMillis};
use muniment_reader::statement::Statement;
use muniment_reader::{Bureaus, DAY_MS, RECENT_DAYS, Result, Source};
use muniment_sharing::waiting::{Due, End, Task, TaskKind, Topic};

use crate::cases::AwaitingCase;
use crate::exchanges::{Exchange, Status, is_due};
use crate::figures::{Audience, Subject, Whose, is_counted};
use crate::finding::{Finding, State};
use crate::follow_up::{Case, CaseState};
use crate::read::{Evaluator, Sink};
use crate::reports::earliest_claimed;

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
    pub async fn read(source: &dyn Source, bureau: BureauNumber, cursor: UnixMillis) -> Result<Self> {
        let mut evaluator = Evaluator::open(source, UnixMillis(0)).await?;
        // The ledger's clock decides what is new, not this machine's.
        let latest = match evaluator.basis.end.and_then(|end| end.0.checked_sub(1)) {
            Some(last) => source.get(LeafIndex(last)).await?.stub.accepted_at,
            None => UnixMillis(0),
        };

        let mut counter = WaitingCounter::new(bureau, &evaluator.bureaus, evaluator.now);
        counter.waiting.cursor = latest;

        let earliest = earliest_claimed(&mut evaluator, cursor.min(latest), [bureau].into()).await?;
        let claimed = earliest.min(counter.recent.start)..UnixMillis(u64::MAX);
        Box::pin(evaluator.period(&claimed, &[], &mut counter)).await?;

        Ok(counter.finish(&evaluator.awaiting_cases()))
    }
}

impl Case {
    /// The reply that the accused owes or owed, as `muniment waiting` lists it. It owes none to a case that it cannot
    /// read.
    #[must_use]
    pub fn task(&self, bureaus: &Bureaus) -> Option<Task> {
        let ground = self.ground.as_ref().filter(|_| !self.is_confidential)?;
        let supervisor = BureauNumber(self.supervisor);

        let replied = self.replies.first().map(|reply| End { at: reply.accepted_at, is_reply: true });
        let closed = self.closing.as_ref().map(|closing| End { at: closing.accepted_at, is_reply: false });

        Some(Task {
            kind: TaskKind::Case,
            leaf: self.leaf,
            from: bureaus.name(supervisor),
            bureau: supervisor,
            owed_by: Some(ground.bureau),
            accepted_at: self.opened_at,
            what: format!("{}: {}", ground.kind.label(), ground.text),
            topic: Topic { text: ground.text.clone(), ..Topic::default() },
            due: Some(Due::at(ground.answer_by)),
            wanted_by: None,
            end: replied.into_iter().chain(closed).min_by_key(|end| end.at),
        })
    }

    pub(crate) fn is_answered_late(&self) -> bool {
        let first = self.ground.as_ref().zip(self.replies.first());
        first.is_some_and(|(ground, reply)| Due::at(ground.answer_by).has_passed(reply.accepted_at))
    }
}

/// Counts what waits for one bureau.
pub struct WaitingCounter {
    bureau: u32,
    bureaus: Bureaus,
    now: UnixMillis,
    /// The period that counts as recent. It ends now.
    pub recent: Range<UnixMillis>,
    waiting: Waiting,
}

impl WaitingCounter {
    /// A counter that has seen no finding yet.
    pub fn new(bureau: BureauNumber, bureaus: &Bureaus, now: UnixMillis) -> Self {
        Self {
            bureau: bureau.0,
            bureaus: bureaus.clone(),
            now,
            recent: UnixMillis(now.0.saturating_sub(RECENT_DAYS * DAY_MS))..UnixMillis(now.0 + 1),
            waiting: Waiting::none(bureaus.name(bureau)),
        }
    }

    /// Adds the cases in which the bureau is the accused or the supervisor.
    pub fn finish(mut self, cases: &[AwaitingCase]) -> Waiting {
        for case in cases.iter().filter(|case| [case.accused, case.supervisor].contains(&self.bureau)) {
            let counts = self.waiting.cases.entry(self.bureaus.name(BureauNumber(case.accused))).or_default();
            counts[usize::from(case.state(self.now) == CaseState::Overdue)] += 1;
        }
        self.waiting
    }

    /// Counts `all` findings like this one, of which some are `recent`.
    pub fn count(&mut self, finding: &Finding, all: usize, recent: usize) {
        if finding.bureau == Some(self.bureau) && !finding.is_of_sibling && finding.awaits_reply() {
            let claimant = self.name(finding.claimant);
            *self.waiting.findings.entry((finding.kind(), claimant)).or_default() += all;
            self.read_again_from(finding.accepted_ms);
        }

        if finding.returns_to() == Some(self.bureau) {
            let concerned = self.name(finding.bureau);
            *self.waiting.returned.entry((finding.kind(), concerned)).or_default() += all;
            self.read_again_from(finding.accepted_ms);
        }

        if is_counted(finding) && recent > 0 {
            self.count_state(finding, recent);
        }
    }

    fn name(&self, bureau: Option<u32>) -> String {
        bureau.map(|number| self.bureaus.name(BureauNumber(number))).unwrap_or_default()
    }

    fn read_again_from(&mut self, accepted_ms: u64) {
        self.waiting.cursor = self.waiting.cursor.min(UnixMillis(accepted_ms));
    }

    fn count_state(&mut self, finding: &Finding, count: usize) {
        let subject = Subject::of(finding);
        let us = Audience { bureau: Some(self.bureau), reads_all: false };

        let (other, counts) = match us.whose(&subject) {
            Whose::ByUs => (self.name(subject.other), &mut self.waiting.by_us),
            Whose::OfOurData => (self.name(subject.bureau), &mut self.waiting.of_our_data),
            Whose::Others => return,
        };
        *counts.entry((subject.kind, other, finding.state(), finding.is_uncertain())).or_default() += count;
    }
}

impl Sink for WaitingCounter {
    fn exchange(&mut self, exchange: &Exchange) -> Result<()> {
        let report = exchange.first();
        let may_go_missing = exchange.status() != Status::Matched && !is_due(report, self.now);

        if may_go_missing && report.other().accused() == Some(self.bureau) {
            self.read_again_from(report.changed_ms);
        }
        Ok(())
    }

    fn finding(&mut self, finding: &Finding, _: Kind, _: &Statement<'_>) -> Result<()> {
        let is_recent = self.recent.contains(&UnixMillis(finding.occurred_ms));
        self.count(finding, 1, usize::from(is_recent));
        Ok(())
    }
}
