//! An import that leaves out a row reports it, and never exits with code 0.

use std::fs::{self, File};
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use muniment_demo::Process;
use serde_json::json;

use crate::import::{Logs, MAPPING, blank_log, row, rows};
use crate::ledger::{Ledger, json, munimentd};
use crate::muniment::{copy_dir, ended};
use crate::records::access;

/// Opens a named pipe as soon as an import reads it.
pub(crate) fn writer(pipe: &Path) -> File {
    let (pipe, (opened, file)) = (pipe.to_owned(), std::sync::mpsc::channel());
    std::thread::spawn(move || opened.send(File::create(pipe).unwrap()));
    file.recv_timeout(Duration::from_secs(120)).expect("the import opens it")
}

/// `muniment record import LOG 2>&1 | head` stops at the first unread message, and must not exit with code 0.
#[test]
fn an_import_whose_stderr_is_closed_exits_with_141() {
    let logs = Logs::new(MAPPING);
    logs.import(&[&logs.write("first.jsonl", row("unread", 0))]);
    let file = logs.write("log.jsonl", row("unread", 0) + "bad\n" + &rows("unread", 0..5));
    let (_, closed) = std::io::pipe().unwrap();
    let code = ended(logs.command(&[&file], &[]).stderr(closed)).code;
    assert_eq!(code, 141);
}

#[test]
fn events_that_share_a_line_are_distinguished_in_messages() {
    let logs = Logs::new(MAPPING.replace("json-lines", "json").leak());
    let bad = |at| row("one-line", at).replace("org:clinic", "no identifier");
    let list = format!("[{}]", [row("one-line", 0), bad(1), row("one-line-2", 2), bad(3)].join(","));
    let stderr = logs.run(&[&logs.write("list.json", list.replace('\n', ""))], &[]).expect_code(2).stderr;
    assert!(
        stderr.contains("line 1, event 2, field") && stderr.contains("line 1, event 4, field"),
        "{stderr}"
    );
}

/// The ledger refuses a well-formed access only if too many other records have its stream position.
#[test]
fn rows_that_the_ledger_refuses_are_reported_and_saved_and_the_others_are_imported() {
    // Use a separate ledger, because other tests check that the shared one has no stream flags.
    let (ledger, logs) = (Ledger::of_members("1"), Logs::new(MAPPING));
    let (mapping, rejects) = (logs.write("mapping.toml", MAPPING), logs.dir.path().join("rejects"));
    let blank = logs.write("blank", blank_log());
    let import = |file| {
        let mut command = ledger.command("hefei");
        command.args(["record", "import", "-o", "json", "--mapping"]).args([&mapping, file, &blank]);
        ended(command.arg("--rejects").arg(&rejects))
    };
    let first = logs.write("first.jsonl", rows("taken", 0..1));
    let leaf = json(&import(&first).expect_code(0))["first_leaf"].to_string();
    let written = json(&ledger.run("hefei", &["record", "get", &leaf, "-o", "json"]).expect_code(0));

    let pipe = logs.dir.path().join("pipe");
    ended(Command::new("mkfifo").arg(&pipe)).expect_code(0);
    let imported = std::thread::scope(|scope| {
        let importing = scope.spawn(|| import(&pipe));
        // The pipe opens once the import has read the ledger's existing records.
        let mut log = writer(&pipe);
        for number in 0..6 {
            let mut other = access(&format!("other-{number}"));
            other["stream"] = json!({"id": written["record"]["stream"]["id"], "sequence": 1 + number / 3});
            ledger.submit("hefei", &other);
        }
        log.write_all(rows("taken", 0..4).as_bytes()).unwrap();
        drop(log);
        importing.join().unwrap().expect_code(2)
    });
    assert_eq!(json(&imported)["refused"], 2, "{}", imported.stderr);
    for line in ["pipe: line 2: ", "pipe: line 3: ", "nothing was written"] {
        assert!(imported.stderr.contains(line), "{}", imported.stderr);
    }
    assert_eq!(json(&import(&rejects).expect_code(0))["appended"], 2);
    let whole = logs.write("whole.jsonl", rows("taken", 0..4));
    assert_eq!(json(&import(&whole).expect_code(0))["duplicates"], 4);
}

#[test]
fn an_import_in_another_bureau_s_name_stops_at_once_with_the_reason() {
    let logs = Logs::new(MAPPING);
    let contexts = fs::read_to_string(&logs.contexts).unwrap();
    fs::write(&logs.contexts, contexts.replace("bureau = 3", "bureau = 2")).unwrap();
    let stderr = logs.run(&[&logs.write("log.jsonl", rows("foreign", 0..50))], &[]).expect_code(6).stderr;
    assert_eq!(stderr.matches("to which the caller's certificate belongs").count(), 1, "{stderr}");
}

