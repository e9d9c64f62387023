//! The other members' clocks, what they say about this node's own, and who answers.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use muniment_core::{NodeId, UnixMillis};

/// How old an answer may be.
const FRESH_MS: u64 = 10_000;
/// Round trips to a member that are remembered.
const ROUND_TRIPS: usize = 6;
/// How far a clock may be from the median of a quorum's: beyond, its node does not lead.
const OFF_MAX_MS: u64 = 5_000;

/// The other members' clocks, as last heard. Cheap to clone.
#[derive(Clone, Default)]
pub(crate) struct Clocks {
    /// Locked only while one entry is read or written.
    heard: Arc<Mutex<BTreeMap<NodeId, Heard>>>,
    /// How long the last answers took: a single one may have waited for a busy processor.
    took: Arc<Mutex<BTreeMap<NodeId, [Duration; ROUND_TRIPS]>>>,
    /// Why those did not answer who were asked in vain last time.
    faults: Arc<Mutex<BTreeMap<NodeId, String>>>,
}

/// Another member, and for how long it has not answered this one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Silence {
    /// Who.
    pub node: NodeId,
    /// Since its last answer, or since this node's start if there was none.
    pub lasting: Duration,
    /// What went wrong when it was last asked; empty if it answered.
    pub fault: String,
}

impl Silence {
    /// The silence of a member of whom two connections are needed: this one for clocks and signatures, `entries` for entries and
    /// forwarded writes.
    pub(crate) fn and(self, entries: Self) -> Self {
        let fault = if self.fault.is_empty() && !entries.fault.is_empty() {
            format!("it responds, but not on the replication connection: {}", entries.fault)
        } else {
            self.fault
        };
        Self { node: self.node, lasting: self.lasting.max(entries.lasting), fault }
    }
}

/// Another member's clock.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Heard {
    /// What it showed, or would have, when this node started.
    pub(crate) at_start: i64,
    /// When it was heard, in the node's life.
    pub(crate) at_ms: u64,
    /// How long the question and its answer took.
    pub(crate) took: Duration,
}

/// A moment on this node's clock, and on the one that only counts since the node started. Other clocks are kept beside the
/// second, so that a jump of the first is seen at once, and not when they are asked again.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Moment {
    pub(crate) time: UnixMillis,
    pub(crate) life_ms: u64,
}

impl Moment {
    /// What this node's clock would have shown when the node started.
    fn at_start(self) -> i64 {
        signed(self.time.0).saturating_sub(signed(self.life_ms))
    }
}

impl Clocks {
    pub(crate) fn note(&self, peer: NodeId, heard: Heard) {
        self.lock().insert(peer, heard);
        let mut took = self.took.lock().unwrap_or_else(PoisonError::into_inner);
        let last = took.entry(peer).or_insert([heard.took; ROUND_TRIPS]);
        last.rotate_right(1);
        last[0] = heard.took;
        self.lock_faults().remove(&peer);
    }

    /// How far this node's clock is ahead of the median of those heard lately and its own, in milliseconds. `None` if
    /// these are fewer than a quorum of `members`: then nothing can be said.
    ///
    /// Of an even number of clocks the middle one that disagrees more counts: of two that differ nobody knows which
    /// is right.
    pub(crate) fn ahead_ms(&self, members: usize, now: Moment) -> Option<i64> {
        let heard = self.lock();
        let fresh = heard.values().filter(|heard| now.life_ms.saturating_sub(heard.at_ms) <= FRESH_MS);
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

    /// The time, as a quorum of `members` has it: this node's clock, put right if it is off. `None` as in [`Clocks::ahead_ms`].
    pub(crate) fn time(&self, members: usize, now: Moment) -> Option<UnixMillis> {
        let off = Some(self.ahead_ms(members, now)?).filter(is_off).unwrap_or_default();
        Some(UnixMillis(now.time.0.saturating_add_signed(off.saturating_neg())))
    }

    /// Whether a peer's clock was last heard to be about `ahead_ms` ahead of this one's.
    pub(crate) fn is_near(&self, peer: NodeId, ahead_ms: i64, now: Moment) -> bool {
        let heard = self.lock().get(&peer).copied();
        heard.is_some_and(|heard| {
            heard.at_start.saturating_sub(now.at_start()).abs_diff(ahead_ms) <= OFF_MAX_MS
        })
    }

    /// How long a message to a peer and its answer take at least, as far as it was asked lately.
    pub(crate) fn round_trip(&self, peer: NodeId) -> Option<Duration> {
        let took = self.took.lock().unwrap_or_else(PoisonError::into_inner);
        took.get(&peer).and_then(|last| last.iter().min().copied())
    }

    /// For how long a peer has not answered.
    pub(crate) fn silence(&self, node: NodeId, life_ms: u64) -> Silence {
        let heard_at = self.lock().get(&node).map_or(0, |heard| heard.at_ms);
        let lasting = Duration::from_millis(life_ms.saturating_sub(heard_at));
        Silence { node, lasting, fault: self.lock_faults().get(&node).cloned().unwrap_or_default() }
    }

    /// Notes why a peer did not answer.
    pub(crate) fn note_fault(&self, peer: NodeId, fault: String) {
        self.lock_faults().insert(peer, fault);
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<NodeId, Heard>> {
        self.heard.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn lock_faults(&self) -> MutexGuard<'_, BTreeMap<NodeId, String>> {
        self.faults.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Whether a clock that is so far ahead is further from the median than a leader's may be.
pub(crate) const fn is_off(ahead_ms: &i64) -> bool {
    ahead_ms.unsigned_abs() > OFF_MAX_MS
}

/// As a difference between clocks is counted.
pub(crate) fn signed(ms: u64) -> i64 {
    i64::try_from(ms).unwrap_or(i64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEN_YEARS_MS: i64 = 315_360_000_000;
    const NOW: Moment = Moment { time: UnixMillis(1_000_000_000_000), life_ms: 2_000 };

    fn clocks(ahead_ms: &[i64]) -> Clocks {
        let clocks = Clocks::default();
        for (peer, ahead_ms) in (2..).map(NodeId).zip(ahead_ms) {
            clocks.note(
                peer,
                Heard { at_start: NOW.at_start() + ahead_ms, at_ms: 1_000, took: Duration::ZERO },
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
        let later = Moment { life_ms: 20_000, ..NOW };
        assert_eq!(clocks(&[5_001, 5_001]).ahead_ms(3, later), None, "nobody was heard lately");
    }

    #[test]
    fn nothing_is_signed_by_a_clock_that_no_quorum_confirms() {
        assert_eq!(clocks(&[]).time(3, NOW), None, "nobody was heard");
        let others = clocks(&[5_000, 5_000]);
        assert_eq!(others.time(3, NOW), Some(NOW.time), "a small difference is left alone");
        assert_eq!(clocks(&[5_001, 5_001]).time(3, NOW), Some(UnixMillis(NOW.time.0 + 5_001)));
        // The clock jumps, and nobody was asked since.
        let jumped = Moment { time: UnixMillis(NOW.time.0 + TEN_YEARS_MS.unsigned_abs()), ..NOW };
        assert_eq!(others.time(3, jumped), Some(UnixMillis(NOW.time.0 + 5_000)));
    }
}
