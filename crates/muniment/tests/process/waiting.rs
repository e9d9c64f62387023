//! What waits for a bureau, when it is due, and the commands that clear it.

use std::fs;
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpStream;
use std::process::{Command, Stdio};

use chrono::{DateTime, Datelike as _, Days, NaiveDate, Weekday};
use muniment_core::follow_up::{CaseGround, FindingType};
use muniment_core::{BureauNumber, UnixMillis};
use serde_json::{Value, json};

use crate::bureaus::{Bureaus, FOUNDERS, block, wait_until};
use crate::ledger::{Ledger, json, munimentd, now_ms};
use crate::licences::submit;
use crate::muniment::{Ended, ended};

const GUIDE: &str = include_str!("../../../../docs/sharing.md");

/// Runs a command whose arguments have no spaces, in Anhui's time zone.
fn run(ledger: &Ledger, bureau: &str, line: &str) -> Ended {
    ended(ledger.command(bureau).args(line.split_whitespace()).env("TZ", "CST-8"))
}

fn result(ledger: &Ledger, bureau: &str, line: &str) -> Value {
    json(&run(ledger, bureau, &format!("{line} -o json")).expect_code(0))
}

fn write(ledger: &Ledger, bureau: &str, line: &str) -> u64 {
    result(ledger, bureau, line)["leaf"].as_u64().unwrap()
}

#[track_caller]
fn refused(ledger: &Ledger, bureau: &str, line: &str, code: i32, expected: &str) {
    let error = run(ledger, bureau, line).expect_code(code).stderr;
    assert!(error.contains(expected), "{error}");
}

/// One value of each row that waits.
fn waiting(ledger: &Ledger, bureau: &str, key: &str) -> Value {
    result(ledger, bureau, "waiting").as_array().unwrap().iter().map(|row| row[key].clone()).collect()
}

fn fact(kind: &str, body: Value) -> Value {
    json!({"actor": {"system": "system:test"}, "occurred_at": {"from_ms": now_ms()}, kind: body})
}

fn accepted_day(row: &Value, offset_hours: i64) -> NaiveDate {
    let local_ms = row["accepted_at_ms"].as_i64().unwrap() + offset_hours * 3_600_000;
    DateTime::from_timestamp_millis(local_ms).unwrap().date_naive()
}

#[track_caller]
fn assert_due_in_weekdays(row: &Value, count: usize) {
    let mut weekdays =
        accepted_day(row, 8).iter_days().skip(1).filter(|day| day.weekday().number_from_monday() <= 5);
    assert_eq!(row["due_day"], weekdays.nth(count - 1).unwrap().to_string(), "{row}");
}

/// Adopts a calendar for each year that the days are in.
fn adopt(ledger: &Ledger, days: &[(&str, NaiveDate)]) {
    for of_year in days.chunk_by(|(_, one), (_, other)| one.year() == other.year()) {
        let options = Vec::from_iter(of_year.iter().map(|(option, day)| format!("{option} {day}"))).join(" ");
        let proposal =
            write(ledger, "hefei-admin", &format!("calendar propose {} {options}", of_year[0].1.year()));
        write(ledger, "bozhou-admin", &format!("proposal approve {proposal}"));
    }
}

#[test]
fn due_dates_are_right_across_a_holiday_week_with_a_working_saturday() {
    let ledger = &Ledger::start();
    write(ledger, "hefei", "catalogue publish roads --title Roads --sharing unconditional");
    write(ledger, "bozhou", "application submit --data-set roads --purpose care");

    let row = &result(ledger, "hefei", "waiting")[0];
    assert_due_in_weekdays(row, 1);
    assert!(run(ledger, "hefei", "waiting").stderr.contains("Monday to Friday"));

    let following = accepted_day(row, 8).iter_days().skip(1);
    let saturday = following.clone().skip(7).find(|day| day.weekday() == Weekday::Sat).unwrap();
    let holidays = following.take_while(|day| *day < saturday).map(|day| ("--holiday", day));
    adopt(ledger, &Vec::from_iter(holidays.chain([("--working", saturday)])));

    for (working_days, after_saturday) in [(1, 0), (2, 2), (10, 12)] {
        let row = &result(ledger, "hefei", &format!("waiting --unconditional-days {working_days}"))[0];
        assert_eq!(row["due_day"], (saturday + Days::new(after_saturday)).to_string());
        assert_eq!(row["calendars"][0]["version"], 1);
    }

    let sheet = run(ledger, "hefei", "waiting -o csv").expect_code(0).stdout;
    assert!(sheet.contains(&format!("{saturday},open,application,1,bozhou,")), "{sheet}");
    assert!(sheet.contains("the adopted calendar, version 1"), "{sheet}");
}

