//! Rules version 5 appends a marked access only if its exchange ID is free.

use muniment_core::founding::Founding;
use muniment_core::v1::record::Body;
use muniment_core::{Condition, LeafIndex, RulesVersion, Suite, v1};

use crate::fixture::*;

const APPENDED: &str = "leaf A01";
const TAKEN: &str = "duplicate, not compared";

fn scene(rules: u8) -> Scene {
    Scene::of(Founding { rules: RulesVersion(rules), ..founding(Suite::Blake3) })
}

/// Each call claims another time, as a repeated command does.
fn report(scene: &mut Scene, bureau: u32, exchange: &str) -> String {
    scene.now += 1;
    let id = scene.id().with_condition(Condition::FreeExchange);
    let record = scene.record(bureau, access(exchange, None));

    describe(&scene.submit_as(bureau, id, &[record])[0])
}

#[test]
fn the_second_of_two_writers_appends_nothing() {
    for (rules, expected) in [(4, "leaf A01 S03"), (5, TAKEN)] {
        let mut scene = scene(rules);

        assert_eq!(report(&mut scene, BOZHOU, "a"), APPENDED);
        assert_eq!(report(&mut scene, BOZHOU, "a"), expected);
        assert_eq!(report(&mut scene, HEFEI, "a"), APPENDED);
    }
}

#[test]
fn a_resent_submission_gets_the_same_answers() {
    let mut scene = scene(5);
    report(&mut scene, BOZHOU, "a");

    scene.now += 1;
    let id = scene.id().with_condition(Condition::FreeExchange);
    let records = ["a", "b"].map(|exchange| scene.record(BOZHOU, access(exchange, None)));

    for expected in [APPENDED, "duplicate of 1"] {
        let outcomes: Vec<_> = scene.submit_as(BOZHOU, id, &records).iter().map(describe).collect();
        assert_eq!(outcomes, [TAKEN, expected]);
    }
}

#[test]
fn a_correction_takes_an_id_for_its_own_bureau_only() {
    let mut scene = scene(5);
    report(&mut scene, BOZHOU, "aa");

    let corrected = v1::Corrected {
        target: at(LeafIndex(0)),
        field: "exchange".to_owned(),
        value: "A".to_owned(),
        reason: String::new(),
    };
    let correction = scene.record(BOZHOU, Body::Corrected(corrected));
    scene.submit(BOZHOU, &[correction]);
    scene.ledger = restored_from(&scene.founding, &scene.dump()).unwrap();

    assert_eq!(report(&mut scene, BOZHOU, "a"), TAKEN);
    assert_eq!(report(&mut scene, HEFEI, "a"), APPENDED);
}
