//! `cargo xtask fuzz`: runs libFuzzer on the targets in `fuzz/`, and Go's fuzzer on those of the Go verifier.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};
use std::sync::atomic::{AtomicUsize, Ordering};

use crate::clients::{self, Language};
use crate::part::{self};
use crate::{explorer, files, tools};

pub(crate) const USAGE: &str = "usage: cargo xtask fuzz [TARGET...] [--seconds N] [--jobs N]
       cargo xtask fuzz TARGET --replay FILE

Runs all targets, or those named. Each continues with the corpus of its last run, in target/fuzz/.

  records     canonical records against prost; field limits, identifiers and spellings
  receipts    receipts, conflict files and saved answers; then the TypeScript verifier on that corpus
  rosters     trust files, rosters, founding files, join requests and notes
  packages    evidence packages, their zip files, and time-stamp tokens
  peers       messages between nodes, and batches
  backups     snapshot manifests and backups
  rows        mappings, and logs in every format
  bodies      the bodies that shippers post to the bridge
  zips        the names and attributes in a package's zip file, against what other programs would unpack
  dumps       partial state dumps, with their object store
  tables      CSV tables, and the bridge's routes and accounts
  replies     the texts of replies, cases and corrections, and the findings that follow
  console     the console's requests, up to their first call to the ledger
  roster-all  the file of that name in a package, for a ledger that has had over 16 members
  stores      the files that a follower publishes, with correct checksums, and the reports from them
  followers   a follower that starts on damaged files, or on other rows in its table
  audits      the state of a resumed audit, and the next run's use of it
  exports     the manifests of a Parquet export
  workbooks   the sheet, styles and texts of an .xlsx file
  texts       certificates' scopes, proposals of a floor, and the numbers and lists in cells
  go          every fuzz test in clients/go/verify; or name one, such as FuzzReceipt

  --seconds N    how long each target runs (default: 300)
  --jobs N       how many targets run at once, each on one core (default: 1)
  --replay FILE  run a Rust target on one input";

/// The programs of `fuzz/Cargo.toml`.
pub(crate) const TARGETS: [&str; 20] = [
    "records",
    "receipts",
    "rosters",
    "packages",
    "peers",
    "backups",
    "rows",
    "bodies",
    "zips",
    "dumps",
    "tables",
    "replies",
    "console",
    "roster-all",
    "stores",
    "followers",
    "audits",
    "exports",
    "workbooks",
    "texts",
];
const CARGO_FUZZ_VERSION: &str = "0.13.2";
const GO_PACKAGE: &str = "./verify";
/// An input that takes longer is a hang.
const INPUT_SECONDS_MAX: u32 = 20;
/// libFuzzer sees only memory that was touched. With this limit on all data, a huge allocation fails at once.
const DATA_KIB_MAX: u32 = 2 * 1024 * 1024;

pub(crate) struct Options<'a> {
    rust: Vec<&'a str>,
    /// Go's fuzz tests, or `go` for all of them.
    go: Vec<&'a str>,
    seconds: usize,
    jobs: usize,
    replay: Option<&'a str>,
}

