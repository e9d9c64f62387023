//! Derived points in real nodes on real files: what members sign for, what the log may lose, and how a member that was
//! away past it comes back without believing anybody.

use std::fs;
use std::ops::Range;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use futures::{FutureExt as _, StreamExt as _};
use harness::cluster::ClusterOptions;
use muniment_core::derived::Derived;
use muniment_core::index::root_of_no_runs;
use muniment_core::leaf::Content;
use muniment_core::reader::Reader;
use muniment_core::verify::{Outcome as Verified, verify};
use muniment_core::{Kind, NodeId, Suite, TreeSize};
use muniment_raft::{
    AlarmCode, Handle, Lane, NodeState, Silence, Status, SystemEnvironment, Transport, Unreachable,
};
use muniment_store::FileDisk;
use muniment_store::disk::Disk;
use muniment_store::fsck::{check_leaves, fsck};
use tokio::sync::watch;

use crate::rollbacks::copy;
use crate::scene::{PATIENCE, Scene, until};

/// First byte of a question for a range of a file (`muniment-raft`, peer messages).
const FILE_RANGE: u8 = 13;
/// The same of a question for an offer.
const POINT: u8 = 12;
type Node = Handle<SystemEnvironment>;

/// Three members with small log segments that keep no more log than they must.
async fn begin(change: impl FnOnce(&mut ClusterOptions)) -> Scene {
    Scene::begin(|options| {
        options.limits.log_segment_bytes = 256 * 1024;
        options.limits.log_keep_bytes = 0;
        // The log goes when there are two dumps to begin with.
        options.timings.world_dump = Duration::from_secs(1);
        // A point may be asked for while a member is missing whose signature it needs.
        options.timings.derive_again = Duration::from_secs(3);
        change(options);
    })
    .await
}

/// Has values derived now, and waits until every running member offers the point.
pub(crate) async fn derive(scene: &Scene) -> TreeSize {
    let size = scene.derive_leaf().await;
    for node in scene.cluster.running() {
        until("the point is offered", || node.status().offered_size == Some(size)).await;
    }
    size
}

/// Stops member 3, and has so much written meanwhile that the log no longer reaches back to its 20 records. It has those from the moment that it starts.
async fn leave_behind(scene: &mut Scene, batches: usize) {
    let size = scene.submit(3, 20).await;
    until("member 3 has them", || scene.cluster.node(3).status().size == size).await;
    scene.cluster.node(3).trigger_sync_point().await.expect("it runs");
    scene.stop(3).await;
    let last_known = scene.cluster.node(1).status().last_log_index;
    for _ in 0..batches {
        scene.submit(1, 300).await;
    }
    derive(scene).await;
    for node in scene.cluster.running() {
        until("the log is purged", || node.status().purged_index > last_known).await;
    }
}

/// Every evidence file that members hold alike, up to what was synced at shutdown.
pub(crate) fn findings(dir: &Path) -> Vec<String> {
    let disk: Arc<dyn Disk> = Arc::new(FileDisk);
    let report = fsck(&disk, dir, &check_leaves).expect("the directory is free");
    report.findings.iter().map(ToString::to_string).collect()
}

/// The values that the newest derived leaf states, from its receipt.
async fn derived(node: &Node) -> Derived {
    let leaf = node.view().expect("it runs").world.head().derived_leaf;
    let receipt = node.receipt(leaf).await.expect("the proof holds");
    let trust = node.trust_file();
    assert_eq!(verify(&receipt.text, &trust).outcome, Verified::Verified);
    assert_eq!(Kind::from_number(receipt.receipt.leaf.stub[1]), Some(Kind::Derived));
    let Content::Open { record, .. } = &receipt.receipt.leaf.content else {
        panic!("the ledger's own record is open")
    };
    Derived::read(&mut Reader::new(record)).expect("the fixed layout")
}

