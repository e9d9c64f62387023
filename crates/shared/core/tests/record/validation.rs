//! `tests/vectors/validation.json`: records on both sides of each limit. The Go and Java libraries repeat a
//! member's checks, and run the same vectors.

use std::collections::BTreeSet;

use muniment_core::v1::{Record, Time};
use muniment_core::{RulesVersion, UnixMillis, record};
use prost::Message as _;
use serde_json::Value;

use crate::draw::submitted_kinds;

const FILE: &str = include_str!("../../../../../tests/vectors/validation.json");
/// Stands for a client's clock.
const NOW: UnixMillis = UnixMillis(1_800_000_000_000);

/// Decodes hexadecimal in words, where a word such as `61*64` repeats a byte.
fn bytes(runs: &str) -> Vec<u8> {
    let decode = |word: &str| {
        let (digits, times) = word.split_once('*').unwrap_or((word, "1"));
        let decoded = data_encoding::HEXLOWER.decode(digits.as_bytes()).expect("hexadecimal");
        decoded.repeat(times.parse().expect("a count"))
    };
    runs.split_whitespace().flat_map(decode).collect()
}

/// Decodes a record, and adds what a client fills in.
fn completed(runs: &str) -> Record {
    let mut record = Record::decode(&bytes(runs)[..]).expect("a record");
    record.schema_version = record::SCHEMA_VERSION;
    record.ledger_id = vec![7; 32];
    record.submitter = 1;
    if record.occurred_at.is_none() && record.stream.is_none() {
        record.occurred_at = Some(Time::at(NOW));
    }
    record
}

#[test]
fn the_validation_vectors_are_accepted_or_refused_as_they_say() {
    let vectors: Value = serde_json::from_str(FILE).expect("the vectors are JSON");
    let mut kinds = BTreeSet::new();
    for row in vectors["cases"].as_array().expect("a list") {
        let text = |name: &str| row[name].as_str().unwrap_or_default();
        let record = completed(text("record"));
        let refusal = |rules| record::encode(&record).and_then(|_| record::check_rules(&record, rules)).err();

        let earlier_reason = refusal(RulesVersion::FOLLOW_UP).map_or("", |error| error.reason.name());
        assert_eq!(earlier_reason, row["reason_before_rules_5"].as_str().unwrap_or(text("reason")), "{row}");

        let error = refusal(RulesVersion::NEWEST);
        let found = error.as_ref().map_or(("", ""), |error| (error.reason.name(), error.field.as_str()));
        assert_eq!(found, (text("reason"), text("field")), "{row}");
        if error.is_none() {
            let is_refused_if_new = record::check_licence(&record, |_, _| false).is_err();
            assert_eq!(is_refused_if_new, row["only_if_recorded"] == true, "{row}");
            assert!(record::check_licence(&record, |_, _| true).is_ok(), "{row}");

            kinds.extend(record::kind(&record));
        }
    }
    assert_eq!(kinds, submitted_kinds().into_iter().collect(), "every kind has an accepted vector");
}
