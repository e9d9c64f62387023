//! `muniment record import` where rows were lost, or written twice, and it said that all was well.

use std::fs;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::ops::Range;
use std::os::unix::fs::FileExt as _;
use std::path::Path;
use std::process::Command;

use flate2::Compression;
use flate2::write::GzEncoder;
use serde_json::Value;

use crate::import::{Logs, MAPPING, NAMELESS, kept, rejects, row, rows};
use crate::ledger::{Ledger, json};
use crate::muniment::ended;

const CSV: &str = r#"
name = "table"
format = "csv"
kind = "access_executed"
historic = true

[record]
occurred_at = { field = "at", unit = "s" }

[record.actor]
system = { constant = "system:old-platform" }

[body]
side = { constant = "provider" }
exchange = { field = "id" }
provider = { constant = "org:hefei-health" }
consumer = { field = "consumer" }
data_set = { constant = "dataset:archive" }
"#;

/// A program's buffer ends anywhere: half a consumer's name became a record about somebody who is not in the log.
#[test]
fn a_row_that_is_still_being_written_waits() {
    let logs = Logs::new(CSV);
    let whole = "at,id,consumer\n1600000001,half-1,org:clinic\n1600000002,half-2,org:hospital";
    let rejects = logs.dir.path().join("rejects.csv");
    let keep = ["--rejects", rejects.to_str().unwrap()];
    let begun = logs.run(&[&logs.write("log.csv", &whole[..whole.len() - 4])], &keep).expect_code(2);
    assert!(begun.stderr.contains("log.csv: line 3: the last row has no line ending"), "{}", begun.stderr);
    assert_eq!(json(&begun)["appended"], 1);
    // It comes whole from the log: kept, it would come twice.
    assert_eq!(kept(&rejects), "");
    assert_eq!(logs.import(&[&logs.write("log.csv", format!("{whole}\n"))]), (1, 1));

    // Spreadsheets and scripts may leave out the last line end.
    let export = whole.replace("half", "export");
    let file = logs.write("export.csv", &export);
    logs.run(&[&file], &["--dry-run"]).expect_code(2);
    logs.run(&[&file], &["--dry-run", "--complete"]).expect_code(0);
    assert_eq!(json(&logs.run(&[&file], &["--complete"]).expect_code(0))["appended"], 2);
    // It was named at each import, though the ledger had it.
    assert_eq!(logs.import(&[&file]), (0, 2));
    // A log may be packed while somebody writes it.
    let mut packed = GzEncoder::new(Vec::new(), Compression::default());
    packed.write_all(export.replace("export", "packed").as_bytes()).unwrap();
    let packed = logs.write("log.csv.gz", packed.finish().unwrap());
    assert_eq!(json(&logs.run(&[&packed], &[]).expect_code(2))["appended"], 1);
    assert_eq!(json(&logs.run(&[&packed], &["--complete"]).expect_code(0))["appended"], 1);
    // A whole object says so itself.
    let logs = Logs::new(MAPPING);
    let content = rows("object", 0..3);
    assert_eq!(logs.import(&[&logs.write("log", content.trim_end())]), (3, 0));
    let cut = logs.run(&[&logs.write("log", rows("object", 3..5).trim_end_matches(['}', '\n']))], &[]);
    assert!(cut.expect_code(2).stderr.contains("log: line 2: the last row has no line ending"));
}

/// It took the place of rows that nobody had looked at yet.
#[test]
fn a_file_for_rejects_keeps_its_rows_until_they_were_tried_again() {
    let logs = Logs::new(MAPPING);
    let at = |name: &str| logs.dir.path().join(name);
    let import = |file: &Path, code: i32| {
        logs.run(&[file], &["--rejects", at("again.log").to_str().unwrap()]).expect_code(code)
    };
    let kept = |name: &str| kept(&at(name));
    // A directory is refused before anything is written.
    let refused =
        logs.run(&[&logs.write("log", rows("monday", 0..3))], &["--rejects", at("").to_str().unwrap()]);
    assert!(refused.expect_code(2).stderr.contains("it is a directory"));
    import(&logs.write("log", rows("monday", 0..3) + "bad 1\n"), 2);
    // The log grew, and all that was kept is still bad.
    import(&logs.write("log", rows("monday", 0..3) + "bad 1\n" + &rows("monday", 3..5) + "bad 2\n"), 2);
    assert_eq!(kept("again.log"), "bad 1\nbad 2\n");
    import(&logs.write("log", rows("tuesday", 0..3)), 0);
    assert_eq!(kept("again.log"), "bad 1\nbad 2\n");
    let said = import(&logs.write("log", rows("wednesday", 0..3) + "bad 3\n"), 2).stderr;
    assert!(said.contains("again-2.log, because "), "{said}");
    assert_eq!((kept("again.log"), kept("again-2.log")), ("bad 1\nbad 2\n".into(), "bad 3\n".into()));
    // An editor left out the last line end.
    fs::write(at("again.log"), rejects(&(rows("corrected", 0..1) + "bad 2"))).unwrap();
    import(&at("again.log"), 2);
    assert_eq!(kept("again.log"), "bad 2\n");
}

