//! Grants that need two people.

use serde_json::{Value, json};

use super::server::{Console, subject};
use super::written;
use crate::bureaus::Bureaus;
use crate::invariants::list;
use crate::ledger::now_ms;
use crate::samples::with;

pub(super) const DATA_SET: &str = "dataset:births";
pub(super) const GRANTEE: &str = "org:hefei-clinic";
pub(super) const FIRST: &str = "approver";
pub(super) const SECOND: &str = "second";

/// A console with two approvers, and the leaf of its entry.
pub(super) fn start(bureaus: &Bureaus, required: &str) -> (Console, u64) {
    bureaus.by_majority(&["hefei"], &format!("muniment party add hefei {GRANTEE}"));

    let console = Console::start_as(bureaus, "hefei", "clerk", "");
    console.edit(
        "[staff]",
        &format!("second_person = '{required}'\n[staff]\n{} = ['approver']", subject(SECOND)),
    );

    let entry = console.write(FIRST, "publish", &json!({"code": "births", "entry": {"title": "Births"}}));
    (console, entry)
}

pub(super) fn grant(seen: u64, purpose: &str) -> Value {
    json!({"data_set": DATA_SET, "seen": seen, "grantee": GRANTEE, "terms": {"purposes": [purpose]}})
}

pub(super) fn pending(console: &Console, person: &str) -> Vec<Value> {
    let all = console.call(person, "pending", &json!({})).ok();
    let waiting = list(&all).iter().filter(|pending| pending["ending"].is_null());
    waiting.map(|pending| json!({"pending": pending["id"]})).collect()
}

/// Makes a write wait, and returns the request that names it.
#[track_caller]
pub(super) fn hold(console: &Console, route: &str, request: &Value) -> Value {
    let confirmed = console.call(FIRST, "confirm", &console.prepare(FIRST, route, request)).ok();
    assert_eq!(confirmed, json!({"leaves": [], "waits": true}));
    pending(console, FIRST).pop().unwrap()
}

#[test]
fn another_approver_records_a_grant_once_and_both_can_be_found() {
    let bureaus = Bureaus::bootstrap(&["hefei"], "");
    let (console, entry) = start(&bureaus, "all");

    let first = console.prepare(FIRST, "grant", &grant(entry, "care"));
    for _ in 0..2 {
        assert_eq!(console.call(FIRST, "confirm", &first).ok()["waits"], true);
    }

    let console = console.restart(&bureaus, "hefei");
    let [waiting] = &pending(&console, SECOND)[..] else { panic!("not one pending write") };
    assert!(pending(&console, "grantor").is_empty());
    assert_eq!(console.refusal(FIRST, "second-confirmation", waiting), "own_write");
    assert_eq!(console.call(SECOND, "confirm", &first).why(), "unknown_id");

    let reviewed_ms = now_ms();
    let [second, rival] = [(); 2].map(|()| console.prepare(SECOND, "second-confirmation", waiting));
    assert_eq!(console.call(FIRST, "confirm", &second).why(), "unknown_id");

    console.edit(r#"["approver"]"#, "[] #");
    assert_eq!(console.call(SECOND, "confirm", &second).why(), "preparer_left");
    console.edit("[] #", r#"["approver"]"#);
    assert_eq!(written(&bureaus, "hefei").len(), 1);

    let confirm = || console.call(SECOND, "confirm", &second).ok();
    let [one, other] =
        std::thread::scope(|scope| [(); 2].map(|()| scope.spawn(confirm)).map(|call| call.join().unwrap()));
    assert_eq!(one, other);
    let by_other_review = with(one.clone(), json!({"second_person": subject(SECOND)}));
    assert_eq!(console.call(SECOND, "confirm", &rival).ok(), by_other_review);
    assert_eq!(console.call(FIRST, "confirm", &first).ok(), by_other_review);
    assert!(pending(&console, SECOND).is_empty());

    let [_, granted] = &written(&bureaus, "hefei")[..] else { panic!("not one grant") };
    assert_eq!([&granted["leaf"], &granted["flags"]], [&one["leaves"][0], &json!([])]);
    let shown = console.call("reader", "grants", &json!({"leaf": granted["leaf"]})).ok();
    assert!(shown["grants"][0]["terms"]["period"]["from_ms"].as_u64().unwrap() >= reviewed_ms, "{shown}");

    let who = |leaf: &Value| {
        bureaus.run("hefei", &format!("muniment explore who {leaf} --settings hefei/console/console.toml"))
    };
    assert_eq!(
        who(&granted["leaf"]).expect_code(0).stdout,
        format!("{}\n{}\n", subject(FIRST), subject(SECOND))
    );
    assert_eq!(who(&json!(entry)).expect_code(0).stdout.trim(), subject(FIRST));

    console.edit(&subject(SECOND), "another");
    assert!(who(&granted["leaf"]).stderr.contains("lacks a person"));
}

#[test]
fn a_change_in_between_stops_it_and_a_suspension_does_not_wait() {
    let bureaus = Bureaus::bootstrap(&["hefei"], "");
    let (console, entry) = start(&bureaus, "all");
    let leaf = console.write(SECOND, "second-confirmation", &hold(&console, "grant", &grant(entry, "care")));

    let amendment = json!({"grant": leaf, "seen": leaf, "text": "More", "terms": {"quota_rows": 80}});
    let amending = hold(&console, "amend", &amendment);
    let reviewed = console.prepare(SECOND, "second-confirmation", &amending);
    let suspension = console.write("grantor", "suspend", &json!({"grant": leaf, "text": "A leak"}));

    assert_eq!(console.call(SECOND, "confirm", &reviewed).json()["changed_by"], suspension);
    assert_eq!(console.refusal(SECOND, "second-confirmation", &amending), "not_pending");
    assert_eq!(console.call("grantor", "discard", &amending).why(), "not_pending");
    assert_eq!(console.call(FIRST, "discard", &amending).ok()["state"], "outdated");

    let granting = hold(&console, "grant", &grant(entry, "study"));
    let reviewed = console.prepare(SECOND, "second-confirmation", &granting);
    let update = json!({"data_set": DATA_SET, "seen": entry, "entry": {"personal_data": true}});
    let updated = console.write(FIRST, "update-entry", &update);

    assert_eq!(console.call(SECOND, "confirm", &reviewed).json()["changed_by"], updated);
    assert!(pending(&console, FIRST).is_empty());
    assert_eq!(written(&bureaus, "hefei").len(), 4);
}

#[test]
fn one_approver_cannot_get_around_the_mark_of_personal_data() {
    let bureaus = Bureaus::bootstrap(&["hefei"], "");
    let (console, entry) = start(&bureaus, "personal-data");
    console.write(FIRST, "grant", &grant(entry, "care"));

    let early = console.prepare(FIRST, "grant", &grant(entry, "study"));
    let marking = json!({"data_set": DATA_SET, "seen": entry, "entry": {"personal_data": true}});
    let marked = console.write(FIRST, "update-entry", &marking);
    assert_eq!(console.call(FIRST, "confirm", &early).json()["changed_by"], marked);

    hold(&console, "grant", &grant(marked, "study"));
    let unmarking = with(marking, json!({"seen": marked, "entry": {"personal_data": false}}));
    let waiting = hold(&console, "update-entry", &unmarking);
    assert_eq!(written(&bureaus, "hefei").len(), 3);

    console.write(SECOND, "second-confirmation", &waiting);
}
