//! Rules version 6 stores nothing for a small access, and judges most uses of a licence by one object. Its results are
//! those of version 5.

use std::collections::BTreeSet;

use muniment_core::batch::encode_batch;
use muniment_core::v1::record::Body;
use muniment_core::v1::{self, Record, Side, Time};
use muniment_core::{LeafIndex, LogIndex, RaftTerm, UnixMillis};
use muniment_state_machine::{EntryPosition, Halt, Outcome, StoreFault, verify_batch};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use crate::fixture::*;
use crate::misuse;
use crate::parties::list;
use crate::quotas::{GRANTEE, GRANTOR, Quota};
use crate::restore::stored_keys;

/// An access of up to 9 rows is small.
const QUOTA: u64 = 40_000;

fn correction(target: LeafIndex, field: &str, value: &str) -> Body {
    let field = field.to_owned();
    Body::Corrected(v1::Corrected {
        target: at(target),
        field,
        value: value.to_owned(),
        reason: String::new(),
    })
}

#[test]
fn many_small_accesses_add_no_stored_object_after_the_first() {
    let mut quota = Quota::new(6, 1 << 40, "");
    quota.scene.replay = None;

    let [first, later] = [1, 50_000].map(|count| {
        quota.flood(HEFEI, Side::Provider, count);
        quota.flood(BOZHOU, Side::Consumer, count);
        stored_keys(&quota.scene.dump())
    });
    assert_eq!((later, quota.used()), (first, [100_002; 2]));
}

#[test]
fn an_uncited_access_stores_no_more_than_under_version_5_until_it_is_corrected() {
    let [before, now] = [5, 6].map(|rules| {
        let mut quota = Quota::new(rules, QUOTA, "");
        let stored = stored_keys(&quota.scene.dump()).len();

        let uncited = v1::AccessExecuted { authorisation: None, ..quota.access(Side::Consumer, "a", 5) };
        quota.add(BOZHOU, uncited.clone());
        let added = stored_keys(&quota.scene.dump()).len() - stored;

        quota.forget_window();
        let (retry, _) = quota.add(BOZHOU, uncited);
        quota.correct(BOZHOU, retry, "authorisation", &quota.grant.to_string());
        (added, quota.used())
    });

    assert_eq!((before, now), ((1, [0, 0]), (1, [0, 5])));
}

#[test]
fn only_an_unflagged_access_below_a_4096th_of_the_quota_is_small() {
    for (rows, data_set, is_stored) in [(9, DATA_SET, false), (10, DATA_SET, true), (1, OTHER_DATA_SET, true)]
    {
        let mut quota = Quota::new(6, 40_960, "");
        quota.add(BOZHOU, quota.access(Side::Consumer, "first", 1));
        let before = stored_keys(&quota.scene.dump());

        let access =
            v1::AccessExecuted { data_set: data_set.to_owned(), ..quota.access(Side::Consumer, "a", rows) };
        quota.add(BOZHOU, access.clone());
        assert_eq!(stored_keys(&quota.scene.dump()) != before, is_stored, "{rows} rows of {data_set}");

        quota.forget_window();
        assert_eq!(quota.add(BOZHOU, access).1.contains("S04"), is_stored, "{rows} rows of {data_set}");
    }
}

#[test]
fn a_correction_finds_a_small_access_that_has_left_the_window() {
    let mut quota = Quota::new(6, QUOTA, "");
    let (first, _) = quota.add(BOZHOU, quota.access(Side::Consumer, "a", 5));
    let (second, _) = quota.add(BOZHOU, quota.access(Side::Consumer, "b", 3));
    let (retry, _) = quota.add(BOZHOU, quota.access(Side::Consumer, "b", 3));
    quota.forget_window();

    quota.correct(HEFEI, first, "rows", "1");
    assert_eq!(quota.used(), [0, 8], "only its submitter corrects it");

    quota.correct(BOZHOU, first, "rows", "7");
    quota.correct(BOZHOU, retry, "rows", "4");
    assert_eq!(quota.used(), [0, 11]);

    quota.correct(BOZHOU, second, "outcome", "failed");
    assert_eq!(quota.used(), [0, 7]);
}

