//! Importing a licence registry, with the mapping that `docs/licences.md` shows.

mod mistakes;
mod model;
mod nameless;
mod nights;
mod numbers;
mod terms;

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::process::{Command, Stdio};

use serde_json::{Value, json};

use crate::import_reads::pages_listed;
use crate::ledger::{Ledger, json, now_ms};
use crate::muniment::{Ended, ended};

const HEADER: &str = "number,type,holder,document,issued,expires,status,status_from,status_to,reason\n";
const HOLDER: &str = "340104199001010017";
const VALID: &str = "长期,有效,,,";
const REVOKED: &str = "长期,吊销,2025-01-01,,fraud";
const SUSPENDED: &str = "长期,暂扣,2025-01-01,2999-01-01,";
/// 2025-06-30 ends at this time in China.
const JUNE_ENDS_MS: u64 = 1_751_299_200_000;

/// The guide's mapping, with the scheme that commands give a plain number.
fn mapping() -> &'static str {
    mapping_in_guide().replace("permit-serial:", "licence:").leak()
}

fn mapping_in_guide() -> &'static str {
    let guide = include_str!("../../../../docs/licences.md");
    let example = guide.split("```toml\n").find(|text| text.starts_with("name = \"licence-registry\""));
    example.unwrap().split("```").next().unwrap()
}

/// `rest` has the columns from `expires` on.
fn row(number: &str, rest: &str) -> String {
    format!("{number},trade,{HOLDER},scan-1,2024-03-01,{rest}\n")
}

fn start(members: &str) -> Ledger {
    let ledger = Ledger::of_members(members);
    let keys = ["tag", "keys", "keys", "--from", "2023"];
    ended(ledger.command("hefei").args(keys).current_dir(&ledger.dir)).expect_code(0);
    ledger
}

fn command(ledger: &Ledger, mapping: &str, file: &str) -> Command {
    fs::write(ledger.dir.join("mapping.toml"), mapping).unwrap();
    let mut command = ledger.command("hefei");
    command
        .args(["record", "import", file, "--mapping", "mapping.toml", "-o", "json"])
        .current_dir(&ledger.dir);
    command.args(mapping.contains("holder_tag").then_some("--tag-keys=keys"));
    command
}

fn run(ledger: &Ledger, mapping: &str, rows: &[String], more: &[&str]) -> Ended {
    fs::write(ledger.dir.join("registry.csv"), HEADER.to_owned() + &rows.concat()).unwrap();
    ended(command(ledger, mapping, "registry.csv").args(more))
}

/// Expects these numbers of appended, present, conflicting, refused and bad rows. Returns `records`.
#[track_caller]
fn expect(ended: &Ended, expected: [u64; 5]) -> u64 {
    assert!(!ended.stdout.is_empty(), "{}", ended.stderr);
    let report = json(ended);
    let counts = ["appended", "duplicates", "conflicts", "refused", "bad_rows"].map(|key| &report[key]);
    assert_eq!(json!(counts), json!(expected), "{}", ended.stderr);
    assert_eq!(
        report["rows"],
        expected.iter().sum::<u64>() + report["superseded"].as_u64().unwrap_or_default()
    );
    assert_eq!(ended.code, if expected[2..] == [0; 3] { 0 } else { 2 });
    assert!(!ended.stderr.contains(HOLDER), "{}", ended.stderr);
    report["records"].as_u64().unwrap()
}

#[track_caller]
fn expect_line(ended: &Ended, line: usize, text: &str) {
    let is_it = |it: &str| {
        [":", ","].iter().any(|end| it.contains(&format!("registry.csv: line {line}{end}")))
            && it.contains(text)
    };
    assert!(ended.stderr.lines().any(is_it), "line {line}, {text}: {}", ended.stderr);
}

fn submit(ledger: &Ledger, bureau: &str, (kind, body): (&str, Value), at_ms: u64) -> Value {
    let actor = json!({"system": "system:counter"});
    ledger.submit(
        bureau,
        &json!({"actor": actor, "historic": true, "occurred_at": {"from_ms": at_ms}, kind: body}),
    )
}

fn is_flagged(ledger: &Ledger, number: &str, at_ms: u64) -> bool {
    let used = json!({"licence": format!("licence:{number}"), "issuer": "bureau:hefei", "relying": "bureau:hefei",
        "mode": "LICENCE_USE_SHOWN"});
    submit(ledger, "hefei", ("licence_used", used), at_ms)["flags"]
        .as_array()
        .unwrap()
        .contains(&json!("L01"))
}

