//! Faults timed to catch a node that acknowledges or votes before it has flushed. The random nemesis hits
//! these moments once in thousands of runs. A correct node tolerates them like any other fault.

use std::sync::Arc;
use std::time::Duration;

use muniment_core::NodeId;

use crate::random::Random;
use crate::swarm::cluster::SimCluster;
use crate::swarm::history::Event;
use crate::swarm::landed::FaultKind;
use crate::swarm::machine::{now, sleep};

/// The time between checks for the trigger. It is shorter than any message delay.
const POLL_INTERVAL: Duration = Duration::from_micros(100);

/// Waits for a trigger, and then injects a fault.
pub struct TimedFaults {
    /// The cluster under test.
    pub cluster: Arc<SimCluster>,
    /// The source of random choices.
    pub random: Random,
    /// When to stop.
    pub end: Duration,
}

impl TimedFaults {
    /// Cuts the power of all nodes just after a client receives an acknowledgement. The record is lost unless
    /// it was durable on a majority.
    pub async fn cut_all_after_acknowledging(mut self) {
        self.wait(500..3_000).await;
        let events = self.cluster.history(|history| history.events.len());
        let is_acknowledged =
            || self.cluster.history(|history| history.is_acknowledged_after(events)).then_some(());
        if self.until(is_acknowledged).await.is_none() {
            return;
        }
        let nodes = self.cluster.nodes();
        self.cut_power(&nodes);
        self.cluster.note(Event::Fault("power cut everywhere after an acknowledgement".to_owned()));
        self.wait(50..400).await;
        self.start(&nodes).await;
    }

    /// Just after an election, cuts the voters' power and isolates the new leader. After their restart, the
    /// voters elect another leader, in a Raft term that the isolated one does not hear of.
    pub async fn cut_voters_after_election(mut self) {
        self.wait(100..900).await;
        let nodes = self.cluster.nodes();
        let Some((old, old_term)) = self.until(|| self.cluster.leaders().first().copied()).await else {
            return;
        };
        self.cluster.cut_power(old);
        let elected = || self.cluster.leaders().into_iter().find(|(_, raft_term)| *raft_term > old_term);
        let Some((new, raft_term)) = self.until(elected).await else { return };
        self.cluster.observe();
        let others: Vec<NodeId> = nodes.into_iter().filter(|node| *node != new).collect();
        self.cut_power(&others);
        let links: Vec<_> = others.iter().flat_map(|node| [(new, *node), (*node, new)]).collect();
        self.cluster.links.change(|faults| faults.cut.extend(&links));
        self.cluster.note(Event::Fault(format!("{new} alone after its election in term {raft_term}")));
        self.wait(50..400).await;
        // Otherwise they would wait for the isolated leader.
        self.cluster.confirm_disks(true);
        self.start(&others).await;
        let next = || self.cluster.leaders().into_iter().find(|(node, _)| *node != new);
        self.until(next).await;
        self.wait(1..20).await;
        self.cluster.links.change(|faults| faults.cut.retain(|link| !links.contains(link)));
    }

    fn cut_power(&self, nodes: &[NodeId]) {
        for node in nodes {
            if self.cluster.cut_power(*node) {
                self.cluster.landed.note(FaultKind::PowerCut);
            }
        }
    }

    async fn start(&self, nodes: &[NodeId]) {
        for node in nodes {
            self.cluster.start(*node).await;
        }
    }

    async fn wait(&mut self, milliseconds: std::ops::Range<u64>) {
        let milliseconds = self.random.within(milliseconds);
        sleep(Duration::from_millis(milliseconds)).await;
    }

    /// Polls until `probe` returns a value. Returns `None` if the time runs out first.
    async fn until<T>(&self, probe: impl Fn() -> Option<T>) -> Option<T> {
        while now() < self.end {
            if let Some(found) = probe() {
                return Some(found);
            }
            sleep(POLL_INTERVAL).await;
        }
        None
    }
}
