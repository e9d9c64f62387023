//! Checkpoint notes are thinned with age. None that should survive is lost, and every size stays covered.

use std::fs;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use muniment_core::checkpoint::{Checkpoint, CheckpointBody};
use muniment_core::cosignature::CosigningKey;
use muniment_core::{Hash, Suite, TreeSize};
use muniment_storage::fsck::{Finding, check_file, synced_files};
use muniment_storage::install::install;
use muniment_storage::ledger::{CheckpointAges, LedgerFile, OpenLedger, Tier};
use muniment_storage::manifest::{DirectorySource, Manifest};
use muniment_storage::repair::{Checked, Repair};
use muniment_storage::{DataDir, FileDisk};

use crate::support::{ORIGIN, append, batch, check_all, check_leaves, data_dir, open_ledger, recovery_point};

const SUITE: Suite = Suite::Blake3;
const AGES: CheckpointAges = CheckpointAges { all_s: 60, minute_s: 10, minutes_s: 600, hour_s: 100 };
/// The time that a note of size 0 would have.
const BEGIN_S: u64 = 1_700_000_000;
/// Notes between two recovery points.
const NOTES_PER_POINT: u64 = 15;

/// A note that two bureaus signed.
fn note(size: u64, epoch: u64, times_s: [u64; 2]) -> Vec<u8> {
    let body = CheckpointBody {
        origin: ORIGIN.to_owned(),
        size: TreeSize(size),
        root: Hash([1; 32]),
        suite: SUITE,
        members_epoch: epoch,
        members_digest: Hash([3; 32]),
    };
    let sign = |(number, time_s): (u8, u64)| {
        let key = CosigningKey::from_seed(SUITE, &format!("{ORIGIN}/bureau-{number}"), &[number; 32]);
        key.unwrap().sign(&body, time_s)
    };
    let lines = (1..).zip(times_s).map(sign).collect();
    Checkpoint { body, lines }.to_note().into_bytes()
}

/// The note of a size. There is one per second, and the epoch changes once.
pub(crate) fn note_of(size: u64) -> Vec<u8> {
    let (epoch, time_s) = (u64::from(size >= HANDOVER), BEGIN_S + size);
    note(size, epoch, [time_s, time_s + 2])
}

/// The size at which the second epoch begins.
const HANDOVER: u64 = 333;
/// The sizes of two snapshots. The second has no note.
const SNAPSHOTS: [u64; 2] = [217, 455];

fn open(data: &DataDir) -> OpenLedger {
    let opened = open_ledger(data).unwrap();
    opened.checkpoints.set_ages(AGES);
    opened
}

/// Appends one leaf and its note for each size up to `until`, with regular recovery points.
fn grow(opened: &mut OpenLedger, until: u64) {
    while opened.writer.is_replaying() {
        let next = opened.writer.size().0 + 1;
        append(&mut opened.writer, &batch(SUITE, next, 1)).unwrap();
    }
    while opened.view.size().0 < until {
        let size = opened.view.size().0 + 1;
        append(&mut opened.writer, &batch(SUITE, size, 1)).unwrap();
        if size != SNAPSHOTS[1] {
            opened.checkpoints.append(TreeSize(size), &note_of(size)).unwrap();
        }
        if SNAPSHOTS.contains(&size) {
            crate::support::snapshot(&opened.writer, size, false);
        }
        if size.is_multiple_of(NOTES_PER_POINT) || size == until {
            recovery_point(&opened.writer, size, false).unwrap();
        }
    }
}

fn sizes(opened: &OpenLedger) -> Vec<u64> {
    opened.checkpoints.sizes().into_iter().map(|size| size.0).collect()
}

fn findings(dir: &Path) -> Vec<Finding> {
    check_all(dir).findings
}

