//! Exports with a row whose issuer or number is unreadable.

use super::terms::{CANCELLED, export, held, renewed, status_now};
use super::{
    HOLDER, REVOKED, SUSPENDED, VALID, expect, expect_line, mapping, report_use, resident, row, run, start,
    status, uses_of,
};
use crate::ledger::{json, now_ms};

const CAUSE: &str = "no readable issuer or number";

/// Missing, a placeholder, rounded, split into two columns, and refused by the ledger.
fn unreadable_numbers() -> Vec<String> {
    ["", "NULL", "1.23E+17", "1,234", &"n".repeat(2_000)].map(str::to_owned).into()
}

#[test]
fn a_joint_holder_whose_row_has_no_number_keeps_the_licence() {
    let ledger = start("1");
    let partner = resident(1);
    let term = |number: &str| [row("a", VALID), held(number, &partner, VALID)];
    let renewal = |number: &str| term(number).map(|row| renewed(&row));
    expect(&export(&ledger, &term("a"), &[]), [2, 0, 0, 0, 0]);

    for rows in unreadable_numbers().iter().flat_map(|number| [term(number), renewal(number)]) {
        let imported = export(&ledger, &rows, &[]);
        assert_eq!(expect(&imported, [0, 0, 1, 0, 1]), 0);
        expect_line(&imported, 2, CAUSE);
    }
    let used = report_use(&ledger, "a", now_ms());
    assert_eq!(uses_of(&ledger, &partner), [used]);

    assert_eq!(expect(&export(&ledger, &renewal("a"), &[]), [2, 0, 0, 0, 0]), 2);
}

#[test]
fn a_cancelled_term_revokes_nothing_while_a_row_without_a_number_may_renew_it() {
    let ledger = start("1");
    expect(&export(&ledger, &[row("sold", VALID), row("real", VALID)], &[]), [2, 0, 0, 0, 0]);

    let numbers = ["sold", "real", "new"];
    let import = |number: &str| {
        let cancelled = numbers.map(|number| row(number, CANCELLED)).concat();
        export(&ledger, &[cancelled, renewed(&held(number, &resident(1), VALID))], &[])
    };
    for (earlier, number) in unreadable_numbers().iter().enumerate() {
        let imported = import(number);
        assert_eq!(expect(&imported, [0, 0, 3, 0, 1]), if earlier == 0 { 2 } else { 0 });
        expect_line(&imported, 2, CAUSE);
    }
    assert_eq!(numbers.map(|number| status_now(&ledger, number)), ["suspended", "suspended", "unknown"]);

    expect(&import("sold"), [3, 0, 0, 0, 0]);
    assert_eq!(numbers.map(|number| status_now(&ledger, number)), ["valid", "revoked", "revoked"]);
}

#[test]
fn the_readable_fields_of_a_bad_row_rule_licences_out() {
    let ledger = start("1");
    let mapping = mapping().replace("{ constant = \"bureau:hefei\" }", "{ field = 'document' }");
    let issued_by = |issuer: &str, row: &str| row.replace("scan-1", issuer);
    let buyers = |number: &str| renewed(&held(number, &resident(1), VALID));
    let refused = "n".repeat(2_000);

    let cases = [
        ("earlier-start", buyers("").replace("2026-01-01", "2023-06-01"), "revoked"),
        ("other-issuer", issued_by("org:other", &buyers(&refused)), "revoked"),
        ("other-number", issued_by(&refused, &buyers("unrelated")), "revoked"),
        ("other-type", buyers("").replace("trade", "food"), "revoked"),
        ("same-number", issued_by(&refused, &buyers("same-number")), "suspended"),
        ("same-holder", renewed(&row("", VALID)).replace("trade", "food"), "suspended"),
        ("no-start", buyers("").replace("2026-01-01", ""), "suspended"),
    ];
    for (number, bad_row, expected) in cases {
        let import = |rows: &str| run(&ledger, &mapping, &[issued_by("bureau:hefei", rows)], &[]);
        expect(&import(&row(number, VALID)), [1, 0, 0, 0, 0]);

        let imported = import(&(row(number, REVOKED) + &bad_row)).expect_code(2);
        assert_eq!(status_now(&ledger, number), expected, "{number}: {}", imported.stderr);
    }
}

