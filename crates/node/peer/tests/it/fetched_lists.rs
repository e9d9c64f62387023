//! Revocation lists from other nodes. Only a genuine, newer one is used, and only an installed one is required.

use std::sync::Arc;

use bytes::Bytes;
use muniment_core::NodeId;
use muniment_peer::tls::{Purpose, Refusal, Trust};
use muniment_peer::{ListFetcher, ListSource, ListStore};
use muniment_proto::peer::v1::SignedList;
use muniment_raft::{Lane, Transport as _};
use rcgen::{
    CertificateRevocationList, CertificateRevocationListParams, CrlDistributionPoint,
    CrlIssuingDistributionPoint, KeyIdMethod, date_time_ymd,
};
use rustls_pki_types::CertificateDer;
use rustls_pki_types::pem::PemObject as _;

use crate::authority::{Authority, Issued, Wanted, in_seconds};
use crate::bench::{Bench, eventually};
use crate::rosters::with_invitation;

/// The start of 2090, 2095 and 2100, in seconds since 1970.
const YEAR_2090: i64 = 3_786_912_000;
const YEAR_2095: i64 = 3_944_678_400;
const YEAR_2100: i64 = 4_102_444_800;

/// Trust with a file of the second bureau's lists.
fn holding(bench: &Bench, lists: &str) -> Arc<Trust> {
    bench.trust_with_list(2, lists.as_bytes()).0
}

/// One poll. Returns the number of lists that were sent.
fn fetch(trust: &Trust, from: &Trust) -> usize {
    let lists = from.newer_lists(&trust.list_versions());
    assert_eq!(trust.accept_lists(&lists), [""; 0]);
    lists.len()
}

/// Offers a list for each scope that the receiver has one of, whatever it contains. Returns the refusals.
fn offer(trust: &Trust, list: &CertificateRevocationList, issuers: &[&str]) -> String {
    let der = |pem: &&str| Bytes::from(CertificateDer::from_pem_slice(pem.as_bytes()).expect("PEM").to_vec());
    let signed = |scope| SignedList {
        scope,
        list: Bytes::copy_from_slice(list.der()),
        issuers: issuers.iter().map(der).collect(),
    };

    let held = trust.list_versions().into_iter().filter(|version| version.issued_s > 0);
    let lists: Vec<_> = held.map(|version| signed(version.scope)).collect();
    trust.accept_lists(&lists).concat()
}

/// As [`offer`], to a node without a file of the second bureau.
fn offer_first(bench: &Bench, trust: &Trust, list: &CertificateRevocationList) -> String {
    let source = holding(bench, &bench.authority(2).revoke(1, 2100, &[]));
    let genuine = source.newer_lists(&bench.trust().list_versions()).remove(0);

    trust.accept_lists(&[SignedList { list: Bytes::copy_from_slice(list.der()), ..genuine }]).concat()
}

fn expiries(trust: &Trust) -> Vec<i64> {
    let mut ends: Vec<_> = trust.revocation_validities().iter().map(|(_, validity)| validity.end).collect();
    ends.sort_unstable();
    ends
}

fn is_revoked(bench: &Bench, trust: &Trust, issued: &Issued) -> bool {
    match issued.credentials(bench.dir.path()).identity(trust, Purpose::Client) {
        Ok(_) => false,
        Err(Refusal::Chain { error: webpki::Error::CertRevoked, .. }) => true,
        Err(other) => panic!("{other}"),
    }
}

/// The trust of the next start, with these lists in its file.
fn restarted(bench: &Bench, trust: &Trust, lists: &str) -> Arc<Trust> {
    ListStore::open(bench.dir.path()).save(trust);

    let next = holding(bench, lists);
    ListStore::open(bench.dir.path()).restore(&next);
    next
}

fn intermediate(parent: &Authority, name: &str) -> (Authority, String) {
    let wanted = Wanted { usages: Vec::new(), uris: Vec::new(), is_ca: true, ..Wanted::named("") };
    parent.certify(&Wanted { common_name: name.to_owned(), ..wanted })
}

