//! What people have decided about one record.

use std::collections::BTreeMap;
use std::sync::Arc;

use muniment_core::follow_up::{Answer, FindingType};
use muniment_core::{LeafIndex, UnixMillis};

use super::{Case, CaseMark, FollowUp, Reply};
use crate::finding::{Key, Ruling};

/// An acceptance or a closing, as far as it concerns one record.
#[derive(Debug)]
pub(crate) struct Decision {
    pub(crate) kind: FindingType,
    /// The bureau that it concerns.
    pub(crate) bureau: u32,
    pub(crate) decider: u32,
    pub(crate) ruling: Ruling,
    pub(crate) text: String,
    pub(crate) leaf: LeafIndex,
    pub(crate) accepted_at: UnixMillis,
    /// The record's corrections that it refers to.
    pub(crate) covered: Vec<LeafIndex>,
    pub(crate) source: DecidedBy,
    /// Whether it is an acceptance that its bureau has taken back.
    pub(crate) is_retracted: bool,
}

#[derive(Debug)]
pub(crate) enum DecidedBy {
    Acceptance(Arc<Reply>),
    Case(CaseMark),
    /// A case that is withheld, and known from a member's word.
    WithheldCase,
}

impl FollowUp {
    /// The decisions about a record, oldest first. `corrections` are those that all its readers can read.
    pub(crate) fn decisions(&self, leaf: LeafIndex, corrections: &[LeafIndex]) -> Vec<Decision> {
        let mut decisions = self.acceptances(leaf, corrections);
        decisions.extend(self.cases_about(leaf).filter_map(|case| Decision::closing(case, corrections)));
        decisions.extend(self.told.get(&leaf).into_iter().flatten().map(|told| told.decision(corrections)));
        decisions.sort_unstable_by_key(|decision| decision.leaf);

        // The first report has all other decisions that name its retry.
        if self.first_reports.contains_key(&leaf) {
            decisions.retain(|decision| decision.kind == FindingType::Form);
        }
        decisions
    }

    fn acceptances(&self, leaf: LeafIndex, corrections: &[LeafIndex]) -> Vec<Decision> {
        // By bureau and type; then by corrections and the case that it answers. The latest of each suffices.
        let mut accepted = BTreeMap::<_, BTreeMap<_, Decision>>::new();

        for reply in self.replies_to(leaf) {
            let covered = referred(corrections, &reply.references);
            let through = reply.through(leaf);
            let same = accepted.entry((reply.bureau, reply.note.kind)).or_default();

            if reply.note.answer == Answer::Accept {
                same.insert((covered.clone(), through), Decision::acceptance(reply, covered));
            } else {
                for earlier in same.values_mut() {
                    earlier.is_retracted |= earlier.is_replaced_by(leaf, &covered, through);
                }
            }
        }
        accepted.into_values().flat_map(BTreeMap::into_values).collect()
    }
}

impl Decision {
    fn acceptance(reply: &Arc<Reply>, covered: Vec<LeafIndex>) -> Self {
        Self {
            kind: reply.note.kind,
            bureau: reply.bureau,
            decider: reply.bureau,
            ruling: Ruling::Accepted,
            text: reply.note.text.clone(),
            leaf: reply.leaf,
            accepted_at: reply.accepted_at,
            covered,
            source: DecidedBy::Acceptance(Arc::clone(reply)),
            is_retracted: false,
        }
    }

    /// `None` if the case is private, open or in doubt.
    fn closing(case: &Case, corrections: &[LeafIndex]) -> Option<Self> {
        let (ground, closing) = case.decided()?;
        let ruling = Ruling::of_outcome(closing.outcome)?;

        Some(Self {
            kind: ground.kind,
            bureau: ground.bureau.0,
            decider: case.supervisor,
            ruling,
            text: closing.text.clone(),
            leaf: closing.leaf,
            accepted_at: closing.accepted_at,
            covered: referred(corrections, &closing.references),
            source: DecidedBy::Case(case.mark()),
            is_retracted: false,
        })
    }

    /// The key of the finding that it is about.
    pub(crate) const fn key(&self) -> Key {
        (self.kind, Some(self.bureau))
    }

    pub(crate) const fn establishes(&self) -> bool {
        matches!(self.ruling, Ruling::Accepted | Ruling::Upheld)
    }

    /// Whether its bureau retracts it by an explanation or denial that refers to these corrections of `leaf`.
    /// One that refers to a further correction answers only that change, and one `through` a case replaces
    /// only the acceptance of that case.
    pub(crate) fn is_replaced_by(
        &self,
        leaf: LeafIndex,
        corrections: &[LeafIndex],
        through: Option<LeafIndex>,
    ) -> bool {
        let DecidedBy::Acceptance(reply) = &self.source else { return false };

        let has_same_subject = through.is_none() || through == reply.through(leaf);
        has_same_subject && corrections.iter().all(|correction| self.covered.contains(correction))
    }
}

/// Those of some corrections that are among a record's references, which ascend.
pub(super) fn referred(corrections: &[LeafIndex], references: &[u64]) -> Vec<LeafIndex> {
    corrections.iter().copied().filter(|correction| references.binary_search(&correction.0).is_ok()).collect()
}
