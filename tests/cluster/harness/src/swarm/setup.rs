//! The configuration of a simulated cluster.

use std::sync::Arc;
use std::time::Duration;

use muniment_core::{NodeId, RulesVersion, Suite};
use muniment_raft::{Limits, Notary, OwnState, Timings};
use muniment_state_machine::judge::Rules;

use crate::swarm::machine::Machine;
use crate::swarm::machine_disk::Flushing;

/// The bytes that nodes keep free on their disks: enough for a few state dumps.
pub(crate) const RESERVE: u64 = 1024 * 1024;

/// The rules of a machine's node.
pub type RulesOf = fn(&Arc<Machine>) -> Arc<dyn Rules>;

/// The configuration of a cluster.
#[derive(Clone)]
pub struct Setup {
    /// Founding members, each with one voter.
    pub voters: u32,
    /// Hash suite.
    pub suite: Suite,
    /// The rules version of the founding file.
    pub first_rules: RulesVersion,
    /// Which flushes reach the disks.
    pub flushing: Flushing,
    /// Whether a crash loses everything unsynced in the Raft log. Otherwise the seed decides what survives.
    pub loses_unsynced_log: bool,
    /// The rules of a machine's node, if not this build's own.
    pub rules: Option<RulesOf>,
    /// The notary of a node.
    pub notary: fn(NodeId) -> Arc<dyn Notary>,
    /// The nodes' timings.
    pub timings: Timings,
    /// The nodes' limits.
    pub limits: Limits,
    /// Whether the nodes spill at 4 KiB, clients also write licences, and reads of the object stores fail.
    /// Node 1 keeps its state in memory, for comparison.
    pub spills: bool,
    /// Least delay of a message, one way.
    pub network_delay: Duration,
    /// How long a flush of the Raft log takes.
    pub flush: Duration,
}

impl Setup {
    /// An honest cluster on a local network.
    #[must_use]
    pub fn honest(voters: u32) -> Self {
        Self {
            voters,
            suite: Suite::Blake3,
            first_rules: RulesVersion::NEWEST,
            flushing: Flushing::Honest,
            loses_unsynced_log: false,
            rules: None,
            notary: |_| Arc::new(OwnState),
            timings: timings(),
            limits: limits(),
            spills: false,
            network_delay: Duration::from_micros(250),
            flush: Duration::from_micros(300),
        }
    }
}

impl Setup {
    /// Members that purge their logs as early as possible. A second or two offline requires a snapshot.
    #[must_use]
    pub fn purging(voters: u32) -> Self {
        let honest = Self::honest(voters);
        let limits = Limits {
            log_segment_bytes: 32 * 1024,
            log_keep_bytes: 0,
            derived_leaves: 100,
            world_dump_bytes: 64 * 1024,
            ..honest.limits
        };
        let timings = Timings { derive_again: Duration::from_secs(1), ..honest.timings };
        Self { limits, timings, ..honest }
    }
}

/// LAN timings, with recovery points and state dumps frequent enough to occur in a short run.
fn timings() -> Timings {
    Timings {
        submit: Duration::from_secs(5),
        recovery_point: Duration::from_secs(1),
        state_dump: Duration::from_secs(3),
        ..Timings::lan()
    }
}

/// Small files, since a simulated flush copies them.
fn limits() -> Limits {
    const KIB: u64 = 1024;
    Limits {
        queued_bytes_max: 64 * KIB,
        disk_reserve_bytes: RESERVE,
        recovery_point_bytes: 256 * KIB,
        world_dump_bytes: 1024 * KIB,
        log_segment_bytes: 256 * KIB,
        ..Limits::default()
    }
}
