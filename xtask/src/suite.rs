//! `cargo xtask test`: the parts of the test run, and which of them run side by side.
//!
//! Tests of clusters mostly wait for elections and time-outs, while compilers and linters keep a core busy. A
//! full run therefore has stages, each with lanes that run at the same time. Lanes that only compute get the
//! lowest priority, so that they cannot starve a test that depends on the clock.

use std::fs::{self, File};
use std::path::Path;
use std::process::{Command, ExitCode, Stdio};
use std::time::{Duration, Instant};

use crate::part::Outcome;
use crate::{
    advisories, applications, clients, compat, explorer, files, gateway, kubernetes, lints, outbox, rust,
    scenarios, tools, verifier, version,
};

/// A part that can be run by its name.
struct Part {
    name: &'static str,
    about: &'static str,
    /// Runs it in the project's root.
    run: fn(&Path) -> Outcome,
}

const fn part(name: &'static str, run: fn(&Path) -> Outcome, about: &'static str) -> Part {
    Part { name, about, run }
}

/// Every part. Those that `STAGES` does not name run only on demand.
const PARTS: &[Part] = &[
    part("tools", tools::install_all, "install the linters and the test runner"),
    part("build", rust::build, "compile the programs and all tests"),
    part("format", lints::format, "rustfmt"),
    part(
        "version",
        version::check,
        "the version in libraries, examples, overlays and docs against Cargo.toml",
    ),
    part("lints", lints::rust, "clippy and rustdoc"),
    part("scripts", lints::scripts, "ruff, mypy, shellcheck, gofmt and go vet"),
    part("workflows", lints::workflows, "actionlint on the GitHub workflows"),
    part("licences", lints::licences, "licences and sources of all dependencies"),
    part("proto", compat::proto, "buf lint, and buf breaking against every release"),
    part("rust", rust::shared, "Rust tests that can share the machine"),
    part("rust-alone", rust::alone, "Rust tests that need the machine to themselves, one at a time"),
    part("doctests", rust::doctests, "examples in Rust documentation"),
    part("compat", compat::released, "the current programs against what releases stored and offered"),
    part("verifier", verifier::run, "an independent verifier in Python against the Rust one"),
    part("c2sp", verifier::c2sp, "checkpoints and proofs under Go's transparency log libraries"),
    part("go", clients::go, "the Go library against real members"),
    part("java", clients::java, "the Java library against real members, and javac -Xlint"),
    part("scenarios", scenarios::test, "the retry policy's scenarios against all three libraries"),
    part("outbox", outbox::test, "the Go and Java outboxes against PostgreSQL and real members"),
    part("gateway", gateway::test, "the bridge, alone and with nginx, Traefik and syslog-ng"),
    part("compat-clients", compat::libraries, "releases' Go and Java programs with the current libraries"),
    part(
        "web-sources",
        explorer::sources,
        "Prettier, tsc and ESLint, and the embedded pages against their sources",
    ),
    part(
        "web-verifier",
        explorer::verifier,
        "the TypeScript verifier on the vectors and against the Rust one",
    ),
    part("web", explorer::browser, "the explorer and the offline verifier in Chromium, against real members"),
    part("archive", compat::archive, "the archive's contents, and its examples against its libraries"),
    part("compilers", clients::compile_ahead, "compile what the Go and Java parts need"),
    part("lab", kubernetes::prepare, "install what the Kubernetes part needs"),
    part("kubernetes", kubernetes::run, "manifests and the operator's guide, on Kubernetes and systemd"),
    part("soak", rust::soak, "long repetitions of the simulation, and of kills while members rejoin"),
    part("upgrade", compat::upgrade, "a rolling upgrade from the last release under load"),
    part("format-8001", compat::format_8001, "export and verify ledgers written by commit 30fe4a2"),
    part("package", compat::package, "the demo from the release archive and after cargo install"),
    part("spring", applications::others, "the Java libraries under more versions of Spring Boot and gRPC"),
    part("advisories", advisories::check, "known vulnerabilities of dependencies; needs the internet"),
];

/// Parts that run one after another, with their `nice` value.
type Lane = (u8, &'static [&'static str]);

/// The full run. A stage starts when all lanes of the one before have ended.
const STAGES: &[&[Lane]] = &[
    &[(0, &["build"]), (0, &["tools", "format", "version", "lab", "web-sources"])],
    &[
        (0, &["rust"]),
        (0, &["kubernetes", "compat", "verifier", "web-verifier"]),
        (19, &["proto", "licences", "scripts", "workflows", "compilers", "c2sp"]),
    ],
    &[(0, &["rust-alone"]), (19, &["doctests", "lints", "web"])],
    &[(0, &["go", "archive"]), (0, &["java", "compat-clients"])],
    &[(0, &["scenarios"])],
    &[(0, &["outbox"]), (0, &["gateway"])],
];

fn full_run() -> impl Iterator<Item = &'static str> {
    STAGES.iter().copied().flatten().flat_map(|(_, names)| names.iter().copied())
}

