//! Starts one member of a ledger. This file is long because it alone connects all parts of a node.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt as _;
use futures::future::BoxFuture;
use muniment_core::signatures::HeldSignatures;
use muniment_object_store::StateDir;
use muniment_storage::SideFile;
use muniment_storage::ledger::Checkpoints;
use openraft::{Config, SnapshotPolicy};
use tokio::sync::{Notify, mpsc};

use crate::apply::apply_worker::{ApplyOutputs, ApplyWorker};
use crate::apply::machine::Machine;
use crate::apply::published::Published;
use crate::apply::recovery::{Opened, Recovered, recover};
use crate::apply::recovery_point_schedule::RecoveryPointSchedule;
use crate::apply::reopening::Reopening;
use crate::apply::start_error::StartError;
use crate::apply::state_machine::{RaftOf, StateMachine};
use crate::apply::sync_worker::SyncWorker;
use crate::apply::verify_stage::VerifyStage;
use crate::catch_up::snapshot_worker::SnapshotWorker;
use crate::catch_up::{derive, fetch, retention};
use crate::change::{driver, learners, roster_exchange};
use crate::environment::{Environment, SystemEnvironment, UptimeClock};
use crate::gauges::Gauges;
use crate::handle::Handle;
use crate::health::disk_watch;
use crate::health::divergence;
use crate::health::rejoin;
use crate::health::repair;
use crate::health::rollback_check;
use crate::health::scrub;
use crate::health::seconding::Seconding;
use crate::health::{clocks, quorum};
use crate::lifecycle::Lifecycle;
use crate::log::log_queue::{LogQueue, LogWorker, log_queue};
use crate::log::log_reads::{LogReads, log_reads};
use crate::log::log_storage::LogStorage;
use crate::log::snapshot::{CurrentSnapshot, RaftSnapshotMeta, SnapshotMode};
use crate::options::{Options, Timings};
use crate::peers::capacity::PeerCapacities;
use crate::peers::durable_state::{DurableStates, RollbackCheck};
use crate::peers::membership::Membership;
use crate::peers::network::NetworkFactory;
use crate::peers::snapshot_leases::SnapshotLeases;
use crate::peers::vote_gate::VoteGate;
use crate::queues::Queues;
use crate::seal::board::{Board, Cosigned};
use crate::seal::seal_worker::SealWorker;
use crate::shared::core::Core;
use crate::shared::deletion_state::DeletionState;
use crate::shared::disk_space::DiskSpace;
use crate::shared::evaluator::Answering;
use crate::shared::files_worker::{Files, files};
use crate::shared::peer_health::PeerHealth;
use crate::shared::router::Router;
use crate::shared::snapshots::Snapshots;
use crate::shared::timekeeper::Timekeeper;
use crate::shared::voting::Voting;
use crate::shared::worker_queues::WorkerQueues;
use crate::tasks;
use crate::workers::Workers;
use crate::write::admitter::Admitter;
use crate::write::proposer::Proposer;

/// The two storages that openraft drives: the log, and the adapter to the apply worker.
pub type Storages<Rt> = (LogStorage<Rt>, StateMachine<Rt>);

/// One member of a ledger.
#[derive(Debug)]
pub struct Node;

impl Node {
    /// Opens the node's directory, replays its own log, and takes part in Raft. The node is `Recovering`, and
    /// serves no reads, until a leader has confirmed what its log holds.
    ///
    /// # Errors
    /// [`StartError`]. Nothing that the next start needs has been changed.
    pub async fn start<R: Environment>(options: Options<R>) -> Result<Handle<R>, StartError> {
        let (parts, state_machine, queues) = prepare(options, SnapshotMode::Certified)?;
        let raft = parts.start_raft(state_machine).await?;
        Ok(Handle::new(parts.start_tasks(raft, queues)))
    }

    /// [`Self::start`] for the system environment, compiled once in this crate. Each program that calls the
    /// generic `start` compiles openraft and every task of the node again, which takes minutes.
    ///
    /// # Errors
    /// As [`Self::start`].
    pub fn start_on_system(
        options: Options<SystemEnvironment>,
    ) -> BoxFuture<'static, Result<Handle<SystemEnvironment>, StartError>> {
        Self::start(options).boxed()
    }

    /// The two storages under openraft, on the node's real files, without a Raft: for openraft's test suite.
    ///
    /// # Errors
    /// As [`Node::start`].
    pub fn storage<R: Environment>(options: Options<R>) -> Result<Storages<R::Runtime>, StartError> {
        let (parts, state_machine, ..) = prepare(options, SnapshotMode::EveryRecoveryPoint)?;
        Ok((LogStorage::new(parts.options.node_id, parts.queue, parts.reads, parts.gauges), state_machine))
    }
}

