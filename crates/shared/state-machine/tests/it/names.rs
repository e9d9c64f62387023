//! A name belongs to its bureau. Tests every kind of decision in a name, by each bureau, for each founder.

use muniment_core::v1::{self, Period};
use muniment_core::{BureauNumber, Kind, LeafIndex, Nature, Suite};

use crate::fixture::*;

/// Fields that say in whose name a decision is taken.
const ACTORS: [&str; 4] = ["applicant", "grantor", "issuer", "provider"];
/// The schema's messages and fields: "message", message, number, field, type and, for messages, which one.
const NUMBERING: &str = include_str!("../../../../../tests/vectors/numbering.txt");

const NAMES: [&str; 3] = ["bureau:hefei", "bureau:bozhou", "bureau:wuhu"];
const LICENCE: &str = "licence:food-1";
const VALID: Option<Period> = Some(Period { from_ms: 1, to_ms: 0 });

/// The fields of a message, each with its message type if it has one.
fn fields(message: &str) -> impl Iterator<Item = (&'static str, Option<&'static str>)> {
    let prefix = format!("message {message} ");
    let rows = NUMBERING.lines().filter_map(move |line| line.strip_prefix(&prefix));
    rows.map(|row| {
        let mut words = row.split(' ').skip(1);
        (words.next().expect("a field has a name"), words.nth(1))
    })
}

/// Whether a message, or one that it holds, says in whose name a decision is taken.
fn names_an_actor(message: &str) -> bool {
    fields(message).any(|(field, held)| ACTORS.contains(&field) || held.is_some_and(names_an_actor))
}

/// A ledger in which Hefei has published, granted and issued, and Bozhou has applied, each in its own name.
fn scene() -> Scene {
    let mut scene = Scene::new(Suite::Blake3);
    scene.append(HEFEI, v1::CataloguePublished { provider: NAMES[0].to_owned(), ..published(DATA_SET) });
    scene.append(BOZHOU, v1::SharingApplied { applicant: NAMES[1].to_owned(), ..application(&[DATA_SET]) });
    scene
        .append(HEFEI, v1::AuthorisationGranted { grantor: NAMES[0].to_owned(), ..grant(&[DATA_SET], 0, 0) });
    scene.append(HEFEI, issued(LICENCE, NAMES[0]));
    scene
}

fn issued(licence: &str, issuer: &str) -> v1::LicenceIssued {
    v1::LicenceIssued {
        licence: licence.to_owned(),
        r#type: "food".to_owned(),
        issuer: issuer.to_owned(),
        holder_tag: vec![1; 32],
        valid: VALID,
        digest: vec![2; 32],
        consent_required: false,
    }
}

/// A decision of a kind in a name, and whether it creates a new object. The others concern Hefei's objects.
fn decision(kind: Kind, name: &str) -> Option<(BodyOf, bool)> {
    let name = name.to_owned();
    let (application, authorisation) = (at(LeafIndex(1)), at(LeafIndex(2)));
    let (licence, reason) = (LICENCE.to_owned(), String::new());
    let terms = |name| v1::AuthorisationGranted { grantor: name, ..grant(&[DATA_SET], 0, 0) };
    Some(match kind {
        Kind::CataloguePublished => {
            (v1::CataloguePublished { provider: name, ..published(OTHER_DATA_SET) }.into(), true)
        }
        Kind::CatalogueUpdated => {
            let entry = v1::CataloguePublished { provider: name, version: 2, ..published(DATA_SET) };
            (v1::CatalogueUpdated { entry: Some(entry) }.into(), false)
        }
        Kind::SharingApplied => {
            (v1::SharingApplied { applicant: name, ..self::application(&[DATA_SET]) }.into(), true)
        }
        Kind::AuthorisationGranted => (terms(name).into(), false),
        Kind::AuthorisationDenied => {
            (v1::AuthorisationDenied { application, grantor: name, reason }.into(), false)
        }
        Kind::AuthorisationAmended => {
            let terms = Some(terms(name));
            (v1::AuthorisationAmended { authorisation, effective_ms: START, terms, reason }.into(), false)
        }
        Kind::LicenceIssued => (issued("licence:food-2", &name).into(), true),
        Kind::LicenceChanged => {
            let changed = v1::LicenceChanged {
                licence,
                issuer: name,
                valid: VALID,
                digest: vec![3; 32],
                consent_required: true,
            };
            (changed.into(), false)
        }
        Kind::LicenceSuspended => {
            (v1::LicenceSuspended { licence, issuer: name, period: VALID, reason }.into(), false)
        }
        Kind::LicenceRevoked => {
            (v1::LicenceRevoked { licence, issuer: name, effective_ms: START, reason }.into(), false)
        }
        Kind::OnwardTransferConsented => {
            let recipient = NAMES[2].to_owned();
            let consented =
                v1::OnwardTransferConsented { authorisation, provider: name, recipient, period: VALID };
            (consented.into(), false)
        }
        Kind::DataRecalled => {
            (v1::DataRecalled { authorisation, provider: name, due_ms: START, reason }.into(), false)
        }
        _ => return None,
    })
}