#[test]
fn a_correction_finds_a_small_access_in_its_own_entry() {
    let mut quota = Quota::new(6, QUOTA, "");
    let next = quota.scene.ledger.state().head().size.next_leaf();
    let bodies = [
        Body::AccessExecuted(quota.access(Side::Consumer, "a", 5)),
        correction(next, "rows", "7"),
        correction(LeafIndex(next.0 + 3), "rows", "100"),
        Body::AccessExecuted(quota.access(Side::Consumer, "b", 1)),
    ];

    quota.scene.submit(BOZHOU, &bodies.map(|body| quota.scene.record(BOZHOU, body)));
    assert_eq!(quota.used(), [0, 8], "a record that is not yet written cannot be corrected");
}

#[test]
fn what_is_counted_twice_beyond_the_window_is_counted_once_after_a_correction() {
    let mut quota = Quota::new(6, QUOTA, "");
    let (delivered, _) = quota.add(HEFEI, quota.access(Side::Provider, "a", 5));
    let (first, _) = quota.add(BOZHOU, quota.access(Side::Consumer, "a", 5));
    quota.forget_window();

    quota.add(HEFEI, quota.delivery("a", 6));
    let (repeated, flags) = quota.add(BOZHOU, quota.access(Side::Consumer, "a", 5));
    assert_eq!((flags.as_str(), quota.used()), ("", [11, 10]));

    quota.correct(HEFEI, delivered, "purpose", "care");
    quota.correct(BOZHOU, first, "rows", "4");
    assert_eq!(quota.used(), [6, 4]);

    quota.correct(BOZHOU, repeated, "rows", "3");
    assert_eq!(quota.used(), [6, 3], "either copy can be corrected");
}

#[test]
fn a_late_repetition_counts_once_after_a_correction_whenever_the_delivery_came() {
    for is_delivered_first in [true, false] {
        let mut quota = Quota::new(6, QUOTA, "");
        let (first, _) = quota.add(HEFEI, quota.access(Side::Provider, "a", 5));
        if is_delivered_first {
            quota.add(HEFEI, quota.delivery("a", 5));
        }
        quota.forget_window();

        quota.add(HEFEI, quota.access(Side::Provider, "a", 5));
        quota.add(HEFEI, quota.delivery("a", 5));
        assert_eq!(quota.used(), [10, 0]);

        for rows in [5, 7] {
            quota.correct(HEFEI, first, "rows", &rows.to_string());
            assert_eq!(quota.used(), [rows, 0], "{is_delivered_first}");
        }
    }
}

#[test]
fn two_copies_that_have_both_left_the_window_count_once_when_each_is_corrected() {
    for order in [[0, 1], [1, 0]] {
        let mut quota = Quota::new(6, QUOTA, "");
        let copies = [0; 2].map(|_| {
            let (leaf, _) = quota.add(BOZHOU, quota.access(Side::Consumer, "a", 5));
            quota.forget_window();
            leaf
        });

        let used = order.map(|copy| {
            quota.correct(BOZHOU, copies[copy], "rows", "5");
            quota.used()[1]
        });
        assert_eq!(used, [10, 5]);
    }
}

#[test]
fn an_access_after_its_delivery_counts_once_however_late_it_is() {
    for rules in [5, 6] {
        let mut quota = Quota::new(rules, QUOTA, "");
        quota.add(HEFEI, quota.delivery("a", 5));
        if rules == 5 {
            quota.adopt_version(6);
        }
        quota.forget_window();

        quota.add(HEFEI, quota.access(Side::Provider, "a", 5));
        assert_eq!(quota.used(), [5, 0], "delivered under version {rules}");
    }
}

