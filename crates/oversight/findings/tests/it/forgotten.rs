//! Retries of reports that the ledger has forgotten, before and after the adoption of rules version 4.

use futures::executor::block_on;
use muniment_core::tag::TagKeys;
use muniment_core::{BureauNumber, Flag, LeafIndex, RulesVersion, Suite, UnixMillis};
use muniment_findings::citizen::Usage;
use muniment_reader::{Corrections, Source as _};
use serde_json::{Value, json};

use crate::NOW;
use crate::invariants::Run as _;
use crate::model::Model;
use crate::samples::*;
use crate::situations::{DECEMBER, THEN, granted, granted_in};

impl Model {
    fn adopt_version_4(&mut self) {
        let now = self.now;
        let stated = |kind, body| with(record(kind, now, body), json!({"historic": false}));
        for bureau in 1..=4 {
            self.add(bureau, &stated("member_capabilities", json!({"node_id": bureau, "rules_max": 4})));
        }
        self.adopt(&stated("rule_set_adopted", json!({"rules": 4})));
        self.rules = RulesVersion::FOLLOW_UP;
    }

    /// Adds a retry as it is judged once its first report has left the ledger's window.
    pub(crate) fn add_unrecognised(&mut self, bureau: u32, retry: &Value) -> u64 {
        let leaf = self.add(bureau, retry);
        self.records.last_mut().unwrap().as_mut().unwrap().stub.verdict.0 &= !(1 << Flag::S04.bit());
        leaf
    }
}

fn under_version_3(terms: Value) -> (Model, u64) {
    granted_in(Model::under(RulesVersion::PARTIES, NOW), terms)
}

fn retry(model: &mut Model, report: &Value) -> [u64; 2] {
    model.now += 3 * DAY;
    let before = model.add_unrecognised(BOZHOU, report);
    model.adopt_version_4();
    [before, model.add_unrecognised(BOZHOU, report)]
}

#[test]
fn a_retry_is_no_second_misuse_but_another_access_at_that_time_is() {
    let (mut model, _) = under_version_3(json!({}));
    model.exchange("a", &json!({}));
    let retries = retry(&mut model, &access("consumer", "a", THEN, json!({})));
    assert_eq!(retries.map(|leaf| model.meaning(HEFEI, leaf)), ["", ""]);
    assert_eq!(model.summary(), ["1 outside-grant against bozhou, in both records: open"]);
    model.exchange("b", &json!({}));
    assert_eq!(model.summary(), ["2 outside-grant against bozhou, in both records: open"]);
}

#[test]
fn a_retry_does_not_bring_back_a_corrected_purpose() {
    let (mut model, grant) = under_version_3(json!({}));
    let mistyped = access("consumer", "a", THEN, with(cites(grant), json!({"purpose": "caer"})));
    let first = model.add(BOZHOU, &mistyped);
    model.add(BOZHOU, &correction(NOW, first, "purpose", "care"));
    assert_eq!(retry(&mut model, &mistyped).map(|leaf| model.meaning(AUDITOR, leaf)), ["", ""]);
}

#[test]
fn a_retry_does_not_bring_back_corrected_rows() {
    let (mut model, grant) = under_version_3(json!({"quota_rows": 100}));
    let report = |id, rows| access("consumer", id, THEN, with(cites(grant), json!({"rows": rows})));
    let first = model.add(BOZHOU, &report("a", 90));
    model.add(BOZHOU, &correction(NOW, first, "rows", 9));
    retry(&mut model, &report("a", 90));
    let later = model.add(BOZHOU, &report("b", 1));
    for (rows, is_over) in [(91, false), (92, true)] {
        model.add(BOZHOU, &correction(NOW, later, "rows", rows));
        assert_eq!(model.meaning(AUDITOR, later).contains("over-quota"), is_over, "{rows} rows");
    }
}

#[test]
fn a_correction_of_either_retry_ends_the_first_report_s_misuse() {
    for which in 0..2 {
        let (mut model, grant) = under_version_3(json!({}));
        model.add(HEFEI, &access("provider", "a", THEN, cites(grant)));
        let mistyped = access("consumer", "a", THEN, with(cites(grant), json!({"purpose": "caer"})));
        let first = model.add(BOZHOU, &mistyped);
        let retries = retry(&mut model, &mistyped);
        let states = |model: &Model| -> Vec<Value> {
            let of_bozhou = model.findings(AUDITOR, Some(BOZHOU)).into_iter();
            let misuses = of_bozhou.filter(|it| it["type"] == "outside_grant");
            misuses.map(|it| json!([it["leaf"], it["source"], it["state"], it["reason"]])).collect()
        };
        model.add(HEFEI, &correction(NOW, retries[which], "purpose", "care"));
        assert_eq!(
            states(&model),
            [json!([first, "own", "open", null])],
            "only its submitter corrects a report"
        );
        model.add(BOZHOU, &correction(NOW, retries[which], "purpose", "care"));
        assert_eq!(states(&model), [json!([first, "own", "cleared", "corrected"])]);
        assert!(
            model.meaning(HEFEI, first).contains("cleared; corrected"),
            "{}",
            model.meaning(HEFEI, first)
        );
        assert!(!model.summary().concat().contains("claimed"), "{:?}", model.summary());
    }
}

