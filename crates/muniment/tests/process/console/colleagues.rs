//! Nobody overwrites a colleague, and a repeated confirmation gets its own result.

use std::sync::Barrier;
use std::thread;
use std::time::Duration;

use muniment_client::Client;
use muniment_core::limits::REQUEST_ID_WINDOW_MS;
use muniment_core::v1::record::Body;
use muniment_core::v1::{AuthorisationAmended, AuthorisationGranted, Leaf, Period, Record};
use muniment_core::{Reason, TreeSize};
use muniment_proto::header::Freshness;
use muniment_proto::submission::Level;
use serde_json::{Value, json};
use tokio::runtime::Runtime;

use super::server::{Console, ROLES};
use super::{grant, printed, submit, written};
use crate::bureaus::{Bureaus, access, wait_until};
use crate::invariants::list;
use crate::ledger::{json, now_ms};
use crate::samples::{self, DATA_SET, with};

const ROUNDS: usize = 200;
const QUOTA_ROWS: u64 = 50;
const BASIS: &str = "Law";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Way {
    Command,
    Console,
    Library,
}

/// What one of two people amends.
#[derive(Clone, Copy)]
enum Term {
    Quota,
    Basis,
}

#[derive(Clone, Copy, Debug)]
enum Outcome {
    Recorded(u64),
    /// With the leaf that the refusal shows.
    Refused(u64),
}

/// Hefei's three ways to write.
struct Office {
    bureaus: Bureaus,
    console: Console,
    client: Client,
    runtime: Runtime,
}

fn first_terms() -> AuthorisationGranted {
    AuthorisationGranted {
        grantor: "bureau:hefei".to_owned(),
        grantee: "org:clinic".to_owned(),
        data_sets: vec![DATA_SET.to_owned()],
        valid: Some(Period { from_ms: 1_700_000_000_000, to_ms: 0 }),
        ..AuthorisationGranted::default()
    }
}

#[track_caller]
fn named_leaf(message: &str, before: &str) -> u64 {
    let (_, rest) = message.split_once(before).unwrap_or_else(|| panic!("{message}"));
    rest.split(' ').next().unwrap().parse().unwrap()
}

impl Office {
    fn open() -> Self {
        let bureaus = Bureaus::bootstrap(&["hefei"], "");
        submit(&bureaus, "hefei", &samples::published(now_ms(), DATA_SET, "bureau:hefei"));

        // One person alone would exceed the rate of writes.
        let console = Console::start_as(&bureaus, "hefei", "clerk", "");
        for role in ROLES {
            console.edit(&format!("[{role:?}]"), "['reader', 'approver']");
        }

        let client = bureaus.client("hefei");
        Self { bureaus, console, client, runtime: Runtime::new().unwrap() }
    }

    fn new_grant(&self) -> u64 {
        let record = Record { body: Some(Body::AuthorisationGranted(first_terms())), ..access() };
        let prepared = self.client.prepare(record).unwrap();

        let submitted = self.runtime.block_on(self.client.submit(&prepared, Level::Cosigned)).unwrap();
        submitted.place.unwrap().leaf.0
    }

    /// The console and the library read the grant before `start`, and write after it. A command does both after it.
    fn amend(&self, way: Way, grant: u64, term: Term, person: &str, start: impl FnOnce()) -> Outcome {
        match way {
            Way::Command => self.by_command(grant, term, start),
            Way::Console => self.by_console(grant, term, person, start),
            Way::Library => self.by_library(grant, term, start),
        }
    }

    fn by_command(&self, grant: u64, term: Term, start: impl FnOnce()) -> Outcome {
        let option = match term {
            Term::Quota => format!("--quota {QUOTA_ROWS}"),
            Term::Basis => format!("--basis {BASIS}"),
        };

        start();
        let command = format!("muniment --deadline 60 authorisation amend {grant} {option} -o json");
        let ended = self.bureaus.admin("hefei", &command);
        if ended.code == 0 {
            return Outcome::Recorded(json(&ended)["leaf"].as_u64().unwrap());
        }
        Outcome::Refused(named_leaf(&ended.expect_code(7).stderr, "because leaf "))
    }

    fn by_console(&self, grant: u64, term: Term, person: &str, start: impl FnOnce()) -> Outcome {
        let terms = match term {
            Term::Quota => json!({"quota_rows": QUOTA_ROWS}),
            Term::Basis => json!({"basis": BASIS}),
        };
        let request = json!({"grant": grant, "seen": grant, "text": "Agreed", "terms": terms});
        let id = self.console.prepare(person, "amend", &request);

        start();
        let response = self.console.call(person, "confirm", &id).json();
        if let Some(leaf) = response["changed_by"].as_u64() {
            assert_eq!([&response["code"], &response["recorded"]], ["changed", "no"]);
            return Outcome::Refused(leaf);
        }
        Outcome::Recorded(response["leaves"][0].as_u64().unwrap_or_else(|| panic!("{response}")))
    }