/// Checks that the notes that the rules require are kept, and few others.
fn check_kept(opened: &OpenLedger, last: u64) {
    let kept = sizes(opened);
    let is_kept = |size: &u64| kept.binary_search(size).is_ok();
    let made = || (1..=last).filter(|size| *size != SNAPSHOTS[1]);
    for size in made().filter(|size| size + AGES.all_s >= last) {
        assert!(is_kept(&size), "{size} is of the last minute of {last}");
    }
    for size in made() {
        let time_s = BEGIN_S + size;
        let span_s = if size + AGES.minutes_s >= last { AGES.minute_s } else { AGES.hour_s };
        let covers = |other: &u64| *other >= size && (BEGIN_S + other) / span_s == time_s / span_s;
        assert!(kept.iter().any(covers), "{size} of {last} is covered by no note of the same {span_s} s");
    }
    for size in [1, SNAPSHOTS[0], SNAPSHOTS[1] + 1, HANDOVER - 1, HANDOVER, last] {
        assert!(size > last || is_kept(&size), "{size} of {last} is kept for ever");
    }
    for size in kept {
        let (found, bytes) = opened.checkpoints.at_or_above(TreeSize(size)).unwrap().unwrap();
        assert_eq!((found.0, bytes), (size, note_of(size)));
    }
    // A segment spans a sixth of its tier's retention time, and thinning may wait one more recovery point.
    let all = AGES.all_s + 2 * AGES.all_s / 6 + NOTES_PER_POINT;
    let minutes = (AGES.minutes_s + 2 * AGES.minutes_s / 6) / AGES.minute_s + 2;
    let bound = all + minutes + last / AGES.hour_s + 8;
    let kept = sizes(opened).len() as u64;
    assert!(kept <= bound, "{kept} notes of {last} are kept, {bound} would do");
}

#[test]
fn what_is_old_is_thinned_and_every_size_stays_covered_by_a_note_of_its_time() {
    let dir = tempfile::tempdir().unwrap();
    let data = data_dir(dir.path());
    let mut opened = open(&data);
    for until in [50, 120, 300, 700, 1_500] {
        grow(&mut opened, until);
        check_kept(&opened, until);
        let before = sizes(&opened);
        drop(opened);
        opened = open(&data);
        assert_eq!(sizes(&opened), before, "after a restart at {until}");
    }
    drop((opened, data));
    assert_eq!(findings(dir.path()), []);
    let made = fs::read_dir(dir.path().join("ledger/checkpoints")).unwrap().count();
    assert!((6..=12).contains(&made), "{made} names in the directory of the notes made last");
}

/// Converts a directory to the form without thinning, by removing the permanent tier's file, which `CURRENT`
/// lists last.
fn as_before_thinning(ledger: &Path) {
    let name = "checkpoints/for-ever/00000000";
    let current = fs::read(ledger.join("CURRENT")).unwrap();
    let mut content = current[..current.len() - 32].to_vec();
    let entry = [&29_u32.to_be_bytes(), name.as_bytes()].concat();
    // The name is followed by the file's length and the count of closed files.
    let name_end = content.len() - 8 - 4;
    assert_eq!(&content[name_end - entry.len()..name_end], entry);
    content.truncate(name_end - entry.len());
    let files = content.windows(8).position(|window| window == b"records/").unwrap() - 8;
    let count = u32::from_be_bytes(*content[files..].first_chunk().unwrap());
    content[files..files + 4].copy_from_slice(&(count - 1).to_be_bytes());
    let digest = blake3::hash(&content);
    content.extend_from_slice(digest.as_bytes());
    fs::write(ledger.join("CURRENT"), content).unwrap();
    fs::remove_file(ledger.join(name)).unwrap();
    fs::remove_dir(ledger.join("checkpoints/for-ever")).unwrap();
    fs::remove_dir(ledger.join("checkpoints/minutes")).unwrap();
}

