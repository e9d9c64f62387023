//! The index of release 0.4.0 serves until its blocks are indexed again.

use std::sync::Mutex;
use std::sync::mpsc::channel;

use muniment_core::terms::Field;
use muniment_core::v1::Question;
use muniment_service::ServiceLimits;

use crate::cluster::Cluster;
use crate::indexed::{assert_found, index_alarms, metrics, restart_with, wait_built, write};
use crate::queries::{ask, request};

#[tokio::test(flavor = "multi_thread")]
async fn released_rows_answer_for_a_block_that_is_not_built() {
    let mut cluster =
        Cluster::with(ServiceLimits { index_block_leaves: 1, ..ServiceLimits::default() }).await;
    let written = write(&cluster, 1, 12).await;
    wait_built(&cluster).await;

    // Blocks 3 and 4 lose their terms, and get released rows. Both list only the exchange of leaf 3.
    let leaf_hashes =
        [3_u64, 4].map(|leaf| (leaf, cluster.node(1).view().unwrap().files.node(0, leaf).unwrap()));
    let exchange = crc32c::crc32c_append(Field::Exchange.number().into(), written[3].exchange.as_bytes());
    let submitter = crc32c::crc32c(&1_u32.to_be_bytes());
    let postings = [exchange, submitter].map(|key| [&key.to_be_bytes()[..], &[1, 0]].concat()).concat();
    let times = [0, u64::MAX].map(u64::to_be_bytes).concat();
    let as_released = |db: &sled::Db| {
        db.remove("complete-from").unwrap().unwrap();
        for (leaf, hash) in leaf_hashes {
            let key = |row: u16| [&row.to_be_bytes()[..], &leaf.to_be_bytes()].concat();
            db.open_tree("postings-00000000").unwrap().remove(key(0)).unwrap().unwrap();

            for (row, content) in [(0_u16, &postings), (256, &times)] {
                let checksum = crc32c::crc32c_append(1, &[&hash.0[..], &row.to_be_bytes(), content].concat());
                let value = [&content[..], &checksum.to_be_bytes()].concat();
                db.open_tree("terms-00000000").unwrap().insert(key(row), value).unwrap();
            }
        }
    };
    restart_with(&mut cluster, as_released).await;
    wait_built(&cluster).await;

    // Hold the builder in its first read, which a new block causes.
    let (release, released) = channel::<()>();
    let (hold, mut held) = tokio::sync::mpsc::unbounded_channel();
    let released = Mutex::new(released);
    cluster.members[&1].server.on_index_read(move || {
        if hold.send(()).is_ok() {
            released.lock().unwrap().recv().unwrap_err();
        }
    });
    write(&cluster, 1, 1).await;
    held.recv().await.unwrap();
    drop(held);

    let leaves_of = async |leaf: usize| {
        let exchanges = vec![written[leaf].exchange.clone()];
        let mut request = request(Question { exchanges, submitters: vec![1], ..Default::default() });
        request.unproven = true;
        ask(&cluster, &mut cluster.client(1, 1).await, request).await.unwrap().0
    };
    assert_eq!(leaves_of(4).await, [4], "the first query finds the rows missing, and scans");
    assert_eq!(metrics(&cluster, ["muniment_indexed_leaves"]).await, [11]);
    assert_eq!(leaves_of(3).await, [3]);
    assert_eq!(leaves_of(4).await, [0_u64; 0], "the released rows are used instead of a scan");
    assert_found(&cluster, &written).await;

    drop(release);
    wait_built(&cluster).await;
    assert_eq!(leaves_of(4).await, [4]);
    assert_eq!(index_alarms(&cluster), [""; 0]);
    cluster.stop().await;
}
