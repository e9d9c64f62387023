//! A write does what its form and its review say, or is refused. The command line shares the checks.

use serde_json::{Value, json};

use super::server::{Console, subject};
use super::{claim, printed, submit, written};
use crate::bureaus::{Bureaus, FOUNDERS};
use crate::invariants::list;
use crate::ledger::now_ms;
use crate::samples::{self, DAY, with};

const BIRTHS: &str = "dataset:births";

/// Hefei's console, and the leaf of its entry.
fn publish(bureaus: &Bureaus) -> (Console, u64) {
    let console = Console::start_as(bureaus, "hefei", "clerk", "");
    let entry =
        console.write("approver", "publish", &json!({"code": "births", "entry": {"title": "Births"}}));
    (console, entry)
}

fn grant(seen: u64, terms: Value) -> Value {
    json!({"data_set": BIRTHS, "seen": seen, "grantee": "bozhou", "terms": terms})
}

fn terms_of(console: &Console, grant: u64) -> Value {
    console.call("reader", "grants", &json!({"leaf": grant})).ok()["grants"][0]["terms"].clone()
}

fn supervised() -> Bureaus {
    let bureaus = Bureaus::bootstrap(&FOUNDERS, "");
    for context in ["hefei-admin", "bozhou-admin"] {
        submit(&bureaus, context, &samples::roles(now_ms(), 3, &["ROLE_SUPERVISOR"]));
    }
    bureaus
}

fn open_case(leaf: u64, against: &str) -> String {
    format!("case open {leaf} --against {against} --type outside-grant --answer-by 2099-01-01 --ground Why")
}

#[test]
fn a_reviewed_grant_is_not_recorded_once_its_data_set_is_not_shared() {
    let bureaus = Bureaus::bootstrap(&["hefei", "bozhou"], "");
    let (console, entry) = publish(&bureaus);
    let applicant = Console::start_as(&bureaus, "bozhou", "clerk", "");

    let recorded = console.prepare("approver", "grant", &grant(entry, json!({"purposes": ["care"]})));
    let first = console.call("approver", "confirm", &recorded).ok()["leaves"][0].clone();

    let granting = console.prepare("approver", "grant", &grant(entry, json!({"purposes": ["study"]})));
    let amendment = json!({"grant": first, "seen": first, "text": "More", "terms": {"quota_rows": 5}});
    let amending = console.prepare("approver", "amend", &amendment);
    let application = json!({"data_set": BIRTHS, "seen": entry, "text": "", "terms": {"purposes": ["aid"]}});
    let applying = applicant.prepare("applicant", "apply", &application);

    let update = printed(&bureaus, "hefei", "catalogue update births --sharing not-shared")["leaf"].clone();
    for (console, role, reviewed) in [
        (&console, "approver", granting),
        (&console, "approver", amending),
        (&applicant, "applicant", applying),
    ] {
        let refused = console.call(role, "confirm", &reviewed).json();
        assert_eq!([&refused["changed_by"], &refused["recorded"]], [&update, &json!("no")], "{refused}");
    }

    assert_eq!(console.call("approver", "confirm", &recorded).ok()["leaves"][0], first);
    assert_eq!(written(&bureaus, "hefei").len(), 2);
}

#[test]
fn a_second_person_cannot_confirm_a_grant_whose_data_set_is_not_shared() {
    let bureaus = Bureaus::bootstrap(&["hefei", "bozhou"], "");
    let (console, entry) = publish(&bureaus);
    console.edit("[staff]", &format!("second_person = 'all'\n[staff]\n{} = ['approver']", subject("second")));

    console.call("approver", "confirm", &console.prepare("approver", "grant", &grant(entry, json!({})))).ok();
    let waiting = json!({"pending": console.call("second", "pending", &json!({})).ok()[0]["id"]});
    let reviewed = console.prepare("second", "second-confirmation", &waiting);

    let update = printed(&bureaus, "hefei", "catalogue update births --sharing not-shared")["leaf"].clone();
    assert_eq!(console.call("second", "confirm", &reviewed).json()["changed_by"], update);
    assert_eq!(written(&bureaus, "hefei").len(), 1);
}

#[test]
fn a_typed_list_gives_one_purpose_for_each_value() {
    let bureaus = Bureaus::bootstrap(&["hefei", "bozhou"], "");
    let (console, entry) = publish(&bureaus);

    let typed = json!({"purposes": ["医保核查，低保审核", "aid; care、study"]});
    let leaf = console.write("approver", "grant", &grant(entry, typed));
    assert_eq!(terms_of(&console, leaf)["purposes"], json!(["aid", "care", "study", "低保审核", "医保核查"]));

    assert_eq!(
        console.refusal("approver", "grant", &grant(entry, json!({"purposes": ["，"]}))),
        "no_purpose"
    );
    let items =
        json!({"data_set": BIRTHS, "seen": entry, "entry": {"items": [{"code": "姓名，性别", "name": ""}]}});
    assert_eq!(console.refusal("approver", "update-entry", &items), "invalid_items");

    let command = "muniment authorisation grant --to bozhou --data-set births --purpose 医保核查，低保审核";
    assert!(bureaus.admin("hefei", command).expect_code(2).stderr.contains("repeat the option"));
}

