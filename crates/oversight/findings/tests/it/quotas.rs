//! Flag A09 becomes a finding only by a recount.

use serde_json::{Value, json};

use crate::NOW;
use crate::parallel::grant;
use crate::samples::*;
use crate::situations::{THEN, granted};

const OPEN: &str =
    "over-quota concerning bozhou, in its own record: open; the reported rows exceed the quota";
const OPEN_IN_BOTH: &str =
    "over-quota concerning bozhou, in both sides' records: open; the reported rows exceed the quota";

fn rows(grant: u64, rows: u64) -> Value {
    with(cites(grant), json!({"rows": rows}))
}

#[test]
fn the_report_that_passes_the_quota_has_a_finding() {
    let (mut model, grant) = granted(json!({"quota_rows": 100}));
    let [within, beyond] = ["a", "b"].map(|id| model.exchange(id, &rows(grant, 60)));
    assert_eq!([model.meaning(HEFEI, within), model.meaning(HEFEI, beyond)], ["", OPEN_IN_BOTH]);
    assert_eq!(model.meaning(BOZHOU, beyond - 1), format!("{OPEN_IN_BOTH}; counted with leaf {beyond}"));
    assert_eq!(model.summary(), ["1 over-quota against bozhou, in both records: open"]);
}

#[test]
fn rows_that_are_accessed_and_delivered_count_once() {
    let (mut model, grant) = granted(json!({"quota_rows": 100}));
    model.exchange("a", &rows(grant, 60));
    let delivered = json!({"exchange": "a", "provider": HEALTH, "consumer": CLINIC, "data_set": DATA_SET});
    let leaf = model.add(HEFEI, &record("data_delivered", THEN, with(rows(grant, 60), delivered)));
    assert_eq!(model.meaning(BOZHOU, leaf), "");
}

#[test]
fn accesses_that_share_an_exchange_id_all_count() {
    for (second_id, is_corrected) in [("b", true), ("a", false)] {
        let (mut model, grant) = granted(json!({"quota_rows": 100}));
        model.add(BOZHOU, &access("consumer", "a", THEN, rows(grant, 60)));
        let beyond = model.add(BOZHOU, &access("consumer", second_id, THEN + 1_000, rows(grant, 60)));

        if is_corrected {
            model.add(BOZHOU, &correction(NOW, beyond, "exchange", "a"));
        }
        for reader in [HEFEI, BOZHOU, AUDITOR] {
            assert!(model.meaning(reader, beyond).contains(OPEN), "{}", model.meaning(reader, beyond));
        }
    }
}

#[test]
fn a_shared_exchange_id_makes_no_room_in_a_parallel_grant() {
    let (mut model, parallel) = granted(json!({"quota_rows": 200}));
    let small = grant(&mut model, json!({"quota_rows": 10}));
    let [first, _] =
        ["a", "b"].map(|id| model.add(BOZHOU, &access("consumer", id, THEN, rows(parallel, 100))));
    let beyond = model.add(BOZHOU, &access("consumer", "c", THEN, rows(small, 100)));

    model.add(BOZHOU, &correction(NOW, first, "exchange", "b"));
    assert_eq!(model.state(AUDITOR, beyond), "open");
}

#[test]
fn a_repeated_report_that_is_corrected_to_no_rows_takes_none() {
    for emptied in [0, 1] {
        let (mut model, grant) = granted(json!({"quota_rows": 100}));
        let leaves = [THEN, THEN + 1_000]
            .map(|at_ms| model.add(BOZHOU, &access("consumer", "a", at_ms, rows(grant, 100))));

        model.add(BOZHOU, &correction(NOW, leaves[emptied], "rows", 0));
        let meaning = model.meaning(AUDITOR, leaves[1]);
        assert!(
            meaning.contains("over-quota concerning bozhou, in its own record: cleared; corrected"),
            "{meaning}"
        );
    }
}

#[test]
fn a_correction_of_rows_changes_the_recount() {
    let (mut model, grant) = granted(json!({"quota_rows": 100}));
    let report = |id| access("consumer", id, THEN, rows(grant, 4));
    let mistyped = model.add(BOZHOU, &access("consumer", "a", THEN, rows(grant, 400)));
    let before = model.add(BOZHOU, &report("b"));
    model.add(BOZHOU, &correction(NOW, mistyped, "rows", 4));
    let after = model.add(BOZHOU, &report("c"));
    let away =
        "over-quota concerning bozhou, in its own record: cleared; corrected | A09 not confirmed by recount";
    assert_eq!([mistyped, before, after].map(|leaf| model.meaning(AUDITOR, leaf)), [away, away, ""]);
    model.add(BOZHOU, &correction(NOW, before, "rows", 50_000));
    let next = model.add(BOZHOU, &report("d"));
    assert_eq!([before, next].map(|leaf| model.meaning(AUDITOR, leaf)), [OPEN; 2]);
}

