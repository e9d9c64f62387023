//! No finding, exchange or total depends on the period that is asked.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use futures::executor::block_on;
use muniment_core::UnixMillis;
use muniment_core::follow_up::Answer;
use muniment_findings::State;
use muniment_findings::reports::{Findings, Selection};
use serde_json::{Value, json};

use crate::NOW;
use crate::invariants::{ALWAYS, Run as _, list};
use crate::model::Model;
use crate::replies::saying;
use crate::samples::*;
use crate::situations::{THEN, granted};
use crate::traffic::Random;

pub(crate) const HOUR: u64 = DAY / 24;

/// The fields that identify a row of totals.
const ROW_KEYS: [&str; 8] = ["provider", "consumer", "bureau", "other", "claimant", "type", "name", "day"];

/// The results of some periods, added up. Lines count as totals too: each by how often it is listed.
#[derive(Default)]
struct Sum(BTreeMap<String, u64>);

impl Sum {
    fn add(&mut self, path: &str, value: &Value) {
        match value {
            Value::Number(count) => *self.0.entry(path.to_owned()).or_default() += count.as_u64().unwrap(),
            Value::Array(lines) if matches!(path, "/findings" | "/exchanges") => {
                lines.iter().for_each(|line| self.add(&format!("{path}/{line}"), &json!(1)));
            }
            Value::Array(rows) => {
                for row in rows {
                    self.add(&format!("{path}/{}", json!(ROW_KEYS.map(|key| &row[key]))), row);
                }
            }
            Value::Object(fields) => {
                for (name, field) in fields {
                    let is_count = !ROW_KEYS.contains(&name.as_str()) && !name.ends_with("_ms");
                    if is_count && field != 0 {
                        self.add(&format!("{path}/{name}"), field);
                    }
                }
            }
            _ => {}
        }
    }

    fn not_in<'a>(&'a self, other: &Self) -> Vec<(&'a String, &'a u64)> {
        self.0.iter().filter(|(path, count)| other.0.get(*path) != Some(count)).collect()
    }
}

impl Model {
    pub(crate) fn overview(&self, caller: u32, period: &Range<u64>) -> Value {
        let period = UnixMillis(period.start)..UnixMillis(period.end);
        json!(
            block_on(Findings::of_period(&self.caller(caller), &period, &Selection::default(), usize::MAX))
                .unwrap()
        )
    }

    /// The leaves of a period's findings of one type.
    fn leaves_with(&self, kind: &str, period: &Range<u64>) -> Vec<Value> {
        let overview = self.overview(AUDITOR, period);
        let found = list(&overview["findings"]).iter().filter(|finding| finding["type"] == kind);
        found.map(|finding| finding["leaf"].clone()).collect()
    }

    /// Checks that the periods between some times add up to the one from the first to the last.
    pub(crate) fn check_split(&self, caller: u32, times: &[u64]) {
        let times = Vec::from_iter(BTreeSet::from_iter(times.iter().copied()));

        for output in [Self::overview, Self::reconcile] {
            let mut whole = Sum::default();
            whole.add("", &output(self, caller, &(times[0]..times[times.len() - 1])));

            let mut parts = Sum::default();
            for part in times.windows(2) {
                parts.add("", &output(self, caller, &(part[0]..part[1])));
            }
            assert_eq!(parts.not_in(&whole), whole.not_in(&parts), "bureau {caller} splits at {times:?}");
        }
    }

    /// Checks that the totals of each state count exactly the findings that `--state` selects.
    pub(crate) fn check_states_are_listed(&self) {
        let always = UnixMillis(0)..UnixMillis(u64::MAX);
        let source = self.caller(AUDITOR);

        for state in State::ALL {
            let selection = Selection { states: vec![state], ..Selection::default() };
            let found =
                json!(block_on(Findings::of_period(&source, &always, &selection, usize::MAX)).unwrap());

            let total: u64 =
                list(&found["states"]).iter().map(|row| row[state.name()].as_u64().unwrap()).sum();
            let listed = list(&found["findings"]).iter().filter(|finding| finding["duplicate_of"].is_null());
            assert_eq!(total, listed.count() as u64, "{state:?}");
        }
    }

