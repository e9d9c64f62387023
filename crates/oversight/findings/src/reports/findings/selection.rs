//! Which findings a list has.

use std::collections::BTreeSet;

use muniment_core::BureauNumber;

use crate::finding::{Finding, FindingType, State};

/// Which findings are listed. All conditions must hold, and an empty list is no condition.
#[derive(Clone, Debug, Default)]
pub struct Selection {
    /// The bureau that they concern.
    pub bureau: Option<BureauNumber>,
    /// The bureau that they concern, or to which they have returned since its decision. One that has returned
    /// is listed whenever it arose.
    pub inbox_of: Option<BureauNumber>,
    /// The bureau whose data or licence another has used.
    pub data_of: Option<BureauNumber>,
    /// The other bureau on whose word they rest. 0 selects the findings that have none.
    pub claimant: Option<BureauNumber>,
    /// Their types.
    pub types: Vec<FindingType>,
    /// Their states. These select a flaw of form only if its type is named.
    pub states: Vec<State>,
    /// Whether only those that await a reply are selected.
    pub unanswered: bool,
    /// Whether only those that have changed since their decision are selected.
    pub changed: bool,
    /// Their records.
    pub leaves: BTreeSet<u64>,
}

impl Selection {
    /// Whether it selects a finding.
    pub fn has(&self, finding: &Finding) -> bool {
        let has_type = self.types.is_empty() || self.types.contains(&finding.kind());
        let has_leaf = self.leaves.is_empty() || self.leaves.contains(&finding.leaf);

        has_type && has_leaf && self.has_bureaus(finding) && self.has_progress(finding)
    }

    /// Whether a finding has returned to the selected inbox.
    pub(super) fn has_returned(&self, finding: &Finding) -> bool {
        self.inbox_of.is_some_and(|bureau| finding.returns_to() == Some(bureau.0))
    }

    fn has_bureaus(&self, finding: &Finding) -> bool {
        let matches =
            |wanted: Option<BureauNumber>, found| wanted.is_none_or(|wanted| found == Some(wanted.0));
        let is_in_inbox = matches(self.inbox_of, finding.bureau) || self.has_returned(finding);

        is_in_inbox
            && matches(self.bureau, finding.bureau)
            && matches(self.data_of, finding.provider)
            && matches(self.claimant, finding.claimant.or(Some(0)))
    }

    fn has_progress(&self, finding: &Finding) -> bool {
        let is_unwanted_form = finding.kind() == FindingType::Form && self.types.is_empty();
        let has_state = self.states.is_empty() || self.states.contains(&finding.state()) && !is_unwanted_form;

        has_state && (!self.unanswered || finding.awaits_reply()) && (!self.changed || finding.is_changed())
    }
}
