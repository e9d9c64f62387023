//! Deletes reports from evidence files alone: crashes, checks, installations and repairs.
//!
//! Entry `n` is accepted in week `n` and has three leaves, which are reports if `n` is even. So segment `k` of
//! the reports has the entries `4k` and `4k + 2`.

use std::path::Path;
use std::sync::Arc;

use harness::disk::{Fault, SimDisk};
use harness::synthetic::{self, SyntheticEntry};
use muniment_core::leaf::OpenLeaf;
use muniment_core::{Hash, LeafIndex, LogIndex, RaftTerm, RulesVersion, Suite, UnixMillis};
use muniment_storage::disk::Disk;
use muniment_storage::fsck::{CheckLeaf, Finding, Part, fsck};
use muniment_storage::install::install;
use muniment_storage::ledger::{self, Deletion, EntryPosition, OpenLedger, RecoveryPointMeta};
use muniment_storage::manifest::{DirectorySource, FileSource as _, Manifest};
use muniment_storage::repair::{Checked, Repair};
use muniment_storage::snapshot_dir::SnapshotDir;
use muniment_storage::{DataDir, Identity, StorageError};

use crate::crash::identity;

const DATA: &str = "/data";
const REPORTS: &str = "/data/ledger/records/3y";
const ALL: LeafIndex = LeafIndex(u64::MAX);
/// The week in which the floor takes effect.
const EFFECTIVE: u32 = 21;

fn week(number: u32) -> UnixMillis {
    UnixMillis(u64::from(number) * 7 * 86_400_000)
}

fn entry(number: u32) -> SyntheticEntry {
    SyntheticEntry::new(Suite::Blake3, number, 3).accepted(week(number), RulesVersion(6))
}

fn first_leaf(number: u32) -> LeafIndex {
    LeafIndex(3 * u64::from(number - 1))
}

/// A state whose floor is the start of a week.
struct Floor(u32);

impl CheckLeaf for Floor {
    fn records(&self, identity: &Identity, leaves: &[OpenLeaf<'_>]) -> Vec<Result<Hash, String>> {
        synthetic::check_leaves(identity, leaves)
    }

    fn expired_before(&self) -> Option<UnixMillis> {
        Some(week(self.0))
    }
}

struct Node {
    disk: SimDisk,
    data: DataDir,
    ledger: OpenLedger,
}

impl Node {
    fn open(disk: SimDisk) -> Self {
        let data = DataDir::open(Arc::new(disk.clone()), Path::new(DATA), &identity()).unwrap();
        let ledger = ledger::open(data.disk(), &data.ledger_dir(), data.identity()).unwrap();
        Self { disk, data, ledger }
    }

    /// A node with certified snapshots at its last two entries.
    fn with_entries(last: u32) -> Self {
        let mut node = Self::open(SimDisk::new());
        node.certify(last - 1);
        node.certify(last);
        node
    }

    fn close(self) -> SimDisk {
        self.disk
    }

    fn reopen(self) -> Self {
        Self::open(self.close())
    }

    /// Appends up to an entry, and makes a pending snapshot there.
    fn snapshot(&mut self, last: u32) {
        let next = u32::try_from(self.ledger.writer.size().0 / 3 + 1).unwrap();
        (next..=last).for_each(|number| entry(number).append_to(&mut self.ledger.writer).unwrap());

        let position = EntryPosition { log_index: LogIndex(last.into()), raft_term: RaftTerm(1) };
        let meta = RecoveryPointMeta { position, membership: Vec::new() };
        let mut job = self.ledger.writer.prepare_recovery_point(meta, None).unwrap();
        let snapshot = job.snapshot();
        job.run().unwrap();

        let mut dump = snapshot.begin(0).unwrap();
        dump.write(b"state").unwrap();
        dump.keep_pending().unwrap();
    }

    fn certify(&mut self, last: u32) {
        self.snapshot(last);
        self.ledger.view.certify_snapshot(LogIndex(last.into()), LeafIndex(0)).unwrap().unwrap();
    }

    fn try_delete(&self, floor: u32) -> Result<Deletion, StorageError> {
        self.ledger.view.delete_reports(ALL, week(floor), week(EFFECTIVE))
    }

