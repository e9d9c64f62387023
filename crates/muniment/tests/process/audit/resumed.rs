//! `muniment audit run --state`. Its kills are in `tests/integrations/export`, with those of the export.

use std::fs;

use muniment_core::founding::Founding;
use muniment_core::{LeafIndex, Stub};
use muniment_demo::Process;
use muniment_state_machine::Ledger;
use muniment_storage::ledger::{RecoveryPoint, View};
use rustix::process::Signal;
use serde_json::Value;

use super::rewrite;
use crate::bureaus::{Bureaus, TIMEOUT, wait_until};
use crate::ledger::json;
use crate::muniment::{Ended, copy_dir};

fn run(bureaus: &Bureaus, command: &str) -> Ended {
    bureaus.admin("hefei", &format!("muniment {command}"))
}

/// Returns the report, which must be that of a whole audit.
fn resume(bureaus: &Bureaus, options: &str, code: i32) -> Value {
    let audit =
        |state| json(&run(bureaus, &format!("audit run -o json {options} {state}")).expect_code(code));
    let resumed = audit("--state state");

    let mut comparable = resumed.clone();
    comparable.as_object_mut().unwrap().remove("earlier_runs");
    assert_eq!(comparable, audit(""));
    resumed
}

fn restart(bureaus: &mut Bureaus) {
    bureaus.start("hefei");
    bureaus.wait_page("hefei", "/readyz", "200 OK");
}

/// The state of a new ledger, at the position of these files.
fn emptied_state(founding: &Founding, files: &View, point: &RecoveryPoint) -> Vec<u8> {
    let mut dump = Vec::new();
    Ledger::found(founding).view().dump_memory(&founding.ledger_id(), &mut |bytes| dump.extend(bytes));

    let last = Stub::decode(&files.stub(LeafIndex(point.size.0 - 1)).unwrap()).unwrap();
    let position = point.position.unwrap();
    let head = [point.size.0, last.accepted_at.0, position.log_index.0, position.raft_term.0];

    // The head has 49 bytes, and begins with those four numbers.
    let empty_head = [&49_u32.to_be_bytes()[..], &[0; 32]].concat();
    let start = 4 + dump.windows(empty_head.len()).position(|bytes| bytes == empty_head).unwrap();
    dump[start..start + 32].copy_from_slice(head.map(u64::to_be_bytes).as_flattened());
    dump
}

#[test]
fn a_verdict_that_was_falsified_after_the_last_run_is_found_and_remembered() {
    let mut bureaus = Bureaus::bootstrap(&["hefei"], "");
    run(&bureaus, "catalogue publish dataset:c --title C").expect_code(0);
    run(&bureaus, "authorisation grant --to org:b --unlisted --data-set dataset:c").expect_code(0);
    resume(&bureaus, "", 0);

    // The member's operator makes it forget the grant, so that it flags a lawful access and signs that.
    bureaus.stop("hefei");
    let founding = Founding::decode(&fs::read(bureaus.at("hefei/founding")).unwrap()).unwrap();
    rewrite(&bureaus.at("hefei/data"), None, |files, point| Some(emptied_state(&founding, files, point)));
    restart(&mut bureaus);

    let access = serde_json::json!({"actor": {"system": "system:test"}, "access_executed": {
        "side": "SIDE_PROVIDER", "exchange": "a", "authorisation": {"index": 1},
        "provider": "bureau:hefei", "consumer": "org:b", "data_set": "dataset:c",
    }});
    fs::write(bureaus.at("access.json"), access.to_string()).unwrap();
    run(&bureaus, "record submit access.json").expect_code(0);

    for last_audited in [1, 2] {
        let report = resume(&bureaus, "", 3);
        assert_eq!(report["deviations"][0], "leaf 2: its flags are [A02], but the rules give []");
        assert_eq!(report["earlier_runs"][0]["last_leaf"], last_audited);
    }
}

#[test]
fn a_run_can_end_at_the_record_that_adopts_new_rules() {
    let bureaus = Bureaus::bootstrap(&["hefei"], "--rules 5");
    wait_until("version 6 is in force", || {
        run(&bureaus, "cluster upgrade --yes").stdout.contains("6 is in force")
    });
    resume(&bureaus, "", 0);

    bureaus.write("hefei");
    assert!(resume(&bureaus, "", 0)["earlier_runs"].is_array());
}

