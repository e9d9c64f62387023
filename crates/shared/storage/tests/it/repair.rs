//! Damaged evidence files are replaced with a peer's copies, but only if these lead to this node's own root.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use muniment_core::{Stub, Suite, TreeSize};
use muniment_storage::fsck::{Finding, check_file, newest_files};
use muniment_storage::ledger::LedgerFile;
use muniment_storage::manifest::{DirectorySource, FileSource as _};
use muniment_storage::repair::{Checked, Repair, VerifiedRepair};
use muniment_storage::{DataDir, FileDisk, StorageError, ledger};
use tempfile::TempDir;

use crate::faulty::FaultyDisk;
use crate::support::{
    Batch, append, batch, check_all, check_leaves, files_below, flip, identity, node, open_ledger,
    recovery_point,
};

const SUITE: Suite = Suite::Blake3;

struct Pair {
    ours: TempDir,
    theirs: TempDir,
    node: DataDir,
    peer: DirectorySource,
}

/// Two nodes with the same ledger.
fn pair() -> Pair {
    pair_of(|_| ())
}

/// Two nodes whose ledgers differ only in the peer's eighth batch, which `change` alters.
fn pair_of(change: impl Fn(&mut Batch)) -> Pair {
    let (ours, theirs) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let open = |dir: &Path, number: u64| {
        let data = node(dir, number);
        let mut opened = open_ledger(&data).unwrap();
        for batch_number in 1..=9 {
            let mut next = batch(SUITE, batch_number, 3);
            if batch_number == 8 && number == 2 {
                change(&mut next);
            }
            append(&mut opened.writer, &next).unwrap();
        }
        opened.checkpoints.append(TreeSize(7), b"own note").unwrap();
        recovery_point(&opened.writer, 9, true).unwrap();
        data
    };
    let node = open(ours.path(), 1);
    let other = open(theirs.path(), 2);
    let peer = DirectorySource::new(other.disk(), &other.ledger_dir());
    Pair { ours, theirs, node, peer }
}

impl Pair {
    fn path(&self, name: &str) -> PathBuf {
        self.ours.path().join("ledger").join(name)
    }

    /// The files that must be identical on both nodes.
    fn names(&self) -> Vec<String> {
        let ledger = self.theirs.path().join("ledger");
        let name = |path: PathBuf| path.strip_prefix(&ledger).unwrap().display().to_string();
        let mut names: Vec<_> = files_below(&ledger).into_iter().map(name).collect();
        names.retain(|name| {
            name.contains('/') && !name.starts_with("world/") && !name.starts_with("checkpoints/")
        });
        names.sort();
        names
    }

    /// Repairs from the peer until a full check passes, at most five times. Returns the directory of the
    /// damaged files.
    fn repair(&self, damage: impl Fn(&mut Vec<u8>)) -> Result<Option<PathBuf>, StorageError> {
        let mut repair = Repair::begin(&self.node)?;
        for _ in 0..5 {
            let findings = match repair.check(&check_leaves)? {
                Checked::Sound(sound) => {
                    let (size, root) = sound.tree_head();
                    if sound.root_at(size)? != root {
                        return Err(StorageError::Refused { what: "another root".to_owned() });
                    }
                    return sound.put_in_place();
                }
                Checked::Damaged(damaged, findings) => {
                    repair = damaged;
                    findings
                }
            };
            for file in repair.needed(&findings)? {
                let mut bytes = self.peer.read(&file.name, 0, file.bytes)?;
                damage(&mut bytes);
                let mut copy = repair.copy(&file)?;
                copy.write(&bytes[usize::try_from(copy.offset()).unwrap()..])?;
                copy.finish()?;
            }
        }
        Err(StorageError::Refused { what: "five attempts".to_owned() })
    }

