//! Members delete reports under an adopted floor, on real files and with a clock that jumps years.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use harness::cluster::{Cluster, ClusterOptions};
use harness::ledger::{access, submission};
use muniment_core::v1::record::Body;
use muniment_core::v1::{MemberCapabilities, Record};
use muniment_core::{LeafIndex, NodeId, RulesVersion, Suite, UnixMillis, record, retention};
use muniment_raft::{AlarmCode, Deletion, Environment as _, ReceiptError, Wait};
use muniment_storage::{FileDisk, StorageError};
use tempfile::TempDir;

use crate::certified_snapshots::findings;
use crate::clocks_and_disks::Machine;
use crate::scene::{TIMEOUT, make_leader, until};

const ALL: LeafIndex = LeafIndex(u64::MAX);
/// How the exchange IDs of bureau 1's reports begin.
const OLD_MARKER: &[u8] = b"exchange-1-";

struct Members {
    cluster: Cluster<Machine>,
    clock: Machine,
    serial: u64,
    root: TempDir,
}

impl Members {
    async fn bootstrap() -> Self {
        let mut options = ClusterOptions::new(Suite::Blake3, 3);
        options.limits.log_segment_bytes = 256 * 1024;
        options.timings.derive_again = Duration::from_secs(3);

        let clock = Machine::default();
        let cluster = Cluster::new(clock.clone(), options);
        let mut members = Self { cluster, clock, serial: 0, root: tempfile::tempdir().unwrap() };

        for id in 1..=3 {
            members.start(id).await;
        }
        until("all are confirmed", || members.cluster.running().iter().all(|node| node.status().confirmed))
            .await;
        members.cluster.node(1).initialize().await.unwrap();
        members
    }

    fn dir(&self, id: u64) -> PathBuf {
        self.root.path().join(id.to_string())
    }

    async fn start(&mut self, id: u64) {
        let dir = self.dir(id);
        self.cluster.start(NodeId(id), Arc::new(FileDisk), dir).await.unwrap();
    }

    async fn stop(&mut self, id: u64) {
        self.cluster.remove(NodeId(id)).unwrap().shutdown().await;
    }

    fn pass_days(&self, days: i64) {
        self.clock.ahead_ms.fetch_add(days * 86_400_000, Ordering::SeqCst);
    }

    /// A bureau submits reports, and then `body` in the same admission. Returns the last leaf, which all have.
    async fn submit(&mut self, bureau: u32, reports: u64, body: Option<Body>) -> LeafIndex {
        self.serial += 1;
        let ledger_id = self.cluster.founding().ledger_id();
        let now = self.clock.now();

        let count = reports + u64::from(body.is_some());
        let mut new = submission(&ledger_id, bureau, self.serial, count, now, Wait::Cosigned);
        if body.is_some() {
            let last = Record { body, actor: None, ..access(&ledger_id, bureau, 0, now) };
            new.records.last_mut().unwrap().bytes = record::encode(&last).unwrap().into();
        }

        // After a jump, the members need a moment to see that their clocks agree.
        let deadline = Instant::now() + TIMEOUT;
        let outcome = loop {
            match self.cluster.node(bureau.into()).submit_local(new.clone()).await {
                Ok(outcome) => break outcome,
                Err(error) => assert!(Instant::now() < deadline, "{error}"),
            }
            tokio::time::sleep(Duration::from_millis(100)).await;
        };
        assert!(!format!("{:?}", outcome.outcomes).contains("Rejected"), "{outcome:?}");

        for node in self.cluster.running() {
            until("it has the records", || node.view().is_ok_and(|view| view.size >= outcome.size)).await;
        }
        LeafIndex(outcome.size.0 - 1)
    }

