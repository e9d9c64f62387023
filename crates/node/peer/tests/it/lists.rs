//! Revocation lists of several CAs. Neither a faulty list nor a revoked caller can block another list.

use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use muniment_core::NodeId;
use muniment_peer::PeerProbe;
use muniment_peer::tls::{Credentials, ExpectedIdentity, Purpose, Refusal, SpiffeId, Trust};
use muniment_raft::{Lane, Transport as _};
use rcgen::date_time_ymd;

use crate::authority::{Authority, Issued, Wanted};
use crate::bench::{Bench, TIMEOUT, eventually};

const ONE: NodeId = NodeId(1);

/// Creates an intermediate CA of the second bureau, and returns it with its certificate in PEM.
fn intermediate(bench: &Bench, name: &str) -> (Authority, String) {
    let wanted = Wanted { usages: Vec::new(), is_ca: true, ..Wanted::named("") };
    bench.authority(2).certify(&Wanted { uris: Vec::new(), common_name: name.to_owned(), ..wanted })
}

/// Issues a certificate for the second bureau's node from such a CA.
fn issue(bench: &Bench, (authority, certificate): &(Authority, String), names_issuer_key: bool) -> Issued {
    let mut issued = authority.issue(&Wanted { names_issuer_key, ..Wanted::named(&bench.uri(2, "node")) });
    issued.chain += certificate;
    issued
}

fn is_revoked(bench: &Bench, trust: &Trust, issued: &Issued) -> bool {
    match issued.credentials(bench.dir.path()).identity(trust, Purpose::Client) {
        Ok(_) => false,
        Err(Refusal::Chain { error: webpki::Error::CertRevoked, .. }) => true,
        Err(other) => panic!("{other}"),
    }
}

/// An older copy of one CA's list must not make the whole file unusable.
#[test]
fn a_stale_list_does_not_block_the_list_of_another_ca() {
    let bench = Bench::new();
    let own = |number| bench.authority(2).revoke(number, 2100, &[]);
    let intermediate = intermediate(&bench, "between");
    let thief = issue(&bench, &intermediate, true);
    let before = format!("{}{}", own(2), intermediate.0.revoke(1, 2100, &[]));
    let (trust, file) = bench.trust_with_list(2, before.as_bytes());
    assert!(!is_revoked(&bench, &trust, &thief));
    std::fs::write(&file, format!("{}{}", own(1), intermediate.0.revoke(2, 2100, &[thief.serial])))
        .expect("written");
    let message = trust.reload_revocations().expect_err("one is stale").to_string();
    assert!(message.contains("list 1 of CN=") && message.contains("older than list 2"), "{message}");
    assert!(is_revoked(&bench, &trust, &thief) && trust.refused_revocations());
}

/// Open connections that depend on the removed list must not block the lists of other CAs.
#[tokio::test]
async fn a_removed_list_still_revokes_and_blocks_no_other_list() {
    let bench = Bench::new();
    let (old, new) = (intermediate(&bench, "old"), intermediate(&bench, "new"));
    let [gone, stays] = [1, 2].map(|_| issue(&bench, &old, true));
    let thief = issue(&bench, &new, true);
    let own = bench.authority(2).revoke(1, 2100, &[]);
    let lists = [own.clone(), old.0.revoke(1, 2100, &[gone.serial]), new.0.revoke(1, 2100, &[])];
    let (trust, file) = bench.trust_with_list(2, lists.concat().as_bytes());
    let served = bench.serve_with(1, trust, |_| {}).await;
    let transport = bench.transport(2, &stays, served.server.address());
    let call = async || transport.call(ONE, Lane::Urgent, Bytes::from_static(b"?")).await;
    call().await.expect("it is let in");
    std::fs::write(&file, format!("{own}{}", new.0.revoke(2, 2100, &[thief.serial]))).expect("written");
    let message =
        served.trust.reload_revocations().expect_err("a restart would refuse who is connected").to_string();
    assert!(message.contains("after a restart the certificate would be refused"), "{message}");
    assert!(is_revoked(&bench, &served.trust, &thief) && is_revoked(&bench, &served.trust, &gone));
    call().await.expect("it is not revoked");
    assert_eq!(
        served.trust.revocation_validities().len(),
        2,
        "the end of one that is no longer there matters to nobody"
    );
}

