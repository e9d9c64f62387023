//! A member's word on what a withheld closing decides.
//!
//! A provider cannot read a case. It would otherwise never learn of a misuse of its data, and would go on showing a
//! dismissed finding as accepted.

use std::collections::BTreeSet;

use muniment_core::follow_up::{FindingType, ToldClosing};
use muniment_core::{LeafIndex, UnixMillis};

use super::decision::referred;
use super::{DecidedBy, Decision, FollowUp};
use crate::finding::Ruling;

/// A withheld closing, as far as it concerns one record.
#[derive(Clone, Debug)]
pub(super) struct Told {
    pub(super) kind: FindingType,
    pub(super) accepted_at: UnixMillis,
    closing: LeafIndex,
    supervisor: u32,
    accused: u32,
    ruling: Ruling,
    /// The corrections that it covers. They ascend.
    references: Vec<u64>,
}

impl Told {
    pub(super) fn decision(&self, corrections: &[LeafIndex]) -> Decision {
        Decision {
            kind: self.kind,
            bureau: self.accused,
            decider: self.supervisor,
            ruling: self.ruling,
            text: String::new(),
            leaf: self.closing,
            accepted_at: self.accepted_at,
            covered: referred(corrections, &self.references),
            source: DecidedBy::WithheldCase,
            is_retracted: false,
        }
    }
}

impl FollowUp {
    /// The closings to ask a member about.
    pub(crate) fn withheld_closings(&self) -> BTreeSet<LeafIndex> {
        self.withheld_closings.keys().copied().collect()
    }

    /// Adds what a member has said about one of them.
    pub(crate) fn add_told(&mut self, closing: LeafIndex, said: &ToldClosing) {
        let Some(stub) = self.withheld_closings.get(&closing) else { return };
        let Some(ruling) = Ruling::of_outcome(said.outcome) else { return };
        // The accused can read its cases, and takes nobody's word for them.
        if self.reads_cases_of(said.bureau) {
            return;
        }

        let references = BTreeSet::from_iter(said.corrections.iter().map(|correction| correction.0));
        let told = Told {
            kind: said.kind,
            accepted_at: stub.accepted_at,
            closing,
            supervisor: stub.submitter.0,
            accused: said.bureau.0,
            ruling,
            references: references.into_iter().collect(),
        };
        for leaf in said.leaves.iter().filter(|leaf| **leaf < closing) {
            self.told.entry(*leaf).or_default().push(told.clone());
        }
    }

    /// Whether a record may have a closing of which the caller does not learn.
    pub(crate) fn may_have_untold_closing(&self, leaf: LeafIndex, provider: Option<u32>) -> bool {
        let is_provider = self.caller.is_some_and(|caller| provider == Some(caller.0));
        let learns_every_outcome = is_provider && self.last_untold_case < Some(leaf);

        self.last_withheld_closing > Some(leaf) && !learns_every_outcome
    }
}
