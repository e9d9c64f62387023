//! Writes the cases on which the verifiers in Go, Java and TypeScript are compared with ours: receipts of running
//! ledgers in every suite, and thousands of mutations of these.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::thread;

use crate::dev_ledger::DevLedger;
use crate::part::{self, Outcome};
use crate::{files, tools};

const SUITES: [&str; 3] = ["blake3", "sha256", "sm3"];
const CASES: &str = "target/verifier";
const RECORDS: &str = "tests/clients/verifier/records";
const GENERATOR: &str = "examples/verifier_cases";
/// The number of mutations of each suite's receipts.
const MUTATIONS: &str = "3400";

/// Checks our notes, proofs and roots with Go's transparency log libraries.
pub(crate) fn c2sp(root: &Path) -> Outcome {
    part::go_test(
        Command::new("go")
            .args(["test", "-v", "-count=1", "./..."])
            .current_dir(root.join("tests/clients/c2sp")),
    )
}

/// The directory with `epochs.jsonl` and each `SUITE.jsonl`. The first part that needs them writes them.
pub(crate) fn mutated_receipts(root: &Path) -> Result<PathBuf, String> {
    let (programs, dir) = (tools::tests()?, root.join(CASES));
    let mut inputs = ["munimentd", "muniment", GENERATOR].map(|name| programs.join(name)).to_vec();
    inputs.extend([RECORDS, file!()].map(|path| root.join(path)));
    make_once(&dir, &inputs, || write_cases(root, &programs, &dir))?;
    Ok(dir)
}

/// Runs the four ledgers side by side. Each file is renamed into `dir`, so a reader never sees half of one.
fn write_cases(root: &Path, programs: &Path, dir: &Path) -> Result<(), String> {
    let work = &dir.join("work");
    files::empty_dir(work)?;
    let written = thread::scope(|scope| {
        let of_suites = SUITES.map(|suite| scope.spawn(move || cases(root, programs, work, suite)));
        let across_epochs = cases_across_epochs(programs, work);
        let of_suites = of_suites.map(|writer| writer.join().expect("writing cases does not panic"));
        of_suites.into_iter().chain([across_epochs]).collect::<Result<Vec<_>, _>>()
    })?;
    for path in written {
        fs::rename(&path, dir.join(path.file_name().unwrap_or_default())).map_err(files::at(&path))?;
    }
    Ok(())
}

/// Writes cases from the demo's receipts before a bureau joins, after that, and after a founder has left,
/// with the first trust file. The demo scene fails unless our verifier accepts all three.
fn cases_across_epochs(programs: &Path, dir: &Path) -> Result<PathBuf, String> {
    let (demo, mut play) = (dir.join("demo"), Command::new(programs.join("muniment")));
    part::succeed(play.args(["demo", "--scenes", "1,8", "--dir"]).arg(&demo).stdout(Stdio::null()))?;
    let file = |name: &str| demo.join("membership").join(name);
    let receipts = ["before", "joined", "after"].map(|name| file(&format!("receipt-{name}.txt")));
    write_mutations(programs, &file("trust.json"), &receipts, dir.join("epochs.jsonl"))
}

/// Writes one suite's cases: a ledger's receipts, mutations of them, and our verifier's result for each.
fn cases(root: &Path, programs: &Path, dir: &Path, suite: &str) -> Result<PathBuf, String> {
    let ledger = DevLedger::start(&programs.join("munimentd"), dir.join(format!("ledger-{suite}")), suite)?;
    let contexts = ledger.dir().join("contexts.toml");
    let mut receipts = Vec::new();
    for (leaf, record) in files::list(&root.join(RECORDS))?.iter().enumerate() {
        // Bozhou submits `3-bozhou-uses.json` and gets an open receipt. Another bureau gets a withheld one.
        let name = record.file_stem().unwrap_or_default().to_string_lossy().into_owned();
        let bureau = name.split('-').nth(1).unwrap_or_default();
        let reader = if bureau == "wuhu" { "bozhou" } else { "wuhu" };
        let muniment = |context: &str, arguments: &[&str]| {
            let mut command = Command::new(programs.join("muniment"));
            command.arg("--config").arg(&contexts).args(["--context", context]).args(arguments);
            command.stdout(Stdio::null());
            command
        };
        let (open, withheld) =
            (dir.join(format!("{suite}-{name}")), dir.join(format!("{suite}-{name}-withheld")));
        part::succeed(muniment(bureau, &["record", "submit", "--receipt"]).arg(&open).arg(record))?;
        part::succeed(muniment(reader, &["receipt", "get", &leaf.to_string(), "--out"]).arg(&withheld))?;
        receipts.extend([open, withheld]);
    }
    write_mutations(programs, &ledger.dir().join("trust.json"), &receipts, dir.join(format!("{suite}.jsonl")))
}

fn write_mutations(
    programs: &Path,
    trust: &Path,
    receipts: &[PathBuf],
    path: PathBuf,
) -> Result<PathBuf, String> {
    let file = fs::File::create(&path).map_err(|error| format!("{}: {error}", path.display()))?;
    let mut write = Command::new(programs.join(GENERATOR));
    write.arg(MUTATIONS);
    part::succeed(write.arg(trust).args(receipts).stdout(file))?;
    Ok(path)
}

/// Calls `make` to fill the directory `output`, unless it has done so since the files at or below `inputs`
/// last changed. Runs that overlap wait for the first of them, and share its result.
pub(crate) fn make_once(
    output: &Path,
    inputs: &[PathBuf],
    make: impl FnOnce() -> Result<(), String>,
) -> Result<(), String> {
    // The lock is outside `output`, which `make` may remove.
    let _turn = tools::take_turn(output.file_name().unwrap_or_default())?;
    let (stamp, current) = (output.join(".inputs"), versions(inputs)?);
    if fs::read_to_string(&stamp).is_ok_and(|made_from| made_from == current) {
        return Ok(());
    }
    // An interrupted attempt must not leave the stamp of an earlier one.
    files::write(&stamp, "")?;
    make()?;
    files::write(&stamp, current)
}

/// A line with the size and the modification time of each file at or below these paths.
fn versions(paths: &[PathBuf]) -> Result<String, String> {
    let version = |path: &PathBuf| -> Result<String, String> {
        let file = fs::metadata(path).map_err(files::at(path))?;
        if file.is_dir() {
            return versions(&files::list(path)?);
        }
        Ok(format!("{} {} {}.{:09}\n", path.display(), file.size(), file.mtime(), file.mtime_nsec()))
    };
    paths.iter().map(version).collect()
}
