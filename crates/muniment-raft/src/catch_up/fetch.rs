//! Catching up by files, when the leader's log no longer reaches back to what this node has.
//!
//! openraft's leader asks us to install its snapshot and carries no bytes. We answer nothing yet, fetch from any members what the
//! point's files have beyond our own, check it, and let openraft install it in answer to the leader's next question. Fetching never holds up
//! votes or heartbeats.

use std::convert::Infallible;
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt as _;
use futures::future::Either;
use futures::stream::FuturesOrdered;
use muniment_core::founding::Founding;
use muniment_core::{LogIndex, NodeId, TreeSize};
use muniment_ledger::Ledger;
use muniment_store::fsck::LeafCheck;
use muniment_store::install::{Incoming, IncomingFile, fetched_name};
use muniment_store::manifest::{DirectorySource, FileSource as _, ManifestFile};
use muniment_store::{DataDir, StorageError};
use openraft::AsyncRuntime;
use tokio::sync::{mpsc, oneshot};

use crate::alarm::AlarmCode;
use crate::catch_up::meter::{Meter, Purpose};
use crate::catch_up::offer::{CheckedOffer, Offer, OfferError};
use crate::catch_up::point_server::range_question;
use crate::environment::Environment;
use crate::log::codec::put_block;
use crate::log::snapshot::{FetchedPoint, RaftSnapshot, RaftSnapshotMeta, SnapshotData};
use crate::messages::Order;
use crate::peers::peer_messages::Kind;
use crate::peers::point_leases::LEASE;
use crate::peers::transport::Lane;
use crate::shared::core::Core;
use crate::shared::points::CatchUpState;

/// Ranges asked for at once, at most. One alone arrives in time over 1 Mbit/s; eight fill a fast line.
const RANGES_IN_FLIGHT_MAX: usize = 8;
/// Tries for one range, each with the next member, before the attempt ends; the leader asks for another.
const RANGE_TRIES: usize = 6;
/// Between two questions for an offer that the peer can't make yet.
const ASK_AGAIN: Duration = Duration::from_millis(500);
/// Questions for an offer before the attempt ends. Another member may lead by then, and asks for the next one.
const OFFER_TRIES: usize = 5;
/// Pause after an attempt that failed. Without it the leader would have the next one begin within 100 ms.
const PAUSE: Duration = Duration::from_secs(1);

/// Why a file did not arrive.
pub(crate) enum FetchError {
    /// No member answered.
    Unanswered(String),
    /// This node's disk.
    Storage(StorageError),
    /// The node is over.
    Over,
}

impl fmt::Display for FetchError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unanswered(what) => f.write_str(what),
            Self::Storage(error) => error.fmt(f),
            Self::Over => f.write_str("the node has stopped"),
        }
    }
}

/// Fetches what is ordered, until the node is over.
pub(crate) async fn run<R: Environment>(
    core: Arc<Core<R>>,
    founding: Founding,
    mut orders: mpsc::UnboundedReceiver<Order>,
) {
    let mut failures = 0;
    while let Some(Order { from, log_id }) = core.lifecycle.next(&mut orders).await {
        tracing::info!(
            from = from.0,
            index = log_id.index,
            "too far behind for log replication: fetching a snapshot"
        );
        // Files of the same point are the same on all members: after a failure another one is asked first.
        let source = {
            let mut peers = core.membership.peers();
            peers.sort_by_key(|peer| (*peer < from, *peer));
            peers.get(failures).copied()
        };
        // If the leader has a newer point by now, its next question is to install that one.
        let from_entry = LogIndex(log_id.index);
        let state = match fetch_point(&core, &founding, (from, source.unwrap_or(from)), from_entry).await {
            Ok((meta, point)) => {
                tracing::info!(
                    size = point.files.manifest().size().0,
                    "the snapshot is fetched and verified; resuming log replication"
                );
                CatchUpState::Ready(Box::new(RaftSnapshot { meta, snapshot: SnapshotData::fetched(point) }))
            }
            Err(reason) => {
                failures = (failures + 1) % core.membership.peers().len().max(1);
                let fault = format!("cannot fetch a snapshot from node {from}: {reason}");
                core.points.catch_up.set_fault(Some((log_id, fault.clone())));
                core.lifecycle.alarm(AlarmCode::SnapshotFetchFailed, fault);
                R::Runtime::sleep(PAUSE).await;
                CatchUpState::Idle(core.points.catch_up.progress())
            }
        };
        core.points.catch_up.set(state);
    }
}

