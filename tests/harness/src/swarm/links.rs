//! The simulated network's links and what can be wrong with them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use muniment_core::NodeId;
use muniment_raft::{Links, Message, Transit};

use crate::random::Random;
use crate::swarm::landed::{FaultKind, Landed};
use crate::swarm::machine::{lock, now};

/// What is wrong with the links now.
#[derive(Clone, Debug, Default)]
pub struct LinkFaults {
    /// Links cut, each direction apart.
    pub cut: BTreeSet<(NodeId, NodeId)>,
    /// Messages lost of a hundred.
    pub loss_percent: u64,
    /// Delay of every message besides the usual one.
    pub delay: Duration,
    /// Bytes that a link carries a second, each direction apart; none if that is no matter.
    pub bytes_per_second: Option<u64>,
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
    /// Until when a slow link carries what was sent before.
    busy: BTreeMap<(NodeId, NodeId), Duration>,
    /// When the last message arrives that a slow link took, also if that link is fast again.
    carried_at: Duration,
}

impl State {
    /// How long a message takes on a slow link, behind all that was sent before it.
    fn carrying(&mut self, link: (NodeId, NodeId), bytes: usize) -> Duration {
        let Some(rate) = self.faults.bytes_per_second else {
            self.busy.clear();
            return Duration::ZERO;
        };
        let takes = Duration::from_secs_f64(bytes as f64 / rate as f64);
        let free = self.busy.entry(link).or_default();
        *free = (*free).max(now()) + takes;
        self.carried_at = self.carried_at.max(*free);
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
            busy: BTreeMap::new(),
            carried_at: Duration::ZERO,
        };
        Arc::new(Self { state: Mutex::new(state), landed })
    }

    /// How long slow links still take for what was sent over them.
    #[must_use]
    pub fn backlog(&self) -> Duration {
        lock(&self.state).carried_at.saturating_sub(now())
    }

    /// Changes what is wrong.
    pub fn change(&self, change: impl FnOnce(&mut LinkFaults)) {
        change(&mut lock(&self.state).faults);
    }

    /// Messages lost so far.
    #[must_use]
    pub fn lost(&self) -> u64 {
        lock(&self.state).lost
    }
}

impl Links for SimLinks {
    fn transit(&self, from: NodeId, to: NodeId, message: Message<'_>) -> Transit {
        let mut state = lock(&self.state);
        let (Message::Request(bytes) | Message::Answer(bytes)) = message;
        let loss_percent = state.faults.loss_percent;
        let is_cut = state.faults.cut.contains(&(from, to));
        if is_cut || state.random.chance(loss_percent) {
            self.landed.note(if is_cut { FaultKind::CutLink } else { FaultKind::LostMessage });
            state.lost += 1;
            return Transit::Lost;
        }
        let jitter = u64::try_from(state.base.as_nanos() / 4).unwrap_or(u64::MAX);
        let jitter = Duration::from_nanos(state.random.below(jitter.saturating_add(1)));
        let carrying = state.carrying((from, to), bytes.len());
        if !carrying.is_zero() {
            self.landed.note(FaultKind::SlowLink);
        }
        if !state.faults.delay.is_zero() {
            self.landed.note(FaultKind::LateMessage);
        }
        Transit::After(state.base + jitter + state.faults.delay + carrying)
    }
}
