//! Words for the commands that messages advise.

use std::fmt::Display;

use shlex::Quoter;

/// A value as one word of a POSIX shell. People paste advised commands, and other bureaus choose names such as
/// `org:$(reboot)`.
///
/// ```
/// use muniment_io::shell::quote;
///
/// assert_eq!(quote("org:clinic"), "org:clinic");
/// assert_eq!(quote("org:$(reboot)"), "'org:$(reboot)'");
/// ```
#[must_use]
pub fn quote(value: impl Display) -> String {
    // No quoting keeps a terminal from acting on a control character.
    let word = value.to_string().replace(char::is_control, "\u{fffd}");
    Quoter::new().quote(&word).expect("only a NUL byte cannot be quoted").into_owned()
}
