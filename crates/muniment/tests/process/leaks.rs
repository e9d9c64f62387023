//! The procedures of `docs/operate/certificates.md`, and the limited certificates that `munimentd setup` issues.

use std::fs;
use std::process::Stdio;

use futures::channel::mpsc;
use futures::{StreamExt as _, TryStreamExt as _};
use muniment_client::{StreamOptions, WatchOptions};
use muniment_core::LeafIndex;
use serde_json::{Value, json};

use crate::bureaus::{
    Bureaus, CERTIFICATES, DEPLOYMENT, FOUNDERS, SETUP, access, block, block_on, wait_until,
};
use crate::ledger::json;
use crate::muniment::Ended;
use crate::replicas::purge_log;

const WRITE: &str = "muniment record example licence_used | muniment record submit - -o json";

/// Commands that use a certificate and key of Hefei, given without their extensions, at one node alone.
fn script_at(bureaus: &Bureaus, node: &str, certificate: &str, script: &str) -> String {
    let config = format!("export MUNIMENT_CONFIG={node}-{}.toml", certificate.replace('/', "-"));
    let set = format!("muniment context set c --certificate {certificate}.pem --key {certificate}.key");
    let endpoint = format!("--endpoint 127.0.0.1:{}", bureaus.ports(node)[1]);
    format!(
        "{config}\n{set} --trust trust.json --founding founding --state state\n{set} {endpoint}\n{script}"
    )
}

fn run_at(bureaus: &Bureaus, node: &str, certificate: &str, script: &str) -> Ended {
    bureaus.run("hefei", &script_at(bureaus, node, certificate, script))
}

/// Keeps a copy of a certificate and its key as `leaked`.
fn leak(bureaus: &Bureaus, certificate: &str) {
    for end in ["pem", "key"] {
        fs::copy(bureaus.at(&format!("{certificate}.{end}")), bureaus.at(&format!("leaked.{end}"))).unwrap();
    }
}

fn step(bureaus: &Bureaus, label: &str, options: &str) -> Ended {
    bureaus
        .admin("hefei", &format!("LEAKED=leaked.pem LOG=hefei.log\n{} {options}", block(CERTIFICATES, label)))
}

fn start_replica(bureaus: &mut Bureaus) {
    bureaus.start_replica(block(DEPLOYMENT, "serve"));
    bureaus.wait_page("replica", "/readyz", "200 OK");
}

fn assert_refused(bureaus: &Bureaus, node: &str) {
    wait_until(&format!("{node} serves others"), || {
        run_at(bureaus, node, "hefei/client", "muniment record list").code == 0
    });
    let refused = run_at(bureaus, node, "leaked", "muniment --stale record list").expect_code(6);
    assert!(refused.stderr.contains("it is revoked"), "{node}: {}", refused.stderr);
}