#[test]
fn days_are_local() {
    let ledger = &Ledger::start();
    let in_zone = |zone: &str| ended(ledger.command("hefei").args(["waiting", "-o", "json"]).env("TZ", zone));
    write(ledger, "hefei", "catalogue publish roads --title Roads --sharing unconditional");
    write(ledger, "bozhou", "application submit --data-set roads --purpose care");

    // A weekend would give both zones the same Monday.
    let week = accepted_day(&json(&in_zone("UTC"))[0], 0).iter_days().take(7);
    let weekend = week.filter(|day| day.weekday().number_from_monday() > 5);
    adopt(ledger, &Vec::from_iter(weekend.map(|day| ("--working", day))));

    for (zone, offset_hours) in [("EAST-12", 12), ("WEST12", -12)] {
        let row = &json(&in_zone(zone))[0];
        assert_eq!(row["due_day"], (accepted_day(row, offset_hours) + Days::new(1)).to_string());
    }
    assert!(in_zone("Asia/Shangai").expect_code(2).stderr.contains("TZ=Asia/Shangai"));
}

#[test]
fn only_an_adopted_calendar_counts() {
    let ledger = &Ledger::start();
    let propose = |day: &str| write(ledger, "hefei-admin", &format!("calendar propose 2026 --holiday {day}"));
    let holidays = || result(ledger, "wuhu", "calendar show 2026")["holidays"].clone();
    assert_eq!(result(ledger, "hefei", "waiting"), json!([]));

    // Two of three bureaus submit this one, but never at the same time.
    write(ledger, "hefei-admin", &format!("proposal withdraw {}", propose("04-01")));
    write(ledger, "wuhu-admin", "calendar propose 2026 --holiday 04-01");
    assert_eq!(holidays(), json!([]));

    write(ledger, "bozhou-admin", &format!("proposal approve {}", propose("01-01")));
    refused(ledger, "hefei-admin", "calendar propose 2026 --holiday 01-01", 7, "in force already");
    let second = propose("10-01");
    assert_eq!(holidays(), json!(["2026-01-01"]));

    write(ledger, "bozhou-admin", &format!("proposal approve {second}"));
    assert_eq!(holidays(), json!(["2026-10-01"]));
    assert_eq!(result(ledger, "bozhou", "calendar show 2026 --stale")["version"], 2);
}

#[test]
fn proposer_and_approver_see_the_days_that_a_new_version_changes() {
    let ledger = &Ledger::start();
    let first = write(ledger, "hefei-admin", "calendar propose 2026 --holiday 10月1日至7日 --working 10-10");
    write(ledger, "bozhou-admin", &format!("proposal approve {first}"));

    let proposed = run(ledger, "hefei-admin", "calendar propose 2026 --holiday 12-31 -o json").expect_code(0);
    let second = json(&proposed)["leaf"].take();
    let shown = run(ledger, "bozhou-admin", &format!("proposal show {second}")).expect_code(0);
    let approved = run(ledger, "bozhou-admin", &format!("proposal approve {second}")).expect_code(0);

    for notes in [proposed.stderr, shown.stderr, approved.stderr] {
        assert!(notes.contains("no longer off: 2026-10-01..2026-10-02, 2026-10-05..2026-10-07\n"), "{notes}");
        assert!(notes.contains("newly off: 2026-10-10, 2026-12-31\n"), "{notes}");
    }
    assert_eq!(run(ledger, "bozhou-admin", &format!("proposal show {first}")).expect_code(0).stderr, "");
}

#[test]
fn a_provider_cannot_move_a_due_date_by_updating_its_entry() {
    let ledger = &Ledger::start();
    let apply =
        |options: &str| write(ledger, "bozhou", &format!("application submit --data-set roads {options}"));
    write(ledger, "hefei", "catalogue publish roads --title Roads");
    write(ledger, "hefei", "catalogue publish births --title Births");
    let slow = apply("--purpose a");

    write(ledger, "hefei", "catalogue update roads --sharing unconditional");
    let mixed = apply("--purpose b --data-set births");
    let quick = apply("--purpose c");

    // A brief dossier has only the last two of these.
    for change in ["--sharing conditional", "--title Streets", "--title Lanes"] {
        write(ledger, "hefei", &format!("catalogue update roads {change}"));
    }

    assert_eq!(waiting(ledger, "hefei", "leaf"), json!([quick, slow, mixed]));
    let rows = result(ledger, "hefei", "waiting");
    for (position, days) in [1, 10, 10].into_iter().enumerate() {
        assert_due_in_weekdays(&rows[position], days);
    }

    let mut command = ledger.command("hefei");
    command.args(["waiting", "-o", "json"]).envs([("TZ", "CST-8"), ("MUNIMENT_CONDITIONAL_DAYS", "5")]);
    assert_due_in_weekdays(&json(&ended(&mut command))[1], 5);

    write(ledger, "hefei", &format!("application refuse {quick} --reason No"));
    assert_eq!(waiting(ledger, "hefei", "leaf"), json!([slow, mixed]));
    assert_eq!(waiting(ledger, "bozhou", "leaf"), json!([quick]));
    assert_eq!(waiting(ledger, "bozhou", "kind"), json!(["refusal"]));
}

