//! A clerk issues, renews, suspends and revokes licences, with mistakes and repetitions.

use std::fs;

use serde_json::{Value, json};

use crate::bureaus::{Bureaus, FOUNDERS, block};
use crate::ledger::json;
use crate::licences::{submit, use_of};
use crate::muniment::Ended;

const GUIDE: &str = include_str!("../../../../docs/licences.md");
const HOLDER: &str = "cn-id:340104199001010017";
const PARTNER: &str = "cn-id:11010519491231002X";
const TERM: &str = "--from 2024-03-01 --until 2090-12-31";

/// Bozhou's clerk, in China's time zone.
struct Clerk(Bureaus);

impl Clerk {
    fn start(options: &str) -> Self {
        let clerk = Self(Bureaus::bootstrap(&FOUNDERS, options));
        clerk.shell("muniment tag keys tag-keys --from 2024").expect_code(0);
        clerk
    }

    fn shell(&self, script: &str) -> Ended {
        let ended = self.0.admin("bozhou", &format!("export TZ=CST-8\n{script}"));

        for digits in ["34010419900101", "11010519491231"] {
            assert!(!ended.stdout.contains(digits) && !ended.stderr.contains(digits), "{script}");
        }
        ended
    }

    fn run(&self, arguments: &str) -> Ended {
        self.shell(&format!("muniment licence {arguments}"))
    }

    fn issue(&self, arguments: &str, holders: &[&str]) -> Ended {
        fs::write(self.0.at("holders.txt"), holders.join("\n")).unwrap();
        self.run(&format!("issue {arguments} --type food --keys tag-keys < holders.txt"))
    }

    fn status(&self, arguments: &str) -> Value {
        json(&self.run(&format!("check {arguments} --issuer bozhou -o json")))["status"].take()
    }

    fn records(&self, number: &str) -> usize {
        json(&self.run(&format!("show {number} -o json"))).as_array().unwrap().len()
    }

    /// Imports rows with the guide's mapping, as an export of this moment.
    fn import(&self, rows: &str) -> Ended {
        let mut examples = include_str!("../../../../docs/licences.md").split("```toml\n");
        let example = examples.find(|text| text.starts_with("name = \"licence-registry\"")).unwrap();
        let mapping = example
            .split("```")
            .next()
            .unwrap()
            .replace("hefei", "bozhou")
            .replace("permit-serial:", "licence:");
        fs::write(self.0.at("registry.toml"), mapping).unwrap();

        let header = "number,type,holder,document,issued,expires,status,status_from,status_to,reason";
        fs::write(self.0.at("registry.csv"), format!("{header}\n{rows}\n")).unwrap();

        self.shell(&format!(
            "muniment record import registry.csv --mapping registry.toml --tag-keys tag-keys --new-key \
             --exported {} -o json",
            muniment_io::utc(muniment_io::now())
        ))
    }
}

#[track_caller]
fn expect(ended: &Ended, code: i32, text: &str) {
    let printed = format!("{}\n{}", ended.stdout, ended.stderr);
    let words = Vec::from_iter(printed.split_whitespace()).join(" ");

    assert_eq!(ended.code, code, "{printed}");
    assert!(words.contains(text), "{printed}");
}

