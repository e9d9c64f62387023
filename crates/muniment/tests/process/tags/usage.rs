//! Which records `muniment tag usage` lists.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use super::{PERSON, column, create_keys, run, usage};
use crate::import_silent_failures::metrics;
use crate::ledger::{Ledger, json};
use crate::samples::with;

/// In November 2023.
const TIME_MS: u64 = 1_700_000_000_000;

struct Scene {
    ledger: Ledger,
    /// Hefei's tags of `PERSON`, and of someone else.
    tag: String,
    other: String,
    /// The leaves that must be listed.
    expected: Vec<u64>,
}

fn access(exchange: &str, more: &Value) -> Value {
    let mut body = json!({"side": "SIDE_PROVIDER", "exchange": exchange, "provider": "bureau:hefei",
        "consumer": "bureau:bozhou", "data_set": "dataset:a"});
    body.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    json!({"access_executed": body})
}

fn confidential(mut record: Value) -> Value {
    (record["visibility"], record["supervisor"]) = (json!("VISIBILITY_DEFERRED"), json!(3));
    record
}

impl Scene {
    fn submit(&self, bureau: &str, mut record: Value) -> u64 {
        (record["actor"], record["historic"]) = (json!({"system": "system:t"}), json!(true));
        record["occurred_at"] = json!({"from_ms": TIME_MS});
        self.ledger.submit(bureau, &record)["leaf"].as_u64().unwrap()
    }

    fn listed(&mut self, record: Value) -> u64 {
        let leaf = self.submit("hefei", record);
        self.expected.push(leaf);
        leaf
    }

    fn disclose(&self, bureau: &str, target: u64) {
        self.submit(bureau, json!({"disclosed": {"target": {"index": target}, "subject_tags": [self.tag]}}));
    }

    fn accesses(&mut self) {
        let own = json!({"subject_tags": [self.tag]});
        let first = self.listed(access("plain", &own));
        self.submit("hefei", access("plain", &own));
        self.submit("hefei", access("plain", &json!({"subject_tags": [self.tag], "side": "SIDE_CONSUMER"})));
        self.submit("hefei", access("other", &json!({"subject_tags": [self.other]})));
        for (bureau, value) in [("hefei", "org:right"), ("bozhou", "org:planted")] {
            let corrected =
                json!({"target": {"index": first}, "field": "consumer", "value": value, "reason": "typo"});
            self.submit(bureau, json!({"corrected": corrected}));
        }
        let planted = self.submit("bozhou", confidential(access("planted", &own)));
        self.submit("bozhou", access("planted-open", &own));
        self.disclose("hefei", planted);

        let hidden = self.submit("hefei", confidential(access("hidden", &own)));
        self.disclose("bozhou", hidden);
        let disclosed = self.listed(confidential(access("disclosed", &own)));
        self.disclose("hefei", disclosed);
        self.disclose("hefei", disclosed);
        self.disclose("hefei", self.submit("hefei", access("never-confidential", &json!({}))));
        // It has flag S04, but the first report must stay confidential.
        self.listed(access("hidden", &own));
    }

    fn lists(&mut self) {
        let set = |byte| json!({"subject_set": STANDARD.encode([byte; 32]), "subjects": 20});
        let tag = self.tag.clone();
        let list = |exchange: &str| {
            json!({"subjects_listed": {"exchange": exchange, "side": "SIDE_PROVIDER",
                "subject_set": set(1)["subject_set"], "subject_tags": [tag]}})
        };
        self.listed(access("many", &set(1)));
        self.submit("hefei", access("many", &set(2)));
        self.submit("bozhou", access("theirs", &set(1)));
        self.submit("hefei", confidential(access("many-hidden", &set(1))));
        for exchange in ["many", "theirs", "many-hidden"] {
            self.submit("hefei", list(exchange));
        }
        self.listed(confidential(access("many-disclosed", &set(1))));
        self.disclose("hefei", self.submit("hefei", confidential(list("many-disclosed"))));
    }

    fn licences(&mut self) {
        let issued = json!({"licence": "licence:1", "type": "shop", "issuer": "bureau:hefei", "holder_tag": self.tag,
            "valid": {"from_ms": 1}, "digest": self.other});
        self.submit("hefei", json!({"licence_issued": issued}));
        let used = |licence: &str, issuer: &str, holder: &str| {
            json!({"licence_used": {"licence": licence, "issuer": issuer, "relying": "org:bank", "holder_tag": holder,
                "mode": "LICENCE_USE_SHOWN"}})
        };
        self.listed(used("licence:1", "bureau:hefei", ""));
        self.listed(used("licence:2", "org:other", &self.tag));
        self.submit("hefei", used("licence:1", "org:other", ""));
        self.submit("hefei", used("licence:1", "bureau:hefei", &self.other));
        self.submit("bozhou", used("licence:2", "bureau:hefei", &self.tag));
        self.expected.push(self.submit("bozhou", used("licence:1", "bureau:hefei", &self.other)));
        let target = self.listed(confidential(used("licence:1", "bureau:hefei", "")));
        self.submit("hefei", json!({"disclosed": {"target": {"index": target}, "licence": "licence:1"}}));
    }
}