/// Fetches what the point that `from` offers has beyond this node's own files, from `source` first, and checks it. The point must be of
/// `from_entry` or a later one.
pub(crate) async fn fetch_point<R: Environment>(
    core: &Core<R>,
    founding: &Founding,
    (from, source): (NodeId, NodeId),
    from_entry: LogIndex,
) -> Result<(RaftSnapshotMeta, FetchedPoint), String> {
    let held = core.published.view().files.sync_point();
    let question = point_question(held.size, from_entry);
    let offer = ask_for_offer(core, from, &question).await?;
    let offer = offer
        .check(core.membership.now().verifier.trust(), (held.size, held.root))
        .map_err(|error| error.to_string())?;
    if offer.meta.last_log_id.is_none_or(|log_id| log_id.index < from_entry.0) {
        return Err("it offers an older snapshot than requested".to_owned());
    }
    let (manifest, expected) = (offer.manifest.clone(), (offer.manifest.size(), offer.manifest.root()));
    let begun = on_disk(core, move |data| Incoming::begin(data, manifest, expected)).await;
    let incoming = begun.map_err(|error| error.to_string())?;
    let source = Source::peers(source);
    let taking = std::pin::pin!(take_in(core, founding, &source, &offer, (held.size, incoming)));
    match futures::future::select(taking, std::pin::pin!(keep_lease(core, from, question))).await {
        Either::Left((Ok(point), _)) => Ok((offer.meta.clone(), point)),
        Either::Left((Err(error), _)) => Err(refusal(core, error).await),
        Either::Right((never, _)) => match never {},
    }
}

/// Why the files of an offer were not taken, in words. Of damaged ones the other members are told.
async fn refusal<R: Environment>(core: &Core<R>, error: FetchError) -> String {
    let FetchError::Storage(StorageError::Corrupt { path, offset, what }) = error else {
        return error.to_string();
    };
    let name = fetched_name(core.space.data_dir(), &path);
    suspect(core, &name).await;
    format!(
        "the fetched copy of {name} is damaged at byte {offset}: {what}; the peers will check their copies, \
         and the fetch will be retried"
    )
}

