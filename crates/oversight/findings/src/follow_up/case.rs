//! A supervisor's case, with its replies and its closing.

use std::collections::BTreeSet;
use std::sync::Arc;

use muniment_client::LedgerRecord;
use muniment_core::follow_up::CaseGround;
use muniment_core::v1::{CaseClosed, CaseOpened, Record};
use muniment_core::{BureauNumber, LeafIndex, UnixMillis, v1};
use muniment_reader::Bureaus;
use muniment_reader::words::time;
use serde::Serialize;
use serde_json::{Value, json};

use super::effect::{Effect, ReplacedJson, numbers};
use super::reply::{Reply, ReplyJson, quoted};
use crate::packed;

/// How far a case has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, prost::Enumeration, Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
#[serde(rename_all = "snake_case")]
#[repr(i32)]
pub enum CaseState {
    /// The accused may still reply in time.
    Open = 0,
    /// It has replied, perhaps late.
    Answered = 1,
    /// It has not replied, and its deadline has passed.
    Overdue = 2,
    /// The supervisor has decided.
    Closed = 3,
}

impl CaseState {
    /// All states.
    pub const ALL: [Self; 4] = [Self::Open, Self::Answered, Self::Overdue, Self::Closed];

    /// Its name in JSON and tables.
    #[must_use]
    pub const fn name(self) -> &'static str {
        ["open", "answered", "overdue", "closed"][self as usize]
    }
}

/// Why a closing decides nothing, and is only the supervisor's claim.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, prost::Enumeration, Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
#[serde(rename_all = "snake_case")]
#[repr(i32)]
pub enum Doubt {
    /// The supervisor is a party to all of the records.
    Party = 0,
    /// It no longer had its role.
    LostRole = 1,
    /// The accused cannot read the case or the closing.
    Confidential = 2,
}

impl Doubt {
    const fn in_words(self) -> &'static str {
        ["the supervisor is a party", "the supervisor had lost its role", "the accused cannot read it"]
            [self as usize]
    }
}

#[derive(Clone, Copy, Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
#[serde(rename_all = "snake_case")]
enum CaseOutcome {
    Upheld,
    PartlyUpheld,
    Dismissed,
}

/// A case.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Case {
    /// The leaf that opened it.
    pub leaf: LeafIndex,
    /// The bureau that opened it.
    pub supervisor: u32,
    /// `None` for a private case, which counts against nobody.
    pub ground: Option<CaseGround>,
    /// The records that it names.
    pub leaves: Vec<LeafIndex>,
    /// Those, and the first reports of the known retries among them.
    pub(crate) about: BTreeSet<LeafIndex>,
    /// Whether only auditors and supervisors may read it.
    pub is_confidential: bool,
    /// How far it has come.
    pub state: CaseState,
    /// The accused's replies, oldest first.
    pub replies: Vec<Arc<Reply>>,
    /// The supervisor's decision.
    pub closing: Option<Closing>,
    /// What that does to each record. It is empty until the case is [judged](crate::Evaluator::judged_cases).
    pub effect: Effect,
    text: String,
    pub(crate) opened_at: UnixMillis,
    /// The supervisor's own deadline, or 0.
    due_ms: u64,
}

packed!(Case {
    leaf,
    supervisor,
    ground,
    leaves,
    about,
    is_confidential,
    state,
    replies,
    closing,
    effect,
    text,
    opened_at,
    due_ms
});

/// The record that closed a case.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Closing {
    /// Its leaf.
    pub leaf: LeafIndex,
    /// Whether only auditors and supervisors may read it.
    pub is_confidential: bool,
    /// Why it is only a claim, if it is.
    pub doubt: Option<Doubt>,
    pub(super) outcome: v1::Result,
    pub(crate) accepted_at: UnixMillis,
    /// The corrections that it covers. They ascend.
    pub(super) references: Vec<u64>,
    pub(super) text: String,
}

packed!(Closing { leaf, is_confidential, doubt, outcome, accepted_at, references, text });

