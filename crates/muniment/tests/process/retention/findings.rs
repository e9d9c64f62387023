//! What stores, lists of findings and reports show of deleted reports.

use std::fs;
use std::path::Path;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use muniment_core::v1::{AccessExecuted, Side};
use muniment_core::{Suite, UnixMillis};
use muniment_io::utc;
use muniment_object_store::{FjallTable, Table as _};
use serde_json::{Value, json};

use super::{AgingLedger, DAY_MS, History};
use crate::invariants::list;
use crate::ledger::json;

const FOLLOW: &str = "muniment finding watch --once --store store";

fn tag_of(exchange: &str) -> Vec<u8> {
    Suite::Blake3.hash(&[exchange.as_bytes()]).0.to_vec()
}

/// Hefei reports its own use of a person's data without a grant, and returns the leaf.
fn misuse(ledger: &AgingLedger, exchange: &str) -> u64 {
    let access = AccessExecuted {
        side: Side::Consumer.into(),
        exchange: exchange.to_owned(),
        provider: "org:registry".to_owned(),
        consumer: "bureau:hefei".to_owned(),
        authorisation: None,
        subjects: 1,
        subject_tags: vec![tag_of(exchange)],
        ..ledger.access()
    };
    ledger.write(&[ledger.report(access)])[0]
}

fn open_case(ledger: &AgingLedger, supervisor: &str, leaf: u64) -> Value {
    let open = format!(
        "muniment case open {leaf} --against hefei --type outside-grant --answer-by 2999-01-01 --ground Why -o json"
    );
    json(&ledger.bureaus.admin(supervisor, &open).expect_code(0))["leaf"].clone()
}

fn close_case(ledger: &AgingLedger, supervisor: &str, case: &Value, outcome: &str) {
    let close = format!("muniment case close {case} --outcome {outcome} --text Decided");
    ledger.bureaus.admin(supervisor, &close).expect_code(0);
}

/// Every file below a path.
fn files(path: &Path) -> Vec<Vec<u8>> {
    if path.is_dir() {
        return fs::read_dir(path).unwrap().flat_map(|entry| files(&entry.unwrap().path())).collect();
    }
    vec![fs::read(path).unwrap()]
}

/// Whether a store has a tag: raw, in hexadecimal or in base64. The table's rows are also read through its engine,
/// which undoes any compression.
fn has_tag(store: &Path, tag: &[u8]) -> bool {
    let mut contents = files(store);
    let mut add_row = |key: &[u8], value: &[u8]| {
        contents.push([key, value].concat());
        true
    };
    FjallTable::open(&store.join("table")).unwrap().snapshot().scan(&[], &mut add_row).unwrap();

    // Within a longer text, base64 can begin a group of three bytes anywhere.
    let hex = muniment_core::hex(tag);
    let mut forms = vec![tag.to_vec(), hex.to_uppercase().into_bytes(), hex.into_bytes()];
    forms.extend((0..3).map(|start| STANDARD.encode(&tag[start..start + 30]).into_bytes()));

    let has = |content: &[u8], form: &[u8]| content.windows(form.len()).any(|window| window == form);
    contents.iter().any(|content| forms.iter().any(|form| has(content, form)))
}

#[test]
fn a_store_has_no_tag_of_a_deleted_report_that_a_case_named() {
    let mut leaves = [0; 2];
    let history = History::with(&["hefei"], |ledger| {
        ledger.appoint("hefei", &["ROLE_SUPERVISOR"]);
        leaves = ["closed-early", "closed-late"].map(|exchange| misuse(ledger, exchange));
    });
    let Some(History { mut ledger, .. }) = history else { return };

    let [early, late] = leaves.map(|leaf| open_case(&ledger, "hefei", leaf));
    close_case(&ledger, "hefei", &early, "upheld");
    misuse(&ledger, "recent");

    let store = ledger.bureaus.at("store");
    let stored_tags =
        || ["closed-early", "closed-late", "recent"].map(|exchange| has_tag(&store, &tag_of(exchange)));
    ledger.run(FOLLOW).expect_code(0);
    assert_eq!(stored_tags(), [true; 3]);

    // The open case makes members keep the expired reports, so the store is rebuilt while they still serve them.
    ledger.adopt_floor(3);
    ledger.pass_notice();
    ledger.run(FOLLOW).expect_code(0);

    close_case(&ledger, "hefei", &late, "dismissed");
    ledger.wait_deleted("hefei/data", 0);
    ledger.run(FOLLOW).expect_code(0);
    assert_eq!(stored_tags(), [false, false, true]);
}

