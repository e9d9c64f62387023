//! Tests that a member with a wrong clock, or a full or slow disk, steps down without harming the others.
//! Uses real nodes, files and threads.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use harness::ledger::{founding, keys, submission};
use harness::network::{MemoryNetwork, PerfectLinks};
use muniment_core::founding::Founding;
use muniment_core::{NodeId, Suite, UnixMillis};
use muniment_raft::{
    AlarmCode, Environment, Handle, Limits, Node, NodeState, Options, OwnState, ReadError, Refusal,
    SubmissionOutcome, SubmitError, SystemEnvironment, Timings, Wait,
};
use muniment_storage::FileDisk;
use muniment_storage::disk::{DirEntry, Disk, DiskFile, DiskLock, FileHandle};
use tempfile::TempDir;

use crate::scene::{make_leader, until};

const TEN_YEARS_MS: i64 = 10 * 365 * 24 * 3_600_000;
const SUITE: Suite = Suite::Blake3;
const RESERVE: u64 = 1024 * 1024;

/// A machine whose wall clock can be set.
#[derive(Clone, Default)]
pub(crate) struct Machine {
    pub(crate) ahead_ms: Arc<AtomicI64>,
}

impl Environment for Machine {
    type Runtime = <SystemEnvironment as Environment>::Runtime;

    fn now(&self) -> UnixMillis {
        let ahead = self.ahead_ms.load(Ordering::SeqCst);
        UnixMillis(SystemEnvironment.now().0.saturating_add_signed(ahead))
    }

    fn spawn_worker(&self, name: &'static str, work: impl Future<Output = ()> + Send + 'static) {
        SystemEnvironment.spawn_worker(name, work);
    }
}

/// A real disk whose reported free space a test can set, and whose flushes and Raft log reads it can block.
#[derive(Clone, Debug)]
struct TestDisk {
    available: Arc<AtomicU64>,
    is_stuck: Arc<AtomicBool>,
    log_reads: Arc<LogReads>,
}

#[derive(Debug, Default)]
struct LogReads {
    are_held: AtomicBool,
    /// Whether any read has been blocked.
    any_held: AtomicBool,
}

impl Default for TestDisk {
    fn default() -> Self {
        Self {
            available: Arc::new(AtomicU64::new(u64::MAX)),
            is_stuck: Arc::default(),
            log_reads: Arc::default(),
        }
    }
}

#[derive(Debug)]
struct TestFile {
    file: FileHandle,
    is_stuck: Arc<AtomicBool>,
    /// For files of the Raft log.
    log_reads: Option<Arc<LogReads>>,
}

impl TestDisk {
    fn wrap(&self, file: FileHandle, path: &Path) -> FileHandle {
        let is_log = path.parent().is_some_and(|parent| parent.ends_with("raft"));
        let log_reads = is_log.then(|| Arc::clone(&self.log_reads));
        Arc::new(TestFile { file, is_stuck: Arc::clone(&self.is_stuck), log_reads })
    }
}

impl DiskFile for TestFile {
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        let held_since = Instant::now();
        while let Some(reads) = self.log_reads.as_ref().filter(|reads| reads.are_held.load(Ordering::SeqCst))
        {
            reads.any_held.store(true, Ordering::SeqCst);
            if held_since.elapsed() > Duration::from_secs(10) {
                reads.are_held.store(false, Ordering::SeqCst);
                return Err(io::Error::other("nobody lets go: the thread that would is the one that waits"));
            }
            std::thread::sleep(Duration::from_millis(5));
        }
        self.file.read_at(buffer, offset)
    }

    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        self.file.write_at(bytes, offset)
    }

    fn allocate(&self, length: u64) -> io::Result<()> {
        self.file.allocate(length)
    }

    fn set_len(&self, length: u64) -> io::Result<()> {
        self.file.set_len(length)
    }

    fn len(&self) -> io::Result<u64> {
        self.file.len()
    }

    fn sync_data(&self) -> io::Result<()> {
        while self.is_stuck.load(Ordering::SeqCst) {
            std::thread::sleep(Duration::from_millis(5));
        }
        self.file.sync_data()
    }
}

impl Disk for TestDisk {
    fn open(&self, path: &Path) -> io::Result<FileHandle> {
        Ok(self.wrap(FileDisk.open(path)?, path))
    }

