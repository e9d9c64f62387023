//! A client that sends the records of one stream in order, without waiting for their outcomes.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use muniment_core::{BureauNumber, v1};
use muniment_raft::Wait;
use openraft::AsyncRuntime as _;

use crate::random::Random;
use crate::runtime::SimRuntime;
use crate::swarm::machine::sleep;
use crate::swarm::workload::{SendMode, Sender, client_time, make};

/// The start of these streams' names, by which the checker knows them.
pub const PREFIX: &str = "pipelined/";

/// Sends each record once to the bureau's own node, until `stop` is set.
pub async fn run(sender: Sender, mut random: Random, bureau: BureauNumber, stop: Arc<AtomicBool>) {
    let bureaus = &sender.cluster.bureaus;
    let (ledger_id, via) = (bureaus.founding.ledger_id(), bureaus.node_of(bureau));
    let id = format!("{PREFIX}{}", random.next());
    for sequence in (0..).take_while(|_| !stop.load(Ordering::Relaxed)) {
        let access = crate::ledger::access(&ledger_id, bureau.0, random.below(1 << 40), client_time());
        let record = v1::Record { stream: Some(v1::Stream { id: id.clone(), sequence }), ..access };
        let (submission, sender) = (make(&sender, &mut random, bureau, vec![record]), sender.clone());
        drop(SimRuntime::spawn(async move {
            sender.send(submission, via, SendMode::Local, Wait::Committed).await;
        }));
        sleep(Duration::from_millis(random.within(1..100))).await;
    }
}
