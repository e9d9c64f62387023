//! `muniment record import`: each row of another system goes through a mapping into a real ledger, once.

use std::fs;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use muniment_log_parser::KEPT;
use serde_json::Value;

use crate::ledger::{json, ledger};
use crate::muniment::{Ended, ended};

pub(crate) const MAPPING: &str = r#"
name = "test"
format = "json-lines"
kind = "access_executed"
historic = true

[record]
occurred_at = { field = "at", unit = "ms" }

[record.actor]
system = { constant = "system:old-platform" }

[body]
side = { constant = "provider" }
exchange = { field = "id" }
provider = { constant = "org:hefei-health" }
consumer = { field = "consumer" }
data_set = { constant = "dataset:archive" }
"#;

/// Files of one test, and their import.
pub(crate) struct Logs {
    pub(crate) dir: tempfile::TempDir,
    mapping: &'static str,
    /// The importer's state directory. Imports that share it wait for each other.
    pub(crate) state: PathBuf,
    pub(crate) contexts: PathBuf,
}

impl Logs {
    pub(crate) fn new(mapping: &'static str) -> Self {
        let (dir, ledger) = (tempfile::tempdir().unwrap(), ledger());
        let name = dir.path().file_name().unwrap().to_str().unwrap();
        let contexts = fs::read_to_string(ledger.config()).unwrap();
        // Use a key per test: concurrent imports with the same key may collide in one stream.
        let test = std::thread::current().name().unwrap().replace("::", "-");
        let own = format!("state/{name}\"\nimport_key = \"{test}.key\"");
        let own = contexts.replace("state/wuhu\"", &own);
        assert_ne!(own, contexts);
        let (state, contexts) = (ledger.dir.join("state").join(name), ledger.dir.join(name));
        fs::write(&contexts, own).unwrap();
        Self { dir, mapping, state, contexts }
    }

    pub(crate) fn remove_cache(&self) {
        fs::remove_file(self.state.join("import.cache")).unwrap();
    }

    pub(crate) fn write(&self, name: &str, content: impl AsRef<[u8]>) -> PathBuf {
        let path = self.dir.path().join(name);
        fs::write(&path, content).unwrap();
        path
    }

    pub(crate) fn run(&self, files: &[&Path], more: &[&str]) -> Ended {
        ended(&mut self.command(files, more))
    }

    pub(crate) fn command(&self, files: &[&Path], more: &[&str]) -> Command {
        let mapping = self.write("mapping.toml", self.mapping);
        let mut arguments = vec!["record", "import", "-o", "json", "--mapping", mapping.to_str().unwrap()];
        arguments.extend(files.iter().map(|file| file.to_str().unwrap()));
        arguments.extend(more);
        // Tests that share the ledger have a key each.
        arguments.push("--new-key");
        let mut command = ledger().command_by(&self.contexts, "wuhu");
        command.args(arguments);
        command
    }

    /// Imports files without bad rows. Returns how many rows were appended and how many were already there.
    pub(crate) fn import(&self, files: &[&Path]) -> (u64, u64) {
        let counts = json(&self.run(files, &[]).expect_code(0));
        assert_eq!(counts["flagged"], flags_of_missing_authorisation(&counts), "{counts}");
        (counts["appended"].as_u64().unwrap(), counts["duplicates"].as_u64().unwrap())
    }
}

/// A log without rows that is so large that its import uses the cache, and looks no row up.
pub(crate) fn blank_log() -> String {
    (" ".repeat(1_023) + "\n").repeat(4_100)
}

pub(crate) fn gzip(content: impl AsRef<[u8]>) -> Vec<u8> {
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::default());
    encoder.write_all(content.as_ref()).unwrap();
    encoder.finish().unwrap()
}

/// The content of a rejects file with these lines, as `--rejects` writes it.
pub(crate) fn rejects(lines: &str) -> String {
    format!("\u{feff}{KEPT}\n{lines}")
}

/// The rows of a rejects file, without its header line and position lines.
pub(crate) fn rejected_rows(file: &Path) -> String {
    let text = fs::read_to_string(file).unwrap();
    let rows = text.strip_prefix(&rejects("")).unwrap().split_inclusive('\n');
    rows.filter(|row| !row.starts_with("# Where the next row stood")).collect()
}

