//! Finds the first reports of the retries that cases and replies name.
//!
//! Every evaluator links the retries that have flag S04. Only the index of exchange IDs shows the others, so those are
//! left to the reads in which they can matter.

use std::collections::{BTreeMap, BTreeSet};

use muniment_client::LedgerRecord;
use muniment_core::v1::Question;
use muniment_core::{Flag, LeafIndex, UnixMillis, Verdict};
use muniment_reader::corrections::copies::{Copies, content};
use muniment_reader::reads::get_present;
use muniment_reader::{Result, flagged_among};

use super::Evaluator;
use super::same_id::WantedIds;
use crate::RequestError;

impl Evaluator<'_> {
    /// The copies of a report that share a case or a reply with it, as far as its view has needed them.
    pub fn linked_copies(&self, leaf: LeafIndex) -> impl Iterator<Item = LeafIndex> {
        self.context.follow_up.linked_with(leaf)
    }

    /// The records that a case names, and the first reports of the retries among them. They ascend.
    pub(crate) async fn records_of_case(
        &mut self,
        case: LeafIndex,
    ) -> Result<Vec<LedgerRecord>, RequestError> {
        Box::pin(self.link_leaves(self.case(case)?.about.clone())).await?;
        Ok(self.get_all(self.case(case)?.about.clone()).await?)
    }

    pub(super) async fn link_flagged_retries(&mut self) -> Result<()> {
        let named = self.context.follow_up.named();
        if named.is_empty() {
            return Ok(());
        }

        let mut ids = WantedIds::default();
        let mut add = |retry: &LedgerRecord| {
            self.want_id_of(retry, &mut ids);
            Ok(())
        };
        let flags_any = Verdict::NONE.with(Flag::S04).0;
        let retries = Question { flags_any, accepted: self.corrections.accepted, ..Question::default() };
        Box::pin(flagged_among(self.source, retries, named, self.basis.end, &mut add)).await?;

        self.link_retries(&ids).await
    }

    /// Links the retries in the cases that were opened at or after `since`. It takes a call for each of their leaves.
    pub(super) async fn link_cases(&mut self, since: UnixMillis) -> Result<()> {
        let leaves = self.context.follow_up.opened_since(since).collect();
        self.link_leaves(leaves).await
    }

    pub(crate) async fn link_leaves(&mut self, mut leaves: BTreeSet<LeafIndex>) -> Result<()> {
        leaves.retain(|leaf| self.compared.insert(*leaf));

        let mut ids = WantedIds::default();
        let mut add = |found: &LedgerRecord| {
            self.want_id_of(found, &mut ids);
            Ok(())
        };
        get_present(self.source, leaves, &mut add).await?;

        self.link_retries(&ids).await
    }

    /// Links the named retries that have some exchange IDs.
    pub(super) async fn link_retries(&mut self, ids: &WantedIds) -> Result<()> {
        let mut first_reports = BTreeMap::new();
        let mut links = Vec::new();
        let mut forgotten = Copies::default();

        // The copies of one report come in the order of their leaves.
        let mut compare = |found: &LedgerRecord| {
            let Some(content) = content(found) else { return Ok(()) };
            // A decision must not move to a copy that has other readers.
            let key = (content, found.stub.confidential);
            let is_flagged = found.stub.verdict.has(Flag::S04);

            match first_reports.get(&key).copied() {
                Some(first) if self.context.follow_up.names(found.leaf) => {
                    links.push((found.leaf, first));
                    if !is_flagged {
                        forgotten.add_copy_of(found, first);
                    }
                }
                None if !is_flagged => {
                    first_reports.insert(key, found.leaf);
                }
                _ => {}
            }
            Ok(())
        };
        Box::pin(self.reports_with(ids, BTreeSet::new(), BTreeSet::new(), &mut compare)).await?;

        self.context.corrections.copies.append(forgotten);
        for (retry, first) in links {
            self.context.follow_up.link(retry, first);
        }
        Ok(())
    }
}
