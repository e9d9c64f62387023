//! A decision about one side's report, while either side changes how the reports pair.

use serde_json::{Value, json};

use crate::NOW;
use crate::invariants::Run as _;
use crate::model::Model;
use crate::samples::*;
use crate::situations::{DECEMBER, THEN, granted};

fn report(model: &mut Model, bureau: u32, id: &str, at: u64, more: Value) -> u64 {
    let side = if bureau == HEFEI { "provider" } else { "consumer" };
    model.add(bureau, &access(side, id, at, with(json!({"purpose": "tax", "rows": 4}), more)))
}

fn accept(model: &mut Model, leaf: u64) {
    model.add(BOZHOU, &reply(model.now, "accept outside-grant", leaf, &[]));
}

/// The rows of the established findings that count.
fn established(model: &Model) -> Vec<Value> {
    let mut findings = model.findings(AUDITOR, None);
    findings.retain(|finding| finding["state"] == "established" && finding["duplicate_of"].is_null());

    findings.iter().map(|finding| finding["rows"].clone()).collect()
}

/// Hefei's and Bozhou's reports of one use.
fn paired() -> (Model, [u64; 2]) {
    let (mut model, _) = granted(json!({}));
    let served = report(&mut model, HEFEI, "a", THEN + 20_000, json!({}));
    let own = report(&mut model, BOZHOU, "a", THEN, json!({}));

    (model, [served, own])
}

/// The ledger after each thing that a side can do to its half.
fn disturbed(model: &Model, leaves: [u64; 2]) -> Vec<(String, Model)> {
    let mut all = Vec::new();

    for (bureau, leaf, other_time) in [(HEFEI, leaves[0], THEN), (BOZHOU, leaves[1], THEN + 20_000)] {
        for (field, value) in [
            ("exchange", "a"),
            ("exchange", "b"),
            ("occurred_at", "2024-03-01T00:00:00Z"),
            ("provider", DEPARTMENTS[2]),
            ("consumer", DEPARTMENTS[2]),
            ("data_set", "dataset:other"),
            ("rows", "50000"),
        ] {
            let mut model = model.clone();
            model.add(bureau, &correction(NOW, leaf, field, value));
            all.push((format!("{bureau} corrects {field} to {value}"), model));
        }

        let mut model = model.clone();
        report(&mut model, bureau, "a", other_time, json!({}));
        all.push((format!("{bureau} reports again"), model));
    }
    all
}

#[test]
fn no_later_record_undoes_a_dismissal_that_names_the_other_half() {
    for [accepted, dismissed] in [[0, 1], [1, 0]] {
        let (mut model, leaves) = paired();
        accept(&mut model, leaves[accepted]);
        model.decide(AUDITOR, leaves[dismissed], "dismissed");

        for (how, model) in disturbed(&model, leaves) {
            assert!(established(&model).is_empty(), "{how}");
            assert_eq!(model.reconcile(BOZHOU, &DECEMBER)["pilot"]["served_established"], 0, "{how}");

            let meaning = model.meaning(BOZHOU, leaves[accepted]);
            assert!(!meaning.contains("established"), "{how}: {meaning}");
        }
    }
}

#[test]
fn no_later_record_doubles_or_enlarges_what_was_upheld_in_both_halves() {
    let (mut model, leaves) = paired();
    let opened = model.add(AUDITOR, &case(NOW, BOZHOU, "outside-grant", &leaves));
    model.add(AUDITOR, &closing(NOW, opened, "upheld", &[]));

    for (how, model) in disturbed(&model, leaves) {
        assert_eq!(established(&model), [4], "{how}");
    }
}

#[test]
fn the_other_half_shows_the_accepted_values_and_that_it_has_changed() {
    let (mut model, [served, own]) = paired();
    accept(&mut model, own);
    let changed = model.add(HEFEI, &correction(NOW, served, "rows", 500));

    let finding = model.finding(HEFEI, served);
    assert_eq!([&finding["rows"], &finding["changed_by"]], [4, changed]);
    assert!(model.meaning(HEFEI, served).contains("changed since the decision"));

    // To accept its own 4 rows again is not to accept the 500.
    accept(&mut model, own);
    assert_eq!([served, own].map(|leaf| model.state(AUDITOR, leaf)), ["open", "established accepted"]);
}

