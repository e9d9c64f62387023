//! The ledger of `munimentd dev --sample` shows what its generator put in, and nothing else.

use std::collections::{BTreeMap, BTreeSet};
use std::process::Command;

use muniment_core::v1::Side;
use muniment_core::{LedgerId, UnixMillis};
use muniment_synthetic::generator::Sample;
use serde_json::{Value, json};

use crate::ledger::{Ledger, json, now_ms};
use crate::muniment::ended;
use crate::queries::run;

const DAY_MS: u64 = 86_400_000;

fn audit(ledger: &Ledger, command: &str) -> Value {
    json(&run(ledger, "auditor", &format!("{command} -o json")).expect_code(0))
}

fn list(value: &Value) -> &[Value] {
    value.as_array().unwrap_or_else(|| panic!("{value}"))
}

#[test]
fn the_sample_reconciles_as_it_was_generated() {
    let ledger = Ledger::of_members("3 --sample");
    check_reconciliation(&ledger);
    let of_bozhou = check_names(&ledger);
    check_effectiveness(&ledger);
    check_stories(&ledger);
    check_findings(&ledger);
    crate::findings::search::check_search(&ledger, of_bozhou);
}

fn check_reconciliation(ledger: &Ledger) {
    // The sample's omissions depend on neither the ledger nor the time.
    let sample = Sample::new(LedgerId([0; 32]), &["Hefei", "Bozhou", "Wuhu"], UnixMillis(1 << 40)).unwrap();
    let omitted = sample.omissions().iter().map(|it| (it.exchange.as_str(), it.side));
    let report = audit(ledger, "report reconcile --all");
    let is_alone = |line: &&Value| line["status"] == "one_sided" || line["status"] == "pending";
    let found = list(&report["exchanges"]).iter().filter(is_alone).map(|line| {
        let side = if list(&line["provider_leaves"]).is_empty() { Side::Provider } else { Side::Consumer };
        (line["exchange"].as_str().unwrap(), side)
    });
    let [mut found, mut omitted]: [Vec<_>; 2] = [found.collect(), omitted.collect()];
    found.sort_unstable();
    omitted.sort_unstable();
    assert_eq!(found, omitted);
    let owed = |bureau| sample.omissions().iter().filter(|it| it.bureau.0 == bureau).count();
    assert!(owed(2) > 4 * (owed(1) + owed(3)), "{} {} {}", owed(1), owed(2), owed(3));
    assert_eq!(report["counts"]["ambiguous"], 4);
}

/// Every access is reported by the owner of its side's name, but one, and all its names have titles. Returns
/// the leaves of those whose consumer is Bozhou's.
fn check_names(ledger: &Ledger) -> Vec<u64> {
    let mut owners = BTreeMap::new();
    for record in list(&audit(ledger, "query --kind vocabulary_adopted")) {
        let adopted = &record["record"]["vocabulary_adopted"];
        let owner: u64 = adopted["name"].as_str().unwrap().strip_prefix("parties/").unwrap().parse().unwrap();
        for word in list(&adopted["words"]) {
            assert!(word["label"].as_str().unwrap().contains(' '), "{word}");
            owners.insert(word["code"].to_string(), owner);
        }
    }
    let listed = run(ledger, "hefei", "party list").expect_code(0).stdout;
    assert!(listed.contains("Bozhou Civil Affairs Department"), "{listed}");
    let catalogue = audit(ledger, "query --kind catalogue_published");
    let field = |name: &str| -> BTreeSet<String> {
        list(&catalogue).iter().map(|it| it["record"]["catalogue_published"][name].to_string()).collect()
    };
    let data_sets = field("data_set");
    assert_eq!(field("title").len(), data_sets.len(), "each has a title of its own");
    let (mut refused, mut untagged, mut foreign, mut of_bozhou) = (0, 0, 0, Vec::new());
    for record in list(&audit(ledger, "query --kind access_executed")) {
        let access = &record["record"]["access_executed"];
        let [provider, consumer] = ["provider", "consumer"].map(|side| owners[&access[side].to_string()]);
        foreign += usize::from(
            record["submitter"] != if access["side"] == "SIDE_PROVIDER" { provider } else { consumer },
        );
        of_bozhou.extend(record["leaf"].as_u64().filter(|_| consumer == 2));
        assert!(data_sets.contains(&access["data_set"].to_string()), "{record}");
        refused += usize::from(access["outcome"] == "OUTCOME_REFUSED");
        untagged += usize::from(access["subject_tags"].is_null());
    }
    assert_eq!((refused, untagged, foreign), (62, 8, 1), "only the four scripted cases name nobody");
    of_bozhou.sort_unstable();
    of_bozhou
}

