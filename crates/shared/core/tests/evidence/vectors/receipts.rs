//! Vectors of leaves, admissions, handovers and receipts.

use muniment_core::admission::Admission;
use muniment_core::digest::Salt;
use muniment_core::leaf::Content;
use muniment_core::receipt::Receipt;
use muniment_core::terms::{Field, term_key, term_keys, terms_of};
use muniment_core::trust::TrustFile;
use muniment_core::verify::{Outcome, Step, verify};
use muniment_core::{Suite, TreeSize};
use serde_json::{Value, json};

use super::{hashes, hex, notes};
use crate::ledger::Ledger;
use crate::receipt::{with_client, withhold};
use crate::tampering::{CHANGES, TEXT_CHANGES};

fn by_suite(value: impl Fn(&Ledger) -> Value) -> Value {
    Suite::ALL.into_iter().map(|suite| (suite.name().to_owned(), value(&Ledger::sample(suite)))).collect()
}

/// The stub and digests of two leaves: a flagged access and a derived leaf.
pub(super) fn leaf() -> Value {
    by_suite(|ledger| {
        let leaf = |index| {
            let leaf = ledger.receipt(index, ledger.size()).leaf;
            let checked = leaf.check(ledger.suite, &ledger.founding.ledger_id()).expect("an honest leaf");
            let Content::Open { blind, record } = leaf.content else {
                panic!("the sample withholds nothing")
            };
            let fields = checked.stub;
            let leaf_hash = fields.leaf_hash(ledger.suite).to_string();
            json!({
                "blind": hex(blind.0),
                "record": hex(record),
                "salt": hex(Salt::of(ledger.suite, &blind).0),
                "record_digest": checked.record_digest.to_string(),
                "terms_digest": checked.terms_digest.to_string(),
                "stub": hex(leaf.stub),
                "leaf_hash": leaf_hash,
                "fields": {
                    "kind": fields.kind,
                    "rules": fields.rules.0,
                    "class": fields.class.number(),
                    "historic": fields.historic,
                    "confidential": fields.confidential,
                    "imprecise": fields.imprecise,
                    "submitter": fields.submitter.0,
                    "accepted_at_ms": fields.accepted_at.0,
                    "verdict": fields.verdict.to_string(),
                    "occurred_at_ms": fields.occurred_at.0,
                    "content": fields.content.to_string(),
                },
            })
        };
        json!([leaf(4), leaf(8)])
    })
}

/// Every field with a value, and the index terms of one leaf.
pub(super) fn term() -> Value {
    by_suite(|ledger| {
        let fields: Value = Field::ALL
            .iter()
            .map(|field| {
                let value: &[u8] = match field {
                    Field::Authorisation => &[0, 0, 0, 0, 0, 0, 1, 2],
                    Field::Flag | Field::Kind => &[48],
                    Field::Confidential => &[0, 0, 0, 3],
                    Field::SubjectTag | Field::HolderTag | Field::Certificate => &[0xab; 32],
                    _ => b"uscc:91350100M000100Y43",
                };
                let key = term_key(ledger.suite, *field, value).to_string();
                json!({ "field": field.number(), "name": field.name(), "value": hex(value), "key": key })
            })
            .collect();
        let leaf = ledger.receipt(4, ledger.size()).leaf;
        let checked = leaf.check(ledger.suite, &ledger.founding.ledger_id()).expect("an honest leaf");
        let Content::Open { blind, record } = leaf.content else { panic!("the sample withholds nothing") };
        let verdict = checked.stub.verdict;
        let decoded = checked.record.expect("a submitted record");
        let kind = muniment_core::record::kind(&decoded).expect("a body");
        let keys = term_keys(ledger.suite, &terms_of(&decoded, kind), verdict);
        json!({
            "fields": fields,
            "record": hex(&record),
            "verdict": verdict.0,
            "term_keys": hashes(&keys),
            "blind": hex(blind.0),
            "terms_digest": checked.terms_digest.to_string(),
        })
    })
}

/// An admission of four records, with the path of the second.
pub(super) fn admission() -> Value {
    by_suite(|ledger| {
        let receipts: Vec<Receipt> = (3..7).map(|index| ledger.receipt(index, TreeSize(7))).collect();
        let digest = |receipt: &Receipt| {
            let leaf = receipt.leaf.check(ledger.suite, &ledger.founding.ledger_id());
            json!(leaf.expect("an honest leaf").record_digest.to_string())
        };
        let digests: Value = receipts.iter().map(digest).collect();
        let proof = receipts[1].admission.as_ref().expect("submitted");
        let of_the_proof =
            |admission: &&Admission| admission.statement(ledger.suite).encode() == proof.statement;
        let admission = ledger.admissions.iter().find(of_the_proof).expect("kept");
        admission.verify_signature(ledger.suite, &ledger.founding.origin).expect("own signature");
        let submission = admission.submissions[0];
        json!({
            "origin": ledger.founding.origin,
            "seed": hex(crate::fixture::seed(2, 2)),
            "signed_at_ms": admission.signed_at.0,
            "submissions": [{ "request_id": hex(submission.request_id.0), "count": submission.count }],
            "record_digests": digests,
            "root": admission.root.to_string(),
            "bytes": hex(admission.encode()),
            "statement": hex(&proof.statement),
            "position": proof.position,
            "path": hashes(&proof.path),
        })
    })
}

