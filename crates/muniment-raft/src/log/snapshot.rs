//! What openraft calls a snapshot: a node's newest derived point.

use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};

use muniment_core::{Hash, TreeSize};
use muniment_ledger::Ledger;
use muniment_store::StorageError;
use muniment_store::disk::Disk;
use muniment_store::install::Fetched;
use muniment_store::ledger::{SyncPoint, View};
use muniment_store::manifest::Manifest;
use openraft::impls::EmptyNode;

use crate::log::codec::{self, CodecError};
use crate::log::type_config::{RaftLogId, RaftLogLeader, RaftStoredMembership};

/// What a snapshot covers.
pub(crate) type RaftSnapshotMeta = openraft::storage::SnapshotMeta<RaftLogLeader, u64, EmptyNode>;
/// A snapshot in openraft's sense.
pub(crate) type RaftSnapshot = openraft::storage::Snapshot<RaftLogLeader, u64, EmptyNode, SnapshotData>;

/// The files of a derived point.
#[derive(Clone, Debug)]
pub struct SnapshotData(pub(crate) SnapshotFiles);

#[derive(Clone, Debug)]
pub(crate) enum SnapshotFiles {
    /// Where they lie: another node's, or this one's own. Installing them reads and checks every byte first.
    Lying {
        disk: Arc<dyn Disk>,
        ledger_dir: PathBuf,
        /// Leaves and root: what is installed must be just that.
        expected: (TreeSize, Hash),
    },
    /// Fetched from members and checked; installed once.
    Fetched(Arc<Mutex<Option<FetchedPoint>>>),
}

/// Another member's derived point, checked and not yet installed.
#[derive(Debug)]
pub(crate) struct FetchedPoint {
    pub(crate) files: Fetched,
    /// What their world dump was restored to for the check.
    pub(crate) state: Ledger,
}

impl SnapshotData {
    pub(crate) fn fetched(fetched: FetchedPoint) -> Self {
        Self(SnapshotFiles::Fetched(Arc::new(Mutex::new(Some(fetched)))))
    }
}

/// Which sync points openraft gets to see as snapshots.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SnapshotPoints {
    /// Derived points whose leaf is in the ledger.
    Derived,
    /// Every one: a storage without a Raft around it has nobody to sign.
    Every,
}

/// What Raft wants back with a sync point: its log id in full, and the membership as of then.
pub(crate) fn encode_raft_state(log_id: &RaftLogId, membership: &RaftStoredMembership) -> Vec<u8> {
    let mut bytes = codec::encode_log_id(log_id);
    bytes.extend_from_slice(&codec::encode_stored_membership(membership));
    bytes
}

/// Reads what [`encode_raft_state`] wrote.
pub(crate) fn decode_raft_state(
    bytes: &[u8],
) -> Result<(Option<RaftLogId>, RaftStoredMembership), CodecError> {
    let Some((log_id, membership)) = bytes.split_at_checked(codec::LOG_ID_LENGTH) else {
        return Ok((None, RaftStoredMembership::default()));
    };
    Ok((Some(codec::decode_log_id(log_id)?), codec::decode_stored_membership(membership)?))
}

/// The snapshot as openraft sees it: the newest derived point, which others may take over and behind which the log may
/// go. Cheap to clone.
#[derive(Clone)]
pub(crate) struct CurrentSnapshot {
    points: SnapshotPoints,
    disk: Arc<dyn Disk>,
    ledger_dir: PathBuf,
    newest: Arc<Mutex<Option<RaftSnapshot>>>,
}

impl CurrentSnapshot {
    /// None yet, of the files in `ledger_dir`.
    pub(crate) fn new(points: SnapshotPoints, disk: Arc<dyn Disk>, ledger_dir: PathBuf) -> Self {
        Self { points, disk, ledger_dir, newest: Arc::default() }
    }

    /// Takes what the files hold after they were opened.
    pub(crate) fn open(&self, files: &View) -> Result<(), CodecError> {
        match self.points {
            SnapshotPoints::Derived => files.derived_point().map_or(Ok(()), |point| self.set(&point)),
            SnapshotPoints::Every => self.set(&files.sync_point()),
        }
    }

    /// Takes a new sync point, if every one counts.
    pub(crate) fn note_sync_point(&self, point: &SyncPoint) -> Result<(), CodecError> {
        match self.points {
            SnapshotPoints::Derived => Ok(()),
            SnapshotPoints::Every => self.set(point),
        }
    }

    /// Takes over a point that is durable.
    pub(crate) fn set(&self, point: &SyncPoint) -> Result<(), CodecError> {
        let (last_log_id, last_membership) = decode_raft_state(&point.membership)?;
        let newest = RaftSnapshot {
            meta: RaftSnapshotMeta { last_log_id, last_membership },
            snapshot: SnapshotData(SnapshotFiles::Lying {
                disk: Arc::clone(&self.disk),
                ledger_dir: self.ledger_dir.clone(),
                expected: (point.size, point.root),
            }),
        };
        *self.newest.lock().unwrap_or_else(PoisonError::into_inner) = Some(newest);
        Ok(())
    }

    /// A snapshot from before the first entry.
    pub(crate) fn of_nothing(&self) -> RaftSnapshot {
        let snapshot = SnapshotData(SnapshotFiles::Lying {
            disk: Arc::clone(&self.disk),
            ledger_dir: self.ledger_dir.clone(),
            expected: (TreeSize(0), Hash([0; 32])),
        });
        RaftSnapshot { meta: RaftSnapshotMeta::default(), snapshot }
    }

    /// Insists on something to show for what led to the beginning of the log, behind `purged`: openraft does not start without. Where the derived
    /// point is lost, this node's own position has to do; no files go with it, and others get nothing from it.
    pub(crate) fn insist_on_start(&self, purged: Option<RaftLogId>, own: RaftSnapshotMeta) {
        if self.snapshot().and_then(|point| point.meta.last_log_id) < purged {
            let stand_in = RaftSnapshot { meta: own, ..self.of_nothing() };
            *self.newest.lock().unwrap_or_else(PoisonError::into_inner) = Some(stand_in);
        }
    }

    /// Whether openraft sees a point that no files go with: another one is needed.
    pub(crate) fn is_stand_in(&self) -> bool {
        let files = self.snapshot().map(|point| point.snapshot.0);
        matches!(files, Some(SnapshotFiles::Lying { expected: (TreeSize(0), _), .. }))
    }

    /// The disk that the files lie on.
    pub(crate) fn disk(&self) -> Arc<dyn Disk> {
        Arc::clone(&self.disk)
    }

    /// What the newest derived point has, for a peer.
    pub(crate) fn manifest(&self) -> Result<Manifest, StorageError> {
        Manifest::describe_derived(&*self.disk, &self.ledger_dir)
    }

    /// The newest sync point; `None` while nothing was applied.
    pub(crate) fn snapshot(&self) -> Option<RaftSnapshot> {
        self.even_empty().filter(|snapshot| snapshot.meta.last_log_id.is_some())
    }

    /// The newest sync point, be it that of an empty ledger.
    pub(crate) fn even_empty(&self) -> Option<RaftSnapshot> {
        self.newest.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}