#[test]
fn each_step_of_the_guide_is_written_once() {
    let clerk = Clerk::start("");
    fs::write(clerk.0.at("holders.txt"), format!("\u{feff}{HOLDER}\r\n{PARTNER}\r\n\r\n")).unwrap();

    for (step, state, records) in [
        ("issue", "valid", 2),
        ("suspend", "not valid: suspended", 3),
        ("renew", "not valid: suspended", 4),
        ("resume", "valid", 5),
        ("revoke", "not valid: revoked", 6),
    ] {
        let command = block(GUIDE, step).replace("--until 20", "--until 21");
        expect(&clerk.shell(&format!("{command} --stale")), 2, "only for commands that read");
        expect(&clerk.shell(&format!("{command} --dry-run")), 0, "dry run");

        expect(&clerk.shell(&format!("{command} --receipt {step}.txt")), 0, "licence:F-17");
        clerk.shell(&format!("muniment verify {step}.txt --trust trust.json")).expect_code(0);
        expect(&clerk.shell(&command), 7, "licence:F-17");

        let shown = clerk.run("show F-17");
        assert!(shown.stdout.starts_with("state"), "{}", shown.stdout);
        expect(&shown, 0, &format!("state {state} licence licence:F-17"));
        expect(&shown, 0, "type food holders 2");
        assert_eq!(clerk.records("F-17"), records);
    }
    assert_eq!(clerk.run("show F-17 -o csv").stdout.lines().count(), 7);

    submit(&clerk.0, "hefei", use_of("licence:F-17", "bureau:bozhou", "bureau:hefei"));
    let relying = clerk.0.admin("hefei", "muniment licence show F-17");
    expect(&relying, 0, "state not valid: revoked");
    assert!(!relying.stdout.contains("food"), "{}", relying.stdout);

    for holder in [HOLDER, PARTNER] {
        expect(
            &clerk.shell(&format!("echo {holder} | muniment tag usage --keys tag-keys")),
            0,
            "licence:F-17",
        );
    }
}

#[test]
fn mistakes_are_refused_and_name_no_person() {
    let clerk = Clerk::start("");
    let first = format!("F-17 {TERM}");
    clerk.issue(&first, &[HOLDER]).expect_code(0);

    for (arguments, holders, code, text) in [
        (&*first, &[PARTNER][..], 7, "to another holder"),
        ("F-17 --no-end", &[HOLDER], 7, "with other terms"),
        ("F-17 --no-end --new-term --from 2024-03-01", &[HOLDER], 7, "later --from"),
        ("F-18", &[HOLDER], 2, "--until"),
        ("F-18 --until 2020-01-01", &[HOLDER], 2, "after the start"),
        ("F-18 --no-end", &[], 2, "holders on stdin"),
        ("F-18 --no-end", &[HOLDER, HOLDER], 2, "given twice"),
        ("F-18 --no-end", &[HOLDER, "cn-id:340104199001010018"], 2, "line 2"),
        ("F-18 --no-end", &["passport:A1^A2"], 2, "each joint holder"),
        ("F-18 cn-id:340104199001010017 --no-end", &[HOLDER], 2, "from stdin"),
        ("F-18 --no-end --issuer bozou", &[HOLDER], 4, "did you mean"),
        ("F-18 --no-end --new-term --from 2025-01-01", &[HOLDER], 4, "no term yet"),
        ("permit-serial:340104199001010017 --no-end", &[HOLDER], 2, "identifier of holder 1"),
    ] {
        expect(&clerk.issue(arguments, holders), code, text);
    }

    for (arguments, code, text) in [
        ("renew f-17 --no-end", 4, "has not issued licence:f-17"),
        ("suspend F-18", 4, "has not issued"),
        ("resume F-18", 4, "has not issued"),
        ("revoke F-18", 4, "has not issued"),
        ("revoke 340104199001010017", 2, "resident"),
        ("show 340104199001010017", 2, "resident"),
        ("revoke F-17 --issuer hefei", 6, "can act as"),
        ("renew F-17", 2, "--until"),
        ("renew F-17 --until 2080-12-31", 2, "--shorten"),
        ("renew F-17 --from 2020-01-01", 2, "no earlier --from"),
        ("renew F-17 --from 2092-01-01 --no-end", 2, "--new-term"),
        ("suspend F-17 --at 2025-01-01 --until 2025-02-01", 2, "in the past"),
        ("show F-18", 4, "no readable record"),
    ] {
        expect(&clerk.run(arguments), code, text);
    }
    assert_eq!(clerk.records("F-17"), 1);

    expect(&clerk.issue(&first, &[PARTNER, HOLDER]), 0, "only adds the holders");
    assert_eq!(clerk.records("F-17"), 2);
}

