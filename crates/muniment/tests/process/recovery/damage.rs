//! How much `recover` salvages from damaged sources.

use std::fs;
use std::ops::Range;
use std::path::{Path, PathBuf};

use muniment_core::LeafIndex;
use muniment_proto::submission::Level;
use muniment_storage::{Identity, ReadOnlyDisk};

use super::{NEW_ORIGIN, recover, submit_decisions};
use crate::backups::files;
use crate::bureaus::{Bureaus, RECOVERY, access, block, block_on};
use crate::muniment::{Ended, copy_dir};

const STUBS: &str = "evidence/stubs/0000";
const RESUBMIT: &str = "recovered/history-1/resubmit/hefei.jsonl";

/// A leaf's stub, blind and record, and admission, as far as they can be read.
type Parts = [Option<Vec<u8>>; 3];

/// A stopped ledger of 81 leaves with the backups `older` and `backup`, and the receipt `last` of its last
/// leaf. One admission has several groups of records.
fn stopped_ledger() -> Bureaus {
    let mut old = Bureaus::bootstrap(&["hefei"], "");
    let back_up =
        |name| old.run("hefei", &format!("BACKUP={name}\n{}", block(RECOVERY, "backup"))).expect_code(0);
    submit_decisions(&old);
    back_up("older");
    let client = old.client("hefei");
    let batch = client.prepare_batch((0..69).map(|_| access())).unwrap();
    assert!(block_on(client.submit_batch(&batch, Level::Committed)).unwrap().iter().all(Result::is_ok));
    old.write_receipt("hefei", "last");
    assert!(back_up("backup").last_line().starts_with("intact: 81 leaves"));
    old.kill("hefei");
    old
}

fn recover_again(old: &Bureaus, sources: &str) -> Ended {
    fs::remove_dir_all(old.at("recovered")).ok();
    recover(old, sources, NEW_ORIGIN)
}

/// Replaces the directory `to` with a copy of another.
fn fresh_copy(old: &Bureaus, from: &str, to: &str) -> PathBuf {
    fs::remove_dir_all(old.at(to)).ok();
    copy_dir(&old.at(from), &old.at(to));
    old.at(to)
}

fn flip(file: &Path, at: impl FnOnce(usize) -> usize) {
    let mut bytes = fs::read(file).unwrap();
    let at = at(bytes.len());
    bytes[at] ^= 1;
    fs::write(file, bytes).unwrap();
}

/// The leaves of the first history.
fn recovered(old: &Bureaus) -> Vec<Parts> {
    let data = old.at("recovered/history-1/data");
    let Some(identity) = Identity::load(&ReadOnlyDisk, &data).unwrap() else { return Vec::new() };
    let (view, _) = muniment_storage::ledger::open_to_read(&data.join("ledger"), &identity).unwrap();
    let parts = |leaf| {
        [
            view.stub(leaf).ok().map(Vec::from),
            view.record(leaf).ok().map(|(blind, record)| [&blind.0[..], &record].concat()),
            view.admission(leaf).ok().flatten().map(|admission| admission.kept.encode()),
        ]
    };
    (0..view.size().0).map(LeafIndex).map(parts).collect()
}

fn find(part: &[u8], bytes: &[u8]) -> Option<Range<usize>> {
    bytes.windows(part.len()).position(|it| it == part).map(|at| at..at + part.len())
}

/// The leaves, without the parts that a file's damage destroyed. Without its stub, a record is not proven.
fn provable(all: &[Parts], whole: &[u8], damaged: &[u8]) -> Vec<Parts> {
    let is_left = |part: &Vec<u8>| find(part, whole).is_none_or(|at| damaged.get(at) == Some(part));
    let left = all.iter().map(|parts| parts.clone().map(|part| part.filter(is_left)));
    left.map(|[stub, record, admission]| [stub.clone(), stub.and(record), admission]).collect()
}

