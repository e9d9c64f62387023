//! The replies and cases in a package, by the records that they are about.
//!
//! A package does not show who owned a name, and so whose reply counts. Each is only its submitter's
//! statement.

use std::collections::{BTreeMap, BTreeSet};

use muniment_core::follow_up::{Answer, CaseGround, ReplyNote};
use muniment_core::v1::record::Body;
use muniment_core::verify::Proven;
use muniment_core::{BureauNumber, LeafIndex, v1};

use super::Row;

#[derive(Debug)]
pub(crate) enum Stated {
    /// With its target.
    Reply(ReplyNote, LeafIndex),
    Case(CaseGround, Vec<u64>),
    /// The case's leaf, its result and the reasons.
    Closing(LeafIndex, v1::Result, String),
}

#[derive(Debug, Default)]
pub(crate) struct FollowUp {
    stated: BTreeMap<LeafIndex, Stated>,
    /// The references of each acceptance and closing.
    covered: BTreeMap<LeafIndex, Vec<u64>>,
    about: BTreeMap<LeafIndex, BTreeSet<LeafIndex>>,
    /// The replies for all with their targets, by the target's submitter.
    for_all: BTreeMap<BureauNumber, Vec<(LeafIndex, LeafIndex)>>,
}

impl FollowUp {
    /// `earlier` are the package's records before this one.
    pub(super) fn add(&mut self, proven: &Proven, earlier: &BTreeMap<LeafIndex, Row>) {
        let (leaf, Some(record)) = (proven.index, &proven.record) else { return };

        let (stated, named) = match (
            &record.body,
            ReplyNote::of(leaf, &proven.stub, record),
            CaseGround::of(&proven.stub, record),
        ) {
            (_, Some((note, target)), _) if note.is_for_all => {
                if let Some(row) = earlier.get(&target) {
                    self.for_all.entry(row.submitter).or_default().push((leaf, target));
                }
                (Stated::Reply(note, target), Vec::new())
            }
            (_, Some((note, target)), _) => {
                (Stated::Reply(note, target), [&record.references[..], &[target.0]].concat())
            }
            (Some(Body::CaseOpened(opened)), _, Some(ground)) => {
                (Stated::Case(ground, opened.leaves.clone()), opened.leaves.clone())
            }
            (Some(Body::CaseClosed(closed)), ..) => {
                let case = LeafIndex(closed.case.unwrap_or_default().index);
                (Stated::Closing(case, closed.result(), closed.finding.clone()), vec![case.0])
            }
            _ => return,
        };

        for named in named.into_iter().map(LeafIndex) {
            // What answers or closes a case also belongs beside that case's records.
            let through = match (self.stated.get(&named), &stated) {
                (Some(Stated::Case(_, leaves)), Stated::Reply(..) | Stated::Closing(..)) => &leaves[..],
                _ => &[],
            };
            for about in through
                .iter()
                .copied()
                .map(LeafIndex)
                .chain([named])
                .filter(|about| earlier.contains_key(about))
            {
                self.about.entry(about).or_default().insert(leaf);
            }
        }

        if matches!(
            stated,
            Stated::Reply(ReplyNote { answer: Answer::Accept, .. }, _)
                | Stated::Closing(_, v1::Result::Upheld, _)
        ) {
            self.covered.insert(leaf, record.references.clone());
        }
        self.stated.insert(leaf, stated);
    }

    /// The records about a leaf, oldest first. `submitter` is given if a reply for all can mean it.
    pub(crate) fn about(
        &self,
        leaf: LeafIndex,
        submitter: Option<BureauNumber>,
    ) -> Vec<(LeafIndex, &Stated)> {
        let for_all = submitter.and_then(|bureau| self.for_all.get(&bureau)).into_iter().flatten();
        let mut leaves: Vec<_> =
            for_all.filter(|(_, target)| leaf <= *target).map(|(reply, _)| *reply).collect();
        leaves.extend(self.about.get(&leaf).into_iter().flatten());
        leaves.sort_unstable();
        leaves.into_iter().map(|reply| (reply, &self.stated[&reply])).collect()
    }

    /// Whether a reply, case or closing covers a correction of its record.
    pub(crate) fn covers(&self, leaf: LeafIndex, correction: LeafIndex) -> bool {
        correction < leaf && self.covered.get(&leaf).is_none_or(|all| all.contains(&correction.0))
    }

    /// Whether a leaf opens a case against a bureau.
    pub(crate) fn is_case(&self, leaf: LeafIndex) -> bool {
        matches!(self.stated.get(&leaf), Some(Stated::Case(..)))
    }
}
