//! Tests of each way in which reports can relate, starting from ledger records.

use std::collections::BTreeMap;

use muniment_core::leaf::Content;
use muniment_core::limits::FUTURE_MS;
use muniment_core::v1::record::Body;
use muniment_core::v1::{AccessExecuted, Side, Time, Word};
use muniment_core::{
    BureauNumber, Hash, Kind, LeafIndex, RetentionClass, RulesVersion, Stub, UnixMillis, Verdict, v1,
};
use muniment_proto::v1::BureauParties;
use muniment_reader::{Corrections, DAY_MS, Owners, Parties};
use muniment_state_machine::state::names::PartyList;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::*;
use crate::context::Context;

const HEFEI: u32 = 1;
const BOZHOU: u32 = 2;
const WUHU: u32 = 3;
const NAMES: [&str; 3] = ["bureau:hefei", "bureau:bozhou", "bureau:wuhu"];
const BETWEEN: [&str; 2] = [NAMES[0], NAMES[1]];
const UNOWNED: [&str; 2] = ["org:port", "org:shop"];
const START: u64 = 100 * DAY_MS;
const HOUR: u64 = 3_600_000;
/// From this leaf, Hefei owns `org:clinic`, which was Bozhou's, and `org:school`, which had no owner.
const MOVED: u64 = 100;
/// The time of that leaf.
const MOVED_MS: u64 = START - HOUR;

/// A record that has no leaf index yet.
#[derive(Clone, Debug)]
struct Draft {
    submitter: u32,
    at_ms: u64,
    body: Body,
}

fn access(submitter: u32, side: Side, [provider, consumer]: [&str; 2], rows: u64) -> Draft {
    let (provider, consumer, data_set) = (provider.to_owned(), consumer.to_owned(), "dataset:a".to_owned());
    let access = AccessExecuted {
        side: side.into(),
        exchange: "x".to_owned(),
        provider,
        consumer,
        data_set,
        rows,
        ..Default::default()
    };
    Draft { submitter, at_ms: START, body: Body::AccessExecuted(access) }
}

fn provided(submitter: u32, parties: [&str; 2], rows: u64) -> Draft {
    access(submitter, Side::Provider, parties, rows)
}

fn consumed(submitter: u32, parties: [&str; 2], rows: u64) -> Draft {
    access(submitter, Side::Consumer, parties, rows)
}

fn correction(submitter: u32, target: u64, field: &str, value: &str) -> Draft {
    let (target, field, value) = (Some(v1::Leaf { index: target }), field.to_owned(), value.to_owned());
    Draft {
        submitter,
        at_ms: START,
        body: Body::Corrected(v1::Corrected { target, field, value, reason: String::new() }),
    }
}

impl Draft {
    fn after(self, ms: u64) -> Self {
        Self { at_ms: START + ms, ..self }
    }

    fn before(self, ms: u64) -> Self {
        Self { at_ms: START - ms, ..self }
    }

    fn id(mut self, id: &str) -> Self {
        if let Body::AccessExecuted(access) = &mut self.body {
            id.clone_into(&mut access.exchange);
        }
        self
    }

    fn at_leaf(&self, leaf: u64, is_readable: bool) -> LedgerRecord {
        let (at, zero) = (UnixMillis(self.at_ms), Hash([0; 32]));
        let stub = Stub {
            kind: Kind::of(&self.body).number(),
            rules: RulesVersion::NEWEST,
            class: RetentionClass::ThreeYears,
            historic: false,
            confidential: false,
            imprecise: false,
            submitter: BureauNumber(self.submitter),
            accepted_at: at,
            verdict: Verdict::NONE,
            occurred_at: at,
            content: zero,
        };
        let record = v1::Record {
            occurred_at: Some(Time::at(at)),
            body: Some(self.body.clone()),
            ..Default::default()
        };
        let content = Content::Withheld { record_digest: zero, terms_digest: zero };
        let record = is_readable.then_some(record);
        LedgerRecord { leaf: LeafIndex(leaf), stub, content, record, record_digest: zero, included_in: None }
    }
}

