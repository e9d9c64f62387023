//! One part of the tests: how it is run and how its result is read.

use std::fmt;
use std::fs;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// The variable that a test names when it lacks the public data sets.
const PUBLIC_DATA: &str = "MUNIMENT_PUBLIC_DATA";

/// Which checks this machine could not run. That is no failure, but must not look like a pass.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
enum Skipped {
    #[default]
    Nothing,
    /// Only tests of the public data sets, which are not in the repository.
    PublicData,
    Others,
}

impl Skipped {
    /// What follows the counts of a part.
    const fn remark(self) -> &'static str {
        match self {
            Self::Nothing => "",
            Self::PublicData => ", the tests of public data sets SKIPPED",
            Self::Others => ", the rest SKIPPED: the reason is above",
        }
    }
}

#[derive(Clone, Copy, Default)]
pub(crate) struct Outcome {
    passed: u64,
    failed: u64,
    skipped: Skipped,
}

impl Outcome {
    pub(crate) const PASSED: Self = Self { passed: 1, failed: 0, skipped: Skipped::Nothing };
    const FAILED: Self = Self { passed: 0, failed: 1, skipped: Skipped::Nothing };

    /// A part that could not be run at all has failed.
    pub(crate) fn broken(reason: &dyn fmt::Display) -> Self {
        eprintln!("{reason}");
        Self::FAILED
    }

    /// A part that this machine can't run.
    pub(crate) fn skipped(reason: &dyn fmt::Display) -> Self {
        println!("SKIPPED: {reason}");

        let lacks_public_data = reason.to_string().contains(PUBLIC_DATA);
        let skipped = if lacks_public_data { Skipped::PublicData } else { Skipped::Others };
        Self { skipped, ..Self::default() }
    }

    /// Reads `N passed, M failed`, with or without the remark on skipped checks.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let (passed, rest) = text.split_once(" passed, ")?;
        let (failed, rest) = rest.split_once(" failed")?;
        let kinds = [Skipped::Nothing, Skipped::PublicData, Skipped::Others];
        let skipped = kinds.into_iter().find(|kind| kind.remark() == rest)?;

        Some(Self { passed: passed.parse().ok()?, failed: failed.parse().ok()?, skipped })
    }

    /// For a machine that should be able to run everything: skipped checks are one failure.
    pub(crate) fn without_skips(self) -> Self {
        if self.skipped == Skipped::Others { self.and(Self::FAILED) } else { self }
    }

    /// Whether anything ran and nothing failed, or nothing could run here.
    pub(crate) fn is_green(self) -> bool {
        self.failed == 0 && (self.passed > 0 || self.skipped != Skipped::Nothing)
    }

    pub(crate) fn and(self, other: Self) -> Self {
        Self {
            passed: self.passed + other.passed,
            failed: self.failed + other.failed,
            skipped: self.skipped.max(other.skipped),
        }
    }

    /// A runner that exits non-zero without naming a failed test (a compile error, say) is one failure.
    pub(crate) fn with_exit(mut self, success: bool) -> Self {
        if !success && self.failed == 0 {
            self.failed = 1;
        }
        self
    }
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} passed, {} failed{}", self.passed, self.failed, self.skipped.remark())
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

pub(crate) fn succeed(command: &mut Command) -> Result<(), String> {
    let program = command.get_program().display().to_string();
    match command.status() {
        Ok(status) if status.success() => Ok(()),
        Ok(status) => Err(format!("{program} ended with {status}")),
        Err(error) => Err(format!("{program} can't be run: {error}")),
    }
}

/// What a command that must succeed prints on stdout.
pub(crate) fn output(command: &mut Command) -> Result<String, String> {
    let program = command.get_program().display().to_string();
    match command.stderr(Stdio::inherit()).output() {
        Ok(output) if output.status.success() => Ok(String::from_utf8_lossy(&output.stdout).into_owned()),
        Ok(output) => Err(format!("{program} ended with {}", output.status)),
        Err(error) => Err(format!("{program} can't be run: {error}")),
    }
}

