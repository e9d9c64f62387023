//! The replies and cases in a package, by the records that they are about.
//!
//! A package does not show who owned a name, and so whose reply counts. Each is only its submitter's
//! statement.

use std::collections::{BTreeMap, BTreeSet};

use muniment_core::follow_up::{Answer, CaseGround, ReplyNote};
use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, Kind, LeafIndex, Stub, Verdict, v1};

/// The kinds about which a claim can be made without a flag.
const REPORTS: [Kind; 4] =
    [Kind::AccessExecuted, Kind::DataDelivered, Kind::DeliveryAcknowledged, Kind::LicenceUsed];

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
    /// `submitter_of` knows the package's records before this one.
    pub(super) fn add(
        &mut self,
        leaf: LeafIndex,
        stub: &Stub,
        record: &v1::Record,
        submitter_of: impl Fn(LeafIndex) -> Option<BureauNumber>,
    ) {
        let (stated, named) =
            match (&record.body, ReplyNote::of(leaf, stub, record), CaseGround::of(stub, record)) {
                (_, Some((note, target)), _) if note.is_for_all => {
                    if let Some(submitter) = submitter_of(target) {
                        self.for_all.entry(submitter).or_default().push((leaf, target));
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
                .filter(|about| submitter_of(*about).is_some())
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

    /// The records about a leaf, oldest first.
    pub(crate) fn about(&self, leaf: LeafIndex, stub: &Stub) -> Vec<(LeafIndex, &Stated)> {
        let is_report = REPORTS.iter().any(|kind| kind.number() == stub.kind);
        let may_be_meant = is_report || stub.verdict != Verdict::NONE;
        let for_all = self.for_all.get(&stub.submitter).filter(|_| may_be_meant).into_iter().flatten();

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
