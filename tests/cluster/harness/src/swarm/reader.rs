//! Clients that make linearizable reads and request receipts.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use muniment_core::{LeafIndex, NodeId};
use muniment_raft::ReceiptError;
use openraft::AsyncRuntime as _;

use crate::random::Random;
use crate::runtime::SimRuntime;
use crate::swarm::cluster::SimCluster;
use crate::swarm::history::Event;
use crate::swarm::machine::{now, sleep};

const TIMEOUT: Duration = Duration::from_secs(1);
/// The percentage of requests that are for a receipt.
const RECEIPTS_PERCENT: u64 = 15;
/// The number of random receipts requested from each node at the end of a run.
const LAST_RECEIPTS: u64 = 5;

/// A client that sends one read after another, each to a random node.
pub struct Reader {
    /// The cluster.
    pub cluster: Arc<SimCluster>,
    /// The source of random choices.
    pub random: Random,
}

impl Reader {
    /// Reads until `stop` is set.
    pub async fn run(mut self, stop: Arc<AtomicBool>) {
        while !stop.load(Ordering::Relaxed) {
            let pause = self.random.within(5..80);
            sleep(Duration::from_millis(pause)).await;
            let Some(node) = self.random.pick(&self.cluster.nodes()).copied() else { return };
            if self.random.chance(RECEIPTS_PERCENT) {
                self.request_receipt(node).await;
            } else {
                self.read(node).await;
            }
        }
    }

    /// Reads from every node after healing, and requests receipts of old and new leaves.
    pub async fn read_at_the_end(mut self) {
        for node in self.cluster.nodes() {
            self.read(node).await;
            let cosigned = self.cluster.handle(node).map_or(0, |handle| handle.status().cosigned_size.0);
            let ends = [0, cosigned.saturating_sub(1)];
            let between: Vec<u64> = (0..LAST_RECEIPTS).map(|_| self.random.below(cosigned.max(1))).collect();
            for leaf in ends.into_iter().chain(between).filter(|leaf| *leaf < cosigned) {
                self.receipt(node, LeafIndex(leaf), true).await;
            }
        }
    }

    async fn read(&self, node: NodeId) {
        let Some(handle) = self.cluster.handle(node) else { return };
        let machine = self.cluster.machine(node);
        let read = self.cluster.history(|history| history.read(now(), node));
        let response = SimRuntime::timeout(TIMEOUT, handle.read_index()).await;
        // A response from a machine without power never arrives.
        if let Ok(Ok(view)) = response
            && !machine.is_off()
        {
            self.cluster.note(Event::ReadReturned { read, size: view.size, root: view.root });
        }
    }

    async fn request_receipt(&mut self, node: NodeId) {
        let view = self.cluster.handle(node).and_then(|handle| handle.view().ok());
        let size = view.map_or(0, |view| view.size.0);
        if size > 0 {
            let leaf = LeafIndex(self.random.below(size));
            self.receipt(node, leaf, false).await;
        }
    }

    /// Requests a receipt once. A timeout or read error is a violation only with `must_succeed`.
    async fn receipt(&self, node: NodeId, leaf: LeafIndex, must_succeed: bool) {
        let Some(handle) = self.cluster.handle(node) else { return };
        let machine = self.cluster.machine(node);
        let response = SimRuntime::timeout(TIMEOUT, handle.receipt(leaf)).await;
        let event = match response {
            _ if machine.is_off() => return,
            Ok(Ok(proven)) => Event::Receipt { via: node, leaf, text: proven.text },
            Ok(Err(ReceiptError::Read(_))) | Err(_) if !must_succeed => return,
            Ok(Err(error)) => Event::NoReceipt { via: node, leaf, error: error.to_string() },
            Err(_) => Event::NoReceipt { via: node, leaf, error: format!("no answer in {TIMEOUT:?}") },
        };
        self.cluster.note(event);
    }
}