/// Such a directory does not record which notes belong to snapshots, so all are kept.
#[test]
fn a_directory_from_before_thinning_opens_and_keeps_all_notes_that_it_had() {
    let dir = tempfile::tempdir().unwrap();
    let data = data_dir(dir.path());
    let mut opened = open(&data);
    opened.checkpoints.set_ages(CheckpointAges::DEFAULT);
    grow(&mut opened, 150);
    drop((opened, data));
    as_before_thinning(&dir.path().join("ledger"));
    assert_eq!(findings(dir.path()), []);
    let data = data_dir(dir.path());
    let mut opened = open(&data);
    assert_eq!(sizes(&opened), (1..=150).collect::<Vec<_>>());
    grow(&mut opened, 900);
    let kept = sizes(&opened);
    assert_eq!(kept[..150], (1..=150).collect::<Vec<_>>());
    assert!(kept.len() < 150 + 200 && !dir.path().join("ledger/checkpoints/00000000").exists());
    drop((opened, data));
    // The first check created a Raft log, which ends before the entries added since.
    std::fs::remove_dir_all(dir.path().join("raft")).unwrap();
    assert_eq!(findings(dir.path()), []);
}

#[test]
fn a_notes_time_is_the_median_and_a_note_without_one_is_kept_forever() {
    let dir = tempfile::tempdir().unwrap();
    let data = data_dir(dir.path());
    let mut opened = open(&data);
    for size in 1..=400 {
        append(&mut opened.writer, &batch(SUITE, size, 1)).unwrap();
        // One of two signers lies about the time.
        let bytes = match size {
            5 => b"no checkpoint".to_vec(),
            size => note(size, 0, [BEGIN_S + size, u64::MAX / 4]),
        };
        opened.checkpoints.append(TreeSize(size), &bytes).unwrap();
        recovery_point(&opened.writer, size, false).unwrap();
        let kept = sizes(&opened);
        assert!((size.saturating_sub(AGES.all_s).max(1)..=size).all(|recent| kept.contains(&recent)));
    }
    let kept = sizes(&opened);
    assert!(kept.len() < 140, "it is thinned: {kept:?}");
    // The neighbours of an unparsable note cannot be classified either.
    assert!([4, 5, 6].iter().all(|size| kept.contains(size)), "{kept:?}");
    let (_, bytes) = opened.checkpoints.at_or_above(TreeSize(5)).unwrap().unwrap();
    assert_eq!(bytes, b"no checkpoint");
}

#[test]
fn a_missing_segment_is_damage_only_if_the_recovery_point_lists_it() {
    let dir = tempfile::tempdir().unwrap();
    let data = data_dir(dir.path());
    let mut opened = open(&data);
    grow(&mut opened, 40);
    let first = dir.path().join("ledger/checkpoints/00000000");
    let bytes = fs::read(&first).unwrap();
    grow(&mut opened, 900);
    let kept = sizes(&opened);
    let listed = synced_files(&data).unwrap();
    drop(opened);
    assert!(!first.exists());
    // A removed segment that reappears after a crash is ignored and removed again.
    fs::write(&first, &bytes).unwrap();
    drop(data);
    let report = check_all(dir.path());
    assert_eq!(report.findings, []);
    assert!(
        report.notes.iter().any(|note| note.contains("no longer in a recovery point")),
        "{:?}",
        report.notes
    );
    let data = data_dir(dir.path());
    assert_eq!(sizes(&open(&data)), kept);
    assert!(!first.exists());
    drop(data);
    let local = listed.into_iter().filter(|file| matches!(file, LedgerFile::Checkpoints(..)));
    let mut tiers = std::collections::BTreeSet::new();
    for file in local {
        let LedgerFile::Checkpoints(tier, _) = file else { continue };
        tiers.insert(tier);
        let path = dir.path().join("ledger").join(file.relative());
        let bytes = fs::read(&path).unwrap();
        fs::remove_file(&path).unwrap();
        let missing = findings(dir.path());
        assert!(
            missing.iter().any(|finding| finding.file.ends_with(&file.relative())),
            "{file}: {missing:?}"
        );
        let data = data_dir(dir.path());
        assert!(!check_file(&data, file).unwrap().is_empty(), "{file}");
        fs::write(&path, bytes).unwrap();
        drop(data);
        assert_eq!(findings(dir.path()), []);
    }
    assert_eq!(tiers.into_iter().collect::<Vec<_>>(), Tier::ALL);
}

