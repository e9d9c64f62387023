//! In a seeded history, every output gives a bureau the same findings and cases, and each count is that of its list.

use std::collections::BTreeMap;
use std::net::TcpStream;

use muniment_demo::Process;
use serde_json::{Value, json};

use super::server::{post, start_server};
use crate::invariants::{check_cases, check_totals, list};
use crate::ledger::{Ledger, json, now_ms};
use crate::queries::run;
use crate::samples::*;
use crate::traffic::Random;

const EXCHANGES: u64 = 8;
const STEPS: u64 = 14;
const USE_TYPES: [&str; 4] = ["outside_grant", "attempt", "over_quota", "withdrawn"];

/// Bozhou uses the data of Hefei and of Wuhu, which also supervises.
struct History {
    ledger: Ledger,
    random: Random,
    /// Each with its submitter.
    reports: Vec<(&'static str, u64)>,
    corrections: Vec<u64>,
}

impl History {
    fn play(seed: u64) -> Self {
        let mut history = Self {
            ledger: Ledger::start(),
            random: Random(seed),
            reports: Vec::new(),
            corrections: Vec::new(),
        };
        for context in ["hefei-admin", "bozhou-admin"] {
            history.submit(context, &roles(now_ms(), WUHU, &["ROLE_SUPERVISOR"]));
        }

        history.submit("hefei", &published(now_ms(), DATA_SET, "bureau:hefei"));
        let grant = history.grant("care");

        // Whatever the seed, there is a void closing, a mixed one, and one that is replaced.
        let own_data = history.exchange("own", "wuhu", &json!({}));
        let other_data = history.exchange("other", "hefei", &json!({}));
        history.decide(&[own_data], Some("upheld"));
        history.decide(&[own_data, other_data], Some("dismissed"));
        history.decide(&[other_data], Some("upheld"));

        for number in 0..EXCHANGES {
            let provider = history.random.pick(&["hefei", "hefei", "wuhu"]);
            let stated = history.random.pick(&[
                json!({}),
                json!({"outcome": "OUTCOME_REFUSED"}),
                cites(grant),
                with(cites(grant), json!({"purpose": "aid"})),
            ]);
            history.exchange(&format!("use-{number}"), provider, &stated);
        }

        (0..STEPS).for_each(|_| history.follow_up());
        history.grant("aid");
        history
    }

    fn submit(&self, context: &str, record: &Value) -> u64 {
        self.ledger.submit(context, record)["leaf"].as_u64().unwrap()
    }

    fn grant(&self, purpose: &str) -> u64 {
        let stated = json!({"grantor": "bureau:hefei", "grantee": "bureau:bozhou", "purposes": [purpose]});
        self.submit("hefei", &record("authorisation_granted", now_ms(), terms(stated)))
    }

    /// Both sides report it, and may differ in the rows. Returns Bozhou's leaf.
    fn exchange(&mut self, id: &str, provider: &'static str, stated: &Value) -> u64 {
        let parties = json!({"provider": format!("bureau:{provider}"), "consumer": "bureau:bozhou"});
        let served = with(parties, stated.clone());
        let used = with(served.clone(), json!({"rows": self.random.pick(&[1, 1, 2])}));

        let provided = self.submit(provider, &access("provider", id, now_ms(), served));
        let consumed = self.submit("bozhou", &access("consumer", id, now_ms(), used));
        self.reports.extend([(provider, provided), ("bozhou", consumed)]);
        consumed
    }

    fn decide(&self, leaves: &[u64], result: Option<&str>) {
        let opened = self.submit("wuhu", &case(now_ms(), BOZHOU, "outside-grant", leaves));
        if let Some(result) = result {
            self.submit("wuhu", &closing(now_ms(), opened, result, &self.corrections));
        }
    }

