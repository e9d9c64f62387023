//! A cluster of real nodes on simulated machines.

mod members;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use muniment_core::NodeId;
use muniment_core::roster::Roster;
use muniment_raft::{AlarmCode, Handle, Node, NodeState, Options, Role, Status};
use openraft::AsyncRuntime as _;
use parking_lot::Mutex;

use self::members::Tenure;
use crate::disk::{Fault, SimDisk};
use crate::network::MemoryNetwork;
use crate::random::Random;
use crate::runtime::SimRuntime;
use crate::swarm::bureaus::Bureaus;
use crate::swarm::history::{Event, History};
use crate::swarm::landed::{FaultKind, Landed};
use crate::swarm::links::{LinkFaults, SimLinks};
use crate::swarm::machine::{Machine, SimEnvironment, now, sleep};
use crate::swarm::machine_disk::MachineDisk;
use crate::swarm::machine_transport::MachineTransport;
use crate::swarm::setup::Setup;

/// A handle to the production node, in the simulated environment.
pub type SimHandle = Handle<SimEnvironment>;

/// The path of each node's data directory on its own disk.
const DATA_DIR: &str = "/data";

/// The nodes, their machines, and the run's history.
pub struct SimCluster {
    /// The bureaus and their keys.
    pub bureaus: Bureaus,
    /// The network's links.
    pub links: Arc<SimLinks>,
    /// The faults that have taken effect.
    pub landed: Landed,
    setup: Setup,
    network: MemoryNetwork<SimEnvironment>,
    slots: Mutex<BTreeMap<NodeId, Slot>>,
    history: Arc<Mutex<History>>,
    random: Mutex<Random>,
    /// The latest roster that any node was seen with.
    roster: Mutex<Roster>,
}

/// The state of one node that outlives restarts of its machine, such as its disk.
struct Slot {
    disk: SimDisk,
    /// The roster in its configuration: the founding file, or its invitation file.
    roster: Roster,
    tenure: Tenure,
    /// Whether it has lost its disk or log, and has not yet recovered.
    lost_state: bool,
    /// Whether an operator confirms its disk after each start, because another member stays down.
    has_operator: bool,
    /// The number of active faults that may legitimately make the node exit.
    allowed_exits: u32,
    machine: Arc<Machine>,
    handle: Option<SimHandle>,
    is_starting: bool,
    /// The last `Event::Role` recorded for it.
    last_role: Option<Event>,
    is_reported: bool,
    catches_up: bool,
    alarm: Option<muniment_raft::Alarm>,
}

impl SimCluster {
    /// A cluster whose machines are off.
    #[must_use]
    pub fn new(setup: Setup, random: &Random) -> Arc<Self> {
        let mut bureaus = Bureaus::new(setup.suite, setup.voters);
        bureaus.founding.rules = setup.first_rules;
        let landed = Landed::default();
        let links = SimLinks::new(random.fork(1), setup.network_delay, landed.clone());
        let roster = Roster::from(bureaus.founding.clone());
        let slots: BTreeMap<_, _> =
            bureaus.nodes().map(|node| (node, Slot::off(node, roster.clone()))).collect();
        if setup.loses_unsynced_log {
            slots.values().for_each(|slot| slot.disk.lose_unsynced_below(&Path::new(DATA_DIR).join("raft")));
        }
        Arc::new(Self {
            network: MemoryNetwork::new(Arc::clone(&links) as Arc<dyn crate::network::Links>),
            slots: Mutex::new(slots),
            links,
            landed,
            history: Arc::default(),
            random: Mutex::new(random.fork(2)),
            roster: Mutex::new(roster),
            bureaus,
            setup,
        })
    }

    /// Adds an event to the history, at the current time.
    pub fn note(&self, event: Event) {
        self.history.lock().note(now(), event);
    }

    /// Calls `read` with the history so far.
    pub fn history<T>(&self, read: impl FnOnce(&mut History) -> T) -> T {
        read(&mut self.history.lock())
    }

    /// All nodes that have not left, ascending.
    #[must_use]
    pub fn nodes(&self) -> Vec<NodeId> {
        self.slots
            .lock()
            .iter()
            .filter(|(_, slot)| slot.tenure != Tenure::Left)
            .map(|(node, _)| *node)
            .collect()
    }

    /// The handle of a node, if its machine is on.
    #[must_use]
    pub fn handle(&self, node: NodeId) -> Option<SimHandle> {
        let slots = self.slots.lock();
        let slot = slots.get(&node)?;
        slot.handle.clone().filter(|_| !slot.machine.is_off())
    }

