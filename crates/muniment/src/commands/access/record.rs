//! `muniment access record`: one side's report of an access.

use clap::{Args, ValueEnum};
use muniment_client::Client;
use muniment_core::Verdict;
use muniment_core::v1::record::Body;
use muniment_core::v1::{Actor, Outcome, Record, Side};
use muniment_reader::search::Spellings;
use muniment_sharing::access::TypedAccess;
use muniment_sharing::correction::span_in_words;

use super::arguments::AccessArguments;
use super::describe;
use crate::commands::flags_in_words;
use crate::commands::sharing::{Lines, Starting, Writing, open};
use crate::exit::Exit;

/// The actor of a report without `--system`. Every fact must name one.
pub(super) const DEFAULT_SYSTEM: &str = "system:command-line";

#[derive(Debug, Args)]
pub(crate) struct RecordArguments {
    /// The ID of the request. Both sides must give the same, or their reports are not paired.
    #[arg(long, value_name = "ID", value_parser = Spellings::of_exchange)]
    exchange: Spellings,
    #[command(flatten)]
    access: AccessArguments,
    /// The number of rows that were returned. Needed if the grant has a quota and the request succeeded.
    #[arg(long, value_name = "COUNT")]
    rows: Option<u64>,
    /// How the request ended.
    #[arg(long, value_enum, default_value_t = Ending::Succeeded)]
    outcome: Ending,
    /// Record it even if it looks like a mistake, such as a purpose that resembles a granted one.
    #[arg(long)]
    as_typed: bool,
    #[command(flatten)]
    starting: Starting,
    #[command(flatten)]
    writing: Writing,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Ending {
    Succeeded,
    Refused,
    Failed,
}

pub(super) async fn run(client: &Client, arguments: RecordArguments) -> anyhow::Result<Exit> {
    let mut typed = TypedAccess {
        exchange: arguments.exchange.0[0].clone(),
        rows: arguments.rows,
        outcome: match arguments.outcome {
            Ending::Succeeded => Outcome::Succeeded,
            Ending::Refused => Outcome::Refused,
            Ending::Failed => Outcome::Failed,
        },
        as_typed: arguments.as_typed,
        ..arguments.access.into()
    };
    typed.actor.get_or_insert_with(|| Actor { system: DEFAULT_SYSTEM.to_owned(), ..Actor::default() });

    let sharing = open(client, arguments.starting.unlisted).await?;
    let (mut draft, verdict) = Box::pin(sharing.report_access(typed)).await?;
    arguments.starting.apply_to(&sharing, &mut draft)?;

    let lines = in_words(&draft.record, verdict);
    arguments.writing.write(&sharing, "leaf", draft, lines).await
}

fn in_words(record: &Record, verdict: Option<Verdict>) -> Lines {
    let Some(Body::AccessExecuted(access)) = &record.body else { return Lines::new() };
    let side = if access.side() == Side::Consumer { "consumer" } else { "provider" };
    let unchecked = || "not checked beforehand: your bureau may not read the grant".to_owned();

    vec![
        ("access", describe(access)),
        ("exchange", format!("{}, reported by the {side}", access.exchange)),
        ("outcome", access.outcome().as_str_name().trim_start_matches("OUTCOME_").to_lowercase()),
        ("occurred", span_in_words(record.occurred_at.unwrap_or_default())),
        ("flags", verdict.map_or_else(unchecked, flags_in_words)),
    ]
}
