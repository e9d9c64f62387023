//! A member one of whose workers is gone, in virtual time.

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
/// In which a cluster without load does all that it has to.
const QUIET: Duration = Duration::from_secs(2);
/// Entries that wait for apply. It verifies the first itself, and the two verify workers get the others in turn: behind
/// one that is lost there is one that could be applied.
const ENTRIES: u64 = 6;

/// Has one entry committed.
async fn write(cluster: &SimCluster, leader: NodeId, serial: u64) {
    let ledger_id = cluster.bureaus.founding.ledger_id();
    let (number, at) = (cluster.bureaus.bureau_of(leader).0, cluster.machine(leader).wall_clock());
    let one = submission(&ledger_id, number, serial, 1, at, Wait::Committed);
    cluster.handle(leader).expect("it is on").submit_local(one).await.expect("it is written");
}

/// What a follower without one of its verify workers says while entries wait for its apply worker, and when that has gone on.
async fn apply_without_a_verify_worker() -> (Status, Status) {
    let cluster = SimCluster::new(Setup::honest(3), &Random::new(SEED));
    assert!(cluster.begin().await, "the ledger begins");
    sleep(QUIET).await;
    let (leader, _) = cluster.leaders()[0];
    let follower = cluster.nodes().into_iter().find(|node| *node != leader).expect("there are three");
    let (machine, node) = (cluster.machine(follower), cluster.handle(follower).expect("it is on"));
    write(&cluster, leader, 0).await;
    sleep(QUIET).await;
    machine.lose_verify_worker();
    machine.stall_apply(true);
    for serial in 1..=ENTRIES {
        write(&cluster, leader, serial).await;
    }
    sleep(QUIET).await;
    let waiting = node.status();
    machine.stall_apply(false);
    sleep(QUIET).await;
    let after = node.status();
    cluster.stop().await;
    (waiting, after)
}

/// A member that passed over the entry would go on with another tree than the others.
#[test]
fn a_member_whose_verify_worker_is_gone_fails_at_that_entry_and_applies_none_after_it() {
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
