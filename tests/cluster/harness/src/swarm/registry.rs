//! Licence traffic and failing reads, for runs in which the states spill.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use muniment_core::v1::record::Body;
use muniment_core::{NodeId, v1};
use muniment_raft::Wait;

use crate::random::Random;
use crate::swarm::cluster::SimCluster;
use crate::swarm::history::Event;
use crate::swarm::machine::sleep;
use crate::swarm::workload::{SendMode, Sender, client_time, make};

/// Few enough that most decisions and uses meet a licence that exists.
const LICENCES: u64 = 150;
const ISSUER: &str = "bureau:hefei";

/// Issues, revokes and uses licences as bureau 1, and now and then fails a node's next read.
pub(crate) async fn run(sender: Sender, mut random: Random, stop: Arc<AtomicBool>) {
    let cluster = Arc::clone(&sender.cluster);
    let (ledger_id, bureau) = (cluster.bureaus.founding.ledger_id(), cluster.bureaus.bureau_of(NodeId(1)));
    while !stop.load(Ordering::Relaxed) {
        sleep(Duration::from_millis(random.within(1..60))).await;
        let Some(via) = random.pick(&cluster.nodes()).copied() else { return };
        if random.chance(6) {
            cluster.machine(via).fail_read(true);
        }
        // A large submission spills within its entry.
        let count = if random.chance(10) { 40 } else { random.within(1..8) };
        let envelope = crate::ledger::access(&ledger_id, bureau.0, 0, client_time());
        let records =
            (0..count).map(|_| v1::Record { body: Some(body(&mut random)), ..envelope.clone() }).collect();
        let id = make(&sender, &mut random, bureau, records);
        let send = sender.clone();
        drop(<crate::runtime::SimRuntime as openraft::AsyncRuntime>::spawn(async move {
            send.send(id, via, SendMode::Signed, Wait::Committed).await;
        }));
    }
}

fn body(random: &mut Random) -> Body {
    let (licence, issuer) = (format!("licence:food/{}", random.below(LICENCES)), ISSUER.to_owned());
    match random.below(5) {
        0 | 1 => Body::LicenceIssued(v1::LicenceIssued {
            licence,
            issuer,
            r#type: "food".to_owned(),
            holder_tag: vec![1; 32],
            digest: vec![2; 32],
            valid: Some(v1::Period { from_ms: 1, to_ms: 0 }),
            consent_required: random.chance(50),
        }),
        2 => Body::LicenceRevoked(v1::LicenceRevoked { licence, issuer, ..Default::default() }),
        _ => Body::LicenceUsed(v1::LicenceUsed {
            licence,
            relying: issuer.clone(),
            issuer,
            mode: v1::LicenceUse::Shown.into(),
            ..Default::default()
        }),
    }
}

/// Records a violation unless all nodes have the digest of the one whose state is in memory.
pub(crate) fn compare_states(cluster: &SimCluster) {
    let views =
        cluster.nodes().into_iter().filter_map(|node| Some((node, cluster.handle(node)?.view().ok()?)));
    let states: Vec<_> = views.map(|(node, view)| (node, view.log_index, view.state.digest())).collect();
    for (node, index, digest) in &states {
        if (index, digest) != (&states[0].1, &states[0].2) {
            let reason = format!("its state is {digest:?} at {index:?}, unlike {:?}", states[0]);
            cluster.note(Event::Stopped { node: *node, reason });
        }
    }
}
