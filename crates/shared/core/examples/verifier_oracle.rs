//! Judges files one by one, so that a fuzzer can compare another verifier with this one
//! (`clients/go/verify/fuzz_test.go`).
//!
//! Each line of standard input has three words: the kind of file, a trust file in base64, and the file in
//! base64. Each reply is a line with the exit code and then the step that failed, or what the file proves.
//! A file of the kind `leaf` is a stub, a blind and a record; one of the kind `trust` is not read.

use std::io::{self, BufRead, Write};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use muniment_core::answer::AnswerFailure;
use muniment_core::answer::file::FileVerifier;
use muniment_core::leaf::{Content, LeafError, LeafProof};
use muniment_core::trust::TrustFile;
use muniment_core::verify::{Outcome, verify};
use muniment_core::{Blind, Judged, LeafIndex, Stub, hex, v1};

type Error = Box<dyn std::error::Error>;

/// What a file proves, or the outcome and the step that failed.
type Reply = Result<String, (Outcome, &'static str)>;

fn main() -> Result<(), Error> {
    let mut out = io::stdout().lock();
    // Parsing a trust file costs more than judging most files, so the last one is kept.
    let (mut last, mut parsed) = (String::new(), parse_trust(b""));
    for line in io::stdin().lock().lines() {
        let line = line?;
        let [kind, trust, file] = line.split(' ').collect::<Vec<_>>()[..] else {
            return Err("a request must be: KIND TRUST FILE".into());
        };
        if trust != last {
            (last, parsed) = (trust.to_owned(), parse_trust(&STANDARD.decode(trust)?));
        }
        let file = STANDARD.decode(file)?;
        let reply = match (kind, &parsed) {
            (_, Err(outcome)) => Err((*outcome, "trust")),
            ("trust", Ok(trust)) => Ok(describe_trust(trust)),
            ("receipt", Ok(trust)) => receipt(&file, trust),
            ("answer", Ok(trust)) => answer(&file, trust).map_err(|failure| (failure.outcome, failure.step)),
            ("leaf", Ok(trust)) => leaf(&split_leaf(&file).ok_or("a leaf is too short")?, trust),
            _ => return Err(format!("{kind:?} is not trust, receipt, answer or leaf").into()),
        };
        match reply {
            Ok(proven) => writeln!(out, "0 {proven}")?,
            Err((outcome, step)) => writeln!(out, "{} {step}", outcome.exit_code())?,
        }
    }
    Ok(())
}

fn parse_trust(file: &[u8]) -> Result<TrustFile, Outcome> {
    TrustFile::from_json(file)
        .map_err(|error| if error.is_undecidable() { Outcome::Undecidable } else { Outcome::Malformed })
}

fn describe_trust(trust: &TrustFile) -> String {
    let mut words = vec![trust.origin.clone(), trust.suite.to_string(), trust.ledger_id.to_string()];
    for list in &trust.epochs {
        words.push(format!("members {}", list.digest(trust.suite)));
        let last = trust.last_checkpoints.get(&list.epoch);
        words.extend(last.map(|last| format!("last {} {}", last.size, last.root)));
    }
    words.join(" ")
}

fn receipt(file: &[u8], trust: &TrustFile) -> Reply {
    let verification = verify(file, trust);
    let Some(proven) = verification.proven else {
        return Err((verification.outcome, verification.failure.map_or("", |failure| failure.step.name())));
    };
    Ok(format!(
        "{} existed {} client {} old-keys {}",
        describe_leaf(proven.index, &proven.stub, proven.record.as_ref()),
        proven.existed.no_later_than_s,
        proven.key_bound_at.is_some(),
        proven.rests_on_old_keys,
    ))
}

fn answer(file: &[u8], trust: &TrustFile) -> Result<String, AnswerFailure> {
    let (mut verifier, mut words) = (FileVerifier::new(trust), Vec::new());
    for line in file.split(|byte| *byte == b'\n') {
        for leaf in verifier.line(line)? {
            words.push(describe_leaf(leaf.index, &leaf.checked.stub, leaf.checked.record.as_ref()));
        }
    }
    let answer = verifier.finish()?;
    let checkpoint = answer.checkpoint();
    words.push(format!(
        "signers {} existed {} old-keys {}",
        answer.signers().count(),
        checkpoint.cosigned.existed_no_later_than_s,
        checkpoint.rests_on_old_keys,
    ));
    Ok(words.join(" "))
}

fn split_leaf(file: &[u8]) -> Option<LeafProof> {
    let (stub, rest) = file.split_first_chunk()?;
    let (blind, record) = rest.split_first_chunk()?;
    let content = Content::Open { blind: Blind(*blind), record: record.to_vec() };
    Some(LeafProof { index: LeafIndex(0), stub: *stub, content, path: Vec::new() })
}

fn leaf(leaf: &LeafProof, trust: &TrustFile) -> Reply {
    let checked = leaf.check(trust.suite, &trust.ledger_id).map_err(|error| {
        let step = match error {
            LeafError::Stub(_) => "stub",
            LeafError::Content => "content",
            _ => "record",
        };
        (if error.is_undecidable() { Outcome::Undecidable } else { Outcome::Tampered }, step)
    })?;
    Ok(describe_leaf(leaf.index, &checked.stub, checked.record.as_ref()))
}

/// The index, the stub, and the flags that were raised or may have been judged.
fn describe_leaf(index: LeafIndex, stub: &Stub, record: Option<&v1::Record>) -> String {
    let judged = Judged::of_leaf(stub, record).map_or_else(
        || "unknown".to_owned(),
        |judged| format!("{:x}", judged.flags.0 | judged.if_stated.0 | stub.verdict.0),
    );
    format!("leaf {index} {} judged {judged}", hex(&stub.encode()))
}
