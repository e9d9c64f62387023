//! What a correction does to a record's findings.

use muniment_core::RulesVersion;
use serde_json::{Value, json};

use crate::NOW;
use crate::invariants::{Run as _, list};
use crate::model::Model;
use crate::samples::*;
use crate::situations::{DECEMBER, THEN, granted, granted_in};

const OPEN: &str = "outside-grant concerning bozhou, in its own record: open; no grant covers this use";
const AWAY: &str = "outside-grant concerning bozhou, in its own record: cleared; corrected";

#[test]
fn an_access_that_is_corrected_to_another_purpose_is_rechecked() {
    let (mut model, grant) = granted(json!({}));
    let leaf = model.exchange("a", &cites(grant));
    // An amendment covers nothing before it takes effect.
    let widened = terms(json!({"purposes": ["care", "marketing"]}));
    let amended = with(cites(grant), json!({"effective_ms": NOW, "terms": widened}));
    model.add(HEFEI, &record("authorisation_amended", NOW, amended));
    let corrected = model.add(BOZHOU, &correction(NOW, leaf, "purpose", "marketing"));
    assert_eq!(model.meaning(HEFEI, leaf), format!("rechecked: A08 | {OPEN}"));
    model.add(WUHU, &correction(NOW, corrected, "value", "care"));
    assert_eq!(model.meaning(AUDITOR, leaf), format!("rechecked: A08 | {OPEN}"));
    model.add(BOZHOU, &correction(NOW, corrected, "value", "care"));
    assert_eq!(model.meaning(HEFEI, leaf), format!("rechecked: no flag | {AWAY}"));
    assert_eq!(model.summary(), ["1 outside-grant against bozhou, in its own record: corrected"]);
}

#[test]
fn a_misuse_that_is_corrected_to_2020_is_cleared_in_december() {
    let (mut model, _) = granted(json!({}));
    model.later = 0;
    let leaf = model.add(BOZHOU, &access("consumer", "a", THEN, json!({})));
    model.add(BOZHOU, &correction(NOW, leaf, "occurred_at", THEN + DAY));
    assert_eq!(
        model.summary(),
        [
            "1 outside-grant against bozhou, in its own record: corrected",
            "1 outside-grant against bozhou, in its own record: open"
        ]
    );
    model.add(BOZHOU, &correction(NOW, leaf, "occurred_at", "2020-03-01T08:00:00+08:00"));
    assert_eq!(model.summary(), ["2 outside-grant against bozhou, in its own record: corrected"]);

    let year_2020 = 1_577_836_800_000..1_609_459_200_000;
    assert_eq!(model.summary_of(&year_2020), ["1 outside-grant against bozhou, in its own record: open"]);
    assert_eq!(model.reconcile(AUDITOR, &year_2020)["facts"][0]["corrected_times"], 1);
}

#[test]
fn what_cannot_be_rechecked_keeps_its_finding_and_is_counted() {
    let (mut model, grant) = granted(json!({}));
    model.later = 0;
    let leaf = model.add(BOZHOU, &access("consumer", "a", THEN, json!({"provider": DEPARTMENTS[2]})));
    model.add(BOZHOU, &correction(NOW, leaf, "authorisation", "see our letter"));
    let unchecked =
        "open; this use cites no grant; a correction was not rechecked | corrected; not rechecked";
    assert!(model.meaning(AUDITOR, leaf).contains(unchecked));
    assert_eq!(model.summary(), ["1 outside-grant against bozhou, in its own record: open"]);
    assert_eq!(model.reconcile(AUDITOR, &DECEMBER)["facts"][0]["not_rechecked"], 1);
    model.add(BOZHOU, &correction(NOW, leaf, "access_executed.authorisation.index", grant));
    assert_eq!(model.meaning(AUDITOR, leaf), format!("rechecked: no flag | {AWAY}"));
    assert!(model.meaning(WUHU, leaf).ends_with(unchecked), "Wuhu may not read the grant");
}

