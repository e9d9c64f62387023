//! `munimentd dev --console`: a console without a login for each bureau.

use std::io::{BufRead as _, BufReader};
use std::path::Path;
use std::process::{Child, Command, Stdio};

use anyhow::{Context as _, ensure};

use super::contexts;

/// A process of `muniment explore --demo`, which ends when this is dropped.
pub(super) struct Console {
    process: Child,
    pub(super) address: String,
}

impl Console {
    /// Runs the `muniment` beside this program.
    pub(super) fn start(root: &Path, code: &str) -> anyhow::Result<Self> {
        let program = std::env::current_exe()?.with_file_name("muniment");
        let mut command = Command::new(&program);
        command.arg("--config").arg(contexts::file(root)).args(["--context", code, "explore", "--demo"]);
        command.arg("--tag-keys").arg(root.join(code).join("tag-keys"));
        let process = command.stdin(Stdio::null()).stdout(Stdio::piped()).spawn();
        let process =
            process.with_context(|| format!("cannot run {}; install it there", program.display()))?;
        let mut console = Self { process, address: String::new() };
        BufReader::new(console.process.stdout.as_mut().context("its output")?)
            .read_line(&mut console.address)?;
        ensure!(!console.address.is_empty(), "the console of {code} did not start");
        Ok(console)
    }
}

impl Drop for Console {
    fn drop(&mut self) {
        drop(self.process.kill().and_then(|()| self.process.wait()));
    }
}
