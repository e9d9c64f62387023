//! Cases in which `muniment record import` must not silently lose rows or write them twice.

use std::fs;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::ops::Range;
use std::os::unix::fs::FileExt as _;
use std::path::Path;
use std::process::Command;

use serde_json::Value;

use crate::import::{Logs, MAPPING, WITHOUT_IDS, blank_log, gzip, rejected_rows, rejects, row, rows};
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

/// A writer's buffer can end anywhere. Half a consumer's name must not become a record about someone else.
#[test]
fn a_row_that_is_still_being_written_waits() {
    let logs = Logs::new(CSV);
    let whole = "at,id,consumer\n1600000001,half-1,org:clinic\n1600000002,half-2,org:hospital";
    let rejects = logs.dir.path().join("rejects.csv");
    let keep = ["--rejects", rejects.to_str().unwrap()];
    let begun = logs.run(&[&logs.write("log.csv", &whole[..whole.len() - 4])], &keep).expect_code(2);
    assert!(begun.stderr.contains("log.csv: line 3: the last row has no line ending"), "{}", begun.stderr);
    assert_eq!(json(&begun)["appended"], 1);
    // The row is not saved as a reject: it will be imported whole from the log, and so be written twice.
    assert_eq!(rejected_rows(&rejects), "");
    assert_eq!(logs.import(&[&logs.write("log.csv", format!("{whole}\n"))]), (1, 1));

    // Spreadsheets and scripts may leave out the last line end.
    let export = whole.replace("half", "export");
    let file = logs.write("export.csv", &export);
    logs.run(&[&file], &["--dry-run"]).expect_code(2);
    logs.run(&[&file], &["--dry-run", "--complete"]).expect_code(0);
    assert_eq!(json(&logs.run(&[&file], &["--complete"]).expect_code(0))["appended"], 2);
    // Once the ledger has the last row, it is no longer reported.
    assert_eq!(logs.import(&[&file]), (0, 2));
    // A log may be compressed while it is being written.
    let compressed = logs.write("log.csv.gz", gzip(export.replace("export", "packed")));
    assert_eq!(json(&logs.run(&[&compressed], &[]).expect_code(2))["appended"], 1);
    assert_eq!(json(&logs.run(&[&compressed], &["--complete"]).expect_code(0))["appended"], 1);
    // A complete JSON object needs no line ending.
    let logs = Logs::new(MAPPING);
    let content = rows("object", 0..3);
    assert_eq!(logs.import(&[&logs.write("log", content.trim_end())]), (3, 0));
    let cut = logs.run(&[&logs.write("log", rows("object", 3..5).trim_end_matches(['}', '\n']))], &[]);
    assert!(cut.expect_code(2).stderr.contains("log: line 2: the last row has no line ending"));
}

/// New rejects must not replace rows that the user has not dealt with yet.
#[test]
fn a_rejects_file_keeps_its_rows_until_they_are_retried() {
    let logs = Logs::new(MAPPING);
    let at = |name: &str| logs.dir.path().join(name);
    let import = |file: &Path, code: i32| {
        logs.run(&[file], &["--rejects", at("again.log").to_str().unwrap()]).expect_code(code)
    };
    let kept = |name: &str| rejected_rows(&at(name));
    // A directory is refused before anything is written.
    let refused =
        logs.run(&[&logs.write("log", rows("monday", 0..3))], &["--rejects", at("").to_str().unwrap()]);
    assert!(refused.expect_code(2).stderr.contains("it is a directory"));
    import(&logs.write("log", rows("monday", 0..3) + "bad 1\n"), 2);
    // The log grew, and all saved rows are still bad.
    import(&logs.write("log", rows("monday", 0..3) + "bad 1\n" + &rows("monday", 3..5) + "bad 2\n"), 2);
    assert_eq!(kept("again.log"), "bad 1\nbad 2\n");
    import(&logs.write("log", rows("tuesday", 0..3)), 0);
    assert_eq!(kept("again.log"), "bad 1\nbad 2\n");
    let output = import(&logs.write("log", rows("wednesday", 0..3) + "bad 3\n"), 2).stderr;
    assert!(output.contains("again-2.log, because "), "{output}");
    assert_eq!((kept("again.log"), kept("again-2.log")), ("bad 1\nbad 2\n".into(), "bad 3\n".into()));
    // An editor left out the last line end.
    fs::write(at("again.log"), rejects(&(rows("corrected", 0..1) + "bad 2"))).unwrap();
    import(&at("again.log"), 2);
    assert_eq!(kept("again.log"), "bad 2\n");
}

