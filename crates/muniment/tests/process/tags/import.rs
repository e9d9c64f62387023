//! Importing rows with persons.

use std::fs;
use std::path::Path;

use serde_json::{Value, json};

use super::{PERSON, column, create_keys, run, usage};
use crate::ledger::{Ledger, json};

const MAPPING: &str = r#"
name = "persons"
format = "json-lines"
kind = "access_executed"
historic = true
[record]
occurred_at = { field = "time" }
actor.system = { constant = "system:a" }
[body]
side = { constant = "provider" }
exchange = { field = "id", optional = true }
provider = { constant = "bureau:hefei" }
consumer = { constant = "bureau:bozhou" }
data_set = { constant = "dataset:a" }
"#;
const TAGS: &str = "subject_tags = { each = 'people', template = 'ee:{people}', optional = true }";

fn row(id: Option<&str>, time: &str, people: &[u32]) -> String {
    let people: Vec<String> = people.iter().map(|number| format!("secret-{number:03}")).collect();
    format!("{}\n", json!({"id": id, "time": format!("{time}T00:00:00Z"), "people": people}))
}

/// Returns the numbers of appended, present and bad rows, and the messages.
fn import(ledger: &Ledger, bureau: &str, options: &str) -> (Value, String) {
    let ended = run(ledger, bureau, &format!("record import {options} -o json"), "");
    assert!(!ended.stdout.is_empty(), "{}", ended.stderr);
    let report = json(&ended);
    assert_eq!(ended.code, if report["bad_rows"] == 0 { 0 } else { 2 }, "{}", ended.stderr);
    (json!([report["appended"], report["duplicates"], report["bad_rows"]]), ended.stderr)
}

fn has_identifier(path: &Path) -> bool {
    match fs::read_dir(path) {
        Ok(entries) => entries.flatten().any(|entry| has_identifier(&entry.path())),
        Err(_) => fs::read(path).unwrap_or_default().windows(7).any(|it| it.eq_ignore_ascii_case(b"SECRET-")),
    }
}

#[test]
fn adding_tags_to_a_mapping_repeats_no_row_and_loses_no_person() {
    let ledger = Ledger::of_members("2");
    let write = |name: &str, text: &str| fs::write(ledger.dir.join(name), text).unwrap();
    write("plain.toml", MAPPING);
    write("tags.toml", &format!("{MAPPING}{TAGS}"));
    create_keys(&ledger, "hefei");
    let tagged = "--mapping tags.toml --tag-keys hefei.keys";
    let nine: Vec<u32> = (1..=9).collect();
    // The last two could not be tagged now.
    let mut log =
        [(Some("a"), "2023-01-01", &[1][..]), (None, "2023-01-02", &[1]), (None, "2023-01-03", &nine)]
            .map(|(id, time, people)| row(id, time, people))
            .concat()
            + &row(Some("b"), "2020-01-01", &[1]);
    write("log", &log);
    assert_eq!(import(&ledger, "hefei", "log --mapping plain.toml").0, json!([4, 0, 0]));
    for options in ["--mapping tags.toml", "--mapping plain.toml --tag-keys hefei.keys"] {
        let stderr = run(&ledger, "hefei", &format!("record import log {options}"), "").expect_code(2).stderr;
        assert!(stderr.contains("use both"), "{stderr}");
    }
    log += &row(Some("c"), "2024-12-31", &[1, 2]);
    log += &(row(None, "2025-01-01", &[2])
        + &row(None, "2025-01-01", &[1])
        + &row(Some("d"), "2025-01-02", &[]));
    write("log", &log);
    run(&ledger, "hefei", &format!("record import log {tagged} --dry-run"), "").expect_code(2);
    assert_eq!(import(&ledger, "hefei", &format!("log {tagged}")).0, json!([4, 4, 0]));
    for options in [tagged, "--mapping plain.toml"] {
        assert_eq!(import(&ledger, "hefei", &format!("log {options}")).0, json!([0, 8, 0]), "{options}");
    }
    let uses = &usage(&ledger, "hefei", PERSON)["uses"];
    assert_eq!(column(uses, "from_ms"), json!([1_735_603_200_000_u64, 1_735_689_600_000_u64]));

    let twins = row(Some("c"), "2024-12-31", &[3]) + &row(Some("d"), "2025-01-02", &[3]);
    let bad = twins + &row(Some("e"), "2025-01-03", &[4]) + &row(Some("f"), "2025-01-04", &nine);
    write("more", &(row(Some("e"), "2025-01-03", &[3]) + &bad));
    let (counts, messages) = import(&ledger, "hefei", &format!("more {tagged} --rejects again"));
    assert_eq!(counts, json!([1, 0, 4]), "{messages}");
    assert_eq!(messages.matches("with other persons").count(), 3, "{messages}");
    assert!(messages.contains("line 5, field `subject_tags`: more than 8 persons"), "{messages}");
    assert!(fs::read_to_string(ledger.dir.join("again")).unwrap().ends_with(&bad));

    check_reconciliation(&ledger);
    assert!(has_identifier(&ledger.dir.join("again")));
    assert!(!has_identifier(&ledger.dir.join("hefei")) && !has_identifier(&ledger.dir.join("bozhou")));
}

