//! The checksummed rows of spans: a block's terms, and a larger span's summary.
//!
//! They have no watermark. A span whose rows are missing or damaged is *unbuilt*: readers search what is below
//! it instead, and it is built again in the background. Its *head* row has its claimed times, and is written last.
//!
//! - `terms-G`: the key is a row number (u16) and the block's first leaf (u64).
//! - `summaries`: the head's key is the span's level (u8) and first leaf (u64). The other keys continue with a
//!   family (u8) and the row's last key (u32).

use std::collections::{BTreeSet, HashMap};
use std::ops::Range;

use muniment_core::{LeafIndex, Stub};
use muniment_store::ledger::View;
use parking_lot::Mutex;

use super::database::Database;
use super::postings::{Block, CONFIDENTIAL, Times, keys_in, runs_in};
use super::rows::{Rows, tree_of};
use super::span::{Children, Layout, Span};
use super::summary::{Family, Row};

const SUMMARIES: &str = "summaries";
/// The number of a block's head row.
const HEAD_ROW: u16 = 256;
/// The offsets (u16) of the confidential leaves that a block's other rows do not list as such.
const UNLISTED_ROW: u16 = 257;

pub(super) struct Spans {
    pub(super) database: Database,
    pub(super) layout: Layout,
    /// The blocks before this leaf may have been written by release 0.4.0 or earlier.
    complete_from: u64,
    /// The heads that were read since the start.
    heads: Mutex<HashMap<Span, Head>>,
    unbuilt: Mutex<BTreeSet<Span>>,
}

/// What is needed to read or write a span's rows.
#[derive(Clone, Copy)]
pub(super) struct Head {
    span: Span,
    /// From the span's last leaf hash. It seeds each checksum, to reject rows of another ledger history.
    seed: u32,
    pub(super) times: Times,
}

impl Head {
    fn tree(&self) -> String {
        if self.span.is_block() { tree_of(Family::Terms, self.span) } else { SUMMARIES.to_owned() }
    }

    fn key(&self) -> Vec<u8> {
        if self.span.is_block() {
            self.term_key(HEAD_ROW)
        } else {
            [&[self.span.level][..], &self.span.first.to_be_bytes()].concat()
        }
    }

    /// The row's number comes first, so that a query reads neighbouring keys.
    fn term_key(&self, row: u16) -> Vec<u8> {
        [&row.to_be_bytes()[..], &self.span.first.to_be_bytes()].concat()
    }

    fn summary_key(&self, family: Family, last: u32) -> Vec<u8> {
        [&self.key()[..], &[family as u8], &last.to_be_bytes()].concat()
    }

    fn checksum(&self, key: &[u8], content: &[u8]) -> [u8; 4] {
        let name = if self.span.is_block() { &key[..size_of::<u16>()] } else { key };
        crc32c::crc32c_append(crc32c::crc32c_append(self.seed, name), content).to_be_bytes()
    }

    /// A row's content, if its checksum is right.
    fn checked<'a>(&self, key: &[u8], value: &'a [u8]) -> Option<&'a [u8]> {
        let (content, checksum) = value.split_last_chunk()?;
        (*checksum == self.checksum(key, content)).then_some(content)
    }
}

/// Where a method returns `None`, the cause is on record: as an unbuilt span, in the database or in the files.
impl Spans {
    pub(super) fn new(database: Database, layout: Layout, complete_from: u64) -> Self {
        Self { database, layout, complete_from, heads: Mutex::default(), unbuilt: Mutex::default() }
    }

