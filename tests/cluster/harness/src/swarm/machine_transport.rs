//! A machine's access to the network. It records votes and signatures, and goes silent after a power cut.

use std::sync::Arc;

use bytes::Bytes;
use futures::StreamExt as _;
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use muniment_core::NodeId;
use muniment_core::checkpoint::{Checkpoint, CheckpointBody};
use muniment_core::note::{KeyId, Line};
use muniment_core::reader::{Reader, ShapeError};
use muniment_raft::{Lane, Transport, Unreachable};
use parking_lot::Mutex;

use crate::swarm::history::{Event, History};
use crate::swarm::machine::{Machine, now};

/// First byte of a request for a vote, and of a cosignature (`Kind` in muniment-raft's `peer_messages.rs`).
const VOTE: u8 = 2;
pub(crate) const COSIGNATURE: u8 = 8;

/// A transport that records the node's vote requests and signatures, so that the checker sees them even if no
/// peer stored them.
pub(crate) struct MachineTransport {
    pub(crate) machine: Arc<Machine>,
    pub(crate) inner: Arc<dyn Transport>,
    pub(crate) history: Arc<Mutex<History>>,
    /// Used to record each statement once, although it is sent to every peer and may be resent.
    pub(crate) last: Mutex<LastSent>,
}

/// The last checkpoint body and candidate's Raft term sent since the machine was switched on.
#[derive(Debug, Default)]
pub(crate) struct LastSent {
    body: String,
    raft_term: Option<u64>,
}

impl MachineTransport {
    fn observe(&self, request: &[u8]) {
        let mut reader = Reader::new(request);
        let statement = match reader.u8() {
            Ok(VOTE) => reader.u64().ok().and_then(|raft_term| self.campaigned(raft_term)),
            Ok(COSIGNATURE) => {
                read_signed(&mut reader).ok().and_then(|(body, lines)| self.signed(body, lines))
            }
            _ => None,
        };
        if let Some(statement) = statement {
            self.history.lock().note(now(), statement);
        }
    }

    fn campaigned(&self, raft_term: u64) -> Option<Event> {
        let is_new = self.last.lock().raft_term.replace(raft_term) != Some(raft_term);
        is_new.then(|| Event::Campaigned { by: self.machine.node(), raft_term })
    }

    fn signed(&self, text: String, lines: Vec<Line>) -> Option<Event> {
        if lines.is_empty() || self.last.lock().body == text {
            return None;
        }
        let body = CheckpointBody::parse(&text).ok()?;
        self.last.lock().body = text;
        Some(Event::Signed { by: self.machine.node(), checkpoint: Checkpoint { body, lines } })
    }
}

fn read_signed(reader: &mut Reader<'_>) -> Result<(String, Vec<Line>), ShapeError> {
    let body = String::from_utf8_lossy(reader.block()?).into_owned();
    let mut lines = Vec::new();
    for _ in 0..reader.u32()? {
        let name = String::from_utf8_lossy(reader.block()?).into_owned();
        let key_id = KeyId(reader.array()?);
        lines.push(Line { name, key_id, signature: reader.block()?.to_vec() });
    }
    Ok((body, lines))
}

impl Transport for MachineTransport {
    fn call(&self, to: NodeId, lane: Lane, request: Bytes) -> BoxFuture<'static, Result<Bytes, Unreachable>> {
        // Never complete: a node without power must not observe anything, not even an error.
        if self.machine.is_off() {
            return Box::pin(std::future::pending());
        }
        self.observe(&request);
        self.inner.call(to, lane, request)
    }

    fn stream(
        &self,
        to: NodeId,
        requests: BoxStream<'static, Bytes>,
    ) -> BoxStream<'static, Result<Bytes, Unreachable>> {
        if self.machine.is_off() {
            return futures::stream::pending().boxed();
        }
        let machine = Arc::clone(&self.machine);
        let requests = requests.take_while(move |_| std::future::ready(!machine.is_off()));
        let machine = Arc::clone(&self.machine);
        let responses = self.inner.stream(to, requests.boxed());
        let responses = responses.take_while(move |_| std::future::ready(!machine.is_off()));
        let machine = Arc::clone(&self.machine);
        let silence = futures::stream::once(async move {
            if machine.is_off() {
                std::future::pending::<()>().await;
            }
        });
        responses.chain(silence.filter_map(|()| std::future::ready(None))).boxed()
    }
}