    /// Repairs the files with known damage, and any others that checking their copies finds damaged. Returns
    /// `None` if that is not enough. `fetched` may alter a copy.
    fn repair_known(
        &self,
        node: &DataDir,
        mut known: Vec<Finding>,
        fetched: impl Fn(&str, &mut Vec<u8>),
    ) -> Result<Option<VerifiedRepair>, StorageError> {
        let mut repair = Repair::begin(node)?;
        loop {
            let suspects = repair.suspects(&known)?;
            if suspects.is_empty() {
                return repair.discard().map(|()| None);
            }
            for file in suspects {
                let mut bytes = self.peer.read(&file.name, 0, file.bytes)?;
                fetched(&file.name, &mut bytes);
                let mut copy = repair.copy(&file)?;
                copy.write(&bytes[usize::try_from(copy.offset()).unwrap()..])?;
                copy.finish()?;
            }
            match repair.check_copies(&known, &check_leaves)? {
                Checked::Sound(sound) => return Ok(Some(sound)),
                Checked::Damaged(damaged, findings) => {
                    repair = damaged;
                    known.extend(findings);
                }
            }
        }
    }

    /// Runs [`Pair::repair_known`] for damage at these files and offsets, without installing the copies.
    fn check_copies(
        &self,
        known: &[(&str, u64)],
        fetched: impl Fn(&str, &mut Vec<u8>),
    ) -> Option<VerifiedRepair> {
        let finding = |(file, offset): &(&str, u64)| Finding {
            file: (*file).to_owned(),
            offset: *offset,
            length: 1,
            what: "known".to_owned(),
        };
        self.repair_known(&self.node, known.iter().map(finding).collect(), fetched).unwrap()
    }

    /// What a member would find at its next start.
    fn found_at_start(&self) -> Vec<Finding> {
        let dir = self.node.ledger_dir();
        match ledger::open(self.node.disk(), &dir, self.node.identity()) {
            Err(error) => vec![Finding::from_error(&dir, &error).expect("a peer has what is missing")],
            Ok(_) => {
                let files = newest_files(&self.node).unwrap();
                files.into_iter().flat_map(|file| check_file(&self.node, file).unwrap()).collect()
            }
        }
    }

    fn ends_sound(self) -> bool {
        let Self { ours, node, .. } = self;
        drop(node);
        check_all(ours.path()).is_sound()
    }
}

#[test]
fn a_flipped_cut_or_lost_evidence_file_is_repaired_and_the_damaged_one_is_kept() {
    let names = pair().names();
    assert!(names.len() > 8, "{names:?}");
    for name in names {
        for what in ["flipped", "cut", "gone"] {
            let pair = pair();
            let path = pair.path(&name);
            let original = fs::read(&path).unwrap();
            match what {
                "flipped" => flip(&path, original.len() / 2),
                "cut" => fs::write(&path, &original[..original.len() - 5]).unwrap(),
                _ => fs::remove_file(&path).unwrap(),
            }
            let damaged = fs::read(&path).ok();
            let kept = pair.repair(|_| ()).unwrap().expect("something was replaced");
            assert_eq!(fs::read(&path).unwrap(), original, "{name} {what}");
            assert_eq!(fs::read(kept.join(&name)).ok(), damaged, "{name} {what}");
            assert!(fs::read_to_string(kept.join("findings.txt")).unwrap().contains(&name), "{name} {what}");
            assert!(pair.ends_sound(), "{name} {what}");
        }
    }
}

/// A batch of the same length as [`batch`] makes for `number`, with different records.
fn other_batch(number: u64) -> Batch {
    let same = batch(SUITE, number, 3);
    let shape = |seed: u64| {
        let position = usize::try_from(seed % 1_000).unwrap();
        (same.records[position].len(), same.classes[position])
    };
    // Another seed gives different bytes of the same length.
    crate::support::batch_of(SUITE, number + 256, 3, shape)
}

#[test]
fn known_damage_needs_only_a_check_of_what_the_copies_change() {
    for name in pair().names() {
        for what in ["flipped", "header", "end", "cut", "gone"] {
            let pair = pair();
            let path = pair.path(&name);
            let original = fs::read(&path).unwrap();
            match what {
                "flipped" => flip(&path, original.len() / 2),
                "header" => flip(&path, 22),
                "end" => flip(&path, original.len() - 1),
                "cut" => fs::write(&path, &original[..original.len() - 5]).unwrap(),
                _ => fs::remove_file(&path).unwrap(),
            }
            let sound = pair.check_copies(&[(&name, 0)], |_, _| ()).expect(&name);
            let kept = sound.put_in_place().unwrap().expect("it was replaced");
            let why = fs::read_to_string(kept.join("findings.txt")).unwrap();
            assert!(why.contains(&name), "{name} {what}");
            assert_eq!(fs::read(&path).unwrap(), original, "{name} {what}");
            assert!(pair.ends_sound(), "{name} {what}");
        }
    }
}

