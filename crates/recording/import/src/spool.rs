//! Buffers the texts of rows until it is certain that they are not rejected.
//!
//! A few thousand rows at a time wait for their neighbours or the ledger's response. Each may have megabytes,
//! so only short ones stay in memory. The others go to unnamed files, each deleted with its last text.

use std::fs::File;
use std::io::{self, Write};
use std::ops::Range;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

const SHORT_BYTES_MAX: usize = 1_024;
/// The number of texts per file, so that few files are open and none grows with the log.
const FILE_TEXTS: u64 = 1_024;
const COPY_BYTES: usize = 64 * 1024;

pub(crate) struct Spool {
    dir: PathBuf,
    /// The file that takes the next long text, and its length.
    open: Option<(Arc<File>, u64)>,
    long_texts: u64,
}

pub(crate) enum Text {
    Short(Vec<u8>),
    Long(Arc<File>, Range<u64>),
}

impl Spool {
    pub(crate) fn new(dir: &Path) -> Self {
        Self { dir: dir.to_owned(), open: None, long_texts: 0 }
    }

    pub(crate) fn dir(&self) -> &Path {
        &self.dir
    }

    pub(crate) fn put(&mut self, text: &[u8]) -> io::Result<Text> {
        if text.len() <= SHORT_BYTES_MAX {
            return Ok(Text::Short(text.to_vec()));
        }

        let (file, start) = match self.open.take() {
            Some(open) if !self.long_texts.is_multiple_of(FILE_TEXTS) => open,
            _ => (Arc::new(tempfile::tempfile_in(&self.dir)?), 0),
        };
        file.write_all_at(text, start)?;

        let end = start + text.len() as u64;
        self.open = Some((Arc::clone(&file), end));
        self.long_texts += 1;
        Ok(Text::Long(file, start..end))
    }
}

impl Text {
    pub(crate) fn write_to(&self, out: &mut impl Write) -> io::Result<()> {
        match self {
            Self::Short(text) => out.write_all(text),
            Self::Long(file, range) => range.clone().step_by(COPY_BYTES).try_for_each(|at| {
                let left = usize::try_from(range.end - at).unwrap_or(usize::MAX);
                let mut piece = vec![0; left.min(COPY_BYTES)];
                file.read_exact_at(&mut piece, at)?;
                out.write_all(&piece)
            }),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_are_read_back_whole_and_a_file_is_deleted_with_its_last_text() {
        let dir = tempfile::tempdir().unwrap();
        let mut spool = Spool::new(dir.path());
        let lengths = [COPY_BYTES, COPY_BYTES + 1].into_iter().chain(0..2_100);
        let texts: Vec<Vec<u8>> =
            lengths.map(|length| (0..251).cycle().skip(length).take(length).collect()).collect();
        let kept: Vec<Text> = texts.iter().map(|text| spool.put(text).unwrap()).collect();
        for (kept, text) in kept.iter().zip(&texts) {
            let mut back = Vec::new();
            kept.write_to(&mut back).unwrap();
            assert_eq!(&back, text);
        }
        let Text::Long(first, _) = &kept[0] else { panic!("it is long") };
        let first = Arc::downgrade(first);
        drop(kept);
        assert!(first.upgrade().is_none());
    }
}
