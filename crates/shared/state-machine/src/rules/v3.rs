//! Rules version 3: version 2, with party lists, and without T03 in the importer's streams.
//!
//! The code of the earlier versions compares parties through [`ReadState::is_same_party`], which makes a
//! bureau's names one party from this version on. It finds owners through [`crate::state::names::Names`],
//! where only this version puts lists.

mod party_list;

use muniment_core::founding::Founding;
use muniment_core::parties::LIST_PREFIX;
use muniment_core::record::is_import_stream;
use muniment_core::v1::record::Body;
use muniment_core::{Flag, RulesVersion, Verdict};

use super::v1::{governance, proposal, time};
use super::v2::V2;
use crate::applied::Rejection;
use crate::judge::{Accepted, Candidate, Judgement, Rules};
use crate::state::LedgerState;
use crate::state::read_state::ReadState;

/// Rules version 3.
#[derive(Clone, Debug)]
pub struct V3(V2);

impl V3 {
    /// The rules for the ledger of a founding file.
    #[must_use]
    pub fn new(founding: &Founding) -> Self {
        Self(V2::new(founding))
    }

    /// As [`V2::check_use`], with this version's flags.
    pub(crate) fn check_use(state: &impl ReadState, candidate: &Candidate<'_>) -> Result<Verdict, Rejection> {
        Ok(without_file_order(candidate, V2::check_use(state, candidate)?))
    }
}

impl Rules for V3 {
    fn version(&self) -> RulesVersion {
        RulesVersion::PARTIES
    }

    fn judge(&self, state: &LedgerState, candidate: &Candidate<'_>) -> Judgement {
        if let Body::VocabularyAdopted(vocabulary) = candidate.body
            && vocabulary.name.starts_with(LIST_PREFIX)
        {
            let verdict = time::judge(candidate)?;
            governance::check_member(state, candidate)?;
            let effects = party_list::adopted(state, candidate, vocabulary)?;
            return Ok(Accepted { verdict, effects: proposal::count(state, candidate, effects)? });
        }
        let accepted = self.0.judge(state, candidate)?;
        Ok(Accepted { verdict: without_file_order(candidate, accepted.verdict), ..accepted })
    }
}

/// Clears T03 in an importer's stream, whose order is that of a file and says nothing about a clock.
fn without_file_order(candidate: &Candidate<'_>, verdict: Verdict) -> Verdict {
    let is_imported = || candidate.record.stream.as_ref().is_some_and(|stream| is_import_stream(&stream.id));
    if verdict.has(Flag::T03) && is_imported() {
        Verdict(verdict.0 & !(1 << Flag::T03.bit()))
    } else {
        verdict
    }
}
