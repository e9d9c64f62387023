//! `muniment tag usage`: who used one person's data.

use std::path::PathBuf;

use clap::Args;
use muniment_admin::Certificate;
use muniment_client::Client;
use muniment_core::v1::{Actor, AuthenticationMethod};
use muniment_core::{BureauNumber, UnixMillis};
use muniment_findings::citizen::{Counts, Lookup, Usage, Use, Values};
use muniment_io::{console, now};
use muniment_reader::act::Consent;
use muniment_reader::corrections::Corrected;
use muniment_reader::words::{MAY_BE_DECIDED, flags, kind_name, time};
use muniment_reader::{Bureaus, Proof, floor};
use serde::Serialize;
use serde_json::Value;

use super::input::Input;
use super::{load_own, unusable};
use crate::cli::{Connection, RowsFormat};
use crate::commands::stale;
use crate::contexts;
use crate::exit::Exit;
use crate::options::OutputFormat;
use crate::rows::{Rows, print_sorted};

#[derive(Debug, Args)]
pub(crate) struct UsageArguments {
    /// The tag key directory of the context's bureau.
    #[arg(long, value_name = "DIR")]
    keys: PathBuf,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
    #[command(flatten)]
    input: Input,
}

#[derive(Serialize)]
struct UsageJson<'a> {
    bureau: u32,
    years: Vec<u16>,
    complete: bool,
    extent: &'a str,
    counts: Counts,
    uses: Vec<UseJson<'a>>,
    not_covered: Vec<GapJson<'a>>,
    may_lack_decisions: bool,
}

#[derive(Serialize)]
struct GapJson<'a> {
    code: &'a str,
    text: &'a str,
}

#[derive(Serialize)]
struct UseJson<'a> {
    #[serde(flatten)]
    stated: &'a Values,
    leaf: u64,
    kind: &'static str,
    reporter: u32,
    reporter_name: String,
    flags: Vec<String>,
    corrections: &'a [Corrected],
    current: &'a Values,
    view: Value,
}

pub(super) async fn run(
    connection: &Connection,
    client: &Client,
    arguments: &UsageArguments,
) -> anyhow::Result<Exit> {
    let person = arguments.input.person()?;
    let keys = load_own(client, &arguments.keys)?;
    let tags = keys.tags(&person).map_err(|error| unusable(&arguments.keys, &error))?;
    let mut years = Vec::from_iter(tags.iter().map(|(year, _)| year.get()));
    years.dedup();

    // The reads that follow the search would show which records are the person's.
    client.keep_to_own_bureau();
    let ledger = stale::ledger(client, Proof::OwnBureau);
    let lookup = Lookup { keys: &keys, person: &person, actor: actor(connection)?, at: now() };
    let usage = Box::pin(lookup.record_and_search(&ledger)).await?;
    if usage.is_scheme_doubtful(&person) {
        console::note(
            "no record has this identifier, and its scheme may be mistyped: compare it with the one in your \
             bureau's mappings, such as cn-id",
        )?;
    }

    let counts = usage.counts();
    let Usage { uses, not_covered: gaps, may_lack_decisions, mut extent, bureaus, .. } = usage;

    let before = client.floor(stale::freshness()).await?;
    if before.0 != 0 && !extent.contains(&floor::in_words(before)) {
        extent = format!("{extent}; {}", floor::in_words(before));
    }

    if arguments.output == OutputFormat::Json {
        print_sorted(&UsageJson {
            bureau: keys.bureau().0,
            years,
            complete: false,
            extent: &extent,
            counts,
            uses: uses.iter().map(|used| to_json(used, &bureaus)).collect(),
            not_covered: gaps.iter().map(|(code, text)| GapJson { code, text }).collect(),
            may_lack_decisions,
        })?;
        return Ok(Exit::Ok);
    }

    let mut rows = Rows::new(&["leaf", "time", "used_by", "source", "what", "purpose", "outcome", "remarks"]);
    uses.iter().for_each(|used| rows.push(cells(used, keys.bureau(), &bureaus), ()));
    rows.print(RowsFormat::Table)?;

    console::result(format_args!("\n{} known to bureau {}, {extent}", in_words(&counts), keys.bureau()))?;
    console::result("Not covered:")?;
    gaps.iter().try_for_each(|(_, text)| console::result(format_args!("- {text}")))?;
    if may_lack_decisions {
        console::result(format_args!("- {MAY_BE_DECIDED}"))?;
    }
    Ok(Exit::Ok)
}

/// A command knows its user only by the context's certificate.
fn actor(connection: &Connection) -> anyhow::Result<Actor> {
    let Certificate { role_name, name, .. } = Certificate::read(&contexts::certificate(connection)?)?;

    Ok(Actor {
        system: format!("certificate:{role_name}/{name}"),
        authentication: AuthenticationMethod::Certificate.into(),
        ..Actor::default()
    })
}

fn in_words(&Counts { uses, checks, attempts }: &Counts) -> String {
    let counted = |count: usize, noun: &str| format!("{count} {noun}{}", if count == 1 { "" } else { "s" });

    let mut parts = vec![counted(uses, "use")];
    parts.extend((checks > 0).then(|| counted(checks, "licence check")));
    parts.extend((attempts > 0).then(|| counted(attempts, "refused or failed request")));
    parts.join(", ")
}

fn to_json<'a>(Use { record, view, stated, current }: &'a Use, bureaus: &Bureaus) -> UseJson<'a> {
    UseJson {
        stated,
        leaf: record.leaf.0,
        kind: kind_name(record.stub.kind),
        reporter: record.stub.submitter.0,
        reporter_name: bureaus.name(record.stub.submitter),
        flags: flags(record.stub.verdict),
        corrections: &view.corrections,
        current,
        view: view.to_json(bureaus),
    }
}

fn cells(Use { record, view, current, .. }: &Use, own: BureauNumber, bureaus: &Bureaus) -> Vec<String> {
    let joined = |mut parts: Vec<String>| {
        parts.retain(|part| !part.is_empty());
        parts.dedup();
        parts.join("; ")
    };

    let reporter = record.stub.submitter;
    let mut remarks = Vec::new();
    remarks.extend((reporter != own).then(|| format!("reported by {}", bureaus.name(reporter))));
    remarks.push(flags(record.stub.verdict).join(" "));
    remarks.extend(view.corrections.iter().map(|correction| format!("corrected {correction}")));
    remarks.extend(view.in_words(bureaus));

    let (_, consent) = view.consent.map(Consent::in_words).unwrap_or_default();
    vec![
        record.leaf.to_string(),
        time(UnixMillis(current.from_ms)),
        current.used_by.clone(),
        current.source.clone(),
        current.what.clone(),
        joined(vec![current.purpose.clone(), current.matter.clone()]),
        joined(vec![current.outcome.clone(), consent.to_owned()]),
        joined(remarks),
    ]
}