#[test]
fn a_damaged_export_suspends_the_licences_that_it_would_end() {
    let ledger = start("1");
    let import = |rows: &[String]| run(&ledger, mapping(), rows, &[]);

    let cases = [
        ("comma", REVOKED, row("other", VALID).replace("trade", "trade, retail"), "revoked"),
        ("sibling", REVOKED, held("sibling", &resident(1), "长期,有校,,,"), "revoked"),
        ("paused", SUSPENDED, held("paused", &resident(1), "长期,有校,,,"), "suspended"),
        ("cut", REVOKED, "other,tra".to_owned(), "revoked"),
    ];
    for (number, end, damage, decided) in cases {
        import(&[row(number, VALID), row("bystander", VALID)]).expect_code(0);

        let damaged = [row(number, end), row("bystander", VALID), damage];
        let said = import(&damaged).expect_code(2).stderr;
        assert_eq!([number, "bystander"].map(|number| status_now(&ledger, number)), ["suspended", "valid"]);
        assert!(said.contains("line 2: warning: this licence is suspended"), "{said}");
        assert_eq!(json(&import(&damaged))["records"], 0, "{number}");

        import(&damaged[..2]).expect_code(0);
        assert_eq!(status_now(&ledger, number), decided);
        assert_eq!(expect(&import(&damaged[..2]), [0, 2, 0, 0, 0]), 0, "{number}");
    }
}

#[test]
fn a_bad_row_that_ends_its_licence_suspends_it() {
    let ledger = start("1");
    let import = |row: &str| run(&ledger, mapping(), &[row.to_owned()], &[]);

    let cases = [
        ("no-holder", HOLDER, "", "suspended"),
        ("no-start", "2024-03-01", "soon", "suspended"),
        ("no-day", "2025-01-01", "last spring", "suspended"),
        ("comma-before", "trade", "trade, retail", "suspended"),
        ("comma-after", "fraud", "fraud, twice", "suspended"),
        ("open-quote", "fraud", "\"fraud", "suspended"),
        ("cut-off", "01-01,,fraud\n", "", "suspended"),
        ("earlier-term", "2024-03-01,长期", "2023-03-01,soon", "valid"),
    ];
    for (number, intact, damaged, expected) in cases {
        import(&row(number, VALID)).expect_code(0);

        let revoking = row(number, REVOKED);
        let said = import(&revoking.replace(intact, damaged)).expect_code(2).stderr;
        assert_eq!(status_now(&ledger, number), expected, "{number}: {said}");
        assert_eq!(said.contains("line 2: warning: this licence is suspended"), expected == "suspended");

        import(&revoking).expect_code(0);
        assert_eq!(status_now(&ledger, number), "revoked", "{number}");
    }

    import(&row("paused", VALID)).expect_code(0);
    import(&row("paused", &SUSPENDED.replace("2999-01-01", "later"))).expect_code(2);
    assert_eq!(status_now(&ledger, "paused"), "suspended");
}

