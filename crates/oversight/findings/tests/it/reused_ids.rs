//! Exchange IDs that a bureau has reported twice, and their corrections.

use serde_json::json;

use crate::invariants::Run as _;
use crate::model::Model;
use crate::samples::*;
use crate::situations::granted;

/// Bozhou reports an access of 60 rows, three days after the previous record.
fn report(model: &mut Model, grant: u64, id: &str) -> u64 {
    model.now += 3 * DAY;
    model.add(BOZHOU, &access("consumer", id, model.now, with(cites(grant), json!({"rows": 60}))))
}

fn correct(model: &mut Model, bureau: u32, leaf: u64, id: &str) {
    model.add(bureau, &correction(model.now, leaf, "exchange", id));
}

#[track_caller]
fn check_form(model: &Model, leaf: u64, state: &str) {
    for caller in [BOZHOU, HEFEI, AUDITOR] {
        let meaning = model.meaning(caller, leaf);
        assert!(meaning.starts_with("form") && meaning.contains(state), "{caller}: {meaning}");
    }
}

#[test]
fn an_earlier_correction_frees_an_id_for_one_access_in_any_period() {
    let (mut model, grant) = granted(json!({}));
    let mistyped = report(&mut model, grant, "k-66");
    correct(&mut model, BOZHOU, mistyped, "k-6");

    let real = report(&mut model, grant, "k-66");
    let its_day = model.now / DAY * DAY;
    let repeated = report(&mut model, grant, "k-66");

    check_form(&model, real, "cleared; corrected");
    check_form(&model, repeated, "open");
    for start in [0, its_day] {
        let mut findings = model.findings_since(AUDITOR, None, start);
        findings.retain(|finding| finding["type"] == "form" && finding["leaf"] == real);
        assert_eq!(findings[0]["reason"], "corrected");

        let facts = &model.reconcile(AUDITOR, &(start..u64::MAX))["facts"][0];
        assert_eq!(facts["form"], 2, "{facts}");
    }
}

#[test]
fn a_later_correction_of_either_report_clears_the_finding_until_it_is_undone() {
    for mistyped in 0..2 {
        let (mut model, grant) = granted(json!({}));
        let leaves = ["k-66"; 2].map(|id| report(&mut model, grant, id));

        for (bureau, id, state) in
            [(HEFEI, "k-6", "open"), (BOZHOU, "k-6", "cleared; corrected"), (BOZHOU, "k-66", "open")]
        {
            correct(&mut model, bureau, leaves[mistyped], id);
            check_form(&model, leaves[1], state);
        }
    }
}

#[test]
fn a_correction_to_another_taken_id_clears_nothing() {
    let (mut model, grant) = granted(json!({}));
    let [_, _, flagged] = ["k-6", "k-66", "k-66"].map(|id| report(&mut model, grant, id));

    correct(&mut model, BOZHOU, flagged, "k-6");
    check_form(&model, flagged, "open");
}

#[test]
fn a_repeat_under_the_corrected_id_counts_until_its_rows_are_taken_back() {
    let (mut model, grant) = granted(json!({"quota_rows": 100}));
    let mistyped = report(&mut model, grant, "k-66");
    correct(&mut model, BOZHOU, mistyped, "k-6");

    let repeated = report(&mut model, grant, "k-6");
    assert_eq!(model.state(AUDITOR, repeated), "open");

    model.add(BOZHOU, &correction(model.now, repeated, "rows", 0));
    assert_eq!(model.state(AUDITOR, repeated), "cleared corrected");
}
