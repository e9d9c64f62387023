//! The rules version that imports need, and rows that are the same whatever they cite.

mod owners;

use std::fs;

use serde_json::{Value, json};

use crate::bureaus::{Bureaus, FOUNDERS, wait_until};
use crate::import::{Logs, MAPPING, WITHOUT_IDS, rows};
use crate::ledger::{Ledger, json};
use crate::muniment::Ended;
use crate::queries::run;

const GATEWAY: &str = include_str!("../../../../tests/compat/logs/gateway.toml");
/// With this suffix, the ID of 16 December 2020 has the valid check digit of a resident number.
const SERIAL: &str = "0001";
const HEADER: &str = "id,time,consumer,dataset\n";

fn counts(ended: &Ended, names: [&str; 2]) -> [u64; 2] {
    names.map(|name| json(ended)[name].as_u64().unwrap())
}

#[test]
fn an_import_is_refused_below_rules_version_5_and_then_accepts_serial_numbers_in_any_order() {
    let bureaus = Bureaus::bootstrap(&FOUNDERS, "--rules 4");
    let serial = format!("340100-20201216-{SERIAL}");
    fs::write(bureaus.at("live.toml"), GATEWAY.replace("historic = true", "")).unwrap();
    fs::write(
        bureaus.at("log.csv"),
        format!("{HEADER}{serial},2020-12-16 09:30,clinic,d\na,2020-12-03 09:30,clinic,d\n"),
    )
    .unwrap();

    let import = |more: &str| {
        bureaus.admin("hefei", &format!("muniment record import log.csv --mapping live.toml -o json {more}"))
    };
    let listed = || {
        json(&bureaus.admin("hefei", "muniment record list --kind access_executed -o json").expect_code(0))
    };

    for more in ["", "--dry-run"] {
        let said = import(more).expect_code(2).stderr;
        assert!(said.contains("needs rules version 5, and the ledger has 4"), "{said}");
        assert!(said.contains("`muniment cluster upgrade`"), "{said}");
    }
    assert_eq!(listed(), json!([]));

    let upgrade = |code: &&str| {
        bureaus.admin(code, "muniment cluster upgrade --yes").stdout.contains("version 6 is in force")
    };
    wait_until("the newest rules", || FOUNDERS.iter().filter(|code| upgrade(code)).count() == 3);

    assert_eq!(counts(&import("").expect_code(0), ["appended", "duplicates"]), [2, 0]);
    let records = listed();
    assert_eq!(records[0]["record"]["access_executed"]["exchange"], serial);
    assert_eq!(records[1]["flags"], json!(["A01", "T01"]), "late, but not out of order");
}

#[test]
fn a_citation_never_makes_a_row_new() {
    for (mapping, first) in [(MAPPING, 0), (WITHOUT_IDS, 1_000_000)] {
        let logs =
            Logs::new(format!("{mapping}authorisation = {{ cite = \"grant\", optional = true }}").leak());
        let log = logs.write("log", rows("cited", 77_000_000 + first..77_000_005 + first));
        let import =
            |more: &[&str]| counts(&logs.run(&[&log], more).expect_code(0), ["appended", "duplicates"]);
        assert_eq!(import(&["--cite", "grant=1"]), [5, 0]);
        assert_eq!(import(&[]), [0, 5]);
        logs.remove_cache();
        assert_eq!(import(&["--cite", "grant=2"]), [0, 5]);
    }
}

#[test]
fn a_mapping_with_its_former_sources_writes_no_row_again() {
    let logs = Logs::new(MAPPING);
    let log = logs.write("log", rows("remapped", 0..3));
    assert_eq!(logs.import(&[&log]), (3, 0));
    let corrected = MAPPING.replace("dataset:archive", "dataset:deeds");
    let mut corrected = Logs::new(
        format!("{corrected}[former.body]\ndata_set = {{ constant = \"dataset:archive\" }}").leak(),
    );
    corrected.contexts = logs.contexts.clone();
    assert_eq!(corrected.import(&[&logs.write("log", rows("remapped", 0..4))]), (1, 3));
}

#[test]
fn xroad_exchanges_under_one_message_id_are_distinguished() {
    let ledger = Ledger::of_members("1 --auditor");
    let sample: Value = serde_json::from_str(
        include_str!("../../../../tests/support/synthetic/xroad-opmon.jsonl").lines().next().unwrap(),
    )
    .unwrap();
    let half = |number: u64| {
        let mut row = sample.clone();
        row["securityServerType"] = ["Client", "Producer"][usize::from(number % 2 == 1)].into();
        row["requestInTs"] = (1_700_000_000_000 + number).into();
        row["xRequestId"] = format!("request-{}", number / 2).into();
        format!("{row}\n")
    };
    fs::write(ledger.dir.join("rows"), (0..40).map(half).collect::<String>()).unwrap();
    for (cite, expected) in [(" --cite resttest=1", [40, 0]), ("", [0, 40])] {
        let imported =
            run(&ledger, "hefei", &format!("record import rows --mapping xroad-opmon -o json{cite}"));
        assert_eq!(counts(&imported.expect_code(0), ["appended", "duplicates"]), expected);
    }
    assert_eq!(json(&run(&ledger, "auditor", "query --flag S03 -o json").expect_code(0)), json!([]));
    assert_eq!(
        json(&run(&ledger, "auditor", "report reconcile -o json").expect_code(0))["counts"]["matched"],
        20
    );
}

#[test]
fn a_corrected_row_of_an_envelope_is_imported_from_the_rejects() {
    let logs = Logs::new(format!("rows = \"Records\"{MAPPING}").leak());
    let items = rows("enveloped", 0..3).trim().replace('\n', ",").replacen("org:clinic", "nobody", 1);
    let (log, again) =
        (logs.write("log", format!("{{\"Records\":[{items}]}}")), logs.dir.path().join("again"));
    let first = logs.run(&[&log], &["--rejects", again.to_str().unwrap()]).expect_code(2);
    assert_eq!(counts(&first, ["appended", "bad_rows"]), [2, 1]);
    fs::write(&again, fs::read_to_string(&again).unwrap().replace("nobody", "org:clinic")).unwrap();
    assert_eq!(logs.import(&[&again]), (1, 0));
    assert_eq!(logs.import(&[&logs.write("lines", rows("enveloped", 0..3))]), (0, 3));
}
