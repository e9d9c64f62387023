//! Turns the sheets of an `.xlsx` workbook into CSV text, with one line for each row.
//!
//! A cell gives its value only if a person sees that value there. calamine reads the values and their styles, and
//! [`look`] reads the same parts again for the rest. The limits are in `docs/reference/mappings.md`.

mod arrangement;
mod cell;
mod format;
mod look;
mod misshown;
mod parts;
mod ranges;
mod text;

use std::fs::File;
use std::io::{self, BufRead as _, BufReader, ErrorKind, Read as _};
use std::os::unix::fs::FileExt as _;
use std::path::Path;

use calamine::{DataRef, Reader as _, SheetType, SheetVisible, Style, Xlsx, XlsxError};
use zip::ZipArchive;

pub(crate) use self::arrangement::Arrangement;
use self::cell::text_of;
use self::format::Format;
use self::look::{BookLook, SheetLook};
pub use self::misshown::Misshown;
pub(crate) use self::misshown::{Cause, struck_text, unmarked};
use self::parts::Parts;
pub(crate) use self::ranges::Place;
use self::text::Text;

const MIB: u64 = 1024 * 1024;
/// The most bytes of a workbook, and of the text of the sheets that are read.
const BYTES_MAX: u64 = 128 * MIB;
/// The most bytes of all of a workbook's parts, unpacked.
const UNPACKED_BYTES_MAX: u64 = 256 * MIB;
const PARTS_MAX: usize = 10_000;
const SHEETS_MAX: usize = 256;
/// The style of a cell that has none of its own.
const DEFAULT_STYLE: usize = 0;

/// Opens a file if it begins as a workbook does.
pub(crate) fn file_at(path: &Path) -> io::Result<Option<File>> {
    // Opening a pipe twice could lose its start.
    let file = path.is_file().then(|| File::open(path)).transpose()?;

    let mut start = [0; 4];
    Ok(file.filter(|file| file.read_exact_at(&mut start, 0).is_ok() && start == *b"PK\x03\x04"))
}

pub(crate) struct Workbook<'a> {
    values: Xlsx<BufReader<&'a File>>,
    parts: Parts<'a>,
    look: BookLook,
    /// The size of the sheets' texts so far.
    text_bytes: u64,
}

pub(crate) struct SheetText {
    /// CSV in UTF-8, with a byte order mark.
    pub(crate) text: Vec<u8>,
    pub(crate) arrangement: Arrangement,
}

impl<'a> Workbook<'a> {
    pub(crate) fn open(file: &'a File) -> io::Result<Self> {
        let mut parts = Parts(checked_archive(file)?);
        let values = Xlsx::new(BufReader::new(file)).map_err(unreadable)?;
        if values.sheets_metadata().len() > SHEETS_MAX {
            return Err(too_large(format_args!("it has over {SHEETS_MAX} sheets")));
        }

        let look = BookLook::read(&mut parts)?;
        Ok(Self { values, parts, look, text_bytes: 0 })
    }

    /// The names of the visible sheets that have values.
    pub(crate) fn filled_sheets(&mut self) -> io::Result<Vec<String>> {
        let mut filled = Vec::new();

        for sheet in self.values.sheets_metadata().to_vec() {
            let is_shown = sheet.visible == SheetVisible::Visible && sheet.typ == SheetType::WorkSheet;
            if is_shown && self.has_values(&sheet.name).map_err(unreadable)? {
                filled.push(sheet.name);
            }
        }
        Ok(filled)
    }

    fn has_values(&mut self, sheet: &str) -> Result<bool, XlsxError> {
        let mut cells = self.values.worksheet_cells_reader(sheet)?;

        while let Some(cell) = cells.next_cell()? {
            if *cell.get_value() != DataRef::Empty {
                return Ok(true);
            }
        }
        Ok(false)
    }

    pub(crate) fn sheet(&mut self, name: &str) -> io::Result<SheetText> {
        let styles = self.values.worksheet_cells_reader(name).map_err(unreadable)?.styles().to_vec();
        let formats = Vec::from_iter(styles.iter().map(|style| Format::of(style.number_format.as_ref())));
        let struck_styles = Vec::from_iter(styles.iter().map(is_struck));
        let general = Format::of(None);

        let position = self.values.sheets_metadata().iter().position(|sheet| sheet.name == name);
        let look =
            SheetLook::read(&mut self.parts, &self.look, position.unwrap_or_default(), &struck_styles)?;
        let merged = self.values.merge_cells_by_sheet_name(name).map_err(unreadable)?;

        let mut arrangement = Arrangement {
            hidden_columns: (0..)
                .zip(&look.columns)
                .filter(|(_, look)| look.is_hidden)
                .map(|(at, _)| at)
                .collect(),
            merged: merged.iter().map(|range| ((range.start.1, range.start.0), range.end.0)).collect(),
            ..Arrangement::default()
        };
        let mut text = Text::new(merged, self.text_bytes);

        let mut cells = self.values.worksheet_cells_reader(name).map_err(unreadable)?;
        let mut cell_looks = look.cells.iter();
        while let Some((cell, style)) = cells.next_cell_with_style_id().map_err(unreadable)? {
            let cell_look = cell_looks.next().ok_or_else(|| unreadable("its cells are malformed"))?;
            let place @ (row, column) = cell.get_position();
            let value = cell.get_value();

            let shown = text_of(value, formats.get(style).unwrap_or(&general));
            let is_blank = shown.as_ref().is_ok_and(|shown| shown.trim().is_empty());
            let shown = shown.unwrap_or_else(|cause| cause.mark(place, ""));

            // Libraries that write a formula without computing it give it no result, or 0. Those that fill a template
            // leave the results of its empty form, which would mean "no limit".
            let has_formula = cell_look.has_formula || look.array_results.contains(place);
            let is_uncomputed =
                has_formula && (look.is_uncomputed || is_blank || *value == DataRef::Float(0.0));

            let is_line_struck = cell_look.row.is_struck
                || look.columns.get(column as usize).is_some_and(|look| look.is_struck);
            let is_struck = cell_look.has_struck_part
                || struck_styles.get(style) == Some(&true)
                || style == DEFAULT_STYLE && is_line_struck;

            let shown = if is_uncomputed {
                Cause::Uncomputed.mark(place, &shown)
            } else if is_blank {
                continue;
            } else if is_struck {
                Cause::Struck.mark(place, &shown)
            } else if look.may_be_struck.contains(place) {
                Cause::MayBeStruck.mark(place, &shown)
            } else {
                shown
            };
            text.add(place, &shown, is_blank)?;

            if cell_look.row.is_hidden {
                arrangement.hidden_rows.insert(row);
            }
        }

        let text = text.finish()?;
        self.text_bytes += text.len() as u64;
        Ok(SheetText { text, arrangement })
    }
}

fn is_struck(style: &Style) -> bool {
    style.font.as_ref().is_some_and(|font| font.strikethrough)
}

/// Refuses a workbook that would take too much time or memory. Parts may misstate their size, so they are unpacked.
fn checked_archive(file: &File) -> io::Result<ZipArchive<BufReader<&File>>> {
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
    Ok(archive)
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
