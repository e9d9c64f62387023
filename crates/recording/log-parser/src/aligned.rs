//! Realigns UTF-16 text that has lost a byte, for example because the disk filled up mid-character.
//!
//! After the lost byte, every code unit is made of halves of two others, so a decoder finds no further line
//! ending. But the two bytes of a line ending are still adjacent. They reveal a line of odd length, which is
//! padded so that the next line starts on a whole code unit.

use std::io::{self, BufRead, Read};

use encoding_rs::{Encoding, UTF_16BE};

/// A reader that pads each UTF-16 line of odd length.
pub(crate) struct Aligned {
    input: Box<dyn BufRead + Send>,
    /// The two bytes of a line ending.
    line_end: [u8; 2],
    /// The bytes added to a line of odd length, so that it is aligned and decodes with U+FFFD.
    padding: &'static [u8],
    /// The number of bytes in the current line so far.
    length: usize,
    /// The last byte read, which is not in `ready` yet.
    last: Option<u8>,
    /// The bytes to return next, from `at` on.
    ready: Vec<u8>,
    at: usize,
}

impl Aligned {
    pub(crate) fn new(input: Box<dyn BufRead + Send>, encoding: &'static Encoding) -> Self {
        let is_big_endian = encoding == UTF_16BE;
        let line_end = if is_big_endian { [0, b'\n'] } else { [b'\n', 0] };
        // A lone surrogate, which is not a valid character.
        let padding: &[u8] = if is_big_endian { &[0, 0xdc, 0] } else { &[0xdc] };
        Self { input, line_end, padding, length: 0, last: None, ready: Vec::new(), at: 0 }
    }

    fn push_byte(&mut self, byte: u8) {
        let is_end = self.last.is_some_and(|last| [last, byte] == self.line_end);
        if is_end && self.length.is_multiple_of(2) {
            self.ready.extend_from_slice(self.padding);
        }
        self.ready.extend(self.last.replace(byte));
        self.length = if is_end { 0 } else { self.length + 1 };
    }
}

impl Read for Aligned {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.at == self.ready.len() {
            (self.at, self.ready) = (0, std::mem::take(&mut self.ready));
            self.ready.clear();
            let chunk = self.input.fill_buf()?.to_vec();
            if chunk.is_empty() {
                self.ready.extend(self.last.take());
                if self.ready.is_empty() {
                    return Ok(0);
                }
            }
            chunk.iter().for_each(|byte| self.push_byte(*byte));
            self.input.consume(chunk.len());
        }
        let read = (&self.ready[self.at..]).read(buffer)?;
        self.at += read;
        Ok(read)
    }
}

#[cfg(test)]
mod tests {
    use std::io::{BufReader, Cursor};

    use encoding_rs::UTF_16LE;

    use super::*;

    #[test]
    fn a_lost_byte_damages_only_its_line() {
        let text = "\u{feff}one\r\n二二\r\nthree\n\nfour";
        let little: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let big: Vec<u8> = text.encode_utf16().flat_map(u16::to_be_bytes).collect();
        for (encoding, bytes) in [(UTF_16LE, little), (UTF_16BE, big)] {
            let read = |bytes: Vec<u8>, capacity| {
                let input = BufReader::with_capacity(capacity, Cursor::new(bytes));
                let mut read = Vec::new();
                Aligned::new(Box::new(input), encoding).read_to_end(&mut read).unwrap();
                read
            };
            for capacity in 1..7 {
                assert_eq!(read(bytes.clone(), capacity), bytes, "a sound text stays as it is");
            }
            // Within the second line.
            for lost in 12..16 {
                let mut damaged = bytes.clone();
                damaged.remove(lost);
                let read = read(damaged, 5);
                let (text, _) = encoding.decode_with_bom_removal(&read);
                let lines: Vec<&str> = text.split('\n').collect();
                assert_eq!(
                    (lines[0], &lines[2..]),
                    ("one\r", &["three", "", "four"][..]),
                    "{lost}: {text:?}"
                );
                assert!(lines[1].contains('\u{fffd}'), "{text:?}");
            }
        }
    }
}
