//! `fsck` finds damage in the evidence files and reports its file and offset.

use std::fs;
use std::path::Path;
use std::sync::Arc;

use muniment_core::admission::{GroupRoots, KeptAdmission};
use muniment_core::{Suite, TreeSize};
use muniment_storage::disk::Disk;
use muniment_storage::fsck::{Finding, Report, fsck};
use muniment_storage::raft_log::{self, Frame, Options};
use muniment_storage::{FileDisk, OpenError};

use crate::support::{
    append, batch, check_all, check_leaves, data_dir, files_below, open_ledger, purged, recovery_point,
};

const SUITE: Suite = Suite::Blake3;

fn check(dir: &Path) -> Report {
    try_check(dir).unwrap()
}

fn try_check(dir: &Path) -> Result<Report, OpenError> {
    let disk: Arc<dyn Disk> = Arc::new(FileDisk);
    fsck(&disk, dir, &check_leaves)
}

/// A data directory with 23 batches, and a 24th beyond the recovery point if `unsynced`.
fn filled_dir(unsynced: bool) -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    let data = data_dir(dir.path());
    let (mut log, ..) = raft_log::open(
        data.disk(),
        &data.raft_dir(),
        Options { segment_bytes: 1 << 20, ..Options::default() },
    )
    .unwrap();
    log.write_group(&[Frame::Vote(b"vote"), purged(23)]).unwrap();
    log.sync().unwrap();
    let mut opened = open_ledger(&data).unwrap();
    for number in 1..=23 {
        append(&mut opened.writer, &batch(SUITE, number, number % 5)).unwrap();
        opened.checkpoints.append(TreeSize(number), b"note").unwrap();
    }
    recovery_point(&opened.writer, 23, true).unwrap();
    if unsynced {
        append(&mut opened.writer, &batch(SUITE, 24, 4)).unwrap();
    }
    dir
}

/// Flips bits of one byte, checks, and puts the byte back.
fn findings_of_flip(data: &Path, file: &Path, at: usize, mask: u8) -> Vec<Finding> {
    let mut bytes = fs::read(file).unwrap();
    bytes[at] ^= mask;
    fs::write(file, &bytes).unwrap();
    let findings = check(data).findings;
    bytes[at] ^= mask;
    fs::write(file, &bytes).unwrap();
    findings
}

#[test]
fn a_sound_directory_is_sound_and_bytes_beyond_the_recovery_point_are_no_damage() {
    let dir = filled_dir(true);
    let report = check(dir.path());
    assert_eq!(report.findings, []);
    assert!(report.notes.iter().any(|note| note.contains("beyond the recovery point")), "{:?}", report.notes);
    let leaves: u64 = (1..=23).map(|number| number % 5).sum();
    assert_eq!((report.counts.leaves, report.counts.admissions), (leaves, 19));
    assert_eq!((report.counts.checkpoints, report.counts.log_frames), (23, 5));
}

#[test]
#[expect(clippy::print_stdout, reason = "a random test prints its seed")]
fn any_byte_changed_in_an_evidence_file_is_found_in_its_file_and_row() {
    let dir = filled_dir(false);
    let ledger = dir.path().join("ledger");
    let mut seed: u64 = 0x5eed_0001;
    println!("seed {seed:#x}");
    let mut random = || {
        // xorshift64*
        seed ^= seed >> 12;
        seed ^= seed << 25;
        seed ^= seed >> 27;
        usize::try_from(seed.wrapping_mul(0x2545_f491_4f6c_dd1d) >> 33).unwrap()
    };
    let mut flips = 0;
    for path in files_below(&ledger) {
        let file = path.strip_prefix(dir.path()).unwrap().display().to_string();
        let length = fs::read(&path).unwrap().len();
        let whole = file.contains("CURRENT") || file.contains("/world/");
        for turn in 0..40 {
            // Both ends of each file, and many places between.
            let at = if turn == 0 {
                0
            } else if turn == 1 {
                length - 1
            } else {
                random() % length
            };
            let mask = 1 << (random() % 8);
            let findings = findings_of_flip(dir.path(), &path, at, mask);
            let at_u64 = at as u64;
            let is_located = findings.iter().any(|finding| {
                let Finding { offset, length, .. } = finding;
                // Length 0 means that no next frame was found, so the extent is unknown.
                let end = if *length == 0 { u64::MAX } else { offset + length };
                finding.file == file && (whole || (*offset..end).contains(&at_u64))
            });
            assert!(is_located, "byte {at} of {file}, mask {mask:#04x}: {findings:#?}");
            let elsewhere = findings.iter().find(|finding| finding.file != file);
            assert_eq!(elsewhere, None, "byte {at} of {file}, mask {mask:#04x}: {findings:#?}");
            flips += 1;
        }
    }
    println!("{flips} of {flips} flips found");
}

