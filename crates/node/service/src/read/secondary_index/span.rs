//! Spans: the aligned ranges of leaves by which the index is stored and searched.

use std::ops::Range;

/// A span above level 0 has 2^4 children.
pub(super) const CHILD_BITS: u32 = 4;
const CHILDREN: u64 = 1 << CHILD_BITS;
/// A span of the next level would have most of the 2^32 keys, so its summary would exclude little.
const TOP_LEVEL: u8 = 3;

/// A block, or 16 spans of the level below. Lower levels sort first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Span {
    pub(super) level: u8,
    pub(super) first: u64,
    pub(super) end: u64,
}

impl Span {
    pub(super) const fn is_block(self) -> bool {
        self.level == 0
    }

    pub(super) const fn overlaps(self, leaves: &Range<u64>) -> bool {
        self.first < leaves.end && leaves.start < self.end
    }

    /// Each child with its number, ascending. A block has none.
    pub(super) fn children(self) -> impl DoubleEndedIterator<Item = (u64, Self)> {
        let count = if self.is_block() { 0 } else { CHILDREN };
        let leaves = (self.end - self.first) / CHILDREN;

        (0..count).map(move |number| {
            let first = self.first + number * leaves;
            (number, Self { level: self.level - 1, first, end: first + leaves })
        })
    }
}

/// A set of a span's children, as one bit for each.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Children(pub(super) u16);

impl Children {
    pub(super) const NONE: Self = Self(0);
    pub(super) const ALL: Self = Self(u16::MAX);

    pub(super) const fn has(self, number: u64) -> bool {
        self.0 >> number & 1 == 1
    }
}

/// What follows from the size of a block.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Layout {
    block_leaves: u32,
}

impl Layout {
    /// The layout of every node outside tests. An offset in a block has 16 bits, so it is also the largest.
    pub(super) const STANDARD: Self = Self { block_leaves: 65_536 };

    pub(super) fn new(block_leaves: u64) -> Self {
        let block_leaves = u32::try_from(block_leaves).unwrap_or(u32::MAX);
        Self { block_leaves: block_leaves.clamp(1, Self::STANDARD.block_leaves) }
    }

    pub(super) const fn block_leaves(self) -> u32 {
        self.block_leaves
    }

    /// A key's bucket is its first byte. A standard block has a row for each; smaller blocks have fewer rows.
    pub(super) const fn buckets_per_row(self) -> usize {
        256 >> self.row_bits()
    }

    /// The number of the block's row that has a key.
    pub(super) const fn row_of(self, key: u32) -> u8 {
        (key >> (8 - self.row_bits())).to_be_bytes()[0]
    }

    /// The largest key in the same row of a block.
    pub(super) const fn last_in_row(self, key: u32) -> u32 {
        key | (u32::MAX >> self.row_bits())
    }

    const fn row_bits(self) -> u32 {
        self.block_leaves.ilog2() / 2
    }

    /// A standard block has 1,024 rows of terms, because a leaf has several keys that no other leaf has. Longer rows
    /// would make sled's pages larger, and with them its memory.
    pub(super) const fn term_rows(self) -> usize {
        1 << self.term_row_bits()
    }

    pub(super) const fn term_row_of(self, key: u32) -> u16 {
        ((key >> (16 - self.term_row_bits())) >> 16) as u16
    }

    pub(super) const fn last_in_term_row(self, key: u32) -> u32 {
        key | (u32::MAX >> self.term_row_bits())
    }

    const fn term_row_bits(self) -> u32 {
        self.row_bits() + self.row_bits() / 4
    }

    pub(super) fn block_of(self, leaf: u64) -> Span {
        self.span_of(0, leaf)
    }

    /// The spans above a block that end with it.
    pub(super) fn completed_by(self, block: Span) -> impl Iterator<Item = Span> {
        let ancestors = (1..=TOP_LEVEL).map(move |level| self.span_of(level, block.first));
        ancestors.filter(move |span| span.end == block.end)
    }

    /// The fewest spans that cover all whole blocks of the first `size` leaves, ascending.
    pub(super) fn cover(self, size: u64) -> Vec<Span> {
        let mut spans = Vec::new();
        let mut next = 0;

        for level in (0..=TOP_LEVEL).rev() {
            while self.span_of(level, next).end <= size {
                let span = self.span_of(level, next);
                next = span.end;
                spans.push(span);
            }
        }
        spans
    }

    fn span_of(self, level: u8, leaf: u64) -> Span {
        let leaves = u64::from(self.block_leaves) * CHILDREN.pow(level.into());
        let first = leaf - leaf % leaves;
        Span { level, first, end: first + leaves }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn few_spans_cover_every_whole_block_once() {
        for (blocks, expected) in [(0, 0), (15, 15), (16, 1), (273, 3), (4_095, 45), (55_000, 40)] {
            let spans = Layout::new(3).cover(blocks * 3 + 2);
            assert_eq!(spans.len(), expected);

            let end = spans.iter().try_fold(0, |next, span| (span.first == next).then_some(span.end));
            assert_eq!(end, Some(blocks * 3));
        }
    }

    #[test]
    fn a_standard_block_has_a_row_for_each_first_byte() {
        assert_eq!(Layout::STANDARD.buckets_per_row(), 1);
        assert_eq!(Layout::STANDARD.row_of(0xc512_3456), 0xc5);
        assert_eq!(Layout::STANDARD.last_in_row(0xc512_3456), 0xc5ff_ffff);
    }

    #[test]
    fn a_standard_block_has_a_row_of_terms_for_each_first_ten_bits() {
        assert_eq!(Layout::STANDARD.term_rows(), 1_024);
        assert_eq!(Layout::STANDARD.term_row_of(0xc552_3456), 0x315);
        assert_eq!(Layout::STANDARD.last_in_term_row(0xc552_3456), 0xc57f_ffff);
    }
}