    /// A block's rows of digests and submissions.
    pub(super) const fn rows(&self, block: Span) -> Rows<'_> {
        Rows {
            database: &self.database,
            layout: self.layout,
            block,
            may_lack_requests: block.first < self.complete_from,
        }
    }

    /// Lower levels first.
    pub(super) fn unbuilt(&self) -> Vec<Span> {
        self.unbuilt.lock().iter().copied().collect()
    }

    pub(super) fn mark_unbuilt(&self, span: Span) {
        self.unbuilt.lock().insert(span);
        self.heads.lock().remove(&span);
    }

    /// Notes the unbuilt spans of the first `size` leaves. It does not look below a span that is built.
    pub(super) fn survey(&self, files: &View, size: u64) {
        let mut waiting = self.layout.cover(size);

        while let Some(span) = waiting.pop() {
            if self.head(files, span).is_none() {
                self.mark_unbuilt(span);
                waiting.extend(span.children().map(|(_, child)| child));
            }
        }
    }

    /// The head of a span that is built.
    pub(super) fn head(&self, files: &View, span: Span) -> Option<Head> {
        if self.unbuilt.lock().contains(&span) {
            return None;
        }
        if let Some(head) = self.heads.lock().get(&span) {
            return Some(*head);
        }

        let mut head = self.new_head(files, span, Times::NONE)?;
        head.times = self.read(&head, &head.key(), Times::decode)?;
        self.heads.lock().insert(span, head);
        Some(head)
    }

    /// The leaves of a block that have a key.
    pub(super) fn runs_of(&self, files: &View, head: &Head, key: u32) -> Option<Vec<Range<u64>>> {
        // Read these first: a repair moves them to the other row.
        let unlisted =
            if key == CONFIDENTIAL { self.unlisted_confidential(files, head)? } else { Vec::new() };

        let row = head.term_key(self.layout.row_of(key).into());
        let mut runs = self.read(head, &row, |row| runs_in(row, key, head.span.first))?;
        runs.extend(unlisted.into_iter().map(|leaf| leaf..leaf + 1));
        Some(runs)
    }

    /// The keys of a block's terms that are in the same row as `key`.
    pub(super) fn keys_beside(&self, files: &View, head: &Head, key: u32) -> Option<Vec<u32>> {
        let row = self.layout.row_of(key);
        let mut keys = self.read(head, &head.term_key(row.into()), keys_in)?;

        if row == self.layout.row_of(CONFIDENTIAL) && !self.unlisted_confidential(files, head)?.is_empty() {
            keys.push(CONFIDENTIAL);
        }
        Some(keys)
    }

    /// Releases up to 0.4.0 indexed no leaf as confidential. Their blocks get this row from the stubs, once.
    fn unlisted_confidential(&self, files: &View, head: &Head) -> Option<Vec<u64>> {
        let Span { first, end, .. } = head.span;
        let leaves_in = |row: &[u8]| -> Vec<u64> {
            let (offsets, _) = row.as_chunks();
            offsets.iter().map(|offset| first + u64::from(u16::from_be_bytes(*offset))).collect()
        };

        let key = head.term_key(UNLISTED_ROW);
        let stored = self.database.get(&head.tree(), &key).ok()?.unwrap_or_default();
        if let Some(row) = head.checked(&key, &stored) {
            return Some(leaves_in(row));
        }

        let mut row = Vec::new();
        for (offset, stub) in (0..=u16::MAX).zip(files.stubs(LeafIndex(first)..LeafIndex(end)).ok()?) {
            if Stub::decode(&stub).ok()?.confidential {
                row.extend(offset.to_be_bytes());
            }
        }
        self.write(head, &key, row.clone())?;
        Some(leaves_in(&row))
    }

    /// The row of a summary that has a key.
    pub(super) fn summary_row(&self, head: &Head, family: Family, key: u32) -> Option<Row> {
        let range = head.summary_key(family, key)..=head.summary_key(family, u32::MAX);
        let found = self.database.read(|db| db.open_tree(SUMMARIES)?.range(range.clone()).next().transpose());

        let row = found.ok()?.and_then(|(name, value)| Row::decode(head.checked(&name, &value)?, key));
        self.or_unbuilt(head, row)
    }

    /// The children of a span that may have a key. Without a summary, all may.
    pub(super) fn children_with(&self, files: &View, span: Span, family: Family, key: u32) -> Children {
        let row = self.head(files, span).and_then(|head| self.summary_row(&head, family, key));
        row.map_or(Children::ALL, |row| row.children_with(key))
    }

    fn read<T>(&self, head: &Head, key: &[u8], decode: impl FnOnce(&[u8]) -> Option<T>) -> Option<T> {
        let value = self.database.get(&head.tree(), key).ok()?;
        self.or_unbuilt(head, value.and_then(|value| decode(head.checked(key, &value)?)))
    }

    fn or_unbuilt<T>(&self, head: &Head, row: Option<T>) -> Option<T> {
        if row.is_none() {
            self.mark_unbuilt(head.span);
        }
        row
    }

    /// Stores a full block's terms, and overwrites any damaged rows that are there.
    pub(super) fn write_block(&self, files: &View, block: &Block) -> Option<()> {
        let head = self.new_head(files, self.layout.block_of(block.first), block.times)?;

        for (row, content) in (0..).zip(block.rows(self.layout)) {
            self.write(&head, &head.term_key(row), content)?;
        }
        self.write(&head, &head.term_key(UNLISTED_ROW), Vec::new())?;
        self.finish(&head)
    }

    /// Removes what is stored of a summary, its head first. Its rows need not end where the new ones will.
    pub(super) fn begin_summary(&self, files: &View, span: Span, times: Times) -> Option<Head> {
        let head = self.new_head(files, span, times)?;
        let first_left =
            |db: &sled::Db| db.open_tree(SUMMARIES)?.scan_prefix(head.key()).keys().next().transpose();

        while let Some(key) = self.database.read(first_left).ok()? {
            self.database.write(|db| db.open_tree(SUMMARIES)?.remove(key)).ok()?;
        }
        Some(head)
    }

    pub(super) fn write_summary_row(&self, head: &Head, family: Family, row: &Row) -> Option<()> {
        self.write(head, &head.summary_key(family, row.last), row.encode())
    }

    /// Writes a span's head. From then on, readers use its rows. The caller flushes them.
    pub(super) fn finish(&self, head: &Head) -> Option<()> {
        self.write(head, &head.key(), head.times.encode())?;
        self.unbuilt.lock().remove(&head.span);
        Some(())
    }

    fn write(&self, head: &Head, key: &[u8], mut content: Vec<u8>) -> Option<()> {
        content.extend(head.checksum(key, &content));
        self.database.insert(&head.tree(), key, &content).ok()
    }

    fn new_head(&self, files: &View, span: Span, times: Times) -> Option<Head> {
        let last = files.node(0, span.end - 1).ok()?;
        Some(Head { span, seed: crc32c::crc32c_append(self.layout.block_leaves(), &last.0), times })
    }
}
