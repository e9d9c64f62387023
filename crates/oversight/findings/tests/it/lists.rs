//! What totals, lists and the watcher tell each bureau, and replies to a use that both sides report.

use std::ops::Range;

use futures::executor::block_on;
use muniment_core::follow_up::Answer;
use muniment_core::{BureauNumber, UnixMillis};
use muniment_findings::reports::{Effectiveness, Findings, Listed, Reconciliation, Selection};
use muniment_findings::{Evaluator, FindingType, Replying, State, Waiting};
use serde_json::{Value, json};

use crate::NOW;
use crate::invariants::{Run as _, list};
use crate::model::Model;
use crate::replies::saying;
use crate::samples::*;
use crate::situations::{DECEMBER, THEN, granted};

const ALWAYS: Range<UnixMillis> = UnixMillis(0)..UnixMillis(u64::MAX);
const PORT: &str = DEPARTMENTS[2];

/// A ledger on which no half is missing yet.
fn fresh() -> Model {
    let (mut model, _) = granted(json!({}));
    model.later = 0;
    model
}

/// One side's reports of `count` exchanges, a second apart. Returns their leaves.
fn flood(model: &mut Model, bureau: u32, side: &str, count: u64, more: &Value) -> Vec<u64> {
    let report =
        |number: u64| access(side, &format!("{bureau}-{number}"), THEN + number * 1_000, more.clone());
    (0..count).map(|number| model.add(bureau, &report(number))).collect()
}

/// Hefei's and Bozhou's reports of a use without a grant.
fn both_halves(model: &mut Model) -> [u64; 2] {
    let own = model.exchange("both", &json!({}));
    [own - 1, own]
}

fn listed(model: &Model, caller: u32, selection: &Selection) -> Findings {
    let source = model.caller(caller);
    let mut evaluator = block_on(Evaluator::open(&source, UnixMillis(0))).unwrap();
    block_on(Findings::of_acceptance(&mut evaluator, &ALWAYS, selection)).unwrap()
}

fn lines(found: &Findings) -> Vec<Vec<String>> {
    let mut lines = Vec::new();
    let add = |cells| {
        lines.push(cells);
        Ok(())
    };
    found.each_line::<anyhow::Error>(add).unwrap();
    lines
}

fn column(rows: &Value, name: &str) -> Vec<Value> {
    list(rows).iter().map(|row| row[name].clone()).collect()
}

fn states(model: &Model) -> Vec<Value> {
    column(&json!(model.findings(BOZHOU, Some(BOZHOU))), "state")
}

fn summary(model: &Model, caller: u32) -> Vec<String> {
    let nothing = Listed { matched: false, involving: None, count: 0 };
    block_on(Reconciliation::read(&model.caller(caller), &ALWAYS, nothing)).unwrap().summary()
}

fn answer(model: &mut Model, replying: &Replying, leaf: u64) -> Result<Vec<usize>, String> {
    model.say(replying, &[leaf], &Selection::default())
}

fn retracting() -> Replying {
    Replying { retract: true, ..saying(Answer::Deny) }
}

fn watch(model: &Model, bureau: u32, cursor: UnixMillis) -> Waiting {
    block_on(Waiting::read(&model.caller(bureau), BureauNumber(bureau), cursor)).unwrap()
}

#[test]
fn another_bureau_s_300_uses_of_our_data_are_not_added_to_our_9() {
    let mut model = fresh();
    flood(&mut model, BOZHOU, "consumer", 9, &json!({}));
    flood(&mut model, WUHU, "consumer", 300, &json!({"provider": CLINIC, "consumer": PORT}));

    assert_eq!(
        summary(&model, BOZHOU)[1..3],
        [
            "by us: outside-grant concerning bozhou, of hefei's data: 9 open; on the word of bozhou",
            "of our data: outside-grant concerning wuhu, of bozhou's data: 300 open; on the word of wuhu"
        ]
    );
    assert_eq!(model.reconcile(BOZHOU, &DECEMBER)["reader"], json!({"bureau": BOZHOU, "reads_all": false}));

    let figure = |caller: u32, name: &str| {
        let report = block_on(Effectiveness::read(&model.caller(caller), [ALWAYS, ALWAYS], 3)).unwrap();
        let row = report.table(false).rows.into_iter().find(|row| row[0] == name)?;
        row[2].parse::<usize>().ok()
    };
    assert_eq!(figure(BOZHOU, "by_us_open"), Some(9));
    assert_eq!(figure(BOZHOU, "of_our_data_open"), Some(300));
    assert_eq!(figure(BOZHOU, "pilot_served_undecided"), None);
    assert_eq!(figure(AUDITOR, "pilot_served_undecided"), Some(309));
    assert_eq!(figure(AUDITOR, "pilot_served_established"), Some(0));
}

