//! `muniment record import` of logs that give their exchanges no ids: whose equal rows are one access, and whose are two.

use std::fs;
use std::path::Path;

use serde_json::Value;

use crate::import::{Logs, MAPPING, NAMELESS, kept, rejects, row, rows};
use crate::ledger::json;

/// A kind of record that has no room for an exchange's id.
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

/// How many rows were appended, were there, and are doubtful.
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

/// The log was rotated within a second, and read on both sides of that: an access of this second was lost.
#[test]
fn a_log_that_is_rotated_within_a_second_loses_no_access() {
    for order in [["log", "log.1"], ["log.1", "log"]] {
        let logs = Logs::new(NAMELESS);
        let who = format!("rotated-{}", order[0]);
        let import = |old: &[u64], new: &[u64]| {
            logs.write("log.1", accesses(&who, old.iter().copied()));
            logs.write("log", accesses(&who, new.iter().copied()));
            let files = order.map(|name| logs.dir.path().join(name));
            logs.import(&[&files[0], &files[1]])
        };
        assert_eq!(import(&[1, 2, 3, 4], &[4]), (5, 0), "{order:?}");
        assert_eq!(import(&[1, 2, 3, 4], &[4, 4, 5, 6]), (3, 5), "{order:?}");
        // What was written between the import and the rotation.
        assert_eq!(import(&[1, 2, 3, 4, 4, 4], &[4, 4, 5, 6]), (2, 8), "{order:?}");
        assert_eq!(import(&[1, 2, 3, 4, 4, 4], &[4, 4, 5, 6]), (0, 10), "{order:?}");
    }
}

/// Rows that stood alone between new ones were written again.
#[test]
fn known_rows_are_known_between_any_number_of_rows_that_a_better_mapping_can_read() {
    let other_names = |at: u64| accesses("between", [at]).replace("\"at\"", "\"time\"");
    let all: String =
        (0..20).map(|at| if at % 2 == 0 { accesses("between", [at]) } else { other_names(at) }).collect();
    let logs = Logs::new(NAMELESS);
    let first = json(&logs.run(&[&logs.write("log", &all)], &[]).expect_code(2));
    assert_eq!((&first["appended"], &first["bad_rows"]), (&10.into(), &10.into()), "{first}");
    let at = "{ field = \"at\", unit = \"ms\", precision = \"second\"";
    let either = format!("[{at}, optional = true }}, {} }}]", at.replace("\"at\"", "\"time\""));
    let logs = Logs::new(NAMELESS.replace(&format!("{at} }}"), &either).leak());
    assert_eq!(logs.import(&[&logs.write("log", &all)]), (10, 10));
    assert_eq!(logs.import(&[&logs.write("copy", &all)]), (0, 20));
    // A copy whose first rows were cut off, and which has grown.
    let cut = accesses("between", 7..23);
    assert_eq!(logs.import(&[&logs.write("cut", &cut)]), (3, 13));
    assert_eq!(logs.import(&[&logs.write("cut", &cut)]), (0, 16));
}

/// Corrected, a row that equals one in the ledger was lost, though README says that it is written.
#[test]
fn a_kept_row_can_be_written_although_the_ledger_has_an_equal_one() {
    let logs = Logs::new(NAMELESS);
    let rejects = logs.dir.path().join("rejects");
    let good = accesses("kept", 0..5);
    let twice: String = good.lines().map(|row| format!("{row}\n{}\n", row.trim_end_matches('}'))).collect();
    let log = logs.write("log", twice);
    let first = json(&logs.run(&[&log], &["--rejects", rejects.to_str().unwrap()]).expect_code(2));
    assert_eq!((&first["appended"], &first["bad_rows"]), (&5.into(), &5.into()), "{first}");
    let kept = fs::read_to_string(&rejects).unwrap();
    fs::write(&rejects, kept.replace("\"\n", "\"}\n")).unwrap();
    let asked = logs.run(&[&rejects], &["--rejects", rejects.to_str().unwrap()]).expect_code(2);
    assert_eq!(counts(&json(&asked)), (0, 0, 5));
    let other = json(&logs.run(&[&rejects], &["--equal-rows", "other"]).expect_code(0));
    assert_eq!(counts(&other), (5, 0, 0));
    assert_eq!(logs.import(&[&rejects]), (0, 5));
}