#[test]
fn one_bureau_closes_a_certificate_everywhere_and_it_stays_closed() {
    let (mut bureaus, nodes) = (Bureaus::bootstrap(&FOUNDERS, ""), ["hefei", "bozhou", "wuhu", "replica"]);
    bureaus.write("hefei");
    bureaus.set_up_replica();
    start_replica(&mut bureaus);
    leak(&bureaus, "hefei/client");
    let mut watches = nodes.map(|node| {
        let script =
            script_at(&bureaus, node, "leaked", &format!("exec muniment record watch >{node}.watched"));
        bureaus.shell("hefei", &script).stderr(Stdio::null()).spawn().unwrap()
    });
    let watched = |node: &str| fs::read_to_string(bureaus.at(&format!("{node}.watched"))).unwrap_or_default();
    wait_until("the watches are open", || nodes.iter().all(|node| watched(node).contains("access_executed")));
    let thief = bureaus.client("hefei");
    block_on(async {
        let (records, queue) = mpsc::unbounded();
        let mut results = Box::pin(thief.submit_stream(queue, StreamOptions::default()));
        let mut watch = Box::pin(thief.watch(WatchOptions { from: LeafIndex(0), filter: None }));
        records.unbounded_send(thief.prepare(access()).unwrap()).unwrap();
        results.next().await.unwrap().unwrap().result.unwrap();
        watch.try_next().await.unwrap();
        // Another bureau's revocation of the same key counts for nothing.
        let key = bureaus.admin("bozhou", "muniment certificate revoke leaked.pem").expect_code(2);
        assert!(key.stderr.contains("belongs to hefei"), "{}", key.stderr);
        wait_until("the write is logged", || bureaus.log("hefei").contains(" key="));
        let key = bureaus.log("hefei").split_once(" key=").unwrap().1[..64].to_owned();
        bureaus.admin("hefei", &format!("muniment certificate revoke {key}")).expect_code(2);
        bureaus.admin("bozhou", &format!("muniment certificate revoke key={key}")).expect_code(0);
        run_at(&bureaus, "hefei", "leaked", WRITE).expect_code(0);

        assert!(step(&bureaus, "revoke", "").expect_code(0).stdout.contains(&key));
        wait_until("the stream's connection is closed", || bureaus.log("hefei").contains("closed its open"));
        records.unbounded_send(thief.prepare(access()).unwrap()).unwrap();
        assert!(!results.next().await.unwrap().is_ok_and(|it| it.result.is_ok()));
    });
    for (node, watch) in nodes.iter().zip(&mut watches) {
        wait_until("the watch ends", || watch.try_wait().unwrap().is_some());
        assert!(watched(node).matches("certificate_revoked").count() <= 1, "{node} sent Hefei's revocation");
    }
    assert!(step(&bureaus, "revoke", "").expect_code(0).stdout.contains("earlier"));
    fs::copy(bureaus.at("hefei/admin.pem"), bureaus.at("hefei/client.pem")).unwrap();
    fs::copy(bureaus.at("hefei/admin.key"), bureaus.at("hefei/client.key")).unwrap();
    nodes.iter().for_each(|node| assert_refused(&bureaus, node));
    bureaus.kill("bozhou");
    bureaus.start("bozhou");
    bureaus.wait_page("bozhou", "/readyz", "200 OK");
    assert_refused(&bureaus, "bozhou");

    // A member that is starting knows no revocation yet, and without a majority it stays so for a while.
    FOUNDERS.iter().for_each(|code| bureaus.kill(code));
    // Any member may lead, and the leader's settings decide when a snapshot lets the log be purged.
    let short_log = "--set disk.log_segment_bytes=2097152 --set disk.log_keep_bytes=1";
    bureaus.start_with("hefei", short_log);
    let write = script_at(
        &bureaus,
        "hefei",
        "leaked",
        &WRITE.replace("record submit", "--deadline 60 record submit"),
    );
    let mut write =
        bureaus.shell("hefei", &write).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
    bureaus.wait_page("hefei", "/livez", "200 OK");
    FOUNDERS[1..].iter().for_each(|code| bureaus.start_with(code, short_log));
    assert!(!write.wait().unwrap().success());
    bureaus.wait_healthy("hefei", &FOUNDERS);
    bureaus.kill("replica");
    fs::remove_dir_all(bureaus.at("hefei/replica/data")).unwrap();
    purge_log(&bureaus);
    start_replica(&mut bureaus);
    assert!(bureaus.log("replica").contains("fetching a snapshot"));
    assert_refused(&bureaus, "replica");
}

