//! The console's server: who may do what, and that each write is recorded once.

mod agreement;
mod colleagues;
mod county;
mod departments;
mod floods;
mod licences;
mod offers;
mod person;
mod present_grants;
mod promises;
mod second_person;
mod server;
mod sharing;
mod store;
mod waiting_writes;

use std::fs;
use std::io::Write as _;
use std::net::TcpStream;
use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::net::UnixStream;
use std::process::{Command, Stdio};

use muniment_demo::Process;
use serde_json::{Value, json};

use self::server::{Console, OWN_PAGE, ROLES, post, start_server, subject};
use crate::bureaus::{Bureaus, FOUNDERS, block, wait_until};
use crate::invariants::list;
use crate::ledger::{json, munimentd, now_ms};
use crate::samples::{self, DATA_SET, with};

const MANUAL: &str = include_str!("../../../../docs/operate/deployment.md");
const READS: [&str; 28] = [
    "context",
    "members",
    "is-old",
    "floor",
    "proposals",
    "reconcile",
    "effectiveness",
    "findings",
    "inbox",
    "cases",
    "views",
    "bureau-names",
    "corrected-matches",
    "review",
    "catalogue",
    "titles",
    "data-set",
    "applications",
    "grants",
    "waiting",
    "replies",
    "GetBureau",
    "GetCheckpoint",
    "GetMembers",
    "GetReceipt",
    "GetStatistics",
    "ListRecords",
    "Query",
];
const WRITES: [(&str, &str); 21] = [
    ("prepare/reply", "responder"),
    ("prepare/reply-all", "responder"),
    ("prepare/open-case", "supervisor"),
    ("prepare/close-case", "supervisor"),
    ("prepare/suspend", "grantor"),
    ("prepare/resume", "grantor"),
    ("prepare/revoke", "grantor"),
    ("prepare/grant", "approver"),
    ("prepare/amend", "approver"),
    ("prepare/publish", "approver"),
    ("prepare/update-entry", "approver"),
    ("prepare/withdraw-entry", "approver"),
    ("prepare/apply", "applicant"),
    ("prepare/withdraw-application", "applicant"),
    ("prepare/approve", "approver"),
    ("prepare/refuse", "approver"),
    ("prepare/answer-objection", "approver"),
    ("prepare/confirm-recall", "applicant"),
    ("prepare/second-confirmation", "approver"),
    ("person", "enquirer"),
    ("export", "exporter"),
];

fn submit(bureaus: &Bureaus, context: &str, record: &Value) -> u64 {
    fs::write(bureaus.at("record.json"), record.to_string()).unwrap();
    let script = format!("muniment --context {context} record submit record.json --receipt receipt -o json");
    json(&bureaus.admin(context.trim_end_matches("-admin"), &script).expect_code(0))["leaf"].as_u64().unwrap()
}

/// Hefei's grant to Bozhou.
fn grant(bureaus: &Bureaus) -> u64 {
    submit(bureaus, "hefei", &samples::published(now_ms(), DATA_SET, "bureau:hefei"));
    let terms = samples::terms(json!({"grantor": "bureau:hefei", "grantee": "bureau:bozhou"}));
    submit(bureaus, "hefei", &samples::record("authorisation_granted", now_ms(), terms))
}

/// Hefei's report that it served Bozhou without a grant.
fn claim(bureaus: &Bureaus, id: &str) -> u64 {
    let parties = json!({"provider": "bureau:hefei", "consumer": "bureau:bozhou"});
    submit(bureaus, "hefei", &samples::access("provider", id, now_ms(), parties))
}

fn printed(bureaus: &Bureaus, code: &str, command: &str) -> Value {
    json(&bureaus.admin(code, &format!("muniment --deadline 60 {command} -o json")).expect_code(0))
}

/// The records that a console has written, as far as the bureau can read them.
fn written(bureaus: &Bureaus, code: &str) -> Vec<Value> {
    let all = printed(bureaus, code, "record list");
    list(&all).iter().filter(|it| it["record"]["actor"]["system"] == "system:console").cloned().collect()
}

