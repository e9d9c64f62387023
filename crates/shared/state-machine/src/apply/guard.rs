//! Judges the condition of one submission, record by record.

use std::collections::BTreeMap;

use muniment_core::{Condition, LeafIndex, Reason, RequestId, TreeSize};

use super::allowed::check_allowed;
use crate::applied::{Outcome, Rejection};
use crate::judge::Candidate;
use crate::rules::{is_exchange_taken, last_change};
use crate::state::LedgerState;
use crate::state::last_change::{ChangeKey, ChangesStart, change_key};
use crate::subject::{Subject, only_restricts};

/// A submission's condition. It only keeps records out, so an audit need not judge it again.
pub(super) struct Guard {
    pub(super) condition: Option<Condition>,
    /// The last changes before the submission. Its own records do not count as changes.
    earlier: BTreeMap<ChangeKey, Option<LeafIndex>>,
}

impl Guard {
    pub(super) fn of(state: &LedgerState, request_id: RequestId) -> Self {
        let condition =
            request_id.condition().filter(|condition| state.head.rules >= condition.first_rules());

        Self { condition, earlier: BTreeMap::new() }
    }

    /// The outcome of a record that the condition keeps out.
    pub(super) fn objection(&mut self, state: &LedgerState, candidate: &Candidate<'_>) -> Option<Outcome> {
        match self.condition? {
            Condition::FreeExchange => {
                is_exchange_taken(state, candidate).then_some(Outcome::Duplicate { leaf: None })
            }
            Condition::Allowed => check_allowed(state, candidate).err().map(Outcome::Rejected),
            Condition::UnchangedSince(size) => {
                let detail = self.why_changed(state, candidate, size)?;
                Some(Outcome::Rejected(Rejection::new(
                    Reason::ConditionFailed,
                    candidate.kind.row().name,
                    &detail,
                )))
            }
        }
    }

    fn why_changed(
        &mut self,
        state: &LedgerState,
        candidate: &Candidate<'_>,
        size: TreeSize,
    ) -> Option<String> {
        let subjects = Subject::changed_by(candidate.record, state.names());

        // This comes first, because a record that is appended anyway hides the change before it.
        let mut newest = None;
        for subject in &subjects {
            let key = change_key(state.suite, candidate.submitter, *subject);
            newest =
                newest.max(*self.earlier.entry(key).or_insert_with(|| last_change(state, candidate, &key)));
        }

        if subjects.is_empty() || only_restricts(candidate.body) {
            return None;
        }

        let is_unseen = |leaf: &LeafIndex| *leaf >= size.next_leaf();
        let adoption = state.get::<ChangesStart>(&()).map(|start| start.adoption);
        let problem = if let Some(leaf) = newest.filter(is_unseen) {
            format!("but leaf {leaf} has changed its object since")
        } else if adoption.as_ref().is_some_and(is_unseen) {
            "which is before the ledger adopted rules version 6".to_owned()
        } else if size > state.head.size {
            "which the ledger has not reached".to_owned()
        } else {
            return None;
        };
        Some(format!("was decided at tree size {size}, {problem}: read the object again"))
    }
}
