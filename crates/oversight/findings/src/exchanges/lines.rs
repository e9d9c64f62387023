//! Formats an exchange as a table row, a CSV row or JSON.

use chrono::SecondsFormat;
use muniment_io::utc;
use muniment_reader::Bureaus;
use muniment_reader::words::{local, time};
use serde::Serialize;

use super::exchange::{Exchange, Status};
use super::report::{Corrected, Report, SIDES};
use super::totals::name;
use crate::figures::is_counted;
use crate::finding::json::FindingJson;
use crate::finding::{Finding, FindingType, State};
use crate::view::Voice;

/// One exchange of a reconciliation.
#[derive(Clone, Copy, Debug)]
pub struct Line<'a> {
    pub(crate) exchange: &'a Exchange,
    pub(crate) bureaus: &'a Bureaus,
}

impl<'a> Line<'a> {
    /// The headings of [`Self::csv_cells`].
    pub const CSV_COLUMNS: &'static [&'static str] = &[
        "status",
        "occurred_at",
        "exchange",
        "provider",
        "consumer",
        "provider_leaves",
        "consumer_leaves",
        "independent",
        "differences",
        "data_set",
        "provider_submitters",
        "consumer_submitters",
        "missing_from",
        "notes",
        "findings",
        "states",
    ];

    /// The headings of [`Self::table_cells`].
    pub const TABLE_COLUMNS: &'static [&'static str] = &[
        "status",
        "occurred_at",
        "exchange",
        "provider",
        "consumer",
        "provider_report",
        "consumer_report",
        "findings",
    ];

    /// Its row in a table.
    #[must_use]
    pub fn table_cells(&self) -> Vec<String> {
        let reports = self.of_sides(", ", |report| format!("{} by {}", report.leaf, self.submitter(report)));
        let findings = [self.differences(), self.findings(), self.notes()].concat();
        [&self.head(Some(time(self.exchange.counted_at())))[..], &reports, &[findings.join("; ")]].concat()
    }

    /// Its row in a CSV file.
    #[must_use]
    pub fn csv_cells(&self) -> Vec<String> {
        let at = local(self.exchange.counted_at()).map(|at| at.to_rfc3339_opts(SecondsFormat::Millis, true));
        let independent = if self.exchange.is_independent() { "yes" } else { "no" }.to_owned();
        [
            &self.head(at)[..],
            &self.of_sides(" ", |report| report.leaf.to_string()),
            &[independent, self.differences().join("; "), self.exchange.data_set().to_owned()],
            &self.of_sides(" ", |report| self.submitter(report)),
            &[self.missing_from().unwrap_or_default(), self.notes().join("; "), self.findings().join("; ")],
            &[self.states().join("; ")],
        ]
        .concat()
    }

    pub(crate) fn json(self) -> ExchangeJson<'a> {
        let exchange = self.exchange;
        let first = exchange.first();
        let leaves = |side| exchange.side(side).map(|report| report.leaf).collect();
        let difference =
            |(field, [provider, consumer]): (_, [String; 2])| Difference { field, provider, consumer };

        let reports = exchange.reports.iter().map(|report| SideReportJson {
            leaf: report.leaf,
            side: SIDES[report.side()],
            submitter: report.submitter,
            submitter_name: self.submitter(report),
            voice: Voice::of(report.own(), report.submitter),
            unattributed: self.is_unattributed(report),
            late: report.is_late(),
            corrections: &report.corrections,
            also_by: &report.also_by,
        });

        let missing = (exchange.is_single() && !exchange.is_lone_failure()).then(|| MissingHalf {
            side: SIDES[1 - first.side()],
            bureau: exchange.awaited,
            bureau_name: name(exchange.awaited, self.bureaus),
            inferred: self.is_inferred(),
        });

        ExchangeJson {
            status: exchange.status(),
            kind: if first.is_delivery { "delivery" } else { "access" },
            occurred_at: utc(exchange.counted_at()),
            occurred_at_ms: exchange.counted_at().0,
            exchange: &first.exchange,
            provider: &first.parties[0].name,
            consumer: &first.parties[1].name,
            data_set: exchange.data_set(),
            provider_leaves: leaves(0),
            consumer_leaves: leaves(1),
            independent: exchange.is_independent(),
            id_reused: exchange.id_reused,
            other_id: exchange.has_other_id,
            differences: exchange.differences().into_iter().map(difference).collect(),
            reports: reports.collect(),
            missing,
            findings: exchange.findings.iter().map(|finding| finding.json(self.bureaus)).collect(),
        }
    }

    /// The findings in words. If the halves differ and nobody has answered, that is said once for both sides.
    fn findings(&self) -> Vec<String> {
        let shown = self.exchange.findings.iter().filter(|finding| finding.duplicate.is_none());
        let (differing, others): (Vec<&Finding>, _) =
            shown.partition(|finding| finding.kind() == FindingType::Differs);

        let mut all: Vec<String> = others.iter().map(|finding| finding.in_words(self.bureaus)).collect();
        all.dedup();

        let is_untouched = |finding: &&Finding| {
            let is_open = finding.state() == State::Open && finding.awaits_reply();
            is_open && !finding.is_uncertain() && finding.case.is_none()
        };
        if differing.len() == 2 && differing.iter().all(is_untouched) {
            all.push("differs concerning both sides: open".to_owned());
        } else {
            all.extend(differing.iter().map(|finding| finding.in_words(self.bureaus)));
        }
        all
    }

    /// Each finding's type and state, such as `missing open`.
    fn states(&self) -> Vec<String> {
        let counted = self.exchange.findings.iter().filter(|finding| is_counted(finding));
        let in_words = |finding: &Finding| {
            let doubt = if finding.is_uncertain() { " (uncertain)" } else { "" };
            format!("{} {}{doubt}", finding.kind().label(), finding.state().name())
        };
        counted.map(in_words).collect()
    }

    fn head(&self, at: Option<String>) -> [String; 5] {
        let first = self.exchange.first();
        let [provider, consumer] = [0, 1].map(|side| first.parties[side].name.clone());
        [self.exchange.status().label(), at.unwrap_or_default(), first.exchange.clone(), provider, consumer]
    }

    fn of_sides(&self, separator: &str, text: impl Fn(&Report) -> String) -> [String; 2] {
        [0, 1].map(|side| self.exchange.side(side).map(&text).collect::<Vec<_>>().join(separator))
    }

    fn submitter(&self, report: &Report) -> String {
        name(Some(report.submitter), self.bureaus)
    }

    /// Whether a report counts although its submitter does not own the name.
    fn is_unattributed(&self, report: &Report) -> bool {
        report.is_unattributed() && self.exchange.status() != Status::ThirdParty
    }

    /// Whether the awaited bureau was inferred: it usually reports for the name, but does not own it.
    fn is_inferred(&self) -> bool {
        self.exchange.awaited.is_some_and(|awaited| !self.exchange.first().other().owners.contains(&awaited))
    }

    fn missing_from(&self) -> Option<String> {
        let awaited = self
            .exchange
            .awaited
            .filter(|_| self.exchange.status() == Status::OneSided && !self.exchange.is_lone_failure())?;
        Some(name(Some(awaited), self.bureaus) + if self.is_inferred() { " (inferred)" } else { "" })
    }

    fn differences(&self) -> Vec<String> {
        let in_words = |(field, values): (&str, [String; 2])| {
            let stated: Vec<String> =
                values.iter().filter(|value| !value.is_empty()).map(|value| quoted(value)).collect();
            format!("{field}: {}", stated.join(" against "))
        };
        self.exchange.differences().into_iter().map(in_words).collect()
    }

    fn notes(&self) -> Vec<String> {
        let exchange = self.exchange;
        let mut notes: Vec<String> =
            exchange.reports.iter().flat_map(|report| self.notes_on(report)).collect();

        for (side, name) in SIDES.iter().enumerate() {
            if exchange.side(side).any(|report| self.is_unattributed(report)) {
                notes.push(format!("{name} unattributed"));
            }
        }

        let cited = exchange.reports.last().filter(|_| exchange.is_claim);
        notes.extend(cited.map(|report| format!("leaf {} is counted in its own line", report.leaf)));

        let is_doubtful = exchange.may_be_corrected && exchange.status() == Status::OneSided;
        let fixed = [
            (exchange.is_lone_failure(), "the call failed, so no other half is expected"),
            (is_doubtful, "the other half may be a corrected record that is withheld from you"),
            (exchange.id_reused, "ID used more than once"),
            (exchange.has_other_id, "the other side may have used another ID"),
        ];
        notes.extend(fixed.into_iter().filter(|(applies, _)| *applies).map(|(_, note)| note.to_owned()));
        notes
    }

    fn notes_on(&self, report: &Report) -> Vec<String> {
        let mut notes = Vec::new();

        for Corrected { leaf, field, was, value } in &report.corrections {
            let was = if was.is_empty() { String::new() } else { format!(" from {}", quoted(was)) };
            let [field, value] = [field, value].map(|text| quoted(text));
            notes.push(format!("leaf {leaf} corrects {field} of leaf {}{was} to {value}", report.leaf));
        }

        for bureau in &report.also_by {
            notes.push(format!("{} repeats leaf {}", name(Some(*bureau), self.bureaus), report.leaf));
        }

        if let Some(owner) = report.own().owners.last().filter(|_| report.is_unattributed()) {
            notes.push(format!("{} belongs to {}", report.own().name, name(Some(*owner), self.bureaus)));
        }
        notes
    }
}

