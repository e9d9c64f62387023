//! The term index over all blocks. It has no watermark: a block whose rows are missing or damaged is scanned
//! by queries, and indexed again in the background.

use std::collections::BTreeSet;
use std::ops::Range;

use muniment_core::terms::terms_of;
use muniment_core::{Kind, LeafIndex, Stub, canonical, v1};
use muniment_ledger::RecordTerms;
use muniment_raft::RecentLeaf;
use muniment_store::ledger::View;
use parking_lot::{Mutex, RwLock};

use super::lock;
use super::postings::{Block, TIMES_ROW, TermFilter};
use super::rows::{Rows, RowsError};
use crate::refused::{ApiResult, Refused};

/// Leaves that are read at a time.
const STEP_LEAVES: u64 = 2_048;

/// The leaves that may match in a range that ends within one block.
pub(crate) struct Candidates {
    /// Ascending.
    pub(crate) leaves: Vec<u64>,
    pub(crate) until: u64,
}

/// The term index, shared by the indexer and queries.
pub(super) struct TermIndex {
    block_leaves: u32,
    /// The newest block. It stays here until its rows are stored.
    tail: RwLock<Block>,
    /// The first leaves of earlier blocks whose rows are missing or damaged.
    to_rebuild: Mutex<BTreeSet<u64>>,
}

/// A complete block. Its last leaf hash seeds each row's checksum, to reject rows of another ledger history.
struct StoredBlock {
    first: u64,
    seed: u32,
}

impl StoredBlock {
    fn checksum(&self, row: u16, content: &[u8]) -> [u8; 4] {
        crc32c::crc32c_append(crc32c::crc32c_append(self.seed, &row.to_be_bytes()), content).to_be_bytes()
    }

    fn read(&self, rows: &ReadRow<'_>, row: u16) -> Option<Vec<u8>> {
        let value = rows(self.first, row)?;
        let (content, checksum) = value.split_last_chunk()?;
        (*checksum == self.checksum(row, content)).then(|| content.to_vec())
    }

    fn write(&self, rows: &Rows, block: &Block) -> Result<(), RowsError> {
        let checked = block.rows().map(|(row, mut content)| {
            content.extend(self.checksum(row, &content));
            (row, content)
        });
        rows.insert_term_rows(self.first, checked)
    }
}

impl TermIndex {
    pub(super) fn new(block_leaves: u64) -> Self {
        let block_leaves = u32::try_from(block_leaves.min(65_536)).unwrap_or(1);
        Self { block_leaves, tail: RwLock::new(Block::at(0)), to_rebuild: Mutex::default() }
    }

    fn block_of(&self, leaf: u64) -> Range<u64> {
        let first = leaf - leaf % u64::from(self.block_leaves);
        first..first + u64::from(self.block_leaves)
    }

    fn stored(&self, files: &View, first: u64) -> ApiResult<StoredBlock> {
        let last = files.node(0, self.block_of(first).end - 1)?;
        Ok(StoredBlock { first, seed: crc32c::crc32c_append(self.block_leaves, &last.0) })
    }

