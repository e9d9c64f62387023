//! `muniment verify` of a saved answer.

use muniment_client::LedgerRecord;
use muniment_core::answer::file::{FileVerifier, TITLE_START};
use muniment_core::answer::{AnswerFailure, AnswerVerifier};
use muniment_core::members::MemberList;
use muniment_core::receipt::RECEIPT_BYTES_MAX;
use muniment_core::trust::TrustFile;
use muniment_core::{TreeSize, UnixMillis};
use muniment_evidence::read_answer_lines;
use muniment_io::{console, utc};
use muniment_reader::{Bureaus, Corrections, floor};
use serde::Serialize;
use serde_json::{Value, to_value};

use super::basis::Basis;
use super::trusted::{Line, Trusted};
use super::{CUT_OFF, tolerance};
use crate::cli::RowsFormat;
use crate::commands::listing::{Beside, Listing, Printer, print_json};
use crate::commands::{licence_caveat, query};
use crate::exit::Exit;
use crate::options::OutputFormat;
use crate::proto_json;
use crate::rows::print_lines;

/// What a saved answer says about corrections.
const CORRECTIONS: &str = "the answer selects by first values. Only the corrections among its records are shown; \
                           later ones, and those that do not match the question, are not covered";

/// Whether a file is a saved answer, judged by its first `RECEIPT_BYTES_MAX + 1` bytes. Only an answer can
/// start with that many blank lines.
pub(super) fn is_answer(start: &[u8]) -> bool {
    let is_blank = |byte: &u8| byte.is_ascii_whitespace() || "\u{feff}".as_bytes().contains(byte);
    let text = &start[start.iter().position(|byte| !is_blank(byte)).unwrap_or(start.len())..];
    let title = TITLE_START.as_bytes();
    text.starts_with(title) || start.len() > RECEIPT_BYTES_MAX && title.starts_with(text)
}

/// The records are streamed, so this is printed in the order of its fields. Its parts are sorted, as values.
#[derive(Default, Serialize)]
struct Report<'a> {
    outcome: &'a str,
    failed_step: Option<&'a str>,
    reason: Option<&'a str>,
    answer: Option<Value>,
    records: Option<Printer<'a, 'a>>,
    trust_file_sha256: String,
    basis: Option<Value>,
}

/// The bureaus' names for an answer of this size, without later epochs, on which the answer does not rest.
fn bureaus_at(trust: &TrustFile, later_lists: &[MemberList], size: TreeSize) -> Bureaus {
    let lists = trust.epochs.iter().chain(later_lists).filter(|list| list.from.0 <= size.0);
    Bureaus::of_lists(&lists.cloned().collect::<Vec<_>>())
}

/// Prints what a saved answer proves, or the step that fails.
pub(super) fn run(file: impl std::io::Read, trusted: &Trusted, output: OutputFormat) -> anyhow::Result<Exit> {
    let trust = &trusted.file;
    let trust_file_sha256 = trusted.sha256.to_string();
    let is_json = output == OutputFormat::Json;

    let mut verifier = FileVerifier::new(trust);
    let mut listing = Listing::new();
    let mut corrections = Corrections::default();
    let mut count = 0;
    let mut withheld = 0;

    let read = read_answer_lines(file, &mut verifier, |leaf, size| {
        let record = LedgerRecord::of_answer(leaf, size);
        count += 1;
        withheld += usize::from(record.is_withheld());
        corrections.add(&record);
        anyhow::Ok(listing.push(&record, true)?)
    })?;

    let bureaus = bureaus_at(trust, verifier.handed_over(), verifier.size());
    let answer = match read.and_then(|()| verifier.finish()) {
        Ok(answer) => answer,
        Err(AnswerFailure { step, outcome, reason }) => {
            let name = outcome.name();
            if is_json {
                print_json(&Report {
                    outcome: name,
                    failed_step: Some(step),
                    reason: Some(&reason),
                    trust_file_sha256,
                    ..Report::default()
                })?;
            } else {
                let (label, file) = trusted.file_line();
                console::result(format_args!("{step:<14} FAILED: {reason}"))?;
                if step == "range" {
                    console::result(format_args!("{:<14} {CUT_OFF}", "note"))?;
                }
                console::result(format_args!("{label:<14} {file}"))?;
                console::result(format_args!("{name} at step {step}"))?;
            }
            return Ok(Exit::of_outcome(outcome));
        }
    };

    let mut caveat = None;
    listing.each(|record| {
        corrections.add_target(record);
        caveat = caveat.or(licence_caveat(record.stub.kind, record.stub.verdict));
        Ok(())
    })?;

    let shown = listing.printer(&bureaus, Beside::Corrections(&corrections));
    let basis = Basis::new(trusted, &answer.checkpoint().members, &[]);
    if is_json {
        print_json(&Report {
            outcome: "verified",
            answer: Some(to_value(to_json(&answer, count, withheld)?)?),
            records: Some(shown),
            trust_file_sha256,
            basis: Some(to_value(basis.to_json())?),
            ..Report::default()
        })?;
    } else {
        shown.print(RowsFormat::Table)?;
        console::result("")?;

        let mut lines = describe(&answer, &muniment_reader::words::records(count, withheld));
        lines.extend(caveat.map(|text| ("licences", text.to_owned())));
        lines.extend(basis.lines());
        print_lines(&lines)?;
        console::result("verified")?;
    }
    Ok(Exit::Ok)
}

