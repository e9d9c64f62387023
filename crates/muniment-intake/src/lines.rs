//! Lines of a stream, bounded in size, numbered, and read again where somebody took too many.

use std::collections::VecDeque;
use std::io::{self, BufRead};

/// Bytes of one row's text that are kept at most.
pub(crate) const TEXT_BYTES_MAX: usize = 16 * 1024 * 1024;

/// One line as it was found.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Line {
    /// The text has it, with its end.
    Whole,
    /// The text would be longer than [`TEXT_BYTES_MAX`]; the rest of the line was skipped.
    TooLong,
    /// The same, of lines that are read in parts: the rest of it comes next.
    Part,
    /// No line is left.
    End,
}

/// A stream's lines.
pub(crate) struct Lines {
    input: Box<dyn BufRead + Send>,
    /// Whether a carriage return ends a line without a line feed, too.
    pub(crate) return_ends: bool,
    /// Whether a line that is too long comes in parts.
    pub(crate) in_parts: bool,
    /// Whether the next part belongs to the line before.
    goes_on: bool,
    /// Lines that were given back.
    again: VecDeque<u8>,
    /// Lines read up to now.
    pub(crate) count: u64,
}

impl Lines {
    /// The lines of an input, before which the file has `count` others.
    pub(crate) const fn new(input: Box<dyn BufRead + Send>, count: u64, return_ends: bool) -> Self {
        Self { input, return_ends, in_parts: false, goes_on: false, again: VecDeque::new(), count }
    }

    /// Appends the next line, and its end, to `text`.
    ///
    /// # Errors
    /// Whatever the reader answers; what was read of the line by then is no line.
    pub(crate) fn append(&mut self, text: &mut Vec<u8>) -> io::Result<Line> {
        if !self.again.is_empty() {
            let end = length(self.again.make_contiguous(), self.return_ends).unwrap_or(self.again.len());
            text.extend(self.again.drain(..end));
            self.count += 1;
            return Ok(Line::Whole);
        }
        let (mut found, mut is_after_return) = (Line::End, false);
        loop {
            let chunk = match self.input.fill_buf() {
                Ok(chunk) => chunk,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
                Err(error) => return Err(error),
            };
            if found == Line::End {
                if chunk.is_empty() {
                    return Ok(found);
                }
                self.count += u64::from(!std::mem::take(&mut self.goes_on));
                found = Line::Whole;
            }
            let end = if is_after_return {
                Some(usize::from(chunk.starts_with(b"\n")))
            } else {
                length(chunk, self.return_ends)
            };
            let used = end.unwrap_or(chunk.len());
            if used > TEXT_BYTES_MAX.saturating_sub(text.len()) && is_nothing(text) {
                text.truncate(1);
            }
            let room = TEXT_BYTES_MAX.saturating_sub(text.len());
            if used > room && self.in_parts {
                text.extend_from_slice(&chunk[..room]);
                self.input.consume(room);
                self.goes_on = true;
                return Ok(Line::Part);
            }
            if used > room {
                found = Line::TooLong;
            }
            text.extend_from_slice(&chunk[..used.min(room)]);
            // The rest of a line's end may be in the next chunk.
            is_after_return =
                !is_after_return && self.return_ends && chunk[..used].ends_with(b"\r") && used == chunk.len();
            self.input.consume(used);
            if end.is_some() && !is_after_return || used == 0 {
                // Else it would seem to go on where the file ends.
                if let (Line::TooLong, Some(_), Some(last)) = (&found, end, text.last_mut()) {
                    *last = b'\n';
                }
                return Ok(found);
            }
        }
    }

    /// Gives back whole lines that were read last: they come again.
    pub(crate) fn give_back(&mut self, mut text: &[u8]) {
        self.again.reserve_exact(text.len());
        text.iter().rev().for_each(|byte| self.again.push_front(*byte));
        while !text.is_empty() {
            text = &text[length(text, self.return_ends).unwrap_or(text.len())..];
            self.count -= 1;
        }
    }
}

