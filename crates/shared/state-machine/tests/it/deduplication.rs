//! Retries, reused IDs and streams: each pair of ID and content gives at most one leaf, and nothing vanishes.

use muniment_core::founding::Founding;
use muniment_core::v1::{Record, Stream};
use muniment_core::{RequestId, RulesVersion, Suite, UnixMillis};

use muniment_state_machine::state::streams::{ACTIVE_MAX, STREAMS_MAX};

use crate::fixture::*;

fn accesses(scene: &Scene, exchanges: &[&str]) -> Vec<Record> {
    exchanges.iter().map(|exchange| scene.record(BOZHOU, access(exchange, None))).collect()
}

fn describe_all(outcomes: &[muniment_state_machine::Outcome]) -> Vec<String> {
    outcomes.iter().map(describe).collect()
}

/// A record of a stream of Bozhou.
fn streamed(scene: &Scene, id: &str, sequence: u64, exchange: &str) -> Record {
    Record {
        stream: Some(Stream { id: id.to_owned(), sequence }),
        ..scene.record(BOZHOU, access(exchange, None))
    }
}

#[test]
fn a_retry_is_a_duplicate_record_by_record() {
    let mut scene = Scene::new(Suite::Blake3);
    let records = accesses(&scene, &["a", "b", "c"]);
    let id = scene.id();
    assert_eq!(describe_all(&scene.submit_as(BOZHOU, id, &records)), ["leaf A01", "leaf A01", "leaf A01"]);
    scene.now += MINUTE;
    let retried = describe_all(&scene.submit_as(BOZHOU, id, &records));
    assert_eq!(retried, ["duplicate of 0", "duplicate of 1", "duplicate of 2"]);
}

#[test]
fn an_id_used_again_with_other_content_appends_the_second_submission_whole_and_flagged() {
    let mut scene = Scene::new(Suite::Blake3);
    let first = accesses(&scene, &["a", "b"]);
    let second = accesses(&scene, &["a", "c"]);
    let shorter = accesses(&scene, &["a"]);
    let fourth = accesses(&scene, &["d"]);
    let id = scene.id();
    scene.submit_as(BOZHOU, id, &first);
    assert_eq!(describe_all(&scene.submit_as(BOZHOU, id, &second)), ["leaf A01 I01 S04", "leaf A01 I01"]);
    assert_eq!(describe_all(&scene.submit_as(BOZHOU, id, &second)), ["duplicate of 2", "duplicate of 3"]);
    assert_eq!(describe_all(&scene.submit_as(BOZHOU, id, &first)), ["duplicate of 0", "duplicate of 1"]);
    assert_eq!(describe_all(&scene.submit_as(BOZHOU, id, &shorter)), ["leaf A01 I01 S04"]);
    assert_eq!(describe_all(&scene.submit_as(BOZHOU, id, &fourth)), ["REQUEST_ID_REUSED request_id"]);
    assert_eq!(scene.ledger.state().head().size.0, 5);
}

#[test]
fn the_same_id_of_another_bureau_is_another_id() {
    let mut scene = Scene::new(Suite::Blake3);
    let id = scene.id();
    let ours = scene.record(BOZHOU, access("a", None));
    let theirs = scene.record(WUHU, access("b", None));
    assert_eq!(describe_all(&scene.submit_as(BOZHOU, id, &[ours])), ["leaf A01"]);
    assert_eq!(describe_all(&scene.submit_as(WUHU, id, &[theirs])), ["leaf A01"]);
}

#[test]
fn an_id_expires_two_minutes_from_the_ledgers_time_and_not_before() {
    let id_at = |time| RequestId::new(UnixMillis(time), [7; 10]);
    let cases = [
        (START - 2 * MINUTE, "leaf A01"),
        (START - 2 * MINUTE - 1, "EXPIRED request_id"),
        (START + 2 * MINUTE, "leaf A01"),
        (START + 2 * MINUTE + 1, "EXPIRED request_id"),
    ];
    for (time, expected) in cases {
        let mut scene = Scene::new(Suite::Blake3);
        let records = accesses(&scene, &["a"]);
        assert_eq!(describe_all(&scene.submit_as(BOZHOU, id_at(time), &records)), [expected], "{time}");
    }
}

