//! Fetches a snapshot when the leader's log no longer reaches back to this node's.
//!
//! openraft's leader requests the installation of its snapshot, but sends no bytes. This node defers its
//! response, fetches from any member what the snapshot has beyond its own files, and checks it. openraft
//! installs it in response to the leader's next request. Fetching never delays votes or heartbeats.

use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt as _;
use futures::future::Either;
use futures::stream::FuturesOrdered;
use muniment_core::founding::Founding;
use muniment_core::{LogIndex, NodeId, TreeSize};
use muniment_state_machine::{Keep, Ledger, RestoreError};
use muniment_storage::fsck::LeafCheck;
use muniment_storage::install::{Incoming, IncomingFile, fetched_name};
use muniment_storage::ledger::DumpedState;
use muniment_storage::manifest::{DirectorySource, FileSource as _, ManifestFile};
use muniment_storage::{DataDir, StorageError};
use openraft::AsyncRuntime;
use tokio::sync::{mpsc, oneshot};

use crate::alarm::AlarmCode;
use crate::catch_up::meter::{Meter, Purpose};
use crate::catch_up::offer::{CheckedOffer, Offer, OfferError};
use crate::catch_up::snapshot_server::{self, range_request};
use crate::environment::Environment;
use crate::log::codec::put_block;
use crate::log::snapshot::{FetchedSnapshot, RaftSnapshot, RaftSnapshotMeta, SnapshotData};
use crate::messages::FetchRequest;
use crate::peers::peer_messages::Kind;
use crate::peers::snapshot_leases::LEASE_DURATION;
use crate::peers::transport::Lane;
use crate::shared::core::Core;
use crate::shared::snapshots::CatchUpState;

/// The most ranges requested at once. One arrives in time over a 1 Mbit/s link, and eight fill a fast link.
const RANGES_IN_FLIGHT_MAX: usize = 8;
/// Tries for one range, each with the next member, before the attempt ends. The leader then triggers another.
const RANGE_TRIES: usize = 6;
/// The interval between requests for an offer that the peer cannot make yet.
const OFFER_RETRY_INTERVAL: Duration = Duration::from_millis(500);
/// Requests for an offer before the attempt ends. The leader, perhaps a new one, triggers the next attempt.
const OFFER_TRIES: usize = 5;
/// The pause after a failed attempt. Without it the leader would trigger the next one within 100 ms.
const RETRY_DELAY: Duration = Duration::from_secs(1);

#[derive(Debug, thiserror::Error)]
pub(crate) enum FetchError {
    #[error("{0}")]
    NoResponse(String),
    #[error("{0}")]
    Storage(StorageError),
    #[error("the node has stopped")]
    Stopped,
}

/// Fetches each requested snapshot, until the node stops.
pub(crate) async fn run<R: Environment>(
    core: Arc<Core<R>>,
    founding: Founding,
    mut requests: mpsc::UnboundedReceiver<FetchRequest>,
) {
    let mut failures = 0;
    while let Some(FetchRequest { from, log_id }) = core.lifecycle.next(&mut requests).await {
        tracing::info!(
            from = from.0,
            index = log_id.index,
            "too far behind for log replication: fetching a snapshot"
        );

        // A snapshot's files are the same on all members, so try another member first after a failure.
        let source = {
            let mut peers = core.membership.peers();
            peers.sort_by_key(|peer| (*peer < from, *peer));
            peers.get(failures).copied()
        };

        // If the leader has a newer snapshot by now, its next request will be to install that one.
        let from_entry = LogIndex(log_id.index);
        let state = match fetch_snapshot(&core, &founding, (from, source.unwrap_or(from)), from_entry).await {
            Ok((meta, snapshot)) => {
                tracing::info!(
                    size = snapshot.files.manifest().size().0,
                    "the snapshot is fetched and verified; resuming log replication"
                );
                CatchUpState::Ready(Box::new(RaftSnapshot {
                    meta,
                    snapshot: SnapshotData::fetched(snapshot),
                }))
            }
            Err(reason) => {
                failures = (failures + 1) % core.membership.peers().len().max(1);
                let fault = format!("cannot fetch a snapshot from node {from}: {reason}");
                core.snapshots.catch_up.set_fault(Some((log_id, fault.clone())));
                core.lifecycle.alarm(AlarmCode::SnapshotFetchFailed, fault);
                R::Runtime::sleep(RETRY_DELAY).await;
                CatchUpState::Idle(core.snapshots.catch_up.progress())
            }
        };

        core.snapshots.catch_up.set(state);
    }
}