    /// A node's machine since it was last switched on.
    #[must_use]
    pub fn machine(&self, node: NodeId) -> Arc<Machine> {
        Arc::clone(&self.slots.lock().get(&node).expect("a known node").machine)
    }

    /// A node's disk.
    #[must_use]
    pub fn disk(&self, node: NodeId) -> SimDisk {
        self.slots.lock().get(&node).expect("a known node").disk.clone()
    }

    /// The path of a node's data directory on its disk.
    #[must_use]
    pub fn data_dir(&self) -> &Path {
        Path::new(DATA_DIR)
    }

    /// Bytes of a segment of the nodes' logs.
    #[must_use]
    pub const fn log_segment_bytes(&self) -> u64 {
        self.setup.limits.log_segment_bytes
    }

    /// See [`Setup::spills`].
    #[must_use]
    pub const fn spills(&self) -> bool {
        self.setup.spills
    }

    /// Starts every node and bootstraps the ledger. On failure, records an event and returns false.
    pub async fn bootstrap(self: &Arc<Self>) -> bool {
        for node in self.nodes() {
            self.start(node).await;
        }
        let first = self.nodes().first().copied().and_then(|node| Some((node, self.handle(node)?)));
        let Some((node, handle)) = first else { return false };
        if let Err(error) = handle.initialize().await {
            self.note(Event::Stopped { node, reason: error.to_string() });
            return false;
        }
        true
    }

    /// Switches a node's machine on, unless it is on.
    pub async fn start(self: &Arc<Self>, node: NodeId) {
        let Some((disk, machine)) = self.power_on(node) else { return };
        let result = Node::start(self.options(node, disk, &machine)).await;
        let mut slots = self.slots.lock();
        let slot = slots.get_mut(&node).expect("a known node");
        slot.is_starting = false;
        match result {
            Ok(handle) if !machine.is_off() => {
                self.network.attach(node, handle.service());
                if slot.has_operator {
                    confirm_disk(&handle);
                }
                slot.handle = Some(handle);
                self.note(Event::Started { node });
            }
            // The power was cut during the start. The task that cut it restarts the node.
            Ok(_) | Err(_) if machine.is_off() => {}
            Ok(_) => {}
            Err(error) => {
                let event = slot.exit_event(node, format!("it does not start: {error}"));
                self.note(event);
            }
        }
    }

    fn power_on(&self, node: NodeId) -> Option<(SimDisk, Arc<Machine>)> {
        let seed = self.random.lock().next();
        let mut slots = self.slots.lock();
        let slot = slots.get_mut(&node)?;
        if slot.is_starting || slot.tenure == Tenure::Left || !slot.machine.is_off() {
            return None;
        }
        slot.disk.restart(seed);
        slot.machine = Machine::new(node, self.setup.flush, self.landed.clone());
        (slot.is_starting, slot.last_role, slot.is_reported) = (true, None, false);
        (slot.catches_up, slot.alarm) = (false, None);
        Some((slot.disk.clone(), Arc::clone(&slot.machine)))
    }

    fn options(&self, node: NodeId, disk: SimDisk, machine: &Arc<Machine>) -> Options<SimEnvironment> {
        let inner = self.network.endpoint(node);
        Options {
            environment: SimEnvironment { machine: Arc::clone(machine) },
            disk: Arc::new(MachineDisk {
                machine: Arc::clone(machine),
                inner: disk,
                flushing: self.setup.flushing,
            }),
            data_dir: PathBuf::from(DATA_DIR),
            roster: self.configured_roster(node),
            node_id: node,
            incarnation: node.0,
            keys: self.bureaus.keys(node),
            transport: Arc::new(MachineTransport {
                machine: Arc::clone(machine),
                inner,
                history: Arc::clone(&self.history),
                last: Mutex::default(),
            }),
            notary: (self.setup.notary)(node),
            build: "test",
            rules: self.setup.rules.map(|rules| rules(machine)),
            timings: self.setup.timings.clone(),
            limits: match self.spills() && node != NodeId(1) {
                true => muniment_raft::Limits { spill_bytes: 4_096, ..self.setup.limits.clone() },
                false => self.setup.limits.clone(),
            },
        }
    }

