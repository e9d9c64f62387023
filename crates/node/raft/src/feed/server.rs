//! A member's side of the feed.
//!
//! It shares no worker with Raft and keeps no state for callers, so they cannot delay replication or purging.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use bytes::Bytes;
use muniment_core::{LogIndex, TreeSize, UnixMillis};
use muniment_storage::last_backup;
use muniment_storage::manifest::{DirectorySource, FileSource as _};
use parking_lot::Mutex;
use thiserror::Error;
use tokio::sync::Semaphore;

use crate::apply::published::ReadError;
use crate::catch_up::snapshot_server;
use crate::environment::{Environment as _, SystemEnvironment};
use crate::feed::messages::{Certified, ENTRIES_MAX, Entries, Request};
use crate::handle::Handle;
use crate::shared::core::Core;

/// How long a request for entries waits for a new checkpoint.
pub const LONG_POLL: Duration = Duration::from_secs(1);
/// Bytes of entries in one response, unless the first alone has more.
const ENTRY_BYTES_MAX: usize = 2 * 1024 * 1024;
/// A caller that lacks this many leaves of the snapshot catches up faster with it than with the log.
const SNAPSHOT_LEAVES_MIN: u64 = 65_536;
/// The log bytes of a typical leaf. A snapshot is slower than a log that is shorter than its state dump.
const LEAF_BYTES: u64 = 256;
/// The interval before a snapshot is requested again, if the first request produced none.
const SNAPSHOT_RETRY_INTERVAL: Duration = Duration::from_secs(20);
/// The most concurrent disk reads, for all callers together.
const READS_MAX: usize = 4;

/// Why a feed request is refused.
#[derive(Debug, Error)]
pub enum FeedError {
    /// It cannot be decoded.
    #[error("{0}; run the same release as the member")]
    Request(String),
    /// The member cannot serve it now.
    #[error(transparent)]
    Read(#[from] ReadError),
}

/// Serves a member's replicas and backups.
pub struct FeedServer {
    node: Handle<SystemEnvironment>,
    reads: Arc<Semaphore>,
    /// When a snapshot was last requested, and the tree size then.
    last_request: Mutex<Option<(Instant, TreeSize)>>,
    backed_up_at: AtomicU64,
}

type Member = Core<SystemEnvironment>;

impl FeedServer {
    /// The feed of a running member.
    #[must_use]
    pub fn new(node: Handle<SystemEnvironment>) -> Self {
        let reads = Arc::new(Semaphore::new(READS_MAX));
        let space = &node.core.space;
        let backed_up_at = last_backup::read(space.disk(), space.data_dir()).map_or(0, |time| time.0);

        Self { node, reads, last_request: Mutex::default(), backed_up_at: AtomicU64::new(backed_up_at) }
    }

    /// When a backup last reported that it was complete; 0 if none has.
    #[must_use]
    pub fn backed_up_at(&self) -> UnixMillis {
        UnixMillis(self.backed_up_at.load(Ordering::Relaxed))
    }

    /// Responds to one request. Needs a tokio runtime.
    ///
    /// # Errors
    /// [`FeedError`].
    pub async fn respond(&self, request: &[u8]) -> Result<Bytes, FeedError> {
        let request = Request::decode(request).map_err(|error| FeedError::Request(error.to_string()))?;
        self.node.view_or_last_known()?;

        let response = match request {
            Request::Entries { next, size, roster } => {
                let news = self.node.core.cosigned.wait(TreeSize(size.0.saturating_add(1)));
                tokio::time::timeout(LONG_POLL, news).await.ok();
                self.read(move |core| entries(core, next, size, roster)).await?.encode()
            }
            Request::Snapshot { held, min_size } => {
                let snapshot = self.read(move |core| Ok(snapshot(core, held, min_size))).await?;
                if snapshot.is_none() {
                    self.request_snapshot().await;
                }
                snapshot.map(|snapshot| snapshot.encode().into()).unwrap_or_default()
            }
            Request::Range { name, offset, length } => {
                self.read(move |core| range(core, &name, offset, length)).await?
            }
            Request::Size => Bytes::copy_from_slice(&self.node.read_index().await?.size.0.to_be_bytes()),
            Request::AdvanceTime { lag_ms } => {
                let view = self.node.advance_time(lag_ms).await?;
                [view.size.0, view.state.head().accepted_at.0].map(u64::to_be_bytes).concat().into()
            }
            Request::BackedUp => {
                self.note_backup().await?;
                Bytes::new()
            }
        };

        Ok(response)
    }

