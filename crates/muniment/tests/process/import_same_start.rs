//! `muniment record import` of logs without IDs that begin with the same rows, and so may be one log or two.

use std::fs;
use std::path::PathBuf;

use crate::import::{Logs, WITHOUT_IDS, gzip};
use crate::import_without_ids::{accesses, counts};
use crate::ledger::{json, ledger};
use crate::muniment::Ended;

/// Imports files. Returns how many rows were appended, already present, ambiguous, and skipped as copies.
fn import(logs: &Logs, files: &[&str], more: &[&str]) -> (u64, u64, u64, u64) {
    let files: Vec<PathBuf> = files.iter().map(|file| logs.dir.path().join(file)).collect();
    let files: Vec<_> = files.iter().map(PathBuf::as_path).collect();
    outcome(logs.run(&files, more))
}

fn outcome(ended: Ended) -> (u64, u64, u64, u64) {
    let printed = json(&ended);
    let (appended, known, ambiguous) = counts(&printed);
    // Exit code 0 means that every row is in the ledger.
    ended.expect_code(if ambiguous == 0 { 0 } else { 2 });
    (appended, known, ambiguous, printed["copied"].as_u64().unwrap())
}

/// Replaces a log with a new file, as fetching it from its server would.
fn fetch(logs: &Logs, name: &str, content: &str) {
    let copy = logs.write("copy", content);
    fs::rename(copy, logs.dir.path().join(name)).unwrap();
}

/// Compresses a log as log rotation does.
fn compress(logs: &Logs, name: &str, to: &str) {
    logs.write(to, gzip(fs::read(logs.dir.path().join(name)).unwrap()));
    fs::remove_file(logs.dir.path().join(name)).unwrap();
}

#[test]
fn a_log_that_begins_with_all_of_another_one_is_that_log() {
    let logs = Logs::new(WITHOUT_IDS);
    for (until, appended) in [(8, 1), (8, 0), (9, 1), (12, 3)] {
        fetch(&logs, "log", &accesses("fetched", 7..until));
        assert_eq!(import(&logs, &["log"], &[]), (appended, until - 7 - appended, 0, 0));
    }
    fetch(&logs, "early", &accesses("fetched", 7..9));
    compress(&logs, "log", "log.gz");
    assert_eq!(import(&logs, &["early", "log.gz"], &["--equal-rows", "other"]), (0, 7, 0, 0));
}

/// Two idle servers write identical rows. One server's rows must not be mistaken for the other's.
#[test]
fn logs_of_two_servers_are_distinguished_by_their_terminals() {
    let logs = Logs::new(WITHOUT_IDS);
    for (night, appended) in [(1, 1), (2, 1), (4, 2)] {
        fetch(&logs, "log", &accesses("idle", (0..night).map(|at| at * 60)));
        for server in ["web-1", "web-2"] {
            let counted = import(&logs, &["log"], &["--terminal", server]);
            assert_eq!(counted, (appended, night - appended, 0, 0), "{server} {night}");
        }
    }
    let list = ["record", "list", "--submitter", "3", "--limit", "100000", "-o", "json"];
    let listed = json(&ledger().run("wuhu", &list).expect_code(0));
    for server in ["web-1", "web-2"] {
        let is_its = |found: &&serde_json::Value| {
            let record = &found["record"];
            record["actor"]["terminal"] == server && record["access_executed"]["consumer"] == "org:idle"
        };
        assert_eq!(listed.as_array().unwrap().iter().filter(is_its).count(), 4, "{server}");
    }
    let refused = logs.run(&[&logs.dir.path().join("log")], &["--terminal", &"n".repeat(65)]).expect_code(2);
    assert!(refused.stderr.contains("must have 1 to 64 bytes"), "{}", refused.stderr);
}

/// Copying both logs again must not clear the ambiguity, which would lose the access. Once the user has
/// decided, later imports must not ask again, or the same decision would write the access twice.
#[test]
fn a_row_stays_ambiguous_until_the_user_decides_and_the_decision_persists() {
    for (choice, copied) in [("same", 2), ("other", 0)] {
        let logs = Logs::new(WITHOUT_IDS);
        let rejects = logs.dir.path().join("rejects");
        let night = |night: u64, more: &[&str]| {
            for (name, seconds) in [("one", [7, 8, 300]), ("two", [7, 8, 400])] {
                let later = (1..=night).map(|night| seconds[2] + night * 1_000);
                fetch(&logs, name, &accesses(&format!("held-{choice}"), seconds.into_iter().chain(later)));
            }
            import(&logs, &["one", "two"], more)
        };
        assert_eq!(night(0, &[]), (4, 0, 2, 0));
        assert_eq!(night(1, &["--rejects", rejects.to_str().unwrap()]), (2, 4, 2, 0));
        let expected = if choice == "other" { (2, 0, 0, 0) } else { (0, 2, 0, 2) };
        assert_eq!(import(&logs, &["rejects"], &["--equal-rows", choice]), expected);
        assert_eq!(night(1, &[]), (0, 8, 0, copied), "{choice}");
        compress(&logs, "two", "two.gz");
        assert_eq!(import(&logs, &["two.gz"], &[]), (0, 4, 0, copied), "{choice}");
        assert_eq!(night(2, &[]), (2, 8, 0, copied), "{choice}");
    }
}