#[test]
fn a_correction_that_the_accused_cannot_read_makes_no_claim() {
    let (mut model, grant) = granted(json!({}));
    let renamed = model.add(HEFEI, &access("provider", "a", THEN, json!({"consumer": "org:shop"})));
    model.add(HEFEI, &correction(NOW, renamed, "consumer", CLINIC));
    let hidden = model.add(HEFEI, &access("provider", "b", THEN, cites(grant)));
    model.add(BOZHOU, &access("consumer", "b", THEN, cites(grant)));
    model.add(HEFEI, &confidential(correction(NOW, hidden, "purpose", "marketing")));
    for leaf in [renamed, hidden] {
        assert!(
            model.meaning(AUDITOR, leaf).ends_with("which makes no finding"),
            "{}",
            model.meaning(AUDITOR, leaf)
        );
    }
    assert!(model.findings(AUDITOR, Some(BOZHOU)).is_empty());
}

#[test]
fn a_correction_brings_an_old_record_into_the_inbox_again() {
    let (mut model, grant) = granted(json!({}));
    let leaf = model.exchange("a", &cites(grant)) - 1;
    model.now += 100 * DAY;
    model.add(HEFEI, &correction(model.now, leaf, "purpose", "marketing"));
    let types: Vec<_> = model
        .findings_since(BOZHOU, Some(BOZHOU), model.now - 1_000)
        .iter()
        .map(|it| it["type"].clone())
        .collect();
    assert_eq!(types, ["outside_grant", "differs"]);
}

#[test]
fn a_correction_of_a_retry_applies_to_the_first_report() {
    let (mut model, grant) = granted(json!({}));
    model.add(HEFEI, &access("provider", "a", THEN, cites(grant)));
    let mistyped = access("consumer", "a", THEN, with(cites(grant), json!({"purpose": "caer"})));
    let [first, retry] = [0; 2].map(|_| model.add(BOZHOU, &mistyped));
    model.add(BOZHOU, &correction(NOW, retry, "purpose", "care"));
    assert_eq!(model.meaning(HEFEI, first), format!("rechecked: no flag | {AWAY}"));
    assert_eq!(model.reconcile(HEFEI, &DECEMBER)["counts"]["matched"], 1);
    model.add(BOZHOU, &correction(NOW, retry, "purpose", "marketing"));
    assert_eq!(
        model.summary(),
        [
            "1 differs against bozhou, claimed by hefei: open",
            "1 differs against hefei, claimed by bozhou: open",
            "1 form against bozhou, in its own record: open",
            "1 outside-grant against bozhou, in its own record: open"
        ]
    );
}

#[test]
fn a_grantor_s_correction_covers_later_uses_and_clears_earlier_ones() {
    let (mut model, grant) = granted(json!({"purposes": ["caer"], "quota_rows": 1}));
    let earlier = model.exchange("a", &cites(grant));
    model.add(HEFEI, &correction(NOW, grant, "purposes", "care"));
    model.add(HEFEI, &correction(NOW, grant, "quota_rows", 100));
    model.now += 100 * DAY;
    let later = model.add(BOZHOU, &access("consumer", "b", model.now, cites(grant)));
    assert_eq!(model.state(AUDITOR, earlier), "cleared covered_afterwards");
    assert_eq!(model.meaning(AUDITOR, later), "rechecked: A09 | A09 not confirmed by recount");
    assert_eq!(
        model.summary_of(&(model.now - DAY..model.now + DAY)),
        ["1 missing against hefei, claimed by bozhou: open"]
    );
    assert!(model.meaning(BOZHOU, grant).ends_with("record a new decision"));
}

#[test]
fn a_half_that_was_corrected_out_of_the_claimant_s_sight_is_not_missing() {
    let (mut model, grant) = granted(json!({}));
    model.add(HEFEI, &access("provider", "a", THEN, cites(grant)));
    let mistyped = model.add(BOZHOU, &access("consumer", "a", THEN, json!({"provider": "org:hefei-helth"})));
    let is_claim = |finding: &Value| finding["bureau"] == BOZHOU && finding["claimant"] == HEFEI;
    let claims = |model: &Model| {
        [HEFEI, AUDITOR]
            .map(|caller| list(&model.overview(caller, &DECEMBER)["findings"]).iter().any(is_claim))
    };
    assert_eq!(claims(&model), [true; 2]);
    model.add(BOZHOU, &correction(NOW, mistyped, "provider", HEALTH));
    assert_eq!(claims(&model), [false; 2]);
}

