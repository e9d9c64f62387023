//! After seeded histories, every output gives a grant and an entry the same state, and the access check agrees.
//!
//! `MUNIMENT_SEEDS` sets the number of seeds, and `MUNIMENT_SEED` selects one.

use std::collections::BTreeSet;

use harness::random::Random;
use serde_json::{Value, json};

use super::server::Console;
use crate::bureaus::{Bureaus, FOUNDERS};
use crate::invariants::list;
use crate::ledger::json;
use crate::licences::submit;
use crate::muniment::{Ended, print_note};

/// A grant's options, what then happens to it, and its state afterwards. `$LEAF` is the grant, `$SET` its own data
/// set, and `$LAST` the leaf of the step before.
const STORIES: [(&str, &[&str], &str); 10] = [
    ("--from 2099-01-01", &[], "not yet"),
    ("--from 2020-01-01 --until 2020-12-31", &[], "expired"),
    ("", &["authorisation suspend $LEAF", "authorisation resume $LEAF --at 2099-01-01"], "suspended"),
    ("", &["authorisation amend $LEAF --quota 5 --at 2099-01-01", "authorisation revoke $LEAF"], "revoked"),
    ("", &["authorisation suspend $LEAF --at 2099-01-01"], "in force"),
    ("", &["catalogue withdraw $SET"], "not shared"),
    ("--data-set common", &["catalogue update $SET --sharing not-shared"], "partly in force"),
    ("--quota 10", &["$USE --side provider --rows 10"], "quota spent"),
    ("--quota 10", &["$USE --side consumer --rows 11"], "quota spent"),
    ("--quota 10", &["$USE --side provider --rows 10", "record correct $LAST rows 9"], "in force"),
];

/// What may happen to any grant later, if its state allows that.
const STEPS: [&str; 11] = [
    "authorisation suspend $LEAF",
    "authorisation resume $LEAF",
    "authorisation revoke $LEAF --at 2098-01-01",
    "authorisation amend $LEAF --quota 10",
    "authorisation amend $LEAF --quota 12",
    "authorisation amend $LEAF --quota 1 --at 2097-01-01",
    "catalogue withdraw $SET",
    "catalogue update $SET --sharing not-shared",
    "catalogue update $SET --sharing conditional",
    "$USE --side provider --rows 6",
    "$USE --side consumer --rows 10",
];
const STEP_COUNT: usize = 20;

const ACCESS: &str = "--provider hefei --consumer bozhou";

/// Hefei grants to Bozhou, and Wuhu supervises.
struct History {
    bureaus: Bureaus,
    consoles: [Console; 3],
    random: Random,
    /// Each grant's leaf, and its own data set.
    grants: Vec<(u64, String)>,
    last_leaf: u64,
}

impl History {
    fn new(seed: u64) -> Self {
        let bureaus = Bureaus::bootstrap(&FOUNDERS, "");
        let wuhu =
            json!({"number": 3, "name": "Wuhu", "region": "gbt2260:340200", "roles": ["ROLE_SUPERVISOR"]});
        for code in ["hefei", "bozhou"] {
            submit(&bureaus, code, json!({"bureau_updated": wuhu}));
        }

        let consoles = FOUNDERS.map(|code| Console::start(&bureaus, code));
        Self { bureaus, consoles, random: Random::new(seed), grants: Vec::new(), last_leaf: 0 }
    }

    fn run(&self, code: &str, command: &str) -> Ended {
        self.bureaus.run(
            code,
            &format!("muniment --config $CODE/contexts.toml --context $CODE --deadline 60 {command}"),
        )
    }

    fn printed(&self, code: &str, command: &str) -> Value {
        json(&self.run(code, &format!("{command} -o json")).expect_code(0))
    }

