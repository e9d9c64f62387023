//! `muniment completions` and `muniment man`.

use std::io::{self, Write as _};
use std::path::PathBuf;

use anyhow::Context as _;
use clap::Args;
use clap_complete::Shell;
use muniment_io::console;

use crate::exit::Exit;
use crate::help;

#[derive(Debug, Args)]
pub(crate) struct CompletionsArguments {
    /// Shell to generate the script for.
    #[arg(value_enum, value_name = "SHELL")]
    shell: Shell,
}

#[derive(Debug, Args)]
pub(crate) struct ManArguments {
    /// Directory for `muniment.1` and one page per command.
    #[arg(value_name = "DIR")]
    dir: PathBuf,
}

/// Prints completions: `muniment completions bash > /etc/bash_completion.d/muniment`.
pub(crate) fn completions(arguments: &CompletionsArguments) -> anyhow::Result<Exit> {
    let mut script = Vec::new();
    clap_complete::generate(arguments.shell, &mut help::command(), "muniment", &mut script);
    io::stdout().lock().write_all(&script)?;
    Ok(Exit::Ok)
}

pub(crate) fn man(arguments: &ManArguments) -> anyhow::Result<Exit> {
    let dir = &arguments.dir;
    std::fs::create_dir_all(dir).with_context(|| format!("create {}", dir.display()))?;
    clap_mangen::generate_to(help::command(), dir)
        .with_context(|| format!("write man pages into {}", dir.display()))?;
    console::note(format_args!("wrote man pages into {}", dir.display()))?;
    Ok(Exit::Ok)
}
