//! A row that no follower can have written is refused.

use muniment_core::leaf::Content;
use muniment_core::v1::{Record, Time};
use muniment_core::{Blind, BureauNumber, Hash, RetentionClass, RulesVersion, Stub, UnixMillis, Verdict};
use muniment_findings::exchanges::{Days, SPAN_DAYS_MAX};
use muniment_findings::reports::Uses;
use muniment_reader::DAY_MS;
use prost::Message as _;

use super::*;
use crate::follower::reach::Reach;
use crate::follower::schedule::Schedule;
use crate::follower::withheld::WithheldReports;

const DAY: u64 = 20_000;

/// Whether these numbers, one after another, are a value of the type.
fn is_value<T: Packed>(numbers: &[u64]) -> bool {
    T::from_packed(&Vec::from_iter(numbers.iter().flat_map(Packed::to_packed))).is_some()
}

#[test]
fn a_day_that_no_record_can_claim_is_refused() {
    for (day, is_possible) in [(DAY, true), (u64::MAX / DAY_MS, false), (u64::MAX, false)] {
        let dirty = [1, day, 0, 0, 0, 0];
        let judged = |filed_under, window_end| {
            [0, 1, filed_under, 0, filed_under, 0, 0, 0, 0, 0, 1, 0, window_end, 0, 0, 0, 0, 0, 0, 0]
        };

        assert_eq!(is_value::<Schedule>(&dirty), is_possible);
        assert_eq!(is_value::<Schedule>(&judged(day, DAY)), is_possible);
        assert_eq!(is_value::<Schedule>(&judged(DAY, day)), is_possible);
        assert_eq!(is_value::<WithheldReports>(&[1, 20, 1, day, 0]), is_possible);
        assert_eq!(is_value::<Reach>(&[1, DAY, day, 0, 0, 0]), is_possible);
    }
    assert!(!is_value::<Days>(&[DAY + 1, DAY]));
}

#[test]
fn a_use_has_one_of_two_sides() {
    let by_side = |side| [1, 7, 1, 0, 0, 0, 0, 0, 0, 1, side, 0, 0, 0, 0];

    assert_eq!([0, 1, 2].map(|side| is_value::<Uses>(&by_side(side))), [true, true, false]);
}

#[test]
fn a_record_claims_a_short_span_from_the_time_in_its_stub() {
    let start_ms = DAY * DAY_MS + 1;
    let longest_ms = start_ms + SPAN_DAYS_MAX * DAY_MS;

    for (stub_ms, from_ms, until_ms, is_possible) in [
        (start_ms, start_ms, 0, true),
        (start_ms, start_ms, longest_ms, true),
        (start_ms, start_ms, longest_ms + DAY_MS, false),
        (0, start_ms, 0, false),
        (u64::MAX, u64::MAX, 0, false),
    ] {
        let packed = claiming(UnixMillis(stub_ms), Time { from_ms, until_ms }).to_packed();
        assert_eq!(LedgerRecord::from_packed(&packed).is_some(), is_possible, "{from_ms} to {until_ms}");
    }
}

fn claiming(in_stub: UnixMillis, in_record: Time) -> LedgerRecord {
    let record = Record { occurred_at: Some(in_record), ..Record::default() };
    let stub = Stub {
        kind: Kind::AccessExecuted.number(),
        rules: RulesVersion::NEWEST,
        class: RetentionClass::Permanent,
        historic: false,
        confidential: false,
        imprecise: in_record.is_imprecise(),
        submitter: BureauNumber(1),
        accepted_at: UnixMillis(1),
        verdict: Verdict::NONE,
        occurred_at: in_stub,
        content: Hash([0; 32]),
    };

    LedgerRecord {
        leaf: LeafIndex(0),
        stub,
        content: Content::Open { blind: Blind::ZERO, record: record.encode_to_vec() },
        record: Some(record),
        record_digest: Hash([0; 32]),
        included_in: None,
    }
}
