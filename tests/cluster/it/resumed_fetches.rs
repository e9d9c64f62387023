//! Tests that a member that is stopped while it fetches files resumes, so that every byte crosses the network
//! once. Uses real nodes and files.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use harness::cluster::ClusterOptions;
use muniment_core::reader::{Reader, ShapeError};
use parking_lot::Mutex;
use tokio::time::{sleep, timeout};

use crate::certified_snapshots::certify;
use crate::intercept::{Call, FILE_RANGE, Response, intercept};
use crate::scene::{Scene, slow_elections, until};

/// How long a snapshot is kept for a member after its last request.
const LEASE: Duration = Duration::from_secs(60);

/// File ranges by name and offset, with the number of times and the total bytes that each was served.
type Ranges = BTreeMap<(String, u64), (u64, u64)>;

/// Counts the ranges that a node fetches, and limits their number.
#[derive(Clone, Default)]
struct Meter {
    allowed: Arc<AtomicU64>,
    refused: Arc<AtomicU64>,
    /// Seconds that each range takes.
    slow_s: Arc<AtomicU64>,
    /// The node ID of a member that never responds to range requests.
    frozen: Arc<AtomicU64>,
    ignored: Arc<AtomicU64>,
    /// Whether the tree's hashes come with a wrong byte.
    corrupts_tree: Arc<AtomicBool>,
    served: Arc<Mutex<Ranges>>,
}

impl Meter {
    fn served(&self) -> Ranges {
        self.served.lock().clone()
    }

    fn bytes(&self) -> u64 {
        self.served().values().map(|(_, bytes)| bytes).sum()
    }

    /// Uses up one allowed range. Returns false if none is left.
    fn allows(&self) -> bool {
        let one_less = |allowed: u64| allowed.checked_sub(1);
        self.allowed.try_update(Ordering::SeqCst, Ordering::SeqCst, one_less).is_ok()
    }
}

fn range(request: &[u8]) -> Result<(String, u64), ShapeError> {
    let mut reader = Reader::new(&request[1..]);
    let name = String::from_utf8_lossy(reader.block()?).into_owned();
    Ok((name, reader.u64()?))
}

async fn metered(meter: Meter, call: Call) -> Response {
    if meter.frozen.load(Ordering::SeqCst) == call.to.0 {
        meter.ignored.fetch_add(1, Ordering::SeqCst);
        return std::future::pending().await;
    }
    if !meter.allows() {
        meter.refused.fetch_add(1, Ordering::SeqCst);
        return call.fail();
    }
    sleep(Duration::from_secs(meter.slow_s.load(Ordering::SeqCst))).await;
    let mut bytes = call.send().await?.to_vec();
    let range = range(&call.request).expect("a request for a range");
    if range.0.starts_with("tree/03") && meter.corrupts_tree.load(Ordering::SeqCst) {
        bytes[0] ^= 1;
    }
    let mut served = meter.served.lock();
    let (times, sum) = served.entry(range).or_default();
    *times += 1;
    *sum += bytes.len() as u64;
    drop(served);
    Ok(bytes.into())
}

/// Three members; what member 3 fetches is metered.
async fn bootstrap(change: impl FnOnce(&mut ClusterOptions)) -> (Scene, Meter) {
    let meter = Meter::default();
    let scene = Scene::bootstrap(|options| {
        intercept(options, 3, &[FILE_RANGE], &meter, metered);
        change(options);
    })
    .await;
    (scene, meter)
}

/// Bytes of all evidence files and state dumps below a directory.
fn bytes_below(dir: &Path) -> u64 {
    let entries = match fs::read_dir(dir) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return 0,
        entries => entries.expect("it is readable"),
    };
    let bytes = entries.map(|entry| {
        let entry = entry.expect("it is readable");
        let about = entry.metadata().expect("it is there");
        let is_file = about.is_file() && !entry.file_name().to_string_lossy().starts_with("MANIFEST");
        if is_file {
            about.len()
        } else if about.is_dir() {
            bytes_below(&entry.path())
        } else {
            0
        }
    });
    bytes.sum()
}