pub(super) fn handover() -> Value {
    by_suite(|ledger| {
        let handover = &ledger.handovers[0];
        let new = handover.verify(&ledger.epochs[0]).expect("cosigned by both");
        json!({
            "old_members": ledger.epochs[0].to_string(),
            "new_members": new.to_string(),
            "new_members_digest": new.digest(ledger.suite).to_string(),
            "checkpoint": notes::note(&handover.checkpoint),
        })
    })
}

/// The receipt that the tampered ones were made from.
const BASE: &str = "record after a handover";

/// The most bytes that a tampering may insert, to keep the vectors reviewable. Only the tests go beyond it.
const fn inserted_max(suite: Suite) -> usize {
    match suite {
        Suite::Blake3 => 3_200,
        Suite::Sha256 => 680,
        Suite::Sm3 => 200,
    }
}

/// Receipts that verify, and tampered ones with the failing step.
pub(super) fn receipt() -> Value {
    by_suite(|ledger| {
        let trust = ledger.trust();
        let mut withheld = ledger.receipt(4, TreeSize(7));
        withhold(ledger, &mut withheld);
        let (with_client, _) = with_client(ledger.suite, 1, |_| ());
        let longest = (ledger.suite == Suite::Blake3).then(|| Ledger::grown(ledger.suite, 32));
        let verified: Value = [
            ("record of bureau 2", ledger.receipt(4, TreeSize(7))),
            ("the same, body withheld", withheld),
            ("record of the ledger", ledger.receipt(8, TreeSize(9))),
            ("record that a client signed", with_client.receipt(1, TreeSize(2))),
            (BASE, ledger.receipt(9, TreeSize(10))),
        ]
        .into_iter()
        // sm3 ledgers differ from blake3's in the hash alone: two receipts are enough.
        .filter(|(name, _)| {
            ledger.suite != Suite::Sm3 || name.starts_with("record of bureau") || *name == BASE
        })
        .chain(longest.map(|grown| ("record under 32 members", grown.receipt(11, grown.size()))))
        .map(|(name, receipt)| {
            let proven = verify(&receipt.encode(), &trust).proven.expect(name);
            json!({
                "name": name,
                "text": receipt.to_string(),
                "accepted_at_ms": proven.existed.accepted_at.0,
                "existed_no_later_than_s": proven.existed.no_later_than_s,
            })
        })
        .collect();
        let base = ledger.receipt(9, TreeSize(10)).to_string();
        let mut tampered: Vec<Value> = Vec::new();
        for change in CHANGES {
            let mut receipt = ledger.receipt(9, TreeSize(10));
            (change.apply)(ledger, &mut receipt);
            let text = receipt.to_string();
            tampered.push(tampering(&trust, change.name, &base, &text, change.step, change.outcome));
        }
        for change in TEXT_CHANGES {
            let text = (change.apply)(&base);
            tampered.push(tampering(&trust, change.name, &base, &text, Step::Format, change.outcome));
        }
        let small = |case: &Value| {
            case["inserted"].as_str().is_some_and(|text| text.len() <= inserted_max(ledger.suite))
        };
        tampered.retain(small);
        if ledger.suite == Suite::Blake3 {
            let later = Ledger::grown(ledger.suite, 33);
            let text = later.receipt(11, later.size()).to_string();
            tampered.push(tampering(
                &trust,
                "33 members",
                &base,
                &text,
                Step::Handover,
                Outcome::Undecidable,
            ));
        }
        json!({
            "trust": serde_json::from_str::<Value>(&trust.to_json()).expect("JSON"),
            "verified": verified,
            "tampered_of": BASE,
            "tampered": tampered,
        })
    })
}

