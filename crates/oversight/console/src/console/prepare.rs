//! The first step of every write: build its records, and show them to the person.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Instant;

use axum::extract::State;
use axum::response::Response;
use axum::routing::post;
use axum::{Extension, Router};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use muniment_client::{Dossier, Error};
use muniment_core::v1::{Record, Time};
use muniment_core::{Hash, LeafIndex, Reason};
use muniment_findings::RefusalCode;
use muniment_io::now;
use muniment_sharing::{Draft, Warning, WarningCode};
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::access::Staff;
use super::actor::actor;
use super::drafts::{Outcome, Write};
use super::settings::Role;
use super::{Console, Shared};
use crate::api::respond_sorted;
use crate::failure::{Code, Failure, invalid};
use crate::random;
use crate::sharing::last_leaf;

/// It leaves room for the fixed beginning of a reply or a case.
const TEXT_BYTES_MAX: usize = 1_900;
/// So many records with the longest text fit into one batch.
const RECORDS_MAX: usize = 256;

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
    Retracts,
    Corrected,
    Uncovered,
    Answered,
    CaseClosed,
    CaseAnswered,
    LeftOut,
}

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "snake_case")]
enum ShownWarningCode {
    /// The warning has only its English text.
    Unworded,
    #[serde(untagged)]
    Worded(WarningCode),
}

/// What a write would record.
pub(super) struct Plan {
    /// Without an actor or a time.
    pub(super) records: Vec<Record>,
    pub(super) about: BTreeSet<LeafIndex>,
    pub(super) readers: Readers,
    /// The codes of consequences that the person may not expect, with their leaves. One without leaves
    /// does not apply.
    pub(super) notes: Vec<(NoteCode, Vec<LeafIndex>)>,
    /// Such consequences of a draft of `muniment-sharing`.
    pub(super) warnings: Vec<Warning>,
    /// The replies and closings that it was drafted against. `None` if the ledger's own checks suffice.
    pub(super) history: Option<BTreeSet<LeafIndex>>,
}

impl Plan {
    /// `about` has the entries, applications or grants for which no other prepared write may be confirmed too.
    pub(super) fn of_draft(
        draft: Draft,
        about: impl IntoIterator<Item = LeafIndex>,
        readers: Readers,
    ) -> Self {
        Self {
            records: vec![draft.record],
            about: about.into_iter().collect(),
            readers,
            notes: Vec::new(),
            warnings: draft.warnings.0,
            history: None,
        }
    }
}

pub(super) fn route<A: Action>() -> Router<Arc<Console>> {
    Router::new().route(&format!("/api/prepare/{}", A::ROUTE), post(prepare::<A>))
}

async fn prepare<A: Action>(
    State(console): Shared,
    Extension(staff): Extension<Staff>,
    body: Bytes,
) -> Result<Response, Failure> {
    staff.need(A::ROLE)?;
    let action: A = serde_json::from_slice(&body).map_err(invalid)?;

    let Plan { records, about, readers, notes, warnings, history } = Box::pin(action.plan(&console)).await?;
    if records.len() > RECORDS_MAX {
        return Err(Failure::refused(
            RefusalCode::TooManyRecords,
            "it needs too many records: choose a shorter period",
        ));
    }

    let at = now();
    let tag =
        console.tag(&staff.subject, at).map_err(|error| Failure::refused(Code::NoKey, error.to_string()))?;
    let complete = |record| Record { actor: Some(actor(tag)), occurred_at: Some(Time::at(at)), ..record };
    let batch = console.api.client.prepare_batch(records.into_iter().map(complete)).map_err(refusal)?;

    let id = Hash(random()?).to_string();
    let notes = notes.into_iter().filter(|(_, leaves)| !leaves.is_empty());
    let shown = PreparedJson {
        id: id.clone(),
        records: batch.records.iter().map(|record| STANDARD.encode(&record.bytes)).collect(),
        covers: about.len(),
        readers,
        notes: notes.map(|(code, leaves)| NoteJson { code, leaves: numbers(&leaves) }).collect(),
        warnings: warnings.into_iter().map(WarningJson::of).collect(),
    };

    let outcome = Outcome::Nothing.into();
    let write =
        Write { subject: staff.subject, role: A::ROLE, route: A::ROUTE, about, history, batch, outcome };
    console.drafts.lock().add(id, write, Instant::now());
    respond_sorted(&shown)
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
}

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
struct NoteJson {
    code: NoteCode,
    leaves: Vec<u64>,
}

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
struct WarningJson {
    code: ShownWarningCode,
    leaves: Vec<u64>,
    text: String,
}

impl WarningJson {
    fn of(Warning { text, code, leaves }: Warning) -> Self {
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

/// Fails if a thing has a later record than the one that the person saw. A form would otherwise undo that change.
pub(super) fn check_seen(dossier: &Dossier, seen: u64) -> Result<(), Failure> {
    if last_leaf(dossier) == seen {
        return Ok(());
    }
    Err(Failure::refused(Code::Changed, "it has changed since it was shown"))
}

/// Gives a code to what the client or the ledger finds wrong with a record.
pub(super) fn refusal(error: Error) -> Failure {
    let code = match error.reason() {
        Some(Reason::PersonalData) => Code::PersonalData,
        Some(Reason::InvalidRecord) => Code::InvalidText,
        // What the rules check was checked at the review too.
        Some(Reason::DecisionRefused) => Code::Changed,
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
