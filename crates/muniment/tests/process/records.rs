//! The commands for records, evidence and members against a real ledger: their output and exit codes.

use std::process::Command;
use std::sync::atomic::Ordering;
use std::time::Duration;

use harness::relay::Relay;
use serde_json::{Value, json};

use crate::ledger::{Ledger, json, ledger, munimentd, now_ms};
use crate::muniment::{Ended, ended, muniment};

/// An access without an authorisation.
pub(crate) fn access(exchange: &str) -> Value {
    json!({
        "actor": {"system": "system:exchange-gateway"},
        "occurred_at": {"from_ms": now_ms()},
        "access_executed": {
            "side": "SIDE_PROVIDER", "exchange": exchange, "provider": "org:hefei-health",
            "consumer": "org:bozhou-clinic", "data_set": "dataset:unpublished", "rows": 3,
        },
    })
}

#[test]
fn a_record_is_encoded_submitted_read_proven_and_verified_offline() {
    let ledger = ledger();
    let dir = tempfile::tempdir().unwrap();
    let encoded = ledger.run_with("hefei", &["record", "encode", "-"], &access("whole-way").to_string());
    let encoded = json(&encoded.expect_code(0));
    let file = dir.path().join("encoded.json");
    std::fs::write(&file, encoded.to_string()).unwrap();
    let file = file.to_str().unwrap();
    let receipt = dir.path().join("receipt.txt");
    let receipt = receipt.to_str().unwrap();
    let submit = ["record", "submit", file, "-o", "json", "--receipt", receipt];
    let submitted = json(&ledger.run("hefei", &submit).expect_code(0));
    assert_eq!(submitted["level"], "cosigned");
    assert_eq!(submitted["record_digest"], encoded["record_digest"]);
    assert_eq!(submitted["flags"], json!(["A01"]));
    let trust = ledger.dir.join("trust.json");
    muniment(["verify", receipt, "--trust", trust.to_str().unwrap()]).expect_code(0);
    // Submitting it again returns the same record.
    let again = json(&ledger.run("hefei", &submit[..5]).expect_code(0));
    assert_eq!((again["leaf"].clone(), again["duplicate"].clone()), (submitted["leaf"].clone(), true.into()));

    let leaf = submitted["leaf"].to_string();
    let digest = submitted["record_digest"].as_str().unwrap();
    let submission = format!("1/{}", encoded["request_id"].as_str().unwrap());
    for name in [leaf.as_str(), digest, &submission] {
        let found = json(&ledger.run("hefei", &["record", "get", name, "-o", "json"]).expect_code(0));
        assert_eq!(found["leaf"], submitted["leaf"], "{name}");
        assert_eq!(found["record"]["access_executed"]["exchange"], "whole-way");
        assert!(found["included_in"].as_u64() > submitted["leaf"].as_u64(), "{found}");
    }
    let table = ledger.run("hefei", &["record", "get", &leaf]).expect_code(0);
    assert!(table.stdout.contains("included in the cosigned checkpoint"), "{}", table.stdout);
    let foreign = json(&ledger.run("wuhu", &["record", "get", &leaf, "-o", "json"]).expect_code(0));
    assert_eq!((foreign["withheld"].clone(), foreign["record"].clone()), (true.into(), Value::Null));

    let printed = ledger.run("wuhu", &["receipt", "get", &leaf, "-o", "json"]).expect_code(0);
    assert_eq!(json(&printed)["withheld"], true);
    let out = dir.path().join("again.txt");
    let out = out.to_str().unwrap();
    let silent = ledger.run("bozhou", &["receipt", "get", &leaf, "--out", out]).expect_code(0);
    assert_eq!(silent.stdout, "", "the data is in the file");
    muniment(["verify", out, "--trust", trust.to_str().unwrap()]).expect_code(0);
}

