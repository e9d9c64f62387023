//! Rolls one stopped member's disk back to a random moment, while any of the others are down. No operator
//! confirms a disk.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use muniment_core::NodeId;

use crate::random::Random;
use crate::swarm::cluster::SimCluster;
use crate::swarm::history::Event;
use crate::swarm::landed::FaultKind;
use crate::swarm::machine::sleep;

/// Takes a snapshot of one member's disk, and later puts it back.
pub struct DiskRollback {
    /// The cluster under test.
    pub cluster: Arc<SimCluster>,
    /// The source of random choices.
    pub random: Random,
}

impl DiskRollback {
    /// Runs the scenario, and leaves the absent members to [`SimCluster::heal`].
    pub async fn run(mut self) {
        let mut others = self.cluster.nodes();
        others.sort_by_cached_key(|_| self.random.next());
        let Some(victim) = others.pop() else { return };
        let (uninformed, witnesses) = others.split_at(others.len() / 2);

        // A minority misses what the victim does after the snapshot. If it includes the leader, that is a vote too.
        self.wait(0..600).await;
        let is_snapshot_first = self.random.chance(50);
        let early_snapshot = is_snapshot_first.then(|| self.cluster.disk(victim).snapshot());
        self.wait(0..100).await;
        self.cut_power(uninformed);
        self.wait(0..900).await;
        let snapshot = early_snapshot.unwrap_or_else(|| self.cluster.disk(victim).snapshot());
        self.wait(0..1_200).await;

        // A witness that loses its power also forgets the victim's last acknowledgements.
        let stopped = self.some_of(witnesses, 80);
        self.cut_power(&stopped);
        self.cut_power(&[victim]);
        self.cluster.roll_back_disk(victim, snapshot);

        let mut returning =
            [self.some_of(uninformed, 85), self.some_of(witnesses, 35), vec![victim]].concat();
        returning.sort_by_cached_key(|_| self.random.next());
        for node in returning {
            self.cluster.start(node).await;
            self.wait(0..150).await;
        }

        // A witness may respond to the victim, and be gone again before it has passed its log on.
        self.wait(0..700).await;
        let leaving = self.some_of(witnesses, 50);
        self.cut_power(&leaving);
    }

    /// Picks each node with a chance of `percent`.
    fn some_of(&mut self, nodes: &[NodeId], percent: u64) -> Vec<NodeId> {
        nodes.iter().copied().filter(|_| self.random.chance(percent)).collect()
    }

    fn cut_power(&self, nodes: &[NodeId]) {
        for node in nodes {
            if self.cluster.cut_power(*node) {
                self.cluster.landed.note(FaultKind::PowerCut);
                self.cluster.note(Event::Fault(format!("power cut at {node}")));
            }
        }
    }

    async fn wait(&mut self, milliseconds: Range<u64>) {
        sleep(Duration::from_millis(self.random.within(milliseconds))).await;
    }
}
