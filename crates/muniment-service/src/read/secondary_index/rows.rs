//! The secondary index's rows, stored in sled 0.34.7. sled can deadlock under a load that overwrites keys, so
//! a key is written again only after a crash, or to repair a block of the term index.
//!
//! One sled key per leaf would cost more than everything else that a node does with a record. So rows are
//! stored by *block*: the 65,536 leaves between two watermarks. A block's rows are split into 256 buckets by
//! one byte of the row key.
//!
//! - `digests-G`: the key is a byte of a record digest and the block's first leaf (u64). Each row in the
//!   value has the digest's first 16 bytes and the leaf's offset in the block (u32).
//! - `requests-G`: the key is a byte of a request ID and the block's first leaf (u64). Each row in the value
//!   has the submitter, the request ID and the offset of the submission's first leaf (u32).
//! - `terms-G`: the key is a row number (u16) and the block's first leaf (u64). The value is a row of the
//!   term index.
//! - `watermarks-N`: a tree size, with the root and counts at that size. All rows below it are durable.
//!
//! G numbers ranges of 2^24 leaves, so that pruning can drop whole trees. Finding a leaf reads one bucket of
//! each block: about 5 KiB per 65,536 leaves.

use std::fs::File;
use std::path::{Path, PathBuf};

use muniment_core::admission::KeptAdmission;
use muniment_core::reader::Reader;
use muniment_core::{Hash, LeafIndex, LedgerId, Suite, TreeSize};
use muniment_raft::LedgerView;
use muniment_store::ledger::AdmissionOfLeaf;
use sled::{Batch, Db, IVec};
use thiserror::Error;

use super::IndexKey;
use super::counts::Counts;
use super::tail::{Buckets, DIGEST_KEY_BYTES, NewRows, REQUEST_KEY_BYTES, Tail};
use crate::refused::{ApiResult, Refused};

/// Leaves of one generation of trees, as a power of two.
const GENERATION_BITS: u32 = 24;
/// The most watermarks in one tree. When it is full, a new tree is started and all older than the full one
/// are dropped.
const WATERMARKS_MAX: usize = 256;
/// Bytes that the database may keep in memory.
const CACHE_BYTES: u64 = 16 * 1024 * 1024;
/// The format of the rows. A database in any other format is rebuilt.
const FORMAT: &[u8] = b"muniment/lookup/3";

/// Why the database is unusable. It is then moved aside and rebuilt.
#[derive(Debug, Error)]
pub(super) enum RowsError {
    #[error("the database: {0}")]
    Sled(#[from] sled::Error),
    #[error("cannot sync the database file: {0}")]
    Sync(std::io::Error),
    /// The contents are damaged or do not belong to this ledger.
    #[error("{0}")]
    Doubtful(String),
}

/// Records that the rows of all leaves below a size are durable.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Watermark {
    pub(super) size: TreeSize,
    /// Root over those leaves.
    pub(super) root: Option<Hash>,
    pub(super) counts: Counts,
}

pub(super) struct Rows {
    db: Db,
    file: PathBuf,
    suite: Suite,
}

/// The key of a row: a digest prefix, or a submitter and request ID.
pub(super) trait RowKey: AsRef<[u8]> + PartialEq {
    /// The name prefix of the sled trees that hold these rows.
    const TREE_PREFIX: &str;

    /// A byte that spreads keys evenly over the buckets.
    fn bucket(&self) -> u8;
}

impl RowKey for [u8; DIGEST_KEY_BYTES] {
    const TREE_PREFIX: &str = "digests";

    fn bucket(&self) -> u8 {
        self[0]
    }
}

impl RowKey for [u8; REQUEST_KEY_BYTES] {
    const TREE_PREFIX: &str = "requests";

    /// A request id begins with its time and ends with random bytes (RFC 9562 5.7).
    fn bucket(&self) -> u8 {
        self[REQUEST_KEY_BYTES - 1]
    }
}

/// The first bytes of a record digest.
pub(super) fn digest_key(digest: &Hash) -> [u8; DIGEST_KEY_BYTES] {
    std::array::from_fn(|at| digest.0[at])
}

pub(super) fn request_key(
    submitter: muniment_core::BureauNumber,
    id: &muniment_core::RequestId,
) -> [u8; REQUEST_KEY_BYTES] {
    let mut name = [0; REQUEST_KEY_BYTES];
    name[..4].copy_from_slice(&submitter.0.to_be_bytes());
    name[4..].copy_from_slice(&id.0);
    name
}

