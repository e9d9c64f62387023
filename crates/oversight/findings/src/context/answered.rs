//! Adds a record's replies and cases to its view.

use std::sync::Arc;

use muniment_client::LedgerRecord;
use muniment_core::follow_up::FindingType;
use muniment_core::{LeafIndex, UnixMillis};
use muniment_reader::statement::Statement;

use super::Context;
use crate::follow_up::{Case, Doubt, Reply};
use crate::view::View;

impl Context {
    /// Completes a view, whose findings have their decisions.
    pub(super) fn add_answers(&self, found: &LedgerRecord, view: &mut View) {
        let cases = self.follow_up.cases_about(found.leaf);
        view.cases = cases.map(|case| self.judged_case(case.clone(), found)).collect();
        view.cases.extend(self.follow_up.cases.get(&found.leaf).cloned());
        let marks: Vec<_> = view.cases.iter().map(Case::mark).collect();

        let last_correction = self.open(found).last();
        let changed = last_correction.map_or(found.leaf, |correction| correction.leaf);
        let changed_at = last_correction.map_or(found.stub.accepted_at, |correction| correction.accepted_at);

        for finding in &mut view.findings {
            self.follow_up.answer(finding, changed, changed_at);
            finding.mark_case(&marks);
        }
        view.replies = self.replies(found, view, changed);
    }

    /// A case as it stands for one of its records.
    pub(crate) fn judged_case(&self, mut case: Case, found: &LedgerRecord) -> Case {
        if let Some(accused) = case.accused()
            && let Some(closing) = &mut case.closing
            && (accused.0 == case.supervisor || self.is_party(case.supervisor, found))
        {
            closing.doubt.get_or_insert(Doubt::Party);
        }
        case
    }

    /// The replies of the bureaus that a record concerns, oldest first.
    fn replies(&self, found: &LedgerRecord, view: &View, changed: LeafIndex) -> Vec<Arc<Reply>> {
        let of_findings = view.findings.iter().filter_map(|finding| Some((finding.bureau?, finding.kind())));
        let of_pairs = other_side(found, view)
            .into_iter()
            .flat_map(|bureau| [(bureau, FindingType::Missing), (bureau, FindingType::Differs)]);

        let mut replies: Vec<_> = view.cases.iter().flat_map(|case| &case.replies).collect();
        for (bureau, kind) in of_findings.chain(of_pairs) {
            let naming = self.follow_up.replies_to(found.leaf).iter();
            replies.extend(naming.filter(|reply| reply.is_about(bureau, kind)));

            let since = if bureau == view.submitter { found.leaf } else { changed };
            replies.extend(self.follow_up.for_all(
                (view.submitter, bureau, kind),
                found.leaf,
                (since, UnixMillis(0)),
            ));
        }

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
