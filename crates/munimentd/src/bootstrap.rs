//! `munimentd bootstrap`: spends the keys' ticket on a member that runs elsewhere.

use std::path::PathBuf;
use std::process::{Command, Stdio};

use anyhow::{Context as _, ensure};
use clap::Args;

use crate::output::Outcome;
use crate::ticket::Ticket;
use crate::used_keys;

/// Arguments of `munimentd bootstrap`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// The directory in which the keys were generated. Their ticket is the file KEYS.ticket.
    keys: PathBuf,
    /// A command that runs `munimentd init` as the member. Options are appended to it.
    #[arg(last = true, required = true)]
    init: Vec<String>,
}

pub(crate) fn run(arguments: &Arguments) -> anyhow::Result<Outcome> {
    used_keys::ensure_unused(&arguments.keys)?;
    let ticket = Ticket::of(&arguments.keys)?;

    let printed = arguments.run_init(&["--if-needed", "--print-claim"])?;
    let claim = printed.lines().last().context("the command after `--` must run `munimentd init`")?;

    // After a failure from here on, a repetition gets the same claim, unless the data directory is another.
    ticket.spend(claim)?;
    let message = arguments.run_init(&["--first", "--granted-claim", claim])?;

    Ok(Outcome::with_message(message, ()))
}

impl Arguments {
    /// Returns what the command printed.
    fn run_init(&self, options: &[&str]) -> anyhow::Result<String> {
        let (program, arguments) = self.init.split_first().context("name a command after `--`")?;

        let mut command = Command::new(program);
        command.args(arguments).args(options).stdin(Stdio::inherit()).stderr(Stdio::inherit());
        let output = command.output().with_context(|| format!("cannot run {program}"))?;
        ensure!(output.status.success(), "`{}` failed ({})", self.init.join(" "), output.status);

        Ok(String::from_utf8_lossy(&output.stdout).trim().to_owned())
    }
}