fn cosigned_by(answer: &AnswerVerifier) -> String {
    utc(UnixMillis(answer.checkpoint().cosigned.existed_no_later_than_s.saturating_mul(1_000)))
}

fn describe(answer: &AnswerVerifier, records: &str) -> Vec<(&'static str, String)> {
    let valid = answer.checkpoint();
    let body = &valid.checkpoint.body;

    let mut lines = vec![
        ("question", query::in_words(answer.question(), utc)),
        ("answer", format!("{records}, {}", muniment_reader::words::extent(answer))),
        ("ledger", format!("{}, suite {}", body.origin, body.suite)),
        ("as of", format!("tree size {}; later leaves are not covered, whatever their time", body.size)),
        ("cosigned", format!("{}, to the second, by the members' clocks", cosigned_by(answer))),
        ("corrections", CORRECTIONS.to_owned()),
        ("tolerance", tolerance(&valid.members)),
    ];

    lines.extend(not_covered(answer));
    if valid.rests_on_old_keys {
        let text = "this answer relies on the keys of another epoch than the trust file's latest, and anyone who has \
                    since obtained them could forge it";
        lines.push(("old keys", text.to_owned()));
    }
    lines
}

/// What a complete answer still leaves out.
pub(super) fn not_covered(answer: &AnswerVerifier) -> impl Iterator<Item = Line> + use<> {
    let deleted = floor::may_lack_deleted(answer).map(|before| {
        format!(
            "REPORTS accepted before {}. They may have been deleted when their retention ended, so this does not show \
             that there were none",
            utc(before)
        )
    });
    let confidential = answer.question().misses_confidential().then(|| query::CONFIDENTIAL.to_owned());

    deleted.into_iter().chain(confidential).map(|text| ("not covered", text))
}

#[derive(Serialize)]
pub(super) struct AnswerJson<'a> {
    origin: &'a str,
    size: u64,
    cosigned_at: String,
    question: Value,
    count: usize,
    withheld: usize,
    signed_by: Vec<&'a str>,
    signers_needed: u32,
    misses_confidential: bool,
    may_lack_deleted_before: Option<String>,
    rests_on_old_keys: bool,
}

pub(super) fn to_json(
    answer: &AnswerVerifier,
    count: usize,
    withheld: usize,
) -> anyhow::Result<AnswerJson<'_>> {
    let valid = answer.checkpoint();
    Ok(AnswerJson {
        origin: &valid.checkpoint.body.origin,
        size: valid.checkpoint.body.size.0,
        cosigned_at: cosigned_by(answer),
        question: proto_json::to_json("muniment.v1.Question", answer.question())?,
        count,
        withheld,
        signed_by: answer.signers().collect(),
        signers_needed: valid.members.q,
        misses_confidential: answer.question().misses_confidential(),
        may_lack_deleted_before: floor::may_lack_deleted(answer).map(utc),
        rests_on_old_keys: valid.rests_on_old_keys,
    })
}