#[test]
fn a_grantor_that_is_its_own_processor_cannot_put_the_grantee_over_the_quota() {
    let (mut model, grant) = granted(json!({"quota_rows": 100, "processor": "bureau:hefei"}));
    model.add(
        HEFEI,
        &access("consumer", "a", THEN, with(rows(grant, 99), json!({"consumer": "bureau:hefei"}))),
    );
    let leaf = model.add(BOZHOU, &access("consumer", "b", THEN, rows(grant, 2)));
    assert_eq!(model.meaning(AUDITOR, leaf), "");
}

#[test]
fn a_correction_of_an_earlier_retry_hides_no_excess() {
    let (mut model, grant) = granted(json!({"quota_rows": 10}));
    let [first, retry] = [0; 2].map(|_| model.add(BOZHOU, &access("consumer", "a", THEN, rows(grant, 50))));
    model.add(BOZHOU, &correction(NOW, first, "rows", 1));
    let leaf = model.add(BOZHOU, &access("consumer", "a", THEN, rows(grant, 49)));
    for (field, value) in [("matter", "m"), ("exchange", "A"), ("exchange", "a")] {
        model.add(BOZHOU, &correction(NOW, retry, field, value));
        assert!(model.meaning(AUDITOR, leaf).starts_with(OPEN), "{field}");
    }
}

#[test]
fn a_flag_that_the_counter_cannot_take_back_is_no_finding() {
    let (mut model, grant) = granted(json!({"quota_rows": 100}));
    let mistyped = model.add(BOZHOU, &access("consumer", "a", THEN, rows(grant, 99)));
    model.add(BOZHOU, &correction(NOW, mistyped, "consumer", "org:shop"));
    let leaf = model.add(BOZHOU, &access("consumer", "b", THEN, rows(grant, 2)));
    assert_eq!(model.meaning(AUDITOR, leaf), "A09 not confirmed by recount");
}

#[test]
fn uses_under_a_raised_quota_do_not_count_against_the_earlier_one() {
    let (mut model, grant) = granted(json!({"quota_rows": 20}));
    let [within, beyond] = [("a", 3), ("b", 18)].map(|(id, count)| model.exchange(id, &rows(grant, count)));
    let raised = json!({"effective_ms": NOW, "terms": terms(json!({"quota_rows": 100}))});
    model.add(HEFEI, &record("authorisation_amended", NOW, with(cites(grant), raised)));
    model.add(BOZHOU, &access("consumer", "c", NOW + 1_000, rows(grant, 50)));
    let late = model.exchange("d", &rows(grant, 1));
    for (leaf, count) in [(within, 4), (beyond, 19), (late, 2)] {
        model.add(BOZHOU, &correction(NOW, leaf, "rows", count));
    }
    assert_eq!([within, beyond, late].map(|leaf| model.meaning(AUDITOR, leaf)), ["", OPEN_IN_BOTH, ""]);
    model.add(BOZHOU, &correction(NOW, late, "rows", 28));
    assert_eq!(model.meaning(AUDITOR, late), OPEN);
}

#[test]
fn rows_that_a_correction_brings_under_a_quota_are_counted() {
    for (wrong, field) in [
        (json!({"provider": CLINIC}), "provider"),
        (json!({"outcome": "OUTCOME_FAILED"}), "outcome"),
        (json!({"authorisation": null}), "authorisation"),
    ] {
        let (mut model, grant) = granted(json!({"quota_rows": 10}));
        let leaf = model.add(BOZHOU, &access("consumer", "a", THEN, with(rows(grant, 500), wrong)));
        let right = json!({"provider": HEALTH, "outcome": "succeeded", "authorisation": grant.to_string()});
        model.add(BOZHOU, &correction(NOW, leaf, field, right[field].as_str().unwrap()));
        assert!(model.meaning(AUDITOR, leaf).contains(OPEN), "{}", model.meaning(AUDITOR, leaf));
    }
}

#[test]
fn reports_that_cite_a_grant_by_correction_add_up() {
    for corrects_retry in [false, true] {
        let (mut model, grant) = granted(json!({"quota_rows": 10}));
        model.add(BOZHOU, &access("consumer", "a", THEN, rows(grant, 4)));

        let is_beyond = ["b", "c"].map(|id| {
            let uncited = access("consumer", id, THEN, json!({"rows": 4}));
            let first = model.add(BOZHOU, &uncited);
            let named = if corrects_retry { model.add(BOZHOU, &uncited) } else { first };

            model.add(BOZHOU, &correction(NOW, named, "authorisation", grant));
            model.meaning(HEFEI, first).contains(OPEN)
        });
        assert_eq!(is_beyond, [false, true], "{corrects_retry}");
    }
}

