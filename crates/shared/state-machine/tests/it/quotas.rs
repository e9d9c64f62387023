//! Rules versions 4 and later: how quotas are counted.

use muniment_core::founding::Founding;
use muniment_core::v1::record::Body;
use muniment_core::v1::{self, Side};
use muniment_core::{BureauNumber, LeafIndex, RulesVersion, Suite, UnixMillis};
use muniment_state_machine::{Outcome, check_access};

use crate::fixture::*;
use crate::restore::without_exchange_sides;

pub(crate) const GRANTOR: &str = "bureau:hefei";
pub(crate) const GRANTEE: &str = "bureau:bozhou";

/// Hefei's grant to Bozhou.
pub(crate) struct Quota {
    pub(crate) scene: Scene,
    pub(crate) grant: LeafIndex,
}

impl Quota {
    pub(crate) fn new(rules: u8, quota_rows: u64, processor: &str) -> Self {
        let mut scene = Scene::of(Founding { rules: RulesVersion(rules), ..founding(Suite::Blake3) });
        scene.append(HEFEI, v1::CataloguePublished { provider: GRANTOR.to_owned(), ..published(DATA_SET) });
        let [grantor, grantee, processor] = [GRANTOR, GRANTEE, processor].map(str::to_owned);
        let terms =
            v1::AuthorisationGranted { grantor, grantee, processor, quota_rows, ..grant(&[DATA_SET], 0, 0) };
        Self { grant: scene.append(HEFEI, terms), scene }
    }

    pub(crate) fn access(&self, side: Side, id: &str, rows: u64) -> v1::AccessExecuted {
        let [provider, consumer] = [GRANTOR, GRANTEE].map(str::to_owned);
        v1::AccessExecuted { side: side.into(), provider, consumer, rows, ..access(id, Some(self.grant)) }
    }

    pub(crate) fn delivery(&self, id: &str, rows: u64) -> v1::DataDelivered {
        let [exchange, provider, consumer, data_set] = [id, GRANTOR, GRANTEE, DATA_SET].map(str::to_owned);
        v1::DataDelivered {
            exchange,
            provider,
            consumer,
            data_set,
            rows,
            authorisation: at(self.grant),
            ..Default::default()
        }
    }

    /// The record's leaf and flags.
    pub(crate) fn add(&mut self, bureau: u32, body: impl Into<BodyOf>) -> (LeafIndex, String) {
        let Outcome::Appended { leaf, verdict, .. } = self.scene.outcome(bureau, body) else { panic!() };
        (leaf, verdict.to_string())
    }

    pub(crate) fn correct(&mut self, bureau: u32, target: LeafIndex, field: &str, value: &str) -> LeafIndex {
        let (field, value) = (field.to_owned(), value.to_owned());
        self.add(
            bureau,
            Body::Corrected(v1::Corrected { target: at(target), field, value, reason: String::new() }),
        )
        .0
    }

    pub(crate) fn amend(&mut self, quota_rows: u64, effective_ms: u64) {
        let [grantor, grantee] = [GRANTOR, GRANTEE].map(str::to_owned);
        let terms =
            Some(v1::AuthorisationGranted { grantor, grantee, quota_rows, ..grant(&[DATA_SET], 0, 0) });
        let authorisation = at(self.grant);
        self.scene.append(
            HEFEI,
            v1::AuthorisationAmended { authorisation, effective_ms, terms, reason: String::new() },
        );
    }

    pub(crate) fn flood(&mut self, bureau: u32, side: Side, count: u64) {
        let report =
            |at| self.scene.record(bureau, self.access(side, &format!("f{at}-{}", self.scene.log_index), 2));
        let records: Vec<_> = (0..count).map(report).collect();
        records.chunks(1_000).for_each(|chunk| drop(self.scene.submit(bureau, chunk)));
    }

    /// The provider's and the consumer's counter.
    pub(crate) fn used(&self) -> [u64; 2] {
        let used = self.scene.ledger.view().read(|state| state.rows_used(self.grant)).unwrap();
        [used.by_provider, used.by_consumer]
    }

