//! Tries every call and record kind of the schema with every role, against the table in the manual.

use std::collections::BTreeMap;

use muniment_core::admission::{Admission, Submission};
use muniment_core::digest::record_digest;
use muniment_core::v1::record::Body;
use muniment_core::v1::{self as records, Question, Record};
use muniment_core::{Blind, Kind, RequestId, Stub, Suite};
use muniment_peer::tls::Role;
use muniment_proto::v1;
use muniment_proto::v1::get_record_request::Name;
use muniment_proto::v1::ledger_service_client::LedgerServiceClient;
use muniment_synthetic::specimen::{example, submitted_kinds};
use prost::Message as _;
use tonic::{Code, Request, Status};
use tonic_prost::ProstCodec;

use crate::cluster::{Cluster, Ledger, admission_key, now};
use crate::scans::grant_records;
use crate::synthetic::{access, batch, in_stream, of, reason, submit};

const PAGE: &str = include_str!("../../../../../docs/operate/certificates.md");

/// The table's cells, by a call's or kind's name and a role.
struct Table(BTreeMap<(&'static str, Role), &'static str>);

impl Table {
    /// The rows of the table in the section "Rights", with its heading.
    fn rows() -> impl Iterator<Item = Vec<&'static str>> {
        let (_, section) = PAGE.split_once("\n## Rights\n").unwrap();
        let lines = section.lines().take_while(|line| !line.starts_with('#'));
        let lines = lines.filter_map(|line| line.strip_prefix("| ")?.strip_suffix('|'));
        lines.map(|line| line.split('|').map(str::trim).collect())
    }

    fn names(cell: &str) -> impl Iterator<Item = &str> {
        cell.split('`').skip(1).step_by(2)
    }

    fn read() -> Self {
        let (heading, mut cells) = (Self::rows().next().unwrap(), BTreeMap::new());
        for row in Self::rows().skip(1) {
            for (role, cell) in heading.iter().zip(&row).skip(1) {
                for name in Self::names(row[0]) {
                    assert_eq!(cells.insert((name, Role::of_segment(role).unwrap()), *cell), None, "{name}");
                }
            }
        }
        Self(cells)
    }

    fn cell(&self, name: &str, role: Role) -> &'static str {
        let cell = self.0.iter().find(|(key, _)| **key == (name, role));
        cell.unwrap_or_else(|| panic!("docs/operate/certificates.md lacks {name} or {role}")).1
    }
}

/// Whether the certificate's role was refused, and not something else of the request.
fn is_refused<T>(result: &Result<T, Status>) -> bool {
    let is_for_role = |status: &Status| {
        status.code() == Code::PermissionDenied && status.message().contains("'s certificate")
            || status.message().contains("must call a member directly")
    };
    result.as_ref().is_err_and(is_for_role)
}

fn specimen(cluster: &Cluster, kind: Kind) -> Record {
    of(&cluster.ledger_id(), 1, example(kind).body.unwrap())
}

#[tokio::test(flavor = "multi_thread")]
async fn each_role_may_make_the_calls_of_its_column() {
    let (cluster, table) = (Cluster::start().await, Table::read());
    let schema = prost_types::FileDescriptorSet::decode(muniment_proto::FILE_DESCRIPTOR_SET).unwrap();
    let services =
        schema.file.iter().flat_map(|file| file.service.iter().map(move |it| (file.package(), it)));
    let calls = services
        .flat_map(|(package, it)| it.method.iter().map(move |call| (package, it.name(), call.name())));
    for role in Role::ALL {
        let channel = cluster.channel(cluster.authorities[0].issue(role, "hefei-backup"), 1).await.unwrap();
        let mut grpc = tonic::client::Grpc::new(channel);
        for (package, service, call) in calls.clone() {
            let path = format!("/{package}.{service}/{call}").parse().unwrap();
            grpc.ready().await.unwrap();
            let empty = Request::new(futures::stream::iter([()]));
            let result = grpc.streaming(empty, path, ProstCodec::<(), ()>::default()).await;
            if service == "PeerService" {
                assert_eq!(result.unwrap_err().code(), Code::Unimplemented);
            } else {
                assert_eq!(
                    !is_refused(&result),
                    table.cell(call, role) == "call",
                    "{role} {call}: {result:?}"
                );
            }
        }
    }
    cluster.stop().await;
}

/// One role's connections.
struct Paths {
    role: Role,
    own: Ledger,
    foreign: Ledger,
    replica: Ledger,
}

impl Paths {
    async fn of(cluster: &Cluster, role: Role) -> Self {
        let replica = cluster.channel(cluster.authorities[0].issue(Role::Node, "hefei-replica"), 1).await;
        let (own, foreign) = (cluster.ledger(1, 1, role).await, cluster.ledger(1, 2, role).await);
        Self { role, own, foreign, replica: LedgerServiceClient::new(replica.unwrap()) }
    }

