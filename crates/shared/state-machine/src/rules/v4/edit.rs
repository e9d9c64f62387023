//! Reads what a correction changes in a report that the state keeps for a quota.

use muniment_core::{BureauNumber, LeafIndex, RulesVersion, Suite, spelling, v1};

use super::quota::capped;
use crate::judge::{Candidate, Effects};
use crate::state::LedgerState;
use crate::state::counted::{CorrectedField, CountedLink, CountedReport, CountedSide};

/// The report that a correction is about.
#[derive(Clone, Copy)]
pub(in crate::rules) struct Target<'a> {
    pub(in crate::rules) leaf: LeafIndex,
    /// If the correction names an earlier correction of the report, the field of that one.
    earlier_field: Option<&'a str>,
    rules: RulesVersion,
}

impl<'a> Target<'a> {
    pub(in crate::rules) fn of(
        state: &'a LedgerState,
        submitter: BureauNumber,
        corrected: &v1::Corrected,
    ) -> Option<Self> {
        let named = LeafIndex(corrected.target?.index);
        let link = state.get::<CountedLink>(&(submitter, named));

        // Before version 6, only corrections of the rows were linked.
        let field = || state.get::<CorrectedField>(&(submitter, named)).map_or("rows", |kept| &kept.field);
        Some(Self {
            leaf: link.map_or(named, |link| link.report),
            earlier_field: link.filter(|link| link.is_correction).map(|_| field()),
            rules: state.head.rules,
        })
    }

    /// From version 6, a correction means to the counter exactly what it means to a reader.
    fn is_as_read(self) -> bool {
        self.rules >= RulesVersion::SMALL_ACCESSES
    }
}

/// A field of a report, and its right value.
pub(in crate::rules) struct Edit<'a> {
    target: Target<'a>,
    /// Its path within the body.
    pub(in crate::rules) field: &'a str,
    pub(in crate::rules) value: &'a str,
}

impl<'a> Edit<'a> {
    pub(in crate::rules) fn new(
        corrected: &'a v1::Corrected,
        target: Target<'a>,
        report: &CountedReport,
    ) -> Self {
        let kind = if report.is_delivery { "data_delivered." } else { "access_executed." };

        let field =
            match (corrected.field.strip_prefix(kind).unwrap_or(&corrected.field), target.earlier_field) {
                ("value" | "corrected.value", Some(earlier)) => earlier,
                ("authorisation.index", _) => "authorisation",
                (field, _) => field,
            };
        let value = if target.is_as_read() {
            spelling::trim(&corrected.value)
        } else {
            corrected.value.trim_matches(' ')
        };
        Self { target, field, value }
    }

    /// The value as the name of an enum's variant, without their common prefix.
    pub(in crate::rules) fn variant(&self, prefix: &str) -> String {
        let name = if self.target.is_as_read() {
            self.value.to_uppercase()
        } else {
            self.value.to_ascii_uppercase()
        };
        name.trim_start_matches(prefix).to_owned()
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
            "rows" => {
                changed.rows = self.number().map_or(report.rows, |rows| capped(self.target.rules, rows))
            }
            "authorisation" if self.number().is_some() || self.value.is_empty() => {
                changed.is_moved = self.cited() != Some(grant);
            }
            "outcome" if !report.is_delivery => match self.variant("OUTCOME_").as_str() {
                "SUCCEEDED" => changed.is_served = true,
                "REFUSED" | "FAILED" => changed.is_served = false,
                _ => return None,
            },
            "exchange" => changed.side = CountedSide::new(suite, grant, is_consumer, self.value),
            _ => return None,
        }

        Some(changed)
    }

    /// Lets the correction be corrected in turn. Before version 6, that holds only for one of the rows.
    pub(in crate::rules) fn link(&self, correction: &Candidate<'_>, effects: &mut Effects) {
        let key = (correction.submitter, correction.leaf);
        let is_of_rows = self.field == "rows";

        if is_of_rows || self.target.is_as_read() {
            effects.put(&key, CountedLink { report: self.target.leaf, is_correction: true });
        }
        if !is_of_rows && self.target.is_as_read() {
            effects.put(&key, CorrectedField { field: self.field.to_owned() });
        }
    }

    fn number(&self) -> Option<u64> {
        let is_digits = self.value.bytes().all(|byte| byte.is_ascii_digit());
        self.value.parse().ok().filter(|_| is_digits || self.target.is_as_read())
    }
}
