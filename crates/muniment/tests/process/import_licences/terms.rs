//! Registries with several terms and holders for one number.

use std::fs;

use serde_json::json;

use super::{
    HEADER, HOLDER, REVOKED, SUSPENDED, VALID, command, expect, expect_line, mapping, report_use, resident,
    row, run, start, status, submit, uses_of,
};
use crate::ledger::{Ledger, json, now_ms};
use crate::muniment::{Ended, ended};

pub(super) const CANCELLED: &str = "2025-12-31,吊销,2025-06-01,,";
const JUNE_2024_MS: u64 = 1_717_200_000_000;

/// Imports an export of this moment.
pub(super) fn export(ledger: &Ledger, rows: &[String], more: &[&str]) -> Ended {
    run(ledger, mapping(), rows, &[&["--exported", &now_ms().to_string()], more].concat())
}

pub(super) fn held(number: &str, holder: &str, rest: &str) -> String {
    row(number, rest).replace(HOLDER, holder)
}

pub(super) fn renewed(row: &str) -> String {
    row.replace("2024-03-01", "2026-01-01")
}

pub(super) fn status_now(ledger: &Ledger, number: &str) -> String {
    status(ledger, number, now_ms())
}

#[test]
fn the_newest_term_counts_in_any_order() {
    let ledger = start("1");
    let buyer = resident(1);
    expect(&export(&ledger, &[row("known", CANCELLED)], &[]), [1, 0, 0, 0, 0]);

    let mut rows = [
        row("first", CANCELLED),
        renewed(&held("last", &buyer, VALID)),
        row("known", CANCELLED),
        renewed(&row("known", VALID)),
        renewed(&row("first", VALID)),
        row("last", CANCELLED),
    ];
    let first = export(&ledger, &rows, &[]);
    expect(&first, [3, 0, 0, 0, 0]);
    assert_eq!(json(&first)["superseded"], 3);

    assert_eq!(expect(&export(&ledger, &rows[..1], &[]), [0, 0, 1, 0, 0]), 0, "an old term alone");
    rows.reverse();
    assert_eq!(expect(&export(&ledger, &rows, &[]), [0, 3, 0, 0, 0]), 0);

    let revocations = mapping().split("type =").next().unwrap().replace("licence_issued", "licence_revoked");
    let revocations = revocations.replace("licence-registry", "revocations")
        + "effective = { field = 'status_from', offset = '+08:00' }";
    let listed = run(&ledger, &revocations, &[row("known", CANCELLED), row("first", CANCELLED)], &[]);
    assert_eq!(expect(&listed, [0, 0, 1, 0, 0]), 0, "a separate list that keeps old revocations");
    assert_eq!(["first", "last", "known"].map(|number| status_now(&ledger, number)), ["valid"; 3]);

    let late_report = report_use(&ledger, "last", JUNE_2024_MS);
    assert_eq!(status(&ledger, "last", JUNE_2024_MS), "valid");
    assert_eq!([HOLDER, &buyer].map(|holder| uses_of(&ledger, holder)), [vec![late_report], vec![]]);
}

