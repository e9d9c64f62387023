//! Parses CSV (RFC 4180, with any line ending) line by line. A row spans lines while a quote is open.

use std::borrow::Cow;

use csv_core::{ReadRecordResult, Reader, ReaderBuilder, Terminator};

use crate::quotes::{QuoteState, Quotes, is_line_end};
use crate::spelling::column_name;

/// The column separators, the usual one first. Spreadsheets with decimal commas use the others.
const SEPARATORS: &[u8] = b",;\t|";

pub(crate) struct CsvParser {
    pub(crate) separator: u8,
    cr_ends_row: bool,
    quotes: Quotes,
    /// The quote state after the text so far. `None` keeps spaces before quotes, as earlier releases did.
    at: Option<QuoteState>,
    /// Whether the row has a quoted cell after a space.
    pub(crate) has_spaced_quote: bool,
    reader: Reader,
    output: Vec<u8>,
    ends: Vec<usize>,
    bytes: usize,
    columns: usize,
}

impl CsvParser {
    /// Creates a parser with the separator that the header uses most outside quotes.
    pub(crate) fn new(header: &[u8], cr_ends_row: bool, quotes: Quotes) -> Self {
        let unquoted = header.split(|byte| *byte == b'"').step_by(2);
        let count = |separator: u8| unquoted.clone().flatten().filter(|byte| **byte == separator).count();
        // `max_by_key` returns the last of equal items, so reverse the list to prefer the usual separator.
        let separator = SEPARATORS.iter().rev().copied().max_by_key(|separator| count(*separator));
        Self::with(separator.unwrap_or(b','), cr_ends_row, Some(quotes))
    }

    /// Whether a row has one of these names as a cell, whatever the separator is.
    pub(crate) fn names_any(row: &[u8], names: &[String]) -> bool {
        let names: Vec<String> = names.iter().map(column_name).collect();
        Self::from_row(row).columns().any(|cell| names.contains(&column_name(cell)))
    }

    /// Parses one row, with the separator that it uses most.
    pub(crate) fn from_row(row: &[u8]) -> Self {
        Self::new(row, true, Quotes::default()).with_row(row)
    }

    /// Parses `row`, the current row, as earlier releases did. Returns `None` if that makes no difference.
    pub(crate) fn as_legacy(&self, row: &[u8]) -> Option<Self> {
        let table = || Self { at: None, ..Self::with(self.separator, self.cr_ends_row, Some(self.quotes)) };
        self.has_spaced_quote.then(|| table().with_row(row))
    }

    fn with_row(mut self, row: &[u8]) -> Self {
        if row.is_empty() || !(self.feed(row) || self.feed(b"\n")) {
            self.columns = 0;
        }
        self
    }

    /// Without `quotes`, they are ordinary characters.
    pub(crate) fn with(separator: u8, cr_ends_row: bool, quotes: Option<Quotes>) -> Self {
        let end = if cr_ends_row { Terminator::CRLF } else { Terminator::Any(b'\n') };
        let escape = (quotes == Some(Quotes::Escaped)).then_some(b'\\');
        let mut builder = ReaderBuilder::new();
        let reader =
            builder.delimiter(separator).terminator(end).quoting(quotes.is_some()).escape(escape).build();

        let quotes = quotes.unwrap_or_default();
        Self {
            separator,
            cr_ends_row,
            quotes,
            at: Some(QuoteState::Start),
            has_spaced_quote: false,
            reader,
            output: Vec::new(),
            ends: vec![0; 64],
            bytes: 0,
            columns: 0,
        }
    }

    /// Returns a parser for the same file that treats quotes as ordinary characters.
    pub(crate) fn without_quotes(&self) -> Self {
        Self::with(self.separator, self.cr_ends_row, None)
    }

    pub(crate) fn begin(&mut self) {
        self.reader.reset();
        (self.bytes, self.columns) = (0, 0);
        (self.at, self.has_spaced_quote) = (Some(QuoteState::Start), false);
    }

