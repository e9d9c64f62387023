//! A state is read as it was written, or refused.

use std::collections::BTreeSet;
use std::io::Cursor;
use std::sync::{Arc, LazyLock};

use muniment_core::receipt::Receipt;
use muniment_core::v1::Question;
use muniment_core::{Stub, TreeSize};
use muniment_object_store::{SPILL_BYTES, StateOptions};
use muniment_storage::FileDisk;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::Index;
use proptest::test_runner::RngSeed;

use super::*;
use crate::{NamedCheckpoint, SavedAnswer};

const FOUNDING: &[u8] =
    include_bytes!("../../../../../tests/compat/releases/023e893e/receipts/blake3/founding");
const RECEIPT: &[u8] =
    include_bytes!("../../../../../tests/compat/releases/023e893e/receipts/blake3/open.txt");
/// Names and deviations can have any character, but the JSON must stay on one line.
const TEXT: &str = "(?s).{0,8}\n?";

static ROSTER: LazyLock<Roster> = LazyLock::new(|| Roster::decode(FOUNDING).unwrap());

/// An audit of so many leaves without a record. With `is_changing`, other members and rules are about to begin.
fn audited(size: u64, is_changing: bool, progress: Progress) -> Saved {
    let founding = ROSTER.founding();
    let stub = Stub::decode(&Receipt::decode(RECEIPT).unwrap().leaf.stub).unwrap();

    let mut tree = Frontier::new(founding.suite, Tree::Ledger);
    let mut replay = Replay::new(&ROSTER);
    for _ in 0..size {
        tree.push(stub.leaf_hash(founding.suite), |_, _, _| {});
        _ = replay.leaf(&stub, None).unwrap();
    }

    let upcoming = Upcoming {
        members: is_changing.then(|| ROSTER.members().changed(None, None, TreeSize(size))),
        rules: is_changing.then_some(RulesVersion::NEWEST),
    };
    Saved { tree, replay: Replay::resume(&ROSTER, replay.into_ledger(), upcoming), progress }
}

prop_compose! {
    fn any_state()(
        size in 1..100_u64,
        is_changing: bool,
        builds in vec(TEXT, 0..3),
        deviations in vec((any::<u64>(), TEXT), 0..3),
        checkpoints in vec(TEXT, 0..2),
        answers in vec((TEXT, vec(TEXT, 0..2), any::<BTreeSet<u64>>()), 0..2),
    ) -> Saved {
        let checkpoint = Receipt::decode(RECEIPT).unwrap().checkpoint;
        let mut progress = Progress { covered_by: Some(checkpoint.to_note()), ..Progress::default() };

        for (end, build) in (1..=size).zip(builds) {
            progress.note_run(end, &build);
        }
        for (at, what) in deviations {
            progress.deviations.add(at, what);
        }
        for name in checkpoints {
            progress.unmatched.push(NamedCheckpoint { name, checkpoint: checkpoint.clone() });
        }
        for (name, exchanges, leaves) in answers {
            progress.answers.push(SavedAnswer::new(name, Question { exchanges, ..Question::default() }, size, leaves));
        }
        audited(size, is_changing, progress)
    }
}

fn to_bytes(Saved { tree, replay, progress }: &Saved) -> Vec<u8> {
    let mut file = Vec::new();
    write(&mut file, &ROSTER, tree, replay, progress).unwrap();
    file
}

fn from_bytes(file: &[u8]) -> Result<Saved, String> {
    let dir = tempfile::tempdir().unwrap();
    let objects = StateDir::new(Arc::new(FileDisk), dir.path(), StateOptions::new(SPILL_BYTES));

    read(Cursor::new(file), &ROSTER, &objects).map_err(|error| error.to_string())
}

#[test]
fn runs_beyond_the_tree_and_a_wrong_count_of_deviations_are_refused() {
    let changes: [fn(&mut Progress); 4] = [
        |progress| progress.runs[0].last_leaf = 3,
        |progress| progress.runs[0].last_leaf = u64::MAX,
        |progress| progress.deviations.count = 0,
        |progress| progress.deviations.count = usize::MAX,
    ];

    for change in changes {
        let mut progress = Progress::default();
        progress.note_run(3, "a build");
        progress.deviations.add(1, "a deviation".to_owned());
        change(&mut progress);

        let error = from_bytes(&to_bytes(&audited(3, false, progress))).unwrap_err();
        assert!(error.contains("impossible"), "{error}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 16,
        rng_seed: RngSeed::Fixed(1),
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn a_state_is_read_as_it_was_written(saved in any_state()) {
        let file = to_bytes(&saved);
        let read = from_bytes(&file).unwrap();

        prop_assert_eq!(&read.tree, &saved.tree);
        prop_assert_eq!(&read.progress, &saved.progress);
        prop_assert_eq!(read.replay.upcoming().members, saved.replay.upcoming().members);
        prop_assert_eq!(read.replay.upcoming().rules, saved.replay.upcoming().rules);
        prop_assert!(to_bytes(&read) == file);
    }

    #[test]
    fn a_flipped_cut_or_extended_file_is_damaged(saved in any_state(), position: Index, mask in 1_u8..) {
        let file = to_bytes(&saved);
        let position = position.index(file.len());

        let mut flipped = file.clone();
        flipped[position] ^= mask;

        for damaged in [flipped, file[..position].to_vec(), [&file[..], &[mask]].concat()] {
            prop_assert_eq!(from_bytes(&damaged).unwrap_err(), "it is damaged");
        }
    }
}
