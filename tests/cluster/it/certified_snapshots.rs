//! Tests certified snapshots on real nodes and files: what members sign, when the log may be purged, and how
//! a member that is behind the purged log rejoins without trusting a peer.

use std::fs;
use std::ops::Range;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use harness::cluster::ClusterOptions;
use muniment_core::index::root_of_no_runs;
use muniment_core::leaf::Content;
use muniment_core::reader::Reader;
use muniment_core::state_digest::StateDigest;
use muniment_core::verify::{Outcome as Verified, verify};
use muniment_core::{Kind, Suite, TreeSize};
use muniment_raft::{AlarmCode, Handle, NodeState, Silence, Status, SystemEnvironment};
use muniment_storage::FileDisk;
use muniment_storage::disk::Disk;
use muniment_storage::fsck::{check_leaves, fsck};
use parking_lot::Mutex;
use tokio::sync::watch;

use crate::intercept::{FILE_RANGE, SNAPSHOT_OFFER, intercept};
use crate::rollbacks::copy;
use crate::scene::{Scene, TIMEOUT, until};

type Node = Handle<SystemEnvironment>;

/// Three members with small log segments that keep no more log than they must.
pub(crate) async fn bootstrap(change: impl FnOnce(&mut ClusterOptions)) -> Scene {
    Scene::bootstrap(|options| {
        options.limits.log_segment_bytes = 256 * 1024;
        options.limits.log_keep_bytes = 0;
        // The log is purged only once there are two state dumps to start from.
        options.timings.state_dump = Duration::from_secs(1);
        // Retry soon: a snapshot may be requested while a member whose signature it needs is offline.
        options.timings.derive_again = Duration::from_secs(3);
        change(options);
    })
    .await
}

/// Requests a certified snapshot, and waits until every running member offers it.
pub(crate) async fn certify(scene: &Scene) -> TreeSize {
    let size = scene.derive_leaf().await;
    for node in scene.cluster.running() {
        until("the point is offered", || node.status().offered_size == Some(size)).await;
    }
    size
}

/// Stops member 3 at a recovery point with 20 records, and writes until the others purge the next entries.
async fn leave_behind(scene: &mut Scene, batches: usize) {
    let size = scene.submit(3, 20).await;
    until("member 3 has them", || scene.status(3).size == size).await;
    scene.stop_cleanly(3).await;
    let last_known = scene.status(1).last_log_index;
    for _ in 0..batches {
        scene.submit(1, 300).await;
    }
    certify(scene).await;
    for node in scene.cluster.running() {
        scene.write_until_purged(|| node.status().purged_index > last_known).await;
    }
}

/// The findings of `fsck` for a stopped member's data directory.
pub(crate) fn findings(dir: &Path) -> Vec<String> {
    let disk: Arc<dyn Disk> = Arc::new(FileDisk);
    let report = fsck(&disk, dir, &check_leaves).expect("the directory is free");
    report.findings.iter().map(ToString::to_string).collect()
}

/// The state digest in the newest derived leaf, read from its receipt.
async fn state_digest(node: &Node) -> StateDigest {
    let leaf = node.view().expect("it runs").state.head().derived_leaf;
    let receipt = node.receipt(leaf).await.expect("the proof holds");
    let trust = node.trust_file();
    assert_eq!(verify(&receipt.text, &trust).outcome, Verified::Verified);
    assert_eq!(Kind::from_number(receipt.receipt.leaf.stub[1]), Some(Kind::Derived));
    let Content::Open { record, .. } = &receipt.receipt.leaf.content else {
        panic!("the ledger's own record is open")
    };
    StateDigest::read(&mut Reader::new(record)).expect("the fixed layout")
}

