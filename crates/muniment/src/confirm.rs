//! Asks a person before something permanent is submitted.

use std::io::{self, IsTerminal as _};

use anyhow::bail;
use muniment_io::{UsageError, console};

/// Fails unless `--yes` or a person at a terminal agrees to go on.
pub(crate) fn confirm(has_yes: bool) -> anyhow::Result<()> {
    if has_yes {
        return Ok(());
    }

    let can_ask = io::stdin().is_terminal() && io::stderr().is_terminal();
    if !can_ask {
        let refusal = "nothing was submitted: there is no terminal on which to ask. To approve, add --yes";
        bail!(UsageError(refusal.to_owned()));
    }

    console::note("Go on? [y/N]")?;
    let mut answer = String::new();
    io::stdin().read_line(&mut answer)?;

    let agrees = matches!(answer.trim().to_lowercase().as_str(), "y" | "yes");
    anyhow::ensure!(agrees, "nothing was submitted: to approve, run it again and answer y");
    Ok(())
}
