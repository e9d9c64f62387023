//! One part of the tests: how it is run and how its result is read.

use std::fmt;
use std::fs;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};

/// A named part of `cargo xtask test`.
pub(crate) struct Part {
    /// Name on the command line and in the summary.
    pub(crate) name: &'static str,
    /// Runs it in the project's root.
    pub(crate) run: fn(&Path) -> Outcome,
    /// What compiles programs for it, and may do so while earlier parts run.
    pub(crate) compiler: Option<fn(&Path) -> Command>,
}

impl Part {
    /// A part for which nothing is compiled ahead.
    pub(crate) const fn new(name: &'static str, run: fn(&Path) -> Outcome) -> Self {
        Self { name, run, compiler: None }
    }
}

/// How many checks of a part passed and failed.
#[derive(Clone, Copy, Default)]
pub(crate) struct Outcome {
    passed: u64,
    failed: u64,
    /// This machine can't run the part. That is no failure, but it must not look like a pass either.
    skipped: bool,
}

impl Outcome {
    /// One check that passed.
    pub(crate) const PASSED: Self = Self { passed: 1, failed: 0, skipped: false };
    /// One check that failed.
    const FAILED: Self = Self { passed: 0, failed: 1, skipped: false };

    /// A part that could not be run at all has failed.
    pub(crate) fn broken(reason: &dyn fmt::Display) -> Self {
        eprintln!("{reason}");
        Self::FAILED
    }

    /// A part that this machine can't run.
    pub(crate) fn skipped(reason: &dyn fmt::Display) -> Self {
        println!("SKIPPED: {reason}");
        Self { skipped: true, ..Self::default() }
    }

    /// Whether anything ran and nothing failed, or nothing could run here.
    pub(crate) fn is_green(self) -> bool {
        self.failed == 0 && (self.passed > 0 || self.skipped)
    }

    /// Both together.
    pub(crate) fn and(self, other: Self) -> Self {
        Self {
            passed: self.passed + other.passed,
            failed: self.failed + other.failed,
            skipped: self.skipped || other.skipped,
        }
    }

    /// A runner that exits non-zero without naming a failed test (it did not compile, say) counts as one failure.
    fn with_exit(mut self, success: bool) -> Self {
        if !success && self.failed == 0 {
            self.failed = 1;
        }
        self
    }
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} passed, {} failed", self.passed, self.failed)?;
        if self.skipped { f.write_str(", the rest SKIPPED: the reason is above") } else { Ok(()) }
    }
}

/// A command that either passes or fails as a whole.
pub(crate) fn check(command: &mut Command) -> Outcome {
    match command.status() {
        Ok(status) if status.success() => Outcome::PASSED,
        Ok(_) => Outcome::FAILED,
        Err(error) => Outcome::broken(&format!("{} can't be run: {error}", command.get_program().display())),
    }
}

/// A command without which nothing can be checked.
///
/// # Errors
/// Says which command did not succeed.
pub(crate) fn succeed(command: &mut Command) -> Result<(), String> {
    let program = command.get_program().display().to_string();
    match command.status() {
        Ok(status) if status.success() => Ok(()),
        Ok(status) => Err(format!("{program} ended with {status}")),
        Err(error) => Err(format!("{program} can't be run: {error}")),
    }
}

/// `cargo test`: sums the "test result:" line of each binary.
pub(crate) fn cargo_test(command: &mut Command) -> Outcome {
    counting(command, |line, outcome| {
        let Some(result) = line.strip_prefix("test result: ") else { return };
        let words: Vec<&str> = result.split_whitespace().collect();
        for pair in words.windows(2) {
            let Ok(count) = pair[0].parse::<u64>() else { continue };
            match pair[1] {
                "passed;" => outcome.passed += count,
                "failed;" => outcome.failed += count,
                _ => {}
            }
        }
    })
}

/// A check of our own, whose last line is `<start>N passed, M failed`.
pub(crate) fn own_test(command: &mut Command, start: &'static str) -> Outcome {
    counting(command, move |line, outcome| {
        let Some((passed, failed)) =
            line.strip_prefix(start).and_then(|result| result.split_once(" passed, "))
        else {
            return;
        };
        let failed = failed.strip_suffix(" failed").and_then(|failed| failed.parse().ok());
        // Anything else there is a failure, too.
        outcome.passed = passed.parse().unwrap_or(0);
        outcome.failed = failed.unwrap_or(1);
    })
}

/// `go test -v`: counts the result lines of top-level tests.
pub(crate) fn go_test(command: &mut Command) -> Outcome {
    counting(command, |line, outcome| {
        if line.starts_with("--- PASS:") {
            outcome.passed += 1;
        } else if line.starts_with("--- FAIL:") {
            outcome.failed += 1;
        }
    })
}

/// Maven's surefire: sums the reports that it writes, one a class of tests.
pub(crate) fn surefire(command: &mut Command, reports: &Path) -> Outcome {
    // Reports of an earlier run must not count.
    if reports.exists()
        && let Err(error) = fs::remove_dir_all(reports)
    {
        return Outcome::broken(&format!("{}: {error}", reports.display()));
    }
    let success = check(command).is_green();
    // Without reports nothing was run: the exit says so.
    let files = fs::read_dir(reports).into_iter().flatten().flatten().map(|entry| entry.path());
    let texts = files.filter(|path| path.extension().is_some_and(|end| end == "xml"));
    let texts = texts.filter_map(|path| fs::read_to_string(path).ok());
    let sum = texts.map(|text| of_report(&text)).fold(Outcome::default(), Outcome::and);
    sum.with_exit(success)
}

/// Counts of one report: attributes of its `testsuite`. A skipped test is neither passed nor failed.
fn of_report(text: &str) -> Outcome {
    let element = text.split_once("<testsuite ").map_or("", |(_, after)| after);
    let element = element.split('>').next().unwrap_or_default();
    let count = |name: &str| -> u64 {
        let value = element.split_once(&format!(" {name}=\"")).map(|(_, after)| after);
        value.and_then(|value| value.split('"').next()?.parse().ok()).unwrap_or(0)
    };
    let failed = count("failures") + count("errors");
    let passed = count("tests").saturating_sub(failed + count("skipped"));
    Outcome { passed, failed, ..Outcome::default() }
}

/// Runs a command, shows its output as it comes, and counts by line.
fn counting(command: &mut Command, count: impl Fn(&str, &mut Outcome)) -> Outcome {
    let mut child = match command.stdout(Stdio::piped()).spawn() {
        Ok(child) => child,
        Err(error) => {
            return Outcome::broken(&format!("{} can't be run: {error}", command.get_program().display()));
        }
    };
    let mut outcome = Outcome::default();
    if let Some(output) = child.stdout.take() {
        for line in BufReader::new(output).split(b'\n') {
            let Ok(line) = line else { break };
            let line = String::from_utf8_lossy(&line);
            println!("{line}");
            count(&line, &mut outcome);
        }
    }
    match child.wait() {
        Ok(status) => outcome.with_exit(status.success()),
        Err(error) => Outcome::broken(&error),
    }
}
