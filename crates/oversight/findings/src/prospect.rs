//! What upholding or accepting a case would do, so that a person learns it before writing.

use muniment_client::LedgerRecord;
use muniment_core::LeafIndex;
use muniment_core::follow_up::CaseGround;

use crate::error::RequestError;
use crate::finding::{Reason, Ruling};
use crate::follow_up::{DecidedBy, Decision};
use crate::read::Evaluator;

impl Evaluator<'_> {
    /// The records of a case in which accepting or upholding it would establish nothing.
    pub async fn left_unestablished(
        &mut self,
        case: LeafIndex,
        ruling: Ruling,
    ) -> Result<Vec<LeafIndex>, RequestError> {
        let Some(ground) = self.case(case)?.ground.clone() else { return Ok(Vec::new()) };
        let mut records = self.records_of_case(case).await?;

        // A retry has no finding of its own, and a deleted or withheld record does not show its findings.
        let is_first_report = |leaf| self.context.follow_up.linked_with(leaf).all(|linked| leaf < linked);
        records.retain(|found| found.record.is_some() && is_first_report(found.leaf));
        let views = self.views(&records).await?;

        let key = (ground.kind, Some(ground.bureau.0));
        let mut unestablished = Vec::new();
        for (found, view) in records.iter().zip(views) {
            let is_established = match view.findings.iter().find(|finding| finding.key() == key) {
                // Only a later closing replaces a dismissal.
                Some(finding) => ruling == Ruling::Upheld || finding.reason() != Some(Reason::Dismissed),
                None => self.context.has_subject_for(found, &self.next_decision(&ground, found, ruling)),
            };
            unestablished.extend((!is_established).then_some(found.leaf));
        }
        Ok(unestablished)
    }

    /// The caller's decision about a record with all its corrections, as if it were the ledger's last leaf.
    fn next_decision(&self, ground: &CaseGround, found: &LedgerRecord, ruling: Ruling) -> Decision {
        Decision {
            kind: ground.kind,
            bureau: ground.bureau.0,
            decider: self.source.caller().map_or(0, |caller| caller.0),
            ruling,
            text: String::new(),
            leaf: LeafIndex(u64::MAX),
            accepted_at: self.now,
            covered: self.context.open_corrections(found),
            source: DecidedBy::WithheldCase,
            is_retracted: false,
        }
    }
}
