//! A bureau that loses its machine comes back from its restic repositories.

use std::collections::BTreeMap;
use std::fs;
use std::net::TcpStream;
use std::ops::Range;
use std::path::Path;
use std::process::{Command, Stdio};

use muniment_core::Suite;
use muniment_core::v1::anchor::Anchored;
use muniment_core::v1::record::Body;
use muniment_core::v1::{Anchor, Record};
use muniment_demo::Process;
use serde_json::json;

use super::{assert_has, contents, deploy_running, run};
use crate::bureaus::{Bureaus, FOUNDERS, RECOVERY, access, block, wait_until};
use crate::ledger::now_ms;
use crate::muniment::print_note;

/// `cargo xtask test cli` installs it.
const WEED: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../target/seaweedfs/bin/weed");
const CREDENTIALS: &str = "export AWS_ACCESS_KEY_ID=hefei AWS_SECRET_ACCESS_KEY=secret";
const OF_JOB: &str = "export AWS_ACCESS_KEY_ID=job AWS_SECRET_ACCESS_KEY=secret";
const OF_KEYS: &str = "export KEYS_AWS_ACCESS_KEY_ID=hefei KEYS_AWS_SECRET_ACCESS_KEY=secret";
/// What `muniment-backup.service` runs, with the member's own configuration.
const NIGHTLY: &str = "munimentd backup create backup --config hefei/munimentd.toml
    rm -rf job; cp -r hefei/deploy/generated/etc/muniment-backup job
    [ ! -d storage/keys ] || echo RESTIC_REPOSITORY=$PWD/storage/ledger >>job/restic.env
    RESTIC_CACHE_DIR=$PWD/cache sh hefei/deploy/generated/bin/muniment-offsite.sh backup job/restic.env";
const TEXT: &str = "dataset:in-plain-words";
const MIB: f64 = 1_048_576.0;
const BATCH_BYTES: f64 = MIB / 2.0;

/// Starts SeaweedFS on loopback. Wuhu's CA stands in for the private CA of a storage provider.
/// Returns the value of `--backups`. Everything that is stored there ends up in `storage/`.
fn storage(bureaus: &Bureaus) -> (String, Option<Process>) {
    fs::create_dir(bureaus.at("storage")).unwrap();
    if !Path::new(WEED).exists() {
        print_note("SKIPPED: S3 IS NOT TESTED, SINCE SEAWEEDFS IS NOT INSTALLED");
        return (bureaus.at("storage").display().to_string(), None);
    }
    let identity = |name: &str, actions: &[&str]| {
        let credentials = [json!({"accessKey": name, "secretKey": "secret"})];
        json!({"name": name, "credentials": credentials, "actions": actions})
    };
    let identities = [
        identity("hefei", &["Admin", "Read", "Write", "List"]),
        identity("job", &["Read:hefei/ledger/*", "Write:hefei/ledger/*", "List:hefei"]),
    ];
    fs::write(bureaus.at("s3.json"), json!({"identities": identities}).to_string()).unwrap();
    let mut weed = Command::new(WEED);
    let options = "server -dir=storage -ip=127.0.0.1 -ip.bind=127.0.0.1 -master.telemetry=false -s3 -s3.port.iceberg=0 \
        -s3.cert.file=wuhu/node.pem -s3.key.file=wuhu/node.key \
        -s3.config=s3.json -master.volumeSizeLimitMB=256 -volume.max=16 -volume.preStopSeconds=0";
    weed.args(options.split_whitespace())
        .current_dir(bureaus.root.path())
        .stdout(Stdio::null())
        .stderr(Stdio::null());
    for part in ["master", "volume", "filer", "s3"] {
        let [http, grpc, _] = bureaus.ports(part);
        weed.args([format!("-{part}.port={http}"), format!("-{part}.port.grpc={grpc}")]);
    }
    let storage = Process::spawn(&mut weed).unwrap();
    let port = bureaus.ports("s3")[0];
    wait_until("S3 listens", || TcpStream::connect(("127.0.0.1", port)).is_ok());
    (format!("s3:https://127.0.0.1:{port}/hefei"), Some(storage))
}

