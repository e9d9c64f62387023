//! Roles by scopes by states by forms: the console offers a form exactly where preparing it succeeds.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::server::{Console, subject};
use super::{WRITES, submit};
use crate::bureaus::{Bureaus, FOUNDERS};
use crate::invariants::list;
use crate::ledger::now_ms;
use crate::samples::{self, CLINIC, DAY, HEALTH, with};

const POLICE: &str = "org:hefei-police";
const COUNTIES: &str = "org:county-*";
const COUNTY: &str = "org:county-feixi";
/// The names that a form for the acting party is tried with.
const PARTIES: [&str; 5] = ["bureau:hefei", "bureau:wuhu", HEALTH, POLICE, COUNTY];
const ROLES: [&str; 6] = ["reader", "responder", "grantor", "supervisor", "applicant", "approver"];
/// A person may prepare only 60 writes at once, so several people with the same rights take turns.
const CALLS_PER_PERSON: usize = 50;
const PEOPLE_PER_ROLE: usize = 4;
/// As `seen`, it stands for a page that has shown every change.
const LATEST: u64 = 1_000_000;

/// One form about one object.
struct Form {
    route: &'static str,
    state: &'static str,
    /// What a page says about the form.
    target: Value,
    /// A valid way to fill it in.
    request: Value,
}

/// A ledger with objects in every state. Most belong to Hefei's health department, and Wuhu supervises.
struct Table {
    bureaus: Bureaus,
    forms: Vec<Form>,
}

impl Table {
    fn new() -> Self {
        let bureaus = Bureaus::bootstrap(&FOUNDERS, "");
        let voters = ["hefei", "bozhou"];
        bureaus.by_majority(&voters, &format!("muniment party add hefei {HEALTH} {POLICE} '{COUNTIES}'"));
        bureaus.by_majority(&["bozhou", "hefei"], &format!("muniment party add bozhou {CLINIC}"));
        for voter in voters {
            submit(&bureaus, &format!("{voter}-admin"), &samples::roles(now_ms(), 3, &["ROLE_SUPERVISOR"]));
        }

        let mut table = Self { bureaus, forms: Vec::new() };
        table.add_entries();
        table.add_applications();
        table.add_grants();
        table.add_requests();
        table.add_findings();

        table.run("catalogue update dataset:paused --sharing not-shared");
        table.run("catalogue withdraw dataset:ended");
        table
    }

    fn record(&self, code: &str, kind: &str, body: Value) -> u64 {
        submit(&self.bureaus, code, &samples::record(kind, now_ms(), body))
    }

    fn run(&self, command: &str) {
        self.bureaus.admin("hefei", &format!("muniment --deadline 60 {command}")).expect_code(0);
    }

    fn add(&mut self, route: &'static str, state: &'static str, object: &Value, fields: Value) {
        let target = with(object.clone(), json!({"route": route}));
        self.forms.push(Form { route, state, target, request: with(object.clone(), fields) });
    }

    fn add_entries(&mut self) {
        self.add("publish", "new", &json!({}), json!({"code": "new", "entry": {"title": "New"}}));

        for (state, code, provider) in [
            ("health", "hefei", HEALTH),
            ("police", "hefei", POLICE),
            ("bureau", "hefei", "bureau:hefei"),
            ("clinic", "bozhou", CLINIC),
            ("paused", "hefei", HEALTH),
            ("ended", "hefei", HEALTH),
        ] {
            let data_set = format!("dataset:{state}");
            submit(&self.bureaus, code, &samples::published(now_ms(), &data_set, provider));

            let entry = json!({"data_set": data_set, "seen": LATEST});
            let terms = json!({"purposes": ["study"]});
            self.add("update-entry", state, &entry, json!({"entry": {"title": "Another"}}));
            self.add("withdraw-entry", state, &entry, json!({"text": "Why"}));
            self.add("grant", state, &entry, json!({"grantee": "wuhu", "terms": terms}));
            self.add("apply", state, &entry, json!({"text": "", "terms": terms}));
        }
    }