type Prepared<R> = (Parts<R>, StateMachine<<R as Environment>::Runtime>, Queues<R>);

/// Opens the directory, replays, and starts every worker.
fn prepare<R: Environment>(options: Options<R>, mode: SnapshotMode) -> Result<Prepared<R>, StartError> {
    let recovered = recover(&options)?;

    let lifecycle = Lifecycle::default();
    let clock = UptimeClock::<R>::start();
    let gauges = Gauges::default();
    let mut queues = Queues::<R>::new();
    let (running, ended) = mpsc::channel(1);

    let Recovered { data_dir, log_writer, log_files, tail, opened, checkpoints, log_id, membership, .. } =
        recovered;

    let current = CurrentSnapshot::new(mode, data_dir.disk(), data_dir.ledger_dir());
    lifecycle.report_repairs(data_dir.repairs());
    lifecycle.report_repairs(opened.files().repairs());
    current.open(opened.files())?;
    if mode == SnapshotMode::Certified {
        let own = RaftSnapshotMeta { last_log_id: log_id, last_membership: membership.clone() };
        current.ensure_covers(tail.purged(), own);
    }

    let workers =
        Workers { environment: options.environment.clone(), data_dir, running, lifecycle: lifecycle.clone() };
    let published = Published::new(opened.view());

    let (queue, log_worker) =
        log_queue(log_writer, Arc::clone(&workers.data_dir), tail.clone(), lifecycle.clone(), gauges.clone());
    workers.start("log", LogWorker::run(log_worker));

    let (reads, read_worker) = log_reads(tail, lifecycle.clone());
    workers.start("log reads", read_worker.run());

    let verify_stage = VerifyStage::start(&workers, opened.context(), gauges.clone(), &lifecycle);
    let state_machine = StateMachine {
        reads: reads.clone(),
        commands: queues.apply.sender(),
        verify_stage: verify_stage.clone(),
        gauges: gauges.clone(),
        lifecycle: lifecycle.clone(),
        current: current.clone(),
        last: log_id,
        membership,
        queued_bytes_max: options.limits.queued_bytes_max,
        backlog: None,
    };

    let (files, files_worker) = files(&workers.data_dir, lifecycle.clone());
    workers.start("files", files_worker.run());

    let durable_states = DurableStates::restore(workers.data_dir.load(SideFile::DurableStates)?.as_deref());
    let signatures = opened.context().signatures;
    let members =
        Membership::new(recovered.roster, recovered.own, Arc::clone(&options.transport), signatures.clone());
    members.update_from(&published.view().state).map_err(|error| StartError::Replay(error.to_string()))?;

    let parts = Parts {
        membership: Arc::new(members),
        state_dir: recovered.state_dir,
        options,
        lifecycle,
        clock,
        gauges,
        published,
        queue,
        reads,
        current,
        files,
        leases: SnapshotLeases::default(),
        capacities: PeerCapacities::default(),
        durable_states,
        rollback_check: Arc::default(),
        signatures,
        cosigned: Cosigned::default(),
        snapshot_made: Arc::new(Notify::new()),
        ended,
    };

    parts.start_sealing(&workers, &mut queues, &checkpoints, log_files.last_intent())?;
    parts.start_apply(&workers, &mut queues, opened, verify_stage)?;
    parts.start_sync(&workers, &mut queues);
    parts.start_snapshots(&workers, &mut queues);
    Ok((parts, state_machine, queues))
}

/// The parts that [`Node::start`] has put together so far.
struct Parts<R: Environment> {
    state_dir: StateDir,
    options: Options<R>,
    membership: Arc<Membership>,
    lifecycle: Lifecycle,
    clock: UptimeClock<R>,
    gauges: Gauges,
    published: Published,
    queue: LogQueue,
    reads: LogReads,
    current: CurrentSnapshot,
    files: Files,
    leases: SnapshotLeases,
    capacities: PeerCapacities,
    durable_states: DurableStates,
    rollback_check: Arc<RollbackCheck>,
    /// The signatures that the board has verified, which receipts need not verify again.
    signatures: HeldSignatures,
    cosigned: Cosigned,
    /// Notified whenever a new certified snapshot can be offered.
    snapshot_made: Arc<Notify>,
    /// Closes when every worker has stopped.
    ended: mpsc::Receiver<()>,
}

