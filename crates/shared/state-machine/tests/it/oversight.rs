//! Decisions about licences, oversight and signing keys.

use muniment_core::keys::SigningKey;
use muniment_core::v1::{self, Period};
use muniment_core::{LeafIndex, Suite};

use crate::fixture::*;

fn leaf(index: u64) -> Option<v1::Leaf> {
    at(LeafIndex(index))
}

#[test]
fn a_licence_is_changed_by_its_issuer_until_it_is_revoked() {
    let mut scene = Scene::new(Suite::Blake3);
    let (licence, issuer) = ("licence:food-1", "org:hefei-market");
    let valid = Some(Period { from_ms: 1, to_ms: 0 });
    let issued = || v1::LicenceIssued {
        licence: licence.to_owned(),
        r#type: "food".to_owned(),
        issuer: issuer.to_owned(),
        holder_tag: vec![1; 32],
        valid,
        digest: vec![2; 32],
        consent_required: true,
    };
    let changed = |issuer: &str| v1::LicenceChanged {
        licence: licence.to_owned(),
        issuer: issuer.to_owned(),
        valid,
        digest: vec![3; 32],
        consent_required: false,
    };
    let suspended = || v1::LicenceSuspended {
        licence: licence.to_owned(),
        issuer: issuer.to_owned(),
        period: valid,
        reason: String::new(),
    };
    let revoked = |after_ms| v1::LicenceRevoked {
        licence: licence.to_owned(),
        issuer: issuer.to_owned(),
        effective_ms: START + after_ms,
        reason: String::new(),
    };
    let steps: Vec<TestStep> = vec![
        ("change of the unknown", HEFEI, changed(issuer).into(), "DECISION_REFUSED licence_changed.licence"),
        ("issued", HEFEI, issued().into(), "leaf"),
        ("issued again", HEFEI, issued().into(), "DECISION_REFUSED licence_issued.licence"),
        ("another issuer", HEFEI, changed("org:other").into(), "DECISION_REFUSED licence_changed.licence"),
        ("another bureau", BOZHOU, changed(issuer).into(), "DECISION_REFUSED licence_changed.licence"),
        ("changed", HEFEI, changed(issuer).into(), "leaf"),
        ("suspended", HEFEI, suspended().into(), "leaf"),
        ("revoked from next month on", HEFEI, revoked(30 * DAY).into(), "leaf"),
        ("put off", HEFEI, revoked(40 * DAY).into(), "DECISION_REFUSED licence_revoked.effective_ms"),
        ("suspended until then", HEFEI, suspended().into(), "leaf"),
        ("brought forward", HEFEI, revoked(0).into(), "leaf"),
        ("revoked again", HEFEI, revoked(0).into(), "DECISION_REFUSED licence_revoked.licence"),
        ("suspended after that", HEFEI, suspended().into(), "DECISION_REFUSED licence_suspended.licence"),
    ];
    check(&mut scene, steps);
}

