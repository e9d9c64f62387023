//! Revocation lists while the members, or the files that `crls` names, change.

use std::collections::BTreeMap;
use std::fs;
use std::sync::Arc;

use harness::ledger;
use muniment_core::invitation::{Invitation, JoinRequest};
use muniment_core::roster::Roster;
use muniment_core::{BureauNumber, NodeId};
use muniment_peer::tls::{ListFiles, Purpose, Refusal, Trust};

use crate::authority::{Authority, Issued, Wanted};
use crate::bench::Bench;

/// Returns a roster that invites node 4 with this CA, as a new bureau or to replace a founder, and a function
/// that issues that node's certificates.
pub(crate) fn with_invitation(
    bench: &Bench,
    number: u32,
    authority: &Authority,
) -> (Roster, impl Fn(&Authority) -> Issued) {
    let suite = bench.founding.suite;
    let keys = ledger::node_keys(suite, number, 4);
    let mut entry = ledger::node_entry(number, &keys);
    entry.contact.ca_certificate.clone_from(&authority.certificate);
    let wanted = Wanted::named(&format!("spiffe://{}/node/{}", entry.contact.trust_domain, entry.code));
    let request = JoinRequest::sign(ledger::ORIGIN, suite, entry, &keys.admission).expect("a valid node");
    let replaces = (number < 4).then_some(NodeId(number.into()));
    let mut roster = Roster::from(bench.founding.clone());
    roster.invite(Invitation::new(request, BureauNumber(number), NodeId(4), replaces)).expect("this ledger");
    (roster, move |authority: &Authority| authority.issue(&wanted))
}

fn refusal(bench: &Bench, trust: &Trust, issued: &Issued) -> Option<webpki::Error> {
    match issued.credentials(bench.dir.path()).identity(trust, Purpose::Client) {
        Ok(_) => None,
        Err(Refusal::Chain { error, .. }) => Some(error),
        Err(other) => panic!("{other}"),
    }
}

const REVOKED: Option<webpki::Error> = Some(webpki::Error::CertRevoked);
const UNKNOWN: Option<webpki::Error> = Some(webpki::Error::UnknownRevocationStatus);

#[test]
fn two_cas_of_one_name_each_get_their_own_list() {
    let bench = Bench::new();
    let (old, new) = (bench.authority(3), Authority::new(&bench.founding.founders[2].code));
    let (roster, issue) = with_invitation(&bench, 3, &new);
    let [of_old, stolen_old, of_new, stolen_new] = [old, old, &new, &new].map(&issue);
    let lists = [old.revoke(9, 2100, &[stolen_old.serial]), new.revoke(1, 2100, &[stolen_new.serial])];
    let verdicts =
        |trust: &Trust| [&of_old, &stolen_old, &of_new, &stolen_new].map(|it| refusal(&bench, trust, it));

    let (trust, file) = bench.trust_with_list(3, lists[0].as_bytes());
    trust.set_roster(&roster);
    assert_eq!(verdicts(&trust), [None, REVOKED, UNKNOWN, UNKNOWN]);
    let message = trust.reload_revocations().unwrap_err().to_string();
    assert!(message.contains("only from another CA of that bureau"), "{message}");
    fs::write(file, lists.concat()).unwrap();
    assert_eq!(trust.reload_revocations(), Ok(0));
    assert_eq!(verdicts(&trust), [None, REVOKED, None, REVOKED]);

    // A start from the founding file, which lacks the new CA.
    for (text, of_old_ca) in [(lists.concat(), [None, REVOKED]), (lists[1].clone(), [UNKNOWN, UNKNOWN])] {
        let (trust, _) = bench.trust_with_list(3, text.as_bytes());
        assert!(trust.revocation_remarks().concat().contains("it is ignored until a new CA"));
        trust.set_roster(&roster);
        assert_eq!(verdicts(&trust)[..], [of_old_ca, [None, REVOKED]].concat());
    }
}

#[test]
fn a_list_waits_for_its_bureau_unless_no_roster_could_make_it_right() {
    let bench = Bench::new();
    let new = Authority::new("newcomer");
    let (roster, issue) = with_invitation(&bench, 4, &new);
    let [good, stolen] = [&new; 2].map(&issue);
    let (trust, file) = bench.trust_with_list(4, new.revoke(1, 2100, &[stolen.serial]).as_bytes());
    assert!(trust.revocation_remarks().concat().contains("bureau 4, which is not among the members"));
    assert_eq!(trust.reload_revocations(), Ok(0));
    trust.set_roster(&roster);
    assert_eq!([&good, &stolen].map(|it| refusal(&bench, &trust, it)), [None, REVOKED]);

    let mut forged = bench.authority(3).revocation_list(2, 2100, &[]).der().to_vec();
    *forged.last_mut().unwrap() ^= 1;
    for (number, text, why) in [
        (4, b"no list".to_vec(), "expected a revocation list"),
        (4, bench.authority(2).revoke(1, 2100, &[]).into_bytes(), "it is that of bureau"),
        (3, forged, "the bureau's CA did not sign it"),
    ] {
        fs::write(&file, text).unwrap();
        let files = BTreeMap::from([(BureauNumber(number), vec![file.clone()])]);
        let message = Trust::new(&bench.founding.clone().into(), &files).unwrap_err().to_string();
        assert!(message.contains(why), "{message}");
    }
}

#[test]
fn a_mistake_in_a_directory_neither_locks_a_bureau_out_nor_ends_its_checks() {
    let bench = Bench::new();
    let dir = bench.dir.path().join("crls");
    let files = ListFiles { directories: vec![dir.clone()], ..ListFiles::default() };
    let start = || Trust::with_lists(&bench.founding.clone().into(), &files);
    assert!(start().unwrap_err().to_string().contains("cannot read the directory"));
    fs::create_dir(&dir).unwrap();
    let trust: Arc<Trust> = start().unwrap();
    let [good, stolen] = [2; 2].map(|number| bench.node(number));
    let verdicts = || [&good, &stolen].map(|it| refusal(&bench, &trust, it));
    let list = bench.authority(2).revoke(1, 2100, &[stolen.serial]);
    let file = dir.join(format!("{}.crl", bench.founding.founders[1].code));

    fs::write(dir.join("list.pem"), &list).unwrap();
    assert_eq!(trust.reload_revocations(), Ok(0));
    assert!(trust.revocation_remarks().concat().contains("name it CODE.crl"));
    fs::write(&file, Authority::new("stranger").revoke(1, 2100, &[])).unwrap();
    assert!(trust.reload_revocations().unwrap_err().to_string().contains("checks no list of bureau"));
    assert_eq!(verdicts(), [None, None]);
    fs::write(&file, &list).unwrap();
    assert_eq!(trust.reload_revocations(), Ok(0));
    assert_eq!(verdicts(), [None, REVOKED]);
    fs::remove_file(&file).unwrap();
    assert!(trust.reload_revocations().unwrap_err().to_string().contains("apply until a restart"));
    assert_eq!(verdicts(), [None, REVOKED]);
}