fn owners() -> Owners {
    let words = ["org:clinic", "org:school"].map(|code| Word { code: code.to_owned(), label: String::new() });
    let bureau = |bureau: u32| {
        let own_names = vec![NAMES[bureau as usize - 1].to_owned(), format!("gov:{bureau}")];
        let parties = if bureau == HEFEI { words.to_vec() } else { Vec::new() };
        BureauParties { bureau, own_names, parties, leaf_index: Some(MOVED), ..Default::default() }
    };
    let lists =
        [(BOZHOU, &words[..1], 0, 0), (BOZHOU, &[], MOVED - 1, MOVED_MS), (HEFEI, &words, MOVED, MOVED_MS)];
    let lists = lists.map(|(bureau, words, leaf, at_ms)| {
        (BureauNumber(bureau), PartyList::of(words, LeafIndex(leaf)), UnixMillis(at_ms))
    });
    Owners::new(Parties::new(true, (1..=3).map(bureau).collect()), lists.into(), BTreeMap::new())
}

fn report(record: &LedgerRecord, context: &mut Context) -> Option<Report> {
    Report::of(record, &context.view(record), context)
}

/// The exchanges that a caller finds, sorted by first leaf. A `None` caller can read everything.
fn reconcile(first_leaf: u64, drafts: &[Draft], caller: Option<u32>) -> Vec<Exchange> {
    let (mut context, mut pairing) = (
        Context::new(owners(), Corrections::default(), crate::follow_up::FollowUp::default()),
        Pairing::new(),
    );
    let is_readable = |it: &Draft| caller.is_none_or(|caller| caller == it.submitter);
    let records: Vec<_> =
        (first_leaf..).zip(drafts).map(|(leaf, it)| it.at_leaf(leaf, is_readable(it))).collect();
    records.iter().for_each(|record| context.corrections.add(record));
    for record in &records {
        match report(record, &mut context) {
            Some(report) => pairing.add(&report).unwrap(),
            None if record.record.is_none() => pairing.add_withheld(record),
            None => {}
        }
    }
    let owns = |name: &str| caller.is_some_and(|caller| context.owners.is_owner(BureauNumber(caller), name));
    let mut found = Vec::new();
    let viewpoint = Viewpoint {
        now: UnixMillis(START + 10 * DAY_MS),
        owns: &owns,
        corrections: &muniment_reader::Corrections::default(),
        department_of: None,
    };
    let collect = |exchange| {
        found.push(exchange);
        Ok(())
    };
    pairing.finish(&viewpoint, collect).unwrap();
    found.sort_by_key(|exchange| exchange.first().leaf);
    found
}

/// Describes each exchange: status, leaves, differences and who owes a report.
fn in_words(exchanges: &[Exchange]) -> Vec<String> {
    let line = |it: &Exchange| {
        let leaves = it.reports.iter().map(|report| format!(" {}", report.leaf));
        let differences = it.differences().into_iter().map(|(field, [a, b])| format!(", {field}: {a} | {b}"));
        let awaited = it.awaited.map(|bureau| format!(", awaits {bureau}"));
        std::iter::once(it.status().label()).chain(leaves).chain(differences).chain(awaited).collect()
    };
    exchanges.iter().map(line).collect()
}

#[track_caller]
fn check(drafts: &[Draft], expected: &[&str]) {
    assert_eq!(in_words(&reconcile(1, drafts, None)), expected);
}

#[test]
fn a_bureau_s_two_names_and_the_case_of_a_hexadecimal_id_make_no_difference() {
    let (upper, lower) =
        ("urn:uuid:6BA7B810-9DAD-11D1-80B4-00C04FD430C8", "urn:uuid:6ba7b810-9dad-11d1-80b4-00c04fd430c8");
    check(
        &[provided(HEFEI, BETWEEN, 5).id(upper), consumed(BOZHOU, ["gov:1", "gov:2"], 5).id(lower)],
        &["matched 1 2"],
    );
    let apart = ["one-sided 1, awaits 2", "one-sided 2, awaits 1"];
    check(&[provided(HEFEI, BETWEEN, 5).id("aGk"), consumed(BOZHOU, BETWEEN, 5).id("agk")], &apart);
}