    fn add_applications(&mut self) {
        for (state, code, applicant, data_set) in [
            ("received", "bozhou", CLINIC, "dataset:health"),
            ("sent", "hefei", HEALTH, "dataset:clinic"),
            ("sent to a sibling", "hefei", HEALTH, "dataset:police"),
            ("not shared", "bozhou", CLINIC, "dataset:paused"),
            ("lapsed", "hefei", POLICE, "dataset:ended"),
            ("refused", "hefei", POLICE, "dataset:health"),
        ] {
            let submission =
                format!("application submit --applicant {applicant} --data-set {data_set} --purpose care");
            let leaf = super::printed(&self.bureaus, code, &submission)["leaf"].clone();
            if state == "refused" {
                self.run(&format!("application refuse {leaf} --reason No"));
            }

            let application = json!({"application": leaf});
            self.add("approve", state, &application, json!({"terms": {}}));
            self.add("refuse", state, &application, json!({"text": "Why"}));
            self.add("withdraw-application", state, &application, json!({"text": "Why"}));
        }
    }

    fn grant(&self, code: &str, grantor: &str, grantee: &str, data_set: &str) -> u64 {
        let terms = json!({"grantor": grantor, "grantee": grantee, "data_sets": [data_set]});
        self.record(code, "authorisation_granted", samples::terms(terms))
    }

    fn add_grants(&mut self) {
        let mut grants = vec![
            ("held from a sibling", self.grant("hefei", POLICE, HEALTH, "dataset:police")),
            ("held from another bureau", self.grant("bozhou", CLINIC, HEALTH, "dataset:clinic")),
            ("not shared", self.grant("hefei", HEALTH, CLINIC, "dataset:paused")),
        ];

        let histories: [(&str, &[&str]); 8] = [
            ("in force", &[]),
            ("suspended", &["suspend"]),
            ("suspended later", &["suspend --at 2098-01-01"]),
            ("resumed later", &["suspend", "resume --at 2098-01-01"]),
            ("revoked", &["revoke"]),
            ("revoked later", &["revoke --at 2098-01-01"]),
            ("amended later", &["amend --quota 5 --at 2098-01-01"]),
            ("revoked before it is amended", &["amend --quota 5 --at 2098-01-01", "revoke --at 2097-01-01"]),
        ];
        for (state, steps) in histories {
            let leaf = self.grant("hefei", HEALTH, CLINIC, "dataset:health");
            steps.iter().for_each(|step| self.run(&format!("authorisation {step} {leaf}")));
            grants.push((state, leaf));
        }

        for (state, leaf) in grants {
            let grant = json!({"grant": leaf, "text": "Why"});
            let effective_ms = state.contains("amended").then_some(4_050_000_000_000_u64);
            let amendment = json!({"seen": LATEST, "terms": {"quota_rows": 9}, "effective_ms": effective_ms});

            self.add("amend", state, &grant, amendment);
            self.add("suspend", state, &grant, json!({}));
            self.add("resume", state, &grant, json!({"seen": LATEST}));
            self.add("revoke", state, &grant, json!({"number": leaf.to_string()}));
        }
    }

    fn add_requests(&mut self) {
        for state in ["waiting", "answered"] {
            let raised = json!({"data_set": "dataset:health", "provider": HEALTH, "ground": state});
            let objection = self.record("bozhou", "objection_raised", raised);

            let grant = self.grant("bozhou", CLINIC, HEALTH, "dataset:clinic");
            let recalled = json!({"provider": CLINIC, "due_ms": now_ms() + DAY, "reason": "Ended"});
            let recall = self.record("bozhou", "data_recalled", with(samples::cites(grant), recalled));

            if state == "answered" {
                self.run(&format!("objection answer {objection} --outcome upheld --text Right"));
                let digest = "AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQE=";
                let destroyed =
                    json!({"consumer": HEALTH, "recall": {"index": recall}, "certificate_digest": digest});
                self.record("hefei", "data_destroyed", with(samples::cites(grant), destroyed));
            }

            let answer = json!({"outcome": "upheld", "text": "Why"});
            self.add("answer-objection", state, &json!({"objection": objection}), answer);
            self.add("confirm-recall", state, &json!({"recall": recall}), json!({"digest": vec![7; 32]}));
        }
    }