#[test]
fn every_decision_in_a_founder_s_name_is_that_founder_s_alone() {
    let scene = scene();
    for row in Kind::TABLE.iter().filter(|row| row.nature == Nature::Decision) {
        let message = fields("Record").find(|(field, _)| *field == row.name).and_then(|(_, message)| message);
        let message = message.expect("a decision has a body");
        let names_one = names_an_actor(message);
        assert_eq!(decision(row.kind, NAMES[0]).is_some(), names_one, "{}: say here who decides", row.name);
        for (submitter, own) in [HEFEI, BOZHOU, WUHU].into_iter().zip(NAMES) {
            for name in NAMES {
                let Some((body, is_new)) = decision(row.kind, name) else { continue };
                let mut scene = scene.clone();
                let outcome = describe(&scene.outcome(submitter, body));
                let may = name == own && (is_new || submitter == HEFEI);
                assert_eq!(outcome == "leaf", may, "{} in the name of {name} by {own}: {outcome}", row.name);
            }
        }
    }
}

/// A clinic has a code but no member. The bureau that published for it acts for it until it becomes a bureau.
#[test]
fn an_unowned_name_is_controlled_by_its_recorder_until_a_bureau_gets_it() {
    let mut scene = Scene::new(Suite::Blake3);
    let authorisation = scene.granted();
    let withdrawn = v1::CatalogueWithdrawn { data_set: DATA_SET.to_owned(), reason: String::new() };
    let revoked = v1::AuthorisationRevoked {
        authorisation: at(authorisation),
        effective_ms: START,
        reason: String::new(),
    };
    let others = "DECISION_REFUSED authorisation_revoked.authorisation";
    check(&mut scene, vec![("by another", WUHU, revoked.clone().into(), others)]);
    scene.agree(v1::BureauRegistered {
        number: 4,
        code: PROVIDER.to_owned(),
        name: "Health".to_owned(),
        region: "gbt2260:340100".to_owned(),
        ..v1::BureauRegistered::default()
    });
    let steps: Vec<TestStep> = vec![
        ("by who granted it once", HEFEI, revoked.clone().into(), others),
        ("or published it", HEFEI, withdrawn.clone().into(), "DECISION_REFUSED catalogue_withdrawn.data_set"),
    ];
    check(&mut scene, steps);
    // The new bureau has no member, so the member bureaus bind its signing key.
    let key = muniment_core::keys::SigningKey::from_seed(&[0xdd; 32]);
    let bound = scene.binding(1, 4, &key);
    scene.agree(bound);
    for body in [BodyOf::from(revoked), withdrawn.into()] {
        let record = scene.record(4, body);
        assert_eq!(scene.signed_by(&key, record), "leaf");
    }
}

