//! Rules version 5: version 4, with licences that have several terms and joint holders, with
//! accesses that are appended only if their exchange ID is free, with up to 32 members, and without
//! A10 for another provider's data.
//!
//! From this version on, the code of versions 1 and 2 leaves licences to [`licence`].

pub(super) mod licence;
pub(super) mod past_terms;
pub(super) mod sole_report;
pub(super) mod status;
pub(super) mod timeline;

use muniment_core::RulesVersion;
use muniment_core::founding::Founding;

use super::v4::V4;
use crate::judge::{Candidate, Judgement, Rules};
use crate::state::LedgerState;

/// Rules version 5.
#[derive(Clone, Debug)]
pub struct V5(V4);

impl V5 {
    /// The rules for the ledger of a founding file.
    #[must_use]
    pub fn new(founding: &Founding) -> Self {
        Self(V4::new(founding))
    }
}

impl Rules for V5 {
    fn version(&self) -> RulesVersion {
        RulesVersion::LICENCE_TERMS
    }

    fn judge(&self, state: &LedgerState, candidate: &Candidate<'_>) -> Judgement {
        let mut accepted = self.0.judge(state, candidate)?;
        sole_report::note_correction(state, candidate, &mut accepted.effects);
        Ok(accepted)
    }
}