impl Rows {
    /// Opens the database in a directory and checks that it belongs to this ledger.
    pub(super) fn open(dir: &Path, suite: Suite, ledger_id: &LedgerId) -> Result<Self, RowsError> {
        let config = sled::Config::new().path(dir).cache_capacity(CACHE_BYTES).flush_every_ms(None);
        let rows = Self { db: config.open()?, file: dir.join("db"), suite };
        let about = [FORMAT, &ledger_id.0].concat();
        match rows.db.get("about")? {
            Some(found) if found == about => {}
            Some(_) => return Err(RowsError::Doubtful("it belongs to another ledger or format".to_owned())),
            None if rows.db.tree_names().len() > 1 => {
                return Err(RowsError::Doubtful("it has rows but no ledger ID".to_owned()));
            }
            None => {
                rows.db.insert("about", about)?;
                rows.flush()?;
            }
        }
        Ok(rows)
    }

    /// The newest watermark; size 0 if there is none.
    pub(super) fn watermark(&self) -> Result<Watermark, RowsError> {
        for generation in self.generations("watermarks-").into_iter().rev() {
            let tree = self.db.open_tree(format!("watermarks-{generation:08x}"))?;
            let Some((key, value)) = tree.last()? else { continue };
            let doubtful = || RowsError::Doubtful("its watermark cannot be read".to_owned());
            let size = u64::from_be_bytes(key.as_ref().try_into().map_err(|_| doubtful())?);
            let mut reader = Reader::new(&value);
            let root = Hash(reader.array().map_err(|_| doubtful())?);
            let counts = Counts::read(&mut reader).map_err(|_| doubtful())?;
            if reader.end().is_err() || counts.total() != size {
                return Err(doubtful());
            }
            return Ok(Watermark { size: TreeSize(size), root: Some(root), counts });
        }
        Ok(Watermark::default())
    }

    /// Checks the watermark against the ledger. sled may open an empty or outdated database without an error.
    pub(super) fn check_against_ledger(
        &self,
        watermark: &Watermark,
        view: &LedgerView,
    ) -> Result<(), RowsError> {
        let doubtful = |what: &str| Err(RowsError::Doubtful(what.to_owned()));
        let size = watermark.size;
        if size.0 == 0 {
            return Ok(());
        }
        if size > view.size {
            return doubtful("it covers more leaves than the ledger has");
        }
        let tree = muniment_core::tree::TreeAt { suite: self.suite, tree: muniment_core::Tree::Ledger, size };
        if tree.root(&view.files).ok() != watermark.root {
            return doubtful("the root in its watermark does not match the ledger");
        }
        for leaf in [0, size.0 / 2, size.0 - 1].map(LeafIndex) {
            let Ok(location) = view.files.leaf_address(leaf) else { continue };
            if !self.leaves_of(&digest_key(&location.record_digest))?.contains(&leaf) {
                return doubtful("a row below its watermark is missing");
            }
        }
        Ok(())
    }

    /// Inserts the rows of the block at leaf `first`, at most 256 keys per batch: 1,500 keys take 1.1 GB.
    pub(super) fn insert(&self, first: LeafIndex, rows: &NewRows) -> Result<(), RowsError> {
        self.insert_buckets(first, &rows.digests)?;
        self.insert_buckets(first, &rows.requests)
    }

    fn insert_buckets<N: RowKey>(&self, first: LeafIndex, rows: &Buckets<N>) -> Result<(), RowsError> {
        let generation = first.0 >> GENERATION_BITS;
        let tree = self.db.open_tree(format!("{}-{generation:08x}", N::TREE_PREFIX))?;
        let mut batch = Batch::default();
        for (bucket, rows) in rows.iter().filter(|(_, rows)| !rows.is_empty()) {
            let mut value = Vec::new();
            for (name, leaf) in rows {
                let distance = leaf.0.checked_sub(first.0).and_then(|distance| u32::try_from(distance).ok());
                let distance = distance.ok_or_else(|| {
                    RowsError::Doubtful(format!("leaf {leaf} does not belong to the block from {first} on"))
                })?;
                value.extend_from_slice(name.as_ref());
                value.extend_from_slice(&distance.to_be_bytes());
            }
            batch.insert([&[bucket][..], &first.0.to_be_bytes()].concat(), value);
        }
        Ok(tree.apply_batch(batch)?)
    }

    /// Stores the rows of one block of the term index, and overwrites any damaged ones that are there.
    pub(super) fn insert_term_rows(
        &self,
        first: u64,
        rows: impl Iterator<Item = (u16, Vec<u8>)>,
    ) -> Result<(), RowsError> {
        let mut batch = Batch::default();
        rows.for_each(|(row, value)| batch.insert(term_key(first, row), value));
        self.term_tree(first)?.apply_batch(batch)?;
        self.flush()
    }

