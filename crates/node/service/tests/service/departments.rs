//! Tries every call and record kind of the schema as a department, as its sibling, and as another bureau's department.

use std::collections::{BTreeMap, BTreeSet};

use muniment_core::acts_for::HEADER;
use muniment_core::v1::record::Body;
use muniment_core::v1::{self as records, Leaf, Question, Record};
use muniment_core::{ActsFor, Kind, Nature, RulesVersion};
use muniment_peer::tls::Role;
use muniment_proto::v1;
use muniment_proto::v1::check_access_request::Access;
use muniment_proto::v1::ledger_service_client::LedgerServiceClient;
use muniment_service::ServiceLimits;
use muniment_synthetic::specimen::{example, submitted_kinds};
use tonic::{Code, Request, Status};

use crate::cluster::{Cluster, Ledger, now};
use crate::queries::{ask, request};
use crate::roles::served;
use crate::synthetic::{batch, of, reason, submit};

const HEALTH: &str = "org:hefei-health";
const POLICE: &str = "org:hefei-police";
const TAX: &str = "org:hefei-tax";
/// A party of Bozhou.
const CLINIC: &str = "org:bozhou-clinic";
const DATA_SET: &str = "dataset:vaccinations";
const EXCHANGE: &str = "exchange-1";

/// Who may write a kind.
#[derive(Clone, Copy, PartialEq)]
enum Writer {
    /// The department in whose name it is.
    Department,
    WholeBureau,
}

/// Hefei's health department has granted its data to a clinic in Bozhou, and has applied for the clinic's.
struct Scene {
    cluster: Cluster,
    /// The first record of each kind.
    leaves: BTreeMap<Kind, u64>,
    /// The clinic's grant to the health department.
    received: Option<Leaf>,
    /// The clinic's applications to the health department.
    applications: Vec<Option<Leaf>>,
}

fn scope(name: &str) -> ActsFor {
    ActsFor::new([name]).unwrap()
}

fn is_out_of_scope<T>(result: &Result<T, Status>, name: &str) -> bool {
    result.as_ref().is_err_and(|status| {
        status.code() == Code::PermissionDenied && status.message().contains(&format!("acts only for {name}"))
    })
}

fn entry(data_set: &str, provider: &str) -> records::CataloguePublished {
    records::CataloguePublished {
        data_set: data_set.into(),
        provider: provider.into(),
        title: "Register".into(),
        share_class: records::ShareClass::Conditional.into(),
        version: 1,
        ..Default::default()
    }
}

fn terms(grantor: &str, grantee: &str, data_set: &str) -> records::AuthorisationGranted {
    records::AuthorisationGranted {
        grantor: grantor.into(),
        grantee: grantee.into(),
        data_sets: vec![data_set.into()],
        valid: Some(records::Period::default()),
        ..Default::default()
    }
}

fn access(provider: &str, consumer: &str, authorisation: Option<Leaf>) -> records::AccessExecuted {
    records::AccessExecuted {
        side: records::Side::Provider.into(),
        exchange: EXCHANGE.into(),
        provider: provider.into(),
        consumer: consumer.into(),
        data_set: DATA_SET.into(),
        authorisation,
        ..Default::default()
    }
}

fn of_many(access: records::AccessExecuted) -> records::AccessExecuted {
    records::AccessExecuted { subjects: 9, subject_set: vec![9; 32], ..access }
}

fn listed(exchange: &str) -> records::SubjectsListed {
    records::SubjectsListed {
        exchange: exchange.into(),
        side: records::Side::Provider.into(),
        subject_set: vec![9; 32],
        subject_tags: vec![vec![1; 32]],
    }
}

fn application(applicant: &str, data_set: &str) -> Body {
    let Some(Body::SharingApplied(specimen)) = example(Kind::SharingApplied).body else { unreachable!() };
    let data_sets = vec![data_set.into()];
    Body::SharingApplied(records::SharingApplied {
        applicant: applicant.into(),
        data_sets,
        items: vec![],
        ..specimen
    })
}

