//! Seeded histories of a sheet that is edited, sorted and saved again, while colleagues change grants elsewhere.
//!
//! Each history has a data set of its own, so that one sheet and one ledger can hold a thousand.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use muniment_client::Client;
use muniment_core::v1::record::Body;
use muniment_core::v1::{
    AuthorisationAmended, AuthorisationGranted, AuthorisationResumed, AuthorisationRevoked,
    AuthorisationSuspended, Leaf, Period, Record, Time,
};
use muniment_core::{Suite, UnixMillis};
use muniment_proto::submission::Level;
use serde_json::Value;

use super::{CATALOGUE, GRANTS};
use crate::bureaus::{Bureaus, FOUNDERS, block_on};
use crate::ledger::{json, now_ms};
use crate::muniment::Ended;

const HISTORIES: usize = 1_000;
const WEEKS: usize = 6;
const YEARS: [(u32, u64); 3] =
    [(2_097, 4_039_372_800_000), (2_098, 4_070_908_800_000), (2_099, 4_102_444_800_000)];

const MAPPING: &str = r#"name = "grants"
format = "csv"
kind = "authorisation_granted"
historic = true
[record]
occurred_at = { field = "from", offset = "+00:00" }
[body]
grantor = { constant = "bureau:hefei" }
grantee = { template = "bureau:{grantee}" }
data_sets = { field = "data_sets" }
purposes = { field = "purposes" }
quota_rows = { field = "quota", optional = true }
valid.from = { field = "from", offset = "+00:00" }
valid.to = { field = "to", offset = "+00:00", optional = true }
status = { field = "state", values = { "in force" = "valid", suspended = "suspended", revoked = "revoked" } }
"#;

/// What a row and its grant must agree on.
#[derive(Clone, Debug, PartialEq)]
struct Terms {
    data_set: String,
    purposes: BTreeSet<String>,
    quota: u64,
    to_ms: Option<u64>,
}

impl Terms {
    fn is_within(&self, other: &Self) -> bool {
        self.purposes.is_subset(&other.purposes)
            && (other.quota == 0 || (1..=other.quota).contains(&self.quota))
            && other.to_ms.is_none_or(|end_ms| self.to_ms.is_some_and(|own_ms| own_ms <= end_ms))
    }
}

#[derive(Clone, Debug, PartialEq)]
struct Grant {
    state: String,
    terms: Terms,
    from_ms: u64,
    /// The leaf that states its terms.
    version: u64,
}

#[derive(Debug)]
struct Row {
    leaf: Option<u64>,
    version: Option<u64>,
    state: String,
    terms: Terms,
    /// The day in January 2026 on which it starts.
    day: usize,
}

impl Row {
    fn is_met_by(&self, leaf: u64, grant: &Grant) -> bool {
        let has_terms = self.state == "revoked" && self.terms.data_set == grant.terms.data_set
            || self.terms == grant.terms;
        self.leaf.is_none_or(|own| own == leaf) && self.state == grant.state && has_terms
    }
}

struct Office {
    bureaus: Bureaus,
    /// The options of an import. Without a mapping, rows can have numbers.
    mapping: &'static str,
    draws: u64,
    rows: Vec<Row>,
    /// How many rows each data set has ever had.
    added: BTreeMap<String, usize>,
}

impl Office {
    fn below(&mut self, bound: usize) -> usize {
        self.draws += 1;
        let [a, b, c, ..] = Suite::Blake3.hash(&[self.mapping.as_bytes(), &self.draws.to_be_bytes()]).0;
        (usize::from(a) << 16 | usize::from(b) << 8 | usize::from(c)) % bound
    }

