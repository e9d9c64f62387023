//! How much of the table's memory each bureau may use.
//!
//! A busy bureau may take a large part of the common memory. Once that is gone, each bureau still has a minimum, so
//! the table stays below [`COMMON_BYTES`] plus [`OWN_BYTES`] and [`CHANGES_BYTES`] for each bureau.

use std::collections::{BTreeMap, BTreeSet};

use muniment_core::BureauNumber;

const MIB: usize = 1024 * 1024;

const COMMON_BYTES: usize = 256 * MIB;
/// The most that one bureau's dossiers take.
const BUREAU_BYTES_MAX: usize = 128 * MIB;
/// What a bureau may use whatever the others do.
const OWN_BYTES: usize = 8 * MIB;
/// What a bureau without room may still add to the dossiers that are kept.
const CHANGES_BYTES: usize = MIB;

#[derive(Default)]
pub(super) struct Shares {
    total_bytes: usize,
    by_bureau: BTreeMap<BureauNumber, Share>,
    incomplete: BTreeSet<BureauNumber>,
}

#[derive(Default)]
struct Share {
    bytes: usize,
    /// The part of it that was charged when there was no room.
    excess_bytes: usize,
}

impl Shares {
    /// Whether a bureau's new dossiers are kept. Nothing is given back, so once false it stays false.
    pub(super) fn has_room(&self, bureau: BureauNumber) -> bool {
        let bytes = self.by_bureau.get(&bureau).map_or(0, |share| share.bytes);
        bytes < OWN_BYTES || bytes < BUREAU_BYTES_MAX && self.total_bytes < COMMON_BYTES
    }

    /// Whether a bureau may make a kept dossier larger.
    pub(super) fn has_room_for_changes(&self, bureau: BureauNumber) -> bool {
        self.by_bureau.get(&bureau).is_none_or(|share| share.excess_bytes < CHANGES_BYTES)
    }

    pub(super) fn charge(&mut self, bureau: BureauNumber, bytes: usize) {
        let is_excess = !self.has_room(bureau);
        self.total_bytes += bytes;

        let share = self.by_bureau.entry(bureau).or_default();
        share.bytes += bytes;
        if is_excess {
            share.excess_bytes += bytes;
        }
    }

    /// Notes that the table lacks something of a bureau's.
    pub(super) fn mark_incomplete(&mut self, bureau: BureauNumber) {
        self.incomplete.insert(bureau);
    }

    pub(super) fn incomplete(&self) -> impl Iterator<Item = BureauNumber> {
        self.incomplete.iter().copied()
    }
}

#[cfg(test)]
impl Shares {
    /// Shares in which a bureau has room for one more dossier.
    pub(super) fn almost_full(bureau: BureauNumber) -> Self {
        let mut shares = Self::default();
        shares.charge(bureau, BUREAU_BYTES_MAX - 1);
        shares
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_bureaus_together_stay_within_the_limit_and_the_last_still_has_room() {
        let mut shares = Shares::default();

        for bureau in (1..=32).map(BureauNumber) {
            while shares.has_room_for_changes(bureau) {
                shares.charge(bureau, 64 * 1024);
            }
            assert!(shares.by_bureau[&bureau].bytes > OWN_BYTES);
        }

        assert!(shares.total_bytes <= 544 * MIB, "{} MiB", shares.total_bytes / MIB);
    }
}
