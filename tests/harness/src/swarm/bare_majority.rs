//! A ledger must go on with any majority, also with one that includes members who were away.
//!
//! A run that heals all members before it asks for a write can't see where that fails: whoever waits for something that only an absent member has,
//! gets it from that member in the end. So here a minority is away for a while, and when it comes back another one goes and stays away.

use std::ops::Range;
use std::time::Duration;

use muniment_core::NodeId;
use muniment_core::members::quorum;
use muniment_raft::Wait;

use crate::random::Random;
use crate::swarm::history::Event;
use crate::swarm::landed::FaultKind;
use crate::swarm::machine::{now, sleep};
use crate::swarm::workload::{Sender, Way};

/// How long a majority may take from its last start to a write.
const WRITES_WITHIN: Duration = Duration::from_secs(20);
/// Between two tries of that write.
const AGAIN: Duration = Duration::from_millis(200);

/// Exchanges one absent minority for another.
pub struct BareMajority {
    /// The cluster, and the way to write to it.
    pub sender: Sender,
    /// Draws.
    pub random: Random,
}

impl BareMajority {
    /// Leaves the second minority off. A majority that writes nothing is noted as [`Event::Stopped`].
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
        self.start(majority).await;
        // While files are fetched, and just after they were put in place.
        for _ in 0..self.random.below(4) {
            self.wait(0..3_000).await;
            let victim = *self.random.pick(majority).expect("a majority has members");
            self.cut_power(&[victim]);
            self.start(majority).await;
        }
        // Of five members three commit, and it takes four to cosign.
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
            if self.sender.send(submission, node, Way::Local, wait).await.is_some() {
                return true;
            }
            sleep(AGAIN).await;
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
