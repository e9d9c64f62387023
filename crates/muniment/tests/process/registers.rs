//! Importing catalogue entries, authorisations and the rows that cite them.

use std::fs;

use serde_json::{Value, json};

use crate::inputs::public_data;
use crate::ledger::{Ledger, json};
use crate::queries::run;

/// Imports the file `rows`. Returns how many records were appended, present, flagged, and bad or refused.
fn import(ledger: &Ledger, mapping: &str) -> [u64; 4] {
    let line = format!("record import rows --mapping nhs-{mapping} --yes --unlisted -o json");
    let report = json(&run(ledger, "hefei", &line));
    let count = |name: &str| report[name].as_u64().unwrap();
    [count("appended"), count("duplicates"), count("flagged"), count("bad_rows") + count("refused")]
}

fn query(ledger: &Ledger, options: &str) -> Vec<Value> {
    let found = json(&run(ledger, "auditor", &format!("query {options} -o json")).expect_code(0));
    found.as_array().unwrap().clone()
}

#[test]
fn the_nhs_releases_are_judged_against_their_agreements() {
    let Some(file) = public_data("nhs_data_uses_register_sample.jsonl") else { return };
    let ledger = Ledger::of_members("1 --auditor");
    fs::copy(file, ledger.dir.join("rows")).unwrap();
    assert_eq!(import(&ledger, "catalogue"), [11, 1, 0, 0]);
    assert_eq!(import(&ledger, "agreements"), [3, 0, 0, 0]);
    assert_eq!(import(&ledger, "releases"), [140, 0, 2, 0]);
    let releases = |grant: &Value| query(&ledger, &format!("--authorisation {}", grant["leaf"])).len();
    let counts: Vec<usize> =
        query(&ledger, "--kind authorisation_granted --accepted").iter().map(releases).collect();
    assert_eq!(counts, [98, 13, 27]);
    assert_eq!(query(&ledger, "--flag A01").len(), 2);
}

#[test]
fn a_register_is_recorded_once_however_it_grows() {
    let ledger = Ledger::of_members("1 --auditor");
    let agreement = |reference: &str, start: &str, names: &[&str]| {
        let datasets: Vec<Value> = names.iter().map(|name| json!({"name": name})).collect();
        json!({"kind": "authorisation", "reference": reference, "start_date": start, "end_date": "2020-03-01",
            "datasets": datasets})
    };
    let release = |reference: &str, month: &str| {
        json!({"kind": "release", "reference": reference, "dataset": "a", "month": month,
            "file_reference": format!("{reference}-{month}")})
    };
    let write = |rows: &[Value]| {
        let text: String = rows.iter().map(|row| format!("{row}\n")).collect();
        fs::write(ledger.dir.join("rows"), text).unwrap();
    };
    let mut rows = vec![
        agreement("one", "2020-01-01", &["b", "a", "b"]),
        release("one", "2020-03"),
        release("one", "2020-04"),
        release("two", "2020-02"),
    ];
    write(&rows);
    let early = run(&ledger, "hefei", "record import rows --mapping nhs-releases").expect_code(2);
    assert!(early.stderr.contains("import them first"), "{}", early.stderr);
    assert_eq!(import(&ledger, "catalogue"), [2, 1, 0, 0]);
    assert_eq!(import(&ledger, "agreements"), [1, 0, 0, 0]);
    assert_eq!(import(&ledger, "releases"), [3, 0, 2, 0], "the agreement's last day counts");
    assert_eq!((query(&ledger, "--flag A01").len(), query(&ledger, "--flag A03").len()), (1, 1));

    let mut unnamed = agreement("bad", "2020-01-01", &["d", "e"]);
    unnamed["datasets"][1] = json!({});
    rows.extend([agreement("two", "2019-01-01", &["a", "c"]), unnamed, agreement("none", "2020-01-01", &[])]);
    write(&rows);
    assert_eq!(import(&ledger, "catalogue"), [0, 4, 0, 2], "a rejected row holds back the others");

    write(&rows[..5]);
    assert_eq!(import(&ledger, "catalogue"), [1, 4, 0, 0]);
    assert_eq!(import(&ledger, "agreements"), [1, 1, 0, 0]);
    assert_eq!(
        import(&ledger, "releases"),
        [0, 3, 0, 0],
        "a release that cited nothing is not written again"
    );

    let mut renewed = agreement("one", "2020-03-15", &["a"]);
    renewed["end_date"] = "2020-12-31".into();
    write(&[
        renewed,
        release("one", "2020-01"),
        release("one", "2020-03"),
        release("one", "2020-04"),
        release("one", "2020-05"),
    ]);
    assert_eq!(import(&ledger, "agreements"), [1, 0, 0, 0]);
    assert_eq!(import(&ledger, "releases"), [2, 2, 0, 0], "new rows cite the grant that was valid then");
}