/// Two byte order marks must not make a log look like a rejects file, nor one make a row look like a remark.
#[test]
fn a_row_that_begins_with_a_byte_order_mark_is_written() {
    let json = MAPPING.replace("json-lines", "json").leak();
    // Logs that were joined, of which the first was empty.
    for (format, mapping) in [("lines", MAPPING), ("json", json)] {
        let logs = Logs::new(mapping);
        let day = |day: u64| format!("\u{feff}{}", rows(&format!("joined-{format}-{day}"), 0..3));
        let log = format!("\u{feff}{}{}\u{feff}", day(1), day(2));
        assert_eq!(logs.import(&[&logs.write("log", &log)]), (6, 0), "{format}");
        // Rows that were copied from such a log into a rejects file, with their marks.
        let picked = rejects(&format!("{}\u{feff}\u{feff}{}", day(3), day(4)));
        assert_eq!(logs.import(&[&logs.write("again.log", picked)]), (6, 0), "{format}");
    }
    let logs = Logs::new(CSV);
    let csv = "\u{feff}\u{feff}id,at,consumer\n\u{feff}marked-1,1600000001,org:clinic\nmarked-2,1600000002,org:clinic\n";
    assert_eq!(logs.import(&[&logs.write("log.csv", csv)]), (2, 0));
    let unmarked = csv.replace('\u{feff}', "");
    assert_eq!(logs.import(&[&logs.write("log.csv", &unmarked)]), (0, 2));
    let again = rejects(&csv.replace("marked", "kept"));
    assert_eq!(logs.import(&[&logs.write("again.csv", again)]), (2, 0));
}

/// The second file's byte order marks must not cost it its first row.
#[test]
fn files_of_rejects_may_be_joined() {
    let logs = Logs::new(WITHOUT_IDS);
    let mine = |at: u64| row("", at * 1_000).replace("clinic", "joined");
    assert_eq!(logs.import(&[&logs.write("one", mine(1) + &mine(5) + &mine(9))]), (3, 0));
    let at = |name: &str| logs.dir.path().join(name);
    // Each log has an ambiguous row, which is saved after a line that gives its position.
    for (log, beside) in [("two", [3, 7]), ("three", [4, 6])] {
        let log = logs.write(log, mine(beside[0]) + &mine(5) + &mine(beside[1]));
        logs.run(&[&log], &["--rejects", at("again.log").to_str().unwrap()]).expect_code(2);
    }
    let all = ["again.log", "again-2.log"].map(|name| fs::read_to_string(at(name)).unwrap()).concat();
    let all = logs.write("all.log", all.replace('\n', "\r\n"));
    let other = json(&logs.run(&[&all], &["--equal-rows", "other"]).expect_code(0));
    assert_eq!((&other["appended"], &other["rows"]), (&2.into(), &2.into()), "{other}");
    // Only those exact lines are skipped. Similar ones count as rows.
    let near = format!("{} abc\n# another\n", muniment_log_parser::POSITION_PREFIX.trim_end());
    let near = json(&logs.run(&[&logs.write("near", rejects(&near))], &[]).expect_code(2));
    assert_eq!((&near["rows"], &near["bad_rows"]), (&2.into(), &2.into()), "{near}");
}

/// Otherwise a CSV file of another kind would be reported once for every row.
#[test]
fn a_csv_file_that_lacks_a_column_is_reported_once() {
    let logs = Logs::new(CSV);
    let file = logs.write("log.csv", "at,id\n1600000001,lack-1\n1600000002,lack-2\n");
    let output = logs.run(&[&file], &[]).expect_code(2);
    assert!(
        output.stderr.contains("log.csv: header \"at, id\": has no column `consumer`"),
        "{}",
        output.stderr
    );
    assert_eq!((&json(&output)["bad_files"], &json(&output)["bad_rows"]), (&1.into(), &0.into()));
}

