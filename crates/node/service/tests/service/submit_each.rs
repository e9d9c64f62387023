//! `SubmitEach`, and the requests with which the libraries get and correct permits.

use muniment_core::receipt::Receipt;
use muniment_core::v1::record::Body;
use muniment_core::verify::{Outcome, verify};
use muniment_core::{Condition, LeafIndex, RequestId, RulesVersion, not_served, v1 as records};
use muniment_peer::tls::Role;
use muniment_proto::submitted::{ResultError, SubmittedRecord};
use muniment_proto::v1;
use muniment_service::ServiceLimits;

use crate::cluster::{Cluster, now};
use crate::synthetic::{access, impossible, new_record, of, reason, refusal, request_id, submit};

fn item(record: &records::Record) -> v1::StreamItem {
    v1::StreamItem { request_id: request_id(), record: Some(new_record(record)) }
}

#[tokio::test(flavor = "multi_thread")]
async fn each_item_gets_its_own_result_and_all_receipts_share_a_checkpoint() {
    let cluster = Cluster::start().await;
    let ledger_id = cluster.ledger_id();
    let mut client = cluster.client(1, 1).await;

    let first = item(&access(&ledger_id, 1));
    let items = vec![
        first.clone(),
        v1::StreamItem { record: None, ..item(&access(&ledger_id, 1)) },
        item(&access(&ledger_id, 2)),
        item(&impossible(&ledger_id, 1)),
        first.clone(),
        item(&access(&ledger_id, 1)),
    ];
    let request = v1::SubmitEachRequest { items, wait_for: v1::Level::Cosigned.into(), ..Default::default() };
    let results = client.submit_each(request).await.unwrap().into_inner().results;

    let trust = cluster.node(1).trust_file();
    let mut checkpoints = Vec::new();
    let described =
        Vec::from_iter(results.into_iter().map(|result| match SubmittedRecord::try_from(result) {
            Ok(submitted) => {
                assert_eq!(verify(&submitted.receipt, &trust).outcome, Outcome::Verified);
                checkpoints.push(Receipt::decode(&submitted.receipt).unwrap().checkpoint);
                if submitted.duplicate { "duplicate" } else { "appended" }
            }
            Err(ResultError::Refused(report)) => report.reason.name(),
            Err(other) => panic!("{other}"),
        }));

    assert_eq!(
        described,
        ["appended", "INVALID_REQUEST", "NOT_PERMITTED", "DECISION_REFUSED", "duplicate", "appended"]
    );
    checkpoints.dedup();
    assert_eq!(checkpoints.len(), 1);

    let too_many = v1::SubmitEachRequest { items: vec![first; 129], ..Default::default() };
    assert_eq!(reason(client.submit_each(too_many).await), "RECORD_TOO_LARGE");
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn below_rules_6_the_condition_names_the_upgrade() {
    let cluster = Cluster::with_rules(RulesVersion::LICENCE_TERMS, ServiceLimits::default()).await;
    let id = RequestId::new(now(), [1; 10]).with_condition(Condition::Allowed);
    let request =
        v1::SubmitRequest { request_id: id.0.to_vec().into(), ..submit(&access(&cluster.ledger_id(), 1)) };

    let (reason, report) = refusal(cluster.client(1, 1).await.submit(request).await);
    assert_eq!(reason, "INVALID_REQUEST");
    assert!(report.message.contains("muniment cluster upgrade"), "{}", report.message);
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reporter_corrects_only_its_bureau_s_unflagged_report_and_only_as_not_served() {
    let cluster = Cluster::start().await;
    let ledger_id = cluster.ledger_id();
    let used = |bureau| {
        let [licence, issuer, relying] = ["licence:F-17", "org:issuer", "org:counter"].map(str::to_owned);
        let mode = records::LicenceUse::Shown.into();
        let used = records::LicenceUsed { licence, issuer, relying, mode, ..Default::default() };
        records::Record { body: Some(Body::LicenceUsed(used)), ..access(&ledger_id, bureau) }
    };

    let mut corrections = Vec::new();
    for record in [used(2), access(&ledger_id, 1), used(1)] {
        let mut client = cluster.client(record.submitter, record.submitter.into()).await;
        let submitted = client.submit(submit(&record)).await.unwrap().into_inner().submitted.unwrap();
        corrections.extend(
            not_served::correction(&record, LeafIndex(submitted.leaf_index.unwrap()), "").unwrap().body,
        );
    }
    let [of_another, of_flagged, Body::Corrected(own)] = <[Body; 3]>::try_from(corrections).unwrap() else {
        panic!()
    };
    let other_value =
        Body::Corrected(records::Corrected { value: "LICENCE_USE_FETCHED".to_owned(), ..own.clone() });

    let mut reporter = cluster.ledger(1, 1, Role::Reporter).await;
    let request = |body| submit(&records::Record { actor: used(1).actor, ..of(&ledger_id, 1, body) });
    for body in [of_another, of_flagged, other_value] {
        assert_eq!(reason(reporter.submit(request(body)).await), "NOT_PERMITTED");
    }
    let hidden = records::Record {
        actor: used(1).actor,
        visibility: records::Visibility::Hidden.into(),
        supervisor: 3,
        ..of(&ledger_id, 1, Body::Corrected(own.clone()))
    };
    assert_eq!(reason(reporter.submit(submit(&hidden)).await), "NOT_PERMITTED");

    reporter.submit(request(Body::Corrected(own))).await.unwrap();
    cluster.stop().await;
}
