//! The commands and the client under a floor.

use futures::{StreamExt as _, TryStreamExt as _};
use muniment_client::{Authority, Client, Error, IdentityFiles, ListOptions, Options};
use muniment_core::{LeafIndex, Reason};
use muniment_proto::header::Freshness;
use muniment_proto::record_filter::RecordName;
use serde_json::{Value, json};

use super::{AgingLedger, DATA_SET, History, LICENCE};
use crate::bureaus::block_on;
use crate::ledger::json;
use crate::muniment::Ended;

const NOTE: &str = "WITHOUT REPORTS accepted before";
const DELETED: i32 = 8;

fn status(ledger: &AgingLedger) -> Value {
    json(&ledger.run("muniment retention status -o json").expect_code(0))
}

fn leaves(listed: &Ended) -> Vec<u64> {
    json(listed).as_array().unwrap().iter().map(|record| record["leaf"].as_u64().unwrap()).collect()
}

/// Hefei proposes. Returns the command with which Bozhou approves.
fn propose(ledger: &AgingLedger, arguments: &str) -> String {
    let vote = json(&ledger.run(&format!("muniment retention {arguments} -o json")).expect_code(0));
    format!("muniment proposal approve {}", vote["leaf"])
}

#[test]
fn a_floor_needs_a_confirmation_and_its_cancellation_does_not() {
    let Some(ledger) = AgingLedger::bootstrap(&["hefei", "bozhou"], 0) else { return };
    ledger.run("muniment retention propose --years 2").expect_code(2);
    ledger.run("muniment retention cancel").expect_code(4);

    let approve = propose(&ledger, "propose --years 3");
    let listed = ledger.run("muniment proposal list").expect_code(0).stdout;
    assert!(
        listed.contains("retention") && listed.contains("delete the reports accepted before"),
        "{listed}"
    );

    let unconfirmed = ledger.bureaus.admin("bozhou", &approve).expect_code(2).stderr;
    assert!(unconfirmed.contains("PERMANENTLY DELETE") && unconfirmed.contains("period"), "{unconfirmed}");
    assert_eq!(status(&ledger)["pending"], Value::Null);

    ledger.bureaus.admin("bozhou", &format!("{approve} --yes")).expect_code(0);
    let adopted = status(&ledger);
    assert!(adopted["pending"].is_object() && adopted["floor"].is_null(), "{adopted}");

    ledger.bureaus.admin("bozhou", &propose(&ledger, "cancel")).expect_code(0);
    assert_eq!(status(&ledger)["pending"], Value::Null);
}

#[test]
fn commands_and_clients_tell_deleted_reports_from_missing_ones() {
    let mut bozhous_grant = 0;
    let on_first_day = |ledger: &mut AgingLedger| bozhous_grant = grant_that_bozhou_uses(ledger);
    let Some(mut history) = History::with(&["hefei", "bozhou"], on_first_day) else { return };
    history.delete();

    lists_leave_out_only_the_expired_reports(&history);
    a_deleted_report_is_shown_as_deleted(&history);
    a_saved_answer_states_its_period(&history);
    the_client_gets_proven_stubs(&history);
    another_bureaus_word_on_a_deletion_is_not_taken(&history);
    a_recall_keeps_its_deadline(&history.ledger, bozhous_grant);
}

fn lists_leave_out_only_the_expired_reports(History { ledger, licence, old, new }: &History) {
    for command in ["record list", "query --submitter hefei"] {
        let listed = ledger.run(&format!("muniment {command} -o json")).expect_code(0);
        let found = leaves(&listed);

        assert!(listed.stderr.contains(NOTE), "{command}: {}", listed.stderr);
        assert!(
            [ledger.grant, *licence, new[0]].iter().all(|leaf| found.contains(leaf)),
            "{command}: {found:?}"
        );
        assert!(!found.contains(&old[0]), "{command}: {found:?}");
    }

    let show_licence = format!("licence show {LICENCE}");
    for command in ["flag list", "waiting", &show_licence, "licence unknown --issuer hefei --since 2001-01"] {
        let ended = ledger.run(&format!("muniment {command}")).expect_code(0);
        assert!(ended.stderr.contains(NOTE), "{command}: {}", ended.stderr);
    }

    let grants = ledger.run("muniment record list --kind authorisation_granted").expect_code(0);
    assert!(!grants.stderr.contains(NOTE), "{}", grants.stderr);
    ledger
        .run(&format!("muniment authorisation show {}; muniment record explain {}", ledger.grant, new[0]))
        .expect_code(0);
}