#[test]
fn a_flipped_byte_anywhere_is_repaired_by_what_its_copy_changes() {
    let pair = pair();
    for name in pair.names() {
        let path = pair.path(&name);
        for at in (0..fs::read(&path).unwrap().len()).step_by(29) {
            flip(&path, at);
            let sound = pair.check_copies(&[(&name, 0)], |_, _| ());
            assert!(sound.is_some(), "{name} at {at}");
            flip(&path, at);
        }
    }
}

#[test]
fn damage_in_places_far_apart_is_repaired_at_once() {
    let pair = pair();
    let positions = [
        ("stubs/0000", 64),
        ("tree/02/0000", 170),
        ("records/10y/00000000", 1_300),
        ("admissions/00000000", 50),
    ];
    let original = positions.map(|(name, _)| fs::read(pair.path(name)).unwrap());
    for (name, at) in positions {
        flip(&pair.path(name), usize::try_from(at).unwrap());
    }
    let sound = pair.check_copies(&positions, |_, _| ()).expect("all are known");
    sound.put_in_place().unwrap().expect("they were replaced");
    assert_eq!(positions.map(|(name, _)| fs::read(pair.path(name)).unwrap()), original);
    assert!(pair.ends_sound());
}

#[test]
fn a_copy_with_one_wrong_byte_is_refused_by_what_it_changes() {
    for name in pair().names() {
        let pair = pair();
        let length = fs::read(pair.path(&name)).unwrap().len();
        flip(&pair.path(&name), length / 2);
        for at in (0..length).step_by(37) {
            let sound = pair.check_copies(&[(&name, 0)], |file, bytes| {
                if file == name {
                    bytes[at] ^= 1
                }
            });
            assert!(sound.is_none(), "{name} at {at}");
        }
    }
}

#[test]
fn a_peer_with_another_ledger_whose_files_agree_with_each_other_is_refused() {
    let pair = pair_of(|batch| *batch = other_batch(8));
    let names = pair.names();
    let known: Vec<_> = names.iter().map(|name| (name.as_str(), 0)).collect();
    let mut other = 0;
    for name in &names {
        let theirs = fs::read(pair.theirs.path().join("ledger").join(name)).unwrap();
        let is_other = theirs != fs::read(pair.path(name)).unwrap();
        other += usize::from(is_other);
        flip(&pair.path(name), 20);
        let sound = pair.check_copies(&[(name, 0)], |_, _| ());
        assert!(!is_other || sound.is_none(), "{name}");
        flip(&pair.path(name), 20);
    }
    assert!(other > 8, "{other} of {names:?}");
    for name in &names {
        flip(&pair.path(name), 20);
    }
    assert!(pair.check_copies(&known, |_, _| ()).is_none());
}

#[test]
fn consistent_stubs_and_hashes_that_do_not_match_the_local_root_are_refused() {
    let pair = pair_of(|batch| {
        let mut stub = Stub::decode(&batch.stubs[0]).unwrap();
        stub.accepted_at.0 += 1;
        batch.stubs[0] = stub.encode();
    });
    let mut names = pair.names();
    names.retain(|name| name.starts_with("stubs/") || name.starts_with("tree/"));
    for name in &names {
        flip(&pair.path(name), 20);
    }
    let known: Vec<_> = names.iter().map(|name| (name.as_str(), 0)).collect();
    assert!(pair.check_copies(&known, |_, _| ()).is_none());
}

#[test]
fn a_finding_in_the_counterpart_leads_to_the_damaged_file() {
    let positions =
        [("stubs/0000", "tree/00/0000"), ("tree/00/0000", "stubs/0000"), ("tree/03/0000", "tree/02/0000")];
    for (reported, damaged) in positions {
        let pair = pair();
        flip(&pair.path(damaged), 70);
        let sound = pair.check_copies(&[(reported, 32)], |_, _| ()).expect(damaged);
        let kept = sound.put_in_place().unwrap().expect("it was replaced");
        assert!(kept.join(damaged).exists() && !kept.join(reported).exists(), "{damaged}");
        assert!(pair.ends_sound(), "{damaged}");
    }
}

