//! Backups, using the commands in `docs/operate/recovery.md`.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use crate::bureaus::{Bureaus, DEPLOYMENT, FOUNDERS, Load, RECOVERY, access, block, wait_until};
use crate::ledger::{json, munimentd};
use crate::muniment::{Ended, copy_dir, ended};
use crate::recovery::{NEW_ORIGIN, recover};
use muniment_core::trust::TrustFile;
use muniment_core::v1::anchor::Anchored;
use muniment_core::v1::record::Body;
use muniment_core::v1::{Anchor, Record};

fn guide(bureaus: &Bureaus, code: &str, label: &str) -> Ended {
    bureaus.run(code, &format!("BACKUP=backup\n{}", block(RECOVERY, label)))
}

fn leaves(bureaus: &Bureaus) -> u64 {
    json(&bureaus.run("hefei", "munimentd backup verify backup --trust trust.json --json").expect_code(0))["leaves"]
        .as_u64()
        .unwrap()
}

pub(crate) fn files(dir: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    paths.flat_map(|path| if path.is_dir() { files(&path) } else { vec![path] }).collect()
}

#[test]
fn a_restart_keeps_the_times_of_the_last_backup_and_time_stamp() {
    const TIMES: [&str; 2] = ["muniment_backup_timestamp_seconds", "muniment_anchor_timestamp_seconds"];

    let mut bureaus = Bureaus::bootstrap(&["hefei"], "");
    let token = Anchored::TimestampToken(vec![1; 8]);
    let anchor = Record { body: Some(Body::Anchor(Anchor { anchored: Some(token) })), ..access() };
    bureaus.submit_batch("hefei", std::iter::once(anchor));
    // The index then has a watermark beyond the time stamp, and does not read it again.
    bureaus.fill("hefei", 10);
    guide(&bureaus, "hefei", "backup").expect_code(0);

    let times = |bureaus: &Bureaus| TIMES.map(|name| bureaus.metric("hefei", name).unwrap_or_default());
    wait_until("both times are known", || times(&bureaus).iter().all(|time| *time > 1e9));
    let before = times(&bureaus);

    bureaus.stop("hefei");
    bureaus.start("hefei");
    bureaus.write("hefei");
    wait_until("the index is open", || bureaus.metric("hefei", "muniment_anchors") == Some(1.0));
    assert_eq!(times(&bureaus), before);
}

#[test]
fn no_backup_is_called_intact_without_a_trust_file() {
    let bureaus = Bureaus::bootstrap(&["hefei"], "");
    bureaus.write("hefei");
    guide(&bureaus, "hefei", "backup").expect_code(0);

    let refused = bureaus.run("hefei", "munimentd backup verify backup").expect_code(2);
    assert!(refused.stderr.contains("--trust") && refused.stdout.is_empty(), "{}", refused.stderr);
}

