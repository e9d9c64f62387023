//! Rules version 2: a majority decides who joins and leaves, and any member records the steps.

use muniment_core::checkpoint::{Checkpoint, CheckpointBody};
use muniment_core::contact::Contact;
use muniment_core::cosignature::CosigningKey;
use muniment_core::invitation::{Invitation, JoinRequest, MembershipDocument, NodeEntry};
use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, Hash, NodeId, Suite, v1};

use muniment_state_machine::Alarm;
use muniment_state_machine::rules::draft_invitation;

use crate::fixture::*;

const SUITE: Suite = Suite::Blake3;
const FUYANG: u32 = 4;
const DOCUMENT: &str = "DECISION_REFUSED policy_adopted.document";
const ADMISSION: &str = "DECISION_REFUSED member_admitted";
const REMOVAL: &str = "DECISION_REFUSED member_removed.node_id";

fn scene() -> Scene {
    Scene::newest(SUITE)
}

/// A bureau's node with the keys of number `keys`, and a CA of its own.
fn entry(code: &str, keys: u32) -> NodeEntry {
    let founder = founding(SUITE).founders.remove(0);
    let ca_certificate = vec![0x30, 1, u8::try_from(keys).unwrap()];
    let contact =
        Contact { trust_domain: format!("{code}.example"), ca_certificate, ..founder.contact.clone() };
    let admission_key = admission_key(keys).public_key().to_bytes();
    let cosigning_key = note_keys(SUITE, keys, code).0;
    NodeEntry { code: code.to_owned(), cosigning_key, admission_key, contact, ..founder }
}

fn draft(scene: &Scene, node: NodeEntry, keys: u32) -> Invitation {
    let request = JoinRequest::sign(ORIGIN, SUITE, node, &admission_key(keys)).unwrap();
    draft_invitation(&scene.ledger.view(), request, &[])
}

fn invite(invitation: &Invitation) -> Body {
    MembershipDocument::Invitation(invitation.to_string().as_bytes()).to_body()
}

fn removed(bureau: u32, node_id: u64) -> v1::MemberRemoved {
    v1::MemberRemoved { bureau, node_id, reason: String::new() }
}

/// The completion of the change under way, with a handover that these founders have signed.
fn completion(scene: &Scene, signers: &[u32]) -> Body {
    let list = scene.ledger.state().members();
    let body = CheckpointBody {
        origin: ORIGIN.to_owned(),
        size: list.from,
        root: Hash([1; 32]),
        suite: SUITE,
        members_epoch: list.epoch,
        members_digest: list.digest(SUITE),
    };
    let sign = |number: &u32| {
        let code = &scene.founding.founders[usize::try_from(number - 1).unwrap()].code;
        let seed = [0xc0 + u8::try_from(*number).unwrap(); 32];
        CosigningKey::from_seed(SUITE, &format!("{ORIGIN}/{code}"), &seed).unwrap().sign(&body, START / 1_000)
    };
    let mut checkpoint = Checkpoint { lines: signers.iter().map(sign).collect(), body };
    checkpoint.sort_lines();
    MembershipDocument::Completion(checkpoint.to_note().as_bytes()).to_body()
}

fn nodes(scene: &Scene) -> Vec<u64> {
    scene.ledger.state().members().node_ids().map(|node| node.0).collect()
}

fn writes(scene: &mut Scene, bureau: u32, keys: u32) -> bool {
    let record = scene.record(bureau, access(&format!("exchange-{}", scene.log_index), None));
    scene.signed_by(&admission_key(keys), record).starts_with("leaf")
}

#[test]
fn a_draft_avoids_the_numbers_of_pending_proposals_and_copies_none() {
    let view = scene().ledger.view();
    let request =
        |code, keys| JoinRequest::sign(ORIGIN, SUITE, entry(code, keys), &admission_key(keys)).unwrap();
    let numbers = |code, keys, pending: &[Body]| {
        let drafted = draft_invitation(&view, request(code, keys), pending);
        (drafted.node().number.0, drafted.node().node_id.0)
    };

    let honest = invite(&draft_invitation(&view, request("fuyang", 4), &[]));
    let planted =
        invite(&Invitation::new(request("anqing", 5), BureauNumber(u32::MAX), NodeId(u64::MAX), None));
    let pending = [honest, planted];

    assert_eq!(numbers("fuyang", 4, &pending), (4, 4));
    assert_eq!(numbers("anqing", 5, &pending), (5, 5));
}

