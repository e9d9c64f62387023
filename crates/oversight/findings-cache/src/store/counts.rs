//! All that the reports count, for an hour or a day.

use muniment_client::LedgerRecord;
use muniment_findings::exchanges::Totals;
use muniment_findings::packing::Packed;
use muniment_findings::read::{Sink as _, sort_of_report};
use muniment_findings::reports::{Omissions, Tally};
use muniment_findings::sum::{Sign, Sum};
use muniment_findings::{Figures, View, packed, summed};
use muniment_reader::Result;

use super::day_file::{Blob, DayFiles};

pub(crate) const HOUR_MS: u64 = 60 * 60 * 1_000;

/// The records that a basis counts.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Records {
    reports: usize,
    withheld_reports: usize,
    others_with_findings: usize,
}

summed!(Records { reports, withheld_reports, others_with_findings });

impl Records {
    /// The reports of exchanges, and how many of them are withheld.
    pub(crate) const fn reports(self) -> [usize; 2] {
        [self.reports, self.withheld_reports]
    }

    /// The same, with the other records that have a finding.
    pub(crate) const fn with_findings(self) -> [usize; 2] {
        [self.reports + self.others_with_findings, self.withheld_reports]
    }
}

#[derive(Default)]
pub(crate) struct Counts {
    pub(super) records: Records,
    pub(crate) figures: Figures,
    pub(crate) totals: Totals,
    pub(super) tally: Tally,
    pub(crate) omissions: Omissions,
}

summed!(Counts { records, figures, totals, tally, omissions });

impl Counts {
    pub(crate) fn add_record(&mut self, found: &LedgerRecord, view: &View) {
        self.tally.record(found, view);

        if sort_of_report(found.stub.kind).is_some() {
            self.records.reports += 1;
            self.records.withheld_reports += usize::from(found.is_withheld());
        } else {
            self.records.others_with_findings += usize::from(!view.findings.is_empty());
        }
    }
}

/// Stored [`Counts`]. Most results need only one of the large fields.
#[derive(Clone, Copy)]
pub(super) struct Part {
    pub(super) records: Records,
    pub(super) figures: Blob,
    pub(super) totals: Blob,
    pub(super) tally: Blob,
}

packed!(Part { records, figures, totals, tally });

/// The days and hours of a period.
pub(crate) struct Parts<'a> {
    pub(super) files: &'a DayFiles,
    pub(super) parts: Vec<Part>,
}

impl Parts<'_> {
    pub(crate) fn records(&self) -> Records {
        let mut records = Records::default();
        self.parts.iter().for_each(|part| records.merge(part.records, Sign::Plus));
        records
    }

    pub(crate) fn figures(&self) -> Result<Figures> {
        self.sum(|part| part.figures)
    }

    pub(crate) fn totals(&self) -> Result<Totals> {
        self.sum(|part| part.totals)
    }

    pub(crate) fn tally(&self) -> Result<Tally> {
        self.sum(|part| part.tally)
    }

    fn sum<T: Sum + Packed + Default>(&self, field: fn(&Part) -> Blob) -> Result<T> {
        let mut sum = T::default();
        for part in &self.parts {
            sum.merge(self.files.unpack(field(part))?, Sign::Plus);
        }
        Ok(sum)
    }
}
