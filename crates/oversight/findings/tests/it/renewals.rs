//! Findings about a licence with several terms, also for the relying bureau, which cannot read them.

use muniment_proto::v1::{CheckAccessResponse, LicenceStatus, ResponseHeader};
use serde_json::{Value, json};

use crate::NOW;
use crate::holders::{day, tag, use_at};
use crate::model::{Model, OnCheck};
use crate::samples::*;
use crate::situations::granted;

const COVERED: &str = "cleared covered_afterwards";

/// With `to_ms` 0, it has no end.
fn term(from_ms: u64, to_ms: u64, more: Value) -> Value {
    licence("licence_issued", NOW, HEALTH, with(json!({"valid": {"from_ms": from_ms, "to_ms": to_ms}}), more))
}

/// A licence from day 10 to day 20, and its use on day 30.
fn used_after_expiry() -> (Model, u64) {
    let (mut model, _) = granted(json!({}));
    model.add(HEFEI, &term(day(10), day(20), json!({})));

    let used = model.add(BOZHOU, &use_at(day(30)));
    (model, used)
}

#[track_caller]
fn assert_all_see(model: &Model, leaf: u64, state: &str) {
    assert_eq!([HEFEI, BOZHOU, AUDITOR].map(|reader| model.state(reader, leaf)), [state; 3]);
}

#[test]
fn a_late_term_clears_the_uses_of_its_time_for_good() {
    let (mut model, used) = used_after_expiry();
    let between_terms = model.add(BOZHOU, &use_at(day(22)));
    let renewal = model.add(HEFEI, &term(day(25), day(40), json!({})));

    for later in [
        term(day(25), day(40), json!({"holder_tag": tag(2)})),
        term(day(26), day(27), json!({})),
        licence("licence_revoked", NOW, HEALTH, json!({})),
    ] {
        model.add(HEFEI, &later);
        assert_all_see(&model, used, COVERED);
        assert_all_see(&model, between_terms, "open");
    }

    let in_inbox = model.finding(BOZHOU, used);
    assert_eq!([&in_inbox["awaits_reply"], &in_inbox["state_uncertain"]], [false; 2]);
    assert_eq!(in_inbox["late_paperwork"], Value::Null);
    assert_eq!(model.finding(AUDITOR, used)["late_paperwork"]["leaf"], renewal);
}

#[test]
fn a_new_term_does_not_excuse_the_time_of_a_revocation_before_it() {
    let (mut model, _) = granted(json!({}));
    model.add(HEFEI, &term(day(10), 0, json!({})));
    model.add(HEFEI, &term(day(20), 0, json!({})));
    model.add(HEFEI, &licence("licence_revoked", NOW, HEALTH, json!({})));

    model.now += 5 * DAY;
    let [revoked, reissued] = [1, 3].map(|days| model.add(BOZHOU, &use_at(NOW + days * DAY)));
    assert_all_see(&model, reissued, "open");

    model.add(HEFEI, &term(NOW + 2 * DAY, 0, json!({})));
    assert_all_see(&model, revoked, "open");
    assert_all_see(&model, reissued, COVERED);
}

#[test]
fn a_renewal_does_not_supply_a_consent() {
    let (mut model, _) = granted(json!({}));
    let with_consent = json!({"consent_required": true});
    model.add(HEFEI, &term(day(10), day(20), with_consent.clone()));
    let used = model.add(BOZHOU, &use_at(day(30)));

    model.add(HEFEI, &term(day(20), 0, with_consent));
    assert_all_see(&model, used, "open");
    assert_eq!(model.finding(BOZHOU, used)["flags"], json!(["L02"]));

    model.add(BOZHOU, &correction(NOW, used, "consent_digest", tag(9)));
    assert_all_see(&model, used, COVERED);
}

#[test]
fn a_corrected_time_is_checked_too() {
    let (mut model, used) = used_after_expiry();

    for (number, state) in [(15, "cleared corrected"), (21, "open")] {
        model.add(BOZHOU, &correction(NOW, used, "occurred_at", day(number)));
        assert_all_see(&model, used, state);
    }
}

