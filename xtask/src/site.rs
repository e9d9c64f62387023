//! The manual as a web site. `xtask/build_site.py` does the work.

use std::path::Path;
use std::process::Command;

use crate::part::{self, Outcome};
use crate::tools;

const MDBOOK: &str = "0.5.2";

/// Builds the site, and checks its links.
pub(crate) fn build(root: &Path) -> Result<(), String> {
    let mdbook = match tools::conda(root, "mdbook", &[&format!("mdbook={MDBOOK}")])? {
        Some(prefix) => prefix.join("bin/mdbook"),
        None => tools::cargo_tool(root, "mdbook", MDBOOK)?,
    };
    part::succeed(Command::new("python3").arg("-B").arg(root.join("xtask/build_site.py")).arg(mdbook))
}

pub(crate) fn check(root: &Path) -> Outcome {
    build(root).map_or_else(|error| Outcome::broken(&error), |()| Outcome::PASSED)
}