#[test]
fn older_checkpoints_are_proven_and_a_new_answer_is_refused() {
    let bureaus = Bureaus::bootstrap(&["hefei"], "");
    bureaus.write_receipt("hefei", "old");
    run(&bureaus, "query --flagged --save first").expect_code(0);
    bureaus.write("hefei");
    resume(&bureaus, "--answer first", 0);

    bureaus.write_receipt("hefei", "new");
    let report = resume(&bureaus, "--answer first --checkpoint old --checkpoint new", 0);
    assert_eq!([&report["checkpoints"], &report["answers"]], [4, 1]);

    run(&bureaus, "query --flagged --save second").expect_code(0);
    let refused = run(&bureaus, "audit run --state state --answer second").expect_code(2).stderr;
    assert!(refused.contains("run an audit without --state"), "{refused}");

    run(&bureaus, "audit run --state state --stale").expect_code(2);
}

#[test]
fn a_rolled_back_or_forked_ledger_exits_with_3() {
    let mut bureaus = Bureaus::bootstrap(&["hefei"], "");
    bureaus.write("hefei");
    bureaus.stop("hefei");
    copy_dir(&bureaus.at("hefei/data"), &bureaus.at("earlier"));

    restart(&mut bureaus);
    bureaus.write_receipt("hefei", "lost");
    let commands = ["muniment audit run --state first", "muniment-export export"];
    bureaus.admin("hefei", &commands.join("\n")).expect_code(0);

    bureaus.destroy("hefei");
    fs::rename(bureaus.at("earlier"), bureaus.at("hefei/data")).unwrap();
    restart(&mut bureaus);

    for ledger in ["shorter", "as-long", "longer"] {
        // The client must not remember the first history.
        run(&bureaus, &format!("context set hefei-admin --state {ledger}")).expect_code(0);
        for command in commands {
            bureaus.admin("hefei", command).expect_code(3);
        }
        bureaus.write("hefei");
    }

    resume(&bureaus, "", 0);
    let shown = resume(&bureaus, "--checkpoint lost", 3);
    let remembered = json(&run(&bureaus, "audit run --state state -o json").expect_code(3));
    assert_eq!(remembered["deviations"], shown["deviations"]);
}

#[test]
fn a_damaged_or_foreign_state_is_an_error_and_no_deviation() {
    let [bureaus, other] = [(); 2].map(|()| Bureaus::bootstrap(&["hefei"], ""));
    for ledger in [&bureaus, &other] {
        ledger.write("hefei");
        resume(ledger, "", 0);
    }

    let file = bureaus.at("state/audit.state");
    let sound = fs::read(&file).unwrap();
    let assert_refused = |content: &[u8], reason: &str| {
        fs::write(&file, content).unwrap();
        let refused = run(&bureaus, "audit run --state state").expect_code(2).stderr;
        assert!(refused.contains(reason), "{refused}");
        assert_eq!(fs::read(&file).unwrap(), content);
    };

    for position in [0, 40, 400, sound.len() / 2, sound.len() - 1] {
        let mut flipped = sound.clone();
        flipped[position] ^= 1;
        assert_refused(&flipped, "it is damaged");
        assert_refused(&sound[..position], "it is damaged");
    }
    assert_refused(&fs::read(other.at("state/audit.state")).unwrap(), "give each ledger its own --state");
}

#[test]
fn an_interrupted_audit_saves_its_state() {
    let bureaus = Bureaus::bootstrap(&["hefei"], "");
    bureaus.fill("hefei", 12);

    for signal in [Signal::INT, Signal::TERM] {
        let saved = || fs::read(bureaus.at("state/audit.state")).ok();
        let before = saved();

        let command =
            "exec muniment --config hefei/contexts.toml audit run --state state --save-every 7 2>log";
        let mut audit = Process::spawn(&mut bureaus.shell("hefei", command)).unwrap();
        wait_until("it has saved", || saved() != before);
        audit.signal(signal).unwrap();
        assert_eq!(audit.wait_exit(TIMEOUT).unwrap().code(), Some(130));
    }

    let next = resume(&bureaus, "", 0)["earlier_runs"][0]["last_leaf"].as_u64().unwrap() + 1;
    let log = fs::read_to_string(bureaus.at("log")).unwrap();
    assert!(log.contains(&format!("continues at leaf {next}\n")), "{log}");
}
