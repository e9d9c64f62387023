//! Facts: appended whatever they say, with the flags that rules version 1 judges.

use muniment_core::v1::{self, Record, Time};
use muniment_core::{Flag, LeafIndex, RulesVersion, Suite, Verdict};
use muniment_state_machine::Outcome;

use crate::fixture::{check as check_steps, *};

/// A case: what is set up after a grant at leaf 2, and what is changed in the access that cites it.
struct Case {
    name: &'static str,
    setup: fn(&mut Scene, LeafIndex),
    change: fn(&mut Record, &mut v1::AccessExecuted, LeafIndex),
    expected: &'static str,
}

fn check(case: &Case) {
    let mut scene = Scene::new(Suite::Blake3);
    let authorisation = scene.granted();
    (case.setup)(&mut scene, authorisation);
    let mut body = access("exchange 1", Some(authorisation));
    let mut record = scene.record(BOZHOU, body.clone());
    (case.change)(&mut record, &mut body, authorisation);
    record.body = Some(v1::record::Body::AccessExecuted(body));
    let outcome = scene.submit(BOZHOU, &[record]).remove(0);
    assert_eq!(describe(&outcome), case.expected, "{}", case.name);
}

fn nothing(_: &mut Scene, _: LeafIndex) {}

fn same(_: &mut Record, _: &mut v1::AccessExecuted, _: LeafIndex) {}

/// Sets the claimed time to the `length_ms` that start at `from_ms`.
fn occurred(record: &mut Record, from_ms: u64, length_ms: u64) {
    record.occurred_at = Some(Time { from_ms, until_ms: from_ms + length_ms });
}

fn amend(scene: &mut Scene, authorisation: LeafIndex, effective_ms: u64, terms: v1::AuthorisationGranted) {
    let authorisation = at(authorisation);
    let body =
        v1::AuthorisationAmended { authorisation, effective_ms, terms: Some(terms), reason: String::new() };
    scene.append(HEFEI, body);
}

fn suspend(scene: &mut Scene, authorisation: LeafIndex, effective_ms: u64) {
    let body =
        v1::AuthorisationSuspended { authorisation: at(authorisation), effective_ms, reason: String::new() };
    scene.append(HEFEI, body);
}

fn resume(scene: &mut Scene, authorisation: LeafIndex, effective_ms: u64) {
    let body =
        v1::AuthorisationResumed { authorisation: at(authorisation), effective_ms, reason: String::new() };
    scene.append(HEFEI, body);
}

fn revoke(scene: &mut Scene, authorisation: LeafIndex, effective_ms: u64) {
    let body =
        v1::AuthorisationRevoked { authorisation: at(authorisation), effective_ms, reason: String::new() };
    scene.append(HEFEI, body);
}

#[test]
fn an_access_is_judged_by_the_authorisation_that_it_cites() {
    let cases = [
        Case { name: "covered", setup: nothing, change: same, expected: "leaf" },
        Case {
            name: "none cited",
            setup: nothing,
            change: |_, access, _| access.authorisation = None,
            expected: "leaf A01",
        },
        Case {
            name: "a leaf that is not there",
            setup: nothing,
            change: |_, access, _| access.authorisation = at(LeafIndex(99)),
            expected: "leaf A02",
        },
        Case {
            name: "a leaf that is no grant",
            setup: nothing,
            change: |_, access, _| access.authorisation = at(LeafIndex(0)),
            expected: "leaf A02",
        },
        Case {
            name: "another data set",
            setup: nothing,
            change: |_, access, _| access.data_set = OTHER_DATA_SET.to_owned(),
            expected: "leaf A05",
        },
        Case {
            name: "another recipient",
            setup: nothing,
            change: |_, access, _| access.consumer = "org:wuhu-clinic".to_owned(),
            expected: "leaf A07",
        },
        Case {
            name: "another data set and recipient",
            setup: nothing,
            change: |_, access, _| {
                access.data_set = OTHER_DATA_SET.to_owned();
                access.consumer = "org:wuhu-clinic".to_owned();
            },
            expected: "leaf A05 A07",
        },
        Case {
            name: "refused by the provider, nothing cited",
            setup: nothing,
            change: |_, access, _| {
                access.authorisation = None;
                access.outcome = v1::Outcome::Refused.into();
            },
            expected: "leaf A01",
        },
        Case {
            name: "the grantee's processor",
            setup: |scene, leaf| {
                let terms = v1::AuthorisationGranted {
                    processor: "org:cloud".to_owned(),
                    ..grant(&[DATA_SET], 0, 0)
                };
                amend(scene, leaf, 0, terms);
            },
            change: |_, access, _| access.consumer = "org:cloud".to_owned(),
            expected: "leaf",
        },
    ];
    cases.iter().for_each(check);
}

