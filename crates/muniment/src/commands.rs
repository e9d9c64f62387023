//! The commands that call a ledger, all through `muniment-client`.

pub(crate) mod access;
pub(crate) mod anchor;
pub(crate) mod application;
pub(crate) mod audit;
pub(crate) mod authorisation;
pub(crate) mod bridge;
pub(crate) mod bureau;
pub(crate) mod calendar;
pub(crate) mod case;
pub(crate) mod catalogue;
pub(crate) mod certificate;
pub(crate) mod checkpoint;
pub(crate) mod cluster;
pub(crate) mod context;
pub(crate) mod evidence;
pub(crate) mod explore;
pub(crate) mod finding;
pub(crate) mod flag;
mod follow_up;
pub(crate) mod hold;
pub(crate) mod key;
pub(crate) mod licence;
pub(crate) mod listing;
mod long_list;
pub(crate) mod member;
pub(crate) mod objection;
pub(crate) mod outside;
pub(crate) mod party;
mod period;
mod permit;
pub(crate) mod proposal;
pub(crate) mod query;
pub(crate) mod recall;
pub(crate) mod receipt;
pub(crate) mod record;
pub(crate) mod report;
pub(crate) mod retention;
mod rules_notice;
mod sharing;
mod sheet;
pub(crate) mod shell;

pub(crate) mod stale;
pub(crate) mod store;
mod submission;
pub(crate) mod tag;
pub(crate) mod trust;
mod view;
mod views;
pub(crate) mod waiting;

use std::io::IsTerminal as _;
use std::path::Path;

use anyhow::{Context as _, bail};
use audit::AuditCommand;
use muniment_client::Client;
use muniment_core::Reason;
use muniment_io::utc;
use outside::OutsideCommand;
use record::RecordCommand;

use crate::cli::{Command, Connection, TrustCommand};
use crate::exit::Exit;
use crate::{contexts, failure};
pub(crate) use view::{cited, flags, flags_in_words, is_proposal, judged, licence_caveat, summary};

/// The advice after a write whose outcome is unknown.
const RUN_AGAIN: &str = "run the same command again on this machine: it takes effect only once";

/// Runs a command until it finishes or the user interrupts it. Fails only if no client can be created: the
/// command's own error is printed here, with its advice.
pub(crate) fn run(connection: &Connection, command: Command) -> anyhow::Result<Exit> {
    if let Command::Record(RecordCommand::Example(arguments)) = &command {
        return record::example(arguments);
    }
    if let Command::Trust(TrustCommand::Show { file, output }) = &command {
        return crate::verify::trusted::show(file, *output);
    }
    if let Command::Audit(AuditCommand::Run(arguments)) = &command
        && let Some(dir) = &arguments.dir
    {
        return audit::of_directory(dir, arguments);
    }
    if let Command::Tag(arguments @ tag::TagArguments { command: None, .. }) = &command {
        return tag::print(arguments);
    }

    let is_import = matches!(command, Command::Record(RecordCommand::Import(_)));
    let writes_trust_file = matches!(command, Command::Trust(_));
    let saves_on_interrupt = matches!(command, Command::Audit(_));
    let may_be_stale = stale::is_advisable(&command);
    if connection.stale {
        stale::allow(&command)?;
    }

    let connection = &match &command {
        Command::Explore(arguments) => arguments.connection(connection)?,
        _ => connection.clone(),
    };
    let (client, import_key) = contexts::client(connection)?;
    if is_import {
        // An import acts on acknowledgements without a receipt, which another bureau could falsify.
        client.keep_to_own_bureau();
    }

    let runtime = tokio::runtime::Runtime::new().context("start threads")?;
    let result = runtime.block_on(async {
        tokio::select! {
            // Poll the command first, so that one which handles Ctrl-C itself can report on it.
            biased;
            result = subcommand(connection, &client, &import_key, command) => result,
            _ = tokio::signal::ctrl_c(), if !saves_on_interrupt => Ok(Exit::Interrupted),
        }
    });
    // The command has been dropped, and with it any permit that it was waiting for.
    runtime.block_on(client.finish_corrections());
    // A read of standard input can't be cancelled, and is not waited for.
    runtime.shutdown_background();
    if !writes_trust_file {
        trust::save_new_epochs(connection, &client)?;
    }

    Ok(result.unwrap_or_else(|error| {
        let mut advice = advice(&error, is_import);
        advice.extend(stale::advice(&error).filter(|_| may_be_stale));
        let exit = failure::report(&error, &advice);
        failure::cause::<muniment_evidence::Fault>(&error)
            .map_or(exit, |fault| Exit::of_outcome(fault.outcome))
    }))
}

