//! Reports among real bureaus: who is blamed, what a party can see, and which records a period reads.

use std::fs;
use std::io::Read as _;

use serde_json::{Value, json};

use crate::inputs::{public_data, synthetic};
use crate::ledger::{Ledger, json, now_ms};
use crate::muniment::ended;
use crate::queries::{audited, report, run};

const DAY_MS: u64 = 86_400_000;
/// 2026-03-10T00:00:00Z.
const TENTH: u64 = 1_773_100_800_000;

fn reconcile(ledger: &Ledger, context: &str, options: &str) -> Value {
    json(&run(ledger, context, &format!("report reconcile -o json{options}")).expect_code(0))
}

/// The counts that are not 0.
fn counts(found: &Value) -> Value {
    found["counts"].as_object().unwrap().clone().into_iter().filter(|(_, count)| *count != 0).collect()
}

/// Some counts of each bureau, in the order of the JSON.
fn by_bureau(totals: &Value, counts: &[&str]) -> Value {
    let row = |it: &Value| -> Value { ["name"].iter().chain(counts).map(|name| it[name].clone()).collect() };
    totals["bureaus"].as_array().unwrap().iter().map(row).collect()
}

#[test]
fn the_totals_name_the_bureau_whose_x_road_rows_are_missing() {
    let Some(file) = public_data("xroad_opmon_records.jsonl.gz") else { return };
    let mut text = String::new();
    flate2::read::GzDecoder::new(fs::File::open(file).unwrap()).read_to_string(&mut text).unwrap();
    check_x_road(text.lines().map(|line| serde_json::from_str(line).unwrap()).collect());
}

#[test]
fn the_totals_name_the_bureau_whose_synthetic_x_road_rows_are_missing() {
    let text = fs::read_to_string(synthetic("xroad-opmon.jsonl")).unwrap();
    let row = |number: u64| {
        let mut row: Value =
            serde_json::from_str(text.lines().nth(usize::from(number % 2 == 1)).unwrap()).unwrap();
        row["xRequestId"] = format!("request-{}", number / 2).into();
        row["requestInTs"] = (TENTH + number * 500).into();
        row
    };
    check_x_road((0..200).map(row).collect());
}

#[test]
fn x_road_halves_that_were_imported_under_different_ids_are_not_missing() {
    let (ledger, text) = (audited(), fs::read_to_string(synthetic("xroad-opmon.jsonl")).unwrap());
    for (bureau, line) in ["bozhou", "hefei"].into_iter().zip(text.lines()) {
        let row = |number: u64| {
            let mut row: Value = serde_json::from_str(line).unwrap();
            row["requestInTs"] = (TENTH + number * 500).into();
            row["messageId"] = format!("message-{number}").into();
            row["xRequestId"] = format!("request-{number}").into();
            // Release 0.2.0 made the same record of a row as today's mapping does without this field.
            row.as_object_mut().unwrap().retain(|name, _| bureau == "hefei" || name != "xRequestId");
            format!("{row}\n")
        };
        let rows: String = (u64::from(bureau == "bozhou")..30).map(row).collect();
        fs::write(ledger.dir.join(bureau).join("rows"), rows).unwrap();
        run(&ledger, bureau, &format!("record import {bureau}/rows --mapping xroad-opmon")).expect_code(0);
    }
    let found = reconcile(&ledger, "auditor", "");
    assert_eq!(counts(&found), json!({"ambiguous": 29, "one_sided": 1}));
    assert_eq!(by_bureau(&found["totals"], &["missing"]), json!([["bozhou", 1], ["hefei", 0]]));
}

