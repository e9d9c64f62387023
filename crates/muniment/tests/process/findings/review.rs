//! `muniment authorisation list` and `review`.

use serde_json::{Value, json};

use super::printed;
use crate::invariants::list;
use crate::ledger::{Ledger, now_ms};
use crate::queries::run;
use crate::samples::{DATA_SET, DAY, access, cites, published, record, terms, with};

#[test]
fn a_review_of_105_grants_shows_amended_terms_last_uses_and_marks() {
    let (ledger, now) = (Ledger::of_members("2"), now_ms());
    let submit = |context, record: &Value| ledger.submit(context, record)["leaf"].as_u64().unwrap();
    for data_set in [DATA_SET, "dataset:births"] {
        submit("hefei", &published(now, data_set, "bureau:hefei"));
    }
    let granted = |more| terms(with(json!({"grantor": "bureau:hefei", "grantee": "bureau:bozhou"}), more));
    let ending = |days: u64| json!({"valid": {"from_ms": now - 200 * DAY, "to_ms": now + days * DAY}, "quota_rows": 20});
    let grants: Vec<u64> = (0..105)
        .map(|at| {
            submit(
                "hefei",
                &record("authorisation_granted", now, granted(ending(if at < 2 { 20 } else { 200 }))),
            )
        })
        .collect();
    let extended =
        granted(with(ending(100), json!({"data_sets": ["dataset:births", DATA_SET], "quota_rows": 50})));
    let amendment = submit(
        "hefei",
        &record("authorisation_amended", now, with(cites(grants[0]), json!({"terms": extended}))),
    );
    let used = |context, side, grant, days: u64| {
        let more = json!({"provider": "bureau:hefei", "consumer": "bureau:bozhou", "rows": 7});
        submit(context, &access(side, &format!("{grant}-{days}"), now - days * DAY, with(cites(grant), more)))
    };
    let last = [used("hefei", "provider", grants[0], 3), used("bozhou", "consumer", grants[0], 5)];
    used("hefei", "provider", grants[0], 40);
    used("bozhou", "consumer", grants[104], 100);

    let listed = run(&ledger, "bozhou", "authorisation list").expect_code(0).stdout;
    assert_eq!(listed.lines().count(), 106);
    assert!(listed.lines().nth(1).unwrap().contains("dataset:births dataset:vaccinations"), "{listed}");
    assert_eq!(printed(&ledger, "bozhou", "authorisation list --limit 1")[0]["terms"]["leaf"], amendment);

    let marks = |options: &str| -> Vec<Value> {
        list(&printed(&ledger, "bozhou", &format!("authorisation review{options}"))["grants"])
            .iter()
            .map(|it| it["marks"].clone())
            .collect()
    };
    let unused = json!(["no_use_reported"]);
    let mut expected =
        [vec![json!([]), json!(["no_use_reported", "expiring"])], vec![unused.clone(); 103]].concat();
    assert_eq!(marks(""), expected);
    (expected[1], expected[104]) = (unused, json!([]));
    assert_eq!(marks(" --unused 101 --expiring 10 --unproven"), expected);
    let later = muniment_io::utc(muniment_core::UnixMillis(now + 80 * DAY));
    let review = printed(&ledger, "hefei", &format!("authorisation review --at {later}"));
    let [first, second] = [0, 1].map(|at| &review["grants"][at]);
    assert_eq!((&first["marks"], &second["state"]), (&json!(["expiring"]), &json!("expired")));
    let sides =
        ["provider", "consumer"].map(|side| json!([first[side]["rows"], first[side]["last_use"]["leaf"]]));
    assert_eq!(
        (sides, &first["terms"]["quota_rows"]),
        ([json!([14, last[0]]), json!([7, last[1]])], &json!(50))
    );
    let whole_day = printed(&ledger, "hefei", "authorisation review --at 2099-12-31");
    let next_day = printed(&ledger, "hefei", "authorisation review --at 2100-01-01T00:00");
    assert_eq!(whole_day["at_ms"].as_u64().unwrap() + 1, next_day["at_ms"]);

    let table = run(&ledger, "hefei", "authorisation review").expect_code(0);
    assert!(table.stdout.contains("14 of 50") && table.stderr.contains("NOT PROVEN"), "{}", table.stdout);
}

#[test]
fn a_review_counts_the_accesses_that_leave_out_what_their_grant_limits() {
    let ledger = Ledger::of_members("2");
    ledger.submit("hefei", &published(now_ms(), DATA_SET, "bureau:hefei"));

    let limited = json!({"grantor": "bureau:hefei", "grantee": "bureau:bozhou", "items": ["dose"]});
    let granted = ledger.submit("hefei", &record("authorisation_granted", now_ms(), terms(limited)));
    let parties = json!({"provider": "bureau:hefei", "consumer": "bureau:bozhou"});
    let under_grant = with(cites(granted["leaf"].as_u64().unwrap()), parties);

    for (id, stated) in
        [("both", json!({"items": ["dose"]})), ("purpose", json!({})), ("neither", json!({"purpose": ""}))]
    {
        let reported =
            ledger.submit("bozhou", &access("consumer", id, now_ms(), with(under_grant.clone(), stated)));
        assert_eq!(reported["flags"], json!([]));
    }

    let grant = &printed(&ledger, "hefei", "authorisation review")["grants"][0];
    assert_eq!(grant["consumer"]["unstated"], json!({"purpose": 1, "items": 2}));
    assert_eq!(grant["marks"], json!(["unstated"]));

    let table = run(&ledger, "hefei", "authorisation review").expect_code(0).stdout;
    assert!(table.contains("1 without purpose, 2 without items"), "{table}");
}
