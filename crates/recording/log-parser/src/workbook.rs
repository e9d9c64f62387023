//! Turns an `.xlsx` workbook into CSV text, with one line for each row of its sheet.
//!
//! A cell gives its value only if its format shows that value. The limits are in `docs/reference/mappings.md`.

mod cell;
mod format;
mod misshown;
mod text;

use std::fs::File;
use std::io::{self, BufRead as _, BufReader, ErrorKind, Read as _};
use std::os::unix::fs::FileExt as _;

use calamine::{DataRef, Reader as _, SheetType, SheetVisible, Xlsx, XlsxError};
use zip::ZipArchive;

use self::cell::text_of;
use self::format::Format;
pub use self::misshown::Misshown;
use self::text::Text;

const MIB: u64 = 1024 * 1024;
/// The most bytes of a sheet's file, and of a workbook's text.
pub(crate) const BYTES_MAX: u64 = 128 * MIB;
/// The most bytes of all of a workbook's parts, unpacked.
const UNPACKED_BYTES_MAX: u64 = 256 * MIB;
const PARTS_MAX: usize = 10_000;
const SHEETS_MAX: usize = 256;
/// Stands for a cell that has no clear value. As an empty one, it would mean "no limit".
const UNCLEAR: &str = "#N/A";

type Workbook<'a> = Xlsx<BufReader<&'a File>>;

/// Whether a file begins as a workbook does.
pub(crate) fn is_workbook(file: &File) -> bool {
    let mut start = [0; 4];
    file.read_exact_at(&mut start, 0).is_ok() && start == *b"PK\x03\x04"
}

/// The text of the workbook's only visible sheet that has values. It is UTF-8 with a byte order mark.
pub(crate) fn to_csv(file: &File) -> io::Result<Vec<u8>> {
    check_sizes(file)?;

    let mut workbook = Workbook::new(BufReader::new(file)).map_err(unreadable)?;
    let name = only_sheet(&mut workbook)?;
    let mut text = Text::new(workbook.merge_cells_by_sheet_name(&name).map_err(unreadable)?);
    let mut uncomputed = uncomputed_cells(&mut workbook, &name).map_err(unreadable)?.into_iter();

    let mut cells = workbook.worksheet_cells_reader(&name).map_err(unreadable)?;
    let formats = Vec::from_iter(cells.styles().iter().map(|style| Format::of(style.number_format.as_ref())));
    let general = Format::of(None);

    while let Some((cell, style)) = cells.next_cell_with_style_id().map_err(unreadable)? {
        let place = cell.get_position();
        let format = formats.get(style).unwrap_or(&general);

        if uncomputed.next() == Some(true) {
            text.add(place, UNCLEAR)?;
        } else if *cell.get_value() != DataRef::Empty {
            let value = text_of(cell.get_value(), format, place);
            text.add(place, &value.unwrap_or_else(|misshown| misshown.mark()))?;
        }
    }
    text.finish()
}

/// For each cell, whether it has a formula without a result. calamine gives a cell's formula or its style, so this
/// takes a pass of its own.
fn uncomputed_cells(workbook: &mut Workbook<'_>, sheet: &str) -> Result<Vec<bool>, XlsxError> {
    let mut cells = workbook.worksheet_cells_reader(sheet)?;
    let mut uncomputed = Vec::new();

    while let Some(cell) = cells.next_cell_with_formula_metadata()? {
        // Libraries that write a formula without computing it give it no result, or 0.
        let lacks_result = matches!(cell.value, DataRef::Empty | DataRef::Float(0.0));
        uncomputed.push(lacks_result && cell.formula.is_some());
    }
    Ok(uncomputed)
}

