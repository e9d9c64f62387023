//! The client's certificate: a refusal is reported and leaves no write in doubt; a replacement is picked up.

use std::time::{Duration, Instant};

use futures::channel::mpsc;
use futures::{SinkExt as _, StreamExt as _};
use muniment_client::{Class, Client, Error, StreamOptions, WatchOptions};
use muniment_peer::tls::AcceptOptions;
use muniment_proto::submission::Level;

use crate::ledger::{Ca, CertificateSpec, GOOD, Ledger};

#[tokio::test(flavor = "multi_thread")]
async fn a_refused_certificate_is_reported_and_leaves_no_write_in_doubt() {
    let ledger = Ledger::start(AcceptOptions::default()).await;
    let (stranger, namesake) = (Ca::new("stranger"), Ca::new("hefei"));
    ledger.revoke(2, 99);
    let rows: [(&str, &Ca, CertificateSpec, &str); 5] = [
        ("expired", &ledger.ca, CertificateSpec { years: (2020, 2021), ..GOOD }, "expired"),
        ("of another CA", &stranger, GOOD, "CA of the bureau that it names, or an intermediate CA's"),
        ("of a CA of the same name", &namesake, GOOD, "it is invalid"),
        ("revoked", &ledger.ca, CertificateSpec { serial: 99, ..GOOD }, "revoked"),
        ("a node's", &ledger.ca, CertificateSpec { role: "node", ..GOOD }, "name or role"),
    ];
    for (what, ca, wanted, why) in rows {
        let client = ledger.client(ledger.install(ca, wanted));
        // A write that fails before it is sent must have a definite outcome. Repeat, because the member's
        // alert races with its connection reset.
        for serial in 0..20 {
            let since = Instant::now();
            let prepared = ledger.prepare(&client, serial);
            let error = client.submit(&prepared, Level::Committed).await.expect_err(what);
            let message = error.to_string();
            assert!(matches!(error, Error::CertificateRefused { .. }), "{what}: {message}");
            assert!(
                message.contains(why) && error.advice().contains("your bureau's CA"),
                "{what}: {message}"
            );
            assert_eq!(error.class(), Class::NotPermitted, "{what}");
            assert!(since.elapsed() < Duration::from_secs(10), "{what}: no retry helps");
        }
        let error = client.checkpoint(None).await.expect_err(what);
        assert!(matches!(error, Error::CertificateRefused { .. }), "{what}: {error}");
        let since = Instant::now();
        for error in [stream_error(&ledger, &client).await, watch_error(&client).await] {
            assert!(matches!(error, Error::CertificateRefused { .. }), "{what}: {error}");
            assert!(since.elapsed() < Duration::from_secs(10), "{what}: before half the deadline is over");
        }
        let compared = client.compare_checkpoints().await;
        let of_one = compared[0].checkpoint.as_ref().expect_err(what);
        assert!(matches!(of_one, Error::CertificateRefused { .. }), "{what}: {of_one}");
    }
    assert_eq!(ledger.size().await, 0, "nothing was written");
    ledger.stop().await;
}

async fn stream_error(ledger: &Ledger, client: &Client) -> Error {
    let records = futures::stream::iter([ledger.prepare(client, 1_000)]);
    let mut answers = std::pin::pin!(client.submit_stream(records, StreamOptions::default()));
    answers.next().await.expect("it says something").expect_err("nothing is taken")
}

async fn watch_error(client: &Client) -> Error {
    let mut watch = std::pin::pin!(client.watch(WatchOptions::default()));
    watch.next().await.expect("it says something").expect_err("nothing is delivered")
}

