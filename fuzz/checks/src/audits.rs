//! The state that `muniment audit run --state` saves.

use std::hint::black_box;
use std::io::Cursor;
use std::path::Path;
use std::sync::Arc;

use futures::executor::block_on;
use muniment_audit::{Deviations, Saved, format};
use muniment_client::LedgerRecord;
use muniment_core::receipt::Receipt;
use muniment_core::roster::Roster;
use muniment_core::v1::{Period, Question};
use muniment_core::{Kind, Suite, Tree, TreeSize};
use muniment_object_store::{SPILL_BYTES, StateDir, StateOptions};
use muniment_reader::{Directory, Source as _};
use muniment_state_machine::replay::Submitted;
use muniment_storage::FileDisk;
use prost::Message as _;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::edits::edited;
use crate::fixtures::literals;
use crate::frames::{NEXT_FILE, files};
use crate::history::History;
use crate::packages::released;
use crate::samples::{AUDITOR, with};
use crate::{Target, fixtures};

const TITLE: &str = "muniment/v1/audit-state";
const CHECKSUM_BYTES: usize = 32;

/// An input has up to three files: the two lines before the state dump, edits to that dump, and edits
/// to the whole file once it has its checksum.
pub struct Audits {
    work_dir: TempDir,
    roster: Roster,
    /// The state after `size` leaves, and the leaves that follow.
    dump: Vec<u8>,
    size: u64,
    later: Vec<LedgerRecord>,
}

impl Target for Audits {
    fn new() -> Self {
        let History { earlier, later } = History::new();
        let ledger = earlier.caller(AUDITOR);
        let Ok(Directory::Roster(roster)) = block_on(ledger.directory()) else { panic!("it has a roster") };

        let mut dump = Vec::new();
        ledger.state.dump_memory(&roster.founding().ledger_id(), &mut |bytes| dump.extend(bytes));

        let size = earlier.records.len();
        let later = later.records.into_iter().skip(size).flatten().collect();
        Self { work_dir: fixtures::temporary_dir(), roster: *roster, dump, size: size as u64, later }
    }

    fn valid_seeds(&self) -> Vec<Vec<u8>> {
        let next_members = self.roster.members().changed(None, None, TreeSize(self.size)).encode();

        vec![
            self.lines(json!({})),
            self.lines(json!({"progress": self.eventful_progress()})),
            self.lines(json!({"next_members": next_members, "next_rules": 5})),
            // The edit flips no bit.
            [&self.lines(json!({}))[..], &[0x10, 0, 0]].join(&NEXT_FILE[..]),
        ]
    }

    fn invalid_seeds(&self) -> Vec<Vec<u8>> {
        let sound = self.lines(json!({}));
        let with_edits = |dump: &[u8], file: &[u8]| [&sound[..], dump, file].join(&NEXT_FILE[..]);

        vec![
            b"muniment/v2/audit-state\n{}\n".to_vec(),
            self.lines(json!({"peaks": []})),
            self.lines(json!({"next_members": [0]})),
            // Another ledger's dump, and a truncated one.
            with_edits(&[0, 20, 1], &[]),
            with_edits(&[0x10, 0], &[]),
            // Damage.
            with_edits(&[], &[0, 40, 1]),
            with_edits(&[], &[0, 9]),
        ]
    }

    fn words(&self) -> Vec<String> {
        let words = ["null", "[]", "255", "18446744073709551615"].map(str::to_owned);
        [literals(Path::new("crates/oversight/audit/src")), words.into()].concat()
    }

    fn check(&self, input: &[u8]) -> bool {
        let mut files = files(input);
        let [lines, dump_edits, damage] = [(); 3].map(|()| files.next().unwrap_or_default());

        let content = [lines, &edited(&self.dump, dump_edits)].concat();
        let whole = [&content[..], &Suite::Sha256.hash(&[&content]).0].concat();
        let file = edited(&whole, damage);

        let read = self.read(&file);
        if file != whole {
            assert_eq!(read.expect_err("the damage went unnoticed").to_string(), "it is damaged");
            return false;
        }

        let Ok(saved) = read else { return false };
        self.check_round_trip(&saved, &file);
        self.check_next_run(saved, dump_of(&file) == self.dump);
        true
    }
}