#[test]
fn a_report_of_version_5_is_recognised_and_corrected_under_version_6() {
    let mut quota = Quota::new(5, QUOTA, "");
    let record = quota.scene.record(BOZHOU, quota.access(Side::Consumer, "a", 5));
    let Outcome::Appended { leaf, .. } = quota.scene.submit(BOZHOU, std::slice::from_ref(&record))[0] else {
        panic!()
    };
    quota.adopt_version(6);

    quota.add(BOZHOU, quota.access(Side::Consumer, "b", 1));
    quota.restart();
    assert_eq!(describe(&quota.scene.submit(BOZHOU, &[record])[0]), "leaf S04");

    quota.correct(BOZHOU, leaf, "rows", "7");
    assert_eq!(quota.used(), [0, 8]);
}

#[test]
fn a_delivery_that_is_corrected_to_a_small_access_counts_once_with_it() {
    let mut quota = Quota::new(6, QUOTA, "");
    let uncited = v1::DataDelivered { authorisation: None, ..quota.delivery("mistyped", 6) };
    let (delivery, _) = quota.add(HEFEI, uncited);

    quota.correct(HEFEI, delivery, "exchange", "a");
    quota.add(HEFEI, quota.access(Side::Provider, "a", 5));
    quota.correct(HEFEI, delivery, "authorisation", &quota.grant.to_string());
    assert_eq!(quota.used(), [6, 0]);
}

#[test]
fn a_correction_takes_off_only_what_was_counted_when_its_target_was_reported() {
    let mut quota = Quota::new(6, QUOTA, "");
    let terms = v1::AuthorisationGranted {
        grantor: GRANTOR.to_owned(),
        quota_rows: QUOTA,
        ..grant(&[DATA_SET], 0, 0)
    };
    quota.grant = quota.scene.append(HEFEI, terms);

    let mut serial = 0;
    let mut report = |quota: &mut Quota| {
        serial += 1;
        let access = quota.access(Side::Consumer, &format!("e{serial}"), 5);
        quota.add(BOZHOU, v1::AccessExecuted { consumer: CONSUMER.to_owned(), ..access }).0
    };

    let before = report(&mut quota);
    quota.scene.agree(list(BOZHOU, 1, &[CONSUMER]));
    let owned = report(&mut quota);
    report(&mut quota);
    quota.scene.agree(list(BOZHOU, 2, &["org:other"]));
    let after = report(&mut quota);
    assert_eq!(quota.used(), [0, 10]);

    quota.forget_window();
    for (target, used) in [(before, 10), (after, 10), (owned, 6)] {
        quota.correct(BOZHOU, target, "rows", "1");
        assert_eq!(quota.used(), [0, used], "leaf {target}");
    }
}

#[test]
fn a_target_that_cannot_be_read_gives_no_result_and_ends_the_state() {
    let mut quota = Quota::new(6, QUOTA, "");
    let (target, _) = quota.add(BOZHOU, quota.access(Side::Consumer, "a", 5));

    let mut scene = quota.scene;
    let records = [scene.record(BOZHOU, correction(target, "rows", "7"))];
    let id = scene.id();
    let bytes = encode_batch(&scene.header(), &[scene.part(&admission_key(BOZHOU), &[(id, &records)])]);
    let batch = verify_batch(&scene.ledger.context(), bytes.into());
    let at = EntryPosition { log_index: LogIndex(scene.log_index + 1), raft_term: RaftTerm(1) };

    let fault = Halt::Store(StoreFault("the disk failed".to_owned()));
    assert_eq!(scene.ledger.apply(at, &batch, |_| Err(fault.clone())), Err(fault));
    assert!(scene.ledger.is_half_changed());
    assert!(matches!(scene.ledger.apply(at, &batch, no_original), Err(Halt::Store(_))));
}

