//! Replies and cases. `muniment-findings` drafts them, as it does for the command line.

use std::collections::BTreeSet;

use muniment_core::follow_up::{Answer, CaseGround};
use muniment_core::{BureauNumber, LeafIndex, UnixMillis, v1};
use muniment_findings::reports::Selection;
use muniment_findings::{Draft, FindingType, Ledger, Reader, Replying, check_rules};
use muniment_io::now;
use serde::Deserialize;

use super::Console;
use super::prepare::{Action, Plan, Readers, words};
use super::settings::Role;
use crate::failure::{Failure, invalid};

/// The end of the year 9999. A later time has no RFC 3339 form.
const DEADLINE_MS_MAX: u64 = 253_402_300_799_000;

fn finding_type(name: &str) -> Result<FindingType, Failure> {
    Ok(FindingType::ALL.into_iter().find(|it| it.name() == name).ok_or_else(|| invalid("unknown type"))?)
}

fn replying(console: &Console, answer: &str, text: &str, seen: Option<u64>) -> Result<Replying, Failure> {
    let answer =
        Answer::ALL.into_iter().find(|it| it.word() == answer).ok_or_else(|| invalid("unknown answer"))?;
    let text = words(text, answer != Answer::Accept)?;
    Ok(Replying { bureau: console.bureau, answer, text, retract: false, seen: seen.map(LeafIndex) })
}

async fn open<'a>(ledger: &'a Ledger<'_>) -> anyhow::Result<Reader<'a>> {
    check_rules(ledger.client).await?;
    Reader::open(ledger, UnixMillis(0)).await
}

fn of_replies(drafts: Vec<Draft>, readers: Readers) -> Plan {
    let about = drafts.iter().flat_map(|it| it.leaves.iter().copied()).collect();
    let accepted = Vec::from_iter(drafts.iter().flat_map(|it| it.still_accepted.iter().copied()));
    let notes = Vec::from_iter((!accepted.is_empty()).then_some(("still_accepted", accepted)));
    Plan { records: drafts.into_iter().map(|it| it.record).collect(), about, readers, notes }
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
        let (replying, leaf) = (Replying { retract: self.retract, ..replying }, LeafIndex(self.leaf));
        let types = Vec::from_iter(self.r#type.as_deref().map(finding_type).transpose()?);
        let (ledger, selection) = (console.api.ledger(false), Selection { types, ..Selection::default() });
        let mut reader = open(&ledger).await?;
        let drafts = Box::pin(replying.to_leaves(&mut reader, &[leaf].into(), &selection)).await?;
        // Retractions of a case's records are replies to those records.
        let is_to_case = reader.case(leaf).is_ok() && drafts.len() == 1;
        Ok(of_replies(drafts, if is_to_case { Readers::Case } else { Readers::Record }))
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
    since_ms: Option<u64>,
    until_ms: u64,
    corrections_until: Option<u64>,
}

impl Action for ReplyAll {
    const ROUTE: &'static str = "reply-all";
    const ROLE: Role = Role::Responder;

    async fn plan(self, console: &Console) -> Result<Plan, Failure> {
        let replying = replying(console, &self.answer, &self.text, self.corrections_until)?;
        let (types, claimant) =
            (vec![finding_type(&self.r#type)?], Some(BureauNumber(self.claimant.unwrap_or(0))));
        let (ledger, selection) =
            (console.api.ledger(false), Selection { types, claimant, ..Selection::default() });
        let period = UnixMillis(self.since_ms.unwrap_or(0))..UnixMillis(self.until_ms);
        let drafts = Box::pin(replying.to_unanswered(&mut open(&ledger).await?, &period, &selection)).await?;
        let plan = of_replies(drafts, Readers::Record);
        // The period keeps out later records, but a half can go missing a day after its report.
        if !(1..=self.count).contains(&plan.about.len()) {
            return Err(Failure::refused("changed", "the findings have changed since they were shown"));
        }
        Ok(plan)
    }
}

async fn check_supervisor(console: &Console) -> Result<(), Failure> {
    let own = Box::pin(console.api.client.bureau_state(console.bureau, console.api.freshness)).await?;
    let is_supervisor = own.roles.contains(&v1::Role::Supervisor.into());
    is_supervisor
        .then_some(())
        .ok_or_else(|| Failure::refused("not_supervisor", "this bureau is no supervisor"))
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
        let (kind, text) = (finding_type(&self.r#type)?, words(&self.text, true)?);
        let (about, answer_by) =
            (BTreeSet::from_iter(self.leaves.into_iter().map(LeafIndex)), UnixMillis(self.answer_by_ms));
        if about.is_empty() {
            return Err(invalid("a case needs a record").into());
        }
        if answer_by <= now() || answer_by.0 > DEADLINE_MS_MAX {
            return Err(Failure::refused(
                "past_deadline",
                "the deadline has passed, or is after the year 9999",
            ));
        }
        check_supervisor(console).await?;
        let ledger = console.api.ledger(false);
        let mut reader = open(&ledger).await?;
        let ground =
            CaseGround { bureau: reader.bureaus.find(&self.against.to_string())?, kind, answer_by, text };
        let (record, is_party) = Box::pin(reader.opening(&ground, &about)).await?;
        let notes = Vec::from_iter(is_party.then(|| ("own_party", Vec::new())));
        Ok(Plan { records: vec![record], about, readers: Readers::Case, notes })
    }
}

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Decision {
    Upheld,
    PartlyUpheld,
    Dismissed,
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
        let (case, text, ledger) =
            (LeafIndex(self.case), words(&self.text, true)?, console.api.ledger(false));
        let outcome = match self.outcome {
            Decision::Upheld => v1::Result::Upheld,
            Decision::PartlyUpheld => v1::Result::PartlyUpheld,
            Decision::Dismissed => v1::Result::Dismissed,
        };
        check_supervisor(console).await?;
        let reader = open(&ledger).await?;
        if reader.case(case)?.supervisor != console.bureau.0 {
            return Err(Failure::refused(
                "not_supervisor",
                "only the bureau that opened a case can close it",
            ));
        }
        let record =
            Box::pin(reader.closing(case, (outcome, text), self.corrections_until.map(LeafIndex))).await?;
        let retracted = Vec::from_iter(reader.reviewed_by(case).filter(|_| outcome != v1::Result::Upheld));
        let notes = Vec::from_iter((!retracted.is_empty()).then_some(("retracts", retracted)));
        Ok(Plan { records: vec![record], about: [case].into(), readers: Readers::Case, notes })
    }
}
