//! Listing, watching, statistics and access checks.

use std::time::Duration;

use muniment_core::v1::record::Body;
use muniment_core::{Flag, v1 as records};
use muniment_proto::v1;
use muniment_raft::AlarmCode;
use tonic::Code;

use crate::cluster::{Cluster, Ledger};
use crate::synthetic::{COMPANY, access, batch, impossible, of, reason, refusal, submit};

async fn write(client: &mut Ledger, records: &[records::Record]) {
    let request = v1::SubmitBatchRequest { wait_for: v1::Level::Cosigned.into(), ..batch(records) };
    client.submit_batch(request).await.expect("it is written");
}

/// All pages of a list, each read from another member.
async fn pages(cluster: &Cluster, request: v1::ListRecordsRequest) -> Vec<v1::StoredRecord> {
    let (mut records, mut request, mut member) = (Vec::new(), request, 0);
    loop {
        member = member % 3 + 1;
        let mut client = cluster.client(1, member).await;
        let page = client.list_records(request.clone()).await.expect("a page").into_inner();
        records.extend(page.records);
        if page.next_page_token.is_empty() {
            return records;
        }
        request.page_token = page.next_page_token;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn paging_continues_at_any_member_with_the_first_page_s_size() {
    let cluster = Cluster::start().await;
    let ledger_id = cluster.ledger_id();
    let mut client = cluster.client(1, 1).await;
    write(&mut client, &(0..25).map(|_| access(&ledger_id, 1)).collect::<Vec<_>>()).await;
    let mut other = cluster.client(2, 2).await;
    write(&mut other, &[access(&ledger_id, 2), access(&ledger_id, 2)]).await;
    let request = v1::ListRecordsRequest { page_size: 10, ..v1::ListRecordsRequest::default() };
    let first = client.list_records(request.clone()).await.expect("a page").into_inner();
    assert_eq!((first.records.len(), first.pinned_size), (10, 27));
    write(&mut client, &[access(&ledger_id, 1)]).await;
    let next = v1::ListRecordsRequest { page_token: first.next_page_token.clone(), ..request.clone() };
    let rest = pages(&cluster, next.clone()).await;
    let leaves: Vec<u64> = first.records.iter().chain(&rest).map(|record| record.leaf_index).collect();
    assert_eq!(leaves, (0..27).collect::<Vec<_>>(), "what came later is on no page");
    assert_eq!(first.records.iter().chain(&rest).filter(|record| record.withheld).count(), 2);

    let filter = v1::RecordFilter { submitter: Some(2), ..v1::RecordFilter::default() };
    let of_two = v1::ListRecordsRequest { filter: Some(filter), ..request.clone() };
    assert_eq!(pages(&cluster, of_two).await.len(), 2);
    let flags_any = 1 << Flag::A01.bit();
    let filter = v1::RecordFilter { flags_any, kinds: vec![48], ..v1::RecordFilter::default() };
    let flagged = v1::ListRecordsRequest { filter: Some(filter), from_leaf: 20, ..request.clone() };
    assert_eq!(pages(&cluster, flagged).await.len(), 8);
    let last = rest.last().expect("it has some").accepted_at_ms;
    let filter = v1::RecordFilter { accepted_from_ms: last + 1, ..v1::RecordFilter::default() };
    let later = v1::ListRecordsRequest { filter: Some(filter), ..request.clone() };
    assert!(pages(&cluster, later).await.len() <= 1, "only what was written last");

    let bad = [
        v1::ListRecordsRequest { page_size: -1, ..request.clone() },
        v1::ListRecordsRequest { page_token: "nonsense".to_owned(), ..request.clone() },
        v1::ListRecordsRequest { from_leaf: 1, ..next },
        v1::ListRecordsRequest { from_leaf: 5, until_leaf: 5, ..request.clone() },
    ];
    for request in bad {
        assert_eq!(reason(client.list_records(request.clone()).await), "INVALID_REQUEST", "{request:?}");
    }
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn pages_that_end_by_count_or_by_size_have_each_record_as_it_is_read_alone() {
    let cluster = Cluster::start().await;
    let ledger_id = cluster.ledger_id();
    let mut client = cluster.client(1, 1).await;
    let large = |_| {
        let mut record = access(&ledger_id, 1);
        let Some(Body::AccessExecuted(access)) = &mut record.body else { unreachable!("it is an access") };
        access.items = (0..60).map(|item| format!("item-{item:02}-{}", "x".repeat(50))).collect();
        record
    };

    // Two retention classes, withheld records, and then more than a page's bytes.
    write(&mut client, &grant_records(&ledger_id)).await;
    write(&mut client, &(0..20).map(|_| access(&ledger_id, 1)).collect::<Vec<_>>()).await;
    write(&mut cluster.client(2, 2).await, &[access(&ledger_id, 2), access(&ledger_id, 2)]).await;
    for _ in 0..2 {
        write(&mut client, &(0..170).map(large).collect::<Vec<_>>()).await;
    }

    let mut alone = Vec::new();
    for leaf in 0..364 {
        let name = Some(v1::get_record_request::Name::LeafIndex(leaf));
        let request = v1::GetRecordRequest { name, ..v1::GetRecordRequest::default() };
        alone.extend(client.get_record(request).await.expect("it exists").into_inner().record);
    }

    let all = v1::ListRecordsRequest { page_size: 1_000, ..v1::ListRecordsRequest::default() };
    let first = client.list_records(all.clone()).await.expect("a page").into_inner().records;
    let bytes: usize = first.iter().map(prost::Message::encoded_len).sum();
    let next_bytes = prost::Message::encoded_len(&alone[first.len()]);
    assert!((bytes..bytes + next_bytes).contains(&(1024 * 1024)), "{bytes} bytes");

    for page_size in [7, 150, 1_000] {
        let listed = pages(&cluster, v1::ListRecordsRequest { page_size, ..all.clone() }).await;
        assert!(listed == alone, "pages of {page_size}");
    }
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_list_s_first_page_needs_a_majority() {
    let mut cluster = Cluster::start().await;
    let ledger_id = cluster.ledger_id();
    let mut client = cluster.client(1, 1).await;
    write(&mut client, &[access(&ledger_id, 1), access(&ledger_id, 1)]).await;
    let request = v1::ListRecordsRequest { page_size: 1, ..v1::ListRecordsRequest::default() };
    let first = client.list_records(request.clone()).await.expect("a page").into_inner();

    cluster.stop_member(2).await;
    cluster.stop_member(3).await;

    let next = v1::ListRecordsRequest { page_token: first.next_page_token, ..request };
    let second = client.list_records(next.clone()).await.expect("a page").into_inner();
    assert_eq!((second.records[0].leaf_index, second.pinned_size), (1, 2));
    assert!(second.proof.is_some());

    cluster.node(1).lifecycle().halt(AlarmCode::TreeDiverged, "a test halts it".to_owned());
    assert_eq!(client.list_records(next).await.expect_err("it has halted").code(), Code::Unavailable);
    cluster.stop().await;
}

#[cfg(target_os = "linux")]
#[tokio::test(flavor = "multi_thread")]
#[expect(clippy::print_stdout, reason = "a skipped test says so")]
async fn a_list_reads_adjacent_leaves_together() {
    const RECORDS: usize = 1_500;
    if std::env::var_os("NEXTEST").is_none() {
        println!("SKIPPED: it counts the reads of its process, so it needs nextest");
        return;
    }
    let read_calls = || {
        let counts = std::fs::read_to_string("/proc/self/io").expect("Linux has it");
        let calls = counts.lines().find_map(|line| line.strip_prefix("syscr: "));
        calls.and_then(|calls| calls.parse::<usize>().ok()).expect("it is a number")
    };

    let cluster = Cluster::start().await;
    let ledger_id = cluster.ledger_id();
    let mut client = cluster.client(1, 1).await;
    write(&mut client, &(0..RECORDS).map(|_| access(&ledger_id, 1)).collect::<Vec<_>>()).await;

    let before = read_calls();
    let request = v1::ListRecordsRequest { page_size: 1_000, ..v1::ListRecordsRequest::default() };
    assert_eq!(pages(&cluster, request).await.len(), RECORDS);

    // A leaf that is read alone takes four.
    let calls = read_calls() - before;
    assert!(calls < RECORDS, "{calls} read calls");
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_watch_delivers_every_sealed_leaf_once_and_resumes_at_another_member() {
    let mut cluster = Cluster::start().await;
    let ledger_id = cluster.ledger_id();
    let mut client = cluster.client(1, 1).await;
    write(&mut client, &(0..3).map(|_| access(&ledger_id, 1)).collect::<Vec<_>>()).await;
    let watch = |from_leaf| v1::WatchRecordsRequest { from_leaf, ..v1::WatchRecordsRequest::default() };
    let mut messages = client.watch_records(watch(1)).await.expect("it begins").into_inner();
    let (mut seen, mut next) = (Vec::new(), 1);
    while next < 3 {
        let message = messages.message().await.expect("it goes on").expect("it goes on");
        assert!(message.next_leaf >= next && message.sealed_size >= message.next_leaf);
        next = message.next_leaf;
        seen.extend(message.records.iter().map(|record| record.leaf_index));
    }
    write(&mut client, &[access(&ledger_id, 1)]).await;
    while next < 4 {
        let message = messages.message().await.expect("it goes on").expect("it goes on");
        next = message.next_leaf;
        seen.extend(message.records.iter().map(|record| record.leaf_index));
    }
    assert_eq!(seen, [1, 2, 3]);
    // A stopping server ends the watch with an error, and the watch resumes at another member.
    let stopping = tokio::spawn(async move {
        cluster.stop_member(1).await;
        cluster
    });
    let end = loop {
        match messages.message().await {
            Ok(Some(message)) => next = message.next_leaf,
            Ok(None) => panic!("a watch has no end"),
            Err(status) => break status,
        }
    };
    assert_eq!(end.code(), Code::Unavailable, "{end:?}");
    let cluster = stopping.await.expect("it stops");
    let mut other = cluster.client(1, 2).await;
    let mut messages = other.watch_records(watch(next)).await.expect("it begins").into_inner();
    let message = messages.message().await.expect("it goes on").expect("progress at once");
    assert_eq!((message.records.len(), message.next_leaf), (0, 4));
    let (name, report) = refusal(other.watch_records(watch(5_000)).await.map(|_| ()));
    assert_eq!((name.as_str(), report.number("tree_size")), ("RESUME_POINT_UNAVAILABLE", Some(4)));
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_watch_that_is_not_read_is_cut_off_and_holds_little() {
    let limits = muniment_service::ServiceLimits {
        slow_reader: Duration::from_millis(300),
        ..muniment_service::ServiceLimits::default()
    };
    let cluster = Cluster::with(limits).await;
    let ledger_id = cluster.ledger_id();
    let mut client = cluster.client(1, 1).await;
    let large = |_| {
        let mut record = access(&ledger_id, 1);
        record.references = (0..60).map(|n| n * 1_000_000_007).collect();
        record
    };
    for _ in 0..10 {
        write(&mut client, &(0..1_500).map(large).collect::<Vec<_>>()).await;
    }
    let request = v1::WatchRecordsRequest::default();
    let mut messages = client.watch_records(request).await.expect("it begins").into_inner();
    // Only HTTP/2's windows and one message on the server are buffered for a client that does not read.
    let cut_off = tokio::time::Instant::now() + Duration::from_secs(2);
    tokio::time::sleep_until(cut_off).await;
    let (mut next, mut bytes) = (0, 0);
    let end = loop {
        match messages.message().await {
            Ok(Some(message)) => {
                bytes += prost::Message::encoded_len(&message);
                next = message.next_leaf;
            }
            Ok(None) => panic!("a watch has no end"),
            Err(status) => break status,
        }
    };
    assert!(next < 15_000, "it was not all of it");
    assert!(bytes < 8 * 1024 * 1024, "{bytes} bytes");
    let (name, report) = refusal::<()>(Err(end));
    assert_eq!(name, "SLOW_READER");
    assert!(report.number("next_leaf").is_some_and(|leaf| leaf >= next), "{report:?}");
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn counts_add_up_to_the_tree() {
    let cluster = Cluster::start().await;
    let ledger_id = cluster.ledger_id();
    let mut client = cluster.client(1, 1).await;
    write(&mut client, &[access(&ledger_id, 1), impossible(&ledger_id, 1), access(&ledger_id, 1)]).await;
    let mut other = cluster.client(2, 2).await;
    write(&mut other, &[access(&ledger_id, 2)]).await;
    for member in 1..=3 {
        let mut client = cluster.client(3, member).await;
        let request = v1::GetStatisticsRequest { stale_ok: None };
        let counts = client.get_statistics(request).await.expect("counted").into_inner();
        assert_eq!(counts.header.expect("it has one").tree_size, 3);
        assert_eq!(counts.by_kind, [v1::KindCount { kind: 48, count: 3 }]);
        assert_eq!(counts.by_flag, [v1::FlagCount { flag: v1::Flag::A01.into(), count: 3 }]);
        let days = counts.by_day.iter().map(|day| (day.day_ms % 86_400_000, day.count, day.flagged));
        assert_eq!(days.reduce(|a, b| (a.0 + b.0, a.1 + b.1, a.2 + b.2)), Some((0, 3, 3)));
        let of = |submitter, count| v1::SubmitterCount { submitter, count };
        assert_eq!((counts.by_submitter, counts.flagged), (vec![of(1, 2), of(2, 1)], 3));
    }
    cluster.stop().await;
}

pub(crate) fn grant_records(ledger_id: &muniment_core::LedgerId) -> [records::Record; 2] {
    let entry = records::CataloguePublished {
        data_set: "catalogue:307009001/15".to_owned(),
        provider: "bureau:hefei".to_owned(),
        title: "Register".to_owned(),
        share_class: records::ShareClass::Conditional.into(),
        version: 1,
        ..records::CataloguePublished::default()
    };
    let grant = records::AuthorisationGranted {
        grantor: "bureau:hefei".to_owned(),
        grantee: "bureau:bozhou".to_owned(),
        data_sets: vec!["catalogue:307009001/15".to_owned()],
        legal_basis: "Article 7".to_owned(),
        valid: Some(records::Period { from_ms: 0, to_ms: 0 }),
        ..records::AuthorisationGranted::default()
    };
    [of(ledger_id, 1, Body::CataloguePublished(entry)), of(ledger_id, 1, Body::AuthorisationGranted(grant))]
}

#[tokio::test(flavor = "multi_thread")]
async fn check_access_predicts_the_flags_of_the_recorded_access() {
    let cluster = Cluster::start().await;
    let ledger_id = cluster.ledger_id();
    let mut client = cluster.client(1, 1).await;
    for record in grant_records(&ledger_id) {
        let result = client.submit(submit(&record)).await;
        result.unwrap_or_else(|error| panic!("{record:?}: {error:?}"));
    }
    let access_by = |consumer: &str, authorisation: Option<u64>| records::AccessExecuted {
        side: records::Side::Consumer.into(),
        provider: "bureau:hefei".to_owned(),
        consumer: consumer.to_owned(),
        data_set: "catalogue:307009001/15".to_owned(),
        authorisation: authorisation.map(|index| records::Leaf { index }),
        ..records::AccessExecuted::default()
    };
    let mut consumer = cluster.client(2, 2).await;
    let cases = [
        ("bureau:bozhou", Some(1), vec![]),
        (COMPANY, Some(1), vec![v1::Flag::A07]),
        ("bureau:bozhou", None, vec![v1::Flag::A01]),
        ("bureau:bozhou", Some(0), vec![v1::Flag::A02]),
    ];
    for (who, leaf, flags) in cases {
        let body = access_by(who, leaf);
        let expected: Vec<i32> = flags.iter().map(|flag| i32::from(*flag)).collect();
        let request = v1::CheckAccessRequest {
            access: Some(v1::check_access_request::Access::AccessExecuted(body.clone())),
            ..v1::CheckAccessRequest::default()
        };
        let before = consumer.check_access(request).await.expect("it is judged").into_inner();
        assert_eq!(before.verdict.expect("a verdict").flags, expected, "{who} {leaf:?}");
        let body = records::AccessExecuted { exchange: format!("x{who}{leaf:?}"), ..body };
        let record = of(&ledger_id, 2, Body::AccessExecuted(body));
        let after = consumer.submit(submit(&record)).await.expect("facts are taken").into_inner();
        let after = after.submitted.and_then(|submitted| submitted.verdict).expect("judged");
        assert_eq!(after.flags, expected, "{who} {leaf:?}");
    }
    assert_eq!(reason(consumer.check_access(v1::CheckAccessRequest::default()).await), "INVALID_REQUEST");

    let get = |leaf_index| v1::GetAuthorisationRequest { leaf_index, ..Default::default() };
    let state = consumer.get_authorisation(get(1)).await.expect("a party").into_inner();
    let state = state.authorisation.expect("it is there");
    assert_eq!((state.grantee.as_str(), state.versions.len()), ("bureau:bozhou", 1));
    let beyond = v1::GetAuthorisationRequest { page_size: 1, first_version: 1, ..get(1) };
    let beyond = consumer.get_authorisation(beyond).await.expect("a party").into_inner();
    assert!(beyond.authorisation.is_some_and(|state| state.versions.is_empty()) && beyond.next_version == 0);
    assert_eq!(reason(consumer.get_authorisation(get(0)).await), "NOT_FOUND");
    let mut stranger = cluster.client(3, 3).await;
    assert_eq!(reason(stranger.get_authorisation(get(1)).await), "NOT_PERMITTED");
    // Otherwise anyone could learn the authorisation's terms from repeated checks.
    for consumer in ["bureau:bozhou", "bureau:wuhu"] {
        let access = v1::check_access_request::Access::AccessExecuted(access_by(consumer, Some(1)));
        let guess = v1::CheckAccessRequest { access: Some(access), ..v1::CheckAccessRequest::default() };
        assert_eq!(reason(stranger.check_access(guess).await), "NOT_PERMITTED", "{consumer}");
    }
    cluster.stop().await;
}
