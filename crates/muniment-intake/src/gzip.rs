//! Gzip data: members one after another, with zeros behind them, with which tapes fill their blocks.

use std::io::{self, BufRead, Read};

use flate2::bufread::GzDecoder;

/// First bytes of a member (RFC 1952 2.3.1).
pub(crate) const MAGIC: [u8; 2] = [0x1f, 0x8b];

/// The unpacked text of all members.
pub(crate) struct Members<R> {
    /// The one that is read; none after the last.
    member: Option<GzDecoder<R>>,
    /// Why nothing can be read any more: whoever reads on is told again.
    fault: Option<(io::ErrorKind, String)>,
}

impl<R: BufRead> Members<R> {
    pub(crate) fn new(packed: R) -> Self {
        Self { member: Some(GzDecoder::new(packed)), fault: None }
    }

    fn read_on(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while let Some(member) = &mut self.member {
            let read = member.read(buffer)?;
            if read > 0 || buffer.is_empty() {
                return Ok(read);
            }
            if let Some(ended) = self.member.take() {
                self.member = next(ended.into_inner())?;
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
        let read = self.read_on(buffer);
        let fault = read.as_ref().err().filter(|error| error.kind() != io::ErrorKind::Interrupted);
        self.fault = fault.map(|error| (error.kind(), error.to_string()));
        read
    }
}

/// The member that follows another one; none where nothing but zeros does.
fn next<R: BufRead>(mut packed: R) -> io::Result<Option<GzDecoder<R>>> {
    loop {
        let rest = packed.fill_buf()?;
        match rest.iter().position(|byte| *byte != 0) {
            Some(zeros) if rest[zeros] == MAGIC[0] => {
                packed.consume(zeros);
                return Ok(Some(GzDecoder::new(packed)));
            }
            Some(_) => {
                let what = "trailing bytes are neither gzip data nor NUL bytes";
                return Err(io::Error::new(io::ErrorKind::InvalidData, what));
            }
            None if rest.is_empty() => return Ok(None),
            None => {
                let zeros = rest.len();
                packed.consume(zeros);
            }
        }
    }
}