/// An outbox may send a record minutes late, and a clock may be off. Neither should need manual recovery.
#[test]
fn a_record_with_an_old_id_is_looked_up_and_submitted_if_it_is_not_there() {
    let ledger = ledger();
    let encoded = ledger.run_with("hefei", &["record", "encode", "-"], &access("old-id").to_string());
    let mut encoded = json(&encoded.expect_code(0));
    for minutes in [-4, 5] {
        let id = encoded["request_id"].as_str().unwrap();
        let at = now_ms().saturating_add_signed(minutes * 60_000);
        encoded["request_id"] = format!("{at:012x}{}", &id[12..]).into();
        let submitted = ledger.submit("hefei", &encoded);
        assert_eq!(submitted["duplicate"], minutes == 5, "{submitted}");
        assert!(submitted["leaf"].is_u64(), "{submitted}");
    }
}

#[test]
fn lists_and_watches_print_tables_json_and_csv() {
    let ledger = ledger();
    let first = ledger.submit("bozhou", &access("list-1"));
    ledger.submit("bozhou", &access("list-2"));
    let from = first["leaf"].to_string();
    let filter = ["--kind", "access_executed", "--flag", "A01", "--submitter", "2", "--from", &from];
    let list = |more: &[&str]| ledger.run("bozhou", &[&["record", "list"], &filter[..], more].concat());
    let rows = json(&list(&["-o", "json"]).expect_code(0));
    let exchanges: Vec<&str> = rows
        .as_array()
        .unwrap()
        .iter()
        .map(|row| row["record"]["access_executed"]["exchange"].as_str().unwrap())
        // Other tests submit in this bureau's name at the same time.
        .filter(|exchange| exchange.starts_with("list-"))
        .collect();
    assert_eq!(exchanges, ["list-1", "list-2"]);
    let csv = list(&["-o", "csv"]).expect_code(0);
    assert!(csv.stdout.contains(",access_executed,bozhou,"), "{}", csv.stdout);
    let cut = list(&["--limit", "1"]).expect_code(0);
    assert_eq!(cut.stdout.lines().count(), 2, "{}", cut.stdout);
    assert!(cut.stderr.contains("more records match"), "{}", cut.stderr);

    let watch = [&["record", "watch"], &filter[..], &["--count", "2", "-o", "json"]].concat();
    let watched = ledger.run("bozhou", &watch).expect_code(0);
    let watched: Vec<Value> =
        watched.stdout.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    assert_eq!(watched[0]["leaf"], first["leaf"]);
    assert_eq!(watched.len(), 2);
    let flagged = json(
        &ledger
            .run("bozhou", &["flag", "list", "--flag", "A01", "--from", &from, "-o", "json"])
            .expect_code(0),
    );
    let flagged = flagged.as_array().unwrap();
    assert!(flagged.len() >= 2 && flagged.iter().all(|row| row["flags"][0] == "A01"), "{flagged:?}");
}

/// Runs `muniment` in a time zone that is eight hours ahead of UTC.
fn run_in_china(arguments: &[&str]) -> Ended {
    let mut command = Command::new(env!("CARGO_BIN_EXE_muniment"));
    command.env("TZ", "CST-8").arg("--config").arg(ledger().config()).args(["--context", "bozhou"]);
    ended(command.args(arguments))
}

/// An unknown zone must not be treated as UTC, which would list the records of other hours.
#[test]
fn a_local_time_is_refused_where_the_zone_is_mistyped() {
    let mut command = Command::new(env!("CARGO_BIN_EXE_muniment"));
    command.env("TZ", "Asia/Shangai").args(["record", "list", "--since", "2026-12-16"]);
    let output = ended(&mut command).expect_code(2).stderr;
    assert!(output.contains("TZ=Asia/Shangai is not a known time zone"), "{output}");
}