/// Returns the expected number of flagged rows. No access cites an authorisation, so each is flagged A01.
/// Also checks that none is flagged S01 to S04.
fn flags_of_missing_authorisation(counts: &Value) -> Value {
    if counts["appended"] != 0 {
        let from = counts["first_leaf"].to_string();
        let range = ["--from", &from, "--limit", "100000", "-o", "json"];
        let flags = ["--flag", "S01", "--flag", "S02", "--flag", "S03", "--flag", "S04"];
        let list = [&["record", "list", "--submitter", "3"][..], &range, &flags].concat();
        let flagged = json(&ledger().run("wuhu", &list).expect_code(0));
        let is_ours = |record: &&Value| record["leaf"].as_u64() <= counts["last_leaf"].as_u64();
        assert_eq!(flagged.as_array().unwrap().iter().find(is_ours), None);
    }
    counts["appended"].clone()
}

pub(crate) fn row(id: &str, at: u64) -> String {
    format!(r#"{{"id": "{id}", "at": {}, "consumer": "org:clinic"}}"#, 1_600_000_000_000 + at) + "\n"
}

pub(crate) fn rows(prefix: &str, numbers: std::ops::Range<u64>) -> String {
    numbers.map(|number| row(&format!("{prefix}-{number}"), number)).collect()
}

#[test]
fn a_bad_row_is_reported_and_saved_and_the_other_rows_are_imported() {
    let logs = Logs::new(MAPPING);
    let bad = row("old-300", 300).replace("org:clinic", "not an identifier");
    let content = rows("old", 0..300) + &bad + &rows("old", 301..700);
    let file = logs.write("archive.jsonl", content);
    let missing = logs.dir.path().join("none.jsonl");
    let rejects = logs.dir.path().join("rejects.jsonl");
    let keep = ["--rejects", rejects.to_str().unwrap()];
    let first = logs.run(&[&missing, &file], &keep).expect_code(2);
    assert!(
        first.stderr.contains("archive.jsonl: line 301, field `access_executed.consumer`"),
        "{}",
        first.stderr
    );
    assert!(first.stderr.contains("none.jsonl: cannot open"), "{}", first.stderr);
    let counts = json(&first);
    let count = |name: &str| counts[name].as_u64().unwrap();
    assert_eq!((count("appended"), count("bad_rows"), count("bad_files")), (699, 1, 1), "{counts}");
    // Check what the ledger itself contains.
    let from = counts["first_leaf"].to_string();
    let list = ["record", "list", "--submitter", "3", "--from", &from, "--limit", "100000", "-o", "json"];
    let listed = json(&ledger().run("wuhu", &list).expect_code(0));
    let is_ours = |row: &&Value| {
        row["record"]["access_executed"]["exchange"].as_str().is_some_and(|id| id.starts_with("old-"))
    };
    assert_eq!(listed.as_array().unwrap().iter().filter(is_ours).count(), 699);

    // Once corrected, the rejected row is the only one that is missing.
    assert_eq!(rejected_rows(&rejects), bad);
    fs::write(&rejects, fs::read_to_string(&rejects).unwrap().replace("not an identifier", "org:clinic"))
        .unwrap();
    assert_eq!(json(&logs.run(&[&rejects], &keep).expect_code(0))["appended"], 1);
    assert_eq!(logs.import(&[&logs.write("archive.jsonl", rows("old", 0..700))]), (0, 700));

    let strict = logs.run(&[&logs.write("archive.jsonl", &bad)], &["--strict"]).expect_code(2);
    assert!(strict.stderr.contains("archive.jsonl: line 1"), "{}", strict.stderr);
}

/// A new day's log under yesterday's name must not lose the rows at the positions that yesterday's rows had.
#[test]
fn an_import_leaves_its_state_to_the_directorys_owner_and_follows_no_link() {
    use std::os::unix::fs::{MetadataExt as _, chown, symlink};
    let logs = Logs::new(MAPPING);
    let (log, victim) = (logs.write("log", rows("owned", 0..2)), logs.write("victim", "another user's file"));
    fs::create_dir_all(&logs.state).unwrap();
    // Only root can give it away. For others, the owner is the same anyway.
    drop(chown(&logs.state, Some(65_534), None));
    for name in ["import.accepted", "import.answers"] {
        symlink(&victim, logs.state.join(name)).unwrap();
    }
    assert!(logs.run(&[&log], &[]).stderr.contains("it is a symbolic link"));
    assert_eq!(fs::read_to_string(victim).unwrap(), "another user's file");
    fs::remove_file(logs.state.join("import.answers")).unwrap();
    assert_eq!(logs.import(&[&log]), (2, 0));
    for file in fs::read_dir(&logs.state).unwrap().map(Result::unwrap) {
        assert_eq!(file.metadata().unwrap().uid(), logs.state.metadata().unwrap().uid(), "{file:?}");
    }
}

#[test]
fn a_new_log_under_a_known_name_is_written_whole() {
    let logs = Logs::new(MAPPING);
    let (yesterday, today) = (rows("yesterday", 0..644), rows("today", 1_000..1_600));
    assert_eq!(logs.import(&[&logs.write("access.log", yesterday)]), (644, 0));
    assert_eq!(logs.import(&[&logs.write("access.log", today)]), (600, 0));
}

#[test]
fn a_known_log_is_not_written_again_whatever_happened_to_it() {
    let logs = Logs::new(MAPPING);
    let content = rows("known", 0..500);
    let file = logs.write("access.log", &content);
    let copy = logs.write("access copy.log", &content);
    // Import it together with its copy.
    assert_eq!(logs.import(&[&file, &copy]), (500, 500));
    let compressed = logs.write("access.log.2.gz", gzip(&content));
    assert_eq!(logs.import(&[&compressed]), (0, 500));
    fs::remove_dir_all(&logs.state).unwrap();
    assert_eq!(logs.import(&[&logs.write("rotated", &content)]), (0, 500));
    // The log has grown, and its first rows were cut off.
    let grown = rows("known", 100..510);
    assert_eq!(logs.import(&[&logs.write("access.log", grown)]), (10, 400));
}

/// A log without ids, with times to the second, as web servers write them.
pub(crate) const WITHOUT_IDS: &str = r#"
name = "nameless"
format = "json-lines"
kind = "access_executed"
historic = true

[record]
occurred_at = { field = "at", unit = "ms", precision = "second" }

[record.actor]
system = { constant = "system:web-server" }

[body]
side = { constant = "provider" }
provider = { constant = "org:hefei-health" }
consumer = { field = "consumer" }
data_set = { constant = "dataset:archive" }
"#;

#[test]
fn equal_rows_are_one_event_only_where_the_log_gives_it_an_id() {
    let named = Logs::new(MAPPING);
    assert_eq!(named.import(&[&named.write("log", row("twice", 0).repeat(2))]), (1, 1));

    // These IDs are refused as telephone numbers. Their replacements differ whenever the IDs do.
    let refusing = MAPPING.replace("historic = true", "historic = true\nrefused = \"text:withheld\"").leak();
    let refused = Logs::new(refusing);
    let first = row("13800138011", 0) + &row("13800138012", 0) + &row("13800138011", 0);
    assert_eq!(refused.import(&[&refused.write("log", first)]), (2, 1));
    let other = row("13800138013", 0) + &row("13800138012", 0);
    assert_eq!(refused.import(&[&refused.write("another", other)]), (1, 1));
    // No ID is mistaken for a missing one, and no ID in a log can imitate one that the importer generates.
    let optional = refusing.replace("{ field = \"id\" }", "{ field = \"id\", optional = true }").leak();
    let sent = Logs::new(optional);
    let without_ids = row("", 7_000_000).repeat(3);
    let counts = json(&sent.run(&[&sent.write("nameless", &without_ids)], &[]).expect_code(0));
    assert_eq!(counts["appended"], 3, "{counts}");
    let ids = [
        "13800138014",
        "13800138015",
        "import-row:a",
        "import-row:b",
        "withheld:a",
        "gate\\ufffd/1",
        "gate\\ufffd/2",
    ];
    let named: String = ids.iter().map(|id| row(id, 7_000_000)).collect();
    let count = ids.len() as u64;
    assert_eq!(sent.import(&[&sent.write("named", &named)]), (count, 0));
    assert_eq!(sent.import(&[&sent.write("both", without_ids + &named)]), (0, count + 3));

    let logs = Logs::new(WITHOUT_IDS);
    let at = |second: u64, times: usize| row("", 9_000_000 + second * 1_000).repeat(times);
    let first = at(1, 2) + &at(2, 3);
    assert_eq!(logs.import(&[&logs.write("log", &first)]), (5, 0));
    assert_eq!(logs.import(&[&logs.write("copy", &first)]), (0, 5));
    // The n-th of several equal rows is recognised as the n-th.
    assert_eq!(logs.import(&[&logs.write("log", first.clone() + &at(2, 2) + &at(3, 1))]), (3, 5));
    // Rotated within a second: the new log begins with accesses that equal the last ones of the old log.
    let rotated = at(3, 2) + &at(4, 1);
    assert_eq!(logs.import(&[&logs.write("log", &rotated)]), (3, 0));
    assert_eq!(logs.import(&[&logs.write("log.1", &rotated), &logs.write("log.2", first)]), (0, 8));
    let single = at(50, 3);
    assert_eq!(logs.import(&[&logs.write("log", &single)]), (3, 0));
    assert_eq!(logs.import(&[&logs.write("log", &single)]), (0, 3));
}

#[test]
fn many_files_are_imported_with_few_descriptors_and_any_name() {
    let logs = Logs::new(MAPPING);
    let mapping = logs.write("mapping.toml", MAPPING);
    let folder = logs.dir.path().join("logs");
    fs::create_dir(&folder).unwrap();
    for file in 0..300_u64 {
        let name = format!("{file}-{}", "n".repeat(255));
        let name = &name[..255];
        fs::write(folder.join(name), row(&format!("many-{file}"), file)).unwrap();
    }
    let script = r#"ulimit -n 100; cd "$1" && exec "$0" --config "$2" --context wuhu record import --new-key -o json --mapping "$3" *"#;
    let mut command = Command::new("sh");
    command.args(["-c", script, env!("CARGO_BIN_EXE_muniment")]);
    command.args([folder.as_os_str(), ledger().config().as_os_str(), mapping.as_os_str()]);
    let counts = json(&ended(&mut command).expect_code(0));
    assert_eq!((counts["files"].clone(), counts["appended"].clone()), (300.into(), 300.into()), "{counts}");
}

#[test]
fn a_dry_run_prints_the_first_records_and_writes_nothing() {
    let logs = Logs::new(MAPPING);
    let file = logs.write("log", rows("dry", 0..10) + "unreadable\n");
    let printed = logs.run(&[&file], &["--dry-run"]).expect_code(2);
    let records: Vec<Value> =
        printed.stdout.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    assert_eq!(records.len(), 3);
    assert_eq!(records[2]["access_executed"]["exchange"], "dry-2");
    assert!(printed.stderr.contains("log: line 11: not a JSON object"), "{}", printed.stderr);
    assert_eq!(logs.import(&[&logs.write("log", rows("dry", 0..10))]), (10, 0));
}

#[test]
fn a_terminal_shows_rows_a_second_and_the_time_left() {
    let logs = Logs::new(MAPPING);
    let (mapping, log) = (logs.write("mapping.toml", MAPPING), logs.write("log", rows("seen", 0..10_000)));
    let [contexts, mapping, log] = [&logs.contexts, &mapping, &log].map(|path| path.display().to_string());
    let program = env!("CARGO_BIN_EXE_muniment");
    let import = format!(
        "{program} --config {contexts} --context wuhu record import --new-key --mapping {mapping} {log}"
    );
    // `script` runs the command on a pseudo-terminal.
    let mut terminal = Command::new("script");
    terminal.env("TERM", "xterm").args(["--quiet", "--return", "--command", &import, "/dev/null"]);
    let shown = ended(&mut terminal).expect_code(0).stdout;
    assert!(shown.contains(" rows/s, ") && shown.contains("s left"), "{shown}");
}

#[test]
fn an_invalid_mapping_is_a_usage_error() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let file = file.path().to_str().unwrap();
    ledger().run("wuhu", &["record", "import", file, "--mapping", file]).expect_code(2);
}

