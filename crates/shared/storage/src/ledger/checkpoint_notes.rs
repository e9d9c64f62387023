//! The in-memory index of checkpoint notes, and the removal of old notes at each recovery point.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use muniment_core::TreeSize;

use super::checkpoint_segments::{CheckpointFrame, Segments};
use super::cursor::FrameLocation;
use super::file::LedgerFile;
use super::files::Files;
use super::thinning::{CheckpointAges, SignedAt, Tier};
use crate::error::StorageError;
use crate::frame::{FRAME_HEADER, FrameHeader, frame_crc};

/// The location of each note, and the rules for how long it is kept.
#[derive(Debug)]
pub(super) struct CheckpointNotes {
    pub(super) ages: CheckpointAges,
    /// The newest note of each size.
    pub(super) notes: BTreeMap<TreeSize, Note>,
    /// By [`Tier`].
    tiers: [Segments; 3],
    /// The signature time of the note added last. Ages are measured from it.
    now_s: Option<u64>,
    /// Disjoint, inclusive ranges of sizes whose covering notes are kept forever.
    pins: BTreeMap<TreeSize, TreeSize>,
    /// The keys of the entries in `pins` that are not on disk yet.
    unwritten: BTreeSet<TreeSize>,
}

/// Where a note is stored, and when it was signed.
#[derive(Clone, Copy, Debug)]
pub(super) struct Note {
    tier: Tier,
    location: FrameLocation,
    signed_at: Option<SignedAt>,
}

/// The result of removing old notes.
#[derive(Debug)]
pub(super) struct Thinned {
    /// The length of every remaining checkpoint segment.
    pub(super) lengths: BTreeMap<LedgerFile, u64>,
    /// Segments to remove once a recovery point without them is durable.
    pub(super) dropped: Vec<LedgerFile>,
}

impl Note {
    pub(super) fn read(&self, files: &Files) -> Result<Vec<u8>, StorageError> {
        let FrameLocation { segment, offset, length, seed } = self.location;
        let (file, offset) = (LedgerFile::Checkpoints(self.tier, segment), u64::from(offset));
        let damaged =
            || StorageError::corrupt(&files.path(file), offset, "the checkpoint's frame fails its checksum");
        let mut frame = vec![0; FRAME_HEADER + length as usize];
        files.read(file, offset, &mut frame)?;
        let header = FrameHeader::read(frame[..FRAME_HEADER].try_into().map_err(|_| damaged())?);
        if frame_crc(seed, &frame) != header.crc {
            return Err(damaged());
        }
        Ok(frame.split_off(FRAME_HEADER + 8))
    }
}

impl Default for CheckpointNotes {
    fn default() -> Self {
        Self {
            ages: CheckpointAges::DEFAULT,
            notes: BTreeMap::new(),
            tiers: Tier::ALL.map(Segments::new),
            now_s: None,
            pins: BTreeMap::new(),
            unwritten: BTreeSet::new(),
        }
    }
}

impl CheckpointNotes {
    /// Reads the live segments.
    pub(super) fn open(
        files: &Files,
        live: &BTreeSet<LedgerFile>,
        synced: &BTreeMap<LedgerFile, u64>,
        snapshots: &[TreeSize],
    ) -> Result<Self, StorageError> {
        let mut state = Self::default();
        // Read the most recent tier last, so that the newest note of each size wins.
        for tier in [Tier::Forever, Tier::Minutes, Tier::Recent] {
            let mut notes = Vec::new();
            let mut pins = Vec::new();
            let mut each = |frame: CheckpointFrame<'_>, location: FrameLocation| match frame {
                CheckpointFrame::Note { size, signed_at, .. } => {
                    notes.push((size, Note { tier, location, signed_at }))
                }
                CheckpointFrame::Pin { first, last } => pins.push((first, last)),
            };
            state.tiers[tier as usize] = Segments::open(tier, files, live, synced, &mut each)?;

            state.pins.extend(pins);
            if let Some((_, Note { signed_at, .. })) = notes.last() {
                state.now_s = signed_at.map(|signed_at| signed_at.time_s).or(state.now_s);
            }
            state.notes.extend(notes);
        }

        // A directory that was never thinned does not record which notes belong to snapshots, so pin all.
        let newest = state.notes.last_key_value().map_or(TreeSize(0), |(size, _)| *size);
        if state.pins.is_empty() {
            state.pin(TreeSize(0), newest);
        }