/// Bytes of the first line in a text with its end; none where it goes on. A line feed may still follow a carriage return.
fn length(text: &[u8], return_ends: bool) -> Option<usize> {
    let end = text.iter().position(|byte| *byte == b'\n' || return_ends && *byte == b'\r')?;
    Some(end + if text[end..].starts_with(b"\r\n") { 2 } else { 1 })
}

/// Whether a text is what stands before a row where its log was emptied while it was written: that may be more than a row may have.
fn is_nothing(text: &[u8]) -> bool {
    text.iter().all(|byte| *byte == 0 || byte.is_ascii_whitespace())
}

/// A line without its end.
pub(crate) fn without_end(line: &[u8]) -> &[u8] {
    let line = line.strip_suffix(b"\n").unwrap_or(line);
    line.strip_suffix(b"\r").unwrap_or(line)
}

#[cfg(test)]
mod tests {
    use std::io::{BufReader, Read as _};

    use super::*;

    #[test]
    fn lines_come_whole_with_their_ends_and_again_when_given_back() {
        for (capacity, return_ends) in (1..12).flat_map(|capacity| [(capacity, false), (capacity, true)]) {
            let input = BufReader::with_capacity(capacity, &b"four\r\nfive5 or more\n\nlast"[..]);
            let mut lines = Lines::new(Box::new(input), 0, return_ends);
            let mut text = Vec::new();
            while lines.append(&mut text).unwrap() == Line::Whole {}
            assert_eq!((text.as_slice(), lines.count), (&b"four\r\nfive5 or more\n\nlast"[..], 4));
            lines.give_back(&text[6..]);
            assert_eq!(lines.count, 1);
            text.clear();
            assert_eq!(lines.append(&mut text).unwrap(), Line::Whole, "capacity {capacity}");
            assert_eq!((text.as_slice(), lines.count), (&b"five5 or more\n"[..], 2));
        }
    }

    #[test]
    fn a_carriage_return_ends_a_line_where_it_may() {
        for capacity in 1..9 {
            let input = BufReader::with_capacity(capacity, &b"a\rb\r\rc\r\nd\r"[..]);
            let mut lines = Lines::new(Box::new(input), 0, true);
            for expected in ["a\r", "b\r", "\r", "c\r\n", "d\r"] {
                let mut text = Vec::new();
                assert_eq!(lines.append(&mut text).unwrap(), Line::Whole);
                assert_eq!(text, expected.as_bytes(), "capacity {capacity}");
            }
            assert_eq!(lines.append(&mut Vec::new()).unwrap(), Line::End);
            lines.give_back(b"c\r\nd\r");
            let mut text = Vec::new();
            while lines.append(&mut text).unwrap() == Line::Whole {}
            assert_eq!((text.as_slice(), lines.count), (&b"c\r\nd\r"[..], 5));
        }
    }

    #[test]
    fn a_line_without_end_costs_bounded_memory_and_no_other_line() {
        let input = io::repeat(b'x').take(TEXT_BYTES_MAX as u64 + 7).chain(&b"\nnext\n"[..]);
        let mut lines = Lines::new(Box::new(BufReader::new(input)), 0, false);
        let mut text = Vec::new();
        assert_eq!(lines.append(&mut text).unwrap(), Line::TooLong);
        assert_eq!(text.len(), TEXT_BYTES_MAX);
        assert!(text.ends_with(b"x\n"), "it has an end");
        text.clear();
        assert_eq!(lines.append(&mut text).unwrap(), Line::Whole);
        assert_eq!(text, b"next\n");
    }

    /// A log that was emptied while somebody wrote it has zeros up to where that one goes on: all rows behind them were lost.
    #[test]
    fn a_row_behind_any_number_of_zeros_or_blanks_is_found() {
        for nothing in [0, b' '] {
            let input = io::repeat(nothing).take(2 * TEXT_BYTES_MAX as u64 + 7).chain(&b"row\nnext\n"[..]);
            let mut lines = Lines::new(Box::new(BufReader::new(input)), 0, false);
            let mut text = Vec::new();
            assert_eq!(lines.append(&mut text).unwrap(), Line::Whole);
            assert!(text.ends_with(b"row\n"));
        }
    }
}