#[test]
fn a_processor_that_cannot_read_the_grant_gets_no_claim_that_needs_it() {
    let (mut model, grant) = granted(json!({"quota_rows": 10}));
    let amended = json!({"terms": terms(json!({"quota_rows": 10, "processor": DEPARTMENTS[2]}))});
    model.add(HEFEI, &record("authorisation_amended", NOW, with(cites(grant), amended)));
    model.later = 0;
    let served = with(cites(grant), json!({"consumer": DEPARTMENTS[2], "rows": 50}));
    let leaf = model.add(HEFEI, &access("provider", "a", NOW + 1_000, served));
    model.add(HEFEI, &correction(NOW, leaf, "purpose", "marketing"));
    assert_eq!(model.findings(AUDITOR, Some(WUHU)), model.findings(WUHU, Some(WUHU)));
}

#[test]
fn a_mistyped_year_leaves_no_open_finding_in_that_year() {
    let (mut model, _) = granted(json!({}));
    let leaf = model.add(BOZHOU, &access("consumer", "a", THEN + 365 * DAY, json!({})));
    model.add(BOZHOU, &correction(NOW, leaf, "occurred_at", THEN));
    assert_eq!(
        model.summary_of(&(THEN + 360 * DAY..THEN + 370 * DAY)),
        [
            "1 form against bozhou, in its own record: open",
            "1 outside-grant against bozhou, in its own record: corrected"
        ]
    );
}

#[test]
fn another_bureau_s_correction_of_a_time_changes_no_report() {
    let (mut model, grant) = granted(json!({}));
    model.add(HEFEI, &access("provider", "a", THEN, cites(grant)));
    let far = model.add(BOZHOU, &access("consumer", "a", THEN - 5 * DAY, cites(grant)));
    let before = model.reconcile(AUDITOR, &(THEN..THEN + DAY));
    model.add(WUHU, &correction(NOW, far, "occurred_at", THEN));
    assert_eq!(model.reconcile(AUDITOR, &(THEN..THEN + DAY)), before);
}

#[test]
fn flags_that_depend_on_the_quota_are_not_rechecked() {
    let (mut model, grant) = granted(json!({"quota_rows": 100}));
    model.add(BOZHOU, &access("consumer", "a", THEN, with(cites(grant), json!({"rows": 8}))));
    let widened = json!({"effective_ms": THEN, "terms": terms(json!({"purposes": ["audit", "care"], "quota_rows": 10}))});
    model.add(HEFEI, &record("authorisation_amended", NOW, with(cites(grant), widened)));
    let leaf = model.add(
        BOZHOU,
        &access("consumer", "b", THEN, with(cites(grant), json!({"rows": 5, "purpose": "audit"}))),
    );
    model.add(BOZHOU, &correction(NOW, leaf, "items", "name"));
    assert!(model.meaning(AUDITOR, leaf).starts_with(&format!("{OPEN}; a correction was not rechecked")));
}

#[test]
fn the_flags_of_a_mistyped_licence_make_no_claim_after_its_correction() {
    let digest = "A".repeat(43) + "=";
    let (expired, needs_consent) =
        (json!({"valid": {"from_ms": 1, "to_ms": THEN}}), json!({"consent_required": true}));
    for (issued, field, value, claims) in [
        (&expired, "licence", "licence:food/2", [0, 0]),
        (&expired, "issuer", DEPARTMENTS[2], [0, 0]),
        (&needs_consent, "consent_digest", &digest, [0, 0]),
        (&expired, "occurred_at", "2026-12-01T00:00:00Z", [0, 0]),
        (&expired, "occurred_at", "2026-12-15T00:00:00Z", [1, 1]),
        (&expired, "licence", "licence:food/1", [1, 1]),
        (&expired, "licence", "", [1, 1]),
        (&expired, "consent_digest", &digest, [1, 1]),
    ] {
        let (mut model, _) = granted(json!({}));
        model.add(HEFEI, &licence("licence_issued", NOW, HEALTH, issued.clone()));
        let leaf = model.add(BOZHOU, &licence("licence_used", NOW, HEALTH, json!({})));
        model.add(BOZHOU, &confidential(correction(NOW, leaf, field, value)));
        assert!(model.state(AUDITOR, leaf) == "open", "the claimant cannot read it");
        model.add(BOZHOU, &correction(NOW, leaf, field, value));
        let found = [AUDITOR, BOZHOU].map(|reader| model.state(reader, leaf).matches("open").count());
        assert_eq!(found, claims, "{field} is {value}");
    }
}

