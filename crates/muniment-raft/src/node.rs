//! One member of a ledger: starting it. Longer than other files because it is the one
//! place where every part is joined to the others.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures::FutureExt as _;
use futures::future::BoxFuture;
use muniment_core::signatures::HeldSignatures;
use muniment_store::SideFile;
use muniment_store::ledger::Checkpoints;
use openraft::{Config, SnapshotPolicy};
use tokio::sync::{Notify, mpsc};

use crate::apply::apply_worker::{ApplyOutputs, ApplyWorker};
use crate::apply::machine::Machine;
use crate::apply::published::Published;
use crate::apply::recovery::{Opened, Recovered, recover};
use crate::apply::reopening::Reopening;
use crate::apply::start_error::StartError;
use crate::apply::state_machine::{RaftOf, StateMachine};
use crate::apply::sync_pace::SyncPace;
use crate::apply::sync_worker::SyncWorker;
use crate::apply::verify_stage::VerifyStage;
use crate::catch_up::derive::{self, DeriveWorker};
use crate::catch_up::{fetch, retention};
use crate::change::{driver, roster_exchange};
use crate::environment::{Environment, LifeClock, SystemEnvironment};
use crate::gauges::Gauges;
use crate::handle::Handle;
use crate::health::confirmation;
use crate::health::disk_watch;
use crate::health::divergence;
use crate::health::forgotten;
use crate::health::repair;
use crate::health::scrub;
use crate::health::{clocks, quorum};
use crate::lifecycle::Lifecycle;
use crate::log::log_queue::{LogQueue, LogWorker, log_queue};
use crate::log::log_reads::{LogReads, log_reads};
use crate::log::log_storage::LogStorage;
use crate::log::snapshot::{CurrentSnapshot, RaftSnapshotMeta, SnapshotPoints};
use crate::options::{Options, Timings};
use crate::peers::lags::Lags;
use crate::peers::membership::Membership;
use crate::peers::network::NetworkFactory;
use crate::peers::point_leases::PointLeases;
use crate::peers::promises::{Confirmation, Promises};
use crate::queues::Queues;
use crate::seal::board::{Board, Cosigned};
use crate::seal::seal_worker::SealWorker;
use crate::shared::abstention::Abstentions;
use crate::shared::core::Core;
use crate::shared::disk_space::DiskSpace;
use crate::shared::evaluator::Answering;
use crate::shared::files_worker::{Files, files};
use crate::shared::peer_health::PeerHealth;
use crate::shared::points::Points;
use crate::shared::router::Router;
use crate::tasks;
use crate::workers::Workers;
use crate::write::admitter::Admitter;
use crate::write::proposer::Proposer;

/// What openraft drives: the log, and the door to the apply worker.
pub type Storages<Rt> = (LogStorage<Rt>, StateMachine<Rt>);

/// One member of a ledger.
#[derive(Debug)]
pub struct Node;

impl Node {
    /// Opens the node's directory, replays its own log, and takes part in Raft. The node is `Recovering` until a leader
    /// has confirmed what its log holds; no read is answered before.
    ///
    /// # Errors
    /// [`StartError`] says what does not fit together; nothing was changed that the next start would miss.
    pub async fn start<R: Environment>(options: Options<R>) -> Result<Handle<R>, StartError> {
        let (parts, state_machine, queues) = prepare(options, SnapshotPoints::Derived)?;
        let raft = parts.start_raft(state_machine).await?;
        Ok(Handle::new(parts.start_tasks(raft, queues)))
    }

    /// [`Self::start`] on this machine, built with this crate: each program that names `start` builds openraft and every task
    /// of the node for itself, which takes minutes.
    ///
    /// # Errors
    /// As [`Self::start`].
    pub fn start_here(
        options: Options<SystemEnvironment>,
    ) -> BoxFuture<'static, Result<Handle<SystemEnvironment>, StartError>> {
        Self::start(options).boxed()
    }

    /// The two storages under openraft, on the node's real files, without a Raft: for openraft's own test suite.
    ///
    /// # Errors
    /// As [`Node::start`].
    pub fn storage<R: Environment>(options: Options<R>) -> Result<Storages<R::Runtime>, StartError> {
        let (parts, state_machine, ..) = prepare(options, SnapshotPoints::Every)?;
        Ok((LogStorage::new(parts.queue, parts.reads, parts.gauges), state_machine))
    }
}

type Prepared<R> = (Parts<R>, StateMachine<<R as Environment>::Runtime>, Queues<R>);