#[test]
fn verify_reports_a_changed_byte_a_missing_file_and_a_truncation_in_every_file() {
    let bureaus = Bureaus::bootstrap(&["hefei"], "");
    (0..5).for_each(|_| drop(bureaus.write("hefei")));
    assert!(guide(&bureaus, "hefei", "backup").expect_code(0).last_line().starts_with("intact: 5 leaves"));
    let dir = bureaus.at("backup");
    let all: Vec<PathBuf> = files(&dir).into_iter().filter(|file| !file.ends_with("LOCK")).collect();
    assert!(all.len() >= 9, "{all:?}");
    for file in &all {
        let (name, whole) = (file.strip_prefix(&dir).unwrap().display().to_string(), fs::read(file).unwrap());
        assert!(name.starts_with("evidence/") || ["BACKUP", "founding"].contains(&&*name), "no keys: {name}");
        let changed = |at: usize| {
            let mut bytes = whole.clone();
            bytes[at] ^= 4;
            Some(bytes)
        };
        let last = whole.len() - 1;
        for damaged in [changed(0), changed(last / 2), changed(last), Some(whole[..last].to_vec()), None] {
            damaged.as_ref().map_or_else(|| fs::remove_file(file), |bytes| fs::write(file, bytes)).unwrap();
            let found = bureaus
                .run("hefei", "munimentd backup verify backup --trust trust.json")
                .expect_code(1)
                .stdout;
            assert!(
                found.contains(&format!("damaged: {name} ")) && !found.contains("intact"),
                "{name}: {found}"
            );
            assert!(
                damaged.is_some() || found.contains("missing") || found.contains("No such file"),
                "{found}"
            );
        }
        let piped = format!(
            "PATH=$PATH:/usr/bin; mkfifo backup/{name}; timeout 60 munimentd backup verify backup --trust trust.json"
        );
        assert!(
            bureaus.run("hefei", &piped).expect_code(2).stderr.contains("is not a regular file"),
            "{name}"
        );
        fs::remove_file(file).unwrap();
        fs::write(file, whole).unwrap();
    }
    assert_eq!(leaves(&bureaus), 5);

    let other = Bureaus::bootstrap_as("other.example/ledger", &["hefei"], "");
    let (backup, trust) = (dir.display(), other.at("trust.json"));
    let verify = format!("munimentd backup verify backup --trust {}", trust.display());
    let unchecked = bureaus.run("hefei", &verify).expect_code(2);
    assert!(unchecked.stderr.contains("but the trust file is of"), "{}", unchecked.stderr);
    assert_eq!(unchecked.stdout, "", "an intact backup is not called damaged");
    // A trust file with this ledger's ID and other members.
    let ledger_id = |bureaus: &Bureaus| {
        TrustFile::from_json(&fs::read(bureaus.at("trust.json")).unwrap()).unwrap().ledger_id
    };
    let forged = fs::read_to_string(&trust)
        .unwrap()
        .replace(&ledger_id(&other).to_string(), &ledger_id(&bureaus).to_string());
    fs::write(bureaus.at("forged.json"), forged).unwrap();
    let differs = bureaus.run("hefei", "munimentd backup verify backup --trust forged.json").expect_code(2);
    assert!(differs.stderr.contains("members of epoch 0 differ"), "{}", differs.stderr);
    for (command, code, message) in [
        (format!("create {backup} --config hefei/munimentd.toml"), 1, "is a backup of another ledger"),
        (format!("restore {backup} --config hefei/munimentd.toml --set data=new"), 1, "another ledger"),
        ("create hefei/data --config hefei/munimentd.toml".to_owned(), 1, "is neither empty nor a backup"),
        ("verify hefei/data --trust trust.json".to_owned(), 2, "is not a backup"),
    ] {
        let refused = other.run("hefei", &format!("munimentd backup {command}")).expect_code(code);
        assert!(refused.stderr.contains(message), "{command}: {}", refused.stderr);
    }
    let alone =
        bureaus.run("hefei", "munimentd backup restore backup --config hefei/munimentd.toml --set data=new");
    assert!(alone.expect_code(1).stderr.contains("would sign a second history"));
}

#[test]
fn an_unreadable_backup_is_reported_as_permission_denied() {
    let dir = tempfile::tempdir().unwrap();
    let (backup, mode) = (dir.path().join("backup"), fs::Permissions::from_mode);
    let trust = dir.path().join("trust.json");
    fs::copy(Bureaus::bootstrap(&["hefei"], "").at("trust.json"), &trust).unwrap();
    fs::set_permissions(&trust, mode(0o644)).unwrap();
    fs::create_dir_all(backup.join("evidence")).unwrap();
    fs::set_permissions(&backup, mode(0o000)).unwrap();
    // Root can read anything, so run as another user, who may be unable to reach the program where it is.
    let program = munimentd();
    let mut verify = Command::new(&program);
    if rustix::process::geteuid().is_root() {
        let copy = dir.path().join("munimentd");
        fs::hard_link(&program, &copy).or_else(|_| fs::copy(&program, &copy).map(drop)).unwrap();
        fs::set_permissions(dir.path(), mode(0o755)).unwrap();
        verify = Command::new(copy);
        verify.uid(65_534);
    }
    let message =
        ended(verify.args(["backup", "verify", "--trust"]).arg(&trust).arg(&backup)).expect_code(2).stderr;
    fs::set_permissions(&backup, mode(0o700)).unwrap();
    assert!(message.contains("Permission denied") && !message.contains("is not a backup"), "{message}");
}

