//! Adds a record's replies and cases to its view.

use std::sync::Arc;

use muniment_client::LedgerRecord;
use muniment_core::UnixMillis;
use muniment_core::follow_up::FindingType;
use muniment_reader::statement::Statement;

use super::Context;
use crate::follow_up::{Origin, Reply};
use crate::view::{Remark, View};

impl Context {
    /// Completes a view, whose findings have their decisions.
    pub(super) fn add_answers(&self, found: &LedgerRecord, view: &mut View) {
        view.cases = self.cases_shown_with(found).cloned().collect();
        view.remarks.extend(self.is_void_closing(found).then_some(Remark::DecidesNothing));

        if !view.findings.is_empty() {
            let origin = self.origin(found);
            let marks = self.case_marks(found);

            for finding in &mut view.findings {
                self.follow_up.answer(finding, &origin);
                finding.mark_case(&marks);
            }
        }
        view.replies = self.replies(found, view);
    }

    fn origin(&self, found: &LedgerRecord) -> Origin {
        let last_correction = self.open(found).last();

        Origin {
            changed_by: last_correction.map_or(found.leaf, |correction| correction.leaf),
            changed_at: last_correction.map_or(found.stub.accepted_at, |correction| correction.accepted_at),
            caused_by: found.leaf,
            due_at: UnixMillis(0),
            provider: self.stated_provider(found),
        }
    }

    /// The replies of the bureaus that a record concerns, oldest first.
    fn replies(&self, found: &LedgerRecord, view: &View) -> Vec<Arc<Reply>> {
        let of_findings = view.findings.iter().filter_map(|finding| Some((finding.bureau?, finding.kind())));
        let of_pairs = other_side(found, view)
            .into_iter()
            .flat_map(|bureau| [(bureau, FindingType::Missing), (bureau, FindingType::Differs)]);

        let mut replies: Vec<_> = view.cases.iter().flat_map(|case| &case.replies).collect();
        for (bureau, kind) in of_findings.chain(of_pairs) {
            let naming = self.follow_up.replies_to(found.leaf).iter();
            replies.extend(naming.filter(|reply| reply.is_about(bureau, kind)));
        }
        replies.extend(view.findings.iter().filter_map(|finding| self.follow_up.answered_for_all(finding)));

        replies.sort_unstable_by_key(|reply| reply.leaf);
        replies.dedup_by_key(|reply| reply.leaf);
        replies.into_iter().map(Arc::clone).collect()
    }
}

/// The other bureau that owes a report, if the record is one side's report of an exchange.
fn other_side(found: &LedgerRecord, view: &View) -> Option<u32> {
    let (parties, side) = view.parties.as_ref()?;
    let is_report = !Statement::of(found.record.as_ref()?)?.exchange.is_empty();

    parties[1 - side].accused().filter(|bureau| is_report && *bureau != view.submitter)
}