    async fn delete(&self, id: u64) {
        let node = self.cluster.node(id);
        let deadline = Instant::now() + TIMEOUT;

        while let Deletion::Waiting(what) = node.delete_reports(ALL, UnixMillis(0)).await.unwrap() {
            assert!(Instant::now() < deadline, "member {id} still waits for {what}");
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    }

    async fn is_deleted(&self, id: u64, leaf: LeafIndex) -> bool {
        match self.cluster.node(id).receipt(leaf).await {
            Ok(_) => false,
            Err(ReceiptError::Storage(StorageError::Pruned { .. })) => true,
            Err(error) => panic!("member {id}, leaf {leaf}: {error}"),
        }
    }
}

fn files_with_old_reports(dir: &Path) -> Vec<PathBuf> {
    let has_marker = |path: &Path| {
        fs::read(path).is_ok_and(|bytes| bytes.windows(OLD_MARKER.len()).any(|at| at == OLD_MARKER))
    };
    let search = |path: PathBuf| match path.is_dir() {
        true => files_with_old_reports(&path),
        false => Vec::from_iter(has_marker(&path).then_some(path)),
    };

    fs::read_dir(dir).unwrap().flat_map(|entry| search(entry.unwrap().path())).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn members_that_have_deleted_different_amounts_rejoin_repair_and_restart() {
    let mut members = Members::bootstrap().await;
    let capabilities =
        MemberCapabilities { node_id: 1, rules_max: RulesVersion::NEWEST.0.into(), build: String::new() };
    let permanent = members.submit(1, 40, Some(Body::MemberCapabilities(capabilities))).await;
    let old = LeafIndex(permanent.0 - 1);

    members.pass_days(1_200);
    let floor = UnixMillis(members.clock.now().0 - retention::AGE_MIN_MS - 60_000);
    members.submit(2, 0, Some(retention::proposal(floor, LeafIndex(0)))).await;
    members.submit(3, 0, Some(retention::proposal(floor, LeafIndex(0)))).await;
    let recent = members.submit(2, 5, None).await;

    let during_notice = members.cluster.node(1).delete_reports(ALL, UnixMillis(0)).await.unwrap();
    assert!(matches!(during_notice, Deletion::Waiting(what) if what.contains("floor")));

    // Member 2 keeps everything.
    members.pass_days(31);
    members.submit(2, 1, None).await;
    members.delete(1).await;

    assert!(members.is_deleted(1, old).await && !members.is_deleted(2, old).await);
    assert!(!members.is_deleted(1, permanent).await && !members.is_deleted(1, recent).await);
    assert_eq!(files_with_old_reports(&members.dir(1)), Vec::<PathBuf>::new());
    assert_ne!(files_with_old_reports(&members.dir(2)), Vec::<PathBuf>::new());

    // A wiped member gets the files of the leader.
    make_leader(&members.cluster.running(), 1).await;
    members.stop(3).await;
    fs::remove_dir_all(members.dir(3)).unwrap();
    members.start(3).await;
    members.submit(2, 1, None).await;
    assert!(members.is_deleted(3, old).await && !members.is_deleted(3, permanent).await);
    members.submit(3, 1, None).await;

    // A member that has deleted starts without its first kept segment.
    members.stop(1).await;
    fs::remove_file(members.dir(1).join("ledger/records/3y/00000001")).unwrap();
    members.start(1).await;
    members.submit(2, 1, None).await;
    assert!(
        members.cluster.node(1).status().alarms.iter().any(|alarm| alarm.code == AlarmCode::EvidenceRepaired)
    );
    assert!(members.is_deleted(1, old).await && !members.is_deleted(1, recent).await);

    // No peer has the damaged segment any more, and its deletion ends the repair.
    let damaged = members.dir(2).join("ledger/records/3y/00000000");
    fs::write(&damaged, b"").unwrap();
    let keeper = members.cluster.node(2);
    keeper.view().unwrap().files.record(old).unwrap_err();
    let has_remedy =
        || keeper.status().alarms.iter().any(|alarm| alarm.text.contains("deleted it as expired"));
    until("it names the remedy", has_remedy).await;
    members.delete(2).await;
    assert!(members.is_deleted(2, old).await);

    members.cluster.stop_all().await;
    for id in 1..=3 {
        assert_eq!(findings(&members.dir(id)), Vec::<String>::new(), "member {id}");
        assert_eq!(files_with_old_reports(&members.dir(id)), Vec::<PathBuf>::new());
    }
}
