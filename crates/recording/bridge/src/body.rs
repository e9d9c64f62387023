//! Reads and decompresses request bodies within a shared memory budget.

use std::io::Read as _;
use std::sync::Arc;

use flate2::read::MultiGzDecoder;
use http::{HeaderMap, header};
use http_body_util::BodyExt as _;
use hyper::body::{Body as _, Incoming};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::refusal::Refusal;

const MIB: usize = 1024 * 1024;
/// The most bytes of one body, both before and after decompression.
const BODY_BYTES_MAX: usize = 32 * MIB;
/// The memory budget: the most bytes of all bodies that wait or are being written.
pub(crate) const WAITING_BYTES_MAX: usize = 64 * MIB;
const GZIP_MAGIC: &[u8] = b"\x1f\x8b";
const ZSTD_MAGIC: &[u8] = b"\x28\xb5\x2f\xfd";

/// A body, which occupies its size in the budget until it is dropped.
pub(crate) struct Body {
    pub(crate) bytes: Vec<u8>,
    reserved: OwnedSemaphorePermit,
}

/// The result of decompressing a body.
pub(crate) enum Unpacked {
    Plain(Body),
    /// The body as it arrived, which is invalid gzip.
    Damaged(Body),
}

fn too_large() -> Refusal {
    let limit = BODY_BYTES_MAX / MIB;
    Refusal::new("too_large", format_args!("the body is over {limit} MiB uncompressed: send smaller batches"))
}

fn unsupported() -> Refusal {
    Refusal::new("encoding", "the body's compression is not supported: send it plain or with gzip")
}

/// Never waits for memory: bodies that are half read could otherwise block each other.
fn reserve(budget: &Arc<Semaphore>, bytes: usize) -> Result<OwnedSemaphorePermit, Refusal> {
    let permit =
        u32::try_from(bytes).ok().and_then(|bytes| Arc::clone(budget).try_acquire_many_owned(bytes).ok());
    permit.ok_or_else(|| Refusal::new("busy", "too many bodies are waiting: try again"))
}

impl Body {
    pub(crate) async fn read(
        headers: &HeaderMap,
        incoming: &mut Incoming,
        budget: &Arc<Semaphore>,
    ) -> Result<Self, Refusal> {
        let is_known = |name: &[u8]| {
            ["", "identity", "gzip", "x-gzip"].iter().any(|known| name.eq_ignore_ascii_case(known.as_bytes()))
        };
        if !headers.get_all(header::CONTENT_ENCODING).iter().all(|name| is_known(name.as_bytes())) {
            return Err(unsupported());
        }
        if incoming.size_hint().lower() > BODY_BYTES_MAX as u64 {
            return Err(too_large());
        }

        let mut body = Self { bytes: Vec::new(), reserved: reserve(budget, 0)? };
        while let Some(frame) = incoming.frame().await {
            let frame =
                frame.map_err(|_| Refusal::new("incomplete", "the body ended early: send it again"))?;
            body.append(frame.data_ref().map_or(&[], |data| data))?;
        }

        if body.bytes.starts_with(ZSTD_MAGIC) { Err(unsupported()) } else { Ok(body) }
    }

    fn append(&mut self, bytes: &[u8]) -> Result<(), Refusal> {
        if self.bytes.len() + bytes.len() > BODY_BYTES_MAX {
            return Err(too_large());
        }
        self.reserved.merge(reserve(self.reserved.semaphore(), bytes.len())?);
        self.bytes.extend_from_slice(bytes);
        Ok(())
    }

    /// Decompresses the body if it starts like gzip, whatever its headers say. Blocks.
    pub(crate) fn unpack(self) -> Result<Unpacked, Refusal> {
        if !self.bytes.starts_with(GZIP_MAGIC) {
            return Ok(Unpacked::Plain(self));
        }
        let mut plain = Self { bytes: Vec::new(), reserved: reserve(self.reserved.semaphore(), 0)? };
        let (mut decoder, mut piece) = (MultiGzDecoder::new(&self.bytes[..]), vec![0; 64 * 1024]);
        loop {
            match decoder.read(&mut piece) {
                Ok(0) => return Ok(Unpacked::Plain(plain)),
                Ok(length) => plain.append(&piece[..length])?,
                Err(_) => return Ok(Unpacked::Damaged(self)),
            }
        }
    }
}

impl AsRef<[u8]> for Body {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

/// Reads the rest of a refused body, unless it is oversized. Closing a connection with unread data resets it,
/// and the sender may then miss the response.
pub(crate) async fn discard(incoming: &mut Incoming) {
    let mut left = (incoming.size_hint().lower() <= BODY_BYTES_MAX as u64).then_some(BODY_BYTES_MAX);
    while let Some(allowed) = left
        && let Some(Ok(frame)) = incoming.frame().await
    {
        left = allowed.checked_sub(frame.data_ref().map_or(0, bytes::Bytes::len));
    }
}