#[test]
fn oversight_goes_tier_by_tier_and_ends_once() {
    let mut scene = Scene::new(Suite::Blake3);
    scene.appoint(WUHU);
    let upheld = v1::Result::Upheld.into();
    let raised = v1::ObjectionRaised {
        data_set: DATA_SET.to_owned(),
        provider: PROVIDER.to_owned(),
        ..v1::ObjectionRaised::default()
    };
    let answered = |objection| v1::ObjectionAnswered {
        objection: leaf(objection),
        result: upheld,
        answer: String::new(),
    };
    let disputed = |objection| v1::DisputeOpened { objection: leaf(objection), ground: String::new() };
    let escalated = |dispute, tier| v1::DisputeEscalated { dispute: leaf(dispute), tier };
    let decided = |dispute, tier| v1::DisputeDecided {
        dispute: leaf(dispute),
        tier,
        result: upheld,
        decision: String::new(),
    };
    let case = |leaves| v1::CaseOpened { leaves, ground: String::new(), due_ms: 0 };
    let closed = |case| v1::CaseClosed { case: leaf(case), result: upheld, finding: String::new() };
    let hold = |leaves| v1::LegalHoldSet { leaves, ..v1::LegalHoldSet::default() };
    let lifted = |hold| v1::LegalHoldLifted { hold: leaf(hold), ground: String::new() };
    let disclosed =
        |target| v1::Disclosed { target: leaf(target), holder_tag: vec![1; 32], ..v1::Disclosed::default() };
    let steps: Vec<TestStep> = vec![
        ("leaf 2: an objection", BOZHOU, raised.into(), "leaf"),
        (
            "a dispute before the answer",
            BOZHOU,
            disputed(2).into(),
            "DECISION_REFUSED dispute_opened.objection",
        ),
        ("an answer to nothing", HEFEI, answered(11).into(), "DECISION_REFUSED objection_answered.objection"),
        ("leaf 3: the answer", HEFEI, answered(2).into(), "leaf"),
        ("a second answer", HEFEI, answered(2).into(), "DECISION_REFUSED objection_answered.objection"),
        ("leaf 4: a dispute", BOZHOU, disputed(2).into(), "leaf"),
        ("up before a decision", BOZHOU, escalated(4, 2).into(), "DECISION_REFUSED dispute_escalated.tier"),
        ("decided at another tier", WUHU, decided(4, 2).into(), "DECISION_REFUSED dispute_decided.tier"),
        ("by no supervisor", HEFEI, decided(4, 1).into(), "NOT_PERMITTED submitter"),
        ("leaf 5: decided", WUHU, decided(4, 1).into(), "leaf"),
        ("decided again", WUHU, decided(4, 1).into(), "DECISION_REFUSED dispute_decided.tier"),
        ("up two tiers", BOZHOU, escalated(4, 3).into(), "DECISION_REFUSED dispute_escalated.tier"),
        ("leaf 6: up one tier", BOZHOU, escalated(4, 2).into(), "leaf"),
        (
            "a case over what is not there",
            WUHU,
            case(vec![2, 7]).into(),
            "DECISION_REFUSED case_opened.leaves",
        ),
        ("a case of no supervisor", HEFEI, case(vec![2]).into(), "NOT_PERMITTED submitter"),
        ("leaf 7: a case", WUHU, case(vec![2, 6]).into(), "leaf"),
        ("closed by another", HEFEI, closed(7).into(), "DECISION_REFUSED case_closed.case"),
        ("leaf 8: closed", WUHU, closed(7).into(), "leaf"),
        ("closed again", WUHU, closed(7).into(), "DECISION_REFUSED case_closed.case"),
        ("leaf 9: a hold", WUHU, hold(vec![3]).into(), "leaf"),
        ("a case is no hold", WUHU, lifted(7).into(), "DECISION_REFUSED legal_hold_lifted.hold"),
        ("leaf 10: lifted", WUHU, lifted(9).into(), "leaf"),
        ("lifted again", WUHU, lifted(9).into(), "DECISION_REFUSED legal_hold_lifted.hold"),
        ("disclosing what is not there", HEFEI, disclosed(11).into(), "DECISION_REFUSED disclosed.leaves"),
        ("leaf 11: disclosed", HEFEI, disclosed(10).into(), "leaf"),
    ];
    check(&mut scene, steps);
}

#[test]
fn a_bound_key_signs_for_its_bureau_until_its_certificate_ends() {
    let mut scene = Scene::new(Suite::Blake3);
    let client = SigningKey::from_seed(&[0xcc; 32]);
    let valid = Some(Period { from_ms: START, to_ms: START + 10 * MINUTE });
    let bound = |scene: &Scene, fingerprint, bureau| v1::CertificateBound {
        valid,
        ..scene.binding(fingerprint, bureau, &client)
    };
    let revoked = |after_ms| v1::CertificateRevoked {
        fingerprint: vec![1; 32],
        effective_ms: START + after_ms,
        reason: String::new(),
        bureau: 0,
    };
    let signed = |scene: &mut Scene| {
        let record = scene.record(BOZHOU, access(&format!("at {}", scene.now), None));
        scene.signed_by(&client, record)
    };
    assert_eq!(signed(&mut scene), "BAD_SIGNATURE ", "not bound yet");
    scene.append(BOZHOU, bound(&scene, 1, BOZHOU));
    assert_eq!(signed(&mut scene), "leaf A01");
    let (fingerprint, key) = (
        "DECISION_REFUSED certificate_bound.fingerprint",
        "DECISION_REFUSED certificate_bound.admission_key",
    );
    let steps: Vec<TestStep> = vec![
        ("the key for another bureau", HEFEI, bound(&scene, 2, HEFEI).into(), key),
        ("for another bureau", BOZHOU, bound(&scene, 3, HEFEI).into(), key),
        (
            "another's revocation",
            HEFEI,
            revoked(0).into(),
            "DECISION_REFUSED certificate_revoked.fingerprint",
        ),
        ("revoked", BOZHOU, revoked(8 * MINUTE).into(), "leaf"),
        (
            "later again",
            BOZHOU,
            revoked(9 * MINUTE).into(),
            "DECISION_REFUSED certificate_revoked.fingerprint",
        ),
        ("the key was stolen: brought forward", BOZHOU, revoked(5 * MINUTE).into(), "leaf"),
        ("bound again", BOZHOU, bound(&scene, 1, BOZHOU).into(), fingerprint),
    ];
    check(&mut scene, steps);
    scene.now = START + 5 * MINUTE - 1;
    assert_eq!(signed(&mut scene), "leaf A01", "not revoked yet");
    scene.now += 1;
    assert_eq!(signed(&mut scene), "BAD_SIGNATURE ", "revoked");
    let past = "DECISION_REFUSED certificate_revoked.fingerprint";
    check(&mut scene, vec![("what is over is not moved", BOZHOU, revoked(MINUTE).into(), past)]);
}

