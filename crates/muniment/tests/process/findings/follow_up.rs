//! Replies and cases through the commands, with the members' real read rights.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpStream;
use std::process::Stdio;

use serde_json::{Value, json};

use super::{Running, printed};
use crate::bureaus::wait_until;
use crate::invariants::{Run as _, list};
use crate::ledger::{Ledger, json, now_ms};
use crate::queries::run;
use crate::samples::*;

const FLOOD: usize = 10_000;
const MAPPING: &str = r#"
name = "flood"
format = "csv"
kind = "access_executed"
record = { occurred_at = { field = "time" }, actor = { system = { constant = "system:test" } } }

[body]
side = { constant = "provider" }
exchange = { field = "id" }
provider = { constant = "bureau:hefei" }
consumer = { constant = "bureau:bozhou" }
data_set = { constant = "dataset:vaccinations" }
outcome = { constant = "succeeded" }
"#;

/// A ledger whose fourth bureau is a supervisor.
pub(crate) fn supervised() -> Ledger {
    let mut running = Running(Ledger::of_members("4 --auditor"));
    for bureau in 1..=3 {
        running.submit(bureau, &roles(now_ms(), AUDITOR, &["ROLE_SUPERVISOR"])).unwrap();
    }
    running.0
}

/// Hefei's report that it served Bozhou without a grant.
fn claim(id: &str) -> Value {
    access("provider", id, now_ms(), json!({"provider": "bureau:hefei", "consumer": "bureau:bozhou"}))
}

fn is_withheld(ledger: &Ledger, context: &str, leaf: &Value) -> bool {
    printed(ledger, context, &format!("record explain {leaf}"))["withheld"] == true
}

/// The court report of a package, which the auditor exports.
fn report(ledger: &Ledger, name: &str, leaf: &Value) -> String {
    let [package, page] = ["zip", "html"].map(|it| ledger.config().with_file_name(format!("{name}.{it}")));
    run(ledger, "auditor", &format!("evidence export {} --leaf {leaf}", package.display())).expect_code(0);
    let trust = ledger.config().with_file_name("trust.json");
    run(
        ledger,
        "auditor",
        &format!("verify {} --trust {} --report {}", package.display(), trust.display(), page.display()),
    )
    .expect_code(0);
    std::fs::read_to_string(page).unwrap()
}

#[test]
fn one_record_denies_a_flood_and_only_the_claimant_reads_it() {
    let ledger = supervised();
    let (log, mapping) =
        (ledger.config().with_file_name("flood.csv"), ledger.config().with_file_name("flood.toml"));
    let rows = (0..FLOOD).map(|at| format!("flood-{at},{}\n", muniment_io::utc(muniment_io::now())));
    std::fs::write(&log, std::iter::once("id,time\n".to_owned()).chain(rows).collect::<String>()).unwrap();
    std::fs::write(&mapping, MAPPING).unwrap();
    run(&ledger, "hefei", &format!("record import {} --mapping {}", log.display(), mapping.display()))
        .expect_code(0);
    let replies = printed(&ledger, "bozhou", "finding deny --claimant hefei --text <b>Never</b>");
    let [reply] = list(&replies) else { panic!("{replies}") };
    assert_eq!(list(&reply["leaves"]).len(), FLOOD);
    let states = &printed(&ledger, "hefei", "report reconcile")["states"];
    assert_eq!([&states[0]["answered"], &states[0]["open"]], [FLOOD, 0]);
    let findings = printed(&ledger, "hefei", "finding list --of-our-data");
    assert_eq!(list(&findings).iter().filter(|finding| finding["reason"] == "denied").count(), FLOOD);
    assert_eq!(["hefei", "wuhu"].map(|it| is_withheld(&ledger, it, &reply["leaf"])), [false, true]);
    let page = report(&ledger, "flood", &reply["leaves"][17]);
    assert!(
        page.contains("it denies any unanswered outside-grant") && page.contains("&lt;b&gt;Never"),
        "{page}"
    );
    assert!(!page.contains(&format!("flood-{}", FLOOD - 1)), "the reply's target is only a stub");
}

