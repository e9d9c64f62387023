//! The one writer of the evidence files.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use muniment_core::leaf::CheckedLeaf;
use muniment_core::tree::Frontier;
use muniment_core::{Blind, Hash, LeafIndex, RetentionClass, Stub, Suite, Tree, TreeSize, retention};

use super::address::Address;
use super::current::{Current, RecoveryPoint, record_bytes};
use super::cursor::{Cursors, Sequence};
use super::deleted::{Deleted, closes_reports, has_periods};
use super::extents::{Extent, Extents};
use super::file::LedgerFile;
use super::recovery_point::{BackgroundSync, RecoveryPointJob, RecoveryPointMeta};
use super::shared::Shared;
use super::state_dump::StateDump;
use super::view::View;
use crate::error::{Health, StorageError};
use crate::frame::FrameKind;

/// The number of unflushed bytes at which [`Writer::append`] returns a [`BackgroundSync`].
const BACKGROUND_SYNC_BYTES: u64 = 8 * 1024 * 1024;

/// What one Raft entry adds.
#[derive(Clone, Copy, Debug)]
pub struct AppendBatch<'a> {
    /// Its admissions in order, each an encoded [`muniment_core::admission::KeptAdmission`].
    pub admissions: &'a [&'a [u8]],
    /// Its leaves, in order.
    pub leaves: &'a [AppendLeaf<'a>],
}

/// One leaf.
#[derive(Clone, Copy, Debug)]
pub struct AppendLeaf<'a> {
    /// The encoded stub.
    pub stub: [u8; Stub::LENGTH],
    /// Retention class, as in the stub.
    pub class: RetentionClass,
    /// The record's blind.
    pub blind: Blind,
    /// The record's bytes.
    pub record: &'a [u8],
    /// H("muniment/v1/record" 00 blind record).
    pub record_digest: Hash,
    /// The index of its admission in the batch; `None` if no admission covers it.
    pub admission: Option<u32>,
    /// Its position among that admission's records, from 0.
    pub position: u32,
}

/// The result of an append.
#[derive(Debug)]
pub struct Appended {
    /// Leaves after the batch.
    pub size: TreeSize,
    /// A flush that is due, to be run off the apply thread.
    pub background_sync: Option<BackgroundSync>,
}

/// Appends to the evidence files. Not `Clone`: one ledger has one writer, owned by the state machine.
///
/// After opening, it is at the state dump's size. Up to the recovery point it compares its input with the
/// files byte by byte instead of writing, so a restart proves that the log and the files agree.
///
/// Any failure except [`StorageError::Refused`] is permanent: every later call returns the first one.
#[derive(Debug)]
pub struct Writer {
    pub(super) shared: Arc<Shared>,
    pub(super) suite: Suite,
    pub(super) frontier: Frontier,
    pub(super) cursors: Cursors,
    /// Bytes of each file so far.
    pub(super) lengths: BTreeMap<LedgerFile, u64>,
    /// Each file's length at the recovery point, until replay ends. Bytes below it are compared, not written.
    pub(super) replay_lengths: HashMap<LedgerFile, u64>,
    /// The size and root of the recovery point at which the files were opened.
    pub(super) replay_size: TreeSize,
    pub(super) replay_root: Hash,
    pub(super) extents: Extents,
    /// The stub of the last leaf, once one was appended or read.
    pub(super) last_stub: Option<Stub>,
    /// Bytes written since the last background flush was returned.
    pub(super) unsynced: u64,
    pub(super) record_bytes: u64,
    /// A buffer for comparisons during replay.
    pub(super) scratch: Vec<u8>,
}

impl Writer {
    /// Appends what one entry adds, with one write per file. Views see it after [`Writer::publish`].
    ///
    /// # Errors
    /// [`StorageError::Refused`] if the batch is inconsistent; nothing is written then.
    /// [`StorageError::Corrupt`] if the files hold different bytes here, or a disk error; both are permanent.
    /// The first call may read the last stub. If that fails, nothing is written.
    pub fn append(&mut self, batch: &AppendBatch<'_>) -> Result<Appended, StorageError> {
        self.shared.files.health.check()?;
        validate_batch(batch)?;
        self.read_last_stub(batch)?;

        self.gather(batch);
        let extents = std::mem::take(&mut self.extents);
        let result = extents.list.iter().try_for_each(|extent| self.write(extent));
        self.extents = extents;
        self.extents.clear();
        result.and_then(|()| self.leave_replay()).map_err(|error| self.shared.files.health.fail(error))?;
        Ok(Appended { size: self.size(), background_sync: self.take_background_sync() })
    }

    /// Lets views see all that was appended.
    pub fn publish(&mut self) {
        if self.size() >= self.replay_size {
            self.shared.publish(self.size(), self.frontier.root());
        }
    }

