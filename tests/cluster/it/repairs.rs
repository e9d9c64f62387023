//! Tests that a member with damaged files reports it, signs nothing, serves no damaged data, and is repaired
//! from a peer. Uses real nodes and files.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, AtomicU64, Ordering};
use std::time::Duration;

use harness::cluster::ClusterOptions;
use muniment_core::verify::{Outcome as Verified, verify};
use muniment_core::{LeafIndex, NodeId, Suite, TreeSize};
use muniment_raft::{AlarmCode, CheckpointContext, NodeState, Notary as _, OwnState, ReadError, Wait};
use muniment_storage::StorageError;

use crate::certified_snapshots::findings;
use crate::intercept::{FILE_RANGE, intercept};
use crate::scene::{Scene, TIMEOUT, until};

/// Counts and intercepts a node's requests for file ranges.
#[derive(Clone, Default)]
struct Tap {
    /// `OPEN` delivers ranges unchanged, `CLOSED` fails requests, and `CORRUPTING` changes a byte of each.
    state: Arc<AtomicU8>,
    requests: Arc<AtomicU64>,
}

const OPEN: u8 = 0;
const CLOSED: u8 = 1;
const CORRUPTING: u8 = 2;

impl Tap {
    fn turn(&self, state: u8) {
        self.state.store(state, Ordering::SeqCst);
    }

    fn requests(&self) -> u64 {
        self.requests.load(Ordering::SeqCst)
    }
}

/// Starts three members with the scrub interval `scrub`. Member 2's requests go through the tap.
async fn bootstrap(scrub: Duration) -> (Scene, Tap) {
    bootstrap_with(scrub, |_| {}).await
}

async fn bootstrap_with(scrub: Duration, change: impl FnOnce(&mut ClusterOptions)) -> (Scene, Tap) {
    let tap = Tap::default();
    let scene = Scene::bootstrap(|options| {
        change(options);
        options.timings.scrub = scrub;
        intercept(options, 2, &[FILE_RANGE], &tap, |tap, call| async move {
            tap.requests.fetch_add(1, Ordering::SeqCst);
            match tap.state.load(Ordering::SeqCst) {
                OPEN => call.send().await,
                CLOSED => call.fail(),
                _ => call.send_and_damage().await,
            }
        });
    })
    .await;
    (scene, tap)
}

const NEVER: Duration = Duration::from_secs(1_000_000);

/// Writes records, then a recovery point with a state dump on member 2, so that its replay starts after them.
async fn filled(scene: &mut Scene) -> TreeSize {
    for _ in 0..4 {
        scene.submit(1, 50).await;
    }
    let size = scene.submit(3, 5).await;
    until("member 2 has them", || scene.status(2).size >= size).await;
    scene.cluster.node(2).trigger_recovery_point().await.expect("it runs");
    size
}

fn file(scene: &Scene, id: u64, name: &str) -> PathBuf {
    scene.dir(id).join("ledger").join(name)
}

/// The name of the one segment that holds the synthetic records.
fn records(scene: &Scene, id: u64) -> String {
    let classes = fs::read_dir(file(scene, id, "records")).expect("it is there");
    let names = classes.map(|entry| entry.expect("it is readable").file_name().into_string().expect("ASCII"));
    let mut names = names.map(|class| format!("records/{class}/00000000"));
    names.find(|name| file(scene, id, name).exists()).expect("there are records")
}

fn flip(path: &Path, at: usize) {
    use std::os::unix::fs::FileExt as _;
    let file = fs::OpenOptions::new().read(true).write(true).open(path).expect("it is there");
    let mut byte = [0];
    file.read_exact_at(&mut byte, at as u64).expect("it is long enough");
    file.write_all_at(&[byte[0] ^ 0x20], at as u64).expect("it can be written");
}

/// Checks that member 2 serves and signs again, has the same data as the others, and kept the damaged file.
async fn recovered(scene: &mut Scene, name: &str, damaged: &[u8]) {
    recovered_from(scene, name, name, damaged).await;
}