#[test]
fn an_established_misuse_stays_listed_after_its_report_is_deleted() {
    let mut leaves = [0; 3];
    let history = History::with(&["hefei", "bozhou"], |ledger| {
        ledger.appoint("bozhou", &["ROLE_SUPERVISOR"]);
        leaves = ["upheld", "accepted", "dismissed"].map(|exchange| misuse(ledger, exchange));
    });
    let Some(mut history) = history else { return };

    let [upheld, accepted, dismissed] = leaves;
    history.ledger.run(&format!("muniment finding accept {accepted} {dismissed}")).expect_code(0);
    for (leaf, outcome) in [(upheld, "upheld"), (dismissed, "dismissed")] {
        let case = open_case(&history.ledger, "bozhou", leaf);
        close_case(&history.ledger, "bozhou", &case, outcome);
    }

    history.delete();
    let ledger = &history.ledger;
    ledger.run(FOLLOW).expect_code(0);

    let expected = [json!([accepted, "accepted", true]), json!([upheld, "upheld", true])];
    for (code, options) in [("hefei", ""), ("hefei", "--store store"), ("bozhou", "--all")] {
        let command = format!("muniment finding list --state established {options} -o json");
        let listed = json(&ledger.bureaus.admin(code, &command).expect_code(0));

        let rows = list(&listed)
            .iter()
            .map(|finding| json!([finding["leaf"], finding["reason"], finding["expired"]]));
        assert_eq!(Vec::from_iter(rows), expected, "{code} {options}");
    }

    let table = ledger.run("muniment finding list --state established").expect_code(0).stdout;
    assert!(table.contains("the report has expired, so only the decision is known"), "{table}");
}

#[test]
fn a_period_whose_reports_are_deleted_never_reads_as_empty() {
    let mut first_day_ms = 0;
    let Some(mut history) = History::with(&["hefei"], |ledger| first_day_ms = ledger.now_ms()) else {
        return;
    };

    history.delete();
    let ledger = &history.ledger;
    ledger.run(FOLLOW).expect_code(0);

    let day = |ms: u64| utc(UnixMillis(ms / DAY_MS * DAY_MS));
    let [start, end] = [first_day_ms - DAY_MS, first_day_ms + 2 * DAY_MS].map(day);
    let [recent, tomorrow] = [ledger.now_ms() - 60 * DAY_MS, ledger.now_ms() + DAY_MS].map(day);
    let compare = |from: &str, until: &str| {
        format!("muniment report effectiveness --before {from}..{until} --after {recent}..{tomorrow}")
    };

    for options in ["", "-o json", "-o csv", "--store store"] {
        for command in [
            compare(&start, &end),
            format!("muniment report reconcile --since {start} --until {end}"),
            format!("muniment finding list --state open --until {end}"),
        ] {
            let refused = ledger.run(&format!("{command} {options}")).expect_code(2);
            assert!(
                refused.stdout.is_empty() && refused.stderr.contains("have expired"),
                "{}",
                refused.stderr
            );
        }
    }

    let floor_of = |command: &str| {
        json(&ledger.run(&format!("{command} -o json")).expect_code(0))["basis"]["expired_before_ms"].as_u64()
    };
    let floor_ms = floor_of(&compare(&start, &recent)).expect("the first period begins before the floor");
    assert_eq!(floor_of("muniment report reconcile"), Some(floor_ms));
    assert_eq!(floor_of(&format!("muniment report reconcile --since {recent}")), None);

    let csv = ledger.run(&format!("{} -o csv", compare(&start, &recent))).expect_code(0).stdout;
    assert!(csv.contains(&format!("expired_before,{},,", utc(UnixMillis(floor_ms)))), "{csv}");
}