#[test]
fn an_access_is_judged_by_what_was_in_force_when_it_occurred() {
    let day = 86_400_000;
    assert_eq!(day, DAY);
    let cases = [
        Case {
            name: "before the terms begin",
            setup: |scene, leaf| amend(scene, leaf, 0, grant(&[DATA_SET], START + MINUTE, 0)),
            change: same,
            expected: "leaf A03",
        },
        Case {
            name: "in the first millisecond",
            setup: |scene, leaf| amend(scene, leaf, 0, grant(&[DATA_SET], START, 0)),
            change: same,
            expected: "leaf",
        },
        Case {
            name: "in the millisecond after the end",
            setup: |scene, leaf| amend(scene, leaf, 0, grant(&[DATA_SET], 0, START)),
            change: same,
            expected: "leaf A03",
        },
        Case {
            name: "suspended",
            setup: |s, leaf| suspend(s, leaf, START),
            change: same,
            expected: "leaf A03",
        },
        Case {
            name: "before the suspension",
            setup: |scene, leaf| suspend(scene, leaf, START + 1),
            change: same,
            expected: "leaf",
        },
        Case {
            name: "resumed",
            setup: |scene, leaf| {
                suspend(scene, leaf, START - MINUTE);
                resume(scene, leaf, START);
            },
            change: same,
            expected: "leaf",
        },
        Case {
            name: "between suspension and resumption",
            setup: |scene, leaf| {
                suspend(scene, leaf, START);
                scene.now += MINUTE;
                resume(scene, leaf, START + MINUTE);
            },
            change: |record, _, _| occurred(record, START + MINUTE - 1, 1),
            expected: "leaf A03",
        },
        Case { name: "revoked", setup: |s, leaf| revoke(s, leaf, START), change: same, expected: "leaf A03" },
        Case {
            name: "before the revocation",
            setup: |scene, leaf| revoke(scene, leaf, START + 1),
            change: same,
            expected: "leaf",
        },
        Case {
            name: "under the version before an amendment",
            setup: |scene, leaf| amend(scene, leaf, START, grant(&[OTHER_DATA_SET], 0, 0)),
            change: |record, _, _| occurred(record, START - 1, 1),
            expected: "leaf",
        },
        Case {
            name: "under the amendment",
            setup: |scene, leaf| amend(scene, leaf, START, grant(&[OTHER_DATA_SET], 0, 0)),
            change: same,
            expected: "leaf A05",
        },
        Case {
            name: "on the day of the amendment, either version counts",
            setup: |scene, leaf| amend(scene, leaf, START + 1, grant(&[OTHER_DATA_SET], 0, 0)),
            change: |record, _, _| occurred(record, START, DAY),
            expected: "leaf",
        },
        Case {
            name: "in a month whose last day only is in force",
            setup: |scene, leaf| amend(scene, leaf, 0, grant(&[DATA_SET], START + 30 * DAY, 0)),
            change: |record, _, _| occurred(record, START, 31 * DAY),
            expected: "leaf",
        },
        Case {
            name: "in a month that ends as the authorisation begins",
            setup: |scene, leaf| amend(scene, leaf, 0, grant(&[DATA_SET], START + 31 * DAY, 0)),
            change: |record, _, _| occurred(record, START, 31 * DAY),
            expected: "leaf A03",
        },
        Case {
            name: "on a day that is suspended but for its last millisecond",
            setup: |scene, leaf| {
                suspend(scene, leaf, START - DAY);
                resume(scene, leaf, START + DAY - 1);
            },
            change: |record, _, _| occurred(record, START, DAY),
            expected: "leaf",
        },
        Case {
            name: "not in force and not covered",
            setup: |scene, leaf| revoke(scene, leaf, START),
            change: |_, access, _| access.data_set = OTHER_DATA_SET.to_owned(),
            expected: "leaf A03 A05",
        },
    ];
    cases.iter().for_each(check);
}