/// Returns the leaf of the use.
fn report_use(ledger: &Ledger, number: &str, at_ms: u64) -> u64 {
    let used = json!({"licence": format!("licence:{number}"), "issuer": "bureau:hefei",
        "relying": "bureau:hefei", "mode": "LICENCE_USE_SHOWN"});
    submit(ledger, "hefei", ("licence_used", used), at_ms)["leaf"].as_u64().unwrap()
}

fn status(ledger: &Ledger, number: &str, at_ms: u64) -> String {
    let words = format!("licence check licence:{number} --issuer=bureau:hefei --at={at_ms} -o json");
    let checked = ended(ledger.command("hefei").args(words.split(' ')));
    json(&checked)["status"].as_str().unwrap().to_owned()
}

/// The leaves that the issuer lists for a resident number.
fn uses_of(ledger: &Ledger, holder: &str) -> Vec<u64> {
    let keys = format!("--keys={}", ledger.dir.join("keys").display());
    let listed = ledger.run_with("hefei", &["tag", "usage", &keys, "-o", "json"], &format!("cn-id:{holder}"));
    let listed = json(&listed.expect_code(0));

    listed["uses"].as_array().unwrap().iter().map(|used| used["leaf"].as_u64().unwrap()).collect()
}

/// A resident number of a district that does not exist.
fn resident(serial: usize) -> String {
    let digits = format!("349999198001011{serial:02}");
    let weighted = digits.bytes().fold(0, |sum, digit| (sum + usize::from(digit - b'0')) * 2);
    format!("{digits}{}", char::from(b"10X98765432"[weighted % 11]))
}

#[test]
fn uses_are_judged_as_the_registry_says_and_later_exports_add_ends() {
    let ledger = start("1");
    let import = |rows: &[String]| run(&ledger, mapping(), rows, &[]);
    let mut rows = [
        row("open", VALID),
        row("far", "9999-12-31,有效,,,"),
        row("june", "2025-06-30,过期,,,"),
        row("revoked", REVOKED),
        row("suspended", SUSPENDED),
        row("open", VALID),
    ];
    assert_eq!(expect(&import(&rows), [5, 1, 0, 0, 0]), 7);
    assert_eq!(expect(&import(&rows), [0, 6, 0, 0, 0]), 0);
    let flags = |numbers: [&str; 4]| numbers.map(|number| is_flagged(&ledger, number, now_ms() + 1_000));
    assert_eq!(flags(["open", "far", "revoked", "suspended"]), [false, false, true, true]);
    assert_eq!([JUNE_ENDS_MS - 1, JUNE_ENDS_MS].map(|at| is_flagged(&ledger, "june", at)), [false, true]);
    assert!(!is_flagged(&ledger, "revoked", JUNE_ENDS_MS), "a revocation never predates its acceptance");

    [rows[0], rows[4], rows[5]] = [row("open", SUSPENDED), row("suspended", REVOKED), row("new", VALID)];
    assert_eq!(expect(&import(&rows), [3, 3, 0, 0, 0]), 3);
    assert_eq!(expect(&import(&rows), [0, 6, 0, 0, 0]), 0);

    let head = mapping().split("type =").next().unwrap();
    let suspensions = mapping().split(['[', ']']).find(|table| table.contains("period.from")).unwrap();
    let ends = [row("far", SUSPENDED), row("other", SUSPENDED)];
    for (kind, more) in [("licence_suspended", suspensions), ("licence_revoked", "")] {
        let list = head.replace("licence_issued", kind) + more;
        expect(&run(&ledger, &list, &ends, &[]), [1, 0, 0, 1, 0]);
        expect(&run(&ledger, &list, &ends[..1], &[]), [0, 1, 0, 0, 0]);
    }
    assert_eq!(flags(["open", "far", "new", "suspended"]), [true, true, false, true]);

    // A licence can outlive its year's tag key.
    let destroy = ["tag", "destroy", "keys", "--year", "2024"];
    ended(ledger.command("hefei").args(destroy).current_dir(&ledger.dir)).expect_code(0);
    assert_eq!(expect(&import(&[row("new", REVOKED), row("newer", VALID)]), [1, 0, 0, 0, 1]), 1);
}