#[test]
fn records_are_selected_by_local_occurrence_time_and_by_bureau_name() {
    let ledger = ledger();
    let day_ms = 24 * 60 * 60 * 1000;
    let first_of_march = 1_582_992_000_000_u64; // 2020-03-01T00:00:00+08:00
    // Submit the records out of order of occurrence.
    for (exchange, at) in [("later", day_ms - 1), ("too-late", day_ms), ("early", 0), ("too-early", -1)] {
        let mut record = access(&format!("march-{exchange}"));
        record["historic"] = true.into();
        record["occurred_at"]["from_ms"] = first_of_march.saturating_add_signed(at).into();
        record["access_executed"]["purpose"] = "=1+1".into();
        ledger.submit("bozhou", &record);
    }
    let day = ["--submitter", "bozhou", "--since", "2020-03-01", "--until", "2020-03-02 00:00"];
    let list = |more: &[&str]| run_in_china(&[&["record", "list"], &day[..], more].concat()).expect_code(0);
    let found = json(&list(&["-o", "json"]));
    let exchange = |record: &Value| record["record"]["access_executed"]["exchange"].clone();
    let found: Vec<Value> = found.as_array().unwrap().iter().map(exchange).collect();
    assert_eq!(found, ["march-early", "march-later"]);

    let table = list(&["--limit", "1"]);
    assert!(table.stdout.contains("bozhou     2020-03-01 00:00:00 +08:00"), "{}", table.stdout);
    assert!(table.stderr.contains("1 later records also match: raise --limit"), "{}", table.stderr);
    assert!(table.stderr.contains("A01: no authorisation is cited"), "{}", table.stderr);
    let accepted = ["record", "list", "--accepted", "--until", "2020-03-02", "-o", "json"];
    assert_eq!(json(&run_in_china(&accepted).expect_code(0)), json!([]));
    let accepted = [
        "record",
        "list",
        "--accepted",
        "--since",
        "2020-03-03",
        "--submitter",
        "bozhou",
        "--limit",
        "100000",
        "-o",
        "json",
    ];
    let accepted = json(&run_in_china(&accepted).expect_code(0));
    assert!(accepted.as_array().unwrap().iter().any(|record| exchange(record) == "march-too-early"));
    run_in_china(&["record", "list", "--since", "2020-03-02", "--until", "2020-03-01"]).expect_code(2);
    let unknown = run_in_china(&["record", "list", "--submitter", "atlantis"]).expect_code(2);
    assert!(unknown.stderr.contains("hefei, bozhou, wuhu"), "{}", unknown.stderr);

    // CSV has one column per field, times that a spreadsheet parses, and no formulas.
    let csv = list(&["-o", "csv"]).stdout;
    let mut lines =
        csv.trim_start_matches('\u{feff}').lines().map(|line| line.split(',').collect::<Vec<_>>());
    let head = lines.next().unwrap();
    let first = lines.next().unwrap();
    let cell = |name: &str| first[head.iter().position(|column| *column == name).expect(name)];
    for (name, expected) in [
        ("submitter", "bozhou"),
        ("occurred_at", "2020-03-01 00:00:00"),
        ("utc_offset", "UTC+08:00"),
        ("meaning", "no authorisation is cited"),
        ("exchange", "march-early"),
        ("rows", "3"),
        ("purpose", "'=1+1"),
        ("record.actor.system", "system:exchange-gateway"),
    ] {
        assert_eq!(cell(name), expected, "{name}: {csv}");
    }
}