#[test]
fn a_bureau_joins_by_majority_and_changes_follow_one_another() {
    let mut scene = scene();
    let invitation = draft(&scene, entry("fuyang", 4), 4);
    assert_eq!((invitation.node().number, invitation.node().node_id), (BureauNumber(FUYANG), NodeId(4)));
    let steps: Vec<TestStep> = vec![
        ("not invited", HEFEI, invitation.admission().into(), ADMISSION),
        ("proposed", HEFEI, invite(&invitation).into(), "leaf"),
        ("invited by one bureau", HEFEI, invitation.admission().into(), ADMISSION),
        ("approved", BOZHOU, invite(&invitation).into(), "leaf"),
    ];
    check(&mut scene, steps);
    assert!(nodes(&scene) == [1, 2, 3] && !writes(&mut scene, FUYANG, 4));
    let other_key =
        v1::MemberAdmitted { admission_key: entry("x", 9).admission_key.to_vec(), ..invitation.admission() };
    let steps: Vec<TestStep> = vec![
        ("with another key", WUHU, other_key.into(), ADMISSION),
        ("admitted", WUHU, invitation.admission().into(), "leaf"),
        ("admitted again", WUHU, invitation.admission().into(), ADMISSION),
        ("a second change", HEFEI, removed(WUHU, 3).into(), REMOVAL),
    ];
    check(&mut scene, steps);
    assert!(nodes(&scene) == [1, 2, 3, 4] && writes(&mut scene, FUYANG, 4));

    let mut restored = scene.clone();
    restored.ledger = restored_from(&scene.founding, &scene.dump()).unwrap();
    for scene in [&mut scene, &mut restored] {
        let steps: Vec<TestStep> = vec![
            ("without the new quorum", HEFEI, completion(scene, &[1, 2]).into(), DOCUMENT),
            ("completed", HEFEI, completion(scene, &[1, 2, 3]).into(), "leaf"),
            ("completed again", HEFEI, completion(scene, &[1, 2, 3]).into(), DOCUMENT),
        ];
        check(scene, steps);
        scene.agree(removed(WUHU, 3));
        assert_eq!(nodes(scene), [1, 2, 3, 4], "two of four are no majority");
        scene.append(FUYANG, removed(WUHU, 3));
        assert!(nodes(scene) == [1, 2, 4] && !writes(scene, WUHU, 3));
    }
    assert_eq!(scene.dump(), restored.dump());
}

#[test]
fn a_replacement_retires_the_old_keys_for_good() {
    let mut scene = scene();
    let invitation = draft(&scene, entry("wuhu", 4), 4);
    assert_eq!((invitation.node().number, invitation.replaces()), (BureauNumber(WUHU), Some(NodeId(3))));
    scene.agree(invite(&invitation));
    assert!(writes(&mut scene, WUHU, 3) && !writes(&mut scene, WUHU, 4));
    scene.append(HEFEI, invitation.admission());
    assert!(nodes(&scene) == [1, 2, 4] && !writes(&mut scene, WUHU, 3) && writes(&mut scene, WUHU, 4));
    scene.append(HEFEI, completion(&scene, &[1, 2]));
    let again = invite(&draft(&scene, entry("wuhu", 3), 3));
    check(&mut scene, vec![("the old keys", HEFEI, again.into(), DOCUMENT)]);
}

