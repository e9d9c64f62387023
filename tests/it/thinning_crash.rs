//! Thinning of checkpoint notes, crashed at every disk operation: whatever a kept rule names is there afterwards, and the
//! files are sound.
//!
//! Segments last for few notes and several begin between two sync points, so that a crash may keep any part of any of
//! them; each crash's directory is thinned further, and perhaps crashed again while it is opened.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

use harness::disk::{Fault, SimDisk};
use harness::made_up::{self, MadeUpEntry};
use harness::random::Random;
use muniment_core::{LogIndex, RaftTerm, Suite, TreeSize};
use muniment_store::disk::Disk;
use muniment_store::fsck::fsck;
use muniment_store::ledger::{self, CheckpointAges, EntryPosition, OpenLedger, SyncPointMeta, WorldDump};
use muniment_store::{DataDir, StorageError};

use crate::crash::{Outcome, identity, said};

const SUITE: Suite = Suite::Blake3;
const DATA: &str = "/data";
/// Entries of one leaf, each with a note, one a second.
const ENTRIES: u64 = 36;
/// Entries that follow the crash.
const MORE: u64 = 14;
const AGES: CheckpointAges = CheckpointAges { all_s: 12, minute_s: 3, minutes_s: 18, hour_s: 12 };
/// Where the members change, and where values are derived.
const HANDOVER: u64 = 9;
const DERIVED: u64 = 14;

/// What the script has been told is durable, and what it has asked for.
#[derive(Clone, Copy, Debug, Default)]
struct Known {
    opened: bool,
    /// Size of the newest sync point acknowledged, whose notes are durable.
    synced: u64,
    /// Size of the newest note made.
    made: u64,
}

fn open(disk: &SimDisk) -> Outcome<(DataDir, OpenLedger)> {
    let disk: Arc<dyn Disk> = Arc::new(disk.clone());
    let data = said("open directory", DataDir::open(disk, Path::new(DATA), &identity()))?;
    let opened = said("open ledger", ledger::open(data.disk(), &data.ledger_dir(), data.identity()))?;
    opened.checkpoints.set_ages(AGES);
    Ok((data, opened))
}

fn entry(size: u64) -> MadeUpEntry {
    MadeUpEntry::new(SUITE, u32::try_from(size).expect("few entries"), 1)
}

fn note(size: u64) -> Vec<u8> {
    made_up::note(SUITE, TreeSize(size), u64::from(size >= HANDOVER), 1_000 + size)
}

fn sync_point(opened: &OpenLedger, size: u64, is_derived: bool) -> Result<(), StorageError> {
    let position = EntryPosition { log_index: LogIndex(size), raft_term: RaftTerm(1) };
    let meta = SyncPointMeta { position, membership: Vec::new() };
    let dump = is_derived.then(|| Box::new(|sink: &mut dyn FnMut(&[u8])| sink(b"world")) as WorldDump);
    let job = opened.writer.prepare_sync_point(meta, dump)?;
    let job = if is_derived { job.as_derived_point() } else { job };
    job.run().map(drop)
}

/// Goes on from what is there. Notes come again only for sizes of which there is none: what a node signs once it does not
/// sign again.
fn run_script(opened: &mut OpenLedger, until: u64, known: &mut Known) -> Result<(), StorageError> {
    while opened.writer.size().0 < until {
        let size = opened.writer.size().0 + 1;
        let is_replaying = opened.writer.is_replaying();
        entry(size).append_to(&mut opened.writer)?;
        if is_replaying {
            continue;
        }
        known.made = known.made.max(size);
        opened.checkpoints.append(TreeSize(size), &note(size))?;
        if size == DERIVED || size.is_multiple_of(5) {
            sync_point(opened, size, size == DERIVED)?;
            known.synced = size;
        }
    }
    Ok(())
}

