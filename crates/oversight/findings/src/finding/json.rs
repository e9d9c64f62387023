//! A finding as JSON.

use muniment_core::{BureauNumber, Verdict};
use muniment_reader::Bureaus;
use muniment_reader::words::flags;
use serde::Serialize;
use serde_json::{Value, json};

use super::{Finding, LatePaperwork, Reason, ShownBy};
use crate::follow_up::CaseMark;

#[derive(Serialize)]
#[expect(clippy::struct_excessive_bools, reason = "the fields of a JSON object")]
struct Json<'a> {
    leaf: u64,
    r#type: &'static str,
    state: &'static str,
    reason: Option<&'static str>,
    source: ShownBy,
    name: &'a str,
    bureau: Option<u32>,
    bureau_name: Option<String>,
    data_of: Option<u32>,
    data_of_name: Option<String>,
    claimant: Option<u32>,
    claimant_name: Option<String>,
    claimed_as: Option<&'a str>,
    late_paperwork: Option<Value>,
    awaits_reply: bool,
    answer: Option<&'static str>,
    reply: Option<Value>,
    reply_withheld: bool,
    case: Option<Value>,
    changed_by: Option<u64>,
    returns_to: Option<u32>,
    state_uncertain: bool,
    other_leaf: Option<u64>,
    duplicate_of: Option<u64>,
    moved: bool,
    flags: Vec<String>,
    not_rechecked: bool,
    occurred_at_ms: u64,
    noticed_at_ms: u64,
    accepted_at_ms: u64,
}

impl Finding {
    pub(crate) fn json<'a>(&'a self, bureaus: &Bureaus) -> impl Serialize + use<'a> {
        let name = |bureau: u32| bureaus.name(BureauNumber(bureau));
        let late_paperwork = self.late_paperwork.map(|LatePaperwork { leaf, bureau, delay_ms }| {
            json!({"leaf": leaf, "bureau": bureau, "bureau_name": name(bureau), "delay_ms": delay_ms})
        });
        let reply = self.last_reply();

        Json {
            leaf: self.leaf,
            r#type: self.kind().name(),
            state: self.state().name(),
            reason: self.reason().map(Reason::name),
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
            reply: reply.map(|reply| json!({"leaf": reply.leaf, "text": reply.text})),
            reply_withheld: self.is_reply_withheld,
            case: self.case.map(CaseMark::to_json),
            changed_by: self.changed_by(),
            returns_to: self.returns_to(),
            state_uncertain: self.is_state_uncertain,
            other_leaf: self.other_leaf,
            duplicate_of: self.duplicate.map(|duplicate| duplicate.of),
            moved: self.is_moved,
            flags: flags(Verdict(self.flags)),
            not_rechecked: self.is_not_rechecked,
            occurred_at_ms: self.occurred_ms,
            noticed_at_ms: self.noticed_ms,
            accepted_at_ms: self.accepted_ms,
        }
    }
}
