//! Replies and cases. `muniment-findings` drafts them, as it does for the command line.

use std::collections::BTreeSet;

use muniment_core::follow_up::{Answer, CaseGround, ReplyNote};
use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, LeafIndex, RulesVersion, UnixMillis, v1};
use muniment_findings::reports::Selection;
use muniment_findings::{Draft, Evaluator, FindingType, Opening, RefusalCode, Replying, Ruling};
use muniment_findings_cache::WithStore;
use muniment_io::now;
use muniment_reader::{Ledger, Source, require_rules};
use serde::Deserialize;

use super::Console;
use super::other_change::check_seen;
use super::prepare::{Action, NoteCode, Plan, Readers, words};
use super::settings::Role;
use crate::failure::{Code, Failure, invalid};

/// The end of the year 9999. A later time has no RFC 3339 form.
pub(super) const DEADLINE_MS_MAX: u64 = 253_402_300_799_000;
const ANSWERS_SHOWN_MAX: usize = 10;

pub(super) fn finding_type(name: &str) -> Result<FindingType, Failure> {
    Ok(FindingType::ALL
        .into_iter()
        .find(|kind| kind.name() == name)
        .ok_or_else(|| invalid("unknown type"))?)
}

fn replying(console: &Console, answer: &str, text: &str, seen: Option<u64>) -> Result<Replying, Failure> {
    let answer = Answer::ALL
        .into_iter()
        .find(|known| known.word() == answer)
        .ok_or_else(|| invalid("unknown answer"))?;
    let text = words(text, answer != Answer::Accept)?;
    Ok(Replying { bureau: console.bureau, answer, text, retract: false, seen: seen.map(LeafIndex) })
}

pub(super) async fn source(console: &Console) -> Result<WithStore<Ledger<'_>>, Failure> {
    require_rules(&console.api.client, RulesVersion::FOLLOW_UP).await?;
    Ok(console.api.for_writing().await?)
}

/// Those of some replies that are later than `seen`. With `kind`, only those about findings of that type.
async fn later_replies(
    console: &Console,
    replies: Vec<LeafIndex>,
    kind: Option<FindingType>,
    seen: Option<u64>,
) -> Result<Vec<LeafIndex>, Failure> {
    let ledger = console.api.ledger(false);
    let mut later = Vec::new();

    for leaf in replies.into_iter().filter(|leaf| Some(leaf.0) > seen) {
        let body = Source::get(&ledger, leaf).await?.record.and_then(|record| record.body);
        let Some(Body::Annotated(reply)) = body else { continue };

        let answered = ReplyNote::parse(&reply.note).map(|note| note.kind);
        later.extend((kind.is_none() || kind == answered).then_some(leaf));
    }
    Ok(later)
}

fn answered(drafts: &[Draft]) -> BTreeSet<LeafIndex> {
    drafts.iter().flat_map(|draft| draft.leaves.iter().copied()).collect()
}

fn of_replies(replying: &Replying, drafts: Vec<Draft>, readers: Readers) -> Plan {
    let covers = answered(&drafts).len();
    let accepted = drafts.iter().flat_map(|draft| draft.still_accepted.iter().copied()).collect();

    // An acceptance is refused until the corrections are read. A denial must not be held up by them.
    let corrected = drafts
        .iter()
        .flat_map(|draft| draft.corrected.keys().copied())
        .filter(|_| replying.answer != Answer::Accept);
    let notes = vec![(NoteCode::StillAccepted, accepted), (NoteCode::Corrected, corrected.collect())];

    let records = drafts.into_iter().map(|draft| draft.record).collect();
    Plan { records, covers, readers, notes, warnings: Vec::new() }
}

/// A reply to one finding, or to a case.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Reply {
    answer: String,
    text: String,
    leaf: u64,
    /// The last reply that the page showed.
    seen: Option<u64>,
    r#type: Option<String>,
    #[serde(default)]
    retract: bool,
    corrections_until: Option<u64>,
}

impl Action for Reply {
    const ROUTE: &'static str = "reply";
    const ROLE: Role = Role::Responder;