    /// Checks that no report is in two exchanges, and that two halves agree on whose finding counts.
    fn check_counted_once(&self) {
        let report = self.reconcile(AUDITOR, &ALWAYS);
        let findings =
            Vec::from_iter(list(&report["exchanges"]).iter().flat_map(|line| list(&line["findings"])));

        let key = |finding: &Value, leaf: &str| {
            json!([finding[leaf], finding["type"], finding["bureau"]]).to_string()
        };
        let by_leaf: BTreeMap<_, _> =
            findings.iter().map(|finding| (key(finding, "leaf"), finding)).collect();
        assert_eq!(by_leaf.len(), findings.len(), "{report}");

        for duplicate in findings.iter().filter(|finding| finding["duplicate_of"].is_u64()) {
            let counted = by_leaf[&key(duplicate, "duplicate_of")];
            assert_eq!(counted["duplicate_of"], Value::Null, "{duplicate}");
            assert_eq!(counted["other_leaf"], duplicate["leaf"], "{duplicate}");
        }
    }
}

#[test]
fn a_half_stays_missing_when_its_id_is_reused_five_days_later() {
    let (mut model, grant) = granted(json!({}));
    let first_day = THEN - 5 * DAY;
    let alone = model.add(HEFEI, &access("provider", "a", first_day, cites(grant)));
    model.exchange("a", &cites(grant));

    for period in [first_day..first_day + DAY, first_day..first_day + 10 * DAY, ALWAYS] {
        assert_eq!(model.leaves_with("missing", &period), [alone]);
    }
    assert!(model.findings(BOZHOU, Some(BOZHOU)).iter().any(|finding| finding["leaf"] == alone));
}

#[test]
fn an_old_exchange_that_is_reported_with_today_s_time_lacks_two_halves_and_can_be_answered() {
    let (mut model, grant) = granted(json!({}));
    let live = |side, at_ms| with(access(side, "a", at_ms, cites(grant)), json!({"historic": false}));

    let provided = model.add(HEFEI, &live("provider", model.now));
    model.now += 5 * DAY;
    let consumed = model.add(BOZHOU, &live("consumer", model.now));
    assert_eq!(model.leaves_with("missing", &ALWAYS), [provided, consumed]);

    let inbox = model.findings(BOZHOU, Some(BOZHOU));
    assert_eq!(Vec::from_iter(inbox.iter().map(|finding| &finding["type"])), ["missing"]);

    model.say(&saying(Answer::Explain), &[provided], &Selection::default()).unwrap();
    assert_eq!(model.findings(BOZHOU, Some(BOZHOU))[0]["state"], "answered");
}

#[test]
fn halves_on_either_side_of_midnight_count_once_at_the_earlier() {
    let (mut model, grant) = granted(json!({}));
    model.add(HEFEI, &access("provider", "a", THEN - 1, cites(grant)));
    model.add(BOZHOU, &access("consumer", "a", THEN, cites(grant)));

    assert_eq!(model.reconcile(AUDITOR, &(THEN - DAY..THEN))["counts"]["matched"], 1);
    assert_eq!(model.reconcile(AUDITOR, &(THEN..THEN + DAY))["counts"]["matched"], 0);
    model.check_split(AUDITOR, &[THEN - DAY, THEN, THEN + DAY]);
}

#[test]
fn a_use_at_midnight_and_its_finding_count_on_the_same_day() {
    for [provided_at, consumed_at] in [[THEN - 3_000, THEN + 3_000], [THEN + 3_000, THEN - 3_000]] {
        let (mut model, _) = granted(json!({}));
        model.add(HEFEI, &access("provider", "a", provided_at, json!({})));
        model.add(BOZHOU, &access("consumer", "a", consumed_at, json!({})));

        for day in [THEN - DAY..THEN, THEN..THEN + DAY] {
            let report = model.reconcile(AUDITOR, &day);
            let open = report["states"][0]["open"].as_u64().unwrap_or(0);

            assert_eq!([&report["counts"]["matched"], &report["pilot"]["served_claimed"]], [open; 2]);
            assert!(list(&report["exchanges"]).iter().all(|line| line["occurred_at_ms"] == consumed_at));
        }
        model.check_split(AUDITOR, &[THEN - DAY, THEN, THEN + DAY]);
    }
}

#[test]
fn one_report_is_not_the_other_half_of_two_uses_on_the_days_around_it() {
    let (mut model, _) = granted(json!({}));
    let leaves = [
        model.add(HEFEI, &access("provider", "a", THEN - HOUR, json!({}))),
        model.add(BOZHOU, &access("consumer", "a", THEN + 12 * HOUR, json!({}))),
        model.add(HEFEI, &access("provider", "a", THEN + 25 * HOUR, json!({}))),
    ];

    assert_eq!(model.reconcile(AUDITOR, &ALWAYS)["counts"]["ambiguous"], 3);
    assert_eq!(model.leaves_with("outside_grant", &ALWAYS), leaves);
    model.check_split(AUDITOR, &[THEN - DAY, THEN, THEN + DAY, THEN + 2 * DAY]);
}