fn a_deleted_report_is_shown_as_deleted(History { ledger, old, new, .. }: &History) {
    let leaf = old[0];

    let stub = json(&ledger.run(&format!("muniment record get {leaf} -o json")).expect_code(DELETED));
    assert_eq!([&stub["deleted"], &stub["withheld"]], [true, false], "{stub}");
    assert!(stub["included_in"].is_u64(), "{stub}");

    for command in ["receipt get", "record explain"] {
        let refused = ledger.run(&format!("muniment {command} {leaf}")).expect_code(DELETED);
        assert!(refused.stderr.contains("PRUNED"), "{}", refused.stderr);
    }

    let watched = ledger.run(&format!("muniment record watch --from {leaf} --count 1")).expect_code(0);
    assert!(watched.stdout.contains("(deleted)"), "{}", watched.stdout);

    // Every view of a record reads the corrections, and their targets.
    ledger.submit(
        "hefei",
        json!({"corrected": {"target": {"index": leaf}, "field": "rows", "value": "2", "reason": "late"}}),
    );
    let other = ledger.run(&format!("muniment record get {}", new[0])).expect_code(0);
    assert!(!other.stderr.contains("NOT READ"), "{}", other.stderr);
}

fn a_saved_answer_states_its_period(History { ledger, new, .. }: &History) {
    let saved = ledger.run("muniment query --submitter hefei --save saved.answer -o json").expect_code(0);
    assert!(saved.stderr.contains("WITHOUT ANY RECORD"), "{}", saved.stderr);
    assert!(leaves(&saved).contains(&new[0]));

    let verified = ledger.run("muniment verify saved.answer --trust trust.json").expect_code(0);
    assert!([verified.stdout, verified.stderr].concat().contains("accepted"));
}

fn the_client_gets_proven_stubs(History { ledger, old, .. }: &History) {
    let client = ledger.bureaus.client("hefei");
    let options =
        ListOptions { from: LeafIndex(old[0]), until: Some(LeafIndex(old[2] + 1)), ..ListOptions::default() };

    block_on(async {
        let refused = Box::pin(client.list(options.clone())).next().await.unwrap().unwrap_err();
        assert_eq!(refused.reason(), Some(Reason::Pruned));

        let stubs: Vec<_> =
            client.list(ListOptions { with_expired: true, ..options }).try_collect().await.unwrap();
        assert_eq!(stubs.iter().filter(|stub| stub.is_deleted() && stub.included_in.is_some()).count(), 3);
    });
}

fn another_bureaus_word_on_a_deletion_is_not_taken(History { ledger, old, new, .. }: &History) {
    let at = |name: &str| ledger.bureaus.at(name);
    let identity = IdentityFiles { certificate: at("bozhou/client.pem"), key: at("bozhou/client.key") };
    let authority =
        |code| Authority { trust_domain: Some(format!("{code}.example")), ca: at(&format!("{code}/ca.pem")) };
    let authorities = ["bozhou", "hefei"].map(authority);
    let hefei = format!("127.0.0.1:{}", ledger.bureaus.ports("hefei")[1]);

    let options = Options::new(vec![hefei], identity, authorities.into(), at("trust.json"));
    let client = Client::new(&Options { state_dir: None, ..options }).unwrap();
    let get = |leaf| client.get(RecordName::Leaf(LeafIndex(leaf)), Freshness::Linearizable);

    block_on(async {
        get(new[0]).await.unwrap();
        for error in
            [get(old[0]).await.unwrap_err(), client.floor(Freshness::Linearizable).await.unwrap_err()]
        {
            assert!(matches!(error, Error::Unreachable { .. }), "{error}");
        }
    });
}

/// Only Bozhou's report shows that it has the data.
fn grant_that_bozhou_uses(ledger: &AgingLedger) -> u64 {
    let terms = json!({
        "grantor": "bureau:hefei", "grantee": "bureau:bozhou", "data_sets": [DATA_SET], "legal_basis": "law",
        "valid": {"from_ms": ledger.now_ms()},
    });
    let grant = ledger.submit("hefei", json!({"authorisation_granted": terms}));

    let access = json!({
        "side": "SIDE_CONSUMER", "exchange": "received", "authorisation": {"index": grant}, "provider": "bureau:hefei",
        "consumer": "bureau:bozhou", "data_set": DATA_SET, "outcome": "OUTCOME_SUCCEEDED", "rows": 1,
    });
    ledger.submit("bozhou", json!({"access_executed": access}));
    grant
}

fn a_recall_keeps_its_deadline(ledger: &AgingLedger, grant: u64) {
    ledger.run(&format!("muniment recall issue {grant} --due 2099-01-01 --reason Ended")).expect_code(0);

    let waiting = json(&ledger.bureaus.admin("bozhou", "muniment waiting -o json").expect_code(0));
    let recall = waiting.as_array().unwrap().iter().find(|task| task["kind"] == "recall").unwrap();
    assert!(recall["due_ms"].is_u64(), "{recall}");
}