#[test]
fn a_certificates_writes_are_listed_and_so_are_those_that_the_logs_lack() {
    let mut bureaus = Bureaus::bootstrap(&["hefei"], "");
    bureaus
        .run("hefei", "munimentd setup issue hefei --client gateway --role reporter --whole-bureau")
        .expect_code(0);
    bureaus.set_up_replica();
    start_replica(&mut bureaus);
    leak(&bureaus, "hefei/clients/gateway");
    let write =
        |node, certificate| json(&run_at(&bureaus, node, certificate, WRITE).expect_code(0))["leaf"].clone();
    let leaves = [
        write("hefei", "hefei/client"),
        write("hefei", "leaked"),
        write("hefei", "hefei/client"),
        write("replica", "leaked"),
    ];
    let grant = "muniment record example authorisation_granted | muniment record submit -";
    for node in ["hefei", "replica"] {
        assert!(
            run_at(&bureaus, node, "leaked", grant)
                .expect_code(6)
                .stderr
                .contains("a reporter's certificate")
        );
    }
    wait_until("the last write is logged", || bureaus.log("hefei").contains("replica_key="));
    let listed = |options: &str| -> Vec<Value> {
        let stdout = bureaus.admin("hefei", options).expect_code(0).stdout;
        let rows = stdout.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
        rows.map(|row| json!([row["leaf"], row["writer"]])).collect()
    };
    let own = |leaf: &Value| json!([leaf, "certificate"]);
    let script = format!("LEAKED=leaked.pem LOG=hefei.log\n{} -o json", block(CERTIFICATES, "writes"));
    assert_eq!(listed(&script), [own(&leaves[1]), own(&leaves[3])]);
    assert_eq!(listed(&script.replace("leaked.pem", "hefei/replica/replica.pem")), [own(&leaves[3])]);
    let log = bureaus.log("hefei");
    let kept: Vec<&str> = log.split_inclusive('\n').filter(|line| !line.contains("replica_key=")).collect();
    fs::write(bureaus.at("gap.log"), kept.concat()).unwrap();
    assert_eq!(
        listed(&script.replace("hefei.log", "gap.log")),
        [own(&leaves[1]), json!([leaves[3], "unknown"])]
    );
    bureaus.admin("hefei", &script.replace("hefei.log", "replica.log")).expect_code(2);

    check_import_after_far_position(&bureaus);

    let bind = "muniment key bind --certificate leaked.pem --out leaked.admission.key";
    assert!(bureaus.admin("hefei", bind).expect_code(2).stderr.contains("limited to one job"));
    bureaus.admin("hefei", "muniment certificate revoke hefei/replica/replica.pem").expect_code(0);
    wait_until("the replica loses its member", || bureaus.log("hefei").contains("closed its open"));
    let refused =
        run_at(&bureaus, "replica", "leaked", &WRITE.replace("record submit", "--deadline 2 record submit"));
    assert_ne!(refused.code, 0, "{}", refused.stdout);
}

#[test]
fn a_leaked_administrators_approvals_are_withdrawn() {
    let bureaus = Bureaus::bootstrap(&FOUNDERS, "");
    leak(&bureaus, "hefei/admin");
    let proposed = bureaus.decide("hefei", "muniment member remove wuhu --reason thief").stdout;
    let leaf: u64 = proposed.split_whitespace().nth(1).unwrap().parse().unwrap();
    assert!(step(&bureaus, "revoke", "").expect_code(2).stderr.contains("this context uses that key"));
    bureaus.admin("hefei", "muniment certificate revoke hefei/node.pem").expect_code(2);
    bureaus.run("hefei", "munimentd setup issue hefei").expect_code(0);
    assert_eq!(json(&step(&bureaus, "revoke", "-o json").expect_code(0))["withdrawn"], json!([leaf]));

    let again = json(&step(&bureaus, "revoke", "-o json").expect_code(0));
    assert_eq!(again["withdrawn"], json!([]));
    assert!(
        bureaus.decide("bozhou", "muniment member remove wuhu --reason thief").stdout.contains("waits: ")
    );
}

#[test]
fn a_callers_expiry_is_exported_and_one_command_renews_every_certificate() {
    let bureaus = Bureaus::bootstrap(&["hefei"], "");
    let issue = format!("{} --days 9\nmunimentd setup issue hefei --backup", block(CERTIFICATES, "issue"));
    bureaus.run("hefei", &issue).expect_code(0);
    bureaus.set_up_replica();
    bureaus.write("hefei");
    run_at(&bureaus, "hefei", "hefei/clients/timestamp", "muniment checkpoint show").expect_code(0);
    let days = |caller: &str| {
        let metric = format!("muniment_caller_certificate_expiry_timestamp_seconds{{caller=\"{caller}\"}}");
        let now = std::time::UNIX_EPOCH.elapsed().unwrap().as_secs_f64();
        bureaus.metric("hefei", &metric).map(|expiry| ((expiry - now) / 86_400.0).round())
    };
    assert_eq!([days("stamper/timestamp"), days("client/service")], [Some(9.0), Some(365.0)]);

    bureaus.admin("hefei", "muniment certificate revoke hefei/clients/timestamp.pem").expect_code(0);
    assert_eq!(days("stamper/timestamp"), None);
    bureaus.run("hefei", "munimentd setup issue hefei --client timestamp").expect_code(0);

    let keys = ["clients/timestamp", "replica/replica", "backup/backup", "node", "client", "admin"];
    let read = || keys.map(|name| fs::read(bureaus.at(&format!("hefei/{name}.key"))).unwrap());
    let (before, renewed) = (read(), bureaus.run("hefei", "munimentd setup issue hefei").expect_code(0));
    assert!(before.iter().zip(read()).all(|(old, new)| *old != new));
    assert!(renewed.stdout.contains("365 days, as stamper/timestamp"), "{}", renewed.stdout);
    let again = bureaus.run("hefei", "munimentd setup issue hefei --client timestamp").expect_code(0);
    assert!(again.stdout.contains("as stamper/timestamp"), "{}", again.stdout);
    let check = "munimentd config check --replica --config hefei/replica/munimentd.toml";
    bureaus.run("hefei", check).expect_code(0);
    let refused = run_at(&bureaus, "hefei", "hefei/clients/timestamp", WRITE).expect_code(6);
    assert!(refused.stderr.contains("a stamper's certificate"), "{}", refused.stderr);

    leak(&bureaus, "hefei/clients/timestamp");
    bureaus.run("hefei", "munimentd setup issue hefei").expect_code(0);
    let withdraw = block(include_str!("../../../../docs/gateway.md"), "withdraw");
    bureaus.admin("hefei", &withdraw.replace("gateway", "timestamp")).expect_code(0);
    assert_refused(&bureaus, "hefei");
}