#[test]
fn a_renewal_changes_only_what_it_names() {
    let clerk = Clerk::start("");
    let digest = "AgICAgICAgICAgICAgICAgICAgICAgICAgICAgICAgI=";
    let expired = format!("F-17 --from 2024-03-01 --until 2024-12-31 --consent-required --digest {digest}");
    expect(&clerk.issue(&expired, &[HOLDER]), 0, "it is expired");

    expect(&clerk.run("renew F-17 --until 2090-12-31"), 2, "say with --from");
    let renewed = json(&clerk.run("renew F-17 --from 2025-03-01 --until 2090-12-31 -o json").expect_code(0));
    assert_eq!(renewed["record"]["licence_changed"]["digest"], digest);
    assert_eq!(renewed["record"]["licence_changed"]["consent_required"], true);

    assert_eq!(clerk.status("F-17 --at '2024-12-31 23:59'"), "valid");
    assert_eq!(clerk.status("F-17 --at 2025-01-01"), "expired");
    assert_eq!(clerk.status("F-17 --at 2025-03-01"), "valid");

    expect(&clerk.run("renew F-17 --from 2091-01-01 --no-end"), 0, "from 2025-03-01, with no end");
    expect(&clerk.run("renew F-17 --until 2080-12-31 --shorten"), 0, "from 2025-03-01 until 2080-12-31");
    expect(
        &clerk.run("renew F-17 --no-consent-required"),
        0,
        "not required valid from 2025-03-01 until 2080",
    );

    clerk.issue("F-18 --from 2080-01-01 --no-end", &[HOLDER]).expect_code(0);
    expect(&clerk.run("renew F-18 --from 2081-01-01"), 0, "from 2081-01-01, with no end");
}

#[test]
fn suspensions_and_revocations_end_only_on_request() {
    let clerk = Clerk::start("");
    let new_term = || clerk.issue("F-17 --new-term --from 2026-01-01 --no-end", &[PARTNER]);
    clerk.issue(&format!("F-17 {TERM}"), &[HOLDER]).expect_code(0);

    expect(&clerk.run("suspend F-17 --at 2025-01-01 --until 2070-01-31"), 0, "not earlier");
    clerk.run("suspend F-17 --until 2071-01-31").expect_code(0);
    clerk.run("suspend F-17 --at 2080-01-01").expect_code(0);
    expect(&clerk.run("renew F-17 --until 2091-12-31"), 0, "stays suspended");
    expect(&new_term(), 7, "would lift");

    expect(&clerk.run("resume F-17"), 0, "suspended again from 2080-01-01");
    clerk.run("resume F-17").expect_code(7);
    assert_eq!(clerk.status("F-17"), "valid");
    expect(&clerk.run("show F-17"), 0, "suspended from 2080-01-01, with no end");

    for code in [0, 7] {
        clerk.run("resume F-17 --at 2080-01-01").expect_code(code);
        clerk.run("revoke F-17 --at 2085-01-01").expect_code(code);
    }
    assert_eq!(clerk.status("F-17 --at 2080-01-02"), "valid");
    expect(&clerk.run("renew F-17 --until 2092-12-31"), 0, "stays revoked");
    expect(&new_term(), 7, "would cancel");

    clerk.run("revoke F-17").expect_code(0);
    expect(&clerk.run("renew F-17 --no-end"), 7, "revoked already");
    expect(&new_term(), 0, "valid again");
    expect(&new_term(), 7, "issued already");
    assert_eq!(clerk.status("F-17"), "valid");
}

#[test]
fn licences_of_offices_and_confidential_ones_are_found() {
    let clerk = Clerk::start("");
    let roles =
        json!({"number": 3, "name": "Wuhu", "region": "gbt2260:340200", "roles": ["ROLE_SUPERVISOR"]});
    for code in ["hefei", "bozhou"] {
        submit(&clerk.0, code, json!({"bureau_updated": roles}));
    }
    clerk.0.by_majority(&["hefei", "bozhou"], "muniment party add bozhou 'org:bozhou/*'");

    clerk.issue("F-17 --no-end --confidential wuhu", &[HOLDER]).expect_code(0);
    expect(&clerk.run("suspend F-17"), 0, "supervised by");

    for (issuer, rivals_code) in [("org:bozhou/trade", 6), ("org:unowned", 4)] {
        clerk.issue(&format!("F-17 --no-end --issuer {issuer} --unlisted"), &[HOLDER]).expect_code(0);
        clerk
            .0
            .admin("hefei", &format!("muniment licence revoke F-17 --issuer {issuer}"))
            .expect_code(rivals_code);
        clerk.run(&format!("revoke F-17 --issuer {issuer}")).expect_code(0);
    }

    expect(&clerk.run("show F-17"), 0, "issuer org:unowned note no bureau owns this name");
    expect(&clerk.run("unknown --since 2024-01 --issuer org:unowned"), 4, "no bureau owns");
    clerk.0.by_majority(&["hefei", "bozhou"], "muniment party add bozhou org:unowned");
    for issuer in ["org:bozhou/trade", "org:unowned"] {
        expect(&clerk.run("show F-17"), 0, &format!("revoked licence licence:F-17 issuer {issuer}"));
    }
    assert_eq!(clerk.status("F-17"), "suspended");
}

