//! What `muniment` needs to call this ledger at once: a context for each bureau.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use muniment_core::founding::Founding;

use crate::setup::contexts::{FILE, text};

/// Where the contexts are.
pub(super) fn file(root: &Path) -> PathBuf {
    root.join(FILE)
}

/// Writes `contexts.toml`: each bureau's service and its operator, at all members, with the bureau's own
/// first. Paths are relative to the file, so that the directory may be moved.
///
/// # Errors
/// What the disk answers.
pub(super) fn write(root: &Path, founding: &Founding) -> anyhow::Result<()> {
    let text = text(
        &founding.founders,
        &founding.founders,
        |code| format!("{code}/"),
        |code| format!("{code}/ca.pem"),
    );
    let path = file(root);
    fs::write(&path, text).with_context(|| format!("cannot write {}", path.display()))
}
