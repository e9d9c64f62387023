//! The files that keep a source's rejected rows until an operator corrects and imports them.

use std::fs::{self, DirBuilder, File, OpenOptions};
use std::io::{self, Write as _};
use std::os::unix::fs::{DirBuilderExt as _, FileExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};

use muniment_core::Suite;
use muniment_io::draft::write_new;
use parking_lot::Mutex;

/// Once a source's rejects files reach this size, its bodies with bad rows are refused.
const BYTES_MAX: u64 = 1024 * 1024 * 1024;

/// The directory `rejects` in the state directory.
pub(crate) struct Rejects {
    dir: PathBuf,
    appending: Mutex<()>,
}

impl Rejects {
    pub(crate) fn open<'a>(state: &Path, sources: impl Iterator<Item = &'a String>) -> io::Result<Self> {
        let rejects = Self { dir: state.join("rejects"), appending: Mutex::new(()) };
        sources.into_iter().try_for_each(|source| rejects.create_dir(source).map(drop))?;
        Ok(rejects)
    }

    /// Creates a source's directory if it is missing. An operator may have removed it with its files.
    fn create_dir(&self, source: &str) -> io::Result<PathBuf> {
        let dir = self.dir.join(source);
        if !dir.is_dir() {
            DirBuilder::new().recursive(true).mode(0o700).create(&dir)?;
            self.dir.ancestors().take(2).try_for_each(|parent| File::open(parent)?.sync_all())?;
        }
        Ok(dir)
    }

    /// The size of a source's files. It is never cached, because operators remove them.
    pub(crate) fn bytes(&self, source: &str) -> u64 {
        let entries = fs::read_dir(self.dir.join(source)).into_iter().flatten().flatten();
        entries.filter_map(|entry| entry.metadata().ok()).map(|metadata| metadata.len()).sum()
    }

    /// Appends `lines` to today's file, and saves `body` in a file of its own. Both are flushed on return. A
    /// crash before that leaves the sender without a response, so it sends the body again.
    pub(crate) fn save(&self, source: &str, lines: &[u8], body: Option<&[u8]>) -> io::Result<()> {
        let _guard = self.appending.lock();
        let dir = self.create_dir(source)?;
        let today = chrono::Utc::now().date_naive();
        let in_dir = |error: io::Error| io::Error::new(error.kind(), format!("{}: {error}", dir.display()));

        if self.bytes(source) >= BYTES_MAX {
            return Err(in_dir(io::Error::other("it holds 1 GiB: import or move its files")));
        }

        if let Some(body) = body {
            let name = muniment_core::hex(&Suite::Blake3.hash(&[body]).0[..8]);
            write_new(&dir.join(format!("{today}-{name}.body")), body).map_err(in_dir)?;
        }

        if !lines.is_empty() {
            append(&dir.join(format!("{today}.log")), lines).map_err(in_dir)?;
            File::open(&dir).and_then(|dir| dir.sync_all()).map_err(in_dir)?;
        }
        Ok(())
    }
}

fn append(path: &Path, lines: &[u8]) -> io::Result<()> {
    let mut file = OpenOptions::new().read(true).append(true).create(true).mode(0o600).open(path)?;
    let length = file.metadata()?.len();
    let mut last = *b"\n";
    if length > 0 {
        file.read_exact_at(&mut last, length - 1)?;
    }

    // A crash or an editor may have left the last line without its end.
    let start: &[u8] = if last == *b"\n" { b"" } else { b"\n" };
    let written = file.write_all(start).and_then(|()| file.write_all(lines)).and_then(|()| file.sync_data());
    written.inspect_err(|_| drop(file.set_len(length)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_row_is_not_joined_to_an_unfinished_line() {
        let file = tempfile::NamedTempFile::new().unwrap();
        for lines in ["a\nb", "c\n", "d\n"] {
            append(file.path(), lines.as_bytes()).unwrap();
        }
        assert_eq!(fs::read_to_string(&file).unwrap(), "a\nb\nc\nd\n");
    }
}