/// A row has one offset, so a winter record that is listed in summer must not appear an hour late.
#[test]
fn all_times_of_a_row_are_in_the_zone_that_it_names() {
    for (exchange, occurred_ms) in [("in-winter", 1_578_000_000_000_u64), ("in-summer", 1_593_700_000_000)] {
        let mut record = access(exchange);
        record["historic"] = true.into();
        record["occurred_at"]["from_ms"] = occurred_ms.into();
        ledger().submit("bozhou", &record);
        let (since, until) = (occurred_ms / 1_000, occurred_ms / 1_000 + 1);
        let [since, until] = [since, until]
            .map(|seconds| chrono::DateTime::from_timestamp(seconds.cast_signed(), 0).unwrap().to_rfc3339());
        let mut command = Command::new(env!("CARGO_BIN_EXE_muniment"));
        command.env("TZ", "EST5EDT,M3.2.0,M11.1.0").arg("--config").arg(ledger().config());
        command.args(["--context", "bozhou", "record", "list", "--since", &since, "--until", &until]);
        let csv = ended(command.args(["-o", "csv"])).expect_code(0).stdout;
        let mut lines =
            csv.trim_start_matches('\u{feff}').lines().map(|line| line.split(',').collect::<Vec<_>>());
        let (head, row) = (lines.next().unwrap(), lines.next().unwrap());
        let cell = |name: &str| row[head.iter().position(|column| *column == name).expect(name)];
        let offset = cell("utc_offset").strip_prefix("UTC").unwrap();
        let read = |time| {
            chrono::DateTime::parse_from_str(&format!("{time} {offset}"), "%Y-%m-%d %H:%M:%S %:z").unwrap()
        };
        assert_eq!(read(cell("occurred_at")).timestamp(), (occurred_ms / 1_000).cast_signed());
        let off_s = read(cell("accepted_at")).timestamp().abs_diff(chrono::Utc::now().timestamp());
        assert!(off_s < 600, "accepted {off_s} s from now: {csv}");
    }
}

/// "Some time in October" must not be shown as midnight on 1 October.
#[test]
fn a_span_is_shown_as_a_span_and_an_instant_as_an_instant() {
    let october = (1_601_481_600_000_u64, 1_604_160_000_000_u64); // 2020-10-01 to 2020-11-01, +08:00
    for (exchange, from, until) in [
        ("some-time", october.0, october.1),
        ("exactly", october.0 + 1, 0),
        ("second", october.0 + 2, october.0 + 1_002),
    ] {
        let mut record = access(exchange);
        record["historic"] = true.into();
        record["occurred_at"] = json!({"from_ms": from, "until_ms": until});
        ledger().submit("bozhou", &record);
    }
    let list = ["record", "list", "--since", "2020-10-01", "--until", "2020-10-02"];
    let table = run_in_china(&list).expect_code(0).stdout;
    let times: Vec<&str> =
        table.lines().skip(1).map(|line| line.split("bozhou").nth(1).unwrap().trim()).collect();
    assert!(times[0].starts_with("2020-10-01 00:00:00 .. 2020-11-01 00:00:00 +08:00"), "{table}");
    assert!(times[1..].iter().all(|time| time.starts_with("2020-10-01 00:00:00 +08:00")), "{table}");
    let csv = run_in_china(&[&list[..], &["-o", "csv"]].concat()).expect_code(0).stdout;
    assert!(csv.contains(",occurred_at,occurred_until,"), "{csv}");
    assert!(csv.contains(",2020-10-01 00:00:00,2020-11-01 00:00:00,"), "{csv}");
    assert!(csv.contains(",2020-10-01 00:00:00,,"), "{csv}");
}

#[test]
fn a_licence_with_no_records_in_the_period_is_not_reported_as_missing() {
    let example = muniment(["record", "example", "licence_issued"]).expect_code(0).stdout;
    let mut record: Value = serde_json::from_str(&example).unwrap();
    record["licence_issued"]["licence"] = "licence:2026-of-another-time".into();
    ledger().submit("hefei", &record);
    let show = ["licence", "show", "licence:2026-of-another-time", "-o", "json"];
    let shown = json(&ledger().run("hefei", &show).expect_code(0));
    assert_eq!(shown.as_array().unwrap().len(), 1);
    let later = [&show[..], &["--since", "2999-01-01"]].concat();
    let later = ledger().run("hefei", &later).expect_code(0);
    assert!(later.stderr.contains("none in that period"), "{}", later.stderr);
    assert_eq!(json(&later), json!([]));
}