/// The consumer reports an exchange under its own keys.
fn check_reconciliation(ledger: &Ledger) {
    let mapping = MAPPING.replace("constant = \"provider\"", "constant = \"consumer\"") + TAGS;
    fs::write(ledger.dir.join("consumer.toml"), mapping).unwrap();
    fs::write(ledger.dir.join("theirs"), row(Some("c"), "2024-12-31", &[1, 2])).unwrap();
    create_keys(ledger, "bozhou");
    let options = "theirs --mapping consumer.toml --tag-keys";
    run(ledger, "bozhou", &format!("record import {options} hefei.keys"), "").expect_code(2);
    assert_eq!(import(ledger, "bozhou", &format!("{options} bozhou.keys")).0, json!([1, 0, 0]));
    let all = json(&run(ledger, "hefei", "query --provider hefei -o json", "").expect_code(0));
    assert_eq!(column(&all, "flags"), json!(vec![["A01"]; 10]));
    let sides = json(&run(ledger, "hefei", "query --provider hefei --exchange c -o json", "").expect_code(0));
    let tags = |side: usize| sides[side]["record"]["access_executed"]["subject_tags"].as_array().unwrap();
    assert!(tags(0).len() == 2 && tags(0).iter().all(|tag| !tags(1).contains(tag)), "{sides}");
    let report =
        json(&run(ledger, "hefei", "report reconcile --all --since 2024-12 --until 2025-02 -o json", ""));
    assert_eq!(report["counts"]["matched"], 1, "{report}");
}

#[test]
fn damaged_resident_numbers_and_cells_with_two_persons_are_refused() {
    const VALID: &str = "11010519491231002x";
    let damaged = [
        ("110105194912310021", "wrong check character"),
        ("110105491231002", "old 15 digits"),
        ("11010519491231002", "17 digits and a check character"),
        ("11010519491231002X;340104199001010017", "separator"),
        ("11010519491231002X/340104199001010017", "17 digits and a check character"),
        ("11010519491231002X'", "quote"),
    ];
    let ledger = Ledger::of_members("1");
    create_keys(&ledger, "hefei");
    let rows = damaged.iter().map(|(number, _)| *number).chain([VALID]).enumerate();
    let rows = rows.map(|(id, number)| {
        format!("{}\n", json!({"id": format!("r{id}"), "time": "2024-01-01T00:00:00Z", "person": number}))
    });
    fs::write(ledger.dir.join("log"), rows.collect::<String>()).unwrap();
    fs::write(
        ledger.dir.join("m.toml"),
        format!("{MAPPING}subject_tags = {{ template = 'cn-id:{{person}}' }}"),
    )
    .unwrap();
    let (counts, messages) = import(&ledger, "hefei", "log --mapping m.toml --tag-keys hefei.keys");
    assert_eq!(counts, json!([1, 0, damaged.len()]), "{messages}");
    for (number, why) in damaged {
        assert!(messages.contains(why) && !messages.contains(number), "{messages}");
        for command in ["tag --keys hefei.keys", "tag usage --keys hefei.keys"] {
            let stderr = run(&ledger, "hefei", command, format!("cn-id:{number}")).expect_code(2).stderr;
            assert!(stderr.starts_with("muniment: stdin, line 1:") && stderr.contains(why), "{stderr}");
        }
    }
    assert_eq!(usage(&ledger, "hefei", &format!("cn-id:{VALID}"))["uses"].as_array().unwrap().len(), 1);

    let earlier = format!("cn-id:{}", damaged[0].0);
    let tag = run(&ledger, "hefei", "tag --keys hefei.keys --exact", &earlier).expect_code(0).stdout;
    let leaf = crate::queries::report(
        &ledger,
        "hefei",
        ("earlier", crate::ledger::now_ms()),
        &json!({"subject_tags": [tag.trim()]}),
    );
    let found =
        json(&run(&ledger, "hefei", "tag usage --keys hefei.keys --exact -o json", &earlier).expect_code(0));
    assert_eq!(column(&found["uses"], "leaf"), json!([leaf]));
}

