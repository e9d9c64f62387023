//! `muniment record import` of logs without exchange IDs: whether equal rows are one access or two.

use std::fs;
use std::path::Path;

use serde_json::Value;

use crate::import::{Logs, MAPPING, WITHOUT_IDS, rejected_rows, rejects, row, rows};
use crate::ledger::json;

/// A kind of record that has no field for an exchange ID.
const LICENCES: &str = r#"
name = "licences"
format = "json-lines"
kind = "licence_used"
historic = true

[record]
occurred_at = { field = "at", unit = "ms", precision = "second" }

[record.actor]
system = { constant = "system:counter" }

[body]
licence = { field = "consumer" }
issuer = { constant = "org:wuhu-transport" }
relying = { constant = "org:hefei-health" }
matter = { constant = "tax" }
mode = { constant = "shown" }
"#;

/// How many rows were appended, already present, and ambiguous.
pub(crate) fn counts(printed: &Value) -> (u64, u64, u64) {
    let count = |name: &str| printed[name].as_u64().unwrap();
    (count("appended"), count("duplicates"), count("doubtful"))
}

fn imported(logs: &Logs, files: &[&Path]) -> (u64, u64, u64) {
    counts(&json(&logs.run(files, &[]).expect_code(0)))
}

/// Accesses by this consumer, one in each of these seconds.
pub(crate) fn accesses(who: &str, seconds: impl IntoIterator<Item = u64>) -> String {
    seconds.into_iter().map(|at| row("", at * 1_000).replace("clinic", who)).collect()
}

/// The log is rotated within a second, and read both before and after. No access of that second may be lost.
#[test]
fn a_log_that_is_rotated_within_a_second_loses_no_access() {
    for order in [["log", "log.1"], ["log.1", "log"]] {
        let logs = Logs::new(WITHOUT_IDS);
        let who = format!("rotated-{}", order[0]);
        let import = |old: &[u64], new: &[u64]| {
            logs.write("log.1", accesses(&who, old.iter().copied()));
            logs.write("log", accesses(&who, new.iter().copied()));
            let files = order.map(|name| logs.dir.path().join(name));
            logs.import(&[&files[0], &files[1]])
        };
        assert_eq!(import(&[1, 2, 3, 4], &[4]), (5, 0), "{order:?}");
        assert_eq!(import(&[1, 2, 3, 4], &[4, 4, 5, 6]), (3, 5), "{order:?}");
        // Rows were added between the import and the rotation.
        assert_eq!(import(&[1, 2, 3, 4, 4, 4], &[4, 4, 5, 6]), (2, 8), "{order:?}");
        assert_eq!(import(&[1, 2, 3, 4, 4, 4], &[4, 4, 5, 6]), (0, 10), "{order:?}");
    }
}

/// A single known row between new ones must not be written again.
#[test]
fn known_rows_are_known_between_any_number_of_rows_that_a_better_mapping_can_read() {
    let other_names = |at: u64| accesses("between", [at]).replace("\"at\"", "\"time\"");
    let all: String =
        (0..20).map(|at| if at % 2 == 0 { accesses("between", [at]) } else { other_names(at) }).collect();
    let logs = Logs::new(WITHOUT_IDS);
    let first = json(&logs.run(&[&logs.write("log", &all)], &[]).expect_code(2));
    assert_eq!((&first["appended"], &first["bad_rows"]), (&10.into(), &10.into()), "{first}");
    let at = "{ field = \"at\", unit = \"ms\", precision = \"second\"";
    let either = format!("[{at}, optional = true }}, {} }}]", at.replace("\"at\"", "\"time\""));
    let logs = Logs::new(WITHOUT_IDS.replace(&format!("{at} }}"), &either).leak());
    assert_eq!(logs.import(&[&logs.write("log", &all)]), (10, 10));
    assert_eq!(logs.import(&[&logs.write("copy", &all)]), (0, 20));
    // A copy whose first rows were cut off, and which has grown.
    let cut = accesses("between", 7..23);
    assert_eq!(logs.import(&[&logs.write("cut", &cut)]), (3, 13));
    assert_eq!(logs.import(&[&logs.write("cut", &cut)]), (0, 16));
}