/// The record is accepted long before the period that is selected.
#[test]
fn a_record_dated_in_the_future_is_found_by_its_stated_time() {
    let at = |days: u64| {
        let time = chrono::Utc::now() + chrono::TimeDelta::days(days.cast_signed());
        (u64::try_from(time.timestamp_millis()).unwrap(), time.format("%Y-%m-%dT%H:%M:%SZ").to_string())
    };
    let mut record = access("ahead");
    record["occurred_at"]["from_ms"] = at(40).0.into();
    ledger().submit("bozhou", &record);
    let (since, until) = (at(39).1, at(41).1);
    let found = |subcommand: &[&str]| {
        let list = [subcommand, &["--since", &since, "--until", &until, "-o", "json"]].concat();
        json(&ledger().run("bozhou", &list).expect_code(0)).as_array().unwrap().len()
    };
    assert_eq!(found(&["record", "list"]), 1);
    assert_eq!(found(&["flag", "list", "--flag", "T02"]), 1);
    assert_eq!(found(&["flag", "list", "--flag", "S01"]), 0);
}

#[test]
fn bureaus_are_listed_by_name() {
    let listed = json(&ledger().run("wuhu", &["bureau", "list", "-o", "json"]).expect_code(0));
    let names: Vec<&Value> = listed.as_array().unwrap().iter().map(|bureau| &bureau["member"]).collect();
    assert_eq!(names, ["hefei", "bozhou", "wuhu"]);
}

/// Submitted in the order in which the command lists them, all examples are accepted without flags.
#[test]
fn the_example_of_every_kind_is_complete() {
    let ledger = ledger();
    let mut leaves = std::collections::BTreeMap::new();
    for (context, kind, cites) in [
        ("hefei", "catalogue_published", ""),
        ("bozhou", "sharing_applied", ""),
        ("hefei", "authorisation_granted", "sharing_applied"),
        ("hefei", "access_executed", "authorisation_granted"),
        ("hefei", "data_delivered", "authorisation_granted"),
        ("hefei", "authorisation_revoked", "authorisation_granted"),
        ("hefei", "licence_issued", ""),
        ("bozhou", "licence_used", ""),
        ("hefei", "annotated", "access_executed"),
    ] {
        let printed = muniment(["record", "example", kind]).expect_code(0);
        assert!(printed.stderr.contains("prerequisite: "), "{}", printed.stderr);
        let leaf = leaves.get(cites).map_or(17, |leaf: &Value| leaf.as_u64().unwrap());
        let text = printed.stdout.replace("\"index\": 17", &format!("\"index\": {leaf}"));
        let submitted = ledger.submit(context, &serde_json::from_str(&text).unwrap());
        assert_eq!(submitted["flags"], json!([]), "{kind}: {submitted}");
        leaves.insert(kind, submitted["leaf"].clone());
    }
    let help = muniment(["record", "example", "none"]).expect_code(2);
    assert!(help.stderr.contains("licence_used"), "{}", help.stderr);
}