#[test]
fn x_road_halves_under_different_ids_accuse_nobody_and_excuse_one_report_each() {
    let x_road = |mut draft: Draft, id: &str, after_ms: u64| {
        if let Body::AccessExecuted(access) = &mut draft.body {
            access.data_set = "xroad:DEV/ORG/1/a/service".to_owned();
        }
        draft.id(id).after(after_ms)
    };
    let provider = |id, rows, after_ms| x_road(provided(HEFEI, BETWEEN, rows), id, after_ms);
    let consumer = |id, rows, after_ms| x_road(consumed(BOZHOU, BETWEEN, rows), id, after_ms);
    check(&[provider("r1", 5, 0), consumer("m1", 5, 10)], &["ambiguous 1 2"]);
    check(&[provider("r1", 5, 0), consumer("m1", 4, 10)], &["ambiguous 1 2, rows: 5 | 4"]);
    check(
        &[provider("r1", 4, 0), provider("r2", 5, 5), provider("r3", 6, 7), consumer("m2", 5, 10)],
        &["one-sided 1, awaits 2", "ambiguous 2 4", "one-sided 3, awaits 2"],
    );
    check(
        &[provider("r1", 5, 0), provider("r2", 5, 20), consumer("m", 5, 10), consumer("m", 5, 30)],
        &["ambiguous 1", "ambiguous 2", "ambiguous 3 4"],
    );
    check(
        &[provider("r1", 5, 0), consumer("m1", 5, FUTURE_MS + 1)],
        &["one-sided 1, awaits 2", "one-sided 2, awaits 1"],
    );
    check(
        &[provider("r1", 5, 0), provider("r2", 5, 5), consumer("r2", 5, 10)],
        &["one-sided 1, awaits 2", "matched 2 3"],
    );
    check(
        &[provider("r1", 5, 0), x_road(consumed(WUHU, BETWEEN, 5), "m1", 10)],
        &["one-sided 1, awaits 2", "third-party 2"],
    );
}

#[test]
fn rows_are_compared_only_if_both_sides_state_them() {
    check(&[provided(HEFEI, BETWEEN, 5), consumed(BOZHOU, BETWEEN, 0)], &["matched 1 2"]);
    check(&[consumed(BOZHOU, BETWEEN, 4), provided(HEFEI, BETWEEN, 5)], &["mismatched 2 1, rows: 5 | 4"]);
}

#[test]
fn opposite_sides_of_one_id_with_another_party_are_one_mismatch() {
    let expected = ["mismatched 1 2, provider: bureau:hefei | org:port"];
    check(&[provided(HEFEI, BETWEEN, 5), consumed(BOZHOU, ["org:port", NAMES[1]], 5)], &expected);
    let expected = ["mismatched 1 2, consumer: org:shop | org:shop2"];
    check(&[provided(HEFEI, UNOWNED, 5), consumed(BOZHOU, ["org:port", "org:shop2"], 5)], &expected);
    // Hefei contradicts Bozhou's report. Bozhou cannot contradict what Hefei reports about Wuhu.
    let expected = ["one-sided 1, awaits 3", "mismatched 2 1, consumer: bureau:wuhu | bureau:bozhou"];
    let drafts = [provided(HEFEI, [NAMES[0], NAMES[2]], 5), consumed(BOZHOU, BETWEEN, 5)];
    check(&drafts, &expected);
    let claim = &reconcile(1, &drafts, None)[1];
    assert_eq!((claim.bureaus(), claim.is_independent()), (vec![Some(BOZHOU)], false), "it is not Hefei's");
    // Unrelated systems can use the same ID.
    check(
        &[provided(HEFEI, UNOWNED, 5), consumed(BOZHOU, ["org:a", "org:b"], 5)],
        &["one-sided 1", "one-sided 2"],
    );
}

#[test]
fn a_report_for_a_name_that_another_bureau_owns_counts_for_nothing() {
    for rows in [1, 9_000] {
        check(
            &[provided(HEFEI, BETWEEN, 9_000), consumed(WUHU, BETWEEN, rows)],
            &["one-sided 1, awaits 2", "third-party 2"],
        );
    }
}

