//! Limits, freshness, probes and reflection.

use std::time::{Duration, Instant};

use bytes::Bytes;
use muniment_proto::v1;
use muniment_raft::RateLimits;
use muniment_service::ServiceLimits;
use tonic::Code;
use tonic_reflection::pb::v1::ServerReflectionRequest;
use tonic_reflection::pb::v1::server_reflection_client::ServerReflectionClient;
use tonic_reflection::pb::v1::server_reflection_request::MessageRequest;
use tonic_reflection::pb::v1::server_reflection_response::MessageResponse;
use tonic_reflection::pb::v1alpha;

use crate::cluster::Cluster;
use crate::synthetic::{access, batch, reason, refusal, request_id, submit};

fn malformed() -> v1::SubmitRequest {
    let record = Bytes::from_static(b"no record");
    let record = v1::NewRecord { blind: Bytes::from_static(&[7; 16]), record };
    v1::SubmitRequest { request_id: request_id(), record: Some(record), ..Default::default() }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_flooding_bureau_is_rate_limited_and_the_others_are_not() {
    let rates = RateLimits { records_per_second: 100, ..RateLimits::default() };
    let cluster = Cluster::with(ServiceLimits { rates, ..ServiceLimits::default() }).await;
    let ledger_id = cluster.ledger_id();
    let mut client = cluster.client(1, 1).await;
    let flood: Vec<_> = (0..800).map(|_| access(&ledger_id, 1)).collect();
    client.submit_batch(batch(&flood)).await.expect("a full bucket lets it pass once");
    let (name, report) = refusal(client.submit(submit(&access(&ledger_id, 1))).await);
    assert_eq!(name, "RATE_LIMITED");
    assert_eq!(report.violations[0].subject, "bureau 1");
    assert!(report.retry_after.is_some_and(|wait| wait > Duration::from_secs(2)), "{report:?}");

    // It is refused cheaply, before decoding, and with a delay, so that immediate retries gain nothing.
    let since = Instant::now();
    let name = reason(client.submit(malformed()).await);
    assert_eq!(name, "RATE_LIMITED");
    assert!(since.elapsed() >= Duration::from_millis(500), "answered after {:?}", since.elapsed());

    let mut other = cluster.client(2, 2).await;
    other.submit(submit(&access(&ledger_id, 2))).await.expect("another bureau");
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stream_message_is_charged_before_it_is_decoded() {
    let rates = RateLimits { records_per_second: 100, ..RateLimits::default() };
    let cluster = Cluster::with(ServiceLimits { rates, ..ServiceLimits::default() }).await;
    let mut client = cluster.client(1, 1).await;
    let v1::SubmitRequest { request_id, record, .. } = malformed();
    let items = vec![v1::StreamItem { request_id, record }; 400];
    let message = v1::SubmitStreamRequest { items, ..Default::default() };
    let responses = client.submit_stream(futures::stream::iter([message])).await.expect("it begins");
    assert_eq!(reason(responses.into_inner().message().await), "INVALID_RECORD");
    let valid = submit(&access(&cluster.ledger_id(), 1));
    assert_eq!(reason(client.submit(valid).await), "RATE_LIMITED", "400 records were paid for");
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn without_a_majority_a_node_serves_only_stale_reads() {
    let mut cluster = Cluster::start().await;
    let ledger_id = cluster.ledger_id();
    let mut client = cluster.client(1, 1).await;
    client.submit(submit(&access(&ledger_id, 1))).await.expect("it is written");
    let list = |stale_ok| {
        let mut request = tonic::Request::new(v1::ListRecordsRequest { stale_ok, ..Default::default() });
        request.set_timeout(Duration::from_secs(2));
        request
    };
    let within = |max_lag_ms| Some(v1::StaleOk { max_lag_ms });
    client.list_records(list(None)).await.expect("a majority is there");
    client.list_records(list(within(60_000))).await.expect("it was current a moment ago");
    cluster.stop_member(2).await;
    cluster.stop_member(3).await;
    assert_eq!(reason(client.list_records(list(None)).await), "NO_QUORUM");
    assert_eq!(reason(client.list_records(list(within(1))).await), "MEMBER_NOT_CAUGHT_UP");
    let page = client.list_records(list(within(0))).await.expect("any copy will do").into_inner();
    assert_eq!(page.records.len(), 1);
    client.list_records(list(within(60_000))).await.expect("it was current less than a minute ago");
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn probes_say_what_is_wrong_and_metrics_count_calls_and_refusals() {
    let cluster = Cluster::start().await;
    let ledger_id = cluster.ledger_id();
    let mut client = cluster.client(1, 1).await;
    client.submit(submit(&access(&ledger_id, 1))).await.expect("it is written");
    assert_eq!(reason(client.submit(submit(&access(&ledger_id, 2))).await), "NOT_PERMITTED");
    let deadline = tokio::time::Instant::now() + Duration::from_secs(5);
    while cluster.get("/readyz").await.0 != 200 {
        assert!(tokio::time::Instant::now() < deadline, "it is ready");
    }
    assert_eq!(cluster.get("/livez").await.0, 200);
    let (_, verbose) = cluster.get("/readyz?verbose").await;
    assert!(verbose.contains("[+]running ok") && verbose.contains("[+]lag ok"), "{verbose}");
    assert_eq!(cluster.get("/nothing").await.0, 404);
    let (_, metrics) = cluster.get("/metrics").await;
    let submits = "grpc_server_handled_total{grpc_service=\"muniment.v1.LedgerService\",grpc_method=\"Submit\",\
                   grpc_code=\"PermissionDenied\"} 1";
    for expected in [submits, "muniment_tree_size", "muniment_lookup_size", "# EOF"] {
        assert!(metrics.contains(expected), "{expected}: {metrics}");
    }
    cluster.members[&1].server.drain();
    let (code, response) = cluster.get("/readyz").await;
    assert!(code == 503 && response.contains("[-]draining failed"), "{response}");
    assert_eq!(cluster.get("/livez").await.0, 200, "it lives on");
    cluster.node(1).guard("a task", async { panic!("as planted") }).await;
    let (code, response) = cluster.get("/livez").await;
    assert!(code == 503 && response.contains("a task panicked: as planted"), "{response}");
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn both_reflections_know_the_services_and_the_messages_of_errors() {
    let cluster = Cluster::start().await;
    let credentials = cluster.authorities[0].issue(muniment_peer::tls::Role::Client, "grpcurl");
    let channel = cluster.channel(credentials, 1).await.expect("it connects");
    for symbol in ["muniment.v1.LedgerService", "grpc.health.v1.Health", "google.rpc.ErrorInfo"] {
        let request = ServerReflectionRequest {
            host: String::new(),
            message_request: Some(MessageRequest::FileContainingSymbol(symbol.to_owned())),
        };
        let mut client = ServerReflectionClient::new(channel.clone());
        let responses = client.server_reflection_info(futures::stream::iter([request])).await;
        let response =
            responses.expect("it answers").into_inner().message().await.expect("one").expect("one");
        let found = response.message_response;
        assert!(matches!(found, Some(MessageResponse::FileDescriptorResponse(_))), "{symbol}: {found:?}");
    }
    let request = v1alpha::ServerReflectionRequest {
        host: String::new(),
        message_request: Some(
            v1alpha::server_reflection_request::MessageRequest::ListServices(String::new()),
        ),
    };
    let mut client = v1alpha::server_reflection_client::ServerReflectionClient::new(channel.clone());
    let responses = client.server_reflection_info(futures::stream::iter([request])).await;
    let response = responses.expect("it answers").into_inner().message().await.expect("one").expect("one");
    let text = format!("{:?}", response.message_response);
    assert!(text.contains("muniment.v1.LedgerService"), "{text}");
    assert!(!text.contains("muniment.peer"), "peers have their own port: {text}");

    let mut anything = tonic::client::Grpc::new(channel);
    anything.ready().await.expect("it is connected");
    let codec = tonic_prost::ProstCodec::<v1::GetCheckpointRequest, v1::GetCheckpointResponse>::default();
    let path = http::uri::PathAndQuery::from_static("/muniment.v1.LedgerService/DropEverything");
    let request = tonic::Request::new(v1::GetCheckpointRequest::default());
    let status = anything.unary(request, path, codec).await.expect_err("there is no such method");
    assert_eq!(status.code(), Code::Unimplemented);
    cluster.stop().await;
}
