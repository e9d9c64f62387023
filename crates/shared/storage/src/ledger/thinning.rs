//! How long checkpoint notes are kept: all for an hour, one per minute for a day, and one per hour forever.
//! Notes of key events are also kept forever (`docs/internals/storage.md`, "Checkpoint thinning").

use muniment_core::checkpoint::Checkpoint;
use muniment_core::cosignature::stated_time_s;

/// A sequence of checkpoint segments with one retention time. The numbers are stored in segment headers, so
/// they never change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(u8)]
pub enum Tier {
    /// Every note, as it is added.
    Recent = 0,
    /// The last note of each minute.
    Minutes = 1,
    /// The last note of each hour, the notes around an epoch change, and pinned notes.
    Forever = 2,
}

impl Tier {
    /// All tiers, shortest retention first.
    pub const ALL: [Self; 3] = [Self::Recent, Self::Minutes, Self::Forever];

    /// Directory of its segments, below `ledger/`.
    pub(crate) const fn directory(self) -> &'static str {
        match self {
            Self::Recent => "checkpoints",
            Self::Minutes => "checkpoints/minutes",
            Self::Forever => "checkpoints/for-ever",
        }
    }
}

/// How long checkpoint notes are kept, in seconds, measured by the times in their cosignatures.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CheckpointAges {
    /// How long every note is kept.
    pub all_s: u64,
    /// The period whose last note is kept for `minutes_s`.
    pub minute_s: u64,
    /// How long the last note of each `minute_s` period is kept.
    pub minutes_s: u64,
    /// The period whose last note is kept forever.
    pub hour_s: u64,
}

impl CheckpointAges {
    /// All notes for an hour, one per minute for a day, and one per hour forever.
    pub const DEFAULT: Self = Self { all_s: 3_600, minute_s: 60, minutes_s: 86_400, hour_s: 3_600 };

    /// The seconds for which a tier keeps a note; `None` means forever.
    pub(super) const fn age_s(&self, tier: Tier) -> Option<u64> {
        match tier {
            Tier::Recent => Some(self.all_s),
            Tier::Minutes => Some(self.minutes_s),
            Tier::Forever => None,
        }
    }

    /// The seconds after which a tier starts a new segment. Segments are dropped whole, so notes may be kept
    /// up to two spans too long.
    pub(super) fn span_s(&self, tier: Tier) -> u64 {
        self.age_s(tier).map_or(u64::MAX, |age| (age / 6).max(1))
    }

    /// The tier that a note belongs to, according to its own time and epoch and those of its neighbours. If
    /// any of these is unknown, the note might be needed and is kept forever.
    ///
    /// Each removed note is followed by a kept note of the same minute or hour, which covers the same leaves.
    pub(super) fn tier(
        &self,
        before: Option<SignedAt>,
        this: Option<SignedAt>,
        after: Option<SignedAt>,
    ) -> Tier {
        let (Some(before), Some(this), Some(after)) = (before, this, after) else { return Tier::Forever };

        let ends = |span_s: u64| this.time_s / span_s.max(1) != after.time_s / span_s.max(1);
        // Keep both sides of an epoch change: the handover, and the last note of the old members alone.
        let changes_epoch = before.epoch != this.epoch || this.epoch != after.epoch;

        if changes_epoch || ends(self.hour_s) {
            Tier::Forever
        } else if ends(self.minute_s) {
            Tier::Minutes
        } else {
            Tier::Recent
        }
    }
}

/// The time and epoch in which a note was signed. Its signatures were verified before it was stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct SignedAt {
    /// The median of the cosignatures' times, which a lying minority cannot move out of the honest range.
    pub(super) time_s: u64,
    pub(super) epoch: u64,
}

impl SignedAt {
    /// Parses a note; `None` if it is malformed or has no cosignature.
    pub(super) fn read(note: &[u8]) -> Option<Self> {
        let checkpoint = Checkpoint::parse(note).ok()?;
        let mut times: Vec<u64> = checkpoint.lines.iter().filter_map(stated_time_s).collect();
        times.sort_unstable();
        let middle = times.len().checked_sub(1)? / 2;
        Some(Self { time_s: times[middle], epoch: checkpoint.body.members_epoch })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const AGES: CheckpointAges = CheckpointAges::DEFAULT;

    fn at(time_s: u64) -> Option<SignedAt> {
        Some(SignedAt { time_s, epoch: 0 })
    }

    #[test]
    fn the_last_note_of_a_minute_and_of_an_hour_is_kept_longer() {
        let check = |before, this, after, tier| assert_eq!(AGES.tier(before, this, after), tier);
        check(at(7_200), at(7_201), at(7_202), Tier::Recent);
        check(at(7_258), at(7_259), at(7_260), Tier::Minutes);
        check(at(7_200), at(7_259), at(7_399), Tier::Minutes);
        check(at(10_700), at(10_799), at(10_800), Tier::Forever);
        check(at(10_700), at(10_701), at(90_000), Tier::Forever);
        // A clock that was set back.
        check(at(10_801), at(10_802), at(10_799), Tier::Forever);
    }

    #[test]
    fn both_sides_of_a_change_of_members_are_kept_forever() {
        let next = |time_s| Some(SignedAt { time_s, epoch: 1 });
        assert_eq!(AGES.tier(at(1), at(2), next(3)), Tier::Forever);
        assert_eq!(AGES.tier(at(1), next(2), next(3)), Tier::Forever);
        assert_eq!(AGES.tier(next(1), next(2), next(3)), Tier::Recent);
    }

    #[test]
    fn a_note_without_a_time_or_a_neighbour_is_kept_forever() {
        assert_eq!(AGES.tier(None, at(2), at(3)), Tier::Forever);
        assert_eq!(AGES.tier(at(1), None, at(3)), Tier::Forever);
        assert_eq!(AGES.tier(at(1), at(2), None), Tier::Forever);
        assert_eq!(SignedAt::read(b"no note"), None);
    }
}