/// A public key and a fingerprint are not secret, so binding them first must not lock their owner out.
#[test]
fn nobody_binds_another_s_key_or_certificate_first() {
    let mut scene = Scene::new(Suite::Blake3);
    let service = SigningKey::from_seed(&[0xdd; 32]);
    let owners = scene.binding(1, BOZHOU, &service);
    let taken = v1::CertificateBound { bureau: WUHU, ..owners.clone() };
    let without = v1::CertificateBound { possession: Vec::new(), ..taken.clone() };
    let certificate_alone = v1::CertificateBound { admission_key: Vec::new(), ..without.clone() };
    let der = b"a certificate".to_vec();
    let other_der = v1::CertificateBound { certificate: der.clone(), ..certificate_alone.clone() };
    let fingerprint = Suite::Sha256.hash(&[&der]).0.to_vec();
    let der = v1::CertificateBound { fingerprint, ..other_der.clone() };
    let proof = "DECISION_REFUSED certificate_bound.possession";
    let steps: Vec<TestStep> = vec![
        ("with the owner's proof", WUHU, taken.into(), proof),
        ("without a proof", WUHU, without.into(), proof),
        ("a certificate alone", WUHU, certificate_alone.into(), "leaf"),
        ("the owner binds both", BOZHOU, owners.into(), "leaf"),
        ("another's digest", WUHU, other_der.into(), "DECISION_REFUSED certificate_bound.fingerprint"),
        ("its own digest", WUHU, der.into(), "leaf"),
    ];
    check(&mut scene, steps);
}

/// A receipt under a client's key must lead in one step to the member's node that signed its binding.
#[test]
fn a_clients_key_binds_no_other() {
    let mut scene = Scene::new(Suite::Blake3);
    let keys = [0xcc, 0xcd].map(|seed| SigningKey::from_seed(&[seed; 32]));
    let bound = [1, 2].map(|number| scene.binding(number, BOZHOU, &keys[usize::from(number) - 1]));
    // Receipts show the binding to everybody, so it cannot be confidential.
    let hidden = v1::Record {
        visibility: v1::Visibility::Hidden.into(),
        supervisor: HEFEI,
        ..scene.record(BOZHOU, bound[0].clone())
    };
    assert_eq!(describe(&scene.submit(BOZHOU, &[hidden])[0]), "DECISION_REFUSED visibility");
    scene.append(BOZHOU, bound[0].clone());
    let record = scene.record(BOZHOU, bound[1].clone());
    assert_eq!(scene.signed_by(&keys[0], record), "BAD_SIGNATURE submitter");
    scene.append(BOZHOU, bound[1].clone());
}

#[test]
fn a_bound_key_signs_within_its_certificates_validity() {
    let mut scene = Scene::new(Suite::Blake3);
    let client = SigningKey::from_seed(&[0xcc; 32]);
    let valid = Some(Period { from_ms: START + 1, to_ms: START + MINUTE });
    scene.append(BOZHOU, v1::CertificateBound { valid, ..scene.binding(1, BOZHOU, &client) });
    let cases = [
        (START, "BAD_SIGNATURE "),
        (START + 1, "leaf A01"),
        (START + MINUTE - 1, "leaf A01"),
        (START + MINUTE, "BAD_SIGNATURE "),
    ];
    for (now, expected) in cases {
        scene.now = now;
        let record = scene.record(BOZHOU, access(&format!("at {now}"), None));
        assert_eq!(scene.signed_by(&client, record), expected, "{now}");
    }
}
