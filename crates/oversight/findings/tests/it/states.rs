//! The table of states, and what becomes of a decision when the records change.

use muniment_core::RulesVersion;
use serde_json::{Value, json};

use crate::NOW;
use crate::invariants::Run as _;
use crate::model::Model;
use crate::samples::*;
use crate::situations::{THEN, granted, granted_in};

impl Model {
    /// The one finding about the use in a record, as a caller's list has it.
    pub(crate) fn finding(&self, caller: u32, leaf: u64) -> Value {
        let mut found = self.findings(caller, None);
        found.retain(|finding| {
            let is_about_use = !["form", "missing", "differs"].contains(&finding["type"].as_str().unwrap());
            is_about_use && finding["leaf"] == leaf && finding["moved"] == false
        });

        assert!(found.len() <= 1, "{found:?}");
        found.pop().unwrap_or_default()
    }

    /// Its state, with the reason and any change since a decision. Empty if there is no finding.
    pub(crate) fn state(&self, caller: u32, leaf: u64) -> String {
        let finding = self.finding(caller, leaf);
        let mut words = finding["state"].as_str().unwrap_or_default().to_owned();

        words.extend(finding["reason"].as_str().map(|reason| format!(" {reason}")));
        words.extend(finding["changed_by"].as_u64().map(|_| ", changed"));
        words.extend(finding["returns_to"].as_u64().map(|bureau| format!(", returns to {bureau}")));
        words
    }
}

/// Both sides' reports of a use for a purpose that its grant lacks: Hefei's leaf, then Bozhou's.
fn uncovered() -> (Model, [u64; 2]) {
    let (mut model, grant) = granted(json!({}));
    let own = model.exchange("a", &with(cites(grant), json!({"purpose": "tax", "rows": 4})));
    (model, [own - 1, own])
}

#[test]
fn the_first_row_that_applies_counts_through_either_side_s_report() {
    for (is_corrected, answer, closing, expected) in [
        (false, None, None, "open"),
        (false, Some("explain"), None, "answered explained"),
        (false, Some("deny"), None, "answered denied"),
        (false, Some("deny"), Some("partly_upheld"), "answered partly_upheld"),
        (true, Some("deny"), Some("partly_upheld"), "cleared corrected"),
        (true, Some("accept"), Some("partly_upheld"), "established accepted"),
        (false, Some("accept"), None, "established accepted"),
        (false, Some("accept"), Some("dismissed"), "cleared dismissed"),
        (true, Some("deny"), Some("upheld"), "established upheld"),
    ] {
        for [answered, decided] in [[0, 0], [0, 1], [1, 0], [1, 1]] {
            let (mut model, leaves) = uncovered();
            let mut seen = Vec::new();
            if is_corrected {
                seen.push(model.add(HEFEI, &correction(NOW, leaves[0], "purpose", "care")));
                seen.push(model.add(BOZHOU, &correction(NOW, leaves[1], "purpose", "care")));
            }
            if let Some(answer) = answer {
                model.add(
                    BOZHOU,
                    &reply(model.now, &format!("{answer} outside-grant"), leaves[answered], &seen),
                );
            }
            if let Some(result) = closing {
                let opened = model.add(AUDITOR, &case(NOW, BOZHOU, "outside-grant", &[leaves[decided]]));
                model.add(AUDITOR, &crate::samples::closing(NOW, opened, result, &seen));
            }

            for reader in [AUDITOR, BOZHOU] {
                assert_eq!(
                    leaves.map(|leaf| model.state(reader, leaf)),
                    [expected; 2],
                    "{answered} {decided}"
                );
            }
            let counted =
                leaves.iter().filter(|leaf| model.finding(AUDITOR, **leaf)["duplicate_of"].is_null());
            assert_eq!(counted.count(), 1);
        }
    }
}

#[test]
fn a_view_has_the_dismissal_of_another_half_that_the_index_cannot_find() {
    for (stated_id, corrected_id) in [("aB-cD", None), ("typo", Some("ab-cd"))] {
        let (mut model, grant) = granted(json!({}));
        let uncovered = with(cites(grant), json!({"purpose": "tax"}));

        let served = model.add(HEFEI, &access("provider", stated_id, THEN, uncovered));
        if let Some(id) = corrected_id {
            model.add(HEFEI, &correction(NOW, served, "exchange", id));
        }
        model.decide(AUDITOR, served, "dismissed");

        model.now += 3 * DAY;
        let own = model.add(BOZHOU, &access("consumer", "ab-cd", THEN, json!({"purpose": "tax"})));
        model.add(BOZHOU, &reply(model.now, "accept outside-grant", own, &[]));

        assert!(model.state(BOZHOU, own).starts_with("cleared dismissed"), "{stated_id}");
        let meaning = model.meaning(BOZHOU, own);
        assert!(meaning.contains("cleared") && !meaning.contains("established"), "{meaning}");
    }
}