fn correction(target: Option<Leaf>, field: &str, value: &str) -> Body {
    Body::Corrected(records::Corrected {
        target,
        field: field.into(),
        value: value.into(),
        reason: "Typo".into(),
    })
}

fn reply(target: Option<Leaf>, words: &str) -> Body {
    Body::Annotated(records::Annotated { target, note: format!("muniment/v1/reply {words}: It was so") })
}

impl Scene {
    async fn start() -> Self {
        let cluster = Cluster::with_rules(RulesVersion::NEWEST, ServiceLimits::default()).await;
        let mut scene = Self { cluster, leaves: BTreeMap::new(), received: None, applications: Vec::new() };

        for (bureau, code) in [(1, "org:hefei-*"), (2, "org:bozhou-*")] {
            let words = vec![records::Word { code: code.into(), label: "Departments".into() }];
            let list = records::VocabularyAdopted { name: format!("parties/{bureau}"), version: 1, words };
            for voter in [1, 2] {
                scene.write(voter, Body::VocabularyAdopted(list.clone())).await;
            }
        }

        scene.write(1, Body::CataloguePublished(entry(DATA_SET, HEALTH))).await;
        scene.write(2, Body::CataloguePublished(entry("dataset:beds", CLINIC))).await;
        scene.received =
            scene.write(2, Body::AuthorisationGranted(terms(CLINIC, HEALTH, "dataset:beds"))).await;
        scene.applications.push(scene.write(2, application(CLINIC, DATA_SET)).await);
        scene
    }

    /// Writes for a whole bureau, and waits until every member has the record.
    async fn write(&self, bureau: u32, body: Body) -> Option<Leaf> {
        let mut admin = self.cluster.ledger(bureau, bureau.into(), Role::Admin).await;
        let record = self.record(bureau, body);
        let request = v1::SubmitRequest { wait_for: v1::Level::Cosigned.into(), ..submit(&record) };

        let index = admin.submit(request).await.unwrap().into_inner().submitted.unwrap().leaf_index.unwrap();
        self.settle().await;
        Some(Leaf { index })
    }

    async fn settle(&self) -> u64 {
        let mut size = 0;
        for member in 1..=3 {
            size = self.cluster.node(member).read_index().await.unwrap().size.0;
        }
        size
    }

    fn record(&self, bureau: u32, body: Body) -> Record {
        of(&self.cluster.ledger_id(), bureau, body)
    }

    async fn department(&self, bureau: usize, member: u64, name: &str) -> Ledger {
        let name = format!("job/acts-for/{}", scope(name).encode());
        let credentials = self.cluster.authorities[bureau - 1].issue(Role::Client, &name);
        LedgerServiceClient::new(self.cluster.channel(credentials, member).await.unwrap())
    }

    fn leaf(&self, kind: Kind) -> Option<Leaf> {
        Some(Leaf { index: self.leaves[&kind] })
    }

