//! Finds the uses of one person's data that one bureau can tell of.
//!
//! Anybody can copy a tag or an exchange ID into a record. Every question for those therefore names the bureau as
//! the submitter, and the client checks each record against its question.

mod licences;

use std::collections::{BTreeMap, BTreeSet};

use muniment_client::LedgerRecord;
use muniment_core::question::VALUES_MAX;
use muniment_core::v1::Question;
use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, Kind, LeafIndex};
use muniment_reader::Result;
use muniment_reader::reads::of_kinds;

use crate::read::Evaluator;

/// Records whose `record` has the corrected values.
pub(super) type Records = BTreeMap<LeafIndex, LedgerRecord>;

pub(super) struct Search<'a, 'b> {
    evaluator: &'a mut Evaluator<'b>,
    bureau: BureauNumber,
    /// Each record that was found, as it was first stated.
    pub(super) stated: Records,
    /// The records that matched until they were corrected.
    pub(super) moved: BTreeSet<LeafIndex>,
    /// The leaves that name the person, but whose access is not found or not readable.
    pub(super) unresolved: BTreeSet<LeafIndex>,
    /// The issuers of the person's licences whose names the bureau does not own.
    pub(super) unowned_issuers: BTreeSet<String>,
}

pub(super) fn body(found: &LedgerRecord) -> Option<&Body> {
    found.record.as_ref()?.body.as_ref()
}

/// The tags of the persons whom a use concerns.
fn tags_of(found: &LedgerRecord) -> &[Vec<u8>] {
    match body(found) {
        Some(Body::AccessExecuted(it)) => &it.subject_tags,
        Some(Body::LicenceUsed(it)) => std::slice::from_ref(&it.holder_tag),
        _ => &[],
    }
}

impl<'a, 'b> Search<'a, 'b> {
    pub(super) const fn new(evaluator: &'a mut Evaluator<'b>, bureau: BureauNumber) -> Self {
        Self {
            evaluator,
            bureau,
            stated: Records::new(),
            moved: BTreeSet::new(),
            unresolved: BTreeSet::new(),
            unowned_issuers: BTreeSet::new(),
        }
    }

    /// The accesses and licence uses that concern the person with these tags.
    pub(super) async fn uses(&mut self, tags: &[Vec<u8>]) -> Result<Records> {
        let mut found =
            self.by(tags, |subject_tags| Question { subject_tags, ..Question::default() }).await?;
        found.extend(self.by(tags, |holder_tags| Question { holder_tags, ..Question::default() }).await?);
        let mut found = self.with_disclosed(found).await?;

        let listed = self.listed_accesses(&found).await?;
        let licensed = Box::pin(self.licence_uses(&found, tags)).await?;

        found.extend(listed);
        found.retain(|leaf, record| {
            let is_use = matches!(body(record), Some(Body::AccessExecuted(_) | Body::LicenceUsed(_)));
            // A disclosure or a list may name the person, although the use itself was corrected to another.
            let has_stated_tags = tags_of(record) == tags_of(&self.stated[leaf]);
            is_use && (has_stated_tags || tags_of(record).iter().any(|tag| tags.contains(tag)))
        });
        found.extend(licensed);
        Ok(found)
    }

    /// Replaces each disclosure by its target, if that is an earlier confidential record of the bureau.
    async fn with_disclosed(&mut self, found: Records) -> Result<Records> {
        let mut resolved = Records::new();
        for (leaf, record) in found {
            let Some(Body::Disclosed(disclosed)) = body(&record) else {
                resolved.insert(leaf, record);
                continue;
            };
            let Some(target) =
                disclosed.target.map(|target| LeafIndex(target.index)).filter(|target| *target < leaf)
            else {
                continue;
            };

            let target = self.evaluator.source.get(target).await?;
            if target.stub.submitter == self.bureau && target.stub.confidential {
                self.unresolved.extend(target.is_withheld().then_some(leaf));
                resolved.insert(target.leaf, self.corrected(target));
            }
        }
        Ok(resolved)
    }

    /// The accesses that the `subjects_listed` records belong to. A confidential one needs a disclosure: its
    /// own, or the list's.
    async fn listed_accesses(&mut self, found: &Records) -> Result<Records> {
        let lists = found.values().filter_map(|list| match body(list)? {
            Body::SubjectsListed(listed) => Some((list, listed)),
            _ => None,
        });

        let exchanges: Vec<_> = lists.clone().map(|(_, listed)| listed.exchange.clone()).collect();
        let question = |exchanges| Question { exchanges, ..of_kinds(&[Kind::AccessExecuted]) };
        let candidates = self.by(&exchanges, question).await?;

        let mut accesses = Records::new();
        for (list, listed) in lists {
            let is_listed = |candidate: &&LedgerRecord| {
                matches!(body(candidate), Some(Body::AccessExecuted(access))
                    if (&access.exchange, access.side, &access.subject_set) == (&listed.exchange, listed.side, &listed.subject_set))
            };
            let matches: Vec<_> = candidates.values().filter(is_listed).collect();
            self.unresolved.extend(matches.is_empty().then_some(list.leaf));

            let open =
                matches.into_iter().filter(|access| list.stub.confidential || !access.stub.confidential);
            accesses.extend(open.map(|access| (access.leaf, access.clone())));
        }
        Ok(accesses)
    }

    /// The bureau's records that have any of the values. There are none without values, although an empty list
    /// in a question would match every record.
    async fn by<T: Clone + Ord>(
        &mut self,
        values: &[T],
        question: impl Fn(Vec<T>) -> Question,
    ) -> Result<Records> {
        let values = Vec::from_iter(values.iter().cloned().collect::<BTreeSet<_>>());
        let mut found = Records::new();
        for chunk in values.chunks(VALUES_MAX) {
            let own = Question { submitters: vec![self.bureau.0], ..question(chunk.to_vec()) };
            found.extend(self.ask(own).await?);
        }
        Ok(found)
    }

    /// The records that match with their corrected values.
    async fn ask(&mut self, question: Question) -> Result<Records> {
        let mut all = self.evaluator.corrected_matches(&self.evaluator.unexpired(&question)).await?;
        let mut add = |found: &LedgerRecord| {
            all.push(found.clone());
            Ok(())
        };
        self.evaluator.source.scan(question.clone(), &mut add).await?;
        all.iter().for_each(|found| self.evaluator.context.corrections.add_target(found));

        let corrected = all.into_iter().map(|found| self.corrected(found));
        // `Corrections::matches` would keep a licence under its first holder, who must not see the next one's uses.
        let is_match = |found: &LedgerRecord| {
            found.record.is_some() && question.matches(&found.stub, found.record.as_ref())
        };
        let (found, moved): (Vec<_>, Vec<_>) = corrected.partition(is_match);
        self.moved.extend(moved.iter().map(|found| found.leaf));
        Ok(found.into_iter().map(|found| (found.leaf, found)).collect())
    }

    fn corrected(&mut self, found: LedgerRecord) -> LedgerRecord {
        let corrected = self.evaluator.context.corrections.corrected(&found).unwrap_or_else(|| found.clone());
        self.stated.insert(found.leaf, found);
        corrected
    }
}