/// A case, as it is shown beside a finding.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub struct CaseMark {
    /// The leaf that opened the case.
    #[prost(uint64, tag = "1")]
    pub leaf: u64,
    #[prost(enumeration = "CaseState", tag = "2")]
    state: i32,
    #[prost(enumeration = "v1::Result", tag = "3")]
    outcome: i32,
    #[prost(enumeration = "Doubt", optional, tag = "4")]
    doubt: Option<i32>,
    #[prost(int32, tag = "5")]
    pub(crate) kind: i32,
    #[prost(uint32, optional, tag = "6")]
    pub(crate) bureau: Option<u32>,
}

impl CaseMark {
    /// Whether its case is still to be decided.
    pub(crate) fn is_pending(self) -> bool {
        self.state() != CaseState::Closed
    }

    /// The mark beside a record to which the supervisor is a party.
    pub(crate) fn as_party(self) -> Self {
        let doubt = self.doubt.or_else(|| (!self.is_pending()).then_some(Doubt::Party.into()));
        Self { doubt, ..self }
    }

    fn stated_outcome(self) -> Option<CaseOutcome> {
        match self.outcome() {
            v1::Result::Upheld => Some(CaseOutcome::Upheld),
            v1::Result::PartlyUpheld => Some(CaseOutcome::PartlyUpheld),
            v1::Result::Dismissed => Some(CaseOutcome::Dismissed),
            v1::Result::Unspecified => None,
        }
    }

    /// Its state, or its outcome if it has one.
    fn result(self) -> String {
        let result = match self.stated_outcome() {
            Some(CaseOutcome::Upheld) => "upheld",
            Some(CaseOutcome::PartlyUpheld) => "partly upheld",
            Some(CaseOutcome::Dismissed) => "dismissed",
            None => self.state().name(),
        };

        match self.doubt.map(|_| self.doubt()) {
            Some(doubt) => format!("{result} (decides nothing: {})", doubt.in_words()),
            None => result.to_owned(),
        }
    }

    pub(crate) fn in_words(self) -> String {
        format!("case {} {}", self.leaf, self.result())
    }

    pub(crate) fn json(self) -> CaseMarkJson {
        let only_a_claim = self.doubt.map(|_| self.doubt());
        CaseMarkJson { leaf: self.leaf, only_a_claim, outcome: self.stated_outcome(), state: self.state() }
    }
}

