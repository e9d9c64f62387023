//! Queries: the index agrees with a scan even after damage, and a bureau can ask only for what it may read.

use muniment_core::answer::AnswerVerifier;
use muniment_core::trust::TrustFile;
use muniment_core::v1::record::Body;
use muniment_core::v1::{AnswerHead, Period, Question, Record, Time};
use muniment_core::{Stub, Suite};
use muniment_proto::v1;
use muniment_service::ServiceLimits;
use tonic::Status;

use crate::cluster::{Cluster, Ledger, now};
use crate::synthetic::{access, batch, reason};

const HOUR_MS: u64 = 3_600_000;

fn random(seed: u64) -> impl FnMut(u8) -> u8 {
    let mut bytes = Suite::Blake3.hash(&[&seed.to_be_bytes()]).0.into_iter();
    move |below| bytes.next().unwrap() % below
}

/// The leaves of a verified answer, and how many are withheld.
pub(crate) async fn ask(
    cluster: &Cluster,
    client: &mut Ledger,
    mut request: v1::QueryRequest,
) -> Result<(Vec<u64>, usize), Status> {
    let mut response = client.query(request.clone()).await?.into_inner();
    let head = AnswerHead {
        question: request.question.clone(),
        checkpoint: response.checkpoint.to_vec(),
        handovers: vec![],
    };
    let verifier = AnswerVerifier::new(&head, &TrustFile::of_founding(&cluster.founding)).unwrap();
    let (mut verifier, mut leaves) =
        (if request.unproven { verifier.unproven() } else { verifier }, Vec::new());
    loop {
        leaves.extend(verifier.page(&response.page.unwrap()).unwrap());
        if response.next_leaf == response.tree_size {
            verifier.finish().unwrap();
            let withheld = leaves.iter().filter(|leaf| leaf.checked.record.is_none()).count();
            return Ok((leaves.iter().map(|leaf| leaf.index.0).collect(), withheld));
        }
        (request.from_leaf, request.tree_size) = (response.next_leaf, response.tree_size);
        response = client.query(request.clone()).await?.into_inner();
    }
}

#[tokio::test]
async fn a_question_with_a_tag_is_not_passed_to_other_members() {
    let cluster = Cluster::start().await;
    let mut client = cluster.client(1, 1).await;
    client.submit_batch(batch(&[access(&cluster.founding.ledger_id(), 1)])).await.unwrap();

    let own = Question { submitters: vec![1], ..Question::default() };
    let by_subject = Question { subject_tags: vec![vec![1; 32]], ..own.clone() };
    let by_holder = Question { holder_tags: vec![vec![1; 32]], ..own };
    for question in [by_subject, by_holder] {
        let refused = ask(&cluster, &mut client, request(question.clone())).await.unwrap_err();
        assert!(refused.message().contains("ask by the exchange IDs"), "{refused}");

        let unproven = v1::QueryRequest { unproven: true, ..request(question) };
        assert_eq!(ask(&cluster, &mut client, unproven).await.unwrap(), (vec![], 0));
    }
}

pub(crate) fn request(question: Question) -> v1::QueryRequest {
    v1::QueryRequest { question: Some(question), ..v1::QueryRequest::default() }
}

/// Hefei's accesses over ten hours, between few parties, so that questions have several matches.
async fn fill(cluster: &Cluster, base_ms: u64) -> Vec<(Stub, Record)> {
    let (mut client, mut records) = (cluster.client(1, 1).await, Vec::new());
    for seed in 0..203 {
        let (mut draw, mut record) = (random(seed), access(&cluster.ledger_id(), 1));
        let Some(Body::AccessExecuted(body)) = &mut record.body else { unreachable!() };
        (body.provider, body.consumer) = (format!("org:{}", draw(3)), format!("org:{}", draw(3)));
        body.data_set = format!("dataset:{}", draw(30));
        body.authorisation = (draw(2) == 0).then(|| muniment_core::v1::Leaf { index: draw(3).into() });
        let from_ms = base_ms + seed / 20 * HOUR_MS;
        record.occurred_at =
            Some(Time { from_ms, until_ms: if draw(9) == 0 { from_ms + 2 * HOUR_MS } else { 0 } });
        records.push(record);
    }
    for some in records.chunks(50) {
        client.submit_batch(batch(some)).await.unwrap();
    }
    let view = cluster.node(1).read_index().await.unwrap();
    let stub = |leaf| Stub::decode(&view.files.stub(muniment_core::LeafIndex(leaf)).unwrap()).unwrap();
    (0..).map(stub).take(records.len()).zip(records).collect()
}