impl<'a> Options<'a> {
    pub(crate) fn parse(arguments: &[&'a str]) -> Result<Self, String> {
        let mut options = Self { rust: Vec::new(), go: Vec::new(), seconds: 300, jobs: 1, replay: None };
        let mut arguments = arguments.iter().copied();
        while let Some(argument) = arguments.next() {
            let mut number = || {
                let number = arguments.next().and_then(|text| text.parse().ok()).filter(|number| *number > 0);
                number.ok_or_else(|| format!("{argument} needs a number from 1"))
            };
            match argument {
                "--seconds" => options.seconds = number()?,
                "--jobs" => options.jobs = number()?,
                "--replay" => options.replay = Some(arguments.next().ok_or("--replay needs a file")?),
                _ if options.rust.contains(&argument) || options.go.contains(&argument) => {}
                _ if TARGETS.contains(&argument) => options.rust.push(argument),
                _ if argument == "go" || argument.starts_with("Fuzz") => options.go.push(argument),
                _ => return Err(format!("unknown target or option {argument:?}")),
            }
        }
        if options.replay.is_some() && (options.rust.len(), options.go.len()) != (1, 0) {
            return Err("--replay needs exactly one Rust target".to_owned());
        }
        if options.rust.is_empty() && options.go.is_empty() {
            (options.rust, options.go) = (TARGETS.into(), vec!["go"]);
        }
        Ok(options)
    }
}

/// Fuzzes, and prints a line for each target as it ends.
pub(crate) fn run(root: &Path, options: &Options<'_>) -> Result<ExitCode, String> {
    let code = |is_green| if is_green { ExitCode::SUCCESS } else { ExitCode::FAILURE };
    let go_tests = go_tests(root, &options.go)?;
    let fuzzer = Fuzzer::build(root, options)?;
    if let Some(file) = options.replay {
        return Ok(code(part::check(fuzzer.program(options.rust[0]).arg(file)).is_green()));
    }
    let names: Vec<&str> = options.rust.iter().copied().chain(go_tests.iter().map(String::as_str)).collect();
    let (next, failed) = (AtomicUsize::new(0), AtomicUsize::new(0));
    println!("{} s for each of {}", options.seconds, names.join(", "));
    let work = || {
        while let Some(name) = names.get(next.fetch_add(1, Ordering::Relaxed)) {
            match if TARGETS.contains(name) { fuzzer.rust(name) } else { fuzzer.go(name) } {
                Ok(summary) => println!("{name}: {summary}"),
                Err(error) => {
                    println!("{name}: FAILED: {error}");
                    failed.fetch_add(1, Ordering::Relaxed);
                }
            }
        }
    };
    std::thread::scope(|scope| (0..options.jobs.min(names.len())).for_each(|_| drop(scope.spawn(work))));
    Ok(code(failed.into_inner() == 0 && fuzzer.others_agree(&options.rust)?))
}

/// The names of Go's fuzz tests that are `wanted`.
fn go_tests(root: &Path, wanted: &[&str]) -> Result<Vec<String>, String> {
    if wanted.is_empty() {
        return Ok(Vec::new());
    }
    let mut go = Command::new("go");
    let list = ["test", "-list=^Fuzz", GO_PACKAGE];
    let listed = part::output(go.args(list).current_dir(Language::Go.library(root)))?;
    let all: Vec<&str> = listed.lines().filter(|line| line.starts_with("Fuzz")).collect();
    if let Some(name) = wanted.iter().find(|name| **name != "go" && !all.contains(name)) {
        return Err(format!("Go has no fuzz test {name}: use one of {}", all.join(", ")));
    }
    let is_wanted = |name: &&str| wanted.contains(&"go") || wanted.contains(name);
    Ok(all.into_iter().filter(is_wanted).map(str::to_owned).collect())
}

struct Fuzzer<'a> {
    root: &'a Path,
    seconds: usize,
    /// Holds a directory for each target, with its seeds, corpus, log and failing inputs.
    dir: PathBuf,
    /// The directory of the Rust targets' programs.
    programs: PathBuf,
    /// `go`, in the directory and environment of the library's tests. Absent if no Go target runs.
    go: Option<Command>,
}

impl<'a> Fuzzer<'a> {
    fn build(root: &'a Path, options: &Options<'_>) -> Result<Self, String> {
        let dir = root.join("target/fuzz");
        let host = part::output(tools::like_cargo("rustc").args(["--print", "host-tuple"]))?;
        for name in &options.rust {
            let mut build = tools::like_cargo(tools::cargo_tool(root, "cargo-fuzz", CARGO_FUZZ_VERSION)?);
            // Fuzz the versions of dependencies that the product has.
            files::copy(&root.join("Cargo.lock"), &root.join("fuzz/Cargo.lock"))?;
            // Sanitizers need a nightly compiler, and the project has no unsafe code.
            build.args(["fuzz", "build", name, "--dev", "--sanitizer=none", "--target", host.trim()]);
            build.arg("--target-dir").arg(dir.join("build"));
            part::succeed(build.env("RUSTC_WRAPPER", root.join("fuzz/rustc-wrapper")))?;
        }
        let go = || -> Result<Command, String> {
            let mut go = clients::with_programs("go", &tools::tests()?);
            go.current_dir(Language::Go.library(root));
            Ok(go)
        };
        let go = (!options.go.is_empty()).then(go).transpose()?;
        let programs = dir.join("build").join(host.trim()).join("debug");
        Ok(Self { root, seconds: options.seconds, dir, programs, go })
    }

    /// A Rust target's program, within the limits of time and memory.
    fn program(&self, name: &str) -> Command {
        let mut shell = Command::new("sh");
        shell.args(["-ec", &format!("ulimit -d {DATA_KIB_MAX}; exec \"$@\""), "sh"]);
        shell.arg(self.programs.join(name)).arg(format!("-timeout={INPUT_SECONDS_MAX}"));
        shell.arg(format!("-artifact_prefix={}/", self.dir.join(name).display()));
        shell.env("RAYON_NUM_THREADS", "1").env("RUST_BACKTRACE", "1");
        shell
    }

    fn rust(&self, name: &str) -> Result<String, String> {
        let (dir, mut program) = (self.dir.join(name), self.program(name));
        files::empty_dir(&dir.join("seeds"))?;
        fs::create_dir_all(dir.join("corpus")).map_err(files::at(&dir))?;
        // The first run only writes the seeds and the dictionary, which libFuzzer must find when it starts.
        self.logged(name, self.program(name).env("MUNIMENT_FUZZ_SEEDS", &dir))?;
        program.arg(format!("-max_total_time={}", self.seconds)).arg("-entropic_scale_per_exec_time=1");
        program.arg(format!("-dict={}", dir.join("dictionary").display()));
        let log = self.logged(name, program.args([dir.join("corpus"), dir.join("seeds")]))?;
        summary(&log).ok_or_else(|| format!("libFuzzer did not finish: see {}/log", dir.display()))
    }