    /// The candidates from the start of a range on. Where the index cannot tell, every leaf is one.
    pub(super) fn candidates(
        &self,
        (files, rows): (&View, &ReadRow<'_>),
        filter: &TermFilter,
        range: Range<u64>,
    ) -> Candidates {
        let (block, tail) = (self.block_of(range.start), self.tail.read());
        let (offsets, until) = if block.start < tail.first {
            drop(tail);
            let found = self
                .stored(files, block.start)
                .ok()
                .and_then(|stored| filter.offsets_in_rows(self.block_leaves, |row| stored.read(rows, row)));
            if found.is_none() {
                lock(&self.to_rebuild).insert(block.start);
            }
            (found, block.end)
        } else if range.start < tail.next() {
            (tail.offsets(filter), tail.next())
        } else {
            (None, block.end)
        };
        let range = range.start..range.end.min(until);
        let leaves = offsets.map_or_else(
            || range.clone().collect(),
            |offsets| {
                offsets
                    .into_iter()
                    .map(|at| block.start + u64::from(at))
                    .filter(|it| range.contains(it))
                    .collect()
            },
        );
        Candidates { leaves, until: range.end }
    }

    /// Starts at the newest block, and records which earlier ones have no rows.
    pub(super) fn open(&self, files: &View, rows: &Rows, size: u64) {
        let newest = self.block_of(size).start;
        let rows = &|first, row| rows.term_row(first, row).ok()?;
        let is_stored = |first| self.stored(files, first).is_ok_and(|it| it.read(rows, TIMES_ROW).is_some());
        let missing: BTreeSet<u64> =
            (0..newest).step_by(self.block_leaves as usize).filter(|first| !is_stored(*first)).collect();
        if !missing.is_empty() {
            tracing::info!(
                blocks = missing.len(),
                "indexing terms in the background; queries are slow meanwhile"
            );
        }
        *lock(&self.to_rebuild) = missing;
        *self.tail.write() = Block::at(newest);
    }

    pub(super) fn indexed(&self) -> u64 {
        let missing = lock(&self.to_rebuild).len() as u64 * u64::from(self.block_leaves);
        self.tail.read().next().saturating_sub(missing)
    }

    /// Adds those of the leaves from `first` on that continue the newest block. `advance` reads the others.
    pub(super) fn add_recent(&self, first: u64, leaves: &[RecentLeaf]) {
        let mut tail = self.tail.write();
        let end = self.block_of(tail.first).end;
        for (index, RecentLeaf { stub, terms, .. }) in (first..end).zip(leaves) {
            if let Some(kind) = Kind::from_number(stub.kind).filter(|_| index == tail.next()) {
                tail.add(stub, kind, terms);
            }
        }
    }

    /// Indexes some new leaves, and stores the newest block once full. Returns whether more are left.
    pub(super) fn advance(&self, files: &View, size: u64, store: &mut Store<'_>) -> ApiResult<bool> {
        // The block may be full already, if storing it failed.
        let block = self.block_of(self.tail.read().first);
        let next = self.tail.read().next();
        let until = size.clamp(next, block.end.min(next + STEP_LEAVES));
        if until > next {
            read_into(&mut self.tail.write(), files, until)?;
        }
        if until == block.end {
            let stored = self.stored(files, block.start)?;
            store(&|rows| stored.write(rows, &self.tail.read()));
            *self.tail.write() = Block::at(until);
        }
        Ok(until < size)
    }

    /// Rebuilds the newest block that is missing or damaged. Returns whether there was one.
    pub(super) fn rebuild(&self, files: &View, store: &mut Store<'_>) -> ApiResult<bool> {
        let Some(first) = lock(&self.to_rebuild).last().copied() else { return Ok(false) };
        let (mut block, end) = (Block::at(first), self.block_of(first).end);
        while block.next() < end {
            let until = end.min(block.next() + STEP_LEAVES);
            read_into(&mut block, files, until)?;
        }
        let stored = self.stored(files, first)?;
        store(&|rows| stored.write(rows, &block));
        lock(&self.to_rebuild).remove(&first);
        Ok(true)
    }
}

/// Reads a row of the block that starts at a leaf.
type ReadRow<'a> = dyn Fn(u64, u16) -> Option<sled::IVec> + 'a;

/// Runs a database write under the indexer's watchdog.
pub(super) type Store<'a> = dyn FnMut(&dyn Fn(&Rows) -> Result<(), RowsError>) + 'a;

/// Adds the leaves up to `until` to a block. After an error, the block ends before the leaf that failed.
fn read_into(block: &mut Block, files: &View, until: u64) -> ApiResult<()> {
    let leaves = LeafIndex(block.next())..LeafIndex(until);
    let (stubs, mut all_decoded) = (files.stubs(leaves.clone())?, true);
    let (mut stubs, mut record) = (stubs.iter(), v1::Record::default());
    let mut add = |bytes: &[u8]| {
        let stub = Stub::decode(stubs.next()?).ok()?;
        let kind = Kind::from_number(stub.kind)?;
        let terms = if kind.is_submitted() {
            canonical::decode_into(&mut record, bytes).ok()?;
            RecordTerms::of(&record, &terms_of(&record, kind))
        } else {
            RecordTerms::default()
        };
        block.add(&stub, kind, &terms);
        Some(())
    };
    files.each_record(leaves, |_, bytes| all_decoded = all_decoded && add(bytes).is_some())?;
    if all_decoded { Ok(()) } else { Err(Refused::internal(format!("cannot decode leaf {}", block.next()))) }
}