    /// Whether a record is refused alone, in a batch, in a stream, under a key of the bureau, and from a
    /// replica.
    async fn refusals(&mut self, cluster: &Cluster, record: &Record) -> [bool; 5] {
        let mut forwarded = Request::new(submit(record));
        let caller = format!("1/{}/job", self.role).parse().unwrap();
        forwarded.metadata_mut().insert("muniment-forwarded-for", caller);
        [
            is_refused(&self.own.submit(submit(record)).await),
            is_refused(&self.own.submit_batch(batch(std::slice::from_ref(record))).await),
            is_refused(&self.stream(record).await),
            is_refused(&self.foreign.submit(signed(cluster, record)).await),
            is_refused(&self.replica.submit(forwarded).await),
        ]
    }

    async fn stream(&mut self, record: &Record) -> Result<(), Status> {
        let v1::SubmitRequest { request_id, record, .. } = submit(record);
        let message = v1::SubmitStreamRequest {
            items: vec![v1::StreamItem { request_id, record }],
            ..Default::default()
        };
        self.own.submit_stream(futures::stream::iter([message])).await?.into_inner().message().await.map(drop)
    }
}

fn signed(cluster: &Cluster, record: &Record) -> v1::SubmitRequest {
    let request = submit(record);
    let record = request.record.as_ref().unwrap();
    let digest = record_digest(Suite::Blake3, &Blind(record.blind[..].try_into().unwrap()), &record.record);
    let submissions =
        vec![Submission { request_id: RequestId(request.request_id[..].try_into().unwrap()), count: 1 }];
    let origin = &cluster.founding.origin;
    let admission = Admission::sign(Suite::Blake3, origin, &admission_key(1), now(), submissions, [digest]);
    v1::SubmitRequest { admission: admission.encode().into(), ..request }
}

#[tokio::test(flavor = "multi_thread")]
async fn each_role_may_write_the_kinds_of_its_column_on_every_path() {
    let (cluster, table) = (Cluster::start().await, Table::read());
    let size = async || cluster.node(1).read_index().await.unwrap().size;
    for role in Role::callers() {
        let mut paths = Paths::of(&cluster, role).await;
        let is_limited = |kind: Kind, role| !matches!(table.cell(kind.row().name, role), "write" | "own");
        let (refused, allowed): (Vec<Kind>, Vec<Kind>) =
            submitted_kinds().iter().partition(|it| is_limited(**it, role));
        let before = size().await;
        for kind in refused {
            let record = specimen(&cluster, kind);
            assert_eq!(paths.refusals(&cluster, &record).await, [true; 5], "{role} {kind:?}");
            let mixed: Vec<Record> =
                allowed.iter().take(1).map(|it| specimen(&cluster, *it)).chain([record]).collect();
            assert!(is_refused(&paths.own.submit_batch(batch(&mixed)).await), "{role} {kind:?}");
        }
        assert_eq!(size().await, before, "{role}");
        for kind in allowed {
            let expected =
                [false, false, false, false, role == Role::Admin && is_limited(kind, Role::Client)];
            assert_eq!(
                paths.refusals(&cluster, &specimen(&cluster, kind)).await,
                expected,
                "{role} {kind:?}"
            );
        }
    }
    let stream = in_stream(&cluster.ledger_id(), 1, "outbox", 1 << 40).stream;
    for (role, kind) in [
        (Role::Stamper, Kind::Anchor),
        (Role::Console, Kind::Annotated),
        (Role::Clerk, Kind::Annotated),
        (Role::Reporter, Kind::AccessExecuted),
    ] {
        let record = Record { stream: stream.clone(), ..specimen(&cluster, kind) };
        assert_eq!(Paths::of(&cluster, role).await.refusals(&cluster, &record).await, [true; 5], "{role}");
    }
    cluster.stop().await;
}