/// Opens the directory, replays, and starts every worker.
fn prepare<R: Environment>(options: Options<R>, points: SnapshotPoints) -> Result<Prepared<R>, StartError> {
    let recovered = recover(&options)?;
    let lifecycle = Lifecycle::new();
    let clock = LifeClock::<R>::start();
    let gauges = Gauges::default();
    let mut queues = Queues::<R>::new();
    let (running, ended) = mpsc::channel(1);
    let Recovered { data_dir, log_writer, log_files, tail, opened, checkpoints, log_id, membership, .. } =
        recovered;
    let current = CurrentSnapshot::new(points, data_dir.disk(), data_dir.ledger_dir());
    lifecycle.tell_mended(data_dir.mended());
    lifecycle.tell_mended(opened.files().mended());
    current.open(opened.files())?;
    if points == SnapshotPoints::Derived {
        let own = RaftSnapshotMeta { last_log_id: log_id, last_membership: membership.clone() };
        current.insist_on_start(tail.purged(), own);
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
        commands: queues.apply.sender(),
        verify_stage: verify_stage.clone(),
        gauges: gauges.clone(),
        lifecycle: lifecycle.clone(),
        current: current.clone(),
        last: log_id,
        membership,
        handed_over_bytes_max: options.limits.handed_over_bytes_max,
        backlog: None,
    };
    let (files, files_worker) = files(&workers.data_dir, lifecycle.clone());
    workers.start("files", files_worker.run());
    let promises = Promises::restore(workers.data_dir.kept(SideFile::Promises)?.as_deref());
    let signatures = HeldSignatures::default();
    let members =
        Membership::new(recovered.roster, recovered.own, Arc::clone(&options.transport), signatures.clone());
    members.follow(&published.view().world).map_err(|error| StartError::Replay(error.to_string()))?;
    let parts = Parts {
        membership: Arc::new(members),
        options,
        lifecycle,
        clock,
        gauges,
        published,
        queue,
        reads,
        current,
        files,
        leases: PointLeases::default(),
        lags: Lags::default(),
        promises,
        signatures,
        cosigned: Cosigned::default(),
        made: Arc::new(Notify::new()),
        ended,
    };
    parts.start_sealing(&workers, &mut queues, &checkpoints, log_files.last_intent())?;
    parts.start_apply(&workers, &mut queues, opened, verify_stage)?;
    parts.start_sync(&workers, &mut queues);
    parts.start_deriving(&workers, &mut queues);
    Ok((parts, state_machine, queues))
}

/// What [`Node::start`] has put together so far.
struct Parts<R: Environment> {
    options: Options<R>,
    membership: Arc<Membership>,
    lifecycle: Lifecycle,
    clock: LifeClock<R>,
    gauges: Gauges,
    published: Published,
    queue: LogQueue,
    reads: LogReads,
    current: CurrentSnapshot,
    files: Files,
    leases: PointLeases,
    lags: Lags,
    promises: Promises,
    /// What the board verified, receipts need not verify again.
    signatures: HeldSignatures,
    cosigned: Cosigned,
    /// Told after each derived point that others may take over.
    made: Arc<Notify>,
    /// Ends when every worker has.
    ended: mpsc::Receiver<()>,
}

impl<R: Environment> Parts<R> {
    /// Whether there is anybody to whom this node could have promised anything.
    fn has_peers(&self) -> bool {
        !self.membership.now().other_voters().is_empty()
    }

    fn start_sealing(
        &self,
        workers: &Workers<R>,
        queues: &mut Queues<R>,
        checkpoints: &Checkpoints,
        last_intent: Option<muniment_store::raft_log::Intent>,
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
                self.promises.clone(),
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
            derive: queues.views.sender(),
            tasks: queues.seals.sender(),
        };
        let commands = queues.apply.take_receiver();
        let reopening = Reopening {
            data_dir: Arc::clone(&workers.data_dir),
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
            let (published, notary) = (self.published.clone(), Arc::clone(&self.options.notary));
            let (lifecycle, gauges) = (self.lifecycle.clone(), self.gauges.clone());
            let (timings, limits) = (self.options.timings.clone(), self.options.limits.clone());
            let (clock, membership) = (self.clock, Arc::clone(&self.membership));
            move |machine: Machine, reopening: Reopening| ApplyWorker {
                point_bytes: machine.files.derived_point().map_or(0, |point| point.record_bytes),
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
                pace: SyncPace::default(),
                aborts,
                build,
                reopening,
            }
        };
        match opened {
            Opened::Sound(machine) => workers.start("apply", make(*machine, reopening).run()),
            Opened::Damaged(closed) => {
                // Before a peer asks: nothing else is fetched until this is repaired.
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
            made: Arc::clone(&self.made),
        };
        workers.start("sync", sync.run());
    }

    fn start_deriving(&self, workers: &Workers<R>, queues: &mut Queues<R>) {
        let worker = DeriveWorker {
            views: queues.views.take_receiver(),
            membership: Arc::clone(&self.membership),
            notary: Arc::clone(&self.options.notary),
            key: self.options.keys.admission.clone(),
            lifecycle: self.lifecycle.clone(),
            tasks: queues.derive.sender(),
        };
        workers.start("derive", worker.run());
    }

    async fn start_raft(&self, state_machine: StateMachine<R::Runtime>) -> Result<RaftOf<R>, StartError> {
        let refused = |error: &dyn std::fmt::Display| StartError::Raft(error.to_string());
        let config = raft_config(&self.options.timings, self.has_peers()).map_err(|error| refused(&error))?;
        let network = NetworkFactory::<R>::new(
            Arc::clone(&self.options.transport),
            self.leases.clone(),
            self.lags.clone(),
            self.promises.clone(),
        );
        let log = LogStorage::new(self.queue.clone(), self.reads.clone(), self.gauges.clone());
        let node_id = self.options.node_id.0;
        let raft = RaftOf::<R>::new(node_id, Arc::new(config), network, log, state_machine).await;
        raft.map_err(|error| refused(&error))
    }