/// For the commands that run as services.
fn start_logging() -> anyhow::Result<()> {
    let log = tracing_subscriber::fmt().with_target(false).with_ansi(std::io::stderr().is_terminal());
    log.with_writer(std::io::stderr).try_init().map_err(|error| anyhow::anyhow!("start logging: {error}"))
}

/// The lines that follow the error of a failed call.
fn advice(error: &anyhow::Error, is_import: bool) -> Vec<String> {
    let Some(error) = failure::call(error) else { return Vec::new() };
    let times = error.times().map(|times| times.map(utc));
    let clocks =
        times.map(|[client, ledger]| format!("this machine's time was {client}, the ledger's was {ledger}"));

    let advice = if is_import {
        record::import_advice(error)
    } else if error.reason() == Some(Reason::OutcomeUnknown) {
        RUN_AGAIN.to_owned()
    } else {
        error.advice().to_owned()
    };
    clocks.into_iter().chain([format!("what to do: {advice}")]).collect()
}

async fn subcommand(
    connection: &Connection,
    client: &Client,
    import_key: &Path,
    command: Command,
) -> anyhow::Result<Exit> {
    match command {
        Command::Record(subcommand) => record::run(connection, client, import_key, subcommand).await,
        Command::Bridge(arguments) => Box::pin(bridge::run(connection, client, import_key, arguments)).await,
        Command::Query(arguments) => Box::pin(query::run(client, &arguments)).await,
        Command::Explore(arguments) => Box::pin(explore::run(connection, client, &arguments)).await,
        Command::Report(subcommand) => Box::pin(report::run(connection, client, subcommand)).await,
        Command::Audit(AuditCommand::Run(arguments)) => Box::pin(audit::of_network(client, &arguments)).await,
        Command::Access(subcommand) => access::run(client, subcommand).await,
        Command::Receipt(subcommand) => receipt::run(client, subcommand).await,
        Command::Anchor(arguments) => Box::pin(anchor::run(client, &arguments)).await,
        Command::Evidence(subcommand) => Box::pin(evidence::run(client, subcommand)).await,
        Command::Checkpoint(subcommand) => checkpoint::run(client, subcommand).await,
        Command::Catalogue(subcommand) => Box::pin(catalogue::run(client, subcommand)).await,
        Command::Application(subcommand) => Box::pin(application::run(client, subcommand)).await,
        Command::Authorisation(subcommand) => authorisation::run(connection, client, subcommand).await,
        Command::Calendar(subcommand) => Box::pin(calendar::run(client, subcommand)).await,
        Command::Objection(subcommand) => Box::pin(objection::run(client, subcommand)).await,
        Command::Recall(subcommand) => Box::pin(recall::run(client, subcommand)).await,
        Command::Waiting(arguments) => Box::pin(waiting::run(connection, client, arguments)).await,
        Command::Licence(subcommand) => licence::run(client, subcommand).await,
        Command::Bureau(subcommand) => bureau::run(client, subcommand).await,
        Command::Party(subcommand) => Box::pin(party::run(client, subcommand)).await,
        Command::Outside(OutsideCommand::Propose(subcommand)) => {
            Box::pin(outside::run(client, subcommand)).await
        }
        Command::Tag(arguments) => Box::pin(tag::run(connection, client, arguments)).await,
        Command::Finding(subcommand) => {
            Box::pin(finding::run(connection, client, import_key, subcommand)).await
        }
        Command::Case(subcommand) => Box::pin(case::run(connection, client, subcommand)).await,
        Command::Flag(subcommand) => flag::run(client, subcommand).await,
        Command::Proposal(subcommand) => proposal::run(client, subcommand).await,
        Command::Retention(subcommand) => Box::pin(retention::run(client, subcommand)).await,
        Command::Hold(subcommand) => hold::run(client, subcommand).await,
        Command::Cluster(subcommand) => cluster::run(client, subcommand).await,
        Command::Member(subcommand) => Box::pin(member::run(connection, client, subcommand)).await,
        Command::Trust(TrustCommand::Online(subcommand)) => trust::run(connection, client, subcommand).await,
        Command::Certificate(subcommand) => Box::pin(certificate::run(connection, client, subcommand)).await,
        Command::Key(subcommand) => key::run(connection, client, subcommand).await,
        Command::Demo(_)
        | Command::Bench(_)
        | Command::Generate(_)
        | Command::Verify(_)
        | Command::Trust(TrustCommand::Show { .. })
        | Command::Mapping(_)
        | Command::Context(_)
        | Command::Outside(OutsideCommand::Request(_))
        | Command::Completions(_)
        | Command::Man(_) => bail!("this command calls no ledger"),
    }
}
