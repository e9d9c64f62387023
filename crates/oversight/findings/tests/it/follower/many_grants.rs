//! Judging a use must not cost more because its consumer holds many grants.

use muniment_core::grant_index::steps;
use serde_json::{Value, json};

use super::following::Following;
use crate::NOW;
use crate::invariants::Run as _;
use crate::model::Model;
use crate::parallel::grant;
use crate::samples::*;
use crate::situations::{THEN, granted};

/// The further terms of the grant with a number, and the further values of the use with that number.
type Shape = fn(&mut Model, u64) -> [Value; 2];

const SHAPES: [(&str, Shape); 7] = [
    ("other data sets", |model, number| {
        let data_set = format!("dataset:d{number}");
        model.add(HEFEI, &published(NOW, &data_set, HEALTH));
        [json!({"data_sets": [data_set]}), json!({"purpose": "tax"})]
    }),
    ("other purposes", |_, number| {
        [json!({"purposes": [format!("p{number}")]}), json!({"purpose": format!("q{number}")})]
    }),
    ("other items", |_, _| {
        [json!({"purposes": ["tax"], "items": ["name"]}), json!({"purpose": "tax", "items": ["income"]})]
    }),
    ("other times", |_, number| {
        let from_ms = THEN - DAY + number * 2;
        let valid = json!({"from_ms": from_ms, "to_ms": from_ms + 1});
        [json!({"purposes": ["tax"], "valid": valid}), json!({"purpose": "tax"})]
    }),
    ("all cover the uses afterwards", |_, _| [json!({"purposes": ["tax"]}), json!({"purpose": "tax"})]),
    ("no citation", |_, _| [json!({}), json!({"authorisation": null})]),
    ("quotas that are too small", |_, _| [json!({"quota_rows": 1}), json!({"rows": 9})]),
];

/// So many flagged uses, and then as many grants.
fn flooded(shape: Shape, count: u64) -> Model {
    let (mut model, cited) = granted(json!({"quota_rows": 1}));
    let shaped = Vec::from_iter((0..count).map(|number| shape(&mut model, number)));

    for (number, [_, used]) in shaped.iter().enumerate() {
        model.add(BOZHOU, &access("consumer", &format!("e{number}"), THEN, with(cites(cited), used.clone())));
    }
    for [terms, _] in shaped {
        grant(&mut model, terms);
    }
    model
}

#[test]
fn twice_the_findings_among_twice_the_grants_take_about_twice_the_steps() {
    let steps_with = |shape, count| {
        let model = flooded(shape, count);
        let before = steps();

        Following::filled(AUDITOR, &model);
        let followed = steps();

        assert!(model.findings(BOZHOU, None).len() as u64 >= count);
        [followed - before, steps() - followed]
    };

    let costs = SHAPES.map(|(name, shape)| (name, steps_with(shape, 80), steps_with(shape, 160)));
    let is_linear = |few: &[u64; 2], many: &[u64; 2]| (0..2).all(|path| many[path] * 2 < few[path] * 5);
    assert!(costs.iter().all(|(_, few, many)| is_linear(few, many)), "{costs:?}");
}

#[test]
fn the_one_grant_that_covers_a_use_is_found_among_many() {
    let (mut model, cited) = granted(json!({}));
    let used = |id| access("consumer", id, THEN, with(cites(cited), json!({"purpose": "p70"})));

    let before = model.add(BOZHOU, &used("a"));
    for number in 0..100 {
        grant(&mut model, json!({"purposes": [format!("p{number}")]}));
    }
    let after = model.add(BOZHOU, &used("b"));

    assert_eq!(model.state(BOZHOU, before), "cleared covered_afterwards");
    assert_eq!(model.meaning(BOZHOU, after), "another grant between these parties covers it");
}