#[test]
fn damage_found_while_checking_a_copy_is_repaired_too() {
    let pair = pair();
    let damaged = ["stubs/0000", "tree/01/0000", "addresses/0000"];
    let original = damaged.map(|name| fs::read(pair.path(name)).unwrap());
    for name in damaged {
        flip(&pair.path(name), 10);
    }
    let sound = pair.check_copies(&[("stubs/0000", 0)], |_, _| ()).expect("it leads to the others");
    let kept = sound.put_in_place().unwrap().expect("they were replaced");
    let why = fs::read_to_string(kept.join("findings.txt")).unwrap();
    assert!(damaged.iter().all(|name| why.contains(name)), "{why}");
    assert_eq!(damaged.map(|name| fs::read(pair.path(name)).unwrap()), original);
    assert!(pair.ends_sound());
}

#[test]
fn invalid_copies_are_fetched_again() {
    let pair = pair();
    flip(&pair.path("stubs/0000"), 70);
    assert!(pair.check_copies(&[("stubs/0000", 64)], |_, bytes| bytes[3] ^= 1).is_none());
    assert!(pair.check_copies(&[("stubs/0000", 64)], |_, _| ()).is_some());
}

#[test]
fn damage_outside_the_reported_files_needs_a_full_check() {
    let pair = pair();
    // The reported file is not damaged.
    assert!(pair.check_copies(&[("addresses/0000", 0)], |_, _| ()).is_none());
    // A sibling hash on the path to the root is wrong too.
    flip(&pair.path("tree/04/0000"), 3);
    flip(&pair.path("stubs/0000"), 25 * 64);
    assert!(pair.check_copies(&[("stubs/0000", 0)], |_, _| ()).is_none());
    let repair = Repair::begin(&pair.node).unwrap();
    let known = Finding { file: "tree".to_owned(), offset: 0, length: 1, what: String::new() };
    assert_eq!(repair.suspects(&[known]).unwrap(), Vec::new());
    pair.repair(|_| ()).unwrap().expect("both are replaced");
    assert!(pair.ends_sound());
}

#[test]
fn a_copy_that_does_not_match_the_local_root_is_never_put_in_place() {
    for name in pair().names() {
        let pair = pair();
        let path = pair.path(&name);
        flip(&path, 10);
        let damaged = fs::read(&path).unwrap();
        // Every copy has a wrong byte of its own.
        let error = pair.repair(|bytes| bytes[11] ^= 1).unwrap_err();
        assert!(matches!(error, StorageError::Refused { .. }), "{error}");
        assert_eq!(fs::read(&path).unwrap(), damaged, "{name}");
        assert!(!pair.ours.path().join("damaged").exists(), "{name}");
    }
}

#[test]
fn a_sound_directory_is_left_alone_and_so_are_files_that_no_peer_has() {
    let pair = pair();
    assert_eq!(pair.repair(|_| panic!("nothing is fetched")).unwrap(), None);
    flip(&pair.path("checkpoints/00000000"), 50);
    assert_eq!(pair.repair(|_| panic!("nothing is fetched")).unwrap(), None);
}

#[test]
fn a_crash_between_the_two_renames_leaves_a_missing_file_that_is_repaired_again() {
    let pair = pair();
    let path = pair.path("stubs/0000");
    let original = fs::read(&path).unwrap();
    fs::create_dir_all(pair.ours.path().join("damaged/0001/stubs")).unwrap();
    fs::rename(&path, pair.ours.path().join("damaged/0001/stubs/0000")).unwrap();
    let error = open_ledger(&pair.node).unwrap_err();
    assert!(matches!(error, StorageError::Corrupt { .. }), "{error}");
    let closed =
        ledger::open_closed(pair.node.disk(), &pair.node.ledger_dir(), pair.node.identity()).unwrap();
    assert_eq!((closed.view.size(), closed.point.size), (TreeSize(0), TreeSize(27)));
    let kept = pair.repair(|_| ()).unwrap().expect("it was replaced");
    assert!(kept.ends_with("damaged/0002"));
    assert_eq!(fs::read(&path).unwrap(), original);
}

