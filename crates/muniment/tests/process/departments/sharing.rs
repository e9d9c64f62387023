//! What a department's clerk decides and records.

use std::fs;

use serde_json::{Value, json};

use super::{CIVIL, Departments, HEALTH, POLICE};

impl Departments {
    /// One field of each row of a list.
    #[track_caller]
    fn column(&self, context: &str, line: &str, field: &str) -> Value {
        self.json(context, line).as_array().unwrap().iter().map(|row| row[field].clone()).collect()
    }

    /// The command must be refused before it writes, with the caller's scope.
    #[track_caller]
    fn expect_not_its_own(&self, context: &str, line: &str) {
        let refused = self.run(context, line).expect_code(6).stderr;
        assert!(refused.contains(&format!("you act only for org:hefei-{context}")), "{line}: {refused}");
    }

    fn with_entries() -> Self {
        let departments = Self::start();
        departments.json("health", "catalogue publish births --title Register");
        departments.json("police", "catalogue publish residents --title Register");
        departments
    }
}

#[test]
fn a_departments_name_chooses_the_provider() {
    let city = Departments::with_entries();
    let listed = |provider| {
        let entries = city.json("bozhou", &format!("catalogue list --provider {provider}"));
        entries.as_array().unwrap().len()
    };
    assert_eq!(["hefei", "hefei-health", POLICE].map(listed), [2, 1, 1]);

    // Both departments call their data set "Register".
    let applied =
        city.json("bozhou", "application submit --data-set Register --provider hefei-police --purpose care");
    assert_eq!(applied["record"]["sharing_applied"]["data_sets"], json!(["dataset:residents"]));
    let objected =
        city.json("bozhou", "objection raise --data-set Register --provider hefei-health --ground outdated");
    assert_eq!(objected["record"]["objection_raised"]["provider"], HEALTH);

    let of_sibling = "application submit --data-set dataset:births --provider hefei-police --purpose care";
    let refused = city.run("bozhou", of_sibling).expect_code(2).stderr;
    assert!(refused.contains("check the provider"), "{refused}");

    city.json("health", "authorisation grant --to bozhou --data-set births");
    city.json("bozhou", "access record --data-set Register --provider hefei-health --rows 1 --exchange one");
    assert_eq!(
        city.json("hefei", "query --kind access_executed --provider hefei-health").as_array().unwrap().len(),
        1
    );
}

#[test]
fn siblings_each_decide_and_owe_only_their_own_part() {
    let city = Departments::with_entries();
    let owed = |context| {
        let rows = city.json(context, "waiting");
        let tasks = rows.as_array().unwrap().iter().filter(|row| row["owed_by"].is_string());
        Value::from_iter(tasks.map(|row| row["leaf"].clone()))
    };

    let updated = city.json("health", "catalogue update Register --condition consent");
    assert_eq!(updated["record"]["catalogue_updated"]["entry"]["provider"], HEALTH);
    city.expect_not_its_own("health", "catalogue withdraw residents");
    city.expect_not_its_own("health", "catalogue publish cases --title Cases --provider hefei");
    city.expect_not_its_own("health", &format!("authorisation grant --to {CIVIL} --data-set residents"));

    let application = &city.json("health", "application submit --data-set residents --purpose care")["leaf"];
    for (context, owes, sent) in
        [("health", json!([]), json!([application])), ("police", json!([application]), json!([]))]
    {
        assert_eq!(owed(context), owes);
        assert_eq!(city.column(context, "application list --received", "leaf"), owes);
        assert_eq!(city.column(context, "application list --sent", "leaf"), sent);
    }
    city.expect_not_its_own("health", &format!("application approve {application}"));
    city.expect_not_its_own("police", &format!("application withdraw {application}"));

    let grant = &city.json("police", &format!("application approve {application}"))["leaf"];
    let count =
        |context, side| city.json(context, &format!("authorisation list {side}")).as_array().unwrap().len();
    assert_eq!([count("health", "--given"), count("health", "--held")], [0, 1]);
    assert_eq!([count("police", "--given"), count("police", "--held")], [1, 0]);
    assert_eq!(city.column("health", "authorisation list --held", "state"), json!(["in force"]));
    assert_eq!(city.column("health", "waiting", "action"), json!(["granted"]));
    assert_eq!(city.json("police", "waiting"), json!([]));
    city.expect_not_its_own("health", &format!("authorisation revoke {grant}"));

    let recall =
        &city.json("police", &format!("recall issue {grant} --due 2099-01-01 --reason done"))["leaf"];
    assert_eq!([owed("health"), owed("police")], [json!([recall]), json!([])]);
    city.expect_not_its_own("police", &format!("recall confirm {recall} --evidence contexts.toml"));

    city.expect_not_its_own("health", "objection raise --data-set residents --ground stale");
    let objection = &city.json("bozhou", "objection raise --data-set residents --ground stale")["leaf"];
    assert_eq!([owed("health"), owed("police")], [json!([recall]), json!([objection])]);
    city.json("police", &format!("objection answer {objection} --outcome upheld --text fixed"));
}

