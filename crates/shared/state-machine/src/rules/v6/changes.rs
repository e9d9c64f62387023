//! Keeps track of the last change of each [`Subject`].

use muniment_core::follow_up::CaseGround;
use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, LeafIndex, record};

use crate::judge::{Candidate, Effects};
use crate::state::LedgerState;
use crate::state::entities::Licence;
use crate::state::last_change::{CaseSides, ChangeKey, LastChange, change_key};
use crate::state::licence_terms::LicenceTerms;
use crate::state::read_state::ReadState as _;
use crate::subject::{Subject, decided_licence};

/// Remembers an accepted record as the last change of its subjects.
pub(super) fn note(state: &LedgerState, candidate: &Candidate<'_>, effects: &mut Effects) {
    // Most licences are never changed, and their terms have the leaf of the issue.
    let is_new_licence =
        licence_key(state, candidate).is_some_and(|key| state.get::<Licence>(&key).is_none());
    if is_new_licence {
        return;
    }

    for subject in Subject::changed_by(candidate.record, state.names()) {
        let other_side = other_side_of_case(state, candidate, subject);

        for bureau in std::iter::once(candidate.submitter).chain(other_side) {
            effects.put(&change_key(state.suite(), bureau, subject), LastChange { leaf: candidate.leaf });
        }
    }

    if let Body::CaseOpened(case) = candidate.body
        && let Some(ground) = CaseGround::parse(&case.ground)
        && !record::is_confidential(candidate.record)
    {
        effects.put(&candidate.leaf, CaseSides { supervisor: candidate.submitter, accused: ground.bureau });
    }
}

/// The newest change that a record's submitter must have seen. `key` is that of one of its subjects.
pub(crate) fn last_change(
    state: &LedgerState,
    candidate: &Candidate<'_>,
    key: &ChangeKey,
) -> Option<LeafIndex> {
    let noted = || state.get::<LastChange>(key).map(|change| change.leaf);
    let Some(licence_key) = licence_key(state, candidate) else { return noted() };

    let is_own = state.get::<Licence>(&licence_key)?.submitter == candidate.submitter;
    let own_issue = state.get::<LicenceTerms>(&licence_key).filter(|_| is_own).and_then(|terms| terms.issue);
    noted().max(own_issue)
}

fn licence_key(state: &LedgerState, candidate: &Candidate<'_>) -> Option<(String, String)> {
    decided_licence(candidate.body).map(|(issuer, number)| state.licence_key(issuer, number))
}

/// The accused must see a case's closing, and the supervisor the accused's first reply. Later replies do not count, or
/// the accused could keep the case open.
fn other_side_of_case(
    state: &LedgerState,
    candidate: &Candidate<'_>,
    subject: Subject<'_>,
) -> Option<BureauNumber> {
    let Subject::Leaf(leaf) = subject else { return None };
    let sides = || state.get::<CaseSides>(&leaf);

    match candidate.body {
        Body::CaseClosed(_) if !record::is_confidential(candidate.record) => Some(sides()?.accused),
        Body::Annotated(_) => {
            let sides = sides().filter(|sides| sides.accused == candidate.submitter)?;
            let earlier_reply = state.get::<LastChange>(&change_key(state.suite(), sides.accused, subject));
            earlier_reply.is_none().then_some(sides.supervisor)
        }
        _ => None,
    }
}