    /// What the provider's gateway is told.
    pub(crate) fn check(&self, rows: u64) -> String {
        let record = self.scene.record(HEFEI, self.access(Side::Provider, "next", rows));
        let (body, now) = (record.body.as_ref().unwrap(), UnixMillis(self.scene.now));
        let view = self.scene.ledger.view();
        view.read(|state| check_access(state, &record, body, BureauNumber(HEFEI), now))
            .unwrap()
            .unwrap()
            .verdict
            .to_string()
    }

    pub(crate) fn adopt_version(&mut self, rules: u32) {
        self.scene.now += 1_000;
        for bureau in [HEFEI, BOZHOU, WUHU] {
            let known =
                v1::MemberCapabilities { node_id: bureau.into(), rules_max: rules, build: String::new() };
            self.scene.append(bureau, known);
        }
        self.scene.agree(v1::RuleSetAdopted { rules });
        self.scene.now += 1_000;
        self.restart();
    }

    pub(crate) fn forget_window(&mut self) {
        let dump = without_exchange_sides(&self.scene.dump());
        self.scene.ledger = restored_from(&self.scene.founding, &dump).unwrap();
        self.scene.replay = None;
    }

    pub(crate) fn restart(&mut self) {
        self.scene.ledger = restored_from(&self.scene.founding, &self.scene.dump()).unwrap();
    }
}

#[test]
fn an_access_and_its_delivery_count_once_with_the_larger_rows() {
    for (rules, used, flags) in [(3, 120, "A09"), (4, 60, "")] {
        let mut quota = Quota::new(rules, 100, "");
        quota.add(HEFEI, quota.access(Side::Provider, "a", 60));
        quota.restart();
        assert_eq!((quota.add(HEFEI, quota.delivery("a", 60)).1.as_str(), quota.used()), (flags, [used, 0]));
    }
    let mut quota = Quota::new(4, 100, "");
    let (delivered, _) = quota.add(HEFEI, quota.delivery("a", 30));
    quota.add(HEFEI, quota.access(Side::Provider, "a", 50));
    quota.add(HEFEI, quota.access(Side::Provider, "b", 40));
    assert_eq!(quota.used(), [90, 0]);
    assert_eq!(
        quota.add(HEFEI, quota.access(Side::Provider, "a", 20)).1,
        "A09 S03",
        "a reused ID hides no rows"
    );
    assert_eq!(quota.add(HEFEI, quota.delivery("b", 40)).1, "", "these rows were within the quota");
    quota.correct(HEFEI, delivered, "data_delivered.rows", "75");
    assert_eq!(quota.used(), [115, 0]);
}

#[test]
fn only_its_submitter_s_correction_of_rows_to_a_number_adjusts_a_counter() {
    let mut quota = Quota::new(4, 100, "");
    let (mistyped, flags) = quota.add(BOZHOU, quota.access(Side::Consumer, "a", 400));
    assert_eq!(flags, "A09");
    for (bureau, field, value) in [
        (HEFEI, "rows", "4"),
        (BOZHOU, "subjects", "4"),
        (BOZHOU, "data_delivered.rows", "4"),
        (BOZHOU, "rows", "four"),
        (BOZHOU, "rows", "-4"),
        (BOZHOU, "rows", ""),
    ] {
        quota.correct(bureau, mistyped, field, value);
        assert_eq!(quota.used(), [0, 400], "{field} {value}");
    }
    quota.restart();
    quota.correct(BOZHOU, mistyped, "rows", "4");
    assert_eq!(
        (quota.add(BOZHOU, quota.access(Side::Consumer, "b", 6)).1.as_str(), quota.used()),
        ("", [0, 10])
    );
    quota.correct(BOZHOU, mistyped, "access_executed.rows", "94");
    assert_eq!(quota.add(BOZHOU, quota.access(Side::Consumer, "c", 1)).1, "A09");
}

#[test]
fn a_grantor_that_names_itself_processor_uses_none_of_the_grantee_s_rows() {
    for (rules, flags) in [(3, "A09"), (4, "")] {
        let mut quota = Quota::new(rules, 100, GRANTOR);
        quota.add(
            HEFEI,
            v1::AccessExecuted { consumer: GRANTOR.to_owned(), ..quota.access(Side::Consumer, "a", 99) },
        );
        assert_eq!(quota.add(BOZHOU, quota.access(Side::Consumer, "b", 2)).1, flags);
    }
}