    /// One column of a CSV file whose values have no commas up to there.
    fn column(&self, code: &str, command: &str, name: &str) -> Vec<Value> {
        let sheet = self.run(code, &format!("{command} -o csv")).expect_code(0).stdout;
        let mut rows = sheet.lines().map(|line| line.split(','));
        let position = rows.next().unwrap().position(|column| column == name).unwrap();

        rows.map(|mut row| row.nth(position).unwrap().into()).collect()
    }

    fn tell_stories(&mut self) {
        self.printed("hefei", "catalogue publish common --title Common");

        for (number, (options, steps, _)) in STORIES.into_iter().enumerate() {
            // The grantee cannot read a confidential entry, nor its withdrawal.
            let secrecy = if self.random.chance(50) { "--confidential wuhu" } else { "" };
            let data_set = format!("dataset:d{number}");
            self.printed("hefei", &format!("catalogue publish {data_set} --title T{number} {secrecy}"));

            let grant = format!("authorisation grant --to bozhou --data-set {data_set} {options}");
            let leaf = self.printed("hefei", &grant)["leaf"].as_u64().unwrap();
            self.grants.push((leaf, data_set));

            for step in steps {
                self.take_step(number, step).expect_code(0);
            }
        }
    }

    fn take_step(&mut self, number: usize, step: &str) -> Ended {
        let (leaf, data_set) = &self.grants[number];
        let exchange = self.last_leaf;
        let used = format!(
            "access record {ACCESS} --authorisation $LEAF --data-set $SET --exchange e{exchange} --as-typed"
        );

        let command =
            step.replace("$USE", &used).replace("$SET", data_set).replace("$LEAF", &leaf.to_string());
        let command = command.replace("$LAST", &self.last_leaf.to_string());
        let code = if step.contains("--side consumer") { "bozhou" } else { "hefei" };

        let ended = self.run(code, &format!("{command} -o json"));
        if ended.code == 0 {
            self.last_leaf = json(&ended)["leaf"].as_u64().unwrap();
        }
        ended
    }

    fn take_random_steps(&mut self) {
        for _ in 0..STEP_COUNT {
            let number = usize::try_from(self.random.below(STORIES.len() as u64)).unwrap();
            let step = *self.random.pick(&STEPS).unwrap();

            let ended = self.take_step(number, step);
            assert!([0, 7].contains(&ended.code), "{step}: {}", ended.stderr);
        }
    }

    /// Compares all outputs as each bureau, and returns the grants' states.
    fn compare(&self) -> Vec<Value> {
        let [hefei, bozhou, wuhu] = [0, 1, 2].map(|position| {
            let code = FOUNDERS[position];
            let read =
                |route: &str, request: Value| self.consoles[position].call("reader", route, &request).ok();

            self.compare_entries(code, &read);
            self.compare_grants(code, &read)
        });

        assert_eq!([&bozhou, &wuhu], [&hefei; 2]);
        hefei
    }

    fn compare_entries(&self, code: &str, read: &dyn Fn(&str, Value) -> Value) {
        let listed = self.printed(code, "catalogue list --all");
        let served = read("catalogue", json!({"with_closed": true}));

        let states = each(&listed, "state");
        assert_eq!(self.column(code, "catalogue list --all", "state"), states, "{code}");
        assert_eq!(each(&served["entries"], "state"), states, "{code}");

        let grants = read("grants", json!({}));
        for entry in list(&served["entries"]) {
            let page = read("data-set", json!({"data_set": entry["data_set"]}));
            assert_eq!([&page["state"], &page["is_shared"]], [&entry["state"], &entry["is_shared"]]);

            let covers = |grant: &&Value| list(&grant["terms"]["data_sets"]).contains(&entry["data_set"]);
            for grant in
                list(&grants["grants"]).iter().filter(covers).filter(|grant| grant["has_ended"] == false)
            {
                assert_eq!(
                    entry["is_shared"],
                    !list(&grant["unshared"]).contains(&entry["data_set"]),
                    "{grant}"
                );
            }
        }
    }