    /// Leaves appended or compared so far.
    #[must_use]
    pub const fn size(&self) -> TreeSize {
        self.frontier.size()
    }

    /// Root at [`Writer::size`] (RFC 9162 2.1.1).
    #[must_use]
    pub fn root(&self) -> Hash {
        self.frontier.root()
    }

    /// Reads a leaf that was appended, even if it is not published.
    ///
    /// # Errors
    /// As [`View::checked_leaf`].
    pub fn checked_leaf(&self, leaf: LeafIndex) -> Result<CheckedLeaf, StorageError> {
        self.view().checked_leaf(leaf)
    }

    /// Reads a stub that was appended, even if it is not published.
    ///
    /// # Errors
    /// As [`View::stub`].
    pub fn stub(&self, leaf: LeafIndex) -> Result<[u8; Stub::LENGTH], StorageError> {
        self.view().stub(leaf)
    }

    fn view(&self) -> View {
        View { shared: Arc::clone(&self.shared), suite: self.suite, appended: Some(self.size()) }
    }

    /// Whether appends are still compared with what the files hold.
    #[must_use]
    pub fn is_replaying(&self) -> bool {
        self.size() < self.replay_size
    }

    /// The first failure, if any.
    #[must_use]
    pub fn health(&self) -> &Health {
        &self.shared.files.health
    }

    /// Prepares a recovery point to run off the apply thread. `dump` must encode the current state.
    ///
    /// # Errors
    /// [`StorageError::Refused`] during replay, as the files' recovery point is newer, or the first failure.
    pub fn prepare_recovery_point(
        &self,
        meta: RecoveryPointMeta,
        dump: Option<StateDump>,
    ) -> Result<RecoveryPointJob, StorageError> {
        self.shared.files.health.check()?;
        if self.is_replaying() {
            let (size, target) = (self.size(), self.replay_size);
            let what = format!("no recovery point at size {size}: replay has not reached {target}");
            return Err(StorageError::refused(what));
        }

        let RecoveryPointMeta { position, membership } = meta;
        let lengths = self.lengths.clone();
        let point = RecoveryPoint {
            position: Some(position),
            membership,
            size: self.size(),
            root: self.root(),
            record_bytes: record_bytes(&lengths),
            dump: None,
            leaf: None,
        };
        // The job omits what is deleted by the time that it runs.
        let deleted = Deleted::default();
        let point =
            Current { ledger_id: self.shared.ledger_id, point, cursors: self.cursors, lengths, deleted };

        Ok(RecoveryPointJob {
            shared: Arc::clone(&self.shared),
            point,
            dump,
            partial_dump: None,
            is_snapshot: false,
        })
    }

    /// Bytes of the record segments that existed at opening, and of all records since. Nodes delete different
    /// amounts, so only its growth is the same on all.
    #[must_use]
    pub const fn record_bytes(&self) -> u64 {
        self.record_bytes
    }

    /// Reads the last stub if it is not known, and decides whether this batch closes a segment of reports.
    fn read_last_stub(&mut self, batch: &AppendBatch<'_>) -> Result<(), StorageError> {
        if self.last_stub.is_some() || self.cursors.reports().offset == 0 {
            return Ok(());
        }

        let first = batch.leaves.first().and_then(|leaf| Stub::decode(&leaf.stub).ok());
        if let Some(last) = self.size().0.checked_sub(1)
            && first.is_some_and(|first| has_periods(&first))
        {
            self.last_stub = Stub::decode(&self.stub(LeafIndex(last))?).ok();
        }
        Ok(())
    }

    /// Buffers the batch's bytes for each file, and advances the cursors and the frontier.
    fn gather(&mut self, batch: &AppendBatch<'_>) {
        let Self { extents, cursors, frontier, suite, last_stub, .. } = self;
        let positions: Vec<(u32, u32)> = batch
            .admissions
            .iter()
            .map(|kept| {
                let length = length(kept.len());
                let cursor = &mut cursors.admissions;
                let location =
                    cursor.push(Sequence::Admissions, extents, FrameKind::Admission, length, |payload| {
                        payload.extend_from_slice(kept);
                    });
                (location.segment, location.offset)
            })
            .collect();

        let first = frontier.size().next_leaf().0;
        let addresses: Vec<Address> = batch
            .leaves
            .iter()
            .map(|leaf| {
                enter_leaf(cursors, last_stub, &leaf.stub);

                let bytes = length(leaf.blind.0.len() + leaf.record.len());
                let sequence = Sequence::Records(leaf.class);
                let cursor = cursors.records(leaf.class);
                let record = cursor.push(sequence, extents, FrameKind::Record, bytes, |payload| {
                    payload.extend_from_slice(&leaf.blind.0);
                    payload.extend_from_slice(leaf.record);
                });

                let admission = leaf.admission.map(|number| positions[number as usize]);
                let position = u16::try_from(leaf.position).expect("the shape was checked");
                let record_digest = leaf.record_digest;
                Address { class: leaf.class, record, admission, position, record_digest }
            })
            .collect();

        let rows = (first..).zip(&addresses).map(|(leaf, address)| address.encode(LeafIndex(leaf)));
        extents.push_rows(LedgerFile::Addresses, first, rows);
        let stubs: Vec<[u8; Stub::LENGTH]> = batch.leaves.iter().map(|leaf| leaf.stub).collect();
        extents.push_rows(LedgerFile::Stubs, first, stubs.iter().copied());

        frontier.extend(suite.leaves(Tree::Ledger, &stubs), |level, first, hashes| {
            let rows = hashes.iter().map(|hash| hash.0);
            extents.push_rows(|number| LedgerFile::Tree(level, number), first, rows);
        });
    }

