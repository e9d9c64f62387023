//! Crashes a scripted node's disk at every operation, and checks that nothing acknowledged is lost.
//!
//! The script uses the store as a node does: groups of entries, votes and signing intents, truncated and
//! purged entries, evidence appended entry by entry, checkpoints, and recovery points with and without a
//! state dump. After the crash the directory is checked, opened, replayed from the node's own log, and
//! compared with what was acknowledged.

use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::Arc;

use harness::disk::{Fault, Lie, Operation, SimDisk};
use harness::random::Random;
use harness::synthetic::{self, ORIGIN, SyntheticEntry};
use muniment_core::{
    BureauNumber, Hash, LeafIndex, LedgerId, LogIndex, NodeId, RaftTerm, Suite, Tree, TreeSize, tree,
};
use muniment_storage::disk::Disk;
use muniment_storage::fsck::fsck;
use muniment_storage::ledger::{self, EntryPosition, OpenLedger, RecoveryPointMeta, StateDump};
use muniment_storage::raft_log::{self, Frame, Intent, LogReader, LogWriter, Options, Purged};
use muniment_storage::{DataDir, Identity, StorageError};

const SUITE: Suite = Suite::Blake3;
const DATA: &str = "/data";
const ENTRIES: u32 = 28;
/// Small, so that the log rolls and recycles.
const OPTIONS: Options = Options { segment_bytes: 20 * 1024, spare_segments: 1, keep_free_bytes: 0 };

pub(crate) fn identity() -> Identity {
    Identity {
        ledger_id: LedgerId([4; 32]),
        origin: ORIGIN.to_owned(),
        suite: SUITE,
        bureau: BureauNumber(1),
        node_id: NodeId(1),
        incarnation: 3,
    }
}

/// What the script has written, and what the store has acknowledged as durable.
#[derive(Clone, Debug, Default)]
struct Progress {
    /// Whether the directory was opened once.
    opened: bool,
    /// Entries acknowledged: all from 1 to this.
    entries: u32,
    /// The newest acknowledged vote, and the newest written one.
    vote: (u32, u32),
    /// The sizes of the newest acknowledged intent, and of the newest written one.
    intent: (u64, u64),
    /// Size of the newest acknowledged recovery point.
    synced: u64,
}

/// A result whose error describes an unexpected failure or lost data.
pub(crate) type Outcome<T> = Result<T, String>;

/// Prefixes an error with the name of the failed step.
pub(crate) fn context<T, E: std::fmt::Display>(what: &str, result: Result<T, E>) -> Outcome<T> {
    result.map_err(|error| format!("{what}: {error}"))
}

struct Node {
    _data: DataDir,
    log: LogWriter,
    reader: LogReader,
    ledger: OpenLedger,
}

fn open(disk: &SimDisk) -> Outcome<Node> {
    let disk: Arc<dyn Disk> = Arc::new(disk.clone());
    let data = context("open directory", DataDir::open(disk, Path::new(DATA), &identity()))?;
    let (log, reader, _) = context("open log", raft_log::open(data.disk(), &data.raft_dir(), OPTIONS))?;
    let ledger = context("open ledger", ledger::open(data.disk(), &data.ledger_dir(), data.identity()))?;
    Ok(Node { _data: data, log, reader, ledger })
}

fn entries() -> Vec<SyntheticEntry> {
    // From 1 on, as in the log; entry 0 is never used. Some are large, so that segments fill.
    (0..=ENTRIES).map(|number| SyntheticEntry::new(SUITE, number, 1 + number * 7 % 60)).collect()
}

fn position(entry: u32) -> EntryPosition {
    EntryPosition { log_index: LogIndex(u64::from(entry)), raft_term: RaftTerm(1) }
}

fn leaves_after(entries: &[SyntheticEntry], entry: u32) -> u64 {
    entries[1..=entry as usize].iter().map(|entry| entry.leaves() as u64).sum()
}

fn log_entry(entries: &[SyntheticEntry], entry: u32) -> Frame<'_> {
    let EntryPosition { log_index: index, raft_term } = position(entry);
    Frame::Entry { index, raft_term, bytes: &entries[entry as usize].bytes }
}

