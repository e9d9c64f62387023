//! A checked access is recorded with the verdict of its check.

use std::time::{SystemTime, UNIX_EPOCH};

use futures::future::{join, join_all};
use muniment_client::{CheckedAccess, Client, Error};
use muniment_core::v1::record::Body;
use muniment_core::{Flag, UnixMillis, Verdict, v1};
use muniment_peer::tls::AcceptOptions;
use muniment_proto::submission::Level;
use muniment_proto::submitted::Place;
use tokio::sync::Barrier;

use crate::ledger::{GOOD, Ledger};

const CALLERS: usize = 4;
const PROVIDER: &str = "org:health";
const CONSUMER: &str = "org:clinic";
const DATA_SET: &str = "dataset:vaccinations";

pub(crate) fn now() -> UnixMillis {
    let since_epoch = SystemTime::now().duration_since(UNIX_EPOCH).expect("after 1970");
    UnixMillis(since_epoch.as_millis().try_into().expect("64 bits"))
}

pub(crate) fn undated(body: Body) -> v1::Record {
    let actor = v1::Actor { system: "system:gateway".into(), ..Default::default() };
    v1::Record { actor: Some(actor), body: Some(body), ..Default::default() }
}

pub(crate) async fn submit(client: &Client, record: v1::Record) -> Place {
    let prepared = client.prepare(record).expect("a valid record");
    let submitted = Box::pin(client.submit(&prepared, Level::Committed)).await.expect("it is appended");
    submitted.place.expect("a leaf")
}

pub(crate) async fn decide(client: &Client, body: Body) -> Place {
    submit(client, v1::Record { occurred_at: Some(v1::Time::at(now())), ..undated(body) }).await
}

async fn publish(client: &Client) {
    let entry = v1::CataloguePublished {
        data_set: DATA_SET.into(),
        provider: PROVIDER.into(),
        title: "Vaccinations".into(),
        share_class: v1::ShareClass::Conditional.into(),
        version: 1,
        ..Default::default()
    };
    decide(client, Body::CataloguePublished(entry)).await;
}

async fn grant(client: &Client, purposes: Vec<String>) -> v1::Leaf {
    let terms = v1::AuthorisationGranted {
        grantor: PROVIDER.into(),
        grantee: CONSUMER.into(),
        data_sets: vec![DATA_SET.into()],
        purposes,
        valid: Some(v1::Period { from_ms: now().0 - 1_000, to_ms: 0 }),
        ..Default::default()
    };
    v1::Leaf { index: decide(client, Body::AuthorisationGranted(terms)).await.leaf.0 }
}

fn access(grant: v1::Leaf, exchange: &str, purpose: &str) -> v1::Record {
    undated(Body::AccessExecuted(v1::AccessExecuted {
        side: v1::Side::Provider.into(),
        exchange: exchange.into(),
        authorisation: Some(grant),
        provider: PROVIDER.into(),
        consumer: CONSUMER.into(),
        data_set: DATA_SET.into(),
        purpose: purpose.into(),
        rows: 1,
        ..Default::default()
    }))
}

/// Checks until an access is denied. Returns the last allowed one, which is nearest to the revocation, and
/// the denied one.
async fn check_until_denied(
    client: &Client,
    grant: v1::Leaf,
    caller: usize,
    started: &Barrier,
) -> (CheckedAccess, CheckedAccess) {
    let planned = |serial: u64| access(grant, &format!("{}-{caller}-{serial}", grant.index), "care");
    let mut allowed = client.check_and_date(planned(0)).await.expect("a verdict");
    assert!(allowed.is_allowed(), "{allowed:?}");
    started.wait().await;

    let mut serial = 0;
    loop {
        serial += 1;
        let checked = client.check_and_date(planned(serial)).await.expect("a verdict");
        if !checked.is_allowed() {
            return (allowed, checked);
        }
        allowed = checked;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn no_allowed_access_is_flagged_through_twenty_revocations() {
    let ledger = Ledger::start(AcceptOptions::default()).await;
    let client = ledger.client(ledger.install(&ledger.ca, GOOD));
    publish(&client).await;

    for _ in 0..20 {
        let grant = grant(&client, vec!["care".into()]).await;
        let started = Barrier::new(CALLERS + 1);
        let callers = (0..CALLERS).map(|caller| check_until_denied(&client, grant, caller, &started));
        let revoke = async {
            started.wait().await;
            let revocation = v1::AuthorisationRevoked {
                authorisation: Some(grant),
                effective_ms: now().0 - 60_000,
                ..Default::default()
            };
            decide(&client, Body::AuthorisationRevoked(revocation)).await
        };
        let (checks, revoked) = join(join_all(callers), revoke).await;

        for (allowed, denied) in checks {
            assert_eq!(allowed.record.occurred_at.expect("a time").until_ms, 0, "it claims an instant");
            let recorded = submit(&client, allowed.record).await;
            assert!(recorded.leaf > revoked.leaf, "the access straddles the revocation");
            assert_eq!(recorded.verdict, Verdict::NONE);
            assert_eq!(submit(&client, denied.record).await.verdict, Verdict::NONE.with(Flag::A03));
        }
    }
    ledger.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_check_reports_a_missing_purpose_and_refuses_a_dated_record() {
    let ledger = Ledger::start(AcceptOptions::default()).await;
    let client = ledger.client(ledger.install(&ledger.ca, GOOD));
    publish(&client).await;
    let limited = grant(&client, vec!["care".into()]).await;
    let unlimited = grant(&client, Vec::new()).await;

    for (grant, purpose, verdict, is_missing) in [
        (limited, "", Verdict::NONE.with(Flag::A08), true),
        (limited, "care", Verdict::NONE, false),
        (limited, "marketing", Verdict::NONE.with(Flag::A08), false),
        (unlimited, "", Verdict::NONE, false),
    ] {
        let planned = access(grant, "exchange", purpose);
        let checked = client.check_and_date(planned.clone()).await.expect("a verdict");
        assert_eq!((checked.verdict, checked.is_purpose_missing), (verdict, is_missing), "{planned:?}");
        assert_eq!(checked.record.body, planned.body);

        let again = client.check_and_date(checked.record).await;
        assert!(matches!(&again, Err(Error::Record(error)) if error.field == "occurred_at"), "{again:?}");
    }
    ledger.stop().await;
}
