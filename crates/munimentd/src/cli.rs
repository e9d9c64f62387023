//! The command line of `munimentd`.

use std::net::SocketAddr;
use std::path::PathBuf;

use clap::{Args, Parser, Subcommand};

use crate::config::{Config, Layers, ReplicaConfig};
use crate::files::{self, Files};
use crate::founding::{FoundingArguments, KeysArguments};
use crate::init::{self, InitArguments};
use crate::output::Output;
use crate::{access, backup, dev, doctor, fsck, recover, setup};

/// The Muniment node: one member of a replicated, tamper-evident audit log.
#[derive(Debug, Parser)]
#[command(version = env!("MUNIMENT_BUILD_VERSION"), max_term_width = 110)]
pub(crate) struct Cli {
    #[command(subcommand)]
    pub(crate) command: Command,
}

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Set up a member: certificates, keys, configuration, contexts and deployment.
    #[command(after_help = r"Examples:
  munimentd setup finish hefei --founding founding
  munimentd setup issue hefei --client gateway --role reporter --whole-bureau")]
    Setup {
        #[command(subcommand)]
        command: setup::Command,
        #[command(flatten)]
        output: Output,
    },
    /// Generate a node's signing keys, with the public files for founding a ledger and for joining one.
    Keys {
        #[command(flatten)]
        arguments: KeysArguments,
        #[command(flatten)]
        output: Output,
    },
    /// Assemble the founding file, which all members share, from the founder files.
    Founding {
        #[command(flatten)]
        arguments: FoundingArguments,
        #[command(flatten)]
        output: Output,
    },
    /// Create the node's data directory.
    Init {
        #[command(flatten)]
        given: ConfigArguments,
        #[command(flatten)]
        arguments: InitArguments,
        #[command(flatten)]
        output: Output,
    },
    /// Bootstrap a new ledger from the first bureau's deployed member, with the ticket of its keys.
    ///
    /// The ticket is spent on the member's present data directory, and never works for another. So the command
    /// is safe to repeat, and is refused after the member has lost its disk.
    #[command(
        after_help = "Example:\n  munimentd bootstrap hefei/keys -- kubectl exec muniment-0 -- munimentd init"
    )]
    Bootstrap {
        #[command(flatten)]
        arguments: crate::bootstrap::Arguments,
        #[command(flatten)]
        output: Output,
    },
    /// Run the node.
    ///
    /// SIGTERM or SIGINT stops it gracefully; a second signal exits immediately. SIGHUP reloads certificates
    /// and revocation lists.
    #[command(after_help = "Example:\n  munimentd serve --config hefei/munimentd.toml --set log.format=json")]
    Serve(ConfigArguments),
    /// Let a running member go on without the members that it waits for since its start.
    ///
    /// A starting member waits for the members that can show that its disk was not rolled back. Confirm only a
    /// disk that was not restored or copied since the member last ran: otherwise the ledger can fork. The
    /// confirmation holds until the member stops. It still needs a majority.
    #[command(after_help = "Example:\n  munimentd confirm-disk --config hefei/munimentd.toml")]
    ConfirmDisk {
        #[command(flatten)]
        given: ConfigArguments,
        #[command(flatten)]
        output: Output,
    },
    /// Run a read replica of this bureau's member.
    ///
    /// It serves reads, watches, receipts and access checks from its own verified copy of the ledger, and
    /// forwards writes to the member. It needs no `init` and no signing keys. Signals work as for `serve`.
    Replica {
        #[command(flatten)]
        given: ConfigArguments,
        /// Follow no member, and serve what the data directory has, as after `munimentd recover` or
        /// `backup restore --replica`. Nothing is deleted.
        #[arg(long)]
        offline: bool,
    },
    /// Create, verify and restore backups.
    #[command(after_help = r"Examples:
  munimentd backup create /backups/hefei --config hefei/munimentd.toml
  munimentd backup verify /backups/hefei --trust hefei/trust.json")]
    Backup {
        #[command(subcommand)]
        command: backup::Command,
        #[command(flatten)]
        output: Output,
    },
    /// Report what survives of a ledger that has lost its majority, and prepare its successor.
    ///
    /// Writes each surviving history as a directory that `replica --offline` serves, the anchor records for
    /// the successor, and each bureau's decisions that are still in force.
    ///
    /// Exit code: 0 done, 1 failed, 3 done, but a source or a part of one could not be used.
    Recover(recover::Arguments),
    /// Run a development cluster in one process, with generated CAs and certificates.
    #[command(after_help = r"Examples:
  munimentd dev
  munimentd dev --sample --data ledger")]
    Dev(dev::Arguments),
    /// Check or print the configuration.
    #[command(subcommand)]
    Config(ConfigCommand),
    /// Check a bureau's installation, and give the remedy for each problem.
    ///
    /// It checks the expiries and secrets in DIR, and asks the running member about its peers, clock, backup,
    /// time stamp and disk. Exit code: 0 no problem, 1 at least one.
    #[command(after_help = r"Examples:
  munimentd doctor hefei
  munimentd doctor --config /etc/muniment/munimentd.toml --bundle support.json")]
    Doctor(doctor::Arguments),
    /// Verify the whole data directory of a stopped node.
    ///
    /// Exit code: 0 sound, 1 damaged, 2 not checked.
    #[command(after_help = "Example:\n  munimentd fsck hefei/data -o json")]
    Fsck(fsck::Arguments),
    /// Print a shell completion script.
    Completions {
        /// The shell.
        shell: clap_complete::Shell,
    },
    /// Write man pages into a directory.
    Man {
        /// Where to write `munimentd.1` and a page for each command.
        dir: PathBuf,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum ConfigCommand {
    /// Check values, founding file, signing keys and certificates without starting the node.
    Check {
        #[command(flatten)]
        given: ConfigArguments,
        /// The configuration is a read replica's.
        #[arg(long)]
        replica: bool,
        #[command(flatten)]
        output: Output,
    },
    /// Print the effective value of every key.
    Show {
        #[command(flatten)]
        given: ConfigArguments,
        /// Also print where each value was set.
        #[arg(long)]
        origin: bool,
        #[command(flatten)]
        output: Output,
    },
    /// Print a configuration file with every key, its description and its default.
    Default,
}

/// Where the configuration comes from.
#[derive(Debug, Args)]
pub(crate) struct ConfigArguments {
    /// The configuration file (TOML).
    #[arg(long, env = "MUNIMENTD_CONFIG", value_name = "FILE")]
    pub(crate) config: Option<PathBuf>,
    /// Set a configuration key, overriding the file and the environment. Repeatable.
    #[arg(long = "set", value_name = "NAME=VALUE")]
    set: Vec<String>,
}

impl ConfigArguments {
    pub(crate) fn layers(&self) -> anyhow::Result<Layers> {
        let variables = std::env::vars_os()
            .filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)));
        Layers::load(self.config.as_deref(), variables, &self.set)
    }

    pub(crate) fn config(&self) -> anyhow::Result<Config> {
        Config::read(&self.layers()?)
    }

    pub(crate) fn replica_config(&self) -> anyhow::Result<ReplicaConfig> {
        ReplicaConfig::read(&self.layers()?)
    }

    /// Checks everything that a start with this configuration would read, as this process's user. Returns the
    /// loaded files and any warnings. The member may be running and have `own_ports` open.
    pub(crate) fn check(
        &self,
        config: &Config,
        own_ports: &[SocketAddr],
    ) -> anyhow::Result<(Files, Vec<String>)> {
        access::check_readable(self.config.iter().map(|file| (file.clone(), file)))?;
        let files = Files::read(config)?;
        let missing = init::check(config, &files.roster)?;
        config.insist_on_machine(&[&init::ports_in_use(config), own_ports].concat())?;
        files::check_disk(config)?;
        let remarks = files.remarks(config).into_iter().chain(missing).collect();
        Ok((files, remarks))
    }
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;

    use super::*;

    fn examples(command: &clap::Command) -> Vec<String> {
        let text = command.get_after_help().map(ToString::to_string).unwrap_or_default();
        let text = text.replace("\\\n", "");
        text.lines().skip(1).map(str::to_owned).chain(command.get_subcommands().flat_map(examples)).collect()
    }

    #[test]
    fn the_common_commands_have_examples_that_parse() {
        let examples = examples(&Cli::command());
        for name in ["serve", "dev", "setup", "fsck", "backup"] {
            assert!(examples.iter().any(|it| it.starts_with(&format!("  munimentd {name}"))), "{name}");
        }
        for example in examples {
            Cli::try_parse_from(example.split_whitespace())
                .unwrap_or_else(|error| panic!("{example}: {error}"));
        }
    }
}
