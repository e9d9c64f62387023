//! Certificates and revocation lists that change under open connections.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use bytes::Bytes;
use futures::StreamExt as _;
use muniment_core::NodeId;
use muniment_peer::tls::{Credentials, ExpectedIdentity, FileWatch, Purpose, Refusal};
use muniment_raft::{Lane, Transport as _};
use rcgen::{CrlDistributionPoint, CrlIssuingDistributionPoint, CrlScope, date_time_ymd};

use crate::authority::{Authority, Issued, Wanted, in_seconds};
use crate::bench::{Bench, Started, TIMEOUT};

const ONE: NodeId = NodeId(1);

/// How long a revoked certificate may stay connected.
const CUT_WITHIN: Duration = Duration::from_secs(5);

#[tokio::test]
async fn a_revoked_caller_loses_its_open_stream_and_gets_no_new_one() {
    let bench = Bench::new();
    let (trust, file) = bench.trust_with_list(2, bench.authority(2).revoke(1, 2100, &[]).as_bytes());
    let served = bench.serve_with(1, trust, |_| {}).await;
    let (revoked, other) = (bench.node(2), bench.node(3));
    let transport = bench.transport(2, &revoked, served.server.address());
    let bystander = bench.transport(3, &other, served.server.address());
    let requests = |first| futures::stream::iter([first]).chain(futures::stream::pending()).boxed();
    let mut open = transport.stream(ONE, requests(Bytes::from_static(b"first")));
    let mut kept = bystander.stream(ONE, requests(Bytes::from_static(b"first")));
    assert!(matches!(open.next().await, Some(Ok(_))));
    assert!(matches!(kept.next().await, Some(Ok(_))));

    // DER this time: both forms are read.
    let list = bench.authority(2).revocation_list(2, 2100, &[revoked.serial]);
    std::fs::write(&file, list.der()).expect("write the list");
    let since = Instant::now();
    assert_eq!(served.trust.reload_revocations(), Ok(1), "one connection is cut");
    let cut = tokio::time::timeout(CUT_WITHIN, open.next()).await.expect("cut within 5 s");
    assert!(matches!(cut, Some(Err(_))), "{cut:?} after {:?}", since.elapsed());
    // The first may still find the old connection closing; the others must be refused for this reason.
    let seen = served.echo.seen.load(Ordering::SeqCst);
    let mut message = String::new();
    for _ in 0..10 {
        message = transport.call(ONE, Lane::Urgent, Bytes::from_static(b"?")).await.unwrap_err().reason;
    }
    assert!(message.contains("CertificateRevoked"), "{message}");
    assert_eq!(served.echo.seen.load(Ordering::SeqCst), seen, "nothing reaches the node");
    bystander.call(ONE, Lane::Bulk, Bytes::from_static(b"?")).await.expect("others go on");
    let quiet = tokio::time::timeout(Duration::from_millis(300), kept.next()).await;
    assert!(quiet.is_err(), "the stream of another stays: {quiet:?}");
    let renewed = bench.transport(2, &bench.node(2), served.server.address());
    renewed.call(ONE, Lane::Urgent, Bytes::from_static(b"?")).await.expect("a new certificate is good");
}

/// Otherwise a panic in one could stop the port or revocation checks while `/livez` reports success.
#[tokio::test]
async fn every_task_that_lives_as_long_as_the_node_is_started_by_it() {
    let (bench, started) = (Bench::new(), Arc::new(Started::default()));
    let served = bench.serve_with(1, bench.trust(), |options| options.supervisor = started.clone()).await;
    let _watch = FileWatch::start(&served.trust, &[], &*started);
    assert_eq!(
        *started.0.lock(),
        ["ending old connections", "accepting connections", "the peer port", "watching certificates"]
    );
}