#[test]
fn an_objection_waits_for_its_provider_and_cannot_set_the_deadline() {
    let ledger = &Ledger::start();
    write(ledger, "hefei", "catalogue publish roads --title Roads");
    write(ledger, "wuhu", "catalogue publish ports --title Ports");

    let raise = "objection raise --data-set roads --ground Gaps";
    refused(ledger, "bozhou", &format!("{raise} --due 2020-01-01"), 2, "has passed");
    let dated = write(ledger, "wuhu", &format!("{raise} --due 2099-06-30"));
    let plain = write(ledger, "bozhou", raise);
    refused(ledger, "bozhou", raise, 7, "still waits");

    let [backdated, foreign, about_leaf] = ["dataset:roads", "dataset:ports", ""].map(|data_set| {
        let body =
            json!({"provider": "bureau:hefei", "data_set": data_set, "target": {"index": 0}, "due_ms": 1000});
        ledger.submit("wuhu", &fact("objection_raised", body))["leaf"].clone()
    });

    assert_eq!(waiting(ledger, "hefei", "leaf"), json!([dated, plain, backdated, about_leaf, foreign]));
    for (line, days) in [("waiting", 10), ("waiting --objection-days 3", 3)] {
        let rows = result(ledger, "hefei", line);
        let (misaddressed, owed) = rows.as_array().unwrap().split_last().unwrap();

        assert_eq!(misaddressed["due_day"], Value::Null);
        for row in owed {
            assert_eq!(row["state"], "open");
            assert_due_in_weekdays(row, days);
        }
    }

    let what = waiting(ledger, "hefei", "what");
    assert_eq!(what[0], "dataset:roads: Gaps (wanted by 2099-06-30)");
    assert_eq!(what[1], "dataset:roads: Gaps");
    assert!(what[2].as_str().unwrap().contains("wanted by 1970"));
    assert_eq!(waiting(ledger, "hefei", "wanted_by_ms")[2], 1000);

    write(ledger, "hefei", &format!("objection answer {foreign} --outcome dismissed --text Misdirected"));

    let answer = &format!("objection answer {plain} --outcome partly-upheld --text Filled");
    refused(ledger, "bozhou", answer, 6, "only hefei");
    refused(ledger, "wuhu", answer, 4, "has no objection");
    write(ledger, "hefei", answer);
    refused(ledger, "hefei", answer, 7, "answered already");
    assert_eq!(waiting(ledger, "hefei", "leaf"), json!([dated, backdated, about_leaf]));

    write(ledger, "hefei", "catalogue publish beds --title Beds --provider org:clinic --unlisted");
    refused(ledger, "bozhou", "objection raise --data-set beds --ground Gaps", 7, "on no party list");
}

#[test]
fn objections_work_with_the_withheld_entries_of_rules_4() {
    let bureaus = Bureaus::bootstrap(&FOUNDERS, "--rules 4");
    let run = |bureau: &str, line: &str| bureaus.admin(bureau, &format!("TZ=CST-8 muniment {line} -o json"));
    let result = |bureau: &str, line: &str| json(&run(bureau, line).expect_code(0));
    result("hefei", "catalogue publish births --title Births");
    result("wuhu", "catalogue publish ports --title Ports");

    result("hefei", "authorisation grant --to bozhou --data-set births");
    result("wuhu", "application submit --data-set dataset:births --unlisted --purpose care");
    for bureau in ["bozhou", "wuhu"] {
        let raise = "objection raise --data-set dataset:births --ground Gaps";
        let mistaken = run(bureau, &format!("{raise} --provider wuhu")).expect_code(2);
        assert!(mistaken.stderr.contains("--provider hefei"), "{}", mistaken.stderr);
        assert_eq!(result(bureau, raise)["record"]["objection_raised"]["provider"], "bureau:hefei");
    }

    let raise = "objection raise --data-set dataset:ports --ground Gaps";
    assert!(run("bozhou", raise).expect_code(4).stderr.contains("--unlisted"));
    assert!(run("bozhou", &format!("{raise} --unlisted")).expect_code(2).stderr.contains("--provider"));
    let foreign = result("bozhou", &format!("{raise} --unlisted --provider hefei"))["leaf"].take();
    submit(
        &bureaus,
        "wuhu",
        json!({"objection_raised": {"provider": "bureau:hefei", "target": {"index": 0}}}),
    );

    let rows = result("hefei", "waiting");
    let (undated, dated) = rows.as_array().unwrap().split_last().unwrap();
    assert_eq!(dated.len(), 4, "the application and three objections");
    for row in dated {
        assert_due_in_weekdays(row, 10);
    }

    assert_eq!(undated["leaf"], foreign);
    assert_eq!(undated["due_day"], Value::Null);
    assert!(undated["what"].as_str().unwrap().contains("answerable only after the upgrade"));

    let answer = run("hefei", &format!("objection answer {foreign} --outcome dismissed --text Misdirected"));
    assert!(answer.stderr.contains("a data set of another bureau"), "{}", answer.stderr);
}