/// Two marks were taken for those of a file of rejects, and lines that began with one for remarks: rows were lost with exit code 0.
#[test]
fn a_row_that_begins_with_the_mark_of_utf_8_is_written() {
    let json = MAPPING.replace("json-lines", "json").leak();
    // Logs that were joined, of which the first was empty.
    for (format, mapping) in [("lines", MAPPING), ("json", json)] {
        let logs = Logs::new(mapping);
        let day = |day: u64| format!("\u{feff}{}", rows(&format!("joined-{format}-{day}"), 0..3));
        let log = format!("\u{feff}{}{}\u{feff}", day(1), day(2));
        assert_eq!(logs.import(&[&logs.write("log", &log)]), (6, 0), "{format}");
        // Picked out of such a log, and kept with its mark.
        let picked = rejects(&format!("{}\u{feff}\u{feff}{}", day(3), day(4)));
        assert_eq!(logs.import(&[&logs.write("again.log", picked)]), (6, 0), "{format}");
    }
    let logs = Logs::new(CSV);
    let table = "\u{feff}\u{feff}id,at,consumer\n\u{feff}marked-1,1600000001,org:clinic\nmarked-2,1600000002,org:clinic\n";
    assert_eq!(logs.import(&[&logs.write("log.csv", table)]), (2, 0));
    let unmarked = table.replace('\u{feff}', "");
    assert_eq!(logs.import(&[&logs.write("log.csv", &unmarked)]), (0, 2));
    let again = rejects(&table.replace("marked", "kept"));
    assert_eq!(logs.import(&[&logs.write("again.csv", again)]), (2, 0));
}

/// The first row of the second file stood on one line with its marks, and was lost.
#[test]
fn files_of_rejects_may_be_joined() {
    let logs = Logs::new(NAMELESS);
    let mine = |at: u64| row("", at * 1_000).replace("clinic", "joined");
    assert_eq!(logs.import(&[&logs.write("one", mine(1) + &mine(5) + &mine(9))]), (3, 0));
    let at = |name: &str| logs.dir.path().join(name);
    // A row of each is asked about, and stands there after a line that says where it was.
    for (log, beside) in [("two", [3, 7]), ("three", [4, 6])] {
        let log = logs.write(log, mine(beside[0]) + &mine(5) + &mine(beside[1]));
        logs.run(&[&log], &["--rejects", at("again.log").to_str().unwrap()]).expect_code(2);
    }
    let all = ["again.log", "again-2.log"].map(|name| fs::read_to_string(at(name)).unwrap()).concat();
    let all = logs.write("all.log", all.replace('\n', "\r\n"));
    let other = json(&logs.run(&[&all], &["--equal-rows", "other"]).expect_code(0));
    assert_eq!((&other["appended"], &other["rows"]), (&2.into(), &2.into()), "{other}");
    // Only those lines are no rows.
    let near = format!("{} abc\n# another\n", muniment_intake::PLACE.trim_end());
    let near = json(&logs.run(&[&logs.write("near", rejects(&near))], &[]).expect_code(2));
    assert_eq!((&near["rows"], &near["bad_rows"]), (&2.into(), &2.into()), "{near}");
}

/// A table of another kind was named row by row, a million times.
#[test]
fn a_table_that_lacks_a_column_is_named_once() {
    let logs = Logs::new(CSV);
    let file = logs.write("log.csv", "at,id\n1600000001,lack-1\n1600000002,lack-2\n");
    let said = logs.run(&[&file], &[]).expect_code(2);
    assert!(said.stderr.contains("log.csv: header \"at, id\": has no column `consumer`"), "{}", said.stderr);
    assert_eq!((&json(&said)["bad_files"], &json(&said)["bad_rows"]), (&1.into(), &0.into()));
}

