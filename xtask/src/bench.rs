//! `cargo xtask bench`: the benchmarks. Muniment and etcd get the same loads in turns, so that a drifting
//! machine affects both.

mod cities;
pub(crate) mod clients;
mod options;
mod plot;
#[path = "../../crates/muniment-local/src/bench/relay.rs"]
mod relay;
mod spread;

use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use crate::{files, part, tools};
use options::Part;
pub(crate) use options::{Options, USAGE, with_current_name};
use spread::Spread;

const PLOT: &str = "docs/etcd.svg";
/// The two sizes at which the making of a receipt is timed.
const LEAVES: [&str; 2] = ["300000", "3000000"];

/// One load on loopback, as each system gets it.
struct Load {
    title: &'static str,
    /// Its name in `muniment bench`.
    name: &'static str,
    /// Callers and puts per call for etcd, whose transactions have at most 128 by default.
    etcd: [&'static str; 2],
    /// The figure that is compared, and its unit.
    figure: (&'static str, &'static str),
}

const RATE: (&str, &str) = ("records_per_s", "records/s");
const MEDIAN: (&str, &str) = ("p50_ms", "ms");
const SINGLE_64: &str = "single-64";
const LOADS: [Load; 3] = [
    Load { title: "Batches, 8 callers", name: "batch-256x8", etcd: ["8", "128"], figure: RATE },
    Load { title: "Single records, 64 callers", name: SINGLE_64, etcd: ["64", "1"], figure: RATE },
    Load { title: "Median latency, 1 caller", name: "single-1", etcd: ["1", "1"], figure: MEDIAN },
];

/// The results of one load in each round: Muniment's figure, and etcd's.
type Pairs = Vec<[f64; 2]>;

/// Builds both systems, and runs the chosen parts.
pub(crate) fn run(options: &Options) -> Result<(), String> {
    let bench = Bench::prepare(&tools::root(), options.programs.as_deref())?;
    for part in &options.parts {
        match part {
            Part::Cities => cities::compare(&bench, cities::CITIES, options.rounds)?,
            Part::Distances => cities::compare(&bench, cities::DISTANCES, options.rounds)?,
            Part::Loopback => loopback(&bench, options.rounds)?,
            Part::Receipts => receipts(&bench)?,
        }
    }
    files::remove_dir(&bench.dir)
}

/// The command for a benchmark of `tests/benches`, which runs in a single process.
pub(crate) fn in_process(name: &str) -> Command {
    let mut cargo = tools::cargo(&["bench", "--profile", tools::RELEASE_PROFILE, "--locked"]);
    cargo.args(["--package=muniment-tests", "--features=jemalloc", "--bench", name, "--"]);
    cargo
}

/// The command of `cargo xtask bench registry`.
pub(crate) fn registry(root: &Path) -> Result<Command, String> {
    let mut python = Command::new("python3");
    python.arg("-uB").arg(root.join("tests/compat/measure_registry.py"));
    python.env("MUNIMENT_PROGRAMS", tools::release_programs()?);
    Ok(python)
}

/// Measures with no delay between the members, prints a table and draws the plot.
fn loopback(bench: &Bench, rounds: u8) -> Result<(), String> {
    let (mut results, mut waits): ([Pairs; 3], Vec<f64>) = Default::default();
    for round in 1..=rounds {
        for (load, pairs) in LOADS.iter().zip(&mut results) {
            let ours = bench.muniment(&["--only", load.name, "--leaves", "0"])?;
            let theirs = bench.etcd(&["-workers", load.etcd[0], "-batch", load.etcd[1]])?;
            let pair = [number(&ours, load.figure.0)?, number(&theirs, load.figure.0)?];
            eprintln!(
                "round {round} of {rounds}, {}: Muniment {:.2}, etcd {:.2} {}",
                load.name, pair[0], pair[1], load.figure.1
            );
            pairs.push(pair);
            if load.name == SINGLE_64 {
                let cosigned = bench.muniment(&["--only", "cosigned-64", "--leaves", "0"])?;
                waits.push(number(&cosigned, MEDIAN.0)? - number(&ours, MEDIAN.0)?);
            }
        }
    }
    println!(
        "\nMedians of {rounds} rounds, with the lowest and the highest. A ratio is taken within its round.\n"
    );
    println!("| Load | Muniment | etcd | Ratio |\n|---|---|---|---|");
    for (load, pairs) in LOADS.iter().zip(&results) {
        let [ours, theirs, ratio] = Spread::of_pairs(pairs);
        println!("| {} ({}) | {ours} | {theirs} | {ratio} |", load.title, load.figure.1);
    }
    println!("\nWaiting for receipts adds {} ms to the median of 64 callers.", Spread::of(waits));
    files::write(&tools::root().join(PLOT), plot::draw(&LOADS, &results))?;
    println!("The plot is in {PLOT}.");
    Ok(())
}

fn receipts(bench: &Bench) -> Result<(), String> {
    for leaves in LEAVES {
        let report = bench.muniment(&["--only", "single-1", "--window", "1", "--leaves", leaves])?;
        let (first, again) = (number(&report, "receipt_making_us")?, number(&report, "receipt_remaking_us")?);
        println!(
            "Making a receipt at {leaves} leaves takes {first:.0} µs, and {again:.0} µs when its files are cached."
        );
    }
    Ok(())
}

/// The programs, and a directory on the checkout's disk.
struct Bench {
    programs: PathBuf,
    dir: PathBuf,
}

impl Bench {
    fn prepare(root: &Path, built: Option<&Path>) -> Result<Self, String> {
        let programs = built.map_or_else(tools::release_programs, |built| Ok(built.to_owned()))?;
        for program in ["muniment", "munimentd"].map(|name| programs.join(name)) {
            if !program.is_file() {
                return Err(format!("{} does not exist: check --programs", program.display()));
            }
        }
        let dir = root.join("target/bench");
        files::empty_dir(&dir)?;
        for (name, package) in [("etcd", "go.etcd.io/etcd/server/v3"), ("etcdload", ".")] {
            let mut go = Command::new("go");
            go.args(["build", "-o"]).arg(dir.join(name)).arg(package);
            part::succeed(go.current_dir(root.join("tests/etcd")))?;
        }
        // etcd gets the same kind of certificates.
        let mut keys = Command::new(programs.join("munimentd"));
        part::output(keys.args(["dev", "--nodes", "1", "--files-only", "--data"]).arg(dir.join("keys")))?;
        Ok(Self { programs, dir })
    }

