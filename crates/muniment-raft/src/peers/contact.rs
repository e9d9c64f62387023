//! Whether a leader's messages come without a break. Entries that come after one may have waited for its end: they are old, and nobody
//! dated them back.

use std::ops::RangeInclusive;

use muniment_core::{NodeId, UnixMillis};

use crate::log::type_config::RaftLogId;
use crate::peers::peer_clocks::Moment;

/// A leader that was not heard for longer was cut off or paused, or this node was. Heartbeats come ten times as often.
const BREAK_MS: u64 = 1_000;
/// For how long after a break entries may come that waited.
const AFTER_MS: u64 = 60_000;
/// How far behind this node's clock a sound leader's may be.
const CLOCKS_DIFFER_MS: u64 = 5_000;

/// A leader's messages, as they came.
#[derive(Debug)]
pub(crate) struct Contact {
    from: Option<NodeId>,
    /// When one last came, in the node's life.
    heard_at_ms: u64,
    /// When the last break ended, in the node's life.
    since_ms: u64,
    /// The last break, by this node's clock.
    last_break: RangeInclusive<u64>,
    /// The entry that was refused last for its voters, and when that first happened, in the node's life.
    refused: Option<(RaftLogId, u64)>,
}

impl Default for Contact {
    fn default() -> Self {
        Self { from: None, heard_at_ms: 0, since_ms: 0, last_break: 0..=0, refused: None }
    }
}

impl Contact {
    /// Notes a message.
    pub(crate) fn note(&mut self, from: NodeId, now: Moment) {
        let silent_ms = now.life_ms.saturating_sub(self.heard_at_ms);
        if self.from != Some(from) || silent_ms > BREAK_MS {
            self.last_break = now.time.0.saturating_sub(silent_ms)..=now.time.0;
            self.since_ms = now.life_ms;
        }
        (self.from, self.heard_at_ms) = (Some(from), now.life_ms);
    }

    /// Notes that an entry is refused, and returns for how long it has been.
    pub(crate) fn refuses_for_ms(&mut self, entry: RaftLogId, now_ms: u64) -> u64 {
        let known = self.refused.filter(|(known, _)| *known == entry);
        now_ms.saturating_sub(self.refused.insert(known.unwrap_or((entry, now_ms))).1)
    }

    /// Whether an entry that was stamped then may have waited for the way to this node.
    pub(crate) fn may_have_waited(&self, stamp: UnixMillis) -> bool {
        let is_after = self.heard_at_ms.saturating_sub(self.since_ms) < AFTER_MS;
        let (began, ended) = (self.last_break.start(), self.last_break.end());
        is_after && (began.saturating_sub(CLOCKS_DIFFER_MS)..=*ended).contains(&stamp.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const START: u64 = 1_000_000_000_000;

    #[test]
    fn entries_may_have_waited_for_the_end_of_a_break_that_is_just_over() {
        let mut contact = Contact::default();
        let mut hear = |from: u64, at_ms: RangeInclusive<u64>| {
            for life_ms in at_ms.step_by(100) {
                contact.note(NodeId(from), Moment { time: UnixMillis(START + life_ms), life_ms });
            }
            [80_000, 90_000, 100_000, 110_000, 116_000]
                .map(|stamped| contact.may_have_waited(UnixMillis(START + stamped)))
        };
        assert_eq!(hear(1, 0..=90_000), [false; 5], "it came all the time");
        assert_eq!(
            hear(1, 110_000..=120_000),
            [false, true, true, true, false],
            "before, during and after the break"
        );
        assert_eq!(hear(1, 120_100..=171_000), [false; 5], "nothing waits for so long");
        assert_eq!(hear(2, 171_100..=172_000), [false; 5], "another leader");
        assert!(contact.may_have_waited(UnixMillis(START + 171_000)), "that was told by the one before");
    }
}