#[test]
fn each_route_needs_its_role_and_its_own_page() {
    let bureaus = Bureaus::bootstrap(&["hefei"], "");
    let (grant, console) = (grant(&bureaus), Console::start(&bureaus, "hefei"));
    assert_eq!(fs::metadata(console.dir.join("socket")).unwrap().permissions().mode() & 0o777, 0o660);
    bureaus.run("hefei", "muniment explore ping --settings hefei/console/console.toml").expect_code(0);
    for role in ROLES {
        for route in READS {
            let status = console.call(role, route, &json!({})).status;
            assert!(![401, 403, 409, 429].contains(&status), "{role} at {route}: {status}");
        }
        for (route, needed) in WRITES {
            let expected = if role == needed { "malformed" } else { "no_role" };
            assert_eq!(console.call(role, route, &json!({})).why(), expected, "{role} at {route}");
        }
        assert_eq!(console.call(role, "Submit", &json!({})).why(), "not_found");
    }
    for route in
        READS.into_iter().chain(WRITES.map(|it| it.0)).chain(["confirm", "discard", "dismiss", "pending"])
    {
        let refused = console.call("stranger", route, &json!({})).json();
        assert_eq!(
            (&refused["class"], &refused["subject"]),
            (&json!("unlisted"), &json!(subject("stranger")))
        );
    }

    let id = console.prepare("grantor", "suspend", &json!({"grant": grant, "text": "A check"}));
    let user = format!("X-Forwarded-User: {}\r\n", subject("grantor"));
    for headers in [
        OWN_PAGE.to_owned(),
        format!("{OWN_PAGE}{user}{user}"),
        OWN_PAGE.replace("https://console", "https://other") + &user,
        OWN_PAGE.replace("https://", "http://") + &user,
        OWN_PAGE.replace("Origin", "X-Other") + &user,
        OWN_PAGE.replace("Host: console", "Host: other") + &user,
        OWN_PAGE.replace("X-Muniment-Console", "X-Other") + &user,
    ] {
        assert_eq!(console.send("confirm", &headers, &id).why(), "request", "{headers}");
    }
    assert_eq!(console.send("confirm", &format!("{OWN_PAGE}{}", user.to_lowercase()), &id).why(), "unlisted");
    console.edit(r#"["reader"]"#, r#"["reader", "grantor"]"#);
    assert_eq!(console.call("reader", "confirm", &id).why(), "unknown_id");
    for (roles, why) in [(r#"["exporter"] #"#, "no_role"), ("[] #", "unlisted"), ("[ #", "settings")] {
        console.edit(r#"["grantor"]"#, roles);
        assert_eq!(console.call("grantor", "confirm", &id).why(), why);
        console.edit(roles, r#"["grantor"]"#);
    }
    assert_eq!(console.call("grantor", "prepare/suspend", &json!("a".repeat(300_000))).status, 413);
    assert!((0..1_000).any(|_| console.call("responder", "confirm", &id).why() == "rate"));
    assert_eq!(written(&bureaus, "hefei").len(), 0);

    let leaf = console.call("grantor", "confirm", &id).ok()["leaves"][0].clone();
    console.edit(r#"["grantor"]"#, "[]");
    let [record] = &written(&bureaus, "hefei")[..] else { panic!("not one record") };
    let (tag, log) = (record["record"]["actor"]["tag"].as_str().unwrap(), console.log());
    for trace in [&leaf.to_string(), tag] {
        let who = bureaus.run("hefei", &format!("LEAF={trace}\n{}", block(MANUAL, "who"))).expect_code(0);
        assert_eq!(who.stdout.trim(), subject("grantor"));
    }
    assert!(
        log.contains(&format!("recorded tag={tag}")) && log.contains(&format!("refused tag={tag}")),
        "{log}"
    );
    assert!(!format!("{log}{record}{}", bureaus.log("hefei")).to_lowercase().contains("subject-of"), "{log}");
    bureaus.run("hefei", &format!("LEAF={grant}\n{}", block(MANUAL, "who"))).expect_code(2);
}

#[test]
fn one_persons_open_calls_take_only_a_share_of_the_memory() {
    const BODY_BYTES: usize = 250_000;
    let bureaus = Bureaus::bootstrap(&["hefei"], "");
    let console = Console::start(&bureaus, "hefei");
    let user = format!("X-Forwarded-User: {}\r\n", subject("reader"));
    let head = format!("POST /api/context HTTP/1.0\r\n{OWN_PAGE}{user}Content-Length: {BODY_BYTES}\r\n\r\n");

    // Each lacks its last byte. Together they are within the rate, and have 75 MB.
    let open = |_| {
        let mut stream = UnixStream::connect(console.dir.join("socket")).unwrap();
        stream.write_all((head.clone() + &"a".repeat(BODY_BYTES - 1)).as_bytes()).unwrap();
        stream
    };
    let unfinished: Vec<UnixStream> = (0..300).map(open).collect();

    let large = json!("a".repeat(BODY_BYTES));
    assert_eq!(console.call("reader", "context", &large).status, 429);
    console.call("exporter", "context", &large).ok();

    drop(unfinished);
    wait_until("the room returns", || console.call("reader", "context", &large).status == 200);
}

#[test]
fn only_a_console_writes_and_never_as_an_administrator() {
    let bureaus = Bureaus::bootstrap(&["hefei"], "");
    let console = Console::start(&bureaus, "hefei");
    let refused = |script: &str| bureaus.run("hefei", script).expect_code(2).stderr;
    let serve = "muniment explore --serve hefei/console/console.toml";
    assert!(refused(serve).contains("another process listens"));
    assert!(refused(&format!("{serve} --stale")).contains("only for commands that read"));
    assert!(refused("muniment --config hefei/contexts.toml explore --demo").contains("munimentd dev"));
    console.edit("'contexts.toml'\ncontext = 'console'", "'../contexts.toml'\ncontext = 'hefei-admin'");
    assert!(refused(serve).contains("the role `admin`"));

    let (_explorer, address) =
        start_server(&mut bureaus.shell("hefei", "exec muniment --config hefei/contexts.toml explore"));
    assert_eq!(on_loopback(&address, "context").ok()["console"], Value::Null);
    for route in WRITES.map(|it| it.0).into_iter().chain(["confirm", "Submit", "SubmitBatch"]) {
        assert_eq!(on_loopback(&address, route).status, 404, "{route}");
    }
}

fn on_loopback(address: &str, route: &str) -> server::Response {
    let (host, token) = address.trim().strip_prefix("http://").unwrap().split_once("/#token=").unwrap();
    assert!(host.starts_with("127.0.0.1:"), "{host}");
    post(
        TcpStream::connect(host).unwrap(),
        route,
        &format!("Host: {host}\r\nX-Muniment-Token: {token}\r\n"),
        "{}",
    )
}

#[test]
fn one_command_shows_each_bureaus_console_on_the_sample() {
    // Another test can take a port between its choice and its use.
    let start = |_| {
        let mut command = Command::new(munimentd());
        let mut dev = Process::spawn(command.args(["dev", "--console"]).stdout(Stdio::piped())).unwrap();
        dev.wait_for_dev_ledger().ok().map(|lines| (dev, lines))
    };
    let (dev, lines) = (0..3).find_map(start).unwrap();

    let addresses =
        Vec::from_iter(lines.iter().flat_map(|line| line.split(' ')).filter(|word| word.contains("#token=")));
    let shown =
        Vec::from_iter(addresses.iter().map(|it| [on_loopback(it, "context"), on_loopback(it, "cases")]));
    let without_token = on_loopback(&format!("{}0", addresses[0]), "confirm").status;
    dev.stop().unwrap();

    assert_eq!((shown.len(), without_token), (3, 401));
    assert!(shown.iter().all(|[context, _]| context.ok()["console"]["roles"] == json!(ROLES)));
    assert!(!list(&shown[2][1].ok()["cases"]).is_empty());
}

#[test]
fn confirming_twice_writes_one_record_also_across_a_lost_majority() {
    let mut bureaus = Bureaus::bootstrap(&FOUNDERS, "");
    let (grant, console) = (grant(&bureaus), Console::start(&bureaus, "hefei"));
    let change = json!({"grant": grant, "text": "A check"});
    let (id, overtaken) =
        (console.prepare("grantor", "suspend", &change), console.prepare("grantor", "suspend", &change));
    let confirm = |id: &Value| console.call("grantor", "confirm", id);
    let [first, second] = std::thread::scope(|scope| {
        [(); 2].map(|()| scope.spawn(|| confirm(&id).ok())).map(|it| it.join().unwrap())
    });
    assert_eq!(first, second);
    let refused = confirm(&overtaken).json();
    assert_eq!([&refused["code"], &refused["recorded"]], ["changed", "no"]);
    assert_eq!(refused["changed_by"], first["leaves"][0]);
    assert_eq!(console.refusal("grantor", "suspend", &change), "suspended");

    // If Hefei leads, it has the entry but no majority. It is then killed too, so the leader's term changes.
    let having_seen = |leaf: &Value| with(change.clone(), json!({"seen": leaf}));
    let id = console.prepare("grantor", "resume", &having_seen(&first["leaves"][0]));
    ["bozhou", "wuhu"].into_iter().for_each(|code| bureaus.kill(code));
    let failed = confirm(&id).json();
    // Without a majority, the console cannot rule out that an earlier confirmation was recorded.
    assert!(failed["recorded"] == "unknown" || failed["recorded"].is_null(), "{failed}");
    assert_eq!(failed["class"], "unavailable");
    bureaus.kill("hefei");
    FOUNDERS.into_iter().for_each(|code| bureaus.start(code));
    bureaus.wait_healthy("hefei", &FOUNDERS);
    assert!(failed["recorded"] == "unknown" || written(&bureaus, "hefei").len() == 1, "{failed}");
    wait_until("it is recorded", || confirm(&id).status == 200);
    assert_eq!(confirm(&id).ok()["leaves"], json!([written(&bureaus, "hefei")[1]["leaf"]]));

    let resumed = having_seen(&confirm(&id).ok()["leaves"][0]);
    assert_eq!(console.refusal("grantor", "resume", &resumed), "not_suspended");
    assert_eq!(console.refusal("grantor", "suspend", &with(change.clone(), json!({"grant": 0}))), "no_grant");
    assert_eq!(Console::start(&bureaus, "bozhou").refusal("grantor", "suspend", &change), "not_own_grant");
    let typed = |number: u64| with(change.clone(), json!({"number": format!(" {number}")}));
    assert_eq!(console.refusal("grantor", "revoke", &typed(grant + 1)), "wrong_number");
    console.write("grantor", "revoke", &typed(grant));
    assert_eq!(console.refusal("grantor", "revoke", &typed(grant)), "revoked");
    assert_eq!(printed(&bureaus, "hefei", &format!("authorisation show {grant}"))["state"], "revoked");
    let records = written(&bureaus, "hefei");
    assert!(records.len() == 3 && records.iter().all(|it| it["flags"] == json!([])), "{records:?}");
}

#[test]
fn a_reply_covers_only_what_was_shown_and_a_case_ends_in_a_package() {
    let bureaus = Bureaus::bootstrap(&FOUNDERS, "");
    let role = samples::roles(now_ms(), 3, &["ROLE_SUPERVISOR"]);
    for context in ["hefei-admin", "bozhou-admin"] {
        submit(&bureaus, context, &role);
    }
    let [accused, supervisor] = ["bozhou", "wuhu"].map(|code| Console::start(&bureaus, code));
    let shown = [claim(&bureaus, "a"), claim(&bureaus, "b")];
    let row = || accused.call("reader", "inbox", &json!({"bureau": 2})).ok()["awaiting"][0].clone();
    let all = with(row(), json!({"answer": "deny", "text": "\u{feff} We never\ncalled\u{200b} "}));
    let later = claim(&bureaus, "c");
    for (text, why) in [
        ("", "no_text"),
        (&"否".repeat(634), "long_text"),
        ("Ask 13812345678", "personal_data"),
        ("a\u{7}", "invalid_text"),
    ] {
        assert_eq!(accused.refusal("responder", "reply-all", &with(all.clone(), json!({"text": text}))), why);
    }
    assert_eq!(accused.refusal("responder", "reply-all", &with(all.clone(), json!({"count": 1}))), "changed");
    let first = with(all.clone(), json!({"answer": "accept", "leaves": [shown[0]]}));
    assert_eq!(accused.call("responder", "prepare/reply-all", &first).ok()["covers"], 1);
    assert_eq!(all["leaves"], json!(shown));
    accused.write("responder", "reply-all", &all);
    let answered = printed(&bureaus, "bozhou", "finding list");
    let replies = Vec::from_iter(
        list(&answered).iter().map(|it| (it["leaf"].as_u64().unwrap(), it["reply"]["text"].as_str())),
    );
    assert_eq!(
        replies,
        [(shown[0], Some("We never called")), (shown[1], Some("We never called")), (later, None)]
    );

    let correction = submit(&bureaus, "hefei", &samples::correction(now_ms(), later, "rows", 9_000));
    let accept = json!({"answer": "accept", "text": "", "leaf": later, "type": "outside_grant"});
    assert_eq!(
        accused.call("responder", "prepare/reply", &accept).json()["leaves"],
        json!([later, correction])
    );
    accused.write("responder", "reply", &with(accept.clone(), json!({"corrections_until": correction})));
    assert_eq!(accused.refusal("responder", "reply", &with(accept, json!({"leaf": 0}))), "no_finding");

    let open = json!({"leaves": shown, "against": 2, "type": "outside_grant", "answer_by_ms": now_ms() + 86_400_000, "text": "否".repeat(633)});
    assert_eq!(accused.refusal("supervisor", "open-case", &open), "not_supervisor");
    assert_eq!(
        supervisor.refusal("supervisor", "open-case", &with(open.clone(), json!({"answer_by_ms": 1}))),
        "past_deadline"
    );
    let case = supervisor.write("supervisor", "open-case", &open);
    let again = supervisor.call("supervisor", "prepare/open-case", &open).json();
    assert_eq!([&again["code"], &again["changed_by"]], [&json!("changed"), &json!(case)]);

    let close = json!({"case": case, "outcome": "upheld", "text": "Proven"});
    let unanswered = supervisor.prepare("supervisor", "close-case", &close);
    let answer =
        accused.write("responder", "reply", &json!({"answer": "explain", "text": "A cache", "leaf": case}));
    assert_eq!(supervisor.call("supervisor", "confirm", &unanswered).json()["changed_by"], answer);
    assert_eq!(supervisor.call("supervisor", "prepare/close-case", &close).json()["changed_by"], answer);

    let close = with(close, json!({"seen": answer}));
    let notes = supervisor.call("supervisor", "prepare/close-case", &close).ok()["notes"].clone();
    assert_eq!(notes, json!([{"code": "case_answered", "leaves": [answer]}]));
    let closing = supervisor.write("supervisor", "close-case", &close);
    let late = json!({"answer": "deny", "text": "No cache", "leaf": case, "seen": answer});
    assert_eq!(accused.call("responder", "prepare/reply", &late).json()["changed_by"], closing);
    assert_eq!(
        supervisor.refusal("supervisor", "close-case", &with(close, json!({"seen": closing}))),
        "closed"
    );
    let closed = printed(&bureaus, "bozhou", &format!("case show {case}"));
    assert_eq!(
        (&closed["closing"]["outcome"], &closed["replies"][0]["text"]),
        (&json!("upheld"), &json!("A cache"))
    );

    fs::write(bureaus.at("case.zip"), supervisor.call("exporter", "export", &json!({"leaves": shown})).body)
        .unwrap();
    bureaus.run("wuhu", "muniment verify case.zip --trust trust.json").expect_code(0);
    assert!(supervisor.log().contains("exported tag="), "{}", supervisor.log());
}

#[test]
fn a_reviewed_denial_does_not_retract_an_acceptance_that_came_meanwhile() {
    let bureaus = Bureaus::bootstrap(&["hefei", "bozhou"], "");
    let (leaf, console) = (claim(&bureaus, "a"), Console::start(&bureaus, "bozhou"));
    let reply = |answer: &str| json!({"answer": answer, "text": "Why", "leaf": leaf});
    let id = console.prepare("responder", "reply", &reply("deny"));
    let accepted = printed(&bureaus, "bozhou", &format!("finding accept {leaf}"))[0]["leaf"].clone();
    let refused = console.call("responder", "confirm", &id).json();
    assert_eq!((&refused["code"], &refused["recorded"]), (&json!("changed"), &json!("no")));
    assert_eq!(refused["changed_by"], accepted);
    assert_eq!(console.call("responder", "prepare/reply", &reply("deny")).json()["changed_by"], accepted);

    let reply = |answer: &str| with(reply(answer), json!({"seen": accepted}));
    assert_eq!(console.refusal("responder", "reply", &reply("deny")), "accepted");
    let notes = console.call("responder", "prepare/reply", &reply("accept")).ok()["notes"].clone();
    assert_eq!(notes, json!([{"code": "answered", "leaves": [accepted]}]));
}
