//! Every route with a scope: as the department whose records they are, as its sibling, and as another bureau's.

use std::collections::BTreeSet;
use std::fs;
use std::io::{Cursor, Read as _};
use std::path::Path;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use muniment_core::trust::TrustFile;
use muniment_core::v1::Question;
use muniment_proto::v1::{GetBureauRequest, GetReceiptRequest, QueryRequest};
use prost::Message;
use serde_json::{Value, json};

use self::Expected::{Common, Nobody, Private, Writes};
use super::server::{Console, Response};
use super::submit;
use crate::bureaus::Bureaus;
use crate::ledger::now_ms;
use crate::samples::{self, CLINIC, DATA_SET, DAY, HEALTH, with};

const CODES: [&str; 2] = ["hefei", "bozhou"];
const POLICE: &str = "org:hefei-police";
const SCHOOL: &str = "org:bozhou-school";
const CLINICS_DATA: &str = "dataset:visits";
const PERSON: &str = "ee:001";
/// Each of the health department's records has this word, except its entry in the catalogue.
const MARK: &str = "privyprivyprivy";

#[derive(Clone, Copy, Debug)]
enum Expected {
    /// All get a result, without the mark.
    Common,
    /// The department's result has this text. The others get none, or one without it.
    Private(&'static str),
    /// Only the department's call succeeds.
    Writes,
    Nobody,
}

/// The health department's dealings with Bozhou's clinic.
struct Scene {
    hefei: Console,
    bozhou: Console,
    entry: u64,
    clinics_entry: u64,
    grant: u64,
    suspended: [u64; 2],
    /// The clinic's, and the department's.
    applications: [u64; 2],
    objection: u64,
    recall: u64,
    /// The clinic's report that the department has used its data without a grant.
    misuse: u64,
    bureaus: Bureaus,
}

impl Scene {
    fn new() -> Self {
        let bureaus = Bureaus::bootstrap(&CODES, "");
        bureaus.by_majority(&CODES, &format!("muniment party add hefei {HEALTH} {POLICE}"));
        bureaus.by_majority(&["bozhou", "hefei"], &format!("muniment party add bozhou {CLINIC} {SCHOOL}"));

        let hefei = Console::start_as(&bureaus, "hefei", "clerk", "--store kept");
        let bozhou = Console::start_as(&bureaus, "bozhou", "clerk", "");
        hefei.add_person("health", &[HEALTH]);
        hefei.add_person("colleague", &[HEALTH]);
        hefei.add_person("police", &[POLICE]);
        // A scope does not give a bureau another's name.
        bozhou.add_person("school", &[SCHOOL, HEALTH]);

        let keys = format!(
            "muniment tag keys $CODE/tag-keys --from 2026 >&2; echo {PERSON} | muniment tag --keys $CODE/tag-keys"
        );
        let [tag, _] = CODES.map(|code| bureaus.admin(code, &keys).expect_code(0).stdout);

        let record = |code, kind, body| submit(&bureaus, code, &samples::record(kind, now_ms(), body));
        let terms = |more| samples::terms(with(json!({"purposes": [MARK]}), more));
        let reversed = json!({"provider": CLINIC, "consumer": HEALTH, "data_set": CLINICS_DATA});
        let due_ms = now_ms() + 9 * DAY;

        let entry = submit(&bureaus, "hefei", &samples::published(now_ms(), DATA_SET, HEALTH));
        let clinics_entry = submit(&bureaus, "bozhou", &samples::published(now_ms(), CLINICS_DATA, CLINIC));
        let grant = record("hefei", "authorisation_granted", terms(json!({})));
        let other = record("hefei", "authorisation_granted", terms(json!({"quota_rows": 5})));
        let suspension =
            record("hefei", "authorisation_suspended", with(samples::cites(other), json!({"reason": MARK})));

        let held = terms(json!({"grantor": CLINIC, "grantee": HEALTH, "data_sets": [CLINICS_DATA]}));
        let held = samples::cites(record("bozhou", "authorisation_granted", held));
        let recall = record(
            "bozhou",
            "data_recalled",
            with(held, json!({"provider": CLINIC, "due_ms": due_ms, "reason": MARK})),
        );
        let objection = json!({"data_set": DATA_SET, "provider": HEALTH, "due_ms": due_ms, "ground": MARK});
        let objection = record("bozhou", "objection_raised", objection);

        let applications = [
            bozhou.write("applicant", "apply", &application(DATA_SET, entry, CLINIC, MARK)),
            hefei.write("health", "apply", &application(CLINICS_DATA, clinics_entry, HEALTH, MARK)),
        ];

        let served = with(samples::cites(grant), json!({"purpose": MARK, "subject_tags": [tag.trim()]}));
        submit(&bureaus, "hefei", &samples::access("provider", &format!("{MARK}-1"), now_ms(), served));
        let misuse = submit(
            &bureaus,
            "bozhou",
            &samples::access("provider", &format!("{MARK}-2"), now_ms(), reversed),
        );
        submit(
            &bureaus,
            "hefei",
            &samples::licence("licence_issued", now_ms(), HEALTH, json!({"type": MARK})),
        );

        let mistyped = submit(&bureaus, "hefei", &samples::access("provider", "typo", now_ms(), json!({})));
        submit(&bureaus, "hefei", &samples::correction(now_ms(), mistyped, "exchange", "renamed"));

        hefei.edit("[staff]", "second_person = 'all'\n[staff]");
        for console in [&hefei, &bozhou] {
            console.edit("[staff]", "subject_keys = '../tag-keys'\n[staff]");
        }

        let suspended = [other, suspension];
        Self {
            hefei,
            bozhou,
            entry,
            clinics_entry,
            grant,
            suspended,
            applications,
            objection,
            recall,
            misuse,
            bureaus,
        }
    }