#[test]
fn a_consumer_without_a_gateway_has_one_line_with_its_count_and_period() {
    let (mut model, grant) = granted(json!({}));
    flood(&mut model, HEFEI, "provider", 40, &cites(grant));
    let found = listed(&model, BOZHOU, &Selection::default());

    let [line] = &lines(&found)[..] else { panic!("{:?}", lines(&found)) };
    let [first, last] = [THEN, THEN + 39_000].map(|ms| muniment_reader::words::time(UnixMillis(ms)));
    assert!(line.contains(&format!("no report of 40 exchanges from {first} to {last}")), "{line:?}");
    assert_eq!(list(&json!(found.list())).len(), 40, "a script still gets each");

    let row = &found.inbox(5).unwrap()["awaiting"][0];
    assert_eq!([&row["count"], &row["first_ms"], &row["last_ms"]], [40, THEN, THEN + 39_000]);
}

#[test]
fn a_flood_pushes_no_other_claimant_out_and_keeps_its_oldest() {
    let mut model = fresh();
    let earlier = flood(&mut model, HEFEI, "provider", 3, &json!({}));
    let later = flood(&mut model, WUHU, "provider", 30, &json!({"provider": PORT}));

    let inbox = listed(&model, BOZHOU, &Selection::default()).inbox(2).unwrap();
    assert_eq!(column(&inbox["findings"], "leaf"), [&earlier[..], &later[..2], &later[28..]].concat());
    assert_eq!(column(&inbox["awaiting"], "count"), [3, 30]);
}

#[test]
fn a_supervisor_sees_what_both_sides_show_first_and_then_the_oldest() {
    let mut model = fresh();
    let single = flood(&mut model, HEFEI, "provider", 2, &json!({}));
    let [_, both] = both_halves(&mut model);
    // A correction does not make a finding younger.
    model.add(HEFEI, &correction(NOW, single[0], "rows", 2));

    let open = Selection { states: vec![State::Open], ..Selection::default() };
    let found = listed(&model, AUDITOR, &open).by_age().unwrap();
    let leaves: Vec<u64> = lines(&found).iter().map(|line| line[0].parse().unwrap()).collect();
    assert_eq!(leaves, [both, single[0], single[1]]);
    assert_eq!(found.attention.open, 3);
}

#[test]
fn late_paperwork_counts_for_the_grantor_and_returns_an_old_decision_to_the_watcher() {
    for decider in [BOZHOU, AUDITOR] {
        let mut model = fresh();
        let used = model.exchange("a", &json!({"purpose": "aid"}));
        if decider == BOZHOU {
            answer(&mut model, &saying(Answer::Accept), used).unwrap();
        } else {
            model.decide(AUDITOR, used, "upheld");
        }

        model.now += 60 * DAY;
        model.add(HEFEI, &published(model.now, "dataset:other", HEALTH));
        let before = watch(&model, decider, UnixMillis(0));
        assert_eq!(before.cursor.0, model.now, "nothing old needs to be read again");

        model.add(HEFEI, &record("authorisation_granted", model.now, terms(json!({"purposes": ["aid"]}))));
        let after = watch(&model, decider, before.cursor);
        assert_eq!(after.returned, [((FindingType::OutsideGrant, "bozhou".to_owned()), 1)].into());

        let late =
            json!({"bureau": HEFEI, "bureau_name": "hefei", "findings": 1, "delay_max_ms": model.now - THEN});
        assert_eq!(model.reconcile(AUDITOR, &DECEMBER)["late_paperwork"], json!([late]));
    }
}

#[test]
fn the_watcher_counts_the_last_week_by_state_wherever_its_cursor_is() {
    let mut model = fresh();
    model.add(BOZHOU, &access("consumer", "old", NOW - 4 * DAY, json!({})));
    model.add(BOZHOU, &access("consumer", "recent", NOW - DAY, json!({})));
    model.say(&saying(Answer::Explain), &[], &Selection::default()).unwrap();
    model.now += 5 * DAY;
    model.add(HEFEI, &published(model.now, "dataset:other", HEALTH));

    let one_with =
        |other: &str| [((FindingType::OutsideGrant, other.to_owned(), State::Answered, false), 1)].into();
    for cursor in [0, model.now].map(UnixMillis) {
        assert_eq!(watch(&model, BOZHOU, cursor).by_us, one_with("hefei"));
        assert_eq!(watch(&model, HEFEI, cursor).of_our_data, one_with("bozhou"));
    }
}

