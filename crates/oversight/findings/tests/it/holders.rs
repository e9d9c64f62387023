//! Whose list shows the use of a licence. A person is a number, which fills the tag.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use futures::executor::block_on;
use muniment_core::tag::TagKeys;
use muniment_core::{BureauNumber, Suite};
use muniment_findings::citizen::Usage;
use serde_json::{Value, json};

use crate::NOW;
use crate::model::Model;
use crate::samples::*;
use crate::situations::granted;

const UNOWNED: &str = "org:nobody";

/// A day of the last 100.
pub(crate) const fn day(number: u64) -> u64 {
    NOW - (100 - number) * DAY
}

pub(crate) fn tag(person: u8) -> String {
    STANDARD.encode([person; 32])
}

fn issue(issuer: &str, person: u8, first_day: u64) -> Value {
    licence(
        "licence_issued",
        NOW,
        issuer,
        json!({"holder_tag": tag(person), "valid": {"from_ms": day(first_day)}}),
    )
}

pub(crate) fn use_at(time_ms: u64) -> Value {
    licence("licence_used", time_ms, HEALTH, json!({}))
}

fn usage(model: &Model, person: u8) -> Usage {
    let keys = TagKeys::new("example.org/ledger", Suite::Blake3, BureauNumber(HEFEI));
    block_on(Usage::read(&model.caller(HEFEI), &keys, &[vec![person; 32]])).unwrap()
}

fn listed(model: &Model, person: u8) -> Vec<u64> {
    usage(model, person).uses.iter().map(|used| used.record.leaf.0).collect()
}

#[test]
fn each_holder_sees_the_uses_of_their_own_time() {
    for reporter in [HEFEI, BOZHOU] {
        let (mut model, _) = granted(json!({}));
        for (person, first_day) in [(1, 10), (2, 20), (3, 20), (1, 30), (3, 30)] {
            model.add(HEFEI, &issue(HEALTH, person, first_day));
        }
        let times = [day(5), day(20) - 1, day(20), day(30)];
        let [early, first, second, third] = times.map(|time| model.add(reporter, &use_at(time)));

        assert_eq!(listed(&model, 1), [early, first, third]);
        assert_eq!(listed(&model, 2), [second]);
        assert_eq!(listed(&model, 3), [second, third]);
    }
}

#[test]
fn a_holder_who_joins_after_a_renewal_displaces_nobody() {
    let (mut model, _) = granted(json!({}));
    let renewal = json!({"valid": {"from_ms": day(20)}, "digest": tag(0)});
    model.add(HEFEI, &issue(HEALTH, 1, 10));
    model.add(HEFEI, &licence("licence_changed", NOW, HEALTH, renewal));
    model.add(HEFEI, &issue(HEALTH, 2, 20));

    let uses = [15, 25].map(|number| model.add(BOZHOU, &use_at(day(number))));
    assert_eq!([listed(&model, 1), listed(&model, 2)], [uses; 2]);
}

#[test]
fn open_corrections_move_a_use_between_holders() {
    let (mut model, _) = granted(json!({}));
    model.add(HEFEI, &issue(HEALTH, 1, 10));
    let transfer = model.add(HEFEI, &issue(HEALTH, 2, 20));
    let [redated, renumbered, kept] = [11, 12, 13].map(|number| model.add(BOZHOU, &use_at(day(number))));

    let mut mistyped = use_at(day(14));
    mistyped["licence_used"]["licence"] = json!("licence:food/7");
    let mistyped = model.add(BOZHOU, &mistyped);

    model.add(BOZHOU, &correction(NOW, redated, "occurred_at", day(21)));
    model.add(BOZHOU, &correction(NOW, renumbered, "licence", "licence:food/7"));
    model.add(BOZHOU, &correction(NOW, mistyped, "licence", "licence:food/1"));
    model.add(BOZHOU, &confidential(correction(NOW, kept, "licence", "licence:food/7")));
    model.add(WUHU, &correction(NOW, kept, "licence", "licence:food/7"));
    assert_eq!([listed(&model, 1), listed(&model, 2)], [vec![kept, mistyped], vec![redated]]);

    model.add(HEFEI, &correction(NOW, transfer, "valid.from_ms", day(14)));
    assert_eq!([listed(&model, 1), listed(&model, 2)], [vec![kept], vec![mistyped, redated]]);
}

