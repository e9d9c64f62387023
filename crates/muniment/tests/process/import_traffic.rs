//! Seeded traffic under real catalogue entries and grants, in every format and every spelling of its names.
//!
//! `MUNIMENT_SEEDS` sets the number of seeds, and `MUNIMENT_SEED` selects one.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use muniment_core::Suite;
use serde_json::{Value, json};

use crate::ledger::{Ledger, json, now_ms};
use crate::queries::{audited, run};

const FORMATS: [&str; 5] = ["csv", "json", "envelope", "json-lines", "text"];
const PURPOSES: [&str; 2] = ["care", "santé publique"];
const BOZHOU: [&str; 2] = ["bureau:bozhou", "uscc:11341600MB0000DEW0"];
/// Row times spread this far around the time of the grants: too little for T02 or A04, but enough for T03 if
/// their order were judged.
const SPREAD_MS: usize = 240_000;

const CATALOGUE: &str = r#"kind = "catalogue_published"
[body]
provider = { constant = "bureau:hefei" }
data_set = { template = "dataset:{path}" }
title = { field = "path" }
share_class = { constant = "conditional" }
condition = { constant = "a grant" }"#;
const GRANTS: &str = r#"kind = "authorisation_granted"
[body]
grantor = { constant = "bureau:hefei" }
grantee = { field = "consumer" }
data_sets = { template = "dataset:{path}" }
purposes = { field = "purpose" }
valid.from = { field = "from" }
valid.to = { field = "until", unlikely = true }"#;
const ACCESSES: &str = r#"kind = "access_executed"
[body]
side = { constant = "provider" }
exchange = { field = "id" }
provider = { constant = "bureau:hefei" }
consumer = { field = "consumer" }
data_set = { template = "dataset:{path}" }
purpose = { field = "purpose" }
authorisation = { granted_to = "{consumer}", optional = true }"#;

type Row = BTreeMap<&'static str, String>;

/// One seed's traffic on a ledger that other seeds use too.
struct Traffic<'a> {
    ledger: &'a Ledger,
    seed: u64,
    draws: u64,
    /// Each consumer's names.
    consumers: [Vec<String>; 3],
    /// The last one is granted to nobody.
    data_sets: [String; 4],
}

