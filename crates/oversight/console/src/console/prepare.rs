//! The first step of every write: build its records, and show them to the person.

use axum::response::Response;
use axum::routing::post;
use axum::{Extension, Router};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use muniment_client::{Batch, Error};
use muniment_core::v1::{Record, Time};
use muniment_core::{LeafIndex, Reason};
use muniment_findings::RefusalCode;
use muniment_io::now;
use muniment_reader::ReadPoint;
use muniment_sharing::{Draft, Warning, WarningCode};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::access::Staff;
use super::actor::actor;
use super::limits::BODY_BYTES_MAX;
use super::second_person::{needs_two, routes_outdated_by};
use super::settings::Role;
use super::write::Write;
use super::{Console, Shared};
use crate::api::respond_sorted;
use crate::failure::{Code, Failure, invalid};

/// It leaves room for the fixed beginning of a reply or a case.
const TEXT_BYTES_MAX: usize = 1_900;
/// So many records with the longest text fit into one batch.
pub(super) const RECORDS_MAX: usize = 256;
/// A confirmation must fit into a request.
pub(super) const ID_BYTES_MAX: usize = BODY_BYTES_MAX - 1_024;

/// The request of one route under `/api/prepare/`.
pub(super) trait Action: DeserializeOwned + Send + 'static {
    const ROUTE: &'static str;
    const ROLE: Role;

    /// Checks the request against the ledger. It writes nothing.
    fn plan(self, console: &Console) -> impl Future<Output = Result<Plan, Failure>> + Send;
}

/// Besides auditors and supervisors, who can read a write.
#[derive(Clone, Copy, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "lowercase")]
pub(super) enum Readers {
    /// All who can read the record that it answers.
    Record,
    /// The accused and the supervisor.
    Case,
    /// The grant's parties.
    Grant,
    /// The applicant or the objector, and the provider.
    Parties,
    /// Every bureau, from rules version 5.
    Catalogue,
}

/// A consequence of a reply, a case or a closing that the person may not expect.
#[derive(Clone, Copy, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "snake_case")]
pub(super) enum NoteCode {
    StillAccepted,
    OwnParty,
    WithoutFinding,
    AcceptedOpenly,
    Retracts,
    Corrected,
    Uncovered,
    Answered,
    CaseAnswered,
    LeftOut,
    NotEstablished,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "snake_case")]
pub(super) enum ShownWarningCode {
    /// The warning has only its English text.
    Unworded,
    #[serde(untagged)]
    Worded(WarningCode),
}

/// What a write would record.
pub(super) struct Plan {
    /// Without an actor. They get the time of the review.
    pub(super) records: Vec<Record>,
    /// How many findings, records or grants it is about.
    pub(super) covers: usize,
    pub(super) readers: Readers,
    /// The codes of consequences that the person may not expect, with their leaves. One without leaves
    /// does not apply.
    pub(super) notes: Vec<(NoteCode, Vec<LeafIndex>)>,
    /// Such consequences of a draft of `muniment-sharing`.
    pub(super) warnings: Vec<Warning>,
}

impl Plan {
    pub(super) fn of_draft(draft: Draft, readers: Readers) -> Self {
        Self {
            records: vec![draft.record],
            covers: 1,
            readers,
            notes: Vec::new(),
            warnings: draft.warnings.0,
        }
    }
}

pub(super) fn route<A: Action>() -> Router {
    Router::new().route(&format!("/api/prepare/{}", A::ROUTE), post(prepare::<A>))
}

