//! `PROMISES`, `VOTE` and `MEMBERS`: files that the Raft layer keeps beside its log. It defines their content.

use std::path::Path;

use muniment_core::Hash;

use crate::disk::Disk;
use crate::error::{At as _, StorageError};
use crate::replace::read_file;
use crate::segment::FORMAT_VERSION;
use crate::twice::{remove_both, replace_both};

/// A file that Raft keeps beside its log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SideFile {
    /// What the other members acknowledged, voted and signed to this node. A peer whose disk was rolled back is told of it.
    Promises,
    /// That this node lost its log, with its newest vote since. Absent otherwise.
    Vote,
    /// The roster, which a node needs before it has applied its log. Absent while the founders are the members.
    Members,
}

impl SideFile {
    /// All of them.
    pub(crate) const ALL: [Self; 3] = [Self::Promises, Self::Vote, Self::Members];

    /// Its name below the data directory.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Promises => "PROMISES",
            Self::Vote => "VOTE",
            Self::Members => "MEMBERS",
        }
    }

    /// Its first bytes; then comes the format.
    const fn magic(self) -> &'static [u8; 8] {
        match self {
            Self::Promises => b"MUNIPROM",
            Self::Vote => b"MUNIVOTE",
            Self::Members => b"MUNIMEMB",
        }
    }

    /// The file's content in a data directory; `None` if it is absent or damaged.
    ///
    /// # Errors
    /// Those of the disk.
    pub fn load(self, disk: &dyn Disk, data_dir: &Path) -> Result<Option<Vec<u8>>, StorageError> {
        match read_file(disk, &data_dir.join(self.name())) {
            Err(error) if error.is_of_content() => Ok(None),
            bytes => Ok(self.unframe(&bytes?).map(<[u8]>::to_vec)),
        }
    }

    /// Keeps the bytes in place of those kept before. Durable on return.
    pub(crate) fn store(self, disk: &dyn Disk, data_dir: &Path, content: &[u8]) -> Result<(), StorageError> {
        replace_both(disk, &data_dir.join(self.name()), &self.frame(content))
    }

    /// Removes the file. Durable on return.
    pub(crate) fn remove(self, disk: &dyn Disk, data_dir: &Path) -> Result<(), StorageError> {
        remove_both(disk, &data_dir.join(self.name()))?;
        disk.sync_dir(data_dir).at("flush directory", data_dir)
    }

    fn frame(self, content: &[u8]) -> Vec<u8> {
        let mut bytes = [self.magic().as_slice(), &FORMAT_VERSION.to_be_bytes(), content].concat();
        let digest = digest(&bytes);
        bytes.extend_from_slice(&digest.0);
        bytes
    }

    fn unframe(self, bytes: &[u8]) -> Option<&[u8]> {
        let (framed, found) = bytes.split_last_chunk::<32>()?;
        let content = framed.strip_prefix(self.magic())?.strip_prefix(&FORMAT_VERSION.to_be_bytes())?;
        (digest(framed).0 == *found).then_some(content)
    }
}

fn digest(bytes: &[u8]) -> Hash {
    muniment_core::Suite::Blake3.hash(&[bytes])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_whole_bytes_of_the_same_file_are_read_back() {
        let framed = SideFile::Promises.frame(b"node 2: 40");
        assert_eq!(SideFile::Promises.unframe(&framed), Some(&b"node 2: 40"[..]));
        assert_eq!(SideFile::Vote.unframe(&framed), None);
        for at in 0..framed.len() {
            assert_eq!(SideFile::Promises.unframe(&framed[..at]), None, "cut at {at}");
            let mut bent = framed.clone();
            bent[at] ^= 1;
            assert_eq!(SideFile::Promises.unframe(&bent), None, "bent at {at}");
        }
    }
}
