//! An import stops if its key would write the rows of the bureau's earlier imports again.

use std::fs;

use serde_json::json;

use crate::import::{MAPPING, WITHOUT_IDS, row, rows};
use crate::ledger::{Ledger, json};
use crate::muniment::{Ended, ended};
use crate::records::access;

/// Imports a log as Hefei, on a machine that has its own key and state directory.
fn import(ledger: &Ledger, machine: &str, (mapping, log): (&str, &str), more: &[&str]) -> Ended {
    let own = format!("state/{machine}\"\nimport_key = \"{machine}.key\"");
    let contexts = fs::read_to_string(ledger.config()).unwrap().replace("state/hefei\"", &own);
    for (name, text) in [(machine, contexts.as_str()), ("mapping.toml", mapping), ("log", log)] {
        fs::write(ledger.dir.join(name), text).unwrap();
    }
    let mut command = ledger.command_by(&ledger.dir.join(machine), "hefei");
    command.args(["record", "import", "log", "--mapping", "mapping.toml", "--terminal", "web", "-o", "json"]);
    ended(command.args(more).current_dir(&ledger.dir))
}

fn appended(ended: Ended) -> u64 {
    json(&ended.expect_code(0))["appended"].as_u64().unwrap()
}

#[test]
fn another_key_stops_until_the_earlier_one_is_back_or_the_user_accepts_it() {
    let ledger = Ledger::of_members("1");
    let key = |machine: &str| ledger.dir.join(format!("{machine}.key"));
    let remove_state = |machine: &str| fs::remove_dir_all(ledger.dir.join("state").join(machine)).unwrap();
    // These rows of one second have no IDs, so only the key shows that the ledger has them.
    let [old, other] = [0, 1_000].map(|at| row("", at).repeat(5));
    let (old, other) = ((WITHOUT_IDS, old.as_str()), (WITHOUT_IDS, other.as_str()));
    for (stream, exchange) in [("import-2026", "import-row:1"), ("import-abcdefghijklmnoz", "withheld:1")] {
        let mut alike = access(exchange);
        alike["stream"] = json!({"id": stream, "sequence": 0});
        ledger.submit("hefei", &alike);
    }
    assert_eq!(appended(import(&ledger, "first", old, &[])), 5, "a service's records are no imports");

    let stderr = import(&ledger, "new", old, &[]).expect_code(2).stderr;
    assert!(stderr.contains("new.key is missing") && stderr.contains("--new-key"), "{stderr}");
    assert!(!key("new").exists(), "no key is created that would have to be replaced");
    fs::write(key("new"), [7; 32]).unwrap();
    for _ in 0..2 {
        let stderr = import(&ledger, "new", old, &[]).expect_code(2).stderr;
        assert!(stderr.contains("does not match this bureau's earlier imports, such as leaf 6"), "{stderr}");
    }
    fs::copy(key("first"), key("new")).unwrap();
    assert_eq!(appended(import(&ledger, "new", old, &[])), 0);
    // A state directory vouches for one key only.
    fs::write(key("new"), [8; 32]).unwrap();
    import(&ledger, "new", old, &[]).expect_code(2);

    // A second machine is accepted once, even if its log is still empty.
    assert_eq!(appended(import(&ledger, "second", (WITHOUT_IDS, ""), &["--new-key"])), 0);
    assert_eq!(appended(import(&ledger, "second", other, &[])), 5);
    // Once both keys have written, the ledger alone shows that, as it does for imports of earlier releases.
    for (machine, log) in [("first", old), ("second", other)] {
        remove_state(machine);
        assert_eq!(appended(import(&ledger, machine, log, &[])), 0);
    }
}

#[test]
fn rows_with_ids_need_no_key_but_a_lost_key_is_replaced_only_with_new_key() {
    let (ledger, log) = (Ledger::of_members("1"), rows("keyless", 0..2));
    let log = (MAPPING, log.as_str());
    let created = import(&ledger, "first", log, &[]).expect_code(0).stderr;
    assert!(created.starts_with("created the import key "), "{created}");
    fs::remove_file(ledger.dir.join("first.key")).unwrap();
    let stderr = import(&ledger, "first", log, &[]).expect_code(2).stderr;
    assert!(stderr.contains("restore it"), "{stderr}");
    assert_eq!(appended(import(&ledger, "first", log, &["--new-key"])), 0);
    assert_eq!(appended(import(&ledger, "second", log, &[])), 0);

    // An ID that had to be withheld is replaced by a keyed hash.
    let withheld = row("withheld:imitated", 0);
    assert_eq!(appended(import(&ledger, "second", (MAPPING, &withheld), &[])), 1);
    import(&ledger, "third", (MAPPING, &withheld), &[]).expect_code(2);
}
