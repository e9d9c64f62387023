//! Streams: records that one submitter numbers itself, deduplicated by their sequence number alone.

use std::collections::VecDeque;

use muniment_core::{Hash, LeafIndex, UnixMillis};

use super::layout::layout;

/// The most records that a stream remembers.
pub const STREAM_CONTENTS_MAX: usize = 256;
/// The most gaps that a stream remembers below its floor.
pub const GAPS_MAX: usize = 16;
/// The most different contents for one sequence number or one request ID.
pub const CONTENTS_PER_NAME_MAX: usize = 3;

layout! {
    /// One record of a stream.
    pub struct StreamContent {
        /// Its position in the stream.
        pub sequence: u64,
        /// Its leaf.
        pub leaf: LeafIndex,
        /// First 16 bytes of its record digest.
        pub digest: [u8; 16],
    }
}

layout! {
    /// A range of sequence numbers that were never appended.
    pub struct Gap {
        /// The start, inclusive.
        pub from: u64,
        /// The end, exclusive.
        pub until: u64,
    }
}

layout! {
    /// A stream of one submitter.
    ///
    /// It holds every appended record from sequence number `floor` on. Below that it knows only the gaps. A
    /// *dormant* stream holds no record, because it was long unused and other streams needed the space.
    pub struct Stream {
        /// The sequence that comes next if there is no gap.
        pub next: u64,
        /// Records below this sequence number are no longer held.
        pub floor: u64,
        /// The gaps below the floor, ascending. Only the highest [`GAPS_MAX`] are kept.
        pub gaps: Vec<Gap>,
        /// The records remembered, ascending by sequence, then leaf.
        pub contents: VecDeque<StreamContent>,
        /// When the ledger accepted its last record.
        pub used_at: UnixMillis,
    }
}

/// How a record relates to the earlier records of its stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SequenceStatus {
    /// It continues the stream, or fills a gap that was left before.
    New,
    /// Sequences before it are missing: S01.
    AfterGap,
    /// Its sequence number already has other content: S02.
    Reused,
    /// It is already in the ledger.
    Duplicate(LeafIndex),
    /// Its sequence number is older than the stream remembers. It counts as a duplicate without a comparison.
    TooOld,
    /// Its sequence number already has [`CONTENTS_PER_NAME_MAX`] other contents.
    Exhausted,
}

/// The first 16 bytes of a digest, which suffice to distinguish the contents of one sequence number or ID.
#[must_use]
pub fn short_digest(digest: &Hash) -> [u8; 16] {
    let (short, _) = digest.0.split_first_chunk().expect("16 of 32 bytes");
    *short
}

impl Stream {
    /// A stream before its first record.
    #[must_use]
    pub const fn new() -> Self {
        Self { next: 0, floor: 0, gaps: Vec::new(), contents: VecDeque::new(), used_at: UnixMillis(0) }
    }

    /// Classifies a record with this sequence number and content.
    #[must_use]
    pub fn status(&self, sequence: u64, digest: &[u8; 16]) -> SequenceStatus {
        if sequence == self.next {
            return SequenceStatus::New;
        }
        if sequence > self.next {
            return SequenceStatus::AfterGap;
        }

        if sequence < self.floor {
            let is_missing = self.gap_of(sequence).is_some();
            return if is_missing { SequenceStatus::New } else { SequenceStatus::TooOld };
        }

        let first = self.contents.partition_point(|content| content.sequence < sequence);
        let same_sequence = self.contents.range(first..).take_while(|content| content.sequence == sequence);
        let mut others = 0;
        for content in same_sequence {
            if content.digest == *digest {
                return SequenceStatus::Duplicate(content.leaf);
            }
            others += 1;
        }

        match others {
            0 => SequenceStatus::New,
            CONTENTS_PER_NAME_MAX.. => SequenceStatus::Exhausted,
            _ => SequenceStatus::Reused,
        }
    }

    /// Whether it holds no record.
    pub(crate) fn is_dormant(&self) -> bool {
        self.contents.is_empty()
    }

    /// Adds a record appended at `now`. Drops the lowest sequence number if there are too many records.
    pub(crate) fn insert(&mut self, content: StreamContent, now: UnixMillis) {
        self.used_at = now;
        if content.sequence < self.floor {
            self.fill(content.sequence);
            return;
        }

        // The last number, `u64::MAX`, is refused earlier, so there is always a next one.
        self.next = self.next.max(content.sequence.saturating_add(1));

        // Make room first, because exceeding the capacity would double the stream's memory.
        if self.contents.len() == STREAM_CONTENTS_MAX {
            let lowest = self.contents.front().map_or(0, |content| content.sequence).min(content.sequence);
            self.drop_lowest(lowest);
            if content.sequence == lowest {
                return;
            }
        }

        let at = self.contents.partition_point(|other| other.sequence <= content.sequence);
        self.contents.insert(at, content);
    }

    /// Drops all records, and keeps the gaps.
    pub(crate) fn make_dormant(&mut self) {
        while let Some(lowest) = self.contents.front() {
            self.drop_lowest(lowest.sequence);
        }
        self.contents.shrink_to_fit();
    }

