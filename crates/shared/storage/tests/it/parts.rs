//! The parts of a snapshot together find what a whole check finds, and each reads only its share.

use std::fs;
use std::path::Path;
use std::sync::Arc;

use muniment_core::{RetentionClass, Suite, TreeSize};
use muniment_storage::FileDisk;
use muniment_storage::fsck::Part;
use muniment_storage::ledger::Writer;
use muniment_storage::manifest::Manifest;
use muniment_storage::snapshot_dir::SnapshotDir;

use crate::faulty::FaultyDisk;
use crate::support::{append, batch, batch_of, check_leaves, flip, identity, open, recovery_point};

const SUITE: Suite = Suite::Blake3;

fn part(number: u16, count: u16, stripe_leaves: u64) -> Part {
    Part::new(number, count).unwrap().with_stripes_of(stripe_leaves.try_into().unwrap())
}

fn manifest(writer: &Writer, number: u64, dir: &Path) -> Manifest {
    recovery_point(writer, number, false).unwrap();
    Manifest::describe(&FileDisk, dir).unwrap()
}

#[test]
fn a_round_has_every_leaf_once_although_the_ledger_grows() {
    let mut turn = part(5, 28, 3);
    let mut leaves = Vec::new();
    for night in 0..28 {
        leaves.extend(turn.stripes(TreeSize(200 + 17 * night)).flatten().filter(|leaf| *leaf < 200));
        turn = turn.following();
    }

    leaves.sort_unstable();
    assert_eq!(leaves, Vec::from_iter(0..200));
}

#[test]
fn some_part_finds_a_changed_byte_anywhere() {
    let dir = tempfile::tempdir().unwrap();
    let mut writer = open(dir.path(), SUITE).writer;
    let files = SnapshotDir::new(Arc::new(FileDisk), dir.path(), identity(SUITE));
    let is_sound = |manifest: &Manifest, stripe_leaves| {
        let check = |number| files.check_part(part(number, 3, stripe_leaves), manifest, &check_leaves);
        (1..=3).all(|number| check(number).unwrap().is_sound())
    };

    for number in 1..=14 {
        let rare = batch_of(SUITE, number, 1, |_| (30, RetentionClass::ALL[0]));
        let next = if number % 7 == 4 { rare } else { batch(SUITE, number, number % 5) };
        append(&mut writer, &next).unwrap();

        let grown = manifest(&writer, number, dir.path());
        assert!((1..=6).all(|stripe_leaves| is_sound(&grown, stripe_leaves)), "after batch {number}");
    }

    let whole = Manifest::describe(&FileDisk, dir.path()).unwrap();
    for file in whole.files() {
        let path = dir.path().join(&file.name);
        for offset in (0..fs::read(&path).unwrap().len()).step_by(31) {
            flip(&path, offset);
            assert!(!is_sound(&whole, 5), "{} at {offset}", file.name);
            flip(&path, offset);
        }
    }
}

#[test]
fn neither_a_part_nor_an_extension_reads_the_segments_of_other_leaves() {
    let dir = tempfile::tempdir().unwrap();
    let mut writer = open(dir.path(), SUITE).writer;
    let long = |number| batch_of(SUITE, number, 1, |_| (1 << 20, RetentionClass::Permanent));

    // A segment has 64 of these records.
    for number in 1..=135 {
        append(&mut writer, &long(number)).unwrap();
    }
    let earlier = manifest(&writer, 135, dir.path());
    append(&mut writer, &long(136)).unwrap();
    let later = manifest(&writer, 136, dir.path());

    let disk = FaultyDisk::default();
    let files = SnapshotDir::new(Arc::new(disk.clone()), dir.path(), identity(SUITE));
    let mebibytes_read = || disk.take_read().values().sum::<u64>() >> 20;
    let is_sound = |number| files.check_part(part(number, 200, 1), &later, &check_leaves).unwrap().is_sound();

    assert!(files.check(Some(&earlier), &later, &check_leaves).unwrap().is_sound());
    assert_eq!(mebibytes_read(), 8);

    assert!(is_sound(1));
    assert_eq!(mebibytes_read(), 64);

    // Finding a stripe's first frame reads that segment once more.
    assert!(is_sound(132));
    assert_eq!(mebibytes_read(), 2 * 8);

    // With their neighbours, these end at, cross and begin at the edge of a segment.
    assert!([127, 128, 130].into_iter().all(is_sound));
}