impl Case {
    /// The headings of [`Self::cells`].
    pub const COLUMNS: &'static [&'static str] = &[
        "case",
        "opened_at",
        "supervisor",
        "against",
        "type",
        "state",
        "answer_by",
        "outcome",
        "leaves",
        "ground",
    ];

    pub(super) fn opened(
        found: &LedgerRecord,
        record: &Record,
        opened: &CaseOpened,
        now: UnixMillis,
    ) -> Self {
        let stub = &found.stub;
        let ground = CaseGround::of(stub, record);

        let mut case = Self {
            leaf: found.leaf,
            supervisor: stub.submitter.0,
            text: ground.as_ref().map_or(&opened.ground, |ground| &ground.text).clone(),
            ground,
            leaves: opened.leaves.iter().copied().map(LeafIndex).collect(),
            about: opened.leaves.iter().copied().map(LeafIndex).collect(),
            is_confidential: stub.confidential,
            state: CaseState::Open,
            replies: Vec::new(),
            closing: None,
            effect: Effect::default(),
            opened_at: stub.accepted_at,
            due_ms: opened.due_ms,
        };

        case.check_deadline(now);
        case
    }

    /// Decides whether a case that awaits a reply is open or overdue.
    pub fn check_deadline(&mut self, now: UnixMillis) {
        if let Some(ground) = self.ground.as_ref().filter(|_| self.awaits_reply()) {
            self.state = if ground.answer_by < now { CaseState::Overdue } else { CaseState::Open };
        }
    }

    /// Keeps a reply if it is the accused's, and returns whether it is.
    pub(super) fn add_reply(&mut self, reply: &Arc<Reply>) -> bool {
        let counts = self.accused() == Some(BureauNumber(reply.bureau));
        if counts {
            self.replies.push(Arc::clone(reply));
            self.state = if self.closing.is_some() { CaseState::Closed } else { CaseState::Answered };
        }
        counts
    }

    pub(super) fn close(
        &mut self,
        found: &LedgerRecord,
        record: &Record,
        closed: &CaseClosed,
        has_role: bool,
    ) {
        let is_confidential = self.is_confidential || found.stub.confidential;
        let doubt = (!has_role).then_some(Doubt::LostRole).or(is_confidential.then_some(Doubt::Confidential));

        self.state = CaseState::Closed;
        self.closing = Some(Closing {
            leaf: found.leaf,
            is_confidential,
            doubt: doubt.filter(|_| self.ground.is_some()),
            outcome: closed.result(),
            accepted_at: found.stub.accepted_at,
            references: record.references.clone(),
            text: closed.finding.clone(),
        });
    }

    /// Its ground and closing, unless it is private, open or in doubt.
    pub(crate) fn decided(&self) -> Option<(&CaseGround, &Closing)> {
        Some((self.ground.as_ref()?, self.closing.as_ref().filter(|closing| closing.doubt.is_none())?))
    }

    /// Whether both are against one bureau, about one type of finding.
    pub(crate) fn has_subject_of(&self, other: &Self) -> bool {
        let subject = |case: &Self| case.ground.as_ref().map(|ground| (ground.bureau, ground.kind));
        subject(self) == subject(other)
    }

    /// Whether closing it would replace an upheld closing, for some record. Both cases must be judged.
    pub(crate) fn reviews(&self, earlier: &Self) -> bool {
        let is_upheld = earlier.decided().is_some_and(|(_, closing)| closing.outcome == v1::Result::Upheld);
        let would_decide = |leaf| self.about.contains(leaf) && !self.effect.void_for.contains(leaf);
        let shares_record = earlier.effect.decides.iter().any(would_decide);

        is_upheld && shares_record && !self.is_confidential && self.has_subject_of(earlier)
    }

    /// The bureau that it is against.
    #[must_use]
    pub fn accused(&self) -> Option<BureauNumber> {
        self.ground.as_ref().map(|ground| ground.bureau)
    }

    /// Whether the accused can read it, and has not replied.
    #[must_use]
    pub const fn awaits_reply(&self) -> bool {
        self.ground.is_some()
            && !self.is_confidential
            && matches!(self.state, CaseState::Open | CaseState::Overdue)
    }

    pub(crate) fn mark(&self) -> CaseMark {
        CaseMark {
            leaf: self.leaf.0,
            state: self.state.into(),
            outcome: self.closing.as_ref().map_or(0, |closing| closing.outcome.into()),
            doubt: self.closing.as_ref().and_then(|closing| closing.doubt).map(i32::from),
            kind: self.ground.as_ref().map_or(-1, |ground| ground.kind.into()),
            bureau: self.accused().map(|accused| accused.0),
        }
    }

    /// The outcome, with all that keeps it from counting.
    fn result(&self, closing: &Closing) -> String {
        let result = self.mark().result();
        let limits = self.effect.in_words();

        if closing.doubt.is_some() || limits.is_empty() {
            result
        } else {
            format!("{result} ({})", limits.join("; "))
        }
    }

    fn against(&self, bureaus: &Bureaus) -> String {
        let accused = self.accused().map_or_else(|| "nobody".to_owned(), |accused| bureaus.label(accused.0));
        if self.is_confidential { accused + " (confidential)" } else { accused }
    }

    /// Its row in a table or a CSV file.
    #[must_use]
    pub fn cells(&self, bureaus: &Bureaus) -> Vec<String> {
        vec![
            self.leaf.to_string(),
            time(self.opened_at),
            bureaus.label(self.supervisor),
            self.against(bureaus),
            self.ground.as_ref().map(|ground| ground.kind.label()).unwrap_or_default(),
            self.state.name().to_owned(),
            self.ground.as_ref().map(|ground| time(ground.answer_by)).unwrap_or_default(),
            self.closing.as_ref().map(|closing| self.result(closing)).unwrap_or_default(),
            self.leaves.iter().map(LeafIndex::to_string).collect::<Vec<_>>().join(" "),
            self.text.clone(),
        ]
    }

    /// The case as a sentence.
    #[must_use]
    pub fn in_words(&self, bureaus: &Bureaus) -> String {
        let who = bureaus.label(self.supervisor);
        let whom = self.against(bureaus);
        let about =
            self.ground.as_ref().map(|ground| format!(" about {}", ground.kind.label())).unwrap_or_default();
        let result = self.closing_in_words().unwrap_or_else(|| self.state.name().to_owned());
        format!("case {} by {who} against {whom}{about}{}; {result}", self.leaf, quoted(&self.text))
    }

    /// The closing as a sentence.
    #[must_use]
    pub fn closing_in_words(&self) -> Option<String> {
        self.closing.as_ref().map(|closing| {
            format!("{} in leaf {}{}", self.result(closing), closing.leaf, quoted(&closing.text))
        })
    }

    /// The case as JSON.
    #[must_use]
    pub fn to_json(&self, bureaus: &Bureaus) -> Value {
        json!(self.json(bureaus))
    }

    /// The fields of its JSON.
    #[must_use]
    pub fn json(&self, bureaus: &Bureaus) -> CaseJson<'_> {
        let closing = self.closing.as_ref().map(|closing| ClosingJson {
            leaf: closing.leaf.0,
            outcome: self.mark().stated_outcome(),
            text: &closing.text,
            accepted_at_ms: closing.accepted_at.0,
            only_a_claim: closing.doubt,
            decides: numbers(&self.effect.decides),
            replaced: self.effect.replaced_json(),
        });

        CaseJson {
            leaf: self.leaf.0,
            supervisor: self.supervisor,
            supervisor_name: bureaus.name(BureauNumber(self.supervisor)),
            bureau: self.accused().map(|accused| accused.0),
            bureau_name: self.accused().map(|accused| bureaus.name(accused)),
            r#type: self.ground.as_ref().map(|ground| ground.kind.name()),
            leaves: numbers(&self.leaves),
            void_for: numbers(&self.effect.void_for),
            ground: &self.text,
            opened_at_ms: self.opened_at.0,
            answer_by_ms: self.ground.as_ref().map(|ground| ground.answer_by.0),
            due_ms: Some(self.due_ms).filter(|due_ms| *due_ms > 0),
            confidential: self.is_confidential,
            state: self.state,
            answered_late: self.is_answered_late(),
            awaits_reply: self.awaits_reply(),
            replies: self.replies.iter().map(|reply| reply.json(bureaus)).collect(),
            closing,
        }
    }
}

