//! A scripted node's disk, crashed at every operation: nothing acknowledged is lost, whatever the crash kept.
//!
//! The script does what a node does with its store: groups of entries, votes and signing intents, truncated and purged
//! entries, evidence appended entry by entry, checkpoints, sync points with and without a world dump. After the crash
//! the directory is checked, opened, replayed from the node's own log, and held against what was acknowledged before.

use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::Arc;

use harness::disk::{Fault, Lie, Operation, SimDisk};
use harness::made_up::{self, MadeUpEntry, ORIGIN};
use harness::random::Random;
use muniment_core::{
    BureauNumber, Hash, LeafIndex, LedgerId, LogIndex, NodeId, RaftTerm, Suite, Tree, TreeSize, tree,
};
use muniment_store::disk::Disk;
use muniment_store::fsck::fsck;
use muniment_store::ledger::{self, EntryPosition, OpenLedger, SyncPointMeta, WorldDump};
use muniment_store::raft_log::{self, Frame, Intent, LogReader, LogWriter, Options, Purged};
use muniment_store::{DataDir, Identity, StorageError};

const SUITE: Suite = Suite::Blake3;
const DATA: &str = "/data";
/// Entries of the script.
const ENTRIES: u32 = 28;
/// Small, so that the log rolls and recycles.
const OPTIONS: Options = Options { segment_bytes: 20 * 1024, spare_segments: 1 };

/// Whose directory it is.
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

/// What the script has been told is durable, and what it has asked for.
#[derive(Clone, Debug, Default)]
struct Known {
    /// Whether the directory was opened once.
    opened: bool,
    /// Entries acknowledged: all from 1 to this.
    entries: u32,
    /// Newest vote: acknowledged, and written.
    vote: (u32, u32),
    /// Newest intent's size: acknowledged, and written.
    intent: (u64, u64),
    /// Size of the newest sync point acknowledged.
    synced: u64,
}

/// What the disk or the store answered where all should have gone well, or what was lost.
pub(crate) type Outcome<T> = Result<T, String>;

/// Names what answered an error.
pub(crate) fn said<T, E: std::fmt::Display>(what: &str, result: Result<T, E>) -> Outcome<T> {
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
    let data = said("open directory", DataDir::open(disk, Path::new(DATA), &identity()))?;
    let (log, reader, _) = said("open log", raft_log::open(data.disk(), &data.raft_dir(), OPTIONS))?;
    let ledger = said("open ledger", ledger::open(data.disk(), &data.ledger_dir(), data.identity()))?;
    Ok(Node { _data: data, log, reader, ledger })
}

fn entries() -> Vec<MadeUpEntry> {
    // From 1 on, as in the log; entry 0 is never used. Some are large, so that segments fill.
    (0..=ENTRIES).map(|number| MadeUpEntry::new(SUITE, number, 1 + number * 7 % 60)).collect()
}

fn position(entry: u32) -> EntryPosition {
    EntryPosition { log_index: LogIndex(u64::from(entry)), raft_term: RaftTerm(1) }
}

fn leaves_after(entries: &[MadeUpEntry], entry: u32) -> u64 {
    entries[1..=entry as usize].iter().map(|entry| entry.leaves() as u64).sum()
}

fn log_entry(entries: &[MadeUpEntry], entry: u32) -> Frame<'_> {
    let EntryPosition { log_index: index, raft_term } = position(entry);
    Frame::Entry { index, raft_term, bytes: &entries[entry as usize].bytes }
}

/// One entry: logged with what goes along, acknowledged, applied.
fn step(node: &mut Node, entries: &[MadeUpEntry], entry: u32, known: &mut Known) -> Result<(), StorageError> {
    if entry.is_multiple_of(5) {
        // Entries of a leader that loses: written, never acknowledged, then truncated.
        let lost = [b"lost".as_slice(), &entry.to_be_bytes()].concat();
        let index = LogIndex(u64::from(entry));
        node.log.write_group(&[Frame::Entry { index, raft_term: RaftTerm(0), bytes: &lost }])?;
        let last_kept = Some(LogIndex(u64::from(entry) - 1));
        node.log.write_group(&[Frame::TruncateAfter { last_kept }, Frame::Committed(b"hint")])?;
    }
    let vote = entry.to_be_bytes();
    let size = leaves_after(entries, entry);
    let intent = Intent { size: TreeSize(size), time_s: u64::from(entry), body_digest: Hash([1; 32]) };
    known.vote.1 = entry;
    known.intent.1 = size;
    node.log.write_group(&[Frame::Vote(&vote), log_entry(entries, entry)])?;
    node.log.write_group(&[Frame::Intent(intent)])?;
    node.log.sync()?;
    known.entries = entry;
    known.vote.0 = entry;
    known.intent.0 = size;
    entries[entry as usize].append_to(&mut node.ledger.writer)?;
    node.ledger.checkpoints.append(TreeSize(size), b"a note")?;
    if entry.is_multiple_of(4) {
        let dump = entry.is_multiple_of(8).then(|| world(entry));
        let meta = SyncPointMeta { position: position(entry), membership: b"three".to_vec() };
        node.ledger.writer.prepare_sync_point(meta, dump)?.run()?;
        known.synced = size;
    }
    if entry.is_multiple_of(8) {
        let upto = LogIndex(u64::from(entry));
        node.log.write_group(&[Frame::Purge { upto, log_id: b"an id" }])?;
        node.log.sync()?;
    }
    Ok(())
}