    /// The table: who may write a kind, and a record of it that concerns the health department.
    fn row(&self, kind: Kind) -> (Writer, Record) {
        let grant = || self.leaf(Kind::AuthorisationGranted);
        let report = || self.leaf(Kind::AccessExecuted);
        let health = || HEALTH.to_owned();
        let licence = || "licence:F-17".to_owned();

        let mut record = self.record(1, example(kind).body.unwrap());
        let mut writer = Writer::Department;
        match record.body.as_mut().unwrap() {
            Body::CataloguePublished(body) => *body = entry("dataset:births", HEALTH),
            Body::CatalogueUpdated(body) => {
                body.entry =
                    Some(records::CataloguePublished { version: 2, ..entry("dataset:births", HEALTH) })
            }
            Body::CatalogueWithdrawn(body) => body.data_set = "dataset:births".into(),
            body @ Body::SharingApplied(_) => *body = application(HEALTH, "dataset:beds"),
            Body::ApplicationWithdrawn(body) => body.application = self.leaf(Kind::SharingApplied),
            Body::AuthorisationGranted(body) => *body = terms(HEALTH, CLINIC, DATA_SET),
            Body::AuthorisationDenied(body) => {
                (body.application, body.grantor) = (self.applications[0], health())
            }
            Body::AuthorisationAmended(body) => {
                (body.authorisation, body.terms) = (grant(), Some(terms(HEALTH, CLINIC, DATA_SET)));
                body.effective_ms = now().0;
            }
            Body::AuthorisationSuspended(body) => {
                (body.authorisation, body.effective_ms) = (grant(), now().0)
            }
            Body::AuthorisationResumed(body) => {
                (body.authorisation, body.effective_ms) = (grant(), now().0 + 1)
            }
            Body::AuthorisationRevoked(body) => (body.authorisation, body.effective_ms) = (grant(), now().0),
            Body::AccessExecuted(body) => *body = of_many(access(HEALTH, CLINIC, grant())),
            Body::SubjectsListed(body) => {
                *body = listed(EXCHANGE);
                record.references = vec![report().unwrap().index];
            }
            Body::DataDelivered(body) => {
                (body.provider, body.consumer, body.authorisation) = (health(), CLINIC.into(), grant())
            }
            Body::DeliveryAcknowledged(body) => (body.provider, body.consumer) = (CLINIC.into(), health()),
            Body::LicenceIssued(body) => (body.issuer, body.licence) = (health(), licence()),
            Body::LicenceChanged(body) => (body.issuer, body.licence) = (health(), licence()),
            Body::LicenceSuspended(body) => (body.issuer, body.licence) = (health(), licence()),
            Body::LicenceRevoked(body) => (body.issuer, body.licence) = (health(), licence()),
            Body::LicenceUsed(body) => {
                (body.issuer, body.relying, body.authorisation) = (CLINIC.into(), health(), None)
            }
            Body::UsageReported(body) => (body.consumer, body.authorisation) = (health(), self.received),
            Body::OnwardTransferConsented(body) => (body.provider, body.authorisation) = (health(), grant()),
            Body::DataRecalled(body) => (body.provider, body.authorisation) = (health(), grant()),
            Body::DataDestroyed(body) => {
                (body.consumer, body.authorisation, body.recall) = (health(), self.received, None)
            }
            Body::ObjectionAnswered(body) => body.objection = self.leaf(Kind::ObjectionRaised),
            body @ Body::Corrected(_) => *body = correction(report(), "rows", "7"),
            body @ Body::Annotated(_) => *body = reply(report(), "explain outside-grant"),
            Body::Disclosed(body) => body.target = report(),
            Body::LedgerRead(body) => body.reader = health(),
            body => {
                writer = Writer::WholeBureau;
                self.fill_for_bureau(body);
            }
        }
        (writer, record)
    }

    fn fill_for_bureau(&self, body: &mut Body) {
        match body {
            Body::ObjectionRaised(body) => {
                (body.provider, body.data_set, body.target) = (HEALTH.into(), DATA_SET.into(), None)
            }
            Body::LegalHoldSet(body) => {
                (body.data_set, body.authorisation, body.leaves) = (DATA_SET.into(), None, Vec::new())
            }
            Body::LegalHoldLifted(body) => body.hold = self.leaf(Kind::LegalHoldSet),
            Body::DisputeOpened(body) => body.objection = self.leaf(Kind::ObjectionRaised),
            Body::DisputeEscalated(body) => body.dispute = self.leaf(Kind::ObjectionRaised),
            Body::DisputeDecided(body) => body.dispute = self.leaf(Kind::ObjectionRaised),
            Body::CaseOpened(body) => body.leaves = vec![self.leaves[&Kind::AccessExecuted]],
            Body::CaseClosed(body) => body.case = self.leaf(Kind::AccessExecuted),
            Body::CertificateBound(_) | Body::CertificateRevoked(_) => {}
            Body::SubjectKeyDestroyed(_) | Body::Anchor(_) => {}
            body => assert_eq!(Kind::of(body).row().nature, Nature::Governance, "the table lacks {body:?}"),
        }
    }