/// The decision is meant for the ambiguous row, and must not also apply to the compressed log.
#[test]
fn equal_rows_other_for_a_new_log_does_not_import_a_compressed_one_again() {
    for order in [["log", "log.1.gz"], ["log.1.gz", "log"]] {
        let logs = Logs::new(WITHOUT_IDS);
        let accesses = |seconds: &[u64]| accesses(&format!("answered-{}", order[0]), seconds.to_vec());
        logs.write("log", accesses(&[7, 7]));
        assert_eq!(import(&logs, &["log"], &[]), (2, 0, 0, 0));
        compress(&logs, "log", "log.1.gz");
        logs.write("log", accesses(&[7, 8, 9]));
        assert_eq!(import(&logs, &order, &[]), (2, 2, 1, 0), "{order:?}");
        assert_eq!(import(&logs, &order, &["--equal-rows", "other"]), (1, 4, 0, 0), "{order:?}");
        assert_eq!(import(&logs, &order, &[]), (0, 5, 0, 0), "{order:?}");
    }
}

/// With a precision of one day, a new log's rows can equal the previous log's after any rotation that day.
#[test]
fn logs_of_one_day_that_begin_alike_are_ambiguous() {
    let logs = Logs::new(WITHOUT_IDS.replace("\"second\"", "\"day\"").leak());
    let day = |people: &[&str]| -> String { people.iter().flat_map(|who| [accesses(who, [7])]).collect() };
    logs.write("log.1", day(&["day-a", "day-b", "day-c"]));
    logs.write("log", day(&["day-a", "day-d"]));
    assert_eq!(import(&logs, &["log.1"], &[]), (3, 0, 0, 0));
    assert_eq!(import(&logs, &["log"], &[]), (1, 0, 1, 0));
    assert_eq!(import(&logs, &["log"], &["--equal-rows", "other"]), (1, 1, 0, 0));
    assert_eq!(import(&logs, &["log", "log.1"], &[]), (0, 5, 0, 0));
}

/// No single other log has both rows of the middle log, so they must not count as copies.
#[test]
fn a_short_log_between_two_others_is_ambiguous() {
    let logs = Logs::new(WITHOUT_IDS);
    for (name, seconds) in [("log", [1_800, 2_700]), ("log.1", [8, 1_800]), ("log.2", [1, 8])] {
        logs.write(name, accesses("rotated-twice", seconds));
    }
    assert_eq!(import(&logs, &["log.2"], &[]), (2, 0, 0, 0));
    assert_eq!(import(&logs, &["log", "log.1", "log.2"], &[]), (2, 2, 2, 0));
}

/// These rows are written while the first row is ambiguous. They must not be mistaken for another log's when
/// their log is copied again.
#[test]
fn rows_of_one_second_that_follow_a_known_row_are_not_written_again() {
    let logs = Logs::new(WITHOUT_IDS);
    let night = |rows: usize| {
        for name in ["one", "two"] {
            let own = (1..rows).map(|row| accesses(&format!("second-{name}-{row}"), [7]));
            fetch(&logs, name, &[accesses("second", [7])].into_iter().chain(own).collect::<String>());
        }
        import(&logs, &["one", "two"], &[])
    };
    assert_eq!(night(1), (1, 1, 0, 1));
    assert_eq!(night(2), (2, 1, 1, 0));
    assert_eq!(night(3), (2, 3, 1, 0));
    assert_eq!(night(3), (0, 5, 1, 0));
}

/// All CSV files of one program begin with the same header, which must not make them look like one file.
#[test]
fn daily_csv_files_that_are_copied_again_are_recognised() {
    let logs = Logs::new(WITHOUT_IDS.replace("json-lines", "csv").leak());
    let night = |seconds: &[u64]| {
        for (day, seconds) in [("17", &[7][..]), ("18", seconds)] {
            let rows = seconds.iter().map(|at| format!("{},org:{day}\n", (1_600_000_000 + at) * 1_000));
            fetch(&logs, day, &format!("at,consumer\n{}", rows.collect::<String>()));
        }
        import(&logs, &["17", "18"], &[])
    };
    assert_eq!(night(&[70, 70]), (3, 0, 0, 0));
    assert_eq!(night(&[70, 70, 90]), (1, 3, 0, 0));
    assert_eq!(night(&[70, 70, 90]), (0, 4, 0, 0));
}
