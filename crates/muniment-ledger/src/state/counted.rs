//! Each bureau's last reports that took rows under a grant. Rules version 4 needs them to count an exchange
//! once, to follow a correction, and to recognise a repetition that the shared window has forgotten.
//!
//! A bureau's reports are objects in rings of its own, so no other bureau can evict them. Reports of one row,
//! and those without a quota, are most of all traffic. They have rings of their own, so that they do not
//! displace the others.

use std::collections::BTreeMap;

use muniment_core::reader::Reader;
use muniment_core::{BureauNumber, LeafIndex};

use super::layout::{Layout as _, layout};
use super::object::{Entity as _, Object};
use super::objects::Objects;

/// How many reports one ring holds.
pub const COUNTED_MAX: u64 = 16_384;

layout! {
    /// One side of an exchange under one grant.
    #[derive(Copy, PartialOrd, Ord)]
    pub struct CountedSide {
        /// The leaf of the grant.
        pub grant: LeafIndex,
        /// Whether it is the consumer's side.
        pub is_consumer: bool,
        /// The first 16 bytes of H("muniment/v1/counted" 00 exchange).
        pub exchange: [u8; 16],
    }
}

layout! {
    /// A report in a bureau's ring.
    pub struct CountedReport {
        /// Its leaf.
        pub leaf: LeafIndex,
        /// What it reports.
        pub side: CountedSide,
        /// The digest of its content as submitted, which flag S04 compares.
        pub content: [u8; 16],
        /// Whether it is a delivery, and not an access.
        pub is_delivery: bool,
        /// Its rows, as last corrected.
        pub rows: u64,
        /// Whether it was corrected to cite another grant, or none.
        pub is_moved: bool,
        /// Whether the call was neither refused nor failed, as last corrected.
        pub is_served: bool,
        /// If this entry only leads to an earlier report: that report, and whether this is a correction of
        /// its rows, and not a retry.
        pub leads_to: Option<(LeafIndex, bool)>,
    }
}

impl CountedReport {
    /// The rows that it adds to its exchange.
    pub(crate) const fn counted(&self) -> u64 {
        if self.is_moved || !self.is_served || self.leads_to.is_some() { 0 } else { self.rows }
    }
}

layout! {
    /// The position of a ring.
    pub struct CountedRing {
        /// How many reports it has ever had. Each is at its number modulo [`COUNTED_MAX`].
        pub reports: u64,
    }
}

/// A bureau, and which of its rings this is.
pub type Ring = (BureauNumber, u8);

/// How many rings of a bureau count rows.
pub(crate) const RINGS: u8 = 4;

/// The ring of the reports with a flag of misuse, whatever they cite. Its entries have no rows.
pub(crate) const FLAGGED_RING: u8 = RINGS;

/// The ring for a report. Reports under a grant without a quota are kept too, because it may get one.
pub(crate) const fn ring_for(has_quota: bool, rows: u64) -> u8 {
    match (has_quota, rows) {
        (true, 1) => 1,
        (true, _) => 0,
        (false, 1) => 3,
        (false, _) => 2,
    }
}

/// The rows of an exchange's accesses, and those of its deliveries.
pub(crate) type Sums = [u128; 2];

/// An index of the rings by exchange and by content. It is computed from them, not stored.
#[derive(Clone, Debug, Default)]
pub(crate) struct CountedIndex {
    sums: BTreeMap<(BureauNumber, CountedSide), Sums>,
    /// By content and ring. A ring has each content once, because a repetition leads to its first report.
    leaves: BTreeMap<([u8; 16], Ring), LeafIndex>,
}

impl CountedIndex {
    pub(crate) fn sums(&self, bureau: BureauNumber, side: CountedSide) -> Sums {
        self.sums.get(&(bureau, side)).copied().unwrap_or_default()
    }

    /// A bureau's report with this content.
    pub(crate) fn leaf(&self, bureau: BureauNumber, content: [u8; 16]) -> Option<LeafIndex> {
        let key = |ring| (content, (bureau, ring));
        self.leaves.range(key(0)..=key(FLAGGED_RING)).next().map(|(_, leaf)| *leaf)
    }

    /// Updates the index for an object that is about to be stored in `objects` under an encoded key.
    pub(crate) fn update(&mut self, objects: &Objects, key: &[u8], object: &Object) {
        let Some(added) = CountedReport::of(object) else { return };
        let key @ (ring @ (bureau, _), _) = <(Ring, u64)>::take(&mut Reader::new(&key[1..]))
            .expect("an object is stored under a key of its type");
        if let Some(replaced) = objects.get::<CountedReport>(&key) {
            self.change(bureau, replaced, u128::saturating_sub);
            if replaced.leads_to.is_none() {
                self.leaves.remove(&(replaced.content, ring));
            }
        }
        self.change(bureau, added, u128::saturating_add);
        self.leaves.extend(added.leads_to.is_none().then_some(((added.content, ring), added.leaf)));
    }

    fn change(&mut self, bureau: BureauNumber, report: &CountedReport, by: fn(u128, u128) -> u128) {
        let (mut sums, at) = (self.sums(bureau, report.side), usize::from(report.is_delivery));
        sums[at] = by(sums[at], report.counted().into());
        if sums == Sums::default() {
            self.sums.remove(&(bureau, report.side));
        } else {
            self.sums.insert((bureau, report.side), sums);
        }
    }
}
