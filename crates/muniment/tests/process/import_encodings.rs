//! `muniment record import` of files whose encoding differs from the mapping's. Such a file is refused whole,
//! and rows that were rejected all the same can still be imported with the right encoding.

use std::fs;

use crate::import::{Logs, MAPPING, WITHOUT_IDS, gzip, row};
use crate::ledger::json;

/// The only non-ASCII character in the logs.
const CHARACTER: &str = "\u{7532}";

fn gbk(text: &str) -> Vec<u8> {
    text.split(CHARACTER).map(str::as_bytes).collect::<Vec<_>>().join(&b"\xbc\xd7"[..])
}

fn logs(mapping: &str, encoding: &str) -> Logs {
    Logs::new(format!("encoding = \"{encoding}\"\n{mapping}").leak())
}

/// Reads a log in the wrong encoding row by row.
fn logs_in_certain_utf_8(mapping: &str) -> Logs {
    logs(&format!("encoding_is_certain = true\n{mapping}"), "utf-8")
}

#[test]
fn a_file_in_another_encoding_is_refused_before_any_row_is_written() {
    let log = row("refused-plain", 0) + &row(&format!("refused-{CHARACTER}"), 1);
    let unnamed = Logs::new(MAPPING);
    let log = unnamed.write("log", gbk(&log));

    let output = unnamed.run(&[&log], &[]).expect_code(2);
    assert!(output.stderr.contains("line 2: not UTF-8; set `encoding`"), "{}", output.stderr);
    let counts = json(&output);
    assert_eq!((&counts["appended"], &counts["bad_files"]), (&0.into(), &1.into()), "{counts}");
    unnamed.run(&[&log], &["--strict"]).expect_code(2);

    assert_eq!(logs(MAPPING, "gbk").import(&[&log]), (2, 0));
}

/// Rejected rows must be saved as their original bytes, because misdecoded text cannot be repaired.
#[test]
fn rejected_rows_can_be_read_in_the_right_encoding_whatever_other_files_there_were() {
    let rows =
        |name: &str| (0..3).map(|n| row(&format!("{name}-utf-8-{CHARACTER}-{n}"), n)).collect::<String>();
    let bad = format!("bad {CHARACTER}\n");
    let declared = logs_in_certain_utf_8(MAPPING);
    let good = declared.write("good", rows("good") + &bad);
    let misread = declared.write("misread.gz", gzip(gbk(&rows("misread"))));

    let rejects = declared.dir.path().join("again.log");
    let output = declared.run(&[&good, &misread], &["--rejects", rejects.to_str().unwrap()]);
    let counts = json(&output.expect_code(2));
    assert_eq!((&counts["appended"], &counts["bad_rows"]), (&3.into(), &4.into()), "{counts}");

    // Each file has one encoding.
    assert!(fs::read(&rejects).unwrap().ends_with(format!("\n{bad}").as_bytes()));
    let actual = logs(MAPPING, "gbk");
    assert_eq!(actual.import(&[&rejects.with_file_name("again-2.log")]), (3, 0));
    assert_eq!(actual.import(&[&misread]), (0, 3));
}

/// Rows that were also readable in the wrong encoding must not become ambiguous once the mapping is right.
#[test]
fn rows_without_ids_are_known_when_the_mapping_names_another_encoding() {
    let mapping = WITHOUT_IDS.replace("[body]", "[body]\nmatter = { field = \"id\", optional = true }");
    let matter = |n: u64| if n.is_multiple_of(2) { "" } else { CHARACTER };
    let log: String = (0..10).map(|n| row(matter(n), 7_000_000 + n * 1_000)).collect();
    let first = logs_in_certain_utf_8(&mapping);
    let log = first.write("log", gbk(&log));
    let counts = json(&first.run(&[&log], &[]).expect_code(2));
    assert_eq!((&counts["appended"], &counts["bad_rows"]), (&5.into(), &5.into()), "{counts}");
    assert_eq!(logs(&mapping, "gbk").import(&[&log]), (5, 5));
}

/// Corrected rows must not be written again when their log is imported again, even if no row follows them.
#[test]
fn rejected_rows_without_ids_are_known_when_their_log_comes_again() {
    let mapping = WITHOUT_IDS.replace("[body]", "[body]\nmatter = { field = \"id\", optional = true }");
    let cases =
        [(vec![0], vec![]), (vec![3], vec![0, 1, 2]), (vec![0, 2], vec![1, 3]), (vec![0, 1], vec![2])];
    for (moment, (bad, good)) in (77_000_000..).step_by(1_000).zip(cases) {
        let matter = |n: &u64| if bad.contains(n) { CHARACTER } else { "" };
        let log: String = (0..(bad.len() + good.len()) as u64).map(|n| row(matter(&n), moment)).collect();
        let first = logs_in_certain_utf_8(&mapping);
        let log = first.write("log", gbk(&log));
        let rejects = first.dir.path().join("again.log");
        let counts = json(&first.run(&[&log], &["--rejects", rejects.to_str().unwrap()]).expect_code(2));
        assert_eq!(counts["appended"], good.len(), "{counts}");
        let corrected = logs(&mapping, "gbk");
        assert_eq!(corrected.import(&[&rejects]), (bad.len() as u64, 0), "{bad:?}");
        assert_eq!(corrected.import(&[&log]), (0, (bad.len() + good.len()) as u64), "{bad:?}");
    }
}