/// A rejects file may hold the only copy of its rows, so losing the ledger mid-import must not empty it.
#[test]
fn an_import_that_stops_early_leaves_the_rejects_unchanged() {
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
    // The pipe opens once the importer has read the log.
    let mut more = fs::OpenOptions::new().write(true).open(&pipe).unwrap();
    own.stop();
    more.write_all(rows("early", 10..20).as_bytes()).unwrap();
    drop(more);
    let output = importing.join().unwrap().expect_code(5).stderr;
    assert!(output.contains("the import stopped early"), "{output}");
    let lines: Vec<&str> = output.lines().collect();
    let [.., error, advice] = lines[..] else { panic!("{output}") };
    assert!(error.contains("127.0.0.1:") && !advice.contains("127.0.0.1:"), "{output}");
    assert!(
        advice.contains("own bureau's member") && advice.contains("run the same import again"),
        "{output}"
    );
    assert_eq!(fs::read_to_string(&rejects).unwrap(), kept);
}

/// The other import's rows must be read in bulk. Fetching 10,000 of them one by one takes minutes.
#[test]
fn an_import_that_races_another_reads_back_the_outcome_of_its_rows() {
    let (logs, own) = (Logs::new(MAPPING), Ledger::start());
    let mapping = logs.write("mapping.toml", MAPPING);
    let contexts = fs::read_to_string(own.config()).unwrap();
    let other_state = own.dir.join("other.toml");
    fs::write(&other_state, contexts.replace("state/wuhu\"", "state/other\"")).unwrap();
    let blank = logs.write("blank", blank_log());
    let import = |config: &Path, file: &Path| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_muniment"));
        command.arg("--config").arg(config).args(["--context", "wuhu", "record", "import", "-o", "json"]);
        command.arg("--mapping").arg(&mapping).arg(file).arg(&blank);
        command
    };
    // The other import writes its rows after this one has read the ledger, and before it reads its file.
    let race = |theirs: &str, ours: &str| {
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
    let counts = json(&race(&both, &both).expect_code(0));
    assert_eq!((&counts["appended"], &counts["duplicates"]), (&0.into(), &600.into()), "{counts}");
    // The other import's flags are not counted here.
    assert_eq!((&counts["flagged"], &counts["first_leaf"]), (&0.into(), &Value::Null), "{counts}");
    for member in ["hefei", "bozhou", "wuhu"] {
        // A member that no call has reached has no call metrics at all.
        own.run(member, &["checkpoint", "show"]).expect_code(0);
        let metrics = metrics(&own.dir.join(member).join("munimentd.toml"));
        assert!(metrics.contains("grpc_server_handled") && !metrics.contains("GetRecord\""), "{metrics}");
    }

    // Overlapping files have a stream each. The ledger skips the shared rows, and a later import goes on
    // after them.
    let once = json(&race(&rows("overlap", 100..300), &rows("overlap", 0..250)).expect_code(0));
    assert_eq!([&once["appended"], &once["duplicates"], &once["doubled"]], [100, 150, 0], "{once}");
    let grown = logs.write("log", rows("overlap", 0..400));
    assert_eq!(json(&ended(&mut import(&own.config(), &grown)).expect_code(0))["appended"], 100);
    let once = json(&race(&rows("gap", 100..500), &rows("gap", 0..600)).expect_code(0));
    assert_eq!([&once["appended"], &once["duplicates"], &once["doubled"]], [200, 400, 0], "{once}");
    let list = ["record", "list", "--flag", "S01", "--flag", "S02", "--flag", "S04", "-o", "json"];
    assert_eq!(json(&own.run("wuhu", &list).expect_code(0)), serde_json::json!([]));
    // Without IDs the ledger cannot recognise them, and the import must report them.
    logs.write("mapping.toml", WITHOUT_IDS);
    let accesses = |seconds: Range<u64>| seconds.map(|at| row("", at * 1_000)).collect::<String>();
    let twice = race(&accesses(0..300), &accesses(200..600)).expect_code(0);
    let warning = "also wrote 100 of these rows: the ledger has them twice";
    assert!(twice.stderr.contains(warning), "{}", twice.stderr);
    let twice = json(&twice);
    assert_eq!((&twice["appended"], &twice["doubled"]), (&400.into(), &100.into()), "{twice}");
    logs.write("mapping.toml", MAPPING);

    // Files that begin alike share a stream. The ledger treats the first rows as duplicates of records that
    // it no longer tracks.
    let [theirs, ours] = ["theirs", "ours"].map(|name| rows("alike", 0..1) + &rows(name, 1..600));
    let lost = race(&theirs, &ours).expect_code(2);
    assert!(lost.stderr.contains("import the same files again"), "{}", lost.stderr);
    let lost = json(&lost)["refused"].clone();
    let again = json(&ended(&mut import(&own.config(), &logs.write("log", &ours))).expect_code(0));
    assert_eq!((&again["appended"], &again["rows"]), (&lost, &600.into()), "{again}");
}