#[test]
fn an_objection_finds_the_provider_of_a_shared_title_or_a_confidential_entry() {
    let ledger = &Ledger::start();
    write(ledger, "hefei", "catalogue publish streets --title Roads");
    write(ledger, "wuhu", "catalogue publish lanes --title Roads");

    let raise = |options: &str| format!("objection raise --ground Gaps --data-set {options}");
    let record = |options: &str| result(ledger, "bozhou", &raise(options))["record"].take();
    refused(ledger, "bozhou", &raise("Roads"), 2, "ambiguous");
    refused(ledger, "bozhou", &raise("streets --provider wuhu"), 2, "provided by hefei");
    assert_eq!(record("Roads --provider wuhu")["objection_raised"]["data_set"], "dataset:lanes");

    let wuhu = json!({"number": 3, "name": "Wuhu", "region": "gbt2260:340200", "roles": ["ROLE_SUPERVISOR"]});
    for context in ["hefei-admin", "bozhou-admin"] {
        ledger.submit(context, &fact("bureau_updated", wuhu.clone()));
    }
    write(ledger, "hefei", "catalogue publish births --title Births --confidential wuhu");
    write(ledger, "hefei", "authorisation grant --to bozhou --data-set births --confidential wuhu");

    let confidential = record("births");
    assert_eq!(confidential["objection_raised"]["provider"], "bureau:hefei");
    assert_eq!(confidential["supervisor"], 3);
    assert_eq!(record("streets --confidential wuhu")["supervisor"], 3);

    let objection = write(ledger, "bozhou", "objection raise --data-set births --ground late");
    let answer =
        write(ledger, "hefei", &format!("objection answer {objection} --outcome dismissed --text 已核实"));
    assert!(run(ledger, "bozhou", &format!("record get {answer} -o json")).stdout.contains("已核实"));

    // Hefei cannot read this application, because it does not own the provider's name.
    write(ledger, "hefei", "catalogue publish lab --title Lab --provider org:lab --unlisted");
    write(ledger, "bozhou", "application submit --data-set lab --purpose care --confidential wuhu");
    let owed = result(ledger, "wuhu", "waiting --bureau hefei");
    assert!(owed.as_array().unwrap().iter().all(|row| row["kind"] == "objection"), "{owed}");
}

#[test]
fn naming_one_data_set_does_not_recall_several() {
    let ledger = &Ledger::start();
    write(ledger, "hefei", "catalogue publish roads --title Roads");
    write(ledger, "hefei", "catalogue publish births --title Births");
    let grant = write(ledger, "hefei", "authorisation grant --to bozhou --data-set roads --data-set births");

    let issue = "recall issue --due 2099-06-30 --reason Ended";
    refused(ledger, "hefei", &format!("{issue} --data-set roads"), 2, "several data sets");
    write(ledger, "hefei", &format!("{issue} {grant}"));
}