/// When the reports below are made: long after the grant.
const LATER: u64 = START + 10 * DAY;

fn later(scene: &mut Scene, _: LeafIndex) {
    scene.now = LATER;
}

/// Otherwise authorisation terms recorded after a use could excuse any misuse.
#[test]
fn what_was_authorised_afterwards_is_flagged() {
    let amended = |scene: &mut Scene, authorisation| {
        scene.now += 30 * MINUTE;
        amend(scene, authorisation, 0, grant(&[OTHER_DATA_SET, DATA_SET], 0, 0));
    };
    let cases = [
        Case {
            name: "recorded 5 min after the use: clocks differ",
            setup: nothing,
            change: |record, _, _| occurred(record, START - 5 * MINUTE, 1),
            expected: "leaf",
        },
        Case {
            name: "a millisecond more",
            setup: nothing,
            change: |record, _, _| occurred(record, START - 5 * MINUTE - 1, 1),
            expected: "leaf A04",
        },
        Case {
            name: "known to the hour: in its submitter's favour",
            setup: nothing,
            change: |record, _, _| occurred(record, START - 60 * MINUTE, 60 * MINUTE),
            expected: "leaf",
        },
        Case {
            name: "imported from an older system",
            setup: nothing,
            change: |record, _, _| {
                occurred(record, START - DAY, 1);
                record.historic = true;
            },
            expected: "leaf",
        },
        Case {
            name: "amended afterwards, from the beginning on",
            setup: amended,
            change: |record, access, _| {
                occurred(record, START, 1);
                OTHER_DATA_SET.clone_into(&mut access.data_set);
            },
            expected: "leaf A04",
        },
    ];
    cases.iter().for_each(check);
}

/// Otherwise a provider could backdate a revocation and turn a compliant use into a violation.
#[test]
fn a_revocation_suspension_or_amendment_is_not_retroactive() {
    for change in [revoke, suspend, |scene: &mut Scene, authorisation, effective_ms| {
        amend(scene, authorisation, effective_ms, grant(&[OTHER_DATA_SET], 0, 0));
    }] {
        let mut scene = Scene::new(Suite::Blake3);
        let authorisation = scene.granted();
        let mut used = scene.record(BOZHOU, access("before", Some(authorisation)));
        occurred(&mut used, START + MINUTE, 1);
        scene.now = START + 10 * MINUTE;
        change(&mut scene, authorisation, START);
        assert_eq!(describe(&scene.submit(BOZHOU, &[used])[0]), "leaf");
        let later = scene.record(BOZHOU, access("after", Some(authorisation)));
        assert_ne!(describe(&scene.submit(BOZHOU, &[later])[0]), "leaf");
    }
}

