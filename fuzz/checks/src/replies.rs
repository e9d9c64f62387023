//! The texts of replies, cases and corrections, and the findings that follow from them.

use std::collections::BTreeMap;
use std::path::Path;

use chrono::NaiveDate;
use futures::executor::block_on;
use muniment_core::follow_up::{Answer, CaseGround, FindingType, ReplyNote};
use muniment_core::v1::record::Body;
use muniment_core::v1::{Actor, Annotated, CaseClosed, CaseOpened, Corrected, Leaf, Record, Time};
use muniment_core::{BureauNumber, LeafIndex, UnixMillis, record, v1};
use muniment_findings::{Evaluator, Reason, State, View};
use muniment_reader::Source as _;
use regex::Regex;
use serde_json::json;

use crate::Target;
use crate::fixtures::literals;
use crate::invariants::Run as _;
use crate::model::Model;
use crate::samples::{AUDITOR, BOZHOU, DAY, DEPARTMENTS, HEFEI, access, party_list};

/// 2026-12-20T00:00:00Z.
const NOW: u64 = 1_797_724_800_000;
const YEAR_10000_MS: u64 = 253_402_300_800_000;
const LINES_MAX: usize = 8;
/// The grammar of `docs/reference/data-format.md`, "Replies and cases".
const TYPE: &str = "(outside-grant|attempt|over-quota|withdrawn|missing|differs|form)";
const TIME: &str = r"(?-u:(\d{4})-(\d\d)-(\d\d)[Tt](\d\d):(\d\d):([0-5]\d|60)(?:\.(\d+))?(?:[Zz]|([+-])([01]\d|2[0-3]):([0-5]\d)))";
const TEXT: &str = ":(?: ((?s).*))?$";

/// Each line is a record: its submitter, its kind, its target, a reference or a space, and its text. The
/// kinds are `a`nnotation, `o`pening, `u`pholding, `d`ismissal and `c`orrection; a capital is confidential.
///
/// Leaf 0 is Hefei's claim against Bozhou, leaf 1 is a misuse that Bozhou reported, and the lines follow.
pub struct Replies {
    model: Model,
    claim: u64,
    reply: Regex,
    case: Regex,
}

/// What the records say by the grammar, by leaf.
#[derive(Default)]
struct Said {
    replies: BTreeMap<u64, (u32, ReplyNote)>,
    cases: BTreeMap<u64, CaseGround>,
    /// The records of each case.
    about: BTreeMap<u64, u64>,
    upheld: Vec<u64>,
}

impl Target for Replies {
    fn new() -> Self {
        let mut model = Model::new(NOW);
        (1..).zip(DEPARTMENTS).for_each(|(bureau, name)| model.adopt(&party_list(NOW, bureau, 1, &[name])));
        let [claim, _] = [(HEFEI, "provider"), (BOZHOU, "consumer")].map(|(bureau, side)| {
            model.submit(bureau, &access(side, side, NOW - DAY, json!({}))).expect("it is a fact")
        });
        let [reply, case] = [
            format!("^muniment/v1/reply (accept|(?:explain|deny)(-all)?) {TYPE}{TEXT}"),
            format!("^muniment/v1/case against ([1-9][0-9]*) {TYPE} answer-by {TIME}{TEXT}"),
        ]
        .map(|it| Regex::new(&it).expect("the pattern is valid"));
        Self { model, claim, reply, case }
    }

    fn valid_seeds(&self) -> Vec<Vec<u8>> {
        seeds(&[
            "2a0 REPLY accept outside-grant:",
            "2a0 REPLY accept missing: a\n2a01REPLY deny missing: 从未\"调用\"",
            "2a1 REPLY explain-all outside-grant: a: b",
            "1c0 rows=4\n2a02REPLY accept outside-grant: a\n1c2 value=5",
            "2c1 occurred_at=2026-12-01T00:00:00Z\n2C1 outcome=denied\n2a1 REPLY deny outside-grant:",
            "4o0 CASE 2 outside-grant answer-by 2027-01-15T16:00:00Z: a\n2a2 REPLY deny outside-grant:\n4u2 a",
            "4O1 CASE 2 attempt answer-by 2016-12-31t23:59:60.1234+08:00:\n4d2 a",
            "4o1 CASE 2 form answer-by 9999-12-31T23:59:59-00:00:\n2c1 consumer=org:a",
        ])
    }

