//! `muniment record import` of files whose encoding differs from the mapping's. Every rejected row can still
//! be imported with the right encoding.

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

/// Rejected rows must be saved as their original bytes, because misdecoded text cannot be repaired.
#[test]
fn rejected_rows_can_be_read_in_the_right_encoding_whatever_other_files_there_were() {
    for (declared, actual) in [("gbk", "utf-8"), ("utf-8", "gbk")] {
        let write = |encoding: &str, text: &str| if encoding == "gbk" { gbk(text) } else { text.into() };
        let rows = |name: &str| {
            (0..3).map(|n| row(&format!("{name}-{declared}-{CHARACTER}-{n}"), n)).collect::<String>()
        };
        let declared_logs = logs(MAPPING, declared);
        let bad = write(declared, &format!("bad {CHARACTER}\n"));
        let good = declared_logs.write("good", [write(declared, &rows("good")), bad.clone()].concat());
        let misread = declared_logs.write("misread.gz", gzip(write(actual, &rows("misread"))));
        let rejects = declared_logs.dir.path().join("again.log");
        let output = declared_logs.run(&[&good, &misread], &["--rejects", rejects.to_str().unwrap()]);
        let counts = json(&output.expect_code(2));
        assert_eq!((&counts["appended"], &counts["bad_rows"]), (&3.into(), &4.into()), "{counts}");
        // Each file has one encoding.
        assert!(fs::read(&rejects).unwrap().ends_with(&[b"\n", &bad[..]].concat()), "{declared}");
        let logs = logs(MAPPING, actual);
        assert_eq!(logs.import(&[&rejects.with_file_name("again-2.log")]), (3, 0), "{actual}");
        assert_eq!(logs.import(&[&misread]), (0, 3), "{actual}");
    }
}

/// Rows that were also readable in the wrong encoding must not become ambiguous once the mapping is right.
#[test]
fn rows_without_ids_are_known_when_the_mapping_names_another_encoding() {
    let mapping = WITHOUT_IDS.replace("[body]", "[body]\nmatter = { field = \"id\", optional = true }");
    let matter = |n: u64| if n.is_multiple_of(2) { "" } else { CHARACTER };
    let log: String = (0..10).map(|n| row(matter(n), 7_000_000 + n * 1_000)).collect();
    let first = logs(&mapping, "utf-8");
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
        let first = logs(&mapping, "utf-8");
        let log = first.write("log", gbk(&log));
        let rejects = first.dir.path().join("again.log");
        let counts = json(&first.run(&[&log], &["--rejects", rejects.to_str().unwrap()]).expect_code(2));
        assert_eq!(counts["appended"], good.len(), "{counts}");
        let corrected = logs(&mapping, "gbk");
        assert_eq!(corrected.import(&[&rejects]), (bad.len() as u64, 0), "{bad:?}");
        assert_eq!(corrected.import(&[&log]), (0, (bad.len() + good.len()) as u64), "{bad:?}");
    }
}
