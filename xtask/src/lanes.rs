//! The full test run: which parts run side by side, and what each waits for.
//!
//! Tests of clusters mostly wait for elections and time-outs, while compilers and linters keep a core busy.
//! So the run has lanes that run at the same time. Lanes that only compute get the lowest priority, so that
//! they cannot starve a test that depends on the clock.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::OnceLock;
use std::time::{Duration, Instant};

use crate::part::Outcome;
use crate::{files, tools};
use Step::{After, Run};

#[derive(Clone, Copy)]
enum Step {
    /// Runs these parts one after another.
    Run(&'static [&'static str]),
    /// Waits until these parts of other lanes have ended.
    After(&'static [&'static str]),
}

struct Lane {
    nice: u8,
    steps: &'static [Step],
}

/// The part whose failure ends the run.
const BUILD: &str = "build";

/// How much of a failed part's output is repeated at the end of the run.
const FAILURE_LINES: usize = 30;
const FAILURE_COLUMNS: usize = 300;

const LANES: &[Lane] = &[
    // No other lane of normal priority may run beside `scenarios`. Nothing at all may run beside
    // `rust-alone`: a low priority does not keep an installer or a compiler from delaying flushes.
    Lane {
        nice: 0,
        steps: &[
            Run(&[BUILD]),
            After(&["lab", "compilers"]),
            Run(&["scenarios", "rust", "java", "outbox", "province"]),
            After(&["web", "c2sp", "lints"]),
            Run(&["rust-alone"]),
        ],
    },
    Lane {
        nice: 0,
        steps: &[
            Run(&["tools", "format", "version", "lab"]),
            After(&["scenarios"]),
            Run(&[
                "manifests",
                "compat",
                "verifier",
                "web-verifier",
                "go",
                "archive",
                "compat-clients",
                "monitoring",
                "gateway",
                "web",
            ]),
        ],
    },
    Lane {
        nice: 19,
        steps: &[
            After(&["tools"]),
            Run(&["compilers", "web-sources", "scripts", "workflows", "proto", "licences", "site", "c2sp"]),
        ],
    },
    Lane { nice: 19, steps: &[After(&[BUILD]), Run(&["doctests", "lints"])] },
];

/// The parts of a full run.
pub(crate) fn parts() -> impl Iterator<Item = &'static str> {
    LANES.iter().flat_map(|lane| lane.steps).flat_map(|step| match step {
        Run(names) => names.iter().copied(),
        After(_) => [].iter().copied(),
    })
}

/// Each part's result once it has ended. `None` if it was not run, because the build failed.
type Ended = BTreeMap<&'static str, OnceLock<Option<Outcome>>>;

/// Runs every lane, and returns the results of the parts that were run.
pub(crate) fn run(root: &Path) -> Result<Vec<(&'static str, Outcome)>, String> {
    let (logs, begun) = (root.join("target/test-logs"), Instant::now());
    files::empty_dir(&logs)?;
    let xtask = std::env::current_exe().map_err(|error| format!("where this program is: {error}"))?;
    println!("Each part's output is printed when it ends. Until then it is in {}.", logs.display());
    let ended: Ended = parts().map(|name| (name, OnceLock::new())).collect();
    let is_built = || ended[BUILD].get().map(|outcome| outcome.is_some_and(Outcome::is_green));
    let run_part = |name: &str, nice: u8| {
        let mut command = Command::new("nice");
        command.args(["-n", &nice.to_string()]).arg(&xtask).args(["test", name]);
        match is_built() {
            Some(false) => return None,
            Some(true) => drop(command.env(tools::IS_BUILT, "1")),
            None => {}
        }
        Some(run_logged(command, name, &logs, begun).unwrap_or_else(|error| Outcome::broken(&error)))
    };
    let run_lane = |lane: &Lane| {
        for step in lane.steps {
            match step {
                Run(names) => names.iter().for_each(|name| {
                    ended[name].get_or_init(|| run_part(name, lane.nice));
                }),
                After(names) => names.iter().for_each(|name| {
                    ended[name].wait();
                }),
            }
        }
    };
    std::thread::scope(|scope| LANES.iter().for_each(|lane| drop(scope.spawn(|| run_lane(lane)))));
    for name in parts().filter(|name| ended[name].wait().is_some_and(|outcome| !outcome.is_green())) {
        let output = fs::read(logs.join(format!("{name}.log"))).unwrap_or_default();
        println!("\n=== {name} FAILED ===\n{}", failures(&String::from_utf8_lossy(&output)));
    }
    if is_built() == Some(false) {
        println!("THE BUILD FAILED: THE OTHER PARTS WERE NOT RUN");
    }
    println!(
        "\n=== all parts took {}, and {} of processor time ===",
        minutes(begun.elapsed()),
        processor_time()
    );
    Ok(parts().filter_map(|name| Some((name, (*ended[name].wait())?))).collect())
}