    /// Removes the spaces before opening quotes, or the reader would treat those quotes as text.
    fn without_spaces<'a>(&mut self, text: &'a [u8]) -> Cow<'a, [u8]> {
        let Some(at) = &mut self.at else { return text.into() };

        let mut kept = Vec::new();
        let mut from = 0;
        let mut spaces = 0;
        for (position, byte) in text.iter().enumerate() {
            if *byte == b'"' && spaces > 0 {
                kept.extend_from_slice(&text[from..position - spaces]);
                from = position;
            }
            spaces = if *at == QuoteState::Start && *byte == b' ' { spaces + 1 } else { 0 };
            *at = self.quotes.step(*at, *byte, *byte == self.separator || is_line_end(*byte));
        }

        self.has_spaced_quote |= from > 0;
        if from == 0 { text.into() } else { [&kept, &text[from..]].concat().into() }
    }

    /// Parses the next line of a row, with its ending. Returns whether the row is complete.
    pub(crate) fn feed(&mut self, line: &[u8]) -> bool {
        let mut line = &*self.without_spaces(line);
        let has_return = !self.cr_ends_row && line.ends_with(b"\r\n");

        loop {
            self.output.resize(self.bytes + line.len() + 1, 0);
            let (result, read, wrote, ended) =
                self.reader.read_record(line, &mut self.output[self.bytes..], &mut self.ends[self.columns..]);
            line = &line[read..];
            self.bytes += wrote;
            self.columns += ended;

            match result {
                ReadRecordResult::Record => {
                    // Only the line feed ends the row, so remove the carriage return from the last cell.
                    if let Some(end) = self.ends[..self.columns].last_mut().filter(|_| has_return) {
                        *end = end.saturating_sub(1);
                    }
                    return true;
                }
                ReadRecordResult::OutputEndsFull => {
                    let further = self.ends.len().min(line.len() + 1);
                    self.ends.resize(self.ends.len() + further, 0);
                }
                ReadRecordResult::OutputFull => {}
                ReadRecordResult::InputEmpty | ReadRecordResult::End => return false,
            }
        }
    }

    /// Parses the next piece of an overlong row, discarding its cells. Returns whether the row is complete.
    pub(crate) fn skip(&mut self, piece: &[u8]) -> bool {
        let mut piece = &*self.without_spaces(piece);
        (self.bytes, self.columns) = (0, 0);
        self.output.resize(piece.len() + 1, 0);

        // The reader treats an empty piece as the end of the file.
        while !piece.is_empty() {
            let (result, read, ..) = self.reader.read_record(piece, &mut self.output, &mut self.ends);
            if result == ReadRecordResult::Record {
                return true;
            }
            piece = &piece[read..];
        }
        false
    }

    /// Whether only padding follows each closing quote in a row, up to the end of its cell.
    pub(crate) fn closes_quotes(&self, row: impl Iterator<Item = u8>) -> bool {
        self.quotes.are_closed(row, self.separator)
    }

    /// Returns, for each cell of a row, whether it is unquoted.
    pub(crate) fn unquoted_cells(&self, row: &[u8]) -> Vec<bool> {
        let unquoted = self.quotes.unquoted_cells(row, self.separator);
        if self.at.is_some() { unquoted } else { self.columns().map(|_| true).collect() }
    }

    /// Whether a quoted cell is open after the next text of a row that is being skipped.
    pub(crate) fn is_open_after(&self, at: &mut QuoteState, text: &[u8]) -> bool {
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
        let mut table = CsvParser::new(header.as_bytes(), false, Quotes::Doubled);
        // The previous row must leave no state.
        table.begin();
        assert!(table.feed(b"x\r\n"));
        table.begin();
        let whole: Vec<bool> = lines.iter().map(|line| table.feed(line.as_bytes())).collect();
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
