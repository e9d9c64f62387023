//! Crashes the thinning of checkpoint notes at every disk operation. Afterwards, every note that the rule
//! keeps must exist, and the files must be valid.
//!
//! Each segment holds few notes, and several start between two recovery points, so a crash may keep any part
//! of any of them. After each crash the directory is thinned further, and may crash again while it is opened.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

use harness::disk::{Fault, SimDisk};
use harness::random::Random;
use harness::synthetic::{self, SyntheticEntry};
use muniment_core::{LogIndex, RaftTerm, Suite, TreeSize};
use muniment_storage::disk::Disk;
use muniment_storage::fsck::fsck;
use muniment_storage::ledger::{self, CheckpointAges, EntryPosition, OpenLedger, RecoveryPointMeta};
use muniment_storage::{DataDir, StorageError};

use crate::crash::{Outcome, context, identity};

const SUITE: Suite = Suite::Blake3;
const DATA: &str = "/data";
/// Entries of one leaf, each with a note, one a second.
const ENTRIES: u64 = 36;
/// Entries that follow the crash.
const MORE: u64 = 14;
const AGES: CheckpointAges = CheckpointAges { all_s: 12, minute_s: 3, minutes_s: 18, hour_s: 12 };
/// The sizes at which the members change, and at which a snapshot is certified.
const HANDOVER: u64 = 9;
const SNAPSHOT: u64 = 14;

/// What the script has written, and what the store has acknowledged as durable.
#[derive(Clone, Copy, Debug, Default)]
struct Progress {
    opened: bool,
    /// Size of the newest acknowledged recovery point, whose notes are durable.
    synced: u64,
    /// Size of the newest note made.
    made: u64,
}

fn open(disk: &SimDisk) -> Outcome<(DataDir, OpenLedger)> {
    let disk: Arc<dyn Disk> = Arc::new(disk.clone());
    let data = context("open directory", DataDir::open(disk, Path::new(DATA), &identity()))?;
    let opened = context("open ledger", ledger::open(data.disk(), &data.ledger_dir(), data.identity()))?;
    opened.checkpoints.set_ages(AGES);
    Ok((data, opened))
}

fn entry(size: u64) -> SyntheticEntry {
    SyntheticEntry::new(SUITE, u32::try_from(size).expect("few entries"), 1)
}

fn note(size: u64) -> Vec<u8> {
    synthetic::note(SUITE, TreeSize(size), u64::from(size >= HANDOVER), 1_000 + size)
}

fn recovery_point(opened: &OpenLedger, size: u64, is_snapshot: bool) -> Result<(), StorageError> {
    let position = EntryPosition { log_index: LogIndex(size), raft_term: RaftTerm(1) };
    let meta = RecoveryPointMeta { position, membership: Vec::new() };
    let mut job = opened.writer.prepare_recovery_point(meta, None)?;
    let snapshot = is_snapshot.then(|| job.snapshot());
    job.run()?;
    let Some(snapshot) = snapshot else { return Ok(()) };
    let mut writer = snapshot.begin(0)?;
    writer.write(b"world")?;
    writer.keep_pending()
}

/// Continues from the current size. Replayed entries get no new note, as a node never signs a size twice.
fn run_script(opened: &mut OpenLedger, until: u64, progress: &mut Progress) -> Result<(), StorageError> {
    while opened.writer.size().0 < until {
        let size = opened.writer.size().0 + 1;
        let is_replaying = opened.writer.is_replaying();
        entry(size).append_to(&mut opened.writer)?;
        if is_replaying {
            continue;
        }
        progress.made = progress.made.max(size);
        opened.checkpoints.append(TreeSize(size), &note(size))?;
        if size == SNAPSHOT || size.is_multiple_of(5) {
            recovery_point(opened, size, size == SNAPSHOT)?;
            progress.synced = size;
        }
    }
    Ok(())
}