    fn by_library(&self, grant: u64, term: Term, start: impl FnOnce()) -> Outcome {
        let listed = self.runtime.block_on(self.client.parties(Freshness::Linearizable)).unwrap();
        let size = TreeSize(listed.header.unwrap().tree_size);

        let terms = match term {
            Term::Quota => AuthorisationGranted { quota_rows: QUOTA_ROWS, ..first_terms() },
            Term::Basis => AuthorisationGranted { legal_basis: BASIS.to_owned(), ..first_terms() },
        };
        let amendment = AuthorisationAmended {
            authorisation: Some(Leaf { index: grant }),
            effective_ms: now_ms(),
            terms: Some(terms),
            reason: "Agreed".to_owned(),
        };
        let record = Record { body: Some(Body::AuthorisationAmended(amendment)), ..access() };
        let prepared = self.client.prepare(record).unwrap().if_unchanged_since(size);

        start();
        match self.runtime.block_on(self.client.submit(&prepared, Level::Committed)) {
            Ok(submitted) => Outcome::Recorded(submitted.place.unwrap().leaf.0),
            Err(error) => {
                assert_eq!(error.reason(), Some(Reason::ConditionFailed), "{error}");
                Outcome::Refused(named_leaf(&error.to_string(), "but leaf "))
            }
        }
    }

    fn contest(&self, round: usize, ways: [Way; 2], grant: u64) -> [Outcome; 2] {
        let barrier = Barrier::new(2);

        // A command needs time to start. The others' writes are spread over that time.
        let head_start_ms = if ways.contains(&Way::Command) { round as u64 / 2 } else { 0 };
        let amend = |way: Way, term: Term, person: usize| {
            self.amend(way, grant, term, ROLES[person % ROLES.len()], || {
                barrier.wait();
                thread::sleep(Duration::from_millis(if way == Way::Command { 0 } else { head_start_ms }));
            })
        };

        thread::scope(|scope| {
            let first = scope.spawn(|| amend(ways[0], Term::Quota, round));
            let second = scope.spawn(|| amend(ways[1], Term::Basis, round + 1));
            [first.join().unwrap(), second.join().unwrap()]
        })
    }

    /// Whether the grant has the new quota, and the new basis.
    fn amended(&self, grant: u64) -> [bool; 2] {
        let found = self.console.call("reader", "grants", &json!({"leaf": grant})).ok();
        let terms = &found["grants"][0]["terms"];
        [terms["quota_rows"] == QUOTA_ROWS, terms["basis"] == BASIS]
    }
}

#[test]
fn of_two_people_who_amend_one_grant_at_once_one_wins_and_the_other_is_shown_the_change() {
    const WAYS: [Way; 3] = [Way::Command, Way::Console, Way::Library];
    let office = Office::open();
    let mut losers = Vec::new();

    for round in 0..ROUNDS {
        let ways = [WAYS[round % 3], WAYS[round / 3 % 3]];
        let grant = office.new_grant();
        let outcomes = office.contest(round, ways, grant);
        let context = format!("round {round}: {ways:?} gave {outcomes:?}");

        match outcomes {
            [Outcome::Recorded(winner), Outcome::Refused(shown)] => {
                assert_eq!(shown, winner, "{context}");
                losers.push(ways[1]);
            }
            [Outcome::Refused(shown), Outcome::Recorded(winner)] => {
                assert_eq!(shown, winner, "{context}");
                losers.push(ways[0]);
            }
            // Only a command can have read the grant after the other's amendment.
            [Outcome::Recorded(first), Outcome::Recorded(second)] => {
                assert_eq!(ways[usize::from(first < second)], Way::Command, "{context}");
            }
            [Outcome::Refused(_), Outcome::Refused(_)] => panic!("{context}"),
        }

        let recorded = outcomes.map(|outcome| matches!(outcome, Outcome::Recorded(_)));
        assert_eq!(office.amended(grant), recorded, "{context}");
    }

    for way in WAYS {
        assert!(losers.contains(&way), "{way:?} never came second");
    }
}

#[test]
fn four_people_who_give_one_grant_at_once_give_it_once() {
    let bureaus = Bureaus::bootstrap(&["hefei", "bozhou"], "");

    for (earlier, code) in ["births", "deaths", "herbs", "marriages", "permits"].into_iter().enumerate() {
        printed(&bureaus, "hefei", &format!("catalogue publish {code} --title {code}"));

        let command = format!("muniment --deadline 60 authorisation grant --to bozhou --data-set {code}");
        let mut codes = thread::scope(|scope| {
            let people = [(); 4].map(|()| scope.spawn(|| bureaus.admin("hefei", &command).code));
            people.map(|person| person.join().unwrap())
        });
        codes.sort_unstable();

        assert_eq!(codes, [0, 7, 7, 7], "{code}");
        assert_eq!(list(&printed(&bureaus, "hefei", "authorisation list")).len(), earlier + 1);
    }
}

fn by_command(bureaus: &Bureaus, step: &str, grant: u64) -> Value {
    printed(bureaus, "hefei", &format!("authorisation {step} {grant} --reason Leak"))["leaf"].clone()
}

