//! The other members' clocks, this node's offset from them, and which members respond.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use muniment_core::{NodeId, UnixMillis};
use parking_lot::Mutex;

/// The age at which a response expires.
const FRESH_MS: u64 = 10_000;
/// The number of round trips kept for each member.
const ROUND_TRIPS: usize = 6;
/// A node whose clock is further than this from the median of a quorum does not lead.
const OFF_MAX_MS: u64 = 5_000;

/// The latest samples of the other members' clocks. Cheap to clone.
#[derive(Clone, Default)]
pub(crate) struct Clocks {
    /// Locked only while one entry is read or written.
    heard: Arc<Mutex<BTreeMap<NodeId, ClockSample>>>,
    /// The last round-trip times. Several are kept, because one may have been delayed by a busy processor.
    took: Arc<Mutex<BTreeMap<NodeId, [Duration; ROUND_TRIPS]>>>,
    /// The error for each member that did not respond to the last request.
    faults: Arc<Mutex<BTreeMap<NodeId, String>>>,
}

/// Another member, and how long it has not responded to this one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Silence {
    /// The member.
    pub node: NodeId,
    /// The time since its last response, or since this node's start if there was none.
    pub lasting: Duration,
    /// The error of the last request; empty if it responded.
    pub fault: String,
}

impl Silence {
    /// Combines the silences on a member's two connections: `self` for clocks and signatures, `entries` for
    /// entries and forwarded writes.
    pub(crate) fn and(self, entries: Self) -> Self {
        let fault = if self.fault.is_empty() && !entries.fault.is_empty() {
            format!("it responds, but not on the replication connection: {}", entries.fault)
        } else {
            self.fault
        };
        Self { node: self.node, lasting: self.lasting.max(entries.lasting), fault }
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct ClockSample {
    /// The time that it showed, or would have shown, when this node started.
    pub(crate) at_start: i64,
    /// This node's uptime when it was sampled.
    pub(crate) at_ms: u64,
    pub(crate) took: Duration,
}

/// A reading of this node's wall clock and of its uptime. Other clocks are stored relative to the uptime, so
/// that a jump of the wall clock is seen at once, and not only at the next poll.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ClockReading {
    pub(crate) time: UnixMillis,
    pub(crate) uptime_ms: u64,
}

impl ClockReading {
    /// The time that this node's clock would have shown when the node started.
    fn at_start(self) -> i64 {
        signed(self.time.0).saturating_sub(signed(self.uptime_ms))
    }
}

impl Clocks {
    pub(crate) fn note(&self, peer: NodeId, heard: ClockSample) {
        self.heard.lock().insert(peer, heard);
        let mut took = self.took.lock();
        let last = took.entry(peer).or_insert([heard.took; ROUND_TRIPS]);
        last.rotate_right(1);
        last[0] = heard.took;
        self.faults.lock().remove(&peer);
    }

    /// How far this node's clock is ahead of the median of the recent samples and its own, in milliseconds.
    /// `None` if those are fewer than a quorum of `members`.
    ///
    /// Of two middle clocks, the one that disagrees more counts, because it is unknown which is right.
    pub(crate) fn ahead_ms(&self, members: usize, now: ClockReading) -> Option<i64> {
        let heard = self.heard.lock();
        let fresh = heard.values().filter(|heard| now.uptime_ms.saturating_sub(heard.at_ms) <= FRESH_MS);
        let ahead = fresh.map(|heard| heard.at_start.saturating_sub(now.at_start()));
        let mut ahead: Vec<i64> = ahead.chain([0]).collect();
        if ahead.len() < members / 2 + 1 {
            return None;
        }
        ahead.sort_unstable();
        let (lower, upper) = (ahead[(ahead.len() - 1) / 2], ahead[ahead.len() / 2]);
        let median = if lower.unsigned_abs() > upper.unsigned_abs() { lower } else { upper };
        Some(median.saturating_neg())
    }

    /// This node's clock, corrected by a quorum of `members` if it is off. `None` as in [`Clocks::ahead_ms`].
    pub(crate) fn time(&self, members: usize, now: ClockReading) -> Option<UnixMillis> {
        let off = Some(self.ahead_ms(members, now)?).filter(is_off).unwrap_or_default();
        Some(UnixMillis(now.time.0.saturating_add_signed(off.saturating_neg())))
    }

