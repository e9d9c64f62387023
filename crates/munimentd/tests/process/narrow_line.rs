//! A member that catches up by files over 1 Mbit/s, which is what the slowest lines between bureaus have. All that it sends to
//! both others and gets from them shares that one line.

use std::sync::Arc;
use std::time::{Duration, Instant};

use muniment_client::Client;
use muniment_core::v1::record::Body;
use muniment_core::{LeafIndex, v1};
use muniment_proto::admin::v1::{CatchUp, NodeState};
use muniment_proto::submission::Level;

use crate::comebacks::{largest, segments};
use crate::ledger::{Ledger, PATIENCE, leaf, say, until};
use crate::proxy::{Way, Wire, addresses};

/// 1 Mbit/s.
const BYTES_PER_SECOND: u32 = 125_000;
/// The shortest log there is. A point is derived after each 2 MiB of records.
const SETTINGS: [&str; 2] = ["disk.log_segment_bytes=2097152", "disk.log_keep_bytes=0"];
/// The member behind the line, and the others.
const AWAY: usize = 2;
const OTHERS: [usize; 2] = [0, 1];
/// Calls, and the records of each: together a little more than a segment of the log, and than a point needs.
const CALLS: u64 = 32;
const BATCH: u64 = 16;
/// Bytes that it must fetch at least, nearly all of them of one file.
const FETCHED_BYTES_MIN: u64 = 2_000_000;

/// An access of about 4.4 kB: beside such records stubs, hashes and the state weigh little.
fn large_access(ledger: &Ledger, client: &Client, serial: u64) -> v1::Record {
    let mut record = ledger.access(client, serial);
    let Some(Body::AccessExecuted(access)) = &mut record.body else { panic!("it is an access") };
    access.items = (0..64).map(|item| format!("item{item:060}")).collect();
    record
}

fn start(ledger: &mut Ledger, ways: &[Way], member: usize) {
    ledger.start_with(member, &[SETTINGS[0], SETTINGS[1], &addresses(ways, member)]);
}

/// Stops a member, and writes as little as makes the others' logs leave it behind. Answers the last leaf.
async fn leave_behind(ledger: &mut Ledger, ways: &[Way]) -> LeafIndex {
    ledger.stop(&[AWAY]).await;
    let known = segments(&ledger.data_dir(AWAY));
    let mut last = leaf(&ledger.submit(&ledger.client(0), 2, Level::Cosigned).await);
    // A log goes only up to the world dump before the newest. To stop makes one, which saves writing another 2 MiB.
    ledger.stop(&OTHERS).await;
    for member in OTHERS {
        start(ledger, ways, member);
    }
    let client = ledger.client(0);
    ledger.submit(&client, 3, Level::Cosigned).await;
    for call in 0..CALLS {
        let records = (0..BATCH).map(|record| large_access(ledger, &client, 1_000 + call * BATCH + record));
        let batch = client.prepare_batch(records).expect("valid records");
        let taken = until(async || client.submit_batch(&batch, Level::Committed).await.ok()).await;
        last = taken.iter().map(|record| leaf(record.as_ref().expect("it is accepted"))).fold(last, Ord::max);
    }
    for member in OTHERS {
        until(async || segments(&ledger.data_dir(member)).is_disjoint(&known).then_some(())).await;
    }
    last
}

/// Waits until the member runs and has a leaf. Answers what its status showed of catching up meanwhile.
async fn watch(ledger: &Ledger, last: LeafIndex) -> Vec<CatchUp> {
    let deadline = Instant::now() + PATIENCE;
    let mut shown = Vec::new();
    loop {
        let status = ledger.statuses().await[AWAY].take().unwrap_or_default();
        if status.state == i32::from(NodeState::Running) && status.tree_size > last.0 {
            return shown;
        }
        assert!(Instant::now() < deadline, "it is not back within {PATIENCE:?}: {status:?}");
        shown.extend(status.catch_up);
        tokio::time::sleep(Duration::from_millis(250)).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_member_catches_up_by_files_over_one_megabit_a_second_and_says_how_far_it_is() {
    let mut ledger = Ledger::begin_alone(&SETTINGS).await;
    let ways = Way::open_all(&ledger).await;
    let wire = Wire::new(BYTES_PER_SECOND);
    for way in ways.iter().filter(|way| way.from == AWAY || way.to == AWAY) {
        way.line.wire.get_or_init(|| Arc::clone(&wire));
    }
    let last = leave_behind(&mut ledger, &ways).await;
    let began = Instant::now();
    start(&mut ledger, &ways, AWAY);
    let shown = watch(&ledger, last).await;
    let took = began.elapsed();

    let log = std::fs::read_to_string(ledger.bureau_dir(AWAY).join("munimentd.log")).expect("it has a log");
    assert!(log.contains("too far behind for log replication"), "it did not come by files: {log}");
    let bytes = shown.iter().map(|progress| progress.bytes).max().expect("its status showed that it fetched");
    let needed = Duration::from_secs(bytes) / BYTES_PER_SECOND;
    say(&format!("back after {took:?}; the line needs {needed:?} for the {bytes} bytes that it fetched"));
    let (name, length) = largest(&ledger.data_dir(AWAY).join("ledger"));
    assert!(bytes.min(length) >= FETCHED_BYTES_MIN, "a void run: {bytes} bytes, {length} in {name:?}");
    assert!(took >= needed, "a void run: the files came another way");

    // The line needs 16 s at least, and the log tells every 10 s.
    let parts = ["fetching a snapshot", " fetched_bytes=", " bytes=", " seconds_left="];
    assert!(log.lines().any(|line| parts.iter().all(|part| line.contains(part))), "{log}");
    let under_way = |progress: &&CatchUp| {
        (1..progress.bytes).contains(&progress.fetched_bytes) && progress.seconds_left > Some(0)
    };
    let fetched: Vec<u64> = shown.iter().filter(under_way).map(|progress| progress.fetched_bytes).collect();
    assert!(fetched.first() < fetched.last(), "its status showed no progress with the time left: {shown:?}");
}