#[test]
fn a_replaced_key_finds_the_uses_from_before_and_after_and_repeats_no_row() {
    let ledger = Ledger::of_members("2");
    let write = |name: &str, text: &str| fs::write(ledger.dir.join(name), text).unwrap();
    let tag = || run(&ledger, "hefei", "tag --keys hefei.keys --at 2024-05", PERSON).expect_code(0).stdout;
    let options = "log --mapping tags.toml --tag-keys hefei.keys";
    write("tags.toml", &format!("{MAPPING}{TAGS}"));
    create_keys(&ledger, "hefei");
    let first_index = fs::read(ledger.dir.join("hefei.keys/index")).unwrap();
    let (mut log, mut tags) = (String::new(), Vec::new());
    for round in 0..3 {
        log += &row(Some(&format!("id-{round}")), &format!("2024-0{}-01", round + 1), &[1, 2]);
        log += &row(None, &format!("2024-0{}-02", round + 1), &[1]);
        write("log", &log);
        assert_eq!(import(&ledger, "hefei", options).0, json!([2, 2 * round, 0]));
        assert_eq!(usage(&ledger, "hefei", PERSON)["uses"].as_array().unwrap().len(), 2 * round + 2);
        assert!(!tags.contains(&tag()));
        tags.push(tag());
        let listed = run(&ledger, "hefei", "tag replace hefei.keys --from 2024", "").expect_code(0).stdout;
        assert!(listed.starts_with("2023  present\n2024  replaced\n"), "{listed}");
    }
    let found = json(&run(&ledger, "hefei", "tag usage --keys hefei.keys -o json", "ee:secret-002"));
    assert_eq!(found["uses"].as_array().unwrap().len(), 3, "{found}");
    write("log", &row(Some("id-0"), "2024-01-01", &[3]));
    assert!(import(&ledger, "hefei", options).1.contains("with other persons"));

    // A lost or older index does not bring back a leaked key.
    let index = ledger.dir.join("hefei.keys/index");
    let (whole, newest) = (fs::read(&index).unwrap(), tag());
    fs::remove_file(&index).unwrap();
    create_keys(&ledger, "hefei");
    assert_eq!(fs::read(&index).unwrap(), whole);
    fs::write(&index, first_index).unwrap();
    let outdated = run(&ledger, "hefei", "tag usage --keys hefei.keys", PERSON).expect_code(2).stderr;
    assert!(outdated.contains("out of date") && outdated.contains("2024 has 4 keys"), "{outdated}");
    run(&ledger, "hefei", "tag replace hefei.keys --from 2024", "").expect_code(0);
    assert!(!tags.contains(&tag()) && tag() != newest);
    assert_eq!(usage(&ledger, "hefei", PERSON)["uses"].as_array().unwrap().len(), 6);

    fs::remove_file(ledger.dir.join("hefei.keys/2024-2.key")).unwrap();
    assert!(
        run(&ledger, "hefei", "tag usage --keys hefei.keys", PERSON)
            .expect_code(2)
            .stderr
            .contains("missing")
    );
    run(&ledger, "hefei", "tag destroy hefei.keys --year 2024", "").expect_code(0);
    assert!(["2024.key", "2024-4.key"].iter().all(|name| !ledger.dir.join("hefei.keys").join(name).exists()));
}
