//! Reads the findings that people have established in reports which have since expired.

use std::collections::BTreeSet;
use std::ops::Range;

use muniment_core::{Kind, UnixMillis};
use muniment_reader::Result;
use muniment_reader::reads::CONCURRENCY;

use super::Evaluator;
use crate::finding::Finding;

impl Evaluator<'_> {
    /// The established findings in the expired reports of a period, each with the kind of its report.
    pub(super) async fn expired_findings(
        &mut self,
        period: &Range<UnixMillis>,
    ) -> Result<Vec<(Kind, Finding)>> {
        if period.start >= self.context.floor {
            return Ok(Vec::new());
        }

        if self.expired_findings.is_none() {
            self.expired_findings = Some(self.read_expired_findings().await?);
        }

        let all = self.expired_findings.iter().flatten();
        Ok(all.filter(|(_, finding)| period.contains(&UnixMillis(finding.occurred_ms))).cloned().collect())
    }

    async fn read_expired_findings(&mut self) -> Result<Vec<(Kind, Finding)>> {
        let decided = BTreeSet::from_iter(self.context.follow_up.decided_since(UnixMillis(0)));

        // Leaves ascend by acceptance, so the expired ones come first.
        let mut expired = Vec::new();
        for leaves in Vec::from_iter(decided).chunks(CONCURRENCY) {
            let records = self.get_all(leaves.iter().copied()).await?;
            let has_reached_floor = records.iter().any(|found| found.stub.accepted_at >= self.context.floor);

            expired.extend(records.into_iter().filter(|found| self.context.is_expired(found)));
            if has_reached_floor {
                break;
            }
        }
        self.read_cited(&expired).await?;

        let mut findings = Vec::new();
        for found in &expired {
            let Some(kind) = Kind::from_number(found.stub.kind) else { continue };
            let established = self.context.established_in_expired(found);
            findings.extend(established.into_iter().map(|finding| (kind, finding)));
        }
        Ok(findings)
    }
}