#[test]
fn a_licence_changes_hands_type_and_end_and_can_still_be_revoked() {
    let ledger = start("1");
    let buyer = resident(1);
    let numbers = ["sold", "renamed", "limited"];
    let original = numbers.map(|number| row(number, VALID));
    expect(&export(&ledger, &original, &[]), [3, 0, 0, 0, 0]);
    let before_sale = now_ms().to_string();
    let sellers_use = report_use(&ledger, "sold", now_ms());

    let changed = |rest: &str| {
        let limited = row("limited", rest).replace("长期", "2090-12-31");
        [held("sold", &buyer, rest), row("renamed", rest).replace("trade", "food"), limited]
    };
    assert_eq!(expect(&export(&ledger, &changed(VALID), &[]), [3, 0, 0, 0, 0]), 3);

    let rotate = ["tag", "replace", "keys"];
    ended(ledger.command("hefei").args(rotate).current_dir(&ledger.dir)).expect_code(0);
    assert_eq!(
        expect(&export(&ledger, &changed(VALID), &[]), [0, 3, 0, 0, 0]),
        0,
        "a new key is no transfer"
    );

    // A machine without the state directory cannot refuse an older export, however often it gets it.
    fs::remove_dir_all(ledger.dir.join("state/hefei")).unwrap();
    for _ in 0..2 {
        let older = run(&ledger, mapping(), &original, &["--exported", &before_sale]);
        assert_eq!(expect(&older, [0, 0, 3, 0, 0]), 0);
    }

    let buyers_use = report_use(&ledger, "sold", now_ms());
    assert_eq!([HOLDER, &buyer].map(|holder| uses_of(&ledger, holder)), [[sellers_use], [buyers_use]]);

    assert_eq!(expect(&export(&ledger, &changed(REVOKED), &[]), [3, 0, 0, 0, 0]), 3);
    assert_eq!(numbers.map(|number| status_now(&ledger, number)), ["revoked"; 3]);
}

#[test]
fn a_cancelled_row_is_superseded_by_another_holders_row_with_the_same_start() {
    let ledger = start("1");
    expect(&export(&ledger, &[row("late", REVOKED), row("prompt", VALID)], &[]), [2, 0, 0, 0, 0]);

    let numbers = ["late", "prompt"];
    let rows = numbers.map(|number| row(number, REVOKED) + &held(number, &resident(1), VALID));
    assert_eq!(expect(&export(&ledger, &rows, &[]), [2, 0, 0, 0, 0]), 2);
    assert_eq!(expect(&export(&ledger, &rows, &[]), [0, 2, 0, 0, 0]), 0);
    assert_eq!(numbers.map(|number| status_now(&ledger, number)), ["valid"; 2]);
}

#[test]
fn a_backlog_of_exports_is_followed_in_order() {
    let ledger = start("1");
    let holders = [1, 2, 3].map(resident);
    for (holder, month) in holders.iter().zip([4, 5, 7]) {
        let exported = format!("--exported=2024-0{month}-01T01:00+08:00");
        expect(&run(&ledger, mapping(), &[held("a", holder, VALID)], &[&exported]), [1, 0, 0, 0, 0]);
    }

    let used = report_use(&ledger, "a", JUNE_2024_MS);
    assert_eq!(holders.map(|holder| uses_of(&ledger, &holder)), [vec![], vec![used], vec![]]);
}

#[test]
fn an_export_that_says_nothing_does_not_keep_out_the_last_intact_one() {
    let ledger = start("1");
    let on_day = |day: u32| format!("--exported=2026-01-{day:02}T01:00+08:00");
    expect(&run(&ledger, mapping(), &[row("a", VALID)], &[&on_day(1)]), [1, 0, 0, 0, 0]);

    let bad_row = format!("{HEADER}{}", row("a", "soon,有效,,,"));
    let cut = format!("{HEADER}{}b,tra", row("a", VALID));
    for (content, expected) in [
        ("", "has no rows, as a failed export leaves it"),
        ("\u{feff}\r\n", "has no rows"),
        (HEADER, "has no rows"),
        ("<html>Bad gateway</html>", "an HTML or XML document"),
        (bad_row.as_str(), "not a time"),
        (cut.as_str(), "no line ending"),
    ] {
        fs::write(ledger.dir.join("failed.csv"), content).unwrap();
        let stderr = ended(command(&ledger, mapping(), "failed.csv").arg(on_day(3))).expect_code(2).stderr;
        assert!(stderr.contains(expected), "{content}: {stderr}");
    }

    fs::write(ledger.dir.join("failed.csv"), "").unwrap();
    for other in ["failed.csv", "missing.csv"] {
        run(&ledger, mapping(), &[row("a", VALID)], &[other, &on_day(3)]).expect_code(2);
    }
    ended(command(&ledger, mapping(), "failed.csv").arg("--dry-run")).expect_code(2);

    expect(&run(&ledger, mapping(), &[row("a", REVOKED)], &[&on_day(2)]), [1, 0, 0, 0, 0]);
    assert_eq!(status_now(&ledger, "a"), "revoked");

    let older = run(&ledger, mapping(), &[row("a", VALID)], &[&on_day(1)]).expect_code(2);
    assert!(older.stderr.contains("import that or a newer one"), "{}", older.stderr);
}

