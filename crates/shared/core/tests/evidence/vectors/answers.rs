//! Saved answers: honest ones, and one for each check that can fail.

use muniment_core::answer::file::{FileVerifier, head_lines, page_line};
use muniment_core::answer::{AnswerFailure, Statement};
use muniment_core::checkpoint::Checkpoint;
use muniment_core::leaf::Content;
use muniment_core::tree::TreeAt;
use muniment_core::trust::TrustFile;
use muniment_core::v1::{self, AnswerHead, AnswerPage, Question, answer_record};
use muniment_core::{Hash, LeafIndex, Suite, Tree};
use serde_json::{Value, json};

use crate::fixture::ORIGIN;
use crate::ledger::Ledger;

/// A page of these leaves that a quorum signs, whether or not it is true.
fn page(ledger: &Ledger, question: &Question, range: std::ops::Range<u64>, leaves: &[u64]) -> AnswerPage {
    let (suite, size, root) = (ledger.suite, ledger.size(), ledger.tree().root());
    let leaves: Vec<LeafIndex> = leaves.iter().copied().map(LeafIndex).collect();
    let (ledger_id, question) = (ledger.founding.ledger_id(), question.digest(suite));
    let range = LeafIndex(range.start)..LeafIndex(range.end);
    let statement = Statement { ledger_id, size, root, question, range, count: 0, leaves: Hash([0; 32]) };
    let statement = statement.with_matches(suite, statement.range.end, &leaves);
    let sign = |bureau: &crate::fixture::Bureau| v1::AnswerSignature {
        bureau: bureau.number.0,
        signature: statement.sign(ORIGIN, &bureau.admission).to_vec(),
    };
    let record = |leaf: &LeafIndex| {
        let proof = ledger.receipt(usize::try_from(leaf.0).unwrap(), size).leaf;
        let Content::Open { blind, record } = proof.content else { panic!("it is open") };
        let content = Some(answer_record::Content::Open(v1::OpenRecord { blind: blind.0.to_vec(), record }));
        v1::AnswerRecord { leaf_index: leaf.0, stub: proof.stub.to_vec(), content }
    };
    let hashes = TreeAt { suite, tree: Tree::Ledger, size }.multiproof(ledger.tree(), &leaves).unwrap();
    AnswerPage {
        statement: statement.encode(),
        signatures: ledger.bureaus[..ledger.epochs.last().unwrap().q as usize].iter().map(sign).collect(),
        records: leaves.iter().map(record).collect(),
        hashes: hashes.iter().filter(|_| !leaves.is_empty()).map(|hash| hash.0.to_vec()).collect(),
    }
}

fn head(ledger: &Ledger, question: &Question) -> AnswerHead {
    AnswerHead {
        question: Some(question.clone()),
        checkpoint: ledger.checkpoint(ledger.size()).to_note().into_bytes(),
        handovers: ledger.handovers.iter().map(|handover| handover.to_message()).collect(),
    }
}

fn withheld(ledger: &Ledger, mut page: AnswerPage) -> AnswerPage {
    let proof = ledger.receipt(usize::try_from(page.records[0].leaf_index).unwrap(), ledger.size()).leaf;
    let checked = proof.check(ledger.suite, &ledger.founding.ledger_id()).unwrap();
    let [record_digest, terms_digest] = [checked.record_digest, checked.terms_digest].map(|it| it.0.to_vec());
    page.records[0].content =
        Some(answer_record::Content::Withheld(v1::WithheldRecord { record_digest, terms_digest }));
    page
}

fn text(head: &AnswerHead, pages: &[&AnswerPage]) -> String {
    head_lines(head) + &pages.iter().copied().map(page_line).collect::<String>()
}

fn verify(text: &[u8], trust: &TrustFile) -> Result<Vec<u64>, AnswerFailure> {
    let (mut verifier, mut leaves) = (FileVerifier::new(trust), Vec::new());
    for line in text.split(|byte| *byte == b'\n') {
        leaves.extend(verifier.line(line)?.iter().map(|leaf| leaf.index.0));
    }
    verifier.finish().map(|_| leaves)
}

/// A description, the text, and the expected step and exit code.
type Case = (&'static str, String, &'static str, u8);