    /// The nodes that consider themselves leader, each with its Raft term.
    #[must_use]
    pub fn leaders(&self) -> Vec<(NodeId, u64)> {
        let statuses = self.nodes().into_iter().filter_map(|node| Some(self.handle(node)?.status()));
        let leaders = statuses.filter(leads);
        leaders.map(|status| (status.node_id, status.raft_term.0)).collect()
    }

    /// Cuts a node's power between two operations. False if it was off.
    pub fn cut_power(&self, node: NodeId) -> bool {
        let machine = self.machine(node);
        let was_on = !machine.is_off();
        machine.switch_off();
        self.detach(node);
        was_on
    }

    /// Schedules a power cut during a disk operation, after `operations` more have completed.
    pub fn cut_power_after(&self, node: NodeId, operations: u64) {
        let disk = self.disk(node);
        disk.inject(Fault::Crash { at: disk.operations() + 1 + operations });
    }

    /// Sets whether the operators confirm their members' disks, now and after each start.
    pub fn confirm_disks(&self, confirms: bool) {
        for slot in self.slots.lock().values_mut() {
            slot.has_operator = confirms;
            slot.handle.iter().filter(|_| confirms).for_each(confirm_disk);
        }
    }

    /// Allows the node to exit by itself, until [`Self::start_again`].
    pub fn allow_exit(&self, node: NodeId) {
        self.slots.lock().get_mut(&node).expect("a known node").allowed_exits += 1;
    }

    /// Reverses one `allow_exit`. Restarts the node if it has exited, as a process supervisor would.
    pub async fn start_again(self: &Arc<Self>, node: NodeId) {
        let runs = self.handle(node).is_some_and(|handle| handle.status().state == NodeState::Running);
        if !runs {
            self.cut_power(node);
        }
        self.slots.lock().get_mut(&node).expect("a known node").allowed_exits -= 1;
        self.start(node).await;
    }

    /// Replaces a node's disk with an empty one. Its machine must be off.
    pub fn replace_disk(&self, node: NodeId) {
        let mut slots = self.slots.lock();
        let slot = slots.get_mut(&node).expect("a known node");
        if slot.disk.used_bytes() > 0 {
            self.landed.note(FaultKind::Wipe);
        }
        slot.disk = SimDisk::new();
        slot.lost_state = true;
    }

    /// Replaces a node's disk with an earlier [`SimDisk::snapshot`]. Its machine must be off.
    pub fn roll_back_disk(&self, node: NodeId, snapshot: SimDisk) {
        let mut slots = self.slots.lock();
        let slot = slots.get_mut(&node).expect("a known node");
        slot.disk = snapshot;
        slot.lost_state = true;

        self.note(Event::RolledBack { node });
    }

    /// Records that a node has lost its Raft log, and with it its vote. Its machine must be off.
    pub fn note_lost_log(&self, node: NodeId) {
        self.landed.note(FaultKind::LostLog);
        self.slots.lock().get_mut(&node).expect("a known node").lost_state = true;
    }

    /// Detaches a powered-off node from its disk and the network, and lets its tasks end.
    fn detach(&self, node: NodeId) {
        let mut slots = self.slots.lock();
        let slot = slots.get_mut(&node).expect("a known node");
        slot.disk.crash();
        self.network.detach(node);
        if let Some(handle) = slot.handle.take() {
            drop(SimRuntime::spawn(async move { handle.shutdown().await }));
        }
    }

    /// Records changes of the nodes' Raft roles, and nodes that stopped by themselves.
    pub fn observe(&self) {
        for node in self.nodes() {
            if self.machine(node).is_off() {
                self.detach(node);
                continue;
            }
            let Some(handle) = self.handle(node) else { continue };
            let status = handle.status();
            self.observe_status(node, &status);
            if self.slots.lock()[&node].tenure == Tenure::Left {
                self.cut_power(node);
            }
        }
    }