        // A snapshot installed from a peer was not pinned by any local recovery point.
        snapshots.iter().for_each(|size| state.pin(*size, *size));
        Ok(state)
    }

    /// Keeps forever, for each size from `first` to `last`, the smallest note of at least that size.
    fn pin(&mut self, first: TreeSize, last: TreeSize) {
        let before = self.pins.range(..=first).next_back();
        if before.is_none_or(|(_, covered)| *covered < first) {
            self.pins.insert(first, last);
            self.unwritten.insert(first);
        }
    }

    /// Thins as part of a recovery point, by copying the survivors of expired segments to a longer-lived
    /// tier. The old segments stay on disk until the recovery point without them is durable, so a crash
    /// leaves the old set or the new one.
    pub(super) fn thin(
        &mut self,
        files: &Files,
        snapshot: Option<TreeSize>,
    ) -> Result<Thinned, StorageError> {
        if let Some(size) = snapshot {
            self.pin(size, size);
        }

        for first in std::mem::take(&mut self.unwritten) {
            let last = self.pins.get(&first).copied().unwrap_or(first);
            self.tiers[Tier::Forever as usize].push(
                files,
                u64::MAX,
                &CheckpointFrame::Pin { first, last },
            )?;
        }

        let mut dropped = Vec::new();
        for tier in [Tier::Recent, Tier::Minutes] {
            let (Some(age_s), Some(now_s)) = (self.ages.age_s(tier), self.now_s) else { continue };
            for number in self.tiers[tier as usize].expired(age_s, now_s) {
                match self.promote(files, tier, number) {
                    Ok(()) => dropped.extend(self.tiers[tier as usize].drop_front()),
                    // Keep a segment with an unreadable note. A file check will report it.
                    Err(StorageError::Corrupt { .. }) => break,
                    Err(error) => return Err(error),
                }
            }
        }

        let lengths = self.tiers.iter().flat_map(Segments::lengths).collect();
        Ok(Thinned { lengths, dropped })
    }

    /// Copies a segment's surviving notes to their longer-lived tiers, and drops the rest from the index.
    fn promote(&mut self, files: &Files, tier: Tier, number: u32) -> Result<(), StorageError> {
        let is_in_segment = |note: &Note| note.tier == tier && note.location.segment == number;
        let here = self.notes.iter().filter(|(_, note)| is_in_segment(note));
        let here: Vec<(TreeSize, Note, Tier)> =
            here.map(|(size, note)| (*size, *note, self.tier_of(*size, note))).collect();
        let (survivors, expired): (Vec<_>, Vec<_>) = here.into_iter().partition(|(_, _, to)| *to > tier);

        // Read everything before writing, so that an unreadable note changes nothing.
        let survivors: Result<Vec<_>, StorageError> =
            survivors.into_iter().map(|(size, note, to)| Ok((size, note.read(files)?, to))).collect();
        for (size, note, to) in survivors? {
            self.append(files, to, &CheckpointFrame::note(size, &note))?;
        }

        for (size, _, _) in expired {
            self.notes.remove(&size);
        }
        Ok(())
    }

    /// The tier that a note belongs to, according to its neighbours by size and the pins.
    fn tier_of(&self, size: TreeSize, note: &Note) -> Tier {
        let before = self.notes.range(..size).next_back();
        let after = self.notes.range((Bound::Excluded(size), Bound::Unbounded)).next();
        let pin = self.pins.range(..=size).next_back();
        if pin.is_some_and(|(_, last)| before.is_none_or(|(before, _)| before < last)) {
            return Tier::Forever;
        }
        let signed_at = |found: Option<(&TreeSize, &Note)>| found.and_then(|(_, note)| note.signed_at);
        self.ages.tier(signed_at(before), note.signed_at, signed_at(after))
    }

    pub(super) fn append(
        &mut self,
        files: &Files,
        tier: Tier,
        frame: &CheckpointFrame<'_>,
    ) -> Result<(), StorageError> {
        let location = self.tiers[tier as usize].push(files, self.ages.span_s(tier), frame)?;

        if let CheckpointFrame::Note { size, signed_at, .. } = *frame {
            self.notes.insert(size, Note { tier, location, signed_at });
            if tier == Tier::Recent {
                self.now_s = signed_at.map(|signed_at| signed_at.time_s).or(self.now_s);
            }
        }

        Ok(())
    }
}
