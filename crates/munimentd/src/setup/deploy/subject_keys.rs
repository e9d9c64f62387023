//! The console's copy of the bureau's tag keys for citizens.
//!
//! The keys of the staff's tags have the same file names, so the copy is a directory of its own.

use std::path::Path;

use anyhow::Context as _;
use muniment_io::tag_keys::{self, INDEX};

use super::generated::Files;
use crate::setup::TAG_KEYS;

/// The name of the deployed directory.
pub(super) const DIR: &str = "subject-keys";

/// The index, and the keys that it lists. An interrupted `muniment tag destroy` can leave a destroyed key's
/// file, which is not among them.
pub(super) fn files(dir: &Path) -> anyhow::Result<Files> {
    let source = dir.join(TAG_KEYS);
    let keys = tag_keys::load(&source).context(
        "--console-lookups needs the bureau's tag keys; restore them, or create the first with \
         `muniment tag keys`",
    )?;

    let mut files = Files::default();
    files.copy(INDEX, &source.join(INDEX))?;

    for year in keys.years().filter(|year| !keys.is_destroyed(*year)) {
        let listed = (0..keys.count(year)).map(|position| tag_keys::key_file_at(&source, year, position));

        // A lost key must not stop the renewal of certificates. `munimentd doctor` reports it.
        for file in listed.filter(|file| file.exists()) {
            files.copy(&file.file_name().unwrap_or_default().to_string_lossy(), &file)?;
        }
    }
    Ok(files)
}

/// A file's name in a Kubernetes Secret, which has no directories.
pub(super) fn name_in_secret(file: &str) -> String {
    format!("{DIR}.{file}")
}

/// Whether a generated file is the copy of the index, on either platform.
pub(crate) fn is_index(path: &str) -> bool {
    path.ends_with(&format!("{DIR}/{INDEX}")) || path.ends_with(&name_in_secret(INDEX))
}
