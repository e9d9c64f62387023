//! Several grants between the same parties.

use serde_json::{Value, json};

use crate::NOW;
use crate::invariants::Run as _;
use crate::model::Model;
use crate::samples::*;
use crate::situations::{THEN, granted};

pub(crate) fn grant(model: &mut Model, more: Value) -> u64 {
    model.add(HEFEI, &record("authorisation_granted", NOW, terms(more)))
}

#[test]
fn a_use_that_an_earlier_parallel_grant_covers_is_no_misuse() {
    let (mut model, tax) = granted(json!({"purposes": ["tax"]}));
    grant(&mut model, json!({"grantee": DEPARTMENTS[2]}));
    let care = grant(&mut model, json!({"purposes": ["cars"]}));
    let before = model.exchange("a", &cites(tax));
    model.add(HEFEI, &correction(NOW, care, "purposes", "care"));
    model.add(HEFEI, &access("provider", "b", THEN, cites(care)));
    let after = model.add(BOZHOU, &access("consumer", "b", THEN, cites(tax)));
    grant(&mut model, json!({}));
    assert_eq!(model.state(BOZHOU, before), "cleared covered_afterwards");
    assert_eq!(model.meaning(BOZHOU, after), "another grant between these parties covers it");
    assert_eq!(model.summary(), ["1 outside-grant against bozhou, in both records: covered_afterwards"]);
    model.add(HEFEI, &record("catalogue_withdrawn", NOW, json!({"data_set": DATA_SET})));
    let withdrawn = model.add(BOZHOU, &access("consumer", "c", NOW + 1_000, cites(tax)));
    assert!(model.meaning(BOZHOU, withdrawn).starts_with("withdrawn concerning bozhou"));
}

#[test]
fn a_parallel_grant_with_a_quota_covers_no_use_until_that_cites_it() {
    let (mut model, tax) = granted(json!({"purposes": ["tax"]}));
    let limited = grant(&mut model, json!({"quota_rows": 10}));
    let rows = |grant, rows: u64| with(cites(grant), json!({"rows": rows}));

    let small = model.add(BOZHOU, &access("consumer", "a", THEN, rows(tax, 9)));
    let large = model.add(BOZHOU, &access("consumer", "b", THEN, rows(tax, 5_000)));
    let moved = model.add(BOZHOU, &access("consumer", "c", THEN, rows(limited, 9)));
    model.add(BOZHOU, &correction(NOW, moved, "authorisation", tax));

    for leaf in [small, large, moved] {
        assert_eq!(model.state(AUDITOR, leaf), "open", "{}", model.meaning(AUDITOR, leaf));
    }

    model.add(BOZHOU, &correction(NOW, small, "authorisation", limited));
    assert_eq!(model.state(AUDITOR, small), "cleared corrected");
}

#[test]
fn rows_exceed_a_quota_only_if_they_fit_into_no_parallel_grant() {
    // Each use has whether it cites the newer grant, its purpose and its rows.
    for (uses, facts) in [
        (&[(true, "care", 10), (true, "tax", 10)][..], 0),
        (&[(true, "care", 4), (true, "care", 4), (false, "care", 6), (true, "care", 6)], 0),
        (&[(true, "care", 1), (true, "tax", 11)], 1),
        (&[(false, "care", 10), (true, "care", 11)], 1),
        (&[(true, "care", 20), (true, "care", 1)], 1),
    ] {
        let (mut model, older) = granted(json!({"quota_rows": 10}));
        let newer = grant(&mut model, json!({"quota_rows": 10, "purposes": ["care", "tax"]}));
        for (id, (is_newer, purpose, rows)) in uses.iter().enumerate() {
            let cited = cites(if *is_newer { newer } else { older });
            model.exchange(&id.to_string(), &with(cited, json!({"purpose": purpose, "rows": rows})));
        }
        for reader in [AUDITOR, BOZHOU] {
            assert_eq!(model.findings(reader, Some(BOZHOU)).len(), 2 * facts, "{uses:?}");
        }
    }
}

#[test]
fn a_parallel_grant_has_room_by_its_corrected_rows_and_counts_an_exchange_once() {
    let (mut model, older) = granted(json!({"quota_rows": 10}));
    let newer = grant(&mut model, json!({"quota_rows": 10}));
    let rows = |grant, rows: u64| with(cites(grant), json!({"rows": rows}));
    let mistyped = model.add(HEFEI, &access("provider", "a", THEN, rows(older, 9)));
    model.add(HEFEI, &correction(NOW, mistyped, "rows", 4));
    let delivered = json!({"exchange": "a", "provider": HEALTH, "consumer": CLINIC, "data_set": DATA_SET});
    model.add(HEFEI, &record("data_delivered", THEN, with(rows(older, 4), delivered)));
    let [within, beyond] = [("b", 16), ("c", 1)]
        .map(|(id, count)| model.add(HEFEI, &access("provider", id, THEN, rows(newer, count))));
    assert_eq!(model.meaning(AUDITOR, within), "A09 not confirmed by recount");
    assert!(model.meaning(AUDITOR, beyond).starts_with("over-quota concerning bozhou"));
}

#[test]
fn halves_that_cite_two_grants_still_match_after_a_correction() {
    let (mut model, older) = granted(json!({}));
    let newer = grant(&mut model, json!({}));
    model.add(HEFEI, &access("provider", "a", THEN, cites(older)));
    let leaf = model.add(BOZHOU, &access("consumer", "a", THEN, with(cites(newer), json!({"rows": 11}))));
    model.add(BOZHOU, &correction(NOW, leaf, "rows", 1));
    assert_eq!(model.findings(AUDITOR, None), [Value::Null; 0]);
}
