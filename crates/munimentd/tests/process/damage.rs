//! Members whose files are damaged or lost while they are stopped.

use std::fs;
use std::os::unix::fs::FileExt as _;
use std::path::PathBuf;
use std::process::Stdio;

use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, v1};
use muniment_proto::admin::v1::NodeState;
use muniment_proto::submission::Level;
use muniment_raft::AlarmCode;

use crate::ledger::{Ledger, fsck, has_alarm, program, until};

/// The newest file of the tree's leaf hashes, below `ledger/`; they are far fewer than the 2^20 of one file.
const FILE: &str = "tree/00/0000";
/// The number of records written before the damage.
const RECORDS: u64 = 300;
/// The offset of the damaged byte, in leaf 150's hash.
const BYTE: usize = 150 * 32 + 5;
/// The number of records that the others cosign while the damaged member cannot be repaired.
const RECORDS_WHILE_DAMAGED: u64 = 6;

/// Submits one record of a bureau, and returns the bureaus that cosigned its receipt.
async fn cosigned_by(ledger: &Ledger, bureau: usize, serial: u64) -> Vec<BureauNumber> {
    let submitted = ledger.submit(&ledger.client(bureau), serial, Level::Cosigned).await;
    let receipt = submitted.receipt.expect("it is cosigned");
    receipt.proven.cosigned.times.iter().map(|(bureau, _)| *bureau).collect()
}

