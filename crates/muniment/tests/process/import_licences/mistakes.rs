//! Registries that correct themselves, take terms back, or enter them late.

use std::fs;

use serde_json::{Value, json};

use super::terms::status_now;
use super::{expect, expect_line, mapping, report_use, resident, run, start, status, submit, uses_of};
use crate::ledger::{Ledger, json, now_ms};
use crate::muniment::Ended;

const APRIL_2024: u64 = 1_713_000_000_000;
const AUGUST_2024: u64 = 1_723_000_000_000;
const IN_2081: u64 = 3_520_000_000_000;
const IN_2093: u64 = 3_900_000_000_000;

/// A row of the licence `a`.
#[derive(Clone, Copy)]
struct Row {
    holder: usize,
    kind: &'static str,
    from: &'static str,
    to: &'static str,
    status: &'static str,
}

const FIRST: Row = Row { holder: 1, kind: "trade", from: "2024-03-01", to: "2090-12-31", status: "有效" };
const LATER: Row = Row { from: "2025-03-01", ..FIRST };
const FUTURE: Row = Row { from: "2080-01-01", to: "长期", ..FIRST };

impl Row {
    const fn sold(self) -> Self {
        Self { holder: 2, ..self }
    }

    const fn revoked(self) -> Self {
        Self { status: "吊销", ..self }
    }

    const fn suspended(self) -> Self {
        Self { status: "暂扣", ..self }
    }
}

/// As with `cn-permits`, a suspension starts with its term, and a revocation has no date.
fn import(ledger: &Ledger, rows: &[Row], exported: u64) -> Ended {
    let mapping = mapping()
        .replace("valid.from = { field = \"issued\"", "valid.from = { unlikely = true, field = 'status_from'")
        .replace("effective =", "# effective =");
    let line = |Row { holder, kind, from, to, status }: &Row| {
        format!("a,{kind},{},scan-1,2024-03-01,{to},{status},{from},2999-01-01,\n", resident(*holder))
    };

    let lines: Vec<_> = rows.iter().map(line).collect();
    run(ledger, &mapping, &lines, &["--exported", &exported.to_string()])
}

/// Imports an export without conflicts. The same rows then need no further record.
#[track_caller]
fn night(ledger: &Ledger, rows: &[Row]) -> Ended {
    let imported = import(ledger, rows, now_ms()).expect_code(0);
    assert_eq!(json(&import(ledger, rows, now_ms()).expect_code(0))["records"], 0);
    imported
}

#[track_caller]
fn expect_conflict(ledger: &Ledger, rows: &[Row], text: &str) {
    let imported = import(ledger, rows, now_ms()).expect_code(2);
    assert!(imported.stderr.contains(text), "{}", imported.stderr);
    assert_eq!(json(&imported)["records"], 0);
}

#[test]
fn a_later_start_is_taken_back_and_the_licence_can_be_revoked() {
    let cases: [(&[Row], &[Row]); 4] = [
        (&[FIRST, LATER], &[]),
        (&[FIRST, Row { to: "长期", ..LATER }], &[]),
        (&[LATER.sold()], &[]),
        (&[FIRST, LATER.sold()], &[Row { to: "2085-12-31", ..FUTURE }]),
    ];

    for (mistakes, announced) in cases {
        let ledger = start("1");
        for row in mistakes.iter().chain([&FIRST]) {
            night(&ledger, &[&[*row], announced].concat());
        }

        let used = report_use(&ledger, "a", now_ms());
        assert_eq!(uses_of(&ledger, &resident(1)), [used]);
        assert_eq!(status(&ledger, "a", IN_2093), "expired");

        night(&ledger, &[FIRST.revoked()]);
        assert_eq!(status_now(&ledger, "a"), "revoked");
    }
}

#[test]
fn a_future_term_that_is_removed_or_revoked_leaves_the_current_one() {
    let ledger = start("1");
    for rows in [&[FIRST][..], &[FIRST, FUTURE.revoked()]] {
        night(&ledger, &[FIRST, FUTURE]);
        assert_eq!(status(&ledger, "a", IN_2093), "valid");

        night(&ledger, rows);
        assert_eq!([IN_2081, IN_2093].map(|at| status(&ledger, "a", at)), ["valid", "expired"]);
    }

    night(&ledger, &[FIRST.revoked(), FUTURE]);
    assert_eq!(status(&ledger, "a", IN_2081), "valid");
    night(&ledger, &[FIRST.revoked()]);
    assert_eq!(status(&ledger, "a", IN_2081), "revoked");
}

#[test]
fn a_future_term_that_is_listed_alone_can_be_postponed() {
    let postponed = Row { from: "2085-01-01", ..FUTURE };
    for row in [postponed, postponed.sold()] {
        let ledger = start("1");
        night(&ledger, &[FUTURE]);
        night(&ledger, &[row]);

        assert_eq!([IN_2081, IN_2093].map(|at| status(&ledger, "a", at)), ["not_yet_valid", "valid"]);
    }
}

