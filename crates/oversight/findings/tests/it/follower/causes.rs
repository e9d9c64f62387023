//! For each cause of change, a history that a follower gets wrong if it overlooks that cause.

use futures::executor::block_on;
use muniment_core::UnixMillis;
use muniment_findings::ALWAYS;
use muniment_findings_cache::Cause;
use serde_json::{Value, json};

use super::following::Following;
use crate::NOW;
use crate::model::Model;
use crate::periods::HOUR;
use crate::samples::*;
use crate::situations::granted;
use crate::traffic::Random;

/// Midnight, well before the day of the later records.
const EARLIER: u64 = NOW - 10 * DAY;
const COUNTY: &str = "org:county";

/// Follows `model`, and again after `change`.
fn check(cause: Cause, bureau: u32, mut model: Model, change: impl FnOnce(&mut Model) -> u64) {
    let mut followers = [None, Some(cause)].map(|ignored| Following::in_memory(bureau, ignored));
    followers.iter_mut().for_each(|following| _ = following.round(&model).unwrap());

    change(&mut model);
    let [heeding, overlooking] =
        followers.each_mut().map(|following| following.difference_after_round(&model, &mut Random(0)));

    assert_eq!(heeding, None);
    assert_eq!(followers[0].rebuilds, [""; 0]);
    assert!(overlooking.is_some(), "this history does not need {cause:?}");
}

/// A ledger in which Hefei alone has reported an access. Returns the grant and the report.
fn with_single(terms: Value, more: Value) -> (Model, u64, u64) {
    let (mut model, grant) = granted(terms);
    let report = model.add(HEFEI, &access("provider", "a", EARLIER, with(cites(grant), more)));
    (model, grant, report)
}

/// Bozhou's report of an access that Hefei may not read.
fn with_wuhu(at_ms: u64) -> Value {
    access("consumer", "b", at_ms, json!({"provider": DEPARTMENTS[2]}))
}

fn with_expired_licence() -> Model {
    let (mut model, grant) = granted(json!({}));
    model.add(
        HEFEI,
        &licence("licence_issued", NOW, HEALTH, json!({"valid": {"from_ms": 1, "to_ms": EARLIER - DAY}})),
    );
    model.add(BOZHOU, &licence("licence_used", EARLIER, HEALTH, cites(grant)));
    model
}

fn renew(model: &mut Model) -> u64 {
    let renewal = json!({"valid": {"from_ms": 1}, "digest": "A".repeat(43) + "="});
    model.add(HEFEI, &licence("licence_changed", NOW, HEALTH, renewal))
}

fn give_county_to_bozhou(model: &mut Model) -> u64 {
    model.adopt(&party_list(NOW, BOZHOU, 2, &[CLINIC, COUNTY]));
    0
}

#[test]
fn a_plain_exchange() {
    let (model, grant) = granted(json!({}));
    check(Cause::Counted, AUDITOR, model, |model| model.exchange("a", &cites(grant)));
}

#[test]
fn a_single_report() {
    let (model, grant) = granted(json!({}));
    check(Cause::Kept, AUDITOR, model, |model| {
        model.add(HEFEI, &access("provider", "a", EARLIER, cites(grant)))
    });
}

/// Hefei reports at midnight, and Bozhou just before. Both names had an owner then, or that would be a cause too.
fn check_across_midnight(cause: Cause, both: &Value, of_bozhou: Value) {
    let (mut model, grant) = granted(json!({}));
    let both = with(cites(grant), both.clone());
    let midnight = NOW + 2 * DAY;

    model.now += 5 * DAY;
    model.add(HEFEI, &access("provider", "a", midnight, both.clone()));

    let half = access("consumer", "a", midnight - 1, with(both, of_bozhou));
    check(cause, AUDITOR, model, |model| model.add(BOZHOU, &half));
}

#[test]
fn a_differing_half_before_midnight() {
    check_across_midnight(Cause::SameId, &json!({}), json!({"rows": 2}));
}

#[test]
fn a_half_with_another_id_before_midnight() {
    check_across_midnight(Cause::OtherId, &json!({"data_set": "xroad:service"}), json!({"exchange": "b"}));
}

#[test]
fn a_reply() {
    let (model, _, report) = with_single(json!({}), json!({}));
    check(Cause::Named, BOZHOU, model, |model| model.add(BOZHOU, &reply(NOW, "deny missing", report, &[])));
}

#[test]
fn a_closing_that_is_withheld() {
    let (mut model, _, report) = with_single(json!({}), json!({}));
    let cases = [0, 1].map(|_| model.add(AUDITOR, &case(NOW, BOZHOU, "missing", &[report])));

    let mut following = Following::in_memory(HEFEI, None);
    following.round(&model).unwrap();
    for (case, result) in cases.into_iter().zip(["upheld", "dismissed"]) {
        model.add(AUDITOR, &closing(NOW, case, result, &[]));
        assert_eq!(following.difference_after_round(&model, &mut Random(0)), None);
    }
}

#[test]
fn a_closing_that_decides_nothing() {
    let (mut model, _, report) = with_single(json!({}), json!({}));
    model.adopt(&roles(NOW, HEFEI, &["ROLE_SUPERVISOR"]));
    let opened = model.add(HEFEI, &case(NOW, BOZHOU, "missing", &[report]));

    let mut following = Following::in_memory(AUDITOR, None);
    following.round(&model).unwrap();
    model.add(HEFEI, &closing(NOW, opened, "upheld", &[]));
    assert_eq!(following.difference_after_round(&model, &mut Random(0)), None);

    let report = block_on(following.source(&model).effectiveness([ALWAYS, ALWAYS], 1)).unwrap().to_json();
    assert_eq!(report["after"]["figures"]["cases_upheld"], 0);
}

