//! Splits a table's text into rows, one at a time. Unlike in RFC 4180, space may precede a quote.

use std::str::Split;

use muniment_core::spelling;

use crate::csv_parser::CsvParser;
use crate::quotes::Quotes;

/// The width of a spreadsheet. It bounds the memory of a row.
const CELLS_MAX: usize = 16_384;

/// The non-blank rows, each with its first line's number. They end at an error: see [`Self::finish`].
pub(super) struct Rows<'a> {
    lines: Split<'a, char>,
    parser: CsvParser,
    /// The number of lines that were read.
    line: usize,
    error: Option<String>,
}

impl<'a> Rows<'a> {
    pub(super) fn new(text: &'a str, delimiter: u8) -> Self {
        let parser = CsvParser::with(delimiter, false, Some(Quotes::Doubled));
        Self { lines: text.split('\n'), parser, line: 0, error: None }
    }

    /// Reads the remaining rows, and fails if any row was malformed.
    pub(super) fn finish(mut self) -> Result<(), String> {
        self.by_ref().for_each(drop);
        self.error.map_or(Ok(()), Err)
    }

    /// Reads the row that begins with `text`, the current line.
    fn read_row(&mut self, mut text: &'a str) -> Result<Vec<String>, String> {
        let line = self.line;

        self.parser.begin();
        while !self.parser.feed(format!("{text}\n").as_bytes()) {
            text =
                self.lines.next().ok_or_else(|| format!("line {line} has a quote that is never closed"))?;
            self.line += 1;
        }

        let cells = self.parser.columns();
        if cells.len() > CELLS_MAX {
            return Err(format!("line {line} has more than {CELLS_MAX} cells: remove the unused columns"));
        }

        let cells: Vec<_> = cells.map(String::from_utf8_lossy).collect();
        if cells.iter().any(|cell| has_unread_quote(cell)) {
            return Err(format!("line {line} has a tab or a wide space before a quote: remove that space"));
        }
        Ok(cells.iter().map(|cell| spelling::text(cell).into_owned()).collect())
    }
}

/// Only plain spaces may precede an opening quote. After other space, the quotes would become part of the value.
fn has_unread_quote(cell: &str) -> bool {
    cell.trim_start().starts_with('"') && !cell.trim_start_matches(' ').starts_with('"')
}

impl Iterator for Rows<'_> {
    type Item = (usize, Vec<String>);

    fn next(&mut self) -> Option<Self::Item> {
        while self.error.is_none() {
            // Each of several concatenated files may start with a byte order mark.
            let text = self.lines.next()?.trim_start_matches('\u{feff}');
            self.line += 1;
            if text.is_empty() {
                continue;
            }

            let line = self.line;
            match self.read_row(text) {
                Ok(cells) if cells.iter().all(String::is_empty) => {}
                Ok(cells) => return Some((line, cells)),
                Err(error) => self.error = Some(error),
            }
        }
        None
    }
}