    fn invalid_seeds(&self) -> Vec<Vec<u8>> {
        seeds(&[
            "2a0 REPLY accept-all missing: a",
            "1a0 REPLY accept outside-grant: a",
            "3o0 CASE 2 form answer-by 2027-01-15T16:00:00Z: a",
            "4o0 CASE 02 form answer-by 2027-01-15T16:00:00Z: a\n4u2 a",
            "4o0 CASE 2 form answer-by 2027-01-15T16:00:00\u{2212}01:00: a",
            "4o0 CASE 2 form answer-by 9999-12-31T23:59:59-01:00: a",
        ])
    }

    fn words(&self) -> Vec<String> {
        let words = ["accept", "explain", "deny", "-all", "authorisation=", "items=", "actor.tag=", "side="];
        let fields = literals(Path::new("crates/client/reader/src/corrections"));
        [&fields[..], &FindingType::ALL.map(FindingType::label), &words.map(str::to_owned)].concat()
    }

    /// An input is accepted if the supervisor sees a reply, or a case against a bureau.
    fn check(&self, input: &[u8]) -> bool {
        let (mut model, mut said) = (self.model.clone(), Said::default());
        for (earlier, line) in (2..).zip(input.split(|byte| *byte == b'\n').take(LINES_MAX)) {
            let Some((head, text)) = line.split_first_chunk() else { return false };
            let text = String::from_utf8_lossy(text);
            let (reply, case) = (self.reply(&text), self.case(&text));
            assert_eq!((&ReplyNote::parse(&text), &CaseGround::parse(&text)), (&reply, &case));
            assert_eq!(reply.as_ref().and_then(|it| ReplyNote::parse(&it.to_string())), reply);
            assert_eq!(case.as_ref().and_then(|it| CaseGround::parse(&it.to_string())), case);
            let record = self.record(*head, text.into(), earlier);
            let leaf =
                record::encode(&record).ok().and_then(|_| model.append(record.submitter, record.clone()));
            let Some(leaf) = leaf else { return false };
            match record.body {
                Some(Body::Annotated(_)) => {
                    said.replies.extend(reply.map(|it| (leaf, (record.submitter, it))))
                }
                Some(Body::CaseOpened(opened)) => {
                    said.cases.extend(case.map(|it| (leaf, it)));
                    said.about.insert(leaf, opened.leaves[0]);
                }
                Some(Body::CaseClosed(it)) if it.result() == v1::Result::Upheld => {
                    said.upheld.extend(it.case.map(|it| it.index));
                }
                _ => {}
            }
        }
        self.check_views(&model, BOZHOU, &said);
        self.check_views(&model, AUDITOR, &said)
    }
}

impl Replies {
    fn reply(&self, text: &str) -> Option<ReplyNote> {
        let parts = self.reply.captures(text)?;
        Some(ReplyNote {
            answer: Answer::ALL.into_iter().find(|it| parts[1].starts_with(it.word()))?,
            is_for_all: parts.get(2).is_some(),
            kind: FindingType::ALL.into_iter().find(|it| it.label() == parts[3])?,
            text: parts.get(4).map_or("", |it| it.as_str()).to_owned(),
        })
    }

    fn case(&self, text: &str) -> Option<CaseGround> {
        let parts = self.case.captures(text)?;
        let part = |at| parts.get(at).map_or("", |it| it.as_str());
        let number = |at| part(at).parse::<u32>().unwrap_or(0);
        let day = NaiveDate::from_ymd_opt(part(3).parse().ok()?, number(4), number(5))?;
        let seconds = day.and_hms_opt(number(6), number(7), 0)?.and_utc().timestamp() + i64::from(number(8));
        let zone = i64::from(number(11) * 60 + number(12)) * if part(10) == "-" { -60 } else { 60 };
        let ms = (seconds - zone) * 1_000 + format!("{:0<3.3}", part(9)).parse::<i64>().ok()?;
        Some(CaseGround {
            bureau: BureauNumber(part(1).parse().ok()?),
            kind: FindingType::ALL.into_iter().find(|it| it.label() == part(2))?,
            answer_by: UnixMillis(u64::try_from(ms).ok().filter(|it| *it < YEAR_10000_MS)?),
            text: part(13).to_owned(),
        })
    }

