//! What no rival can change, checked on a ledger in memory and on a running one.

use std::collections::BTreeSet;
use std::ops::Range;

use serde_json::{Value, json};

use crate::model::Model;
use crate::samples::{AUDITOR, BOZHOU, DAY, HEFEI, WUHU};
use crate::traffic::{DAYS, set_up};

const STEPS: u64 = 12;
const ALWAYS: Range<u64> = 0..u64::MAX;

/// A ledger of four bureaus, and the JSON of its outputs.
pub(crate) trait Run {
    /// How long after the last record its outputs are made.
    const LATER_MS: u64;

    /// The record's leaf, unless it is refused.
    fn submit(&mut self, bureau: u32, record: &Value) -> Option<u64>;

    /// `muniment report reconcile --all`.
    fn reconcile(&self, caller: u32, period: &Range<u64>) -> Value;

    /// `muniment finding list`, about one bureau or all.
    fn findings(&self, caller: u32, bureau: Option<u32>) -> Vec<Value>;

    /// The view of each record.
    fn views(&self, caller: u32) -> Vec<Value>;
}

pub(crate) fn list(value: &Value) -> &[Value] {
    value.as_array().unwrap_or_else(|| panic!("{value}"))
}

/// Runs one seed's traffic with the rival, and compares it with a run in memory without.
pub(crate) fn check<R: Run>(seed: u64, now: u64, run: &mut R) {
    let mut calm = Model::new(now);
    calm.later = R::LATER_MS;
    let [mut honest, _] = set_up(&mut calm, seed, now);
    (0..STEPS).for_each(|step| honest.honest(&mut calm, step));

    let [mut honest, mut rival] = set_up(run, seed, now);
    let start = now - DAY * (1 + seed % DAYS);
    let (period, mut earlier) = (start..start + DAY * (1 + seed % 2), Value::Null);
    for step in 0..STEPS {
        honest.honest(run, step);
        (0..2).for_each(|_| rival.rival(run, step));
        if (STEPS - 1 - step).is_multiple_of(4) {
            let later = run.reconcile(AUDITOR, &period);
            check_no_fact_vanishes(&earlier, &later, seed);
            earlier = later;
        }
    }
    let all = run.reconcile(AUDITOR, &ALWAYS);
    for (report, period) in [(&earlier, &period), (&all, &ALWAYS)] {
        assert_eq!(honest_figures(report), honest_figures(&calm.reconcile(AUDITOR, period)), "seed {seed}");
    }
    let findings = run.findings(AUDITOR, None);
    check_inboxes(run, &findings, seed);
    check_agreement(&all, &findings, &run.views(AUDITOR), seed);
}

/// The honest bureaus' facts, and their claims about each other.
fn honest_figures(report: &Value) -> Vec<&Value> {
    let is_honest = |bureau: &Value| *bureau == HEFEI || *bureau == BOZHOU;
    let is_counted = |it: &&Value| it["type"] != "withdrawn";
    let claims = list(&report["claims"]).iter().filter(|it| is_honest(&it["claimant"])).filter(is_counted);
    list(&report["facts"]).iter().chain(claims).filter(|it| is_honest(&it["bureau"])).collect()
}

fn check_no_fact_vanishes(earlier: &Value, later: &Value, seed: u64) {
    let sum = |report: &Value, bureau: u32| -> u64 {
        let row = report["facts"].as_array().into_iter().flatten().find(|it| it["bureau"] == bureau);
        let facts = [
            "outside_grant",
            "attempt",
            "over_quota",
            "form",
            "accepted",
            "upheld",
            "corrected_away",
            "retracted",
        ];
        row.map_or(0, |row| facts.iter().map(|fact| row[fact].as_u64().unwrap()).sum())
    };
    for bureau in [HEFEI, BOZHOU, WUHU] {
        assert!(
            sum(earlier, bureau) <= sum(later, bureau),
            "seed {seed}: {} became {}",
            earlier["facts"],
            later["facts"]
        );
    }
}