fn draw_question(seed: u64, base_ms: u64, all: &[(Stub, Record)]) -> Question {
    let mut draw = random(1_000 + seed);
    let mut some = |scheme: &str, below| match draw(4) {
        count @ 0..2 => (0..=count).map(|_| format!("{scheme}:{}", draw(below))).collect(),
        _ => Vec::new(),
    };
    let (providers, consumers, data_sets) = (some("org", 4), some("org", 3), some("dataset", 30));
    let from_ms = base_ms + u64::from(draw(12)) * HOUR_MS;
    let accepted_ms = all[usize::from(draw(203))].0.accepted_at.0;
    Question {
        providers,
        consumers,
        data_sets,
        authorisations: if draw(5) == 0 { vec![draw(3).into()] } else { Vec::new() },
        flags_any: if draw(4) == 0 { draw(4).into() } else { 0 },
        kinds: if draw(4) == 0 { vec![50, 48] } else { Vec::new() },
        submitters: vec![1],
        occurred: (draw(3) == 0).then_some(Period { from_ms, to_ms: from_ms + HOUR_MS }),
        accepted: [Period { from_ms: accepted_ms, to_ms: 0 }, Period { from_ms: 0, to_ms: accepted_ms }]
            .get(usize::from(draw(6)))
            .copied(),
        ..Question::default()
    }
}

async fn assert_agrees_with_scan(cluster: &Cluster, base_ms: u64, all: &[(Stub, Record)], when: &str) {
    let (mut client, mut found) = (cluster.client(1, 1).await, 0);
    for seed in 0..60 {
        let question = draw_question(seed, base_ms, all);
        let scanned = (0..).zip(all).filter(|(_, (stub, record))| question.matches(stub, Some(record)));
        let scanned: Vec<u64> = scanned.map(|(leaf, _)| leaf).collect();
        let request =
            v1::QueryRequest { page_size: 40, unproven: seed % 3 == 0, ..request(question.clone()) };
        found += scanned.len();
        assert_eq!(ask(cluster, &mut client, request).await.unwrap(), (scanned, 0), "{when}: {question:?}");
    }
    assert!(found > 500, "{found} matches");
}