async fn prepare<A: Action>(
    Extension(console): Shared,
    Extension(staff): Extension<Staff>,
    body: Bytes,
) -> Result<Response, Failure> {
    staff.need(A::ROLE)?;
    let action: A = serde_json::from_slice(&body).map_err(invalid)?;
    console.ensure_certificate_allows(A::ROLE)?;

    // Whatever changes during the plan's reads, or later, counts as unseen.
    let read_point = ReadPoint::read(&console.api.client, console.api.freshness).await?;
    let Plan { records, covers, readers, notes, warnings } = Box::pin(action.plan(&console)).await?;

    let too_many = || {
        Failure::refused(RefusalCode::TooManyRecords, "it needs too many records: choose a shorter period")
    };
    if records.len() > RECORDS_MAX {
        return Err(too_many());
    }

    let warnings = Vec::from_iter(warnings.into_iter().map(WarningJson::of));
    let (waits, outdates) = match &records[..] {
        [record] => (
            Box::pin(needs_two(&console, record)).await?,
            Box::pin(routes_outdated_by(&console, record, None)).await,
        ),
        _ => (false, Vec::new()),
    };

    let at = now();
    let drafted_ms = records.first().and_then(|record| record.occurred_at).map_or(at.0, |time| time.from_ms);
    let tag = console.tag_for_record(&staff.subject, at)?;
    let complete = |record| Record { actor: Some(actor(tag)), occurred_at: Some(Time::at(at)), ..record };
    let batch = console.api.client.prepare_batch(records.into_iter().map(complete)).map_err(refusal)?;

    let write = Write::new(A::ROLE, A::ROUTE, read_point, &batch)
        .drafted_at(drafted_ms)
        .reviewed_as(waits, warnings.clone());
    let id = write.to_id(&console.keys()?, &staff.subject, at)?;
    if id.len() > ID_BYTES_MAX {
        return Err(too_many());
    }

    let notes = notes.into_iter().filter(|(_, leaves)| !leaves.is_empty());
    respond_sorted(&PreparedJson {
        covers,
        notes: notes.map(|(code, leaves)| NoteJson { code, leaves: numbers(&leaves) }).collect(),
        waits,
        ..PreparedJson::new(id, &batch, readers, warnings, outdates)
    })
}

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(rename = "SentPrepared"))]
pub(crate) struct PreparedJson {
    id: String,
    /// In base64.
    records: Vec<String>,
    /// How many findings, records or grants it is about.
    covers: usize,
    readers: Readers,
    notes: Vec<NoteJson>,
    warnings: Vec<WarningJson>,
    /// Whether its confirmation will only make it wait for a second person.
    waits: bool,
    /// The routes of the waiting writes that its record would make outdated.
    outdates: Vec<String>,
}

impl PreparedJson {
    /// The review of a write about one thing.
    pub(super) fn new(
        id: String,
        batch: &Batch,
        readers: Readers,
        warnings: Vec<WarningJson>,
        outdates: Vec<String>,
    ) -> Self {
        Self {
            id,
            records: batch.records.iter().map(|record| STANDARD.encode(&record.bytes)).collect(),
            covers: 1,
            readers,
            notes: Vec::new(),
            warnings,
            waits: false,
            outdates,
        }
    }
}

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
struct NoteJson {
    code: NoteCode,
    leaves: Vec<u64>,
}

/// The file of a pending write has these too.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(super) struct WarningJson {
    pub(super) code: ShownWarningCode,
    leaves: Vec<u64>,
    text: String,
}

impl WarningJson {
    pub(super) fn of(Warning { text, code, leaves }: Warning) -> Self {
        Self {
            code: code.map_or(ShownWarningCode::Unworded, ShownWarningCode::Worded),
            leaves: numbers(&leaves),
            text,
        }
    }
}

fn numbers(leaves: &[LeafIndex]) -> Vec<u64> {
    leaves.iter().map(|leaf| leaf.0).collect()
}

/// Gives a code to what the client or the ledger finds wrong with a record.
pub(super) fn refusal(error: Error) -> Failure {
    let code = match error.reason() {
        Some(Reason::PersonalData) => Code::PersonalData,
        Some(Reason::InvalidRecord) => Code::InvalidText,
        // What the rules check was checked at the review too.
        Some(Reason::ConditionFailed | Reason::DecisionRefused) => Code::Changed,
        Some(Reason::Expired | Reason::ClientClock) => Code::Expired,
        _ => return error.into(),
    };
    Failure::refused(code, error.to_string())
}

/// A person's words on one line, since a record has no line breaks.
pub(super) fn words(text: &str, is_required: bool) -> Result<String, Failure> {
    // Pasted text often has these, which nobody can see and the ledger refuses.
    let is_invisible = |character| {
        matches!(
            character,
            '\u{ad}' | '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}'..='\u{2069}' | '\u{feff}'
        )
    };
    let line = text.replace(is_invisible, "").split_whitespace().collect::<Vec<_>>().join(" ");

    if line.len() > TEXT_BYTES_MAX {
        return Err(Failure::refused(
            Code::LongText,
            format!("the text has over {TEXT_BYTES_MAX} bytes: shorten it"),
        ));
    }
    if is_required && line.is_empty() {
        return Err(Failure::refused(Code::NoText, "give your bureau's reasons"));
    }
    Ok(line)
}

/// As [`words`], for a field with a shorter limit. `code` names the refusal of a longer text.
pub(super) fn short_words(text: &str, bytes_max: usize, code: Code) -> Result<String, Failure> {
    let line = words(text, false).ok().filter(|line| line.len() <= bytes_max);
    line.ok_or_else(|| Failure::refused(code, format!("a text has over {bytes_max} bytes: shorten it")))
}
