//! The consistency proofs that come with receipts save calls, and are trusted no more than any other proof.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use futures::future::join_all;
use muniment_client::{Class, Client, Options};
use muniment_proto::submission::Level;
use muniment_proto::v1;

use crate::ledger::{Ledger, evidence, leaf};
use crate::liar::{Intercepted, liar};

type Change = fn(&mut Vec<v1::ConsistencyPath>);

/// A client with a pin, whose member changes the proofs that come with receipts, and a count of its calls for
/// consistency proofs. Unless `is_honest`, those calls get wrong proofs too.
async fn pinned_client(ledger: &Ledger, change: Change, is_honest: bool) -> (Client, Arc<AtomicUsize>) {
    let calls = Arc::new(AtomicUsize::new(0));
    let counted = Arc::clone(&calls);
    let lie = move |intercepted: Intercepted<'_>| match intercepted {
        Intercepted::Submit(response) => change(&mut response.consistency),
        Intercepted::Receipt(response) => change(&mut response.consistency),
        Intercepted::Consistency(response) => {
            counted.fetch_add(1, Ordering::SeqCst);
            if !is_honest {
                response.path[0] = vec![1; 32].into();
            }
        }
        _ => {}
    };
    let options = Options { endpoints: vec![liar(ledger, lie).await], state_dir: None, ..ledger.options(0) };
    let client = Client::new(&options).unwrap();
    client.checkpoint(None).await.unwrap();
    (client, calls)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_receipt_brings_its_consistency_proof_and_a_wrong_or_missing_one_is_requested_again() {
    let ledger = Ledger::bootstrap().await;
    let wrong: Change = |proofs| proofs.iter_mut().for_each(|it| it.hashes = vec![1; it.hashes.len()].into());
    let changes: [(&str, Change, usize); 5] = [
        ("unchanged", |_| {}, 0),
        ("missing, as from a released member", Vec::clear, 2),
        ("wrong", wrong, 2),
        ("malformed", |proofs| proofs.iter_mut().for_each(|it| it.hashes.truncate(31)), 2),
        ("for other sizes", |proofs| proofs.iter_mut().for_each(|it| it.to_size += 1_000), 2),
    ];
    ledger.submit(&ledger.client(0), 100, Level::Cosigned).await;
    for (serial, (what, change, expected)) in (101..).step_by(2).zip(changes) {
        let (client, calls) = pinned_client(&ledger, change, true).await;
        ledger.submit(&client, serial, Level::Cosigned).await;
        let committed = leaf(&ledger.submit(&client, serial + 1, Level::Committed).await);
        let receipt = client.receipt(committed).await.unwrap();
        assert_eq!(client.pinned().unwrap().unwrap().body, receipt.proven.checkpoint, "{what}");
        assert_eq!(calls.load(Ordering::SeqCst), expected, "{what}");
    }

    let (client, _) = pinned_client(&ledger, wrong, false).await;
    let pinned = client.pinned().unwrap();
    let prepared = client.prepare(ledger.access(&client, 200)).unwrap();
    let refused = client.submit(&prepared, Level::Cosigned).await.expect_err("no proof leads there");
    assert_eq!(refused.class(), Class::Tampered);
    assert!(evidence(refused).contains("forked"));
    assert_eq!(client.pinned().unwrap(), pinned, "the pin stays");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_receipt_also_brings_the_proof_from_a_pin_that_advanced_during_the_call() {
    let ledger = Ledger::bootstrap().await;
    let size_of = async |serial| {
        let submitted = ledger.submit(&ledger.client(0), serial, Level::Cosigned).await;
        submitted.receipt.unwrap().proven.checkpoint.size.0
    };
    let mut sizes = Vec::new();
    for serial in 100..106 {
        sizes.push(size_of(serial).await);
    }
    let channel = ledger.dialler(0, 0).channel().await.unwrap();
    let mut raw = v1::ledger_service_client::LedgerServiceClient::new(channel);
    let mut starts = async |pinned_size| {
        let request = v1::GetReceiptRequest { leaf_index: 0, pinned_size, trusted_epoch: 0 };
        let proofs = raw.get_receipt(request).await.unwrap().into_inner().consistency;
        assert!(proofs.iter().all(|it| it.to_size == sizes[5]));
        proofs.iter().map(|it| it.from_size).collect::<Vec<_>>()
    };
    assert_eq!(starts(sizes[0]).await, [sizes[0], sizes[2], sizes[3], sizes[4]]);
    assert_eq!(starts(sizes[3]).await, [sizes[3], sizes[4]]);
    for useless in [0, sizes[5], u64::MAX] {
        assert_eq!(starts(useless).await, [0; 0], "from {useless}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn concurrent_callers_get_no_receipt_before_the_stored_pin_covers_it() {
    let ledger = Ledger::bootstrap().await;
    let (ledger, client) = (&ledger, &ledger.client(0));
    let caller = async |caller: u64| {
        for serial in 0..8 {
            let submitted = ledger.submit(client, 100 + caller * 8 + serial, Level::Cosigned).await;
            let stored = client.pinned().unwrap().unwrap();
            assert!(stored.body.size >= submitted.receipt.unwrap().proven.checkpoint.size);
        }
    };
    join_all((0..32).map(caller)).await;
}
