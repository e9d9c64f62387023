//! The submitter of each application.

use muniment_client::LedgerRecord;
use muniment_core::{BureauNumber, LeafIndex};

use super::terms_of;

/// Each leaf at which the submitter changes, so that one bureau's flood takes no memory.
#[derive(Debug, Default)]
pub(super) struct Applicants(Vec<(LeafIndex, BureauNumber)>);

impl Applicants {
    /// Applications must come in the order of their leaves.
    pub(super) fn add(&mut self, application: &LedgerRecord) {
        let submitter = application.stub.submitter;

        if self.0.last().is_none_or(|(_, previous)| *previous != submitter) {
            self.0.push((application.leaf, submitter));
        }
    }

    /// The submitter of the application that a grant answers. The rules have checked that its leaf is one.
    pub(super) fn of(&self, grant: &LedgerRecord) -> Option<BureauNumber> {
        let application = LeafIndex(terms_of(grant)?.application?.index);
        let begun = self.0.partition_point(|(first, _)| *first <= application);

        self.0[..begun].last().map(|(_, submitter)| *submitter)
    }
}