#[test]
fn a_report_still_counts_after_its_name_has_moved_but_a_later_one_does_not() {
    let parties = [NAMES[2], "org:clinic"];
    let drafts =
        [provided(WUHU, parties, 5), consumed(BOZHOU, parties, 5), provided(WUHU, parties, 5).id("y")];
    check(&drafts, &["matched 1 2", "one-sided 3, awaits 2"]);
    let expected = ["one-sided 101, awaits 1", "third-party 102", "one-sided 103, awaits 1"];
    assert_eq!(in_words(&reconcile(MOVED + 1, &drafts, None)), expected);
}

#[test]
fn a_former_owner_owes_and_supplies_the_reports_of_its_time_and_no_later_ones() {
    let after_move = |drafts: &[Draft]| in_words(&reconcile(MOVED + 1, drafts, None));
    let parties = [NAMES[2], "org:clinic"];
    let [provider, late] = [provided(WUHU, parties, 5), consumed(BOZHOU, parties, 5).before(2 * HOUR)];
    assert_eq!(after_move(&[provider.clone().before(2 * HOUR)]), ["one-sided 101, awaits 2"]);
    assert_eq!(after_move(&[provider.clone().before(2 * HOUR), late.clone()]), ["matched 101 102"]);
    assert_eq!(after_move(&[provider, late]), ["one-sided 101, awaits 1", "one-sided 102, awaits 3"]);
}

#[test]
fn assigning_a_name_keeps_earlier_reports_unless_the_owner_reported_too() {
    let parties = [NAMES[2], "org:school"];
    let drafts =
        [provided(WUHU, parties, 5), consumed(BOZHOU, parties, 5), provided(WUHU, parties, 5).id("y")];
    check(&drafts, &["matched 1 2", "one-sided 3, awaits 2"]);
    assert!(reconcile(1, &drafts, None)[0].reports[1].is_unattributed());
    let framed = [provided(WUHU, parties, 5), consumed(BOZHOU, parties, 1), consumed(HEFEI, parties, 5)];
    check(&framed, &["matched 1 3", "third-party 2"]);
    check(&drafts[2..], &["one-sided 1, awaits 1"]);
}

#[test]
fn a_copy_of_a_report_hides_neither_bureau() {
    let drafts = [provided(HEFEI, UNOWNED, 5), consumed(WUHU, UNOWNED, 5), consumed(BOZHOU, UNOWNED, 5)];
    check(&drafts, &["matched 1 2"]);
    assert_eq!(reconcile(1, &drafts, None)[0].bureaus(), [HEFEI, BOZHOU, WUHU].map(Some));
}

#[test]
fn a_name_without_an_owner_counts_and_its_usual_reporter_is_awaited() {
    let drafts =
        [provided(HEFEI, UNOWNED, 5), consumed(WUHU, UNOWNED, 5), provided(HEFEI, UNOWNED, 5).id("y")];
    check(&drafts, &["matched 1 2", "one-sided 3, awaits 3"]);
    assert!(reconcile(1, &drafts, None)[0].reports.iter().all(|report| report.own().owners.is_empty()));
    check(
        &[&drafts[..], &[consumed(BOZHOU, UNOWNED, 5).id("z")]].concat(),
        &["matched 1 2", "one-sided 3", "one-sided 4, awaits 1"],
    );
    let further = [consumed(BOZHOU, UNOWNED, 5).id("z"), consumed(WUHU, UNOWNED, 5).id("w")];
    assert_eq!(reconcile(1, &[&drafts[..], &further].concat(), None)[1].awaited, Some(WUHU));
}

#[test]
fn a_side_that_is_reported_twice_is_ambiguous_only_with_different_values() {
    let [first, other] = [provided(HEFEI, BETWEEN, 5), consumed(BOZHOU, BETWEEN, 5).after(20)];
    check(
        &[first.clone(), other.clone(), provided(HEFEI, BETWEEN, 7)],
        &["ambiguous 1 3 2, rows: 5 / 7 | 5"],
    );
    check(&[first.clone(), other, first], &["matched 1 2"]);
}