#[tokio::test(flavor = "multi_thread")]
async fn a_certificate_revoked_under_a_stream_and_a_watch_ends_both_at_once() {
    let ledger = Ledger::start(AcceptOptions::default()).await;
    let client = ledger.client(ledger.install(&ledger.ca, GOOD));
    let (mut records, source) = mpsc::channel(2);
    let mut answers = std::pin::pin!(client.submit_stream(source, StreamOptions::default()));
    records.send(ledger.prepare(&client, 1)).await.expect("it is read");
    assert!(answers.next().await.is_some_and(|answered| answered.is_ok_and(|one| one.result.is_ok())));
    let mut watch = std::pin::pin!(client.watch(WatchOptions::default()));
    assert!(matches!(watch.next().await, Some(Ok(_))));

    assert!(ledger.revoke(2, 7) > 0, "their connection");
    let since = Instant::now();
    let refused = async {
        loop {
            if let Err(error) = watch.next().await.expect("it goes on until it fails") {
                return error;
            }
        }
    };
    let error = refused.await;
    assert!(matches!(error, Error::CertificateRefused { .. }), "the watch: {error}");
    let error = answers.next().await.expect("it says something").expect_err("nobody takes it");
    assert!(matches!(error, Error::CertificateRefused { .. }), "the stream: {error}");
    assert!(since.elapsed() < Duration::from_secs(10), "before half the deadline is over");
    assert_eq!(ledger.size().await, 1);
    ledger.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_port_that_is_full_leaves_no_write_in_doubt() {
    let accept = AcceptOptions { connections_per_bureau_max: 1, ..AcceptOptions::default() };
    let ledger = Ledger::start(accept).await;
    let identity = ledger.install(&ledger.ca, GOOD);
    let first = ledger.client(identity.clone());
    first.submit(&ledger.prepare(&first, 1), Level::Committed).await.expect("it has the one place");
    let second = ledger.client(identity);
    let error = second.submit(&ledger.prepare(&second, 2), Level::Committed).await.expect_err("it is full");
    assert!(matches!(error, Error::Unreachable { .. }), "definite: nothing was sent: {error}");
    assert!(error.to_string().contains("at its connection limit"), "{error}");
    first.submit(&ledger.prepare(&first, 3), Level::Committed).await.expect("its connection stands");
    assert_eq!(ledger.size().await, 2);
    ledger.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_certificate_that_is_replaced_on_disk_is_used_for_the_next_connection() {
    let ledger = Ledger::start(AcceptOptions::default()).await;
    let client = ledger.client(ledger.install(&ledger.ca, GOOD));
    client.submit(&ledger.prepare(&client, 1), Level::Committed).await.expect("it is good");

    // During a rotation the key does not match the certificate, so the client keeps the previous pair.
    let renewed = ledger.install(&ledger.ca, CertificateSpec { serial: 8, ..GOOD });
    let key = std::fs::read(&renewed.key).expect("read");
    std::fs::write(&renewed.key, b"no key yet").expect("write");
    assert_eq!(ledger.revoke(2, 6), 0, "somebody else's");
    client.submit(&ledger.prepare(&client, 2), Level::Committed).await.expect("the connection stands");
    std::fs::write(&renewed.key, key).expect("write");

    // The old one is revoked, and its connection cut: the next call dials with the new one.
    assert_eq!(ledger.revoke(3, 7), 1, "the client's connection");
    client.submit(&ledger.prepare(&client, 3), Level::Committed).await.expect("the new one is shown");
    assert_eq!(ledger.revoke(4, 8), 1, "it is the new one's connection");
    let error = client.submit(&ledger.prepare(&client, 4), Level::Committed).await;
    assert!(
        matches!(error, Err(Error::CertificateRefused { .. } | Error::OutcomeUnknown { .. })),
        "{error:?}"
    );
    ledger.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_members_expired_certificate_is_reported_with_its_date_and_remedy() {
    let expired = CertificateSpec { role: "node", years: (2020, 2021), ..GOOD };
    let ledger = Ledger::start_as(expired, AcceptOptions::default()).await;
    let mut options = ledger.options(ledger.install(&ledger.ca, GOOD));
    options.retry.wait_for_ready = false;
    let client = Client::new(&options).expect("the options hold");

    let error = client.checkpoint(None).await.expect_err("the member is not believed");
    assert!(error.to_string().contains("it expired at 2021-01-01T00:00:00"), "{error}");
    assert!(error.advice().contains("renew the certificate"), "{}", error.advice());
    ledger.stop().await;
}
