//! The follower and its store, with real members. `munimentd`'s `store_lies.rs` has a member that lies to it.

mod faults;
mod rights;
mod watcher;

use std::fs;

use muniment_core::UnixMillis;
use muniment_core::v1::record::Body;
use muniment_core::v1::{AccessExecuted, Leaf, Outcome, Record, Side, Time};
use serde_json::Value;

use self::watcher::Watcher;
use crate::bureaus::{Bureaus, FOUNDERS, access};
use crate::ledger::{json, now_ms};
use crate::muniment::Ended;
use crate::samples::roles;

const HOUR_MS: u64 = 3_600_000;
const DIRECTLY: &str = "reading the ledger directly";

const READS: [&str; 4] = [
    "finding list --all",
    "report reconcile",
    "report effectiveness --before 2020-01..2021-01 --after 2021-01..2099-01",
    "authorisation review",
];

fn run(bureaus: &Bureaus, code: &str, command: &str) -> Ended {
    bureaus.admin(code, &format!("TZ=UTC muniment {command}"))
}

fn catch_up(bureaus: &Bureaus, code: &str) -> Ended {
    run(bureaus, code, "finding watch --store $CODE/store --once")
}

/// Hefei's grant to Bozhou.
fn grant(bureaus: &Bureaus) -> u64 {
    run(bureaus, "hefei", "catalogue publish dataset:births --title Births").expect_code(0);
    run(bureaus, "hefei", "authorisation grant --to bozhou --data-set dataset:births").expect_code(0);
    json(&run(bureaus, "hefei", "authorisation list -o json"))[0]["leaf"].as_u64().unwrap()
}

/// Twelve exchanges. Half are from days before the grant, two are refused, and Bozhou omits three.
fn add_traffic(bureaus: &Bureaus, grant: u64, batch: u64) {
    let now = now_ms();
    let report = |side: Side, number: u64| {
        let outcome = if number < 2 { Outcome::Refused } else { Outcome::Succeeded };
        let body = AccessExecuted {
            side: side.into(),
            exchange: format!("x{batch}-{number}"),
            provider: "bureau:hefei".to_owned(),
            consumer: "bureau:bozhou".to_owned(),
            data_set: "dataset:births".to_owned(),
            authorisation: Some(Leaf { index: grant }),
            outcome: outcome.into(),
            ..AccessExecuted::default()
        };
        let at = UnixMillis(now - number.saturating_sub(5) * 30 * HOUR_MS);
        Record { occurred_at: Some(Time::at(at)), body: Some(Body::AccessExecuted(body)), ..access() }
    };

    bureaus.submit_batch("hefei", (0..12).map(|number| report(Side::Provider, number)));
    bureaus.submit_batch("bozhou", (0..9).map(|number| report(Side::Consumer, number)));
}

/// Only the description of the source, and the time of a review, may differ.
fn comparable(output: &Ended) -> Value {
    let mut result = json(output);
    if let Some(fields) = result.as_object_mut() {
        fields.remove("at_ms");
        let basis = fields["basis"].as_object_mut().unwrap();
        basis.retain(|key, _| key != "store" && key != "extent");
    }
    result
}

fn with_and_without_store(bureaus: &Bureaus, code: &str, command: &str) -> [Ended; 2] {
    let [stored, direct] = ["--store $CODE/store", "--no-store"]
        .map(|source| run(bureaus, code, &format!("{command} {source}")).expect_code(0));

    assert!(!stored.stderr.contains(DIRECTLY) && !stored.stderr.contains("BEHIND"), "{}", stored.stderr);
    [stored, direct]
}

fn assert_equal_results(bureaus: &Bureaus, code: &str) {
    for command in READS {
        let [stored, direct] = with_and_without_store(bureaus, code, &format!("{command} -o json"));

        assert_eq!(comparable(&stored), comparable(&direct), "{code}: {command}");
        assert!((stored.stdout + &stored.stderr).contains("from the store"), "{code}: {command}");
    }
}