/// A row with a valid checksum can be wrong. The secondary index and receipts' paths rely on its digest.
#[test]
fn an_address_row_with_the_digest_of_another_record_is_found() {
    let dir = tempfile::tempdir().unwrap();
    let data = data_dir(dir.path());
    let mut opened = open_ledger(&data).unwrap();
    let mut wrong = batch(SUITE, 1, 4);
    wrong.digests.swap(1, 2);
    append(&mut opened.writer, &wrong).unwrap();
    recovery_point(&opened.writer, 1, true).unwrap();
    drop((opened, data));
    let findings = check_all(dir.path()).findings;
    // Two adjacent rows are merged into one finding.
    let [Finding { file, offset: 64, length: 128, .. }] = &findings[..] else { panic!("{findings:?}") };
    assert_eq!(file, "ledger/addresses/0000");
}

/// Receipts' paths are built from the group roots, and the frame's checksum does not tie them to the records.
#[test]
fn an_admission_with_the_group_roots_of_other_records_is_found() {
    let dir = tempfile::tempdir().unwrap();
    let data = data_dir(dir.path());
    let mut opened = open_ledger(&data).unwrap();
    for (number, is_wrong) in [(1, false), (2, true)] {
        let mut batch = batch(SUITE, number, 40);
        if let KeptAdmission::Admission { groups, .. } = &mut batch.kept
            && is_wrong
        {
            *groups = GroupRoots::over(SUITE, batch.digests.iter().rev().copied());
        }
        append(&mut opened.writer, &batch).unwrap();
    }
    recovery_point(&opened.writer, 1, true).unwrap();
    drop((opened, data));
    let findings = check_all(dir.path()).findings;
    let [Finding { file, what, .. }] = &findings[..] else { panic!("{findings:?}") };
    assert_eq!(file, "ledger/admissions/00000000");
    assert_eq!(what, "the roots of its groups do not match its records");
}

#[test]
fn removed_swapped_and_cut_files_are_found() {
    let dir = filled_dir(false);
    for name in ["stubs/0000", "records/3y/00000000", "admissions/00000000", "addresses/0000", "tree/01/0000"]
    {
        let path = dir.path().join("ledger").join(name);
        let bytes = fs::read(&path).unwrap();
        for damaged in
            [None, Some(Vec::new()), Some(bytes[..bytes.len() - 3].to_vec()), Some(vec![0; bytes.len()])]
        {
            let is_removed = damaged.is_none();
            match damaged {
                None => fs::remove_file(&path).unwrap(),
                Some(damaged) => fs::write(&path, damaged).unwrap(),
            }
            let findings = check(dir.path()).findings;
            let of_file = findings.iter().filter(|finding| finding.file.ends_with(name));
            let messages: Vec<&str> = of_file.map(|finding| finding.what.as_str()).collect();
            assert!(!messages.is_empty(), "{name}: {findings:?}");
            assert_eq!(messages == ["it is missing"], is_removed, "{name}: {findings:?}");
            fs::write(&path, &bytes).unwrap();
        }
    }
    assert!(check(dir.path()).is_sound());
}

#[test]
fn a_directory_in_use_is_not_checked() {
    let dir = filled_dir(false);
    let _open = data_dir(dir.path());
    assert!(matches!(try_check(dir.path()), Err(OpenError::Locked { .. })));
}

/// The remaining log is valid in itself, and nothing in it shows that there was more.
#[test]
fn a_log_that_lost_its_end_is_found() {
    let dir = filled_dir(false);
    let path = dir.path().join("raft/0000000000000001.log");
    let mut log = fs::read(&path).unwrap();
    log[32..].fill(0);
    fs::write(&path, log).unwrap();
    let findings = check(dir.path()).findings;
    assert!(matches!(&findings[..], [found] if found.file == "raft/0000000000000001.log"), "{findings:?}");
    assert!(findings[0].what.starts_with("the log is truncated: its last entry is none"), "{findings:?}");
    fs::remove_dir_all(dir.path().join("raft")).unwrap();
    assert!(!check(dir.path()).is_sound(), "it is gone");
}

/// An empty or outdated ledger is valid in itself, so only the log reveals the gap.
#[test]
fn evidence_files_that_end_before_the_log_begins_are_found() {
    let dir = filled_dir(false);
    fs::remove_dir_all(dir.path().join("ledger")).unwrap();
    let data = data_dir(dir.path());
    drop(open_ledger(&data).unwrap());
    drop(data);
    let findings = check(dir.path()).findings;
    assert!(matches!(&findings[..], [found] if found.file == "ledger/CURRENT"), "{findings:?}");
    assert!(findings[0].what.ends_with("and the log starts after 23"), "{findings:?}");
}