#[test]
fn correcting_the_name_of_a_withdrawn_data_set_makes_no_claim() {
    let (mut model, grant) = granted(json!({}));
    let old = json!({"data_set": "dataset:old"});
    model.add(HEFEI, &published(NOW, "dataset:old", HEALTH));
    model.add(HEFEI, &record("catalogue_withdrawn", NOW, old.clone()));
    let leaf = model.add(BOZHOU, &access("consumer", "a", NOW + 1_000, with(cites(grant), old)));
    model.add(BOZHOU, &correction(NOW, leaf, "data_set", DATA_SET));
    assert_eq!(model.meaning(AUDITOR, leaf), format!("rechecked: no flag | {AWAY}"));
}

#[test]
fn a_retry_stays_one_access_if_its_id_and_time_are_corrected() {
    let (mut model, grant) = granted(json!({}));
    model.add(HEFEI, &access("provider", "a", THEN, cites(grant)));
    let mistyped = access("consumer", "q", THEN - 365 * DAY, cites(grant));
    let [_, retry] = [0; 2].map(|_| model.add(BOZHOU, &mistyped));
    model.add(BOZHOU, &correction(NOW, retry, "exchange", "a"));
    model.add(BOZHOU, &correction(NOW, retry, "occurred_at", THEN));
    for period in [DECEMBER, 0..u64::MAX] {
        let report = model.reconcile(AUDITOR, &period);
        assert_eq!(report["counts"]["matched"], 1);
        assert!(!model.summary_of(&period).concat().contains("claimed"), "{report}");
    }
}

#[test]
fn a_grantor_cannot_take_back_the_correction_on_which_a_use_relied() {
    for (field, [wide, narrow]) in [("purposes", ["care", "tax"]), ("quota_rows", ["1000", "1"])] {
        let stated = if field == "purposes" { json!([narrow]) } else { json!(narrow) };
        let (mut model, grant) = granted(json!({field: stated}));
        model.add(HEFEI, &correction(NOW, grant, field, wide));
        model.now += 2_000;
        model.add(HEFEI, &correction(NOW, grant, field, narrow));
        let is_misuse = [("a", 1_000), ("b", 3_000)].map(|(id, after_ms)| {
            let report = access("consumer", id, NOW + after_ms, with(cites(grant), json!({"rows": 5})));
            let leaf = model.add(BOZHOU, &report);
            model.state(AUDITOR, leaf) == "open"
        });
        assert_eq!(is_misuse, [false, true], "{field}");
    }
}

#[test]
fn a_backdated_amendment_leaves_what_a_migrated_grant_covered() {
    let (mut model, grant) = granted(json!({}));
    let live = |record| with(record, json!({"historic": false}));
    let widened = json!({"effective_ms": THEN, "terms": terms(json!({"purposes": ["care", "tax"]}))});
    model.add(HEFEI, &live(record("authorisation_amended", NOW, with(cites(grant), widened))));
    let covered_by = ["care", "tax"].map(|purpose| {
        let report =
            access("consumer", purpose, NOW - DAY / 2, with(cites(grant), json!({"purpose": purpose})));
        let leaf = model.add(BOZHOU, &live(report));
        model.finding(AUDITOR, leaf)["late_paperwork"]["leaf"].clone()
    });
    assert_eq!(covered_by, [grant, grant + 1]);
}