#[test]
fn a_crash_at_any_point_of_a_repair_leaves_files_that_the_next_start_repairs() {
    let damaged = ["admissions/00000000", "stubs/0000", "tree/02/0000"];
    let mut changes = 0;
    loop {
        let pair = pair();
        let original = damaged.map(|name| fs::read(pair.path(name)).unwrap());
        for name in damaged {
            flip(&pair.path(name), 70);
        }
        let known = pair.found_at_start();
        let disk = FaultyDisk::default();
        disk.set_available(u64::MAX);
        disk.stop_after(changes);
        let node = pair.node.with_disk(Arc::new(disk.clone()));
        let repaired = pair.repair_known(&node, known, |_, _| ());
        let is_done = repaired.and_then(|sound| sound.expect("the copies hold").put_in_place()).is_ok();
        assert_eq!(disk.committed_unflushed(), BTreeSet::new(), "a power cut would take bytes");
        drop(node);
        loop {
            let found = pair.found_at_start();
            if found.is_empty() {
                break;
            }
            assert!(!is_done, "{found:?}");
            let sound = pair.repair_known(&pair.node, found, |_, _| ()).unwrap().expect("the copies hold");
            sound.put_in_place().unwrap().expect("something was replaced");
        }
        assert_eq!(
            damaged.map(|name| fs::read(pair.path(name)).unwrap()),
            original,
            "after {changes} changes"
        );
        assert!(pair.ends_sound(), "after {changes} changes");
        if is_done {
            break;
        }
        changes += 1;
    }
    assert!(changes > 20, "{changes} changes are fewer than a repair makes");
}

/// After a kill with the last copy in place, nothing is damaged, so no later repair would remove the others.
#[test]
fn a_crash_at_the_end_of_a_repair_leaves_copies_behind_only_for_the_next_one() {
    let mut kept = 0;
    for changes in 0.. {
        let pair = pair();
        flip(&pair.path("stubs/0000"), 70);
        let disk = FaultyDisk::default();
        disk.set_available(u64::MAX);
        let node = pair.node.with_disk(Arc::new(disk.clone()));
        let sound =
            pair.repair_known(&node, pair.found_at_start(), |_, _| ()).unwrap().expect("the copies hold");
        disk.stop_after(changes);
        let is_done = sound.put_in_place().is_ok();
        let (is_repaired, identity) = (pair.found_at_start().is_empty(), node.identity().clone());
        let is_missing = !pair.path("stubs/0000").exists();
        drop((node, pair.node));
        DataDir::open(Arc::new(FileDisk), pair.ours.path(), &identity).unwrap();
        let names = fs::read_dir(pair.ours.path()).unwrap().map(|entry| entry.unwrap().file_name());
        let left: Vec<_> = names.filter(|name| name.to_str().unwrap().starts_with("ledger.")).collect();
        assert!(!is_repaired || left.is_empty(), "{left:?} after {changes} changes");
        if is_missing {
            assert!(pair.ours.path().join("ledger.repair/stubs/0000").exists(), "after {changes} changes");
            kept += 1;
        }
        if is_done {
            return assert!(is_repaired && kept > 0, "no crash fell between the two renames");
        }
    }
}

#[test]
fn checking_the_newest_files_finds_a_flipped_byte_in_any_of_them() {
    let pair = pair();
    let check = || -> Vec<String> {
        let files = newest_files(&pair.node).unwrap();
        let findings = files.into_iter().flat_map(|file| check_file(&pair.node, file).unwrap());
        findings.map(|finding| finding.file).collect()
    };
    assert_eq!(check(), Vec::<String>::new());
    for name in pair.names() {
        let path = pair.path(&name);
        let length = fs::read(&path).unwrap().len();
        for at in [0, length / 2, length - 1] {
            flip(&path, at);
            assert!(check().contains(&name), "{name} at {at}: {:?}", check());
            flip(&path, at);
        }
    }
}