#[tokio::test]
async fn files_that_change_on_disk_are_reloaded_automatically() {
    let bench = Bench::new();
    let (trust, list) = bench.trust_with_list(2, bench.authority(2).revoke(1, 2100, &[]).as_bytes());
    let served = bench.serve_with(1, Arc::clone(&trust), |_| {}).await;
    let _watch = FileWatch::start(&trust, &[Arc::clone(&served.credentials)], &Started::default());
    let address = served.server.address();
    let revoked = bench.node(2);
    let transport = bench.transport(2, &revoked, address);
    let requests = futures::stream::iter([Bytes::from_static(b"first")]).chain(futures::stream::pending());
    let mut open = transport.stream(ONE, requests.boxed());
    assert!(matches!(open.next().await, Some(Ok(_))));

    // An invalid list changes nothing, and a later valid one is still loaded.
    std::fs::write(&list, b"no list").expect("write the list");
    let quiet = tokio::time::timeout(Duration::from_millis(2_500), open.next()).await;
    assert!(quiet.is_err(), "{quiet:?}");
    // Replace the file by a rename, as a rotation does.
    let fresh = list.with_extension("new");
    std::fs::write(&fresh, bench.authority(2).revoke(2, 2100, &[revoked.serial])).expect("write the list");
    std::fs::rename(&fresh, &list).expect("the same directory");
    let cut = tokio::time::timeout(CUT_WITHIN, open.next()).await.expect("cut within 5 s");
    assert!(matches!(cut, Some(Err(_))), "{cut:?}");

    // Write the certificate first, so that for a while the key does not match.
    let before = served.credentials.chain();
    let issued = bench.node(1);
    let (certificate, key) = served.credentials.files();
    std::fs::write(certificate, &issued.chain).expect("write the chain");
    tokio::time::sleep(Duration::from_millis(2_500)).await;
    assert_eq!(served.credentials.chain(), before, "half a rotation is none");
    std::fs::write(key, &issued.key).expect("write the key");
    crate::bench::eventually("the new pair is in use", || served.credentials.chain() != before).await;
    let stream = bench.dial(&bench.node(3), address).await;
    let (_, session) = stream.get_ref();
    assert_eq!(session.peer_certificates(), Some(&served.credentials.chain()[..]));
}

#[tokio::test]
async fn an_expiring_certificate_loses_only_its_own_open_stream() {
    let bench = Bench::new();
    let served = bench.serve(1).await;
    let address = served.server.address();
    let wanted = Wanted { lives_s: Some(3), ..Wanted::named(&bench.uri(2, "node")) };
    let (brief, other) = (bench.authority(2).issue(&wanted), bench.node(3));
    let transport = bench.transport(2, &brief, address);
    let bystander = bench.transport(3, &other, address);
    let requests = |first| futures::stream::iter([first]).chain(futures::stream::pending()).boxed();
    let since = Instant::now();
    let mut open = transport.stream(ONE, requests(Bytes::from_static(b"first")));
    let mut kept = bystander.stream(ONE, requests(Bytes::from_static(b"first")));
    assert!(matches!(open.next().await, Some(Ok(_))), "it is valid");
    assert!(matches!(kept.next().await, Some(Ok(_))));
    let cut = tokio::time::timeout(Duration::from_secs(4) + CUT_WITHIN, open.next()).await;
    assert!(matches!(cut, Ok(Some(Err(_)))), "{cut:?} after {:?}", since.elapsed());
    assert!(since.elapsed() > Duration::from_secs(2), "not before its time: {:?}", since.elapsed());
    let quiet = tokio::time::timeout(Duration::from_millis(300), kept.next()).await;
    assert!(quiet.is_err(), "the stream of another stays: {quiet:?}");
    // The first may still find the old connection closing.
    let mut message = String::new();
    for _ in 0..10 {
        message = transport.call(ONE, Lane::Urgent, Bytes::from_static(b"?")).await.unwrap_err().reason;
    }
    assert!(message.contains("CertificateExpired"), "{message}");
}

#[tokio::test]
async fn a_server_whose_certificate_expires_loses_its_callers() {
    let bench = Bench::new();
    let wanted = Wanted { lives_s: Some(3), ..Wanted::named(&bench.uri(1, "node")) };
    let brief = bench.authority(1).issue(&wanted).credentials(bench.dir.path());
    let served = bench.serve_with(1, bench.trust(), |options| options.credentials = Arc::clone(&brief)).await;
    // The caller's own accept loop also cuts the connections that it dialled.
    let caller = bench.serve(2).await;
    let (node, own) = (bench.node(2), Arc::clone(&caller.trust));
    let address = served.server.address();
    let transport = bench.transport_with(2, &node, address, |options| options.trust = own);
    let requests = futures::stream::iter([Bytes::from_static(b"1")]).chain(futures::stream::pending());
    let mut open = transport.stream(ONE, requests.boxed());
    assert!(matches!(open.next().await, Some(Ok(_))));
    let cut = tokio::time::timeout(Duration::from_secs(4) + CUT_WITHIN, open.next()).await;
    assert!(matches!(cut, Ok(Some(Err(_)))), "{cut:?}");
}

