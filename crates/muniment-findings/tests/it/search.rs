//! Records that match only with their corrected values.

use futures::executor::block_on;
use muniment_core::UnixMillis;
use muniment_core::v1::{Period, Question};
use muniment_findings::Reader;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use serde_json::json;

use crate::NOW;
use crate::model::Model;
use crate::samples::*;
use crate::situations::{THEN, granted};

fn corrected_matches(model: &Model, question: Question, examined_max: usize) -> (Vec<u64>, usize) {
    let source = model.caller(AUDITOR);
    let mut reader = block_on(Reader::open(&source, UnixMillis(0))).unwrap();
    let found = block_on(reader.corrected_matches(&[question], examined_max)).unwrap();
    (found.records.iter().map(|it| it.leaf.0).collect(), found.unexamined)
}

#[test]
fn one_submitter_s_flood_of_corrections_hides_no_other_s() {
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
    let flood = ["e", "f", "g", "h", "i"].map(|id| corrected(WUHU, id, "consumer", CLINIC));
    let all = Question::default;
    assert_eq!(
        corrected_matches(&model, Question { consumers: vec![CLINIC.into()], ..all() }, 2),
        (vec![renamed, flood[3], flood[4]], 3)
    );
    assert_eq!(
        corrected_matches(&model, Question { authorisations: vec![grant], ..all() }, 2),
        (vec![cited], 0)
    );
    assert_eq!(
        corrected_matches(&model, Question { occurred: Some(Period { from_ms: NOW, to_ms: 0 }), ..all() }, 2),
        (vec![moved], 0)
    );
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 200, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Default::default() })]

    #[test]
    fn no_correction_makes_a_fact_vanish(
        field in "(access_executed\\.|actor\\.)?(side|outcome|items|rows|subject_tags|authorisation|consumer|occurred_at|[a-z]{0,3})(\\.index|\\.from_ms|\\.)?",
        value in "|[0-9]{1,21}|-1|refused|provider|[A-Za-z0-9+/]{43}=|\\PC{0,12}",
    ) {
        let (mut model, _) = granted(json!({}));
        let leaf = model.add(BOZHOU, &access("consumer", "a", THEN, json!({})));
        model.add(BOZHOU, &correction(NOW, leaf, &field, value));
        prop_assert!(model.meaning(AUDITOR, leaf).contains("outside-grant concerning bozhou"));
        prop_assert!(model.summary()[0].starts_with("bozhou, by its own records: 1 "));
    }
}
