//! `muniment record explain`: the rules behind a record's flags, and the authorisation version that applied,
//! with its period and leaf.

mod versions;

use muniment_client::{Client, Error, LedgerRecord};
use muniment_core::v1::Question;
use muniment_core::{Flag, Kind, LeafIndex, Reason, UnixMillis};
use muniment_io::utc;
use muniment_proto::record_filter::RecordName;
use muniment_reader::{Bureaus, Proof, Source as _};
use serde::Serialize;
use serde_json::Value;

use self::versions::{Claim, InForce, VersionJson};
use super::super::view::{cited, meaning};
use super::super::{view, views};
use super::{ExplainArguments, disclosures};
use crate::commands::authorisation::rows_used;
use crate::commands::stale;
use crate::exit::Exit;
use crate::rows::print_one;

#[derive(Serialize)]
struct ExplanationJson<'a> {
    leaf: u64,
    kind: &'static str,
    occurred_at_ms: u64,
    accepted_at_ms: u64,
    rules: u8,
    flags: Vec<FlagJson>,
    verdict_bits: u64,
    licence_caveat: Option<&'static str>,
    withheld: bool,
    cited: Option<u64>,
    authorisation: Option<AuthorisationJson>,
    later: Vec<view::RecordJson>,
    other_reports: Option<OtherReportsJson>,
    #[serde(flatten)]
    meaning: views::MeaningJson<'a>,
}

#[derive(Serialize)]
struct FlagJson {
    code: &'static str,
    meaning: &'static str,
}

#[derive(Serialize)]
struct OtherReportsJson {
    count: usize,
    leaves: Vec<u64>,
}

#[derive(Serialize)]
#[serde(untagged)]
enum AuthorisationJson {
    Unread {
        leaf: u64,
        error: Option<&'static str>,
    },
    Read {
        leaf: u64,
        in_force: Option<VersionJson>,
        also_in_force: Vec<VersionJson>,
        revoked_by: Option<u64>,
        state: Value,
    },
}

pub(super) async fn explain(client: &Client, arguments: &ExplainArguments) -> anyhow::Result<Exit> {
    let name = RecordName::Leaf(LeafIndex(arguments.leaf));
    let record = client.get(name, stale::freshness()).await?;
    let stub = &record.stub;
    let known: Vec<Flag> = stub.verdict.flags().collect();
    let claim = Claim::of(&record);
    let occurred = match claim.last_instant > claim.first_instant {
        true => format!("between {} and {}", utc(claim.first_instant), utc(claim.last_instant)),
        false => view::occurred_at(stub),
    };

    let mut lines = vec![
        ("leaf", format!("{}, {}", record.leaf, view::kind_name(stub.kind))),
        ("occurred at", occurred),
        ("accepted at", utc(stub.accepted_at)),
        ("judged", view::judged(stub, record.record.as_ref())),
    ];

    let read = Box::pin(views::of_record(client, &record)).await?;
    let current = read.as_ref().and_then(|(view, _)| view.current(&record));
    let first_cited = record.record.as_ref().and_then(cited);
    let recited = current.and_then(cited).filter(|leaf| Some(*leaf) != first_cited);

    let is_rechecked = read.as_ref().is_some_and(|(view, _)| view.rechecked.is_some());
    let when = if is_rechecked { " (when it was reported)" } else { "" };
    for flag in &known {
        lines.push(("rule", format!("{}: {}{when}", flag.code(), meaning(*flag))));
    }
    if view::flags(stub.verdict).is_empty() {
        lines.push(("rule", format!("no checked rule was violated{when}")));
    }
    lines.extend(view::licence_caveat(stub.kind, stub.verdict).map(|text| ("licence", text.to_owned())));

    let authorisation = match first_cited {
        Some(leaf) => Some(explain_authorisation(client, leaf, &claim, &mut lines).await?),
        None => {
            let why = if record.is_withheld() { "the body is withheld" } else { "none is cited" };
            lines.push(("authorisation", format!("{why}{when}")));
            None
        }
    };
    if let Some(leaf) = recited {
        let order = if leaf > record.leaf { ", which is later than this report" } else { "" };
        lines.push(("now cites", format!("leaf {leaf}{order}: see `muniment authorisation show {leaf}`")));
    }

    let other_reports = match &read {
        Some((_, bureaus)) => {
            Some(Box::pin(explain_other_reports(client, &record, bureaus, &mut lines)).await?)
        }
        None => None,
    };

    let mut later = disclosures::of(client, &record).await?;
    lines.extend(later.iter().filter_map(disclosures::in_words).map(|text| ("disclosed", text)));
    for correction in read.iter().flat_map(|(view, _)| &view.corrections) {
        later.push(client.get(RecordName::Leaf(LeafIndex(correction.leaf)), stale::freshness()).await?);
    }
    later.sort_by_key(|record| record.leaf);

    let json = ExplanationJson {
        leaf: record.leaf.0,
        kind: view::kind_name(stub.kind),
        occurred_at_ms: stub.occurred_at.0,
        accepted_at_ms: stub.accepted_at.0,
        rules: stub.rules.0,
        flags: known.iter().map(|flag| FlagJson { code: flag.code(), meaning: meaning(*flag) }).collect(),
        verdict_bits: stub.verdict.0,
        licence_caveat: view::licence_caveat(stub.kind, stub.verdict),
        withheld: record.is_withheld(),
        cited: first_cited.map(|leaf| leaf.0),
        authorisation,
        later: later.iter().map(view::json).collect::<anyhow::Result<_>>()?,
        other_reports,
        meaning: views::describe(read.as_ref(), &mut lines),
    };
    print_one(arguments.output, &lines, &json)?;
    Ok(Exit::Ok)
}

