//! Replies and cases. `muniment-findings` drafts them, as it does for the command line.

use std::collections::BTreeSet;

use muniment_core::follow_up::{Answer, CaseGround};
use muniment_core::{BureauNumber, LeafIndex, RulesVersion, UnixMillis, v1};
use muniment_findings::reports::Selection;
use muniment_findings::{Draft, Evaluator, FindingType, RefusalCode, Replying};
use muniment_findings_cache::WithStore;
use muniment_io::now;
use muniment_reader::{Ledger, require_rules};
use serde::Deserialize;

use super::Console;
use super::drafts::Write;
use super::prepare::{Action, NoteCode, Plan, Readers, words};
use super::settings::Role;
use crate::failure::{Code, Failure, invalid};

/// The end of the year 9999. A later time has no RFC 3339 form.
const DEADLINE_MS_MAX: u64 = 253_402_300_799_000;
const ANSWERS_SHOWN_MAX: usize = 10;

fn finding_type(name: &str) -> Result<FindingType, Failure> {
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

async fn source(console: &Console) -> Result<WithStore<Ledger<'_>>, Failure> {
    require_rules(&console.api.client, RulesVersion::FOLLOW_UP).await?;
    Ok(console.api.for_writing().await?)
}

/// The replies and closings on which a write about some leaves depends. The other side of a dispute can add
/// at most one, so it cannot keep a write from being confirmed.
fn history(
    evaluator: &Evaluator<'_>,
    bureau: BureauNumber,
    about: &BTreeSet<LeafIndex>,
) -> BTreeSet<LeafIndex> {
    let cases = || about.iter().filter_map(|leaf| evaluator.case(*leaf).ok());
    let of_cases = cases().flat_map(|case| {
        [case.replies.first().map(|reply| reply.leaf), case.closing.as_ref().map(|closing| closing.leaf)]
    });

    let accused = cases().filter(|case| case.accused() == Some(bureau)).flat_map(|case| &case.leaves);
    let own = about.iter().chain(accused).flat_map(|leaf| evaluator.replies_by(bureau, *leaf));
    own.chain(of_cases.flatten()).collect()
}

/// Fails if a reply or a closing has come since the review, from wherever it was written.
pub(super) async fn check_unchanged(console: &Console, write: &Write) -> Result<(), Failure> {
    let Some(reviewed) = &write.history else { return Ok(()) };
    let ledger = console.api.ledger(false);
    let is_same =
        history(&Evaluator::open(&ledger, UnixMillis(0)).await?, console.bureau, &write.about) == *reviewed;
    is_same
        .then_some(())
        .ok_or_else(|| Failure::refused(Code::Changed, "a reply or a closing has come since the review"))
}

fn of_replies(evaluator: &Evaluator<'_>, replying: &Replying, drafts: Vec<Draft>, readers: Readers) -> Plan {
    let about = drafts.iter().flat_map(|draft| draft.leaves.iter().copied()).collect();
    let accepted = drafts.iter().flat_map(|draft| draft.still_accepted.iter().copied()).collect();

    // An acceptance is refused until the corrections are read. A denial must not be held up by them.
    let corrected = drafts
        .iter()
        .flat_map(|draft| draft.corrected.keys().copied())
        .filter(|_| replying.answer != Answer::Accept);
    let notes = vec![(NoteCode::StillAccepted, accepted), (NoteCode::Corrected, corrected.collect())];

    let history = Some(history(evaluator, replying.bureau, &about));
    Plan {
        records: drafts.into_iter().map(|draft| draft.record).collect(),
        about,
        readers,
        notes,
        warnings: Vec::new(),
        history,
    }
}

/// A reply to one finding, or to a case.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Reply {
    answer: String,
    text: String,
    leaf: u64,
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
        let types = Vec::from_iter(self.r#type.as_deref().map(finding_type).transpose()?);
        let selection = Selection { types, ..Selection::default() };

        let source = source(console).await?;
        let mut evaluator = source.evaluator().await?;
        let drafts = Box::pin(replying.to_leaves(&mut evaluator, &[leaf].into(), &selection)).await?;

        // Retractions of a case's records are replies to those records.
        let is_to_case = evaluator.case(leaf).is_ok() && drafts.len() == 1;
        let mut plan = of_replies(
            &evaluator,
            &replying,
            drafts,
            if is_to_case { Readers::Case } else { Readers::Record },
        );

        // The person's page may be older than these.
        let closing = evaluator.case(leaf).ok().and_then(|case| Some(case.closing.as_ref()?.leaf));
        plan.notes
            .push((NoteCode::Answered, Vec::from_iter(evaluator.replies_by(console.bureau, leaf).last())));
        plan.notes.push((NoteCode::CaseClosed, Vec::from_iter(closing)));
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

        let mut plan = of_replies(&evaluator, &replying, drafts, Readers::Record);
        let shown = selection.leaves.iter().copied().map(LeafIndex);
        plan.notes.push((NoteCode::LeftOut, shown.filter(|leaf| !plan.about.contains(leaf)).collect()));

        // Without leaves, the period keeps out later records, but not older ones that have become findings.
        if !(1..=self.count).contains(&plan.about.len()) {
            return Err(Failure::refused(Code::Changed, "the findings have changed since they were shown"));
        }
        Ok(plan)
    }
}

async fn check_supervisor(console: &Console) -> Result<(), Failure> {
    let own = Box::pin(console.api.client.bureau_state(console.bureau, console.api.freshness)).await?;
    let is_supervisor = own.roles.contains(&v1::Role::Supervisor.into());
    is_supervisor
        .then_some(())
        .ok_or_else(|| Failure::refused(Code::NotSupervisor, "this bureau is no supervisor"))
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct OpenCase {
    leaves: Vec<u64>,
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
        let (record, void_for) = Box::pin(evaluator.opening(&ground, &about)).await?;

        let notes = vec![(NoteCode::OwnParty, void_for)];
        Ok(Plan {
            records: vec![record],
            about,
            readers: Readers::Case,
            notes,
            warnings: Vec::new(),
            history: None,
        })
    }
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
        if evaluator.case(case)?.supervisor != console.bureau.0 {
            return Err(Failure::refused(
                Code::NotSupervisor,
                "only the bureau that opened a case can close it",
            ));
        }

        let (record, uncovered) =
            Box::pin(evaluator.closing(case, (outcome, text), self.corrections_until.map(LeafIndex))).await?;

        let retracted = Vec::from_iter(evaluator.reviewed_by(case).filter(|_| outcome != v1::Result::Upheld));
        let answers =
            evaluator.case(case)?.replies.iter().rev().take(ANSWERS_SHOWN_MAX).rev().map(|reply| reply.leaf);
        let notes = vec![
            (NoteCode::CaseAnswered, answers.collect()),
            (NoteCode::OwnParty, evaluator.case(case)?.effect.void_for.clone()),
            (NoteCode::Retracts, retracted),
            (NoteCode::Uncovered, uncovered),
        ];

        let about = BTreeSet::from([case]);
        let history = Some(history(&evaluator, console.bureau, &about));
        Ok(Plan {
            records: vec![record],
            about,
            readers: Readers::Case,
            notes,
            warnings: Vec::new(),
            history,
        })
    }
}