/// As `recovered`, for damage in the file `name` that was detected in the file `found`.
async fn recovered_from(scene: &mut Scene, found: &str, name: &str, damaged: &[u8]) {
    until("member 2 is repaired", || {
        let status = scene.status(2);
        status.damaged.is_empty() && status.signs
    })
    .await;
    let alarms = scene.status(2).alarms;
    let has_alarm = |code| alarms.iter().any(|alarm| alarm.code == code);
    assert_eq!(
        has_alarm(AlarmCode::FullCheckStarted),
        has_alarm(AlarmCode::NoValidCopy),
        "the copies of damaged files are enough, if they hold: {alarms:?}"
    );
    let size = scene.submit(2, 3).await;
    let node = scene.cluster.node(2);
    until("member 2 signs", || node.status().signed_size >= size).await;
    let leaf = LeafIndex(7);
    let receipt = node.receipt(leaf).await.expect("its own proof holds");
    assert_eq!(verify(&receipt.text, &node.trust_file()).outcome, Verified::Verified);
    let kept = scene.dir(2).join("damaged/0001");
    let aside = fs::read(kept.join(name)).expect("the damaged file is kept");
    // It may have grown between damage and repair.
    assert!(aside.starts_with(damaged), "the damaged file is kept as it was");
    assert!(fs::read_to_string(kept.join("findings.txt")).expect("and why").contains(found));
    for id in 1..=3 {
        scene.stop(id).await;
        assert_eq!(findings(&scene.dir(id)), Vec::<String>::new(), "node {id}");
    }
}