/// Fetches the files of an offer that holds, and checks them. The world dump comes first, and is restored while the others arrive.
async fn take_in<R: Environment>(
    core: &Core<R>,
    founding: &Founding,
    source: &Source,
    offer: &CheckedOffer,
    (held, incoming): (TreeSize, Incoming),
) -> Result<FetchedPoint, FetchError> {
    let incoming = Arc::new(incoming);
    let size = offer.manifest.size();
    let mut meter = Meter::new(core, Purpose::CatchUp, size);
    meter.begin_fetch(incoming.bytes());
    let mut fetch = async |files: Vec<ManifestFile>| {
        for about in files {
            let (incoming, name) = (Arc::clone(&incoming), about.name.clone());
            let file = on_disk(core, move |_| incoming.file(&about)).await?;
            fetch_file(core, source, &name, file, &mut meter).await?;
        }
        Ok(())
    };
    let dump = offer.manifest.dump_name();
    let (dump, evidence) = incoming.files().into_iter().partition(|file| Some(&file.name) == dump.as_ref());
    fetch(dump).await?;
    let reading = Arc::clone(&incoming);
    let restored = restore(core, founding, offer, on_disk(core, move |_| reading.world()).await?);
    let fetched = fetch(evidence).await;
    // Also where fetching failed: the next attempt would begin to restore beside this one, and each holds a whole state.
    let restored = restored.await;
    fetched?;
    let restored = restored.map_err(|_| FetchError::Over)?;
    let incoming = Arc::into_inner(incoming).expect("every job that had it has ended");
    let check = restored.as_ref().map(|state| meter.state_check(state.view())).map_err(ToString::to_string);
    let checked = on_disk(core, move |_| {
        let files =
            incoming.finish(check.as_ref().map(|check| check as LeafCheck<'_>).map_err(Clone::clone))?;
        Ok(FetchedPoint { files, state: restored.expect("files are not taken without their state") })
    });
    meter.follow(size.0.saturating_sub(held.0), checked).await
}

/// Restores the state of an offer's world dump on a worker of its own, which touches no file.
fn restore<R: Environment>(
    core: &Core<R>,
    founding: &Founding,
    offer: &CheckedOffer,
    world: Vec<u8>,
) -> oneshot::Receiver<Result<Ledger, OfferError>> {
    let (done, restored) = oneshot::channel();
    let (founding, offer) = (founding.clone(), offer.clone());
    // A task that is gone belongs to a node that is over.
    let work = async move { drop(done.send(offer.restore(&founding, &world))) };
    core.environment.spawn_worker("restore", core.lifecycle.clone().guard("restore", work));
    restored
}

/// What a job of the files' worker answers.
async fn on_disk<R: Environment, T: Send + 'static>(
    core: &Core<R>,
    job: impl FnOnce(&DataDir) -> Result<T, StorageError> + Send + 'static,
) -> Result<T, FetchError> {
    core.files.run(job).await.ok_or(FetchError::Over)?.map_err(FetchError::Storage)
}

/// Asks a peer for its offer again and again, so that it keeps its point and the log behind it. The leader is asked, too, if that is another
/// member by now: the point is installed only while the leader has it.
async fn keep_lease<R: Environment>(core: &Core<R>, from: NodeId, question: Bytes) -> Infallible {
    loop {
        R::Runtime::sleep(LEASE / 4).await;
        let leader = core.router.leader().filter(|leader| ![from, core.me].contains(leader));
        let calls = std::iter::once(from).chain(leader).map(|peer| {
            R::Runtime::timeout(
                core.timings.peer_call * 5,
                core.transport.call(peer, Lane::Bulk, question.clone()),
            )
        });
        // One that does not answer is asked again.
        drop(futures::future::join_all(calls).await);
    }
}

/// Has the other members check a file of which damaged bytes came: whose they were is not known.
async fn suspect<R: Environment>(core: &Core<R>, name: &str) {
    let mut message = Kind::Suspect.message();
    put_block(&mut message, name.as_bytes());
    let message = Bytes::from(message);
    let peers = core.membership.peers();
    let calls = peers.iter().map(|peer| {
        let call = core.transport.call(*peer, Lane::Urgent, message.clone());
        R::Runtime::timeout(core.timings.peer_call, call)
    });
    // One that does not hear of it finds the damage when it checks that file in turn.
    drop(futures::future::join_all(calls).await);
}

fn point_question(held: TreeSize, from_entry: LogIndex) -> Bytes {
    let mut question = Kind::Point.message();
    question.extend_from_slice(&held.0.to_be_bytes());
    question.extend_from_slice(&from_entry.0.to_be_bytes());
    question.into()
}

async fn ask_for_offer<R: Environment>(
    core: &Core<R>,
    from: NodeId,
    question: &Bytes,
) -> Result<Offer, String> {
    for _ in 0..OFFER_TRIES {
        let call = core.transport.call(from, Lane::Bulk, question.clone());
        if let Ok(Ok(answer)) = R::Runtime::timeout(core.timings.peer_call, call).await {
            return Offer::decode(&answer).map_err(|error| error.to_string());
        }
        if core.lifecycle.is_over() {
            break;
        }
        R::Runtime::sleep(ASK_AGAIN).await;
    }
    Err("it offers no certified snapshot; if this persists, read its alarms and start the other members: a \
         new snapshot needs as many signatures as a checkpoint"
        .to_owned())
}

/// Who is asked for the bytes of files.
pub(crate) struct Source {
    /// The member that is asked first. One that answers takes the place of one that does not: to find a member frozen takes seconds each time.
    first: AtomicU64,
    /// Whether this node's own bytes do where no member hands out any.
    or_own: bool,
}

impl Source {
    /// This member, or others where it does not answer.
    pub(crate) const fn peers(first: NodeId) -> Self {
        Self { first: AtomicU64::new(first.0), or_own: false }
    }

    /// The same and, where none of them answers, this node itself: for files that are damaged in other places on each member.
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
    meter.find(file.fetched_bytes());
    let mut missing = file.missing();
    let (mut under_way, mut at_once) = (FuturesOrdered::new(), 1_usize);
    loop {
        let free = at_once.saturating_sub(under_way.len());
        under_way.extend(missing.by_ref().take(free).map(|(offset, length)| async move {
            let asked = core.clock.elapsed();
            let answered = fetch_range(core, source, name, offset, length).await;
            (answered, core.clock.elapsed().saturating_sub(asked))
        }));
        let Some((answered, took)) = meter.wait(under_way.next()).await else { break };
        let bytes = answered.map_err(FetchError::Unanswered)?;
        // All that is under way shares the line, and an answer that is given up still takes its share. So fewer are asked for before one is late.
        let is_quick = took < range_time_out(core) / 4;
        at_once = if is_quick { (at_once + 1).min(RANGES_IN_FLIGHT_MAX) } else { at_once.div_ceil(2) };
        let length = bytes.len() as u64;
        file = on_disk(core, move |_| file.write(&bytes).map(|()| file)).await?;
        meter.take(length);
    }
    on_disk(core, move |_| file.finish()).await
}

fn range_time_out<R: Environment>(core: &Core<R>) -> Duration {
    core.timings.peer_call * 5
}

/// One range, from whichever member answers: below a point the files are the same on all.
///
/// Nobody hands out a range with a damaged byte. Where each member has one, its halves are asked for, until each byte comes from one that
/// has it whole.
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
        let call = core.transport.call(*peer, Lane::Bulk, range_question(name, offset, length));
        match R::Runtime::timeout(range_time_out(core), call).await {
            Ok(Ok(bytes)) if bytes.len() as u64 == length => {
                // One that says a range is damaged does answer, and is asked for the next one.
                if tries > 1 && !is_damaged {
                    source.first.store(peer.0, Ordering::Relaxed);
                }
                return Ok(bytes);
            }
            Ok(Ok(bytes)) => is_damaged |= bytes.is_empty(),
            Ok(Err(_)) | Err(_) => {}
        }
        if core.lifecycle.is_over() || is_damaged && tries >= sources.len() {
            break;
        }
    }
    if source.or_own
        && let Some(bytes) = own_range(core, name, offset, length).await
    {
        return Ok(bytes);
    }
    if !is_damaged || length < 2 || core.lifecycle.is_over() {
        return Err(format!("no member returned {length} bytes at offset {offset} of {name}"));
    }
    let half = length / 2;
    let first = Box::pin(fetch_range(core, source, name, offset, half)).await?;
    let second = Box::pin(fetch_range(core, source, name, offset + half, length - half)).await?;
    Ok([first, second].concat().into())
}

/// This node's own bytes, unless they are known to be damaged. Whoever uses them checks them like others.
async fn own_range<R: Environment>(core: &Core<R>, name: &str, offset: u64, length: u64) -> Option<Bytes> {
    if core.has_damage(name, offset, length) {
        return None;
    }
    let name = name.to_owned();
    let read = core
        .files
        .run(move |data| DirectorySource::new(data.disk(), &data.ledger_dir()).read(&name, offset, length));
    read.await?.ok().map(Bytes::from)
}
