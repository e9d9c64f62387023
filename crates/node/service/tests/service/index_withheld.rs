//! A query's work is the same whether its terms are absent, rare or common in records withheld from the caller.

use muniment_core::Kind;
use muniment_core::v1::record::Body;
use muniment_core::v1::{AuthorisationGranted, CataloguePublished, Leaf, Period, Question, Record};
use muniment_peer::tls::Role;
use muniment_proto::v1::QueryRequest;
use muniment_service::ServiceLimits;

use crate::cluster::{Cluster, Ledger};
use crate::indexed::{metrics, wait_built};
use crate::queries::{ask, request};
use crate::synthetic::{access, batch, of};

const HEFEI: u32 = 1;
const BOZHOU: u32 = 2;
const OWN_NAME: &str = "bureau:bozhou";
const GRANT: u64 = 3;

/// Hefei's access, with a value in each field that follows from `name`.
fn named(cluster: &Cluster, name: &str, grant: u64) -> Record {
    let mut record = access(&cluster.ledger_id(), HEFEI);
    let Some(Body::AccessExecuted(body)) = &mut record.body else { unreachable!() };

    body.provider = identifier(name);
    body.consumer = identifier(name);
    body.data_set = identifier(name);
    body.exchange = name.to_owned();
    body.subject_tags = vec![tag(name)];
    body.authorisation = Some(Leaf { index: grant });
    record
}

fn identifier(name: &str) -> String {
    format!("org:{name}")
}

fn tag(name: &str) -> Vec<u8> {
    format!("{name:32}").into_bytes()
}

/// A leaf beyond the ledger, for a name to cite.
fn cited_by(name: &str) -> u64 {
    name.bytes().map(u64::from).sum::<u64>() + 1_000
}

async fn submit(cluster: &Cluster, records: &[Record]) {
    let bureau = records[0].submitter;
    cluster.client(bureau, bureau.into()).await.submit_batch(batch(records)).await.unwrap();
}

/// A summary, two further blocks and the newest block. In each of the three parts, Bozhou has one access that is
/// in all its scopes. Hefei has one with rare terms, and the rest with common ones. Returns Bozhou's leaves.
async fn ledger() -> (Cluster, Vec<u64>) {
    let cluster = Cluster::with(ServiceLimits { index_block_leaves: 8, ..ServiceLimits::default() }).await;

    let entry = CataloguePublished {
        data_set: identifier("granted"),
        provider: OWN_NAME.to_owned(),
        title: "Granted".to_owned(),
        share_class: 1,
        version: 1,
        ..Default::default()
    };
    submit(&cluster, &[of(&cluster.ledger_id(), BOZHOU, Body::CataloguePublished(entry))]).await;

    let granted = AuthorisationGranted {
        grantor: OWN_NAME.to_owned(),
        grantee: "bureau:wuhu".to_owned(),
        data_sets: vec![identifier("granted")],
        valid: Some(Period { from_ms: 1, to_ms: 0 }),
        ..Default::default()
    };
    // Citing the grant early does not make these readable.
    submit(&cluster, &[named(&cluster, "rare", GRANT), named(&cluster, "common", GRANT)]).await;
    submit(&cluster, &[of(&cluster.ledger_id(), BOZHOU, Body::AuthorisationGranted(granted))]).await;

    let Some(Body::AccessExecuted(mut own)) = named(&cluster, "own", GRANT).body else { unreachable!() };
    own.provider = OWN_NAME.to_owned();
    own.consumer = OWN_NAME.to_owned();

    let parts = [4..128, 128..144, 144..151];
    for part in parts.clone() {
        submit(&cluster, &[of(&cluster.ledger_id(), BOZHOU, Body::AccessExecuted(own.clone()))]).await;

        let names = std::iter::once("rare").chain(part.skip(2).map(|_| "common"));
        let withheld: Vec<_> = names.map(|name| named(&cluster, name, cited_by(name))).collect();
        submit(&cluster, &withheld).await;
    }

    wait_built(&cluster).await;
    assert_eq!(metrics(&cluster, ["muniment_indexed_leaves"]).await, [151]);
    (cluster, parts.map(|part| part.start).into())
}

/// Bozhou's permitted questions. Those that name Hefei too would be permitted to Hefei in another scope.
fn scopes() -> [Question; 7] {
    let as_provider = Question { providers: vec![OWN_NAME.to_owned()], ..Default::default() };
    let as_consumer = Question { consumers: vec![OWN_NAME.to_owned()], ..Default::default() };
    let as_party = Question { authorisations: vec![GRANT], ..Default::default() };

    [
        Question { submitters: vec![BOZHOU], ..Default::default() },
        Question { submitters: vec![HEFEI], ..as_provider.clone() },
        Question { submitters: vec![HEFEI], ..as_consumer.clone() },
        Question { submitters: vec![HEFEI], ..as_party.clone() },
        as_provider,
        as_consumer,
        as_party,
    ]
}

