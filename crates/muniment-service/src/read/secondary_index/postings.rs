//! The term index of one block: for each key, the leaves that have it (`docs/internals/storage.md`).
//!
//! Keys are 32-bit checksums of terms. A collision only adds a candidate to check against its record.

use std::ops::Range;

use muniment_core::question::overlaps;
use muniment_core::terms::Term;
use muniment_core::{Kind, Stub, Verdict, v1};
use muniment_ledger::{RecordTerms, term_checksum};
use prost::encoding::{decode_varint, encode_varint};

/// A block's keys are spread over this many rows. One more row has its times.
const BUCKETS: u16 = 256;
/// The row with the times that the block's records claim.
pub(super) const TIMES_ROW: u16 = BUCKETS;
/// The field number under which submitters are indexed. No index term has it.
const SUBMITTER: u8 = 0;

fn submitter_key(bureau: u32) -> u32 {
    term_checksum(SUBMITTER, &bureau.to_be_bytes())
}

fn key_of(term: &Term<'_>) -> u32 {
    term_checksum(term.field.number(), term.value())
}

fn row_of(key: u32) -> u16 {
    key.to_be_bytes()[0].into()
}

#[derive(Clone, Debug)]
pub(crate) struct TermFilter {
    /// A matching leaf has at least one key from each list.
    lists: Vec<Vec<u32>>,
    occurred: Option<v1::Period>,
}

impl TermFilter {
    pub(crate) fn of(question: &v1::Question) -> Self {
        let kinds = question.kinds.iter().filter_map(|kind| Kind::from_number(u8::try_from(*kind).ok()?));
        let of_stub: [Vec<u32>; 3] = [
            Verdict(question.flags_any).bits().map(|bit| key_of(&Term::flag(bit))).collect(),
            kinds.map(|kind| key_of(&Term::kind(kind))).collect(),
            question.submitters.iter().copied().map(submitter_key).collect(),
        ];
        let of_terms = question.term_lists().into_iter().map(|(_, terms)| terms.iter().map(key_of).collect());
        let lists = of_terms.chain(of_stub).filter(|keys| !keys.is_empty()).collect();
        Self { lists, occurred: question.occurred }
    }

    /// The offsets in a block of `leaves` that may match, ascending; `None` if a row cannot be read.
    fn offsets(
        &self,
        leaves: u32,
        times: impl FnOnce() -> Option<[u64; 2]>,
        mut with_key: impl FnMut(u32, &mut Vec<Range<u32>>) -> Option<()>,
    ) -> Option<Vec<u32>> {
        if self.occurred.is_some() && !times().map(|[from, until]| overlaps(self.occurred, from, until))? {
            return Some(Vec::new());
        }
        let mut common: Option<Vec<u32>> = None;
        for keys in &self.lists {
            let mut runs = Vec::new();
            keys.iter().try_for_each(|key| with_key(*key, &mut runs))?;
            // Runs are expanded only for the first list: a submitter's or a kind's may cover the whole block.
            let any = if let Some(mut any) = common.take() {
                let mut is_listed = vec![false; leaves as usize];
                for run in runs {
                    is_listed.get_mut(run.start as usize..run.end as usize)?.fill(true);
                }
                any.retain(|offset| is_listed.get(*offset as usize) == Some(&true));
                any
            } else {
                let mut any: Vec<u32> = runs.into_iter().flatten().collect();
                any.sort_unstable();
                any.dedup();
                any
            };
            if common.insert(any).is_empty() {
                break;
            }
        }
        Some(common.unwrap_or_else(|| (0..leaves).collect()))
    }

    /// Like `offsets`, but reads a block's stored rows.
    pub(super) fn offsets_in_rows(
        &self,
        leaves: u32,
        row: impl Fn(u16) -> Option<Vec<u8>>,
    ) -> Option<Vec<u32>> {
        let times = || match row(TIMES_ROW)?.as_chunks() {
            ([from, until], []) => Some([*from, *until].map(u64::from_be_bytes)),
            _ => None,
        };
        self.offsets(leaves, times, |key, runs| read_list(&row(row_of(key))?, key, runs))
    }
}

/// Consecutive leaves that have a key. A block has at most 2^16 leaves.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Run {
    key: u32,
    first: u16,
    last: u16,
}

/// A block while it is being indexed.
#[derive(Clone, Debug)]
pub(super) struct Block {
    pub(super) first: u64,
    pub(super) leaves: u32,
    /// The runs of each bucket, in leaf order.
    buckets: Vec<Vec<Run>>,
    /// The earliest start and the latest end of the claimed times.
    times: [u64; 2],
}

impl Block {
    pub(super) fn at(first: u64) -> Self {
        Self { first, leaves: 0, buckets: vec![Vec::new(); BUCKETS.into()], times: [u64::MAX, 0] }
    }

    pub(super) fn next(&self) -> u64 {
        self.first + u64::from(self.leaves)
    }

