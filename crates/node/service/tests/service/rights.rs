//! A bureau cannot gain read access to another bureau's records by submitting records of its own.

use muniment_core::v1::record::Body;
use muniment_core::v1::{self as records, Question, Record, Visibility};
use muniment_core::{LeafIndex, RulesVersion, Stub};
use muniment_proto::v1;
use muniment_proto::v1::get_record_request::Name;
use muniment_service::ServiceLimits;

use crate::cluster::{Cluster, Ledger};
use crate::queries::{ask, request};
use crate::synthetic::{access, of, reason, submit};

const BOZHOU: u32 = 2;
const WUHU: u32 = 3;
/// Under the first, a licence's issue is looked up in the index. Under the second, the state has its leaf.
const LICENCE_RULES: [RulesVersion; 2] = [RulesVersion::FOLLOW_UP, RulesVersion::LICENCE_TERMS];

async fn write(cluster: &Cluster, record: &Record) -> u64 {
    let mut client = cluster.client(record.submitter, record.submitter.into()).await;
    let request = v1::SubmitRequest { wait_for: v1::Level::Cosigned.into(), ..submit(record) };
    client.submit(request).await.unwrap().into_inner().submitted.unwrap().leaf_index.unwrap()
}

/// The leaves of Bozhou whose bodies a client can read. Checks that all read methods agree.
async fn readable(client: &mut Ledger) -> Vec<u64> {
    let filter = Some(v1::RecordFilter { submitter: Some(BOZHOU), ..Default::default() });
    let listed = client.list_records(v1::ListRecordsRequest { filter, ..Default::default() }).await;
    let listed = listed.unwrap().into_inner().records;
    let question = Some(Question { submitters: vec![BOZHOU], ..Default::default() });
    let answer = client.query(v1::QueryRequest { question, ..Default::default() }).await;
    let answered = answer.unwrap().into_inner().page.unwrap().records;
    assert_eq!(answered.len(), listed.len());
    for (record, answered) in listed.iter().zip(answered) {
        let leaf_index = record.leaf_index;
        let got = v1::GetRecordRequest { name: Some(Name::LeafIndex(leaf_index)), ..Default::default() };
        let withheld = [
            client.get_record(got).await.unwrap().into_inner().record.unwrap().withheld,
            client
                .get_receipt(v1::GetReceiptRequest { leaf_index, ..Default::default() })
                .await
                .unwrap()
                .into_inner()
                .withheld,
            matches!(answered.content, Some(records::answer_record::Content::Withheld(_))),
        ];
        assert_eq!(withheld, [record.withheld; 3], "leaf {leaf_index}");
    }
    listed.iter().filter(|record| !record.withheld).map(|record| record.leaf_index).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn issuing_a_licence_opens_only_its_later_uses_that_are_not_confidential() {
    for rules in LICENCE_RULES {
        only_later_uses_open(rules, |issue| issue).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_confidential_issue_is_found_by_its_number_and_opens_the_same_uses() {
    let hide = |issue| Record { visibility: Visibility::Hidden.into(), supervisor: 1, ..issue };
    for rules in LICENCE_RULES {
        only_later_uses_open(rules, hide).await;
    }
}

async fn only_later_uses_open(rules: RulesVersion, as_submitted: fn(Record) -> Record) {
    let mut cluster =
        Cluster::with_rules(rules, ServiceLimits { index_block_leaves: 2, ..Default::default() }).await;
    let (id, issuer, licence) = (cluster.ledger_id(), "org:justice".to_owned(), "licence:1".to_owned());
    let used = records::LicenceUsed {
        licence: licence.clone(),
        issuer: issuer.clone(),
        relying: "bureau:bozhou".to_owned(),
        holder_tag: vec![7; 32],
        matter: "matter:arrest".to_owned(),
        mode: 1,
        ..Default::default()
    };
    let open = of(&id, BOZHOU, Body::LicenceUsed(used));
    let hidden = Record { visibility: Visibility::Hidden.into(), supervisor: 1, ..open.clone() };
    let issued = records::LicenceIssued {
        licence,
        issuer,
        holder_tag: vec![9; 32],
        r#type: "lawyer".to_owned(),
        digest: vec![1; 32],
        valid: Some(records::Period { from_ms: 1, to_ms: 0 }),
        ..Default::default()
    };
    for record in [&hidden, &open, &as_submitted(of(&id, WUHU, Body::LicenceIssued(issued))), &hidden] {
        write(&cluster, record).await;
    }
    let later = write(&cluster, &open).await;
    assert_eq!(readable(&mut cluster.client(WUHU, 3).await).await, [later]);
    cluster.stop_member(3).await;
    cluster.start_member(3).await;
    cluster.wait_running().await;
    assert_eq!(readable(&mut cluster.client(WUHU, 3).await).await, [later], "after a restart");
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_grant_at_a_leaf_that_a_record_cited_earlier_neither_opens_nor_probes_it() {
    let cluster = Cluster::start().await;
    let (id, clinic, data_set) = (cluster.ledger_id(), "org:clinic".to_owned(), "dataset:bait".to_owned());
    let mut citing = access(&id, BOZHOU);
    let Some(Body::AccessExecuted(body)) = &mut citing.body else { unreachable!() };
    body.authorisation = Some(records::Leaf { index: 2 });
    write(&cluster, &citing).await;
    let entry = records::CataloguePublished {
        data_set: data_set.clone(),
        provider: clinic.clone(),
        title: "Bait".to_owned(),
        share_class: 1,
        version: 1,
        ..Default::default()
    };
    write(&cluster, &of(&id, WUHU, Body::CataloguePublished(entry))).await;
    let granted = records::AuthorisationGranted {
        grantor: clinic,
        grantee: "bureau:bozhou".to_owned(),
        data_sets: vec![data_set.clone()],
        valid: Some(records::Period { from_ms: 1, to_ms: 0 }),
        ..Default::default()
    };
    assert_eq!(write(&cluster, &of(&id, WUHU, Body::AuthorisationGranted(granted))).await, 2);
    let hidden = Record { visibility: Visibility::Hidden.into(), supervisor: 1, ..citing.clone() };
    let later = vec![write(&cluster, &citing).await, write(&cluster, &hidden).await];
    let mut client = cluster.client(WUHU, 3).await;
    assert_eq!(readable(&mut client).await, later);

    // Verifiers reject an answer with a withheld match, so none is given, whatever the match's body.
    let by_grant = Question { authorisations: vec![2], ..Default::default() };
    for data_sets in [vec![], vec![data_set], vec!["catalogue:307009001/15".to_owned()]] {
        let query = request(Question { data_sets, ..by_grant.clone() });
        assert_eq!(reason(ask(&cluster, &mut client, query).await), "NOT_PERMITTED");
    }
    let granted = cluster.node(3).view().unwrap().files.stub(LeafIndex(2)).unwrap();
    let accepted = Some(records::Period { from_ms: Stub::decode(&granted).unwrap().accepted_at.0, to_ms: 0 });
    let since_grant = request(Question { accepted, ..by_grant.clone() });
    assert_eq!(ask(&cluster, &mut client, since_grant).await.unwrap(), (later, 0));
    let of_grantee = ask(&cluster, &mut cluster.client(BOZHOU, 2).await, request(by_grant)).await;
    assert_eq!(of_grantee.unwrap(), (vec![0, 3, 4], 0), "its own early citation is no obstacle");
    cluster.stop().await;
}