#[test]
fn a_backup_is_incremental_and_an_interrupted_one_never_looks_complete() {
    let bureaus = Bureaus::bootstrap(&["hefei"], "");
    let create = "munimentd backup create backup --config hefei/munimentd.toml";
    let stubs = || fs::metadata(bureaus.at("backup/evidence/stubs/0000")).map_or(0, |file| file.len());
    // A directory blocks `BACKUP.tmp`, so the backup stops after copying and checking, as if killed.
    let interrupt = || {
        let before = stubs();
        fs::create_dir_all(bureaus.at("backup/evidence")).unwrap();
        fs::create_dir(bureaus.at("backup/BACKUP.tmp")).unwrap();
        assert!(bureaus.run("hefei", create).expect_code(1).stderr.contains("the backup is not complete"));
        assert!(stubs() > before);
        fs::remove_dir(bureaus.at("backup/BACKUP.tmp")).unwrap();
    };
    bureaus.fill("hefei", 8);
    interrupt();
    assert!(
        bureaus
            .run("hefei", "munimentd backup verify backup --trust trust.json")
            .expect_code(1)
            .stdout
            .contains("incomplete")
    );
    assert_eq!(bureaus.metric("hefei", "muniment_backup_timestamp_seconds"), Some(0.0));
    // A power failure may leave different bytes from those that were written.
    fs::write(bureaus.at("backup/evidence/stubs/0000"), [7; 1000]).unwrap();
    bureaus.run("hefei", create).expect_code(0);
    let first = leaves(&bureaus);
    assert!(first > 4_000 && bureaus.metric("hefei", "muniment_backup_timestamp_seconds") > Some(1e9));
    assert!(bureaus.run("hefei", create).expect_code(0).stdout.contains("copied 0 bytes"));
    assert_eq!(leaves(&bureaus), first, "an idle ledger gains no leaf");

    bureaus.write("hefei");
    interrupt();
    let earlier =
        bureaus.run("hefei", "munimentd backup verify backup --trust trust.json").expect_code(0).stdout;
    assert!(
        earlier.contains("was interrupted") && earlier.contains(&format!("intact: {first} ")),
        "{earlier}"
    );
    bureaus.fill("hefei", 2);
    let (before, mut killed) = (stubs(), bureaus.shell("hefei", &format!("exec {create}")));
    let mut killed = killed.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
    wait_until("it copies", || stubs() > before);
    killed.kill().unwrap();
    killed.wait().unwrap();
    assert!(leaves(&bureaus) >= first);
    bureaus.run("hefei", create).expect_code(0);
    assert!(leaves(&bureaus) > first + 1_000);
    assert_eq!(files(&bureaus.at("backup/evidence/world")).len(), 1);

    // Bytes that the backup has are not fetched again.
    let records = files(&bureaus.at("backup/evidence/records")).into_iter().min().unwrap();
    let mut bytes = fs::read(&records).unwrap();
    bytes[500] ^= 1;
    fs::write(&records, &bytes).unwrap();
    bureaus.write("hefei");
    bureaus.run("hefei", create).expect_code(0);
    assert!(fs::read(&records).unwrap().starts_with(&bytes));
}

#[test]
fn a_restored_member_votes_only_after_all_others_have_responded_and_loses_nothing() {
    let mut bureaus = Bureaus::bootstrap(&FOUNDERS, "");
    let load = Load::start(bureaus.client("hefei"));
    bureaus.fill("bozhou", 2);
    guide(&bureaus, "bozhou", "backup").expect_code(0);
    load.check();
    // Only hefei and bozhou have these records, and the backup lacks them.
    bureaus.kill("wuhu");
    bureaus.write_receipt("bozhou", "later");
    assert!(guide(&bureaus, "bozhou", "restore").expect_code(1).stderr.contains("is never overwritten"));
    let if_needed = format!("BACKUP=backup\n{} --if-needed", block(RECOVERY, "restore"));
    assert!(bureaus.run("bozhou", &if_needed).expect_code(0).stdout.contains("left as it is"));
    bureaus.kill("hefei");
    bureaus.destroy("bozhou");

    copy_dir(&bureaus.at("backup"), &bureaus.at("damaged"));
    let stubs = bureaus.at("damaged/evidence/stubs/0000");
    fs::write(&stubs, vec![0; fs::read(&stubs).unwrap().len()]).unwrap();
    let refused = bureaus.run("bozhou", &format!("BACKUP=damaged\n{}", block(RECOVERY, "restore")));
    assert!(refused.expect_code(1).stderr.contains("nothing was restored"));
    guide(&bureaus, "bozhou", "restore").expect_code(0);
    bureaus.run("bozhou", "munimentd fsck bozhou/data").expect_code(0);
    bureaus.start("bozhou");
    bureaus.start("wuhu");
    bureaus.wait_page("bozhou", "/readyz", "until all other members confirm their durable state: node 1 has");
    let write = "muniment record example licence_used | muniment --deadline 4 record submit -";
    bureaus.admin("wuhu", write).expect_code(5);

    bureaus.start("hefei");
    bureaus.wait_healthy("hefei", &FOUNDERS);
    assert!(!bureaus.log("bozhou").contains("fetching a snapshot"), "{}", bureaus.log("bozhou"));
    bureaus.kill("hefei");
    assert!(bureaus.write("bozhou").contains(&"bozhou".to_owned()));
    bureaus.admin("bozhou", &format!("muniment record get {}", bureaus.digest_in("later"))).expect_code(0);

    // Its log starts after the backup's state, from where `recover` applies it again.
    bureaus.kill("bozhou");
    fs::remove_dir_all(bureaus.at("bozhou/data/ledger/tree")).unwrap();
    let report = recover(&bureaus, "bozhou/data receipt", NEW_ORIGIN).expect_code(0).stdout;
    assert!(report.contains("DAMAGED") && report.contains("nothing that these sources prove"), "{report}");
}