/// Lets member 3 fetch `ranges` ranges into `dir`, stops it, and lifts the limit.
async fn interrupt(scene: &mut Scene, meter: &Meter, ranges: u64, dir: &str) -> Ranges {
    meter.allowed.store(ranges, Ordering::SeqCst);
    scene.start(3).await;
    let dir = scene.dir(3).join(dir);
    until("it has fetched a part, and is refused more", || {
        let has_all = meter.served().len() as u64 >= ranges && bytes_below(&dir) == meter.bytes();
        has_all && meter.refused.load(Ordering::SeqCst) > 0
    })
    .await;
    let node = scene.cluster.node(3);
    until("it says how far it is", || {
        let status = node.status();
        let progress = if dir.ends_with("ledger.repair") { status.repairing } else { status.catching_up };
        progress.is_some_and(|progress| {
            progress.fetched_bytes == meter.bytes() && progress.bytes > progress.fetched_bytes
        })
    })
    .await;
    scene.stop(3).await;
    let before = meter.served();
    assert_eq!(before.len() as u64, ranges, "{before:?}");
    assert_eq!(bytes_below(&dir), meter.bytes(), "what was fetched is kept");
    meter.allowed.store(u64::MAX, Ordering::SeqCst);
    before
}

/// Asserts that no range was served twice, even across the restart.
fn assert_fetched_once(meter: &Meter, before: &Ranges) {
    let after = meter.served();
    let again: u64 =
        after.values().filter(|(times, _)| *times > 1).map(|(times, bytes)| bytes - bytes / times).sum();
    assert_eq!(again, 0, "bytes were fetched again: {after:?}");
    assert!(after.len() > before.len(), "it did fetch the rest");
}