/// Waits until a member is running, and returns its alarms.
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
    let mut ledger = Ledger::bootstrap().await;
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
    // The peers keep using the file that they have open, but cannot serve it by name for a repair.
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
    for serial in 0..RECORDS_WHILE_DAMAGED {
        let bureau = if serial % 2 == 0 { leader } else { other };
        assert_eq!(cosigned_by(&ledger, bureau, 2_000 + serial).await, numbers([leader, other]));
    }
    let alarm = until(async || {
        let alarms = ledger.statuses().await[damaged].clone()?.alarms;
        alarms.into_iter().find(|alarm| alarm.contains(FILE))
    })
    .await;
    assert!(AlarmCode::EvidenceDamaged.text_of(&alarm).is_some(), "{alarm}");
    // Its requests for copies have failed, but it still follows: it votes and stores entries.
    until(async || {
        let status = ledger.statuses().await[damaged].clone()?;
        let has_tried =
            has_alarm(&status, AlarmCode::RepairRetrying) || has_alarm(&status, AlarmCode::NoValidCopy);
        (has_tried && status.last_log_index == status.committed_log_index).then_some(())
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
    // With the other member down, a receipt needs the repaired member's signature.
    ledger.kill(other);
    assert_eq!(cosigned_by(&ledger, leader, 3_000).await, numbers([leader, damaged]));
    let kept = ledger.data_dir(damaged).join("damaged/0001");
    assert!(fs::read(kept.join(FILE)).expect("the damaged file is kept") == flipped);
    ledger.stop(&[leader, damaged]).await;
    assert!(fs::read(file(damaged)).expect("it is there").starts_with(&sound), "it is what it was");
    assert!(fsck(&ledger.data_dir(damaged)) > RECORDS + RECORDS_WHILE_DAMAGED);
}

/// Applying a correction reads its target. A member must neither guess what a damaged one said, nor stop.
#[tokio::test(flavor = "multi_thread")]
async fn a_member_repairs_a_damaged_record_before_it_applies_its_correction() {
    let mut ledger = Ledger::bootstrap().await;
    let leader = ledger.leader().await;
    let damaged = (leader + 1) % 3;
    let client = ledger.client(leader);

    let target = ledger.submit(&client, 1, Level::Cosigned).await.place.expect("it has a leaf").leaf;
    let size = f64::from(u32::try_from(target.0 + 1).expect("a small number"));
    until(async || (ledger.metric(damaged, "muniment_tree_size").await >= size).then_some(())).await;

    let path = ledger.data_dir(damaged).join("ledger/records/3y/00000000");
    let sound = fs::read(&path).expect("it is there");
    let opened = fs::OpenOptions::new().write(true).open(&path).expect("it is there");
    let last = sound.len() - 1;
    opened.write_all_at(&[sound[last] ^ 0x20], last as u64).expect("it is long enough");

    let corrected = v1::Corrected {
        target: Some(v1::Leaf { index: target.0 }),
        field: "rows".to_owned(),
        value: "7".to_owned(),
        reason: String::new(),
    };
    let correction = v1::Record { body: Some(Body::Corrected(corrected)), ..ledger.access(&client, 2) };
    let correction = client.prepare(correction).expect("a valid record");
    client.submit(&correction, Level::Cosigned).await.expect("the other two sign");

    until(async || {
        let metrics = ledger.try_metrics(damaged).await?;
        (metrics["muniment_tree_size"] > size && metrics["muniment_damaged_places"] == 0.0).then_some(())
    })
    .await;
    assert!(fs::read(&path).expect("it is there").starts_with(&sound), "it is what it was");

    ledger.kill((leader + 2) % 3);
    assert_eq!(cosigned_by(&ledger, leader, 3).await, numbers([leader, damaged]));
}

/// A repair fetches whole files, so each member must be able to use a peer's file that is damaged elsewhere.
#[tokio::test(flavor = "multi_thread")]
async fn two_members_with_damage_at_different_places_of_a_file_repair_each_other() {
    let mut ledger = Ledger::bootstrap().await;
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
        ledger.confirm_disk(member);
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

/// A disk that lies about a flush leaves such a log. The evidence files are intact, so the member must be
/// able to rejoin.
#[tokio::test(flavor = "multi_thread")]
async fn a_member_whose_log_lost_its_end_gets_it_back() {
    let mut ledger = Ledger::bootstrap().await;
    let client = ledger.client(0);
    for serial in 10..20 {
        ledger.submit(&client, serial, Level::Cosigned).await;
    }
    ledger.stop(&[0]).await;
    let data = ledger.data_dir(0);
    let log = fs::OpenOptions::new().write(true).open(data.join("raft/0000000000000001.log"));
    let log = log.expect("it is there");
    let length = log.metadata().expect("it is there").len();
    // Zero all but its first frames.
    log.set_len(1_024).and_then(|()| log.set_len(length)).expect("cut off");
    let found = program().args(["fsck", "--"]).arg(&data).stdout(Stdio::piped()).output();
    let found = found.expect("munimentd runs");
    let text = String::from_utf8_lossy(&found.stdout);
    assert_eq!(found.status.code(), Some(1), "{text}");
    assert!(text.contains("raft/0000000000000001.log") && text.contains("the log is truncated"), "{text}");
    ledger.start(0);
    let alarms = alarms_of_running(&ledger, 0).await;
    assert!(alarms.iter().any(|alarm| alarm.contains("the log is truncated")), "{alarms:?}");
    until(async || (ledger.try_metrics(0).await?["muniment_signs"] == 1.0).then_some(())).await;
    ledger.kill(1);
    assert_eq!(cosigned_by(&ledger, 0, 20).await, numbers([0, 2]));
    ledger.stop(&[0, 2]).await;
    fsck(&data);
}

/// No other member has a copy of `CURRENT` and similar files. One changed byte in them must not keep a member
/// out permanently.
#[tokio::test(flavor = "multi_thread")]
async fn a_member_rejoins_after_damage_to_its_local_files() {
    let mut ledger = Ledger::bootstrap().await;
    let client = ledger.client(0);
    for serial in 10..14 {
        ledger.submit(&client, serial, Level::Cosigned).await;
        // Each stop leaves a state dump.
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
        let text = format!("{}: {name}", AlarmCode::LocalFileRecovered);
        assert!(alarms.iter().any(|alarm| alarm.starts_with(&text)), "{name}: {alarms:?}");
    }
    ledger.kill(1);
    assert_eq!(cosigned_by(&ledger, 0, 20).await, numbers([0, 2]));
    ledger.stop(&[0, 2]).await;
    fsck(&data);
    let log = ledger.log(2);
    let unrelated = log
        .lines()
        .find(|line| line.contains("ERROR") && !line.contains(AlarmCode::LocalFileRecovered.as_str()));
    assert_eq!(unrelated, None, "to stop a member is no fault");
}

/// An empty volume replaces a lost one. The member must be able to rejoin.
#[tokio::test(flavor = "multi_thread")]
async fn a_member_with_an_empty_directory_gets_everything_back_when_all_others_are_there() {
    let mut ledger = Ledger::bootstrap().await;
    let client = ledger.client(0);
    for serial in 10..20 {
        ledger.submit(&client, serial, Level::Cosigned).await;
    }
    ledger.stop(&[1, 2]).await;
    let data = ledger.data_dir(2);
    fs::remove_dir_all(&data).expect("removed");
    let mut init = program();
    init.args(["init", "--if-needed", "--config"]).arg(ledger.bureau_dir(2).join("munimentd.toml"));
    assert!(init.status().expect("munimentd runs").success());
    ledger.start(2);
    let text = until(async || {
        let status = ledger.statuses().await[2].clone()?;
        (status.state == i32::from(NodeState::Halted)).then_some(status.state_reason)
    })
    .await;
    assert!(text.starts_with("DISK_ROLLED_BACK: ") && text.contains("node 2 has not responded"), "{text}");
    ledger.start(1);
    alarms_of_running(&ledger, 2).await;
    ledger.kill(1);
    assert_eq!(cosigned_by(&ledger, 0, 20).await, numbers([0, 2]));
    ledger.stop(&[0, 2]).await;
    assert_eq!(fsck(&data), fsck(&ledger.data_dir(0)));
}
