//! A bootstrapped cluster of real members, three by default, in one process and on real files and threads.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use harness::cluster::{Cluster, ClusterOptions};
use harness::ledger::submission;
use muniment_core::record;
use muniment_core::v1::record::Body;
use muniment_core::{NodeId, Suite, TreeSize};
use muniment_raft::{
    Environment, Handle, NodeState, Status, SubmissionOutcome, SubmitError, SystemEnvironment, Timings, Wait,
};
use muniment_storage::FileDisk;
use tempfile::TempDir;

pub(crate) const TIMEOUT: Duration = Duration::from_secs(60);

pub(crate) struct Scene {
    pub(crate) cluster: Cluster<SystemEnvironment>,
    pub(crate) serial: u64,
    root: TempDir,
}

impl Scene {
    /// Starts the members with the options that `change` sets, and bootstraps the ledger at member 1.
    pub(crate) async fn bootstrap(change: impl FnOnce(&mut ClusterOptions)) -> Self {
        let mut options = ClusterOptions::new(Suite::Blake3, 3);
        change(&mut options);
        let nodes = u64::from(options.nodes);
        let cluster = Cluster::new(SystemEnvironment, options);
        let mut scene =
            Self { cluster, root: tempfile::tempdir().expect("a temporary directory"), serial: 0 };
        scene.start_all().await;
        for id in 1..=nodes {
            until("it has passed the rollback check", || scene.status(id).confirmed).await;
        }
        scene.cluster.node(1).initialize().await.expect("the ledger begins");
        scene.cluster.node(1).wait_running().await.expect("it runs");
        scene
    }

    pub(crate) fn dir(&self, id: u64) -> PathBuf {
        self.root.path().join(format!("node-{id}"))
    }

    pub(crate) async fn start(&mut self, id: u64) {
        let dir = self.dir(id);
        self.cluster.start(NodeId(id), Arc::new(FileDisk), dir).await.expect("the node starts");
    }

    /// Stops a member without a recovery point. It restarts from its last one, and applies the rest only when
    /// a leader reports it as committed.
    pub(crate) async fn stop(&mut self, id: u64) {
        self.cluster.remove(NodeId(id)).expect("it runs").shutdown().await;
    }

    /// Stops a member with a recovery point, as the server does.
    pub(crate) async fn stop_cleanly(&mut self, id: u64) {
        self.cluster.node(id).trigger_recovery_point().await.expect("it runs");
        self.stop(id).await;
    }

    /// Starts a member, and waits until it has recovered.
    pub(crate) async fn start_running(&mut self, id: u64) {
        self.start(id).await;
        self.cluster.node(id).wait_running().await.expect("it runs");
    }

    /// Starts a member while another stays down, and confirms its disk as an operator would.
    pub(crate) async fn start_confirmed(&mut self, id: u64) {
        self.start(id).await;
        self.cluster.node(id).confirm_disk().expect("it knows of no loss");
    }

    pub(crate) async fn start_all(&mut self) {
        for id in self.cluster.ids() {
            self.start(id.0).await;
        }
    }

    pub(crate) fn status(&self, id: u64) -> Status {
        self.cluster.node(id).status()
    }

    pub(crate) fn state(&self, id: u64) -> NodeState {
        self.status(id).state
    }

    /// Makes a member the leader of all running members.
    pub(crate) async fn make_leader(&self, id: u64) {
        make_leader(&self.cluster.running(), id).await;
    }