#[test]
fn a_recall_waits_until_the_right_bureau_confirms_it() {
    let ledger = &Ledger::start();
    write(ledger, "hefei", "catalogue publish roads --title Roads");
    let grant = write(ledger, "hefei", "authorisation grant --to bozhou --data-set roads");
    write(ledger, "hefei", "authorisation grant --to org:firm --unlisted --data-set roads");

    let issue = &format!("recall issue {grant} --due 2099-06-30 --reason Ended");
    refused(ledger, "bozhou", issue, 6, "only hefei");
    let recall = write(ledger, "hefei", issue);
    refused(ledger, "hefei", issue, 7, "still waits");
    let outside = write(ledger, "hefei", "recall issue --to org:firm --due 2099-06-30 --reason Ended");

    assert_eq!(waiting(ledger, "bozhou", "leaf"), json!([recall, grant]));
    assert_eq!(waiting(ledger, "hefei", "leaf"), json!([outside]));

    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("销毁.pdf");
    let salt = dir.path().join("销毁.pdf.salt");
    let confirm = |leaf: u64| format!("recall confirm {leaf} --evidence {}", file.display());

    refused(ledger, "bozhou", &confirm(recall), 2, "销毁.pdf");
    fs::write(&file, "").unwrap();
    refused(ledger, "bozhou", &confirm(recall), 2, "empty");
    fs::write(&file, b"\xff\0\r\n").unwrap();
    refused(ledger, "hefei", &confirm(recall), 6, "only bozhou");
    result(ledger, "bozhou", &format!("{} --dry-run", confirm(recall)));
    assert!(!salt.exists());

    fs::write(&salt, "notes").unwrap();
    refused(ledger, "bozhou", &confirm(recall), 2, "no salt");
    fs::remove_file(&salt).unwrap();

    let digest = |bureau: &str, leaf: u64| {
        result(ledger, bureau, &confirm(leaf))
            .pointer("/record/data_destroyed/certificate_digest")
            .unwrap()
            .clone()
    };
    assert_eq!(digest("bozhou", recall), digest("hefei", outside), "the saved salt is used again");
    refused(ledger, "bozhou", &confirm(recall), 7, "confirmed already");

    assert_eq!(waiting(ledger, "bozhou", "leaf"), json!([grant]));
    assert_eq!(waiting(ledger, "hefei", "leaf"), json!([]));
}

#[test]
fn the_holder_and_its_watcher_learn_of_changes_to_a_grant() {
    let ledger = &Ledger::start();
    write(ledger, "hefei", "catalogue publish roads --title Roads");
    write(ledger, "hefei", "authorisation grant --to bozhou --data-set roads");
    write(ledger, "hefei", "authorisation suspend --to bozhou --at 2099-01-01");
    assert_eq!(waiting(ledger, "bozhou", "state"), json!(["recent", "scheduled"]));

    // The suspension will never take effect.
    write(ledger, "hefei", "authorisation revoke --to bozhou");
    assert_eq!(waiting(ledger, "bozhou", "action"), json!(["granted", "revoked"]));
    write(ledger, "hefei", "recall issue --to bozhou --due 2099-06-30 --reason Ended");
    assert_eq!(waiting(ledger, "wuhu", "leaf"), json!([]));

    let page = watched(ledger, "CST-8");
    for expected in [
        "muniment_waiting_open{concerns=\"bozhou\",kind=\"recall\"} 1\n",
        "muniment_waiting_grant_changes{concerns=\"bozhou\",action=\"revoked\"} 1\n",
        "utc_offset=\"+08:00\"} 0\n",
    ] {
        assert!(page.contains(expected), "{expected}{page}");
    }

    let page = watched(ledger, "Asia/Shangai");
    assert!(page.ends_with("waiting_last_success_timestamp_seconds{concerns=\"bozhou\"} 0\n"), "{page}");
}

#[test]
fn the_holder_and_its_watcher_learn_what_else_makes_a_grant_unusable() {
    let ledger = &Ledger::start();
    let risks = || {
        let rows = result(ledger, "bozhou", "waiting");
        let at_risk = rows.as_array().unwrap().iter().filter(|row| row["state"] == "at risk");
        at_risk.map(|row| row["risk"].clone()).collect::<Value>()
    };
    let read = |exchange: &str, rows: u64| {
        write(
            ledger,
            "bozhou",
            &format!("access record --data-set roads --exchange {exchange} --rows {rows}"),
        );
    };

    write(ledger, "hefei", "catalogue publish roads --title Roads");
    write(ledger, "hefei", "authorisation grant --to bozhou --data-set roads");
    read("before", 700);

    let warnings = |line: &str| result(ledger, "hefei", line)["warnings"].to_string();
    assert!(warnings("authorisation amend --to bozhou --quota 20").contains("counting restarts"));
    assert!(!warnings("authorisation amend --to bozhou --quota 10").contains("counting restarts"));

    for (exchange, rows, expected) in
        [("a", 7, json!([])), ("b", 1, json!(["quota_low"])), ("c", 2, json!(["quota_spent"]))]
    {
        read(exchange, rows);
        assert_eq!(risks(), expected);
    }

    let soon = DateTime::from_timestamp_millis(now_ms().cast_signed()).unwrap().date_naive() + Days::new(20);
    write(ledger, "hefei", &format!("authorisation amend --to bozhou --quota 100 --until {soon}"));
    write(ledger, "hefei", "catalogue withdraw roads");
    assert_eq!(risks(), json!(["not_shared", "ending"]));

    let table = run(ledger, "bozhou", "waiting").expect_code(0).stdout;
    assert!(table.contains(&format!("dataset:roads: it lasts only until {soon}")), "{table}");
    let page = watched(ledger, "CST-8");
    assert!(page.contains("grants_at_risk{concerns=\"bozhou\",risk=\"not_shared\"} 1\n"), "{page}");

    write(ledger, "hefei", "authorisation revoke --to bozhou");
    assert_eq!(risks(), json!([]));
}

