//! Numbers and remarks that must not decide whether a licence is recorded or revoked.

use std::fs;

use super::{HEADER, HOLDER, REVOKED, VALID, command, mapping_in_guide, row, start};
use crate::ledger::{Ledger, json};
use crate::muniment::{Ended, ended};

fn import(ledger: &Ledger, rows: &str) -> Ended {
    fs::write(ledger.dir.join("export.csv"), format!("{HEADER}{rows}")).unwrap();
    ended(&mut command(ledger, mapping_in_guide(), "export.csv"))
}

#[test]
fn a_number_that_a_spreadsheet_changed_is_no_new_licence() {
    let ledger = start("1");
    import(&ledger, &[row("000123", VALID), row("2026-3", VALID)].concat()).expect_code(0);

    let rows = [row("123", REVOKED), row("Mar-26", REVOKED), row("124", VALID), row("2026-4", VALID)];
    let imported = import(&ledger, &rows.concat()).expect_code(2);
    assert_eq!([&json(&imported)["conflicts"], &json(&imported)["records"]], [2, 2]);
    assert!(
        imported.stderr.contains("line 3: conflict: a recorded licence has this holder"),
        "{}",
        imported.stderr
    );
}

#[test]
fn the_guide_s_mapping_takes_every_serial_number_but_not_the_holder_s_own() {
    let ledger = start("1");
    let rows = String::from_iter((0..100).map(|serial| row(&format!("3401042024030101{serial:02}"), VALID)));
    assert_eq!(json(&import(&ledger, &rows).expect_code(0))["appended"], 100);

    assert_eq!(json(&import(&ledger, &row(HOLDER, VALID)).expect_code(2))["records"], 0);
}

#[test]
fn a_bad_reason_is_left_out_of_a_revocation() {
    let ledger = start("1");
    let reasons = [format!("ask {HOLDER}"), "长".repeat(500), "a\u{7}b".to_owned()];
    let revoked =
        |(number, reason): (usize, &String)| row(&format!("F-{number}"), &REVOKED.replace("fraud", reason));

    let imported =
        import(&ledger, &String::from_iter(reasons.iter().enumerate().map(revoked))).expect_code(0);
    assert_eq!(json(&imported)["records"], 6);
    assert!(imported.stderr.contains("were left out, first on line 2"), "{}", imported.stderr);
}