    fn follow_up(&mut self) {
        let (submitter, leaf) = self.random.pick(&self.reports);

        match self.random.below(3) {
            0 => {
                let (field, value) =
                    self.random.pick(&[("rows", "700"), ("purpose", "care"), ("purpose", "tax")]);
                let corrected = self.submit(submitter, &correction(now_ms(), leaf, field, value));
                self.corrections.push(corrected);
            }
            1 => {
                let what = self.random.pick(&[
                    "deny-all differs",
                    "explain-all outside-grant",
                    "accept outside-grant",
                ]);
                self.submit("bozhou", &reply(now_ms(), what, leaf, &self.corrections));
            }
            _ => {
                let result =
                    self.random.pick(&[Some("upheld"), Some("partly_upheld"), Some("dismissed"), None]);
                self.decide(&[leaf], result);
            }
        }
    }
}

/// One bureau's commands and console.
struct Reader<'a> {
    ledger: &'a Ledger,
    context: &'a str,
    bureau: u32,
    address: String,
    _explorer: Process,
}

impl<'a> Reader<'a> {
    fn start(ledger: &'a Ledger, context: &'a str, bureau: u32) -> Self {
        let (explorer, address) = start_server(ledger.command(context).args(["explore", "--no-store"]));
        Self { ledger, context, bureau, address, _explorer: explorer }
    }

    fn call(&self, route: &str, body: &Value) -> Value {
        let (host, token) =
            self.address.trim().strip_prefix("http://").unwrap().split_once("/#token=").unwrap();
        let headers = format!("Host: {host}\r\nX-Muniment-Token: {token}\r\n");
        post(TcpStream::connect(host).unwrap(), route, &headers, body.to_string()).ok()
    }

    fn json(&self, command: &str) -> Value {
        json(&run(self.ledger, self.context, &format!("{command} -o json")).expect_code(0))
    }

    fn table(&self, command: &str) -> String {
        run(self.ledger, self.context, command).expect_code(0).stdout
    }

    /// Only a last column may have a comma.
    fn csv(&self, command: &str) -> Vec<BTreeMap<String, String>> {
        let text = self.table(&format!("{command} -o csv"));
        let cells = |line: &str| {
            let mut is_quoted = false;
            let is_end = |character| {
                is_quoted ^= character == '"';
                character == ',' && !is_quoted
            };
            Vec::from_iter(line.split(is_end).map(|cell| cell.trim_matches('"').to_owned()))
        };
        let mut lines = text.trim_start_matches('\u{feff}').lines().map(cells);

        let columns: Vec<String> = lines.next().into_iter().flatten().collect();
        lines.map(|cells| columns.iter().cloned().zip(cells).collect()).collect()
    }

    /// Returns the findings.
    fn check_findings(&self) -> Vec<Value> {
        let findings = list(&self.json("finding list --all")).to_vec();
        let rows = self.csv("finding list --all");
        assert_eq!(rows.len(), findings.len());

        for (finding, row) in findings.iter().zip(&rows) {
            for column in ["leaf", "state", "reason", "duplicate_of", "changed_by"] {
                assert_eq!(row[column], text(&finding[column]), "{finding}");
            }
        }

        let counted = Vec::from_iter(findings.iter().filter(|finding| finding["duplicate_of"].is_null()));
        let table = self.table("finding list --all");
        assert_eq!(table.lines().count(), counted.len() + 1, "{table}");

        for (finding, line) in counted.iter().zip(table.lines().skip(1)) {
            let words = Vec::from_iter(line.split_whitespace());
            assert!(
                words[0] == text(&finding["leaf"]) && words.contains(&&*text(&finding["state"])),
                "{line}"
            );
        }

        let shown = &self.call("findings", &json!({}))["findings"];
        assert_eq!(list(shown).len(), counted.len());
        assert!(counted.iter().all(|finding| list(shown).contains(finding)), "{shown}");
        findings
    }