#[test]
fn a_built_in_mapping_is_chosen_by_name_unless_a_file_has_that_name() {
    let dir = tempfile::tempdir().unwrap();
    let log = r#"192.0.2.7 - - [19/Dec/2025:17:38:41 +0000] "GET /deeds/17 HTTP/1.1" 200 5 "-" "curl""#;
    std::fs::write(dir.path().join("access.log"), format!("{log}\n")).unwrap();
    let preview = |mapping: &str| {
        let mut command = ledger().command("hefei");
        command.args([
            "record",
            "import",
            "access.log",
            "--terminal",
            "www",
            "--dry-run",
            "--mapping",
            mapping,
        ]);
        crate::muniment::ended(command.current_dir(dir.path()))
    };
    // A directory with the mapping's name, as in /var/log.
    std::fs::create_dir(dir.path().join("nginx")).unwrap();
    let built_in = preview("nginx").expect_code(0);
    assert!(built_in.stdout.contains("http:GET/deeds"), "{}", built_in.stdout);
    assert!(built_in.stderr.contains("muniment mapping show nginx"), "{}", built_in.stderr);

    let shown = crate::muniment::muniment(["mapping", "show", "nginx"]).expect_code(0).stdout;
    std::fs::remove_dir(dir.path().join("nginx")).unwrap();
    std::fs::write(dir.path().join("nginx"), shown.replace("org:example", "org:own")).unwrap();
    let own = preview("nginx").expect_code(0);
    assert!(
        own.stdout.contains("org:own") && !own.stderr.contains("built-in"),
        "{}{}",
        own.stdout,
        own.stderr
    );

    let unknown = preview("ngnix").expect_code(2);
    assert!(
        unknown.stderr.contains("ngnix") && unknown.stderr.contains("nhs-register"),
        "{}",
        unknown.stderr
    );
}
