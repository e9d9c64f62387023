//! Messages that wait in a temporary file, to be read back in the order of their keys. Only the keys and positions stay
//! in memory.

use std::io::{self, BufWriter, Read as _, Seek as _, SeekFrom, Write as _};
use std::marker::PhantomData;

use anyhow::Context as _;
use prost::Message;
use tempfile::SpooledTempFile;

/// Bytes that need no file.
const IN_MEMORY: usize = 4 * 1024 * 1024;
const FAILURE: &str = "buffer the report in a temporary file (see TMPDIR)";

/// Messages that are being added.
pub(super) struct Spool<K, M> {
    file: BufWriter<SpooledTempFile>,
    /// Key, offset and length.
    places: Vec<(K, u64, u32)>,
    end: u64,
    message: PhantomData<M>,
}

impl<K: Ord, M: Message + Default> Spool<K, M> {
    pub(super) fn new() -> Self {
        let file = BufWriter::new(SpooledTempFile::new(IN_MEMORY));
        Self { file, places: Vec::new(), end: 0, message: PhantomData }
    }

    pub(super) fn push(&mut self, key: K, message: &M) -> anyhow::Result<()> {
        let bytes = message.encode_to_vec();
        self.file.write_all(&bytes).context(FAILURE)?;
        self.places.push((key, self.end, bytes.len().try_into()?));
        self.end += bytes.len() as u64;
        Ok(())
    }

    /// Ascending by key; equal keys in the order in which they were added.
    pub(super) fn sorted(&mut self) -> anyhow::Result<impl DoubleEndedIterator<Item = anyhow::Result<M>>> {
        self.places.sort_unstable();
        self.file.flush().context(FAILURE)?;
        let (file, mut bytes) = (self.file.get_mut(), Vec::new());
        let mut read = move |offset, length: u32| -> io::Result<M> {
            bytes.resize(length as usize, 0);
            file.seek(SeekFrom::Start(offset))?;
            file.read_exact(&mut bytes)?;
            Ok(M::decode(&bytes[..])?)
        };
        Ok(self.places.iter().map(move |(_, offset, length)| read(*offset, *length).context(FAILURE)))
    }
}
