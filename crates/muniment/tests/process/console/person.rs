//! A person's request: who learns the identifier, and who the tags.

use serde_json::json;

use super::server::Console;
use super::submit;
use crate::bureaus::{Bureaus, FOUNDERS};
use crate::ledger::now_ms;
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