#[test]
fn an_admission_that_a_replacement_overtakes_is_refused_without_an_alarm() {
    let mut scene = scene();
    let invitation = draft(&scene, entry("wuhu", 4), 4);
    scene.agree(invite(&invitation));

    let id = scene.id();
    let records = [scene.record(WUHU, access("in flight", None))];
    let in_flight = scene.part(&admission_key(WUHU), &[(id, &records)]);
    scene.append(HEFEI, invitation.admission());

    let of_stranger = scene.part(&admission_key(9), &[(id, &records)]);
    let applied = scene.apply(&[in_flight, of_stranger]);
    assert!(applied.leaves.is_empty());

    let alarmed_parts = applied.alarms.iter().filter_map(|alarm| match alarm {
        Alarm::AdmissionDropped { part, .. } => Some(*part),
        _ => None,
    });
    assert_eq!(Vec::from_iter(alarmed_parts), [1], "only the stranger's is a fault");
}

#[test]
fn the_open_approvals_of_a_node_end_with_it() {
    for is_removed_first in [false, true] {
        let mut scene = scene();
        scene.append(WUHU, removed(HEFEI, 1));
        if is_removed_first {
            scene.agree(removed(WUHU, 3));
            scene.append(HEFEI, completion(&scene, &[1, 2]));
        }
        let invitation = draft(&scene, entry("wuhu", 4), 4);
        scene.agree(invite(&invitation));
        scene.append(HEFEI, invitation.admission());
        scene.append(HEFEI, completion(&scene, &[1, 2]));
        scene.append(BOZHOU, removed(HEFEI, 1));
        assert_eq!(nodes(&scene), [1, 2, 4], "only Bozhou has approved");
    }
}

#[test]
fn an_invitation_gives_no_bureau_a_second_vote_or_the_identity_of_another() {
    let mut scene = scene();
    let (fuyang, hefei) = (entry("fuyang", 4), scene.founding.founders[0].contact.clone());
    let with = |contact: Contact| invite(&draft(&scene, NodeEntry { contact, ..fuyang.clone() }, 4)).into();
    let numbered = |code: &str, bureau: u32, node: u64| {
        let request = draft(&scene, entry(code, 4), 4).request().clone();
        invite(&Invitation::new(request, BureauNumber(bureau), NodeId(node), None)).into()
    };
    let steps: Vec<TestStep> = vec![
        ("a second node", HEFEI, numbered("hefei", HEFEI, 4), DOCUMENT),
        ("a second number", HEFEI, numbered("hefei", FUYANG, 4), DOCUMENT),
        ("a number that is taken", HEFEI, numbered("fuyang", WUHU, 4), DOCUMENT),
        ("a node ID that is taken", HEFEI, numbered("fuyang", FUYANG, 2), DOCUMENT),
        ("another's keys", HEFEI, invite(&draft(&scene, entry("fuyang", 2), 2)).into(), DOCUMENT),
        (
            "another's CA",
            HEFEI,
            with(Contact { trust_domain: "x.example".to_owned(), ..hefei.clone() }),
            DOCUMENT,
        ),
        ("another's domain", HEFEI, with(Contact { ca_certificate: vec![0x30, 1, 9], ..hefei }), DOCUMENT),
        ("no invitation", HEFEI, MembershipDocument::Invitation(b"text").to_body().into(), DOCUMENT),
    ];
    check(&mut scene, steps);
}

#[test]
fn a_cancelled_invitation_admits_nobody_and_its_node_id_stays_taken() {
    let mut scene = scene();
    let invitation = draft(&scene, entry("fuyang", 4), 4);
    scene.agree(invite(&invitation));
    let second = draft(&scene, entry("fuyang", 5), 5);
    check(&mut scene, vec![("a second one", HEFEI, invite(&second).into(), DOCUMENT)]);
    scene.agree(removed(FUYANG, 4));
    check(&mut scene, vec![("cancelled", HEFEI, invitation.admission().into(), ADMISSION)]);
    assert_eq!(scene.ledger.state().members().epoch, 0);
    assert_eq!(draft(&scene, entry("fuyang", 5), 5), second);
    scene.agree(invite(&second));
    scene.append(HEFEI, second.admission());
    assert_eq!(nodes(&scene), [1, 2, 3, 5]);
}

#[test]
fn rules_1_invite_nobody() {
    let mut scene = Scene::new(SUITE);
    let invitation = invite(&draft(&scene, entry("fuyang", 4), 4));
    check(&mut scene, vec![("invited", HEFEI, invitation.into(), "DECISION_REFUSED policy_adopted.version")]);
}