#[test]
fn joint_holders_are_read_from_one_value_or_a_row_each() {
    let ledger = start("1");
    let [partner, newcomer] = [1, 2].map(resident);
    let both = format!("{HOLDER}^{partner}");
    let mut rows = vec![row("rows", VALID), held("joined", &both, VALID), held("rows", &partner, VALID)];
    assert_eq!(expect(&export(&ledger, &rows, &[]), [3, 0, 0, 0, 0]), 4);
    let mut uses = Vec::from(["rows", "joined"].map(|number| report_use(&ledger, number, now_ms())));

    rows.push(held("joined", &newcomer, VALID));
    expect(&export(&ledger, &rows, &[]), [2, 2, 0, 0, 0]);
    assert_eq!(expect(&export(&ledger, &rows, &[]), [0, 4, 0, 0, 0]), 0);
    uses.push(report_use(&ledger, "joined", now_ms()));

    assert_eq!(uses_of(&ledger, HOLDER), uses);
    assert_eq!(uses_of(&ledger, &partner), uses);
    assert_eq!(uses_of(&ledger, &newcomer), uses[2..]);

    let cut = export(&ledger, &[held("joined", &format!("{HOLDER}^"), VALID)], &[]);
    expect_line(&cut, 2, "none of them empty");
}

#[test]
fn bad_or_missing_rows_neither_revoke_a_licence_nor_remove_a_holder() {
    let ledger = start("1");
    let partner = resident(1);
    expect(&export(&ledger, &[row("joint", VALID), held("joint", &partner, VALID)], &[]), [2, 0, 0, 0, 0]);

    let mistyped = "长期,有校,,,";
    let rows = [
        row("joint", VALID),
        held("joint", &partner, mistyped),
        row("renewed", CANCELLED),
        renewed(&row("renewed", mistyped)),
    ];
    assert_eq!(expect(&export(&ledger, &rows, &["--rejects=again.csv"]), [0, 0, 2, 0, 2]), 0);

    let saved = fs::read_to_string(ledger.dir.join("again.csv")).unwrap().replace("有校", "有效");
    let retry = |text: &str| {
        fs::write(ledger.dir.join("again.csv"), text).unwrap();
        ended(command(&ledger, mapping(), "again.csv").arg(format!("--exported={}", now_ms())))
    };
    expect(&retry(&saved), [1, 2, 0, 0, 0]);
    assert_eq!(status_now(&ledger, "renewed"), "valid");
    assert_eq!(expect(&retry(&saved.replace(&rows[0], "")), [0, 1, 1, 0, 0]), 0);

    let cut_off = [row("other", CANCELLED), "other,tra".to_owned()];
    for incomplete in [export(&ledger, &cut_off, &[]), export(&ledger, &cut_off[..1], &["missing.csv"])] {
        assert!(incomplete.expect_code(2).stderr.contains("nothing was written"));
    }
    assert_eq!(status_now(&ledger, "other"), "unknown");

    let unclear = export(&ledger, &[row("a", VALID), row("a", REVOKED)], &[]);
    assert_eq!(expect(&unclear, [0, 0, 2, 0, 0]), 0);
    assert_eq!(expect(&export(&ledger, &vec![row("a", VALID); 1_001], &[]), [0, 0, 1_001, 0, 0]), 0);
}