#[tokio::test]
async fn a_revoked_server_loses_its_callers() {
    let bench = Bench::new();
    let served = bench.serve(1).await;
    let (trust, file) = bench.trust_with_list(1, bench.authority(1).revoke(1, 2100, &[]).as_bytes());
    let own = Arc::clone(&trust);
    let node = bench.node(2);
    let address = served.server.address();
    let transport = bench.transport_with(2, &node, address, |options| options.trust = own);
    let requests = futures::stream::iter([Bytes::from_static(b"1")]).chain(futures::stream::pending());
    let mut open = transport.stream(ONE, requests.boxed());
    assert!(matches!(open.next().await, Some(Ok(_))));
    // The serial of the server's certificate: it was issued just before the caller's.
    let serials: Vec<u64> = (0..node.serial).collect();
    std::fs::write(&file, bench.authority(1).revoke(2, 2100, &serials)).expect("write the list");
    assert_eq!(trust.reload_revocations(), Ok(1));
    let cut = tokio::time::timeout(CUT_WITHIN, open.next()).await.expect("cut within 5 s");
    assert!(matches!(cut, Some(Err(_))), "{cut:?}");
    let again = transport.call(ONE, Lane::Urgent, Bytes::from_static(b"?")).await;
    assert!(again.is_err(), "{again:?}");
}

#[tokio::test]
async fn a_list_that_is_forged_old_or_broken_is_not_used() {
    let bench = Bench::new();
    let node = bench.node(2);
    let authority = bench.authority(2);
    let (trust, file) = bench.trust_with_list(2, authority.revoke(5, 2100, &[node.serial]).as_bytes());
    let revoked = || node.credentials(bench.dir.path()).identity(&trust, Purpose::Client);
    let is_revoked =
        |refusal| matches!(refusal, Err(Refusal::Chain { error: webpki::Error::CertRevoked, .. }));
    assert!(is_revoked(revoked()), "{:?}", revoked());
    let forged = Authority::new("bozhou").revoke(6, 2100, &[]);
    let rows = [
        ("forged", forged.into_bytes(), "did not sign it"),
        ("older", authority.revoke(4, 2100, &[]).into_bytes(), "older than list 5"),
        (
            "another's",
            bench.authority(3).revoke(6, 2100, &[]).into_bytes(),
            "no list from the bureau's CA, CN=",
        ),
        ("text", b"no list".to_vec(), "expected a revocation list (BEGIN X509 CRL)"),
        ("cut off", authority.revocation_list(6, 2100, &[]).der()[..80].to_vec(), "not a revocation list"),
    ];
    for (what, list, why) in rows {
        std::fs::write(&file, list).expect("write the list");
        let message = trust.reload_revocations().expect_err(what).to_string();
        assert!(message.contains(why) && message.contains("bureau-2.crl"), "{what}: {message}");
        assert!(is_revoked(revoked()), "{what}: the old list stays in force");
        assert!(trust.refused_revocations(), "{what}: a restart would fail");
    }
    std::fs::remove_file(&file).expect("remove the list");
    assert!(trust.reload_revocations().is_err(), "a file that is gone revokes as before");
    assert!(is_revoked(revoked()));
    // An expired list does not replace a valid one.
    std::fs::write(&file, authority.revoke(6, 2025, &[])).expect("write the list");
    let message = trust.reload_revocations().expect_err("it has ended").to_string();
    assert!(
        message.contains("has expired, so the current list stays in use") && is_revoked(revoked()),
        "{message}"
    );
    // With only an expired list, every certificate of that bureau is refused.
    let (late, _) = bench.trust_with_list(2, authority.revoke(6, 2025, &[]).as_bytes());
    let stale = node.credentials(bench.dir.path()).identity(&late, Purpose::Client);
    assert!(
        matches!(stale, Err(Refusal::Chain { error: webpki::Error::CrlExpired { .. }, .. })),
        "{stale:?}"
    );
    std::fs::write(&file, authority.revoke(7, 2100, &[])).expect("write the list");
    assert!(trust.reload_revocations().is_ok());
    assert!(revoked().is_ok() && !trust.refused_revocations(), "taken back: {:?}", revoked());
    // A CA that lost its database restarts its list numbers.
    let renumbered = authority.revocation_list_with(1, &[node.serial], |list| {
        list.this_update = date_time_ymd(2025, 1, 1);
    });
    std::fs::write(&file, renumbered.der()).expect("write the list");
    assert!(trust.reload_revocations().is_ok());
    assert!(is_revoked(revoked()), "{:?}", revoked());
    // An intermediate CA that has a new key issues a list for each.
    let keys = [1, 2].map(|_| Authority::new("between").revoke(1, 2100, &[]));
    let lists = format!("{}{}", authority.revoke(1, 2100, &[]), keys.concat());
    assert_eq!(bench.trust_with_list(2, lists.as_bytes()).0.revocation_validities().len(), 3);
    // This list has a higher number but an earlier date.
    std::fs::write(&file, authority.revoke(8, 2100, &[])).expect("write the list");
    let message = trust.reload_revocations().expect_err("it is stale").to_string();
    assert!(message.contains("dated before list 1") && is_revoked(revoked()), "{message}");
    // The order of old and new lists in a file must not matter.
    let [old, new] =
        [(8, &[][..]), (9, &[node.serial])].map(|(number, serials)| authority.revoke(number, 2100, serials));
    for lists in [format!("{old}{new}"), format!("{new}{old}")] {
        let (trust, _) = bench.trust_with_list(2, lists.as_bytes());
        assert!(is_revoked(node.credentials(bench.dir.path()).identity(&trust, Purpose::Client)), "{lists}");
        assert_eq!(trust.reload_revocations(), Ok(0), "the older one changes nothing");
    }
}

