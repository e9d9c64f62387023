//! Rules version 6 appends a conditional decision only if its object is unchanged.

use muniment_core::follow_up::{Answer, CaseGround, FindingType, ReplyNote};
use muniment_core::founding::Founding;
use muniment_core::v1::record::Body;
use muniment_core::{
    BureauNumber, Condition, LeafIndex, RequestId, RulesVersion, Suite, TreeSize, UnixMillis, v1,
};

use crate::fixture::*;

const APPENDED: &str = "leaf";
const CHANGED: &str = "CONDITION_FAILED";
const LICENCE: &str = "licence:F-17";

fn size(scene: &Scene) -> TreeSize {
    scene.ledger.state().head().size
}

fn id_since(scene: &mut Scene, size: TreeSize) -> RequestId {
    // The condition takes the place of the bytes that number a scene's IDs.
    scene.now += 1;
    scene.id().with_condition(Condition::UnchangedSince(size))
}

/// The outcomes of one conditional submission, without the fields of refusals.
fn decide(scene: &mut Scene, bureau: u32, size: TreeSize, bodies: &[Body]) -> Vec<String> {
    let id = id_since(scene, size);
    let records = Vec::from_iter(bodies.iter().map(|body| scene.record(bureau, body.clone())));

    let outcomes = scene.submit_as(bureau, id, &records);
    outcomes.iter().map(|outcome| describe(outcome).split(' ').next().unwrap().to_owned()).collect()
}

fn suspension(grant: LeafIndex) -> Body {
    Body::AuthorisationSuspended(v1::AuthorisationSuspended {
        authorisation: at(grant),
        ..Default::default()
    })
}

fn resumption(grant: LeafIndex) -> Body {
    Body::AuthorisationResumed(v1::AuthorisationResumed { authorisation: at(grant), ..Default::default() })
}

fn issue(holder: u8) -> Body {
    Body::LicenceIssued(v1::LicenceIssued {
        licence: LICENCE.to_owned(),
        issuer: PROVIDER.to_owned(),
        r#type: "food".to_owned(),
        holder_tag: vec![holder; 32],
        digest: vec![1; 32],
        valid: Some(v1::Period { from_ms: START, to_ms: 0 }),
        ..Default::default()
    })
}

fn licence_suspension(to_ms: u64) -> Body {
    Body::LicenceSuspended(v1::LicenceSuspended {
        licence: LICENCE.to_owned(),
        issuer: PROVIDER.to_owned(),
        period: Some(v1::Period { from_ms: START, to_ms }),
        ..Default::default()
    })
}

fn reply(target: LeafIndex, text: &str) -> Body {
    let note = ReplyNote {
        answer: Answer::Deny,
        is_for_all: false,
        kind: FindingType::OutsideGrant,
        text: text.to_owned(),
    };
    note.about(target)
}

fn closing(case: LeafIndex) -> Body {
    let result = v1::Result::Upheld.into();
    Body::CaseClosed(v1::CaseClosed { case: at(case), result, ..Default::default() })
}

/// Wuhu's case against Bozhou.
fn open_case(scene: &mut Scene) -> LeafIndex {
    let ground = CaseGround {
        bureau: BureauNumber(BOZHOU),
        kind: FindingType::OutsideGrant,
        answer_by: UnixMillis(START + DAY),
        text: "why".to_owned(),
    };
    scene.append(WUHU, ground.about(vec![0]))
}

#[test]
fn a_stale_resumption_does_not_lift_a_newer_suspension() {
    let mut scene = Scene::newest(Suite::Blake3);
    let grant = scene.granted();
    scene.append(HEFEI, suspension(grant));
    let seen = size(&scene);

    scene.append(HEFEI, resumption(grant));
    scene.append(HEFEI, suspension(grant));
    scene.ledger = restored_from(&scene.founding, &scene.dump()).unwrap();
    assert_eq!(decide(&mut scene, HEFEI, seen, &[resumption(grant)]), [CHANGED]);

    let present = size(&scene);
    assert_eq!(decide(&mut scene, HEFEI, present, &[resumption(grant)]), [APPENDED]);
}

#[test]
fn of_two_equal_grants_in_one_admission_only_the_first_is_appended() {
    let mut scene = Scene::newest(Suite::Blake3);
    scene.append(HEFEI, published(DATA_SET));
    let seen = size(&scene);

    let ids = [id_since(&mut scene, seen), id_since(&mut scene, seen)];
    let records = [scene.record(HEFEI, grant(&[DATA_SET], 0, 0))];
    let part = scene.part(&admission_key(HEFEI), &[(ids[0], &records), (ids[1], &records)]);

    let outcomes = Vec::from_iter(scene.outcomes_of(part).iter().map(describe));
    assert_eq!(outcomes, [APPENDED, "CONDITION_FAILED authorisation_granted"]);
    assert_eq!(describe(&scene.submit_as(HEFEI, ids[0], &records)[0]), "duplicate of 1");
}

