//! `muniment finding`: what is established or claimed about a bureau, and its replies.

mod reply;
mod watch;

use std::ops::Range;
use std::path::Path;

use clap::builder::{PossibleValuesParser, TypedValueParser};
use clap::{Args, Subcommand};
use muniment_client::Client;
use muniment_core::follow_up::Answer;
use muniment_core::{BureauNumber, LeafIndex, UnixMillis};
use muniment_findings::reports::{Entry, Findings, Selection};
use muniment_findings::{Bureaus, FindingType, Reader, Standing};
use muniment_io::{UsageError, console};

use self::reply::ReplyArguments;
use self::watch::WatchArguments;
use super::listing::print_json;
use super::period::between;
use super::report::period_in_words;
use super::{sheet, stale};
use crate::cli::RowsFormat;
use crate::exit::Exit;
use crate::time_input::{first_time, last_time};

/// Commands of `muniment finding`.
#[derive(Debug, Subcommand)]
pub(crate) enum FindingCommand {
    /// List the findings that concern your bureau, in the order in which the ledger accepted their records.
    ///
    /// A fact comes from the bureau's own word or a supervisor's decision. A claim rests on another bureau's
    /// word, and names it. A fact that a correction removed or moved is listed as corrected away.
    List(ListArguments),
    /// Accept findings or a case. A claim then becomes a fact about your bureau.
    Accept(ReplyArguments),
    /// Explain findings or a case. Your text is shown beside their records.
    Explain(ReplyArguments),
    /// Deny findings or a case. One record can deny a flood of claims.
    Deny(ReplyArguments),
    /// Serve your bureau's unanswered findings and cases as Prometheus metrics, until it is stopped.
    Watch(WatchArguments),
}

/// The options that select findings.
#[derive(Debug, Args)]
pub(crate) struct Filters {
    /// Select findings whose record, correction or decision was accepted at or after TIME, such as 2026-12,
    /// and halves that have gone missing since then. The time that a record claims does not matter.
    #[arg(long, value_name = "TIME", value_parser = first_time)]
    since: Option<UnixMillis>,
    /// Select findings whose record, correction or decision was accepted before TIME.
    #[arg(long, value_name = "TIME", value_parser = last_time)]
    until: Option<UnixMillis>,
    /// Select this bureau's claims.
    #[arg(long, value_name = "BUREAU")]
    claimant: Option<String>,
    /// Select this type. May be repeated.
    #[arg(long = "type", value_name = "TYPE", value_parser = one_of(&FindingType::ALL, FindingType::name))]
    types: Vec<FindingType>,
    /// Select this standing. May be repeated.
    #[arg(long = "standing", value_name = "STANDING", value_parser = one_of(&Standing::ALL, Standing::name))]
    standings: Vec<Standing>,
}

impl Filters {
    fn period(&self) -> anyhow::Result<Range<UnixMillis>> {
        Ok(between(self.since, self.until)?)
    }

    fn selection(self, bureaus: &Bureaus) -> Result<Selection, UsageError> {
        let claimant = self.claimant.map(|name| bureaus.find(&name)).transpose()?;
        Ok(Selection { claimant, types: self.types, standings: self.standings, ..Selection::default() })
    }
}

/// Arguments of `muniment finding list`.
#[derive(Debug, Args)]
pub(crate) struct ListArguments {
    #[command(flatten)]
    filters: Filters,
    /// Select the claims and misuses that await a reply.
    #[arg(long)]
    unanswered: bool,
    /// List what concerns this bureau instead, as far as you may read it.
    #[arg(long, value_name = "BUREAU")]
    bureau: Option<String>,
    /// List all findings that you may read, also those about names without an owner.
    #[arg(long, conflicts_with = "bureau")]
    all: bool,
    /// Read from one node, without proof that no record is missing.
    #[arg(long)]
    unproven: bool,
    /// Output format. The summary goes to stderr.
    #[arg(short, long, value_enum, default_value_t = RowsFormat::Table)]
    output: RowsFormat,
}

/// Parses one of some values by its name, with hyphens.
pub(super) fn one_of<T: Copy + Send + Sync + 'static>(
    all: &'static [T],
    name: fn(T) -> &'static str,
) -> impl TypedValueParser<Value = T> {
    let label = move |value: &T| name(*value).replace('_', "-");
    let labels = all.iter().map(|value| &*label(value).leak());
    PossibleValuesParser::new(labels)
        .try_map(move |text| all.iter().find(|it| label(it) == text).copied().ok_or("unknown"))
}

/// `import_key` is a file of the context, beside which others may be kept.
pub(crate) async fn run(client: &Client, import_key: &Path, command: FindingCommand) -> anyhow::Result<Exit> {
    match command {
        FindingCommand::List(arguments) => Box::pin(list(client, arguments)).await,
        FindingCommand::Accept(arguments) => Box::pin(reply::run(client, Answer::Accept, arguments)).await,
        FindingCommand::Explain(arguments) => Box::pin(reply::run(client, Answer::Explain, arguments)).await,
        FindingCommand::Deny(arguments) => Box::pin(reply::run(client, Answer::Deny, arguments)).await,
        FindingCommand::Watch(arguments) => Box::pin(watch::run(client, import_key, arguments)).await,
    }
}

async fn list(client: &Client, arguments: ListArguments) -> anyhow::Result<Exit> {
    let ListArguments { filters, unanswered, bureau, all, unproven, output } = arguments;
    let (period, ledger) = (filters.period()?, stale::reported(client, unproven));
    let mut reader = Reader::open(&ledger, UnixMillis(0)).await?;
    let bureau =
        bureau.map(|name| reader.bureaus.find(&name)).transpose()?.or(client.bureau().filter(|_| !all));
    if bureau.is_none() && !all {
        return Err(UsageError("the context has no bureau: add --bureau or --all".to_owned()).into());
    }
    let selection = Selection { bureau, unanswered, ..filters.selection(&reader.bureaus)? };
    let found = Findings::of_acceptance(&mut reader, &period, &selection).await?;
    let bureaus = &found.bureaus;
    if output == RowsFormat::Json {
        print_json(&found.list())?;
    } else {
        sheet::print_each(Entry::COLUMNS, |visit| found.each(|entry| visit(entry.cells(bureaus))), output)?;
    }
    let whom = bureau.map_or_else(|| "anybody".to_owned(), |it| bureaus.label(it.0));
    console::note(format_args!(
        "question: findings that concern {whom}, accepted {}",
        period_in_words(&period)
    ))?;
    console::note(format_args!("from {}", found.basis))?;
    bureau.into_iter().try_for_each(|bureau| note_cases(&reader, bureau, &[]))?;
    Ok(Exit::Ok)
}

/// Says which cases against a bureau await a reply, other than those that it has just `answered`.
fn note_cases(reader: &Reader<'_>, bureau: BureauNumber, answered: &[LeafIndex]) -> std::io::Result<()> {
    let waiting = reader
        .cases()
        .filter(|it| it.accused() == Some(bureau) && it.awaits_reply() && !answered.contains(&it.leaf));
    let waiting: Vec<String> = waiting.map(|it| format!("{} ({})", it.leaf, it.state.name())).collect();
    if waiting.is_empty() {
        return Ok(());
    }
    console::note(format_args!(
        "cases that await a reply of their own: {}; see `muniment case show`",
        waiting.join(", ")
    ))
}
