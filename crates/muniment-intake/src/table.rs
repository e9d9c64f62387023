//! CSV (RFC 4180, any line end), line by line: a row goes on over lines while a quote is open.

use csv_core::{ReadRecordResult, Reader, ReaderBuilder, Terminator};

use crate::quotes::{At, Quotes};
use crate::tidy;

/// What separates columns, the usual one first: a comma, or what spreadsheets write where a comma is in numbers.
const SEPARATORS: &[u8] = b",;\t|";

/// Takes one row apart after the other.
pub(crate) struct Table {
    /// What separates columns.
    pub(crate) separator: u8,
    /// Whether a carriage return alone ends a row.
    return_ends: bool,
    quotes: Quotes,
    reader: Reader,
    output: Vec<u8>,
    ends: Vec<usize>,
    bytes: usize,
    columns: usize,
}

impl Table {
    /// A table with the separator that its header uses most, but for what stands between quotes.
    pub(crate) fn new(header: &[u8], return_ends: bool, quotes: Quotes) -> Self {
        let bare = header.split(|byte| *byte == b'"').step_by(2);
        let count = |separator: u8| bare.clone().flatten().filter(|byte| **byte == separator).count();
        // Of equal ones the last wins, and the usual one stands first.
        let separator = SEPARATORS.iter().rev().copied().max_by_key(|separator| count(*separator));
        Self::with(separator.unwrap_or(b','), return_ends, Some(quotes))
    }

    /// Whether a row has one of these names as a cell, whatever the separator is.
    pub(crate) fn names_any(row: &[u8], names: &[String]) -> bool {
        let names: Vec<String> = names.iter().map(tidy::name).collect();
        let mut table = Self::new(row, true, Quotes::default());
        let is_whole = !row.is_empty() && (table.take(row) || table.take(b"\n"));
        is_whole && table.columns().any(|cell| names.contains(&tidy::name(cell)))
    }

    fn with(separator: u8, return_ends: bool, quotes: Option<Quotes>) -> Self {
        let end = if return_ends { Terminator::CRLF } else { Terminator::Any(b'\n') };
        let escape = (quotes == Some(Quotes::Escaped)).then_some(b'\\');
        let mut builder = ReaderBuilder::new();
        let reader =
            builder.delimiter(separator).terminator(end).quoting(quotes.is_some()).escape(escape).build();
        let quotes = quotes.unwrap_or_default();
        Self {
            separator,
            return_ends,
            quotes,
            reader,
            output: Vec::new(),
            ends: vec![0; 64],
            bytes: 0,
            columns: 0,
        }
    }

    /// Another one for the same table, to which quotes are signs like others.
    pub(crate) fn without_quotes(&self) -> Self {
        Self::with(self.separator, self.return_ends, None)
    }

    /// Forgets the row before.
    pub(crate) fn begin(&mut self) {
        self.reader.reset();
        (self.bytes, self.columns) = (0, 0);
    }

    /// Takes the next line of a row, with its end; answers whether the row is whole.
    pub(crate) fn take(&mut self, mut line: &[u8]) -> bool {
        let has_return = !self.return_ends && line.ends_with(b"\r\n");
        loop {
            self.output.resize(self.bytes + line.len() + 1, 0);
            let (result, read, wrote, ended) =
                self.reader.read_record(line, &mut self.output[self.bytes..], &mut self.ends[self.columns..]);
            line = &line[read..];
            self.bytes += wrote;
            self.columns += ended;
            match result {
                ReadRecordResult::Record => {
                    // The last cell has the half of the line end that does not end the row.
                    if let Some(end) = self.ends[..self.columns].last_mut().filter(|_| has_return) {
                        *end = end.saturating_sub(1);
                    }
                    return true;
                }
                ReadRecordResult::OutputEndsFull => self.ends.resize(2 * self.ends.len(), 0),
                ReadRecordResult::OutputFull => {}
                ReadRecordResult::InputEmpty | ReadRecordResult::End => return false,
            }
        }
    }

    /// Takes the next piece of a row that is too long, and keeps none of its cells; answers whether the row is whole.
    pub(crate) fn pass_over(&mut self, mut piece: &[u8]) -> bool {
        (self.bytes, self.columns) = (0, 0);
        self.output.resize(piece.len() + 1, 0);
        // To the reader an empty piece is the file's end.
        while !piece.is_empty() {
            let (result, read, ..) = self.reader.read_record(piece, &mut self.output, &mut self.ends);
            if result == ReadRecordResult::Record {
                return true;
            }
            piece = &piece[read..];
        }
        false
    }

    /// Whether each quote that opens a cell of a row is closed where the cell ends, and not by one that stands before more text.
    pub(crate) fn closes_quotes(&self, row: impl Iterator<Item = u8>) -> bool {
        self.quotes.are_closed(row, self.separator)
    }

    /// Of each cell of a row, whether it stands there without quotes.
    pub(crate) fn bare_cells(&self, row: &[u8]) -> Vec<bool> {
        self.quotes.bare_cells(row, self.separator)
    }

    /// Whether a quoted cell is open behind the next text of a row that nobody takes apart.
    pub(crate) fn is_open_after(&self, at: &mut At, text: &[u8]) -> bool {
        self.quotes.is_open_after(at, text, self.separator)
    }

    /// The row's columns, unquoted.
    pub(crate) fn columns(&self) -> impl ExactSizeIterator<Item = &[u8]> {
        (0..self.columns).map(|column| {
            let start = if column == 0 { 0 } else { self.ends[column - 1] };
            &self.output[start..self.ends[column]]
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(header: &str, lines: &[&str], expected: &[&str]) {
        let mut table = Table::new(header.as_bytes(), false, Quotes::Doubled);
        // Another row before must leave nothing behind.
        table.begin();
        assert!(table.take(b"x\r\n"));
        table.begin();
        let whole: Vec<bool> = lines.iter().map(|line| table.take(line.as_bytes())).collect();
        assert!(whole.iter().rev().skip(1).all(|whole| !whole) && whole.ends_with(&[true]), "{lines:?}");
        let columns: Vec<_> = table.columns().map(|column| str::from_utf8(column).unwrap()).collect();
        assert_eq!(columns, expected);
    }

    #[test]
    fn quotes_hold_separators_quotes_and_line_ends() {
        check("a,b", &["\"1,\r\n", "\"\"2\"\"\",x\r\n"], &["1,\r\n\"2\"", "x"]);
        check("a,b", &["5\" disk,x\n"], &["5\" disk", "x"]);
        check("a,b", &[",\n"], &["", ""]);
        let many = format!("{}\n", ",".repeat(200));
        check("a,b", &[&many], &[""; 201]);
    }

    #[test]
    fn the_header_shows_what_separates_columns() {
        check("a;b;c", &["1,5;2;3\n"], &["1,5", "2", "3"]);
        check("a\tb", &["1,5\t2\n"], &["1,5", "2"]);
        check("alone", &["1,2\n"], &["1", "2"]);
        check("a;\"b (one, two, three)\"", &["1,5;2\n"], &["1,5", "2"]);
    }
}