#[test]
fn a_segment_with_an_unreadable_note_is_kept() {
    let dir = tempfile::tempdir().unwrap();
    let data = data_dir(dir.path());
    let mut opened = open(&data);
    grow(&mut opened, 45);
    // Damage the first note, which is kept forever.
    let path = dir.path().join("ledger/checkpoints/00000000");
    let mut bytes = fs::read(&path).unwrap();
    bytes[100] ^= 1;
    fs::write(&path, bytes).unwrap();
    grow(&mut opened, 200);
    assert!(path.exists());
    assert!(sizes(&opened).len() == 200, "what can't be told apart stays");
    drop((opened, data));
    let found = findings(dir.path());
    assert!(found.iter().all(|finding| finding.file == "ledger/checkpoints/00000000"), "{found:?}");
    assert!(!found.is_empty());
}

/// A concurrent check reads `CURRENT` and then the files that it lists. One may be removed in between.
#[test]
fn a_concurrent_check_does_not_report_a_dropped_segment_as_damage() {
    let dir = tempfile::tempdir().unwrap();
    let data = data_dir(dir.path());
    let mut opened = open(&data);
    let is_done = AtomicBool::new(false);
    std::thread::scope(|scope| {
        let checks = scope.spawn(|| {
            let mut found = Vec::new();
            while !is_done.load(Ordering::SeqCst) {
                let local = synced_files(&data).unwrap();
                for file in local.into_iter().filter(|file| matches!(file, LedgerFile::Checkpoints(..))) {
                    found.extend(check_file(&data, file).unwrap());
                }
            }
            found
        });
        grow(&mut opened, 2_000);
        is_done.store(true, Ordering::SeqCst);
        assert_eq!(checks.join().unwrap(), []);
    });
}

#[test]
fn thinned_notes_survive_the_installation_of_a_snapshot() {
    let (ours, theirs) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let (our_node, their_node) = (data_dir(ours.path()), data_dir(theirs.path()));
    let mut opened = open(&our_node);
    grow(&mut opened, 700);
    let kept = sizes(&opened);
    drop(opened);
    let mut opened = open(&their_node);
    grow(&mut opened, 720);
    recovery_point(&opened.writer, 721, true).unwrap();
    let head = opened.view.tree_head();
    let manifest = Manifest::describe(&FileDisk, &their_node.ledger_dir()).unwrap();
    let source = DirectorySource::new(their_node.disk(), &their_node.ledger_dir());
    install(&our_node, &manifest, head, &source, &check_leaves).unwrap();
    let opened = open(&our_node);
    assert_eq!(opened.view.tree_head(), head);
    assert_eq!(sizes(&opened), kept);
    drop(opened);
    // The recovery point still lists the segments of all tiers.
    let listed = synced_files(&our_node).unwrap();
    assert!(Tier::ALL.into_iter().all(|tier| {
        listed.iter().any(|file| matches!(file, LedgerFile::Checkpoints(of, _) if *of == tier))
    }));
    let Checked::Sound(sound) = Repair::begin(&our_node).unwrap().check(&check_leaves).unwrap() else {
        panic!("nothing is damaged")
    };
    assert_eq!(sound.newest_note().unwrap(), Some((TreeSize(700), note_of(700))));
    // The installed point is also this node's certified snapshot, so its note is pinned.
    let mut opened = open(&our_node);
    grow(&mut opened, 1_500);
    let kept = sizes(&opened);
    assert!(kept.contains(&721) && !kept.contains(&722), "{kept:?}");
    drop((opened, our_node));
    assert_eq!(findings(ours.path()), []);
}