    fn after_deleting(self, floor: u32) -> Self {
        assert_eq!(self.try_delete(floor).unwrap(), Deletion::Done);
        self
    }

    fn segments(&self) -> Vec<u32> {
        let entries = self.disk.list(Path::new(REPORTS)).unwrap();
        entries.iter().map(|entry| entry.name.parse().unwrap()).collect()
    }

    fn offer(&self) -> Manifest {
        let manifest = Manifest::describe_snapshot(&self.disk, &self.data.ledger_dir()).unwrap();
        assert!(manifest.is_whole_snapshot());
        Manifest::decode(&manifest.encode()).unwrap()
    }

    fn source(&self) -> DirectorySource {
        DirectorySource::new(self.data.disk(), &self.data.ledger_dir())
    }

    fn install_from(&self, peer: &Self, check: &dyn CheckLeaf) -> Result<(), StorageError> {
        let offer = peer.offer();
        install(&self.data, &offer, (offer.size(), offer.root()), &peer.source(), check)
    }

    /// Ensures that exactly the reports below `kept_from` are deleted, and that all else can be read.
    fn check_reads(&self) {
        let view = &self.ledger.view;
        for leaf in (0..view.size().0).map(LeafIndex) {
            let number = u32::try_from(leaf.0 / 3 + 1).unwrap();
            let position = usize::try_from(leaf.0 % 3).unwrap();
            let written = entry(number);

            assert_eq!(view.stub(leaf).unwrap(), written.stubs()[position]);
            assert!(view.admission(leaf).unwrap().is_some());

            if number.is_multiple_of(2) && leaf < view.kept_from() {
                assert!(
                    matches!(view.record(leaf), Err(StorageError::Pruned { leaf: named }) if named == leaf)
                );
            } else {
                assert_eq!(view.record(leaf).unwrap().1, written.records()[position]);
            }
        }
        assert!(!view.is_damaged());
    }
}

/// What `fsck` finds. It checks a copy, which gets a Raft log.
fn findings(disk: &SimDisk, check: &dyn CheckLeaf) -> Vec<String> {
    let disk: Arc<dyn Disk> = Arc::new(disk.snapshot());
    synthetic::make_log(&disk, Path::new(DATA)).unwrap();
    fsck(&disk, Path::new(DATA), check).unwrap().findings.iter().map(ToString::to_string).collect()
}

fn check_sound(node: Node, floor: u32) {
    node.check_reads();
    assert_eq!(findings(&node.close(), &Floor(floor)), Vec::<String>::new());
}

#[test]
fn segments_end_with_their_period_only_under_rules_6_and_wherever_a_node_restarts() {
    let mut older = Node::open(SimDisk::new());
    for number in 1..=12 {
        entry(number).accepted(week(number), RulesVersion(5)).append_to(&mut older.ledger.writer).unwrap();
    }
    assert_eq!(older.segments(), [0]);

    let unbroken = Node::with_entries(13);
    assert_eq!(unbroken.segments(), [0, 1, 2, 3]);

    let mut restarted = Node::open(SimDisk::new());
    for last in 1..=13 {
        restarted.certify(last);
        let disk = restarted.close();
        assert_eq!(findings(&disk, &Floor(0)), Vec::<String>::new(), "after entry {last}");
        restarted = Node::open(disk);
    }

    for file in unbroken.offer().files() {
        let path = unbroken.data.ledger_dir().join(&file.name);
        assert_eq!(restarted.disk.contents(&path).unwrap(), unbroken.disk.contents(&path).unwrap());
    }
}

#[test]
fn only_whole_segments_below_the_leaf_and_the_floor_are_deleted_once_all_dumps_are_later() {
    let mut node = Node::with_entries(EFFECTIVE);
    assert_eq!(node.try_delete(11).unwrap(), Deletion::AWAITS_DUMPS, "the fallback is too old");
    assert_eq!(node.ledger.view.kept_from(), LeafIndex(0));

    node.certify(EFFECTIVE + 1);
    let view = node.ledger.view.clone();
    let held = LeafIndex(first_leaf(7).0 - 1);
    assert_eq!(view.delete_reports(held, week(11), week(EFFECTIVE)).unwrap(), Deletion::Done);
    assert_eq!(view.kept_from(), first_leaf(3));

    let node = node.after_deleting(10);
    assert_eq!(view.kept_from(), first_leaf(7), "entry 10 is not expired");
    assert_eq!(node.segments(), [2, 3, 4, 5]);

    let mut are_kept = Vec::new();
    let leaves = LeafIndex(first_leaf(7).0 - 1)..LeafIndex(first_leaf(7).0 + 1);
    view.each_record_or_deleted(leaves, |body| are_kept.push(body.is_some())).unwrap();
    assert_eq!(are_kept, [false, true]);

    let mut node = node.after_deleting(11);
    node.certify(30);
    assert_eq!(node.offer().kept_from(), first_leaf(11));
    check_sound(node.reopen(), 11);
}

#[test]
fn a_crash_at_any_operation_of_a_deletion_loses_nothing_else() {
    let mut prepared = Node::with_entries(23);
    prepared.snapshot(24);
    let prepared = prepared.close();

    let whole = Node::open(prepared.snapshot());
    let opened_at = whole.disk.operations();
    let operations = whole.after_deleting(11).disk.operations() - opened_at;
    assert!(operations > 20, "{operations}");

    for at in 1..=operations {
        let node = Node::open(prepared.snapshot());
        node.disk.inject(Fault::Crash { at: node.disk.operations() + at });
        node.try_delete(11).ok();

        let disk = node.close();
        disk.crash();
        disk.restart(at);
        assert_eq!(findings(&disk, &Floor(11)), Vec::<String>::new(), "operation {at}");

        let node = Node::open(disk);
        node.check_reads();
        assert_eq!(node.segments()[0], node.ledger.view.first_report_segment(), "operation {at}");
        for file in node.offer().files() {
            node.source().read(&file.name, 0, file.bytes).expect("what is offered exists");
        }

        let mut node = node.after_deleting(11);
        node.certify(26);
        assert_eq!(node.segments(), [3, 4, 5, 6]);
        assert_eq!(findings(&node.close(), &Floor(11)), Vec::<String>::new(), "operation {at}");
    }
}

#[test]
fn a_copy_discards_a_snapshot_that_ends_within_what_it_deletes() {
    let mut copy = Node::with_entries(6);
    copy.snapshot(24);
    assert_eq!(copy.ledger.view.delete_reports(ALL, week(11), UnixMillis(0)).unwrap(), Deletion::Done);
    assert_eq!(copy.ledger.view.certified_snapshot(), None);

    let copy = copy.reopen();
    assert_eq!(copy.segments(), [3, 4, 5, 6]);
    check_sound(copy, 11);
}

#[test]
fn a_missing_segment_above_the_floor_fails_every_check() {
    let peer = Node::with_entries(24).after_deleting(11);
    let uncovered = "the floor does not cover its leaf 29";

    let joining = Node::open(SimDisk::new());
    for check in [&Floor(10) as &dyn CheckLeaf, &synthetic::check_leaves] {
        let error = joining.install_from(&peer, check).unwrap_err().to_string();
        assert!(error.contains("records/3y/00000002") && error.contains(uncovered), "{error}");
    }

    let backup = SnapshotDir::new(peer.data.disk(), &peer.data.ledger_dir(), identity());
    let offer = peer.offer();
    for (floor, is_sound) in [(10, false), (11, true)] {
        assert_eq!(backup.check(None, &offer, &Floor(floor)).unwrap().is_sound(), is_sound);
        assert_eq!(backup.check(Some(&offer), &offer, &Floor(floor)).unwrap().is_sound(), is_sound);

        for (number, stripe_leaves) in [(1, 2), (2, 2), (1, 7), (2, 7), (1, 40)] {
            let part = Part::new(number, 2).unwrap().with_stripes_of(stripe_leaves.try_into().unwrap());
            let report = backup.check_part(part, &offer, &Floor(floor)).unwrap();
            assert_eq!(report.is_sound(), is_sound, "{part} of {stripe_leaves}: {report:?}");
        }
    }

    let disk = peer.close();
    assert_eq!(findings(&disk, &synthetic::check_leaves), Vec::<String>::new());
    assert!(findings(&disk, &Floor(10))[0].contains(uncovered));

    disk.remove_file(&Path::new(REPORTS).join("00000003")).unwrap();
    assert!(findings(&disk, &Floor(20))[0].contains("records/3y/00000003 at byte 0: it is missing"));
}

#[test]
fn a_backup_follows_a_member_that_has_deleted_beyond_it() {
    let peer = Node::with_entries(24).after_deleting(11);
    let backup = SnapshotDir::new(peer.data.disk(), &peer.data.ledger_dir(), identity());

    for last in 2..=14 {
        let base = Node::with_entries(last).offer();
        let report = backup.check(Some(&base), &peer.offer(), &Floor(11)).unwrap();
        assert_eq!(report.findings, [], "from entry {last}");
    }
}

#[test]
fn an_installation_keeps_what_the_node_has_whatever_the_peer_has_deleted() {
    for (own_floor, peer_floor) in [(0, 11), (7, 15), (15, 7), (11, 0), (11, 11)] {
        let node = Node::with_entries(23).after_deleting(own_floor);
        let kept_from = node.ledger.view.kept_from();
        let peer = Node::with_entries(30).after_deleting(peer_floor);

        node.install_from(&peer, &Floor(15)).unwrap();
        let node = node.reopen();

        assert_eq!(node.ledger.view.tree_head(), peer.ledger.view.tree_head());
        assert_eq!(node.ledger.view.kept_from(), kept_from);
        assert_eq!(node.offer().kept_from(), kept_from);
        check_sound(node, 15);
    }
}

#[test]
fn a_new_node_takes_what_is_offered_and_one_before_the_gap_is_told_the_remedy() {
    let peer = Node::with_entries(24).after_deleting(11);

    let joining = Node::open(SimDisk::new());
    joining.install_from(&peer, &Floor(11)).unwrap();
    let mut joined = joining.reopen();
    joined.certify(29);
    assert_eq!(joined.segments(), [3, 4, 5, 6, 7]);
    check_sound(joined, 11);

    let absent = Node::with_entries(6);
    let error = absent.install_from(&peer, &Floor(11)).unwrap_err().to_string();
    assert!(error.contains("move its data directory aside"), "{error}");
    check_sound(absent.reopen(), 0);
}

#[test]
fn files_beside_deleted_reports_are_repaired_and_deletable_ones_are_not() {
    let peer = Node::with_entries(24).after_deleting(7);

    // The rows are those of a deleted report, and of the last one.
    for (name, offset) in [("addresses/0000", 64 * 4), ("stubs/0000", 64 * 29), ("records/3y/00000003", 70)] {
        let node = Node::with_entries(24).after_deleting(11);
        node.disk.flip(&node.data.ledger_dir().join(name), offset, 1).unwrap();
        let known =
            [Finding { file: name.to_owned(), offset: offset as u64, length: 1, what: String::new() }];

        let mut repair = Repair::begin(&node.data).unwrap();
        for file in repair.suspects(&known).unwrap() {
            let mut copy = repair.copy(&file).unwrap();
            copy.write(&peer.source().read(&file.name, 0, file.bytes).unwrap()).unwrap();
            copy.finish().unwrap();
        }

        let checked = repair.check_copies(&known, &Floor(0)).unwrap();
        let Checked::Sound(sound) = checked else { panic!("{name}: {checked:?}") };
        let aside = sound.put_in_place().unwrap().unwrap().join(name);

        node.data.remove_stray_reports(3).unwrap();
        assert!(node.disk.contents(&aside).is_ok(), "{name}");
        node.data.remove_stray_reports(4).unwrap();
        assert_eq!(node.disk.contents(&aside).is_err(), name.starts_with("records"));
        check_sound(node.reopen(), 11);
    }

    let node = Node::with_entries(24);
    node.disk.remove_file(&Path::new(REPORTS).join("00000001")).unwrap();
    let repair = Repair::begin(&node.data).unwrap().skipping_reports(3).unwrap();
    let checked = repair.check(&Floor(11)).unwrap();
    assert!(matches!(checked, Checked::Sound(_)), "{checked:?}");
    check_sound(node.reopen().after_deleting(11), 11);
}
