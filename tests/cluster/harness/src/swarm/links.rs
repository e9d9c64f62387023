//! The simulated network's links and their faults.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use muniment_core::NodeId;
use parking_lot::Mutex;

use crate::network::{Links, Message, Transit};
use crate::random::Random;
use crate::swarm::landed::{FaultKind, Landed};
use crate::swarm::machine::now;
use crate::swarm::machine_transport::COSIGNATURE;

/// The current faults of the links.
#[derive(Clone, Debug, Default)]
pub struct LinkFaults {
    /// The cut links, as sender and receiver.
    pub cut: BTreeSet<(NodeId, NodeId)>,
    /// The percentage of messages that are lost.
    pub loss_percent: u64,
    /// Extra delay for every message.
    pub delay: Duration,
    /// The bandwidth of each link in each direction. `None` means unlimited.
    pub bytes_per_second: Option<u64>,
    /// A node that gets no signatures, except in responses.
    pub misses_signatures: Option<NodeId>,
}

/// Links with the delay of a local network, seeded jitter, and faults.
#[derive(Debug)]
pub struct SimLinks {
    state: Mutex<State>,
    landed: Landed,
}

#[derive(Debug)]
struct State {
    faults: LinkFaults,
    random: Random,
    base: Duration,
    lost: u64,
    sent_bytes: usize,
    /// The time until which each slow link is busy with earlier messages.
    busy: BTreeMap<(NodeId, NodeId), Duration>,
    /// When the last message sent over a slow link arrives, even if that link has become fast again.
    drained_at: Duration,
}

impl State {
    /// The time that a message takes on a slow link, including the wait behind earlier messages.
    fn transfer_time(&mut self, link: (NodeId, NodeId), bytes: usize) -> Duration {
        let Some(rate) = self.faults.bytes_per_second else {
            self.busy.clear();
            return Duration::ZERO;
        };
        let takes = Duration::from_secs_f64(bytes as f64 / rate as f64);
        let free = self.busy.entry(link).or_default();
        *free = (*free).max(now()) + takes;
        self.drained_at = self.drained_at.max(*free);
        *free - now()
    }
}

impl SimLinks {
    /// Links whose messages take `base` and up to a quarter more.
    #[must_use]
    pub fn new(random: Random, base: Duration, landed: Landed) -> Arc<Self> {
        let state = State {
            faults: LinkFaults::default(),
            random,
            base,
            lost: 0,
            sent_bytes: 0,
            busy: BTreeMap::new(),
            drained_at: Duration::ZERO,
        };
        Arc::new(Self { state: Mutex::new(state), landed })
    }

    /// The time until the slow links have delivered all messages sent so far.
    #[must_use]
    pub fn backlog(&self) -> Duration {
        self.state.lock().drained_at.saturating_sub(now())
    }

    /// Changes the links' faults.
    pub fn change(&self, change: impl FnOnce(&mut LinkFaults)) {
        change(&mut self.state.lock().faults);
    }

    /// The bytes of all messages so far.
    #[must_use]
    pub fn sent_bytes(&self) -> usize {
        self.state.lock().sent_bytes
    }

    /// Messages lost so far.
    #[must_use]
    pub fn lost(&self) -> u64 {
        self.state.lock().lost
    }
}

impl Links for SimLinks {
    fn transit(&self, from: NodeId, to: NodeId, message: Message<'_>) -> Transit {
        let mut state = self.state.lock();
        let (Message::Request(bytes) | Message::Response(bytes)) = message;
        state.sent_bytes += bytes.len();

        let loss_percent = state.faults.loss_percent;
        let is_signature = matches!(message, Message::Request([COSIGNATURE, ..]));
        let is_missed = is_signature && state.faults.misses_signatures == Some(to);
        let is_cut = is_missed || state.faults.cut.contains(&(from, to));
        if is_cut || state.random.chance(loss_percent) {
            self.landed.note(if is_cut { FaultKind::CutLink } else { FaultKind::LostMessage });
            state.lost += 1;
            return Transit::Lost;
        }
        let jitter = u64::try_from(state.base.as_nanos() / 4).unwrap_or(u64::MAX);
        let jitter = Duration::from_nanos(state.random.below(jitter.saturating_add(1)));
        let transfer_time = state.transfer_time((from, to), bytes.len());
        if !transfer_time.is_zero() {
            self.landed.note(FaultKind::SlowLink);
        }
        if !state.faults.delay.is_zero() {
            self.landed.note(FaultKind::LateMessage);
        }
        Transit::After(state.base + jitter + state.faults.delay + transfer_time)
    }
}