/// Two lists in the name of `CN=between`, signed by different keys. Neither identifies its key, because
/// `openssl ca -gencrl` omits that.
const UNNAMED_KEYS: &str = "\
-----BEGIN X509 CRL-----
MIGrMFMCAQEwCgYIKoZIzj0EAwIwEjEQMA4GA1UEAwwHYmV0d2VlbhcNMjYxMjIx
MTE1NTM1WhgPMjEyNjExMjcxMTU1MzVaoA4wDDAKBgNVHRQEAwIBATAKBggqhkjO
PQQDAgNIADBFAiApPzeZzrpxWC2YX/Gf0p1NxXTD5uePfAth5aOs4n15owIhAI8k
a8WC9tCHxgl5zItV5Lr08ZhKihUbamMJX9OjuOuT
-----END X509 CRL-----
-----BEGIN X509 CRL-----
MIGrMFMCAQEwCgYIKoZIzj0EAwIwEjEQMA4GA1UEAwwHYmV0d2VlbhcNMjYxMjIx
MTE1NTM1WhgPMjEyNjExMjcxMTU1MzVaoA4wDDAKBgNVHRQEAwIBAjAKBggqhkjO
PQQDAgNIADBFAiEAw/Q2gXuq6MhmN68S9n9we30e3nClX+bC35D6H/YF9CMCIBOo
LIsC81Np+HblxTdULJdtjSiVoatfHmjjCSAWARd4
-----END X509 CRL-----
";

/// Otherwise one would count as an older version of the other, and its key's certificates would be refused.
#[test]
fn lists_of_an_intermediate_ca_with_two_keys_must_identify_their_key() {
    let bench = Bench::new();
    let own = bench.authority(2).revoke(1, 2100, &[]);
    let (trust, file) = bench.trust_with_list(2, own.as_bytes());
    std::fs::write(&file, format!("{own}{UNNAMED_KEYS}")).expect("write the list");
    let message = trust.reload_revocations().expect_err("nobody can tell").to_string();
    assert!(
        message.contains("do not identify their signing key") && message.contains("crl_extensions"),
        "{message}"
    );
    let (_, alone) = UNNAMED_KEYS.split_at(UNNAMED_KEYS.len() / 2);
    std::fs::write(&file, format!("{own}{alone}")).expect("write the list");
    assert_eq!(trust.reload_revocations(), Ok(0));
}

