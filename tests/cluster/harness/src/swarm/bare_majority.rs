//! Tests that a ledger makes progress with any majority, even one that includes members that were offline.
//!
//! A run that heals all members before it writes cannot detect this: a node that waits for data that only an
//! offline member has gets it in the end. So here a minority is offline for a while, and when it rejoins,
//! another minority goes offline and stays so. The operators of the rest therefore confirm their disks.

use std::ops::Range;
use std::time::Duration;

use muniment_core::NodeId;
use muniment_core::members::quorum;
use muniment_raft::Wait;

use crate::random::Random;
use crate::swarm::history::Event;
use crate::swarm::landed::FaultKind;
use crate::swarm::machine::{now, sleep};
use crate::swarm::workload::{SendMode, Sender};

/// The time allowed from the majority's last start to a successful write.
const WRITES_WITHIN: Duration = Duration::from_secs(20);
/// The pause between attempts at that write.
const RETRY_INTERVAL: Duration = Duration::from_millis(200);

/// Exchanges one absent minority for another.
pub struct BareMajority {
    /// The cluster, and the way to write to it.
    pub sender: Sender,
    /// The source of random choices.
    pub random: Random,
}

impl BareMajority {
    /// Runs the scenario, and leaves the second minority off. Records [`Event::Stopped`] if the majority
    /// cannot write.
    pub async fn run(mut self) {
        let mut members = self.sender.cluster.nodes();
        members.sort_by_cached_key(|_| self.random.next());
        let minority = (members.len() - 1) / 2;
        let (majority, leaving) = members.split_at(members.len() - minority);
        let away = usize::try_from(self.random.within(1..minority as u64 + 1)).expect("a small number");
        let (returning, staying) = majority.split_at(away);
        self.wait(100..1_000).await;
        self.cut_power(returning);
        self.wait(1_000..5_000).await;
        self.cut_power(leaving);
        if self.random.chance(50) {
            self.cut_power(staying);
        }
        self.sender.cluster.confirm_disks(true);
        self.start(majority).await;
        // Cut the power while a snapshot is being fetched, or just after it was installed.
        for _ in 0..self.random.below(4) {
            self.wait(0..3_000).await;
            let victim = *self.random.pick(majority).expect("a majority has members");
            self.cut_power(&[victim]);
            self.start(majority).await;
        }
        // With five members, three can commit, but four must cosign.
        let (signers, _) = quorum(u32::try_from(members.len()).expect("a small number"));
        let wait = if majority.len() as u64 >= signers.into() { Wait::Cosigned } else { Wait::Committed };
        let node = returning[0];
        if !self.writes(node, wait).await {
            let reason = format!("with only {majority:?} up, no write is {wait:?} within {WRITES_WITHIN:?}");
            self.sender.cluster.note(Event::Stopped { node, reason });
        }
    }

    async fn writes(&mut self, node: NodeId, wait: Wait) -> bool {
        let (submission, deadline) = (self.sender.make_one(node, &mut self.random), now() + WRITES_WITHIN);
        while now() < deadline {
            if self.sender.send(submission, node, SendMode::Local, wait).await.is_some() {
                return true;
            }
            sleep(RETRY_INTERVAL).await;
        }
        false
    }

    fn cut_power(&self, nodes: &[NodeId]) {
        let cluster = &self.sender.cluster;
        if nodes.iter().filter(|node| cluster.cut_power(**node)).count() > 0 {
            cluster.landed.note(FaultKind::PowerCut);
            cluster.note(Event::Fault(format!("power cut at {nodes:?}")));
        }
    }

    async fn start(&self, nodes: &[NodeId]) {
        for node in nodes {
            self.sender.cluster.start(*node).await;
        }
    }

    async fn wait(&mut self, milliseconds: Range<u64>) {
        sleep(Duration::from_millis(self.random.within(milliseconds))).await;
    }
}
