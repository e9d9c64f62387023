//! The Rust tests, run by cargo-nextest. The profiles in `.config/nextest.toml` select them.

use std::fs;
use std::path::Path;

use crate::dev_ledger::DevLedger;
use crate::files;
use crate::part::{self, Outcome};
use crate::tools::{self, LONG_PACKAGES, QUICK_TARGETS};

/// Compiles the programs and the tests.
pub(crate) fn build(root: &Path) -> Outcome {
    let run = || {
        part::succeed(tools::cargo(&["build"]).args(QUICK_TARGETS))?;
        check_compiled_once()?;
        tools::PROGRAMS.iter().try_for_each(|name| check_inputs(root, name))
    };

    run().map_or_else(|error| Outcome::broken(&error), |()| Outcome::PASSED)
}

/// Fails if the demo's programs are not those that were just built with the tests.
fn check_compiled_once() -> Result<(), String> {
    let messages = part::output(tools::build_of_programs().arg("--message-format=json"))?;

    if messages.contains(r#""fresh":false"#) {
        return Err("the crates above compile twice, because a test sets a feature that the demo does not: \
            set it in the workspace's Cargo.toml, or in `build_of_programs`"
            .to_owned());
    }

    Ok(())
}

/// Fails if a commit to a page would rebuild a program. Cargo lists a program's inputs beside it.
fn check_inputs(root: &Path, program: &str) -> Result<(), String> {
    let list = tools::built()?.join(program).with_extension("d");
    let inputs = fs::read_to_string(&list).map_err(files::at(&list))?;
    let inputs = inputs.replace(&*root.to_string_lossy(), "");

    let is_page = |input: &str| Path::new(input).extension().is_some_and(|extension| extension == "md");
    match inputs.split_whitespace().find(|input| is_page(input) || input.contains("/.git/")) {
        Some(input) => Err(format!("a commit to a page would rebuild {program}, which depends on {input}")),
        None => Ok(()),
    }
}

/// Compiles the programs of the long groups.
pub(crate) fn build_long(_: &Path) -> Outcome {
    tools::long_programs().map_or_else(|error| Outcome::broken(&error), |_| Outcome::PASSED)
}

pub(crate) fn quick(root: &Path) -> Outcome {
    Nextest::new("quick", QUICK_TARGETS).variable("FEW_SEEDS", "1").run(root)
}

/// The tests that are too slow for the quick group, in binaries that no other part runs.
pub(crate) fn slow(root: &Path) -> Outcome {
    let others = "not (default() | binary(process) | binary_id(muniment-tests::it) \
        | binary_id(muniment-findings::it) | package(xtask))";

    let mut nextest = Nextest::new("quick", QUICK_TARGETS).filter(others);
    nextest.options.extend(["--ignore-default-filter", "--status-level=pass"]);
    nextest.run(root)
}

/// The examples in documentation, which nextest does not run.
pub(crate) fn doctests(_: &Path) -> Outcome {
    let mut cargo = tools::cargo(&["test", "--workspace", tools::WITHOUT_EXPORTER]);
    part::check(cargo.args(["--doc", "--no-fail-fast", "--quiet"]))
}

/// The tests of members that can share the machine.
pub(crate) fn cluster(root: &Path) -> Outcome {
    let computing = Nextest::long("cluster").filter("group(compute)").run(root);
    let waiting = Nextest::long("cluster").filter("not group(/alone|compute/)").run(root);
    computing.and(waiting)
}

/// The tests of members that need the machine to themselves.
pub(crate) fn alone(root: &Path) -> Outcome {
    Nextest::long("cluster").filter("group(alone)").run(root)
}

/// The slower tests that every commit must pass, with the programs of the quick tests.
pub(crate) fn medium(root: &Path) -> Outcome {
    Nextest::new("medium", QUICK_TARGETS).variable("FEW_SEEDS", "1").run(root)
}

/// The process tests of the command line.
pub(crate) fn cli(root: &Path) -> Outcome {
    // The tests that need these fail or say SKIPPED by themselves.
    let packages = [("faketime", "faketime"), ("soffice", "libreoffice-calc-nogui")];
    for installed in [tools::storage(root), tools::debian_packages(&packages, "faketime and LibreOffice")] {
        installed.unwrap_or_else(|error| println!("{error}"));
    }

    let sharing = on_shared_ledger(root).unwrap_or_else(|error| Outcome::broken(&error));
    let others = Nextest::long("cli").filter("not group(shared-ledger)").run(root);
    sharing.and(others)
}

/// An idle ledger uses a tenth of a core, so it runs only as long as its tests.
fn on_shared_ledger(root: &Path) -> Result<Outcome, String> {
    let munimentd = tools::long_programs()?.join("munimentd");
    let ledger = DevLedger::start(&munimentd, root.join("target/shared-ledger"), "blake3")?;

    let dir = ledger.dir().to_string_lossy();
    Ok(Nextest::long("cli").filter("group(shared-ledger)").variable("XTASK_SHARED_LEDGER", &dir).run(root))
}

/// The tests that repeat something, with many repetitions.
pub(crate) fn soak(root: &Path) -> Outcome {
    // Separate runs, because a member refuses to start with an unknown `MUNIMENT_` variable.
    let soak = |filter, name, value| Nextest::long("soak").filter(filter).variable(name, value).run(root);

    let kills = soak("test(/^(kills|rejoin_kills|power_cuts)::/)", "KILLS", "40");
    let traffic = soak("test(the_invariants_hold_)", "ALL_SEEDS", "1");
    let simulation = soak("group(compute) and test(/^(swarm|load)::/)", "MUNIMENT_SEEDS", "200");
    kills.and(traffic).and(simulation)
}

/// One run of nextest.
pub(crate) struct Nextest<'a> {
    profile: &'a str,
    options: Vec<&'a str>,
    variables: Vec<(&'a str, &'a str)>,
}

impl<'a> Nextest<'a> {
    /// The tests of a nextest profile, among the targets that cargo's options select.
    pub(crate) fn new(profile: &'a str, targets: &[&'a str]) -> Self {
        Self { profile, options: targets.to_vec(), variables: Vec::new() }
    }

    fn long(profile: &'a str) -> Self {
        let mut nextest = Self::new(profile, LONG_PACKAGES);
        nextest.options.extend(["--cargo-profile", tools::LONG_PROFILE, "--test=process", "--test=it"]);
        nextest
    }

    fn filter(mut self, filter: &'a str) -> Self {
        self.options.extend(["--filterset", filter]);
        self
    }

    fn variable(mut self, name: &'a str, value: &'a str) -> Self {
        self.variables.push((name, value));
        self
    }

    pub(crate) fn run(self, root: &Path) -> Outcome {
        let mut nextest = match tools::python_tool(root, "cargo-nextest") {
            Ok(program) => tools::like_cargo(program),
            Err(error) => return Outcome::broken(&error),
        };
        nextest.args(["nextest", "run", "--profile", self.profile]).args(self.options).envs(self.variables);

        let report = root.join("target/nextest").join(self.profile).join("junit.xml");
        part::junit(&mut nextest, &report)
    }
}