fn world(entry: u32) -> WorldDump {
    Box::new(move |sink| sink(&entry.to_be_bytes().repeat(300)))
}

/// Runs the script until it ends or the disk stops it.
fn run_script(disk: &SimDisk, entries: &[MadeUpEntry]) -> Known {
    let mut known = Known::default();
    let Ok(mut node) = open(disk) else { return known };
    known.opened = true;
    for entry in 1..=ENTRIES {
        if step(&mut node, entries, entry, &mut known).is_err() {
            break;
        }
    }
    known
}

/// Opens what the crash left and holds it against what was acknowledged.
fn recover(disk: &SimDisk, entries: &[MadeUpEntry], known: &Known) -> Outcome<()> {
    if known.opened {
        check_sound(disk, "before opening")?;
    }
    let mut node = open(disk)?;
    check_log(&node.reader, entries, known)?;
    let start = match &node.ledger.world {
        None => 0,
        Some(world) => u32::try_from(world.about.position.log_index.0).map_err(|error| error.to_string())?,
    };
    if node.ledger.view.size().0 < known.synced {
        return Err(format!("sync point {} lost: {} is there", known.synced, node.ledger.view.size()));
    }
    let last = node.reader.last_index().map_or(start, |last| u32::try_from(last.0).unwrap_or(0));
    let range = LogIndex(u64::from(start) + 1)..LogIndex(u64::from(last) + 1);
    let logged = said("read log", node.reader.read(range, u64::MAX))?;
    if logged.len() != (last - start) as usize {
        return Err(format!("{} of entries {}..={last} are in the log", logged.len(), start + 1));
    }
    let mut applied = start;
    for stored in &logged {
        // An entry that was never acknowledged may be the losing leader's: the next leader would truncate it.
        if stored.raft_term == RaftTerm(0) {
            break;
        }
        applied = u32::try_from(stored.index.0).map_err(|error| error.to_string())?;
        said("replay", entries[applied as usize].append_to(&mut node.ledger.writer))?;
    }
    check_evidence(&node, entries, applied)?;
    if applied > 0 {
        let meta = SyncPointMeta { position: position(applied), membership: Vec::new() };
        said("sync point", node.ledger.writer.prepare_sync_point(meta, None).and_then(|job| job.run()))?;
    }
    drop(node);
    check_sound(disk, "after replay")
}

fn check_sound(disk: &SimDisk, when: &str) -> Outcome<()> {
    let disk: Arc<dyn Disk> = Arc::new(disk.clone());
    let report = said("fsck", fsck(&disk, Path::new(DATA), &made_up::check_leaves))?;
    match report.findings.first() {
        None => Ok(()),
        Some(finding) => Err(format!("fsck {when}: {finding}")),
    }
}

fn check_log(reader: &LogReader, entries: &[MadeUpEntry], known: &Known) -> Outcome<()> {
    let purged = reader.purged().map_or(0, |Purged { upto, .. }| upto.0);
    let range = LogIndex(purged + 1)..LogIndex(u64::from(known.entries) + 1);
    let found = said("read log", reader.read(range, u64::MAX))?;
    let expected = u64::from(known.entries).saturating_sub(purged);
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
    if !(known.vote.0..=known.vote.1).contains(&vote) {
        return Err(format!("vote {vote}, where {:?} were acknowledged and written", known.vote));
    }
    let intent = reader.last_intent().map_or(0, |intent| intent.size.0);
    if !(known.intent.0..=known.intent.1).contains(&intent) {
        return Err(format!("intent {intent}, where {:?} were acknowledged and written", known.intent));
    }
    Ok(())
}

fn check_evidence(node: &Node, entries: &[MadeUpEntry], applied: u32) -> Outcome<()> {
    let view = &node.ledger.view;
    let all = &entries[1..=applied as usize];
    let stubs = all.iter().flat_map(MadeUpEntry::stubs);
    let root = tree::root_of(SUITE, Tree::Ledger, stubs.map(|stub| SUITE.leaf(Tree::Ledger, stub)));
    if view.tree_head() != (TreeSize(leaves_after(entries, applied)), root) {
        return Err(format!("after entry {applied} the tree is {:?}", view.tree_head()));
    }
    for (leaf, record) in (0..).zip(all.iter().flat_map(MadeUpEntry::records)) {
        let (_, found) = said("read record", view.record(LeafIndex(leaf)))?;
        if found != *record {
            return Err(format!("leaf {leaf} has another record"));
        }
    }
    Ok(())
}

/// Crashes the script at operation `at`, keeps what `seed` decides, perhaps crashes the recovery too, and recovers.
fn crash_and_recover(at: u64, seed: u64, lie: Lie, entries: &[MadeUpEntry]) -> Outcome<()> {
    let disk = SimDisk::new();
    disk.lie(lie);
    disk.inject(Fault::Crash { at });
    let known = run_script(&disk, entries);
    disk.crash();
    let mut random = Random::new(seed ^ at.rotate_left(32));
    disk.restart(random.next());
    if random.chance(30) {
        // A second crash while the first is being recovered from.
        disk.inject(Fault::Crash { at: disk.operations() + 1 + random.below(40) });
        let outcome = recover(&disk, entries, &known);
        if !disk.has_crashed() {
            return outcome;
        }
        disk.restart(random.next());
    }
    recover(&disk, entries, &known)
}

/// What went wrong at every crash point, each with `seeds` seeds.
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
            let known = run_script(&disk, &entries);
            disk.crash();
            disk.restart(at);
            let outcome = recover(&disk, &entries, &known);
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
