//! The nemesis, which injects one random fault after another.

use std::io::ErrorKind;
use std::sync::Arc;
use std::time::Duration;

use muniment_core::NodeId;
use muniment_raft::NodeState;
use muniment_storage::disk::Disk as _;
use tokio::sync::RwLock;

use crate::disk::{Fault, Operation};
use crate::random::Random;
use crate::swarm::cluster::SimCluster;
use crate::swarm::history::Event;
use crate::swarm::landed::FaultKind;
use crate::swarm::machine::{now, sleep};
use crate::swarm::setup::RESERVE;

/// How long a wiped member may take to rejoin, while no other fault is injected.
const REJOINED_WITHIN: Duration = Duration::from_secs(30);

/// Injects faults until its time is over.
pub struct Nemesis {
    /// The cluster under test.
    pub cluster: Arc<SimCluster>,
    /// The source of random choices.
    pub random: Random,
    /// Faults that may overlap share this lock, and the others take it exclusively. The value is whether a
    /// member has lost its Raft log in this run.
    pub fault_lock: Arc<RwLock<bool>>,
}

impl Nemesis {
    /// Injects faults until `end`. Undoes each one, except for what [`SimCluster::heal`] undoes.
    pub async fn run(mut self, end: Duration) {
        while now() < end {
            let pause = self.random.within(50..500);
            sleep(Duration::from_millis(pause)).await;
            let nodes = self.cluster.nodes();
            let Some(victim) = self.random.pick(&nodes).copied() else { return };
            let fault = self.random.below(15);
            if fault == 12 {
                self.wipe_disk(victim).await;
                continue;
            }
            if fault == 14 {
                self.lose_log(victim).await;
                continue;
            }
            let fault_lock = Arc::clone(&self.fault_lock);
            let _shared = fault_lock.read().await;
            match fault {
                0 | 1 => self.crash(&[victim]).await,
                2 => self.crash(&nodes).await,
                3 | 4 => self.crash_in_an_operation(victim).await,
                5 => self.isolate(victim).await,
                6 => self.cut_one_way(victim).await,
                7 => self.disturb_links().await,
                8 => self.skew_clock(victim).await,
                9 => self.slow_links_down().await,
                10 => self.fill_disk(victim).await,
                11 => self.fail_disk(victim).await,
                _ => self.stall_apply(victim).await,
            }
        }
    }

    fn note(&self, fault: String) {
        self.cluster.note(Event::Fault(fault));
    }

    async fn wait(&mut self, milliseconds: std::ops::Range<u64>) {
        let milliseconds = self.random.within(milliseconds);
        sleep(Duration::from_millis(milliseconds)).await;
    }

    async fn crash(&mut self, victims: &[NodeId]) {
        let cut: Vec<NodeId> = victims.iter().copied().filter(|node| self.cluster.cut_power(*node)).collect();
        if !cut.is_empty() {
            self.cluster.landed.note(FaultKind::PowerCut);
            self.note(format!("power cut at {cut:?}"));
        }
        self.wait(50..1_200).await;
        for node in victims {
            self.cluster.start(*node).await;
        }
    }

    async fn crash_in_an_operation(&mut self, victim: NodeId) {
        let operations = self.random.below(40);
        self.cluster.cut_power_after(victim, operations);
        self.wait(200..1_200).await;
        let in_an_operation = self.cluster.machine(victim).is_off();
        self.note(format!("power cut at {victim}, in a disk operation: {in_an_operation}"));
        if self.cluster.cut_power(victim) {
            self.cluster.landed.note(FaultKind::PowerCut);
        }
        self.wait(50..400).await;
        self.cluster.start(victim).await;
    }

    async fn isolate(&mut self, victim: NodeId) {
        let others: Vec<NodeId> = self.cluster.nodes().into_iter().filter(|node| *node != victim).collect();
        let links: Vec<_> = others.iter().flat_map(|node| [(victim, *node), (*node, victim)]).collect();
        self.cut(&links, format!("{victim} isolated"), 200..2_500).await;
    }

    async fn cut_one_way(&mut self, victim: NodeId) {
        let others: Vec<NodeId> = self.cluster.nodes().into_iter().filter(|node| *node != victim).collect();
        let Some(other) = self.random.pick(&others).copied() else { return };
        self.cut(&[(victim, other)], format!("cut from {victim} to {other}"), 200..2_500).await;
    }

    async fn cut(&mut self, links: &[(NodeId, NodeId)], fault: String, milliseconds: std::ops::Range<u64>) {
        self.note(fault);
        self.cluster.links.change(|faults| faults.cut.extend(links));
        self.wait(milliseconds).await;
        self.cluster.links.change(|faults| faults.cut.retain(|link| !links.contains(link)));
    }

    async fn disturb_links(&mut self) {
        let (loss_percent, delay_ms) = (self.random.below(31), self.random.below(60));
        self.note(format!("loss {loss_percent} %, delay {delay_ms} ms"));
        self.cluster.links.change(|faults| {
            faults.loss_percent = loss_percent;
            faults.delay = Duration::from_millis(delay_ms);
        });
        self.wait(300..2_000).await;
        self.cluster.links.change(|faults| {
            faults.loss_percent = 0;
            faults.delay = Duration::ZERO;
        });
    }