/// Rejects may be what is imported: a file of them was left empty when the ledger was lost, and the rows were gone.
#[test]
fn an_import_that_ends_early_leaves_the_rejects_as_they_were() {
    let logs = Logs::new(MAPPING);
    let mapping = logs.write("mapping.toml", MAPPING);
    let log = logs.write("log", rows("early", 0..10));
    let kept = rejects(&rows("kept", 0..10));
    let rejects = logs.write("rejects", &kept);
    let pipe = logs.dir.path().join("pipe");
    assert!(Command::new("mkfifo").arg(&pipe).status().unwrap().success());
    let own = Ledger::start();
    let mut import = own.command("wuhu");
    import.args(["record", "import", "--mapping"]).arg(mapping).args([&log, &pipe]);
    import.arg("--rejects").arg(&rejects);
    let importing = std::thread::spawn(move || ended(&mut import));
    // Opened when the importer has read the log.
    let mut more = fs::OpenOptions::new().write(true).open(&pipe).unwrap();
    own.end();
    more.write_all(rows("early", 10..20).as_bytes()).unwrap();
    drop(more);
    let said = importing.join().unwrap().expect_code(5).stderr;
    assert!(said.contains("the import stopped early"), "{said}");
    let lines: Vec<&str> = said.lines().collect();
    let [.., error, advice] = lines[..] else { panic!("{said}") };
    assert!(error.contains("127.0.0.1:") && !advice.contains("127.0.0.1:"), "{said}");
    assert!(advice.contains("own bureau's member") && advice.contains("run the same import again"), "{said}");
    assert_eq!(fs::read_to_string(&rejects).unwrap(), kept);
}

/// Each row that the other had written was looked up by itself, and 10,000 of them took two minutes.
#[test]
fn an_import_that_meets_another_one_reads_back_what_became_of_its_rows() {
    let (logs, own) = (Logs::new(MAPPING), Ledger::start());
    let mapping = logs.write("mapping.toml", MAPPING);
    let contexts = fs::read_to_string(own.config()).unwrap();
    let other_state = own.dir.join("other.toml");
    fs::write(&other_state, contexts.replace("state/wuhu\"", "state/other\"")).unwrap();
    let import = |config: &Path, file: &Path| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_muniment"));
        command.arg("--config").arg(config).args(["--context", "wuhu", "record", "import", "-o", "json"]);
        command.arg("--mapping").arg(&mapping).arg(file);
        command
    };
    // The other import writes its rows when this one has looked at the ledger, and before it reads its file.
    let met = |theirs: &str, ours: &str| {
        let pipe = logs.dir.path().join("pipe");
        assert!(Command::new("mkfifo").arg(&pipe).status().unwrap().success());
        let mut command = import(&own.config(), &pipe);
        let importing = std::thread::spawn(move || ended(&mut command));
        let mut log = fs::OpenOptions::new().write(true).open(&pipe).unwrap();
        ended(&mut import(&other_state, &logs.write("log", theirs))).expect_code(0);
        log.write_all(ours.as_bytes()).unwrap();
        drop(log);
        fs::remove_file(pipe).unwrap();
        importing.join().unwrap()
    };
    let both = rows("both", 0..600);
    let counts = json(&met(&both, &both).expect_code(0));
    assert_eq!((&counts["appended"], &counts["duplicates"]), (&0.into(), &600.into()), "{counts}");
    // Its flags were counted here, too.
    assert_eq!((&counts["flagged"], &counts["first_leaf"]), (&0.into(), &Value::Null), "{counts}");
    for member in ["hefei", "bozhou", "wuhu"] {
        // A member that no call has reached has no call metrics at all.
        own.run(member, &["checkpoint", "show"]).expect_code(0);
        let metrics = metrics(&own.dir.join(member).join("munimentd.toml"));
        assert!(metrics.contains("grpc_server_handled") && !metrics.contains("GetRecord\""), "{metrics}");
    }

    // Files that overlap have a stream each, and nothing was said of rows that were written to both.
    let twice = met(&rows("overlap", 0..300), &rows("overlap", 200..600)).expect_code(0);
    assert!(
        twice.stderr.contains("also wrote 100 of these rows: the ledger has them twice"),
        "{}",
        twice.stderr
    );
    assert_eq!((&json(&twice)["appended"], &json(&twice)["doubled"]), (&400.into(), &100.into()));
    let list = ["record", "list", "--flag", "S04", "--limit", "1000", "-o", "json"];
    assert_eq!(json(&own.run("wuhu", &list).expect_code(0)).as_array().unwrap().len(), 100);
    // Without ids the ledger does not see it.
    logs.write("mapping.toml", NAMELESS);
    let accesses = |seconds: Range<u64>| seconds.map(|at| row("", at * 1_000)).collect::<String>();
    let twice = json(&met(&accesses(0..300), &accesses(200..600)).expect_code(0));
    assert_eq!((&twice["appended"], &twice["doubled"]), (&400.into(), &100.into()), "{twice}");
    logs.write("mapping.toml", MAPPING);

    // Where both begin alike they share a stream: the ledger takes the first rows for others that it has forgotten.
    let [theirs, ours] = ["theirs", "ours"].map(|name| rows("alike", 0..1) + &rows(name, 1..600));
    let lost = met(&theirs, &ours).expect_code(2);
    assert!(lost.stderr.contains("import the same files again"), "{}", lost.stderr);
    let lost = json(&lost)["refused"].clone();
    let again = json(&ended(&mut import(&own.config(), &logs.write("log", &ours))).expect_code(0));
    assert_eq!((&again["appended"], &again["rows"]), (&lost, &600.into()), "{again}");
}

