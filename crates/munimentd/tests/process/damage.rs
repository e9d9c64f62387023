//! A follower whose newest tree file is damaged while it is stopped.

use std::fs;
use std::os::unix::fs::FileExt as _;
use std::path::PathBuf;
use std::process::Stdio;

use muniment_core::BureauNumber;
use muniment_proto::admin::v1::NodeState;
use muniment_proto::submission::Level;
use muniment_raft::AlarmCode;

use crate::ledger::{Ledger, fsck, has_alarm, program, until};

/// The newest file of the tree's leaf hashes, below `ledger/`; they are far fewer than the 2^20 of one file.
const FILE: &str = "tree/00/0000";
/// Records before the damage.
const RECORDS: u64 = 300;
/// The damaged byte: of leaf 150's hash.
const BYTE: usize = 150 * 32 + 5;
/// Receipts of the others while nobody can repair the damaged member.
const MEANWHILE: u64 = 6;

/// Submits one record of a bureau, and answers whose signatures its receipt has.
async fn cosigned_by(ledger: &Ledger, bureau: usize, serial: u64) -> Vec<BureauNumber> {
    let submitted = ledger.submit(&ledger.client(bureau), serial, Level::Cosigned).await;
    let receipt = submitted.receipt.expect("it is cosigned");
    receipt.proven.cosigned.times.iter().map(|(bureau, _)| *bureau).collect()
}

/// Waits until a member is running.
async fn alarms_of_running(ledger: &Ledger, member: usize) -> Vec<String> {
    until(async || {
        let status = ledger.statuses().await[member].clone()?;
        (status.state == i32::from(NodeState::Running)).then_some(status.alarms)
    })
    .await
}

