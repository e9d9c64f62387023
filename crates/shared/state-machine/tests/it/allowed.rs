//! Rules version 6 appends a record on condition that a check allows it.

use muniment_core::v1::record::Body;
use muniment_core::v1::{self, Record, Side, Time};
use muniment_core::{Condition, UnixMillis};

use crate::fixture::*;
use crate::quotas::{GRANTEE, GRANTOR, Quota};

const APPENDED: &str = "leaf";
const NOT_ALLOWED: &str = "CONDITION_FAILED";
const LICENCE: &str = "licence:F-17";

/// The outcomes of one conditional submission, without the fields of refusals.
fn submit(scene: &mut Scene, records: &[Record]) -> Vec<String> {
    let id = scene.id().with_condition(Condition::Allowed);

    let outcomes = scene.submit_as(records[0].submitter, id, records);
    outcomes.iter().map(|outcome| describe(outcome).split(' ').next().unwrap().to_owned()).collect()
}

fn planned(quota: &Quota, bureau: u32, exchange: &str, rows: u64) -> Record {
    quota.scene.record(bureau, quota.access(Side::Provider, exchange, rows))
}

#[test]
fn a_quota_is_filled_exactly_and_a_correction_frees_its_rows() {
    // The accesses are small under the second quota.
    for (quota_rows, taken) in [(3, 0), (40_000, 39_997)] {
        let mut quota = Quota::new(6, quota_rows + 1, "");
        let (first, _) = quota.add(HEFEI, quota.access(Side::Provider, "first", 1));
        if taken > 0 {
            quota.add(HEFEI, quota.access(Side::Provider, "large", taken));
        }

        let records = ["a", "b", "c", "d"].map(|exchange| planned(&quota, HEFEI, exchange, 1));
        assert_eq!(submit(&mut quota.scene, &records), [APPENDED, APPENDED, APPENDED, NOT_ALLOWED]);

        quota.correct(HEFEI, first, "outcome", "OUTCOME_FAILED");
        let records = ["d", "e"].map(|exchange| planned(&quota, HEFEI, exchange, 0));
        assert_eq!(submit(&mut quota.scene, &records), [APPENDED, NOT_ALLOWED]);
        assert_eq!(quota.used(), [quota_rows + 1, 0]);
    }
}

#[test]
fn an_earlier_claimed_time_does_not_escape_a_revocation_and_a_retry_keeps_its_leaf() {
    let mut quota = Quota::new(6, 100, "");
    let served = [planned(&quota, HEFEI, "a", 1)];
    let late = [planned(&quota, HEFEI, "b", 1)];
    let id = quota.scene.id().with_condition(Condition::Allowed);
    quota.scene.submit_as(HEFEI, id, &served);

    quota.scene.now += 1_000;
    let effective_ms = quota.scene.now;
    let revocation =
        v1::AuthorisationRevoked { authorisation: at(quota.grant), effective_ms, ..Default::default() };
    quota.scene.append(HEFEI, revocation);

    assert_eq!(submit(&mut quota.scene, &late), [NOT_ALLOWED]);
    assert!(describe(&quota.scene.submit_as(HEFEI, id, &served)[0]).starts_with("duplicate"));
}

#[test]
fn a_record_is_refused_at_a_wrong_claimed_time_without_a_citation_and_as_a_repetition() {
    let mut quota = Quota::new(6, 100, "");
    let valid = planned(&quota, HEFEI, "a", 1);
    let ahead = Record { occurred_at: Some(Time::at(UnixMillis(quota.scene.now + DAY))), ..valid.clone() };
    let uncited = v1::AccessExecuted { authorisation: None, ..quota.access(Side::Provider, "a", 1) };
    let uncited = quota.scene.record(HEFEI, uncited);

    let outcomes = submit(&mut quota.scene, &[ahead, uncited, valid.clone(), valid]);
    assert_eq!(outcomes, [NOT_ALLOWED, NOT_ALLOWED, APPENDED, NOT_ALLOWED]);
    assert_eq!(quota.used(), [1, 0]);
}

