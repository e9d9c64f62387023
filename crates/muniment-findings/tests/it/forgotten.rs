//! Retries of reports that rules version 3 has forgotten, before and after the adoption of version 4.

use muniment_core::{Flag, RulesVersion};
use serde_json::{Value, json};

use crate::NOW;
use crate::model::Model;
use crate::samples::*;
use crate::situations::{THEN, granted_in};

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
    fn add_unrecognised(&mut self, bureau: u32, retry: &Value) -> u64 {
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
    assert_eq!(model.summary(), ["bozhou, by its own records: 1 outside-grant"]);
    model.exchange("b", &json!({}));
    assert_eq!(model.summary(), ["bozhou, by its own records: 2 outside-grant"]);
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