/// Refuses a workbook that would take too much time or memory. Parts may misstate their size, so they are unpacked.
fn check_sizes(file: &File) -> io::Result<()> {
    if file.metadata()?.len() > BYTES_MAX {
        return Err(too_large(format_args!("it has over {} MiB", BYTES_MAX / MIB)));
    }

    let mut archive = ZipArchive::new(BufReader::new(file)).map_err(unreadable)?;
    if archive.len() > PARTS_MAX {
        return Err(too_large(format_args!("it has over {PARTS_MAX} parts")));
    }

    let mut left = UNPACKED_BYTES_MAX;
    for index in 0..archive.len() {
        let part = archive.by_index(index).map_err(unreadable)?;
        let name = String::from_utf8_lossy(part.name_raw()).into_owned();
        let (bytes_max, run_bytes_max) = limits_of(&name.to_lowercase());

        let stated = part.size();
        let is_too_large = stated > bytes_max.min(left) || {
            let (bytes, run_bytes) = measure(part.take(stated + 1)).map_err(unreadable)?;
            bytes > stated || run_bytes > run_bytes_max
        };
        if is_too_large {
            return Err(too_large(format_args!(
                "its part {name:?}, or a value in it, is too large once it is unpacked"
            )));
        }
        left -= stated;
    }
    Ok(())
}

/// The most bytes of a part, and of one tag with its text. Texts and styles are held in memory, and a style's format
/// is copied for each use.
fn limits_of(name: &str) -> (u64, u64) {
    /// A cell holds 32,767 characters.
    const TEXT_BYTES_MAX: u64 = 256 * 1024;
    const STYLE_BYTES_MAX: u64 = 2 * 1024;

    if name.ends_with("styles.xml") {
        (2 * MIB, STYLE_BYTES_MAX)
    } else if name.ends_with("sharedstrings.xml") {
        (32 * MIB, TEXT_BYTES_MAX)
    } else if name.ends_with("workbook.xml") || name.ends_with("workbook.xml.rels") {
        (2 * MIB, TEXT_BYTES_MAX)
    } else if name.contains("worksheets/") {
        (UNPACKED_BYTES_MAX, TEXT_BYTES_MAX)
    } else {
        (UNPACKED_BYTES_MAX, UNPACKED_BYTES_MAX)
    }
}

/// A part's bytes, and the most between the starts of two tags.
fn measure(part: impl io::Read) -> io::Result<(u64, u64)> {
    let mut part = BufReader::new(part);
    let mut bytes = 0;
    let mut longest = 0;

    while let run @ 1.. = part.skip_until(b'<')? as u64 {
        bytes += run;
        longest = longest.max(run);
    }
    Ok((bytes, longest))
}

fn only_sheet(workbook: &mut Workbook<'_>) -> io::Result<String> {
    if workbook.sheets_metadata().len() > SHEETS_MAX {
        return Err(too_large(format_args!("it has over {SHEETS_MAX} sheets")));
    }
    let mut filled = Vec::new();

    for sheet in workbook.sheets_metadata().to_vec() {
        let is_shown = sheet.visible == SheetVisible::Visible && sheet.typ == SheetType::WorkSheet;
        if is_shown && has_values(workbook, &sheet.name).map_err(unreadable)? {
            filled.push(sheet.name);
        }

        if let [one, other] = &filled[..] {
            return Err(refusal(format_args!(
                "the sheets {one:?} and {other:?} both have values; hide all sheets but the one to import"
            )));
        }
    }
    filled.pop().ok_or_else(|| refusal("no visible sheet has values; check that this is the right workbook"))
}

fn has_values(workbook: &mut Workbook<'_>, sheet: &str) -> Result<bool, XlsxError> {
    let mut cells = workbook.worksheet_cells_reader(sheet)?;

    while let Some(cell) = cells.next_cell()? {
        if *cell.get_value() != DataRef::Empty {
            return Ok(true);
        }
    }
    Ok(false)
}

fn refusal(what: impl std::fmt::Display) -> io::Error {
    io::Error::new(ErrorKind::Unsupported, what.to_string())
}

fn too_large(what: impl std::fmt::Display) -> io::Error {
    refusal(format_args!(
        "{what}; remove what the import does not need, or split the rows over several workbooks"
    ))
}

fn unreadable(error: impl std::fmt::Display) -> io::Error {
    refusal(format_args!(
        "a zip archive that is no readable .xlsx workbook ({error}); extract it, or save the sheet as .xlsx"
    ))
}
