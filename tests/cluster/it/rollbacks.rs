//! Tests members whose disk was rolled back or wiped. Peers that saw their votes, acknowledged entries or
//! signatures detect it. The member then reports it, and neither votes nor signs until all others are up and
//! have sent what it lacks. Honest members pass the check. Uses real nodes and files.

use std::fs;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use muniment_core::{Hash, NodeId, Reason, TreeSize};
use muniment_raft::{AlarmCode, NodeState, Role, Status, Timings, Wait};
use muniment_storage::FileDisk;
use muniment_storage::disk::Disk;
use muniment_storage::raft_log::{self, Frame, Intent, LogReader, LogWriter};

use crate::certified_snapshots::findings;
use crate::intercept::{VOTES, intercept};
use crate::scene::{Scene, remove_with_copy, slow_elections, until};

/// Replaces the directory `to` with a copy of `from`.
pub(crate) fn copy(from: &Path, to: &Path) {
    fs::remove_dir_all(to).ok();
    fs::create_dir_all(to).expect("it can be made");
    for entry in fs::read_dir(from).expect("it is there") {
        let entry = entry.expect("it is readable");
        let to = to.join(entry.file_name());
        if entry.file_type().expect("it has one").is_dir() {
            copy(&entry.path(), &to);
        } else {
            fs::copy(entry.path(), to).expect("there is room");
        }
    }
}

/// The Raft log of a member that is stopped.
pub(crate) fn log(scene: &Scene, id: u64) -> (LogWriter, LogReader) {
    let disk: Arc<dyn Disk> = Arc::new(FileDisk);
    let options = raft_log::Options { segment_bytes: 8 * 1024 * 1024, ..raft_log::Options::default() };
    let (writer, reader, _) = raft_log::open(disk, &scene.dir(id).join("raft"), options).expect("it opens");
    (writer, reader)
}

async fn bootstrap() -> Scene {
    Scene::bootstrap(|_| {}).await
}

/// Waits until a member has detected its rollback. Returns its status and the reason.
async fn refused(scene: &Scene, id: u64) -> (Status, String) {
    until("its disk is refused", || matches!(scene.state(id), NodeState::RolledBack(_))).await;
    let status = scene.status(id);
    let text = status.state.to_string();
    assert!(
        text.starts_with("DISK_ROLLED_BACK: ")
            && text.contains("never use an older copy or another member's"),
        "{text}"
    );
    assert!(status.has_alarm(AlarmCode::DiskRolledBack), "the alarm says so: {:?}", status.alarms);
    assert!(!status.signs && status.signed_size == TreeSize(0));
    (status, text)
}

/// Checks that a rolled-back member takes no part while only `up` runs beside it, so that nothing is written.
async fn takes_no_part(scene: &mut Scene, id: u64, up: u64) {
    let before = scene.status(id);
    let error = scene.try_submit(id, 1, Wait::Committed).await.expect_err("it takes nothing in");
    assert_eq!(error.reason(), Reason::DiskRolledBack, "{error}");
    scene.cluster.node(id).view().expect("it answers reads of what it holds");
    let error = scene.try_submit(up, 1, Wait::Committed).await.expect_err("nobody acknowledges");
    assert!(matches!(error.reason(), Reason::OutcomeUnknown | Reason::NoQuorum), "{error}");
    let after = scene.status(id);
    assert_eq!(after.last_log_index, before.last_log_index);
    assert_ne!(after.leader, Some(NodeId(id)), "it campaigned");
}

/// Starts the third member, `away`, and checks that the rolled-back one rejoins: it has all the data, and
/// forms a majority with either peer.
async fn rejoins(scene: &mut Scene, id: u64, away: u64) {
    scene.start(away).await;
    until("it gets what it lacks", || scene.state(id) == NodeState::Running).await;
    let size = scene.submit(away, 3).await;
    for other in (1..=3).filter(|other| *other != id) {
        scene.stop(other).await;
        scene.submit(id, 2).await;
        scene.start_running(other).await;
    }
    until("it signs", || scene.status(id).signed_size > size).await;
    scene.stop(id).await;
    assert_eq!(findings(&scene.dir(id)), Vec::<String>::new());
    scene.start_running(id).await;
}