#[test]
fn an_acceptance_of_either_half_is_retracted_through_either_half_or_its_case() {
    for accepted in [&[0][..], &[1], &[0, 1]] {
        for denied in 0..3 {
            let mut model = fresh();
            let [other, own] = both_halves(&mut model);
            let case = model.add(AUDITOR, &case(NOW, BOZHOU, "outside-grant", &[other]));
            let leaves = [other, own, case];
            for half in accepted {
                answer(&mut model, &saying(Answer::Accept), leaves[*half]).unwrap();
            }

            let denial = answer(&mut model, &saying(Answer::Deny), leaves[denied]);
            assert_eq!(
                denial.is_err_and(|refusal| refusal.contains("add --retract")),
                leaves[denied] != case
            );
            assert_eq!(states(&model), ["established"; 2]);

            answer(&mut model, &retracting(), leaves[denied]).unwrap();
            assert_eq!(states(&model), ["answered"; 2], "accepted {accepted:?}, denied {denied}");
        }
    }
}

#[test]
fn a_changed_acceptance_is_confirmed_or_retracted_through_either_half() {
    for (accepted, answered) in [(0, 0), (0, 1), (1, 0), (1, 1)] {
        let mut model = fresh();
        let halves = both_halves(&mut model);
        answer(&mut model, &saying(Answer::Accept), halves[accepted]).unwrap();
        model.add(BOZHOU, &correction(NOW, halves[1], "purpose", "aid"));
        let seen = model.add(HEFEI, &correction(NOW, halves[0], "purpose", "aid"));

        let returned = |model: &Model| listed(model, BOZHOU, &Selection::default()).attention.returned;
        assert_eq!(returned(&model), 1);

        let confirming = Replying { seen: Some(muniment_core::LeafIndex(seen)), ..saying(Answer::Accept) };
        for (replying, state) in [(confirming, "established"), (retracting(), "answered")] {
            let mut model = model.clone();
            answer(&mut model, &replying, halves[answered]).unwrap();
            assert_eq!(states(&model), [state; 2]);
            assert_eq!(returned(&model), 0);
        }
    }
}

#[test]
fn denying_a_flood_does_not_deny_what_our_own_report_shows() {
    let mut model = fresh();
    both_halves(&mut model);
    flood(&mut model, HEFEI, "provider", 70, &json!({}));

    let by_hefei = Selection { claimant: Some(BureauNumber(HEFEI)), ..Selection::default() };
    model.say(&saying(Answer::Deny), &[], &by_hefei).unwrap();
    let row = &model.reconcile(BOZHOU, &DECEMBER)["states"][0];
    assert_eq!([&row["open"], &row["answered"]], [1, 70]);
}

#[test]
fn the_mark_of_a_moved_finding_is_not_answered() {
    let mut model = fresh();
    let used = model.add(BOZHOU, &access("consumer", "a", THEN, json!({})));
    model.add(BOZHOU, &correction(NOW, used, "occurred_at", "2026-12-05T00:00:00Z"));

    let cleared = Selection { states: vec![State::Cleared], ..Selection::default() };
    assert!(model.say(&saying(Answer::Accept), &[used], &cleared).is_err());
    assert_eq!(model.say(&saying(Answer::Explain), &[], &Selection::default()), Ok(vec![1]));
}

#[test]
fn a_report_s_overview_leaves_out_what_others_have_exchanged_and_says_so() {
    let (mut model, grant) = granted(json!({}));
    model.exchange("served", &cites(grant));
    model.exchange("refused", &json!({"outcome": "OUTCOME_REFUSED"}));
    model.add(WUHU, &access("provider", "third party", THEN, json!({})));

    let onward = with(cites(grant), json!({"provider": CLINIC, "consumer": PORT}));
    model.add(BOZHOU, &access("provider", "passed on", THEN, onward));

    for (reader, expected) in [(HEFEI, [3, 1, 1, 1]), (AUDITOR, [3, 2, 1, 0])] {
        let report = model.reconcile(reader, &DECEMBER);
        let overview = &report["traffic"]["overview"];

        assert_eq!(
            ["exchanges", "served", "not_served", "between_others"].map(|name| &overview[name]),
            expected
        );
    }
}
