//! The importer and the bridge under a floor.

use std::fs;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::process::Stdio;

use muniment_demo::Process;
use serde_json::json;

use super::{AgingLedger, History};
use crate::bureaus::{SETUP, TIMEOUT, block};
use crate::import::MAPPING;
use crate::ledger::json;

const TOKEN: &str = "0123456789abcdef";
const BRIDGE: &str = r#"state = "bridge"
intake.listen = "127.0.0.1:0"
[sources.api]
mapping = "ids.toml"
terminal = "gateway"
token_file = "token"
"#;
const REJECTED: &str = "dated before the ledger's floor";

fn row(id: &str, at_ms: u64) -> String {
    format!("{}\n", json!({"id": id, "at": at_ms, "consumer": "org:clinic"}))
}

/// Returns the numbers of appended and known rows, and whether any was rejected for its age.
fn import(ledger: &AgingLedger, mapping: &str, rows: &str) -> (u64, u64, bool) {
    fs::write(ledger.bureaus.at("rows.log"), rows).unwrap();
    let ended = ledger.run(&format!("muniment record import rows.log --mapping {mapping} -o json"));
    assert!(!ended.stdout.is_empty(), "{}", ended.stderr);

    let count = |name: &str| json(&ended)[name].as_u64().unwrap();
    (count("appended"), count("duplicates"), ended.stderr.contains(REJECTED))
}

#[test]
fn rows_from_before_the_floor_are_rejected_and_later_ones_are_still_recognised() {
    let mut old = String::new();
    let on_first_day = |ledger: &mut AgingLedger| {
        // Rows with IDs are looked up, and the others need the cache.
        fs::write(ledger.bureaus.at("ids.toml"), MAPPING).unwrap();
        fs::write(ledger.bureaus.at("no-ids.toml"), MAPPING.replace("exchange = { field = \"id\" }", ""))
            .unwrap();

        old = row("old", ledger.now_ms());
        for mapping in ["ids.toml", "no-ids.toml"] {
            assert_eq!(import(ledger, mapping, &old), (1, 0, false), "{mapping}");
        }
    };
    let Some(mut history) = History::with(&["hefei"], on_first_day) else { return };
    history.delete();
    let ledger = &history.ledger;

    let status = json(&ledger.run("muniment retention status -o json").expect_code(0));
    let ahead = row("ahead", status["floor"]["before_ms"].as_u64().unwrap() + 60_000);
    let rows = [old.clone(), ahead, row("new", ledger.now_ms())].concat();

    for mapping in ["ids.toml", "no-ids.toml"] {
        assert_eq!(import(ledger, mapping, &rows), (1, 0, true), "{mapping}");
        assert_eq!(import(ledger, mapping, &rows), (0, 1, true), "{mapping}");
    }

    the_bridge_rejects_them_too(ledger, &[old, row("bridged", ledger.now_ms())].concat());
}

fn the_bridge_rejects_them_too(ledger: &AgingLedger, rows: &str) {
    fs::write(ledger.bureaus.at("bridge.toml"), BRIDGE).unwrap();
    fs::write(ledger.bureaus.at("token"), TOKEN).unwrap();

    let script = format!("{{ {}\n}} >&2\nexec muniment bridge bridge.toml", block(SETUP, "context"));
    let mut bridge = Process::spawn(ledger.bureaus.shell("hefei", &script).stdout(Stdio::piped())).unwrap();
    let listener = bridge.read_line().unwrap().expect("the bridge starts");

    for _ in 0..2 {
        let response = post(listener.strip_prefix("intake").unwrap().trim(), rows);
        assert!(response.starts_with("HTTP/1.1 200"), "{response}");
    }

    let found = ledger.run("muniment query --submitter hefei --exchange old --exchange bridged -o json");
    let found = json(&found.expect_code(0));
    assert_eq!(found.as_array().unwrap().len(), 1, "{found}");
    assert_eq!(found[0]["record"]["access_executed"]["exchange"], "bridged");
}

fn post(address: &str, rows: &str) -> String {
    let mut stream = TcpStream::connect(address).unwrap();
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();

    let headers = format!("Host: test\r\nConnection: close\r\nAuthorization: Bearer {TOKEN}\r\n");
    write!(stream, "POST /v1/rows/api HTTP/1.1\r\n{headers}Content-Length: {}\r\n\r\n{rows}", rows.len())
        .unwrap();

    let mut response = String::new();
    stream.read_to_string(&mut response).unwrap();
    response
}
