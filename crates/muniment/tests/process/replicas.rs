//! Read replicas, using the commands in `docs/operate/deployment.md`.

use std::fs;

use futures::{StreamExt as _, TryStreamExt as _};
use muniment_client::LicenceCheckOptions;
use muniment_client::{StreamOptions, WatchOptions, Watched};
use muniment_core::v1::record::Body;
use muniment_core::v1::{LicenceUse, LicenceUsed, Record};
use muniment_core::{LeafIndex, Verdict};
use muniment_proto::header::Freshness;
use muniment_proto::record_filter::RecordName;

use crate::bureaus::{Bureaus, DEPLOYMENT, FOUNDERS, Load, access, block, block_on, submit, wait_until};
use crate::ledger::json;

const LAG: &str = "muniment_replica_lag_seconds";
const CHECK: &str = "muniment access check --provider org:a --consumer org:b --data-set dataset:c -o json";

fn start(bureaus: &mut Bureaus) {
    bureaus.start_replica(block(DEPLOYMENT, "serve"));
    bureaus.wait_page("replica", "/readyz", "200 OK");
}

fn with_replica(codes: &[&str]) -> Bureaus {
    let mut bureaus = Bureaus::bootstrap(codes, "");
    bureaus.write("hefei");
    bureaus.set_up_replica();
    start(&mut bureaus);
    bureaus
}

/// Asserts that the replica lists what its member lists, and returns how many records that is.
fn assert_same_records(bureaus: &Bureaus) -> usize {
    let list = "muniment record list --kind access_executed --limit 100000 -o csv";
    let of_replica = bureaus.run_at_replica(list).expect_code(0).stdout;
    assert!(of_replica == bureaus.admin("hefei", list).expect_code(0).stdout, "the lists differ");
    of_replica.lines().count() - 1
}

#[test]
fn a_replica_serves_every_read_forwards_writes_and_follows_a_membership_change() {
    let mut bureaus = with_replica(&FOUNDERS);
    bureaus
        .run("hefei", "munimentd config check --replica --config hefei/replica/munimentd.toml")
        .expect_code(0);
    let (member, replica) = (bureaus.client("hefei"), bureaus.client_at("hefei", bureaus.replica_address()));
    let load = Load::start(bureaus.client_at("hefei", bureaus.replica_address()));
    block_on(async {
        let mut watch = Box::pin(replica.watch(WatchOptions { from: LeafIndex(0), filter: None }));
        for _ in 0..5 {
            let (leaf, digest) = submit(&member).await;
            let found = replica.get(RecordName::Digest(digest), Freshness::Linearizable).await.unwrap();
            assert_eq!(
                (found.leaf, found.included_in.is_some()),
                (leaf, true),
                "it reads what was just written"
            );
            assert_eq!(replica.receipt(leaf).await.unwrap().proven.index, leaf);
            while !matches!(watch.try_next().await.unwrap().unwrap(), Watched::Record(it) if it.leaf == leaf)
            {
            }
        }
        let records: Vec<_> = (0..50).map(|_| replica.prepare(access()).unwrap()).collect();
        let results = replica.submit_stream(futures::stream::iter(records), StreamOptions::default());
        assert_eq!(
            results.filter(|it| std::future::ready(it.as_ref().unwrap().result.is_ok())).count().await,
            50
        );
    });
    assert_eq!(json(&bureaus.run_at_replica(CHECK))["flags"], json(&bureaus.admin("hefei", CHECK))["flags"]);
    let signed =
        bureaus.run_at_replica("muniment query --submitter hefei --data-set dataset:c").expect_code(0);
    assert!(signed.stderr.contains("complete up to tree size"), "{}", signed.stderr);
    let served = |name, method| {
        let labels =
            format!("grpc_service=\"muniment.v1.LedgerService\",grpc_method=\"{method}\",grpc_code=\"OK\"");
        bureaus.metric(name, &format!("grpc_server_handled_total{{{labels}}}"))
    };
    assert_eq!((served("replica", "GetReceipt"), served("hefei", "GetReceipt")), (Some(5.0), Some(1.0)));
    let forwarded = served("hefei", "Query");
    assert_eq!(served("replica", "Query"), forwarded);
    bureaus.run_at_replica("muniment query --unproven --kind anchor").expect_code(0);
    assert!(
        served("replica", "Query") > forwarded && served("hefei", "Query") == forwarded,
        "it stays private"
    );
    assert_eq!(bureaus.metric("replica", "muniment_signs"), None, "alerts about members do not see it");

    bureaus.invite("fuyang", "invite", &["hefei", "bozhou"]);
    bureaus.start("fuyang");
    bureaus.wait_healthy("fuyang", &["hefei", "bozhou", "wuhu", "fuyang"]);
    load.check();
    assert!(assert_same_records(&bureaus) > 55);
    let script =
        "muniment checkpoint show; muniment receipt get 0 >old; muniment verify old --trust trust.json";
    assert!(bureaus.run_at_replica(script).expect_code(0).stdout.contains("epoch 1"));
    wait_until("no lag", || bureaus.metric("replica", LAG) == Some(0.0));
}

