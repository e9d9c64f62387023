//! Counts findings by state, for each pair of bureaus and type.

use std::collections::BTreeMap;

use muniment_core::{BureauNumber, UnixMillis};
use muniment_reader::Bureaus;
use muniment_reader::words::{MAY_BE_DECIDED, time};
use serde::Serialize;

use super::{Audience, Table, Whose};
use crate::finding::{Finding, FindingType, Reason, State};
use crate::sum::{Sign, Sum};
use crate::{packed, summed};

const CLEARING: [Reason; 3] = [Reason::Corrected, Reason::CoveredAfterwards, Reason::Dismissed];

/// Whether totals of states include a finding. A flaw of form is no misuse, and one use counts once.
pub fn is_counted(finding: &Finding) -> bool {
    finding.kind() != FindingType::Form && finding.duplicate.is_none()
}

/// What the findings of one row have in common.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Subject {
    /// The bureau concerned.
    pub(crate) bureau: Option<u32>,
    /// The bureau whose data was used, or else the one whose report lacks a matching half.
    pub(crate) other: Option<u32>,
    pub(crate) kind: FindingType,
    pub(super) is_about_use: bool,
}

packed!(Subject { bureau, other, kind, is_about_use });

impl Subject {
    pub(crate) fn of(finding: &Finding) -> Self {
        let is_about_use = finding.is_about_use();
        let other = if is_about_use { finding.provider } else { finding.claimant };
        Self { bureau: finding.bureau, other, kind: finding.kind(), is_about_use }
    }

    fn in_words(&self, bureaus: &Bureaus) -> String {
        let kind = self.kind.label();
        let whom = self.bureau.map_or_else(|| "no bureau".to_owned(), |bureau| bureaus.label(bureau));

        match self.other.map(|other| bureaus.label(other)) {
            Some(other) if self.is_about_use => format!("{kind} concerning {whom}, of {other}'s data"),
            Some(other) => format!("{kind} concerning {whom}, in {other}'s records"),
            None => format!("{kind} concerning {whom}"),
        }
    }
}

/// How many findings there are, with the first and the last of their claimed times.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Span {
    pub(crate) count: usize,
    pub(crate) first_ms: u64,
    pub(crate) last_ms: u64,
}

packed!(Span { count, first_ms, last_ms });

impl Sum for Span {
    fn merge(&mut self, other: Self, sign: Sign) {
        if self.count == 0 || other.first_ms < self.first_ms {
            self.first_ms = other.first_ms;
        }
        self.last_ms = self.last_ms.max(other.last_ms);
        self.count.merge(other.count, sign);
    }

    fn is_zero(&self) -> bool {
        self.count == 0
    }
}

impl Span {
    pub(crate) fn period_in_words(&self) -> String {
        format!("from {} to {}", time(UnixMillis(self.first_ms)), time(UnixMillis(self.last_ms)))
    }
}

#[derive(Debug, Default)]
struct Row {
    /// By the bureau on whose word they rest, and then by state.
    by_word: BTreeMap<u32, [usize; State::ALL.len()]>,
    by_reason: BTreeMap<Reason, usize>,
    changed: usize,
    /// To how many a record that is withheld could give another state.
    uncertain: usize,
    span: Span,
}

summed!(Row { by_word, by_reason, changed, uncertain, span });

impl Row {
    fn in_state(&self, state: State) -> usize {
        self.by_word.values().map(|by_state| by_state[state as usize]).sum()
    }