#[test]
fn an_acceptance_does_not_include_a_report_that_shows_more() {
    for (more, expected) in [
        (json!({}), "established accepted"),
        (json!({"rows": 50_000}), "open"),
        (json!({"data_set": "dataset:other"}), "open"),
    ] {
        let (mut model, _) = granted(json!({}));
        let own = report(&mut model, BOZHOU, "a", THEN, json!({}));
        accept(&mut model, own);

        let served = report(&mut model, HEFEI, "a", THEN, more);
        assert_eq!(model.state(AUDITOR, served), expected);
    }
}

#[test]
fn a_small_report_of_its_own_does_not_hide_a_large_claim() {
    let (mut model, _) = granted(json!({}));
    let served = report(&mut model, HEFEI, "a", THEN, json!({"rows": 50_000}));
    let own = report(&mut model, BOZHOU, "a", THEN, json!({}));

    assert_eq!(model.finding(AUDITOR, own)["duplicate_of"], served);
}

#[test]
fn a_corrected_id_joins_what_was_decided_alike_and_overturns_nothing() {
    for outcome in ["upheld", "dismissed"] {
        let (mut model, _) = granted(json!({}));
        let served = report(&mut model, HEFEI, "a", THEN, json!({}));
        let own = report(&mut model, BOZHOU, "typo", THEN, json!({}));
        model.decide(AUDITOR, served, "upheld");
        model.decide(AUDITOR, own, outcome);

        model.add(BOZHOU, &correction(NOW, own, "exchange", "a"));
        assert_eq!(established(&model), [4], "{outcome}");
    }
}

#[test]
fn naming_the_supervisor_in_a_correction_does_not_void_its_closing() {
    let (mut model, [_, own]) = paired();
    let opened = model.add(AUDITOR, &case(NOW, BOZHOU, "outside-grant", &[own]));
    model.add(BOZHOU, &correction(NOW, own, "provider", "bureau:auditor"));
    model.add(AUDITOR, &closing(NOW, opened, "upheld", &[]));

    assert_eq!(established(&model), [4]);
}

#[test]
fn a_report_that_the_accused_cannot_read_does_not_change_what_it_must_answer() {
    let (mut model, grant) = granted(json!({}));
    let mut add = |bureau, side, consumer: &str| {
        model.add(bureau, &access(side, "a", THEN, with(cites(grant), json!({"consumer": consumer}))))
    };
    add(BOZHOU, "consumer", CLINIC);
    let served = add(HEFEI, "provider", "bureau:bozhou");
    add(HEFEI, "provider", "org:shop");
    model.later = 2 * DAY;

    for reader in [HEFEI, BOZHOU, AUDITOR] {
        let mut findings = model.findings(reader, Some(BOZHOU));
        findings.retain(|finding| finding["leaf"] == served && finding["type"] != "outside_grant");

        let types = Vec::from_iter(findings.iter().map(|finding| &finding["type"]));
        assert_eq!(types, ["differs"], "as bureau {reader} reads it");
    }
}

#[test]
fn a_half_that_a_confidential_correction_has_parted_needs_its_own_reply() {
    let (mut model, [served, own]) = paired();
    model.add(BOZHOU, &reply(NOW, "explain outside-grant", own, &[]));
    model.add(HEFEI, &confidential(correction(NOW, served, "exchange", "b")));

    let state = |model: &Model, reader| {
        let findings = model.findings(reader, Some(BOZHOU));
        let is_served = |finding: &&Value| finding["leaf"] == served && finding["type"] == "outside_grant";
        findings.iter().find(is_served).unwrap()["state"].clone()
    };
    assert_eq!([state(&model, BOZHOU), state(&model, AUDITOR)], ["answered", "open"]);

    model.add(BOZHOU, &reply(NOW, "explain outside-grant", served, &[]));
    assert_eq!([state(&model, BOZHOU), state(&model, AUDITOR)], ["answered"; 2]);
}
