//! `muniment calendar`: the working days by which replies fall due.

use chrono::{Datelike as _, Local};
use clap::{Args, Subcommand, value_parser};
use muniment_client::{Client, LedgerRecord};
use muniment_core::v1::record::Body;
use muniment_sharing::calendar::Exceptions;
use serde::Serialize;

use super::sharing::{Lines, Writing, open};
use crate::exit::Exit;
use crate::failure;
use crate::options::OutputFormat;
use crate::rows::print_one;

#[derive(Debug, Subcommand)]
pub(crate) enum CalendarCommand {
    /// Propose a year's whole calendar. Requires an administrator's certificate.
    Propose(ProposeArguments),
    /// Show the calendar that is in force for a year.
    Show(ShowArguments),
}

#[derive(Debug, Args)]
pub(crate) struct ProposeArguments {
    /// The year.
    #[arg(value_parser = value_parser!(i32).range(1970..=9999))]
    year: i32,
    /// A day off such as 01-01, or a range such as 10-01..10-07. May be repeated. Weekends are added.
    #[arg(long = "holiday", value_name = "DAYS", required_unless_present = "working")]
    holidays: Vec<String>,
    /// A Saturday or Sunday that is a working day. May be repeated.
    #[arg(long, value_name = "DAYS")]
    working: Vec<String>,
    #[command(flatten)]
    writing: Writing,
}

#[derive(Debug, Args)]
pub(crate) struct ShowArguments {
    /// The year. Default: this year.
    #[arg(value_parser = value_parser!(i32).range(1970..=9999))]
    year: Option<i32>,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
}

pub(crate) async fn run(client: &Client, command: CalendarCommand) -> anyhow::Result<Exit> {
    match command {
        CalendarCommand::Propose(arguments) => propose(client, arguments).await,
        CalendarCommand::Show(arguments) => show(client, arguments).await,
    }
}

async fn propose(client: &Client, arguments: ProposeArguments) -> anyhow::Result<Exit> {
    let ProposeArguments { year, holidays, working, writing } = arguments;
    let sharing = open(client, false).await?;
    let draft = sharing.propose_calendar(year, &Exceptions { holidays, working }).await?;

    let mut lines = Lines::new();
    if let Some(Body::CalendarAdopted(proposed)) = &draft.record.body {
        lines.push(("calendar", format!("{year}, version {}", proposed.version)));
        lines.extend(in_words(&Exceptions::of(proposed)));
    }
    lines.push(("in force", "once a majority has approved it: see `muniment proposal list`".to_owned()));

    writing.write(&sharing, "proposal", draft, lines).await
}

#[derive(Serialize)]
struct CalendarJson {
    year: i32,
    version: Option<u32>,
    holidays: Vec<String>,
    working: Vec<String>,
}

async fn show(client: &Client, arguments: ShowArguments) -> anyhow::Result<Exit> {
    let year = arguments.year.unwrap_or_else(|| Local::now().year());
    let calendar = open(client, false).await?.calendar().await?;
    let basis = calendar.basis(year);
    let exceptions = calendar.exceptions(year);

    let mut lines = vec![("calendar", basis.to_string())];
    lines.extend(in_words(&exceptions));

    let Exceptions { holidays, working } = exceptions;
    print_one(arguments.output, &lines, &CalendarJson { year, version: basis.version, holidays, working })?;
    Ok(Exit::Ok)
}

/// The days that a proposal would change, if it is about a calendar. A failed read must not prevent a vote.
pub(super) async fn changes(client: &Client, proposal: &LedgerRecord) -> Vec<String> {
    let body = proposal.record.as_ref().and_then(|record| record.body.as_ref());
    let Some(Body::CalendarAdopted(proposed)) = body else { return Vec::new() };

    let read = async { anyhow::Ok(open(client, false).await?.calendar().await?) };
    match Box::pin(read).await {
        Ok(calendar) => calendar.changes(proposed),
        Err(error) => {
            vec![format!("cannot compare with the calendar in force: {}", failure::message(&error))]
        }
    }
}

pub(super) fn in_words(exceptions: &Exceptions) -> Lines {
    let holidays = exceptions.holidays.iter().map(|days| ("holiday", days.clone()));
    let working = exceptions.working.iter().map(|day| ("working", day.clone()));
    let weekends = if exceptions.working.is_empty() { "off" } else { "otherwise off" };

    holidays.chain(working).chain([("weekends", weekends.to_owned())]).collect()
}