#[test]
fn one_side_s_correction_does_not_clear_what_the_other_reports() {
    let (mut model, [served, own]) = uncovered();
    model.add(BOZHOU, &correction(NOW, own, "purpose", "care"));

    assert_eq!([served, own].map(|leaf| model.state(AUDITOR, leaf)), ["open", "cleared corrected"]);
    assert_eq!(model.finding(BOZHOU, served)["awaits_reply"], true);
}

#[test]
fn a_change_to_either_report_returns_a_finding_to_its_supervisor_until_that_decides_again() {
    for (side, bureau) in [HEFEI, BOZHOU].into_iter().enumerate() {
        let (mut model, leaves) = uncovered();
        model.decide(AUDITOR, leaves[1], "dismissed");
        model.add(bureau, &correction(NOW, leaves[side], "rows", 50_000));
        assert_eq!(model.state(AUDITOR, leaves[1]), "cleared dismissed, changed, returns to 4");

        model.decide(AUDITOR, leaves[1], "dismissed");
        assert_eq!(model.state(AUDITOR, leaves[1]), "cleared dismissed");
    }
}

#[test]
fn no_correction_enlarges_moves_or_removes_what_was_established() {
    let (mut model, [_, own]) = uncovered();
    model.decide(AUDITOR, own, "upheld");

    for (field, value) in [
        ("rows", "50000"),
        ("occurred_at", "2024-03-01T00:00:00Z"),
        ("purpose", "care"),
        ("consumer", DEPARTMENTS[2]),
    ] {
        model.add(BOZHOU, &correction(NOW, own, field, value));
        let finding = model.finding(AUDITOR, own);

        assert_eq!(model.state(AUDITOR, own), "established upheld, changed, returns to 4", "{field}");
        assert_eq!([&finding["rows"], &finding["occurred_at_ms"]], [4, THEN], "{field}");
    }
}

#[test]
fn an_acceptance_does_not_establish_what_only_a_later_correction_shows() {
    let (mut model, grant) = granted(json!({}));
    let served = model.add(HEFEI, &access("provider", "a", THEN, cites(grant)));
    model.add(BOZHOU, &reply(NOW, "accept outside-grant", served, &[]));
    model.add(HEFEI, &correction(NOW, served, "purpose", "tax"));

    assert_eq!(model.state(AUDITOR, served), "open");
}

#[test]
fn a_dismissal_cannot_be_carried_over_to_another_exchange() {
    let (mut model, _) = granted(json!({}));
    let own = model.add(BOZHOU, &access("consumer", "a", THEN, json!({})));
    let served = model.add(HEFEI, &access("provider", "b", THEN, json!({})));
    model.decide(AUDITOR, own, "dismissed");
    model.add(BOZHOU, &correction(NOW, own, "exchange", "b"));

    assert_eq!(model.state(AUDITOR, served), "open");
}

#[test]
fn a_provider_is_told_that_it_may_not_read_an_older_case_s_closing() {
    let (mut model, _) = granted_in(Model::under(RulesVersion(5), NOW), json!({}));
    let own = model.exchange("a", &json!({}));
    assert_eq!(model.finding(HEFEI, own)["state_uncertain"], false);

    model.decide(AUDITOR, own, "dismissed");
    let is_uncertain =
        [HEFEI, BOZHOU, AUDITOR].map(|reader| model.finding(reader, own)["state_uncertain"] == true);
    assert_eq!(is_uncertain, [true, false, false]);
}

#[test]
fn an_excess_stays_listed_after_a_confidential_correction_and_after_room_is_freed() {
    let (mut model, older) = granted(json!({"quota_rows": 10}));
    let newer = crate::parallel::grant(&mut model, json!({"quota_rows": 10}));
    let [full, beyond] = [(older, 10), (newer, 15)].map(|(grant, rows)| {
        model.add(
            HEFEI,
            &access("provider", &grant.to_string(), THEN, with(cites(grant), json!({"rows": rows}))),
        )
    });

    model.add(HEFEI, &confidential(correction(NOW, beyond, "matter", "m")));
    assert_eq!(model.state(AUDITOR, beyond), "open");

    model.add(HEFEI, &correction(NOW, full, "rows", 1));
    assert_eq!(model.state(AUDITOR, beyond), "cleared corrected");
}

#[test]
fn a_claim_for_an_unowned_name_stays_listed_when_the_later_owner_reports_that_side() {
    let (mut model, grant) = granted(json!({}));
    let shop = json!({"provider": "org:shop"});
    let claim = model.add(WUHU, &access("provider", "a", THEN, shop.clone()));
    assert_eq!(model.state(AUDITOR, claim), "open");

    model.adopt(&party_list(NOW, HEFEI, 2, &[HEALTH, "org:shop"]));
    model.add(HEFEI, &access("provider", "a", THEN, with(shop, cites(grant))));
    assert_eq!(model.state(AUDITOR, claim), "cleared corrected");
}