/// Hefei imports the producers' rows. Bozhou imports the clients', without 46 and with one that failed.
fn check_x_road(rows: Vec<Value>) {
    let (mut clients, producers): (Vec<_>, Vec<_>) =
        rows.into_iter().partition(|row| row["securityServerType"] == "Client");
    clients.drain(10..56);
    clients.iter_mut().rfind(|row| row["succeeded"] == true).unwrap()["succeeded"] = false.into();
    let (ledger, all) = (audited(), producers.len());
    for (bureau, rows) in [("hefei", producers), ("bozhou", clients)] {
        fs::write(
            ledger.dir.join(bureau).join("rows"),
            rows.iter().map(|row| row.to_string() + "\n").collect::<String>(),
        )
        .unwrap();
        run(&ledger, bureau, &format!("record import {bureau}/rows --mapping xroad-opmon")).expect_code(0);
    }
    let check = |context: &str, inferred: bool| {
        let found = reconcile(&ledger, context, "");
        assert_eq!(counts(&found), json!({"matched": all - 47, "mismatched": 1, "one_sided": 46}));
        let expected = json!([["bozhou", 46, 1, all - 46, all], ["hefei", 0, 1, all, all]]);
        assert_eq!(by_bureau(&found["totals"], &["missing", "mismatched", "records", "exchanges"]), expected);
        let one_sided =
            found["exchanges"].as_array().unwrap().iter().find(|it| it["status"] == "one_sided").unwrap();
        assert_eq!(
            (&one_sided["missing"]["inferred"], &one_sided["reports"][0]["unattributed"]),
            (&json!(inferred), &json!(inferred))
        );
        let mismatched =
            found["exchanges"].as_array().unwrap().iter().find(|it| it["status"] == "mismatched").unwrap();
        assert_eq!(
            mismatched["differences"],
            json!([{"field": "outcome", "provider": "succeeded", "consumer": "failed"}])
        );
        for group in ["data_sets", "consumers"] {
            let missing =
                found["totals"][group].as_array().unwrap().iter().map(|it| it["missing"].as_u64().unwrap());
            assert_eq!(missing.sum::<u64>(), 46, "{group}");
        }
        let stderr = run(&ledger, context, "report reconcile").expect_code(0).stderr;
        assert!(stderr.contains("\n46 single reports lack no half yet"), "{stderr}");
        assert!(!stderr.contains("differs concerning"), "a served call can fail for its client: {stderr}");
    };
    check("auditor", true);
    assert_eq!(counts(&reconcile(&ledger, "hefei", "")), json!({"cannot_tell": all}));
    let stderr = run(&ledger, "hefei", "report reconcile").expect_code(0).stderr;
    assert!(
        stderr.contains(&format!(
            "the other half of {all} exchanges may be among the records that are withheld"
        )),
        "{stderr}"
    );

    for (bureau, name) in [("hefei", "xroad:DEV/ORG/1234567-8"), ("bozhou", "xroad:DEV/ORG/1234567-8/*")] {
        for admin in ["hefei-admin", "bozhou-admin"] {
            run(&ledger, admin, &format!("party add {bureau} {name}")).expect_code(0);
        }
    }
    check("hefei", false);
}

#[test]
fn a_third_bureau_neither_frames_nor_confirms_a_side_and_a_correction_settles_a_mismatch() {
    let (ledger, at) = (audited(), TENTH);
    report(&ledger, "hefei", ("framed", at), &json!({"rows": 9_000}));
    for (id, rows) in [("framed", 1), ("framed", 9_000)] {
        report(&ledger, "auditor", (id, at + rows), &json!({"rows": rows}));
    }
    let wrong = report(&ledger, "hefei", ("corrected", at + DAY_MS), &json!({"rows": 50}));
    report(&ledger, "bozhou", ("corrected", at + DAY_MS), &json!({"rows": 5}));
    let correction = json!({"target": {"index": wrong}, "field": "rows", "value": "5"});
    let record = json!({"actor": {"system": "system:t"}, "occurred_at": {"from_ms": now_ms()}, "corrected": correction});
    let leaf = ledger.submit("hefei", &record)["leaf"].clone();
    for context in ["auditor", "bozhou"] {
        let found = reconcile(&ledger, context, "");
        assert_eq!(counts(&found), json!({"matched": 1, "one_sided": 1, "third_party": 2}), "{context}");
        let expected = json!([["bozhou", 1, 1, 0], ["hefei", 0, 2, 0], ["wuhu", 0, 0, 2]]);
        assert_eq!(by_bureau(&found["totals"], &["missing", "late", "third_party"]), expected);
    }
    let mut command = ledger.command("auditor");
    let table = ended(command.args(["report", "reconcile"]).env("TZ", "CST-8")).expect_code(0).stdout;
    for expected in [
        "one-sided    2026-03-10 08:00:00 +08:00",
        "outside-grant concerning bozhou, in hefei's record: open",
        " by wuhu",
        "bureau:bozhou belongs to bozhou",
        &format!("leaf {leaf} corrects rows of leaf {wrong} from 50 to 5"),
    ] {
        assert!(table.contains(expected), "{expected:?} is not in:\n{table}");
    }
    let listed = run(&ledger, "auditor", "report reconcile --involving wuhu -o csv").expect_code(0).stdout;
    assert_eq!(listed.lines().skip(1).map(|line| &line[..11]).collect::<Vec<_>>(), ["third-party"; 2]);

    let periods = "--before 2026-03-10..2026-03-11 --after 2026-03-11..2026-03-12";
    let rows = run(&ledger, "auditor", &format!("report effectiveness {periods} --by bureau -o csv"))
        .expect_code(0)
        .stdout;
    assert!(rows.contains("bureau,period,exchanges,records,missing,late,"), "{rows}");
    assert!(rows.contains("\nbozhou,before,1,0,1,0,") && rows.contains("\nbozhou,after,1,1,0,1,"), "{rows}");
    let found =
        json(&run(&ledger, "auditor", &format!("report effectiveness {periods} -o json")).expect_code(0));
    let (figures, day) = (&found["after"]["figures"], &found["before"]["days"][0]);
    assert_eq!((&figures["A01"], &figures["A01_exchanges"]), (&json!(2), &json!(1)));
    assert_eq!(
        (&day["day"], &by_bureau(day, &["missing"])[0]),
        (&json!("2026-03-10"), &json!(["bozhou", 1]))
    );
}