#[test]
fn exchanges_under_one_id_are_paired_by_time_where_that_is_unique() {
    let exchange = |at_ms, skew_ms, [provider, consumer]: [u64; 2]| {
        [
            provided(HEFEI, BETWEEN, provider).after(at_ms),
            consumed(BOZHOU, BETWEEN, consumer).after(at_ms + skew_ms),
        ]
    };
    let drafts = [
        exchange(0, 2_000, [1, 1]),
        exchange(HOUR, 2_000, [2, 3]),
        exchange(2 * HOUR, 0, [4, 4]),
        exchange(2 * HOUR, 0, [5, 5]),
    ];
    check(
        &drafts.concat(),
        &["matched 1 2", "mismatched 3 4, rows: 2 | 3", "ambiguous 5 6 7 8, rows: 4 / 5 | 4 / 5"],
    );
    // The consumer's clock is so far ahead that each report is nearest to the next exchange.
    let skewed = [1, 2, 3].map(|rows| exchange(rows * 10_000, 8_000, [rows, rows])).concat();
    assert!(reconcile(1, &skewed, None).iter().all(|it| it.status() == Status::Ambiguous));
    // The clock is ahead by exactly the time between two exchanges.
    let shifted = [1, 2, 3].map(|rows| exchange(rows * HOUR, HOUR, [rows, rows])).concat();
    assert!(reconcile(1, &shifted, None).iter().all(|it| it.status() == Status::Ambiguous));
    check(&exchange(0, 3 * DAY_MS, [1, 2]), &["one-sided 1, awaits 2", "one-sided 2, awaits 1"]);
    check(&exchange(0, 3 * DAY_MS, [1, 1]), &["one-sided 1, awaits 2", "one-sided 2, awaits 1"]);
    check(&exchange(0, DAY_MS + HOUR, [1, 1]), &["matched 1 2"]);

    let many: Vec<Draft> = (0..1_200).flat_map(|hour| exchange(hour * HOUR, 0, [1, 1])).collect();
    let found = reconcile(1, &many[1..], None);
    assert_eq!(found.iter().map(|it| it.reports.len()).sum::<usize>(), many.len() - 1);
    assert!(found.iter().all(|it| matches!(it.status(), Status::Matched | Status::Ambiguous)));
}

#[test]
fn a_caller_cannot_tell_if_the_other_half_may_be_withheld() {
    let seen = |drafts: &[Draft]| in_words(&reconcile(1, drafts, Some(HEFEI)));
    let other = consumed(BOZHOU, UNOWNED, 5);
    assert_eq!(seen(&[provided(HEFEI, UNOWNED, 5), other.clone()]), ["cannot-tell 1"]);
    assert_eq!(seen(&[provided(HEFEI, UNOWNED, 5), other.clone().after(3 * DAY_MS)]), ["one-sided 1"]);
    assert_eq!(
        seen(&[provided(HEFEI, BETWEEN, 5), other.clone()]),
        ["one-sided 1, awaits 2"],
        "it would be readable"
    );
    assert_eq!(
        seen(&[provided(HEFEI, ["org:port", NAMES[2]], 5), other]),
        ["one-sided 1, awaits 3"],
        "none is Wuhu's"
    );
}

#[test]
fn the_submitter_s_latest_correction_is_compared_and_no_other_bureau_s() {
    let drafts = [provided(HEFEI, BETWEEN, 50), consumed(BOZHOU, BETWEEN, 5)];
    let with = |corrections: &[Draft]| reconcile(1, &[&drafts[..], corrections].concat(), None);
    let corrected =
        with(&[correction(HEFEI, 1, "rows", "7"), correction(HEFEI, 1, "access_executed.rows", " 5")]);
    assert_eq!(in_words(&corrected), ["matched 1 2"]);
    let shown: Vec<_> =
        corrected[0].first().corrections.iter().map(|it| (it.leaf, it.was.as_str())).collect();
    assert_eq!(shown, [(3, "50"), (4, "7")]);
    assert_eq!(in_words(&with(&[correction(BOZHOU, 1, "rows", "5")])), ["mismatched 1 2, rows: 50 | 5"]);
    let renamed = [provided(HEFEI, [NAMES[0], "org:typo"], 5).id("y"), consumed(BOZHOU, BETWEEN, 5)];
    let corrections = [correction(HEFEI, 1, "exchange", "x"), correction(HEFEI, 1, "consumer", "gov:2")];
    check(&[renamed, corrections].concat(), &["matched 1 2"]);
    check(
        &[correction(HEFEI, 2, "rows", "5"), drafts[0].clone(), drafts[1].clone()],
        &["mismatched 2 3, rows: 50 | 5"],
    );
}