    async fn slow_links_down(&mut self) {
        let bytes_per_second = self.random.within(10_000..500_000);
        self.note(format!("links carry {bytes_per_second} bytes a second"));
        self.cluster.links.change(|faults| faults.bytes_per_second = Some(bytes_per_second));
        self.wait(300..3_000).await;
        self.cluster.links.change(|faults| faults.bytes_per_second = None);
    }

    /// Fills the node's disk, as another process might. The node must not exit while half of its reserve is
    /// free.
    async fn fill_disk(&mut self, victim: NodeId) {
        let room = self.random.below(2 * RESERVE);
        self.note(format!("disk of {victim} filled up to {room} bytes"));
        let disk = self.cluster.disk(victim);
        let may_end = room < RESERVE / 2;
        if may_end {
            self.cluster.allow_exit(victim);
        }
        disk.leave_room(room);
        self.wait(200..2_500).await;
        disk.set_capacity(u64::MAX);
        if may_end {
            self.cluster.start_again(victim).await;
        }
    }

    async fn fail_disk(&mut self, victim: NodeId) {
        let operations = [Operation::Name, Operation::Write, Operation::SyncData, Operation::SyncDir];
        let Some(operation) = self.random.pick(&operations).copied() else { return };
        self.note(format!("{operation:?} fails at {victim}"));
        self.cluster.allow_exit(victim);
        let disk = self.cluster.disk(victim);
        let at = disk.operations() + 1 + self.random.below(40);
        disk.inject(Fault::Fail { at, operation, error: ErrorKind::Other });
        self.wait(200..1_200).await;
        disk.clear_faults();
        self.cluster.start_again(victim).await;
    }

    /// Replaces the node's disk with an empty one, and may cut its power again before it has rejoined. The
    /// other members have been up for a while, so they remember its votes, acknowledged entries and
    /// signatures (`docs/internals/consensus.md`).
    async fn wipe_disk(&mut self, victim: NodeId) {
        let fault_lock = Arc::clone(&self.fault_lock);
        let _exclusive = fault_lock.write().await;
        self.wait(800..1_200).await;
        if !self.all_run_with(victim) {
            return;
        }
        self.note(format!("{victim} has an empty disk"));
        self.cluster.allow_exit(victim);
        self.cluster.cut_power(victim);
        self.cluster.replace_disk(victim);
        self.cluster.start(victim).await;
        for _ in 0..self.random.below(4) {
            self.wait(0..3_000).await;
            self.cluster.cut_power(victim);
            self.cluster.start(victim).await;
        }
        let deadline = now() + REJOINED_WITHIN;
        let is_missed = |nemesis: &Self| nemesis.cluster.nodes().contains(&victim) && !nemesis.runs(victim);
        while is_missed(self) && now() < deadline {
            self.wait(50..100).await;
        }
        if is_missed(self) {
            let reason = "with an empty disk it does not come back".to_owned();
            self.cluster.note(Event::Stopped { node: victim, reason });
        }
        self.cluster.start_again(victim).await;
    }

    /// Damages the newest segment of the node's Raft log, or removes the log. This happens once in a run,
    /// because the others can make up for only one log. Further faults may hit the member before it recovers.
    async fn lose_log(&mut self, victim: NodeId) {
        let fault_lock = Arc::clone(&self.fault_lock);
        let mut has_lost_log = fault_lock.write().await;
        self.wait(800..1_200).await;
        if *has_lost_log || !self.all_run_with(victim) {
            return;
        }
        self.cluster.cut_power(victim);
        let (disk, data) = (self.cluster.disk(victim), self.cluster.data_dir());
        let log = data.join("raft");
        disk.restart(self.random.next());
        let segments = disk.list(&log).unwrap_or_default().into_iter().map(|entry| entry.name);
        let Some(newest) = segments.filter(|name| name.ends_with(".log")).max() else { return };
        // Choose a byte in the segment's header or first frames.
        let byte = usize::try_from(self.random.below(100)).expect("a small number");
        let lost = if self.random.below(2) == 0 {
            disk.flip(&log.join(&newest), byte, 0x20)
        } else {
            disk.remove_dir_all(&log).and_then(|()| disk.sync_dir(data))
        };
        *has_lost_log = true;
        if lost.is_ok() {
            self.cluster.note_lost_log(victim);
        }
        self.note(format!("the Raft log of {victim} is lost: {lost:?}"));
        self.cluster.start(victim).await;
    }

    /// Whether all nodes run, including the victim, which may have left while the fault waited for the lock.
    fn all_run_with(&self, victim: NodeId) -> bool {
        self.runs(victim) && self.cluster.nodes().into_iter().all(|node| self.runs(node))
    }

    fn runs(&self, node: NodeId) -> bool {
        self.cluster.handle(node).is_some_and(|handle| handle.status().state == NodeState::Running)
    }

    async fn skew_clock(&mut self, victim: NodeId) {
        let skew_ms = i64::try_from(self.random.below(40_001)).expect("a small number") - 20_000;
        self.note(format!("clock of {victim} off by {skew_ms} ms"));
        self.cluster.machine(victim).skew_clock(skew_ms);
        self.wait(300..2_000).await;
        self.cluster.machine(victim).skew_clock(0);
    }

    async fn stall_apply(&mut self, victim: NodeId) {
        self.note(format!("apply of {victim} stalled"));
        let machine = self.cluster.machine(victim);
        machine.stall_apply(true);
        self.wait(200..2_500).await;
        machine.stall_apply(false);
    }
}
