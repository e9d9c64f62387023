//! One bureau sends thousands of calls of each read method at once, and reads none of the responses.
//!
//! `METHODS=Query,ListRecords` floods only those.

use std::collections::BTreeSet;
use std::time::Duration;

use bytes::Bytes;
use futures::future::try_join_all;
use futures::{StreamExt as _, stream};
use http_body_util::{BodyExt as _, Full};
use muniment_core::limits::TEXT_BYTES_MAX;
use muniment_core::v1::record::Body;
use muniment_core::{Reason, v1 as records};
use muniment_proto::error_report::ErrorReport;
use muniment_proto::peer::v1::FetchRequest;
use muniment_proto::submission::Level;
use prost::Message as _;
use prost_reflect::{DescriptorPool, DynamicMessage, MethodDescriptor};
use serde_json::{Value, json};
use tokio::task::JoinSet;
use tokio::time::timeout;
use tonic::Status;
use tonic::transport::Channel;
use tower::ServiceExt as _;

use crate::authority::CertificateSpec;
use crate::dialler::Dialler;
use crate::honest::peak_memory_kib;
use crate::ledger::{CODES, Ledger, leaf, print_notice, until};

/// The member that is called, and the bureau that floods it.
const FLOODED: usize = 0;
const OTHER: usize = 1;
const CONNECTIONS: usize = 3;
const CALLS_PER_CONNECTION: usize = 1_500;
const UNFINISHED_WRITES: usize = 600;
/// A fraction of the 2 GiB that a member is given, since other bureaus need their shares.
const PEAK_KIB_MAX: u64 = 384 * 1024;
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(5);

/// Catalogue entries of 2 KiB. Together they exceed a page.
const ENTRIES: usize = 600;
const DATA_SET: &str = "dataset:0";
/// The versions of the grant, which have 8 KiB each.
const VERSIONS: usize = 30;

const WRITES: [&str; 4] = ["Submit", "SubmitEach", "SubmitBatch", "SubmitStream"];

/// The leaves that requests name.
#[derive(Default)]
struct Leaves {
    /// A record of almost 64 KiB.
    large: u64,
    grant: u64,
}

/// A call, as it is sent.
#[derive(Clone)]
struct Call {
    path: String,
    message: Bytes,
}

/// For each read of the schema, a request with a large response.
fn requests(leaves: &Leaves) -> Vec<(&'static str, Value)> {
    let access = json!({
        "side": "SIDE_PROVIDER", "exchange": "1", "provider": "bureau:hefei", "consumer": "bureau:bozhou",
        "dataSet": DATA_SET, "authorisation": {"index": leaves.grant},
    });
    let record = json!({"actor": {"system": "system:gateway"}, "occurredAt": {"fromMs": 1_800_000_000_000_u64}, "accessExecuted": access});

    vec![
        ("ListRecords", json!({"pageSize": 1_000})),
        ("ListDossiers", json!({"kind": "KIND_CATALOGUE_PUBLISHED", "pageSize": 1_000})),
        ("Query", json!({"question": {"submitters": [1]}})),
        ("WatchRecords", json!({})),
        ("GetRecord", json!({"leafIndex": leaves.large, "decode": true, "prove": true})),
        ("GetReceipt", json!({"leafIndex": leaves.large})),
        ("GetAuthorisation", json!({"leafIndex": leaves.grant})),
        ("CheckAccess", json!({"accessExecuted": access})),
        ("FindAuthorisation", json!({"check": {"accessExecuted": access}})),
        ("EncodeRecord", json!({"record": record})),
        ("GetInclusionProof", json!({"leafIndex": 1})),
        ("GetConsistencyProof", json!({"fromSize": 1})),
        ("GetCheckpoint", json!({})),
        ("GetStatistics", json!({})),
        ("GetRetention", json!({})),
        ("ListHolds", json!({})),
        ("GetBureau", json!({"number": 1})),
        ("ListParties", json!({})),
        ("CountHoldings", json!({"bureau": 1})),
        ("ListProposals", json!({})),
        ("GetMembers", json!({})),
        ("GetStatus", json!({})),
        ("ListMembers", json!({})),
        ("DraftInvitation", json!({})),
        ("Fetch", json!({})),
        ("FetchNewerLists", json!({})),
    ]
}