#[test]
fn a_scheduled_amendment_says_what_it_blocks_and_cannot_lie_beyond_the_end() {
    let bureaus = Bureaus::bootstrap(&["hefei", "bozhou"], "");
    let (console, entry) = publish(&bureaus);
    let end_ms = now_ms() + 100 * DAY;
    let leaf = console.write("approver", "grant", &grant(entry, json!({"until_ms": end_ms})));

    let amendment = |effective_ms: u64, terms: Value| json!({"grant": leaf, "seen": leaf, "text": "Why", "effective_ms": effective_ms, "terms": terms});
    let warnings = |request: Value| {
        let review = console.call("approver", "prepare/amend", &request).ok();
        list(&review["warnings"]).iter().map(|warning| warning["code"].clone()).collect::<Value>()
    };

    let narrower = json!({"purposes": ["care"]});
    let longer = json!({"until_ms": 0});
    assert_eq!(warnings(amendment(end_ms - DAY, narrower.clone())), json!(["scheduled"]));
    assert_eq!(warnings(amendment(end_ms, longer.clone())), json!(["scheduled"]));
    assert_eq!(warnings(amendment(end_ms + DAY, longer)), json!(["scheduled", "gap"]));
    assert_eq!(console.refusal("approver", "amend", &amendment(end_ms, narrower)), "after_end");

    let amend = format!("authorisation amend {leaf} --at 2099-01-01");
    let refused = bureaus.admin("hefei", &format!("muniment {amend} --purpose care")).expect_code(7);
    assert!(refused.stderr.contains("would never apply"), "{}", refused.stderr);

    let recorded = printed(&bureaus, "hefei", &format!("{amend} --no-end"));
    assert!(recorded["warnings"][0].as_str().unwrap().contains("no other amendment"), "{recorded}");
}

#[test]
fn a_decided_finding_and_a_closed_case_take_no_reply() {
    let bureaus = supervised();
    let accused = Console::start(&bureaus, "bozhou");
    let leaf = claim(&bureaus, "a");
    let case = printed(&bureaus, "wuhu", &open_case(leaf, "bozhou"))["leaf"].clone();
    printed(&bureaus, "wuhu", &format!("case close {case} --outcome dismissed --text Lawful"));

    let acceptance = json!({"answer": "accept", "text": "", "leaf": leaf, "type": "outside_grant"});
    assert_eq!(accused.refusal("responder", "reply", &acceptance), "settled");
    for (target, cause) in [(json!(leaf), "stays cleared"), (case, "closed already")] {
        let refused = bureaus.admin("bozhou", &format!("muniment finding accept {target}")).expect_code(2);
        assert!(refused.stderr.contains(cause), "{}", refused.stderr);
    }

    // A new case can be accepted, but the dismissal counts until that one is closed.
    let again = printed(&bureaus, "wuhu", &open_case(leaf, "bozhou"))["leaf"].clone();
    let review = accused.call("responder", "prepare/reply", &with(acceptance, json!({"leaf": again}))).ok();
    assert!(
        list(&review["notes"]).contains(&json!({"code": "not_established", "leaves": [leaf]})),
        "{review}"
    );

    let accepted = bureaus.admin("bozhou", &format!("muniment finding accept {again}")).expect_code(0);
    assert!(accepted.stderr.contains("establishes nothing"), "{}", accepted.stderr);
    assert_eq!(printed(&bureaus, "bozhou", "finding list")[0]["state"], "cleared");
}

#[test]
fn a_closing_says_where_it_establishes_nothing() {
    let bureaus = supervised();
    let supervisor = Console::start(&bureaus, "wuhu");
    let used = claim(&bureaus, "a");
    let entry = submit(&bureaus, "bozhou", &samples::published(now_ms(), BIRTHS, "bureau:bozhou"));
    let case = submit(&bureaus, "wuhu", &samples::case(now_ms(), 2, "outside-grant", &[used, entry]));

    let closing = json!({"case": case, "outcome": "upheld", "text": "Why"});
    let review = supervisor.call("supervisor", "prepare/close-case", &closing).ok();
    assert_eq!(review["notes"], json!([{"code": "not_established", "leaves": [entry]}]));

    let closed = bureaus.admin("wuhu", &format!("muniment case close {case} --outcome upheld --text Why"));
    assert!(closed.expect_code(0).stderr.contains(&format!("establishes nothing in leaf {entry}")));

    let findings = printed(&bureaus, "wuhu", "finding list --bureau bozhou --state established");
    assert_eq!(Vec::from_iter(list(&findings).iter().map(|finding| &finding["leaf"])), [&json!(used)]);
}

#[test]
fn a_search_is_screened_for_a_persons_number() {
    const NUMBER: &str = "11010519491231002X";
    let bureaus = Bureaus::bootstrap(&["hefei"], "");
    let console = Console::start(&bureaus, "hefei");
    let screen = |request: Value| console.call("reader", "screen", &request);

    let full_width = "１１０１０５１９４９１２３１００２Ｘ";
    for text in [NUMBER, full_width, "110105 19491231 002x", &format!("cn-id:{NUMBER}"), "13812345678"] {
        assert_eq!(screen(json!({"texts": ["births", text]})).why(), "personal_search", "{text}");
    }
    assert!(!console.log().contains(NUMBER), "{}", console.log());

    screen(json!({"texts": ["JY13401040012345", format!("permit-serial:{NUMBER}")]})).ok();

    // A serial number has the day of its exchange where a resident's has the birthday.
    let serial = ('0'..='9').chain(['X']).map(|check| format!("34010020270110001{check}"));
    let texts = Vec::from_iter(serial);
    assert_eq!(screen(json!({"texts": texts})).why(), "personal_search");
    screen(json!({"texts": texts, "period_ms": [1_798_761_600_000_u64, 1_801_440_000_000_u64]})).ok();
}
