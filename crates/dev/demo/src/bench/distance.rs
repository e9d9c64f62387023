//! The delay between the members, and latencies counted in its round trips.

use std::fmt;
use std::time::Duration;

use anyhow::Context as _;
use serde::Serialize;

use super::disk::ms;
use super::load::quantile;
use super::relay::{self, Relay};
use crate::Processes;

/// The round trip between any two members.
#[derive(Clone, Copy, Debug, Serialize)]
pub(super) struct RoundTrip {
    set_ms: u64,
    /// The shortest through an idle relay, before the members start.
    measured_ms: f64,
}

/// The latency of the calls at the leader, or of those at followers.
#[derive(Clone, Copy, Debug, Serialize)]
pub(super) struct Latency {
    pub(super) calls: usize,
    pub(super) p50_ms: f64,
    pub(super) p99_ms: f64,
    pub(super) p50_round_trips: f64,
    pub(super) p99_round_trips: f64,
}

/// Puts a relay before each member's peer port. The members must not be running yet, and the relays must be
/// kept while they run.
pub(super) fn separate(processes: &mut Processes, set_ms: u64) -> anyhow::Result<(Vec<Relay>, RoundTrip)> {
    let round_trip = Duration::from_millis(set_ms);
    let mut relays = Vec::new();
    for founder in &processes.nodes {
        let address = &founder.contact.peer_address;
        let target = address.parse().with_context(|| format!("read the peer address {address}"))?;
        relays.push(Relay::start(target, round_trip).context("start a relay")?);
    }
    processes.peer_addresses = relays.iter().map(Relay::address).collect();
    let measured = relay::measure_round_trip(round_trip).context("measure the round trip")?;
    Ok((relays, RoundTrip { set_ms, measured_ms: ms(measured) }))
}

impl RoundTrip {
    /// Summarises the sorted `times`, if there are any.
    pub(super) fn latency(self, times: &[Duration]) -> Option<Latency> {
        let [p50_ms, p99_ms] = [50, 99].map(|percent| ms(quantile(times, percent)));
        let round_trips = |ms: f64| (ms / self.measured_ms * 100.0).round() / 100.0;
        (!times.is_empty()).then(|| Latency {
            calls: times.len(),
            p50_ms,
            p99_ms,
            p50_round_trips: round_trips(p50_ms),
            p99_round_trips: round_trips(p99_ms),
        })
    }
}

impl fmt::Display for RoundTrip {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "round trip between members: {} ms, measured {:.3} ms", self.set_ms, self.measured_ms)
    }
}