#[test]
fn a_future_term_that_no_listed_row_can_drop_is_a_conflict() {
    let ledger = start("1");
    let second = Row { from: "2085-01-01", ..FUTURE };
    night(&ledger, &[FIRST, FUTURE, second]);

    expect_conflict(&ledger, &[second], "list the current term too");
    night(&ledger, &[FIRST, second]);
}

#[test]
fn a_future_term_from_another_system_is_dropped_by_an_issue_that_starts_now() {
    let ledger = start("1");
    let rows = [Row { to: "长期", ..FIRST }];
    night(&ledger, &rows);

    let keys = format!("--keys={}", ledger.dir.join("keys").display());
    let tag =
        ledger.run_with("hefei", &["tag", &keys], &format!("cn-id:{}", resident(1))).expect_code(0).stdout;
    let issue = |valid: Value| {
        let body = json!({"licence": "licence:a", "issuer": "bureau:hefei", "type": "trade",
            "holder_tag": tag.trim(), "digest": "A".repeat(43) + "=", "valid": valid});
        submit(&ledger, "hefei", ("licence_issued", body), now_ms());
    };

    issue(json!({"from_ms": IN_2081, "to_ms": IN_2081 + 1}));
    expect_conflict(&ledger, &rows, "another system recorded a future term");

    issue(json!({"from_ms": now_ms()}));
    night(&ledger, &rows);
    assert_eq!(status(&ledger, "a", IN_2093), "valid");
}

#[test]
fn a_cancelled_renewal_whose_start_has_passed_is_a_conflict() {
    let ledger = start("1");
    night(&ledger, &[FIRST]);
    expect_conflict(&ledger, &[FIRST, LATER.revoked()], "if it never took effect");

    night(&ledger, &[FIRST.revoked(), LATER.revoked()]);
    assert_eq!(status_now(&ledger, "a"), "revoked");
}

#[test]
fn a_future_term_from_another_system_is_a_conflict_until_it_is_ended() {
    let ledger = start("1");
    night(&ledger, &[FIRST.revoked()]);

    let digest = "A".repeat(43) + "=";
    let issue = json!({"licence": "licence:a", "issuer": "bureau:hefei", "type": "trade", "holder_tag": digest,
        "digest": digest, "valid": {"from_ms": IN_2081}});
    submit(&ledger, "hefei", ("licence_issued", issue), now_ms());
    assert_eq!(status(&ledger, "a", IN_2093), "valid");
    expect_conflict(&ledger, &[FIRST.revoked()], "another system recorded a future term");

    let revocation = json!({"licence": "licence:a", "issuer": "bureau:hefei"});
    submit(&ledger, "hefei", ("licence_revoked", revocation), now_ms());
    night(&ledger, &[FIRST.revoked()]);
    assert_eq!(status(&ledger, "a", IN_2093), "revoked");
}

/// The state of the finding about each use.
fn finding_states<const N: usize>(ledger: &Ledger, uses: [u64; N]) -> [Value; N] {
    let listed = json(&ledger.run("hefei", &["finding", "list", "-o", "json"]));
    uses.map(|leaf| {
        let finding = listed.as_array().unwrap().iter().find(|finding| finding["leaf"] == leaf);
        finding.map_or(Value::Null, |finding| finding["state"].clone())
    })
}

#[test]
fn a_past_term_that_comes_late_covers_only_its_own_time() {
    let ledger = start("1");
    let old = Row { to: "2024-05-31", ..FIRST.sold().revoked() };
    night(&ledger, &[LATER, FUTURE]);
    let [lawful, in_gap, today] = [APRIL_2024, AUGUST_2024, now_ms()].map(|at| report_use(&ledger, "a", at));
    assert_eq!(finding_states(&ledger, [lawful, in_gap]), ["open", "open"]);

    let imported = night(&ledger, &[old, Row { holder: 3, ..old }, LATER, FUTURE]);
    assert_eq!(expect(&imported, [2, 2, 0, 0, 0]), 2);
    assert!(!imported.stderr.contains("not wholly recorded"), "{}", imported.stderr);

    let statuses = [APRIL_2024, AUGUST_2024, now_ms(), IN_2093].map(|at| status(&ledger, "a", at));
    assert_eq!(statuses, ["valid", "expired", "valid", "valid"]);
    assert_eq!(finding_states(&ledger, [lawful, in_gap]), ["cleared", "open"]);
    assert_eq!([2, 3].map(|holder| uses_of(&ledger, &resident(holder))), [[lawful]; 2]);
    assert_eq!(uses_of(&ledger, &resident(1)), [in_gap, today]);
}

