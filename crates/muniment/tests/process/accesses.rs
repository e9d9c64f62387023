//! `access check` and `access record` find the grant, and ordinary mistakes cause no flag.

mod corrected;
mod onward;
mod permits;
mod unstated;

use std::fs;

use chrono::{DateTime, TimeDelta};
use serde_json::{Value, json};

use crate::ledger::{Ledger, json, now_ms};
use crate::muniment::{Ended, ended};

const CHECK: &str = "access check --data-set vaccinations";
const RECORD: &str = "access record --data-set vaccinations";
const IN_FULL: &str = "--data-set dataset:vaccinations --provider hefei --consumer bozhou --purpose care";

/// A ledger in which Hefei grants Bozhou a data set for care, as leaf 1.
struct Scene(Ledger);

impl Scene {
    fn start() -> Self {
        Self::with_items("--item date=日期")
    }

    fn with_items(items: &str) -> Self {
        let scene = Self(Ledger::start());
        scene.json("hefei", &format!("catalogue publish vaccinations --title 疫苗接种 {items}"));
        scene.json(
            "hefei",
            "authorisation grant --to bozhou --data-set vaccinations --purpose care --quota 100",
        );
        scene
    }

    /// `caller` is a context, or `BUREAU/ROLE` for one of the bureau's limited certificates.
    fn run(&self, caller: &str, line: &str) -> Ended {
        let (context, role) = caller.split_once('/').unwrap_or((caller, "client"));
        let contexts = fs::read_to_string(self.0.config()).unwrap();
        let config = self.0.dir.join("role.toml");
        fs::write(&config, contexts.replace("/client.", &format!("/{role}."))).unwrap();

        ended(self.0.command_by(&config, context).env("TZ", "CST-8").args(line.split_whitespace()))
    }

    #[track_caller]
    fn json(&self, caller: &str, line: &str) -> Value {
        json(&self.run(caller, &format!("{line} -o json")).expect_code(0))
    }

    /// The citation and the flags of a check or a record.
    #[track_caller]
    fn judged(&self, caller: &str, line: &str) -> Value {
        let ended = self.run(caller, &format!("{line} -o json"));
        assert!(!ended.stdout.is_empty(), "{line}: {}", ended.stderr);
        let printed = json(&ended);
        ended.expect_code(if printed["covered"] == false { 7 } else { 0 });

        let access = printed.get("access").unwrap_or(&printed["record"]["access_executed"]);
        json!([access["authorisation"]["index"], printed["flags"]])
    }

    #[track_caller]
    fn says(&self, caller: &str, line: &str, code: i32, text: &str) {
        let Ended { stdout, stderr, .. } = self.run(caller, line).expect_code(code);
        assert!(stdout.contains(text) || stderr.contains(text), "{line}:\n{stdout}{stderr}");
    }

    fn access_count(&self) -> usize {
        self.json("hefei", "record list --kind access_executed").as_array().unwrap().len()
    }
}

/// A day in the commands' time zone, counted from today.
fn day(offset: i64) -> String {
    let now = DateTime::from_timestamp_millis(now_ms().cast_signed()).unwrap();
    (now + TimeDelta::hours(8 + 24 * offset)).date_naive().to_string()
}