#[test]
fn a_newer_list_is_sent_once_and_outlasts_reloads_and_restarts_until_the_file_supersedes_it() {
    let bench = Bench::new();
    let thief = bench.node(2);
    let first = bench.authority(2).revoke(1, 2090, &[]);
    let source = holding(&bench, &bench.authority(2).revoke(2, 2095, &[thief.serial]));
    let (trust, file) = bench.trust_with_list(2, first.as_bytes());

    assert_eq!(fetch(&source, &trust), 0, "an older list is not sent");
    assert_eq!(fetch(&trust, &source), 1);
    assert_eq!(fetch(&trust, &source), 0, "nor is the same one");

    assert_eq!(trust.reload_revocations(), Ok(0), "the older file is no fault");
    for trust in [&trust, &restarted(&bench, &trust, &first)] {
        assert!(is_revoked(&bench, trust, &thief));
        assert_eq!(expiries(trust), [YEAR_2095]);
    }

    std::fs::write(&file, bench.authority(2).revoke(3, 2100, &[])).expect("written");
    assert_eq!(trust.reload_revocations(), Ok(0));
    assert!(!is_revoked(&bench, &trust, &thief), "the CA has lifted a hold");
    assert_eq!(expiries(&trust), [YEAR_2100]);
}

#[test]
fn no_bad_list_displaces_a_good_one() {
    let bench = Bench::new();
    let own = bench.authority(2);
    let thief = bench.node(2);
    let honest = bench.node(2);
    let trust = holding(&bench, &own.revoke(4, 2090, &[]));
    assert_eq!(offer(&trust, &own.revocation_list(6, 2095, &[thief.serial]), &[]), "");

    let key_id = KeyIdMethod::PreSpecified(own.key_id());
    let impostor = Authority::new(&bench.founding.founders[1].code);
    let forged =
        impostor.revocation_list_with(9, &[honest.serial], |list| list.key_identifier_method = key_id);
    let future = own.revocation_list_with(9, &[], |list| list.this_update = date_time_ymd(2099, 1, 1));
    let earlier = own.revocation_list_with(9, &[], |list| list.this_update = date_time_ymd(2023, 1, 1));
    let many: Vec<u64> = (1 << 40..).take(50_000).collect();

    for (what, list, refusal) in [
        ("forged", forged, "did not sign it"),
        ("another bureau's", bench.authority(3).revocation_list(9, 2100, &[honest.serial]), "another issuer"),
        ("oversized", own.revocation_list(9, 2100, &many), "larger than"),
        ("newer only than the file", own.revocation_list(5, 2100, &[]), ""),
        ("dated earlier", earlier, ""),
        ("expired", own.revocation_list(9, 2025, &[]), ""),
        ("dated in the future", future, ""),
    ] {
        let refused = offer(&trust, &list, &[]);
        assert!(refused.contains(refusal) && refused.is_empty() == refusal.is_empty(), "{what}: {refused}");

        assert!(is_revoked(&bench, &trust, &thief) && !is_revoked(&bench, &trust, &honest), "{what}");
        assert_eq!(expiries(&trust), [YEAR_2095], "{what}");
    }
}

