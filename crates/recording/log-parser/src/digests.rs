//! Digests of a file up to each row. The importer recognises rows by them.
//!
//! A container log may have been rotated within a row, and its files concatenated later. The ledger may then
//! know the rows after the split from the second file alone, which starts with the remaining parts of that
//! row. The split position is unknown, so one candidate digest is started after each part.

use std::borrow::Cow;

use muniment_core::{Hash, Suite};

use crate::container::unwrap_line;
use crate::lines::without_end;
use crate::texts::{RowReader, SplitPoint};

/// The most candidate second files tracked at once, and the number of rows after which one is dropped. If the
/// ledger had that file, one of those rows would have matched.
const FILES_MAX: usize = 16;
const ROWS_MAX: usize = 16;

/// Removes any container runtime's wrapping. A log may be detected as a container log only after it has
/// grown, and its digests must not change then.
fn without_wrapping(mut text: &[u8]) -> Cow<'_, [u8]> {
    loop {
        match unwrap_line(text, false).map(|part| part.text) {
            None => return Cow::Borrowed(text),
            Some(Cow::Borrowed(inner)) => text = without_end(inner),
            // Each Docker wrapping escapes the one inside it, so the recursion is shallow.
            Some(Cow::Owned(inner)) => return Cow::Owned(without_wrapping(without_end(&inner)).into_owned()),
        }
    }
}

/// The digests of a file, and of the rotated files that it may have been concatenated from.
pub(crate) struct Digests {
    file: PrefixDigest,
    rotated: Vec<PrefixDigest>,
}

#[derive(Clone, Copy)]
struct PrefixDigest {
    digest: Hash,
    /// The bytes of each stream's unfinished line that are in the previous file.
    cut: SplitPoint,
    rows: usize,
}

impl PrefixDigest {
    const fn new(cut: SplitPoint) -> Self {
        Self { digest: Hash([0; 32]), cut, rows: 0 }
    }

    fn add_row(&mut self, texts: &RowReader) {
        let before = std::mem::take(&mut self.cut[texts.origin.stream.map_or(0, |stream| stream as usize)]);
        let text = without_end(texts.raw.get(before..).unwrap_or_default());
        if !text.trim_ascii().is_empty() {
            self.digest = Suite::Blake3.hash(&[&self.digest.0, &without_wrapping(text)]);
        }
        self.rows += 1;
    }
}

impl Digests {
    pub(crate) const fn new() -> Self {
        Self { file: PrefixDigest::new([0; 2]), rotated: Vec::new() }
    }

    pub(crate) fn add_row(&mut self, texts: &RowReader) {
        self.file.add_row(texts);
        self.rotated.retain(|second| second.rows < ROWS_MAX);
        self.rotated.extend(texts.splits.iter().copied().map(PrefixDigest::new));
        self.rotated.drain(..self.rotated.len().saturating_sub(FILES_MAX));
        self.rotated.iter_mut().for_each(|second| second.add_row(texts));
    }

    /// The digest up to the last row added.
    pub(crate) const fn digest(&self) -> Hash {
        self.file.digest
    }

    /// The digest up to the last row added, for each candidate second file.
    pub(crate) fn if_rotated(&self) -> impl Iterator<Item = Hash> {
        self.rotated.iter().map(|second| second.digest)
    }

    /// Continues as the candidate second file that has this digest.
    pub(crate) fn continue_as(&mut self, digest: Hash) {
        if let Some(found) = self.rotated.iter().position(|second| second.digest == digest) {
            self.file = self.rotated.remove(found);
        }
    }
}