/// The methods of the schema that the public port serves.
fn methods() -> Vec<MethodDescriptor> {
    let schema = DescriptorPool::decode(muniment_proto::FILE_DESCRIPTOR_SET).expect("own descriptors");
    let public = schema.services().filter(|service| service.name() != "PeerService");
    public.flat_map(|service| Vec::from_iter(service.methods())).collect()
}

impl Call {
    fn of(name: &str, ledger: &Ledger, leaves: &Leaves) -> Self {
        let method = methods().into_iter().find(|method| method.name() == name).expect("it is in the schema");
        let path = format!("/{}/{name}", method.parent_service().full_name());

        if name == "Fetch" {
            // The log from its first entry on.
            let payload = [&[1][..], &1_u64.to_be_bytes(), &[0; 24]].concat().into();
            let ledger_id = ledger.founding.ledger_id().0.to_vec().into();
            return Self { path, message: FetchRequest { ledger_id, payload }.encode_to_vec().into() };
        }

        let (_, request) = requests(leaves).into_iter().find(|(row, _)| *row == name).expect("it has a row");
        let message = DynamicMessage::deserialize(method.input(), request).expect(name);
        Self { path, message: message.encode_to_vec().into() }
    }

    /// The methods of gRPC itself.
    fn standard() -> [Self; 4] {
        let file_with_symbol = b"\x22\x19muniment.v1.LedgerService";
        let calls: [(&str, &[u8]); 4] = [
            ("/grpc.health.v1.Health/Check", b""),
            ("/grpc.health.v1.Health/Watch", b""),
            ("/grpc.reflection.v1.ServerReflection/ServerReflectionInfo", file_with_symbol),
            ("/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo", file_with_symbol),
        ];
        calls.map(|(path, message)| Self { path: path.to_owned(), message: Bytes::from_static(message) })
    }

    /// Returns the response's body unread, or the status that came in its place.
    async fn send(self, channel: Channel) -> Result<tonic::body::Body, Status> {
        let length = u32::try_from(self.message.len()).expect("it is short");
        let framed = Bytes::from([&[0][..], &length.to_be_bytes(), &self.message].concat());
        let request = http::Request::post(self.path).header("content-type", "application/grpc");
        let request = request.body(tonic::body::Body::new(Full::new(framed))).expect("a request");

        let response = channel.oneshot(request).await.map_err(|error| Status::from_error(error.into()))?;
        Status::from_header_map(response.headers()).map_or(Ok(response.into_body()), Err)
    }

    /// Returns the size of the whole response.
    async fn read(self, channel: Channel) -> Result<usize, Status> {
        let response = self.send(channel).await?.collect().await?;
        assert_eq!(response.trailers().expect("it ends with a status")["grpc-status"], "0");
        Ok(response.to_bytes().len())
    }

    /// A dialler of the flooding bureau, with a certificate that allows this call.
    fn dialler(&self, ledger: &Ledger) -> Dialler {
        let uri = if self.path.starts_with("/muniment.peer.") {
            format!("{}-replica", ledger.uri(FLOODED, "node"))
        } else {
            ledger.uri(FLOODED, "admin")
        };
        ledger.issue(FLOODED, &format!("{}/flood", CODES[FLOODED]), &CertificateSpec::named(&uri));
        ledger.dialler_to(&ledger.credentials(FLOODED, "flood"), FLOODED, ledger.endpoint(FLOODED))
    }
}

