//! How a table's program writes quotes that are text: twice, as in RFC 4180, or behind a backslash, as Spark and Python may.
//!
//! Nothing in a row says so, and read in the wrong way a cell ends early: whoever wrote it writes the next row. So the whole file is looked at
//! before. What was written in one way mostly breaks when it is read in the other; where both are possible, or neither is, and rows would end
//! elsewhere, the mapping has to say it.

use crate::input::MARK;

/// What stands before a quote that is text.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Quotes {
    /// Another quote.
    #[default]
    Doubled,
    /// A backslash, or another quote.
    Escaped,
}

/// Where the text of a row stands.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum At {
    /// At a cell's beginning, or after only spaces there.
    #[default]
    Start,
    /// In a cell.
    Plain,
    /// There, behind a backslash.
    PlainEscaped,
    /// In a quoted one.
    Quoted,
    /// There, behind a backslash.
    QuotedEscaped,
    /// Behind a quote there, which may be its end.
    Quote,
}

/// What no program writes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Break {
    /// A quote in a cell without quotes around it. Some do write that.
    Stray,
    /// Text behind the quote that ends a cell.
    TextBehind,
}

impl Quotes {
    /// Goes on by a sign, which may end a cell.
    pub(crate) const fn step(self, at: At, sign: u8, ends_cell: bool) -> (At, Option<Break>) {
        match (at, sign) {
            (At::Quoted, b'\\') if matches!(self, Self::Escaped) => (At::QuotedEscaped, None),
            (At::Start | At::Plain, b'\\') if matches!(self, Self::Escaped) => (At::PlainEscaped, None),
            (At::Quoted, b'"') => (At::Quote, None),
            (At::Quoted | At::QuotedEscaped, _) | (At::Start | At::Quote, b'"') => (At::Quoted, None),
            (At::Start, b' ') => (At::Start, None),
            _ if ends_cell => (At::Start, None),
            (At::Quote, _) => (At::Plain, Some(Break::TextBehind)),
            (At::Plain, b'"') => (At::Plain, Some(Break::Stray)),
            (At::Start | At::Plain | At::PlainEscaped, _) => (At::Plain, None),
        }
    }

    /// Goes on through a text, and says whether it ends within a cell.
    pub(crate) fn is_open_after(self, at: &mut At, text: &[u8], separator: u8) -> bool {
        for sign in text {
            (*at, _) = self.step(*at, *sign, *sign == separator || is_line_end(*sign));
        }
        matches!(at, At::Quoted | At::QuotedEscaped)
    }

    /// Of each cell of a row, whether it stands there without quotes.
    pub(crate) fn bare_cells(self, row: &[u8], separator: u8) -> Vec<bool> {
        let is_bare = |at: usize| !opens_quote(&row[at..]);
        let (mut at, mut bare) = (At::Start, vec![is_bare(0)]);
        for (position, sign) in row.iter().enumerate() {
            let is_separator = *sign == separator;
            (at, _) = self.step(at, *sign, is_separator || is_line_end(*sign));
            if is_separator && at == At::Start {
                bare.push(is_bare(position + 1));
            }
        }
        bare
    }

    /// Whether each quote that opens a cell of a row is closed where the cell ends, and not by one that stands before more text than what fills
    /// a cell up.
    pub(crate) fn are_closed(self, mut row: impl Iterator<Item = u8>, separator: u8) -> bool {
        let (mut at, mut is_behind) = (At::Start, false);
        row.all(|sign| {
            let ends_cell = sign == separator || is_line_end(sign);
            let (next, fault) = self.step(at, sign, ends_cell);
            at = next;
            is_behind = !ends_cell && (is_behind || fault == Some(Break::TextBehind));
            !is_behind || matches!(sign, 0 | b' ' | b'\t')
        })
    }
}

/// Whether a cell that begins so is quoted. Spaces may stand before its quote.
fn opens_quote(cell: &[u8]) -> bool {
    cell.iter().find(|byte| **byte != b' ') == Some(&b'"')
}

/// A table as it reads in both ways.
#[derive(Default)]
pub(crate) struct Survey {
    doubled: Reading,
    escaped: Reading,
    /// Whether a backslash stands before a quote anywhere: else there is nothing to tell.
    pub(crate) has_escapes: bool,
    /// Whether a row ends elsewhere in the other reading.
    differs: bool,
    /// Whether a quote stands behind a backslash in a cell without quotes around it. So Python writes, which before version 3.10 leaves backslashes alone
    /// that are text: somebody who writes one at a cell's end ends the cell.
    has_plain_escapes: bool,
}

#[derive(Default)]
struct Reading {
    at: At,
    /// Whether something stands there that no program writes so, and that is nothing strange in the other reading.
    is_broken: bool,
}

impl Survey {
    /// Takes the next line, with its end.
    pub(crate) fn take(&mut self, mut line: &[u8]) {
        while let Some(rest) = line.strip_prefix(MARK) {
            line = rest;
        }
        let Self { doubled, escaped, .. } = self;
        if !line.contains(&b'"') && !doubled.is_open() && !escaped.is_open() {
            return;
        }
        self.has_escapes |= line.windows(2).any(|pair| pair == br#"\""#);
        for sign in line {
            let ends_cell = matches!(sign, b',' | b';' | b'\t' | b'|') || is_line_end(*sign);
            let (at, fault) = Quotes::Doubled.step(doubled.at, *sign, ends_cell);
            let (other_at, other_fault) = Quotes::Escaped.step(escaped.at, *sign, ends_cell);
            let escaped_before = escaped.at;
            (doubled.at, escaped.at) = (at, other_at);
            self.has_plain_escapes |= escaped_before == At::PlainEscaped && *sign == b'"';
            doubled.is_broken |= fault.is_some() && other_fault.is_none();
            escaped.is_broken |= other_fault.is_some() && fault.is_none();
        }
        self.differs |= doubled.is_open() != escaped.is_open();
    }

    /// How the table was written, once all of it was taken; none where nothing tells. That a quote is open at the end tells nothing: the last row
    /// may still be written.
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
        matches!(self.at, At::Quoted | At::QuotedEscaped)
    }
}

pub(crate) const fn is_line_end(sign: u8) -> bool {
    matches!(sign, b'\r' | b'\n')
}