/// What a member counts.
fn metrics(config: &Path) -> String {
    let config = fs::read_to_string(config).unwrap();
    let (_, internal) = config.split_once("[internal]\nlisten = \"").unwrap();
    let mut member = TcpStream::connect(internal.split('"').next().unwrap()).unwrap();
    member.write_all(b"GET /metrics HTTP/1.0\r\n\r\n").unwrap();
    let mut metrics = String::new();
    member.read_to_string(&mut metrics).unwrap();
    metrics
}

/// A name that no row has passed over a whole log.
#[test]
fn rows_that_a_mapping_passes_over_are_counted_and_a_field_that_none_has_is_a_mistake() {
    let only = |field: &str| format!("only = {{ {field} }}\n{MAPPING}").leak();
    let logs = Logs::new(only(r#"field = "consumer", equals = "org:clinic""#));
    let content = rows("passed", 0..3) + &rows("passed", 3..5).replace("clinic", "school");
    let counts = json(&logs.run(&[&logs.write("log", &content)], &[]).expect_code(0));
    assert_eq!((&counts["appended"], &counts["passed_over"]), (&3.into(), &2.into()), "{counts}");
    let quiet = rows("quiet", 0..3).replace("clinic", "school");
    logs.run(&[&logs.write("quiet", &quiet)], &[]).expect_code(0);
    let logs = Logs::new(only(r#"field = "consummer", equals = "org:clinic""#));
    let file = logs.write("log", &content);
    for more in [&[][..], &["--dry-run"]] {
        let all = logs.run(&[&file], more).expect_code(2);
        assert!(all.stderr.contains("log: every row was skipped, 5 of them"), "{}", all.stderr);
        // Beside a log that was written before the field had another name.
        let old = logs.write("old", rows("old", 0..1).replace("consumer", "consummer"));
        assert!(logs.run(&[&old, &file], more).expect_code(2).stderr.contains("log: every row was skipped"));
    }
}

/// An access log on stderr was passed over whole, with exit code 0 and without a word.
#[test]
fn rows_that_a_container_wrote_to_stderr_are_written() {
    let mapping = include_str!("../../../../mappings/nginx.toml");
    let anywhere = mapping.replace("stream = \"stdout\"\n", "");
    assert_ne!(anywhere, mapping);
    let logs = Logs::new(anywhere.leak());
    let line = |text: &str| format!("2026-12-17T01:00:00.1Z stderr F {text}\n");
    let access = line(r#"10.5.1.1 - - [16/Dec/2026:09:30:00 +0800] "GET /deeds HTTP/1.1" 200 17"#);
    let notice = line("2026/12/16 09:29:59 [notice] 1#1: start worker processes");
    let both = logs.write("both", notice.clone() + &access);
    let whose = logs.run(&[&both], &[]).expect_code(2).stderr;
    assert!(whose.contains("name it with `--terminal NAME`"), "{whose}");
    let server = ["--terminal", "web-1"];
    let both = json(&logs.run(&[&both], &server).expect_code(0));
    assert_eq!((&both["appended"], &both["passed_over"]), (&1.into(), &1.into()), "{both}");
    let notices = logs.write("notices", notice.repeat(2));
    for more in [&[][..], &["--dry-run"]] {
        let said = logs.run(&[&notices], &[&server, more].concat()).expect_code(2).stderr;
        assert!(said.contains("no rows found; 2 container log lines"), "{said}");
    }
}

/// No correction makes a record of a program's remark, and nothing told the import so: it was named every night.
#[test]
fn lines_that_the_mapping_calls_remarks_are_passed_over() {
    let logs = Logs::new(format!("remark = 'gate: .*'\n{MAPPING}").leak());
    let rows = rows("remarks", 0..2);
    let file = logs.write("log", format!("gate: log reopened\n{rows}other: log reopened\n"));
    let told = json(&logs.run(&[&file], &[]).expect_code(2));
    let counts = ["appended", "passed_over", "bad_rows"].map(|count| told[count].as_u64());
    assert_eq!(counts, [Some(2), Some(1), Some(1)], "{told}");
    // Nobody came that day.
    logs.run(&[&logs.write("quiet", "gate: log reopened\n")], &[]).expect_code(0);
    // Some programs write them before a table's header, too.
    let logs = Logs::new(format!("remark = 'gate: .*'\n{CSV}").leak());
    let table =
        logs.write("table", "gate: log reopened\nid,at,consumer\nbehind-a-remark,1600000001,org:clinic\n");
    assert_eq!(logs.import(&[&table]), (1, 0));
    logs.run(&[&logs.write("quiet", "gate: log reopened\n")], &[]).expect_code(0);
}

/// The import had written its rows when it found that out, and the bad ones were gone.
#[test]
fn rejects_without_a_directory_are_refused_before_anything_is_written() {
    let logs = Logs::new(MAPPING);
    let file = logs.write("log", rows("nowhere", 0..3));
    let nowhere = logs.dir.path().join("none/again.log");
    let refused = logs.run(&[&file], &["--rejects", nowhere.to_str().unwrap()]).expect_code(2);
    assert!(
        refused.stderr.contains("/none does not exist; create it, or choose another file"),
        "{}",
        refused.stderr
    );
    assert_eq!(logs.import(&[&file]), (3, 0));
}

/// Its bad rows would have taken its place.
#[test]
fn rejects_do_not_replace_the_log() {
    let logs = Logs::new(MAPPING);
    let content = rows("replaced", 0..3) + "bad\n";
    let file = logs.write("log", &content);
    let refused = logs.run(&[&file], &["--rejects", file.to_str().unwrap()]).expect_code(2);
    assert!(refused.stderr.contains("choose another file"), "{}", refused.stderr);
    assert_eq!(fs::read_to_string(&file).unwrap(), content);
}

#[test]
fn a_file_s_name_does_nothing_to_the_terminal() {
    let logs = Logs::new(MAPPING);
    let file = logs.write("\u{1b}]0;title\u{7}log", "bad\n");
    let said = logs.run(&[&file], &[]).expect_code(2).stderr;
    assert!(said.contains("\u{fffd}]0;title\u{fffd}log: line 1"), "{said:?}");
    assert!(!said.contains(['\u{1b}', '\u{7}']), "{said:?}");
}

/// 100 bytes of 9,000 rows' cache: 25 of them were written again.
#[test]
fn a_damaged_cache_is_read_anew() {
    let logs = Logs::new(MAPPING);
    let file = logs.write("log", rows("cached", 0..1_000));
    assert_eq!(logs.import(&[&file]), (1_000, 0));
    let cache = fs::OpenOptions::new().read(true).write(true).open(logs.state.join("import.cache")).unwrap();
    for at in (100..cache.metadata().unwrap().len()).step_by(997) {
        let mut byte = [0];
        cache.read_exact_at(&mut byte, at).unwrap();
        cache.write_all_at(&[!byte[0]], at).unwrap();
    }
    assert_eq!(logs.import(&[&file]), (0, 1_000));
}
