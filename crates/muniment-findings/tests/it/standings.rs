//! The standings and their totals, which programs for release 0.4.0 read, in a form that tests can compare.

use futures::executor::block_on;
use muniment_core::{LeafIndex, UnixMillis};
use muniment_findings::{Reader, Source as _};
use serde_json::Value;

use crate::invariants::{Run as _, list};
use crate::model::Model;
use crate::samples::AUDITOR;
use crate::situations::DECEMBER;

const OWN: &[&str] = &["outside_grant", "attempt", "over_quota", "form", "corrected_away", "not_rechecked"];
const DECIDED: &[&str] = &["accepted", "upheld", "retracted"];

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or("no bureau")
}

impl Model {
    /// The totals `facts` and `claims` in an auditor's report of December.
    pub(crate) fn summary(&self) -> Vec<String> {
        let report = self.reconcile(AUDITOR, &DECEMBER);
        let mut lines = Vec::new();

        for row in list(&report["facts"]) {
            for (keys, source) in [(OWN, "its own records"), (DECIDED, "its replies and by cases")] {
                let counted = keys.iter().filter(|key| row[key] != 0);
                let counts: Vec<_> = counted.map(|key| format!("{} {key}", row[key])).collect();
                if !counts.is_empty() {
                    lines.push(format!("{}, by {source}: {}", text(&row["name"]), counts.join(", ")));
                }
            }
        }

        for row in list(&report["claims"]) {
            let [kind, bureau, claimant] =
                ["type", "bureau_name", "claimant_name"].map(|key| text(&row[key]));
            for answer in ["unanswered", "explained", "denied", "withheld"] {
                if row[answer] != 0 {
                    lines.push(format!(
                        "{kind} against {bureau}: {} claimed by {claimant}; {answer}",
                        row[answer]
                    ));
                }
            }
        }
        lines.iter().map(|line| line.replace('_', "-")).collect()
    }

    /// The type, the bureau and the CSV column `standing` of a record's first finding.
    pub(crate) fn standing(&self, caller: u32, leaf: u64) -> String {
        let source = self.caller(caller);
        let record = block_on(source.get(LeafIndex(leaf))).unwrap();
        let mut reader = block_on(Reader::open(&source, UnixMillis(0))).unwrap();
        let views = block_on(reader.views(&[record])).unwrap();

        let Some(finding) = views[0].findings.first() else { return String::new() };
        let bureau =
            finding.bureau.map_or_else(|| "no bureau".to_owned(), |bureau| reader.bureaus.label(bureau));
        format!("{}, {bureau}: {}", finding.kind().label(), finding.standing_in_words(&reader.bureaus))
    }
}