#[test]
fn a_first_list_denies_what_it_names_and_cuts_nobody_else_off() {
    let bench = Bench::new();
    let own = bench.authority(2);
    let [thief, honest] = [1, 2].map(|_| bench.node(2));
    let (issuer, issuer_pem) = intermediate(own, "issuer");
    let issued = issuer.issue(&Wanted::named(&bench.uri(2, "node")));
    let uncovered = Issued { chain: format!("{}{issuer_pem}", issued.chain), ..issued };

    let expired = holding(&bench, &own.revoke(2, 2025, &[thief.serial]));
    let [trust, third] = [1, 2].map(|_| bench.trust());
    assert_eq!(fetch(&trust, &expired), 1);
    assert_eq!(fetch(&trust, &expired), 0);
    assert_eq!(fetch(&third, &trust), 1, "it is passed on");

    let impostor = Authority::new(&bench.founding.founders[1].code);
    let future = own.revocation_list_with(9, &[], |list| list.this_update = date_time_ymd(2099, 1, 1));
    let forged = impostor.revocation_list(9, 2100, &[honest.serial]);
    assert!(offer_first(&bench, &trust, &forged).contains("did not sign it"));
    assert_eq!(offer_first(&bench, &trust, &own.revocation_list(1, 2100, &[])), "");
    assert_eq!(offer_first(&bench, &trust, &future), "");

    for trust in [&trust, &third] {
        assert!(is_revoked(&bench, trust, &thief));
        assert!(!is_revoked(&bench, trust, &honest) && !is_revoked(&bench, trust, &uncovered));
        assert_eq!(expiries(trust), [0; 0]);
    }

    assert_eq!(fetch(&trust, &holding(&bench, &own.revoke(3, 2100, &[honest.serial]))), 1);
    assert!(is_revoked(&bench, &trust, &honest));
}

#[test]
fn only_a_clearly_newer_list_for_the_same_certificates_lifts_the_revocations_of_a_first_list() {
    let bench = Bench::new();
    let own = bench.authority(2);
    let [first, of_part, renumbered] = [1, 2, 3].map(|_| bench.node(2));

    let part = own.revocation_list_with(60, &[of_part.serial], |list| {
        let distribution_point = CrlDistributionPoint { uris: vec!["http://ca.example/2.crl".to_owned()] };
        list.issuing_distribution_point =
            Some(CrlIssuingDistributionPoint { distribution_point, scope: None });
    });
    let later = |list: &mut CertificateRevocationListParams| list.this_update = date_time_ymd(2025, 1, 1);
    let lists = [
        own.revocation_list(50, 2100, &[first.serial]),
        part,
        own.revocation_list_with(1, &[renumbered.serial], later),
    ];

    let [trust, third, restarted] = [1, 2, 3].map(|_| bench.trust());
    for list in &lists {
        assert_eq!(fetch(&trust, &holding(&bench, &list.pem().unwrap())), 1);
    }
    assert_eq!([1, 2, 3, 4].map(|_| fetch(&third, &trust)), [1, 1, 1, 0]);
    ListStore::open(bench.dir.path()).save(&trust);
    ListStore::open(bench.dir.path()).restore(&restarted);

    let revoked = |trust| [&first, &of_part, &renumbered].map(|issued| is_revoked(&bench, trust, issued));
    assert_eq!([&trust, &third, &restarted].map(|trust| revoked(trust)), [[true; 3]; 3]);

    assert_eq!(offer_first(&bench, &trust, &own.revocation_list_with(70, &[], later)), "");
    assert_eq!(revoked(&trust), [false, true, false]);
}

#[test]
fn a_restart_with_an_older_file_or_with_none_lifts_no_revocation() {
    let bench = Bench::new();
    let own = bench.authority(2);
    let thief = bench.node(2);
    let trust = holding(&bench, &own.revoke(2, 2095, &[thief.serial]));

    let with_older = restarted(&bench, &trust, &own.revoke(1, 2090, &[]));
    let with_none = bench.trust();
    ListStore::open(bench.dir.path()).restore(&with_none);

    assert!(is_revoked(&bench, &with_older, &thief));
    assert!(is_revoked(&bench, &with_none, &thief));
    assert!(!is_revoked(&bench, &restarted(&bench, &with_older, &own.revoke(3, 2100, &[])), &thief));
}

#[test]
fn no_list_is_required_of_a_bureau_without_a_file() {
    let bench = Bench::new();
    let other = bench.node(3);
    let of_second = |number| bench.authority(2).revoke(number, 2100, &[other.serial]);
    let source = holding(&bench, &of_second(2));
    let lists = source.newer_lists(&holding(&bench, &of_second(1)).list_versions());
    assert_eq!(lists.len(), 1);

    let (trust, _) = bench.trust_with_list(3, bench.authority(3).revoke(1, 2090, &[]).as_bytes());
    assert_eq!(trust.accept_lists(&lists), [""; 0]);
    assert_eq!(expiries(&trust), [YEAR_2090]);
    assert!(!is_revoked(&bench, &trust, &other));
}

