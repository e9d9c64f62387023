//! A store is rebuilt when the floor moves, and then has nothing of the expired reports.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use futures::executor::block_on;
use muniment_core::RulesVersion;
use muniment_findings::reports::Selection;
use serde_json::{Value, json};
use tempfile::TempDir;

use super::following::{ALWAYS, Following, in_words};
use super::{history, with_rival};
use crate::invariants::Run as _;
use crate::model::Model;
use crate::samples::*;
use crate::situations::granted;
use crate::traffic::Random;
use crate::{NOW, for_each_seed};

fn contains(path: &Path, text: &str) -> bool {
    if path.is_dir() {
        return fs::read_dir(path).unwrap().any(|entry| contains(&entry.unwrap().path(), text));
    }
    fs::read(path).is_ok_and(|bytes| bytes.windows(text.len()).any(|window| window == text.as_bytes()))
}

/// The leaf, type and bureau of some findings.
fn accusations(model: &Model, caller: u32, is_wanted: fn(&Value) -> bool) -> BTreeSet<String> {
    let standing = model.findings(caller, None).into_iter().filter(is_wanted);
    standing.map(|finding| format!("{} {} {}", finding["leaf"], finding["type"], finding["bureau"])).collect()
}

/// The cases and acceptances that establish a finding. A finding's leaf is no key, because a decision that names a
/// retry applies to the first report only while both can be read.
fn establishing_decisions(findings: &[Value]) -> BTreeSet<u64> {
    let decision = |finding: &Value| match finding["reason"].as_str()? {
        "upheld" => finding["case"]["leaf"].as_u64(),
        "accepted" => finding["reply"]["leaf"].as_u64(),
        _ => None,
    };
    findings.iter().filter_map(decision).collect()
}

#[test]
fn a_follower_that_is_rebuilt_across_the_floor_invents_no_finding() {
    for_each_seed(100, |seed| {
        let mut random = Random(!seed);
        let upgraded = Some(history(seed)).filter(|model| model.rules >= RulesVersion::RETENTION);
        let mut model = upgraded.unwrap_or_else(|| with_rival(seed));
        model.later = 10 * DAY;
        model.keeps_expired = random.one_in(3);

        let mut following = Following::in_memory(random.pick(&[AUDITOR, AUDITOR, HEFEI, BOZHOU]), None);
        following.round(&model).unwrap();
        let before = accusations(&model, following.bureau, |finding| finding["state"] != "cleared");
        let mut single = model.findings(AUDITOR, None);
        single.retain(|finding| finding["other_leaf"].is_null());

        let leaves = Vec::from_iter(model.records.iter().flatten().map(|found| found.leaf.0));
        model.expire_up_to(random.pick(&leaves[leaves.len() / 3..]));

        assert_eq!(following.difference_after_round(&model, &mut random), None);
        assert_eq!(following.rebuilds.len(), 1);

        // A finding in an expired report only repeats a decision, and says so.
        let is_from_records = |finding: &Value| finding["state"] != "cleared" && finding["expired"] == false;
        let invented = &accusations(&model, following.bureau, is_from_records) - &before;
        assert!(invented.is_empty(), "seed {seed}: {invented:?}");

        let lost = &establishing_decisions(&single) - &establishing_decisions(&model.findings(AUDITOR, None));
        let records = || Vec::from_iter(model.records.iter().flatten().map(|found| in_words(found, false)));
        assert!(lost.is_empty(), "{}\nseed {seed}: {lost:?}", records().join("\n"));
    });
}

#[test]
fn no_file_and_no_result_has_the_content_of_an_expired_report() {
    const MARKER: &str = "org:QXZJKVWB";

    let (mut model, _) = granted(json!({}));
    let marked = model.add(HEFEI, &access("provider", "a", NOW, json!({"consumer": MARKER})));
    model.add(HEFEI, &correction(NOW, marked, "rows", 2));
    let in_case = model.add(BOZHOU, &access("consumer", "b", NOW, json!({})));
    let opened = model.add(AUDITOR, &case(NOW, BOZHOU, "outside-grant", &[in_case]));
    model.add(AUDITOR, &closing(NOW, opened, "upheld", &[]));

    let mut following = Following::on_disk(AUDITOR, TempDir::new().unwrap());
    following.round(&model).unwrap();
    assert!(contains(following.dir.path(), MARKER));

    model.keeps_expired = true;
    model.expire_up_to(in_case);

    let findings = block_on(following.source(&model).findings(&ALWAYS, &Selection::default(), 10)).unwrap();
    let listed = &json!(findings)["findings"];
    assert_eq!(
        [&listed[0]["leaf"], &listed[0]["consumer"], &listed[1]],
        [&json!(in_case), &json!(""), &Value::Null]
    );
    assert!(following.notices.lock().unwrap().remove(0).contains("with reports from"));

    assert_eq!(following.difference_after_round(&model, &mut Random(0)), None);
    assert!(!contains(following.dir.path(), MARKER));
}

#[test]
fn decisions_after_the_floor_reach_the_store_and_a_party_s_closing_establishes_nothing() {
    let (mut model, _) = granted(json!({}));
    model.adopt(&roles(NOW, HEFEI, &["ROLE_SUPERVISOR"]));
    let misuse = model.add(BOZHOU, &access("consumer", "a", NOW + 9 * DAY, json!({})));
    let [by_party, by_auditor] = [HEFEI, AUDITOR]
        .map(|supervisor| model.add(supervisor, &case(NOW, BOZHOU, "outside-grant", &[misuse])));

    model.keeps_expired = true;
    model.expire_up_to(misuse);
    let mut following = Following::in_memory(AUDITOR, None);
    following.round(&model).unwrap();

    for (supervisor, case, expected) in [(HEFEI, by_party, ""), (AUDITOR, by_auditor, "established upheld")] {
        let closed_ms = model.now;
        model.add(supervisor, &closing(closed_ms, case, "upheld", &[]));

        assert_eq!(following.difference_after_round(&model, &mut Random(0)), None);
        assert_eq!(model.state(AUDITOR, misuse), expected);
        assert_eq!(model.findings_since(AUDITOR, None, closed_ms), model.findings(AUDITOR, None));
    }
}