    /// One row of the term index, unchecked.
    pub(super) fn term_row(&self, first: u64, row: u16) -> Result<Option<IVec>, RowsError> {
        Ok(self.term_tree(first)?.get(term_key(first, row))?)
    }

    fn term_tree(&self, first: u64) -> sled::Result<sled::Tree> {
        self.db.open_tree(format!("terms-{:08x}", first >> GENERATION_BITS))
    }

    /// Flushes all rows, then writes the watermark, then flushes that.
    ///
    /// A crash in between leaves rows beyond the watermark, which the next start inserts again.
    pub(super) fn checkpoint(&self, watermark: &Watermark) -> Result<(), RowsError> {
        self.flush()?;
        let existing = self.generations("watermarks-");
        let newest = existing.last().copied().unwrap_or(0);
        let tree = self.db.open_tree(format!("watermarks-{newest:08x}"))?;
        let tree = if tree.len() < WATERMARKS_MAX {
            tree
        } else {
            for old in existing.iter().filter(|generation| **generation < newest) {
                self.db.drop_tree(format!("watermarks-{old:08x}"))?;
            }
            self.db.open_tree(format!("watermarks-{:08x}", newest + 1))?
        };
        let mut value = watermark.root.map_or([0; 32], |root| root.0).to_vec();
        watermark.counts.encode(&mut value);
        tree.insert(watermark.size.0.to_be_bytes(), value)?;
        self.flush()
    }

    /// Flushes sled and syncs its file. sled's own flush does not reach the device, so a power cut would lose
    /// everything.
    fn flush(&self) -> Result<(), RowsError> {
        self.db.flush()?;
        File::open(&self.file).and_then(|file| file.sync_data()).map_err(RowsError::Sync)
    }

    /// Finds a leaf in the database or the tail, and checks it against the evidence files.
    pub(super) fn find(
        &self,
        index_key: IndexKey,
        tail: &Tail,
        view: &LedgerView,
    ) -> ApiResult<Option<LeafIndex>> {
        match index_key {
            IndexKey::Digest(digest) => {
                for leaf in self.candidates(&digest_key(&digest), Tail::digests, tail)? {
                    if leaf.0 >= view.size.0 {
                        return Ok(None);
                    }
                    if view.files.leaf_address(leaf)?.record_digest == digest {
                        return Ok(Some(leaf));
                    }
                }
                Ok(None)
            }
            IndexKey::Submission { submitter, request_id, position } => {
                let name = request_key(submitter, &request_id);
                let first = self.candidates(&name, Tail::requests, tail)?.first().copied();
                let Some(first) = first.filter(|leaf| leaf.0 < view.size.0) else { return Ok(None) };
                let Some(found) = view.files.admission(first)? else { return Ok(None) };
                leaf_of(&found, first, position)
            }
        }
    }

    /// The leaves that may have this key, ascending.
    fn candidates<N: RowKey>(
        &self,
        name: &N,
        in_tail: impl FnOnce(&Tail, &N) -> Vec<LeafIndex>,
        tail: &Tail,
    ) -> ApiResult<Vec<LeafIndex>> {
        // Read the tail first: rows leave it only after they are in the database, so none is missed.
        let newest = in_tail(tail, name);
        let mut leaves = self.leaves_of(name).map_err(|error| {
            tracing::error!(%error, "cannot read the secondary index");
            super::unavailable("cannot be read")
        })?;
        leaves.extend(newest);
        leaves.sort_unstable();
        Ok(leaves)
    }

    /// The leaves with this key in the database, in no particular order.
    fn leaves_of<N: RowKey>(&self, name: &N) -> Result<Vec<LeafIndex>, RowsError> {
        let doubtful = || RowsError::Doubtful("one of its blocks cannot be read".to_owned());
        let name_length = name.as_ref().len();
        let mut leaves = Vec::new();
        for generation in self.generations(&format!("{}-", N::TREE_PREFIX)) {
            let tree = self.db.open_tree(format!("{}-{generation:08x}", N::TREE_PREFIX))?;
            for block in tree.scan_prefix([name.bucket()]) {
                let (key, rows) = block?;
                let first = key.get(1..).and_then(|first| first.try_into().ok()).ok_or_else(doubtful)?;
                let first = u64::from_be_bytes(first);
                let rows = rows.chunks_exact(name_length + size_of::<u32>());
                if !rows.remainder().is_empty() {
                    return Err(doubtful());
                }
                for row in rows.filter(|row| row.starts_with(name.as_ref())) {
                    let distance = row[name_length..].try_into().map_err(|_| doubtful())?;
                    leaves.push(LeafIndex(first + u64::from(u32::from_be_bytes(distance))));
                }
            }
        }
        Ok(leaves)
    }

