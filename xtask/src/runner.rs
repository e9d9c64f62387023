//! Runs one part in a process of its own, in order to keep its output and to measure it.

use std::fs::{self, File};
use std::io::{self, BufRead as _, BufReader, Write as _};
use std::path::PathBuf;
use std::process::{Command, ExitCode, Stdio};
use std::time::Instant;

use crate::part::Outcome;
use crate::parts::{PARTS, Part};
use crate::{files, tools};

/// The command with which this program calls itself for a part.
pub(crate) const CHILD_COMMAND: &str = "run-part";

/// How much of a failed part's output is repeated at the end of the run.
const FAILURE_LINES: usize = 30;
const FAILURE_COLUMNS: usize = 300;

pub(crate) struct Runner {
    xtask: PathBuf,
    logs: PathBuf,
}

/// A part that has run.
pub(crate) struct Finished {
    pub(crate) name: &'static str,
    pub(crate) outcome: Outcome,
    pub(crate) clock_s: u64,
    pub(crate) processor_s: u64,
    output: String,
}

impl Finished {
    pub(crate) fn failures(&self) -> String {
        failures(&self.output)
    }
}

impl Runner {
    pub(crate) fn new() -> Result<Self, String> {
        let xtask = std::env::current_exe().map_err(|error| format!("where this program is: {error}"))?;
        let logs = tools::root().join("target/test-logs");
        fs::create_dir_all(&logs).map_err(files::at(&logs))?;

        Ok(Self { xtask, logs })
    }

    pub(crate) fn run(&self, part: &Part) -> Result<Finished, String> {
        let name = part.name;
        println!("\n=== {name}: {} ===", part.about);

        let started = Instant::now();
        let processor_before_s = processor_s();
        let (output, success) = self.run_logged(name).map_err(|error| format!("running {name}: {error}"))?;
        let clock_s = started.elapsed().as_secs();
        let processor_s = processor_s() - processor_before_s;

        let prefix = format!("{name}: ");
        let reported = output.lines().rev().find_map(|line| Outcome::parse(line.strip_prefix(&prefix)?));
        let outcome = reported.unwrap_or_default().with_exit(success);

        Ok(Finished { name, outcome, clock_s, processor_s, output })
    }

    /// Shows and logs a part's output as it comes. Returns that output, and whether the part succeeded.
    fn run_logged(&self, name: &str) -> io::Result<(String, bool)> {
        let mut log = File::create(self.logs.join(format!("{name}.log")))?;
        let (reader, writer) = io::pipe()?;
        let mut child = Command::new(&self.xtask)
            .args([CHILD_COMMAND, name])
            .stdin(Stdio::null())
            .stderr(writer.try_clone()?)
            .stdout(writer)
            .spawn()?;

        let mut output = String::new();
        for line in BufReader::new(reader).split(b'\n') {
            let line = format!("{}\n", String::from_utf8_lossy(&line?));
            print!("{line}");
            log.write_all(line.as_bytes())?;
            output.push_str(&line);
        }

        Ok((output, child.wait()?.success()))
    }
}

/// Runs a part in this process, and ends with the line that [`Runner::run`] reads.
pub(crate) fn run_as_child(name: &str) -> Result<ExitCode, String> {
    let part = PARTS.iter().find(|part| part.name == name).ok_or_else(|| format!("unknown part {name:?}"))?;
    let outcome = (part.run)(&tools::root());

    // Maven ends its output without a line end.
    println!("\n{name}: {outcome}");
    Ok(if outcome.is_green() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

/// The processor time of the programs that this process has run and waited for.
fn processor_s() -> u64 {
    // Fields 16 and 17, in hundredths of a second. The second field is a name in brackets.
    let stat = fs::read_to_string("/proc/self/stat").unwrap_or_default();
    let fields = stat.rsplit(')').next().unwrap_or_default().split_whitespace();
    let ticks: u64 = fields.skip(13).take(2).filter_map(|field| field.parse::<u64>().ok()).sum();
    ticks / 100
}

/// The lines of a part's output that name its failures, or else its last lines.
fn failures(output: &str) -> String {
    let lines: Vec<&str> = output.lines().collect();
    // Tests that pass also log errors, which must not displace the failures.
    let failed = ["FAIL", "panicked at", "Exception in thread", "ERROR: ", "[ERROR]", "    => ", "✘"];
    let marks = if failed.iter().any(|mark| output.contains(mark)) {
        &failed[..]
    } else {
        &["error: ", "Error: ", "SKIPPED"]
    };
    let is_marked = |line: &&str| marks.iter().any(|mark| line.contains(mark));
    // A failure's message is on the lines after its mark.
    let is_near_mark = |at: &usize| lines[at.saturating_sub(3)..=*at].iter().any(is_marked);
    let mut shown: Vec<usize> = (0..lines.len()).filter(is_near_mark).collect();
    if shown.is_empty() {
        shown.extend(0..lines.len());
    }
    let last = &shown[shown.len().saturating_sub(FAILURE_LINES)..];
    last.iter().flat_map(|at| lines[*at].chars().take(FAILURE_COLUMNS).chain(['\n'])).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failure_is_found_however_much_output_follows_it() {
        let noise = "ok\n".repeat(1_000);
        let output = format!("{noise}thread 'a' panicked at b.rs:1:\nan election\n{noise}");
        assert_eq!(failures(&output), "thread 'a' panicked at b.rs:1:\nan election\nok\nok\n");
        assert_eq!(failures(&noise), "ok\n".repeat(FAILURE_LINES));
        let output = format!("Exception in thread a\n{}", "WARN last error: b\n".repeat(1_000));
        assert!(failures(&output).starts_with("Exception in thread a\n"));
    }
}
