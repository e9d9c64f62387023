//! The secondary index is the same whether its leaves came from the apply worker or from the files.

use std::collections::BTreeMap;
use std::time::Duration;

use muniment_core::v1::record::Body;
use muniment_core::v1::{Record, Time, Visibility};
use muniment_core::{LeafIndex, LedgerId};
use muniment_proto::v1;
use muniment_service::ServiceLimits;

use crate::cluster::{Cluster, Member, now};
use crate::synthetic::{access, batch, impossible, in_stream};

const BLOCK_LEAVES: u64 = 16;

/// Accesses with various index terms, flags and times, duplicates in a stream, and refused decisions.
fn record(ledger_id: &LedgerId, number: u8) -> Record {
    let mut record = match number % 7 {
        0 => return impossible(ledger_id, 1),
        1 => in_stream(ledger_id, 1, "gateway", u64::from(number / 14) * 2),
        _ => access(ledger_id, 1),
    };
    let Some(Body::AccessExecuted(body)) = &mut record.body else { unreachable!() };
    body.data_set = format!("dataset:{}", number % 5);
    body.subject_tags = (0..number % 3).map(|tag| vec![tag + number; 32]).collect();
    if number % 11 == 3 {
        record.set_visibility(Visibility::Hidden);
        record.supervisor = 2;
    }
    if number % 4 == 2 {
        record.occurred_at = Some(Time { from_ms: now().0 - 1_000, until_ms: now().0 + 3_600_000 });
    }
    record
}

/// Submits batches at once, so that admissions have several, and then one of them again.
async fn fill(cluster: &Cluster, numbers: std::ops::Range<u8>) -> u64 {
    let records: Vec<Record> = numbers.map(|number| record(&cluster.ledger_id(), number)).collect();
    let batches: Vec<v1::SubmitBatchRequest> = records.chunks(5).map(batch).collect();
    let client = cluster.client(1, 1).await;
    let submit = async |batch: &v1::SubmitBatchRequest| client.clone().submit_batch(batch.clone()).await;
    futures::future::try_join_all(batches.iter().map(submit)).await.unwrap();
    submit(&batches[0]).await.unwrap();
    let size = cluster.node(1).read_index().await.unwrap().size.0;
    wait_indexed(cluster, size).await;
    size
}

async fn wait_indexed(cluster: &Cluster, size: u64) {
    let indexed = async {
        while !cluster.get("/metrics").await.1.contains(&format!("\nmuniment_indexed_leaves {size}\n")) {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(60), indexed).await.expect("the index covers all");
    // This waits for the rows by digest and submission.
    cluster.client(1, 1).await.get_statistics(v1::GetStatisticsRequest::default()).await.unwrap();
}

/// Stops member 1, and returns all that its index stores. The next start finds all leaves in the files.
async fn stored(cluster: &mut Cluster) -> BTreeMap<(sled::IVec, sled::IVec), sled::IVec> {
    cluster.node(1).trigger_recovery_point().await.unwrap();
    cluster.stop_member(1).await;
    let (db, mut rows) = (sled::open(cluster.data_dir(1).join("lookup")).unwrap(), BTreeMap::new());
    for name in db.tree_names() {
        let tree = db.open_tree(&name).unwrap();
        rows.extend(tree.iter().map(Result::unwrap).map(|(key, value)| ((name.clone(), key), value)));
    }
    rows
}

#[tokio::test(flavor = "multi_thread")]
async fn the_index_takes_applied_leaves_and_equals_a_rebuild_from_the_files() {
    let limits = ServiceLimits { index_block_leaves: BLOCK_LEAVES, ..ServiceLimits::default() };
    let mut cluster = Cluster::with(limits).await;
    let Member { node: unindexed, server } = cluster.members.remove(&3).unwrap();
    server.stop().await;
    let size = fill(&cluster, 0..100).await;
    let last = || LeafIndex(size - 1)..LeafIndex(size);
    assert!(unindexed.read_index().await.unwrap().recent.take(last()).is_some(), "it waits for an index");
    assert_eq!(cluster.node(1).view().unwrap().recent.take(last()), None, "the index took it");

    // After a restart, one block has leaves from both sources.
    assert_ne!(size % BLOCK_LEAVES, 0);
    stored(&mut cluster).await;
    cluster.start_member(1).await;
    cluster.wait_running().await;
    let size = fill(&cluster, 100..200).await;
    let applied = stored(&mut cluster).await;
    let term_rows = applied.keys().filter(|(tree, _)| tree.starts_with(b"postings-")).count();
    assert_eq!(term_rows as u64, size / BLOCK_LEAVES * 5);

    // Only the secret of the keys stays.
    let dir = cluster.data_dir(1).join("lookup");
    let emptied = tempfile::tempdir().unwrap();
    let db = sled::open(emptied.path()).unwrap();
    db.insert("secret", &applied[&(db.name(), "secret".into())]).unwrap();
    db.flush().unwrap();
    std::fs::remove_dir_all(&dir).unwrap();
    crate::lookups::copy(emptied.path(), &dir);

    cluster.start_member(1).await;
    cluster.wait_running().await;
    wait_indexed(&cluster, size).await;
    let rebuilt = stored(&mut cluster).await;
    assert_eq!(applied.len(), rebuilt.len());
    applied.iter().zip(&rebuilt).for_each(|(applied, rebuilt)| assert_eq!(applied, rebuilt));
    unindexed.shutdown().await;
    cluster.stop().await;
}
