//! Compiling for later parts while earlier ones wait.
//!
//! Many tests wait for elections and time-outs with idle processors, and the Kubernetes lab alone takes a quarter of an hour of processor time to
//! compile. Running parts side by side would starve the tests that go by the clock. So only compilers run beside them, at the lowest priority.

use std::process::{Child, Command, Stdio};

/// A compiler that was started ahead of its part. It only fills caches: the part runs it again, and tells what goes wrong.
pub(crate) struct Ahead(Child);

impl Ahead {
    /// Starts a command without output; none if it can't be started.
    pub(crate) fn start(command: &Command) -> Option<Self> {
        let mut nice = Command::new("nice");
        nice.args(["-n", "19"]).arg(command.get_program()).args(command.get_args());
        nice.envs(command.get_envs().filter_map(|(name, value)| Some((name, value?))));
        if let Some(dir) = command.get_current_dir() {
            nice.current_dir(dir);
        }
        nice.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().ok().map(Self)
    }

    /// Waits for its end, however it ends.
    pub(crate) fn wait(mut self) {
        if matches!(self.0.try_wait(), Ok(None)) {
            println!("waiting for the compiler that was started ahead of this part");
        }
        drop(self.0.wait());
    }
}
