//! Runs the binary, and holds the fixtures that several tests share.

use std::ffi::OsStr;
use std::fs;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;
use std::time::SystemTime;

use parking_lot::Mutex;

use crate::ledger::munimentd;

pub(crate) struct Ended {
    pub(crate) code: i32,
    pub(crate) stdout: String,
    pub(crate) stderr: String,
}

impl Ended {
    pub(crate) fn last_line(&self) -> &str {
        self.stdout.lines().last().unwrap_or_default()
    }

    /// The last totals that a demo printed with `--verbose` or on failing, without their timestamp.
    pub(crate) fn figures(&self) -> &str {
        let mut lines = self.stdout.lines().filter(|line| line.ends_with(" lost"));
        lines
            .next_back()
            .and_then(|line| line.split_once(" s  "))
            .map_or("", |(_, figures)| figures.trim_start())
    }

    /// Asserts the exit code, and shows the output if it differs.
    pub(crate) fn expect_code(self, code: i32) -> Self {
        assert_eq!(self.code, code, "stdout:\n{}\nstderr:\n{}", self.stdout, self.stderr);
        self
    }
}

pub(crate) fn muniment<I: IntoIterator<Item = S>, S: AsRef<OsStr>>(arguments: I) -> Ended {
    ended(Command::new(env!("CARGO_BIN_EXE_muniment")).args(arguments))
}

pub(crate) fn ended(command: &mut Command) -> Ended {
    let output = command.env_remove("RUST_LOG").output().expect("the program starts");
    let text = |bytes| String::from_utf8(bytes).expect("output is text");
    Ended {
        code: output.status.code().expect("not killed"),
        stdout: text(output.stdout),
        stderr: text(output.stderr),
    }
}

/// Runs `muniment demo` in `dir`, one at a time, because each has three members that elect in real time.
pub(crate) fn demo(dir: &Path, arguments: &[&OsStr]) -> Ended {
    static TURN: Mutex<()> = Mutex::new(());
    let program = munimentd();
    let fixed =
        ["demo".as_ref(), "--munimentd".as_ref(), program.as_os_str(), "--dir".as_ref(), dir.as_os_str()];
    // A test that panicked while it held the lock leaves nothing that affects the next one.
    let _turn = TURN.lock();
    muniment(fixed.iter().chain(arguments))
}

/// The directory of a demo's first four scenes with synthetic traffic. It is only read, and created once in a
/// test run, which under nextest has many processes.
pub(crate) fn demo_dir() -> PathBuf {
    static PROCESS: LazyLock<String> = LazyLock::new(|| format!("{:?}", SystemTime::now()));
    let run = std::env::var("NEXTEST_RUN_ID").unwrap_or_else(|_| PROCESS.clone());
    let dir = Path::new(env!("CARGO_TARGET_TMPDIR")).join("demo");
    let turn = fs::File::create(dir.with_extension("lock")).expect("a lock file");
    turn.lock().expect("locked");
    let made_in = dir.join("test-run");
    if !fs::read_to_string(&made_in).is_ok_and(|made_in| made_in == run) {
        if dir.exists() {
            fs::remove_dir_all(&dir).expect("removed");
        }
        demo(&dir, &["--scenes".as_ref(), "1-4".as_ref()]).expect_code(0);
        fs::write(made_in, run).expect("written");
    }
    dir
}

/// Prints to stderr, bypassing the output capture of `cargo test`.
pub(crate) fn print_note(what: &str) {
    writeln!(std::io::stderr(), "{what}").expect("stderr is open");
}

pub(crate) fn copy_dir(from: &Path, to: &Path) {
    fs::create_dir_all(to).expect("made");
    for entry in fs::read_dir(from).expect("listed") {
        let entry = entry.expect("listed");
        let target = to.join(entry.file_name());
        if entry.file_type().expect("known").is_dir() {
            copy_dir(&entry.path(), &target);
        } else {
            fs::copy(entry.path(), target).expect("copied");
        }
    }
}