#[test]
fn a_suspension_that_the_registry_lifts_early_ends() {
    let ledger = start("1");
    let import = |rest: &str| run(&ledger, mapping(), &[row("a", rest)], &[]);
    expect(&import(SUSPENDED), [1, 0, 0, 0, 0]);
    assert_eq!([JUNE_ENDS_MS, now_ms()].map(|at| is_flagged(&ledger, "a", at)), [false, true]);
    let findings = ledger.run("hefei", &["finding", "list"]).expect_code(0).stderr;
    assert!(findings.contains("from 1 record"), "{findings}");
    let lifted = SUSPENDED.replace("2999-01-01", "2025-06-30");
    assert_eq!(expect(&import(&lifted), [1, 0, 0, 0, 0]), 1);
    assert!(!is_flagged(&ledger, "a", now_ms()));
    let shown = ledger.run("hefei", &["licence", "show", "licence:a"]).expect_code(0).stdout;
    assert!(
        shown.lines().any(|it| it.contains("licence:a from 2024-12-31") && it.contains("until 2025-06-30")),
        "{shown}"
    );
    for rest in [&lifted, VALID] {
        expect(&import(rest), [0, 1, 0, 0, 0]);
    }
    expect(&import(SUSPENDED), [0, 0, 1, 0, 0]);
}

#[test]
fn a_newer_export_lifts_the_suspensions_that_it_lacks_and_an_older_one_is_refused() {
    let ledger = start("1");
    let mapping = mapping().replace("period.from = {", "period.from = { unlikely = true,");
    let import = |rows: &[String], ms: Option<u64>| {
        let exported = ms.map(|ms| format!("--exported={ms}"));
        run(&ledger, &mapping, rows, &Vec::from_iter(exported.as_deref()))
    };
    let (before, planned) = (now_ms() - 1_000, SUSPENDED.replace("2025", "2990"));
    let old = [
        row("lifted", SUSPENDED),
        row("moved", SUSPENDED),
        row("cancelled", &planned),
        row("counter", VALID),
    ];
    expect(&import(&old, None), [4, 0, 0, 0, 0]);
    expect(&import(&[row("sold", SUSPENDED)], None), [1, 0, 0, 0, 0]);
    let period = json!({"from_ms": now_ms() + 86_400_000});
    let at_counter = json!({"licence": "licence:counter", "issuer": "bureau:hefei", "period": period});
    submit(&ledger, "hefei", ("licence_suspended", at_counter), now_ms());

    let new = [row("lifted", VALID), row("moved", &planned), row("cancelled", VALID), row("counter", VALID)];
    let ended = import(&new[..1], None);
    assert_eq!(expect(&ended, [0, 0, 1, 0, 0]), 0);
    expect_line(&ended, 2, "--exported");
    assert_eq!(expect(&import(&new, Some(before)), [0, 1, 3, 0, 0]), 0);
    assert!(import(&new, Some(now_ms() + 600_000)).expect_code(2).stderr.contains("in the future"));
    let at = now_ms();
    assert_eq!(expect(&import(&new, Some(at)), [3, 1, 0, 0, 0]), 4);
    assert_eq!(expect(&import(&[row("sold", VALID).replace("trade", "food")], Some(at)), [1, 0, 0, 0, 0]), 1);
    for number in ["lifted", "moved", "sold"] {
        assert_eq!([at - 1, at].map(|at| is_flagged(&ledger, number, at)), [true, false]);
    }
    expect(&import(&new, Some(at)), [0, 4, 0, 0, 0]);
    for older in [None, Some(at - 1)] {
        assert!(import(&old, older).expect_code(2).stderr.contains("import that or a newer one"));
    }

    // A newer export can list the same suspensions again.
    assert_eq!(expect(&import(&old, Some(now_ms())), [3, 1, 0, 0, 0]), 4);
    assert!(is_flagged(&ledger, "lifted", now_ms()));
}