fn record_a_person(bureaus: &Bureaus) {
    let tag = "muniment --config hefei/contexts.toml tag keys hefei/tag-keys --from 2025 >/dev/null
        echo ee:001 | muniment tag --keys hefei/tag-keys";
    let access = json!({"side": "SIDE_PROVIDER", "exchange": "a", "provider": "bureau:hefei", "consumer": "org:b",
        "data_set": TEXT, "subject_tags": [run(bureaus, tag).expect_code(0).stdout.trim()]});
    let record = json!({"occurred_at": {"from_ms": now_ms()}, "actor": {"system": "system:t"}, "access_executed": access});
    bureaus.admin("hefei", &format!("printf '%s' '{record}' | muniment record submit -")).expect_code(0);
}

/// Writes batches of [`BATCH_BYTES`] that have no repetition.
fn fill(bureaus: &Bureaus, batches: Range<u64>) {
    for batch in batches {
        let record = |number: u64| {
            let block = |at: u64| {
                Suite::Sha256.hash(&[batch, number, at].map(u64::to_be_bytes).each_ref().map(|it| &it[..])).0
            };
            let token = Anchored::TimestampToken((0..512).flat_map(block).collect());
            Record { body: Some(Body::Anchor(Anchor { anchored: Some(token) })), ..access() }
        };
        bureaus.submit_batch("hefei", (0..32).map(record));
    }
}

/// What restic says it has added, before compression.
fn added_bytes(log: &str) -> f64 {
    let mut words = log.split_once("Added to the repository: ").unwrap().1.split_whitespace();
    let (number, unit) = (words.next().unwrap().parse::<f64>().unwrap(), words.next().unwrap());
    number * [("KiB", 1024.0), ("MiB", MIB)].iter().find(|it| it.0 == unit).unwrap().1
}

#[test]
fn the_repositories_and_one_password_bring_a_bureau_back() {
    let mut bureaus = Bureaus::bootstrap(&FOUNDERS, "");
    let (place, _server) = storage(&bureaus);
    record_a_person(&bureaus);
    fill(&bureaus, 0..48);
    let deploy = format!(
        "{OF_JOB}; munimentd setup deploy hefei --to systemd --backups {place} --backups-ca wuhu/ca.pem"
    );
    assert_has(&deploy_running(&mut bureaus, &deploy), "munimentd setup save hefei");
    assert_has(&run(&bureaus, "munimentd doctor hefei").expect_code(1).stdout, "PROBLEM  backup");
    run(&bureaus, &format!("{OF_KEYS}; munimentd setup save hefei; cp hefei/restic/keys.password ."))
        .expect_code(0);
    assert_has(&run(&bureaus, "munimentd doctor hefei").stdout, "ok       backup: the keys are saved");

    let nightly = || added_bytes(&run(&bureaus, NIGHTLY).expect_code(0).stdout);
    let first = nightly();
    assert_has(
        &run(&bureaus, "munimentd doctor hefei").stdout,
        "ok       off site: the newest is 0 hours old",
    );
    fill(&bureaus, 48..49);
    let second = nightly();
    // restic stores the last chunk of a grown file again, which has at most 8 MiB.
    assert!(first > 48.0 * BATCH_BYTES && second < BATCH_BYTES + 9.0 * MIB, "{first}, then {second}");
    let has = |files: &BTreeMap<String, Vec<u8>>, text: &str| {
        files.values().any(|file| String::from_utf8_lossy(file).contains(text))
    };
    let stored = contents(&bureaus.at("storage"));
    assert!(
        has(&contents(&bureaus.at("backup")), TEXT) && !has(&stored, TEXT) && !has(&stored, "PRIVATE KEY")
    );

    bureaus.kill("hefei");
    ["hefei", "backup", "cache"].iter().for_each(|dir| fs::remove_dir_all(bureaus.at(dir)).unwrap());
    let settings = format!("{CREDENTIALS} RESTIC_CACHE_DIR=$PWD/cache; PLACE={place} BACKUP=restored");
    let options = "OPTIONS='--cacert wuhu/ca.pem'";
    run(&bureaus, &format!("{settings} {options}\n{}", block(RECOVERY, "lost-machine"))).expect_code(0);
    assert!(!bureaus.at("hefei/data").exists() && !bureaus.at("hefei/deploy/generated").exists());
    run(&bureaus, &format!("munimentd setup deploy hefei\n{settings}\n{}", block(RECOVERY, "restore")))
        .expect_code(0);
    bureaus.start("hefei");
    bureaus.wait_healthy("hefei", &FOUNDERS);
    bureaus.write("hefei");
    let usage = bureaus
        .admin("hefei", "echo ee:001 | muniment tag usage --keys hefei/tag-keys -o json")
        .expect_code(0);
    assert_has(&usage.stdout, TEXT);
}