    fn states(&self) -> [(&'static str, usize); 4] {
        State::ALL.map(|state| (state.name(), self.in_state(state)))
    }

    /// How many findings in some states rest on each bureau's word.
    fn word_of(&self, states: &[State]) -> BTreeMap<u32, usize> {
        let counts = self.by_word.iter().map(|(bureau, by_state)| {
            (*bureau, states.iter().map(|state| by_state[*state as usize]).sum::<usize>())
        });
        counts.filter(|(_, count)| *count > 0).collect()
    }

    fn cleared(&self) -> [(&'static str, usize); 3] {
        CLEARING.map(|reason| (reason.name(), self.because(reason)))
    }

    fn because(&self, reason: Reason) -> usize {
        self.by_reason.get(&reason).copied().unwrap_or(0)
    }

    fn counts(&self) -> impl Iterator<Item = (&'static str, usize)> {
        self.states()
            .into_iter()
            .chain(self.cleared())
            .chain([("changed", self.changed), ("uncertain", self.uncertain)])
    }

    fn in_words(&self, subject: &Subject, bureaus: &Bureaus) -> String {
        let states = counts_in_words(&self.states());
        let reasons = counts_in_words(&self.cleared());
        let mut parts = vec![if reasons.is_empty() { states } else { format!("{states} ({reasons})") }];

        // The subject of a missing or differing report names the other side already.
        if subject.is_about_use {
            parts.push(format!("on the word of {}", word_cell(&self.word_of(&State::ALL), bureaus)));
        }
        if self.changed > 0 {
            parts.push(format!("{} changed since the decision", self.changed));
        }
        if subject.kind == FindingType::Missing && self.span.count > 1 {
            parts.push(self.span.period_in_words());
        }
        if self.uncertain > 0 {
            parts.push(format!("{} uncertain", self.uncertain));
        }
        parts.join("; ")
    }
}

/// The bureaus on whose word some findings rest, such as `hefei` or `hefei (3), bozhou (2)`.
pub(super) fn word_cell(counts: &BTreeMap<u32, usize>, bureaus: &Bureaus) -> String {
    let named = counts.iter().map(|(bureau, count)| {
        let name = bureaus.name(BureauNumber(*bureau));
        if counts.len() == 1 { name } else { format!("{name} ({count})") }
    });
    Vec::from_iter(named).join(", ")
}

/// The counts that are not 0, such as `2 open, 1 cleared`.
fn counts_in_words(counts: &[(&str, usize)]) -> String {
    let present = counts.iter().filter(|(_, count)| *count > 0);
    let words: Vec<_> = present.map(|(name, count)| format!("{count} {}", name.replace('_', " "))).collect();
    words.join(", ")
}

#[derive(Debug, Default)]
pub(crate) struct States(BTreeMap<Subject, Row>);

summed!(States { 0 });

impl States {
    /// How many of a table's first columns identify a row.
    pub(crate) const KEYS: usize = 3;

    pub(crate) fn add(&mut self, finding: &Finding) {
        self.add_all(finding, Span { count: 1, first_ms: finding.occurred_ms, last_ms: finding.occurred_ms });
    }

    /// Counts some findings that are all like `finding`.
    pub(crate) fn add_all(&mut self, finding: &Finding, span: Span) {
        if !is_counted(finding) {
            return;
        }

        let row = self.0.entry(Subject::of(finding)).or_default();
        row.by_word.entry(finding.word_of()).or_default()[finding.state() as usize] += span.count;
        if let Some(reason) = finding.reason() {
            *row.by_reason.entry(reason).or_default() += span.count;
        }

        row.changed += span.count * usize::from(finding.is_changed());
        row.uncertain += span.count * usize::from(finding.is_uncertain());
        row.span.merge(span, Sign::Plus);
    }

    pub(crate) fn total(&self, state: State, is_wanted: impl Fn(&Subject) -> bool) -> usize {
        let wanted = self.0.iter().filter(|(subject, _)| is_wanted(subject));
        wanted.map(|(_, row)| row.in_state(state)).sum()
    }

    /// How many of the wanted findings in some states rest on each bureau's word.
    pub(crate) fn word_of(
        &self,
        states: &[State],
        is_wanted: impl Fn(&Subject) -> bool,
    ) -> BTreeMap<u32, usize> {
        let mut counts = BTreeMap::new();
        for (_, row) in self.0.iter().filter(|(subject, _)| is_wanted(subject)) {
            Sum::merge(&mut counts, row.word_of(states), Sign::Plus);
        }
        counts
    }

    pub(crate) fn uncertain(&self, is_wanted: impl Fn(&Subject) -> bool) -> usize {
        self.0.iter().filter(|(subject, _)| is_wanted(subject)).map(|(_, row)| row.uncertain).sum()
    }

    /// The warning for all these counts, if any state is uncertain.
    pub(crate) fn caveat(&self) -> Option<String> {
        (self.uncertain(|_| true) > 0).then(|| format!("some states are uncertain: {MAY_BE_DECIDED}"))
    }

    pub(super) fn json(&self, bureaus: &Bureaus) -> Vec<PairStatesJson> {
        let name = |bureau: Option<u32>| bureau.map(|number| bureaus.name(BureauNumber(number)));

        let word_json = |(bureau, by_state): (&u32, &[usize; State::ALL.len()])| WordStatesJson {
            bureau: *bureau,
            bureau_name: bureaus.name(BureauNumber(*bureau)),
            by_state: State::ALL.into_iter().zip(*by_state).collect(),
        };

        let rows = self.0.iter().map(|(subject, row)| PairStatesJson {
            bureau: subject.bureau,
            bureau_name: name(subject.bureau),
            other: subject.other,
            other_name: name(subject.other),
            r#type: subject.kind.name(),
            first_ms: row.span.first_ms,
            last_ms: row.span.last_ms,
            corrected: row.because(Reason::Corrected),
            covered_afterwards: row.because(Reason::CoveredAfterwards),
            dismissed: row.because(Reason::Dismissed),
            changed: row.changed,
            uncertain: row.uncertain,
            state_uncertain: row.uncertain > 0,
            on_word_of: row.by_word.iter().map(word_json).collect(),
            by_state: State::ALL.into_iter().map(|state| (state, row.in_state(state))).collect(),
        });
        rows.collect()
    }

    pub(crate) fn table(&self, bureaus: &Bureaus, is_wanted: impl Fn(&Subject) -> bool) -> Table {
        let mut columns = vec!["concerns", "other_side", "type"];
        columns.extend(Row::default().counts().map(|(column, _)| column));
        columns.extend(["first", "last", "on_word_of"]);

        let name = |number: u32| bureaus.name(BureauNumber(number));
        let rows = self.0.iter().filter(|(subject, _)| is_wanted(subject)).map(|(subject, row)| {
            let mut cells = vec![
                subject.bureau.map_or_else(|| "(no bureau)".to_owned(), name),
                subject.other.map(name).unwrap_or_default(),
                subject.kind.label(),
            ];
            cells.extend(row.counts().map(|(_, count)| count.to_string()));
            cells.extend([row.span.first_ms, row.span.last_ms].map(|ms| time(UnixMillis(ms))));
            cells.push(word_cell(&row.word_of(&State::ALL), bureaus));
            cells
        });
        Table { columns, rows: rows.collect() }
    }

    /// A line for each row, with the reader's own first.
    pub(crate) fn in_words(&self, audience: Audience, bureaus: &Bureaus) -> Vec<String> {
        let mut lines = Vec::new();

        for whose in Whose::ALL {
            let prefix = match whose {
                Whose::ByUs => "by us: ",
                Whose::OfOurData => "of our data: ",
                Whose::Others => "",
            };
            for (subject, row) in self.0.iter().filter(|(subject, _)| audience.whose(subject) == whose) {
                lines.push(format!(
                    "{prefix}{}: {}",
                    subject.in_words(bureaus),
                    row.in_words(subject, bureaus)
                ));
            }
        }

        lines.extend(self.caveat());
        lines
    }
}

/// The findings of one type between two bureaus.
#[derive(Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
pub(super) struct PairStatesJson {
    bureau: Option<u32>,
    bureau_name: Option<String>,
    /// Whose data was used, or whose report lacks a matching one.
    other: Option<u32>,
    other_name: Option<String>,
    #[cfg_attr(feature = "typescript", ts(type = "FindingType"))]
    r#type: &'static str,
    first_ms: u64,
    last_ms: u64,
    corrected: usize,
    covered_afterwards: usize,
    dismissed: usize,
    changed: usize,
    uncertain: usize,
    state_uncertain: bool,
    /// The same findings, by the bureau on whose word they rest.
    on_word_of: Vec<WordStatesJson>,
    #[serde(flatten)]
    by_state: BTreeMap<State, usize>,
}

/// The findings of a row that rest on one bureau's word.
#[derive(Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
struct WordStatesJson {
    bureau: u32,
    bureau_name: String,
    #[serde(flatten)]
    by_state: BTreeMap<State, usize>,
}