impl<R: Environment> Parts<R> {
    /// Whether there is another voter, which could have seen this node's durable state.
    fn has_peers(&self) -> bool {
        !self.membership.now().other_voters().is_empty()
    }

    fn vote_gate(&self) -> VoteGate {
        let seconding = Seconding {
            check: Arc::clone(&self.rollback_check),
            membership: Arc::clone(&self.membership),
            transport: Arc::clone(&self.options.transport),
            timings: self.options.timings.clone(),
        };
        seconding.into_gate::<R>()
    }

    fn start_sealing(
        &self,
        workers: &Workers<R>,
        queues: &mut Queues<R>,
        checkpoints: &Checkpoints,
        last_intent: Option<muniment_storage::raft_log::Intent>,
    ) -> Result<(), StartError> {
        if let Some((_, note)) = checkpoints.latest()? {
            let checkpoint = muniment_core::checkpoint::Checkpoint::parse(&note);
            let checkpoint = checkpoint.map_err(|error| StartError::Replay(error.to_string()))?;
            self.cosigned.set(Arc::new(checkpoint));
        }

        let worker = SealWorker {
            tasks: queues.seals.take_receiver(),
            gossip: queues.gossip.sender(),
            environment: self.options.environment.clone(),
            clock: self.clock,
            board: Board::new(
                Arc::clone(&self.membership),
                self.cosigned.size(),
                self.durable_states.clone(),
                self.signatures.clone(),
            ),
            membership: Arc::clone(&self.membership),
            notary: Arc::clone(&self.options.notary),
            keys: self.options.keys.clone(),
            log: self.queue.clone(),
            cosigned: self.cosigned.clone(),
            checkpoints: checkpoints.clone(),
            published: self.published.clone(),
            gauges: self.gauges.clone(),
            lifecycle: self.lifecycle.clone(),
            last_intent,
            postponed: None,
            signed: None,
            heard: BTreeMap::new(),
            stalled_at: None,
            intent_unproven: last_intent.is_some(),
            may_lack_intents: self.reads.tail.may_lack_intents(),
        };

        workers.start("seal", worker.run());
        Ok(())
    }

    fn start_apply(
        &self,
        workers: &Workers<R>,
        queues: &mut Queues<R>,
        opened: Opened,
        verify_stage: VerifyStage,
    ) -> Result<(), StartError> {
        let outputs = ApplyOutputs {
            seals: queues.seals.sender(),
            syncs: queues.syncs.sender(),
            divergences: queues.divergences.sender(),
            snapshots: queues.snapshots.sender(),
            tasks: queues.seals.sender(),
        };

        let commands = queues.apply.take_receiver();
        let reopening = Reopening {
            data_dir: Arc::clone(&workers.data_dir),
            state_dir: self.state_dir.clone(),
            founding: self.options.roster.founding().clone(),
            rules: self.options.rules.clone(),
            ages: self.options.timings.checkpoints,
            tail: self.reads.tail.clone(),
            current: self.current.clone(),
            lifecycle: self.lifecycle.clone(),
            repairs: queues.repairs.sender(),
        };

        let build = self.options.build;
        let aborts = workers.data_dir.aborts(build)?;

        let make = {
            let published = self.published.clone();
            let notary = Arc::clone(&self.options.notary);
            let lifecycle = self.lifecycle.clone();
            let gauges = self.gauges.clone();
            let timings = self.options.timings.clone();
            let limits = self.options.limits.clone();
            let clock = self.clock;
            let membership = Arc::clone(&self.membership);
            move |machine: Machine, reopening: Reopening| ApplyWorker {
                snapshot_bytes: machine.files.certified_snapshot().map_or(0, |point| point.record_bytes),
                machine,
                commands,
                verify_stage,
                outputs,
                published,
                membership,
                notary,
                lifecycle,
                gauges,
                timings,
                limits,
                clock,
                schedule: RecoveryPointSchedule::default(),
                last_mark: Arc::default(),
                aborts,
                build,
                reopening,
            }
        };

        match opened {
            Opened::Intact(machine) => workers.start("apply", make(*machine, reopening).run()),
            Opened::Damaged(closed) => {
                // Record the damage before any peer's request arrives. Nothing else is fetched until it is
                // repaired.
                self.lifecycle.set_damage(vec![closed.found]);
                workers.start("apply", ApplyWorker::run_repaired(reopening, closed.missing, make));
            }
        }
        Ok(())
    }