    /// The JSON report of a run on a new ledger.
    fn muniment(&self, options: &[&str]) -> Result<String, String> {
        let mut bench = Command::new(self.programs.join("muniment"));
        part::output(
            bench.args(["bench", "-o", "json", "--dir"]).arg(&self.dir).args(options).stdin(Stdio::null()),
        )
    }

    /// The JSON report of a run on a new etcd cluster.
    fn etcd(&self, options: &[impl AsRef<OsStr>]) -> Result<String, String> {
        let (data, mut driver) = (self.dir.join("data"), Command::new(self.dir.join("etcdload")));
        files::empty_dir(&data)?;
        driver.arg("-etcd").arg(self.dir.join("etcd")).arg("-keys").arg(self.dir.join("keys/hefei"));
        let report = part::output(driver.arg("-dir").arg(&data).args(options));
        files::remove_dir(&data)?;
        report
    }
}

/// The last number of this name in a JSON report. Earlier ones are the disk's.
fn number(report: &str, name: &str) -> Result<f64, String> {
    let last = report.rfind(&format!("\"{name}\":"));
    first_number(&report[last.unwrap_or_default()..], name)
}

/// The first number of this name in a part of a JSON report.
fn first_number(report: &str, name: &str) -> Result<f64, String> {
    let value =
        report.split_once(&format!("\"{name}\":")).and_then(|(_, after)| after.split([',', '}']).next());
    value.and_then(|value| value.trim().parse().ok()).ok_or_else(|| format!("no {name} in {report}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_load_s_figure_is_not_confused_with_the_disk_s() {
        let report =
            "{\"flush_after\": {\"p50_ms\": 0.2}, \"loads\": [{\"p50_ms\": 1.5\n }], \"receipt_p50_ms\": 3}";
        assert_eq!(number(report, "p50_ms"), Ok(1.5));
        assert!(number(report, "records_per_s").is_err());
    }
}
