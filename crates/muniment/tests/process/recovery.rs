//! Recovery from a lost majority and from a fork, using the commands in `docs/operate/recovery.md`.

mod damage;
mod owners;

use std::fs;
use std::path::PathBuf;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use crate::bureaus::{Bureaus, FOUNDERS, RECOVERY, block, wait_until};
use crate::ledger::{json, now_ms};
use crate::muniment::{Ended, copy_dir};

pub(crate) const NEW_ORIGIN: &str = "anhui.example/ledger/2027";
const LIST: &str = "record list --limit 1000 -o csv";

pub(crate) fn recover(bureaus: &Bureaus, sources: &str, origin: &str) -> Ended {
    bureaus.run("hefei", &format!("SOURCES='{sources}' NEW_ORIGIN={origin}\n{}", block(RECOVERY, "recover")))
}

/// Submits a decision of hefei, and returns its leaf.
fn decide(bureaus: &Bureaus, kind: &str, body: &Value) -> u64 {
    let record = json!({"occurred_at": {"from_ms": now_ms()}, kind: body});
    let script = format!("printf '%s' '{record}' | muniment record submit - -o json");
    json(&bureaus.admin("hefei", &script).expect_code(0))["leaf"].as_u64().unwrap()
}

/// Leaves one catalogue entry, one authorisation and one licence in force, each after a change. Another
/// authorisation is suspended, and a third is revoked.
fn submit_decisions(bureaus: &Bureaus) {
    let entry = |version: u32, title: &str| {
        json!({"data_set": "dataset:c", "provider": "org:a", "title": title, "version": version,
            "share_class": "SHARE_CLASS_UNCONDITIONAL", "modes": ["SHARING_MODE_INTERFACE"]})
    };
    decide(bureaus, "catalogue_published", &entry(1, "First title"));
    decide(bureaus, "catalogue_updated", &json!({"entry": entry(2, "Second title")}));
    let (now, digest) = (now_ms(), |byte: u8| STANDARD.encode([byte; 32]));
    let valid = json!({"from_ms": now, "to_ms": now + 86_400_000});
    let terms = |grantee: &str, purpose: &str| {
        json!({"grantor": "org:a", "grantee": grantee, "data_sets": ["dataset:c"], "purposes": [purpose],
            "legal_basis": "agreement", "valid": valid})
    };
    let [amended, suspended, revoked] = ["org:amended", "org:suspended", "org:revoked"]
        .map(|grantee| json!({"index": decide(bureaus, "authorisation_granted", &terms(grantee, "care"))}));
    let amendment =
        json!({"authorisation": amended, "effective_ms": now, "terms": terms("org:amended", "research")});
    decide(bureaus, "authorisation_amended", &amendment);
    decide(bureaus, "authorisation_suspended", &json!({"authorisation": suspended, "effective_ms": now}));
    decide(bureaus, "authorisation_revoked", &json!({"authorisation": revoked, "effective_ms": now}));
    let mut licence = json!({"licence": "licence:l", "issuer": "org:a", "valid": valid, "digest": digest(2)});
    let mut issued = licence.clone();
    (issued["type"], issued["holder_tag"]) = ("business".into(), digest(1).into());
    decide(bureaus, "licence_issued", &issued);
    licence["consent_required"] = true.into();
    decide(bureaus, "licence_changed", &licence);
}

/// Records a future term that [`submit_decisions`] drops, and that must not reach the successor.
fn announce_licence(bureaus: &Bureaus) {
    let digest = STANDARD.encode([3; 32]);
    let issued = json!({"licence": "licence:l", "issuer": "org:a", "type": "business", "holder_tag": digest,
        "digest": digest, "valid": {"from_ms": 3_900_000_000_000_u64}});
    decide(bureaus, "licence_issued", &issued);
}

/// Stamps the ledger, and returns the settings with which a script finds the authority.
fn stamp(old: &Bureaus) -> String {
    crate::authority::create(&old.at("tsa"), "p256");
    let stamp = "muniment checkpoint save note; openssl ts -query -data note -cert -out request
        openssl ts -reply -config $TSA/tsa.cnf -queryfile request -out reply; muniment anchor note reply --tsa-ca $TSA/ca.pem";
    let tsa = format!("PATH=$PATH:/usr/bin TSA='{}'", old.at("tsa").display());
    old.admin("hefei", &format!("{tsa}; {stamp}")).expect_code(0);
    tsa
}

fn assert_each_leaf_is_served(old: &Bureaus, size: usize) {
    let each = "muniment receipt get $leaf >r; muniment verify r --trust trust.json; muniment --stale record get $leaf";
    let leaves: Vec<String> = (0..size).map(|leaf| leaf.to_string()).collect();
    old.admin("hefei", &format!("for leaf in {}; do {each}; done", leaves.join(" "))).expect_code(0);
}

