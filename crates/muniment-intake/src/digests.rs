//! Digests of a file up to a row: by them whoever imports knows its rows again.
//!
//! A container's log may have been rotated within a row, and its files joined again. Then the ledger may know the rows behind the cut from
//! the second file alone, which begins with the parts of the row that stood there. Nobody knows where the cut was, so it is looked for
//! behind each part.

use std::borrow::Cow;

use muniment_core::{Hash, Suite};

use crate::container::unwrapped;
use crate::lines::without_end;
use crate::texts::{Cut, Texts};

/// Second files that are thought of at once, and rows after which one is given up: by then the ledger would have had one of them.
const FILES_MAX: usize = 16;
const ROWS_MAX: usize = 16;

/// A text without what the runtimes of containers write around lines: only when a log has grown it may show that one wrote it.
fn bare(mut text: &[u8]) -> Cow<'_, [u8]> {
    loop {
        match unwrapped(text, false).map(|part| part.text) {
            None => return Cow::Borrowed(text),
            Some(Cow::Borrowed(inner)) => text = without_end(inner),
            // Docker's wrapping escapes the one within it, so that there are few.
            Some(Cow::Owned(inner)) => return Cow::Owned(bare(without_end(&inner)).into_owned()),
        }
    }
}

/// The digests of a file, and of those that it may have been joined from.
pub(crate) struct Digests {
    file: UpTo,
    second: Vec<UpTo>,
}

/// A file up to a row.
#[derive(Clone, Copy)]
struct UpTo {
    digest: Hash,
    /// What the file before it has of the lines that went on.
    cut: Cut,
    rows: usize,
}

impl UpTo {
    const fn new(cut: Cut) -> Self {
        Self { digest: Hash([0; 32]), cut, rows: 0 }
    }

    fn take(&mut self, texts: &Texts) {
        let before = std::mem::take(&mut self.cut[texts.written.stream.map_or(0, |stream| stream as usize)]);
        let text = without_end(texts.raw.get(before..).unwrap_or_default());
        if !text.trim_ascii().is_empty() {
            self.digest = Suite::Blake3.hash(&[&self.digest.0, &bare(text)]);
        }
        self.rows += 1;
    }
}

impl Digests {
    pub(crate) const fn new() -> Self {
        Self { file: UpTo::new([0; 2]), second: Vec::new() }
    }

    /// Takes the row read last.
    pub(crate) fn take(&mut self, texts: &Texts) {
        self.file.take(texts);
        self.second.retain(|second| second.rows < ROWS_MAX);
        self.second.extend(texts.cuts.iter().copied().map(UpTo::new));
        self.second.drain(..self.second.len().saturating_sub(FILES_MAX));
        self.second.iter_mut().for_each(|second| second.take(texts));
    }

    /// Up to the row taken last.
    pub(crate) const fn digest(&self) -> Hash {
        self.file.digest
    }

    /// The same in each second file that there may have been.
    pub(crate) fn if_rotated(&self) -> impl Iterator<Item = Hash> {
        self.second.iter().map(|second| second.digest)
    }

    /// Goes on as the second file that has this digest.
    pub(crate) fn go_on_as(&mut self, digest: Hash) {
        if let Some(found) = self.second.iter().position(|second| second.digest == digest) {
            self.file = self.second.remove(found);
        }
    }
}