    fn reads(&self) -> Vec<(&'static str, Value, Expected)> {
        let renamed = Question { exchanges: vec!["renamed".to_owned()], ..served_by_health() };
        let renamed = STANDARD.encode(renamed.encode_to_vec());
        let question = STANDARD.encode(served_by_health().encode_to_vec());

        vec![
            ("context", json!({}), Common),
            ("members", json!({}), Common),
            ("is-old", json!({}), Common),
            ("floor", json!({}), Common),
            ("proposals", json!({}), Common),
            ("catalogue", json!({}), Common),
            ("screen", json!({"texts": ["births"]}), Common),
            ("offers", json!([{"route": "suspend", "grant": self.grant}]), Private("parties")),
            ("titles", json!({"data_sets": [DATA_SET]}), Common),
            ("data-set", json!({"data_set": DATA_SET}), Common),
            ("cases", json!({}), Common),
            ("replies", json!({}), Private(MARK)),
            ("bureau-names", json!({"bureau": 1, "side": "provider"}), Common),
            ("corrected-matches", json!({"questions": [renamed]}), Private(r#""leaves":[1"#)),
            ("reconcile", json!({}), Private(MARK)),
            ("effectiveness", periods(), Common),
            ("findings", json!({}), Private(CLINICS_DATA)),
            ("inbox", json!({"bureau": 1}), Private(CLINICS_DATA)),
            ("views", json!({"leaves": [self.misuse]}), Private("outside_grant")),
            ("review", json!({}), Private(DATA_SET)),
            ("applications", json!({}), Private(MARK)),
            ("grants", json!({}), Private(MARK)),
            ("waiting", json!({}), Private(DATA_SET)),
            ("licence", json!({"issuer": HEALTH, "number": "licence:food/1"}), Private(MARK)),
            ("person", json!({"identifier": PERSON}), Private(MARK)),
            ("export", json!({"leaves": [self.grant, self.misuse]}), Private(MARK)),
            ("export", json!({"question": question}), Private(MARK)),
        ]
    }

    fn relayed(&self) -> Vec<(&'static str, Vec<u8>, Expected)> {
        let trust = fs::read(self.bureaus.at("trust.json")).unwrap();
        let suite = TrustFile::from_json(&trust).unwrap().suite;
        let query = |question: Question| {
            let question_digest = question.digest(suite).0.to_vec().into();
            QueryRequest { question: Some(question), question_digest, ..Default::default() }.encode_to_vec()
        };
        let receipt = GetReceiptRequest { leaf_index: self.grant, ..Default::default() };

        vec![
            ("GetBureau", GetBureauRequest { number: 1, ..Default::default() }.encode_to_vec(), Common),
            ("GetCheckpoint", Vec::new(), Common),
            ("GetMembers", Vec::new(), Common),
            ("GetStatistics", Vec::new(), Common),
            ("ListParties", Vec::new(), Common),
            ("GetReceipt", receipt.encode_to_vec(), Private(MARK)),
            ("ListRecords", Vec::new(), Private(MARK)),
            ("Query", query(served_by_health()), Private(MARK)),
            ("Query", query(Question { submitters: vec![1], ..Question::default() }), Private(MARK)),
        ]
    }

    fn writes(&self) -> Vec<(&'static str, Value, Expected)> {
        let text = |request| with(request, json!({"text": "Why"}));
        let entry = |request| with(request, json!({"data_set": DATA_SET, "seen": self.entry}));
        let [theirs, own] = self.applications;
        let [suspended, suspension] = self.suspended;

        let given = entry(json!({"grantee": CLINIC, "terms": {"purposes": [MARK], "quota_rows": 7}}));
        self.hefei.call("colleague", "confirm", &self.hefei.prepare("colleague", "grant", &given)).ok();
        let pending = json!({"pending": self.hefei.call("colleague", "pending", &json!({})).ok()[0]["id"]});

        let row = self.hefei.call("health", "inbox", &json!({"bureau": 1})).ok()["awaiting"][0].clone();
        let stop = text(json!({"grant": self.grant}));
        let case = json!({"leaves": [self.misuse], "against": 1, "type": "outside_grant", "answer_by_ms": now_ms() + DAY});

        vec![
            ("prepare/reply", text(json!({"answer": "deny", "leaf": self.misuse})), Writes),
            ("prepare/reply-all", text(with(row, json!({"answer": "deny"}))), Writes),
            ("prepare/open-case", text(case), Nobody),
            ("prepare/close-case", text(json!({"case": 0, "outcome": "upheld"})), Nobody),
            ("prepare/suspend", stop.clone(), Writes),
            ("prepare/resume", text(json!({"grant": suspended, "seen": suspension})), Writes),
            ("prepare/revoke", with(stop.clone(), json!({"number": self.grant.to_string()})), Writes),
            ("prepare/grant", given, Writes),
            (
                "prepare/amend",
                with(stop.clone(), json!({"seen": self.grant, "terms": {"quota_rows": 9}})),
                Writes,
            ),
            (
                "prepare/publish",
                json!({"code": "new", "provider": HEALTH, "entry": {"title": "New"}}),
                Writes,
            ),
            ("prepare/update-entry", entry(json!({"entry": {"title": "Another"}})), Writes),
            ("prepare/withdraw-entry", text(entry(json!({}))), Writes),
            ("prepare/apply", application(CLINICS_DATA, self.clinics_entry, HEALTH, "study"), Writes),
            ("prepare/withdraw-application", text(json!({"application": own})), Writes),
            ("prepare/approve", json!({"application": theirs, "terms": {}}), Writes),
            ("prepare/refuse", text(json!({"application": theirs})), Writes),
            (
                "prepare/answer-objection",
                text(json!({"objection": self.objection, "outcome": "upheld"})),
                Writes,
            ),
            ("prepare/confirm-recall", json!({"recall": self.recall, "digest": vec![7; 32]}), Writes),
            ("pending", json!({}), Private(MARK)),
            ("prepare/second-confirmation", pending.clone(), Writes),
            ("discard", pending.clone(), Writes),
            ("dismiss", pending, Nobody),
            ("confirm", self.hefei.prepare("health", "suspend", &stop), Writes),
        ]
    }

    /// What is wrong with the responses to one request. The department calls last, since its call may change things.
    fn faults(&self, route: &str, body: &[u8], expected: Expected) -> Vec<String> {
        let mut faults = Vec::new();

        for (console, person) in [(&self.hefei, "police"), (&self.bozhou, "school"), (&self.hefei, "health")]
        {
            let response = console.call_with_bytes(person, route, body);
            let content = unpacked(&response);
            let succeeded = response.status == 200;

            let is_right = match (expected, person == "health") {
                (Common, _) => succeeded && !has(&content, MARK),
                (Private(text), true) => succeeded && has(&content, text),
                (Private(text), false) => !has(&content, MARK) && !has(&content, text),
                (Writes, true) => succeeded,
                (Writes | Nobody, _) => !succeeded && !has(&content, MARK),
            };
            if !is_right {
                let shown = String::from_utf8_lossy(&content);
                faults.push(format!("{route} as {person}, {expected:?}: {} {shown:.700}", response.status));
            }
        }
        faults
    }
}

fn application(data_set: &str, seen: u64, applicant: &str, purpose: &str) -> Value {
    json!({"data_set": data_set, "seen": seen, "applicant": applicant, "text": "", "terms": {"purposes": [purpose]}})
}

fn periods() -> Value {
    let now = now_ms();
    json!({"before": [now - 2 * DAY, now - DAY], "after": [now - DAY, now + DAY]})
}

fn served_by_health() -> Question {
    Question { providers: vec![HEALTH.to_owned()], ..Question::default() }
}

/// A response's body, or all the files of its package.
fn unpacked(response: &Response) -> Vec<u8> {
    let Ok(mut package) = zip::ZipArchive::new(Cursor::new(&response.body)) else {
        return response.body.clone();
    };

    let mut content = Vec::new();
    for position in 0..package.len() {
        package.by_index(position).unwrap().read_to_end(&mut content).unwrap();
    }
    content
}

/// It also finds the mark within base64.
fn has(content: &[u8], text: &str) -> bool {
    let content = String::from_utf8_lossy(content);
    let is_encoded = |skipped: usize| content.contains(&STANDARD.encode(&MARK[skipped..skipped + 12]));

    content.contains(text) || text == MARK && (0..3).any(is_encoded)
}

/// The routes in the console's sources, and the methods that it relays.
fn served_routes() -> BTreeSet<String> {
    fn sources(dir: &Path) -> String {
        let read =
            |path: &Path| if path.is_dir() { sources(path) } else { fs::read_to_string(path).unwrap() };
        fs::read_dir(dir).unwrap().map(|entry| read(&entry.unwrap().path())).collect()
    }
    let console = sources(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../oversight/console/src"));
    let relay = include_str!("../../../../client/client/src/raw.rs");

    let after = |source: &str, start: &str| {
        Vec::from_iter(source.split(start).skip(1).map(|rest| rest.split('"').next().unwrap().to_owned()))
    };
    let prepared = after(&console, "const ROUTE: &'static str = \"");

    let mut routes = BTreeSet::from_iter(after(&console, "\"/api/"));
    routes.retain(|route| !route.is_empty() && !route.ends_with('/') && !route.contains('{'));
    routes.extend(prepared.iter().map(|route| format!("prepare/{route}")));
    routes.extend(after(relay, "\"/muniment.v1.LedgerService/"));
    routes
}

#[test]
fn each_route_serves_a_department_and_tells_nothing_of_it_to_others() {
    let scene = Scene::new();
    let encoded =
        |(route, request, expected): (_, Value, _)| (route, request.to_string().into_bytes(), expected);
    let rows = scene.reads().into_iter().map(encoded).chain(scene.relayed());
    let rows = Vec::from_iter(rows.chain(scene.writes().into_iter().map(encoded)));

    let tried = BTreeSet::from_iter(rows.iter().map(|(route, ..)| (*route).to_owned()));
    assert_eq!(tried, served_routes(), "each route needs a row");

    let faults = rows.iter().flat_map(|(route, body, expected)| scene.faults(route, body, *expected));
    let faults = Vec::from_iter(faults);
    assert!(faults.is_empty(), "{}", faults.join("\n"));

    let hefei = &scene.hefei;
    assert_eq!(hefei.call("police", "context", &json!({})).ok()["acts_for"], json!([POLICE]));

    // Other figures count stubs, which all may read.
    let has_exchanges = |person| {
        let report = hefei.call(person, "effectiveness", &periods()).ok();
        report["after"]["figures"]["exchanges"].as_u64().unwrap() > 0
    };
    assert_eq!(["health", "police"].map(has_exchanges), [true, false]);

    let letter = hefei.call("police", "person", &json!({"identifier": PERSON})).ok();
    for gap in ["other_departments", "unreferenced_lists"] {
        assert!(letter["not_covered"].as_array().unwrap().contains(&json!(gap)), "{letter}");
    }

    // The node holds a confirmation to the scope that the person has by then.
    let publication = json!({"code": "new", "provider": HEALTH, "entry": {"title": "New"}});
    let reviewed = hefei.prepare("health", "publish", &publication);
    hefei.edit(HEALTH, POLICE);
    assert_eq!(hefei.call("health", "confirm", &reviewed).why(), "out_of_scope");
    assert_eq!(hefei.refusal("health", "publish", &publication), "out_of_scope");
}

#[test]
fn a_departments_own_console_admits_no_wider_scope() {
    let bureaus = Bureaus::bootstrap(&CODES, "");
    bureaus.by_majority(&CODES, &format!("muniment party add hefei {HEALTH} {POLICE}"));
    for (provider, id) in [(HEALTH, "own"), (POLICE, MARK)] {
        let parties = json!({"provider": provider, "consumer": "bureau:bozhou"});
        submit(&bureaus, "hefei", &samples::access("provider", id, now_ms(), parties));
    }

    let files = format!(
        "muniment --config hefei/contexts.toml tag keys hefei/console/keys --from 2026
        munimentd setup issue hefei --client console --role console --acts-for {HEALTH}
        muniment --config hefei/console/contexts.toml context set console --trust trust.json --founding founding \\
          --certificate hefei/clients/console.pem --key hefei/clients/console.key --state hefei/console/state"
    );
    bureaus.run("hefei", &files).expect_code(0);
    let console = Console::serve(&bureaus, "hefei", "--store kept");
    console.add_person("health", &[HEALTH]);
    console.add_person("police", &[POLICE]);

    assert_eq!(console.call("police", "context", &json!({})).why(), "settings");
    for person in ["reader", "health"] {
        assert_eq!(console.call(person, "context", &json!({})).ok()["acts_for"], json!([HEALTH]));

        let report = console.call(person, "reconcile", &json!({})).ok().to_string();
        assert!(report.contains("\"own\"") && !report.contains(MARK), "{report}");
    }
}
