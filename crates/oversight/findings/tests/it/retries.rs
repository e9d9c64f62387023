//! Cases and replies that name a retry.

use futures::executor::block_on;
use muniment_core::follow_up::Answer;
use muniment_core::{LeafIndex, UnixMillis, v1};
use muniment_findings::reports::Selection;
use muniment_findings::{Evaluator, Replying};
use serde_json::json;

use crate::NOW;
use crate::invariants::Run as _;
use crate::model::Model;
use crate::replies::saying;
use crate::samples::*;
use crate::situations::{THEN, granted};

/// A use without a grant: Hefei's and Bozhou's reports, and then their retries two days later.
fn retried() -> (Model, [u64; 4]) {
    let (mut model, _) = granted(json!({}));
    model.later = 0;

    let first = model.exchange("a", &json!({}));
    model.now += 2 * DAY;
    let retry = model.exchange("a", &json!({}));
    (model, [first - 1, first, retry - 1, retry])
}

/// The states of the uses that count against Bozhou.
fn counted(model: &Model) -> Vec<String> {
    let mut findings = model.findings(BOZHOU, Some(BOZHOU));
    findings.retain(|finding| finding["type"] == "outside_grant" && finding["duplicate_of"].is_null());
    findings.iter().map(|finding| finding["state"].as_str().unwrap().to_owned()).collect()
}

#[test]
fn a_case_decides_one_finding_whichever_copies_it_names() {
    for (outcome, state) in [("upheld", "established"), ("dismissed", "cleared")] {
        for named in [0..4, 2..3, 3..4] {
            let (mut model, leaves) = retried();
            let case = model.add(AUDITOR, &case(NOW, BOZHOU, "outside-grant", &leaves[named.clone()]));
            model.add(AUDITOR, &closing(NOW, case, outcome, &[]));

            assert_eq!(counted(&model), [state], "{named:?}");
            let is_shown = leaves.map(|leaf| model.meaning(BOZHOU, leaf).contains(state));
            assert_eq!(is_shown, [true, true, false, false], "{outcome} {named:?}");
        }
    }
}

#[test]
fn a_case_about_a_retry_without_a_flag_reviews_that_about_the_first_report() {
    let (mut model, grant) = granted(json!({}));
    let first = model.exchange("a", &cites(grant));
    let retry = model.add_unrecognised(BOZHOU, &access("consumer", "a", THEN, cites(grant)));
    model.decide(AUDITOR, first, "upheld");
    model.decide(AUDITOR, retry, "dismissed");

    assert_eq!(counted(&model), ["cleared"]);
    assert!(model.meaning(BOZHOU, first).contains("cleared"));
}

#[test]
fn either_copy_is_accepted_and_either_retracts_that() {
    for (accepted, denied) in [(2, 0), (0, 2), (2, 2)] {
        let (mut model, leaves) = retried();
        model.add(BOZHOU, &reply(NOW, "accept outside-grant", leaves[accepted], &[]));
        assert_eq!(counted(&model), ["established"]);

        model.add(BOZHOU, &reply(NOW, "deny outside-grant", leaves[denied], &[]));
        assert_eq!(counted(&model), ["answered"]);
    }
}

#[test]
fn deciding_a_case_about_a_retry_covers_the_first_report_s_corrections() {
    let (mut model, [first, _, retry, _]) = retried();
    let seen = LeafIndex(model.add(HEFEI, &correction(NOW, first, "rows", 4)));
    let case = model.add(AUDITOR, &case(NOW, BOZHOU, "outside-grant", &[retry]));

    let accepting = Replying { seen: Some(seen), ..saying(Answer::Accept) };
    model.say(&accepting, &[case], &Selection::default()).unwrap();
    assert_eq!(model.state(BOZHOU, first), "established accepted");

    let source = model.caller(AUDITOR);
    let mut evaluator = block_on(Evaluator::open(&source, UnixMillis(0))).unwrap();
    let upholding = evaluator.closing(LeafIndex(case), (v1::Result::Upheld, String::new()), Some(seen));
    assert_eq!(block_on(upholding).unwrap().0.references, [seen.0]);
}

#[test]
fn a_case_about_a_retry_s_form_stays_with_it() {
    let (mut model, [_, first, _, retry]) = retried();
    let case = model.add(AUDITOR, &case(NOW, BOZHOU, "form", &[retry]));
    model.add(AUDITOR, &closing(NOW, case, "upheld", &[]));

    assert!(model.meaning(BOZHOU, retry).contains("established"));
    assert!(!model.meaning(BOZHOU, first).contains("upheld"));
}
