//! The one state of a write that waits for a second person, as retries and lists see it. Also the log of reads.

use std::fs;
use std::process::Command;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use flate2::read::DeflateDecoder;
use muniment_core::trust::TrustFile;
use muniment_core::v1::Question;
use muniment_proto::v1::QueryRequest;
use prost::Message as _;
use serde_json::{Value, json};

use super::second_person::{DATA_SET, FIRST, GRANTEE, SECOND, grant, hold, pending, start};
use super::server::{Console, subject};
use super::{printed, written};
use crate::bureaus::Bureaus;
use crate::invariants::list;
use crate::ledger::now_ms;
use crate::muniment::print_note;
use crate::samples::with;

const DAY_MS: u64 = 86_400_000;

/// Confirms a first review. Returns the request that repeats this, and the one that names the waiting write.
fn confirm_first(console: &Console, route: &str, request: &Value) -> (Value, Value) {
    let retry = console.prepare(FIRST, route, request);
    assert_eq!(console.call(FIRST, "confirm", &retry).ok()["waits"], true);
    (retry, pending(console, FIRST).pop().unwrap())
}

/// The ending of which a confirmation is told, which must also say that nothing was recorded.
#[track_caller]
fn told(console: &Console, person: &str, confirmation: &Value) -> Value {
    let refusal = console.call(person, "confirm", confirmation).json();
    assert_eq!([&refusal["code"], &refusal["recorded"]], ["not_pending", "no"], "{refusal}");
    refusal["ending"].clone()
}

fn listed_endings(console: &Console, person: &str) -> Vec<Value> {
    list(&console.call(person, "pending", &json!({})).ok())
        .iter()
        .map(|write| write["ending"].clone())
        .collect()
}

#[test]
fn a_discarded_write_stays_discarded_and_its_preparer_is_told() {
    let bureaus = Bureaus::bootstrap(&["hefei"], "");
    let (console, entry) = start(&bureaus, "all");
    let (retry, waiting) = confirm_first(&console, "grant", &grant(entry, "care"));
    let reviewed = console.prepare(SECOND, "second-confirmation", &waiting);

    console.call(SECOND, "discard", &waiting).ok();
    let console = console.restart(&bureaus, "hefei");
    let ending = told(&console, FIRST, &retry);
    assert_eq!([&ending["state"], &ending["by"]], ["discarded", &subject(SECOND)]);

    let late = with(waiting.clone(), json!({"text": "Too late"}));
    assert_eq!(console.call(FIRST, "discard", &late).ok(), ending);
    assert_eq!(told(&console, SECOND, &reviewed), ending);
    assert_eq!(console.call(SECOND, "prepare/second-confirmation", &waiting).json()["ending"], ending);
    assert!(listed_endings(&console, SECOND).is_empty());

    assert_eq!(console.call(SECOND, "dismiss", &waiting).why(), "not_pending");
    assert_eq!(listed_endings(&console, FIRST), std::slice::from_ref(&ending));
    console.call(FIRST, "dismiss", &waiting).ok();
    assert!(listed_endings(&console, FIRST).is_empty());

    // Without the setting, a write that the console had forgotten would be recorded at once.
    console.edit("second_person = 'all'", "");
    assert_eq!(told(&console, FIRST, &retry), ending);
    assert_eq!(written(&bureaus, "hefei").len(), 1);
    assert!(!console.log().contains("Subject-Of"), "{}", console.log());
}

#[test]
fn a_retry_finds_its_own_grant_whatever_has_happened_since() {
    let bureaus = Bureaus::bootstrap(&["hefei"], "");
    let (console, entry) = start(&bureaus, "all");
    let (retry, waiting) = confirm_first(&console, "grant", &grant(entry, "care"));

    let leaf = console.write(SECOND, "second-confirmation", &waiting);
    console.write("grantor", "suspend", &json!({"grant": leaf, "text": "A check"}));
    let console = console.restart(&bureaus, "hefei");

    let recorded = json!({"leaves": [leaf], "waits": false, "second_person": subject(SECOND)});
    assert_eq!(console.call(FIRST, "confirm", &retry).json(), recorded);
    assert_eq!(console.call(FIRST, "discard", &waiting).ok()["leaf"], leaf);
    assert!(listed_endings(&console, FIRST).is_empty());
}