#[test]
fn an_issuer_is_found_by_its_title() {
    let clerk = Clerk::start("");
    clerk.0.by_majority(&["hefei", "bozhou"], "muniment party add bozhou org:civil --title 亳州市民政局");
    clerk.issue(&format!("F-17 {TERM} --issuer 亳州市民政局"), &[HOLDER]).expect_code(0);
    submit(&clerk.0, "hefei", use_of("licence:F-99", "org:civil", "bureau:hefei"));

    for (command, text) in [("check F-17", "issuer org:civil"), ("unknown --since 2024-01", "licence:F-99")] {
        expect(&clerk.run(&format!("{command} --issuer 亳州市民政局")), 0, text);
        expect(&clerk.run(&format!("{command} --issuer 毫州市民政局")), 2, "did you mean org:civil");
    }
}

#[test]
fn below_rules_version_5_a_licence_can_only_be_revoked() {
    let clerk = Clerk::start("--rules 4");
    let refusal = "needs rules version 5, and the ledger has 4";
    expect(&clerk.issue(&format!("F-17 {TERM}"), &[HOLDER]), 2, refusal);

    let digest = "A".repeat(43) + "=";
    let issue = serde_json::json!({
        "actor": {"system": "system:counter"}, "occurred_at": {"from_ms": 1},
        "licence_issued": {"licence": "licence:F-17", "issuer": "bureau:bozhou", "type": "food",
            "holder_tag": digest, "digest": digest, "valid": {"from_ms": 1}},
    });
    fs::write(clerk.0.at("issue.json"), issue.to_string()).unwrap();
    clerk.shell("muniment record submit issue.json").expect_code(0);

    for command in ["renew F-17 --no-end", "suspend F-17", "resume F-17"] {
        expect(&clerk.run(command), 2, refusal);
    }

    clerk.run("revoke F-17").expect_code(0);
    assert_eq!(clerk.records("F-17"), 2);
}

#[test]
fn the_importer_and_the_clerk_recognise_each_others_licences() {
    let clerk = Clerk::start("");
    let row = |number: &str| {
        format!("{number},food,340104199001010017^11010519491231002X,scan-1,2024-03-01,2090-12-31,有效,,,")
    };

    // The importer tags with the key of 2024, and the clerk with this year's.
    clerk.import(&row("皖 2024/6")).expect_code(0);
    expect(&clerk.issue(&format!("'皖 2024/6' {TERM}"), &[HOLDER, PARTNER]), 7, "issued already, as leaf");

    clerk.issue(&format!("2024/7 {TERM}"), &[HOLDER, PARTNER]).expect_code(0);
    clerk.import(&row("2024/7")).expect_code(0);
    assert_eq!(clerk.records("2024/7"), 2);

    // A later export takes back a renewal and a suspension that it lacks, but no revocation.
    clerk.run("renew 2024/7 --no-end").expect_code(0);
    clerk.run("suspend 2024/7").expect_code(0);
    clerk.import(&row("2024/7")).expect_code(0);
    assert_eq!(clerk.status("2024/7"), "valid");
    assert_eq!(clerk.status("2024/7 --at 2091-01-01"), "expired");

    clerk.run("revoke 2024/7").expect_code(0);
    expect(&clerk.import(&row("2024/7")), 2, "conflict");
    assert_eq!(clerk.status("2024/7"), "revoked");
}
