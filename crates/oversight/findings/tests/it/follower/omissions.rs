//! A store counts the accesses without a purpose or items as a direct read does.

use futures::executor::block_on;
use muniment_findings::reports::ReviewOptions;
use muniment_findings_cache::WithStore;
use serde_json::{Value, json};

use super::following::Following;
use crate::NOW;
use crate::model::Model;
use crate::periods::HOUR;
use crate::samples::*;
use crate::situations::{THEN, granted};

/// The provider's and the consumer's counts in Hefei's review of the first grant.
fn unstated(model: &Model, following: &mut Following, at_ms: u64) -> [Value; 2] {
    following.round(model).unwrap();

    let options = ReviewOptions { at_ms, unused_days: 90, expiring_days: 30 };
    let [stored, direct] = [following.source(model), WithStore::direct(model.caller(HEFEI))].map(|source| {
        let review = json!(block_on(source.review(options)).unwrap());
        ["provider", "consumer"].map(|side| review["grants"][0][side]["unstated"].clone())
    });

    assert_eq!(*following.notices.lock().unwrap(), [""; 0]);
    assert_eq!(stored, direct);
    direct
}

fn counts(purpose: u64, items: u64) -> Value {
    json!({"purpose": purpose, "items": items})
}

/// Both sides' reports of an access without a purpose or items. Returns the consumer's leaf.
fn exchange(model: &mut Model, grant: u64, id: &str, at_ms: u64) -> u64 {
    let mut report = |bureau, side| {
        let mut record = access(side, id, at_ms, cites(grant));
        record["access_executed"]["purpose"] = json!("");
        model.add(bureau, &record)
    };
    report(HEFEI, "provider");
    report(BOZHOU, "consumer")
}

#[test]
fn the_counts_follow_corrections_amendments_and_the_time_of_the_review() {
    let (mut model, grant) = granted(json!({}));
    let mut following = Following::in_memory(HEFEI, None);

    let [first, second, _] =
        [0, 1, 3].map(|hour| exchange(&mut model, grant, &format!("a-{hour}"), THEN + hour * HOUR));
    exchange(&mut model, grant, "too-old", THEN - 92 * DAY);
    assert_eq!(unstated(&model, &mut following, NOW), [counts(3, 0), counts(3, 0)]);
    assert_eq!(unstated(&model, &mut following, THEN + HOUR), [counts(2, 0), counts(2, 0)]);

    model.add(BOZHOU, &correction(NOW, first, "purpose", "care"));
    model.add(
        BOZHOU,
        &correction(NOW, second, "occurred_at", muniment_io::utc(muniment_core::UnixMillis(THEN + 60_000))),
    );
    assert_eq!(unstated(&model, &mut following, NOW), [counts(3, 0), counts(2, 0)]);

    let limits_items = terms(json!({"purposes": null, "items": ["dose"]}));
    let amendment = json!({"effective_ms": THEN + 2 * HOUR, "terms": limits_items});
    model.add(HEFEI, &record("authorisation_amended", NOW, with(cites(grant), amendment)));
    assert_eq!(unstated(&model, &mut following, NOW), [counts(2, 1), counts(1, 1)]);
}

#[test]
fn a_retry_a_refusal_a_third_party_and_a_grant_of_all_items_add_nothing() {
    let (mut model, grant) = granted(json!({"items": ["dose"]}));
    let mut following = Following::in_memory(HEFEI, None);

    let report = access("consumer", "a", THEN, cites(grant));
    let refused = access("consumer", "b", THEN, with(cites(grant), json!({"outcome": "OUTCOME_REFUSED"})));
    for (bureau, record) in [(BOZHOU, &report), (BOZHOU, &report), (BOZHOU, &refused), (WUHU, &report)] {
        model.add(bureau, record);
    }
    assert_eq!(unstated(&model, &mut following, NOW), [counts(0, 0), counts(0, 1)]);

    let only_dose = json!({"version": 2, "items": [{"code": "dose", "name": "Dose"}]});
    let entry = with(published(NOW, DATA_SET, HEALTH)["catalogue_published"].clone(), only_dose);
    model.add(HEFEI, &record("catalogue_updated", NOW, json!({"entry": entry})));
    assert_eq!(unstated(&model, &mut following, NOW), [counts(0, 0), counts(0, 0)]);
}
