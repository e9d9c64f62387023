//! Collects a sheet's cells as CSV.

use std::collections::BTreeMap;
use std::io;

use calamine::Dimensions;
use muniment_core::cells::LINE_BREAK;

use super::{BYTES_MAX, MIB, refusal, too_large};
use crate::input::MARK;

const ROWS_MAX: u32 = 500_000;
const COLUMNS_MAX: u32 = 256;

/// A row and a column, from 0.
type Place = (u32, u32);

pub(super) struct Text {
    /// The finished rows, each with its number of cells.
    lines: Vec<(String, usize)>,
    /// The cells of the row that follows them.
    row: Vec<String>,
    bytes: u64,
    /// The last row of each merged range, by its first cell. Only that cell has the value.
    merged: BTreeMap<Place, u32>,
    /// By column, a merged value that also belongs to further rows, and the last of them.
    carried: BTreeMap<usize, (String, u32)>,
}

impl Text {
    pub(super) fn new(merged: Vec<Dimensions>) -> Self {
        let tall = merged.into_iter().filter(|range| range.end.0 > range.start.0);
        let merged = tall.map(|range| (range.start, range.end.0)).collect();

        Self { lines: Vec::new(), row: Vec::new(), bytes: 0, merged, carried: BTreeMap::new() }
    }

    /// Adds a cell. Rows must come in order.
    pub(super) fn add(&mut self, place @ (row, column): Place, value: &str) -> io::Result<()> {
        if row >= ROWS_MAX || column >= COLUMNS_MAX {
            return Err(too_large(format_args!(
                "it has values beyond {ROWS_MAX} rows or {COLUMNS_MAX} columns"
            )));
        }
        if (row as usize) < self.lines.len() {
            return Err(refusal("its rows are out of order; open it in a spreadsheet, and save it again"));
        }

        while self.lines.len() < row as usize {
            self.end_row()?;
        }

        let cell = quoted(value);
        if let Some(last_row) = self.merged.get(&place) {
            self.carried.insert(column as usize, (cell.clone(), *last_row));
        }
        self.set(column as usize, cell)
    }

    fn set(&mut self, column: usize, cell: String) -> io::Result<()> {
        self.count(cell.len())?;

        self.row.resize(self.row.len().max(column + 1), String::new());
        self.row[column] = cell;
        Ok(())
    }

    fn end_row(&mut self) -> io::Result<()> {
        let row = self.lines.len();
        self.carried.retain(|_, (_, last_row)| *last_row as usize >= row);

        let is_blank = self.row.is_empty();
        for (column, (cell, _)) in self.carried.clone().into_iter().filter(|_| !is_blank) {
            self.set(column, cell)?;
        }

        let cells = std::mem::take(&mut self.row);
        self.count(cells.len())?;
        self.lines.push((cells.join(","), cells.len().max(1)));
        Ok(())
    }

    fn count(&mut self, bytes: usize) -> io::Result<()> {
        self.bytes += bytes as u64;
        if self.bytes > BYTES_MAX {
            return Err(too_large(format_args!("its values have over {} MiB", BYTES_MAX / MIB)));
        }
        Ok(())
    }

    /// Gives every line as many cells as the widest has.
    pub(super) fn finish(mut self) -> io::Result<Vec<u8>> {
        self.end_row()?;
        let width = self.lines.iter().map(|(_, cells)| *cells).max().unwrap_or_default();
        self.count(self.lines.iter().map(|(_, cells)| width - cells).sum())?;

        let mut text = MARK.to_vec();
        for (line, cells) in self.lines {
            // Blank rows stay empty lines, which do not count as titles.
            let lacking = if line.is_empty() { 0 } else { width - cells };
            text.extend(line.bytes().chain(std::iter::repeat_n(b',', lacking)).chain(*b"\n"));
        }
        Ok(text)
    }
}

fn quoted(value: &str) -> String {
    let line = value.replace(['\n', '\r'], &LINE_BREAK.to_string());
    let needs_quotes = line.contains([',', ';', '\t', '"', '\\']);

    if needs_quotes { format!("\"{}\"", line.replace('"', "\"\"")) } else { line }
}
