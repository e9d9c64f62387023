//! A member's word that a withheld closing dismisses a finding.
//!
//! A provider can read an acceptance but not the case, and would otherwise go on showing the finding as established.

use std::collections::BTreeSet;

use muniment_core::follow_up::{Dismissal, FindingType};
use muniment_core::{LeafIndex, UnixMillis};

use super::{DecidedBy, Decision, FollowUp};
use crate::finding::Ruling;

/// A withheld closing, as far as it concerns one record.
#[derive(Clone, Copy, Debug)]
pub(super) struct Dismissed {
    pub(super) kind: FindingType,
    pub(super) accepted_at: UnixMillis,
    closing: LeafIndex,
    supervisor: u32,
    accused: u32,
}

impl Dismissed {
    pub(super) fn decision(&self) -> Decision {
        Decision {
            kind: self.kind,
            bureau: self.accused,
            decider: self.supervisor,
            ruling: Ruling::Dismissed,
            text: String::new(),
            leaf: self.closing,
            accepted_at: self.accepted_at,
            covered: Vec::new(),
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
    pub(crate) fn add_dismissal(&mut self, closing: LeafIndex, dismissal: &Dismissal) {
        let Some(stub) = self.withheld_closings.get(&closing) else { return };
        // The accused can read its cases, and takes nobody's word for them.
        if self.caller == Some(dismissal.bureau) {
            return;
        }

        let dismissed = Dismissed {
            kind: dismissal.kind,
            accepted_at: stub.accepted_at,
            closing,
            supervisor: stub.submitter.0,
            accused: dismissal.bureau.0,
        };
        for leaf in dismissal.leaves.iter().filter(|leaf| **leaf < closing) {
            self.dismissals.entry(*leaf).or_default().push(dismissed);
        }
    }
}