/// `DAMAGE_SEED` chooses other bits and lengths.
#[test]
fn whichever_file_of_a_backup_is_damaged_all_that_can_be_proven_is_kept() {
    let seed: usize = std::env::var("DAMAGE_SEED").map_or(1, |seed| seed.parse().unwrap());
    let mut state = seed;
    let mut below = |bound: usize| {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (state >> 33) % bound
    };
    let old = stopped_ledger();
    recover_again(&old, "backup").expect_code(0);
    let (all, decisions) = (recovered(&old), fs::read(old.at(RESUBMIT)).unwrap());
    assert!(all.len() == 81 && all.iter().flatten().all(Option::is_some));
    let checkpoint = fs::read(old.at("recovered/history-1/checkpoint")).unwrap();
    let mut names = files(&old.at("backup"));
    names.retain(|file| !file.ends_with("LOCK"));
    names.sort();
    assert!(names.len() >= 15, "{names:?}");
    for file in names {
        let whole = fs::read(&file).unwrap();
        let (mut flipped, at, length) = (whole.clone(), below(whole.len()), below(whole.len()));
        flipped[at] ^= 1 << below(8);
        let cut = whole[..length].to_vec();
        for (how, damaged) in [
            (format!("flip at {at}"), Some(flipped)),
            (format!("cut to {length}"), Some(cut)),
            ("delete".into(), None),
        ] {
            damaged.as_ref().map_or_else(|| fs::remove_file(&file), |bytes| fs::write(&file, bytes)).unwrap();
            let (ended, damaged) = (recover_again(&old, "./backup"), damaged.unwrap_or_default());
            let (kept, message) = (recovered(&old), format!("{}{}", ended.stdout, ended.stderr));
            let case = format!("seed {seed}, {}: {how}\n{message}", file.display());
            assert!(message.contains("./backup: ") && !message.contains("recovered/work"), "{case}");
            let expected = provable(&all, &whole, &damaged);
            if find(&checkpoint, &whole).is_some() && find(&checkpoint, &damaged).is_none() {
                let is_reported =
                    message.contains("./backup: NOT USED") || message.contains("its checkpoint is damaged");
                assert!(ended.code != 0 && is_reported && (kept.is_empty() || kept == all), "{case}");
            } else if expected.iter().all(|[stub, ..]| stub.is_none()) {
                assert!(
                    ended.code == 3 && message.contains("./backup: NOT USED") && kept.is_empty(),
                    "{case}"
                );
            } else {
                assert!(kept == expected, "{case}");
                // The leaf that certifies the older backup needs no admission.
                let lost = (0..81).find(|leaf| {
                    kept[*leaf][..2] != all[*leaf][..2] || kept[*leaf] != all[*leaf] && *leaf != 10
                });
                assert_eq!(ended.code, if lost.is_some() { 3 } else { 0 }, "{case}");
                match lost {
                    Some(leaf) => {
                        assert!(message.contains(&format!("history 1: leaves {leaf} to ")), "{case}")
                    }
                    None => assert!(fs::read(old.at(RESUBMIT)).unwrap() == decisions, "{case}"),
                }
            }
        }
        fs::write(&file, whole).unwrap();
    }
}

