//! Callers whose time is not the ledger's. Wrong clocks use libfaketime, which the group `cli` installs.

use std::process::Command;

use serde_json::Value;

use crate::ledger::{json, ledger, now_ms};
use crate::muniment::{Ended, ended, print_note};
use crate::records::access;

/// Submits a record with a clock that is off by `offset`. `None` if `faketime` is not installed.
fn submit(offset: &str, record: &Value) -> Option<Ended> {
    if Command::new("faketime").arg("--version").output().is_err() {
        print_note("SKIPPED: faketime IS NOT INSTALLED");
        return None;
    }
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, record.to_string()).unwrap();
    let (muniment, mut command) = (ledger().command("bozhou"), Command::new("faketime"));
    command.args(["-m", "--exclude-monotonic", "-f", offset]);
    command.arg(muniment.get_program()).args(muniment.get_args());
    Some(ended(command.args(["record", "submit", "-o", "json"]).arg(file.path())))
}

#[test]
fn a_caller_whose_clock_is_off_follows_the_ledger_s_time() {
    for (offset, exchange) in [("+20m", "clock-ahead"), ("-20m", "clock-behind")] {
        let Some(submitted) = submit(offset, &access(exchange)) else { return };
        assert!(submitted.stderr.contains(", but the ledger's is 20"), "{}", submitted.stderr);
        let submitted = json(&submitted.expect_code(0));
        // A UUIDv7 begins with its time.
        let id = submitted["request_id"].as_str().unwrap().replace('-', "");
        let id_ms = u64::from_str_radix(&id[..12], 16).unwrap();
        assert!(id_ms.abs_diff(now_ms()) < 120_000 && submitted["duplicate"] == false, "{submitted}");
    }
}

#[test]
fn a_retry_whose_id_has_expired_gets_the_receipt_of_the_first_try() {
    let run = |arguments: &[&str], input: &Value| {
        json(&ledger().run_with("bozhou", arguments, &input.to_string()).expect_code(0))
    };
    let mut encoded = run(&["record", "encode", "-"], &access("late-retry"));
    encoded["request_id"] = format!("{:012x}7000800000000000000a", now_ms() - 3_600_000).into();
    let [first, again] = [(); 2].map(|()| run(&["record", "submit", "-", "-o", "json"], &encoded));
    assert!(again["duplicate"] == true && again["leaf"] == first["leaf"], "{again}");
    assert!(again["level"] == "cosigned" && again["receipt_verified"] == true, "{again}");

    // The new ID keeps the bytes that can be a mark.
    assert_ne!(first["request_id"], encoded["request_id"]);
    assert!(first["request_id"].as_str().unwrap().ends_with("0000000a"), "{first}");
}
