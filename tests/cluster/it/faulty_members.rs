//! Tests members whose tree diverges, or whose apply worker panics or lags, on real nodes, files and threads.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use harness::cluster::ClusterOptions;
use muniment_core::{Flag, NodeId, RulesVersion, TreeSize};
use muniment_raft::{AlarmCode, NodeState, Notary, OwnState, Refusal, SubmitError, Timings, Wait};
use muniment_state_machine::LedgerState;
use muniment_state_machine::judge::{Candidate, Judgement, Rules};
use muniment_state_machine::rules::V1;

use crate::scene::{Scene, TIMEOUT, until};

/// This build's rules plus an extra flag on every record, so that the tree diverges from the first record.
#[derive(Debug)]
struct Diverging;

impl Rules for Diverging {
    fn version(&self) -> RulesVersion {
        muniment_core::RulesVersion::NEWEST
    }

    fn judge(&self, state: &LedgerState, candidate: &Candidate<'_>) -> Judgement {
        let mut judgement = V1.judge(state, candidate)?;
        judgement.verdict = judgement.verdict.with(Flag::V01);
        Ok(judgement)
    }
}

/// Gives one node diverging rules. Seals are a minute apart, so only the root prefix in entries can reveal
/// the divergence.
fn diverge(options: &mut ClusterOptions, node: u64) {
    options.rules = Arc::new(move |id| (id == NodeId(node)).then(|| Arc::new(Diverging) as Arc<dyn Rules>));
    options.timings.seal_interval = Duration::from_secs(60);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_member_with_another_tree_than_the_majority_signs_nothing_and_halts() {
    let mut scene = Scene::bootstrap(|options| diverge(options, 3)).await;
    for _ in 0..3 {
        scene.try_submit(1, 2, Wait::Committed).await.expect("it is written");
    }
    until("node 3 halts", || matches!(scene.state(3), NodeState::Halted(_))).await;
    let status = scene.status(3);
    assert_eq!(status.signed_size, TreeSize(0), "divergence is found before anything is signed");
    assert!(status.has_alarm(AlarmCode::RootMismatch), "{:?}", status.alarms);
    // It keeps its data and serves local reads. The others continue, and reach q without it.
    assert!(scene.cluster.node(3).view().expect("reads go on").size.0 > 0);
    let outcome = scene.try_submit(2, 1, Wait::Cosigned).await.expect("it is written");
    scene.cluster.node(2).wait_cosigned(outcome.size).await.expect("q bureaus sign");
    assert_eq!(scene.status(1).alarms, []);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_with_another_tree_than_the_majority_steps_down_and_halts() {
    let mut scene = Scene::bootstrap(|options| diverge(options, 1)).await;
    scene.make_leader(1).await;
    let term = scene.status(2).raft_term;
    for _ in 0..2 {
        // The second write may already find no quorum, because the followers have seen the divergence.
        drop(scene.try_submit(1, 2, Wait::Committed).await);
    }
    until("another node leads", || {
        let leader = scene.status(2).leader;
        leader.is_some_and(|leader| leader != NodeId(1))
    })
    .await;
    let outcome = scene.try_submit(2, 1, Wait::Cosigned).await.expect("the others are a majority");
    scene.cluster.node(3).wait_cosigned(outcome.size).await.expect("q bureaus sign");
    until("node 1 halts", || matches!(scene.state(1), NodeState::Halted(_))).await;
    let alarms = scene.status(2).alarms;
    let seen = format!("that of the leader of Raft term {term} ");
    assert!(
        alarms.iter().any(|alarm| alarm.code == AlarmCode::RootMismatch && alarm.text.contains(&seen)),
        "{alarms:?}"
    );
    assert!(matches!(scene.state(2), NodeState::Running) && matches!(scene.state(3), NodeState::Running));
}

/// The others refuse a Raft term, not a member, or a repaired member could not lead until they restarted.
#[tokio::test(flavor = "multi_thread")]
async fn a_leader_that_was_refused_for_its_tree_is_accepted_in_a_later_term() {
    let is_diverging = Arc::new(AtomicBool::new(true));
    let diverges = Arc::clone(&is_diverging);
    let mut scene = Scene::bootstrap(move |options| {
        diverge(options, 1);
        options.rules = Arc::new(move |id| {
            (id == NodeId(1) && diverges.load(Ordering::SeqCst))
                .then(|| Arc::new(Diverging) as Arc<dyn Rules>)
        });
    })
    .await;
    let others = [scene.cluster.node(2), scene.cluster.node(3)];
    scene.make_leader(1).await;
    let refused_term = others[0].status().raft_term;
    for _ in 0..2 {
        // The second write may already find no quorum, because the followers have seen the divergence.
        drop(scene.try_submit(1, 2, Wait::Committed).await);
    }
    let other_leader = || others[0].status().leader.filter(|leader| *leader != NodeId(1));
    until("another node leads", || other_leader().is_some()).await;
    for node in &others {
        let seen = format!("that of the leader of Raft term {refused_term} ");
        until("it has seen the other tree", || {
            node.status()
                .alarms
                .iter()
                .any(|alarm| alarm.code == AlarmCode::RootMismatch && alarm.text.contains(&seen))
        })
        .await;
    }
    let size = scene.try_submit(2, 1, Wait::Committed).await.expect("the others are a majority").size;
    until("node 1 halts", || matches!(scene.state(1), NodeState::Halted(_))).await;

    // Repair it, with this build's rules and an empty disk. The others keep running.
    scene.stop(1).await;
    std::fs::remove_dir_all(scene.dir(1)).expect("removed");
    is_diverging.store(false, Ordering::SeqCst);
    scene.start(1).await;
    let repaired = scene.cluster.node(1);
    until("node 1 is back", || {
        let status = repaired.status();
        status.state == NodeState::Running && status.signs && status.size >= size
    })
    .await;
    scene.make_leader(1).await;
    let term = repaired.status().raft_term;
    assert!(term > refused_term);
    let size = scene.try_submit(1, 1, Wait::Committed).await.expect("its entries are taken").size;
    for node in &others {
        until("it applies the entry of node 1", || node.status().size >= size).await;
        assert_eq!(node.view().expect("it runs").raft_term, term, "the entry is of the term of node 1");
    }
}

/// Here the leader learns of its divergence from the others' signatures, before its next entry reveals it to
/// them. It must step down, or no write could succeed.
#[tokio::test(flavor = "multi_thread")]
async fn a_leader_that_halts_lets_another_one_lead() {
    let mut scene = Scene::bootstrap(|options| {
        diverge(options, 1);
        options.timings.seal_interval = Timings::lan().seal_interval;
    })
    .await;
    scene.make_leader(1).await;
    drop(scene.try_submit(1, 1, Wait::Committed).await);
    until("node 1 halts", || matches!(scene.state(1), NodeState::Halted(_))).await;
    scene.try_submit(2, 1, Wait::Cosigned).await.expect("the others are a majority");
    assert_ne!(scene.status(2).leader, Some(NodeId(1)));
}

/// Panics in apply, outside the rules, from some size on.
struct Panicking(TreeSize);

impl Notary for Panicking {
    fn seals(&self, marked: bool, size: TreeSize) -> bool {
        assert!(size < self.0, "a fault of this build");
        marked
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_panicked_twice_at_one_entry_stays_up_for_reads_and_names_the_entry() {
    let mut scene = Scene::bootstrap(|options| {
        options.notary = Arc::new(|id| match id {
            NodeId(3) => Arc::new(Panicking(TreeSize(6))),
            _ => Arc::new(OwnState),
        });
    })
    .await;
    scene.try_submit(1, 5, Wait::Committed).await.expect("it is written");
    until("node 3 has it", || scene.status(3).size == TreeSize(5)).await;
    scene.cluster.node(3).trigger_recovery_point().await.expect("it runs");
    scene.try_submit(1, 5, Wait::Committed).await.expect("it is written");
    for _ in 0..2 {
        until("node 3 fails", || matches!(scene.state(3), NodeState::Failed(_))).await;
        scene.cluster.remove(NodeId(3)).expect("it was there").shutdown().await;
        // The following entries are sent to an apply worker that has halted.
        for _ in 0..70 {
            scene.try_submit(1, 1, Wait::Committed).await.expect("it is written");
        }
        scene.start(3).await;
    }
    until("node 3 halts", || matches!(scene.state(3), NodeState::Halted(_))).await;
    let NodeState::Halted(reason) = scene.state(3) else { panic!("it was halted") };
    assert!(reason.contains("crashed this node 2 times"), "{reason}");
    assert_eq!(scene.cluster.node(3).view().expect("reads go on").size, TreeSize(5));
    scene.try_submit(2, 1, Wait::Committed).await.expect("the others go on");
    tokio::time::sleep(Duration::from_secs(1)).await;
    assert!(matches!(scene.state(3), NodeState::Halted(_)), "{:?}", scene.state(3));
}

/// Blocks the apply worker while the flag is set.
struct Blocking(Arc<AtomicBool>);

impl Notary for Blocking {
    fn seals(&self, marked: bool, _: TreeSize) -> bool {
        while self.0.load(Ordering::SeqCst) {
            std::thread::sleep(Duration::from_millis(1));
        }
        marked
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_quorum_that_does_not_keep_up_with_applying_holds_the_leader_back() {
    let held = Arc::new(AtomicBool::new(true));
    let hold = Arc::clone(&held);
    let mut scene = Scene::bootstrap(move |options| {
        options.limits.unapplied_bytes_max = 20_000;
        options.notary = Arc::new(move |id| match id {
            NodeId(1) => Arc::new(OwnState),
            _ => Arc::new(Blocking(Arc::clone(&hold))),
        });
    })
    .await;
    scene.make_leader(1).await;
    let refused = loop {
        assert!(scene.serial < 500, "500 submissions were taken in that the quorum did not apply");
        match scene.try_submit(1, 20, Wait::Committed).await {
            Ok(_) => {}
            Err(SubmitError::NotWritten(refusal)) => break refusal,
            Err(unknown) => panic!("{unknown}"),
        }
    };
    let Refusal::Overloaded { what, .. } = &refused else { panic!("{refused}") };
    assert!(what.contains("quorum"), "{refused}");
    held.store(false, Ordering::SeqCst);
    let deadline = Instant::now() + TIMEOUT;
    while scene.try_submit(1, 1, Wait::Committed).await.is_err() {
        assert!(Instant::now() < deadline, "it goes on when the quorum has caught up");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}
