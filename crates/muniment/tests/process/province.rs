//! What a ledger of many bureaus needs, at a size that runs quickly. `tests/compat/test_large_ledger.py` has
//! the real sizes.

use std::fs;
use std::path::Path;

use muniment_core::receipt::Receipt;
use muniment_proto::submission::Level;
use serde_json::{Value, json};

use crate::bureaus::{Bureaus, DEPLOYMENT, FOUNDERS, Load, RECOVERY, SETUP, access, block, block_on, submit};
use crate::invariants::list;
use crate::ledger::{json, now_ms};

fn handovers_in(file: &Path) -> usize {
    Receipt::decode(&fs::read(file).unwrap()).unwrap().handovers.len()
}

/// Has a bureau propose a city, and returns the proposal's leaf.
fn propose(bureaus: &Bureaus, by: &str, city: &str) -> u64 {
    let proposed = bureaus.decide(by, &format!("muniment member invite {city}/keys/join-request -o json"));
    json(&proposed)["leaf"].as_u64().unwrap()
}

fn join(bureaus: &mut Bureaus, code: &str, majority: &[&str]) {
    bureaus.invite(code, "invite", majority);
    bureaus.start(code);
    bureaus.admin("hefei", block(SETUP, "wait")).expect_code(0);
}

#[test]
fn five_cities_are_proposed_together_and_approved_with_one_command() {
    let cities = ["anqing", "bengbu", "chuzhou", "fuyang", "huaibei"];
    let mut bureaus = Bureaus::bootstrap(&FOUNDERS, "");
    for city in cities {
        bureaus.run(city, block(SETUP, "join-new")).expect_code(0);
    }

    let county = json!({"number": 5, "code": "gov:feixi", "name": "Feixi", "region": "gbt2260:340123"});
    let record = json!({"occurred_at": {"from_ms": now_ms()}, "bureau_registered": county});
    let registration = bureaus.admin("hefei", &format!("echo '{record}' | muniment record submit - -o json"));
    let registration = json(&registration.expect_code(0))["leaf"].as_u64().unwrap();

    let mut leaves = cities.map(|city| propose(&bureaus, "hefei", city)).to_vec();
    let proposed: Vec<Value> =
        bureaus.nodes("hefei")[3..].iter().map(|node| json!([node["node"], node["bureau_number"]])).collect();
    assert_eq!(json!(proposed), json!([[4, 4], [5, 6], [6, 7], [7, 8], [8, 9]]));

    // Proposing the same request again approves it.
    propose(&bureaus, "wuhu", "chuzhou");

    leaves.insert(1, 999);
    leaves.push(registration);
    let arguments: Vec<String> = leaves.iter().map(u64::to_string).collect();
    let approved =
        bureaus.admin("bozhou", &format!("muniment proposal approve {} -o json", arguments.join(" ")));

    let rows = json(&approved.expect_code(4));
    assert_eq!(list(&rows).len(), leaves.len());
    for (row, leaf) in list(&rows).iter().zip(leaves) {
        let state = row["state"].as_str().unwrap();
        assert_eq!([&row["argument"], &row["failed"]], [&json!(leaf), &json!(leaf == 999)], "{row}");
        assert_eq!(state.starts_with("in effect"), leaf != 999, "{row}");
    }

    // They start in another order than that of their node IDs.
    for city in cities.into_iter().rev() {
        bureaus.run(city, block(SETUP, "join-finish")).expect_code(0);
        bureaus.start(city);
    }
    bureaus.wait_healthy("hefei", &[&FOUNDERS[..], &cities].concat());
    assert!(bureaus.write("huaibei").len() >= 6);
}

#[test]
fn a_member_without_its_disk_is_replaced_while_another_is_down() {
    let five = ["hefei", "bozhou", "wuhu", "fuyang", "anqing"];
    let mut bureaus = Bureaus::bootstrap(&five, "");
    let load = Load::start(bureaus.client("hefei"));
    bureaus.write("fuyang");

    bureaus.kill("anqing");
    bureaus.destroy("fuyang");
    bureaus.run("fuyang", "munimentd init --config $CODE/munimentd.toml").expect_code(0);
    bureaus.start("fuyang");
    bureaus.wait_page("fuyang", "/readyz?verbose", "durable state: node 5 has not responded. ");
    assert!(bureaus.page("fuyang", "/readyz?verbose").contains("muniment member replace"));

    bureaus.destroy("fuyang");
    bureaus.by_majority(&FOUNDERS, &format!("LOST=fuyang\n{}", block(RECOVERY, "same-keys")));
    bureaus.run("fuyang", block(SETUP, "join-finish")).expect_code(0);
    bureaus.start("fuyang");
    bureaus.admin("hefei", block(SETUP, "wait")).expect_code(0);
    assert_eq!(bureaus.write("fuyang"), five[..4]);

    bureaus.start("anqing");
    bureaus.wait_healthy("hefei", &five);
    load.check();
}

