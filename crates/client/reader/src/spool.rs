//! Buffers messages in a temporary file, to be read in key order. Only keys and positions stay in memory.

use std::io::{self, BufWriter, Read as _, Seek as _, SeekFrom, Write as _};
use std::marker::PhantomData;

use prost::Message;
use tempfile::SpooledTempFile;

use crate::{Error, OnFile as _, Result};

/// How many bytes stay in memory before they spill to a file.
const IN_MEMORY_BYTES: usize = 4 * 1024 * 1024;
/// How many messages are decoded at a time.
const BATCH: usize = 256;
const ACTION: &str = "buffer the results in a temporary file (see TMPDIR)";

/// Messages that are read in the order of their keys. Equal keys keep their order.
pub struct Spool<K, M> {
    file: BufWriter<SpooledTempFile>,
    /// Key, offset and length.
    index: Vec<(K, u64, u32)>,
    end: u64,
    message: PhantomData<M>,
}

impl<K: Ord + Sync, M: Message + Default> Default for Spool<K, M> {
    fn default() -> Self {
        Self::new()
    }
}

impl<K: Ord + Sync, M: Message + Default> Spool<K, M> {
    /// An empty one, which has no file yet.
    #[must_use]
    pub fn new() -> Self {
        let file = BufWriter::with_capacity(64 * 1024, SpooledTempFile::new(IN_MEMORY_BYTES));
        Self { file, index: Vec::new(), end: 0, message: PhantomData }
    }

    /// Adds a message.
    pub fn push(&mut self, key: K, message: &M) -> Result<()> {
        let bytes = message.encode_to_vec();
        self.file.write_all(&bytes).on_file(ACTION)?;

        let length = bytes.len().try_into().map_err(io::Error::other).on_file(ACTION)?;
        self.index.push((key, self.end, length));
        self.end += bytes.len() as u64;
        Ok(())
    }

    /// Keeps the last `count` messages of each group.
    pub fn latest<G: Ord>(
        mut self,
        count: usize,
        group: impl Fn(&M) -> G,
        key: impl Fn(&M) -> K,
    ) -> Result<Self> {
        if self.index.len() <= count {
            return Ok(self);
        }

        let mut latest = Self::new();
        let mut counts = std::collections::BTreeMap::new();
        for message in self.sorted()?.rev() {
            let message = message?;
            let kept = counts.entry(group(&message)).or_insert(0);
            if *kept < count {
                *kept += 1;
                latest.push(key(&message), &message)?;
            }
        }
        Ok(latest)
    }

    /// The keys alone, in order.
    pub fn sorted_keys(&mut self) -> impl Iterator<Item = &K> {
        self.index.sort_unstable();
        self.index.iter().map(|(key, ..)| key)
    }

    /// Visits the messages in key order. Another thread reads and decodes the next ones meanwhile.
    pub fn each<E: From<Error>>(&mut self, mut visit: impl FnMut(M) -> Result<(), E>) -> Result<(), E> {
        if self.index.len() <= BATCH {
            return self.sorted()?.try_for_each(|message| visit(message?));
        }

        let mut messages = self.sorted()?;
        std::thread::scope(|scope| {
            let (sender, batches) = std::sync::mpsc::sync_channel(2);
            scope.spawn(move || {
                let batches = std::iter::from_fn(|| {
                    Some(Vec::from_iter(messages.by_ref().take(BATCH))).filter(|batch| !batch.is_empty())
                });
                batches.into_iter().try_for_each(|batch| sender.send(batch)).is_ok()
            });
            batches.into_iter().flatten().try_for_each(|message| visit(message?))
        })
    }

    /// Returns the messages in key order. Equal keys keep their insertion order.
    fn sorted(&mut self) -> Result<impl DoubleEndedIterator<Item = Result<M>> + Send> {
        self.index.sort_unstable();
        self.file.flush().on_file(ACTION)?;
        let file = self.file.get_mut();
        let mut bytes = Vec::new();
        let mut read = move |offset, length: u32| -> io::Result<M> {
            bytes.resize(length as usize, 0);
            file.seek(SeekFrom::Start(offset))?;
            file.read_exact(&mut bytes)?;
            Ok(M::decode(&bytes[..])?)
        };
        Ok(self.index.iter().map(move |(_, offset, length)| read(*offset, *length).on_file(ACTION)))
    }
}