#[test]
fn damaged_sources_are_rebuilt_and_complete_each_other() {
    let mut old = stopped_ledger();
    recover_again(&old, "backup").expect_code(0);
    let all = recovered(&old);
    fresh_copy(&old, "recovered/history-1/data", "replica-data");
    let keeps_all = |sources: &str, code: i32, message: &str| {
        let report = recover_again(&old, sources).expect_code(code).stdout;
        assert!(recovered(&old).starts_with(&all), "{sources}\n{report}");
        assert!(report.contains(message) && !report.contains("history 2"), "{message}\n{report}");
        assert!(!report.contains("recovered/work"), "{report}");
        old.run("hefei", "munimentd fsck recovered/history-1/data").expect_code(0);
    };

    // Nothing in this backup proves its leaves, until another source supplies their checkpoint.
    let one = fresh_copy(&old, "backup", "one");
    fs::remove_file(one.join("BACKUP")).unwrap();
    let report = recover_again(&old, "one older").expect_code(3).stdout;
    assert!(report.contains("one: leaves 10 to 80 match no cosigned checkpoint"), "{report}");
    assert_eq!(recovered(&old), all[..10]);
    keeps_all("one older last", 0, "one: 81 leaves, 81 of them cosigned; DAMAGED");

    // A later backup was interrupted before it replaced `BACKUP`.
    let unfinished = fresh_copy(&old, "backup", "unfinished");
    fs::copy(old.at("older/BACKUP"), unfinished.join("BACKUP")).unwrap();
    fresh_copy(&old, "older/evidence/world", "unfinished/evidence/world");
    recover_again(&old, "unfinished").expect_code(0);
    assert_eq!(recovered(&old), all[..10]);
    keeps_all("unfinished last", 0, "unfinished: 81 leaves, 81 of them cosigned\n");

    // Each source has what the other lacks.
    let two = fresh_copy(&old, "backup", "two");
    for dir in ["records", "admissions", "addresses"] {
        fs::remove_dir_all(one.join("evidence").join(dir)).unwrap();
    }
    fs::remove_dir_all(two.join("evidence/addresses")).unwrap();
    fs::remove_file(two.join(STUBS)).unwrap();
    keeps_all("one two", 0, "nothing that these sources prove");

    // A stub and its hash that agree with each other, but not with the checkpoint.
    let forged = fresh_copy(&old, "backup", "forged");
    for (file, width) in [(STUBS, 64), ("evidence/tree/00/0000", 32)] {
        let mut rows = fs::read(forged.join(file)).unwrap();
        rows.copy_within(20 * width..21 * width, 21 * width);
        fs::write(forged.join(file), rows).unwrap();
    }
    assert!(recover_again(&old, "forged").expect_code(3).stdout.contains("forged: NOT USED"));
    assert!(recovered(&old).is_empty());

    let replica = fresh_copy(&old, "replica-data", "one");
    fs::remove_dir_all(replica.join("ledger/world")).unwrap();
    for name in ["identity", "identity.copy", "ledger/CURRENT", "ledger/CURRENT.copy"] {
        flip(&replica.join(name), |length| length / 2);
    }
    keeps_all("one", 0, "one: 81 leaves, 81 of them cosigned; DAMAGED");

    // A member's log and its evidence files stand in for each other.
    let member = fresh_copy(&old, "hefei/data", "one");
    fs::remove_dir_all(member.join("ledger/records")).unwrap();
    keeps_all("one", 0, "one: 82 leaves");
    let member = fresh_copy(&old, "hefei/data", "one");
    flip(&member.join("raft/0000000000000001.log"), |_| 600);
    keeps_all("one", 3, "one: its Raft log, which may have further leaves, is damaged");

    let one = fresh_copy(&old, "backup", "one");
    flip(&files(&one.join("evidence/world"))[0], |length| length / 2);
    keeps_all("one older", 0, "history 1: 81 leaves, 81 of them cosigned; from one, older");
    assert_served(&mut old);
}

/// Serves what was recovered from the backup `one`, whose state dump is damaged, then again with a lost stub.
fn assert_served(old: &mut Bureaus) {
    old.set_up_replica();
    old.start_replica(block(RECOVERY, "archive"));
    let each = "muniment receipt get $leaf >r; muniment verify r --trust trust.json; muniment --stale record get $leaf";
    old.run_at_replica(&format!("for leaf in 0 2 10 50 80; do {each}; done")).expect_code(0);
    old.kill("replica");

    // A lost leaf's neighbours keep their receipts. The rebuilt state lacks it, so nothing is resubmitted.
    flip(&old.at("one").join(STUBS), |_| 50 * 64 + 12);
    let report = recover_again(old, "one").expect_code(3).stdout;
    assert!(report.contains("leaf 2: leaf 50 is damaged, and may change it"), "{report}");
    assert!(!old.at(RESUBMIT).exists());
    old.start_replica(block(RECOVERY, "archive"));
    assert_ne!(old.run_at_replica("muniment --deadline 2 receipt get 50").code, 0);
    let message = old.run_at_replica(&format!("for leaf in 49 51; do {each}; done")).expect_code(0).stderr;
    assert!(message.contains("CORRECTIONS NOT READ"), "the lost leaf may be a correction: {message}");
}
