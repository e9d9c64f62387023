//! How a CSV file escapes quotes: by doubling (RFC 4180), or with a backslash as Spark and Python may.
//!
//! A file does not show which. Read the wrong way, a cell ends early and its author can forge the next row.
//! So a file in which a quote follows a backslash is refused, unless the mapping sets `quotes`.

/// How a quote inside a cell is escaped.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Quotes {
    /// By another quote.
    #[default]
    Doubled,
    /// By a backslash or another quote.
    Escaped,
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum QuoteState {
    /// At a cell's beginning, or after only spaces there.
    #[default]
    Start,
    /// In an unquoted cell.
    Plain,
    /// In an unquoted cell, after a backslash.
    PlainEscaped,
    Quoted,
    /// In a quoted cell, after a backslash.
    QuotedEscaped,
    /// In a quoted cell, after a quote that may close it.
    Quote,
}

impl Quotes {
    /// Advances the state by one byte, which may end a cell.
    pub(crate) const fn step(self, at: QuoteState, byte: u8, ends_cell: bool) -> QuoteState {
        use QuoteState::{Plain, PlainEscaped, Quote, Quoted, QuotedEscaped, Start};

        match (at, byte) {
            (Quoted, b'\\') if matches!(self, Self::Escaped) => QuotedEscaped,
            (Start | Plain, b'\\') if matches!(self, Self::Escaped) => PlainEscaped,
            (Quoted, b'"') => Quote,
            (Quoted | QuotedEscaped, _) | (Start | Quote, b'"') => Quoted,
            (Start, b' ') => Start,
            _ if ends_cell => Start,
            _ => Plain,
        }
    }

    /// Advances the state through a text, and returns whether it ends inside a quoted cell.
    pub(crate) fn is_open_after(self, at: &mut QuoteState, text: &[u8], separator: u8) -> bool {
        for byte in text {
            *at = self.step(*at, *byte, *byte == separator || is_line_end(*byte));
        }
        matches!(at, QuoteState::Quoted | QuoteState::QuotedEscaped)
    }

    /// Returns, for each cell of a row, whether it is unquoted.
    pub(crate) fn unquoted_cells(self, row: &[u8], separator: u8) -> Vec<bool> {
        let is_unquoted = |at: usize| !opens_quote(&row[at..]);
        let mut at = QuoteState::Start;
        let mut unquoted = vec![is_unquoted(0)];

        for (position, byte) in row.iter().enumerate() {
            let is_separator = *byte == separator;
            at = self.step(at, *byte, is_separator || is_line_end(*byte));
            if is_separator && at == QuoteState::Start {
                unquoted.push(is_unquoted(position + 1));
            }
        }

        unquoted
    }

    /// Whether only padding follows each closing quote in a row, up to the end of its cell.
    pub(crate) fn are_closed(self, mut row: impl Iterator<Item = u8>, separator: u8) -> bool {
        let mut at = QuoteState::Start;
        let mut is_after_quote = false;
        row.all(|byte| {
            let ends_cell = byte == separator || is_line_end(byte);
            let before = at;
            at = self.step(at, byte, ends_cell);

            let leaves_quote = before == QuoteState::Quote && at == QuoteState::Plain;
            is_after_quote = !ends_cell && (is_after_quote || leaves_quote);
            !is_after_quote || matches!(byte, 0 | b' ' | b'\t')
        })
    }
}

/// Whether a cell is quoted. Spaces may precede its quote.
fn opens_quote(cell: &[u8]) -> bool {
    cell.iter().find(|byte| **byte != b' ') == Some(&b'"')
}

/// Whether a quote follows a backslash.
pub(crate) fn has_escaped_quote(text: &[u8]) -> bool {
    memchr::memchr_iter(b'\\', text).any(|backslash| text.get(backslash + 1) == Some(&b'"'))
}

pub(crate) const fn is_line_end(byte: u8) -> bool {
    matches!(byte, b'\r' | b'\n')
}
