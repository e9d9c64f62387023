//! What no rival can change, checked on a ledger in memory and on a running one.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use serde_json::{Value, json};

use crate::model::Model;
use crate::samples::{AUDITOR, BOZHOU, DAY, HEFEI, WUHU};
use crate::traffic::{DAYS, set_up};

const STEPS: u64 = 12;
const STATES: [&str; 4] = ["open", "answered", "established", "cleared"];
const CLEARING_REASONS: [&str; 3] = ["corrected", "covered_afterwards", "dismissed"];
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
    let period = start..start + DAY * (1 + seed % 2);
    let mut earlier = Vec::new();
    for step in 0..STEPS {
        honest.honest(run, step);
        (0..2).for_each(|_| rival.rival(run, step));
        if (STEPS - 1 - step).is_multiple_of(4) {
            let later = within(&period, &run.findings(AUDITOR, None));
            check_nothing_vanishes(&earlier, &later, seed);
            earlier = later;
        }
    }

    let all = run.reconcile(AUDITOR, &ALWAYS);
    let findings = run.findings(AUDITOR, None);
    for (report, period) in [(&run.reconcile(AUDITOR, &period), &period), (&all, &ALWAYS)] {
        assert_eq!(honest_figures(report), honest_figures(&calm.reconcile(AUDITOR, period)), "seed {seed}");
        check_totals(report, &within(period, &findings));
    }

    assert_eq!(honest_states(&findings), honest_states(&calm.findings(AUDITOR, None)), "seed {seed}");
    check_only_people_establish(&findings, seed);
    check_inboxes(run, &findings, seed);

    let views = run.views(AUDITOR);
    check_agreement(&all, &findings, &views, seed);
    check_cases(&views);
}

/// The findings whose claimed time begins in a period.
fn within(period: &Range<u64>, findings: &[Value]) -> Vec<Value> {
    let is_within = |finding: &&Value| period.contains(&finding["occurred_at_ms"].as_u64().unwrap());
    findings.iter().filter(is_within).cloned().collect()
}

/// Whether a finding rests on the word of another than the bureau concerned.
fn is_claim(finding: &Value) -> bool {
    finding["claimant"].is_u64() || finding["claimed_as"].is_string()
}

/// Whether the bureau concerned has itself submitted what shows a finding, or a person has established it.
fn needs_no_other_s_word(finding: &Value) -> bool {
    let is_in_own_record = !is_claim(finding) && finding["flags"] != json!([]);
    is_in_own_record || finding["state"] == "established"
}

fn is_cleared_by_records(finding: &Value) -> bool {
    finding["reason"] == "corrected" || finding["reason"] == "covered_afterwards"
}

fn is_about_pair(finding: &Value) -> bool {
    finding["type"] == "missing" || finding["type"] == "differs"
}

/// How the honest bureaus report, and the totals of their claims about each other's reports. The totals about uses do
/// not tell their claims from the rival's, so [`honest_states`] compares those findings.
fn honest_figures(report: &Value) -> Vec<&Value> {
    let is_honest = |bureau: &Value| *bureau == HEFEI || *bureau == BOZHOU;
    let is_counted = |row: &&Value| is_about_pair(row) && is_honest(&row["other"]);

    let states = list(&report["states"]).iter().filter(is_counted);
    list(&report["facts"]).iter().chain(states).filter(|row| is_honest(&row["bureau"])).collect()
}