    /// Drops the records with the lowest sequence number, and keeps the gap before it.
    fn drop_lowest(&mut self, lowest: u64) {
        if self.floor < lowest {
            self.gaps.push(Gap { from: self.floor, until: lowest });
        }
        while self.contents.front().is_some_and(|content| content.sequence == lowest) {
            self.contents.pop_front();
        }
        self.floor = lowest.saturating_add(1);
        self.trim_gaps();
    }

    fn gap_of(&self, sequence: u64) -> Option<usize> {
        self.gaps.iter().position(|gap| (gap.from..gap.until).contains(&sequence))
    }

    /// Removes a sequence number from its gap.
    fn fill(&mut self, sequence: u64) {
        let Some(position) = self.gap_of(sequence) else { return };
        let Gap { from, until } = self.gaps[position];
        let left = [Gap { from, until: sequence }, Gap { from: sequence + 1, until }];
        self.gaps.splice(position..=position, left.into_iter().filter(|gap| gap.from < gap.until));
        self.trim_gaps();
    }

    fn trim_gaps(&mut self) {
        let too_many = self.gaps.len().saturating_sub(GAPS_MAX);
        self.gaps.drain(..too_many);
        self.gaps.shrink_to(GAPS_MAX);
    }
}

impl Default for Stream {
    fn default() -> Self {
        Self::new()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stream(sequences: impl IntoIterator<Item = u64>) -> Stream {
        let mut stream = Stream::new();
        for (leaf, sequence) in sequences.into_iter().enumerate() {
            let content = StreamContent { sequence, leaf: LeafIndex(leaf as u64), digest: [1; 16] };
            stream.insert(content, UnixMillis(7));
        }
        stream
    }

    #[test]
    fn a_record_is_classified_by_its_sequence_alone() {
        let other = [2; 16];
        let same = [1; 16];
        let full = stream(0..300);
        let gap = stream([0, 5]);
        let cases = [
            ("the first", stream([]), 0, same, SequenceStatus::New),
            ("a first above 0", stream([]), 3, same, SequenceStatus::AfterGap),
            ("the next", stream([0, 1]), 2, same, SequenceStatus::New),
            ("a retry", stream([0, 1]), 1, same, SequenceStatus::Duplicate(LeafIndex(1))),
            ("other content", stream([0, 1]), 1, other, SequenceStatus::Reused),
            ("inside a gap", gap, 3, same, SequenceStatus::New),
            ("the oldest remembered", full.clone(), 44, same, SequenceStatus::Duplicate(LeafIndex(44))),
            ("just forgotten", full, 43, same, SequenceStatus::TooOld),
            ("a fourth content", stream([0, 1, 1, 1]), 1, other, SequenceStatus::Exhausted),
        ];
        for (name, stream, sequence, digest, expected) in cases {
            assert_eq!(stream.status(sequence, &digest), expected, "{name}");
        }
    }

    #[test]
    fn a_sequence_is_dropped_with_all_its_contents() {
        let mut sequences: Vec<u64> = (0..255).collect();
        sequences.extend([0, 255]);
        let stream = stream(sequences);
        assert_eq!(stream.floor, 1);
        assert_eq!(stream.contents.len(), 255);
        assert_eq!(stream.status(0, &[1; 16]), SequenceStatus::TooOld);
    }

    #[test]
    fn a_dormant_stream_accepts_missing_records_and_no_duplicates() {
        let mut stream = stream([0, 1, 5, 6, 9]);
        stream.make_dormant();
        assert!(stream.is_dormant());
        let statuses: Vec<SequenceStatus> =
            (0..11).map(|sequence| stream.status(sequence, &[2; 16])).collect();
        let fits = [2, 3, 4, 7, 8, 10];
        for (sequence, status) in statuses.iter().enumerate() {
            let expected =
                if fits.contains(&sequence) { SequenceStatus::New } else { SequenceStatus::TooOld };
            assert_eq!(*status, expected, "{sequence}");
        }
        let late = |sequence| StreamContent { sequence, leaf: LeafIndex(9), digest: [2; 16] };
        stream.insert(late(3), UnixMillis(8));
        assert_eq!(stream.status(3, &[2; 16]), SequenceStatus::TooOld);
        let gaps: Vec<(u64, u64)> = stream.gaps.iter().map(|gap| (gap.from, gap.until)).collect();
        assert_eq!(gaps, [(2, 3), (4, 5), (7, 9)]);
        stream.insert(late(10), UnixMillis(9));
        assert_eq!(stream.status(10, &[2; 16]), SequenceStatus::Duplicate(LeafIndex(9)), "awake again");
        let mut gappy = self::stream((0..100).map(|sequence| sequence * 2));
        gappy.make_dormant();
        assert_eq!(gappy.gaps.len(), GAPS_MAX);
        assert_eq!(gappy.status(197, &[1; 16]), SequenceStatus::New, "the newest gaps are kept");
        assert_eq!(gappy.status(1, &[1; 16]), SequenceStatus::TooOld);
    }
}