/// Stops member 2, damages a file, and restarts it with repairs blocked. Checks that it reports the damage
/// and signs nothing.
async fn damage_while_stopped(
    name: Option<&str>,
    damage: impl FnOnce(&Path),
) -> (Scene, Tap, String, Vec<u8>) {
    let (mut scene, tap) = bootstrap(NEVER).await;
    filled(&mut scene).await;
    scene.stop(2).await;
    let name = name.map_or_else(|| records(&scene, 2), str::to_owned);
    let path = file(&scene, 2, &name);
    damage(&path);
    let damaged = fs::read(&path).expect("it is there");
    tap.turn(CLOSED);
    scene.start(2).await;
    let node = scene.cluster.node(2);
    until("it says so", || !node.status().damaged.is_empty()).await;
    let status = node.status();
    assert!(status.damaged.iter().any(|finding| finding.file == name), "{name}: {:?}", status.damaged);
    // The others reach q several times, and member 2 signs none of those checkpoints.
    let requests = tap.requests();
    for _ in 0..3 {
        scene.submit(1, 3).await;
    }
    let status = node.status();
    assert!(!status.signs && status.signed_size == TreeSize(0), "{name}: signed {}", status.signed_size);
    until("an alarm", || node.status().alarms.iter().any(|alarm| alarm.text.contains(&name))).await;
    until("it asks peers", || tap.requests() > requests).await;
    let status = scene.status(2);
    assert!(!status.signs && status.signed_size == TreeSize(0), "{name}: signed {}", status.signed_size);
    assert!(!matches!(status.state, NodeState::Halted(_) | NodeState::Failed(_)), "{}", status.state);
    // Writes that were in progress when the damage was found may have extended the file.
    assert!(fs::read(&path).expect("it is there").starts_with(&damaged), "nothing is changed yet");
    (scene, tap, name, damaged)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_member_with_a_damaged_newest_tree_file_signs_nothing_until_it_is_repaired_from_a_peer() {
    let (mut scene, tap, name, damaged) =
        damage_while_stopped(Some("tree/00/0000"), |path| flip(path, 7 * 32)).await;
    let node = scene.cluster.node(2);
    // Damaged data is not served. Until the node has recovered, it may refuse all reads.
    match node.view() {
        Ok(view) => {
            let error = view.files.stub(LeafIndex(7)).expect_err("it is damaged");
            assert!(matches!(error, StorageError::Corrupt { .. }), "{error}");
        }
        Err(error) => assert!(matches!(error, ReadError::Damaged(_)), "{error}"),
    }
    tap.turn(OPEN);
    recovered(&mut scene, &name, &damaged).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_member_with_a_truncated_file_starts_but_serves_no_read_until_repaired() {
    let (mut scene, tap, name, damaged) = damage_while_stopped(Some("stubs/0000"), |path| {
        let bytes = fs::read(path).expect("it is there");
        fs::write(path, &bytes[..bytes.len() - 9]).expect("it can be written");
    })
    .await;
    let node = scene.cluster.node(2);
    assert_eq!(node.status().state, NodeState::Recovering);
    let (view, read) = (node.view(), node.read_index().await);
    assert!(matches!(view, Err(ReadError::Damaged(_))), "the error names the damage");
    assert!(matches!(read, Err(ReadError::Damaged(_))), "the error names the damage");
    tap.turn(OPEN);
    recovered(&mut scene, &name, &damaged).await;
}

/// Opening reports only the first truncated file, so the second is found after the first is repaired.
#[tokio::test(flavor = "multi_thread")]
async fn a_member_with_two_truncated_files_repairs_one_after_the_other() {
    let other = "tree/04/0000";
    let (mut scene, tap, name, damaged) = damage_while_stopped(Some("tree/02/0000"), |path| {
        let other = path.ancestors().nth(3).expect("below the ledger").join(other);
        for path in [path, other.as_path()] {
            let bytes = fs::read(path).expect("it is there");
            fs::write(path, &bytes[..bytes.len() - 9]).expect("it can be written");
        }
    })
    .await;
    tap.turn(OPEN);
    until("the other one is repaired", || scene.dir(2).join("damaged/0002").join(other).exists()).await;
    recovered(&mut scene, &name, &damaged).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn wrong_bytes_of_peers_are_never_put_in_place_of_damaged_ones() {
    let (mut scene, tap, name, damaged) = damage_while_stopped(None, |path| flip(path, 3_000)).await;
    tap.turn(CORRUPTING);
    let node = scene.cluster.node(2);
    until("the peers' bytes are refused", || node.status().has_alarm(AlarmCode::NoValidCopy)).await;
    assert!(fs::read(file(&scene, 2, &name)).expect("it is there").starts_with(&damaged));
    assert!(!scene.dir(2).join("damaged").exists() && !node.status().signs);
    tap.turn(OPEN);
    recovered(&mut scene, &name, &damaged).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_record_that_rots_under_a_running_member_is_found_by_its_reader_and_not_served() {
    let (mut scene, tap) = bootstrap(NEVER).await;
    filled(&mut scene).await;
    let node = scene.cluster.node(2);
    until("member 2 signs", || node.status().signs).await;
    tap.turn(CLOSED);
    let name = records(&scene, 2);
    let view = node.view().expect("it runs");
    let bad = LeafIndex(9);
    let (_, record) = view.files.record(bad).expect("it is sound");
    let path = file(&scene, 2, &name);
    let bytes = fs::read(&path).expect("it is there");
    let at = bytes.windows(record.len()).position(|window| window == record).expect("it lies there");
    flip(&path, at);
    let damaged = fs::read(&path).expect("it is there");
    let error = view.files.record(bad).expect_err("its checksum fails");
    assert!(matches!(error, StorageError::Corrupt { .. }), "{error}");
    until("it says so", || !node.status().damaged.is_empty()).await;
    assert!(!node.status().signs);
    assert!(node.receipt(bad).await.is_err(), "nor in a receipt");
    assert!(
        node.view().expect("reads go on").files.record(LeafIndex(10)).is_ok(),
        "its neighbours are served"
    );
    let outcome = scene.try_submit(1, 2, Wait::Cosigned).await.expect("the others go on");
    scene.cluster.node(1).wait_cosigned(outcome.size).await.expect("q is met by the others");
    tap.turn(OPEN);
    recovered(&mut scene, &name, &damaged).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_steps_down_when_the_scrub_finds_a_damaged_tree_hash() {
    let (mut scene, tap) = bootstrap(Duration::from_millis(300)).await;
    filled(&mut scene).await;
    let node = scene.cluster.node(2);
    scene.make_leader(2).await;
    until("member 2 leads and signs", || {
        let status = node.status();
        status.leader == Some(NodeId(2)) && status.signs
    })
    .await;
    tap.turn(CLOSED);
    let name = "tree/01/0000";
    flip(&file(&scene, 2, name), 3 * 32);
    let damaged = fs::read(file(&scene, 2, name)).expect("it is there");
    // The scrub may just have passed that file. It then finds the mismatch at the parent, and awaits repair.
    let places = [(name, 3 * 32), ("tree/02/0000", 32)];
    until("it says so", || node.status().damaged.iter().any(|it| places.contains(&(&it.file, it.offset))))
        .await;
    let found = node.status().damaged.swap_remove(0).file;
    until("another leads", || {
        let leader = scene.status(1).leader;
        leader.is_some_and(|leader| leader != NodeId(2))
    })
    .await;
    scene.submit(1, 3).await;
    assert!(!node.status().signs);
    let kept = fs::read(file(&scene, 2, name)).expect("it is there");
    assert!(kept.starts_with(&damaged), "nothing is changed yet");
    tap.turn(OPEN);
    recovered_from(&mut scene, &found, name, &kept).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_damaged_hash_of_the_tree_never_becomes_a_root_to_sign() {
    let (mut scene, _) = bootstrap(NEVER).await;
    let size = filled(&mut scene).await;
    let node = scene.cluster.node(2);
    let files = node.view().expect("it runs").files.clone();
    let context = CheckpointContext { suite: Suite::Blake3, members: scene.cluster.founding().members() };
    let sound = OwnState.body(&context, TreeSize(128), &files).expect("it is sound");
    assert!(size > sound.size, "the root is read from the files, not from the head");
    // The one hash that is the root of the first 128 leaves.
    flip(&file(&scene, 2, "tree/07/0000"), 5);
    let error = OwnState.body(&context, TreeSize(128), &files).expect_err("it does not lead to the head");
    assert!(matches!(error, StorageError::Corrupt { .. }), "{error}");
    until("it is repaired", || scene.dir(2).join("damaged/0001/tree/07/0000").exists()).await;
    until("it signs", || node.status().signs).await;
    let files = node.view().expect("it runs").files.clone();
    assert_eq!(OwnState.body(&context, TreeSize(128), &files).expect("it is sound"), sound);
}

/// Applying waits for the repair, so neither starting nor acknowledging entries may wait for applying.
#[tokio::test(flavor = "multi_thread")]
async fn a_damaged_member_acknowledges_entries_and_applies_them_after_its_repair() {
    const APPLY_QUEUE_BYTES: u64 = 20_000;
    let (mut scene, tap) =
        bootstrap_with(NEVER, |options| options.limits.queued_bytes_max = APPLY_QUEUE_BYTES).await;
    filled(&mut scene).await;
    let name = "stubs/0000";
    let path = file(&scene, 2, name);
    scene.stop(2).await;
    let mut damaged = fs::read(&path).expect("it is there");
    damaged.truncate(damaged.len() - 9);
    fs::write(&path, &damaged).expect("it can be written");
    tap.turn(CLOSED);
    for start in ["first", "second"] {
        tokio::time::timeout(TIMEOUT, scene.start(2)).await.unwrap_or_else(|_| panic!("the {start} start"));
        for _ in 0..20 {
            scene.try_submit(1, 50, Wait::Committed).await.expect("the others go on");
        }
        let held = scene.status(1).last_log_index;
        until("it takes in what is written", || scene.status(2).last_log_index >= held).await;
        assert!(!scene.status(2).damaged.is_empty());
        if start == "first" {
            scene.stop(2).await;
        }
    }
    tap.turn(OPEN);
    let size = scene.status(1).size;
    until("it has applied all", || scene.status(2).size >= size).await;
    recovered(&mut scene, name, &damaged).await;
}

/// If no member served a range that contains its own damaged byte, none could get a copy, and the ledger
/// would be down permanently.
#[tokio::test(flavor = "multi_thread")]
async fn members_that_are_all_damaged_close_together_repair_each_other() {
    let neighbours = |path: &Path, id: usize| flip(path, 3_000 + 150 * id);
    // A lost sector hides where the next record begins.
    let sectors = |path: &Path, id: usize| {
        let mut bytes = fs::read(path).expect("it is there");
        bytes[9_000 * id - 6_000..][..512].fill(0);
        fs::write(path, bytes).expect("it can be written");
    };
    for damage in [&neighbours as &(dyn Fn(&Path, usize) + Sync), &sectors] {
        let (mut scene, _) = bootstrap(NEVER).await;
        let size = filled(&mut scene).await;
        let name = records(&scene, 1);
        for id in 1..=3 {
            until("it has all", || scene.status(id).size >= size).await;
            scene.cluster.node(id).trigger_recovery_point().await.expect("it runs");
        }
        for id in 1..=3 {
            scene.stop(id).await;
            damage(&file(&scene, id, &name), usize::try_from(id).expect("small"));
        }
        scene.start_all().await;
        for id in 1..=3 {
            let node = scene.cluster.node(id);
            until("it is repaired", || node.status().damaged.is_empty() && node.status().signs).await;
        }
        scene.submit(1, 3).await;
        for id in 1..=3 {
            scene.stop(id).await;
            assert_eq!(findings(&scene.dir(id)), Vec::<String>::new(), "node {id}");
        }
    }
}