#[test]
fn a_list_of_an_intermediate_ca_needs_a_chain_and_the_key_of_the_installed_list() {
    let bench = Bench::new();
    let (upper, upper_pem) = intermediate(bench.authority(2), "upper");
    let (issuer, issuer_pem) = intermediate(&upper, "issuer");
    let [thief, honest] = [1, 2].map(|_| {
        let issued = issuer.issue(&Wanted::named(&bench.uri(2, "node")));
        Issued { chain: format!("{}{issuer_pem}{upper_pem}", issued.chain), ..issued }
    });
    let above = bench.authority(2).revoke(1, 2100, &[]) + &upper.revoke(1, 2100, &[]);
    let expired = above.clone() + &issuer.revoke(1, 2025, &[]);
    let trust = holding(&bench, &expired);

    // Another CA of the bureau can certify a key under the issuer's name.
    let (twin, twin_pem) = intermediate(bench.authority(2), "issuer");
    let key_id = KeyIdMethod::PreSpecified(issuer.key_id());
    let of_twin = twin.revocation_list_with(9, &[], |list| list.key_identifier_method = key_id);
    assert!(offer(&trust, &of_twin, &[&twin_pem, &issuer_pem, &upper_pem]).contains("did not sign it"));
    assert!(offer(&trust, &issuer.revocation_list(9, 2100, &[]), &[&issuer_pem]).contains("did not sign it"));

    let source = holding(&bench, &(above + &issuer.revoke(2, 2095, &[thief.serial])));
    assert_eq!(fetch(&trust, &source), 0, "the source has not seen the issuer yet");
    assert!(!is_revoked(&bench, &source, &honest));
    assert_eq!(fetch(&trust, &source), 1);

    // A node that has seen no chain since its start passes the list on.
    let third = holding(&bench, &expired);
    assert_eq!(fetch(&third, &restarted(&bench, &trust, &expired)), 1);
    assert!(is_revoked(&bench, &third, &thief) && !is_revoked(&bench, &third, &honest));
}

#[test]
fn a_padded_certificate_does_not_keep_a_list_from_being_passed_on() {
    let bench = Bench::new();
    let own = bench.authority(2);
    let [trust, replica] = [1, 2].map(|_| holding(&bench, &own.revoke(1, 2090, &[])));

    // The certificate is a sequence with a length of two bytes.
    let content = [&own.certificate[4..], &vec![0; 7 << 19]].concat();
    let length = u32::try_from(content.len()).unwrap().to_be_bytes();
    let padded = [&[0x30, 0x83], &length[1..], &content].concat();

    let mut lists = holding(&bench, &own.revoke(2, 2095, &[])).newer_lists(&trust.list_versions());
    lists[0].issuers.push(padded.into());
    assert_eq!(trust.accept_lists(&lists), [""; 0]);

    assert_eq!(fetch(&replica, &trust), 1);
}

#[test]
fn a_renewed_ca_certificate_lifts_no_fetched_revocation() {
    let bench = Bench::new();
    let own = bench.authority(2);
    let thief = bench.node(2);
    let trust = holding(&bench, &own.revoke(1, 2090, &[]));
    offer(&trust, &own.revocation_list(2, 2095, &[thief.serial]), &[]);

    let renewed = own.renewed(&bench.founding.founders[1].code);
    trust.set_roster(&with_invitation(&bench, 2, &renewed).0);

    assert!(is_revoked(&bench, &trust, &thief));
    assert_eq!(expiries(&trust), [YEAR_2095; 2]);
}

