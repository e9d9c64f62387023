//! A finding as JSON.

use muniment_core::{BureauNumber, Verdict};
use muniment_reader::Bureaus;
use muniment_reader::words::flags;
use serde::Serialize;

use super::{Finding, LatePaperwork, Reason, ShownBy, State};
use crate::follow_up::CaseMark;
use crate::follow_up::case::CaseMarkJson;

/// The JSON of a [`Finding`].
#[derive(Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
#[expect(clippy::struct_excessive_bools, reason = "the fields of a JSON object")]
pub struct FindingJson<'a> {
    leaf: u64,
    #[cfg_attr(feature = "typescript", ts(type = "FindingType"))]
    r#type: &'static str,
    state: State,
    reason: Option<Reason>,
    source: ShownBy,
    name: &'a str,
    bureau: Option<u32>,
    bureau_name: Option<String>,
    data_of: Option<u32>,
    data_of_name: Option<String>,
    claimant: Option<u32>,
    claimant_name: Option<String>,
    claimed_as: Option<&'a str>,
    late_paperwork: Option<LatePaperworkJson>,
    awaits_reply: bool,
    #[cfg_attr(feature = "typescript", ts(type = "Answer | null"))]
    answer: Option<&'static str>,
    reply: Option<RepliedJson>,
    reply_withheld: bool,
    case: Option<CaseMarkJson>,
    /// Whether a supervisor's decision is known only from one member's word.
    closing_withheld: bool,
    changed_by: Option<u64>,
    returns_to: Option<u32>,
    state_uncertain: bool,
    other_leaf: Option<u64>,
    duplicate_of: Option<u64>,
    moved: bool,
    /// Whether its report has expired, so that only the decision is known.
    expired: bool,
    flags: Vec<String>,
    not_rechecked: bool,
    occurred_at_ms: u64,
    noticed_at_ms: u64,
    accepted_at_ms: u64,
}

#[derive(Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
struct LatePaperworkJson {
    bureau: u32,
    bureau_name: String,
    delay_ms: u64,
    leaf: u64,
}

#[derive(Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
struct RepliedJson {
    leaf: u64,
    text: String,
}

impl Finding {
    /// The fields of its JSON.
    #[must_use]
    pub fn json(&self, bureaus: &Bureaus) -> FindingJson<'_> {
        let name = |bureau: u32| bureaus.name(BureauNumber(bureau));
        let late_paperwork = self.late_paperwork.map(|LatePaperwork { leaf, bureau, delay_ms }| {
            LatePaperworkJson { bureau, bureau_name: name(bureau), delay_ms, leaf }
        });
        let reply = self.last_reply();

        FindingJson {
            leaf: self.leaf,
            r#type: self.kind().name(),
            state: self.state(),
            reason: self.reason(),
            source: self.shown_by(),
            name: &self.name,
            bureau: self.bureau,
            bureau_name: self.bureau.map(name),
            data_of: self.provider,
            data_of_name: self.provider.map(name),
            claimant: self.claimant,
            claimant_name: self.claimant.map(name),
            claimed_as: self.claimed_as.as_deref(),
            late_paperwork,
            awaits_reply: self.awaits_reply(),
            answer: reply.as_ref().map(|reply| reply.answer().name()),
            reply: reply.map(|reply| RepliedJson { leaf: reply.leaf, text: reply.text }),
            reply_withheld: self.is_reply_withheld,
            case: self.case.map(CaseMark::json),
            closing_withheld: self.is_closing_withheld,
            changed_by: self.changed_by(),
            returns_to: self.returns_to(),
            state_uncertain: self.is_state_uncertain,
            other_leaf: self.other_leaf,
            duplicate_of: self.duplicate.map(|duplicate| duplicate.of),
            moved: self.is_moved,
            expired: self.is_expired,
            flags: flags(Verdict(self.flags)),
            not_rechecked: self.is_not_rechecked,
            occurred_at_ms: self.occurred_ms,
            noticed_at_ms: self.noticed_ms,
            accepted_at_ms: self.accepted_ms,
        }
    }
}
