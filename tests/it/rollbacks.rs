//! Members whose disk was rolled back or wiped: they are told by those who saw what they promised, say so, and neither vote
//! nor sign until all others are there and send the rest; honest members pass. Real nodes on real files.

use std::fs;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use bytes::Bytes;
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use muniment_core::{Hash, NodeId, Reason, TreeSize};
use muniment_raft::{AlarmCode, Lane, NodeState, Status, Timings, Transport, Unreachable, Wait};
use muniment_store::FileDisk;
use muniment_store::disk::Disk;
use muniment_store::raft_log::{self, Frame, Intent, LogReader, LogWriter};

use crate::derived_points::findings;
use crate::scene::{Scene, forget, patient, until};

/// Replaces what lies at `to` by a copy of `from`.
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

async fn begin() -> Scene {
    Scene::begin(|_| {}).await
}

/// The status of a member once it has found its disk to be rolled back, and why.
async fn refused(scene: &Scene, id: u64) -> (Status, String) {
    until("its disk is refused", || matches!(scene.state(id), NodeState::RolledBack(_))).await;
    let status = scene.cluster.node(id).status();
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

/// A refused member takes part in nothing while one other member of three, `up`, is there: nothing is written.
async fn takes_no_part(scene: &mut Scene, id: u64, up: u64) {
    let before = scene.cluster.node(id).status();
    let error = scene.try_submit(id, 1, Wait::Committed).await.expect_err("it takes nothing in");
    assert_eq!(error.reason(), Reason::DiskRolledBack, "{error}");
    scene.cluster.node(id).view().expect("it answers reads of what it holds");
    let error = scene.try_submit(up, 1, Wait::Committed).await.expect_err("nobody acknowledges");
    assert!(matches!(error.reason(), Reason::OutcomeUnknown | Reason::NoQuorum), "{error}");
    let after = scene.cluster.node(id).status();
    assert_eq!(after.last_log_index, before.last_log_index);
    assert_ne!(after.leader, Some(NodeId(id)), "it campaigned");
}

/// A refused member comes back as soon as the third one, `away`, is there, too: it has all that the others have, and makes a majority with either.
async fn comes_back(scene: &mut Scene, id: u64, away: u64) {
    scene.start(away).await;
    until("it gets what it lacks", || scene.state(id) == NodeState::Running).await;
    let size = scene.submit(away, 3).await;
    for other in (1..=3).filter(|other| *other != id) {
        scene.stop(other).await;
        scene.submit(id, 2).await;
        scene.start(other).await;
        scene.cluster.node(other).wait_running().await.expect("it runs");
    }
    until("it signs", || scene.cluster.node(id).status().signed_size > size).await;
    scene.stop(id).await;
    assert_eq!(findings(&scene.dir(id)), Vec::<String>::new());
    scene.start(id).await;
    scene.cluster.node(id).wait_running().await.expect("it forgot nothing since");
}

/// Members that have written something, of which member 3 has a copy put aside; then they write more, which it signs.
async fn gone_on(scene: &mut Scene) -> std::path::PathBuf {
    let size = scene.submit(1, 20).await;
    until("member 3 has it", || scene.cluster.node(3).status().size == size).await;
    scene.cluster.node(3).trigger_sync_point().await.expect("it runs");
    scene.stop(3).await;
    let aside = scene.dir(3).with_extension("aside");
    copy(&scene.dir(3), &aside);
    scene.start(3).await;
    scene.cluster.node(3).wait_running().await.expect("an honest restart");
    let size = scene.submit(1, 30).await;
    until("member 3 signs", || scene.cluster.node(3).status().signed_size >= size).await;
    aside
}

#[tokio::test(flavor = "multi_thread")]
async fn an_old_copy_of_the_directory_is_refused_until_all_others_are_there_or_the_newest_one_is_put_back() {
    let mut scene = begin().await;
    let aside = gone_on(&mut scene).await;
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
    scene.start(3).await;
    scene.cluster.node(3).wait_running().await.expect("this disk forgot nothing");
    let size = scene.submit(3, 2).await;
    until("it signs", || scene.cluster.node(3).status().signed_size >= size).await;
    scene.stop(3).await;
    copy(&aside, &scene.dir(3));
    scene.start(3).await;
    refused(&scene, 3).await;
    comes_back(&mut scene, 3, 2).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_empty_directory_under_an_old_id_begins_no_ledger_and_is_filled_when_all_others_are_there() {
    let mut scene = begin().await;
    scene.submit(1, 20).await;
    for (id, up) in [(3, 1), (1, 3)] {
        scene.stop(2).await;
        // Only with this member's signature is the record cosigned, so `up` has seen a promise of it.
        scene.submit(up, 1).await;
        scene.stop(id).await;
        fs::remove_dir_all(scene.dir(id)).expect("it is wiped");
        scene.start(id).await;
        // Whoever made the directory anew may have asked for a first start, too.
        let error = scene.cluster.node(id).initialize().await.expect_err("the ledger was begun before");
        assert!(error.to_string().contains("DISK_ROLLED_BACK"), "{error}");
        let (status, text) = refused(&scene, id).await;
        assert_eq!(status.last_log_index, None, "{text}");
        takes_no_part(&mut scene, id, up).await;
        comes_back(&mut scene, id, 2).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_wiped_member_that_nobody_was_promised_anything_by_begins_no_second_ledger() {
    let mut scene = begin().await;
    scene.submit(1, 20).await;
    for id in [1, 2, 3] {
        scene.stop(id).await;
        forget(&scene.dir(id), "PROMISES");
    }
    fs::remove_dir_all(scene.dir(3)).expect("it is wiped");
    // Member 2 never led, and remembers nothing that member 3 told it.
    scene.start(2).await;
    scene.start(3).await;
    let error = scene.cluster.node(3).initialize().await.expect_err("the ledger was begun before");
    assert!(error.to_string().contains("already bootstrapped"), "{error}");
    assert_eq!(scene.cluster.node(3).status().last_log_index, None);
}

/// Two founders lost their disks while the third could not be reached, and wrote other records under the same ledger's name.
#[tokio::test(flavor = "multi_thread")]
async fn a_majority_of_new_disks_begins_no_second_ledger() {
    let mut scene = begin().await;
    scene.submit(1, 20).await;
    for id in [1, 2, 3] {
        scene.stop(id).await;
    }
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
    let mut scene = begin().await;
    scene.submit(1, 5).await;
    // An election just over, or one that begins: one look tells term and leader of the same moment.
    let mut followed = None;
    until("member 3 follows a leader", || {
        let status = scene.cluster.node(3).status();
        followed = status.leader.map(|leader| (status.raft_term, leader.0));
        followed.is_some()
    })
    .await;
    let (first, leader) = followed.expect("it has just followed one");
    let other = if leader == 1 { 2 } else { 1 };
    scene.make_leader(other).await;
    until("member 3 follows another leader", || {
        let status = scene.cluster.node(3).status();
        status.raft_term > first && status.leader == Some(NodeId(other))
    })
    .await;
    let size = scene.submit(1, 5).await;
    until("member 3 signs", || scene.cluster.node(3).status().signed_size >= size).await;
    scene.stop(3).await;
    {
        let (mut writer, reader) = log(&scene, 3);
        let vote = reader.vote().expect("it voted");
        // Term, node id, and whether a quorum voted so.
        let old = [&first.0.to_be_bytes()[..], &vote[8..]].concat();
        writer.write_group(&[Frame::Vote(&old)]).expect("there is room");
        writer.sync().expect("the disk is well");
    }
    scene.stop(leader).await;
    scene.start(3).await;
    let (_, text) = refused(&scene, 3).await;
    assert!(text.contains(&format!("its disk has no term after {first}")), "{text}");
    takes_no_part(&mut scene, 3, other).await;
    comes_back(&mut scene, 3, leader).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_honest_member_is_confirmed_as_soon_as_all_have_answered() {
    let mut patience = Duration::ZERO;
    let mut scene = Scene::begin(|options| patience = patient(&mut options.timings)).await;
    let leader = {
        until("one leads", || scene.cluster.node(1).status().leader.is_some()).await;
        scene.cluster.node(1).status().leader.expect("one leads").0
    };
    scene.submit(1, 20).await;
    for id in (1..=3).filter(|id| *id != leader) {
        scene.stop(id).await;
        let stopped = Instant::now();
        scene.start(id).await;
        until("it runs", || scene.state(id) == NodeState::Running).await;
        assert!(stopped.elapsed() < patience, "{:?} of {patience:?}", stopped.elapsed());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_ledger_whose_members_all_restart_goes_on_with_the_one_that_has_an_old_disk() {
    let mut scene = begin().await;
    let aside = gone_on(&mut scene).await;
    for honest in [true, false] {
        for id in 1..=3 {
            scene.stop(id).await;
        }
        if !honest {
            copy(&aside, &scene.dir(3));
        }
        // Nobody runs yet: all ask each other.
        for id in 1..=3 {
            scene.start(id).await;
        }
        for id in 1..=3 {
            until("it runs", || scene.state(id) == NodeState::Running).await;
        }
        let size = scene.submit(2, 5).await;
        until("member 3 signs", || scene.cluster.node(3).status().signed_size >= size).await;
        let alarms = scene.cluster.node(3).status().alarms;
        let has_forgotten = alarms.iter().any(|alarm| alarm.text.contains("disk has lost durable state"));
        assert_eq!(has_forgotten, !honest, "{alarms:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn with_one_member_away_an_honest_one_goes_on_and_an_old_disk_is_refused_by_the_other() {
    let mut scene = begin().await;
    let aside = gone_on(&mut scene).await;
    until("one leads", || scene.cluster.node(3).status().leader.is_some()).await;
    let leader = scene.cluster.node(3).status().leader.expect("one leads").0;
    let (witness, away) = if leader == 2 { (2, 1) } else { (1, 2) };
    scene.stop(away).await;
    scene.stop(3).await;
    scene.start(3).await;
    until("an honest member runs", || scene.state(3) == NodeState::Running).await;
    scene.submit(witness, 5).await;
    scene.stop(3).await;
    copy(&aside, &scene.dir(3));
    scene.start(3).await;
    refused(&scene, 3).await;
    let error = scene.try_submit(witness, 1, Wait::Committed).await.expect_err("it is one of three");
    assert!(matches!(error.reason(), Reason::OutcomeUnknown | Reason::NoQuorum), "{error}");
    comes_back(&mut scene, 3, away).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn with_a_majority_away_a_member_waits_for_answers_and_takes_part_when_they_come() {
    let mut scene = begin().await;
    scene.submit(1, 5).await;
    for id in 1..=2 {
        scene.stop(id).await;
    }
    scene.stop(3).await;
    let term = log(&scene, 3).1.vote();
    scene.start(3).await;
    let started = Instant::now();
    // Beyond its patience, and any time-out after which it would campaign.
    until("its patience ends", || started.elapsed() > Timings::lan().election_max * 5).await;
    let status = scene.cluster.node(3).status();
    assert!(!status.confirmed && !status.signs && status.state == NodeState::Recovering, "{status:?}");
    scene.stop(3).await;
    assert_eq!(log(&scene, 3).1.vote(), term, "it campaigned");
    scene.start(3).await;
    scene.start(2).await;
    until("two of three run", || (2..=3).all(|id| scene.state(id) == NodeState::Running)).await;
    scene.submit(2, 5).await;
}

/// First bytes of a question for a vote, and of one whether it would be given (`muniment-raft`, peer messages).
const VOTES: [u8; 2] = [2, 3];

/// A member that asks for no vote while it is told so.
struct Modest {
    inner: Arc<dyn Transport>,
    is_on: Arc<AtomicBool>,
}

impl Transport for Modest {
    fn call(&self, to: NodeId, lane: Lane, request: Bytes) -> BoxFuture<'static, Result<Bytes, Unreachable>> {
        let asks = request.first().is_some_and(|kind| VOTES.contains(kind));
        if asks && self.is_on.load(Ordering::SeqCst) {
            return Box::pin(std::future::ready(Err(Unreachable { to, reason: "it is modest".to_owned() })));
        }
        self.inner.call(to, lane, request)
    }

    fn stream(
        &self,
        to: NodeId,
        requests: BoxStream<'static, Bytes>,
    ) -> BoxStream<'static, Result<Bytes, Unreachable>> {
        self.inner.stream(to, requests)
    }
}

/// Member 1 leads and wrote what member 3 acknowledged and member 2 never saw; member 3's disk forgot it, and nobody remembers
/// that it had it.
#[tokio::test(flavor = "multi_thread")]
async fn what_was_committed_is_not_undone_by_a_member_that_forgot_it_unnoticed() {
    let is_modest = Arc::new(AtomicBool::new(false));
    let handed = Arc::clone(&is_modest);
    let mut scene = Scene::begin(|options| {
        options.transport = Arc::new(move |id, inner| {
            let is_on = Arc::clone(&handed);
            if id == NodeId(1) { Arc::new(Modest { inner, is_on }) } else { inner }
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
    forget(&scene.dir(1), "PROMISES");
    copy(&aside, &scene.dir(3));
    // It asks member 1, which says what is committed, leads no more, and goes before member 2 comes.
    is_modest.store(true, Ordering::SeqCst);
    scene.start(1).await;
    scene.start(3).await;
    until("it is confirmed", || scene.cluster.node(3).status().confirmed).await;
    let last = |id| scene.cluster.node(id).status().last_log_index;
    assert!(last(3) < last(1), "it has caught up: this run proves nothing");
    scene.stop(1).await;
    scene.start(2).await;
    let began = Instant::now();
    until("several elections could have been held", || began.elapsed() > Timings::lan().election_max * 10)
        .await;
    for id in 2..=3 {
        let leader = scene.cluster.node(id).status().leader;
        assert!(
            leader.is_none_or(|leader| leader == NodeId(1)),
            "{leader:?} leads without what was committed"
        );
    }
    is_modest.store(false, Ordering::SeqCst);
    scene.start(1).await;
    let size = scene.submit(1, 1).await;
    assert!(size > outcome.size, "{size} leaves, {} were committed", outcome.size);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_ledger_of_one_member_asks_nobody_and_halts_when_its_log_ends_below_what_it_signed() {
    let mut scene = Scene::begin(|options| options.nodes = 1).await;
    let size = scene.submit(1, 20).await;
    scene.stop(1).await;
    scene.start(1).await;
    scene.cluster.node(1).wait_running().await.expect("it has nobody to ask");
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

/// What is known to be committed is written with whatever is written next, perhaps before the entries themselves. A member that was
/// killed in between did not start any more.
#[tokio::test(flavor = "multi_thread")]
async fn a_member_starts_that_knew_more_to_be_committed_than_its_log_holds() {
    let mut scene = begin().await;
    let size = scene.submit(1, 20).await;
    until("member 3 has it", || scene.cluster.node(3).status().size == size).await;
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
    until("member 3 signs", || scene.cluster.node(3).status().signed_size >= size).await;
}

/// A member that was told that it forgot something was started again where nobody could tell it: it voted, and acknowledged records were lost.
#[tokio::test(flavor = "multi_thread")]
async fn a_member_that_was_told_that_it_forgot_something_knows_it_after_another_start() {
    let mut scene = begin().await;
    scene.submit(1, 5).await;
    scene.stop(3).await;
    let aside = scene.dir(3).with_extension("aside");
    copy(&scene.dir(3), &aside);
    scene.start(3).await;
    scene.cluster.node(3).wait_running().await.expect("an honest restart");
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
    let leader = scene.cluster.node(2).status().leader;
    assert!(leader.is_none_or(|leader| leader == NodeId(1)), "{leader:?} leads without what was committed");
    comes_back(&mut scene, 3, 1).await;
    assert!(scene.cluster.node(3).status().size > outcome.size);
}

/// With an older copy of its disk, and nobody there who knows better, a member votes a second time. Whoever comes with what was committed before keeps it.
#[tokio::test(flavor = "multi_thread")]
async fn a_member_with_committed_records_that_the_others_forgot_keeps_them_and_says_so() {
    let mut scene = begin().await;
    scene.submit(1, 5).await;
    scene.stop(3).await;
    let aside = scene.dir(3).with_extension("aside");
    copy(&scene.dir(3), &aside);
    scene.start(3).await;
    scene.cluster.node(3).wait_running().await.expect("an honest restart");
    scene.stop(2).await;
    scene.submit(1, 7).await;
    let kept = scene.cluster.node(1).status().last_log_index;
    scene.stop(1).await;
    scene.stop(3).await;
    copy(&aside, &scene.dir(3));
    scene.start(2).await;
    scene.start(3).await;
    scene.submit(2, 30).await;
    scene.start(1).await;
    until("it sees that they forgot", || matches!(scene.state(1), NodeState::Halted(_))).await;
    let status = scene.cluster.node(1).status();
    assert_eq!(status.last_log_index, kept, "{status:?}");
    assert!(status.has_alarm(AlarmCode::CommittedEntryLost), "{:?}", status.alarms);
    scene.submit(2, 1).await;
}
