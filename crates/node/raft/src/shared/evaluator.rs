//! The key and the evaluator that a member needs to sign the answers to queries.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::{Arc, Weak};

use futures::future::BoxFuture;
use muniment_core::keys::SigningKey;
use muniment_core::{LeafIndex, NodeId, v1};
use muniment_state_machine::Scope;
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::apply::published::LedgerView;

/// The most questions per peer evaluated at once. An honest peer sends four, and may have abandoned some.
const PER_PEER_MAX: usize = 8;

/// All leaves that match, from the start of a range up to `until`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Matches {
    /// The matching leaves, ascending.
    pub leaves: Vec<LeafIndex>,
    /// The end of the range, or an earlier leaf if the page is full or took too much work.
    pub until: LeafIndex,
}

/// Evaluates other members' questions on this node's own copy.
pub trait Evaluator: Send + Sync {
    /// The matches in a range that `view` has; `None` if any leaf that might match cannot be read. `permit`
    /// is held until the work ends, even if the future is dropped. `scope` changes the work, but never the matches.
    fn evaluate(
        &self,
        question: v1::Question,
        scope: Scope,
        view: Arc<LedgerView>,
        range: Range<LeafIndex>,
        permit: OwnedSemaphorePermit,
    ) -> BoxFuture<'static, Option<Matches>>;
}

pub(crate) struct Answering {
    pub(crate) key: SigningKey,
    /// Weak, so that a server that stops releases its index.
    evaluator: Mutex<Option<Weak<dyn Evaluator>>>,
    permits: Mutex<BTreeMap<NodeId, Arc<Semaphore>>>,
}

impl Answering {
    pub(crate) fn new(key: SigningKey) -> Self {
        Self { key, evaluator: Mutex::default(), permits: Mutex::default() }
    }

    pub(crate) fn set_evaluator(&self, evaluator: Weak<dyn Evaluator>) {
        *self.evaluator.lock() = Some(evaluator);
    }

    /// The evaluator, unless there is none or the peer has too many questions under way.
    pub(crate) fn admit(&self, peer: NodeId) -> Option<(Arc<dyn Evaluator>, OwnedSemaphorePermit)> {
        let evaluator = self.evaluator.lock().as_ref()?.upgrade()?;
        let mut all = self.permits.lock();
        let permits = all.entry(peer).or_insert_with(|| Arc::new(Semaphore::new(PER_PEER_MAX)));
        Some((evaluator, Arc::clone(permits).try_acquire_owned().ok()?))
    }
}