    /// Writes an extent; the part of it that the files already hold is compared.
    pub(super) fn write(&mut self, extent: &Extent) -> Result<(), StorageError> {
        let Extent { file, offset, bytes } = extent;
        // A replay must not bring deleted reports back.
        if self.shared.files.deleted().contains(*file) {
            return Ok(());
        }

        let replay_length = self.replay_lengths.get(file).copied().unwrap_or(0);
        let known =
            usize::try_from(replay_length.saturating_sub(*offset)).unwrap_or(usize::MAX).min(bytes.len());
        if known > 0 {
            self.compare(*file, *offset, &bytes[..known])?;
        }

        let end = offset + bytes.len() as u64;
        if known < bytes.len() {
            self.shared.files.append(*file, offset + known as u64, &bytes[known..])?;
            self.unsynced += (bytes.len() - known) as u64;
            if matches!(file, LedgerFile::Records(..)) {
                self.record_bytes += (bytes.len() - known) as u64;
            }
            self.lengths.insert(*file, end);
        }

        Ok(())
    }

    fn compare(&mut self, file: LedgerFile, offset: u64, bytes: &[u8]) -> Result<(), StorageError> {
        self.scratch.resize(bytes.len(), 0);
        self.shared.files.read(file, offset, &mut self.scratch)?;
        match self.scratch.iter().zip(bytes).position(|(found, expected)| found != expected) {
            None => Ok(()),
            Some(at) => {
                let what = "it does not match this node's Raft log";
                Err(StorageError::corrupt(&self.shared.files.path(file), offset + at as u64, what))
            }
        }
    }

    /// When replay reaches the recovery point, checks that the root equals the stored one.
    fn leave_replay(&mut self) -> Result<(), StorageError> {
        if self.replay_lengths.is_empty() || self.is_replaying() {
            return Ok(());
        }

        if self.size() == self.replay_size && self.root() != self.replay_root {
            let path = self.shared.files.dir.join(super::current::CURRENT_FILE);
            let (root, stored) = (self.root(), self.replay_root);
            let what = format!("it has root {stored}, but replaying this node's log gives {root}");
            return Err(StorageError::corrupt(&path, 0, what));
        }

        if self.size() > self.replay_size {
            self.replay_lengths.clear();
        }
        Ok(())
    }

    fn take_background_sync(&mut self) -> Option<BackgroundSync> {
        if self.unsynced < BACKGROUND_SYNC_BYTES {
            return None;
        }
        self.unsynced = 0;
        Some(BackgroundSync { shared: Arc::clone(&self.shared) })
    }
}

/// Closes the segment of reports if the next leaf begins a new period.
pub(super) fn enter_leaf(cursors: &mut Cursors, last_stub: &mut Option<Stub>, next: &[u8; Stub::LENGTH]) {
    let Ok(next) = Stub::decode(next) else { return };
    if last_stub.replace(next).is_some_and(|previous| closes_reports(&previous, &next)) {
        *cursors.records(retention::CLASS) = cursors.reports().closed();
    }
}

/// Checks the preconditions of `gather`.
fn validate_batch(batch: &AppendBatch<'_>) -> Result<(), StorageError> {
    for leaf in batch.leaves {
        let known = leaf.admission.is_none_or(|number| (number as usize) < batch.admissions.len());
        if !known || leaf.position > u32::from(u16::MAX) {
            let (admission, position) = (leaf.admission, leaf.position);
            let what =
                format!("a leaf at position {position} of admission {admission:?}: the batch has none");
            return Err(StorageError::refused(what));
        }

        if leaf.stub[3] & 0b111 != leaf.class.number() {
            return Err(StorageError::refused("a leaf's class is not the one in its stub"));
        }
    }

    Ok(())
}

pub(super) fn length(bytes: usize) -> u32 {
    u32::try_from(bytes).expect("what a batch of 1 MiB holds is far below 4 GiB")
}