    /// Requests a certified snapshot, and waits until the first running member has its derived leaf. Returns
    /// the snapshot's size.
    pub(crate) async fn derive_leaf(&self) -> TreeSize {
        let node = &self.cluster.running()[0];
        let before = node.status().derived_size;
        let deadline = Instant::now() + TIMEOUT;
        // A new leader does not know of requests to the previous one, so ask again in each Raft term.
        let mut requested_in = None;
        loop {
            let status = node.status();
            if status.derived_size > before {
                return status.derived_size;
            }
            assert!(Instant::now() < deadline, "no derived leaf within {TIMEOUT:?}");
            if requested_in != Some(status.raft_term) && node.request_snapshot().await.is_ok() {
                requested_in = Some(status.raft_term);
            }
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    }

    /// Writes at member 1 until a log is purged. That takes two state dumps, and an idle ledger writes none, so a
    /// fast machine may not have got the second one from a test's own records.
    pub(crate) async fn write_until_purged(&mut self, is_purged: impl Fn() -> bool) {
        let deadline = Instant::now() + TIMEOUT;

        while !is_purged() {
            assert!(Instant::now() < deadline, "the log is not purged within {TIMEOUT:?}");
            self.submit(1, 20).await;
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
    }

    /// Submits `count` records at a node, once.
    pub(crate) async fn try_submit(
        &mut self,
        id: u64,
        count: u64,
        wait: Wait,
    ) -> Result<SubmissionOutcome, SubmitError> {
        let submission = self.next_submission(id, count, wait);
        self.cluster.node(id).submit_local(submission).await
    }

    fn next_submission(&mut self, id: u64, count: u64, wait: Wait) -> muniment_raft::Submission {
        self.serial += 1;
        let number = u32::try_from(id).expect("a small id");
        let ledger_id = self.cluster.founding().ledger_id();
        submission(&ledger_id, number, self.serial, count, SystemEnvironment.now(), wait)
    }

    /// As [`Self::submit`], with records of about 1 KiB. The usual ones add as much to the state as to the log.
    pub(crate) async fn submit_large(&mut self, id: u64, count: u64) {
        let mut submission = self.next_submission(id, count, Wait::Cosigned);
        for new in &mut submission.records {
            let mut large = record::decode(&new.bytes, None).expect("a valid record");
            if let Some(Body::AccessExecuted(access)) = &mut large.body {
                access.items = ('a'..='t').map(|letter| letter.to_string().repeat(40)).collect();
            }
            new.bytes = record::encode(&large).expect("a valid record").into();
        }

        let outcome = self.cluster.node(id).submit_local(submission).await.expect("it is written");
        self.cluster.node(id).wait_cosigned(outcome.size).await.expect("q bureaus sign");
    }

    /// Submits `count` records at a node, and waits until they are cosigned.
    pub(crate) async fn submit(&mut self, id: u64, count: u64) -> TreeSize {
        let outcome = self.try_submit(id, count, Wait::Cosigned).await.expect("it is written");
        self.cluster.node(id).wait_cosigned(outcome.size).await.expect("q bureaus sign");
        outcome.size
    }
}

/// Makes one of `nodes` the leader of all of them. A leadership transfer is only a hint, and fails while the
/// target lacks an entry, so it is repeated.
pub(crate) async fn make_leader<R: Environment>(nodes: &[Handle<R>], id: u64) {
    let deadline = Instant::now() + TIMEOUT;
    while !nodes.iter().all(|node| node.status().leader == Some(NodeId(id))) {
        assert!(Instant::now() < deadline, "member {id} does not lead within {TIMEOUT:?}");
        for node in nodes {
            let status = node.status();
            if status.leader == Some(status.node_id) && status.node_id != NodeId(id) {
                node.transfer_leader(NodeId(id)).await.expect("it runs");
            }
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

/// Sets election timeouts that even a busy machine does not reach, so that member 1 stays leader. Returns how
/// long a starting member would wait for a silent one.
pub(crate) fn slow_elections(timings: &mut Timings) -> Duration {
    timings.election_min = Duration::from_secs(14);
    timings.election_max = Duration::from_secs(15);
    timings.election_max * 2
}

/// Removes a file of a member's directory, and its copy.
pub(crate) fn remove_with_copy(dir: &Path, name: &str) {
    for name in [name.to_owned(), format!("{name}.copy")] {
        fs::remove_file(dir.join(name)).expect("the member wrote it");
    }
}

pub(crate) async fn until(what: &str, mut holds: impl FnMut() -> bool) {
    let deadline = Instant::now() + TIMEOUT;
    while !holds() {
        assert!(Instant::now() < deadline, "{what}: not within {TIMEOUT:?}");
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}