#[test]
fn a_corrected_title_and_another_data_sets_grant_leave_it_waiting() {
    let bureaus = Bureaus::bootstrap(&["hefei"], "");
    let (console, entry) = start(&bureaus, "all");
    let other = console.write(FIRST, "publish", &json!({"code": "deaths", "entry": {"title": "Deaths"}}));

    let births = hold(&console, "grant", &grant(entry, "care"));
    let deaths = hold(&console, "grant", &with(grant(other, "care"), json!({"data_set": "dataset:deaths"})));

    let mut seen = entry;
    for title in ["Birth", "Briths", "Birth certificates"] {
        let update = json!({"data_set": DATA_SET, "seen": seen, "entry": {"title": title}});
        seen = console.write(FIRST, "update-entry", &update);
    }

    console.write(SECOND, "second-confirmation", &deaths);
    console.write(SECOND, "second-confirmation", &births);
    assert_eq!(list(&printed(&bureaus, "hefei", "record list --kind authorisation_granted")).len(), 2);
}

#[test]
fn a_refusal_warns_of_the_waiting_approval_and_makes_it_outdated() {
    let bureaus = Bureaus::bootstrap(&["hefei"], "");
    let (console, entry) = start(&bureaus, "all");
    let applied = json!({"data_set": DATA_SET, "seen": entry, "applicant": GRANTEE, "text": "", "terms": {"purposes": ["care"]}});
    let application = console.write("applicant", "apply", &applied);

    let (retry, _) = confirm_first(&console, "approve", &json!({"application": application, "terms": {}}));
    let refusal = json!({"application": application, "text": "No basis"});
    let review = console.call(SECOND, "prepare/refuse", &refusal).ok();
    assert_eq!([&review["outdates"], &review["waits"]], [&json!(["approve"]), &json!(false)]);

    let ending = json!({"state": "outdated", "changed_by": console.write(SECOND, "refuse", &refusal)});
    assert!(listed_endings(&console, SECOND).is_empty());
    assert_eq!(told(&console, FIRST, &retry), ending);
    assert_eq!(listed_endings(&console, FIRST), [ending]);
}

#[test]
fn the_first_review_says_that_it_will_wait_and_the_second_has_its_warnings() {
    let bureaus = Bureaus::bootstrap(&["hefei"], "");
    let (console, entry) = start(&bureaus, "all");
    console.write(SECOND, "second-confirmation", &hold(&console, "grant", &grant(entry, "care")));

    let backdated = with(grant(entry, ""), json!({"terms": {"from_ms": now_ms() - DAY_MS}}));
    let first = console.call(FIRST, "prepare/grant", &backdated).ok();
    let codes = Vec::from_iter(list(&first["warnings"]).iter().map(|warning| &warning["code"]));
    assert_eq!(codes, ["backdated", "parallel"]);

    // The review's promise holds even if the setting goes.
    console.edit("second_person = 'all'", "");
    assert_eq!(console.call(FIRST, "confirm", &json!({"id": first["id"]})).ok()["waits"], true);

    let second = console.call(SECOND, "prepare/second-confirmation", &pending(&console, SECOND)[0]).ok();
    assert_eq!([&first["waits"], &second["waits"]], [true, false]);
    assert_eq!(second["warnings"], first["warnings"]);
}

/// Leaves a write's file as a crash does just before or after the second confirmation reaches the ledger.
fn leave_submitted(console: &Console, waiting: &Value, mut file: Value, confirmation: &Value) {
    const TAG_BYTES: usize = 32;
    let id = URL_SAFE_NO_PAD.decode(confirmation["id"].as_str().unwrap()).unwrap();
    let write: Value = serde_json::from_reader(DeflateDecoder::new(&id[TAG_BYTES..])).unwrap();
    file["state"] = json!({"submitted": {"by": subject(SECOND), "write": write}});

    drop(fs::remove_dir_all(console.dir.join("pending/ended")));
    fs::write(console.dir.join(file_name(waiting)), file.to_string()).unwrap();
}

fn file_name(waiting: &Value) -> String {
    format!("pending/{}.json", waiting["pending"].as_str().unwrap())
}

