//! Tracks breaks in replication: the leader's silences, and this node's refusals. Entries that arrive after a
//! break may have waited for its end, so they are old without being backdated.

use std::ops::RangeInclusive;

use muniment_core::{NodeId, UnixMillis};

use crate::log::type_config::RaftLogId;
use crate::peers::peer_clocks::ClockReading;

/// A longer silence means that the leader or this node was cut off or paused. It spans ten heartbeats.
const BREAK_MS: u64 = 1_000;
/// How long after a break delayed entries may still arrive.
const AFTER_BREAK_MS: u64 = 60_000;
/// How far a correct leader's clock may be behind this node's.
const CLOCK_SKEW_MS: u64 = 5_000;

#[derive(Debug)]
pub(crate) struct LeaderContact {
    from: Option<NodeId>,
    /// The node's uptime at the last message.
    heard_at_ms: u64,
    /// The node's uptime at the end of the last break.
    since_ms: u64,
    /// The last break, by this node's clock. It includes those shortly before it, and the first one includes
    /// all time before this node's start.
    last_break: RangeInclusive<u64>,
    /// The entry last refused for its voters, and the node's uptime at its first refusal.
    refused: Option<(RaftLogId, u64)>,
}

impl Default for LeaderContact {
    fn default() -> Self {
        Self { from: None, heard_at_ms: 0, since_ms: 0, last_break: 0..=0, refused: None }
    }
}

impl LeaderContact {
    pub(crate) fn note(&mut self, from: NodeId, now: ClockReading) {
        let silent_ms = now.uptime_ms.saturating_sub(self.heard_at_ms);
        if self.from != Some(from) || silent_ms > BREAK_MS {
            self.note_break(now);
        }
        (self.from, self.heard_at_ms) = (Some(from), now.uptime_ms);
    }

    /// Notes that entries were held up from the last message until now.
    pub(crate) fn note_break(&mut self, now: ClockReading) {
        let began = if self.is_after_break() {
            *self.last_break.start()
        } else {
            now.time.0.saturating_sub(now.uptime_ms.saturating_sub(self.heard_at_ms))
        };
        (self.last_break, self.since_ms) = (began..=now.time.0, now.uptime_ms);
    }

    /// Whether the last message came so soon after a break that delayed entries may still follow.
    const fn is_after_break(&self) -> bool {
        self.heard_at_ms.saturating_sub(self.since_ms) < AFTER_BREAK_MS
    }

    /// Notes that an entry is refused, and returns for how long it has been.
    pub(crate) fn refuses_for_ms(&mut self, entry: RaftLogId, now_ms: u64) -> u64 {
        let known = self.refused.filter(|(known, _)| *known == entry);
        now_ms.saturating_sub(self.refused.insert(known.unwrap_or((entry, now_ms))).1)
    }

    /// Whether an entry with this timestamp may have been delayed by the last break.
    pub(crate) fn may_have_waited(&self, stamp: UnixMillis) -> bool {
        let (began, ended) = (self.last_break.start(), self.last_break.end());
        self.is_after_break() && (began.saturating_sub(CLOCK_SKEW_MS)..=*ended).contains(&stamp.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const START: u64 = 1_000_000_000_000;

    #[test]
    fn entries_stamped_during_a_recent_break_may_have_waited() {
        let mut contact = LeaderContact::default();
        let mut receive = |from: u64, at_ms: RangeInclusive<u64>| {
            for uptime_ms in at_ms.step_by(100) {
                contact.note(NodeId(from), ClockReading { time: UnixMillis(START + uptime_ms), uptime_ms });
            }
            [80_000, 90_000, 100_000, 110_000, 116_000]
                .map(|stamped| contact.may_have_waited(UnixMillis(START + stamped)))
        };
        assert_eq!(receive(1, 0..=90_000), [false; 5], "it came all the time");
        assert_eq!(
            receive(1, 110_000..=120_000),
            [false, true, true, true, false],
            "before, during and after the break"
        );
        assert_eq!(receive(1, 120_100..=171_000), [false; 5], "nothing waits for so long");
        assert_eq!(receive(2, 171_100..=172_000), [false; 5], "another leader");
        assert!(contact.may_have_waited(UnixMillis(START + 171_000)), "that was told by the one before");
    }

    fn at(uptime_ms: u64) -> ClockReading {
        ClockReading { time: UnixMillis(START + uptime_ms), uptime_ms }
    }

    /// A node that has heard from its leader without a break for 100 s.
    fn steady() -> LeaderContact {
        let mut contact = LeaderContact::default();
        (0..=100_000).step_by(100).for_each(|uptime_ms| contact.note(NodeId(1), at(uptime_ms)));
        contact
    }

    #[test]
    fn entries_stamped_before_this_node_started_may_have_waited() {
        let (mut contact, long_before) = (LeaderContact::default(), UnixMillis(START - 3_600_000));
        contact.note(NodeId(1), at(70_000));
        assert!(contact.may_have_waited(long_before));
        assert!(!steady().may_have_waited(long_before));
    }

    #[test]
    fn a_short_break_does_not_hide_the_long_one_before_it() {
        let mut contact = steady();
        [130_000, 130_100, 132_000].into_iter().for_each(|uptime_ms| contact.note(NodeId(1), at(uptime_ms)));
        assert!(contact.may_have_waited(at(101_000).time));
        assert!(!contact.may_have_waited(at(90_000).time));
    }

    #[test]
    fn entries_that_this_node_refused_may_have_waited() {
        let mut contact = steady();
        for uptime_ms in (100_500..=300_000).step_by(500) {
            contact.note(NodeId(1), at(uptime_ms));
            contact.note_break(at(uptime_ms));
        }
        assert!(contact.may_have_waited(at(100_000).time));
        assert!(!contact.may_have_waited(at(90_000).time));
    }
}
