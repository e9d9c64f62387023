//! Copying a snapshot's files from a member or a backup. Everything here blocks its thread.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use bytes::Bytes;
use futures::FutureExt as _;
use futures::executor::block_on;
use futures::future::BoxFuture;
use muniment_core::TreeSize;
use muniment_object_store::StateDir;
use muniment_raft::Feed;
use muniment_raft::standalone::{Certified, OfferError, Request};
use muniment_state_machine::{Keep, Ledger, RestoreError};
use muniment_storage::install::{Incoming, IncomingFile, fetched_name};
use muniment_storage::manifest::{DirectorySource, FileSource as _};
use muniment_storage::{DataDir, StorageError};

use crate::error::CopyError;
use crate::progress::Progress;
use crate::snapshot::Snapshot;

/// Ranges that are requested ahead of the one being written.
const RANGES_AHEAD: usize = 8;
/// The interval between requests for a snapshot that the members are still making.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// How long the members may take to make a snapshot of a small ledger.
const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(300);
/// They get a second more for this many leaves. Each may be an object in the dump, and they rest between
/// dumps.
const LEAVES_PER_SECOND: u64 = 10_000;

pub(crate) enum Source<'a> {
    Member(&'a dyn Feed),
    Backup(DirectorySource),
}

impl Source<'_> {
    fn range(
        &self,
        name: &str,
        (offset, length): (u64, u64),
    ) -> BoxFuture<'static, Result<Bytes, CopyError>> {
        match self {
            Self::Member(feed) => {
                let request = Request::Range { name: name.to_owned(), offset, length };
                feed.call(request.encode()).map(|response| response.map_err(CopyError::Member)).boxed()
            }
            Self::Backup(files) => {
                let unreadable = |error| match error {
                    StorageError::Io { error, .. } => {
                        CopyError::Invalid(format!("cannot read {name}: {error}"))
                    }
                    other => other.into(),
                };
                std::future::ready(files.read(name, offset, length).map(Bytes::from).map_err(unreadable))
                    .boxed()
            }
        }
    }

    /// Completes one file, and flushes it.
    pub(crate) fn copy(
        &self,
        name: &str,
        mut file: IncomingFile,
        progress: &Progress,
    ) -> Result<(), CopyError> {
        let mut missing = file.missing();
        let mut requested = VecDeque::new();
        loop {
            let free = RANGES_AHEAD - requested.len();
            requested.extend(missing.by_ref().take(free).map(|range| (range.1, self.range(name, range))));
            let Some((length, response)) = requested.pop_front() else { return Ok(file.finish()?) };

            let bytes = block_on(response)?;
            if bytes.len() as u64 != length {
                return Err(CopyError::Invalid(format!(
                    "got {} bytes of {name} instead of {length}",
                    bytes.len()
                )));
            }

            file.write(&bytes)?;
            progress.add_bytes(length);
        }
    }

    /// Copies, checks and installs what a snapshot has beyond the recovery point. Returns its state.
    pub(crate) fn install(
        &self,
        (data_dir, state_dir): (&DataDir, &StateDir),
        Snapshot { roster, offer, .. }: &Snapshot,
        progress: &Progress,
    ) -> Result<Ledger, CopyError> {
        let damaged = |error| match error {
            StorageError::Corrupt { path, offset, what } => {
                let name = fetched_name(data_dir.path(), &path);
                CopyError::Invalid(format!("the source's {name} is damaged at byte {offset}: {what}"))
            }
            other => other.into(),
        };

        let (size, root) = (offer.manifest.size(), offer.manifest.root());
        let held = data_dir.recovery_point()?.map_or(0, |point| point.size.0);
        let incoming = Incoming::begin(data_dir, offer.manifest.clone(), (size, root))?;
        progress.begin(size, incoming.bytes());

        // Copy the state dump first, because the member deletes it when it has a later snapshot.
        for about in incoming.files().iter().rev() {
            let file = incoming.file(about)?;
            progress.add_bytes(file.fetched_bytes());
            self.copy(&about.name, file, progress)?;
        }

        let dump = incoming.state().map_err(damaged)?;
        let state =
            match offer.restore(roster.founding(), || dump.reader(), Keep::InStore(state_dir.storage())) {
                // That is this disk's fault, and not the source's.
                Err(OfferError::Dump(RestoreError::Store(fault))) => {
                    return Err(CopyError::State(fault.into()));
                }
                state => state,
            };

        let check = state.as_ref().map(|state| progress.check(size.0.saturating_sub(held), state.view()));
        let check = check.as_ref().map(|check| check as _).map_err(ToString::to_string);
        incoming.finish(check).map_err(damaged)?.install(data_dir)?;
        state.map_err(CopyError::invalid("the state dump"))
    }
}

/// The member's snapshot of at least `min_size` leaves, with a proof for the first `held`. May wait for one.
pub(crate) fn request_snapshot(
    feed: &dyn Feed,
    held: TreeSize,
    min_size: TreeSize,
) -> Result<Certified, CopyError> {
    let began = Instant::now();
    let timeout = SNAPSHOT_TIMEOUT + Duration::from_secs(min_size.0 / LEAVES_PER_SECOND);
    while began.elapsed() < timeout {
        let response = block_on(feed.call(Request::Snapshot { held, min_size }.encode()));
        let response = response.map_err(CopyError::Member)?;

        if !response.is_empty() {
            return Certified::decode(&response).map_err(CopyError::invalid("the snapshot"));
        }
        std::thread::sleep(POLL_INTERVAL);
    }

    Err(CopyError::Member(format!(
        "the members certified no snapshot of {min_size} leaves within {} s; that takes as many signatures as a \
         checkpoint",
        timeout.as_secs()
    )))
}

/// The ledger's size as of a linearizable read at the member.
pub(crate) async fn request_size(feed: &dyn Feed) -> Result<TreeSize, String> {
    let response = feed.call(Request::Size.encode()).await?;
    let size = response[..].try_into().map_err(|_| "the member's response is not a tree size".to_owned())?;
    Ok(TreeSize(u64::from_be_bytes(size)))
}
