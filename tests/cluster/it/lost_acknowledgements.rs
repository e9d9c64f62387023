//! Tests five members, of which one restarts without having reached the leader. That leader may still count an
//! acknowledgement which the member's disk has lost.

use std::sync::Arc;
use std::time::Instant;

use bytes::Bytes;
use futures::future::{BoxFuture, ready};
use futures::stream::BoxStream;
use futures::{FutureExt as _, StreamExt as _};
use muniment_core::NodeId;
use muniment_raft::{AlarmCode, Lane, NodeState, Timings, Transport, Unreachable, Wait};
use parking_lot::Mutex;

use crate::intercept::{Response, VOTES};
use crate::rollbacks::copy;
use crate::scene::{Scene, until};

const LEADER: u64 = 1;
const RESTORED: u64 = 5;
/// A request with records is longer than this, and a heartbeat is shorter.
const HEARTBEAT_BYTES_MAX: usize = 200;

/// What the links do not carry.
#[derive(Default)]
struct Faults {
    blocks_elections: bool,
    /// The members that get the leader's heartbeats, but not its entries.
    lagging: Vec<u64>,
    separates_leader_and_restored: bool,
}

impl Faults {
    fn passes(&self, from: NodeId, to: NodeId, request: &[u8]) -> bool {
        let is_election = request.first().is_some_and(|kind| VOTES.contains(kind));
        let is_between_the_two = [from.0, to.0] == [LEADER, RESTORED] || [to.0, from.0] == [LEADER, RESTORED];

        !(is_election && self.blocks_elections || is_between_the_two && self.separates_leader_and_restored)
    }
}

struct Faulty {
    from: NodeId,
    inner: Arc<dyn Transport>,
    faults: Arc<Mutex<Faults>>,
}

impl Transport for Faulty {
    fn call(&self, to: NodeId, lane: Lane, request: Bytes) -> BoxFuture<'static, Response> {
        if self.faults.lock().passes(self.from, to, &request) {
            return self.inner.call(to, lane, request);
        }

        ready(Err(Unreachable { to, reason: "the test fails this call".to_owned() })).boxed()
    }

    fn stream(&self, to: NodeId, requests: BoxStream<'static, Bytes>) -> BoxStream<'static, Response> {
        let from = self.from;
        let faults = Arc::clone(&self.faults);
        let passing = requests.take_while(move |request| {
            let faults = faults.lock();
            let is_withheld = faults.lagging.contains(&to.0) && request.len() > HEARTBEAT_BYTES_MAX;
            ready(faults.passes(from, to, request) && !is_withheld)
        });

        self.inner.stream(to, passing.boxed())
    }
}

async fn five_members(faults: &Arc<Mutex<Faults>>) -> Scene {
    let faults = Arc::clone(faults);

    Scene::bootstrap(|options| {
        options.nodes = 5;
        options.transport =
            Arc::new(move |from, inner| Arc::new(Faulty { from, inner, faults: faults.clone() }));
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn a_record_survives_that_a_leader_commits_with_a_lost_acknowledgement() {
    let faults = Arc::default();
    let mut scene = five_members(&faults).await;
    let size = scene.submit(LEADER, 5).await;

    // A signature after the copy would give the rollback away.
    until("it signs", || scene.status(RESTORED).signed_size >= size).await;
    scene.make_leader(LEADER).await;
    faults.lock().blocks_elections = true;
    scene.stop(RESTORED).await;
    let aside = scene.dir(RESTORED).with_extension("aside");
    copy(&scene.dir(RESTORED), &aside);
    scene.start_running(RESTORED).await;

    // Only the leader and this member get the record, so the submission times out.
    faults.lock().lagging = vec![2, 3, 4];
    scene.try_submit(LEADER, 7, Wait::Committed).await.expect_err("two of five are no majority");
    assert!(scene.status(RESTORED).last_log_index > scene.status(2).last_log_index);

    scene.stop(RESTORED).await;
    copy(&aside, &scene.dir(RESTORED));
    faults.lock().separates_leader_and_restored = true;
    scene.start(RESTORED).await;
    until("three others have responded", || scene.status(RESTORED).confirmed).await;

    // One more member completes the leader's majority. Then both fail.
    faults.lock().lagging = vec![3, 4];
    until("the leader commits the record", || scene.status(LEADER).size.0 >= size.0 + 7).await;
    let committed = scene.status(LEADER).size;
    scene.stop(LEADER).await;
    scene.stop(2).await;
    *faults.lock() = Faults::default();

    let began = Instant::now();
    until("several elections could have been held", || began.elapsed() > Timings::lan().election_max * 10)
        .await;
    for id in 3..=5 {
        let leader = scene.status(id).leader;
        assert!(leader.is_none_or(|leader| leader.0 == LEADER), "{leader:?} leads without the record");
    }
    until("it says what it waits for", || scene.status(RESTORED).has_alarm(AlarmCode::AwaitingMembers)).await;

    scene.start(LEADER).await;
    scene.start(2).await;
    for id in 1..=5 {
        until("it runs with the record", || {
            scene.state(id) == NodeState::Running && scene.status(id).size >= committed
        })
        .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn four_of_five_members_restart_without_their_leader_and_need_no_operator() {
    let mut scene = five_members(&Arc::default()).await;
    scene.make_leader(LEADER).await;
    let size = scene.submit(LEADER, 5).await;
    scene.cluster.stop_all().await;

    for id in 2..=5 {
        scene.start(id).await;
    }
    for id in 2..=5 {
        until("it runs", || scene.state(id) == NodeState::Running).await;
    }

    assert!(scene.submit(2, 1).await > size);
}
