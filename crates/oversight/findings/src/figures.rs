//! The figures of a period: findings by state, late paperwork, each bureau's reports, and the pilot as a whole.

mod audience;
mod paperwork;
mod pilot;
mod reporting;
mod states;

use std::collections::BTreeMap;

use chrono::NaiveDate;
use muniment_core::UnixMillis;
use muniment_reader::Bureaus;
use serde::Serialize;

pub use self::audience::Audience;
pub(crate) use self::audience::Whose;
use self::paperwork::{LateBureauJson, Paperwork};
use self::pilot::Pilot;
pub(crate) use self::pilot::PilotJson;
use self::reporting::{BureauReportingJson, Reporting};
pub use self::states::is_counted;
use self::states::{PairStatesJson, word_cell};
pub(crate) use self::states::{Span, States, Subject};
use crate::exchanges::{Exchange, Report};
use crate::finding::{Finding, State};
use crate::local_days::{ByQuarter, by_local_day, quarter_of};
use crate::summed;
use crate::view::View;

/// The columns of a CSV file by bureau that count findings.
const STATE_COLUMNS: [&str; 14] = [
    "by_it_open",
    "by_it_answered",
    "by_it_established",
    "by_it_cleared",
    "by_it_uncertain",
    "of_its_data_open",
    "of_its_data_answered",
    "of_its_data_established",
    "of_its_data_cleared",
    "of_its_data_uncertain",
    "late_paperwork",
    "late_paperwork_delay_max_ms",
    "by_it_on_word_of",
    "of_its_data_on_word_of",
];

/// Rows of cells under their headings.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Table {
    /// The headings.
    pub columns: Vec<&'static str>,
    /// The rows.
    pub rows: Vec<Vec<String>>,
}

/// A table for people, with the sentence above it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Section {
    /// What it counts.
    pub title: &'static str,
    /// The counts.
    pub table: Table,
    /// How many of its first columns identify a row.
    pub(crate) keys: usize,
}

/// The figures of a period.
#[derive(Debug, Default)]
pub struct Figures {
    pub(crate) states: States,
    paperwork: Paperwork,
    reporting: Reporting,
    times: ByQuarter<Pilot>,
}

summed!(Figures { states, paperwork, reporting, times });

impl Figures {
    pub(crate) fn add_finding(&mut self, finding: &Finding) {
        self.states.add(finding);
        self.paperwork.add(finding);
        self.reporting.add_finding(finding);

        if is_counted(finding) && (finding.state() != State::Cleared || finding.needs_reply()) {
            self.on_day_of(UnixMillis(finding.occurred_ms)).add_finding(finding);
        }
    }

    /// Counts a record of the period.
    pub fn add_view(&mut self, view: &View, report: Option<&Report>, stated_at: UnixMillis) {
        self.reporting.add_view(view, report, stated_at);
    }

    /// Counts an exchange on the day of `at`.
    pub fn add_exchange(&mut self, exchange: &Exchange, at: UnixMillis, now: UnixMillis) {
        self.on_day_of(at).add_exchange(exchange, now);
        self.reporting.add_exchange(exchange);
    }

    /// Counts a use that is no exchange, such as that of a licence.
    pub(crate) fn add_use(&mut self, at: UnixMillis) {
        self.on_day_of(at).add_use();
    }

    fn on_day_of(&mut self, at: UnixMillis) -> &mut Pilot {
        self.times.entry(quarter_of(at)).or_default()
    }

    pub(crate) fn pilot(&self) -> Pilot {
        self.times.values().fold(Pilot::default(), Pilot::plus)
    }

    pub(crate) fn pilot_by_day(&self) -> BTreeMap<NaiveDate, Pilot> {
        by_local_day(&self.times)
    }

    pub(crate) fn days_json(&self) -> Vec<PilotDayJson> {
        let days = self.pilot_by_day().into_iter();
        days.map(|(day, pilot)| PilotDayJson { day: day.to_string(), pilot: pilot.json() }).collect()
    }

    pub(crate) fn json(&self, audience: Audience, bureaus: &Bureaus) -> FindingTotalsJson {
        FindingTotalsJson {
            facts: self.reporting.json(bureaus),
            late_paperwork: self.paperwork.json(bureaus),
            pilot: self.pilot().json(),
            reader: audience,
            states: self.states.json(bureaus),
        }
    }

    /// A bureau's cells in a CSV file, with their columns. Without a bureau, all are 0.
    pub(crate) fn csv_cells(&self, bureau: Option<u32>, bureaus: &Bureaus) -> Vec<(&'static str, String)> {
        let its_view = Audience { bureau, reads_all: false };
        let mut counts = Vec::new();
        let mut words = Vec::new();
        for whose in [Whose::ByUs, Whose::OfOurData] {
            let is_wanted = |subject: &Subject| its_view.whose(subject) == whose;
            counts.extend(State::ALL.map(|state| self.states.total(state, is_wanted).to_string()));
            counts.push(self.states.uncertain(is_wanted).to_string());
            words.push(word_cell(&self.states.word_of(&State::ALL, is_wanted), bureaus));
        }

        let late = self.paperwork.of(bureau);
        counts.extend([late.findings.to_string(), late.delay_max_ms.to_string()]);
        counts.extend(words);

        let reporting = self.reporting.of(bureau).map(|(column, count)| (column, count.to_string()));
        reporting.into_iter().chain(STATE_COLUMNS.into_iter().zip(counts)).collect()
    }

    /// The tables by bureau. Every period has the same ones, and any may be empty.
    pub(crate) fn sections(&self, audience: Audience, bureaus: &Bureaus) -> Vec<Section> {
        let of_findings = Whose::ALL.map(|whose| Section {
            title: audience.title(whose),
            table: self.states.table(bureaus, |subject| audience.whose(subject) == whose),
            keys: States::KEYS,
        });

        let others = [self.paperwork.section(bureaus), self.reporting.section(bureaus)];
        of_findings.into_iter().chain(others).collect()
    }

    /// A line for each pair of bureaus and type of finding, and for each bureau with late paperwork.
    pub(crate) fn in_words(&self, audience: Audience, bureaus: &Bureaus) -> Vec<String> {
        let mut lines = self.states.in_words(audience, bureaus);
        lines.extend(self.paperwork.in_words(bureaus));

        let not_due = self.pilot().not_due();
        if not_due > 0 {
            lines.push(format!(
                "{not_due} single reports lack no half yet: the other side has a day from their acceptance"
            ));
        }
        lines
    }
}

/// The fields that the JSON of every report has.
#[derive(Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
pub(crate) struct FindingTotalsJson {
    facts: Vec<BureauReportingJson>,
    late_paperwork: Vec<LateBureauJson>,
    /// It covers the whole pilot only for a reader of all records.
    pilot: PilotJson,
    reader: Audience,
    states: Vec<PairStatesJson>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
pub(crate) struct PilotDayJson {
    /// Such as `2026-12-16`, in the program's time zone.
    day: String,
    pilot: PilotJson,
}
