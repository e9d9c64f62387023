//! Rules version 6 lets a majority adopt a floor, below which reports expire.

use muniment_core::retention::{AGE_MIN_MS, NOTICE_MS, proposal};
use muniment_core::v1::Side;
use muniment_core::v1::record::Body;
use muniment_core::{RulesVersion, UnixMillis};

use crate::fixture::*;
use crate::quotas::Quota;

const YEAR: u64 = 366 * DAY;

/// The floor after the ledger's time has advanced.
fn floor_after(quota: &mut Quota, passed_ms: u64) -> u64 {
    quota.scene.now += passed_ms;
    quota.add(HEFEI, quota.access(Side::Provider, &format!("at-{}", quota.scene.now), 0));
    quota.scene.ledger.view().expired_before().0
}

fn next_proposal(quota: &Quota, before: u64) -> Body {
    proposal(UnixMillis(before), quota.scene.ledger.view().last_floor_decision())
}

fn adopt(quota: &mut Quota, before: u64) {
    let body = next_proposal(quota, before);
    quota.scene.agree(body);
}

fn is_vote_refused(quota: &mut Quota, bureau: u32, body: Body) -> bool {
    let record = quota.scene.record(bureau, body);
    let id = quota.scene.id();
    describe(&quota.scene.submit_as(bureau, id, &[record])[0]).starts_with("DECISION_REFUSED")
}

fn is_refused(quota: &mut Quota, before: u64) -> bool {
    let body = next_proposal(quota, before);
    is_vote_refused(quota, HEFEI, body)
}

fn four_years_old() -> Quota {
    let mut quota = Quota::new(6, 0, "");
    assert_eq!(floor_after(&mut quota, 4 * YEAR), 0);
    quota
}

#[test]
fn nothing_expires_by_a_minority_or_within_three_years_or_under_older_rules() {
    let mut quota = four_years_old();
    let newest = quota.scene.now - AGE_MIN_MS;
    assert!(is_refused(&mut quota, newest + 1));

    assert!(!is_refused(&mut quota, newest));
    assert_eq!(floor_after(&mut quota, YEAR), 0);

    assert!(is_refused(&mut Quota::new(RulesVersion::RETENTION.0 - 1, 0, ""), 1));
}

#[test]
fn a_floor_takes_effect_after_its_notice_and_neither_moves_nor_goes_back() {
    let mut quota = four_years_old();
    adopt(&mut quota, START);

    assert_eq!(floor_after(&mut quota, NOTICE_MS - 1), 0);
    assert_eq!(floor_after(&mut quota, 1), START);
    assert_eq!(floor_after(&mut quota, 10 * YEAR), START);
    assert!(is_refused(&mut quota, START - 1));
}

#[test]
fn the_floor_in_force_cancels_a_pending_one() {
    let mut quota = four_years_old();

    for in_force in [0, START] {
        adopt(&mut quota, START + DAY);
        assert_eq!(floor_after(&mut quota, NOTICE_MS - 1), in_force);

        adopt(&mut quota, in_force);
        assert_eq!(floor_after(&mut quota, 2 * NOTICE_MS), in_force);

        adopt(&mut quota, START);
        assert_eq!(floor_after(&mut quota, 2 * NOTICE_MS), START);
    }
}

#[test]
fn a_second_cancellation_is_not_taken_for_a_late_approval_of_the_first() {
    let mut quota = four_years_old();
    for before in [START, 0, START] {
        adopt(&mut quota, before);
    }

    let cancellation = next_proposal(&quota, 0);
    for bureau in [WUHU, HEFEI] {
        quota.scene.append(bureau, cancellation.clone());
    }
    assert_eq!(floor_after(&mut quota, 2 * NOTICE_MS), 0);
}

#[test]
fn a_vote_does_not_outlive_a_later_decision() {
    let mut quota = four_years_old();
    adopt(&mut quota, START);

    let outdated = next_proposal(&quota, 0);
    quota.scene.append(HEFEI, outdated.clone());
    adopt(&mut quota, START + DAY);
    assert!(is_vote_refused(&mut quota, WUHU, outdated));

    let alone = next_proposal(&quota, 0);
    quota.scene.append(WUHU, alone);
    assert_eq!(floor_after(&mut quota, 2 * NOTICE_MS), START + DAY);
}

#[test]
fn a_correction_of_an_expired_report_moves_no_counter() {
    // A small access, and one that the state stores.
    for rows in [5, 50_000] {
        let mut quota = Quota::new(6, 1_000_000, "");
        let (report, _) = quota.add(HEFEI, quota.access(Side::Provider, "old", rows));
        quota.scene.now += 4 * YEAR;
        adopt(&mut quota, START + DAY);

        quota.correct(HEFEI, report, "rows", "3");
        assert_eq!(quota.used(), [3, 0], "during the notice");

        quota.scene.now += NOTICE_MS;
        quota.correct(HEFEI, report, "rows", "1");
        assert_eq!(quota.used(), [3, 0]);
    }
}