    fn create(&self, path: &Path) -> io::Result<FileHandle> {
        Ok(self.wrap(FileDisk.create(path)?, path))
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        FileDisk.rename(from, to)
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        FileDisk.remove_file(path)
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        FileDisk.remove_dir_all(path)
    }

    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        FileDisk.create_dir_all(path)
    }

    fn list(&self, path: &Path) -> io::Result<Vec<DirEntry>> {
        FileDisk.list(path)
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        FileDisk.sync_dir(path)
    }

    fn lock(&self, path: &Path) -> io::Result<Box<dyn DiskLock>> {
        FileDisk.lock(path)
    }

    fn available_bytes(&self, _: &Path) -> io::Result<u64> {
        Ok(self.available.load(Ordering::SeqCst))
    }
}

/// Three members, each on a machine and a disk of its own; member 1 leads.
struct ThreeNodes {
    founding: Founding,
    machines: BTreeMap<u64, Machine>,
    disks: BTreeMap<u64, TestDisk>,
    nodes: BTreeMap<u64, Handle<Machine>>,
    network: MemoryNetwork<Machine>,
    clients_ahead_ms: AtomicU64,
    serial: AtomicU64,
    root: TempDir,
}

impl ThreeNodes {
    /// `ahead_ms`: how far member 1's clock is ahead from the start.
    async fn bootstrap(ahead_ms: i64) -> Self {
        let root = tempfile::tempdir().expect("a temporary directory");
        let network = MemoryNetwork::<Machine>::new(Arc::new(PerfectLinks));
        let founding = founding(SUITE, 3);
        let machines: BTreeMap<u64, Machine> = (1..=3).map(|id| (id, Machine::default())).collect();
        machines[&1].ahead_ms.store(ahead_ms, Ordering::SeqCst);
        let disks: BTreeMap<u64, TestDisk> = (1..=3).map(|id| (id, TestDisk::default())).collect();
        let (nodes, clients_ahead_ms, serial) = (BTreeMap::new(), AtomicU64::new(0), AtomicU64::new(0));
        let mut three = Self { founding, machines, disks, nodes, network, clients_ahead_ms, serial, root };
        for id in 1..=3 {
            three.start(id).await;
        }
        three.nodes[&1].initialize().await.expect("the ledger begins");
        three
    }

    /// All clocks are right, and member 1 leads.
    async fn running() -> Self {
        let three = Self::bootstrap(0).await;
        three.led_by_1().await;
        three
    }

    async fn with_a_record() -> Self {
        let three = Self::running().await;
        three.submit(1).await;
        three
    }

    async fn start(&mut self, id: u64) {
        let options = Options {
            environment: self.machines[&id].clone(),
            disk: Arc::new(self.disks[&id].clone()),
            data_dir: PathBuf::from(self.root.path()).join(format!("node-{id}")),
            roster: self.founding.clone().into(),
            node_id: NodeId(id),
            incarnation: id,
            keys: keys(SUITE, u32::try_from(id).expect("a small id")),
            transport: self.network.endpoint(NodeId(id)),
            notary: Arc::new(OwnState),
            build: "test",
            rules: None,
            timings: Timings::lan(),
            limits: Limits {
                log_segment_bytes: 1024 * 1024,
                disk_reserve_bytes: RESERVE,
                ..Limits::default()
            },
        };
        let node = Node::start(options).await.expect("it starts");
        self.network.attach(NodeId(id), node.service());
        self.nodes.insert(id, node);
    }

    async fn start_confirmed(&mut self, id: u64) {
        self.start(id).await;
        self.nodes[&id].confirm_disk().expect("it knows of no loss");
    }

    fn leader(&self) -> Option<NodeId> {
        self.nodes[&2].status().leader
    }

    fn has_had_slow_flush(&self, id: u64) -> bool {
        self.nodes[&id].status().has_alarm(AlarmCode::SlowFlush)
    }

    async fn make_leader(&self, id: u64) {
        make_leader(&self.nodes.values().cloned().collect::<Vec<_>>(), id).await;
    }

    async fn led_by_1(&self) {
        self.make_leader(1).await;
        self.nodes[&1].wait_running().await.expect("it runs");
    }

    async fn led_by_another(&self) {
        until("another leads", || self.leader().is_some_and(|leader| leader != NodeId(1))).await;
    }