#[test]
fn a_withheld_span_may_be_the_other_half_only_on_the_days_that_it_reaches() {
    let (mut model, _) = granted(json!({}));
    let unowned = json!({"provider": "org:port", "consumer": "org:shop"});
    let span = json!({"occurred_at": {"from_ms": THEN - 9 * DAY, "until_ms": THEN}});

    model.add(BOZHOU, &with(access("consumer", "a", 0, unowned.clone()), span));
    model.add(HEFEI, &access("provider", "a", THEN - DAY, unowned.clone()));
    model.add(HEFEI, &access("provider", "b", THEN + 5 * DAY, unowned));

    let counts = &model.reconcile(HEFEI, &ALWAYS)["counts"];
    assert_eq!([&counts["cannot_tell"], &counts["one_sided"]], [1, 1]);
    model.check_split(HEFEI, &[0, THEN - DAY, THEN + 5 * DAY, NOW]);
}

#[test]
fn a_stale_copy_misses_a_half_once_any_of_its_records_is_a_day_younger() {
    let (mut model, grant) = granted(json!({}));
    model.may_be_stale = true;
    let alone = model.add(HEFEI, &access("provider", "a", THEN, cites(grant)));
    assert_eq!(model.leaves_with("missing", &(THEN..THEN + DAY)), [0; 0]);

    model.now += 2 * DAY;
    model.add(HEFEI, &published(model.now, "dataset:other", HEALTH));
    assert_eq!(model.leaves_with("missing", &(THEN..THEN + DAY)), [alone]);
}

/// Reports that share few IDs, so that what a day sees decides how they pair.
struct Tangle {
    random: Random,
    is_of_deliveries: bool,
    data_set: &'static str,
}

impl Tangle {
    fn time(&mut self) -> u64 {
        let step = if self.is_of_deliveries { 16 * DAY } else { DAY };
        let day = THEN - step * self.random.below(7);
        day + self.random.pick(&[0, 1_000, HOUR, 12 * HOUR, DAY - 1_000, DAY - 1])
    }

    fn report(&mut self) -> (u32, Value) {
        let (side, owner) = self.random.pick(&[("provider", HEFEI), ("consumer", BOZHOU)]);
        let stated = json!({
            "exchange": self.random.pick(&["a", "a", "b", "c"]),
            "provider": self.random.pick(&[HEALTH, HEALTH, HEALTH, HEALTH, "org:port"]),
            "consumer": self.random.pick(&[CLINIC, CLINIC, CLINIC, "org:shop"]),
            "rows": self.random.pick(&[1, 1, 2]),
        });

        let from_ms = self.time();
        let data_set = json!({"data_set": self.data_set});
        let mut report = match side {
            _ if !self.is_of_deliveries => access(side, "", from_ms, with(stated, data_set)),
            "provider" => record("data_delivered", from_ms, with(stated, data_set)),
            _ => record("delivery_acknowledged", from_ms, stated),
        };
        if self.random.one_in(6) {
            report["occurred_at"]["until_ms"] = json!(from_ms + self.random.pick(&[1_000, DAY, 4 * DAY]));
        }

        (if self.random.one_in(8) { WUHU } else { owner }, report)
    }

    fn write(&mut self, model: &mut Model) {
        let (bureau, report) = self.report();
        let leaf = model.add(bureau, &report);

        if self.random.one_in(5) {
            let what = self.random.pick(&["accept outside-grant", "accept missing"]);
            model.add(BOZHOU, &reply(model.now, what, leaf, &[]));
        }
        while self.random.one_in(4) {
            let moved = correction(model.now, leaf, "occurred_at", muniment_io::utc(UnixMillis(self.time())));
            model.add(bureau, &if self.random.one_in(4) { confidential(moved) } else { moved });
        }
    }
}

#[test]
fn any_split_of_tangled_reports_adds_up() {
    let (empty, _) = granted(json!({}));

    crate::for_each_seed(300, |seed| {
        let mut model = empty.clone();
        let data_set = if seed % 3 == 0 { "xroad:DEV/ORG/1/a/service" } else { DATA_SET };
        let mut tangle = Tangle { random: Random(seed), is_of_deliveries: seed % 4 == 0, data_set };
        (0..12).for_each(|_| tangle.write(&mut model));

        let caller = tangle.random.pick(&[AUDITOR, HEFEI, BOZHOU, WUHU]);
        model.check_split(caller, &[0, tangle.time(), tangle.time(), tangle.time(), u64::MAX]);
        model.check_counted_once();
    });
}