#[test]
fn only_the_issuer_s_correction_clears_the_finding_and_it_does_so_for_all() {
    let (mut model, used) = used_after_expiry();
    let mistyped = model.add(HEFEI, &term(day(20), day(21), json!({})));

    model.add(BOZHOU, &correction(NOW, mistyped, "valid.to_ms", day(40)));
    let too_short = model.add(HEFEI, &correction(NOW, mistyped, "licence_issued.valid.to_ms", day(21) + 1));
    assert_all_see(&model, used, "open");

    model.add(HEFEI, &correction(NOW, too_short, "value", day(40)));
    assert_all_see(&model, used, COVERED);
}

#[test]
fn a_bureau_that_has_lost_the_issuer_s_name_clears_nothing() {
    let (mut model, used) = used_after_expiry();
    let issued = model.add(HEFEI, &term(day(20), day(21), json!({})));
    model.adopt(&party_list(NOW, HEFEI, 2, &["org:other"]));
    model.adopt(&party_list(NOW, AUDITOR, 1, &[HEALTH]));

    model.add(HEFEI, &correction(NOW, issued, "valid.to_ms", day(40)));
    assert_eq!([AUDITOR, BOZHOU].map(|reader| model.state(reader, used)), ["open"; 2]);
}

#[test]
fn a_correction_does_not_outweigh_a_confidential_revocation() {
    let (mut model, _) = granted(json!({}));
    let issued = model.add(HEFEI, &term(day(10), day(20), json!({})));
    model.add(HEFEI, &correction(NOW, issued, "valid.to_ms", 0));
    model.add(HEFEI, &confidential(licence("licence_revoked", NOW, HEALTH, json!({}))));

    let used = model.add(BOZHOU, &use_at(NOW + 1_000));
    assert_all_see(&model, used, "open");
}

#[test]
fn a_member_that_cannot_tell_clears_nothing() {
    let (mut model, used) = used_after_expiry();
    model.add(HEFEI, &term(day(20), 0, json!({})));

    let members: [(&str, OnCheck); 4] = [
        ("refuses", |_| None),
        ("is older", |response| Some(CheckAccessResponse { licence_status: 0, ..response })),
        ("lacks the licence", |response| {
            Some(CheckAccessResponse { licence_status: LicenceStatus::Unknown.into(), ..response })
        }),
        ("lacks the use and the renewal", |response| {
            let header =
                response.header.map(|header| ResponseHeader { tree_size: header.tree_size - 2, ..header });
            Some(CheckAccessResponse { header, ..response })
        }),
    ];
    for (member, on_check) in members {
        model.on_check = on_check;
        assert_eq!(model.state(BOZHOU, used), "open", "it {member}");
        assert_eq!(model.finding(BOZHOU, used)["state_uncertain"], true, "it {member}");
    }
}

#[test]
fn no_member_is_asked_about_readable_licences_or_uses_without_a_finding() {
    let (mut model, used) = used_after_expiry();
    model.on_check = |_| panic!("a member was asked");

    let valid = model.add(BOZHOU, &use_at(day(15)));
    let checked =
        model.add(BOZHOU, &licence("licence_used", day(31), HEALTH, json!({"mode": "LICENCE_USE_CHECKED"})));

    assert_eq!([HEFEI, AUDITOR].map(|reader| model.state(reader, used)), ["open"; 2]);
    assert_eq!([valid, checked].map(|leaf| model.meaning(BOZHOU, leaf)), [""; 2]);
}

#[test]
fn a_confidential_renewal_clears_the_use_without_being_named() {
    let (mut model, used) = used_after_expiry();
    model.add(HEFEI, &confidential(term(day(20), 0, json!({}))));

    assert_all_see(&model, used, COVERED);
    assert_eq!(model.finding(AUDITOR, used)["late_paperwork"], Value::Null);
}