    fn observe_status(&self, node: NodeId, status: &Status) {
        let mut slots = self.slots.lock();
        let slot = slots.get_mut(&node).expect("a known node");
        // Without its vote, a node must wait for all others. It still has to run again once the run heals.
        let awaits_peers = slot.lost_state && matches!(status.state, NodeState::RolledBack(_));
        if let NodeState::Failed(reason) | NodeState::Halted(reason) | NodeState::RolledBack(reason) =
            &status.state
            && !awaits_peers
            && !slot.is_reported
        {
            slot.is_reported = true;
            self.note(slot.exit_event(node, reason.clone()));
        }
        if slot.alarm.as_ref() != status.alarms.last() {
            slot.alarm = status.alarms.last().cloned();
            let text = slot.alarm.as_ref().map(ToString::to_string).unwrap_or_default();
            self.note(Event::Alarm { node, text });
        }
        if slot.machine.is_apply_stalled() && status.applied_index < status.committed_index {
            self.landed.note(FaultKind::StalledApply);
        }
        let catches_up = status.catching_up.is_some();
        if catches_up && !slot.catches_up {
            self.note(Event::CatchesUp { node });
        }
        slot.catches_up = catches_up;
        let role = Event::Role {
            node,
            raft_term: status.raft_term.0,
            leads: leads(status),
            committed: status.committed_index.map(|index| index.0),
        };
        slot.lost_state &= status.state != NodeState::Running;
        // Ignore the role of a failed node, which no longer sends anything, and of one that lost its Raft
        // term with its disk or log.
        let counts = !matches!(status.state, NodeState::Failed(_)) && !slot.lost_state;
        if counts && slot.last_role.as_ref() != Some(&role) {
            slot.last_role = Some(role.clone());
            self.note(role);
        }
    }

    /// Ends every fault: restores links and clocks, resumes stalled workers, and switches every machine on.
    pub async fn heal(self: &Arc<Self>) {
        self.links.change(|faults| *faults = LinkFaults::default());
        for node in self.nodes() {
            let machine = self.machine(node);
            machine.stall_apply(false);
            machine.fail_read(false);
            machine.skew_clock(0);
        }
        self.observe();
        for node in self.nodes() {
            self.start(node).await;
        }
        // A message's delay is fixed when it is sent, and later messages of a stream queue behind it. So a
        // link stays slow until its backlog has drained.
        sleep(self.links.backlog()).await;
        self.note(Event::Healed);
    }

    /// Waits until all nodes run and have applied their whole logs, up to the same index.
    pub async fn converge(&self, within: Duration) -> bool {
        let deadline = now() + within;
        loop {
            self.observe();
            if self.is_converged() {
                return true;
            }
            if now() >= deadline {
                return false;
            }
            sleep(Duration::from_millis(20)).await;
        }
    }

    fn is_converged(&self) -> bool {
        let handles: Option<Vec<_>> = self.nodes().into_iter().map(|node| self.handle(node)).collect();
        let Some(handles) = handles else { return false };
        let statuses: Vec<Status> = handles.iter().map(SimHandle::status).collect();
        let positions: BTreeSet<_> = statuses
            .iter()
            .flat_map(|status| [status.applied_index, status.last_log_index, status.committed_index])
            .collect();
        let leads = statuses.iter().any(|status| status.role == Role::Leader);
        let run = statuses.iter().all(|status| status.state == NodeState::Running);
        leads && run && positions.len() == 1
    }

    /// Shuts every node down and detaches it. Otherwise node and network would form a reference cycle, and
    /// leak the disks' contents.
    pub async fn stop(&self) {
        for node in self.nodes() {
            if let Some(handle) = self.handle(node) {
                handle.shutdown().await;
                self.network.detach(node);
            }
        }
    }
}

impl Slot {
    /// The event for a node that exited by itself: a violation, unless that was allowed or it was removed.
    fn exit_event(&mut self, node: NodeId, reason: String) -> Event {
        if self.tenure == Tenure::MayLeave && reason.contains(AlarmCode::MemberRemoved.to_string().as_str()) {
            self.tenure = Tenure::Left;
            Event::Left { node }
        } else if self.allowed_exits > 0 {
            Event::Fault(format!("{node} ended over it: {reason}"))
        } else {
            Event::Stopped { node, reason }
        }
    }

    fn off(node: NodeId, roster: Roster) -> Self {
        let machine = Machine::new(node, Duration::ZERO, Landed::default());
        machine.switch_off();
        let disk = SimDisk::new();
        Self {
            disk,
            roster,
            tenure: Tenure::Stays,
            lost_state: false,
            has_operator: false,
            allowed_exits: 0,
            machine,
            handle: None,
            is_starting: false,
            last_role: None,
            is_reported: false,
            catches_up: false,
            alarm: None,
        }
    }
}

fn confirm_disk(handle: &SimHandle) {
    // A node that has lost its disk or its log refuses, and waits for all members.
    handle.confirm_disk().ok();
}

/// Whether a node is the leader. A leader that has just seen a later Raft term briefly keeps its role, with
/// another node's vote.
fn leads(status: &Status) -> bool {
    status.role == Role::Leader && status.leader == Some(status.node_id)
}