#[tokio::test(flavor = "multi_thread")]
async fn a_signed_state_digest_becomes_a_leaf_with_a_receipt() {
    let mut scene = bootstrap(|_| {}).await;
    scene.submit(2, 40).await;
    let size = certify(&scene).await;
    let node = scene.cluster.node(3);
    let state_digest = state_digest(&node).await;
    assert_eq!((state_digest.size, state_digest.index_root), (size, root_of_no_runs(Suite::Blake3)));
    let members = scene.cluster.founding().members();
    assert_eq!(state_digest.members_digest, members.digest(Suite::Blake3));
    // The next derived leaf must be for a second snapshot, not a repeat of the first.
    let second = certify(&scene).await;
    assert!(second > size);
    for node in scene.cluster.running() {
        assert_eq!(node.status().alarms, []);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_leader_requests_a_snapshot_when_the_ledger_has_grown() {
    let mut scene = bootstrap(|options| options.limits.derived_leaves = 100).await;
    let size = scene.submit(1, 150).await;
    let node = scene.cluster.node(1);
    until("a derived leaf", || node.status().derived_size.0 > 0).await;
    assert!(node.status().derived_size >= size);
    let mut scene = bootstrap(|options| options.limits.derived_bytes = 20_000).await;
    scene.submit(1, 150).await;
    let node = scene.cluster.node(1);
    until("a derived leaf", || node.status().derived_size.0 > 0).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_member_behind_the_purged_log_installs_a_snapshot() {
    let mut scene = bootstrap(|_| {}).await;
    leave_behind(&mut scene, 12).await;
    let size = scene.submit(2, 5).await;
    scene.start(3).await;
    let node = scene.cluster.node(3);
    until("it has caught up", || node.status().size >= size).await;
    let offered = node.status().offered_size.expect("what it took over is its own point now");
    assert!(offered.0 > 12 * 300 && offered < size, "by files, not by the log");
    // It takes part again, and has the same data as the others.
    scene.submit(3, 7).await;
    scene.cluster.node(1).wait_running().await.expect("it runs");
    let roots: Vec<_> = scene.cluster.running().iter().map(|node| node.cosigned()).collect();
    assert!(roots.iter().all(Option::is_some));
    certify(&scene).await;
    scene.cluster.stop_all().await;
    for id in 1..=3 {
        assert_eq!(findings(&scene.dir(id)), Vec::<String>::new(), "node {id}");
    }
}

/// The test requests no snapshot, and the limits would allow a gigabyte of log.
#[tokio::test(flavor = "multi_thread")]
async fn a_member_gets_a_snapshot_if_that_is_faster_than_the_log() {
    const SHORT: u64 = 256 * 1024;
    let mut scene = Scene::bootstrap(|options| {
        (options.limits.log_segment_bytes, options.limits.short_log_bytes) = (SHORT, SHORT);
        options.timings.state_dump = Duration::from_secs(1);
    })
    .await;
    let leader = scene.cluster.node(1);
    until("all have answered", || leader.status().healthy_voters.len() == 3).await;
    for _ in 0..12 {
        scene.submit_large(1, 60).await;
    }
    scene.submit(3, 1).await;
    assert_eq!(leader.status().derived_size, TreeSize(0), "no point is made while all are there");
    scene.stop(3).await;
    let Status { last_log_index: last_known, raft_term, .. } = leader.status();
    let is_away = |silence: &Silence| silence.lasting > Duration::from_secs(10);
    until("it is missed", || leader.status().silences.iter().any(is_away)).await;
    for _ in 0..36 {
        scene.submit_large(1, 60).await;
    }
    let nodes = [leader, scene.cluster.node(2)];
    scene.write_until_purged(|| nodes.iter().any(|node| node.status().purged_index > last_known)).await;
    let size = scene.submit(2, 5).await;
    scene.start(3).await;
    until("it has caught up", || scene.status(3).size >= size).await;
    // If the leader changed, both members may have purged.
    if nodes[0].status().raft_term == raft_term {
        assert!(nodes.iter().any(|node| node.status().purged_index.is_none()), "the other one keeps its log");
    }
}

/// After a crash, a member applies nothing beyond its recovery point until a majority responds. It must still
/// be able to prove its snapshot, because the member that it needs for a majority waits for that proof.
#[tokio::test(flavor = "multi_thread")]
async fn a_crashed_member_serves_a_snapshot_to_the_one_that_it_needs_for_a_majority() {
    let never = Duration::from_secs(3_600);
    let mut scene =
        bootstrap(|options| (options.timings.recovery_point, options.timings.state_dump) = (never, never))
            .await;
    scene.submit(3, 20).await;
    scene.stop(3).await;
    let remaining = scene.cluster.node(1);
    let last_known = remaining.status().last_log_index;
    // The log is purged only once there are two state dumps.
    for _ in 0..2 {
        for _ in 0..8 {
            scene.submit(1, 300).await;
        }
        certify(&scene).await;
    }
    until("the log is purged", || remaining.status().purged_index > last_known).await;
    let size = scene.submit(1, 5).await;
    scene.stop(2).await;
    assert!(remaining.status().recovery_point_size < size, "a void run");
    // Simulate a kill: keep the files as they are before the shutdown writes to them.
    let (ledger, crashed) = (scene.dir(1).join("ledger"), scene.dir(1).with_extension("crashed"));
    copy(&ledger, &crashed);
    scene.stop(1).await;
    copy(&crashed, &ledger);
    scene.start_confirmed(3).await;
    scene.start_confirmed(1).await;
    until("it has caught up", || scene.status(3).size >= size).await;
    scene.submit(3, 1).await;
}

/// A member cannot copy another's log, but it can fetch the state that the entries produced.
#[tokio::test(flavor = "multi_thread")]
async fn a_member_recovers_from_damage_in_an_older_log_segment() {
    let mut scene = Scene::bootstrap(|options| {
        options.limits.log_segment_bytes = 256 * 1024;
        options.timings.derive_again = Duration::from_secs(3);
    })
    .await;
    // For damage in the second newest segment, there is no later state dump.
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
        scene.start_running(2).await;
    }
    scene.stop(3).await;
    assert_eq!(findings(&scene.dir(3)), Vec::<String>::new());
}

/// Peers read a snapshot's state dump only when a member needs it, and by then too few members may be left to
/// certify another.
#[tokio::test(flavor = "multi_thread")]
async fn a_damaged_snapshot_is_replaced_before_it_is_needed() {
    let mut scene = bootstrap(|_| {}).await;
    scene.submit(1, 40).await;
    let size = certify(&scene).await;
    scene.submit(3, 7).await;
    scene.stop(3).await;
    let dumps = fs::read_dir(scene.dir(3).join("ledger/world")).expect("listed");
    let prefix = format!("{:016x}-", size.0);
    let dump = dumps.map(|dump| dump.expect("listed").path()).find(|path| {
        path.file_name().and_then(|name| name.to_str()).is_some_and(|name| name.starts_with(&prefix))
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

fn damage_dumps(ledger: &Path) {
    for dump in fs::read_dir(ledger.join("world")).expect("listed") {
        let path = dump.expect("listed").path();
        let mut bytes = fs::read(&path).expect("it is there");
        let at = bytes.len() / 2;
        bytes[at] ^= 0x20;
        fs::write(&path, bytes).expect("written");
    }
}

/// A description of a loss, and a function that inflicts it on a ledger directory.
type Loss = (&'static str, fn(&Path));

/// The log is purged, so the member cannot rebuild the lost files by replaying it.
#[tokio::test(flavor = "multi_thread")]
async fn a_member_recovers_from_losing_its_evidence_files_or_state_dumps() {
    let mut scene = bootstrap(|_| {}).await;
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
        let before = scene.status(3).purged_index;
        for _ in 0..12 {
            scene.submit(1, 300).await;
        }
        certify(&scene).await;
        until("its log is purged", || scene.status(3).purged_index > before).await;
        scene.submit(3, 30).await;
        scene.stop(3).await;
        lose(&scene.dir(3).join("ledger"));
        scene.submit(2, 20).await;
        scene.start(3).await;
        let node = scene.cluster.node(3);
        until(lost, || node.status().state == NodeState::Running && node.status().damaged.is_empty()).await;
        // With member 2 stopped, cosigning succeeds only if member 3 signs again.
        scene.stop(2).await;
        scene.submit(3, 5).await;
        until("its own point", || node.status().offered_size.is_some_and(|size| size.0 > 0)).await;
        scene.start_running(2).await;
        scene.stop(3).await;
        assert_eq!(findings(&scene.dir(3)), Vec::<String>::new(), "{lost}");
        scene.start_running(3).await;
    }
}

/// Only a member that fetches a snapshot reads its state dump. It must not keep fetching a damaged one.
#[tokio::test(flavor = "multi_thread")]
async fn a_new_snapshot_is_made_if_all_peers_have_damaged_state_dumps() {
    let mut scene = bootstrap(|_| {}).await;
    leave_behind(&mut scene, 8).await;
    for id in [1, 2] {
        // Make sure that no state dump is due, because a new one would remove an older one.
        scene.cluster.node(id).trigger_recovery_point().await.expect("it runs");
        damage_dumps(&scene.dir(id).join("ledger"));
    }
    let size = scene.submit(2, 5).await;
    scene.start(3).await;
    let node = scene.cluster.node(3);
    until("it has caught up", || node.status().size >= size).await;
    let has_alarm = |id: u64| scene.status(id).has_alarm(AlarmCode::SnapshotDamaged);
    assert!(has_alarm(1) || has_alarm(2), "whose disk is damaged says so");
}

#[tokio::test(flavor = "multi_thread")]
async fn damaged_files_of_peers_are_reported_and_never_installed() {
    let (is_on, damaged) = (Arc::new(AtomicBool::new(true)), Arc::new(AtomicU64::new(0)));
    let mut scene = bootstrap(|options| {
        let state = (Arc::clone(&is_on), Arc::clone(&damaged));
        intercept(options, 3, &[FILE_RANGE], &state, |(is_on, damaged), call| async move {
            if !is_on.load(Ordering::SeqCst) {
                return call.send().await;
            }
            call.send_and_damage().await.inspect(|_| _ = damaged.fetch_add(1, Ordering::SeqCst))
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

/// A busy ledger may certify a newer snapshot between the leader's order to install and the member's request.
/// That is not a fault, and raises no alarm.
#[tokio::test(flavor = "multi_thread")]
async fn a_member_installs_a_newer_snapshot_than_the_leader_announced() {
    let is_open = watch::Sender::new(false);
    let mut scene = bootstrap(|options| {
        intercept(options, 3, &[SNAPSHOT_OFFER], &is_open, |is_open, call| async move {
            is_open.subscribe().wait_for(|is_open| *is_open).await.expect("the test goes on");
            call.send().await
        });
        options.timings.peer_call = TIMEOUT;
    })
    .await;
    leave_behind(&mut scene, 8).await;
    scene.start(3).await;
    until("it asks for an offer", || is_open.receiver_count() > 0).await;
    let size = scene.submit(2, 5).await;
    let newer = scene.derive_leaf().await;
    for id in [1, 2] {
        until("the newer point is offered", || scene.status(id).offered_size == Some(newer)).await;
    }
    is_open.send_replace(true);
    let node = scene.cluster.node(3);
    until("it has caught up", || node.status().size >= size).await;
    let Status { offered_size, alarms, .. } = node.status();
    assert_eq!(offered_size, Some(newer));
    assert!(!alarms.iter().any(|alarm| alarm.code == AlarmCode::SnapshotFetchFailed), "{alarms:?}");
}

/// Chooses the byte to change, from the range of an offer's receipt and the offer's length.
type OffsetInOffer = fn(Range<usize>, usize) -> usize;

#[tokio::test(flavor = "multi_thread")]
async fn nothing_is_fetched_for_an_offer_that_proves_less_than_it_must() {
    let offset_of = Arc::new(Mutex::new(None::<OffsetInOffer>));
    let mut scene = bootstrap(|options| {
        intercept(options, 3, &[SNAPSHOT_OFFER], &offset_of, |offset_of, call| async move {
            let offset_of = *offset_of.lock();
            let Some(offset_of) = offset_of else { return call.send().await };
            let mut offer = call.send().await?.to_vec();
            let mut reader = Reader::new(&offer);
            let [_, receipt] = [(); 2].map(|()| reader.block().expect("manifest and receipt").len());
            let end = offer.len() - reader.left();
            let at = offset_of(end - receipt..end, offer.len());
            offer[at] ^= 1;
            Ok(offer.into())
        });
    })
    .await;
    leave_behind(&mut scene, 8).await;
    let size = scene.submit(2, 5).await;
    let lies: [(OffsetInOffer, &str); 3] = [
        (|receipt, _| receipt.start.midpoint(receipt.end), "receipt of the state digest's leaf"),
        // Skip the count of the first path's hashes.
        (|receipt, _| receipt.end + 4, "consistency proof for the snapshot's root"),
        (|_, length| length - 1, "leaves are a prefix of the ledger"),
    ];
    for (lie, expected) in lies {
        *offset_of.lock() = Some(lie);
        scene.start(3).await;
        let node = scene.cluster.node(3);
        until(expected, || node.status().alarms.iter().any(|alarm| alarm.text.contains(expected))).await;
        assert!(
            node.status().size == TreeSize(20) && !scene.dir(3).join("ledger.incoming").exists(),
            "{expected}"
        );
        drop(node);
        scene.stop(3).await;
    }
    *offset_of.lock() = None;
    scene.start(3).await;
    until("it has caught up", || scene.status(3).size >= size).await;
}

/// The fetching member must notify the damaged one, which would otherwise not know until its next scrub.
#[tokio::test(flavor = "multi_thread")]
async fn a_member_that_served_damaged_bytes_is_notified_and_repaired() {
    let mut scene = bootstrap(|options| options.timings.scrub = Duration::from_secs(1_000_000)).await;
    leave_behind(&mut scene, 8).await;
    let leader = scene.status(1).leader.expect("somebody leads").0;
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
    until("the other one has caught up", || scene.status(3).size >= size).await;
}