/// Restarts member 3, and returns a copy of its directory from when it was stopped.
async fn copy_aside(scene: &mut Scene) -> std::path::PathBuf {
    scene.stop(3).await;
    let aside = scene.dir(3).with_extension("aside");
    copy(&scene.dir(3), &aside);
    scene.start_running(3).await;
    aside
}

/// Writes records, copies member 3's directory, and writes more, which member 3 signs. Returns the copy.
async fn make_stale_copy(scene: &mut Scene) -> std::path::PathBuf {
    let size = scene.submit(1, 20).await;
    until("member 3 has it", || scene.status(3).size == size).await;
    scene.cluster.node(3).trigger_recovery_point().await.expect("it runs");
    let aside = copy_aside(scene).await;
    let size = scene.submit(1, 30).await;
    until("member 3 signs", || scene.status(3).signed_size >= size).await;
    aside
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stale_directory_is_refused_until_all_others_are_up_or_the_newest_is_restored() {
    let mut scene = bootstrap().await;
    let aside = make_stale_copy(&mut scene).await;
    scene.stop(3).await;
    scene.stop(2).await;
    let newest = scene.dir(3).with_extension("newest");
    copy(&scene.dir(3), &newest);
    copy(&aside, &scene.dir(3));
    scene.start(3).await;
    let (status, text) = refused(&scene, 3).await;
    assert_eq!(status.size, TreeSize(20), "it shows what it holds");
    assert!(text.contains("node 2 has not responded"), "{text}");
    takes_no_part(&mut scene, 3, 1).await;
    scene.stop(3).await;
    copy(&newest, &scene.dir(3));
    scene.start_confirmed(3).await;
    until("it runs", || scene.state(3) == NodeState::Running).await;
    let size = scene.submit(3, 2).await;
    until("it signs", || scene.status(3).signed_size >= size).await;
    scene.stop(3).await;
    copy(&aside, &scene.dir(3));
    scene.start(3).await;
    refused(&scene, 3).await;
    rejoins(&mut scene, 3, 2).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_wiped_member_cannot_bootstrap_and_rejoins_when_all_others_are_up() {
    let mut scene = bootstrap().await;
    scene.submit(1, 20).await;
    for (id, up) in [(3, 1), (1, 3)] {
        scene.stop(2).await;
        // The record needs this member's signature to be cosigned, so `up` is certain to have seen one.
        scene.submit(up, 1).await;
        scene.stop(id).await;
        fs::remove_dir_all(scene.dir(id)).expect("it is wiped");
        scene.start(id).await;
        // The operator who recreated the directory may also have requested a bootstrap.
        let error = scene.cluster.node(id).initialize().await.expect_err("the ledger was begun before");
        assert!(error.to_string().contains("DISK_ROLLED_BACK"), "{error}");
        let (status, text) = refused(&scene, id).await;
        assert_eq!(status.last_log_index, None, "{text}");
        takes_no_part(&mut scene, id, up).await;
        rejoins(&mut scene, id, 2).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_wiped_member_that_no_peer_remembers_cannot_bootstrap_a_second_ledger() {
    let mut scene = bootstrap().await;
    scene.submit(1, 20).await;
    for id in [1, 2, 3] {
        scene.stop(id).await;
        remove_with_copy(&scene.dir(id), "PROMISES");
    }
    fs::remove_dir_all(scene.dir(3)).expect("it is wiped");
    // Member 2 never led, and has no record of member 3's durable state.
    scene.start(2).await;
    scene.start(3).await;
    let error = scene.cluster.node(3).initialize().await.expect_err("the ledger was begun before");
    assert!(error.to_string().contains("already bootstrapped"), "{error}");
    assert_eq!(scene.status(3).last_log_index, None);
}

/// Two founders lose their disks while the third is unreachable. They must not reuse the ledger's origin.
#[tokio::test(flavor = "multi_thread")]
async fn a_majority_of_new_disks_cannot_bootstrap_a_second_ledger() {
    let mut scene = bootstrap().await;
    scene.submit(1, 20).await;
    scene.cluster.stop_all().await;
    for id in [1, 2] {
        fs::remove_dir_all(scene.dir(id)).expect("it is wiped");
        scene.start(id).await;
    }
    let node = scene.cluster.node(1);
    let mut beginning = std::pin::pin!(node.initialize());
    let early = tokio::time::timeout(Duration::from_secs(2), &mut beginning).await;
    assert!(early.is_err(), "member 3 has not answered: {early:?}");
    assert!([1, 2].iter().all(|id| !scene.cluster.node(*id).status().confirmed), "they would vote");
    scene.start(3).await;
    let error = beginning.await.expect_err("the ledger was begun before");
    assert!(
        ["DISK_ROLLED_BACK", "already bootstrapped"].iter().any(|why| error.to_string().contains(why)),
        "{error}"
    );
    assert_eq!(node.status().last_log_index, None);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_vote_alone_that_was_rolled_back_is_refused_until_all_others_are_there() {
    let mut scene = bootstrap().await;
    scene.submit(1, 5).await;
    // An election may be starting or ending, so take the Raft term and the leader from the same status.
    let mut followed = None;
    until("member 3 follows a leader", || {
        let status = scene.status(3);
        followed = status.leader.map(|leader| (status.raft_term, leader.0));
        followed.is_some()
    })
    .await;
    let (first, leader) = followed.expect("it has just followed one");
    let other = if leader == 1 { 2 } else { 1 };
    scene.make_leader(other).await;
    until("member 3 follows another leader", || {
        let status = scene.status(3);
        status.raft_term > first && status.leader == Some(NodeId(other))
    })
    .await;
    let size = scene.submit(1, 5).await;
    until("member 3 signs", || scene.status(3).signed_size >= size).await;
    scene.stop(3).await;
    {
        let (mut writer, reader) = log(&scene, 3);
        let vote = reader.vote().expect("it voted");
        // A vote is the Raft term, the node ID, and whether a quorum granted it. Replace only the Raft term.
        let old = [&first.0.to_be_bytes()[..], &vote[8..]].concat();
        writer.write_group(&[Frame::Vote(&old)]).expect("there is room");
        writer.sync().expect("the disk is well");
    }
    scene.stop(leader).await;
    scene.start(3).await;
    let (_, text) = refused(&scene, 3).await;
    assert!(text.contains(&format!("its disk has no term after {first}")), "{text}");
    takes_no_part(&mut scene, 3, other).await;
    rejoins(&mut scene, 3, leader).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_honest_member_is_confirmed_as_soon_as_all_have_responded() {
    let mut timeout = Duration::ZERO;
    let mut scene = Scene::bootstrap(|options| timeout = slow_elections(&mut options.timings)).await;
    let leader = {
        until("one leads", || scene.status(1).leader.is_some()).await;
        scene.status(1).leader.expect("one leads").0
    };
    scene.submit(1, 20).await;
    for id in (1..=3).filter(|id| *id != leader) {
        scene.stop(id).await;
        let stopped = Instant::now();
        scene.start(id).await;
        until("it runs", || scene.state(id) == NodeState::Running).await;
        assert!(stopped.elapsed() < timeout, "{:?} of {timeout:?}", stopped.elapsed());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_ledger_whose_members_all_restart_goes_on_with_the_one_that_has_an_old_disk() {
    let mut scene = bootstrap().await;
    let aside = make_stale_copy(&mut scene).await;
    for honest in [true, false] {
        scene.cluster.stop_all().await;
        if !honest {
            copy(&aside, &scene.dir(3));
        }
        // All members are stopped, so each must check its durable state with peers that are also starting.
        scene.start_all().await;
        for id in 1..=3 {
            until("it runs", || scene.state(id) == NodeState::Running).await;
        }
        let size = scene.submit(2, 5).await;
        until("member 3 signs", || scene.status(3).signed_size >= size).await;
        let alarms = scene.status(3).alarms;
        let has_lost_state = alarms.iter().any(|alarm| alarm.text.contains("disk has lost durable state"));
        assert_eq!(has_lost_state, !honest, "{alarms:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn with_one_member_away_a_confirmed_one_goes_on_and_an_old_disk_is_refused_by_the_other() {
    let mut scene = bootstrap().await;
    let aside = make_stale_copy(&mut scene).await;
    until("one leads", || scene.status(3).leader.is_some()).await;
    let leader = scene.status(3).leader.expect("one leads").0;
    let (witness, away) = if leader == 2 { (2, 1) } else { (1, 2) };
    scene.stop(away).await;
    scene.stop(3).await;
    scene.start_confirmed(3).await;
    until("an honest member runs", || scene.state(3) == NodeState::Running).await;
    scene.submit(witness, 5).await;
    scene.stop(3).await;
    copy(&aside, &scene.dir(3));
    scene.start(3).await;
    refused(&scene, 3).await;
    scene.cluster.node(3).confirm_disk().expect_err("no operator overrules a detected loss");
    let error = scene.try_submit(witness, 1, Wait::Committed).await.expect_err("it is one of three");
    assert!(matches!(error.reason(), Reason::OutcomeUnknown | Reason::NoQuorum), "{error}");
    rejoins(&mut scene, 3, away).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_confirmed_member_takes_part_only_once_a_majority_has_responded() {
    let mut scene = bootstrap().await;
    scene.submit(1, 5).await;
    for id in 1..=2 {
        scene.stop(id).await;
    }
    scene.stop(3).await;
    let term = log(&scene, 3).1.vote();
    scene.start_confirmed(3).await;
    let started = Instant::now();
    // Wait past its timeout for silent peers, and past any election timeout.
    until("its patience ends", || started.elapsed() > Timings::lan().election_max * 5).await;
    let status = scene.status(3);
    assert!(!status.confirmed && !status.signs && status.state == NodeState::Recovering, "{status:?}");
    scene.stop(3).await;
    assert_eq!(log(&scene, 3).1.vote(), term, "it campaigned");
    scene.start_confirmed(3).await;
    scene.start_confirmed(2).await;
    until("two of three run", || (2..=3).all(|id| scene.state(id) == NodeState::Running)).await;
    scene.submit(2, 5).await;
}

/// Member 1 leads and writes entries that member 3 acknowledges and member 2 never sees. Member 3's disk then
/// loses them, no peer remembers its acknowledgement, and its operator wrongly confirms the disk.
#[tokio::test(flavor = "multi_thread")]
async fn an_undetected_rollback_does_not_undo_committed_entries() {
    let blocks_campaigns = Arc::new(AtomicBool::new(false));
    let mut scene = Scene::bootstrap(|options| {
        intercept(options, 1, &VOTES, &blocks_campaigns, |is_on, call| async move {
            if is_on.load(Ordering::SeqCst) { call.fail() } else { call.send().await }
        });
    })
    .await;
    scene.submit(1, 5).await;
    scene.stop(3).await;
    let aside = scene.dir(3).with_extension("aside");
    copy(&scene.dir(3), &aside);
    scene.start(3).await;
    until("member 3 runs", || scene.state(3) == NodeState::Running).await;
    scene.make_leader(1).await;
    scene.stop(2).await;
    let outcome = scene.try_submit(1, 7, Wait::Committed).await.expect("two of three are a majority");
    scene.submit(1, 1).await;
    scene.stop(3).await;
    scene.stop(1).await;
    remove_with_copy(&scene.dir(1), "PROMISES");
    copy(&aside, &scene.dir(3));
    // Member 3 learns the commit index from member 1, which cannot lead and stops before member 2 starts.
    blocks_campaigns.store(true, Ordering::SeqCst);
    scene.start(1).await;
    scene.start_confirmed(3).await;
    until("it is confirmed", || scene.status(3).confirmed).await;
    let last = |id| scene.status(id).last_log_index;
    assert!(last(3) < last(1), "it has caught up: this run proves nothing");
    scene.stop(1).await;
    scene.start_confirmed(2).await;
    let began = Instant::now();
    until("several elections could have been held", || began.elapsed() > Timings::lan().election_max * 10)
        .await;
    for id in 2..=3 {
        let leader = scene.status(id).leader;
        assert!(
            leader.is_none_or(|leader| leader == NodeId(1)),
            "{leader:?} leads without what was committed"
        );
    }
    blocks_campaigns.store(false, Ordering::SeqCst);
    scene.start(1).await;
    let size = scene.submit(1, 1).await;
    assert!(size > outcome.size, "{size} leaves, {} were committed", outcome.size);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_ledger_of_one_member_asks_nobody_and_halts_when_its_log_ends_below_what_it_signed() {
    let mut scene = Scene::bootstrap(|options| options.nodes = 1).await;
    let size = scene.submit(1, 20).await;
    scene.stop(1).await;
    scene.start_running(1).await;
    scene.stop(1).await;
    {
        let (mut writer, reader) = log(&scene, 1);
        let last = reader.last_intent().expect("it signed");
        let beyond = Intent { size: TreeSize(size.0 + 7), time_s: last.time_s, body_digest: Hash([9; 32]) };
        writer.write_group(&[Frame::Intent(beyond)]).expect("there is room");
        writer.sync().expect("the disk is well");
    }
    scene.start(1).await;
    let (_, text) = refused(&scene, 1).await;
    assert!(text.contains("signed a tree of 27 leaves") && text.contains("have only 20"), "{text}");
}

/// The commit index is written with the next group, perhaps before the entries that it covers. A member that
/// is killed in between must still start.
#[tokio::test(flavor = "multi_thread")]
async fn a_member_starts_that_knew_more_to_be_committed_than_its_log_holds() {
    let mut scene = bootstrap().await;
    let size = scene.submit(1, 20).await;
    until("member 3 has it", || scene.status(3).size == size).await;
    scene.stop(3).await;
    {
        let (mut writer, reader) = log(&scene, 3);
        let last = reader.last_index().expect("it holds entries");
        let beyond = [1_u64.to_be_bytes(), (last.0 + 5).to_be_bytes()].concat();
        writer.write_group(&[Frame::Committed(&beyond)]).expect("there is room");
        writer.close().expect("it is durable");
    }
    for _ in 0..5 {
        scene.submit(1, 1).await;
    }
    scene.start(3).await;
    let size = scene.submit(1, 1).await;
    until("member 3 signs", || scene.status(3).signed_size >= size).await;
}

/// A rolled-back member restarts when no peer that knows of the rollback is up. If it voted then,
/// acknowledged records would be lost.
#[tokio::test(flavor = "multi_thread")]
async fn a_detected_rollback_is_remembered_after_a_restart() {
    let mut scene = bootstrap().await;
    scene.submit(1, 5).await;
    let aside = copy_aside(&mut scene).await;
    scene.make_leader(1).await;
    scene.stop(2).await;
    let outcome = scene.try_submit(1, 7, Wait::Committed).await.expect("two of three are a majority");
    scene.stop(3).await;
    copy(&aside, &scene.dir(3));
    scene.start(3).await;
    refused(&scene, 3).await;
    scene.stop(1).await;
    scene.stop(3).await;
    scene.start(2).await;
    scene.start(3).await;
    refused(&scene, 3).await;
    tokio::time::sleep(Timings::lan().election_max * 5).await;
    let leader = scene.status(2).leader;
    assert!(leader.is_none_or(|leader| leader == NodeId(1)), "{leader:?} leads without what was committed");
    rejoins(&mut scene, 3, 1).await;
    assert!(scene.status(3).size > outcome.size);
}

/// Member 1 leads and writes entries that only member 3 acknowledges. It responds to the rolled-back member 3
/// without remembering that, and is gone again before it has passed the entries on.
#[tokio::test(flavor = "multi_thread")]
async fn a_member_elects_nobody_that_lacks_the_newest_log_reported_to_it() {
    let blocks_campaigns = Arc::new(AtomicBool::new(false));
    let mut scene = Scene::bootstrap(|options| {
        intercept(options, 1, &VOTES, &blocks_campaigns, |is_on, call| async move {
            if is_on.load(Ordering::SeqCst) { call.fail() } else { call.send().await }
        });
    })
    .await;
    let size = scene.submit(1, 5).await;
    until("member 3 signs", || scene.status(3).signed_size >= size).await;
    let aside = copy_aside(&mut scene).await;
    scene.stop(2).await;
    scene.make_leader(1).await;
    let outcome = scene.try_submit(1, 7, Wait::Committed).await.expect("two of three are a majority");
    scene.stop(3).await;
    scene.stop(1).await;

    // A power cut takes member 1's notes of the acknowledgement and of the commit.
    remove_with_copy(&scene.dir(1), "PROMISES");
    {
        let (mut writer, _) = log(&scene, 1);
        let first_entry = [1_u64.to_be_bytes(), 1_u64.to_be_bytes()].concat();
        writer.write_group(&[Frame::Committed(&first_entry)]).expect("there is room");
        writer.close().expect("it is durable");
    }
    copy(&aside, &scene.dir(3));

    blocks_campaigns.store(true, Ordering::SeqCst);
    scene.start_all().await;
    until("both have every response", || (2..=3).all(|id| scene.status(id).confirmed)).await;
    scene.stop(1).await;

    until("it says whom it waits for", || scene.status(3).has_alarm(AlarmCode::AwaitingMembers)).await;
    let status = scene.status(3);
    assert!(status.hindrance().is_some_and(|text| text.contains("the newer log of node 1")), "{status:?}");
    assert!((2..=3).all(|id| scene.status(id).role != Role::Leader));

    blocks_campaigns.store(false, Ordering::SeqCst);
    scene.start(1).await;
    until("all run", || (1..=3).all(|id| scene.state(id) == NodeState::Running)).await;
    assert!(scene.submit(2, 1).await > outcome.size);
    until("the alarm is withdrawn", || !scene.status(3).has_alarm(AlarmCode::AwaitingMembers)).await;
}

/// If its operator wrongly confirms a stale disk that no running peer can detect, a member votes a second time.
/// The member that returns with the earlier committed entries must keep them.
#[tokio::test(flavor = "multi_thread")]
async fn a_member_keeps_committed_records_that_the_others_lost_and_raises_an_alarm() {
    let mut scene = bootstrap().await;
    let size = scene.submit(1, 5).await;
    // If member 3 signed this after the copy, member 2 would notice the rollback.
    until("member 3 signs", || scene.status(3).signed_size >= size).await;
    let aside = copy_aside(&mut scene).await;
    scene.stop(2).await;
    scene.submit(1, 7).await;
    let kept = scene.status(1).last_log_index;
    scene.stop(1).await;
    scene.stop(3).await;
    copy(&aside, &scene.dir(3));
    scene.start_confirmed(2).await;
    scene.start_confirmed(3).await;
    scene.submit(2, 30).await;
    scene.start(1).await;
    until("it sees that they forgot", || matches!(scene.state(1), NodeState::Halted(_))).await;
    let status = scene.status(1);
    assert_eq!(status.last_log_index, kept, "{status:?}");
    assert!(status.has_alarm(AlarmCode::CommittedEntryLost), "{:?}", status.alarms);
    scene.submit(2, 1).await;
}
