//! Accesses that state no items or no purpose, although their grant limits them.
//!
//! A check must not allow such an access, or leaving the value out would escape the limit. Its record gets no flag,
//! though. Many honest logs have neither value, and a flag is permanent, whereas a refused caller can ask again.

use muniment_core::v1::record::Body;
use muniment_core::{Flag, LeafIndex, RulesVersion, Verdict};

use crate::judge::Candidate;
use crate::rules::v1::usage::covered;
use crate::rules::v4::quota::is_served;
use crate::state::entities::{Authorisation, CatalogueEntry};
use crate::state::read_state::ReadState;

const FLAGS: Verdict = Verdict::NONE.with(Flag::A06).with(Flag::A08);

/// A06 if the access should state its items, and A08 if it should state its purpose.
pub(crate) fn unstated_limits(state: &impl ReadState, candidate: &Candidate<'_>) -> Verdict {
    let Body::AccessExecuted(access) = candidate.body else { return Verdict::NONE };
    if state.rules() < RulesVersion::UNSTATED_LIMITS || !is_served(candidate.body) {
        return Verdict::NONE;
    }

    let grant = access.authorisation.and_then(|cited| state.object::<Authorisation>(&LeafIndex(cited.index)));
    let Some(grant) = grant else { return Verdict::NONE };

    let entry = state.object::<CatalogueEntry>(&access.data_set);
    let offered = entry.map_or(&[][..], |entry| &entry.items);

    let verdict = covered(grant, candidate, |terms| {
        // An approved application lists its items even if they are all that the data set has.
        let allows_all = !offered.is_empty() && offered.iter().all(|item| terms.items.contains(item));
        let limits_items = !terms.items.is_empty() && !allows_all;

        let mut verdict = Verdict::NONE;
        if access.items.is_empty() && limits_items {
            verdict.raise(Flag::A06);
        }
        if access.purpose.is_empty() && !terms.purposes.is_empty() {
            verdict.raise(Flag::A08);
        }
        verdict
    });
    Verdict(verdict.0 & FLAGS.0)
}