#[test]
fn a_retry_after_the_window_is_expired_never_a_second_leaf() {
    let mut scene = Scene::new(Suite::Blake3);
    let records = accesses(&scene, &["a"]);
    let id = scene.id();
    scene.submit_as(BOZHOU, id, &records);
    scene.now += 2 * MINUTE;
    assert_eq!(describe_all(&scene.submit_as(BOZHOU, id, &records)), ["duplicate of 0"]);
    for later in [1, 1000, DAY] {
        scene.now += later;
        assert_eq!(describe_all(&scene.submit_as(BOZHOU, id, &records)), ["EXPIRED request_id"], "{later}");
    }
    scene.now += 2 * MINUTE + 1_000;
    scene.apply(&[]);
    assert_eq!(scene.ledger.state().requests().len(), 0, "the window let go of it, and of its refusals");
}

#[test]
fn a_deadline_ends_the_records_of_a_stream_from_rules_version_4() {
    let (marked, ordinary) = (*b"\0\0\x80expires", [7; 10]);
    for (rules, time, tail, expected) in [
        (4, START, marked, "leaf A01"),
        (4, START - 1, marked, "EXPIRED request_id"),
        (4, START - DAY, ordinary, "leaf A01"),
        (3, START - DAY, marked, "leaf A01"),
    ] {
        let mut scene = Scene::of(Founding { rules: RulesVersion(rules), ..founding(Suite::Blake3) });
        let records = [streamed(&scene, "rows", 0, "a"), streamed(&scene, "rows", 1, "b")];
        let outcomes = scene.submit_as(BOZHOU, RequestId::new(UnixMillis(time), tail), &records);
        assert_eq!(describe_all(&outcomes), [expected; 2], "{rules} {time}");
    }
}

#[test]
fn an_id_that_is_no_uuid_v7_is_refused() {
    let mut scene = Scene::new(Suite::Blake3);
    let mut id = scene.id();
    id.0[6] = 0x40;
    let records = accesses(&scene, &["a"]);
    assert_eq!(describe_all(&scene.submit_as(BOZHOU, id, &records)), ["REQUEST_ID_REQUIRED request_id"]);
}

#[test]
fn a_retry_keeps_refused_records_refused_and_the_others_are_duplicates() {
    let mut scene = Scene::new(Suite::Blake3);
    let records = [
        scene.record(HEFEI, published(DATA_SET)),
        scene.record(HEFEI, published(DATA_SET)),
        scene.record(HEFEI, grant(&[DATA_SET], 0, 0)),
    ];
    let id = scene.id();
    let first = describe_all(&scene.submit_as(HEFEI, id, &records));
    assert_eq!(first, ["leaf", "DECISION_REFUSED catalogue_published.data_set", "leaf"]);
    let retry = describe_all(&scene.submit_as(HEFEI, id, &records));
    assert_eq!(retry, ["duplicate of 0", "DECISION_REFUSED request_id", "duplicate of 1"]);
}

#[test]
fn a_submission_of_which_nothing_was_appended_may_be_tried_again() {
    let mut scene = Scene::new(Suite::Blake3);
    let records = [scene.record(HEFEI, grant(&[DATA_SET], 0, 0))];
    let id = scene.id();
    let refused = "DECISION_REFUSED authorisation_granted.data_sets";
    assert_eq!(describe_all(&scene.submit_as(HEFEI, id, &records)), [refused]);
    scene.append(HEFEI, published(DATA_SET));
    scene.now += 1;
    assert_eq!(describe_all(&scene.submit_as(HEFEI, id, &records)), ["leaf"], "signed anew");
}