/// The JSON of a [`Case`].
#[derive(Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
pub struct CaseJson<'a> {
    leaf: u64,
    supervisor: u32,
    supervisor_name: String,
    /// The accused. A private case has none.
    bureau: Option<u32>,
    bureau_name: Option<String>,
    #[cfg_attr(feature = "typescript", ts(type = "FindingType | null"))]
    r#type: Option<&'static str>,
    leaves: Vec<u64>,
    /// Those to which the supervisor is a party. A closing decides nothing for them.
    void_for: Vec<u64>,
    ground: &'a str,
    opened_at_ms: u64,
    /// The deadline of the accused.
    answer_by_ms: Option<u64>,
    /// The supervisor's own deadline.
    due_ms: Option<u64>,
    confidential: bool,
    state: CaseState,
    /// Whether the first reply came after the deadline.
    answered_late: bool,
    awaits_reply: bool,
    replies: Vec<ReplyJson<'a>>,
    closing: Option<ClosingJson<'a>>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
struct ClosingJson<'a> {
    leaf: u64,
    /// The ledger refuses a closing without one.
    #[cfg_attr(feature = "typescript", ts(as = "CaseOutcome"))]
    outcome: Option<CaseOutcome>,
    text: &'a str,
    accepted_at_ms: u64,
    only_a_claim: Option<Doubt>,
    /// The records for which it is the closing that counts.
    decides: Vec<u64>,
    replaced: Vec<ReplacedJson>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
pub(crate) struct CaseMarkJson {
    leaf: u64,
    only_a_claim: Option<Doubt>,
    outcome: Option<CaseOutcome>,
    state: CaseState,
}