#[test]
fn late_and_future_reports_are_flagged_at_the_boundary() {
    let cases = [
        Case {
            name: "24 h late",
            setup: later,
            change: |record, _, _| occurred(record, LATER - DAY, 1),
            expected: "leaf",
        },
        Case {
            name: "24 h and a millisecond late",
            setup: later,
            change: |record, _, _| occurred(record, LATER - DAY - 1, 1),
            expected: "leaf T01",
        },
        Case {
            name: "historic",
            setup: later,
            change: |record, _, _| {
                occurred(record, LATER - 1000 * DAY, 1);
                record.historic = true;
            },
            expected: "leaf",
        },
        Case {
            name: "the day before, to the day",
            setup: later,
            change: |record, _, _| occurred(record, LATER - DAY, DAY),
            expected: "leaf",
        },
        Case {
            name: "two days before, to the day",
            setup: later,
            change: |record, _, _| occurred(record, LATER - 2 * DAY - DAY, DAY),
            expected: "leaf T01",
        },
        Case {
            name: "5 min ahead",
            setup: later,
            change: |record, _, _| occurred(record, LATER + 5 * MINUTE, 1),
            expected: "leaf",
        },
        Case {
            name: "5 min and a millisecond ahead",
            setup: later,
            change: |record, _, _| occurred(record, LATER + 5 * MINUTE + 1, 1),
            expected: "leaf T02",
        },
    ];
    cases.iter().for_each(check);
}

#[test]
fn other_facts_are_judged_by_what_they_cite() {
    let mut scene = Scene::new(Suite::Sha256);
    let grant = scene.granted();
    let unknown = LeafIndex(77);
    let delivered = |authorisation| v1::DataDelivered {
        exchange: "delivery 1".to_owned(),
        authorisation,
        provider: PROVIDER.to_owned(),
        consumer: CONSUMER.to_owned(),
        data_set: DATA_SET.to_owned(),
        ..v1::DataDelivered::default()
    };
    let used = |authorisation| v1::LicenceUsed {
        licence: "licence:1".to_owned(),
        issuer: "org:registry".to_owned(),
        relying: CONSUMER.to_owned(),
        mode: v1::LicenceUse::Shown.into(),
        authorisation,
        ..v1::LicenceUsed::default()
    };
    let reported = |authorisation| v1::UsageReported {
        authorisation,
        consumer: CONSUMER.to_owned(),
        period: Some(v1::Period { from_ms: 1, to_ms: 2 }),
        ..v1::UsageReported::default()
    };
    let cases: Vec<(BodyOf, &str)> = vec![
        (delivered(at(grant)).into(), "leaf"),
        (v1::DataDelivered { exchange: "delivery 2".to_owned(), ..delivered(None) }.into(), "leaf A01"),
        (used(None).into(), "leaf"),
        (used(at(unknown)).into(), "leaf A02"),
        (used(at(grant)).into(), "leaf"),
        (reported(at(grant)).into(), "leaf"),
        (reported(at(unknown)).into(), "leaf A02"),
    ];
    for (body, expected) in cases {
        let record = scene.record(BOZHOU, body);
        let outcome = scene.submit(BOZHOU, std::slice::from_ref(&record)).remove(0);
        assert_eq!(describe(&outcome), expected, "{}", name_of(&record));
    }

    // After revocation, a licence use under the grant is flagged, but earlier usage may still be reported.
    revoke(&mut scene, grant, START);
    for (body, expected) in
        [(BodyOf::from(used(at(grant))), "leaf A03"), (reported(at(grant)).into(), "leaf")]
    {
        let record = scene.record(BOZHOU, body);
        let outcome = scene.submit(BOZHOU, std::slice::from_ref(&record)).remove(0);
        assert_eq!(describe(&outcome), expected, "{}", name_of(&record));
    }
}

/// Otherwise a rival's false report of the provider's side would flag the provider's honest one.
#[test]
fn reports_of_different_bureaus_never_contradict_each_other() {
    let mut scene = Scene::new(Suite::Blake3);
    let authorisation = Some(scene.granted());
    let provider = |rows| v1::AccessExecuted {
        side: v1::Side::Provider.into(),
        rows,
        ..access("exchange 1", authorisation)
    };
    let steps: Vec<TestStep> = vec![
        ("false", BOZHOU, provider(999).into(), "leaf"),
        ("honest", HEFEI, provider(1).into(), "leaf"),
        ("its own contradiction", HEFEI, provider(2).into(), "leaf S03"),
    ];
    check_steps(&mut scene, steps);
}

