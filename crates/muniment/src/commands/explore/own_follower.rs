//! The follower inside `muniment explore`. Its failures never stop the pages, which can also read directly.

use std::convert::Infallible;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, bail};
use axum::Router;
use axum::routing::get;
use muniment_client::Client;
use muniment_console::{Activity, SharedStore, StoreUse};
use muniment_core::Suite;
use muniment_findings_cache::Follower;
use muniment_io::{UsageError, console};
use muniment_reader::Bureaus;
use parking_lot::Mutex;
use tokio::net::TcpListener;
use tokio::sync::watch;

use super::ExploreArguments;
use crate::cli::Connection;
use crate::commands::finding::watch::store_metrics;
use crate::commands::follow_up;
use crate::commands::store::{FOLLOW_INTERVAL, FollowerStatus, Following};
use crate::contexts::Chosen;
use crate::failure;

const RETRY_INTERVAL: Duration = Duration::from_secs(15);

/// Chooses the store, if any, and keeps it current until the program ends.
pub(super) async fn start(
    connection: &Connection,
    client: &Client,
    arguments: &ExploreArguments,
) -> anyhow::Result<Option<Arc<SharedStore>>> {
    let Some(store) = choose(connection, client, arguments)?.map(Arc::new) else {
        if arguments.metrics.is_some() {
            bail!(UsageError("--metrics describes a store: add --store DIR".to_owned()));
        }
        return Ok(None);
    };

    let follower = OwnFollower { client: client.clone(), store: Arc::clone(&store), status: Arc::default() };
    if let Some(address) = arguments.metrics {
        follower.serve_metrics(address).await?;
    }

    tokio::spawn(follower.run());
    Ok(Some(store))
}

fn choose(
    connection: &Connection,
    client: &Client,
    arguments: &ExploreArguments,
) -> anyhow::Result<Option<SharedStore>> {
    if arguments.store.no_store || connection.stale {
        return Ok(None);
    }

    if let Some(dir) = arguments.store.dir(connection)? {
        // A mistyped path is reported before anything is served.
        if !Follower::is_running(&dir) {
            drop(Follower::open(&dir)?);
        }
        return Ok(Some(SharedStore::new(dir, StoreUse::Always, note)));
    }

    // A deployed console's state directory may be a small temporary one.
    if arguments.serve.is_some() {
        return Ok(None);
    }
    Ok(default_dir(connection, client)?.map(|dir| SharedStore::new(dir, StoreUse::OnceLarge, note)))
}

/// Contexts of several ledgers, bureaus and departments can share a state directory.
fn default_dir(connection: &Connection, client: &Client) -> anyhow::Result<Option<PathBuf>> {
    let Chosen { file, name, context } = Chosen::read(connection)?;
    let state = context.options(&file, &name)?.state_dir;
    let ledger = client.trust().ledger_id.to_string();
    let scope = client.acts_for().map(|scope| Suite::Sha256.hash(&[scope.encode().as_bytes()]).to_string());
    let department = scope.map(|digest| format!("-{digest:.16}")).unwrap_or_default();

    let name = client.bureau().map(|bureau| format!("store-{ledger:.16}-{bureau}{department}"));
    Ok(state.zip(name).map(|(state, name)| state.join(name)))
}

/// A closed stderr is no reason to stop.
fn note(line: &str) {
    drop(console::note(line));
}

struct OwnFollower {
    client: Client,
    store: Arc<SharedStore>,
    status: Arc<Mutex<FollowerStatus>>,
}

impl OwnFollower {
    async fn serve_metrics(&self, address: SocketAddr) -> anyhow::Result<()> {
        let bureau =
            Bureaus::of_trust(&self.client.current_trust()).name(follow_up::own_bureau(&self.client)?);
        let listener = TcpListener::bind(address).await.with_context(|| format!("listen on {address}"))?;
        console::note(format_args!("metrics {}", listener.local_addr()?))?;

        let status = Arc::clone(&self.status);
        let page = get(move || std::future::ready(store_metrics::page(&bureau, *status.lock())));
        tokio::spawn(axum::serve(listener, Router::new().route("/metrics", page)).into_future());
        Ok(())
    }

    async fn run(self) -> Infallible {
        while !self.store.is_wanted(&self.client).await {
            tokio::time::sleep(FOLLOW_INTERVAL).await;
        }
        note(&format!(
            "results are kept in the store {}; --no-store turns that off",
            self.store.dir.display()
        ));

        let mut last_reason = String::new();
        loop {
            while Follower::is_running(&self.store.dir) {
                self.store.report(Activity::Idle);
                tokio::time::sleep(FOLLOW_INTERVAL).await;
            }

            let Err(error) = Box::pin(self.follow()).await;
            self.store.report(Activity::Idle);

            let reason = failure::message(&error);
            if reason != last_reason {
                note(&format!("the store was not updated, trying again: {reason}"));
                last_reason = reason;
            }
            tokio::time::sleep(RETRY_INTERVAL).await;
        }
    }

    async fn follow(&self) -> anyhow::Result<Infallible> {
        // If the first fill fails, as on a full disk, the store is released, so that no page waits for it.
        let first = Following::open(&self.client, &self.store.dir)?;
        self.observe(first.status(), first.once()).await?;

        let further = Following::open(&self.client, &self.store.dir)?;
        self.observe(further.status(), further.run(FOLLOW_INTERVAL)).await
    }

    /// Passes the status of some work on to the pages and the metrics.
    async fn observe<T>(
        &self,
        mut updates: watch::Receiver<FollowerStatus>,
        work: impl Future<Output = T>,
    ) -> T {
        let earlier = *self.status.lock();

        let pass_on = async {
            while updates.changed().await.is_ok() {
                let latest = *updates.borrow_and_update();
                let status = FollowerStatus {
                    last_round: latest.last_round.or(earlier.last_round),
                    rebuilds: earlier.rebuilds + latest.rebuilds,
                    differences: earlier.differences + latest.differences,
                    ..latest
                };

                *self.status.lock() = status;
                self.store.report(activity(&status));
            }
        };
        tokio::join!(Box::pin(work), pass_on).0
    }
}

const fn activity(status: &FollowerStatus) -> Activity {
    if status.last_round.is_some() && status.records_behind == 0 {
        return Activity::Idle;
    }
    Activity::Reading { done: status.tree_size, total: status.tree_size + status.records_behind }
}
