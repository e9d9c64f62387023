//! A command whose result was lost is run again, and writes nothing twice.

use std::fs::{self, File};
use std::io::{self, Read as _, Write as _};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, SystemTime};

use serde_json::{Value, json};

use crate::findings::follow_up::supervised;
use crate::ledger::{Ledger, json, now_ms};
use crate::muniment::{Ended, ended};
use crate::queries::{report, run};

fn printed(ledger: &Ledger, context: &str, line: &str) -> Value {
    json(&run(ledger, context, &format!("{line} -o json")).expect_code(0))
}

fn count(ledger: &Ledger, kind: &str) -> usize {
    printed(ledger, "hefei", &format!("record list --kind {kind}")).as_array().unwrap().len()
}

/// Relays a connection, until the member has something to say while `is_written` holds.
fn relay(client: &TcpStream, member: &str, is_written: impl Fn() -> bool) {
    let member = TcpStream::connect(member).unwrap();

    thread::scope(|scope| {
        scope.spawn(|| {
            drop(io::copy(&mut &*client, &mut &member));
            drop(member.shutdown(Shutdown::Both));
        });

        let mut response = vec![0; 64 * 1024];
        while let Ok(length @ 1..) = (&member).read(&mut response) {
            if is_written() || (&*client).write_all(&response[..length]).is_err() {
                break;
            }
        }
        drop(client.shutdown(Shutdown::Both));
    });
}

/// Runs Hefei's command through a proxy that loses every response once a record of this kind is written.
fn losing_the_response(ledger: &Ledger, kind: &str, line: &str) -> Ended {
    let contexts = fs::read_to_string(ledger.config()).unwrap();
    let parsed: toml::Table = contexts.parse().unwrap();
    let member = parsed["contexts"]["hefei"]["endpoints"][0].as_str().unwrap();

    let proxy = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = proxy.local_addr().unwrap();
    let config = ledger.dir.join("proxied.toml");
    fs::write(&config, contexts.replace(member, &address.to_string())).unwrap();

    let has_ended = AtomicBool::new(false);
    let was_written = AtomicBool::new(false);
    let is_written = || {
        let is_written = was_written.load(Ordering::SeqCst) || count(ledger, kind) > 0;
        was_written.fetch_or(is_written, Ordering::SeqCst);
        is_written
    };

    thread::scope(|scope| {
        scope.spawn(|| {
            for client in proxy.incoming().take_while(|_| !has_ended.load(Ordering::SeqCst)) {
                scope.spawn(|| relay(&client.unwrap(), member, is_written));
            }
        });

        let lost = ended(ledger.command_by(&config, "hefei").args(line.split(' ')).current_dir(&ledger.dir));
        has_ended.store(true, Ordering::SeqCst);
        TcpStream::connect(address).unwrap();
        lost
    })
}

/// Runs a command that writes its record, but cannot print the result.
fn lose_the_output(ledger: &Ledger, context: &str, line: &str) {
    let mut command: Command = ledger.command(context);
    command.args(line.split(' ')).current_dir(&ledger.dir).env("TZ", "UTC");
    ended(command.stdout(File::create("/dev/full").unwrap())).expect_code(1);
}

#[test]
fn a_grant_whose_response_was_lost_is_written_once() {
    let ledger = &Ledger::of_members("1");
    printed(ledger, "hefei", "catalogue publish births --title Births");
    let grant = json!({"authorisation_granted": {"grantor": "bureau:hefei", "grantee": "org:clinic",
        "data_sets": ["dataset:births"], "legal_basis": "law", "valid": {"from_ms": 1000}}});
    fs::write(ledger.dir.join("grant.json"), grant.to_string()).unwrap();

    let lost =
        losing_the_response(ledger, "authorisation_granted", "record submit grant.json").expect_code(5);
    let repeated = printed(ledger, "hefei", "record submit grant.json");

    assert_eq!(count(ledger, "authorisation_granted"), 1);
    assert_eq!((&repeated["leaf"], &repeated["duplicate"]), (&json!(1), &json!(true)));
    assert!(lost.stderr.contains("run the same command again"), "{}", lost.stderr);

    // Once its result is shown, the command is forgotten.
    assert_eq!(printed(ledger, "hefei", "record submit grant.json")["leaf"], 2);
}

#[test]
fn replies_cases_and_licence_uses_whose_output_was_lost_are_written_once() {
    let ledger = &supervised();
    let used = report(ledger, "bozhou", ("a", now_ms()), &json!({}));
    let issued = json!({"licence": "licence:F-17", "issuer": "bureau:hefei", "type": "type:food",
        "digest": "AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQE=",
        "holder_tag": "AgICAgICAgICAgICAgICAgICAgICAgICAgICAgICAgI=", "valid": {"from_ms": 1000}});
    ledger.submit("hefei", &json!({"licence_issued": issued}));

    let case =
        format!("case open {used} --against bozhou --type outside-grant --answer-by 2999-01-01 --ground Why");
    for (context, line, kind) in [
        ("bozhou", &*format!("finding explain {used} --text Sorry"), "annotated"),
        ("auditor", &case, "case_opened"),
        ("bozhou", "licence check F-17 --issuer hefei --record --system system:t", "licence_used"),
    ] {
        lose_the_output(ledger, context, line);
        let repeated = run(ledger, context, line).expect_code(0);

        assert_eq!(count(ledger, kind), 1, "{line}");
        assert!(repeated.stderr.contains("an earlier run"), "{}", repeated.stderr);
    }
}

#[test]
fn an_equal_command_after_more_than_a_week_is_a_new_event() {
    let ledger = &Ledger::of_members("1");
    let hold = json!({"legal_hold_set": {"data_set": "dataset:births", "ground": "Lawsuit"}});
    fs::write(ledger.dir.join("hold.json"), hold.to_string()).unwrap();
    lose_the_output(ledger, "hefei", "record submit hold.json");

    let mut find = Command::new("find");
    find.arg(&ledger.dir).args(["-path", "*/unconfirmed/*"]);
    let saved = ended(&mut find).stdout.trim().to_owned();
    let eight_days_ago = SystemTime::now() - Duration::from_hours(8 * 24);
    File::open(&saved).unwrap().set_modified(eight_days_ago).unwrap();

    printed(ledger, "hefei", "record submit hold.json");
    assert_eq!(count(ledger, "legal_hold_set"), 2);
    assert!(!fs::exists(saved).unwrap());
}

/// The lost suspension has ended, so reporting it as the result would leave the grant in force unnoticed.
#[test]
fn a_lost_decision_is_not_passed_off_as_a_later_one() {
    let ledger = &Ledger::of_members("2");
    printed(ledger, "hefei", "catalogue publish births --title Births");
    printed(ledger, "hefei", "authorisation grant --to bozhou --data-set births");
    lose_the_output(ledger, "hefei", "authorisation suspend 1");
    printed(ledger, "hefei", "authorisation resume 1");

    let refused = run(ledger, "hefei", "authorisation suspend 1").expect_code(7);
    assert!(refused.stderr.contains("as leaf 2"), "{}", refused.stderr);

    printed(ledger, "hefei", "authorisation suspend 1");
    assert_eq!(printed(ledger, "hefei", "authorisation show 1")["state"], "suspended");
}
