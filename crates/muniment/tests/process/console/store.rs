//! When the explorer and the console keep a store, and what they answer from it.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::net::TcpStream;

use muniment_findings_cache::Follower;
use serde_json::{Value, json};

use super::server::{Console, start_server};
use super::{claim, on_loopback};
use crate::bureaus::{Bureaus, wait_until};
use crate::samples::with;

fn metrics(console: &Console) -> String {
    let log = console.log();
    let (_, address) = log.lines().find_map(|line| line.split_once("metrics ")).unwrap();

    let mut stream = TcpStream::connect(address).unwrap();
    stream.write_all(b"GET /metrics HTTP/1.0\r\n\r\n").unwrap();
    io::read_to_string(stream).unwrap()
}

fn has_store(bureaus: &Bureaus, state: &str) -> bool {
    let mut entries = fs::read_dir(bureaus.at(state)).unwrap();
    entries.any(|entry| entry.unwrap().file_name().to_string_lossy().starts_with("store-"))
}

#[test]
fn a_console_takes_over_a_store_and_replies_from_it() {
    let bureaus = Bureaus::bootstrap(&["hefei", "bozhou"], "");
    let first = claim(&bureaus, "a");
    bureaus.admin("bozhou", "muniment finding watch --store kept --once").expect_code(0);

    let stalled = Follower::open(&bureaus.at("kept")).unwrap();
    let console = Console::start_with(&bureaus, "bozhou", "--store kept --metrics 127.0.0.1:0");
    let inbox = || console.call("reader", "inbox", &json!({"bureau": 2})).ok();
    bureaus.admin("bozhou", &format!("muniment finding accept {first}")).expect_code(0);

    let lag = inbox()["basis"]["store"].clone();
    assert_eq!((&lag["current"], &lag["own_records_behind"]), (&json!(false), &json!(1)));

    let second = claim(&bureaus, "b");
    drop(stalled);
    wait_until("the console follows", || inbox()["basis"]["store"]["current"] == true);
    let size = format!("muniment_store_tree_size{{concerns=\"bozhou\"}} {}\n", second + 1);
    wait_until("the metrics say so", || metrics(&console).contains(&size));

    let row = inbox()["awaiting"][0].clone();
    assert_eq!(row["leaves"], json!([second]));
    console.write("responder", "reply-all", &with(row, json!({"answer": "deny", "text": "Nor this"})));
    wait_until("the reply is shown", || inbox()["awaiting"] == json!([]));

    let periods = json!({"before": [0, 3_600_000], "after": [3_600_000, 7_200_000]});
    for route in ["findings", "review", "effectiveness"] {
        assert!(console.call("reader", route, &periods).ok()["basis"]["store"].is_object(), "{route}");
    }
    assert_eq!(console.call("reader", "reconcile", &json!({})).ok()["matched_only_counted"], Value::Null);
    assert!(!console.log().contains("directly"), "{}", console.log());
}

#[test]
fn only_the_explorer_of_a_large_ledger_keeps_a_store_unasked() {
    const EXPLORE: &str = "exec muniment --config hefei/contexts.toml explore";
    let bureaus = Bureaus::bootstrap(&["hefei"], "");
    let explore = |options: &str| start_server(&mut bureaus.shell("hefei", &format!("{EXPLORE} {options}")));
    claim(&bureaus, "a");

    let mistyped = bureaus.run("hefei", &format!("{EXPLORE} --store hefei")).expect_code(2);
    assert!(mistyped.stderr.contains("is no store"), "{}", mistyped.stderr);

    let console = Console::start(&bureaus, "hefei");
    let log = File::create(bureaus.at("log")).unwrap();
    let (_explorer, address) = start_server(bureaus.shell("hefei", EXPLORE).stderr(log));
    assert_eq!(on_loopback(&address, "findings").ok()["basis"]["store"], Value::Null);
    assert!(!has_store(&bureaus, "hefei/state/hefei"));

    bureaus.fill("hefei", 40);
    wait_until("the store is filled", || on_loopback(&address, "reconcile").json()["class"] != "filling");
    let report = on_loopback(&address, "reconcile").ok();
    assert!(
        report["basis"]["store"].is_object() && report["matched_only_counted"] == true,
        "{}",
        report["basis"]
    );
    assert!(has_store(&bureaus, "hefei/state/hefei"));
    assert!(fs::read_to_string(bureaus.at("log")).unwrap().contains("state/hefei/store-"));

    let _unfinished = Follower::open(&bureaus.at("unfinished")).unwrap();
    let (_waiting, address) = explore("--store unfinished");
    assert_eq!(on_loopback(&address, "findings").why(), "filling");

    let (_direct, address) = explore("--no-store");
    assert_eq!(on_loopback(&address, "review").ok()["basis"]["store"], Value::Null);
    assert_eq!(
        console.call("reader", "findings", &json!({"until_ms": 1})).ok()["basis"]["store"],
        Value::Null
    );
    assert!(!has_store(&bureaus, "hefei/console/state"));
}
