//! `munimentd serve` and `munimentd replica`: runs a node until a signal or a failure stops it.

pub(crate) mod descriptors;
pub(crate) mod logging;
pub(crate) mod node;
mod replica;
pub(crate) mod signals;

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, anyhow, bail};
use muniment_peer::tls::{Credentials, Trust};
use muniment_raft::{AlarmCode, NodeState};
use muniment_service::StartCheck;
use tokio::runtime::Runtime;

use crate::cli::ConfigArguments;
use crate::config::{Config, ReplicaConfig};
use crate::in_use::InUse;
use crate::init;
use node::RunningMember;
use replica::RunningReplica;
use signals::{Signal, Signals};

/// How long the node reports not ready before stopping, so that load balancers and clients can move away.
const DRAIN_DELAY: Duration = Duration::from_secs(3);
/// The time limit for shutdown, as a thread may hang on the disk. The next start recovers as after a crash.
const STOP_MAX: Duration = Duration::from_secs(24);
/// The interval between checks that the node has not failed.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// A member or a replica that has started.
pub(crate) trait Served {
    fn state(&self) -> NodeState;

    /// Reads certificates and revocation lists again.
    async fn reload(&self);

    /// Reports that it is about to stop, while it still serves everything.
    fn start_draining(&self);

    async fn stop(self);
}

/// Runs the node until it gets a stop signal or fails.
pub(crate) fn run(config: &Config, given: ConfigArguments) -> anyhow::Result<()> {
    let _log = logging::start(config.log);
    descriptors::raise();
    descriptors::insist_on(&config.accept)?;

    let runtime = runtime()?;
    let runtime_handle = runtime.handle().clone();

    // Check and record the directory now. `start_check` rereads the configuration, which may change by then.
    init::incarnation(&config.data)?;
    let in_use = InUse::of(config)?;
    let start_check: StartCheck = Arc::new(move || {
        let checked = given.config().and_then(|config| {
            in_use.check_data_dir(&config.data)?;
            init::incarnation(&config.data)?;
            let (files, _) = given.check(&config, &in_use.ports)?;
            in_use.check_peer_port(&config, &files.roster)?;
            node::introductions(&config, &files, &runtime_handle)
        });
        checked.map_err(|error| format!("{error:#}"))
    });

    let start = async {
        let running = RunningMember::start(config, start_check).await?;
        tracing::info!(
            node = running.node().0,
            version = env!("MUNIMENT_BUILD_VERSION"),
            client = %running.public_address(),
            peer = %running.peer_address(),
            internal = %running.internal_address(),
            "serving"
        );
        Ok(running)
    };

    serve_on(runtime, start)
}

/// Whether the node stopped because it is no longer a member, so that no restart can help.
pub(crate) fn was_removed(error: &anyhow::Error) -> bool {
    let code = format!("{}: ", AlarmCode::MemberRemoved);
    error.chain().any(|cause| cause.to_string().starts_with(&code))
}

/// Runs a read replica until it gets a stop signal or fails.
pub(crate) fn replica(config: &ReplicaConfig, is_offline: bool) -> anyhow::Result<()> {
    let _log = logging::start(config.log);
    descriptors::raise();
    descriptors::insist_on(&config.accept)?;
    serve_on(runtime()?, RunningReplica::start(config, is_offline))
}

fn runtime() -> anyhow::Result<Runtime> {
    tokio::runtime::Builder::new_multi_thread().enable_all().build().context("cannot start threads")
}

fn serve_on(
    runtime: Runtime,
    start: impl Future<Output = anyhow::Result<impl Served>>,
) -> anyhow::Result<()> {
    let done = runtime.block_on(serve(Box::pin(start)));
    // Only calls that outlasted the drain period are still running.
    runtime.shutdown_timeout(Duration::from_secs(1));
    done
}

async fn serve(start: impl Future<Output = anyhow::Result<impl Served>>) -> anyhow::Result<()> {
    let mut signals = Signals::listen()?;
    let running = tokio::select! {
        running = start => running?,
        // Log replay may take a while. Interrupting it is safe: the next start recovers as after a crash.
        () = signals.stop() => {
            tracing::info!("stop requested during start: exiting immediately");
            return Ok(());
        }
    };

    let failure = loop {
        match tokio::time::timeout(POLL_INTERVAL, signals.next()).await {
            Ok(Signal::Reload) => running.reload().await,
            Ok(Signal::Stop) => break None,
            Err(_) => {
                if let NodeState::Failed(reason) = running.state() {
                    break Some(reason);
                }
            }
        }
    };

    let stop = async {
        if failure.is_none() {
            running.start_draining();
            tokio::time::sleep(DRAIN_DELAY).await;
        }
        running.stop().await;
    };
    let cut_short = tokio::select! {
        () = stop => None,
        () = signals.stop() => Some("second stop signal: exiting immediately".to_owned()),
        () = tokio::time::sleep(STOP_MAX) => Some(format!("shutdown took over {STOP_MAX:?}: exiting immediately; check the disk")),
    };

    match (failure, cut_short) {
        (Some(reason), _) => Err(anyhow!(reason).context("the node failed")),
        (None, Some(why)) => bail!(why),
        (None, None) => Ok(()),
    }
}

/// Reloads certificates and revocation lists. Invalid ones are logged and ignored.
async fn reload(credentials: &[Arc<Credentials>], trust: &Arc<Trust>) {
    for credentials in credentials {
        match credentials.reload() {
            Ok(()) => tracing::info!(file = %credentials.files().0.display(), "certificate reloaded"),
            Err(error) => {
                tracing::error!(%error, "cannot reload the certificate; keeping the current one")
            }
        }
    }

    let trust = Arc::clone(trust);
    match tokio::task::spawn_blocking(move || trust.reload_revocations()).await {
        Ok(Ok(cut)) => tracing::info!(cut, "revocation lists reloaded"),
        Ok(Err(error)) => tracing::error!(%error, "some revocation lists were refused"),
        Err(error) => tracing::error!(%error, "cannot read revocation lists"),
    }
}