/// Fetches and checks what the snapshot offered by `from` has beyond this node's files, trying `source`
/// first. The snapshot must be at `from_entry` or later.
pub(crate) async fn fetch_snapshot<R: Environment>(
    core: &Core<R>,
    founding: &Founding,
    (from, source): (NodeId, NodeId),
    from_entry: LogIndex,
) -> Result<(RaftSnapshotMeta, FetchedSnapshot), String> {
    let held = core.published.view().files.recovery_point();
    let request = offer_request(held.size, from_entry);
    let offer = request_offer(core, from, &request).await?;

    let offer = offer
        .check(core.membership.now().verifier.trust(), (held.size, held.root))
        .map_err(|error| error.to_string())?;
    if offer.meta.last_log_id.is_none_or(|log_id| log_id.index < from_entry.0) {
        return Err("it offers an older snapshot than requested".to_owned());
    }

    let manifest = offer.manifest.clone();
    let expected = (offer.manifest.size(), offer.manifest.root());
    let begun = on_disk(core, move |data| Incoming::begin(data, manifest, expected)).await;
    let incoming = begun.map_err(|error| error.to_string())?;

    let source = Source::peers(source);
    let taking = std::pin::pin!(fetch_and_check(core, founding, &source, &offer, (held.size, incoming)));
    match futures::future::select(taking, std::pin::pin!(renew_lease(core, from, request))).await {
        Either::Left((Ok(snapshot), _)) => Ok((offer.meta.clone(), snapshot)),
        Either::Left((Err(error), _)) => Err(report_failure(core, error).await),
        Either::Right((never, _)) => match never {},
    }
}

/// Describes why an offer's files were rejected. If one was damaged, reports it to the other members.
async fn report_failure<R: Environment>(core: &Core<R>, error: FetchError) -> String {
    let FetchError::Storage(StorageError::Corrupt { path, offset, what }) = error else {
        return error.to_string();
    };
    let name = fetched_name(core.space.data_dir(), &path);
    report_suspect(core, &name).await;
    format!(
        "the fetched copy of {name} is damaged at byte {offset}: {what}; the peers will check their copies, \
         and the fetch will be retried"
    )
}