    fn compare_grants(&self, code: &str, read: &dyn Fn(&str, Value) -> Value) -> Vec<Value> {
        let listed = self.printed(code, "authorisation list");
        let states = each(&listed, "state");
        assert_eq!(states.len(), self.grants.len());

        for command in ["authorisation list", "authorisation review"] {
            assert_eq!(self.column(code, command, "state"), states, "{code}: {command}");
        }
        let reviewed = self.printed(code, "authorisation review");
        for grants in [&reviewed, &read("review", json!({})), &read("grants", json!({}))] {
            assert_eq!(each(&grants["grants"], "state"), states, "{code}");
        }
        if code != "wuhu" {
            let side = if code == "hefei" { "--given" } else { "--held" };
            assert_eq!(self.printed(code, &format!("authorisation list {side}")), listed, "{code}");
        }

        let table = self.run(code, "authorisation list").expect_code(0).stdout;
        for (position, line) in table.lines().skip(1).enumerate() {
            let leaf = self.grants[position].0;
            assert!(line.contains(&format!("  {}  ", states[position].as_str().unwrap())), "{line}");

            let shown = self.printed(code, &format!("authorisation show {leaf}"));
            let page = &read("grants", json!({"leaf": leaf}))["grants"][0];
            for field in ["state", "unshared", "scheduled", "risks", "ends_at_ms"] {
                assert_eq!(
                    [&shown[field], &page[field]],
                    [&listed[position][field]; 2],
                    "{code}: {field} of {leaf}"
                );
            }

            let sides = &reviewed["grants"][position];
            let rows = json!({"provider": sides["provider"]["rows"], "consumer": sides["consumer"]["rows"]});
            assert_eq!([&shown["rows_used"], &page["rows_used"]], [&rows; 2]);

            let is_amended_later = each(&shown["scheduled"], "change").contains(&json!("amendment"));
            assert_eq!(!page["scheduled_terms"].is_null(), is_amended_later, "{page}");
            self.compare_with_check(code, page);
        }
        states
    }

    fn compare_with_check(&self, code: &str, grant: &Value) {
        let is_in_force = grant["state"] == "in force" || grant["state"] == "partly in force";

        for data_set in list(&grant["terms"]["data_sets"]) {
            let check =
                format!("access check {ACCESS} --authorisation {} --data-set {data_set}", grant["leaf"]);

            // The grantor's check covers only one side's rows, and any other bureau's covers both.
            let has_two_checks = code == "hefei" && grant["terms"]["quota_rows"] != 0;
            let sides: &[&str] = if has_two_checks { &["", "--side consumer"] } else { &[""] };
            let codes =
                BTreeSet::from_iter(sides.iter().map(|side| self.run(code, &format!("{check} {side}")).code));
            assert!(codes.is_subset(&[0, 7].into()), "{check}: {codes:?}");

            let is_usable = is_in_force && !list(&grant["unshared"]).contains(data_set);
            assert_eq!(is_usable, !codes.contains(&7), "{code}: {check}: {grant}");
        }
    }
}

fn each(rows: &Value, field: &str) -> Vec<Value> {
    list(rows).iter().map(|row| row[field].clone()).collect()
}

#[test]
fn every_output_has_the_same_state_and_a_grant_is_usable_exactly_when_the_check_allows_it() {
    let number = |variable| std::env::var(variable).ok().map(|text| text.parse::<u64>().unwrap());
    let seeds =
        number("MUNIMENT_SEED").map_or(0..number("MUNIMENT_SEEDS").unwrap_or(1), |seed| seed..seed + 1);

    for seed in seeds {
        print_note(&format!("MUNIMENT_SEED={seed}"));
        let mut history = History::new(seed);

        history.tell_stories();
        assert_eq!(history.compare(), STORIES.map(|(.., state)| state));

        history.take_random_steps();
        history.compare();
    }
}
