//! What `muniment verify` reads: receipts, conflict files and saved answers.

use std::io;

use muniment_core::answer::AnswerLeaf;
use muniment_core::answer::file::{FileVerifier, TITLE_START};
use muniment_core::checkpoint::CheckpointBody;
use muniment_core::conflict::Conflict;
use muniment_core::receipt::Receipt;
use muniment_core::signatures::HeldSignatures;
use muniment_core::trust::TrustFile;
use muniment_core::verify::{Outcome, Proven, ReceiptVerifier, verify};
use muniment_core::{Hash, LeafIndex, Stub, mailed, v1};
use muniment_evidence::read_answer_lines;

use crate::fixtures::{self, RELEASE, SUITES, bytes, changed, choose, chosen, list, number, read, vectors};
use crate::frames::{expand, unfold};
use crate::{Case, Target};

/// The first byte chooses a ledger. The fuzzer has no keys, so a file that verifies must prove what one of
/// that ledger's own files proves.
pub struct Receipts(Vec<Ledger>);

struct Ledger {
    /// It has cached the valid receipts.
    verifier: ReceiptVerifier,
    valid: Vec<Vec<u8>>,
    invalid: Vec<Vec<u8>>,
    receipts: Vec<Proven>,
    answers: Vec<Answer>,
    conflicts: Vec<Conflict>,
}

/// What a saved answer proves.
#[derive(Debug, PartialEq)]
struct Answer {
    question: v1::Question,
    checkpoint: CheckpointBody,
    leaves: Vec<(LeafIndex, Stub, Hash)>,
}

impl Target for Receipts {
    fn new() -> Self {
        let released = SUITES.map(|suite| {
            let file = |name: &str| read(format!("{RELEASE}/receipts/{suite}/{name}"));
            let valid = ["open.txt", "withheld.txt", "answer.txt"].map(file);
            Ledger::new(&file("trust.json"), valid.into(), Vec::new())
        });
        let dir = fixtures::stored(&["ledger/trust.json", "last.receipt"]);
        let file = |name: &str| read(dir.path().join(name));
        let stored = Ledger::new(&file("ledger/trust.json"), vec![file("last.receipt")], Vec::new());
        Self(SUITES.map(Ledger::of_vectors).into_iter().chain(released).chain([stored]).collect())
    }

    fn valid_seeds(&self) -> Vec<Vec<u8>> {
        self.seeds(|ledger| &ledger.valid)
    }

    fn invalid_seeds(&self) -> Vec<Vec<u8>> {
        self.seeds(|ledger| &ledger.invalid)
    }

    fn check(&self, input: &[u8]) -> bool {
        let (ledger, input) = choose(&self.0, input);
        let (file, trust) = (expand(input), ledger.verifier.trust());
        if is_answer(&file) {
            let answer = prove_answer(&file, trust);
            assert!(answer.as_ref().is_none_or(|it| ledger.answers.contains(it)), "forged: {answer:?}");
            return answer.is_some();
        }
        let cleaned = mailed::cleaned(&file);
        let cleaned = mailed::without_foreign_signatures(&cleaned, trust).unwrap_or(cleaned);
        if cleaned != file {
            ledger.check_receipt(&cleaned);
        }
        ledger.check_receipt(&file)
    }

    fn case(&self, input: &[u8]) -> Option<Case> {
        let (ledger, input) = choose(&self.0, input);
        let (file, trust) = (Some(expand(input)).filter(|file| !is_answer(file))?, ledger.verifier.trust());
        let verification = verify(&file, trust);
        let (exit_code, step) =
            (verification.outcome.exit_code(), verification.failure.map(|it| it.step.name()));
        // The TypeScript verifier reads only the files of the suites, and no conflict files.
        let group = if step == Some("conflict") { "conflicts" } else { trust.suite.name() }.to_owned();
        Some(Case { group, trust: trust.to_json(), file, exit_code, step })
    }
}

impl Receipts {
    fn seeds(&self, files: fn(&Ledger) -> &Vec<Vec<u8>>) -> Vec<Vec<u8>> {
        let ledgers = self.0.iter().enumerate();
        ledgers.flat_map(|(at, ledger)| files(ledger).iter().map(move |it| chosen(at, &unfold(it)))).collect()
    }
}

