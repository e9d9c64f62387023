//! One simulation run: starts a cluster, runs clients and faults, heals, and checks the result.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use muniment_core::{Hash, NodeId, Suite};
use muniment_raft::{Limits, Timings, Wait};
use openraft::AsyncRuntime as _;

use crate::random::Random;
use crate::runtime::{SimJoinHandle, SimRuntime};
use crate::swarm::administrators::Administrators;
use crate::swarm::bare_majority::BareMajority;
use crate::swarm::bounded::{Ended, bounded};
use crate::swarm::checker;
use crate::swarm::cluster::SimCluster;
use crate::swarm::disk_inspection;
use crate::swarm::disk_rollback::DiskRollback;
use crate::swarm::history::{Event, History};
use crate::swarm::landed::FaultKind;
use crate::swarm::machine::{now, sleep};
use crate::swarm::nemesis::Nemesis;
use crate::swarm::reader::Reader;
use crate::swarm::setup::Setup;
use crate::swarm::stream_writer;
use crate::swarm::timed_faults::TimedFaults;
use crate::swarm::violation::{Invariant, Violation};
use crate::swarm::workload::{Client, SendMode, Sender, submit_grants};
use crate::swarm::{adoption, registry, small_accesses};

const HEALING: Duration = Duration::from_secs(10);

/// How often the last write is tried, and the pause between.
const TRIES: u32 = 5;
const RETRY_INTERVAL: Duration = Duration::from_millis(500);

const READERS: u64 = 3;

/// The source of a run's faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FaultPlan {
    /// A nemesis that injects every kind of fault.
    Nemesis,
    /// The nemesis, while [`Administrators`] change the members.
    NemesisAndChanges,
    /// [`TimedFaults::cut_all_after_acknowledging`].
    CutAllAfterAcknowledging,
    /// [`TimedFaults::cut_voters_after_election`].
    CutVotersAfterElection,
    /// [`BareMajority`].
    LeaveBareMajority,
    /// [`DiskRollback`].
    RollBackOneDisk,
}

/// The parameters of a run.
#[derive(Clone)]
pub struct Scenario {
    /// The cluster.
    pub setup: Setup,
    /// The source of faults.
    pub faults: FaultPlan,
    /// How long clients submit.
    pub duration: Duration,
    /// The percentage of submissions that wait for COSIGNED.
    pub cosigned_percent: u64,
    /// Longest pause of a client, in milliseconds.
    pub pause_ms: u64,
    /// How many [`stream_writer`]s each bureau has besides.
    pub streams: u64,
}

/// The result of a run.
#[derive(Default)]
pub struct Run {
    /// What happened.
    pub history: History,
    /// Digest of the disks' final contents. `None` if the run did not finish.
    pub end: Option<Hash>,
    /// The broken invariants.
    pub violations: Vec<Violation>,
    /// The panic messages.
    pub panics: Vec<String>,
    /// Messages lost.
    pub messages_lost: u64,
    /// The kinds of fault that took effect.
    pub landed: BTreeSet<FaultKind>,
}

impl Scenario {
    /// A swarm run: every fault, every sort of client.
    #[must_use]
    pub fn swarm(setup: Setup) -> Self {
        let faults = FaultPlan::Nemesis;
        Self {
            setup,
            faults,
            duration: Duration::from_secs(8),
            cosigned_percent: 30,
            pause_ms: 80,
            streams: 0,
        }
    }

    /// A run with a timed fault, whose power cuts lose everything unsynced in the Raft log. No client waits
    /// for COSIGNED, no recovery point is due, and the log fits in one segment. So little is flushed besides
    /// what a client waits for.
    #[must_use]
    pub fn timed(faults: FaultPlan, setup: Setup) -> Self {
        let never = Duration::from_secs(600);
        let timings = Timings { recovery_point: never, state_dump: never, ..setup.timings };
        let limits = Limits { log_segment_bytes: 2 * 1024 * 1024, ..setup.limits };
        let setup = Setup { timings, limits, loses_unsynced_log: true, ..setup };
        Self {
            setup,
            faults,
            duration: Duration::from_secs(5),
            cosigned_percent: 0,
            pause_ms: 40,
            streams: 0,
        }
    }

