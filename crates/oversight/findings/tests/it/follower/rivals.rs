//! A few of another bureau's records must not hold up a follower.

use std::sync::atomic::Ordering;

use serde_json::{Value, json};

use super::following::Following;
use crate::samples::*;
use crate::situations::{THEN, granted};

fn lasting(days: u64, mut report: Value) -> Value {
    let from_ms = report["occurred_at"]["from_ms"].as_u64().unwrap();
    report["occurred_at"]["until_ms"] = json!(from_ms + days * DAY);
    report
}

#[test]
fn withheld_spans_far_from_any_single_report_need_no_questions() {
    let questions_with = |spans: u64| {
        let (mut model, grant) = granted(json!({}));
        model.add(HEFEI, &access("provider", "single", THEN, cites(grant)));
        let mut following = Following::filled(HEFEI, &model);

        for span in 1..=spans {
            let report =
                access("consumer", "far", THEN - span * 40 * DAY, json!({"provider": DEPARTMENTS[2]}));
            model.add(BOZHOU, &lasting(31, report));
        }

        model.questions.store(0, Ordering::Relaxed);
        following.round(&model).unwrap();
        let questions = model.questions.load(Ordering::Relaxed);

        following.check_round(&model);
        questions
    };

    assert_eq!(questions_with(1), questions_with(5));
}

#[test]
fn overlapping_reports_with_one_id_are_judged_as_a_direct_read_judges_them() {
    let (mut model, grant) = granted(json!({}));
    let mut following = Following::filled(BOZHOU, &model);

    for first in 0..12 {
        for days in 1..=12 {
            model.add(
                HEFEI,
                &lasting(days, access("provider", "same", THEN - (20 + first) * DAY, cites(grant))),
            );
        }
    }
    following.check_round(&model);

    model.add(BOZHOU, &access("consumer", "same", THEN - 25 * DAY, cites(grant)));
    following.check_round(&model);
}