/// The question with each further condition that follows from `name`.
fn narrowed(scope: &Question, name: &str) -> Vec<Question> {
    let mut questions = vec![
        Question { data_sets: vec![identifier(name)], ..scope.clone() },
        Question { exchanges: vec![name.to_owned()], ..scope.clone() },
        Question { subject_tags: vec![tag(name)], ..scope.clone() },
    ];

    if scope.providers.is_empty() {
        questions.push(Question { providers: vec![identifier(name)], ..scope.clone() });
    }
    if scope.consumers.is_empty() {
        questions.push(Question { consumers: vec![identifier(name)], ..scope.clone() });
    }
    if scope.authorisations.is_empty() {
        questions.push(Question { authorisations: vec![cited_by(name)], ..scope.clone() });
    }
    questions
}

/// No cosigner gets a question with a tag.
fn signed_if_possible(question: Question) -> QueryRequest {
    QueryRequest { unproven: !question.subject_tags.is_empty(), ..request(question) }
}

/// The rows that member 1 has read, and the runs that it has decoded.
async fn work_so_far(cluster: &Cluster) -> [u64; 2] {
    let [rows] = metrics(cluster, ["muniment_index_rows_read_total"]).await;
    [rows, cluster.members[&1].server.index_runs_decoded()]
}

/// Member 1's work for each question about a name. The pages start after the early citations, in their block.
async fn work_for(cluster: &Cluster, client: &mut Ledger, scope: &Question, name: &str) -> Vec<[u64; 2]> {
    let mut work = Vec::new();

    for question in narrowed(scope, name) {
        let mut request = signed_if_possible(question);
        request.from_leaf = GRANT;

        let before = work_so_far(cluster).await;
        let page = client.query(request).await.unwrap().into_inner().page.unwrap();
        let after = work_so_far(cluster).await;

        assert_eq!(page.records, []);
        work.push([after[0] - before[0], after[1] - before[1]]);
    }
    work
}

async fn assert_same_work(cluster: &Cluster, client: &mut Ledger, scope: &Question) {
    let absent = work_for(cluster, client, scope, "absent").await;
    assert!(absent[0][0] > 0, "the index is used");

    for name in ["rare", "common"] {
        assert_eq!(work_for(cluster, client, scope, name).await, absent, "{name} in {scope:?}");
    }
}

/// Stops one of the other members, so that every answer waits for member 1. Returns the one that is left.
async fn leave_one_peer(cluster: &mut Cluster) -> u64 {
    let is_third_leading = cluster.node(1).status().leader.is_some_and(|leader| leader.0 == 3);
    let (stopped, left) = if is_third_leading { (2, 3) } else { (3, 2) };

    cluster.stop_member(stopped).await;
    left
}

#[tokio::test(flavor = "multi_thread")]
async fn withheld_terms_change_no_work_of_the_answering_member_or_of_a_cosigner() {
    let (mut cluster, own_leaves) = ledger().await;
    let peer = leave_one_peer(&mut cluster).await;

    for member in [1, peer] {
        let mut client = cluster.client(BOZHOU, member).await;

        for scope in scopes() {
            assert_same_work(&cluster, &mut client, &scope).await;
        }

        // Each scope finds what is there. Bureau 3 keeps the submitters from being the scope.
        for scope in scopes().into_iter().filter(|scope| scope.submitters.is_empty()) {
            let scope = Question { submitters: vec![BOZHOU, 3], ..scope };

            for question in narrowed(&scope, "own").into_iter().take(3) {
                assert_eq!(
                    ask(&cluster, &mut client, signed_if_possible(question)).await.unwrap().0,
                    own_leaves
                );
            }
        }
    }

    // The counts do show a difference where the caller may read the records.
    let mut hefei = cluster.client(HEFEI, 1).await;
    let common =
        Question { submitters: vec![HEFEI], data_sets: vec![identifier("common")], ..Default::default() };
    let before = work_so_far(&cluster).await;
    ask(&cluster, &mut hefei, request(common)).await.unwrap();
    assert!(work_so_far(&cluster).await[1] > before[1] + 18);
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn kinds_that_a_role_may_not_read_change_no_work() {
    let (cluster, _) = ledger().await;
    let mut checker = cluster.ledger(HEFEI, 1, Role::Checker).await;

    let kinds = vec![Kind::AuthorisationGranted.number().into()];
    assert_same_work(
        &cluster,
        &mut checker,
        &Question { submitters: vec![HEFEI], kinds, ..Default::default() },
    )
    .await;
    cluster.stop().await;
}
