//! Counts how each bureau reports. A report's times count because they can keep it from being flagged.

use std::collections::BTreeMap;

use muniment_core::{BureauNumber, UnixMillis};
use muniment_reader::{Bureaus, DAY_MS};
use serde::Serialize;

use super::{Section, Table};
use crate::exchanges::{Exchange, Report};
use crate::finding::{Finding, FindingType};
use crate::summed;
use crate::view::{Remark, View, Voice};

#[derive(Clone, Copy, Debug, Default, Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
struct Counts {
    not_rechecked: usize,
    reports: usize,
    historic: usize,
    long_spans: usize,
    corrected_times: usize,
    with_itself: usize,
    /// Findings of the type `form`, which the totals by state leave out.
    form: usize,
}

summed!(Counts { not_rechecked, reports, historic, long_spans, corrected_times, with_itself, form });

#[derive(Debug, Default)]
pub(super) struct Reporting(BTreeMap<u32, Counts>);

summed!(Reporting { 0 });

impl Reporting {
    pub(super) fn add_view(&mut self, view: &View, report: Option<&Report>, stated_at: UnixMillis) {
        if view.voice.is_none_or(|voice| voice == Voice::ThirdParty) {
            return;
        }

        // Other records are read only if they have a flag, which another bureau can cause.
        let is_flagged_use =
            |finding: &Finding| finding.kind() == FindingType::OutsideGrant && finding.flags != 0;
        let is_read = report.is_some() || view.findings.iter().any(is_flagged_use);
        if is_read && view.remarks.contains(&Remark::NotRechecked) {
            self.0.entry(view.submitter).or_default().not_rechecked += 1;
        }

        let Some(report) = report else { return };
        let counts = self.0.entry(view.submitter).or_default();
        counts.reports += 1;
        counts.historic += usize::from(report.is_historic);
        counts.long_spans += usize::from(report.last_ms.saturating_sub(report.from_ms) >= DAY_MS);
        counts.corrected_times += usize::from(report.from_ms != stated_at.0);
    }

    pub(super) fn add_exchange(&mut self, exchange: &Exchange) {
        if let Some(bureau) = exchange.only_bureau() {
            self.0.entry(bureau).or_default().with_itself += 1;
        }
    }

    pub(super) fn add_finding(&mut self, finding: &Finding) {
        if finding.kind() == FindingType::Form
            && let Some(bureau) = finding.bureau
        {
            self.0.entry(bureau).or_default().form += 1;
        }
    }

    /// A bureau's counts, with their names.
    pub(super) fn of(&self, bureau: Option<u32>) -> [(&'static str, usize); 7] {
        let counts = bureau.and_then(|bureau| self.0.get(&bureau)).copied().unwrap_or_default();
        [
            ("not_rechecked", counts.not_rechecked),
            ("reports", counts.reports),
            ("historic", counts.historic),
            ("long_spans", counts.long_spans),
            ("corrected_times", counts.corrected_times),
            ("with_itself", counts.with_itself),
            ("form", counts.form),
        ]
    }

    pub(super) fn json(&self, bureaus: &Bureaus) -> Vec<BureauReportingJson> {
        let rows = self.0.iter().map(|(&bureau, &counts)| BureauReportingJson {
            bureau,
            name: bureaus.name(BureauNumber(bureau)),
            counts,
        });
        rows.collect()
    }

    pub(super) fn section(&self, bureaus: &Bureaus) -> Section {
        let mut columns = vec!["bureau"];
        columns.extend(self.of(None).map(|(column, _)| column));

        let rows = self.0.keys().map(|&bureau| {
            let mut cells = vec![bureaus.name(BureauNumber(bureau))];
            cells.extend(self.of(Some(bureau)).map(|(_, count)| count.to_string()));
            cells
        });

        let title = "Each bureau's own reports, as far as we may read them.";
        Section { title, table: Table { columns, rows: rows.collect() }, keys: 1 }
    }
}

#[derive(Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
pub(super) struct BureauReportingJson {
    bureau: u32,
    name: String,
    #[serde(flatten)]
    counts: Counts,
}
