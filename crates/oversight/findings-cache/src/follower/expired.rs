//! Keeps expired reports out of the store, even if a member still serves them.
//!
//! A store is made for one floor, and is rebuilt when that moves.

use std::collections::BTreeSet;

use muniment_client::LedgerRecord;
use muniment_core::leaf::Content;
use muniment_core::v1::record::Body;
use muniment_core::v1::{AccessExecuted, Leaf, Record};
use muniment_core::{Blind, Hash, LeafIndex, retention};
use muniment_reader::Result;
use muniment_reader::reads::get_each;
use muniment_reader::statement::Statement;
use prost::Message as _;

use super::Scene;
use super::rows::Shelf;
use super::state::Memory;
use crate::unanswered;

/// A report's stub alone.
pub(super) const fn as_deleted(found: &LedgerRecord) -> LedgerRecord {
    LedgerRecord { content: Content::DELETED, record: None, record_digest: Hash([0; 32]), ..*found }
}

/// All that a case needs of an expired report: its stub, its parties and the grant that it cites. Those show whether
/// the supervisor is a party. They are copied into a new record, which is an access whatever the report's kind is.
/// So no tag, actor or licence number can come along, nor a field that a later release adds.
fn with_parties_only(found: &LedgerRecord) -> LedgerRecord {
    let Some(stated) = &found.record else { return found.clone() };
    let statement = Statement::of(stated).unwrap_or_default();

    let [provider, consumer] = statement.parties.map(str::to_owned);
    let authorisation = statement.cited.map(|grant| Leaf { index: grant.0 });
    let access = AccessExecuted { provider, consumer, authorisation, ..AccessExecuted::default() };
    let record = Record {
        occurred_at: stated.occurred_at,
        body: Some(Body::AccessExecuted(access)),
        ..Record::default()
    };

    let content = Content::Open { blind: Blind([0; 16]), record: record.encode_to_vec() };
    LedgerRecord { content, record: Some(record), ..as_deleted(found) }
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
    /// Keeps the parties of the expired reports that some new cases name.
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
            self.rows.put(Shelf::OfCases.key(&[found.leaf.0]), &with_parties_only(found));
            Ok(())
        };
        get_each(scene.ledger, expired, &mut keep).await
    }
}
