//! Splits a table's text into rows, one at a time. Unlike in RFC 4180, space may precede a quote.

use std::iter::Peekable;
use std::str::Chars;

use muniment_core::spelling;

/// The width of a spreadsheet. It bounds the memory of a row.
const CELLS_MAX: usize = 16_384;

/// The non-blank rows, each with its first line's number. They end at an error: see [`Self::finish`].
pub(super) struct Rows<'a> {
    characters: Peekable<Chars<'a>>,
    delimiter: char,
    line: usize,
    error: Option<String>,
}

impl<'a> Rows<'a> {
    pub(super) fn new(text: &'a str, delimiter: char) -> Self {
        Self { characters: text.chars().peekable(), delimiter, line: 1, error: None }
    }

    /// Reads the remaining rows, and fails if any row was malformed.
    pub(super) fn finish(mut self) -> Result<(), String> {
        self.by_ref().for_each(drop);
        self.error.map_or(Ok(()), Err)
    }

    fn read_row(&mut self) -> Result<Vec<String>, String> {
        let first_line = self.line;
        let mut cells = Vec::new();

        while cells.len() < CELLS_MAX {
            let unclosed = || format!("line {first_line} has a quote that is never closed");
            cells.push(self.read_cell().ok_or_else(unclosed)?);
            if self.characters.next() != Some(self.delimiter) {
                self.line += 1;
                return Ok(cells);
            }
        }
        Err(format!("line {first_line} has more than {CELLS_MAX} cells: remove the unused columns"))
    }

    /// Stops before the delimiter or the line's end. Returns `None` if the text ends within quotes.
    fn read_cell(&mut self) -> Option<String> {
        let ends = [self.delimiter, '\n'];
        let mut cell = String::new();
        let mut is_blank = true;
        let mut is_quoted = false;

        while let Some(character) = self.characters.next_if(|next| is_quoted || !ends.contains(next)) {
            let is_quote = character == '"' && (is_quoted || is_blank);
            let is_doubled = is_quote && is_quoted && self.characters.next_if_eq(&'"').is_some();
            if is_quote && !is_doubled {
                is_quoted = !is_quoted;
            } else {
                cell.push(character);
                is_blank &= character.is_whitespace();
                self.line += usize::from(character == '\n');
            }
        }
        (!is_quoted).then(|| spelling::text(&cell).into_owned())
    }
}

impl Iterator for Rows<'_> {
    type Item = (usize, Vec<String>);

    fn next(&mut self) -> Option<Self::Item> {
        while self.error.is_none() && self.characters.peek().is_some() {
            let line = self.line;
            match self.read_row() {
                Ok(cells) if cells.iter().all(String::is_empty) => {}
                Ok(cells) => return Some((line, cells)),
                Err(error) => self.error = Some(error),
            }
        }
        None
    }
}