#[test]
fn a_renewal_is_recorded_and_an_older_row_does_not_undo_it() {
    let ledger = start("1");
    let import = |rows: &[String]| run(&ledger, mapping(), rows, &[]);
    let from = |day: &str, row: String| row.replace("2024-03-01", day).replace("scan-1", "scan-2");
    let old = ["kept", "moved", "sold"].map(|number| row(number, "2025-06-30,过期,,,"));
    expect(&import(&old), [3, 0, 0, 0, 0]);
    assert!(is_flagged(&ledger, "kept", JUNE_ENDS_MS));
    let shown = || ledger.run("hefei", &["licence", "show", "licence:kept"]).expect_code(0).stdout;
    let findings = || json(&ledger.run("hefei", &["finding", "list", "-o", "json"]));
    assert_eq!(findings()[0]["type"], "withdrawn");
    // The second has a new year of issue, and so another tag for the same holder.
    let new = [row("kept", VALID), from("2025-07-01", row("moved", VALID))];
    let sold = [row("sold", VALID).replace(HOLDER, "11010519491231002X")];
    for written in [1, 0] {
        let ended = import(&sold);
        expect_line(&ended, 2, "another holder");
        assert_eq!(expect(&ended, [0, 0, 1, 0, 0]), written);
    }
    assert_eq!(expect(&import(&new), [2, 0, 0, 0, 0]), 2);
    let listed = findings();
    assert_eq!(listed.as_array().unwrap().len(), 1);
    assert_eq!([&listed[0]["state"], &listed[0]["reason"]], ["cleared", "covered_afterwards"]);
    for text in ["licence:kept, valid from 2024-02-29", "covered afterwards by leaf"] {
        assert!(shown().contains(text), "{}", shown());
    }
    assert_eq!(expect(&import(&new), [0, 2, 0, 0, 0]), 0);
    let older = [old[0].clone(), old[1].clone(), row("moved", "2025-06-30,吊销,,,")];
    for row in older {
        assert_eq!(expect(&import(&[row]), [0, 0, 1, 0, 0]), 0);
    }
    assert_eq!(["kept", "moved", "sold"].map(|number| is_flagged(&ledger, number, JUNE_ENDS_MS)), [false; 3]);

    let consent = mapping().replace("[body]", "[body]\nconsent_required = { constant = 'true' }");
    assert_eq!(expect(&run(&ledger, &consent, &new[..1], &[]), [1, 0, 0, 0, 0]), 1);
    expect_line(&import(&new[..1]), 2, "newer terms");

    let next_week = chrono::Utc::now() + chrono::TimeDelta::days(7);
    let ahead = [from(&next_week.format("%F").to_string(), row("ahead", VALID))];
    assert_eq!([1, 0].map(|new| expect(&import(&ahead), [new, 1 - new, 0, 0, 0])), [1, 0]);

    // A renewal that begins later leaves the licence valid until then.
    let later = mapping().replace(
        "valid.from = { field = \"issued\"",
        "valid.from = { unlikely = true, field = \"status_from\"",
    );
    let import = |rest: &str| run(&ledger, &later, &[row("early", rest)], &[]);
    expect(&import("2090-12-31,有效,2024-03-01,,"), [1, 0, 0, 0, 0]);
    assert_eq!(
        [1, 0].map(|new| expect(&import("2095-12-31,有效,2092-01-01,,"), [new, 1 - new, 0, 0, 0])),
        [1, 0]
    );
    assert!(!is_flagged(&ledger, "early", now_ms()));
    let [in_2091, in_2093] = [3_830_000_000_000, 3_900_000_000_000];
    assert_eq!([in_2091, in_2093].map(|at| status(&ledger, "early", at)), ["expired", "valid"]);
}