#[test]
fn a_side_and_a_time_can_be_corrected_but_a_value_cannot_be_taken_back() {
    let provider = provided(HEFEI, BETWEEN, 5);
    let wrong_side =
        [provider.clone(), provided(BOZHOU, BETWEEN, 5), correction(BOZHOU, 2, "side", "SIDE_CONSUMER")];
    check(&wrong_side, &["matched 1 2"]);
    for (field, value) in
        [("occurred_at", "1970-04-11T08:00:00+08:00"), ("occurred_at.from_ms", "8640000000")]
    {
        let early = consumed(BOZHOU, BETWEEN, 4).before(30 * DAY_MS);
        check(
            &[provider.clone(), early, correction(BOZHOU, 2, field, value)],
            &["mismatched 1 2, rows: 5 | 4"],
        );
    }
    for (value, shown) in [("0", "0"), ("", "(none)")] {
        let drafts = [provider.clone(), consumed(BOZHOU, BETWEEN, 4), correction(BOZHOU, 2, "rows", value)];
        check(&drafts, &[&format!("mismatched 1 2, rows: 5 | {shown}")]);
    }
}

#[test]
fn an_exact_repetition_is_no_report_even_if_it_was_corrected() {
    let mut repeated = provided(HEFEI, BETWEEN, 5).at_leaf(2, true);
    repeated.stub.verdict = repeated.stub.verdict.with(muniment_core::Flag::S04);
    let mut context = Context::new(owners(), Corrections::default(), crate::follow_up::FollowUp::default());
    assert!(report(&repeated, &mut context).is_none());
    context.corrections.add(&correction(HEFEI, 2, "exchange", "y").at_leaf(3, true));
    assert!(report(&repeated, &mut context).is_none());
}

/// A record of one of these bureaus, with few enough values that they collide.
fn any_draft(submitters: &'static [u32], names: &'static [&str]) -> impl Strategy<Value = Draft> {
    let (name, submitter) = (prop::sample::select(names), prop::sample::select(submitters));
    let time = prop::sample::select(&[0, 10, 5_000, HOUR, 2 * DAY_MS][..]);
    (submitter, 0..5_u8, [name.clone(), name], 0..3_u64, "[aAb]", time).prop_map(
        |(submitter, what, parties, rows, id, ms)| {
            let draft = match what {
                0 => correction(submitter, MOVED + 1 + rows, "rows", "9"),
                1 | 2 => provided(submitter, parties, rows),
                _ => consumed(submitter, parties, rows),
            };
            draft.id(&id).after(ms)
        },
    )
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 2_000,
        failure_persistence: None,
        rng_seed: RngSeed::Fixed(1),
        ..ProptestConfig::default()
    })]

    #[test]
    fn no_report_of_a_third_bureau_changes_an_exchange_between_owned_names(
        own in prop::collection::vec(any_draft(&[HEFEI, BOZHOU], &[NAMES[0], NAMES[1], "gov:2", "org:clinic"]), 1..10),
        third in prop::collection::vec(any_draft(&[WUHU], &[NAMES[0], NAMES[1], NAMES[2], "org:clinic", "org:port"]), 1..10),
    ) {
        let before = reconcile(MOVED + 1, &own, None);
        let mut after = reconcile(MOVED + 1, &[own, third].concat(), None);
        after.retain(|exchange| exchange.first().submitter != WUHU);
        prop_assert_eq!(in_words(&after), in_words(&before));
        prop_assert!(after.iter().map(Exchange::bureaus).eq(before.iter().map(Exchange::bureaus)));
    }
}