#[test]
fn a_period_has_each_exchange_that_begins_in_it_and_finds_the_other_half_outside() {
    let ledger = audited();
    let submit = |bureau: &str, kind: &str, time: Value, more: Value| {
        let mut body = json!({"provider": "bureau:hefei", "consumer": "bureau:bozhou"});
        body.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        ledger.submit(
            bureau,
            &json!({"actor": {"system": "system:t"}, "historic": true, "occurred_at": time, kind: body}),
        );
    };
    for day in 0..3 {
        for bureau in ["hefei", "bozhou"] {
            report(&ledger, bureau, ("reused", TENTH - DAY_MS + day * DAY_MS + 9), &json!({"rows": 1 + day}));
        }
    }
    report(&ledger, "hefei", ("midnight", TENTH - 1), &json!({}));
    report(&ledger, "bozhou", ("midnight", TENTH), &json!({}));
    let (file, later) = (json!({"exchange": "file", "data_set": "dataset:a"}), TENTH + 20 * DAY_MS);
    submit("hefei", "data_delivered", json!({"from_ms": TENTH}), file);
    let digest = "AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQE=";
    submit(
        "bozhou",
        "delivery_acknowledged",
        json!({"from_ms": later}),
        json!({"exchange": "file", "digest": digest}),
    );
    let month = json!({"side": "SIDE_PROVIDER", "exchange": "month", "data_set": "dataset:a"});
    submit("hefei", "access_executed", json!({"from_ms": TENTH, "until_ms": TENTH + 30 * DAY_MS}), month);
    report(&ledger, "bozhou", ("month", later), &json!({}));
    let misdated = report(&ledger, "hefei", ("elsewhere", TENTH + 5 * DAY_MS), &json!({}));
    report(&ledger, "auditor", ("withheld", TENTH), &json!({"provider": "org:a", "consumer": "org:b"}));

    for (context, options, withheld) in [("bozhou", "", 1), ("bozhou", " --unproven", 1), ("auditor", "", 0)]
    {
        let found = reconcile(&ledger, context, &format!(" --since 2026-03-10 --until 2026-03-11{options}"));
        assert_eq!(
            (&found["counts"]["matched"], &found["counts"]["one_sided"]),
            (&json!(3), &json!(1 - withheld))
        );
        assert_eq!((&found["basis"]["records"], &found["basis"]["withheld"]), (&json!(6), &json!(withheld)));
    }

    // No use here has a grant. So the exchanges `midnight` and `month` count with their findings, on the days of
    // Bozhou's reports, and on no other.
    for (days, matched) in
        [("03-09 --until 2026-03-10", 1), ("03-30 --until 2026-03-31", 1), ("03-01 --until 2026-04-01", 6)]
    {
        let found = reconcile(&ledger, "bozhou", &format!(" --since 2026-{days}"));
        assert_eq!(found["counts"]["matched"], matched, "{days}");
    }

    // A correction moves a report into the period from a day that is not read.
    let moved =
        json!({"target": {"index": misdated}, "field": "occurred_at", "value": "2026-03-10T08:00:00+08:00"});
    let now = json!({"from_ms": TENTH + 6 * DAY_MS});
    let correction =
        json!({"actor": {"system": "system:t"}, "historic": true, "occurred_at": now, "corrected": moved});
    ledger.submit("hefei", &correction);
    let found = reconcile(&ledger, "bozhou", " --since 2026-03-10 --until 2026-03-11");
    assert_eq!(
        (&found["counts"]["one_sided"], &found["exchanges"][0]["exchange"]),
        (&json!(1), &json!("elsewhere"))
    );
    // Any bureau may select by occurrence time only in whole days, and only through a report.
    run(&ledger, "bozhou", "query --since 2026-03-10 --until 2026-03-11").expect_code(6);
}