#[test]
fn a_retry_a_delivery_and_a_correction_find_their_report_after_many_others() {
    const OTHERS: u64 = 17_000;
    let mut quota = Quota::new(4, 2 * OTHERS + 400, "");
    let served = quota.access(Side::Provider, "a", 400);
    quota.add(HEFEI, served.clone());
    quota.flood(HEFEI, Side::Provider, OTHERS);
    quota.forget_window();
    let (retry, flags) = quota.add(HEFEI, served);
    assert_eq!([flags, quota.add(HEFEI, quota.delivery("a", 4)).1], ["S04", ""]);
    quota.correct(HEFEI, retry, "rows", "4");
    assert_eq!(quota.add(HEFEI, quota.access(Side::Provider, "b", 396)).1, "");
    assert_eq!(quota.add(HEFEI, quota.access(Side::Provider, "c", 1)).1, "A09");
}

#[test]
fn the_late_retry_of_a_use_of_a_withdrawn_data_set_is_a_repetition() {
    let mut quota = Quota::new(4, 0, "");
    let withdrawn = v1::CatalogueWithdrawn { data_set: DATA_SET.to_owned(), ..Default::default() };
    quota.add(HEFEI, Body::CatalogueWithdrawn(withdrawn));
    quota.scene.now += 1_000;
    for flags in ["A10", "A10 S04"] {
        assert_eq!(quota.add(BOZHOU, quota.access(Side::Consumer, "a", 1)).1, flags);
        quota.forget_window();
    }
}

#[test]
fn covered_reports_without_a_quota_do_not_grow_the_stored_state() {
    let mut quota = Quota::new(4, 0, "");
    let [first, later] = [1, 100].map(|count| {
        quota.flood(BOZHOU, Side::Consumer, count);
        quota.restart();
        quota.scene.ledger.view().unspilled_bytes()
    });
    assert_eq!((later, quota.used()), (first, [0, 202]));
}

#[test]
fn a_retry_is_a_repetition_after_other_bureaus_have_filled_the_shared_window() {
    for (rules, flags, used) in [(3, ["A09", "A01"], [120, 120]), (4, ["S04", "A01 S04"], [60, 6])] {
        let mut quota = Quota::new(rules, 100, "");
        let covered = quota.access(Side::Consumer, "a", 60);
        let misuse = v1::AccessExecuted { authorisation: None, ..quota.access(Side::Consumer, "b", 0) };
        let records = [covered, misuse].map(|it| quota.scene.record(BOZHOU, it));
        quota.scene.submit(BOZHOU, &records);
        quota.forget_window();
        let retries = records.map(|record| match quota.scene.submit(BOZHOU, &[record]).remove(0) {
            Outcome::Appended { leaf, verdict, .. } => (leaf, verdict.to_string()),
            other => panic!("{other:?}"),
        });
        assert_eq!(([&*retries[0].1, &*retries[1].1], quota.used()[1]), (flags, used[0]));
        quota.correct(BOZHOU, retries[0].0, "rows", "6");
        assert_eq!(quota.used()[1], used[1]);
    }
}

#[test]
fn a_counter_follows_corrections_of_retries_of_corrections_and_of_citations() {
    let mut quota = Quota::new(4, 1_000, "");
    let [first, retry] = [0; 2].map(|_| quota.add(BOZHOU, quota.access(Side::Consumer, "a", 400)).0);
    let mistyped = quota.correct(BOZHOU, retry, "rows", "forty");
    quota.restart();
    let again = quota.correct(BOZHOU, mistyped, "value", "40");
    assert_eq!(quota.used(), [0, 40]);
    quota.correct(BOZHOU, again, "value", "4");
    quota.correct(BOZHOU, retry, "value", "5");
    assert_eq!(quota.used(), [0, 4]);
    quota.correct(BOZHOU, first, "authorisation", "99");
    quota.correct(BOZHOU, first, "rows", "6");
    assert_eq!(quota.used(), [0, 0]);
    quota.correct(BOZHOU, first, "authorisation", &quota.grant.to_string());
    assert_eq!(quota.used(), [0, 6]);
}

