//! Tests the thinning of checkpoint notes on running nodes with real files, with ages of seconds, not hours.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use harness::cluster::ClusterOptions;
use muniment_core::checkpoint::Checkpoint;
use muniment_core::cosignature::stated_time_s;
use muniment_core::verify::{Outcome as Verified, verify};
use muniment_core::{LeafIndex, TreeSize};
use muniment_storage::FileDisk;
use muniment_storage::disk::Disk;
use muniment_storage::fsck::{check_leaves, fsck};
use muniment_storage::ledger::{self, CheckpointAges};
use muniment_storage::{Identity, fsck::Report};

use crate::scene::{Scene, until};

const AGES: CheckpointAges = CheckpointAges { all_s: 3, minute_s: 1, minutes_s: 9, hour_s: 4 };

/// Notes that a node made, by size, with the time that each states.
type Notes = BTreeMap<TreeSize, u64>;
/// Notes by node.
type Made = BTreeMap<u64, Notes>;

async fn bootstrap() -> Scene {
    Scene::bootstrap(|options: &mut ClusterOptions| {
        options.timings.checkpoints = AGES;
        options.timings.recovery_point = Duration::from_millis(300);
        options.timings.state_dump = Duration::from_secs(2);
        options.limits.log_segment_bytes = 256 * 1024;
        options.limits.log_keep_bytes = 0;
    })
    .await
}

fn time_s(checkpoint: &Checkpoint) -> u64 {
    let mut times: Vec<u64> = checkpoint.lines.iter().filter_map(stated_time_s).collect();
    times.sort_unstable();
    times[(times.len() - 1) / 2]
}

/// Submits a few records at a time for a while, and adds the nodes' cosigned checkpoints to `made`.
async fn load(scene: &mut Scene, time: Duration, ids: &[u64], made: &mut Made) -> TreeSize {
    let end = Instant::now() + time;
    loop {
        let size = scene.submit(1, 3).await;
        for id in ids {
            let Some(checkpoint) = scene.cluster.node(*id).cosigned() else { continue };
            made.entry(*id).or_default().insert(checkpoint.body.size, time_s(&checkpoint));
        }
        if Instant::now() > end {
            return size;
        }
        tokio::time::sleep(Duration::from_millis(15)).await;
    }
}

/// The oldest leaf and the newest have receipts that verify.
async fn check_receipts(scene: &Scene, size: TreeSize) {
    for node in scene.cluster.running() {
        for leaf in [0, size.0 / 2, size.0 - 1] {
            let receipt = node.receipt(LeafIndex(leaf)).await.expect("the proof holds");
            assert_eq!(verify(&receipt.text, &node.trust_file()).outcome, Verified::Verified, "{leaf}");
        }
    }
}

fn check_sound(dir: &Path) -> Report {
    let disk: Arc<dyn Disk> = Arc::new(FileDisk);
    let report = fsck(&disk, dir, &check_leaves).expect("the directory is free");
    assert_eq!(report.findings, [], "{}", dir.display());
    report
}

/// The number of segments of recent notes: those of the last three seconds, or not yet due for thinning.
fn segments(dir: &Path) -> usize {
    let names = fs::read_dir(dir.join("ledger/checkpoints")).expect("it is there");
    names.filter(|name| name.as_ref().is_ok_and(|name| name.path().is_file())).count()
}

/// Checks the notes of a stopped node against the thinning rule.
fn check_kept(scene: &Scene, id: u64, made: &Notes) -> Notes {
    let dir = scene.dir(id);
    let identity = Identity::load(&FileDisk, &dir).expect("it is readable").expect("it has one");
    let opened = ledger::open(Arc::new(FileDisk), &dir.join("ledger"), &identity).expect("it opens");
    let members = scene.cluster.founding().members();
    let kept: Notes = opened
        .checkpoints
        .sizes()
        .into_iter()
        .map(|size| {
            let (_, note) =
                opened.checkpoints.at_or_above(size).expect("it is readable").expect("it is there");
            let checkpoint = Checkpoint::parse(&note).expect("a note");
            checkpoint.verify(&members).expect("q bureaus signed it");
            assert_eq!(checkpoint.body.size, size);
            (size, time_s(&checkpoint))
        })
        .collect();
    let now_s = *kept.last_key_value().expect("the newest is kept").1;
    for (size, time_s) in made {
        let is_kept = kept.contains_key(size);
        assert!(is_kept || time_s + AGES.all_s < now_s, "{size} at {time_s}, now {now_s}: {kept:?}");
        let span_s = if time_s + AGES.minutes_s < now_s { AGES.hour_s } else { AGES.minute_s };
        let covers = |other: &u64| other / span_s == time_s / span_s;
        assert!(kept.range(size..).any(|(_, time_s)| covers(time_s)), "{size} at {time_s}: {kept:?}");
    }
    kept
}

#[tokio::test(flavor = "multi_thread")]
async fn notes_are_thinned_in_a_running_node_and_receipts_restart_and_catch_up_go_on() {
    let (mut scene, mut made) = (bootstrap().await, Made::new());
    let size = load(&mut scene, Duration::from_secs(6), &[1, 3], &mut made).await;
    for id in 1..=3 {
        assert!(!scene.dir(id).join("ledger/checkpoints/00000000").exists(), "node {id} thins");
    }
    check_receipts(&scene, size).await;
    // A member misses a snapshot and a purge of the log. It installs the snapshot, and keeps its notes.
    scene.stop(3).await;
    check_sound(&scene.dir(3));
    let last_known = scene.status(1).last_log_index;
    load(&mut scene, Duration::from_secs(3), &[1], &mut made).await;
    // Write more than a log segment, so that one can be purged.
    for _ in 0..8 {
        scene.submit(1, 300).await;
    }
    let snapshot_size = scene.derive_leaf().await;
    for node in scene.cluster.running() {
        until("the log is purged", || node.status().purged_index > last_known).await;
    }
    let size = load(&mut scene, Duration::from_secs(1), &[1], &mut made).await;
    scene.start(3).await;
    let node = scene.cluster.node(3);
    until("it has caught up", || node.status().size >= size).await;
    assert_eq!(node.status().offered_size, Some(snapshot_size), "by files, not by the log");
    let size = load(&mut scene, Duration::from_secs(8), &[1, 3], &mut made).await;
    check_receipts(&scene, size).await;
    for id in 1..=3 {
        let last = segments(&scene.dir(id));
        assert!(last <= 9, "{last} segments of notes made last at node {id}");
        assert_eq!(scene.status(id).alarms, []);
        scene.stop(id).await;
        let (kept, seen) = (check_sound(&scene.dir(id)).counts.checkpoints, made[&1].len() as u64);
        assert!(kept < seen, "node {id} keeps {kept} notes, {seen} were seen");
    }
    let kept = check_kept(&scene, 1, &made[&1]);
    let at_or_above = |notes: &Notes| notes.range(snapshot_size..).next().map(|(size, _)| *size);
    assert!(at_or_above(&kept) <= at_or_above(&made[&1]), "the derived point's note is kept");
    check_kept(&scene, 3, &made[&3]);
    scene.start_all().await;
    for node in scene.cluster.running() {
        node.wait_running().await.expect("it recovers");
    }
    check_receipts(&scene, size).await;
    load(&mut scene, Duration::from_secs(1), &[1], &mut made).await;
}