/// A bureau's text, in quotes if it could pass for a further remark.
fn quoted(text: &str) -> String {
    if text.contains([';', '"', '\n']) || text.contains(": ") { format!("{text:?}") } else { text.to_owned() }
}

#[derive(Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
pub(crate) struct ExchangeJson<'a> {
    status: Status,
    kind: &'static str,
    occurred_at: String,
    occurred_at_ms: u64,
    exchange: &'a str,
    provider: &'a str,
    consumer: &'a str,
    data_set: &'a str,
    provider_leaves: Vec<u64>,
    consumer_leaves: Vec<u64>,
    independent: bool,
    id_reused: bool,
    other_id: bool,
    differences: Vec<Difference>,
    reports: Vec<SideReportJson<'a>>,
    missing: Option<MissingHalf>,
    findings: Vec<FindingJson<'a>>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
struct Difference {
    field: &'static str,
    provider: String,
    consumer: String,
}

#[derive(Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
struct SideReportJson<'a> {
    leaf: u64,
    #[cfg_attr(feature = "typescript", ts(type = "'provider' | 'consumer'"))]
    side: &'static str,
    submitter: u32,
    submitter_name: String,
    voice: Voice,
    unattributed: bool,
    late: bool,
    corrections: &'a [Corrected],
    also_by: &'a [u32],
}

#[derive(Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
struct MissingHalf {
    side: &'static str,
    bureau: Option<u32>,
    bureau_name: String,
    inferred: bool,
}
