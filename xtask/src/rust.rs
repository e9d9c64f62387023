//! The Rust tests, run by cargo-nextest with the groups of `.config/nextest.toml`.

use std::path::{Path, PathBuf};

use crate::dev_ledger::DevLedger;
use crate::part::{self, Outcome};
use crate::{files, tools};

/// The list of test binaries. With it nextest starts without cargo's lock, which clippy holds for minutes.
const BINARIES: &str = "target/nextest/binaries.json";

/// Compiles the programs, the tests and the examples.
pub(crate) fn build(root: &Path) -> Outcome {
    let build = || {
        part::succeed(&mut tools::cargo(&["test", "--workspace", "--no-run", "--locked"]))?;
        let mut list = tools::like_cargo(tools::python_tool(root, "cargo-nextest")?);
        list.args(["nextest", "list", "--workspace", "--list-type=binaries-only", "--message-format=json"]);
        files::write(&root.join(BINARIES), part::output(&mut list)?)
    };
    build().map_or_else(|error| Outcome::broken(&error), |()| Outcome::PASSED)
}

/// The tests that can share the machine.
pub(crate) fn shared(root: &Path) -> Outcome {
    tools::storage(root).unwrap_or_else(|error| println!("{error}"));
    let start = |programs: PathBuf| {
        DevLedger::start(&programs.join("munimentd"), root.join("target/shared-ledger"), "blake3")
    };
    // An idle ledger uses a tenth of a core, so it runs only as long as its tests.
    let on_one_ledger = match tools::tests().and_then(start) {
        Ok(ledger) => {
            let dir = ledger.dir().to_string_lossy();
            run(root, "default", "group(shared-ledger)", &[("XTASK_SHARED_LEDGER", &dir)])
        }
        Err(error) => Outcome::broken(&error),
    };
    let compute = run(root, "default", "group(compute)", &[]);
    on_one_ledger.and(compute).and(run(root, "default", "not group(/alone|shared-ledger|compute/)", &[]))
}

/// The examples in documentation, which nextest does not run.
pub(crate) fn doctests(_: &Path) -> Outcome {
    part::check(&mut tools::cargo(&["test", "--workspace", "--doc", "--no-fail-fast"]))
}

/// The tests that need the machine to themselves.
pub(crate) fn alone(root: &Path) -> Outcome {
    run(root, "default", "group(alone)", &[])
}

/// The tests that repeat something, with many repetitions.
pub(crate) fn soak(root: &Path) -> Outcome {
    // Separate runs, because a member refuses to start with an unknown `MUNIMENT_` variable.
    let kills = run(root, "soak", "test(/^(kills|rejoin_kills|power_cuts)::/)", &[("KILLS", "40")]);
    let traffic = run(root, "soak", "test(the_invariants_hold_)", &[("ALL_SEEDS", "1")]);
    kills.and(traffic).and(run(
        root,
        "soak",
        "group(compute) and test(/^(swarm|load)::/)",
        &[("MUNIMENT_SEEDS", "200")],
    ))
}

fn run(root: &Path, profile: &str, filter: &str, variables: &[(&str, &str)]) -> Outcome {
    // One test needs faketime to give a caller a wrong clock, and reports SKIPPED without it.
    if let Err(error) = tools::debian_packages(&[("faketime", "faketime")], "faketime") {
        println!("{error}");
    }
    match tools::python_tool(root, "cargo-nextest") {
        Ok(program) => {
            let mut nextest = tools::like_cargo(program);
            nextest.args(["nextest", "run", "--profile", profile, "--filterset", filter]);
            match std::env::var_os(tools::IS_BUILT) {
                Some(_) => nextest.args(["--binaries-metadata", BINARIES]),
                None => nextest.arg("--workspace"),
            };
            nextest.envs(variables.iter().copied());
            part::junit(&mut nextest, &root.join("target/nextest").join(profile).join("junit.xml"))
        }
        Err(error) => Outcome::broken(&error),
    }
}
