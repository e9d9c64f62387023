//! Cells of a workbook whose format shows something other than their value.

use super::workbooks::{styled_workbook, text};
use super::{Clerk, GRANTS, assert_has, mapped};
use crate::muniment::Ended;

/// The number by which a workbook stores 2098-12-01.
const DECEMBER: &str = "72655";
const PART_OF_DATE: &str = "shows only a part of its date";
const OTHER_VALUE: &str = "shows something other than its value";

const PLAN: &str = "--dry-run";
const MAPPED_PLAN: &str = "--mapping mapping.toml --dry-run";

pub(super) const LICENCES: &str = r#"name = "registry"
format = "csv"
kind = "licence_issued"
historic = true
[record]
occurred_at = { field = "issued", offset = "+08:00" }
actor.system = { constant = "system:registry" }
[body]
licence = { template = "permit-serial:{number}" }
issuer = { constant = "bureau:hefei" }
type = { constant = "trade" }
holder_tag = { template = "cn-id:{holder}" }
digest = { field = "number" }
valid.from = { field = "issued", offset = "+08:00" }
valid.to = { field = "expires", offset = "+08:00" }
status = { field = "status", values = { valid = "valid", revoked = "revoked" } }
[revoked]
reason = { field = "why" }
"#;

/// Imports a workbook with these lines. A cell in braces has `format`, and is a number if it looks like one.
fn import(clerk: &Clerk, lines: &str, format: &str, options: &str) -> Ended {
    let mut cells = String::new();

    for (row, line) in (1..).zip(lines.lines()) {
        for (column, cell) in ('A'..='Z').zip(line.split(',')).filter(|(_, cell)| !cell.is_empty()) {
            let place = format!("{column}{row}");
            let Some(value) = cell.strip_prefix('{').and_then(|rest| rest.strip_suffix('}')) else {
                cells += &text(&place, cell);
                continue;
            };

            let kind = match value {
                _ if value.parse::<f64>().is_ok() => "n",
                _ if value.contains(':') => "d",
                _ => "str",
            };
            cells.extend([format!(r#"<c r="{place}" s="2" t="{kind}"><v>{value}</v></c>"#)]);
        }
    }

    let sheet = format!("<sheetData><row>{cells}</row></sheetData>");
    clerk.write("book.xlsx", styled_workbook(format, &[&sheet], &[]));
    clerk.run(&format!("record import book.xlsx {options}"))
}

fn listed(end: &str, purposes: &str, quota: &str) -> String {
    format!("{GRANTS}\n,,,bozhou,births,,{end},,{purposes},{quota}")
}

#[track_caller]
fn assert_rejected(import: Ended, cell: &str, fault: &str) {
    assert_has(&import.expect_code(2).stderr, &format!("cell {cell} {fault}"));
}

#[test]
fn a_date_that_shows_only_in_part_is_rejected() {
    let clerk = Clerk::new();
    clerk.write("mapping.toml", mapped::GRANTS);
    let december = format!("{{{DECEMBER}}}");

    let built_in = ["17", "57", "27", "16", "58", "20"];
    let months = ["mmm-yy", "yyyy年m月", r#"yyyy"年"m"月";@"#, r#"[$-804]mmmm\ yyyy" day""#, "dddd mmm yyyy"];
    let others = ["yyyy", r#"yyyy"年""#, "m月d日", "d yyyy h:mm"];

    for format in built_in.into_iter().chain(months).chain(others) {
        let list = import(&clerk, &listed(&december, "care", ""), format, PLAN);
        assert_rejected(list, "G2", PART_OF_DATE);

        let sheet = format!("purposes,from,until\ncare,2026-01-01,{december}");
        assert_rejected(import(&clerk, &sheet, format, MAPPED_PLAN), "C2", PART_OF_DATE);
    }

    let start = import(&clerk, "purposes,from,until\ncare,{46023},", "17", MAPPED_PLAN);
    assert_rejected(start, "B2", PART_OF_DATE);

    let written_out = import(&clerk, &listed("{2098-12-01T00:00:00}", "care", ""), "mmm-yy", PLAN);
    assert_rejected(written_out, "G2", PART_OF_DATE);
}

#[test]
fn a_whole_date_is_read_as_it_shows() {
    let clerk = Clerk::new();
    let plan = |end: &str, format: &str| import(&clerk, &listed(end, "care", ""), format, PLAN);
    let december = format!("{{{DECEMBER}}}");

    let custom =
        [r#"yyyy"年"m"月"d"日";@"#, r"[$-F800]dddd\,\ mmmm\ dd\,\ yyyy", "DD.MM.YY", r"yyyy/m/d\ ddd"];
    for format in ["14", "15", "31"].into_iter().chain(custom) {
        assert_has(&plan(&december, format).expect_code(0).stdout, "until 2098-12-01\n");
    }
    for end in ["{2098-12-01T00:00:00}", "{2098-12-01T09:00:00}", "{72655.375}"] {
        assert_has(&plan(end, "14").expect_code(0).stdout, "until 2098-12-01\n");
    }

    for format in ["22", "yyyy/m/d h:mm AM/PM", "yyyy-mm-dd hh:mm:ss"] {
        assert_has(&plan("{72655.375}", format).expect_code(0).stdout, "2098-12-01 09:00");
        assert_has(&plan(&december, format).expect_code(2).stderr, "the whole day or none of it");
    }
}

#[test]
fn a_number_or_a_text_that_shows_as_another_is_rejected() {
    let clerk = Clerk::new();
    let plan = |purposes: &str, format: &str| import(&clerk, &listed("", purposes, ""), format, PLAN);

    for (value, format) in [
        ("{123}", "000000"),
        ("{5}", r#"0"万""#),
        ("{5000}", "#,##0,"),
        ("{5}", "9"),
        ("{1.1}", "0.00"),
        ("{1.5}", "0"),
        ("{1}", r#"[=1]"care";0"#),
        ("{1000}", "14"),
        ("{5}", ";;;"),
        ("{care}", ";;;"),
        ("{care}", r#""no "@"#),
    ] {
        assert_rejected(plan(value, format), "I2", OTHER_VALUE);
    }

    for format in ["General", "49", "3", "4", "41", "0_ ", r"0_);[Red]\(0\)", "00000"] {
        let planned = import(&clerk, &listed("", "{care}", "{12000}"), format, PLAN).expect_code(0).stdout;
        assert_eq!(planned.replace(',', "").matches("12000").count(), 1, "{format}: {planned}");
    }
}

#[test]
fn a_format_matters_only_in_a_cell_that_is_needed() {
    let clerk = Clerk::new();
    let december = format!("{{{DECEMBER}}}");

    clerk.write("mapping.toml", format!("{}reason = {{ field = \"why\" }}\n", mapped::GRANTS));
    let sheet = format!("{december}\npurposes,from,until,why,note\ncare,2026-01-01,,{december},{december}");
    import(&clerk, &sheet, "17", "--mapping mapping.toml --yes").expect_code(0);

    let revoking = clerk.grants().replace("in force", "revoked").replace(",open,", &format!(",{december},"));
    let revoking = revoking.replace(",no,,,", &format!(",no,,{december},"));
    let imported = import(&clerk, revoking.trim_start_matches('\u{feff}'), "17", "--yes").expect_code(0);

    assert!(!imported.stdout.contains("    reason"), "{}", imported.stdout);
    assert_has(&clerk.grants(), ",revoked,");
}

#[test]
fn a_registry_s_cells_must_show_their_values_too() {
    let clerk = Clerk::new();
    clerk.write("mapping.toml", LICENCES);
    clerk.ok("tag keys tag-keys --from 2025");
    let plan = |row: &str, format: &str| {
        let registry = format!("holder,number,issued,expires,status,why\n990100198001010018,{row}");
        import(&clerk, &registry, format, &format!("{MAPPED_PLAN} --tag-keys tag-keys"))
    };

    assert_rejected(plan("F-1,2026-01-01,{72655},valid", "57"), "D2", PART_OF_DATE);
    assert_rejected(plan("{123},2026-01-01,2098-12-31,valid", "000000"), "B2", OTHER_VALUE);

    plan("F-1,2026-01-01,{72655},valid", "14").expect_code(0);
    plan("F-1,2026-01-01,2098-12-31,revoked,{72655}", "57").expect_code(0);
}

#[test]
fn a_malformed_format_is_a_fault_of_its_cell() {
    let clerk = Clerk::new();

    for format in ["[".repeat(300), "0\"".to_owned(), "0\\".to_owned()] {
        assert_rejected(import(&clerk, &listed("", "care", "{5}"), &format, PLAN), "J2", OTHER_VALUE);
    }
}
