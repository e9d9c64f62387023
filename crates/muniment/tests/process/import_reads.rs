//! A small import reads little of the ledger, and still writes each row once.

use std::fs;
use std::io::Write as _;
use std::path::PathBuf;
use std::process::Command;

use serde_json::{Value, json};

use crate::import::{MAPPING, blank_log, row, rows};
use crate::import_exit::writer;
use crate::import_silent_failures::metrics;
use crate::ledger::{Ledger, json};
use crate::muniment::{Ended, ended};
use crate::records::access;

/// The number of pages that Hefei's member lists during `work`. A page has at most 1,000 records.
pub(crate) fn pages_listed(ledger: &Ledger, work: impl FnOnce()) -> u64 {
    let total = || -> u64 {
        metrics(&ledger.dir.join("hefei/munimentd.toml"))
            .lines()
            .filter(|line| line.starts_with("grpc_server_handled_total") && line.contains("ListRecords"))
            .map(|line| line.rsplit(' ').next().unwrap().parse::<u64>().unwrap())
            .sum()
    };

    let before = total();
    work();
    total() - before
}

/// A machine of Hefei with its own key and state directory.
struct Machine<'a> {
    ledger: &'a Ledger,
    contexts: PathBuf,
    state: PathBuf,
}

impl<'a> Machine<'a> {
    fn new(ledger: &'a Ledger, name: &str) -> Self {
        let own = format!("state/{name}\"\nimport_key = \"{name}.key\"");
        let text = fs::read_to_string(ledger.config()).unwrap().replace("state/hefei\"", &own);
        let contexts = ledger.dir.join(name);

        fs::write(&contexts, text).unwrap();
        fs::write(ledger.dir.join("mapping.toml"), MAPPING).unwrap();
        fs::write(ledger.dir.join("blank"), blank_log()).unwrap();

        Self { ledger, contexts, state: ledger.dir.join("state").join(name) }
    }

    fn command(&self, arguments: &[&str]) -> Command {
        let mut command = self.ledger.command_by(&self.contexts, "hefei");
        command.args(["record", "import", "--mapping", "mapping.toml", "-o", "json"]);
        command.args(arguments).current_dir(&self.ledger.dir);
        command
    }

    fn import(&self, log: &str, more: &[&str]) -> Ended {
        fs::write(self.ledger.dir.join("log"), log).unwrap();
        ended(self.command(&["log"]).args(more))
    }

    /// Imports a log from a pipe. `meanwhile` runs after the import has begun, and before its first row.
    fn import_piped(&self, log: &str, meanwhile: impl FnOnce()) -> Ended {
        let pipe = self.ledger.dir.join("pipe");
        ended(Command::new("mkfifo").arg(&pipe)).expect_code(0);
        let mut command = self.command(&["pipe"]);
        let importing = std::thread::spawn(move || ended(&mut command));

        let mut input = writer(&pipe);
        meanwhile();
        input.write_all(log.as_bytes()).unwrap();
        drop(input);

        let imported = importing.join().unwrap();
        fs::remove_file(pipe).unwrap();
        imported
    }
}

#[track_caller]
fn expect(imported: Ended, appended: u64, duplicates: u64) -> Value {
    let report = json(&imported.expect_code(0));
    assert_eq!([&report["appended"], &report["duplicates"], &report["doubled"]], [appended, duplicates, 0]);
    report
}

#[test]
fn a_small_import_lists_no_history_even_without_its_state_or_with_a_new_key() {
    let ledger = Ledger::of_members("1");
    let first = Machine::new(&ledger, "first");
    let second = Machine::new(&ledger, "second");
    expect(first.import(&rows("old", 0..2_500), &[]), 2_500, 0);

    // One page has the ledger's last leaf, and the other the row that was written.
    let log = |id| row("old-7", 7) + &row(id, 0);
    let expect_small = |import: &dyn Fn() -> Ended| {
        assert_eq!(pages_listed(&ledger, || drop(expect(import(), 1, 1))), 2);
    };

    fs::remove_dir_all(&first.state).unwrap();
    expect_small(&|| first.import(&log("no-state"), &[]));
    expect_small(&|| first.import_piped(&log("piped"), || ()));
    expect_small(&|| second.import(&log("other-key"), &[]));
    expect_small(&|| second.import(&log("new-key"), &["--new-key"]));
}

#[test]
fn lookups_and_the_cache_recognise_each_others_rows() {
    let ledger = Ledger::of_members("1");
    let machine = Machine::new(&ledger, "first");
    expect(machine.import(&rows("a", 0..10), &[]), 10, 0);
    let cached = expect(machine.import(&rows("a", 0..20), &["blank"]), 10, 10);
    expect(machine.import(&rows("a", 0..30), &[]), 10, 20);

    // Another writer uses up the stream that the cache would continue.
    let get = ["record", "get", &cached["last_leaf"].to_string(), "-o", "json"];
    let written = json(&ledger.run("hefei", &get).expect_code(0));
    let mut far = access("far");
    far["stream"] = json!({"id": written["record"]["stream"]["id"], "sequence": 1_u64 << 32});
    ledger.submit("hefei", &far);

    // A pipe changes to the cache after some rows, or at one without an ID.
    expect(machine.import_piped(&rows("a", 0..100).repeat(2), || ()), 70, 130);
    let mixed = row("b", 0) + &row("-", 1) + &row("b", 0);
    expect(machine.import_piped(&mixed, || ()), 2, 1);
    expect(machine.import(&mixed, &[]), 0, 3);

    // An ID that is used at many times is in several queries.
    let reused: String = (0..150).map(|time| row("reused", time)).collect();
    expect(machine.import(&reused, &[]), 150, 0);
    expect(machine.import(&reused, &[]), 0, 150);

    let list = ["record", "list", "--flag", "S01", "--flag", "S02", "--flag", "S04", "-o", "json"];
    assert_eq!(json(&ledger.run("hefei", &list).expect_code(0)), json!([]));
}

/// The rows of a killed import can also commit after the next one has looked them up.
#[test]
fn a_row_that_is_written_after_the_import_began_is_not_written_again() {
    let ledger = Ledger::of_members("1");
    let first = Machine::new(&ledger, "first");
    let second = Machine::new(&ledger, "second");
    ledger.submit("hefei", &access("earlier"));

    let race = || drop(expect(second.import(&rows("raced", 0..5), &[]), 5, 0));
    expect(first.import_piped(&rows("raced", 0..8), race), 3, 5);
}

#[test]
fn a_small_import_does_not_make_an_unchecked_key_pass_for_the_earlier_one() {
    let ledger = Ledger::of_members("1");
    let first = Machine::new(&ledger, "first");
    let second = Machine::new(&ledger, "second");

    for (number, keyed) in (0..).zip([row("withheld:imitated", 0), row("-", 0)]) {
        expect(first.import(&keyed, &[]), 1, 0);
        expect(second.import(&row("plain", number), &[]), 1, 0);

        for refused in [second.import(&keyed, &[]), second.import_piped(&keyed, || ())] {
            let stderr = refused.expect_code(2).stderr;
            assert!(stderr.contains("does not match this bureau's earlier imports"), "{stderr}");
        }

        fs::remove_dir_all(&first.state).unwrap();
        expect(first.import(&keyed, &[]), 0, 1);
    }
}