#[test]
fn usage_lists_each_use_of_a_persons_data_once() {
    let ledger = Ledger::of_members("3 --auditor");
    create_keys(&ledger, "hefei");
    let tags = run(&ledger, "hefei", "tag --keys hefei.keys --at 2023-11", format!("{PERSON}\nee:2")).stdout;
    let (tag, other) = tags.trim().split_once('\n').unwrap();
    let mut scene = Scene { ledger, tag: tag.to_owned(), other: other.to_owned(), expected: Vec::new() };
    scene.accesses();
    scene.lists();
    scene.licences();
    let Scene { ledger, expected, .. } = scene;

    // The person's licence numbers must not reach the first endpoint either.
    let endpoints = &json(&run(&ledger, "hefei", "context show -o json", ""))["context"]["endpoints"];
    let [own, rival] = [0, 1].map(|i| endpoints[i].as_str().unwrap());
    run(&ledger, "hefei", &format!("context set hefei --endpoint {rival} --endpoint {own}"), "")
        .expect_code(0);
    let found = usage(&ledger, "hefei", PERSON);
    let calls = metrics(&ledger.dir.join("bozhou/munimentd.toml"));
    assert!(calls.contains("\"SubmitEach\"") && !calls.contains("\"Query\""), "{calls}");
    assert_eq!(
        (column(&found["uses"], "leaf"), &found["complete"]),
        (json!(expected), &json!(false)),
        "{found}"
    );
    assert_eq!(column(&found["uses"][0]["corrections"], "value"), json!(["org:right"]));
    let codes =
        json!(["other_years", "unresolved", "other_bureaus", "untagged", "deliveries", "confidential"]);
    assert_eq!(column(&found["not_covered"], "code"), codes);
    assert_eq!(usage(&ledger, "hefei", "ee:nobody")["uses"], json!([]));
    let table = run(&ledger, "hefei", "--stale tag usage --keys hefei.keys", PERSON).expect_code(0).stdout;
    for part in
        ["2023-11-14 22:13:20 +00:00  org:bank", "shown", "org:right", "9 uses", "NOT PROVEN", "- bulk"]
    {
        assert!(table.contains(part), "{part}: {table}");
    }
}

#[test]
fn a_corrected_tag_moves_a_use_to_the_right_person() {
    let ledger = Ledger::of_members("3");
    create_keys(&ledger, "hefei");
    let tags = run(&ledger, "hefei", "tag --keys hefei.keys --at 2023-11", format!("{PERSON}\nee:2")).stdout;
    let (tag, other) = tags.trim().split_once('\n').unwrap();
    let scene = Scene { ledger, tag: tag.to_owned(), other: other.to_owned(), expected: Vec::new() };
    let correction = |target, field, value| json!({"corrected": {"target": {"index": target}, "field": field, "value": value}});
    let [moved, kept] =
        ["a", "b"].map(|id| scene.submit("hefei", access(id, &json!({"subject_tags": [other]}))));
    scene.submit("hefei", access("a", &json!({"subject_tags": [other]})));
    scene.submit("hefei", correction(moved, "subject_tags", tag));
    scene.submit("hefei", correction(moved, "purpose", "care"));
    scene.submit("hefei", confidential(correction(moved, "purpose", "secret inquiry")));
    scene.submit("bozhou", correction(kept, "subject_tags", tag));
    let licence = json!({"licence": "licence:1", "issuer": "bureau:hefei"});
    let issued = json!({"type": "shop", "holder_tag": other, "valid": {"from_ms": 1}, "digest": other});
    let issued = scene.submit("hefei", json!({"licence_issued": with(licence.clone(), issued)}));
    let used = scene.submit(
        "hefei",
        json!({"licence_used": with(licence, json!({"relying": "org:bank", "mode": "LICENCE_USE_SHOWN"}))}),
    );
    scene.submit("hefei", correction(issued, "holder_tag", tag));
    let [right, wrong] = [PERSON, "ee:2"].map(|person| usage(&scene.ledger, "hefei", person)["uses"].clone());
    assert_eq!([column(&right, "leaf"), column(&wrong, "leaf")], [json!([moved, used]), json!([kept])]);
    assert_eq!([&right[0]["purpose"], &right[0]["current"]["purpose"]], ["", "care"]);
}
