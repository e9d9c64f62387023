//! A thousand services watch the ledger while the leader is killed.

use futures::StreamExt as _;
use futures::TryStreamExt as _;
use muniment_client::{Client, ListOptions, WatchOptions, Watched};
use muniment_core::{Hash, LeafIndex};
use muniment_proto::submission::Level;
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::ledger::{Ledger, TIMEOUT, until};

/// Connections to each member; each carries a share of the watchers.
const CLIENTS: u64 = 20;
/// Watchers per client. They all fit on one connection, in case only one member is left.
const WATCHERS: u64 = 50;
/// Leaves written before the watchers start.
const BEFORE: u64 = 100;
/// The submissions made during the watch, and the records in each.
const SUBMISSIONS: u64 = 40;
const RECORDS: u64 = 10;
/// The leader is killed after this many submissions.
const KILLED_AFTER: u64 = SUBMISSIONS / 2;
/// The final number of leaves, including the fixture's one.
const LEAVES: u64 = 1 + BEFORE + SUBMISSIONS * RECORDS;

/// Watches from `from` to the last leaf, checks that there are no gaps or repeats, and returns the digests.
async fn watch(client: Client, from: u64) -> (u64, Vec<Hash>) {
    let mut seen = Vec::new();
    let mut watch = std::pin::pin!(client.watch(WatchOptions { from: LeafIndex(from), filter: None }));
    while from + (seen.len() as u64) < LEAVES {
        match watch.next().await.expect("a watch has no end").expect("the watch goes on") {
            Watched::Record(record) => {
                assert_eq!(record.leaf.0, from + seen.len() as u64, "a gap or a double");
                seen.push(record.record_digest);
            }
            Watched::Progress { .. } => {}
        }
    }
    (from, seen)
}

/// Submits a batch of the client's bureau, and retries until it is accepted.
async fn submit(ledger: &Ledger, client: &Client, serial: u64, records: u64) {
    let records = (0..records).map(|record| ledger.access(client, serial * 1_000 + record));
    let batch = client.prepare_batch(records).expect("valid records");
    let taken = until(async || client.submit_batch(&batch, Level::Committed).await.ok()).await;
    assert!(taken.iter().all(Result::is_ok));
}

async fn watches(ledger: &Ledger, members: &[usize]) -> Vec<u64> {
    let mut counts = Vec::new();
    for member in members {
        let count = ledger.metric(*member, "muniment_watches").await;
        counts.push(format!("{count}").parse().expect("a count"));
    }
    counts
}

/// Waits until these members together serve all watches, and returns each one's count.
async fn wait_all_watching(ledger: &Ledger, members: &[usize]) -> Vec<u64> {
    until(async || {
        let counts = watches(ledger, members).await;
        (counts.iter().sum::<u64>() == CLIENTS * WATCHERS).then_some(counts)
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn a_thousand_watchers_see_every_leaf_once_and_in_order_though_the_leader_is_killed() {
    let mut ledger = Ledger::bootstrap_alone(&[]).await;
    let leader = ledger.leader().await;
    let others = [(leader + 1) % 3, (leader + 2) % 3];
    let writer = ledger.client(others[0]);
    submit(&ledger, &writer, 1, BEFORE).await;
    let mut watching = JoinSet::new();
    for number in 0..CLIENTS {
        let mut options = ledger.options(usize::try_from(number % 3).expect("a small number"));
        options.state_dir = None;
        // The machine is busy with all these watchers, so none may give up before the test does.
        options.deadline = TIMEOUT;
        let client = Client::new(&options).expect("the options hold");
        for watcher in 0..WATCHERS {
            watching.spawn(watch(client.clone(), (number * WATCHERS + watcher) % BEFORE));
        }
    }
    let spread = wait_all_watching(&ledger, &[0, 1, 2]).await;
    assert!(spread.iter().all(|count| *count > CLIENTS * WATCHERS / 5), "they are spread: {spread:?}");
    for serial in 0..SUBMISSIONS {
        if serial == KILLED_AFTER {
            ledger.kill(leader);
        }
        submit(&ledger, &writer, 2 + serial, RECORDS).await;
    }
    // The leader's watchers have resumed at other members, or have already seen everything.
    let mut seen = Vec::new();
    while let Some(watched) = timeout(TIMEOUT, watching.join_next()).await.expect("every watcher gets on") {
        seen.push(watched.expect("no watcher failed"));
    }
    ledger.start(leader);
    let tree: Vec<Hash> = ledger
        .client(0)
        .list(ListOptions::default())
        .map_ok(|record| record.record_digest)
        .try_collect()
        .await
        .expect("listed");
    assert_eq!((seen.len() as u64, tree.len() as u64), (CLIENTS * WATCHERS, LEAVES));
    for (from, digests) in seen {
        assert!(digests == tree[usize::try_from(from).expect("small")..], "a watcher from leaf {from}");
    }
}
