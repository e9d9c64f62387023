//! Tests members that lost acknowledged entries with the end of their Raft log, all of it, or the disk.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use muniment_core::TreeSize;
use muniment_raft::{AlarmCode, NodeState, Wait};
use muniment_storage::FileDisk;
use muniment_storage::raft_log::{self, Options};

use crate::certified_snapshots::{bootstrap, certify, findings};
use crate::scene::{Scene, until};

/// A stopped member's newest log segment, and the middle of its frames. The rest is preallocated or recycled.
fn newest_segment(dir: &Path) -> (PathBuf, usize) {
    let opened = raft_log::open(Arc::new(FileDisk), &dir.join("raft"), Options::default());
    let (_, _, found) = opened.expect("it is whole");
    (found.tail, usize::try_from(found.tail_offset / 2).expect("a small file"))
}

/// A description of a loss, and a function that inflicts it on a stopped member's directory.
type Loss = (&'static str, fn(&Path));

const LOSSES: [Loss; 5] = [
    ("a changed byte", |dir| {
        let (path, middle) = newest_segment(dir);
        let mut bytes = fs::read(&path).expect("it is there");
        bytes[middle] ^= 0x20;
        fs::write(path, bytes).expect("written");
    }),
    ("its newest segment", |dir| fs::remove_file(newest_segment(dir).0).expect("removed")),
    ("all of it", |dir| fs::remove_dir_all(dir.join("raft")).expect("removed")),
    ("its end", |dir| {
        let (path, middle) = newest_segment(dir);
        let length = fs::metadata(&path).expect("it is there").len();
        let file = fs::OpenOptions::new().write(true).open(path).expect("it is there");
        file.set_len(middle as u64).and_then(|()| file.set_len(length)).expect("cut off");
    }),
    ("the whole disk", |dir| fs::remove_dir_all(dir).expect("removed")),
];

/// Stops a member with a recovery point, as the server does, and inflicts a loss. Only the recovery point
/// shows that the log was longer.
async fn stop_and_lose(scene: &mut Scene, id: u64, lose: fn(&Path)) {
    scene.stop_cleanly(id).await;
    lose(&scene.dir(id));
}

/// Erases the last frames of a stopped member's log. With nothing after them, a start cannot distinguish this
/// from writes that a power cut interrupted.
fn lose_last_frames(dir: &Path) {
    let opened = raft_log::open(Arc::new(FileDisk), &dir.join("raft"), Options::default());
    let (_, _, found) = opened.expect("it is whole");
    let mut bytes = fs::read(&found.tail).expect("it is there");
    let end = usize::try_from(found.tail_offset).expect("a small file");
    bytes[end - 2_000..].fill(0);
    fs::write(found.tail, bytes).expect("written");
}

/// Waits until a member runs and reports no damage.
async fn wait_recovered(scene: &Scene, id: u64, what: &str) {
    let node = scene.cluster.node(id);
    until(what, || node.status().state == NodeState::Running && node.status().damaged.is_empty()).await;
}

/// The alarms must report a lost log, not a damaged file or repaired evidence.
#[tokio::test(flavor = "multi_thread")]
async fn a_member_without_its_raft_directory_reports_the_log_as_lost_and_then_as_restored() {
    let mut scene = Scene::bootstrap(|_| {}).await;
    scene.submit(3, 5).await;
    stop_and_lose(&mut scene, 3, |dir| fs::remove_dir_all(dir.join("raft")).expect("removed")).await;
    scene.start(3).await;
    let alarms = || scene.status(3).alarms;
    until("it says that it is done", || {
        alarms().iter().any(|alarm| alarm.code == AlarmCode::RaftLogRestored)
    })
    .await;
    let alarms = alarms();
    assert!(
        alarms
            .iter()
            .any(|alarm| alarm.code == AlarmCode::RaftLogLost
                && alarm.text.contains("raft is missing or empty")),
        "{alarms:?}"
    );
    let damage = [AlarmCode::EvidenceDamaged, AlarmCode::LocalFileDamaged, AlarmCode::LocalFileRecovered];
    assert!(
        !alarms.iter().any(|alarm| damage.contains(&alarm.code) || alarm.text.contains("damaged")),
        "{alarms:?}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_member_that_lost_all_or_part_of_its_log_rejoins_with_all_its_evidence() {
    let mut scene = bootstrap(|_| {}).await;
    for round in 0..2 {
        for (lost, lose) in LOSSES {
            for _ in 0..3 {
                scene.submit(1, 300).await;
            }
            let leader = scene.status(1).leader.expect("there is one").0;
            // Test both the leader and a follower.
            for id in [leader, leader % 3 + 1] {
                let size = scene.submit(id, 5).await;
                let records = fs::read(scene.dir(id).join("ledger/stubs/0000")).expect("it is there");
                stop_and_lose(&mut scene, id, lose).await;
                scene.start(id).await;
                wait_recovered(&scene, id, lost).await;
                assert!(scene.status(id).size >= size);
                let alarms = scene.status(id).alarms;
                assert!(
                    alarms.iter().any(|alarm| alarm.code == AlarmCode::Rejoining
                        || alarm.text.contains("the leader will resend its entries")),
                    "{lost}, member {id}: {alarms:?}"
                );
                // With the other member stopped, a write succeeds only if this one votes and signs.
                let other = id % 3 + 1;
                scene.submit(id, 1).await;
                scene.stop(other).await;
                scene.submit(id, 5).await;
                scene.start_running(other).await;
                let now = fs::read(scene.dir(id).join("ledger/stubs/0000")).expect("it is there");
                assert!(now.starts_with(&records), "{lost}: what it had is what it has");
                scene.stop(id).await;
                assert_eq!(findings(&scene.dir(id)), Vec::<String>::new(), "{lost}");
                scene.start_running(id).await;
            }
        }
        if round == 0 {
            // From now on, the logs begin after a certified snapshot.
            certify(&scene).await;
            until("the logs are purged", || {
                scene.cluster.running().iter().all(|node| node.status().purged_index.is_some())
            })
            .await;
        }
    }
}

/// Member 3 acknowledges what member 2 never gets. With 3's vote 2 would be elected, and what 1 and 3 had
/// committed would be undone.
#[tokio::test(flavor = "multi_thread")]
async fn a_member_that_lost_its_log_elects_nobody_who_may_lack_what_it_acknowledged() {
    for (lost, lose) in LOSSES {
        let mut scene = Scene::bootstrap(|_| {}).await;
        scene.submit(1, 20).await;
        scene.make_leader(1).await;
        scene.stop(2).await;
        let outcome = scene.try_submit(1, 30, Wait::Committed).await.expect("1 and 3 are a majority");
        until("member 3 has it", || scene.status(3).size >= outcome.size).await;
        stop_and_lose(&mut scene, 3, lose).await;
        scene.stop(1).await;
        scene.start(2).await;
        scene.start(3).await;
        tokio::time::sleep(Duration::from_secs(4)).await;
        // Member 1 is the last leader that they heard of.
        let leader = scene.status(2).leader;
        assert!(leader.is_none_or(|leader| leader.0 == 1), "{lost}: {leader:?} leads");
        scene.start(1).await;
        let size: TreeSize = scene.submit(2, 1).await;
        assert!(size > outcome.size, "{lost}: all that was committed is there");
        wait_recovered(&scene, 3, lost).await;
    }
}

/// After the newest recovery point, nothing on the disk shows that the log was longer. The other members
/// detect the loss, and must not exclude the member permanently.
#[tokio::test(flavor = "multi_thread")]
async fn a_member_that_lost_its_last_log_frames_rejoins_when_all_others_are_up() {
    let mut scene = Scene::bootstrap(|_| {}).await;
    for round in 0..3 {
        scene.submit(1, 20).await;
        let leader = scene.status(1).leader.expect("there is one").0;
        let id = leader % 3 + 1;
        let other = id % 3 + 1;
        scene.cluster.node(id).trigger_recovery_point().await.expect("it runs");
        for _ in 0..5 {
            scene.submit(id, 5).await;
        }
        let size = scene.status(id).size;
        scene.stop(id).await;
        scene.stop(other).await;
        lose_last_frames(&scene.dir(id));
        scene.start(id).await;
        until("it is told", || matches!(scene.state(id), NodeState::RolledBack(_))).await;
        scene.start(other).await;
        wait_recovered(&scene, id, "the last moments").await;
        assert!(scene.status(id).size >= size, "round {round}");
        // With the other member stopped, a write succeeds only if this one votes and signs.
        scene.stop(other).await;
        scene.submit(id, 5).await;
        scene.start_running(other).await;
        scene.stop(id).await;
        assert_eq!(findings(&scene.dir(id)), Vec::<String>::new(), "round {round}");
        scene.start_running(id).await;
    }
}

/// A stale `VOTE` would let the member vote twice in a Raft term after its next loss.
#[tokio::test(flavor = "multi_thread")]
async fn the_vote_file_exists_only_during_a_loss() {
    let mut scene = Scene::bootstrap(|_| {}).await;
    scene.submit(3, 5).await;
    let dir = scene.dir(3);
    let is_there = || ["VOTE", "VOTE.copy"].iter().any(|name| dir.join(name).exists());
    assert!(!is_there());
    stop_and_lose(&mut scene, 3, |dir| fs::remove_dir_all(dir.join("raft")).expect("removed")).await;
    scene.stop(2).await;
    scene.start(3).await;
    until("it waits for member 2", || matches!(scene.state(3), NodeState::RolledBack(_))).await;
    assert!(is_there());
    scene.start(2).await;
    wait_recovered(&scene, 3, "it rejoins").await;
    for _ in 0..300 {
        scene.submit(3, 1).await;
        if !is_there() {
            return;
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    panic!("VOTE outlived the loss");
}
