//! Files that are hashed while they are written.

use std::fs::{File, Permissions};
use std::io::{self, Seek as _, Write};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use data_encoding::HEXLOWER;
use muniment_io::draft::Readers;
use ring::digest::{Context, SHA256};
use tempfile::NamedTempFile;

use crate::columnar::{Column, Row, RowWriter, read_rows};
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

/// Visits a file's rows, and checks that writing them again gives the same file. Engines skip rows by ranges and
/// filters in the footer, and only this shows that none of those was changed.
pub(crate) fn read_strictly(
    file: File,
    digest: &FileDigest,
    columns: &[Column],
    mut visit: impl FnMut(Row<'static>) -> anyhow::Result<()>,
) -> anyhow::Result<()> {
    let mut again = RowWriter::new(Hashing::new(io::sink()), columns)?;
    for row in read_rows(file, columns, columns)? {
        let row = row?;
        again.push(&row)?;
        visit(row)?;
    }

    anyhow::ensure!(again.finish()?.digest() == *digest, "its footer or encoding is not the exporter's");
    Ok(())
}