/// A corrected row that equals one in the ledger may be another event, and must not be lost.
#[test]
fn a_rejected_row_can_be_written_although_the_ledger_has_an_equal_one() {
    let logs = Logs::new(WITHOUT_IDS);
    let rejects = logs.dir.path().join("rejects");
    let good = accesses("kept", 0..5);
    let twice: String = good.lines().map(|row| format!("{row}\n{}\n", row.trim_end_matches('}'))).collect();
    let log = logs.write("log", twice);
    let first = json(&logs.run(&[&log], &["--rejects", rejects.to_str().unwrap()]).expect_code(2));
    assert_eq!((&first["appended"], &first["bad_rows"]), (&5.into(), &5.into()), "{first}");
    let kept = fs::read_to_string(&rejects).unwrap();
    fs::write(&rejects, kept.replace("\"\n", "\"}\n")).unwrap();
    let ambiguous = logs.run(&[&rejects], &["--rejects", rejects.to_str().unwrap()]).expect_code(2);
    assert_eq!(counts(&json(&ambiguous)), (0, 0, 5));
    let other = json(&logs.run(&[&rejects], &["--equal-rows", "other"]).expect_code(0));
    assert_eq!(counts(&other), (5, 0, 0));
    assert_eq!(logs.import(&[&rejects]), (0, 5));
}

/// A run of equal rows looks like a copy, but two servers behind one load balancer log such rows too.
#[test]
fn rows_that_look_like_a_copy_are_another_server_s_if_the_user_says_so() {
    let logs = Logs::new(WITHOUT_IDS);
    assert_eq!(logs.import(&[&logs.write("one", accesses("balanced", [1, 5, 6, 7, 9]))]), (5, 0));
    let two = logs.write("two", accesses("balanced", [3, 5, 6, 7, 8]));
    let other = json(&logs.run(&[&two], &["--equal-rows", "other"]).expect_code(0));
    assert_eq!((&other["appended"], &other["duplicates"]), (&5.into(), &0.into()));
    let three = logs.write("three", accesses("balanced", [2, 5, 6, 7, 10]));
    let taken = logs.run(&[&three], &[]).expect_code(0);
    assert!(
        taken.stderr.contains("3 rows were skipped as copies of rows from other files"),
        "{}",
        taken.stderr
    );
}

/// Two servers' logs can have equal rows, and so can two exports of one log. Only the user can tell which.
#[test]
fn a_row_that_may_or_may_not_be_known_is_ambiguous_until_the_user_decides() {
    for (choice, expected) in [("same", (0, 1)), ("other", (1, 0))] {
        let logs = Logs::new(WITHOUT_IDS);
        let who = format!("doubt-{choice}");
        assert_eq!(logs.import(&[&logs.write("one", accesses(&who, [1, 5, 9]))]), (3, 0));
        let two = logs.write("two", accesses(&who, [3, 5, 7]));
        let ambiguous = logs.run(&[&two], &[]).expect_code(2);
        assert!(
            ambiguous.stderr.contains("two: line 2: the row has no ID and matches a record"),
            "{}",
            ambiguous.stderr
        );
        assert_eq!((&json(&ambiguous)["appended"], &json(&ambiguous)["doubtful"]), (&2.into(), &1.into()));
        let resolved = json(&logs.run(&[&two], &["--equal-rows", choice]).expect_code(0));
        let (appended, known) = expected;
        assert_eq!((&resolved["appended"], &resolved["duplicates"]), (&appended.into(), &(known + 2).into()));
        // The next import no longer finds the row ambiguous.
        assert_eq!(logs.import(&[&two]), (0, 3));
    }
}