#[test]
fn a_ca_that_restarts_its_numbers_lifts_no_revocation() {
    let bench = Bench::new();
    let own = bench.authority(2);
    let [before, after] = [1, 2].map(|_| bench.node(2));
    let first = own.revoke(1, 2090, &[]);
    let trust = holding(&bench, &first);

    offer(&trust, &own.revocation_list(50, 2095, &[before.serial]), &[]);
    let later = |list: &mut CertificateRevocationListParams| list.this_update = date_time_ymd(2025, 1, 1);
    offer(&trust, &own.revocation_list_with(1, &[after.serial], later), &[]);

    for trust in [&trust, &restarted(&bench, &trust, &first)] {
        assert!(is_revoked(&bench, trust, &before) && is_revoked(&bench, trust, &after));
        assert_eq!(expiries(trust), [YEAR_2100]);
    }
}

/// Otherwise a node could cut a bureau off by relaying a short-lived list that was never handed out.
#[tokio::test]
async fn an_expired_fetched_list_still_revokes_and_the_valid_file_applies_again() {
    let bench = Bench::new();
    let [thief, honest] = [1, 2].map(|_| bench.node(2));
    let first = bench.authority(2).revoke(1, 2090, &[]);
    let trust = holding(&bench, &first);

    let end = date_time_ymd(1970, 1, 1) + in_seconds(4);
    offer(
        &trust,
        &bench.authority(2).revocation_list_with(2, &[thief.serial], |list| list.next_update = end),
        &[],
    );
    assert_eq!(expiries(&trust), [end.unix_timestamp()]);

    eventually("it expires", || expiries(&trust) == [YEAR_2090]).await;
    for trust in [&trust, &restarted(&bench, &trust, &first)] {
        assert!(is_revoked(&bench, trust, &thief) && !is_revoked(&bench, trust, &honest));
    }
}

#[test]
fn no_changed_byte_in_the_stored_lists_does_harm() {
    let bench = Bench::new();
    let honest = bench.node(2);
    let first = bench.authority(2).revoke(1, 2090, &[]);
    let trust = holding(&bench, &bench.authority(2).revoke(2, 2095, &[]));
    ListStore::open(bench.dir.path()).save(&trust);

    let file = bench.dir.path().join("REVOCATIONS");
    let stored = std::fs::read(&file).expect("it was saved");
    for position in 0..stored.len() {
        let mut damaged = stored.clone();
        damaged[position] ^= 1;
        std::fs::write(&file, damaged).expect("written");

        let next = holding(&bench, &first);
        ListStore::open(bench.dir.path()).restore(&next);
        assert_eq!(expiries(&next), [YEAR_2090], "byte {position}");
        assert!(!is_revoked(&bench, &next, &honest), "byte {position}");
    }
}

#[tokio::test]
async fn a_fetched_list_cuts_the_connections_that_it_revokes() {
    let bench = Bench::new();
    let thief = bench.node(2);
    let served = bench.serve_with(1, holding(&bench, &bench.authority(2).revoke(1, 2090, &[])), |_| {}).await;
    let transport = bench.transport(2, &thief, served.server.address());
    let call = async || transport.call(NodeId(1), Lane::Urgent, Bytes::from_static(b"?")).await;
    call().await.expect("it is let in");

    offer(&served.trust, &bench.authority(2).revocation_list(2, 2100, &[thief.serial]), &[]);
    call().await.expect_err("it is revoked");
}

#[tokio::test]
async fn a_node_fetches_from_a_peer_whose_list_has_expired_but_sends_it_nothing_else() {
    let bench = Bench::new();
    let of_first =
        |number, until| bench.trust_with_list(1, bench.authority(1).revoke(number, until, &[]).as_bytes()).0;
    let served = bench.serve_with(1, of_first(2, 2100), |_| {}).await;
    let trust = of_first(1, 2025);
    let transport = bench.transport_with(3, &bench.node(3), served.server.address(), |options| {
        options.trust = Arc::clone(&trust);
    });
    let call = transport.call(NodeId(1), Lane::Bulk, Bytes::from_static(b"?")).await;
    assert!(call.expect_err("the list has expired").reason.contains("has expired"));

    let fetcher =
        ListFetcher::new(ListSource::Peers(transport), Arc::clone(&trust), bench.dir.path().to_owned());
    tokio::spawn(fetcher.run());
    eventually("it fetches the list", || expiries(&trust) == [YEAR_2100]).await;
}