fn assert_the_archive_exports_stamps(old: &Bureaus, tsa: &str) {
    let package = "muniment --stale audit run -o json >audit || true; test -s audit
        muniment --stale evidence export case.zip --kind authorisation_granted >/dev/null
        muniment verify case.zip --trust recovered/trust.json --tsa-ca $TSA/ca.pem";
    let package = old.run_at_replica(&format!("{tsa}; {package}")).expect_code(0).stdout;
    assert!(
        package.contains("6 under a verified time stamp") && package.contains("nothing proves"),
        "{package}"
    );
}

#[test]
fn two_of_three_members_are_destroyed_and_the_guide_leads_to_a_successor() {
    let mut old = Bureaus::bootstrap(&FOUNDERS, "");
    announce_licence(&old);
    submit_decisions(&old);
    let tsa = stamp(&old);
    old.run("hefei", &format!("BACKUP=backup\n{}", block(RECOVERY, "backup"))).expect_code(0);
    old.write_receipt("bozhou", "before");
    old.write_receipt("hefei", "last");
    let all = old.admin("hefei", &format!("muniment {LIST}")).expect_code(0).stdout;
    let size = all.lines().count() - 1;
    // The survivor is killed first, so that its files lack what its log has, and the others sign more.
    old.kill("hefei");
    old.write_receipt("bozhou", "lost");
    old.destroy("bozhou");
    old.destroy("wuhu");

    old.start("hefei");
    wait_until("the survivor serves", || old.run("hefei", block(RECOVERY, "read")).code == 0);
    let read = old.admin("hefei", &format!("muniment --stale {LIST}")).expect_code(0);
    assert_eq!((read.stdout, read.stderr.contains("possibly stale")), (all.clone(), true));
    assert_each_leaf_is_served(&old, size);
    let refused = old.admin("hefei", "muniment --deadline 2 record list").expect_code(5);
    assert!(refused.stderr.contains("add --stale"), "{}", refused.stderr);

    let sources = "hefei/data backup before lost hefei/ca.pem";
    assert!(
        recover(&old, sources, NEW_ORIGIN).expect_code(1).stderr.contains("is in use by another process")
    );
    old.kill("hefei");
    let refused = recover(&old, sources, "anhui.example/ledger/2026").expect_code(1);
    assert!(refused.stderr.contains("is the old ledger's origin"), "{}", refused.stderr);
    let recovery_point = fs::read(old.at("hefei/data/ledger/CURRENT")).unwrap();
    let report = recover(&old, sources, NEW_ORIGIN).expect_code(3).stdout;
    for line in [
        &format!("history 1: {size} leaves, {size} of them cosigned; from hefei/data, backup"),
        &format!("leaves {size} to {size} were cosigned, as lost proves"),
        "hefei/ca.pem: NOT USED: it is neither a receipt nor a checkpoint",
        "What is missing\n  hefei/ca.pem was not used",
    ] {
        assert!(report.contains(line) && !report.contains("history 2"), "{line}\n{report}");
    }
    assert_eq!(
        fs::read(old.at("hefei/data/ledger/CURRENT")).unwrap(),
        recovery_point,
        "sources are only read"
    );
    old.set_up_replica();
    old.start_replica(block(RECOVERY, "archive"));
    assert_eq!(old.run_at_replica(&format!("muniment --stale {LIST}")).expect_code(0).stdout, all);
    let verify = "muniment receipt get 0 >r; for it in r before last lost; do muniment verify $it --trust recovered/trust.json; done";
    old.run_at_replica(verify).expect_code(0);
    assert_the_archive_exports_stamps(&old, &tsa);

    let new = Bureaus::bootstrap_as(NEW_ORIGIN, &FOUNDERS, "");
    copy_dir(&old.at("recovered"), &new.at("recovered"));
    new.admin("hefei", block(RECOVERY, "anchor")).expect_code(0);
    let file = fs::read_to_string(new.at("recovered/history-1/resubmit/hefei.jsonl")).unwrap();
    let submit_line = |code, number| {
        fs::write(new.at("line"), file.lines().nth(number).unwrap()).unwrap();
        new.admin(code, "muniment record submit line")
    };
    assert!(submit_line("wuhu", 0).expect_code(2).stderr.contains("of hefei, and would become wuhu's"));
    // An interrupted resubmission with a line left out, and then all of both steps again.
    submit_line("hefei", 0).expect_code(0);
    submit_line("hefei", 2).expect_code(0);
    for step in ["anchor", "resubmit", "resubmit"] {
        new.admin("hefei", block(RECOVERY, step)).expect_code(0);
    }
    let refused = new.admin("hefei", "muniment record submit recovered/history-1/review/hefei.jsonl");
    assert!(refused.code == 2 && refused.stderr.contains("is under review"), "{}", refused.stderr);
    new.write("wuhu");
    assert_successor(&old, &new);
    let mut row = json(&new.admin("wuhu", "muniment record example licence_used"));
    row["stream"] = json!({"id": "outbox", "sequence": 0});
    let submit = format!("printf '%s' '{row}' | muniment record submit - -o json");
    assert_eq!([(); 2].map(|()| json(&new.admin("wuhu", &submit))["duplicate"].clone()), [false, true]);
}