    fn check_cases(&self, findings: &[Value], reports: &[u64]) {
        let cases = self.json("case list");
        assert_eq!(self.call("cases", &json!({}))["cases"], cases);

        let table = self.table("case list");
        for (case, row) in list(&cases).iter().zip(self.csv("case list")) {
            assert_eq!([&row["case"], &row["state"]], [&text(&case["leaf"]), &text(&case["state"])]);
            assert!(table.contains(&row["outcome"]), "{table}");

            let closing = &case["closing"];
            if closing.is_object() {
                assert!(row["outcome"].starts_with(&text(&closing["outcome"]).replace('_', " ")), "{row:?}");
                assert_eq!(row["outcome"].contains("decides nothing"), case["void_for"] != json!([]));
                assert_eq!(row["outcome"].contains("replaced by"), closing["replaced"] != json!([]));
            }
            assert_eq!(&self.call("views", &json!({"leaves": [case["leaf"]]}))["views"][0]["cases"][0], case);
        }

        let views = self.call("views", &json!({"leaves": reports}))["views"].take();
        check_cases(list(&views));
        for view in list(&views) {
            assert!(list(&view["cases"]).iter().all(|case| list(&cases).contains(case)), "{view}");

            for finding in list(&view["findings"]) {
                assert_eq!(progress(find(findings, finding).unwrap()), progress(finding));
            }
        }
    }

    fn check_counts(&self, findings: &[Value]) {
        let report = self.json("report reconcile");
        check_totals(&report, findings);

        let shown = self.call("reconcile", &json!({}));
        for part in ["counts", "states", "late_paperwork", "traffic"] {
            assert_eq!(shown[part], report[part], "{part}");
        }

        let check = |route: &str, selection: Value, count: u64| {
            assert_eq!(list(&self.call(route, &selection)["findings"]).len() as u64, count, "{selection}");
        };
        let number = |value: &Value| value.as_u64().unwrap();

        for row in list(&report["states"]) {
            let other = if USE_TYPES.contains(&&*text(&row["type"])) { "data_of" } else { "claimant" };
            let of_row = json!({"types": [row["type"]], "bureau": row["bureau"], other: row["other"].as_u64().unwrap_or(0)});
            let select = |progress: Value| with(of_row.clone(), progress);

            let undecided = number(&row["open"]) + number(&row["answered"]);
            check("findings", select(json!({"states": ["open", "answered"]})), undecided);
            check("findings", select(json!({"states": ["established"]})), number(&row["established"]));
            for reason in
                ["corrected", "covered_afterwards", "dismissed"].into_iter().filter(|name| row[name] != 0)
            {
                check("findings", select(json!({"reason": reason})), number(&row[reason]));
            }
        }

        for row in list(&report["late_paperwork"]) {
            check(
                "findings",
                json!({"types": USE_TYPES, "late_by": row["bureau"]}),
                number(&row["findings"]),
            );
        }
        for row in list(&self.call("inbox", &json!({"bureau": self.bureau}))["awaiting"]) {
            let claimant = row["claimant"].as_u64().unwrap_or(0);
            let selection = json!({"bureau": self.bureau, "types": [row["type"]], "claimant": claimant, "unanswered": true});
            check("inbox", selection, number(&row["count"]));
        }
    }
}

/// A value as a cell has it.
fn text(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}

fn find<'a>(findings: &'a [Value], wanted: &Value) -> Option<&'a Value> {
    findings
        .iter()
        .find(|finding| ["leaf", "type", "bureau"].iter().all(|field| finding[field] == wanted[field]))
}

fn progress(finding: &Value) -> [&Value; 5] {
    ["leaf", "state", "reason", "changed_by", "duplicate_of"].map(|field| &finding[field])
}

#[test]
fn every_output_gives_each_bureau_the_same_states_and_counts() {
    // The soak part sets this variable.
    let seeds = if std::env::var_os("ALL_SEEDS").is_some() { 4 } else { 1 };

    for seed in 0..seeds {
        let history = History::play(seed);
        let reports = Vec::from_iter(history.reports.iter().map(|(_, leaf)| *leaf));

        let [of_provider, of_accused, of_supervisor] = [("hefei", HEFEI), ("bozhou", BOZHOU), ("wuhu", WUHU)]
            .map(|(context, bureau)| {
                let reader = Reader::start(&history.ledger, context, bureau);
                let findings = reader.check_findings();

                reader.check_cases(&findings, &reports);
                reader.check_counts(&findings);
                findings
            });

        let is_closed = |finding: &&Value| finding["reason"] == "upheld" || finding["reason"] == "dismissed";
        for finding in of_supervisor.iter().filter(is_closed) {
            for other in [&of_provider, &of_accused] {
                assert_eq!(find(other, finding).map(progress), Some(progress(finding)), "seed {seed}");
            }
        }
    }
}
