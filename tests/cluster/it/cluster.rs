//! Real nodes in one process, on real files.

use std::sync::Arc;
use std::time::{Duration, Instant};

use harness::cluster::{Cluster, ClusterOptions};
use harness::ledger::submission;
use muniment_core::verify::{Outcome as Verified, verify};
use muniment_core::{LeafIndex, Suite};
use muniment_raft::{Environment as _, Submission, SystemEnvironment, Wait};
use muniment_state_machine::Outcome;
use muniment_storage::FileDisk;

use crate::scene::{Scene, until};

async fn start(cluster: &mut Cluster<SystemEnvironment>, root: &std::path::Path) {
    for id in cluster.ids() {
        let dir = root.join(format!("node-{id}"));
        cluster.start(id, Arc::new(FileDisk), dir).await.expect("the node starts");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn what_is_cosigned_survives_a_restart_of_every_node_and_verifies_offline() {
    for suite in [Suite::Blake3, Suite::Sha256] {
        let root = tempfile::tempdir().expect("a temporary directory");
        let mut cluster = Cluster::new(SystemEnvironment, ClusterOptions::new(suite, 3));
        start(&mut cluster, root.path()).await;
        cluster.node(1).initialize().await.expect("the ledger begins");
        let ledger_id = cluster.founding().ledger_id();
        let now = SystemEnvironment.now();
        for number in 1..=3 {
            let records = submission(&ledger_id, number, 1, 5, now, Wait::Cosigned);
            let node = cluster.node(u64::from(number));
            let outcome = node.submit_local(records.clone()).await.expect("it is written");
            assert!(matches!(outcome.outcomes[..], [Outcome::Appended { .. }, ..]), "{outcome:?}");
            let again = node.submit_local(records).await.expect("it is known");
            assert!(matches!(again.outcomes[..], [Outcome::Duplicate { .. }, ..]), "{again:?}");
            node.wait_cosigned(outcome.size).await.expect("q bureaus sign");
        }
        let receipt = cluster.node(2).receipt(LeafIndex(7)).await.expect("the proof holds");
        let trust = cluster.node(2).trust_file();
        cluster.stop_all().await;
        assert_eq!(verify(&receipt.text, &trust).outcome, Verified::Verified);
        start(&mut cluster, root.path()).await;
        for node in cluster.running() {
            node.wait_running().await.expect("it recovers");
            let view = node.read_index().await.expect("a majority is there");
            assert_eq!(view.size.0, 15);
            let after = node.receipt(LeafIndex(7)).await.expect("the proof holds");
            assert_eq!(verify(&after.text, &trust).outcome, Verified::Verified);
            // The paths lead to this node's newest checkpoint, which need not be the other nodes'.
            assert_eq!(
                (after.receipt.leaf.stub, &after.receipt.leaf.content),
                (receipt.receipt.leaf.stub, &receipt.receipt.leaf.content)
            );
        }
        cluster.stop_all().await;
    }
}

/// An admission's inclusion path is built from stored group roots and from records that are read again. It
/// must be right at every position, wherever the groups end and whichever records did not become leaves.
#[tokio::test(flavor = "multi_thread")]
async fn every_leaf_of_an_admission_of_any_size_has_a_receipt_that_verifies() {
    for suite in [Suite::Blake3, Suite::Sha256] {
        let root = tempfile::tempdir().expect("a temporary directory");
        let mut cluster = Cluster::new(SystemEnvironment, ClusterOptions::new(suite, 1));
        start(&mut cluster, root.path()).await;
        let node = cluster.node(1);
        node.initialize().await.expect("the ledger begins");
        let ledger_id = cluster.founding().ledger_id();
        let now = SystemEnvironment.now();
        let single = |serial| submission(&ledger_id, 1, serial, 1, now, Wait::Committed);
        let (mut serial, mut leaves) = (1, Vec::new());
        for count in [1, 31, 32, 33, 64, 100] {
            // Make two admissions. The second repeats the first's submissions, each beside a new one, so half
            // of its records are duplicates and do not become leaves.
            let first: Vec<Submission> = (serial..serial + count).map(single).collect();
            let with_new = |(known, new): (&Submission, u64)| [known.clone(), single(new)];
            let second = first.iter().zip(serial + count..).flat_map(with_new).collect();
            serial += 2 * count;
            for group in [first, second] {
                let outcome = node.submit_local_group(group).await.expect("it is written");
                leaves.extend(outcome.outcomes.iter().filter_map(|outcome| match outcome {
                    Outcome::Appended { leaf, .. } => Some(*leaf),
                    Outcome::Duplicate { .. } | Outcome::Rejected(_) => None,
                }));
            }
        }
        assert_eq!(leaves.len(), 2 * 261, "half of each second admission was known");
        let trust = node.trust_file();
        for leaf in &leaves {
            let receipt = node.receipt(*leaf).await.expect("the proof holds");
            assert_eq!(receipt.receipt.leaf.index, *leaf);
            assert_eq!(verify(&receipt.text, &trust).outcome, Verified::Verified, "leaf {leaf}");
        }
        cluster.remove(muniment_core::NodeId(1)).expect("it runs").shutdown().await;
    }
}

/// A retry's entry is sealed like any other, but adds no leaf, so there is nothing to sign. If members waited
/// for that signature, a retry followed by an idle period would stop all writes.
#[tokio::test(flavor = "multi_thread")]
async fn a_retry_before_an_idle_period_does_not_stop_the_ledger() {
    let root = tempfile::tempdir().expect("a temporary directory");
    let mut options = ClusterOptions::new(Suite::Blake3, 3);
    options.limits.seal_lag_max = Duration::from_secs(1);
    let mut cluster = Cluster::new(SystemEnvironment, options);
    start(&mut cluster, root.path()).await;
    cluster.node(1).initialize().await.expect("the ledger begins");
    let ledger_id = cluster.founding().ledger_id();
    let new = |serial| submission(&ledger_id, 1, serial, 1, SystemEnvironment.now(), Wait::Cosigned);
    let (first, node) = (new(1), cluster.node(1).clone());
    node.submit_local(first.clone()).await.expect("it is written");
    tokio::time::sleep(Duration::from_millis(300)).await;
    let again = node.submit_local(first).await.expect("it is known");
    assert!(matches!(again.outcomes[..], [Outcome::Duplicate { .. }]), "{again:?}");
    tokio::time::sleep(Duration::from_millis(1_500)).await;
    let begun = Instant::now();
    while let Err(error) = node.submit_local(new(2)).await {
        assert!(begun.elapsed() < Duration::from_secs(10), "refused for good: {error}");
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    cluster.stop_all().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lone_survivor_with_a_backlog_reports_the_lost_quorum() {
    let mut scene = Scene::bootstrap(|options| options.limits.waiting_bytes_max = 0).await;
    scene.submit(1, 1).await;
    scene.stop(2).await;
    scene.stop(3).await;
    let (node, ledger_id) = (scene.cluster.node(1).clone(), scene.cluster.founding().ledger_id());
    until("it misses its quorum", || node.status().quorum_lost.is_some()).await;
    let new = |serial| submission(&ledger_id, 1, serial, 1, SystemEnvironment.now(), Wait::Committed);
    // The first waits for a majority, and fills the queue.
    let refused = tokio::select! {
        biased;
        first = node.submit_local(new(100)) => panic!("the first did not wait: {first:?}"),
        second = node.submit_local(new(101)) => second.unwrap_err(),
    };
    assert_eq!(refused.reason(), muniment_core::Reason::NoQuorum, "{refused}");
    scene.stop(1).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_write_for_a_checkpoint_waits_for_the_seal_but_holds_back_no_other() {
    let never = Duration::from_secs(3_600);
    let mut scene = Scene::bootstrap(|options| {
        (options.timings.seal_interval, options.timings.seal_interval_min) = (never, never);
        options.timings.peer_call = never;
    })
    .await;
    scene.make_leader(1).await;
    let ledger_id = scene.cluster.founding().ledger_id();
    for (id, wait) in [(1, Wait::Committed), (2, Wait::Committed), (2, Wait::Cosigned)] {
        scene.serial += 2;
        let number = u32::try_from(id).expect("a small id");
        let patient =
            submission(&ledger_id, number, scene.serial, 1, SystemEnvironment.now(), Wait::CosignedOnly);
        let node = scene.cluster.node(id).clone();
        let mut held = tokio::spawn(async move { node.submit_local(patient).await });
        assert!(tokio::time::timeout(Duration::from_millis(200), &mut held).await.is_err(), "it is held");
        // On a busy machine, the first of these may reach the leader before it.
        let mut entries = Vec::new();
        while !held.is_finished() {
            entries.push(scene.try_submit(id, 1, wait).await.expect("it is written").log_index);
        }
        let held = held.await.expect("it does not panic").expect("it is written");
        assert!(entries.contains(&held.log_index), "it goes with the next entry");
    }
    scene.cluster.stop_all().await;
}
