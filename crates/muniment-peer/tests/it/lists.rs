//! Revocation lists of several authorities: what is wrong with one keeps no other one out, nor does who is revoked by it.

use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use muniment_core::NodeId;
use muniment_peer::Introductions;
use muniment_peer::tls::{Credentials, Holder, Purpose, Refusal, SpiffeId, Trust};
use muniment_raft::{Lane, Transport as _};
use rcgen::date_time_ymd;

use crate::authority::{Authority, Issued, Wanted};
use crate::bench::{Bench, PATIENCE, eventually};

const ONE: NodeId = NodeId(1);

/// An authority below the second bureau's CA, and its certificate, PEM.
fn between(bench: &Bench, name: &str) -> (Authority, String) {
    let wanted = Wanted { usages: Vec::new(), is_ca: true, ..Wanted::named("") };
    bench.authority(2).certify(&Wanted { uris: Vec::new(), common_name: name.to_owned(), ..wanted })
}

/// A certificate of the second bureau's node from such an authority.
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

/// An older copy of one authority's list was reason enough to look at none of the file.
#[test]
fn a_stale_list_keeps_no_other_authority_s_out() {
    let bench = Bench::new();
    let own = |number| bench.authority(2).revoke(number, 2100, &[]);
    let between = between(&bench, "between");
    let thief = issue(&bench, &between, true);
    let before = format!("{}{}", own(2), between.0.revoke(1, 2100, &[]));
    let (trust, file) = bench.trust_with_list(2, before.as_bytes());
    assert!(!is_revoked(&bench, &trust, &thief));
    std::fs::write(&file, format!("{}{}", own(1), between.0.revoke(2, 2100, &[thief.serial])))
        .expect("written");
    let told = trust.reload_revocations().expect_err("one is stale").to_string();
    assert!(told.contains("list 1 of CN=") && told.contains("older than list 2"), "{told}");
    assert!(is_revoked(&bench, &trust, &thief) && trust.refused_revocations());
}

/// Old connections stood on certificates of the one that was taken out, and kept the lists of all others out.
#[tokio::test]
async fn a_list_that_is_taken_out_still_says_who_is_revoked_and_hinders_no_other_one() {
    let bench = Bench::new();
    let (old, new) = (between(&bench, "old"), between(&bench, "new"));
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
    let told =
        served.trust.reload_revocations().expect_err("a restart would refuse who is connected").to_string();
    assert!(told.contains("after a restart the certificate would be refused"), "{told}");
    assert!(is_revoked(&bench, &served.trust, &thief) && is_revoked(&bench, &served.trust, &gone));
    call().await.expect("it is not revoked");
    assert_eq!(
        served.trust.revocation_terms().len(),
        2,
        "the end of one that is no longer there matters to nobody"
    );
}

/// Its clock was put back, and whom it revoked then was let in until that time was over; or again when the list before stood beside the new one.
#[test]
fn whom_one_of_two_lists_revokes_is_revoked_where_date_and_number_disagree() {
    let bench = Bench::new();
    let (authority, thief) = (bench.authority(2), bench.node(2));
    let before = authority.revoke(2, 2100, &[]);
    let dated =
        |list: &mut rcgen::CertificateRevocationListParams| list.this_update = date_time_ymd(2023, 1, 1);
    let back = authority.revocation_list_with(3, &[thief.serial], dated).pem().expect("PEM");
    let (trust, file) = bench.trust_with_list(2, before.as_bytes());
    for lists in [back.clone(), format!("{before}{back}"), format!("{back}{before}")] {
        std::fs::write(&file, &lists).expect("written");
        let told = trust.reload_revocations().err().map(|error| error.to_string()).unwrap_or_default();
        assert_eq!(
            told.contains("list 3 of CN=") && told.contains("dated before list 2"),
            lists == back,
            "{told}"
        );
        assert!(is_revoked(&bench, &trust, &thief));
        let (anew, _) = bench.trust_with_list(2, lists.as_bytes());
        assert!(is_revoked(&bench, &anew, &thief), "after a restart, too");
        std::fs::write(&file, &before).expect("written");
    }
    // By date and number it is over: the thief was none.
    std::fs::write(&file, authority.revoke(4, 2100, &[])).expect("written");
    assert_eq!(trust.reload_revocations(), Ok(0));
    assert!(!is_revoked(&bench, &trust, &thief));
}

/// What an interrupted `cat` leaves, or a late timer: whoever was revoked in the same file was let in.
#[test]
fn a_torn_list_hides_no_other_one_and_an_ended_one_still_revokes() {
    let bench = Bench::new();
    let (authority, between) = (bench.authority(2), between(&bench, "between"));
    let [thief, late] = [1, 2].map(|_| issue(&bench, &between, true));
    let own = authority.revoke(1, 2100, &[]);
    let (trust, file) =
        bench.trust_with_list(2, format!("{own}{}", between.0.revoke(1, 2100, &[])).as_bytes());
    let torn = authority.revoke(2, 2100, &[]);
    for torn in [&torn[..90], &torn.replacen("\nM", "\n!", 1)] {
        std::fs::write(&file, format!("{own}{}{torn}", between.0.revoke(2, 2100, &[thief.serial])))
            .expect("written");
        assert!(trust.reload_revocations().is_err(), "{torn}");
        assert!(is_revoked(&bench, &trust, &thief), "{torn}");
    }
    let ended = between.0.revoke(3, 2025, &[thief.serial, late.serial]);
    std::fs::write(&file, format!("{own}{ended}")).expect("written");
    let told = trust.reload_revocations().expect_err("it has ended").to_string();
    assert!(told.contains("list 3 of CN=between has expired"), "{told}");
    assert!(is_revoked(&bench, &trust, &late) && is_revoked(&bench, &trust, &thief));
}

