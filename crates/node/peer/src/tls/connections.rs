//! Counts one port's connections against its caps, and cuts those that time out.

use std::collections::BTreeMap;
use std::fmt;
use std::net::{IpAddr, Ipv6Addr};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use muniment_core::BureauNumber;
use parking_lot::Mutex;
use thiserror::Error;
use tokio::task::AbortHandle;

use super::accept::AcceptOptions;
use super::guard::Cutter;

/// The age at which a handshake can be evicted when the port is at its cap. A handshake normally takes
/// milliseconds of work and a few round trips.
const HANDSHAKE_EVICTION_AGE: Duration = Duration::from_secs(1);

/// Why a port closed a connection. It is the label of a metric.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Closed {
    /// The handshake failed: the certificate is missing or invalid.
    Handshake,
    /// The handshake took too long.
    HandshakeTimeout,
    /// The port was at its cap of unfinished handshakes.
    Handshakes,
    /// The port was at its cap of connections.
    Connections,
    /// The bureau was at its cap of connections.
    Bureau,
    /// The port was at its cap of connections without a certificate.
    Anonymous,
    /// The client sent nothing after its handshake.
    Silent,
    /// The client was asked to close the connection because of its age, and did not.
    Age,
}

/// The numbers of connections that a port closed, by reason. Cheap to clone.
#[derive(Clone, Default)]
pub struct ClosedCounts(Arc<[AtomicU64; Closed::ALL.len()]>);

/// The cap that was reached. The connection is closed after its handshake, before any HTTP is read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub(super) enum Full {
    #[error("the port has reached its limit of {0} connections")]
    Port(usize),
    #[error("bureau {0} has reached its limit of {1} connections on this port")]
    Bureau(BureauNumber, usize),
    #[error("the port has reached its limit of {0} connections without a certificate")]
    Anonymous(usize),
}

/// The open connections of one port. Cheap to clone.
#[derive(Clone)]
pub(super) struct Connections {
    shared: Arc<Shared>,
}

pub(super) struct WeakConnections(Weak<Shared>);

struct Shared {
    options: AcceptOptions,
    counts: ClosedCounts,
    /// Held to search and insert, and while a sweep scans the open connections.
    table: Mutex<Table>,
}

#[derive(Default)]
struct Table {
    next: u64,
    handshakes: BTreeMap<u64, PendingHandshake>,
    open: BTreeMap<u64, Open>,
    /// The number of open connections of each group.
    of: BTreeMap<Group, usize>,
}

/// Connections that share a cap.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Group {
    /// Those without a certificate.
    Anonymous,
    /// A bureau's, except its administrators'.
    Bureau(BureauNumber),
    /// They have their own cap, so that they can revoke a certificate that holds all other connections.
    Administrators(BureauNumber),
}

struct PendingHandshake {
    host: IpAddr,
    since: Instant,
    /// `None` until the task is spawned.
    task: Option<AbortHandle>,
}

struct Open {
    cutter: Cutter,
    since: Instant,
    spoke: Arc<AtomicBool>,
}

/// The slot of an unfinished handshake, released when dropped.
pub(super) struct Handshake {
    id: u64,
    shared: Arc<Shared>,
}

/// The slot of an open connection, which counts against the caps until dropped.
pub(super) struct ConnectionSlot {
    id: u64,
    of: Group,
    shared: Arc<Shared>,
    spoke: Arc<AtomicBool>,
}

impl Closed {
    /// Every reason.
    pub const ALL: [Self; 8] = [
        Self::Handshake,
        Self::HandshakeTimeout,
        Self::Handshakes,
        Self::Connections,
        Self::Bureau,
        Self::Anonymous,
        Self::Silent,
        Self::Age,
    ];

    /// The value of the metric's label.
    #[must_use]
    pub const fn label(self) -> &'static str {
        match self {
            Self::Handshake => "handshake",
            Self::HandshakeTimeout => "handshake_timeout",
            Self::Handshakes => "handshakes",
            Self::Connections => "connections",
            Self::Bureau => "bureau",
            Self::Anonymous => "anonymous",
            Self::Silent => "silent",
            Self::Age => "age",
        }
    }
}

impl ClosedCounts {
    /// How many connections were closed for a reason since the port was opened.
    #[must_use]
    pub fn of(&self, reason: Closed) -> u64 {
        self.0[reason as usize].load(Ordering::Relaxed)
    }

    pub(super) fn count(&self, reason: Closed) {
        self.0[reason as usize].fetch_add(1, Ordering::Relaxed);
    }
}

impl Full {
    pub(super) const fn reason(self) -> Closed {
        match self {
            Self::Port(_) => Closed::Connections,
            Self::Bureau(..) => Closed::Bureau,
            Self::Anonymous(_) => Closed::Anonymous,
        }
    }
}

impl Connections {
    pub(super) fn new(options: AcceptOptions) -> Self {
        let counts = ClosedCounts::default();
        let table = Mutex::default();
        Self { shared: Arc::new(Shared { options, counts, table }) }
    }

    pub(super) fn downgrade(&self) -> WeakConnections {
        WeakConnections(Arc::downgrade(&self.shared))
    }

    pub(super) fn options(&self) -> &AcceptOptions {
        &self.shared.options
    }

    pub(super) fn counts(&self) -> &ClosedCounts {
        &self.shared.counts
    }