/// Logs one entry with a vote and an intent, syncs the log, and applies the entry.
fn step(
    node: &mut Node,
    entries: &[SyntheticEntry],
    entry: u32,
    progress: &mut Progress,
) -> Result<(), StorageError> {
    if entry.is_multiple_of(5) {
        // Simulate a deposed leader's entry: written, never acknowledged, then truncated.
        let lost = [b"lost".as_slice(), &entry.to_be_bytes()].concat();
        let index = LogIndex(u64::from(entry));
        node.log.write_group(&[Frame::Entry { index, raft_term: RaftTerm(0), bytes: &lost }])?;
        let last_kept = Some(LogIndex(u64::from(entry) - 1));
        node.log.write_group(&[Frame::TruncateAfter { last_kept }, Frame::Committed(b"hint")])?;
    }
    let vote = entry.to_be_bytes();
    let size = leaves_after(entries, entry);
    let intent = Intent { size: TreeSize(size), time_s: u64::from(entry), body_digest: Hash([1; 32]) };
    progress.vote.1 = entry;
    progress.intent.1 = size;
    node.log.write_group(&[Frame::Vote(&vote), log_entry(entries, entry)])?;
    node.log.write_group(&[Frame::Intent(intent)])?;
    node.log.sync()?;
    progress.entries = entry;
    progress.vote.0 = entry;
    progress.intent.0 = size;
    entries[entry as usize].append_to(&mut node.ledger.writer)?;
    node.ledger.checkpoints.append(TreeSize(size), b"a note")?;
    if entry.is_multiple_of(4) {
        let dump = entry.is_multiple_of(8).then(|| state(entry));
        let meta = RecoveryPointMeta { position: position(entry), membership: b"three".to_vec() };
        node.ledger.writer.prepare_recovery_point(meta, dump)?.run()?;
        progress.synced = size;
    }
    if entry.is_multiple_of(8) {
        let upto = LogIndex(u64::from(entry));
        node.log.write_group(&[Frame::Purge { upto, log_id: b"an id" }])?;
        node.log.sync()?;
    }
    Ok(())
}

fn state(entry: u32) -> StateDump {
    Box::new(move |sink| sink(&entry.to_be_bytes().repeat(300)))
}

/// Runs the script until it ends or the disk stops it.
fn run_script(disk: &SimDisk, entries: &[SyntheticEntry]) -> Progress {
    let mut progress = Progress::default();
    let Ok(mut node) = open(disk) else { return progress };
    progress.opened = true;
    for entry in 1..=ENTRIES {
        if step(&mut node, entries, entry, &mut progress).is_err() {
            break;
        }
    }
    progress
}

/// Opens what the crash left, and compares it with what was acknowledged.
fn recover(disk: &SimDisk, entries: &[SyntheticEntry], progress: &Progress) -> Outcome<()> {
    if progress.opened {
        check_sound(disk, "before opening")?;
    }
    let mut node = open(disk)?;
    check_log(&node.reader, entries, progress)?;
    let start = match &node.ledger.state {
        None => 0,
        Some(state) => {
            u32::try_from(state.reference.position.log_index.0).map_err(|error| error.to_string())?
        }
    };
    if node.ledger.view.size().0 < progress.synced {
        return Err(format!("sync point {} lost: {} is there", progress.synced, node.ledger.view.size()));
    }
    let last = node.reader.last_index().map_or(start, |last| u32::try_from(last.0).unwrap_or(0));
    let range = LogIndex(u64::from(start) + 1)..LogIndex(u64::from(last) + 1);
    let logged = context("read log", node.reader.read(range, u64::MAX))?;
    if logged.len() != (last - start) as usize {
        return Err(format!("{} of entries {}..={last} are in the log", logged.len(), start + 1));
    }
    let mut applied = start;
    for stored in &logged {
        // An unacknowledged entry may be the deposed leader's, which the next leader would truncate.
        if stored.raft_term == RaftTerm(0) {
            break;
        }
        applied = u32::try_from(stored.index.0).map_err(|error| error.to_string())?;
        context("replay", entries[applied as usize].append_to(&mut node.ledger.writer))?;
    }
    check_evidence(&node, entries, applied)?;
    if applied > 0 {
        let meta = RecoveryPointMeta { position: position(applied), membership: Vec::new() };
        context(
            "sync point",
            node.ledger.writer.prepare_recovery_point(meta, None).and_then(|job| job.run()),
        )?;
    }
    drop(node);
    check_sound(disk, "after replay")
}

fn check_sound(disk: &SimDisk, when: &str) -> Outcome<()> {
    let disk: Arc<dyn Disk> = Arc::new(disk.clone());
    let report = context("fsck", fsck(&disk, Path::new(DATA), &synthetic::check_leaves))?;
    match report.findings.first() {
        None => Ok(()),
        Some(finding) => Err(format!("fsck {when}: {finding}")),
    }
}

fn check_log(reader: &LogReader, entries: &[SyntheticEntry], progress: &Progress) -> Outcome<()> {
    let purged = reader.purged().map_or(0, |Purged { upto, .. }| upto.0);
    let range = LogIndex(purged + 1)..LogIndex(u64::from(progress.entries) + 1);
    let found = context("read log", reader.read(range, u64::MAX))?;
    let expected = u64::from(progress.entries).saturating_sub(purged);
    if found.len() as u64 != expected {
        return Err(format!("{} of {expected} acknowledged entries are in the log", found.len()));
    }
    for stored in found {
        let index = usize::try_from(stored.index.0).map_err(|error| error.to_string())?;
        if stored.bytes != entries[index].bytes {
            return Err(format!("acknowledged entry {index} has other bytes"));
        }
    }
    let vote = reader.vote().map_or(0, |vote| vote.first_chunk().map_or(0, |vote| u32::from_be_bytes(*vote)));
    if !(progress.vote.0..=progress.vote.1).contains(&vote) {
        return Err(format!("vote {vote}, where {:?} were acknowledged and written", progress.vote));
    }
    let intent = reader.last_intent().map_or(0, |intent| intent.size.0);
    if !(progress.intent.0..=progress.intent.1).contains(&intent) {
        return Err(format!("intent {intent}, where {:?} were acknowledged and written", progress.intent));
    }
    Ok(())
}