#[tokio::test(flavor = "multi_thread")]
async fn members_sign_what_each_derived_and_it_becomes_a_leaf_with_a_receipt() {
    let mut scene = begin(|_| {}).await;
    scene.submit(2, 40).await;
    let size = derive(&scene).await;
    let node = scene.cluster.node(3);
    let derived = derived(&node).await;
    assert_eq!((derived.size, derived.index_root), (size, root_of_no_runs(Suite::Blake3)));
    let members = scene.cluster.founding().members();
    assert_eq!(derived.members_digest, members.digest(Suite::Blake3));
    // A second point, and no leaf of the first one again.
    let second = derive(&scene).await;
    assert!(second > size);
    for node in scene.cluster.running() {
        assert_eq!(node.status().alarms, []);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_leader_marks_a_point_by_itself_when_the_ledger_has_grown() {
    let mut scene = begin(|options| options.limits.derived_leaves = 100).await;
    let size = scene.submit(1, 150).await;
    let node = scene.cluster.node(1);
    until("a derived leaf", || node.status().derived_size.0 > 0).await;
    assert!(node.status().derived_size >= size);
    let mut scene = begin(|options| options.limits.derived_bytes = 20_000).await;
    scene.submit(1, 150).await;
    let node = scene.cluster.node(1);
    until("a derived leaf", || node.status().derived_size.0 > 0).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_member_that_was_away_past_the_purge_catches_up_by_files() {
    let mut scene = begin(|_| {}).await;
    leave_behind(&mut scene, 12).await;
    let size = scene.submit(2, 5).await;
    scene.start(3).await;
    let node = scene.cluster.node(3);
    until("it has caught up", || node.status().size >= size).await;
    let offered = node.status().offered_size.expect("what it took over is its own point now");
    assert!(offered.0 > 12 * 300 && offered < size, "by files, not by the log");
    // It takes part again, and what it holds is what the others hold.
    scene.submit(3, 7).await;
    scene.cluster.node(1).wait_running().await.expect("it runs");
    let roots: Vec<_> = scene.cluster.running().iter().map(|node| node.cosigned()).collect();
    assert!(roots.iter().all(Option::is_some));
    derive(&scene).await;
    for id in 1..=3 {
        scene.stop(id).await;
    }
    for id in 1..=3 {
        assert_eq!(findings(&scene.dir(id)), Vec::<String>::new(), "node {id}");
    }
}

/// Nobody asks for a point here, and the log may be kept for a gigabyte.
#[tokio::test(flavor = "multi_thread")]
async fn a_member_that_is_back_sooner_by_files_gets_them_though_the_log_could_be_kept() {
    const SHORT: u64 = 256 * 1024;
    let mut scene = Scene::begin(|options| {
        (options.limits.log_segment_bytes, options.limits.short_log_bytes) = (SHORT, SHORT);
        options.timings.world_dump = Duration::from_secs(1);
    })
    .await;
    let leader = scene.cluster.node(1);
    until("all have answered", || leader.status().carriers.len() == 3).await;
    for _ in 0..12 {
        scene.submit(1, 300).await;
    }
    scene.submit(3, 1).await;
    assert_eq!(leader.status().derived_size, TreeSize(0), "no point is made while all are there");
    scene.stop(3).await;
    let Status { last_log_index: last_known, raft_term, .. } = leader.status();
    let is_away = |silence: &Silence| silence.lasting > Duration::from_secs(10);
    until("it is missed", || leader.status().silences.iter().any(is_away)).await;
    for _ in 0..36 {
        scene.submit(1, 300).await;
    }
    let nodes = [leader, scene.cluster.node(2)];
    until("the leader's log is purged", || nodes.iter().any(|node| node.status().purged_index > last_known))
        .await;
    let size = scene.submit(2, 5).await;
    scene.start(3).await;
    until("it has caught up", || scene.cluster.node(3).status().size >= size).await;
    // Unless both have led.
    if nodes[0].status().raft_term == raft_term {
        assert!(nodes.iter().any(|node| node.status().purged_index.is_none()), "the other one keeps its log");
    }
}

/// After a crash a member applies nothing beyond its sync point until a majority has answered. It could not prove its point then, and the
/// member that it needed for a majority waited for that proof.
#[tokio::test(flavor = "multi_thread")]
async fn a_member_that_crashed_brings_back_the_one_that_it_needs_for_a_majority() {
    let never = Duration::from_secs(3_600);
    let mut scene =
        begin(|options| (options.timings.sync_point, options.timings.world_dump) = (never, never)).await;
    scene.submit(3, 20).await;
    scene.stop(3).await;
    let remaining = scene.cluster.node(1);
    let last_known = remaining.status().last_log_index;
    // The log goes when there are two dumps.
    for _ in 0..2 {
        for _ in 0..8 {
            scene.submit(1, 300).await;
        }
        derive(&scene).await;
    }
    until("the log is purged", || remaining.status().purged_index > last_known).await;
    let size = scene.submit(1, 5).await;
    scene.stop(2).await;
    assert!(remaining.status().sync_point_size < size, "a void run");
    // What a kill leaves, without what a stop writes.
    let (ledger, crashed) = (scene.dir(1).join("ledger"), scene.dir(1).with_extension("crashed"));
    copy(&ledger, &crashed);
    scene.stop(1).await;
    copy(&crashed, &ledger);
    scene.start(3).await;
    scene.start(1).await;
    until("it has caught up", || scene.cluster.node(3).status().size >= size).await;
    scene.submit(3, 1).await;
}

/// No member has another one's log, but each has what its entries led to.
#[tokio::test(flavor = "multi_thread")]
async fn a_member_comes_back_from_damage_in_its_log_before_the_newest_segment() {
    let mut scene = Scene::begin(|options| {
        options.limits.log_segment_bytes = 256 * 1024;
        options.timings.derive_again = Duration::from_secs(3);
    })
    .await;
    // In the newest but one, there is no world dump behind the damage.
    for from_end in [1, 3] {
        for _ in 0..12 {
            scene.submit(1, 300).await;
        }
        scene.submit(3, 1).await;
        scene.stop(3).await;
        let segments = fs::read_dir(scene.dir(3).join("raft")).expect("listed");
        let mut segments: Vec<_> = segments.map(|segment| segment.expect("listed").path()).collect();
        segments.retain(|path| path.extension().is_some_and(|extension| extension == "log"));
        segments.sort();
        let damaged = &segments[segments.len() - 1 - from_end];
        let mut bytes = fs::read(damaged).expect("it is there");
        bytes[100_000] ^= 0x20;
        fs::write(damaged, bytes).expect("written");
        scene.start(3).await;
        let node = scene.cluster.node(3);
        until("it runs", || node.status().state == NodeState::Running && node.status().damaged.is_empty())
            .await;
        let name = damaged.file_name().and_then(|name| name.to_str()).expect("a plain name");
        let alarms = node.status().alarms;
        assert!(alarms.iter().any(|alarm| alarm.text.contains(name)), "{alarms:?}");
        scene.stop(2).await;
        scene.submit(3, 5).await;
        scene.start(2).await;
        scene.cluster.node(2).wait_running().await.expect("it runs");
    }
    scene.stop(3).await;
    assert_eq!(findings(&scene.dir(3)), Vec::<String>::new());
}

/// Nobody else reads its state before a member needs it, and then there may be too few left to make another point.
#[tokio::test(flavor = "multi_thread")]
async fn a_damaged_derived_point_is_replaced_before_anybody_needs_it() {
    let mut scene = begin(|_| {}).await;
    scene.submit(1, 40).await;
    let size = derive(&scene).await;
    scene.submit(3, 7).await;
    scene.stop(3).await;
    let dumps = fs::read_dir(scene.dir(3).join("ledger/world")).expect("listed");
    let of_point = format!("{:016x}-", size.0);
    let dump = dumps.map(|dump| dump.expect("listed").path()).find(|path| {
        path.file_name().and_then(|name| name.to_str()).is_some_and(|name| name.starts_with(&of_point))
    });
    let dump = dump.expect("it is kept with its point");
    let mut bytes = fs::read(&dump).expect("it is there");
    let at = bytes.len() / 2;
    bytes[at] ^= 0x20;
    fs::write(&dump, bytes).expect("written");
    scene.start(3).await;
    let node = scene.cluster.node(3);
    until("another point", || node.status().offered_size > Some(size)).await;
}

/// Removes small files with their copies.
fn lose(ledger: &Path, names: &[&str]) {
    for name in names {
        let path = ledger.join(name);
        fs::remove_file(&path).and_then(|()| fs::remove_file(path.with_extension("copy"))).expect("removed");
    }
}

/// Changes a byte in the middle of every world dump.
fn damage_dumps(ledger: &Path) {
    for dump in fs::read_dir(ledger.join("world")).expect("listed") {
        let path = dump.expect("listed").path();
        let mut bytes = fs::read(&path).expect("it is there");
        let at = bytes.len() / 2;
        bytes[at] ^= 0x20;
        fs::write(&path, bytes).expect("written");
    }
}

/// What is lost of a ledger directory.
type Loss = (&'static str, fn(&Path));

/// The log no longer leads from the first record to the newest, and what led there is gone.
#[tokio::test(flavor = "multi_thread")]
async fn a_member_that_lost_its_evidence_or_all_states_of_it_comes_back() {
    let mut scene = begin(|_| {}).await;
    let losses: [Loss; 7] = [
        ("all evidence files", |ledger| fs::remove_dir_all(ledger).expect("removed")),
        ("every world dump", damage_dumps),
        ("all sync points", |ledger| lose(ledger, &["CURRENT", "DERIVED"])),
        ("the derived point", |ledger| lose(ledger, &["DERIVED"])),
        ("the sync point and every world dump", |ledger| {
            lose(ledger, &["CURRENT"]);
            damage_dumps(ledger);
        }),
        ("the derived point and every world dump", |ledger| {
            lose(ledger, &["DERIVED"]);
            damage_dumps(ledger);
        }),
        ("files that can't be opened", |ledger| {
            for name in ["CURRENT", "stubs/0000"] {
                let path = ledger.join(name);
                fs::remove_file(&path).and_then(|()| symlink(&path, &path)).expect("replaced");
            }
        }),
    ];
    for (lost, lose) in losses {
        let before = scene.cluster.node(3).status().purged_index;
        for _ in 0..12 {
            scene.submit(1, 300).await;
        }
        derive(&scene).await;
        until("its log is purged", || scene.cluster.node(3).status().purged_index > before).await;
        scene.submit(3, 30).await;
        scene.stop(3).await;
        lose(&scene.dir(3).join("ledger"));
        scene.submit(2, 20).await;
        scene.start(3).await;
        let node = scene.cluster.node(3);
        until(lost, || node.status().state == NodeState::Running && node.status().damaged.is_empty()).await;
        // It signs again: nobody but the two is there.
        scene.stop(2).await;
        scene.submit(3, 5).await;
        until("its own point", || node.status().offered_size.is_some_and(|size| size.0 > 0)).await;
        scene.start(2).await;
        scene.cluster.node(2).wait_running().await.expect("it runs");
        scene.stop(3).await;
        assert_eq!(findings(&scene.dir(3)), Vec::<String>::new(), "{lost}");
        scene.start(3).await;
        scene.cluster.node(3).wait_running().await.expect("it runs");
    }
}

/// Nobody looks at the world dump of a derived point but who fetches it: a member that had been away fetched the damaged one again and again.
#[tokio::test(flavor = "multi_thread")]
async fn another_point_is_made_where_all_others_have_damaged_world_dumps() {
    let mut scene = begin(|_| {}).await;
    leave_behind(&mut scene, 8).await;
    for id in [1, 2] {
        // Then no dump is due, which would remove an older one.
        scene.cluster.node(id).trigger_sync_point().await.expect("it runs");
        damage_dumps(&scene.dir(id).join("ledger"));
    }
    let size = scene.submit(2, 5).await;
    scene.start(3).await;
    let node = scene.cluster.node(3);
    until("it has caught up", || node.status().size >= size).await;
    let told = |id: u64| scene.cluster.node(id).status().has_alarm(AlarmCode::SnapshotDamaged);
    assert!(told(1) || told(2), "whose disk is damaged says so");
}

/// Damages a byte of every range of a file that a node asks for, while it is told to.
struct Damaging {
    inner: Arc<dyn Transport>,
    is_on: Arc<AtomicBool>,
    damaged: Arc<AtomicU64>,
}

impl Transport for Damaging {
    fn call(&self, to: NodeId, lane: Lane, request: Bytes) -> BoxFuture<'static, Result<Bytes, Unreachable>> {
        let asks_for_range = request.first() == Some(&FILE_RANGE);
        let answer = self.inner.call(to, lane, request);
        let (is_on, damaged) = (Arc::clone(&self.is_on), Arc::clone(&self.damaged));
        async move {
            let mut bytes = answer.await?.to_vec();
            if asks_for_range && is_on.load(Ordering::SeqCst) {
                let middle = bytes.len() / 2;
                bytes[middle] ^= 1;
                damaged.fetch_add(1, Ordering::SeqCst);
            }
            Ok(bytes.into())
        }
        .boxed()
    }

    fn stream(
        &self,
        to: NodeId,
        requests: BoxStream<'static, Bytes>,
    ) -> BoxStream<'static, Result<Bytes, Unreachable>> {
        self.inner.stream(to, requests).boxed()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn damaged_files_of_peers_are_named_and_never_installed() {
    let (is_on, damaged) = (Arc::new(AtomicBool::new(true)), Arc::new(AtomicU64::new(0)));
    let (on, count) = (Arc::clone(&is_on), Arc::clone(&damaged));
    let mut scene = begin(move |options| {
        options.transport = Arc::new(move |id, inner| {
            let (is_on, damaged) = (Arc::clone(&on), Arc::clone(&count));
            if id == NodeId(3) { Arc::new(Damaging { inner, is_on, damaged }) } else { inner }
        });
    })
    .await;
    leave_behind(&mut scene, 8).await;
    let size = scene.submit(2, 5).await;
    scene.start(3).await;
    let node = scene.cluster.node(3);
    until("the damage is told", || {
        node.status()
            .alarm_texts(AlarmCode::SnapshotFetchFailed)
            .any(|text| text.contains("the fetched copy of"))
    })
    .await;
    assert!(damaged.load(Ordering::SeqCst) > 0);
    assert_eq!(node.status().size, TreeSize(20), "nothing was installed");
    is_on.store(false, Ordering::SeqCst);
    until("it has caught up", || node.status().size >= size).await;
    scene.submit(3, 1).await;
}

/// Holds a member's questions for an offer back until it is told to let them go.
struct Holding {
    inner: Arc<dyn Transport>,
    is_open: watch::Sender<bool>,
}

impl Transport for Holding {
    fn call(&self, to: NodeId, lane: Lane, request: Bytes) -> BoxFuture<'static, Result<Bytes, Unreachable>> {
        if request.first() != Some(&POINT) {
            return self.inner.call(to, lane, request);
        }
        let (inner, mut is_open) = (Arc::clone(&self.inner), self.is_open.subscribe());
        async move {
            is_open.wait_for(|is_open| *is_open).await.expect("the test goes on");
            inner.call(to, lane, request).await
        }
        .boxed()
    }

    fn stream(
        &self,
        to: NodeId,
        requests: BoxStream<'static, Bytes>,
    ) -> BoxStream<'static, Result<Bytes, Unreachable>> {
        self.inner.stream(to, requests)
    }
}

/// A busy ledger may make a point between the leader's order and the member's question. That is no fault, and raises no alarm.
#[tokio::test(flavor = "multi_thread")]
async fn a_member_takes_a_point_that_is_newer_than_the_one_that_it_was_told_to_install() {
    let is_open = watch::Sender::new(false);
    let handed = is_open.clone();
    let mut scene = begin(move |options| {
        options.transport = Arc::new(move |_, inner| Arc::new(Holding { inner, is_open: handed.clone() }));
        options.timings.peer_call = PATIENCE;
    })
    .await;
    leave_behind(&mut scene, 8).await;
    scene.start(3).await;
    until("it asks for an offer", || is_open.receiver_count() > 0).await;
    let size = scene.submit(2, 5).await;
    let newer = scene.derive_leaf().await;
    for id in [1, 2] {
        until("the newer point is offered", || scene.cluster.node(id).status().offered_size == Some(newer))
            .await;
    }
    is_open.send_replace(true);
    let node = scene.cluster.node(3);
    until("it has caught up", || node.status().size >= size).await;
    let Status { offered_size, alarms, .. } = node.status();
    assert_eq!(offered_size, Some(newer));
    assert!(!alarms.iter().any(|alarm| alarm.code == AlarmCode::SnapshotFetchFailed), "{alarms:?}");
}

/// Changes one byte of each offer that a member is answered: that which `place` finds in it.
struct Lying {
    inner: Arc<dyn Transport>,
    place: Arc<Mutex<Option<PlaceInOffer>>>,
}

/// Given where an offer's receipt lies, and its length.
type PlaceInOffer = fn(Range<usize>, usize) -> usize;

impl Transport for Lying {
    fn call(&self, to: NodeId, lane: Lane, request: Bytes) -> BoxFuture<'static, Result<Bytes, Unreachable>> {
        let place = self.place.lock().expect("nobody panicked").filter(|_| request.first() == Some(&POINT));
        let answer = self.inner.call(to, lane, request);
        let Some(place) = place else { return answer };
        async move {
            let mut offer = answer.await?.to_vec();
            let mut reader = Reader::new(&offer);
            let [_, receipt] = [(); 2].map(|()| reader.block().expect("manifest and receipt").len());
            let end = offer.len() - reader.left();
            let at = place(end - receipt..end, offer.len());
            offer[at] ^= 1;
            Ok(offer.into())
        }
        .boxed()
    }

    fn stream(
        &self,
        to: NodeId,
        requests: BoxStream<'static, Bytes>,
    ) -> BoxStream<'static, Result<Bytes, Unreachable>> {
        self.inner.stream(to, requests)
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn nothing_is_fetched_for_an_offer_that_proves_less_than_it_must() {
    let place = Arc::new(Mutex::new(None));
    let handed = Arc::clone(&place);
    let mut scene = begin(move |options| {
        options.transport = Arc::new(move |_, inner| Arc::new(Lying { inner, place: Arc::clone(&handed) }));
    })
    .await;
    leave_behind(&mut scene, 8).await;
    let size = scene.submit(2, 5).await;
    let lies: [(PlaceInOffer, &str); 3] = [
        (|receipt, _| receipt.start.midpoint(receipt.end), "receipt of the state digest's leaf"),
        // Behind the number of the first path's hashes.
        (|receipt, _| receipt.end + 4, "consistency proof for the snapshot's root"),
        (|_, length| length - 1, "leaves are a prefix of the ledger"),
    ];
    for (lie, told) in lies {
        *place.lock().expect("nobody panicked") = Some(lie);
        scene.start(3).await;
        let node = scene.cluster.node(3);
        until(told, || node.status().alarms.iter().any(|alarm| alarm.text.contains(told))).await;
        assert!(
            node.status().size == TreeSize(20) && !scene.dir(3).join("ledger.incoming").exists(),
            "{told}"
        );
        drop(node);
        scene.stop(3).await;
    }
    *place.lock().expect("nobody panicked") = None;
    scene.start(3).await;
    until("it has caught up", || scene.cluster.node(3).status().size >= size).await;
}

/// Whoever fetched from it raised an alarm about itself, and the damaged member knew of nothing until its files were checked in turn.
#[tokio::test(flavor = "multi_thread")]
async fn a_member_whose_damaged_bytes_were_fetched_is_told_and_repaired() {
    let mut scene = begin(|options| options.timings.scrub = Duration::from_secs(1_000_000)).await;
    leave_behind(&mut scene, 8).await;
    let leader = scene.cluster.node(1).status().leader.expect("somebody leads").0;
    let classes = fs::read_dir(scene.dir(leader).join("ledger/records")).expect("it is there");
    let mut files = classes.map(|class| class.expect("it is readable").path().join("00000000"));
    let path = files.find(|path| path.exists()).expect("there are records");
    let mut bytes = fs::read(&path).expect("it is there");
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    let file = fs::OpenOptions::new().write(true).open(&path).expect("it is there");
    std::os::unix::fs::FileExt::write_all_at(&file, &bytes[middle..=middle], middle as u64).expect("written");
    scene.start(3).await;
    let damaged = scene.cluster.node(leader);
    until("it is repaired", || damaged.status().has_alarm(AlarmCode::EvidenceRepaired)).await;
    let size = scene.submit(1, 1).await;
    until("the other one has caught up", || scene.cluster.node(3).status().size >= size).await;
}