/// The findings about the honest bureaus, without the rival's undecided claims. The rival's records shift all leaves.
fn honest_states(findings: &[Value]) -> Vec<String> {
    let is_honest = |bureau: &Value| *bureau == HEFEI || *bureau == BOZHOU;
    let is_rival_s_claim =
        |finding: &Value| !is_honest(&finding["submitter"]) && !needs_no_other_s_word(finding);
    let honest =
        findings.iter().filter(|finding| is_honest(&finding["bureau"]) && !is_rival_s_claim(finding));

    let in_words = |finding: &Value| {
        let what = fields(finding, &["exchange", "submitter", "type", "bureau", "data_of", "occurred_at_ms"]);
        let progress = fields(finding, &["state", "reason", "source"]);
        format!("{what} {progress}, counted: {}", finding["duplicate_of"].is_null())
    };
    let mut states: Vec<_> = honest.map(in_words).collect();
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

fn check_nothing_vanishes(earlier: &[Value], later: &[Value], seed: u64) {
    let identity = |finding: &Value| fields(finding, &["leaf", "type", "bureau"]);
    let remaining: BTreeSet<String> = later.iter().map(identity).collect();

    for finding in
        earlier.iter().filter(|finding| finding["bureau"].is_u64() && needs_no_other_s_word(finding))
    {
        assert!(remaining.contains(&identity(finding)), "seed {seed}: {finding} has vanished");
    }
}

fn fields(finding: &Value, names: &[&str]) -> String {
    json!(Vec::from_iter(names.iter().map(|name| &finding[name]))).to_string()
}

/// What every output must say alike about a finding.
fn key(finding: &Value) -> String {
    fields(finding, &["leaf", "type", "state", "reason", "bureau", "claimant", "reply"])
}

fn check_inboxes(run: &impl Run, findings: &[Value], seed: u64) {
    for bureau in [HEFEI, BOZHOU, WUHU] {
        let inbox = run.findings(bureau, Some(bureau));
        let against_it = findings.iter().filter(|finding| finding["bureau"] == bureau);

        for claim in against_it.filter(|finding| is_claim(finding) && !is_cleared_by_records(finding)) {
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
        }
    }
}

/// Whether an inbox lists a claim as the auditor does. A reply passes between halves that are paired, so it may
/// differ where the claimant's confidential correction pairs them differently for the two.
fn is_same_claim(run: &impl Run, bureau: u32, listed: &Value, claim: &Value) -> bool {
    let identity = |finding: &Value| fields(finding, &["leaf", "type", "bureau", "claimant"]);
    if identity(listed) != identity(claim) || is_cleared_by_records(listed) {
        return false;
    }

    let corrections = |caller| {
        let view = run.views(caller).into_iter().find(|view| view["leaf"] == claim["leaf"]);
        view.unwrap()["corrections"].clone()
    };
    let is_paired_differently = listed["other_leaf"] != claim["other_leaf"];

    key(listed) == key(claim) || is_paired_differently && corrections(bureau) != corrections(AUDITOR)
}

fn check_agreement(report: &Value, findings: &[Value], views: &[Value], seed: u64) {
    // A view lacks the other half. It has a dismissed `missing` or `differs`, but cannot tell if that has ended.
    let needs_other_half = |finding: &Value| is_about_pair(finding) && finding["state"] != "established";
    let listed: BTreeSet<String> = findings.iter().map(key).collect();

    let of_views = Vec::from_iter(views.iter().flat_map(|view| list(&view["findings"])));
    let viewed: BTreeSet<String> = of_views.iter().copied().map(key).collect();
    for finding in findings.iter().filter(|finding| !needs_other_half(finding)) {
        assert!(viewed.contains(&key(finding)), "seed {seed}: no view has {finding}");
    }

    // A list has a repeated claim once.
    for finding in of_views.into_iter().filter(|finding| needs_no_other_s_word(finding)) {
        let may_be_left_out = is_cleared_by_records(finding) && finding["type"] != "form";
        assert!(may_be_left_out || listed.contains(&key(finding)), "seed {seed}: the list lacks {finding}");
    }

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
    finding["state"] == "established" || finding["state"] == "cleared" || finding["type"] == "form"
}

/// Checks that a report's `states`, and its counts of the type `form`, count exactly these findings.
pub(crate) fn check_totals(report: &Value, findings: &[Value]) {
    let mut listed = BTreeMap::<_, u64>::new();
    for finding in findings.iter().filter(|finding| finding["duplicate_of"].is_null()) {
        for total in totals_of(finding) {
            *listed.entry(total).or_default() += 1;
        }
    }

    let mut counted = BTreeMap::new();
    for row in list(&report["states"]) {
        for column in STATES.into_iter().chain(CLEARING_REASONS) {
            let total = json!([row["bureau"], row["other"], row["type"], column]);
            counted.insert(total.to_string(), row[column].as_u64().unwrap());
        }
    }
    for row in list(&report["facts"]) {
        counted.insert(json!([row["bureau"], "form"]).to_string(), row["form"].as_u64().unwrap());
    }

    counted.retain(|_, count| *count > 0);
    assert_eq!(counted, listed);

    check_overview(report);
}

/// Checks that the figures which a page prints of a report add up.
fn check_overview(report: &Value) {
    let overview = &report["traffic"]["overview"];
    let number = |value: &Value| value.as_u64().unwrap();

    for part in ["days", "pairs", "data_sets"] {
        let served: u64 = list(&overview[part]).iter().map(|row| number(&row["served"])).sum();
        assert_eq!(overview["served"], served, "{part}");
    }

    let parts: u64 =
        ["served", "not_served", "between_others"].map(|name| number(&overview[name])).iter().sum();
    let statuses =
        report["counts"].as_object().unwrap().iter().filter(|(status, _)| *status != "third_party");
    assert_eq!([parts, statuses.map(|(_, count)| number(count)).sum()], [number(&overview["exchanges"]); 2]);

    if report["reader"]["reads_all"] == false {
        let own: u64 = ["provided", "received", "within"].map(|name| number(&overview[name])).iter().sum();
        assert_eq!(overview["served"], own);
    }
}

/// Checks that all views show a case alike, and that it says of each record what that record's findings say.
pub(crate) fn check_cases(views: &[Value]) {
    let mut shown = BTreeMap::new();

    for view in views {
        for case in list(&view["cases"]) {
            assert_eq!(*shown.entry(case["leaf"].as_u64()).or_insert(case), case);
        }

        for finding in list(&view["findings"]).iter().filter(|finding| finding["moved"] == false) {
            let is_marked =
                |case: &&Value| case["leaf"] == finding["case"]["leaf"] && case["state"] == "closed";
            let Some(case) = list(&view["cases"]).iter().find(is_marked) else { continue };

            let decides = list(&case["closing"]["decides"]).contains(&view["leaf"]);
            let is_void = !finding["case"]["only_a_claim"].is_null();
            assert!(!(decides && is_void), "{finding}\n{case}");

            let gives_state =
                finding["reason"] == case["closing"]["outcome"] && finding["duplicate_of"].is_null();
            assert!(decides || !gives_state, "{finding}\n{case}");
        }
    }
}

/// The totals that must count a finding.
fn totals_of(finding: &Value) -> Vec<String> {
    if finding["type"] == "form" {
        return vec![json!([finding["bureau"], "form"]).to_string()];
    }

    let other = if is_about_pair(finding) { &finding["claimant"] } else { &finding["data_of"] };
    let mut columns = vec![&finding["state"]];
    if finding["state"] == "cleared" {
        columns.push(&finding["reason"]);
    }

    let total = |column: &Value| json!([finding["bureau"], other, finding["type"], column]).to_string();
    columns.into_iter().map(total).collect()
}
