//! A ledger for tests in other languages: `munimentd dev` as a child process.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};

const START_MAX: Duration = Duration::from_secs(60);
/// The time allowed for stopping. A node stops within 25 seconds.
const STOP_MAX: Duration = Duration::from_secs(30);

/// A running ledger. Dropping it ends the process, by its id, and removes its files.
pub(crate) struct DevLedger {
    child: Child,
    dir: PathBuf,
}

impl DevLedger {
    /// Starts one in a new directory and waits until it is up.
    pub(crate) fn start(munimentd: &Path, dir: PathBuf, suite: &str) -> Result<Self, String> {
        if dir.exists() {
            fs::remove_dir_all(&dir).map_err(|error| format!("{}: {error}", dir.display()))?;
        }
        let mut child = exiting_with_parent(munimentd)
            .args(["dev", "--suite", suite, "--data"])
            .arg(&dir)
            .stdout(Stdio::piped())
            .spawn()
            .map_err(|error| format!("{} can't be run: {error}", munimentd.display()))?;
        let lines = lines_of(&mut child);
        // From here on dropping it ends the process.
        let ledger = Self { child, dir };
        let deadline = Instant::now() + START_MAX;
        loop {
            let left = deadline.saturating_duration_since(Instant::now());
            let line = lines.recv_timeout(left).map_err(|error| match error {
                RecvTimeoutError::Timeout => format!("munimentd dev is not up after {START_MAX:?}"),
                RecvTimeoutError::Disconnected => "munimentd dev ended before it was up".to_owned(),
            })?;
            if line == "Ctrl-C ends it." {
                return Ok(ledger);
            }
        }
    }

    /// Its directory: `trust.json`, and the contexts of the command line.
    pub(crate) fn dir(&self) -> &Path {
        &self.dir
    }

    /// Sends SIGTERM, and kills the process if it does not exit in time.
    fn stop(&mut self) -> std::io::Result<()> {
        if self.child.try_wait()?.is_some() {
            return Ok(());
        }
        // The standard library sends no signal but SIGKILL.
        Command::new("sh").args(["-c", "kill -TERM \"$0\""]).arg(self.child.id().to_string()).status()?;
        let deadline = Instant::now() + STOP_MAX;
        while Instant::now() < deadline {
            if self.child.try_wait()?.is_some() {
                return Ok(());
            }
            std::thread::sleep(Duration::from_millis(50));
        }
        self.child.kill()?;
        self.child.wait().map(|_| ())
    }
}

impl Drop for DevLedger {
    fn drop(&mut self) {
        if let Err(error) = self.stop() {
            eprintln!("end munimentd dev, process {}: {error}", self.child.id());
        }
        if self.dir.exists()
            && let Err(error) = fs::remove_dir_all(&self.dir)
        {
            eprintln!("remove {}: {error}", self.dir.display());
        }
    }
}

/// A command whose process gets SIGTERM when this one dies, even without running destructors. It uses
/// `setpriv` if that is installed, which executes the program under the same process ID.
pub(crate) fn exiting_with_parent(program: &Path) -> Command {
    let mut setpriv = Command::new("setpriv");
    let probe = setpriv.args(["--pdeathsig", "TERM"]).arg("true").status();
    if !probe.is_ok_and(|status| status.success()) {
        return Command::new(program);
    }
    let mut setpriv = Command::new("setpriv");
    setpriv.args(["--pdeathsig", "TERM"]).arg(program);
    setpriv
}

/// The lines that a process prints, read to the end, so that it never waits for a reader.
fn lines_of(child: &mut Child) -> Receiver<String> {
    let (sender, receiver) = mpsc::channel();
    if let Some(output) = child.stdout.take() {
        std::thread::spawn(move || {
            for line in BufReader::new(output).lines().map_while(Result::ok) {
                // The receiver is dropped once the ledger is up.
                drop(sender.send(line));
            }
        });
    }
    receiver
}