/// Checks the stored notes against the thinning rule.
fn check_notes(opened: &OpenLedger, progress: &Progress) -> Outcome<()> {
    let kept: BTreeSet<u64> = opened.checkpoints.sizes().into_iter().map(|size| size.0).collect();
    for size in 1..=progress.synced {
        let age_s = progress.made - size;
        let is_marked = [1, HANDOVER - 1, HANDOVER, SNAPSHOT].contains(&size);
        if (age_s <= AGES.all_s || is_marked) && !kept.contains(&size) {
            return Err(format!("note {size} is gone, {progress:?}: {kept:?}"));
        }
        let span_s = if age_s <= AGES.minutes_s { AGES.minute_s } else { AGES.hour_s };
        let covers = |other: &u64| (1_000 + other) / span_s == (1_000 + size) / span_s;
        // Any note from this size on in the same span will do: the crash may have lost the span's last.
        if !kept.range(size..).any(covers) {
            return Err(format!("nothing of its {span_s} s covers {size}, {progress:?}: {kept:?}"));
        }
    }
    for size in kept {
        let (found, bytes) = context("read note", opened.checkpoints.at_or_above(TreeSize(size)))?
            .ok_or_else(|| format!("note {size} is not found"))?;
        if found.0 != size || bytes != note(size) {
            return Err(format!("note {size} has other bytes"));
        }
    }
    Ok(())
}

fn check_sound(disk: &SimDisk, when: &str) -> Outcome<()> {
    let disk: Arc<dyn Disk> = Arc::new(disk.clone());
    context("make a log", synthetic::make_log(&disk, Path::new(DATA)))?;
    let report = context("fsck", fsck(&disk, Path::new(DATA), &synthetic::check_leaves))?;
    report.findings.first().map_or(Ok(()), |finding| Err(format!("fsck {when}: {finding}")))
}

/// Opens what the crash left, and goes on to the end.
fn recover(disk: &SimDisk, progress: &mut Progress) -> Outcome<()> {
    if progress.opened {
        check_sound(disk, "before opening")?;
    }
    let (data, mut opened) = open(disk)?;
    check_notes(&opened, progress)?;
    // The next recovery point covers whatever the crash left.
    let next_sync = opened.view.size().0 / 5 * 5 + 5;
    context("go on", run_script(&mut opened, next_sync, progress))?;
    drop((data, opened));
    check_sound(disk, "after the next sync point")?;
    let (data, mut opened) = open(disk)?;
    check_notes(&opened, progress)?;
    context("go on", run_script(&mut opened, ENTRIES + MORE, progress))?;
    context("sync point", recovery_point(&opened, ENTRIES + MORE + 1, false))?;
    progress.synced = ENTRIES + MORE;
    check_notes(&opened, progress)?;
    drop((data, opened));
    check_sound(disk, "at the end")
}

fn crash_and_recover(at: u64, seed: u64) -> Outcome<()> {
    let disk = SimDisk::new();
    disk.inject(Fault::Crash { at });
    let mut progress = Progress::default();
    if let Ok((_data, mut opened)) = open(&disk) {
        progress.opened = true;
        run_script(&mut opened, ENTRIES, &mut progress).ok();
    }
    disk.crash();
    let mut random = Random::new(seed ^ at.rotate_left(32));
    disk.restart(random.next());
    if random.chance(30) {
        disk.inject(Fault::Crash { at: disk.operations() + 1 + random.below(60) });
        let outcome = recover(&disk, &mut progress);
        if !disk.has_crashed() {
            return outcome;
        }
        disk.restart(random.next());
    }
    recover(&disk, &mut progress)
}

#[test]
fn thinning_crashed_anywhere_loses_no_note_that_is_to_be_kept() {
    let whole = SimDisk::new();
    let mut progress = Progress::default();
    let (data, mut opened) = open(&whole).expect("no fault");
    run_script(&mut opened, ENTRIES, &mut progress).expect("no fault");
    check_notes(&opened, &Progress { made: progress.synced, ..progress }).expect("the rule holds");
    let kept = opened.checkpoints.sizes().len();
    assert!(kept < 26, "it is thinned: {kept} notes");
    drop((data, opened));
    for at in 1..=whole.operations() {
        let seed = at % 7;
        assert_eq!(crash_and_recover(at, seed), Ok(()), "operation {at}, seed {seed}");
    }
}
