//! A person's request: who learns the identifier, and who the tags.

use serde_json::json;

use super::server::{Console, subject};
use super::{printed, submit};
use crate::bureaus::{Bureaus, FOUNDERS};
use crate::invariants::list;
use crate::ledger::{json, now_ms};
use crate::samples;

const NUMBER: &str = "11010519491231002X";

#[test]
fn a_search_finds_the_uses_and_leaves_the_number_in_no_log() {
    let bureaus = Bureaus::bootstrap(&FOUNDERS, "");
    let console = Console::start(&bureaus, "hefei");
    let ask = |identifier: &str| console.call("enquirer", "person", &json!({"identifier": identifier}));
    assert_eq!(ask(NUMBER).why(), "no_subject_keys");

    let script = format!(
        "muniment --config hefei/contexts.toml tag keys hefei/tag-keys --from 2026 >&2
        echo cn-id:{NUMBER} | muniment --config hefei/contexts.toml tag --keys hefei/tag-keys"
    );
    let tag = bureaus.run("hefei", &script).expect_code(0).stdout;
    console.edit("[staff]", "subject_keys = '../tag-keys'\n[staff]");

    let access =
        json!({"provider": "bureau:hefei", "consumer": "bureau:bozhou", "subject_tags": [tag.trim()]});
    let leaf = submit(&bureaus, "hefei", &samples::access("provider", "e", now_ms(), access));

    for typed in [NUMBER.to_owned(), format!(" {} ", NUMBER.to_lowercase()), format!("cn-id:{NUMBER}")] {
        let uses = ask(&typed).ok()["uses"].clone();
        assert_eq!(
            [&uses[0]["leaf"], &uses[0]["used_by"], &uses[1]],
            [&json!(leaf), &json!("bureau:bozhou"), &json!(null)]
        );
    }

    let mistyped = ask(&NUMBER.replace('X', "1"));
    let malformed = console.call("enquirer", "person", &json!({NUMBER: 1}));
    assert_eq!([mistyped.why(), malformed.why()], ["invalid_person", "malformed"]);

    let logs = FOUNDERS.map(|code| bureaus.log(code)).concat() + &console.log();
    let said = format!("{logs}{}{}", mistyped.json(), malformed.json());
    assert!(
        said.contains("looked up a person") && !said.contains(&NUMBER[..17]) && !said.contains(tag.trim())
    );
}

#[test]
fn each_lookup_is_recorded_first_and_only_the_keys_tell_whom_it_was_about() {
    let mut bureaus = Bureaus::bootstrap(&["hefei", "bozhou"], "");
    let console = Console::start(&bureaus, "hefei");
    let run = |script: &str| bureaus.admin("hefei", script).expect_code(0);

    run("muniment tag keys hefei/tag-keys --from 2026");
    console.edit("[staff]", "subject_keys = '../tag-keys'\n[staff]");
    let tag = run(&format!("echo cn-id:{NUMBER} | muniment tag --keys hefei/tag-keys")).stdout;

    console.call("enquirer", "person", &json!({"identifier": NUMBER})).ok();
    let usage =
        |person: &str| format!("echo {person} | muniment --deadline 3 tag usage --keys hefei/tag-keys");
    run(&usage("ee:another"));
    run(&usage(&format!("cn-id:{NUMBER}")));

    let all = printed(&bureaus, "hefei", "tag lookups");
    let [by_console, _, by_command] = list(&all) else { panic!("{all}") };
    assert_eq!([&by_console["system"], &by_console["reader"]], ["system:console", "bureau:hefei"]);
    assert!(by_command["system"].as_str().unwrap().starts_with("certificate:"), "{all}");

    let own = run(&format!("echo cn-id:{NUMBER} | muniment tag lookups --keys hefei/tag-keys -o json"));
    assert_eq!(json(&own), json!([by_console, by_command]));
    assert_eq!(printed(&bureaus, "bozhou", "tag lookups --bureau hefei"), json!([]));

    let who =
        run(&format!("muniment explore who {} --settings hefei/console/console.toml", by_console["leaf"]));
    assert_eq!(who.stdout.trim(), subject("enquirer"));

    let records = printed(&bureaus, "hefei", "record list");
    let reads = list(&records).iter().filter_map(|found| found["record"]["ledger_read"]["digest"].as_str());
    assert_eq!(reads.collect::<std::collections::BTreeSet<_>>().len(), 3);
    assert!(!records.to_string().contains(NUMBER) && !records.to_string().contains(tag.trim()));

    // Without a majority, a stale read still works, but nothing can be recorded.
    bureaus.kill("bozhou");
    let unrecorded = bureaus.admin("hefei", &format!("{} --stale", usage("ee:another")));
    assert!(
        unrecorded.stdout.is_empty() && unrecorded.stderr.contains("SubmitBatch"),
        "{}",
        unrecorded.stderr
    );
}
