//! One finding of a list, as JSON and CSV.

use muniment_core::{BureauNumber, Kind, UnixMillis, Verdict};
use muniment_reader::Bureaus;
use muniment_reader::statement::Statement;
use muniment_reader::words::{flags, kind_name, time};
use serde::Serialize;

use crate::finding::json::FindingJson;
use crate::finding::{Finding, Reason, ShownBy};
use crate::reports::Element;

/// A finding with the corrected values of its record.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct Entry {
    /// The finding.
    #[prost(message, required, tag = "1")]
    pub finding: Finding,
    #[prost(string, tag = "2")]
    kind: String,
    #[prost(uint32, tag = "3")]
    pub(crate) submitter: u32,
    #[prost(string, tag = "4")]
    exchange: String,
    #[prost(string, tag = "5")]
    provider: String,
    #[prost(string, tag = "6")]
    consumer: String,
    #[prost(string, tag = "7")]
    what: String,
    #[prost(uint64, tag = "8")]
    rows: u64,
}

impl Entry {
    /// The headings of [`Self::csv_cells`]. Programs rely on their places, so new ones go last.
    pub const CSV_COLUMNS: &'static [&'static str] = &[
        "leaf",
        "accepted_at",
        "occurred_at",
        "type",
        "concerns",
        "flags",
        "name",
        "what",
        "exchange",
        "other_leaf",
        "rows",
        "reply",
        "state",
        "reason",
        "source",
        "data_of",
        "noticed_at",
        "changed_by",
        "duplicate_of",
        "late_paperwork_by",
        "late_paperwork_delay_ms",
        "details",
    ];

    /// A finding in a record of this kind, whose corrected values are `current`.
    pub fn new(finding: &Finding, kind: Kind, current: &Statement<'_>) -> Self {
        let about = finding.values(*current);
        let [provider, consumer] = about.parties.map(str::to_owned);
        Self {
            finding: finding.clone(),
            kind: kind_name(kind.number()).to_owned(),
            submitter: finding.submitter,
            exchange: about.exchange.to_owned(),
            provider,
            consumer,
            what: about.what.to_owned(),
            rows: about.rows,
        }
    }

    /// Its row in a CSV file.
    #[must_use]
    pub fn csv_cells(&self, bureaus: &Bureaus) -> Vec<String> {
        let finding = &self.finding;
        let name = |bureau: u32| bureaus.name(BureauNumber(bureau));
        let source = match finding.shown_by() {
            ShownBy::Both => "both",
            ShownBy::Own => "own",
            ShownBy::Other => "other",
        };

        let mut cells = vec![
            finding.leaf.to_string(),
            time(UnixMillis(finding.accepted_ms)),
            time(UnixMillis(finding.occurred_ms)),
            finding.kind().label(),
            finding.bureau.map_or_else(|| "(no bureau)".to_owned(), name),
            flags(Verdict(finding.flags)).join(" "),
            finding.name.clone(),
        ];
        cells.extend(self.value_cells());

        cells.extend([
            finding.state().name().to_owned(),
            cell(finding.reason().map(Reason::name)),
            source.to_owned(),
            cell(finding.provider.map(name)),
            time(UnixMillis(finding.noticed_ms)),
            cell(finding.changed_by()),
            cell(finding.duplicate.map(|duplicate| duplicate.of)),
            cell(finding.delayed_paperwork().map(|paperwork| name(paperwork.bureau))),
            cell(finding.delayed_paperwork().map(|paperwork| paperwork.delay_ms)),
            finding.details(bureaus),
        ]);
        cells
    }

    /// The cells from `what` to `reply`, which a table has too.
    pub(super) fn value_cells(&self) -> [String; 5] {
        [
            if self.what.is_empty() { self.kind.clone() } else { self.what.clone() },
            self.exchange.clone(),
            cell(self.finding.other_leaf),
            cell(Some(self.rows).filter(|rows| *rows > 0)),
            cell(self.finding.last_reply().map(|reply| reply.text)),
        ]
    }
}

fn cell(value: Option<impl ToString>) -> String {
    value.map(|value| value.to_string()).unwrap_or_default()
}

impl Element for Entry {
    fn json<'a>(&'a self, bureaus: &'a Bureaus) -> impl Serialize {
        let Self { finding, kind, submitter, exchange, provider, consumer, what, rows } = self;
        ListedFindingJson {
            finding: finding.json(bureaus),
            kind,
            submitter: *submitter,
            exchange,
            provider,
            consumer,
            what,
            rows: *rows,
        }
    }
}

#[derive(Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
pub(super) struct ListedFindingJson<'a> {
    #[serde(flatten)]
    finding: FindingJson<'a>,
    kind: &'a str,
    submitter: u32,
    exchange: &'a str,
    provider: &'a str,
    consumer: &'a str,
    /// The data set or the licence, if there is one.
    what: &'a str,
    rows: u64,
}