/// Where equal rows stand beside each other they look like a copy. Two servers that are asked by one balancer log such rows, too.
#[test]
fn rows_that_look_like_a_copy_are_another_server_s_if_the_user_says_so() {
    let logs = Logs::new(NAMELESS);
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

/// Two servers' logs have equal rows, and so have two exports of one log: only who asks for the import can tell.
#[test]
fn where_nobody_can_tell_whether_a_row_is_known_the_user_is_asked() {
    for (answer, expected) in [("same", (0, 1)), ("other", (1, 0))] {
        let logs = Logs::new(NAMELESS);
        let who = format!("doubt-{answer}");
        assert_eq!(logs.import(&[&logs.write("one", accesses(&who, [1, 5, 9]))]), (3, 0));
        let two = logs.write("two", accesses(&who, [3, 5, 7]));
        let asked = logs.run(&[&two], &[]).expect_code(2);
        assert!(
            asked.stderr.contains("two: line 2: the row has no ID and matches a record"),
            "{}",
            asked.stderr
        );
        assert_eq!((&json(&asked)["appended"], &json(&asked)["doubtful"]), (&2.into(), &1.into()));
        let answered = json(&logs.run(&[&two], &["--equal-rows", answer]).expect_code(0));
        let (appended, known) = expected;
        assert_eq!((&answered["appended"], &answered["duplicates"]), (&appended.into(), &(known + 2).into()));
        // The next night nobody is asked again.
        assert_eq!(logs.import(&[&two]), (0, 3));
    }
}

/// It was named, and not kept: the log was gone when the answer came.
#[test]
fn a_row_that_is_asked_about_is_kept_and_known_when_its_log_comes_again() {
    for (answer, appended) in [("same", 0), ("other", 1)] {
        let logs = Logs::new(NAMELESS);
        let who = format!("asked-{answer}");
        assert_eq!(logs.import(&[&logs.write("one", accesses(&who, [1, 5, 9]))]), (3, 0));
        let two = logs.write("two", accesses(&who, [3, 5, 7]));
        let rejects = logs.dir.path().join("rejects");
        let keep = ["--rejects", rejects.to_str().unwrap()];
        let asked = json(&logs.run(&[&two], &keep).expect_code(2));
        assert_eq!(counts(&asked), (2, 0, 1));
        assert!(fs::read_to_string(&rejects).unwrap().ends_with(&format!("\n{}", accesses(&who, [5]))));
        let answered = logs.run(&[&rejects], &[&keep[..], &["--equal-rows", answer]].concat());
        assert_eq!(counts(&json(&answered.expect_code(0))), (appended, 1 - appended, 0));
        assert_eq!(kept(&rejects), "");
        assert_eq!(logs.import(&[&two]), (0, 3));
    }
}

/// The row that both begin with was written once, and the exit code was 0.
#[test]
fn two_logs_that_begin_with_the_same_row_do_not_pass_for_one_that_grew() {
    for (mapping, name) in [(NAMELESS, "begin"), (LICENCES, "licence")] {
        for (answer, appended) in [("same", 0), ("other", 1)] {
            let logs = Logs::new(mapping);
            let who = format!("{name}-{answer}");
            let one = logs.write("one", accesses(&who, [1, 2, 3]));
            let two = logs.write("two", accesses(&who, [1, 4, 5, 6]));
            assert_eq!(imported(&logs, &[&one]), (3, 0, 0));
            for (new, known) in [(3, 0), (0, 3)] {
                let asked = logs.run(&[&two], &[]).expect_code(2);
                assert!(
                    asked.stderr.contains("two: line 1: the row has no ID and matches a record"),
                    "{}",
                    asked.stderr
                );
                assert_eq!(counts(&json(&asked)), (new, known, 1), "{name} {answer}");
                // What tells the two apart is in the ledger, not in what the importer remembers.
                logs.forget();
            }
            let answered = json(&logs.run(&[&two], &["--equal-rows", answer]).expect_code(0));
            assert_eq!(counts(&answered), (appended, 4 - appended, 0), "{name} {answer}");
            assert_eq!(imported(&logs, &[&one]), (0, 3, 0));
            if answer == "other" {
                assert_eq!(imported(&logs, &[&two, &one]), (0, 7, 0));
                // A third one that goes on as the second did.
                let three = logs.write("three", accesses(&who, [1, 4, 7]));
                assert_eq!(counts(&json(&logs.run(&[&three], &[]).expect_code(2))), (1, 0, 2));
            }
        }
    }
}

#[test]
fn a_long_log_is_known_row_by_row_however_much_of_it_there_was_before() {
    let logs = Logs::new(NAMELESS);
    let mut before = 0;
    for length in [3, 255, 256, 257, 900] {
        let log = logs.write("log", accesses("long", 0..length));
        assert_eq!(logs.import(&[&log]), (length - before, before));
        assert_eq!(logs.import(&[&log]), (0, length));
        before = length;
    }
    // Nothing else begins with as many equal rows.
    let copy = logs.write("copy", accesses("long", (0..300).chain(1_000..1_010)));
    assert_eq!(imported(&logs, &[&copy]), (10, 300, 0));
}

/// It was written twice, and nothing was said of it.
#[test]
fn a_kept_row_that_came_into_the_ledger_in_another_way_is_asked_about() {
    let logs = Logs::new(NAMELESS);
    let kept =
        |name: &str, seconds: &[u64]| logs.write(name, rejects(&accesses("again", seconds.iter().copied())));
    assert_eq!(logs.import(&[&kept("monday", &[5])]), (1, 0));
    let tuesday = kept("tuesday", &[3, 5]);
    let asked = logs.run(&[&tuesday], &[]).expect_code(2);
    assert!(
        asked.stderr.contains("tuesday: line 3: the row has no ID and matches a record"),
        "{}",
        asked.stderr
    );
    assert_eq!(counts(&json(&asked)), (1, 0, 1));
    let same = json(&logs.run(&[&tuesday], &["--equal-rows", "same"]).expect_code(0));
    assert_eq!(counts(&same), (0, 2, 0));
    // The mapping was corrected, and the log came again.
    assert_eq!(logs.import(&[&logs.write("log", accesses("again", 10..15))]), (5, 0));
    let asked = logs.run(&[&kept("rejects", &[11, 12])], &[]).expect_code(2);
    assert_eq!(counts(&json(&asked)), (0, 0, 2));
}

/// The message says that the files be joined: the row behind the cut was written again.
#[test]
fn a_log_that_was_rotated_within_a_row_is_joined_without_writing_a_row_twice() {
    let logs = Logs::new(NAMELESS);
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
    // The log goes on, joined and by itself.
    for (until, appended) in [(5, 0), (6, 1), (7, 1)] {
        let joined = logs.write("joined", old.clone() + &new(until));
        assert_eq!(logs.import(&[&joined]), (appended, until as u64 - appended));
        let log = json(&logs.run(&[&logs.write("log", new(until))], &[]).expect_code(2));
        assert_eq!((&log["appended"], &log["doubtful"]), (&0.into(), &0.into()), "{log}");
    }
}

/// Of a long row several parts may lie behind the cut, and before them rows of the other stream.
#[test]
fn a_row_is_known_wherever_its_log_was_rotated_within_the_row_before() {
    let logs = Logs::new(NAMELESS);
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
    // The joined log came first: the row behind the cut was written again.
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
    let logs = Logs::new(NAMELESS);
    assert_eq!(logs.import(&[&logs.write("one", accesses("overlap", 1..5))]), (4, 0));
    let two = logs.write("two", accesses("overlap", 4..8));
    let written = logs.run(&[&two], &[]).expect_code(0);
    assert!(written.stderr.contains("1 appended rows are identical"), "{}", written.stderr);
    assert_eq!((&json(&written)["appended"], &json(&written)["repeated"]), (&4.into(), &1.into()));
    let three = logs.write("three", accesses("overlap", 7..10));
    let same = json(&logs.run(&[&three], &["--equal-rows", "same"]).expect_code(0));
    assert_eq!(counts(&same), (2, 1, 0));
}

/// No log is rotated between two equal rows of one millisecond: the row in which two exports overlap was written twice.
#[test]
fn a_row_of_the_same_millisecond_as_one_of_another_log_is_asked_about() {
    let logs = Logs::new(NAMELESS.replace(", precision = \"second\"", "").leak());
    let accesses = |at_ms: &[u64]| -> String {
        at_ms.iter().map(|at_ms| row("", *at_ms).replace("clinic", "precise")).collect()
    };
    assert_eq!(logs.import(&[&logs.write("one", accesses(&[1_696, 5_119, 10_443]))]), (3, 0));
    let asked = logs.run(&[&logs.write("two", accesses(&[10_443]))], &[]).expect_code(2);
    assert_eq!(counts(&json(&asked)), (0, 0, 1));
}

/// Rows of a log without times of day are all of one moment: its second export was written whole, as if the log had been rotated.
#[test]
fn a_day_that_was_exported_anew_is_asked_about() {
    let days: &'static str = NAMELESS.replace("precision = \"second\"", "precision = \"day\"").leak();
    assert_ne!(days, NAMELESS);
    let logs = Logs::new(days);
    assert_eq!(logs.import(&[&logs.write("one", accesses("daily", 0..9))]), (9, 0));
    let again = logs.write("two", accesses("daily", (0..9).rev()));
    let asked = logs.run(&[&again], &[]).expect_code(2);
    assert_eq!(counts(&json(&asked)), (0, 0, 9));
    let same = logs.run(&[&again], &["--equal-rows", "same"]).expect_code(0);
    assert!(same.stderr.contains("9 rows were skipped as copies"), "{}", same.stderr);
    let other = logs.run(&[&again], &["--equal-rows", "other"]).expect_code(0);
    assert!(other.stderr.contains("9 appended rows are identical"), "{}", other.stderr);
}

/// It was named again every night, as long as its log was kept.
#[test]
fn a_row_that_was_corrected_and_imported_is_known_when_its_log_comes_again() {
    let nameless = |rows| (NAMELESS, rows, accesses(&format!("corrected-{rows}"), 0..rows));
    for (mapping, rows, good) in [nameless(10), nameless(400), (MAPPING, 10, rows("corrected", 0..10))] {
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

/// One office's row was corrected, and the other's was taken for it: it was in the ledger for no file, and nobody was told.
#[test]
fn equal_bad_rows_with_which_two_logs_begin_are_two() {
    let logs = Logs::new(NAMELESS);
    let rejects = logs.dir.path().join("rejects");
    let keep = ["--rejects", rejects.to_str().unwrap()];
    let files = ["one", "two"].map(|office| {
        let good = accesses(&format!("office-{office}"), 0..3);
        logs.write(office, format!("{{\"at\":1600000005000}}\n{good}"))
    });
    for file in &files {
        let told = json(&logs.run(&[file], &keep).expect_code(2));
        assert_eq!((&told["appended"], &told["bad_rows"]), (&3.into(), &1.into()), "{told}");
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

/// The row was corrected twice, and written twice; then the export's was named every night.
#[test]
fn a_bad_row_of_a_log_and_of_its_export_is_written_once() {
    let logs = Logs::new(NAMELESS);
    let rejects = logs.dir.path().join("rejects");
    let row = accesses("exported", [2]);
    let file = |name, seconds: std::ops::Range<u64>| {
        logs.write(name, accesses("exported", seconds).replace(&row, &row.replace('}', "")))
    };
    let files = [file("log", 0..4), file("export", 1..6)];
    let import = |more: &[&str]| logs.run(&[&files[0], &files[1]], more);
    let told = json(&import(&["--rejects", rejects.to_str().unwrap()]).expect_code(2));
    assert_eq!(told["bad_rows"], 2, "{told}");
    fs::write(&rejects, fs::read_to_string(&rejects).unwrap().replace("\"\n", "\"}\n")).unwrap();
    assert_eq!(counts(&json(&logs.run(&[&rejects], &[]).expect_code(2))), (1, 0, 1));
    assert_eq!(counts(&json(&logs.run(&[&rejects], &["--equal-rows", "same"]).expect_code(0))), (0, 2, 0));
    assert_eq!(counts(&json(&import(&[]).expect_code(0))), (0, 9, 0));
}

/// The second copy was remembered as written, though the first one was asked about: nobody was told of the row again.
#[test]
fn a_corrected_row_that_stands_twice_among_the_rejects_is_named_until_it_is_answered() {
    let logs = Logs::new(NAMELESS);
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
    let told = json(&import(&[]).expect_code(2));
    assert_eq!((counts(&told), &told["bad_rows"]), ((0, 8, 0), &1.into()), "the export's");
    assert_eq!(counts(&json(&logs.run(&[&rejects], &["--equal-rows", "same"]).expect_code(0))), (0, 4, 0));
    assert_eq!(counts(&json(&import(&[]).expect_code(0))), (0, 9, 0));
}

/// The rows behind it did not tell the copy from the log, and the access was written twice without a word.
#[test]
fn a_corrected_row_of_a_log_of_one_second_and_of_its_copy_is_written_once() {
    let logs = Logs::new(NAMELESS);
    let rejects = logs.dir.path().join("rejects");
    let rows = accesses("bad-and-copied", [1]).replace('}', "") + &accesses("copied", [1]);
    let files = ["log", "copy"].map(|name| logs.write(name, &rows));
    logs.run(&[&files[0], &files[1]], &["--rejects", rejects.to_str().unwrap()]).expect_code(2);
    fs::write(&rejects, fs::read_to_string(&rejects).unwrap().replace("\"\n", "\"}\n")).unwrap();
    assert_eq!(logs.import(&[&rejects]), (1, 0));
    assert_eq!(logs.import(&[&files[0], &files[1]]), (0, 4));
}

/// Its row was named again after each correction.
#[test]
fn a_log_of_one_bad_row_that_is_copied_anew_is_known_once_it_was_corrected() {
    let logs = Logs::new(NAMELESS);
    let rejects = logs.dir.path().join("rejects");
    let keep = ["--rejects", rejects.to_str().unwrap()];
    let log = |night: u64| logs.write(&format!("log-{night}"), accesses("alone", [1]).replace('}', ""));
    logs.run(&[&log(0)], &keep).expect_code(2);
    fs::write(&rejects, fs::read_to_string(&rejects).unwrap().replace("\"\n", "\"}\n")).unwrap();
    assert_eq!(logs.import(&[&rejects]), (1, 0));
    assert_eq!(logs.import(&[&log(1)]), (0, 1));
}

/// Its place had been told by the log's first good row, which it had none of when it was named.
#[test]
fn a_corrected_row_of_a_log_that_had_no_other_is_known_when_it_has_grown() {
    let logs = Logs::new(NAMELESS);
    let rejects = logs.dir.path().join("rejects");
    let bad = accesses("first", [1]).replace('}', "");
    let log = logs.write("log", &bad);
    logs.run(&[&log], &["--rejects", rejects.to_str().unwrap()]).expect_code(2);
    fs::write(&log, bad + &accesses("first", [300, 360])).unwrap();
    fs::write(&rejects, fs::read_to_string(&rejects).unwrap().replace("\"\n", "\"}\n")).unwrap();
    assert_eq!(logs.import(&[&rejects]), (1, 0));
    assert_eq!(logs.import(&[&log]), (2, 1));
}

/// Nightly exports of the last days: the ledger had the corrected row by its id, and each export named it again.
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

/// They were refused as the rest of a row, or as a row in which others may stand.
#[test]
fn zeros_at_a_log_s_end_are_told_and_keep_no_import_from_being_whole() {
    let logs = Logs::new(NAMELESS);
    let log = logs.write("log", accesses("ahead", 0..3) + &"\0".repeat(512));
    for appended in [3, 0] {
        let told = logs.run(&[&log], &[]).expect_code(0);
        assert_eq!(json(&told)["appended"], appended);
        assert!(told.stderr.contains("skipped 1 runs of NUL bytes"), "{}", told.stderr);
    }
}
