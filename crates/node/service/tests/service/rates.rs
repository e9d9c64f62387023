//! Per-bureau limits, including the rates that the leader enforces whichever node accepted the records.

use std::time::{Duration, Instant};

use muniment_core::admission::{Admission, Submission};
use muniment_core::batch::{SubmittedRecord, encode_admission_part};
use muniment_core::digest::record_digest;
use muniment_core::keys::SigningKey;
use muniment_core::{Blind, Reason, RequestId, Suite, record};
use muniment_proto::v1;
use muniment_raft::{RateLimits, SignedPart, SubmitError, Wait};
use muniment_service::ServiceLimits;

use crate::cluster::{Cluster, admission_key, now};
use crate::synthetic::{access, batch, refusal, request_id, submit};

/// The two bureaus whose nodes do not lead. Each bureau has its node's number.
fn followers(cluster: &Cluster) -> [u32; 2] {
    let leader = cluster.node(1).status().leader.expect("there is a leader").0;
    let others: Vec<u32> = (1..=3).filter(|number| u64::from(*number) != leader).collect();
    others.try_into().expect("two of three")
}

#[tokio::test(flavor = "multi_thread")]
async fn the_leader_limits_forwarded_writes_per_bureau_and_refuses_whole_batches() {
    let rates = RateLimits { records_per_second: 100, ..RateLimits::default() };
    let cluster = Cluster::with_leader_rates(rates).await;
    let ledger_id = cluster.ledger_id();
    let [flooding, other] = followers(&cluster);
    let mut client = cluster.client(flooding, flooding.into()).await;
    let flood: Vec<_> = (0..500).map(|_| access(&ledger_id, flooding)).collect();
    client.submit_batch(batch(&flood)).await.expect("a full bucket lets it pass once");
    let size = cluster.node(1).read_index().await.expect("a majority").size.0;
    assert_eq!(size, 500);

    let later: Vec<_> = (0..3).map(|_| access(&ledger_id, flooding)).collect();
    let later = batch(&later);
    let (name, report) = refusal(client.submit_batch(later.clone()).await);
    assert_eq!(name, "RATE_LIMITED");
    assert_eq!(report.violations[0].subject, format!("bureau {flooding}"));
    assert!(report.message.contains("at the leader"), "{report:?}");
    let wait = report.retry_after.expect("it says when");
    assert!(wait > Duration::from_secs(2) && wait < Duration::from_secs(4), "{wait:?}");
    let mut there = cluster.client(other, other.into()).await;
    there.submit(submit(&access(&ledger_id, other))).await.expect("another bureau is not held back");
    let size = cluster.node(1).read_index().await.expect("a majority").size.0;
    assert_eq!(size, 501, "nothing of what was refused was written");

    // The same batch is accepted after the retry delay, and written once.
    let since = Instant::now();
    while client.submit_batch(later.clone()).await.is_err() {
        assert!(since.elapsed() < wait + Duration::from_secs(10), "it is never let pass");
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    assert!(since.elapsed() + Duration::from_millis(500) > wait, "{:?} of {wait:?}", since.elapsed());
    let size = cluster.node(1).read_index().await.expect("a majority").size.0;
    assert_eq!(size, 504);
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn watches_are_limited_per_bureau_and_a_closed_one_frees_its_slot() {
    let cluster =
        Cluster::with(ServiceLimits { watches_per_bureau_max: 2, ..ServiceLimits::default() }).await;
    let mut client = cluster.client(1, 1).await;
    let watch = v1::WatchRecordsRequest::default;
    let first = client.watch_records(watch()).await.expect("the first");
    let _second = client.watch_records(watch()).await.expect("the second");
    let (name, report) = refusal(client.watch_records(watch()).await);
    assert_eq!(name, "RATE_LIMITED");
    assert_eq!(report.violations[0].subject, "bureau 1");
    assert_eq!(report.number("limit"), Some(2), "{report:?}");
    assert!(report.retry_after.is_some_and(|wait| !wait.is_zero()), "it says when to come again");
    let (_, metrics) = cluster.get("/metrics").await;
    assert!(metrics.contains("muniment_rate_limited_total{bureau=\"1\"} 1"), "{metrics}");

    // The limit affects neither another bureau nor another node.
    cluster.client(2, 1).await.watch_records(watch()).await.expect("another bureau");
    cluster.client(1, 2).await.watch_records(watch()).await.expect("another node");
    drop(first);
    let since = Instant::now();
    while client.watch_records(watch()).await.is_err() {
        assert!(since.elapsed() < Duration::from_secs(60), "its place never comes free");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn submit_streams_are_limited_per_bureau() {
    let limits = ServiceLimits { submit_streams_per_bureau_max: 1, ..ServiceLimits::default() };
    let cluster = Cluster::with(limits).await;
    let mut client = cluster.client(1, 1).await;
    let nothing = || futures::stream::pending::<v1::SubmitStreamRequest>();
    let (first, messages) = futures::channel::mpsc::unbounded();
    let _responses = client.submit_stream(messages).await.expect("the first");
    let (name, report) = refusal(client.submit_stream(nothing()).await);
    assert_eq!((name.as_str(), report.number("limit")), ("RATE_LIMITED", Some(1)), "{report:?}");
    cluster.client(2, 2).await.submit_stream(nothing()).await.expect("another bureau and node");
    drop(first);
    let since = Instant::now();
    while client.submit_stream(nothing()).await.is_err() {
        assert!(since.elapsed() < Duration::from_secs(60), "its place never comes free");
    }
    cluster.stop().await;
}

/// Unacknowledged records take memory, so all streams of all bureaus share one budget.
#[tokio::test(flavor = "multi_thread")]
async fn submit_streams_share_a_byte_budget_and_release_it() {
    let limits = ServiceLimits { submit_streams_bytes_max: 2_000, ..ServiceLimits::default() };
    let cluster = Cluster::with(limits).await;
    let ledger_id = cluster.ledger_id();
    let mut client = cluster.client(1, 1).await;
    for _ in 0..3 {
        // The total exceeds the budget, so it is written only if acknowledged records release their share.
        let message = |position| {
            let v1::SubmitRequest { request_id, record, .. } = submit(&access(&ledger_id, 1));
            let items = vec![v1::StreamItem { request_id, record }];
            v1::SubmitStreamRequest { position, items, ..Default::default() }
        };
        let messages: Vec<_> = (0..20).map(message).collect();
        let mut responses =
            client.submit_stream(futures::stream::iter(messages)).await.expect("it begins").into_inner();
        let mut answered = 0;
        while let Some(response) = responses.message().await.expect("each is written") {
            answered += response.results.len();
        }
        assert_eq!(answered, 20);
    }
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn reads_are_rate_limited_per_bureau() {
    let cluster = Cluster::with(ServiceLimits { reads_per_second: 5, ..ServiceLimits::default() }).await;
    let mut client = cluster.client(1, 1).await;
    let statistics = v1::GetStatisticsRequest::default;
    let mut refused = None;
    for _ in 0..50 {
        if let Err(status) = client.get_statistics(statistics()).await {
            refused = Some(refusal::<()>(Err(status)));
            break;
        }
    }
    let (name, report) = refused.expect("50 reads are more than 5 a second");
    assert_eq!((name.as_str(), report.number("limit")), ("RATE_LIMITED", Some(5)), "{report:?}");
    assert!(report.message.contains("reads per second"), "{report:?}");
    cluster.client(2, 1).await.get_statistics(statistics()).await.expect("another bureau");
    client.submit(submit(&access(&cluster.ledger_id(), 1))).await.expect("writes have rates of their own");
    cluster.stop().await;
}

/// 400 records in a bureau's name, signed with some key.
fn part_of(cluster: &Cluster, bureau: u32, key: &SigningKey) -> SignedPart {
    let ledger_id = cluster.ledger_id();
    let bytes: Vec<Vec<u8>> =
        (0..400).map(|_| record::encode(&access(&ledger_id, bureau)).expect("a valid record")).collect();
    let records: Vec<_> =
        bytes.iter().map(|bytes| SubmittedRecord { blind: Blind([7; 16]), bytes }).collect();
    let id = RequestId(request_id()[..].try_into().expect("16 bytes"));
    let submissions = vec![Submission { request_id: id, count: 400 }];
    let digests = records.iter().map(|one| record_digest(Suite::Blake3, &one.blind, one.bytes));
    let origin = &cluster.founding.origin;
    let mut admission = Admission::sign(Suite::Blake3, origin, key, now(), submissions, digests);
    admission.public_key = admission_key(bureau).public_key().to_bytes();
    // The record count that the forwarding member claims is ignored.
    SignedPart {
        bytes: encode_admission_part(&admission, &records).into(),
        records: 1,
        wait: Wait::Committed,
    }
}

/// Every member sees the others' admissions, and can replay them until their signatures expire.
#[tokio::test(flavor = "multi_thread")]
async fn replaying_a_bureau_s_admission_does_not_use_up_the_rate_of_its_own_node() {
    let rates = RateLimits { records_per_second: 100, ..RateLimits::default() };
    let cluster = Cluster::with_leader_rates(rates).await;
    let [forwarder, signer] = followers(&cluster);
    let part = part_of(&cluster, signer, &admission_key(signer));
    cluster.node(forwarder.into()).submit(part.clone()).await.expect("it is signed by whom it names");
    let again = cluster.node(forwarder.into()).submit(part).await.expect_err("over the rate");
    assert_eq!(again.reason(), Reason::RateLimited);
    for bureau in [signer, forwarder] {
        let mut own = cluster.client(bureau, bureau.into()).await;
        own.submit(submit(&access(&cluster.ledger_id(), bureau))).await.expect("its rate is untouched");
    }
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_member_can_t_use_up_another_bureau_s_rate_with_admissions_in_its_name() {
    let rates = RateLimits { records_per_second: 100, ..RateLimits::default() };
    let cluster = Cluster::with_leader_rates(rates).await;
    let ledger_id = cluster.ledger_id();
    let [forger, victim] = followers(&cluster);
    let part = part_of(&cluster, victim, &admission_key(forger));
    let response = cluster.node(forger.into()).submit(part).await.expect_err("it is forged");
    assert!(matches!(response, SubmitError::NotWritten(_)), "{response}");
    assert_eq!(response.reason(), Reason::BadSignature);
    let mut theirs = cluster.client(victim, victim.into()).await;
    theirs.submit(submit(&access(&ledger_id, victim))).await.expect("it did not pay for the forgery");
    let mut own = cluster.client(forger, forger.into()).await;
    let (name, _) = refusal(own.submit(submit(&access(&ledger_id, forger))).await);
    assert_eq!(name, "RATE_LIMITED", "the carrier paid");
    cluster.stop().await;
}