/// Anyone can resend signed bytes, for example from a log, a member or a stolen backup. A refused record must
/// not be appended without its submitter's knowledge, and an appended one must not be doubled.
#[test]
fn a_refused_decision_stays_refused_when_its_signed_bytes_are_resent() {
    let mut scene = Scene::new(Suite::Blake3);
    let records = [
        scene.record(HEFEI, grant(&[DATA_SET], 0, 0)),
        scene.record(HEFEI, access("a", None)),
        scene.record(HEFEI, grant(&[DATA_SET], 0, 0)),
    ];
    let (first, second) = (scene.id(), scene.id());
    let key = admission_key(HEFEI);
    let both = scene.part(&key, &[(first, &records[..2]), (second, &records[2..])]);
    let resend = |scene: &mut Scene| describe_all(&scene.outcomes_of(both.clone()));
    let refused = "DECISION_REFUSED authorisation_granted.data_sets";
    assert_eq!(resend(&mut scene), [refused, "leaf A01", refused]);
    scene.append(HEFEI, published(DATA_SET));
    let again = "DECISION_REFUSED request_id";
    assert_eq!(resend(&mut scene), [again, "duplicate of 0", again], "now the rules would allow it");
    // A member that was restored from a dump remembers it, too.
    scene.ledger = restored_from(&scene.founding, &scene.dump()).expect("its own dump");
    scene.now += 2 * MINUTE;
    assert_eq!(resend(&mut scene), [again, "duplicate of 0", again]);
    scene.now += 1;
    assert_eq!(resend(&mut scene), ["EXPIRED ", "EXPIRED ", "EXPIRED "]);
    scene.now += 1_000;
    scene.apply(&[]);
    assert_eq!(
        scene.ledger.state().requests().len(),
        0,
        "nothing is remembered for longer than it can matter"
    );
}

#[test]
fn a_signature_counts_for_two_minutes_around_the_ledgers_time_in_streams_too() {
    let cases = [(2 * MINUTE, "leaf A01"), (2 * MINUTE + 1, "EXPIRED ")];
    for (off, expected) in cases {
        for signed_at in [START - off, START + off] {
            let mut scene = Scene::new(Suite::Blake3);
            let (row, id) = (streamed(&scene, "file", 0, "a"), scene.id());
            scene.now = signed_at;
            let part = scene.part(&admission_key(BOZHOU), &[(id, &[row])]);
            scene.now = START;
            let muniment_state_machine::PartOutcome::Admission(admission) =
                scene.apply(&[part]).parts.remove(0)
            else {
                panic!("an admission went in")
            };
            assert_eq!(describe_all(&admission.outcomes), [expected], "signed at {signed_at}");
            assert_eq!(admission.dropped.is_some(), expected.starts_with("EXPIRED"));
        }
    }
}

#[test]
fn a_stream_is_judged_by_its_sequence_alone() {
    let mut scene = Scene::new(Suite::Blake3);
    let steps = [
        (0, "a", "leaf A01"),
        (0, "a", "duplicate of 0"),
        (1, "b", "leaf A01"),
        (1, "c", "leaf A01 S02"),
        (1, "c", "duplicate of 2"),
        (1, "d", "leaf A01 S02"),
        (1, "e", "REQUEST_ID_REUSED stream.sequence"),
        (4, "f", "leaf A01 S01"),
        (3, "g", "leaf A01"),
        (3, "g", "duplicate of 5"),
        (5, "h", "leaf A01"),
        (u64::MAX, "i", "INVALID_RECORD stream.sequence"),
    ];
    // The time is fixed because equal exchanges must be equal bytes. A stream ignores the old request ID.
    let time = scene.record(BOZHOU, access("a", None)).occurred_at;
    for (later, (sequence, exchange, expected)) in (0..).zip(steps) {
        scene.now = START + later * MINUTE;
        let record = Record { occurred_at: time, ..streamed(&scene, "file", sequence, exchange) };
        let id = RequestId::new(UnixMillis(0), [1; 10]);
        let outcomes = describe_all(&scene.submit_as(BOZHOU, id, &[record]));
        assert_eq!(outcomes, [expected], "sequence {sequence}, exchange {exchange}");
    }
}

