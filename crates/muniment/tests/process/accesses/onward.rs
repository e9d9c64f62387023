//! A grant says that a bureau passes on its grantor's data. That bureau's own data may have the same code.

use serde_json::json;

use super::{CHECK, RECORD, Scene};

const PASSED_ON: &str = "--provider bozhou --consumer wuhu --purpose care";

#[test]
fn no_bureau_gets_another_s_data_served_by_granting_a_code_that_it_took() {
    let scene = Scene::start();
    scene.json("wuhu", "catalogue publish tax --title Tax");
    scene.json("wuhu", "authorisation grant --to bozhou --processor hefei --data-set tax");
    scene.json("wuhu", "authorisation grant --to hefei --onward --data-set tax");

    let access = "--data-set dataset:tax --provider hefei --consumer bozhou --authorisation auto --unlisted";
    let check = format!("access check {access}");
    for caller in ["hefei", "hefei/reporter", "bozhou"] {
        assert_eq!(scene.judged(caller, &check), json!([null, ["A01"]]), "{caller}");
    }

    scene.json("wuhu", "catalogue withdraw tax");
    for caller in ["hefei", "bozhou"] {
        let record = format!("access record {access} --exchange one --as-typed");
        assert_eq!(scene.judged(caller, &record), json!([null, ["A01"]]), "{caller}");
    }
}

#[test]
fn a_grantee_that_applied_finds_the_grant_under_which_it_passes_data_on() {
    let scene = Scene::start();
    scene.json("bozhou", "application submit --data-set vaccinations --purpose care");
    let grant = &scene
        .json("hefei", "application approve --applicant bozhou --data-set vaccinations --onward")["leaf"];

    for caller in ["bozhou", "hefei"] {
        assert_eq!(scene.judged(caller, &format!("{CHECK} {PASSED_ON}")), json!([grant, []]), "{caller}");
    }
}

#[test]
fn a_grantee_that_did_not_apply_is_told_which_grant_to_cite() {
    let scene = Scene::start();
    let record = format!("{RECORD} {PASSED_ON} --exchange one");

    scene.says("bozhou", &record, 2, "add --authorisation 1");
    scene.says("bozhou", &format!("{CHECK} {PASSED_ON}"), 0, "add --authorisation 1");
    assert_eq!(scene.access_count(), 0);

    let cited = scene.json("bozhou", &format!("{record} --authorisation 1"));
    assert_eq!(cited["flags"], json!(["A11"]));

    // The search for a correction keeps the grant that the bureau chose.
    scene.says(
        "bozhou",
        &format!("record correct {} authorisation auto", cited["leaf"]),
        7,
        "nothing changes",
    );
}