#[test]
fn from_version_6_a_citation_that_is_added_by_a_correction_takes_rows() {
    for (rules, used, flags) in [(5, 0, ""), (6, 70, "A09")] {
        let mut quota = Quota::new(rules, 100, "");
        let uncited = v1::AccessExecuted { authorisation: None, ..quota.access(Side::Provider, "a", 7) };
        let [first, retry] = [0; 2].map(|_| quota.add(HEFEI, uncited.clone()).0);

        quota.correct(HEFEI, first, "rows", "70");
        quota.correct(BOZHOU, first, "authorisation", &quota.grant.to_string());
        assert_eq!(quota.used(), [0, 0]);

        quota.restart();
        for target in [retry, first] {
            quota.correct(HEFEI, target, "authorisation", &quota.grant.to_string());
            assert_eq!(quota.used(), [used, 0]);
        }
        assert_eq!(quota.check(31), flags);
        assert_eq!(quota.add(HEFEI, quota.access(Side::Provider, "b", 31)).1, flags);

        quota.correct(HEFEI, first, "authorisation", "");
        assert_eq!(quota.used(), [31, 0]);
    }
}

#[test]
fn a_corrected_citation_moves_the_rows_from_one_quota_to_another() {
    let mut quota = Quota::new(6, 100, "");
    let [grantor, grantee] = [GRANTOR, GRANTEE].map(str::to_owned);
    let terms = v1::AuthorisationGranted { grantor, grantee, quota_rows: 50, ..grant(&[DATA_SET], 0, 0) };
    let grants = [quota.grant, quota.scene.append(HEFEI, terms.clone())];
    let (report, _) = quota.add(BOZHOU, quota.access(Side::Consumer, "a", 40));
    let later = quota.scene.append(HEFEI, v1::AuthorisationGranted { quota_rows: 60, ..terms });

    for (cited, expected) in [(grants[1], [0, 40, 0]), (later, [0, 0, 0]), (grants[0], [40, 0, 0])] {
        quota.correct(BOZHOU, report, "authorisation", &cited.to_string());

        let used = [grants[0], grants[1], later].map(|grant| {
            quota.grant = grant;
            quota.used()[1]
        });
        assert_eq!(used, expected);
    }
}

#[test]
fn a_corrected_citation_takes_no_rows_where_the_report_would_have_taken_none() {
    let mut quota = Quota::new(6, 100, "");
    let uncited = |side, id| v1::AccessExecuted { authorisation: None, ..quota.access(side, id, 5) };
    let reports = [
        (BOZHOU, v1::AccessExecuted { provider: GRANTEE.to_owned(), ..uncited(Side::Consumer, "onward") }),
        (
            BOZHOU,
            v1::AccessExecuted { outcome: v1::Outcome::Failed.into(), ..uncited(Side::Consumer, "failed") },
        ),
        (WUHU, uncited(Side::Provider, "stranger")),
    ];

    for (bureau, report) in reports {
        let (leaf, _) = quota.add(bureau, report);
        quota.correct(bureau, leaf, "authorisation", &quota.grant.to_string());
    }
    assert_eq!(quota.used(), [0, 0]);
}

#[test]
fn a_side_that_is_corrected_to_the_submitter_s_own_takes_rows() {
    let mut quota = Quota::new(6, 100, "");
    let (leaf, _) = quota.add(BOZHOU, quota.access(Side::Provider, "a", 70));
    assert_eq!(quota.used(), [0, 0]);

    quota.correct(BOZHOU, leaf, "side", "SIDE_CONSUMER");
    assert_eq!(quota.used(), [0, 70]);
}

#[test]
fn from_version_6_a_stranger_s_report_does_not_show_how_many_rows_are_left() {
    for (rules, flags) in [(5, "A09"), (6, "")] {
        let mut quota = Quota::new(rules, 10, "");
        quota.add(HEFEI, quota.access(Side::Provider, "a", 3));

        assert_eq!(quota.add(WUHU, quota.access(Side::Provider, "b", 7)).1, "");
        assert_eq!(quota.add(WUHU, quota.access(Side::Provider, "c", 8)).1, flags);
    }
}