/// The CA's clock was put back. New revocations must apply at once, even if the old list is in the same file.
#[test]
fn both_lists_revoke_if_their_dates_and_numbers_disagree() {
    let bench = Bench::new();
    let (authority, thief) = (bench.authority(2), bench.node(2));
    let before = authority.revoke(2, 2100, &[]);
    let dated =
        |list: &mut rcgen::CertificateRevocationListParams| list.this_update = date_time_ymd(2023, 1, 1);
    let back = authority.revocation_list_with(3, &[thief.serial], dated).pem().expect("PEM");
    let (trust, file) = bench.trust_with_list(2, before.as_bytes());
    for lists in [back.clone(), format!("{before}{back}"), format!("{back}{before}")] {
        std::fs::write(&file, &lists).expect("written");
        let message = trust.reload_revocations().err().map(|error| error.to_string()).unwrap_or_default();
        assert_eq!(
            message.contains("list 3 of CN=") && message.contains("dated before list 2"),
            lists == back,
            "{message}"
        );
        assert!(is_revoked(&bench, &trust, &thief));
        let (restarted, _) = bench.trust_with_list(2, lists.as_bytes());
        assert!(is_revoked(&bench, &restarted, &thief), "after a restart, too");
        std::fs::write(&file, &before).expect("written");
    }
    // A list that is newer by both date and number lifts the revocation.
    std::fs::write(&file, authority.revoke(4, 2100, &[])).expect("written");
    assert_eq!(trust.reload_revocations(), Ok(0));
    assert!(!is_revoked(&bench, &trust, &thief));
}

/// An interrupted `cat` leaves a torn list, and a late timer an expired one. Revocations in the same file
/// must still apply.
#[test]
fn a_torn_list_hides_no_other_one_and_an_expired_one_still_revokes() {
    let bench = Bench::new();
    let (authority, intermediate) = (bench.authority(2), intermediate(&bench, "between"));
    let [thief, late] = [1, 2].map(|_| issue(&bench, &intermediate, true));
    let own = authority.revoke(1, 2100, &[]);
    let (trust, file) =
        bench.trust_with_list(2, format!("{own}{}", intermediate.0.revoke(1, 2100, &[])).as_bytes());
    let torn = authority.revoke(2, 2100, &[]);
    for torn in [&torn[..90], &torn.replacen("\nM", "\n!", 1)] {
        std::fs::write(&file, format!("{own}{}{torn}", intermediate.0.revoke(2, 2100, &[thief.serial])))
            .expect("written");
        assert!(trust.reload_revocations().is_err(), "{torn}");
        assert!(is_revoked(&bench, &trust, &thief), "{torn}");
    }
    let ended = intermediate.0.revoke(3, 2025, &[thief.serial, late.serial]);
    std::fs::write(&file, format!("{own}{ended}")).expect("written");
    let message = trust.reload_revocations().expect_err("it has ended").to_string();
    assert!(message.contains("list 3 of CN=between has expired"), "{message}");
    assert!(is_revoked(&bench, &trust, &late) && is_revoked(&bench, &trust, &thief));
}

/// The thief also presents the CA's next certificate, so that the next list cannot be checked against its
/// connection. That list must still be used.
#[tokio::test]
async fn the_chain_of_a_caller_cannot_block_a_list() {
    let bench = Bench::new();
    let keys = [1, 2].map(|_| intermediate(&bench, "between"));
    let mut thief = keys[0].0.issue(&Wanted::named(&bench.uri(2, "node")));
    thief.chain += &format!("{}{}", keys[1].1, keys[0].1);
    let own = bench.authority(2).revoke(1, 2100, &[]);
    let list = |serials: &[u64], number| keys[0].0.revoke(number, 2100, serials);
    let (trust, file) = bench.trust_with_list(2, format!("{own}{}", list(&[], 1)).as_bytes());
    let served = bench.serve_with(1, trust, |_| {}).await;
    let transport = bench.transport(2, &thief, served.server.address());
    let call = async || transport.call(ONE, Lane::Urgent, Bytes::from_static(b"?")).await;
    call().await.expect("it is let in");
    let lists = format!("{own}{}{}", list(&[thief.serial], 2), keys[1].0.revoke(1, 2100, &[]));
    std::fs::write(&file, lists).expect("written");
    // The thief's chain may make the reload report an error, but nothing more.
    drop(served.trust.reload_revocations());
    let since = Instant::now();
    while call().await.is_ok() {
        assert!(since.elapsed() < Duration::from_secs(5), "a revoked caller is still let in");
    }
    let mut plain = thief.clone();
    plain.chain =
        format!("{}{}", &thief.chain[..thief.chain.find(&keys[1].1).expect("it is there")], keys[0].1);
    assert!(is_revoked(&bench, &served.trust, &plain));
}

/// A list in a CA's name that another key signed would make all of that CA's certificates fail.
#[test]
fn a_list_that_a_known_ca_did_not_sign_replaces_nothing() {
    let bench = Bench::new();
    let known = intermediate(&bench, "between");
    let [good, revoked] = [1, 2].map(|_| issue(&bench, &known, true));
    let own = bench.authority(2).revoke(1, 2100, &[]);
    let list = |number| known.0.revocation_list(number, 2100, &[revoked.serial]);
    let (trust, file) = bench.trust_with_list(2, format!("{own}{}", list(1).pem().expect("PEM")).as_bytes());
    assert!(!is_revoked(&bench, &trust, &good) && is_revoked(&bench, &trust, &revoked));
    // Change one character of the signature.
    let mut forged = list(2).pem().expect("PEM");
    let at = forged.find("-----END").expect("it ends") - 12;
    let other = if forged[at..].starts_with('A') { "B" } else { "A" };
    forged.replace_range(at..=at, other);
    std::fs::write(&file, format!("{own}{forged}")).expect("written");
    let message = trust.reload_revocations().expect_err("it is forged").to_string();
    assert!(message.contains("did not sign the list issued in its name"), "{message}");
    assert!(!is_revoked(&bench, &trust, &good) && is_revoked(&bench, &trust, &revoked));
}

