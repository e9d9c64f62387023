//! `cargo xtask bench`: the benchmarks. Muniment and etcd get the same loads in turns, so that a drifting
//! machine affects both.

mod cities;
pub(crate) mod clients;
mod filled;
mod library;
mod options;
mod plot;
#[path = "../../crates/dev/demo/src/bench/relay.rs"]
mod relay;
mod spread;
pub(crate) mod store;

use std::ffi::{OsStr, OsString};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use crate::{compat, files, gateway, outbox, part, python, tools};
use library::Library;
use options::Part;
pub(crate) use options::{Options, USAGE};
use spread::Spread;

const PLOT: &str = "docs/etcd.svg";
/// The two sizes at which the making of a receipt is timed.
const LEAVES: [&str; 2] = ["300000", "3000000"];

/// One load on loopback, as each system gets it.
struct Load {
    title: &'static str,
    /// Its name in `muniment bench`.
    name: &'static str,
    /// The library that makes the calls, or none for `muniment bench` itself.
    library: Option<Library>,
    /// Callers and puts per call for etcd.
    etcd: [&'static str; 2],
    /// The figure that is compared, and its unit.
    figure: (&'static str, &'static str),
}

const RATE: (&str, &str) = ("records_per_s", "records/s");
const MEDIAN: (&str, &str) = ("p50_ms", "ms");
const MIX: &str = "mix-256x8";
const ETCD_BATCHES: [&str; 2] = ["8", "256"];
const fn callers_64(title: &'static str, name: &'static str, library: Library) -> Load {
    Load { title, name, library: Some(library), etcd: ["64", "1"], figure: RATE }
}
const fn batches(title: &'static str, name: &'static str) -> Load {
    Load { title, name, library: None, etcd: ETCD_BATCHES, figure: RATE }
}
const LOADS: [Load; 12] = [
    batches("Batches of the mix, 8 callers, Rust", MIX),
    batches("Plain batches, 8 callers, Rust", "batch-256x8"),
    Load {
        title: "Median latency, 1 caller, Go",
        name: "single-1",
        library: Some(Library::Go),
        etcd: ["1", "1"],
        figure: MEDIAN,
    },
    callers_64("64 callers, committed, Go", "single-64", Library::Go),
    callers_64("64 callers, with receipts, Go", "cosigned-64", Library::Go),
    callers_64("64 callers, permits, Go", "permit-64", Library::Go),
    callers_64("64 callers, committed, Rust", "single-64", Library::Rust),
    callers_64("64 callers, with receipts, Rust", "cosigned-64", Library::Rust),
    callers_64("64 callers, permits, Rust", "permit-64", Library::Rust),
    callers_64("64 callers, committed, Java", "single-64", Library::Java),
    callers_64("64 callers, with receipts, Java", "cosigned-64", Library::Java),
    callers_64("64 callers, permits, Java", "permit-64", Library::Java),
];
/// The plot has the first loads.
const PLOTTED: usize = 5;

/// The results of one load in each round: Muniment's figure, and etcd's.
type Pairs = Vec<[f64; 2]>;

/// Builds both systems, and runs the chosen parts.
pub(crate) fn run(options: &Options) -> Result<(), String> {
    let bench = Bench::prepare(&tools::root(), options)?;
    for part in &options.parts {
        match part {
            Part::Cities => cities::compare(&bench, cities::CITIES, options.rounds)?,
            Part::Distances => cities::compare(&bench, cities::DISTANCES, options.rounds)?,
            Part::Loopback => loopback(&bench, options.rounds)?,
            Part::Filled => filled::compare(&bench, options.rounds)?,
            Part::Receipts => receipts(&bench)?,
        }
    }
    files::remove_dir(&bench.dir)
}

/// The command of `cargo xtask bench registry`.
pub(crate) fn registry(root: &Path) -> Result<Command, String> {
    let mut python = Command::new("python3");
    python.arg("-uB").arg(root.join("tests/compat/measure_registry.py"));
    python.env("PYTHONPATH", python::module_path(&[]));
    python.env("MUNIMENT_PROGRAMS", tools::release_programs()?);
    Ok(python)
}

/// The command of `cargo xtask bench large`. It builds the programs only if these options need them.
pub(crate) fn large(root: &Path, options: &[&str]) -> Result<Command, String> {
    let mut python = Command::new("python3");
    python.arg("-uB").arg(root.join("benches/large/measure_large.py"));
    python.env("PYTHONPATH", python::module_path(&[gateway::FOLDER, compat::FOLDER]));
    if options.contains(&"--help") || options.contains(&"-h") {
        return Ok(python);
    }

    python.env("MUNIMENT_POSTGRES_BIN", outbox::postgres()?);
    if !options.iter().any(|option| option.starts_with("--programs")) {
        python.env("MUNIMENT_PROGRAMS", tools::release_programs()?);
    }
    Ok(python)
}

/// Measures with no delay between the members, prints a table and draws the plot.
fn loopback(bench: &Bench, rounds: u8) -> Result<(), String> {
    let mut results: Vec<(&Load, Pairs)> = (LOADS.iter())
        .filter(|load| load.library.is_none_or(|library| bench.has(library)))
        .map(|load| (load, Vec::new()))
        .collect();
    for round in 1..=rounds {
        // Loads that follow each other share a run of etcd.
        let mut theirs = (None, String::new());
        for (load, pairs) in &mut results {
            if theirs.0 != Some(load.etcd) {
                theirs = (Some(load.etcd), bench.etcd(&["-workers", load.etcd[0], "-batch", load.etcd[1]])?);
            }
            let ours = bench.muniment(load.library, &["--only", load.name, "--leaves", "0"])?;
            let pair = [number(&ours, load.figure.0)?, number(&theirs.1, load.figure.0)?];
            let [member, client] = [number(&ours, "node_cpu_us")?, number(&ours, "load_cpu_us")?];
            eprintln!(
                "round {round} of {rounds}, {}: Muniment {:.2}, etcd {:.2} {}; {member:.0} µs for a record at \
                 each member, and {client:.0} at the client",
                load.title, pair[0], pair[1], load.figure.1
            );
            pairs.push(pair);
        }
    }
    println!(
        "\nMedians of {rounds} rounds, with the lowest and the highest. A ratio is taken within its round.\n"
    );
    println!("| Load | Muniment | etcd | Ratio |\n|---|---|---|---|");
    for (load, pairs) in &results {
        let [ours, theirs, ratio] = Spread::of_pairs(pairs);
        println!("| {} ({}) | {ours} | {theirs} | {ratio} |", load.title, load.figure.1);
    }
    files::write(&tools::root().join(PLOT), plot::draw(&results[..PLOTTED.min(results.len())]))?;
    println!("The plot is in {PLOT}.");
    Ok(())
}

fn receipts(bench: &Bench) -> Result<(), String> {
    for leaves in LEAVES {
        let report = bench.muniment(None, &["--only", "single-1", "--window", "1", "--leaves", leaves])?;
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
    /// The command of each chosen library's program.
    libraries: Vec<(Library, Vec<OsString>)>,
}

impl Bench {
    fn prepare(root: &Path, options: &Options) -> Result<Self, String> {
        let programs =
            options.programs.clone().map_or_else(|| tools::release_build(&library::TARGETS), Ok)?;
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
            part::succeed(go.current_dir(root.join("benches/etcd")))?;
        }
        // etcd gets the same kind of certificates.
        let mut keys = Command::new(programs.join("munimentd"));
        part::output(keys.args(["dev", "--nodes", "1", "--files-only", "--data"]).arg(dir.join("keys")))?;
        let build = |library: &Library| Ok((*library, library.build(&programs, &dir)?));
        let libraries = options.libraries.iter().map(build).collect::<Result<_, String>>()?;
        Ok(Self { programs, dir, libraries })
    }

    fn has(&self, library: Library) -> bool {
        self.libraries.iter().any(|(chosen, _)| *chosen == library)
    }

    /// The JSON report of a run on a new ledger.
    fn muniment(&self, library: Option<Library>, options: &[&str]) -> Result<String, String> {
        let mut bench = Command::new(self.programs.join("muniment"));
        bench.args(["bench", "-o", "json", "--dir"]).arg(&self.dir).args(options).stdin(Stdio::null());
        for (library, command) in self.libraries.iter().filter(|(chosen, _)| Some(*chosen) == library) {
            bench.args(["--warm-up", library.warm_up()]);
            bench.args(command.iter().flat_map(|word| [OsStr::new("--library"), word]));
        }
        part::output(&mut bench)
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
