//! `munimentd serve`: the node's parts in the order in which they start and stop.

pub(crate) mod descriptors;
pub(crate) mod logging;
pub(crate) mod node;
pub(crate) mod signals;

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, bail};
use muniment_raft::NodeState;
use muniment_service::StartCheck;

use crate::cli::Given;
use crate::config::Config;
use crate::init;
use crate::own::Own;
use node::Running;
use signals::{Signal, Signals};

/// How long the node says that it is not ready before anything of it ends: load balancers and clients turn away.
const TURN_AWAY: Duration = Duration::from_secs(3);
/// How long a stop may take: a thread may wait for a disk that never answers. The next start finds the files as after a crash.
const STOP_MAX: Duration = Duration::from_secs(24);
/// Between two looks at whether the node still runs.
const LOOK: Duration = Duration::from_millis(200);

/// Runs the node until it is told to stop, or fails.
///
/// # Errors
/// What kept it from starting, or what ended it.
pub(crate) fn run(config: &Config, given: Given) -> anyhow::Result<()> {
    let _log = logging::start(config.log);
    descriptors::raise();
    descriptors::insist_on(&config.accept)?;
    let runtime =
        tokio::runtime::Builder::new_multi_thread().enable_all().build().context("cannot start threads")?;
    let runtime_handle = runtime.handle().clone();
    // The file may say something else by then.
    init::incarnation(&config.data)?;
    let own = Own::of(config)?;
    let start_check: StartCheck = Arc::new(move || {
        let checked = given.config().and_then(|config| {
            own.insist_on_data(&config.data)?;
            init::incarnation(&config.data)?;
            let (files, _) = given.check(&config, &own.ports)?;
            own.insist_on_port(&config, &files.roster)?;
            node::introductions(&config, &files, &runtime_handle)
        });
        checked.map_err(|error| format!("{error:#}"))
    });
    let done = runtime.block_on(serve(config, start_check));
    // What still runs is calls whose time is over.
    runtime.shutdown_timeout(Duration::from_secs(1));
    done
}

async fn serve(config: &Config, start_check: StartCheck) -> anyhow::Result<()> {
    let mut signals = Signals::listen()?;
    let running = tokio::select! {
        running = Running::start(config, start_check) => running?,
        // Applying the log again may take a while. Whatever the start has done, the next one finds it as after a crash.
        () = signals.stop() => {
            tracing::info!("stop requested during start: exiting immediately");
            return Ok(());
        }
    };
    tracing::info!(
        node = running.node().0,
        client = %running.public_address(),
        peer = %running.peer_address(),
        internal = %running.internal_address(),
        "serving"
    );
    let failure = loop {
        match tokio::time::timeout(LOOK, signals.next()).await {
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
            running.turn_away();
            tokio::time::sleep(TURN_AWAY).await;
        }
        running.stop().await;
    };
    let cut_short = tokio::select! {
        () = stop => None,
        () = signals.stop() => Some("second stop signal: exiting immediately".to_owned()),
        () = tokio::time::sleep(STOP_MAX) => Some(format!("shutdown took over {STOP_MAX:?}: exiting immediately; check the disk")),
    };
    match (failure, cut_short) {
        (Some(reason), _) => bail!("the node failed: {reason}"),
        (None, Some(why)) => bail!(why),
        (None, None) => Ok(()),
    }
}