#[test]
fn only_the_bureau_that_controls_the_data_set_answers_an_objection() {
    let mut scene = Scene::new(Suite::Blake3);
    let raised = |provider: &str, data_set: &str| v1::ObjectionRaised {
        data_set: data_set.to_owned(),
        provider: provider.to_owned(),
        ..v1::ObjectionRaised::default()
    };
    let answered = |objection| v1::ObjectionAnswered {
        objection: at(LeafIndex(objection)),
        result: v1::Result::Dismissed.into(),
        answer: String::new(),
    };
    let others = "DECISION_REFUSED objection_answered.objection";
    let steps: Vec<TestStep> = vec![
        ("leaf 0", HEFEI, published(DATA_SET).into(), "leaf"),
        ("leaf 1: to a clinic", BOZHOU, raised(PROVIDER, DATA_SET).into(), "leaf"),
        ("leaf 2: to a bureau", BOZHOU, raised("bureau:hefei", OTHER_DATA_SET).into(), "leaf"),
        ("a rival answers for the clinic", WUHU, answered(1).into(), others),
        ("and for the bureau", WUHU, answered(2).into(), others),
        ("its bureau answers", HEFEI, answered(1).into(), "leaf"),
        ("for itself, too", HEFEI, answered(2).into(), "leaf"),
        ("leaf 5: to itself, of another's data", WUHU, raised("bureau:wuhu", DATA_SET).into(), "leaf"),
        ("which it upholds", WUHU, answered(5).into(), others),
    ];
    check(&mut scene, steps);
}

/// Otherwise another provider could close the application by granting its own data set under it.
#[test]
fn an_application_is_decided_by_its_provider_alone() {
    let mut scene = scene();
    scene.append(WUHU, v1::CataloguePublished { provider: NAMES[2].to_owned(), ..published(OTHER_DATA_SET) });
    let granted = |grantor: &str, data_set| v1::AuthorisationGranted {
        application: at(LeafIndex(1)),
        grantor: grantor.to_owned(),
        ..grant(&[data_set], 0, 0)
    };
    let joint =
        v1::SharingApplied { applicant: NAMES[1].to_owned(), ..application(&[OTHER_DATA_SET, DATA_SET]) };
    let taken = granted(NAMES[2], OTHER_DATA_SET);
    let own = v1::AuthorisationGranted { grantee: NAMES[1].to_owned(), ..granted(NAMES[0], DATA_SET) };
    let steps: Vec<TestStep> = vec![
        ("to two providers at once", BOZHOU, joint.into(), "DECISION_REFUSED sharing_applied.data_sets"),
        ("by another provider", WUHU, taken.into(), "DECISION_REFUSED authorisation_granted.application"),
        ("by its own", HEFEI, own.into(), "leaf"),
    ];
    check(&mut scene, steps);
}

/// Licence numbers are per issuer, so nobody can take one first or learn of others' licences from a refusal.
#[test]
fn a_licence_is_identified_by_its_issuer_and_its_number() {
    let mut scene = scene();
    let changed = |issuer: &str, licence: &str| v1::LicenceChanged {
        licence: licence.to_owned(),
        issuer: issuer.to_owned(),
        valid: VALID,
        digest: vec![3; 32],
        consent_required: true,
    };
    scene.append(WUHU, issued(LICENCE, NAMES[2]));
    let mut refusals = Vec::new();
    for (issuer, licence) in [(NAMES[0], LICENCE), (NAMES[0], "licence:none"), (NAMES[1], LICENCE)] {
        let record = scene.record(WUHU, changed(issuer, licence));
        refusals.push(scene.submit(WUHU, &[record]));
    }
    assert!(refusals.iter().all(|refusal| *refusal == refusals[0]), "{refusals:?}");
}

#[test]
fn a_view_checks_whose_leaves_a_key_may_have_signed() {
    let mut scene = Scene::new(Suite::Blake3);
    let leaf = scene.append(HEFEI, published(DATA_SET));
    let view = scene.ledger.view();
    let key = |bureau| admission_key(bureau).public_key().to_bytes();
    let may_sign = |leaf, bureau, key| view.check_signer(leaf, BureauNumber(bureau), &key).unwrap();
    may_sign(leaf, HEFEI, key(HEFEI)).unwrap();
    assert!(
        may_sign(leaf, HEFEI, key(BOZHOU)).unwrap_err().contains("bureau 2 signed for leaf 0 of bureau 1")
    );
    assert!(may_sign(leaf, HEFEI, [9; 32]).unwrap_err().contains("no bureau ever had"));
    // For a later leaf, the unknown key may have been bound since.
    may_sign(LeafIndex(leaf.0 + 1), HEFEI, [9; 32]).unwrap();
}
