//! A bureau's inbox as JSON.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::{Entry, Findings};
use crate::figures::Span;
use crate::finding::{Finding, FindingType};

/// A row with more findings does not name their records.
const ROW_LEAVES_MAX: usize = 10_000;

/// The findings of one type and claimant that await a reply. A reply to the whole row names its records and
/// ends at its time, so that it covers nothing else.
#[derive(Default)]
struct Awaiting {
    span: Span,
    leaves: Vec<u64>,
    until_ms: u64,
}

impl Awaiting {
    fn add(&mut self, finding: &Finding) {
        self.span.add(finding);
        self.until_ms = self.until_ms.max(finding.accepted_ms.saturating_add(1));
        if self.leaves.len() < ROW_LEAVES_MAX {
            self.leaves.push(finding.leaf);
        }
    }

    fn to_json(&self, kind: FindingType, claimant: Option<u32>) -> Value {
        json!({
            "type": kind.name(),
            "claimant": claimant,
            "count": self.span.count,
            "first_ms": self.span.first_ms,
            "last_ms": self.span.last_ms,
            "leaves": (self.span.count <= ROW_LEAVES_MAX).then_some(&self.leaves),
            "until_ms": self.until_ms,
        })
    }
}

impl Findings {
    /// The JSON of a list by acceptance, shortened to `count` of each sort.
    ///
    /// # Errors
    /// If the temporary file fails.
    pub fn inbox(self, count: usize) -> anyhow::Result<Value> {
        let mut rows = BTreeMap::<_, Awaiting>::new();
        self.each(|Entry { finding, .. }| {
            // What has returned to a supervisor may await the reply of another bureau.
            let is_own = self.inbox_of.is_none_or(|bureau| finding.bureau == Some(bureau.0));
            if is_own && finding.awaits_reply() {
                rows.entry((finding.kind(), finding.claimant)).or_default().add(&finding);
            }
            Ok(())
        })?;
        let awaiting: Value =
            rows.iter().map(|((kind, claimant), row)| row.to_json(*kind, *claimant)).collect();

        let found = self.shortened(count)?;
        let findings = serde_json::to_value(found.list())?;
        Ok(
            json!({"basis": found.basis, "reader": found.audience, "awaiting": awaiting, "findings": findings}),
        )
    }
}
