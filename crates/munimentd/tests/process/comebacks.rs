//! `kill -9` of members that are just coming back: while they read their own files, fetch what they missed, put it in place, or
//! repair what was damaged. They come back all the same, and nothing is lost.
//!
//! `KILLS=n` kills that many times.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, OpenOptions};
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use muniment_client::Client;
use muniment_core::LeafIndex;
use muniment_proto::admin::v1::NodeState;
use muniment_proto::submission::Level;
use muniment_raft::AlarmCode;

use crate::kills::nothing_is_lost;
use crate::ledger::{Ledger, PATIENCE, leaf, say, until};
use crate::load::Load;

/// Two at each step. The soak part sets the variable `KILLS` to more.
const KILLS: usize = 8;
/// Callers of each bureau.
const CALLERS: u64 = 1;
/// A log so short that who was away for some seconds fetches files.
const SETTINGS: [&str; 2] = ["disk.log_segment_bytes=2097152", "disk.log_keep_bytes=2097152"];
/// Records of one call: about 150 KiB.
const BATCH: u64 = 256;
/// Between two calls.
const BREATH: Duration = Duration::from_millis(100);
/// Attempts to kill a member at one step that may fail.
const MISSES_MAX: usize = 5;
/// No member is killed later than this after it came to the step.
const LATEST: Duration = Duration::from_millis(40);

/// What a member is at when it is killed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Step {
    /// Reads its own log and files.
    Opens,
    /// Fetches and checks what the log no longer reaches.
    Fetches,
    /// Puts it behind its own.
    PutsInPlace,
    /// Fetches and checks copies of damaged files.
    Repairs,
}

impl Step {
    const ALL: [Self; 4] = [Self::Opens, Self::Fetches, Self::PutsInPlace, Self::Repairs];

    /// The step at which a member is, or was when it was killed, as its disk shows it.
    fn of(data: &Path) -> Self {
        if data.join("ledger.incoming/CURRENT").exists() {
            Self::PutsInPlace
        } else if data.join("ledger.incoming").exists() {
            Self::Fetches
        } else if data.join("ledger.repair").exists() || data.join("ledger.placing").exists() {
            Self::Repairs
        } else {
            Self::Opens
        }
    }
}

/// Records in large calls, one after the other.
struct Bulk {
    serial: u64,
    leaves: BTreeSet<LeafIndex>,
}

impl Bulk {
    async fn submit(&mut self, ledger: &Ledger, client: &Client) {
        let serials = self.serial..self.serial + BATCH;
        self.serial += BATCH;
        let records = serials.map(|serial| ledger.access(client, serial));
        let batch = client.prepare_batch(records).expect("valid records");
        let taken = until(async || client.submit_batch(&batch, Level::Committed).await.ok()).await;
        self.leaves.extend(taken.iter().map(|record| leaf(record.as_ref().expect("it is accepted"))));
    }

    /// Submits until no other member's log has anything left of what it holds now.
    async fn outrun(&mut self, ledger: &Ledger, absent: usize) {
        let others = || (0..3).filter(|member| *member != absent);
        let before: Vec<BTreeSet<_>> = others().map(|member| segments(&ledger.data_dir(member))).collect();
        let client = ledger.client((absent + 1) % 3);
        // Each keeps its log for a minute after the last question of a member that fetched, and was killed since.
        let deadline = Instant::now() + 3 * PATIENCE;
        while others().zip(&before).any(|(member, old)| !old.is_disjoint(&segments(&ledger.data_dir(member))))
        {
            assert!(Instant::now() < deadline, "the logs only grow");
            self.submit(ledger, &client).await;
            // Members derive the values of a point meanwhile.
            tokio::time::sleep(BREATH).await;
        }
    }
}

/// Names of the files of a member's Raft log.
pub(crate) fn segments(data: &Path) -> BTreeSet<String> {
    let entries = fs::read_dir(data.join("raft")).expect("it has a log").flatten();
    entries
        .filter_map(|entry| entry.file_name().into_string().ok())
        .filter(|name| name.ends_with(".log"))
        .collect()
}

/// Flips a bit of the leaf hashes, in the middle of their file.
fn damage(data: &Path) {
    let file = OpenOptions::new().read(true).write(true).open(data.join("ledger/tree/00/0000"));
    let file = file.expect("it opens");
    let middle = file.metadata().expect("known").len() / 2;
    let mut byte = [0];
    file.read_exact_at(&mut byte, middle).expect("it is there");
    file.write_all_at(&[byte[0] ^ 1], middle).expect("written");
}

/// Kills a member that was just started, some time after it came to a step; answers where it was. None where it was never seen there: on a busy
/// machine this process may sleep while the member takes the step.
fn kill_at(ledger: &mut Ledger, member: usize, step: Step, later: Duration) -> Option<Step> {
    let data = ledger.data_dir(member);
    let deadline = Instant::now() + PATIENCE;
    while Step::of(&data) != step {
        if Instant::now() > deadline {
            return None;
        }
        std::thread::sleep(Duration::from_micros(100));
    }
    std::thread::sleep(later);
    ledger.kill(member);
    Some(Step::of(&data))
}

