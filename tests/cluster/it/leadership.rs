//! Transfers of leadership, in virtual time.

use std::sync::Arc;
use std::time::Duration;

use harness::ledger::submission;
use harness::random::Random;
use harness::swarm::bounded::bounded;
use harness::swarm::cluster::SimCluster;
use harness::swarm::machine::sleep;
use harness::swarm::setup::Setup;
use muniment_core::NodeId;
use muniment_raft::Wait;

const SEEDS: u64 = 5;
/// Long enough for an election, and for an idle cluster to finish all pending work.
const SETTLE_TIME: Duration = Duration::from_secs(5);

/// Returns an idle cluster, its leader and a follower.
async fn settled(seed: u64) -> (Arc<SimCluster>, NodeId, NodeId) {
    let cluster = SimCluster::new(Setup::honest(3), &Random::new(seed));
    assert!(cluster.bootstrap().await, "the ledger begins");
    sleep(SETTLE_TIME).await;
    let (leader, _) = cluster.leaders()[0];
    let follower = cluster.nodes().into_iter().find(|node| *node != leader).expect("there are three");
    (cluster, leader, follower)
}

fn for_each_seed<F: Future<Output = ()> + 'static>(scenario: fn(u64) -> F) {
    for seed in 0..SEEDS {
        let ended = bounded(seed, move || scenario(seed));
        assert_eq!((ended.panics, ended.result), (Vec::new(), Ok(())), "seed {seed}");
    }
}

#[test]
fn a_transfer_does_not_wait_for_the_lease_of_the_leader() {
    for_each_seed(|seed| async move {
        let (cluster, leader, successor) = settled(seed).await;
        let (_, raft_term) = cluster.leaders()[0];
        cluster.handle(leader).expect("it is on").transfer_leader(successor).await.expect("it runs");
        sleep(Duration::from_millis(200)).await;
        assert_eq!(cluster.leaders(), [(successor, raft_term + 1)]);
        cluster.stop().await;
    });
}

#[test]
fn writes_continue_after_a_transfer_to_a_member_that_is_down() {
    for_each_seed(|seed| async move {
        let (cluster, leader, successor) = settled(seed).await;
        assert!(cluster.cut_power(successor));
        let node = cluster.handle(leader).expect("it is on");
        node.transfer_leader(successor).await.expect("it runs");
        sleep(SETTLE_TIME).await;
        let (number, at) = (cluster.bureaus.bureau_of(leader).0, cluster.machine(leader).wall_clock());
        let one = submission(&cluster.bureaus.founding.ledger_id(), number, 1, 1, at, Wait::Committed);
        node.submit_local(one).await.expect("it is written");
        cluster.stop().await;
    });
}
