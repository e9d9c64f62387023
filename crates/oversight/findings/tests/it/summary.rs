//! Findings in a few words, which tests can compare.

use std::collections::BTreeMap;
use std::ops::Range;

use serde_json::Value;

use crate::invariants::{Run as _, check_totals, list};
use crate::model::Model;
use crate::samples::AUDITOR;
use crate::situations::DECEMBER;

/// Why a finding has its state, or else `open`.
pub(crate) fn progress(finding: &Value) -> &str {
    finding["reason"].as_str().unwrap_or("open")
}

fn in_words(finding: &Value) -> String {
    let kind = finding["type"].as_str().unwrap().replace('_', "-");
    let bureau = finding["bureau_name"].as_str().unwrap_or("no bureau");
    let source = match finding["source"].as_str().unwrap() {
        "own" => "in its own record".to_owned(),
        "both" => "in both records".to_owned(),
        _ => format!("claimed by {}", finding["claimant_name"].as_str().unwrap_or("no bureau")),
    };

    format!("{kind} against {bureau}, {source}: {}", progress(finding))
}

impl Model {
    /// The findings that an auditor's report of December counts.
    pub(crate) fn summary(&self) -> Vec<String> {
        self.summary_of(&DECEMBER)
    }

    /// A line for each sort of finding in a period, with their number. The report's totals must agree.
    pub(crate) fn summary_of(&self, period: &Range<u64>) -> Vec<String> {
        let overview = self.overview(AUDITOR, period);
        let findings = list(&overview["findings"]);
        check_totals(&self.reconcile(AUDITOR, period), findings);

        let mut counts = BTreeMap::<String, usize>::new();
        for finding in findings.iter().filter(|finding| finding["duplicate_of"].is_null()) {
            *counts.entry(in_words(finding)).or_default() += 1;
        }
        counts.iter().map(|(words, count)| format!("{count} {words}")).collect()
    }
}