/// An ambiguous row must be saved as well as reported, because its log may be gone when the user decides.
#[test]
fn an_ambiguous_row_is_saved_and_known_when_its_log_comes_again() {
    for (choice, appended) in [("same", 0), ("other", 1)] {
        let logs = Logs::new(WITHOUT_IDS);
        let who = format!("asked-{choice}");
        assert_eq!(logs.import(&[&logs.write("one", accesses(&who, [1, 5, 9]))]), (3, 0));
        let two = logs.write("two", accesses(&who, [3, 5, 7]));
        let rejects = logs.dir.path().join("rejects");
        let keep = ["--rejects", rejects.to_str().unwrap()];
        let ambiguous = json(&logs.run(&[&two], &keep).expect_code(2));
        assert_eq!(counts(&ambiguous), (2, 0, 1));
        assert!(fs::read_to_string(&rejects).unwrap().ends_with(&format!("\n{}", accesses(&who, [5]))));
        let resolved = logs.run(&[&rejects], &[&keep[..], &["--equal-rows", choice]].concat());
        assert_eq!(counts(&json(&resolved.expect_code(0))), (appended, 1 - appended, 0));
        assert_eq!(rejected_rows(&rejects), "");
        assert_eq!(logs.import(&[&two]), (0, 3));
    }
}

/// The first row of both logs must not silently be written only once.
#[test]
fn two_logs_that_begin_with_the_same_row_are_not_mistaken_for_one_that_grew() {
    for (mapping, name) in [(WITHOUT_IDS, "begin"), (LICENCES, "licence")] {
        for (choice, appended) in [("same", 0), ("other", 1)] {
            let logs = Logs::new(mapping);
            let who = format!("{name}-{choice}");
            let one = logs.write("one", accesses(&who, [1, 2, 3]));
            let two = logs.write("two", accesses(&who, [1, 4, 5, 6]));
            assert_eq!(imported(&logs, &[&one]), (3, 0, 0));
            for (new, known) in [(3, 0), (0, 3)] {
                let ambiguous = logs.run(&[&two], &[]).expect_code(2);
                assert!(
                    ambiguous.stderr.contains("two: line 1: the row has no ID and matches a record"),
                    "{}",
                    ambiguous.stderr
                );
                assert_eq!(counts(&json(&ambiguous)), (new, known, 1), "{name} {choice}");
                // The two logs are distinguished by what is in the ledger, not by the importer's cache.
                logs.remove_cache();
            }
            let resolved = json(&logs.run(&[&two], &["--equal-rows", choice]).expect_code(0));
            assert_eq!(counts(&resolved), (appended, 4 - appended, 0), "{name} {choice}");
            assert_eq!(imported(&logs, &[&one]), (0, 3, 0));
            if choice == "other" {
                assert_eq!(imported(&logs, &[&two, &one]), (0, 7, 0));
                // A third log that continues as the second did.
                let three = logs.write("three", accesses(&who, [1, 4, 7]));
                assert_eq!(counts(&json(&logs.run(&[&three], &[]).expect_code(2))), (1, 0, 2));
            }
        }
    }
}

#[test]
fn a_long_log_is_known_row_by_row_however_much_of_it_there_was_before() {
    let logs = Logs::new(WITHOUT_IDS);
    let mut before = 0;
    for length in [3, 255, 256, 257, 900] {
        let log = logs.write("log", accesses("long", 0..length));
        assert_eq!(logs.import(&[&log]), (length - before, before));
        assert_eq!(logs.import(&[&log]), (0, length));
        before = length;
    }
    // Only a copy begins with so many equal rows.
    let copy = logs.write("copy", accesses("long", (0..300).chain(1_000..1_010)));
    assert_eq!(imported(&logs, &[&copy]), (10, 300, 0));
}

/// Otherwise the row would silently be written twice.
#[test]
fn a_rejected_row_that_reached_the_ledger_in_another_way_is_ambiguous() {
    let logs = Logs::new(WITHOUT_IDS);
    let kept =
        |name: &str, seconds: &[u64]| logs.write(name, rejects(&accesses("again", seconds.iter().copied())));
    assert_eq!(logs.import(&[&kept("monday", &[5])]), (1, 0));
    let tuesday = kept("tuesday", &[3, 5]);
    let ambiguous = logs.run(&[&tuesday], &[]).expect_code(2);
    assert!(
        ambiguous.stderr.contains("tuesday: line 3: the row has no ID and matches a record"),
        "{}",
        ambiguous.stderr
    );
    assert_eq!(counts(&json(&ambiguous)), (1, 0, 1));
    let same = json(&logs.run(&[&tuesday], &["--equal-rows", "same"]).expect_code(0));
    assert_eq!(counts(&same), (0, 2, 0));
    // The mapping was corrected, and the log is imported again.
    assert_eq!(logs.import(&[&logs.write("log", accesses("again", 10..15))]), (5, 0));
    let ambiguous = logs.run(&[&kept("rejects", &[11, 12])], &[]).expect_code(2);
    assert_eq!(counts(&json(&ambiguous)), (0, 0, 2));
}