/// What identifies a finding in any output.
fn key(finding: &Value) -> String {
    json!(
        ["leaf", "type", "standing", "established_by", "bureau", "claimant", "reply"]
            .map(|field| &finding[field])
    )
    .to_string()
}

fn check_inboxes(run: &impl Run, findings: &[Value], seed: u64) {
    for bureau in [HEFEI, BOZHOU, WUHU] {
        let inbox: BTreeSet<String> = run.findings(bureau, Some(bureau)).iter().map(key).collect();
        for claim in findings.iter().filter(|it| it["standing"] == "claim" && it["bureau"] == bureau) {
            let lines = |caller| {
                let report = run.reconcile(caller, &ALWAYS);
                json!(
                    list(&report["exchanges"])
                        .iter()
                        .filter(|it| it["exchange"] == claim["exchange"])
                        .collect::<Vec<_>>()
                )
            };
            assert!(
                inbox.contains(&key(claim)),
                "seed {seed}: {claim}\n{}\n{}",
                lines(AUDITOR),
                lines(bureau)
            );
            assert!(claim["claimant"].is_u64() || claim["claimed_as"].is_string(), "seed {seed}: {claim}");
        }
    }
}

fn check_agreement(report: &Value, findings: &[Value], views: &[Value], seed: u64) {
    let keys = |all: &mut dyn Iterator<Item = &Value>, standing: &str| -> BTreeSet<String> {
        all.filter(|it| {
            it["standing"] == standing
                && (standing != "claim" || it["type"] != "missing" && it["type"] != "differs")
        })
        .map(key)
        .collect()
    };
    let of_views = |standing| keys(&mut views.iter().flat_map(|view| list(&view["findings"])), standing);
    assert_eq!(keys(&mut findings.iter(), "fact"), of_views("fact"), "seed {seed}");
    // A list has a repeated claim once, and a fact that was only moved as a fact.
    for standing in ["claim", "corrected_away", "retracted"] {
        assert!(keys(&mut findings.iter(), standing).is_subset(&of_views(standing)), "seed {seed}");
    }
    let listed: BTreeSet<String> = findings.iter().map(key).collect();
    for line in list(&report["exchanges"]) {
        assert!(list(&line["findings"]).iter().all(|it| listed.contains(&key(it))), "seed {seed}: {line}");
        for it in list(&line["reports"]) {
            let view = views.iter().find(|view| view["leaf"] == it["leaf"]).unwrap();
            assert_eq!(view["voice"], it["voice"], "seed {seed}: {line}");
            assert!(
                line["status"] != "third_party"
                    || list(&view["findings"])
                        .iter()
                        .all(|it| it["standing"] != "claim" && it["established_by"] != "own_record"
                            || it["standing"] == "corrected_away"
                            || it["type"] == "form"),
                "seed {seed}: {view}"
            );
        }
    }
    let count =
        |is_counted: &dyn Fn(&Value) -> bool| json!(findings.iter().filter(|it| is_counted(it)).count());
    for row in list(&report["claims"]) {
        let is_same = |it: &Value| {
            it["standing"] == "claim"
                && ["type", "claimant", "bureau"].iter().all(|field| it[field] == row[field])
        };
        assert_eq!(row["count"], count(&is_same), "seed {seed}: {row}");
    }
    for (row, fact) in list(&report["facts"]).iter().flat_map(|row| {
        ["outside_grant", "attempt", "over_quota", "form", "accepted", "upheld"].map(|it| (row, it))
    }) {
        let is_same = |it: &Value| {
            let column = match it["established_by"].as_str() {
                Some("acceptance") => json!("accepted"),
                Some("case") => json!("upheld"),
                _ => it["type"].clone(),
            };
            it["standing"] == "fact" && column == fact && it["bureau"] == row["bureau"]
        };
        assert_eq!(row[fact], count(&is_same), "seed {seed}: {row}");
    }
}