fn a_stale_resumption_is_refused(options: &str) {
    let bureaus = Bureaus::bootstrap(&["hefei"], options);
    let grant = grant(&bureaus);
    let console = Console::start(&bureaus, "hefei");

    let resumption = |seen: &Value| json!({"grant": grant, "seen": seen, "text": "All is well"});
    let suspend_again = || {
        by_command(&bureaus, "resume", grant);
        by_command(&bureaus, "suspend", grant)
    };

    let shown = by_command(&bureaus, "suspend", grant);
    let before_review = suspend_again();
    let refused = console.call("grantor", "prepare/resume", &resumption(&shown)).json();
    assert_eq!([&refused["code"], &refused["changed_by"]], [&json!("changed"), &before_review]);

    let id = console.prepare("grantor", "resume", &resumption(&before_review));
    let after_review = suspend_again();
    let refused = console.call("grantor", "confirm", &id).json();
    assert_eq!([&refused["code"], &refused["recorded"]], ["changed", "no"]);
    assert_eq!(refused["changed_by"], after_review);
    assert!(written(&bureaus, "hefei").is_empty());

    // A write's own record is no change, and a later one does not hide its result.
    let id = console.prepare("grantor", "resume", &resumption(&after_review));
    let first = console.call("grantor", "confirm", &id).ok();
    by_command(&bureaus, "suspend", grant);
    assert_eq!(console.call("grantor", "confirm", &id).ok(), first);
    assert_eq!(printed(&bureaus, "hefei", &format!("authorisation show {grant}"))["state"], "suspended");
}

#[test]
fn a_stale_resumption_lifts_no_newer_suspension() {
    a_stale_resumption_is_refused("");
}

#[test]
fn a_stale_resumption_lifts_no_newer_suspension_under_rules_without_conditions() {
    a_stale_resumption_is_refused("--rules 5");
}

#[test]
fn a_scheduled_amendment_overwrites_no_newer_one() {
    let bureaus = Bureaus::bootstrap(&["hefei"], "");
    let grant = grant(&bureaus);
    let console = Console::start_as(&bureaus, "hefei", "clerk", "");

    let tomorrow =
        json!({"effective_ms": now_ms() + 86_400_000, "terms": {"until_ms": 4_000_000_000_000_u64}});
    let request = with(tomorrow, json!({"grant": grant, "seen": grant, "text": "Shorter"}));
    let id = console.prepare("approver", "amend", &request);
    let cut = printed(&bureaus, "hefei", &format!("authorisation amend {grant} --quota 5"));

    assert_eq!(console.call("approver", "confirm", &id).json()["changed_by"], cut["leaf"]);
    assert!(written(&bureaus, "hefei").is_empty());
}

#[test]
fn a_retry_gets_its_own_result_after_a_restart_and_after_its_review_has_expired() {
    let bureaus = Bureaus::bootstrap(&["hefei"], "");
    let grant = grant(&bureaus);
    let console = Console::start(&bureaus, "hefei");

    let suspension = json!({"grant": grant, "text": "A check"});
    let id = console.prepare("grantor", "suspend", &suspension);
    let unconfirmed = console.prepare("grantor", "suspend", &suspension);

    let unread = console.call_without_reading("grantor", "confirm", &id);
    wait_until("it is recorded", || !written(&bureaus, "hefei").is_empty());
    drop((unread, console));

    let console = Console::serve(&bureaus, "hefei", "");
    by_command(&bureaus, "resume", grant);
    let own = json!({"leaves": [written(&bureaus, "hefei")[0]["leaf"]], "waits": false});
    assert_eq!(console.call("grantor", "confirm", &id).ok(), own);

    thread::sleep(Duration::from_millis(REQUEST_ID_WINDOW_MS));
    assert_eq!(console.call("grantor", "confirm", &id).ok(), own);

    let late = console.call("grantor", "confirm", &unconfirmed).json();
    assert_eq!([&late["code"], &late["recorded"]], ["expired", "no"]);
    assert_eq!(written(&bureaus, "hefei").len(), 1);
}

#[test]
fn a_reviewed_denial_of_a_row_retracts_no_acceptance_of_any_of_its_findings() {
    let bureaus = Bureaus::bootstrap(&["hefei", "bozhou"], "");
    let [_, second] = ["a", "b"].map(|id| super::claim(&bureaus, id));
    let console = Console::start(&bureaus, "bozhou");

    let row = console.call("reader", "inbox", &json!({"bureau": 2})).ok()["awaiting"][0].clone();
    let id =
        console.prepare("responder", "reply-all", &with(row, json!({"answer": "deny", "text": "Never"})));
    let accepted = printed(&bureaus, "bozhou", &format!("finding accept {second}"));

    assert_eq!(console.call("responder", "confirm", &id).json()["changed_by"], accepted[0]["leaf"]);
    assert!(written(&bureaus, "bozhou").is_empty());
}
