//! Rules version 6: version 5, in which a served use takes at least one row from a quota, and a licence raises
//! flags only if its issuer's name has an owner.
//!
//! The earlier versions' code for quotas and licences makes both distinctions. Checks also apply [`unstated`],
//! quotas count a [`late_citation`], and the state keeps the [`changes`] that conditions are judged by.

pub(super) mod changes;
mod late_citation;
pub(super) mod unstated;

use muniment_core::RulesVersion;
use muniment_core::founding::Founding;
use muniment_core::v1::record::Body;

use super::v5::V5;
use crate::judge::{Candidate, Judgement, Rules};
use crate::state::LedgerState;

/// Rules version 6.
#[derive(Clone, Debug)]
pub struct V6(V5);

impl V6 {
    /// The rules for the ledger of a founding file.
    #[must_use]
    pub fn new(founding: &Founding) -> Self {
        Self(V5::new(founding))
    }
}

impl Rules for V6 {
    fn version(&self) -> RulesVersion {
        RulesVersion::UNSTATED_LIMITS
    }

    fn judge(&self, state: &LedgerState, candidate: &Candidate<'_>) -> Judgement {
        let mut accepted = self.0.judge(state, candidate)?;

        match candidate.body {
            Body::Corrected(body) => {
                _ = late_citation::correct(state, candidate, body, &mut accepted.effects)
            }
            _ => late_citation::keep(state, candidate, &mut accepted),
        }

        changes::note(state, candidate, &mut accepted.effects);
        Ok(accepted)
    }
}