#[test]
fn a_time_that_is_corrected_into_a_quota_takes_rows() {
    let mut quota = Quota::new(6, 0, "");
    let before = UnixMillis(quota.scene.now);
    quota.scene.now += 60_000;
    quota.amend(100, quota.scene.now);
    quota.scene.now += 60_000;

    let record = quota.scene.record(HEFEI, quota.access(Side::Provider, "a", 70));
    let backdated = v1::Record { occurred_at: Some(v1::Time::at(before)), ..record };
    let Outcome::Appended { leaf, .. } = quota.scene.submit(HEFEI, &[backdated]).remove(0) else { panic!() };
    assert_eq!(quota.check(31), "");

    quota.correct(HEFEI, leaf, "occurred_at", "2099-01-01T08:00:00+08:00");
    assert_eq!(quota.check(31), "A09");
}

#[test]
fn a_report_of_one_row_counts_once_with_its_delivery_and_follows_a_correction() {
    let mut quota = Quota::new(4, 100, "");
    quota.add(HEFEI, quota.access(Side::Provider, "a", 1));
    let (single, _) = quota.add(BOZHOU, quota.access(Side::Consumer, "a", 1));
    quota.restart();
    assert_eq!(quota.add(HEFEI, quota.delivery("a", 100)).1, "");
    quota.correct(BOZHOU, single, "rows", "100");
    assert_eq!(quota.used(), [100, 100]);
    assert_eq!(quota.add(BOZHOU, quota.access(Side::Consumer, "b", 99)).1, "A09");
}

#[test]
fn a_late_report_may_use_a_quota_that_has_been_raised_since() {
    for (rules, raised, rows, flags) in
        [(3, 100, 8, "A09"), (4, 100, 8, ""), (4, 0, 8, ""), (4, 100, 9, "A09")]
    {
        let mut quota = Quota::new(rules, 20, "");
        let late = quota.scene.record(BOZHOU, quota.access(Side::Consumer, "a", rows));
        quota.scene.now += 1_000;
        quota.amend(raised, quota.scene.now);
        assert_eq!(quota.add(BOZHOU, quota.access(Side::Consumer, "b", 92)).1, "");
        let Outcome::Appended { verdict, .. } = quota.scene.submit(BOZHOU, &[late]).remove(0) else {
            panic!()
        };
        assert_eq!(verdict.to_string(), flags, "version {rules}, {rows} rows, raised to {raised}");
    }
}

#[test]
fn neither_a_future_quota_nor_a_replaced_one_covers_a_use() {
    for (first, second, delay_ms) in [(20, 100, 60_000), (100, 20, 0)] {
        let mut quota = Quota::new(4, first, "");
        quota.amend(second, quota.scene.now + delay_ms);
        quota.scene.now += 1_000;
        assert_eq!(quota.add(BOZHOU, quota.access(Side::Consumer, "a", 21)).1, "A09");
    }
}

#[test]
fn a_failed_call_takes_no_rows_and_the_retry_of_its_success_is_a_repetition() {
    for (rules, flags, used) in [(3, ["A09 S03", "A09 S03"], 15), (4, ["S03", "S04"], 5)] {
        let mut quota = Quota::new(rules, 5, "");
        let served = quota.access(Side::Consumer, "a", 5);
        quota.add(BOZHOU, v1::AccessExecuted { outcome: v1::Outcome::Failed.into(), ..served.clone() });
        let (_, first) = quota.add(BOZHOU, served.clone());
        quota.restart();
        let (retry, second) = quota.add(BOZHOU, served);
        assert_eq!(([&*first, &*second], quota.used()), (flags, [0, used]));
        quota.correct(BOZHOU, retry, "rows", "2");
        assert_eq!(quota.used(), [0, if rules == 4 { 2 } else { used }]);
    }
}

#[test]
fn a_counter_follows_outcomes_and_ids() {
    let mut quota = Quota::new(4, 1_000, "");
    quota.add(HEFEI, quota.delivery("a", 60));
    let (access, _) = quota.add(HEFEI, quota.access(Side::Provider, "mistyped", 500));
    for (field, value, used) in [
        ("rows", "70", 130),
        ("outcome", "failed", 60),
        ("outcome", "OUTCOME_SUCCEEDED", 130),
        ("exchange", "a", 70),
        ("rows", "5", 60),
    ] {
        quota.correct(HEFEI, access, field, value);
        quota.restart();
        assert_eq!(quota.used(), [used, 0], "{field} is {value}");
    }
}

