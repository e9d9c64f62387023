//! `muniment authorisation`: who may use what.

use clap::{Args, Subcommand};
use muniment_client::Client;
use muniment_core::{LeafIndex, UnixMillis};
use muniment_findings::reports::{Review, ReviewOptions, Terms, grants};
use muniment_findings::{Proof, state_at, stated_state_at};
use muniment_io::{console, now, utc};
use muniment_proto::v1::AuthorisationState;
use serde_json::json;

use super::listing::print_json;
use super::{sheet, view};
use crate::cli::RowsFormat;
use crate::commands::stale;
use crate::exit::Exit;
use crate::options::OutputFormat;
use crate::proto_json;
use crate::rows::{Rows, print_one};
use crate::time_input::first_time;

/// Commands of `muniment authorisation`.
#[derive(Debug, Subcommand)]
pub(crate) enum AuthorisationCommand {
    /// List grants, with their current state and the terms in force where the caller may read them.
    List(ListArguments),
    /// Review the grants: their terms, each side's rows and last use, and which are unused or expiring.
    ///
    /// Only uses that were served, and that the grant's own parties reported, count.
    Review(ReviewArguments),
    /// Show an authorisation's versions, suspensions and revocation.
    Show(ShowArguments),
}

/// Arguments of `muniment authorisation list`.
#[derive(Debug, Args)]
pub(crate) struct ListArguments {
    /// Leaf index to start from.
    #[arg(long, value_name = "LEAF", default_value_t = 0)]
    from: u64,
    /// Maximum number of grants to print. Default: all.
    #[arg(long, value_name = "COUNT")]
    limit: Option<usize>,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = RowsFormat::Table)]
    output: RowsFormat,
}

/// Arguments of `muniment authorisation review`.
#[derive(Debug, Args)]
pub(crate) struct ReviewArguments {
    /// The time of the review, such as 2027-01-01. A day means its start. Default: now.
    #[arg(long, value_name = "TIME", value_parser = first_time)]
    at: Option<UnixMillis>,
    /// Search this many days before it for uses, and mark the grants without one.
    #[arg(long, value_name = "DAYS", default_value_t = ReviewOptions::UNUSED_DAYS, value_parser = clap::value_parser!(u32).range(1..))]
    unused: u32,
    /// Mark the grants that end within this many days after it.
    #[arg(long, value_name = "DAYS", default_value_t = ReviewOptions::EXPIRING_DAYS)]
    expiring: u32,
    /// Read from one node, without proof that no record is missing.
    #[arg(long)]
    unproven: bool,
    /// Output format. For a table and CSV, the summary goes to stderr.
    #[arg(short, long, value_enum, default_value_t = RowsFormat::Table)]
    output: RowsFormat,
}

/// Arguments of `muniment authorisation show`.
#[derive(Debug, Args)]
pub(crate) struct ShowArguments {
    /// Leaf index of the grant.
    #[arg(value_name = "LEAF")]
    leaf: u64,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
}

pub(crate) async fn run(client: &Client, command: AuthorisationCommand) -> anyhow::Result<Exit> {
    match command {
        AuthorisationCommand::List(arguments) => Box::pin(list(client, &arguments)).await,
        AuthorisationCommand::Review(arguments) => Box::pin(review(client, &arguments)).await,
        AuthorisationCommand::Show(arguments) => show(client, &arguments).await,
    }
}

async fn list(client: &Client, arguments: &ListArguments) -> anyhow::Result<Exit> {
    let (all, now) = (grants(&stale::ledger(client, Proof::List)).await?, now());
    let mut rows = Rows::new(&["leaf", "state", "grantor", "grantee", "data_sets", "from", "to"]);
    let selected = all.iter().filter(|(record, _)| record.leaf.0 >= arguments.from);
    for (record, known) in selected.take(arguments.limit.unwrap_or(usize::MAX)) {
        let (state, mut json) =
            (known.as_ref().map_or("not known", |known| state_at(known, now)), view::json(record)?);
        let (mut cells, terms) = (
            vec![record.leaf.to_string(), state.to_owned()],
            known.as_ref().map(|known| Terms::at(known, now)),
        );
        if let Some((known, terms)) = known.as_ref().zip(terms.as_ref()) {
            cells.extend([known.grantor.clone(), known.grantee.clone(), terms.data_sets.join(" ")]);
            cells.extend([utc(UnixMillis(terms.valid_from_ms)), view::end(terms.valid_to_ms.unwrap_or(0))]);
        } else {
            cells.push("(withheld)".to_owned());
            cells.resize(7, String::new());
        }
        (json["state"], json["terms"]) = (state.into(), json!(terms));
        rows.push(cells, json);
    }
    rows.print(arguments.output)?;
    Ok(Exit::Ok)
}

async fn review(client: &Client, arguments: &ReviewArguments) -> anyhow::Result<Exit> {
    let (ledger, at_ms) = (stale::reported(client, arguments.unproven), arguments.at.unwrap_or_else(now).0);
    let options = ReviewOptions { at_ms, unused_days: arguments.unused, expiring_days: arguments.expiring };
    let review = Review::read(&ledger, options).await?.with_counters(ledger).await?;
    if arguments.output == RowsFormat::Json {
        return Ok(print_json(&review).map(|()| Exit::Ok)?);
    }
    sheet::print(&review.table(), arguments.output)?;
    review.summary().iter().try_for_each(console::note)?;
    Ok(Exit::Ok)
}

async fn show(client: &Client, arguments: &ShowArguments) -> anyhow::Result<Exit> {
    let state = client.authorisation(LeafIndex(arguments.leaf), stale::freshness()).await?;
    let now = stated_state_at(&state, now());
    let mut lines = vec![
        ("leaf", state.leaf_index.to_string()),
        ("state", now.to_owned()),
        ("submitter", state.submitter.to_string()),
        ("grantor", state.grantor.clone()),
        ("grantee", state.grantee.clone()),
    ];
    for version in &state.versions {
        let (from, to) = version.valid.map_or((0, 0), |valid| (valid.from_ms, valid.to_ms));
        let text = format!(
            "by leaf {}, valid [{}, {}): {}",
            version.leaf_index,
            utc(UnixMillis(from)),
            view::end(to),
            version.data_sets.join(" ")
        );
        lines.push(("version", text));
    }
    lines.push(("rows used", rows_used(&state)));
    for suspension in &state.suspensions {
        let (from, to) = suspension.period.map_or((0, 0), |period| (period.from_ms, period.to_ms));
        let period = format!("[{}, {})", utc(UnixMillis(from)), view::end(to));
        lines.push(("suspended", format!("by leaf {}, {period}", suspension.leaf_index)));
    }
    if let Some(from) = state.revoked_from_ms {
        lines.push(("revoked", format!("from {}", utc(UnixMillis(from)))));
    }
    let state = proto_json::to_json("muniment.v1.AuthorisationState", &state)?;
    print_one(arguments.output, &lines, &json!({"state": now, "authorisation": state}))?;
    Ok(Exit::Ok)
}

/// Each side's counter beside today's quota. They are one member's word.
pub(super) fn rows_used(state: &AuthorisationState) -> String {
    let current = state.versions.iter().rfind(|it| it.effective_ms <= now().0).or(state.versions.first());
    let quota = current.map(|it| it.quota_rows).filter(|rows| *rows > 0);
    let quota = quota.map_or_else(|| "no quota".to_owned(), |rows| format!("quota {rows} for each"));
    format!(
        "provider {}, consumer {}; {quota} (today's counters, not proven)",
        state.provider_rows, state.consumer_rows
    )
}