#[test]
fn every_sort_of_failure_has_its_exit_code_and_says_what_to_do() {
    let ledger = ledger();
    let missing = ledger.run("hefei", &["record", "get", "99999999"]).expect_code(4);
    let lines: Vec<&str> = missing.stderr.lines().collect();
    let [error, advice] = lines[..] else { panic!("{lines:?}") };
    assert!(error.contains("NOT_FOUND") && advice.starts_with("muniment: what to do: "), "{lines:?}");
    ledger.run("hefei", &["receipt", "get", "99999999"]).expect_code(4);
    ledger.run("hefei", &["licence", "show", "licence:none"]).expect_code(4);
    let operator = ledger.run("hefei", &["cluster", "status"]).expect_code(6);
    assert!(operator.stderr.contains("NOT_PERMITTED"), "{}", operator.stderr);
    // In another bureau's name.
    let mut foreign = access("foreign");
    foreign["submitter"] = 2.into();
    ledger.run_with("hefei", &["record", "submit", "-"], &foreign.to_string()).expect_code(6);

    let malformed = ["{", "{}", r#"{"submiter": 1}"#, r#"{"access_executed": {"exchange": ""}}"#];
    for text in malformed {
        let output = ledger.run_with("hefei", &["record", "submit", "-"], text).expect_code(2);
        assert!(!output.stderr.is_empty() && output.stdout.is_empty(), "{text}");
    }
    ledger.run("hefei", &["record", "get", "no-name"]).expect_code(2);
    ledger.run("hefei", &["record", "list", "--flag", "Z99"]).expect_code(2);
    ledger.run("nowhere", &["record", "list"]).expect_code(2);
    ledger.run("hefei", &["record", "submit", "no-such-file"]).expect_code(2);
    let revocation = json!({
        "occurred_at": {"from_ms": now_ms()},
        "authorisation_revoked": {"authorisation": {"index": 0}, "effective_ms": now_ms()},
    });
    let refused =
        ledger.run_with("hefei", &["record", "submit", "-"], &revocation.to_string()).expect_code(7);
    assert!(refused.stderr.contains("DECISION_REFUSED"), "{}", refused.stderr);
}

#[test]
fn without_a_server_and_with_another_ledger_s_trust_file_the_exit_code_says_so() {
    let ledger = ledger();
    let dir = tempfile::tempdir().unwrap();
    let created = ended(Command::new(munimentd()).args(["dev", "--files-only", "--data"]).arg(dir.path()));
    created.expect_code(0);
    // Its members were never started.
    let config = dir.path().join("contexts.toml");
    let config = config.to_str().unwrap();
    let began = std::time::Instant::now();
    let gone = muniment(["--config", config, "--deadline", "2", "record", "list"]).expect_code(5);
    assert!(gone.stderr.contains("no member responded"), "{}", gone.stderr);
    assert!(began.elapsed() < std::time::Duration::from_secs(10), "{:?}", began.elapsed());
    muniment(["--config", config, "--context", "hefei-admin", "--deadline", "2", "cluster", "status"])
        .expect_code(5);
    let compared = muniment(["--config", config, "--deadline", "2", "checkpoint", "compare", "-o", "json"])
        .expect_code(5);
    assert_eq!(json(&compared)[0]["holds"], false);

    // Real members with a checkpoint, and the trust file of the ledger above.
    let example = muniment(["record", "example", "access_executed"]).expect_code(0);
    ledger.submit("hefei", &json(&example));
    let text = std::fs::read_to_string(ledger.config()).unwrap();
    let base = ledger.dir.to_str().unwrap();
    let other = dir.path().join("trust.json");
    let absolute = text
        .replace("\"trust.json\"", &format!("{:?}", other.to_str().unwrap()))
        .replace(" = \"hefei/", &format!(" = \"{base}/hefei/"))
        .replace(" = \"bozhou/", &format!(" = \"{base}/bozhou/"))
        .replace(" = \"wuhu/", &format!(" = \"{base}/wuhu/"));
    let mixed = dir.path().join("mixed.toml");
    std::fs::write(&mixed, absolute).unwrap();
    let mixed = mixed.to_str().unwrap();
    // The trust file is the wrong one, which is a usage error and not evidence of tampering.
    let refused = muniment(["--config", mixed, "checkpoint", "show"]).expect_code(2);
    assert!(refused.stderr.contains("use the trust file of the ledger"), "{}", refused.stderr);
}

#[test]
fn an_unwritable_receipt_path_fails_before_the_record_is_submitted() {
    let ledger = ledger();
    let record = json!({
        "occurred_at": {"from_ms": now_ms()}, "actor": {"system": "system:gateway"},
        "annotated": {"target": {"index": 0}, "note": "written once"},
    });
    let submit = |receipt: &str| {
        ledger.run_with("hefei", &["record", "submit", "-", "--receipt", receipt], &record.to_string())
    };
    let refused = submit("/no/such/directory/receipt.txt").expect_code(2);
    assert!(refused.stderr.contains("/no/such/directory"), "{}", refused.stderr);
    assert_eq!(refused.stdout, "", "nothing was submitted");
    let dir = tempfile::tempdir().unwrap();
    let receipt = dir.path().join("receipt.txt");
    submit(receipt.to_str().unwrap()).expect_code(0);
    assert!(std::fs::read_to_string(receipt).unwrap().starts_with("muniment/"));
}

#[test]
fn checkpoints_are_shown_and_compared_and_members_report_their_status() {
    let ledger = ledger();
    let submitted = ledger.submit("hefei", &access("checkpoints"));
    let size = (submitted["leaf"].as_u64().unwrap() + 1).to_string();
    let shown = ledger.run("wuhu", &["checkpoint", "show", "--min-size", &size, "-o", "json"]).expect_code(0);
    let shown = json(&shown);
    assert!(shown["size"].as_u64() > submitted["leaf"].as_u64());
    assert!(shown["signed_by"].as_array().unwrap().len() >= 2, "{shown}");
    let compared = json(&ledger.run("wuhu", &["checkpoint", "compare", "-o", "json"]).expect_code(0));
    let compared = compared.as_array().unwrap();
    assert_eq!(compared.len(), 3);
    assert!(compared.iter().all(|member| member["holds"] == true), "{compared:?}");

    let status = json(&ledger.run("hefei-admin", &["cluster", "status", "-o", "json"]).expect_code(0));
    let status = status.as_array().unwrap();
    let leaders: Vec<&Value> = status.iter().map(|member| &member["status"]["node"]["leader_id"]).collect();
    assert_eq!(leaders.len(), 3);
    assert!(leaders.iter().all(|leader| leader.as_u64() > Some(0)), "{leaders:?}");
    let table = ledger.run("bozhou-admin", &["cluster", "status"]).expect_code(0);
    assert!(table.stdout.starts_with("ENDPOINT "), "{}", table.stdout);
}

#[test]
fn a_drain_refuses_where_no_majority_would_be_left() {
    let ledger = Ledger::of_members("1");
    let output = ledger.run("hefei-admin", &["cluster", "drain", "hefei"]).expect_code(7);
    assert!(
        output.stderr.contains("hefei must not be stopped now: no member would remain"),
        "{}",
        output.stderr
    );
}

/// An operator's context often lists only one member. `--wait` must keep waiting while that member restarts.
#[test]
fn a_drain_waits_also_for_the_member_that_it_asks() {
    let ledger = ledger();
    let dir = tempfile::tempdir().unwrap();
    let config = dir.path().join("contexts.toml");
    let config = config.to_str().unwrap();
    let shown =
        json(&ledger.run("hefei-admin", &["context", "show", "hefei-admin", "-o", "json"]).expect_code(0));
    let member = shown["context"]["endpoints"][0].as_str().unwrap().to_owned();
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let relay = runtime.block_on(Relay::open(member));
    relay.shut();
    let endpoint = relay.address.to_string();
    let mut set = vec!["--config", config, "context", "set", "one", "--endpoint", &endpoint];
    let files =
        [("--certificate", "hefei/admin.pem"), ("--key", "hefei/admin.key"), ("--ca", "hefei/ca.pem")];
    let files = files.into_iter().chain([("--trust", "trust.json")]);
    let files: Vec<_> =
        files.map(|(name, file)| (name, ledger.dir.join(file).display().to_string())).collect();
    set.extend(files.iter().flat_map(|(name, file)| [*name, file]));
    muniment(set).expect_code(0);

    let drain = ["--config", config, "--deadline", "2", "cluster", "drain", "hefei"];
    muniment(drain).expect_code(5);
    std::thread::scope(|scope| {
        let waiting = scope.spawn(|| muniment(drain.into_iter().chain(["--wait", "60"])));
        std::thread::sleep(Duration::from_secs(4));
        assert!(!waiting.is_finished(), "{}", waiting.join().unwrap().stderr);
        relay.shut.store(false, Ordering::Relaxed);
        let output = waiting.join().unwrap().expect_code(0);
        assert!(output.stdout.contains("hefei may be stopped"), "{}", output.stdout);
    });
}

#[test]
fn a_list_that_is_written_to_a_full_device_fails() {
    for format in ["table", "json", "csv"] {
        let full = std::fs::File::options().write(true).open("/dev/full").unwrap();
        let list = ["record", "list", "--limit", "1", "-o", format];
        ended(ledger().command("hefei").args(list).stdout(full)).expect_code(1);
    }
}
