//! The Muniment node.
//!
//! Owns: the node's command line, its configuration, and the order in which it starts and stops. It contains
//! no ledger logic.

mod access;
mod addresses;
mod backup;
mod cli;
mod config;
mod dev;
mod files;
mod founding;
mod fsck;
mod in_use;
mod init;
mod link;
mod own_ca;
mod progress;
mod recover;
#[cfg(test)]
mod reference;
mod secrets;
mod serve;
mod setup;
mod shell;

use std::io::{self, Write as _};
use std::process::ExitCode;

use clap::Parser as _;

use crate::cli::{Cli, Command, ConfigCommand};

#[cfg(feature = "jemalloc")]
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

/// The exit code of `serve` for a node that was removed or replaced. A service manager should not restart it.
const EXIT_REMOVED: u8 = 3;

fn main() -> ExitCode {
    let Cli { command } = Cli::parse();
    let is_serve = matches!(command, Command::Serve(_));
    let result = match command {
        Command::Fsck(arguments) => return fsck::run(&arguments),
        Command::Setup(command) => setup::run(&command).and_then(|result| print_line(&result)),
        Command::Keys(arguments) => founding::make_keys(&arguments).map(drop),
        Command::Founding(arguments) => founding::assemble(&arguments).and_then(|id| print_line(&id)),
        Command::Init { given, manner } => given
            .config()
            .and_then(|config| init::run(&config, manner))
            .and_then(|message| message.map_or(Ok(()), |message| print_line(&message))),
        Command::Serve(given) => given.config().and_then(|config| serve::run(&config, given)),
        Command::Replica { given, offline } => {
            given.replica_config().and_then(|it| serve::replica(&it, offline))
        }
        Command::Backup(command) => match backup::run(&command) {
            Ok(code) => return code,
            Err(error) => Err(error),
        },
        Command::Recover(arguments) => match recover::run(&arguments) {
            Ok(code) => return code,
            Err(error) => Err(error),
        },
        Command::Dev(arguments) => dev::run(&arguments),
        Command::Config(command) => run_config(&command),
        Command::Completions { shell } => shell::completions(shell),
        Command::Man { dir } => shell::man(&dir),
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            // If standard error is closed, there is nowhere to report that.
            drop(writeln!(io::stderr(), "munimentd: {}", describe(&error)));
            if is_serve && serve::was_removed(&error) { EXIT_REMOVED.into() } else { ExitCode::FAILURE }
        }
    }
}

/// An error followed by its causes. A cause that an outer error already quotes is not repeated.
fn describe(error: &anyhow::Error) -> String {
    error.chain().skip(1).map(ToString::to_string).fold(error.to_string(), |text, cause| {
        if text.contains(&cause) { text } else { format!("{text}: {cause}") }
    })
}

/// `munimentd config`.
fn run_config(command: &ConfigCommand) -> anyhow::Result<()> {
    match command {
        ConfigCommand::Check { given, replica: true } => {
            let config = given.replica_config()?;
            let link = link::LinkFiles::of_replica(&config.link, &config.data)?;
            files::list_remarks(&link.trust).iter().try_for_each(|remark| print_line(remark))?;
            print_line("the configuration is valid")
        }
        ConfigCommand::Check { given, replica: false } => {
            let config = given.config()?;
            let owner = access::become_owner(&config.data)?;
            let (_, remarks) = given.check(&config, &[])?;
            remarks.iter().try_for_each(|remark| print_line(remark))?;
            match owner {
                Some(user) => {
                    print_line(&format!("the configuration is valid if user {user} runs the member"))
                }
                None => print_line("the configuration is valid"),
            }
        }
        ConfigCommand::Show { given, origin } => {
            for (key, value) in given.layers()?.values() {
                let Some((value, source)) = value else { continue };
                let name = key.name;
                print_line(&if *origin {
                    format!("{name} = {value}    # {source}")
                } else {
                    format!("{name} = {value}")
                })?;
            }
            Ok(())
        }
        ConfigCommand::Default => print_line(config::default_file().trim_end()),
    }
}

/// Prints a line to standard output.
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