    fn one_of<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.below(choices.len())]
    }

    fn import(&self, sheet: &str, options: &str) -> Ended {
        fs::write(self.bureaus.at("sheet.csv"), sheet).unwrap();
        self.bureaus.admin("hefei", &format!("TZ=UTC muniment record import sheet.csv {options} -o json"))
    }

    fn ledger(&self) -> BTreeMap<u64, Grant> {
        let listed =
            json(&self.bureaus.admin("hefei", "muniment authorisation list --given -o json").expect_code(0));
        let grant = |found: &Value| {
            let stated = &found["terms"];
            let terms = Terms {
                data_set: stated["data_sets"][0].as_str().unwrap().to_owned(),
                purposes: serde_json::from_value(stated["purposes"].clone()).unwrap(),
                quota: stated["quota_rows"].as_u64().unwrap(),
                to_ms: stated["valid_to_ms"].as_u64(),
            };
            let state = found["state"].as_str().unwrap().to_owned();
            (
                found["leaf"].as_u64().unwrap(),
                Grant {
                    state,
                    terms,
                    from_ms: stated["valid_from_ms"].as_u64().unwrap(),
                    version: stated["leaf"].as_u64().unwrap(),
                },
            )
        };
        listed.as_array().unwrap().iter().map(grant).collect()
    }

    fn change(&mut self, terms: &mut Terms) {
        match self.below(3) {
            0 => terms.quota = self.one_of(&[0, 500, 12_000]),
            1 => terms.to_ms = YEARS.get(self.below(4)).map(|(_, end_ms)| *end_ms),
            _ => {
                let purpose = self.one_of(&["care", "aid", "统计"]);
                if !terms.purposes.remove(purpose) {
                    terms.purposes.insert(purpose.to_owned());
                }
            }
        }
    }

    /// Its own purpose keeps a row from ever equalling another.
    fn add_row(&mut self, history: usize) {
        let purposes = BTreeSet::from([format!("use{}", self.draws)]);
        let mut terms = Terms { data_set: format!("dataset:set{history}"), purposes, quota: 0, to_ms: None };
        self.change(&mut terms);

        *self.added.entry(terms.data_set.clone()).or_default() += 1;

        let day = self.one_of(&[1, 1, 15]);
        self.rows.push(Row { leaf: None, version: None, state: "in force".to_owned(), terms, day });
    }

    fn edit(&mut self, ledger: &BTreeMap<u64, Grant>) {
        let by_purpose = BTreeMap::from_iter(
            ledger.iter().map(|(leaf, grant)| (own_purpose(&grant.terms), (*leaf, grant))),
        );

        for mut row in std::mem::take(&mut self.rows) {
            match (self.below(16), by_purpose.get(&own_purpose(&row.terms))) {
                (0, _) => continue,
                (1..=4, _) => self.change(&mut row.terms),
                (5, _) => self.one_of(&["suspended", "revoked", "in force"]).clone_into(&mut row.state),
                (6, _) if self.mapping.is_empty() && row.leaf.is_some() => {}
                (6, _) => row.day = self.one_of(&[1, 15, 20]),
                // The clerk copies the row from a fresh list.
                (7..=9, Some((leaf, grant))) => {
                    row.leaf = self.mapping.is_empty().then_some(*leaf);
                    row.version = Some(grant.version);
                    row.state.clone_from(&grant.state);
                    row.terms = grant.terms.clone();
                    row.day = usize::try_from((grant.from_ms - 1_767_225_600_000) / 86_400_000).unwrap() + 1;
                }
                _ => {}
            }

            let position = self.below(self.rows.len() + 1);
            self.rows.insert(position, row);
        }

        for history in 0..HISTORIES {
            if self.below(6) == 0 {
                self.add_row(history);
            }
        }
    }

    fn saved(&mut self) -> String {
        let rows = std::mem::take(&mut self.rows);
        let line = |row: &Row| {
            let Row { leaf, version, state, terms, day } = row;
            let [leaf, version] =
                [leaf, version].map(|leaf| leaf.map(|leaf| leaf.to_string()).unwrap_or_default());
            let from =
                self.one_of(&["2026-01-DAY 09:30:15", "2026/1/DAY 9:30"]).replace("DAY", &day.to_string());
            let year = YEARS.iter().find(|(_, end_ms)| Some(*end_ms) == terms.to_ms);
            let to =
                year.map(|(year, _)| format!("{year}{}", self.one_of(&["-12-31", "/12/31", "年12月31日"])));
            let purposes = Vec::from_iter(terms.purposes.clone()).join(self.one_of(&["; ", "、", ","]));
            let quota = (terms.quota > 0).then(|| format!("{}{}", terms.quota, self.one_of(&["", ".0"])));

            let [to, quota] = [to, quota].map(Option::unwrap_or_default);
            format!(
                "{leaf},{state},,bozhou,{},{from},{to},,\"{purposes}\",{quota},,,,,{version}\r\n",
                terms.data_set
            )
        };

        let lines = String::from_iter(rows.iter().map(line));
        self.rows = rows;
        format!("{GRANTS},version\r\n{lines}")
    }

    /// Writes the records that the commands would.
    fn decide_elsewhere(&mut self, client: &Client) {
        let mut bodies = Vec::new();

        for (index, mut grant) in self.ledger().into_iter().filter(|(_, grant)| grant.state != "revoked") {
            let authorisation = Some(Leaf { index });
            let reason = String::new();
            bodies.push(match (self.below(20), &*grant.state) {
                (0, _) => Body::AuthorisationRevoked(AuthorisationRevoked {
                    authorisation,
                    effective_ms: 0,
                    reason,
                }),
                (1, "in force") => Body::AuthorisationSuspended(AuthorisationSuspended {
                    authorisation,
                    effective_ms: 0,
                    reason,
                }),
                (1..8, "suspended") => Body::AuthorisationResumed(AuthorisationResumed {
                    authorisation,
                    effective_ms: 0,
                    reason,
                }),
                (2..5, _) => {
                    self.change(&mut grant.terms);
                    let terms = Some(stated(grant));
                    Body::AuthorisationAmended(AuthorisationAmended {
                        authorisation,
                        effective_ms: now_ms(),
                        terms,
                        reason,
                    })
                }
                _ => continue,
            });
        }

        let occurred_at = Some(Time::at(UnixMillis(now_ms())));
        let records =
            bodies.into_iter().map(|body| Record { occurred_at, body: Some(body), ..Record::default() });
        let results =
            block_on(client.submit_batch(&client.prepare_batch(records).unwrap(), Level::Committed));
        assert!(results.unwrap().iter().all(Result::is_ok));
    }

    /// Imports the sheet, and returns the plan's actions.
    fn import_and_check(&mut self) -> Vec<String> {
        let before = self.ledger();
        let sheet = self.saved();
        let imported = self.import(&sheet, &format!("{} --yes", self.mapping));
        let report = json(&imported);
        assert_eq!([&report["bad_rows"], &report["refused"]], [0, 0], "{}", imported.stderr);

        let named = imported
            .stderr
            .lines()
            .filter_map(|line| line.strip_prefix("sheet.csv: line ")?.split_once(": conflict"));
        let conflicts = BTreeSet::from_iter(named.map(|(line, _)| line.parse::<usize>().unwrap() - 2));
        assert_eq!(imported.code, if conflicts.is_empty() { 0 } else { 2 });

        let after = self.ledger();
        let stopped = before.values().filter(|grant| grant.state != "in force");
        let stopped = BTreeSet::from_iter(stopped.map(|grant| own_purpose(&grant.terms)));
        let mut rows_left = self.added.clone();
        let mut unexplained = BTreeSet::new();

        for (leaf, grant) in &after {
            let old = before.get(leaf);
            let rank = |grant: &Grant| {
                ["in force", "suspended", "revoked"].iter().position(|state| *state == grant.state)
            };
            assert!(old.map(rank) <= Some(rank(grant)), "grant {leaf} has returned");

            let purpose = own_purpose(&grant.terms);
            let is_gained = old.is_none_or(|old| own_purpose(&old.terms) != purpose);
            assert!(!(is_gained && stopped.contains(&purpose)), "a stopped grant has returned as {grant:?}");

            let is_unversioned = !self.mapping.is_empty();
            let is_widened = old.is_some_and(|old| !grant.terms.is_within(&old.terms));
            assert!(!(is_unversioned && is_widened), "grant {leaf} was widened from {old:?} to {grant:?}");

            let left = rows_left.get_mut(&grant.terms.data_set).unwrap();
            *left = left.checked_sub(1).expect("no row gets a second grant");

            if old.is_none_or(|old| old.terms != grant.terms) {
                unexplained.insert(*leaf);
            }
        }

        for (_, row) in self.rows.iter().enumerate().filter(|(index, _)| !conflicts.contains(index)) {
            let met = Vec::from_iter(
                after.iter().filter(|(leaf, grant)| row.is_met_by(**leaf, grant)).map(|(leaf, _)| *leaf),
            );
            assert!(!met.is_empty(), "no grant matches {row:?}");

            unexplained.retain(|leaf| !met.contains(leaf));
        }
        assert_eq!(unexplained, BTreeSet::new(), "these grants have terms that no row states");

        let actions =
            report["plan"].as_array().unwrap().iter().map(|step| step["action"].as_str().unwrap().to_owned());
        actions.chain(conflicts.iter().map(|_| "conflict".to_owned())).collect()
    }
}

