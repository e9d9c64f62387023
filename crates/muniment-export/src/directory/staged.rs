//! A file in `_tmp/`, which is hashed while it is written.

use std::fs::{File, Permissions};
use std::io::{self, Seek as _, Write};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use data_encoding::HEXLOWER;
use muniment_io::draft::Readers;
use ring::digest::{Context, SHA256};
use tempfile::NamedTempFile;

use crate::manifest::FileDigest;

pub(crate) struct Hashing<W> {
    inner: W,
    sha256: Context,
    bytes: u64,
}

/// It is removed if it is dropped.
pub(crate) type Staged = Hashing<NamedTempFile>;

impl<W> Hashing<W> {
    fn new(inner: W) -> Self {
        Self { inner, sha256: Context::new(&SHA256), bytes: 0 }
    }

    pub(super) fn digest(&self) -> FileDigest {
        FileDigest { bytes: self.bytes, sha256: HEXLOWER.encode(self.sha256.clone().finish().as_ref()) }
    }
}

impl<W: Write> Write for Hashing<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let written = self.inner.write(bytes)?;
        self.sha256.update(&bytes[..written]);
        self.bytes += written as u64;
        Ok(written)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.inner.flush()
    }
}

impl Staged {
    pub(super) fn create(dir: &Path) -> io::Result<Self> {
        let permissions = Permissions::from_mode(Readers::All as u32);
        tempfile::Builder::new().permissions(permissions).tempfile_in(dir).map(Self::new)
    }

    /// Flushes it, and then renames it. So a file of that name is whole, even after a power cut.
    pub(super) fn keep_as(self, path: &Path) -> io::Result<()> {
        self.inner.as_file().sync_all()?;
        self.inner.persist(path)?;
        Ok(())
    }
}

pub(super) fn digest_of(file: &mut File) -> io::Result<FileDigest> {
    let mut hashing = Hashing::new(io::sink());
    io::copy(file, &mut hashing)?;
    file.rewind()?;
    Ok(hashing.digest())
}