/// Certificates of the new key must not be checked against the old key's list, even if that comes first.
#[test]
fn an_intermediate_authority_may_have_a_new_key_under_its_old_name() {
    let bench = Bench::new();
    let authority = bench.authority(2);
    let intermediate = Wanted { usages: Vec::new(), is_ca: true, ..Wanted::named("") };
    let intermediate = Wanted { uris: Vec::new(), common_name: "between".to_owned(), ..intermediate };
    let keys = [1, 2].map(|_| authority.certify(&intermediate));
    for names_issuer_key in [false, true] {
        let wanted = Wanted { names_issuer_key, ..Wanted::named(&bench.uri(2, "node")) };
        let issued = keys.each_ref().map(|(issuer, certificate)| {
            [1, 2].map(|_| {
                let mut issued = issuer.issue(&wanted);
                // During a key change, the file may contain both certificates.
                let all = keys.iter().map(|(_, certificate)| certificate.as_str()).collect();
                issued.chain += &if names_issuer_key { all } else { certificate.clone() };
                issued
            })
        });
        let lists = [0, 1].map(|key| keys[key].0.revoke(1, 2100, &[issued[key][1].serial]));
        let lists = format!("{}{}", authority.revoke(1, 2100, &[]), lists.concat());
        let (trust, _) = bench.trust_with_list(2, lists.as_bytes());
        for [good, revoked] in &issued {
            let identity = |it: &Issued| it.credentials(bench.dir.path()).identity(&trust, Purpose::Client);
            identity(good).expect("it is not revoked");
            let refusal = identity(revoked).expect_err("it is revoked");
            assert!(matches!(refusal, Refusal::Chain { error: webpki::Error::CertRevoked, .. }), "{refusal}");
        }
    }
}

/// Otherwise every correct list would count as older until that date.
#[test]
fn a_list_dated_in_the_future_does_not_block_later_ones() {
    let bench = Bench::new();
    let (authority, node) = (bench.authority(2), bench.node(2));
    let ahead = authority.revocation_list_with(1, &[], |list| list.this_update = date_time_ymd(2090, 1, 1));
    let (trust, file) = bench.trust_with_list(2, ahead.der());
    let now = date_time_ymd(1970, 1, 1) + in_seconds(0);
    let right = authority.revocation_list_with(2, &[node.serial], |list| list.this_update = now);
    std::fs::write(&file, right.der()).expect("write the list");
    assert_eq!(trust.reload_revocations(), Ok(0));
    assert!(node.credentials(bench.dir.path()).identity(&trust, Purpose::Client).is_err());
    // Some CAs backdate their lists by a few minutes.
    let (trust, file) = bench.trust_with_list(2, ahead.der());
    let back = authority.revocation_list_with(2, &[node.serial], |list| {
        list.this_update = now - Duration::from_secs(600);
    });
    std::fs::write(&file, back.der()).expect("write the list");
    assert_eq!(trust.reload_revocations(), Ok(0));
    assert!(node.credentials(bench.dir.path()).identity(&trust, Purpose::Client).is_err());
}

/// The list is valid and revokes nothing, but it covers none of the bureau's certificates, so using it would
/// cut off all members.
#[tokio::test]
async fn a_list_that_does_not_cover_connected_callers_is_not_used() {
    let bench = Bench::new();
    let (authority, node) = (bench.authority(2), bench.node(2));
    let (trust, file) = bench.trust_with_list(2, authority.revoke(1, 2100, &[]).as_bytes());
    let served = bench.serve_with(1, trust, |_| {}).await;
    let transport = bench.transport(2, &node, served.server.address());
    let call = async || transport.call(ONE, Lane::Urgent, Bytes::from_static(b"?")).await;
    call().await.expect("it is let in");
    let of_authorities = authority.revocation_list_with(2, &[], |list| {
        let uris = vec!["http://ca.example/authorities.crl".to_owned()];
        let distribution_point = CrlDistributionPoint { uris };
        let scope = Some(CrlScope::CaCertsOnly);
        list.issuing_distribution_point = Some(CrlIssuingDistributionPoint { distribution_point, scope });
    });
    std::fs::write(&file, of_authorities.der()).expect("write the list");
    let message = served.trust.reload_revocations().expect_err("all would be refused").to_string();
    assert!(message.contains("they do not cover the certificate of spiffe://"), "{message}");
    assert!(served.trust.refused_revocations());
    call().await.expect("the list before is in use");
    // The list is also refused while no caller of the bureau is connected.
    drop(transport);
    assert!(served.trust.reload_revocations().is_err());
}