    fn go(&self, name: &str) -> Result<String, String> {
        let (like, mut go) = (self.go.as_ref().ok_or("Go is not prepared")?, Command::new("go"));
        go.envs(like.get_envs().filter_map(|(name, value)| Some((name, value?))));
        go.current_dir(Language::Go.library(self.root)).args(["test", "-run=^$", "-parallel=1", GO_PACKAGE]);
        go.args([format!("-fuzz=^{name}$"), format!("-fuzztime={}s", self.seconds)]);
        // Otherwise Go spends most of the time shrinking the inputs that add coverage.
        let log = self.logged(name, go.arg("-fuzzminimizetime=0x"))?;
        let last = log.lines().rev().find_map(|line| line.split_once("execs: "));
        last.map(|(_, counts)| format!("executions: {counts}"))
            .ok_or_else(|| format!("it did not run:\n{log}"))
    }

    /// Runs a command with its output in the target's log, and returns that.
    fn logged(&self, name: &str, command: &mut Command) -> Result<String, String> {
        let path = self.dir.join(name).join("log");
        files::write(&path, "")?;
        let log = File::create(&path).map_err(files::at(&path))?;
        let ended = part::succeed(command.stderr(log.try_clone().map_err(files::at(&path))?).stdout(log));
        let log = String::from_utf8_lossy(&fs::read(&path).map_err(files::at(&path))?).into_owned();
        match ended {
            Ok(()) => Ok(log),
            Err(_) => Err(format!("see {}{}", path.display(), replay_advice(name, &log).unwrap_or_default())),
        }
    }

    /// Whether the TypeScript verifier decides as Rust does on the corpus of `receipts`, if that is among the `targets`.
    fn others_agree(&self, targets: &[&str]) -> Result<bool, String> {
        const NAME: &str = "receipts";
        if !targets.contains(&NAME) {
            return Ok(true);
        }

        let cases = self.dir.join("cases");
        files::empty_dir(&cases)?;
        let mut program = self.program(NAME);
        program.arg("-runs=0").args(["corpus", "seeds"].map(|inputs| self.dir.join(NAME).join(inputs)));
        self.logged("cases", program.env("MUNIMENT_FUZZ_CASES", &cases))?;

        let outcome = explorer::compare(self.root, &cases)?;
        println!("TypeScript against Rust: {outcome}");
        Ok(outcome.is_green())
    }
}

/// The counts in libFuzzer's last status line.
fn summary(log: &str) -> Option<String> {
    let line = log.lines().rev().find(|line| line.starts_with('#') && line.contains("DONE"))?;
    let after = |label: &str| line.split_once(label)?.1.split(['\t', ' ', '/']).next();
    let (executions, rate, edges, inputs) =
        (after("#")?, after("exec/s: ")?, after("cov: ")?, after("corp: ")?);
    Some(format!("{executions} executions, {rate} a second; {inputs} inputs cover {edges} edges"))
}

/// The command that runs the input which a fuzzer's log names as failing.
fn replay_advice(name: &str, log: &str) -> Option<String> {
    let after = |label: &str| log.split_once(label)?.1.lines().next();
    let rust = after("Test unit written to ").map(|path| format!("cargo xtask fuzz {name} --replay {path}"));
    let go = || after("go test -run=").map(|test| format!("go test -C clients/go {GO_PACKAGE} -run={test}"));
    Some(format!("\n  replay it with: {}", rust.or_else(go)?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_target_is_built_and_described() {
        let manifest = fs::read_to_string(tools::root().join("fuzz/Cargo.toml")).unwrap();
        assert_eq!(files::list(&tools::root().join("fuzz/targets")).unwrap().len(), TARGETS.len());
        for name in TARGETS {
            assert!(manifest.contains(&format!(r#"name = "{name}", path = "targets/{name}.rs""#)), "{name}");
            assert!(USAGE.contains(&format!("\n  {name} ")), "{name}");
        }
    }

    #[test]
    fn logs_give_the_counts_and_the_failing_input() {
        let done =
            "#9\tNEW    cov: 1\n#812\tDONE   cov: 35 ft: 90 corp: 7/2Kb lim: 4096 exec/s: 406 rss: 31Mb\n";
        assert_eq!(summary(done).unwrap(), "812 executions, 406 a second; 7 inputs cover 35 edges");
        assert_eq!((summary("#9\tNEW    cov: 1\n"), replay_advice("rows", done)), (None, None));
        let advice = replay_advice("rows", "prefix='a/'; Test unit written to a/crash-1\nBase64: \n");
        assert!(advice.unwrap().ends_with("cargo xtask fuzz rows --replay a/crash-1"));
        let advice = replay_advice("FuzzA", "    To re-run:\n    go test -run=FuzzA/12ab\nFAIL\n");
        assert!(advice.unwrap().ends_with("./verify -run=FuzzA/12ab"));
    }
}
