//! A verifier in Python that was written from `docs/reference/data-format.md` alone, held against ours: on the shared vectors, on receipts of
//! running ledgers in every suite, and on thousands of changes of these.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use crate::dev_ledger::DevLedger;
use crate::interop::SUITES;
use crate::part::{self, Outcome};
use crate::tools;

/// What the verifier needs beside Python's standard library.
const PACKAGES: [(&str, &str); 2] = [("cryptography==46.0.3", "cryptography"), ("blake3==1.0.8", "blake3")];
/// Changes of each suite's receipts.
const CHANGES: &str = "3400";

/// Both verifiers agree on every file.
pub(crate) fn run(root: &Path) -> Outcome {
    let compare = || {
        let python = tools::python(root, &PACKAGES)?;
        let programs = tools::tests()?;
        let dir = root.join("target/verifier");
        fs::create_dir_all(&dir).map_err(|error| format!("{}: {error}", dir.display()))?;
        let cases = SUITES.iter().map(|(suite, _)| cases(root, &programs, &dir, suite));
        let cases = cases.collect::<Result<Vec<PathBuf>, String>>()?;
        let mut check = Command::new(python);
        check.arg(root.join("tests/verifier/check.py")).arg(root.join("tests/vectors")).args(cases);
        Ok(part::own_test(&mut check, "verifier: "))
    };
    compare().unwrap_or_else(|error: String| Outcome::broken(&error))
}

/// Receipts of a ledger of one suite, changes of them, and what our verifier says of each, as a file.
fn cases(root: &Path, programs: &Path, dir: &Path, suite: &str) -> Result<PathBuf, String> {
    let ledger = DevLedger::start(&programs.join("munimentd"), dir.join(format!("ledger-{suite}")), suite)?;
    let contexts = ledger.dir().join("contexts.toml");
    let mut receipts = Vec::new();
    for (leaf, record) in records(&root.join("tests/verifier/records"))?.iter().enumerate() {
        // `3-bozhou-uses.json` is submitted by Bozhou, whose receipt is open, and read by another bureau, for which it is not.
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
    let path = dir.join(format!("{suite}.jsonl"));
    let file = fs::File::create(&path).map_err(|error| format!("{}: {error}", path.display()))?;
    let mut write = Command::new(programs.join("examples/verifier_cases"));
    write.arg(CHANGES);
    part::succeed(write.arg(ledger.dir().join("trust.json")).args(receipts).stdout(file))?;
    Ok(path)
}

/// The records that are submitted, in order.
fn records(dir: &Path) -> Result<Vec<PathBuf>, String> {
    let entries = fs::read_dir(dir).map_err(|error| format!("{}: {error}", dir.display()))?;
    let mut files: Vec<PathBuf> = entries.flatten().map(|entry| entry.path()).collect();
    files.sort();
    Ok(files)
}