#[test]
fn another_bureau_cannot_choose_the_holder_and_keeps_its_secrets() {
    let (mut model, _) = granted(json!({}));
    let issued = model.add(HEFEI, &issue(HEALTH, 1, 10));
    let used = model.add(BOZHOU, &licence("licence_used", day(30), HEALTH, json!({"holder_tag": tag(2)})));
    model.add(BOZHOU, &correction(NOW, used, "holder_tag", tag(3)));
    model.add(BOZHOU, &correction(NOW, issued, "holder_tag", tag(2)));
    model.add(BOZHOU, &confidential(use_at(day(31))));

    // Hefei can read this issue, as its supervisor.
    let planted = model.add(BOZHOU, &with(issue(CLINIC, 2, 20), json!({"supervisor": HEFEI})));
    model.add(BOZHOU, &licence("licence_used", day(30), CLINIC, json!({"relying": HEALTH})));
    model.add(BOZHOU, &correction(NOW, planted, "issuer", HEALTH));

    assert_eq!([1, 2, 3].map(|person| listed(&model, person)), [vec![used], vec![], vec![]]);
}

#[test]
fn a_rival_that_took_the_number_first_neither_plants_nor_hides_a_use() {
    let (mut model, _) = granted(json!({}));
    model.add(WUHU, &issue(UNOWNED, 2, 5));
    model.add(WUHU, &issue(UNOWNED, 2, 50));
    model.adopt(&party_list(NOW, HEFEI, 2, &[HEALTH, UNOWNED]));
    model.add(HEFEI, &issue(UNOWNED, 1, 10));

    let uses =
        [20, 60].map(|number| model.add(BOZHOU, &licence("licence_used", day(number), UNOWNED, json!({}))));
    assert_eq!([listed(&model, 1), listed(&model, 2)], [uses.to_vec(), vec![]]);
}

#[test]
fn the_list_says_that_it_lacks_others_reports_until_the_bureau_owns_the_issuer() {
    let (mut model, _) = granted(json!({}));
    let has_gap =
        |model: &Model| usage(model, 1).not_covered.iter().any(|(code, _)| *code == "unowned_issuer");

    model.add(HEFEI, &issue(UNOWNED, 1, 10));
    let used = licence("licence_used", day(20), UNOWNED, json!({}));
    let [own, foreign] = [HEFEI, BOZHOU].map(|reporter| model.add(reporter, &used));
    assert_eq!((listed(&model, 1), has_gap(&model)), (vec![own], true));

    model.adopt(&party_list(NOW, HEFEI, 2, &[HEALTH, UNOWNED]));
    assert_eq!((listed(&model, 1), has_gap(&model)), (vec![own, foreign], false));
}

#[test]
fn a_successor_s_new_holder_does_not_see_the_former_holder_s_uses() {
    let (mut model, _) = granted(json!({}));
    let port = DEPARTMENTS[2];
    model.add(WUHU, &issue(port, 2, 10));
    model.adopt(&party_list(NOW, WUHU, 2, &["org:wuhu-other"]));
    model.adopt(&party_list(NOW, HEFEI, 2, &[HEALTH, port]));
    model.add(HEFEI, &issue(port, 1, 20));

    let uses =
        [15, 25].map(|number| model.add(BOZHOU, &licence("licence_used", day(number), port, json!({}))));
    assert_eq!(listed(&model, 1), uses[1..]);
}

#[test]
fn a_confidential_transfer_ends_the_former_holder_s_time() {
    let (mut model, _) = granted(json!({}));
    model.add(HEFEI, &issue(HEALTH, 1, 10));
    model.add(HEFEI, &confidential(issue(HEALTH, 1, 20)));
    model.add(HEFEI, &confidential(issue(HEALTH, 2, 30)));

    let uses = [15, 25, 35].map(|number| model.add(BOZHOU, &use_at(day(number))));
    assert_eq!([listed(&model, 1), listed(&model, 2)], [uses[..2].to_vec(), vec![]]);
}

#[test]
fn a_term_that_has_not_begun_is_dropped_by_an_issue_and_moved_by_a_change() {
    let (mut model, _) = granted(json!({}));
    let announced = |person| {
        let body = json!({"holder_tag": tag(person), "valid": {"from_ms": NOW + 900 * DAY}});
        licence("licence_issued", NOW, HEALTH, body)
    };
    let moved = json!({"valid": {"from_ms": day(20)}, "digest": tag(0)});

    model.add(HEFEI, &announced(1));
    model.add(HEFEI, &issue(HEALTH, 2, 10));
    model.add(HEFEI, &announced(3));
    model.add(HEFEI, &licence("licence_changed", NOW, HEALTH, moved));

    let [early, first, second] = [5, 15, 25].map(|number| model.add(BOZHOU, &use_at(day(number))));
    assert_eq!([1, 2, 3].map(|person| listed(&model, person)), [vec![], vec![early, first], vec![second]]);
}