    /// The numbers of the trees whose names start with `prefix`, ascending.
    fn generations(&self, prefix: &str) -> Vec<u64> {
        let names = self.db.tree_names();
        let numbers = names.iter().filter_map(|name| {
            let number = std::str::from_utf8(name).ok()?.strip_prefix(prefix)?;
            u64::from_str_radix(number, 16).ok()
        });
        let mut numbers: Vec<u64> = numbers.collect();
        numbers.sort_unstable();
        numbers
    }
}

/// The row's number comes first, so that a query reads neighbouring keys.
fn term_key(first: u64, row: u16) -> Vec<u8> {
    [&row.to_be_bytes()[..], &first.to_be_bytes()].concat()
}

/// The leaf of the record at `position` in the submission whose first leaf is `first`.
fn leaf_of(found: &AdmissionOfLeaf, first: LeafIndex, position: u32) -> ApiResult<Option<LeafIndex>> {
    let KeptAdmission::Admission { admission, absent, .. } = &found.kept else {
        return Err(Refused::internal("a statement of the ledger has no submission"));
    };
    let mut start = 0;
    for submission in &admission.submissions {
        let end = start + submission.count;
        if (start..end).contains(&found.position) {
            let wanted = start.saturating_add(position);
            let is_absent = |position: u32| absent.binary_search_by_key(&position, |(at, _)| *at).is_ok();
            if wanted >= end || wanted < found.position || is_absent(wanted) {
                return Ok(None);
            }
            let between = (found.position..wanted).filter(|position| !is_absent(*position)).count();
            return Ok(Some(LeafIndex(first.0 + between as u64)));
        }
        start = end;
    }
    Err(Refused::internal("a leaf lies beyond its admission's submissions"))
}

#[cfg(test)]
mod tests {
    use muniment_core::{BureauNumber, RequestId};

    use super::*;

    fn digest(leaf: u64) -> Hash {
        Suite::Blake3.hash(&[&leaf.to_be_bytes()])
    }

    fn request(leaf: u64) -> [u8; REQUEST_KEY_BYTES] {
        let random = std::array::from_fn(|at| digest(leaf).0[at]);
        request_key(BureauNumber(7), &RequestId::new(muniment_core::UnixMillis(leaf), random))
    }

    fn block(leaves: std::ops::Range<u64>) -> NewRows {
        let mut rows = NewRows::default();
        for leaf in leaves.map(LeafIndex) {
            rows.digest(&digest(leaf.0), leaf);
            rows.request(&request(leaf.0), leaf);
        }
        rows
    }

    #[test]
    fn every_row_is_found_after_a_restart_and_a_repeated_insertion() {
        let dir = tempfile::tempdir().expect("a directory");
        let ledger_id = LedgerId([3; 32]);
        let late = 1 << GENERATION_BITS;
        let blocks = [0..700, 700..1_900, late..late + 40];
        let rows = Rows::open(dir.path(), Suite::Blake3, &ledger_id).expect("it opens");
        for leaves in &blocks {
            rows.insert(LeafIndex(leaves.start), &block(leaves.clone())).expect("it is inserted");
        }
        // A crash before the watermark: the next start inserts the same again.
        rows.insert(LeafIndex(700), &block(700..1_900)).expect("it is inserted");
        rows.checkpoint(&Watermark::default()).expect("it is flushed");
        drop(rows);
        let rows = Rows::open(dir.path(), Suite::Blake3, &ledger_id).expect("it opens");
        for leaf in blocks.into_iter().flatten() {
            let found = rows.leaves_of(&digest_key(&digest(leaf))).expect("it is read");
            assert_eq!(found, [LeafIndex(leaf)]);
            assert_eq!(rows.leaves_of(&request(leaf)).expect("it is read"), [LeafIndex(leaf)]);
        }
        let unknown = rows.leaves_of(&digest_key(&digest(1_900))).expect("it is read");
        assert_eq!(unknown, []);
    }

    #[test]
    fn a_leaf_outside_its_block_and_a_truncated_row_are_reported() {
        let dir = tempfile::tempdir().expect("a directory");
        let rows = Rows::open(dir.path(), Suite::Blake3, &LedgerId([3; 32])).expect("it opens");
        let outside = rows.insert(LeafIndex(5), &block(4..6));
        assert!(matches!(outside, Err(RowsError::Doubtful(_))), "{outside:?}");
        let tree = rows.db.open_tree("digests-00000000").expect("a tree");
        let name = digest_key(&digest(9));
        let key = [&[name[0]][..], &0_u64.to_be_bytes()].concat();
        tree.insert(key, &[0; 19]).expect("it is inserted");
        let half = rows.leaves_of(&name);
        assert!(matches!(half, Err(RowsError::Doubtful(_))), "{half:?}");
    }
}