    fn start_tasks(self, raft: RaftOf<R>, mut queues: Queues<R>) -> Arc<Core<R>> {
        let has_peers = self.has_peers();
        let options = self.options;
        let points = Points::new(queues.derive.sender(), self.leases, queues.orders.sender());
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
            self.lifecycle.clone(),
        );
        let core = Arc::new(Core {
            me,
            peers: PeerHealth::new(Arc::clone(&membership), self.clock, self.lags),
            membership,
            raft,
            router,
            transport: options.transport,
            lifecycle: self.lifecycle,
            published: self.published,
            cosigned: self.cosigned,
            gauges: self.gauges,
            promises: self.promises,
            confirmation: Confirmation::default(),
            environment: options.environment.clone(),
            clock: self.clock,
            timings: options.timings,
            limits: options.limits,
            tail: self.reads.tail,
            current: self.current,
            points,
            files: self.files,
            answering: Answering::new(options.keys.admission.clone()),
            space,
            submissions: queues.submissions.sender(),
            apply: queues.apply.sender(),
            seals: queues.seals.sender(),
            contact: Mutex::default(),
            refused_term: Mutex::new(None),
            abstentions: Abstentions::at_start(has_peers),
            workers: tokio::sync::Mutex::new(self.ended),
        });
        let proposer = Proposer::new(&core, options.environment.clone(), queues.proposals.take_receiver());
        let admitter = Admitter {
            submissions: queues.submissions.take_receiver(),
            core: Arc::clone(&core),
            key: options.keys.admission,
            queue: VecDeque::new(),
        };
        core.spawn("proposer", proposer.run());
        core.spawn("admitter", admitter.run());
        let (founding, orders) = (options.roster.founding(), queues.orders.take_receiver());
        core.spawn("catch-up", fetch::run(Arc::clone(&core), founding.clone(), orders));
        core.spawn(
            "repair",
            repair::run(Arc::clone(&core), founding.clone(), queues.repairs.take_receiver()),
        );
        start_side_tasks(&core, queues, self.made);
        core
    }
}

/// What needs nothing but the core.
fn start_side_tasks<R: Environment>(core: &Arc<Core<R>>, mut queues: Queues<R>, made: Arc<Notify>) {
    core.spawn("roster exchange", roster_exchange::fetch(Arc::clone(core)));
    core.spawn("roster", roster_exchange::keep(Arc::clone(core)));
    core.spawn("membership changes", driver::run(Arc::clone(core)));
    core.spawn("scrub", scrub::run(Arc::clone(core)));
    core.spawn("clocks", clocks::run(Arc::clone(core)));
    core.spawn("quorum", quorum::run(Arc::clone(core)));
    core.spawn("disk watch", disk_watch::run(Arc::clone(core)));
    core.spawn("gossip", tasks::gossip(Arc::clone(core), queues.gossip.take_receiver()));
    core.spawn("divergence", divergence::run(Arc::clone(core), queues.divergences.take_receiver()));
    core.spawn("derive", derive::run(Arc::clone(core), queues.derive.take_receiver()));
    core.spawn("confirmation", confirmation::run(Arc::clone(core)));
    core.spawn("promises", confirmation::keep(Arc::clone(core)));
    core.spawn("recovery", forgotten::recovery_end(Arc::clone(core)));
    core.spawn("ticks", tasks::ticks(Arc::clone(core)));
    core.spawn("end of Raft", tasks::raft_end(Arc::clone(core)));
    core.spawn("snapshots", retention::snapshots(Arc::clone(core), made));
    core.spawn("retention", retention::run(Arc::clone(core)));
}

/// openraft's settings.
fn raft_config(timings: &Timings, asks_first: bool) -> Result<Config, openraft::ConfigError> {
    let millis = |time: Duration| u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
    let config = Config {
        cluster_name: "muniment".to_owned(),
        heartbeat_interval: millis(timings.heartbeat),
        election_timeout_min: millis(timings.election_min),
        election_timeout_max: millis(timings.election_max),
        // An answer that was lost is asked for again; installing goes on meanwhile.
        install_snapshot_timeout: millis(5 * timings.peer_call),
        max_payload_entries: 64,
        snapshot_policy: SnapshotPolicy::Never,
        // openraft would purge behind each snapshot; the log is purged behind world dumps, by us.
        max_in_snapshot_log_to_keep: u64::MAX,
        state_machine_channel_size: Some(65_536),
        quorum_loss_probe_interval: Some(2 * millis(timings.election_max)),
        enable_pre_vote: Some(true),
        // Campaigns wait until the members have told what this node promised them.
        enable_elect: !asks_first,
        enable_leader_restore: Some(false),
        allow_log_reversion: Some(false),
        ..Config::default()
    };
    config.validate()
}
