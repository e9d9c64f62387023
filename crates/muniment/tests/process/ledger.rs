//! Real ledgers for the tests of this binary: `munimentd dev` with three members.

use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::OnceLock;
use std::time::Duration;

use muniment_demo::Process;
use serde_json::Value;

use crate::muniment::{Ended, ended};

/// Runs the ledger until its stdin names a signal or closes, and then removes its files, however this process
/// exits. The shell closes its own stdout, so that the reader notices if the ledger fails to start.
const LEDGER_SCRIPT: &str = r#""$0" dev --data "$1" --nodes $2 & exec >&-
    read -r signal; kill -s ${signal:-KILL} $!; wait; rm -rf "$1""#;
/// In a graceful stop, the members stop one after another.
const STOP_TIMEOUT: Duration = Duration::from_secs(120);

/// A running `munimentd dev` ledger. Dropping it kills the ledger and removes its files.
pub(crate) struct Ledger {
    pub(crate) dir: PathBuf,
    /// The shell script, which exits when its stdin closes. `None` if another process runs the ledger.
    process: Option<Process>,
}

impl Drop for Ledger {
    fn drop(&mut self) {
        let Some(mut script) = self.process.take() else { return };
        drop(script.stdin.take());
        let ended = script.wait_exit(STOP_TIMEOUT);
        assert!(ended.is_ok() || std::thread::panicking(), "the ledger does not stop");
    }
}

/// The path of `munimentd`. Builds it, unless Cargo put it beside this binary to test the whole workspace.
pub(crate) fn munimentd() -> PathBuf {
    static BUILT: OnceLock<PathBuf> = OnceLock::new();
    let built = BUILT.get_or_init(|| {
        let program = Path::new(env!("CARGO_BIN_EXE_muniment")).with_file_name("munimentd");
        if !program.exists() {
            let mut cargo = Command::new(env!("CARGO"));
            cargo
                .args(["build", "--quiet", "--package", "munimentd"])
                .current_dir(env!("CARGO_MANIFEST_DIR"));
            assert!(cargo.status().expect("cargo runs").success(), "munimentd builds");
        }
        program
    });
    built.clone()
}

/// The ledger that tests share. Under nextest each test is a process, so `cargo xtask test` runs one
/// ledger for the group `shared-ledger` of `.config/nextest.toml`.
pub(crate) fn ledger() -> &'static Ledger {
    static LEDGER: OnceLock<Ledger> = OnceLock::new();
    let is_in_group = std::env::var("NEXTEST_TEST_GROUP").is_ok_and(|group| group == "shared-ledger");
    let running = std::env::var_os("XTASK_SHARED_LEDGER").filter(|_| is_in_group);
    LEDGER.get_or_init(|| running.map_or_else(Ledger::start, |dir| Ledger { dir: dir.into(), process: None }))
}

impl Ledger {
    /// Starts a separate ledger, for a test that would disturb the shared one.
    pub(crate) fn start() -> Self {
        Self::of_members("3")
    }

    /// Starts a ledger of `count` members. Further options may follow the number.
    pub(crate) fn of_members(count: &str) -> Self {
        // Another test can take a port between its choice and its use.
        (0..3).find_map(|_| Self::try_start(count)).expect("the ledger is up")
    }

    fn try_start(count: &str) -> Option<Self> {
        let dir = tempfile::tempdir().expect("a directory").keep();
        let mut script = Command::new("sh");
        script.args(["-c", LEDGER_SCRIPT]).arg(munimentd()).arg(&dir).arg(count);
        script.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());

        let mut process = Process::spawn(&mut script).expect("sh runs");
        let is_up = process.wait_for_dev_ledger().is_ok();
        let ledger = Self { dir, process: Some(process) };
        is_up.then_some(ledger)
    }

    /// Stops the ledger gracefully.
    pub(crate) fn stop(mut self) {
        let script = self.process.as_mut().expect("it is not shared");
        writeln!(script.stdin.as_mut().expect("it is piped"), "TERM").expect("the script runs");
    }

    pub(crate) fn config(&self) -> PathBuf {
        self.dir.join("contexts.toml")
    }

    pub(crate) fn run(&self, context: &str, arguments: &[&str]) -> Ended {
        ended(self.command(context).args(arguments))
    }

    pub(crate) fn run_with(&self, context: &str, arguments: &[&str], input: &str) -> Ended {
        let mut file = tempfile::NamedTempFile::new().expect("a file");
        file.write_all(input.as_bytes()).expect("written");
        let input = file.reopen().expect("opened");
        ended(self.command(context).args(arguments).stdin(input))
    }

    pub(crate) fn command(&self, context: &str) -> Command {
        self.command_by(&self.config(), context)
    }

    /// A `muniment` command that uses a context of another contexts file.
    pub(crate) fn command_by(&self, config: &Path, context: &str) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_muniment"));
        command.arg("--config").arg(config).args(["--context", context, "--deadline", "20"]);
        command
    }

    /// Appends a record and returns the printed JSON.
    pub(crate) fn submit(&self, context: &str, record: &Value) -> Value {
        let submitted = self.run_with(context, &["record", "submit", "-", "-o", "json"], &record.to_string());
        json(&submitted.expect_code(0))
    }
}

pub(crate) fn json(ended: &Ended) -> Value {
    serde_json::from_str(&ended.stdout).unwrap_or_else(|error| panic!("{error}: {}", ended.stdout))
}

pub(crate) fn now_ms() -> u64 {
    muniment_io::now().0
}