#[test]
fn uses_before_the_first_quota_leave_all_of_it_whenever_they_are_reported() {
    // An amendment that is dated back, one that applies at once, and a scheduled one.
    for (back_ms, ahead_ms) in [(1_000, 0), (0, 0), (0, 500)] {
        let mut quota = Quota::new(4, 0, "");
        let (early, _) = quota.add(HEFEI, quota.access(Side::Provider, "a", 50));
        let late = ["a", "b"].map(|id| quota.scene.record(HEFEI, quota.access(Side::Provider, id, 50)));
        quota.scene.now += 1_000;
        quota.amend(10, quota.scene.now - back_ms + ahead_ms);
        if ahead_ms > 0 {
            assert_eq!(quota.add(HEFEI, quota.access(Side::Provider, "meanwhile", 50)).1, "");
        }
        quota.scene.now += 1_000;
        quota.forget_window();
        quota.scene.submit(HEFEI, &late);
        assert_eq!(quota.add(HEFEI, quota.access(Side::Provider, "c", 10)).1, "");
        quota.correct(HEFEI, early, "rows", "5");
        quota.amend(11, quota.scene.now);
        assert_eq!(quota.used(), [10, 0], "only the first quota starts a new count");
        assert_eq!(quota.add(HEFEI, quota.access(Side::Provider, "d", 2)).1, "A09");
    }
}

#[test]
fn rows_that_version_3_overcounted_flag_nobody_after_the_upgrade() {
    let mut quota = Quota::new(3, 100, "");
    let mistyped = quota.access(Side::Provider, "a", 400);
    let retry = quota.scene.record(HEFEI, mistyped.clone());
    let (leaf, _) = quota.add(HEFEI, mistyped);
    quota.correct(HEFEI, leaf, "rows", "4");
    quota.add(HEFEI, quota.delivery("a", 4));
    quota.adopt_version(4);
    quota.forget_window();
    let Outcome::Appended { verdict, .. } = quota.scene.submit(HEFEI, &[retry]).remove(0) else { panic!() };
    assert_eq!(verdict.to_string(), "");
    assert_eq!(quota.add(HEFEI, quota.access(Side::Provider, "b", 96)).1, "");
    assert_eq!(quota.add(HEFEI, quota.access(Side::Provider, "c", 5)).1, "A09");
}

#[test]
fn an_upgrade_reopens_no_quota_at_the_gateways() {
    let mut quota = Quota::new(3, 100, "");
    quota.add(HEFEI, quota.access(Side::Provider, "a", 60));
    let late = quota.scene.record(HEFEI, quota.access(Side::Provider, "b", 10));
    quota.adopt_version(4);
    quota.scene.submit(HEFEI, &[late]);
    quota.add(HEFEI, quota.access(Side::Provider, "c", 20));
    assert_eq!(quota.used(), [90, 0]);
    assert_eq!([10, 11].map(|rows| quota.check(rows)), ["", "A09"]);
    quota.amend(101, quota.scene.now);
    assert_eq!(quota.check(11), "");
}

#[test]
fn from_version_6_a_served_report_counts_at_least_one_row() {
    for (rules, last, used) in [(RulesVersion::NEWEST.0, "A09", 3), (5, "", 0)] {
        let mut quota = Quota::new(rules, 2, "");
        assert_eq!(quota.add(HEFEI, quota.access(Side::Provider, "a", 0)).1, "");
        assert_eq!(quota.add(HEFEI, quota.delivery("b", 0)).1, "");

        assert_eq!(quota.check(0), last, "version {rules}");
        assert_eq!(quota.add(HEFEI, quota.access(Side::Provider, "c", 0)).1, last, "version {rules}");
        assert_eq!(quota.used(), [used, 0]);
    }
}

