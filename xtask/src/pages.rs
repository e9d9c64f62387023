//! Checks of the Markdown pages. They are tests of this crate, which compiles in seconds.

#[cfg(test)]
mod links;
#[cfg(test)]
mod translations;

use std::path::Path;

use crate::part::Outcome;
use crate::rust;

/// Checks the links and the translations.
pub(crate) fn check(root: &Path) -> Outcome {
    rust::Nextest::new("pages", &["--package=xtask"]).run(root)
}
