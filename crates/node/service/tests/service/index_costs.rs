//! A small read needs few rows of the secondary index, however many blocks it has.

use muniment_core::v1::{Period, Question, Visibility};
use muniment_proto::v1;
use muniment_service::ServiceLimits;

use crate::cluster::Cluster;
use crate::indexed::{UNKNOWN_DIGEST, Written, assert_found, find, metrics, restart_with, wait_built, write};
use crate::queries::{ask, request};
use crate::synthetic::{access, batch};

/// A ledger with one leaf in each block. Bozhou wrote the first; the others are returned.
async fn ledger(blocks: u64) -> (Cluster, Vec<Written>) {
    // Only member 1 has such small blocks, because they are slow to write.
    let mut cluster = Cluster::start().await;
    cluster.stop_member(1).await;
    cluster.limits = ServiceLimits { index_block_leaves: 1, ..ServiceLimits::default() };
    cluster.start_member(1).await;
    cluster.wait_running().await;

    write(&cluster, 2, 1).await;
    let written = write(&cluster, 1, blocks - 1).await;
    wait_built(&cluster).await;
    (cluster, written)
}

async fn rows_read(cluster: &Cluster, read: impl Future<Output = ()>) -> u64 {
    let [before] = metrics(cluster, ["muniment_index_rows_read_total"]).await;
    read.await;
    let [after] = metrics(cluster, ["muniment_index_rows_read_total"]).await;
    after - before
}

async fn rows_of_query(cluster: &Cluster, question: Question, expected: Vec<u64>) -> u64 {
    let mut client = cluster.client(1, 1).await;
    let question = Question { submitters: vec![1], kinds: vec![48, 50], ..question };
    let request = v1::QueryRequest { unproven: true, ..request(question) };

    let read = async { assert_eq!(ask(cluster, &mut client, request).await.unwrap().0, expected) };
    rows_read(cluster, Box::pin(read)).await
}

/// The most rows that any read of a single record needs.
async fn rows_of_single_reads(cluster: &Cluster, record: &Written) -> u64 {
    let mut client = cluster.client(1, 1).await;
    let mut rows = Vec::new();

    let leaf = Some(record.leaf);
    for (name, expected) in [(&record.digest, leaf), (&record.submission, leaf), (&UNKNOWN_DIGEST, None)] {
        rows.push(
            rows_read(cluster, async { assert_eq!(find(&client, name).await.unwrap(), expected) }).await,
        );
    }

    let by_exchange = Question { exchanges: vec![record.exchange.clone()], ..Default::default() };
    rows.push(rows_of_query(cluster, by_exchange, vec![record.leaf]).await);

    let filter = Some(v1::RecordFilter { submitter: Some(2), ..Default::default() });
    let list = async {
        let page =
            client.list_records(v1::ListRecordsRequest { filter, ..Default::default() }).await.unwrap();
        assert_eq!(page.get_ref().records.len(), 1);
        assert_eq!(page.get_ref().next_page_token, "");
    };
    rows.push(rows_read(cluster, list).await);

    assert!(!rows.contains(&0), "each uses the index: {rows:?}");
    rows.into_iter().max().unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_year_of_blocks_leaves_lookups_small() {
    let (cluster, written) = ledger(55_000).await;

    for record in written.iter().step_by(5_003) {
        let rows = rows_of_single_reads(&cluster, record).await;
        assert!(rows < 100, "{rows} rows for leaf {}", record.leaf);
    }

    // The bridge asks for 64 IDs in their period: new ones, and after a retry those that it has written.
    let recent = &written[54_900..54_964];
    let occurred = Some(Period { from_ms: recent[0].occurred_ms, to_ms: recent[63].occurred_ms + 1 });
    let new_ids = (0..64).map(|number| format!("new-{number}")).collect();
    let known_ids = recent.iter().map(|record| record.exchange.clone()).collect();
    let known_leaves = recent.iter().map(|record| record.leaf).collect();
    for (exchanges, expected) in [(new_ids, Vec::new()), (known_ids, known_leaves)] {
        let rows =
            rows_of_query(&cluster, Question { exchanges, occurred, ..Default::default() }, expected).await;
        assert!(rows < 1_000, "{rows} rows");
    }
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn most_absent_digests_need_no_row_of_the_newest_spans() {
    let (cluster, written) = ledger(3 * 16 + 5).await;
    assert_found(&cluster, &written).await;

    // Without sieves, each lookup would read a row of all eight spans.
    let client = cluster.client(1, 1).await;
    let lookups = async {
        for byte in 0..=u8::MAX {
            let name = v1::get_record_request::Name::RecordDigest(vec![byte; 32].into());
            assert_eq!(find(&client, &name).await.unwrap(), None);
        }
    };
    let rows = rows_read(&cluster, lookups).await;
    assert!(rows <= 8 * 256 / 16, "{rows}");
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn summaries_that_are_missing_or_damaged_hide_nothing_and_are_built_again() {
    let (mut cluster, written) = ledger(256 + 16 + 2).await;
    assert!(rows_of_single_reads(&cluster, &written[100]).await < 20);

    for damage in ["never written", "lost", "changed"] {
        let change = |db: &sled::Db| {
            let summaries = db.open_tree("summaries").unwrap();
            for (key, mut value) in summaries.iter().map(Result::unwrap) {
                let is_head = key.len() == 9;
                value[8] ^= 1;
                match damage {
                    "lost" | "changed" if is_head => None,
                    "changed" => summaries.insert(key, value).unwrap(),
                    _ => summaries.remove(key).unwrap(),
                };
            }
        };
        restart_with(&mut cluster, change).await;
        assert_found(&cluster, &written).await;

        wait_built(&cluster).await;
        assert!(rows_of_single_reads(&cluster, &written[100]).await < 20, "{damage}");
        assert!(!cluster.data_dir(1).join("lookup.aside").exists(), "the blocks stay");
    }
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn confidential_leaves_are_listed_from_the_index() {
    let cluster = Cluster::with(ServiceLimits { index_block_leaves: 2, ..ServiceLimits::default() }).await;
    let mut records: Vec<_> = (0..99).map(|_| access(&cluster.ledger_id(), 1)).collect();
    // They are below a summary, in a single block, and in the newest block.
    let confidential = [5, 96, 98];
    for leaf in confidential {
        records[leaf].set_visibility(Visibility::Hidden);
        records[leaf].supervisor = 2;
    }
    cluster.client(1, 1).await.submit_batch(batch(&records)).await.unwrap();

    wait_built(&cluster).await;
    let filter = Some(v1::RecordFilter { confidential_only: true, ..Default::default() });
    let list = async {
        let request = v1::ListRecordsRequest { filter, ..Default::default() };
        let page = cluster.client(1, 1).await.list_records(request).await.unwrap().into_inner();
        let leaves: Vec<_> = page.records.iter().map(|record| record.leaf_index).collect();
        assert_eq!(leaves, confidential.map(|leaf| leaf as u64));
    };
    let rows = rows_read(&cluster, Box::pin(list)).await;
    assert!((1..20).contains(&rows), "{rows}");
    cluster.stop().await;
}