#[test]
fn a_bad_row_in_a_separate_list_suspends_its_licence_until_that_list_is_intact() {
    let ledger = start("1");
    let head = mapping().split("type =").next().unwrap().replacen("licence-registry", "ends", 1);
    let periods = mapping().split(['[', ']']).find(|table| table.contains("period.from")).unwrap();
    let suspensions = head.replace("licence_issued", "licence_suspended") + periods;
    let revocations = head.replace("licence_issued", "licence_revoked")
        + "effective = { field = 'status_from', offset = '+08:00' }";
    let over = SUSPENDED.replace("2999-01-01", "2025-02-01");

    let cases = [
        ("no-day", &revocations, REVOKED, "2025-01-01", "last spring", "revoked"),
        ("comma", &revocations, REVOKED, "fraud", "fraud, twice", "revoked"),
        ("no-start", &suspensions, SUSPENDED, "2025-01-01", "last spring", "suspended"),
        ("no-end", &suspensions, &over, "2025-02-01", "for a month", "valid"),
    ];
    for (number, list, end, intact, damaged, decided) in cases {
        let valid = [row(number, VALID)];
        let import_registry = || run(&ledger, mapping(), &valid, &[&format!("--exported={}", now_ms())]);
        import_registry().expect_code(0);

        let ending = row(number, end);
        let bad = [ending.replace(intact, damaged)];
        let said = run(&ledger, list, &bad, &[]).expect_code(2).stderr;
        assert_eq!(status_now(&ledger, number), "suspended", "{number}: {said}");
        assert!(said.contains("line 2: warning: this licence is suspended"), "{said}");
        assert_eq!(json(&run(&ledger, list, &bad, &[]))["records"], 0, "{number}");

        import_registry().expect_code(0);
        assert_eq!(
            status_now(&ledger, number),
            "suspended",
            "{number}: the registry does not know of the list"
        );

        run(&ledger, list, &[ending], &[]).expect_code(0);
        assert_eq!(status_now(&ledger, number), decided, "{number}");
    }
}

#[test]
fn a_revocation_that_the_ledger_refuses_does_not_lift_the_precaution() {
    let ledger = start("1");
    run(&ledger, mapping(), &[row("a", VALID)], &[]).expect_code(0);

    let head = mapping().split("type =").next().unwrap().replace("licence_issued", "licence_revoked");
    let day = "{ field = 'status_from', offset = '+08:00', unlikely = true }";
    let is_time = |line: &str| line.starts_with("occurred_at");
    let lines = head
        .lines()
        .map(|line| if is_time(line) { format!("occurred_at = {day}\n") } else { format!("{line}\n") });
    let list = format!("{}effective = {day}", lines.collect::<String>());

    for (from, complaint) in [("last spring", "status_from"), ("2090-01-01", "in the future")] {
        let said =
            run(&ledger, &list, &[row("a", &REVOKED.replace("2025-01-01", from))], &[]).expect_code(2).stderr;
        assert!(said.contains(complaint), "{said}");
        assert_eq!(status_now(&ledger, "a"), "suspended", "{said}");
    }
}

#[test]
fn only_an_intact_export_that_is_no_older_lifts_that_suspension() {
    let ledger = start("1");
    let valid = [row("renewed", VALID), row("mistaken", VALID)];
    let stray = row("other", VALID).replace("trade", "trade, retail");
    let statuses = || ["renewed", "mistaken"].map(|number| status_now(&ledger, number));
    run(&ledger, mapping(), &valid, &[]).expect_code(0);

    let exported = format!("--exported={}", now_ms());
    let import = |rows: &[String]| run(&ledger, mapping(), rows, &[&exported]);
    import(&[row("renewed", REVOKED), row("mistaken", REVOKED), stray.clone()]).expect_code(2);
    assert_eq!(statuses(), ["suspended"; 2]);
    let suspended_ms = now_ms();

    run(&ledger, mapping(), &valid, &[]).expect_code(2);
    import(&[valid.concat(), stray]).expect_code(2);
    assert_eq!(statuses(), ["suspended"; 2]);

    let corrected = [row("renewed", REVOKED), renewed(&row("renewed", VALID)), row("mistaken", VALID)];
    import(&corrected).expect_code(0);
    assert_eq!(statuses(), ["valid"; 2]);
    assert_eq!(status(&ledger, "mistaken", suspended_ms), "valid", "uses in the meantime are cleared");
    assert_eq!(expect(&import(&corrected), [0, 2, 0, 0, 0]), 0);
}

#[test]
fn a_dry_run_that_finds_a_conflict_fails() {
    let ledger = start("1");
    export(&ledger, &[row("a", VALID), row("a", REVOKED)], &["--dry-run"]).expect_code(2);
}