#[test]
fn the_accused_reads_and_answers_its_case_but_no_other() {
    let ledger = supervised();
    let leaf = ledger.submit("hefei", &claim("a"))["leaf"].clone();
    assert!(report(&ledger, "before", &leaf).contains("no reply in this package"));
    let open = |more: &str| {
        run(&ledger, "auditor", &format!("case open {leaf} --type outside-grant -o json {more}"))
    };
    for (more, cause) in [
        ("--against bozhou --ground Why --answer-by 2999-02-30", "expected a day or a time"),
        ("--against bozhou --ground Why --answer-by 2020-01-01", "has passed"),
        ("--against bozhou --ground Why --answer-by 9999-12-31T23:59:59-01:00", "after the year 9999"),
        ("--against wuhu --ground Why --answer-by 2999-01-01", "names none of its parties"),
    ] {
        let refused = open(more).expect_code(2).stderr;
        assert!(refused.contains(cause), "{refused}");
    }
    let refused = run(&ledger, "wuhu", &format!("finding deny {leaf} --text No")).expect_code(2).stderr;
    assert!(refused.contains("has no finding that concerns wuhu"), "{refused}");
    assert_eq!(printed(&ledger, "auditor", "query --kind annotated --kind case_opened"), json!([]));

    let private = ledger
        .submit("auditor", &record("case_opened", now_ms(), json!({"leaves": [leaf], "ground": "Secret"})));
    let [secret, case] = ["Secret --confidential", "Uncited"].map(|ground| {
        json(&open(&format!("--against bozhou --answer-by 2999-01-01 --ground {ground}")).expect_code(0))
                ["leaf"]
                .clone()
    });
    printed(&ledger, "bozhou", &format!("finding explain {case} --text Migration"));
    let [closing, secret_closing] = [&case, &secret].map(|case| {
        printed(&ledger, "auditor", &format!("case close {case} --outcome upheld --text Proven"))["leaf"]
            .clone()
    });
    let cases = printed(&ledger, "bozhou", "case list");
    assert_eq!((list(&cases).len(), &cases[0]["closing"]["outcome"]), (1, &json!("upheld")));
    for (context, leaf) in
        [("bozhou", &private["leaf"]), ("bozhou", &secret_closing), ("hefei", &case), ("wuhu", &closing)]
    {
        assert!(is_withheld(&ledger, context, leaf), "{context} {leaf}");
    }
    let shown = run(&ledger, "bozhou", &format!("case show {case}")).expect_code(0).stdout;
    assert!(
        shown.contains("outside-grant concerning bozhou, in hefei's record: established; explained"),
        "{shown}"
    );
    let corrected = ledger.submit("hefei", &correction(now_ms(), leaf.as_u64().unwrap(), "rows", 50_000));
    let page = report(&ledger, "after", &leaf);
    let uncovered = format!("It does not cover correction {}", corrected["leaf"]);
    for words in
        [&uncovered, "it opens a case of outside-grant", "Migration", &format!("case {case} is upheld")]
    {
        assert!(page.contains(words), "{words}: {page}");
    }
    assert!(!page.contains("Secret"), "{page}");
}

#[test]
fn a_plain_list_points_the_provider_and_the_decider_to_their_findings() {
    let ledger = supervised();
    let leaf = ledger.submit("hefei", &claim("a"))["leaf"].as_u64().unwrap();
    let follow_note = |context: &str, options: &str| {
        let plain = run(&ledger, context, "finding list -o json").expect_code(0);
        assert_eq!(json(&plain), json!([]), "a script gets only what concerns its bureau");
        assert!(
            plain.stderr.contains(&format!(": 1; see `muniment finding list {options}`")),
            "{}",
            plain.stderr
        );
        assert_eq!(printed(&ledger, context, &format!("finding list {options}"))[0]["leaf"], leaf);
    };
    follow_note("hefei", "--of-our-data");
    follow_note("auditor", "--all --by-age");

    let open =
        format!("case open {leaf} --type outside-grant --against bozhou --answer-by 2999-01-01 --ground Why");
    let case = &printed(&ledger, "auditor", &open)["leaf"];
    printed(&ledger, "auditor", &format!("case close {case} --outcome dismissed --text Lawful"));
    ledger.submit("hefei", &correction(now_ms(), leaf, "rows", 50_000));
    follow_note("auditor", "--changed");

    assert_eq!(printed(&ledger, "bozhou", "finding list --state open"), json!([]));
    for (command, expected) in [
        ("finding list --state cleared", "changed since the decision"),
        ("finding list -o csv", ",cleared,dismissed,other,hefei,"),
        ("report reconcile --by pair -o csv", "bozhou,hefei,outside-grant,0,0,0,1,0,0,1,1,"),
        ("report reconcile --by bureau", "By us:"),
    ] {
        let shown = run(&ledger, "bozhou", command).expect_code(0).stdout;
        assert!(shown.contains(expected), "{command}: {shown}");
    }
}

/// Opens a case against Bozhou, and closes it. Returns both leaves.
fn decide(ledger: &Ledger, leaf: u64, outcome: &str) -> [u64; 2] {
    let write = |command: String| printed(ledger, "auditor", &command)["leaf"].as_u64().unwrap();

    let case = write(format!(
        "case open {leaf} --type outside-grant --against bozhou --answer-by 2999-01-01 --ground Why"
    ));
    [case, write(format!("case close {case} --outcome {outcome} --text Decided"))]
}

