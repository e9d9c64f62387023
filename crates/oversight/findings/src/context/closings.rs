//! The present state of a case: what its closing does to each of its records.

use std::collections::BTreeMap;

use muniment_client::LedgerRecord;
use muniment_core::LeafIndex;
use muniment_core::follow_up::FindingType;
use muniment_core::v1::record::Body;

use super::Context;
use crate::follow_up::{Case, CaseMark, Doubt, Effect};

impl Context {
    /// A case as every output shows it. `records` must have all of its records, and their grants must have been read.
    pub(crate) fn judged_case(&self, case: &Case, records: &BTreeMap<LeafIndex, LedgerRecord>) -> Case {
        let mut case = case.clone();
        let Some(accused) = case.accused() else { return case };

        let mut effect = Effect::default();
        for found in case.about.iter().filter_map(|leaf| records.get(leaf)) {
            if self.is_own_dispute(case.supervisor, accused.0, found) {
                effect.void_for.push(found.leaf);
            } else if found.is_deleted() {
                effect.deleted.push(found.leaf);
            } else if case.decided().is_some() {
                match self.latest_closed(&case, found).filter(|latest| *latest != case.leaf) {
                    Some(later) => effect.replaced.entry(later).or_default().push(found.leaf),
                    None => effect.decides.push(found.leaf),
                }
            }
        }

        let is_void = !effect.void_for.is_empty() && effect.void_for.len() == case.about.len();
        if is_void && let Some(closing) = &mut case.closing {
            closing.doubt.get_or_insert(Doubt::Party);
        }
        case.effect = effect;
        case
    }

    /// Whether a supervisor's closing decides nothing for a record.
    pub(crate) fn is_own_dispute(&self, supervisor: u32, accused: u32, found: &LedgerRecord) -> bool {
        supervisor == accused || self.is_party(supervisor, found)
    }

    /// Among the cases with the same subject, the one whose closing counts for a record.
    fn latest_closed(&self, case: &Case, found: &LedgerRecord) -> Option<LeafIndex> {
        let ground = case.ground.as_ref()?;
        let copies = self.follow_up.linked_with(found.leaf).filter(|_| ground.kind != FindingType::Form);
        let cases = copies.chain([found.leaf]).flat_map(|leaf| self.follow_up.cases_about(leaf));

        let valid = cases.filter(|other| {
            other.has_subject_of(case) && !self.is_own_dispute(other.supervisor, ground.bureau.0, found)
        });
        let closed = valid.filter_map(|other| Some((other.decided()?.1.leaf, other.leaf)));
        closed.max().map(|(_, case)| case)
    }

    /// The cases about a record, each as it stands for that record. Oldest first.
    pub(crate) fn case_marks(&self, found: &LedgerRecord) -> Vec<CaseMark> {
        let mark = |case: &Case| match case.accused() {
            Some(accused) if self.is_own_dispute(case.supervisor, accused.0, found) => case.mark().as_party(),
            _ => case.mark(),
        };
        self.follow_up.cases_about(found.leaf).map(mark).collect()
    }

    /// The cases about a record, and the case that it opens.
    pub(crate) fn cases_shown_with(&self, found: &LedgerRecord) -> impl Iterator<Item = &Case> + use<'_> {
        let cases = self.follow_up.cases_about(found.leaf).chain(self.follow_up.cases.get(&found.leaf));
        cases.map(|case| self.judged_cases.get(&case.leaf).unwrap_or(case))
    }

    /// Whether a record is a closing that decides nothing at all. Its case must have been judged.
    pub(super) fn is_void_closing(&self, found: &LedgerRecord) -> bool {
        let case = closed_case(found).and_then(|case| self.judged_cases.get(&case));
        case.and_then(|case| case.closing.as_ref()).is_some_and(|closing| closing.doubt.is_some())
    }
}

/// The case that a record closes.
pub(crate) fn closed_case(found: &LedgerRecord) -> Option<LeafIndex> {
    let Body::CaseClosed(closed) = found.record.as_ref()?.body.as_ref()? else { return None };
    closed.case.map(|case| LeafIndex(case.index))
}