fn row(time_ms: u64, values: &[(&'static str, &str)]) -> Row {
    let values = values.iter().map(|(name, value)| (*name, (*value).to_owned()));
    values.chain([("time", time_ms.to_string())]).collect()
}

/// Escapes the bytes of a text that a web server would.
fn escaped(text: &str, escape: &str, is_kept: fn(&u8) -> bool) -> String {
    text.bytes()
        .map(|byte| if is_kept(&byte) { char::from(byte).into() } else { format!("{escape}{byte:02X}") })
        .collect()
}

/// A log of these rows, and the keys that a mapping needs for it.
fn written(format: &str, rows: &[Row]) -> (String, String) {
    let lines = |separator: &str, cell: &dyn Fn(&str, &str) -> String| -> String {
        let line =
            |row: &Row| row.iter().map(|(name, value)| cell(name, value)).collect::<Vec<_>>().join(separator);
        rows.iter().map(|row| line(row) + "\n").collect()
    };
    let keys = format!("format = {format:?}");
    match format {
        "csv" => {
            let header = rows[0].keys().copied().collect::<Vec<_>>().join(", ");
            let cell = |_: &str, value: &str| {
                if value.contains(',') { format!("\"{value}\"") } else { value.to_owned() }
            };
            (format!("{header}\n{}", lines(", ", &cell)), keys)
        }
        "json" => (format!("{:#}", json!(rows)), keys),
        "envelope" => {
            (json!({"Records": rows}).to_string(), "format = \"json\"\nrows = \"Records\"".to_owned())
        }
        "json-lines" => (rows.iter().map(|row| format!("{}\n", json!(row))).collect(), keys),
        _ => {
            let group = |name: &&str| {
                if *name == "path" { r"/(?<path>\S*)".into() } else { format!(r#""(?<{name}>[^"]*)""#) }
            };
            let cell = |name: &str, value: &str| match name {
                "path" => format!("/{}", escaped(value, "%", u8::is_ascii_alphanumeric)),
                _ => format!("\"{}\"", escaped(value, r"\x", |byte| matches!(byte, b' '..=b'~'))),
            };
            let pattern = rows[0].keys().map(group).collect::<Vec<String>>().join(" ");
            (lines(" ", &cell), format!("{keys}\nrow = '{pattern}'"))
        }
    }
}

impl<'a> Traffic<'a> {
    fn new(ledger: &'a Ledger, seed: u64) -> Self {
        let named = |name: &str| format!("{name} {seed}");
        let consumers = [
            BOZHOU.map(str::to_owned).to_vec(),
            vec![named("org:Café Müller")],
            vec![named("org:合肥 医院")],
        ];
        let data_sets = ["Land Register", "Décès, births/deaths", "不动产 100%", "Secrets"].map(named);
        Self { ledger, seed, draws: 0, consumers, data_sets }
    }

    fn below(&mut self, bound: usize) -> usize {
        self.draws += 1;
        let [a, b, c, ..] = Suite::Blake3.hash(&[&self.seed.to_be_bytes(), &self.draws.to_be_bytes()]).0;
        (usize::from(a) << 16 | usize::from(b) << 8 | usize::from(c)) % bound
    }

    fn one_of<T: Clone>(&mut self, choices: &[T]) -> T {
        choices[self.below(choices.len())].clone()
    }

    /// Randomly adds padding, other space characters and decomposed accents to a text.
    fn typed(&mut self, text: &str) -> String {
        let padding = ["", "", " ", "  ", "\u{a0}", "\u{3000}", "\u{200b}"];
        let spell = |character: char| match character {
            ' ' => self.one_of(&[" ", "\u{a0}", "\u{202f}"]).to_owned(),
            'é' => self.one_of(&["é", "e\u{301}"]).to_owned(),
            'è' => self.one_of(&["è", "e\u{300}"]).to_owned(),
            'ü' => self.one_of(&["ü", "u\u{308}"]).to_owned(),
            other => other.to_string(),
        };
        let text: String = text.chars().map(spell).collect();
        format!("{}{text}{}", self.one_of(&padding), self.one_of(&padding))
    }

    /// Imports rows in a random order and spelling, and returns the summary.
    fn import(&mut self, format: &str, body: &str, rows: &[Row]) -> Value {
        let mut typed: Vec<Row> = Vec::new();
        for row in rows {
            let row = row.iter().map(|(name, value)| (*name, self.typed(value))).collect();
            typed.insert(self.below(typed.len() + 1), row);
        }
        let (log, keys) = written(format, &typed);
        let envelope = "[record]\noccurred_at = { field = \"time\", unit = \"ms\" }\nactor.system = { constant = \"system:t\" }";
        fs::write(self.ledger.dir.join("log"), &log).unwrap();
        fs::write(self.ledger.dir.join("m.toml"), format!("name = \"t\"\n{keys}\n{body}\n{envelope}"))
            .unwrap();
        let imported =
            run(self.ledger, "hefei", "record import log --mapping m.toml --yes --unlisted -o json");
        assert_eq!(imported.code, 0, "seed {}: {}\n{log}", self.seed, imported.stderr);
        json(&imported)
    }

    /// Publishes the data sets. Grants each but the last to each consumer, once for each purpose, and then
    /// again in grants that have expired or are ended now.
    fn grant(&mut self) {
        let entries = self.data_sets.clone().map(|name| row(now_ms(), &[("path", &name)]));
        let format = self.one_of(&FORMATS);
        self.import(format, CATALOGUE, &entries);
        let mut leaves = Vec::new();
        let mut sheet = Vec::new();
        for (from, until) in [(2018, 2099), (2019, 2021), (2020, 2098)] {
            let [from, until] = &[from, until].map(|year| format!("{year}-01-01T00:00:00Z"));
            let mut grants = Vec::new();
            for names in self.consumers.clone() {
                for path in &self.data_sets.clone()[..3] {
                    for purpose in PURPOSES {
                        let consumer = self.one_of(&names);
                        let values = [
                            ("consumer", &*consumer),
                            ("path", path),
                            ("purpose", purpose),
                            ("from", from),
                            ("until", until),
                        ];
                        grants.push(row(now_ms(), &values));
                    }
                }
            }
            // Keep few grants in the last round, because ending each takes a command.
            if until.starts_with("2098") {
                grants = grants.chunks(6).map(|own| self.one_of(own)).collect();
            }
            let format = self.one_of(&FORMATS);
            sheet.extend(grants);
            let summary = self.import(format, GRANTS, &sheet);
            leaves =
                (summary["first_leaf"].as_u64().unwrap()..=summary["last_leaf"].as_u64().unwrap()).collect();
        }
        for (leaf, change_kind) in leaves.into_iter().zip(["revoked", "suspended", "amended"]) {
            let mut change =
                json!({"authorisation": {"index": leaf}, "effective_ms": now_ms(), "reason": "ended"});
            if change_kind == "amended" {
                let granted =
                    json(&run(self.ledger, "hefei", &format!("record get {leaf} -o json")).expect_code(0));
                change["terms"] = granted["record"]["authorisation_granted"].clone();
                change["terms"]["purposes"] = json!(["other"]);
            }
            let mut record = json!({"actor": {"system": "system:t"}, "occurred_at": {"from_ms": now_ms()}});
            record[format!("authorisation_{change_kind}")] = change;
            self.ledger.submit("hefei", &record);
        }
    }

    /// Honest accesses, and three misuses whose IDs end in the flag that they must get.
    fn accesses(&mut self, format: &str) -> Vec<Row> {
        let (start_ms, consumers, data_sets) =
            (now_ms() - SPREAD_MS as u64, self.consumers.clone(), self.data_sets.clone());
        let access = |(number, flag): (usize, &str)| {
            let names = self.one_of(&consumers);
            let consumer = if flag == "A01" { "org:stranger".to_owned() } else { self.one_of(&names) };
            let path = if flag == "A05" { data_sets[3].clone() } else { self.one_of(&data_sets[..3]) };
            let purpose = if flag == "A08" { "marketing" } else { self.one_of(&PURPOSES) };
            let id = format!("{}-{format}-{number}-{flag}", self.seed);
            let values = [("id", &*id), ("consumer", &consumer), ("path", &path), ("purpose", purpose)];
            row(start_ms + self.below(2 * SPREAD_MS) as u64, &values)
        };
        ["A01", "A05", "A08"].into_iter().chain(["honest"; 40]).enumerate().map(access).collect()
    }

    /// This seed's accesses that a query finds, with their flags.
    fn query(&self, option: &str, value: &str) -> BTreeMap<String, String> {
        let found =
            self.ledger.run("auditor", &["query", "--kind", "access_executed", option, value, "-o", "json"]);
        let found = json(&found.expect_code(0));
        let access = |found: &Value| {
            let id = found["record"]["access_executed"]["exchange"].as_str().unwrap();
            id.starts_with(&format!("{}-", self.seed)).then(|| (id.to_owned(), found["flags"].to_string()))
        };
        found.as_array().unwrap().iter().filter_map(access).collect()
    }

    fn check(&mut self) {
        let seed = self.seed;
        self.grant();
        let mut all = Vec::new();
        for format in FORMATS {
            let rows = self.accesses(format);
            assert_eq!(self.import(format, ACCESSES, &rows)["appended"], rows.len(), "seed {seed}");
            all.extend(rows);
        }
        let format = self.one_of(&FORMATS);
        assert_eq!(
            self.import(format, ACCESSES, &all)["appended"],
            0,
            "seed {seed}: other spellings are the same rows"
        );
        let recorded = self.query("--submitter", "hefei");
        assert_eq!(recorded.len(), all.len(), "seed {seed}");
        for (id, flags) in recorded {
            let planted = id.rsplit('-').next().unwrap();
            assert!(
                if planted == "honest" { flags == "[]" } else { flags.contains(planted) },
                "{id}: {flags}"
            );
        }
        let with = |field: &str, names: &[String]| -> BTreeSet<String> {
            all.iter().filter(|row| names.contains(&row[field])).map(|row| row["id"].clone()).collect()
        };
        for name in self.data_sets.clone() {
            let typed = format!("dataset:{}", self.typed(&name));
            let found: BTreeSet<String> = self.query("--data-set", &typed).into_keys().collect();
            assert_eq!(found, with("path", &[name]), "{typed:?}");
        }
        for names in self.consumers.clone() {
            for name in &names {
                let typed = self.typed(name);
                let found: BTreeSet<String> = self.query("--consumer", &typed).into_keys().collect();
                assert_eq!(found, with("consumer", &names), "{typed:?}");
            }
        }
    }
}

#[test]
fn honest_traffic_gets_no_flag_and_is_found_by_its_names_and_misuse_is_flagged() {
    let number = |variable| std::env::var(variable).ok().map(|text| text.parse::<u64>().unwrap());
    let seeds =
        number("MUNIMENT_SEED").map_or(0..number("MUNIMENT_SEEDS").unwrap_or(3), |seed| seed..seed + 1);
    let ledger = audited();
    seeds.for_each(|seed| Traffic::new(&ledger, seed).check());
}
