//! Muniment's command line for integrators, auditors and operators.
//!
//! Owns the arguments and the output of the commands. Guarantees: results go to stdout and everything else to
//! stderr; `verify` opens only the files and the directory that it is given; `muniment-client` verifies a
//! ledger's responses before they are printed. Must never contain logic that belongs in a library.

#![cfg_attr(not(test), warn(clippy::too_many_lines))]

mod bench;
mod cli;
mod commands;
mod confirm;
mod contexts;
mod exit;
mod failure;
mod generate;
mod help;
mod mapping;
mod options;
mod output_file;
mod progress_bar;
mod proto_json;
mod rows;
mod secret;
mod verify;

use std::process::ExitCode;

use clap::FromArgMatches as _;

use cli::{Cli, Command};
use commands::outside::OutsideCommand;

#[cfg(feature = "jemalloc")]
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

fn main() -> ExitCode {
    let Cli { connection, command } =
        Cli::from_arg_matches(&help::command().get_matches()).unwrap_or_else(|error| error.exit());
    let result = match command {
        Command::Bench(arguments) => bench::run(&arguments),
        Command::Demo(arguments) => {
            muniment_demo::demo::run(&arguments, verify::verify_files).map(|()| exit::Exit::Ok)
        }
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