#[test]
fn a_reply_for_all() {
    let (mut model, grant, _) = with_single(json!({}), json!({}));
    let last = model.add(HEFEI, &access("provider", "b", EARLIER + 5 * DAY, cites(grant)));
    check(Cause::ReplyForAll, BOZHOU, model, |model| {
        model.add(BOZHOU, &reply(model.now + model.later, "deny-all missing", last, &[]))
    });
}

#[test]
fn a_corrected_grantee() {
    let (model, grant, _) = with_single(json!({"grantee": COUNTY}), json!({"consumer": "bureau:hefei"}));
    check(Cause::Grant, AUDITOR, model, |model| {
        model.add(HEFEI, &correction(NOW, grant, "grantee", "bureau:hefei"))
    });
}

#[test]
fn a_late_grant() {
    let (model, ..) = with_single(json!({}), json!({"purpose": "research"}));
    let late = record("authorisation_granted", NOW, terms(json!({"purposes": ["research"]})));
    check(Cause::Cover, BOZHOU, model, |model| model.add(HEFEI, &late));
}

#[test]
fn corrected_rows_of_an_earlier_day() {
    let (mut model, grant, report) = with_single(json!({"quota_rows": 10}), json!({"rows": 10}));
    model.add(HEFEI, &access("provider", "b", EARLIER + 5 * DAY, cites(grant)));
    check(Cause::Quota, BOZHOU, model, |model| model.add(HEFEI, &correction(NOW, report, "rows", 1)));
}

#[test]
fn a_renewal() {
    check(Cause::Licence, AUDITOR, with_expired_licence(), renew);
}

#[test]
fn a_renewal_that_is_withheld() {
    check(Cause::Check, BOZHOU, with_expired_licence(), renew);
}

#[test]
fn a_catalogue_change_before_a_corrected_time() {
    let (mut model, grant) = granted(json!({}));
    model.add(HEFEI, &published(NOW, "dataset:other", HEALTH));
    model.add(HEFEI, &record("catalogue_withdrawn", NOW, json!({"data_set": DATA_SET})));

    model.now += HOUR;
    let report = model.add(BOZHOU, &access("consumer", "a", model.now, cites(grant)));
    model.add(BOZHOU, &correction(NOW, report, "occurred_at", muniment_io::utc(UnixMillis(NOW + 5 * DAY))));

    let withdrawal = record("catalogue_withdrawn", NOW, json!({"data_set": "dataset:other"}));
    check(Cause::Catalogue, AUDITOR, model, |model| model.add(HEFEI, &withdrawal));
}

#[test]
fn a_report_for_a_name_without_an_owner() {
    let (model, ..) = with_single(json!({}), json!({"consumer": COUNTY}));
    let other = access("consumer", "b", EARLIER + DAY, json!({"consumer": COUNTY}));
    check(Cause::Reporter, AUDITOR, model, |model| model.add(WUHU, &other));
}

#[test]
fn a_withheld_span_that_reaches_a_single_report() {
    let (mut model, ..) = with_single(json!({}), json!({}));
    let far = model.add(BOZHOU, &with_wuhu(NOW));
    model.add(BOZHOU, &correction(NOW, far, "rows", 2));

    let mut long = with_wuhu(EARLIER - 9 * DAY);
    long["occurred_at"]["until_ms"] = json!(EARLIER);
    check(Cause::WithheldReport, HEFEI, model, |model| model.add(BOZHOU, &long));
}

#[test]
fn a_withheld_correction() {
    let (mut model, ..) = with_single(json!({}), json!({}));
    let near = model.add(BOZHOU, &with_wuhu(EARLIER));
    check(Cause::WithheldCorrection, HEFEI, model, |model| {
        model.add(BOZHOU, &correction(NOW, near, "rows", 2))
    });
}

#[test]
fn a_withheld_reply() {
    let (model, _, report) = with_single(json!({}), json!({}));
    let secret = confidential(reply(NOW, "deny missing", report, &[]));
    check(Cause::WithheldFollowUp, HEFEI, model, |model| model.add(BOZHOU, &secret));
}

#[test]
fn a_half_or_a_reply_that_falls_due() {
    let (mut model, _, report) = with_single(json!({}), json!({}));
    let set_clock = |later| move |model: &mut Model| std::mem::replace(&mut model.later, later);

    check(Cause::Clock, BOZHOU, model.clone(), set_clock(0));
    model.later = 0;
    check(Cause::Clock, BOZHOU, model.clone(), set_clock(2 * DAY));

    model.later = 2 * DAY;
    model.add(AUDITOR, &case(NOW, BOZHOU, "missing", &[report]));
    check(Cause::Clock, BOZHOU, model, set_clock(9 * DAY));
}

#[test]
fn a_name_that_gets_an_owner() {
    let (model, ..) = with_single(json!({}), json!({"consumer": COUNTY}));
    check(Cause::Governance, AUDITOR, model, give_county_to_bozhou);
}

#[test]
fn a_correction_that_becomes_readable() {
    let (mut model, grant) = granted(json!({}));
    model.add(BOZHOU, &access("consumer", "a", EARLIER, cites(grant)));
    model.add(HEFEI, &access("provider", "b", EARLIER, json!({"consumer": DEPARTMENTS[2]})));
    let for_county = model.add(HEFEI, &access("provider", "c", NOW, json!({"consumer": COUNTY})));
    model.add(HEFEI, &correction(NOW, for_county, "rows", 2));

    check(Cause::Revealed, BOZHOU, model, give_county_to_bozhou);
}