    /// Runs it from a seed. A busy loop, a deadlock or a panic counts as a violation.
    #[must_use]
    pub fn run(&self, seed: u64) -> Run {
        let scenario = self.clone();
        let Ended { result, panics } = bounded(seed, move || run(scenario, seed));
        let broken = |expected: &str, seen: String| {
            let expected = expected.to_owned();
            Violation { seed, invariant: Invariant::I12, expected, seen }
        };
        let mut run = result.unwrap_or_else(|reason| {
            let violations = vec![broken("the run ends", reason)];
            Run { violations, ..Run::default() }
        });
        run.violations.extend(panics.first().map(|panic| broken("nothing panics", panic.clone())));
        run.panics = panics;
        run
    }
}

impl Run {
    /// Digest of the history and the disks' final contents.
    #[must_use]
    pub fn digest(&self) -> Hash {
        let end = self.end.map_or([0; 32], |end| end.0);
        Suite::Blake3.hash(&[&self.history.digest().0, &end])
    }

    /// Whether the run tested nothing, because no fault took effect or nothing was acknowledged.
    #[must_use]
    pub fn is_void(&self) -> bool {
        self.landed.is_empty() || self.history.acknowledged_count() == 0
    }
}

async fn run(scenario: Scenario, seed: u64) -> Run {
    let random = Random::new(seed);
    let cluster = SimCluster::new(scenario.setup.clone(), &random);
    let sender = Sender { cluster: Arc::clone(&cluster) };
    if cluster.bootstrap().await {
        load(&scenario, &sender, &random).await;
        recover(&sender, random.fork(20)).await;
        if cluster.spills() {
            registry::compare_states(&cluster);
        }
        Reader { cluster: Arc::clone(&cluster), random: random.fork(21) }.read_at_the_end().await;
    }
    let (end, unreadable) = disk_inspection::examine(&cluster).await;
    let history = cluster.history(std::mem::take);
    let (messages_lost, landed) = (cluster.links.lost(), cluster.landed.kinds());
    let mut violations = checker::check(seed, &history, &end);
    violations.extend(unreadable.into_iter().map(|seen| {
        let expected = "every member's disk can be read at the end".to_owned();
        Violation { seed, invariant: Invariant::I12, expected, seen }
    }));
    Run { history, end: Some(end.digest()), violations, panics: Vec::new(), messages_lost, landed }
}

/// Submits the initial records, and then runs clients and faults concurrently.
async fn load(scenario: &Scenario, sender: &Sender, random: &Random) {
    let cluster = &sender.cluster;
    let stop = Arc::new(AtomicBool::new(false));
    let watch = watch(Arc::clone(cluster), Arc::clone(&stop));
    let pending = submit_grants(sender, &mut random.fork(10), 400).await;
    let end = now() + scenario.duration;
    let mut tasks = Vec::new();
    for (number, pending) in (0..).zip(pending) {
        for stream in 0..scenario.streams {
            let random = random.fork(1_000 + 100 * number + stream);
            let writer = stream_writer::run(sender.clone(), random, pending.bureau, Arc::clone(&stop));
            tasks.push(SimRuntime::spawn(writer));
        }
        let client = Client {
            sender: sender.clone(),
            random: random.fork(30 + number),
            pending,
            cosigned_percent: scenario.cosigned_percent,
            pause_ms: scenario.pause_ms,
        };
        tasks.push(SimRuntime::spawn(client.run(Arc::clone(&stop))));
    }
    if cluster.spills() {
        tasks.push(SimRuntime::spawn(registry::run(sender.clone(), random.fork(80), Arc::clone(&stop))));
        tasks.push(SimRuntime::spawn(small_accesses::run(
            sender.clone(),
            random.fork(81),
            Arc::clone(&stop),
        )));
    }
    if scenario.setup.first_rules < muniment_core::RulesVersion::NEWEST {
        tasks.push(SimRuntime::spawn(adoption::run(sender.clone(), random.fork(82), scenario.duration / 2)));
    }
    for number in 0..READERS {
        let reader = Reader { cluster: Arc::clone(cluster), random: random.fork(70 + number) };
        tasks.push(SimRuntime::spawn(reader.run(Arc::clone(&stop))));
    }
    tasks.extend(faults(scenario.faults, cluster, random, end));
    sleep(end.saturating_sub(now())).await;
    stop.store(true, Ordering::Relaxed);
    for task in tasks {
        join(cluster, task).await;
    }
    join(cluster, watch).await;
}