/// Lists the other reports of the record's exchange ID, also those that are too far away in time to be paired.
async fn explain_other_reports(
    client: &Client,
    record: &LedgerRecord,
    bureaus: &Bureaus,
    lines: &mut Vec<(&'static str, String)>,
) -> anyhow::Result<OtherReportsJson> {
    let (latest, count) = views::other_reports(client, record).await?;

    if count > latest.len() {
        lines.push((
            "same ID",
            format!("{} earlier reports: see `muniment query --exchange`", count - latest.len()),
        ));
    }
    for LedgerRecord { leaf, stub, .. } in &latest {
        let submitter = bureaus.label(stub.submitter.0);
        lines.push((
            "same ID",
            format!("leaf {leaf}, which {submitter} reported for {}", view::occurred_at(stub)),
        ));
    }

    Ok(OtherReportsJson { count, leaves: latest.iter().map(|other| other.leaf.0).collect() })
}

/// Describes the authorisation's state at the time of the record's action.
async fn explain_authorisation(
    client: &Client,
    leaf: LeafIndex,
    claim: &Claim,
    lines: &mut Vec<(&'static str, String)>,
) -> anyhow::Result<AuthorisationJson> {
    let state = match client.authorisation(leaf, stale::freshness()).await {
        Ok(state) => state,
        Err(error) if matches!(error.reason(), Some(Reason::NotFound | Reason::NotPermitted)) => {
            lines.push(("authorisation", format!("leaf {leaf}: {}", error_text(&error))));
            return Ok(AuthorisationJson::Unread { leaf: leaf.0, error: error.reason().map(Reason::name) });
        }
        Err(error) => return Err(error.into()),
    };
    lines.push(("authorisation", format!("leaf {leaf}: {} to {}", state.grantor, state.grantee)));

    let versions = Box::pin(claim.versions(client, &state)).await?;
    lines.extend(versions.iter().rev().flat_map(InForce::lines));
    if versions.len() > 1 {
        lines.push(("judged by", "whichever of these versions covers the use best".to_owned()));
    }

    lines.push(("rows used", rows_used(&state)));
    for suspension in &state.suspensions {
        let (from, to) = suspension.period.map_or((0, 0), |period| (period.from_ms, period.to_ms));
        let by = suspension.leaf_index;
        lines.push(("suspended", format!("by leaf {by}, [{}, {})", utc(UnixMillis(from)), view::end(to))));
    }

    let revoked_by = match state.revoked_from_ms {
        Some(from) => {
            let by = revocation(client, leaf).await?;
            let text = by.map_or_else(|| "a leaf that is withheld".to_owned(), |by| format!("leaf {by}"));
            lines.push(("revoked", format!("by {text}, from {}", utc(UnixMillis(from)))));
            by
        }
        None => None,
    };

    Ok(AuthorisationJson::Read {
        leaf: leaf.0,
        in_force: versions.first().map(InForce::json),
        also_in_force: versions.iter().skip(1).map(InForce::json).collect(),
        revoked_by: revoked_by.map(|leaf| leaf.0),
        state: crate::proto_json::to_json("muniment.v1.AuthorisationState", &state)?,
    })
}

fn error_text(error: &Error) -> String {
    match error {
        Error::Refused(refusal) => format!("{}: {}", refusal.report.reason, refusal.report.message),
        other => other.to_string(),
    }
}

/// Finds the record that revoked an authorisation. The authorisation's state has only the time, not the leaf.
async fn revocation(client: &Client, authorisation: LeafIndex) -> anyhow::Result<Option<LeafIndex>> {
    let question = Question {
        authorisations: vec![authorisation.0],
        kinds: vec![Kind::AuthorisationRevoked.number().into()],
        ..Question::default()
    };

    let mut first = None;
    let mut keep_first = |record: &LedgerRecord| {
        first.get_or_insert(record.leaf);
        Ok(())
    };
    stale::ledger(client, Proof::List).scan(question, &mut keep_first).await?;

    Ok(first)
}
