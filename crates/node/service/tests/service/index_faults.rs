//! A slow index fails one call. A dead one raises an alarm, and is replaced.

use std::sync::Mutex;
use std::sync::mpsc::{Sender, channel};
use std::time::Duration;

use muniment_proto::v1;
use muniment_proto::v1::get_record_request::Name;
use muniment_service::ServiceLimits;

use crate::cluster::{Cluster, Ledger};
use crate::indexed::{Written, assert_found, find, index_alarms, restart_with, wait_built, write};
use crate::lookups::wait_failed;
use crate::synthetic::reason;

async fn ledger(limits: ServiceLimits) -> (Cluster, Vec<Written>) {
    let cluster = Cluster::with(ServiceLimits { index_block_leaves: 4, ..limits }).await;
    let written = write(&cluster, 1, 70).await;

    wait_built(&cluster).await;
    (cluster, written)
}

/// Runs the faults in member 1's next reads of its index, one in each.
fn in_next_reads(cluster: &Cluster, faults: Vec<Box<dyn FnOnce() + Send>>) {
    let faults = Mutex::new(faults.into_iter());

    cluster.members[&1].server.on_index_read(move || {
        let next = faults.lock().unwrap().next();
        if let Some(fault) = next {
            fault();
        }
    });
}

/// The first answer to a lookup that is not a refusal.
async fn once_recovered(client: &Ledger, name: &Name) -> Option<u64> {
    let answered = async {
        loop {
            if let Ok(found) = find(client, name).await {
                break found;
            }
        }
    };
    tokio::time::timeout(Duration::from_mins(1), answered).await.unwrap()
}

/// A fault that lasts until the sender is dropped.
fn stall() -> (Sender<()>, Box<dyn FnOnce() + Send>) {
    let (release, released) = channel();
    (release, Box::new(move || assert!(released.recv().is_err())))
}

#[tokio::test(flavor = "multi_thread")]
async fn a_read_that_stalls_for_six_seconds_fails_only_its_call() {
    let (cluster, mut written) = ledger(ServiceLimits::default()).await;
    let (release, fault) = stall();
    in_next_reads(&cluster, vec![fault]);

    let client = cluster.client(1, 1).await;
    let (stalled, ()) =
        tokio::join!(find(&client, &written[0].digest), tokio::time::sleep(Duration::from_secs(6)));
    assert_eq!(reason(stalled), "MEMBER_NOT_CAUGHT_UP");

    // Blocks are written and read while that read still hangs.
    written.extend(write(&cluster, 1, 20).await);
    wait_built(&cluster).await;
    assert_found(&cluster, &written).await;

    drop(release);
    assert_found(&cluster, &written).await;
    assert_eq!(index_alarms(&cluster), [""; 0]);
    assert!(!cluster.data_dir(1).join("lookup.suspect").exists());
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_dead_index_raises_an_alarm_and_is_rebuilt_while_the_member_runs() {
    let (cluster, mut written) = ledger(ServiceLimits::default()).await;
    // The first two attempts to open a new database fail too.
    let panic = || -> Box<dyn FnOnce() + Send> { Box::new(|| panic!("a damaged page")) };
    in_next_reads(&cluster, (0..5).map(|_| panic()).collect());

    let mut client = cluster.client(1, 1).await;
    assert_eq!(reason(find(&client, &written[0].digest).await), "MEMBER_NOT_CAUGHT_UP");

    // Meanwhile the counts stay current, and no record is said to be absent.
    written.extend(write(&cluster, 1, 5).await);
    let statistics = client.get_statistics(v1::GetStatisticsRequest::default()).await.unwrap();
    assert_eq!(statistics.into_inner().by_submitter[0].count, 75);
    assert_eq!(once_recovered(&client, &written[74].digest).await, Some(74));

    assert_found(&cluster, &written).await;
    assert_eq!(
        index_alarms(&cluster)[0],
        "the secondary index failed, and is being rebuilt: the database panicked"
    );
    assert_eq!(cluster.get("/livez").await.0, 200);
    assert!(!cluster.data_dir(1).join("lookup.aside").exists());
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stuck_index_fails_the_node_and_the_next_start_raises_an_alarm_and_rebuilds_it() {
    let limits = ServiceLimits { index_stuck: Duration::from_secs(8), ..ServiceLimits::default() };
    let (mut cluster, written) = ledger(limits).await;
    let (release, fault) = stall();
    in_next_reads(&cluster, vec![fault]);

    find(&cluster.client(1, 1).await, &written[0].digest).await.unwrap_err();
    let probe = wait_failed(&cluster).await;
    assert!(probe.contains("the secondary index is stuck"), "{probe}");

    drop(release);
    restart_with(&mut cluster, |_| {}).await;
    wait_built(&cluster).await;
    assert_found(&cluster, &written).await;
    assert!(index_alarms(&cluster)[0].ends_with("a database operation was stuck"));
    cluster.stop().await;
}

/// A crash can leave the index ahead of the leaves that the node has at its start.
#[tokio::test(flavor = "multi_thread")]
async fn an_index_that_is_ahead_of_the_ledger_is_kept() {
    let (mut cluster, mut written) = ledger(ServiceLimits::default()).await;
    let add_later_watermark = |db: &sled::Db| {
        let watermarks = db.open_tree("watermarks-00000000").unwrap();
        let (_, value) = watermarks.last().unwrap().unwrap();
        watermarks.insert(72_u64.to_be_bytes(), value).unwrap();
    };
    restart_with(&mut cluster, add_later_watermark).await;
    wait_built(&cluster).await;

    written.extend(write(&cluster, 1, 10).await);
    assert_found(&cluster, &written).await;
    assert!(!cluster.data_dir(1).join("lookup.aside").exists());
    cluster.stop().await;
}

/// sled skips a damaged part of its log without an error, and keeps the watermarks after it.
#[tokio::test(flavor = "multi_thread")]
async fn a_lost_row_never_makes_a_record_absent() {
    let (mut cluster, written) = ledger(ServiceLimits::default()).await;

    for (tree, first_leaf, name) in
        [("digests-00000000", 8_u64, &written[9].digest), ("requests-00000000", 0, &written[9].submission)]
    {
        let lose_rows = |db: &sled::Db| {
            let rows = db.open_tree(tree).unwrap();
            for row in [0, 1] {
                rows.remove([&[row][..], &first_leaf.to_be_bytes()].concat()).unwrap().unwrap();
            }
        };
        restart_with(&mut cluster, lose_rows).await;
        wait_built(&cluster).await;

        let client = cluster.client(1, 1).await;
        assert_eq!(reason(find(&client, name).await), "MEMBER_NOT_CAUGHT_UP");
        assert_eq!(once_recovered(&client, name).await, Some(9));
        assert!(index_alarms(&cluster)[0].ends_with("it has lost a row"));
        wait_built(&cluster).await;
    }
    cluster.stop().await;
}
