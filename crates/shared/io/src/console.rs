//! Console output: results go to stdout, everything else to stderr.

use std::error::Error;
use std::fmt::Display;
use std::io::{self, Write as _};

/// Writes a line of the result.
///
/// # Errors
/// When stdout is closed or full.
pub fn result(line: impl Display) -> io::Result<()> {
    writeln!(io::stdout().lock(), "{line}")
}

/// Writes a line to stderr. Control characters are replaced, so that quoted text such as a file name cannot
/// send escape sequences to the terminal.
///
/// # Errors
/// When stderr is closed or full.
pub fn note(line: impl Display) -> io::Result<()> {
    let is_control = |ch: char| ch.is_control() && !['\n', '\t'].contains(&ch);
    writeln!(io::stderr().lock(), "{}", line.to_string().replace(is_control, "\u{fffd}"))
}

/// An error and its causes on one line.
///
/// Library errors quote their source so that they can be logged alone. anyhow's `{:#}` would repeat it.
pub fn describe(error: &dyn Error) -> String {
    let mut message = error.to_string();
    let mut outer = message.clone();
    for cause in std::iter::successors(error.source(), |&cause| cause.source()).map(ToString::to_string) {
        if !outer.contains(&cause) {
            message = format!("{message}: {cause}");
        }
        outer = cause;
    }
    message
}
