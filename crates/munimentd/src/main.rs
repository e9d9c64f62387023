//! The Muniment node.
//!
//! Owns: the node's command line, its configuration, and its start and stop order. It has no ledger logic.

#![cfg_attr(not(test), warn(clippy::too_many_lines))]

mod access;
mod addresses;
mod backup;
mod bootstrap;
mod cli;
mod config;
mod confirm_disk;
mod dev;
mod doctor;
mod files;
mod founding;
mod fsck;
mod in_use;
mod init;
mod link;
mod output;
mod own_ca;
mod progress;
mod recover;
#[cfg(test)]
mod reference;
mod secrets;
mod serve;
mod setup;
mod shell;
mod ticket;
mod used_keys;

use std::collections::BTreeMap;
use std::io::{self, Write as _};
use std::process::ExitCode;

use clap::Parser as _;
use serde::Serialize;

use crate::cli::{Cli, Command, ConfigArguments, ConfigCommand};
use crate::output::Outcome;

#[cfg(feature = "jemalloc")]
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

/// The exit code of `serve` for a node that was removed or replaced. A service manager should not restart it.
const EXIT_REMOVED: u8 = 3;

fn main() -> ExitCode {
    let Cli { command } = Cli::parse();
    let is_serve = matches!(command, Command::Serve(_));
    run(command).unwrap_or_else(|error| {
        // If standard error is closed, there is nowhere to report that.
        drop(writeln!(io::stderr(), "munimentd: {}", describe(&error)));
        if is_serve && serve::was_removed(&error) { EXIT_REMOVED.into() } else { ExitCode::FAILURE }
    })
}

#[derive(Serialize)]
struct FoundingOutput {
    ledger_id: String,
}

#[derive(Serialize)]
struct InitOutput {
    data: String,
}

fn run(command: Command) -> anyhow::Result<ExitCode> {
    match command {
        Command::Fsck(arguments) => return Ok(fsck::run(&arguments)),
        Command::Backup { command, output } => return backup::run(&command, output),
        Command::Recover(arguments) => return recover::run(&arguments),
        Command::Doctor(arguments) => return doctor::run(&arguments),
        Command::Setup { command, output } => output.print(setup::run(&command)?),
        Command::Keys { arguments, output } => {
            output.print(founding::make_keys(&arguments)?.outcome(&arguments.out))
        }
        Command::Founding { arguments, output } => {
            let ledger_id = founding::assemble(&arguments)?;
            output.print(Outcome::new(ledger_id.clone(), FoundingOutput { ledger_id }))
        }
        Command::Init { given, arguments, output } => {
            let config = given.config()?;
            if arguments.first {
                used_keys::ensure_undeployed(&config.keys)?;
            }

            let message = init::run(&config, &arguments)?.unwrap_or_default();
            let message = if arguments.print_claim { init::claim(&config)? } else { message };
            let fields = InitOutput { data: config.data.display().to_string() };
            output.print(Outcome::with_message(message, fields))
        }
        Command::Bootstrap { arguments, output } => output.print(bootstrap::run(&arguments)?),
        Command::Serve(given) => serve::run(&given.config()?, given),
        Command::ConfirmDisk { given, output } => output.print(confirm_disk::run(&given.config()?.data)?),
        Command::Replica { given, offline } => serve::replica(&given.replica_config()?, offline),
        Command::Dev(arguments) => dev::run(&arguments),
        Command::Config(ConfigCommand::Check { given, replica, output }) => {
            output.print(check_config(&given, replica)?)
        }
        Command::Config(ConfigCommand::Show { given, origin, output }) => {
            output.print(show_config(&given, origin)?)
        }
        Command::Config(ConfigCommand::Default) => print_line(config::default_file().trim_end()),
        Command::Completions { shell } => shell::completions(shell),
        Command::Man { dir } => shell::man(&dir),
    }?;
    Ok(ExitCode::SUCCESS)
}

/// An error followed by its causes. A cause that an outer error already quotes is not repeated.
fn describe(error: &anyhow::Error) -> String {
    error.chain().skip(1).map(ToString::to_string).fold(error.to_string(), |text, cause| {
        if text.contains(&cause) { text } else { format!("{text}: {cause}") }
    })
}

#[derive(Serialize)]
struct CheckOutput {
    valid: bool,
    user: Option<u32>,
    warnings: Vec<String>,
}

fn check_config(given: &ConfigArguments, is_replica: bool) -> anyhow::Result<Outcome> {
    let (user, warnings) = if is_replica {
        let config = given.replica_config()?;
        (None, files::list_remarks(&link::LinkFiles::of_replica(&config.link, &config.data)?.trust))
    } else {
        let config = given.config()?;
        (access::become_owner(&config.data)?, given.check(&config, &[])?.1)
    };

    let condition = user.map(|user| format!(" if user {user} runs the member")).unwrap_or_default();
    let text = [warnings.clone(), vec![format!("the configuration is valid{condition}")]].concat().join("\n");
    Ok(Outcome::new(text, CheckOutput { valid: true, user, warnings }))
}

#[derive(Serialize)]
struct SettingOutput {
    value: String,
    origin: String,
}

fn show_config(given: &ConfigArguments, with_origin: bool) -> anyhow::Result<Outcome> {
    let mut lines = Vec::new();
    let mut settings = BTreeMap::new();
    for (key, value) in given.layers()?.values() {
        let Some((value, origin)) = value else { continue };
        let comment = if with_origin { format!("    # {origin}") } else { String::new() };
        lines.push(format!("{} = {value}{comment}", key.name));
        settings.insert(key.name, SettingOutput { value: value.clone(), origin: origin.to_string() });
    }

    Ok(Outcome::new(lines.join("\n"), settings))
}

fn print_line(text: &str) -> anyhow::Result<()> {
    writeln!(io::stdout(), "{text}")?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cause_is_printed_once_and_before_the_advice() {
        let error =
            anyhow::anyhow!("bad byte").context("bad state: bad byte; keep it").context("cannot start");
        assert_eq!(describe(&error), "cannot start: bad state: bad byte; keep it");
    }
}