    /// Adds the next leaf.
    pub(super) fn add(&mut self, stub: &Stub, kind: Kind, terms: &RecordTerms) {
        let flags = stub.verdict.bits().map(Term::flag);
        let of_stub = flags.chain([Term::kind(kind)]).map(|term| key_of(&term));
        let offset = u16::try_from(self.leaves).expect("a full block is not added to");
        for key in terms.checksums.iter().copied().chain(of_stub).chain([submitter_key(stub.submitter.0)]) {
            push(&mut self.buckets[usize::from(row_of(key))], key, offset);
        }
        let (from, until) = (stub.occurred_at.0, terms.occurred_until_ms);
        self.times = [self.times[0].min(from), self.times[1].max(until).max(from.saturating_add(1))];
        self.leaves += 1;
    }

    /// The offsets that may match, ascending.
    pub(super) fn offsets(&self, filter: &TermFilter) -> Option<Vec<u32>> {
        let with_key = |key, runs: &mut Vec<Range<u32>>| {
            let bucket = self.buckets[usize::from(row_of(key))].iter();
            runs.extend(
                bucket.filter(|run| run.key == key).map(|run| run.first.into()..u32::from(run.last) + 1),
            );
            Some(())
        };
        filter.offsets(self.leaves, || Some(self.times), with_key)
    }

    /// All rows, empty ones too: a row that is missing must mean damage.
    pub(super) fn rows(&self) -> impl Iterator<Item = (u16, Vec<u8>)> {
        let times = self.times.map(u64::to_be_bytes).concat();
        (0..).zip(self.buckets.iter().map(|bucket| encode(bucket.clone()))).chain([(TIMES_ROW, times)])
    }
}

/// Records that the newest leaf has a key. Neighbours share most keys, so this usually extends a run.
fn push(bucket: &mut Vec<Run>, key: u32, offset: u16) {
    match bucket.last_mut() {
        Some(run) if run.key == key && offset - run.last <= 1 => run.last = offset,
        _ => bucket.push(Run { key, first: offset, last: offset }),
    }
}

/// For each key: its four bytes, the length of its list, and the list, as runs of consecutive offsets.
fn encode(mut bucket: Vec<Run>) -> Vec<u8> {
    bucket.sort_unstable();
    let (mut row, mut list) = (Vec::new(), Vec::new());
    for postings in bucket.chunk_by(|a, b| a.key == b.key) {
        let mut next = 0;
        for runs in postings.chunk_by(|a, b| b.first - a.last <= 1) {
            let (first, last) = (u32::from(runs[0].first), u32::from(runs[runs.len() - 1].last));
            encode_varint(u64::from(first - next) << 1 | u64::from(last > first), &mut list);
            if last > first {
                encode_varint((last - first).into(), &mut list);
            }
            next = last + 1;
        }
        row.extend_from_slice(&postings[0].key.to_be_bytes());
        encode_varint(list.len() as u64, &mut row);
        row.append(&mut list);
    }
    row
}

/// Appends the runs of one key in a row; `None` if the row is malformed.
fn read_list(mut row: &[u8], key: u32, runs: &mut Vec<Range<u32>>) -> Option<()> {
    let number = |bytes: &mut &[u8]| u32::try_from(decode_varint(bytes).ok()?).ok();
    while let Some((found, rest)) = row.split_first_chunk() {
        row = rest;
        let length = number(&mut row)?;
        let (mut list, rest) = row.split_at_checked(length as usize)?;
        row = rest;
        let mut next = 0_u32;
        while u32::from_be_bytes(*found) == key && !list.is_empty() {
            let head = number(&mut list)?;
            let first = next.checked_add(head >> 1)?;
            let more = if head & 1 == 1 { u16::try_from(number(&mut list)?).ok()? } else { 0 };
            next = first.checked_add(u32::from(more) + 1)?;
            runs.push(first..next);
        }
    }
    row.is_empty().then_some(())
}

#[cfg(test)]
mod tests {
    use muniment_core::Suite;

    use super::*;

    #[test]
    fn random_lists_round_trip_and_a_damaged_row_does_not_panic() {
        for seed in 0_u32..200 {
            let random = Suite::Blake3.hash(&[&seed.to_be_bytes()]).0;
            let runs = random.as_chunks::<4>().0.iter().flat_map(|[key, high, low, length]| {
                let first = u16::from_be_bytes([*high, *low]);
                (first..=first.saturating_add(u16::from(length % 3) * 100))
                    .map(|offset| (u32::from(*key % 3), offset))
            });
            let mut bucket: Vec<(u32, u16)> = runs.flat_map(|posting| [posting; 2]).collect();
            bucket.sort_by_key(|(_, offset)| *offset);
            let mut pushed = Vec::new();
            bucket.iter().for_each(|(key, offset)| push(&mut pushed, *key, *offset));
            let mut row = encode(pushed);
            bucket.sort_unstable();
            bucket.dedup();
            for key in 0..4 {
                let mut found = Vec::new();
                assert_eq!(read_list(&row, key, &mut found), Some(()));
                let expected = bucket.iter().filter(|it| it.0 == key).map(|it| u32::from(it.1));
                assert!(found.into_iter().flatten().eq(expected), "{seed}");
            }
            assert_eq!(read_list(&row[..row.len() - 1], 0, &mut Vec::new()), None);
            let at = seed as usize % row.len();
            row[at] ^= random[0];
            read_list(&row, 1, &mut Vec::new());
        }
    }
}