#[test]
fn a_case_s_package_has_its_records_with_their_background_and_later_cases() {
    let ledger = supervised();
    let submit = |context: &str, record: &Value| ledger.submit(context, record)["leaf"].as_u64().unwrap();
    let served = claim("a");
    let mut used = served.clone();
    used["access_executed"]["side"] = json!("SIDE_CONSUMER");

    let reports = [submit("hefei", &served), submit("bozhou", &used), submit("bozhou", &used)];
    submit("hefei", &claim("unrelated"));
    let upheld = decide(&ledger, reports[0], "upheld");
    let dismissed = decide(&ledger, reports[2], "dismissed");

    let view = &printed(&ledger, "bozhou", &format!("record get {}", reports[0]))["view"];
    assert_eq!(view["findings"][0]["state"], "cleared", "the second case names a retry");

    for selected in [upheld[0], dismissed[1]] {
        let package = ledger.config().with_file_name(format!("package-{selected}"));
        run(&ledger, "bozhou", &format!("evidence export {} --leaf {selected}", package.display()))
            .expect_code(0);

        let has_receipt = |leaf: &u64| package.join(format!("receipts/{leaf}.txt")).exists();
        let leaves: Vec<u64> = (reports[0]..=dismissed[1]).filter(has_receipt).collect();
        assert_eq!(leaves, [&reports[..], &upheld, &dismissed].concat());
    }
}

#[test]
fn the_provider_learns_of_a_misuse_and_is_told_that_its_package_lacks_the_case() {
    let ledger = supervised();
    let leaf = ledger.submit("hefei", &claim("a"))["leaf"].as_u64().unwrap();
    decide(&ledger, leaf, "upheld");

    let listed = &printed(&ledger, "hefei", "finding list --of-our-data")[0];
    assert_eq!(json!([listed["reason"], listed["state_uncertain"]]), json!(["upheld", false]));

    for (context, expected) in [("hefei", 1), ("bozhou", 0)] {
        let package = ledger.config().with_file_name(format!("{context}.zip"));
        for (command, words) in [
            ("case list", "a supervisor may have decided"),
            ("finding list --all", "on one member's word"),
            (&format!("record get {leaf}"), "on one member's word"),
            (
                &format!("evidence export {} --leaf {leaf}", package.display()),
                "a supervisor may have decided",
            ),
        ] {
            let output = run(&ledger, context, command).expect_code(0);
            let shown = output.stdout + &output.stderr;
            assert_eq!(shown.matches(words).count(), expected, "{command}: {shown}");
        }
    }
    assert!(report(&ledger, "court", &json!(leaf)).contains("A supervisor may have decided"));
}

#[test]
fn a_quota_is_shown_with_its_rows_and_follows_a_correction() {
    let (ledger, now) = (Ledger::of_members("1"), now_ms());
    ledger.submit("hefei", &published(now, DATA_SET, HEALTH));
    let grant =
        ledger.submit("hefei", &record("authorisation_granted", now, terms(json!({"quota_rows": 100}))));
    let cited = with(cites(grant["leaf"].as_u64().unwrap()), json!({"rows": 40}));
    let leaf = ledger.submit("hefei", &access("provider", "a", now, cited))["leaf"].as_u64().unwrap();
    ledger.submit("hefei", &correction(now, leaf, "rows", 4));
    for command in [format!("authorisation show {}", grant["leaf"]), format!("record explain {leaf}")] {
        let shown = run(&ledger, "hefei", &command).expect_code(0).stdout;
        assert!(shown.contains("provider 4, consumer 0; quota 100 for each"), "{shown}");
    }
}

#[test]
fn the_watcher_succeeds_on_an_empty_ledger() {
    let ledger = Ledger::of_members("1");
    let mut command = ledger.command("hefei");
    let mut watcher = command
        .args(["finding", "watch", "--metrics", "127.0.0.1:0"])
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let line = BufReader::new(watcher.stdout.take().unwrap()).lines().next().unwrap().unwrap();
    wait_until("the first success", || {
        let mut stream = TcpStream::connect(line.strip_prefix("metrics ").unwrap()).unwrap();
        stream.write_all(b"GET /metrics HTTP/1.0\r\n\r\n").unwrap();
        std::io::read_to_string(stream).unwrap().contains("muniment_cases_open{concerns=\"hefei\"} 0")
    });
    watcher.kill().unwrap();
    watcher.wait().unwrap();
}

#[test]
fn the_provider_learns_that_an_accepted_finding_was_dismissed_but_not_why() {
    let ledger = supervised();
    let leaf = ledger.submit("hefei", &claim("a"))["leaf"].as_u64().unwrap();
    run(&ledger, "bozhou", &format!("finding accept {leaf}")).expect_code(0);
    let [_, closing] = decide(&ledger, leaf, "dismissed");

    let listed = printed(&ledger, "hefei", "finding list --of-our-data");
    assert_eq!(listed[0]["reason"], "dismissed");
    assert!(is_withheld(&ledger, "hefei", &json!(closing)));
}
