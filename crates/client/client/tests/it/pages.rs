//! Lists and watches: every record is proven to be in a cosigned tree.

use futures::StreamExt as _;
use muniment_client::{ListOptions, WatchOptions, Watched};
use muniment_peer::tls::AcceptOptions;
use muniment_proto::submission::Level;

use crate::ledger::{GOOD, Ledger};

#[tokio::test(flavor = "multi_thread")]
async fn listed_and_watched_records_are_proven() {
    let ledger = Ledger::start(AcceptOptions::default()).await;
    let client = ledger.client(ledger.install(&ledger.ca, GOOD));
    for serial in 0..7 {
        client.submit(&ledger.prepare(&client, serial), Level::Committed).await.expect("it is taken");
    }
    let options = ListOptions { page_size: Some(3), ..ListOptions::default() };
    let listed: Vec<_> = client.list(options).map(|record| record.expect("it holds")).collect().await;
    let leaves: Vec<u64> = listed.iter().map(|record| record.leaf.0).collect();
    assert_eq!(leaves, [0, 1, 2, 3, 4, 5, 6]);
    let proven = |size: Option<muniment_core::TreeSize>, leaf: u64| size.is_some_and(|size| size.0 > leaf);
    assert!(listed.iter().all(|record| proven(record.included_in, record.leaf.0)), "{listed:?}");

    let mut watch = std::pin::pin!(client.watch(WatchOptions::default()));
    let mut next = 0;
    while next < 7 {
        if let Watched::Record(record) = watch.next().await.expect("it goes on").expect("it holds") {
            assert_eq!(record.leaf.0, next);
            assert!(proven(record.included_in, next), "{record:?}");
            next += 1;
        }
    }
    ledger.stop().await;
}