/// The error advises joining the files. Doing so must not write the row after the cut again.
#[test]
fn a_log_that_was_rotated_within_a_row_is_joined_without_writing_a_row_twice() {
    let logs = Logs::new(WITHOUT_IDS);
    let lines: Vec<String> = accesses("parted", 0..8).lines().map(str::to_owned).collect();
    let line = |tag: &str, text: &str| format!("2026-12-16T01:30:00.1Z stdout {tag} {text}\n");
    let whole = |numbers: std::ops::Range<usize>| -> String {
        lines[numbers].iter().map(|row| line("F", row)).collect()
    };
    let (begins, ends) = lines[3].split_at(30);
    let old = whole(0..3) + &line("P", begins);
    let new = |until: usize| line("F", ends) + &whole(4..until);
    let apart =
        json(&logs.run(&[&logs.write("log.1", &old), &logs.write("log", new(5))], &[]).expect_code(2));
    assert_eq!((&apart["appended"], &apart["bad_rows"]), (&4.into(), &2.into()), "{apart}");
    assert_eq!(logs.import(&[&logs.write("joined", old.clone() + &new(5))]), (1, 4));
    // The log grows, and is imported both joined and by itself.
    for (until, appended) in [(5, 0), (6, 1), (7, 1)] {
        let joined = logs.write("joined", old.clone() + &new(until));
        assert_eq!(logs.import(&[&joined]), (appended, until as u64 - appended));
        let log = json(&logs.run(&[&logs.write("log", new(until))], &[]).expect_code(2));
        assert_eq!((&log["appended"], &log["doubtful"]), (&0.into(), &0.into()), "{log}");
    }
}

/// Several parts of a long row may follow the cut, and rows of the other output stream may precede them.
#[test]
fn a_row_is_known_wherever_its_log_was_rotated_within_the_row_before() {
    let logs = Logs::new(WITHOUT_IDS);
    let line = |stream: &str, tag: &str, text: &str| {
        format!("2026-12-16T01:30:00.1Z {stream} {tag} {}\n", text.trim_end())
    };
    for cut in [1, 2, 4] {
        let [long, error, next] = [1, 2, 3].map(|at| accesses(&format!("cut-{cut}"), [at]));
        let lines = [
            line("stdout", "P", &long[..20]),
            line("stdout", "P", &long[20..40]),
            line("stderr", "F", &error),
            line("stdout", "P", &long[40..50]),
            line("stdout", "F", &long[50..]),
            line("stdout", "F", &next),
        ];
        let (old, new) = (lines[..cut].concat(), lines[cut..].concat());
        let files = [logs.write("log.1", &old), logs.write("log", &new)];
        let apart = json(&logs.run(&[&files[0], &files[1]], &[]).expect_code(2));
        assert_eq!((&apart["appended"], &apart["bad_rows"]), (&2.into(), &2.into()), "{cut}: {apart}");
        assert_eq!(logs.import(&[&logs.write("joined", old + &new)]), (1, 2), "{cut}");
    }
    // If the joined log is imported first, the row after the cut must not be written again.
    let [first, second, cut, next] = [10, 11, 12, 13].map(|at| accesses("halves", [at]));
    let old =
        [first, second].map(|row| line("stdout", "F", &row)).concat() + &line("stdout", "P", &cut[..20]);
    let new = line("stdout", "F", &cut[20..]) + &line("stdout", "F", &next);
    assert_eq!(logs.import(&[&logs.write("joined", old.clone() + &new)]), (4, 0));
    let halves = json(&logs.run(&[&logs.write("log.1", old), &logs.write("log", new)], &[]).expect_code(2));
    assert_eq!(counts(&halves), (0, 2, 1), "{halves}");
}