#[test]
fn a_replica_settles_checks_while_the_ledger_is_idle() {
    let bureaus = with_replica(&FOUNDERS);
    let used = LicenceUsed {
        issuer: "org:a".into(),
        licence: "licence:b".into(),
        relying: "org:c".into(),
        mode: LicenceUse::Shown.into(),
        ..Default::default()
    };
    let planned = Record { occurred_at: None, body: Some(Body::LicenceUsed(used)), ..access() };
    let settled_ms = || {
        let replica = bureaus.client_at("hefei", bureaus.replica_address());
        let check = replica.check_licence(planned.clone(), LicenceCheckOptions::default());
        let checked = block_on(Box::pin(check)).unwrap();

        let time = checked.record.as_ref().unwrap().occurred_at.unwrap();
        assert!(checked.verdict == Verdict::NONE && time.until_ms == 0, "{checked:?}");
        time.from_ms
    };

    let first_ms = settled_ms();
    wait_until("a later settled time", || settled_ms() > first_ms + 1_000);
}

#[test]
fn a_replica_lends_a_caller_no_rights_and_is_no_peer() {
    let mut bureaus = with_replica(&FOUNDERS);
    let address = bureaus.replica_address();
    let run_as = |code: &str, certificate: &str, script: &str| {
        let files = format!("--certificate {code}/{certificate}.pem --key {code}/{certificate}.key");
        let rest = "--ca hefei.example=hefei/ca.pem --trust trust.json --state state";
        let context = format!("muniment context set c --endpoint {address} {files} {rest}");
        bureaus.run(code, &format!("export MUNIMENT_CONFIG={code}-{certificate}.toml\n{context}\n{script}"))
    };
    let govern = r#"printf '%s' '{"occurred_at": {"from_ms": "2026-01-01T00:00:00Z"}, "submitter": 1,
        "member_removed": {"bureau": 3, "node_id": 3, "reason": "test"}}' | muniment record submit -"#;
    let refused = run_as("hefei", "client", govern).expect_code(6);
    assert!(refused.stderr.contains("requires an administrator's certificate"), "{}", refused.stderr);
    run_as("hefei", "client", "muniment member list").expect_code(6);
    bureaus.wait_healthy("hefei", &FOUNDERS);
    for script in ["muniment member list", govern] {
        let refused = run_as("hefei", "admin", script).expect_code(5);
        assert!(refused.stderr.contains("must call a member directly"), "{}", refused.stderr);
    }
    assert!(!bureaus.admin("wuhu", "muniment proposal list").expect_code(0).stdout.contains("hefei"));
    let member = format!("127.0.0.1:{}", bureaus.ports("hefei")[1]);
    let both = format!("muniment context set c --endpoint {address} --endpoint {member}\n{govern}");
    wait_until("the administrator's proposal", || {
        !run_as("hefei", "admin", &both).stderr.contains("are healthy")
    });
    assert!(bureaus.admin("wuhu", "muniment proposal list").expect_code(0).stdout.contains("hefei"));
    let written = "muniment record example licence_used | muniment record submit - -o json";
    let line = format!("leaves={}", json(&bureaus.run_at_replica(written))["leaf"]);
    let is_logged = |text: &str| text.contains("replica=127.0.0.1:") && text.ends_with(&line);
    wait_until("the member logs the write", || bureaus.log("hefei").lines().any(is_logged));
    let write =
        "muniment context set c --bureau 2; muniment record example licence_used | muniment record submit -";
    let refused = run_as("bozhou", "client", write);
    assert!(refused.stderr.contains("ATTRIBUTION_REQUIRED"), "{}", refused.stderr);

    // Only the bureau's own member serves its feed, and only to its nodes.
    let backup = "munimentd backup create b --config hefei/replica/munimentd.toml";
    let other = format!("{backup} --set member.address=127.0.0.1:{}", bureaus.ports("bozhou")[1]);
    bureaus.run("hefei", &other).expect_code(1);
    let as_service =
        format!("{backup} --set client.certificate=hefei/admin.pem --set client.key=hefei/admin.key");
    assert!(bureaus.run("hefei", &as_service).expect_code(1).stderr.contains("node/hefei-replica"));
    let as_member = "munimentd config check --config hefei/munimentd.toml";
    let files = "--set peer.certificate=hefei/replica/replica.pem --set peer.key=hefei/replica/replica.key";
    bureaus.run("hefei", &format!("{as_member} {files}")).expect_code(1);
    let refused = bureaus.run("hefei", "munimentd replica --config hefei/munimentd.toml").expect_code(1);
    assert!(refused.stderr.contains("node/hefei-replica"), "{}", refused.stderr);
    bureaus.kill("wuhu");
    bureaus.kill("replica");
    let on_data = bureaus.run("hefei", &format!("{} --set data=wuhu/data", block(DEPLOYMENT, "serve")));
    assert!(on_data.expect_code(1).stderr.contains("not a read replica"));
}

/// An access of over 3 KiB, so that few records fill a log.
fn large_access() -> Record {
    let mut record = access();
    if let Some(Body::AccessExecuted(access)) = &mut record.body {
        access.items = (44..=64).flat_map(|length| ["a", "b", "c"].map(|it| it.repeat(length))).collect();
        access.items.sort();
    }
    record
}

