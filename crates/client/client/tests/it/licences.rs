//! A licence's status, and the record of its check.

use futures::future::join;
use muniment_client::{Client, Error, LicenceCheck, LicenceCheckOptions, LicenceStatus};
use muniment_core::v1::LicenceUse;
use muniment_core::v1::record::Body;
use muniment_core::{UnixMillis, Verdict, v1};
use muniment_peer::tls::AcceptOptions;
use muniment_proto::header::Freshness;

use crate::checks::{decide, now, submit, undated};
use crate::ledger::{GOOD, Ledger};

const ISSUER: &str = "bureau:hefei";
const RECORDED: LicenceCheckOptions =
    LicenceCheckOptions { record: true, freshness: Freshness::Linearizable };

async fn issue(client: &Client, licence: &str, consent_required: bool) {
    let terms = v1::LicenceIssued {
        licence: licence.into(),
        issuer: ISSUER.into(),
        r#type: "trade".into(),
        valid: Some(v1::Period { from_ms: 1_000, to_ms: 0 }),
        digest: vec![1; 32],
        holder_tag: vec![2; 32],
        consent_required,
    };
    decide(client, Body::LicenceIssued(terms)).await;
}

async fn revoke(client: &Client, licence: &str) {
    let revocation = v1::LicenceRevoked {
        licence: licence.into(),
        issuer: ISSUER.into(),
        effective_ms: now().0 - 60_000,
        ..Default::default()
    };
    decide(client, Body::LicenceRevoked(revocation)).await;
}

fn shown(licence: &str) -> v1::Record {
    undated(Body::LicenceUsed(v1::LicenceUsed {
        licence: licence.into(),
        issuer: ISSUER.into(),
        relying: "org:court".into(),
        mode: LicenceUse::Shown.into(),
        ..Default::default()
    }))
}

async fn check(client: &Client, planned: v1::Record) -> LicenceCheck {
    Box::pin(client.check_licence(planned, LicenceCheckOptions::default())).await.expect("a status")
}

fn recorded_mode(check: LicenceCheck) -> Option<LicenceUse> {
    let receipt = check.submitted?.receipt.expect("a receipt");
    match receipt.proven.record.and_then(|record| record.body) {
        Some(Body::LicenceUsed(used)) => Some(used.mode()),
        other => panic!("{other:?}"),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn only_an_allowed_licence_is_recorded_as_relied_on() {
    let ledger = Ledger::start(AcceptOptions::default()).await;
    let client = ledger.client(ledger.install(&ledger.ca, GOOD));
    issue(&client, "licence:good", false).await;
    issue(&client, "licence:private", true).await;
    issue(&client, "licence:ended", false).await;
    revoke(&client, "licence:ended").await;

    for (licence, status, mode) in [
        ("licence:good", LicenceStatus::Valid, Some(LicenceUse::Shown)),
        ("licence:invented", LicenceStatus::Unknown, Some(LicenceUse::Checked)),
        ("licence:ended", LicenceStatus::Revoked, Some(LicenceUse::Checked)),
        ("licence:private", LicenceStatus::Valid, None),
    ] {
        let checked = Box::pin(client.check_licence(shown(licence), RECORDED)).await.expect("a status");

        assert_eq!(checked.status, status, "{licence}");
        assert_eq!(checked.is_allowed(), licence == "licence:good", "{licence}");
        assert_eq!(checked.is_consent_missing, licence == "licence:private", "{licence}");
        assert_eq!(recorded_mode(checked), mode, "{licence}");

        let dated = Box::pin(client.check_and_date(shown(licence))).await.expect("a verdict");
        assert_eq!(dated.is_allowed(), licence == "licence:good", "{licence}");
    }
    ledger.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stale_check_or_one_for_a_given_time_cannot_be_recorded() {
    let ledger = Ledger::start(AcceptOptions::default()).await;
    let client = ledger.client(ledger.install(&ledger.ca, GOOD));
    issue(&client, "licence:a", false).await;
    revoke(&client, "licence:a").await;

    let long_ago = v1::Record { occurred_at: Some(v1::Time::at(UnixMillis(2_000))), ..shown("licence:a") };
    let checked = check(&client, long_ago.clone()).await;
    assert!(checked.is_allowed(), "{checked:?}");
    assert_eq!(checked.record, None);

    let stale = LicenceCheckOptions { freshness: Freshness::StaleOk { max_lag: None }, ..RECORDED };
    for (planned, options) in [(long_ago, RECORDED), (shown("licence:a"), stale)] {
        let refused = Box::pin(client.check_licence(planned, options)).await;
        assert!(matches!(&refused, Err(Error::Record(error)) if error.field == "occurred_at"), "{refused:?}");
    }
    ledger.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_racing_revocation_does_not_flag_an_allowed_use() {
    let ledger = Ledger::start(AcceptOptions::default()).await;
    let client = ledger.client(ledger.install(&ledger.ca, GOOD));

    for serial in 0..20 {
        let licence = format!("licence:{serial}");
        issue(&client, &licence, false).await;
        let mut last_allowed = check(&client, shown(&licence)).await;

        let check_until_revoked = async {
            loop {
                let checked = check(&client, shown(&licence)).await;
                if checked.status == LicenceStatus::Revoked {
                    break;
                }
                last_allowed = checked;
            }
        };
        join(check_until_revoked, revoke(&client, &licence)).await;

        assert!(last_allowed.is_allowed(), "{last_allowed:?}");
        let recorded = submit(&client, last_allowed.record.expect("a record")).await;
        assert_eq!(recorded.verdict, Verdict::NONE);
    }
    ledger.stop().await;
}