    fn record(&self, [bureau, kind, target, reference]: [u8; 4], text: String, earlier: u8) -> Record {
        let leaf = |digit: u8| self.claim + u64::from(digit % 16 % earlier);
        let (leaves, target) = (vec![leaf(target)], Some(Leaf { index: leaf(target) }));
        let closed = |result: v1::Result, finding| {
            Body::CaseClosed(CaseClosed { case: target, result: result.into(), finding })
        };
        let body = match kind.to_ascii_lowercase() {
            b'o' => Body::CaseOpened(CaseOpened { leaves, ground: text, due_ms: 0 }),
            b'u' => closed(v1::Result::Upheld, text),
            b'd' => closed(v1::Result::Dismissed, text),
            b'c' => {
                let (field, value) = text.split_once('=').unwrap_or((&text, ""));
                Body::Corrected(Corrected {
                    target,
                    field: field.into(),
                    value: value.into(),
                    ..Corrected::default()
                })
            }
            _ => Body::Annotated(Annotated { target, note: text }),
        };
        let is_confidential = kind.is_ascii_uppercase();
        Record {
            schema_version: 1,
            ledger_id: vec![1; 32],
            submitter: 1 + u32::from(bureau.wrapping_sub(1) % 4),
            actor: Some(Actor { system: "system:test".to_owned(), ..Actor::default() }),
            occurred_at: Some(Time::at(UnixMillis(self.model.now + u64::from(earlier)))),
            references: Vec::from_iter((reference != b' ').then(|| leaf(reference))),
            visibility: if is_confidential { v1::Visibility::Hidden.into() } else { 0 },
            supervisor: if is_confidential { AUDITOR } else { 0 },
            body: Some(body),
            ..Record::default()
        }
    }

    fn check_views(&self, model: &Model, caller: u32, said: &Said) -> bool {
        let source = model.caller(caller);
        let mut evaluator =
            block_on(Evaluator::open(&source, UnixMillis(0))).expect("no text stops a reader");
        let records = [0, 1].map(|it| block_on(source.get(LeafIndex(self.claim + it))).expect("it is there"));
        let views = block_on(evaluator.views(&records)).expect("no text stops a reader");
        for case in evaluator.cases() {
            assert_eq!(case.ground.as_ref(), said.cases.get(&case.leaf.0));
            let is_open_to_caller = case.accused() == Some(BureauNumber(caller)) && !case.is_confidential;
            assert!(caller == AUDITOR || is_open_to_caller, "it is disclosed: {case:?}");
        }
        for view in &views {
            said.check(view);
            let words = view.in_words(&evaluator.bureaus).concat();
            assert!(!words.contains(char::is_control), "{words:?}");
        }
        let mut own = views[1].findings.iter().filter(|it| it.claimant.is_none());
        assert!(own.any(|it| it.bureau == Some(BOZHOU)), "a finding vanished: {:?}", views[1]);
        views.iter().any(|it| !it.replies.is_empty() || it.cases.iter().any(|it| it.ground.is_some()))
    }
}

impl Said {
    /// No bureau answers for another, and only an acceptance or an upheld case establishes.
    fn check(&self, view: &View) {
        for reply in &view.replies {
            assert_eq!(self.replies[&reply.leaf.0], (reply.bureau, reply.note.clone()));
        }
        for finding in &view.findings {
            let is_about = |bureau, kind| (Some(bureau), kind) == (finding.bureau, finding.kind());
            if let Some(reply) = finding.last_reply() {
                let (bureau, note) = &self.replies[&reply.leaf];
                assert!(is_about(*bureau, note.kind) && note.answer == reply.answer(), "{finding:?}");
            }
            let is_founded = match finding.reason() {
                Some(Reason::Accepted) => self
                    .replies
                    .values()
                    .any(|(bureau, it)| is_about(*bureau, it.kind) && it.answer == Answer::Accept),
                Some(Reason::Upheld) => self.cases.iter().any(|(leaf, it)| {
                    is_about(it.bureau.0, it.kind)
                        && self.upheld.contains(leaf)
                        && self.about[leaf] == finding.leaf
                }),
                _ => finding.state() != State::Established,
            };
            assert!(is_founded, "unfounded: {finding:?}");
        }
    }
}

fn seeds(texts: &[&str]) -> Vec<Vec<u8>> {
    let seed =
        |text: &&str| text.replace("REPLY", "muniment/v1/reply").replace("CASE", "muniment/v1/case against");
    texts.iter().map(seed).map(String::into_bytes).collect()
}