/// A trust file and changes of it, each with the exit code expected for any receipt; 0 if it is accepted.
pub(super) fn trust() -> Value {
    let text = Ledger::sample(Suite::Sha256).trust().to_json();
    let later = |more: &str| {
        let text = text.replacen("muniment/v1/trust", "muniment/v2/trust", 1);
        text.replacen("\"epochs\"", &format!("\"more\": {more}, \"epochs\""), 1)
    };
    let changes = [
        ("as it is", text.clone(), 0),
        ("a later format", later("1"), 5),
        ("a later format, deeper than some readers go", later(&("[".repeat(200) + &"]".repeat(200))), 5),
        ("a later format with a number that some can't hold", later("1e999"), 5),
        ("a later format with half a character", later("\"\\ud800\""), 5),
        ("an unknown suite", text.replacen("\"sha256\"", "\"sha512\"", 1), 5),
        (
            "an unknown suite and no format",
            text.replacen("\"sha256\"", "\"sha512\"", 1).replacen(
                "\"format\": \"muniment/v1/trust\",",
                "",
                1,
            ),
            5,
        ),
        ("no format", text.replacen("\"format\": \"muniment/v1/trust\",", "", 1), 2),
        ("minus zero", text.replacen("\"epoch\": 0", "\"epoch\": -0", 1), 2),
        ("an exponent", text.replacen("\"epoch\": 0", "\"epoch\": 0e0", 1), 2),
        ("a field more", later("1").replacen("/v2/", "/v1/", 1), 2),
        ("a byte order mark", format!("\u{feff}{text}"), 2),
    ];
    let describe = |(name, changed, exit_code): (&str, String, u8)| {
        let found = TrustFile::from_json(changed.as_bytes());
        let found = found.map_or_else(|error| if error.is_undecidable() { 5 } else { 2 }, |_| 0);
        assert_eq!(found, exit_code, "{name}");
        let change = Replaced::of(&text, &changed);
        json!({"name": name, "at": change.at, "removed": change.removed, "inserted": change.inserted, "exit_code": exit_code})
    };
    let changed: Value = changes.into_iter().chain(odd_trust_files(&text)).map(describe).collect();
    json!({"text": text, "changed": changed})
}

/// Changes that JSON libraries treat differently, and files with two faults.
fn odd_trust_files(text: &str) -> Vec<(&'static str, String, u8)> {
    let with = |from: &str, to: &str| text.replacen(from, to, 1);
    let format = |fields: &str| with("\"format\": \"muniment/v1/trust\"", fields);
    let from =
        |size: u64| with("\"epoch\": 0,\n      \"from\": 0", &format!("\"epoch\": 1, \"from\": {size}"));
    let members = |more: usize| with("\"members\": [", &format!("\"members\": [{}", "{},".repeat(more)));
    let blake3 = Ledger::sample(Suite::Blake3).trust().to_json();
    vec![
        ("half a character in the format", format(r#""format": "\ud800""#), 5),
        ("half a character in a name of a later format", format(r#""format": "v2", "\ud800": 1"#), 5),
        ("a later format that is no JSON", format(r#""format": "v2", "more": NaN"#), 2),
        (
            "a later format, after a number that some can't hold",
            format(r#""format": 1e999, "format": "v2""#),
            5,
        ),
        ("this format, after a later one", format(r#""format": "v2", "format": "muniment/v1/trust""#), 2),
        ("an escaped format", format(r#""\u0066ormat": "muniment\/v1\/trust""#), 0),
        ("an unknown suite of two lines", with("sha256", r"sha\n256"), 5),
        ("an origin of many lines", with("anhui", &r"\n".repeat(20)), 2),
        ("format 8001", with("\"root\",", r#""root", "index","#), 5),
        ("an object for a word", with("\"root\"", r#"{"root": null}"#), 2),
        ("a null log key", blake3.replacen("\"bureau\"", r#""log_key": null, "bureau""#, 1), 2),
        ("an epoch from the largest size", from(1 << 62), 0),
        ("an epoch from beyond the largest size", from((1 << 62) + 1), 2),
        ("32 members, some invalid", members(28), 2),
        ("33 members, some invalid", members(29), 5),
        ("33 members after an invalid epoch", members(29).replacen("\"epochs\": [", "\"epochs\": [1,", 1), 5),
    ]
}

/// Describes a tampered text as a replacement of the bytes `[at, at + removed)` of the base.
fn tampering(trust: &TrustFile, name: &str, base: &str, text: &str, step: Step, outcome: Outcome) -> Value {
    let failure = verify(text.as_bytes(), trust).failure.expect(name);
    assert_eq!((failure.step, failure.outcome), (step, outcome), "{name}: {}", failure.reason);
    let Replaced { at, removed, inserted } = Replaced::of(base, text);
    let step = step.name();
    let exit_code = outcome.exit_code();
    json!({ "name": name, "at": at, "removed": removed, "inserted": inserted, "step": step, "exit_code": exit_code })
}

/// The edit that turns one text into another: `inserted` replaces the bytes `[at, at + removed)`.
struct Replaced<'a> {
    at: usize,
    removed: usize,
    inserted: &'a str,
}

impl<'a> Replaced<'a> {
    fn of(base: &str, text: &'a str) -> Self {
        let mut at = base.bytes().zip(text.bytes()).take_while(|(a, b)| a == b).count();
        while !base.is_char_boundary(at) || !text.is_char_boundary(at) {
            at -= 1;
        }
        let common =
            base[at..].bytes().rev().zip(text[at..].bytes().rev()).take_while(|(a, b)| a == b).count();
        let mut tail = common;
        while !base.is_char_boundary(base.len() - tail) || !text.is_char_boundary(text.len() - tail) {
            tail -= 1;
        }
        Self { at, removed: base.len() - tail - at, inserted: &text[at..text.len() - tail] }
    }
}