/// Fetches and checks a verified offer's files. The state dump comes first and is restored as others arrive.
async fn fetch_and_check<R: Environment>(
    core: &Core<R>,
    founding: &Founding,
    source: &Source,
    offer: &CheckedOffer,
    (held, incoming): (TreeSize, Incoming),
) -> Result<FetchedSnapshot, FetchError> {
    let incoming = Arc::new(incoming);
    let size = offer.manifest.size();
    let mut meter = Meter::new(core, Purpose::CatchUp, size);
    meter.begin_fetch(incoming.bytes());

    let mut fetch = async |files: Vec<ManifestFile>| {
        for about in files {
            let incoming = Arc::clone(&incoming);
            let name = about.name.clone();
            let file = on_disk(core, move |_| incoming.file(&about)).await?;
            fetch_file(core, source, &name, file, &mut meter).await?;
        }
        Ok(())
    };

    let dump = offer.manifest.dump_name();
    let (dump, evidence) = incoming.files().into_iter().partition(|file| Some(&file.name) == dump.as_ref());
    fetch(dump).await?;

    let reading = Arc::clone(&incoming);
    let restored = restore(core, founding, offer, on_disk(core, move |_| reading.state()).await?);
    let fetched = fetch(evidence).await;
    // Wait even if fetching failed, or the next attempt would restore a second whole state concurrently.
    let restored = restored.await;
    fetched?;

    let restored = restored.map_err(|_| FetchError::Stopped)?;
    // The fetched files are not at fault, so the next attempt keeps them.
    if let Err(OfferError::Dump(error @ RestoreError::Store(_))) = &restored {
        return Err(FetchError::Storage(StorageError::Refused { what: error.to_string() }));
    }

    let incoming = Arc::into_inner(incoming).expect("every job that had it has ended");
    let check = restored.as_ref().map(|state| meter.state_check(state.view())).map_err(ToString::to_string);
    let checked = on_disk(core, move |_| {
        let files =
            incoming.finish(check.as_ref().map(|check| check as LeafCheck<'_>).map_err(Clone::clone))?;
        Ok(FetchedSnapshot { files, state: restored.expect("files are not taken without their state") })
    });

    meter.track_check(size.0.saturating_sub(held.0), checked).await
}

/// Restores an offer's state dump into a new object store, on a worker of its own.
fn restore<R: Environment>(
    core: &Core<R>,
    founding: &Founding,
    offer: &CheckedOffer,
    dump: DumpedState,
) -> oneshot::Receiver<Result<Ledger, OfferError>> {
    let (done, restored) = oneshot::channel();
    let founding = founding.clone();
    let offer = offer.clone();
    let lifecycle = core.lifecycle.clone();
    let keep = Keep::InStore(core.state_dir.storage());

    // The receiver is gone only if the node has stopped.
    let work = async move {
        drop(done.send(offer.restore(&founding, || lifecycle.until_stopped(dump.reader()), keep)))
    };
    core.time.environment.spawn_worker("restore", core.lifecycle.clone().guard("restore", work));
    restored
}

/// Runs a job on the files worker and returns its result.
async fn on_disk<R: Environment, T: Send + 'static>(
    core: &Core<R>,
    job: impl FnOnce(&DataDir) -> Result<T, StorageError> + Send + 'static,
) -> Result<T, FetchError> {
    core.workers.files.run(job).await.ok_or(FetchError::Stopped)?.map_err(FetchError::Storage)
}

/// Repeats the offer request, so that the peer keeps its snapshot and the log after it. If another member
/// leads by now, it gets the request too: the snapshot is installed only while the leader has it.
async fn renew_lease<R: Environment>(core: &Core<R>, from: NodeId, request: Bytes) -> Infallible {
    loop {
        R::Runtime::sleep(LEASE_DURATION / 4).await;
        let leader = core.router.leader().filter(|leader| ![from, core.me].contains(leader));
        let calls = std::iter::once(from).chain(leader).map(|peer| {
            R::Runtime::timeout(
                core.timings.peer_call * 5,
                core.transport.call(peer, Lane::Bulk, request.clone()),
            )
        });
        // A peer that does not respond gets the request again in the next round.
        drop(futures::future::join_all(calls).await);
    }
}

/// Asks all other members to check a file that arrived damaged, since any of them may have sent the bytes.
async fn report_suspect<R: Environment>(core: &Core<R>, name: &str) {
    let mut message = Kind::Suspect.message();
    put_block(&mut message, name.as_bytes());
    let message = Bytes::from(message);
    let peers = core.membership.peers();
    let calls = peers.iter().map(|peer| {
        let call = core.transport.call(*peer, Lane::Urgent, message.clone());
        R::Runtime::timeout(core.timings.peer_call, call)
    });
    // A member that misses this finds the damage when its scrub reaches that file.
    drop(futures::future::join_all(calls).await);
}

fn offer_request(held: TreeSize, from_entry: LogIndex) -> Bytes {
    let mut request = Kind::Point.message();
    request.extend_from_slice(&held.0.to_be_bytes());
    request.extend_from_slice(&from_entry.0.to_be_bytes());
    request.into()
}

async fn request_offer<R: Environment>(
    core: &Core<R>,
    from: NodeId,
    request: &Bytes,
) -> Result<Offer, String> {
    for _ in 0..OFFER_TRIES {
        let call = core.transport.call(from, Lane::Bulk, request.clone());
        if let Ok(Ok(response)) = R::Runtime::timeout(core.timings.peer_call, call).await {
            return Offer::decode(&response).map_err(|error| error.to_string());
        }
        if core.lifecycle.has_stopped() {
            break;
        }
        R::Runtime::sleep(OFFER_RETRY_INTERVAL).await;
    }

    // Only the leader's snapshot lets replication resume. It may be older than the files that this node has
    // from another member.
    if core.router.leader() == Some(from) {
        snapshot_server::request_snapshot(core).await;
    }
    Err("it offers no certified snapshot; if this persists, read its alarms and start the other members: a \
         new snapshot needs as many signatures as a checkpoint"
        .to_owned())
}

pub(crate) struct Source {
    /// The member that is tried first. One that responds replaces one that does not, because detecting a
    /// frozen member takes seconds each time.
    first: AtomicU64,
    /// Whether to use this node's own bytes if no member returns any.
    or_own: bool,
}

impl Source {
    /// Tries `first`, and the other members if it does not respond.
    pub(crate) const fn peers(first: NodeId) -> Self {
        Self { first: AtomicU64::new(first.0), or_own: false }
    }

    /// Like `peers`, but falls back to this node's own bytes. This is for files that are damaged in a
    /// different place on each member.
    pub(crate) const fn peers_or_own(first: NodeId) -> Self {
        Self { first: AtomicU64::new(first.0), or_own: true }
    }
}

/// Fetches what is missing of one file, range by range.
pub(crate) async fn fetch_file<R: Environment>(
    core: &Core<R>,
    source: &Source,
    name: &str,
    mut file: IncomingFile,
    meter: &mut Meter<'_, R>,
) -> Result<(), FetchError> {
    meter.add_existing(file.fetched_bytes());
    let mut missing = file.missing();
    let mut under_way = FuturesOrdered::new();
    let mut at_once = 1_usize;

    loop {
        let free = at_once.saturating_sub(under_way.len());
        under_way.extend(missing.by_ref().take(free).map(|(offset, length)| async move {
            let sent_at = core.time.uptime.elapsed();
            let response = fetch_range(core, source, name, offset, length).await;
            (response, core.time.uptime.elapsed().saturating_sub(sent_at))
        }));

        let Some((response, took)) = meter.wait(under_way.next()).await else { break };
        let bytes = response.map_err(FetchError::NoResponse)?;

        // All ranges in flight share the link, even after a timeout, so reduce them before any is late.
        let is_quick = took < range_timeout(core) / 4;
        at_once = if is_quick { (at_once + 1).min(RANGES_IN_FLIGHT_MAX) } else { at_once.div_ceil(2) };

        let length = bytes.len() as u64;
        file = on_disk(core, move |_| file.write(&bytes).map(|()| file)).await?;
        meter.add_fetched(length);
    }

    on_disk(core, move |_| file.finish()).await
}

fn range_timeout<R: Environment>(core: &Core<R>) -> Duration {
    core.timings.peer_call * 5
}

/// Fetches one range from any member that responds. Up to a snapshot, the files are the same on all members.
///
/// No member serves a range with a damaged byte. If each has one in this range, it is halved until every part
/// comes from a member that has it intact.
async fn fetch_range<R: Environment>(
    core: &Core<R>,
    source: &Source,
    name: &str,
    offset: u64,
    length: u64,
) -> Result<Bytes, String> {
    let from = NodeId(source.first.load(Ordering::Relaxed));
    let others = core.membership.peers().into_iter().filter(|peer| *peer != from);
    let sources: Vec<NodeId> = std::iter::once(from).chain(others).collect();
    let mut is_damaged = false;

    for (tries, peer) in (1..).zip(sources.iter().cycle().take(RANGE_TRIES.max(sources.len()))) {
        let call = core.transport.call(*peer, Lane::Bulk, range_request(name, offset, length));
        match R::Runtime::timeout(range_timeout(core), call).await {
            Ok(Ok(bytes)) if bytes.len() as u64 == length => {
                // A member that reports a damaged range did respond, so it stays first for the next range.
                if tries > 1 && !is_damaged {
                    source.first.store(peer.0, Ordering::Relaxed);
                }
                return Ok(bytes);
            }
            Ok(Ok(bytes)) => is_damaged |= bytes.is_empty(),
            Ok(Err(_)) | Err(_) => {}
        }

        if core.lifecycle.has_stopped() || is_damaged && tries >= sources.len() {
            break;
        }
    }

    if source.or_own
        && let Some(bytes) = own_range(core, name, offset, length).await
    {
        return Ok(bytes);
    }

    if !is_damaged || length < 2 || core.lifecycle.has_stopped() {
        return Err(format!("no member returned {length} bytes at offset {offset} of {name}"));
    }

    let half = length / 2;
    let first = Box::pin(fetch_range(core, source, name, offset, half)).await?;
    let second = Box::pin(fetch_range(core, source, name, offset + half, length - half)).await?;
    Ok([first, second].concat().into())
}

/// This node's own bytes, unless they are known to be damaged. The caller checks them like fetched bytes.
async fn own_range<R: Environment>(core: &Core<R>, name: &str, offset: u64, length: u64) -> Option<Bytes> {
    if snapshot_server::has_damage(core, name, offset, length) {
        return None;
    }
    let name = name.to_owned();
    let read = core
        .workers
        .files
        .run(move |data| DirectorySource::new(data.disk(), &data.ledger_dir()).read(&name, offset, length));
    read.await?.ok().map(Bytes::from)
}