async fn wait_indexed(cluster: &Cluster) {
    let indexed = async {
        while !cluster.get("/metrics").await.1.contains("\nmuniment_indexed_leaves 203\n") {
            tokio::time::sleep(std::time::Duration::from_millis(20)).await;
        }
    };
    tokio::time::timeout(std::time::Duration::from_secs(60), indexed).await.expect("the index covers all");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_index_agrees_with_a_scan_also_after_rows_are_changed_lost_or_never_written() {
    let mut cluster =
        Cluster::with(ServiceLimits { index_block_leaves: 32, ..ServiceLimits::default() }).await;
    let base_ms = now().0 - 13 * HOUR_MS;
    let all = fill(&cluster, base_ms).await;
    wait_indexed(&cluster).await;
    assert_agrees_with_scan(&cluster, base_ms, &all, "at first").await;
    // A row without its postings, a row that is gone, and the directory of release 0.1.0, which has no terms.
    for damage in ["emptied", "lost", "never written"] {
        cluster.stop_member(1).await;
        let db = sled::open(cluster.data_dir(1).join("lookup")).unwrap();
        let terms = db.open_tree("postings-00000000").unwrap();
        assert_eq!(terms.len(), 6 * 5, "before they are {damage}");
        for (key, value) in
            terms.iter().map(Result::unwrap).filter(|(_, value)| value.len() > 4 && value.len() != 20)
        {
            match damage {
                "emptied" => terms.insert(key, &value[value.len() - 4..]).unwrap(),
                _ => terms.remove(key).unwrap(),
            };
        }
        if damage == "never written" {
            db.drop_tree("postings-00000000").unwrap();
        }
        db.flush().unwrap();
        drop((terms, db));
        cluster.start_member(1).await;
        cluster.wait_running().await;
        assert_agrees_with_scan(&cluster, base_ms, &all, damage).await;
        wait_indexed(&cluster).await;
        assert!(!cluster.data_dir(1).join("lookup.aside").exists(), "the other lookups stay");
    }
    assert_agrees_with_scan(&cluster, base_ms, &all, "rebuilt").await;
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_index_agrees_with_a_scan_through_summaries() {
    let cluster = Cluster::with(ServiceLimits { index_block_leaves: 4, ..ServiceLimits::default() }).await;
    let base_ms = now().0 - 13 * HOUR_MS;
    let all = fill(&cluster, base_ms).await;

    crate::indexed::wait_built(&cluster).await;
    assert_agrees_with_scan(&cluster, base_ms, &all, "with three summaries").await;
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_bureau_asks_only_for_what_it_may_read_and_only_a_quorum_proves_an_answer() {
    let mut cluster = Cluster::start().await;
    let (mut client, all) = (cluster.client(2, 2).await, Question::default);
    assert_eq!(reason(client.query(request(all())).await), "NOT_FOUND");
    let mut records = [access(&cluster.ledger_id(), 1), access(&cluster.ledger_id(), 1)];
    let Some(Body::AccessExecuted(body)) = &mut records[1].body else { unreachable!() };
    body.consumer = "bureau:bozhou".to_owned();
    cluster.client(1, 1).await.submit_batch(batch(&records)).await.unwrap();
    let names = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect::<Vec<_>>();
    let own = || Question { consumers: names(&["bureau:bozhou"]), ..all() };
    assert_eq!(ask(&cluster, &mut client, request(own())).await.unwrap(), (vec![1], 0));
    assert_eq!(
        ask(&cluster, &mut client, request(Question { flags_any: 1, ..all() })).await.unwrap(),
        (vec![0, 1], 1)
    );
    for question in [
        Question { consumers: names(&["bureau:bozhou", "bureau:wuhu"]), ..all() },
        Question { data_sets: names(&["catalogue:307009001/15"]), submitters: vec![2, 1], ..all() },
        Question { authorisations: vec![0], ..all() },
        Question { occurred: Some(Period { from_ms: 1, to_ms: 0 }), ..all() },
    ] {
        assert_eq!(reason(client.query(request(question)).await), "NOT_PERMITTED");
    }
    for invalid in [
        request(Question { kinds: vec![1], ..all() }),
        v1::QueryRequest { question_digest: vec![0; 32].into(), ..request(own()) },
        v1::QueryRequest { from_leaf: 2, ..request(own()) },
    ] {
        assert_eq!(reason(client.query(invalid).await), "INVALID_REQUEST");
    }

    cluster.stop_member(3).await;
    let stale = || v1::QueryRequest { stale_ok: Some(v1::StaleOk::default()), ..request(own()) };
    assert_eq!(ask(&cluster, &mut client, stale()).await.unwrap(), (vec![1], 0));
    cluster.stop_member(1).await;
    assert_eq!(reason(client.query(stale()).await), "NO_QUORUM");
    let unproven = v1::QueryRequest { unproven: true, ..stale() };
    assert_eq!(ask(&cluster, &mut client, unproven).await.unwrap(), (vec![1], 0));
    cluster.stop().await;
}

/// Finds nothing, a few leaves at a time.
struct FindsNothing;

impl muniment_raft::Evaluator for FindsNothing {
    fn evaluate(
        &self,
        _: Question,
        _: muniment_state_machine::Scope,
        _: std::sync::Arc<muniment_raft::LedgerView>,
        range: std::ops::Range<muniment_core::LeafIndex>,
        _: tokio::sync::OwnedSemaphorePermit,
    ) -> futures::future::BoxFuture<'static, Option<muniment_raft::Matches>> {
        let until = range.end.min(muniment_core::LeafIndex(range.start.0 + 2));
        Box::pin(std::future::ready(Some(muniment_raft::Matches { leaves: Vec::new(), until })))
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn pages_shrink_to_what_slow_members_reach_and_differing_matches_are_not_signed() {
    let cluster = Cluster::start().await;
    let mut client = cluster.client(1, 1).await;
    let records: Vec<_> = (0..5).map(|_| access(&cluster.ledger_id(), 1)).collect();
    client.submit_batch(batch(&records)).await.unwrap();
    let evaluator: std::sync::Arc<dyn muniment_raft::Evaluator> = std::sync::Arc::new(FindsNothing);
    [2, 3]
        .iter()
        .for_each(|member| cluster.node(*member).set_evaluator(std::sync::Arc::downgrade(&evaluator)));
    let none = || request(Question { kinds: vec![50], ..Question::default() });
    assert_eq!(client.query(none()).await.unwrap().into_inner().next_leaf, 2);
    assert_eq!(ask(&cluster, &mut client, none()).await.unwrap(), (vec![], 0));
    let refused = client.query(request(Question::default())).await.unwrap_err();
    assert!(refused.message().contains("found other matches"), "{refused:?}");
    cluster.stop().await;
}