#[test]
fn cities_and_an_auditor_get_the_direct_results_and_reply_through_the_store() {
    let bureaus = Bureaus::bootstrap(&FOUNDERS, "");
    fs::write(bureaus.at("roles"), roles(now_ms(), 3, &["ROLE_SUPERVISOR", "ROLE_AUDITOR"]).to_string())
        .unwrap();
    let proposal = &json(&run(&bureaus, "hefei", "record submit roles -o json").expect_code(0))["leaf"];
    run(&bureaus, "bozhou", &format!("proposal approve {proposal}")).expect_code(0);

    add_traffic(&bureaus, grant(&bureaus), 0);
    bureaus.write("wuhu");
    let unanswered = "finding list --claimant hefei --unanswered -o json";
    let leaf = &json(&run(&bureaus, "bozhou", unanswered))[0]["leaf"];
    let open = format!(
        "case open {leaf} --type outside-grant --against bozhou --answer-by 2999-01-01 --ground Why -o json"
    );
    let case = &json(&run(&bureaus, "wuhu", &open).expect_code(0))["leaf"];

    for code in FOUNDERS {
        catch_up(&bureaus, code).expect_code(0);
        assert_equal_results(&bureaus, code);
    }
    for (command, expected) in [
        ("finding list", format!("cases that await a reply of their own: {case} (open)")),
        ("finding list --by-age", "outside-grant".to_owned()),
        ("report reconcile --by traffic -o csv", "hefei,bozhou,dataset:births,12,10".to_owned()),
        ("case list --state open", "outside-grant".to_owned()),
        (&format!("case show {case}"), format!("leaf {leaf}: outside-grant")),
    ] {
        let [stored, direct] = with_and_without_store(&bureaus, "bozhou", command);
        assert_eq!(stored.stdout, direct.stdout, "{command}");

        let shown = stored.stdout + &stored.stderr;
        assert!(shown.contains(&expected), "{command}: {shown}");
    }

    // The reply itself must wake this follower.
    let watcher = Watcher::start(&bureaus, "bozhou", "--interval 1h --metrics 127.0.0.1:0");
    watcher.wait_for_metric(
        r#"muniment_findings_unanswered{concerns="bozhou",type="outside_grant",claimant="hefei"} 3"#,
    );
    let reply = |command: &str| {
        run(&bureaus, "bozhou", &format!("finding {command} --text No --store $CODE/store -o json"))
            .expect_code(0)
    };

    for (command, count) in [
        (&*format!("explain {leaf} --type outside-grant"), Some(1)),
        ("deny --claimant hefei", Some(2)),
        ("deny --claimant hefei", None),
    ] {
        let replied = reply(command);
        assert_eq!(json(&replied)[0]["leaves"].as_array().map(Vec::len), count, "{command}");
        assert!(!replied.stderr.contains(DIRECTLY), "{}", replied.stderr);
    }
    assert_equal_results(&bureaus, "bozhou");

    // Without a follower, no reply rests on old results.
    watcher.terminate();
    bureaus.write("hefei");
    assert!(reply("deny --claimant hefei").stderr.contains("the store is behind"));
}

#[test]
fn a_context_s_store_says_when_it_is_behind_and_reads_only_new_leaves() {
    let bureaus = Bureaus::bootstrap(&["hefei"], "");
    let hefei = |command: &str| run(&bureaus, "hefei", command).expect_code(0);
    bureaus.submit_batch("hefei", (0..5).map(|_| access()));

    hefei("context set hefei-admin --store kept");
    hefei("context set hefei-admin --bureau 1");
    assert!(hefei("context show").stdout.contains("/kept"));
    assert!(hefei("finding list").stderr.contains("has no results: run `muniment finding watch`"));
    assert!(hefei("finding watch --once").stdout.contains("records read: 5,"));

    bureaus.submit_batch("hefei", (0..2).map(|_| access()));
    for command in READS {
        for format in ["table", "csv", "json"] {
            let notes = hefei(&format!("{command} -o {format}")).stderr;
            assert!(notes.contains("BEHIND by 2 records"), "{command} -o {format}: {notes}");
        }
    }
    assert!(!hefei("finding list --no-store").stderr.contains("the store"));
    assert!(hefei("finding list --unproven").stderr.contains(DIRECTLY));

    assert!(hefei("finding watch --once").stdout.contains("records read: 2,"));
    assert!(hefei("finding watch --once").stdout.contains("records read: 0, days judged: 0"));

    hefei("context set hefei-admin --no-store");
    for command in ["finding watch", "finding watch --once"] {
        assert!(run(&bureaus, "hefei", command).expect_code(2).stderr.contains("--store DIR"));
    }
}

#[test]
fn a_reporter_a_second_follower_and_other_files_are_refused() {
    let bureaus = Bureaus::bootstrap(&["hefei"], "");
    let refusal = |dir: &str, code| {
        run(&bureaus, "hefei", &format!("finding watch --store {dir}")).expect_code(code).stderr
    };

    let watcher = Watcher::start(&bureaus, "hefei", "--metrics 127.0.0.1:0");
    watcher.wait_for_metric(r#"muniment_cases_open{concerns="hefei"} 0"#);
    assert!(refusal("hefei/store", 2).contains("has a follower already"));
    assert!(refusal("hefei/keys", 2).contains("is no store"));
    watcher.terminate();

    bureaus.write("hefei");
    bureaus
        .run("hefei", "munimentd setup issue hefei --client gateway --role reporter --whole-bureau")
        .expect_code(0);
    let identity = "--certificate hefei/clients/gateway.pem --key hefei/clients/gateway.key";
    run(&bureaus, "hefei", &format!("context set hefei-admin {identity}")).expect_code(0);
    assert!(refusal("hefei/store", 6).contains("needs a certificate with the role reader"));
}
