//! Records that match only with their corrected values.

use futures::executor::block_on;
use muniment_core::UnixMillis;
use muniment_core::v1::{Period, Question};
use muniment_findings::Evaluator;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use serde_json::json;

use crate::NOW;
use crate::model::Model;
use crate::samples::*;
use crate::situations::{THEN, granted};

fn corrected_matches(model: &Model, question: Question) -> Vec<u64> {
    let source = model.caller(AUDITOR);
    let mut evaluator = block_on(Evaluator::open(&source, UnixMillis(0))).unwrap();
    let found = block_on(evaluator.corrected_matches(&[question])).unwrap();
    found.iter().map(|record| record.leaf.0).collect()
}

#[test]
fn every_corrected_match_is_found_however_many_there_are() {
    let (mut model, grant) = granted(json!({}));
    let mut corrected = |bureau, id: &str, field, value: &str| {
        let leaf = model.add(bureau, &access("provider", id, THEN, json!({"consumer": "org:shop"})));
        model.add(bureau, &correction(NOW, leaf, field, value));
        leaf
    };
    let renamed = corrected(HEFEI, "a", "consumer", " org:bozhou-clinic");
    let (cited, moved) = (
        corrected(HEFEI, "b", "authorisation", &grant.to_string()),
        corrected(HEFEI, "c", "occurred_at", &NOW.to_string()),
    );
    corrected(HEFEI, "d", "purpose", CLINIC);
    let flood = Vec::from_iter((0..1_001).map(|id| corrected(WUHU, &format!("e{id}"), "consumer", CLINIC)));

    let all = Question::default;
    let by_consumer = Question { consumers: vec![CLINIC.into()], ..all() };
    assert_eq!(corrected_matches(&model, by_consumer), [vec![renamed], flood].concat());
    assert_eq!(corrected_matches(&model, Question { authorisations: vec![grant], ..all() }), [cited]);

    let by_time = Question { occurred: Some(Period { from_ms: NOW, to_ms: 0 }), ..all() };
    assert_eq!(corrected_matches(&model, by_time), [moved]);
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 200, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Default::default() })]

    #[test]
    fn no_correction_makes_a_finding_vanish(
        field in "(access_executed\\.|actor\\.)?(side|outcome|items|rows|subject_tags|authorisation|consumer|occurred_at|[a-z]{0,3})(\\.index|\\.from_ms|\\.)?",
        value in "|[0-9]{1,21}|-1|refused|provider|[A-Za-z0-9+/]{43}=|\\PC{0,12}",
    ) {
        let (mut model, _) = granted(json!({}));
        let leaf = model.add(BOZHOU, &access("consumer", "a", THEN, json!({})));
        model.add(BOZHOU, &correction(NOW, leaf, &field, value));
        prop_assert!(model.meaning(AUDITOR, leaf).contains("outside-grant concerning bozhou"));
        let counted = "1 outside-grant against bozhou, in its own record";
        prop_assert!(model.summary().iter().any(|line| line.starts_with(counted)));
    }
}