#[test]
fn a_past_term_can_be_extended_or_followed_late_but_keeps_its_holders() {
    for late in [FIRST, Row { from: "2024-06-01", ..FIRST }, Row { from: "2024-05-01", ..FIRST.sold() }] {
        let ledger = start("1");
        let old = Row { to: "2024-05-31", ..FIRST };
        assert!(!night(&ledger, &[old, LATER]).stderr.contains("not wholly recorded"));

        let imported = night(&ledger, &[old.sold(), LATER]);
        assert_eq!(expect(&imported, [0, 1, 0, 0, 0]), 0);
        expect_line(&imported, 2, "not wholly recorded");
        assert!(imported.stderr.contains("not wholly recorded: 1."), "{}", imported.stderr);

        assert_eq!(expect(&night(&ledger, &[late, LATER]), [1, 1, 0, 0, 0]), 1);
        assert_eq!(status(&ledger, "a", AUGUST_2024), "valid");
    }
}

#[test]
fn a_renewal_that_comes_with_its_end_excuses_no_use_since_the_export() {
    let expired = Row { to: "2024-05-31", ..FIRST };
    for (before, after) in [
        (FIRST.suspended(), FIRST.sold().suspended()),
        (FIRST.suspended(), FIRST.sold().revoked()),
        (expired, LATER.revoked()),
        (expired, FIRST.suspended()),
    ] {
        let ledger = start("1");
        night(&ledger, &[before]);

        // The second reporter's clock is ahead.
        let exported = now_ms();
        let uses = [exported, exported + 60_000].map(|at| report_use(&ledger, "a", at));
        import(&ledger, &[after], exported).expect_code(0);

        assert_eq!(finding_states(&ledger, uses), ["open", "open"]);
        assert_ne!(status(&ledger, "a", exported), "valid");
        assert_eq!(status(&ledger, "a", exported - 86_400_000), "valid");
    }
}

#[test]
fn a_restored_state_directory_lets_no_old_export_undo_a_newer_one() {
    let cases: [(&[Row], &[Row]); 3] = [
        (&[FIRST, FUTURE], &[FIRST.sold(), FUTURE.sold()]),
        (&[FIRST], &[FIRST, FUTURE]),
        (&[FIRST], &[LATER.sold()]),
    ];

    for (old, new) in cases {
        let ledger = start("1");
        let exported = now_ms();
        import(&ledger, old, exported).expect_code(0);

        let paths = fs::read_dir(ledger.dir.join("state/hefei")).unwrap().map(|entry| entry.unwrap().path());
        let backup: Vec<_> =
            paths.filter(|path| path.is_file()).map(|path| (fs::read(&path).unwrap(), path)).collect();
        night(&ledger, new);
        for (bytes, path) in backup {
            fs::write(path, bytes).unwrap();
        }

        for _ in 0..2 {
            assert_eq!(json(&import(&ledger, old, exported))["records"], 0);
        }
        assert_eq!(json(&night(&ledger, new))["records"], 0);
    }
}

#[test]
fn an_expired_licence_that_is_marked_invalid_can_be_extended() {
    let ledger = start("1");
    night(&ledger, &[Row { to: "2024-12-31", ..FIRST.revoked() }]);
    assert_eq!(status_now(&ledger, "a"), "expired");

    night(&ledger, &[FIRST]);
    assert_eq!(status_now(&ledger, "a"), "valid");
}

#[test]
fn a_new_term_follows_a_transfer_and_a_revocation() {
    let ledger = start("1");
    for row in [FIRST, FIRST.sold(), FIRST.sold().revoked()] {
        night(&ledger, &[row]);
    }
    let while_revoked = now_ms();
    expect_conflict(&ledger, &[FIRST.sold()], "as revoked");

    night(&ledger, &[FIRST.sold().revoked(), LATER.sold()]);
    assert_eq!([while_revoked, now_ms()].map(|at| status(&ledger, "a", at)), ["revoked", "valid"]);
}

#[test]
fn a_renewal_that_is_still_suspended_excuses_no_use() {
    for (renewal, announced) in [(LATER, &[][..]), (LATER.sold(), &[]), (LATER, &[FUTURE])] {
        let ledger = start("1");
        let rows = |row: Row| [&[row], announced].concat();
        night(&ledger, &rows(FIRST.suspended()));

        let exported = now_ms();
        assert_eq!(status(&ledger, "a", exported), "suspended");
        import(&ledger, &rows(renewal.suspended()), exported).expect_code(0);
        assert_eq!(json(&night(&ledger, &rows(renewal.suspended())))["records"], 0);
        assert_eq!(status_now(&ledger, "a"), "suspended");

        night(&ledger, &rows(renewal));
        assert_eq!([exported, now_ms()].map(|at| status(&ledger, "a", at)), ["suspended", "valid"]);
    }
}

#[test]
fn two_licences_with_one_number_are_a_conflict() {
    let ledger = start("1");
    let other = Row { kind: "food", to: "2025-12-31", ..LATER.sold() };
    expect_conflict(&ledger, &[FIRST, other], "differ in both holder and type");

    night(&ledger, &[FIRST.revoked(), other]);
}