fn assert_successor(old: &Bureaus, new: &Bureaus) {
    let records = json(&new.admin("hefei", "muniment record list -o json").expect_code(0));
    let body = |leaf: usize, kind: &str| records[leaf]["record"][kind].clone();
    let anchored = |leaf| STANDARD.decode(body(leaf, "anchor")["checkpoint"].as_str().unwrap()).unwrap();
    assert_eq!(anchored(0), fs::read(old.at("recovered/history-1/checkpoint")).unwrap());
    assert!(fs::read(old.at("lost")).unwrap().ends_with(&anchored(1)));
    new.run("hefei", "muniment verify recovered/anchor-1.json.receipt --trust trust.json").expect_code(0);
    assert_eq!(body(2, "catalogue_published")["title"], "Second title");
    assert_eq!(body(4, "authorisation_granted")["purposes"], json!(["research"]));
    assert_eq!(body(3, "licence_issued")["consent_required"], true);
    assert_eq!(records.as_array().unwrap().len(), 6, "{records:#}");
    assert!((0..5).all(|leaf| records[leaf]["flags"] == json!([])), "{records:#}");
    let review = fs::read_to_string(old.at("recovered/history-1/review/hefei.jsonl")).unwrap();
    assert!(review.lines().count() == 1 && review.contains("org:suspended"), "{review}");
}

#[test]
fn a_damaged_backup_is_recovered_and_a_lost_revocation_keeps_its_grant_from_the_successor() {
    let mut old = Bureaus::bootstrap(&["hefei"], "");
    submit_decisions(&old);
    old.write("hefei");
    old.run("hefei", &format!("BACKUP=backup\n{}", block(RECOVERY, "backup"))).expect_code(0);
    let revocation = json!({"authorisation": {"index": 2}, "effective_ms": now_ms()});
    let leaf = decide(&old, "authorisation_revoked", &revocation);
    old.admin("hefei", &format!("muniment receipt get {leaf} >revoked")).expect_code(0);
    let late = json!({"licence": "licence:l", "issuer": "org:a", "effective_ms": now_ms()});
    decide(&old, "licence_revoked", &late);
    old.admin("hefei", "muniment query --kind licence_revoked --save answer").expect_code(0);
    old.destroy("hefei");
    let damaged = old.run("hefei", "echo backup/*/records/*/*").stdout;
    let has_access =
        |file: &PathBuf| String::from_utf8_lossy(&fs::read(file).unwrap()).contains("system:test");
    let damaged = damaged.split_whitespace().map(|file| old.at(file)).find(has_access).unwrap();
    let mut bytes = fs::read(&damaged).unwrap();
    *bytes.last_mut().unwrap() ^= 1;
    fs::write(&damaged, bytes).unwrap();

    let report = recover(&old, "backup revoked answer", NEW_ORIGIN).expect_code(3).stdout;
    let reason = format!("the authorisation_revoked at leaf {leaf}, which revoked proves, changes it");
    for line in [
        "backup: 11 leaves, 11 of them cosigned; DAMAGED",
        "history 1: leaves 10 to 10 have lost the records",
        "resubmit/hefei.jsonl: 1 decisions in force",
        "review/hefei.jsonl: 3 decisions to review, which must NOT be submitted",
        &format!("leaf 2: {reason}"),
        "leaf 3: leaf 6 suspends it",
        "which answer proves, changes it",
    ] {
        assert!(report.contains(line), "{line}\n{report}");
    }
    let read = |dir| fs::read_to_string(old.at(&format!("recovered/history-1/{dir}/hefei.jsonl"))).unwrap();
    assert!(read("review").contains("org:amended") && !read("resubmit").contains("org:amended"));
    let first: Value = serde_json::from_str(read("review").lines().next().unwrap()).unwrap();
    assert_eq!(first["review"], json!({"leaf": 2, "reasons": [reason]}));
    old.set_up_replica();
    old.start_replica(block(RECOVERY, "archive"));
    old.run_at_replica("muniment receipt get 2").expect_code(0);
}

