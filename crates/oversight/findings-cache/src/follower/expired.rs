//! Keeps expired reports out of the store, even if a member still serves them.
//!
//! A store is made for one floor, and is rebuilt when that moves.

use std::collections::BTreeSet;

use muniment_client::LedgerRecord;
use muniment_core::leaf::Content;
use muniment_core::v1::record::Body;
use muniment_core::{Hash, LeafIndex, retention};
use muniment_reader::Result;
use muniment_reader::reads::get_each;

use super::Scene;
use super::rows::Shelf;
use super::state::Memory;
use crate::unanswered;

/// A report's stub alone.
pub(super) const fn as_deleted(found: &LedgerRecord) -> LedgerRecord {
    LedgerRecord { content: Content::DELETED, record: None, record_digest: Hash([0; 32]), ..*found }
}

impl Scene<'_> {
    /// It fails for a report that was deleted under a later floor than this round's.
    pub(super) fn is_expired(&self, found: &LedgerRecord) -> Result<bool> {
        let is_expired = retention::is_expired(&found.stub, self.floor);

        if found.is_deleted() && !is_expired {
            return Err(unanswered(format!(
                "leaf {} has expired while it was being read: try again",
                found.leaf
            )));
        }
        Ok(is_expired)
    }

    pub(super) fn without_expired(&self, page: Vec<LedgerRecord>) -> Result<Vec<LedgerRecord>> {
        let mut current = Vec::with_capacity(page.len());
        for found in page {
            if !self.is_expired(&found)? {
                current.push(found);
            }
        }
        Ok(current)
    }
}

impl Memory {
    /// Keeps the expired reports that some new cases name. Only their parties show what a closing decides.
    pub(super) async fn keep_expired_of_cases(
        &mut self,
        scene: &Scene<'_>,
        records: &[LedgerRecord],
    ) -> Result<()> {
        let mut expired = BTreeSet::new();

        for body in records.iter().filter_map(|found| found.record.as_ref()?.body.as_ref()) {
            let Body::CaseOpened(case) = body else { continue };

            for leaf in &case.leaves {
                let named: Option<LedgerRecord> = self.rows.get(&Shelf::Named.key(&[*leaf]))?;
                expired.extend(named.is_some_and(|named| named.is_deleted()).then_some(LeafIndex(*leaf)));
            }
        }

        let mut keep = |found: &LedgerRecord| {
            self.rows.put(Shelf::OfCases.key(&[found.leaf.0]), found);
            Ok(())
        };
        get_each(scene.ledger, expired, &mut keep).await
    }
}