#[test]
fn a_row_that_contradicts_the_ledger_is_a_conflict() {
    let ledger = start("2");
    let import = |rows: &[String], more: &[&str]| run(&ledger, mapping(), rows, more);
    let replaced = row("e", &SUSPENDED.replace("2999", "2998"));
    expect(&import(&["a", "d", "f", "g"].map(|number| row(number, VALID)), &[]), [4, 0, 0, 0, 0]);
    expect(&import(&[row("b", REVOKED), replaced.clone()], &[]), [2, 0, 0, 0, 0]);
    expect(&import(&[row("c", SUSPENDED), row("e", SUSPENDED)], &[]), [2, 0, 0, 0, 0]);

    let conflicts = [
        (row("d", &SUSPENDED.replace("长期", "2999-01-01")), "Its `licence_suspended` record was written"),
        (row("a", VALID).replace("scan-1", "scan-2"), "another `digest`"),
        (row("f", VALID).replace(HOLDER, "11010519491231002X"), "another holder"),
        (row("g", VALID).replace("trade", "food"), "another `type`"),
        (row("b", VALID), "as revoked"),
        (row("c", VALID), "that this row lacks"),
        (replaced, "another end"),
    ];
    let rows = conflicts.clone().map(|(row, _)| row);
    expect_line(&import(&rows, &["--strict"]).expect_code(2), 2, "a longer validity");
    let first = import(&rows, &["--rejects", "again.csv"]);
    assert_eq!(expect(&first, [0, 0, 7, 0, 0]), 1);
    conflicts.iter().zip(2..).for_each(|((_, text), line)| expect_line(&first, line, text));

    // The remedy for a shorter validity resolves the conflict.
    let digest = "A".repeat(43) + "=";
    let changed = json!({"licence": "licence:d", "issuer": "bureau:hefei", "digest": digest,
        "valid": {"from_ms": 1_709_222_400_000_u64, "to_ms": 32_472_201_600_000_u64}});
    submit(&ledger, "hefei", ("licence_changed", changed), now_ms());
    expect(&ended(&mut command(&ledger, mapping(), "again.csv")), [0, 1, 6, 0, 0]);
    // Many registries cut the validity of a licence that they revoke.
    assert_eq!(expect(&import(&[row("d", "2025-01-01,吊销,,,")], &[]), [1, 0, 0, 0, 0]), 1);

    let taken = json!({"licence": "licence:t", "issuer": "org:shared", "type": "trade", "holder_tag": digest,
        "digest": digest, "valid": {"from_ms": 1}});
    submit(&ledger, "bozhou", ("licence_issued", taken), now_ms());
    let shared = mapping().replace("bureau:hefei", "org:shared");
    let ended = run(&ledger, &shared, &[row("t", REVOKED), row("t", REVOKED), row("a", VALID)], &[]);
    assert_eq!(expect(&ended, [1, 0, 2, 0, 0]), 1);
    expect_line(&ended, 2, "from another bureau");

    let contexts = fs::read_to_string(ledger.config()).unwrap();
    let without_key = contexts.replace("state/hefei\"", "state/new\"\nimport_key = \"new.key\"");
    fs::write(ledger.config(), without_key).unwrap();
    assert!(import(&rows, &[]).expect_code(2).stderr.contains("copy the key that imported them"));
}

#[test]
fn an_unclear_row_or_mapping_is_rejected_with_a_remedy() {
    let ledger = start("1");
    let bad = [
        (row("1.23E+17", VALID), "as spreadsheets do"),
        (row("1.23456789012345E+14", VALID), "as spreadsheets do"),
        (row("NULL", VALID), "a placeholder"),
        (row("\"a\tb\"", VALID), "a control character"),
        (row("11010519491231002X", REVOKED), "map `licence` from another ID"),
        (row("a", "长期,,,,"), "`status`: missing"),
        (row("a", "长期,注销,,,"), "an unknown status"),
        (row("a", "长期,过期,,,"), "has expired"),
        (row("a", ",有效,,,"), "`expires`: missing"),
        (row("a", "永久,有效,,,"), "no_end"),
        (row("a", "2030-12-31 00:00:00,有效,,,"), "precision"),
        (row("a", "2020-12-31,有效,,,"), "is not after"),
        (row("a", "长期,暂扣,2025-01-01,,"), "`status_to`: missing"),
        (row("a", "长期,吊销,2999-01-01,,"), "from now"),
        (row("a", VALID).replace(HOLDER, ""), "`holder`: missing"),
        (row("a", VALID).replace("2024", "2020"), "no tag key for 2020"),
    ];
    let rows = bad.clone().map(|(row, _)| row);
    let ended = run(&ledger, mapping(), &rows, &[]);
    expect(&ended, [0, 0, 0, 0, 16]);
    bad.iter().zip(2..).for_each(|((_, text), line)| expect_line(&ended, line, text));
    for (from, to, text) in [
        ("\"expires\",", "\"expiry\", optional = true,", "no column `expiry`"),
        ("\nstatus =", "\n# status =", "`status` is missing"),
        ("historic = true", "refused = \"licence:unknown\"", "does not apply to licences"),
    ] {
        let stderr = run(&ledger, &mapping().replace(from, to), &rows, &[]).expect_code(2).stderr;
        assert!(stderr.contains(text), "{stderr}");
    }
}

