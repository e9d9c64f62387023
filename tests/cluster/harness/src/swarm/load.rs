//! Runs that measure performance without the nemesis. Every node but one follower has a client, which submits
//! one record after another and waits for COSIGNED.

use std::sync::Arc;
use std::time::Duration;

use muniment_core::{NodeId, TreeSize};
use muniment_raft::{NodeState, Wait};
use openraft::AsyncRuntime as _;
use parking_lot::Mutex;

use crate::ledger::submission;
use crate::random::Random;
use crate::runtime::SimRuntime;
use crate::swarm::bounded::bounded;
use crate::swarm::cluster::SimCluster;
use crate::swarm::disk_inspection;
use crate::swarm::final_state::FinalState;
use crate::swarm::machine::{now, sleep};
use crate::swarm::setup::Setup;

const ELECTION_WAIT: Duration = Duration::from_secs(2);
/// A client's pause after a response.
const PAUSE: Duration = Duration::from_millis(3);

/// The parameters of a load run.
#[derive(Clone)]
pub struct Load {
    /// The cluster.
    pub setup: Setup,
    /// How long clients submit.
    pub duration: Duration,
    /// How long one follower's apply worker stalls, starting a second after the clients. That follower has no
    /// client, even in a run without a stall.
    pub apply_stall: Duration,
}

/// What was measured.
#[derive(Debug)]
pub struct Measured {
    /// The intervals between cosigned checkpoints at the leader, ascending.
    pub between_cosigned: Vec<Duration>,
    /// The latencies from submission to acknowledgement, ascending.
    pub acknowledged_after: Vec<Duration>,
    /// The follower's largest lag, in leaves.
    pub behind: u64,
    /// Nodes that did not run at the end.
    pub not_running: Vec<NodeId>,
    /// The final contents of the disks.
    pub end: FinalState,
    /// An error text for each disk that could not be read.
    pub unreadable: Vec<String>,
}

impl Load {
    /// Runs it from a seed.
    ///
    /// # Errors
    /// If the run does not finish.
    pub fn run(&self, seed: u64) -> Result<Measured, String> {
        let load = self.clone();
        bounded(seed, move || load.measure(seed)).result?
    }

    async fn measure(self, seed: u64) -> Result<Measured, String> {
        let cluster = SimCluster::new(self.setup.clone(), &Random::new(seed));
        if !cluster.bootstrap().await {
            return Err("the ledger does not begin".to_owned());
        }
        sleep(ELECTION_WAIT).await;
        let (leader, _) = cluster.leaders().first().copied().ok_or("nobody leads")?;
        let stalled = cluster.nodes().into_iter().rfind(|node| *node != leader).ok_or("nobody follows")?;
        let latencies = Arc::new(Mutex::new(Vec::new()));
        for node in cluster.nodes().into_iter().filter(|node| *node != stalled) {
            drop(SimRuntime::spawn(client(Arc::clone(&cluster), node, Arc::clone(&latencies))));
        }
        let (machine, apply_stall) = (cluster.machine(stalled), self.apply_stall);
        drop(SimRuntime::spawn(async move {
            sleep(Duration::from_secs(1)).await;
            machine.stall_apply(!apply_stall.is_zero());
            sleep(apply_stall).await;
            machine.stall_apply(false);
        }));
        let (mut between_cosigned, behind) = watch(&cluster, leader, stalled, now() + self.duration).await;
        between_cosigned.sort_unstable();
        let mut acknowledged_after = std::mem::take(&mut *latencies.lock());
        acknowledged_after.sort_unstable();
        let runs = |node: &NodeId| {
            cluster.handle(*node).is_some_and(|handle| handle.status().state == NodeState::Running)
        };
        let not_running = cluster.nodes().into_iter().filter(|node| !runs(node)).collect();
        let (end, unreadable) = disk_inspection::examine(&cluster).await;
        Ok(Measured { between_cosigned, acknowledged_after, behind, not_running, end, unreadable })
    }
}

/// Submits until its node is stopped.
async fn client(cluster: Arc<SimCluster>, node: NodeId, latencies: Arc<Mutex<Vec<Duration>>>) {
    let ledger_id = cluster.bureaus.founding.ledger_id();
    let number = cluster.bureaus.bureau_of(node).0;
    for serial in 0.. {
        let Some(handle) = cluster.handle(node) else { return };
        let began = now();
        let at = cluster.machine(node).wall_clock();
        let one = submission(&ledger_id, number, serial, 1, at, Wait::Cosigned);
        match handle.submit_local(one).await {
            Ok(_) => latencies.lock().push(now() - began),
            Err(_) if handle.status().state == NodeState::Stopped => return,
            Err(_) => {}
        }
        sleep(PAUSE).await;
    }
}

/// Measures the intervals between cosigned checkpoints, to a millisecond, and the follower's largest lag.
async fn watch(
    cluster: &SimCluster,
    leader: NodeId,
    follower: NodeId,
    end: Duration,
) -> (Vec<Duration>, u64) {
    let sizes = |node| {
        let status = cluster.handle(node).map(|handle| handle.status());
        status.map_or((TreeSize(0), TreeSize(0)), |status| (status.size, status.cosigned_size))
    };
    let (mut between, mut behind) = (Vec::new(), 0);
    let mut last = (now(), sizes(leader).1);
    while now() < end {
        sleep(Duration::from_millis(1)).await;
        let (size, cosigned) = sizes(leader);
        behind = behind.max(size.0.saturating_sub(sizes(follower).0.0));
        if cosigned != last.1 {
            between.push(now() - last.0);
            last = (now(), cosigned);
        }
    }
    (between, behind)
}

/// The 99th percentile of sorted values.
#[must_use]
pub fn p99(ascending: &[Duration]) -> Duration {
    ascending.get(ascending.len().saturating_sub(1) * 99 / 100).copied().unwrap_or_default()
}
