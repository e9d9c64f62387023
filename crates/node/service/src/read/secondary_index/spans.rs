//! The checksummed rows of spans: a block's terms, and a larger span's summary.
//!
//! They have no watermark. A span whose rows are missing or damaged is *unbuilt*: readers search what is below
//! it instead, and it is built again in the background. Its *head* row has its claimed times, and is written last.
//!
//! - `postings-G`: the key is a row number (u16) and the block's first leaf (u64).
//! - `summaries`: the head's key is the span's level (u8) and first leaf (u64). The other keys continue with a
//!   family (u8) and the row's last key (u32).

use std::collections::{BTreeSet, HashMap};
use std::ops::Range;

use muniment_core::LeafIndex;
use muniment_storage::ledger::View;
use parking_lot::Mutex;

use super::database::Database;
use super::keys::Keys;
use super::postings::{Block, Times, keys_in, runs_in};
use super::rows::{Rows, tree_of};
use super::span::{Children, Layout, Span};
use super::summary::{Family, Row};

const SUMMARIES: &str = "summaries";
/// The number of a block's head row.
const HEAD_ROW: u16 = u16::MAX;
/// Part of each checksum. Change it with the keys that a leaf has, so that all spans are built again.
const KEYS_VERSION: u32 = 2;

pub(super) struct Spans {
    pub(super) database: Database,
    pub(super) layout: Layout,
    pub(super) keys: Keys,
    /// Only the reports below this leaf may lack their index terms.
    pub(super) generation: LeafIndex,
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
    /// From the span's last leaf hash and the secret. It seeds each checksum, to reject rows of another ledger
    /// history, or with other keys.
    seed: u32,
    pub(super) times: Times,
}

impl Head {
    fn tree(&self) -> String {
        if self.span.is_block() { tree_of("postings", self.span) } else { SUMMARIES.to_owned() }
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
    pub(super) fn new(
        database: Database,
        layout: Layout,
        keys: Keys,
        generation: LeafIndex,
        complete_from: u64,
    ) -> Self {
        Self {
            database,
            layout,
            keys,
            generation,
            complete_from,
            heads: Mutex::default(),
            unbuilt: Mutex::default(),
        }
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
    pub(super) fn runs_of(&self, head: &Head, key: u32) -> Option<Vec<Range<u64>>> {
        let number = self.layout.term_row_of(key);
        self.read(head, &head.term_key(number), |row| runs_in(row, key, head.span.first))
    }

    /// The keys of a block's terms that are in the same row as `key`.
    pub(super) fn keys_beside(&self, head: &Head, key: u32) -> Option<Vec<u32>> {
        self.read(head, &head.term_key(self.layout.term_row_of(key)), keys_in)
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

        for (row, content) in (0..).zip(block.rows()) {
            self.write(&head, &head.term_key(row), content)?;
        }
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
        let seed = crc32c::crc32c_append(self.history_seed(files, span)? ^ KEYS_VERSION, &self.keys.secret);
        Some(Head { span, seed, times })
    }

    fn history_seed(&self, files: &View, span: Span) -> Option<u32> {
        let last = files.node(0, span.end - 1).ok()?;
        Some(crc32c::crc32c_append(self.layout.block_leaves(), &last.0))
    }
}
