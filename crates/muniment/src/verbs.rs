//! The verbs that call a ledger, all over `muniment-client`.

pub(crate) mod access;
pub(crate) mod audit;
pub(crate) mod authorisation;
pub(crate) mod bureau;
pub(crate) mod checkpoint;
pub(crate) mod cluster;
pub(crate) mod context;
mod corrected;
pub(crate) mod corrections;
pub(crate) mod explore;
pub(crate) mod flag;
pub(crate) mod key;
pub(crate) mod licence;
pub(crate) mod listing;
pub(crate) mod member;
pub(crate) mod party;
mod period;
pub(crate) mod proposal;
pub(crate) mod query;
pub(crate) mod receipt;
pub(crate) mod record;
pub(crate) mod report;
mod scan;
mod sheet;
pub(crate) mod shell;
mod stale;
pub(crate) mod trust;
mod typed;
mod view;
pub(crate) mod zone;

pub(crate) use view::{cited, flags, flags_in_words, is_proposal, judged, what};

use std::path::Path;

use anyhow::Context as _;
use audit::AuditVerb;
use muniment_client::Client;
use record::RecordVerb;

use crate::cli::{Command, Connection, TrustCommand};
use crate::contexts;
use crate::exit::Exit;
use crate::failure;
use crate::utc::utc;

/// Runs a verb until it is done, or the user interrupts it.
///
/// # Errors
/// When no client can be created. The verb's own error is printed here, with its advice.
pub(crate) fn run(connection: &Connection, command: Command) -> anyhow::Result<Exit> {
    if let Command::Record(RecordVerb::Example(arguments)) = &command {
        return record::example(arguments);
    }
    if let Command::Trust(TrustCommand::Show { file, output }) = &command {
        return crate::verify::trusted::show(file, *output);
    }
    if let Command::Audit(AuditVerb::Run(arguments)) = &command
        && let Some(dir) = &arguments.dir
    {
        return audit::of_directory(dir, arguments);
    }
    let is_import = matches!(command, Command::Record(RecordVerb::Import(_)));
    let only_reads = stale::applies_to(&command);
    if connection.stale {
        stale::allow(&command)?;
    }
    let (client, import_key) = contexts::client(connection)?;
    let runtime =
        tokio::runtime::Builder::new_multi_thread().enable_all().build().context("start threads")?;
    let done = runtime.block_on(async {
        tokio::select! {
            // A verb that has something to say of its interruption comes first.
            biased;
            done = verb(connection, &client, &import_key, command) => done,
            _ = tokio::signal::ctrl_c() => Ok(Exit::Interrupted),
        }
    });
    // A read of standard input can't be cancelled, and is not waited for.
    runtime.shutdown_background();
    Ok(done.unwrap_or_else(|error| {
        let mut advice = advice(&error, is_import);
        advice.extend(stale::advice(&error).filter(|_| only_reads));
        failure::report(&error, &advice)
    }))
}

/// The lines that follow the error of a failed call.
fn advice(error: &anyhow::Error, is_import: bool) -> Vec<String> {
    let Some(error) = error.downcast_ref::<muniment_client::Error>() else { return Vec::new() };
    let times = error.times().map(|times| times.map(utc));
    let clocks =
        times.map(|[client, ledger]| format!("this machine's time was {client}, the ledger's was {ledger}"));
    let advice = if is_import { record::import_advice(error) } else { error.advice().to_owned() };
    clocks.into_iter().chain([format!("what to do: {advice}")]).collect()
}

async fn verb(
    connection: &Connection,
    client: &Client,
    import_key: &Path,
    command: Command,
) -> anyhow::Result<Exit> {
    match command {
        Command::Record(verb) => record::run(connection, client, import_key, verb).await,
        Command::Query(arguments) => Box::pin(query::run(client, &arguments)).await,
        Command::Explore(arguments) => explore::run(connection, client, &arguments).await,
        Command::Report(verb) => Box::pin(report::run(client, verb)).await,
        Command::Audit(AuditVerb::Run(arguments)) => Box::pin(audit::of_network(client, &arguments)).await,
        Command::Access(verb) => access::run(client, verb).await,
        Command::Receipt(verb) => receipt::run(client, verb).await,
        Command::Checkpoint(verb) => checkpoint::run(client, verb).await,
        Command::Authorisation(verb) => authorisation::run(client, verb).await,
        Command::Licence(verb) => licence::run(client, verb).await,
        Command::Bureau(verb) => bureau::run(client, verb).await,
        Command::Party(verb) => Box::pin(party::run(client, verb)).await,
        Command::Flag(verb) => flag::run(client, verb).await,
        Command::Proposal(verb) => proposal::run(client, verb).await,
        Command::Cluster(verb) => cluster::run(client, verb).await,
        Command::Member(verb) => Box::pin(member::run(connection, client, verb)).await,
        Command::Trust(TrustCommand::Online(verb)) => trust::run(connection, client, verb).await,
        Command::Key(verb) => key::run(connection, client, verb).await,
        Command::Demo(_)
        | Command::Bench(_)
        | Command::Generate(_)
        | Command::Verify(_)
        | Command::Trust(TrustCommand::Show { .. })
        | Command::Mapping(_)
        | Command::Context(_)
        | Command::Completions(_)
        | Command::Man(_) => anyhow::bail!("this command calls no ledger"),
    }
}
