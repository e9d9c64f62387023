//! Files that a user names by mistake are neither replaced nor read whole.

use std::fs;

use crate::bureaus::Bureaus;

#[test]
fn a_command_replaces_only_its_own_kind_of_file_and_refuses_a_log_as_input() {
    let bureaus = Bureaus::bootstrap(&["hefei"], "");
    bureaus.write("hefei");
    let commands = [
        ("receipt", "muniment receipt get 0 --out"),
        ("receipt", "muniment record example licence_used | muniment record submit - --receipt"),
        ("answer", "muniment query --submitter hefei --save"),
        ("roster", "muniment member export"),
        ("trust", "muniment trust update --out"),
    ];
    fs::write(bureaus.at("answer"), "").unwrap();
    for (own, command) in commands {
        bureaus.admin("hefei", &format!("{command} {own} && {command} {own}")).expect_code(0);
    }
    let list = || bureaus.admin("hefei", "muniment record list -o csv").expect_code(0).stdout;
    let records = list();
    for (own, command) in commands {
        for other in
            ["receipt", "answer", "roster", "trust", "hefei/ca.key"].into_iter().filter(|it| *it != own)
        {
            let before = fs::read(bureaus.at(other)).unwrap();
            let refused = bureaus.admin("hefei", &format!("{command} {other}")).expect_code(2);
            assert!(refused.stderr.contains(&format!("{other} exists and is not a")), "{}", refused.stderr);
            assert_eq!(fs::read(bureaus.at(other)).unwrap(), before);
        }
    }
    assert_eq!(list(), records, "a refused --receipt submits nothing");

    // A large log, and one that is just within the limit, with short lines and with one long line.
    fs::File::create(bureaus.at("large.log")).unwrap().set_len(100 << 20).unwrap();
    let line = "10.0.0.1 - - [27/Dec/2026:10:00:00 +0800] \"GET /a?b=[1] HTTP/1.1\" 200 {} ";
    fs::write(bureaus.at("lines.log"), format!("{line}\n").repeat(13_000)).unwrap();
    fs::write(bureaus.at("line.log"), line.repeat(13_000)).unwrap();
    fs::write(bureaus.at("json.log"), format!("a = \"{}", "x".repeat(1_000_000))).unwrap();
    for command in [
        "muniment context list --config",
        "muniment context set hefei --founding",
        "munimentd config check --config",
        "munimentd founding --origin a.example/b --suite blake3 --out new",
        "munimentd setup finish hefei --invitation",
        "munimentd backup verify b --trust",
    ] {
        for log in ["large.log", "lines.log", "line.log", "json.log"] {
            let refused = bureaus.admin("hefei", &format!("{command} {log}"));
            let stderr: String = refused.stderr.chars().take(1_000).collect();
            assert!(matches!(refused.code, 1 | 2) && stderr.contains(log), "{command} {log}: {stderr}");
            assert!(log != "large.log" || stderr.contains("is larger than"), "{command}: {stderr}");
        }
    }
}