fn own_purpose(terms: &Terms) -> Option<String> {
    terms.purposes.iter().find(|purpose| purpose.starts_with("use")).cloned()
}

fn stated(Grant { terms, from_ms, .. }: Grant) -> AuthorisationGranted {
    AuthorisationGranted {
        grantor: "bureau:hefei".to_owned(),
        grantee: "bureau:bozhou".to_owned(),
        data_sets: vec![terms.data_set],
        purposes: Vec::from_iter(terms.purposes),
        quota_rows: terms.quota,
        valid: Some(Period { from_ms, to_ms: terms.to_ms.unwrap_or(0) }),
        ..AuthorisationGranted::default()
    }
}

fn run(mapping: &'static str) {
    let bureaus = Bureaus::with_official_codes(&FOUNDERS, "");
    fs::write(bureaus.at("mapping.toml"), MAPPING).unwrap();
    let mut office = Office { bureaus, mapping, draws: 0, rows: Vec::new(), added: BTreeMap::new() };

    let entries =
        String::from_iter((0..HISTORIES).map(|history| format!("set{history},,,,Set {history},,,,,\n")));
    office.import(&format!("{CATALOGUE}\n{entries}"), "--yes").expect_code(0);
    (0..HISTORIES).for_each(|history| office.add_row(history));

    let mut actions = BTreeSet::new();
    for _ in 0..WEEKS {
        actions.extend(office.import_and_check());
        office.decide_elsewhere(&office.bureaus.client("hefei"));
        office.edit(&office.ledger());
    }
    assert_eq!(Vec::from_iter(actions), ["amend", "conflict", "grant", "revoke", "suspend"]);
}

#[test]
fn a_list_keeps_its_grants_in_step() {
    run("");
}

#[test]
fn a_mapped_sheet_keeps_its_grants_in_step() {
    run("--mapping mapping.toml");
}