    fn add_waiting_writes(&mut self, console: &Console) {
        console.edit("[staff]", "second_person = 'all'\n[staff]");

        for state in ["waiting", "discarded", "its preparer has left"] {
            let preparer = state.replace(' ', "-");
            console.add_person(&preparer, &[HEALTH]);

            let terms = json!({"purposes": [state]});
            let grant =
                json!({"data_set": "dataset:health", "seen": LATEST, "grantee": "wuhu", "terms": terms});
            console.call(&preparer, "confirm", &console.prepare(&preparer, "grant", &grant)).ok();

            let all = console.call(&preparer, "pending", &json!({})).ok();
            let own = list(&all).iter().find(|pending| pending["preparer"] == subject(&preparer)).unwrap();
            let pending = json!({"pending": own["id"]});
            self.add("second-confirmation", state, &pending, json!({}));

            let form = json!([with(pending.clone(), json!({"route": "second-confirmation"}))]);
            assert_eq!(console.call(&preparer, "offers", &form).ok(), json!([null]));
            if state == "discarded" {
                console.call(&preparer, "discard", &pending).ok();
            }
        }
        console.edit(&subject("its-preparer-has-left"), "somebody-else");
    }

    /// The clinic claims that somebody used its data without a grant.
    fn add_findings(&mut self) {
        let reply = json!({"answer": "accept", "text": "", "seen": LATEST});

        for (state, consumer, against) in [
            ("open", HEALTH, 1),
            ("about the supervisor", "bureau:wuhu", 3),
            ("in a pending case", HEALTH, 1),
            ("upheld", HEALTH, 1),
            ("partly_upheld", HEALTH, 1),
            ("dismissed", HEALTH, 1),
        ] {
            let used = json!({"provider": CLINIC, "consumer": consumer, "data_set": "dataset:clinic"});
            let leaf = submit(&self.bureaus, "bozhou", &samples::access("provider", state, now_ms(), used));

            let case = json!({"leaves": [leaf], "against": against, "type": "outside_grant"});
            let ground = json!({"answer_by_ms": now_ms() + DAY, "text": "Why", "seen": LATEST});
            self.add("reply", state, &json!({"leaf": leaf, "type": "outside_grant"}), reply.clone());
            self.add("open-case", state, &case, ground);

            if ["open", "about the supervisor"].contains(&state) {
                continue;
            }
            let case = submit(&self.bureaus, "wuhu", &samples::case(now_ms(), 1, "outside-grant", &[leaf]));
            if state != "in a pending case" {
                submit(&self.bureaus, "wuhu", &samples::closing(now_ms(), case, state, &[]));
            }

            let closing = json!({"outcome": "upheld", "text": "Why", "seen": LATEST});
            self.add("reply", "a case", &json!({"leaf": case}), reply.clone());
            self.add("close-case", state, &json!({"case": case}), closing);
        }
    }
}

/// People with one role in one scope.
struct Callers<'a> {
    console: &'a Console,
    name: String,
    calls: usize,
}

impl<'a> Callers<'a> {
    fn list(console: &'a Console, role: &str, scope: Option<&str>) -> Self {
        let name = format!("{role}-{}", scope.unwrap_or("bureau"));
        let rights = match scope {
            Some(scope) => format!("{{ roles = [{role:?}], acts_for = [{scope:?}] }}"),
            None => format!("[{role:?}]"),
        };

        for number in 0..PEOPLE_PER_ROLE {
            console
                .edit("[staff]", &format!("[staff]\n{:?} = {rights}", subject(&format!("{name}-{number}"))));
        }
        Self { console, name, calls: 0 }
    }

    fn read(&self, route: &str, request: &Value) -> Value {
        self.console.call(&format!("{}-0", self.name), route, request).ok()
    }

    fn can_prepare(&mut self, route: &str, request: &Value) -> bool {
        let person = format!("{}-{}", self.name, self.calls / CALLS_PER_PERSON);
        self.calls += 1;

        let response = self.console.call(&person, &format!("prepare/{route}"), request);
        let is_judged = response.status == 200
            || ["refused", "not_permitted", "not_found"]
                .contains(&response.json()["class"].as_str().unwrap());
        assert!(is_judged, "{route} {request} as {person}: {}", response.json());
        response.status == 200
    }

