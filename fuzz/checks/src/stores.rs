//! The files that a follower publishes, as a reader decodes them: `HEAD`, the days and the cases.

mod pieces;
pub(crate) mod results;

use futures::executor::block_on;
use muniment_findings_cache::Follower;
use tempfile::TempDir;

use self::pieces::{HEAD, Pieces};
use self::results::{READER, Results};
use crate::fixtures::{choose, chosen};
use crate::frames::{expand, unfold};
use crate::history::History;
use crate::{Target, fixtures};

/// The first byte chooses a piece of a store, and the rest replaces it. All checksums are then corrected, so
/// results may be wrong. But a reader must either use the store, or say so and give the right result.
pub struct Stores {
    dir: TempDir,
    pieces: Pieces,
    results: Results,
}

impl Target for Stores {
    fn new() -> Self {
        let dir = fixtures::temporary_dir();
        let model = History::new().earlier;

        let mut follower = Follower::open(dir.path()).expect("the directory is empty").in_memory(None);
        block_on(follower.catch_up(&model.caller(READER), &mut drop)).expect("the ledger is readable");

        Self { pieces: Pieces::read(dir.path()), dir, results: Results::of(model) }
    }

    fn valid_seeds(&self) -> Vec<Vec<u8>> {
        let pieces = self.pieces.contents().enumerate();
        pieces.map(|(position, content)| chosen(position, &unfold(content))).collect()
    }

    fn invalid_seeds(&self) -> Vec<Vec<u8>> {
        // These are `HEAD`, and the pieces that it names.
        let first = self.pieces.contents().enumerate().take(4);
        let mut seeds =
            Vec::from_iter(first.map(|(position, content)| chosen(position, &[content, &[0]].concat())));

        seeds.push(chosen(HEAD, b"\x0eanother ledger"));
        // The fuzzer checks this one with a limit on memory.
        seeds.push(chosen(HEAD, &self.pieces.head_with_length(u32::MAX.into())));
        seeds
    }

    fn check(&self, input: &[u8]) -> bool {
        let pieces = Vec::from_iter(self.pieces.contents().enumerate());
        let ((position, genuine), input) = choose(&pieces, input);

        let content = expand(input);
        let is_genuine = content == *genuine;
        self.pieces.write_with(self.dir.path(), *position, content);

        let reading = self.results.read(self.dir.path());
        assert!(reading.is_right || !is_genuine, "the store differs from the ledger");
        reading.is_stored
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::frames::varint;
    use crate::history::THEN;
    use crate::samples::DAY;

    const HOUR: u64 = DAY / 24;
    const QUARTER: u64 = HOUR / 4;

    /// For each piece that has `from`, whether the store is still used after `change` has replaced it.
    fn used_after(target: &Stores, from: &[u8], change: impl Fn(&[u8], &[u8]) -> Vec<u8>) -> Vec<bool> {
        let mut used = Vec::new();

        for (position, content) in target.pieces.contents().enumerate() {
            if let Some(start) = content.windows(from.len()).position(|bytes| bytes == from) {
                let changed = change(&content[..start], &content[start + from.len()..]);
                used.push(target.check(&chosen(position, &changed)));
            }
        }
        used
    }

    fn used_with_numbers(target: &Stores, from: &[u64], to: &[u64]) -> Vec<bool> {
        let [from, to] = [from, to].map(|numbers| Vec::from_iter(numbers.iter().copied().flat_map(varint)));
        used_after(target, &from, |before, after| [before, &to, after].concat())
    }

    #[test]
    fn an_impossible_time_stops_no_reader() {
        let target = Stores::new();
        let day = THEN / DAY;

        assert_eq!(used_with_numbers(&target, &[day, day], &[day + 1, day]), [false]);
        assert_eq!(used_with_numbers(&target, &[THEN / HOUR], &[u64::MAX]), [false]);
        assert!(!used_with_numbers(&target, &[THEN / QUARTER], &[u64::MAX]).is_empty());
    }

    #[test]
    fn a_count_that_would_overflow_is_refused() {
        let target = Stores::new();

        // A day's index begins with three counts.
        let huge = varint(u64::MAX).repeat(3);
        let hour = varint(THEN / HOUR);
        assert_eq!(
            used_after(&target, &hour, |before, after| [&huge, &before[3..], &hour, after].concat()),
            [false]
        );
    }

    #[test]
    fn an_exchange_without_a_whole_report_is_refused() {
        let target = Stores::new();
        let [no_report, empty_report]: [&[u8]; 2] = [b"\x08\x02", b"\x08\x02\x12\x00"];

        // Only a report has its exchange ID in field 5.
        for exchange in [no_report, empty_report] {
            assert_eq!(used_after(&target, b"\x2a\x06single", |_, _| exchange.to_vec()), [false]);
        }
    }
}
