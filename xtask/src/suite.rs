//! `cargo xtask test`: runs parts one after another, and reports on them.

use std::collections::BTreeSet;
use std::process::ExitCode;

use crate::groups::{self, GROUPS};
use crate::parts::{PARTS, Part};
use crate::runner::{Finished, Runner};

const NO_SKIPS: &str = "--no-skips";

pub(crate) fn usage() -> String {
    let mut lines = vec![
        format!("usage: cargo xtask test [{NO_SKIPS}] [GROUP or PART...]\n"),
        format!("  {NO_SKIPS:<14} fail if a check is skipped, unless it needs the public data sets"),
        "\nGroups:".to_owned(),
    ];

    for group in GROUPS {
        lines.push(format!("  {:<14} {}", group.name, group.about));
        lines.push(format!("  {:<14} = {}", "", group.members.join(" ")));
    }

    lines.push("\nParts:".to_owned());
    lines.extend(PARTS.iter().map(|part| format!("  {:<14} {}", part.name, part.about)));
    lines.join("\n")
}

/// Runs the groups and parts named, or else the default group.
pub(crate) fn run(arguments: &[&str]) -> Result<ExitCode, String> {
    let allows_skips = !arguments.contains(&NO_SKIPS);
    let mut names: Vec<&str> = arguments.iter().copied().filter(|name| *name != NO_SKIPS).collect();
    if names.is_empty() {
        names.push(groups::DEFAULT);
    }

    let parts = groups::expand(&names)?;
    announce("inside the checkout", parts.iter().flat_map(|part| part.local_tools));
    announce("with apt-get, as root or through sudo", parts.iter().flat_map(|part| part.system_tools));

    let runner = Runner::new()?;
    let mut results = Vec::new();
    for part in &parts {
        let mut finished = runner.run(part)?;
        if !allows_skips {
            finished.outcome = finished.outcome.without_skips();
        }

        let is_fatal = part.is_build() && !finished.outcome.is_green();
        results.push(finished);
        if is_fatal {
            break;
        }
    }

    print_failures(&results);
    print_times(&results);
    print_outcomes(&results, &parts);

    let is_green = results.iter().all(|finished| finished.outcome.is_green());
    Ok(if is_green { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

fn announce<'a>(place: &str, tools: impl Iterator<Item = &'a &'a str>) {
    let tools: BTreeSet<&str> = tools.copied().collect();
    if !tools.is_empty() {
        println!("Installs {place}, if missing: {}", Vec::from_iter(tools).join(", "));
    }
}

/// Repeats the failures at the end of the output, which may be all that a CI system keeps.
fn print_failures(results: &[Finished]) {
    for finished in results.iter().filter(|finished| !finished.outcome.is_green()) {
        println!("\n=== {} FAILED ===\n{}", finished.name, finished.failures());
    }
}

fn print_times(results: &[Finished]) {
    println!("\n{:<14} {:>9} {:>9}", "seconds", "clock", "processor");
    for finished in results {
        println!("{:<14} {:>9} {:>9}", finished.name, finished.clock_s, finished.processor_s);
    }

    let clock_s: u64 = results.iter().map(|finished| finished.clock_s).sum();
    let processor_s: u64 = results.iter().map(|finished| finished.processor_s).sum();
    println!("{:<14} {clock_s:>9} {processor_s:>9}\n", "total");
}

fn print_outcomes(results: &[Finished], parts: &[&Part]) {
    for finished in results {
        println!("{}: {}", finished.name, finished.outcome);
    }

    let (run, abandoned) = parts.split_at(results.len());
    if !abandoned.is_empty() {
        println!("THE BUILD FAILED: THE LATER PARTS WERE NOT RUN");
    }

    let others = groups::not_run(run);
    if !others.is_empty() {
        println!("GROUPS NOT RUN: {}. Run one with `cargo xtask test GROUP`.", others.join(", "));
    }
}