/// Publishes a catalogue, and gives a grant with many versions.
async fn fill(ledger: &Ledger) -> Leaves {
    let client = ledger.client(FLOODED);
    let submit = async |bodies: Vec<Body>| {
        let record = |body| records::Record { body: Some(body), ..ledger.access(&client, 0) };
        let batch = client.prepare_batch(bodies.into_iter().map(record)).expect("valid records");
        let results = client.submit_batch(&batch, Level::Cosigned).await.expect("it is committed");
        leaf(results.last().expect("there is one").as_ref().expect("it is accepted")).0
    };

    let entry = |number: usize| records::CataloguePublished {
        data_set: format!("dataset:{number}"),
        provider: "bureau:hefei".to_owned(),
        title: "Register".to_owned(),
        share_class: records::ShareClass::Conditional.into(),
        condition: "x".repeat(TEXT_BYTES_MAX),
        version: 1,
        ..Default::default()
    };
    for numbers in Vec::from_iter(0..ENTRIES).chunks(200) {
        submit(numbers.iter().map(|number| Body::CataloguePublished(entry(*number))).collect()).await;
    }

    let codes: Vec<String> = (0..64).map(|number| format!("{number:064}")).collect();
    let item = |number| records::Item { code: format!("{number:03}"), name: "x".repeat(220), sensitivity: 1 };
    let large = records::CataloguePublished { items: (0..256).map(item).collect(), ..entry(ENTRIES) };
    let large = submit(vec![Body::CataloguePublished(large)]).await;

    let terms = records::AuthorisationGranted {
        grantor: "bureau:hefei".to_owned(),
        grantee: "bureau:bozhou".to_owned(),
        data_sets: vec![DATA_SET.to_owned()],
        items: codes.clone(),
        purposes: codes,
        valid: Some(records::Period::default()),
        ..Default::default()
    };
    let grant = submit(vec![Body::AuthorisationGranted(terms.clone())]).await;
    let amendment = records::AuthorisationAmended {
        authorisation: Some(records::Leaf { index: grant }),
        terms: Some(terms),
        ..Default::default()
    };
    submit(vec![Body::AuthorisationAmended(amendment); VERSIONS - 1]).await;

    Leaves { large, grant }
}

/// Calls whose responses stay unread until this is dropped.
struct Flood {
    _waiting: JoinSet<Result<tonic::body::Body, Status>>,
    unread: Vec<tonic::body::Body>,
}

impl Flood {
    /// Returns when the member has responded to every call, or has refused one for lack of room.
    async fn start(ledger: &Ledger, call: &Call) -> Self {
        let dialler = call.dialler(ledger);
        let mut waiting = JoinSet::new();
        for _ in 0..CONNECTIONS {
            let channel = dialler.stalled_channel().await.expect("a connection");
            for _ in 0..CALLS_PER_CONNECTION {
                waiting.spawn(call.clone().send(channel.clone()));
            }
        }

        let mut unread = Vec::new();
        while let Some(response) = waiting.join_next().await {
            check_peak(ledger, call);
            let status = match response.expect("it does not panic") {
                Ok(body) => {
                    unread.push(body);
                    continue;
                }
                Err(status) => status,
            };

            match ErrorReport::from_status(&status).map(|report| report.reason) {
                Ok(Reason::Overloaded | Reason::RateLimited) => break,
                // No bureau asks to join this ledger.
                Ok(Reason::InvalidRequest) if call.path.ends_with("/DraftInvitation") => {}
                _ => panic!("{}: {status}", call.path),
            }
        }
        Self { _waiting: waiting, unread }
    }
}

fn check_peak(ledger: &Ledger, call: &Call) {
    let kib = peak_memory_kib(ledger, FLOODED);
    assert!(kib <= PEAK_KIB_MAX, "{}: the member has had {} MiB", call.path, kib / 1024);
}

