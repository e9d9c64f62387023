//! What no rival can change, checked on a ledger in memory and on a running one.

use std::collections::BTreeSet;
use std::ops::Range;

use serde_json::{Value, json};

use crate::model::Model;
use crate::samples::{AUDITOR, BOZHOU, DAY, HEFEI, WUHU, with};
use crate::traffic::{DAYS, set_up};

const STEPS: u64 = 12;
pub(crate) const ALWAYS: Range<u64> = 0..u64::MAX;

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
    assert_eq!(honest_states(&findings), honest_states(&calm.findings(AUDITOR, None)), "seed {seed}");
    check_only_people_establish(&findings, seed);
    check_inboxes(run, &findings, seed);
    check_agreement(&all, &findings, &run.views(AUDITOR), seed);
    check_claims(&all, &findings, seed);
    check_facts(&all, &findings, seed);
}

/// The honest bureaus' facts, and their claims about each other.
fn honest_figures(report: &Value) -> Vec<&Value> {
    let is_honest = |bureau: &Value| *bureau == HEFEI || *bureau == BOZHOU;
    let is_counted = |it: &&Value| it["type"] != "withdrawn";
    let claims = list(&report["claims"]).iter().filter(|it| is_honest(&it["claimant"])).filter(is_counted);
    list(&report["facts"]).iter().chain(claims).filter(|it| is_honest(&it["bureau"])).collect()
}

/// The states of the findings about the honest bureaus in their records. The rival's records shift all leaves.
fn honest_states(findings: &[Value]) -> Vec<String> {
    let is_honest = |bureau: &Value| *bureau == HEFEI || *bureau == BOZHOU;
    let honest =
        findings.iter().filter(|finding| is_honest(&finding["bureau"]) && is_honest(&finding["submitter"]));

    let fields = ["exchange", "submitter", "type", "bureau", "state", "reason", "source"];
    let mut states: Vec<_> =
        honest.map(|finding| json!(fields.map(|field| &finding[field])).to_string()).collect();
    states.sort_unstable();
    states
}

fn check_only_people_establish(findings: &[Value], seed: u64) {
    let counted = findings.iter().filter(|finding| finding["duplicate_of"].is_null());

    for finding in counted.filter(|finding| finding["state"] == "established") {
        let decision = if finding["reason"] == "upheld" { &finding["case"] } else { &finding["reply"] };
        assert!(decision.is_object(), "seed {seed}: {finding}");
    }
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
        let inbox = run.findings(bureau, Some(bureau));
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
                inbox.iter().any(|listed| is_same_claim(run, bureau, listed, claim)),
                "seed {seed}: {claim}\n{}\n{}",
                lines(AUDITOR),
                lines(bureau)
            );
            assert!(claim["claimant"].is_u64() || claim["claimed_as"].is_string(), "seed {seed}: {claim}");
        }
    }
}

/// Whether an inbox lists a claim as the auditor does. A reply passes between halves that are paired, so it may
/// differ where the claimant's confidential correction pairs them differently for the two.
fn is_same_claim(run: &impl Run, bureau: u32, listed: &Value, claim: &Value) -> bool {
    let without_reply = |finding: &Value| key(&with(finding.clone(), json!({"reply": null})));
    if without_reply(listed) != without_reply(claim) {
        return false;
    }

    let corrections = |caller| {
        let view = run.views(caller).into_iter().find(|view| view["leaf"] == claim["leaf"]);
        view.unwrap()["corrections"].clone()
    };
    let is_paired_differently = listed["other_leaf"] != claim["other_leaf"];

    listed["reply"] == claim["reply"] || is_paired_differently && corrections(bureau) != corrections(AUDITOR)
}