/// Waits until a member has all that the others have, and signs.
async fn is_back(ledger: &Ledger, member: usize) {
    until(async || {
        let statuses = ledger.statuses().await;
        let committed = statuses.iter().flatten().map(|status| status.committed_log_index).max()?;
        let own = statuses[member].as_ref().filter(|own| own.state == i32::from(NodeState::Running))?;
        let signs = ledger.try_metrics(member).await?["muniment_signs"] == 1.0;
        (signs && own.applied_log_index.is_some_and(|applied| Some(applied + 100) >= committed)).then_some(())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn members_that_are_killed_while_they_come_back_come_back() {
    let kills = std::env::var("KILLS").ok().and_then(|kills| kills.parse().ok()).unwrap_or(KILLS);
    let mut ledger = Ledger::begin_alone(&SETTINGS).await;
    let load = Load::begin(&ledger, CALLERS);
    let mut bulk = Bulk { serial: 1 << 40, leaves: BTreeSet::new() };
    let mut hit = BTreeMap::new();
    let (mut kill, mut missed_in_a_row) = (0, 0);
    while kill < kills {
        let (member, step) = (kill % 3, Step::ALL[kill % 4]);
        load.wait(&[0, 1, 2], 2).await;
        ledger.kill(member);
        match step {
            Step::Opens => {}
            Step::Fetches | Step::PutsInPlace => bulk.outrun(&ledger, member).await,
            Step::Repairs => damage(&ledger.data_dir(member)),
        }
        ledger.start_with(member, &SETTINGS);
        // Spread evenly, and the same in each run.
        let later = LATEST.mul_f64((kill as f64 * 0.618).fract());
        let was_at = tokio::task::block_in_place(|| kill_at(&mut ledger, member, step, later));
        if let Some(was_at) = was_at {
            *hit.entry(was_at).or_insert(0) += 1;
            ledger.start_with(member, &SETTINGS);
            (kill, missed_in_a_row) = (kill + 1, 0);
        } else {
            // On a busy machine the step may be over before this test sees it.
            missed_in_a_row += 1;
            assert!(missed_in_a_row <= MISSES_MAX, "members are never seen at {step:?}: {hit:?}");
        }
        is_back(&ledger, member).await;
    }
    say(&format!("killed {kills} times: {hit:?}"));
    assert!(Step::ALL.iter().all(|step| hit.contains_key(step)), "a void run: {hit:?}");
    let acknowledged = load.end().await;
    nothing_is_lost(&mut ledger, &acknowledged, &bulk.leaves).await;
}

/// The largest file of records below `ledger/`, and its length.
pub(crate) fn largest(ledger: &Path) -> (PathBuf, u64) {
    let classes = fs::read_dir(ledger.join("records")).expect("it has records").flatten();
    let files = classes.flat_map(|class| fs::read_dir(class.path()).expect("a directory").flatten());
    let sized = files.map(|file| (file.path(), file.metadata().expect("known").len()));
    let (path, length) = sized.max_by_key(|(_, length)| *length).expect("there is one");
    (path.strip_prefix(ledger).expect("it is below").to_owned(), length)
}

/// The members are rivals: one may alter a record in its own files, and then hand them to another one that was away.
#[tokio::test(flavor = "multi_thread")]
async fn a_member_that_comes_back_takes_no_altered_record_from_another_one() {
    let mut ledger = Ledger::begin_alone(&SETTINGS).await;
    let mut bulk = Bulk { serial: 1 << 40, leaves: BTreeSet::new() };
    let client = ledger.client(0);
    bulk.submit(&ledger, &client).await;
    let first_leader = ledger.leader().await;
    let away = (first_leader + 1) % 3;
    ledger.kill(away);
    let (name, before) = largest(&ledger.data_dir(first_leader).join("ledger"));
    bulk.outrun(&ledger, away).await;
    // Whoever leads now is asked for files first.
    let leader = ledger.leader().await;
    let honest = (0..3).find(|member| ![away, leader].contains(member)).expect("there are three");

    let [altered, sound] = [leader, honest].map(|member| ledger.data_dir(member).join("ledger").join(&name));
    let file = OpenOptions::new().read(true).write(true).open(&altered).expect("it opens");
    let at = before.midpoint(file.metadata().expect("known").len());
    let mut byte = [0];
    file.read_exact_at(&mut byte, at).expect("it is there");
    file.write_all_at(&[byte[0] ^ 1], at).expect("written");

    ledger.start_with(away, &SETTINGS);
    is_back(&ledger, away).await;
    let mut taken = [0];
    let own = fs::File::open(ledger.data_dir(away).join("ledger").join(&name)).expect("it opens");
    own.read_exact_at(&mut taken, at).expect("it is there");
    assert_eq!(taken, byte, "it is what the others have");
    fs::File::open(&sound).expect("it opens").read_exact_at(&mut taken, at).expect("it is there");
    assert_eq!(taken, byte);
    let alarms = ledger.statuses().await[away].clone().expect("it answers").alarms;
    say(&format!("{alarms:?}"));
    let said = alarms.iter().find_map(|alarm| AlarmCode::SnapshotFetchFailed.text_of(alarm));
    assert!(said.is_some_and(|alarm| alarm.contains(name.to_str().expect("UTF-8"))), "{alarms:?}");
}