/// It may be a log that was rotated within a second, or the row in which two exports overlap.
#[test]
fn a_row_that_equals_one_where_another_log_ends_is_written_and_counted() {
    let logs = Logs::new(WITHOUT_IDS);
    assert_eq!(logs.import(&[&logs.write("one", accesses("overlap", 1..5))]), (4, 0));
    let two = logs.write("two", accesses("overlap", 4..8));
    let written = logs.run(&[&two], &[]).expect_code(0);
    assert!(written.stderr.contains("1 appended rows are identical"), "{}", written.stderr);
    assert_eq!((&json(&written)["appended"], &json(&written)["repeated"]), (&4.into(), &1.into()));
    let three = logs.write("three", accesses("overlap", 7..10));
    let same = json(&logs.run(&[&three], &["--equal-rows", "same"]).expect_code(0));
    assert_eq!(counts(&same), (2, 1, 0));
}

/// No log is rotated between two equal rows of one millisecond, so two exports may overlap in this row.
#[test]
fn a_row_of_the_same_millisecond_as_one_of_another_log_is_ambiguous() {
    let logs = Logs::new(WITHOUT_IDS.replace(", precision = \"second\"", "").leak());
    let accesses = |at_ms: &[u64]| -> String {
        at_ms.iter().map(|at_ms| row("", *at_ms).replace("clinic", "precise")).collect()
    };
    assert_eq!(logs.import(&[&logs.write("one", accesses(&[1_696, 5_119, 10_443]))]), (3, 0));
    let ambiguous = logs.run(&[&logs.write("two", accesses(&[10_443]))], &[]).expect_code(2);
    assert_eq!(counts(&json(&ambiguous)), (0, 0, 1));
}

/// Without times of day, all rows have the same time. A second export must not be taken for a rotated log.
#[test]
fn a_day_that_was_exported_again_is_ambiguous() {
    let days: &'static str = WITHOUT_IDS.replace("precision = \"second\"", "precision = \"day\"").leak();
    assert_ne!(days, WITHOUT_IDS);
    let logs = Logs::new(days);
    assert_eq!(logs.import(&[&logs.write("one", accesses("daily", 0..9))]), (9, 0));
    let again = logs.write("two", accesses("daily", (0..9).rev()));
    let ambiguous = logs.run(&[&again], &[]).expect_code(2);
    assert_eq!(counts(&json(&ambiguous)), (0, 0, 9));
    let same = logs.run(&[&again], &["--equal-rows", "same"]).expect_code(0);
    assert!(same.stderr.contains("9 rows were skipped as copies"), "{}", same.stderr);
    let other = logs.run(&[&again], &["--equal-rows", "other"]).expect_code(0);
    assert!(other.stderr.contains("9 appended rows are identical"), "{}", other.stderr);
}

/// Otherwise the row would be reported by every import, for as long as its log is kept.
#[test]
fn a_row_that_was_corrected_and_imported_is_known_when_its_log_comes_again() {
    let without_ids = |rows| (WITHOUT_IDS, rows, accesses(&format!("corrected-{rows}"), 0..rows));
    for (mapping, rows, good) in [without_ids(10), without_ids(400), (MAPPING, 10, rows("corrected", 0..10))]
    {
        let logs = Logs::new(mapping);
        let rejects = logs.dir.path().join("rejects");
        let keep = ["--rejects", rejects.to_str().unwrap()];
        let bad: String = good
            .lines()
            .enumerate()
            .map(|(at, row)| if at as u64 == rows - 3 { row.trim_end_matches('}') } else { row })
            .flat_map(|row| [row, "\n"])
            .collect();
        let log = logs.write("log", bad);
        let first = json(&logs.run(&[&log], &keep).expect_code(2));
        assert_eq!((&first["appended"], &first["bad_rows"]), (&(rows - 1).into(), &1.into()), "{first}");
        fs::write(&rejects, fs::read_to_string(&rejects).unwrap().replace("\"\n", "\"}\n")).unwrap();
        assert_eq!(logs.import(&[&rejects]), (1, 0));
        assert_eq!(logs.import(&[&log]), (0, rows));
    }
}

