//! The parts of an `.xlsx` workbook, as a sheet's import reads them.

use std::collections::BTreeMap;
use std::fs;
use std::io::{ErrorKind, Write as _};
use std::path::Path;

use muniment_core::{BureauNumber, LedgerId, UnixMillis};
use muniment_log_parser::{FileError, Import, IntakeError, List, ListRows, RowFault};
use rawzip::{CompressionMethod, ZipArchiveWriter};
use tempfile::TempDir;

use crate::Target;
use crate::fixtures;
use crate::frames::{NEXT_FILE, files};

const RELATIONS: &str = "http://schemas.openxmlformats.org/officeDocument/2006/relationships";
const HEADER: &str = r#"<row><c r="A1" t="s"><v>0</v></c><c r="B1" t="s"><v>1</v></c></row>"#;
const STRINGS: &str = "<si><t>state</t></si><si><r><t>to</t></r></si><si><t>合肥; \"a\"\nb</t></si>";
const STYLES: &str = r#"<numFmts><numFmt numFmtId="164" formatCode="yyyy&quot;年&quot;m\-d h:mm"/>
<numFmt numFmtId="165" formatCode="[Red]#,##0.00_);(0);;@"/></numFmts>
<cellXfs><xf numFmtId="0"/><xf numFmtId="14"/><xf numFmtId="164"/><xf numFmtId="165"/></cellXfs>"#;
const SHEETS: &str =
    r#"<workbookPr date1904="0"/><sheets><sheet name="S" state="visible" r:id="r"/></sheets>"#;

const LIST: List = List {
    columns: &["state", "to"],
    optional: &[],
    bookkeeping: &[],
    numeric: &["to"],
    state: "state",
    final_state: "revoked",
    quota: Some("to"),
};

/// An input's files are the contents of the sheet, the styles, the shared strings and the workbook. The last three
/// have defaults.
pub struct Workbooks {
    dir: TempDir,
}

impl Target for Workbooks {
    fn new() -> Self {
        Self { dir: fixtures::temporary_dir() }
    }

    fn valid_seeds(&self) -> Vec<Vec<u8>> {
        let values = sheet(
            r#"<c r="A2" t="s"><v>2</v></c><c r="B2" s="1"><v>46000</v></c><c r="C2" s="2"><v>46000.5</v></c>
            <c r="D2" s="3"><v>-1200.5</v></c><c r="E2" t="b"><v>1</v></c><c r="F2" t="e"><v>#REF!</v></c>"#,
        );
        let formulas = sheet(
            r#"<c r="A2"><f t="shared" ref="A2:B2" si="0">C2+1</f><v>7</v></c><c r="B2"><f t="shared" si="0"/></c>
            <c r="C2" t="d" s="2"><v>2026-03-01T09:30:00</v></c>"#,
        );
        let merged = sheet(r#"<c r="A2" t="inlineStr"><is><t>revoked</t></is></c><c r="C4"><v>1E20</v></c>"#)
            + r#"<mergeCells><mergeCell ref="A2:B4"/></mergeCells>"#;
        let struck = r#"<cols><col min="2" max="2" hidden="1" style="1"/></cols>"#.to_owned()
            + &sheet(r#"<c r="A2" t="inlineStr"><is><r><rPr><strike/></rPr><t>revoked</t></r></is></c>"#)
            + r#"<conditionalFormatting sqref="A2:B9"><cfRule dxfId="0"/></conditionalFormatting>"#;
        let with_all_parts = [&values, STYLES, STRINGS, SHEETS].map(str::as_bytes).join(&NEXT_FILE[..]);

        vec![values.into(), formulas.into(), merged.into(), struck.into(), with_all_parts]
    }

    fn invalid_seeds(&self) -> Vec<Vec<u8>> {
        let unordered = sheet(r#"<c r="A3"><v>1</v></c><c r="A2"><v>1</v></c>"#);
        let too_wide = sheet(r#"<c r="ZZ2"><v>1</v></c>"#);

        vec![b"<sheetData/>".into(), unordered.into(), too_wide.into()]
    }

    fn words(&self) -> Vec<String> {
        let mut words = fixtures::literals(Path::new("crates/recording/log-parser/src/workbook"));
        words.extend(["<row>", "</row>", "<c>", "</c>", "<v>", "</v>", "&#10;", "hidden"].map(str::to_owned));
        words
    }

    fn check(&self, input: &[u8]) -> bool {
        let path = self.dir.path().join("workbook.xlsx");
        fs::write(&path, workbook(input).expect("memory is writable")).expect("the directory is writable");
        let import = Import::new(LedgerId([9; 32]), BureauNumber(2), BTreeMap::new(), || UnixMillis(0));
        let read = ListRows::open(&path, &[LIST], import);
        fs::remove_file(&path).expect("it was written");

        match read {
            Ok(rows) => check_rows(rows),
            Err(FileError::Open { source, .. }) => {
                assert_eq!(source.kind(), ErrorKind::Unsupported, "{source} names no remedy");
                false
            }
            Err(_) => false,
        }
    }
}

fn sheet(cells: &str) -> String {
    format!("<sheetData>{HEADER}<row>{cells}</row></sheetData>")
}

/// No value may spill into another cell or row. Returns whether any row was read.
fn check_rows(rows: ListRows) -> bool {
    let mut has_row = false;

    for row in rows {
        match row {
            Ok(row) => {
                assert!(!row.cells.iter().flatten().any(|cell| cell.contains(['\r', '\n'])), "{row:?}");
                has_row = true;
            }
            Err(IntakeError::Row(error)) => {
                let has_spilled = matches!(
                    error.fault,
                    RowFault::ColumnCount { .. } | RowFault::OpenQuote | RowFault::TextAfterQuote
                );
                assert!(!has_spilled, "{error}");
            }
            Err(IntakeError::File(_)) => {}
        }
    }
    has_row
}

/// The zip file that an input stands for.
fn workbook(input: &[u8]) -> Result<Vec<u8>, Box<dyn std::error::Error>> {
    let mut given = files(input);
    let mut part = |element: &str, default: &str| {
        let start = format!(r#"<{element} xmlns:r="{RELATIONS}">"#);
        let content = given.next().unwrap_or(default.as_bytes());
        [start.as_bytes(), content, format!("</{element}>").as_bytes()].concat()
    };

    let parts = [
        ("xl/worksheets/1.xml", part("worksheet", "")),
        ("xl/styles.xml", part("styleSheet", STYLES)),
        ("xl/sharedStrings.xml", part("sst", STRINGS)),
        ("xl/workbook.xml", part("workbook", SHEETS)),
        ("xl/_rels/workbook.xml.rels", relationship("worksheet", "worksheets/1.xml")),
        ("_rels/.rels", relationship("officeDocument", "xl/workbook.xml")),
    ];

    let mut zip = ZipArchiveWriter::new(Vec::new());
    for (name, content) in parts {
        let (mut entry, counter) = zip.new_file(name).compression_method(CompressionMethod::STORE).start()?;
        let mut counted = counter.wrap(&mut entry);
        counted.write_all(&content)?;

        let (_, descriptor) = counted.finish()?;
        entry.finish(descriptor)?;
    }
    Ok(zip.finish()?)
}

fn relationship(kind: &str, target: &str) -> Vec<u8> {
    let attributes = format!(r#"Id="r" Type="{RELATIONS}/{kind}" Target="{target}""#);
    format!("<Relationships><Relationship {attributes}/></Relationships>").into()
}
