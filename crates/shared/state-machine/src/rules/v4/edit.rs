//! Reads what a correction changes in a report that the state keeps for a quota.

use muniment_core::{BureauNumber, LeafIndex, Suite, v1};

use crate::judge::{Candidate, Effects};
use crate::state::LedgerState;
use crate::state::counted::{CountedLink, CountedReport, CountedSide};

/// The report that a correction is about.
#[derive(Clone, Copy)]
pub(in crate::rules) struct Target {
    pub(in crate::rules) leaf: LeafIndex,
    /// Whether the correction names an earlier correction of the report's rows.
    names_correction: bool,
}

impl Target {
    pub(in crate::rules) fn of(
        state: &LedgerState,
        submitter: BureauNumber,
        corrected: &v1::Corrected,
    ) -> Option<Self> {
        let named = LeafIndex(corrected.target?.index);

        Some(match state.get::<CountedLink>(&(submitter, named)) {
            Some(link) => Self { leaf: link.report, names_correction: link.is_correction },
            None => Self { leaf: named, names_correction: false },
        })
    }
}

/// A field of a report, and its right value.
pub(in crate::rules) struct Edit<'a> {
    target: Target,
    /// Its path within the body.
    pub(in crate::rules) field: &'a str,
    pub(in crate::rules) value: &'a str,
}

impl<'a> Edit<'a> {
    pub(in crate::rules) fn new(
        corrected: &'a v1::Corrected,
        target: Target,
        report: &CountedReport,
    ) -> Self {
        let kind = if report.is_delivery { "data_delivered." } else { "access_executed." };

        let field = match corrected.field.strip_prefix(kind).unwrap_or(&corrected.field) {
            "value" | "corrected.value" if target.names_correction => "rows",
            "authorisation.index" => "authorisation",
            field => field,
        };
        Self { target, field, value: corrected.value.trim_matches(' ') }
    }

    /// The grant that the report is corrected to cite.
    pub(in crate::rules) fn cited(&self) -> Option<LeafIndex> {
        self.number().filter(|_| self.field == "authorisation").map(LeafIndex)
    }

    /// The report after a correction of its rows, citation, outcome or exchange ID. Its grant stays the same.
    pub(in crate::rules) fn applied(&self, suite: Suite, report: &CountedReport) -> Option<CountedReport> {
        let CountedSide { grant, is_consumer, .. } = report.side;
        let mut changed = report.clone();

        match self.field {
            "rows" => changed.rows = self.number().unwrap_or(report.rows),
            "authorisation" if self.number().is_some() || self.value.is_empty() => {
                changed.is_moved = self.cited() != Some(grant);
            }
            "outcome" if !report.is_delivery => {
                match self.value.to_ascii_uppercase().trim_start_matches("OUTCOME_") {
                    "SUCCEEDED" => changed.is_served = true,
                    "REFUSED" | "FAILED" => changed.is_served = false,
                    _ => return None,
                }
            }
            "exchange" => changed.side = CountedSide::new(suite, grant, is_consumer, self.value),
            _ => return None,
        }

        Some(changed)
    }

    /// Lets a correction of the rows be corrected in turn.
    pub(in crate::rules) fn link(&self, correction: &Candidate<'_>, effects: &mut Effects) {
        if self.field == "rows" {
            let link = CountedLink { report: self.target.leaf, is_correction: true };
            effects.put(&(correction.submitter, correction.leaf), link);
        }
    }

    fn number(&self) -> Option<u64> {
        let is_digits = self.value.bytes().all(|byte| byte.is_ascii_digit());
        self.value.parse().ok().filter(|_| is_digits)
    }
}