#[test]
fn a_stranger_learns_nothing_and_other_kinds_and_older_rules_take_no_condition() {
    let mut quota = Quota::new(6, 100, "");
    let probes = [planned(&quota, WUHU, "a", 1), planned(&quota, WUHU, "b", 101)];
    assert_eq!(submit(&mut quota.scene, &probes), ["NOT_PERMITTED"; 2]);

    let delivery = quota.scene.record(HEFEI, quota.delivery("a", 1));
    assert_eq!(submit(&mut quota.scene, &[delivery]), ["INVALID_REQUEST"]);

    let mut older = Quota::new(5, 100, "");
    let record = planned(&older, HEFEI, "a", 1);
    assert_eq!(submit(&mut older.scene, &[record]), ["REQUEST_ID_REQUIRED"]);
}

#[test]
fn under_a_quota_only_a_side_that_counts_is_allowed() {
    for (quota_rows, expected) in [(100, "NOT_PERMITTED"), (0, APPENDED)] {
        let mut quota = Quota::new(6, quota_rows, "");

        let for_another = planned(&quota, BOZHOU, "a", 1);
        assert_eq!(submit(&mut quota.scene, &[for_another]), [expected]);

        let own = planned(&quota, HEFEI, "a", 1);
        let historic = Record { historic: true, ..own.clone() };
        assert_eq!(submit(&mut quota.scene, &[historic, own]), ["INVALID_REQUEST", APPENDED]);
    }
}

#[test]
fn a_consumer_cannot_record_a_call_that_it_has_yet_to_make() {
    let mut quota = Quota::new(6, 100, "");
    let record = quota.scene.record(BOZHOU, quota.access(Side::Consumer, "a", 1));

    assert_eq!(submit(&mut quota.scene, &[record]), ["INVALID_REQUEST"]);
}

#[test]
fn a_delayed_attempt_does_not_land_after_its_retry_was_refused() {
    let mut quota = Quota::new(6, 1, "");
    let (first, _) = quota.add(HEFEI, quota.access(Side::Provider, "first", 1));
    let records = [planned(&quota, HEFEI, "a", 1)];
    let id = quota.scene.id().with_condition(Condition::Allowed);
    let attempt = |quota: &mut Quota| describe(&quota.scene.submit_as(HEFEI, id, &records)[0]);
    assert!(attempt(&mut quota).starts_with(NOT_ALLOWED));

    quota.correct(HEFEI, first, "outcome", "OUTCOME_FAILED");

    assert!(attempt(&mut quota).starts_with(NOT_ALLOWED));
    assert_eq!(submit(&mut quota.scene, &records), [APPENDED], "a new ID is judged again");
}

#[test]
fn a_licence_must_be_valid_and_not_only_unflagged() {
    let mut scene = Quota::new(6, 100, "").scene;
    let used = |scene: &mut Scene, consent_digest: Vec<u8>| {
        let [licence, issuer, relying] = [LICENCE, GRANTOR, GRANTEE].map(str::to_owned);
        let mode = v1::LicenceUse::Shown.into();
        let used = v1::LicenceUsed { licence, issuer, relying, mode, consent_digest, ..Default::default() };

        let record = scene.record(BOZHOU, Body::LicenceUsed(used));
        submit(scene, &[record])
    };
    assert_eq!(used(&mut scene, vec![1; 32]), [NOT_ALLOWED], "it is unknown");

    let issue = v1::LicenceIssued {
        licence: LICENCE.to_owned(),
        issuer: GRANTOR.to_owned(),
        r#type: "food".to_owned(),
        holder_tag: vec![1; 32],
        digest: vec![1; 32],
        valid: Some(v1::Period { from_ms: START, to_ms: START + DAY }),
        consent_required: true,
    };
    scene.append(HEFEI, Body::LicenceIssued(issue));
    assert_eq!(used(&mut scene, Vec::new()), [NOT_ALLOWED], "it needs consent");
    assert_eq!(used(&mut scene, vec![1; 32]), [APPENDED]);

    scene.now = START + DAY;
    assert_eq!(used(&mut scene, vec![1; 32]), [NOT_ALLOWED], "it has expired");
}