    /// Submits a record at a member. The request ID's time is the real time plus `clients_ahead_ms`.
    async fn try_submit(&self, id: u64) -> Result<SubmissionOutcome, SubmitError> {
        self.try_submit_many(id, 1).await
    }

    async fn try_submit_many(&self, id: u64, count: u64) -> Result<SubmissionOutcome, SubmitError> {
        let serial = self.serial.fetch_add(1, Ordering::SeqCst) + 1;
        let number = u32::try_from(id).expect("a small id");
        let now = UnixMillis(SystemEnvironment.now().0 + self.clients_ahead_ms.load(Ordering::SeqCst));
        let ledger_id = self.founding.ledger_id();
        self.nodes[&id]
            .submit_local(submission(&ledger_id, number, serial, count, now, Wait::Committed))
            .await
    }

    /// As [`ThreeNodes::try_submit`], until it is written.
    async fn submit(&self, id: u64) -> SubmissionOutcome {
        let deadline = Instant::now() + Duration::from_secs(30);
        loop {
            let error = match self.try_submit(id).await {
                Ok(outcome) => return outcome,
                Err(error) => error,
            };
            let statuses = || self.nodes.values().map(Handle::status).collect::<Vec<_>>();
            assert!(
                Instant::now() < deadline,
                "nothing is written at member {id}: {error}\n{:#?}",
                statuses()
            );
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    }

    /// Waits until all members apply the submission, and asserts that the ledger's time is near real time.
    async fn assert_applied_on_time(&self, outcome: &SubmissionOutcome) {
        for node in self.nodes.values() {
            until("all apply it", || node.status().size >= outcome.size).await;
            node.wait_running().await.expect("it runs");
            let accepted_at = node.view().expect("it runs").state.head().accepted_at;
            let off = accepted_at.0.abs_diff(SystemEnvironment.now().0);
            assert!(off < 60_000, "the ledger's time is {off} ms off");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_whose_clock_jumps_ahead_steps_down_without_moving_the_ledger_time() {
    let three = ThreeNodes::with_a_record().await;
    three.machines[&1].ahead_ms.store(TEN_YEARS_MS, Ordering::SeqCst);
    // It notices at once, because it tracks the others' clocks against a monotonic one.
    let early = three.try_submit(1).await.expect_err("its time is in nobody's entry");
    assert!(matches!(early, SubmitError::NotWritten(Refusal::ClockUnsynced { .. })), "{early}");
    three.led_by_another().await;
    let status = three.nodes[&1].status();
    assert!(status.clock_unsynced && status.clock_ahead_ms.is_some_and(|ahead| ahead > TEN_YEARS_MS / 2));
    assert!(status.has_alarm(AlarmCode::ClockUnsynced), "{:?}", status.alarms);
    let hindrance = status.hindrance().expect("it leads no more");
    assert!(hindrance.contains("ahead of the members' median"), "{hindrance}");
    three.assert_applied_on_time(&three.submit(2).await).await;
    // It continues as a follower, and forwards its own bureau's records to the leader.
    three.assert_applied_on_time(&three.submit(1).await).await;
    three.machines[&1].ahead_ms.store(0, Ordering::SeqCst);
    until("its clock is believed again", || !three.nodes[&1].status().clock_unsynced).await;
    three.led_by_1().await;
    three.assert_applied_on_time(&three.submit(1).await).await;
}

/// All members followed one wrong time server. The wrong time stays in the ledger, but writes must not have
/// to wait for the real time to reach it.
#[tokio::test(flavor = "multi_thread")]
async fn a_ledger_accepts_writes_after_all_clocks_were_an_hour_ahead() {
    let mut three = ThreeNodes::bootstrap(0).await;
    let set = |three: &ThreeNodes, ahead_ms| {
        three.machines.values().for_each(|machine| machine.ahead_ms.store(ahead_ms, Ordering::SeqCst));
    };
    set(&three, 3_600_000);
    three.clients_ahead_ms.store(3_600_000, Ordering::SeqCst);
    three.led_by_1().await;
    let early = three.submit(2).await;
    set(&three, 0);
    for id in 1..=3 {
        let outcome = three.submit(id).await;
        assert_eq!(outcome.accepted_at, early.accepted_at, "the ledger's time stands still");
    }
    // An alarm must report that the ledger's time is ahead.
    until("it is told", || {
        let status = three.nodes[&2].status();
        let is_raised = status.has_alarm(AlarmCode::LedgerAhead);
        is_raised && status.hindrance().is_some_and(|hindrance| hindrance.contains("clocks were ahead"))
    })
    .await;
    for id in 1..=3 {
        three.nodes[&id].shutdown().await;
    }
    for id in 1..=3 {
        three.start(id).await;
    }
    for id in 1..=3 {
        three.submit(id).await;
    }
}

/// The member with the entry is elected, because its log is the longest, and the others refuse the entry.
/// That must not block the ledger for an hour.
#[tokio::test(flavor = "multi_thread")]
async fn an_uncommitted_entry_from_the_future_blocks_the_ledger_only_briefly() {
    let mut three = ThreeNodes::bootstrap(0).await;
    let set = |three: &ThreeNodes, ahead_ms| {
        three.machines.values().for_each(|machine| machine.ahead_ms.store(ahead_ms, Ordering::SeqCst));
        three.clients_ahead_ms.store(ahead_ms.unsigned_abs(), Ordering::SeqCst);
    };
    three.led_by_1().await;
    three.submit(1).await;
    set(&three, 3_600_000);
    until("its clock is like the others'", || !three.nodes[&1].status().clock_unsynced).await;
    // The others accept no entries from now on, which member 1 does not know yet.
    for id in [2, 3] {
        three.disks[&id].available.store(0, Ordering::SeqCst);
    }
    tokio::time::timeout(Duration::from_secs(1), three.try_submit(1)).await.expect_err("nobody else has it");
    for id in 1..=3 {
        three.nodes[&id].shutdown().await;
    }
    set(&three, 0);
    three.disks.values().for_each(|disk| disk.available.store(u64::MAX, Ordering::SeqCst));
    // With two members the one with the longest log must lead.
    three.start_confirmed(1).await;
    three.start_confirmed(2).await;
    until("member 1 leads", || three.leader() == Some(NodeId(1))).await;
    // Without its operator's word, it could not know that it never acknowledged that entry.
    three.start_confirmed(3).await;
    three.assert_applied_on_time(&three.submit(2).await).await;
}

/// An admission signed with a time ten years ahead would be refused today, and be valid in ten years.
#[tokio::test(flavor = "multi_thread")]
async fn a_follower_whose_clock_jumps_signs_with_the_others_time() {
    let three = ThreeNodes::running().await;
    three.submit(2).await;
    three.machines[&2].ahead_ms.store(TEN_YEARS_MS, Ordering::SeqCst);
    let outcome = three.try_submit(2).await.expect("the first try counts");
    three.assert_applied_on_time(&outcome).await;
}

/// A leader could backdate records. Followers cannot refuse old entries, because an entry that waited for a
/// majority is old too, so they raise an alarm.
#[tokio::test(flavor = "multi_thread")]
async fn an_entry_stamped_behind_a_followers_clock_is_accepted_and_raises_an_alarm() {
    let three = ThreeNodes::running().await;
    three.machines[&3].ahead_ms.store(60_000, Ordering::SeqCst);
    three.assert_applied_on_time(&three.submit(1).await).await;
    let alarm = "node 1 are timestamped more than 10000 ms";
    let raised = |id: u64| {
        three.nodes[&id].status().alarm_texts(AlarmCode::LeaderClockBehind).any(|text| text.contains(alarm))
    };
    until("member 3 says so", || raised(3)).await;
    assert!(!raised(2), "the others' clocks are right");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_entry_that_waited_while_the_followers_were_stopped_raises_no_alarm() {
    let mut three = ThreeNodes::with_a_record().await;
    for id in [2, 3] {
        three.nodes[&id].shutdown().await;
    }
    let waiting = tokio::time::timeout(Duration::from_secs(1), three.try_submit(1)).await;
    assert!(!matches!(waiting, Ok(Ok(_))), "nobody else has it");
    tokio::time::sleep(Duration::from_secs(11)).await;
    three.start_confirmed(2).await;
    three.submit(1).await;
    assert!(!three.nodes[&2].status().has_alarm(AlarmCode::LeaderClockBehind));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_founder_whose_clock_is_ten_years_ahead_from_the_start_does_not_lead_for_long() {
    let three = ThreeNodes::bootstrap(TEN_YEARS_MS).await;
    three.led_by_another().await;
    three.assert_applied_on_time(&three.submit(3).await).await;
    assert!(three.nodes[&1].status().clock_unsynced);
}

/// With only two clocks, neither member knows which is right, and no other member can lead. Even an empty
/// entry must not move the ledger's time.
#[tokio::test(flavor = "multi_thread")]
async fn a_leader_whose_clock_is_off_moves_no_ledger_time_by_empty_entries() {
    let three = ThreeNodes::with_a_record().await;
    three.nodes[&3].shutdown().await;
    // Wait until member 3's last clock reading has expired.
    tokio::time::sleep(Duration::from_secs(11)).await;
    three.machines[&1].ahead_ms.store(8_000, Ordering::SeqCst);
    until("it knows that its clock is off", || three.nodes[&1].status().clock_unsynced).await;
    // It may transfer leadership once, but the other member cannot tell the right time either.
    while three.nodes[&1].request_snapshot().await.is_err() {
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    tokio::time::sleep(Duration::from_secs(2)).await;
    let accepted_at = three.nodes[&2].view().expect("it runs").state.head().accepted_at;
    assert!(accepted_at <= SystemEnvironment.now(), "the ledger's time is ahead");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_with_a_full_disk_refuses_writes_and_keeps_running() {
    let three = ThreeNodes::with_a_record().await;
    // The others have too little space to lead instead.
    for (id, available) in [(1, RESERVE - 1), (2, 2 * RESERVE), (3, 2 * RESERVE)] {
        three.disks[&id].available.store(available, Ordering::SeqCst);
    }
    for id in [1, 1, 1] {
        let error = three.try_submit(id).await.expect_err("the reserve is reached");
        assert!(matches!(error, SubmitError::NotWritten(Refusal::StorageFull { .. })), "{error}");
    }
    let error = three.try_submit(2).await.expect_err("the leader's reserve is reached");
    assert!(matches!(error, SubmitError::NotWritten(Refusal::StorageFull { .. })), "{error}");
    let alarms = three.nodes[&1].status().alarms;
    assert_eq!(
        alarms
            .iter()
            .filter(|alarm| matches!(alarm.code, AlarmCode::StorageFull | AlarmCode::StorageLow))
            .count(),
        1,
        "{alarms:?}"
    );
    assert_eq!(three.leader(), Some(NodeId(1)), "heartbeats go on");
    three.nodes[&1].read_index().await.expect("reads go on");
    three.disks[&1].available.store(u64::MAX, Ordering::SeqCst);
    three.try_submit(1).await.expect("there is room again");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_first_status_that_reports_a_full_disk_lists_its_alarm() {
    let three = ThreeNodes::running().await;

    for (id, node) in &three.nodes {
        three.disks[id].available.store(RESERVE - 1, Ordering::SeqCst);
        let status = node.status();

        assert!(status.full.is_some(), "member {id}");
        assert!(status.has_alarm(AlarmCode::StorageFull), "member {id}: {:?}", status.alarms);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_full_leader_transfers_leadership_to_the_running_member_with_the_most_space() {
    let three = ThreeNodes::running().await;
    three.disks[&3].available.store(10 * RESERVE, Ordering::SeqCst);
    three.submit(1).await;
    // Stop the member with the most space. The leader still has its last report of that space.
    three.nodes[&2].shutdown().await;
    three.disks[&1].available.store(RESERVE - 1, Ordering::SeqCst);
    until("member 3 leads", || three.nodes[&3].status().leader == Some(NodeId(3))).await;
    three.submit(3).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_full_follower_refuses_entries_and_catches_up_when_it_has_space() {
    let three = ThreeNodes::running().await;
    let before = three.submit(1).await;
    until("member 3 has it", || three.nodes[&3].status().size >= before.size).await;
    // A follower accepts entries that the others could commit without it, until half its reserve is left.
    three.disks[&3].available.store(RESERVE / 2, Ordering::SeqCst);
    let before = three.submit(1).await;
    until("member 3 has that, too", || three.nodes[&3].status().size >= before.size).await;
    three.disks[&3].available.store(RESERVE / 2 - 1, Ordering::SeqCst);
    for _ in 0..5 {
        three.submit(1).await;
    }
    let status = three.nodes[&3].status();
    assert_eq!(status.size, before.size, "nothing is taken in");
    assert_eq!(status.leader, Some(NodeId(1)), "heartbeats go on");
    // A majority confirms the read, so the error must blame this member, not the quorum.
    let read = three.nodes[&3].read_index().await.map(|view| view.size);
    assert!(matches!(read, Err(ReadError::Stalled(_))), "{read:?}");
    // No other member can sign for its bureau, and the ledger has space, so it must still accept submissions.
    let outcome = three.try_submit(3).await.expect("it needs no room to sign and to forward");
    until("it says so", || three.nodes[&3].status().has_alarm(AlarmCode::StorageFull)).await;
    three.disks[&3].available.store(u64::MAX, Ordering::SeqCst);
    three.assert_applied_on_time(&outcome).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_with_full_followers_refuses_new_submissions_and_completes_accepted_ones() {
    let three = ThreeNodes::running().await;
    let before = three.submit(1).await;
    for id in [2, 3] {
        three.disks[&id].available.store(RESERVE, Ordering::SeqCst);
    }
    // The leader learns of it only from their next responses. Submissions accepted meanwhile must complete.
    let mut refused = None;
    for _ in 0..200 {
        refused = three.try_submit(1).await.err();
        if refused.is_some() {
            break;
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    let refused = refused.expect("it hears of it");
    assert!(matches!(refused, SubmitError::NotWritten(Refusal::StorageFull { .. })), "{refused}");
    for node in three.nodes.values() {
        node.read_index().await.expect("reads go on");
    }
    // One of the two suffices for a majority.
    three.disks[&2].available.store(u64::MAX, Ordering::SeqCst);
    let outcome = three.submit(1).await;
    assert!(outcome.size > before.size);
    three.assert_applied_on_time(&outcome).await;
}

/// The free space that a stopped member last reported must not count.
#[tokio::test(flavor = "multi_thread")]
async fn a_leader_with_one_full_and_one_stopped_follower_refuses_writes() {
    let three = ThreeNodes::running().await;
    let before = three.submit(1).await;
    three.disks[&2].available.store(RESERVE - 1, Ordering::SeqCst);
    three.nodes[&3].shutdown().await;
    let refused = async || {
        let refused = three.try_submit(1).await.err()?;
        matches!(&refused, SubmitError::NotWritten(Refusal::StorageFull { nodes }) if *nodes == [NodeId(2)])
            .then_some(())
    };
    let deadline = Instant::now() + Duration::from_secs(30);
    while refused().await.is_none() {
        assert!(Instant::now() < deadline, "it takes what can't be written");
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
    three.disks[&2].available.store(u64::MAX, Ordering::SeqCst);
    assert!(three.submit(1).await.size > before.size);
}

/// Reads need the new leader's blank entry on a majority, or no member knows what is committed. A leader that
/// has space and has not yet heard from the others accepts a submission meanwhile, which then waits for space
/// on a follower.
#[tokio::test(flavor = "multi_thread")]
async fn all_members_serve_reads_under_a_new_leader_whose_followers_are_full() {
    let three = ThreeNodes::running().await;
    let before = three.submit(1).await;
    for node in three.nodes.values() {
        until("all have it", || node.status().size >= before.size).await;
    }
    for id in [1, 3] {
        three.disks[&id].available.store(RESERVE / 2 - 1, Ordering::SeqCst);
    }
    three.make_leader(2).await;
    let reads = async {
        for node in three.nodes.values() {
            node.read_index().await.expect("reads go on");
        }
    };
    let (submitted, ()) = tokio::join!(three.try_submit(2), reads);
    assert!(submitted.is_err(), "no majority has room for it");
    for disk in three.disks.values() {
        disk.available.store(u64::MAX, Ordering::SeqCst);
    }
    three.assert_applied_on_time(&three.submit(3).await).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_whose_flush_hangs_transfers_leadership_and_later_fails() {
    let three = ThreeNodes::with_a_record().await;
    three.disks[&1].is_stuck.store(true, Ordering::SeqCst);
    // The others commit these without it, which shows that their disks are quicker.
    while three.leader().is_none_or(|leader| leader == NodeId(1)) {
        assert_eq!(three.nodes[&1].status().state, NodeState::Running, "it hands over before it ends");
        drop(three.try_submit(2).await);
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    three.submit(2).await;
    until("member 1 gives up", || matches!(three.nodes[&1].status().state, NodeState::Failed(_))).await;
    three.disks[&1].is_stuck.store(false, Ordering::SeqCst);
    three.submit(3).await;
}

/// Disks that share storage are slow together. A slow flush must not stop all members campaigning for 30 s.
#[tokio::test(flavor = "multi_thread")]
async fn members_that_all_had_a_slow_flush_elect_one_of_them_when_their_leader_is_gone() {
    let three = ThreeNodes::with_a_record().await;
    let stick = |is_stuck| [2, 3].map(|id| three.disks[&id].is_stuck.store(is_stuck, Ordering::SeqCst));
    stick(true);
    let slow_flushes = async {
        until("both have had one", || three.has_had_slow_flush(2) && three.has_had_slow_flush(3)).await;
        stick(false);
    };
    tokio::join!(three.submit(1), slow_flushes);
    three.nodes[&1].shutdown().await;
    tokio::time::timeout(Duration::from_secs(20), three.submit(2)).await.expect("the two are a majority");
}

/// A stopped process or a migrated machine sees its clock jump. All of the members' tasks run on this test's
/// one thread, so blocking it pauses them.
#[tokio::test]
async fn a_process_pause_is_not_mistaken_for_a_hung_flush() {
    let three = ThreeNodes::with_a_record().await;
    let is_stuck = &three.disks[&3].is_stuck;
    is_stuck.store(true, Ordering::SeqCst);
    three.submit(1).await;
    until("member 3 watches its flush", || three.has_had_slow_flush(3)).await;
    std::thread::sleep(Duration::from_secs(11));
    tokio::time::sleep(Duration::from_millis(500)).await;
    is_stuck.store(false, Ordering::SeqCst);
    assert_eq!(three.nodes[&3].status().state, NodeState::Running);
    three.submit(3).await;
}

/// A state dump that used up the disk's last free space would stop its member.
#[tokio::test(flavor = "multi_thread")]
async fn a_state_dump_that_would_use_the_reserve_is_skipped_until_there_is_space() {
    let three = ThreeNodes::running().await;
    let (node, state) = (&three.nodes[&3], three.root.path().join("node-3/ledger/world"));
    let newest_after = async |records: u64| {
        let size = three.try_submit_many(1, records).await.expect("the others have room").size;
        until("member 3 has them", || node.status().size >= size).await;
        node.trigger_recovery_point().await.expect("it runs");
        assert_eq!(node.status().recovery_point_size, size);
        let dumps = FileDisk.list(&state).expect("listed").into_iter().map(|dump| dump.name);
        state.join(dumps.max().expect("there is one"))
    };
    let mut last = newest_after(2_000).await;
    while last.metadata().expect("it is there").len() <= RESERVE / 2 {
        last = newest_after(2_000).await;
    }
    three.disks[&3].available.store(RESERVE, Ordering::SeqCst);
    assert_eq!(newest_after(1).await, last);
    let alarms = node.status().alarms;
    assert!(alarms.iter().any(|alarm| alarm.code == AlarmCode::StorageLow), "{alarms:?}");
    three.disks[&3].available.store(u64::MAX, Ordering::SeqCst);
    assert!(newest_after(1).await > last);
}

/// All of openraft's tasks share one thread here, as in a member's process.
#[tokio::test]
async fn a_leader_that_waits_for_its_disk_to_read_old_entries_goes_on_with_new_ones() {
    let three = ThreeNodes::running().await;
    let before = three.submit(1).await;
    until("member 3 has it", || three.nodes[&3].status().size >= before.size).await;
    // Member 3 accepts no entries until it has space again. By then, the first ones that it lacks are no
    // longer in the leader's memory.
    three.disks[&3].available.store(0, Ordering::SeqCst);
    while three.nodes[&1].status().size.0 < 80_000 {
        if three.try_submit_many(1, 2_000).await.is_err() {
            // The bureau exceeded its rate limit.
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    }
    let reads = &three.disks[&1].log_reads;
    reads.are_held.store(true, Ordering::SeqCst);
    three.disks[&3].available.store(u64::MAX, Ordering::SeqCst);
    until("the leader reads old entries", || reads.any_held.load(Ordering::SeqCst)).await;
    let last = three.submit(1).await;
    assert_eq!(three.leader(), Some(NodeId(1)), "heartbeats go on");
    reads.are_held.store(false, Ordering::SeqCst);
    until("member 3 has all", || three.nodes[&3].status().size >= last.size).await;
}
