//! Workbooks that Apache POI and LibreOffice wrote. `tests/support/workbooks/README.md` describes them.

use std::fs;
use std::path::Path;

use serde_json::Value;

use super::{Clerk, GRANTS, assert_has, mapped};
use crate::ledger::json;
use crate::muniment::Ended;

const WRITERS: [&str; 2] = ["poi", "libreoffice"];
const UNCOMPUTED: &str = "has a formula without a computed result";
const STRUCK: &str = "has struck-out text; set the row's state to `revoked`";

/// Imports a workbook as `book.xlsx`.
fn import(clerk: &Clerk, writer: &str, name: &str, options: &str) -> Ended {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/support/workbooks");
    clerk.write("book.xlsx", fs::read(folder.join(format!("{writer}/{name}.xlsx"))).unwrap());
    clerk.run(&format!("record import book.xlsx {options}"))
}

/// A clerk with a mapping that reads the columns of a list.
fn clerk_with_mapping() -> Clerk {
    let clerk = Clerk::new();
    let start = r#"valid.from = [
        { field = "from", offset = "+08:00", optional = true },
        { constant = "2026-01-01", offset = "+08:00" },
    ]"#;
    let mapping = mapped::GRANTS
        .replace("\"until\"", "\"to\"")
        .replace(r#"occurred_at = { field = "from","#, r#"occurred_at = { constant = "2026-01-01","#)
        .replace(r#"valid.from = { field = "from", offset = "+08:00" }"#, start);
    let further = [("items", "items"), ("quota_rows", "quota"), ("onward_allowed", "onward")]
        .map(|(field, column)| format!("{field} = {{ field = \"{column}\", optional = true }}\n"));

    clerk.write("mapping.toml", mapping + &further.concat());
    clerk
}

/// The options for each way to read a workbook.
const READINGS: [&str; 2] = ["", "--mapping mapping.toml"];

/// Expects exactly these faults, each on its line.
#[track_caller]
fn assert_faults(import: Ended, expected: &[(u32, String)]) {
    let stderr = import.expect_code(2).stderr;
    let faults = Vec::from_iter(stderr.lines().filter(|line| line.starts_with("book.xlsx: line ")));

    assert_eq!(faults.len(), expected.len(), "{stderr}");
    for (line, fault) in expected {
        let start = format!("book.xlsx: line {line}");
        assert!(
            faults.iter().any(|found| found.starts_with(&start) && found.contains(fault)),
            "{fault}\n{stderr}"
        );
    }
}

fn steps(planned: &Ended) -> Vec<Value> {
    json(planned)["plan"].as_array().unwrap().iter().map(|step| step["values"].clone()).collect()
}

#[test]
fn a_formula_that_nobody_computed_grants_nothing() {
    let clerk = clerk_with_mapping();
    let before = clerk.grants();

    for reading in READINGS {
        let import = |name| import(&clerk, "poi", name, &format!("{reading} --yes"));
        let uncomputed = |line| (line, UNCOMPUTED.to_owned());

        assert_faults(import("filled-for-workbook"), &[2, 3].map(uncomputed));
        assert_faults(import("filled-for-sheet"), &[2, 3].map(uncomputed));
        assert_faults(import("filled"), &[uncomputed(3)]);
    }
    assert_eq!(clerk.grants(), before);

    import(&clerk, "libreoffice", "filled", "--yes").expect_code(0);
    assert_has(&clerk.grants(), ",2026-01-01,2026-03-02,,aid,600,");
}

#[test]
fn struck_out_text_grants_nothing() {
    let clerk = clerk_with_mapping();
    let before = clerk.grants();
    let expected = [
        (2, format!("cell H2 {STRUCK}")),
        (3, format!("cell H3 {STRUCK}")),
        (4, STRUCK.to_owned()),
        (5, STRUCK.to_owned()),
        (6, format!("cell L6 {STRUCK}")),
        (7, "cell H7 may be struck out by a conditional format".to_owned()),
    ];

    for writer in WRITERS {
        for reading in READINGS {
            assert_faults(import(&clerk, writer, "struck", &format!("{reading} --yes")), &expected);
        }
    }
    assert_eq!(clerk.grants(), before);
}

#[test]
fn a_merged_or_scaled_limit_grants_nothing() {
    let clerk = clerk_with_mapping();
    let before = clerk.grants();
    let expected = [
        (3, "cell J3 shares a merged quota with the row above".to_owned()),
        (4, "cell I4 is merged with the cell to its left".to_owned()),
        (5, "cell J5 shows something other than its value".to_owned()),
    ];

    for writer in WRITERS {
        for reading in READINGS {
            assert_faults(import(&clerk, writer, "merged", &format!("{reading} --yes")), &expected);
        }
    }
    assert_eq!(clerk.grants(), before);
}

#[test]
fn what_is_hidden_grants_nothing() {
    let clerk = clerk_with_mapping();
    let expected = [
        (3, "conflict: line 3 is hidden or filtered out".to_owned()),
        (4, "conflict: line 4 has a value in the hidden column `onward`".to_owned()),
        (5, "conflict: line 5 is hidden or filtered out".to_owned()),
    ];

    for writer in WRITERS {
        for reading in READINGS {
            assert_faults(import(&clerk, writer, "hidden", &format!("{reading} --dry-run")), &expected);
        }
        let named = import(&clerk, writer, "hidden", "--sheet 草稿 --yes").expect_code(2);
        assert_has(&named.stderr, "no visible sheet \"草稿\"");
    }

    assert_faults(import(&clerk, "poi", "hidden", "--yes"), &expected);
    let grants = clerk.grants();
    assert_eq!(grants.lines().count(), 2, "{grants}");
    assert_has(&grants, ",shown,");
}

#[test]
fn an_ordinary_workbook_gives_the_clean_sheet_s_plan() {
    let clerk = clerk_with_mapping();
    let clean = format!(
        "{GRANTS}\n,,,bozhou,births,2026-01-01,2098-12-31,date,care,1250,,,,\n\
         ,,,bozhou,births,2026-01-01,2098-12-31,,aid,500,,,,\n"
    );

    for reading in READINGS {
        let options = format!("{reading} --dry-run -o json");
        let expected = steps(&clerk.import(&clean, &options).expect_code(0));
        assert_eq!(expected.len(), 2);

        for writer in WRITERS {
            let planned = import(&clerk, writer, "ordinary", &options).expect_code(0);
            assert_eq!(steps(&planned), expected, "{writer} {reading}");
            assert_has(&planned.stderr, "read only the sheet \"授权\"");
        }
    }
}

#[test]
fn a_catalogue_publishes_only_what_it_shows() {
    let clerk = Clerk::new();

    for writer in WRITERS {
        let import = |options: &str| import(&clerk, writer, "catalogue", &format!("{options} --yes"));

        assert_has(&import("").expect_code(2).stderr, "name the one to import with --sheet");
        assert_faults(import("--sheet 划掉"), &[(2, format!("cell G2 {STRUCK}"))]);

        let hidden = [(2, "line 3 is hidden".to_owned()), (5, "line 5 is hidden".to_owned())];
        assert_faults(import("--sheet 隐藏"), &hidden);
    }

    let entries = clerk.ok("catalogue list -o csv");
    assert_eq!(entries.lines().count(), 3, "{entries}");
    assert_has(&entries, "dataset:plots");
}