#[test]
fn a_sequence_older_than_the_last_256_is_a_duplicate_without_comparing() {
    let mut scene = Scene::new(Suite::Blake3);
    let rows: Vec<String> = (0..300).map(|row| format!("row {row}")).collect();
    let records: Vec<Record> =
        (0..).zip(&rows).map(|(sequence, row)| streamed(&scene, "file", sequence, row)).collect();
    assert!(scene.submit(BOZHOU, &records).iter().all(|outcome| describe(outcome) == "leaf A01"));
    let resumed = scene.submit(BOZHOU, &records);
    assert_eq!(describe(&resumed[43]), "duplicate, not compared");
    assert_eq!(describe(&resumed[44]), "duplicate of 44");
    let other = streamed(&scene, "file", 43, "other");
    assert_eq!(describe_all(&scene.submit(BOZHOU, &[other])), ["duplicate, not compared"]);
    assert_eq!(scene.ledger.state().head().size.0, 300, "a resume never doubles");
}

#[test]
fn streams_of_two_bureaus_and_two_names_are_apart() {
    let mut scene = Scene::new(Suite::Blake3);
    let ours = streamed(&scene, "file", 0, "a");
    let other_name = streamed(&scene, "another file", 0, "b");
    let theirs = Record { submitter: WUHU, ..streamed(&scene, "file", 0, "c") };
    assert_eq!(describe_all(&scene.submit(BOZHOU, &[ours, other_name])), ["leaf A01", "leaf A01"]);
    assert_eq!(describe_all(&scene.submit(WUHU, &[theirs])), ["leaf A01"]);
}

#[test]
fn records_with_and_without_a_stream_share_a_submission() {
    let mut scene = Scene::new(Suite::Blake3);
    let records = [
        streamed(&scene, "file", 0, "a"),
        scene.record(BOZHOU, access("b", None)),
        streamed(&scene, "file", 1, "c"),
        scene.record(BOZHOU, access("d", None)),
    ];
    let id = scene.id();
    assert!(scene.submit_as(BOZHOU, id, &records).iter().all(|outcome| describe(outcome) == "leaf A01"));
    let retried = describe_all(&scene.submit_as(BOZHOU, id, &records));
    assert_eq!(retried, ["duplicate of 0", "duplicate of 1", "duplicate of 2", "duplicate of 3"]);
    // This row was imported before, so it is a duplicate here. A retry still finds the other records' leaves.
    let records = [
        scene.record(BOZHOU, access("e", None)),
        records[2].clone(),
        scene.record(BOZHOU, access("f", None)),
    ];
    let id = scene.id();
    assert_eq!(
        describe_all(&scene.submit_as(BOZHOU, id, &records)),
        ["leaf A01", "duplicate of 2", "leaf A01"]
    );
    let retried = describe_all(&scene.submit_as(BOZHOU, id, &records));
    assert_eq!(retried, ["duplicate of 4", "duplicate of 2", "duplicate of 5"]);
}

#[test]
fn an_id_of_which_only_rows_of_a_stream_were_appended_may_be_tried_again() {
    let mut scene = Scene::new(Suite::Blake3);
    let row = Record {
        stream: Some(Stream { id: "file".to_owned(), sequence: 0 }),
        ..scene.record(HEFEI, access("a", None))
    };
    let records = [row, scene.record(HEFEI, grant(&[DATA_SET], 0, 0))];
    let id = scene.id();
    let refused = "DECISION_REFUSED authorisation_granted.data_sets";
    assert_eq!(describe_all(&scene.submit_as(HEFEI, id, &records)), ["leaf A01", refused]);
    scene.append(HEFEI, published(DATA_SET));
    scene.now += 1;
    assert_eq!(describe_all(&scene.submit_as(HEFEI, id, &records)), ["duplicate of 0", "leaf"]);
    assert_eq!(describe_all(&scene.submit_as(HEFEI, id, &records)), ["duplicate of 0", "duplicate of 2"]);
}