#[test]
fn unstated_rows_count_once_for_an_exchange_and_only_if_it_was_served() {
    let mut quota = Quota::new(RulesVersion::NEWEST.0, 1, "");
    let served = quota.access(Side::Provider, "a", 0);
    let failed =
        v1::AccessExecuted { outcome: v1::Outcome::Failed.into(), ..quota.access(Side::Provider, "b", 0) };

    quota.add(HEFEI, served.clone());
    quota.forget_window();
    assert_eq!(quota.add(HEFEI, served).1, "S04");
    assert_eq!(quota.add(HEFEI, quota.delivery("a", 0)).1, "");
    assert_eq!(quota.add(BOZHOU, quota.access(Side::Consumer, "a", 0)).1, "");
    let (failed, flags) = quota.add(HEFEI, failed);
    assert_eq!((flags.as_str(), quota.used()), ("", [1, 1]));

    quota.correct(HEFEI, failed, "outcome", "succeeded");
    assert_eq!(quota.used(), [2, 1]);
}

#[test]
fn from_version_6_a_correction_to_no_rows_leaves_one_for_the_exchange() {
    for (rules, left) in [(RulesVersion::NEWEST.0, 1), (5, 0)] {
        let mut quota = Quota::new(rules, 100, "");
        let (first, _) = quota.add(HEFEI, quota.access(Side::Provider, "a", 5));
        let (repeat, _) = quota.add(HEFEI, quota.access(Side::Provider, "a", 6));

        quota.correct(HEFEI, repeat, "rows", "0");
        assert_eq!(quota.used(), [5, 0], "a repeat can be taken off wholly");
        quota.correct(HEFEI, first, "rows", "0");
        assert_eq!(quota.used(), [left, 0], "version {rules}");
        quota.correct(HEFEI, repeat, "exchange", "b");
        assert_eq!(quota.used(), [2 * left, 0], "version {rules}");
    }
}

#[test]
fn a_wild_number_of_rows_and_its_correction_leave_the_other_rows_counted() {
    for (rules, used) in [(5, 3), (6, 93)] {
        let mut quota = Quota::new(rules, 100, "");
        quota.add(BOZHOU, quota.access(Side::Consumer, "a", 90));
        let (wild, flags) = quota.add(BOZHOU, quota.access(Side::Consumer, "b", u64::MAX));
        assert_eq!(flags, "A09");

        for rows in ["4", &u64::MAX.to_string(), "3"] {
            quota.correct(BOZHOU, wild, "rows", rows);
        }
        assert_eq!(quota.used(), [0, used], "rules {rules}");
    }
}

#[test]
fn a_counter_that_has_overflowed_stays_full() {
    let mut quota = Quota::new(6, 100, "");
    let wild = |at| quota.scene.record(BOZHOU, quota.access(Side::Consumer, &format!("w{at}"), u64::MAX));
    let records = Vec::from_iter((0..4_096).map(wild));
    records.chunks(1_024).for_each(|chunk| drop(quota.scene.submit(BOZHOU, chunk)));

    let (last, _) = quota.add(BOZHOU, quota.access(Side::Consumer, "a", 90));
    quota.correct(BOZHOU, last, "rows", "1");
    assert_eq!(quota.used(), [0, u64::MAX]);
}

#[test]
fn the_counter_reads_corrections_and_their_corrections_as_a_reader_does() {
    // The access is small under the second quota.
    for quota_rows in [100, 1 << 30] {
        let mut quota = Quota::new(6, quota_rows, "");
        let (report, _) = quota.add(BOZHOU, quota.access(Side::Consumer, "a", 90));
        let grant = quota.grant.to_string();

        for (field, away, back) in [("outcome", "failed", "\u{17f}ucceeded"), ("authorisation", "", &grant)] {
            let correction = quota.correct(BOZHOU, report, field, away);
            assert_eq!(quota.used(), [0, 0], "{field}");

            quota.restart();
            quota.correct(BOZHOU, correction, "value", back);
            assert_eq!(quota.used(), [0, 90], "{field}");
        }

        let unrelated = quota.correct(BOZHOU, report, "matter", "1");
        quota.correct(BOZHOU, unrelated, "value", "2");
        assert_eq!(quota.used(), [0, 90]);

        quota.correct(BOZHOU, unrelated, "rows", "\u{3000}+80");
        assert_eq!(quota.used(), [0, 80]);
    }
}
