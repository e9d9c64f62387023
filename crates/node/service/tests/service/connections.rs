//! Limits on the public port: per connection, per bureau and in total.

use std::sync::Arc;
use std::time::{Duration, Instant};

use muniment_peer::tls::{AcceptOptions, Role};
use muniment_proto::v1;
use muniment_proto::v1::ledger_service_client::LedgerServiceClient;
use muniment_service::ServiceLimits;
use tokio::time::timeout;
use tonic::Request;
use tonic::metadata::MetadataValue;

use crate::cluster::Cluster;
use crate::frames::{ENHANCE_YOUR_CALM, Frame, GOAWAY, RST_STREAM, RawConnection, WINDOW_UPDATE};
use crate::synthetic::{access, submit};

/// Nothing on loopback takes longer, however busy the machine is.
const TIMEOUT: Duration = Duration::from_secs(60);

/// A raw HTTP/2 connection from bureau 1 to member 1.
async fn raw(cluster: &Cluster) -> RawConnection {
    RawConnection::begin(cluster.dial(cluster.authorities[0].issue(Role::Client, "raw"), 1).await).await
}

/// The code of the GOAWAY with which a connection ends.
async fn goaway_code(raw: &mut RawConnection) -> Option<u32> {
    let frames = timeout(TIMEOUT, raw.rest()).await.expect("it ends");
    frames.iter().filter_map(Frame::error_code).next_back()
}

async fn closed_count(cluster: &Cluster, reason: &str) -> u64 {
    let (_, metrics) = cluster.get("/metrics").await;
    let name = format!("muniment_connections_closed_total{{reason=\"{reason}\"}} ");
    let line = metrics.lines().find_map(|line| line.strip_prefix(&name));
    line.and_then(|count| count.parse().ok()).unwrap_or_else(|| panic!("{name}: {metrics}"))
}

