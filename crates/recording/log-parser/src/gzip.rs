//! Reads concatenated gzip members, and skips the NUL bytes with which tapes pad their blocks.

use std::io::{self, BufRead, Read};

use flate2::bufread::GzDecoder;

/// First bytes of a member (RFC 1952 2.3.1).
pub(crate) const MAGIC: [u8; 2] = [0x1f, 0x8b];

/// A reader of the decompressed content of all members.
pub(crate) struct Members<R> {
    /// The current member, or `None` after the last.
    member: Option<GzDecoder<R>>,
    /// The error that ended reading. Every later read returns it again.
    fault: Option<(io::ErrorKind, String)>,
}

impl<R: BufRead> Members<R> {
    pub(crate) fn new(compressed: R) -> Self {
        Self { member: Some(GzDecoder::new(compressed)), fault: None }
    }

    fn read_members(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while let Some(member) = &mut self.member {
            let read = member.read(buffer)?;
            if read > 0 || buffer.is_empty() {
                return Ok(read);
            }
            if let Some(ended) = self.member.take() {
                self.member = next_member(ended.into_inner())?;
            }
        }
        Ok(0)
    }
}

impl<R: BufRead> Read for Members<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if let Some((kind, what)) = &self.fault {
            return Err(io::Error::new(*kind, what.clone()));
        }
        let read = self.read_members(buffer);
        let fault = read.as_ref().err().filter(|error| error.kind() != io::ErrorKind::Interrupted);
        self.fault = fault.map(|error| (error.kind(), error.to_string()));
        read
    }
}

/// Returns the next member, or `None` if only NUL bytes follow.
fn next_member<R: BufRead>(mut compressed: R) -> io::Result<Option<GzDecoder<R>>> {
    loop {
        let rest = compressed.fill_buf()?;
        match rest.iter().position(|byte| *byte != 0) {
            Some(padding) if rest[padding] == MAGIC[0] => {
                compressed.consume(padding);
                return Ok(Some(GzDecoder::new(compressed)));
            }
            Some(_) => {
                let what = "trailing bytes are neither gzip data nor NUL bytes";
                return Err(io::Error::new(io::ErrorKind::InvalidData, what));
            }
            None if rest.is_empty() => return Ok(None),
            None => {
                let padding = rest.len();
                compressed.consume(padding);
            }
        }
    }
}