#[test]
fn a_renewal_replaces_a_revoked_certificate_only_if_it_is_named() {
    let bureaus = Bureaus::bootstrap(&["hefei"], "");
    let revoke = "for name in listed recorded valid; do
          munimentd setup issue hefei --client $name --role client --whole-bureau
        done
        munimentd setup revoke hefei hefei/clients/listed.pem
        muniment certificate revoke hefei/clients/recorded.pem
        muniment certificate revoke hefei/client.pem";
    bureaus.admin("hefei", revoke).expect_code(0);

    let files = ["clients/listed", "clients/recorded", "client", "clients/valid"];
    let keys = || files.map(|name| fs::read(bureaus.at(&format!("hefei/{name}.key"))).unwrap());
    let renewed_by = |command: &str| {
        let before = keys();
        bureaus.run("hefei", command).expect_code(0);

        let after = keys();
        [0, 1, 2, 3].map(|position| before[position] != after[position])
    };
    assert_eq!(renewed_by("munimentd setup issue hefei"), [false, false, false, true]);
    assert_eq!(renewed_by("munimentd setup issue hefei --client listed"), [true, false, false, false]);
    assert_eq!(renewed_by("munimentd setup issue hefei hefei/client.pem"), [false, false, true, false]);
    bureaus.write("hefei");

    let refused = bureaus.run("hefei", "munimentd setup issue hefei hefei/ca.pem").expect_code(1);
    assert!(refused.stderr.contains("is none of the certificates"), "{}", refused.stderr);
}

#[test]
fn a_new_service_gets_no_role_that_was_not_chosen() {
    let bureaus = Bureaus::new();
    bureaus.run("hefei", block(SETUP, "new")).expect_code(0);

    let refused = bureaus.run("hefei", "munimentd setup issue hefei --client vendor").expect_code(1);
    assert!(refused.stderr.contains("--role") && !bureaus.at("hefei/clients").exists(), "{}", refused.stderr);
}

/// A reporter imports a log, and a thief of its certificate writes at the last position of that stream.
fn check_import_after_far_position(bureaus: &Bureaus) {
    fs::write(bureaus.at("mapping.toml"), include_str!("../../../../tests/compat/logs/gateway.toml"))
        .unwrap();
    let import = |rows: &str| {
        fs::write(
            bureaus.at("log.csv"),
            format!("id,time,consumer,dataset\na,2020-12-03 09:30,clinic,d\n{rows}"),
        )
        .unwrap();
        json(
            &run_at(
                bureaus,
                "hefei",
                "leaked",
                "muniment record import log.csv --mapping mapping.toml -o json",
            )
            .expect_code(0),
        )
    };
    let get = format!("muniment record get {} -o json", import("")["last_leaf"]);
    let mut record = json(&bureaus.admin("hefei", &get).expect_code(0))["record"].clone();
    record["stream"]["sequence"] = json!(1_u64 << 32);
    fs::write(bureaus.at("far.json"), record.to_string()).unwrap();
    run_at(bureaus, "hefei", "leaked", "muniment record submit far.json").expect_code(0);
    assert_eq!(import("b,2020-12-03 09:31,clinic,d\n")["appended"], 1);
}