#[test]
fn a_backup_seeds_a_replica_and_the_replacement_of_a_dead_member() {
    let mut bureaus = Bureaus::bootstrap(&FOUNDERS, "");
    bureaus.fill("hefei", 1);
    bureaus.set_up_replica();
    let config = "--config hefei/replica/munimentd.toml";
    bureaus.run("hefei", &format!("munimentd backup create backup {config}")).expect_code(0);
    bureaus.run("hefei", &format!("munimentd backup restore backup --replica {config}")).expect_code(0);
    bureaus.write("hefei");
    bureaus.start_replica(&format!("{} --offline", block(DEPLOYMENT, "serve")));
    let last = leaves(&bureaus) - 1;
    let read = format!(
        "muniment --stale record get {last}; muniment receipt get {last} >r; muniment verify r --trust trust.json"
    );
    bureaus.run_at_replica(&read).expect_code(0);
    let refused = bureaus.run_at_replica("muniment record get 0").expect_code(5).stderr;
    assert!(refused.contains("runs offline") && refused.contains("add --stale"), "{refused}");
    bureaus.kill("replica");
    bureaus.start_replica(block(DEPLOYMENT, "serve"));
    bureaus.run_at_replica(&format!("muniment record get {}", last + 2)).expect_code(0);

    bureaus.kill("wuhu");
    fs::remove_dir_all(bureaus.at("wuhu")).unwrap();
    bureaus.invite("wuhu", "replace", &["hefei", "bozhou"]);
    guide(&bureaus, "wuhu", "restore").expect_code(0);
    bureaus.start("wuhu");
    bureaus.wait_healthy("hefei", &FOUNDERS);
    bureaus.kill("bozhou");
    assert!(bureaus.write("wuhu").contains(&"wuhu".to_owned()));

    // Without its log and its state, `recover` judges the leaves of both epochs again.
    bureaus.kill("wuhu");
    ["raft", "ledger/world"]
        .iter()
        .for_each(|dir| fs::remove_dir_all(bureaus.at("wuhu/data").join(dir)).unwrap());
    let report = recover(&bureaus, "wuhu/data receipt", NEW_ORIGIN).expect_code(3).stdout;
    assert!(report.contains("its Raft log is missing") && !report.contains("were cosigned, as"), "{report}");
    bureaus.kill("replica");
    bureaus.start_replica(block(RECOVERY, "archive"));
    let read = format!("muniment --stale record get {}", bureaus.digest_in("receipt"));
    bureaus.run_at_replica(&read).expect_code(0);
}

#[test]
fn the_parts_take_turns_and_a_damaged_one_keeps_its_turn() {
    let bureaus = Bureaus::bootstrap(&["hefei"], "");
    let verify = |part: &str| {
        bureaus
            .run("hefei", &format!("munimentd backup verify backup --trust trust.json --json --part {part}"))
    };

    for expected in ["1/3", "2/3", "3/3", "1/3"] {
        bureaus.write("hefei");
        guide(&bureaus, "hefei", "backup").expect_code(0);
        assert_eq!(json(&verify("next/3").expect_code(0))["part"], expected);
    }
    assert_eq!(json(&verify("1/28").expect_code(0))["checked_leaves"], leaves(&bureaus));

    let records = files(&bureaus.at("backup/evidence/records")).remove(0);
    let mut bytes = fs::read(&records).unwrap();
    *bytes.last_mut().unwrap() ^= 4;
    fs::write(&records, bytes).unwrap();

    for (expected, code) in [("2/3", 0), ("3/3", 0), ("1/3", 1), ("1/3", 1)] {
        assert_eq!(json(&verify("next/3").expect_code(code))["part"], expected);
    }

    fs::remove_file(records).unwrap();
    verify("2/3").expect_code(1);

    for wrong in ["0/3", "4/3", "next/0", "3"] {
        assert!(verify(wrong).expect_code(2).stderr.contains("N/COUNT"));
    }
}