/// Writes a record of every kind whose specimen the rules accept, and an access that Bozhou reports about
/// Hefei.
async fn write_specimens(cluster: &Cluster) {
    let (id, mut admin) = (cluster.ledger_id(), cluster.ledger(1, 1, Role::Admin).await);
    let revoked = records::AuthorisationRevoked {
        authorisation: Some(records::Leaf { index: 1 }),
        ..Default::default()
    };
    let valid = Some(records::Period { from_ms: 1, to_ms: 0 });
    let bound =
        records::CertificateBound { fingerprint: vec![1; 32], valid, bureau: 1, ..Default::default() };
    let suspended = records::BureauSuspended { number: 3, ..Default::default() };
    let decided = [
        Body::AuthorisationRevoked(revoked),
        Body::CertificateBound(bound),
        Body::BureauSuspended(suspended),
    ];
    for record in grant_records(&id).into_iter().chain(decided.map(|body| of(&id, 1, body))) {
        admin.submit(submit(&record)).await.unwrap();
    }
    for kind in submitted_kinds() {
        drop(admin.submit(submit(&specimen(cluster, kind))).await);
    }
    let mut record = access(&id, 2);
    let Some(Body::AccessExecuted(body)) = &mut record.body else { unreachable!() };
    (body.provider, body.consumer) = ("bureau:bozhou".to_owned(), "bureau:hefei".to_owned());
    let request = v1::SubmitRequest { wait_for: v1::Level::Cosigned.into(), ..submit(&record) };
    cluster.client(2, 2).await.submit(request).await.unwrap();
}

/// Whether each leaf's body is served. All read calls must agree.
pub(crate) async fn served(client: &mut Ledger) -> Vec<(Stub, bool)> {
    let listed = client.list_records(v1::ListRecordsRequest::default()).await.unwrap().into_inner().records;
    let question = Some(Question { submitters: vec![1, 2, 3], ..Default::default() });
    let answer =
        client.query(v1::QueryRequest { question, ..Default::default() }).await.unwrap().into_inner();
    let mut watch = client.watch_records(v1::WatchRecordsRequest::default()).await.unwrap().into_inner();
    let (answered, mut watched) = (answer.page.unwrap().records, Vec::new());
    while watched.len() < listed.len() {
        watched.extend(watch.message().await.unwrap().unwrap().records);
    }
    assert_eq!(answered.len(), listed.len());
    for ((record, answered), watched) in listed.iter().zip(answered).zip(watched) {
        let leaf_index = record.leaf_index;
        let got = v1::GetRecordRequest { name: Some(Name::LeafIndex(leaf_index)), ..Default::default() };
        let receipt = v1::GetReceiptRequest { leaf_index, ..Default::default() };
        let withheld = [
            client.get_record(got).await.unwrap().into_inner().record.unwrap().withheld,
            client.get_receipt(receipt).await.unwrap().into_inner().withheld,
            matches!(answered.content, Some(records::answer_record::Content::Withheld(_))),
            watched.withheld,
        ];
        assert_eq!(withheld, [record.withheld; 4], "leaf {leaf_index}");
    }
    listed.iter().map(|it| (Stub::decode(it.stub[..].try_into().unwrap()).unwrap(), !it.withheld)).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn each_role_reads_and_searches_only_the_kinds_of_its_column_at_every_member() {
    let (cluster, table) = (Cluster::start().await, Table::read());
    write_specimens(&cluster).await;
    let name = |stub: &Stub| Kind::from_number(stub.kind).unwrap().row().name;
    for (role, member) in Role::callers().flat_map(|role| [(role, 1), (role, 2)]) {
        let mut client = cluster.ledger(1, member, role).await;
        client
            .get_checkpoint(v1::GetCheckpointRequest { min_size: cluster.node(2).status().size.0 })
            .await
            .unwrap();
        let served = served(&mut client).await;
        for (stub, is_served) in &served {
            let cell = table.cell(name(stub), role);
            assert_eq!(
                *is_served,
                !cell.is_empty() && (cell != "own" || stub.submitter.0 == 1),
                "{role} {stub:?}"
            );
        }
        for row in Table::rows().filter(|row| row[1] == "write") {
            assert!(
                Table::names(row[0]).any(|kind| served.iter().any(|(it, _)| name(it) == kind)),
                "{row:?}"
            );
        }
        for kind in submitted_kinds() {
            let (kinds, data_sets) = (vec![kind.number().into()], vec!["dataset:a".to_owned()]);
            let question = Some(Question { submitters: vec![1], kinds, data_sets, ..Default::default() });
            let answer =
                client.query(v1::QueryRequest { question, unproven: true, ..Default::default() }).await;
            assert_eq!(
                answer.is_ok(),
                !table.cell(kind.row().name, role).is_empty(),
                "{role} {kind:?}: {answer:?}"
            );
        }
    }
    let (kinds, consumers) = (vec![Kind::AccessExecuted.number().into()], vec!["bureau:hefei".to_owned()]);
    let question = Some(Question { kinds, consumers, ..Default::default() });
    let probe = v1::QueryRequest { question, ..Default::default() };
    cluster.ledger(1, 1, Role::Reader).await.query(probe.clone()).await.unwrap();
    assert_eq!(reason(cluster.ledger(1, 1, Role::Reporter).await.query(probe).await), "NOT_PERMITTED");
    cluster.stop().await;
}