#[test]
fn a_log_that_is_rotated_before_its_turn_is_reported_and_one_that_grows_is_not() {
    let logs = Logs::new(MAPPING);
    let [renamed, emptied, grown] =
        ["renamed", "emptied", "grown"].map(|name| logs.write(name, rows(&format!("turn-{name}"), 0..3)));
    let pipe = logs.dir.path().join("pipe");
    ended(Command::new("mkfifo").arg(&pipe)).expect_code(0);
    let imported = std::thread::scope(|scope| {
        let importing = scope.spawn(|| logs.run(&[&pipe, &renamed, &emptied, &grown], &[]));
        let first = writer(&pipe);
        fs::rename(logs.write("next", rows("turn-next", 0..9)), &renamed).unwrap();
        logs.write("emptied", "");
        logs.write("grown", rows("turn-grown", 0..5));
        drop(first);
        importing.join().unwrap().expect_code(2)
    });
    for name in ["renamed", "emptied"] {
        assert!(imported.stderr.contains(&format!("{name}: the file was rotated")), "{}", imported.stderr);
    }
    let counts = json(&imported);
    assert!(counts["bad_files"] == 2 && counts["appended"] == 14, "{counts}");
}

/// `zcat -f access.log*` puts the newest log first. Equal rows across a rotation give two records, not three.
#[test]
fn logs_that_are_joined_newest_first_and_piped_are_imported_once() {
    let logs = Logs::new(MAPPING.replace("exchange = { field = \"id\" }", "").leak());
    let second = |second: u64| row("", second * 1_000).replace("clinic", "newest-first");
    let [old, new] = [1..=20, 20..=40].map(|seconds| seconds.map(second).collect::<String>());
    assert_eq!(logs.import(&[&logs.write("old", &old)]), (20, 0));
    let joined = logs.write("joined", new + &old);
    assert_eq!(logs.import(&[&joined]), (21, 20));
    let again = ended(logs.command(&["-".as_ref()], &[]).stdin(File::open(joined).unwrap()));
    assert_eq!(json(&again.expect_code(0))["duplicates"], 41);
}

/// Runs a one-member ledger in `dir` while `work` runs. The directory is kept.
fn while_running(dir: &Path, work: impl FnOnce()) {
    let mut dev = Command::new(munimentd());
    dev.args(["dev", "--nodes", "1", "--data"]).arg(dir).stdout(Stdio::piped()).stderr(Stdio::null());
    let mut ledger = Process::spawn(&mut dev).unwrap();
    ledger.wait_for_dev_ledger().unwrap();

    work();
    ledger.stop().unwrap();
}

/// A restored ledger may grow past what the importer has read. Rows that it lost must not count as present.
#[test]
fn rows_that_a_ledger_lost_in_a_restore_are_not_treated_as_present() {
    let logs = Logs::new(MAPPING);
    let (dir, mapping) = (logs.dir.path().join("ledger"), logs.write("mapping.toml", MAPPING));
    let (data, backup, state) = (dir.join("hefei/data"), dir.join("backup"), dir.join("state/hefei"));
    let blank = logs.write("blank", blank_log());
    let import = |name: &str, count| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_muniment"));
        command.arg("--config").arg(dir.join("contexts.toml")).args([
            "record",
            "import",
            "-o",
            "json",
            "--mapping",
        ]);
        ended(command.args([&mapping, &logs.write(name, rows(name, 0..count)), &blank]))
    };
    let appended = |name, count| json(&import(name, count).expect_code(0))["appended"].clone();
    while_running(&dir, || assert_eq!(appended("kept", 5), 5));
    copy_dir(&data, &backup);
    while_running(&dir, || assert_eq!(appended("lost", 5), 5));
    let is_pin = |path: &PathBuf| path.extension().is_some_and(|end| end == "checkpoint");
    let pin = fs::read_dir(&state).unwrap().map(|entry| entry.unwrap().path()).find(is_pin).unwrap();
    let (pinned, cache) = (fs::read(&pin).unwrap(), fs::read(state.join("import.cache")).unwrap());
    // The restored ledger is first smaller than what was read, then larger.
    for others in [1, 20] {
        fs::remove_dir_all(&data).unwrap();
        copy_dir(&backup, &data);
        while_running(&dir, || {
            fs::remove_dir_all(&state).unwrap();
            assert_eq!(appended("others", others), others);
            fs::write(state.join("import.cache"), &cache).unwrap();
            fs::write(&pin, &pinned).unwrap();
            import("lost", 5).expect_code(3);
            // Removing the pin shows that the user has accepted the rollback.
            fs::write(state.join("import.cache"), &cache).unwrap();
            fs::remove_file(&pin).unwrap();
            assert_eq!((appended("lost", 5), appended("kept", 5)), (5.into(), 0.into()));
        });
    }
}
