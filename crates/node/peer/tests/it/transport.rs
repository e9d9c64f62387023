//! Calls and streams between two nodes.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use bytes::Bytes;
use futures::StreamExt as _;
use harness::relay::Relay;
use muniment_core::NodeId;
use muniment_raft::{Lane, Transport as _, Unreachable};
use tokio::sync::mpsc;

use crate::bench::{Bench, HANG, SILENT, TIMEOUT, eventually};

const ONE: NodeId = NodeId(1);

/// Requests from a channel, and how often they were polled.
fn requests() -> (mpsc::UnboundedSender<Bytes>, futures::stream::BoxStream<'static, Bytes>, Arc<AtomicU64>) {
    let (sender, mut receiver) = mpsc::unbounded_channel();
    let polled = Arc::new(AtomicU64::new(0));
    let counter = Arc::clone(&polled);
    let stream = futures::stream::poll_fn(move |context| {
        counter.fetch_add(1, Ordering::SeqCst);
        receiver.poll_recv(context)
    });
    (sender, stream.boxed(), polled)
}

fn dead_address() -> SocketAddr {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
    listener.local_addr().expect("an address")
}

#[tokio::test]
async fn calls_get_responses_on_both_lanes() {
    let bench = Bench::new();
    let served = bench.serve(1).await;
    let transport = bench.transport(2, &bench.node(2), served.server.address());
    for lane in [Lane::Urgent, Lane::Bulk] {
        let response = transport.call(ONE, lane, Bytes::from_static(b"question")).await;
        assert_eq!(response, Ok(Bytes::from_static(b"\x02question")), "the sender is node 2");
    }
    let large = Bytes::from(vec![7; muniment_peer::MESSAGE_BYTES_MAX - 1]);
    let response = transport.call(ONE, Lane::Bulk, large.clone()).await.expect("4 MiB less one byte");
    assert_eq!(response.slice(1..), large);
    let unanswered = transport.call(ONE, Lane::Urgent, Bytes::from_static(SILENT)).await.unwrap_err();
    assert_eq!(unanswered, Unreachable { to: ONE, reason: "it does not respond".to_owned() });
    let stranger = transport.call(NodeId(9), Lane::Urgent, Bytes::new()).await.unwrap_err();
    assert_eq!(stranger.reason, "it is not a node of this ledger");
    let too_large = Bytes::from(vec![7; muniment_peer::MESSAGE_BYTES_MAX + 1]);
    let refused = transport.call(ONE, Lane::Bulk, too_large).await.unwrap_err();
    assert!(refused.reason.contains("is too large to send"), "{refused}");
}

#[tokio::test]
async fn a_stream_responds_in_order_without_waiting_for_requests() {
    let bench = Bench::new();
    let served = bench.serve(1).await;
    let transport = bench.transport(2, &bench.node(2), served.server.address());
    let (sender, stream, _) = requests();
    for number in 0_u32..200 {
        sender.send(Bytes::copy_from_slice(&number.to_be_bytes())).expect("open");
    }
    let mut responses = transport.stream(ONE, stream);
    for number in 0_u32..200 {
        let response = responses.next().await.expect("an answer").expect("reachable");
        assert_eq!(response[1..], number.to_be_bytes());
    }
    sender.send(Bytes::from_static(b"more")).expect("open");
    assert_eq!(responses.next().await, Some(Ok(Bytes::from_static(b"\x02more"))));
    drop(sender);
    assert_eq!(responses.next().await, None, "all is answered, nothing will come");
}

#[tokio::test]
async fn an_unreachable_peer_costs_one_request_and_no_spinning() {
    let bench = Bench::new();
    let transport = bench.transport(2, &bench.node(2), dead_address());
    let (sender, stream, polled) = requests();
    let mut responses = transport.stream(ONE, stream);
    let waits = tokio::time::timeout(Duration::from_millis(200), responses.next()).await;
    assert!(waits.is_err(), "nothing is dialled before there is a request: {waits:?}");
    assert!(polled.load(Ordering::SeqCst) > 0, "the first request is polled first");
    sender.send(Bytes::from_static(b"first")).expect("open");
    let error = responses.next().await.expect("an error").unwrap_err();
    assert!(error.reason.contains("refused"), "{error}");
    let at_error = polled.load(Ordering::SeqCst);
    assert!(sender.send(Bytes::from_static(b"second")).is_err(), "the requests were dropped with the error");
    assert_eq!(responses.next().await, None, "an error ends the stream");
    assert_eq!(polled.load(Ordering::SeqCst), at_error, "not polled after the error");
}

