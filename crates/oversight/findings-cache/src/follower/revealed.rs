//! Fetches the records that were withheld, and that the bureau may now read.
//!
//! They can be any number. So they first go to the table, and are then taken in as batches.

use std::collections::BTreeSet;

use muniment_client::LedgerRecord;
use muniment_core::terms::cited;
use muniment_core::v1::{Period, Question};
use muniment_core::{Kind, LeafIndex};
use muniment_findings::grants::stated_terms;
use muniment_findings::packed;
use muniment_findings::read::is_found_by_name;
use muniment_reader::reads::{is_permitted, of_kinds, scan_until};
use muniment_reader::{Error, Result, by_names};

use super::rows::Shelf;
use super::state::Memory;
use super::{BATCH_BYTES, BATCH_RECORDS, Scene, length_of};

/// Fetched records wait in the table in parts of so many consecutive leaves.
const PART_LEAVES: u64 = 4_096;

/// By what the bureau may now read records that were withheld.
#[derive(Default, PartialEq)]
pub(super) struct Gained {
    pub(super) names: BTreeSet<String>,
    pub(super) grants: BTreeSet<LeafIndex>,
    pub(super) has_new_rules: bool,
}

packed!(Gained { names, grants, has_new_rules });

impl Gained {
    /// The questions for all but the records that cite a gained grant.
    fn questions(&self) -> Vec<Question> {
        let is_by_name = |kind: Kind| is_found_by_name(kind) || kind == Kind::SubjectsListed;
        let submitted = Kind::TABLE.iter().map(|row| row.kind).filter(|kind| kind.is_submitted());
        let other_kinds = Vec::from_iter(submitted.filter(|kind| !is_by_name(*kind)));

        let mut questions = by_names(&self.names, &Question::default());
        questions.push(of_kinds(&other_kinds));
        questions
    }

    /// A gained name can make the bureau a party of a grant.
    fn add_grant_of(&mut self, found: &LedgerRecord) {
        let Some(record) = &found.record else { return };
        let Some(terms) = stated_terms(record) else { return };

        if [&terms.grantor, &terms.grantee, &terms.processor].iter().any(|name| self.names.contains(*name)) {
            self.grants.insert(cited(record).unwrap_or(found.leaf));
        }
    }
}

/// The questions for the records that cite a grant after it. Members refuse a question by grant that meets an earlier
/// citation, which can even share the grant's millisecond. So that millisecond is read whole.
fn citing(grant: &LedgerRecord) -> [Question; 2] {
    let granted_ms = grant.stub.accepted_at.0;
    let same_millisecond = Period { from_ms: granted_ms, to_ms: granted_ms + 1 };
    let later = Period { from_ms: granted_ms + 1, to_ms: 0 };

    [
        Question { accepted: Some(same_millisecond), ..Question::default() },
        Question { accepted: Some(later), authorisations: vec![grant.leaf.0], ..Question::default() },
    ]
}

impl Memory {
    pub(super) async fn read_gained(&mut self, scene: &Scene<'_>) -> Result<()> {
        loop {
            if !self.state.revealed_parts.is_empty() {
                Box::pin(self.take_revealed(scene)).await?;
            } else if self.state.gained != Gained::default() {
                Box::pin(self.fetch_revealed(scene)).await?;
            } else {
                return Ok(());
            }
            self.commit()?;
        }
    }

    async fn fetch_revealed(&mut self, scene: &Scene<'_>) -> Result<()> {
        // The commits on the way have this state, so after a kill all records are fetched again.
        self.state.put(&mut self.rows);
        let mut gained = std::mem::take(&mut self.state.gained);

        let mut questions = gained.questions();
        let mut asked_grants = BTreeSet::new();
        let end = Some(self.state.end);

        while let Some(question) = questions.pop() {
            let mut add = |found: &LedgerRecord| {
                gained.add_grant_of(found);
                self.shelve_if_revealed(found)
            };
            let is_found = is_permitted(scan_until(scene.ledger, question, end, &mut add).await)?;
            if !is_found {
                return Err(Error::Unusable(
                    "withheld records have become readable, and no query finds them".to_owned(),
                ));
            }

            for grant in std::mem::take(&mut gained.grants) {
                if asked_grants.insert(grant) {
                    questions.extend(citing(&scene.ledger.get(grant).await?));
                }
            }
        }
        Ok(())
    }

    fn shelve_if_revealed(&mut self, found: &LedgerRecord) -> Result<()> {
        if found.record.is_none() || !self.is_withheld(found.leaf)? {
            return Ok(());
        }

        let part = found.leaf.0 / PART_LEAVES;
        self.state.revealed_parts.insert(part);
        self.rows.put(Shelf::Revealed.key(&[part, found.leaf.0]), found);

        if self.rows.uncommitted() >= BATCH_RECORDS { self.rows.commit() } else { Ok(()) }
    }

    /// Takes in the earliest batch of the fetched records.
    async fn take_revealed(&mut self, scene: &Scene<'_>) -> Result<()> {
        let mut records = Vec::new();
        let mut bytes = 0;

        while records.len() < BATCH_RECORDS
            && bytes < BATCH_BYTES
            && let Some(part) = self.state.revealed_parts.pop_first()
        {
            self.rows.scan(&Shelf::Revealed.key(&[part]), |found| {
                bytes += length_of(&found);
                records.push(found);
                Ok(())
            })?;
        }
        for LedgerRecord { leaf, .. } in &records {
            self.rows.delete(Shelf::Revealed.key(&[leaf.0 / PART_LEAVES, leaf.0]));
        }

        self.state.must_check_closings = true;
        self.state.schedule.mark_revealed();
        Box::pin(self.add_revealed(scene, &records)).await?;
        self.recount_withheld_days(scene, &records).await
    }
}
