//! Reads numbered lines of bounded size from a stream. Lines can be pushed back.

use std::collections::VecDeque;
use std::io::{self, BufRead};

/// The most bytes that are kept of one row.
pub(crate) const TEXT_BYTES_MAX: usize = 16 * 1024 * 1024;

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Line {
    /// The whole line was appended, with its ending.
    Whole,
    /// The text would be longer than [`TEXT_BYTES_MAX`]; the rest of the line was skipped.
    TooLong,
    /// The text reached that limit, and `in_parts` is set. The next read continues the line.
    Part,
    End,
}

pub(crate) struct Lines {
    input: Box<dyn BufRead + Send>,
    pub(crate) cr_ends_line: bool,
    /// Whether an overlong line is returned in parts.
    pub(crate) in_parts: bool,
    /// Whether the next read continues the previous line.
    continues: bool,
    pushed_back: VecDeque<u8>,
    pub(crate) count: u64,
}

impl Lines {
    /// Creates a reader for an input that follows `count` other lines of the file.
    pub(crate) const fn new(input: Box<dyn BufRead + Send>, count: u64, cr_ends_line: bool) -> Self {
        Self { input, cr_ends_line, in_parts: false, continues: false, pushed_back: VecDeque::new(), count }
    }

    /// Appends the next line, with its ending, to `text`. After an error, the appended bytes are not a line.
    pub(crate) fn append(&mut self, text: &mut Vec<u8>) -> io::Result<Line> {
        if !self.pushed_back.is_empty() {
            let end = length(self.pushed_back.make_contiguous(), self.cr_ends_line)
                .unwrap_or(self.pushed_back.len());
            text.extend(self.pushed_back.drain(..end));
            self.count += 1;
            return Ok(Line::Whole);
        }

        let mut found = Line::End;
        let mut is_after_return = false;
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
                self.count += u64::from(!std::mem::take(&mut self.continues));
                found = Line::Whole;
            }

            let end = if is_after_return {
                Some(usize::from(chunk.starts_with(b"\n")))
            } else {
                length(chunk, self.cr_ends_line)
            };
            let used = end.unwrap_or(chunk.len());
            if used > TEXT_BYTES_MAX.saturating_sub(text.len()) && is_padding(text) {
                text.truncate(1);
            }

            let room = TEXT_BYTES_MAX.saturating_sub(text.len());
            if used > room && self.in_parts {
                text.extend_from_slice(&chunk[..room]);
                self.input.consume(room);
                self.continues = true;
                return Ok(Line::Part);
            }
            if used > room {
                found = Line::TooLong;
            }

            text.extend_from_slice(&chunk[..used.min(room)]);
            // The line feed after a carriage return may be in the next chunk.
            is_after_return = !is_after_return
                && self.cr_ends_line
                && chunk[..used].ends_with(b"\r")
                && used == chunk.len();
            self.input.consume(used);

            if end.is_some() && !is_after_return || used == 0 {
                // Keep a line ending, or the line would look like an unfinished last line.
                if let (Line::TooLong, Some(_), Some(last)) = (&found, end, text.last_mut()) {
                    *last = b'\n';
                }
                return Ok(found);
            }
        }
    }

    /// Pushes back the whole lines that were read last, so that they are read again.
    pub(crate) fn push_back(&mut self, mut text: &[u8]) {
        self.pushed_back.reserve_exact(text.len());
        text.iter().rev().for_each(|byte| self.pushed_back.push_front(*byte));
        while !text.is_empty() {
            text = &text[length(text, self.cr_ends_line).unwrap_or(text.len())..];
            self.count -= 1;
        }
    }
}

/// Returns the length of the first line with its ending, or `None` if it has none. A line feed may still
/// follow a final carriage return.
fn length(text: &[u8], cr_ends_line: bool) -> Option<usize> {
    let end = if cr_ends_line { memchr::memchr2(b'\n', b'\r', text) } else { memchr::memchr(b'\n', text) }?;
    Some(end + if text[end..].starts_with(b"\r\n") { 2 } else { 1 })
}

/// Whether a text has only NUL bytes and white space. These precede a row if the log was truncated while
/// being written, and may exceed the size limit of a row.
fn is_padding(text: &[u8]) -> bool {
    text.iter().all(|byte| *byte == 0 || byte.is_ascii_whitespace())
}

pub(crate) fn without_end(line: &[u8]) -> &[u8] {
    let line = line.strip_suffix(b"\n").unwrap_or(line);
    line.strip_suffix(b"\r").unwrap_or(line)
}

#[cfg(test)]
mod tests {
    use std::io::{BufReader, Read as _};

    use super::*;

    #[test]
    fn lines_keep_their_endings_and_can_be_pushed_back() {
        for (capacity, cr_ends_line) in (1..12).flat_map(|capacity| [(capacity, false), (capacity, true)]) {
            let input = BufReader::with_capacity(capacity, &b"four\r\nfive5 or more\n\nlast"[..]);
            let mut lines = Lines::new(Box::new(input), 0, cr_ends_line);
            let mut text = Vec::new();
            while lines.append(&mut text).unwrap() == Line::Whole {}
            assert_eq!((text.as_slice(), lines.count), (&b"four\r\nfive5 or more\n\nlast"[..], 4));
            lines.push_back(&text[6..]);
            assert_eq!(lines.count, 1);
            text.clear();
            assert_eq!(lines.append(&mut text).unwrap(), Line::Whole, "capacity {capacity}");
            assert_eq!((text.as_slice(), lines.count), (&b"five5 or more\n"[..], 2));
        }
    }

    #[test]
    fn a_carriage_return_ends_a_line_if_enabled() {
        for capacity in 1..9 {
            let input = BufReader::with_capacity(capacity, &b"a\rb\r\rc\r\nd\r"[..]);
            let mut lines = Lines::new(Box::new(input), 0, true);
            for expected in ["a\r", "b\r", "\r", "c\r\n", "d\r"] {
                let mut text = Vec::new();
                assert_eq!(lines.append(&mut text).unwrap(), Line::Whole);
                assert_eq!(text, expected.as_bytes(), "capacity {capacity}");
            }
            assert_eq!(lines.append(&mut Vec::new()).unwrap(), Line::End);
            lines.push_back(b"c\r\nd\r");
            let mut text = Vec::new();
            while lines.append(&mut text).unwrap() == Line::Whole {}
            assert_eq!((text.as_slice(), lines.count), (&b"c\r\nd\r"[..], 5));
        }
    }

    #[test]
    fn an_overlong_line_is_truncated_and_the_next_is_read() {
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

    /// A log truncated while being written has NUL bytes up to the writer's offset, and then more rows.
    #[test]
    fn a_row_after_any_number_of_nul_bytes_or_spaces_is_found() {
        for padding in [0, b' '] {
            let input = io::repeat(padding).take(2 * TEXT_BYTES_MAX as u64 + 7).chain(&b"row\nnext\n"[..]);
            let mut lines = Lines::new(Box::new(BufReader::new(input)), 0, false);
            let mut text = Vec::new();
            assert_eq!(lines.append(&mut text).unwrap(), Line::Whole);
            assert!(text.ends_with(b"row\n"));
        }
    }
}