#[test]
fn a_department_reports_and_corrects_only_its_own_side() {
    let city = Departments::with_entries();
    city.json("police", &format!("authorisation grant --to {HEALTH} --data-set residents"));
    city.json("police", &format!("authorisation grant --to {CIVIL} --data-set residents"));

    let access = "--data-set residents --purpose care --rows 1 --exchange";
    let received = city.json("health", &format!("access record {access} e-1"));
    let served = city.json("police", &format!("access record {access} e-1 --consumer {HEALTH}"));
    for (report, side) in [(&received, "SIDE_CONSUMER"), (&served, "SIDE_PROVIDER")] {
        assert_eq!(report["record"]["access_executed"]["side"], side);
        assert_eq!(report["flags"], json!([]));
    }
    city.run("health", &format!("access record {access} e-1")).expect_code(7);
    city.expect_not_its_own("health", &format!("access record {access} e-2 --side provider"));

    let permit = &city.json("police", &format!("access permit {access} e-3 --consumer {CIVIL}"))["leaf"];
    city.json("health", &format!("record correct {} rows 2 --reason recount", received["leaf"]));
    city.expect_not_its_own("health", &format!("record correct {permit} rows 2 --reason recount"));
    let others = format!("record correct {} rows 2 --reason recount", served["leaf"]);
    assert!(city.run("health", &others).expect_code(6).stderr.contains(HEALTH));

    let bind = city.run("hefei-admin", "key bind --for health").expect_code(2).stderr;
    assert!(bind.contains("acts only for org:hefei-health"), "{bind}");

    city.issue("both", "client", &[HEALTH, POLICE]);
    let unnamed = city.run("both", "catalogue publish cases --title Cases").expect_code(2).stderr;
    assert!(unnamed.contains("name the party"), "{unnamed}");
    city.json("both", &format!("catalogue publish cases --title Cases --provider {POLICE}"));
}

#[test]
fn a_department_checks_any_licence_and_changes_only_its_own() {
    let city = Departments::start();
    let issued = json!({
        "licence": "licence:F-17", "issuer": HEALTH, "type": "food", "valid": {"from_ms": 1_000},
        "holder_tag": "A".repeat(43) + "=", "digest": "A".repeat(43) + "=",
    });
    let at = json!({"from_ms": crate::ledger::now_ms()});
    city.ledger.submit("health", &json!({"occurred_at": at, "licence_issued": issued}));

    let used = city.json("police", &format!("licence check F-17 --issuer {HEALTH}"));
    assert_eq!(used["state"], "valid");
    assert!(city.run("health", "licence show F-17").expect_code(0).stdout.contains(HEALTH));

    city.expect_not_its_own("police", &format!("licence revoke F-17 --issuer {HEALTH} --reason closed"));
    city.run("health", "licence revoke F-17 --reason closed").expect_code(0);
    city.run("police", &format!("licence check F-17 --issuer {HEALTH}")).expect_code(7);
}

#[test]
fn a_departments_sheet_leaves_a_siblings_rows_alone() {
    let city = Departments::with_entries();
    city.json("police", &format!("authorisation grant --to {HEALTH} --data-set residents"));
    city.json("police", &format!("authorisation grant --to {CIVIL} --data-set residents"));
    city.json("health", &format!("authorisation grant --to {POLICE} --data-set births"));

    // The whole bureau's lists, in which every row is to end.
    let import = |list: &str, from: &str, to: &str| {
        let sheet = city.run("hefei", &format!("{list} -o csv")).expect_code(0).stdout.replace(from, to);
        fs::write(city.ledger.dir.join("sheet.csv"), sheet).unwrap();

        let report = city.json("health", "record import sheet.csv --yes");
        json!([report["appended"], report["passed_over"]])
    };

    assert_eq!(import("authorisation list --given", "in force", "revoked"), json!([1, 2]));
    assert_eq!(city.column("police", "authorisation list --given", "state"), json!(["in force", "in force"]));
    assert_eq!(import("catalogue list", "published", "withdrawn"), json!([1, 1]));
    assert_eq!(city.json("police", "catalogue list")[0]["entry"]["data_set"], "dataset:residents");
}