/// One step of a history. An index picks one of the earlier records.
#[derive(Clone, Debug)]
enum Step {
    Access { is_consumer: bool, exchange: u8, rows: u64, is_served: bool },
    Delivery { exchange: u8, rows: u64 },
    Retry(prop::sample::Index),
    Correct(prop::sample::Index, &'static str, String),
    Amend { quota_rows: u64 },
    Issue { from: u64, days: u64, needs_consent: bool },
    Change { from: u64, days: u64, needs_consent: bool },
    Suspend { from: u64, days: u64 },
    Revoke,
    Use { day: u64, has_consent: bool },
    NextDay,
    Restart,
}

fn report_step() -> impl Strategy<Value = Step> {
    let exchange = || 0_u8..8;
    let rows = || prop_oneof![6 => 1_u64..10, 1 => Just(10), 1 => Just(15_000)];
    let earlier = any::<prop::sample::Index>;
    let edit = prop_oneof![
        rows().prop_map(|rows| ("rows", rows.to_string())),
        rows().prop_map(|rows| ("value", rows.to_string())),
        exchange().prop_map(|exchange| ("exchange", format!("e{exchange}"))),
        prop_oneof![Just("failed"), Just("succeeded")].prop_map(|outcome| ("outcome", outcome.to_owned())),
        prop_oneof![Just(""), Just("1")].prop_map(|grant| ("authorisation", grant.to_owned())),
    ];

    prop_oneof![
        8 => (any::<bool>(), exchange(), rows(), prop::bool::weighted(0.8))
            .prop_map(|(is_consumer, exchange, rows, is_served)| Step::Access { is_consumer, exchange, rows, is_served }),
        2 => (exchange(), rows()).prop_map(|(exchange, rows)| Step::Delivery { exchange, rows }),
        3 => earlier().prop_map(Step::Retry),
        6 => (earlier(), edit).prop_map(|(target, (field, value))| Step::Correct(target, field, value)),
        1 => prop_oneof![Just(0), Just(20), Just(QUOTA), Just(1 << 40)].prop_map(|quota_rows| Step::Amend { quota_rows }),
        1 => prop_oneof![Just(Step::NextDay), Just(Step::Restart)],
    ]
}

fn licence_step() -> impl Strategy<Value = Step> {
    let term = || (0_u64..8, 1_u64..4, any::<bool>());

    prop_oneof![
        3 => term().prop_map(|(from, days, needs_consent)| Step::Issue { from, days, needs_consent }),
        2 => term().prop_map(|(from, days, needs_consent)| Step::Change { from, days, needs_consent }),
        2 => term().prop_map(|(from, days, _)| Step::Suspend { from, days }),
        1 => Just(Step::Revoke),
        10 => (0_u64..10, any::<bool>()).prop_map(|(day, has_consent)| Step::Use { day, has_consent }),
        3 => Just(Step::NextDay),
    ]
}

/// A ledger with the records that a history has written to it.
struct Run {
    quota: Quota,
    written: Vec<(LeafIndex, Record)>,
    corrections_of_rows: BTreeSet<LeafIndex>,
}

impl Run {
    /// The step's outcome, and the counters after it.
    fn take(&mut self, step: &Step) -> (String, [u64; 2]) {
        let outcome = self.record(step).map(|record| {
            let outcome = self.quota.scene.submit(record.submitter, std::slice::from_ref(&record)).remove(0);
            if let Outcome::Appended { leaf, .. } = outcome {
                self.note(leaf, record);
            }
            describe(&outcome)
        });

        (outcome.unwrap_or_default(), self.quota.used())
    }

    /// Makes a record a target of later steps. Version 5 follows no correction of a correction but of one of the rows,
    /// which `quotas.rs` tests for version 6.
    fn note(&mut self, leaf: LeafIndex, record: Record) {
        if let Some(Body::Corrected(corrected)) = &record.body {
            let target = LeafIndex(corrected.target.unwrap().index);
            let inherits_rows = corrected.field == "value" && self.corrections_of_rows.contains(&target);
            if corrected.field != "rows" && !inherits_rows {
                return;
            }
            self.corrections_of_rows.insert(leaf);
        }

        self.written.push((leaf, record));
    }

