//! One licence as the ledger has it, replayed from its facts.

use muniment_core::{Kind, UnixMillis};
use muniment_state_machine::rules::is_past_term;
use muniment_state_machine::state::period::Period;

use super::fact::Fact;

#[derive(Default)]
pub(super) struct Recorded {
    /// Oldest first. Empty if this bureau has not issued the licence.
    pub(super) terms: Vec<Term>,
    /// The terms that were recorded after a later one had begun.
    pub(super) past: Vec<Term>,
    /// How this bureau has ended a licence that another bureau recorded.
    foreign: Ends,
}

pub(super) struct Term {
    issue: Fact,
    joint_issues: Vec<Fact>,
    /// Oldest first.
    pub(super) changes: Vec<Fact>,
    /// For a continuation, the start of the registry's term that it continues.
    pub(super) continues: Option<UnixMillis>,
    pub(super) ends: Ends,
}

#[derive(Default)]
pub(super) struct Ends {
    /// The suspensions that no later one has replaced.
    pub(super) suspensions: Vec<Fact>,
    pub(super) replaced_suspensions: Vec<Period>,
    /// The suspensions for a damaged export. They are none of the registry's ends.
    pub(super) precautions: Vec<Fact>,
    pub(super) revocation: Option<Fact>,
}

impl Recorded {
    pub(super) fn add(&mut self, fact: Fact) {
        match (fact.kind, self.terms.last_mut()) {
            (Kind::LicenceIssued, _) => self.add_issue(fact),
            (Kind::LicenceChanged, Some(newest)) => newest.changes.push(fact),
            (Kind::LicenceChanged, None) => {}
            (_, Some(_)) => self.terms.iter_mut().for_each(|term| term.ends.add(&fact)),
            (_, None) => self.foreign.add(&fact),
        }
    }

    pub(super) fn add_past(&mut self, issue: Fact) {
        match self.past.iter_mut().find(|term| term.issue.period == issue.period) {
            Some(term) => term.joint_issues.push(issue),
            None => self.past.push(Term::new(issue, None)),
        }
    }

    pub(super) fn terms_with_past(&self) -> impl Iterator<Item = &Term> {
        self.terms.iter().chain(&self.past)
    }

    fn add_issue(&mut self, issue: Fact) {
        let starts: Vec<_> =
            self.terms.iter().flat_map(Term::conditions).map(|fact| fact.period.from).collect();
        if issue.rules.has_terms && is_past_term(&issue.period, issue.accepted_at, &starts) {
            self.add_past(issue);
            return;
        }

        // It drops the later terms that have not begun.
        let is_joint = self.terms.last().is_some_and(|newest| newest.current().period == issue.period);
        if !is_joint {
            self.terms.retain(|term| term.start() <= issue.period.from.max(issue.accepted_at));
        }

        match self.terms.last_mut().filter(|_| issue.rules.has_terms) {
            Some(newest) if newest.current().has_conditions(&issue.period, issue.consent_required) => {
                newest.joint_issues.push(issue);
            }
            Some(newest) if issue.period.from > newest.start() => {
                let continues = issue.is_continuation.then(|| newest.listed_start());
                self.terms.push(Term::new(issue, continues));
            }
            // The owner of an issuer's name can issue again what another bureau recorded.
            _ => self.terms = vec![Term::new(issue, None)],
        }
    }

    pub(super) fn newest_index(&self) -> usize {
        self.terms.len().saturating_sub(1)
    }

    /// The index of the last term that has started, or else of the first. It and the later ones still count.
    pub(super) fn current_index(&self, now: UnixMillis) -> usize {
        self.terms.iter().rposition(|term| term.start() <= now).unwrap_or_default()
    }

    /// The ends of the term with this index, or of a licence without terms.
    pub(super) fn ends(&self, index: usize) -> &Ends {
        self.terms.get(index).map_or(&self.foreign, |term| &term.ends)
    }
}

impl Term {
    fn new(issue: Fact, continues: Option<UnixMillis>) -> Self {
        Self { issue, joint_issues: Vec::new(), changes: Vec::new(), continues, ends: Ends::default() }
    }

    /// The issue that began it.
    pub(super) const fn issue(&self) -> &Fact {
        &self.issue
    }

    /// One issue for each holder.
    pub(super) fn issues(&self) -> impl Iterator<Item = &Fact> {
        std::iter::once(&self.issue).chain(&self.joint_issues)
    }

    /// Each validity and consent rule that it has had, oldest first.
    pub(super) fn conditions(&self) -> impl DoubleEndedIterator<Item = &Fact> {
        std::iter::once(&self.issue).chain(&self.changes)
    }

    /// Its present validity and consent rule.
    pub(super) fn current(&self) -> &Fact {
        self.changes.last().unwrap_or(&self.issue)
    }

    /// The start that its issue stated, or the last recorded change before it began.
    pub(super) fn start(&self) -> UnixMillis {
        let recorded = self.changes.iter().filter(|change| !change.is_planned());
        recorded.fold(self.issue.period.from, |start, change| {
            if change.accepted_at < start { change.period.from } else { start }
        })
    }

    /// Its start in the registry.
    pub(super) fn listed_start(&self) -> UnixMillis {
        self.continues.unwrap_or(self.current().period.from)
    }

    /// A further term must start after this.
    pub(super) fn latest_start(&self) -> UnixMillis {
        self.start().max(self.current().period.from)
    }

    /// Whether it is a continuation that an export from after this time began.
    pub(super) fn is_from_export_after(&self, time: UnixMillis) -> bool {
        let from = self.issue.period.from;
        self.continues.is_some() && time < from && from <= self.issue.accepted_at
    }

    /// Whether its last change recorded this renewal before it began, as is done before rules version 5. Such a
    /// change keeps the earlier start.
    pub(super) fn has_early_renewal(&self, renewal: &Period) -> bool {
        let Some(before) = self.conditions().nth_back(1) else { return false };
        let change = self.current();

        let was_early = change.accepted_at < renewal.from;
        let follows_on = renewal.contains(before.period.until);
        !change.rules.has_terms && was_early && follows_on && change.period.until == renewal.until
    }
}

impl Ends {
    fn add(&mut self, end: &Fact) {
        if end.kind == Kind::LicenceSuspended {
            self.precautions.retain(|old| old.period.from != end.period.from);
            if end.is_precaution {
                self.precautions.push(end.clone());
                return;
            }

            let is_replaced = |old: &mut Fact| end.rules.has_lifting && old.period.from == end.period.from;
            let replaced = self.suspensions.extract_if(.., is_replaced);
            self.replaced_suspensions.extend(replaced.map(|old| old.period));
            self.suspensions.push(end.clone());
        } else if !self.is_revoked_at(end.period.from) {
            self.revocation = Some(end.clone());
        }
    }

    pub(super) fn all(&self) -> impl Iterator<Item = &Fact> {
        self.suspensions.iter().chain(&self.revocation)
    }

    pub(super) fn is_revoked_at(&self, time: UnixMillis) -> bool {
        self.revocation.as_ref().is_some_and(|revocation| revocation.period.from <= time)
    }

    pub(super) fn has_planned_revocation(&self) -> bool {
        self.revocation.as_ref().is_some_and(Fact::is_planned)
    }
}