fn numbers(members: [usize; 2]) -> Vec<BureauNumber> {
    let mut numbers = members.map(|member| BureauNumber(u32::try_from(member + 1).expect("a small number")));
    numbers.sort_unstable();
    numbers.to_vec()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_follower_with_a_damaged_newest_tree_file_signs_nothing_until_a_peer_has_repaired_it() {
    let mut ledger = Ledger::begin().await;
    let leader = ledger.leader().await;
    let (damaged, other) = ((leader + 1) % 3, (leader + 2) % 3);
    let client = ledger.client(leader);
    let records = (0..RECORDS).map(|serial| ledger.access(&client, 1_000 + serial));
    let batch = client.prepare_batch(records).expect("valid records");
    let taken = client.submit_batch(&batch, Level::Cosigned).await.expect("they are taken");
    assert!(taken.iter().all(Result::is_ok));
    until(async || (ledger.metric(damaged, "muniment_tree_size").await > 300.0).then_some(())).await;
    ledger.stop(&[damaged]).await;

    let files = [0, 1, 2].map(|member| ledger.data_dir(member).join("ledger").join(FILE));
    let file = |member: usize| -> &PathBuf { &files[member] };
    let sound = fs::read(file(damaged)).expect("it is there");
    let opened = fs::OpenOptions::new().write(true).open(file(damaged)).expect("it is there");
    opened.write_all_at(&[sound[BYTE] ^ 0x20], BYTE as u64).expect("it is long enough");
    let flipped = fs::read(file(damaged)).expect("it is there");
    // The peers go on with the file that they hold open, and have none by that name to hand over.
    let aside = |member: usize| file(member).with_extension("aside");
    for peer in [leader, other] {
        fs::rename(file(peer), aside(peer)).expect("moved aside");
    }
    ledger.start(damaged);

    until(async || {
        let metrics = ledger.try_metrics(damaged).await?;
        (metrics["muniment_damaged_places"] > 0.0 && metrics["muniment_alarms"] > 0.0).then_some(())
    })
    .await;
    for serial in 0..MEANWHILE {
        let bureau = if serial % 2 == 0 { leader } else { other };
        assert_eq!(cosigned_by(&ledger, bureau, 2_000 + serial).await, numbers([leader, other]));
    }
    let alarm = until(async || {
        let alarms = ledger.statuses().await[damaged].clone()?.alarms;
        alarms.into_iter().find(|alarm| alarm.contains(FILE))
    })
    .await;
    assert!(AlarmCode::EvidenceDamaged.text_of(&alarm).is_some(), "{alarm}");
    // It has asked for copies in vain, and follows all the same: it votes and keeps what is handed over.
    until(async || {
        let status = ledger.statuses().await[damaged].clone()?;
        let asked =
            has_alarm(&status, AlarmCode::RepairRetrying) || has_alarm(&status, AlarmCode::NoValidCopy);
        (asked && status.last_log_index == status.committed_log_index).then_some(())
    })
    .await;
    let metrics = until(async || ledger.try_metrics(damaged).await).await;
    assert_eq!(metrics["muniment_signs"], 0.0);
    assert_eq!(metrics["muniment_signed_size"], 0.0, "since its start it has signed nothing");
    assert!(fs::read(file(damaged)).expect("it is there") == flipped, "nothing is put in its place");

    for peer in [leader, other] {
        fs::rename(aside(peer), file(peer)).expect("moved back");
    }
    until(async || {
        let metrics = ledger.try_metrics(damaged).await?;
        (metrics["muniment_signs"] == 1.0 && metrics["muniment_damaged_places"] == 0.0).then_some(())
    })
    .await;
    // Without the other, no receipt comes but by the signature of the one that was repaired.
    ledger.kill(other);
    assert_eq!(cosigned_by(&ledger, leader, 3_000).await, numbers([leader, damaged]));
    let kept = ledger.data_dir(damaged).join("damaged/0001");
    assert!(fs::read(kept.join(FILE)).expect("the damaged file is kept") == flipped);
    ledger.stop(&[leader, damaged]).await;
    assert!(fs::read(file(damaged)).expect("it is there").starts_with(&sound), "it is what it was");
    assert!(fsck(&ledger.data_dir(damaged)) > RECORDS + MEANWHILE);
}

/// A repair fetches whole files, and each of two members asked for ever for what was damaged on the other one.
#[tokio::test(flavor = "multi_thread")]
async fn two_members_with_damage_at_different_places_of_a_file_repair_each_other() {
    let mut ledger = Ledger::begin().await;
    let client = ledger.client(0);
    for batch in 1..=4 {
        let records = (0..1_000).map(|serial| ledger.access(&client, 1_000 * batch + serial));
        let batch = client.prepare_batch(records).expect("valid records");
        let taken = client.submit_batch(&batch, Level::Cosigned).await.expect("they are taken");
        assert!(taken.iter().all(Result::is_ok));
    }
    let is_whole = async |member| ledger.metric(member, "muniment_tree_size").await > 4_000.0;
    until(async || (is_whole(0).await && is_whole(1).await).then_some(())).await;
    ledger.stop(&[0, 1, 2]).await;
    for (member, tenths) in [(0, 8), (1, 2)] {
        let path = ledger.data_dir(member).join("ledger/records/3y/00000000");
        let mut records = fs::read(&path).expect("it is there");
        let at = records.len() * tenths / 10;
        records[at] ^= 0x20;
        fs::write(&path, records).expect("written");
        ledger.start(member);
    }
    for member in [0, 1] {
        until(async || {
            let metrics = ledger.try_metrics(member).await?;
            let is_kept = ledger.data_dir(member).join("damaged/0001").exists();
            (is_kept && metrics["muniment_signs"] == 1.0 && metrics["muniment_damaged_places"] == 0.0)
                .then_some(())
        })
        .await;
    }
    cosigned_by(&ledger, 0, 9_000).await;
}

/// What a disk leaves behind that lied about a flush. The member stayed away for good, with all of its evidence whole.
#[tokio::test(flavor = "multi_thread")]
async fn a_member_whose_log_lost_its_end_gets_it_back() {
    let mut ledger = Ledger::begin().await;
    let client = ledger.client(0);
    for serial in 10..20 {
        ledger.submit(&client, serial, Level::Cosigned).await;
    }
    ledger.stop(&[0]).await;
    let data = ledger.data_dir(0);
    let log = fs::OpenOptions::new().write(true).open(data.join("raft/0000000000000001.log"));
    let log = log.expect("it is there");
    let length = log.metadata().expect("it is there").len();
    // All but its first frames.
    log.set_len(1_024).and_then(|()| log.set_len(length)).expect("cut off");
    let found = program().args(["fsck", "--"]).arg(&data).stdout(Stdio::piped()).output();
    let found = found.expect("munimentd runs");
    let told = String::from_utf8_lossy(&found.stdout);
    assert_eq!(found.status.code(), Some(1), "{told}");
    assert!(told.contains("raft/0000000000000001.log") && told.contains("the log is truncated"), "{told}");
    ledger.start(0);
    let alarms = alarms_of_running(&ledger, 0).await;
    assert!(alarms.iter().any(|alarm| alarm.contains("the log is truncated")), "{alarms:?}");
    until(async || (ledger.try_metrics(0).await?["muniment_signs"] == 1.0).then_some(())).await;
    ledger.kill(1);
    assert_eq!(cosigned_by(&ledger, 0, 20).await, numbers([0, 2]));
    ledger.stop(&[0, 2]).await;
    fsck(&data);
}

/// Of `CURRENT` and its like no other member has a copy. One changed byte in any of them kept a member away for good.
#[tokio::test(flavor = "multi_thread")]
async fn a_member_comes_back_from_damage_in_the_files_that_it_alone_has() {
    let mut ledger = Ledger::begin().await;
    let client = ledger.client(0);
    for serial in 10..14 {
        ledger.submit(&client, serial, Level::Cosigned).await;
        // Each stop leaves a world dump.
        ledger.stop(&[2]).await;
        ledger.start(2);
        alarms_of_running(&ledger, 2).await;
    }
    ledger.stop(&[2]).await;
    let data = ledger.data_dir(2);
    let dumps = fs::read_dir(data.join("ledger/world")).expect("listed");
    let newest = dumps.map(|entry| entry.expect("listed").path()).max().expect("there is one");
    let newest = newest.strip_prefix(&data).expect("it is below").to_str().expect("a plain name").to_owned();
    let names = ["identity", "ledger/CURRENT", "ledger/checkpoints/00000000", &newest];
    for name in names {
        let mut bytes = fs::read(data.join(name)).expect("it is there");
        let at = bytes.len() / 2;
        bytes[at] ^= 0x20;
        fs::write(data.join(name), bytes).expect("written");
    }
    ledger.start(2);
    let alarms = alarms_of_running(&ledger, 2).await;
    for name in names {
        let told = format!("{}: {name}", AlarmCode::LocalFileRecovered);
        assert!(alarms.iter().any(|alarm| alarm.starts_with(&told)), "{name}: {alarms:?}");
    }
    ledger.kill(1);
    assert_eq!(cosigned_by(&ledger, 0, 20).await, numbers([0, 2]));
    ledger.stop(&[0, 2]).await;
    fsck(&data);
    let log = fs::read_to_string(ledger.bureau_dir(2).join("munimentd.log")).expect("it is there");
    let unrelated = log
        .lines()
        .find(|line| line.contains("ERROR") && !line.contains(AlarmCode::LocalFileRecovered.as_str()));
    assert_eq!(unrelated, None, "to stop a member is no fault");
}

/// An empty volume in the place of a lost one. The member was shut out for good.
#[tokio::test(flavor = "multi_thread")]
async fn a_member_with_an_empty_directory_gets_everything_back_when_all_others_are_there() {
    let mut ledger = Ledger::begin().await;
    let client = ledger.client(0);
    for serial in 10..20 {
        ledger.submit(&client, serial, Level::Cosigned).await;
    }
    ledger.stop(&[1, 2]).await;
    let data = ledger.data_dir(2);
    fs::remove_dir_all(&data).expect("removed");
    let mut made = program();
    made.args(["init", "--if-needed", "--config"]).arg(ledger.bureau_dir(2).join("munimentd.toml"));
    assert!(made.status().expect("munimentd runs").success());
    ledger.start(2);
    let told = until(async || {
        let status = ledger.statuses().await[2].clone()?;
        (status.state == i32::from(NodeState::Halted)).then_some(status.state_reason)
    })
    .await;
    assert!(told.starts_with("DISK_ROLLED_BACK: ") && told.contains("node 2 has not responded"), "{told}");
    ledger.start(1);
    alarms_of_running(&ledger, 2).await;
    ledger.kill(1);
    assert_eq!(cosigned_by(&ledger, 0, 20).await, numbers([0, 2]));
    ledger.stop(&[0, 2]).await;
    assert_eq!(fsck(&data), fsck(&ledger.data_dir(0)));
}