#[test]
fn a_new_term_does_not_cancel_a_decision_from_after_the_export() {
    let ledger = start("1");
    let numbers = ["sold", "renewed"];
    expect(&export(&ledger, &numbers.map(|number| row(number, VALID)), &[]), [2, 0, 0, 0, 0]);

    let exported = now_ms();
    for number in numbers {
        let suspension = json!({"licence": format!("licence:{number}"), "issuer": "bureau:hefei", "period": {"from_ms": 1}});
        submit(&ledger, "hefei", ("licence_suspended", suspension), now_ms());
    }

    let rows = [held("sold", &resident(1), VALID), renewed(&row("renewed", VALID))];
    let imported = run(&ledger, mapping(), &rows, &["--exported", &exported.to_string()]);
    assert_eq!(expect(&imported, [0, 0, 2, 0, 0]), 0);
    assert_eq!(numbers.map(|number| status_now(&ledger, number)), ["suspended"; 2]);
}

#[test]
fn a_dry_run_counts_the_licences_that_would_be_revoked() {
    let ledger = start("1");
    let forecast = |rows: &[String], text: &str| {
        let said = export(&ledger, rows, &["--dry-run"]).expect_code(0).stderr;
        assert!(said.contains(text), "{said}");
    };

    let mut rows = [
        row("a", VALID),
        row("b", SUSPENDED),
        row("c", REVOKED),
        row("d", CANCELLED),
        renewed(&row("d", VALID)),
    ];
    forecast(&rows, "if the ledger has none of them yet, 1 licences would be revoked");
    expect(&run(&ledger, mapping(), &rows, &[]), [4, 0, 0, 0, 0]);
    forecast(&rows, "0 licences would be revoked");

    rows[0] = row("a", REVOKED);
    rows[1] = row("b", REVOKED);
    rows[4] = renewed(&held("d", &resident(1), VALID));
    forecast(&rows, "2 licences would be revoked, and 1 would change hands; 3 records");

    // Neither its records nor its time were kept.
    expect(&run(&ledger, mapping(), &rows[..2], &[]), [2, 0, 0, 0, 0]);
}

fn start_with_permit_office() -> Ledger {
    let ledger = start("1");
    ledger.run("hefei-admin", &["party", "add", "hefei", "uscc:11349999000000001Y"]).expect_code(0);
    ledger
}

#[test]
fn the_national_layout_of_permits_is_built_in() {
    let ledger = start_with_permit_office();
    let sample = include_str!("../../../../../tests/support/synthetic/cn-permits.csv");
    let import = |text: &str| {
        fs::write(ledger.dir.join("permits.csv"), text).unwrap();
        let words = format!(
            "record import permits.csv --mapping=cn-permits-1-valid --tag-keys=keys -o json --exported={}",
            now_ms()
        );
        ended(ledger.command("hefei").args(words.split(' ')).current_dir(&ledger.dir))
    };
    let status = |number: &str| {
        let words = format!("licence check permit-serial:{number} --issuer=uscc:11349999000000001Y -o json");
        json(&ended(ledger.command("hefei").args(words.split(' '))))["status"].clone()
    };

    expect(&import(sample), [5, 0, 0, 0, 0]);
    let wide_brackets = sample.replace('(', "（").replace(')', "）");
    assert_eq!(expect(&import(&wide_brackets), [0, 5, 0, 0, 0]), 0);
    assert_eq!(
        ["JY-17", "JY-18", "YS-19", "340104202612150101", "示许〔2024〕6号"].map(status),
        ["valid", "revoked", "suspended", "valid", "expired"]
    );

    for (text, expected) in [(sample.replace("暂扣", "有效").as_str(), "valid"), (sample, "suspended")] {
        assert_eq!(expect(&import(text), [1, 4, 0, 0, 0]), 1);
        assert_eq!(status("YS-19"), expected);
    }
}