fn question() -> Question {
    Question { exchanges: vec!["exchange-1".to_owned(), "exchange-8".to_owned()], ..Question::default() }
}

fn honest(ledger: &Ledger) -> Vec<Case> {
    let (question, by_stub) = (question(), Question { kinds: vec![200], ..Question::default() });
    let pages =
        [(0..2, &[1][..]), (2..5, &[]), (5..10, &[9])].map(|(range, it)| page(ledger, &question, range, it));
    let stubs = withheld(ledger, page(ledger, &by_stub, 0..10, &[8]));
    vec![
        ("three pages", text(&head(ledger, &question), &pages.each_ref()), "", 0),
        ("a withheld match of a question on stubs", text(&head(ledger, &by_stub), &[&stubs]), "", 0),
    ]
}

/// An answer of the sample's ledger, after it has grown to `count` members.
fn grown(what: &'static str, count: u32, step: &'static str, exit: u8) -> Case {
    let (ledger, question) = (Ledger::grown(Suite::Blake3, count), question());
    let only = page(&ledger, &question, 0..ledger.size().0, &[1, 9]);
    (what, text(&head(&ledger, &question), &[&only]), step, exit)
}

fn dishonest(ledger: &Ledger) -> Vec<Case> {
    let (question, other) =
        (question(), Question { exchanges: vec!["exchange-8".to_owned()], ..Question::default() });
    let (head, page_of) =
        (head(ledger, &question), |range, leaves: &[u64]| page(ledger, &question, range, leaves));
    let (first, last) = (page_of(0..5, &[1]), page_of(5..10, &[9]));
    let with = |first: AnswerPage| text(&head, &[&first, &last]);
    let changed = |change: fn(&mut AnswerPage)| {
        let mut page = first.clone();
        change(&mut page);
        with(page)
    };
    let emptied = AnswerPage { signatures: first.signatures.clone(), ..page_of(0..5, &[]) };
    let unlinked = AnswerHead { handovers: Vec::new(), ..head.clone() };
    vec![
        ("a later title", with(first.clone()).replace("@v1", "@v2"), "format", 5),
        ("a page that is no base64", with(first.clone()) + "page ?\n", "format", 2),
        ("a later statement", changed(|page| page.statement[0] = 2), "format", 5),
        ("a short stub", changed(|page| page.records[0].stub.truncate(63)), "format", 2),
        ("no handover", text(&unlinked, &[&first, &last]), "members", 5),
        ("another root", changed(|page| page.statement[41] ^= 1), "statement", 3),
        ("another question", with(page(ledger, &other, 0..5, &[])), "question", 3),
        ("the first page dropped", text(&head, &[&last]), "range", 3),
        ("the last page dropped", text(&head, &[&first]), "range", 3),
        ("a page repeated", text(&head, &[&first, &first, &last]), "range", 3),
        ("a record dropped", changed(|page| page.records.clear()), "leaves", 3),
        ("a record dropped from the statement too", with(emptied), "signatures", 3),
        ("too few signatures", changed(|page| page.signatures.truncate(1)), "signatures", 3),
        (
            "a signature twice",
            changed(|page| page.signatures[1] = page.signatures[0].clone()),
            "signatures",
            3,
        ),
        ("a changed verdict", changed(|page| page.records[0].stub[23] = 0), "content", 3),
        ("a record that does not match", with(page_of(0..5, &[2])), "match", 3),
        ("a withheld record", with(withheld(ledger, first.clone())), "match", 3),
        ("a changed hash", changed(|page| page.hashes[0][0] ^= 1), "inclusion", 3),
    ]
}