    /// Whether a peer's clock was about `ahead_ms` ahead of this node's at its last sample.
    pub(crate) fn is_near(&self, peer: NodeId, ahead_ms: i64, now: ClockReading) -> bool {
        let heard = self.heard.lock().get(&peer).copied();
        heard.is_some_and(|heard| {
            heard.at_start.saturating_sub(now.at_start()).abs_diff(ahead_ms) <= OFF_MAX_MS
        })
    }

    /// The shortest recent round-trip time to a peer.
    pub(crate) fn round_trip(&self, peer: NodeId) -> Option<Duration> {
        let took = self.took.lock();
        took.get(&peer).and_then(|last| last.iter().min().copied())
    }

    pub(crate) fn silence(&self, node: NodeId, uptime_ms: u64) -> Silence {
        let heard_at = self.heard.lock().get(&node).map_or(0, |heard| heard.at_ms);
        let lasting = Duration::from_millis(uptime_ms.saturating_sub(heard_at));
        Silence { node, lasting, fault: self.faults.lock().get(&node).cloned().unwrap_or_default() }
    }

    pub(crate) fn note_fault(&self, peer: NodeId, fault: String) {
        self.faults.lock().insert(peer, fault);
    }
}

/// Whether this offset from the median is too large for a leader.
pub(crate) const fn is_off(ahead_ms: &i64) -> bool {
    ahead_ms.unsigned_abs() > OFF_MAX_MS
}

/// Converts milliseconds to the signed type used for clock differences.
pub(crate) fn signed(ms: u64) -> i64 {
    i64::try_from(ms).unwrap_or(i64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEN_YEARS_MS: i64 = 315_360_000_000;
    const NOW: ClockReading = ClockReading { time: UnixMillis(1_000_000_000_000), uptime_ms: 2_000 };

    fn clocks(ahead_ms: &[i64]) -> Clocks {
        let clocks = Clocks::default();
        for (peer, ahead_ms) in (2..).map(NodeId).zip(ahead_ms) {
            clocks.note(
                peer,
                ClockSample { at_start: NOW.at_start() + ahead_ms, at_ms: 1_000, took: Duration::ZERO },
            );
        }
        clocks
    }

    #[test]
    fn a_clock_is_off_when_the_median_of_a_quorum_is_elsewhere_and_one_wrong_clock_moves_none() {
        let cases: [(&[i64], usize, Option<i64>); 8] = [
            (&[], 1, Some(0)),
            (&[], 3, None),
            (&[-TEN_YEARS_MS, -TEN_YEARS_MS], 3, Some(TEN_YEARS_MS)),
            (&[TEN_YEARS_MS, 20], 3, Some(-20)),
            (&[TEN_YEARS_MS], 3, Some(-TEN_YEARS_MS)),
            (&[-TEN_YEARS_MS], 3, Some(TEN_YEARS_MS)),
            (&[TEN_YEARS_MS, -TEN_YEARS_MS], 3, Some(0)),
            (&[3, 5], 5, Some(-3)),
        ];
        for (ahead, members, expected) in cases {
            assert_eq!(clocks(ahead).ahead_ms(members, NOW), expected, "{ahead:?} of {members}");
        }
        let later = ClockReading { uptime_ms: 20_000, ..NOW };
        assert_eq!(clocks(&[5_001, 5_001]).ahead_ms(3, later), None, "nobody was heard lately");
    }

    #[test]
    fn there_is_no_signing_time_without_a_quorum_of_clocks() {
        assert_eq!(clocks(&[]).time(3, NOW), None, "nobody was heard");
        let others = clocks(&[5_000, 5_000]);
        assert_eq!(others.time(3, NOW), Some(NOW.time), "a small difference is left alone");
        assert_eq!(clocks(&[5_001, 5_001]).time(3, NOW), Some(UnixMillis(NOW.time.0 + 5_001)));
        // The clock jumps, and no peer has been polled since.
        let jumped = ClockReading { time: UnixMillis(NOW.time.0 + TEN_YEARS_MS.unsigned_abs()), ..NOW };
        assert_eq!(others.time(3, jumped), Some(UnixMillis(NOW.time.0 + 5_000)));
    }
}
