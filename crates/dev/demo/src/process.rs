//! A child process that does not outlive its owner.

use std::io::{BufRead as _, BufReader};
use std::process::{Child, ChildStdin, ChildStdout, Command, ExitStatus};
use std::time::{Duration, Instant};

use anyhow::{Context as _, bail, ensure};
use rustix::process::{Pid, Signal, kill_process};

/// How long a process may take to exit. A member's graceful stop takes at most 25 s.
const STOP_TIMEOUT: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// A member, or another program that runs in the background. Dropping it kills the process.
pub struct Process {
    child: Child,
    stdout: Option<BufReader<ChildStdout>>,
    /// The process's input, if that is piped.
    pub stdin: Option<ChildStdin>,
}

impl Process {
    /// Starts a process.
    pub fn spawn(command: &mut Command) -> anyhow::Result<Self> {
        let mut child =
            command.spawn().with_context(|| format!("run {}", command.get_program().display()))?;
        Ok(Self { stdout: child.stdout.take().map(BufReader::new), stdin: child.stdin.take(), child })
    }

    /// The process ID.
    pub fn id(&self) -> u32 {
        self.child.id()
    }

    /// Reads a line of the piped output. Returns `None` at its end.
    pub fn read_line(&mut self) -> anyhow::Result<Option<String>> {
        let stdout = self.stdout.as_mut().context("the output is not piped")?;
        stdout.lines().next().transpose().context("read a process's output")
    }

    /// Reads the piped output of `munimentd dev` until its ledger is up, and returns those lines.
    pub fn wait_for_dev_ledger(&mut self) -> anyhow::Result<Vec<String>> {
        let mut lines = Vec::new();
        while let Some(line) = self.read_line()? {
            if line == "Ctrl-C ends it." {
                return Ok(lines);
            }
            lines.push(line);
        }
        bail!("munimentd dev ended before it was up")
    }

    /// Returns `None` while the process runs.
    pub fn exit_status(&mut self) -> anyhow::Result<Option<ExitStatus>> {
        self.child.try_wait().context("poll a process")
    }

    /// Sends a signal to a process that must still be running.
    pub fn signal(&mut self, signal: Signal) -> anyhow::Result<()> {
        if let Some(status) = self.exit_status()? {
            bail!("it exited unexpectedly: {status}");
        }
        kill_process(Pid::from_child(&self.child), signal).context("send a signal")
    }

    /// Waits until the process exits.
    pub fn wait_exit(mut self, timeout: Duration) -> anyhow::Result<ExitStatus> {
        let deadline = Instant::now() + timeout;
        loop {
            if let Some(status) = self.exit_status()? {
                return Ok(status);
            }
            ensure!(Instant::now() < deadline, "it did not exit within {timeout:?}");
            std::thread::sleep(POLL_INTERVAL);
        }
    }

    /// Waits until a process that was told to end exits with code 0.
    pub fn wait_success(self) -> anyhow::Result<()> {
        let status = self.wait_exit(STOP_TIMEOUT)?;
        ensure!(status.success(), "it exited with {status}");
        Ok(())
    }

    /// Stops the process gracefully (SIGTERM). It must exit with code 0.
    pub fn stop(mut self) -> anyhow::Result<()> {
        self.signal(Signal::TERM)?;
        self.wait_success()
    }

    /// Kills the process without warning (SIGKILL), and waits for it. Unlike a drop, it must still be running.
    pub fn kill(mut self) -> anyhow::Result<()> {
        self.signal(Signal::KILL)
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // It may already have exited.
        drop(self.child.kill());
        drop(self.child.wait());
    }
}
