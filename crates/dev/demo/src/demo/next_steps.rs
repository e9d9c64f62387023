//! The demo's last lines: where its files are, and what to try next.

use std::env;
use std::path::Path;

use muniment_io::console;
use muniment_io::shell::quote;

use super::scenario::Scenario;
use super::stage::Stage;

/// Ends the story with the command that opens the console.
pub(super) fn print_console_command(stage: &Stage) -> anyhow::Result<()> {
    console::result("\nEvery check passed. Run the demo with --verbose to see each step.")?;
    console::result(format_args!("Its files are in {}", stage.dir.display()))?;

    console::result("\nTo answer a flagged use yourself, open the web console of a sample ledger:")?;
    console::result(format_args!("   {} dev --console", launcher(stage.processes.program())))?;
    Ok(())
}

/// Prints where the demo's files are, and commands to try on them.
pub(super) fn print_files_and_commands(stage: &Stage) -> anyhow::Result<()> {
    let Scenario { receipt, trust, .. } = &stage.scenario;
    let receipt = quote(receipt.display());
    let trust = quote(trust.display());
    let dir = quote(stage.dir.display());

    console::note(format_args!("receipt: {receipt}, trust file: {trust}"))?;
    for member in 0..stage.processes.len() {
        let data = stage.processes.data_dir(member);
        console::note(format_args!("{}'s evidence: {}", stage.name(member), data.join("ledger").display()))?;
    }

    console::note(format_args!(
        "change a byte in these files, then run: muniment demo --scenes 5 --dir {dir}"
    ))?;
    console::note(format_args!("verify offline:  muniment verify {receipt} --trust {trust}"))?;
    console::note(format_args!("keep it running:  munimentd dev --data {dir}"))?;
    Ok(())
}

/// What the reader types before `dev` to run this `munimentd`.
fn launcher(munimentd: &Path) -> String {
    // `cargo run` sets this variable for xtask, and the demo inherits it.
    let is_run_by_xtask = env::var_os("CARGO_PKG_NAME").is_some_and(|package| package == "xtask");

    if is_run_by_xtask {
        "cargo xtask".to_owned()
    } else if is_first_on_path(munimentd) {
        "munimentd".to_owned()
    } else {
        quote(munimentd.display())
    }
}

/// Whether a shell finds this very program under the name `munimentd`.
fn is_first_on_path(munimentd: &Path) -> bool {
    let path = env::var_os("PATH").unwrap_or_default();
    let first = env::split_paths(&path).find_map(|dir| dir.join("munimentd").canonicalize().ok());
    munimentd.canonicalize().is_ok_and(|program| first == Some(program))
}
