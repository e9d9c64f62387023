//! The key directory, and what `muniment tag` reads.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;

use muniment_client::tag::{self, KeyError, Person};
use muniment_core::{UnixMillis, hex};
use serde_json::{Value, json};

use super::{PERSON, column, create_keys, run, usage};
use crate::ledger::Ledger;

#[test]
fn the_library_reads_the_directories_of_the_vectors() {
    let vectors: Value =
        serde_json::from_str(include_str!("../../../../../tests/vectors/tags.json")).unwrap();
    let load = |vector: &Value| {
        let dir = tempfile::tempdir().unwrap();
        for (name, text) in vector["files"].as_object().unwrap() {
            fs::write(dir.path().join(name), text.as_str().unwrap()).unwrap();
        }
        tag::load(dir.path())
    };
    let groups = ["directories", "replaced_directories"];
    for vector in groups.iter().flat_map(|name| vectors[*name].as_array().unwrap()) {
        let (keys, person) =
            (load(vector).unwrap(), Person::parse(vector["input"].as_str().unwrap()).unwrap());
        for case in vector["tags"].as_array().unwrap() {
            let (name, found) = match keys.tag(&person, UnixMillis(case["ms"].as_u64().unwrap())) {
                Ok(tag) => ("tag", hex(&tag)),
                Err(KeyError::Unlisted(_) | KeyError::TooLate) => ("error", "unlisted".to_owned()),
                Err(KeyError::Destroyed(_)) => ("error", "destroyed".to_owned()),
                Err(KeyError::Missing(_)) => ("error", "missing".to_owned()),
                Err(other) => panic!("{other}"),
            };
            assert_eq!(case[name], found, "{case}");
        }
        let search = match keys.tags(&person) {
            Ok(tags) => {
                let (years, tags): (Vec<u16>, Vec<String>) =
                    tags.iter().map(|(year, tag)| (year.get(), hex(tag))).unzip();
                json!({"years": years, "tags": tags})
            }
            Err(KeyError::Missing(year)) => json!({"missing": year.get()}),
            Err(other) => panic!("{other}"),
        };
        // The vectors that state no search all lack the key of 2024.
        let expected = vector.get("search").cloned().unwrap_or_else(|| json!({"missing": 2024}));
        assert_eq!(search, expected, "{}", vector["why"]);
    }
    for vector in vectors["refused_directories"].as_array().unwrap() {
        assert!(load(vector).is_err(), "{}", vector["why"]);
    }
}

#[test]
fn a_key_is_never_created_again_and_a_search_never_skips_a_year_silently() {
    let ledger = Ledger::of_members("2");
    let file = |name: &str| ledger.dir.join("hefei.keys").join(name);
    let fails = |command: &str, expected: &str| {
        let stderr = run(&ledger, "hefei", command, PERSON).expect_code(2).stderr;
        assert!(stderr.contains(expected), "{command}: {stderr}");
    };
    fails("tag keys hefei.keys", "--from YEAR");
    fails("tag keys hefei.keys --from 2023 --until 2022", "must not be after");
    fails("tag keys hefei.keys --from 2023 --until 2200", "at most 100 years");
    for bureau in ["hefei", "bozhou"] {
        create_keys(&ledger, bureau);
    }
    assert_eq!(fs::metadata(file("2023.key")).unwrap().permissions().mode() & 0o777, 0o600);
    fails("tag usage --keys bozhou.keys", "tag keys of bureau 2");
    fails("tag destroy bozhou.keys --year 2023", "tag keys of bureau 2");
    let [index, key] = ["index", "2023.key"].map(|name| fs::read(file(name)).unwrap());

    // A lost index is rebuilt only from a complete set of keys.
    fs::remove_file(file("index")).unwrap();
    fails("tag keys hefei.keys --from 2022", "no index");
    create_keys(&ledger, "hefei");
    assert_eq!(fs::read(file("index")).unwrap(), index);

    fs::copy(file("2024.key"), file("2023.key")).unwrap();
    fails("tag usage --keys hefei.keys", "2023.key is not the tag key");
    fs::remove_file(file("2023.key")).unwrap();
    for command in
        ["keys hefei.keys --from 2023", "usage --keys hefei.keys", "--keys hefei.keys --at 2023-05"]
    {
        fails(&format!("tag {command}"), "2023.key is missing");
    }
    run(&ledger, "hefei", "tag --keys hefei.keys --at 2024-05", PERSON).expect_code(0);

    fs::write(file("2023.key"), &key).unwrap();
    run(&ledger, "hefei", "tag keys hefei.keys --until 2100", "").expect_code(0);
    fails("tag destroy hefei.keys --year 2100", "is not over");
    let destroy = || run(&ledger, "hefei", "tag destroy hefei.keys --year 2023", "").expect_code(0).stdout;
    assert_eq!(destroy(), destroy(), "it is recorded once");
    let listed = run(&ledger, "hefei", "tag keys hefei.keys --from 2022", "").expect_code(0).stdout;
    assert!(listed.starts_with("2022  added\n2023  destroyed\n2024  present\n"), "{listed}");
    assert!(!file("2023.key").exists());
    fails("tag --keys hefei.keys --at 2023-05", "2023 was destroyed");
    let found = usage(&ledger, "hefei", PERSON);
    assert_eq!(
        found["not_covered"][1]["text"],
        "2023, whose key was destroyed; also later uses of that year's licences, unless this bureau's report names the holder"
    );
    assert_eq!((&found["years"][1], &found["years"][77]), (&json!(2024), &json!(2100)));

    // Keys that replace a lost directory do not pass for the destroyed one.
    fs::remove_dir_all(file("")).unwrap();
    create_keys(&ledger, "hefei");
    assert_eq!(column(&usage(&ledger, "hefei", PERSON)["not_covered"], "code")[1], "destroyed_key");
    check_input(&ledger);
}

fn check_input(ledger: &Ledger) {
    let print = "tag --keys hefei.keys";
    let tags =
        run(ledger, "hefei", print, "\u{feff}ee:secret-1\r\nee:SECRET-1\nee:SECRET-2").expect_code(0).stdout;
    assert!(matches!(tags.lines().collect::<Vec<_>>()[..], [a, b, c] if a == b && b != c), "{tags}");
    let (long, usage) = ("ee:".to_owned() + &"SECRET".repeat(1_000), "tag usage --keys hefei.keys");
    for (command, input, expected) in [
        (print, &b"ee:1\nSECRET\n"[..], "line 2: a person's identifier has no scheme"),
        (print, b"SECRET:1", "line 1: the scheme"),
        (print, b"ee:SECRET\xff", "not UTF-8"),
        (print, long.as_bytes(), "too long"),
        ("tag --keys hefei.keys ee:SECRET", b"", "read from stdin"),
        ("tag ee:SECRET", b"", "--keys"),
        ("tag usage --keys hefei.keys ee:SECRET", b"", "read from stdin"),
        (usage, b"", "exactly one line"),
        (usage, b"ee:SECRET\nee:SECRET-2\n", "exactly one line"),
    ] {
        let stderr = run(ledger, "hefei", command, input).expect_code(2).stderr;
        assert!(stderr.contains(expected), "{command}: {stderr}");
    }
}