    fn start_sync(&self, workers: &Workers<R>, queues: &mut Queues<R>) {
        let sync = SyncWorker {
            tasks: queues.syncs.take_receiver(),
            log: self.queue.clone(),
            current: self.current.clone(),
            lifecycle: self.lifecycle.clone(),
            snapshot_made: Arc::clone(&self.snapshot_made),
        };
        workers.start("sync", sync.run());
    }

    fn start_snapshots(&self, workers: &Workers<R>, queues: &mut Queues<R>) {
        let worker = SnapshotWorker {
            tasks: queues.snapshots.take_receiver(),
            digests: queues.derive.sender(),
            syncs: queues.syncs.sender(),
            founding: self.options.roster.founding().clone(),
            key: self.options.keys.admission.clone(),
            lifecycle: self.lifecycle.clone(),
            published: self.published.clone(),
            gauges: self.gauges.clone(),
            clock: self.clock,
            reserve_bytes: self.options.limits.keep_free_bytes(),
            last: None,
        };

        workers.start("snapshot", worker.run());
    }

    async fn start_raft(&self, state_machine: StateMachine<R::Runtime>) -> Result<RaftOf<R>, StartError> {
        let refused = |error: &dyn std::fmt::Display| StartError::Raft(error.to_string());
        let config = raft_config(&self.options.timings, self.has_peers()).map_err(|error| refused(&error))?;

        let network = NetworkFactory::<R>::new(
            Arc::clone(&self.options.transport),
            self.leases.clone(),
            self.capacities.clone(),
            self.durable_states.clone(),
            self.vote_gate(),
        );
        let log = LogStorage::new(
            self.options.node_id,
            self.queue.clone(),
            self.reads.clone(),
            self.gauges.clone(),
        );

        let node_id = self.options.node_id.0;
        let raft = RaftOf::<R>::new(node_id, Arc::new(config), network, log, state_machine).await;
        raft.map_err(|error| refused(&error))
    }

    fn into_core(self, raft: RaftOf<R>, queues: &Queues<R>) -> Core<R> {
        let gate = self.vote_gate();
        let options = self.options;
        let snapshots = Snapshots::new(queues.derive.sender(), self.leases, queues.fetches.sender());

        let me = options.node_id;
        let router = Router {
            me,
            raft: raft.clone(),
            transport: Arc::clone(&options.transport),
            proposals: queues.proposals.sender(),
            lifecycle: self.lifecycle.clone(),
            timings: options.timings.clone(),
        };

        let membership = self.membership;
        let space = DiskSpace::new(
            options.disk,
            options.data_dir,
            options.limits.disk_reserve_bytes,
            self.published.clone(),
            self.lifecycle.clone(),
        );

        let peers = Arc::new(PeerHealth::new(
            Arc::clone(&membership),
            self.clock,
            self.capacities,
            self.durable_states,
        ));

        let time = Timekeeper {
            environment: options.environment.clone(),
            uptime: self.clock,
            peers: Arc::clone(&peers),
            membership: Arc::clone(&membership),
            published: self.published.clone(),
            submit_timeout: options.timings.submit,
        };

        let lifecycle = self.lifecycle;
        let tail = self.reads.tail;
        let voting = Voting::new(
            raft.clone(),
            Arc::clone(&membership),
            lifecycle.clone(),
            tail.clone(),
            self.rollback_check,
            gate,
        );

        Core {
            me,
            peers,
            membership,
            raft,
            router,
            voting,
            transport: options.transport,
            lifecycle,
            published: self.published,
            cosigned: self.cosigned,
            gauges: self.gauges,
            time,
            timings: options.timings,
            limits: options.limits,
            tail,
            current: self.current,
            state_dir: self.state_dir,
            snapshots,
            deletion: DeletionState::default(),
            answering: Answering::new(options.keys.admission.clone()),
            space,
            workers: WorkerQueues {
                files: self.files,
                log: self.queue,
                submissions: queues.submissions.sender(),
                entry_wanted: tokio::sync::Notify::new(),
                apply: queues.apply.sender(),
                seals: queues.seals.sender(),
                ended: tokio::sync::Mutex::new(self.ended),
            },
        }
    }

