//! Rows of recorded grants and licences that are struck out or hidden, and forms that no fixture has.

use super::formats::LICENCES;
use super::workbooks::{styled_workbook, text};
use super::{Clerk, GRANTS, assert_has, mapped};
use crate::muniment::Ended;

const STRUCK: &str = "has struck-out text";
/// The style of `styled_workbook` that strikes out.
const STRUCK_STYLE: &str = r#"s="3""#;

/// A sheet's rows. A cell that begins with `~` is struck out, and a line that begins with `!` is hidden.
fn rows(lines: &str) -> String {
    let mut rows = String::new();

    for (number, line) in (1..).zip(lines.trim_start_matches('\u{feff}').lines()) {
        let cells = ('A'..='Z').zip(line.trim_start_matches('!').split(',')).map(|(column, cell)| {
            let plain = text(&format!("{column}{number}"), cell.trim_start_matches('~'));
            if cell.starts_with('~') { plain.replace("<c ", &format!("<c {STRUCK_STYLE} ")) } else { plain }
        });
        let is_hidden = line.starts_with('!');
        rows.extend([format!(
            r#"<row r="{number}" hidden="{is_hidden}">{}</row>"#,
            String::from_iter(cells)
        )]);
    }
    format!("<sheetData>{rows}</sheetData>")
}

fn import(clerk: &Clerk, sheet: &str, options: &str) -> Ended {
    clerk.write("book.xlsx", styled_workbook("", &[sheet], &[]));
    clerk.run(&format!("record import book.xlsx {options}"))
}

fn struck_out(line: &str) -> String {
    format!("~{}", line.replace(',', ",~"))
}

#[test]
fn a_struck_out_grant_is_rejected_until_its_state_is_revoked() {
    let clerk = Clerk::new();
    clerk.ok("authorisation grant --to bozhou --data-set births --purpose care");
    let before = clerk.grants();
    let (header, row) = before.trim_end().split_once('\n').unwrap();
    let import = |row: &str| import(&clerk, &rows(&format!("{header}\n{row}")), "--yes");

    for row in [struck_out(row), row.replace("care", "~care"), row.replace("in force", "~revoked")] {
        assert_has(&import(&row).expect_code(2).stderr, STRUCK);
    }
    assert_eq!(clerk.grants(), before);

    import(&struck_out(&row.replace("in force", "revoked"))).expect_code(0);
    assert_has(&clerk.grants(), ",revoked,");

    let partly = row.replace("in force", "revoked").replace("bureau:", "~bureau:");
    assert_has(&import(&partly).expect_code(0).stdout, "Plan: no change");
}

#[test]
fn a_hidden_row_can_only_stop_its_grant() {
    let clerk = Clerk::new();
    clerk.ok("authorisation grant --to bozhou --data-set births --purpose care --quota 100");
    let listed = clerk.grants();
    let (header, row) = listed.trim_end().split_once('\n').unwrap();
    let import = |row: &str| import(&clerk, &rows(&format!("{header}\n!{row}")), "--yes");

    assert_has(&import(row).expect_code(0).stdout, "Plan: no change");

    let stopped = import(&row.replace(",100,", ",900,").replace("in force", "suspended")).expect_code(2);
    assert_has(&stopped.stdout, "note: line 2 is hidden or filtered out");
    assert_has(&stopped.stderr, "conflict: line 2 is hidden");

    let grants = clerk.grants();
    assert_has(&grants, ",suspended,");
    assert_has(&grants, ",care,100,");
}

#[test]
fn rarer_ways_to_strike_hide_or_compute_grant_nothing() {
    let clerk = Clerk::new();
    let before = clerk.grants();
    let sheet = rows(&format!("{GRANTS}\n,,,bozhou,births,,,,care,7"));
    let with_columns = |column: &str| format!(r#"<cols><col min="9" max="10" {column}/></cols>{sheet}"#);
    let with_row = |row: &str| sheet.replace(r#"r="2" hidden="false""#, &format!(r#"r="2" {row}"#));

    let extended = "<extLst><conditionalFormatting><cfRule><dxf><font><strike/></font></dxf></cfRule>\
        <sqref>I2</sqref></conditionalFormatting></extLst>";
    let array = r#"<c r="J1" t="str"><f t="array" ref="J1:J2">X1:X2</f><v>quota</v></c>"#;
    let array = sheet.replace(&text("J1", "quota"), array) + r#"<sheetCalcPr fullCalcOnLoad="1"/>"#;

    for (sheet, expected) in [
        (with_row(&format!(r#"{STRUCK_STYLE} customFormat="1""#)), STRUCK),
        (with_columns(r#"style="3""#), STRUCK),
        (sheet.replace("<t>care</t>", "<r><rPr><strike/></rPr><t>&#26085;</t></r><r><t>x</t></r>"), STRUCK),
        (format!("{sheet}{extended}"), "may be struck out"),
        (with_row(r#"ht="0.5" customHeight="1""#), "is hidden"),
        (with_columns(r#"width="0""#), "the hidden column `purposes`"),
        (array, "cell J2 has a formula without a computed result"),
    ] {
        assert_has(&import(&clerk, &sheet, "--yes").expect_code(2).stderr, expected);
    }
    assert_eq!(clerk.grants(), before);

    let blank =
        "<r><t>care</t></r><r><rPr><strike/></rPr><t> </t></r><r><rPr><strike val=\"0\"/></rPr><t>s</t></r>";
    import(&clerk, &sheet.replace("<t>care</t>", blank), "--yes").expect_code(0);
    assert_has(&clerk.grants(), ",cares,7,");
}

#[test]
fn a_mapped_row_that_is_struck_out_counts_only_as_revoked() {
    let clerk = Clerk::new();
    clerk.write("grants.toml", format!("{}status = {{ field = \"status\" }}\n", mapped::GRANTS));
    clerk.write("licences.toml", LICENCES);
    clerk.ok("tag keys tag-keys --from 2025");

    for (options, header, row) in [
        ("grants.toml --yes", "purposes,from,until,status", "care,2026-01-01,,valid"),
        (
            "licences.toml --tag-keys tag-keys",
            "holder,number,issued,expires,status,why",
            "990100198001010018,F-1,2026-01-01,2098-12-31,valid,",
        ),
    ] {
        let import =
            |row: &str| import(&clerk, &rows(&format!("{header}\n{row}")), &format!("--mapping {options}"));

        assert_has(&import(&struck_out(row)).expect_code(2).stderr, STRUCK);
        import(row).expect_code(0);

        assert_has(&import(&row.replace("valid", "~revoked")).expect_code(2).stderr, STRUCK);
        import(&struck_out(&row.replace("valid", "revoked"))).expect_code(0);
    }

    assert_has(&clerk.grants(), ",revoked,");
    assert_has(&clerk.run("licence check permit-serial:F-1 --issuer bureau:hefei").stdout, "revoked");

    let hidden =
        rows("holder,number,issued,expires,status,why\n!990100198001010018,F-2,2026-01-01,2098-12-31,valid,");
    let imported = import(&clerk, &hidden, "--mapping licences.toml --tag-keys tag-keys").expect_code(0);
    assert_has(&imported.stderr, "hidden rows and columns count too, first on line 2");
}
