//! Detects how a CSV file escapes quotes: by doubling (RFC 4180), or with a backslash as Spark and Python
//! may.
//!
//! A single row does not show which. Read the wrong way, a cell ends early and its author can forge the next
//! row. So the whole file is scanned first: it is usually malformed when read the wrong way. If both readings
//! or neither are valid, and rows would end in different places, the mapping must set `quotes`.

use crate::input::MARK;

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

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum QuoteFault {
    /// A quote in an unquoted cell. Some programs do write that.
    Stray,
    /// Text after a cell's closing quote.
    TextAfter,
}

impl Quotes {
    /// Advances the state by one byte, which may end a cell.
    pub(crate) const fn step(
        self,
        at: QuoteState,
        byte: u8,
        ends_cell: bool,
    ) -> (QuoteState, Option<QuoteFault>) {
        match (at, byte) {
            (QuoteState::Quoted, b'\\') if matches!(self, Self::Escaped) => (QuoteState::QuotedEscaped, None),
            (QuoteState::Start | QuoteState::Plain, b'\\') if matches!(self, Self::Escaped) => {
                (QuoteState::PlainEscaped, None)
            }
            (QuoteState::Quoted, b'"') => (QuoteState::Quote, None),
            (QuoteState::Quoted | QuoteState::QuotedEscaped, _)
            | (QuoteState::Start | QuoteState::Quote, b'"') => (QuoteState::Quoted, None),
            (QuoteState::Start, b' ') => (QuoteState::Start, None),
            _ if ends_cell => (QuoteState::Start, None),
            (QuoteState::Quote, _) => (QuoteState::Plain, Some(QuoteFault::TextAfter)),
            (QuoteState::Plain, b'"') => (QuoteState::Plain, Some(QuoteFault::Stray)),
            (QuoteState::Start | QuoteState::Plain | QuoteState::PlainEscaped, _) => {
                (QuoteState::Plain, None)
            }
        }
    }

    /// Advances the state through a text, and returns whether it ends inside a quoted cell.
    pub(crate) fn is_open_after(self, at: &mut QuoteState, text: &[u8], separator: u8) -> bool {
        for byte in text {
            (*at, _) = self.step(*at, *byte, *byte == separator || is_line_end(*byte));
        }
        matches!(at, QuoteState::Quoted | QuoteState::QuotedEscaped)
    }

    /// Returns, for each cell of a row, whether it is unquoted.
    pub(crate) fn unquoted_cells(self, row: &[u8], separator: u8) -> Vec<bool> {
        let is_unquoted = |at: usize| !opens_quote(&row[at..]);
        let (mut at, mut unquoted) = (QuoteState::Start, vec![is_unquoted(0)]);
        for (position, byte) in row.iter().enumerate() {
            let is_separator = *byte == separator;
            (at, _) = self.step(at, *byte, is_separator || is_line_end(*byte));
            if is_separator && at == QuoteState::Start {
                unquoted.push(is_unquoted(position + 1));
            }
        }
        unquoted
    }

    /// Whether only padding follows each closing quote in a row, up to the end of its cell.
    pub(crate) fn are_closed(self, mut row: impl Iterator<Item = u8>, separator: u8) -> bool {
        let (mut at, mut is_after_quote) = (QuoteState::Start, false);
        row.all(|byte| {
            let ends_cell = byte == separator || is_line_end(byte);
            let (next, fault) = self.step(at, byte, ends_cell);
            at = next;
            is_after_quote = !ends_cell && (is_after_quote || fault == Some(QuoteFault::TextAfter));
            !is_after_quote || matches!(byte, 0 | b' ' | b'\t')
        })
    }
}

/// Whether a cell is quoted. Spaces may precede its quote.
fn opens_quote(cell: &[u8]) -> bool {
    cell.iter().find(|byte| **byte != b' ') == Some(&b'"')
}

/// Scans a CSV file under both ways of escaping quotes.
#[derive(Default)]
pub(crate) struct Survey {
    doubled: Reading,
    escaped: Reading,
    /// Whether any quote follows a backslash. Otherwise there is nothing to decide.
    pub(crate) has_escapes: bool,
    /// Whether the two readings end a row in different places.
    differs: bool,
    /// Whether a quote follows a backslash in an unquoted cell. Python writes that, and before version 3.10
    /// it does not escape backslashes, so a caller can end a cell early with a trailing one.
    has_plain_escapes: bool,
}

#[derive(Default)]
struct Reading {
    at: QuoteState,
    /// Whether the file is malformed in this reading at a place where it is valid in the other.
    is_broken: bool,
}

impl Survey {
    /// Scans the next line, with its ending.
    pub(crate) fn take(&mut self, mut line: &[u8]) {
        while let Some(rest) = line.strip_prefix(MARK) {
            line = rest;
        }
        let Self { doubled, escaped, .. } = self;
        if !line.contains(&b'"') && !doubled.is_open() && !escaped.is_open() {
            return;
        }
        self.has_escapes |= line.windows(2).any(|pair| pair == br#"\""#);
        for byte in line {
            let ends_cell = matches!(byte, b',' | b';' | b'\t' | b'|') || is_line_end(*byte);
            let (at, fault) = Quotes::Doubled.step(doubled.at, *byte, ends_cell);
            let (other_at, other_fault) = Quotes::Escaped.step(escaped.at, *byte, ends_cell);
            let escaped_before = escaped.at;
            (doubled.at, escaped.at) = (at, other_at);
            self.has_plain_escapes |= escaped_before == QuoteState::PlainEscaped && *byte == b'"';
            doubled.is_broken |= fault.is_some() && other_fault.is_none();
            escaped.is_broken |= other_fault.is_some() && fault.is_none();
        }
        self.differs |= doubled.is_open() != escaped.is_open();
    }

    /// Returns how quotes are escaped, once the whole file is scanned, or `None` if that is ambiguous. An
    /// open quote at the end is no evidence, because the last row may still be being written.
    pub(crate) const fn quotes(&self) -> Option<Quotes> {
        match (self.doubled.is_broken, self.escaped.is_broken) {
            _ if !self.has_escapes => Some(Quotes::Doubled),
            (false, true) => Some(Quotes::Doubled),
            (true, false) if !self.has_plain_escapes => Some(Quotes::Escaped),
            (false, false) if !self.differs => Some(Quotes::Doubled),
            _ => None,
        }
    }
}

impl Reading {
    const fn is_open(&self) -> bool {
        matches!(self.at, QuoteState::Quoted | QuoteState::QuotedEscaped)
    }
}

pub(crate) const fn is_line_end(byte: u8) -> bool {
    matches!(byte, b'\r' | b'\n')
}