    /// Takes a slot for a handshake. At the cap it evicts one of the host with the most, so that no host can
    /// block all others, or else the oldest if that is slow. Otherwise `None`: the connection is closed.
    pub(super) fn begin_handshake(&self, from: IpAddr) -> Option<Handshake> {
        let mut table = self.shared.table.lock();
        let host = host(from);

        let mut evicted = None;
        if table.handshakes.len() >= self.shared.options.handshakes_max {
            self.shared.counts.count(Closed::Handshakes);
            let id = table.evictable_for(host)?;
            evicted = table.handshakes.remove(&id).and_then(|pending| pending.task);
        }

        let id = table.take_id();
        table.handshakes.insert(id, PendingHandshake { host, since: Instant::now(), task: None });
        drop(table);

        // Abort outside the lock, because an ending task takes it.
        evicted.iter().for_each(AbortHandle::abort);
        Some(Handshake { id, shared: Arc::clone(&self.shared) })
    }

    /// Stores the task of a handshake, which may already have ended.
    pub(super) fn set_handshake_task(&self, id: u64, task: AbortHandle) {
        if let Some(pending) = self.shared.table.lock().handshakes.get_mut(&id) {
            pending.task = Some(task);
        }
    }

    /// Takes a slot for an authenticated connection.
    pub(super) fn enter(&self, of: Group, cutter: Cutter) -> Result<ConnectionSlot, Full> {
        let AcceptOptions { connections_max, connections_per_bureau_max, anonymous_connections_max, .. } =
            self.shared.options;
        let mut table = self.shared.table.lock();
        if table.open.len() >= connections_max {
            return Err(Full::Port(connections_max));
        }

        let own = table.of.get(&of).copied().unwrap_or_default();
        match of {
            Group::Bureau(bureau) | Group::Administrators(bureau) if own >= connections_per_bureau_max => {
                return Err(Full::Bureau(bureau, connections_per_bureau_max));
            }
            Group::Anonymous if own >= anonymous_connections_max => {
                return Err(Full::Anonymous(anonymous_connections_max));
            }
            _ => {}
        }

        let id = table.take_id();
        let spoke = Arc::new(AtomicBool::new(false));
        table.open.insert(id, Open { cutter, since: Instant::now(), spoke: Arc::clone(&spoke) });
        table.of.insert(of, own + 1);
        drop(table);
        Ok(ConnectionSlot { id, of, shared: Arc::clone(&self.shared), spoke })
    }

    /// Cuts every connection that is too old, or has been silent for too long since its handshake.
    pub(super) fn sweep(&self) {
        let AcceptOptions { handshake_timeout, age_max, .. } = self.shared.options;

        for open in self.shared.table.lock().open.values() {
            let age = open.since.elapsed();
            let reason = if !open.spoke.load(Ordering::Relaxed) && age > handshake_timeout {
                Closed::Silent
            } else if age_max.is_some_and(|max| age > max) {
                Closed::Age
            } else {
                continue;
            };

            if open.cutter.cut() {
                self.shared.counts.count(reason);
            }
        }
    }
}

impl WeakConnections {
    /// Returns `None` once the port is closed and its last connection has ended.
    pub(super) fn upgrade(&self) -> Option<Connections> {
        self.0.upgrade().map(|shared| Connections { shared })
    }
}

impl Shared {}

/// The host of an address. In IPv6 that is its /64, because each host has 2^64 addresses.
fn host(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() >> 64 << 64).into(),
        address @ IpAddr::V4(_) => address,
    }
}

impl Table {
    /// The handshake to evict for a new one from `host`.
    fn evictable_for(&self, host: IpAddr) -> Option<u64> {
        let mut of = BTreeMap::<IpAddr, usize>::new();
        for pending in self.handshakes.values() {
            *of.entry(pending.host).or_default() += 1;
        }

        let own = of.get(&host).copied().unwrap_or_default();
        let (most, count) = of.into_iter().max_by_key(|(_, count)| *count)?;

        // Do not evict if the new handshake would give `host` just as many.
        let is_of_busiest_host = |pending: &PendingHandshake| count > own + 1 && pending.host == most;
        let (id, _) =
            self.handshakes.iter().find(|(_, pending)| is_of_busiest_host(pending)).or_else(|| {
                self.handshakes.iter().find(|(_, pending)| pending.since.elapsed() >= HANDSHAKE_EVICTION_AGE)
            })?;
        Some(*id)
    }

    const fn take_id(&mut self) -> u64 {
        self.next += 1;
        self.next
    }
}

impl ConnectionSlot {
    /// Records that the client has sent enough for HTTP's own timeouts to apply.
    pub(super) fn spoke(&self) {
        self.spoke.store(true, Ordering::Relaxed);
    }
}

impl Handshake {
    pub(super) const fn id(&self) -> u64 {
        self.id
    }
}

impl Drop for Handshake {
    fn drop(&mut self) {
        self.shared.table.lock().handshakes.remove(&self.id);
    }
}

impl Drop for ConnectionSlot {
    fn drop(&mut self) {
        let mut table = self.shared.table.lock();
        table.open.remove(&self.id);
        if let Some(own) = table.of.get_mut(&self.of) {
            *own -= 1;
            if *own == 0 {
                table.of.remove(&self.of);
            }
        }
    }
}

impl fmt::Debug for ConnectionSlot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Place").field("of", &self.of).finish_non_exhaustive()
    }
}

impl fmt::Debug for ClosedCounts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(Closed::ALL.map(|reason| (reason.label(), self.of(reason)))).finish()
    }
}