/// Edge cases of the file's form: white space, the order of signatures, their keys, and times.
fn edges(ledger: &Ledger) -> Vec<Case> {
    let (question, checkpoint) = (question(), ledger.checkpoint(ledger.size()));
    let pages = [page(ledger, &question, 0..5, &[1]), page(ledger, &question, 5..10, &[9])];
    let head = head(ledger, &question);
    let with = |head: &AnswerHead| text(head, &pages.each_ref());
    let changed = |change: fn(&mut Checkpoint)| {
        let mut checkpoint = checkpoint.clone();
        change(&mut checkpoint);
        with(&AnswerHead { checkpoint: checkpoint.to_note().into_bytes(), ..head.clone() })
    };
    let mut handover = ledger.handovers[0].clone();
    handover.checkpoint.lines.reverse();
    let unordered = AnswerHead { handovers: vec![handover.to_message()], ..head.clone() };
    let foreign = |checkpoint: &mut Checkpoint| {
        checkpoint.body.members_digest.0[0] ^= 1;
        checkpoint.lines.iter_mut().for_each(|line| line.name.push('x'));
    };
    let accepted = Some(v1::Period { from_ms: u64::MAX, to_ms: 0 });
    let at_the_end = Question { accepted, ..Question::default() };
    let mut latest = page(ledger, &at_the_end, 0..10, &[1]);
    latest.records[0].stub[8..16].fill(0xff);
    let latest = text(&AnswerHead { question: Some(at_the_end), ..head.clone() }, &[&latest]);
    vec![
        ("a head without pages", text(&head, &[]), "range", 3),
        ("white space", with(&head).replace("@v1\n", "@v1\t\u{c}\r \n\n\u{feff} \n"), "", 0),
        ("a vertical tab", with(&head) + "\u{b}\n", "format", 2),
        ("a byte order mark after a space", with(&head) + " \u{feff}\n", "format", 2),
        ("the checkpoint's signatures reversed", changed(|checkpoint| checkpoint.lines.reverse()), "", 0),
        ("a handover's signatures reversed", with(&unordered), "handover", 3),
        ("another member list", changed(|checkpoint| checkpoint.body.members_digest.0[0] ^= 1), "members", 3),
        ("another member list and other keys", changed(foreign), "members", 5),
        ("a match in the last millisecond that a stub can state", latest, "inclusion", 3),
    ]
}

/// A case's `lines` are indexes into the suite's `lines`. Its text is those lines, each with a newline.
pub(super) fn answer() -> Value {
    let of_suite = |suite: Suite| {
        let (ledger, mut lines) = (Ledger::sample(suite), Vec::<String>::new());
        let mut cases = honest(&ledger);
        if suite == Suite::Blake3 {
            cases.extend(dishonest(&ledger));
            cases.extend(edges(&ledger));
            cases.extend([grown("32 members", 32, "", 0), grown("33 members", 33, "handover", 5)]);
        }
        let mut describe = |(what, text, step, exit): Case| {
            let verified = verify(text.as_bytes(), &ledger.trust());
            let found = verified.as_ref().map_or_else(|it| (it.step, it.outcome.exit_code()), |_| ("", 0));
            assert_eq!(found, (step, exit), "{what}: {verified:?}");
            let mut position = |line: &str| {
                lines.iter().position(|known| known == line).unwrap_or_else(|| {
                    lines.push(line.to_owned());
                    lines.len() - 1
                })
            };
            let positions: Vec<usize> = text.lines().map(&mut position).collect();
            json!({"what": what, "lines": positions, "step": step, "exit": exit, "leaves": verified.ok()})
        };
        let cases: Vec<Value> = cases.into_iter().map(&mut describe).collect();
        json!({"suite": suite.name(), "trust": ledger.trust().to_json(), "lines": lines, "cases": cases})
    };
    json!({
        "about": "Saved answers. A case's text is the suite's lines at these positions, each followed by a newline.",
        "suites": Suite::ALL.map(of_suite),
    })
}

#[test]
fn mail_changes_nothing_and_no_seeded_change_gives_another_answer() {
    let ledger = Ledger::sample(Suite::Blake3);
    let (text, trust) = (honest(&ledger).remove(0).1, ledger.trust());
    let mailed = format!("\u{feff}\r\n  {}", text.replace('\n', " \r\n\r\n"));
    assert_eq!(verify(mailed.trim_end().as_bytes(), &trust), Ok(vec![1, 9]));
    for seed in 0_u32..400 {
        let [high, low, byte, ..] = Suite::Blake3.hash(&[&seed.to_be_bytes()]).0;
        let at = usize::from(u16::from_be_bytes([high, low])) % text.trim_end().len();
        let mut bytes = text.clone().into_bytes();
        bytes[at] = b'A' + byte % 26;
        assert!(verify(&bytes, &trust).map_or(true, |leaves| leaves == [1, 9]), "byte {at}");
        assert!(verify(&text.as_bytes()[..at], &trust).is_err(), "cut at {at}");
    }
}
