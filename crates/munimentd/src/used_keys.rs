//! The mark on signing keys whose ledger has begun.
//!
//! An empty data directory cannot know that its keys have signed a history elsewhere, so the mark lies beside
//! the keys, and is copied, saved and deployed with them. It cannot reach earlier or read-only copies; only a
//! [ticket](crate::ticket) protects those.

use std::path::Path;

use anyhow::ensure;

use crate::setup;
use crate::setup::deploy::{is_deployed, is_restored};

pub(crate) const MARK: &str = "USED";
const TEXT: &str = "These keys belong to a ledger that has begun. They must never bootstrap one again.\n";

/// Fails if the directory is read-only, as a deployed member's is.
pub(crate) fn mark(keys: &Path) -> anyhow::Result<()> {
    let file = keys.join(MARK);
    let is_unmarked = keys.is_dir() && !file.exists();

    if is_unmarked { setup::write(&file, TEXT) } else { Ok(()) }
}

pub(crate) fn ensure_unused(keys: &Path) -> anyhow::Result<()> {
    let file = keys.join(MARK);

    ensure!(
        !file.exists(),
        "{} shows that these keys have been used, so `--first` would make them sign a second history. To keep the \
         ledger, give the members their data and omit `--first`. To begin another, every bureau runs `munimentd \
         setup new` with a new origin. See \"Used keys\" in docs/operate/setup.md",
        file.display()
    );
    Ok(())
}

/// The keys in a bureau's directory cannot tell what their deployed copy has signed.
pub(crate) fn ensure_undeployed(keys: &Path) -> anyhow::Result<()> {
    let dir = keys.with_file_name("");

    ensure!(
        !is_deployed(&dir) && !is_restored(&dir),
        "the keys in {} have been deployed, and could sign a second history here; for a new ledger, \
         bootstrap the deployed member, as step 4 of docs/operate/setup.md says",
        keys.display()
    );
    Ok(())
}
