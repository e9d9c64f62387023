//! `muniment finding`: what the records show about a bureau, and its replies.

mod list;
mod reply;
pub(super) mod watch;

use std::ops::Range;
use std::path::Path;

use clap::builder::{PossibleValuesParser, TypedValueParser};
use clap::{Args, Subcommand};
use muniment_client::Client;
use muniment_core::follow_up::Answer;
use muniment_core::{BureauNumber, LeafIndex, UnixMillis};
use muniment_findings::reports::Selection;
use muniment_findings::{AwaitingCase, FindingType};
use muniment_io::{UsageError, console, now};
use muniment_reader::Bureaus;

use self::list::ListArguments;
use self::reply::ReplyArguments;
use self::watch::WatchArguments;
use super::period::between;
use crate::cli::Connection;
use crate::exit::Exit;
use muniment_reader::time_input::{first_time, last_time};

#[derive(Debug, Subcommand)]
pub(crate) enum FindingCommand {
    /// List the findings that concern your bureau, in the order in which the ledger accepted their records.
    ///
    /// A finding is open until the bureau explains or denies it, which makes it answered. Only the bureau's
    /// acceptance or a supervisor's decision makes it established. It is cleared if the records now show nothing
    /// wrong, or a supervisor has dismissed it.
    List(ListArguments),
    /// Accept findings or a case. That establishes them, or confirms an acceptance after a change.
    Accept(ReplyArguments),
    /// Explain findings or a case. Your text is shown beside their records.
    Explain(ReplyArguments),
    /// Deny findings or a case. One record can deny a flood of findings.
    Deny(ReplyArguments),
    /// Keep a store current, and serve your bureau's findings, cases and owed replies as Prometheus metrics.
    ///
    /// With a store, it reads each record once, and lists and reports take their results from there. It runs until
    /// it is stopped, and waits out outages. It exits with 3 if the ledger contradicts the store or a proof.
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
    /// Select the findings that rest on this other bureau's word.
    #[arg(long, value_name = "BUREAU")]
    claimant: Option<String>,
    /// Select this type. May be repeated.
    #[arg(long = "type", value_name = "TYPE", value_parser = one_of(&FindingType::ALL, FindingType::name))]
    types: Vec<FindingType>,
}

impl Filters {
    fn period(&self) -> anyhow::Result<Range<UnixMillis>> {
        Ok(between(self.since, self.until)?)
    }

    fn selection(&self, bureaus: &Bureaus) -> Result<Selection, UsageError> {
        let claimant = self.claimant.as_ref().map(|name| bureaus.find(name)).transpose()?;
        Ok(Selection { claimant, types: self.types.clone(), ..Selection::default() })
    }
}

/// Parses one of some values by its name, with hyphens.
pub(super) fn one_of<T: Copy + Send + Sync + 'static>(
    all: &'static [T],
    name: fn(T) -> &'static str,
) -> impl TypedValueParser<Value = T> {
    let label = move |value: &T| name(*value).replace('_', "-");
    let labels = all.iter().map(|value| &*label(value).leak());
    PossibleValuesParser::new(labels)
        .try_map(move |text| all.iter().find(|value| label(value) == text).copied().ok_or("unknown"))
}

/// `import_key` is a file of the context, beside which others may be kept.
pub(crate) async fn run(
    connection: &Connection,
    client: &Client,
    import_key: &Path,
    command: FindingCommand,
) -> anyhow::Result<Exit> {
    match command {
        FindingCommand::List(arguments) => Box::pin(list::run(connection, client, arguments)).await,
        FindingCommand::Accept(arguments) => {
            Box::pin(reply::run(connection, client, Answer::Accept, arguments)).await
        }
        FindingCommand::Explain(arguments) => {
            Box::pin(reply::run(connection, client, Answer::Explain, arguments)).await
        }
        FindingCommand::Deny(arguments) => {
            Box::pin(reply::run(connection, client, Answer::Deny, arguments)).await
        }
        FindingCommand::Watch(arguments) => {
            Box::pin(watch::run(connection, client, import_key, arguments)).await
        }
    }
}

/// Says which cases against a bureau await a reply, other than those that it has just `answered`.
fn note_cases(cases: &[AwaitingCase], bureau: BureauNumber, answered: &[LeafIndex]) -> std::io::Result<()> {
    let waiting = cases.iter().filter(|case| case.accused == bureau.0 && !answered.contains(&case.leaf));
    let waiting: Vec<String> =
        waiting.map(|case| format!("{} ({})", case.leaf, case.state(now()).name())).collect();
    if waiting.is_empty() {
        return Ok(());
    }
    console::note(format_args!(
        "cases that await a reply of their own: {}; see `muniment case show`",
        waiting.join(", ")
    ))
}
