//! `cargo xtask bench clients`: the Rust, Go and Java libraries under the same load, in one run.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use super::library::{Library, TARGETS};
use crate::clients::Language;
use crate::{dev_ledger, files, part, tools};

const RECORDS: &str = "1000000";
const ROUNDS: usize = 3;
const UNLIMITED: [&str; 2] = ["rate.records_per_second=1000000000", "rate.bytes_per_second=1000000000000"];

/// The numbers that a benchmark program printed in each round, keyed by the name that starts each line.
type Figures = BTreeMap<String, Vec<Vec<u64>>>;

/// Builds and runs the three programs, and prints a table.
pub(crate) fn run() -> Result<(), String> {
    let (root, release) = (tools::root(), tools::release_build(&TARGETS)?);
    let dir = root.join("target/bench-clients");
    files::empty_dir(&dir)?;
    let mut programs = Vec::new();
    for library in [Library::Rust, Library::Go, Library::Java] {
        programs.push((format!("{library:?}"), library.build(&release, &dir)?));
    }
    let mut results: [Figures; 3] = Default::default();
    for _ in 0..ROUNDS {
        for ((name, program), figures) in programs.iter().zip(&mut results) {
            let output = measure(&root, program, &release.join("munimentd"), &dir.join("ledger"))?;
            println!("{name}: {}", output.trim().replace('\n', "; "));
            for (key, numbers) in output.lines().filter_map(|line| line.split_once(' ')) {
                let numbers = numbers.split(' ').filter_map(|number| number.parse().ok()).collect();
                figures.entry(key.to_owned()).or_default().push(numbers);
            }
        }
    }
    files::remove_dir(&dir)?;
    println!("\nMedians of {ROUNDS} rounds. Memory is after the warm-up, at half and at the end.\n");
    println!(
        "| Client | Records/s | Of Rust's | Verifying a receipt (µs) | Resident (MiB) | Live heap (KiB) |"
    );
    println!("|---|---|---|---|---|---|");
    let rate = |figures: &Figures| medians(figures, "records_per_second").first().copied().unwrap_or(0);
    for ((name, _), figures) in programs.iter().zip(&results) {
        let cell = |key, unit: u64| -> String {
            medians(figures, key)
                .iter()
                .map(|number| (number / unit).to_string())
                .collect::<Vec<_>>()
                .join(", ")
        };
        let share = 100 * rate(figures) / rate(&results[0]).max(1);
        let [verify, resident, heap] =
            [cell("verify_microseconds", 1), cell("resident_kib", 1_024), cell("heap_kib", 1)];
        println!("| {name} | {} | {share} % | {verify} | {resident} | {heap} |", rate(figures));
    }
    Ok(())
}

/// What one program prints after writing to a new ledger, and after verifying a receipt.
fn measure(root: &Path, program: &[OsString], munimentd: &Path, ledger: &Path) -> Result<String, String> {
    let command = |subcommand: &str| {
        let mut command = Command::new(&program[0]);
        command.args(&program[1..]).arg(subcommand);
        command
    };
    let members = Members::start(munimentd, ledger)?;
    let written = part::output(command("throughput").arg(ledger.join("contexts.toml")).arg(RECORDS))?;
    drop(members);
    let samples = ["trust.json", "receipt.txt"]
        .map(|name| Language::Go.library(root).join("verify/testdata").join(name));
    Ok(written + &part::output(command("verify").args(samples))?)
}

/// The median over the rounds of each number in a line.
fn medians(figures: &Figures, key: &str) -> Vec<u64> {
    let rounds = figures.get(key).map_or(&[][..], Vec::as_slice);
    let median = |column: usize| {
        let mut numbers: Vec<u64> = rounds.iter().filter_map(|round| round.get(column).copied()).collect();
        numbers.sort_unstable();
        numbers[numbers.len() / 2]
    };
    (0..rounds.first().map_or(0, Vec::len)).map(median).collect()
}

/// Three members as processes. Dropping them kills them.
struct Members(Vec<Child>);

impl Members {
    fn start(munimentd: &Path, dir: &Path) -> Result<Self, String> {
        files::remove_dir(dir)?;
        part::succeed(Command::new(munimentd).args(["dev", "--files-only", "--data"]).arg(dir))?;
        let mut members = Self(Vec::new());
        for bureau in ["hefei", "bozhou", "wuhu"] {
            let mut serve = dev_ledger::exiting_with_parent(munimentd);
            serve.args(["serve", "--config"]).arg(dir.join(bureau).join("munimentd.toml"));
            serve.args(UNLIMITED.iter().flat_map(|setting| ["--set", setting])).stderr(Stdio::null());
            members.0.push(serve.spawn().map_err(files::at(munimentd))?);
        }
        Ok(members)
    }
}

impl Drop for Members {
    fn drop(&mut self) {
        for member in &mut self.0 {
            // It may have exited already.
            drop(member.kill());
            drop(member.wait());
        }
    }
}