/// A thief showed the authority's next certificate, too. Then its own connection could not be judged by the next list, which was not used.
#[tokio::test]
async fn no_caller_s_chain_keeps_a_list_out() {
    let bench = Bench::new();
    let keys = [1, 2].map(|_| between(&bench, "between"));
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
    // What it shows may raise an alarm, and no more.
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

/// A list in an authority's name that another key signed would refuse all that it issued.
#[test]
fn a_list_that_a_known_authority_did_not_sign_takes_no_place() {
    let bench = Bench::new();
    let known = between(&bench, "between");
    let [good, revoked] = [1, 2].map(|_| issue(&bench, &known, true));
    let own = bench.authority(2).revoke(1, 2100, &[]);
    let list = |number| known.0.revocation_list(number, 2100, &[revoked.serial]);
    let (trust, file) = bench.trust_with_list(2, format!("{own}{}", list(1).pem().expect("PEM")).as_bytes());
    assert!(!is_revoked(&bench, &trust, &good) && is_revoked(&bench, &trust, &revoked));
    // A letter of the signature.
    let mut forged = list(2).pem().expect("PEM");
    let at = forged.find("-----END").expect("it ends") - 12;
    let other = if forged[at..].starts_with('A') { "B" } else { "A" };
    forged.replace_range(at..=at, other);
    std::fs::write(&file, format!("{own}{forged}")).expect("written");
    let told = trust.reload_revocations().expect_err("it is forged").to_string();
    assert!(told.contains("did not sign the list issued in its name"), "{told}");
    assert!(!is_revoked(&bench, &trust, &good) && is_revoked(&bench, &trust, &revoked));
}

/// Open connections stood on the certificate before, all looked well, and the member did not come back from its next restart.
#[tokio::test]
async fn a_new_certificate_that_a_peer_refuses_is_told_before_a_restart() {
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
    tokio::spawn(transport.introductions().run(Arc::clone(&credentials)));
    transport.call(ONE, Lane::Urgent, Bytes::from_static(b"?")).await.expect("it is let in");
    // The peer has no list of the authority that is new.
    let new = between(&bench, "new");
    let renewed = issue(&bench, &new, true);
    std::fs::write(&certificate, &renewed.chain)
        .and_then(|()| std::fs::write(&key, &renewed.key))
        .expect("written");
    credentials.reload().expect("they fit");
    assert!(!credentials.was_refused());
    let options = bench.options_with(2, &node, served.server.address(), |options| {
        options.credentials = Arc::clone(&credentials)
    });
    let told = Introductions::of(&options).expect("an address").introduce().await.hindrances;
    // The third node is not there.
    assert!(told[0].starts_with("node 1 refuses this member's certificate"), "{told:?}");
    eventually("the peer's refusal is told", || credentials.was_refused()).await;
    transport.call(ONE, Lane::Urgent, Bytes::from_static(b"?")).await.expect("the open connection stays");
    std::fs::write(&file, format!("{own}{}", new.0.revoke(1, 2100, &[]))).expect("written");
    assert_eq!(served.trust.reload_revocations(), Ok(0));
    let since = Instant::now();
    while credentials.was_refused() {
        assert!(since.elapsed() < PATIENCE, "the peer takes it now");
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

/// The connection that is open would not come about again.
#[tokio::test]
async fn a_peer_whose_certificate_this_member_refuses_is_told_before_a_restart() {
    let bench = Bench::new();
    let shown = bench.node(1);
    let credentials = shown.credentials(bench.dir.path());
    let served = bench.serve_with(1, bench.trust(), |options| options.credentials = credentials).await;
    let list = |serials: &[u64]| bench.authority(1).revoke(1, 2100, serials);
    let introductions = |list: String| {
        let (trust, _) = bench.trust_with_list(1, list.as_bytes());
        let options =
            bench.options_with(2, &bench.node(2), served.server.address(), |options| options.trust = trust);
        Introductions::of(&options).expect("an address")
    };
    assert_eq!(introductions(list(&[])).introduce().await.hindrances, [""; 0]);
    let told = introductions(list(&[shown.serial])).introduce().await.hindrances;
    assert!(told[0].starts_with("this member would refuse the certificate of node 1"), "{told:?}");
}

/// All services of a bureau were refused, and nothing but a line of the log told.
#[tokio::test]
async fn a_caller_that_is_refused_for_want_of_a_list_is_told_to_its_own_bureau() {
    let bench = Bench::new();
    let (trust, _) = bench.trust_with_list(2, bench.authority(2).revoke(1, 2100, &[]).as_bytes());
    let (certificate, key) = bench.node(2).write(bench.dir.path(), "own");
    let id = SpiffeId::parse(&bench.uri(2, "node")).expect("an id");
    let holder = Holder { trust: Arc::clone(&trust), id, purposes: &[Purpose::Server] };
    let own = Credentials::load_for(&certificate, &key, Some(holder)).expect("credentials");
    let served = bench.serve_with(1, trust, |_| {}).await;
    let call = async |caller: &Issued| {
        let transport = bench.transport(2, caller, served.server.address());
        transport.call(ONE, Lane::Urgent, Bytes::from_static(b"?")).await
    };
    call(&bench.node(3)).await.expect_err("another bureau's, whose own name it is not");
    call(&bench.node(2)).await.expect("it is let in");
    assert_eq!(own.undecided_caller(), None);
    call(&issue(&bench, &between(&bench, "new"), true)).await.expect_err("there is no list of its issuer");
    let told = own.undecided_caller().expect("it is told");
    assert!(told.contains("`crls` has no list from its issuer"), "{told}");
}