#[test]
fn an_exchange_id_used_again_with_other_content_on_one_side_is_flagged() {
    let mut scene = Scene::new(Suite::Sm3);
    let authorisation = Some(scene.granted());
    let mut report = |change: &dyn Fn(&mut v1::AccessExecuted), later: u64| {
        scene.now += later;
        let mut body = access("exchange 1", authorisation);
        change(&mut body);
        describe(&scene.outcome(BOZHOU, body))
    };
    assert_eq!(report(&|_| (), 0), "leaf");
    assert_eq!(report(&|_| (), 0), "leaf S04", "the same once more under another id");
    assert_eq!(report(&|access| access.rows = 2, 0), "leaf S03");
    assert_eq!(report(&|access| access.rows = 2, 0), "leaf S03", "held against the first");
    assert_eq!(report(&|_| (), 1), "leaf S03", "the same at another time is another event");
    assert_eq!(report(&|access| access.side = v1::Side::Provider.into(), 0), "leaf", "the other side");
    assert_eq!(report(&|access| access.exchange = "exchange 2".to_owned(), 0), "leaf");
}

/// A receipt's verifier learns which flags were judged. Each of them can be raised, and no other. X01, the
/// flag of a failed rule, is tested in `entries.rs`.
#[test]
fn rules_version_1_raises_the_flags_that_it_claims_to_judge() {
    let mut scene = Scene::new(Suite::Blake3);
    scene.granted();
    let (items, purposes) = (vec!["a".to_owned()], vec!["care".to_owned()]);
    let authorisation =
        scene.append(HEFEI, v1::AuthorisationGranted { items, purposes, ..grant(&[DATA_SET], 0, 0) });
    let cited = |exchange| access(exchange, Some(authorisation));
    let mut records = vec![
        scene.record(BOZHOU, access("no authorisation", None)),
        scene.record(BOZHOU, access("an unknown one", Some(LeafIndex(999)))),
        scene.record(BOZHOU, v1::AccessExecuted { data_set: OTHER_DATA_SET.to_owned(), ..cited("data set") }),
        scene.record(BOZHOU, v1::AccessExecuted { consumer: "org:else".to_owned(), ..cited("recipient") }),
        scene.record(BOZHOU, v1::AccessExecuted { items: vec!["b".to_owned()], ..cited("item") }),
        scene.record(BOZHOU, v1::AccessExecuted { purpose: "sale".to_owned(), ..cited("purpose") }),
        scene.record(BOZHOU, cited("late")),
        scene.record(BOZHOU, cited("early")),
        scene.record(BOZHOU, cited("twice")),
        scene.record(BOZHOU, v1::AccessExecuted { rows: 7, ..cited("twice") }),
        scene.record(BOZHOU, cited("twice")),
    ];
    occurred(&mut records[6], START - DAY - 1, 1);
    occurred(&mut records[7], START + 5 * MINUTE + 1, 1);
    let rows = [(0, "row"), (4, "gap"), (4, "other")].map(|(sequence, exchange)| Record {
        stream: Some(v1::Stream { id: "file".to_owned(), sequence }),
        ..scene.record(BOZHOU, cited(exchange))
    });
    records.extend(rows);
    let id = scene.id();
    let mut outcomes = scene.submit_as(BOZHOU, id, &records);
    let reused = [scene.record(BOZHOU, cited("the id again"))];
    outcomes.extend(scene.submit_as(BOZHOU, id, &reused));
    suspend(&mut scene, authorisation, START);
    let suspended = [scene.record(BOZHOU, cited("suspended"))];
    outcomes.extend(scene.submit(BOZHOU, &suspended));
    let raised = outcomes.iter().fold(Verdict::NONE.with(Flag::X01), |raised, outcome| match outcome {
        Outcome::Appended { verdict, .. } => Verdict(raised.0 | verdict.0),
        other => panic!("{other:?}"),
    });
    assert_eq!(Some(raised), Verdict::judged_by(RulesVersion(1)), "{raised}");
}
