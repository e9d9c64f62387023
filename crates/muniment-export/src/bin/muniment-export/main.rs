//! The program `muniment-export`. Results go to stdout, and everything else to stderr.

mod cli;
mod failure;
mod terminal;

use std::path::Path;
use std::process::ExitCode;

use anyhow::Context as _;
use clap::{CommandFactory as _, Parser as _};
use muniment_core::trust::{TRUST_BYTES_MAX, TrustFile};
use muniment_core::{UnixMillis, mailed};
use muniment_export::{Options, Summary, Verified, Verifier};
use muniment_io::{UsageError, console, read_small};
use muniment_reader::words::time;
use tokio::signal::unix::{SignalKind, signal};

use self::cli::{Cli, Command, Output};
use self::terminal::Terminal;

const INTERRUPTED: i32 = 130;

#[tokio::main]
async fn main() -> ExitCode {
    Box::pin(run(&Cli::parse())).await.map_or_else(|error| failure::report(&error), |()| ExitCode::SUCCESS)
}

async fn run(cli: &Cli) -> anyhow::Result<()> {
    exit_on(SignalKind::interrupt())?;
    exit_on(SignalKind::terminate())?;

    match &cli.command {
        None => export(cli, cli.dir.as_deref().context("name a directory")?).await,
        Some(Command::Verify { dir, trust, .. }) => {
            let verified = verify(cli, dir, trust.as_deref()).await;
            print_verified(cli, &verified.with_context(|| dir.display().to_string())?, trust.is_none())
        }
        Some(Command::Completions { shell }) => {
            let mut script = Vec::new();
            clap_complete::generate(*shell, &mut Cli::command(), "muniment-export", &mut script);
            Ok(console::result(String::from_utf8(script)?)?)
        }
        Some(Command::Man { dir }) => {
            let written =
                std::fs::create_dir_all(dir).and_then(|()| clap_mangen::generate_to(Cli::command(), dir));
            written.with_context(|| format!("write man pages into {}", dir.display()))
        }
    }
}

/// An export survives a kill, so there is nothing to finish. But a container's first process needs a handler.
fn exit_on(kind: SignalKind) -> std::io::Result<()> {
    let mut signals = signal(kind)?;

    tokio::spawn(async move {
        signals.recv().await;
        console::note("\nmuniment-export: interrupted; the finished files are whole").ok();
        std::process::exit(INTERRUPTED);
    });
    Ok(())
}

async fn export(cli: &Cli, dir: &Path) -> anyhow::Result<()> {
    let (client, store) = cli.connection.open()?;
    let options = Options {
        include: cli.include.iter().copied().collect(),
        store: cli.store.clone().or(store),
        file_leaves: cli.file_leaves,
    };

    let exported = muniment_export::export(&client, dir, &options, &Terminal::new()?).await;
    let summary = exported.with_context(|| dir.display().to_string())?;
    if cli.output == Output::Json {
        return Ok(console::result(serde_json::to_string_pretty(&summary)?)?);
    }

    let Summary { tree_size, new_leaves, store_tree_size } = summary;
    let findings = match store_tree_size {
        Some(size) => format!("its findings cover {size}"),
        None => "it has no findings, which need --store".to_owned(),
    };
    Ok(console::result(format_args!(
        "{} has {tree_size} leaves, {new_leaves} of them new; {findings}",
        dir.display()
    ))?)
}

async fn verify(cli: &Cli, dir: &Path, trust: Option<&Path>) -> anyhow::Result<Verified> {
    let terminal = Terminal::new()?;
    let verifier = Verifier::open(dir, &terminal)?;

    match trust {
        Some(path) => verifier.offline(&read_trust(path)?),
        None => Box::pin(verifier.online(&cli.connection.open()?.0)).await,
    }
}

fn read_trust(path: &Path) -> Result<TrustFile, UsageError> {
    let read = || anyhow::Ok(TrustFile::from_json(&mailed::cleaned(&read_small(path, TRUST_BYTES_MAX)?))?);
    read().map_err(|error| UsageError(format!("{}: {error}", path.display())))
}

fn print_verified(cli: &Cli, verified: &Verified, is_online: bool) -> anyhow::Result<()> {
    if cli.output == Output::Json {
        let mut json = serde_json::to_value(verified)?;
        json["bodies_compared"] = is_online.into();
        return Ok(console::result(format_args!("{json:#}"))?);
    }

    let Verified { ledger_id, bureau, tree_size, withheld, removed, readable_since, .. } = verified;
    let unproven = if is_online {
        "the tables other than records and corrected"
    } else {
        "the columns from bodies, and the tables other than records; --online compares the bodies"
    };
    let mut lines = vec![
        ("ledger", format!("{ledger_id}, as bureau {bureau} read it")),
        ("leaves", format!("the first {tree_size}, {withheld} of them withheld")),
        ("last accepted", time(UnixMillis(verified.last_accepted_at_ms))),
        ("not proven", unproven.to_owned()),
    ];
    if *readable_since > 0 {
        lines.push((
            "note",
            format!("{readable_since} withheld leaves have become readable; a new export has them"),
        ));
    }
    if *removed > 0 {
        lines.push((
            "note",
            format!("{removed} leaves before the floor are in removed files, and are not verified"),
        ));
    }
    if verified.rests_on_old_keys {
        lines.push((
            "note",
            "it rests on an earlier epoch's keys: use a current trust file, or --online".to_owned(),
        ));
    }

    for (name, value) in lines {
        console::result(format_args!("{name:<14} {value}"))?;
    }
    Ok(console::result("verified")?)
}