#[test]
fn both_sides_reports_match_and_a_repeated_command_writes_nothing() {
    let scene = Scene::start();
    scene.json("hefei", "authorisation grant --to bozhou --data-set vaccinations --purpose research");
    let record = format!("{RECORD} --purpose care --exchange 0123456789abcdef");

    for (caller, options) in [("bozhou", "--item 日期"), ("hefei", "--item date --consumer bozhou")] {
        let line = format!("{record} {options} --rows 3");
        assert_eq!(scene.judged(caller, &format!("{CHECK} --purpose care {options}")), json!([1, []]));
        scene.says(caller, &format!("{line} --dry-run"), 0, "dry run");
        assert_eq!(scene.judged(caller, &line), json!([1, []]));

        scene.says(caller, &line.replace("abcdef", "ABCDEF"), 7, "receipt get");
        scene.says(caller, &format!("{line} --as-typed"), 7, "receipt get");
        scene.says(caller, &format!("{record} {options} --rows 4"), 7, "record correct");
    }
    assert_eq!(scene.access_count(), 2);
    scene.says("hefei", "report reconcile -o json", 0, r#""matched": 1"#);

    scene.says("bozhou", &format!("{record} --rows 4 --as-typed"), 0, r#"rows "3", not "4""#);
    scene.says("bozhou", &format!("{RECORD} --exchange x --as-typed --dry-run"), 0, "no --purpose");

    let large = format!("{RECORD} --purpose care --rows 200 --exchange");
    assert_eq!(scene.judged("bozhou", &format!("{large} x --outcome failed")), json!([1, []]));
    assert_eq!(scene.judged("bozhou", &format!("{large} y")), json!([1, ["A09"]]));
}

#[test]
fn simultaneous_commands_write_one_report() {
    let scene = Scene::start();
    let line = format!("{RECORD} --purpose care --exchange one --rows 60");

    let commands = [(); 4].map(|()| {
        let mut command = scene.0.command_by(&scene.0.config(), "bozhou");
        command.args(line.split_whitespace()).spawn().unwrap()
    });
    let mut codes = commands.map(|command| command.wait_with_output().unwrap().status.code());
    codes.sort_unstable();

    assert_eq!(codes, [0, 7, 7, 7].map(Some));
    assert_eq!(scene.access_count(), 1);
}

#[test]
fn likely_mistakes_are_refused_but_every_fact_can_be_recorded() {
    let scene = Scene::start();
    scene.json("hefei", "authorisation grant --to bozhou --data-set vaccinations --purpose research");

    for (caller, options, code, text) in [
        ("bozhou", "--purpose crae", 2, "did you mean care?"),
        ("bozhou", "--purpose Care", 2, "did you mean care?"),
        ("bozhou", "--item dtae", 2, "did you mean date"),
        ("bozhou", "--purpose care --authorisation 2", 2, "grant 1 covers"),
        ("bozhou", "--authorisation 99", 2, "no grant 99"),
        ("bozhou", "--provider wuhu", 2, "--provider bureau:hefei"),
        ("bozhou", "--side provider", 6, "only hefei"),
        ("bozhou", "--at 2099-01-01", 2, "in the future"),
        ("bozhou", "--stale", 2, "only for commands that read"),
        ("wuhu", "--provider bozhou", 2, "did you mean --provider bureau:hefei?"),
        ("hefei", "", 2, "--consumer"),
        ("hefei", "--consumer bozou", 4, "did you mean bozhou"),
        ("hefei", "--consumer org:nobody", 4, "--unlisted"),
        ("wuhu", "--consumer bozhou", 6, "only hefei"),
        ("wuhu", "--consumer org:nobody --unlisted", 2, "--side"),
    ] {
        scene.says(caller, &format!("{RECORD} --exchange x {options}"), code, text);
    }
    scene.says("bozhou", "access record --data-set vacinations --exchange x", 4, "dataset:vaccinations");
    scene.says("bozhou", &format!("{CHECK} --purpose crae"), 7, "did you mean care?");
    assert_eq!(scene.access_count(), 0);

    for (caller, options, expected) in [
        ("bozhou", "one --purpose crae --as-typed", json!([2, ["A08"]])),
        ("bozhou", "two --purpose marketing", json!([2, ["A08"]])),
        ("bozhou", "three --authorisation none", json!([null, ["A01"]])),
        ("wuhu", "four", json!([null, ["A01"]])),
    ] {
        assert_eq!(scene.judged(caller, &format!("{RECORD} --exchange {options}")), expected, "{options}");
    }
}

#[test]
fn a_report_after_the_event_is_judged_at_the_time_of_the_access() {
    let scene = Scene::start();
    let record = format!("{RECORD} --purpose care --rows 1 --exchange");
    let today = day(0);

    let checked = scene.run("bozhou", &format!("{CHECK} --purpose care")).expect_code(0).stdout;
    let at = checked.lines().find_map(|line| line.strip_prefix("record time")).unwrap();
    scene.json("hefei", "authorisation revoke 1");

    scene.says("bozhou", &format!("{record} one"), 2, "stopped covering");
    assert_eq!(scene.judged("bozhou", &format!("{record} one {at}")), json!([1, []]));
    assert_eq!(
        scene.judged("hefei", &format!("{record} one --consumer bozhou --at {today}")),
        json!([1, []])
    );
    assert_eq!(scene.judged("bozhou", &format!("{record} two --as-typed")), json!([1, ["A03"]]));

    // Dated now, the second report would leave both without their other half.
    scene.says("wuhu", &format!("{record} old --at {}", day(-5)), 0, "T01: ");
    scene.says("hefei", &format!("{record} old --consumer wuhu"), 2, "is dated");
}

#[test]
fn a_check_of_a_future_day_says_whether_the_grant_would_cover_it() {
    let scene = Scene::start();
    let check = format!("{CHECK} --at {} --purpose", day(3));

    scene.says("bozhou", &format!("{check} care"), 7, "grant 1 would cover it");
    assert!(
        !scene.run("bozhou", &format!("{check} marketing")).expect_code(7).stdout.contains("would cover")
    );
}

#[test]
fn a_check_with_full_codes_finds_the_grant() {
    let scene = Scene::start();
    let check = "access check --data-set dataset:vaccinations --provider bureau:hefei --consumer bureau:bozhou \
                 --purpose care";

    for caller in ["hefei", "bozhou", "hefei/checker", "bozhou/reporter"] {
        assert_eq!(scene.judged(caller, check), json!([1, []]), "{caller}");
    }
    assert_eq!(scene.judged("hefei", &format!("{check} --authorisation none")), json!([null, ["A01"]]));
    assert_eq!(scene.judged("hefei", &check.replace("bureau:bozhou", "org:nobody")), json!([null, ["A01"]]));
}

#[test]
fn a_check_that_is_not_covered_exits_with_7() {
    let scene = Scene::start();
    let check = format!("{CHECK} --purpose care");
    scene.run("bozhou", &check).expect_code(0);

    scene.json("hefei", "authorisation revoke 1");
    scene.says("bozhou", &check, 7, "A03");
}

#[test]
fn full_names_serve_limited_certificates() {
    let scene = Scene::start();
    let check = format!("access check {IN_FULL}");

    for caller in ["bozhou", "hefei/checker", "bozhou/reporter"] {
        assert_eq!(scene.judged(caller, &format!("{check} --authorisation auto")), json!([1, []]));
    }
    assert_eq!(scene.judged("bozhou", &check.replace("dataset:", "")), json!([1, []]));
    scene.says("bozhou/checker", CHECK, 2, "give --provider");

    let record = format!("access record {IN_FULL} --rows 1 --exchange one");
    for caller in ["hefei/reporter", "bozhou/reporter"] {
        scene.says(caller, &record.replace("vacc", "vac"), 4, "--unlisted");
        scene.says(caller, &record.replace("care", "crae"), 2, "did you mean care?");
        assert_eq!(scene.judged(caller, &record), json!([1, []]));
        scene.says(caller, &record, 7, "recorded already");
    }
    scene.run("hefei/checker", &record.replace("one", "two")).expect_code(6);
}

#[test]
fn a_confidential_grant_names_the_provider_and_keeps_its_uses_confidential() {
    let scene = Scene::start();
    let appointment = json!({
        "occurred_at": {"from_ms": now_ms()},
        "bureau_updated": {"number": 3, "name": "Wuhu", "region": "gbt2260:340200", "roles": ["ROLE_SUPERVISOR"]},
    });
    for admin in ["hefei-admin", "bozhou-admin"] {
        scene.0.submit(admin, &appointment);
    }

    scene.json("hefei", "catalogue publish suspects --title Suspects --item date=日期 --confidential wuhu");
    scene
        .json("hefei", "authorisation grant --to bozhou --data-set suspects --item date --confidential wuhu");
    scene.run("bozhou", "catalogue show suspects").expect_code(4);

    let by_name = "access record --data-set suspects --exchange two --item 日期";
    scene.says("bozhou", by_name, 2, "names date");
    assert_eq!(scene.json("bozhou", &format!("{by_name} --as-typed"))["flags"], json!(["A06"]));

    let recorded = scene.json("bozhou", "access record --data-set suspects --exchange one --item date");
    assert_eq!(recorded["flags"], json!([]));
    assert_eq!(recorded["record"]["access_executed"]["provider"], "bureau:hefei");
    assert_eq!(recorded["record"]["supervisor"], 3);
    scene.says("bozhou", "access record --data-set suspects --exchange one", 7, "recorded already");
}

#[test]
fn a_bureau_is_not_flagged_for_leaving_out_its_department() {
    let scene = Scene::start();
    for party in ["hefei org:health", "bozhou org:clinic"] {
        let leaf = &scene.json("hefei-admin", &format!("party add {party}"))["leaf"];
        scene.run("bozhou-admin", &format!("proposal approve {leaf}")).expect_code(0);
    }
    scene.json("hefei", "catalogue publish births --title Births --provider health");
    let grant = &scene.json("hefei", "authorisation grant --to clinic --data-set births")["leaf"];

    let record = "access record --data-set births --provider hefei --exchange one";
    scene.says("bozhou", record, 2, "--consumer org:clinic");
    for caller in ["bozhou", "hefei"] {
        assert_eq!(scene.judged(caller, &format!("{record} --consumer clinic")), json!([grant, []]));
    }
}
