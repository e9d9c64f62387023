//! The options with which a node is started.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use muniment_core::NodeId;
use muniment_core::cosignature::{CosigningKey, LogKey};
use muniment_core::keys::SigningKey;
use muniment_core::roster::Roster;
use muniment_state_machine::judge::Rules;
use muniment_storage::disk::Disk;
use muniment_storage::ledger::CheckpointAges;
use muniment_storage::raft_log;

use crate::bureau_rates::RateLimits;
use crate::notary::Notary;
use crate::peers::transport::Transport;

/// Everything needed to start a node.
pub struct Options<R> {
    /// The runtime, clock and workers.
    pub environment: R,
    /// The disk under `data_dir`.
    pub disk: Arc<dyn Disk>,
    /// The node's own directory, `<data>`. Its identity file names the node.
    pub data_dir: PathBuf,
    /// A roster that has this node, such as a founder's founding file. The node adds what it has stored.
    pub roster: Roster,
    /// This node.
    pub node_id: NodeId,
    /// Generated when the node's directory was created. A different value means a different directory.
    pub incarnation: u64,
    /// Its keys; they belong to its node id and are never copied.
    pub keys: NodeKeys,
    /// Its side of the network.
    pub transport: Arc<dyn Transport>,
    /// Forms checkpoints from the node's state: [`crate::OwnState`], except in tests of a dishonest node.
    pub notary: Arc<dyn Notary>,
    /// Rules that replace this build's own, for tests of rules that fail.
    pub rules: Option<Arc<dyn Rules>>,
    /// Identifies this build. An entry that has crashed one build is tried again by another.
    pub build: &'static str,
    /// Intervals and timeouts.
    pub timings: Timings,
    /// Size and rate limits.
    pub limits: Limits,
}

/// A node's secret keys.
#[derive(Clone, Debug)]
pub struct NodeKeys {
    /// Signs admissions and state digests.
    pub admission: SigningKey,
    /// Cosigns checkpoints.
    pub cosigning: CosigningKey,
    /// The log key of a sha256 ledger; none in other suites.
    pub log: Option<LogKey>,
}

/// The intervals and timeouts of one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Timings {
    /// The interval between heartbeats. It must exceed a round trip plus a flush.
    pub heartbeat: Duration,
    /// Shortest election timeout.
    pub election_min: Duration,
    /// Longest election timeout; also the leader's lease.
    pub election_max: Duration,
    /// The submission timeout, including all retries.
    pub submit: Duration,
    /// The timeout of a request to a peer.
    pub peer_call: Duration,
    /// Longest time between seal marks while the tree grows.
    pub seal_interval: Duration,
    /// Shortest time between seal marks while a submitter waits for `COSIGNED`.
    pub seal_interval_min: Duration,
    /// Longest time that a change waits for a recovery point.
    pub recovery_point: Duration,
    /// Longest time that a change waits for a state dump.
    pub state_dump: Duration,
    /// The delay before another snapshot mark, if the last one led to no derived leaf.
    pub derive_again: Duration,
    /// The period in which all evidence files are checked once.
    pub scrub: Duration,
    /// How long checkpoint notes are kept, measured by their own timestamps and not by the node's clock.
    pub checkpoints: CheckpointAges,
}

impl Timings {
    /// For members at one site: heartbeat 100 ms, election 400 to 500 ms.
    #[must_use]
    pub const fn lan() -> Self {
        Self {
            heartbeat: Duration::from_millis(100),
            election_min: Duration::from_millis(400),
            election_max: Duration::from_millis(500),
            submit: Duration::from_secs(10),
            peer_call: Duration::from_secs(1),
            seal_interval: Duration::from_millis(200),
            seal_interval_min: Duration::from_millis(5),
            recovery_point: Duration::from_secs(10),
            state_dump: Duration::from_secs(60),
            derive_again: Duration::from_secs(60),
            scrub: Duration::from_secs(7 * 24 * 60 * 60),
            checkpoints: CheckpointAges::DEFAULT,
        }
    }

    /// Members up to 100 ms of round trip apart: heartbeat 150 ms, election 600 to 750 ms.
    #[must_use]
    pub const fn wan() -> Self {
        Self {
            heartbeat: Duration::from_millis(150),
            election_min: Duration::from_millis(600),
            election_max: Duration::from_millis(750),
            ..Self::lan()
        }
    }
}

/// The limits of one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Limits {
    /// Bytes of committed entries not yet applied here, above which submissions get `OVERLOADED`.
    pub unapplied_bytes_max: u64,
    /// Bytes of entries queued for apply, above which further ones stay in the log until apply reaches them.
    pub queued_bytes_max: u64,
    /// Bytes of submissions waiting here, above which further ones get `OVERLOADED`.
    pub waiting_bytes_max: u64,
    /// How long the oldest seal mark may wait for this node's signature before submissions get `OVERLOADED`.
    pub seal_lag_max: Duration,
    /// Bytes of disk that are kept free. Below that, submissions get `STORAGE_FULL`.
    pub disk_reserve_bytes: u64,
    /// Bytes applied between recovery points.
    pub recovery_point_bytes: u64,
    /// Bytes applied between state dumps.
    pub world_dump_bytes: u64,
    /// The memory of changed objects at which they move to the object store.
    pub spill_bytes: u64,
    /// Leaves between certified snapshots. A state with an object store may need more.
    pub derived_leaves: u64,
    /// Record bytes between certified snapshots.
    pub derived_bytes: u64,
    /// Bytes of Raft log kept even though the newest state dump and snapshot cover them.
    pub log_keep_bytes: u64,
    /// The least bytes of log that a leader keeps while an absent member would catch up faster by snapshot.
    pub short_log_bytes: u64,
    /// The most bytes of Raft log kept for a member that is fetching the snapshot before them, unless that
    /// snapshot's state dump is larger.
    pub log_keep_for_peer_bytes: u64,
    /// Bytes of one Raft log segment.
    pub log_segment_bytes: u64,
    /// Each bureau's rate limits while this node leads. Above them, submissions get `RATE_LIMITED`.
    pub bureau_rates: RateLimits,
}

impl Limits {
    /// The half of the disk reserve that is left to finish the accepted entries. No optional file may take it.
    pub(crate) const fn keep_free_bytes(&self) -> u64 {
        self.disk_reserve_bytes / 2
    }

    pub(crate) fn log_options(&self) -> raft_log::Options {
        raft_log::Options {
            segment_bytes: self.log_segment_bytes,
            keep_free_bytes: self.keep_free_bytes(),
            ..raft_log::Options::default()
        }
    }
}

impl Default for Limits {
    fn default() -> Self {
        const MIB: u64 = 1024 * 1024;
        Self {
            unapplied_bytes_max: 32 * MIB,
            queued_bytes_max: 64 * MIB,
            waiting_bytes_max: 64 * MIB,
            seal_lag_max: Duration::from_secs(10),
            disk_reserve_bytes: 256 * MIB,
            recovery_point_bytes: 64 * MIB,
            world_dump_bytes: 512 * MIB,
            spill_bytes: muniment_object_store::SPILL_BYTES,
            derived_leaves: 1 << 20,
            derived_bytes: 1024 * MIB,
            log_keep_bytes: 1024 * MIB,
            short_log_bytes: 16 * MIB,
            log_keep_for_peer_bytes: 8 * 1024 * MIB,
            log_segment_bytes: 64 * MIB,
            bureau_rates: RateLimits::default(),
        }
    }
}
