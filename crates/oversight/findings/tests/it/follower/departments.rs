//! A department's store, its read by name and its read by days agree, and it never has a finding that its bureau lacks.

use serde_json::Value;

use super::everyday::COUNTY;
use super::following::Following;
use super::{history, replay};
use crate::check_seeds;
use crate::departments::{POLICE, findings, findings_by_days, with_police};
use crate::model::Model;
use crate::samples::*;
use crate::traffic::Random;

/// The county changes its bureau, so it is by turns a sibling, the department itself, and nobody's.
const SCOPES: [(u32, &str); 6] = [
    (HEFEI, HEALTH),
    (BOZHOU, CLINIC),
    (WUHU, DEPARTMENTS[2]),
    (BOZHOU, COUNTY),
    (WUHU, COUNTY),
    (BOZHOU, "org:bozhou-*"),
];

fn following(bureau: u32, name: &'static str) -> Following {
    Following { scope: vec![name], ..Following::in_memory(bureau, None) }
}

#[test]
fn a_departments_store_agrees_with_direct_reads() {
    check_seeds(0..8, |seed| {
        let mut random = Random(!seed);
        let (bureau, name) = random.pick(&SCOPES);
        replay(seed, &history(seed), &mut [following(bureau, name)], random);
    });
}

#[test]
fn a_department_has_only_findings_of_its_bureau() {
    // In the last three, a sibling's report or grant changes a finding.
    for seed in [0, 1, 2, 3, 10, 35, 38] {
        let model = history(seed);
        SCOPES.into_iter().for_each(|(bureau, name)| compare_with_bureau(&model, bureau, name));
    }
}

fn compare_with_bureau(model: &Model, bureau: u32, name: &str) {
    let own = findings(&model.acting_for(bureau, &[name]));
    assert_eq!(own, findings_by_days(&model.acting_for(bureau, &[name])), "{name}");

    let of_bureau = findings(&model.caller(bureau));
    let key =
        |finding: &Value| ["leaf", "type", "bureau", "occurred_at_ms"].map(|field| finding[field].clone());

    for finding in own.iter().filter(|finding| finding["state_uncertain"] == false) {
        let same = of_bureau.iter().find(|other| key(other) == key(finding));
        let same = same.unwrap_or_else(|| panic!("only {name} of bureau {bureau} has {finding}"));

        let is_known = finding["reply_withheld"] == false;
        assert!(
            !is_known || same["state"] == finding["state"],
            "{name} has {finding}, and its bureau {same}"
        );
    }
}

#[test]
fn a_store_serves_only_its_own_scope() {
    let (model, _) = with_police();
    let mut follower = following(HEFEI, HEALTH);
    follower.round(&model).unwrap();

    for scope in [vec![], vec![POLICE]] {
        follower.scope = scope;
        assert!(follower.source(&model).store.is_none());

        let notice = follower.notices.lock().unwrap().pop().unwrap();
        assert!(notice.contains("acting for org:hefei-health"), "{notice}");
    }
}
