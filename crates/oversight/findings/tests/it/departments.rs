//! What a department makes of its own bureau's records that are withheld from it.

use futures::executor::block_on;
use muniment_core::follow_up::Answer;
use muniment_core::{BureauNumber, UnixMillis};
use muniment_findings::reports::{Findings, Selection};
use muniment_findings::{Evaluator, Replying};
use muniment_reader::Source;
use serde_json::{Value, json};

use crate::NOW;
use crate::invariants::Run as _;
use crate::model::Model;
use crate::replies::saying;
use crate::samples::*;
use crate::situations::{THEN, granted};

pub(crate) const POLICE: &str = "org:hefei-police";
const ALWAYS: std::ops::Range<UnixMillis> = UnixMillis(0)..UnixMillis(u64::MAX);

/// Hefei has a second department. Also returns the grant of the first to Bozhou's clinic.
pub(crate) fn with_police() -> (Model, u64) {
    let (mut model, grant) = granted(json!({}));
    model.adopt(&party_list(NOW, HEFEI, 2, &[HEALTH, POLICE]));
    (model, grant)
}

fn selected(mut evaluator: Evaluator<'_>, selection: &Selection) -> Vec<Value> {
    let found = block_on(Findings::of_acceptance(&mut evaluator, &ALWAYS, selection)).unwrap();
    serde_json::from_value(json!(found.list())).unwrap()
}

fn evaluator(source: &dyn Source) -> Evaluator<'_> {
    block_on(Evaluator::for_periods(source)).unwrap()
}

pub(crate) fn findings(source: &dyn Source) -> Vec<Value> {
    selected(evaluator(source), &Selection::default())
}

pub(crate) fn findings_by_days(source: &dyn Source) -> Vec<Value> {
    selected(evaluator(source).by_whole_days(), &Selection::default())
}

/// The findings of one type that concern a department of Hefei, or all of it.
fn inbox(model: &Model, scope: &[&str], kind: &str) -> Vec<Value> {
    let selection = Selection { inbox_of: Some(BureauNumber(HEFEI)), ..Selection::default() };
    let mut found = selected(evaluator(&model.acting_for(HEFEI, scope)), &selection);

    found.retain(|finding| finding["type"] == kind);
    found
}

/// Bozhou's report that it served one of Hefei's departments, without a grant.
fn served_to(model: &mut Model, name: &str, id: &str) -> u64 {
    model.add(BOZHOU, &access("provider", id, THEN, json!({"provider": CLINIC, "consumer": name})))
}

#[test]
fn a_siblings_use_of_its_data_is_not_in_its_inbox() {
    let (mut model, _) = with_police();
    let used = model.add(HEFEI, &access("provider", "a", THEN, json!({"consumer": POLICE})));

    assert_eq!(inbox(&model, &[POLICE], "outside_grant")[0]["leaf"], used);
    assert_eq!(inbox(&model, &[HEALTH], "outside_grant"), [Value::Null; 0]);

    let of_our_data = Selection { data_of: Some(BureauNumber(HEFEI)), ..Selection::default() };
    assert_eq!(selected(evaluator(&model.acting_for(HEFEI, &[HEALTH])), &of_our_data)[0]["leaf"], used);
}

#[test]
fn a_half_that_its_bureau_has_corrected_from_a_siblings_is_not_missing() {
    let (mut model, _) = with_police();
    served_to(&mut model, HEALTH, "a");
    let half =
        model.add(HEFEI, &access("consumer", "a", THEN, json!({"provider": CLINIC, "consumer": POLICE})));
    let health_misses = |model: &Model| inbox(model, &[HEALTH], "missing").len();
    assert_eq!(health_misses(&model), 1);

    model.add(HEFEI, &correction(NOW, half, "rows", "7"));
    assert_eq!(health_misses(&model), 1, "a sibling's other corrections hide nothing");

    model.add(HEFEI, &correction(NOW, half, "consumer", HEALTH));
    assert_eq!(inbox(&model, &[], "missing").len(), 0);
    assert_eq!(health_misses(&model), 0);
}

#[test]
fn a_case_that_includes_a_siblings_record_gives_no_false_state() {
    let (mut model, _) = with_police();
    let leaves = [served_to(&mut model, HEALTH, "a"), served_to(&mut model, POLICE, "b")];
    let state = |model: &Model| {
        let finding = &inbox(model, &[HEALTH], "outside_grant")[0];
        json!([finding["state"], finding["state_uncertain"]])
    };
    assert_eq!(state(&model), json!(["open", false]));

    for (result, expected) in [("upheld", "open"), ("dismissed", "cleared")] {
        let opened = model.add(AUDITOR, &case(NOW, HEFEI, "outside-grant", &leaves));
        model.add(AUDITOR, &closing(NOW, opened, result, &[]));
        assert_eq!(state(&model), json!([expected, true]));
    }
}

#[test]
fn a_withheld_acceptance_makes_its_own_denial_uncertain() {
    let (mut model, _) = with_police();
    let [own, siblings] = [served_to(&mut model, HEALTH, "a"), served_to(&mut model, POLICE, "b")];
    let is_uncertain = |model: &Model| inbox(model, &[HEALTH], "outside_grant")[0]["state_uncertain"].clone();

    model.add(HEFEI, &reply(model.now, "deny outside-grant", own, &[]));
    assert_eq!(is_uncertain(&model), false);

    model.add(HEFEI, &reply(model.now, "accept outside-grant", siblings, &[own]));
    assert_eq!(is_uncertain(&model), true);
}

#[test]
fn each_department_reads_its_bureaus_reply_to_it() {
    let (mut model, _) = with_police();
    model.later = 0;
    served_to(&mut model, HEALTH, "a");
    served_to(&mut model, POLICE, "b");

    let replying = Replying { bureau: BureauNumber(HEFEI), ..saying(Answer::Accept) };
    assert_eq!(model.say(&replying, &[], &Selection::default()), Ok(vec![1, 1]));

    for name in [HEALTH, POLICE] {
        assert_eq!(inbox(&model, &[name], "outside_grant")[0]["reason"], "accepted");
    }
}

#[test]
fn a_department_answers_a_flood_by_naming_its_own_records() {
    let (mut model, _) = with_police();
    model.later = 0;
    model.add(HEFEI, &access("provider", "siblings", THEN, json!({"consumer": POLICE})));
    let own = Vec::from_iter((0..70).map(|number| served_to(&mut model, HEALTH, &format!("x{number}"))));

    let source = model.acting_for(HEFEI, &[HEALTH]);
    let replying = Replying { bureau: BureauNumber(HEFEI), ..saying(Answer::Deny) };
    let drafts =
        block_on(replying.to_unanswered(&mut evaluator(&source), &ALWAYS, &Selection::default())).unwrap();

    assert_eq!(Vec::from_iter(drafts.iter().flat_map(|draft| &draft.leaves).map(|leaf| leaf.0)), own);
    assert!(drafts.iter().all(|draft| draft.record.references.len() + 1 == draft.leaves.len()));
}

#[test]
fn a_supervisors_department_does_not_read_all() {
    let (mut model, _) = with_police();
    model.adopt(&party_list(NOW, AUDITOR, 1, &["org:audit-it"]));
    served_to(&mut model, HEALTH, "a");

    let source = model.acting_for(AUDITOR, &["org:audit-it"]);
    let found = json!(block_on(Findings::of_period(&source, &ALWAYS, &Selection::default(), 10)).unwrap());

    assert_eq!(json!([found["reader"]["reads_all"], found["findings"]]), json!([false, []]));
    assert!(!model.findings(AUDITOR, None).is_empty());
}