/// Open connections keep the old certificate, so nothing else shows that a restarted member could not rejoin.
#[tokio::test]
async fn a_new_certificate_that_a_peer_refuses_is_reported_before_a_restart() {
    let bench = Bench::new();
    let own = bench.authority(2).revoke(1, 2100, &[]);
    let (trust, file) = bench.trust_with_list(2, own.as_bytes());
    let served = bench.serve_with(1, trust, |_| {}).await;
    let node = bench.node(2);
    let (certificate, key) = node.write(bench.dir.path(), "own");
    let credentials = Credentials::load(&certificate, &key).expect("credentials");
    let shown = Arc::clone(&credentials);
    let transport =
        bench.transport_with(2, &node, served.server.address(), |options| options.credentials = shown);
    tokio::spawn(transport.peer_probe().run(Arc::clone(&credentials)));
    transport.call(ONE, Lane::Urgent, Bytes::from_static(b"?")).await.expect("it is let in");
    // The peer has no list from the new intermediate CA.
    let new = intermediate(&bench, "new");
    let renewed = issue(&bench, &new, true);
    std::fs::write(&certificate, &renewed.chain)
        .and_then(|()| std::fs::write(&key, &renewed.key))
        .expect("written");
    credentials.reload().expect("they fit");
    assert!(!credentials.was_refused());
    let options = bench.options_with(2, &node, served.server.address(), |options| {
        options.credentials = Arc::clone(&credentials)
    });
    let message = PeerProbe::of(&options).expect("an address").probe().await.problems;
    // The third node is not running.
    assert!(message[0].starts_with("node 1 refuses this member's certificate"), "{message:?}");
    eventually("the peer's refusal is told", || credentials.was_refused()).await;
    transport.call(ONE, Lane::Urgent, Bytes::from_static(b"?")).await.expect("the open connection stays");
    std::fs::write(&file, format!("{own}{}", new.0.revoke(1, 2100, &[]))).expect("written");
    assert_eq!(served.trust.reload_revocations(), Ok(0));
    let since = Instant::now();
    while credentials.was_refused() {
        assert!(since.elapsed() < TIMEOUT, "the peer takes it now");
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

/// An open connection to that peer could not be opened again.
#[tokio::test]
async fn a_peer_whose_certificate_this_member_refuses_is_reported_before_a_restart() {
    let bench = Bench::new();
    let shown = bench.node(1);
    let credentials = shown.credentials(bench.dir.path());
    let served = bench.serve_with(1, bench.trust(), |options| options.credentials = credentials).await;
    let list = |serials: &[u64]| bench.authority(1).revoke(1, 2100, serials);
    let probe = |list: String| {
        let (trust, _) = bench.trust_with_list(1, list.as_bytes());
        let options =
            bench.options_with(2, &bench.node(2), served.server.address(), |options| options.trust = trust);
        PeerProbe::of(&options).expect("an address")
    };
    assert_eq!(probe(list(&[])).probe().await.problems, [""; 0]);
    let message = probe(list(&[shown.serial])).probe().await.problems;
    assert!(message[0].starts_with("this member would refuse the certificate of node 1"), "{message:?}");
}

/// Otherwise all services of a bureau could be refused with only a log line to show it.
#[tokio::test]
async fn a_caller_refused_for_a_missing_list_is_reported_to_its_own_bureau() {
    let bench = Bench::new();
    let (trust, _) = bench.trust_with_list(2, bench.authority(2).revoke(1, 2100, &[]).as_bytes());
    let (certificate, key) = bench.node(2).write(bench.dir.path(), "own");
    let id = SpiffeId::parse(&bench.uri(2, "node")).expect("an id");
    let expected = ExpectedIdentity { trust: Arc::clone(&trust), id, purposes: &[Purpose::Server] };
    let own = Credentials::load_for(&certificate, &key, Some(expected)).expect("credentials");
    let served = bench.serve_with(1, trust, |_| {}).await;
    let call = async |caller: &Issued| {
        let transport = bench.transport(2, caller, served.server.address());
        transport.call(ONE, Lane::Urgent, Bytes::from_static(b"?")).await
    };
    call(&bench.node(3)).await.expect_err("another bureau's, whose own name it is not");
    call(&bench.node(2)).await.expect("it is let in");
    assert_eq!(own.undecided_caller(), None);
    call(&issue(&bench, &intermediate(&bench, "new"), true))
        .await
        .expect_err("there is no list of its issuer");
    let message = own.undecided_caller().expect("it is told");
    assert!(message.contains("`crls` has no list from its issuer"), "{message}");
}
