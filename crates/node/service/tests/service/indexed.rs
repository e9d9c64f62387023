//! A ledger for the tests of member 1's secondary index.

use std::time::{Duration, Instant};

use bytes::Bytes;
use muniment_core::digest::record_digest;
use muniment_core::v1::Time;
use muniment_core::v1::record::Body;
use muniment_core::{Blind, Suite};
use muniment_proto::v1;
use muniment_proto::v1::get_record_request::Name;
use muniment_raft::AlarmCode;
use tonic::{Code, Status};

use crate::cluster::{Cluster, Ledger, now};
use crate::lookups::copy;
use crate::synthetic::{access, batch};

/// A leaf, and all that it can be found by.
pub(crate) struct Written {
    pub(crate) leaf: u64,
    pub(crate) digest: Name,
    pub(crate) submission: Name,
    pub(crate) exchange: String,
    pub(crate) occurred_ms: u64,
}

/// Writes a bureau's accesses, which claim times a millisecond apart. Every 100th is a month late.
pub(crate) async fn write(cluster: &Cluster, bureau: u32, count: u64) -> Vec<Written> {
    let mut client = cluster.client(bureau, bureau.into()).await;
    let start_ms = now().0 - count;
    let record_of = |number: &u64| {
        let delay_ms = if number % 100 == 99 { 30 * 86_400_000 } else { 0 };
        let mut record = access(&cluster.ledger_id(), bureau);
        record.occurred_at = Some(Time { from_ms: start_ms + number - delay_ms, until_ms: 0 });
        record
    };

    let mut written = Vec::new();
    for numbers in Vec::from_iter(0..count).chunks(100) {
        let records: Vec<_> = numbers.iter().map(record_of).collect();
        let request = batch(&records);
        let first = cluster.node(1).read_index().await.unwrap().size.0;
        client.submit_batch(request.clone()).await.unwrap();

        for ((position, sent), record) in (0..).zip(&request.records).zip(records) {
            let blind = Blind(sent.blind.as_ref().try_into().unwrap());
            let digest = record_digest(Suite::Blake3, &blind, &sent.record);
            let request_id = request.request_id.clone();
            let Some(Body::AccessExecuted(body)) = record.body else { unreachable!() };

            written.push(Written {
                leaf: first + u64::from(position),
                digest: Name::RecordDigest(Bytes::copy_from_slice(&digest.0)),
                submission: Name::Submission(v1::SubmissionName { submitter: bureau, request_id, position }),
                exchange: body.exchange,
                occurred_ms: record.occurred_at.unwrap().from_ms,
            });
        }
    }
    written
}

pub(crate) const UNKNOWN_DIGEST: Name = Name::RecordDigest(Bytes::from_static(&[3; 32]));

pub(crate) async fn find(client: &Ledger, name: &Name) -> Result<Option<u64>, Status> {
    let request = v1::GetRecordRequest { name: Some(name.clone()), ..Default::default() };

    match client.clone().get_record(request).await {
        Ok(response) => Ok(Some(response.into_inner().record.unwrap().leaf_index)),
        Err(status) if status.code() == Code::NotFound => Ok(None),
        Err(status) => Err(status),
    }
}

/// Looks up every 7th leaf by both names.
pub(crate) async fn assert_found(cluster: &Cluster, written: &[Written]) {
    let client = cluster.client(1, 1).await;

    for record in written.iter().step_by(7) {
        for name in [&record.digest, &record.submission] {
            assert_eq!(find(&client, name).await.unwrap(), Some(record.leaf));
        }
    }
    assert_eq!(find(&client, &UNKNOWN_DIGEST).await.unwrap(), None);
}

pub(crate) async fn metrics<const N: usize>(cluster: &Cluster, names: [&str; N]) -> [u64; N] {
    let (_, text) = cluster.get("/metrics").await;
    names.map(|name| text.lines().find_map(|line| line.strip_prefix(name)?.trim().parse().ok()).unwrap())
}

/// Waits until the index covers the ledger, and has nothing left to build.
pub(crate) async fn wait_built(cluster: &Cluster) {
    let size = cluster.node(1).read_index().await.unwrap().size.0;
    let names = ["muniment_lookup_size", "muniment_indexed_leaves", "muniment_index_unbuilt_spans"];
    let mut previous = [0; 3];
    let mut progressed_at = Instant::now();

    while previous != [size, size, 0] {
        assert!(progressed_at.elapsed() < Duration::from_mins(1), "{previous:?} of {size}");
        tokio::time::sleep(Duration::from_millis(100)).await;

        let present = metrics(cluster, names).await;
        if present != previous {
            previous = present;
            progressed_at = Instant::now();
        }
    }
}

pub(crate) fn index_alarms(cluster: &Cluster) -> Vec<String> {
    let alarms = cluster.node(1).status().alarms.into_iter();
    alarms.filter(|alarm| alarm.code == AlarmCode::IndexFailed).map(|alarm| alarm.text).collect()
}

/// Restarts member 1 with a changed database.
pub(crate) async fn restart_with(cluster: &mut Cluster, change: impl FnOnce(&sled::Db)) {
    cluster.stop_member(1).await;

    // Edit a copy, because sled releases its lock only some time after it is dropped.
    let dir = cluster.data_dir(1).join("lookup");
    let changed = tempfile::tempdir().unwrap();
    copy(&dir, changed.path());
    let db = sled::Config::new().path(changed.path()).flush_every_ms(None).open().unwrap();
    change(&db);
    db.flush().unwrap();
    std::fs::remove_dir_all(&dir).unwrap();
    copy(changed.path(), &dir);

    cluster.start_member(1).await;
    cluster.wait_running().await;
}
