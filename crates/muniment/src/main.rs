//! Muniment's command line for integrators, auditors and operators.
//!
//! Owns the arguments and the output of the commands. Guarantees: results go to stdout and everything else to
//! stderr; `verify` opens only the files and the directory that it is given; `muniment-client` verifies a
//! ledger's responses before they are printed. Must never contain logic that belongs in a library.

mod certificate;
mod cli;
mod commands;
mod contexts;
mod generate;
mod help;
mod mapping;
mod output_file;
mod progress_bar;
mod proto_json;
mod rows;
mod secret;
mod time_input;
mod verify;

use std::ops::Range;
use std::process::ExitCode;

use clap::FromArgMatches as _;
use futures::future::LocalBoxFuture;
use muniment_client::Client;
use muniment_console::failure;
use muniment_core::UnixMillis;

use cli::{Cli, Command};
use commands::outside::OutsideCommand;
use commands::report::reconcile::Reconciliation;

fn main() -> ExitCode {
    let Cli { connection, command } =
        Cli::from_arg_matches(&help::command().get_matches()).unwrap_or_else(|error| error.exit());
    let result = match command {
        Command::Bench(arguments) => muniment_bench::run(&arguments, reconcile),
        Command::Demo(arguments) => muniment_demo::run(&arguments, verify::verify_files),
        Command::Generate(arguments) => generate::run(&arguments),
        Command::Verify(arguments) => verify::run(&arguments),
        Command::Mapping(command) => mapping::run(&command),
        Command::Context(command) => commands::context::run(&connection, command),
        Command::Outside(OutsideCommand::Request(arguments)) => {
            commands::outside::create(&connection, &arguments)
        }
        Command::Completions(arguments) => commands::shell::completions(&arguments),
        Command::Man(arguments) => commands::shell::man(&arguments),
        command => commands::run(&connection, command),
    };
    result.unwrap_or_else(|error| failure::report(&error, &[])).into()
}

/// The work that `muniment bench --reports` measures.
fn reconcile(client: &Client, period: Range<UnixMillis>) -> LocalBoxFuture<'_, anyhow::Result<usize>> {
    Box::pin(async move {
        let report = Box::pin(Reconciliation::latest(client, period, false, (None, usize::MAX))).await?;
        serde_json::to_writer(std::io::sink(), &report)?;
        Ok(report.matched())
    })
}
