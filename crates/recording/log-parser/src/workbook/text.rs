//! Collects a sheet's cells as CSV.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::io;

use calamine::Dimensions;
use muniment_core::cells::LINE_BREAK;

use super::misshown::Cause;
use super::ranges::{COLUMNS_MAX, Place};
use super::{BYTES_MAX, MIB, refusal, too_large};
use crate::input::MARK;

const ROWS_MAX: u32 = 500_000;

pub(super) struct Text {
    /// The finished rows, each with its number of cells.
    lines: Vec<(String, usize)>,
    /// The cells of the row that follows them.
    row: Vec<String>,
    /// Whether one of those cells is not blank. A template's unused rows have only formulas with blank results.
    is_row_used: bool,
    bytes: u64,
    /// The merged ranges that have not begun, the last first.
    merged: Vec<Dimensions>,
    /// Those that have, by their first column, each with its first cell. Only that one shows.
    open: BTreeMap<u32, (Dimensions, String)>,
}

impl Text {
    /// `bytes` of the limit are already used.
    pub(super) fn new(mut merged: Vec<Dimensions>, bytes: u64) -> Self {
        merged.retain(|range| range.start.1 < COLUMNS_MAX);
        merged.sort_unstable_by_key(|range| Reverse(range.start));

        Self { lines: Vec::new(), row: Vec::new(), is_row_used: false, bytes, merged, open: BTreeMap::new() }
    }

    /// Adds a cell. Rows must come in order.
    pub(super) fn add(&mut self, (row, column): Place, value: &str, is_blank: bool) -> io::Result<()> {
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

        self.is_row_used |= !is_blank;
        self.set(column as usize, quoted(value))
    }

    fn set(&mut self, column: usize, cell: String) -> io::Result<()> {
        self.count(cell.len() + 1)?;

        self.row.resize(self.row.len().max(column + 1), String::new());
        self.row[column] = cell;
        Ok(())
    }

    /// Moves the merged ranges that begin in the current row to `open`.
    fn open_merged(&mut self) {
        let row = self.lines.len();

        while let Some(range) = self.merged.pop_if(|range| range.start.0 as usize <= row) {
            let first = self.row.get(range.start.1 as usize);
            self.open.insert(range.start.1, (range, first.cloned().unwrap_or_default()));
        }
    }

    /// A merged value counts for each of its rows. For which of several columns it counts is unclear.
    fn fill_merged(&mut self) -> io::Result<()> {
        let row = self.lines.len();
        self.open.retain(|_, (range, _)| range.end.0 as usize >= row);

        for (column, (range, first)) in self.open.clone() {
            let is_empty = first.is_empty();
            self.set(column as usize, first)?;

            for column in column + 1..=range.end.1.min(COLUMNS_MAX - 1) {
                let mark = Cause::MergedColumns.mark((range.start.0, column), "");
                self.set(column as usize, if is_empty { String::new() } else { mark })?;
            }
        }
        Ok(())
    }

    fn end_row(&mut self) -> io::Result<()> {
        self.open_merged();
        if std::mem::take(&mut self.is_row_used) {
            self.fill_merged()?;
        } else {
            self.row.clear();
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