/// Correcting one log's row must not count for the other log's, which would then silently be lost.
#[test]
fn equal_bad_rows_at_the_start_of_two_logs_are_two_events() {
    let logs = Logs::new(WITHOUT_IDS);
    let rejects = logs.dir.path().join("rejects");
    let keep = ["--rejects", rejects.to_str().unwrap()];
    let files = ["one", "two"].map(|bureau| {
        let good = accesses(&format!("office-{bureau}"), 0..3);
        logs.write(bureau, format!("{{\"at\":1600000005000}}\n{good}"))
    });
    for file in &files {
        let output = json(&logs.run(&[file], &keep).expect_code(2));
        assert_eq!((&output["appended"], &output["bad_rows"]), (&3.into(), &1.into()), "{output}");
        let corrected = fs::read_to_string(&rejects).unwrap().replace(
            "5000}",
            &format!("5000,\"consumer\":\"org:{}\"}}", file.file_name().unwrap().display()),
        );
        fs::write(&rejects, corrected).unwrap();
        assert_eq!(logs.import(&[&rejects]), (1, 0));
        fs::remove_file(&rejects).unwrap();
    }
    assert_eq!(logs.import(&[&files[0], &files[1]]), (0, 8));
}

/// The row is corrected once per file. It must not be written twice, nor be reported by every later import.
#[test]
fn a_bad_row_of_a_log_and_of_its_export_is_written_once() {
    let logs = Logs::new(WITHOUT_IDS);
    let rejects = logs.dir.path().join("rejects");
    let row = accesses("exported", [2]);
    let file = |name, seconds: std::ops::Range<u64>| {
        logs.write(name, accesses("exported", seconds).replace(&row, &row.replace('}', "")))
    };
    let files = [file("log", 0..4), file("export", 1..6)];
    let import = |more: &[&str]| logs.run(&[&files[0], &files[1]], more);
    let output = json(&import(&["--rejects", rejects.to_str().unwrap()]).expect_code(2));
    assert_eq!(output["bad_rows"], 2, "{output}");
    fs::write(&rejects, fs::read_to_string(&rejects).unwrap().replace("\"\n", "\"}\n")).unwrap();
    assert_eq!(counts(&json(&logs.run(&[&rejects], &[]).expect_code(2))), (1, 0, 1));
    assert_eq!(counts(&json(&logs.run(&[&rejects], &["--equal-rows", "same"]).expect_code(0))), (0, 2, 0));
    assert_eq!(counts(&json(&import(&[]).expect_code(0))), (0, 9, 0));
}

/// If the second copy counted as written while the first is ambiguous, the row would never be reported again.
#[test]
fn a_corrected_row_that_is_twice_in_the_rejects_is_reported_until_the_user_decides() {
    let logs = Logs::new(WITHOUT_IDS);
    let rejects = logs.dir.path().join("rejects");
    let row = accesses("twice", [2]);
    let file = |name, seconds: std::ops::Range<u64>| {
        logs.write(name, accesses("twice", seconds).replace(&row, &row.replace('}', "")))
    };
    let files = [file("log", 0..4), file("export", 1..6)];
    let import = |more: &[&str]| logs.run(&[&files[0], &files[1]], more);
    import(&["--rejects", rejects.to_str().unwrap()]).expect_code(2);
    let kept = fs::read_to_string(&rejects).unwrap().replace("\"\n", "\"}\n");
    fs::write(&rejects, kept.repeat(2)).unwrap();
    assert_eq!(counts(&json(&logs.run(&[&rejects], &[]).expect_code(2))), (1, 2, 1));
    let output = json(&import(&[]).expect_code(2));
    assert_eq!((counts(&output), &output["bad_rows"]), ((0, 8, 0), &1.into()), "the export's");
    assert_eq!(counts(&json(&logs.run(&[&rejects], &["--equal-rows", "same"]).expect_code(0))), (0, 4, 0));
    assert_eq!(counts(&json(&import(&[]).expect_code(0))), (0, 9, 0));
}