/// Holds the notes that are there against the rule.
fn check_notes(opened: &OpenLedger, known: &Known) -> Outcome<()> {
    let kept: BTreeSet<u64> = opened.checkpoints.sizes().into_iter().map(|size| size.0).collect();
    for size in 1..=known.synced {
        let age_s = known.made - size;
        let is_marked = [1, HANDOVER - 1, HANDOVER, DERIVED].contains(&size);
        if (age_s <= AGES.all_s || is_marked) && !kept.contains(&size) {
            return Err(format!("note {size} is gone, {known:?}: {kept:?}"));
        }
        let span_s = if age_s <= AGES.minutes_s { AGES.minute_s } else { AGES.hour_s };
        let covers = |other: &u64| (1_000 + other) / span_s == (1_000 + size) / span_s;
        // What was made since and lost would have ended the span.
        if !kept.range(size..).any(covers) {
            return Err(format!("nothing of its {span_s} s covers {size}, {known:?}: {kept:?}"));
        }
    }
    for size in kept {
        let (found, bytes) = said("read note", opened.checkpoints.at_or_above(TreeSize(size)))?
            .ok_or_else(|| format!("note {size} is not found"))?;
        if found.0 != size || bytes != note(size) {
            return Err(format!("note {size} has other bytes"));
        }
    }
    Ok(())
}

fn check_sound(disk: &SimDisk, when: &str) -> Outcome<()> {
    let disk: Arc<dyn Disk> = Arc::new(disk.clone());
    said("make a log", made_up::make_log(&disk, Path::new(DATA)))?;
    let report = said("fsck", fsck(&disk, Path::new(DATA), &made_up::check_leaves))?;
    report.findings.first().map_or(Ok(()), |finding| Err(format!("fsck {when}: {finding}")))
}

/// Opens what the crash left, and goes on to the end.
fn recover(disk: &SimDisk, known: &mut Known) -> Outcome<()> {
    if known.opened {
        check_sound(disk, "before opening")?;
    }
    let (data, mut opened) = open(disk)?;
    check_notes(&opened, known)?;
    // The next sync point names what the crash left.
    let next_sync = opened.view.size().0 / 5 * 5 + 5;
    said("go on", run_script(&mut opened, next_sync, known))?;
    drop((data, opened));
    check_sound(disk, "after the next sync point")?;
    let (data, mut opened) = open(disk)?;
    check_notes(&opened, known)?;
    said("go on", run_script(&mut opened, ENTRIES + MORE, known))?;
    said("sync point", sync_point(&opened, ENTRIES + MORE + 1, false))?;
    known.synced = ENTRIES + MORE;
    check_notes(&opened, known)?;
    drop((data, opened));
    check_sound(disk, "at the end")
}

fn crash_and_recover(at: u64, seed: u64) -> Outcome<()> {
    let disk = SimDisk::new();
    disk.inject(Fault::Crash { at });
    let mut known = Known::default();
    if let Ok((_data, mut opened)) = open(&disk) {
        known.opened = true;
        run_script(&mut opened, ENTRIES, &mut known).ok();
    }
    disk.crash();
    let mut random = Random::new(seed ^ at.rotate_left(32));
    disk.restart(random.next());
    if random.chance(30) {
        disk.inject(Fault::Crash { at: disk.operations() + 1 + random.below(60) });
        let outcome = recover(&disk, &mut known);
        if !disk.has_crashed() {
            return outcome;
        }
        disk.restart(random.next());
    }
    recover(&disk, &mut known)
}

#[test]
fn thinning_crashed_anywhere_loses_no_note_that_is_to_be_kept() {
    let whole = SimDisk::new();
    let mut known = Known::default();
    let (data, mut opened) = open(&whole).expect("no fault");
    run_script(&mut opened, ENTRIES, &mut known).expect("no fault");
    check_notes(&opened, &Known { made: known.synced, ..known }).expect("the rule holds");
    let kept = opened.checkpoints.sizes().len();
    assert!(kept < 26, "it is thinned: {kept} notes");
    drop((data, opened));
    for at in 1..=whole.operations() {
        let seed = at % 7;
        assert_eq!(crash_and_recover(at, seed), Ok(()), "operation {at}, seed {seed}");
    }
}