    async fn plan(self, console: &Console) -> Result<Plan, Failure> {
        let replying = replying(console, &self.answer, &self.text, self.corrections_until)?;
        let replying = Replying { retract: self.retract, ..replying };
        let leaf = LeafIndex(self.leaf);
        let kind = self.r#type.as_deref().map(finding_type).transpose()?;
        let selection = Selection { types: Vec::from_iter(kind), ..Selection::default() };

        let source = source(console).await?;
        let mut evaluator = source.evaluator().await?;

        let replies = Vec::from_iter(evaluator.replies_by(console.bureau, leaf));
        let last_reply = replies.last().copied();
        let closing = evaluator.case(leaf).ok().and_then(|case| Some(case.closing.as_ref()?.leaf));
        let later = later_replies(console, replies, kind, self.seen).await?;
        check_seen(later.into_iter().chain(closing), self.seen)?;

        let drafts = Box::pin(replying.to_leaves(&mut evaluator, &[leaf].into(), &selection)).await?;

        // A retraction repeats its text in replies to the case's records. An acceptance does not.
        let is_to_case =
            evaluator.case(leaf).is_ok() && (drafts.len() == 1 || replying.answer == Answer::Accept);
        let readers = if is_to_case { Readers::Case } else { Readers::Record };
        let accepted_openly =
            answered(&drafts).into_iter().filter(|answered| is_to_case && *answered != leaf).collect();

        let mut plan = of_replies(&replying, drafts, readers);
        plan.notes.push((NoteCode::AcceptedOpenly, accepted_openly));
        plan.notes.push((NoteCode::Answered, Vec::from_iter(last_reply)));
        if is_to_case && replying.answer == Answer::Accept {
            let unestablished = Box::pin(evaluator.left_unestablished(leaf, Ruling::Accepted)).await?;
            plan.notes.push((NoteCode::NotEstablished, unestablished));
        }
        Ok(plan)
    }
}

/// A reply to the findings of one row of the inbox, as the person saw it.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct ReplyAll {
    answer: String,
    text: String,
    r#type: String,
    claimant: Option<u32>,
    count: usize,
    /// A very long row has none.
    leaves: Option<BTreeSet<u64>>,
    since_ms: Option<u64>,
    until_ms: u64,
    corrections_until: Option<u64>,
    /// Callers send the row back whole. Its claimed times select nothing.
    #[serde(rename = "first_ms")]
    _first_ms: Option<u64>,
    #[serde(rename = "last_ms")]
    _last_ms: Option<u64>,
}

impl Action for ReplyAll {
    const ROUTE: &'static str = "reply-all";
    const ROLE: Role = Role::Responder;