#[test]
fn permits_with_status_codes_are_refused_until_the_coding_is_chosen() {
    let ledger = start_with_permit_office();
    let current = include_str!("../../../../../tests/support/synthetic/cn-permits.csv");
    let older = current.replace(",1,", ",0,").replace(",注销,", ",1,").replace(",暂扣,", ",2,");
    let run = |words: String| ended(ledger.command("hefei").args(words.split(' ')).current_dir(&ledger.dir));
    let import = |text: &str, mapping: &str| {
        fs::write(ledger.dir.join("permits.csv"), text).unwrap();
        run(format!("record import permits.csv --tag-keys=keys -o json --mapping={mapping}"))
    };
    let statuses = || {
        ["JY-17", "JY-18", "YS-19", "340104202612150101"].map(|number| {
            let words =
                format!("licence check permit-serial:{number} --issuer=uscc:11349999000000001Y -o json");
            json(&run(words))["status"].clone()
        })
    };

    for (text, mapping) in [
        (current, "cn-permits"),
        (current, "cn-permits --dry-run"),
        (&older, "cn-permits"),
        (&older, "cn-permits-1-valid"),
    ] {
        let refusal = import(text, mapping).expect_code(2).stderr;
        assert!(refusal.contains("permits.csv: line") && refusal.contains("cn-permits-0-valid"), "{refusal}");
    }
    assert_eq!(statuses(), ["unknown"; 4]);

    expect(&import(&older, "cn-permits-0-valid"), [5, 0, 0, 0, 0]);
    assert_eq!(statuses(), ["valid", "revoked", "valid", "valid"]);
}

/// As [`export`], but the column `status_from` has the start, which may be far ahead.
fn export_with_starts(ledger: &Ledger, rows: &[String]) -> Ended {
    let mapping = mapping().replace(
        "valid.from = { field = \"issued\"",
        "valid.from = { unlikely = true, field = \"status_from\"",
    );
    run(ledger, &mapping, rows, &["--exported", &now_ms().to_string()])
}

#[test]
fn the_current_term_changes_after_a_future_one_was_recorded() {
    let ledger = start("1");
    let buyer = resident(1);
    let numbers = ["sold", "extended", "cut"];
    let import = |holder: &str, [extended, cut]: [&str; 2]| {
        let until = |end: &str| format!("{end},有效,2024-03-01,,");
        let current = [
            held("sold", holder, &until("2090-12-31")),
            row("extended", &until(extended)),
            row("cut", &until(cut)),
        ];
        let renewals = numbers.map(|number| row(number, "长期,有效,2092-01-01,,"));
        export_with_starts(&ledger, &[current, renewals].concat())
    };
    expect(&import(HOLDER, ["2024-04-30", "2090-12-31"]), [6, 0, 0, 0, 0]);
    let sellers_use = report_use(&ledger, "sold", now_ms());

    let ends = ["2090-12-31", "2024-04-30"];
    assert_eq!(expect(&import(&buyer, ends), [6, 0, 0, 0, 0]), 6);
    assert_eq!(expect(&import(&buyer, ends), [0, 6, 0, 0, 0]), 0);

    let buyers_use = report_use(&ledger, "sold", now_ms());
    assert_eq!([HOLDER, &buyer].map(|holder| uses_of(&ledger, holder)), [[sellers_use], [buyers_use]]);
    assert_eq!(numbers.map(|number| status_now(&ledger, number)), ["valid", "valid", "expired"]);

    let in_2093 = 3_900_000_000_000;
    for at in [JUNE_2024_MS, in_2093] {
        assert_eq!(numbers.map(|number| status(&ledger, number, at)), ["valid"; 3]);
    }
}

#[test]
fn a_start_that_was_mistyped_far_ahead_blocks_no_term() {
    let ledger = start("1");
    let buyer = resident(1);

    for (holder, rest) in [
        (HOLDER, "2094-12-31,有效,2094-03-01,,"),
        (HOLDER, "2090-12-31,有效,2024-03-01,,"),
        (buyer.as_str(), "长期,有效,2095-03-01,,"),
        (buyer.as_str(), "长期,有效,2025-03-01,,"),
    ] {
        for new in [1, 0] {
            expect(&export_with_starts(&ledger, &[held("a", holder, rest)]), [new, 1 - new, 0, 0, 0]);
        }
    }

    let uses = [JUNE_2024_MS, now_ms()].map(|at| [report_use(&ledger, "a", at)]);
    assert_eq!([HOLDER, &buyer].map(|holder| uses_of(&ledger, holder)), uses);
}