    /// A time that cannot be stored fails no backup: a full disk is a good reason to make one.
    async fn note_backup(&self) -> Result<(), ReadError> {
        let now = SystemEnvironment.now();
        self.backed_up_at.store(now.0, Ordering::Relaxed);

        let write =
            move |core: &Member| Ok(last_backup::write(core.space.disk(), core.space.data_dir(), now));
        if let Err(error) = self.read(write).await? {
            tracing::warn!(%error, "cannot store the time of the last backup");
        }
        Ok(())
    }

    async fn read<T: Send + 'static>(
        &self,
        read: impl FnOnce(&Member) -> Result<T, ReadError> + Send + 'static,
    ) -> Result<T, ReadError> {
        let permit = Arc::clone(&self.reads).acquire_owned().await;
        let core = Arc::clone(&self.node.core);
        let done = tokio::task::spawn_blocking(move || {
            let _permit = permit;
            read(&core)
        });
        done.await.map_err(|error| ReadError::NotReadable(error.to_string()))?
    }

    /// Requests one snapshot at a time: members keep only one awaiting signatures, and a second replaces it.
    async fn request_snapshot(&self) {
        let view = self.node.core.published.view();
        let offered = view.files.certified_snapshot().map(|snapshot| snapshot.size);

        {
            let mut last_request = self.last_request.lock();
            if last_request
                .is_some_and(|(at, size)| at.elapsed() < SNAPSHOT_RETRY_INTERVAL && offered < Some(size))
            {
                return;
            }
            *last_request = Some((Instant::now(), view.size));
        }

        if !snapshot_server::request_snapshot(&self.node.core).await {
            *self.last_request.lock() = None;
        }
    }
}

fn entries(core: &Member, next: LogIndex, size: TreeSize, known: (u64, u64)) -> Result<Entries, ReadError> {
    // Read them in this order, so that the view and the roster cover the checkpoint.
    let checkpoint = core.cosigned.latest();
    let view = core.published.view();
    let members = core.membership.now();

    let offered = view.files.certified_snapshot().map_or(0, |snapshot| snapshot.size.0);
    let is_purged = || core.tail.purged().is_some_and(|purged| purged.index >= next.0);

    let entries = if checkpoint.as_ref().is_none_or(|checkpoint| checkpoint.body.size <= size) {
        Some(Vec::new())
    } else if is_purged()
        || offered.saturating_sub(size.0) >= SNAPSHOT_LEAVES_MIN.max(core.dump_bytes() / LEAF_BYTES)
    {
        None
    } else {
        let applied = view.log_index.map_or(0, |index| index.0 + 1);
        let end = applied.min(next.0.saturating_add(ENTRIES_MAX.into())).max(next.0);
        match core.tail.read(next.0..end, ENTRY_BYTES_MAX) {
            _ if is_purged() => None,
            read => Some(read.map_err(|error| ReadError::NotReadable(error.to_string()))?),
        }
    };

    let is_known = known == (members.roster.epoch(), members.roster.completed());
    Ok(Entries {
        leader: core.router.leader(),
        raft_term: view.raft_term,
        is_current: core.lifecycle.is_running() && core.quorum_lost().is_none(),
        roster: if is_known { Vec::new() } else { core.membership.proven().encode() },
        checkpoint: checkpoint.map(|checkpoint| checkpoint.to_note().into()).unwrap_or_default(),
        entries,
    })
}

fn snapshot(core: &Member, held: TreeSize, min_size: TreeSize) -> Option<Certified> {
    let manifest = core.current.manifest().ok().filter(|manifest| manifest.size() >= min_size.max(held))?;
    let offer = snapshot_server::offer_of(core, &manifest, held)?;
    let last = muniment_core::LeafIndex(manifest.size().0.saturating_sub(1));
    let checkpoint = core.published.view().files.first_note_covering(last).ok().flatten().unwrap_or_default();
    Some(Certified { roster: core.membership.proven().encode(), offer, checkpoint })
}

fn range(core: &Member, name: &str, offset: u64, length: u64) -> Result<Bytes, ReadError> {
    if snapshot_server::has_damage(core, name, offset, length) {
        return Err(ReadError::Damaged(name.to_owned()));
    }
    let source = DirectorySource::new(core.current.disk(), &core.space.data_dir().join("ledger"));
    let unreadable = |_| ReadError::NotReadable(format!("it has no {length} bytes at {offset} of {name}"));
    source.read(name, offset, length).map(Bytes::from).map_err(unreadable)
}