impl Audits {
    /// The title, and the JSON of an uneventful audit with the fields of `more`.
    fn lines(&self, more: Value) -> Vec<u8> {
        let peaks = vec![[7_u8; 32]; self.size.count_ones() as usize];
        let progress =
            json!({"runs": [], "deviations": {"count": 0, "listed": []}, "unmatched": [], "answers": []});

        format!("{TITLE}\n{}\n", with(json!({"peaks": peaks, "progress": progress}), more)).into()
    }

    fn eventful_progress(&self) -> Value {
        let receipt = Receipt::decode(&released("blake3", "open.txt")).expect("the receipt is valid");
        let note = receipt.checkpoint.to_note();
        let question = Question {
            kinds: vec![Kind::AccessExecuted.number().into()],
            exchanges: vec!["new".to_owned()],
            occurred: Some(Period { from_ms: 1, to_ms: u64::MAX }),
            ..Question::default()
        };

        let runs = json!({
            "first_leaf": 0, "last_leaf": self.size - 1, "first_saved_at_ms": 1, "last_saved_at_ms": 2, "build": "0.5.0",
        });
        let answer = json!({
            "name": "answer", "digest": vec![1; 32], "question": question.encode_to_vec(), "size": 99, "leaves": [40],
        });
        json!({
            "runs": [runs],
            "covered_by": note,
            "deviations": {"count": 1, "listed": [[2, "leaf 2: it repeats a record of its stream"]]},
            "unmatched": [{"name": "receipt", "checkpoint": note}],
            "answers": [answer],
        })
    }

    fn read(&self, file: &[u8]) -> muniment_audit::Result<Saved> {
        let objects = StateDir::new(Arc::new(FileDisk), self.work_dir.path(), StateOptions::new(SPILL_BYTES));
        format::read(Cursor::new(file), &self.roster, &objects)
    }

    fn written(&self, Saved { tree, replay, progress }: &Saved) -> Vec<u8> {
        let mut file = Vec::new();
        format::write(&mut file, &self.roster, tree, replay, progress).expect("memory is writable");
        file
    }

    /// A state dump has only one encoding, but JSON has many.
    fn check_round_trip(&self, saved: &Saved, file: &[u8]) {
        let written = self.written(saved);
        assert!(dump_of(&written) == dump_of(file), "the state dump has changed");

        let again = self.read(&written).expect("a saved state can be read");
        assert_eq!((&again.tree, &again.progress), (&saved.tree, &saved.progress));
        assert!(self.written(&again) == written, "the state has changed");
    }

    /// Does what the next run does with a state. With the genuine dump, the later leaves must not deviate.
    fn check_next_run(&self, mut saved: Saved, has_genuine_dump: bool) {
        let upcoming = saved.replay.upcoming();
        let is_genuine = has_genuine_dump && upcoming.members.is_none() && upcoming.rules.is_none();

        for LedgerRecord { stub, record, record_digest, .. } in &self.later {
            let record = record.as_ref().expect("an auditor reads all");
            let submitted =
                Submitted { record, bytes: &record.encode_to_vec(), digest: record_digest, original: None };

            let judged = saved.replay.leaf(stub, Some(submitted)).expect("the state is in memory");
            assert!(judged.is_ok() || !is_genuine, "{judged:?}");

            for answer in &saved.progress.answers {
                black_box(answer.question.matches(stub, Some(record)));
            }
            saved.tree.push(self.roster.founding().suite.leaf(Tree::Ledger, &stub.encode()), |_, _, _| {});
        }

        let size = saved.tree.size().0;
        saved.progress.note_run(size, "fuzz");
        saved.progress.deviations.add(size, "a deviation".to_owned());
        assert_eq!(saved.progress.runs.last().map(|runs| runs.last_leaf + 1), Some(size));

        let listed = Deviations::default().listed_with(saved.progress.deviations.clone());
        assert!(listed.len() <= saved.progress.deviations.count, "deviations are listed, but not counted");
    }
}

fn dump_of(file: &[u8]) -> &[u8] {
    let content = &file[..file.len() - CHECKSUM_BYTES];
    content.splitn(3, |byte| *byte == b'\n').nth(2).expect("two lines come first")
}