#[test]
fn a_correction_of_a_retry_frees_the_first_report_s_rows() {
    for (field, value) in [("rows", "9"), ("exchange", "b")] {
        let (mut model, grant) = under_version_3(json!({"quota_rows": 100}));
        let report = |id, rows| access("consumer", id, THEN, with(cites(grant), json!({"rows": rows})));
        model.add(BOZHOU, &report("a", 90));
        let [again, _] = retry(&mut model, &report("a", 90));
        model.add(BOZHOU, &correction(NOW, again, field, value));
        let later = model.add(BOZHOU, &report("c", 1));
        let room = if field == "rows" { 91 } else { 10 };
        for (rows, expected) in [(room, vec![]), (room + 1, vec![json!(later)])] {
            model.add(BOZHOU, &correction(NOW, later, "rows", rows));
            assert_eq!(model.meaning(AUDITOR, later).contains("over-quota"), rows > room, "{field}, {rows}");
            let excesses = model.findings(AUDITOR, None).into_iter().filter(|it| it["type"] == "over_quota");
            assert_eq!(
                excesses.map(|it| it["leaf"].clone()).collect::<Vec<_>>(),
                expected,
                "{field}, {rows}"
            );
        }
    }
}

/// Version 4 too forgets a report that has neither a flag of misuse nor rows under a quota.
#[test]
fn the_halves_agree_whichever_copy_of_an_unflagged_report_is_corrected() {
    let mistyped_time = THEN - 300 * DAY;
    for which in 0..2 {
        for (at_ms, rows, field, value) in [(THEN, 7, "rows", 1), (mistyped_time, 1, "occurred_at", THEN)] {
            let (mut model, grant) = granted(json!({}));
            model.add(HEFEI, &access("provider", "a", THEN, cites(grant)));
            let mistyped = access("consumer", "a", at_ms, with(cites(grant), json!({"rows": rows})));
            let copies = [model.add(BOZHOU, &mistyped), model.add_unrecognised(BOZHOU, &mistyped)];
            model.add(BOZHOU, &correction(NOW, copies[which], field, value));
            assert_eq!(model.findings(AUDITOR, None), [json!(null); 0], "{field} of copy {which}");
            let lines = model.reconcile(AUDITOR, &DECEMBER)["exchanges"].clone();
            assert_eq!((&lines[0]["status"], &lines[1]), (&json!("matched"), &Value::Null), "{lines}");
        }
    }
}

#[test]
fn a_correction_of_a_retry_that_admits_a_misuse_makes_one_finding() {
    let (mut model, grant) = granted(json!({}));
    let report = access("consumer", "a", THEN, cites(grant));
    let (first, again) = (model.add(BOZHOU, &report), model.add_unrecognised(BOZHOU, &report));
    model.add(BOZHOU, &correction(NOW, again, "purpose", "marketing"));
    let findings = model.findings(AUDITOR, None).into_iter();
    let own = findings.filter(|finding| finding["source"] == "own" && finding["state"] == "open");
    assert_eq!(own.map(|it| it["leaf"].clone()).collect::<Vec<_>>(), [first]);
}

#[test]
fn a_correction_of_a_retry_moves_the_access_to_the_right_person_s_list() {
    let (mut model, grant) = granted(json!({}));
    let tagged = json!({"subject_tags": ["AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQE="]});
    let report = access("provider", "a", THEN, with(cites(grant), tagged));
    model.add(HEFEI, &report);
    let again = model.add_unrecognised(HEFEI, &report);
    let keys = TagKeys::new("example.org/ledger", Suite::Blake3, BureauNumber(HEFEI));
    let counts = |model: &Model| {
        let usage = |tag| block_on(Usage::read(&model.caller(HEFEI), &keys, &[vec![tag; 32]])).unwrap();
        [1, 0xaa].map(|tag| usage(tag).uses.len())
    };
    assert_eq!(counts(&model), [1, 0]);
    model.add(HEFEI, &correction(NOW, again, "subject_tags", "aa".repeat(32)));
    assert_eq!(counts(&model), [0, 1]);
}

#[test]
fn equal_uses_of_a_licence_are_corrected_one_by_one() {
    let (mut model, _) = granted(json!({}));
    let used = licence("licence_used", THEN, HEALTH, json!({}));
    let uses = [model.add(BOZHOU, &used), model.add(BOZHOU, &used)];
    model.add(BOZHOU, &correction(NOW, uses[1], "licence", "licence:food/2"));
    let source = model.caller(AUDITOR);
    let corrections = block_on(Corrections::read(&source, UnixMillis(0))).unwrap();
    let count = |leaf| corrections.printed(&block_on(source.get(LeafIndex(leaf))).unwrap()).len();
    assert_eq!(uses.map(count), [0, 1]);
}

/// Version 6 forgets a small access, so the ledger's counter can be too high.
#[test]
fn a_forgotten_small_access_that_is_counted_twice_accuses_nobody() {
    let (mut model, grant) = granted(json!({"quota_rows": 10_000}));
    let report =
        |exchange, rows: u64| access("consumer", exchange, THEN, with(cites(grant), json!({"rows": rows})));
    model.add(BOZHOU, &report("a", 2));
    model.add_unrecognised(BOZHOU, &report("a", 2));

    let over_quota = |model: &Model| model.summary().iter().any(|line| line.contains("over-quota"));
    model.add(BOZHOU, &report("b", 9_998));
    model.records.last_mut().unwrap().as_mut().unwrap().stub.verdict.raise(Flag::A09);
    assert!(!over_quota(&model), "{:?}", model.summary());

    model.add(BOZHOU, &report("c", 1));
    assert!(over_quota(&model), "{:?}", model.summary());
}