impl Ledger {
    fn new(trust: &[u8], valid: Vec<Vec<u8>>, invalid: Vec<Vec<u8>>) -> Self {
        let trust = TrustFile::from_json(trust).expect("the trust file is valid");
        let answers = valid.iter().filter_map(|file| prove_answer(file, &trust)).collect();
        let verifier = ReceiptVerifier::new(trust, HeldSignatures::default());
        let receipts = valid.iter().filter_map(|file| Some(*verifier.verify(file).proven?)).collect();
        let conflicts = invalid.iter().filter_map(|file| Conflict::decode(file).ok()).collect();
        Self { verifier, valid, invalid, receipts, answers, conflicts }
    }

    fn of_vectors(suite: &str) -> Self {
        let [receipts, conflicts, answers] = ["receipt", "conflict", "answer"].map(vectors);
        let (receipts, verified) = (&receipts[suite], list(&receipts[suite]["verified"]));
        let mut valid: Vec<Vec<u8>> = verified.iter().map(|case| bytes(&case["text"])).collect();
        let original = verified.iter().position(|case| case["name"] == receipts["tampered_of"]);
        let original = valid[original.expect("the changes are those of a receipt")].clone();
        let mut invalid: Vec<_> =
            list(&conflicts[suite]["conflicts"]).iter().map(|it| bytes(&it["text"])).collect();
        for change in list(&receipts["tampered"]) {
            if change["exit_code"] == 0 { &mut valid } else { &mut invalid }.push(changed(&original, change));
        }
        let answers =
            list(&answers["suites"]).iter().find(|it| it["suite"] == suite).expect("each has answers");
        for case in list(&answers["cases"]) {
            let line = |at| [bytes(&answers["lines"][number(at)]), b"\n".into()].concat();
            let file = list(&case["lines"]).iter().flat_map(line).collect();
            if case["exit"] == 0 { &mut valid } else { &mut invalid }.push(file);
        }
        Self::new(receipts["trust"].to_string().as_bytes(), valid, invalid)
    }

    fn check_receipt(&self, file: &[u8]) -> bool {
        let verification = verify(file, self.verifier.trust());
        assert_eq!(self.verifier.verify(file), verification, "the cache must change no result");
        if let Ok(receipt) = Receipt::decode(file) {
            assert_eq!(receipt.encode(), file, "a receipt has one encoding");
        }
        if verification.outcome == Outcome::Convicted {
            let conflict = Conflict::decode(file).expect("it verified");
            assert!(self.conflicts.iter().any(|known| known.key == conflict.key), "forged: {conflict:?}");
        }
        let Some(proven) = verification.proven else { return false };
        let has_leaf = |known: &Proven| {
            (known.index, &known.stub, known.record_digest)
                == (proven.index, &proven.stub, proven.record_digest)
                && (&known.submitter, known.key_bound_at) == (&proven.submitter, proven.key_bound_at)
                && (proven.body_withheld || known.record == proven.record)
        };
        let has_checkpoint = |known: &Proven| {
            (&known.checkpoint, &known.members) == (&proven.checkpoint, &proven.members)
                && known.rests_on_old_keys == proven.rests_on_old_keys
        };
        assert!(self.receipts.iter().any(has_leaf), "forged: {proven:?}");
        assert!(self.receipts.iter().any(has_checkpoint), "forged: {proven:?}");
        assert!(proven.cosigned.times.len() >= proven.members.q as usize, "no quorum: {proven:?}");
        true
    }
}

fn is_answer(file: &[u8]) -> bool {
    let text = file.strip_prefix("\u{feff}".as_bytes()).unwrap_or(file);
    text.trim_ascii_start().starts_with(TITLE_START.as_bytes())
}

fn prove_answer(file: &[u8], trust: &TrustFile) -> Option<Answer> {
    let (mut verifier, mut leaves) = (FileVerifier::new(trust), Vec::new());
    let read = read_answer_lines(file, &mut verifier, |AnswerLeaf { index, checked, .. }, _| {
        leaves.push((index, checked.stub, checked.record_digest));
        io::Result::Ok(())
    });
    let answer = read.expect("memory is readable").and_then(|()| verifier.finish()).ok()?;
    let checkpoint = answer.checkpoint().checkpoint.body.clone();
    Some(Answer { question: answer.question().clone(), checkpoint, leaves })
}