pub(crate) fn usage() -> String {
    let list = |in_full_run: bool| -> String {
        let parts = PARTS.iter().filter(|part| full_run().any(|name| name == part.name) == in_full_run);
        parts.map(|part| format!("\n  {:<14} {}", part.name, part.about)).collect()
    };
    format!(
        "usage: cargo xtask test [PART...]\n\nParts of a full run:{}\n\nOn demand only:{}",
        list(true),
        list(false)
    )
}

/// Runs the parts named one after another, or else the full run, and ends with a line for each part.
pub(crate) fn run(names: &[&str]) -> Result<ExitCode, String> {
    let find = |name: &&str| {
        PARTS
            .iter()
            .find(|part| part.name == *name)
            .ok_or_else(|| format!("unknown part {name:?}\n\n{}", usage()))
    };
    let parts = names.iter().map(find).collect::<Result<Vec<_>, _>>()?;
    let (root, begun) = (tools::root(), Instant::now());
    let summary: Vec<(&str, Outcome)> = if parts.is_empty() {
        let summary = run_stages(&root, begun)?;
        println!("\n=== all parts took {} ===", minutes(begun.elapsed()));
        let left_out = PARTS.iter().map(|part| part.name).filter(|part| full_run().all(|name| name != *part));
        println!("ON DEMAND, NOT RUN: {}", left_out.collect::<Vec<_>>().join(", "));
        summary
    } else {
        parts.iter().map(|part| (part.name, (part.run)(&root))).collect()
    };
    // Maven ends its output without a line end.
    println!();
    for (name, outcome) in &summary {
        println!("{name}: {outcome}");
    }
    Ok(if summary.iter().all(|(_, outcome)| outcome.is_green()) {
        ExitCode::SUCCESS
    } else {
        ExitCode::FAILURE
    })
}

fn run_stages(root: &Path, begun: Instant) -> Result<Vec<(&'static str, Outcome)>, String> {
    let logs = root.join("target/test-logs");
    files::empty_dir(&logs)?;
    let xtask = std::env::current_exe().map_err(|error| format!("where this program is: {error}"))?;
    println!("Each part's output is printed when it ends. Until then it is in {}.", logs.display());
    let mut summary = Vec::new();
    for (number, stage) in STAGES.iter().enumerate() {
        let run_lane = |&(nice, names): &Lane| -> Vec<(&'static str, Outcome)> {
            let run = |&name: &&'static str| {
                let mut command = Command::new("nice");
                command.args(["-n", &nice.to_string()]).arg(&xtask).args(["test", name]);
                if number > 0 {
                    command.env(tools::IS_BUILT, "1");
                }
                (
                    name,
                    run_logged(command, name, &logs, begun).unwrap_or_else(|error| Outcome::broken(&error)),
                )
            };
            names.iter().map(run).collect()
        };
        std::thread::scope(|scope| {
            let lanes: Vec<_> = stage.iter().map(|lane| scope.spawn(|| run_lane(lane))).collect();
            summary.extend(lanes.into_iter().flat_map(|lane| lane.join().expect("a lane does not panic")));
        });
        if summary.iter().any(|(name, outcome)| *name == "build" && !outcome.is_green()) {
            println!("THE BUILD FAILED: THE OTHER PARTS WERE NOT RUN");
            break;
        }
    }
    Ok(summary)
}

/// Runs one part in a process of its own, and prints its output in one piece.
fn run_logged(mut command: Command, name: &str, logs: &Path, begun: Instant) -> Result<Outcome, String> {
    let (path, started) = (logs.join(format!("{name}.log")), Instant::now());
    println!("--- {name} starts at {}", minutes(begun.elapsed()));
    let log = File::create(&path).map_err(files::at(&path))?;
    command.stdin(Stdio::null()).stderr(log.try_clone().map_err(files::at(&path))?).stdout(log);
    let status = command.status().map_err(|error| format!("{name} can't be run: {error}"))?;
    let output = fs::read(&path).map_err(files::at(&path))?;
    let output = String::from_utf8_lossy(&output);
    println!("\n=== {name} took {} ===\n{output}", minutes(started.elapsed()));
    let last =
        output.lines().rev().find_map(|line| Outcome::parse(line.strip_prefix(name)?.strip_prefix(": ")?));
    Ok(last.unwrap_or_default().with_exit(status.success()))
}

fn minutes(time: Duration) -> String {
    format!("{} min {} s", time.as_secs() / 60, time.as_secs() % 60)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_run_has_every_part_once_but_those_on_demand() {
        let mut named: Vec<&str> =
            full_run().chain(["soak", "upgrade", "format-8001", "package", "spring", "advisories"]).collect();
        let mut parts: Vec<&str> = PARTS.iter().map(|part| part.name).collect();
        named.sort_unstable();
        parts.sort_unstable();
        assert_eq!(named, parts);
    }
}