fn check_evidence(node: &Node, entries: &[SyntheticEntry], applied: u32) -> Outcome<()> {
    let view = &node.ledger.view;
    let all = &entries[1..=applied as usize];
    let stubs = all.iter().flat_map(SyntheticEntry::stubs);
    let root = tree::root_of(SUITE, Tree::Ledger, stubs.map(|stub| SUITE.leaf(Tree::Ledger, stub)));
    if view.tree_head() != (TreeSize(leaves_after(entries, applied)), root) {
        return Err(format!("after entry {applied} the tree is {:?}", view.tree_head()));
    }
    for (leaf, record) in (0..).zip(all.iter().flat_map(SyntheticEntry::records)) {
        let (_, found) = context("read record", view.record(LeafIndex(leaf)))?;
        if found != *record {
            return Err(format!("leaf {leaf} has another record"));
        }
    }
    Ok(())
}

/// Crashes the script at operation `at`, keeps what `seed` decides, may crash the recovery too, and recovers.
fn crash_and_recover(at: u64, seed: u64, lie: Lie, entries: &[SyntheticEntry]) -> Outcome<()> {
    let disk = SimDisk::new();
    disk.lie(lie);
    disk.inject(Fault::Crash { at });
    let progress = run_script(&disk, entries);
    disk.crash();
    let mut random = Random::new(seed ^ at.rotate_left(32));
    disk.restart(random.next());
    if random.chance(30) {
        // A second crash while the first is being recovered from.
        disk.inject(Fault::Crash { at: disk.operations() + 1 + random.below(40) });
        let outcome = recover(&disk, entries, &progress);
        if !disk.has_crashed() {
            return outcome;
        }
        disk.restart(random.next());
    }
    recover(&disk, entries, &progress)
}

/// Crashes at every operation with `seeds` seeds. Returns the run count, the losses, and the panic count.
fn crash_everywhere(lie: Lie, seeds: u64) -> (u64, Vec<String>, u64) {
    let entries = entries();
    let whole = SimDisk::new();
    assert_eq!(run_script(&whole, &entries).entries, ENTRIES, "without a crash the script ends");
    let (mut lost, mut panics) = (Vec::new(), 0);
    let points = whole.operations();
    for at in 1..=points {
        for seed in 0..seeds {
            match catch_unwind(AssertUnwindSafe(|| crash_and_recover(at, seed, lie, &entries))) {
                Ok(Ok(())) => {}
                Ok(Err(what)) => lost.push(format!("operation {at}, seed {seed}: {what}")),
                Err(_) => panics += 1,
            }
        }
    }
    (points * seeds, lost, panics)
}

#[test]
#[expect(clippy::print_stdout, reason = "the issue asks for this line")]
fn nothing_acknowledged_is_lost_at_any_crash_point() {
    let (points, lost, panics) = crash_everywhere(Lie::None, 4);
    println!("{points} crash points, {} acknowledged lost, {panics} panics", lost.len());
    assert!(lost.is_empty() && panics == 0, "{panics} panics; {:#?}", &lost[..lost.len().min(10)]);
}

#[test]
fn nothing_acknowledged_is_lost_when_an_operation_fails() {
    let entries = entries();
    let whole = SimDisk::new();
    run_script(&whole, &entries);
    let faults = [
        (Operation::Name, io::ErrorKind::PermissionDenied),
        (Operation::Write, io::ErrorKind::StorageFull),
        (Operation::SyncData, io::ErrorKind::Other),
        (Operation::SyncDir, io::ErrorKind::Other),
    ];
    for at in (1..whole.operations()).step_by(5) {
        for (operation, error) in faults {
            let disk = SimDisk::new();
            disk.inject(Fault::Fail { at, operation, error });
            let progress = run_script(&disk, &entries);
            disk.crash();
            disk.restart(at);
            let outcome = recover(&disk, &entries, &progress);
            assert_eq!(outcome, Ok(()), "{operation:?} fails from operation {at} on");
        }
    }
}

#[test]
fn a_disk_that_skips_syncs_is_caught() {
    for lie in [Lie::SkipSyncData, Lie::SkipSyncDir] {
        let (_, lost, _) = crash_everywhere(lie, 1);
        assert!(!lost.is_empty(), "{lie:?} went unnoticed");
    }
}