/// Writes until Hefei's member, which must keep a short log, has purged its first segment.
pub(crate) fn purge_log(bureaus: &Bureaus) {
    let first_segment =
        || fs::read_dir(bureaus.at("hefei/data/raft")).unwrap().map(|it| it.unwrap().path()).min();
    let before = first_segment();
    wait_until("the log is purged", || {
        bureaus.submit_batch("hefei", (0..100).map(|_| large_access()));
        bureaus.write("hefei");
        first_segment() != before
    });
}

#[test]
fn a_replica_recovers_from_a_kill_a_purged_log_damage_and_the_absence_of_its_member() {
    let mut bureaus = with_replica(&["hefei"]);
    bureaus.kill("replica");
    bureaus.kill("hefei");
    bureaus.start_with("hefei", "--set disk.log_segment_bytes=2097152 --set disk.log_keep_bytes=1");
    start(&mut bureaus);
    assert_eq!(assert_same_records(&bureaus), 1);
    bureaus.stop("replica");
    bureaus.run("hefei", "munimentd fsck hefei/replica/data").expect_code(0);

    // The member does not retain its log for a replica that is down.
    purge_log(&bureaus);
    start(&mut bureaus);
    assert!(bureaus.log("replica").contains("fetching a snapshot"));
    let count = assert_same_records(&bureaus);

    bureaus.kill("hefei");
    let write = "muniment record example licence_used | muniment record submit -";
    for script in [write, "muniment record get 0"] {
        let failed = bureaus.run_at_replica(script).expect_code(5);
        assert!(failed.stderr.contains("member at 127.0.0.1"), "{}", failed.stderr);
    }
    let without_member = "muniment --stale record get 0; muniment receipt get 1";
    assert!(bureaus.run_at_replica(without_member).expect_code(0).stderr.contains("possibly stale"));
    assert!(bureaus.metric("replica", LAG) > Some(1.0));
    assert!(bureaus.page("replica", "/readyz").contains("200 OK"));
    bureaus.stop("replica");
    bureaus.start_replica(block(DEPLOYMENT, "serve"));
    bureaus.run_at_replica(without_member).expect_code(0);
    assert!(bureaus.page("replica", "/readyz").contains("[-]lag"));

    bureaus.start("hefei");
    bureaus.wait_page("replica", "/readyz", "200 OK");
    let stubs = bureaus.at("hefei/replica/data/ledger/stubs/0000");
    let mut bytes = fs::read(&stubs).unwrap();
    bytes[70] ^= 1;
    fs::write(&stubs, bytes).unwrap();
    // The replica responds with DAMAGED and stops. The client's last attempt may come before or after that.
    let refused = bureaus.run_at_replica("muniment --deadline 2 record get 1");
    let code = if refused.stderr.contains("DAMAGED: this node's copy") { 1 } else { 5 };
    assert_eq!(refused.expect_code(code).stdout, "");
    assert!(bureaus.wait_exit("replica").contains("a restart fetches it again"));
    start(&mut bureaus);
    assert_eq!(assert_same_records(&bureaus), count);
}

#[test]
fn a_replica_halts_when_its_member_has_another_history() {
    let mut bureaus = with_replica(&["hefei"]);
    bureaus.kill("hefei");
    crate::muniment::copy_dir(&bureaus.at("hefei/data"), &bureaus.at("older"));
    bureaus.start("hefei");
    bureaus.write("hefei");
    assert_eq!(assert_same_records(&bureaus), 2);
    bureaus.destroy("hefei");
    fs::rename(bureaus.at("older"), bureaus.at("hefei/data")).unwrap();
    bureaus.start("hefei");
    bureaus.write("hefei");
    bureaus.wait_page("replica", "/readyz", "halted: this replica has root");
    let refused = bureaus.run_at_replica("muniment --stale record get 0").expect_code(5);
    assert!(refused.stderr.contains("HALTED"), "{}", refused.stderr);
}

#[test]
fn a_replica_serves_an_empty_ledger_and_soon_makes_what_it_serves_durable() {
    let mut bureaus = Bureaus::bootstrap(&["hefei"], "");
    bureaus.set_up_replica();
    start(&mut bureaus);
    assert_eq!(assert_same_records(&bureaus), 0);
    let backup = bureaus.run("hefei", "munimentd backup create b --config hefei/munimentd.toml");
    assert!(backup.expect_code(1).stderr.contains("no records yet"));
    for count in 1..=2 {
        let recovery_point = || fs::read(bureaus.at("hefei/replica/data/ledger/CURRENT")).unwrap();
        let before = recovery_point();
        bureaus.write("hefei");
        assert_eq!(assert_same_records(&bureaus), count);
        wait_until("a recovery point", || recovery_point() != before);
    }
    bureaus.kill("hefei");
    bureaus.kill("replica");
    bureaus.start_replica(block(DEPLOYMENT, "serve"));
    bureaus.run_at_replica("muniment receipt get 1").expect_code(0);
}