/// Three members, of which member 3 is stopped and needs a snapshot. Member 1 leads throughout, because only
/// it keeps its snapshot for member 3.
async fn left_behind() -> (Scene, Meter) {
    let (mut scene, meter) = bootstrap(|options| {
        options.limits.log_segment_bytes = 256 * 1024;
        options.limits.log_keep_bytes = 0;
        // The log is purged only once there are two state dumps to start from.
        options.timings.state_dump = Duration::from_secs(1);
        slow_elections(&mut options.timings);
    })
    .await;
    scene.submit(3, 20).await;
    scene.stop(3).await;
    let last_known = scene.status(1).last_log_index;
    // More than one range of records.
    for _ in 0..16 {
        scene.submit(1, 600).await;
    }
    scene.derive_leaf().await;
    for node in scene.cluster.running() {
        scene.write_until_purged(|| node.status().purged_index > last_known).await;
    }
    (scene, meter)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_snapshot_is_kept_while_a_member_fetches_it() {
    let (mut scene, meter) = left_behind().await;
    meter.allowed.store(u64::MAX, Ordering::SeqCst);
    meter.slow_s.store(4, Ordering::SeqCst);
    scene.start(3).await;
    let (leader, node) = (scene.cluster.node(1), scene.cluster.node(3));
    until("it fetches", || node.status().catching_up.is_some()).await;
    let offered = leader.status().offered_size;
    let size = scene.submit(2, 5).await;
    leader.request_snapshot().await.expect("the leader is asked");
    sleep(LEASE + Duration::from_secs(5)).await;
    assert!(leader.status().derived_size >= size && node.status().catching_up.is_some(), "a void run");
    assert_eq!(leader.status().offered_size, offered);
    meter.slow_s.store(0, Ordering::SeqCst);
    until("it has caught up", || node.status().size >= size).await;
    assert_fetched_once(&meter, &Ranges::new());
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unresponsive_source_is_waited_for_only_once() {
    let (mut scene, meter) = left_behind().await;
    let size = scene.submit(2, 5).await;
    meter.allowed.store(u64::MAX, Ordering::SeqCst);
    meter.frozen.store(1, Ordering::SeqCst);
    scene.start(3).await;
    until("it has caught up", || scene.status(3).size >= size).await;
    assert_eq!(meter.ignored.load(Ordering::SeqCst), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_member_reports_why_its_fetch_fails_until_it_succeeds() {
    let (mut scene, meter) = left_behind().await;
    scene.start(3).await;
    let node = scene.cluster.node(3);
    until("it says why", || node.status().hindrance().is_some_and(|why| why.contains("no member returned")))
        .await;
    meter.slow_s.store(2, Ordering::SeqCst);
    meter.allowed.store(u64::MAX, Ordering::SeqCst);
    until("something has come", || {
        node.status().catching_up.is_some_and(|progress| progress.fetched_bytes > 0)
    })
    .await;
    assert_eq!(node.status().catch_up_fault, None);
    let mut before = None;
    until("the time left grows while nothing comes", || {
        let now = node.status().catching_up.map(|now| (now.fetched_bytes, now.left));
        let before = std::mem::replace(&mut before, now);
        before.zip(now).is_some_and(|(before, now)| {
            before.0 == now.0 && before.1.is_some() && now.1 > before.1.map(|left| left + left / 8)
        })
    })
    .await;
}

/// A check that finds damage stays in the status until the next attempt, long enough for the test to see it.
#[tokio::test(flavor = "multi_thread")]
async fn a_member_reports_how_many_fetched_leaves_it_has_checked() {
    let (mut scene, meter) = left_behind().await;
    meter.allowed.store(u64::MAX, Ordering::SeqCst);
    meter.corrupts_tree.store(true, Ordering::SeqCst);
    scene.start(3).await;
    let node = scene.cluster.node(3);
    until("it has checked some", || {
        let status = node.status();
        status.catching_up.is_some_and(|progress| {
            let is_beyond_own = progress.leaves == progress.size.0 - status.recovery_point_size.0;
            is_beyond_own && progress.checked_leaves > 0 && progress.left.is_some()
        })
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_interrupted_snapshot_fetch_resumes() {
    let (mut scene, meter) = left_behind().await;
    let size = scene.submit(2, 5).await;
    let before = interrupt(&mut scene, &meter, 9, "ledger.incoming").await;
    // Certify another snapshot meanwhile. The one that is being fetched must still be offered.
    scene.derive_leaf().await;
    scene.start(3).await;
    let node = scene.cluster.node(3);
    until("it has caught up", || node.status().size >= size).await;
    assert_fetched_once(&meter, &before);
    assert!(!scene.dir(3).join("ledger.incoming").exists());
    let several = meter.served().keys().filter(|(_, offset)| *offset > 0).count();
    assert!(several > 0, "a file has more than one range: {:?}", meter.served());
    let size = scene.submit(3, 7).await;
    until("it signs", || node.status().signed_size >= size).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_interrupted_repair_resumes() {
    let (mut scene, meter) =
        bootstrap(|options| options.timings.scrub = Duration::from_secs(1_000_000)).await;
    for _ in 0..4 {
        scene.submit(1, 50).await;
    }
    let size = scene.submit(3, 5).await;
    until("member 3 has them", || scene.status(3).size >= size).await;
    scene.stop_cleanly(3).await;
    for name in ["stubs/0000", "tree/03/0000"] {
        let path = scene.dir(3).join("ledger").join(name);
        let mut bytes = fs::read(&path).expect("it is there");
        bytes[70] ^= 1;
        fs::write(&path, bytes).expect("it can be written");
    }
    let before = interrupt(&mut scene, &meter, 1, "ledger.repair").await;
    scene.start(3).await;
    let node = scene.cluster.node(3);
    until("it is repaired", || {
        let status = node.status();
        status.damaged.is_empty() && status.signs && status.repairing.is_none()
    })
    .await;
    assert_fetched_once(&meter, &before);
    let size = scene.submit(3, 2).await;
    until("it signs", || node.status().signed_size >= size).await;
    // A repair requests no snapshot, so none may be kept for this member. That would also block log purging.
    scene.stop(3).await;
    let two_snapshots = async {
        certify(&scene).await;
        sleep(LEASE / 6).await;
        certify(&scene).await;
    };
    timeout(LEASE / 2, two_snapshots).await.expect("newer points are offered");
}
