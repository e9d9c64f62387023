//! The file `pending`: the one submission whose outcome may be unknown.
//!
//! A submission can commit long after its sender gave up, and so after a lookup has missed its rows. The
//! writer therefore settles this one before any further lookup, also after a restart.

use std::fs::{self, DirBuilder, File, TryLockError};
use std::io::{self, Write as _};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use muniment_client::{Batch, Client};
use muniment_core::digest::record_digest;
use muniment_core::record::{self, NewRecord};
use muniment_core::{Blind, RequestId};
use muniment_io::draft::{Draft, Readers};
use prost::Message as _;

use crate::error::BridgeError;

/// The content of the file.
#[derive(prost::Message)]
struct Stored {
    #[prost(bytes = "vec", tag = "1")]
    request_id: Vec<u8>,
    /// Each record's blind, followed by its bytes.
    #[prost(bytes = "bytes", repeated, tag = "2")]
    records: Vec<Bytes>,
}

fn create(dir: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(dir)
}

/// Creates the state directory, and locks it until the result is dropped.
pub(crate) fn lock(state: &Path) -> io::Result<File> {
    create(state)?;
    let lock = File::create(state.join("lock"))?;
    lock.try_lock().map_err(|error| match error {
        TryLockError::WouldBlock => io::Error::other("another bridge uses it: give each its own"),
        TryLockError::Error(error) => error,
    })?;
    Ok(lock)
}

/// The file of one context, in a state directory that this process has locked.
pub(crate) struct Pending {
    path: PathBuf,
}

impl Pending {
    pub(crate) fn open(dir: &Path) -> io::Result<Self> {
        create(dir)?;
        Draft::remove_unfinished(dir)?;
        Ok(Self { path: dir.join("pending") })
    }

    /// The submission that an earlier run left.
    pub(crate) fn read(&self, client: &Client) -> Result<Option<Batch>, BridgeError> {
        let path = self.path.display();
        let bytes = match fs::read(&self.path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            read => read.map_err(|error| BridgeError::Failed(format!("read {path}: {error}")))?,
        };
        decode(bytes.into(), client).map(Some).ok_or_else(|| {
            BridgeError::Failed(format!(
                "{path} is damaged, or is of another ledger or bureau: check the context, or wait 5 minutes after \
                 the ledger last had no majority and remove the file"
            ))
        })
    }

    /// Replaces the file atomically. A crash before this returns leaves nothing submitted.
    pub(crate) fn write(&self, batch: &Batch) -> io::Result<()> {
        let records =
            batch.records.iter().map(|record| [&record.blind.0[..], &record.bytes].concat().into()).collect();
        let mut draft = Draft::create(&self.path, Readers::Owner)?;
        draft.write_all(&Stored { request_id: batch.request_id.0.to_vec(), records }.encode_to_vec())?;
        draft.finish()
    }

    /// Removes the file. That needs no flush and may fail: if the file survives, the next run settles the
    /// submission again, which changes nothing.
    pub(crate) fn remove(&self) {
        drop(fs::remove_file(&self.path));
    }
}

fn decode(bytes: Bytes, client: &Client) -> Option<Batch> {
    let stored = Stored::decode(bytes).ok().filter(|stored| !stored.records.is_empty())?;
    let request_id = RequestId(stored.request_id.try_into().ok()?);

    let mut batch = Batch { request_id, records: Vec::new(), digests: Vec::new() };
    for joined in stored.records {
        let (blind, bytes) = joined.split_first_chunk()?;
        let record = record::decode(bytes, Some(&client.trust().ledger_id)).ok()?;
        client.bureau().filter(|bureau| bureau.0 == record.submitter)?;

        batch.digests.push(record_digest(client.trust().suite, &Blind(*blind), bytes));
        batch.records.push(NewRecord { blind: Blind(*blind), bytes: joined.slice_ref(bytes) });
    }

    Some(batch)
}
