//! How long checkpoint notes are kept: all of the last hour, one a minute for a day, one an hour and what marks the
//! ledger's history for ever (`docs/internals/storage.md`, "Checkpoint thinning").

use muniment_core::checkpoint::Checkpoint;
use muniment_core::cosignature::stated_time_s;

/// Where checkpoint notes lie, by how long they are kept. Append-only: the numbers stand in segment headers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(u8)]
pub enum Tier {
    /// All notes, as they are made.
    Made = 0,
    /// One a minute, of what is thinned.
    Minutes = 1,
    /// One an hour, and what marks the ledger's history.
    ForEver = 2,
}

impl Tier {
    /// All tiers, from the shortest kept.
    pub const ALL: [Self; 3] = [Self::Made, Self::Minutes, Self::ForEver];

    /// Directory of its segments, below `ledger/`.
    pub(crate) const fn directory(self) -> &'static str {
        match self {
            Self::Made => "checkpoints",
            Self::Minutes => "checkpoints/minutes",
            Self::ForEver => "checkpoints/for-ever",
        }
    }
}

/// How long checkpoint notes are kept, in seconds of the time that their cosignatures state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CheckpointAges {
    /// All notes are kept for as long as this.
    pub all_s: u64,
    /// Of each such span one note, the last, is kept for longer.
    pub minute_s: u64,
    /// The one a minute is kept for as long as this.
    pub minutes_s: u64,
    /// Of each such span one note, the last, is kept for ever.
    pub hour_s: u64,
}

impl CheckpointAges {
    /// The last hour, one a minute for a day, one an hour.
    pub const DESIGN: Self = Self { all_s: 3_600, minute_s: 60, minutes_s: 86_400, hour_s: 3_600 };

    /// Seconds for which a tier keeps a note; `None`: for ever.
    pub(super) const fn age_s(&self, tier: Tier) -> Option<u64> {
        match tier {
            Tier::Made => Some(self.all_s),
            Tier::Minutes => Some(self.minutes_s),
            Tier::ForEver => None,
        }
    }

    /// Seconds after which a tier's segment takes no further note: a segment goes as a whole, so that up to two of these
    /// are kept too long.
    pub(super) fn span_s(&self, tier: Tier) -> u64 {
        self.age_s(tier).map_or(u64::MAX, |age| (age / 6).max(1))
    }

    /// The tier that a note belongs to, by what it and its neighbours state. A note that states nothing, or has no such
    /// neighbour, is kept for ever: there is no telling what it is needed for.
    ///
    /// Whatever goes is followed by a kept note of the same minute, or hour: that one covers the same leaves.
    pub(super) fn tier(&self, before: Option<Stated>, this: Option<Stated>, after: Option<Stated>) -> Tier {
        let (Some(before), Some(this), Some(after)) = (before, this, after) else { return Tier::ForEver };
        let ends = |span_s: u64| this.time_s / span_s.max(1) != after.time_s / span_s.max(1);
        // Both sides of a change of members: the handover, and the last that the members before signed alone.
        let hands_over = before.epoch != this.epoch || this.epoch != after.epoch;
        if hands_over || ends(self.hour_s) {
            Tier::ForEver
        } else if ends(self.minute_s) {
            Tier::Minutes
        } else {
            Tier::Made
        }
    }
}

/// What a note states about when and by whom it was signed; its lines were verified before it was kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Stated {
    /// The middle one of the cosignatures' times: no minority of liars moves it out of the honest ones' range.
    pub(super) time_s: u64,
    /// Epoch of the members.
    pub(super) epoch: u64,
}

impl Stated {
    /// Reads a note; `None` if it is none, or has no cosignature.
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

    const AGES: CheckpointAges = CheckpointAges::DESIGN;

    fn at(time_s: u64) -> Option<Stated> {
        Some(Stated { time_s, epoch: 0 })
    }

    #[test]
    fn the_last_note_of_a_minute_and_of_an_hour_is_kept_longer() {
        let check = |before, this, after, tier| assert_eq!(AGES.tier(before, this, after), tier);
        check(at(7_200), at(7_201), at(7_202), Tier::Made);
        check(at(7_258), at(7_259), at(7_260), Tier::Minutes);
        check(at(7_200), at(7_259), at(7_399), Tier::Minutes);
        check(at(10_700), at(10_799), at(10_800), Tier::ForEver);
        check(at(10_700), at(10_701), at(90_000), Tier::ForEver);
        // A clock that was set back.
        check(at(10_801), at(10_802), at(10_799), Tier::ForEver);
    }

    #[test]
    fn both_sides_of_a_change_of_members_are_kept_for_ever() {
        let next = |time_s| Some(Stated { time_s, epoch: 1 });
        assert_eq!(AGES.tier(at(1), at(2), next(3)), Tier::ForEver);
        assert_eq!(AGES.tier(at(1), next(2), next(3)), Tier::ForEver);
        assert_eq!(AGES.tier(next(1), next(2), next(3)), Tier::Made);
    }

    #[test]
    fn what_can_t_be_told_is_kept_for_ever() {
        assert_eq!(AGES.tier(None, at(2), at(3)), Tier::ForEver);
        assert_eq!(AGES.tier(at(1), None, at(3)), Tier::ForEver);
        assert_eq!(AGES.tier(at(1), at(2), None), Tier::ForEver);
        assert_eq!(Stated::read(b"no note"), None);
    }
}