#[tokio::test(flavor = "multi_thread")]
async fn the_connection_limit_applies_per_bureau() {
    let accept = AcceptOptions { connections_per_bureau_max: 2, ..AcceptOptions::default() };
    let cluster = Cluster::with_accept(ServiceLimits::default(), accept).await;
    let ledger_id = cluster.ledger_id();
    let (mut first, mut second) = (raw(&cluster).await, raw(&cluster).await);
    // Wait until both are accepted, or the third could take the second's slot.
    for admitted in [&mut first, &mut second] {
        assert!(timeout(TIMEOUT, admitted.next()).await.expect("its settings come").is_some());
    }
    let mut third = raw(&cluster).await;
    let rest = timeout(TIMEOUT, third.rest()).await.expect("it is closed");
    assert!(rest.is_empty(), "not a frame: nothing of it can have been read: {rest:?}");
    let counted = async { while closed_count(&cluster, "bureau").await != 1 {} };
    timeout(TIMEOUT, counted).await.expect("it is counted");
    let mut other = cluster.client(2, 2).await;
    other.submit(submit(&access(&ledger_id, 2))).await.expect("another bureau, another member");
    let mut here = cluster.admin(2, 1).await;
    here.get_status(muniment_proto::admin::v1::GetStatusRequest::default())
        .await
        .expect("another bureau, here");
    let mut own = cluster.admin(1, 1).await;
    own.get_status(muniment_proto::admin::v1::GetStatusRequest::default()).await.expect("its administrator");
    drop(first);
    let mut again = raw(&cluster).await;
    assert!(timeout(TIMEOUT, again.next()).await.expect("a place came free").is_some());
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lingering_connection_over_the_limit_does_not_block_other_handshakes() {
    let accept =
        AcceptOptions { connections_per_bureau_max: 1, handshakes_max: 1, ..AcceptOptions::default() };
    let cluster = Cluster::with_accept(ServiceLimits::default(), accept).await;
    let mut first = raw(&cluster).await;
    assert!(timeout(TIMEOUT, first.next()).await.expect("its settings come").is_some());
    let mut over = raw(&cluster).await;
    assert!(timeout(TIMEOUT, over.rest()).await.expect("it is told").is_empty());
    let other = cluster.authorities[1].issue(Role::Client, "other");
    let mut other = RawConnection::begin(cluster.dial(other, 1).await).await;
    assert!(timeout(TIMEOUT, other.next()).await.expect("its settings come").is_some());
    drop((first, over));
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn http_2_violations_close_only_their_own_connection() {
    let cluster = Cluster::start().await;
    let ledger_id = cluster.ledger_id();
    let mut bystander = cluster.client(1, 1).await;
    bystander.submit(submit(&access(&ledger_id, 1))).await.expect("it is written");
    let calls = |count: u32| (0..count).map(|number| 2 * number + 1);

    // Rapid reset: each call is cancelled before the server accepts it. Resets up to the limit are tolerated.
    let cancel = 8_u32.to_be_bytes();
    let cancelled_calls = |count| -> Vec<Frame> {
        calls(count)
            .flat_map(|stream| [Frame::call(stream), Frame::new(RST_STREAM, stream, &cancel)])
            .collect()
    };
    let mut resetting = raw(&cluster).await;
    resetting.send(&cancelled_calls(200)).await;
    assert_eq!(goaway_code(&mut resetting).await, Some(ENHANCE_YOUR_CALM), "rapid reset");
    let mut hasty = raw(&cluster).await;
    let last = 2 * 64 + 1;
    hasty.send(&[cancelled_calls(64), vec![Frame::call(last)]].concat()).await;
    let answered = async {
        while let Some(frame) = hasty.next().await {
            if frame.stream == last || frame.kind == GOAWAY {
                return Some((frame.stream, frame.kind == GOAWAY));
            }
        }
        None
    };
    assert_eq!(
        timeout(TIMEOUT, answered).await.expect("it is answered"),
        Some((last, false)),
        "64 are borne"
    );

    // Force the server to reset streams: a window over 2^31-1 is a stream error (RFC 9113 6.9.1).
    let too_wide = (u32::MAX >> 1).to_be_bytes();
    let mut breaching = raw(&cluster).await;
    let sending = async {
        for stream in calls(200) {
            breaching.send(&[Frame::call(stream), Frame::new(WINDOW_UPDATE, stream, &too_wide)]).await;
            while let Some(frame) = breaching.next().await {
                if frame.kind == RST_STREAM && frame.stream == stream {
                    break;
                }
                if frame.kind == GOAWAY {
                    return frame.error_code().map(|code| (stream, code));
                }
            }
        }
        None
    };
    let ended = timeout(TIMEOUT, sending).await.expect("it ends");
    assert!(
        matches!(ended, Some((100..=140, ENHANCE_YOUR_CALM))),
        "64 errors of streams are borne: {ended:?}"
    );
    bystander.submit(submit(&access(&ledger_id, 1))).await.expect("others go on");
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_call_s_headers_are_bounded() {
    let cluster = Cluster::start().await;
    let ledger_id = cluster.ledger_id();
    let mut client = cluster.client(1, 1).await;
    for (bytes, fits) in [(8 * 1024, true), (15 * 1024, true), (17 * 1024, false), (60 * 1024, false)] {
        let mut request = Request::new(submit(&access(&ledger_id, 1)));
        let value = MetadataValue::try_from("v".repeat(bytes)).expect("ASCII");
        request.metadata_mut().insert("x-large", value);
        let response = client.submit(request).await;
        assert_eq!(response.is_ok(), fits, "{bytes} bytes: {response:?}");
    }
    client.submit(submit(&access(&ledger_id, 1))).await.expect("the connection goes on, or another");
    assert_eq!(cluster.node(1).read_index().await.expect("a majority").size.0, 3);
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_connection_that_does_not_answer_pings_is_ended() {
    let second = Duration::from_secs(1);
    let limits = ServiceLimits { keepalive: second, keepalive_timeout: second, ..ServiceLimits::default() };
    let cluster = Cluster::with(limits).await;
    let mut dead = raw(&cluster).await;
    let since = Instant::now();
    dead.send(&[Frame::call(1)]).await;
    assert!(timeout(TIMEOUT, dead.rest()).await.is_ok(), "it is ended");
    assert!(since.elapsed() >= second, "{:?}", since.elapsed());
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_old_connection_is_asked_to_end_and_cut_when_it_does_not() {
    let limits = ServiceLimits {
        connection_age: Duration::from_secs(1),
        connection_grace: Duration::from_secs(2),
        ..ServiceLimits::default()
    };
    let cluster = Cluster::with(limits).await;
    let since = Instant::now();
    let mut old = raw(&cluster).await;
    old.send(&[Frame::call(1)]).await;
    let goaway = async {
        while let Some(frame) = old.next().await {
            if frame.kind == GOAWAY {
                return frame.error_code();
            }
        }
        None
    };
    assert_eq!(
        timeout(TIMEOUT, goaway).await.expect("it hears of it"),
        Some(0),
        "NO_ERROR: finish your calls"
    );
    assert!(since.elapsed() >= Duration::from_secs(1));
    // Its call continues until the grace period is over too.
    timeout(TIMEOUT, old.rest()).await.expect("it is cut");
    assert!(since.elapsed() >= Duration::from_secs(3), "{:?}", since.elapsed());
    assert_eq!(closed_count(&cluster, "age").await, 1);
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_certificate_that_expires_ends_its_open_watch_within_5_s_and_opens_no_other() {
    let cluster = Cluster::start().await;
    let ledger_id = cluster.ledger_id();
    let brief = cluster.authorities[0].issue_short_lived(Role::Client, "brief", 3);
    let since = Instant::now();
    let channel = cluster.channel(Arc::clone(&brief), 1).await.expect("it connects");
    let mut client = LedgerServiceClient::new(channel);
    client.submit(submit(&access(&ledger_id, 1))).await.expect("it is valid");
    let watch = client.watch_records(v1::WatchRecordsRequest::default()).await.expect("it is valid");
    let mut watch = watch.into_inner();
    let ended = async { while watch.message().await.is_ok_and(|message| message.is_some()) {} };
    timeout(Duration::from_secs(4 + 5), ended).await.expect("cut within 5 s of its end");
    assert!(since.elapsed() > Duration::from_secs(2), "not before its time: {:?}", since.elapsed());
    // The first may find the old connection closing.
    for _ in 0..2 {
        client.submit(submit(&access(&ledger_id, 1))).await.expect_err("its certificate has expired");
    }
    // The client can learn of the refusal before the member has counted it.
    let counted = async {
        while closed_count(&cluster, "handshake").await == 0 {
            client.submit(submit(&access(&ledger_id, 1))).await.expect_err("its certificate has expired");
        }
    };
    timeout(TIMEOUT, counted).await.expect("a handshake is refused");
    let mut renewed = cluster.client(1, 1).await;
    renewed.submit(submit(&access(&ledger_id, 1))).await.expect("a new certificate is good");
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn all_watches_of_a_bureau_fit_on_one_connection_and_get_progress_at_once() {
    let cluster = Cluster::start().await;
    let (mut client, mut watches) = (cluster.client(1, 1).await, Vec::new());
    let open = async {
        for _ in 0..cluster.limits.watches_per_bureau_max {
            let watch = client.watch_records(v1::WatchRecordsRequest::default()).await;
            let mut watch = watch.expect("it begins").into_inner();
            let first = watch.message().await.expect("it goes on").expect("a message");
            assert!(first.records.is_empty() && first.next_leaf == 0 && first.header.is_some(), "{first:?}");
            watches.push(watch);
        }
        client.submit(submit(&access(&cluster.ledger_id(), 1))).await.expect("a call beside them");
    };
    timeout(TIMEOUT, open).await.expect("no call waits for a free stream");
    let (_, metrics) = cluster.get("/metrics").await;
    assert!(metrics.contains("grpc_method=\"Submit\",grpc_code=\"OK\"} 1"), "{metrics}");
    drop(watches);
    cluster.stop().await;
}