fn check_agreement(report: &Value, findings: &[Value], views: &[Value], seed: u64) {
    // A view lacks the other half. It has a dismissed `missing` or `differs`, but cannot tell if that has ended.
    let needs_other_half = |finding: &Value| {
        let is_about_pair = finding["type"] == "missing" || finding["type"] == "differs";
        is_about_pair && finding["established_by"].is_null()
    };
    let keys = |all: &mut dyn Iterator<Item = &Value>, standing: &str| -> BTreeSet<String> {
        all.filter(|finding| finding["standing"] == standing && !needs_other_half(finding)).map(key).collect()
    };

    let of_views = |standing| keys(&mut views.iter().flat_map(|view| list(&view["findings"])), standing);
    assert_eq!(keys(&mut findings.iter(), "fact"), of_views("fact"), "seed {seed}");
    // A list has a repeated claim once, and a fact that was only moved as a fact.
    for standing in ["claim", "corrected_away", "retracted"] {
        let only_listed = &keys(&mut findings.iter(), standing) - &of_views(standing);
        assert_eq!(only_listed, BTreeSet::new(), "seed {seed}");
    }

    let listed: BTreeSet<String> = findings.iter().map(key).collect();
    for line in list(&report["exchanges"]) {
        assert!(list(&line["findings"]).iter().all(|it| listed.contains(&key(it))), "seed {seed}: {line}");
        for it in list(&line["reports"]) {
            let view = views.iter().find(|view| view["leaf"] == it["leaf"]).unwrap();
            assert_eq!(view["voice"], it["voice"], "seed {seed}: {line}");

            let is_third_party = line["status"] == "third_party";
            let may_all_stay = list(&view["findings"]).iter().all(may_stay_without_voice);
            assert!(!is_third_party || may_all_stay, "seed {seed}: {view}");
        }
    }
}

/// Whether a finding may be listed in a third party's report.
fn may_stay_without_voice(finding: &Value) -> bool {
    let rests_on_report = finding["standing"] == "claim" || finding["established_by"] == "own_record";
    let is_cleared = finding["standing"] == "corrected_away" || finding["reason"] == "dismissed";

    !rests_on_report || is_cleared || finding["type"] == "form"
}

pub(crate) fn is_in_claims_row(finding: &Value, row: &Value) -> bool {
    ["type", "claimant", "bureau"].iter().all(|field| finding[field] == row[field])
}

/// A decided finding is listed once, with its decision's standing. The totals also count what its record shows.
fn check_claims(report: &Value, findings: &[Value], seed: u64) {
    for row in list(&report["claims"]) {
        let listed = findings.iter().filter(|finding| is_in_claims_row(finding, row));
        let undecided = listed.clone().filter(|finding| finding["standing"] == "claim").count();
        let reopened = listed
            .filter(|finding| finding["standing"] == "retracted" || finding["outdated"] == true)
            .count();

        assert!((undecided..=undecided + reopened).any(|count| row["count"] == count), "seed {seed}: {row}");
    }
}

fn check_facts(report: &Value, findings: &[Value], seed: u64) {
    for row in list(&report["facts"]) {
        let listed = || findings.iter().filter(|finding| finding["bureau"] == row["bureau"]);
        let facts = |by: &'static str| {
            listed().filter(move |finding| finding["standing"] == "fact" && finding["established_by"] == by)
        };
        assert_eq!(row["accepted"], facts("acceptance").count(), "seed {seed}: {row}");
        assert_eq!(row["upheld"], facts("case").count(), "seed {seed}: {row}");

        // Each finding on the bureau's own word counts once: by its type, or as corrected away.
        let own = listed().filter(|finding| {
            finding["claimant"].is_null() && finding["claimed_as"].is_null() && finding["flags"] != json!([])
        });
        let mut counted = row["corrected_away"].as_u64().unwrap();

        for kind in ["outside_grant", "attempt", "over_quota", "form"] {
            let undecided = facts("own_record").filter(|finding| finding["type"] == kind).count();
            let decided =
                own.clone().filter(|finding| finding["type"] == kind && finding["established_by"] == "case");

            assert!(
                (undecided..=undecided + decided.count()).any(|count| row[kind] == count),
                "seed {seed}: {row}"
            );
            counted += row[kind].as_u64().unwrap();
        }
        assert_eq!(counted, own.count() as u64, "seed {seed}: {row}");
    }
}