#[test]
fn other_objects_and_other_bureaus_change_nothing() {
    let mut scene = Scene::newest(Suite::Blake3);
    let first = scene.granted();
    let second = scene.append(HEFEI, grant(&[OTHER_DATA_SET], 0, 0));
    scene.append(HEFEI, suspension(first));
    let seen = size(&scene);

    scene.append(HEFEI, suspension(second));
    scene.outcome(HEFEI, access("a", Some(first)));
    scene.append(BOZHOU, reply(first, "no"));

    assert_eq!(decide(&mut scene, HEFEI, seen, &[resumption(first)]), [APPENDED]);
}

#[test]
fn a_stranger_gets_the_same_refusal_whatever_has_changed() {
    let mut scene = Scene::newest(Suite::Blake3);
    let grant = scene.granted();
    let seen = size(&scene);
    scene.append(HEFEI, suspension(grant));
    scene.append(HEFEI, issue(1));
    let present = size(&scene);

    for size in [seen, present] {
        let outcomes = decide(&mut scene, WUHU, size, &[resumption(grant), issue(2)]);
        assert_eq!(outcomes, ["DECISION_REFUSED"; 2]);
    }
}

#[test]
fn a_submissions_own_records_are_no_changes_for_it() {
    let mut scene = Scene::newest(Suite::Blake3);
    let seen = size(&scene);

    let outcomes = decide(&mut scene, HEFEI, seen, &[issue(1), issue(2), licence_suspension(START + DAY)]);
    assert_eq!(outcomes, [APPENDED; 3]);
}

#[test]
fn a_number_that_a_colleague_has_just_issued_gets_no_joint_holder() {
    let mut scene = Scene::newest(Suite::Blake3);
    let seen = size(&scene);
    scene.append(HEFEI, issue(1));

    assert_eq!(decide(&mut scene, HEFEI, seen, &[issue(2)]), [CHANGED]);
}

#[test]
fn a_restriction_is_appended_but_hides_no_change() {
    let mut scene = Scene::newest(Suite::Blake3);
    scene.append(HEFEI, issue(1));
    let seen = size(&scene);
    scene.append(HEFEI, issue(2));

    let outcomes = decide(&mut scene, HEFEI, seen, &[licence_suspension(0), licence_suspension(START + DAY)]);
    assert_eq!(outcomes, [APPENDED, CHANGED]);
}

#[test]
fn the_sides_of_a_case_see_each_other_but_the_accused_cannot_keep_it_open() {
    let mut scene = Scene::newest(Suite::Blake3);
    scene.appoint(WUHU);
    let case = open_case(&mut scene);

    let unanswered = size(&scene);
    scene.append(BOZHOU, reply(case, "first"));
    assert_eq!(decide(&mut scene, WUHU, unanswered, &[closing(case)]), [CHANGED]);

    let answered = size(&scene);
    scene.append(HEFEI, reply(case, "not accused"));
    scene.append(BOZHOU, reply(case, "second"));
    let open = size(&scene);
    assert_eq!(decide(&mut scene, WUHU, answered, &[closing(case)]), [APPENDED]);

    assert_eq!(decide(&mut scene, BOZHOU, open, &[reply(case, "third")]), [CHANGED]);
    assert_eq!(decide(&mut scene, HEFEI, open, &[reply(case, "learns nothing")]), [APPENDED]);
}

#[test]
fn a_size_that_the_state_cannot_judge_is_refused() {
    let mut scene = Scene::of(Founding { rules: RulesVersion(5), ..founding(Suite::Blake3) });
    let grant = scene.granted();
    scene.append(HEFEI, suspension(grant));
    let before_adoption = size(&scene);
    assert_eq!(decide(&mut scene, HEFEI, before_adoption, &[resumption(grant)]), ["REQUEST_ID_REQUIRED"]);

    for bureau in [HEFEI, BOZHOU, WUHU] {
        let capabilities =
            v1::MemberCapabilities { node_id: bureau.into(), rules_max: 6, build: "1".to_owned() };
        scene.append(bureau, capabilities);
    }
    scene.agree(v1::RuleSetAdopted { rules: 6 });
    let present = size(&scene);

    for size in [before_adoption, TreeSize(present.0 + 1)] {
        assert_eq!(decide(&mut scene, HEFEI, size, &[resumption(grant)]), [CHANGED]);
    }
    assert_eq!(decide(&mut scene, HEFEI, present, &[resumption(grant)]), [APPENDED]);
}
