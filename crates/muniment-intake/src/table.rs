//! CSV (RFC 4180, any line end), line by line: a row goes on over lines while a quote is open.

use std::borrow::Cow;

use csv_core::{ReadRecordResult, Reader, ReaderBuilder, Terminator};

use crate::quotes::{At, Quotes, is_line_end};
use crate::spelling::column_name;

/// What separates columns, the usual one first: a comma, or what spreadsheets write where a comma is in numbers.
const SEPARATORS: &[u8] = b",;\t|";

/// Takes one row apart after the other.
pub(crate) struct Table {
    /// What separates columns.
    pub(crate) separator: u8,
    /// Whether a carriage return alone ends a row.
    return_ends: bool,
    quotes: Quotes,
    /// Where the row stands after what was taken of it; none if spaces before quotes are kept, as releases did.
    at: Option<At>,
    /// Whether the row has a quoted cell after a space.
    pub(crate) has_spaced_quote: bool,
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
        let names: Vec<String> = names.iter().map(column_name).collect();
        Self::of_row(row).columns().any(|cell| names.contains(&column_name(cell)))
    }

    /// A table that has taken this row, with the separator that the row uses most.
    pub(crate) fn of_row(row: &[u8]) -> Self {
        Self::new(row, true, Quotes::default()).having_taken(row)
    }

    /// The row taken last, whose text this is, as releases split it; none if that is the same.
    pub(crate) fn as_released(&self, row: &[u8]) -> Option<Self> {
        let table = || Self { at: None, ..Self::with(self.separator, self.return_ends, Some(self.quotes)) };
        self.has_spaced_quote.then(|| table().having_taken(row))
    }

    fn having_taken(mut self, row: &[u8]) -> Self {
        if row.is_empty() || !(self.take(row) || self.take(b"\n")) {
            self.columns = 0;
        }
        self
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
            at: Some(At::Start),
            has_spaced_quote: false,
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
        (self.at, self.has_spaced_quote) = (Some(At::Start), false);
    }

    /// The next text of the row without the spaces before a cell's opening quote, after which the reader would take it for text.
    fn without_spaces<'a>(&mut self, text: &'a [u8]) -> Cow<'a, [u8]> {
        let Some(at) = &mut self.at else { return text.into() };
        let (mut kept, mut from, mut spaces) = (Vec::new(), 0, 0);
        for (position, byte) in text.iter().enumerate() {
            if *byte == b'"' && spaces > 0 {
                kept.extend_from_slice(&text[from..position - spaces]);
                from = position;
            }
            spaces = if *at == At::Start && *byte == b' ' { spaces + 1 } else { 0 };
            (*at, _) = self.quotes.step(*at, *byte, *byte == self.separator || is_line_end(*byte));
        }
        self.has_spaced_quote |= from > 0;
        if from == 0 { text.into() } else { [&kept, &text[from..]].concat().into() }
    }

    /// Takes the next line of a row, with its end; answers whether the row is whole.
    pub(crate) fn take(&mut self, line: &[u8]) -> bool {
        let mut line = &*self.without_spaces(line);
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
    pub(crate) fn pass_over(&mut self, piece: &[u8]) -> bool {
        let mut piece = &*self.without_spaces(piece);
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
        let bare = self.quotes.bare_cells(row, self.separator);
        if self.at.is_some() { bare } else { self.columns().map(|_| true).collect() }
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
        check("a,b", &[" \"1, \"\"\n", " \",  \"2, 3\", 4 \"\n"], &["1, \"\n ", "2, 3", " 4 \""]);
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
