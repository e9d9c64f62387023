//! Creating files that hold secrets.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::Path;

use anyhow::anyhow;
use muniment_console::console;

pub(crate) fn random() -> anyhow::Result<[u8; 32]> {
    let mut bytes = [0; 32];
    getrandom::fill(&mut bytes).map_err(|error| anyhow!("cannot generate random numbers: {error}"))?;
    Ok(bytes)
}

/// As [`write_new`], and tells the user to back the file up.
pub(crate) fn create(file: &Path, what: &str, content: &[u8]) -> io::Result<()> {
    if write_new(file, content)? {
        let advice = "back it up with the bureau's other keys";
        console::note(format_args!("created the {what} {}: {advice}", file.display()))?;
    }
    Ok(())
}

/// Writes a file that only its owner can read, atomically and durably. If the file exists, perhaps because
/// another process was faster, it is kept and the result is false.
pub(crate) fn write_new(file: &Path, content: &[u8]) -> io::Result<bool> {
    let dir = file.parent().filter(|dir| !dir.as_os_str().is_empty()).unwrap_or(Path::new("."));
    fs::create_dir_all(dir)?;
    let mut draft = tempfile::NamedTempFile::new_in(dir)?;
    draft.write_all(content)?;
    draft.as_file().sync_all()?;
    match draft.persist_noclobber(file) {
        Ok(_) => File::open(dir)?.sync_all().map(|()| true),
        Err(error) if error.error.kind() == io::ErrorKind::AlreadyExists => Ok(false),
        Err(error) => Err(error.error),
    }
}