#[test]
fn a_use_that_is_moved_into_the_time_of_a_quota_is_counted() {
    let (mut model, grant) = granted(json!({}));
    let limited = json!({"effective_ms": NOW, "terms": terms(json!({"quota_rows": 10}))});
    model.add(HEFEI, &record("authorisation_amended", NOW, with(cites(grant), limited)));

    let leaf = model.add(BOZHOU, &access("consumer", "a", THEN, rows(grant, 5_000)));
    assert_eq!(model.meaning(HEFEI, leaf), "");

    model.add(BOZHOU, &correction(NOW, leaf, "occurred_at", NOW + 1_000));
    assert!(model.meaning(HEFEI, leaf).contains(OPEN), "{}", model.meaning(HEFEI, leaf));
}

#[test]
fn uses_before_the_first_quota_count_in_no_recount() {
    for has_parallel in [false, true] {
        let (mut model, amended) = granted(json!({}));
        model.exchange("a", &rows(amended, 50));
        let limited = json!({"effective_ms": NOW, "terms": terms(json!({"quota_rows": 10}))});
        model.add(HEFEI, &record("authorisation_amended", NOW, with(cites(amended), limited)));
        let (cited, room) =
            if has_parallel { (grant(&mut model, json!({"quota_rows": 5})), 15) } else { (amended, 10) };
        let leaf = model.add(BOZHOU, &access("consumer", "b", NOW + 1_000, rows(cited, 1)));
        for (count, meaning) in [(room, ""), (room + 1, OPEN)] {
            model.add(BOZHOU, &correction(NOW, leaf, "rows", count));
            assert_eq!(model.meaning(AUDITOR, leaf), meaning, "{count} rows");
        }
    }
}

#[test]
fn a_correction_under_a_parallel_grant_removes_no_finding() {
    let changes = [("rows", "1"), ("outcome", "failed")];

    for ((field, value), stated_rows) in changes.into_iter().flat_map(|change| [(change, 100), (change, 1)]) {
        let (mut model, parallel) = granted(json!({"quota_rows": 200}));
        let small = grant(&mut model, json!({"quota_rows": 10}));
        let [first, _] =
            ["a", "b"].map(|id| model.add(BOZHOU, &access("consumer", id, THEN, rows(parallel, 100))));

        let beyond = model.add(BOZHOU, &access("consumer", "c", THEN, rows(small, stated_rows)));
        model.add(BOZHOU, &correction(NOW, beyond, "rows", 100));
        assert_eq!(model.state(AUDITOR, beyond), "open");

        let mut accepted = model.clone();
        accepted.add(BOZHOU, &reply(NOW, "accept over-quota", beyond, &[]));

        let states = [model, accepted].map(|mut model| {
            model.add(BOZHOU, &correction(NOW, first, field, value));
            model.state(AUDITOR, beyond)
        });
        let expected = ["cleared corrected", "established accepted, changed, returns to 2"];
        assert_eq!(states, expected, "{field}, with {stated_rows} rows at first");
    }
}

#[test]
fn a_correction_into_a_parallel_grant_s_terms_removes_no_finding() {
    let (mut model, _) = granted(json!({}));
    let small = grant(&mut model, json!({"quota_rows": 10, "purposes": ["care", "tax"]}));
    let for_tax = with(rows(small, 1), json!({"purpose": "tax"}));

    let leaf = model.add(BOZHOU, &access("consumer", "a", THEN, for_tax));
    model.add(BOZHOU, &correction(NOW, leaf, "rows", 100));
    assert_eq!(model.state(AUDITOR, leaf), "open");

    model.add(BOZHOU, &correction(NOW, leaf, "purpose", "care"));
    assert_eq!(model.state(AUDITOR, leaf), "cleared corrected");
}

#[test]
fn corrected_rows_that_fit_into_a_parallel_grant_have_no_finding() {
    let (mut model, _) = granted(json!({"quota_rows": 10}));
    let cited = grant(&mut model, json!({"quota_rows": 10}));
    let first = model.add(BOZHOU, &access("consumer", "a", THEN, rows(cited, 1)));
    model.add(BOZHOU, &access("consumer", "b", THEN, rows(cited, 15)));

    for (count, state) in [(5, ""), (6, "open")] {
        model.add(BOZHOU, &correction(NOW, first, "rows", count));
        assert_eq!(model.state(AUDITOR, first), state, "{count} rows");
    }
}
