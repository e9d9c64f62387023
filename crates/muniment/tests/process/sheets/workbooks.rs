//! Workbooks, and lists that a spreadsheet has saved.

use std::fs;
use std::io::{Cursor, Write as _};
use std::process::Command;

use zip::ZipWriter;
use zip::write::SimpleFileOptions;

use super::{Clerk, assert_has, mapped};
use crate::muniment::{ended, print_note};

const RELATIONS: &str = "http://schemas.openxmlformats.org/officeDocument/2006/relationships";

/// A workbook with the content of these sheets. Style 1 is a date.
fn workbook(sheets: &[&str], further: &[(&str, &str)]) -> Vec<u8> {
    styled_workbook("", sheets, further)
}

/// As [`workbook`]. Style 2 has `format`, which is a format's code or the number of a built-in one. Style 3
/// strikes out.
pub(super) fn styled_workbook(format: &str, sheets: &[&str], further: &[(&str, &str)]) -> Vec<u8> {
    let id = format.parse().ok().filter(|id| *id > 0).unwrap_or(164_u32);
    let code = format.replace('"', "&quot;").replace('<', "&lt;");
    let formats = format!(r#"<numFmts><numFmt numFmtId="164" formatCode="{code}"/></numFmts>"#);
    let fonts = "<fonts><font/><font><strike/></font></fonts>";
    let styles = format!(
        r#"{fonts}<cellXfs><xf numFmtId="0"/><xf numFmtId="14"/><xf numFmtId="{id}"/><xf fontId="1"/></cellXfs>"#
    );

    let numbers = 1..=sheets.len();
    let listed = String::from_iter(
        numbers.clone().map(|n| format!(r#"<sheet name="S{n}" sheetId="{n}" r:id="r{n}"/>"#)),
    );
    let related = String::from_iter(numbers.map(|n| {
        format!(r#"<Relationship Id="r{n}" Type="{RELATIONS}/worksheet" Target="worksheets/{n}.xml"/>"#)
    }));
    let root =
        format!(r#"<Relationship Id="r" Type="{RELATIONS}/officeDocument" Target="xl/workbook.xml"/>"#);

    let mut zip = ZipWriter::new(Cursor::new(Vec::new()));
    let mut add = |name: &str, text: &str| {
        zip.start_file(name, SimpleFileOptions::default()).unwrap();
        zip.write_all(text.as_bytes()).unwrap();
    };
    add("_rels/.rels", &format!("<Relationships>{root}</Relationships>"));
    add(
        "xl/workbook.xml",
        &format!(r#"<workbook xmlns:r="{RELATIONS}"><sheets>{listed}</sheets></workbook>"#),
    );
    add("xl/_rels/workbook.xml.rels", &format!("<Relationships>{related}</Relationships>"));
    add("xl/styles.xml", &format!("<styleSheet>{formats}{styles}</styleSheet>"));
    for (before, sheet) in sheets.iter().enumerate() {
        add(&format!("xl/worksheets/{}.xml", before + 1), &format!("<worksheet>{sheet}</worksheet>"));
    }
    further.iter().for_each(|(name, text)| add(name, text));

    zip.finish().unwrap().into_inner()
}

pub(super) fn text(place: &str, text: &str) -> String {
    format!(r#"<c r="{place}" t="inlineStr"><is><t>{text}</t></is></c>"#)
}

/// A sheet for [`mapped::GRANTS`] with a title, and with these cells from row 4 on.
fn sheet(cells: &str) -> String {
    let header = [("A1", "台账"), ("A3", "purposes"), ("B3", "from"), ("C3", "until")]
        .map(|(at, name)| text(at, name));
    format!("<sheetData><row>{}{cells}</row></sheetData>", header.concat())
}

#[test]
fn a_list_that_libreoffice_has_saved_plans_no_change() {
    if Command::new("soffice").arg("--version").output().is_err() {
        return print_note("SKIPPED: LIBREOFFICE IS NOT INSTALLED");
    }

    let clerk = Clerk::among("3");
    let texts = [
        "000123",
        "2026-3",
        "1/2",
        "1E5",
        "TRUE",
        "=1+1",
        "-5",
        "'x",
        "2026年3月4日",
        "50%",
        "12:30",
        "1.10",
        "a \"b\";=c, d",
    ];
    for (number, text) in (0..).zip(texts) {
        let code = text.split([';', '=']).next().filter(|code| !code.is_empty()).unwrap_or("x");
        let run =
            |line: &str, options: &[String]| ended(clerk.command("hefei", line).args(options)).expect_code(0);

        let entry = [format!("--title={text}"), format!("--condition={text}"), format!("--item={code}")];
        run(&format!("catalogue publish set{number} --mode file"), &entry);
        let terms = [
            format!("--basis={text}"),
            format!("--purpose={code}"),
            format!("--quota={}", 20_u64.pow(number)),
        ];
        run(
            &format!(
                "authorisation grant --to bozhou --data-set set{number} --data-set births --until 2099-01-01"
            ),
            &terms,
        );
    }
    clerk.ok("authorisation grant --to wuhu --data-set births --item date --processor bozhou --onward");
    clerk.ok("authorisation amend --to wuhu --until 2099-01-01T17:30");
    clerk.ok("authorisation suspend --to wuhu");
    clerk.write("grants.csv", clerk.grants());
    clerk.write("catalogue.csv", clerk.ok("catalogue list -o csv"));

    let profile = format!("-env:UserInstallation=file://{}/profile", clerk.0.dir.display());
    for (format, filter) in [("csv", "csv:Text - txt - csv (StarCalc):44,34,76"), ("xlsx", "xlsx")] {
        let mut office = Command::new("soffice");
        // UTF-8, with "Detect special numbers".
        office.args([
            &profile,
            "--headless",
            "--infilter=CSV:44,34,76,1,,0,false,true",
            "--convert-to",
            filter,
        ]);
        ended(office.args(["--outdir", "saved", "grants.csv", "catalogue.csv"]).current_dir(&clerk.0.dir))
            .expect_code(0);

        for list in ["grants", "catalogue"] {
            let planned = clerk.ok(&format!("record import saved/{list}.{format}"));
            assert_has(&planned, "Plan: no change. Rows: 14 unchanged");
        }
    }
}

#[test]
fn a_workbook_gives_its_values_and_its_row_numbers() {
    let clerk = Clerk::new();
    clerk.write("mapping.toml", mapped::GRANTS);
    let import = |sheets: &[&str]| {
        clerk.write("book.xlsx", workbook(sheets, &[]));
        clerk.run("record import book.xlsx --mapping mapping.toml --dry-run")
    };

    let day = |place: &str, serial: u32| format!(r#"<c r="{place}" s="1"><v>{serial}</v></c>"#);
    let first = [text("A4", "care\naid"), day("B4", 46_023), day("C4", 46_387)].concat();
    let cells = [first, text("A5", "audit"), day("B5", 46_023)].concat();
    let merged = format!(r#"{}<mergeCells><mergeCell ref="C4:C5"/></mergeCells>"#, sheet(&cells));

    let plan = import(&["<sheetData/>", &merged]).expect_code(0).stdout;
    assert_has(&plan, "aid, care");
    assert_has(&plan, "(book.xlsx: line 5)");
    assert_eq!(plan.matches("from 2026-01-01 until 2026-12-31").count(), 2, "{plan}");

    let wide = format!(r#"{}<mergeCells><mergeCell ref="B5:C5"/></mergeCells>"#, sheet(&cells));
    let formula =
        |place: &str, result: &str| sheet(&format!(r#"{cells}<c r="{place}"><f>B5+365</f>{result}</c>"#));
    for (unclear, expected) in [
        (wide, "line 5, field `until`"),
        (formula("C5", ""), "line 5, field `until`"),
        (formula("A5", "<v>0</v>"), "line 5, field `purposes`"),
        (sheet(&format!("{cells}{}", day("C5", 20_271_231))), "line 5, field `until`"),
    ] {
        assert_has(&import(&[&unclear]).expect_code(2).stderr, expected);
    }
    assert_has(
        &import(&[&merged, &merged]).expect_code(2).stderr,
        "\"S1\" and \"S2\" may both have the rows",
    );

    let notes = format!("<sheetData><row>{}</row></sheetData>", text("A1", "until"));
    assert_has(&import(&[&notes, &notes]).expect_code(2).stderr, "none of the sheets");
    assert_has(
        &clerk.run("record import book.xlsx --sheet S2").expect_code(2).stderr,
        "none of a list's columns",
    );
}

#[test]
fn a_workbook_past_a_limit_is_refused_in_little_memory() {
    let clerk = Clerk::new();
    let many_strings = format!("<sst>{}</sst>", "<si/>".repeat(7_000_000));
    let empty_strings = workbook(&[&sheet("")], &[("xl/sharedStrings.xml", &many_strings)]);

    // The last entry of the directory then says that its part has 100 bytes.
    let mut misstated = empty_strings.clone();
    let entry = misstated.windows(4).rposition(|bytes| bytes == b"PK\x01\x02").unwrap();
    misstated[entry + 24..entry + 28].copy_from_slice(&[100, 0, 0, 0]);

    let repeated = String::from_iter((4..900).map(|row| format!(r#"<c r="A{row}" t="s"><v>0</v></c>"#)));
    let long_string = format!("<sst><si><t>{}</t></si></sst>", "x".repeat(200_000));

    for (book, expected) in [
        (workbook(&[&sheet(&text("XFD1048576", "x"))], &[]), "beyond 500000 rows or 256 columns"),
        (
            workbook(&[&sheet(&repeated)], &[("xl/sharedStrings.xml", &long_string)]),
            "its values have over 128 MiB",
        ),
        (empty_strings, "too large once it is unpacked"),
        (workbook(&[&sheet(&text("A4", &"x".repeat(1 << 20)))], &[]), "too large once it is unpacked"),
        (misstated, "workbook"),
        (b"PK\x03\x04 and no more".to_vec(), "no readable .xlsx workbook"),
    ] {
        fs::write(clerk.0.dir.join("book.xlsx"), book).unwrap();

        let mut capped = Command::new("prlimit");
        capped.args(["--data=402653184", env!("CARGO_BIN_EXE_muniment"), "--context", "hefei"]);
        capped.args(["record", "import", "book.xlsx"]).env("MUNIMENT_CONFIG", clerk.0.config());
        assert_has(&ended(capped.current_dir(&clerk.0.dir)).expect_code(2).stderr, expected);
    }
}