pub(crate) fn metrics(config: &Path) -> String {
    let config = fs::read_to_string(config).unwrap();
    let (_, internal) = config.split_once("[internal]\nlisten = \"").unwrap();
    let mut member = TcpStream::connect(internal.split('"').next().unwrap()).unwrap();
    member.write_all(b"GET /metrics HTTP/1.0\r\n\r\n").unwrap();
    let mut metrics = String::new();
    member.read_to_string(&mut metrics).unwrap();
    metrics
}

/// A mistyped field name must not silently skip a whole log.
#[test]
fn skipped_rows_are_counted_and_a_filter_on_a_field_that_no_row_has_is_an_error() {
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
        // The same holds beside an older log that does have the field.
        let old = logs.write("old", rows("old", 0..1).replace("consumer", "consummer"));
        assert!(logs.run(&[&old, &file], more).expect_code(2).stderr.contains("log: every row was skipped"));
    }
}

/// An access log on a container's stderr must not silently be skipped.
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
    let stderr = logs.run(&[&both], &[]).expect_code(2).stderr;
    assert!(stderr.contains("name it with `--terminal NAME`"), "{stderr}");
    let server = ["--terminal", "web-1"];
    let both = json(&logs.run(&[&both], &server).expect_code(0));
    assert_eq!((&both["appended"], &both["passed_over"]), (&1.into(), &1.into()), "{both}");
    let notices = logs.write("notices", notice.repeat(2));
    for more in [&[][..], &["--dry-run"]] {
        let output = logs.run(&[&notices], &[&server, more].concat()).expect_code(2).stderr;
        assert!(output.contains("no rows found; 2 container log lines"), "{output}");
    }
}

/// No correction can turn a program's remark into a record, so every import would report it unless skipped.
#[test]
fn lines_that_the_mapping_calls_remarks_are_skipped() {
    let logs = Logs::new(format!("remark = 'gate: .*'\n{MAPPING}").leak());
    let rows = rows("remarks", 0..2);
    let file = logs.write("log", format!("gate: log reopened\n{rows}other: log reopened\n"));
    let output = json(&logs.run(&[&file], &[]).expect_code(2));
    let counts = ["appended", "passed_over", "bad_rows"].map(|count| output[count].as_u64());
    assert_eq!(counts, [Some(2), Some(1), Some(1)], "{output}");
    // A log of a day without accesses.
    logs.run(&[&logs.write("quiet", "gate: log reopened\n")], &[]).expect_code(0);
    // Some programs also write remarks before a CSV header.
    let logs = Logs::new(format!("remark = 'gate: .*'\n{CSV}").leak());
    let csv =
        logs.write("table", "gate: log reopened\nid,at,consumer\nbehind-a-remark,1600000001,org:clinic\n");
    assert_eq!(logs.import(&[&csv]), (1, 0));
    logs.run(&[&logs.write("quiet", "gate: log reopened\n")], &[]).expect_code(0);
}

/// If this were found only after the good rows were written, the bad ones would be lost.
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

/// Otherwise the log would be replaced by its own bad rows.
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
    let output = logs.run(&[&file], &[]).expect_code(2).stderr;
    assert!(output.contains("\u{fffd}]0;title\u{fffd}log: line 1"), "{output:?}");
    assert!(!output.contains(['\u{1b}', '\u{7}']), "{output:?}");
}

/// A few damaged bytes in the cache must not cause rows to be written again.
#[test]
fn a_damaged_cache_is_rebuilt() {
    let logs = Logs::new(MAPPING);
    let file = logs.write("log", rows("cached", 0..1_000) + &blank_log());
    assert_eq!(logs.import(&[&file]), (1_000, 0));
    let cache = fs::OpenOptions::new().read(true).write(true).open(logs.state.join("import.cache")).unwrap();
    for at in (100..cache.metadata().unwrap().len()).step_by(997) {
        let mut byte = [0];
        cache.read_exact_at(&mut byte, at).unwrap();
        cache.write_all_at(&[!byte[0]], at).unwrap();
    }
    assert_eq!(logs.import(&[&file]), (0, 1_000));
}