#[test]
fn a_supervisor_sees_what_other_bureaus_owe_and_what_they_answered_late() {
    let ledger = &supervised();
    write(ledger, "hefei", "catalogue publish roads --title Roads");
    write(ledger, "bozhou", "application submit --data-set roads --purpose prompt");
    let grant = write(ledger, "hefei", "application approve --applicant bozhou");
    write(ledger, "bozhou", "application submit --data-set roads --purpose care");
    write(ledger, "bozhou", "objection raise --data-set roads --ground Gaps");
    write(ledger, "hefei", "recall issue --to bozhou --due 2099-06-30 --reason Ended");

    let [_, answered, closed] = ["a", "b", "c"].map(|text| {
        let ground = CaseGround {
            bureau: BureauNumber(2),
            kind: FindingType::OutsideGrant,
            answer_by: UnixMillis(now_ms() - 1_000),
            text: text.to_owned(),
        };
        let opened = json!({"leaves": [grant], "ground": ground.to_string()});
        ledger.submit("wuhu", &fact("case_opened", opened))["leaf"].clone()
    });
    let before_replies = muniment_io::utc(UnixMillis(now_ms() + 1));
    result(ledger, "bozhou", &format!("finding deny {answered} --text No"));
    result(ledger, "wuhu", &format!("case close {closed} --outcome dismissed --text Dropped"));

    let listed = |options: &str| {
        let rows = result(ledger, "wuhu", &format!("waiting {options}"));
        let words =
            |row: &Value| ["owed_by", "kind", "state"].map(|key| row[key].as_str().unwrap()).join(" ");
        Vec::from_iter(rows.as_array().unwrap().iter().map(words))
    };
    let cases = ["bozhou case overdue", "bozhou case answered late", "bozhou case never answered"];
    let of_hefei = ["hefei application open", "hefei objection open"];

    assert_eq!(listed("--all"), [&cases[..], &of_hefei, &["bozhou recall open"]].concat());
    assert_eq!(listed("--bureau hefei"), of_hefei);
    assert_eq!(listed("--bureau bozhou --since 2099-01"), ["bozhou case overdue", "bozhou recall open"]);
    assert_eq!(listed(&format!("--bureau bozhou --until {before_replies}"))[..3], ["bozhou case overdue"; 3]);
    assert!(listed("").is_empty());

    let sheet = run(ledger, "wuhu", "waiting --all -o csv").expect_code(0).stdout;
    assert!(sheet.contains("owed_by,ended,due,state,") && sheet.contains(",answered late,case,"), "{sheet}");
}

/// A ledger that Wuhu supervises.
fn supervised() -> Ledger {
    let ledger = Ledger::start();
    let wuhu = json!({"number": 3, "name": "Wuhu", "region": "gbt2260:340200", "roles": ["ROLE_SUPERVISOR"]});

    for context in ["hefei-admin", "bozhou-admin"] {
        ledger.submit(context, &fact("bureau_updated", wuhu.clone()));
    }
    ledger
}

fn submit_fact(ledger: &Ledger, bureau: &str, kind: &str, body: Value) -> u64 {
    ledger.submit(bureau, &fact(kind, body))["leaf"].as_u64().unwrap()
}

fn assign_to_hefei(ledger: &Ledger, name: &str) {
    let proposal = write(ledger, "hefei-admin", &format!("party add hefei {name}"));
    write(ledger, "wuhu-admin", &format!("proposal approve {proposal}"));
}

/// Only these replies of Hefei's can become overdue, in its own list and in the supervisor's.
#[track_caller]
fn assert_deadlines(ledger: &Ledger, expected: &[u64]) {
    for (reader, line) in [("hefei", "waiting"), ("wuhu", "waiting --bureau hefei")] {
        let rows = result(ledger, reader, line);
        let dated = rows.as_array().unwrap().iter().filter(|row| !row["due_day"].is_null());

        let mut leaves = Vec::from_iter(dated.map(|row| row["leaf"].as_u64().unwrap()));
        leaves.sort_unstable();
        assert_eq!(leaves, expected, "{reader}: {rows}");
    }
}