fn faults(
    faults: FaultPlan,
    cluster: &Arc<SimCluster>,
    random: &Random,
    end: Duration,
) -> Vec<SimJoinHandle<()>> {
    let timed = || TimedFaults { cluster: Arc::clone(cluster), random: random.fork(60), end };
    match faults {
        FaultPlan::Nemesis | FaultPlan::NemesisAndChanges => {
            let fault_lock = Arc::default();
            let nemesis = |number: u64| Nemesis {
                cluster: Arc::clone(cluster),
                random: random.fork(50 + number),
                fault_lock: Arc::clone(&fault_lock),
            };
            let mut tasks: Vec<_> =
                (0..2).map(|number| SimRuntime::spawn(nemesis(number).run(end))).collect();
            if faults == FaultPlan::NemesisAndChanges {
                let sender = Sender { cluster: Arc::clone(cluster) };
                tasks.push(SimRuntime::spawn(
                    Administrators { sender, random: random.fork(62), fault_lock, end }.run(),
                ));
            }
            tasks
        }
        FaultPlan::CutAllAfterAcknowledging => vec![SimRuntime::spawn(timed().cut_all_after_acknowledging())],
        FaultPlan::CutVotersAfterElection => vec![SimRuntime::spawn(timed().cut_voters_after_election())],
        FaultPlan::LeaveBareMajority => {
            let sender = Sender { cluster: Arc::clone(cluster) };
            vec![SimRuntime::spawn(BareMajority { sender, random: random.fork(61) }.run())]
        }
        FaultPlan::RollBackOneDisk => {
            let rollback = DiskRollback { cluster: Arc::clone(cluster), random: random.fork(63) };
            vec![SimRuntime::spawn(rollback.run())]
        }
    }
}

/// Waits for a harness task. Its panic is recorded, and fails the run.
async fn join(cluster: &SimCluster, task: SimJoinHandle<()>) {
    if let Err(error) = task.await {
        cluster.note(Event::Stopped { node: NodeId(0), reason: format!("the harness itself: {error}") });
    }
}

/// Polls every node each millisecond.
fn watch(cluster: Arc<SimCluster>, stop: Arc<AtomicBool>) -> SimJoinHandle<()> {
    SimRuntime::spawn(async move {
        while !stop.load(Ordering::Relaxed) {
            cluster.observe();
            sleep(Duration::from_millis(1)).await;
        }
    })
}

/// Heals, waits for convergence, and writes once more.
async fn recover(sender: &Sender, mut random: Random) {
    let cluster = &sender.cluster;
    cluster.heal().await;
    if cluster.converge(HEALING).await {
        cluster.note(Event::Converged);
    }
    let node = cluster.nodes()[0];
    let id = sender.make_one(node, &mut random);
    // Retry, as real clients do: the leader needs up to a heartbeat to learn that a disk has space again.
    for _ in 0..TRIES {
        if sender.send(id, node, SendMode::Local, Wait::Committed).await.is_some() {
            cluster.note(Event::WriteAfterHealing);
            break;
        }
        sleep(RETRY_INTERVAL).await;
    }
    if sender.send(id, node, SendMode::Local, Wait::Cosigned).await.is_some() {
        cluster.note(Event::CosignedAfterHealing);
    }
    // Let the pending requests finish, and then wait for the members to converge again.
    sleep(Duration::from_secs(8)).await;
    cluster.converge(HEALING).await;
}
