//! `tests/vectors/record.json`: records, their index terms and digests, and refused encodings, for
//! implementations in any language. `judged.json` has the flags that later rules versions judge. The files
//! are never regenerated: their contents must stay true.

use std::collections::BTreeSet;

use muniment_core::digest::{Salt, content_digest, record_digest, terms_digest};
use muniment_core::identifier::Identifier;
use muniment_core::v1::Record;
use muniment_core::{
    Blind, BureauNumber, Flag, Hash, Judged, RetentionClass, RulesVersion, Stub, Suite, UnixMillis, Verdict,
    hex, record, terms,
};
use prost::Message as _;
use serde_json::Value;

use crate::draw::submitted_kinds;

const FILE: &str = include_str!("../../../../../tests/vectors/record.json");
const JUDGED: &str = include_str!("../../../../../tests/vectors/judged.json");

fn vectors() -> Value {
    serde_json::from_str(FILE).expect("the vectors are JSON")
}

fn rows<'a>(vectors: &'a Value, table: &str) -> &'a Vec<Value> {
    vectors[table].as_array().unwrap_or_else(|| panic!("{table} is a list"))
}

fn text<'a>(row: &'a Value, field: &str) -> &'a str {
    row[field].as_str().unwrap_or_else(|| panic!("{field} is text in {row}"))
}

fn bytes(hex: &str) -> Vec<u8> {
    data_encoding::HEXLOWER.decode(hex.as_bytes()).expect("hexadecimal")
}

fn flags(codes: &str) -> Verdict {
    let flags = codes.split_whitespace().map(|code| Flag::from_code(code).expect("a flag"));
    flags.fold(Verdict::NONE, Verdict::with)
}

#[test]
fn later_rules_versions_judge_the_flags_of_the_vectors() {
    let vectors: Value = serde_json::from_str(JUDGED).expect("the vectors are JSON");
    let mut known = BTreeSet::new();
    for row in rows(&vectors, "cases") {
        let number = |field: &str| u8::try_from(row[field].as_u64().expect("a number")).expect("a byte");
        let stub = Stub {
            kind: number("kind"),
            rules: RulesVersion(number("rules")),
            class: RetentionClass::Permanent,
            historic: row["historic"] == true,
            confidential: row["confidential"] == true,
            imprecise: false,
            submitter: BureauNumber(1),
            accepted_at: UnixMillis(1),
            verdict: flags(text(row, "raised")),
            occurred_at: UnixMillis(1),
            content: Hash([0; 32]),
        };
        let record = row["record"].as_str().map(|hex| Record::decode(&bytes(hex)[..]).expect("a record"));
        let expected = row["judged"]
            .as_str()
            .map(|judged| Judged { flags: flags(judged), if_stated: flags(text(row, "if_stated")) });
        assert_eq!(Judged::of_leaf(&stub, record.as_ref()), expected, "{row}");
        known.extend(expected.map(|_| stub.rules.0));
    }
    assert_eq!(known, (2..=RulesVersion::NEWEST.0).collect(), "every version after the first has vectors");
}

#[test]
fn the_records_of_the_vectors_have_their_terms_and_digests_in_every_suite() {
    let vectors = vectors();
    let mut kinds = BTreeSet::new();
    for row in rows(&vectors, "records") {
        let record_bytes = bytes(text(row, "record"));
        let name = text(row, "kind");
        let record = record::decode(&record_bytes, None).unwrap_or_else(|error| panic!("{name}: {error}"));
        let kind = record::kind(&record).expect("decoded records have a body");
        kinds.insert(kind);
        assert_eq!(kind.row().name, name);
        let terms = terms::terms_of(&record, kind);
        let shown: Vec<String> =
            terms.iter().map(|term| format!("{} {}", term.field.number(), hex(term.value()))).collect();
        assert_eq!(Value::from(shown), row["terms"], "{name}");
        let verdict = Verdict(u64::from_str_radix(text(row, "verdict"), 16).expect("a verdict"));
        for (raised, judged) in row["judged"].as_object().expect("flags by flags") {
            let verdict = flags(raised);
            let found = Judged::of_record(RulesVersion(1), verdict, &record).expect("a known version");
            assert_eq!(found.flags.to_string(), judged.as_str().expect("flags"), "{name} with {verdict}");
        }
        let blind = Blind(bytes(text(row, "blind")).try_into().expect("16 bytes"));
        for suite in Suite::ALL {
            let expected = &row["suites"][suite.name()];
            let record_digest = record_digest(suite, &blind, &record_bytes);
            let keys = terms::term_keys(suite, &terms, verdict);
            let terms_digest = terms_digest(suite, Salt::of(suite, &blind), &keys);
            let content = content_digest(suite, &record_digest, &terms_digest);
            assert_eq!(record_digest.to_string(), text(expected, "record_digest"), "{name}, {suite}");
            assert_eq!(terms_digest.to_string(), text(expected, "terms_digest"), "{name}, {suite}");
            assert_eq!(content.to_string(), text(expected, "content"), "{name}, {suite}");
        }
    }
    assert_eq!(kinds, submitted_kinds().into_iter().collect(), "every kind has a vector");
}

#[test]
fn the_refused_records_of_the_vectors_are_refused_for_their_reason() {
    let vectors = vectors();
    for row in rows(&vectors, "refused") {
        let what = text(row, "what");
        let error = record::decode(&bytes(text(row, "record")), None).expect_err(what);
        assert_eq!(error.reason.name(), text(row, "reason"), "{what}: {error}");
        assert_eq!(error.field, text(row, "field"), "{what}: {error}");
    }
}

#[test]
fn the_identifiers_of_the_vectors_are_valid_or_not_as_they_say() {
    let vectors = vectors();
    for row in rows(&vectors, "identifiers") {
        let (identifier, valid) = (text(row, "identifier"), row["valid"] == true);
        assert_eq!(Identifier::parse(identifier).is_ok(), valid, "{identifier}");
    }
}
