//! Rules version 4: version 3, with quotas that count an exchange once, follow corrections, allow for late
//! reports, and cannot be used up by a processor. A licence's renewal covers earlier uses, its suspension can
//! be lifted and cannot be backdated, and the owner of an issuer's name can issue again what another bureau
//! recorded in it. A log's row is appended once, however many programs write it.
//!
//! Version 2's code decides which reports take rows, and from this version on has [`quota`] count them.
//! Likewise, version 1's code calls [`licence`] and [`repeats`].

pub(super) mod edit;
pub(super) mod licence;
pub(super) mod quota;
pub(super) mod repeats;

use muniment_core::RulesVersion;
use muniment_core::founding::Founding;
use muniment_core::v1::record::Body;

use super::v3::V3;
use crate::judge::{Candidate, Judgement, Rules};
use crate::state::LedgerState;

/// Rules version 4.
#[derive(Clone, Debug)]
pub struct V4(V3);

impl V4 {
    /// The rules for the ledger of a founding file.
    #[must_use]
    pub fn new(founding: &Founding) -> Self {
        Self(V3::new(founding))
    }
}

impl Rules for V4 {
    fn version(&self) -> RulesVersion {
        RulesVersion::FOLLOW_UP
    }

    fn judge(&self, state: &LedgerState, candidate: &Candidate<'_>) -> Judgement {
        let mut accepted = self.0.judge(state, candidate)?;
        match candidate.body {
            Body::Corrected(body) => _ = quota::correct(state, candidate, body, &mut accepted.effects),
            Body::AuthorisationAmended(body) => quota::amend(state, body, &mut accepted.effects),
            _ => {}
        }
        Ok(accepted)
    }
}