#[test]
fn a_second_confirmation_that_a_crash_interrupts_cannot_be_discarded_and_is_recorded_once() {
    let bureaus = Bureaus::bootstrap(&["hefei"], "");
    let (console, entry) = start(&bureaus, "all");

    for (purpose, has_reached_ledger) in [("care", false), ("study", true)] {
        let (retry, waiting) = confirm_first(&console, "grant", &grant(entry, purpose));
        let file = serde_json::from_slice(&fs::read(console.dir.join(file_name(&waiting))).unwrap()).unwrap();
        let confirmation = console.prepare(SECOND, "second-confirmation", &waiting);

        if has_reached_ledger {
            console.call(SECOND, "confirm", &confirmation).ok();
        }
        leave_submitted(&console, &waiting, file, &confirmation);

        let ending = console.call(FIRST, "discard", &waiting).ok();
        assert_eq!(ending["state"], "recorded");
        for (person, confirmation) in [(FIRST, &retry), (SECOND, &confirmation)] {
            assert_eq!(console.call(person, "confirm", confirmation).ok()["leaves"], json!([ending["leaf"]]));
        }
    }
    assert_eq!(written(&bureaus, "hefei").len(), 3);
}

#[test]
fn reviews_expire_and_periods_end_under_a_moved_clock() {
    let Ok(library) = Command::new("faketime").args(["-m", "-f", "+0d", "printenv", "LD_PRELOAD"]).output()
    else {
        return print_note("SKIPPED: faketime IS NOT INSTALLED");
    };
    let library = String::from_utf8(library.stdout).unwrap();
    let bureaus = Bureaus::bootstrap(&["hefei"], "");
    let move_clock = |console: Console, offset: &str| {
        let clock =
            [("LD_PRELOAD", library.trim()), ("FAKETIME", offset), ("FAKETIME_DONT_FAKE_MONOTONIC", "1")];
        console.restart_with(&bureaus, "hefei", &clock)
    };

    let (console, entry) = start(&bureaus, "all");
    let never_arrived = console.prepare(FIRST, "grant", &grant(entry, "care"));
    let for_a_day = with(grant(entry, ""), json!({"terms": {"until_ms": now_ms() + DAY_MS}}));
    let (retry, waiting) = confirm_first(&console, "grant", &for_a_day);

    let console = move_clock(console, "-3m");
    let old_second_review = console.prepare(SECOND, "second-confirmation", &waiting);

    let console = move_clock(console, "+3m");
    for (person, confirmation) in [(FIRST, &never_arrived), (SECOND, &old_second_review)] {
        let refusal = console.call(person, "confirm", confirmation).json();
        assert_eq!([&refusal["code"], &refusal["recorded"]], ["expired", "no"], "{refusal}");
    }
    assert_eq!(console.call(FIRST, "confirm", &retry).ok()["waits"], true);

    let console = move_clock(console, "+2d");
    assert_eq!(told(&console, FIRST, &retry), json!({"state": "outdated", "changed_by": null}));
    assert_eq!(written(&bureaus, "hefei").len(), 1);
}

#[test]
fn the_log_says_who_read_what_and_names_no_person_or_licence() {
    const ID_NUMBER: u64 = 110_105_194_912_310_021;
    let bureaus = Bureaus::bootstrap(&["hefei"], "");
    let (console, entry) = start(&bureaus, "all");

    let question = Question {
        submitters: vec![1],
        licences: vec!["licence:food/F-101".to_owned()],
        ..Question::default()
    };
    let suite = TrustFile::from_json(&fs::read(bureaus.at("trust.json")).unwrap()).unwrap().suite;
    let question_digest = question.digest(suite).0.to_vec().into();
    let query = QueryRequest { question: Some(question), question_digest, ..Default::default() };

    console.call_with_bytes(FIRST, "Query", &query.encode_to_vec()).ok();
    console.call(FIRST, "data-set", &json!({"data_set": DATA_SET})).ok();
    console.call(FIRST, "grants", &json!({"leaf": entry})).ok();
    console.call(FIRST, "grants", &json!({"leaf": ID_NUMBER})).ok();

    let log = console.log();
    let tag = written(&bureaus, "hefei")[0]["record"]["actor"]["tag"].as_str().unwrap().to_owned();
    let start = format!("read tag={tag} ");
    assert_eq!(
        Vec::from_iter(log.lines().filter_map(|line| Some(line.split_once(&start)?.1))),
        [
            r#"route="Query" of={"licences":"...","submitters":[1]}"#,
            r#"route="data-set" of={"data_set":"dataset:births"}"#,
            &format!(r#"route="grants" of={{"leaf":{entry}}}"#),
            r#"route="grants" of={"leaf":"..."}"#,
        ],
        "{log}"
    );
}