/// Hefei and bozhou write records while wuhu is down. Then both stop, and bozhou's disk is rolled back.
fn roll_back_bozhou() -> Bureaus {
    let mut bureaus = Bureaus::bootstrap(&FOUNDERS, "");
    bureaus.write("wuhu");
    bureaus.kill("wuhu");
    bureaus.kill("bozhou");
    copy_dir(&bureaus.at("bozhou/data"), &bureaus.at("older"));
    bureaus.start("bozhou");
    confirm_disk(&bureaus, "bozhou");
    (0..3).for_each(|_| bureaus.write_receipt("hefei", "first"));
    bureaus.kill("hefei");
    bureaus.destroy("bozhou");
    fs::rename(bureaus.at("older"), bureaus.at("bozhou/data")).unwrap();
    bureaus.start("wuhu");
    bureaus
}

#[test]
fn a_restored_disk_does_not_fork_the_ledger() {
    let mut bureaus = roll_back_bozhou();
    bureaus.start("bozhou");
    bureaus.wait_page("bozhou", "/readyz", "waiting for a response from node 1: ");
    let write = "muniment record example licence_used | muniment --deadline 6 record submit -";
    bureaus.admin("wuhu", write).expect_code(5);
    wait_until("the log has the alarm", || bureaus.log("bozhou").contains("AWAITING_MEMBERS: waiting for"));
    let status = bureaus.admin("bozhou", "muniment cluster status");
    let (table, notes) = (status.stdout, status.stderr);
    assert!(table.contains("recovering") && table.lines().all(|line| line.len() < 160), "{table}");
    assert!(notes.contains("node 1: ") && notes.contains("munimentd confirm-disk"), "{notes}");

    bureaus.start("hefei");
    bureaus.wait_healthy("hefei", &FOUNDERS);
    bureaus.write("wuhu");
    let listed = bureaus.admin("wuhu", "muniment record list --kind access_executed -o json").expect_code(0);
    assert_eq!(json(&listed).as_array().unwrap().len(), 5);
}

/// Lets a member that has just started go on without the absent ones.
fn confirm_disk(bureaus: &Bureaus, code: &str) {
    bureaus.run(code, block(RECOVERY, "confirm-disk")).expect_code(0);
}

#[test]
fn a_confirmed_disk_goes_on_without_an_absent_member_for_one_start() {
    let mut bureaus = Bureaus::bootstrap(&FOUNDERS, "");
    bureaus.wait_healthy("hefei", &FOUNDERS);
    bureaus.kill("wuhu");

    bureaus.kill("bozhou");
    bureaus.start("bozhou");
    confirm_disk(&bureaus, "bozhou");
    bureaus.write("bozhou");

    // Neither the last confirmation counts, nor a request that was on the disk before the start.
    bureaus.kill("bozhou");
    fs::write(bureaus.at("bozhou/data/CONFIRM"), "").unwrap();
    bureaus.start("bozhou");
    wait_until("it waits again", || bureaus.log("bozhou").contains("AWAITING_MEMBERS"));
    bureaus.wait_page("bozhou", "/readyz", "waiting for a response from node 3: ");

    bureaus.kill("bozhou");
    let refused = bureaus.run("bozhou", block(RECOVERY, "confirm-disk")).expect_code(1);
    assert!(refused.stderr.contains("Start the member first"), "{}", refused.stderr);
}

#[test]
fn recover_keeps_both_histories_of_a_fork() {
    let mut bureaus = roll_back_bozhou();
    bureaus.start("bozhou");
    confirm_disk(&bureaus, "bozhou");
    confirm_disk(&bureaus, "wuhu");
    bureaus.write_receipt("wuhu", "second");
    bureaus.kill("bozhou");
    bureaus.kill("wuhu");
    let report =
        recover(&bureaus, "hefei/data bozhou/data wuhu/data first second", NEW_ORIGIN).expect_code(0).stdout;
    for line in [
        "THE LEDGER FORKED",
        "history 1: 4 leaves, 4 of them cosigned; from hefei/data",
        "history 2: 2 leaves, 2 of them cosigned; from bozhou/data, wuhu/data",
        "it differs from history 1 from leaf 1 on",
    ] {
        assert!(report.contains(line), "{line}\n{report}");
    }
    assert!(
        bureaus.at("recovered/anchor-2.json").exists() && !bureaus.at("recovered/anchor-3.json").exists()
    );
    bureaus.set_up_replica();
    for (history, leaf, receipt) in [("history-1", 3, "first"), ("history-2", 1, "second")] {
        bureaus.start_replica(&block(RECOVERY, "archive").replace("history-1", history));
        let get =
            format!("muniment context set replica --state {history}; muniment receipt get {leaf} >again");
        bureaus.run_at_replica(&get).expect_code(0);
        assert_eq!(bureaus.digest_in("again"), bureaus.digest_in(receipt));
        bureaus.kill("replica");
    }
}