    fn start_tasks(self, raft: RaftOf<R>, mut queues: Queues<R>) -> Arc<Core<R>> {
        let key = self.options.keys.admission.clone();
        let founding = self.options.roster.founding().clone();
        let snapshot_made = Arc::clone(&self.snapshot_made);
        let core = Arc::new(self.into_core(raft, &queues));

        let proposer = Proposer::new(&core, queues.proposals.take_receiver());
        let submissions = queues.submissions.take_receiver();
        let admitter = Admitter { submissions, core: Arc::clone(&core), key };
        core.spawn("proposer", proposer.run());
        core.spawn("admitter", admitter.run());

        let fetches = queues.fetches.take_receiver();
        core.spawn("catch-up", fetch::run(Arc::clone(&core), founding.clone(), fetches));
        core.spawn("repair", repair::run(Arc::clone(&core), founding, queues.repairs.take_receiver()));

        start_side_tasks(&core, queues, snapshot_made);
        core
    }
}

/// Starts the tasks that need only `Core` and their queue.
fn start_side_tasks<R: Environment>(core: &Arc<Core<R>>, mut queues: Queues<R>, snapshot_made: Arc<Notify>) {
    core.spawn("roster exchange", roster_exchange::fetch(Arc::clone(core)));
    core.spawn("roster", roster_exchange::persist(Arc::clone(core)));
    core.spawn("membership changes", driver::run(Arc::clone(core)));
    core.spawn("learners", learners::run(Arc::clone(core)));

    core.spawn("scrub", scrub::run(Arc::clone(core)));
    core.spawn("clocks", clocks::run(Arc::clone(core)));
    core.spawn("quorum", quorum::run(Arc::clone(core)));
    core.spawn("disk watch", disk_watch::run(Arc::clone(core)));

    core.spawn("gossip", tasks::gossip(Arc::clone(core), queues.gossip.take_receiver()));
    core.spawn("divergence", divergence::run(Arc::clone(core), queues.divergences.take_receiver()));
    core.spawn("derive", derive::run(Arc::clone(core), queues.derive.take_receiver()));

    core.spawn("rollback check", rollback_check::run(Arc::clone(core)));
    core.spawn("durable states", rollback_check::store_periodically(Arc::clone(core)));
    core.spawn("recovery", rejoin::finish_recovery(Arc::clone(core)));

    core.spawn("ticks", tasks::ticks(Arc::clone(core)));
    core.spawn("end of Raft", tasks::watch_raft(Arc::clone(core)));
    core.spawn("snapshots", retention::announce_snapshots(Arc::clone(core), snapshot_made));
    core.spawn("retention", retention::run(Arc::clone(core)));
}

fn raft_config(timings: &Timings, has_peers: bool) -> Result<Config, openraft::ConfigError> {
    let millis = |time: Duration| u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
    let config = Config {
        cluster_name: "muniment".to_owned(),
        heartbeat_interval: millis(timings.heartbeat),
        election_timeout_min: millis(timings.election_min),
        election_timeout_max: millis(timings.election_max),
        // If a response is lost, the request is repeated. The installation continues meanwhile.
        install_snapshot_timeout: millis(5 * timings.peer_call),
        max_payload_entries: 64,
        snapshot_policy: SnapshotPolicy::Never,
        // openraft would purge up to each snapshot. Instead `catch_up/retention.rs` purges to state dumps.
        max_in_snapshot_log_to_keep: u64::MAX,
        state_machine_channel_size: Some(65_536),
        // A leader without a quorum sends nothing in every other interval, so that others can elect one.
        quorum_loss_probe_interval: Some(2 * millis(timings.election_max)),
        enable_pre_vote: Some(true),
        // Do not campaign until the rollback check has passed.
        enable_elect: !has_peers,
        enable_leader_restore: Some(false),
        allow_log_reversion: Some(false),
        ..Config::default()
    };

    config.validate()
}
