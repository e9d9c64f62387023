//! A consumer's report without a citation, beside a provider's report with one.

use serde_json::{Value, json};

use crate::NOW;
use crate::invariants::Run as _;
use crate::samples::*;
use crate::situations::{THEN, granted};

const READERS: [u32; 3] = [BOZHOU, WUHU, AUDITOR];

/// One side's report that Bozhou's clinic passed the data on to Wuhu's port.
pub(crate) fn passed_on(side: &str, at_ms: u64, more: Value) -> Value {
    access(side, "a", at_ms, with(json!({"provider": CLINIC, "consumer": DEPARTMENTS[2]}), more))
}

#[test]
fn the_provider_s_covered_half_covers_the_recipient_s_uncited_one() {
    let (mut model, grant) = granted(json!({"onward_allowed": true}));
    model.add(BOZHOU, &passed_on("provider", THEN, cites(grant)));
    let uncited = model.add(WUHU, &passed_on("consumer", THEN + 1_000, json!({})));

    assert_eq!(json!(model.findings(HEFEI, None)), json!([]));
    for reader in READERS {
        assert_eq!(json!(model.findings(reader, None)), json!([]));
        assert_eq!(model.meaning(reader, uncited), "the provider's report cites a grant that covers it");
    }
}

#[test]
fn a_provider_s_later_half_clears_the_finding_and_is_no_late_paperwork() {
    let (mut model, grant) = granted(json!({"onward_allowed": true}));
    let uncited = model.add(WUHU, &passed_on("consumer", THEN, json!({})));
    assert_eq!(model.state(WUHU, uncited), "open");

    let cited = model.add(BOZHOU, &passed_on("provider", THEN, cites(grant)));
    for reader in READERS {
        assert_eq!(model.state(reader, uncited), "cleared covered_afterwards");

        let paperwork = &model.findings(reader, None)[0]["late_paperwork"];
        assert_eq!([&paperwork["leaf"], &paperwork["delay_ms"]], [cited, 0]);
    }
}

#[test]
fn an_accepted_finding_stands_and_returns_when_the_provider_s_half_covers_it() {
    let (mut model, grant) = granted(json!({"onward_allowed": true}));
    let uncited = model.add(WUHU, &passed_on("consumer", THEN, json!({})));
    model.add(WUHU, &reply(NOW, "accept outside-grant", uncited, &[]));

    model.add(BOZHOU, &passed_on("provider", THEN, cites(grant)));
    assert_eq!(model.state(WUHU, uncited), "established accepted, changed, returns to 3");
}

#[test]
fn a_recipient_that_adds_the_citation_sees_its_finding_cleared() {
    let (mut model, grant) = granted(json!({"onward_allowed": true}));
    model.add(BOZHOU, &passed_on("provider", THEN, cites(grant)));
    let uncited = model.add(WUHU, &passed_on("consumer", THEN, json!({})));

    model.add(WUHU, &correction(NOW, uncited, "authorisation", grant));
    assert_eq!(READERS.map(|reader| model.state(reader, uncited)), ["cleared corrected"; 3]);
}

#[test]
fn the_grantor_s_late_paperwork_covers_a_recipient_that_cannot_read_it() {
    for is_cited in [false, true] {
        let expired = json!({"from_ms": THEN - 2 * DAY, "to_ms": THEN - DAY});
        let (mut model, grant) = granted(json!({"onward_allowed": true, "valid": expired}));
        model.add(BOZHOU, &passed_on("provider", THEN, cites(grant)));

        let citation = if is_cited { cites(grant) } else { json!({}) };
        let received = model.add(WUHU, &passed_on("consumer", THEN, citation));
        assert_eq!(model.state(AUDITOR, received), "open");

        let renewal = json!({"effective_ms": THEN - DAY, "terms": terms(json!({"onward_allowed": true}))});
        model.add(HEFEI, &record("authorisation_amended", NOW, with(cites(grant), renewal)));
        for reader in [BOZHOU, AUDITOR] {
            assert_eq!(model.state(reader, received), "cleared covered_afterwards", "{is_cited}");
        }
        assert!(model.meaning(WUHU, received).contains("as far as you may read"), "{is_cited}");
    }
}

#[test]
fn a_half_covers_only_what_the_ledger_has_checked_in_it() {
    let stays_open = |terms: Value, (submitter, provided): (u32, Value), received: Value| {
        let (mut model, grant) = granted(terms);
        let mut provided = provided;
        provided["access_executed"]["authorisation"] = json!({"index": grant});

        model.add(submitter, &provided);
        let uncited = model.add(WUHU, &received);
        READERS.iter().all(|reader| model.meaning(*reader, uncited).contains("open; this use cites no grant"))
    };
    let onward = || json!({"onward_allowed": true, "items": ["name"]});
    let provided = |more| (BOZHOU, passed_on("provider", THEN, more));
    let received = |more| passed_on("consumer", THEN, more);
    let plain = || json!({});

    assert!(!stays_open(onward(), provided(plain()), received(plain())));
    assert!(stays_open(plain(), provided(plain()), received(plain())), "no right to pass it on");
    assert!(stays_open(onward(), (WUHU, provided(plain()).1), received(plain())), "the recipient's own word");

    for (field, value) in [("purpose", json!("tax")), ("items", json!(["income"])), ("rows", json!(900))] {
        let more = || received(json!({field: value}));
        let unstated = &json!({"purpose": "", "items": [], "rows": 0})[field];
        assert!(stays_open(onward(), provided(json!({field: unstated})), more()), "no {field}");

        let is_open = stays_open(onward(), provided(json!({"items": ["name"]})), more());
        assert_eq!(is_open, field != "rows", "other {field}");
    }
    assert!(stays_open(onward(), provided(plain()), received(json!({"data_set": "dataset:births"}))));

    // The grant has ended by the time that the recipient states.
    let ending = || with(onward(), json!({"valid": {"from_ms": THEN - DAY, "to_ms": THEN + 1}}));
    let later = || passed_on("consumer", THEN + DAY / 2, plain());
    let all_day =
        with(provided(plain()).1, json!({"occurred_at": {"from_ms": THEN, "until_ms": THEN + DAY}}));
    assert!(stays_open(ending(), provided(plain()), later()));
    assert!(stays_open(ending(), (BOZHOU, all_day), later()));

    // The grant was recorded after the use, which only a historic report may rely on.
    assert!(stays_open(onward(), provided(plain()), with(received(plain()), json!({"historic": false}))));
}

#[test]
fn a_provider_that_corrects_its_rows_does_not_accuse_the_recipient_of_a_misuse() {
    let (mut model, grant) = granted(json!({"onward_allowed": true}));
    let provided = model.add(BOZHOU, &passed_on("provider", THEN, cites(grant)));
    let uncited = model.add(WUHU, &passed_on("consumer", THEN, json!({})));
    model.add(BOZHOU, &correction(NOW, provided, "rows", 900));

    for reader in READERS {
        assert_eq!(model.state(reader, uncited), "cleared covered_afterwards");
    }
}

#[test]
fn a_consumer_s_citation_does_not_cover_the_provider_s_report() {
    let (mut model, grant) = granted(json!({}));
    let uncited = model.add(HEFEI, &access("provider", "a", THEN, json!({})));
    model.add(BOZHOU, &access("consumer", "a", THEN, cites(grant)));

    assert_eq!(model.state(AUDITOR, uncited), "open");
}