#[test]
fn every_read_of_the_schema_is_flooded() {
    let rows: BTreeSet<&str> = requests(&Leaves::default()).iter().map(|(name, _)| *name).collect();
    let methods = methods();
    let reads = methods.iter().map(MethodDescriptor::name).filter(|name| !WRITES.contains(name));

    assert_eq!(rows, reads.collect(), "left: the table, right: the schema");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_flood_of_any_read_takes_little_memory_and_others_are_served() {
    let ledger = Ledger::bootstrap_alone(&[]).await;
    let leaves = fill(&ledger).await;
    let call = |name: &str| Call::of(name, &ledger, &leaves);
    let own = ledger.dialler(FLOODED, FLOODED).channel().await.expect("a connection");
    let other = ledger.dialler(OTHER, FLOODED).channel().await.expect("a connection");

    let chosen = std::env::var("METHODS").ok();
    let is_chosen = |flood: &Call| {
        chosen.as_ref().is_none_or(|names| names.split(',').any(|name| flood.path.ends_with(name)))
    };
    let floods = requests(&leaves).into_iter().map(|(name, _)| call(name)).chain(Call::standard());

    for (serial, flood) in (10..).zip(floods.filter(is_chosen)) {
        let running = Flood::start(&ledger, &flood).await;

        for name in ["ListRecords", "CheckAccess"] {
            call(name).read(other.clone()).await.expect("another bureau is served");
        }
        ledger.submit(&ledger.client(FLOODED), serial, Level::Cosigned).await;
        if ["/ListRecords", "/ListDossiers", "/Query", "/WatchRecords"]
            .iter()
            .any(|name| flood.path.ends_with(name))
        {
            call("CheckAccess").read(own.clone()).await.expect("checks do not wait behind lists");
        }

        check_peak(&ledger, &flood);
        let peak_mib = peak_memory_kib(&ledger, FLOODED) / 1024;
        print_notice(&format!("{}: {} unread, peak {peak_mib} MiB", flood.path, running.unread.len()));

        // The room returns when the caller goes away.
        drop(running);
        for name in ["ListRecords", "GetRecord"] {
            until(async || call(name).read(own.clone()).await.ok()).await;
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn writes_that_never_finish_take_little_memory_and_others_are_served() {
    let ledger = Ledger::bootstrap_alone(&[]).await;
    let channel = ledger.dialler(FLOODED, FLOODED).channel().await.expect("a connection");
    let announced = 1_000_001_u32.to_be_bytes();
    let message = Bytes::from([&[0][..], &announced, &vec![0; 1_000_000]].concat());
    let call = Call { path: "/muniment.v1.LedgerService/SubmitBatch".to_owned(), message };

    let mut unfinished = JoinSet::new();
    for _ in 0..UNFINISHED_WRITES {
        let start = stream::iter([Ok::<_, Status>(call.message.clone())]);
        let body = axum::body::Body::from_stream(start.chain(stream::pending()));
        let request = http::Request::post(&call.path).header("content-type", "application/grpc");
        let request = request.body(tonic::body::Body::new(body)).expect("a request");
        unfinished.spawn(channel.clone().oneshot(request));
    }

    // A bureau's share has room for fewer than 50 of them.
    let mut refusals = 0;
    while unfinished.len() > 50 {
        let ended = timeout(ATTEMPT_TIMEOUT * 12, unfinished.join_next()).await;
        check_peak(&ledger, &call);

        // The member closes a connection that goes on sending many requests which it has refused.
        let Ok(response) = ended.expect("a refusal").expect("a call").expect("no panic") else { continue };
        let status = Status::from_header_map(response.headers()).expect("a status");
        assert_eq!(ErrorReport::from_status(&status).expect("a report").reason, Reason::Overloaded);
        refusals += 1;
    }
    assert!(refusals > 0);
    ledger.submit(&ledger.client(OTHER), 1, Level::Cosigned).await;

    drop(unfinished);
    ledger.submit(&ledger.client(FLOODED), 2, Level::Cosigned).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_client_that_reads_its_responses_gets_them_all() {
    let ledger = Ledger::bootstrap_alone(&[]).await;
    let leaves = fill(&ledger).await;
    let channel = ledger.dialler(FLOODED, FLOODED).channel().await.expect("a connection");

    // The responses to each of the first two are more than a bureau's share.
    for (name, count, bytes_min) in
        [("ListRecords", 60, 1_000_000), ("GetAuthorisation", 300, 200_000), ("CheckAccess", 2_500, 1)]
    {
        let call = Call::of(name, &ledger, &leaves);
        let sizes = try_join_all((0..count).map(|_| call.clone().read(channel.clone()))).await.expect(name);
        assert!(sizes.iter().all(|size| *size >= bytes_min), "{name}: {sizes:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stuck_client_does_not_keep_its_bureaus_share() {
    let ledger = Ledger::bootstrap_alone(&[]).await;
    let leaves = fill(&ledger).await;
    let list = Call::of("ListRecords", &ledger, &leaves);
    let dialler = ledger.dialler(FLOODED, FLOODED);
    let honest = dialler.channel().await.expect("a connection");

    // One more page at a time, until a call has had to wait for its whole deadline.
    let stuck = dialler.stalled_channel().await.expect("a connection");
    let mut unread = Vec::new();
    while let Ok(page) = list.clone().send(stuck.clone()).await {
        unread.push(page);
        assert!(unread.len() < 100, "the share has no limit");
    }

    // A call that arrives before the pages are old enough only waits, so each attempt is short.
    until(async || timeout(ATTEMPT_TIMEOUT, list.clone().read(honest.clone())).await.ok()?.ok()).await;
    assert_eq!(ledger.metric(FLOODED, "muniment_slow_readers_total").await, 1.0);
}