#[test]
fn what_a_read_finds_damaged_is_not_read_again_before_it_is_repaired() {
    let pair = pair();
    let opened = open_ledger(&pair.node).unwrap();
    let view = opened.view;
    let leaf = muniment_core::LeafIndex(5);
    assert!(view.stub(leaf).is_ok() && !view.is_damaged());
    flip(&pair.path("stubs/0000"), 5 * 64);
    assert!(matches!(view.stub(leaf), Err(StorageError::Corrupt { .. })));
    assert!(view.is_damaged());
    assert_eq!(view.damage()[0].file, "stubs/0000");
    flip(&pair.path("stubs/0000"), 5 * 64);
    assert!(matches!(view.stub(leaf), Err(StorageError::Corrupt { .. })), "it takes a repair");
    assert!(view.stub(muniment_core::LeafIndex(6)).is_ok(), "the others are served");
    assert!(view.check_undamaged("stubs/0000", 0, 1000).is_err());
    assert!(view.check_undamaged("stubs/0000", 6 * 64, 1000).is_ok());
}

/// Records of 11 MiB: six of them, each an admission of its own, fill a segment.
fn append_segments(writer: &mut ledger::Writer, numbers: std::ops::RangeInclusive<u64>) {
    for number in numbers {
        let long = |_| (11 << 20, muniment_core::RetentionClass::Permanent);
        append(writer, &crate::support::batch_of(SUITE, number, 1, long)).unwrap();
    }
}

/// Flips a byte in the second record segment and repairs it. Returns the bytes read from each file, by name.
fn read_for_repair(dir: &Path, disk: &FaultyDisk) -> BTreeMap<String, u64> {
    let node = DataDir::open(Arc::new(disk.clone()), dir, &identity(SUITE)).unwrap();
    let name = "records/permanent/00000001";
    let path = node.ledger_dir().join(name);
    let original = fs::read(&path).unwrap();
    flip(&path, original.len() / 2);
    let known = check_file(&node, LedgerFile::parse(name).unwrap()).unwrap();
    assert_eq!(known.len(), 1, "{known:?}");
    disk.take_read();
    let mut repair = Repair::begin(&node).unwrap();
    for file in repair.suspects(&known).unwrap() {
        assert_eq!(file.name, name);
        let mut copy = repair.copy(&file).unwrap();
        copy.write(&original).unwrap();
        copy.finish().unwrap();
    }
    let checked = repair.check_copies(&known, &check_leaves).unwrap();
    let Checked::Sound(sound) = checked else { panic!("{checked:?}") };
    sound.put_in_place().unwrap().expect("it was replaced");
    assert_eq!(fs::read(&path).unwrap(), original);
    let name = |path: PathBuf| path.strip_prefix(dir).unwrap().to_str().unwrap().to_owned();
    disk.take_read().into_iter().map(|(path, bytes)| (name(path), bytes)).collect()
}

#[test]
fn what_a_repair_reads_does_not_grow_with_the_ledger() {
    let (dir, disk) = (tempfile::tempdir().unwrap(), FaultyDisk::default());
    disk.set_available(u64::MAX);
    let grow = |numbers: std::ops::RangeInclusive<u64>| {
        let data = DataDir::open(Arc::new(disk.clone()), dir.path(), &identity(SUITE)).unwrap();
        let mut opened = open_ledger(&data).unwrap();
        let last = *numbers.end();
        append_segments(&mut opened.writer, numbers);
        recovery_point(&opened.writer, last, true).unwrap();
    };
    grow(1..=19);
    let small = read_for_repair(dir.path(), &disk);
    grow(20..=40);
    let large = read_for_repair(dir.path(), &disk);
    let records = |read: &BTreeMap<String, u64>| -> BTreeMap<String, u64> {
        read.clone().into_iter().filter(|(name, _)| name.contains("records")).collect()
    };
    assert_eq!(records(&large), records(&small));
    assert!(!small.contains_key("ledger/records/permanent/00000003"), "{small:?}");
    let others =
        |read: &BTreeMap<String, u64>| read.values().sum::<u64>() - records(read).values().sum::<u64>();
    assert!(others(&large) < 100_000, "{large:?}");
}