#[tokio::test]
async fn a_peer_that_vanishes_ends_the_stream_before_more_is_asked_of_the_caller() {
    let bench = Bench::new();
    let served = bench.serve(1).await;
    let transport = bench.transport(2, &bench.node(2), served.server.address());
    let (sender, stream, polled) = requests();
    sender.send(Bytes::from_static(b"first")).expect("open");
    let mut responses = transport.stream(ONE, stream);
    assert!(matches!(responses.next().await, Some(Ok(_))));
    served.server.shutdown(TIMEOUT).await;
    let error = responses.next().await.expect("an error").unwrap_err();
    let at_error = polled.load(Ordering::SeqCst);
    assert!(sender.send(Bytes::from_static(b"second")).is_err(), "dropped: {error}");
    assert_eq!(responses.next().await, None);
    assert_eq!(polled.load(Ordering::SeqCst), at_error);
}

#[tokio::test]
async fn a_restarted_peer_is_dialled_again() {
    let bench = Bench::new();
    let served = bench.serve(1).await;
    let address = served.server.address();
    let transport = bench.transport(2, &bench.node(2), address);
    let ask = || transport.call(ONE, Lane::Urgent, Bytes::from_static(b"?"));
    ask().await.expect("it is there");
    served.server.shutdown(TIMEOUT).await;
    // The first finds the connection that just closed, the second dials, the third must not dial again.
    let since = Instant::now();
    while !ask().await.unwrap_err().reason.contains("waiting to redial after a failure") {
        assert!(since.elapsed() < TIMEOUT, "it dials without a pause");
    }
    let _again = bench.serve_with(1, bench.trust(), |options| options.listen = address).await;
    let since = Instant::now();
    while ask().await.is_err() {
        assert!(since.elapsed() < TIMEOUT, "it is never found again");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

#[tokio::test]
async fn a_peer_that_hangs_meets_a_deadline() {
    let bench = Bench::new();
    let served = bench.serve(1).await;
    let transport = bench.transport_with(2, &bench.node(2), served.server.address(), |options| {
        options.timings.urgent_call = Duration::from_millis(300);
        options.timings.bulk_call = Duration::from_millis(300);
        options.timings.stream_response = Duration::from_millis(300);
    });
    for lane in [Lane::Urgent, Lane::Bulk] {
        let call = transport.call(ONE, lane, Bytes::from_static(HANG));
        let late = tokio::time::timeout(TIMEOUT, call).await.expect("a deadline").unwrap_err();
        assert!(late.reason.contains("300 ms") || late.reason.contains("expired"), "{late}");
    }
    let (sender, stream, _) = requests();
    sender.send(Bytes::from_static(b"first")).expect("open");
    let mut responses = transport.stream(ONE, stream);
    assert!(matches!(responses.next().await, Some(Ok(_))));
    let idle = tokio::time::timeout(Duration::from_millis(1000), responses.next()).await;
    assert!(idle.is_err(), "an idle stream owes nothing: {idle:?}");
    let mut responses = transport.stream(ONE, futures::stream::iter([Bytes::from_static(HANG)]).boxed());
    let late = tokio::time::timeout(TIMEOUT, responses.next()).await.expect("a deadline");
    assert_eq!(late.expect("an error").unwrap_err().reason, "no response within 300 ms");

    // The connection stays open, so the caller's requests must be closed explicitly.
    let (sender, stream, polled) = requests();
    sender.send(Bytes::from_static(HANG)).expect("open");
    let mut responses = transport.stream(ONE, stream);
    let late = responses.next().await.expect("an error");
    let at_error = polled.load(Ordering::SeqCst);
    assert!(sender.send(Bytes::from_static(b"second")).is_err(), "dropped before the error: {late:?}");
    assert_eq!(responses.next().await, None);
    assert_eq!(polled.load(Ordering::SeqCst), at_error);
}

#[tokio::test]
async fn small_messages_are_not_delayed() {
    let bench = Bench::new();
    let served = bench.serve(1).await;
    let transport = bench.transport(2, &bench.node(2), served.server.address());
    let ask = || transport.call(ONE, Lane::Urgent, Bytes::from_static(b"?"));
    ask().await.expect("connected");
    let since = Instant::now();
    for _ in 0..100 {
        ask().await.expect("reachable");
    }
    // With Nagle's algorithm on either side, each call would take 40 ms or more.
    assert!(since.elapsed() < Duration::from_secs(3), "{:?} for 100 calls", since.elapsed());
}

#[tokio::test]
async fn a_dead_link_is_noticed_and_replaced() {
    let bench = Bench::new();
    let served = bench.serve(1).await;
    let link = Relay::open(served.server.address().to_string()).await;
    let transport = bench.transport_with(2, &bench.node(2), link.address, |options| {
        // Leave only the pings to detect the failure.
        options.timings.stream_response = Duration::from_secs(600);
        options.timings.bulk_call = Duration::from_secs(600);
    });
    let (sender, stream, _) = requests();
    sender.send(Bytes::from_static(b"first")).expect("open");
    let mut responses = transport.stream(ONE, stream);
    assert!(matches!(responses.next().await, Some(Ok(_))));
    link.silence();
    let noticed = tokio::time::timeout(Duration::from_secs(15), responses.next()).await;
    assert!(matches!(noticed, Ok(Some(Err(_)))), "{noticed:?}");
    let since = Instant::now();
    while transport.call(ONE, Lane::Bulk, Bytes::from_static(b"?")).await.is_err() {
        assert!(since.elapsed() < TIMEOUT, "it is never dialled again");
    }
}

#[tokio::test]
async fn shutdown_has_a_deadline_of_its_own_and_frees_the_port() {
    let bench = Bench::new();
    let served = bench.serve(1).await;
    let address = served.server.address();
    let transport = bench.transport(2, &bench.node(2), address);
    let hanging = tokio::spawn(transport.call(ONE, Lane::Bulk, Bytes::from_static(HANG)));
    let echo = Arc::clone(&served.echo);
    eventually("the call arrives", || echo.seen.load(Ordering::SeqCst) == 1).await;
    let since = Instant::now();
    served.server.shutdown(Duration::from_millis(300)).await;
    assert!(since.elapsed() < Duration::from_secs(5), "a hanging call holds nothing up");
    let cut = tokio::time::timeout(Duration::from_secs(5), hanging).await.expect("the call is cut");
    assert!(cut.expect("a task").is_err());
    std::net::TcpListener::bind(address).expect("the port is free");
}

#[tokio::test]
async fn the_port_is_closed_while_calls_still_finish() {
    let bench = Bench::new();
    let served = bench.serve(1).await;
    let address = served.server.address();
    let transport = bench.transport(2, &bench.node(2), address);
    let hanging = tokio::spawn(transport.call(ONE, Lane::Bulk, Bytes::from_static(HANG)));
    let echo = Arc::clone(&served.echo);
    eventually("the call arrives", || echo.seen.load(Ordering::SeqCst) == 1).await;
    let draining = tokio::spawn(served.server.shutdown(TIMEOUT));
    eventually("nobody new is let in", || std::net::TcpStream::connect(address).is_err()).await;
    assert!(!draining.is_finished() && !hanging.is_finished(), "the call is still waited for");
    hanging.abort();
    tokio::time::timeout(Duration::from_secs(10), draining).await.expect("it ends").expect("a task");
}

#[tokio::test]
async fn a_full_queue_refuses_at_once() {
    let bench = Bench::new();
    let served = bench.serve_with(1, bench.trust(), |options| options.lanes.calls_max = 1).await;
    let transport = bench.transport(2, &bench.node(2), served.server.address());
    let hanging = tokio::spawn(transport.call(ONE, Lane::Bulk, Bytes::from_static(HANG)));
    let echo = Arc::clone(&served.echo);
    eventually("the call arrives", || echo.seen.load(Ordering::SeqCst) == 1).await;
    let full = transport.call(ONE, Lane::Bulk, Bytes::from_static(b"?")).await.unwrap_err();
    assert!(full.reason.contains("queue of the Bulk lane is full"), "{full}");
    transport.call(ONE, Lane::Urgent, Bytes::from_static(b"?")).await.expect("the other lane is free");
    hanging.abort();
    let since = Instant::now();
    while transport.call(ONE, Lane::Bulk, Bytes::from_static(b"?")).await.is_err() {
        assert!(since.elapsed() < TIMEOUT, "a cancelled call gives its place back");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}
