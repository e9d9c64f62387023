//! Tests a member that has lost one of its workers, in virtual time.

use std::time::Duration;

use harness::ledger::submission;
use harness::random::Random;
use harness::swarm::bounded::bounded;
use harness::swarm::cluster::SimCluster;
use harness::swarm::machine::sleep;
use harness::swarm::setup::Setup;
use muniment_core::{LogIndex, NodeId};
use muniment_raft::{NodeState, Status, Wait};

const SEED: u64 = 1;
/// Long enough for an idle cluster to finish all pending work.
const SETTLE_TIME: Duration = Duration::from_secs(2);
/// The number of entries that wait for the apply worker. It verifies the first itself, and the two verify
/// workers take the others in turn. So a lost entry is followed by one that could be applied.
const ENTRIES: u64 = 6;

/// Commits one entry.
async fn write(cluster: &SimCluster, leader: NodeId, serial: u64) {
    let ledger_id = cluster.bureaus.founding.ledger_id();
    let (number, at) = (cluster.bureaus.bureau_of(leader).0, cluster.machine(leader).wall_clock());
    let one = submission(&ledger_id, number, serial, 1, at, Wait::Committed);
    cluster.handle(leader).expect("it is on").submit_local(one).await.expect("it is written");
}

/// Ends one of a follower's verify workers. Returns its status while entries wait for the stalled apply
/// worker, and after that has resumed.
async fn apply_without_a_verify_worker() -> (Status, Status) {
    let cluster = SimCluster::new(Setup::honest(3), &Random::new(SEED));
    assert!(cluster.bootstrap().await, "the ledger begins");
    sleep(SETTLE_TIME).await;
    let (leader, _) = cluster.leaders()[0];
    let follower = cluster.nodes().into_iter().find(|node| *node != leader).expect("there are three");
    let (machine, node) = (cluster.machine(follower), cluster.handle(follower).expect("it is on"));
    write(&cluster, leader, 0).await;
    sleep(SETTLE_TIME).await;
    machine.lose_verify_worker();
    machine.stall_apply(true);
    for serial in 1..=ENTRIES {
        write(&cluster, leader, serial).await;
    }
    sleep(SETTLE_TIME).await;
    let waiting = node.status();
    machine.stall_apply(false);
    sleep(SETTLE_TIME).await;
    let after = node.status();
    cluster.stop().await;
    (waiting, after)
}

/// A member that skipped the entry would continue with a different tree from the others.
#[test]
fn a_member_that_lost_a_verify_worker_fails_at_that_entry_and_applies_no_more() {
    let ended = bounded(SEED, apply_without_a_verify_worker);
    assert_eq!(ended.panics, Vec::<String>::new());
    let (waiting, after) = ended.result.expect("the run ends");
    assert_eq!(waiting.state, NodeState::Running);
    let NodeState::Failed(reason) = &after.state else { panic!("it is {}", after.state) };
    let applied = after.applied_index.expect("it has applied entries");
    let lost = LogIndex(applied.0 + 1);
    let expected = format!("at log index {lost}: verifying the batch failed");
    assert!(reason.contains(&expected), "it has applied up to log index {applied}, and says: {reason}");
    assert!(Some(lost) < waiting.committed_index, "a void run: no entry waited behind log index {lost}");
    assert!(after.size.0 < waiting.size.0 + ENTRIES, "it has {} leaves", after.size);
}
