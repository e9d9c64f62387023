//! Decides whether a call uses a store, reads the ledger directly, or reports the progress of the first fill.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use axum::http::StatusCode;
use muniment_client::Client;
use muniment_findings_cache::{Follower, Need, WithStore};
use muniment_reader::Ledger;
use parking_lot::Mutex;

use crate::api::Api;
use crate::failure::{Failure, FailureClass, FillProgress};

/// With fewer leaves, a direct read takes a second or two.
const LARGE_TREE_SIZE: u64 = 20_000;

/// When a store is used.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StoreUse {
    /// Whatever the ledger's size.
    Always,
    /// Only for a large ledger, so that the results of a small one are never behind.
    OnceLarge,
}

/// What this process's follower is doing.
#[derive(Clone, Copy, Debug)]
pub enum Activity {
    /// It has not yet tried to follow.
    Starting,
    /// It is in a round.
    Reading {
        /// How many leaves it has.
        done: u64,
        /// The tree size.
        total: u64,
    },
    /// It pauses, has failed, or leaves the store to another follower.
    Idle,
}

/// A store, as the server and its follower share it.
#[derive(Debug)]
pub struct SharedStore {
    /// Its directory.
    pub dir: PathBuf,
    usage: StoreUse,
    notify: fn(&str),
    is_large: AtomicBool,
    activity: Mutex<Activity>,
}

impl SharedStore {
    /// `notify` is told why a call reads the ledger directly.
    #[must_use]
    pub const fn new(dir: PathBuf, usage: StoreUse, notify: fn(&str)) -> Self {
        Self {
            dir,
            usage,
            notify,
            is_large: AtomicBool::new(false),
            activity: Mutex::new(Activity::Starting),
        }
    }

    /// Whether it is to be followed and read by now.
    pub async fn is_wanted(&self, client: &Client) -> bool {
        self.usage == StoreUse::Always || self.is_large(client).await
    }

    /// Tells the pages what the follower is doing.
    pub fn report(&self, activity: Activity) {
        *self.activity.lock() = activity;
    }

    /// A ledger that does not respond counts as small, so that the direct read reports the failure.
    async fn is_large(&self, client: &Client) -> bool {
        if !self.is_large.load(Ordering::Relaxed)
            && let Ok(checkpoint) = Box::pin(client.checkpoint(None)).await
        {
            self.is_large.fetch_or(checkpoint.body.size.0 >= LARGE_TREE_SIZE, Ordering::Relaxed);
        }
        self.is_large.load(Ordering::Relaxed)
    }

    /// The response for a page that must wait. `None` if no results are on their way.
    fn filling(&self) -> Option<Failure> {
        let activity = *self.activity.lock();
        let progress = match activity {
            Activity::Idle if !Follower::is_filling(&self.dir) => return None,
            Activity::Idle | Activity::Starting => None,
            Activity::Reading { done, total } => Some(FillProgress { done, total }),
        };

        let mut failure = Failure::new(
            StatusCode::SERVICE_UNAVAILABLE,
            FailureClass::Filling,
            "the store is being filled: try again later",
        );
        failure.0.progress = progress;
        Some(failure)
    }
}

impl Api {
    /// The source of a page's results. It fails while the store of a large ledger is being filled, because a direct
    /// read would slow the follower down and outlast the proxy's timeout.
    pub(crate) async fn for_reading(&self, unproven: bool) -> Result<WithStore<Ledger<'_>>, Failure> {
        let store = if unproven { None } else { self.wanted_store().await };

        // Asked first, since the fill may end just after the store has failed to open.
        let filling = match store {
            Some(store) if store.is_large(&self.client).await => store.filling(),
            _ => None,
        };
        let notify = store.filter(|_| filling.is_none()).map(|store| store.notify);
        let source = open(self.ledger(unproven), store, Need::Recent, notify).await?;

        match filling {
            Some(failure) if source.store.is_none() => Err(failure),
            _ => Ok(source),
        }
    }

    /// The source for the list of cases, which a direct read can give even during a first fill.
    pub(crate) async fn for_cases(&self, unproven: bool) -> muniment_reader::Result<WithStore<Ledger<'_>>> {
        let store = if unproven { None } else { self.wanted_store().await };
        open(self.ledger(unproven), store, Need::Recent, None).await
    }

    /// The source for a reply or a case. Those have deadlines, so they do not wait for a first fill.
    pub(crate) async fn for_writing(&self) -> muniment_reader::Result<WithStore<Ledger<'_>>> {
        let store = self.wanted_store().await;
        open(self.ledger(false), store, Need::Current, store.map(|store| store.notify)).await
    }

    async fn wanted_store(&self) -> Option<&SharedStore> {
        let store = self.store.as_deref()?;
        store.is_wanted(&self.client).await.then_some(store)
    }
}

async fn open<'a>(
    ledger: Ledger<'a>,
    store: Option<&SharedStore>,
    need: Need,
    notify: Option<fn(&str)>,
) -> muniment_reader::Result<WithStore<Ledger<'a>>> {
    let dir = store.map(|store| store.dir.as_path());
    WithStore::open(ledger, dir, need, Arc::new(notify.unwrap_or(|_| {}))).await
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_page_waits_only_while_some_follower_works() {
        let dir = tempfile::tempdir().unwrap();
        let store = SharedStore::new(dir.path().to_owned(), StoreUse::Always, |_| {});
        let progress = || store.filling().map(|failure| json!(failure.0)["progress"].clone());
        assert_eq!(progress(), Some(json!(null)));

        store.report(Activity::Reading { done: 1, total: 3 });
        assert_eq!(progress(), Some(json!({"done": 1, "total": 3})));

        store.report(Activity::Idle);
        assert_eq!(progress(), None);

        let _other = Follower::open(dir.path()).unwrap();
        assert_eq!(progress(), Some(json!(null)));
    }
}