/// The processor time of the programs that this process has run and waited for.
pub(crate) fn processor_time() -> String {
    // Fields 16 and 17, in hundredths of a second. The second field is a name in brackets.
    let stat = fs::read_to_string("/proc/self/stat").unwrap_or_default();
    let fields = stat.rsplit(')').next().unwrap_or_default().split_whitespace();
    let ticks: u64 = fields.skip(13).take(2).filter_map(|field| field.parse::<u64>().ok()).sum();
    minutes(Duration::from_millis(10 * ticks))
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

/// The lines of a part's output that name its failures, or else its last lines. They are repeated at the end
/// of the run, which may be all that a CI system keeps.
fn failures(output: &str) -> String {
    let lines: Vec<&str> = output.lines().collect();
    // Tests that pass also log errors, which must not displace the failures.
    let failed = ["FAIL", "panicked at", "Exception in thread", "ERROR: ", "[ERROR]", "    => ", "✘"];
    let marks =
        if failed.iter().any(|mark| output.contains(mark)) { &failed[..] } else { &["error: ", "Error: "] };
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

fn minutes(time: Duration) -> String {
    format!("{} min {} s", time.as_secs() / 60, time.as_secs() % 60)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn the_jobs_of_the_workflow_run_each_part_once() {
        let workflow = include_str!("../../.github/workflows/ci.yml");
        let of_jobs = workflow.lines().filter_map(|line| line.trim().strip_prefix("parts: "));
        let mut of_jobs: Vec<&str> = of_jobs.flat_map(str::split_whitespace).collect();
        of_jobs.sort_unstable();
        assert_eq!(of_jobs, Vec::from_iter(parts().collect::<BTreeSet<_>>()));
    }

    #[test]
    fn a_failure_is_found_however_much_output_follows_it() {
        let noise = "ok\n".repeat(1_000);
        let output = format!("{noise}thread 'a' panicked at b.rs:1:\nan election\n{noise}");
        assert_eq!(failures(&output), "thread 'a' panicked at b.rs:1:\nan election\nok\nok\n");
        assert_eq!(failures(&noise), "ok\n".repeat(FAILURE_LINES));
        let output = format!("Exception in thread a\n{}", "WARN last error: b\n".repeat(1_000));
        assert!(failures(&output).starts_with("Exception in thread a\n"));
    }

    #[test]
    fn no_lane_waits_forever() {
        let mut lanes: Vec<_> = LANES.iter().map(|lane| lane.steps.iter().peekable()).collect();
        let mut ended = BTreeSet::<&str>::new();
        for _ in parts() {
            for lane in &mut lanes {
                let can_pass = |step: &&Step, ended: &BTreeSet<&str>| match step {
                    Run(_) => true,
                    After(names) => names.iter().all(|name| ended.contains(name)),
                };
                while let Some(step) = lane.next_if(|step| can_pass(step, &ended)) {
                    if let Run(names) = step {
                        let is_last = ended.len() + 1 == parts().count();
                        assert!(is_last || !names.contains(&"rust-alone"), "only {ended:?} have ended");
                        ended.extend(*names);
                    }
                }
            }
        }
        assert_eq!(ended, parts().collect());
    }
}
