//! Which findings a list has.

use std::collections::BTreeSet;

use muniment_core::BureauNumber;

use crate::finding::{Finding, FindingType, Reason, State};

/// Which findings are listed. All conditions must hold, and an empty list is no condition. The bureau 0
/// selects the findings that have none.
#[derive(Clone, Debug, Default)]
pub struct Selection {
    /// The bureau that they concern. To a department, its own bureau means only itself.
    pub bureau: Option<BureauNumber>,
    /// The bureau that they concern, or to which they have returned since its decision. One that has returned
    /// is listed whenever it arose.
    pub inbox_of: Option<BureauNumber>,
    /// The bureau whose data or licence another has used.
    pub data_of: Option<BureauNumber>,
    /// The other bureau on whose word they rest.
    pub claimant: Option<BureauNumber>,
    /// The bureau whose late paperwork has covered the use.
    pub late_by: Option<BureauNumber>,
    /// Their types.
    pub types: Vec<FindingType>,
    /// Their states. These select a flaw of form only if its type is named.
    pub states: Vec<State>,
    /// The reason for their state.
    pub reason: Option<Reason>,
    /// Whether a use that both sides report is selected only once, as totals count it.
    pub once: bool,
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
        let is_repeated = self.once && finding.duplicate.is_some();

        has_type && has_leaf && !is_repeated && self.has_bureaus(finding) && self.has_progress(finding)
    }

    /// Whether a finding has returned to the selected inbox.
    pub(super) fn has_returned(&self, finding: &Finding) -> bool {
        self.inbox_of.is_some_and(|bureau| finding.returns_to() == Some(bureau.0))
    }

    fn has_bureaus(&self, finding: &Finding) -> bool {
        let matches = |wanted: Option<BureauNumber>, found: Option<u32>| {
            wanted.is_none_or(|wanted| found.unwrap_or(0) == wanted.0)
        };
        let concerns = |wanted: Option<BureauNumber>| {
            wanted.is_none() || matches(wanted, finding.bureau) && !finding.is_of_sibling
        };
        let is_in_inbox = concerns(self.inbox_of) || self.has_returned(finding);

        is_in_inbox
            && concerns(self.bureau)
            && matches(self.data_of, finding.provider)
            && matches(self.claimant, finding.claimant)
            && matches(self.late_by, finding.delayed_paperwork().map(|paperwork| paperwork.bureau))
    }

    fn has_progress(&self, finding: &Finding) -> bool {
        let is_unwanted_form = finding.kind() == FindingType::Form && self.types.is_empty();
        let has_state = self.states.is_empty() || self.states.contains(&finding.state()) && !is_unwanted_form;
        let has_reason = self.reason.is_none() || finding.reason() == self.reason;

        has_state
            && has_reason
            && (!self.unanswered || finding.awaits_reply())
            && (!self.changed || finding.is_changed())
    }
}