fn check_effectiveness(ledger: &Ledger) {
    let day = |ms: u64| chrono::DateTime::from_timestamp_millis(ms.try_into().unwrap()).unwrap().date_naive();
    let [start, middle, end] = [32, 16, 0].map(|days| day(now_ms() + DAY_MS - days * DAY_MS));
    let report =
        audit(ledger, &format!("report effectiveness --before {start}..{middle} --after {middle}..{end}"));
    let [before, after] = ["before", "after"].map(|period| &report[period]["figures"]);
    let number =
        |figures: &Value, name: &str| figures[name].as_f64().unwrap_or_else(|| panic!("{name}: {figures}"));
    assert!(
        number(before, "two_sided_percent") + 3.0 < number(after, "two_sided_percent"),
        "{before} {after}"
    );
    assert_eq!(
        (&before["delay_median_ms"], &before["A04"]),
        (&Value::Null, &json!(0)),
        "all of it is historic"
    );
    assert!(number(after, "delay_p95_ms") < 3_600_000.0, "{after}");
    let rates = after.as_object().unwrap().iter().filter(|(name, _)| name.ends_with("_percent_of_judged"));
    assert!(rates.filter_map(|(_, rate)| rate.as_f64()).all(|rate| rate < 25.0), "{after}");
    assert_eq!((&after["T01"], &after["A04"]), (&json!(3), &json!(3)));
    assert!(
        number(after, "A04_percent_of_judged") < 5.0 && number(after, "flagged_percent") < 5.0,
        "{after}"
    );
}

fn check_stories(ledger: &Ledger) {
    let flags = |options: &str| -> String {
        list(&audit(ledger, &format!("query {options}")))
            .iter()
            .map(|record| record["flags"].to_string())
            .collect()
    };
    let licence = flags("--licence licence:food-business/0417");
    assert_eq!(licence, "[]".repeat(7) + r#"["L01"]"#, "issued, five uses, revoked, and one more");
    let accesses = flags("--data-set dataset:insurance-status --kind access_executed");
    assert_eq!(accesses, "[]".repeat(10) + &r#"["A03"]"#.repeat(2));
}

/// Tables show the states of findings, and list bureaus by number although Bozhou omits the most.
fn check_findings(ledger: &Ledger) {
    let text = |command: &str| run(ledger, "auditor", command).expect_code(0).stdout;
    let records = text("query --data-set dataset:insurance-claims");
    for (words, count) in [
        ("[attempt concerning bozhou, in both sides' records: answered;", 2),
        ("[outside-grant concerning bozhou, in hefei's record: answered; this use cites no grant; denied", 1),
        ("[outside-grant concerning bozhou, in hefei's record: established; accepted in leaf", 1),
        ("[outside-grant concerning bozhou, in hefei's record: established; explained in leaf", 1),
        ("[wuhu states; the name org:social-assistance is bozhou's; no finding]", 1),
        ("[rechecked: no flag; outside-grant concerning bozhou, in its own record: cleared; corrected]", 1),
    ] {
        assert_eq!(records.matches(words).count(), count, "{words}: {records}");
    }
    let periods = "effectiveness --before 2001-01..2001-02 --after 2001-02..2999-01";
    for command in ["reconcile --by bureau", &format!("{periods} --by bureau")] {
        let table = text(&format!("report {command}"));
        let (states, reports) = table.rsplit_once("\n\n").unwrap();
        let order: Vec<_> = reports.lines().skip(2).map(|line| line.split(' ').next().unwrap()).collect();
        assert_eq!(order, ["hefei", "bozhou", "wuhu"], "{table}");
        assert!(!reports.contains("MISSING") && states.contains("CONCERNS  OTHER SIDE"), "{table}");
    }
    assert!(!text("report reconcile --by consumer").contains("MISSING"));
    check_manual(ledger);
}

/// Runs the manual's commands. `$LEAF` is the last unanswered finding in Bozhou's own records, and `$CASE` the last
/// case.
fn check_manual(ledger: &Ledger) {
    let states = || Vec::from_iter(list(&audit(ledger, "case list")).iter().map(|it| it["state"].clone()));
    assert_eq!(states(), ["closed", "answered", "open", "overdue"]);
    let last = |command: &str| list(&audit(ledger, command)).last().unwrap()["leaf"].to_string();
    let unanswered = audit(ledger, "finding list --bureau bozhou --unanswered --type outside-grant");
    let own = list(&unanswered).iter().rfind(|finding| finding["claimant"].is_null());
    let leaf = own.unwrap()["leaf"].to_string();
    let report = last("record list --submitter bozhou --kind access_executed --limit 1");
    let manual = include_str!("../../../../docs/findings.md");
    let commands =
        manual.lines().filter(|line| line.starts_with("muniment ") && !line.contains("finding watch"));
    let run = |line: &str| {
        let mut shell = Command::new("sh");
        let program = format!("muniment() {{ '{}' \"$@\"; }}", env!("CARGO_BIN_EXE_muniment"));
        shell.args(["-c", &format!("{program}; {line}")]).env("LEAF", &leaf).env("REPORT", &report);
        shell.env("MUNIMENT_CONFIG", ledger.config()).env("MUNIMENT_CONTEXT", "auditor");
        shell.envs(line.contains("$CASE").then(|| ("CASE", last("case list"))));
        ended(&mut shell).expect_code(0).stdout
    };
    assert_eq!(commands.filter(|line| !run(line).is_empty()).count(), 17);
    assert_eq!(states(), ["closed", "answered", "open", "overdue", "closed"]);
}