    async fn plan(self, console: &Console) -> Result<Plan, Failure> {
        let replying = replying(console, &self.answer, &self.text, self.corrections_until)?;
        let leaves = self.leaves.unwrap_or_default();
        if leaves.is_empty() && replying.answer == Answer::Accept {
            return Err(Failure::refused(
                RefusalCode::TooManyRecords,
                "too many to accept at once: choose a shorter period",
            ));
        }

        let types = vec![finding_type(&self.r#type)?];
        let claimant = Some(BureauNumber(self.claimant.unwrap_or(0)));
        let selection = Selection { types, claimant, leaves, ..Selection::default() };
        let period = UnixMillis(self.since_ms.unwrap_or(0))..UnixMillis(self.until_ms);

        let source = source(console).await?;
        let mut evaluator = source.evaluator().await?;
        let drafts = Box::pin(replying.to_unanswered(&mut evaluator, &period, &selection)).await?;

        let about = answered(&drafts);
        let mut plan = of_replies(&replying, drafts, Readers::Record);
        let shown = selection.leaves.iter().copied().map(LeafIndex);
        plan.notes.push((NoteCode::LeftOut, shown.filter(|leaf| !about.contains(leaf)).collect()));

        // Without leaves, the period keeps out later records, but not older ones that have become findings.
        if !(1..=self.count).contains(&about.len()) {
            return Err(Failure::refused(Code::Changed, "the findings have changed since they were shown"));
        }
        Ok(plan)
    }
}

pub(super) async fn check_supervisor(console: &Console) -> Result<(), Failure> {
    let own = Box::pin(console.api.client.bureau_state(console.bureau, console.api.freshness)).await?;
    let is_supervisor = own.roles.contains(&v1::Role::Supervisor.into()) && console.acts_for().is_none();
    is_supervisor
        .then_some(())
        .ok_or_else(|| Failure::refused(Code::NotSupervisor, "only a whole supervising bureau can do this"))
}

/// Refuses a case that could decide nothing, or only what a pending one will.
pub(super) fn check_new_case(
    console: &Console,
    evaluator: &Evaluator<'_>,
    ground: &CaseGround,
    about: &BTreeSet<LeafIndex>,
) -> Result<(), Failure> {
    if ground.bureau == console.bureau {
        return Err(Failure::refused(Code::OwnCase, "no supervisor decides a case against itself"));
    }

    let mut alike = own_cases(evaluator, console.bureau, ground, about).into_iter();
    if let Some(pending) = alike.find(|case| evaluator.ensure_case_is_open(*case).is_ok()) {
        let what = format!("case {pending} is about the same: close it first");
        return Err(Failure::refused(Code::CasePending, what));
    }
    Ok(())
}

/// Fails unless the console's bureau has opened a case.
pub(super) fn check_opener(
    console: &Console,
    evaluator: &Evaluator<'_>,
    case: LeafIndex,
) -> Result<(), Failure> {
    if evaluator.case(case)?.supervisor == console.bureau.0 {
        return Ok(());
    }
    Err(Failure::refused(Code::NotSupervisor, "only the bureau that opened a case can close it"))
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct OpenCase {
    leaves: Vec<u64>,
    /// The last case about one of these findings that the page showed.
    seen: Option<u64>,
    against: u32,
    r#type: String,
    answer_by_ms: u64,
    text: String,
}

impl Action for OpenCase {
    const ROUTE: &'static str = "open-case";
    const ROLE: Role = Role::Supervisor;

    async fn plan(self, console: &Console) -> Result<Plan, Failure> {
        let kind = finding_type(&self.r#type)?;
        let text = words(&self.text, true)?;
        let about = BTreeSet::from_iter(self.leaves.into_iter().map(LeafIndex));
        let answer_by = UnixMillis(self.answer_by_ms);

        if about.is_empty() {
            return Err(invalid("a case needs a record").into());
        }
        if answer_by <= now() || answer_by.0 > DEADLINE_MS_MAX {
            return Err(Failure::refused(
                RefusalCode::PastDeadline,
                "the deadline has passed, or is after the year 9999",
            ));
        }
        check_supervisor(console).await?;

        let source = source(console).await?;
        let mut evaluator = source.evaluator().await?;
        let ground =
            CaseGround { bureau: evaluator.bureaus.find(&self.against.to_string())?, kind, answer_by, text };
        check_seen(own_cases(&evaluator, console.bureau, &ground, &about), self.seen)?;
        check_new_case(console, &evaluator, &ground, &about)?;

        let Opening { record, void_for, without_finding } =
            Box::pin(evaluator.opening(&ground, &about)).await?;

        let notes = vec![(NoteCode::OwnParty, void_for), (NoteCode::WithoutFinding, without_finding)];
        Ok(Plan {
            records: vec![record],
            covers: about.len(),
            readers: Readers::Case,
            notes,
            warnings: Vec::new(),
        })
    }
}

/// The supervisor's cases that accuse the same bureau of the same, about any of some records.
fn own_cases(
    evaluator: &Evaluator<'_>,
    supervisor: BureauNumber,
    ground: &CaseGround,
    about: &BTreeSet<LeafIndex>,
) -> Vec<LeafIndex> {
    let is_same = |other: &CaseGround| other.bureau == ground.bureau && other.kind == ground.kind;

    let own = evaluator.cases().filter(|case| case.supervisor == supervisor.0);
    let alike = own.filter(|case| case.ground.as_ref().is_some_and(is_same));
    alike.filter(|case| case.leaves.iter().any(|leaf| about.contains(leaf))).map(|case| case.leaf).collect()
}

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Decision {
    Upheld,
    PartlyUpheld,
    Dismissed,
}

impl From<Decision> for v1::Result {
    fn from(decision: Decision) -> Self {
        match decision {
            Decision::Upheld => Self::Upheld,
            Decision::PartlyUpheld => Self::PartlyUpheld,
            Decision::Dismissed => Self::Dismissed,
        }
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct CloseCase {
    case: u64,
    /// The last reply that the page showed.
    seen: Option<u64>,
    outcome: Decision,
    text: String,
    corrections_until: Option<u64>,
}

impl Action for CloseCase {
    const ROUTE: &'static str = "close-case";
    const ROLE: Role = Role::Supervisor;

    async fn plan(self, console: &Console) -> Result<Plan, Failure> {
        let case = LeafIndex(self.case);
        let text = words(&self.text, true)?;
        let outcome = v1::Result::from(self.outcome);
        check_supervisor(console).await?;

        let source = source(console).await?;
        let mut evaluator = source.evaluator().await?;
        check_opener(console, &evaluator, case)?;

        // Later replies do not count, or the accused could keep the case open.
        let opened = evaluator.case(case)?;
        let first_reply = opened.replies.first().map(|reply| reply.leaf);
        let closing = opened.closing.as_ref().map(|closing| closing.leaf);
        check_seen(first_reply.into_iter().chain(closing), self.seen)?;

        let (record, uncovered) =
            Box::pin(evaluator.closing(case, (outcome, text), self.corrections_until.map(LeafIndex))).await?;

        let retracted = Vec::from_iter(evaluator.reviewed_by(case).filter(|_| outcome != v1::Result::Upheld));
        let answers =
            evaluator.case(case)?.replies.iter().rev().take(ANSWERS_SHOWN_MAX).rev().map(|reply| reply.leaf);
        let mut notes = vec![
            (NoteCode::CaseAnswered, answers.collect()),
            (NoteCode::OwnParty, evaluator.case(case)?.effect.void_for.clone()),
            (NoteCode::Retracts, retracted),
            (NoteCode::Uncovered, uncovered),
        ];

        if outcome == v1::Result::Upheld {
            let unestablished = Box::pin(evaluator.left_unestablished(case, Ruling::Upheld)).await?;
            notes.push((NoteCode::NotEstablished, unestablished));
        }

        Ok(Plan { records: vec![record], covers: 1, readers: Readers::Case, notes, warnings: Vec::new() })
    }
}
