//! openraft's snapshot, which is a node's newest certified snapshot.

use std::path::PathBuf;
use std::sync::Arc;

use muniment_core::{Hash, LogIndex, TreeSize};
use muniment_state_machine::Ledger;
use muniment_storage::StorageError;
use muniment_storage::disk::Disk;
use muniment_storage::install::Fetched;
use muniment_storage::ledger::{RecoveryPoint, View};
use muniment_storage::manifest::Manifest;
use parking_lot::Mutex;

use crate::log::codec::{self, CodecError};
use crate::log::type_config::{RaftLogId, RaftLogLeader, RaftMembership, RaftStoredMembership};

pub(crate) type RaftSnapshotMeta = openraft::storage::SnapshotMeta<RaftLogLeader, RaftMembership>;
pub(crate) type RaftSnapshot = openraft::storage::Snapshot<RaftLogLeader, RaftMembership, SnapshotData>;

/// The files of a snapshot.
#[derive(Clone, Debug)]
pub struct SnapshotData(pub(crate) SnapshotFiles);

#[derive(Clone, Debug)]
pub(crate) enum SnapshotFiles {
    /// Files in a directory, another node's or this one's. Installing them reads and checks every byte first.
    OnDisk {
        disk: Arc<dyn Disk>,
        ledger_dir: PathBuf,
        /// The size and root that the installed files must have.
        expected: (TreeSize, Hash),
    },
    /// Fetched from members and checked; installed once.
    Fetched(Arc<Mutex<Option<FetchedSnapshot>>>),
}

/// Another member's snapshot, checked and not yet installed.
#[derive(Debug)]
pub(crate) struct FetchedSnapshot {
    pub(crate) files: Fetched,
    /// The state that was restored from its dump for the check.
    pub(crate) state: Ledger,
}

impl SnapshotData {
    pub(crate) fn fetched(fetched: FetchedSnapshot) -> Self {
        Self(SnapshotFiles::Fetched(Arc::new(Mutex::new(Some(fetched)))))
    }
}

/// Which recovery points openraft sees as snapshots.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SnapshotMode {
    /// Certified snapshots whose derived leaf is in the ledger.
    Certified,
    /// All of them. This is for a storage without Raft, which has no members to sign.
    EveryRecoveryPoint,
}

/// Encodes the Raft state stored with a recovery point: its full log ID, and the membership at that entry.
pub(crate) fn encode_raft_state(log_id: &RaftLogId, membership: &RaftStoredMembership) -> Vec<u8> {
    let mut bytes = codec::encode_log_id(log_id);
    bytes.extend_from_slice(&codec::encode_stored_membership(membership));
    bytes
}

pub(crate) fn decode_raft_state(
    bytes: &[u8],
) -> Result<(Option<RaftLogId>, RaftStoredMembership), CodecError> {
    let Some((log_id, membership)) = bytes.split_at_checked(codec::LOG_ID_LENGTH) else {
        return Ok((None, RaftStoredMembership::default()));
    };
    Ok((Some(codec::decode_log_id(log_id)?), codec::decode_stored_membership(membership)?))
}

/// openraft's snapshot: the newest certified one. Others may install it, and the log up to it may be purged.
#[derive(Clone)]
pub(crate) struct CurrentSnapshot {
    mode: SnapshotMode,
    disk: Arc<dyn Disk>,
    ledger_dir: PathBuf,
    newest: Arc<Mutex<Option<RaftSnapshot>>>,
}

impl CurrentSnapshot {
    /// Starts without a snapshot, for the files in `ledger_dir`.
    pub(crate) fn new(mode: SnapshotMode, disk: Arc<dyn Disk>, ledger_dir: PathBuf) -> Self {
        Self { mode, disk, ledger_dir, newest: Arc::default() }
    }

    /// Takes the snapshot from newly opened files.
    pub(crate) fn open(&self, files: &View) -> Result<(), CodecError> {
        match self.mode {
            SnapshotMode::Certified => files.certified_snapshot().map_or(Ok(()), |point| self.set(&point)),
            SnapshotMode::EveryRecoveryPoint => self.set(&files.recovery_point()),
        }
    }

    /// Makes a new recovery point the snapshot, if the mode counts every one.
    pub(crate) fn note_recovery_point(&self, point: &RecoveryPoint) -> Result<(), CodecError> {
        match self.mode {
            SnapshotMode::Certified => Ok(()),
            SnapshotMode::EveryRecoveryPoint => self.set(point),
        }
    }

    /// Makes a durable recovery point the snapshot.
    pub(crate) fn set(&self, point: &RecoveryPoint) -> Result<(), CodecError> {
        let (last_log_id, last_membership) = decode_raft_state(&point.membership)?;
        let newest = RaftSnapshot {
            meta: RaftSnapshotMeta { last_log_id, last_membership },
            snapshot: SnapshotData(SnapshotFiles::OnDisk {
                disk: Arc::clone(&self.disk),
                ledger_dir: self.ledger_dir.clone(),
                expected: (point.size, point.root),
            }),
        };
        *self.newest.lock() = Some(newest);
        Ok(())
    }

    /// A snapshot from before the first entry.
    pub(crate) fn empty(&self) -> RaftSnapshot {
        let snapshot = SnapshotData(SnapshotFiles::OnDisk {
            disk: Arc::clone(&self.disk),
            ledger_dir: self.ledger_dir.clone(),
            expected: (TreeSize(0), Hash([0; 32])),
        });
        RaftSnapshot { meta: RaftSnapshotMeta::default(), snapshot }
    }

    /// Ensures that a snapshot covers the log up to `purged`, or openraft would not start. If the certified
    /// one is lost, uses a placeholder at this node's position, which has no files and cannot be offered.
    pub(crate) fn ensure_covers(&self, purged: Option<RaftLogId>, own: RaftSnapshotMeta) {
        if self.snapshot().and_then(|point| point.meta.last_log_id) < purged {
            let placeholder = RaftSnapshot { meta: own, ..self.empty() };
            *self.newest.lock() = Some(placeholder);
        }
    }

    /// Whether openraft's snapshot is a placeholder without files, so that a new one is needed.
    pub(crate) fn is_placeholder(&self) -> bool {
        let files = self.snapshot().map(|point| point.snapshot.0);
        matches!(files, Some(SnapshotFiles::OnDisk { expected: (TreeSize(0), _), .. }))
    }

    pub(crate) fn disk(&self) -> Arc<dyn Disk> {
        Arc::clone(&self.disk)
    }

    /// The manifest of the newest certified snapshot, for a peer.
    pub(crate) fn manifest(&self) -> Result<Manifest, StorageError> {
        Manifest::describe_snapshot(&*self.disk, &self.ledger_dir)
    }

    /// The current snapshot; `None` if there is none, or it covers no entry.
    pub(crate) fn snapshot(&self) -> Option<RaftSnapshot> {
        self.snapshot_or_empty().filter(|snapshot| snapshot.meta.last_log_id.is_some())
    }

    /// The current snapshot, even that of an empty ledger.
    pub(crate) fn snapshot_or_empty(&self) -> Option<RaftSnapshot> {
        self.newest.lock().clone()
    }

    pub(crate) fn index(&self) -> Option<LogIndex> {
        self.snapshot()?.meta.last_log_id.map(|log_id| LogIndex(log_id.index))
    }
}