/// Runs nextest or Playwright, counts its JUnit report, and repeats the SKIPPED messages of passing tests.
pub(crate) fn junit(command: &mut Command, report: &Path) -> Outcome {
    // A report of an earlier run must not count.
    drop(fs::remove_file(report));
    let success = check(command).is_green();
    let text = fs::read_to_string(report).unwrap_or_default();
    let skips =
        text.lines().filter_map(|line| line.split_once("SKIPPED: ")).map(|(_, why)| Outcome::skipped(&why));
    skips.fold(of_report(&text, "<testsuites "), Outcome::and).with_exit(success)
}

/// A check of our own, whose last line is `<start>N passed, M failed`.
pub(crate) fn own_test(command: &mut Command, start: &'static str) -> Outcome {
    counting(command, move |line, outcome| {
        if let Some(counts) = line.strip_prefix(start).filter(|counts| counts.contains(" passed, ")) {
            *outcome = Outcome::parse(counts).unwrap_or(Outcome::FAILED);
        }
    })
}

/// `go test -v`: counts the result lines of top-level tests.
pub(crate) fn go_test(command: &mut Command) -> Outcome {
    counting(command, |line, outcome| {
        if line.starts_with("--- PASS:") {
            outcome.passed += 1;
        } else if line.starts_with("--- FAIL:") {
            outcome.failed += 1;
        } else if line.trim_start().starts_with("--- SKIP:") {
            outcome.skipped = Skipped::Others;
        }
    })
}

/// Runs Maven's surefire, and sums its reports, of which there is one for each test class.
pub(crate) fn surefire(command: &mut Command, reports: &[PathBuf]) -> Outcome {
    // Reports of an earlier run must not count.
    if let Err(error) = reports.iter().try_for_each(|dir| crate::files::remove_dir(dir)) {
        return Outcome::broken(&error);
    }
    let success = check(command).is_green();
    // If there are no reports, no test ran, and the exit status decides.
    let files = reports.iter().flat_map(fs::read_dir).flatten().flatten().map(|entry| entry.path());
    let texts = files.filter(|path| path.extension().is_some_and(|end| end == "xml"));
    let texts = texts.filter_map(|path| fs::read_to_string(path).ok());
    let sum = texts.map(|text| of_report(&text, "<testsuite ")).fold(Outcome::default(), Outcome::and);
    sum.with_exit(success)
}

/// Reads counts from the element that begins with `start`. A skipped test is neither passed nor failed.
fn of_report(text: &str, start: &str) -> Outcome {
    let element = text.split_once(start).map_or("", |(_, after)| after);
    let element = element.split('>').next().unwrap_or_default();
    let count = |name: &str| -> u64 {
        let value = element.split_once(&format!(" {name}=\"")).map(|(_, after)| after);
        value.and_then(|value| value.split('"').next()?.parse().ok()).unwrap_or(0)
    };
    let failed = count("failures") + count("errors");
    let passed = count("tests").saturating_sub(failed + count("skipped"));
    let skipped = if count("skipped") > 0 { Skipped::Others } else { Skipped::Nothing };
    Outcome { passed, failed, skipped }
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn without_skips_only_the_public_data_may_be_missing() {
        let lacks_data = Outcome { skipped: Skipped::PublicData, ..Outcome::PASSED };
        let lacks_server = of_report(r#"<testsuite name="a" tests="3" skipped="1">"#, "<testsuite ");
        let cases = [
            (Outcome::PASSED, true),
            (lacks_data, true),
            (lacks_server, false),
            (lacks_server.and(lacks_data), false),
        ];

        for (outcome, is_complete) in cases {
            let reported = Outcome::parse(&outcome.to_string()).unwrap();
            assert!(reported.is_green(), "{outcome}");
            assert_eq!(reported.without_skips().is_green(), is_complete, "{outcome}");
        }
    }
}
