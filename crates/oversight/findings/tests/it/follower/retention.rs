//! A store is rebuilt when the floor moves, and then has nothing of the expired reports.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use futures::executor::block_on;
use muniment_core::RulesVersion;
use muniment_findings::reports::Selection;
use serde_json::json;
use tempfile::TempDir;

use super::following::{ALWAYS, Following};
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

/// The leaf, type and bureau of each finding that is not cleared.
fn accusations(model: &Model, caller: u32) -> BTreeSet<String> {
    let standing = model.findings(caller, None).into_iter().filter(|finding| finding["state"] != "cleared");
    standing.map(|finding| format!("{} {} {}", finding["leaf"], finding["type"], finding["bureau"])).collect()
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
        let before = accusations(&model, following.bureau);

        let leaves = Vec::from_iter(model.records.iter().flatten().map(|found| found.leaf.0));
        model.expire_up_to(random.pick(&leaves[leaves.len() / 3..]));

        assert_eq!(following.difference_after_round(&model, &mut random), None);
        assert_eq!(following.rebuilds.len(), 1);

        let invented = &accusations(&model, following.bureau) - &before;
        assert!(invented.is_empty(), "seed {seed}: {invented:?}");
    });
}

#[test]
fn no_file_and_no_result_has_an_expired_report_that_no_case_names() {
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
    assert_eq!(json!(findings)["findings"], json!([]));
    assert!(following.notices.lock().unwrap().remove(0).contains("with reports from"));

    assert_eq!(following.difference_after_round(&model, &mut Random(0)), None);
    assert!(!contains(following.dir.path(), MARKER));
}