#[test]
fn a_killed_import_leaves_no_revoked_licence_valid_and_is_resumed() {
    let ledger = start("1");
    let holders = format!("{HOLDER}^{}", resident(1));
    let licence = |number| row(&format!("n{number}"), REVOKED).replace(HOLDER, &holders);
    let rows: Vec<String> = (0..1_000).map(licence).collect();

    // The messages about these conflicts fill the pipe, so the import stops before the last licences.
    let conflicts = row("many", VALID).repeat(13_000);
    let text = [HEADER, &rows[..900].concat(), &conflicts, &rows[900..].concat()].concat();
    fs::write(ledger.dir.join("first.csv"), text).unwrap();
    let mut import = command(&ledger, mapping(), "first.csv").stderr(Stdio::piped()).spawn().unwrap();
    let mut messages = BufReader::new(import.stderr.take().unwrap()).lines();
    assert!(messages.any(|message| message.unwrap().contains("conflict")));
    import.kill().unwrap();
    import.wait().unwrap();

    assert_eq!(["n899", "n900"].map(|number| status(&ledger, number, now_ms())), ["revoked", "unknown"]);
    assert_eq!(expect(&run(&ledger, mapping(), &rows, &[]), [100, 900, 0, 0, 0]), 300);
}

#[test]
fn an_unchanged_registry_is_not_listed_again_unless_its_table_is_unusable() {
    let ledger = start("1");
    let table = ledger.dir.join("state/hefei/licences.cache");
    let rows: Vec<String> = (0..1_100).map(|number| row(&format!("n{number}"), REVOKED)).collect();
    let import = |rows: &[String], expected| {
        pages_listed(&ledger, || _ = expect(&run(&ledger, mapping(), rows, &[]), expected))
    };

    let first_load = import(&rows[..1_090], [1_090, 0, 0, 0, 0]);
    let next_run = import(&rows[..10], [0, 10, 0, 0, 0]);
    assert!(first_load < next_run, "only the next run reads the new records: {first_load}, {next_run}");
    assert_eq!(import(&rows[..10], [0, 10, 0, 0, 0]), 2, "the last leaves of the ledger and of the table");

    let older = fs::read(&table).unwrap();
    assert!(!older.windows(8).any(|bytes| bytes == b"licence:"));
    import(&rows[1_090..], [10, 0, 0, 0, 0]);
    import(&rows[1_090..], [0, 10, 0, 0, 0]);
    fs::write(&table, &older).unwrap();
    assert_eq!(import(&rows[1_080..], [0, 20, 0, 0, 0]), 3, "an older table is continued");

    let mut damaged = older.clone();
    damaged[8_192..12_288].fill(0);
    for unusable in [&damaged[..], &older[..8_192], &[]] {
        fs::write(&table, unusable).unwrap();
        assert_eq!(import(&rows[1_080..], [0, 20, 0, 0, 0]), 4);
    }
}

#[test]
fn a_table_of_another_ledger_or_from_a_certificate_with_fewer_rights_is_rebuilt() {
    let ledger = start("1");
    let table = |ledger: &Ledger| ledger.dir.join("state/hefei/licences.cache");
    let rows = [row("kept", VALID)];
    expect(&run(&ledger, mapping(), &rows, &[]), [1, 0, 0, 0, 0]);
    expect(&run(&ledger, mapping(), &rows, &[]), [0, 1, 0, 0, 0]);

    // A reporter, who may not read licences, fills the table under the same import key.
    let contexts = fs::read_to_string(ledger.config()).unwrap();
    let as_reporter = contexts.replace("/client.", "/reporter.");
    assert_ne!(as_reporter, contexts);
    fs::remove_file(table(&ledger)).unwrap();
    fs::write(ledger.config(), as_reporter).unwrap();
    run(&ledger, mapping(), &rows, &[]).expect_code(6);
    assert!(table(&ledger).exists());

    fs::write(ledger.config(), contexts).unwrap();
    expect(&run(&ledger, mapping(), &rows, &[]), [0, 1, 0, 0, 0]);

    let other = start("1");
    expect(&run(&other, mapping(), &[row("other", VALID)], &[]), [1, 0, 0, 0, 0]);
    fs::copy(table(&ledger), table(&other)).unwrap();
    expect(&run(&other, mapping(), &rows, &[]), [1, 0, 0, 0, 0]);
}
