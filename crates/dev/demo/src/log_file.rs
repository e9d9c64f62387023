//! The log of a process.

use std::fs::{self, File};
use std::path::PathBuf;

use anyhow::Context as _;
use muniment_io::console;

/// The number of lines that [`LogFile::print_end`] prints.
const END_LINES: usize = 25;

/// The path of a file that a process appends to, across its restarts.
pub struct LogFile(pub PathBuf);

impl LogFile {
    /// Opens the file as a process's output.
    pub fn append(&self) -> anyhow::Result<File> {
        let opened = File::options().create(true).append(true).open(&self.0);
        opened.with_context(|| format!("write {}", self.0.display()))
    }

    /// Returns what was logged so far.
    ///
    /// # Errors
    /// If the process was never started.
    pub fn read(&self) -> anyhow::Result<String> {
        fs::read_to_string(&self.0).with_context(|| format!("read {}", self.0.display()))
    }

    /// Prints the last lines to stderr, to explain a failure.
    pub fn print_end(&self) {
        let Ok(log) = self.read() else { return };
        let last: Vec<&str> = log.lines().rev().take(END_LINES).collect();
        drop(console::note(format_args!("--- {}, newest first\n{}", self.0.display(), last.join("\n"))));
    }
}