#[test]
fn a_recall_has_a_deadline_only_if_the_grantee_asked_for_the_data_or_reported_getting_it() {
    let ledger = &supervised();
    let grant = |code: &str| {
        write(ledger, "bozhou", &format!("catalogue publish {code} --title {code}"));
        write(ledger, "bozhou", &format!("authorisation grant --to hefei --data-set {code}"))
    };
    let recall = |grant: u64| {
        write(ledger, "bozhou", &format!("recall issue {grant} --due 2099-06-30 --reason Ended"))
    };

    let transfer = |code: &str, grant: Option<u64>| {
        json!({
            "exchange": code, "provider": "bureau:bozhou", "consumer": "bureau:hefei",
            "data_set": format!("dataset:{code}"), "authorisation": grant.map(|index| json!({"index": index})),
        })
    };
    let digest = "AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQE=";
    let deliver = |code: &str, grant: u64| {
        let mut body = transfer(code, Some(grant));
        body["digest"] = json!(digest);
        submit_fact(ledger, "bozhou", "data_delivered", body);
    };
    let access = |bureau: &str, mut body: Value, outcome: &str| {
        body["side"] = json!(if bureau == "hefei" { "SIDE_CONSUMER" } else { "SIDE_PROVIDER" });
        body["outcome"] = json!(outcome);
        submit_fact(ledger, bureau, "access_executed", body);
    };

    let [unused, claimed, refused, used_later] = ["unused", "claimed", "refused", "later"].map(grant);
    access("bozhou", transfer("claimed", Some(claimed)), "OUTCOME_SUCCEEDED");
    deliver("claimed", claimed);
    access("hefei", transfer("refused", Some(refused)), "OUTCOME_REFUSED");

    let [used, uncited, delivered] = ["used", "uncited", "delivered"].map(grant);
    access("hefei", transfer("used", Some(used)), "OUTCOME_SUCCEEDED");
    access("hefei", transfer("uncited", None), "OUTCOME_SUCCEEDED");
    access("bozhou", transfer("uncited", Some(uncited)), "OUTCOME_SUCCEEDED");
    deliver("delivered", delivered);
    let acknowledged = json!({"exchange": "delivered", "provider": "bureau:bozhou", "consumer": "bureau:hefei", "digest": digest});
    submit_fact(ledger, "hefei", "delivery_acknowledged", acknowledged);

    // The grantor files real exchanges under a grant that they were not about.
    for code in ["used", "uncited"] {
        deliver(code, claimed);
    }

    write(ledger, "bozhou", "catalogue publish asked --title Asked");
    write(ledger, "hefei", "application submit --data-set asked --purpose care");
    let asked = write(ledger, "bozhou", "application approve --applicant hefei");

    // The grantor applies itself, in a name that Hefei gets later.
    let application = json!({
        "applicant": "org:clinic", "data_sets": ["dataset:asked"], "purposes": ["care"], "period": {"from_ms": 1},
    });
    let application = submit_fact(ledger, "bozhou", "sharing_applied", application);
    let feigned = write(ledger, "bozhou", &format!("application approve {application}"));
    assign_to_hefei(ledger, "org:clinic");

    let undated = [unused, claimed, refused, used_later, feigned].map(recall);
    let owed = [used, uncited, delivered, asked].map(recall);
    access("hefei", transfer("later", Some(used_later)), "OUTCOME_SUCCEEDED");

    assert_deadlines(ledger, &owed);
    let listed = waiting(ledger, "hefei", "leaf");
    assert!(undated.iter().all(|leaf| listed.as_array().unwrap().contains(&json!(leaf))), "{listed}");
}