#[test]
fn a_time_that_is_corrected_to_before_a_withdrawal_ends_its_claim_for_every_reader() {
    let [not_shared, withdrawal] = [
        ("catalogue_updated", {
            let entry = published(NOW, DATA_SET, HEALTH)["catalogue_published"].take();
            json!({"entry": with(entry, json!({"version": 2, "share_class": "SHARE_CLASS_NOT_SHARED"}))})
        }),
        ("catalogue_withdrawn", json!({"data_set": DATA_SET})),
    ];
    for (kind, body) in [not_shared, withdrawal] {
        let (mut model, grant) = granted(json!({}));
        model.add(HEFEI, &record(kind, NOW, body));
        let closed_at = model.now;
        let leaf = model.add(BOZHOU, &access("consumer", "a", NOW + 60_000, cites(grant)));
        let claims = |model: &Model| {
            [AUDITOR, HEFEI, BOZHOU].map(|reader| model.state(reader, leaf).matches("open").count())
        };
        model.add(BOZHOU, &confidential(correction(NOW, leaf, "occurred_at", THEN)));
        assert_eq!(claims(&model), [1; 3], "the claimant cannot read it");
        for (at_ms, count) in [(closed_at, 1), (closed_at - 1, 0), (NOW + 70_000, 1)] {
            model.add(BOZHOU, &correction(NOW, leaf, "occurred_at", at_ms));
            assert_eq!(claims(&model), [count; 3], "{kind} at {closed_at}, used at {at_ms}");
        }
    }
}

#[test]
fn one_correction_covers_every_copy_of_a_second_report() {
    for rules in [RulesVersion::PARTIES, RulesVersion::FOLLOW_UP] {
        for corrected in 0..2 {
            let (mut model, grant) = granted_in(Model::under(rules, NOW), json!({"quota_rows": 10}));
            model.exchange("a", &cites(grant));
            model.add(HEFEI, &access("provider", "b", THEN + DAY, cites(grant)));
            let wrong = with(cites(grant), json!({"purpose": "caer", "rows": 50}));
            let mistyped = access("consumer", "a", THEN + DAY, wrong);
            let copies = [0; 2].map(|_| model.add(BOZHOU, &mistyped));
            for (field, value) in [("exchange", "b"), ("purpose", "care"), ("rows", "1")] {
                model.add(BOZHOU, &correction(NOW, copies[corrected], field, value));
            }
            model.add(BOZHOU, &mistyped);
            model.exchange("c", &cites(grant));
            let mut remaining = model.findings(AUDITOR, None);
            remaining.retain(|finding| finding["type"] != "form" && finding["reason"] != "corrected");
            assert!(remaining.is_empty(), "version {rules}, copy {corrected}: {remaining:?}");
            assert_eq!(model.reconcile(AUDITOR, &DECEMBER)["counts"]["matched"], 3);
        }
    }
}

#[test]
fn a_retry_that_is_read_alone_follows_the_correction_of_a_copy_from_an_earlier_day() {
    let (mut model, grant) = granted_in(Model::under(RulesVersion::PARTIES, NOW), json!({}));
    model.exchange("a", &cites(grant));
    let uncited = access("consumer", "a", THEN + DAY, json!({}));
    let copy = model.add(BOZHOU, &uncited);
    model.add(BOZHOU, &correction(NOW, copy, "authorisation", grant));
    model.now += 3 * DAY;
    let retry = model.add(BOZHOU, &uncited);
    assert_eq!(
        model.meaning(AUDITOR, retry),
        "form concerning bozhou, in its own record: open; a flag about how it was recorded"
    );
}

#[test]
fn removing_a_purpose_or_items_clears_nothing() {
    for (field, value) in [("purpose", json!("tax")), ("items", json!(["income"]))] {
        let (mut model, grant) = granted(json!({"items": ["name"]}));
        let leaf =
            model.add(BOZHOU, &access("consumer", "a", THEN, with(cites(grant), json!({field: value}))));

        model.add(BOZHOU, &correction(NOW, leaf, field, ""));
        assert!(model.state(HEFEI, leaf).starts_with("open"), "{field}: {}", model.state(HEFEI, leaf));
    }
}

#[test]
fn naming_another_provider_leaves_the_finding_with_the_first() {
    let (mut model, grant) = granted(json!({}));
    let for_tax = with(cites(grant), json!({"purpose": "tax"}));
    let leaf = model.add(BOZHOU, &access("consumer", "a", THEN, for_tax));
    let before = model.findings(HEFEI, None)[0]["data_of"].clone();
    assert!(!before.is_null());

    model.add(BOZHOU, &correction(NOW, leaf, "provider", "bureau:wuhu"));
    assert_eq!(model.findings(HEFEI, None)[0]["data_of"], before);
}
