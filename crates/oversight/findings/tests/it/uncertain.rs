//! A provider may not read cases, and is told which states they could have changed.

use futures::executor::block_on;
use muniment_core::tag::TagKeys;
use muniment_core::{BureauNumber, LeafIndex, RulesVersion, Suite, UnixMillis};
use muniment_findings::citizen::Usage;
use muniment_findings::reports::{Effectiveness, Listed, Reconciliation};
use muniment_findings::{By, FindingType, State, Table, Waiting};
use muniment_reader::Source as _;
use serde_json::json;

use crate::NOW;
use crate::invariants::Run as _;
use crate::model::Model;
use crate::samples::*;
use crate::situations::{THEN, granted, granted_in};

/// A ledger under whose rules a provider learns only of dismissals.
fn under_older_rules() -> Model {
    granted_in(Model::under(RulesVersion(5), NOW), json!({})).0
}

/// One use that Bozhou accepted and a supervisor dismissed, and one that was reported after that.
fn dismissed() -> Model {
    let mut model = under_older_rules();
    model.later = 0;

    let tagged = json!({"subject_tags": ["AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQE="]});
    let used = model.add(HEFEI, &access("provider", "a", THEN, tagged));
    model.add(BOZHOU, &reply(NOW, "accept outside-grant", used, &[]));
    model.decide(AUDITOR, used, "dismissed");
    model.exchange("later", &json!({}));
    model
}

fn cell(table: &Table, row: &str, column: &str) -> usize {
    let position = table.columns.iter().position(|heading| *heading == column).expect(column);
    table.rows.iter().find(|cells| cells[0] == row).expect(row)[position].parse().unwrap()
}

#[test]
fn reports_count_them_and_say_once_whom_to_ask() {
    let model = dismissed();
    let always = UnixMillis(0)..UnixMillis(u64::MAX);
    let nothing = Listed { matched: false, involving: None, count: 0 };

    for (caller, expected) in [(HEFEI, 1), (BOZHOU, 0), (AUDITOR, 0)] {
        let source = model.caller(caller);
        let reconciled = block_on(Reconciliation::read(&source, &always, nothing)).unwrap();
        let compared = block_on(Effectiveness::read(&source, [always.clone(), always.clone()], 3)).unwrap();

        let by_bureau = reconciled.totals(By::Bureau, true);
        assert_eq!(cell(&by_bureau, "hefei", "of_its_data_uncertain"), expected);
        assert_eq!(cell(&by_bureau, "bozhou", "by_it_uncertain"), expected);
        assert_eq!(cell(&reconciled.states(), "bozhou", "uncertain"), expected);
        assert_eq!(cell(&compared.table(false), "of_our_data_uncertain", "after"), expected);

        for summary in [reconciled.summary(), compared.summary()] {
            assert_eq!(summary.concat().matches("a supervisor may have decided").count(), expected);
        }
    }
}

#[test]
fn the_watcher_keeps_them_apart() {
    let mut model = under_older_rules();
    model.later = 0;
    let used = model.add(HEFEI, &access("provider", "a", NOW, json!({})));
    model.decide(AUDITOR, used, "upheld");
    model.add(HEFEI, &access("provider", "later", NOW, json!({})));

    let waiting = block_on(Waiting::read(&model.caller(HEFEI), BureauNumber(HEFEI), UnixMillis(0))).unwrap();
    let one_open =
        |is_uncertain| ((FindingType::OutsideGrant, "bozhou".to_owned(), State::Open, is_uncertain), 1);
    assert_eq!(waiting.of_our_data, [one_open(true), one_open(false)].into());
}

#[test]
fn a_citizen_s_list_says_that_it_lacks_decisions() {
    let model = dismissed();
    let keys = TagKeys::new("example.org/ledger", Suite::Blake3, BureauNumber(HEFEI));
    let usage = |tag| block_on(Usage::read(&model.caller(HEFEI), &keys, &[vec![tag; 32]])).unwrap();

    let listed = usage(1);
    let view = &listed.uses[0].view;
    assert_eq!(view.to_json(&listed.bureaus)["findings"][0]["state_uncertain"], true);
    assert!(view.in_words(&listed.bureaus)[0].ends_with("as far as you may read"));
    assert!(listed.may_lack_decisions);
    assert!(!usage(2).may_lack_decisions);
}

#[test]
fn a_denial_may_have_been_replaced_in_an_open_case() {
    let (mut model, claim) = Model::claimed();
    model.add(BOZHOU, &reply(NOW, "deny outside-grant", claim, &[]));
    let case = model.add(AUDITOR, &case(NOW, BOZHOU, "outside-grant", &[claim]));
    assert_eq!(model.findings(HEFEI, None)[0]["state_uncertain"], false);

    model.add(BOZHOU, &reply(NOW, "accept outside-grant", case, &[]));
    assert_eq!(model.findings(HEFEI, None)[0]["state_uncertain"], true);
}

#[test]
fn a_provider_and_its_citizen_learn_that_an_accepted_finding_was_dismissed() {
    for (accepted, dismissed) in [(0, 0), (0, 1), (1, 0), (1, 1)] {
        let (mut model, _) = granted(json!({}));
        model.later = 0;
        let tagged = json!({"subject_tags": ["AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQE="]});
        let reports = [
            model.add(HEFEI, &access("provider", "a", THEN, tagged)),
            model.add(BOZHOU, &access("consumer", "a", THEN, json!({}))),
        ];

        let case = model.add(AUDITOR, &case(NOW, BOZHOU, "outside-grant", &[reports[dismissed]]));

        model.add(BOZHOU, &reply(NOW, "accept outside-grant", reports[accepted], &[]));
        assert_eq!(model.finding(HEFEI, reports[0])["state"], "established");

        model.add(AUDITOR, &closing(NOW, case, "dismissed", &[]));
        for reader in [HEFEI, BOZHOU, AUDITOR] {
            assert_eq!(model.finding(reader, reports[0])["reason"], "dismissed");
        }

        let keys = TagKeys::new("example.org/ledger", Suite::Blake3, BureauNumber(HEFEI));
        let listed = block_on(Usage::read(&model.caller(HEFEI), &keys, &[vec![1; 32]])).unwrap();
        assert_eq!(listed.uses[0].view.findings[0].state(), State::Cleared, "{accepted} {dismissed}");
    }
}

#[test]
fn a_member_tells_only_of_the_records_that_concern_the_caller() {
    let (mut model, claim) = Model::claimed();
    let foreign = model.add(BOZHOU, &access("consumer", "b", THEN, json!({"provider": "org:elsewhere"})));

    for (leaves, outcome, expected) in [
        (&[claim, foreign][..], "dismissed", Some(vec![LeafIndex(claim)])),
        (&[foreign], "dismissed", None),
        (&[claim, foreign], "upheld", Some(vec![LeafIndex(claim)])),
        (&[foreign], "upheld", None),
    ] {
        let case = model.add(AUDITOR, &case(NOW, BOZHOU, "outside-grant", leaves));
        let closing = model.add(AUDITOR, &closing(NOW, case, outcome, &[]));

        let told = block_on(model.caller(HEFEI).told_closing(LeafIndex(closing))).unwrap();
        assert_eq!(told.map(|told| told.leaves), expected, "{leaves:?} {outcome}");
    }
}