#[test]
fn an_objection_has_a_deadline_only_if_its_addressee_provided_the_data() {
    let ledger = &supervised();
    let object = |provider: &str, data_set: &str, target: Option<u64>| {
        let target = target.map(|index| json!({"index": index}));
        let body = json!({"provider": provider, "data_set": data_set, "target": target});
        submit_fact(ledger, "bozhou", "objection_raised", body)
    };

    let own_entry = write(ledger, "hefei", "catalogue publish roads --title Roads");
    write(ledger, "hefei", "catalogue publish lab --title Lab --provider org:lab --unlisted");
    let foreign_entry = write(ledger, "bozhou", "catalogue publish ports --title Ports");
    write(ledger, "bozhou", "catalogue publish planted --title Planted --provider org:lab --unlisted");
    write(ledger, "bozhou", "authorisation grant --to hefei --data-set ports");
    let own_use = write(ledger, "hefei", "access record --data-set ports --exchange a");

    for data_set in ["dataset:ports", "dataset:invented", "dataset:future", "dataset:planted"] {
        object("bureau:hefei", data_set, None);
    }
    for target in [foreign_entry, own_use, 1_000_000] {
        object("bureau:hefei", "", Some(target));
    }
    object("org:lab", "dataset:lab", None);

    write(ledger, "hefei", "catalogue publish future --title Future");
    assign_to_hefei(ledger, "org:lab");

    let owed = [
        object("bureau:hefei", "dataset:roads", None),
        object("bureau:hefei", "", Some(own_entry)),
        object("org:lab", "dataset:lab", None),
    ];
    assert_deadlines(ledger, &owed);
}

#[test]
fn an_application_has_a_deadline_only_if_its_addressee_could_decide_it() {
    let ledger = &supervised();
    let apply = |data_sets: &[&str]| {
        let body = json!({"applicant": "bureau:bozhou", "data_sets": data_sets, "purposes": ["care"], "period": {"from_ms": 1}});
        submit_fact(ledger, "bozhou", "sharing_applied", body)
    };

    write(ledger, "hefei", "catalogue publish lab --title Lab --provider org:lab --unlisted");
    write(ledger, "bozhou", "catalogue publish planted --title Planted --provider org:lab --unlisted");
    let honest = apply(&["dataset:lab"]);
    apply(&["dataset:planted"]);

    // The rules let neither publisher decide this one.
    let mixed = apply(&["dataset:lab", "dataset:planted"]);
    let refusal = run(ledger, "hefei", &format!("application refuse {mixed} --reason No"));
    assert!(refusal.stderr.contains("provides through another bureau"), "{}", refusal.stderr);
    assert_deadlines(ledger, &[honest]);
    assert_eq!(waiting(ledger, "hefei", "leaf"), json!([honest]));

    assign_to_hefei(ledger, "org:lab");
    assert_deadlines(ledger, &[honest, apply(&["dataset:planted"])]);
}

/// The metrics of Bozhou's watcher, once it has read the findings.
fn watched(ledger: &Ledger, zone: &str) -> String {
    let mut command = ledger.command("bozhou");
    command.args(["finding", "watch", "--metrics", "127.0.0.1:0"]).env("TZ", zone);
    let mut watcher = command.stdout(Stdio::piped()).spawn().unwrap();
    let line = BufReader::new(watcher.stdout.take().unwrap()).lines().next().unwrap().unwrap();

    let mut page = String::new();
    wait_until("the first poll", || {
        let mut stream = TcpStream::connect(line.strip_prefix("metrics ").unwrap()).unwrap();
        stream.write_all(b"GET /metrics HTTP/1.0\r\n\r\n").unwrap();
        page = std::io::read_to_string(stream).unwrap();
        page.contains("muniment_cases_open")
    });

    watcher.kill().unwrap();
    watcher.wait().unwrap();
    page
}

#[test]
fn the_guide_runs_in_order() {
    let ledger = Ledger::start();
    let dir = tempfile::tempdir().unwrap();
    let path = format!("{}:{}", munimentd().parent().unwrap().display(), std::env::var("PATH").unwrap());

    let mut number = String::new();
    let labels = ["waiting", "propose", "approve", "raise", "answer", "issue", "confirm", "check"];
    let [listed, _, approved, _, answered, _, _, checked] = labels.map(|label| {
        let mut shell = Command::new("/bin/sh");
        shell.args(["-ec", block(GUIDE, label)]).current_dir(&dir);
        shell.env("PATH", &path).env("MUNIMENT_CONFIG", ledger.config()).env("NUMBER", &number);

        let output = ended(&mut shell).expect_code(0).stdout;
        number = output.lines().next().unwrap().rsplit(' ').next().unwrap().to_owned();
        output
    });
    let (_, section) = GUIDE.split_once("\n## What waits for me\n").unwrap();
    assert_eq!(section.matches("```sh").count(), labels.len());

    assert!(listed.contains("muniment application show 1, then approve or refuse"), "{listed}");
    assert_eq!(approved.matches("2026-10-01..2026-10-07\n").count(), 2, "{approved}");
    assert_eq!(answered.matches("May is loaded now").count(), 2, "{answered}");

    let (computed, recorded) = checked.split_once('\n').unwrap();
    assert!(recorded.contains(&format!("\"{computed}\"")), "{checked}");
}