/// Otherwise only `config check` would show it before the next start fails.
#[tokio::test]
async fn a_process_detects_that_its_own_certificate_is_revoked() {
    let bench = Bench::new();
    let (authority, node) = (bench.authority(2), bench.node(2));
    let (trust, file) = bench.trust_with_list(2, authority.revoke(1, 2100, &[]).as_bytes());
    let (certificate, key) = node.write(bench.dir.path(), "own");
    let chain = Credentials::load(&certificate, &key).expect("credentials");
    let id = chain.identity(&trust, Purpose::Server).expect("it holds").spiffe_id();
    let expected = ExpectedIdentity { trust: Arc::clone(&trust), id, purposes: &[Purpose::Server] };
    let own = Credentials::load_for(&certificate, &key, Some(expected)).expect("credentials");
    let _watch = FileWatch::start(&trust, &[Arc::clone(&own)], &Started::default());
    std::fs::write(&file, authority.revoke(2, 2100, &[node.serial])).expect("write the list");
    let since = Instant::now();
    while !own.was_refused() {
        assert!(since.elapsed() < TIMEOUT, "the next start will fail, and nothing says so");
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

/// A daily list always expires first, and must not hide one that has been neglected for weeks.
#[test]
fn the_first_list_near_the_end_of_its_validity_is_reported() {
    let bench = Bench::new();
    let now = SystemTime::now().duration_since(UNIX_EPOCH).expect("after 1970").as_secs();
    let at = |hours: i64| {
        date_time_ymd(1970, 1, 1) + Duration::from_secs(now.saturating_add_signed(hours * 3_600))
    };
    let list = |authority: &Authority, issued: i64, ends: i64| {
        let list = authority.revocation_list_with(1, &[], |list| {
            (list.this_update, list.next_update) = (at(issued), at(ends));
        });
        list.pem().expect("PEM")
    };
    let (daily, neglected) = (list(bench.authority(2), -1, 23), list(&Authority::new("another"), -690, 30));
    let yearly = list(&Authority::new("root"), -8_560, 200);
    let (trust, _) = bench.trust_with_list(2, format!("{daily}{neglected}{yearly}").as_bytes());
    let oldest = trust.oldest_revocation_list().expect("there are three");
    assert_eq!(oldest.end - oldest.issued, 720 * 3_600);
}

/// Otherwise the next reload, for any bureau, would cut all those connections.
#[tokio::test]
async fn an_expired_list_cuts_no_open_connection_and_still_revokes() {
    let bench = Bench::new();
    let (authority, ended) = (bench.authority(2), date_time_ymd(1970, 1, 1) + in_seconds(2));
    let list = |number, serials: &[u64]| {
        authority.revocation_list_with(number, serials, |list| list.next_update = ended).der().to_vec()
    };
    let (trust, file) = bench.trust_with_list(2, &list(1, &[]));
    let served = bench.serve_with(1, trust, |_| {}).await;
    let node = bench.node(2);
    let transport = bench.transport(2, &node, served.server.address());
    let requests = futures::stream::iter([Bytes::from_static(b"first")]).chain(futures::stream::pending());
    let mut open = transport.stream(ONE, requests.boxed());
    assert!(matches!(open.next().await, Some(Ok(_))));
    tokio::time::sleep(Duration::from_millis(3_500)).await;
    assert_eq!(served.trust.reload_revocations(), Ok(0));
    let stranger = node.credentials(bench.dir.path()).identity(&served.trust, Purpose::Client);
    assert!(stranger.is_err(), "nobody new gets in");
    std::fs::write(&file, list(2, &[node.serial])).expect("write the list");
    assert_eq!(served.trust.reload_revocations(), Ok(1));
    let cut = tokio::time::timeout(CUT_WITHIN, open.next()).await.expect("cut within 5 s");
    assert!(matches!(cut, Some(Err(_))), "{cut:?}");
}

#[tokio::test]
async fn certificates_are_replaced_under_load_without_losing_a_call() {
    let bench = Bench::new();
    let (trust, list) = bench.trust_with_list(2, bench.authority(2).revoke(1, 2100, &[]).as_bytes());
    let served = bench.serve_with(1, trust, |_| {}).await;
    let address = served.server.address();
    let mine = bench.node(2).credentials(bench.dir.path());
    let shown = Arc::clone(&mine);
    let transport = bench.transport_with(2, &bench.node(2), address, |options| options.credentials = shown);
    let (stop, calls) = (Arc::new(AtomicBool::new(false)), Arc::new(AtomicU64::new(0)));
    let load = (0..8).map(|number| {
        let (transport, stop, calls) = (Arc::clone(&transport), Arc::clone(&stop), Arc::clone(&calls));
        let lane = if number % 2 == 0 { Lane::Urgent } else { Lane::Bulk };
        tokio::spawn(async move {
            while !stop.load(Ordering::SeqCst) {
                transport.call(ONE, lane, Bytes::from_static(b"?")).await.expect("no call is lost");
                calls.fetch_add(1, Ordering::SeqCst);
            }
        })
    });
    let load: Vec<_> = load.collect();
    let first = served.credentials.chain();
    for round in 0..20_u64 {
        rotate(&bench, 1, &served.credentials);
        rotate(&bench, 2, &mine);
        std::fs::write(&list, bench.authority(2).revoke(2 + round, 2100, &[])).expect("write the list");
        assert_eq!(served.trust.reload_revocations(), Ok(0));
        let target = calls.load(Ordering::SeqCst) + 20;
        crate::bench::eventually("calls go on", || calls.load(Ordering::SeqCst) >= target).await;
        // A new connection sees the new certificate.
        let stream = bench.dial(&bench.node(3), address).await;
        let (_, session) = stream.get_ref();
        assert_eq!(session.peer_certificates(), Some(&served.credentials.chain()[..]));
    }
    assert_ne!(served.credentials.chain(), first);
    stop.store(true, Ordering::SeqCst);
    for task in load {
        tokio::time::timeout(TIMEOUT, task).await.expect("it ends").expect("no call was lost");
    }
}

/// Puts a new certificate and key in the files that `credentials` were loaded from.
fn rotate(bench: &Bench, number: usize, credentials: &muniment_peer::tls::Credentials) {
    let issued = bench.node(number);
    let (certificate, key) = credentials.files();
    std::fs::write(certificate, &issued.chain).expect("write the chain");
    std::fs::write(key, &issued.key).expect("write the key");
    credentials.reload().expect("they fit");
}

#[tokio::test]
async fn a_reload_that_fails_names_the_file_and_keeps_what_was_in_use() {
    let bench = Bench::new();
    let served = bench.serve(1).await;
    let (certificate, key) = served.credentials.files();
    let (chain_pem, key_pem) = (std::fs::read(certificate).expect("read"), std::fs::read(key).expect("read"));
    let other = bench.node(1);
    let before = served.credentials.chain();
    type Row<'a> = (&'a str, &'a [u8], &'a [u8], &'a std::path::Path, &'a str);
    let rows: [Row<'_>; 5] = [
        ("half a chain", &chain_pem[..chain_pem.len() / 2], &key_pem, certificate, "the file is truncated"),
        ("no chain", b"", &key_pem, certificate, "the file is empty; expected a certificate"),
        ("no key", &chain_pem, b"", key, "the file is empty; expected a private key"),
        ("another key", &chain_pem, other.key.as_bytes(), key, "the key does not match the certificate"),
        ("another chain", other.chain.as_bytes(), &key_pem, key, "the key does not match the certificate"),
    ];
    for (what, new_chain, new_key, file, why) in rows {
        std::fs::write(certificate, new_chain).expect("write");
        std::fs::write(key, new_key).expect("write");
        let error = served.credentials.reload().expect_err(what);
        assert_eq!(error.file, file, "{what}: {error}");
        assert!(error.reason.contains(why), "{what}: {error}");
        assert_eq!(served.credentials.chain(), before, "{what}");
    }
    std::fs::remove_file(key).expect("remove");
    assert!(served.credentials.reload().is_err(), "a key that is gone");
    let transport = bench.transport(2, &bench.node(2), served.server.address());
    transport.call(ONE, Lane::Urgent, Bytes::from_static(b"?")).await.expect("the old pair still serves");
}
