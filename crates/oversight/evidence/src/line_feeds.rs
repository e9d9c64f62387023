//! Undoes what mail programs, editors and git do to the line ends of a text.

use std::io::{self, Cursor, Read};

const BYTE_ORDER_MARK: &[u8] = "\u{feff}".as_bytes();

struct LineFeeds<R> {
    text: R,
    is_after_return: bool,
}

/// Reads a text without its byte order mark, and with LF for each CR LF and each other CR.
pub(crate) fn with_line_feeds(mut text: impl Read) -> io::Result<impl Read> {
    let mut start = Vec::new();
    text.by_ref().take(BYTE_ORDER_MARK.len() as u64).read_to_end(&mut start)?;
    if start == BYTE_ORDER_MARK {
        start.clear();
    }
    Ok(LineFeeds { text: Cursor::new(start).chain(text), is_after_return: false })
}

impl<R: Read> Read for LineFeeds<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            let read = self.text.read(buffer)?;
            if read == 0 || !self.is_after_return && !buffer[..read].contains(&b'\r') {
                return Ok(read);
            }
            let mut kept = 0;
            for at in 0..read {
                let byte = buffer[at];
                if !(self.is_after_return && byte == b'\n') {
                    buffer[kept] = if byte == b'\r' { b'\n' } else { byte };
                    kept += 1;
                }
                self.is_after_return = byte == b'\r';
            }
            // Zero would mean the end of the text.
            if kept > 0 {
                return Ok(kept);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn the_result_does_not_depend_on_where_reads_end(text in "\u{feff}?[a\r\n]{0,12}", size in 1..5_usize) {
            let mut reader = with_line_feeds(text.as_bytes()).unwrap();
            let mut buffer = vec![0; size];
            let mut read: Vec<u8> = Vec::new();
            while let length @ 1.. = reader.read(&mut buffer).unwrap() {
                read.extend(&buffer[..length]);
            }
            let expected = text.replace('\u{feff}', "").replace("\r\n", "\n").replace('\r', "\n");
            prop_assert_eq!(read, expected.into_bytes());
        }
    }
}