    /// Tries each kind with each department, and then records it, as far as the rules accept its specimen.
    async fn write_each_kind(&mut self) {
        let mut health = self.department(1, 1, HEALTH).await;
        let mut police = self.department(1, 1, POLICE).await;
        // Its CA may put any name into a certificate.
        let mut rival = self.department(2, 2, HEALTH).await;
        let mut bureau = self.cluster.client(1, 1).await;

        for &kind in submitted_kinds().iter() {
            let (writer, record) = self.row(kind);
            let size = self.settle().await;
            let is_for_admin =
                kind.row().nature == Nature::Governance || kind.row().name.starts_with("certificate");
            let is_refused = |result: Result<(), Status>, name| {
                is_out_of_scope(&result, name) || is_for_admin && reason(result) == "NOT_PERMITTED"
            };

            let own = self.record(1, Body::AccessExecuted(access(POLICE, CLINIC, None)));
            assert!(
                is_refused(police.submit_batch(batch(&[own, record.clone()])).await.map(drop), POLICE),
                "{kind:?}"
            );
            let copied = Record { submitter: 2, ..record.clone() };
            assert!(is_refused(rival.submit(submit(&copied)).await.map(drop), HEALTH), "{kind:?}");
            if writer == Writer::WholeBureau {
                assert!(is_refused(health.submit(submit(&record)).await.map(drop), HEALTH), "{kind:?}");
            }
            assert_eq!(self.settle().await, size, "{kind:?}");

            let client = if writer == Writer::Department { &mut health } else { &mut bureau };
            match client.submit(submit(&record)).await {
                Ok(response) => {
                    self.leaves.insert(kind, response.into_inner().submitted.unwrap().leaf_index.unwrap());
                }
                // Only the rules may object.
                Err(status) => assert!(
                    writer == Writer::WholeBureau || status.code() == Code::FailedPrecondition,
                    "{kind:?}: {status}"
                ),
            }
        }
        self.write(3, Body::AccessExecuted(access("org:x", "org:y", None))).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn each_kind_is_written_and_read_only_by_its_department() {
    let mut scene = Scene::start().await;
    scene.write_each_kind().await;
    assert!(scene.leaves.len() >= 25, "{:?}", scene.leaves);

    let is_common = |kind: Kind| {
        let name = kind.row().name;
        kind.row().nature == Nature::Governance
            || name.starts_with("catalogue")
            || matches!(kind, Kind::Anchor | Kind::SubjectKeyDestroyed)
    };
    for member in [1, 2] {
        for (bureau, name) in [(1, HEALTH), (1, POLICE), (3, HEALTH)] {
            let mut client = scene.department(bureau, member, name).await;
            client.get_checkpoint(v1::GetCheckpointRequest { min_size: scene.settle().await }).await.unwrap();

            for (stub, is_served) in served(&mut client).await {
                let kind = Kind::from_number(stub.kind).unwrap();
                let is_own = (bureau, name) == (1, HEALTH) && stub.submitter.0 != 3;
                let is_other_bureaus_key = kind == Kind::SubjectKeyDestroyed && bureau != 1;
                let expected = is_own || is_common(kind) && !is_other_bureaus_key;
                assert_eq!(is_served, expected, "{kind:?} for {name} of {bureau} at {member}");
            }
        }
    }
    scene.cluster.stop().await;
}

/// Whether a call tells a department of the health department's grant or access. `None` for a call that cannot.
async fn reveals(scene: &Scene, client: &mut Ledger, call: &str, name: &str) -> Option<bool> {
    let grant = scene.leaf(Kind::AuthorisationGranted);
    let leaf_index = grant.unwrap().index;
    let check = |citation| v1::CheckAccessRequest {
        access: Some(Access::AccessExecuted(access(HEALTH, CLINIC, citation))),
        ..Default::default()
    };
    let unless_refused = |result: Result<(), Status>| {
        assert!(result.is_ok() || is_out_of_scope(&result, name), "{call}: {result:?}");
        result.is_ok()
    };

    Some(match call {
        "CheckAccess" => unless_refused(client.check_access(check(grant)).await.map(drop)),
        "FindAuthorisation" => {
            let request = v1::FindAuthorisationRequest { check: Some(check(None)) };
            unless_refused(client.find_authorisation(request).await.map(drop))
        }
        "GetAuthorisation" => {
            let request = v1::GetAuthorisationRequest { leaf_index, ..Default::default() };
            unless_refused(client.get_authorisation(request).await.map(drop))
        }
        "ListDossiers" => {
            let kind = Kind::AuthorisationGranted.number().into();
            let request = v1::ListDossiersRequest { kind, page_size: 1, ..Default::default() };
            let page = client.list_dossiers(request).await.unwrap().into_inner();
            !page.dossiers.is_empty() || page.next_leaf.is_some()
        }
        "Query" => {
            let mut is_answered = false;
            for question in [
                Question { providers: vec![HEALTH.into()], ..Default::default() },
                Question { authorisations: vec![leaf_index], ..Default::default() },
            ] {
                is_answered |= unless_refused(ask(&scene.cluster, client, request(question)).await.map(drop));
            }
            is_answered
        }
        "CountHoldings" => {
            assert!(is_out_of_scope(&client.count_holdings(v1::CountHoldingsRequest::default()).await, name));
            return None;
        }
        "ListHolds" => {
            assert!(is_out_of_scope(&client.list_holds(v1::ListHoldsRequest::default()).await, name));
            return None;
        }
        // The test of the kinds covers these.
        "GetRecord" | "ListRecords" | "WatchRecords" | "GetReceipt" => return None,
        "Submit" | "SubmitEach" | "SubmitBatch" | "SubmitStream" => return None,
        // These have only stubs, hashes, governance or the caller's own input.
        "GetInclusionProof" | "GetConsistencyProof" | "GetCheckpoint" | "GetStatistics" | "GetBureau" => {
            return None;
        }
        "GetMembers" | "ListParties" | "ListProposals" | "GetRetention" | "EncodeRecord" => return None,
        _ => panic!("the table lacks {call}"),
    })
}

#[tokio::test(flavor = "multi_thread")]
async fn each_call_tells_only_the_department_of_its_records() {
    let mut scene = Scene::start().await;
    let grant = scene.write(1, Body::AuthorisationGranted(terms(HEALTH, CLINIC, DATA_SET))).await;
    scene.leaves.insert(Kind::AuthorisationGranted, grant.unwrap().index);

    // No role with a scope may call another service.
    let schema: prost_types::FileDescriptorSet =
        prost::Message::decode(muniment_proto::FILE_DESCRIPTOR_SET).unwrap();
    let services =
        schema.file.iter().flat_map(|file| &file.service).filter(|it| it.name() == "LedgerService");
    let calls = BTreeSet::from_iter(services.flat_map(|service| &service.method).map(|method| method.name()));

    for member in [1, 2] {
        for (bureau, name) in [(1, HEALTH), (1, POLICE), (3, HEALTH)] {
            let mut client = scene.department(bureau, member, name).await;
            for call in &calls {
                let is_told = reveals(&scene, &mut client, call, name).await;
                let is_own = (bureau, name) == (1, HEALTH);
                assert!(is_told.is_none_or(|is_told| is_told == is_own), "{call} for {name} of {bureau}");
            }
        }
    }
    scene.cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_department_cannot_act_through_what_its_own_record_refers_to() {
    let scene = Scene::start().await;
    let health_grant = scene.write(1, Body::AuthorisationGranted(terms(HEALTH, CLINIC, DATA_SET))).await;
    let to_police = scene.write(1, Body::AuthorisationGranted(terms(HEALTH, POLICE, DATA_SET))).await;
    scene.write(1, Body::CataloguePublished(entry("dataset:fines", POLICE))).await;
    let own = scene.write(1, Body::AccessExecuted(access(POLICE, TAX, None))).await;
    let moved = scene.write(1, correction(own, "provider", POLICE)).await;
    let cited = health_grant.unwrap().index.to_string();

    let mut police = scene.department(1, 1, POLICE).await;
    let approval = records::AuthorisationGranted {
        application: scene.applications[0],
        ..terms(POLICE, CLINIC, "dataset:fines")
    };
    for body in [
        Body::AuthorisationGranted(terms(POLICE, CLINIC, DATA_SET)),
        Body::AuthorisationGranted(approval),
        Body::CatalogueUpdated(records::CatalogueUpdated { entry: Some(entry(DATA_SET, POLICE)) }),
        Body::AuthorisationRevoked(records::AuthorisationRevoked {
            authorisation: to_police,
            ..Default::default()
        }),
        Body::AccessExecuted(access(POLICE, CLINIC, health_grant)),
        Body::AccessExecuted(access(POLICE, CLINIC, to_police)),
        correction(own, "provider", HEALTH),
        correction(own, "access_executed.provider", HEALTH),
        correction(moved, "value", HEALTH),
        correction(own, "side", "SIDE_CONSUMER"),
        correction(own, "authorisation.index", &cited),
        correction(own, "authorisation", &format!(" {cited}")),
        reply(own, "accept outside-grant"),
        reply(scene.received, "deny-all missing"),
    ] {
        let result = police.submit(submit(&scene.record(1, body.clone()))).await;
        assert!(is_out_of_scope(&result, POLICE), "{body:?}: {result:?}");
    }

    let future = Body::AccessExecuted(access(POLICE, CLINIC, Some(Leaf { index: 1_000 })));
    assert_eq!(reason(police.submit(submit(&scene.record(1, future))).await), "MEMBER_NOT_CAUGHT_UP");

    police.submit(submit(&scene.record(1, correction(own, "consumer", HEALTH)))).await.unwrap();
    let mut tax = scene.department(1, 1, TAX).await;
    tax.submit(submit(&scene.record(1, reply(own, "accept outside-grant")))).await.unwrap();
    scene.cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_department_cannot_speak_for_a_sibling_that_it_works_with() {
    let scene = Scene::start().await;
    let used = |relying: &str| {
        let Some(Body::LicenceUsed(specimen)) = example(Kind::LicenceUsed).body else { unreachable!() };
        let (issuer, relying) = (HEALTH.into(), relying.into());
        Body::LicenceUsed(records::LicenceUsed { issuer, relying, authorisation: None, ..specimen })
    };
    let siblings_use = scene.write(1, used(POLICE)).await;
    let clinics_use = scene.write(1, used(CLINIC)).await;
    let own = scene.write(1, Body::AccessExecuted(of_many(access(HEALTH, CLINIC, None)))).await;

    let processed = terms(CLINIC, POLICE, "dataset:beds");
    let processed = records::AuthorisationGranted { processor: HEALTH.into(), quota_rows: 10, ..processed };
    let authorisation = scene.write(2, Body::AuthorisationGranted(processed)).await;
    let side = records::Side::Consumer.into();
    let Some(Body::DataDestroyed(destroyed)) = example(Kind::DataDestroyed).body else { unreachable!() };

    let bodies = [
        used(POLICE),
        correction(siblings_use, "relying", CLINIC),
        correction(clinics_use, "relying", POLICE),
        Body::AccessExecuted(records::AccessExecuted { side, ..access(CLINIC, HEALTH, authorisation) }),
        Body::DataDestroyed(records::DataDestroyed { consumer: HEALTH.into(), authorisation, ..destroyed }),
    ];
    let list = scene.record(1, Body::SubjectsListed(listed("another")));
    let list = Record { references: vec![own.unwrap().index], ..list };
    let actor = Some(records::Actor { system: "system:console".into(), ..Default::default() });
    let by_staff = Record { actor, ..scene.record(1, used(HEALTH)) };

    let mut health = scene.department(1, 1, HEALTH).await;
    for record in bodies.map(|body| scene.record(1, body)).into_iter().chain([list, by_staff]) {
        let result = health.submit(submit(&record)).await;
        assert!(is_out_of_scope(&result, HEALTH), "{record:?}: {result:?}");
    }
    health.submit(submit(&scene.record(1, used(CLINIC)))).await.unwrap();
    scene.cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn every_path_of_a_write_keeps_the_scope_and_the_streams_apart() {
    let scene = Scene::start().await;
    let foreign = scene.record(1, Body::AccessExecuted(access(HEALTH, CLINIC, None)));
    let mut police = scene.department(1, 1, POLICE).await;

    let v1::SubmitRequest { request_id, record, .. } = submit(&foreign);
    let items = vec![v1::StreamItem { request_id, record }];
    let message = v1::SubmitStreamRequest { items: items.clone(), ..Default::default() };
    let mut stream = police.submit_stream(futures::stream::iter([message])).await.unwrap().into_inner();
    assert!(is_out_of_scope(&stream.message().await, POLICE));
    let each = police.submit_each(v1::SubmitEachRequest { items, ..Default::default() }).await;
    assert!(format!("{each:?}").contains("acts only for"), "{each:?}");

    let replica =
        scene.cluster.channel(scene.cluster.authorities[0].issue(Role::Node, "hefei-replica"), 1).await;
    let mut forwarded = Request::new(submit(&foreign));
    let caller = format!("1/client+{}/job", scope(POLICE).encode());
    forwarded.metadata_mut().insert("muniment-forwarded-for", caller.parse().unwrap());
    assert!(is_out_of_scope(&LedgerServiceClient::new(replica.unwrap()).submit(forwarded).await, POLICE));

    let narrowed = |name: &str| {
        let mut request = Request::new(submit(&foreign));
        request.metadata_mut().insert(HEADER, scope(name).encode().parse().unwrap());
        request
    };
    let mut bureau = scene.cluster.client(1, 1).await;
    assert!(is_out_of_scope(&bureau.submit(narrowed(POLICE)).await, POLICE));
    assert!(is_out_of_scope(&police.submit(narrowed(HEALTH)).await, POLICE));
    assert!(bureau.submit(narrowed(HEALTH)).await.unwrap().metadata().contains_key(HEADER));

    for (id, is_own) in
        [("outbox", false), ("import-aaaaaaaaaaaaaaaa", false), ("department/job/outbox", true)]
    {
        let stream = Some(records::Stream { id: id.into(), sequence: 0 });
        let record = Record { stream, ..scene.record(1, Body::AccessExecuted(access(POLICE, CLINIC, None))) };
        let result = police.submit(submit(&record)).await;
        assert!(if is_own { result.is_ok() } else { is_out_of_scope(&result, POLICE) }, "{id}: {result:?}");
    }
    scene.cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lookup_without_a_party_shows_no_trace_of_a_siblings_match() {
    let scene = Scene::start().await;
    let mut leaves = Vec::new();
    for provider in [POLICE, HEALTH, POLICE] {
        leaves
            .push(scene.write(1, Body::AccessExecuted(access(provider, CLINIC, None))).await.unwrap().index);
    }

    let mut police = scene.department(1, 1, POLICE).await;
    let by_id = Question { submitters: vec![1], exchanges: vec![EXCHANGE.into()], ..Default::default() };
    let lookup = v1::QueryRequest { unproven: true, page_size: 1, ..request(by_id.clone()) };
    assert_eq!(police.query(lookup.clone()).await.unwrap().into_inner().next_leaf, leaves[2]);
    assert_eq!(ask(&scene.cluster, &mut police, lookup).await.unwrap(), (vec![leaves[0], leaves[2]], 0));

    let by_data_set =
        Question { submitters: vec![1], data_sets: vec![DATA_SET.into()], ..Default::default() };
    for request in [request(by_id), v1::QueryRequest { unproven: true, ..request(by_data_set) }] {
        assert!(is_out_of_scope(&police.query(request).await, POLICE));
    }
    scene.cluster.stop().await;
}