    fn record(&mut self, step: &Step) -> Option<Record> {
        let quota = &mut self.quota;
        let earlier =
            |index: &prop::sample::Index| (!self.written.is_empty()).then(|| index.get(&self.written));
        let period =
            |from, days| Some(v1::Period { from_ms: START + from * DAY, to_ms: START + (from + days) * DAY });
        let issuer = GRANTOR.to_owned();

        let (bureau, body): (u32, BodyOf) = match *step {
            Step::Access { is_consumer, exchange, rows, is_served } => {
                let (bureau, side) =
                    if is_consumer { (BOZHOU, Side::Consumer) } else { (HEFEI, Side::Provider) };
                let outcome = if is_served { v1::Outcome::Succeeded } else { v1::Outcome::Failed };
                let access = quota.access(side, &format!("e{exchange}"), rows);
                (bureau, v1::AccessExecuted { outcome: outcome.into(), ..access }.into())
            }
            Step::Delivery { exchange, rows } => {
                (HEFEI, quota.delivery(&format!("e{exchange}"), rows).into())
            }
            Step::Retry(ref index) => return earlier(index).map(|(_, record)| record.clone()),
            Step::Correct(ref index, field, ref value) => {
                let (target, record) = earlier(index)?;
                (record.submitter, correction(*target, field, value).into())
            }
            Step::Issue { from, days, needs_consent } => (
                HEFEI,
                v1::LicenceIssued { issuer, ..misuse::issued(period(from, days), needs_consent) }.into(),
            ),
            Step::Change { from, days, needs_consent } => (
                HEFEI,
                v1::LicenceChanged { issuer, ..misuse::changed(period(from, days), needs_consent) }.into(),
            ),
            Step::Suspend { from, days } => {
                (HEFEI, v1::LicenceSuspended { issuer, ..misuse::suspended(period(from, days)) }.into())
            }
            Step::Revoke => (
                HEFEI,
                v1::LicenceRevoked { issuer, licence: misuse::used().licence, ..Default::default() }.into(),
            ),
            Step::Use { day, has_consent } => {
                let consent_digest = if has_consent { vec![1; 32] } else { Vec::new() };
                let used =
                    v1::LicenceUsed { issuer, relying: GRANTEE.to_owned(), consent_digest, ..misuse::used() };
                let occurred_at = Some(Time::at(UnixMillis(START + day * DAY + MINUTE)));
                return Some(Record { occurred_at, ..quota.scene.record(BOZHOU, used) });
            }
            Step::Amend { quota_rows } => {
                quota.scene.now += 1;
                quota.amend(quota_rows, quota.scene.now);
                return None;
            }
            Step::NextDay => {
                quota.scene.now += DAY;
                return None;
            }
            Step::Restart => {
                quota.restart();
                return None;
            }
        };

        Some(quota.scene.record(bureau, body))
    }
}

fn compare_versions(history: &[Step]) -> Result<(), TestCaseError> {
    let [mut old, mut new] = [5, 6].map(|rules| Run {
        quota: Quota::new(rules, QUOTA, ""),
        written: Vec::new(),
        corrections_of_rows: BTreeSet::new(),
    });

    for (position, step) in history.iter().enumerate() {
        prop_assert_eq!(new.take(step), old.take(step), "step {}: {:?}", position, step);
    }
    Ok(())
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(6), ..ProptestConfig::with_cases(48) })]

    #[test]
    fn reports_get_the_flags_and_counters_of_version_5(history in vec(report_step(), 1..40)) {
        compare_versions(&history)?;
    }

    #[test]
    fn uses_of_a_licence_get_the_flags_of_version_5(history in vec(licence_step(), 1..30)) {
        compare_versions(&history)?;
    }
}