#[test]
fn a_short_receipt_omits_only_what_the_trust_file_has() {
    let mut bureaus = Bureaus::bootstrap(&FOUNDERS, "");
    join(&mut bureaus, "fuyang", &FOUNDERS[..2]);
    bureaus.admin("hefei", block(SETUP, "sync")).expect_code(0);
    bureaus.admin("hefei", block(SETUP, "short")).expect_code(0);

    // The commands leave a read-only trust file at this epoch.
    bureaus.run("hefei", "/bin/chmod a-w hefei/trust.json").expect_code(0);

    // This client learns of the second join only in memory.
    let client =
        muniment_client::Client::from_context(&bureaus.at("hefei/contexts.toml"), Some("hefei")).unwrap();
    join(&mut bureaus, "anqing", &FOUNDERS);
    let (leaf, text) = block_on(async {
        let leaf = submit(&client).await.0;
        client.roster().await.unwrap();
        let written = client.submit(&client.prepare(access()).unwrap(), Level::Cosigned).await.unwrap();
        fs::write(bureaus.at("submitted"), written.receipt.unwrap().text).unwrap();
        (leaf, client.receipt(leaf).await.unwrap().text)
    });
    assert_eq!(client.current_trust().epochs.len(), 3);
    fs::write(bureaus.at("short"), text).unwrap();

    let script = format!(
        "muniment receipt get {leaf} --out whole
         muniment --context hefei receipt get {leaf} --out fetched
         muniment evidence export long-package --leaf {leaf}
         muniment evidence export short-package --leaf {leaf} --short-receipts"
    );
    bureaus.admin("hefei", &script).expect_code(0);

    let in_package = |name: &str| format!("{name}-package/receipts/{leaf}.txt");
    let files = ["whole", "short", "submitted", "fetched", &in_package("long"), &in_package("short")];
    assert_eq!(files.map(|file| handovers_in(&bureaus.at(file))), [2, 1, 1, 1, 2, 0]);

    bureaus.run("hefei", "muniment verify short --trust hefei/trust.json").expect_code(0);
    bureaus.run("hefei", "muniment verify short --trust trust.json").expect_code(5);
    bureaus.run("hefei", "muniment verify short-package --trust trust.json").expect_code(0);
}

#[test]
fn a_seventeenth_founder_is_told_to_join() {
    let files: Vec<String> = (1..=17).map(|number| format!("{number}.toml")).collect();
    let command =
        format!("munimentd founding --origin a.example/l --suite sha256 --out founding {}", files.join(" "));

    let refused = Bureaus::new().run("hefei", &command).expect_code(1);
    assert!(refused.stderr.contains("member invite"), "{}", refused.stderr);
}

#[test]
fn a_department_can_neither_grant_nor_read_anothers_data() {
    let mut bureaus = Bureaus::bootstrap(&["hefei"], "");
    for label in ["prefix", "contexts", "share"] {
        bureaus.admin("hefei", block(SETUP, label)).expect_code(0);
    }

    bureaus.set_up_replica();
    bureaus.start_replica(block(DEPLOYMENT, "serve"));
    bureaus.wait_page("replica", "/readyz", "200 OK");

    for node in [format!("127.0.0.1:{}", bureaus.ports("hefei")[1]), bureaus.replica_address()] {
        let run_as = |name: &str, command: &str| {
            let context = format!("{name}-{}", node.rsplit_once(':').unwrap().1);
            let script = format!(
                "muniment context set {context} --endpoint {node} --ca hefei/ca.pem --trust trust.json --bureau 1 \
                   --state state/{context} --certificate hefei/clients/{name}.pem --key hefei/clients/{name}.key >&2
                 muniment --context {context} {command}"
            );
            bureaus.admin("hefei", &script)
        };

        for grantor in ["org:hefei-health", "org:hefei-police"] {
            fs::write(bureaus.at("grant.json"), grant_of_residents(grantor).to_string()).unwrap();
            let refused = run_as("health", "record submit grant.json").expect_code(6);
            assert!(refused.stderr.contains("acts only for org:hefei-health"), "{}", refused.stderr);
        }

        let granted = json(&run_as("police", "record submit grant.json -o json").expect_code(0));
        let get = format!("record get {} -o json", granted["leaf"]);
        let reads_it = |name| run_as(name, &get).expect_code(0).stdout.contains("dataset:residents");
        assert_eq!(["police", "health"].map(reads_it), [true, false], "at {node}");

        assert!(run_as("health", "catalogue list").expect_code(0).stdout.contains("residents"));
    }
}

fn grant_of_residents(grantor: &str) -> Value {
    json!({
        "actor": {"system": "system:test"},
        "occurred_at": {"from_ms": now_ms()},
        "authorisation_granted": {
            "grantor": grantor,
            "grantee": "org:hefei-transport",
            "data_sets": ["dataset:residents"],
            "valid": {"from_ms": now_ms(), "to_ms": now_ms() + 86_400_000},
        },
    })
}