#[test]
fn one_entry_may_hold_a_submission_twice() {
    let mut scene = Scene::new(Suite::Blake3);
    let records = accesses(&scene, &["a"]);
    let id = scene.id();
    let part = scene.part(&admission_key(BOZHOU), &[(id, &records), (id, &records)]);
    let applied = scene.apply(&[part.clone(), part]);
    let described: Vec<String> = applied
        .parts
        .iter()
        .flat_map(|part| match part {
            muniment_state_machine::PartOutcome::Admission(admission) => describe_all(&admission.outcomes),
            other => panic!("{other:?}"),
        })
        .collect();
    assert_eq!(described, ["leaf A01", "duplicate of 0", "duplicate of 0", "duplicate of 0"]);
    assert_eq!(applied.admissions.len(), 1, "an admission without a leaf is not kept");
}

/// A submitter chooses its stream IDs freely, and the state remembers each in bounded memory.
#[test]
fn streams_become_dormant_expire_after_a_year_and_leave_other_bureaus_their_share() {
    let mut scene = Scene::new(Suite::Blake3);
    let begin = |scene: &mut Scene, streams: std::ops::Range<usize>| {
        for first in streams.clone().step_by(2_048) {
            let numbers = first..streams.end.min(first + 2_048);
            let records: Vec<Record> = numbers
                .map(|number| streamed(scene, &format!("file {number}"), 0, &format!("{number}")))
                .collect();
            assert!(scene.submit(BOZHOU, &records).iter().all(|outcome| describe(outcome) == "leaf A01"));
            scene.now += 1;
        }
    };
    let first = streamed(&scene, "first", 0, "a");
    let gap = streamed(&scene, "first", 2, "c");
    assert_eq!(describe_all(&scene.submit(BOZHOU, &[first.clone(), gap])), ["leaf A01", "leaf A01 S01"]);
    scene.now += 1;
    begin(&mut scene, 0..ACTIVE_MAX - 1);
    assert_eq!(
        describe_all(&scene.submit(BOZHOU, std::slice::from_ref(&first))),
        ["duplicate of 0"],
        "awake"
    );
    begin(&mut scene, ACTIVE_MAX - 1..ACTIVE_MAX);
    assert_eq!(
        describe_all(&scene.submit(BOZHOU, std::slice::from_ref(&first))),
        ["duplicate, not compared"]
    );
    let missing = streamed(&scene, "first", 1, "b");
    assert_eq!(
        describe_all(&scene.submit(BOZHOU, &[missing])),
        ["leaf A01"],
        "its gap can be filled at rest"
    );

    begin(&mut scene, ACTIVE_MAX..STREAMS_MAX / 2 - 1);
    let another = streamed(&scene, "one more", 0, "d");
    assert_eq!(describe_all(&scene.submit(BOZHOU, std::slice::from_ref(&another))), ["OVERLOADED stream.id"]);
    let known = streamed(&scene, "file 1", 1, "e");
    assert_eq!(describe_all(&scene.submit(BOZHOU, &[known])), ["leaf A01"], "streams that there are go on");
    let theirs = Record { submitter: WUHU, ..streamed(&scene, "file", 0, "f") };
    assert_eq!(describe_all(&scene.submit(WUHU, &[theirs])), ["leaf A01"], "others have their share");
    let restored = restored_from(&scene.founding, &scene.dump()).unwrap();
    assert_eq!(restored.view().digest(), scene.ledger.view().digest());

    let full = scene.dump().len();
    scene.now += 365 * DAY;
    let again = streamed(&scene, "one more", 0, "g");
    assert_eq!(describe_all(&scene.submit(BOZHOU, &[again])), ["leaf A01"], "room again");
    assert!(scene.dump().len() < full / 2, "{full} bytes before, a third of them exchanges");
}