    /// The rows of Hefei's inbox, as far as these people can read them.
    fn inbox_forms(&self) -> Vec<Form> {
        let rows = self.read("inbox", &json!({"bureau": 1}))["awaiting"].clone();
        let form = |row: &Value| Form {
            route: "reply-all",
            state: "a row",
            target: json!({"route": "reply-all", "bureau": 1}),
            request: with(row.clone(), json!({"answer": "deny", "text": "Why"})),
        };
        list(&rows).iter().map(form).collect()
    }

    /// Whether a form is offered. It panics unless preparing agrees, also about who can be the acting party.
    fn check(&mut self, form: &Form, offer: &Value) -> bool {
        let Form { route, state, request, .. } = form;
        let context = format!("{route} ({state}) as {} in {}", self.name, self.console.dir.display());

        let field = match *route {
            "publish" => "provider",
            "apply" => "applicant",
            _ => {
                assert_eq!(!offer.is_null(), self.can_prepare(route, request), "{context}");
                return !offer.is_null();
            }
        };

        let can_act = |party: &&str| self.can_prepare(route, &with(request.clone(), json!({field: party})));
        let accepted = BTreeSet::from_iter(PARTIES.into_iter().filter(can_act));
        let offered = offer["parties"].as_array().into_iter().flatten().map(|party| party.as_str().unwrap());
        let offered =
            BTreeSet::from_iter(offered.map(|party| if party == COUNTIES { COUNTY } else { party }));

        assert_eq!((offer.is_null(), &offered), (accepted.is_empty(), &accepted), "{context}");
        !offer.is_null()
    }
}

#[test]
fn each_form_is_offered_exactly_where_preparing_it_succeeds() {
    let mut table = Table::new();
    let hefei = Console::start_as(&table.bureaus, "hefei", "clerk", "");
    let bozhou = Console::start_as(&table.bureaus, "bozhou", "console", "");
    let wuhu = Console::start_as(&table.bureaus, "wuhu", "clerk", "");
    table.add_waiting_writes(&hefei);

    let scopes = [
        (&hefei, None),
        (&hefei, Some(HEALTH)),
        (&hefei, Some(POLICE)),
        (&hefei, Some(COUNTIES)),
        (&bozhou, None),
        (&wuhu, None),
    ];

    let mut offered = BTreeSet::new();
    let mut offered_to_health = BTreeSet::new();
    for (console, scope) in scopes {
        // The settings refuse a supervisor with a scope.
        for role in ROLES.into_iter().filter(|role| scope.is_none() || *role != "supervisor") {
            let mut callers = Callers::list(console, role, scope);
            let rows = callers.inbox_forms();

            for forms in Vec::from_iter(table.forms.iter().chain(&rows)).chunks(50) {
                let offers = callers.read("offers", &forms.iter().map(|form| form.target.clone()).collect());

                for (form, offer) in forms.iter().zip(list(&offers)) {
                    if callers.check(form, offer) {
                        offered.insert(form.route);
                        offered_to_health.extend((scope == Some(HEALTH)).then_some((form.route, form.state)));
                    }
                }
            }
        }
    }

    let routes = WRITES.iter().filter_map(|(route, _)| route.strip_prefix("prepare/"));
    assert_eq!(offered, BTreeSet::from_iter(routes));

    // Agreement alone would also hold if both allowed too much.
    for (route, expected) in [
        ("grant", &["health"][..]),
        ("update-entry", &["health", "paused"]),
        ("apply", &["bureau", "clinic", "police"]),
        ("approve", &["received"]),
        ("refuse", &["not shared", "received"]),
        ("resume", &["suspended"]),
        ("second-confirmation", &["waiting"]),
        (
            "amend",
            &["amended later", "in force", "resumed later", "revoked later", "suspended", "suspended later"],
        ),
        ("reply", &["a case", "in a pending case", "open", "partly_upheld"]),
    ] {
        let states =
            offered_to_health.iter().filter(|(offered, _)| *offered == route).map(|(_, state)| *state);
        assert_eq!(Vec::from_iter(states), expected, "{route}");
    }
}