/// The rows after it do not distinguish the copy from the log. The access must still not be written twice.
#[test]
fn a_corrected_row_of_a_log_of_one_second_and_of_its_copy_is_written_once() {
    let logs = Logs::new(WITHOUT_IDS);
    let rejects = logs.dir.path().join("rejects");
    let rows = accesses("bad-and-copied", [1]).replace('}', "") + &accesses("copied", [1]);
    let files = ["log", "copy"].map(|name| logs.write(name, &rows));
    logs.run(&[&files[0], &files[1]], &["--rejects", rejects.to_str().unwrap()]).expect_code(2);
    fs::write(&rejects, fs::read_to_string(&rejects).unwrap().replace("\"\n", "\"}\n")).unwrap();
    assert_eq!(logs.import(&[&rejects]), (1, 0));
    assert_eq!(logs.import(&[&files[0], &files[1]]), (0, 4));
}

/// Otherwise its row would be reported again after each correction.
#[test]
fn a_log_of_one_bad_row_that_is_copied_again_is_known_once_it_was_corrected() {
    let logs = Logs::new(WITHOUT_IDS);
    let rejects = logs.dir.path().join("rejects");
    let keep = ["--rejects", rejects.to_str().unwrap()];
    let log = |night: u64| logs.write(&format!("log-{night}"), accesses("alone", [1]).replace('}', ""));
    logs.run(&[&log(0)], &keep).expect_code(2);
    fs::write(&rejects, fs::read_to_string(&rejects).unwrap().replace("\"\n", "\"}\n")).unwrap();
    assert_eq!(logs.import(&[&rejects]), (1, 0));
    assert_eq!(logs.import(&[&log(1)]), (0, 1));
}

/// A bad row's position must not depend on the log's first good row, because the log may have none yet.
#[test]
fn a_corrected_row_of_a_log_that_had_no_other_is_known_when_it_has_grown() {
    let logs = Logs::new(WITHOUT_IDS);
    let rejects = logs.dir.path().join("rejects");
    let bad = accesses("first", [1]).replace('}', "");
    let log = logs.write("log", &bad);
    logs.run(&[&log], &["--rejects", rejects.to_str().unwrap()]).expect_code(2);
    fs::write(&log, bad + &accesses("first", [300, 360])).unwrap();
    fs::write(&rejects, fs::read_to_string(&rejects).unwrap().replace("\"\n", "\"}\n")).unwrap();
    assert_eq!(logs.import(&[&rejects]), (1, 0));
    assert_eq!(logs.import(&[&log]), (2, 1));
}

/// Nightly exports overlap. The ledger has the corrected row by its ID, so later ones must not report it.
#[test]
fn a_corrected_row_that_a_later_export_has_elsewhere_is_known() {
    let logs = Logs::new(MAPPING);
    let rejects = logs.dir.path().join("rejects");
    let keep = ["--rejects", rejects.to_str().unwrap()];
    let all = rows("days", 0..4).replace(&row("days-2", 2), &row("days-2", 2).replace('}', ""));
    let later = all.split_once('\n').unwrap().1.to_owned();
    for (export, appended) in [(all, 1), (later, 0)] {
        let export = logs.write("export", export);
        assert_eq!(json(&logs.run(&[&export], &keep).expect_code(2))["bad_rows"], 1);
        fs::write(&rejects, fs::read_to_string(&rejects).unwrap().replace("\"\n", "\"}\n")).unwrap();
        assert_eq!(logs.import(&[&rejects]), (appended, 1 - appended));
        fs::remove_file(&rejects).unwrap();
        logs.run(&[&export], &[]).expect_code(0);
    }
}

/// The NUL bytes must not be rejected as the rest of a row, or as a row that may hide others.
#[test]
fn nul_bytes_at_the_end_of_a_log_are_reported_and_do_not_fail_the_import() {
    let logs = Logs::new(WITHOUT_IDS);
    let log = logs.write("log", accesses("ahead", 0..3) + &"\0".repeat(512));
    for appended in [3, 0] {
        let output = logs.run(&[&log], &[]).expect_code(0);
        assert_eq!(json(&output)["appended"], appended);
        assert!(output.stderr.contains("skipped 1 runs of NUL bytes"), "{}", output.stderr);
    }
}
